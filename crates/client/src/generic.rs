//! `Client::call`, which sends every read, and what some reads need besides.

use std::any::Any;
use std::time::Duration;

use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::codec::{CodecError, decode};
use serde_bytes::ByteBuf;

use crate::calls::call;
use crate::client::{Client, Quality, TimeLimits};
use crate::error::ClientError;
use crate::pool::Calling;

impl Client {
    /// Sends a read to any node. Nodes that do not know the read are skipped, and if no reachable
    /// node knows it, the error has the code `unsupported`.
    pub async fn call<C: Call>(&self, request: C) -> Result<C::Reply, ClientError> {
        let body = encode_body(&request)
            .map_err(|error| ApiError::new(ApiError::BAD_REQUEST, error.to_string()))?;
        let reply = self.send_read(C::NAME, &request, body).await?;

        let reply = decode(&reply).map_err(invalid_message)?;
        self.learn_from(&reply);
        Ok(reply)
    }

    /// Sends `request`, whose encoding is `body`, and returns the encoded reply. This is not
    /// generic, so that failover is compiled only once for all reads.
    async fn send_read(
        &self,
        name: &str,
        request: &(dyn Any + Sync + Send),
        body: ByteBuf,
    ) -> Result<ByteBuf, ClientError> {
        // Checks have a connection of their own, so that no long reply delays them.
        if let Some(check) = request.downcast_ref::<CheckRequest>() {
            return encode_body(&self.check(check.clone()).await?).map_err(invalid_message);
        }
        if let Some(explain) = request.downcast_ref::<ExplainRequest>() {
            return encode_body(&self.explain(explain.check.clone()).await?)
                .map_err(invalid_message);
        }

        let limits = self.limits_of_read(request);
        let is_feed = name == AuditFeedRequest::NAME;
        let quality = |reply: &ByteBuf| if is_feed { feed_quality(reply) } else { Quality::Final };
        let name = name.to_owned();
        self.read_until::<Calling, _, _, _>(limits, call!(call, name, body), quality).await
    }

    /// A read counts as slow unless a node only looks something up, or waits for a known time.
    fn limits_of_read(&self, request: &dyn Any) -> TimeLimits {
        if request.is::<WhoAmIRequest>() {
            self.limits()
        } else if let Some(get) = request.downcast_ref::<GetRequest>() {
            self.limits_at(&get.at)
        } else if let Some(holdings) = request.downcast_ref::<HoldingsRequest>() {
            self.limits_at(&holdings.at)
        } else if let Some(list) = request.downcast_ref::<ListRequest>()
            && list.query.list.as_selection().is_none()
        {
            self.limits_at(&list.at)
        } else if asks_other_nodes(request) {
            self.unmeasured()
        } else if let Some(watch) = request.downcast_ref::<WatchRequest>() {
            let attempt = Duration::from_millis(watch.wait_ms.saturating_add(LONG_POLL_SLACK_MS));
            TimeLimits { whole: attempt + self.limits().whole, attempt, measures: false }
        } else if let Some(feed) = request.downcast_ref::<AuditFeedRequest>() {
            self.slow_with_wait(Duration::from_millis(feed.wait_ms))
        } else if request.is::<VerifyAuditRequest>() {
            self.slow_with_wait(Duration::from_millis(AUDIT_VERIFY_WAIT_MS))
        } else {
            self.slow()
        }
    }

    /// Records the cluster's time or its leader, if the reply has them.
    fn learn_from(&self, reply: &dyn Any) {
        if let Some(now) = reply.downcast_ref::<WhoAmI>().and_then(|who| who.now) {
            self.clock().set(now);
        }
        if let Some(leader) = reply.downcast_ref().and_then(leader_of) {
            self.leader_is(Some(leader));
        }
    }
}

/// Whether a node answers at once, apart from a short wait for other nodes.
fn asks_other_nodes(request: &dyn Any) -> bool {
    request.is::<OutcomeRequest>()
        || request.is::<StatusRequest>()
        || request.is::<VersionsRequest>()
        || request.is::<MemberRef>()
}

/// A node that has deleted the requested entries names no next position. Another may retain them.
fn feed_quality(reply: &ByteBuf) -> Quality {
    match decode(reply) {
        Ok(AuditFeedReply { next: None, .. }) => Quality::Undecided,
        Ok(_) | Err(_) => Quality::Final,
    }
}

/// The leader that the node with the newest term names.
fn leader_of(status: &ClusterStatus) -> Option<u64> {
    status
        .nodes
        .iter()
        .filter(|node| node.error.is_none())
        .max_by_key(|node| node.term)
        .and_then(|node| node.leader)
}

fn invalid_message(error: CodecError) -> ClientError {
    ClientError::Message(error.to_string())
}
