//! Turns the comparison of a matrix file into the batches of an import, or into errors that name the
//! options which answer its questions.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{OrgCode, ScopeId};
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::limits::{CELL_COLUMNS_MAX, CELL_EDITS_MAX, SCHEDULE_BYTES_MAX};
use bailiwick_policy::matrix_cells::{ColumnEdit, EditCells, Row};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::matrix::{
    Baseline, CellConflict, MatrixAnswers, MatrixComparison, MatrixFile, MatrixKind, NameAnswer,
    Reading, UnknownName, UnknownReason,
};
use bailiwick_rpc::api::{CompareMatrixRequest, encode_command};
use serde::{Deserialize, Serialize};

use super::matrix::MatrixOptions;
use super::{Batch, Deferral, ImportError, Notes, OptionSyntax, RowError, RowErrorCode};
use crate::submit::BATCH_BYTES_MAX;

/// The matrices of direct grants, by the name that a command gives them.
pub const KINDS: [(&str, MatrixKind); 8] = [
    ("access-groups", MatrixKind::GroupsData),
    ("access-groups-config", MatrixKind::GroupsConfig),
    ("permission-sets", MatrixKind::SetsModules),
    ("access-controls", MatrixKind::ControlsScopes),
    ("roles", MatrixKind::RolesPrivileges),
    ("users", MatrixKind::UsersSets),
    ("user-groups", MatrixKind::UserGroupsControls),
    ("applications", MatrixKind::ApplicationsRoles),
];

/// Maximum number of cells, changed or not, in the columns that one batch of a matrix import edits.
///
/// The Raft log holds each changed object whole.
// limits.md: requests
pub const BATCH_COLUMN_CELLS_MAX: usize = 1_000_000;

/// What the user has said about a matrix, by options or in answers. A job keeps it for `--resume`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MatrixChoices {
    pub options: MatrixOptions,
    pub answers: MatrixAnswers,
}

/// The options about single names in a file.
pub struct NameOptions<'a> {
    /// `NAME=EXISTING`.
    pub matches: &'a [String],
    pub create: &'a [String],
    /// `NAME=NEW`.
    pub create_as: &'a [String],
    pub skip: &'a [String],
}

impl NameOptions<'_> {
    /// The answer for each name. Fails if a name has two.
    pub fn parse(&self) -> Result<BTreeMap<String, NameAnswer>, ImportError> {
        let mut given = Vec::new();
        for text in self.matches {
            let (name, existing) = split_pair("match", text)?;
            given.push(("match", name, NameAnswer::Use(existing.to_owned())));
        }
        for text in self.create_as {
            let (name, new) = split_pair("create-as", text)?;
            given.push(("create-as", name, NameAnswer::CreateAs(new.to_owned())));
        }
        given.extend(self.create.iter().map(|name| ("create", name.as_str(), NameAnswer::Create)));
        given.extend(self.skip.iter().map(|name| ("skip", name.as_str(), NameAnswer::Skip)));

        let mut answers = BTreeMap::new();
        for (option, name, answer) in given {
            if answers.insert(name.to_owned(), answer.clone()).is_some_and(|other| other != answer)
            {
                let message = format!("contradicts another option about `{name}`: remove one");
                return Err(ImportError::InvalidOption { option, message });
            }
        }
        Ok(answers)
    }
}

/// Splits at the last `=`, because the name in the file may have one.
fn split_pair<'a>(option: &'static str, text: &'a str) -> Result<(&'a str, &'a str), ImportError> {
    text.rsplit_once('=').filter(|(name, other)| !name.is_empty() && !other.is_empty()).ok_or_else(
        || ImportError::InvalidOption {
            option,
            message: format!("needs the name in the file, `=` and another name, but got `{text}`"),
        },
    )
}

/// Compares a file with the policy, and collects the edits of all replies.
pub async fn compare<E, F: Future<Output = Result<MatrixComparison, E>>>(
    request: &mut CompareMatrixRequest,
    call: impl Fn(CompareMatrixRequest) -> F,
) -> Result<MatrixComparison, E> {
    let mut comparison = call(request.clone()).await?;
    let mut has_more = comparison.is_complete() && request.continue_after(&comparison);
    while has_more {
        let reply = call(request.clone()).await?;
        has_more = request.continue_after(&reply);
        comparison.edits.columns.extend(reply.edits.columns);
        comparison.column_names.extend(reply.column_names);
        comparison.more_columns = reply.more_columns;
    }
    Ok(comparison)
}

/// What keeps a file from being imported.
#[derive(Debug, Default)]
pub struct Unanswered {
    pub errors: Vec<RowError>,
    /// The options that settle many of the errors at once.
    pub remedies: Vec<String>,
}

impl Unanswered {
    /// The open points of a comparison, which has none if it is complete.
    pub fn new(comparison: &MatrixComparison, files: &[MatrixFile], syntax: OptionSyntax) -> Self {
        let lines = Lines::new(files);
        let mut open = Self::default();
        open.add_readings(&comparison.readings, syntax);
        open.add_unknown(&comparison.unknown, &lines, syntax);

        let invalid =
            |message: &String| RowError::new(1, "cell", RowErrorCode::InvalidValue, message);
        open.errors.extend(comparison.errors.iter().map(invalid));
        if comparison.more_errors > 0 {
            let more = counted(comparison.more_errors as u64, "more cell");
            open.remedies.push(format!("{more} cannot be imported: correct these first"));
        }

        open.add_conflicts(comparison, &lines, syntax);
        open
    }

    /// The errors, the first of which also has the remedies.
    pub fn into_error(mut self) -> ImportError {
        if let Some(first) = self.errors.first_mut() {
            self.remedies.iter().for_each(|remedy| first.message += &format!("; {remedy}"));
        }
        ImportError::InvalidRows(self.errors)
    }

    fn add_readings(&mut self, readings: &[Reading], syntax: OptionSyntax) {
        if readings.is_empty() {
            return;
        }
        let message = "the names do not show which matrix this is";
        self.errors.push(RowError::new(1, "header", RowErrorCode::InvalidHeader, message));

        for reading in readings {
            let kind = KINDS.iter().find(|(_, kind)| *kind == reading.kind);
            let mut options = syntax.option("kind", kind.map_or("", |(name, _)| name));
            if let Some(is_transposed) = reading.transposed {
                let axis = if is_transposed { "rows" } else { "columns" };
                options += &format!(" and {}", syntax.option("roles-in", axis));
            }
            self.remedies.push(format!("pass {options} for {reading}"));
        }
    }

    fn add_unknown(&mut self, unknown: &[UnknownName], lines: &Lines<'_>, syntax: OptionSyntax) {
        for it in unknown {
            let message = format!("{it} ({})", name_remedy(it, syntax));
            let code = RowErrorCode::UnknownName;
            self.errors.push(RowError::new(lines.of(&it.name), it.noun(), code, message));
        }

        let creatable = unknown.iter().filter(|it| is_missing(it) && it.new_name.is_some()).count();
        if creatable > 1 {
            let option = syntax.switch("create-unknown");
            self.remedies.push(format!("pass {option} to create {creatable} of the names"));
        }
        if unknown.iter().filter(|it| is_missing(it)).count() > 1 {
            let option = syntax.switch("skip-unknown");
            self.remedies.push(format!("pass {option} to skip the names that are not created"));
        }
    }

    fn add_conflicts(
        &mut self,
        comparison: &MatrixComparison,
        lines: &Lines<'_>,
        syntax: OptionSyntax,
    ) {
        if comparison.conflicts.is_empty() {
            return;
        }
        let code = RowErrorCode::Rejected(RejectionCode::CellConflict.as_str().to_owned());
        let error = |conflict: &CellConflict| {
            let line = lines.of_row(&conflict.edit.row);
            RowError::new(line, "conflict", code.clone(), conflict.to_string())
        };
        self.errors.extend(comparison.conflicts.iter().filter(|it| it.is_change()).map(error));
        if comparison.more_conflicts > 0 {
            let more = counted(comparison.more_conflicts as u64, "more conflict");
            self.remedies.push(format!("and {more}"));
        }

        self.remedies.push(format!(
            "{}: pass {} to keep the present values, or {} to apply the file's",
            conflict_cause(comparison.baseline),
            syntax.option("conflicts", "keep"),
            syntax.option("conflicts", "overwrite")
        ));
        if comparison.baseline == Baseline::Unrecorded {
            let option = syntax.option("exported-at", "TIME");
            self.remedies.push(format!("or pass {option} to apply only the edits of the file"));
        }
    }
}

/// Whether nothing has the name, so that it can be created or skipped together with others.
pub fn is_missing(unknown: &UnknownName) -> bool {
    unknown.reason == UnknownReason::NotFound
}

/// Why cells are in conflict.
pub fn conflict_cause(baseline: Baseline) -> String {
    match baseline {
        Baseline::Present | Baseline::Revision(_) => {
            "these cells have changed since the export".to_owned()
        }
        Baseline::Unrecorded => {
            "these cells may have changed since the export, whose revision the file lacks"
                .to_owned()
        }
        Baseline::Unavailable(revision) => format!(
            "these cells may have changed since the export at revision {revision}, which cannot be \
             read"
        ),
    }
}

fn name_remedy(unknown: &UnknownName, syntax: OptionSyntax) -> String {
    let name = &unknown.name;
    let existing = unknown.suggestions.first().map_or("NAME", String::as_str);

    let mut options = Vec::new();
    if matches!(unknown.reason, UnknownReason::BuiltIn(_)) {
        options.push(syntax.exact_option("create-as", &format!("{name}={name} (custom)")));
    } else if unknown.new_name.is_some() {
        options.push(syntax.exact_option("create", name));
    }
    options.push(syntax.exact_option("match", &format!("{name}={existing}")));
    format!("pass {} or {}", options.join(", "), syntax.exact_option("skip", name))
}

/// The line on which a file first has each name or ID.
struct Lines<'a>(BTreeMap<&'a str, u64>);

impl<'a> Lines<'a> {
    fn new(files: &'a [MatrixFile]) -> Self {
        let mut lines = BTreeMap::new();
        for file in files {
            for heading in file.columns.iter().chain(file.rows.iter().map(|row| &row.heading)) {
                lines.entry(heading.id.as_str()).or_insert(heading.line);
                lines.entry(heading.name.as_str()).or_insert(heading.line);
            }
        }
        Self(lines)
    }

    fn of(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or(1)
    }

    fn of_row(&self, row: &Row) -> u64 {
        match row {
            Row::Resource(id, _) | Row::AllEndpoints(id, _) => self.of(id.as_str()),
            other => self.of(&other.to_string()),
        }
    }
}

/// The notes on a file. `assumed` are those of its reader. The keys are the changed cells.
pub fn notes(comparison: &MatrixComparison, files: &[MatrixFile], assumed: Vec<String>) -> Notes {
    let mut notes = Notes::default();
    notes.rows = files.iter().map(|file| file.rows.len() as u64).sum();
    notes.keys =
        comparison.edits.cells().filter(|(_, it)| it.seen != Some(it.value)).count() as u64;
    notes.assumed = assumed;

    if let Some(kind) = comparison.kinds.first() {
        let titles = format!("{} by {}", kind.columns_title(), kind.rows_title());
        notes.assumed.insert(0, format!("read as {}", titles.to_lowercase()));
    }
    if comparison.kept > 0 {
        let cells = counted(comparison.kept as u64, "cell");
        notes.assumed.push(format!("kept the present value of {cells}, instead of the file's"));
    }
    if !comparison.skipped.is_empty() {
        let names = among(&comparison.skipped, comparison.skipped.len() as u64);
        notes.assumed.push(format!("skipped {names}"));
    }
    notes
}

/// The changes that apply the edits: one if they fit, and none if there are no edits. A column is
/// never split. The `rows` of a batch count its cells.
pub fn batches(
    edits: &EditCells,
    files: &[MatrixFile],
    org: &OrgCode,
    deferral: Option<Deferral>,
) -> Result<Vec<Batch>, ImportError> {
    // A schedule stores its command as JSON, which is larger.
    let is_scheduled = deferral == Some(Deferral::Schedule);
    let bytes_max = if is_scheduled { SCHEDULE_BYTES_MAX / 2 } else { BATCH_BYTES_MAX };

    let rows: usize = files.iter().map(|file| file.rows.len()).sum();

    let mut batches = Vec::<Batch>::new();
    let mut unsplit = vec![edits.clone()];
    while let Some(part) = unsplit.pop() {
        let objects = part.columns.len() + part.scopes.len();
        if objects == 0 {
            continue;
        }

        let cells = part.cells().count();
        let command = part.clone().into_command(org);
        let bytes = encode_command(&command).map_err(ImportError::Encode)?.len();
        let fits = cells <= CELL_EDITS_MAX
            && objects <= CELL_COLUMNS_MAX
            && bytes <= bytes_max
            && part.columns.len() * rows <= BATCH_COLUMN_CELLS_MAX;
        if fits || objects == 1 {
            let start = batches.last().map_or(0, |last| last.rows.end);
            batches.push(Batch { command, rows: start..start + cells });
        } else {
            let [first, second] = halve(part);
            unsplit.extend([second, first]);
        }
    }
    Ok(batches)
}

/// Splits edits in two. Each half creates the scopes that it grants, so that both can be proposed.
fn halve(EditCells { mut columns, mut scopes, .. }: EditCells) -> [EditCells; 2] {
    let half = |columns, scopes| EditCells { columns, scopes, ..EditCells::default() };
    if columns.len() < 2 {
        let later = scopes.split_off(scopes.len().div_ceil(2));
        return [half(Vec::new(), scopes), half(columns, later)];
    }

    let later = columns.split_off(columns.len() / 2);
    let granted_first = granted_scopes(&columns);
    let granted_later = granted_scopes(&later);
    let mut later_scopes = scopes.clone();
    later_scopes.retain(|scope| granted_later.contains(scope));
    scopes.retain(|scope| granted_first.contains(scope) || !granted_later.contains(scope));
    [half(columns, scopes), half(later, later_scopes)]
}

fn granted_scopes(columns: &[ColumnEdit]) -> BTreeSet<ScopeId> {
    let cells = columns.iter().flat_map(|column| &column.cells);
    let scope = |row: &Row| if let Row::Scope(id) = row { Some(id.clone()) } else { None };
    cells.filter_map(|cell| scope(&cell.row)).collect()
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::matrix_cells::{CellEdit, Column, Value};
    use bailiwick_policy::mutation::Mutation;

    use super::*;

    #[test]
    fn large_edits_are_split_between_columns_that_keep_their_new_scopes() {
        let scope = |number: usize| format!("stock.action{number}").parse::<ScopeId>().unwrap();
        let cell = |column: usize, row: usize| {
            let edit = CellEdit { row: Row::Scope(scope(row)), seen: None, value: Value::HELD };
            (Column::Control(format!("c{column}").parse().unwrap()), edit)
        };
        let cells = (0..30).flat_map(|column| (0..700).map(move |row| cell(column, column + row)));
        let edits = EditCells { scopes: (0..800).map(scope).collect(), ..cells.collect() };

        let batches = batches(&edits, &[], &"acme".parse().unwrap(), None).unwrap();
        assert_eq!(Vec::from_iter(batches.iter().map(|it| it.rows.len())), [10_500, 10_500]);

        let mut columns = Vec::new();
        let mut created = BTreeSet::new();
        for batch in &batches {
            let Mutation::EditCells { request, .. } = Mutation::from(&batch.command) else {
                panic!("not an edit of cells")
            };
            let scopes = BTreeSet::from_iter(request.scopes.clone());
            assert!(granted_scopes(&request.columns).is_subset(&scopes));
            columns.extend(request.columns.clone());
            created.extend(scopes);
        }
        assert_eq!((columns, created.len()), (edits.columns, 800));
    }
}
