//! The options that say how a file is read.

pub(crate) mod openapi;

use encoding_rs::Encoding;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::columns::{Column, PLACES, STORE_COLUMNS, TREE_COLUMNS, is_user_file};
use super::dates::DateOrder;
use super::kind::ImportKind;
use super::providers::Provider;
use super::syntax::OptionSyntax;
use crate::import::error::ImportError;
use crate::import::limits::Limits;
use crate::import::spelling::{did_you_mean, have_same_letters, is_password, letters};
use crate::locale::TimeZoneAlias;
use crate::parse::{ColumnDefault, ColumnMapping};
use crate::time::Zone;

/// How a file is read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Layout {
    /// The columns that have another name in the file.
    pub maps: Vec<ColumnMapping>,
    /// The headers or columns that are read only if they are mapped.
    pub ignored: Vec<String>,
    /// The values of blank cells and missing columns.
    pub defaults: Vec<ColumnDefault>,
    /// Detected from the header if absent.
    pub delimiter: Option<u8>,
    /// UTF-8 if absent. A byte order mark takes precedence.
    pub encoding: Option<&'static Encoding>,
    /// The name of a workbook's sheet. By default, the only visible one with the required columns.
    pub sheet: Option<String>,
    /// Must be given for a sheet that has hidden rows.
    pub hidden_rows: Option<HiddenRows>,
    /// Whether the import takes away what the file does not list. A sync always does.
    pub is_complete: bool,
    pub limits: Limits,
    /// Applies only to OpenAPI documents.
    pub openapi: openapi::Options,
    /// Applies only to users.
    pub users: UserOptions,
    /// Applies only to stores.
    pub labels: LabelOptions,
    /// Applies only to stores, zones and concepts.
    pub places: PlaceOptions,
    /// Applies only to stores: whether headers such as `Monday` hold opening hours.
    pub daily_hours: bool,
    /// Applies only to stores.
    pub time_zone_aliases: Vec<TimeZoneAlias>,
    pub deferral: Option<Deferral>,
    pub syntax: OptionSyntax,
    /// Guesses the columns of this kind of file, and reads it even if some are missing.
    pub survey: Option<ImportKind>,
}

/// What an import does with the rows that a workbook hides or filters out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HiddenRows {
    /// Import them like the others.
    Read,
    /// Leave them out. This is refused where a missing row takes something away, as in a sync.
    Skip,
    /// Leave them out even then, as if they were deleted from the file.
    Deleted,
}

impl HiddenRows {
    pub const ALL: [Self; 3] = [Self::Read, Self::Skip, Self::Deleted];

    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Skip => "skip",
            Self::Deleted => "deleted",
        }
    }
}

/// What happens to an import's batches instead of being applied at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deferral {
    Proposal,
    /// The schedules may be proposed too.
    Schedule,
}

/// The options of a user import.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UserOptions {
    /// Detected from the header if absent.
    pub provider: Option<Provider>,
    /// Whether to resume the suspended users that the file lists as active.
    pub reactivate: bool,
    /// Inferred from the dates if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// Whether to read headers such as `Store` and `Group`, which are otherwise ignored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub staff_list: bool,
    /// The time zone of dates that name none. By default it is `local`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<Zone>,
    /// Makes the file authoritative for the people in it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync: Option<SyncOptions>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SyncOptions {
    /// Selects the stores whose unlisted staff are suspended.
    pub suspend_missing: Option<String>,
    /// The user groups that nobody leaves, by ID or name.
    pub keep_groups: Vec<String>,
    /// Replaces the default limit on leavers.
    pub max_leavers: Option<u64>,
}

impl UserOptions {
    pub(crate) fn is_staff_list(&self) -> bool {
        self.staff_list || self.sync.is_some()
    }

    /// The name of an option that is given, if there is one.
    fn first_given(&self) -> Option<&'static str> {
        let Self { provider, reactivate, date_order, staff_list, time_zone, sync } = self;
        let options = [
            ("provider", provider.is_some()),
            ("reactivate", *reactivate),
            ("date-order", date_order.is_some()),
            ("staff-list", *staff_list),
            ("time-zone", time_zone.is_some()),
            ("sync", sync.is_some()),
        ];
        options.into_iter().find(|(_, is_given)| *is_given).map(|(name, _)| name)
    }
}

/// What an import of places makes up, where the file or the organisation lacks it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlaceOptions {
    /// Whether a row without a code gets one from its name.
    pub code_from_name: bool,
    /// Whether the unknown zones of stores are created.
    pub create_zones: bool,
    /// Whether the unknown concepts of stores are created.
    pub create_concepts: bool,
}

impl PlaceOptions {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Which columns of a store file become labels. A header `label.KEY` always does.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LabelOptions {
    /// Each is `HEADER` or `KEY=HEADER`.
    pub named: Vec<String>,
    /// Whether to keep every column that is neither read nor ignored.
    pub all: bool,
}

impl LabelOptions {
    pub fn is_empty(&self) -> bool {
        self.named.is_empty() && !self.all
    }

    /// The flag that an error about these options names.
    fn flag(&self) -> &'static str {
        if self.named.is_empty() { "all-labels" } else { "label" }
    }

    pub(crate) fn check(&self, kind: ImportKind) -> Result<(), ImportError> {
        if kind == ImportKind::Stores || self.is_empty() {
            return Ok(());
        }
        let message = format!("applies only to stores, not to {}", kind.noun());
        Err(ImportError::InvalidOption { option: self.flag(), message })
    }
}

impl Layout {
    /// Checks that the options suit a file with these columns. `noun` is the plural for its rows.
    pub fn check(&self, columns: &[Column], noun: &'static str) -> Result<(), ImportError> {
        let maps = self.maps.iter().map(|map| (map.ours.as_str(), map.theirs.as_str()));
        check_columns("map", maps, columns, noun, "is mapped more than once")?;
        let defaults = self.defaults.iter().map(|it| (default_column(it), it.value.as_str()));
        check_columns("default", defaults, columns, noun, "has more than one default")?;

        let store_options = [
            ("daily-hours", self.daily_hours),
            ("time-zone-alias", !self.time_zone_aliases.is_empty()),
            ("create-zones", self.places.create_zones),
            ("create-concepts", self.places.create_concepts),
        ];
        if let Some((option, _)) = store_options.into_iter().find(|(_, is_given)| *is_given)
            && columns != STORE_COLUMNS
        {
            return invalid(option, format!("applies only to stores, not to {noun}"));
        }
        if self.places.code_from_name && ![STORE_COLUMNS, TREE_COLUMNS].contains(&columns) {
            let message = format!("applies only to stores, zones and concepts, not to {noun}");
            return invalid("code-from-name", message);
        }
        match self.users.first_given() {
            _ if is_user_file(columns) => self.check_user_options(),
            Some(option) => invalid(option, format!("applies only to users, not to {noun}")),
            None => Ok(()),
        }
    }

    fn check_user_options(&self) -> Result<(), ImportError> {
        if let Some(ColumnMapping { ours, theirs }) =
            self.maps.iter().find(|map| is_password(&map.theirs))
        {
            let message = "passwords are never imported: map another column";
            return invalid("map", format!("{ours}={theirs}: {message}"));
        }

        let is_sync = self.users.sync.is_some();
        if is_sync && self.users.reactivate {
            let message = "cannot be used in a sync, which resumes only whom it suspended as \
                           missing: it lists the rehires, with the command that resumes each";
            return invalid("reactivate", message.to_owned());
        }
        if is_sync && self.deferral == Some(Deferral::Schedule) {
            let message = "cannot be scheduled, because it compares the file with the present \
                           policy: run it from a timer";
            return invalid("sync", message.to_owned());
        }
        Ok(())
    }

    /// The header that a column is mapped to.
    pub(crate) fn mapping(&self, column: &str) -> Option<&str> {
        let map = self.maps.iter().find(|map| have_same_letters(&map.ours, column));
        map.map(|map| map.theirs.as_str())
    }

    /// The value for a column's blank cells.
    pub(crate) fn default_of(&self, column: &str) -> Option<&str> {
        let default = self.defaults.iter().find(|it| have_same_letters(default_column(it), column));
        default.map(|default| default.value.as_str())
    }

    /// Whether a column is ignored by Bailiwick's name for it.
    pub(crate) fn ignores(&self, column: &str) -> bool {
        self.ignored.iter().any(|name| have_same_letters(name, column))
    }
}

fn invalid(option: &'static str, message: String) -> Result<(), ImportError> {
    Err(ImportError::InvalidOption { option, message })
}

/// The column of a default. It accepts `places`, the usual name for `accessibleEntities`.
fn default_column(default: &ColumnDefault) -> &str {
    if matches!(letters(&default.column).as_str(), "place" | "places") {
        PLACES
    } else {
        &default.column
    }
}

/// Checks that the values of an option, each `COLUMN=TEXT`, name different known columns.
fn check_columns<'a>(
    option: &'static str,
    values: impl Iterator<Item = (&'a str, &'a str)>,
    columns: &[Column],
    noun: &str,
    repeated: &str,
) -> Result<(), ImportError> {
    let known: Vec<&str> = columns.iter().map(|column| column.name).collect();

    let mut seen = Vec::new();
    for (column, text) in values {
        let Some(name) = known.iter().find(|name| have_same_letters(name, column)) else {
            let message = format!(
                "{column}={text}: unknown column; the columns for {noun} are {}{}",
                known.join(", "),
                did_you_mean(column, known.iter().copied())
            );
            return invalid(option, message);
        };
        if seen.contains(name) {
            return invalid(option, format!("{column}=…: the column {repeated}"));
        }
        seen.push(*name);
    }
    Ok(())
}
