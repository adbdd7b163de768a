//! The in-memory cluster's answer to `Api::audit_feed`. It has a single incarnation, and never waits.

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::*;

use super::Fake;
use crate::api::{Api, CallError};

pub(super) async fn answer(
    fake: &Fake,
    request: AuditFeedRequest,
) -> Result<AuditFeedReply, CallError> {
    if fake.old_builds.borrow().len() == 3 {
        return Err(CallError::new(ApiError::UNSUPPORTED, "upgrade the nodes"));
    }
    let cursor = match &request.start {
        FeedStart::Oldest => None,
        FeedStart::Now => Some(fake.revision()),
        FeedStart::After(receipt) => Some(receipt.parts().expect("a receipt").2),
    };
    let page = fake.audit(AuditQuery { cursor, oldest_first: true, ..request.query }).await?;
    let mut reply = AuditFeedReply { floor: page.floor, ..AuditFeedReply::default() };
    if cursor.is_some_and(|cursor| page.floor.0 > cursor.0 + 1) {
        return Ok(reply);
    }
    let receipt = |revision: Revision| Receipt::new("test", 1, revision);
    for AuditEntry { revision, .. } in page.entries {
        reply.entries.push(FeedEntry {
            entry: fake.audit_entry(revision).await?,
            receipt: receipt(revision),
            hash: Some(format!("{:064x}", revision.0)),
        });
    }
    let next = Some(receipt(page.next.unwrap_or(page.revision)));
    Ok(AuditFeedReply { next, has_more: page.next.is_some(), ..reply })
}
