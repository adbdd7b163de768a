//! Reads a log of calls, from which the cluster derives an access group (AG-33).

use std::collections::BTreeMap;

use bailiwick_policy::name::abbreviate;
use bailiwick_rpc::api::SUGGEST_CALLS_MAX;

use crate::import::{Column, ImportError, Layout, RowError, RowErrorCode, read_table};

pub(crate) const COLUMNS: &[Column] =
    &[Column::required("method"), Column::required("path"), Column::numeric("count")];

/// The distinct calls of a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallLog {
    /// The method, path and count of the most frequent calls, as many as one request may have.
    pub calls: Vec<(String, String, u64)>,
    /// The number of distinct calls in the log.
    pub different: usize,
    /// The number of these that `calls` omits.
    pub unasked: usize,
}

/// Reads a CSV file with the columns `method`, `path` and, optionally, `count`.
pub fn read_log(bytes: &[u8], layout: &Layout) -> Result<CallLog, ImportError> {
    let table = read_table(bytes, COLUMNS, "logs", layout)?;
    let mut counts: BTreeMap<(String, String), u64> = BTreeMap::new();
    for record in &table.records {
        let cell = |column: &str| table.cell(record, column);
        let count = match cell("count") {
            "" => 1,
            text => text.parse().map_err(|_| {
                ImportError::InvalidRows(table.locate(vec![RowError {
                    line: record.line,
                    column: "count".to_owned(),
                    code: RowErrorCode::InvalidValue,
                    message: format!(
                        "invalid value `{}`: expected a whole number",
                        abbreviate(text)
                    ),
                }]))
            })?,
        };
        // The query string plays no part in a decision.
        let path = cell("path").split('?').next().unwrap_or_default().to_owned();
        let sum: &mut u64 = counts.entry((cell("method").to_ascii_uppercase(), path)).or_default();
        *sum = sum.saturating_add(count);
    }
    let mut calls: Vec<(String, String, u64)> =
        counts.into_iter().map(|((method, path), count)| (method, path, count)).collect();
    let different = calls.len();
    if different > SUGGEST_CALLS_MAX {
        calls.sort_by(|a, b| b.2.cmp(&a.2).then_with(|| a.cmp(b)));
        calls.truncate(SUGGEST_CALLS_MAX);
    }
    Ok(CallLog { unasked: different - calls.len(), calls, different })
}
