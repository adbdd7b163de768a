//! The tarpc methods with which the clients of release 9dcfe096 send most reads. Each duplicates a
//! read of the call service, so this file is needed only during an upgrade from that release.
//!
//! tarpc encodes a request as an enum with a variant for each method, and a response likewise. The
//! methods of these five services have distinct names, so one pair of enums serves them all.

use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision};
use bailiwick_policy::report::list::ListQuery;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::services::{Admin, Cluster, Versions};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use tarpc::context::Context;
use tarpc::server::Serve;
use tarpc::{RequestName, ServerError};

use super::Adapter;

pub(super) const BROWSE_SERVICE: &str = "browse";
pub(super) const REPORTS_SERVICE: &str = "reports";

/// Serves `browse` and `reports`, and `admin`, `cluster` and `versions` with their former methods.
#[derive(Clone)]
pub(super) struct Server(pub Adapter);

macro_rules! methods {
    (
        policy_reads { $($read:ident($($field:ident: $kind:ty),*) -> $reply:ty = $request:expr;)* }
        others($adapter:ident, $context:ident) {
            $($method:ident($($argument:ident: $of:ty),*) -> $result:ty = $serve:expr;)*
        }
    ) => {
        #[derive(Deserialize)]
        pub(super) enum Request {
            $($read { $($field: $kind),* },)*
            $($method { $($argument: $of),* },)*
        }

        #[derive(Serialize)]
        pub(super) enum Response {
            $($read(Result<Box<$reply>, ApiError>),)*
            $($method(Result<Box<$result>, ApiError>),)*
        }

        impl RequestName for Request {
            fn name(&self) -> &str {
                match self {
                    $(Self::$read { .. } => stringify!($read),)*
                    $(Self::$method { .. } => stringify!($method),)*
                }
            }
        }

        impl Serve for Server {
            type Req = Request;
            type Resp = Response;

            async fn serve(self, $context: Context, request: Request) -> Result<Response, ServerError> {
                let Self($adapter) = self;
                Ok(match request {
                    $(Request::$read { $($field),* } => {
                        let Adapter { service, caller } = &$adapter;
                        let reply = service.read_before(caller, $request, $context.deadline).await;
                        Response::$read(boxed(reply))
                    })*
                    $(Request::$method { $($argument),* } => Response::$method(boxed($serve.await)),)*
                })
            }
        }
    };
}

methods! {
    policy_reads {
        Outcome(request_id: RequestId) -> OutcomeReply = OutcomeRequest::new(request_id);
        Preview(request: PreviewRequest) -> PreviewReply = request;
        Faults(command: ByteBuf) -> FaultsReply = FaultsRequest::new(command);
        Inverse(of: Revision) -> ByteBuf = InverseRequest::new(of);
        Whoami() -> WhoAmI = WhoAmIRequest::new();
        List(query: ListQuery, at: At) -> ListReply = ListRequest::new(query, at);
        Select(query: ListQuery, at: At) -> ListReply = ListRequest::new(query, at);
        Get(id: ObjectId, at: At) -> GetReply = GetRequest::new(id, at);
        Audit(query: AuditQuery) -> AuditReply = query;
        AuditEntry(revision: Revision) -> AuditEntry = AuditEntryRequest::new(revision);
        ObjectHistory(query: AuditQuery) -> HistoryReply = HistoryRequest::new(query);
        Diff(org: Option<OrgCode>, from: Revision, to: Revision) -> DiffReply =
            DiffRequest::new(org, from, to);
        Lint(org: Option<OrgCode>) -> LintReply = LintRequest::new(org);
        EffectiveScopes(request: ScopesRequest) -> ScopesReply = request;
        Usage(request: UsageRequest) -> UsageReply = request;
        Suggest(request: SuggestRequest) -> SuggestReply = request;
        WhoCan(request: WhoCanRequest) -> WhoCanReply = request;
        WhatCan(request: WhatCanRequest) -> WhatCanReply = request;
        Holdings(request: HoldingsRequest) -> HoldingsReply = request;
        Matrix(request: MatrixRequest) -> MatrixReply = request;
        Holders(request: HoldersRequest) -> HoldersReply = request;
        RevisionAt(request: RevisionAtRequest) -> RevisionAtReply = request;
        DecisionHistory(request: DecisionHistoryRequest) -> DecisionHistoryReply = request;
        Denials(request: DenialsRequest) -> DenialsReply = request;
        Reviews(request: ReviewsRequest) -> ReviewsReply = request;
        Review(request: ReviewRequest) -> ReviewReply = request;
        Rights(request: RightsRequest) -> RightsReply = request;
        Abilities(request: AbilitiesRequest) -> AbilitiesReply = request;
        Overview(request: OverviewRequest) -> OverviewReply = request;
        Attachments(request: AttachmentsRequest) -> AttachmentsReply = request;
        Directories(request: DirectoriesRequest) -> DirectoriesReply = request;
        Schedules(request: SchedulesRequest) -> SchedulesReply = request;
    }
    others(adapter, context) {
        Watch(request: WatchRequest) -> WatchReply =
            adapter.service.watch(&adapter.caller, request);
        AuditFeed(request: AuditFeedRequest) -> AuditFeedReply =
            adapter.service.audit_feed(&adapter.caller, request);
        VerifyAudit() -> AuditVerification = adapter.service.verify_audit(&adapter.caller);
        CheckAssuming(request: AssumedChecksRequest) -> AssumedChecksReply =
            adapter.service.check_assuming(&adapter.caller, request, context.deadline);
        Status(hashes: bool) -> ClusterStatus =
            adapter.service.cluster_status(&adapter.caller, hashes);
        Report() -> VersionReport = adapter.service.version_report(&adapter.caller);
        Member(member: MemberRef) -> MemberDetails =
            adapter.service.member(&adapter.caller, member);

        // The current methods, which share their connections with the former ones.
        Submit(request: SubmitRequest) -> SubmitReply = adapter.submit(context, request);
        Node(hashes: bool) -> NodeStatus = adapter.node(context, hashes);
        ChangeMembers(request: MemberChangeRequest) -> MemberChangeReply =
            adapter.change_members(context, request);
        Backup(request: BackupRequest) -> BackupReply = adapter.backup(context, request);
        Upgrade(request: UpgradeRequest) -> UpgradeReply = adapter.upgrade(context, request);
    }
}

fn boxed<T>(result: Result<T, impl Into<ApiError>>) -> Result<Box<T>, ApiError> {
    result.map(Box::new).map_err(Into::into)
}

#[cfg(test)]
mod tests {
    use bailiwick_rpc::codec::encode;
    use bailiwick_rpc::identity::CallerIdentity;
    use serde_json::{Value, json};

    use super::super::testing::call_encoded;
    use super::*;
    use crate::service::testing::{Fixture, QUOTAS};

    /// Each method of 9dcfe096 with its arguments, and the same read with its request.
    fn duplicates() -> Vec<(&'static str, Value, &'static str, Value)> {
        let acme = json!({"org": "acme"});
        let ann = json!({"org": "acme", "subject": "user:ann"});
        let call = json!({"org": "acme", "action": "GET", "resource": "/v2/leads"});
        let users = json!({"query": {"org": "acme", "list": "users", "limit": 9}, "at": "local"});
        let id = RequestId(1);

        let plain = [
            ("Faults", "faults", json!({"command": [0]})),
            ("Inverse", "inverse", json!({"of": 3})),
            ("Whoami", "whoami", json!({})),
            ("List", "list", users.clone()),
            ("Select", "list", users),
            ("Get", "get", json!({"id": {"org": "acme"}, "at": "local"})),
            ("AuditEntry", "audit_entry", json!({"revision": 2})),
            ("ObjectHistory", "object_history", json!({"query": acme})),
            ("Diff", "diff", json!({"org": "acme", "from": 2, "to": 3})),
            ("Lint", "lint", acme.clone()),
            ("VerifyAudit", "verify_audit", json!({})),
            ("Status", "status", json!({"hashes": true})),
            ("Report", "versions", json!({})),
        ];
        let wrapped = [
            ("Preview", "preview", json!({"commands": []})),
            ("EffectiveScopes", "effective_scopes", ann.clone()),
            ("Usage", "usage", acme.clone()),
            ("Suggest", "suggest", acme.clone()),
            ("WhoCan", "who_can", call.clone()),
            ("WhatCan", "what_can", ann.clone()),
            ("Holdings", "holdings", ann.clone()),
            ("Matrix", "matrix", acme.clone()),
            ("Holders", "holders", call),
            ("RevisionAt", "revision_at", acme.clone()),
            ("DecisionHistory", "decision_history", acme.clone()),
            ("Denials", "denials", acme.clone()),
            ("Reviews", "reviews", acme.clone()),
            ("Review", "review", json!({"org": "acme", "id": "q4"})),
            ("Rights", "rights", ann),
            ("Abilities", "abilities", acme.clone()),
            ("Overview", "overview", acme.clone()),
            ("Attachments", "attachments", acme.clone()),
            ("Directories", "directories", acme.clone()),
            ("Schedules", "schedules", acme.clone()),
            ("Watch", "watch", json!({"org": "acme", "from": 1, "max": 9, "wait_ms": 0})),
            ("AuditFeed", "audit_feed", json!({"query": acme, "start": "oldest"})),
            ("CheckAssuming", "check_assuming", json!({})),
        ];
        let member = json!(MemberRef::Id(1));

        let mut all = vec![
            ("Outcome", json!({"request_id": id}), "outcome", json!({"id": id})),
            ("Audit", json!({"query": acme}), "audit", acme),
            ("Member", json!({"member": member}), "member", member),
        ];
        all.extend(plain.map(|(method, name, body)| (method, body.clone(), name, body)));
        all.extend(
            wrapped.map(|(method, name, body)| (method, json!({"request": body}), name, body)),
        );
        all
    }

    /// The encoding of a response that has this result, which is already encoded.
    fn response(method: &str, result: Result<ByteBuf, ApiError>) -> Vec<u8> {
        const MAP_OF_ONE: &[u8] = &[0x81];
        let (variant, payload) = match result {
            Ok(reply) => ("Ok", reply.into_vec()),
            Err(error) => ("Err", encode(&error).unwrap().into()),
        };
        let [method, variant] = [method, variant].map(|name| encode(&name).unwrap());
        [MAP_OF_ONE, &method, MAP_OF_ONE, &variant, &payload].concat()
    }

    /// The encoded response to a method of 9dcfe096.
    async fn serve(
        fixture: &Fixture,
        caller: &CallerIdentity,
        method: &str,
        arguments: &Value,
    ) -> Vec<u8> {
        let request = serde_json::from_value(json!({ method: arguments }));
        let request = request.unwrap_or_else(|error| panic!("{method}: {error}"));
        let adapter = Adapter { service: fixture.service.clone(), caller: caller.clone() };
        let serving = Server(adapter).serve(tarpc::context::current(), request);
        encode(&Box::pin(serving).await.unwrap()).unwrap().into()
    }

    #[tokio::test]
    async fn each_method_answers_each_caller_as_the_call_service_does() {
        // Some replies depend on the clock, which can advance between the two calls.
        const ATTEMPTS: usize = 10;

        let fixture = Fixture::new(QUOTAS).await;
        let owner = fixture.owner("ann-key").await.identity;
        let gateway = fixture.gateway().await.identity;

        for caller in [fixture.operator.clone(), owner, gateway, CallerIdentity::default()] {
            for (method, arguments, name, body) in duplicates() {
                for attempt in 1..=ATTEMPTS {
                    let served = serve(&fixture, &caller, method, &arguments).await;
                    let called = call_encoded(&fixture.service, &caller, name, body.clone()).await;
                    let called = response(method, called);
                    if served == called {
                        break;
                    }
                    assert!(attempt < ATTEMPTS, "{method}: {served:?} differs from {called:?}");
                }
            }
        }
    }
}
