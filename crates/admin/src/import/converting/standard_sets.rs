//! Imports standard permission sets into the platform's catalogue, from a row for each set and
//! sub-module.
//!
//! A row without actions is a heading and is skipped. A sub-module is matched by both names, or by
//! its own if that is unique. An unknown sub-module is added to the catalogue, but not offered to
//! custom sets (UM-13).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_policy::ids::{ModuleId, SetId};
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::name::{Name, fold, slug};
use bailiwick_policy::object::Platform;
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::platform::{Module, StandardSet};

use super::names;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::reading::table::{Record, Table, read_table};
use crate::import::recognising::columns::Column;
use crate::import::recognising::layout::Layout;

/// The module for sub-modules that the file lists under no module.
const OTHER: &str = "Other";

pub(crate) const COLUMNS: &[Column] = &[
    Column::required("set"),
    Column::required("module"),
    Column::required("submodule"),
    Column::required("actions"),
];

/// A catalogue with the sets of a file added.
#[derive(Clone, PartialEq, Debug)]
pub struct Merged {
    pub platform: Platform,
    /// The sets of the file.
    pub sets: BTreeSet<SetId>,
    /// The number of rows that grant something.
    pub rows: usize,
    /// The number of rows without actions.
    pub headings: usize,
}

/// Adds the sets of a file to a catalogue. Sets of the same name are replaced, others stay.
pub fn merge(bytes: &[u8], layout: &Layout, current: &Platform) -> Result<Merged, ImportError> {
    let layout = Layout { is_complete: true, ..layout.clone() };
    let table = read_table(bytes, COLUMNS, "permission sets", &layout)?;
    let mut merged =
        Merged { platform: current.clone(), sets: BTreeSet::new(), rows: 0, headings: 0 };
    let mut errors = Vec::new();

    // Keyed by the folded name (AG-9), so that letter case does not split a set.
    let mut sets: BTreeMap<Arc<str>, ListedSet> = BTreeMap::new();
    for record in &table.records {
        if table.cell(record, "actions").is_empty() {
            merged.headings += 1;
        } else if let Some((name, module, actions)) = read_row(&table, record, current, &mut errors)
        {
            merged.rows += 1;
            let set = sets.entry(name.folded()).or_insert_with(|| ListedSet {
                line: record.line,
                name,
                grants: BTreeMap::new(),
            });
            *set.grants.entry(module).or_default() |= actions;
        }
    }

    for ListedSet { line, name, grants } in sets.into_values() {
        match set_id(&merged.platform, &name) {
            Ok(id) => merged.put(id, name, grants),
            Err(message) => {
                errors.push(RowError::new(line, "set", RowErrorCode::InvalidValue, message))
            }
        }
    }
    if !errors.is_empty() {
        return Err(ImportError::InvalidRows(table.locate(errors)));
    }

    merged.platform.sets.sort_by(|a, b| a.id.cmp(&b.id));
    merged.platform.modules.sort_by(|a, b| a.id.cmp(&b.id));
    Ok(merged)
}

/// The rows of one set.
struct ListedSet {
    /// The line of the first row.
    line: u64,
    name: Name,
    grants: BTreeMap<ModuleId, Actions>,
}

/// Parses a row's set, sub-module and actions. Returns `None` after reporting its errors.
fn read_row(
    table: &Table,
    record: &Record,
    platform: &Platform,
    errors: &mut Vec<RowError>,
) -> Option<(Name, ModuleId, Actions)> {
    let cell = |column: &str| table.cell(record, column);
    let mut report = |column: &str, message: String| {
        errors.push(RowError::new(record.line, column, RowErrorCode::InvalidValue, message));
    };

    let name = names::parse(cell("set")).map_err(|message| report("set", message));
    let module = module_id(platform, cell("module"), cell("submodule"))
        .map_err(|message| report("submodule", message));
    let actions = cell("actions").parse::<Actions>().map_err(|message| report("actions", message));
    Some((name.ok()?, module.ok()?, actions.ok()?))
}

impl Merged {
    fn put(&mut self, id: SetId, name: Name, grants: BTreeMap<ModuleId, Actions>) {
        let is_unknown = |id: &&ModuleId| self.platform.module(id.as_str()).is_none();
        let unknown: Vec<Module> = grants
            .keys()
            .filter(is_unknown)
            .map(|id| Module { id: id.clone(), offered: Actions::empty() })
            .collect();
        self.platform.modules.extend(unknown);

        let grants =
            grants.into_iter().map(|(module, actions)| ModuleGrant { module, actions }).collect();
        match self.platform.sets.iter_mut().find(|set| set.id == id) {
            Some(set) => set.grants = grants,
            None => self.platform.sets.push(StandardSet {
                id: id.clone(),
                name,
                description: "".into(),
                grants,
            }),
        }
        self.sets.insert(id);
    }
}

/// The ID of a sub-module, which need not be in the catalogue.
fn module_id(platform: &Platform, module: &str, sub: &str) -> Result<ModuleId, String> {
    let (whole, last) = if sub.is_empty() {
        (format!("{OTHER}/{module}"), module)
    } else {
        (format!("{module}/{sub}"), sub)
    };
    let folded_whole = fold(&whole);
    let folded_last = fold(last);

    let by_both = platform.modules.iter().find(|known| fold(known.id.as_str()) == folded_whole);
    let by_last = || {
        let mut matches = platform.modules.iter().filter(|known| {
            known.id.as_str().rsplit_once('/').is_some_and(|(_, sub)| fold(sub) == folded_last)
        });
        matches.next().filter(|_| matches.next().is_none())
    };
    match by_both.or_else(by_last) {
        Some(known) => Ok(known.id.clone()),
        None => whole.parse().map_err(|error: bailiwick_policy::ids::BadId| error.to_string()),
    }
}

/// The ID of the standard set with this name, or else an unused one derived from the name.
fn set_id(platform: &Platform, name: &Name) -> Result<SetId, String> {
    if let Some(set) = platform.sets.iter().find(|set| set.name.folded() == name.folded()) {
        return Ok(set.id.clone());
    }

    let mut base = slug(name.as_str());
    base.truncate(CODE_CHARS_MAX - 4);
    let is_unused = |id: &String| platform.sets.iter().all(|set| set.id.as_str() != id);
    let ids = std::iter::once(base.clone()).chain((2..1_000).map(|n| format!("{base}-{n}")));
    let id = ids.into_iter().find(is_unused).ok_or_else(|| {
        format!("too many permission sets have a name similar to `{name}`: rename the set")
    })?;
    id.parse().map_err(|error: bailiwick_policy::ids::BadId| error.to_string())
}
