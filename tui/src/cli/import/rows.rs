//! Converts the records of a file to rows of a command, for each kind of file. All faults of a record are noted, not only the
//! first.

pub mod users;

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::access::{Class, Level};
use bailiwick_policy::command::{
    AllocationRow, ConceptRow, EndpointRow, Field, GroupRef, StoreRow, TillRow, ZoneRow,
};
use bailiwick_policy::ids::{ConceptCode, ResourceId, StoreCode, TillCode, ZoneCode};
use bailiwick_policy::limits::NAME_CHARS_MAX;
use bailiwick_policy::name::{Name, check_text, shown};
use bailiwick_policy::path;

use super::degrees;
use super::notes::Notes;
use super::table::{Column, Fault, Record, Table};
use crate::cell;
use crate::parse::{parse_scopes, parse_switch};

const EXPLICIT: &str = "explicit";
const DEFAULT: &str = "default";
/// The separator between a store's ids in other systems.
pub const EXTERNAL_IDS: &[char] = &[';'];
/// The separators between permissions. Not a blank, since the names of sub-modules contain blanks.
pub const PERMISSIONS: &[char] = &['|', ','];

/// The cells of one record, with the faults found so far.
pub struct Cells<'a> {
    /// The file.
    pub table: &'a Table,
    /// The record.
    pub record: &'a Record,
    /// The faults of the record.
    pub faults: Vec<Fault>,
}

impl<'a> Cells<'a> {
    /// The cells of a record. Notes a fault if the record is too short or too long, or has a cell that a spreadsheet has
    /// spoilt.
    pub fn new(table: &'a Table, record: &'a Record) -> Self {
        let mut cells = Self { table, record, faults: Vec::new() };
        let (has, needs) = (record.cells.len(), table.header.len());
        if has < needs {
            cells.fault(&table.word(has), format!("the row ends after {has} of {needs} columns"));
        } else if record.cells.iter().skip(needs).any(|cell| !cell.is_empty()) {
            cells.fault(
                &table.word(needs),
                format!("the row has {has} columns, the header {needs}"),
            );
        }
        record
            .spoilt
            .iter()
            .for_each(|(place, why)| cells.fault(&table.word(*place), why.as_str()));
        cells
    }

    /// Notes a fault.
    pub fn fault(&mut self, column: &str, cause: impl Into<String>) {
        self.faults.push(Fault::new(self.record.line, column, cause));
    }

    /// The text of a cell. None if the file doesn't have the column, the row ends before it, or the cell is spoilt.
    pub fn text(&self, column: &str) -> Option<&'a str> {
        let place = self.table.place(column)?;
        self.record.cells.get(place).filter(|_| !self.is_spoilt(place))
    }

    fn is_spoilt(&self, place: usize) -> bool {
        self.record.spoilt.iter().any(|(spoilt, _)| *spoilt == place)
    }

    /// Like [`text`](Self::text), but a spoilt cell is an error. Its fault is noted already.
    fn checked_text(&self, column: &str) -> Result<Option<&'a str>, ()> {
        let spoilt = self.table.place(column).is_some_and(|place| self.is_spoilt(place));
        if spoilt { Err(()) } else { Ok(self.text(column)) }
    }

    /// Parses a cell that must not be blank.
    fn need<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<T> {
        match self.checked_text(column).ok()?? {
            "" => {
                self.fault(column, "the cell is blank: it is needed");
                None
            }
            text => self.parsed(column, text.parse()),
        }
    }

    /// Parses a cell that may be blank. A blank cell clears the field; a missing column keeps it.
    fn may<T, E: Display>(
        &mut self,
        column: &str,
        parse: impl FnOnce(&'a str) -> Result<T, E>,
    ) -> Option<Field<T>> {
        match self.checked_text(column).ok()? {
            None => Some(Field::Keep),
            Some("") => Some(Field::Clear),
            Some(text) => self.parsed(column, parse(text)).map(Field::To),
        }
    }

    fn field<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<Field<T>> {
        self.may(column, |text| text.parse().map_err(|error: T::Err| error.to_string()))
    }

    fn option<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<Option<T>> {
        self.field(column).map(|field| match field {
            Field::Keep | Field::Clear => None,
            Field::To(value) => Some(value),
        })
    }

    fn short_text(&mut self, column: &str) -> Option<Field<Arc<str>>> {
        self.may(column, |text| check_short(text).map(|()| text.into()))
    }

    fn parsed<T, E: Display>(&mut self, column: &str, result: Result<T, E>) -> Option<T> {
        result.map_err(|error| self.fault(column, error.to_string())).ok()
    }
}

fn check_short(text: &str) -> Result<(), String> {
    check_text(text).map_err(|error| format!("`{}`: {error}", shown(text)))?;
    if text.chars().count() > NAME_CHARS_MAX {
        return Err(format!("`{}` is longer than {NAME_CHARS_MAX} characters", shown(text)));
    }
    Ok(())
}

/// A row of a kind of file.
pub trait Row: Sized + Clone {
    /// The columns, the key first.
    const COLUMNS: &'static [Column];
    /// The columns that make up the key.
    const KEY: &'static [&'static str];
    /// The column that is named in a fault about a repeated key.
    const KEY_COLUMN: &'static str;

    /// Parses a record and notes every fault. Returns none if there was one.
    fn read(cells: &mut Cells<'_>) -> Option<Self>;

    /// The key of a record, if it can be read, even if other cells are wrong.
    fn key(cells: &Cells<'_>) -> Option<String>;

    /// The columns in which two rows with the same key contradict each other.
    fn contradicts(&self, other: &Self) -> Vec<&'static str>;

    /// Adds notes about the row.
    fn note(&self, _notes: &mut Notes) {}
}

const fn needed(name: &'static str) -> Column {
    Column::needed(name)
}

const fn optional(name: &'static str) -> Column {
    Column::optional(name)
}

fn unlike(pairs: impl IntoIterator<Item = (&'static str, bool)>) -> Vec<&'static str> {
    pairs.into_iter().filter(|(_, equal)| !equal).map(|(name, _)| name).collect()
}

impl Row for ZoneRow {
    const COLUMNS: &'static [Column] = &[needed("code"), needed("name"), optional("parent")];
    const KEY: &'static [&'static str] = &["code"];
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let (code, name, parent) = (cells.need("code"), cells.need("name"), cells.field("parent"));
        Some(Self { code: code?, name: Some(name?), parent: parent? })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        cells.text("code")?.parse::<ZoneCode>().ok().map(|code| code.to_string())
    }

    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        unlike([("name", self.name == other.name), ("parent", self.parent == other.parent)])
    }
}

impl Row for ConceptRow {
    const COLUMNS: &'static [Column] = ZoneRow::COLUMNS;
    const KEY: &'static [&'static str] = ZoneRow::KEY;
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let (code, name, parent) = (cells.need("code"), cells.need("name"), cells.field("parent"));
        Some(Self { code: code?, name: Some(name?), parent: parent? })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        cells.text("code")?.parse::<ConceptCode>().ok().map(|code| code.to_string())
    }

    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        unlike([("name", self.name == other.name), ("parent", self.parent == other.parent)])
    }
}

impl Row for StoreRow {
    const COLUMNS: &'static [Column] = &[
        needed("code"),
        needed("name"),
        optional("external_ids"),
        optional("zone"),
        optional("concept"),
        Column::number("latitude"),
        Column::number("longitude"),
        optional("time_zone"),
        optional("language"),
        optional("currency"),
    ];
    const KEY: &'static [&'static str] = &["code"];
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let (code, name) = (cells.need("code"), cells.need("name"));
        let external_ids = cells.may("external_ids", |text| {
            let ids = cell::split(text, EXTERNAL_IDS);
            ids.iter()
                .try_for_each(|id| check_short(id))
                .map(|()| ids.into_iter().map(Arc::from).collect())
        });
        let (zone, concept) = (cells.field("zone"), cells.field("concept"));
        let latitude_e7 = cells.may("latitude", |text| degrees::parse(text, degrees::LATITUDE));
        let longitude_e7 = cells.may("longitude", |text| degrees::parse(text, degrees::LONGITUDE));
        let (time_zone, language) = (cells.short_text("time_zone"), cells.short_text("language"));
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

    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        unlike([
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
    const COLUMNS: &'static [Column] = &[needed("store"), needed("code"), optional("name")];
    const KEY: &'static [&'static str] = &["store", "code"];
    const KEY_COLUMN: &'static str = "code";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let (store, code, name) =
            (cells.need("store"), cells.need("code"), cells.field::<Name>("name"));
        Some(Self { store: store?, code: code?, name: name? })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let store: StoreCode = cells.text("store")?.parse().ok()?;
        let code: TillCode = cells.text("code")?.parse().ok()?;
        Some(format!("{store}/{code}"))
    }

    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        unlike([("name", self.name == other.name)])
    }
}

/// The access group of a store in a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocationImport {
    /// The row to be put.
    pub row: AllocationRow,
    /// The group that the file names although it says that the group is inherited.
    pub inherited: Option<GroupRef>,
}

impl Row for AllocationImport {
    const COLUMNS: &'static [Column] = &[
        Column { also: Some("code"), ..needed("store") },
        needed("access_group"),
        optional("via"),
    ];
    const KEY: &'static [&'static str] = &["store"];
    const KEY_COLUMN: &'static str = "store";

    /// A store with a blank group inherits the default, and so does one that is marked as inheriting.
    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let (store, group) = (cells.need("store"), cells.short_text("access_group"));
        let inherits = cells.may("via", |text| match text.to_ascii_lowercase().as_str() {
            EXPLICIT => Ok(false),
            DEFAULT => Ok(true),
            _other => Err(format!("`{}` is neither {EXPLICIT} nor {DEFAULT}", shown(text))),
        });
        let (store, group, inherits) =
            (store?, group?.value().cloned().map(GroupRef), inherits? == Field::To(true));
        let (group, inherited) = if inherits { (None, group) } else { (group, None) };
        Some(Self { row: AllocationRow { store, group }, inherited })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        cells.text("store")?.parse::<StoreCode>().ok().map(|code| code.to_string())
    }

    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        unlike([("access_group", self == other)])
    }
}

/// A switch that a blank cell turns off.
fn off_if_blank(cell: &Field<bool>) -> Option<bool> {
    match cell {
        Field::Keep => None,
        Field::Clear => Some(false),
        Field::To(on) => Some(*on),
    }
}

impl Row for EndpointRow {
    const COLUMNS: &'static [Column] = &[
        needed("method"),
        needed("path"),
        optional("resource"),
        optional("class"),
        optional("level"),
        optional("name"),
        optional("scopes"),
        optional("all_scopes"),
        optional("permissions"),
        optional("open"),
        optional("instance"),
    ];
    const KEY: &'static [&'static str] = &["method", "path"];
    const KEY_COLUMN: &'static str = "path";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let method = cells.need::<Method>("method");
        let path = cells.need::<Template>("path");
        let resource = cells.may("resource", |text| match text {
            "-" => Ok(None),
            text => text.parse::<ResourceId>().map(Some).map_err(|error| error.to_string()),
        });
        let (class, level) = (cells.option::<Class>("class"), cells.option::<Level>("level"));
        let name = cells.field("name");
        let scopes = cells
            .may("scopes", |text| if text == "-" { Ok(Vec::new()) } else { parse_scopes(text) });
        let permissions = cells.may("permissions", |text| {
            cell::split(text, PERMISSIONS).iter().map(|one| one.parse()).collect::<Result<_, _>>()
        });
        let [all_scopes, open, instance] =
            ["all_scopes", "open", "instance"].map(|column| cells.may(column, parse_switch));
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
            scopes: none_is_clear(scopes?),
            all_scopes: off_if_blank(&all_scopes?),
            permissions: none_is_clear(permissions?),
            open: off_if_blank(&open?),
            instance: instance?.value().copied(),
        })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let method: Method = cells.text("method")?.parse().ok()?;
        let template = path::template(cells.text("path")?).ok()?;
        Some(format!("{} {}", method.0, template.canonical))
    }

    /// Different names are no contradiction: the first one is kept.
    fn contradicts(&self, other: &Self) -> Vec<&'static str> {
        let class = |row: &Self| row.class.unwrap_or_default();
        let level = |row: &Self| row.level.unwrap_or_else(|| Level::of_method(&row.method));
        unlike([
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
            template.notes.iter().for_each(|note| notes.template(*note));
        }
        let other_ways = self.open == Some(true)
            || self.scopes.value().is_some()
            || self.permissions.value().is_some();
        match &self.resource {
            Field::To(resource) => notes.resource(resource),
            Field::Keep | Field::Clear if other_ways => {}
            Field::Keep => notes.resource_kept += 1,
            Field::Clear => notes.unmapped += 1,
        }
    }
}

/// An empty list clears the field.
fn none_is_clear<T>(field: Field<Vec<T>>) -> Field<Vec<T>> {
    match field {
        Field::To(all) if all.is_empty() => Field::Clear,
        field => field,
    }
}

/// An HTTP method in upper case.
struct Method(Arc<str>);

impl FromStr for Method {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let upper = text.to_ascii_uppercase();
        let token =
            |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit() || matches!(b, b'-' | b'_');
        if upper.is_empty() || upper.len() > METHOD_BYTES_MAX || !upper.bytes().all(token) {
            return Err(format!(
                "`{}` is no method: it is a word such as GET or POST",
                shown(text)
            ));
        }
        Ok(Self(upper.into()))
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
            .map_err(|why| format!("`{}`: {why}", shown(text)))
    }
}
