//! Exports lists as CSV or JSON. Importing an export changes nothing (AG-40). Stores include their
//! access group and its origin (AG-31), and users have the columns of a user import (UM-19).

mod labels;
pub(crate) mod user_sets;

use std::collections::HashMap;
use std::fmt::Display;
use std::sync::LazyLock;

use bailiwick_policy::condition::explicit_time_zone;
use bailiwick_policy::ids::{ExternalId, ObjectId, UserId};
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::model::method;
use bailiwick_policy::object::{Attachment, AttachmentValue, Endpoint, User, UserMore};
use bailiwick_policy::report::list::{GroupFilter, Item, List};
use bailiwick_policy::state::Via;
use bailiwick_policy::temporary_places::{TemporaryPlace, permanent};
use serde::{Serialize, Serializer};

use self::labels::LabelColumns;
use self::user_sets::{GroupSets, SET_COLUMNS};
use crate::cell;
use crate::import::{
    EXTERNAL_ID_SEPARATORS, GROUP_SEPARATORS, PERMISSION_SEPARATORS, TRIAL, VIA_DEFAULT,
    VIA_EXPLICIT, WEEKLY_HOURS, hours,
};
use crate::parse::SCOPE_SEPARATORS;

const PLACE_COLUMNS: [&str; 4] = ["code", "name", "parent", "active"];
const TILL_COLUMNS: [&str; 4] = ["store", "code", "name", "active"];
const STORE_COLUMNS: [&str; 15] = [
    "code",
    "name",
    "zone",
    "concept",
    "active",
    "access_group",
    "via",
    "observing",
    "break_glass",
    "external_ids",
    "latitude",
    "longitude",
    "time_zone",
    "language",
    "currency",
];
const ENDPOINT_COLUMNS: [&str; 11] = [
    "method",
    "path",
    "resource",
    "class",
    "level",
    "name",
    "scopes",
    "all_scopes",
    "permissions",
    "open",
    "instance",
];
const USER_COLUMNS: [&str; 15] = [
    "email",
    "id",
    "name",
    "userRole",
    "groupName",
    "title",
    "firstName",
    "middleName",
    "lastName",
    "mobile",
    "accessibleEntities",
    "userType",
    "audience",
    "active",
    "externalId",
];
static USER_AND_SET_COLUMNS: LazyLock<Vec<&str>> =
    LazyLock::new(|| USER_COLUMNS.into_iter().chain(SET_COLUMNS).collect());

/// What to export.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ExportKind {
    /// All stores, or those that match a filter on their access group.
    Stores(Option<GroupFilter>),
    Users,
    /// Users with their direct and inherited permission sets.
    UsersWithSets,
    Zones,
    Concepts,
    Tills,
    Endpoints,
}

impl ExportKind {
    /// The list whose items [`ExportTable::new`] takes.
    pub fn list(&self) -> List {
        match self {
            Self::Stores(group) => List::Stores {
                zone: None,
                concept: None,
                group: group.clone(),
                active: None,
                below: false,
            },
            Self::Users | Self::UsersWithSets => List::Users,
            Self::Zones => List::Zones,
            Self::Concepts => List::Concepts,
            Self::Tills => List::Tills { store: None },
            Self::Endpoints => List::Endpoints { resource: None, class: None },
        }
    }

    /// The singular noun for a row.
    pub fn noun(&self) -> &'static str {
        match self {
            Self::Stores(_) => "store",
            Self::Users | Self::UsersWithSets => "user",
            Self::Zones => "zone",
            Self::Concepts => "concept",
            Self::Tills => "till",
            Self::Endpoints => "endpoint",
        }
    }

    /// Whether [`ExportTable::new`] needs the organisation's attachments.
    pub fn needs_attachments(&self) -> bool {
        matches!(self, Self::Stores(_) | Self::Users | Self::UsersWithSets)
    }

    fn columns(&self) -> &'static [&'static str] {
        match self {
            Self::Stores(_) => &STORE_COLUMNS,
            Self::Users => &USER_COLUMNS,
            Self::UsersWithSets => USER_AND_SET_COLUMNS.as_slice(),
            Self::Zones | Self::Concepts => &PLACE_COLUMNS,
            Self::Tills => &TILL_COLUMNS,
            Self::Endpoints => &ENDPOINT_COLUMNS,
        }
    }
}

/// The rows of an export. Serializes as a list of objects, with a field for each column.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportTable {
    columns: Vec<String>,
    rows: Vec<Vec<Value>>,
    /// The number of users with a time-limited group membership, which the rows can't express.
    pub time_limited_users: usize,
}

/// A list can't be written as CSV.
#[derive(Debug, thiserror::Error)]
#[error("cannot write CSV: {0}")]
pub struct CsvError(#[from] csv::Error);

impl CsvError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        "serialization_failed"
    }
}

impl ExportTable {
    /// Converts the items of [`ExportKind::list`]. `default_observes` says whether the stores
    /// that inherit the default access group are open. Only users and stores need `attachments`.
    pub fn new(
        kind: &ExportKind,
        items: &[Item],
        attachments: &[Attachment],
        default_observes: bool,
    ) -> Self {
        let external_ids: ExternalIds<'_> = attachments
            .iter()
            .filter_map(|attachment| match (&attachment.target, &attachment.value) {
                (ObjectId::User(_, user), AttachmentValue::ExternalId(id)) => Some((user, id)),
                _ => None,
            })
            .collect();
        let labels = LabelColumns::new(items, attachments);
        let temporary_places: TemporaryPlaces<'_> = attachments
            .iter()
            .filter_map(|attachment| match (&attachment.target, &attachment.value) {
                (ObjectId::User(_, user), AttachmentValue::TemporaryPlaces(all)) => {
                    Some((user, all.as_slice()))
                }
                _ => None,
            })
            .collect();
        let is_time_limited = |item: &&Item| match item {
            Item::User { user } => user.more().groups.iter().any(|of| !of.bounds.is_always()),
            _ => false,
        };
        let group_sets = (*kind == ExportKind::UsersWithSets).then(|| GroupSets::new(attachments));
        let full_row = |item: &Item| {
            let importable = without_temporary_places(item, &temporary_places);
            let mut cells =
                row(importable.as_ref().unwrap_or(item), &external_ids, default_observes)?;
            if let (Item::User { user }, Some(group_sets)) = (item, &group_sets) {
                cells.extend(group_sets.cells(user).map(Value::Text));
            }
            cells.extend(labels.values(item).map(optional));
            Some(cells)
        };
        let table = Self {
            columns: kind
                .columns()
                .iter()
                .map(ToString::to_string)
                .chain(labels.headers())
                .collect(),
            rows: items.iter().filter_map(full_row).collect(),
            time_limited_users: items.iter().filter(is_time_limited).count(),
        };
        table.with_trials(items)
    }

    /// Adds a column of trials, if any store has its own.
    fn with_trials(mut self, items: &[Item]) -> Self {
        let own_trials = items.iter().map(|item| match item {
            Item::Store { store, .. } => store.trial.as_ref(),
            _ => None,
        });
        if own_trials.clone().all(|own| own.is_none()) {
            return self;
        }

        self.columns.push(TRIAL.to_owned());
        for (row, own) in self.rows.iter_mut().zip(own_trials) {
            row.push(optional(own));
        }
        self
    }

    /// Adds a column of weekly hours, if any store among the same `items` has its own.
    pub fn with_hours(mut self, items: &[Item], all: &[Hours]) -> Self {
        let by_store = hours::weekly_by_store(all);
        let own_hours = items.iter().map(|item| match item {
            Item::Store { store, .. } => by_store.get(&store.code).copied(),
            _ => None,
        });
        if own_hours.clone().all(|own| own.is_none()) {
            return self;
        }

        self.columns.push(WEEKLY_HOURS.to_owned());
        for (row, own) in self.rows.iter_mut().zip(own_hours) {
            row.push(Value::Text(hours::format_cell(own)));
        }
        self
    }

    pub fn row_count(&self) -> usize {
        self.rows.len()
    }

    /// Writes UTF-8 CSV with a header.
    pub fn to_csv(&self, delimiter: u8) -> Result<Vec<u8>, CsvError> {
        let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
        writer.write_record(&self.columns)?;
        for row in &self.rows {
            writer.write_record(row.iter().map(Value::to_cell))?;
        }
        writer.into_inner().map_err(|error| CsvError(error.into_error().into()))
    }

    /// Like [`to_csv`](Self::to_csv), with a byte order mark unless the text is ASCII. Without one,
    /// some spreadsheets assume a legacy encoding.
    pub fn to_csv_file(&self, delimiter: u8) -> Result<Vec<u8>, CsvError> {
        let csv = self.to_csv(delimiter)?;
        Ok(if csv.is_ascii() { csv } else { ["\u{feff}".as_bytes(), &csv].concat() })
    }
}

/// Writes rows as CSV in which a spreadsheet reads no cell as a formula.
pub fn rows_to_csv(rows: &[Vec<String>]) -> Result<Vec<u8>, CsvError> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    for row in rows {
        writer.write_record(row.iter().map(|text| cell::encode(text).into_owned()))?;
    }
    writer.into_inner().map_err(|error| CsvError(error.into_error().into()))
}

type TemporaryPlaces<'a> = HashMap<&'a UserId, &'a [TemporaryPlace]>;

/// A user with only the permanent places, if they have others. An import would make those
/// permanent too (UM-31).
fn without_temporary_places(item: &Item, all: &TemporaryPlaces<'_>) -> Option<Item> {
    let Item::User { user } = item else { return None };
    let places = permanent(&user.more().places, all.get(&user.id)?);
    Some(Item::User { user: user.with_more(UserMore { places, ..user.more().clone() }).into() })
}

impl Serialize for ExportTable {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        struct Record<'a>(&'a [String], &'a [Value]);
        impl Serialize for Record<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_map(self.0.iter().zip(self.1))
            }
        }
        serializer.collect_seq(self.rows.iter().map(|row| Record(&self.columns, row)))
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(untagged)]
enum Value {
    Null,
    Bool(bool),
    Text(String),
    /// A decimal, which spreadsheets may treat as a number.
    Decimal(String),
}

impl Value {
    fn to_cell(&self) -> String {
        match self {
            Self::Null => String::new(),
            Self::Bool(value) => value.to_string(),
            Self::Text(text) => cell::encode(text).into_owned(),
            Self::Decimal(digits) => digits.clone(),
        }
    }
}

fn text(value: impl Display) -> Value {
    Value::Text(value.to_string())
}

fn optional(value: Option<impl Display>) -> Value {
    value.map_or(Value::Null, text)
}

fn flag(value: Option<bool>) -> Value {
    value.map_or(Value::Null, Value::Bool)
}

/// Formats all seven decimals. Three could be read as thousands where the decimal mark is a comma.
fn degrees(e7: Option<i32>) -> Value {
    let Some(e7) = e7 else { return Value::Null };
    let (sign, magnitude) = (if e7 < 0 { "-" } else { "" }, e7.unsigned_abs());
    Value::Decimal(format!("{sign}{}.{:07}", magnitude / 10_000_000, magnitude % 10_000_000))
}

type ExternalIds<'a> = HashMap<&'a UserId, &'a ExternalId>;

fn row(item: &Item, external_ids: &ExternalIds<'_>, default_observes: bool) -> Option<Vec<Value>> {
    let active = flag(item.is_active());
    Some(match item {
        Item::Zone { zone, .. } => {
            vec![text(&zone.code), text(&zone.name), optional(zone.parent.as_ref()), active]
        }
        Item::Concept { concept, .. } => {
            let parent = optional(concept.parent.as_ref());
            vec![text(&concept.code), text(&concept.name), parent, active]
        }
        Item::Till { till, .. } => {
            vec![text(&till.store), text(&till.code), optional(till.name.as_ref()), active]
        }
        Item::Store { .. } => store_row(item, default_observes)?.into(),
        Item::Endpoint { endpoint } => endpoint_row(endpoint).into(),
        Item::User { user } => user_row(user, external_ids.get(&user.id).copied()).into(),
        _ => return None,
    })
}

fn store_row(item: &Item, default_observes: bool) -> Option<[Value; STORE_COLUMNS.len()]> {
    let Item::Store { store, group, via, over: break_glass, .. } = item else { return None };
    let observing = match (break_glass, via) {
        (Some(active), _) => active.before.as_ref().is_some_and(|(_, observed)| *observed),
        (None, Some(Via::Explicit)) => store.observe,
        (None, Some(Via::Default)) => default_observes,
        (None, None) => false,
    };
    let (access_group, via) = match (break_glass, group, &store.group) {
        // During break-glass, export the group that the store returns to.
        (Some(active), _, _) => match &active.before {
            Some((id, _)) => (text(id), text(VIA_EXPLICIT)),
            None => (Value::Null, text(VIA_DEFAULT)),
        },
        // A caller who can't see access groups knows only the ID.
        (None, None, Some(id)) => (text(id), text(VIA_EXPLICIT)),
        (None, group, _) => {
            let via = via.map(|via| match via {
                Via::Explicit => VIA_EXPLICIT,
                Via::Default => VIA_DEFAULT,
            });
            (optional(group.as_ref().map(|(_, name)| name)), optional(via))
        }
    };
    let details = store.details.as_deref().cloned().unwrap_or_default();
    Some([
        text(&store.code),
        text(&store.name),
        optional(store.zone.as_ref()),
        optional(store.concept.as_ref()),
        flag(item.is_active()),
        access_group,
        via,
        Value::Bool(observing),
        optional(break_glass.as_ref().map(|active| &active.group)),
        text(cell::join(&details.external_ids, EXTERNAL_ID_SEPARATORS)),
        degrees(details.latitude_e7),
        degrees(details.longitude_e7),
        optional(details.time_zone.as_deref().map(explicit_time_zone)),
        optional(details.language),
        optional(details.currency),
    ])
}

fn endpoint_row(endpoint: &Endpoint) -> [Value; ENDPOINT_COLUMNS.len()] {
    let routes = endpoint.routes.as_deref();
    let scopes = routes.into_iter().flat_map(|routes| &routes.scopes).map(|scope| scope.as_str());
    let permissions =
        routes.into_iter().flat_map(|routes| &routes.permissions).map(ToString::to_string);
    [
        text(method::declared(&endpoint.method)),
        text(&endpoint.template),
        optional(endpoint.resource.as_ref()),
        text(endpoint.class),
        text(endpoint.level),
        optional(endpoint.name.as_ref()),
        text(cell::join(scopes, SCOPE_SEPARATORS)),
        flag(routes.map(|routes| routes.all_scopes)),
        text(cell::join(permissions, PERMISSION_SEPARATORS)),
        flag(routes.map(|routes| routes.open)),
        flag(routes.map(|routes| routes.instance)),
    ]
}

fn user_row(user: &User, external_id: Option<&ExternalId>) -> [Value; USER_COLUMNS.len()] {
    let details = user.more();
    let profile = &details.profile;
    let groups = details.groups.iter().map(|membership| membership.group.as_str());
    let places: Vec<String> = details.places.iter().map(ToString::to_string).collect();
    [
        optional(details.email.as_ref()),
        text(&user.id),
        text(&user.name),
        optional(details.designation.as_ref().map(|role| format!("{}:{}", role.name, role.level))),
        text(cell::join(groups, GROUP_SEPARATORS)),
        optional(profile.title.as_ref()),
        optional(profile.first.as_ref()),
        optional(profile.middle.as_ref()),
        optional(profile.last.as_ref()),
        optional(profile.mobile.as_ref()),
        text(places.join(";")),
        text(user.user_type),
        text(user.audience()),
        Value::Bool(user.active),
        optional(external_id),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> ExportTable {
        ExportTable {
            columns: ["code", "name", "zone", "active", "latitude", "currency"]
                .map(str::to_owned)
                .into(),
            rows: vec![vec![
                text("a"),
                text("=1+1"),
                Value::Null,
                Value::Bool(true),
                degrees(Some(-15_000_000)),
                text("a\nb"),
            ]],
            time_limited_users: 0,
        }
    }

    #[test]
    fn ag_31_no_cell_is_a_formula() {
        assert_eq!(
            String::from_utf8(table().to_csv(b',').unwrap()).unwrap(),
            "code,name,zone,active,latitude,currency\na,'=1+1,,true,-1.5000000,\"a\nb\"\n"
        );
    }

    #[test]
    fn json_has_the_values_unescaped() {
        let expected = serde_json::json!([{
            "code": "a", "name": "=1+1", "zone": null, "active": true,
            "latitude": "-1.5000000", "currency": "a\nb",
        }]);
        assert_eq!(serde_json::to_value(table()).unwrap(), expected);
    }

    #[test]
    fn degrees_never_look_like_thousands() {
        let cells = [1_230_000, -379_265_315].map(|e7| degrees(Some(e7)).to_cell());
        assert_eq!(cells, ["0.1230000", "-37.9265315"]);
    }
}
