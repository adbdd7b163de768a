//! The actions that change what a matrix shows: its variant, filters, folding, place and
//! comparison.

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::matrix::{Folding, HeadingKind, NamedPlace};
use bailiwick_rpc::api::RevisionAtRequest;

use super::pane::{self, Earlier, Options};
use super::{REVISION, current, current_mut, variants};
use crate::cli::args::PlaceName;
use crate::console::effect::Effects;
use crate::console::lookup::{self, Name};
use crate::console::screens::prelude::*;
use crate::console::widgets::form::suggest;
use crate::time::parse_past;

const COLUMN_FILTER: FormField = FormField::text("Columns", "").list();
const COMPARE_WITH: FormField = FormField::text("Compare with", "");

pub fn has_variants(model: &Model) -> Result<(), &'static str> {
    if variants(model).len() > 1 { Ok(()) } else { Err("this matrix has no variants") }
}

/// Shows the next variant. A filter stays only if its axis lists the same kind of object.
pub fn next_variant(model: &mut Model, _: &mut Effects) {
    let [old_rows, old_columns] = pane::titles(model);
    // Folding applies to the rows of the matrix, even if they are shown as columns.
    let old_folded_axis = pane::kind(model).rows_title();

    let variant_count = variants(model).len();
    let options = &mut current_mut(model).options;
    options.variant = (options.variant + 1) % variant_count;

    let [new_rows, new_columns] = pane::titles(model);
    if old_rows != new_rows {
        model.filters.remove(&model.view);
    }
    if old_columns != new_columns {
        current_mut(model).options.column_filter.clear();
    }
    if old_folded_axis != pane::kind(model).rows_title() {
        current_mut(model).options.folding = Folding::default();
    }
}

pub fn filter_columns(model: &mut Model, _: &mut Effects) {
    let [_, columns] = pane::titles(model);
    let title = format!("Filter {}", columns.to_lowercase());
    let note = "Enter parts of names, separated by commas, such as `POS,Kiosk`. `=NAME` matches \
                the whole name. Leave the line empty to show all columns.";
    let filter = current(model).options.column_filter.clone();
    Form::new(title, note, &[(COLUMN_FILTER, &filter)], set_column_filter).reopen(model);
}

fn set_column_filter(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    form.text(0).clone_into(&mut current_mut(model).options.column_filter);
    Ok(())
}

pub fn toggle_granted(model: &mut Model, _: &mut Effects) {
    let granted_only = !pane::is_granted_only(model);
    current_mut(model).options.granted_only = Some(granted_only);
}

pub fn toggle_differences(model: &mut Model, _: &mut Effects) {
    let options = &mut current_mut(model).options;
    options.differences_only = !options.differences_only;
}

/// The ID of the row under the cursor if it has children, or else of its parent.
fn foldable_row(model: &Model) -> Option<String> {
    let row = pane::selected(model)?.row;
    if row.children > 0 { Some(row.id.clone()) } else { row.parent.clone() }
}

pub fn can_fold(model: &Model) -> Result<(), &'static str> {
    foldable_row(model).map(|_| ()).ok_or("the row has nothing to fold")
}

pub fn fold(model: &mut Model, _: &mut Effects) {
    if let Some(id) = foldable_row(model) {
        current_mut(model).options.folding.toggle(&id);
    }
}

/// Folds all rows if any is unfolded, and unfolds all otherwise.
pub fn fold_all(model: &mut Model, _: &mut Effects) {
    let Some(loaded) = pane::fresh(model) else { return };
    let any_unfolded = loaded.window.rows.iter().any(|row| row.heading.parent.is_some());
    current_mut(model).options.folding = Folding { all: Some(any_unfolded), ..Folding::default() };
}

/// Explains the cell or closes the explanation. A row that only groups others is folded instead.
pub fn open(model: &mut Model, effects: &mut Effects) {
    let is_section = pane::selected(model).is_some_and(|at| at.row.kind == HeadingKind::Section);
    let pane = current_mut(model);
    if is_section && !pane.is_explaining {
        return fold(model, effects);
    }
    pane.is_explaining = !pane.is_explaining;
}

/// Asks for a place, or removes the limit to a place.
pub fn limit_to_place(model: &mut Model, _: &mut Effects) {
    if current_mut(model).options.place.take().is_none() {
        Form::new("Limit the matrix to a place", "", &[(fields::PLACE, "")], set_place)
            .reopen(model);
    }
}

fn set_place(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let text = form.text(0);
    if text.is_empty() || text.eq_ignore_ascii_case("org") {
        return Ok(());
    }
    text.parse::<PlaceName>().map_err(|error| format!("Place: {error}"))?;

    lookup::submit(model, form, Name::Place(text.to_owned()), on_place_resolved);
    Ok(())
}

fn on_place_resolved(model: &mut Model, _: &Form, id: String) -> Result<(), String> {
    let place = id.parse::<Place>()?;
    let named = suggest::loaded(model).filter_map(named_place).find(|named| named.place == place);
    let named = named.unwrap_or_else(|| NamedPlace { name: place.code().to_string(), place });
    current_mut(model).options.place = Some(named);
    Ok(())
}

pub fn has_stores(model: &Model) -> Result<(), &'static str> {
    pane::kind(model).class().map(|_| ()).ok_or("only access groups have stores")
}

/// Asks for a selector of the stores whose access groups are shown.
pub fn limit_to_stores(model: &mut Model, _: &mut Effects) {
    let selector = current(model).options.stores.clone().unwrap_or_default();
    let note = "Only the access groups of these stores are shown.";
    let lines = [(fields::STORE_SELECTOR, selector.as_str())];
    Form::new("Limit the matrix to some stores", note, &lines, set_stores).reopen(model);
}

fn set_stores(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let selector = Some(form.text(0)).filter(|text| !text.is_empty());
    current_mut(model).options.stores = selector.map(str::to_owned);
    Ok(())
}

fn named_place(item: &Item) -> Option<NamedPlace> {
    let (place, name) = match item {
        Item::Zone { zone, .. } => (Place::Zone(zone.code.clone()), &zone.name),
        Item::Concept { concept, .. } => (Place::Concept(concept.code.clone()), &concept.name),
        Item::Store { store, .. } => (Place::Store(store.code.clone()), &store.name),
        _ => return None,
    };
    Some(NamedPlace { place, name: name.to_string() })
}

/// Asks for the state to compare with, and suggests the one before the columns' last change.
pub fn compare_with_earlier(model: &mut Model, _: &mut Effects) {
    let pane = current(model);
    let columns = pane.loaded.iter().flat_map(|loaded| &loaded.window.columns);
    let last_change = columns.filter_map(|column| column.revision).max().unwrap_or(model.revision);
    let suggested = match pane.options.earlier {
        Some(Earlier::Revision(revision)) => revision,
        Some(Earlier::Time(_)) | None => Revision(last_change.0.saturating_sub(1).max(1)),
    };

    let note = "Enter a revision (r42), a date (2026-05-01, last monday) or an age (7d). Leave \
                the line empty to stop comparing.";
    let lines = [(COMPARE_WITH, &*format!("r{suggested}"))];
    Form::new("Compare with an earlier state", note, &lines, set_earlier).reopen(model);
}

fn set_earlier(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let text = form.text(0);
    let earlier = if text.is_empty() { None } else { Some(parse_earlier(model, text)?) };

    model.requests.forget(QueryKey::Data(model.view, REVISION));
    current_mut(model).options.earlier = earlier;
    Ok(())
}

/// Parses a revision, with or without its `r`, or else a time in the past.
pub fn parse_earlier(model: &Model, text: &str) -> Result<Earlier, String> {
    let Ok(revision) = text.strip_prefix('r').unwrap_or(text).parse().map(Revision) else {
        return Ok(Earlier::Time(parse_past(text)?.in_utc(Tick(model.wall_ms))?));
    };

    let latest = model.revision;
    if revision > latest || revision == Revision(0) {
        return Err(format!("revision {revision} does not exist: enter one from r1 to r{latest}"));
    }
    Ok(Earlier::Revision(revision))
}

/// The query for the revision at the time that the user entered.
pub fn revision_query(model: &Model) -> Option<Query> {
    let Some(Earlier::Time(time)) = current(model).options.earlier else { return None };
    let read = Read::RevisionAt(RevisionAtRequest { org: model.org.clone(), time });
    Some(Query::read(QueryKey::Data(model.view, REVISION), read, Fresh::Once))
}

pub fn on_revision(model: &mut Model, view: View, result: Result<Response, CallError>) {
    let earlier = &mut model.matrices.panes.entry(view).or_default().options.earlier;
    if !matches!(earlier, Some(Earlier::Time(_))) {
        return;
    }

    match result {
        Ok(Response::RevisionAt(reply)) => *earlier = Some(Earlier::Revision(reply.revision)),
        Ok(_) => {}
        Err(error) => {
            *earlier = None;
            model.notify(Tone::Bad, format!("cannot compare: {error}"));
        }
    }
}

/// Whether any option hides rows or columns, or adds marks.
pub fn is_restricted(options: &Options) -> bool {
    !options.column_filter.is_empty()
        || options.granted_only == Some(true)
        || options.differences_only
        || options.place.is_some()
        || options.stores.is_some()
        || options.earlier.is_some()
        || options.marks_unused
}

/// Handles Esc: closes the explanation, ends a selection, or resets the options once the row filter
/// is gone. Returns false if there was nothing to close.
pub fn close(model: &mut Model) -> bool {
    let has_row_filter = !model.filter_text(model.view).is_empty();
    // The grants of one permission set are always edited action by action.
    let can_leave_actions = model.view != View::Grants;
    let pane = current_mut(model);
    if std::mem::take(&mut pane.is_explaining)
        || pane.range_start.take().is_some()
        || pane.action.take_if(|_| can_leave_actions).is_some()
    {
        return true;
    }

    if has_row_filter || !is_restricted(&pane.options) {
        return false;
    }
    let Options { variant, folding, .. } = std::mem::take(&mut pane.options);
    pane.options = Options { variant, folding, ..Options::default() };
    true
}
