//! Searches the audit log for the changes that gave or took a right.

use std::collections::BTreeMap;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::report::holders::period::Tenure;
use bailiwick_policy::report::relations::HistoryEvent;
use bailiwick_rpc::api::{AuditQuery, AuditReply, HistoryReply, HoldersRequest};
use bailiwick_rpc::call::{AuditEntryRequest, HistoryStartRequest};
use futures::future::try_join_all;

use crate::api::{Api, CallError};
use crate::questions::tenures;

/// The most events that are listed for one entry.
const EVENTS_MAX: usize = 20;
/// The most entries in a page, and how many of them are read at once.
const PAGE_ENTRIES: usize = 100;
const CONCURRENT_READS: usize = 2;

/// Reads a page of entries, each with events that say who got or lost the right. Of the query's
/// filters, only the organisation and the period apply.
pub async fn read(
    api: &dyn Api,
    right: &str,
    query: AuditQuery,
) -> Result<HistoryReply, CallError> {
    let (action, resource) = match right.trim().split_once(' ') {
        Some((action, resource)) if !action.contains([':', '/']) => (action, resource.trim()),
        _ => ("", right.trim()),
    };
    let oldest = api
        .call(AuditQuery {
            org: query.org.clone(),
            oldest_first: true,
            max: 1,
            ..AuditQuery::default()
        })
        .await?;
    let retained = history_start(api, &oldest).await?;
    let since =
        query.since.map(|since| Tick(since.0.saturating_sub(1))).max(retained).unwrap_or_default();
    let request = HoldersRequest {
        org: query.org,
        action: action.to_owned(),
        resource: resource.to_owned(),
        ..HoldersRequest::default()
    };
    let found =
        tenures::read(api, request, since..query.until.unwrap_or(Tick(u64::MAX)), usize::MAX)
            .await?;

    let mut by_entry = Vec::from_iter(events(&found.rows, since));
    if !query.oldest_first {
        by_entry.reverse();
    }
    let is_left = |revision: &Revision| {
        query
            .cursor
            .is_none_or(|cursor| *revision != cursor && (*revision > cursor) == query.oldest_first)
    };
    by_entry.retain(|(revision, _)| is_left(revision));
    let max = if query.max == 0 { PAGE_ENTRIES } else { query.max.min(PAGE_ENTRIES) };
    let has_more = by_entry.len() > max;
    by_entry.truncate(max);

    let mut entries = Vec::new();
    for chunk in by_entry.chunks(CONCURRENT_READS) {
        entries.extend(
            try_join_all(chunk.iter().map(|it| api.call(AuditEntryRequest::new(it.0)))).await?,
        );
    }
    let next = entries.last().filter(|_| has_more).map(|entry| entry.revision);
    let page =
        AuditReply { entries, next, floor: oldest.floor, revision: found.revision, in_force: None };
    let events = by_entry.into_iter().flat_map(|(_, events)| events).collect();
    Ok(HistoryReply { object: None, page, events })
}

/// The time from which the history is retained, unless it is complete. `oldest` is its first page.
async fn history_start(api: &dyn Api, oldest: &AuditReply) -> Result<Option<Tick>, CallError> {
    if oldest.floor <= Revision(1) {
        return Ok(None);
    }
    api.call(HistoryStartRequest::new()).await
}

/// The starts and ends of tenures after `since`, by entry.
fn events(tenures: &[Tenure], since: Tick) -> BTreeMap<Revision, Vec<HistoryEvent>> {
    let mut all: BTreeMap<Revision, Vec<HistoryEvent>> = BTreeMap::new();
    for tenure in tenures {
        for (cause, action, verb) in
            [(&tenure.granted, "added", "got"), (&tenure.ended, "removed", "lost")]
        {
            let Some(cause) = cause.as_ref().filter(|cause| cause.at > since) else { continue };
            let names: Vec<&str> = tenure
                .through
                .iter()
                .map(|it| it.name.as_str())
                .filter(|it| !it.is_empty())
                .collect();
            let through = if names.is_empty() {
                String::new()
            } else {
                format!(" through {}", names.join(", "))
            };
            all.entry(cause.revision).or_default().push(HistoryEvent {
                revision: cause.revision,
                subject: tenure.subject.clone(),
                action: action.to_owned(),
                through: None,
                text: format!("{} {verb} it at {}{through}", tenure.name, tenure.place.name),
            });
        }
    }
    for events in all.values_mut() {
        let more = events.len().saturating_sub(EVENTS_MAX);
        events.truncate(EVENTS_MAX);
        if let Some(last) = events.last_mut().filter(|_| more > 0) {
            last.text += &format!(", and {more} more");
        }
    }
    all
}
