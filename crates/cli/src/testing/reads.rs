//! Serves reads with a node's own functions, after applying the faults that a test has scripted.

use std::any::Any;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_reads::audit::read_feed;
use bailiwick_reads::outcome::receipt;
use bailiwick_reads::watch::read_events;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;

use super::{CLUSTER, Fake, cluster};
use crate::api::{CallError, Message};
use crate::run::offline;

/// The rows in a page of most reports, so that callers have to read on.
const SHORT_PAGE: usize = 2;

impl Fake {
    pub(super) async fn serve(
        &self,
        name: &str,
        mut request: Message,
    ) -> Result<Message, CallError> {
        self.next_fault().await?;
        if let Some(reply) = self.scripted_reply(name) {
            return reply;
        }
        if [AuditQuery::NAME, AuditFeedRequest::NAME, HistoryRequest::NAME].contains(&name)
            && let Some(floor) = self.floors.borrow_mut().pop_front()
        {
            self.floor.set(floor);
        }
        self.shorten_page(&mut *request);
        let mut reply = self.dispatch(request).await?;
        self.edit_reply(&mut *reply);
        Ok(reply)
    }

    fn scripted_reply(&self, name: &str) -> Option<Result<Message, CallError>> {
        match name {
            DenialsRequest::NAME => Some(self.denies.borrow_mut().pop_front()?.map(boxed)),
            _ => None,
        }
    }

    fn shorten_page(&self, request: &mut dyn Any) {
        macro_rules! limit {
            ($rows:expr, $($kind:ty: $($field:ident).+),*) => {$(
                if let Some(request) = request.downcast_mut::<$kind>() {
                    let max = &mut request.$($field).+;
                    *max = if *max == 0 { $rows } else { $rows.min(*max) };
                }
            )*};
        }
        let page = self.page.get();
        limit!(page, AuditQuery: max, AuditFeedRequest: query.max, HistoryRequest: query.max);
        limit!(page, HoldersRequest: max, ReviewRequest: max);
        limit!(SHORT_PAGE, AttachmentsRequest: max, ScopesRequest: max);
        limit!(SHORT_PAGE, UsageRequest: max);
    }

    fn edit_reply(&self, reply: &mut dyn Any) {
        if let Some(entry) = reply.downcast_mut::<AuditEntry>() {
            entry.changes.truncate(self.changes_max.get());
        } else if let Some(feed) = reply.downcast_mut::<AuditFeedReply>() {
            for FeedEntry { entry, .. } in &mut feed.entries {
                entry.changes.truncate(self.changes_max.get());
            }
        } else if let Some(who) = reply.downcast_mut::<WhoAmI>() {
            who.org = who.org.take().or_else(|| self.first_org());
        }
    }

    /// The operator's default organisation, which spares tests an `--org` on every command line. A
    /// node has no such default.
    fn first_org(&self) -> Option<OrgCode> {
        self.state.borrow().orgs.keys().next().cloned()
    }

    async fn dispatch(&self, mut request: Message) -> Result<Message, CallError> {
        macro_rules! serve {
            ($kind:ty, |$request:pat_param| $reply:expr) => {
                if request.is::<$kind>() {
                    let $request = *request.downcast::<$kind>().expect("its type");
                    let reply: <$kind as Call>::Reply = $reply;
                    return Ok(boxed(reply));
                }
            };
        }
        serve!(AuditFeedRequest, |feed| {
            read_feed(self.context()?, feed.query, feed.start).await.map_err(to_error)?
        });
        serve!(FailedNodesRequest, |_| self.failed_nodes());
        serve!(LastBackupRequest, |_| None);
        serve!(MemberRef, |member| self.member(member));
        serve!(StatusRequest, |status| self.cluster_status(status.hashes));
        serve!(VersionsRequest, |_| cluster::report(self));
        serve!(WatchRequest, |watch| self.watch(watch).await?);
        if let Some(org @ None) = org_of_check(&mut *request) {
            *org = self.first_org().map(|org| org.to_string());
        }
        Box::pin(offline::serve(self.context()?, request))
            .await
            .map_err(to_error)?
            .ok_or_else(unsupported)
    }

    /// Returns when something has happened, or at once if `wait_ms` is 0.
    async fn watch(&self, request: WatchRequest) -> Result<WatchReply, CallError> {
        self.watched.borrow_mut().push(request.clone());
        let scripted = self.watch_replies.borrow_mut().pop_front();
        if let Some(reply) = scripted {
            return Ok(reply);
        }
        let mut changed = self.changed.subscribe();
        let from = request.from.unwrap_or_else(|| self.revision());
        loop {
            let reading = read_events(self.context()?, request.org.clone(), from, request.max);
            let reply = reading.await.map_err(to_error)?;
            if request.wait_ms == 0 || !reply.events.is_empty() || reply.compacted.is_some() {
                let receipt = Some(receipt(CLUSTER, &self.state.borrow(), reply.next));
                return Ok(WatchReply { receipt, ..reply });
            }
            changed.changed().await.expect("the cluster outlives its watches");
        }
    }
}

fn boxed(message: impl Any + Send) -> Message {
    Box::new(message)
}

fn to_error(error: Error) -> CallError {
    CallError::Api(error.into())
}

fn unsupported() -> CallError {
    CallError::new(ApiError::UNSUPPORTED, "the test cluster does not serve this read")
}

/// The organisation that a request for decisions names.
fn org_of_check(request: &mut dyn Any) -> Option<&mut Option<String>> {
    if request.is::<ExplainRequest>() {
        return Some(&mut request.downcast_mut::<ExplainRequest>()?.check.org);
    }
    if request.is::<TestChecksRequest>() {
        return Some(&mut request.downcast_mut::<TestChecksRequest>()?.assumed.org);
    }
    Some(&mut request.downcast_mut::<CheckRequest>()?.org)
}
