//! The typed methods of `Client`: checks, the cluster's operations, and shorthands for common reads.

use std::time::Duration;

use bailiwick_model::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_model::report::list::ListQuery;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use serde_bytes::ByteBuf;

use crate::client::{Client, TimeLimits};
use crate::error::ClientError;
use crate::pool::{Checks, Members, Versioning};

/// How long a node waits for a revision or a read index before it answers `indeterminate`.
const NODE_WAIT: Duration = Duration::from_secs(2);

/// A batch of up to this many checks is answered about as fast as a single check.
const FEW_CHECKS: usize = 100;

/// The timeout of a membership change, which can need an election, a node's catch-up and two
/// commits.
const MEMBERS_WAIT: Duration = Duration::from_secs(20);

/// The timeout of one backup request. A node reads the whole backup before it sends the first
/// chunk.
const BACKUP_WAIT: Duration = Duration::from_secs(50);

/// Creates a closure that clones its arguments, so that it can be called for each node that is
/// tried.
macro_rules! call {
    ($method:ident $(, $arg:ident)*) => {
        |stub, context| {
            $(let $arg = $arg.clone();)*
            async move { stub.$method(context $(, $arg)*).await }
        }
    };
}
pub(crate) use call;

/// The decision of a node that has no view at the requested consistency level.
const INDETERMINATE: &str = "indeterminate";

fn is_decided(reply: &CheckReply) -> bool {
    reply.decision != INDETERMINATE
}

/// A node that has no usable view answers every check of a batch with `indeterminate`, so the first
/// answer stands for all.
fn is_batch_decided(reply: &CheckManyReply) -> bool {
    reply.answers.first().is_none_or(|(decision, _)| decision != INDETERMINATE)
}

impl Client {
    /// Decides one check. If a node answers `indeterminate`, perhaps because it is partitioned from
    /// the others, or gives a [stale answer](Self::is_stale), the client fails over to another
    /// node. `check_many` and `explain` do the same.
    ///
    /// `Ok` is not a permit: the decision may be `deny`, or `indeterminate` if no node can decide.
    /// Use [`CheckReply::permits_fully`] unless you enforce obligations.
    pub async fn check(&self, request: CheckRequest) -> Result<CheckReply, ClientError> {
        self.read_until::<Checks, _, _, _>(
            self.limits_of_check(&request.at),
            call!(check, request),
            |reply| self.quality(is_decided(reply), reply.staleness_ms),
        )
        .await
    }

    /// Decides several checks at one revision. As for `check`, `Ok` is not a permit: see
    /// [`CheckManyReply::permits_fully`].
    pub async fn check_many(
        &self,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, ClientError> {
        let limits = if request.checks.len() <= FEW_CHECKS {
            self.limits_of_check(&request.at)
        } else {
            self.limits_of_long_check(&request.at)
        };
        let quality =
            |reply: &CheckManyReply| self.quality(is_batch_decided(reply), reply.staleness_ms);
        self.read_until::<Checks, _, _, _>(limits, call!(check_many, request), quality).await
    }

    /// Decides one check and explains the decision.
    pub async fn explain(&self, request: CheckRequest) -> Result<ExplainReply, ClientError> {
        self.read_until::<Checks, _, _, _>(
            self.limits_of_long_check(&request.at),
            call!(explain, request),
            |answer| self.quality(is_decided(&answer.reply), answer.reply.staleness_ms),
        )
        .await
    }

    /// Returns the caller's identity. The client also records the cluster's time, for
    /// [`Client::new_request_id`].
    pub async fn whoami(&self) -> Result<WhoAmI, ClientError> {
        self.call(WhoAmIRequest::new()).await
    }

    /// Returns a window of a list.
    pub async fn list(&self, query: ListQuery, at: At) -> Result<ListReply, ClientError> {
        self.call(ListRequest::new(query, at)).await
    }

    /// Returns one object.
    pub async fn get(&self, id: ObjectId, at: At) -> Result<GetReply, ClientError> {
        self.call(GetRequest::new(id, at)).await
    }

    /// Waits for changes. If none occurs within the request's `wait_ms`, the reply has no events.
    /// To continue, send the reply's `next` and `receipt` with the next request.
    pub async fn watch(&self, request: WatchRequest) -> Result<WatchReply, ClientError> {
        self.call(request).await
    }

    /// Returns the outcome of an earlier change, given its request ID.
    pub async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, ClientError> {
        self.call(OutcomeRequest::new(id)).await
    }

    /// Returns the effect that some commands would have, without applying them.
    pub async fn preview(&self, request: PreviewRequest) -> Result<PreviewReply, ClientError> {
        self.call(request).await
    }

    /// Returns the encoded command that would undo an audit log entry.
    pub async fn inverse(&self, of: Revision) -> Result<ByteBuf, ClientError> {
        self.call(InverseRequest::new(of)).await
    }

    /// Returns a page of the audit log.
    pub async fn audit(&self, query: AuditQuery) -> Result<AuditReply, ClientError> {
        self.call(query).await
    }

    /// Returns one audit log entry with its changes.
    pub async fn audit_entry(&self, revision: Revision) -> Result<AuditEntry, ClientError> {
        self.call(AuditEntryRequest::new(revision)).await
    }

    /// Returns the objects and the access that differ between two revisions of an organisation.
    pub async fn diff(
        &self,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, ClientError> {
        self.call(DiffRequest::new(org, from, to)).await
    }

    /// Returns what the caller may change and assign.
    pub async fn abilities(
        &self,
        request: AbilitiesRequest,
    ) -> Result<AbilitiesReply, ClientError> {
        self.call(request).await
    }

    /// Returns an organisation's key figures.
    pub async fn overview(&self, request: OverviewRequest) -> Result<OverviewReply, ClientError> {
        self.call(request).await
    }

    /// Returns the status of every member, as one node has collected it. With `hashes`, each member
    /// also hashes its whole state.
    pub async fn status(&self, hashes: bool) -> Result<ClusterStatus, ClientError> {
        self.call(StatusRequest::new(hashes)).await
    }

    /// Returns the build and the cluster version of every member.
    pub async fn version_report(&self) -> Result<VersionReport, ClientError> {
        self.call(VersionsRequest::new()).await
    }

    /// Returns the status of one node, chosen by its index in the configuration.
    pub async fn node_status(&self, index: usize, hashes: bool) -> Result<NodeStatus, ClientError> {
        let limits = TimeLimits { measures: !hashes, ..self.limits() };
        self.ask_node::<Members, _, _, _>(index, limits, call!(node, hashes)).await
    }

    /// Changes the cluster's membership, through any node. Repeating the request is safe, and
    /// happens if a node fails before it replies.
    pub async fn change_members(
        &self,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ClientError> {
        let limits = TimeLimits { whole: 2 * MEMBERS_WAIT, attempt: MEMBERS_WAIT, measures: false };
        self.read::<Members, _, _, _>(limits, call!(change_members, request)).await
    }

    /// Raises the cluster version, through any node. Repeating the request is safe, and happens if
    /// a node fails before it replies.
    pub async fn upgrade(&self, request: UpgradeRequest) -> Result<UpgradeReply, ClientError> {
        let limits = TimeLimits { whole: 2 * MEMBERS_WAIT, attempt: MEMBERS_WAIT, measures: false };
        self.read::<Versioning, _, _, _>(limits, call!(upgrade, request)).await
    }

    /// Starts a backup, or returns its next chunk from the node that has it.
    pub async fn backup(&self, request: BackupRequest) -> Result<BackupReply, ClientError> {
        let limits = TimeLimits { whole: 2 * BACKUP_WAIT, attempt: BACKUP_WAIT, measures: false };
        match request.node.and_then(|id| self.index_of(id)) {
            Some(index) => {
                self.ask_node::<Members, _, _, _>(index, limits, call!(backup, request)).await
            }
            None => self.read::<Members, _, _, _>(limits, call!(backup, request)).await,
        }
    }

    /// The time limits of calls in which a node may wait. The node's own timeout must arrive before
    /// the client gives up on the node.
    pub(crate) fn unmeasured(&self) -> TimeLimits {
        let usual = self.limits();
        TimeLimits { attempt: usual.attempt + NODE_WAIT, measures: false, ..usual }
    }

    /// The time limits of calls that take long to compute. One attempt may take as long as a whole
    /// call usually does, and there is time for a second attempt on another node.
    pub(crate) fn slow(&self) -> TimeLimits {
        let usual = self.limits().whole;
        TimeLimits { whole: 2 * usual, attempt: usual, measures: false }
    }

    /// The time limits of a slow call in which the node also waits for up to `wait`.
    pub(crate) fn slow_with_wait(&self, wait: Duration) -> TimeLimits {
        let slow = self.slow();
        TimeLimits {
            whole: slow.whole.saturating_add(wait),
            attempt: slow.attempt.saturating_add(wait),
            ..slow
        }
    }

    /// The time limits of a check. A node that lacks a receipt's revision reports that before the
    /// deadline, so the client fails over as quickly as for any other check.
    fn limits_of_check(&self, at: &At) -> TimeLimits {
        match at {
            At::AtLeast(_) => TimeLimits { measures: false, ..self.limits() },
            At::Local | At::MaxStaleness(_) | At::Linearizable | At::AtExactly(_) => {
                let limits = self.limits_at(at);
                // Otherwise a silent node would take all the time that a service has.
                TimeLimits { attempt: limits.attempt.min(limits.whole / 2), ..limits }
            }
        }
    }

    /// The time limits of a large batch or an explanation. They are longer than those of a check,
    /// and leave time to try another node.
    fn limits_of_long_check(&self, at: &At) -> TimeLimits {
        let usual = self.limits_of_check(at);
        TimeLimits {
            whole: usual.whole.max(2 * NODE_WAIT),
            attempt: usual.attempt.max(NODE_WAIT),
            measures: false,
        }
    }

    /// The time limits of a read at a consistency level. If the node may have to wait for that
    /// state, the call's duration is not used as a round trip.
    pub(crate) fn limits_at(&self, at: &At) -> TimeLimits {
        match at {
            At::Local => self.limits(),
            At::MaxStaleness(_) | At::AtLeast(_) | At::Linearizable | At::AtExactly(_) => {
                self.unmeasured()
            }
        }
    }
}
