//! Reads the rows of one sheet of a matrix, once its shape is known.

use std::collections::HashMap;

use bailiwick_policy::access::Class;
use bailiwick_policy::limits::MATRIX_FILE_CELLS_MAX;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::matrix::{
    FileFormat, FileHeading, FileRow, Mark, MatrixFile, MatrixKind, MatrixOrigin,
};
use itertools::{Itertools, iproduct};

use super::marks::{self, Marks};
use super::options::{Axis, EmptyRows, MatrixOptions, Question};
use super::quote_all;
use super::shape::{Shape, parse_class};
use crate::cell;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::grid::{Grid, GridRow};
use crate::import::recognising::layout::{HiddenRows, Layout};
use crate::import::spelling::letters;
use crate::results::matrix::REPORT_MARK;

/// The characters between the values of a cell that lists roles, permissions or actions.
const LIST_SEPARATORS: [char; 4] = [',', ';', '|', '\n'];
/// Characters that decorate the heading of a section.
const DECORATIONS: [char; 7] = ['#', '-', '=', '*', ':', '—', ' '];
/// Parts of unknown marks that only the exports of effective rights, usage and comparisons have.
const REPORT_PHRASES: [&str; 5] =
    [" through ", " as an owner", " since ", "(was: ", "(endpoints changed)"];

/// What was read from a sheet. The matrix is incomplete if there are questions.
pub(super) struct Sheet {
    pub file: MatrixFile,
    pub questions: Vec<Question>,
    pub notes: Vec<String>,
}

/// Reads the rows below the header. `class` is that of the rows that name none.
pub(super) fn read(
    grid: &Grid,
    shape: &Shape,
    class: Option<Class>,
    layout: &Layout,
    options: &MatrixOptions,
) -> Result<Sheet, Vec<RowError>> {
    // An export says what was there, so a filter that a reviewer left on hides nothing.
    let mut notes = Vec::new();
    let mut format = FileFormat::Foreign;
    if shape.is_export() {
        format = FileFormat::Export(find_origin(grid).map_err(|error| vec![error])?);
    } else {
        notes.extend(grid.check_hidden(shape.body, layout).map_err(|error| vec![error])?);
    }
    let reads_hidden = shape.is_export() || layout.hidden_rows == Some(HiddenRows::Read);
    let rows = grid.rows.iter().skip(shape.body).filter(|row| reads_hidden || !row.is_hidden);
    let rows = rows.collect_vec();

    let mut reader = Reader::new(grid, shape, &rows, class, options);
    let mut errors = Vec::new();
    for row in rows {
        errors.extend(reader.read_row(row).err());
        if reader.rows.len() * reader.columns.len() > MATRIX_FILE_CELLS_MAX {
            let message =
                format!("the matrix has more than {MATRIX_FILE_CELLS_MAX} cells: split it");
            return Err(vec![RowError::new(row.line, "file", RowErrorCode::TooLarge, message)]);
        }
    }

    let mut questions = reader.marks.questions();
    if format == FileFormat::Export(None) {
        check_not_report(&questions).map_err(|error| vec![error])?;
    }
    if let Some((line, first)) = reader.unclear.first().cloned() {
        questions.insert(0, Question::EmptyRows { first, line, rows: reader.unclear.len() as u64 });
    } else if errors.is_empty() && reader.rows.is_empty() && !shape.is_export() {
        let message = "the matrix has no rows below its header: check that it is the right file";
        errors.push(RowError::new(1, "file", RowErrorCode::MissingValue, message));
    }
    if !errors.is_empty() && reader.unclear.is_empty() {
        return Err(errors);
    }

    if !reader.skipped.is_empty() {
        let rows = quote_all(reader.skipped.iter().copied());
        notes.push(format!("read as headings or notes, not as permissions: {rows}"));
    }
    let file = MatrixFile {
        format,
        sheet: grid.sheet.clone(),
        may_be_transposed: shape.roles_in.is_none(),
        columns: reader.columns,
        rows: reader.rows,
        marks: reader.marks.palette,
    };
    let file = if shape.roles_in == Some(Axis::Rows) { file.transposed() } else { file };
    Ok(Sheet { file, questions, notes })
}

/// The text of a row that records where an export comes from. Sorting may have moved the row.
fn origin_text(row: &GridRow) -> Option<&str> {
    let (_, text) = row.filled().next()?;
    (text.starts_with(MatrixOrigin::PREFIX) || text == REPORT_MARK).then_some(text)
}

fn find_origin(grid: &Grid) -> Result<Option<MatrixOrigin>, RowError> {
    let texts = grid.rows.iter().filter_map(|row| Some((row.line, origin_text(row)?)));
    let mut texts = texts.unique_by(|(_, text)| *text);
    let Some((line, text)) = texts.next() else { return Ok(None) };
    let refusal = |message: &str| RowError::new(line, "file", RowErrorCode::WrongKind, message);

    if texts.next().is_some() {
        return Err(refusal("the file joins several exports: import them one at a time"));
    }
    if text == REPORT_MARK {
        return Err(report_error(line));
    }

    let origin: MatrixOrigin = text.parse().map_err(refusal)?;
    let kind = origin.kind;
    if matches!(kind, MatrixKind::UsersModules | MatrixKind::RolesEndpoints) {
        return Err(refusal(&format!(
            "the matrix {} × {} is derived from other grants, so it cannot be imported: import the \
             matrix of permission sets or of roles' privileges",
            kind.columns_title(),
            kind.rows_title()
        )));
    }
    Ok(Some(origin))
}

/// Recognises a report without an origin by its cells, which would otherwise be unknown marks.
fn check_not_report(questions: &[Question]) -> Result<(), RowError> {
    for question in questions {
        if let Question::Mark { mark, line, .. } = question
            && REPORT_PHRASES.iter().any(|phrase| mark.contains(phrase))
        {
            return Err(report_error(*line));
        }
    }
    Ok(())
}

fn report_error(line: u64) -> RowError {
    let message = "the file is a report, such as effective rights or a comparison, so it \
                   cannot be imported: export the grants with `bailiwick export matrix`";
    RowError::new(line, "file", RowErrorCode::WrongKind, message)
}

/// The habits of a sheet, which tell a heading from a row without grants.
struct Habits {
    /// Whether every row with marks has all of them, and some say no.
    spells_out_no: bool,
    /// Whether every row with marks has something besides its name, such as a description.
    describes_rows: bool,
    /// The columns that give a value once for several rows, as merged cells do.
    filled_down: Vec<usize>,
}

impl Habits {
    fn of(shape: &Shape, rows: &[&GridRow]) -> Self {
        let marked = || rows.iter().filter(|row| has_marks(shape, row));
        let says_no = |text: &str| marks::interpret(text) == Some(Mark::Nothing);
        let spells_out_no = marked().all(|row| mark_texts(shape, row).all(|it| !it.is_empty()))
            && marked().flat_map(|row| mark_texts(shape, row)).unique().any(says_no);
        let describes_rows = marked().all(|row| {
            row.filled().count() > mark_texts(shape, row).filter(|it| !it.is_empty()).count() + 1
        });

        // A name is only shared by rows that differ in their actions.
        let shared = [shape.role, shape.parent, shape.action.map(|_| shape.name)];
        let never_repeats = |index: &usize| {
            let texts = marked().map(|row| row.text(*index));
            texts.tuple_windows().all(|(above, text)| text.is_empty() || text != above)
        };
        let filled_down = shared.into_iter().flatten().filter(never_repeats).collect();
        Self { spells_out_no, describes_rows, filled_down }
    }
}

fn mark_texts<'a>(shape: &'a Shape, row: &'a GridRow) -> impl Iterator<Item = &'a str> {
    shape.marks.iter().map(|column| row.text(column.index))
}

/// Whether a row has a mark, or else a name in a list whose rows need none.
fn has_marks(shape: &Shape, row: &GridRow) -> bool {
    if shape.marks.is_empty() {
        return !row.text(shape.name).is_empty();
    }
    mark_texts(shape, row).any(|text| !text.is_empty())
}

struct Reader<'a> {
    shape: &'a Shape,
    options: &'a MatrixOptions,
    /// The last row of the header.
    titles: Option<&'a GridRow>,
    is_csv: bool,
    class: Option<Class>,
    /// `None` for an export, which has no headings.
    habits: Option<Habits>,
    marks: Marks<'a>,
    /// The latest heading.
    section: String,
    /// The latest value of each column that is filled down.
    above: HashMap<usize, &'a str>,
    columns: Vec<FileHeading>,
    column_indexes: HashMap<String, usize>,
    /// In a grid: the index in `columns` of each column of marks.
    targets: Vec<usize>,
    rows: Vec<FileRow>,
    row_indexes: HashMap<([String; 4], Option<Class>), usize>,
    /// The first text of each row that was taken as a heading or a note.
    skipped: Vec<&'a str>,
    /// The line and the name of each row that may be a heading.
    unclear: Vec<(u64, String)>,
}

impl<'a> Reader<'a> {
    fn new(
        grid: &'a Grid,
        shape: &'a Shape,
        rows: &[&GridRow],
        class: Option<Class>,
        options: &'a MatrixOptions,
    ) -> Self {
        let mut reader = Self {
            shape,
            options,
            titles: shape.body.checked_sub(1).and_then(|index| grid.rows.get(index)),
            is_csv: grid.sheet.is_none(),
            class,
            habits: (!shape.is_export()).then(|| Habits::of(shape, rows)),
            marks: Marks::new(options, shape.is_export()),
            section: String::new(),
            above: HashMap::new(),
            columns: Vec::new(),
            column_indexes: HashMap::new(),
            targets: Vec::new(),
            rows: Vec::new(),
            row_indexes: HashMap::new(),
            skipped: Vec::new(),
            unclear: Vec::new(),
        };
        if shape.role.is_none() {
            reader.targets = shape.marks.iter().map(|it| reader.column(&it.heading)).collect();
        }
        reader
    }

    fn read_row(&mut self, row: &'a GridRow) -> Result<(), RowError> {
        let shape = self.shape;
        if origin_text(row).is_some() || self.repeats_header(row) {
            return Ok(());
        }
        for index in self.habits.iter().flat_map(|habits| &habits.filled_down) {
            if !row.text(*index).is_empty() {
                self.above.insert(*index, row.text(*index));
            }
        }
        if self.is_heading(row) {
            return Ok(());
        }

        self.check_width(row)?;
        let heading = self.heading(row)?;
        let Some(role_column) = shape.role else { return self.read_marks(row, &heading, None) };

        let roles = self.split(role_column, self.required(row, role_column)?);
        let names = self.split(shape.name, heading.name.clone());
        let actions = match cell::split(&heading.action, &LIST_SEPARATORS) {
            actions if actions.is_empty() => vec![String::new()],
            actions => actions,
        };
        for (role, name, action) in iproduct!(roles, names, actions) {
            let role = FileHeading { line: row.line, name: role, ..FileHeading::default() };
            let column = self.column(&role);
            self.read_marks(row, &FileHeading { name, action, ..heading.clone() }, Some(column))?;
        }
        Ok(())
    }

    /// Whether a row repeats the header, as on each page of a printed matrix. Its first cell may
    /// then be the heading of a section.
    fn repeats_header(&mut self, row: &GridRow) -> bool {
        let Some(titles) = self.titles else { return false };
        let is_same = |index: usize| row.text(index) == titles.text(index);
        if self.shape.role.is_some() || self.shape.is_export() {
            return self.shape.labels().all(is_same);
        }

        let names_roles = self.shape.marks.iter().all(|column| is_same(column.index))
            && !self.shape.marks.iter().all(|column| marks::is_mark(&column.title, self.options));
        if names_roles && !is_same(self.shape.name) {
            self.section = row.text(self.shape.name).to_owned();
        }
        names_roles
    }

    /// Whether a row is a heading, a note or a total, rather than a row of the matrix.
    fn is_heading(&mut self, row: &'a GridRow) -> bool {
        let shape = self.shape;
        let Some((habits, (_, first))) = self.habits.as_ref().zip(row.filled().next()) else {
            return false;
        };
        if matches!(letters(first).as_str(), "total" | "totals") {
            self.skipped.push(first);
            return true;
        }
        if has_marks(shape, row) {
            return false;
        }

        let has_name = [Some(shape.name), shape.action]
            .into_iter()
            .flatten()
            .any(|it| !row.text(it).is_empty());
        let is_alone = row.filled().nth(1).is_none();
        let is_decorated = first.trim_matches(DECORATIONS) != first || first.contains('=');
        let is_identifier = !first.contains(' ') && first.contains(['.', ':', '_', '/']);
        let is_heading = match self.options.empty_rows {
            _ if !has_name => true,
            _ if shape.role.is_some() => is_alone,
            _ if is_alone && is_decorated => true,
            Some(EmptyRows::Permissions) => false,
            Some(EmptyRows::Sections) if is_alone => true,
            _ if habits.spells_out_no => true,
            _ if !is_alone || is_identifier || marks::is_action(first) => false,
            _ if habits.describes_rows => true,
            _ => {
                self.unclear.push((row.line, first.to_owned()));
                true
            }
        };

        if is_heading {
            self.skipped.push(first);
        }
        if is_heading && is_alone && shape.role.is_none_or(|role| row.text(role).is_empty()) {
            self.section = marks::plain(first).trim_matches(DECORATIONS).to_owned();
        }
        is_heading
    }

    /// Refuses a row of a CSV file whose cells have shifted, or were cut off.
    fn check_width(&self, row: &GridRow) -> Result<(), RowError> {
        let expected = self.titles.map_or(0, |titles| titles.cells.len());
        let has_extra = (expected..row.cells.len()).any(|index| !row.text(index).is_empty());
        if !self.is_csv || (row.cells.len() >= self.shape.width && !has_extra) {
            return Ok(());
        }

        let message = format!(
            "the row has {} cells, but the header has {expected}: add the missing cells, or quote \
             those that contain the delimiter",
            row.cells.len()
        );
        Err(RowError::new(row.line, "row", RowErrorCode::WrongCellCount, message))
    }

    /// What a row is about.
    fn heading(&self, row: &GridRow) -> Result<FileHeading, RowError> {
        let shape = self.shape;
        let optional =
            |index: Option<usize>| index.map_or(Ok(String::new()), |it| self.label(row, it));

        let id = optional(shape.id)?;
        let mut heading = FileHeading {
            line: row.line,
            name: if id.is_empty() {
                self.required(row, shape.name)?
            } else {
                self.label(row, shape.name)?
            },
            id,
            parent: optional(shape.parent)?,
            action: optional(shape.action)?,
            class: self.class,
        };
        if heading.parent.is_empty() {
            heading.parent.clone_from(&self.section);
        }

        let method = optional(shape.method)?;
        if !method.is_empty() && heading.name.starts_with('/') {
            heading.name = format!("{method} {}", heading.name);
        }
        if let Some(index) = shape.class {
            let invalid =
                |message: String| self.error(row, index, RowErrorCode::InvalidValue, message);
            heading.class = Some(parse_class(&self.required(row, index)?).map_err(invalid)?);
        }
        Ok(heading)
    }

    /// Stores the marks of a row. `role` is the only column that a row of a list is about.
    fn read_marks(
        &mut self,
        row: &'a GridRow,
        heading: &FileHeading,
        role: Option<usize>,
    ) -> Result<(), RowError> {
        let shape = self.shape;
        if let Some(role) = role.filter(|_| shape.marks.is_empty()) {
            let index = self.row(heading, "");
            let yes = self.marks.position(Mark::Yes);
            return self.store(row.line, index, role, yes);
        }

        let mut latest_row = None;
        for (position, column) in shape.marks.iter().enumerate() {
            let index = match latest_row {
                Some((action, index)) if action == &column.action => index,
                _ => self.row(heading, &column.action),
            };
            latest_row = Some((&column.action, index));

            let text = row.cells.get(column.index).unwrap_or_default();
            let cell = self.marks.read(text, row.line, column);
            if let Some(target) = role.or(self.targets.get(position).copied()) {
                self.store(row.line, index, target, cell)?;
            }
        }
        Ok(())
    }

    /// Stores a cell. The rows of a list add up, but a grid must not disagree with itself.
    fn store(&mut self, line: u64, row: usize, column: usize, cell: u32) -> Result<(), RowError> {
        let Some(row) = self.rows.get_mut(row).filter(|_| cell != 0) else { return Ok(()) };
        let stored = row.cell_mut(column);
        if *stored == 0 || *stored == cell {
            *stored = cell;
            return Ok(());
        }

        let both = self.marks.get(*stored).zip(self.marks.get(cell));
        let sum = both.and_then(|(one, other)| marks::combine(one, other));
        if let Some(sum) = sum.filter(|_| self.shape.role.is_some()) {
            *stored = self.marks.position(sum);
            return Ok(());
        }

        let role = self.columns.get(column).map_or("", |column| column.name.as_str());
        let FileHeading { name, action, line: first, .. } = &row.heading;
        let message = format!(
            "`{}`, first listed on line {first}, has different marks for `{}`: keep one of them",
            abbreviate(format!("{name} {action}").trim_end()),
            abbreviate(role)
        );
        Err(RowError::new(line, abbreviate(role), RowErrorCode::ConflictingRows, message))
    }

    /// The index of a column of the matrix, which is added if it is new.
    fn column(&mut self, heading: &FileHeading) -> usize {
        *self.column_indexes.entry(heading.name.clone()).or_insert_with(|| {
            self.columns.push(heading.clone());
            self.columns.len() - 1
        })
    }

    /// The index of a row of the matrix, which is added if it is new.
    fn row(&mut self, heading: &FileHeading, action: &str) -> usize {
        let mut heading = heading.clone();
        if !action.is_empty() {
            heading.action = [heading.action.as_str(), action].join(" ").trim_start().to_owned();
        }

        // `View` below the heading `Orders` is an action on orders.
        let may_be_action = heading.action.is_empty() && !heading.parent.is_empty();
        if may_be_action && !self.shape.is_export() && marks::is_action(&heading.name) {
            heading.action =
                std::mem::replace(&mut heading.name, std::mem::take(&mut heading.parent));
        }

        let FileHeading { name, id, parent, action, class, .. } = &heading;
        let key = ([name, id, parent, action].map(String::clone), *class);
        *self.row_indexes.entry(key).or_insert_with(|| {
            self.rows.push(FileRow { heading, cells: Vec::new() });
            self.rows.len() - 1
        })
    }

    /// The values of a cell: several, if its header is a plural.
    fn split(&self, index: usize, text: String) -> Vec<String> {
        if self.shape.plurals.contains(&index) {
            cell::split(&text, &LIST_SEPARATORS)
        } else {
            vec![text]
        }
    }

    /// The decoded text of a cell, or else of the one that is filled down to it.
    fn label(&self, row: &GridRow, index: usize) -> Result<String, RowError> {
        let own = row.cells.get(index).filter(|text| !text.trim().is_empty());
        let text = own.or(self.above.get(&index).copied()).unwrap_or_default();
        match cell::decode(text) {
            Ok(text) => Ok(text.unwrap_or_default().into_owned()),
            Err(damage) => {
                Err(self.error(row, index, RowErrorCode::DamagedCell, damage.to_string()))
            }
        }
    }

    fn required(&self, row: &GridRow, index: usize) -> Result<String, RowError> {
        let text = self.label(row, index)?;
        if text.is_empty() {
            let message = "the cell is blank: fill it in, or remove the row".to_owned();
            return Err(self.error(row, index, RowErrorCode::MissingValue, message));
        }
        Ok(text)
    }

    fn error(&self, row: &GridRow, index: usize, code: RowErrorCode, message: String) -> RowError {
        let column = match self.titles.map_or("", |titles| titles.text(index)) {
            "" => format!("column {}", index + 1),
            title => abbreviate(title),
        };
        RowError::new(row.line, column, code, message)
    }
}
