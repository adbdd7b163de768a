//! Notes on a file that are no faults: repeated rows, templates that were normalised, rows without a resource, and similar
//! names of resources. An import counts and prints them.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::impact::counted;
use bailiwick_policy::path::TemplateNote;
use serde_json::{Value, json};

/// Maximum number of similar names that are printed; for the rest there is a count.
const SIMILAR_SHOWN_MAX: usize = 20;

/// The notes on one file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Notes {
    /// The number of rows in the file, without its header.
    pub rows: u64,
    /// The number of different keys in them.
    pub keys: u64,
    /// The number of rows that repeat a key with equal values.
    pub repeats: u64,
    /// The number of repeats whose text is equal, too.
    pub repeats_exact: u64,
    /// The number of endpoints without a resource or any other way to them.
    pub unmapped: u64,
    /// The number of endpoints for which the file says nothing about a resource and names no other way to them.
    pub resource_kept: u64,
    /// The number of lines above the header.
    pub above: u64,
    /// The number of cells with a database's sign for a missing value.
    pub nulls: u64,
    /// The columns that aren't read.
    pub unread: Vec<String>,
    templates: BTreeMap<TemplateNote, u64>,
    resources: BTreeMap<String, BTreeSet<String>>,
}

impl Notes {
    /// Counts a note about a template.
    pub fn template(&mut self, note: TemplateNote) {
        *self.templates.entry(note).or_default() += 1;
    }

    /// Remembers the name of a resource, together with names that differ from it only by case or by a plural s.
    pub fn resource(&mut self, resource: &ResourceId) {
        let folded =
            resource.as_str().to_lowercase().split_whitespace().collect::<Vec<_>>().join(" ");
        let stem = folded.strip_suffix('s').unwrap_or(&folded).to_owned();
        self.resources.entry(stem).or_default().insert(resource.to_string());
    }

    fn similar(&self) -> Vec<&BTreeSet<String>> {
        self.resources.values().filter(|names| names.len() > 1).collect()
    }

    /// Names the columns that aren't read, if there are any.
    pub fn unread_columns(&self) -> Option<String> {
        let word = if self.unread.len() == 1 { "column" } else { "columns" };
        (!self.unread.is_empty()).then(|| format!("{word} not read: {}", self.unread.join(" · ")))
    }

    /// The notes for people: a line for the rows, and one for each other note.
    pub fn lines(&self, what: &str) -> Vec<String> {
        let mut first = format!(
            "{}: {}",
            counted(self.rows, "row"),
            counted(self.keys, what.trim_end_matches('s'))
        );
        if self.repeats > 0 {
            first.push_str(&format!(
                ", {} ({} of them exact)",
                counted(self.repeats, "repeat"),
                self.repeats_exact
            ));
        }
        let mut lines = vec![first];
        if self.above > 0 {
            lines.push(format!("  {} above the header: not read", counted(self.above, "line")));
        }
        lines.extend(self.unread_columns().map(|told| format!("  {told}")));
        if self.nulls > 0 {
            lines.push(format!("  {} × NULL: read as blank", self.nulls));
        }
        lines.extend(
            self.templates.iter().map(|(note, count)| format!("  {count} × {}", note.text())),
        );
        if self.unmapped > 0 {
            let unless = "unless it is open or has scopes or permissions already";
            lines.push(format!(
                "  {} × no resource: such an endpoint is denied to everybody, {unless}",
                self.unmapped
            ));
        }
        if self.resource_kept > 0 {
            lines.push(format!("  {} × no resource in the file: a new endpoint is denied to everybody, others keep theirs", self.resource_kept));
        }
        let similar = self.similar();
        for names in similar.iter().take(SIMILAR_SHOWN_MAX) {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            lines.push(format!(
                "  resource names that differ by case or number only: {}",
                names.join(" · ")
            ));
        }
        if similar.len() > SIMILAR_SHOWN_MAX {
            lines.push(format!("  and {} more such names", similar.len() - SIMILAR_SHOWN_MAX));
        }
        lines
    }

    /// The notes for `--json`.
    pub fn json(&self) -> Value {
        let templates: BTreeMap<&str, u64> =
            self.templates.iter().map(|(note, count)| (word(*note), *count)).collect();
        json!({
            "rows": self.rows, "keys": self.keys, "repeats": self.repeats, "repeats_exact": self.repeats_exact,
            "unmapped": self.unmapped, "resource_kept": self.resource_kept, "templates": templates, "similar_resources": self.similar(),
            "lines_above_header": self.above, "columns_not_read": self.unread, "nulls": self.nulls,
        })
    }
}

fn word(note: TemplateNote) -> &'static str {
    match note {
        TemplateNote::LeadingSlashMissing => "leading_slash_missing",
        TemplateNote::EmptySegment => "empty_segment",
        TemplateNote::Query => "query",
        TemplateNote::BracesUnbalanced => "braces_unbalanced",
        TemplateNote::BracesDoubled => "braces_doubled",
        TemplateNote::MixedSegment => "mixed_segment",
        TemplateNote::DotSegment => "dot_segment",
        TemplateNote::Optional => "optional",
        TemplateNote::TailInside => "tail_inside",
        TemplateNote::Escape => "escape",
        TemplateNote::NotUnderstood => "not_understood",
    }
}
