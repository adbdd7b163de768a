//! Decides what each column of a matrix file holds, from its header and its first values.

use bailiwick_policy::access::Class;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::matrix::FileHeading;
use itertools::Itertools;

use super::header::Header;
use super::marks::{is_action, is_mark, is_tick, plain};
use super::options::{Axis, MatrixOptions};
use super::quote_all;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::grid::{Grid, GridRow};
use crate::import::reading::workbook::cell_name;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::matrix_headers::Field;
use crate::import::spelling::{have_same_letters, letters};

/// How many values of a column are examined.
const SAMPLE_VALUES: usize = 50;
/// The average length from which the values of a column are sentences, not unknown marks.
const PROSE_CHARS: usize = 20;

/// The indexes of the columns that are read.
#[derive(Default)]
pub(super) struct Shape {
    /// The index of the first row below the header.
    pub body: usize,
    /// The number of columns up to the last one with a header.
    pub width: usize,
    pub name: usize,
    /// Only an export has one.
    pub id: Option<usize>,
    /// Only a list of grants has one. In a grid, the columns of marks name the roles.
    pub role: Option<usize>,
    pub parent: Option<usize>,
    pub action: Option<usize>,
    pub class: Option<usize>,
    pub method: Option<usize>,
    /// The columns whose headers are plurals, so that a cell may have several values.
    pub plurals: Vec<usize>,
    /// Empty for a list in which being listed grants.
    pub marks: Vec<MarkColumn>,
    pub roles_in: Option<Axis>,
    /// Whether the sheet is surely a matrix, and not a legend or a cover.
    pub is_evident: bool,
    pub notes: Vec<String>,
}

pub(super) struct MarkColumn {
    pub index: usize,
    pub title: String,
    /// The role, in a grid.
    pub heading: FileHeading,
    /// The only action that its marks are about, or else empty.
    pub action: String,
    /// Whether it has no known mark, so that it may be a description.
    pub is_text: bool,
}

/// A column, with a sample of its values.
struct Column<'a> {
    index: usize,
    title: String,
    /// `None` for marks, and while the column is not recognised.
    field: Option<Field>,
    values: Vec<&'a str>,
    /// How many of the values are marks, and how many of those say yes or no.
    marks: usize,
    ticks: usize,
}

impl Shape {
    pub fn find(grid: &Grid, layout: &Layout, options: &MatrixOptions) -> Result<Self, RowError> {
        let Some(header) = Header::find(grid, options) else {
            return Err(header_error(1, "the file is empty: check the step that produced it"));
        };
        let line = header.titles.line;
        let mut columns = sample_columns(grid, &header, options);
        apply_options(&mut columns, header.export.is_some(), layout)
            .map_err(|message| header_error(line, message))?;

        let mut shape = match header.export {
            Some(indexes) => Self::of_export(&mut columns, indexes),
            None => Self::of_foreign(&mut columns, layout, options)
                .map_err(|message| header_error(line, message))?,
        };
        shape.body = header.body;
        shape.width = header.width();
        shape.find_marks(&columns, &header).map_err(|message| header_error(line, message))?;
        shape.note_skipped(&columns, line);
        Ok(shape)
    }

    pub fn is_export(&self) -> bool {
        self.id.is_some()
    }

    /// The columns that are read, other than those of marks.
    pub fn labels(&self) -> impl Iterator<Item = usize> {
        let Self { name, id, role, parent, action, class, method, .. } = *self;
        [Some(name), id, role, parent, action, class, method].into_iter().flatten()
    }

    /// Any header of an export may be the name of a role, so only added notes are skipped.
    fn of_export(columns: &mut [Column<'_>], [parent, id, name]: [usize; 3]) -> Self {
        for column in columns {
            let is_note = Field::of(&column.title) == Some(Field::Description) && column.is_text();
            if is_note || [parent, id, name].contains(&column.index) {
                column.field = Some(Field::Description);
            }
        }
        Self {
            name,
            id: Some(id),
            parent: Some(parent),
            roles_in: Some(Axis::Columns),
            is_evident: true,
            ..Self::default()
        }
    }

    fn of_foreign(
        columns: &mut [Column<'_>],
        layout: &Layout,
        options: &MatrixOptions,
    ) -> Result<Self, String> {
        settle_roles(columns);
        settle_levels(columns);
        check_limits(columns, layout)?;
        let role = find(columns, Field::Role);
        let recognised = most_specific(columns, None);

        // A grid with roles in its rows is read like any other, and then transposed.
        let (name, roles_in) = match (role, recognised) {
            (Some(role), None) => (role, Some(Axis::Rows)),
            (Some(_), Some((name, _))) => (name, Some(Axis::Columns)),
            (None, _) => {
                name_leading_columns(columns);
                let (name, _) = most_specific(columns, None).ok_or_else(|| {
                    let option = layout.syntax.option("map", "permission=HEADER");
                    format!("no column has the names of permissions: choose one with {option}")
                })?;
                (name, recognised.map(|_| Axis::Columns))
            }
        };
        let role = role.filter(|role| *role != name);
        if role.is_some() {
            check_list(columns, layout)?;
        }

        let name_field = columns.iter().find(|it| it.index == name).and_then(|it| it.field);
        let parent = most_specific(columns, name_field).map(|(index, _)| index);
        let plurals = columns.iter().filter(|it| it.is_plural()).map(|it| it.index);
        Ok(Self {
            name,
            role,
            parent,
            action: find(columns, Field::Action),
            class: find(columns, Field::Class),
            method: find(columns, Field::Method),
            plurals: plurals.collect(),
            roles_in: if role.is_some() { roles_in } else { options.roles_in.or(roles_in) },
            is_evident: role.is_some() || columns.iter().any(Column::has_unclaimed_marks),
            ..Self::default()
        })
    }

    /// Takes the columns that have no other use as those of marks.
    fn find_marks(&mut self, columns: &[Column<'_>], header: &Header<'_>) -> Result<(), String> {
        let line = header.titles.line;
        let width = self.width;
        let is_export = self.is_export();
        let may_have_marks = |column: &&Column<'_>| match column.field {
            Some(field) => field == Field::Level,
            None if column.title.is_empty() => column.marks > 0 && column.index <= width,
            None => is_export || !column.is_prose(),
        };

        for column in columns.iter().filter(may_have_marks) {
            if column.title.is_empty() {
                let cell = cell_name(line, column.index);
                return Err(format!("a column has marks, but no header: fill in cell {cell}"));
            }

            let is_action = self.role.is_some() && column.field.is_none();
            self.marks.push(MarkColumn {
                index: column.index,
                title: column.title.clone(),
                heading: FileHeading { line, name: column.title.clone(), ..FileHeading::default() },
                action: if is_action { column.title.clone() } else { String::new() },
                is_text: column.is_text(),
            });
        }

        let ticks = self.marks.iter().filter(|column| is_tick(&column.title)).count();
        let lacks_roles = self.marks.is_empty() || ticks * 2 > self.marks.len();
        if self.role.is_none() && !is_export && lacks_roles {
            return Err("no header names roles: expected a grid of permissions and roles, or a \
                        row for each grant with headers such as `role` and `permission`"
                .to_owned());
        }

        if let Some(groups) = header.groups.filter(|_| self.role.is_none()) {
            apply_groups(&mut self.marks, groups)?;
        }
        Ok(())
    }

    fn note_skipped(&mut self, columns: &[Column<'_>], line: u64) {
        let read = self.labels().chain(self.marks.iter().map(|it| it.index)).collect_vec();
        let skipped = columns.iter().filter(|it| !read.contains(&it.index));
        let name = |column: &Column<'_>| match column.title.as_str() {
            "" if column.values.is_empty() => None,
            "" => Some(cell_name(line, column.index)),
            title => Some(title.to_owned()),
        };

        let names = skipped.filter_map(name).collect_vec();
        if !names.is_empty() {
            let names = quote_all(names.iter().map(String::as_str));
            self.notes.push(format!("skipped columns: {names}"));
        }
    }
}

impl Column<'_> {
    fn has_marks(&self) -> bool {
        self.marks * 2 > self.values.len()
    }

    fn has_ticks(&self) -> bool {
        self.ticks * 2 > self.values.len()
    }

    fn has_unclaimed_marks(&self) -> bool {
        self.field.is_none() && self.has_marks()
    }

    fn is_text(&self) -> bool {
        self.marks == 0 && !self.values.is_empty()
    }

    fn is_prose(&self) -> bool {
        let chars: usize = self.values.iter().map(|value| value.chars().count()).sum();
        let count = self.values.len();
        self.is_text() && chars > PROSE_CHARS * count && self.distinct() * 2 > count
    }

    fn is_numeric(&self) -> bool {
        self.values.iter().all(|value| !value.contains(char::is_alphabetic))
    }

    fn is_plural(&self) -> bool {
        let title = letters(&self.title);
        title.ends_with('s') || title.starts_with("roles")
    }

    fn distinct(&self) -> usize {
        self.values.iter().unique().count()
    }

    /// The field that the header names, unless the values show that it names a role or a
    /// permission, as `Reports` may.
    fn recognise(&self) -> Option<Field> {
        let is_class =
            |value: &&str| letters(value).starts_with("config") || parse_class(value).is_ok();
        match Field::of(&self.title)? {
            field @ (Field::Level | Field::Flag | Field::Permission) => Some(field),
            _ if self.values.is_empty() => Some(Field::Description),
            Field::Action => Some(Field::Action),
            _ if self.has_marks() => None,
            Field::User if self.is_numeric() => Some(Field::Description),
            Field::Class if !self.values.iter().any(is_class) => Some(Field::Description),
            field => Some(field),
        }
    }
}

/// Reads `Config` or `Config API`.
pub(super) fn parse_class(text: &str) -> Result<Class, String> {
    text.trim_end_matches(" API").parse()
}

fn sample_columns<'a>(
    grid: &'a Grid,
    header: &Header<'_>,
    options: &MatrixOptions,
) -> Vec<Column<'a>> {
    // A row with one value is a heading or a note, whichever column it is in.
    let rows = grid.rows.iter().skip(header.body).filter(|row| row.filled().nth(1).is_some());
    let mut samples = vec![Vec::new(); header.width()];
    for row in rows {
        samples.resize(samples.len().max(row.cells.len()), Vec::new());
        for (sample, text) in samples.iter_mut().zip(&row.cells) {
            if sample.len() < SAMPLE_VALUES && !text.trim().is_empty() {
                sample.push(text.trim());
            }
        }
    }

    let column = |(index, values): (usize, Vec<&'a str>)| {
        let counts = values.iter().copied().counts();
        let count = |is_counted: &dyn Fn(&str) -> bool| -> usize {
            counts.iter().filter(|(text, _)| is_counted(text)).map(|(_, count)| count).sum()
        };
        Column {
            index,
            title: header.title(index),
            field: None,
            marks: count(&|text| is_mark(text, options)),
            ticks: count(&is_tick),
            values,
        }
    };
    samples.into_iter().enumerate().map(column).collect()
}

/// Gives each column the field that the caller or its header says.
fn apply_options(
    columns: &mut Vec<Column<'_>>,
    is_export: bool,
    layout: &Layout,
) -> Result<(), String> {
    let mapped = Field::MAPPED.iter().filter_map(|(name, it)| Some((layout.mapping(name)?, *it)));
    let mapped = mapped.collect_vec();

    let named =
        mapped.iter().map(|(title, _)| *title).chain(layout.ignored.iter().map(String::as_str));
    for title in named {
        if !columns.iter().any(|column| have_same_letters(&column.title, title)) {
            let titles = columns.iter().map(|it| it.title.as_str()).filter(|it| !it.is_empty());
            let (title, titles) = (abbreviate(title), quote_all(titles));
            return Err(format!("no column has the header `{title}`: the headers are {titles}"));
        }
    }
    columns.retain(|column| !layout.ignores(&column.title));

    for column in columns.iter_mut().filter(|_| !is_export) {
        let given = mapped.iter().find(|(title, _)| have_same_letters(title, &column.title));
        let is_replaced = |field: &Field| mapped.iter().any(|(_, given)| given == field);
        column.field = match (given, column.recognise()) {
            (Some((_, field)), _) => Some(*field),
            (None, Some(field)) if is_replaced(&field) => Some(Field::Description),
            (None, recognised) => recognised,
        };
    }
    Ok(())
}

/// Decides which of columns such as `Group`, `User` and `Scope` hold grants, and which are granted.
fn settle_roles(columns: &mut [Column<'_>]) {
    let unclaimed = columns.iter().filter(|it| it.has_unclaimed_marks()).collect_vec();
    let is_grid = !unclaimed.is_empty() && !unclaimed.iter().any(|it| is_action(&it.title));
    let has_role = find(columns, Field::Role).is_some();
    let most_specific = most_specific(columns, None).map(|(_, field)| field);
    let is_named = most_specific > Some(Field::Module) || find(columns, Field::Action).is_some();
    let assigns_roles = find(columns, Field::User).is_some() && !is_grid && most_specific.is_none();

    for column in columns {
        column.field = match column.field {
            Some(Field::Scope) if is_named => Some(Field::Limit),
            Some(Field::Scope) => Some(Field::Resource),
            Some(Field::Role | Field::Group) if assigns_roles => Some(Field::Permission),
            Some(Field::User) if has_role && !assigns_roles => Some(Field::Limit),
            Some(Field::User) => Some(Field::Role),
            Some(Field::Group) if has_role => Some(Field::Description),
            Some(Field::Group) if is_grid && most_specific.is_some() => Some(Field::Area),
            Some(Field::Group) => Some(Field::Role),
            Some(Field::Area) if is_grid && has_role && most_specific == Some(Field::Area) => {
                Some(Field::Description)
            }
            field => field,
        };
    }
}

/// Decides whether columns such as `Permission`, `Action` and `Access` hold names, actions or
/// marks.
fn settle_levels(columns: &mut [Column<'_>]) {
    let names_others = |it: &Column<'_>| it.field.is_some_and(Field::is_granted) && !it.has_marks();
    let has_names = columns.iter().any(names_others);
    let is_list = find(columns, Field::Role).is_some() && has_names;
    let has_other_marks = columns
        .iter()
        .any(|it| it.has_unclaimed_marks() || (it.field == Some(Field::Level) && it.has_ticks()));
    let mut grid_values =
        columns.iter().filter(|it| it.has_unclaimed_marks()).flat_map(|it| &it.values);
    let is_grid_of_levels = !is_list && grid_values.any(|value| is_action(value));

    for column in columns {
        let is_all_marks = column.marks == column.values.len() || column.ticks > 0;
        column.field = match column.field {
            // A role such as `Operations`, or a resource such as `Tasks`.
            Some(Field::Permission | Field::Action) if is_grid_of_levels && column.has_marks() => {
                None
            }
            Some(Field::Permission | Field::Action) if column.has_ticks() => {
                is_list.then_some(Field::Level)
            }
            Some(Field::Action) if !has_names => Some(Field::Permission),
            Some(Field::Permission) if has_names && column.has_marks() => {
                let is_level = is_list && is_all_marks && !has_other_marks;
                Some(if is_level { Field::Level } else { Field::Action })
            }
            Some(Field::Level) if has_other_marks && column.has_marks() && column.ticks == 0 => {
                Some(Field::Action)
            }
            Some(Field::Level) if !is_list => Some(Field::Description),
            field => field,
        };
    }
}

/// In a grid, takes the unrecognised columns of text before the marks as names or descriptions.
fn name_leading_columns(columns: &mut [Column<'_>]) {
    let has_text = |column: &Column<'_>| !column.values.is_empty() && !column.is_numeric();
    let first_marks = columns.iter().position(Column::has_unclaimed_marks);
    let end = first_marks.or(columns.iter().position(has_text).map(|first| first + 1));

    let identifies_rows = |column: &Column<'_>| match column.field {
        Some(Field::Resource | Field::Permission | Field::Action) => true,
        Some(Field::Area | Field::Module) => column.distinct() == column.values.len(),
        _ => false,
    };
    let rows = columns.iter().map(|column| column.values.len()).max().unwrap_or_default();
    let mut has_name = columns.iter().any(|it| {
        identifies_rows(it) && (it.field > Some(Field::Module) || it.values.len() == rows)
    });

    let leading = columns.iter_mut().take(end.unwrap_or_default());
    let mut leading = leading.filter(|it| it.field.is_none() && !it.values.is_empty()).peekable();
    while let Some(column) = leading.next() {
        let is_varied = column.distinct() * 2 > rows;
        column.field = if column.is_numeric() && column.distinct() == column.values.len() {
            Some(Field::Description)
        } else if has_name {
            (column.is_text() && column.distinct() > 1).then_some(Field::Description)
        } else if is_varied && column.values.len() == rows || leading.peek().is_none() {
            has_name = true;
            Some(Field::Permission)
        } else {
            Some(Field::Area)
        };
    }
}

/// Refuses a column without which the rows would grant more than they say.
fn check_limits(columns: &[Column<'_>], layout: &Layout) -> Result<(), String> {
    let Some(column) = columns.iter().find(|it| it.field == Some(Field::Limit)) else {
        return Ok(());
    };
    Err(format!(
        "column `{}` may limit what a row grants, which a matrix cannot do: remove the rows with \
         limits, and add {}",
        abbreviate(&column.title),
        layout.syntax.option("ignore", &column.title)
    ))
}

/// In a list of grants, refuses a column that may say whether or how far a row grants.
fn check_list(columns: &mut [Column<'_>], layout: &Layout) -> Result<(), String> {
    let has_actions = columns.iter().any(|it| it.field.is_none() && is_action(&it.title));
    let level = find(columns, Field::Level);

    for column in columns {
        let is_other_level = column.field == Some(Field::Level) && Some(column.index) != level;
        let is_unknown = column.field.is_none() && !column.title.is_empty();
        let is_doubtful = if is_other_level || (is_unknown && column.has_marks()) {
            is_other_level || !has_actions
        } else {
            is_unknown && !has_actions && level.is_none() && column.is_text() && !column.is_prose()
        };

        if is_doubtful || column.field == Some(Field::Status) {
            let title = &column.title;
            return Err(format!(
                "column `{}` may say what a row grants: if so, add {}, and otherwise {}",
                abbreviate(title),
                layout.syntax.option("map", &format!("level={title}")),
                layout.syntax.option("ignore", title)
            ));
        }
        if is_unknown && (!has_actions || column.is_text() && !is_action(&column.title)) {
            column.field = Some(Field::Description);
        }
    }
    Ok(())
}

/// Reads the upper row of a header: roles above actions, actions above roles, or groups.
fn apply_groups(columns: &mut [MarkColumn], groups: &GridRow) -> Result<(), String> {
    // One role may have a name such as `Read only`.
    let actions = columns.iter().map(|it| &it.title).filter(|it| is_action(it)).collect_vec();
    let has_actions = actions.len() * 2 >= columns.len() || !actions.iter().all_unique();
    let groups_are_actions = columns.iter().any(|column| is_action(groups.text(column.index)));
    let repeated = Vec::from_iter(columns.iter().map(|it| it.title.clone()).duplicates());

    let mut group = String::new();
    for MarkColumn { index, title, heading, action, .. } in columns {
        if !groups.text(*index).is_empty() {
            group = plain(groups.text(*index));
        }

        if group.is_empty() && has_actions && is_action(title) {
            let cell = cell_name(groups.line, *index);
            return Err(format!(
                "the action `{}` has no name above it: fill in cell {cell}",
                abbreviate(title)
            ));
        }
        if group.is_empty() || group == *title {
            continue;
        }

        if has_actions {
            heading.name = group.clone();
            *action = title.clone();
        } else if groups_are_actions {
            *action = group.clone();
        } else if repeated.contains(title) {
            heading.name = format!("{group} {title}");
        } else {
            heading.parent = group.clone();
        }
    }
    Ok(())
}

/// The first column of a field. A name is preferred to an ID beside it.
fn find(columns: &[Column<'_>], field: Field) -> Option<usize> {
    let candidates = columns.iter().filter(|column| column.field == Some(field));
    candidates.min_by_key(|column| letters(&column.title).ends_with("id")).map(|it| it.index)
}

/// The column that names what is granted most specifically, among those broader than `than`.
fn most_specific(columns: &[Column<'_>], than: Option<Field>) -> Option<(usize, Field)> {
    let is_broader = |field: &Field| field.is_granted() && than.is_none_or(|than| *field < than);
    let fields = columns.iter().filter_map(|column| column.field).filter(is_broader);
    let field = fields.max()?;
    Some((find(columns, field)?, field))
}

fn header_error(line: u64, message: impl Into<String>) -> RowError {
    RowError::new(line, "header", RowErrorCode::InvalidHeader, message)
}
