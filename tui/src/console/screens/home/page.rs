//! Arranges the panes of Home for the size of the terminal.

use bailiwick_policy::report::overview::Overview;
use bailiwick_rpc::api::OverviewReply;

use super::content::Tile;
use super::pane::{GUTTER, Link, Pane};
use super::{attention, content, first_steps, summary};
use crate::console::screens::prelude::*;
use crate::console::widgets::chart::Frame;
use crate::console::{abilities, health};

/// Below this height, a compact page leaves out its bars and charts.
const CHARTS_MIN_ROWS: u16 = 17;
/// From this height, a compact page has room for all its lists.
const ALL_LISTS_MIN_ROWS: u16 = 26;

/// The height of a tile with its frame.
const TILE_ROWS: u16 = 4;
/// The tenths of a wide page's height that the traffic charts take.
const CHARTS_TENTHS: u16 = 3;
/// The height of the bars and charts of a compact page, with and without room for all lists.
const TALL_FIGURES_ROWS: u16 = 10;
const SHORT_FIGURES_ROWS: u16 = 8;

/// The panes in the order in which the cursor visits them, and the place of the traffic charts.
pub struct Page {
    pub frame: Frame,
    pub panes: Vec<(Rect, Pane)>,
    pub charts: Option<Rect>,
}

impl Page {
    pub fn new(model: &Model, area: Rect) -> Self {
        let mut page = Self { frame: Frame::fitting(area), panes: Vec::new(), charts: None };
        let loaded = summary(model).and_then(|reply| Some((reply, reply.summary.as_ref()?)));
        let steps = first_steps::pane(model);
        let is_set_up = steps.is_none();

        let mut rest = page.add_tiles(model, area, loaded.map(|(_, overview)| overview));
        if let Some(steps) = steps
            && !attention::has_alarm(model)
        {
            rest = page.add_first(rest, steps);
        }
        // In an outage, the last figures would suggest that all is well.
        match (loaded.filter(|_| is_set_up && !health::is_outage(model)), page.frame) {
            (Some((reply, overview)), Frame::Boxed) => page.add_wide(model, rest, reply, overview),
            (Some((reply, overview)), Frame::Rule) => {
                page.add_compact(model, rest, reply, overview)
            }
            (None, _) => {
                page.add_column(rest, vec![attention::pane(model), content::recent_changes(model)]);
            }
        }

        page.unlink_forbidden(model);
        page
    }

    /// Removes the links to screens that the user may not open.
    fn unlink_forbidden(&mut self, model: &Model) {
        for line in self.panes.iter_mut().flat_map(|(_, pane)| &mut pane.lines) {
            if let Some(Link::Screen(view, _)) = line.link
                && !abilities::may_open(model, view)
            {
                line.link = None;
            }
        }
    }

    pub fn links(&self) -> impl Iterator<Item = &Link> {
        self.panes.iter().flat_map(|(_, pane)| pane.links())
    }

    /// Adds a pane with all its lines, on which the cursor starts. Returns the area below it.
    fn add_first(&mut self, area: Rect, pane: Pane) -> Rect {
        let lines = u16::try_from(pane.lines.len()).unwrap_or_default();
        let [own, rest] = split_top(area, self.frame.rows() + lines);
        self.panes.insert(0, (own, pane));
        rest
    }

    /// Adds a row of key figures. Returns the area below it.
    fn add_tiles(&mut self, model: &Model, area: Rect, overview: Option<&Overview>) -> Rect {
        let tiles = content::tiles(model, overview);
        if tiles.is_empty() {
            return area;
        }

        match self.frame {
            Frame::Boxed => self.add_boxed_tiles(area, tiles),
            Frame::Rule => self.add_inline_tiles(area, tiles),
        }
    }

    fn add_boxed_tiles(&mut self, area: Rect, tiles: Vec<Tile>) -> Rect {
        let [row, rest] = split_top(area, TILE_ROWS);
        let areas = Layout::horizontal(vec![Constraint::Fill(1); tiles.len()]).split(row);
        let panes = tiles.into_iter().map(Tile::into_boxed_pane);
        self.panes.extend(areas.iter().copied().zip(panes));
        rest
    }

    /// Puts the tiles on one line, and skips those that do not fit.
    fn add_inline_tiles(&mut self, area: Rect, tiles: Vec<Tile>) -> Rect {
        let [row, rest] = split_top(area, 1);
        let mut x = row.x;
        for pane in tiles.into_iter().map(Tile::into_inline_pane) {
            let width = pane.lines.first().map_or(0, |line| line.text_width()) + GUTTER + 1;
            if x + width <= row.right() {
                self.panes.push((Rect { x, width, ..row }, pane));
                x += width;
            }
        }
        rest
    }

    fn add_wide(&mut self, model: &Model, area: Rect, reply: &OverviewReply, overview: &Overview) {
        let mut rest = area;
        if model.sees_all() && !attention::has_alarm(model) {
            let [charts, below] = split_top(area, area.height * CHARTS_TENTHS / 10);
            self.charts = Some(charts);
            rest = below;
        }

        let [left, right] = Layout::horizontal([7, 13].map(Constraint::Fill)).areas(rest);
        let mut figures = Vec::new();
        if has_figures(model, overview) {
            figures.push(content::groups(model, overview));
        }
        figures.push(content::most_denied(model, reply));
        self.add_column(left, figures);

        let lists = vec![
            attention::pane(model),
            content::proposals(model, overview),
            content::expiring(model, overview),
            content::recent_changes(model),
        ];
        self.add_column(right, lists);
    }

    fn add_compact(
        &mut self,
        model: &Model,
        area: Rect,
        reply: &OverviewReply,
        overview: &Overview,
    ) {
        let mut rest = area;
        let has_all_lists = area.height >= ALL_LISTS_MIN_ROWS;
        let has_figures = has_figures(model, overview);
        if has_figures && area.height >= CHARTS_MIN_ROWS && !attention::has_alarm(model) {
            let rows = if has_all_lists { TALL_FIGURES_ROWS } else { SHORT_FIGURES_ROWS };
            let [top, below] = split_top(area, rows);
            self.add_compact_figures(model, top, reply, overview);
            rest = below;
        }

        let mut lists = vec![attention::pane(model)];
        if overview.proposals.total > 0 {
            lists.push(content::proposals(model, overview));
        }
        if overview.expiring.total > 0 {
            lists.push(content::expiring(model, overview));
        }
        let lists_denials = !has_figures || (has_all_lists && model.sees_all());
        if lists_denials && !reply.most_denied.is_empty() {
            lists.push(content::most_denied(model, reply));
        }
        lists.push(content::recent_changes(model));
        self.add_column(rest, lists);
    }

    fn add_compact_figures(
        &mut self,
        model: &Model,
        area: Rect,
        reply: &OverviewReply,
        overview: &Overview,
    ) {
        let [left, right] = Layout::horizontal([4, 5].map(Constraint::Fill)).spacing(1).areas(area);

        self.panes.push((left, content::groups(model, overview)));
        if model.sees_all() {
            self.charts = Some(right);
        } else {
            self.panes.push((right, content::most_denied(model, reply)));
        }
    }

    /// Stacks panes, and skips those that have no room for a line.
    fn add_column(&mut self, area: Rect, panes: Vec<Pane>) {
        let frame_rows = self.frame.rows();
        let line_counts = distribute_lines(&panes, area.height, frame_rows);

        let mut rest = area;
        for (pane, lines) in panes.into_iter().zip(line_counts) {
            let [own, below] = split_top(rest, frame_rows + lines);
            if own.height > frame_rows {
                self.panes.push((own, pane));
            }
            rest = below;
        }
    }
}

/// Divides a height among stacked panes. Returns the number of lines inside each pane's frame.
fn distribute_lines(panes: &[Pane], height: u16, frame_rows: u16) -> Vec<u16> {
    let needed = |pane: &Pane| u16::try_from(pane.lines.len()).unwrap_or(u16::MAX);

    // Each pane gets its frame and one line.
    let mut line_counts = vec![1; panes.len()];
    let mut spare = height;
    for _ in panes {
        spare = spare.saturating_sub(frame_rows + 1);
    }

    // The first pane gets the lines that it needs, up to half of the remainder.
    if let Some((first, lines)) = panes.first().zip(line_counts.first_mut()) {
        let extra = needed(first).saturating_sub(1).min(spare.div_ceil(2));
        *lines += extra;
        spare -= extra;
    }

    // All panes then grow in turn, from the bottom up.
    let rounds = spare;
    for _ in 0..rounds {
        for (pane, lines) in panes.iter().zip(&mut line_counts).rev() {
            if spare > 0 && *lines < needed(pane) {
                *lines += 1;
                spare -= 1;
            }
        }
    }

    // The last pane takes the rows that no pane needs.
    if let Some(last) = line_counts.last_mut() {
        *last += spare;
    }
    line_counts
}

/// The first `rows` of an area, and the rest.
fn split_top(area: Rect, rows: u16) -> [Rect; 2] {
    let rows = rows.min(area.height);
    [Rect { height: rows, ..area }, Rect { y: area.y + rows, height: area.height - rows, ..area }]
}

/// Whether bars of stores say anything. For the manager of one store, they do not.
fn has_figures(model: &Model, overview: &Overview) -> bool {
    model.sees_all() || overview.groups.items.iter().map(|group| group.stores).sum::<u64>() > 1
}
