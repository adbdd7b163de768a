//! The audit log's tables for a terminal and for CSV, which describe each entry as the console does.

use std::collections::BTreeMap;

use bailiwick_admin::results::audit::AuditRecord;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_rpc::api::AUDIT_PAGE_MAX;
use bailiwick_rpc::call::SummariesRequest;

use super::{changed_objects, command_of, table_rows};
use crate::api::{Api, CallError};
use crate::time::moment;

pub(super) const COLUMNS: [&str; 6] = ["revision", "time", "by", "change", "reason", "org"];

pub(super) async fn rows(api: &dyn Api, entries: &[AuditRecord]) -> Vec<Vec<String>> {
    let summaries = read_summaries(api, entries).await.unwrap_or_default();

    let mut rows = Vec::new();
    for entry in entries {
        let changes = describe(entry, summaries.get(&entry.revision));
        rows.extend(changes.into_iter().map(|change| cells(entry, change)));
    }
    rows
}

pub(super) fn csv_columns() -> Vec<&'static str> {
    super::COLUMNS.into_iter().chain(["description"]).collect()
}

/// The rows of the table for programs, each followed by the sentence about its entry.
pub(super) async fn csv_rows(
    api: &dyn Api,
    entries: &[AuditRecord],
    object: Option<&ObjectId>,
) -> Result<Vec<Vec<String>>, CallError> {
    let summaries = read_summaries(api, entries).await?;

    let mut rows = Vec::new();
    for entry in entries {
        let description = describe(entry, summaries.get(&entry.revision)).join("; ");
        for mut row in table_rows(entry, object) {
            row.push(description.clone());
            rows.push(row);
        }
    }
    Ok(rows)
}

/// The sentences that the nodes have. They have none for an entry outside the organisations, or for
/// a caller who may read the audit log but not the policy.
async fn read_summaries(
    api: &dyn Api,
    entries: &[AuditRecord],
) -> Result<BTreeMap<Revision, String>, CallError> {
    let mut by_org: BTreeMap<&OrgCode, Vec<Revision>> = BTreeMap::new();
    for entry in entries {
        if let Some(org) = &entry.org {
            by_org.entry(org).or_default().push(entry.revision);
        }
    }

    let mut summaries = BTreeMap::new();
    for (org, revisions) in by_org {
        for page in revisions.chunks(AUDIT_PAGE_MAX) {
            let request = SummariesRequest::new(Some(org.clone()), page.to_vec());
            let found = match api.call(request).await {
                Err(error) if error.is_temporary() => return Err(error),
                result => result.unwrap_or_default(),
            };
            summaries.extend(found.into_iter().map(|summary| (summary.revision, summary.action)));
        }
    }
    Ok(summaries)
}

/// One text for an entry or, in the history of an object, one for each event.
fn describe(entry: &AuditRecord, summary: Option<&String>) -> Vec<String> {
    if !entry.events.is_empty() {
        return entry.events.iter().map(|event| event.text.clone()).collect();
    }

    vec![match (summary, entry.undone_by) {
        (Some(summary), Some(by)) => format!("(undone by {by}) {summary}"),
        (Some(summary), None) => summary.clone(),
        (None, _) => format!("{} {}", command_of(entry), changed_objects(entry)),
    }]
}

fn cells(entry: &AuditRecord, change: String) -> Vec<String> {
    vec![
        entry.revision.to_string(),
        moment(entry.at),
        entry.actor_label.clone(),
        change,
        entry.reason.clone().unwrap_or_default(),
        entry.org.as_ref().map(ToString::to_string).unwrap_or_default(),
    ]
}
