//! Authentication, authorization and quotas of the service layer, without a cluster.

use std::time::Duration;

use bailiwick_pdp::admission::{Limit, Quotas, Tenant, Work};
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, Idempotency, NewKey};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::issuer::{
    Algorithm, Issuer, IssuerOptionsEdit, KeyNumbers, KeySource, PublicKey, SignIn, TokenSubject,
};
use bailiwick_policy::object::{ApplicationType, AttachmentEdit, Secret};
use bailiwick_policy::report::list::{List, ListQuery};
use bailiwick_rpc::auth_log::Reason;
use bailiwick_rpc::call::{
    ActionMatrixRequest, AuditEntryRequest, DiffRequest, FaultsRequest, FollowersRequest,
    GetRequest, HistoryRequest, HistoryStartRequest, InUse, InverseRequest, LintRequest,
    ListRequest, OutcomeRequest, ScheduleObjectsRequest, SummariesRequest, TenuresRequest,
    WhoAmIRequest, ZoneGroupsRequest,
};
use tokio::sync::Semaphore;

use super::testing::{Fixture, Key, QUOTAS};
use super::*;

const BROWSE: [&str; 41] = [
    "preview",
    "validate_rows",
    "inverse",
    "list",
    "get",
    "snapshot",
    "watch",
    "audit",
    "audit_entry",
    "audit_feed",
    "object_history",
    "diff",
    "suggest",
    "suggest_from_usage",
    "group_usage",
    "lint",
    "who_can",
    "matrix",
    "compare_matrix",
    "holders",
    "tenures",
    "summaries",
    "followers",
    "zone_groups",
    "action_matrix",
    "rules",
    "hours",
    "placed_members",
    "may_assign",
    "revision_at",
    "history_start",
    "denials",
    "abilities",
    "overview",
    "reviews",
    "review",
    "schedules",
    "schedule_objects",
    "rights",
    "attachments",
    "decision_history",
];

fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(30)
}

fn acme() -> OrgCode {
    "acme".parse().unwrap()
}

fn check(at: At) -> CheckRequest {
    let [subject, action, resource] = ["user:ann", "GET", "/orders"].map(str::to_owned);
    CheckRequest {
        org: Some("acme".to_owned()),
        subject,
        action,
        resource,
        at,
        ..CheckRequest::default()
    }
}

fn batch(at: At, size: usize) -> CheckManyRequest {
    let CheckRequest { org, subject, action, resource, at, .. } = check(at);
    CheckManyRequest {
        org,
        checks: vec![(subject, action, resource); size],
        at,
        ..CheckManyRequest::default()
    }
}

fn users() -> ListQuery {
    ListQuery {
        org: Some(acme()),
        list: List::Users,
        text: String::new(),
        anchor: Default::default(),
        limit: 10,
    }
}

fn submission(command: &Command) -> SubmitRequest {
    let command = encode_command(command).unwrap();
    SubmitRequest {
        request_id: RequestId(1),
        command,
        reads: Vec::new(),
        expect: None,
        reason: None,
        job: None,
    }
}

fn rename(name: &str) -> Command {
    Command::EditOrg { org: acme(), name: name.parse().unwrap() }
}

/// Calls every operation, and returns each one's name and error.
async fn call_all(
    service: &Service,
    caller: &CallerIdentity,
) -> Vec<(&'static str, Option<Error>)> {
    let (org, command) = (Some(acme()), encode_command(&rename("Acme")).unwrap());
    let preview =
        PreviewRequest { commands: vec![command.clone()], without_impact: false, at_least: None };
    let transfer = MemberChangeRequest {
        change: MemberChange::Transfer { to: None },
        dry_run: true,
        reason: None,
    };
    let change = Submission {
        command: rename("Acme"),
        reads: Vec::new(),
        expect: None,
        reason: None,
        idempotency: None,
    };
    let connection = ConnectionSlot::new(Arc::new(Semaphore::new(1)), None);
    vec![
        ("check", service.check(caller, check(At::Local), deadline()).await.err()),
        ("check_many", service.check_many(caller, batch(At::Local, 2), deadline()).await.err()),
        ("explain", service.explain(caller, check(At::Local), deadline()).await.err()),
        ("test_checks", service.read(caller, TestChecksRequest::default()).await.err()),
        ("submit", service.submit(caller, submission(&rename("Acme")), deadline()).await.err()),
        ("outcome", service.read(caller, OutcomeRequest::new(RequestId(1))).await.err()),
        ("change", service.change(caller, change).await.err()),
        ("replay", service.replay(caller, Idempotency::new(b"key", b"request")).await.err()),
        ("directory_session", service.directory_session(caller).await.err()),
        ("whoami", service.read(caller, WhoAmIRequest::new()).await.err()),
        ("preview", service.read(caller, preview).await.err()),
        ("validate_rows", service.read(caller, FaultsRequest::new(command)).await.err()),
        ("inverse", service.read(caller, InverseRequest::new(Revision(3))).await.err()),
        ("list", service.read(caller, ListRequest::new(users(), At::Local)).await.err()),
        (
            "get",
            service
                .read_before(caller, GetRequest::new(ObjectId::Org(acme()), At::Local), deadline())
                .await
                .err(),
        ),
        ("snapshot", service.snapshot(caller, None, At::Local).await.err()),
        ("watch", service.watch(caller, WatchRequest::default()).await.err()),
        ("audit", service.read(caller, AuditQuery::default()).await.err()),
        ("audit_entry", service.read(caller, AuditEntryRequest::new(Revision(3))).await.err()),
        ("audit_feed", service.audit_feed(caller, AuditFeedRequest::default()).await.err()),
        (
            "object_history",
            service.read(caller, HistoryRequest::new(AuditQuery::default())).await.err(),
        ),
        (
            "diff",
            service
                .read(caller, DiffRequest::new(org.clone(), Revision(2), Revision(3)))
                .await
                .err(),
        ),
        ("suggest", service.read(caller, SuggestRequest::default()).await.err()),
        ("suggest_from_usage", service.read(caller, UsageSuggestRequest::default()).await.err()),
        (
            "group_usage",
            service.read(caller, GroupUsageRequest { days: 1, ..Default::default() }).await.err(),
        ),
        ("lint", service.read(caller, LintRequest::new(org)).await.err()),
        ("who_can", service.read(caller, WhoCanRequest::default()).await.err()),
        ("matrix", service.read(caller, MatrixRequest::default()).await.err()),
        (
            "compare_matrix",
            service.read(caller, bailiwick_rpc::api::CompareMatrixRequest::default()).await.err(),
        ),
        ("holders", service.read(caller, HoldersRequest::default()).await.err()),
        (
            "tenures",
            service
                .read(caller, TenuresRequest::new(HoldersRequest::default(), Tick(0), Tick(1)))
                .await
                .err(),
        ),
        ("summaries", service.read(caller, SummariesRequest::new(None, Vec::new())).await.err()),
        ("followers", service.read(caller, FollowersRequest::new(None, At::Local)).await.err()),
        ("zone_groups", service.read(caller, ZoneGroupsRequest::new(None, At::Local)).await.err()),
        (
            "action_matrix",
            service.read(caller, ActionMatrixRequest::new(None, At::Local)).await.err(),
        ),
        ("rules", service.read(caller, RowsRequest::<RuleFilter>::default()).await.err()),
        ("hours", service.read(caller, RowsRequest::<HoursFilter>::default()).await.err()),
        (
            "placed_members",
            service.read(caller, RowsRequest::<PlacedMemberFilter>::default()).await.err(),
        ),
        ("may_assign", service.read(caller, RowsRequest::<MayAssignFilter>::default()).await.err()),
        ("revision_at", service.read(caller, RevisionAtRequest::default()).await.err()),
        ("history_start", service.read(caller, HistoryStartRequest::new()).await.err()),
        ("denials", service.read(caller, DenialsRequest::default()).await.err()),
        ("abilities", service.read(caller, AbilitiesRequest::default()).await.err()),
        ("overview", service.read(caller, OverviewRequest::default()).await.err()),
        ("reviews", service.read(caller, ReviewsRequest::default()).await.err()),
        (
            "review",
            service
                .read(caller, ReviewRequest::new(None, "q4".parse().unwrap(), At::Local))
                .await
                .err(),
        ),
        ("schedules", service.read(caller, SchedulesRequest::default()).await.err()),
        (
            "schedule_objects",
            service
                .read(caller, ScheduleObjectsRequest::new(SchedulesRequest::default()))
                .await
                .err(),
        ),
        ("rights", service.read(caller, RightsRequest::default()).await.err()),
        ("attachments", service.read(caller, AttachmentsRequest::default()).await.err()),
        ("decision_history", service.read(caller, DecisionHistoryRequest::default()).await.err()),
        ("usage", service.read(caller, UsageRequest::default()).await.err()),
        ("what_can", service.read(caller, WhatCanRequest::default()).await.err()),
        ("effective_scopes", service.read(caller, ScopesRequest::default()).await.err()),
        ("holdings", service.read(caller, HoldingsRequest::default()).await.err()),
        ("cluster_status", service.cluster_status(caller, false).await.err()),
        ("node_status", service.node_status(caller, false).await.err()),
        ("version_report", service.version_report(caller).await.err()),
        ("hashes", service.node_status(caller, true).await.err()),
        ("metrics", service.metrics(caller, &connection).await.err()),
        ("change_members", service.change_members(caller, transfer).await.err()),
        ("member", service.member(caller, "1".into()).await.err()),
        ("upgrade", service.upgrade(caller, UpgradeRequest::default()).await.err()),
        ("verify_audit", service.verify_audit(caller).await.err()),
        ("backup", service.backup(caller, BackupRequest::default()).await.err()),
    ]
}

/// The operations whose error does not match `is_refused`.
async fn served(
    fixture: &Fixture,
    caller: &CallerIdentity,
    is_refused: fn(&Error) -> bool,
) -> Vec<&'static str> {
    let results = call_all(&fixture.service, caller).await.into_iter();
    results
        .filter(|(_, error)| !error.as_ref().is_some_and(is_refused))
        .map(|(name, _)| name)
        .collect()
}

#[tokio::test]
async fn no_operation_is_served_without_a_valid_credential() {
    let fixture = Fixture::new(QUOTAS).await;
    let revoked = fixture.owner("revoked").await;
    fixture.commit(Command::RevokeCredential { id: revoked.id }).await;
    for caller in [CallerIdentity::default(), Key::generate("unknown").identity, revoked.identity] {
        let served =
            served(&fixture, &caller, |error| matches!(error, Error::Unauthenticated(_))).await;
        assert_eq!(served, [""; 0]);
        assert!(fixture.service.open_session(&caller).is_err());
    }
}

/// Calls every operation that needs no credential, and returns each one's error.
async fn call_anonymous(service: &Service, from: &str, org: &str) -> [Option<Error>; 4] {
    let (org, token) = (org.parse::<OrgCode>().unwrap(), Key::generate("new").token);
    // {"alg":"ES256"} and {"iss":"i","aud":"cli"}, without a valid signature.
    let id_token = IdToken("eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJpIiwiYXVkIjoiY2xpIn0.c2ln".to_owned());
    let request = SignInRequest { org: org.clone(), id_token, token: token.clone() };
    [
        service.sign_in_issuers(from, org).await.err(),
        service.sign_in(from, request.clone()).await.err(),
        service.refresh_sign_in(from, request).await.err(),
        service.sign_out(from, token).await.err(),
    ]
}

#[tokio::test]
async fn a_caller_without_a_credential_learns_only_how_to_sign_in() {
    let fixture = Fixture::new(QUOTAS).await;
    let codes = async |from: &str, org: &str| {
        let errors = call_anonymous(&fixture.service, from, org).await;
        errors.map(|error| error.map_or("ok".to_owned(), |error| error.code().to_owned()))
    };

    let numbers = KeyNumbers::P256 { x: "A".repeat(43).into(), y: "A".repeat(43).into() };
    let issuer = Issuer {
        id: "login".parse().unwrap(),
        issuer: "i".into(),
        audiences: vec!["api".into()],
        keys: KeySource::Fixed(vec![PublicKey {
            id: None,
            algorithm: None,
            numbers,
            issuer: None,
        }]),
        algorithms: vec![Algorithm::ES256],
        subject: TokenSubject::User("sub".into()),
        leeway_s: 0,
    };
    let sign_in = Field::To(SignIn { client_id: "cli".into(), scopes: Vec::new() });
    let attachments = vec![AttachmentEdit::Issuer {
        target: ObjectId::Settings(acme()),
        issuer: issuer.id.clone(),
        options: IssuerOptionsEdit { sign_in, ..Default::default() },
    }];
    let commands = vec![Command::PutIssuer { org: acme(), issuer }];
    let revision =
        fixture.commit(Compound { org: acme(), commands, attachments }.into_command()).await;

    assert_eq!(codes("192.0.2.2:1", "acme").await, ["ok", "forbidden", "forbidden", "ok"]);
    let (_, listener) = &fixture.service.0.listeners[0];
    assert_eq!(listener.auth_log.total(Reason::InvalidToken), 2);
    for org in ["rival", "unknown"] {
        assert_eq!(codes("192.0.2.3:1", org).await, ["not_found", "not_found", "not_found", "ok"]);
    }
    assert_eq!(fixture.pdp.reader().latest().revision, revision);

    fixture.cluster.partition();
    assert_eq!(codes("192.0.2.4:1", "acme").await, ["unavailable"; 4]);
}

#[tokio::test]
async fn each_kind_of_credential_may_call_only_its_operations() {
    let fixture = Fixture::new(QUOTAS).await;
    let application = Key::generate("erp-1");
    let key = NewKey {
        id: application.id,
        secret: Secret::TokenHash(application.token.hash()),
        lasts_ms: None,
    };
    let register = Command::RegisterApplication {
        org: acme(),
        id: "erp".parse().unwrap(),
        name: "ERP".parse().unwrap(),
        kind: ApplicationType::Application,
        roles: None,
        scopes: Vec::new(),
        group: None,
        source: None,
        external: false,
        key: Some(key),
    };
    fixture.commit(register).await;
    let allowed = async |caller: &CallerIdentity| {
        served(&fixture, caller, |error| matches!(error, Error::Forbidden(_))).await
    };

    let everyone = [
        "check",
        "check_many",
        "explain",
        "test_checks",
        "submit",
        "outcome",
        "change",
        "replay",
        "whoami",
    ];
    let subject = ["what_can", "effective_scopes", "holdings"];
    assert_eq!(
        allowed(&fixture.gateway().await.identity).await,
        [&everyone[..], &["metrics"]].concat()
    );
    assert_eq!(allowed(&application.identity).await, [&everyone[..], &subject].concat());
    let user = [
        &everyone[..],
        &BROWSE,
        &["usage"],
        &subject,
        &["cluster_status", "node_status", "version_report", "metrics"],
    ]
    .concat();
    assert_eq!(allowed(&fixture.owner("ann").await.identity).await, user);
    assert_eq!(allowed(&fixture.operator).await.len(), user.len() + 6);
}

#[tokio::test]
async fn a_stale_node_serves_only_monitoring_and_indeterminate_checks() {
    let fixture = Fixture::new(QUOTAS).await;
    fixture.cluster.partition();
    let served =
        served(&fixture, &fixture.operator, |error| matches!(error, Error::Unavailable(_))).await;
    assert_eq!(
        served,
        [
            "check",
            "check_many",
            "explain",
            "cluster_status",
            "node_status",
            "version_report",
            "hashes",
            "metrics"
        ]
    );
    let reply = fixture.service.check(&fixture.operator, check(At::Local), deadline()).await;
    assert_eq!(reply.unwrap().decision, "indeterminate");
}

#[tokio::test]
async fn a_credential_that_is_revoked_while_its_request_waits_gets_no_answer() {
    let fixture = Fixture::new(QUOTAS).await;
    let service = &fixture.service;
    let mut number = 0;
    let mut revoked_elsewhere = async || {
        number += 1;
        let key = fixture.owner(&format!("ann-{number}")).await;
        fixture.cluster.commit_elsewhere(Command::RevokeCredential { id: key.id });
        key.identity
    };
    let next = || Revision(fixture.pdp.reader().latest().revision.0 + 1);
    let errors = [
        service.check(&revoked_elsewhere().await, check(At::Linearizable), deadline()).await.err(),
        service
            .check(
                &revoked_elsewhere().await,
                check(At::AtLeast(write::receipt(&service.0, next()))),
                deadline(),
            )
            .await
            .err(),
        service
            .check(&revoked_elsewhere().await, check(At::AtExactly(next())), deadline())
            .await
            .err(),
        service
            .check_many(&revoked_elsewhere().await, batch(At::Linearizable, 1), deadline())
            .await
            .err(),
        service
            .explain(&revoked_elsewhere().await, check(At::Linearizable), deadline())
            .await
            .err(),
        service
            .read(&revoked_elsewhere().await, ListRequest::new(users(), At::Linearizable))
            .await
            .err(),
        service.read(&revoked_elsewhere().await, AuditEntryRequest::new(next())).await.err(),
    ];
    assert!(
        errors.iter().all(|error| matches!(error, Some(Error::Unauthenticated(_)))),
        "{errors:?}"
    );
}

#[tokio::test]
async fn a_revoked_token_does_not_fall_back_to_the_certificate_of_its_connection() {
    let fixture = Fixture::new(QUOTAS).await;
    let key = fixture.owner("ann").await;
    let both = CallerIdentity { token_hash: key.identity.token_hash, ..fixture.operator.clone() };
    fixture.cluster.commit_elsewhere(Command::RevokeCredential { id: key.id });
    let result = fixture.service.check(&both, check(At::Linearizable), deadline()).await;
    assert!(matches!(result, Err(Error::Unauthenticated(_))), "{result:?}");
}

#[tokio::test]
async fn a_credential_that_is_revoked_while_its_query_is_queued_gets_no_answer() {
    let fixture = Fixture::new(Quotas { queries: 2, ..QUOTAS }).await;
    let key = fixture.owner("ann").await;
    let authenticated = fixture.pdp.authenticate(&key.identity).unwrap();
    let running =
        fixture.pdp.acquire(Tenant::from_viewer(&authenticated), Work::Query, Duration::ZERO).await;
    let revoke = async {
        fixture.commit(Command::RevokeCredential { id: key.id.clone() }).await;
        drop(running);
    };
    let (result, ()) = futures::join!(
        fixture.service.read(&key.identity, AuditEntryRequest::new(Revision(3))),
        revoke
    );
    assert!(matches!(result, Err(Error::Unauthenticated(_))), "{result:?}");
}

#[tokio::test]
async fn only_a_tenants_own_load_raises_the_quota_alarm() {
    let fixture = Fixture::new(Quotas { queries: 2, ..QUOTAS }).await;
    let authenticated = fixture.pdp.authenticate(&fixture.owner("ann").await.identity).unwrap();
    let acquire =
        || fixture.pdp.acquire(Tenant::from_viewer(&authenticated), Work::Query, Duration::ZERO);
    let _running = acquire().await.unwrap();
    fixture.cluster.partition();
    assert!(matches!(acquire().await, Err(Error::Unavailable(_))));
    assert_eq!(fixture.pdp.admission().alarm(), None);

    (fixture.pdp.message_memory(&authenticated).on_exceeded)();
    assert!(fixture.pdp.admission().alarm().is_some());
}

#[tokio::test]
async fn the_request_rate_applies_to_every_operation_except_checks() {
    let fixture = Fixture::new(Quotas { requests_per_s: 4, ..QUOTAS }).await;
    let (owner, other) = (fixture.owner("ann-1").await, fixture.owner("ann-2").await);
    // The bucket refills with real time, so any one call may find a token.
    let mut never_limited = served(&fixture, &fixture.operator, |_| false).await;
    for _ in 0..5 {
        let is_limited =
            |error: &Error| matches!(error, Error::Overloaded(by) if by.limit == Limit::Rate);
        let served = served(&fixture, &owner.identity, is_limited).await;
        never_limited.retain(|name| served.contains(name));
    }
    assert_eq!(never_limited, ["check", "check_many"]);
    assert!(
        fixture.service.read(&other.identity, WhoAmIRequest::new()).await.is_ok(),
        "another credential"
    );
    let status = fixture.service.node_status(&fixture.operator, false).await.unwrap();
    assert!(status.alarms.iter().any(|alarm| alarm.contains("quota")), "{:?}", status.alarms);
}

#[tokio::test]
async fn a_change_is_applied_unless_its_deadline_has_passed() {
    let fixture = Fixture::new(QUOTAS).await;
    let owner = fixture.owner("ann").await.identity;
    let before = fixture.pdp.reader().latest().revision;
    let late = Instant::now();
    let result = fixture.service.submit(&owner, submission(&rename("Late")), late).await;
    assert!(matches!(result, Err(Error::Unavailable(_))), "{result:?}");

    let reply = fixture.service.submit(&owner, submission(&rename("In time")), deadline()).await;
    assert!(
        matches!(reply, Ok(SubmitReply::Committed { revision, .. }) if revision.0 == before.0 + 1),
        "{reply:?}"
    );
    let writes = async |caller| fixture.service.node_status(caller, false).await.unwrap().writes;
    assert_eq!(
        (writes(&fixture.operator).await, writes(&owner).await),
        (1, 0),
        "totals are for operators"
    );
}

#[tokio::test]
async fn a_revocation_does_not_wait_for_the_quota_that_confirmations_fill() {
    let fixture = Fixture::new(QUOTAS).await;
    let owner = fixture.owner("ann").await.identity;
    let gateway = fixture.gateway().await;
    let authenticated = fixture.pdp.authenticate(&owner).unwrap();
    let tenant = Tenant::from_viewer(&authenticated);
    let _all = fixture.pdp.acquire(tenant, Work::Write(1 << 20), Duration::ZERO).await.unwrap();

    let revoke = submission(&Command::RevokeCredential { id: gateway.id.clone() });
    let reply = fixture.service.submit(&owner, revoke, deadline()).await;
    assert!(matches!(reply, Ok(SubmitReply::Committed { changed: true, .. })), "{reply:?}");
}

#[tokio::test]
async fn the_reads_before_a_revocation_do_not_wait_for_the_quota_that_previews_fill() {
    let fixture = Fixture::new(Quotas { queries: 2, ..QUOTAS }).await;
    let owner = fixture.owner("ann").await.identity;
    let gateway = fixture.gateway().await;
    let authenticated = fixture.pdp.authenticate(&owner).unwrap();
    let tenant = Tenant::from_viewer(&authenticated);
    let _all = fixture.pdp.acquire(tenant, Work::Query, Duration::ZERO).await.unwrap();
    let preview = |command: Command| PreviewRequest {
        commands: vec![encode_command(&command).unwrap()],
        without_impact: false,
        at_least: None,
    };

    let list = ListRequest::new(users(), At::Local);
    fixture.service.read(&owner, list.clone()).await.unwrap();
    fixture.service.read(&owner, InUse(list)).await.unwrap();

    let suspend = |org, stores| Command::SetStoresActive { org, stores, active: false };
    let selector = "group:Admin".parse().unwrap();
    let selection = fixture.service.plan_selection(&owner, acme(), selector, suspend).await;
    assert!(!matches!(
        selection,
        Err(FileError::Service(Error::Overloaded(_) | Error::Unavailable(_)))
    ));

    let revoke = preview(Command::RevokeCredential { id: gateway.id.clone() });
    let reply = fixture.service.read(&owner, revoke).await.unwrap();
    assert!(reply.rejected.is_none(), "{reply:?}");

    let other = fixture.service.read(&owner, preview(rename("Acme Ltd"))).await;
    assert!(other.is_err(), "other previews still share the quota");
}

#[tokio::test]
async fn a_large_revocation_and_its_preview_do_not_wait_for_the_usual_quotas() {
    let fixture = Fixture::new(Quotas { queries: 2, ..QUOTAS }).await;
    let owner = fixture.owner("ann").await.identity;
    let authenticated = fixture.pdp.authenticate(&owner).unwrap();
    let tenant = Tenant::from_viewer(&authenticated);
    let _queries = fixture.pdp.acquire(tenant, Work::Query, Duration::ZERO).await.unwrap();
    let _writes = fixture.pdp.acquire(tenant, Work::Write(1 << 20), Duration::ZERO).await.unwrap();

    for active in [false, true] {
        let stores = (0..2_000).map(|n| format!("store-{n:05}").parse().unwrap()).collect();
        let request = submission(&Command::SetStoresActive { org: acme(), stores, active });
        assert!(request.command.len() > 16 * 1024);
        let commands = vec![request.command.clone()];
        let preview = PreviewRequest { commands, without_impact: false, at_least: None };

        // An admitted request is answered, although the stores do not exist.
        assert_eq!(fixture.service.read(&owner, preview).await.is_err(), active);
        assert_eq!(fixture.service.submit(&owner, request, deadline()).await.is_err(), active);
    }
}

#[tokio::test]
async fn an_invalid_receipt_is_a_bad_request_that_gives_the_reason() {
    let fixture = Fixture::new(QUOTAS).await;
    for (receipt, reason) in
        [("nonsense", "invalid format"), ("other.1.1", "another cluster"), ("c1.999.1", "restored")]
    {
        let at = At::AtLeast(Receipt(receipt.to_owned()));
        let error = fixture
            .service
            .read(&fixture.operator, ListRequest::new(users(), at))
            .await
            .unwrap_err();
        assert_eq!(error.code(), ApiError::BAD_REQUEST);
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[tokio::test]
async fn a_stopping_node_ends_its_watches_and_reports_the_shutdown() {
    let Fixture { service, operator, .. } = &Fixture::new(QUOTAS).await;
    let request = WatchRequest { wait_ms: WATCH_WAIT_MS_MAX, ..WatchRequest::default() };
    let mut watch = std::pin::pin!(service.watch(operator, request));
    assert!(futures::poll!(&mut watch).is_pending());
    assert_ne!(service.node_status(operator, false).await.unwrap().state, "shutdown");

    service.begin_shutdown();
    assert!(matches!(watch.await, Err(Error::Unavailable(_))));
    service.0.pdp.reader().read(&At::Linearizable).await.map(drop).unwrap();
    assert_eq!(service.node_status(operator, false).await.unwrap().state, "shutdown");
}

#[tokio::test]
async fn the_reason_for_an_upgrade_must_be_fit_for_the_audit_log() {
    let Fixture { service, operator, .. } = &Fixture::new(QUOTAS).await;
    for (reason, is_valid) in
        [("all nodes run 0.1.0", true), ("\u{1b}[2J", false), (&*"x".repeat(1_001), false)]
    {
        let request = UpgradeRequest { reason: Some(reason.to_owned()), ..Default::default() };
        let result = service.upgrade(operator, request).await;
        assert_eq!(!matches!(result, Err(Error::BadRequest(_))), is_valid, "{result:?}");
    }
}
