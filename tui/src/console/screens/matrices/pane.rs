//! The state of one matrix screen: its options, its cursor, and the window of the matrix that is
//! loaded around the cursor.
//!
//! Positions, spans and filters refer to the screen. In a transposed matrix, they are swapped for
//! the request and for the window, but a [`Located`] cell keeps the axes of its [`MatrixKind`].

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::permission::Action;
use bailiwick_policy::report::matrix::{
    Folding, Heading, MatrixCell, MatrixKind, MatrixQuery, MatrixWindow, NamedPlace, Span,
};
use bailiwick_rpc::api::{MatrixReply, MatrixRequest};

use super::{WINDOW, cells, current, current_mut, draw, variants};
use crate::console::effect::Effects;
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
    /// Whether the user has swapped the axes that the screen starts with.
    is_swapped: bool,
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
    /// `None` until the user chooses: see [`is_granted_only`].
    pub granted_only: Option<bool>,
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
    is_transposed: bool,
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

impl Pane {
    /// Users run down the screen at first, as they are many.
    fn is_transposed(&self, view: View) -> bool {
        self.is_swapped != (view == View::UserMatrix)
    }
}

impl Loaded {
    pub fn kind(&self) -> MatrixKind {
        self.request.query.kind
    }

    /// Converts between positions on the screen and in the window.
    fn orient(&self, at: Point) -> Point {
        if self.is_transposed { Point { row: at.column, column: at.row } } else { at }
    }

    pub fn total(&self) -> Point {
        self.orient(Point { row: self.window.row_total, column: self.window.column_total })
    }

    /// The titles of the screen's rows and columns.
    pub fn titles(&self) -> [&'static str; 2] {
        swapped(self.is_transposed, [self.kind().rows_title(), self.kind().columns_title()])
    }

    fn filters(&self) -> [&str; 2] {
        swapped(
            self.is_transposed,
            [&self.request.query.row_filter, &self.request.query.column_filter],
        )
    }

    /// The loaded headings of the screen's rows and columns, each with the index of the first.
    pub fn headings(&self) -> [(usize, Vec<&Heading>); 2] {
        let rows =
            (self.window.row_offset, self.window.rows.iter().map(|row| &row.heading).collect());
        swapped(
            self.is_transposed,
            [rows, (self.window.column_offset, self.window.columns.iter().collect())],
        )
    }

    fn heading(&self, is_window_row: bool, at: usize) -> Option<&Heading> {
        if is_window_row {
            Some(&self.window.rows.get(at.checked_sub(self.window.row_offset)?)?.heading)
        } else {
            self.window.columns.get(at.checked_sub(self.window.column_offset)?)
        }
    }

    pub fn row(&self, row: usize) -> Option<&Heading> {
        self.heading(!self.is_transposed, row)
    }

    pub fn column(&self, column: usize) -> Option<&Heading> {
        self.heading(self.is_transposed, column)
    }

    pub fn cell(&self, at: Point) -> Option<Located<'_>> {
        let at = self.orient(at);
        let row = self.window.rows.get(at.row.checked_sub(self.window.row_offset)?)?;
        let cell = row.cells.get(at.column.checked_sub(self.window.column_offset)?)?;
        Some(Located {
            kind: self.kind(),
            row: &row.heading,
            column: self.heading(false, at.column)?,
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
}

/// The index of a heading, or of its parent if the heading is now hidden.
fn find((first, headings): &(usize, Vec<&Heading>), wanted: &Heading) -> Option<usize> {
    let is_parent = |it: &&Heading| it.children > 0 && Some(&it.id) == wanted.parent.as_ref();
    let found = headings.iter().position(|it| (it.kind, &it.id) == (wanted.kind, &wanted.id));
    Some(first + found.or_else(|| headings.iter().position(is_parent))?)
}

pub fn swapped<T>(is_swapped: bool, [one, other]: [T; 2]) -> [T; 2] {
    if is_swapped { [other, one] } else { [one, other] }
}

/// Whether the columns of the matrix run down the screen.
pub fn is_transposed(model: &Model) -> bool {
    current(model).is_transposed(model.view)
}

/// The titles of the screen's rows and columns.
pub fn titles(model: &Model) -> [&'static str; 2] {
    swapped(is_transposed(model), [kind(model).rows_title(), kind(model).columns_title()])
}

/// Swaps the rows and the columns, with their filters. The cursor stays on its cell.
pub fn transpose(model: &mut Model, _: &mut Effects) {
    let (rows, cursor) = (model.filter_text(model.view).to_owned(), viewport(model).cursor);
    let pane = current_mut(model);
    let columns = std::mem::replace(&mut pane.options.column_filter, rows.clone());
    *pane = Pane {
        options: std::mem::take(&mut pane.options),
        is_swapped: !pane.is_swapped,
        column: cursor.row,
        first: Point { row: cursor.column, column: cursor.row },
        filters: [columns.clone(), rows],
        ..Pane::default()
    };
    model.requests.forget(QueryKey::Data(model.view, WINDOW));
    model.set_filter(model.view, &columns);
    model.cursors.entry(model.view).or_default().at = cursor.column;
}

/// The matrix that the variant switch selects.
pub fn kind(model: &Model) -> MatrixKind {
    let variant = variants(model.view).get(current(model).options.variant);
    variant.map(|(_, kind)| *kind).unwrap_or_default()
}

/// Whether rows and columns without a grant are hidden. Sets, controls and roles grant few of their
/// many rows, so that is their default, unless a filter asks for certain rows.
pub fn is_granted_only(model: &Model) -> bool {
    let is_sparse = matches!(model.view, View::SetMatrix | View::ControlMatrix | View::RoleMatrix);
    let by_default = is_sparse && model.filter_text(model.view).is_empty();
    current(model).options.granted_only.unwrap_or(by_default)
}

/// The folding to request. Few sub-modules fit beside the users, so their effective rights start
/// with the summaries of the modules, unless a filter asks for certain ones.
fn folding(model: &Model, row_filter: &str) -> Folding {
    let mut folding = current(model).options.folding.clone();
    if kind(model) == MatrixKind::UsersModules && row_filter.is_empty() {
        folding.all.get_or_insert(true);
    }
    folding
}

pub fn window_request(model: &Model) -> MatrixRequest {
    let Pane { options, spans, .. } = current(model);
    let [rows, columns] = swapped(is_transposed(model), *spans);
    let [row_filter, column_filter] =
        swapped(is_transposed(model), [model.filter_text(model.view), &options.column_filter]);
    let query = MatrixQuery {
        kind: kind(model),
        rows,
        columns,
        row_filter: row_filter.to_owned(),
        column_filter: column_filter.to_owned(),
        folding: folding(model, row_filter),
        granted_only: is_granted_only(model),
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
    let is_effective = kind(model) == MatrixKind::UsersModules;
    let is_transposed = is_transposed(model);
    let pane = current_mut(model);
    let columns = pane.options.column_filter.clone();
    let [old_rows, old_columns] = &pane.filters;
    let (rows_changed, columns_changed) = (rows != *old_rows, columns != *old_columns);
    let modules_changed = if is_transposed { columns_changed } else { rows_changed };
    if is_effective && modules_changed {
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
    let is_transposed = pane.is_transposed(view);
    let row = &mut model.cursors.entry(view).or_default().at;
    let mut new = Loaded {
        request: request.clone(),
        window: reply.window,
        is_transposed,
        extent: Extent::default(),
    };
    let old = pane.loaded.take();
    if let Some(old) = &old {
        let selected = (old.row(*row), old.column(pane.column));
        let cursors = [(row, selected.0), (&mut pane.column, selected.1)];
        let titles = old.titles().into_iter().zip(new.titles());
        let filters = old.filters().into_iter().zip(new.filters());
        for ((((cursor, heading), headings), titles), filters) in
            cursors.into_iter().zip(new.headings()).zip(titles).zip(filters)
        {
            if titles.0 != titles.1 {
                *cursor = 0;
            } else if filters.0 == filters.1 {
                *cursor = heading.and_then(|heading| find(&headings, heading)).unwrap_or(*cursor);
            }
        }
    }
    match old.filter(|old| old.is_part_of(request) && old.total() == new.total()) {
        Some(old) => new.extent = old.extent,
        None => (pane.range_start, pane.is_tight) = (None, false),
    }
    new.extent = cells::measure(new.extent, &new);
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
