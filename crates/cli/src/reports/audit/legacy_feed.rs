//! Reads the audit log from nodes of release 4a0de200, which lack `Reports::audit_feed`. They
//! report no receipts or hashes, and the entries right after a restore can be missed.

use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_rpc::api::{
    ApiError, AuditEntry, AuditQuery, Receipt, WATCH_WAIT_MS_MAX, WatchRequest,
};
use bailiwick_rpc::call::AuditEntryRequest;

use super::feed::{Line, Page};
use super::{current_revision, retention_note};
use crate::api::{Api, CallError};

/// A position in the audit log, by revision.
pub(super) struct LegacyFeed {
    starts_now: bool,
    /// The last revision that was read.
    cursor: Option<Revision>,
    /// The receipt of the last watch, which lets the next one detect a restore.
    receipt: Option<Receipt>,
}

impl LegacyFeed {
    pub fn new(starts_now: bool) -> Self {
        Self { starts_now, cursor: None, receipt: None }
    }

    /// Reads the next page. With `should_wait`, only waits until there is one.
    pub async fn next_page(
        &mut self,
        api: &dyn Api,
        query: &AuditQuery,
        should_wait: bool,
    ) -> Result<Page, CallError> {
        if should_wait {
            return self.wait(api, query).await;
        }
        if self.starts_now && self.cursor.is_none() {
            self.cursor = Some(current_revision(api).await?);
        }
        let reply = api.call(AuditQuery { cursor: self.cursor, ..query.clone() }).await?;
        let mut page = Page { has_more: reply.next.is_some(), ..Page::default() };
        match self.cursor {
            None => page.notes.extend(retention_note(reply.floor)),
            Some(cursor) if reply.floor.0 > cursor.0.saturating_add(1) => {
                let message = format!(
                    "entries after revision {cursor} are missing: the node that is now responding \
                     retains no entries before revision {}; run the command again",
                    reply.floor
                );
                return Err(CallError::new(ApiError::COMPACTED, message));
            }
            Some(_) => {}
        }
        for entry in reply.entries {
            let entry = with_all_changes(api, query.org.as_ref(), entry).await?;
            page.lines.push(Line { entry, receipt: None, hash: None, events: Vec::new() });
        }
        self.cursor = reply.next.or(Some(reply.revision).max(self.cursor));
        Ok(page)
    }

    async fn wait(&mut self, api: &dyn Api, query: &AuditQuery) -> Result<Page, CallError> {
        let request = WatchRequest {
            org: query.org.clone(),
            from: self.cursor,
            receipt: self.receipt.clone(),
            max: 1,
            // The first watch returns at once, to obtain a receipt.
            wait_ms: if self.receipt.is_some() { WATCH_WAIT_MS_MAX } else { 0 },
        };
        let reply = api.call(request).await?;
        let mut page = Page { has_more: true, ..Page::default() };
        if let Some(floor) = reply.compacted {
            page.notes.push(format!(
                "changes before revision {floor} are no longer retained, or a backup was \
                 restored: continuing from that revision"
            ));
            // A cluster that was restored from a backup may be behind what was seen.
            self.cursor = self.cursor.min(Some(reply.next));
        }
        self.receipt = reply.receipt;
        Ok(page)
    }
}

/// Completes an entry, because a page omits long lists of changes, and limits it to the changes
/// that concern `org`.
async fn with_all_changes(
    api: &dyn Api,
    org: Option<&OrgCode>,
    entry: AuditEntry,
) -> Result<AuditEntry, CallError> {
    let is_whole = entry.changes.len() as u64 == entry.changes_total;
    let mut entry =
        if is_whole { entry } else { api.call(AuditEntryRequest::new(entry.revision)).await? };
    if let (None, Some(org)) = (&entry.org, org) {
        // An expiry, for example, can change several organisations at once.
        let all = entry.changes.len();
        entry
            .changes
            .retain(|change| change.org() == Some(org) || change.id() == Some(ObjectId::Platform));
        entry.changes_total =
            entry.changes_total.saturating_sub((all - entry.changes.len()) as u64);
    }
    Ok(entry)
}
