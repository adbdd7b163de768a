//! Writes a matrix as CSV.

use std::collections::BTreeMap;

use bailiwick_policy::report::matrix::HeadingKind;

use super::{Cell, Label, Matrix};
use crate::cell;
use crate::export::CsvError;

/// Bytes of text per CSV cell. Spreadsheets truncate a cell at 32,767 characters.
const CELL_BYTES: usize = 30_000;

impl Matrix {
    /// Writes UTF-8 CSV with a header. Sections become the `parent` field of their children.
    ///
    /// A cell that is too long for a spreadsheet continues in further records with the same `id`.
    pub fn to_csv(&self, delimiter: u8) -> Result<Vec<u8>, CsvError> {
        let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
        let mut write = |fields: Vec<&str>| {
            writer.write_record(fields.into_iter().map(|field| cell::encode(field).into_owned()))
        };
        let titles = self.column_titles();
        let titles = titles.iter().map(String::as_str);
        write(["parent", "id", "name"].into_iter().chain(titles).collect())?;

        let sections = self.rows.iter().filter(|row| row.label.kind == HeadingKind::Section);
        let section_names: BTreeMap<&str, &str> =
            sections.map(|row| (row.label.id.as_str(), row.label.name.as_str())).collect();
        for row in self.object_rows() {
            let (id, title) = (row.label.id.as_str(), row.label.title());
            let parent = row.label.parent.as_deref().unwrap_or_default();
            let parent = section_names.get(parent).copied().unwrap_or(parent);
            let text = |column: &Label| Some(describe(row.cells.get(&column.id)?, id, column));
            let texts = Vec::from_iter(self.columns.iter().map(|it| text(it).unwrap_or_default()));
            let mut unwritten: Vec<&str> = texts.iter().map(String::as_str).collect();
            loop {
                let parts = unwritten.iter_mut().map(take_part);
                write([parent, id, &title].into_iter().chain(parts).collect())?;
                if unwritten.iter().all(|text| text.is_empty()) {
                    break;
                }
            }
        }
        writer.into_inner().map_err(|error| csv::Error::from(error.into_error()).into())
    }
}

fn describe(cell: &Cell, row: &str, column: &Label) -> String {
    let mut current = cell.value.describe(row);
    if let Some((uncalled, coverage)) = cell.uncalled.as_ref().zip(column.coverage.as_ref()) {
        current = format!("{current} ({uncalled} since {})", coverage.since);
    }

    match &cell.earlier {
        None => current,
        Some(earlier) if **earlier == cell.value => format!("{current} (endpoints changed)"),
        Some(earlier) => format!("{current} (was: {})", earlier.describe(row)),
    }
}

/// Removes and returns as many whole words as fit in one cell.
fn take_part<'a>(text: &mut &'a str) -> &'a str {
    if text.len() > CELL_BYTES {
        let spaces = text.match_indices(' ').map(|(index, _)| index);
        let split = spaces.take_while(|index| *index <= CELL_BYTES).last();
        if let Some((part, rest)) = split.and_then(|index| text.split_at_checked(index)) {
            *text = rest.trim_start();
            return part;
        }
    }
    std::mem::take(text)
}
