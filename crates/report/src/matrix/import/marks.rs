//! Converts the marks of a file to the values of the rows that they stand in.

use std::borrow::Cow;

use bailiwick_model::access::{Level, Levels};
use bailiwick_model::matrix_cells::{Row, Value};
use bailiwick_model::permission::{Action, Actions};

use super::names::Names;
use crate::matrix::axis::{Axis, Grid};
use crate::matrix::{FileHeading, FileRow, HeadingKind, Mark, MatrixFile, MatrixKind};

/// The actions that Write stands for.
const WRITING: Actions = Actions::C.union(Actions::E).union(Actions::D);

/// What a file says about a cell: the levels or actions that it mentions, and those that it grants.
#[derive(Clone, Copy, Default)]
pub(super) struct Statement {
    pub mentioned: Value,
    pub granted: Value,
}

impl Statement {
    /// The value that a cell has afterwards.
    pub fn apply(self, value: Value) -> Value {
        Value(value.0 & !self.mentioned.0 | self.granted.0)
    }

    /// Whether two values are equal in what the statement mentions.
    pub fn agrees(self, left: Value, right: Value) -> bool {
        (left.0 ^ right.0) & self.mentioned.0 == 0
    }

    /// Combines two statements about one cell, unless they contradict each other.
    pub fn and(self, other: Self) -> Option<Self> {
        let granted = Value(self.granted.0 | other.granted.0);
        (self.agrees(self.granted, granted) && other.agrees(other.granted, granted))
            .then_some(Self { mentioned: Value(self.mentioned.0 | other.mentioned.0), granted })
    }
}

/// Reads a mark in a line that is about one `action`, or else the whole row. `offered` is all that
/// the row can grant. The error says why the mark does not suit the row.
pub(super) fn read(
    mark: Mark,
    row: &Row,
    offered: Value,
    action: Option<Value>,
    separates_writes: bool,
) -> Result<Statement, &'static str> {
    let mentioned = action.unwrap_or_else(|| row.full_value());
    let has_parts = matches!(row, Row::Resource(..) | Row::Module(_));

    let granted = match (mark, row) {
        // This row is read from the resource's cell, in which only plain levels mean all endpoints.
        (Mark::Levels(_) | Mark::All, Row::AllEndpoints(..)) => Value::HELD,
        (_, Row::AllEndpoints(..)) => return Ok(Statement::default()),
        (Mark::Nothing | Mark::Denied | Mark::Implied, _) => Value::NONE,
        (Mark::Yes | Mark::All | Mark::Conditional(_), _) if action.is_some() || !has_parts => {
            mentioned
        }
        (Mark::All, _) => offered,
        (Mark::Yes, _) if offered.0.is_power_of_two() => offered,
        (Mark::Yes | Mark::Conditional(_), _) => {
            return Err("the mark names no level or action: say which it stands for");
        }
        (Mark::Levels(levels) | Mark::Narrowed(levels, _), _) => from_levels(levels, row, offered)?,
        (Mark::Actions(actions), _) => from_actions(actions, row, separates_writes)?,
    };

    if !mentioned.contains(granted) {
        return Err("the mark names another action than its heading: correct one of them");
    }
    Ok(Statement { mentioned, granted })
}

/// The level or action that a word such as `View` names.
pub(super) fn parse_action(word: &str) -> Option<Mark> {
    let word = match word.to_ascii_lowercase().as_str() {
        "add" => "create",
        "update" | "modify" => "edit",
        "remove" => "delete",
        _other => word,
    };
    match word.parse::<Level>() {
        Ok(Level::Read) => Some(Mark::Levels(Levels::R)),
        Ok(Level::Write) => Some(Mark::Levels(Levels::W)),
        Err(_) => word.parse::<Action>().ok().map(|action| Mark::Actions(action.into())),
    }
}

/// Whether a file tells creating or deleting from editing, so that `edit` cannot stand for Write.
pub(super) fn separates_writes(file: &MatrixFile) -> bool {
    let headings = file.rows.iter().filter_map(|row| parse_action(&row.heading.action));
    let mut marks = file.marks.iter().copied().chain(headings);
    marks.any(|mark| matches!(mark, Mark::Actions(it) if it.intersects(Actions::C | Actions::D)))
}

const YES_OR_NO: &str = "the row has no levels or actions: write `yes`, or leave the cell blank";

fn from_levels(levels: Levels, row: &Row, offered: Value) -> Result<Value, &'static str> {
    match row {
        Row::Resource(..) => Ok(levels.into()),
        Row::Module(_) => {
            let mut actions = Actions::empty();
            actions.set(Actions::V, levels.contains(Levels::R));
            if levels.contains(Levels::W) {
                let writing = offered.actions() & WRITING;
                actions |= if writing.is_empty() { Actions::E } else { writing };
            }
            Ok(actions.into())
        }
        _held => Err(YES_OR_NO),
    }
}

fn from_actions(
    actions: Actions,
    row: &Row,
    separates_writes: bool,
) -> Result<Value, &'static str> {
    let changing = actions - Actions::V;
    let is_write = changing == WRITING || (changing == Actions::E && !separates_writes);
    match row {
        Row::Module(_) => Ok(actions.into()),
        Row::Resource(..) if is_write || changing.is_empty() => {
            let mut levels = Levels::empty();
            levels.set(Levels::R, actions.contains(Actions::V));
            levels.set(Levels::W, is_write);
            Ok(levels.into())
        }
        Row::Resource(..) => Err("a resource has only Read and Write: write one or both"),
        _held => Err(YES_OR_NO),
    }
}

/// A scope is held or not, so a permission with levels or actions becomes one row for each. A row
/// is left out if its scope neither exists nor is granted.
pub(super) fn split_levels<'f>(
    file: &'f MatrixFile,
    kind: MatrixKind,
    grid: &Grid<'_>,
) -> Cow<'f, MatrixFile> {
    let words = [Level::Read, Level::Write].map(Word::Level);
    let words = words.into_iter().chain(Action::ALL.map(Word::Action));
    let words = Vec::from_iter(words.filter(|word| file.marks.iter().any(|it| word.is_in(*it))));
    if kind != MatrixKind::ControlsScopes || words.is_empty() {
        return Cow::Borrowed(file);
    }

    let scopes = Names::new(grid.rows(), HeadingKind::Scope, Axis::current);
    let mut rows = Vec::new();
    for row in &file.rows {
        // A row that already stands for one scope stays as it is.
        let is_scope = !row.heading.id.is_empty() || !row.heading.action.is_empty();
        if is_scope || file.cells(row).any(|(_, mark)| mark == Mark::Yes) {
            rows.push(row.clone());
            continue;
        }

        let count = rows.len();
        for word in &words {
            let heading = FileHeading { action: word.name(), ..row.heading.clone() };
            let is_granted = |mark: Mark| mark == Mark::All || word.is_in(mark);
            if file.cells(row).any(|(_, mark)| is_granted(mark))
                || !scopes.find(&heading).is_empty()
            {
                // The two marks that follow the file's own are Nothing and Yes.
                let convert = |mark| file.marks.len() as u32 + 1 + u32::from(is_granted(mark));
                let cells = row.cells.iter().map(|&cell| file.mark(cell).map_or(0, convert));
                rows.push(FileRow { heading, cells: cells.collect() });
            }
        }
        if rows.len() == count && !scopes.find(&row.heading).is_empty() {
            rows.push(row.clone());
        }
    }

    let marks = [&file.marks[..], &[Mark::Nothing, Mark::Yes]].concat();
    Cow::Owned(MatrixFile { rows, marks, ..file.clone() })
}

/// A level or an action that marks can name.
#[derive(Clone, Copy)]
enum Word {
    Level(Level),
    Action(Action),
}

impl Word {
    fn is_in(self, mark: Mark) -> bool {
        match (self, mark) {
            (Self::Level(Level::Read), Mark::Levels(levels)) => levels.contains(Levels::R),
            (Self::Level(Level::Write), Mark::Levels(levels)) => levels.contains(Levels::W),
            (Self::Action(action), Mark::Actions(actions)) => actions.has(action),
            _ => false,
        }
    }

    fn name(self) -> String {
        match self {
            Self::Level(level) => level.to_string(),
            Self::Action(action) => action.to_string(),
        }
    }
}
