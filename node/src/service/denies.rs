//! Collects recently denied calls from all nodes. Each node keeps only its own.

use std::time::Duration;

use bailiwick_pdp::{Error, deny_feed};
use bailiwick_rpc::api::{DENIES_MAX, DeniesReply, DeniesRequest};

use super::Inner;
use super::access::Context;
use super::peer_requests::ask_members;

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "denies";

/// How long the other nodes have to answer. The reply names those that do not.
const PEER_WAIT: Duration = Duration::from_secs(1);

pub(super) async fn denies(cx: Context, request: DeniesRequest) -> Result<DeniesReply, Error> {
    let org = cx.resolve_whole_org(request.org.clone())?;
    let max = request.max;
    let request = DeniesRequest { org: Some(org), max: 0, ..request };
    let (mut replies, silent) = ask_members(&cx.service, TOPIC, &request, PEER_WAIT).await?;
    replies.push(DeniesReply { silent, ..local(&cx.service, &request) });
    Ok(deny_feed::merge(replies, max))
}

/// This node's part of the answer. The caller has already been authorized.
pub(super) fn local(service: &Inner, request: &DeniesRequest) -> DeniesReply {
    let org = request.org.as_ref().map_or("", |org| org.as_str());
    let reply = service.pdp.deny_feed().query(org, &request.text, request.observed, DENIES_MAX);
    DeniesReply { answered_by: vec![service.node], ..reply }
}
