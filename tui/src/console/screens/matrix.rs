//! The sheet of a bundle: a row for each thing that can be granted, with cells that are set like those of a spreadsheet. A
//! `Sheet` holds the differences between access groups, permission sets, access controls and roles. A second bundle, or an
//! older state of the same one, can be shown beside it.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::mem::discriminant;

use bailiwick_policy::access::Narrow;
use bailiwick_policy::ids::{GroupId, OrgCode, Revision};
use bailiwick_policy::name::{Name, fold};
use bailiwick_policy::object::{GroupKind, Object};
use bailiwick_rpc::api::{AuditQuery, GetReply};

use super::bundles::{self, is_predefined};
use super::prelude::*;
use super::{access_groups, endpoints, records};
use crate::console::keys::Run;
use crate::console::stage::{Bundle, CellEdit, Cells};

pub const ROWS: QueryKey = QueryKey::Rows(View::Matrix, 0);
const BUNDLE: QueryKey = QueryKey::Data(View::Matrix, 0);
const BEFORE: QueryKey = QueryKey::Data(View::Matrix, 1);
pub const TICKS: &[&str] = &["", "✓"];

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
    /// Columns beside the cells.
    pub beside: &'static [Field],
    pub command: ToCommand,
}

/// Makes the command of an edit, with the new name and the new description.
type ToCommand = fn(&Cells, OrgCode, Option<Name>, Option<Arc<str>>) -> Option<Command>;

impl Sheet {
    pub fn word(&self, value: u8) -> &'static str {
        self.values.get(usize::from(value)).copied().unwrap_or_default()
    }
}

/// The number of the last column, or of the value that grants all there is.
fn last(texts: &[&str]) -> u8 {
    u8::try_from(texts.len()).map_or(0, |len| len.saturating_sub(1))
}

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Matrix {
    /// The bundle that is open; a store until it is known which group is in force there.
    pub open: Option<ObjectId>,
    /// The open bundle, as it was read last.
    pub bundle: Option<Bundle>,
    /// The bundle that is shown beside it; for an older state, the revision that changed it.
    beside: Option<(Bundle, Option<Revision>)>,
    /// Whether an older state is being loaded.
    is_going_back: bool,
    pub column: u8,
    selection: Option<Selection>,
}

/// What is selected with the cell under the cursor: its row, its column, or all from another cell on, given by row and column.
#[derive(Clone, Debug)]
enum Selection {
    Row,
    Column,
    Range(String, u8),
}

pub static SCREEN: Screen = Screen {
    title: "Matrix",
    parent: |model| Some(sheet(model).view),
    keys: KEYS,
    filter: Some("text in the name or path of a resource's endpoints"),
    age_query: Some(ROWS),
    awaits: |model| {
        (model.matrix.open.is_some() && model.matrix.bundle.is_none()).then_some(BUNDLE)
    },
    queries: |model| {
        let Some(id) = &model.matrix.open else { return Ok(Vec::new()) };
        let get = Query::read(BUNDLE, Read::Get(id.clone(), model.at()), Fresh::OnChange);
        if matches!(id, ObjectId::Store(..)) {
            return Ok(vec![get]);
        }
        let is_new = model.matrix.bundle.as_ref().is_some_and(|bundle| bundle.is_new);
        let rows =
            Query::rows(model, ROWS, sheet(model).rows.clone(), model.filter_text(View::Matrix));
        let before = model.matrix.is_going_back.then(|| {
            let cursor = model.matrix.beside.as_ref().and_then(|(_, before)| *before);
            let query = AuditQuery {
                org: model.org.clone(),
                object: Some(id.clone()),
                max: 1,
                cursor,
                at: model.at(),
                ..AuditQuery::default()
            };
            Query::read(BEFORE, Read::Audit(query), Fresh::Once)
        });
        Ok(Some(get).filter(|_| !is_new).into_iter().chain([rows]).chain(before).collect())
    },
    respond: |model, _, _, result| match result {
        Ok(Response::Audit(reply)) => {
            model.matrix.is_going_back = false;
            let before = reply.entries.first().and_then(|entry| {
                let change =
                    entry.changes.iter().find(|change| change.id() == model.matrix.open)?;
                Some((bundle_of(&item_of(change.before.clone()?)?)?, Some(entry.revision)))
            });
            match before {
                None => model.notify(Tone::Warn, "no earlier version is available"),
                before => model.matrix.beside = before,
            }
        }
        Ok(Response::Get(GetReply { item: Item::Store { group, .. }, .. })) => {
            let awaited = model.matrix.open.take_if(|id| matches!(id, ObjectId::Store(..)));
            // The operator may have gone elsewhere.
            if awaited.is_some() && model.view == View::Matrix {
                open_group(model, group.map(|(id, _)| id));
            }
        }
        Ok(Response::Get(reply)) => {
            if let Some(bundle) = bundle_of(&reply.item)
                .filter(|bundle| Some(&bundle.id) == model.matrix.open.as_ref())
            {
                model.matrix.bundle = Some(bundle);
            }
        }
        _ => {}
    },
    focus: |_| Focus::List(ROWS),
    open: |model, _| open_in_force(model),
    pane: |model| {
        let last = last(sheet(model).columns);
        (&mut model.matrix.column, last)
    },
    close: |model| model.matrix.selection.take().is_some() || model.matrix.beside.take().is_some(),
    trail: |model| {
        let name = model.matrix.bundle.as_ref().map(|bundle| bundle.name.to_string());
        std::iter::once(sheet(model).view.title().to_owned())
            .chain(name)
            .chain([View::Matrix.title().to_owned()])
            .collect()
    },
    draw,
    command_line: |model| {
        let open = model.matrix.open.as_ref()?.to_string();
        let (kind, id) = open.split_once(':')?;
        Some(of_org(model.org.as_ref(), &[kind, "show", id]))
    },
    ..BLANK
};

const KEYS: &[Binding] = &[
    EDIT,
    editing("set-none", "d delete", "None", "Set the selected cells to None", |model, _| {
        set(model, Some(0))
    }),
    editing("set-read", "r", "Read", "Set the selected cells to Read", |model, _| {
        set(model, Some(1))
    })
    .when(has_levels),
    editing(
        "set-write",
        "w",
        "Write",
        "Set the selected cells to Write (does not include Read)",
        |model, _| set(model, Some(2)),
    )
    .when(has_levels),
    editing(
        "set-all",
        "b",
        "Grant all",
        "Set the selected cells to Read+Write, or tick them",
        |model, _| set(model, Some(last(sheet(model).values))),
    ),
    editing(
        "cycle",
        "space",
        "Cycle",
        "Cycle None, Read, Write, Read+Write; or toggle a tick",
        |model, _| {
            if let (Some(bundle), Some(row)) = (&model.matrix.bundle, model.row(ROWS)) {
                let (value, ..) = shown(model, bundle, &row.key(), model.matrix.column);
                set(model, Some((value + 1) % (last(sheet(model).values) + 1)));
            }
        },
    ),
    Binding::new("range", "v", "Range", "Start or end a range of cells", |model, _| {
        if let Some(row) = model.row(ROWS).map(Item::key) {
            select(model, Selection::Range(row, model.matrix.column));
        }
    }),
    Binding::new("select-row", "V", "Row", "Select the row", |model, _| {
        select(model, Selection::Row)
    })
    .when(can_edit),
    Binding::new(
        "select-column",
        "|",
        "Column",
        "Select the column in all rows that match the filter",
        |model, _| select(model, Selection::Column),
    )
    .when(can_edit),
    Binding::new(
        "unstage",
        "u backspace",
        "Revert",
        "Discard pending edits to the selected cells",
        |model, _| set(model, None),
    )
    .when(has_item),
    Binding::new("open", "enter", "Endpoints", "List the resource's endpoints", |model, _| {
        endpoints::open(model)
    })
    .when(|model| match has_item(model) {
        Ok(()) if sheet(model).rows != List::Resources => Err("only resources have endpoints"),
        found => found,
    }),
    Binding::new("pick-group", "g", "Open other", "Open another matrix", |model, _| {
        pick(model, "Open a matrix", open_item)
    })
    .rowless(),
    Binding::new("compare-matrix", "c", "Compare", "Compare with another matrix", |model, _| {
        pick(model, "Compare with", |model, item| {
            model.matrix.beside = bundle_of(item).map(|bundle| (bundle, None))
        });
    })
    .rowless(),
    Binding::new(
        "before",
        "B",
        "Previous",
        "Compare with the previous version (repeat for older ones)",
        |model, _| {
            model.requests.forget(BEFORE);
            model.matrix.is_going_back = true;
        },
    )
    .when(|model| {
        if model.matrix.bundle.as_ref().is_some_and(|bundle| !bundle.is_new) {
            Ok(())
        } else {
            Err("no earlier version exists")
        }
    })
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
    Binding::change(name, keys, label, help, run)
        .when(|model| can_edit(model).and_then(|()| has_item(model)))
}

fn has_levels(model: &Model) -> Result<(), &'static str> {
    if sheet(model).values.len() > 2 {
        can_edit(model).and_then(|()| has_item(model))
    } else {
        Err("this matrix has no access levels")
    }
}

pub const OPEN: Binding = Binding::new(
    "open",
    "enter",
    "Matrix",
    "Open the matrix to view or edit its grants",
    |model, _| open_in_force(model),
)
.when(has_item);

pub const NEW: Binding = Binding::create(
    "new",
    "n",
    "Create",
    "Create an item: enter its name, then set its grants",
    |model, _| name_new(model, None),
)
.when(|model| {
    model.org.as_ref().map(|_| ()).ok_or("no organisation exists; press 1 to get started")
});

pub const NEW_LIKE: Binding =
    Binding::change("new-like", "N", "Clone", "Create a copy of the selected item", |model, _| {
        name_new(model, model.item().cloned())
    })
    .when(|model| match bundle(model).ok_or("no row selected")?.item {
        Item::Group { group, .. } if group.wildcard => {
            Err("a group that grants all resources cannot be cloned")
        }
        _ => Ok(()),
    });

pub const EDIT: Binding =
    Binding::change("edit", "e", "Edit", "Edit the name and description", |model, _| rename(model))
        .when(can_edit);

/// The open bundle, or the one under the cursor.
pub fn bundle(model: &Model) -> Option<Bundle> {
    match model.view {
        View::Matrix | View::Endpoints => model.matrix.bundle.clone(),
        _ => bundle_of(model.item()?),
    }
}

/// Whether the bundle can be edited (AG-11).
pub fn can_edit(model: &Model) -> Result<(), &'static str> {
    match bundle(model).ok_or("no row selected")? {
        Bundle { is_new: true, .. } => Ok(()),
        Bundle { item: Item::Group { group, .. }, .. } if group.kind == GroupKind::BuiltIn => {
            Err("built-in groups are read-only")
        }
        Bundle { item, .. } if is_predefined(&item) => Err("predefined items are read-only"),
        _ => Ok(()),
    }
}

/// Asks for the name of a new bundle and opens its sheet. The cluster isn't told yet.
fn name_new(model: &mut Model, like: Option<Item>) {
    let note = if like.is_some() {
        "The copy starts with the same grants as the selected item."
    } else {
        "You set the grants next. Nothing is created until you confirm."
    };
    let mut form = Form::new(
        format!("New {}", model.view.screen().noun.replace('-', " ")),
        note,
        &[("name", ""), ("description", "")],
        |model, form, _| {
            let name: Name = form.text(0).parse().map_err(|bad| format!("{bad}"))?;
            let mut sheets = [
                &access_groups::SHEET,
                &bundles::SET_SHEET,
                &bundles::CONTROL_SHEET,
                &bundles::ROLE_SHEET,
            ]
            .into_iter();
            let (Some(sheet), Some(org)) =
                (sheets.find(|sheet| sheet.view == model.view), model.org.clone())
            else {
                return Ok(());
            };
            let Some(fresh) =
                (sheet.blank)(org, name.clone()).and_then(|blank| bundle_of(&item_of(blank)?))
            else {
                return Ok(());
            };
            if let Some(staged) = model.stage.cells(&fresh.id).map(|cells| cells.bundle.clone()) {
                open_bundle(model, staged);
                model.notify(
                    Tone::Warn,
                    "an item with this name is already pending: showing its matrix",
                );
                return Ok(());
            }
            // The new bundle has an id of its own, and the grants of the other one.
            let item = form.about.clone().unwrap_or_else(|| fresh.item.clone());
            let bundle = Bundle { is_new: true, item, ..fresh };
            model
                .stage
                .edit(&bundle, |cells| {
                    (cells.name, cells.description) = (Some(name), Some(form.text(1).into()))
                })
                .map_err(str::to_owned)?;
            open_bundle(model, bundle);
            model.notify(Tone::Plain, "staged: set the grants, then press p to preview");
            Ok(())
        },
    );
    form.about = like;
    form.open(model);
}

fn rename(model: &mut Model) {
    let Some(bundle) = bundle(model) else { return };
    // Start from the staged name and description, if there are any.
    let staged = model.stage.cells(&bundle.id);
    let name = staged
        .and_then(|cells| cells.name.as_ref())
        .map_or_else(|| bundle.name.to_string(), ToString::to_string);
    let description = staged
        .and_then(|cells| cells.description.as_ref())
        .map_or_else(|| value(&bundle.item, "description"), ToString::to_string);
    let note = if bundle.is_new { "The grants do not change." } else { "The ID does not change." };
    let mut form = Form::new(
        "Name and description",
        note,
        &[("name", &name), ("description", &description)],
        |model, form, _| {
            let Some(before) = &form.about else { return Ok(()) };
            let bundle = self::bundle(model)
                .filter(|bundle| id(&bundle.item) == id(before))
                .ok_or("the item is no longer in the list: nothing was staged")?;
            let (name, description): (Name, &str) =
                (form.text(0).parse().map_err(|bad| format!("{bad}"))?, form.text(1));
            // Others may have changed it since the form was opened: what was not typed here stays as they left it.
            let name = (bundle.is_new || name.as_str() != name_of(before)).then_some(name);
            let description =
                (description != value(before, "description")).then(|| description.into());
            model.notify(
                Tone::Plain,
                if name.is_none() && description.is_none() {
                    "nothing changed"
                } else {
                    "staged; press p to preview"
                },
            );
            model
                .stage
                .edit(&bundle, |cells| (cells.name, cells.description) = (name, description))
                .map_err(str::to_owned)
        },
    );
    form.about = Some(bundle.item);
    form.open(model);
}

/// Makes the id of a bundle that is only staged. No id that the cluster makes of a name has a `_`.
pub fn staged_id<T: std::str::FromStr>(name: &Name) -> Option<T> {
    format!(
        "new_{:x}",
        BuildHasherDefault::<DefaultHasher>::default().hash_one(fold(name.as_str()))
    )
    .parse()
    .ok()
}

/// The sheet of the open bundle, or else that of access groups.
fn sheet(model: &Model) -> &'static Sheet {
    model.matrix.bundle.as_ref().map_or(&access_groups::SHEET, Bundle::sheet)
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

pub fn item_of(object: Object) -> Option<Item> {
    Some(match object {
        Object::Group(group) => Item::Group { group, explicit: 0, inherited: 0, default: false },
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
    model.matrix.bundle = Some(bundle);
}

fn open_id(model: &mut Model, id: ObjectId) {
    if model.matrix.open.as_ref() != Some(&id) {
        [BUNDLE, BEFORE].into_iter().for_each(|key| model.requests.forget(key));
        // Another kind of bundle has other rows.
        let alike =
            model.matrix.open.as_ref().is_some_and(|open| discriminant(open) == discriminant(&id));
        if !alike {
            model.lists.remove(&ROWS);
            model.requests.forget(ROWS);
            model.filters.remove(&View::Matrix);
        }
        model.matrix = Matrix {
            open: Some(id),
            column: if alike { model.matrix.column } else { 0 },
            ..Matrix::default()
        };
    }
    go(model, View::Matrix);
}

/// Opens the sheet of the bundle under the cursor, or of the group in force for what the cursor is on. If that can't have a
/// group, opens the last sheet again, or a picker.
pub fn open_in_force(model: &mut Model) {
    match model.item().cloned() {
        Some(Item::Store { group, .. }) => open_group(model, group.map(|(id, _)| id)),
        Some(Item::Till { till, .. }) => {
            open_id(model, ObjectId::Store(till.org.clone(), till.store.clone()))
        }
        Some(item) if bundle_of(&item).is_some() => open_item(model, &item),
        _ => {
            go(model, View::Matrix);
            if model.matrix.open.is_none() {
                pick(model, "Open a matrix", open_item);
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
fn pick(model: &mut Model, title: &'static str, picked: fn(&mut Model, &Item)) {
    Picker::open(model, title, &[sheet(model).view], picked);
}

/// The value of a cell and what it is narrowed to (AG-6), as staged or else as committed, and whether it is staged.
pub fn shown(model: &Model, bundle: &Bundle, row: &str, column: u8) -> (u8, Option<Narrow>, bool) {
    let kept = || access_groups::narrowed(&bundle.item, row, column);
    match model.stage.cells(&bundle.id).and_then(|cells| cells.cells.get(&(row.to_owned(), column)))
    {
        Some(CellEdit { to: 0, .. }) => (0, None, true),
        Some(CellEdit { to, narrow }) => (*to, narrow.clone().unwrap_or_else(kept), true),
        None => ((bundle.sheet().value)(&bundle.item, row, column), kept(), false),
    }
}

/// The cells that a key changes: the selected ones, or the one under the cursor. Fails if some of them may not be loaded.
fn selected(model: &Model) -> Result<BTreeSet<(String, u8)>, &'static str> {
    let Some(list) = model.lists.get(&ROWS) else { return Ok(BTreeSet::new()) };
    let (row, column) = (list.cursor..=list.cursor, model.matrix.column);
    let (rows, columns) = match &model.matrix.selection {
        None => (row, column..=column),
        Some(Selection::Row) => (row, 0..=last(sheet(model).columns)),
        Some(Selection::Column) if list.is_whole() => (0..=usize::MAX, column..=column),
        Some(Selection::Column) => {
            return Err("the column has too many rows: narrow the filter");
        }
        Some(Selection::Range(start, from)) => {
            let rows = list
                .range_from(start)
                .ok_or("the start of the range is no longer listed: press v to end the range")?;
            (rows, column.min(*from)..=column.max(*from))
        }
    };
    let rows = list.rows.iter().enumerate().filter(|(at, _)| rows.contains(at));
    Ok(rows.flat_map(|(_, row)| columns.clone().map(move |column| (row.key(), column))).collect())
}

/// Selects cells, or ends a selection of the same kind.
fn select(model: &mut Model, cells: Selection) {
    let before = model.matrix.selection.as_ref().map(discriminant);
    model.matrix.selection = Some(cells).filter(|cells| before != Some(discriminant(cells)));
}

/// Stages a value for the selected cells; none takes back what is staged for them.
fn set(model: &mut Model, to: Option<u8>) {
    let Some(bundle) = model.matrix.bundle.clone() else { return };
    let cells = match selected(model) {
        Ok(cells) => cells,
        Err(why) => return model.notify(Tone::Warn, why),
    };
    let done = model.stage.edit(&bundle, |staged| match to {
        Some(to) => cells.iter().for_each(|key| {
            staged.cells.entry(key.clone()).or_insert(CellEdit { to, narrow: None }).to = to
        }),
        None => staged.cells.retain(|key, _| !cells.contains(key)),
    });
    if to.is_some() && cells.len() > 1 || done.is_err() {
        pipeline::staged(
            model,
            done,
            format!("{} set; press p to preview", counted(cells.len() as u64, "cell")),
        );
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let Some(bundle) = &model.matrix.bundle else {
        let error = model.requests.error(BUNDLE).cloned();
        let load = if model.matrix.open.is_none() {
            Load::Ready
        } else {
            error.map_or(Load::Loading, Load::Failed)
        };
        return absent(
            canvas,
            area,
            &load,
            false,
            ("No group selected", "Press g to select a group, or 2 to list all groups."),
        );
    };
    let sheet = bundle.sheet();
    let list = model.lists.get(&ROWS);
    let mut notes = access_groups::notes(model, bundle);
    notes.extend(model.matrix.beside.as_ref().map(|(other, before)| {
        let other =
            before.map_or_else(|| other.name.to_string(), |revision| format!("before r{revision}"));
        (format!("Cells that differ show: current | {other}"), theme.accent)
    }));
    // If the list has failed, it shows the error itself.
    let error = model.requests.error(BUNDLE).or_else(|| model.requests.error(BEFORE));
    if let Some(error) = error.filter(|_| model.requests.error(ROWS).is_none()) {
        notes.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    let height = u16::try_from(notes.len()).unwrap_or(0).min(3);
    let [above, below] =
        Layout::vertical([Constraint::Min(0), Constraint::Length(height)]).areas(area);
    // Make room for the widest value with its marks, and for two values if another bundle is shown beside this one.
    let widest = sheet.values.iter().map(|value| value.chars().count()).max().unwrap_or(0) + 5;
    let wide = if model.matrix.beside.is_some() { 2 * widest - 2 } else { widest };
    let wide = |title: &str| u16::try_from(wide.max(title.len() + 1)).unwrap_or(16);
    let cells = sheet.columns.iter().map(|title| text(title, wide(title), wide(title) + 5, 0));
    let columns: Vec<Column> = std::iter::once(text(sheet.row, 16, 44, 0))
        .chain(cells)
        .chain(sheet.beside.iter().map(|field| field.column))
        .collect();
    let staged = model.stage.cells(&bundle.id);
    let name = staged.and_then(|cells| cells.name.as_ref()).map_or(&*bundle.name, Name::as_str);
    let kind = if bundle.is_new { "new".to_owned() } else { value(&bundle.item, "kind") };
    let title = if kind.is_empty() { name.to_owned() } else { format!("{name} ({kind})") };
    let empty =
        model.none(("No resources", "Run `bailiwick import endpoints FILE` to load a catalogue."));
    let selected =
        selected(model).ok().filter(|_| model.matrix.selection.is_some()).unwrap_or_default();
    Table::new(&title, &columns, true).list(canvas, above, model, ROWS, empty, |at, item| {
        let key = item.key();
        let at_column = |column: u8| {
            let is_on = column == model.matrix.column && list.is_some_and(|list| list.cursor == at);
            let is_selected = selected.contains(&(key.clone(), column));
            cell(model, bundle, (item, &key, column), is_on, is_selected)
        };
        let cells = std::iter::once(Cell::from(key.as_str()))
            .chain((0..=last(sheet.columns)).map(at_column))
            .chain(records::cells(model, sheet.beside, item));
        let changed = staged.is_some_and(|staged| staged.cells.keys().any(|(row, _)| *row == key));
        Row { cells: cells.collect(), marked: false, changed }
    });
    canvas.lines(Rect { x: below.x + 1, width: below.width.saturating_sub(1), ..below }, &notes);
}

/// The text of a cell: its value, with brackets under the cursor, `±` if it is staged, and `◑` if it reaches only some
/// endpoints.
fn cell(
    model: &Model,
    bundle: &Bundle,
    (item, key, column): (&Item, &str, u8),
    is_on: bool,
    is_selected: bool,
) -> Cell {
    let (theme, sheet) = (&model.theme, bundle.sheet());
    let (value, narrow, staged) = shown(model, bundle, key, column);
    let inert = !(sheet.offered)(item, column);
    let mark = if staged { "±" } else { "" };
    let part = |narrow: &Option<Narrow>| if narrow.is_some() { " ◑" } else { "" };
    let other = model.matrix.beside.as_ref().map(|(other, _)| {
        ((sheet.value)(&other.item, key, column), access_groups::narrowed(&other.item, key, column))
    });
    let other = other.filter(|(other, narrowed)| (*other, narrowed) != (value, &narrow));
    let other = other
        .map(|(other, narrow)| {
            format!(" | {}{}", if other == 0 { "none" } else { sheet.word(other) }, part(&narrow))
        })
        .unwrap_or_default();
    let body = format!(
        "{mark}{}{}{}{other}",
        sheet.word(value),
        part(&narrow),
        if inert && value > 0 { " (n/a)" } else { "" }
    );
    let (open, close) = if is_on {
        ('[', ']')
    } else if is_selected {
        ('(', ')')
    } else {
        (' ', ' ')
    };
    let style = if staged {
        theme.changed
    } else if value == 0 || inert {
        theme.dim
    } else {
        theme.text
    };
    Cell::new(
        format!("{open}{body}{close}"),
        if is_selected { style.patch(theme.marked) } else { style },
    )
    .lit(is_on)
}
