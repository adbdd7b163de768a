//! Rendering of results, as a step separate from running a command.
//!
//! A handler returns a typed result that implements `Serialize`, which gives its `--json` form, and
//! [`Render`], which gives its text form and exit code. The command line prints it with
//! [`Out::report`](crate::output::out::Out::report); the console uses
//! [`to_lines`](crate::output::out::to_lines). Handlers receive an `Out` only for progress
//! messages, prompts and streams.

use bailiwick_admin::export::rows_to_csv;
use bailiwick_policy::name::sort_key;
use serde::Serialize;
use serde_json::Value;

use crate::exit::{CliError, Exit};

/// The text form and the exit code of a result.
pub(crate) trait Render {
    /// Writes the text form. Not called with `--json`.
    fn render(&self, text: &mut Text);

    /// Messages for standard error that follow the result, with and without `--json`.
    fn remarks(&self) -> Vec<String> {
        Vec::new()
    }

    /// The exit code.
    fn exit(&self) -> Exit {
        Exit::Done
    }
}

/// A result that has both a text form and a JSON form.
pub(crate) trait Report: Render {
    /// The JSON form, with the keys of each object sorted.
    fn to_json(&self) -> Result<Value, CliError>;
}

impl<T: Render + Serialize> Report for T {
    fn to_json(&self) -> Result<Value, CliError> {
        serde_json::to_value(self)
            .map_err(|error| CliError::Local(format!("cannot encode the result as JSON: {error}")))
    }
}

/// The text form of a result, before it is escaped and laid out for an output.
#[derive(Default)]
pub(crate) struct Text {
    pub blocks: Vec<Block>,
    /// Whether a person reads the text. Programs may depend on the wording of tables.
    pub is_for_terminal: bool,
}

/// A part of a [`Text`].
pub(crate) enum Block {
    /// A line for standard output.
    Line(String),
    /// A table for standard output.
    Table { header: Vec<String>, rows: Vec<Vec<String>> },
    /// A table with a header and any number of columns, split into bands that fit the terminal.
    Grid(Vec<Vec<String>>),
    /// The content of a file, for standard output.
    Raw(String),
    /// A line for standard error.
    Note(String),
}

impl Text {
    /// Adds a line of the result.
    pub fn line(&mut self, line: impl Into<String>) {
        self.blocks.push(Block::Line(line.into()));
    }

    /// Adds several lines of the result.
    pub fn lines(&mut self, lines: impl IntoIterator<Item: Into<String>>) {
        self.blocks.extend(lines.into_iter().map(|line| Block::Line(line.into())));
    }

    /// Adds a table. Its columns are fitted to the output's width when it is printed.
    pub fn table(&mut self, header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
        let header = header.iter().map(|title| (*title).to_owned()).collect();
        self.blocks.push(Block::Table { header, rows: rows.into_iter().collect() });
    }

    /// Like [`Self::table`], in the order in which people expect the first column.
    pub fn sorted_table(&mut self, header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
        let mut rows = Vec::from_iter(rows);
        rows.sort_by_cached_key(|row| row.first().map(|cell| sort_key(cell)));
        self.table(header, rows);
    }

    /// Combines the tables into one CSV, and turns the lines around them into notes. A text without
    /// a table stays as it is.
    pub fn into_csv(self) -> Result<Self, CliError> {
        let mut columns: Vec<String> = Vec::new();
        for block in &self.blocks {
            let Block::Table { header, .. } = block else { continue };
            let new = Vec::from_iter(header.iter().filter(|it| !columns.contains(it)).cloned());
            columns.extend(new);
        }
        if columns.is_empty() {
            return Ok(self);
        }

        let mut all = vec![columns.clone()];
        let mut notes = Vec::new();
        for block in self.blocks {
            match block {
                Block::Table { header, rows } => {
                    all.extend(rows.iter().map(|row| spread(row, &header, &columns)));
                }
                Block::Line(line) if line.is_empty() => {}
                Block::Line(line) => notes.push(Block::Note(line)),
                other => notes.push(other),
            }
        }

        let csv = rows_to_csv(&all).map_err(|error| CliError::Local(error.to_string()))?;
        let csv = Block::Raw(String::from_utf8_lossy(&csv).into_owned());
        Ok(Self { blocks: std::iter::once(csv).chain(notes).collect(), is_for_terminal: false })
    }

    /// Adds a message that is not part of the result, so that scripts don't see it.
    pub fn note(&mut self, note: impl Into<String>) {
        self.blocks.push(Block::Note(note.into()));
    }
}

/// Puts a row's cells under `columns`, which include those of its header.
fn spread(row: &[String], header: &[String], columns: &[String]) -> Vec<String> {
    // Two columns of a table can have one title.
    if header == columns && row.len() == columns.len() {
        return row.to_vec();
    }

    let cell = |column: &String| row.get(header.iter().position(|it| it == column)?).cloned();
    columns.iter().map(|column| cell(column).unwrap_or_default()).collect()
}
