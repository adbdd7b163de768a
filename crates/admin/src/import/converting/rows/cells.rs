//! Parses the cells of one record, and collects their errors.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::limits::NAME_CHARS_MAX;
use bailiwick_policy::name::{Name, abbreviate, check_text};

use crate::import::converting::{names, places};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::{Record, Table};
use crate::import::recognising::layout::Layout;

/// The cells of one record, with the errors found so far.
pub struct Cells<'a> {
    pub table: &'a Table,
    pub record: &'a Record,
    pub layout: &'a Layout,
    pub errors: Vec<RowError>,
    /// The number of names whose tabs and line breaks were replaced.
    pub collapsed: u64,
}

impl<'a> Cells<'a> {
    /// Reports an error if the record is too short or too long, or has a damaged cell.
    pub fn new(table: &'a Table, record: &'a Record, layout: &'a Layout) -> Self {
        let mut cells = Self { table, record, layout, errors: Vec::new(), collapsed: 0 };

        let actual = record.cells.len();
        let expected = table.header.names.len();
        if actual < expected {
            let mut message = format!("the row has only {actual} of {expected} columns");
            if let (1, Some(text)) = (actual, record.cells.get(0)) {
                message.push_str(&format!(": complete it, or remove `{}`", abbreviate(text)));
            }
            cells.report(&table.column_name(actual), RowErrorCode::WrongCellCount, message);
        } else if record.cells.iter().skip(expected).any(|cell| !cell.is_empty()) {
            let message = format!("the row has {actual} columns, but the header has {expected}");
            cells.report(&table.column_name(expected), RowErrorCode::WrongCellCount, message);
        }

        cells.errors.extend(table.damaged_cells(record));
        cells
    }

    /// Records an error in this row.
    pub fn report(&mut self, column: &str, code: RowErrorCode, message: impl Into<String>) {
        self.errors.push(RowError::new(self.record.line, column, code, message));
    }

    /// The text of a cell, or else its default; `None` if there is neither, or if it is damaged.
    pub fn text(&self, column: &str) -> Option<&'a str> {
        if let Some(default) = self.table.default_for(self.record, column) {
            return Some(default);
        }
        let index = self.table.index_of(column)?;
        self.record.cells.get(index).filter(|_| !self.is_damaged(index))
    }

    /// Whether a cell has no value of its own, and takes its column's default.
    pub(super) fn is_default(&self, column: &str) -> bool {
        self.table.default_for(self.record, column).is_some()
    }

    fn is_damaged(&self, index: usize) -> bool {
        self.record.damaged.iter().any(|(damaged, _)| *damaged == index)
    }

    /// Like [`text`](Self::text), but fails for a damaged cell, which is already reported.
    fn checked_text(&self, column: &str) -> Result<Option<&'a str>, ()> {
        let damaged = self.table.index_of(column).is_some_and(|index| self.is_damaged(index));
        if damaged { Err(()) } else { Ok(self.text(column)) }
    }

    /// Parses a cell that must not be blank.
    pub(super) fn parse_required<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<T> {
        match self.checked_text(column).ok()?? {
            "" => {
                self.report(column, RowErrorCode::MissingValue, "a value is required");
                None
            }
            text => self.or_report(column, text.parse()),
        }
    }

    /// Parses a cell that may be blank. A blank cell clears the field; a missing column keeps it.
    pub(super) fn parse_optional<T, E: Display>(
        &mut self,
        column: &str,
        parse: impl FnOnce(&'a str) -> Result<T, E>,
    ) -> Option<Field<T>> {
        match self.checked_text(column).ok()? {
            None => Some(Field::Keep),
            Some("") => Some(Field::Clear),
            Some(text) => self.or_report(column, parse(text)).map(Field::To),
        }
    }

    pub(super) fn field<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<Field<T>> {
        self.parse_optional(column, |text| text.parse().map_err(|error: T::Err| error.to_string()))
    }

    /// Parses the code or the name of a zone or a concept. Until [`places::resolve`] has run, a name
    /// stands in the row as the code that it would give.
    pub(super) fn place<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<Field<T>> {
        self.parse_optional(column, |text| {
            text.parse().or_else(|error: T::Err| {
                let name = names::parse(text)?;
                places::code_for(name.as_str()).parse().map_err(|_| error.to_string())
            })
        })
    }

    pub(super) fn option<T: FromStr<Err: Display>>(&mut self, column: &str) -> Option<Option<T>> {
        self.field(column).map(|field| match field {
            Field::Keep | Field::Clear => None,
            Field::To(value) => Some(value),
        })
    }

    pub(super) fn short_text(&mut self, column: &str) -> Option<Field<Arc<str>>> {
        self.parse_optional(column, |text| check_short(text).map(|()| text.into()))
    }

    /// Parses the column `name`, which may be blank.
    pub(super) fn name(&mut self) -> Option<Field<Name>> {
        self.collapsed += u64::from(self.text("name").is_some_and(names::has_break));
        self.parse_optional("name", names::parse)
    }

    pub(super) fn required_name(&mut self) -> Option<Name> {
        match self.name()? {
            Field::To(name) => Some(name),
            Field::Keep => None,
            Field::Clear => {
                self.report("name", RowErrorCode::MissingValue, "a value is required");
                None
            }
        }
    }

    /// Parses a part of a person's name. It may have a line break, but no tab.
    pub(super) fn name_part(&mut self, column: &str) -> Option<Field<Arc<str>>> {
        if !self.text(column).is_some_and(|text| text.contains('\t')) {
            return self.short_text(column);
        }
        self.collapsed += 1;
        self.parse_optional(column, |text| {
            let text = names::collapse(text);
            check_short(&text).map(|()| Arc::from(text))
        })
    }

    fn or_report<T, E: Display>(&mut self, column: &str, result: Result<T, E>) -> Option<T> {
        let mut message = match result {
            Ok(value) => return Some(value),
            Err(error) => error.to_string(),
        };

        // Some parsers quote the value or the offending part of it, and others don't.
        let text = self.text(column).unwrap_or_default();
        if !quotes_value(&message, text) {
            message = format!("`{}`: {message}", abbreviate(text));
        }
        self.report(column, RowErrorCode::InvalidValue, message);
        None
    }
}

/// Whether a message contains a value, or a part of it in backticks.
fn quotes_value(message: &str, value: &str) -> bool {
    let mut quoted = message.split('`').skip(1).step_by(2);
    message.contains(&abbreviate(value))
        || quoted.any(|part| part.len() > 1 && value.contains(part.trim_end_matches('…')))
}

pub(super) fn check_short(text: &str) -> Result<(), String> {
    check_text(text).map_err(|error| names::describe_invalid(text, &error))?;
    if text.chars().count() > NAME_CHARS_MAX {
        return Err(format!("`{}` is longer than {NAME_CHARS_MAX} characters", abbreviate(text)));
    }
    Ok(())
}
