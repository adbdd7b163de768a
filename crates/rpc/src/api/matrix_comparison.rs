//! The request of the read `compare_matrix`.

use bailiwick_model::ids::OrgCode;
use bailiwick_model::report::matrix::comparison::{MatrixAnswers, MatrixComparison};
use bailiwick_model::report::matrix::file::MatrixFile;
use serde::{Deserialize, Serialize};

use super::At;

/// A request for the differences between a matrix file and the policy.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CompareMatrixRequest {
    /// The organisation. Defaults to the caller's own.
    pub org: Option<OrgCode>,
    /// The file's tables, such as the sheets of a workbook.
    pub files: Vec<MatrixFile>,
    /// What the user has said about the file.
    pub answers: MatrixAnswers,
    /// The state to compare with.
    pub at: At,
    /// The number of edited columns that earlier replies have listed.
    pub column_offset: usize,
}

impl CompareMatrixRequest {
    /// Turns this into the request for the edits that follow a reply. Returns whether there are any.
    pub fn continue_after(&mut self, reply: &MatrixComparison) -> bool {
        self.at = At::AtExactly(reply.revision);
        self.column_offset += reply.edits.columns.len();
        reply.more_columns > 0
    }
}
