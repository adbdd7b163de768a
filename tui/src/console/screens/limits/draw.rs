//! Draws the matrix of limits, and the selected limit in full below it.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::impact::among;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight};
use ratatui::text::Span;

use super::{MATRIX, Selection, matrix, selected, viewport};
use crate::console::abilities;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::screens::rules;
use crate::console::widgets::canvas::width;
use crate::console::widgets::grid::{
    ColumnHeader, Extent, Geometry, Grid, GridCell, Point, RowHeader, RowKind, Source, Viewport,
    shorten,
};
use crate::limit_table::{find_place, granted_at};
use crate::sentence::capitalised;
use crate::time::describe_end;

const DETAIL_LINES: u16 = 4;
/// A longer limit is shortened in its cell.
const CELL_WIDTH_MAX: u16 = 20;

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let [title, grid, details] = split(area);
    let heading = "Actions and places × User groups".to_owned();
    canvas.lines(padded(title, 1), &[(heading, model.theme.title)]);

    let Some(source) = Cells::new(model) else { return draw_empty(model, canvas, grid) };

    // The details follow a short matrix directly.
    let needed = u16::try_from(source.geometry(grid).full_height()).unwrap_or(u16::MAX);
    let grid = Rect { height: grid.height.min(needed), ..grid };
    let geometry = source.geometry(grid);
    let viewport = geometry.follow(viewport(model));
    Grid { source: &source, geometry, viewport, corner: "Action", unit: "" }.draw(canvas);

    let details = padded(Rect { y: grid.bottom(), ..details }, 1);
    canvas.lines(details, &folded(detail_lines(model, source.matrix), details.width.into()));
}

fn draw_empty(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let can_create = !model.read_only && abilities::allows(model, View::LimitMatrix, "new");
    let hint = if can_create {
        "Press n to create a rule, such as: cashiers may refund up to 50."
    } else {
        "No user group has a rule that is in force."
    };

    let is_filtered = !model.filter_text(View::LimitMatrix).is_empty();
    absent(canvas, area, &model.load(MATRIX), is_filtered, model.none(("No limits", hint)));
}

/// The viewport, scrolled so that the cursor is visible.
pub(super) fn follow_cursor(model: &Model) -> Viewport {
    let Some(source) = Cells::new(model) else { return Viewport::default() };
    let [_, grid, _] = split(model.body());
    source.geometry(grid).follow(viewport(model))
}

pub(super) fn measure(model: &Model) -> Extent {
    let Some(source) = Cells::new(model) else { return Extent::default() };
    let mut extent = Extent::of_headers(&source, source.total());
    for cell in model.limits.lines.iter().flat_map(|line| &line.cells).flatten() {
        extent.fit_value(width(&cell.text).min(CELL_WIDTH_MAX));
    }
    extent
}

/// Splits the screen into the title, the grid and the details.
fn split(area: Rect) -> [Rect; 3] {
    let details = Constraint::Length(DETAIL_LINES.min(area.height / 4));
    Layout::vertical([Constraint::Length(1), Constraint::Min(0), details]).areas(area)
}

fn detail_lines(model: &Model, matrix: &ActionMatrix) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines = Vec::new();
    if let Some(selection) = selected(model) {
        let limit = selection.right.words();
        lines.push((format!("{}: {}", selection.describe(), limit.headline()), theme.text));

        let rest = Vec::from_iter(limit.rest());
        if !rest.is_empty() {
            lines.push((format!("Also: {}", rest.join(" · ")), theme.text));
        }
        lines.push((describe_origin(model, matrix, &selection), theme.dim));
    } else {
        lines.push(("· not granted   ( ) inherited from a wider place".to_owned(), theme.dim));
    }

    let dormant = &matrix.dormant_rules;
    if !dormant.is_empty() {
        let rules = among(dormant, dormant.len() as u64);
        lines.push((format!("Not in force now: {rules}"), theme.dim));
    }
    lines
}

/// Names the rule or the row behind a cell, with its places and its end.
fn describe_origin(model: &Model, matrix: &ActionMatrix, selection: &Selection) -> String {
    let right = &selection.right;
    let source = match right.written_rule() {
        Some(rule) if right.limit_of.is_some() => format!("Local limit of rule {rule}"),
        Some(rule) => format!("Rule {rule}"),
        None => describe_row(matrix, selection),
    };

    let mut text = format!("{source} · {}", place_names(matrix, granted_at(right)));
    let except = written_exceptions(model, right);
    if !except.is_empty() {
        text += &format!(" except {}", place_names(matrix, &except));
    }
    if let Some(end) = right.bounds.not_after {
        text += &format!(" · until {}", describe_end(end, Tick(model.wall_ms)));
    }
    text
}

/// The exceptions of a right, without the places that are excepted only because they have a local
/// limit.
fn written_exceptions(model: &Model, right: &ActionRight) -> Vec<Place> {
    let written = rules::written(model);
    let rule = written.iter().find(|written| Some(&written.rule.id) == right.written_rule());
    let limited = rule.map(|rule| rule.limits.places()).unwrap_or_default();

    right.except.iter().filter(|place| !limited.contains(place)).cloned().collect()
}

/// Names a row of an action table, and the other groups that an edit of it would affect.
fn describe_row(matrix: &ActionMatrix, Selection { group, right, .. }: &Selection) -> String {
    let is_same_row = |other: &ActionRight| other.entity == right.entity && other.row == right.row;
    let others = matrix.groups.iter().filter(|other| other.id != *group);
    let sharing = others.filter(|other| other.rights.iter().any(is_same_row));
    let names = Vec::from_iter(sharing.map(|other| other.name.as_str()));

    let row = format!("Action table row {}", right.row);
    if names.is_empty() { row } else { format!("{row}, shared with {}", names.join(", ")) }
}

fn place_names(matrix: &ActionMatrix, places: &[Place]) -> String {
    let names = Vec::from_iter(places.iter().map(|place| find_place(matrix, place).name));
    among(&names, names.len() as u64)
}

struct Cells<'a> {
    model: &'a Model,
    matrix: &'a ActionMatrix,
}

impl<'a> Cells<'a> {
    fn new(model: &'a Model) -> Option<Self> {
        let matrix = matrix(model, MATRIX).filter(|_| !model.limits.lines.is_empty())?;
        Some(Self { model, matrix })
    }

    fn total(&self) -> Point {
        Point { row: self.model.limits.lines.len(), column: self.matrix.groups.len() }
    }

    fn geometry(&self, area: Rect) -> Geometry {
        Geometry::new(area, self.total(), self.model.limits.extent)
    }
}

impl Source for Cells<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let name = self.matrix.groups.get(column)?.name.clone();
        Some(ColumnHeader { name, note: String::new(), style: self.model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let theme = &self.model.theme;
        let line = self.model.limits.lines.get(row)?;
        let (entity, action) = &line.action;

        let (name, kind, style) = if line.is_alternative {
            ("  or".to_owned(), RowKind::Member, theme.dim)
        } else if line.place.place == Place::Org {
            (capitalised(&format!("{action} {entity}")), RowKind::Plain, theme.title)
        } else {
            (line.place.name.clone(), RowKind::Member, theme.text)
        };
        Some(RowHeader { name, note: String::new(), kind, style })
    }

    fn cell(&self, Point { row, column }: Point) -> Option<GridCell> {
        let theme = &self.model.theme;
        let line = self.model.limits.lines.get(row)?;
        let Some(cell) = line.cells.get(column)? else {
            let value = vec![Span::styled("·", theme.dim)];
            return Some(GridCell { value, ..GridCell::default() });
        };

        let right = self.matrix.groups.get(column)?.rights.get(cell.right)?;
        let is_set_here = granted_at(right).contains(&line.place.place);
        let style = if is_set_here { theme.accent } else { theme.dim };
        Some(GridCell {
            value: vec![Span::styled(shorten(&cell.text, CELL_WIDTH_MAX), style)],
            ..GridCell::default()
        })
    }
}
