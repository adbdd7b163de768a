//! The signs and colours of headers and cells, and their legend.

use bailiwick_policy::access::Levels;
use bailiwick_policy::object::UserType;
use bailiwick_policy::permission::{Action, Actions};
use bailiwick_policy::report::matrix::{
    Access, CellValue, Editability, Fraction, Heading, HeadingChange, HeadingKind, MatrixKind,
};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;

use super::draft::Draft;
use super::pane::{Loaded, Located};
use super::{current, describe, edit, unused};
use crate::console::screens::prelude::*;
use crate::console::theme::Theme;
use crate::console::widgets::canvas::width;
use crate::console::widgets::grid::{
    ColumnHeader, Extent, GridCell, Point, RowHeader, RowKind, Source, shorten,
};

/// The least width of a cell that names a place.
const PLACE_WIDTH: u16 = 9;
/// The width of a cell with a letter for each access level, and for each action.
const LEVELS_WIDTH: u16 = 2;
const ACTIONS_WIDTH: u16 = 5;

/// A sign, its style and its meaning.
type LegendItem = (String, Style, &'static str);

/// A loaded window with the staged cells on top.
pub struct Cells<'a> {
    pub model: &'a Model,
    pub loaded: &'a Loaded,
    pub cursor: Point,
    /// The room for the value of a cell.
    pub width: u16,
}

impl Source for Cells<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        Some(column_header(&self.model.theme, self.loaded.column(column)?))
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        Some(row_header(&self.model.theme, self.loaded.row(row)?))
    }

    fn cell(&self, point: Point) -> Option<GridCell> {
        let theme = &self.model.theme;
        let at = self.loaded.cell(point)?;
        let draft = &self.model.matrices.draft;
        let staged = staged_access(draft, at);
        let access = staged.unwrap_or(at.cell.value.access);

        let uncalled = unused::uncalled(self.model, at).filter(|_| staged.is_none());
        let mut value = match (access, uncalled) {
            (Access::Levels(granted), Some(Access::Levels(uncalled))) => {
                level_signs(theme, granted, uncalled)
            }
            _ if is_undecided(draft, at) => vec![Span::styled("?", theme.changed)],
            _ => self.value_spans(point, at, access, staged.is_some()),
        };
        if staged.is_some() {
            value = value.into_iter().map(|span| span.patch_style(theme.changed)).collect();
        }

        let before = if draft.cell(at).is_some_and(|cell| cell.is_conflict) {
            Some(Span::styled("▲", theme.warn))
        } else if staged.is_some() || edit::is_narrowing_staged(draft, at) {
            Some(Span::styled("±", theme.changed))
        } else {
            change_mark(theme, at).or_else(|| unused::mark(self.model, at))
        };
        let after = if access == Access::None { None } else { limit_mark(theme, at) };
        Some(GridCell { value, before, after, is_selected: self.is_in_range(point) })
    }
}

impl Cells<'_> {
    fn value_spans(
        &self,
        point: Point,
        at: Located<'_>,
        access: Access,
        is_staged: bool,
    ) -> Vec<Span<'static>> {
        let theme = &self.model.theme;
        let has_action_cursor = point == self.cursor && at.row.offered.is_some();
        let cursor_action = current(self.model).action.filter(|_| has_action_cursor);

        match (access, cursor_action) {
            (Access::Actions(granted), _) => action_signs(theme, granted, cursor_action),
            // An empty cell shows a dot for each action, so that the cursor can underline one.
            (Access::None, Some(_)) => action_signs(theme, Actions::empty(), cursor_action),
            (Access::Held, _) if shows_places(at.kind) && !is_staged => {
                vec![Span::styled(place_label(&at.cell.value, self.width), theme.good)]
            }
            (Access::None, None) if at.cell.edit == Editability::NotOffered => {
                vec![Span::styled("·", theme.frame)]
            }
            _ => signs(theme, at.row, access),
        }
    }

    /// Whether a cell lies in the selected range.
    fn is_in_range(&self, point: Point) -> bool {
        let Some(start) = current(self.model).range_start else { return false };
        let between = |one: usize, other: usize| one.min(other)..=one.max(other);

        between(start.row, self.cursor.row).contains(&point.row)
            && between(start.column, self.cursor.column).contains(&point.column)
    }
}

/// The access of a cell after the staged edits, if they change it.
pub fn staged_access(draft: &Draft, at: Located<'_>) -> Option<Access> {
    let staged = draft.cell(at).map(|cell| cell.value);
    let value = staged.or_else(|| edit::inherited_value(draft, at))?;
    if value == at.committed() { None } else { Some(at.row_id()?.access(value)) }
}

/// Whether only the preview can tell what the staged edits of a resource mean for an endpoint.
pub fn is_undecided(draft: &Draft, at: Located<'_>) -> bool {
    draft.cell(at).is_none() && edit::inherited_value(draft, at).is_none()
}

/// Makes room for the headers and cells of a window.
pub fn measure(mut extent: Extent, loaded: &Loaded) -> Extent {
    let theme = Theme::default();
    let [(_, rows), (_, columns)] = loaded.headings();
    for column in columns {
        extent.fit_column(&column_header(&theme, column));
    }
    for row in rows {
        extent.fit_row(&row_header(&theme, row));
    }

    extent.fit_value(match loaded.kind() {
        MatrixKind::GroupsData | MatrixKind::GroupsConfig => LEVELS_WIDTH,
        kind if shows_places(kind) => PLACE_WIDTH,
        _ => ACTIONS_WIDTH,
    });
    extent
}

fn shows_places(kind: MatrixKind) -> bool {
    matches!(kind, MatrixKind::UsersSets | MatrixKind::UserGroupsControls)
}

fn column_header(theme: &Theme, column: &Heading) -> ColumnHeader {
    let name = if column.default { format!("{} ★", column.name) } else { column.name.clone() };
    let note = match (column.stores, column.user_type) {
        (Some(stores), _) => count(stores),
        (None, Some(user_type)) => user_type.to_string(),
        (None, None) if column.built_in => "built-in".to_owned(),
        (None, None) => String::new(),
    };
    let (note, style) = status(theme, column).unwrap_or((note, theme.title));
    ColumnHeader { name, note, style }
}

fn row_header(theme: &Theme, row: &Heading) -> RowHeader {
    let kind = match (row.children, &row.parent) {
        (0, None) => RowKind::Plain,
        (0, Some(_)) => RowKind::Member,
        _ => RowKind::Group { folded: row.folded },
    };

    let note = match (row.stores, row.user_type) {
        (Some(stores), _) => count(stores),
        (None, Some(user_type @ (UserType::Owner | UserType::Admin))) => user_type.to_string(),
        _ if row.folded && row.children > 0 => count(row.children as u64),
        _ => String::new(),
    };

    let style = if row.kind == HeadingKind::Section { theme.title } else { theme.text };
    let (note, style) = status(theme, row).unwrap_or((note, style));
    RowHeader { name: row.name.clone(), note, kind, style }
}

/// The note and the style of a heading whose object was added, removed or suspended.
fn status(theme: &Theme, heading: &Heading) -> Option<(String, Style)> {
    let (note, style) = match heading.change {
        Some(HeadingChange::Added) => ("added", theme.good),
        Some(HeadingChange::Removed) => ("removed", theme.disabled),
        None if heading.inactive && heading.kind == HeadingKind::Resource => {
            ("no effect", theme.dim)
        }
        None if heading.inactive => ("inactive", theme.dim),
        None => return None,
    };
    Some((note.to_owned(), style))
}

/// The signs of an access.
pub fn signs(theme: &Theme, row: &Heading, access: Access) -> Vec<Span<'static>> {
    let sign = |sign: &'static str, style| vec![Span::styled(sign, style)];
    match access {
        Access::None if row.kind == HeadingKind::Resource => sign("··", theme.dim),
        Access::None => sign("·", theme.dim),
        Access::Levels(levels) => level_signs(theme, levels, Levels::empty()),
        Access::Actions(granted) => action_signs(theme, granted, None),
        Access::Held => sign("✓", theme.good),
        Access::Implied => sign("↳", theme.read),
        Access::Inactive => sign("◌", theme.warn),
        Access::Summary(Fraction { count, of }) => {
            let style = if row.folded { theme.good } else { theme.dim };
            vec![Span::styled(format!("{count}/{of}"), style)]
        }
    }
}

/// A letter or a dot for each access level. A level that no call needs is in lower case.
fn level_signs(theme: &Theme, granted: Levels, uncalled: Levels) -> Vec<Span<'static>> {
    let sign = |level, letter: &'static str, style| {
        if uncalled.contains(level) {
            Span::styled(letter.to_lowercase(), theme.dim)
        } else if granted.contains(level) {
            Span::styled(letter, style)
        } else {
            Span::styled("·", theme.dim)
        }
    };
    vec![sign(Levels::R, "R", theme.read), sign(Levels::W, "W", theme.write)]
}

/// A letter or a dot for each action. The one under the cursor is underlined.
fn action_signs(theme: &Theme, granted: Actions, cursor: Option<Action>) -> Vec<Span<'static>> {
    let sign = |action: Action| {
        let span = if granted.has(action) {
            Span::styled(action.letter().to_string(), action_style(theme, action))
        } else {
            Span::styled("·", theme.dim)
        };
        if cursor == Some(action) { span.patch_style(Modifier::UNDERLINED) } else { span }
    };
    Action::ALL.map(sign).into()
}

fn action_style(theme: &Theme, action: Action) -> Style {
    match action {
        Action::View => theme.read,
        Action::Create | Action::Edit | Action::Delete => theme.write,
        Action::Approval => theme.good,
    }
}

/// Names the places of an assignment, briefly enough for a cell.
fn place_label(value: &CellValue, room: u16) -> String {
    let (places, more) = describe::distinct_places(value);
    match (places.as_slice(), more) {
        _ if !value.limited => "✓ all".to_owned(),
        ([only], 0) if width(&only.name) <= room => only.name.clone(),
        ([only], 0) => shorten(only.place.code(), room),
        _ => counted((places.len() + more) as u64, "place"),
    }
}

/// Marks a cell that has gained access, lost some, or changed in another way.
fn change_mark(theme: &Theme, at: Located<'_>) -> Option<Span<'static>> {
    let before = effective_bits(at.cell.earlier.as_ref()?.access);
    let after = effective_bits(at.cell.value.access);
    let has_gained = after & !before != 0;
    let has_lost = before & !after != 0;

    Some(match (has_gained, has_lost) {
        (true, false) => Span::styled("+", theme.good),
        (false, true) => Span::styled("-", theme.bad),
        _ => Span::styled("*", theme.warn),
    })
}

/// The bits of the access that is in effect.
fn effective_bits(access: Access) -> u8 {
    match access {
        Access::None | Access::Inactive => 0,
        Access::Levels(levels) => levels.bits(),
        Access::Actions(actions) => actions.bits(),
        Access::Held | Access::Implied | Access::Summary(_) => 1,
    }
}

/// Marks access that expires, or that is limited to some endpoints or places.
fn limit_mark(theme: &Theme, at: Located<'_>) -> Option<Span<'static>> {
    let value = &at.cell.value;
    if value.until.is_some() {
        Some(Span::styled("→", theme.warn))
    } else if value.endpoints.is_some() || (value.limited && !shows_places(at.kind)) {
        Some(Span::styled("◑", theme.accent))
    } else {
        None
    }
}

/// The signs that a matrix can show, the most important first.
pub fn legend(model: &Model, loaded: &Loaded) -> Vec<LegendItem> {
    let theme = &model.theme;
    let mut items = Vec::new();
    if model.matrices.draft.conflict_count() > 0 {
        items.push(legend_item("▲", theme.warn, "conflict"));
    }
    if !model.matrices.draft.is_empty() {
        items.push(legend_item("±", theme.changed, "staged"));
    }
    if loaded.request.compare_with.is_some() {
        items.push(legend_item("+", theme.good, "gained"));
        items.push(legend_item("-", theme.bad, "lost"));
        items.push(legend_item("*", theme.warn, "changed"));
    }

    add_value_legend(&mut items, theme, loaded.kind());
    items
}

fn legend_item(sign: &str, style: Style, meaning: &'static str) -> LegendItem {
    (sign.to_owned(), style, meaning)
}

/// Adds the signs of the values that a kind of matrix can show.
fn add_value_legend(items: &mut Vec<LegendItem>, theme: &Theme, kind: MatrixKind) {
    use MatrixKind::*;
    let none = legend_item("·", theme.dim, "none");
    let expires = legend_item("→", theme.warn, "expires");
    let granted = legend_item("✓", theme.good, "granted");
    let inactive = legend_item("◌", theme.warn, "not in effect");
    let actions = Action::ALL.map(|action| {
        (action.letter().to_string(), action_style(theme, action), styled::action_name(action))
    });
    let summary = legend_item("2/5", theme.good, "rows with a grant");

    match kind {
        GroupsData | GroupsConfig => items.extend([
            legend_item("R", theme.read, "read"),
            legend_item("W", theme.write, "write"),
            none,
            legend_item("◑", theme.accent, "some endpoints only"),
            legend_item("★", theme.title, "default group"),
            legend_item("✓", theme.good, "endpoint permitted"),
        ]),
        SetsModules => items.extend(actions.into_iter().chain([none, summary])),
        UsersModules => {
            let limited = legend_item("◑", theme.accent, "some places only");
            items.extend(actions.into_iter().chain([limited, expires, none, summary]));
        }
        UsersSets | UserGroupsControls => {
            items.extend([
                legend_item("✓ all", theme.good, "everywhere"),
                legend_item("Name", theme.good, "at that place"),
                expires,
                inactive,
                none,
            ]);
            items.extend((kind == UsersSets).then(|| legend_item("↳", theme.read, "inherited")));
        }
        ControlsScopes => items.extend([
            granted,
            legend_item("↳", theme.read, "implied by another scope"),
            none,
            summary,
        ]),
        RolesPrivileges => items.extend([granted, none, summary]),
        RolesEndpoints => {
            items.extend([granted, legend_item("↳", theme.read, "open to all"), none])
        }
        ApplicationsRoles => items.extend([granted, expires, inactive, none]),
    }
}
