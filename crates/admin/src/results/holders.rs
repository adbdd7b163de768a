//! The subjects that may do something, with where, through what and until when.

use std::collections::BTreeMap;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::holders::{HeldGrant, Holder, NamedPlace, Source};
use bailiwick_rpc::api::HoldersReply;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use super::schema;
use super::time::Timestamp;
use crate::cell;
use crate::export::CsvError;

/// The caveat for a caller who sees only a part of the organisation.
const VISIBLE_ONLY: &str = "the list has only the subjects that you are permitted to see";

const CSV_COLUMNS: [&str; 10] = [
    "subject",
    "name",
    "place",
    "place_name",
    "through",
    "until",
    "obligations",
    "revision",
    "as_of",
    "complete",
];

/// The subjects that may do something.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WhoCanReport {
    pub rows: Vec<PermittedSubject>,
    /// The number of subjects of each kind, including those beyond the limit.
    pub totals: BTreeMap<String, u64>,
    /// Whether the limit cut the list short.
    pub more: bool,
    /// Whether the list has every permitted subject: no limit cut it short, and no caveat applies.
    pub complete: bool,
    /// The reasons, other than the limit, for which subjects may be missing.
    pub caveats: Vec<String>,
    /// The number of permitted users at the caller's places whom the caller may not see. Only the
    /// first page has it, and only for a caller who sees a part of the organisation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden_users: Option<u64>,
    #[schemars(with = "u64")]
    pub revision: Revision,
    /// The time for which the revision was chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub as_of: Option<Timestamp>,
    pub staleness_ms: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PermittedSubject {
    pub subject: String,
    pub name: String,
    pub reason: String,
    pub obligations: Vec<String>,
    pub places: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub would_deny: Option<String>,
    /// Empty if the nodes are too old to report grants.
    pub grants: Vec<Grant>,
}

/// One way in which a subject is permitted.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "PermittedGrant")]
pub struct Grant {
    #[serde(serialize_with = "place_ids")]
    #[schemars(with = "Vec<String>")]
    pub places: Vec<NamedPlace>,
    #[schemars(with = "Vec<schema::GrantSource>")]
    pub through: Vec<Source>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    pub obligations: Vec<String>,
}

/// A row of the report as a table: one grant of one subject.
#[derive(Clone, Debug)]
pub struct GrantRow<'a> {
    pub subject: &'a PermittedSubject,
    pub places: Vec<NamedPlace>,
    /// What grants the access, in words.
    pub through: String,
    pub until: Option<Timestamp>,
    pub obligations: &'a [String],
}

/// Says how many users a list omits, if it omits any.
pub fn describe_hidden(users: u64) -> Option<String> {
    let more = counted(users, "more user");
    (users > 0).then(|| format!("{more} whom you may not see can do this at your places"))
}

impl WhoCanReport {
    pub fn set_hidden_users(&mut self, users: u64) {
        self.hidden_users = Some(users);
        self.caveats.extend(describe_hidden(users));
    }
}

impl From<HoldersReply> for WhoCanReport {
    fn from(reply: HoldersReply) -> Self {
        let more = reply.next.is_some();
        Self {
            rows: reply.rows.into_iter().map(Into::into).collect(),
            totals: reply.totals.into_iter().collect(),
            more,
            complete: !more && !reply.visible_only,
            caveats: Vec::from_iter(reply.visible_only.then(|| VISIBLE_ONLY.to_owned())),
            hidden_users: None,
            revision: reply.revision,
            as_of: None,
            staleness_ms: reply.staleness_ms,
        }
    }
}

impl From<Holder> for PermittedSubject {
    fn from(holder: Holder) -> Self {
        let Holder { subject, name, reason, obligations, places, would_deny, grants } = holder;
        let grant = |HeldGrant { places, through, until, obligations }| Grant {
            places,
            through,
            until: until.map(Timestamp),
            obligations,
        };
        let grants = grants.into_iter().map(grant).collect();
        Self { subject, name, reason, obligations, places, would_deny, grants }
    }
}

/// What follows the source of a permit that the store's access group would deny.
pub(super) const ONLY_OPEN: &str = ", only because the store is open";

impl PermittedSubject {
    /// One row for each grant. If no grants are known, one row with the reason for the permit.
    pub fn grant_rows(&self) -> Vec<GrantRow<'_>> {
        let observed = if self.would_deny.is_some() { ONLY_OPEN } else { "" };
        if self.grants.is_empty() {
            let place = |id: &String| NamedPlace { id: id.clone(), name: String::new() };
            return vec![GrantRow {
                subject: self,
                places: self.places.iter().map(place).collect(),
                through: format!("{}{observed}", self.reason),
                until: None,
                obligations: &self.obligations,
            }];
        }
        let rows = self.grants.iter().map(|grant| GrantRow {
            subject: self,
            places: grant.places.clone(),
            through: format!("{}{observed}", describe(&grant.through)),
            until: grant.until,
            obligations: &grant.obligations,
        });
        rows.collect()
    }
}

impl WhoCanReport {
    /// Writes UTF-8 CSV with a header, and one record for each subject, grant and place.
    pub fn to_csv(&self) -> Result<Vec<u8>, CsvError> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(CSV_COLUMNS)?;
        let time = |time: Option<Timestamp>| time.map(|time| time.to_string()).unwrap_or_default();
        let text = |text: &str| cell::encode(text).into_owned();
        for mut row in self.rows.iter().flat_map(PermittedSubject::grant_rows) {
            if row.places.is_empty() {
                row.places.push(NamedPlace::default());
            }
            for place in &row.places {
                writer.write_record([
                    text(&row.subject.subject),
                    text(&row.subject.name),
                    text(&place.id),
                    text(&place.name),
                    text(&row.through),
                    time(row.until),
                    row.obligations.join(" "),
                    self.revision.to_string(),
                    time(self.as_of),
                    self.complete.to_string(),
                ])?;
            }
        }
        writer.into_inner().map_err(|error| csv::Error::from(error.into_error()).into())
    }
}

/// Describes the sources of a grant, as in `Desk (access control) via Returns (user group)`.
pub(super) fn describe(sources: &[Source]) -> String {
    let mut text = String::new();
    for source in sources {
        if !text.is_empty() {
            let is_holder = matches!(source.kind.as_str(), "user-group" | "owner");
            text += if is_holder { " via " } else { " and " };
        }
        let kind = match source.kind.as_str() {
            "break-glass" => source.kind.clone(),
            other => other.replace('-', " "),
        };
        text += &if source.name.is_empty() { kind } else { format!("{} ({kind})", source.name) };
    }
    text
}

fn place_ids<S: Serializer>(places: &[NamedPlace], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(places.iter().map(|place| &place.id))
}
