//! Reads complete audit log entries page by page, oldest first, and keeps the position in between.

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{
    AUDIT_PAGE_MAX, ApiError, At, AuditEntry, AuditFeedReply, AuditFeedRequest, AuditQuery,
    FeedStart, HistoryEvent, Receipt, WATCH_WAIT_MS_MAX, events_of,
};

use super::retention_note;
use crate::api::{Api, CallError};

/// An entry, with its receipt, and its hash if the caller may see it.
pub(super) struct Line {
    pub entry: AuditEntry,
    pub receipt: Receipt,
    pub hash: Option<String>,
    pub events: Vec<HistoryEvent>,
}

/// The result of one request.
#[derive(Default)]
pub(super) struct Page {
    pub lines: Vec<Line>,
    /// Messages for standard error.
    pub notes: Vec<String>,
    /// Whether the next page is available without waiting.
    pub has_more: bool,
}

/// A position in the audit log. A request that fails does not move it.
pub(super) struct Feed {
    query: AuditQuery,
    start: FeedStart,
}

impl Feed {
    pub fn new(query: AuditQuery, start: FeedStart) -> Self {
        Self { query, start }
    }

    /// Reads at most `max` entries. With `should_wait`, waits a while if there is none.
    pub async fn next_page(
        &mut self,
        api: &dyn Api,
        max: usize,
        should_wait: bool,
    ) -> Result<Page, CallError> {
        self.query.max = max.min(AUDIT_PAGE_MAX);
        if should_wait {
            // The requested consistency level applies to the entries that existed at the start.
            self.query.at = At::Local;
        }
        let request = AuditFeedRequest {
            query: self.query.clone(),
            start: self.start.clone(),
            wait_ms: if should_wait { WATCH_WAIT_MS_MAX } else { 0 },
        };
        self.advance(api.call(request).await?)
    }

    fn advance(&mut self, reply: AuditFeedReply) -> Result<Page, CallError> {
        let Some(next) = reply.next else { return Err(self.compacted(reply.floor)) };
        let mut notes = Vec::new();
        match &self.start {
            FeedStart::Oldest => notes.extend(retention_note(reply.floor)),
            FeedStart::After(receipt) if reply.is_incarnation_discarded => notes.push(format!(
                "warning: a later restore has discarded the incarnation of `{receipt}`: continuing \
                 with that restore; if it used a newer backup than the restore before it, read \
                 the entries in between with --from and your last receipt of an earlier \
                 incarnation"
            )),
            FeedStart::After(_) | FeedStart::Now => {}
        }
        notes.extend(reply.restores.iter().map(|receipt| {
            format!("the cluster was restored at `{receipt}`: revision numbers may repeat")
        }));
        if !reply.entries.is_empty() {
            // Later entries are wanted even if a wrong clock has stamped them.
            self.query.since = None;
        }
        self.start = FeedStart::After(next);
        let lines = reply.entries.into_iter().map(|found| Line {
            events: events_of(&reply.events, found.entry.revision).to_vec(),
            entry: found.entry,
            receipt: found.receipt,
            hash: found.hash,
        });
        Ok(Page { lines: lines.collect(), notes, has_more: reply.has_more })
    }

    fn compacted(&self, floor: Revision) -> CallError {
        match &self.start {
            FeedStart::After(receipt) => CallError::new(
                ApiError::COMPACTED,
                format!(
                    "the entries after `{receipt}` are no longer retained (the oldest is revision \
                     {floor}): restore an older backup to a separate cluster to read them, or \
                     accept the gap with `audit list --from oldest`"
                ),
            ),
            FeedStart::Oldest | FeedStart::Now => CallError::new(
                ApiError::UNAVAILABLE,
                "the node installed a snapshot during the request: try again",
            ),
        }
    }
}
