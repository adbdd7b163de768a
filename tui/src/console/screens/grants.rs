//! Grants: the sheet of one bundle, with a row for each thing that can be granted and cells that
//! are set like those of a spreadsheet. A `Sheet` holds the differences between access groups,
//! permission sets, access controls and roles. A second bundle, or an older state of the same one,
//! can be shown beside it.

mod cells;
mod draw;
mod naming;
mod outline;

use std::collections::BTreeSet;
use std::mem::discriminant;

use bailiwick_policy::access::Narrow;
use bailiwick_policy::ids::{GroupId, OrgCode, Revision};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{GroupKind, Object};
use bailiwick_rpc::api::{AuditEntry, AuditQuery, GetReply};

use self::cells::Selection;
pub use self::naming::staged_id;
use self::naming::{open_new_form, open_rename_form};
use self::outline::Outline;
use super::bundles::is_predefined;
use super::prelude::*;
use super::{access_groups, endpoints};
use crate::console::effect::Effects;
use crate::console::keys::Run;
use crate::console::navigation::edge;
use crate::console::stage::{Bundle, CellEdit, Cells};

pub const ROWS: QueryKey = QueryKey::Rows(View::Grants, 0);
const BUNDLE: QueryKey = QueryKey::Data(View::Grants, 0);
const EARLIER_VERSION: QueryKey = QueryKey::Data(View::Grants, 1);

pub const TICKS: &[&str] = &["", "✓"];

/// The values of a cell. `READ` and `WRITE` exist only in a sheet with access levels.
const NO_ACCESS: u8 = 0;
const READ: u8 = 1;
const WRITE: u8 = 2;

/// The properties of a kind of bundle.
pub struct Sheet {
    /// The screen that lists the bundles.
    pub view: View,
    /// Creates a bundle of this name that grants nothing.
    pub blank: fn(OrgCode, Name) -> Option<Object>,
    pub rows: List,
    /// The heading of the rows.
    pub row: &'static str,
    /// The headings of the cells.
    pub columns: &'static [&'static str],
    /// The texts of the values that a cell can have.
    pub values: &'static [&'static str],
    /// The value of a cell in a bundle.
    pub value: fn(&Item, &str, u8) -> u8,
    /// Whether a cell can have an effect. One that can't is marked as inert.
    pub offered: fn(&Item, u8) -> bool,
    /// The foldable group of a row, and the row's label in it. Rows of a flat sheet have no group.
    pub group: fn(&Item) -> Option<(&str, &str)>,
    pub command: ToCommand,
}

/// Makes the command of an edit, with the new name and the new description.
type ToCommand = fn(&Cells, OrgCode, Option<Name>, Option<Arc<str>>) -> Option<Command>;

impl Sheet {
    /// Whether the cells hold access levels instead of ticks.
    fn has_levels(&self) -> bool {
        self.values.len() > 2
    }

    pub fn word(&self, value: u8) -> &'static str {
        self.values.get(usize::from(value)).copied().unwrap_or_default()
    }
}

/// The index of the last column, or of the value that grants everything.
fn last_index(texts: &[&str]) -> u8 {
    u8::try_from(texts.len()).map_or(0, |len| len.saturating_sub(1))
}

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Grants {
    /// The ID of the open bundle, or that of a store while its access group is being looked up.
    pub open: Option<ObjectId>,
    /// The open bundle, as it was read last.
    pub bundle: Option<Bundle>,
    comparison: Option<Comparison>,
    /// Whether an older state is being loaded.
    is_loading_earlier: bool,
    pub column: u8,
    selection: Option<Selection>,
    is_granted_only: bool,
    /// The groups that were folded or unfolded by hand.
    toggled: BTreeSet<String>,
    /// The outline is `None` while the rows are shown as the cluster lists them.
    outline: Option<Outline>,
}

/// A bundle that is shown beside the open one.
#[derive(Clone, Debug)]
struct Comparison {
    bundle: Bundle,
    /// For an earlier version of the open bundle, the revision that replaced it.
    replaced_in: Option<Revision>,
}

pub static SCREEN: Screen = Screen {
    title: "Grants",
    parent: |model| Some(sheet(model).view),
    keys: KEYS,
    filter: Some("text in the name or path of a resource's endpoints"),
    age_query: Some(ROWS),
    awaits,
    queries,
    respond,
    refresh_derived: outline::refresh,
    focus: outline::focus,
    item: outline::selected_row,
    open: |model, _| open_in_force(model),
    pane: column_cursor,
    close: |model| {
        model.grants.selection.take().is_some() || model.grants.comparison.take().is_some()
    },
    trail,
    draw: draw::draw,
    command_line: equivalent_command,
    ..BLANK
};

const KEYS: &[Binding] = &[
    editing(
        "cycle",
        "space",
        "Cycle",
        "Cycle None, Read, Write, Read+Write; or toggle a tick",
        cells::cycle,
    ),
    Binding::new(
        "granted-only",
        "T",
        "All/granted",
        "List all rows, or only those with a grant",
        outline::toggle_granted_only,
    )
    .when(outline::can_filter),
    editing("set-read", "r", "Read", "Set the selected cells to Read", |model, _| {
        cells::set(model, Some(READ))
    })
    .when(has_levels),
    editing(
        "set-write",
        "w",
        "Write",
        "Set the selected cells to Write (does not include Read)",
        |model, _| cells::set(model, Some(WRITE)),
    )
    .when(has_levels),
    Binding::new("open", "enter", "Open", "List a resource's endpoints, or fold a group", open_row)
        .when(can_open_row),
    editing(
        "set-all",
        "b",
        "Grant",
        "Set the selected cells to Read+Write, or tick them",
        |model, _| cells::set(model, Some(last_index(sheet(model).values))),
    ),
    editing("set-none", "d delete", "None", "Set the selected cells to None", |model, _| {
        cells::set(model, Some(NO_ACCESS))
    }),
    Binding::new("compare-matrix", "c", "Compare", "Compare with other grants", |model, _| {
        pick(model, "Compare with", compare_with)
    })
    .rowless(),
    Binding::new("range", "v", "Range", "Start or end a range of cells", cells::select_range)
        .when(can_edit_cell),
    Binding::new("select-row", "V", "Row", "Select the row", |model, _| {
        cells::select(model, Selection::Row)
    })
    .when(can_edit),
    Binding::new(
        "select-column",
        "|",
        "Column",
        "Select the column in all rows that match the filter",
        |model, _| cells::select(model, Selection::Column),
    )
    .when(can_edit),
    Binding::new(
        "unstage",
        "u backspace",
        "Revert",
        "Discard pending edits to the selected cells",
        |model, _| cells::set(model, None),
    )
    .when(can_edit_cell),
    EDIT,
    Binding::new("pick-group", "g", "Open other", "Open other grants of this kind", |model, _| {
        pick(model, "Open the grants of", open_item)
    })
    .rowless(),
    Binding::new(
        "before",
        "@",
        "Previous",
        "Compare with the previous version (repeat for older ones)",
        load_earlier_version,
    )
    .when(has_earlier_version)
    .rowless(),
];

/// A key that changes cells.
pub const fn editing(
    name: &'static str,
    keys: &'static str,
    label: &'static str,
    help: &'static str,
    run: Run,
) -> Binding {
    Binding::change(name, keys, label, help, run).when(can_edit_cell)
}

fn can_edit_cell(model: &Model) -> Result<(), &'static str> {
    can_edit(model)?;
    has_item(model)
}

fn has_levels(model: &Model) -> Result<(), &'static str> {
    if sheet(model).has_levels() {
        can_edit_cell(model)
    } else {
        Err("these grants have no access levels")
    }
}

pub const OPEN: Binding =
    Binding::new("open", "enter", "Grants", "View or edit the grants", |model, _| {
        if !follow_row(model) {
            open_in_force(model);
        }
    })
    .when(has_item);

pub const NEW: Binding = Binding::create(
    "new",
    "n",
    "Create",
    "Create an item: enter its name, then set its grants",
    |model, _| open_new_form(model, None),
)
.when(|model| {
    model.org.as_ref().map(|_| ()).ok_or("no organisation exists; press 1 to get started")
});

pub const NEW_LIKE: Binding =
    Binding::change("new-like", "N", "Clone", "Create a copy of the selected item", |model, _| {
        open_new_form(model, model.item().cloned())
    })
    .when(can_clone);

pub const EDIT: Binding =
    Binding::change("edit", "e", "Edit", "Edit the name and description", |model, _| {
        open_rename_form(model)
    })
    .when(can_edit);

/// The open bundle, or the one under the cursor.
pub fn bundle(model: &Model) -> Option<Bundle> {
    match model.view {
        View::Grants | View::Endpoints => model.grants.bundle.clone(),
        _ => bundle_of(model.item()?),
    }
}

/// Whether the bundle can be edited (AG-11).
pub fn can_edit(model: &Model) -> Result<(), &'static str> {
    match bundle(model).ok_or("no row selected")? {
        // A new bundle comes first, because a clone carries the item of its read-only original.
        Bundle { is_new: true, .. } => Ok(()),
        Bundle { item: Item::Group { group, .. }, .. } if group.kind == GroupKind::BuiltIn => {
            Err("built-in groups are read-only")
        }
        Bundle { item, .. } if is_predefined(&item) => Err("predefined items are read-only"),
        _ => Ok(()),
    }
}

fn can_clone(model: &Model) -> Result<(), &'static str> {
    match bundle(model).ok_or("no row selected")?.item {
        Item::Group { group, .. } if group.wildcard => {
            Err("a group that grants all resources cannot be cloned")
        }
        _ => Ok(()),
    }
}

/// The sheet of the open bundle, or else that of access groups.
fn sheet(model: &Model) -> &'static Sheet {
    model.grants.bundle.as_ref().map_or(&access_groups::SHEET, Bundle::sheet)
}

/// The bundle in a row of a list; none if no sheet can edit the row's object.
pub fn bundle_of(item: &Item) -> Option<Bundle> {
    let is_bundle = matches!(
        item,
        Item::Group { .. } | Item::Set { .. } | Item::Control { .. } | Item::Role { .. }
    );
    Some(Bundle {
        id: id(item).filter(|_| is_bundle)?,
        name: name_of(item).into(),
        item: item.clone(),
        is_new: false,
    })
}

/// Wraps a stored bundle in a list item whose counts are zero.
pub fn item_of(object: Object) -> Option<Item> {
    Some(match object {
        Object::Group(group) => {
            let trial = bailiwick_policy::report::list::GroupTrial::default();
            Item::Group { group, explicit: 0, inherited: 0, default: false, trial }
        }
        Object::Set(set) => Item::Set { set, standard: false, users: 0 },
        Object::Control(control) => Item::Control { control, predefined: false, groups: 0 },
        Object::Role(role) => {
            Item::Role { role, predefined: false, internal: false, users: 0, applications: 0 }
        }
        _ => return None,
    })
}

pub fn open_item(model: &mut Model, item: &Item) {
    if let Some(bundle) = bundle_of(item) {
        open_bundle(model, bundle);
    }
}

pub fn open_bundle(model: &mut Model, bundle: Bundle) {
    open_id(model, bundle.id.clone());
    model.grants.bundle = Some(bundle);
}

fn open_id(model: &mut Model, id: ObjectId) {
    if model.grants.open.as_ref() != Some(&id) {
        reset_for(model, id);
    }
    go(model, View::Grants);
}

/// Resets the screen for another bundle. Bundles of one kind have the same rows and columns, so
/// the list, its filters and the cursor's column are kept between them.
fn reset_for(model: &mut Model, id: ObjectId) {
    model.requests.forget(BUNDLE);
    model.requests.forget(EARLIER_VERSION);
    model.cursors.remove(&View::Grants);

    let is_same_kind = model.grants.open.as_ref().map(discriminant) == Some(discriminant(&id));
    if !is_same_kind {
        model.lists.remove(&ROWS);
        model.requests.forget(ROWS);
        model.filters.remove(&View::Grants);
    }

    model.grants = Grants {
        open: Some(id),
        column: if is_same_kind { model.grants.column } else { 0 },
        is_granted_only: is_same_kind && model.grants.is_granted_only,
        ..Grants::default()
    };
}

/// Opens the sheet of the selected bundle, or of the access group in force at the selected store
/// or till. On Home and on screens of text, it reopens the last sheet, or else opens a picker.
pub fn open_in_force(model: &mut Model) {
    match model.item().cloned() {
        Some(Item::Store { group, .. }) => open_group(model, group.map(|(id, _)| id)),
        Some(Item::Till { till, .. }) => {
            open_id(model, ObjectId::Store(till.org.clone(), till.store.clone()))
        }
        Some(item) if bundle_of(&item).is_some() => open_item(model, &item),
        // Other rows have no grants, so the key is the counterpart of `G`.
        _ if model.view != View::Home && (model.view.screen().focus)(model) != Focus::Text => {
            edge(model, true);
        }
        _ => {
            go(model, View::Grants);
            if model.grants.open.is_none() {
                pick(model, "Open the grants of", open_item);
            }
        }
    }
}

fn open_group(model: &mut Model, group: Option<GroupId>) {
    match group.zip(model.org.clone()) {
        Some((group, org)) => open_id(model, ObjectId::Group(org, group)),
        None => model
            .notify(Tone::Warn, "the store has no access group, so all its requests are denied"),
    }
}

/// Opens a picker of bundles of the same kind as the open one.
fn pick(model: &mut Model, title: &'static str, on_pick: fn(&mut Model, &Item)) {
    Picker::open(model, title, &[sheet(model).view], on_pick);
}

/// Returns the value of a cell, the endpoints that it is narrowed to (AG-6), and whether it is
/// staged. A staged edit takes precedence over the committed state.
pub fn cell_state(
    model: &Model,
    bundle: &Bundle,
    row: &str,
    column: u8,
) -> (u8, Option<Narrow>, bool) {
    let committed_narrow = || access_groups::narrowed(&bundle.item, row, column);
    let staged = model.stage.cells(&bundle.id);
    let edit = staged.and_then(|staged| staged.cells.get(&(row.to_owned(), column)));

    match edit {
        Some(CellEdit { to: NO_ACCESS, .. }) => (NO_ACCESS, None, true),
        Some(CellEdit { to, narrow }) => {
            (*to, narrow.clone().unwrap_or_else(committed_narrow), true)
        }
        None => ((bundle.sheet().value)(&bundle.item, row, column), committed_narrow(), false),
    }
}

fn awaits(model: &Model) -> Option<QueryKey> {
    (model.grants.open.is_some() && model.grants.bundle.is_none()).then_some(BUNDLE)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Some(id) = &model.grants.open else { return Ok(Vec::new()) };

    let mut queries = Vec::new();
    let is_new = model.grants.bundle.as_ref().is_some_and(|bundle| bundle.is_new);
    if !is_new {
        queries.push(Query::read(BUNDLE, Read::Get(id.clone(), model.at()), Fresh::OnChange));
    }
    // A store is read only to find its access group.
    if matches!(id, ObjectId::Store(..)) {
        return Ok(queries);
    }

    let rows = sheet(model).rows.clone();
    queries.push(Query::rows(model, ROWS, rows, model.filter_text(View::Grants)));
    if model.grants.is_loading_earlier {
        queries.push(earlier_version_query(model, id));
    }
    Ok(queries)
}

/// The query for the bundle's latest audit entry, or for the one before the compared version.
fn earlier_version_query(model: &Model, id: &ObjectId) -> Query {
    let query = AuditQuery {
        org: model.org.clone(),
        object: Some(id.clone()),
        max: 1,
        cursor: model.grants.comparison.as_ref().and_then(|comparison| comparison.replaced_in),
        at: model.at(),
        ..AuditQuery::default()
    };
    Query::read(EARLIER_VERSION, Read::Audit(query), Fresh::Once)
}

fn respond(model: &mut Model, _: QueryKey, _: &Read, result: Result<Response, CallError>) {
    match result {
        Ok(Response::Audit(reply)) => on_earlier_version(model, reply.entries.first()),
        Ok(Response::Get(GetReply { item: Item::Store { group, .. }, .. })) => {
            on_store(model, group.map(|(id, _)| id));
        }
        Ok(Response::Get(reply)) => on_bundle(model, &reply.item),
        _ => {}
    }
}

fn on_earlier_version(model: &mut Model, entry: Option<&AuditEntry>) {
    model.grants.is_loading_earlier = false;
    match entry.and_then(|entry| version_before(model, entry)) {
        Some(version) => model.grants.comparison = Some(version),
        None => model.notify(Tone::Warn, "no earlier version is available"),
    }
}

/// Opens the access group of the store that was being looked up.
fn on_store(model: &mut Model, group: Option<GroupId>) {
    let awaited = model.grants.open.take_if(|id| matches!(id, ObjectId::Store(..)));
    // The user may have left the screen meanwhile.
    if awaited.is_some() && model.view == View::Grants {
        open_group(model, group);
    }
}

fn on_bundle(model: &mut Model, item: &Item) {
    if let Some(bundle) = bundle_of(item)
        && Some(&bundle.id) == model.grants.open.as_ref()
    {
        model.grants.bundle = Some(bundle);
    }
}

/// The open bundle as it was before an audit entry.
fn version_before(model: &Model, entry: &AuditEntry) -> Option<Comparison> {
    let change = entry.changes.iter().find(|change| change.id() == model.grants.open)?;
    let item = item_of(change.before.clone()?)?;
    Some(Comparison { bundle: bundle_of(&item)?, replaced_in: Some(entry.revision) })
}

/// The column of the cursor, and the last column that it can move to.
fn column_cursor(model: &mut Model) -> (&mut u8, u8) {
    let last = last_index(sheet(model).columns);
    (&mut model.grants.column, last)
}

fn trail(model: &Model) -> Vec<String> {
    let mut trail = vec![sheet(model).view.title().to_owned()];
    trail.extend(model.grants.bundle.as_ref().map(|bundle| bundle.name.to_string()));
    trail.push(View::Grants.title().to_owned());
    trail
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    let open = model.grants.open.as_ref()?.to_string();
    let (kind, id) = open.split_once(':')?;
    Some(of_org(model.org.as_ref(), &[kind, "show", id]))
}

fn can_open_row(model: &Model) -> Result<(), &'static str> {
    if sheet(model).rows == List::Resources { has_item(model) } else { outline::can_fold(model) }
}

fn open_row(model: &mut Model, _: &mut Effects) {
    if sheet(model).rows == List::Resources {
        endpoints::open(model);
    } else {
        outline::fold(model);
    }
}

fn compare_with(model: &mut Model, item: &Item) {
    model.grants.comparison =
        bundle_of(item).map(|bundle| Comparison { bundle, replaced_in: None });
}

fn has_earlier_version(model: &Model) -> Result<(), &'static str> {
    match &model.grants.bundle {
        Some(bundle) if !bundle.is_new => Ok(()),
        _ => Err("no earlier version exists"),
    }
}

fn load_earlier_version(model: &mut Model, _: &mut Effects) {
    model.requests.forget(EARLIER_VERSION);
    model.grants.is_loading_earlier = true;
}
