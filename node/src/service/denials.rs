//! Collects recently denied requests from all nodes. Each node keeps only its own, in memory.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::report::history::sees_denial;
use bailiwick_rpc::api::{Denial, DenialsReply, DenialsRequest};
use serde::{Deserialize, Serialize};

use super::Inner;
use super::peer_requests::ask_members;

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "denies";

/// How long the other nodes have to answer. The reply names those that do not.
const PEER_WAIT: Duration = Duration::from_secs(1);

/// The request between nodes.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PeerRequest {
    #[serde(flatten)]
    request: DenialsRequest,
    /// Limits the rows to those that this credential sees, so that others do not displace them.
    #[serde(default)]
    seen_by: Option<CredentialId>,
}

/// The replies of all nodes that respond in time.
pub(super) async fn collect(
    service: &Inner,
    request: DenialsRequest,
    seen_by: Option<CredentialId>,
) -> Result<Vec<DenialsReply>, Error> {
    // A row's count needs every node's part, also one that is older or ranks lower there.
    let request =
        PeerRequest { request: DenialsRequest { max: 0, since: None, ..request }, seen_by };
    let (mut replies, silent) = ask_members(service, TOPIC, &request, PEER_WAIT).await?;
    replies.push(DenialsReply { silent, ..local(service, &request) });
    Ok(replies)
}

/// This node's part of the answer. The caller has already been authorized.
pub(super) fn local(service: &Inner, peer: &PeerRequest) -> DenialsReply {
    let view = service.views.policy();
    let org = peer.request.org.as_ref().map_or("", |org| org.as_str());
    // If this node does not know the credential yet, the asking node filters the rows alone.
    let viewer = peer.seen_by.as_ref().and_then(|id| Viewer::of_credential(&view.state, id));
    let is_visible = |row: &Denial| {
        viewer.as_ref().is_none_or(|viewer| {
            sees_denial(viewer, &view.state, org, &row.subject, row.place.as_deref())
        })
    };
    let feed = service.pdp.deny_feed();
    let reply = feed.query(org, &peer.request.text, peer.request.observed, is_visible);
    DenialsReply { answered_by: vec![service.node], ..reply }
}
