//! Converts records to the rows of a command, for each kind of file. Reports every error of a
//! record, not only the first.

mod cells;
pub mod status;
pub mod users;

use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::access::{Class, Level};
use bailiwick_policy::command::{
    AllocationRow, ConceptRow, EndpointRow, Field, GroupRef, StoreRow, TillRow, ZoneRow,
};
use bailiwick_policy::ids::{ConceptCode, ResourceId, StoreCode, TillCode, ZoneCode};
use bailiwick_policy::model::method;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::path;

pub use self::cells::Cells;
use self::cells::check_short;
use super::degrees;
use super::notes::Notes;
use crate::cell;
use crate::import::recognising::columns::{
    ALLOCATION_COLUMNS, Column, ENDPOINT_COLUMNS, OBSERVING, STORE_COLUMNS, TILL_COLUMNS,
    TREE_COLUMNS, TRIAL,
};
use crate::parse::{parse_scopes, parse_switch};

/// The `via` value of a store that has its own access group.
pub const VIA_EXPLICIT: &str = "explicit";
/// The `via` value of a store that inherits the default.
pub const VIA_DEFAULT: &str = "default";
/// Separates a store's external IDs.
pub const EXTERNAL_ID_SEPARATORS: &[char] = &[';'];
/// Separate permissions. A space does not, because module names contain spaces.
pub const PERMISSION_SEPARATORS: &[char] = &['|', ','];

/// A row of one kind of file.
pub trait Row: Sized + Clone {
    /// The columns, the key first.
    const COLUMNS: &'static [Column];
    /// The columns that make up the key.
    const KEY: &'static [&'static str];
    /// The column at which a duplicate key is reported.
    const KEY_COLUMN: &'static str;

    /// Parses a record. Returns `None` after reporting its errors, so every cell must be parsed
    /// before any `?` returns.
    fn read(cells: &mut Cells<'_>) -> Option<Self>;

    /// The key of a record, even if its other cells are invalid.
    fn key(cells: &Cells<'_>) -> Option<String>;

    /// The columns in which two rows with the same key conflict.
    fn conflicts_with(&self, other: &Self) -> Vec<&'static str>;

    /// Adds the values of a later row with the same key. Returns whether that adds any.
    fn merge(&mut self, _later: Self) -> bool {
        false
    }

    /// Adds notes about the row.
    fn note(&self, _notes: &mut Notes) {}
}

fn differing_columns(pairs: impl IntoIterator<Item = (&'static str, bool)>) -> Vec<&'static str> {
    pairs.into_iter().filter(|(_, equal)| !equal).map(|(name, _)| name).collect()
}

/// Zones and concepts are both trees, and have the same columns.
macro_rules! tree_row {
    ($row:ty, $code:ty) => {
        impl Row for $row {
            const COLUMNS: &'static [Column] = TREE_COLUMNS;
            const KEY: &'static [&'static str] = &["code"];
            const KEY_COLUMN: &'static str = "code";

            fn read(cells: &mut Cells<'_>) -> Option<Self> {
                let code = cells.parse_required("code");
                let name = cells.required_name();
                let parent = cells.place("parent");
                Some(Self { code: code?, name: Some(name?), parent: parent? })
            }

            fn key(cells: &Cells<'_>) -> Option<String> {
                cells.text("code")?.parse::<$code>().ok().map(|code| code.to_string())
            }

            fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
                differing_columns([
                    ("name", self.name == other.name),
                    ("parent", self.parent == other.parent),
                ])
            }
        }
    };
}

tree_row!(ZoneRow, ZoneCode);
tree_row!(ConceptRow, ConceptCode);

impl Row for StoreRow {
    const COLUMNS: &'static [Column] = STORE_COLUMNS;
    const KEY: &'static [&'static str] = &["code"];
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let code = cells.parse_required("code");
        let name = cells.required_name();
        let external_ids = cells.parse_optional("external_ids", |text| {
            let ids = cell::split(text, EXTERNAL_ID_SEPARATORS);
            ids.iter()
                .try_for_each(|id| check_short(id))
                .map(|()| ids.into_iter().map(Arc::from).collect())
        });
        let zone = cells.place("zone");
        let concept = cells.place("concept");
        let latitude_e7 =
            cells.parse_optional("latitude", |text| degrees::parse(text, degrees::LATITUDE));
        let longitude_e7 =
            cells.parse_optional("longitude", |text| degrees::parse(text, degrees::LONGITUDE));
        let time_zone = cells.short_text("time_zone");
        let language = cells.short_text("language");
        let currency = cells.short_text("currency");

        Some(Self {
            code: code?,
            name: Some(name?),
            zone: zone?,
            concept: concept?,
            external_ids: external_ids?,
            latitude_e7: latitude_e7?,
            longitude_e7: longitude_e7?,
            time_zone: time_zone?,
            language: language?,
            currency: currency?,
        })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        cells.text("code")?.parse::<StoreCode>().ok().map(|code| code.to_string())
    }

    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        differing_columns([
            ("name", self.name == other.name),
            ("external_ids", self.external_ids == other.external_ids),
            ("zone", self.zone == other.zone),
            ("concept", self.concept == other.concept),
            ("latitude", self.latitude_e7 == other.latitude_e7),
            ("longitude", self.longitude_e7 == other.longitude_e7),
            ("time_zone", self.time_zone == other.time_zone),
            ("language", self.language == other.language),
            ("currency", self.currency == other.currency),
        ])
    }
}

impl Row for TillRow {
    const COLUMNS: &'static [Column] = TILL_COLUMNS;
    const KEY: &'static [&'static str] = &["store", "code"];
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let store = cells.parse_required("store");
        let code = cells.parse_required("code");
        let name = cells.name();
        Some(Self { store: store?, code: code?, name: name? })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let store: StoreCode = cells.text("store")?.parse().ok()?;
        let code: TillCode = cells.text("code")?.parse().ok()?;
        Some(format!("{store}/{code}"))
    }

    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        differing_columns([("name", self.name == other.name)])
    }
}

/// The access group of a store in a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocationImport {
    pub row: AllocationRow,
    /// The group that the row names although it is marked as inheriting.
    pub inherited: Option<GroupRef>,
    /// Whether the row says that the store is open, which no import can change.
    pub is_open: Option<bool>,
}

impl Row for AllocationImport {
    const COLUMNS: &'static [Column] = ALLOCATION_COLUMNS;
    const KEY: &'static [&'static str] = &["store"];
    const KEY_COLUMN: &'static str = "store";

    /// A store with a blank group inherits the default, and so does one that is marked as
    /// inheriting.
    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let store = cells.parse_required("store");
        let group = cells.short_text("access_group");
        let inherits = cells.parse_optional("via", parse_inherits);
        let trial =
            cells.parse_optional(TRIAL, |text| check_short(text).map(|()| GroupRef::from(text)));
        let is_open = cells.parse_optional(OBSERVING, parse_switch);

        let store = store?;
        let group = group?.value().cloned().map(GroupRef);
        let inherits = inherits? == Field::To(true);
        let (group, inherited) = if inherits { (None, group) } else { (group, None) };
        let row = AllocationRow { store, group, trial: trial? };
        Some(Self { row, inherited, is_open: is_open?.value().copied() })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        cells.text("store")?.parse::<StoreCode>().ok().map(|code| code.to_string())
    }

    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        let has_same_group = self.row.group == other.row.group && self.inherited == other.inherited;
        differing_columns([
            ("access_group", has_same_group),
            (TRIAL, self.row.trial == other.row.trial),
            (OBSERVING, self.is_open == other.is_open),
        ])
    }
}

/// Parses a cell of `via`, and returns whether the store inherits its group.
fn parse_inherits(text: &str) -> Result<bool, String> {
    match text.to_ascii_lowercase().as_str() {
        VIA_EXPLICIT => Ok(false),
        VIA_DEFAULT => Ok(true),
        _ => Err(format!(
            "invalid value `{}`: expected `{VIA_EXPLICIT}` or `{VIA_DEFAULT}`",
            abbreviate(text)
        )),
    }
}

/// Converts a boolean field that a blank cell sets to false.
fn false_if_blank(cell: &Field<bool>) -> Option<bool> {
    match cell {
        Field::Keep => None,
        Field::Clear => Some(false),
        Field::To(on) => Some(*on),
    }
}

impl Row for EndpointRow {
    const COLUMNS: &'static [Column] = ENDPOINT_COLUMNS;
    const KEY: &'static [&'static str] = &["method", "path"];
    const KEY_COLUMN: &'static str = "path";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let method = cells.parse_required::<Method>("method");
        let path = cells.parse_required::<Template>("path");
        let resource = cells.parse_optional("resource", |text| match text {
            "-" => Ok(None),
            text => text.parse::<ResourceId>().map(Some).map_err(|error| error.to_string()),
        });
        let class = cells.option::<Class>("class");
        let level = cells.option::<Level>("level");
        let name = cells.name();
        let scopes = cells.parse_optional("scopes", |text| {
            if text == "-" { Ok(Vec::new()) } else { parse_scopes(text) }
        });
        let permissions = cells.parse_optional("permissions", |text| {
            cell::split(text, PERMISSION_SEPARATORS)
                .iter()
                .map(|one| one.parse())
                .collect::<Result<_, _>>()
        });
        let [all_scopes, open, instance] = ["all_scopes", "open", "instance"]
            .map(|column| cells.parse_optional(column, parse_switch));

        Some(Self {
            method: method?.0,
            path: path?.0,
            resource: match resource? {
                Field::Keep => Field::Keep,
                Field::Clear | Field::To(None) => Field::Clear,
                Field::To(Some(resource)) => Field::To(resource),
            },
            class: class?,
            level: level?,
            name: name?,
            scopes: clear_if_empty(scopes?),
            all_scopes: false_if_blank(&all_scopes?),
            permissions: clear_if_empty(permissions?),
            open: false_if_blank(&open?),
            instance: instance?.value().copied(),
        })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let method: Method = cells.text("method")?.parse().ok()?;
        let template = path::template(cells.text("path")?).ok()?;
        Some(format!("{} {}", method::normalize(&method.0), template.canonical))
    }

    /// Different names are not a conflict: the first is kept.
    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        let class = |row: &Self| row.class.unwrap_or_default();
        let level = |row: &Self| row.level.unwrap_or_else(|| Level::of_method(&row.method));
        differing_columns([
            ("resource", self.resource == other.resource),
            ("class", class(self) == class(other)),
            ("level", level(self) == level(other)),
            ("scopes", self.scopes == other.scopes),
            ("all_scopes", self.all_scopes == other.all_scopes),
            ("permissions", self.permissions == other.permissions),
            ("open", self.open == other.open),
            ("instance", self.instance == other.instance),
        ])
    }

    fn note(&self, notes: &mut Notes) {
        if let Ok(template) = path::template(&self.path) {
            template.notes.iter().for_each(|note| notes.add_template_note(*note));
        }

        let has_other_route = self.open == Some(true)
            || self.scopes.value().is_some()
            || self.permissions.value().is_some();
        match &self.resource {
            Field::To(resource) => notes.add_resource(resource),
            Field::Keep | Field::Clear if has_other_route => {}
            Field::Keep => notes.resource_kept += 1,
            Field::Clear => notes.unmapped += 1,
        }
    }
}

/// An empty list clears the field.
fn clear_if_empty<T>(field: Field<Vec<T>>) -> Field<Vec<T>> {
    match field {
        Field::To(all) if all.is_empty() => Field::Clear,
        field => field,
    }
}

/// An HTTP method in upper case, with its declaration if it has one.
struct Method(Arc<str>);

impl FromStr for Method {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let upper = method::normalize(text);
        let token =
            |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit() || matches!(b, b'-' | b'_');
        if upper.is_empty() || upper.len() > METHOD_BYTES_MAX || !upper.bytes().all(token) {
            return Err(format!(
                "invalid HTTP method `{}`: expected a name such as GET or POST",
                abbreviate(text)
            ));
        }
        let is_accepted = method::check_new(text).is_ok();
        Ok(Self(if is_accepted { method::declared(&upper) } else { upper }.into()))
    }
}

/// Maximum length of a method, in bytes. The longest registered one has 17.
const METHOD_BYTES_MAX: usize = 20;

/// A valid path template.
struct Template(Arc<str>);

impl FromStr for Template {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        path::template(text)
            .map(|_| Self(text.into()))
            .map_err(|message| format!("`{}`: {message}", abbreviate(text)))
    }
}
