//! Finds the zones and concepts that rows name, and makes up the codes and places that the caller
//! asks for.

use std::collections::{BTreeMap, HashMap};

use bailiwick_policy::command::{Command, ConceptRow, Field, PutMode, StoreRow, ZoneRow};
use bailiwick_policy::ids::{OrgCode, StoreCode, ZoneCode};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::name::{Name, abbreviate, fold, search_form, slug};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::list::{Item, List};
use itertools::Itertools;

use super::names;
use super::notes::list_users;
use super::parsed::{ParsedFile, Rows};
use crate::backend::{CallError, Reader};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::{Record, Table};
use crate::import::recognising::layout::PlaceOptions;
use crate::import::recognising::syntax::OptionSyntax;
use crate::import::spelling::did_you_mean;

/// The columns that name a zone or a concept.
const COLUMNS: [&str; 3] = ["zone", "concept", "parent"];

/// What a file of places says beyond its rows, which have only codes.
#[derive(Clone, Debug, Default)]
pub(super) struct Places {
    options: PlaceOptions,
    /// The cells that name a zone or a concept, by column and line.
    cells: HashMap<(&'static str, u64), String>,
    /// The codes that were made from names, by line.
    derived_codes: HashMap<u64, String>,
    /// The names of the places that the import creates, by their codes.
    created: BTreeMap<(Tree, String), Name>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Tree {
    Zones,
    Concepts,
}

/// The code for a name: the name itself in lower case if that is valid, or else its words.
pub(super) fn code_for(name: &str) -> String {
    let mut code = name.parse::<StoreCode>().map_or_else(|_| slug(name), |code| code.to_string());
    code.truncate(CODE_CHARS_MAX);
    code
}

/// Gives each record without a code one from its name. Namesakes in different zones, or under
/// different parents, get that in their codes too.
pub(super) fn derive_codes(table: &mut Table) {
    let area_column = if table.index_of("zone").is_some() { "zone" } else { "parent" };
    let area_of = |record| table.cell(record, area_column);

    let mut by_code: HashMap<String, Vec<&Record>> = HashMap::new();
    for record in &table.records {
        let name = table.cell(record, "name");
        if table.cell(record, "code").is_empty() && !name.is_empty() {
            by_code.entry(code_for(name)).or_default().push(record);
        }
    }

    let mut codes = HashMap::new();
    for (code, records) in by_code {
        let is_one_area = records.iter().map(|record| fold(area_of(*record))).all_equal();
        for record in records {
            let qualified = || code_for(&format!("{code} {}", area_of(record)));
            codes.insert(record.line, if is_one_area { code.clone() } else { qualified() });
        }
    }
    table.derived_codes = codes;
}

impl Places {
    pub fn new(table: &Table, options: PlaceOptions) -> Self {
        let mut cells = HashMap::new();
        for record in &table.records {
            let texts = COLUMNS.map(|column| (column, table.cell(record, column)));
            for (column, text) in texts.into_iter().filter(|(_, text)| !text.is_empty()) {
                cells.insert((column, record.line), text.to_owned());
            }
        }
        Self { options, cells, derived_codes: table.derived_codes.clone(), ..Self::default() }
    }

    pub fn may_create(&self) -> bool {
        self.options.create_zones || self.options.create_concepts
    }

    /// Whether the import creates the zone or the concept of a store.
    pub fn creates(&self, tree: Tree, store: &StoreRow) -> bool {
        tree.code_in(store).is_some_and(|code| self.created.contains_key(&(tree, code.to_owned())))
    }

    /// The commands that create the new zones and concepts of some stores.
    pub fn commands(&self, stores: &[StoreRow], org: &OrgCode) -> Vec<Command> {
        let mut commands = Vec::new();
        for tree in [Tree::Zones, Tree::Concepts] {
            let codes = stores.iter().filter_map(|store| tree.code_in(store));
            let new = BTreeMap::from_iter(
                codes.filter_map(|code| Some((code, self.created.get(&(tree, code.to_owned()))?))),
            );
            commands.extend((!new.is_empty()).then(|| tree.command(org, new)));
        }
        commands
    }
}

impl Tree {
    /// The tree in which a rejection has not found a place.
    pub fn of_rejection(code: &str) -> Option<Self> {
        [Self::Zones, Self::Concepts].into_iter().find(|tree| tree.unknown().as_str() == code)
    }

    /// The end of an error about an unknown place, which says how to have it created.
    pub fn advise_creation(self, syntax: OptionSyntax) -> String {
        let remedy = syntax.advise_column_use(&format!("create-{}s", self.noun()));
        format!("; to create it, {remedy}")
    }

    fn noun(self) -> &'static str {
        match self {
            Self::Zones => "zone",
            Self::Concepts => "concept",
        }
    }

    fn unknown(self) -> RejectionCode {
        match self {
            Self::Zones => RejectionCode::ZoneUnknown,
            Self::Concepts => RejectionCode::ConceptUnknown,
        }
    }

    fn list(self) -> List {
        match self {
            Self::Zones => List::Zones,
            Self::Concepts => List::Concepts,
        }
    }

    fn code_in(self, store: &StoreRow) -> Option<&str> {
        match self {
            Self::Zones => store.zone.value().map(AsRef::as_ref),
            Self::Concepts => store.concept.value().map(AsRef::as_ref),
        }
    }

    fn command(self, org: &OrgCode, places: BTreeMap<&str, &Name>) -> Command {
        let org = org.clone();
        let mode = PutMode::Import;
        let places = places.into_iter().map(|(code, name)| (code, Some(name.clone())));
        match self {
            Self::Zones => {
                let rows = places.filter_map(|(code, name)| {
                    Some(ZoneRow { code: code.parse().ok()?, name, parent: Field::Keep })
                });
                Command::PutZones { org, mode, rows: rows.collect() }
            }
            Self::Concepts => {
                let rows = places.filter_map(|(code, name)| {
                    Some(ConceptRow { code: code.parse().ok()?, name, parent: Field::Keep })
                });
                Command::PutConcepts { org, mode, rows: rows.collect() }
            }
        }
    }
}

/// Places of one kind, by code and by name.
#[derive(Default)]
struct Known {
    names: BTreeMap<String, Name>,
    /// By folded name.
    codes: HashMap<String, Vec<String>>,
    /// The zones of stores, by the stores' codes.
    zones: HashMap<String, ZoneCode>,
}

impl Known {
    async fn read(reader: &impl Reader, org: &OrgCode, list: List) -> Result<Self, CallError> {
        let mut known = Self::default();
        for item in reader.list(org, list).await? {
            match item {
                Item::Zone { zone, .. } => known.add(zone.code.as_str(), &zone.name),
                Item::Concept { concept, .. } => known.add(concept.code.as_str(), &concept.name),
                Item::Store { store, .. } => {
                    known.add(store.code.as_str(), &store.name);
                    known.zones.extend(store.zone.clone().map(|it| (store.code.to_string(), it)));
                }
                _other => {}
            }
        }
        Ok(known)
    }

    fn add(&mut self, code: &str, name: &Name) {
        self.names.insert(code.to_owned(), name.clone());
        let codes = self.codes.entry(fold(name.as_str())).or_default();
        if !codes.iter().any(|other| other == code) {
            codes.push(code.to_owned());
        }
    }

    fn named(&self, name: &str) -> &[String] {
        self.codes.get(&fold(name)).map(Vec::as_slice).unwrap_or_default()
    }

    /// The code of the place that a text names. A code comes before a name.
    fn find(&self, text: &str, noun: &str) -> Result<Option<String>, String> {
        match self.named(text) {
            _ if self.names.contains_key(text) => Ok(Some(text.to_owned())),
            [first, second, ..] => Err(format!(
                "several {noun}s are named `{}`: write a code, such as `{first}` or `{second}`",
                abbreviate(text)
            )),
            codes => Ok(codes.first().cloned()),
        }
    }

    /// Checks that a code that was made from a name neither takes over another place, nor
    /// duplicates one.
    fn check_derived(&self, code: &str, name: &str, zone: Option<&ZoneCode>) -> Result<(), String> {
        if let Some(stored) = self.zones.get(code)
            && zone.is_some_and(|zone| zone != stored)
        {
            return Err(format!(
                "`{}` gives the code of store `{code}` in zone `{stored}`: write that code in the \
                 file to move the store, or another for a new one",
                abbreviate(name)
            ));
        }

        match (self.names.get(code), self.named(name).first()) {
            (Some(other), _) if search_form(other.as_str()) != search_form(name) => Err(format!(
                "`{}` gives the code `{code}`, which `{other}` has: write a code in the file",
                abbreviate(name)
            )),
            (None, Some(other)) => Err(format!(
                "`{other}` already has the name `{}`: write that code or a new one in the file",
                abbreviate(name)
            )),
            (Some(_), _) | (None, None) => Ok(()),
        }
    }
}

/// Replaces the names of zones and concepts in the rows with their codes, and checks the codes that
/// were made from names.
pub(super) async fn resolve(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
) -> Result<(), CallError> {
    let all_stores =
        List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let (own_list, columns): (List, &[(&'static str, Tree)]) = match &file.rows {
        Rows::Stores(_) => (all_stores, &[("zone", Tree::Zones), ("concept", Tree::Concepts)]),
        Rows::Zones(_) => (List::Zones, &[("parent", Tree::Zones)]),
        Rows::Concepts(_) => (List::Concepts, &[("parent", Tree::Concepts)]),
        Rows::Endpoints(_) | Rows::Tills(_) | Rows::Allocations(_) | Rows::Users(_) => {
            return Ok(());
        }
    };

    for &(column, tree) in columns {
        if file.places.cells.keys().any(|(other, _)| *other == column) {
            resolve_column(Known::read(reader, org, tree.list()).await?, column, tree, file);
            check_created(reader, org, tree, file).await?;
        }
    }
    if !file.places.derived_codes.is_empty() {
        check_derived_codes(&Known::read(reader, org, own_list).await?, file);
    }
    Ok(())
}

fn check_derived_codes(known: &Known, file: &mut ParsedFile) {
    let stores = if let Rows::Stores(stores) = &file.rows { stores.as_slice() } else { &[] };
    let rows = codes_and_names(&file.rows).into_iter().zip(&file.lines);
    for (row, ((_, name), line)) in rows.enumerate() {
        let zone = stores.get(row).and_then(|store| store.zone.value());
        if let (Some(code), Some(name)) = (file.places.derived_codes.get(line), name)
            && let Err(message) = known.check_derived(code, name.as_str(), zone)
        {
            file.errors.push(RowError::new(*line, "code", RowErrorCode::InvalidValue, message));
        }
    }

    let codes = counted(file.places.derived_codes.len() as u64, "code");
    file.notes.assumed.push(format!("made {codes} from names"));
}

fn codes_and_names(rows: &Rows) -> Vec<(&str, Option<&Name>)> {
    match rows {
        Rows::Stores(rows) => rows.iter().map(|it| (it.code.as_str(), it.name.as_ref())).collect(),
        Rows::Zones(rows) => rows.iter().map(|it| (it.code.as_str(), it.name.as_ref())).collect(),
        Rows::Concepts(rows) => {
            rows.iter().map(|it| (it.code.as_str(), it.name.as_ref())).collect()
        }
        Rows::Endpoints(_) | Rows::Tills(_) | Rows::Allocations(_) | Rows::Users(_) => Vec::new(),
    }
}

fn resolve_column(mut known: Known, column: &'static str, tree: Tree, file: &mut ParsedFile) {
    // A parent may be another row of the file.
    if column == "parent" {
        for (code, name) in codes_and_names(&file.rows) {
            name.into_iter().for_each(|name| known.add(code, name));
        }
    }

    let mut results = HashMap::new();
    for (row, line) in file.lines.clone().into_iter().enumerate() {
        let Some(text) = file.places.cells.remove(&(column, line)) else { continue };
        let result = results
            .entry(text)
            .or_insert_with_key(|text| find_or_create(&mut known, text, column, tree, file));

        set_place(&mut file.rows, row, tree, result.as_deref().ok());
        if let Err(message) = result {
            let code = RowErrorCode::Rejected(tree.unknown().as_str().to_owned());
            file.errors.push(RowError::new(line, column, code, message.clone()));
        }
    }
}

/// The code of the place that a cell names.
fn find_or_create(
    known: &mut Known,
    text: &str,
    column: &str,
    tree: Tree,
    file: &mut ParsedFile,
) -> Result<String, String> {
    let noun = tree.noun();
    if let Some(code) = known.find(text, noun)? {
        return Ok(code);
    }

    let creates = match tree {
        Tree::Zones => file.places.options.create_zones,
        Tree::Concepts => file.places.options.create_concepts,
    };
    if creates {
        let code = code_for(text);
        if let Some(other) = known.names.get(&code) {
            return Err(format!(
                "new {noun} `{}` would get the code `{code}`, which `{other}` has: write that code, \
                 or create the {noun} first",
                abbreviate(text)
            ));
        }
        let name = names::parse(text)?;
        known.add(&code, &name);
        file.places.created.insert((tree, code.clone()), name);
        return Ok(code);
    }

    // The caller may not see a store's present zone, so the cluster judges an unknown code.
    if text.parse::<StoreCode>().is_ok() {
        return Ok(text.to_owned());
    }
    let mut remedy = did_you_mean(text, known.names.values().map(Name::as_str));
    if remedy.is_empty() && column != "parent" {
        remedy = tree.advise_creation(file.syntax);
    }
    Err(format!("{noun} `{}` not found{remedy}", abbreviate(text)))
}

/// Sets the zone, the concept or the parent of a row. Without a code, the row leaves it as it is.
fn set_place(rows: &mut Rows, row: usize, tree: Tree, code: Option<&str>) {
    fn set<T: std::str::FromStr>(field: Option<&mut Field<T>>, code: Option<&str>) {
        if let Some(field) = field {
            *field = code.and_then(|code| code.parse().ok()).map_or(Field::Keep, Field::To);
        }
    }

    match (rows, tree) {
        (Rows::Stores(rows), Tree::Zones) => set(rows.get_mut(row).map(|it| &mut it.zone), code),
        (Rows::Stores(rows), Tree::Concepts) => {
            set(rows.get_mut(row).map(|it| &mut it.concept), code);
        }
        (Rows::Zones(rows), _) => set(rows.get_mut(row).map(|it| &mut it.parent), code),
        (Rows::Concepts(rows), _) => set(rows.get_mut(row).map(|it| &mut it.parent), code),
        (Rows::Endpoints(_) | Rows::Tills(_) | Rows::Allocations(_) | Rows::Users(_), _) => {}
    }
}

/// Notes the new places of a tree, and reports those that the cluster would refuse at the first
/// store of each.
async fn check_created(
    reader: &impl Reader,
    org: &OrgCode,
    tree: Tree,
    file: &mut ParsedFile,
) -> Result<(), CallError> {
    let Rows::Stores(stores) = &file.rows else { return Ok(()) };
    let created = file.places.created.iter().filter(|((other, _), _)| *other == tree);
    let created = BTreeMap::from_iter(created.map(|((_, code), name)| (code.as_str(), name)));
    if created.is_empty() {
        return Ok(());
    }

    let codes = Vec::from_iter(created.keys().map(|code| (*code).to_owned()));
    let count = counted(codes.len() as u64, tree.noun());
    file.notes.assumed.push(format!("creates {count}: {}", list_users(&codes)));

    let command = tree.command(org, created);
    for fault in reader.validate_rows(&command).await? {
        let code = usize::try_from(fault.row).ok().and_then(|row| codes.get(row));
        let first = stores.iter().position(|store| tree.code_in(store) == code.map(String::as_str));
        let line = first.and_then(|row| file.lines.get(row)).copied().unwrap_or_default();
        let code = RowErrorCode::Rejected(fault.code);
        file.errors.push(RowError::new(line, tree.noun(), code, fault.cause));
    }
    Ok(())
}
