//! Collects the result of a comparison, and applies the user's answers to its questions.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::ids::{Revision, ScopeId};
use bailiwick_model::limits::{EXAMPLES_MAX, LISTED_CONFLICTS_MAX, MATRIX_WINDOW_BYTES_MAX};
use bailiwick_model::matrix_cells::{CellEdit, Column, ColumnEdit};
use bailiwick_model::name::abbreviate;

use super::{ComparisonError, ensure_same_matrix};
use crate::matrix::{
    Baseline, CellConflict, HeadingKind, MatrixAnswers, MatrixComparison, MatrixKind, NameAnswer,
    Reading, Resolution, UnknownName, UnknownReason,
};

/// An upper estimate of the encoded size of an edit, without the ID of its row.
const EDIT_BYTES: usize = 60;

pub(super) struct Findings<'a> {
    pub answers: &'a MatrixAnswers,
    result: MatrixComparison,
    /// The display name and the edits of each column.
    edits: BTreeMap<Column, (String, Vec<CellEdit>)>,
    scopes: BTreeSet<ScopeId>,
    skipped: BTreeSet<String>,
    reported: BTreeSet<(HeadingKind, String)>,
    /// The names whose answers have been looked up.
    answered: BTreeSet<&'a str>,
}

impl<'a> Findings<'a> {
    pub fn new(answers: &'a MatrixAnswers, baseline: Baseline, revision: Revision) -> Self {
        Self {
            answers,
            result: MatrixComparison { baseline, revision, ..MatrixComparison::default() },
            edits: BTreeMap::new(),
            scopes: BTreeSet::new(),
            skipped: BTreeSet::new(),
            reported: BTreeSet::new(),
            answered: BTreeSet::new(),
        }
    }

    pub fn baseline(&self) -> Baseline {
        self.result.baseline
    }

    pub fn start_matrix(&mut self, kind: MatrixKind) -> Result<(), ComparisonError> {
        let kinds = &mut self.result.kinds;
        if kinds.contains(&kind) {
            return Err(ComparisonError::Repeated(kind));
        }
        kinds.iter().try_for_each(|&earlier| ensure_same_matrix(earlier, kind))?;
        kinds.push(kind);
        Ok(())
    }

    pub fn answer(&mut self, name: &str) -> Option<&'a NameAnswer> {
        let (name, answer) = self.answers.names.get_key_value(name)?;
        self.answered.insert(name);
        Some(answer)
    }

    pub fn skip(&mut self, name: &str) {
        self.skipped.insert(name.to_owned());
    }

    /// Asks about a name once, unless an answer for all names skips it.
    pub fn add_unknown(&mut self, unknown: UnknownName) {
        let keeps_deletion = unknown.reason == UnknownReason::Deleted
            && self.answers.conflicts == Some(Resolution::Keep);
        if self.answers.skip_unknown || keeps_deletion {
            self.skip(&unknown.name);
        } else if self.reported.insert((unknown.kind, unknown.name.clone())) {
            self.result.unknown.push(unknown);
        }
    }

    pub fn unknown_count(&self) -> usize {
        self.result.unknown.len()
    }

    pub fn add_error(&mut self, message: impl FnOnce() -> String) {
        if self.result.errors.len() < EXAMPLES_MAX {
            self.result.errors.push(message());
        } else {
            self.result.more_errors += 1;
        }
    }

    pub fn add_scope(&mut self, scope: ScopeId) {
        self.scopes.insert(scope);
    }

    pub fn add_edits(&mut self, column: &Column, name: &str, edits: Vec<CellEdit>) {
        let new_column = || (name.to_owned(), Vec::new());
        self.edits.entry(column.clone()).or_insert_with(new_column).1.extend(edits);
    }

    pub fn add_kept(&mut self, cells: usize) {
        self.result.kept += cells;
    }

    /// Lists the conflicts of one unit, all or none.
    pub fn add_conflicts(&mut self, unit: impl Iterator<Item = CellConflict>) {
        if self.result.conflicts.len() < LISTED_CONFLICTS_MAX {
            self.result.conflicts.extend(unit);
        } else {
            self.result.more_conflicts += unit.filter(CellConflict::is_change).count();
        }
    }

    /// Returns a result that only asks how to read the file.
    pub fn ask(self, readings: Vec<Reading>) -> MatrixComparison {
        let MatrixComparison { baseline, revision, .. } = self.result;
        MatrixComparison { readings, baseline, revision, ..MatrixComparison::default() }
    }

    /// Returns the result, with as many columns from an offset as fit in a reply.
    pub fn finish(mut self, column_offset: usize) -> MatrixComparison {
        // A misspelt answer would let the import change what the user meant to skip.
        let answers = self.answers;
        for name in answers.names.keys() {
            if !self.answered.contains(name.as_str()) {
                self.add_error(|| {
                    format!("the file has no name `{}` to map or skip", abbreviate(name))
                });
            }
        }

        let mut result = self.result;
        result.skipped = Vec::from_iter(self.skipped);
        if column_offset == 0 {
            result.edits.scopes = Vec::from_iter(self.scopes);
        }

        let mut bytes = 0;
        for (column, (name, cells)) in self.edits.into_iter().skip(column_offset) {
            if bytes > MATRIX_WINDOW_BYTES_MAX {
                result.more_columns += 1;
                continue;
            }
            bytes += cells.iter().map(|it| EDIT_BYTES + it.row.to_string().len()).sum::<usize>();
            bytes += EDIT_BYTES + column.as_str().len() + name.len();
            result.column_names.push(name);
            result.edits.columns.push(ColumnEdit { column, cells });
        }
        result
    }
}
