//! Actions × user groups: the limits of rules and action tables. A row of a table can be edited in
//! place.

use bailiwick_policy::condition::split_tests;
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight, GroupActions};
use bailiwick_rpc::call::ActionMatrixRequest;
use ratatui::text::Span;

use super::answers::sheet::padded;
use super::prelude::*;
use super::records::styled;
use crate::cli::args::{ActionsVerb, EntityVerb};
use crate::console::widgets::grid::{
    ColumnHeader, Extent, Geometry, Grid, GridCell, Point, RowHeader, RowKind, Source, Viewport,
};

const MATRIX: QueryKey = QueryKey::Data(View::LimitMatrix, 0);
/// The lines below the grid, for the conditions of the selected cell.
const DETAIL_LINES: u16 = 4;
/// The fields of the form, over which the tests of a row are spread.
const FORM_LINES: usize = 4;

pub static SCREEN: Screen = Screen {
    title: "Limits",
    keys: &[Binding::change(
        "edit",
        "e",
        "Edit",
        "Edit the cell's limits and conditions",
        |model, _| edit(model),
    )
    .when(|model| {
        let right = selected(model).and_then(|it| it.right).ok_or("the group lacks this action")?;
        if right.rule.is_some() {
            Err("this limit is a rule: change it with `bailiwick rule edit`")
        } else if right.is_first_match {
            Err("this table selects rows by `when`, so it has no limits")
        } else {
            Ok(())
        }
    })],
    age_query: Some(MATRIX),
    queries: |model| Ok(vec![query(model, MATRIX)]),
    refresh_derived: |model| {
        if let Some(source) = Limits::new(model) {
            model.limits = source.geometry(split(model.body())[1]).follow(viewport(model));
        }
    },
    focus: |model| Focus::Rows(Limits::new(model).map_or(0, |it| it.lines.len())),
    sideways: |model, right| {
        let column = &mut model.limits.cursor.column;
        *column = column.saturating_add_signed(if right { 1 } else { -1 });
    },
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["matrix", "actions"])),
    ..BLANK
};

pub fn query(model: &Model, key: QueryKey) -> Query {
    let request = ActionMatrixRequest::new(model.org.clone(), model.at()).with_rules();
    Query::read(key, Read::ActionMatrix(request), Fresh::OnChange)
}

pub fn matrix(model: &Model, key: QueryKey) -> Option<&ActionMatrix> {
    let (_, Response::ActionMatrix(reply)) = model.requests.reply(key)? else { return None };
    Some(&reply.matrix)
}

struct Limits<'a> {
    model: &'a Model,
    matrix: &'a ActionMatrix,
    /// The index of an action, and of one of a group's rows for it. A cell thus has one row to edit.
    lines: Vec<(usize, usize)>,
}

struct Selection<'a> {
    group: &'a GroupActions,
    right: Option<&'a ActionRight>,
}

fn viewport(model: &Model) -> Viewport {
    let Viewport { cursor, first } = model.limits;
    Viewport { cursor: Point { row: model.cursor(View::LimitMatrix).at, ..cursor }, first }
}

fn selected(model: &Model) -> Option<Selection<'_>> {
    Limits::new(model)?.at(viewport(model).cursor)
}

fn edit(model: &mut Model) {
    let Some(right) = selected(model).and_then(|it| it.right).cloned() else { return };
    let (entity, row) = (right.entity.to_string(), right.row);
    let build = move |lines: [FormEntry; FORM_LINES]| {
        let (entity, require) =
            (entity.clone(), lines.into_iter().filter_map(|line| line.text).collect());
        Ok(Subcommand::Entity(EntityVerb::Actions(ActionsVerb::Edit { entity, row, require })))
    };
    let title = format!("Limits of {} {}", right.action, right.entity);
    let note = "All conditions must hold. They apply to everyone who has this row.";
    let words = ["entity", "actions", "edit", right.entity.as_str(), &format!("--row={row}")];
    let tests = split_tests(&right.conditions);
    let mut chunks = tests.chunks(tests.len().div_ceil(FORM_LINES).max(1));
    let texts = [(); FORM_LINES].map(|()| chunks.next().unwrap_or_default().join(" and "));
    let lines = texts.each_ref().map(|text| ("--require", text.as_str()));
    Form::command(title, note, &words, lines, build).open(model);
}

/// Splits the screen into the title, the grid, the details and the legend.
fn split(area: Rect) -> [Rect; 4] {
    let (line, details) =
        (Constraint::Length(1), Constraint::Length(DETAIL_LINES.min(area.height / 4)));
    Layout::vertical([line, Constraint::Min(0), details, line]).areas(area)
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let (theme, [title, grid, details, legend]) = (&model.theme, split(area));
    canvas.lines(padded(title, 1), &[("Actions × User groups".to_owned(), theme.title)]);
    let Some(source) = Limits::new(model) else {
        let empty = ("No limits", "No user group has a rule or an action of an action table.");
        return absent(canvas, grid, &model.load(MATRIX), false, model.none(empty));
    };
    let geometry = source.geometry(grid);
    let viewport = geometry.follow(viewport(model));
    Grid { source: &source, geometry, viewport, corner: "Actions", unit: "" }.draw(canvas);
    let lines = match source.at(viewport.cursor) {
        Some(Selection { group, right: Some(right) }) => {
            vec![
                (format!("{} may {right}", group.name), theme.text),
                (origin(source.matrix, group, right), theme.dim),
            ]
        }
        Some(Selection { group, right: None }) => {
            vec![(format!("{}: not granted", group.name), theme.dim)]
        }
        None => Vec::new(),
    };
    let details = padded(details, 1);
    canvas.lines(details, &folded(lines, details.width.into()));
    let meaning = "any: no limit   +2: two more conditions   own: own instances   ·: not granted";
    canvas.lines(padded(legend, 1), &[(meaning.to_owned(), theme.dim)]);
}

/// Names the rule or the row behind a cell, its places, and the other groups that have it.
fn origin(matrix: &ActionMatrix, group: &GroupActions, right: &ActionRight) -> String {
    // The reply omits the places that the viewer does not see.
    let places = if right.places.is_empty() {
        "elsewhere".to_owned()
    } else {
        styled::places(&right.places)
    };
    if let Some(rule) = &right.rule {
        return format!("Rule {rule} · {places}");
    }

    let is_same_row = |other: &ActionRight| other.entity == right.entity && other.row == right.row;
    let others = matrix.groups.iter().filter(|other| other.id != group.id);
    let sharing = others.filter(|other| other.rights.iter().any(is_same_row));
    let names = Vec::from_iter(sharing.map(|other| other.name.as_str()));

    let mut facts = vec![format!("Action table row {}", right.row), places];
    if !names.is_empty() {
        facts.push(format!("shared with {}", names.join(", ")));
    }
    facts.join(" · ")
}

impl<'a> Limits<'a> {
    fn new(model: &'a Model) -> Option<Self> {
        let matrix = matrix(model, MATRIX).filter(|it| !it.groups.is_empty())?;
        let lines = matrix.actions.iter().enumerate().flat_map(|(at, action)| {
            let most =
                matrix.groups.iter().map(|group| group.rows(action).len()).fold(1, usize::max);
            (0..most).map(move |line| (at, line))
        });
        Some(Self { model, matrix, lines: lines.collect() })
    }

    fn at(&self, Point { row, column }: Point) -> Option<Selection<'a>> {
        let (&(action, line), group) = (self.lines.get(row)?, self.matrix.groups.get(column)?);
        Some(Selection {
            group,
            right: group.rows(self.matrix.actions.get(action)?).get(line).copied(),
        })
    }

    fn geometry(&self, area: Rect) -> Geometry {
        let total = Point { row: self.lines.len(), column: self.matrix.groups.len() };
        let mut extent = Extent::of_headers(self, total);
        for right in self.matrix.groups.iter().flat_map(|group| &group.rights) {
            extent.fit_value(right.limit.len() as u16);
        }
        Geometry::new(area, total, extent)
    }
}

impl Source for Limits<'_> {
    fn column(&self, column: usize) -> Option<ColumnHeader> {
        let name = self.matrix.groups.get(column)?.name.clone();
        Some(ColumnHeader { name, note: String::new(), style: self.model.theme.title })
    }

    fn row(&self, row: usize) -> Option<RowHeader> {
        let &(at, line) = self.lines.get(row)?;
        let (entity, action) = self.matrix.actions.get(at)?;
        let name = if line == 0 { format!("{action} {entity}") } else { "  or".to_owned() };
        Some(RowHeader {
            name,
            note: String::new(),
            kind: RowKind::Plain,
            style: self.model.theme.text,
        })
    }

    fn cell(&self, at: Point) -> Option<GridCell> {
        let theme = &self.model.theme;
        let value = match self.at(at)?.right {
            Some(right) => Span::styled(right.limit.clone(), theme.accent),
            None => Span::styled("·", theme.dim),
        };
        Some(GridCell { value: vec![value], ..GridCell::default() })
    }
}
