//! The staged cells of all matrices, and the pending change that is derived from them.
//!
//! The cells of one object become that object's own command. The cells of several objects become
//! one `Command::Apply`, so that they are previewed, applied and undone together. Only owners and
//! platform operators may send that command, so anyone else gets one pending change per object.
//!
//! The edited objects are read again whenever the policy changes, and the change is rebased on
//! them. If a colleague has changed a staged cell itself, the change's title says so, and its
//! preview shows the conflict.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::object::{Delta, Object, UserType};
use bailiwick_policy::report::matrix::MatrixKind;

use super::describe;
use super::grants::{self, CellEdit, Entry};
use super::pane::Located;
use crate::console::query::cancelled;
use crate::console::screens::prelude::*;
use crate::console::stage::{Phase, StagedId};
use crate::show::object_of;

/// The most objects whose cells can be staged at once. Each is read again after every change.
const STAGED_OBJECTS_MAX: usize = 64;
/// The number of the query for the first object.
const FIRST_QUERY: u8 = 16;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CellId {
    pub kind: MatrixKind,
    pub column: String,
    pub row: String,
}

impl CellId {
    pub fn new(at: Located<'_>) -> Self {
        Self { kind: at.kind, column: at.column.id.clone(), row: at.row.id.clone() }
    }
}

/// A pending change, with the cells that it contains.
type DerivedChange = (Staged, Vec<CellId>);

#[derive(Clone, Debug, Default)]
pub struct Draft {
    cells: BTreeMap<CellId, CellEdit>,
    /// The edited objects and the signed-in user, as they were last read.
    objects: BTreeMap<ObjectId, Object>,
    /// The same objects, as they were first read.
    originals: BTreeMap<ObjectId, Object>,
    /// Whether the signed-in user's own record could not be read.
    is_user_hidden: bool,
    /// The pending changes, each with the cells that it contains.
    pending: Vec<(StagedId, Vec<CellId>)>,
    /// Whether cells or objects have changed since the pending changes were derived.
    is_outdated: bool,
}

impl Draft {
    pub fn cell_count(&self) -> usize {
        self.cells.len()
    }

    /// The staged edit of a cell.
    pub fn edit(&self, at: Located<'_>) -> Option<&CellEdit> {
        // A section can have the same ID as one of its children.
        if self.cells.is_empty() || super::edit::check_editable(at).is_err() {
            return None;
        }
        self.cells.get(&CellId::new(at))
    }

    /// Describes the staged edit of a cell, once its object has been read.
    pub fn sentence(&self, at: Located<'_>) -> Option<String> {
        let edit = self.edit(at)?;
        Some(grants::sentence(self.objects.get(&edit.object)?, (&CellId::new(at), edit)))
    }

    pub fn retain(&mut self, keep: impl Fn(&CellId) -> bool) {
        self.cells.retain(|id, _| keep(id));
        self.is_outdated = true;
    }

    /// Stores an object, unless a later version is known.
    fn store_object(&mut self, object: &Object) {
        let known = self.objects.get(&object.id()).map(|known| known.meta().revision);
        if known < Some(object.meta().revision) {
            self.originals.entry(object.id()).or_insert_with(|| object.clone());
            self.objects.insert(object.id(), object.clone());
            self.is_outdated = true;
        }
    }

    /// Whether an object is unknown, or older than the version in which a cell was edited.
    fn needs_read(&self, id: &ObjectId) -> bool {
        let Some(object) = self.objects.get(id) else { return true };
        self.cells.values().any(|edit| edit.object == *id && edit.seen_at > object.meta().revision)
    }

    /// Moves the edits onto the latest objects, and drops those that no longer change anything.
    /// Returns a warning if somebody else has changed a staged cell.
    fn rebase(&mut self) -> Option<String> {
        let mut warning = None;
        self.cells.retain(|id, edit| {
            let Some(object) = self.objects.get(&edit.object) else { return true };
            let Some(stored) = grants::stored_value(object, (id, edit)) else { return false };
            let revision = object.meta().revision;

            let is_conflict = revision > edit.seen_at && stored != edit.from;
            if is_conflict {
                warning = Some(resolve_conflict(id.kind, edit, object, stored));
            }

            edit.from = stored;
            edit.seen_at = revision;
            edit.to != stored
        });
        warning
    }

    /// The pending changes for the staged cells. Returns `None` if an ID is invalid.
    fn derive(&self, may_apply: bool) -> Option<Vec<DerivedChange>> {
        // The cells of each command, and the same edits as changes of whole objects.
        let mut parts = Vec::new();
        let mut changes = Vec::new();
        for (id, cells) in self.cells_by_object() {
            let object = self.objects.get(id)?;
            let after = grants::edited(object, &cells)?;
            changes.push(Delta { before: Some(object.clone()), after: Some(after) });

            if grants::fit_one_command(object, &cells) {
                parts.push((object, cells));
            } else {
                let (removed, added) = cells.into_iter().partition(|(_, edit)| edit.to == 0);
                parts.extend([(object, added), (object, removed)]);
            }
        }

        if parts.len() > 1 && may_apply {
            let org = changes.first()?.org()?.clone();
            let cells: Vec<Entry<'_>> = self.cells.iter().collect();
            return Some(vec![self.build_change(Command::Apply { org, changes }, &cells)]);
        }
        parts
            .iter()
            .map(|(object, cells)| Some(self.build_change(grants::command(object, cells)?, cells)))
            .collect()
    }

    fn cells_by_object(&self) -> BTreeMap<&ObjectId, Vec<Entry<'_>>> {
        let mut by_object: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (id, edit) in &self.cells {
            by_object.entry(&edit.object).or_default().push((id, edit));
        }
        by_object
    }

    fn build_change(&self, command: Command, cells: &[Entry<'_>]) -> DerivedChange {
        let ids = cells.iter().map(|(id, _)| (*id).clone()).collect();
        let mut staged = Staged::new(self.title(cells), command);

        // With the original as its baseline, the preview shows the conflict with the other edit.
        for (_, edit) in cells.iter().filter(|(_, edit)| edit.overwrites.is_some()) {
            if let Some(original) = self.originals.get(&edit.object) {
                staged.baseline.record(original.clone());
            }
        }
        (staged, ids)
    }

    fn title(&self, cells: &[Entry<'_>]) -> String {
        let first_object = cells.first().and_then(|(_, edit)| self.objects.get(&edit.object));
        let mut title = match (cells, first_object) {
            ([cell], Some(object)) => grants::sentence(object, *cell),
            _ => summarise_cells(cells),
        };

        let overwritten =
            Vec::from_iter(cells.iter().filter_map(|(_, edit)| describe_overwritten(edit)));
        if !overwritten.is_empty() {
            title.push_str(&format!(", overwriting {}", describe::join_names(&overwritten, 0)));
        }
        title
    }
}

/// Adapts an edit to a cell that somebody else has set to `stored`, and returns a warning.
fn resolve_conflict(kind: MatrixKind, edit: &mut CellEdit, object: &Object, stored: u8) -> String {
    let meta = object.meta();
    if kind == MatrixKind::SetsModules {
        // Actions are independent, so the colleague's and the user's both apply.
        let added = edit.to & !edit.from;
        let removed = edit.from & !edit.to;
        edit.to = (stored & !removed) | added;
    } else {
        edit.overwrites = Some((meta.updated_by.clone(), meta.revision));
    }

    format!(
        "{} has changed the staged cell {} × {} in r{}",
        meta.updated_by, edit.column_name, edit.row_name, meta.revision
    )
}

/// Describes several edits, as in `Change 3 grants of POS and Kiosk`.
fn summarise_cells(cells: &[Entry<'_>]) -> String {
    let columns: BTreeMap<&ObjectId, String> =
        cells.iter().map(|(_, edit)| (&edit.object, edit.column_name.clone())).collect();
    let columns = describe::join_names(&Vec::from_iter(columns.into_values()), 0);
    format!("Change {} of {columns}", counted(cells.len() as u64, "grant"))
}

fn describe_overwritten(edit: &CellEdit) -> Option<String> {
    let (author, revision) = edit.overwrites.as_ref()?;
    Some(format!("{} × {} (set by {author} in r{revision})", edit.column_name, edit.row_name))
}

/// Whether a pending change of the draft has been sent, so that its cells must stay as they are.
pub fn is_under_way(model: &Model) -> bool {
    pending(model).any(|staged| staged.phase.is_under_way())
}

fn pending(model: &Model) -> impl Iterator<Item = &Staged> {
    let is_own =
        |staged: &&Staged| model.matrices.draft.pending.iter().any(|(id, _)| *id == staged.id);
    model.stage.edits.iter().filter(is_own)
}

/// Stages cells. A cell that is set back to its committed value is unstaged.
pub fn put(model: &mut Model, edits: Vec<(CellId, CellEdit)>) -> Result<(), &'static str> {
    let draft = &mut model.matrices.draft;
    let all = draft.cells.values().chain(edits.iter().map(|(_, edit)| edit));
    let objects: BTreeSet<_> = all.map(|edit| &edit.object).collect();
    if objects.len() > STAGED_OBJECTS_MAX {
        return Err("too many columns are staged: press p to apply them first");
    }

    for (id, edit) in edits {
        if edit.to == edit.from {
            draft.cells.remove(&id);
        } else {
            draft.cells.insert(id, edit);
        }
    }
    draft.is_outdated = true;

    reread_outdated_objects(model);
    Ok(())
}

/// Repeats the queries for outdated objects, which a frozen console would not do by itself.
fn reread_outdated_objects(model: &mut Model) {
    for (key, id) in dependencies(model) {
        if model.matrices.draft.needs_read(&id) && model.requests.since(key).is_none() {
            model.requests.forget(key);
        }
    }
}

/// The ID of the signed-in user, whose type decides whether several objects can change at once.
fn own_user(model: &Model) -> Option<ObjectId> {
    let who = model.who.as_ref()?;
    Some(ObjectId::User(who.org.clone()?, who.user.as_ref()?.parse().ok()?))
}

/// Whether the signed-in user may send `Command::Apply`.
fn may_apply(model: &Model) -> bool {
    match own_user(model).and_then(|id| model.matrices.draft.objects.get(&id)) {
        Some(Object::User(user)) => user.user_type == UserType::Owner,
        _ => model.who.as_ref().is_some_and(|who| who.kind == "operator"),
    }
}

/// The objects that the draft depends on, each with the key of its query.
fn dependencies(model: &Model) -> Vec<(QueryKey, ObjectId)> {
    let draft = &model.matrices.draft;
    let mut ids: BTreeSet<ObjectId> =
        draft.cells.values().map(|edit| edit.object.clone()).collect();
    if !ids.is_empty() && !draft.is_user_hidden {
        ids.extend(own_user(model));
    }

    (FIRST_QUERY..=u8::MAX)
        .map(|number| QueryKey::Data(View::GroupMatrix, number))
        .zip(ids)
        .collect()
}

/// The queries for the edited objects. They are sent on every screen, so that the pending change
/// stays up to date while it is previewed.
pub fn draft_queries(model: &Model) -> Vec<Query> {
    let query = |(key, id)| Query::read(key, Read::Get(id, model.at()), Fresh::OnChange);
    dependencies(model).into_iter().map(query).collect()
}

/// The query that the pending changes wait for before they contain all staged cells.
pub fn awaited(model: &Model) -> Option<QueryKey> {
    let mut objects = dependencies(model).into_iter();
    objects.find(|(_, id)| model.matrices.draft.needs_read(id)).map(|(key, _)| key)
}

pub fn on_object(model: &mut Model, id: &ObjectId, result: Result<Response, CallError>) {
    match result {
        Ok(Response::Get(reply)) => {
            if let Some(object) = object_of(reply.item) {
                model.matrices.draft.store_object(&object);
            }
        }
        Err(error) if !error.is_temporary() && error != cancelled() => {
            unstage_unreadable(model, id, &error);
        }
        Ok(_) | Err(_) => {}
    }
}

/// Unstages the cells of an object that cannot be read, and stops waiting for the object.
fn unstage_unreadable(model: &mut Model, id: &ObjectId, error: &CallError) {
    let is_own_user = own_user(model).as_ref() == Some(id);
    let draft = &mut model.matrices.draft;
    let count_before = draft.cells.len();

    draft.cells.retain(|_, edit| edit.object != *id);
    draft.is_user_hidden |= is_own_user;
    draft.is_outdated = true;

    if draft.cells.len() < count_before {
        model.notify(Tone::Warn, format!("the cells of {id} were unstaged: {error}"));
    }
}

/// Keeps the staged cells and the pending changes in step. Called after each message.
pub fn restage(model: &mut Model) {
    forget_finished(model);
    store_previewed_objects(model);
    if !model.matrices.draft.is_outdated || is_under_way(model) || awaited(model).is_some() {
        return;
    }

    let may_apply = may_apply(model);
    let draft = &mut model.matrices.draft;
    draft.is_outdated = false;
    let warning = draft.rebase();
    let changes = draft.derive(may_apply);
    let is_newly_split =
        draft.pending.len() <= 1 && changes.as_ref().is_some_and(|changes| changes.len() > 1);

    if changes.is_none() {
        draft.cells.clear();
        model.notify(Tone::Bad, "the cells were unstaged because one of their IDs is invalid");
    } else if let Some(warning) = warning {
        model.notify(Tone::Warn, warning);
    } else if is_newly_split {
        let text = "staged as separate changes: only an owner can apply them as one";
        model.notify(Tone::Plain, text);
    }

    replace_pending(model, changes.unwrap_or_default());
}

/// Forgets the cells of pending changes that were applied or discarded.
fn forget_finished(model: &mut Model) {
    let draft = &mut model.matrices.draft;
    let edits = &model.stage.edits;
    let is_gone = |(id, _): &mut (StagedId, _)| edits.iter().all(|staged| staged.id != *id);
    for (_, cells) in draft.pending.extract_if(.., is_gone) {
        for id in &cells {
            draft.cells.remove(id);
        }
    }

    if draft.cells.is_empty() {
        draft.objects.clear();
        draft.originals.clear();
    }
}

/// A preview may have read a later version of an object than the draft has.
fn store_previewed_objects(model: &mut Model) {
    let mut objects = Vec::new();
    for staged in pending(model) {
        if let Phase::Previewed(previewed) = &staged.phase {
            let changes = previewed.reply.changes.iter();
            objects.extend(changes.filter_map(|change| change.before.clone()));
        }
    }

    for object in &objects {
        model.matrices.draft.store_object(object);
    }
}

/// Updates the pending changes. One that still has some of its cells keeps its place and reason.
fn replace_pending(model: &mut Model, changes: Vec<DerivedChange>) {
    let mut old = std::mem::take(&mut model.matrices.draft.pending);
    for (new, cells) in changes {
        let predecessor = take_overlapping(&mut old, &cells);
        match update_or_stage(model, predecessor, new) {
            Ok(id) => model.matrices.draft.pending.push((id, cells)),
            Err(why) => {
                model.matrices.draft.retain(|id| !cells.contains(id));
                model.notify(Tone::Warn, why);
            }
        }
    }

    for (id, _) in old {
        pipeline::keeping_cursor(model, |stage| stage.remove(id));
    }
}

/// Removes the first pending change that contains any of these cells, and returns its ID.
fn take_overlapping(
    pending: &mut Vec<(StagedId, Vec<CellId>)>,
    cells: &[CellId],
) -> Option<StagedId> {
    let index = pending.iter().position(|(_, own)| own.iter().any(|id| cells.contains(id)))?;
    let (id, _) = pending.remove(index);
    Some(id)
}

/// Puts a change in the place of its predecessor, or else stages it as a new one.
fn update_or_stage(
    model: &mut Model,
    predecessor: Option<StagedId>,
    new: Staged,
) -> Result<StagedId, &'static str> {
    let Some(staged) = predecessor.and_then(|id| model.stage.get_mut(id)) else {
        return model.stage.put(new);
    };

    // An identical change is left alone, so that it keeps its preview.
    if staged.command != new.command || staged.title != new.title {
        let reason = staged.reason.take();
        *staged = Staged { id: staged.id, propose: staged.propose, reason, ..new };
    }
    Ok(staged.id)
}
