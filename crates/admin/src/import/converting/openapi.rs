//! Converts an OpenAPI 3.x or Swagger 2.0 document to endpoint rows.
//!
//! `tree` parses the parts of the document that `shape` selects, and `convert` turns each operation
//! into a row. `existing` then compares the rows with the organisation's catalogue.
//!
//! An operation that is left out could be authorized as another one: `/orders/export` would match
//! `/orders/{id}`. An operation that cannot be read is therefore an error, not a note.

mod convert;
mod document;
mod dropped;
mod existing;
mod security;
mod servers;
mod shape;
mod template;
#[cfg(test)]
mod tests;
mod tree;

use std::collections::HashSet;

use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::path;

use self::document::Document;
pub(super) use self::existing::keep_existing_settings;
pub use self::tree::{DOCUMENT_DEPTH_MAX, DOCUMENT_VALUES_MAX};
use super::notes::Notes;
pub use super::notes::openapi::{Note, NoteCode};
use super::parsed::{ParsedFile, Rows};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::Layout;
pub use crate::import::recognising::layout::openapi::Options;
use crate::import::recognising::syntax::OptionSyntax;
use crate::sniff::{Content, sniff};

/// Maximum size of a document for `import openapi`.
///
/// The document is held in memory.
// limits.md: requests
pub const DOCUMENT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of operations in a document for `import openapi`.
///
/// References can multiply the operations that it spells out.
// limits.md: requests
pub const OPERATIONS_MAX: usize = 50_000;

/// Parses a base path or a read prefix.
pub fn parse_path(text: &str) -> Result<String, &'static str> {
    let is_valid = path::template(text).is_ok_and(|template| template.matchable);
    if is_valid && text.starts_with('/') && !text.contains('?') {
        Ok(text.to_owned())
    } else {
        Err("expected a path that starts with `/`, without a host or query, such as `/api/v2`")
    }
}

/// Parses a resource prefix.
pub fn parse_prefix(text: &str) -> Result<String, &'static str> {
    match format!("{text}x").parse::<ResourceId>() {
        Ok(_) => Ok(text.to_owned()),
        Err(error) => Err(error.cause),
    }
}

/// Parses a document without consulting the state.
pub(super) fn parse(bytes: &[u8], layout: &Layout) -> ParsedFile {
    let converted = read_document(bytes, layout)
        .and_then(|document| convert::convert(&document, &layout.openapi, empty_file(layout)));

    converted.unwrap_or_else(|problem| {
        let problem = wrong_content(bytes).unwrap_or(problem);
        ParsedFile { errors: vec![problem.at("document")], ..empty_file(layout) }
    })
}

fn read_document(bytes: &[u8], layout: &Layout) -> Result<Document, Problem> {
    let root = tree::parse(bytes, layout.encoding).map_err(|mut problem| {
        // The management API has no such option for a document.
        if problem.code == RowErrorCode::InvalidEncoding && layout.syntax == OptionSyntax::Flags {
            problem.message.push_str(", or pass its `--encoding`");
        }
        problem
    })?;
    Document::new(root)
}

/// The error for an unreadable file that is recognisably something else.
fn wrong_content(bytes: &[u8]) -> Option<Problem> {
    match sniff(bytes)? {
        Content::Empty | Content::Json => None,
        _ if bytes.len() > DOCUMENT_BYTES_MAX => None,
        content => Some(Problem::new(1, content.refusal("an OpenAPI document"))),
    }
}

fn empty_file(layout: &Layout) -> ParsedFile {
    ParsedFile {
        labels: Vec::new(),
        openings: Vec::new(),
        hours: super::hours::StoreHours::default(),
        places: super::places::Places::default(),
        kind: ImportKind::OpenApi,
        rows: Rows::Endpoints(Vec::new()),
        lines: Vec::new(),
        operations: Vec::new(),
        pruned: Vec::new(),
        sync: None,
        keys: HashSet::new(),
        errors: Vec::new(),
        notes: Notes::default(),
        defaulted: HashSet::new(),
        syntax: layout.syntax,
        origin: None,
    }
}

/// An error whose place in the document the caller adds.
#[derive(Clone, Debug)]
struct Problem {
    line: u64,
    code: RowErrorCode,
    message: String,
}

impl Problem {
    fn new(line: u64, message: impl Into<String>) -> Self {
        Self { line, code: RowErrorCode::InvalidOpenApi, message: message.into() }
    }

    fn at(self, place: &str) -> RowError {
        RowError::new(self.line, place, self.code, self.message)
    }
}
