//! Reads logs of calls, from which the cluster derives an access group (AG-33).

mod decisions;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::name::abbreviate;
use bailiwick_rpc::api::SUGGEST_CALLS_MAX;

use crate::import::{Column, ImportError, Layout, RowError, RowErrorCode, read_table};
use crate::results::suggest::DecisionLogSummary;

pub(crate) const COLUMNS: &[Column] =
    &[Column::required("method"), Column::required("path"), Column::numeric("count")];

/// The distinct calls of some logs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallLog {
    /// The method, path and count of the most frequent calls, as many as one request may have.
    pub calls: Vec<(String, String, u64)>,
    /// The number of distinct calls in the logs.
    pub different: usize,
    /// The number of these that `calls` omits.
    pub unasked: usize,
    /// Present if a file was a decision log.
    pub decisions: Option<DecisionLogSummary>,
}

/// Selects the lines of a decision log.
#[derive(Clone, Debug)]
pub struct LogFilter {
    pub org: OrgCode,
    pub since: Option<Tick>,
    pub includes_denied: bool,
}

/// Combines logs. Each is a node's decision log, or a table with the columns `method`, `path` and,
/// optionally, `count`.
pub struct LogReader {
    filter: LogFilter,
    counts: BTreeMap<(String, String), u64>,
    decisions: Option<DecisionLogSummary>,
    has_table: bool,
}

impl LogReader {
    pub fn new(filter: LogFilter) -> Self {
        Self { filter, counts: BTreeMap::new(), decisions: None, has_table: false }
    }

    /// Adds the calls of a file.
    pub fn add(&mut self, bytes: &[u8], layout: &Layout) -> Result<(), ImportError> {
        // A log is empty right after its rotation.
        if bytes.is_empty() {
            return Ok(());
        }

        let Some(text) = decisions::decode(bytes, layout) else {
            return self.add_table(bytes, layout);
        };
        let mut summary = self.decisions.take().unwrap_or_default();
        for line in text.split(['\n', '\r']) {
            if let Some((method, path)) = decisions::read_line(line, &self.filter, &mut summary) {
                self.count(&method, path, 1);
            }
        }
        self.decisions = Some(summary);
        Ok(())
    }

    /// Returns the calls, or why there are none.
    pub fn finish(self) -> Result<CallLog, String> {
        if self.counts.is_empty() && !self.has_table {
            let skipped = self.decisions.as_ref().and_then(DecisionLogSummary::describe_skipped);
            return Err(format!(
                "the log has no call by a store or an application of organisation `{}`: {}",
                self.filter.org,
                skipped.as_deref().unwrap_or("it is empty")
            ));
        }

        let mut calls: Vec<(String, String, u64)> =
            self.counts.into_iter().map(|((method, path), count)| (method, path, count)).collect();
        let different = calls.len();
        if different > SUGGEST_CALLS_MAX {
            calls.sort_by(|a, b| b.2.cmp(&a.2).then_with(|| a.cmp(b)));
            calls.truncate(SUGGEST_CALLS_MAX);
        }

        let unasked = different - calls.len();
        Ok(CallLog { calls, different, unasked, decisions: self.decisions })
    }

    fn add_table(&mut self, bytes: &[u8], layout: &Layout) -> Result<(), ImportError> {
        if self.filter.since.is_some() {
            let message = "applies to a decision log, but this file is a table without times";
            return Err(ImportError::InvalidOption {
                option: "since",
                message: message.to_owned(),
            });
        }

        let table = read_table(bytes, COLUMNS, "logs", layout)?;
        for record in &table.records {
            let count = parse_count(table.cell(record, "count"), record.line)
                .map_err(|error| ImportError::InvalidRows(table.locate(vec![error])))?;

            // The query string plays no part in a decision.
            let path = table.cell(record, "path").split('?').next().unwrap_or_default();
            self.count(table.cell(record, "method"), path.to_owned(), count);
        }
        self.has_table = true;
        Ok(())
    }

    fn count(&mut self, method: &str, path: String, count: u64) {
        let sum = self.counts.entry((method.to_ascii_uppercase(), path)).or_default();
        *sum = sum.saturating_add(count);
    }
}

fn parse_count(text: &str, line: u64) -> Result<u64, RowError> {
    if text.is_empty() {
        return Ok(1);
    }

    text.parse().map_err(|_| {
        let message = format!("invalid value `{}`: expected a whole number", abbreviate(text));
        RowError::new(line, "count", RowErrorCode::InvalidValue, message)
    })
}
