//! Limits: what each user group may do through rules and action tables, by place.

mod draw;
mod forms;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight, LimitPlace};
use bailiwick_rpc::call::ActionMatrixRequest;

pub use self::forms::new_rule;
use super::prelude::*;
use super::{rules, who_can};
use crate::console::effect::Effects;
use crate::console::places;
use crate::console::widgets::grid::{Extent, Point, Viewport};
use crate::limit_table::{self, Line};

const MATRIX: QueryKey = QueryKey::Data(View::LimitMatrix, 0);

const NOT_GRANTED: &str = "the group has no limit here: select one, or create a rule";

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Limits {
    lines: Vec<Line>,
    extent: Extent,
    viewport: Viewport,
    /// The filter that the lines were built for; `None` if they must be built again.
    filter: Option<String>,
    /// The cell for which a place is being picked. It is stored because the lines may change
    /// meanwhile.
    edited: Option<Selection>,
}

/// A cell that has a limit.
#[derive(Clone, Debug)]
struct Selection {
    group: String,
    group_name: String,
    right: ActionRight,
    place: LimitPlace,
}

pub static SCREEN: Screen = Screen {
    title: "Limits",
    keys: KEYS,
    age_query: Some(MATRIX),
    queries,
    respond,
    filter: Some("text in an action or a place"),
    refresh_derived,
    focus: |model| Focus::Rows(model.limits.lines.len()),
    sideways: |model, is_right| {
        let column = &mut model.limits.viewport.cursor.column;
        *column = column.saturating_add_signed(if is_right { 1 } else { -1 });
    },
    draw: draw::draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["policy", "matrix", "actions"])),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::change("edit", "e", "Edit", "Change the limit at the row's place", forms::edit)
        .when(is_editable),
    Binding::change(
        "limit-place",
        "f",
        "For a place",
        "Raise or lower the limit for one zone, store or concept",
        forms::pick_place,
    )
    .when(has_amount),
    Binding::create("new", "n", "New rule", "Create a rule", |model, _| new_rule(model)),
    Binding::new(
        "open",
        "enter",
        "Who can",
        "List who may do this at the row's place",
        open_who_can,
    )
    .when(|model| current_line(model).map(drop).ok_or("no action selected")),
    Binding::change(
        "edit-conditions",
        "E",
        "Conditions",
        "Edit the conditions of the limit, wherever it applies",
        forms::edit_conditions,
    )
    .when(is_editable),
    Binding::change(
        "remove",
        "d",
        "Delete",
        "Delete the local limit, or else the whole rule",
        forms::remove,
    )
    .when(is_rule),
    Binding::new("export", "X", "Export", "Export all limits to a CSV file", forms::export)
        .rowless(),
];

pub fn query(model: &Model, key: QueryKey) -> Query {
    let request = ActionMatrixRequest::new(model.org.clone(), model.at()).with_rules();
    Query::read(key, Read::ActionMatrix(request), Fresh::OnChange)
}

pub fn matrix(model: &Model, key: QueryKey) -> Option<&ActionMatrix> {
    let (_, Response::ActionMatrix(reply)) = model.requests.reply(key)? else { return None };
    Some(&reply.matrix)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = vec![query(model, MATRIX)];
    queries.extend(places::queries(model));

    if matrix(model, MATRIX).is_some_and(has_rules) {
        queries.push(rules::query(model));
    }
    Ok(queries)
}

fn has_rules(matrix: &ActionMatrix) -> bool {
    matrix.groups.iter().flat_map(|group| &group.rights).any(|right| right.rule.is_some())
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    keep_reply(model, key, read, result);
    model.limits.filter = None;
}

fn refresh_derived(model: &mut Model) {
    let filter = search_form(model.filter_text(View::LimitMatrix));
    if model.limits.filter.as_ref() != Some(&filter) {
        rebuild_lines(model, &filter);
        model.limits.filter = Some(filter);
    }

    model.limits.viewport = draw::follow_cursor(model);
}

/// Builds the lines. When lines first appear, the cursor moves to a cell that has a limit.
fn rebuild_lines(model: &mut Model, filter: &str) {
    let matrix = matrix(model, MATRIX).filter(|matrix| !matrix.groups.is_empty());
    let mut lines = matrix.map(limit_table::lines).unwrap_or_default();
    apply_filter(&mut lines, filter);

    if model.limits.lines.is_empty() {
        let filled = lines.first().and_then(|line| line.cells.iter().position(Option::is_some));
        model.limits.viewport.cursor.column = filled.unwrap_or(0);
    }
    model.limits.lines = lines;
    model.limits.extent = draw::measure(model);
}

/// Keeps the lines that match a filter. The line of a place means nothing without the line of its
/// action, so that one is kept too.
fn apply_filter(lines: &mut Vec<Line>, filter: &str) {
    let matching = lines.iter().filter(|line| matches_filter(line, filter));
    let actions = Vec::from_iter(matching.map(|line| line.action.clone()));

    lines.retain(|line| {
        let is_action_line = line.place.place == Place::Org;
        matches_filter(line, filter) || (is_action_line && actions.contains(&line.action))
    });
}

fn matches_filter(line: &Line, filter: &str) -> bool {
    let Line { action: (entity, action), place, .. } = line;
    has_words(&format!("{entity}/{action} {} {}", place.name, place.place), filter)
}

fn viewport(model: &Model) -> Viewport {
    let Viewport { cursor, first } = model.limits.viewport;
    Viewport { cursor: Point { row: model.cursor(View::LimitMatrix).at, ..cursor }, first }
}

fn current_line(model: &Model) -> Option<&Line> {
    model.limits.lines.get(viewport(model).cursor.row)
}

fn selected(model: &Model) -> Option<Selection> {
    let column = viewport(model).cursor.column;
    let line = current_line(model)?;
    let group = matrix(model, MATRIX)?.groups.get(column)?;
    let cell = line.cells.get(column)?.as_ref()?;

    Some(Selection {
        group: group.id.clone(),
        group_name: group.name.clone(),
        right: group.rights.get(cell.right)?.clone(),
        place: line.place.clone(),
    })
}

fn is_editable(model: &Model) -> Result<(), &'static str> {
    if selected(model).ok_or(NOT_GRANTED)?.right.is_first_match {
        return Err("this table selects rows by `when`, so it has no limits");
    }
    Ok(())
}

fn has_amount(model: &Model) -> Result<(), &'static str> {
    let right = selected(model).ok_or(NOT_GRANTED)?.right;
    limit_table::ceiling(&right)
        .map(drop)
        .ok_or("this limit has no highest amount: edit its conditions")
}

fn is_rule(model: &Model) -> Result<(), &'static str> {
    let right = selected(model).ok_or(NOT_GRANTED)?.right;
    right.rule.map(drop).ok_or("this limit is a row of an action table, not a rule")
}

fn open_who_can(model: &mut Model, _: &mut Effects) {
    let Some(Line { action: (entity, action), place, .. }) = current_line(model).cloned() else {
        return;
    };

    let resource = ActionResource::new(entity.as_str(), &action).to_string();
    let place = (place.place != Place::Org).then(|| (place.place.to_string(), place.name));
    who_can::open_for(model, action.to_string(), resource, place);
}

impl Selection {
    /// Describes the cell, as in `Cashiers may issue refund at North`.
    fn describe(&self) -> String {
        let ActionRight { entity, action, .. } = &self.right;
        let permitted = format!("{} may {action} {entity}", self.group_name);
        if self.place.place == Place::Org {
            return permitted;
        }
        format!("{permitted} at {}", self.place.name)
    }
}
