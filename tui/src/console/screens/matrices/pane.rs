//! The state of one matrix screen: its options, its cursor, and the window of the matrix that is
//! loaded around the cursor.

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::permission::Action;
use bailiwick_policy::report::matrix::{
    Folding, Heading, MatrixCell, MatrixKind, MatrixQuery, MatrixWindow, NamedPlace, Span,
};
use bailiwick_rpc::api::{MatrixReply, MatrixRequest};

use super::{WINDOW, cells, current, current_mut, draw, variants};
use crate::console::screens::prelude::*;
use crate::console::widgets::grid::{Extent, Geometry, Point, Viewport};

/// The assumed width of a column until the first window has arrived.
const ASSUMED_COLUMN_WIDTH: u16 = 8;

#[derive(Clone, Debug, Default)]
pub struct Pane {
    pub options: Options,
    pub loaded: Option<Loaded>,
    /// The corner of the selected range that lies opposite the cursor.
    pub range_start: Option<Point>,
    /// The action that the cursor is on, while single actions of permission sets are edited.
    pub action: Option<Action>,
    pub is_explaining: bool,
    /// The column of the cursor. Its row is in `Model::cursors`, where the global keys move it.
    column: usize,
    first: Point,
    /// The rows and columns that are requested.
    spans: [Span; 2],
    /// Whether a node cut the window short, so that it is now requested without margins.
    is_tight: bool,
    /// The row and column filters to which the cursor's position applies.
    filters: [String; 2],
}

/// What the user has chosen to see, apart from the row filter.
#[derive(Clone, Debug, Default)]
pub struct Options {
    pub variant: usize,
    pub column_filter: String,
    pub folding: Folding,
    pub granted_only: bool,
    pub differences_only: bool,
    pub place: Option<NamedPlace>,
    /// The selector of the stores whose access groups are shown.
    pub stores: Option<String>,
    pub earlier: Option<Earlier>,
}

/// The state to compare with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Earlier {
    Revision(Revision),
    /// A time whose revision is being looked up.
    Time(Tick),
}

/// A window, and the request that it answers.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub request: MatrixRequest,
    pub window: MatrixWindow,
    extent: Extent,
}

/// A cell with its headings.
#[derive(Clone, Copy)]
pub struct Located<'a> {
    pub kind: MatrixKind,
    pub row: &'a Heading,
    pub column: &'a Heading,
    pub cell: &'a MatrixCell,
}

impl Loaded {
    pub fn kind(&self) -> MatrixKind {
        self.request.query.kind
    }

    pub fn total(&self) -> Point {
        Point { row: self.window.row_total, column: self.window.column_total }
    }

    pub fn row(&self, row: usize) -> Option<&Heading> {
        Some(&self.window.rows.get(row.checked_sub(self.window.row_offset)?)?.heading)
    }

    pub fn column(&self, column: usize) -> Option<&Heading> {
        self.window.columns.get(column.checked_sub(self.window.column_offset)?)
    }

    pub fn cell(&self, at: Point) -> Option<Located<'_>> {
        let row = self.window.rows.get(at.row.checked_sub(self.window.row_offset)?)?;
        let cell = row.cells.get(at.column.checked_sub(self.window.column_offset)?)?;
        Some(Located {
            kind: self.kind(),
            row: &row.heading,
            column: self.column(at.column)?,
            cell,
        })
    }

    pub fn geometry(&self, area: Rect) -> Geometry {
        Geometry::new(area, self.total(), self.extent)
    }

    /// Whether the window belongs to the matrix that a request asks for.
    fn is_part_of(&self, request: &MatrixRequest) -> bool {
        let MatrixQuery { rows, columns, .. } = self.request.query;
        let query = MatrixQuery { rows, columns, ..request.query.clone() };
        self.request == MatrixRequest { query, ..request.clone() }
    }

    /// The index of a row, or of its parent if the row is now hidden.
    fn find_row(&self, wanted: &Heading) -> Option<usize> {
        let rows = || self.window.rows.iter().map(|row| &row.heading);
        let is_parent = |row: &Heading| row.children > 0 && Some(&row.id) == wanted.parent.as_ref();
        let found = rows().position(|row| (row.kind, &row.id) == (wanted.kind, &wanted.id));
        Some(self.window.row_offset + found.or_else(|| rows().position(is_parent))?)
    }

    fn find_column(&self, wanted: &Heading) -> Option<usize> {
        let found = self.window.columns.iter().position(|column| column.id == wanted.id)?;
        Some(self.window.column_offset + found)
    }
}

/// The matrix that the variant switch selects.
pub fn kind(model: &Model) -> MatrixKind {
    let variant = variants(model.view).get(current(model).options.variant);
    variant.map(|(_, kind)| *kind).unwrap_or_default()
}

/// The folding to request. Permission sets grant few of the many sub-modules, so their matrix
/// starts with the summaries of the modules, unless a filter asks for certain rows.
fn folding(model: &Model) -> Folding {
    let mut folding = current(model).options.folding.clone();
    if kind(model) == MatrixKind::SetsModules && model.filter_text(model.view).is_empty() {
        folding.all.get_or_insert(true);
    }
    folding
}

pub fn window_request(model: &Model) -> MatrixRequest {
    let Pane { options, spans: [rows, columns], .. } = current(model);
    let query = MatrixQuery {
        kind: kind(model),
        rows: *rows,
        columns: *columns,
        row_filter: model.filter_text(model.view).to_owned(),
        column_filter: options.column_filter.clone(),
        folding: folding(model),
        granted_only: options.granted_only,
        differences_only: options.differences_only,
        place: options.place.as_ref().map(|named| named.place.clone()),
        stores: options.stores.clone(),
        complete: false,
    };
    let compare_with = match options.earlier {
        Some(Earlier::Revision(revision)) => Some(revision),
        Some(Earlier::Time(_)) | None => None,
    };
    MatrixRequest { org: model.org.clone(), query, at: model.at(), compare_with }
}

/// The loaded window, unless it was loaded for other options or before this console's last change.
pub fn fresh(model: &Model) -> Option<&Loaded> {
    current(model).loaded.as_ref().filter(|loaded| loaded.is_part_of(&window_request(model)))
}

pub fn viewport(model: &Model) -> Viewport {
    let pane = current(model);
    let cursor = Point { row: model.cursor(model.view).at, column: pane.column };
    Viewport { cursor, first: pane.first }
}

/// The cell under the cursor, if it is loaded and up to date.
pub fn selected(model: &Model) -> Option<Located<'_>> {
    fresh(model)?.cell(viewport(model).cursor)
}

pub fn selected_ids(model: &Model) -> Option<String> {
    selected(model).map(|at| format!("{} {}", at.column.id, at.row.id))
}

pub fn focus(model: &Model) -> Focus {
    Focus::Rows(current(model).loaded.as_ref().map_or(0, |loaded| loaded.total().row))
}

/// Keys wait for the window that has the cell under the cursor.
pub fn awaits(model: &Model) -> Option<QueryKey> {
    let is_empty = |loaded: &Loaded| loaded.total().row == 0 || loaded.total().column == 0;
    if fresh(model).is_some_and(is_empty) || selected(model).is_some() {
        return None;
    }
    Some(QueryKey::Data(model.view, WINDOW))
}

/// The rows and columns that fit on the screen.
pub fn page(model: &Model) -> Point {
    let loaded = current(model).loaded.as_ref();
    loaded.map(|loaded| loaded.geometry(draw::grid_area(model)).page).unwrap_or_default()
}

pub fn move_columns(model: &mut Model, by: isize) {
    let pane = current_mut(model);
    pane.column = pane.column.saturating_add_signed(by);
    // The column can be clamped only once the number of columns is known.
    if let Some(total) = fresh(model).map(Loaded::total) {
        let pane = current_mut(model);
        pane.column = pane.column.min(total.column.saturating_sub(1));
    }
}

/// Moves to the next column, or to the next action within a cell.
pub fn move_sideways(model: &mut Model, right: bool) {
    let by = if right { 1 } else { -1 };
    let Some(action) = current(model).action else { return move_columns(model, by) };
    let at = Action::ALL.iter().position(|other| *other == action).unwrap_or(0);
    if let Some(next) = at.checked_add_signed(by).and_then(|next| Action::ALL.get(next)) {
        current_mut(model).action = Some(*next);
        return;
    }
    let before = current(model).column;
    move_columns(model, by);
    let pane = current_mut(model);
    if pane.column != before {
        pane.action = Some(if right { Action::View } else { Action::Approval });
    }
}

/// Scrolls to the cursor, and moves the requested window when the screen nears its edge.
pub fn follow_cursor(model: &mut Model) {
    restart_filtered_axes(model);
    let area = draw::grid_area(model);
    let mut viewport = viewport(model);
    let mut page = Point {
        row: usize::from(area.height),
        column: usize::from(area.width / ASSUMED_COLUMN_WIDTH).max(1),
    };
    if let Some(loaded) = fresh(model) {
        let geometry = loaded.geometry(area);
        viewport = geometry.follow(viewport);
        page = geometry.page;
    }
    let pane = current_mut(model);
    (pane.column, pane.first) = (viewport.cursor.column, viewport.first);
    let margin = if pane.is_tight {
        Point::default()
    } else {
        Point { row: page.row, column: page.column / 2 }
    };
    let [rows, columns] = pane.spans;
    pane.spans = [
        covering(rows, pane.first.row, page.row, margin.row),
        covering(columns, pane.first.column, page.column, margin.column),
    ];
}

/// Moves the cursor to the start of each axis whose filter has changed.
fn restart_filtered_axes(model: &mut Model) {
    let rows = model.filter_text(model.view).to_owned();
    let is_sets = kind(model) == MatrixKind::SetsModules;
    let pane = current_mut(model);
    let columns = pane.options.column_filter.clone();
    let [old_rows, old_columns] = &pane.filters;
    let (rows_changed, columns_changed) = (rows != *old_rows, columns != *old_columns);
    if is_sets && rows.is_empty() != old_rows.is_empty() {
        // The default folding changes with the filter, which would invert the toggled rows.
        pane.options.folding = Folding::default();
    }
    pane.filters = [rows, columns];
    if columns_changed {
        (pane.column, pane.first.column) = (0, 0);
    }
    if rows_changed {
        pane.first.row = 0;
        model.cursors.remove(&model.view);
    }
}

/// Keeps a span while at least half of the margin remains on each side of the page, and otherwise
/// centres a new one on the page.
fn covering(span: Span, first: usize, page: usize, margin: usize) -> Span {
    let (start, end) = (first.saturating_sub(margin / 2), first + page + margin / 2);
    if span.offset <= start && end <= span.offset + span.count {
        return span;
    }
    Span { offset: first.saturating_sub(margin), count: page + 2 * margin }
}

/// Stores a window. The cursor stays on its row and column, even if their indices have changed.
pub fn on_window(model: &mut Model, view: View, request: &MatrixRequest, reply: MatrixReply) {
    let pane = model.matrices.panes.entry(view).or_default();
    let row = &mut model.cursors.entry(view).or_default().at;
    let mut new =
        Loaded { request: request.clone(), window: reply.window, extent: Extent::default() };
    let old = pane.loaded.take();
    if let Some(old) = &old {
        let (before, after) = (&old.request.query, &request.query);
        if before.kind.rows_title() != after.kind.rows_title() {
            *row = 0;
        } else if before.row_filter == after.row_filter {
            *row = old.row(*row).and_then(|heading| new.find_row(heading)).unwrap_or(*row);
        }
        if before.kind.columns_title() != after.kind.columns_title() {
            pane.column = 0;
        } else if before.column_filter == after.column_filter {
            let found = old.column(pane.column).and_then(|heading| new.find_column(heading));
            pane.column = found.unwrap_or(pane.column);
        }
    }
    match old.filter(|old| old.is_part_of(request) && old.total() == new.total()) {
        Some(old) => new.extent = old.extent,
        None => (pane.range_start, pane.is_tight) = (None, false),
    }
    cells::measure(&mut new.extent, request.query.kind, &new.window);
    if !pane.is_tight && is_cut_short(&new) {
        (pane.is_tight, pane.spans) = (true, Default::default());
    }
    pane.loaded = Some(new);
}

/// Whether a window lacks requested cells because of the node's size limits.
fn is_cut_short(Loaded { request, window, .. }: &Loaded) -> bool {
    let expected = |span: Span, total: usize| span.count.min(total.saturating_sub(span.offset));
    let rows = expected(request.query.rows, window.row_total);
    let columns = expected(request.query.columns, window.column_total);
    rows > 0 && columns > 0 && (window.rows.len() < rows || window.columns.len() < columns)
}
