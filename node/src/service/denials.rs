//! Collects recently denied requests from all nodes. Each node keeps only its own, in memory.

use std::time::Duration;

use bailiwick_pdp::{Error, deny_feed};
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::report::history::sees_denial;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{Denial, DenialsReply, DenialsRequest, DeniesReply, DeniesRequest};
use bailiwick_rpc::identity::CallerIdentity;
use serde::{Deserialize, Serialize};

use super::access::{Access, Context};
use super::peer_requests::ask_members;
use super::{Inner, Service};

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "denies";

/// How long the other nodes have to answer. The reply names those that do not.
const PEER_WAIT: Duration = Duration::from_secs(1);
/// The longest search text, in bytes. No recorded field is longer.
const TEXT_BYTES: usize = 1_024;

/// The request between nodes. A node that reads it as a [`DeniesRequest`] ignores the additional
/// filters, so the asking node applies them again.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PeerRequest {
    #[serde(flatten)]
    request: DenialsRequest,
    /// Limits the rows to those that this credential sees, so that others do not displace them.
    #[serde(default)]
    seen_by: Option<CredentialId>,
}

impl Service {
    /// Recently denied requests that the caller may see, with their revisions.
    pub async fn denials(
        &self,
        caller: &CallerIdentity,
        request: DenialsRequest,
    ) -> Result<DenialsReply, Error> {
        self.admit(caller, Access::Browse, 0).await?.query(|cx| denials(cx, request)).await
    }
}

/// The denials of a whole organisation, without their places and revisions.
pub(super) async fn denies(cx: Context, request: DeniesRequest) -> Result<DeniesReply, Error> {
    let org = Some(cx.resolve_whole_org(request.org.clone())?);
    let max = request.max;
    let request = DenialsRequest { org, ..request.into() };
    let mut replies = collect(&cx, PeerRequest { request, seen_by: None }).await?;
    replies.iter_mut().flat_map(|reply| &mut reply.rows).for_each(|row| row.place = None);
    Ok(deny_feed::merge(replies, max).into())
}

async fn denials(cx: Context, request: DenialsRequest) -> Result<DenialsReply, Error> {
    if request.text.len() > TEXT_BYTES {
        return Err(Error::BadRequest(format!(
            "the search text is too long ({} bytes, the limit is {TEXT_BYTES})",
            request.text.len()
        )));
    }
    let org = cx.resolve_org(request.org.clone())?;
    let (viewer, max, since) = (cx.viewer().clone(), request.max, request.since);
    let is_limited = !viewer.sees_all(&cx.latest().state, org.as_str());
    let request = PeerRequest {
        request: DenialsRequest { org: Some(org.clone()), ..request },
        seen_by: is_limited.then(|| viewer.credential.clone()),
    };
    let mut replies = collect(&cx, request).await?;
    let view = cx.latest();
    cx.run_blocking(move || {
        let is_visible = |row: &Denial| {
            sees_denial(&viewer, &view.state, org.as_str(), &row.subject, row.place.as_deref())
        };
        replies.iter_mut().for_each(|reply| reply.rows.retain(is_visible));
        let mut merged = deny_feed::merge(replies, max);
        merged.rows.retain(|row| since.is_none_or(|since| row.last >= since));
        if is_limited || !viewer.sees_all(&view.state, org.as_str()) {
            // The number is that of the whole organisation.
            merged.dropped = 0;
            merged.visible_only = true;
        }
        Ok(merged)
    })
    .await
}

/// The replies of all nodes that respond in time.
async fn collect(cx: &Context, mut request: PeerRequest) -> Result<Vec<DenialsReply>, Error> {
    // A row's count needs every node's part, also one that is older or ranks lower there.
    (request.request.max, request.request.since) = (0, None);
    let (mut replies, silent) = ask_members(&cx.service, TOPIC, &request, PEER_WAIT).await?;
    replies.push(DenialsReply { silent, ..local(&cx.service, &request) });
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::wire;

    #[test]
    fn the_request_between_nodes_is_compatible_in_both_directions() {
        let older = DeniesRequest {
            org: Some("acme".parse().unwrap()),
            text: "coupons".to_owned(),
            max: 7,
            observed: Some(true),
        };
        let read: PeerRequest = wire::decode(&wire::encode(&older).unwrap()).unwrap();
        assert_eq!((&read.request, &read.seen_by), (&older.clone().into(), &None));
        let newer = PeerRequest { seen_by: Some("nora".parse().unwrap()), ..read };
        let bytes = wire::encode(&newer).unwrap();
        assert_eq!(wire::decode::<DeniesRequest>(&bytes).unwrap(), older);
        assert_eq!(wire::decode::<PeerRequest>(&bytes).unwrap().seen_by, newer.seen_by);
    }
}
