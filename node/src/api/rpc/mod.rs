//! The tarpc API: the call service, and the released services, which forward to the same handlers.

mod sign_in;
#[cfg(test)]
pub(crate) mod testing;

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::report::list::ListQuery;
use bailiwick_policy::version::RULES;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::identity::{CallerIdentity, Source};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_rpc::services::Calls;
use futures::future::BoxFuture;
use serde_bytes::ByteBuf;
use tarpc::context::Context;

use crate::service::{Service, Session};

/// Admits client connections and serves the tarpc service that each one asks for.
pub struct RpcApi(pub Service);

impl Handler<CallerIdentity> for RpcApi {
    /// `None` for the sign-in service, which takes no credential.
    type Admitted = Option<Session>;

    fn services(&self) -> &[&'static str] {
        &[
            "check",
            "admin",
            "browse",
            "cluster",
            REPORTS_SERVICE,
            VERSIONS_SERVICE,
            SIGN_IN_SERVICE,
            CALL_SERVICE,
        ]
    }

    fn stale_after_ms(&self) -> Option<u64> {
        self.0.stale_after_ms()
    }

    fn admit(&self, hello: &ClientHello, who: &CallerIdentity) -> Result<Option<Session>, Refusal> {
        // Such a client would misread replies, and drop the parts of objects that it does not know.
        if hello.rules < RULES {
            let message = "this client is older than the node supports: upgrade the client";
            return Err(Refusal::new(RefusalCode::PROTOCOL, message));
        }
        if hello.service == SIGN_IN_SERVICE {
            return Ok(None);
        }

        self.0.open_session(who).map(Some).map_err(|error| {
            let code = match error {
                Error::Unavailable(_) => RefusalCode::UNAVAILABLE,
                Error::Overloaded(_) => RefusalCode::BUSY,
                _ => RefusalCode::CREDENTIAL,
            };
            Refusal::new(code, error.to_string())
        })
    }

    fn serve(
        &self,
        mut connection: Connection<CallerIdentity>,
        session: Option<Session>,
    ) -> BoxFuture<'static, ()> {
        // A connection without a credential has no session, and may only use single sign-on.
        let Some(session) = session else {
            return Box::pin(sign_in::serve(self.0.clone(), connection));
        };
        connection.memory = Some(session.message_memory());

        let turns = session.turns();
        let request_turns = turns.clone();
        connection.should_yield = Some(Arc::new(move || {
            request_turns.record_request();
            request_turns.should_yield()
        }));

        let adapter = Adapter {
            service: self.0.clone(),
            caller: CallerIdentity {
                source: Source::at(&connection.from),
                ..connection.who.clone()
            },
        };

        // Serve until the client disconnects or the session ends, as it does after a revocation.
        let expiry = connection.certificate_ends();
        let stop = connection.stop.clone();
        Box::pin(async move {
            let mut serving = turns.run(Box::pin(adapter.serve_connection(connection)));
            tokio::select! {
                () = &mut serving => return,
                () = session.expired(expiry) => stop.cancel(),
            }
            // A request in flight may be the one that revoked the credential.
            serving.await;
        })
    }
}

/// Serves the requests of one connection.
#[derive(Clone)]
struct Adapter {
    service: Service,
    caller: CallerIdentity,
}

impl Adapter {
    async fn serve_connection(self, connection: Connection<CallerIdentity>) {
        match connection.hello.service.as_str() {
            "check" => connection.run(Check::serve(self)).await,
            "admin" => connection.run(Admin::serve(self)).await,
            "browse" => connection.run(Browse::serve(self)).await,
            REPORTS_SERVICE => connection.run(Reports::serve(self)).await,
            VERSIONS_SERVICE => connection.run(Versions::serve(self)).await,
            CALL_SERVICE => connection.run(Calls::serve(self)).await,
            // The listener has refused any name that `services` does not list.
            _ => connection.run(Cluster::serve(self)).await,
        }
    }
}

impl Calls for Adapter {
    async fn call(
        self,
        context: Context,
        name: String,
        body: ByteBuf,
    ) -> Result<ByteBuf, ApiError> {
        Ok(self.service.call(&self.caller, &name, body, context.deadline).await?)
    }
}

impl Check for Adapter {
    async fn check(self, context: Context, request: CheckRequest) -> Result<CheckReply, ApiError> {
        Ok(self.service.check(&self.caller, request, context.deadline).await?)
    }

    async fn check_many(
        self,
        context: Context,
        request: CheckManyRequest,
    ) -> Result<CheckManyReply, ApiError> {
        Ok(self.service.check_many(&self.caller, request, context.deadline).await?)
    }

    async fn explain(
        self,
        context: Context,
        request: CheckRequest,
    ) -> Result<ExplainReply, ApiError> {
        Ok(self.service.explain(&self.caller, request, context.deadline).await?)
    }
}

impl Admin for Adapter {
    async fn submit(
        self,
        context: Context,
        request: SubmitRequest,
    ) -> Result<SubmitReply, ApiError> {
        Ok(self.service.submit(&self.caller, request, context.deadline).await?)
    }

    async fn outcome(self, _: Context, request_id: RequestId) -> Result<OutcomeReply, ApiError> {
        Ok(self.service.read(&self.caller, OutcomeRequest::new(request_id)).await?)
    }

    async fn preview(self, _: Context, request: PreviewRequest) -> Result<PreviewReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn faults(
        self,
        _: Context,
        command: ByteBuf,
    ) -> Result<(Revision, Vec<RowFault>), ApiError> {
        Ok(self.service.read(&self.caller, FaultsRequest::new(command)).await?)
    }

    async fn inverse(self, _: Context, of: Revision) -> Result<ByteBuf, ApiError> {
        Ok(self.service.read(&self.caller, InverseRequest::new(of)).await?)
    }
}

impl Browse for Adapter {
    async fn whoami(self, _: Context) -> Result<WhoAmI, ApiError> {
        Ok(self.service.read(&self.caller, WhoAmIRequest::new()).await?)
    }

    async fn list(self, _: Context, query: ListQuery, at: At) -> Result<ListReply, ApiError> {
        Ok(self.service.read(&self.caller, ListRequest::new(query, at)).await?)
    }

    async fn get(self, context: Context, id: ObjectId, at: At) -> Result<GetReply, ApiError> {
        let request = GetRequest::new(id, at);
        Ok(self.service.read_before(&self.caller, request, context.deadline).await?)
    }

    async fn watch(self, _: Context, request: WatchRequest) -> Result<WatchReply, ApiError> {
        Ok(self.service.watch(&self.caller, request).await?)
    }

    async fn audit(self, _: Context, query: AuditQuery) -> Result<AuditReply, ApiError> {
        Ok(self.service.read(&self.caller, query).await?)
    }

    async fn audit_entry(self, _: Context, revision: Revision) -> Result<AuditEntry, ApiError> {
        Ok(self.service.read(&self.caller, AuditEntryRequest::new(revision)).await?)
    }

    async fn diff(
        self,
        _: Context,
        org: Option<OrgCode>,
        from: Revision,
        to: Revision,
    ) -> Result<DiffReply, ApiError> {
        Ok(self.service.read(&self.caller, DiffRequest::new(org, from, to)).await?)
    }

    async fn denies(self, _: Context, request: DeniesRequest) -> Result<DeniesReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn suggest(self, _: Context, request: SuggestRequest) -> Result<SuggestReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn who_can(self, _: Context, request: WhoCanRequest) -> Result<WhoCanReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn what_can(self, _: Context, request: WhatCanRequest) -> Result<WhatCanReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn effective_scopes(
        self,
        _: Context,
        request: ScopesRequest,
    ) -> Result<ScopesReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn holdings(
        self,
        _: Context,
        request: HoldingsRequest,
    ) -> Result<HoldingsReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn usage(self, _: Context, request: UsageRequest) -> Result<UsageReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn lint(self, _: Context, org: Option<OrgCode>) -> Result<LintReply, ApiError> {
        Ok(self.service.read(&self.caller, LintRequest::new(org)).await?)
    }
}

impl Reports for Adapter {
    async fn audit_feed(
        self,
        _: Context,
        request: AuditFeedRequest,
    ) -> Result<AuditFeedReply, ApiError> {
        Ok(self.service.audit_feed(&self.caller, request).await?)
    }

    async fn verify_audit(self, _: Context) -> Result<AuditVerification, ApiError> {
        Ok(self.service.verify_audit(&self.caller).await?)
    }

    async fn matrix(self, _: Context, request: MatrixRequest) -> Result<MatrixReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn reviews(self, _: Context, request: ReviewsRequest) -> Result<ReviewsReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn review(self, _: Context, request: ReviewRequest) -> Result<ReviewReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn holders(self, _: Context, request: HoldersRequest) -> Result<HoldersReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn object_history(self, _: Context, query: AuditQuery) -> Result<HistoryReply, ApiError> {
        Ok(self.service.read(&self.caller, HistoryRequest::new(query)).await?)
    }

    async fn revision_at(
        self,
        _: Context,
        request: RevisionAtRequest,
    ) -> Result<RevisionAtReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn check_assuming(
        self,
        context: Context,
        request: AssumedChecksRequest,
    ) -> Result<AssumedChecksReply, ApiError> {
        Ok(self.service.check_assuming(&self.caller, request, context.deadline).await?)
    }

    async fn decision_history(
        self,
        _: Context,
        request: DecisionHistoryRequest,
    ) -> Result<DecisionHistoryReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn denials(self, _: Context, request: DenialsRequest) -> Result<DenialsReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn rights(self, _: Context, request: RightsRequest) -> Result<RightsReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn attachments(
        self,
        _: Context,
        request: AttachmentsRequest,
    ) -> Result<AttachmentsReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn select(self, _: Context, query: ListQuery, at: At) -> Result<ListReply, ApiError> {
        Ok(self.service.read(&self.caller, ListRequest::new(query, at)).await?)
    }

    async fn directories(
        self,
        _: Context,
        request: DirectoriesRequest,
    ) -> Result<DirectoriesReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn schedules(
        self,
        _: Context,
        request: SchedulesRequest,
    ) -> Result<SchedulesReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn abilities(
        self,
        _: Context,
        request: AbilitiesRequest,
    ) -> Result<AbilitiesReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }

    async fn overview(
        self,
        _: Context,
        request: OverviewRequest,
    ) -> Result<OverviewReply, ApiError> {
        Ok(self.service.read(&self.caller, request).await?)
    }
}

impl Cluster for Adapter {
    async fn status(self, _: Context, hashes: bool) -> Result<ClusterStatus, ApiError> {
        Ok(self.service.cluster_status(&self.caller, hashes).await?)
    }

    async fn node(self, _: Context, hashes: bool) -> Result<NodeStatus, ApiError> {
        Ok(self.service.node_status(&self.caller, hashes).await?)
    }

    async fn change_members(
        self,
        _: Context,
        request: MemberChangeRequest,
    ) -> Result<MemberChangeReply, ApiError> {
        Ok(self.service.change_members(&self.caller, request).await?)
    }

    async fn backup(self, _: Context, request: BackupRequest) -> Result<BackupReply, ApiError> {
        Ok(self.service.backup(&self.caller, request).await?)
    }
}

impl Versions for Adapter {
    async fn report(self, _: Context) -> Result<VersionReport, ApiError> {
        Ok(self.service.version_report(&self.caller).await?)
    }

    async fn member(self, _: Context, member: MemberRef) -> Result<MemberDetails, ApiError> {
        Ok(self.service.member(&self.caller, member).await?)
    }

    async fn upgrade(self, _: Context, request: UpgradeRequest) -> Result<UpgradeReply, ApiError> {
        Ok(self.service.upgrade(&self.caller, request).await?)
    }
}
