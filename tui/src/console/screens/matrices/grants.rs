//! Grants: the matrix of one access group, permission set, access control or role. A second one can
//! be shown beside it.

use bailiwick_policy::access::Narrow;
use bailiwick_policy::ids::GroupId;
use bailiwick_policy::matrix_cells::{BundleKind, Column, Row};
use bailiwick_policy::object::GroupKind;
use bailiwick_policy::permission::Action;
use bailiwick_policy::report::matrix::{
    Editability, Heading, HeadingKind, MatrixCell, MatrixQuery, MatrixWindow, Span,
};

pub use super::naming::{EDIT, NEW, NEW_LIKE};
use super::pane::{self, Located};
use super::{BUNDLE, WINDOW, current_mut, draw, keys, matrix, options, replace_in_history};
use crate::console::effect::Effects;
use crate::console::navigation::edge;
use crate::console::screens::bundles::is_predefined;
use crate::console::screens::prelude::*;

const BUNDLE_QUERY: QueryKey = QueryKey::Data(View::Grants, BUNDLE);
/// The two shown columns, and those whose name happens to equal the ID of either.
const COLUMNS_REQUESTED: usize = 4;

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Grants {
    pub open: Option<Column>,
    /// The open bundle as it was read last, unless it is new.
    pub item: Option<Item>,
    /// The store whose access group is being looked up.
    store: Option<ObjectId>,
    /// The ID of the bundle that is shown beside the open one.
    compared: Option<String>,
}

pub static SCREEN: Screen = Screen {
    parent: |model| Some(list_of(kind(model))),
    keys: &keys::GRANTS_KEYS,
    awaits: |model| match model.matrices.grants.store {
        Some(_) => Some(BUNDLE_QUERY),
        None => pane::awaits(model),
    },
    queries,
    open: |model, _| open_in_force(model),
    sideways,
    close: |model| options::close(model) || model.matrices.grants.compared.take().is_some(),
    trail,
    draw,
    ..matrix("Grants", View::Grants)
};

pub const OPEN: Binding =
    Binding::new("open", "enter", "Grants", "View or edit the grants", |model, _| {
        if !follow_row(model) {
            open_in_force(model);
        }
    })
    .when(has_item);

/// The kind of the open bundle.
pub fn kind(model: &Model) -> BundleKind {
    model.matrices.grants.open.as_ref().and_then(kind_of).unwrap_or(BundleKind::Group)
}

pub fn kind_of(column: &Column) -> Option<BundleKind> {
    Some(match column {
        Column::Group(_) => BundleKind::Group,
        Column::Set(_) => BundleKind::Set,
        Column::Control(_) => BundleKind::Control,
        Column::Role(_) => BundleKind::Role,
        Column::New(kind, _) => *kind,
        Column::User(_) | Column::UserGroup(_) | Column::Application(_) => return None,
    })
}

/// The screen that lists a kind of bundle.
pub fn list_of(kind: BundleKind) -> View {
    match kind {
        BundleKind::Group => View::Groups,
        BundleKind::Set => View::Sets,
        BundleKind::Control => View::Controls,
        BundleKind::Role => View::Roles,
    }
}

fn column_of(item: &Item) -> Option<Column> {
    Some(match item {
        Item::Group { group, .. } => Column::Group(group.id.clone()),
        Item::Set { set, .. } => Column::Set(set.id.clone()),
        Item::Control { control, .. } => Column::Control(control.id.clone()),
        Item::Role { role, .. } => Column::Role(role.id.clone()),
        _ => return None,
    })
}

/// The open column, if a view shows it and it is only staged.
pub fn new_column(model: &Model, view: View) -> Option<&Column> {
    let open = model.matrices.grants.open.as_ref();
    open.filter(|column| view == View::Grants && matches!(column, Column::New(..)))
}

pub fn open_item(model: &mut Model, item: &Item) {
    if let Some(column) = column_of(item) {
        open(model, column);
        model.matrices.grants.item = Some(item.clone());
    }
}

pub fn open(model: &mut Model, column: Column) {
    if model.matrices.grants.open.as_ref() != Some(&column) {
        // Bundles of one kind have the same rows, so the filter stays.
        if kind_of(&column) != Some(kind(model)) {
            model.filters.remove(&View::Grants);
        }
        reset(model);
        model.matrices.grants.open = Some(column);
    }

    go(model, View::Grants);
    current_mut(model).action = (kind(model) == BundleKind::Set).then_some(Action::View);
}

fn reset(model: &mut Model) {
    model.requests.forget(BUNDLE_QUERY);
    model.requests.forget(QueryKey::Data(View::Grants, WINDOW));
    model.cursors.remove(&View::Grants);
    model.matrices.panes.remove(&View::Grants);
    model.matrices.grants = Grants::default();
}

/// Closes a new bundle that is no longer staged, because it was discarded or has an ID now.
pub fn close_if_gone(model: &mut Model) {
    let open = new_column(model, View::Grants);
    if open.is_some_and(|column| !model.matrices.draft.columns.contains_key(column)) {
        replace_in_history(model, View::Grants, list_of(kind(model)));
        reset(model);
    }
}

/// Opens the selected bundle, or the access group in force at the selected store or till. On Home
/// and on screens of text, it reopens the last bundle, or else opens a picker.
pub fn open_in_force(model: &mut Model) {
    match model.item().cloned() {
        Some(Item::Store { group, .. }) => open_group(model, group.map(|(id, _)| id)),
        Some(Item::Till { till, .. }) => {
            reset(model);
            model.filters.remove(&View::Grants);
            model.matrices.grants.store =
                Some(ObjectId::Store(till.org.clone(), till.store.clone()));
            go(model, View::Grants);
        }
        Some(item) if column_of(&item).is_some() => open_item(model, &item),
        // Other rows have no grants, so the key is the counterpart of `G`.
        _ if model.view != View::Home && (model.view.screen().focus)(model) != Focus::Text => {
            edge(model, true);
        }
        _ => {
            go(model, View::Grants);
            if model.matrices.grants.open.is_none() {
                pick_other(model, &mut Effects::new());
            }
        }
    }
}

fn open_group(model: &mut Model, group: Option<GroupId>) {
    match group {
        Some(group) => open(model, Column::Group(group)),
        None => model
            .notify(Tone::Warn, "the store has no access group, so all its requests are denied"),
    }
}

pub fn pick_other(model: &mut Model, _: &mut Effects) {
    Picker::open(model, "Open the grants of", &[list_of(kind(model))], open_item);
}

pub fn pick_compared(model: &mut Model, _: &mut Effects) {
    Picker::open(model, "Compare with", &[list_of(kind(model))], |model, item| {
        model.matrices.grants.compared = Some(item.key());
    });
}

/// Unfolds a resource to its endpoints, and otherwise acts as in any matrix.
pub fn open_row(model: &mut Model, effects: &mut Effects) {
    if pane::selected(model).is_some_and(|at| at.row.children > 0) {
        options::fold(model, effects);
    } else {
        options::open(model, effects);
    }
}

/// Beside a single access group, there is only its other API to move to.
fn sideways(model: &mut Model, is_right: bool) {
    if kind(model) == BundleKind::Group && model.matrices.grants.compared.is_none() {
        current_mut(model).options.variant = usize::from(is_right);
    } else {
        pane::move_sideways(model, is_right);
    }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Grants { open, store, .. } = &model.matrices.grants;
    let mut queries = if open.is_some() { super::queries(model)? } else { Vec::new() };

    let id = store.clone().or_else(|| open.as_ref()?.object(model.org.as_ref()?));
    let read = id.map(|id| Read::Get(id, model.at()));
    queries.extend(read.map(|read| Query::read(BUNDLE_QUERY, read, Fresh::OnChange)));
    Ok(queries)
}

/// Stores the open bundle, or opens the access group of the store that was looked up.
pub fn on_item(model: &mut Model, item: Item) {
    let Item::Store { group, .. } = item else {
        model.matrices.grants.item = Some(item);
        return;
    };

    // The user may have left the screen meanwhile.
    if model.matrices.grants.store.take().is_some() && model.view == View::Grants {
        open_group(model, group.map(|(id, _)| id));
    }
}

/// The ID of the object that has the open column's cells: its own, or the one that it is a copy of.
fn source_id(model: &Model) -> Option<&str> {
    match model.matrices.grants.open.as_ref()? {
        new @ Column::New(..) => {
            model.matrices.draft.columns.get(new)?.creation.as_ref()?.like.as_deref()
        }
        existing => Some(existing.as_str()),
    }
}

/// Limits a query to the open bundle, and the one that it is compared with.
pub fn select_columns(model: &Model, query: &mut MatrixQuery) {
    // The empty ID of a blank column matches nothing.
    let own = source_id(model).unwrap_or_default();
    let ids = [own].into_iter().chain(model.matrices.grants.compared.as_deref());
    query.column_filter = Vec::from_iter(ids.map(|id| format!("={id}"))).join(",");
    query.columns = Span { offset: 0, count: COLUMNS_REQUESTED };
}

/// Puts the open bundle into the first column of a window, and the compared one into the second.
pub fn arrange_columns(model: &Model, window: &mut MatrixWindow) {
    let position = |id: &str| window.columns.iter().position(|column| column.id == id);
    let source = source_id(model).and_then(position);
    let compared = model.matrices.grants.compared.as_deref().and_then(position);
    let new = new_heading(model);
    let is_new = new.is_some();

    let shown = Vec::from_iter(source.filter(|_| !is_new).into_iter().chain(compared));
    let existing = shown.iter().filter_map(|index| window.columns.get(*index).cloned());
    window.columns = new.into_iter().chain(existing).collect();
    window.column_total = window.columns.len();

    for row in &mut window.rows {
        let cell = |index: usize| row.cells.get(index).cloned();
        let new_cell = is_new.then(|| MatrixCell {
            value: source.and_then(cell).unwrap_or_default().value,
            earlier: None,
            edit: editability_in_new_column(&row.heading),
        });
        row.cells = new_cell.into_iter().chain(shown.iter().copied().filter_map(cell)).collect();
    }
}

fn new_heading(model: &Model) -> Option<Heading> {
    let name = new_column(model, View::Grants)?.as_str().to_owned();
    Some(Heading { name, ..Heading::default() })
}

fn editability_in_new_column(row: &Heading) -> Editability {
    match row.offered {
        _ if row.kind == HeadingKind::Section => Editability::Derived,
        Some(offered) if offered.is_empty() => Editability::NotOffered,
        _ => Editability::Direct,
    }
}

/// How a cell of the open access group is narrowed, which a window does not say.
pub fn narrowing(model: &Model, at: Located<'_>) -> Option<String> {
    let Some(Item::Group { group, .. }) = &model.matrices.grants.item else { return None };
    let Row::Resource(resource, class) = at.unit()? else { return None };
    let is_shown = model.view == View::Grants && group.id.as_str() == at.column.id;

    Some(match group.cell(&resource, class).filter(|_| is_shown)?.narrow.as_ref()? {
        Narrow::Only(_) => "excludes future endpoints".to_owned(),
        Narrow::Except(_) => "includes future endpoints".to_owned(),
    })
}

fn name(model: &Model) -> Option<String> {
    let Grants { open, item, .. } = &model.matrices.grants;
    item.as_ref().map(name_of).or_else(|| Some(open.as_ref()?.as_str().to_owned()))
}

/// The name of the open bundle and its origin, on this screen.
pub fn title(model: &Model) -> Option<String> {
    let name = name(model).filter(|_| model.view == View::Grants)?;
    let origin = match &model.matrices.grants.item {
        None if new_column(model, View::Grants).is_some() => "new",
        None => return Some(name),
        Some(item) if is_built_in(item) => "built-in",
        Some(_) => "custom",
    };
    Some(format!("{name} ({origin})"))
}

pub fn is_built_in(item: &Item) -> bool {
    matches!(item, Item::Group { group, .. } if group.kind == GroupKind::BuiltIn)
        || is_predefined(item)
}

fn trail(model: &Model) -> Vec<String> {
    let list = list_of(kind(model)).title().to_owned();
    [Some(list), name(model), Some(View::Grants.title().to_owned())].into_iter().flatten().collect()
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Grants { open, store, .. } = &model.matrices.grants;
    if open.is_some() {
        return draw::draw(model, canvas, area);
    }

    let load = match model.requests.error(BUNDLE_QUERY) {
        _ if store.is_none() => Load::Ready,
        Some(error) => Load::Failed(error.clone()),
        None => Load::Loading,
    };
    let empty = ("No group selected", "Press g to select a group, or 4 to list all groups.");
    absent(canvas, area, &load, false, empty);
}
