//! Reads the history of an object, also from nodes that do not report its relations.

use bailiwick_rpc::api::{AuditQuery, HistoryReply};
use bailiwick_rpc::call::HistoryRequest;

use crate::api::{Api, CallError};

/// The message for a history that lacks the object's relations.
pub const OWN_CHANGES_ONLY: &str = "the nodes' version lists only changes to the object \
    itself, not who joined, got or lost it: upgrade them";
/// The most requests for one page. A node ends a page early if it has read too many entries.
const REQUESTS_MAX: usize = 8;

/// Reads a page. The reply has no `object` if it lacks the relations.
pub async fn read(api: &dyn Api, query: AuditQuery) -> Result<HistoryReply, CallError> {
    let mut reply = read_once(api, query.clone()).await?;
    for _ in 1..REQUESTS_MAX {
        if reply.page.next.is_none() || !reply.page.entries.is_empty() || reply.object.is_none() {
            break;
        }
        reply = read_once(api, AuditQuery { cursor: reply.page.next, ..query.clone() }).await?;
    }
    Ok(reply)
}

async fn read_once(api: &dyn Api, query: AuditQuery) -> Result<HistoryReply, CallError> {
    if query.object.is_some()
        && let Some(reply) = api.call_if_supported(HistoryRequest::new(query.clone())).await?
    {
        return Ok(reply);
    }
    Ok(HistoryReply { page: api.call(query).await?, ..HistoryReply::default() })
}
