//! The methods of the released services, each with its own timeouts. New reads have no method of
//! their own: [`Client::call`] sends them.

use std::time::Duration;

use bailiwick_model::command::Command;
use bailiwick_model::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_model::report::list::{List, ListQuery};
use bailiwick_rpc::api::{
    AUDIT_VERIFY_WAIT_MS, AbilitiesReply, AbilitiesRequest, ApiError, AssumedChecksReply,
    AssumedChecksRequest, At, AttachmentsReply, AttachmentsRequest, AuditEntry, AuditFeedReply,
    AuditFeedRequest, AuditQuery, AuditReply, AuditVerification, BackupReply, BackupRequest,
    CheckManyReply, CheckManyRequest, CheckReply, CheckRequest, ClusterStatus,
    DecisionHistoryReply, DecisionHistoryRequest, DenialsReply, DenialsRequest, DeniesReply,
    DeniesRequest, DiffReply, DirectoriesReply, DirectoriesRequest, ExplainReply, GetReply,
    HistoryReply, HoldersReply, HoldersRequest, HoldingsReply, HoldingsRequest, LONG_POLL_SLACK_MS,
    LintReply, ListReply, MatrixReply, MatrixRequest, MemberChangeReply, MemberChangeRequest,
    MemberDetails, MemberRef, NodeStatus, OutcomeReply, OverviewReply, OverviewRequest,
    PreviewReply, PreviewRequest, ReviewReply, ReviewRequest, ReviewsReply, ReviewsRequest,
    RevisionAtReply, RevisionAtRequest, RightsReply, RightsRequest, RowFault, SchedulesReply,
    SchedulesRequest, ScopesReply, ScopesRequest, SuggestReply, SuggestRequest, UpgradeReply,
    UpgradeRequest, UsageReply, UsageRequest, VersionReport, WatchReply, WatchRequest,
    WhatCanReply, WhatCanRequest, WhoAmI, WhoCanReply, WhoCanRequest, encode_command,
};
use bailiwick_rpc::call::ListRequest;
use serde_bytes::ByteBuf;

use crate::client::{Client, Quality, TimeLimits};
use crate::error::ClientError;
use crate::pool::{Browsing, Changes, Checks, Members, Reporting, Versioning};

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

    /// Returns the outcome of an earlier change, given its request ID.
    pub async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, ClientError> {
        self.read::<Changes, _, _, _>(self.unmeasured(), call!(outcome, id)).await
    }

    /// Returns the effect that some commands would have, without applying them.
    pub async fn preview(&self, request: PreviewRequest) -> Result<PreviewReply, ClientError> {
        self.read::<Changes, _, _, _>(self.slow(), call!(preview, request)).await
    }

    /// Validates a command that imports rows. Returns the revision at which it was validated, and
    /// every invalid row.
    pub async fn faults(
        &self,
        command: &Command,
    ) -> Result<(Revision, Vec<RowFault>), ClientError> {
        self.faults_of_encoded(encode_command(command)?).await
    }

    pub(crate) async fn faults_of_encoded(
        &self,
        command: ByteBuf,
    ) -> Result<(Revision, Vec<RowFault>), ClientError> {
        self.read::<Changes, _, _, _>(self.slow(), call!(faults, command)).await
    }

    /// Returns the encoded command that would undo an audit log entry.
    pub async fn inverse(&self, of: Revision) -> Result<ByteBuf, ClientError> {
        self.read::<Changes, _, _, _>(self.slow(), call!(inverse, of)).await
    }

    /// Returns a window of a permission matrix.
    pub async fn matrix(&self, request: MatrixRequest) -> Result<MatrixReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(matrix, request)).await
    }

    /// Returns a page of the subjects that may perform an action within a place, each with the
    /// places, sources and expiry of its grants.
    pub async fn holders(&self, request: HoldersRequest) -> Result<HoldersReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(holders, request)).await
    }

    /// Returns the access reviews that the caller may see, with their progress.
    pub async fn reviews(&self, request: ReviewsRequest) -> Result<ReviewsReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(reviews, request)).await
    }

    /// Returns a page of the rights in an access review, with their last use.
    pub async fn review(&self, request: ReviewRequest) -> Result<ReviewReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(review, request)).await
    }

    /// Returns the revision that was current at a time.
    pub async fn revision_at(
        &self,
        request: RevisionAtRequest,
    ) -> Result<RevisionAtReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(revision_at, request)).await
    }

    /// Returns the current decision on a request, and the change that led to it.
    pub async fn decision_history(
        &self,
        request: DecisionHistoryRequest,
    ) -> Result<DecisionHistoryReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(decision_history, request)).await
    }

    /// Decides checks as if the caller had made a change. Nothing is changed.
    pub async fn check_assuming(
        &self,
        request: AssumedChecksRequest,
    ) -> Result<AssumedChecksReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(check_assuming, request)).await
    }

    /// Returns recently denied requests that the caller may see, with their revisions.
    pub async fn denials(&self, request: DenialsRequest) -> Result<DenialsReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(denials, request)).await
    }

    /// Returns the rights of one subject, each with its places, source and expiry.
    pub async fn rights(&self, request: RightsRequest) -> Result<RightsReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(rights, request)).await
    }

    /// Returns what the caller may change and assign.
    pub async fn abilities(
        &self,
        request: AbilitiesRequest,
    ) -> Result<AbilitiesReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(abilities, request)).await
    }

    /// Returns an organisation's key figures.
    pub async fn overview(&self, request: OverviewRequest) -> Result<OverviewReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(overview, request)).await
    }

    /// Returns a page of attachments, such as external IDs. Fails with `unsupported` if all
    /// reachable nodes predate this call; such a cluster stores none.
    pub async fn attachments(
        &self,
        request: AttachmentsRequest,
    ) -> Result<AttachmentsReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(attachments, request)).await
    }

    /// Returns an organisation's directories, and when they last synchronised.
    pub async fn directories(
        &self,
        request: DirectoriesRequest,
    ) -> Result<DirectoriesReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(directories, request)).await
    }

    /// Returns the scheduled changes that the caller may see.
    pub async fn schedules(
        &self,
        request: SchedulesRequest,
    ) -> Result<SchedulesReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(schedules, request)).await
    }

    /// Returns a page of the audit log.
    pub async fn audit(&self, query: AuditQuery) -> Result<AuditReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(audit, query)).await
    }

    /// Like [`audit`](Self::audit), but the history of an object includes its relations, such as
    /// who joined a group. Fails with `unsupported` if all reachable nodes predate this call.
    pub async fn object_history(&self, query: AuditQuery) -> Result<HistoryReply, ClientError> {
        self.read::<Reporting, _, _, _>(self.slow(), call!(object_history, query)).await
    }

    /// Returns the audit log entries after a position, from a node that still retains them. Fails
    /// with `unsupported` if all reachable nodes predate this call.
    pub async fn audit_feed(
        &self,
        request: AuditFeedRequest,
    ) -> Result<AuditFeedReply, ClientError> {
        let limits = self.slow_with_wait(Duration::from_millis(request.wait_ms));
        let quality = |reply: &AuditFeedReply| match reply.next {
            Some(_) => Quality::Final,
            None => Quality::Undecided,
        };
        self.read_until::<Reporting, _, _, _>(limits, call!(audit_feed, request), quality).await
    }

    /// Has every member verify the hash chain of its audit log. Fails with `unsupported` if all
    /// reachable nodes predate this call.
    pub async fn verify_audit(&self) -> Result<AuditVerification, ClientError> {
        let limits = self.slow_with_wait(Duration::from_millis(AUDIT_VERIFY_WAIT_MS));
        self.read::<Reporting, _, _, _>(limits, call!(verify_audit)).await
    }

    /// Returns one audit log entry with its changes.
    pub async fn audit_entry(&self, revision: Revision) -> Result<AuditEntry, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(audit_entry, revision)).await
    }

    /// Returns the objects and the access that differ between two revisions of an organisation.
    pub async fn diff(
        &self,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(diff, org, from, to)).await
    }

    /// Returns recent denials, merged from all nodes.
    pub async fn denies(&self, request: DeniesRequest) -> Result<DeniesReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.unmeasured(), call!(denies, request)).await
    }

    /// Returns a page of grants, each with its first and last use.
    pub async fn usage(&self, request: UsageRequest) -> Result<UsageReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(usage, request)).await
    }

    /// Returns the smallest access group that permits the given calls.
    pub async fn suggest(&self, request: SuggestRequest) -> Result<SuggestReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(suggest, request)).await
    }

    /// Returns a page of the subjects that may perform an action.
    pub async fn who_can(&self, request: WhoCanRequest) -> Result<WhoCanReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(who_can, request)).await
    }

    /// Returns a page of the actions that a subject may perform.
    pub async fn what_can(&self, request: WhatCanRequest) -> Result<WhatCanReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(what_can, request)).await
    }

    /// Returns a page of the scopes that a subject holds, with their sources.
    pub async fn effective_scopes(
        &self,
        request: ScopesRequest,
    ) -> Result<ScopesReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(effective_scopes, request)).await
    }

    /// Returns the rights that are assigned to a user or an application.
    pub async fn holdings(&self, request: HoldingsRequest) -> Result<HoldingsReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.limits_at(&request.at), call!(holdings, request)).await
    }

    /// Returns the likely mistakes in an organisation's policy.
    pub async fn lint(&self, org: Option<OrgCode>) -> Result<LintReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.slow(), call!(lint, org)).await
    }

    /// Returns the caller's identity. The client also records the cluster's time, for
    /// [`Client::new_request_id`].
    pub async fn whoami(&self) -> Result<WhoAmI, ClientError> {
        let who: WhoAmI = self.read::<Browsing, _, _, _>(self.limits(), call!(whoami)).await?;
        if let Some(now) = who.now {
            self.clock().set(now);
        }
        Ok(who)
    }

    /// Returns a window of a list.
    pub async fn list(&self, query: ListQuery, at: At) -> Result<ListReply, ClientError> {
        if query.list.as_selection().is_none() {
            return self
                .read::<Browsing, _, _, _>(self.limits_at(&at), call!(list, query, at))
                .await;
        }

        let reply = match query.list.as_selection() {
            Some((List::Users, text)) => self.select_users(text, &query, at).await,
            _ => self.read::<Reporting, _, _, _>(self.slow(), call!(select, query, at)).await,
        };

        reply.map_err(|error| match error {
            ClientError::Api(error) if error.code == ApiError::UNSUPPORTED => {
                let message = "the nodes' version supports neither labels nor this selector: \
                               upgrade the cluster";
                ApiError::new(ApiError::UNSUPPORTED, message).into()
            }
            other => other,
        })
    }

    /// Uses the call service, because released nodes would answer `select` with no users. They can
    /// search for plain text in IDs and names.
    async fn select_users(
        &self,
        text: &str,
        query: &ListQuery,
        at: At,
    ) -> Result<ListReply, ClientError> {
        match self.call_by_name(&ListRequest::new(query.clone(), at.clone())).await {
            Err(ClientError::Api(error))
                if error.code == ApiError::UNSUPPORTED && !text.contains([':', '!', '"']) =>
            {
                let query = ListQuery { list: List::Users, text: text.to_owned(), ..query.clone() };
                self.read::<Browsing, _, _, _>(self.limits_at(&at), call!(list, query, at)).await
            }
            reply => reply,
        }
    }

    /// Returns one object.
    pub async fn get(&self, id: ObjectId, at: At) -> Result<GetReply, ClientError> {
        self.read::<Browsing, _, _, _>(self.limits_at(&at), call!(get, id, at)).await
    }

    /// Waits for changes. If none occurs within the request's `wait_ms`, the reply has no events.
    /// To continue, send the reply's `next` and `receipt` with the next request.
    pub async fn watch(&self, request: WatchRequest) -> Result<WatchReply, ClientError> {
        let attempt = Duration::from_millis(request.wait_ms.saturating_add(LONG_POLL_SLACK_MS));
        let limits = TimeLimits { whole: attempt + self.limits().whole, attempt, measures: false };
        self.read::<Browsing, _, _, _>(limits, call!(watch, request)).await
    }

    /// Returns the status of every member, as one node has collected it. With `hashes`, each member
    /// also hashes its whole state.
    pub async fn status(&self, hashes: bool) -> Result<ClusterStatus, ClientError> {
        let status =
            self.read::<Members, _, _, _>(self.unmeasured(), call!(status, hashes)).await?;
        if let Some(leader) = leader_of(&status) {
            self.leader_is(Some(leader));
        }
        Ok(status)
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

    /// Returns the build and the cluster version of every member. Fails with `unsupported` if all
    /// reachable nodes predate cluster versions.
    pub async fn version_report(&self) -> Result<VersionReport, ClientError> {
        self.read::<Versioning, _, _, _>(self.unmeasured(), call!(report)).await
    }

    /// Looks up a member by its name or ID. Fails with `unsupported` if all reachable nodes predate
    /// member names.
    pub async fn member(&self, member: MemberRef) -> Result<MemberDetails, ClientError> {
        self.read::<Versioning, _, _, _>(self.unmeasured(), call!(member, member)).await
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
    fn unmeasured(&self) -> TimeLimits {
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
    fn slow_with_wait(&self, wait: Duration) -> TimeLimits {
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
    fn limits_at(&self, at: &At) -> TimeLimits {
        match at {
            At::Local => self.limits(),
            At::MaxStaleness(_) | At::AtLeast(_) | At::Linearizable | At::AtExactly(_) => {
                self.unmeasured()
            }
        }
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
