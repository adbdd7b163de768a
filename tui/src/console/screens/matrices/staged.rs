//! Staged cells: a matrix of only the rows and columns that the draft changes, including new ones.
//! Each cell shows the value in the policy, and the staged one.

use std::collections::BTreeMap;

use bailiwick_policy::matrix_cells::{Column, Row, Value};
use bailiwick_policy::report::matrix::{Heading, HeadingKind};
use ratatui::text::Span;

use super::draft::{self, StagedCell};
use super::{cells, describe, edit, grants, key_of};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::console::widgets::grid::{
    ColumnHeader, Extent, Geometry, Grid, GridCell, Point, RowHeader, RowKind, Source, Viewport,
};

/// The width of two values with an arrow between them, for actions and for anything else.
const ACTIONS_WIDTH: u16 = 13;
const VALUES_WIDTH: u16 = 7;

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct StagedCells {
    /// The screen that this one was opened from.
    pub origin: View,
    rows: Vec<(Row, String)>,
    columns: Vec<Column>,
    extent: Extent,
    viewport: Viewport,
}

pub static SCREEN: Screen = Screen {
    title: "Staged cells",
    parent: |model| Some(model.matrices.staged.origin),
    keys: KEYS,
    refresh_derived: |model| model.matrices.staged.viewport = layout(model, model.body()).1,
    focus: |model| Focus::Rows(model.matrices.staged.rows.len()),
    open: |model, _| open(model, model.view),
    sideways: |model, is_right| {
        let column = &mut model.matrices.staged.viewport.cursor.column;
        *column = column.saturating_add_signed(if is_right { 1 } else { -1 });
    },
    draw,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("unstage", "u backspace", "Unstage", "Unstage the cell", unstage)
        .when(|model| draft::check_unsent(model).and(selected(model).map(drop))),
    Binding::change("overwrite", "o", "Overwrite", "Overwrite the conflicting change", overwrite)
        .when(|model| {
            let (_, _, cell) = draft::check_unsent(model).and(selected(model))?;
            if cell.is_conflict { Ok(()) } else { Err("the cell has no conflict") }
        }),
    Binding::change(
        "overwrite-all",
        "*",
        "Overwrite all",
        "Overwrite all conflicts",
        |model, _| draft::overwrite_all(model),
    )
    .when(|model| match model.matrices.draft.conflict_count() {
        0 => Err("no cell has a conflict"),
        _ => draft::check_unsent(model),
    }),
    Binding::new("open", "enter", "Grants", "Open all grants of the column", |model, _| {
        if let Some(column) = selected_bundle(model) {
            grants::open(model, column);
        }
    })
    .when(|model| selected_bundle(model).map(drop).ok_or("the column has no grants of its own")),
    Binding::new("unstage-all", "U", "Unstage all", "Unstage all cells", edit::unstage_all)
        .when(edit::has_staged),
];

/// Opens the screen on the first conflict, or else on the first cell.
pub fn open(model: &mut Model, origin: View) {
    if origin != View::StagedCells {
        model.matrices.staged.origin = origin;
    }
    go(model, View::StagedCells);

    rebuild(model);
    if !select_first(model, |cell| cell.is_conflict) {
        select_first(model, StagedCell::is_change);
    }
}

/// Lists the rows and columns again, after a change of the draft.
pub fn rebuild(model: &mut Model) {
    let draft = &model.matrices.draft;
    let mut rows =
        BTreeMap::from_iter(draft.scopes.iter().map(|id| (Row::Scope(id.clone()), id.to_string())));
    rows.extend(draft.changes().map(|(_, row, cell)| (row.clone(), cell.row_name.clone())));
    let has_actions = rows.keys().any(|row| matches!(row, Row::Module(_)));

    model.matrices.staged.columns = draft.columns.keys().cloned().collect();
    model.matrices.staged.rows = rows.into_iter().collect();

    let mut extent = Extent::of_headers(&Cells(model), total(model));
    extent.fit_value(if has_actions { ACTIONS_WIDTH } else { VALUES_WIDTH });
    model.matrices.staged.extent = extent;
}

/// Moves the cursor to the first cell that satisfies a condition. Returns whether there is one.
fn select_first(model: &mut Model, is_wanted: fn(&StagedCell) -> bool) -> bool {
    let StagedCells { rows, .. } = &model.matrices.staged;
    let found = model.matrices.draft.columns.values().enumerate().find_map(|(column, staged)| {
        let (row, _) = staged.cells.iter().find(|(_, cell)| cell.is_change() && is_wanted(cell))?;
        Some(Point { row: rows.iter().position(|(other, _)| other == row)?, column })
    });

    if let Some(at) = found {
        model.matrices.staged.viewport.cursor = at;
        model.cursors.entry(View::StagedCells).or_default().at = at.row;
    }
    found.is_some()
}

fn cell_at(model: &Model, at: Point) -> Option<(&Column, &Row, &StagedCell)> {
    let column = model.matrices.staged.columns.get(at.column)?;
    let (row, _) = model.matrices.staged.rows.get(at.row)?;
    let cell = model.matrices.draft.columns.get(column)?.cells.get(row)?;
    cell.is_change().then_some((column, row, cell))
}

fn selected(model: &Model) -> Result<(&Column, &Row, &StagedCell), &'static str> {
    cell_at(model, layout(model, model.body()).1.cursor).ok_or("the cell is not staged")
}

fn selected_bundle(model: &Model) -> Option<Column> {
    let StagedCells { columns, viewport, .. } = &model.matrices.staged;
    columns.get(viewport.cursor.column).filter(|column| grants::kind_of(column).is_some()).cloned()
}

fn unstage(model: &mut Model, _: &mut Effects) {
    let Ok((column, row, cell)) = selected(model) else { return };
    // The conflicting cells of one grant are only valid together.
    let row = if cell.is_conflict { cell.unit.clone() } else { row.clone() };
    let column = column.clone();

    model.matrices.draft.remove(&column, &row);
    rebuild(model);
    select_first(model, |cell| cell.is_conflict);
}

fn overwrite(model: &mut Model, _: &mut Effects) {
    let Ok((column, _, cell)) = selected(model) else { return };
    let unit = cell.unit.clone();
    let column = column.clone();

    model.matrices.draft.overwrite(Some((&column, &unit)));
    select_first(model, |cell| cell.is_conflict);
}

fn total(model: &Model) -> Point {
    let StagedCells { rows, columns, .. } = &model.matrices.staged;
    Point { row: rows.len(), column: columns.len() }
}

/// Splits the screen into the title, the grid, the detail line and the legend.
fn split(area: Rect) -> [Rect; 4] {
    let line = Constraint::Length(1);
    Layout::vertical([line, Constraint::Min(0), line, line]).areas(area)
}

fn layout(model: &Model, area: Rect) -> (Geometry, Viewport) {
    let StagedCells { extent, viewport: Viewport { cursor, first }, .. } = model.matrices.staged;
    let [_, grid, ..] = split(area);
    let geometry = Geometry::new(grid, total(model), extent);

    let cursor = Point { row: model.cursor(View::StagedCells).at, ..cursor };
    (geometry, geometry.follow(Viewport { cursor, first }))
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let draft = &model.matrices.draft;
    if draft.is_empty() {
        let hint = "Edit a matrix, or press i there to import a file.";
        return canvas.centered(area, "No cells are staged", theme.text, hint);
    }

    let [title, _, detail, legend] = split(area).map(|part| padded(part, 1));
    canvas.lines(title, &[(describe::draft(draft), theme.title)]);

    let (geometry, viewport) = layout(model, area);
    Grid { source: &Cells(model), geometry, viewport, corner: "Now → staged", unit: "" }
        .draw(canvas);
    canvas.lines(detail, selected_line(model).as_slice());

    let [keep, overwrite] = ["unstage", "overwrite"].map(|action| key_of(model, action));
    let text = match draft.conflict_count() {
        0 => "A blank cell stays as it is.".to_owned(),
        _ => format!(
            "▲ conflict, left out of the change: {keep} keeps theirs, {overwrite} overwrites it"
        ),
    };
    canvas.lines(legend, &[(text, theme.dim)]);
}

/// Describes the cell under the cursor.
fn selected_line(model: &Model) -> Option<TextLine> {
    let (column, row, cell) = selected(model).ok()?;
    let column = &model.matrices.draft.columns.get(column)?.name;
    let now = cell.seen.map(|seen| format!("{} now, ", row.describe(seen))).unwrap_or_default();
    let text = format!("{column} × {}: {now}{} staged", cell.row_name, row.describe(cell.value));

    Some(if cell.is_conflict {
        (format!("▲ {text}"), model.theme.warn)
    } else {
        (text, model.theme.text)
    })
}

struct Cells<'a>(&'a Model);

impl Source for Cells<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let Self(model) = self;
        let column = model.matrices.staged.columns.get(column)?;
        let name = model.matrices.draft.columns.get(column)?.name.clone();
        let note = if matches!(column, Column::New(..)) { "new" } else { "" };
        Some(ColumnHeader { name, note: note.to_owned(), style: model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let Self(model) = self;
        let (row, name) = model.matrices.staged.rows.get(row)?;
        let is_new = matches!(row, Row::Scope(id) if model.matrices.draft.scopes.contains(id));
        let note = if is_new { "new" } else { "" }.to_owned();
        Some(RowHeader { name: name.clone(), note, kind: RowKind::Plain, style: model.theme.text })
    }

    fn cell(&self, at: Point) -> Option<GridCell> {
        let Self(model) = self;
        let theme = &model.theme;
        let (_, row, cell) = cell_at(model, at)?;

        let is_resource = matches!(row, Row::Resource(..));
        let kind = if is_resource { HeadingKind::Resource } else { HeadingKind::default() };
        let heading = Heading { kind, ..Heading::default() };
        let signs = |value: Value| cells::signs(theme, &heading, row.access(value));

        let mut value = cell.seen.map(signs).unwrap_or_default();
        value.push(Span::styled(" → ", theme.dim));
        value.extend(signs(cell.value).into_iter().map(|span| span.patch_style(theme.changed)));
        let before = cell.is_conflict.then(|| Span::styled("▲", theme.warn));
        Some(GridCell { value, before, ..GridCell::default() })
    }
}
