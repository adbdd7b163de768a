//! Zones × access groups: how many stores of each zone have each group. The stores that differ from
//! their zone stand out, and Enter leads to their allocation.

use bailiwick_policy::report::zone_groups::ZoneGroups;
use bailiwick_rpc::call::ZoneGroupsRequest;
use ratatui::text::Span;

use super::prelude::*;
use super::records::styled::padded;
use crate::console::effect::Effects;
use crate::console::widgets::grid::{
    ColumnHeader, Extent, Geometry, Grid, GridCell, Point, RowHeader, RowKind, Source, Viewport,
};

const COUNTS: QueryKey = QueryKey::Data(View::ZoneMatrix, 0);

pub static SCREEN: Screen = Screen {
    title: "Zones",
    keys: &[Binding::new(
        "open",
        "enter",
        "Stores",
        "List the cell's stores, to allocate them",
        list_stores,
    )
    .when(|model| selected_filter(model).map(drop).ok_or("no cell selected"))],
    age_query: Some(COUNTS),
    queries: |model| {
        let read = Read::ZoneGroups(ZoneGroupsRequest::new(model.org.clone(), model.at()));
        Ok(vec![Query::read(COUNTS, read, Fresh::OnChange)])
    },
    refresh_derived,
    focus: |model| Focus::Rows(counts(model).map_or(0, |source| source.counts.zones.len())),
    sideways: |model, right| {
        let column = &mut model.zone_groups.cursor.column;
        *column = column.saturating_add_signed(if right { 1 } else { -1 });
    },
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["access-group", "zones"])),
    ..BLANK
};

struct Counts<'a> {
    model: &'a Model,
    counts: &'a ZoneGroups,
}

fn counts(model: &Model) -> Option<Counts<'_>> {
    match model.requests.reply(COUNTS)? {
        (_, Response::ZoneGroups(reply)) => Some(Counts { model, counts: &reply.counts }),
        _ => None,
    }
}

fn viewport(model: &Model) -> Viewport {
    let Viewport { cursor, first } = model.zone_groups;
    Viewport { cursor: Point { row: model.cursor(View::ZoneMatrix).at, ..cursor }, first }
}

/// Scrolls the grid so that the cursor is visible.
fn refresh_derived(model: &mut Model) {
    if let Some(source) = counts(model) {
        let [_, grid, _, _] = split(model.body());
        model.zone_groups = source.geometry(grid).follow(viewport(model));
    }
}

fn list_stores(model: &mut Model, _: &mut Effects) {
    if let Some(filter) = selected_filter(model) {
        show_filtered(model, View::Allocate, &filter);
    }
}

/// The filter for the stores of the selected cell, or of its zone if the cell has none.
fn selected_filter(model: &Model) -> Option<String> {
    let counts = counts(model)?.counts;
    let Point { row, column } = viewport(model).cursor;
    let zone = counts.zones.get(row)?;
    let group = counts.groups.get(column)?;
    let has_stores = zone.stores.get(column).is_some_and(|stores| *stores > 0);

    let zone = zone.code.as_ref().map_or("!zone:*".to_owned(), |code| format!("zone:{code}"));
    let group = group.id.as_ref().map_or("!group:*".to_owned(), |id| format!("group:{id}"));
    Some(if has_stores { format!("{zone} {group}") } else { zone })
}

/// Splits the screen into the title, the grid, the detail line and the legend.
fn split(area: Rect) -> [Rect; 4] {
    let line = Constraint::Length(1);
    Layout::vertical([line, Constraint::Min(0), line, line]).areas(area)
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let [title, grid, detail, legend] = split(area);
    canvas.lines(padded(title, 1), &[("Zones × Access groups".to_owned(), theme.title)]);

    let Some(source) = counts(model).filter(|source| !source.counts.zones.is_empty()) else {
        return absent(canvas, grid, &model.load(COUNTS), false, model.none(("No stores", "")));
    };
    let geometry = source.geometry(grid);
    let viewport = geometry.follow(viewport(model));
    Grid { source: &source, geometry, viewport, corner: "Zones", unit: "stores" }.draw(canvas);

    if let Some(text) = describe_cell(source.counts, viewport.cursor) {
        canvas.lines(padded(detail, 1), &[(text, theme.text)]);
    }

    let meaning = Span::styled(" fewer stores than another group in the zone", theme.dim);
    canvas.spans(padded(legend, 1), vec![Span::styled("▲", theme.warn), meaning]);
}

/// Describes a cell, as in `North × Standard: 3 of 12 stores`.
fn describe_cell(counts: &ZoneGroups, Point { row, column }: Point) -> Option<String> {
    let zone = counts.zones.get(row)?;
    let group = counts.groups.get(column)?;

    let in_cell = count(zone.stores.get(column).copied().unwrap_or_default());
    let in_zone = counted(zone.stores.iter().sum(), "store");
    Some(format!("{} × {}: {in_cell} of {in_zone}", zone.name, group.name))
}

impl Counts<'_> {
    fn geometry(&self, area: Rect) -> Geometry {
        let total = Point { row: self.counts.zones.len(), column: self.counts.groups.len() };
        let mut extent = Extent::of_headers(self, total);

        // The largest group comes first, and no cell exceeds its total.
        let largest = self.counts.groups.first();
        extent.fit_value(largest.map_or(1, |group| count(group.stores).len() as u16));

        Geometry::new(area, total, extent)
    }
}

impl Source for Counts<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let group = self.counts.groups.get(column)?;
        let is_default = group.id.is_some() && group.id.as_ref() == self.model.default_group();
        let name = format!("{}{}", group.name, if is_default { " ★" } else { "" });
        Some(ColumnHeader { name, note: count(group.stores), style: self.model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let zone = self.counts.zones.get(row)?;
        let name = "  ".repeat(zone.depth) + &zone.name;
        let note = count(zone.stores.iter().sum());
        Some(RowHeader { name, note, kind: RowKind::Plain, style: self.model.theme.text })
    }

    fn cell(&self, at: Point) -> Option<GridCell> {
        let theme = &self.model.theme;
        let zone = self.counts.zones.get(at.row)?;
        let is_exception = zone.is_exception(at.column);

        let value = match *zone.stores.get(at.column)? {
            0 => Span::styled("·", theme.dim),
            stores => {
                Span::styled(count(stores), if is_exception { theme.warn } else { theme.text })
            }
        };
        let before = is_exception.then(|| Span::styled("▲", theme.warn));
        Some(GridCell { value: vec![value], before, ..GridCell::default() })
    }
}
