//! The errors of an import.

use bailiwick_rpc::api::ApiError;

use crate::backend::CallError;

/// Why a file can't be processed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ImportError {
    /// An option does not suit the kind of file. The adapter puts its name before the message.
    #[error("{message}")]
    InvalidOption { option: &'static str, message: String },
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    InvalidRows(Vec<RowError>),
    /// A sync would dismiss more people than it may. Holds the message.
    #[error("{0}")]
    TooManyLeavers(String),
    /// Holds the number of the row, from 1.
    #[error("row {0} exceeds the maximum batch size")]
    RowTooLarge(usize),
    #[error("{}", .0.message)]
    Encode(ApiError),
    #[error(transparent)]
    Call(#[from] CallError),
}

impl ImportError {
    /// The stable code of this error.
    pub fn code(&self) -> &str {
        match self {
            Self::InvalidOption { .. } => "invalid_layout",
            Self::InvalidRows(_) => "import_faulty",
            Self::TooManyLeavers(_) => "too_many_leavers",
            Self::RowTooLarge(_) => "row_too_large",
            Self::Encode(error) => &error.code,
            Self::Call(error) => error.code(),
        }
    }
}

/// An error in a file, with its location.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{line}: {column}: {message}")]
pub struct RowError {
    /// The line on which the row starts, from 1.
    pub line: u64,
    /// Bailiwick's name for the column if it has one, otherwise the file's. For an OpenAPI
    /// document, the operation, path or field.
    pub column: String,
    pub code: RowErrorCode,
    /// What is wrong, and how to fix it.
    pub message: String,
    /// The length of the message without the sheet and the cell, if it names them.
    cause_bytes: Option<usize>,
}

impl RowError {
    pub(crate) fn new(
        line: u64,
        column: impl Into<String>,
        code: RowErrorCode,
        message: impl Into<String>,
    ) -> Self {
        Self { line, column: column.into(), code, message: message.into(), cause_bytes: None }
    }

    /// Ends the message with the error's position in a workbook.
    pub(super) fn locate(&mut self, position: &str) {
        self.cause_bytes.get_or_insert(self.message.len());
        self.message.push_str(&format!(" ({position})"));
    }

    /// The message without its position, which errors with the same cause share.
    pub(super) fn cause(&self) -> &str {
        self.cause_bytes.and_then(|end| self.message.get(..end)).unwrap_or(&self.message)
    }
}

/// The kind of a [`RowError`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RowErrorCode {
    /// The file is recognisably something other than a table.
    NotCsv,
    /// The file lists another kind of object.
    WrongKind,
    /// The file or one of its rows exceeds a limit.
    TooLarge,
    /// The workbook is damaged, encrypted or in an unsupported format.
    InvalidWorkbook,
    /// The sheet to read is missing or ambiguous.
    InvalidSheet,
    /// The sheet has hidden rows, and the caller has not said what they mean.
    HiddenRows,
    InvalidEncoding,
    InvalidQuote,
    /// The header is missing, lacks a column, or has one twice.
    InvalidHeader,
    /// The row has fewer or more cells than the header.
    WrongCellCount,
    /// A spreadsheet has altered the cell irreversibly.
    DamagedCell,
    MissingValue,
    InvalidValue,
    /// An earlier row has the same key and other values.
    ConflictingRows,
    /// The ID that would be generated for a user belongs to another one.
    IdConflict,
    /// A store is marked as inheriting, but the row names a group other than the default.
    NotDefaultGroup,
    /// A name in a matrix fits no object that can be edited, or several.
    UnknownName,
    /// The file is not a valid OpenAPI document, or is too large or complex.
    InvalidOpenApi,
    /// The policy rejects the row with this code.
    Rejected(String),
}

impl RowErrorCode {
    /// The stable code.
    pub fn as_str(&self) -> &str {
        match self {
            Self::NotCsv => "not_csv",
            Self::WrongKind => "wrong_file_kind",
            Self::TooLarge => "file_too_large",
            Self::InvalidWorkbook => "invalid_workbook",
            Self::InvalidSheet => "invalid_sheet",
            Self::HiddenRows => "hidden_rows",
            Self::InvalidEncoding => "invalid_encoding",
            Self::InvalidQuote => "invalid_quote",
            Self::InvalidHeader => "invalid_header",
            Self::WrongCellCount => "wrong_cell_count",
            Self::DamagedCell => "damaged_cell",
            Self::MissingValue => "missing_value",
            Self::InvalidValue => "invalid_value",
            Self::ConflictingRows => "conflicting_rows",
            Self::IdConflict => "id_conflict",
            Self::NotDefaultGroup => "not_default_group",
            Self::UnknownName => "unknown_name",
            Self::InvalidOpenApi => "invalid_openapi",
            Self::Rejected(code) => code,
        }
    }
}
