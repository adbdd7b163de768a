//! Reads the methods of an endpoint list, in which a cell may have several.

use bailiwick_policy::model::method;
use itertools::Itertools;

use crate::import::reading::table::{Record, Table};

/// Maximum number of methods in one cell of an imported file.
// limits.md: omitted
const METHODS_MAX: usize = 12;

/// Replaces each record that has several methods with one record for each.
pub(super) fn expand(table: &mut Table) {
    let Some(column) = table.index_of("method") else { return };

    for record in std::mem::take(&mut table.records) {
        let Some(methods) = record.cells.get(column).and_then(split) else {
            table.records.push(record);
            continue;
        };
        for method in methods {
            let cells = record.cells.iter().enumerate();
            let cells = cells.map(|(index, cell)| if index == column { method } else { cell });
            table.records.push(Record { cells: cells.collect(), ..record.clone() });
        }
    }
}

/// The methods of a cell, whatever separates them. `None` if the cell is no list of methods.
fn split(cell: &str) -> Option<Vec<&str>> {
    // These can also be part of a method, or of its declaration.
    const JOINERS: [char; 3] = ['-', '_', ':'];
    let is_separator = |c: char| !c.is_alphanumeric() && !JOINERS.contains(&c) && c != '*';
    let is_filler = |word: &str| {
        word.trim_matches(JOINERS).is_empty()
            || ["and", "or"].iter().any(|filler| word.eq_ignore_ascii_case(filler))
    };

    let mut methods = Vec::new();
    for word in cell.split(is_separator).filter(|word| !is_filler(word)).unique() {
        if word.split(JOINERS).all(method::is_known) {
            methods.extend(word.split(JOINERS));
        } else {
            methods.push(word);
        }
    }

    let has_method = methods.iter().any(|word| method::check_new(word).is_ok());
    (has_method && methods.len() <= METHODS_MAX).then_some(methods)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_separator_divides_methods() {
        for cell in [
            "GET PUT",
            "GET, PUT",
            "GET/PUT",
            "GET|PUT",
            "GET\nPUT",
            "GET-PUT",
            "GET - PUT",
            "GET and PUT",
            "['GET', 'PUT']",
        ] {
            assert_eq!(split(cell), Some(vec!["GET", "PUT"]), "{cell}");
        }
        let unusual = vec!["VERSION-CONTROL", "custom:BREW", "*"];
        assert_eq!(split("VERSION-CONTROL;custom:BREW;*"), Some(unusual));
        assert_eq!(split("see below"), None);
    }
}
