//! The subjects that could do something in a period, with when, where and who granted it.

use std::ops::Range;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::report::holders::Source;
use bailiwick_policy::report::holders::period::{Cause, Tenure};
use bailiwick_rpc::call::TenuresReply;
use schemars::JsonSchema;
use serde::Serialize;

use super::holders::{ONLY_OPEN, describe};
use super::schema;
use super::time::Timestamp;
use crate::cell;
use crate::export::CsvError;

const CSV_COLUMNS: [&str; 13] = [
    "subject",
    "name",
    "place",
    "place_name",
    "through",
    "obligations",
    "from",
    "granted_by",
    "granted_revision",
    "until",
    "ended_by",
    "ended_revision",
    "complete",
];

/// The subjects that could do something at any time in a period.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TenureReport {
    /// The start of the period.
    pub from: Timestamp,
    /// The first time after the period.
    pub until: Timestamp,
    pub rows: Vec<TenureRow>,
    /// Whether the limit cut the list short.
    pub more: bool,
    /// The last revision of the period.
    #[schemars(with = "u64")]
    pub revision: Revision,
}

/// An uninterrupted time in which one grant permitted a subject at one place.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TenureRow {
    pub subject: String,
    pub name: String,
    pub place: String,
    pub place_name: String,
    #[schemars(with = "Vec<schema::GrantSource>")]
    pub through: Vec<Source>,
    pub obligations: Vec<String>,
    /// Whether the request was permitted only because the store was open.
    pub observed: bool,
    /// The change with which it started, or null if that lies before the searched history.
    pub granted: Option<TenureChange>,
    /// The change with which it ended, or null if it lasted to the end of the period.
    pub ended: Option<TenureChange>,
}

/// The audit log entry that started or ended a tenure.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TenureChange {
    #[schemars(with = "u64")]
    pub revision: Revision,
    pub time: Timestamp,
    /// The actor, such as `user:ada`.
    pub by: String,
    pub by_name: String,
    /// Whether the cluster applied a time limit.
    pub time_limit: bool,
}

impl TenureReport {
    pub fn new(period: Range<Tick>, reply: TenuresReply) -> Self {
        Self {
            from: period.start.into(),
            until: period.end.into(),
            more: reply.next.is_some(),
            rows: reply.rows.into_iter().map(Into::into).collect(),
            revision: reply.revision,
        }
    }

    /// Writes UTF-8 CSV with a header.
    pub fn to_csv(&self) -> Result<Vec<u8>, CsvError> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(CSV_COLUMNS)?;
        let text = |text: &str| cell::encode(text).into_owned();
        let change = |change: &Option<TenureChange>| {
            change
                .as_ref()
                .map(|it| [it.time.to_string(), text(&it.by), it.revision.to_string()])
                .unwrap_or_default()
        };
        for row in &self.rows {
            let grant = [
                &row.subject,
                &row.name,
                &row.place,
                &row.place_name,
                &row.source(),
                &row.obligations.join(" "),
            ];
            let cells = grant
                .into_iter()
                .map(|it| text(it))
                .chain(change(&row.granted))
                .chain(change(&row.ended));
            writer.write_record(cells.chain([(!self.more).to_string()]))?;
        }
        writer.into_inner().map_err(|error| csv::Error::from(error.into_error()).into())
    }
}

impl TenureRow {
    /// What granted the access, in words.
    pub fn source(&self) -> String {
        describe(&self.through) + if self.observed { ONLY_OPEN } else { "" }
    }
}

impl TenureChange {
    /// Who or what made the change, in words.
    pub fn author(&self) -> &str {
        if self.time_limit { "time limit" } else { &self.by_name }
    }
}

impl From<Tenure> for TenureRow {
    fn from(tenure: Tenure) -> Self {
        let change = |cause: Cause| TenureChange {
            revision: cause.revision,
            time: cause.at.into(),
            by: cause.by,
            by_name: cause.by_name,
            time_limit: cause.is_time_limit,
        };
        Self {
            subject: tenure.subject,
            name: tenure.name,
            place: tenure.place.id,
            place_name: tenure.place.name,
            through: tenure.through,
            obligations: tenure.obligations,
            observed: tenure.is_observed,
            granted: tenure.granted.map(change),
            ended: tenure.ended.map(change),
        }
    }
}
