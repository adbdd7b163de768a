//! Reads the calls of stores and applications from a decision log, as nodes and followers write it.

use std::borrow::Cow;

use bailiwick_policy::decide::request::{Subject, Verdict};
use bailiwick_policy::ids::Tick;
use encoding_rs::UTF_8;
use serde::Deserialize;

use super::LogFilter;
use crate::import::{Layout, is_workbook};
use crate::results::suggest::DecisionLogSummary;

/// What the log has in place of the template if a call matched no endpoint.
const NO_ENDPOINT: &str = "*";

/// The fields of a line that matter here. Only `at_ms` is in every line.
#[derive(Deserialize)]
struct Line {
    at_ms: u64,
    org: Option<String>,
    subject: Option<String>,
    action: Option<String>,
    /// For a call: its path if the log has identities, and otherwise its template.
    resource: Option<String>,
    /// The template, if the log has identities.
    endpoint: Option<String>,
    decision: Option<String>,
}

/// The text of a file, if it is a decision log. Its first line may be the rest of a cut one.
pub(super) fn decode<'a>(bytes: &'a [u8], layout: &Layout) -> Option<Cow<'a, str>> {
    if is_workbook(bytes) {
        return None;
    }

    // A cut line can end within a character, so invalid bytes are no error.
    let (text, ..) = layout.encoding.unwrap_or(UTF_8).decode(bytes);
    let lines = text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty());
    let is_json = lines.take(2).any(|line| line == "{" || line.starts_with("{\""));
    is_json.then_some(text)
}

/// The method and the template of a line's call. A line that is skipped is counted in `summary`.
pub(super) fn read_line(
    text: &str,
    filter: &LogFilter,
    summary: &mut DecisionLogSummary,
) -> Option<(String, String)> {
    // Files that were joined can have a byte order mark on any line.
    let text = text.trim_start_matches('\u{feff}').trim();
    if text.is_empty() {
        return None;
    }
    let Ok(line) = serde_json::from_str::<Line>(text) else {
        summary.unreadable += 1;
        return None;
    };

    let at = Tick(line.at_ms);
    let is_denied = line.decision.as_deref() != Some(Verdict::Permit.as_str());
    let skipped = match line.call() {
        _ if line.org.as_deref().is_some_and(|org| org != filter.org.as_str()) => {
            &mut summary.other_orgs
        }
        None => &mut summary.other_records,
        Some(_) if filter.since.is_some_and(|since| at < since) => &mut summary.earlier,
        Some(_) if is_denied && !filter.includes_denied => &mut summary.denied,
        Some((_, NO_ENDPOINT)) => &mut summary.unmatched,
        Some((method, path)) => {
            summary.extend_period(at);
            return Some((method.to_owned(), path.to_owned()));
        }
    };
    *skipped += 1;
    None
}

impl Line {
    /// The method and the template or path, if this is a call that an access group could decide.
    fn call(&self) -> Option<(&str, &str)> {
        match Subject::parse(self.subject.as_deref()?).ok()? {
            Subject::Store(_) | Subject::Till(_) | Subject::Application(_) => {}
            Subject::User(_) => return None,
        }

        let template = self.endpoint.as_deref().filter(|template| *template != NO_ENDPOINT);
        let path = template.or(self.resource.as_deref())?;
        let is_call = path.starts_with('/') || path == NO_ENDPOINT;
        is_call.then_some((self.action.as_deref()?, path))
    }
}
