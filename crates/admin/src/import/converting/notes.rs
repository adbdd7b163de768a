//! Observations about a file that are not errors, such as duplicate rows, normalised path templates
//! and similar resource names.

pub(super) mod openapi;
pub(super) mod values;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::impact::counted;
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::path::TemplateNote;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Serialize, Serializer};

use self::openapi::Note;
use self::values::ValueNote;
use crate::import::recognising::providers::Provider;

/// Maximum number of groups of similar names in the text form.
const SIMILAR_SHOWN_MAX: usize = 20;

/// How many users a line of the text form names.
const USERS_NAMED: usize = 5;

/// The notes that a sync always counts.
const SYNC_NOTES: [UserNote; 4] =
    [UserNote::Joiner, UserNote::Mover, UserNote::Leaver, UserNote::Rehire];

/// What an import does with a user, besides copying the row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum UserNote {
    Suspended,
    CreatedSuspended,
    Reactivated,
    LeftSuspended,
    IdKept,
    AddressKept,
    AddressChanged,
    DatesUnused,
    PeriodKept,
    PeriodOver,
    RowInactive,
    OtherJobsKept,
    GroupsSpread,
    Joiner,
    Mover,
    Leaver,
    Rehire,
    StillSuspended,
    DateLifted,
    LoansEnded,
    LoansKept,
    Skipped,
    /// Lists the matching identifiers instead of IDs.
    Removed,
    IdRetired,
}

impl UserNote {
    fn key(self) -> &'static str {
        match self {
            Self::Suspended => "suspended",
            Self::CreatedSuspended => "created_suspended",
            Self::Reactivated => "reactivated",
            Self::LeftSuspended | Self::StillSuspended => "left_suspended",
            Self::IdKept => "id_kept",
            Self::AddressKept => "address_kept",
            Self::AddressChanged => "address_changed",
            Self::DatesUnused => "dates_unused",
            Self::PeriodKept => "period_kept",
            Self::PeriodOver => "period_over",
            Self::RowInactive => "row_inactive",
            Self::OtherJobsKept => "other_jobs_kept",
            Self::GroupsSpread => "groups_spread",
            Self::Joiner => "joiners",
            Self::Mover => "movers",
            Self::Leaver => "leavers",
            Self::Rehire => "rehires",
            Self::DateLifted => "date_lifted",
            Self::LoansEnded => "loans_ended",
            Self::LoansKept => "loans_kept",
            Self::Skipped => "skipped",
            Self::Removed => "removed",
            Self::IdRetired => "id_retired",
        }
    }

    fn text(self) -> &'static str {
        match self {
            Self::Suspended => "suspended",
            Self::CreatedSuspended => "created as suspended",
            Self::Reactivated => "reactivated",
            Self::LeftSuspended => "active in the file, but left suspended without --reactivate",
            Self::IdKept => "known by their address, so their ID is kept",
            Self::AddressKept => "known by their sign-in name, which stays their address",
            Self::AddressChanged => "known by their external ID, and given a new address",
            Self::DatesUnused => "a row with dates but no group adds no further place",
            Self::PeriodKept => "already in the group with other dates, which stay",
            Self::PeriodOver => "not added to the group, because the end date has passed",
            Self::RowInactive => "an inactive row grants nothing, but another row is active",
            Self::OtherJobsKept => "keep jobs or dates that the file does not list",
            Self::GroupsSpread => "hold a group at a place that no row names together with it",
            Self::Removed => "were removed or erased, so their rows are skipped",
            Self::IdRetired => "have the ID of a removed user, so their rows are skipped",
            Self::Joiner => "joiners",
            Self::Mover => "movers",
            Self::Leaver => "leavers",
            Self::Rehire => "rehires, who stay suspended",
            Self::StillSuspended => "have a job in the file, but stay suspended",
            Self::DateLifted => {
                "get a job without a start or an end, in place of a membership that had one"
            }
            Self::LoansEnded => "a loan ends, or ends earlier",
            Self::LoansKept => "keep a loan that no row lists",
            Self::Skipped => "skipped, as an owner or a service account",
        }
    }
}

/// The default of a column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "ImportDefault")]
pub struct DefaultNote {
    pub column: &'static str,
    pub value: String,
    /// The number of rows that it applies to.
    pub rows: u64,
}

/// The notes on one file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Notes {
    /// The number of rows in the file, without its header.
    pub rows: u64,
    /// The number of distinct keys.
    pub keys: u64,
    /// The number of rows that repeat a key with equal values.
    pub repeats: u64,
    /// The number of repeats whose key is also spelled identically.
    pub repeats_exact: u64,
    /// The number of rows that add groups or places to an earlier row's user.
    pub merged: u64,
    /// The provider whose headers the file has.
    pub provider: Option<Provider>,
    /// The header from which each column is read.
    pub columns: Vec<(&'static str, String)>,
    /// The key of each label, with the header from which it is read.
    pub labels: Vec<(String, String)>,
    pub defaults: Vec<DefaultNote>,
    /// What else was assumed about the file, in words.
    pub assumed: Vec<String>,
    /// How to read ignored columns that look useful.
    pub hints: Vec<String>,
    /// Whether the file has the columns of a staff list, and they were not read.
    pub(super) has_unread_staff_columns: bool,
    /// Whether those columns would give jobs, not only places.
    pub(super) has_unread_jobs: bool,
    pub(super) lists_existing_users: bool,
    pub(super) is_sync: bool,
    /// The warnings that the cluster cannot derive from the import's commands.
    pub warnings: Vec<String>,
    /// The IDs of the users that each note applies to.
    pub users: BTreeMap<UserNote, Vec<String>>,
    /// The number of endpoints that no resource, scope or permission grants, and that are not open.
    pub unmapped: u64,
    /// Like `unmapped`, where the file has no resource column.
    pub resource_kept: u64,
    /// The number of lines above the header.
    pub lines_above_header: u64,
    /// The number of cells with a database's null marker.
    pub nulls: u64,
    /// The number of names whose tabs and line breaks were replaced.
    pub collapsed: u64,
    /// The time zones, languages and currencies that were normalised or not recognised.
    pub values: Vec<ValueNote>,
    /// The columns that are ignored.
    pub unused_columns: Vec<String>,
    /// What was skipped or assumed; present only for an OpenAPI document.
    pub openapi: Option<Vec<Note>>,
    templates: BTreeMap<TemplateNote, u64>,
    resources: BTreeMap<String, BTreeSet<String>>,
}

impl Notes {
    pub(super) fn add_template_note(&mut self, note: TemplateNote) {
        *self.templates.entry(note).or_default() += 1;
    }

    /// Groups a resource with those whose names differ only in case, a plural s or a full stop.
    pub(super) fn add_resource(&mut self, resource: &ResourceId) {
        let folded = fold(resource.as_str());
        let folded = folded.trim_end_matches('.').split_whitespace().collect::<Vec<_>>().join(" ");
        let stem = folded.strip_suffix('s').unwrap_or(&folded).to_owned();
        self.resources.entry(stem).or_default().insert(resource.to_string());
    }

    fn similar_resources(&self) -> Vec<&BTreeSet<String>> {
        self.resources.values().filter(|names| names.len() > 1).collect()
    }

    /// For a sync, `2 joiners, 1 mover, 0 leavers, 0 rehires`.
    pub fn sync_summary(&self) -> Option<String> {
        let counts = SYNC_NOTES.map(|note| {
            let count = self.users.get(&note).map_or(0, Vec::len);
            counted(count as u64, note.key().trim_end_matches('s'))
        });
        self.is_sync.then(|| counts.join(", "))
    }

    /// Repeats a note about some users as a warning, with a remedy.
    pub(super) fn warn_of(&mut self, note: UserNote, remedy: &str) {
        if let Some(ids) = self.users.get(&note) {
            self.warnings.push(format!(
                "these users {}: {}; {remedy}",
                note.text(),
                list_users(ids)
            ));
        }
    }

    /// Lists the ignored columns, if there are any.
    pub fn describe_unused_columns(&self) -> Option<String> {
        let word = if self.unused_columns.len() == 1 { "column" } else { "columns" };
        (!self.unused_columns.is_empty())
            .then(|| format!("ignored {word}: {}", self.unused_columns.join(" · ")))
    }

    /// Describes how the header was understood.
    pub fn describe_header(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(provider) = self.provider {
            let columns: Vec<String> = self
                .columns
                .iter()
                .map(|(column, header)| format!("{column} from `{}`", abbreviate(header)))
                .collect();
            lines.push(format!(
                "read as a file from {}: {}",
                provider.product(),
                columns.join(", ")
            ));
        }

        lines.extend(self.assumed.iter().chain(&self.hints).cloned());
        lines
    }

    /// Formats the notes as text. `noun` is the plural for the rows.
    pub fn lines(&self, noun: &str) -> Vec<String> {
        let mut details = Vec::from_iter(self.sync_summary());
        if self.lines_above_header > 0 {
            let lines = counted(self.lines_above_header, "line");
            details.push(format!("ignored {lines} above the header"));
        }
        details.extend(self.describe_unused_columns());
        details.extend(self.describe_header());
        details.extend(self.describe_rows());
        details.extend(self.describe_cells());
        details.extend(self.describe_endpoints());

        let mut lines = vec![self.describe_counts(noun)];
        lines.extend(details.iter().map(|detail| format!("  {detail}")));
        lines
    }

    fn describe_counts(&self, noun: &str) -> String {
        let rows = counted(self.rows, if self.openapi.is_some() { "operation" } else { "row" });
        let mut text = format!("{rows}: {}", counted(self.keys, noun.trim_end_matches('s')));

        if self.repeats > 0 {
            let duplicates = counted(self.repeats, "duplicate");
            text.push_str(&format!(", {duplicates} ({} exact)", self.repeats_exact));
        }
        if self.merged > 0 {
            text.push_str(&format!(", {} merged", counted(self.merged, "row")));
        }
        text
    }

    fn describe_rows(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.labels.is_empty() {
            let labels: Vec<String> =
                self.labels.iter().map(|(key, header)| describe_label(key, header)).collect();
            lines.push(format!("labels: {}", labels.join(" · ")));
        }

        for DefaultNote { column, value, rows } in &self.defaults {
            lines.push(format!("{rows} × {column} is the default, `{}`", abbreviate(value)));
        }
        for (note, ids) in &self.users {
            lines.push(format!("{} × {}: {}", ids.len(), note.text(), list_users(ids)));
        }
        lines
    }

    fn describe_cells(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.nulls > 0 {
            lines.push(format!("{} × NULL: treated as empty", self.nulls));
        }
        if self.collapsed > 0 {
            lines.push(format!(
                "{} × tab or line break in a name: replaced with a space",
                self.collapsed
            ));
        }

        lines.extend(values::describe(&self.values));
        lines
    }

    fn describe_endpoints(&self) -> Vec<String> {
        let mut lines: Vec<String> = self
            .templates
            .iter()
            .map(|(note, count)| format!("{count} × {}", note.text()))
            .collect();

        if self.unmapped > 0 {
            lines.push(format!(
                "{} × no resource: all requests to such an endpoint are denied, unless it is open \
                 or already has scopes or permissions",
                self.unmapped
            ));
        }
        if self.resource_kept > 0 {
            lines.push(format!(
                "{} × no resource in the file: new endpoints deny all requests, and existing \
                 endpoints keep their resource",
                self.resource_kept
            ));
        }
        lines.extend(openapi::describe(self.openapi.as_deref().unwrap_or_default()));

        let similar = self.similar_resources();
        for names in similar.iter().take(SIMILAR_SHOWN_MAX) {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            lines.push(format!(
                "resource names that differ only in letter case or their ending: {}",
                names.join(" · ")
            ));
        }
        if similar.len() > SIMILAR_SHOWN_MAX {
            lines
                .push(format!("and {} more with similar names", similar.len() - SIMILAR_SHOWN_MAX));
        }
        lines
    }
}

/// Observations about a file that are not errors.
#[derive(Serialize, JsonSchema)]
struct NotesRecord<'a> {
    rows: u64,
    keys: u64,
    repeats: u64,
    repeats_exact: u64,
    unmapped: u64,
    resource_kept: u64,
    templates: BTreeMap<&'static str, u64>,
    similar_resources: Vec<&'a BTreeSet<String>>,
    lines_above_header: u64,
    columns_not_read: &'a [String],
    nulls: u64,
    /// The number of rows that add groups or places to an earlier row's user.
    merged: u64,
    /// The provider whose headers the file has.
    provider: Option<Provider>,
    /// The header from which each column is read.
    columns: BTreeMap<&'static str, &'a str>,
    /// The header from which each label is read.
    labels: BTreeMap<&'a str, &'a str>,
    defaults: &'a [DefaultNote],
    /// What was assumed about the file, and how to read ignored columns, in words.
    assumed: Vec<String>,
    /// User IDs by what happens to them, such as `suspended` or `left_suspended`. A sync always
    /// has `joiners`, `movers`, `leavers` and `rehires`.
    users: BTreeMap<&'static str, &'a [String]>,
    /// The number of names whose tabs and line breaks were replaced with a space.
    #[serde(skip_serializing_if = "Option::is_none")]
    names_collapsed: Option<u64>,
    /// The time zones, languages and currencies that were normalised or not recognised.
    #[serde(skip_serializing_if = "Option::is_none")]
    values: Option<&'a [ValueNote]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    openapi: Option<&'a [Note]>,
}

impl JsonSchema for Notes {
    fn schema_name() -> Cow<'static, str> {
        "ImportNotes".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        NotesRecord::json_schema(generator)
    }
}

impl Serialize for Notes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut users: BTreeMap<_, &[String]> = BTreeMap::new();
        users.extend(SYNC_NOTES.iter().filter(|_| self.is_sync).map(|note| (note.key(), &[][..])));
        users.extend(self.users.iter().map(|(note, ids)| (note.key(), ids.as_slice())));

        let json = NotesRecord {
            rows: self.rows,
            keys: self.keys,
            repeats: self.repeats,
            repeats_exact: self.repeats_exact,
            unmapped: self.unmapped,
            resource_kept: self.resource_kept,
            templates: self
                .templates
                .iter()
                .map(|(note, count)| (note_code(*note), *count))
                .collect(),
            similar_resources: self.similar_resources(),
            lines_above_header: self.lines_above_header,
            columns_not_read: &self.unused_columns,
            nulls: self.nulls,
            merged: self.merged,
            provider: self.provider,
            columns: self.columns.iter().map(|(ours, theirs)| (*ours, theirs.as_str())).collect(),
            labels: self.labels.iter().map(|(key, it)| (key.as_str(), it.as_str())).collect(),
            defaults: &self.defaults,
            assumed: self.describe_header(),
            users,
            names_collapsed: Some(self.collapsed).filter(|count| *count > 0),
            values: Some(self.values.as_slice()).filter(|values| !values.is_empty()),
            openapi: self.openapi.as_deref(),
        };
        json.serialize(serializer)
    }
}

/// A label's key, with its header if that differs.
fn describe_label(key: &str, header: &str) -> String {
    if header.strip_prefix("label.").unwrap_or(header) == key {
        return key.to_owned();
    }
    format!("{key} from `{}`", abbreviate(header))
}

/// Names the first few users.
pub(super) fn list_users(ids: &[String]) -> String {
    let named: Vec<&str> = ids.iter().take(USERS_NAMED).map(String::as_str).collect();
    let more = if ids.len() > USERS_NAMED { " · …" } else { "" };
    format!("{}{more}", named.join(" · "))
}

fn note_code(note: TemplateNote) -> &'static str {
    match note {
        TemplateNote::LeadingSlashMissing => "leading_slash_missing",
        TemplateNote::EmptySegment => "empty_segment",
        TemplateNote::Query => "query",
        TemplateNote::BracesUnbalanced => "braces_unbalanced",
        TemplateNote::BracesDoubled => "braces_doubled",
        TemplateNote::MixedSegment => "mixed_segment",
        TemplateNote::DotSegment => "dot_segment",
        TemplateNote::Optional => "optional",
        TemplateNote::TailInside => "tail_inside",
        TemplateNote::Escape => "escape",
        TemplateNote::NotUnderstood => "not_understood",
    }
}
