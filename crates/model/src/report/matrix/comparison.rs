//! The comparison of a matrix file with the policy: the user's answers, and the differences.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::query::MatrixKind;
use super::window::HeadingKind;
use crate::ids::{Revision, Tick};
use crate::matrix_cells::{CellEdit, Column, EditCells, Row, Value};
use crate::name::abbreviate;

/// What the user has said about a file. The node guesses none of it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixAnswers {
    /// The matrix. For access groups, it decides only the class of rows that name none.
    pub kind: Option<MatrixKind>,
    /// What to do with single names, by their text in the file.
    pub names: BTreeMap<String, NameAnswer>,
    /// Creates the other unknown columns and scopes.
    pub create_unknown: bool,
    /// Skips the unknown names that are not created.
    pub skip_unknown: bool,
    /// What to do with all conflicts.
    pub conflicts: Option<Resolution>,
    /// When the file was exported. It replaces the revision that the file records.
    pub exported_at: Option<Tick>,
}

/// What a name in the file stands for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NameAnswer {
    /// The object with this ID or name. If there is none, this name is unknown instead.
    Use(String),
    /// A new object with the name that [`UnknownName::new_name`] proposes.
    Create,
    /// A new object with this name.
    CreateAs(String),
    /// Nothing: its cells are ignored.
    Skip,
}

/// Which side wins a conflict.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// The policy keeps its value.
    Keep,
    /// The file's value replaces it.
    Overwrite,
}

/// The differences between a file and the policy. The edits cover the whole file only if the
/// comparison [is complete](Self::is_complete).
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixComparison {
    /// The possible readings, if the names do not decide between them. Nothing is compared then.
    pub readings: Vec<Reading>,
    /// The matrices that the file was read as. Only Data and Config occur together.
    pub kinds: Vec<MatrixKind>,
    pub unknown: Vec<UnknownName>,
    /// Why some cells cannot be imported, such as an action that a module does not offer.
    pub errors: Vec<String>,
    /// The number of errors that are not listed.
    pub more_errors: usize,
    pub conflicts: Vec<CellConflict>,
    /// The number of conflicting cells that are not listed.
    pub more_conflicts: usize,
    /// The edits without conflicts. They may exceed the size of one change.
    pub edits: EditCells,
    /// The display name of each column of `edits`.
    pub column_names: Vec<String>,
    /// The number of edited columns that did not fit in this reply.
    pub more_columns: usize,
    /// The number of cells that differ from the file but stay, because they changed after the
    /// export or their conflict was resolved that way.
    pub kept: usize,
    /// The names that were skipped, as the file spells them.
    pub skipped: Vec<String>,
    pub baseline: Baseline,
    /// The revision that the file was compared with.
    pub revision: Revision,
}

impl MatrixComparison {
    /// Whether nothing is left to answer or correct.
    pub fn is_complete(&self) -> bool {
        self.readings.is_empty()
            && self.unknown.is_empty()
            && self.errors.is_empty()
            && self.conflicts.is_empty()
    }
}

/// A way to read a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Reading {
    pub kind: MatrixKind,
    /// Whether the file's rows are the matrix's columns. `None` if the file itself says which are.
    pub transposed: Option<bool>,
}

impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let holders = self.kind.columns_title().to_lowercase();
        let grants = self.kind.rows_title().to_lowercase();
        match self.transposed {
            None => write!(f, "{holders} by {grants}")?,
            Some(false) => write!(f, "{holders} in the columns, {grants} in the rows")?,
            Some(true) => write!(f, "{holders} in the rows, {grants} in the columns")?,
        }
        self.kind.class().map_or(Ok(()), |class| write!(f, " ({class} API)"))
    }
}

/// The policy that the file's author started from.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Baseline {
    /// The file is no export of this organisation, so every difference is an edit.
    #[default]
    Present,
    /// The file was exported at this revision.
    Revision(Revision),
    /// The file is an export that does not record its revision.
    Unrecorded,
    /// The file was exported at this revision, which is no longer retained, or which the caller may
    /// not read.
    Unavailable(Revision),
}

/// A name in the file that stands for no row or column that can be edited.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UnknownName {
    /// The text in the file, which is the key of its answer.
    pub name: String,
    /// The kind of object that it should name.
    pub kind: HeadingKind,
    pub reason: UnknownReason,
    /// Existing objects that may be meant, best first, as [`NameAnswer::Use`] takes them.
    pub suggestions: Vec<String>,
    /// The name that [`NameAnswer::Create`] gives it, if that is possible.
    pub new_name: Option<String>,
}

/// Why a name needs an answer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnknownReason {
    NotFound,
    /// The name fits all of the suggestions.
    Ambiguous,
    /// The object existed at the export, and the file changes it.
    Deleted,
    /// The file differs from the built-in object with this name. [`NameAnswer::CreateAs`] renames it.
    BuiltIn(String),
}

impl UnknownName {
    /// The kind of object in words, such as `permission set`.
    pub fn noun(&self) -> &'static str {
        match self.kind {
            HeadingKind::AccessGroup => "access group",
            HeadingKind::Resource => "resource",
            HeadingKind::Endpoint => "endpoint",
            HeadingKind::PermissionSet => "permission set",
            HeadingKind::Module => "module",
            HeadingKind::User => "user",
            HeadingKind::AccessControl => "access control",
            HeadingKind::Scope => "scope",
            HeadingKind::UserGroup => "user group",
            HeadingKind::Role => "role",
            HeadingKind::Privilege => "privilege",
            HeadingKind::Application => "application",
            HeadingKind::Section => "section",
        }
    }
}

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = self.noun();
        let name = abbreviate(&self.name);
        let suggestions = self.suggestions.join("` or `");

        match &self.reason {
            UnknownReason::NotFound => write!(f, "{noun} `{name}` not found")?,
            UnknownReason::Ambiguous => write!(f, "{noun} `{name}` is ambiguous")?,
            UnknownReason::Deleted => write!(f, "{noun} `{name}` was deleted after the export")?,
            UnknownReason::BuiltIn(existing) => write!(
                f,
                "`{name}` collides with the built-in {noun} `{existing}`, which cannot be changed, \
                 and which lists hide while it is unused"
            )?,
        }
        if suggestions.is_empty() { Ok(()) } else { write!(f, ": did you mean `{suggestions}`?") }
    }
}

/// A cell that the file changes, and that has or may have changed since the export.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CellConflict {
    pub column: Column,
    pub column_name: String,
    /// The edit that overwrites the cell. Its `seen` is the present value.
    pub edit: CellEdit,
    /// The edits of a column that have the same unit are applied together or not at all. For an
    /// access group, it is the row of the resource.
    pub unit: Row,
    /// The value at the export, if it is known. It equals the present one if only other cells of the
    /// unit have changed.
    pub exported: Option<Value>,
}

impl CellConflict {
    /// Whether the edit changes its cell. If not, it only keeps the cell from following the others.
    pub fn is_change(&self) -> bool {
        self.edit.seen != Some(self.edit.value)
    }
}

impl fmt::Display for CellConflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let CellEdit { row, seen, value } = &self.edit;
        let present = row.describe(seen.unwrap_or_default());
        write!(
            f,
            "{}, {row}: {} in the file, {present} now",
            self.column_name,
            row.describe(*value)
        )?;

        match self.exported {
            None => Ok(()),
            exported if exported == *seen => f.write_str(", in a grant that has changed"),
            Some(exported) => write!(f, ", {} at the export", row.describe(exported)),
        }
    }
}
