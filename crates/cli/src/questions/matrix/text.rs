//! The text form of a matrix: short cells, with places, dates and sources in numbered notes.

use std::collections::HashMap;

use bailiwick_admin::results::matrix::{Cell, Label, Matrix, Row, Value};
use bailiwick_policy::access::Levels;
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::matrix::{Access, Fraction, HeadingKind, MatrixKind};

use crate::output::render::{Block, Text};

const EMPTY: &str = "·";

pub(super) fn render(matrix: &Matrix, text: &mut Text) {
    if matrix.rows.is_empty() || matrix.columns.is_empty() {
        return text.note(format!("no results {}", scope(matrix)));
    }
    let mut notes = Notes::default();
    let mut rows = vec![header(matrix)];
    if matrix.kind.class().is_some() {
        rows.push(counts("(stores)", matrix, |column| column.stores));
        rows.push(counts("(tills)", matrix, |column| column.tills));
    }
    for row in &matrix.rows {
        let indent = if row.label.parent.is_some() { "  " } else { "" };
        let mut line = vec![format!("{indent}{}", row.label.title())];
        for column in &matrix.columns {
            line.push(match row.cells.get(&column.id) {
                Some(cell @ Cell { uncalled: Some(uncalled), .. }) => {
                    format!("{} ({uncalled})", cell_text(cell, row, &mut notes))
                }
                Some(cell) => cell_text(cell, row, &mut notes),
                None => EMPTY.to_owned(),
            });
        }
        rows.push(line);
    }
    text.blocks.push(Block::Grid(rows));
    if !notes.texts.is_empty() {
        text.line("");
        text.lines(
            (1..).zip(notes.texts).map(|(number, note): (usize, _)| format!("[{number}] {note}")),
        );
    }
    if let Some(legend) = legend(matrix.kind) {
        text.note(legend);
    }
    text.note(format!(
        "{} and {} {}",
        counted(matrix.object_rows().count() as u64, "row"),
        counted(matrix.columns.len() as u64, "column"),
        scope(matrix)
    ));
}

fn header(matrix: &Matrix) -> Vec<String> {
    let corner = match matrix.kind.class() {
        Some(class) => format!("{} ({class})", matrix.kind.rows_title()),
        None => matrix.kind.rows_title().to_owned(),
    };
    let titles = matrix.column_titles().into_iter().zip(&matrix.columns).map(|(title, column)| {
        if column.default == Some(true) { format!("{title} (default)") } else { title }
    });
    std::iter::once(corner).chain(titles).collect()
}

fn counts(title: &str, matrix: &Matrix, count: fn(&Label) -> Option<u64>) -> Vec<String> {
    let counts = matrix.columns.iter().map(|column| count(column).unwrap_or(0).to_string());
    std::iter::once(title.to_owned()).chain(counts).collect()
}

/// The place and the revisions that a matrix covers.
fn scope(matrix: &Matrix) -> String {
    let mut scope = format!("at revision {}", matrix.revision);
    if let Some(place) = &matrix.place {
        scope = format!("within {place} {scope}");
    }
    if let Some(earlier) = matrix.compared_with {
        scope = format!("{scope}, compared with revision {earlier}");
    }
    scope
}

fn legend(kind: MatrixKind) -> Option<&'static str> {
    match kind {
        MatrixKind::GroupsData | MatrixKind::GroupsConfig => {
            Some("R read, W write, · none, 2/5 limited to 2 of 5 endpoints")
        }
        MatrixKind::SetsModules | MatrixKind::UsersModules => {
            Some("V view, C create, E edit, D delete, A approval, · none")
        }
        _ => None,
    }
}

fn cell_text(cell: &Cell, row: &Row, notes: &mut Notes) -> String {
    let Some(earlier) = &cell.earlier else { return value_text(&cell.value, row, notes) };
    let (earlier, current) = (value_text(earlier, row, notes), value_text(&cell.value, row, notes));
    if earlier == current {
        format!("{current} (changed)")
    } else {
        format!("{earlier} → {current}")
    }
}

fn value_text(value: &Value, row: &Row, notes: &mut Notes) -> String {
    let mut text = match value.access {
        Access::None => EMPTY.to_owned(),
        Access::Levels(Levels::R) => "R".to_owned(),
        Access::Levels(Levels::W) => "W".to_owned(),
        Access::Levels(_) => "RW".to_owned(),
        Access::Actions(actions) => actions.to_string(),
        Access::Held => "yes".to_owned(),
        Access::Implied => "implied".to_owned(),
        Access::Inactive => "inactive".to_owned(),
        Access::Summary(Fraction { count, of }) => format!("{count} of {of}"),
    };
    match value.endpoints {
        Some(Fraction { count, of }) => text = format!("{text} {count}/{of}"),
        None if value.limited && row.label.kind == HeadingKind::Resource => {
            text.push_str(" limited");
        }
        None => {}
    }
    // The scope that implies another is in the CSV and JSON forms. Here it would need a note per
    // row.
    if row.label.kind == HeadingKind::Scope {
        return text;
    }
    let mut numbers = Vec::new();
    for source in &value.sources {
        let mut note = source.conditions(&row.label.id);
        if value.sources.len() > 1 {
            if note.is_empty() {
                note = "in the whole organisation".to_owned();
            }
            if let Some(actions) = &source.actions {
                note = format!("{} {note}", actions.join(", "));
            }
        }
        if !note.is_empty() {
            numbers.push(notes.number(note).to_string());
        }
    }
    if numbers.is_empty() { text } else { format!("{text} [{}]", numbers.join(",")) }
}

/// The notes below the table. Cells with the same note share its number.
#[derive(Default)]
struct Notes {
    texts: Vec<String>,
    numbers: HashMap<String, usize>,
}

impl Notes {
    fn number(&mut self, note: String) -> usize {
        *self.numbers.entry(note).or_insert_with_key(|note| {
            self.texts.push(note.clone());
            self.texts.len()
        })
    }
}
