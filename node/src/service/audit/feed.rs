//! Long polling for the audit feed.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_reads::audit::read_feed;
use bailiwick_rpc::api::{AuditFeedReply, AuditFeedRequest, FeedStart, WATCH_WAIT_MS_MAX};
use bailiwick_rpc::identity::CallerIdentity;
use tokio::time::{Instant, timeout_at};

use crate::service::Service;
use crate::service::access::{Access, Context};

impl Service {
    /// The audit log entries after a position. Waits for one if there is none yet.
    pub async fn audit_feed(
        &self,
        caller: &CallerIdentity,
        request: AuditFeedRequest,
    ) -> Result<AuditFeedReply, Error> {
        let bytes = request.query.text.len()
            + match &request.start {
                FeedStart::After(receipt) => receipt.0.len(),
                FeedStart::Oldest | FeedStart::Now => 0,
            };
        wait_for_page(self.admit(caller, Access::Audit, bytes).await?, request).await
    }
}

async fn wait_for_page(cx: Context, request: AuditFeedRequest) -> Result<AuditFeedReply, Error> {
    let AuditFeedRequest { query, mut start, wait_ms } = request;
    let deadline = Instant::now() + Duration::from_millis(wait_ms.min(WATCH_WAIT_MS_MAX));
    let mut progress = cx.service.views.subscribe();
    loop {
        let (page_query, page_start) = (query.clone(), start);
        let reply = cx.clone().query(|cx| read_feed(cx.into(), page_query, page_start)).await?;
        let is_idle = reply.entries.is_empty() && reply.restores.is_empty() && !reply.has_more;
        let Some(next) = reply.next.clone().filter(|_| is_idle && Instant::now() < deadline) else {
            return Ok(reply);
        };
        let position = next.parts().map(|(_, _, revision)| revision).unwrap_or_default();
        let changed = timeout_at(deadline, progress.wait_for(|(_, head)| *head > position));
        if !matches!(cx.service.pdp.reader().until_shutdown(changed).await?, Ok(Ok(_))) {
            cx.reauthenticate()?;
            return Ok(reply);
        }
        start = FeedStart::After(next);
    }
}
