//! What an import of a document skipped or assumed, and where.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

/// Maximum number of places listed for one code in the text form.
const PLACES_SHOWN_MAX: usize = 5;

/// One decision about one place in the document.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "OpenApiNote")]
pub struct Note {
    #[schemars(with = "String")]
    pub code: NoteCode,
    /// 0 for an endpoint that is not in the document.
    pub line: u64,
    /// An operation such as `GET /orders`, a path, or a top-level field.
    pub place: String,
    /// The values concerned; may be empty.
    pub detail: String,
}

/// The kind of a [`Note`]. Those that can widen access come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum NoteCode {
    Opened,
    Dropped,
    Removed,
    ReadLevel,
    ScopesChanged,
    ResourceExists,
    Wildcard,
    SchemeNotChecked,
    SchemeUndeclared,
    SettingKept,
    NotOpened,
    AlternativesDropped,
    NoScopes,
    PossibleRead,
    SingleSegment,
    BasePath,
    PathNormalised,
    ResourceFromPath,
    FirstTag,
    Unnamed,
    Duplicate,
    Skipped,
}

impl NoteCode {
    fn summary(self) -> &'static str {
        match self {
            Self::Opened => "open to everyone, because of --open-anonymous",
            Self::Dropped => "not in the document, but still granted (remove it with --prune)",
            Self::Removed => "not in the document: removed, because of --prune",
            Self::ReadLevel => "at level Read, because of --read-prefix",
            Self::ScopesChanged => "the scopes of an existing endpoint change",
            Self::ResourceExists => {
                "an existing resource gains endpoints, and its grants apply to them (avoid this \
                 with --resource-prefix)"
            }
            Self::Wildcard => "the path has a wildcard, and matches more than its literal text",
            Self::SchemeNotChecked => {
                "scopes are required together with a scheme that has none: only the scopes are \
                 checked"
            }
            Self::SchemeUndeclared => "undeclared security scheme: the file may be truncated",
            Self::SettingKept => {
                "an existing endpoint keeps a setting that differs from the document"
            }
            Self::NotOpened => "needs no credentials, but is not opened without --open-anonymous",
            Self::AlternativesDropped => {
                "some security alternatives cannot be expressed as scopes, and are left out"
            }
            Self::NoScopes => "no scopes in the document: grant access through the resource",
            Self::PossibleRead => "may only read, but defaults to level Write (see --read-prefix)",
            Self::SingleSegment => {
                "a multi-segment parameter inside a path matches one segment: a value with a slash \
                 matches another endpoint, or none"
            }
            Self::BasePath => "base path taken from the document (override it with --base-path)",
            Self::PathNormalised => "unusual path",
            Self::ResourceFromPath => "no usable tag: the resource is named after the path",
            Self::FirstTag => "several tags: the first names the resource",
            Self::Unnamed => "no name: neither `operationId` nor `summary` has 1 to 100 characters",
            Self::Duplicate => "same endpoint and access as another operation: imported once",
            Self::Skipped => "skipped",
        }
    }
}

/// Formats notes as text, grouped by code.
pub(super) fn describe(notes: &[Note]) -> Vec<String> {
    let mut groups: BTreeMap<NoteCode, Vec<&Note>> = BTreeMap::new();
    for note in notes {
        groups.entry(note.code).or_default().push(note);
    }

    let mut lines = Vec::new();
    for (code, group) in groups {
        lines.push(format!("{} × {}", group.len(), code.summary()));
        for Note { line, place, detail, .. } in group.iter().copied().take(PLACES_SHOWN_MAX) {
            let separator = if detail.is_empty() { "" } else { ": " };
            let line = if *line == 0 { String::new() } else { format!("line {line}: ") };
            lines.push(format!("    {line}{place}{separator}{detail}"));
        }
        if group.len() > PLACES_SHOWN_MAX {
            let more = group.len() - PLACES_SHOWN_MAX;
            lines.push(format!("    and {more} more: --json lists all"));
        }
    }
    lines
}

/// The codes and details of the notes on one place.
pub type Remarks = Vec<(NoteCode, String)>;
