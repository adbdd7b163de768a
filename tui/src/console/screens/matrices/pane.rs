//! The state of one matrix screen: its options, its cursor, and the window of the matrix that is
//! loaded around the cursor.
//!
//! Positions, spans and filters refer to the screen. In a transposed matrix, they are swapped for
//! the request and for the window, but a [`Located`] cell keeps the axes of its [`MatrixKind`].

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::matrix_cells::{Column, Row, Value};
use bailiwick_policy::permission::Action;
use bailiwick_policy::report::matrix::{
    Access, Folding, Heading, HeadingKind, InactiveReason, MatrixCell, MatrixKind, MatrixQuery,
    MatrixWindow, NamedPlace, Span,
};
use bailiwick_rpc::api::{MatrixReply, MatrixRequest};

use super::{WINDOW, cells, current, current_mut, draft, draw, grants, variants};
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
    /// The top left cell on the screen.
    first: Point,
    /// The rows and columns that are requested.
    spans: [Span; 2],
    /// Whether a node cut the window short, so that it is now requested without margins.
    omits_margins: bool,
    /// The row and column filters to which the cursor's position applies.
    filters: [String; 2],
    /// The row that the cursor was on when the filter of one bundle's grants was cleared.
    sought: Option<Heading>,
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
    pub marks_unused: bool,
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
    pub revision: Revision,
    /// The column that the first heading stands for, if that column is only staged.
    new_column: Option<Column>,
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
    new_column: Option<&'a Column>,
}

impl Located<'_> {
    pub fn column_id(self) -> Option<Column> {
        self.new_column.cloned().or_else(|| Column::of_heading(self.column.kind, &self.column.id))
    }

    /// `None` for a row that summarises others, or that follows from them.
    pub fn row_id(self) -> Option<Row> {
        Row::of_heading(self.kind, self.row.kind, &self.row.id)
    }

    /// The resource of an endpoint, or else the row itself.
    pub fn unit(self) -> Option<Row> {
        match (self.row.kind, &self.row.parent) {
            (HeadingKind::Endpoint, Some(resource)) => {
                Row::of_heading(self.kind, HeadingKind::Resource, resource)
            }
            _ => self.row_id(),
        }
    }

    /// What the column's object itself grants in the cell.
    pub fn committed(self) -> Value {
        let sources = &self.cell.value.sources;
        match self.cell.value.access {
            Access::Levels(levels) => levels.into(),
            Access::Actions(actions) => actions.into(),
            Access::Held => Value::HELD,
            // An inactive assignment still counts, unless it is inert.
            Access::Inactive => {
                sources.iter().all(|source| source.inactive != Some(InactiveReason::Inert)).into()
            }
            Access::None | Access::Implied | Access::Summary(_) => Value::NONE,
        }
    }
}

impl Pane {
    /// The matrix of users starts transposed, because a screen has more room for rows.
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

    pub fn is_empty(&self) -> bool {
        self.window.row_total == 0 || self.window.column_total == 0
    }

    /// The titles of the screen's rows and columns.
    pub fn titles(&self) -> [&'static str; 2] {
        swapped(self.is_transposed, [self.kind().rows_title(), self.kind().columns_title()])
    }

    fn filters(&self) -> [&str; 2] {
        let query = &self.request.query;
        swapped(self.is_transposed, [&query.row_filter, &query.column_filter])
    }

    /// The loaded headings of the screen's rows and columns, each with the index of the first.
    pub fn headings(&self) -> [(usize, Vec<&Heading>); 2] {
        let window = &self.window;
        let rows = (window.row_offset, window.rows.iter().map(|row| &row.heading).collect());
        let columns = (window.column_offset, window.columns.iter().collect());
        swapped(self.is_transposed, [rows, columns])
    }

    fn window_row(&self, index: usize) -> Option<&Heading> {
        let row = self.window.rows.get(index.checked_sub(self.window.row_offset)?)?;
        Some(&row.heading)
    }

    fn window_column(&self, index: usize) -> Option<&Heading> {
        self.window.columns.get(index.checked_sub(self.window.column_offset)?)
    }

    pub fn row(&self, row: usize) -> Option<&Heading> {
        if self.is_transposed { self.window_column(row) } else { self.window_row(row) }
    }

    pub fn column(&self, column: usize) -> Option<&Heading> {
        if self.is_transposed { self.window_row(column) } else { self.window_column(column) }
    }

    pub fn cell(&self, at: Point) -> Option<Located<'_>> {
        let at = self.orient(at);
        let row = self.window.rows.get(at.row.checked_sub(self.window.row_offset)?)?;
        let cell = row.cells.get(at.column.checked_sub(self.window.column_offset)?)?;
        let column = self.window_column(at.column)?;
        let new_column = self.new_column.as_ref().filter(|_| at.column == 0);
        Some(Located { kind: self.kind(), row: &row.heading, column, cell, new_column })
    }

    /// All loaded cells.
    pub fn cells(&self) -> impl Iterator<Item = Located<'_>> {
        let [rows, columns] = self.headings().map(|(first, all)| first..first + all.len());
        let points =
            rows.flat_map(move |row| columns.clone().map(move |column| Point { row, column }));
        points.filter_map(|at| self.cell(at))
    }

    pub fn geometry(&self, area: Rect) -> Geometry {
        Geometry::new(area, self.total(), self.extent)
    }

    /// Whether the window belongs to the matrix that a request asks for: the two requests differ at
    /// most in their spans.
    fn is_part_of(&self, request: &MatrixRequest) -> bool {
        let MatrixQuery { rows, columns, .. } = self.request.query;
        let query = MatrixQuery { rows, columns, ..request.query.clone() };
        self.request == MatrixRequest { query, ..request.clone() }
    }
}

/// The index of a heading, or of its parent if the heading is now hidden.
fn find_heading((first, headings): &(usize, Vec<&Heading>), wanted: &Heading) -> Option<usize> {
    let is_same = |heading: &&Heading| heading.kind == wanted.kind && heading.id == wanted.id;
    let is_parent =
        |heading: &&Heading| heading.children > 0 && Some(&heading.id) == wanted.parent.as_ref();

    let position =
        headings.iter().position(is_same).or_else(|| headings.iter().position(is_parent))?;
    Some(first + position)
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
    let cursor = viewport(model).cursor;
    let new_column_filter = model.filter_text(model.view).to_owned();
    let pane = current_mut(model);
    let new_row_filter =
        std::mem::replace(&mut pane.options.column_filter, new_column_filter.clone());

    *pane = Pane {
        options: std::mem::take(&mut pane.options),
        is_swapped: !pane.is_swapped,
        column: cursor.row,
        first: Point { row: cursor.column, column: cursor.row },
        filters: [new_row_filter.clone(), new_column_filter],
        ..Pane::default()
    };

    model.requests.forget(QueryKey::Data(model.view, WINDOW));
    model.set_filter(model.view, &new_row_filter);
    model.cursors.entry(model.view).or_default().at = cursor.column;
}

/// The matrix that the variant switch selects.
pub fn kind(model: &Model) -> MatrixKind {
    let variant = variants(model).get(current(model).options.variant);
    variant.map(|(_, kind)| *kind).unwrap_or_default()
}

/// Whether rows and columns without a grant are hidden. Sets, controls and roles grant few of their
/// many rows, so that is their default, unless a filter asks for certain rows or the column is new.
pub fn is_granted_only(model: &Model) -> bool {
    let is_sparse = kind(model).class().is_none()
        && model.view != View::UserMatrix
        && grants::new_column(model, model.view).is_none();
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

    let mut query = MatrixQuery {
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
    if model.view == View::Grants {
        grants::select_columns(model, &mut query);
    }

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
    if fresh(model).is_some_and(Loaded::is_empty) || selected(model).is_some() {
        return None;
    }
    Some(QueryKey::Data(model.view, WINDOW))
}

/// The rows and columns that fit on the screen.
pub fn page(model: &Model) -> Point {
    let loaded = current(model).loaded.as_ref();
    loaded.map(|loaded| loaded.geometry(draw::grid_area(model)).page).unwrap_or_default()
}

pub fn move_columns(model: &mut Model, delta: isize) {
    let pane = current_mut(model);
    pane.column = pane.column.saturating_add_signed(delta);
    // The column can be clamped only once the number of columns is known.
    if let Some(total) = fresh(model).map(Loaded::total) {
        let pane = current_mut(model);
        pane.column = pane.column.min(total.column.saturating_sub(1));
    }
}

/// Moves to the next column, or to the next action within a cell.
pub fn move_sideways(model: &mut Model, is_right: bool) {
    let delta = if is_right { 1 } else { -1 };
    let Some(action) = current(model).action else { return move_columns(model, delta) };
    if let Some(next) = adjacent_action(action, delta) {
        current_mut(model).action = Some(next);
        return;
    }

    // The cursor leaves the cell, and enters the next one at its nearest action.
    let old_column = current(model).column;
    move_columns(model, delta);
    let pane = current_mut(model);
    if pane.column != old_column {
        pane.action = Some(if is_right { Action::View } else { Action::Approval });
    }
}

fn adjacent_action(action: Action, delta: isize) -> Option<Action> {
    let index = Action::ALL.iter().position(|other| *other == action).unwrap_or(0);
    Action::ALL.get(index.checked_add_signed(delta)?).copied()
}

/// Scrolls to the cursor, and moves the requested window when the screen nears its edge.
pub fn follow_cursor(model: &mut Model) {
    restart_filtered_axes(model);

    let area = draw::grid_area(model);
    let (viewport, page) = match fresh(model) {
        Some(loaded) => {
            let geometry = loaded.geometry(area);
            (geometry.follow(viewport(model)), geometry.page)
        }
        None => (viewport(model), estimate_page(area)),
    };

    let pane = current_mut(model);
    pane.column = viewport.cursor.column;
    pane.first = viewport.first;
    update_spans(pane, page);
}

/// The rows and columns that are assumed to fit until a window has arrived.
fn estimate_page(area: Rect) -> Point {
    Point {
        row: usize::from(area.height),
        column: usize::from(area.width / ASSUMED_COLUMN_WIDTH).max(1),
    }
}

/// Makes the requested spans cover the visible page, with a margin for scrolling, and the rows of
/// the selected range if one window can hold them.
fn update_spans(pane: &mut Pane, page: Point) {
    let margin = if pane.omits_margins {
        Point::default()
    } else {
        Point { row: page.row, column: page.column / 2 }
    };

    let range_row = pane.range_start.map_or(pane.first.row, |start| start.row);
    let top = pane.first.row.min(range_row);
    let height = (pane.first.row + page.row).max(range_row + 1) - top;
    let covers_range = pane.range_start.is_some()
        && !pane.omits_margins
        && height + 2 * margin.row <= PAGE_ROWS_MAX;
    let (top, height) = if covers_range { (top, height) } else { (pane.first.row, page.row) };

    let [rows, columns] = pane.spans;
    let all_rows = pane.sought.is_some().then_some(Span { offset: 0, count: PAGE_ROWS_MAX });
    pane.spans = [
        all_rows.unwrap_or_else(|| covering_span(rows, top, height, margin.row)),
        covering_span(columns, pane.first.column, page.column, margin.column),
    ];
}

/// Moves the cursor to the start of each axis whose filter has changed.
fn restart_filtered_axes(model: &mut Model) {
    let row_filter = model.filter_text(model.view).to_owned();
    let shows_effective_rights = kind(model) == MatrixKind::UsersModules;
    let is_transposed = is_transposed(model);
    let keeps_row = model.view == View::Grants && row_filter.is_empty();
    let cursor = viewport(model).cursor;
    let pane = current_mut(model);

    let [old_row_filter, old_column_filter] = &pane.filters;
    let rows_changed = row_filter != *old_row_filter;
    let columns_changed = pane.options.column_filter != *old_column_filter;
    pane.filters = [row_filter, pane.options.column_filter.clone()];

    let modules_changed = if is_transposed { columns_changed } else { rows_changed };
    if shows_effective_rights && modules_changed {
        // The default folding changes with the filter, which would invert the toggled rows.
        pane.options.folding = Folding::default();
    }

    if columns_changed {
        pane.column = 0;
        pane.first.column = 0;
    }
    if rows_changed {
        let loaded = pane.loaded.as_ref().filter(|_| keeps_row);
        pane.sought = loaded.and_then(|loaded| loaded.row(cursor.row)).cloned();
        pane.first.row = 0;
        model.cursors.remove(&model.view);
    }
}

/// Keeps a span while at least half of the margin remains on each side of the page, and otherwise
/// centres a new one on the page.
fn covering_span(span: Span, first: usize, page: usize, margin: usize) -> Span {
    let start = first.saturating_sub(margin / 2);
    let end = first + page + margin / 2;
    if span.offset <= start && end <= span.offset + span.count {
        return span;
    }
    Span { offset: first.saturating_sub(margin), count: page + 2 * margin }
}

/// Stores a window. The cursor stays on its row and column, even if their indices have changed.
pub fn on_window(model: &mut Model, view: View, request: &MatrixRequest, mut reply: MatrixReply) {
    if view == View::Grants {
        grants::arrange_columns(model, &mut reply.window);
    }

    let new_column = grants::new_column(model, view).cloned();
    let pane = model.matrices.panes.entry(view).or_default();
    let row = &mut model.cursors.entry(view).or_default().at;
    let old = pane.loaded.take();
    let mut new = Loaded {
        request: request.clone(),
        window: reply.window,
        revision: reply.revision,
        new_column,
        is_transposed: pane.is_transposed(view),
        extent: Extent::default(),
    };

    if let Some(old) = &old {
        let cursor = carry_cursor(old, &new, Point { row: *row, column: pane.column });
        *row = cursor.row;
        pane.column = cursor.column;
    }

    if let Some(sought) = pane.sought.take() {
        let [rows, _] = new.headings();
        *row = find_heading(&rows, &sought).unwrap_or(*row);
        pane.spans = Default::default();
    }

    // Within the same matrix the widths only grow, so that columns do not shift while scrolling.
    match old.filter(|old| old.is_part_of(request) && old.total() == new.total()) {
        Some(old) => new.extent = old.extent,
        None => {
            pane.range_start = None;
            pane.omits_margins = false;

            // The grants of one bundle open on a row that can be edited.
            let starts_with_section =
                new.row(0).is_some_and(|first| first.kind == HeadingKind::Section && !first.folded);
            if view == View::Grants && *row == 0 && starts_with_section {
                *row = 1;
            }
        }
    }
    new.extent = cells::measure(new.extent, &new);

    if !pane.omits_margins && is_cut_short(&new) {
        pane.omits_margins = true;
        pane.spans = Default::default();
    }

    // A matrix that is limited to a place hides the assignments elsewhere.
    let can_rebase = request.query.place.is_none() && draft::check_unsent(model).is_ok();
    if can_rebase && let Some(warning) = model.matrices.draft.rebase(&new) {
        model.notify(Tone::Warn, warning);
    }
    model.matrices.panes.entry(view).or_default().loaded = Some(new);
}

/// Finds the position in a new window that corresponds to the cursor in the old one.
fn carry_cursor(old: &Loaded, new: &Loaded, cursor: Point) -> Point {
    let [new_rows, new_columns] = new.headings();
    let row = old.row(cursor.row).and_then(|row| find_heading(&new_rows, row));
    let column = old.column(cursor.column).and_then(|column| find_heading(&new_columns, column));

    let [row_change, column_change] = axis_changes(old, new);
    Point {
        row: row_change.cursor(cursor.row, row),
        column: column_change.cursor(cursor.column, column),
    }
}

/// How the rows and the columns of the screen differ between two windows.
fn axis_changes(old: &Loaded, new: &Loaded) -> [AxisChange; 2] {
    [0, 1].map(|axis| {
        if old.titles().get(axis) != new.titles().get(axis) {
            AxisChange::OtherKind
        } else if old.filters().get(axis) != new.filters().get(axis) {
            AxisChange::OtherFilter
        } else {
            AxisChange::Same
        }
    })
}

/// How an axis of the screen differs between two windows.
enum AxisChange {
    Same,
    OtherFilter,
    /// The axis lists another kind of object.
    OtherKind,
}

impl AxisChange {
    /// The cursor's new index, given its old index and the new index of its heading.
    fn cursor(self, old_index: usize, heading_index: Option<usize>) -> usize {
        match self {
            Self::Same => heading_index.unwrap_or(old_index),
            // `restart_filtered_axes` has already moved the cursor.
            Self::OtherFilter => old_index,
            Self::OtherKind => 0,
        }
    }
}

/// Whether a window lacks requested cells because of the node's size limits.
fn is_cut_short(Loaded { request, window, .. }: &Loaded) -> bool {
    let expected = |span: Span, total: usize| span.count.min(total.saturating_sub(span.offset));
    let rows = expected(request.query.rows, window.row_total);
    let columns = expected(request.query.columns, window.column_total);
    rows > 0 && columns > 0 && (window.rows.len() < rows || window.columns.len() < columns)
}
