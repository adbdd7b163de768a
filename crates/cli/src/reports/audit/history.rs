//! Reads a page of the audit log, or of the history of an object with its relations.

use bailiwick_rpc::api::{AuditQuery, HistoryReply};
use bailiwick_rpc::call::HistoryRequest;

use crate::api::{Api, CallError};

/// The most requests for one page. A node ends a page early if it has read too many entries.
const REQUESTS_MAX: usize = 8;

/// Reads a page.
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
    if query.object.is_some() {
        return api.call(HistoryRequest::new(query)).await;
    }
    Ok(HistoryReply { page: api.call(query).await?, ..HistoryReply::default() })
}
