//! The typed API: what it sends, how it decodes replies, and how it reports failures.

use std::time::Duration;

use bailiwick_client::authz::{
    Authorizer, AuthorizerBuilder, Consistency, Decision, EntityAction, Error, ErrorKind,
    ModuleAction, Obligation, Place, Request, Subject, Verdict,
};
use bailiwick_model::ids::Revision;
use bailiwick_model::permission::Action;
use bailiwick_model::request as policy;
use bailiwick_rpc::api::{ApiError, At, CHECKS_MAX, CheckManyReply, CheckReply, Receipt};

use crate::fake::*;

fn builder(fakes: &Fakes) -> AuthorizerBuilder {
    let config = fakes.config();
    let builder = Authorizer::builder().nodes(config.nodes).ca_file(config.ca).token("bw_good\n");
    builder.timeout(PATIENCE).node_timeout(Duration::from_secs(5))
}

fn request() -> Request {
    Request::scope(Subject::user("ann"), "order.order_read")
}

fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

async fn check(authorizer: &Authorizer) -> Result<Decision, Error> {
    authorizer.check(&request(), Consistency::Local).await
}

#[tokio::test]
async fn nodes_parse_each_action_and_id_as_it_was_given() {
    use policy::Ask;
    let fakes = Fakes::start(1).await;
    let authorizer = builder(&fakes).build().unwrap();
    let id = "application:scope:a/b";
    let user = || Subject::user(id);
    let mut cases = vec![
        (Request::endpoint(user(), "GET", id), Ask::Endpoint { method: "GET", path: id }),
        (Request::scope(user(), id), Ask::Scope { scope: id }),
    ];
    for (typed, action) in [
        (ModuleAction::View, Action::View),
        (ModuleAction::Create, Action::Create),
        (ModuleAction::Edit, Action::Edit),
        (ModuleAction::Delete, Action::Delete),
        (ModuleAction::Approve, Action::Approval),
    ] {
        cases.push((Request::module(user(), typed, id), Ask::Module { module: id, action }));
    }
    for (typed, action) in [
        (EntityAction::Navigate, policy::EntityAction::View),
        (EntityAction::Read, policy::EntityAction::Read),
        (EntityAction::Create, policy::EntityAction::Create),
        (EntityAction::Manage, policy::EntityAction::Manage),
    ] {
        cases.push((Request::entity(user(), typed, id), Ask::Entity { entity: id, action }));
    }
    for (request, ask) in cases {
        assert!(authorizer.check(&request, Consistency::Local).await.unwrap().is_permitted());
        let sent = fakes.truth().checks.last().unwrap().clone();
        assert_eq!(policy::Subject::parse(&sent.subject), Ok(policy::Subject::User(id)));
        assert_eq!(Ask::parse(&sent.action, &sent.resource), Ok(ask));
    }
}

#[tokio::test]
async fn the_organisation_the_context_and_the_consistency_level_are_sent() {
    let fakes = Fakes::start(1).await;
    let authorizer = builder(&fakes).org("acme").build().unwrap();
    let request = request()
        .at(Place::Concept("airport".into()))
        .created_by(Subject::user("application:erp"))
        .assigned_to(Subject::application("erp"))
        .body_type("extension");
    let context = policy::Context {
        place: Some("concept:airport"),
        instance: true,
        created_by: Some("user:application:erp"),
        assigned_to: Some("application:erp"),
        body_type: Some("extension"),
        by_token: false,
    };
    for (consistency, at) in [
        (Consistency::Local, At::Local),
        (Consistency::MaxStaleness(Duration::from_micros(2_900)), At::MaxStaleness(2)),
        (Consistency::MaxStaleness(Duration::MAX), At::MaxStaleness(u64::MAX)),
        (Consistency::AtLeast("demo.1.7".into()), At::AtLeast(Receipt("demo.1.7".into()))),
        (Consistency::Linearizable, At::Linearizable),
        (Consistency::AtExactly(7), At::AtExactly(Revision(7))),
    ] {
        assert!(authorizer.check(&request, consistency).await.unwrap().is_permitted());
        let sent = fakes.truth().checks.last().unwrap().clone();
        assert_eq!(sent.context.read(), context);
        assert_eq!((sent.org.as_deref(), sent.at), (Some("acme"), at));
    }
}

#[tokio::test]
async fn ambiguous_codes_and_oversized_batches_are_not_sent() {
    let fakes = Fakes::start(1).await;
    let authorizer = builder(&fakes).build().unwrap();
    for invalid in [
        Request::scope(Subject::till("s1/t1", "t2"), "x"),
        Request::scope(Subject::till("s1", "t1/t2"), "x"),
        Request::scope(Subject::store("s1/t1"), "x"),
        request().at(Place::Store("s1 ".into())),
        request().at(Place::Zone("north\n".into())),
        request().at(Place::Concept("airport\u{a0}".into())),
    ] {
        let error = authorizer.check(&invalid, Consistency::Local).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidRequest, "{invalid:?}");
        let batch = [request(), invalid];
        let error = authorizer.check_batch(&batch, Consistency::Local).await.unwrap_err();
        assert!(error.to_string().starts_with("check 1: invalid "), "{error}");
    }
    let batch = vec![request(); CHECKS_MAX + 1];
    let error = authorizer.check_batch(&batch, Consistency::Local).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidRequest);
    let truth = fakes.truth();
    assert!(truth.checks.is_empty() && truth.batches.is_empty());
}

#[tokio::test]
async fn only_a_fully_understood_reply_permits() {
    use Obligation::{Empty, Mask, OmitPci, OwnOnly, Places};
    let fakes = Fakes::start(1).await;
    let authorizer = builder(&fakes).build().unwrap();
    let all: Vec<&str> = policy::Obligations::all().names().collect();
    let places = vec![Place::Org, Place::Concept("c".into()), Place::Store("s".into())];
    let decoded = vec![OmitPci, Mask, OwnOnly, Places(places), Empty];
    // A verdict of `None` means that the reply is not understood.
    for (verdict, obligations, places, expected) in [
        ("permit", vec![], vec![], Some(Verdict::Permit)),
        ("deny", vec![], vec![], Some(Verdict::Deny)),
        ("indeterminate", vec![], vec![], Some(Verdict::Indeterminate)),
        ("permit", all, vec!["org", "concept:c", "store:s"], Some(Verdict::Conditional(decoded))),
        ("permit", vec!["places"], vec![], Some(Verdict::Conditional(vec![Places(vec![])]))),
        ("permit_once", vec![], vec![], None),
        ("", vec![], vec![], None),
        ("permit", vec!["mask", "watermark"], vec![], None),
        ("permit", vec!["places"], vec!["zone:north", "region:eu"], None),
    ] {
        let reply = CheckReply {
            decision: verdict.into(),
            reason: "new_reason".into(),
            obligations: strings(&obligations),
            places: strings(&places),
            revision: Revision(7),
            staleness_ms: 12,
            ..CheckReply::default()
        };
        fakes.truth.send_modify(|truth| truth.check_reply = Some(Ok(reply.clone())));
        let decision = check(&authorizer).await.unwrap();
        let reason = if expected.is_some() { "new_reason" } else { "unsupported_response" };
        assert_eq!(decision.is_permitted(), expected == Some(Verdict::Permit), "{reply:?}");
        assert_eq!(decision.verdict(), &expected.unwrap_or(Verdict::Indeterminate), "{reply:?}");
        assert_eq!((decision.reason(), decision.revision()), (reason, 7));
        assert_eq!((decision.staleness().as_millis(), decision.is_stale()), (12, false));
    }
}

#[tokio::test]
async fn a_batch_keeps_each_obligation_with_its_check_or_fails() {
    let fakes = Fakes::start(1).await;
    let authorizer = builder(&fakes).build().unwrap();
    let requests = vec![request(); 3];
    let reply = CheckManyReply {
        answers: vec![("permit".into(), "permit_set".into()); 3],
        revision: Revision(7),
        staleness_ms: 10_000,
        would_deny: vec![(0, "needs_write".into())],
        obligations: vec![(2, strings(&["watermark"])), (1, strings(&["places"]))],
        places: vec![(1, strings(&["zone:north"]))],
    };
    fakes.truth.send_modify(|truth| truth.batch_reply = Some(reply.clone()));
    let decisions = authorizer.check_batch(&requests, Consistency::Local).await.unwrap();
    let north = Verdict::Conditional(vec![Obligation::Places(vec![Place::Zone("north".into())])]);
    assert_eq!(
        Vec::from_iter(decisions.iter().map(|d| (d.verdict(), d.would_deny(), d.is_stale()))),
        [
            (&Verdict::Permit, Some("needs_write"), true),
            (&north, None, true),
            (&Verdict::Indeterminate, None, false)
        ]
    );

    for malformed in [
        CheckManyReply { answers: Vec::new(), ..CheckManyReply::default() },
        CheckManyReply { obligations: vec![(3, strings(&["mask"]))], ..reply },
    ] {
        fakes.truth.send_modify(|truth| truth.batch_reply = Some(malformed));
        let error = authorizer.check_batch(&requests, Consistency::Local).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Protocol, "{error}");
    }
}

#[tokio::test]
async fn checks_fail_over_and_mark_stale_decisions() {
    let mut fakes = Fakes::start(3).await;
    let authorizer = builder(&fakes).build().unwrap();
    fakes.nodes[0].kill().await;
    fakes.nodes[1].set(Mood::CutOff);
    for (mood, verdict, is_stale) in [
        (Mood::Well, Verdict::Permit, false),
        (Mood::Stale, Verdict::Permit, true),
        (Mood::CutOff, Verdict::Indeterminate, false),
    ] {
        fakes.nodes[2].set(mood);
        let decision = check(&authorizer).await.unwrap();
        assert_eq!((decision.verdict(), decision.is_stale()), (&verdict, is_stale), "{mood:?}");
    }
}

#[tokio::test]
async fn errors_say_whether_to_retry() {
    let mut fakes = Fakes::start(1).await;
    let summary = |error: Error| (error.kind(), error.is_retryable());
    let revoked = builder(&fakes).token("bw_revoked").build().unwrap();
    assert_eq!(summary(check(&revoked).await.unwrap_err()), (ErrorKind::Refused, false));

    let patient = builder(&fakes).build().unwrap();
    let hasty = builder(&fakes).timeout(Duration::from_millis(200)).build().unwrap();
    for (code, authorizer, expected) in [
        (ApiError::BAD_REQUEST, &patient, (ErrorKind::InvalidRequest, false)),
        (ApiError::FORBIDDEN, &patient, (ErrorKind::Refused, false)),
        ("new_error", &patient, (ErrorKind::Protocol, false)),
        (ApiError::UNAVAILABLE, &hasty, (ErrorKind::Unavailable, true)),
        (ApiError::OVERLOADED, &hasty, (ErrorKind::Overloaded, true)),
    ] {
        let reply = Err(ApiError::new(code, "from the node"));
        fakes.truth.send_modify(|truth| truth.check_reply = Some(reply));
        // On a busy machine, the short timeout can expire before the node replies.
        let error = within("the node's error", async {
            loop {
                let error = check(authorizer).await.unwrap_err();
                if error.to_string().contains("from the node") {
                    break error;
                }
            }
        });
        assert_eq!(summary(error.await), expected, "{code}");
    }

    fakes.nodes[0].kill().await;
    assert_eq!(summary(check(&hasty).await.unwrap_err()), (ErrorKind::Unavailable, true));
}

#[tokio::test]
async fn invalid_settings_are_named_and_tokens_are_never_printed() {
    let fakes = Fakes::start(1).await;
    let valid = || builder(&fakes);
    let missing = fakes.directory.join("missing.pem");
    for (builder, named) in [
        (Authorizer::builder().token("bw_good"), "`ca_file`"),
        (Authorizer::builder().ca_file(&missing), "`token` or `certificate`"),
        (valid().nodes([""; 0]), "no nodes"),
        (valid().nodes(["127.0.0.1"]), "`127.0.0.1`"),
        (valid().nodes(["https://127.0.0.1:1"]), "HOST:PORT"),
        (valid().ca_file(&missing), "missing.pem"),
        (valid().certificate(&missing, &missing), "missing.pem"),
        (valid().token("Bearer bw_good"), "invalid access token"),
        (valid().org("Acme Ltd"), "`Acme Ltd`"),
        (valid().timeout(Duration::ZERO), "`timeout`"),
        (valid().node_timeout(Duration::ZERO), "`node_timeout`"),
    ] {
        assert!(!format!("{builder:?}").contains("bw_good"));
        let error = builder.build().unwrap_err();
        assert_eq!((error.kind(), error.is_retryable()), (ErrorKind::Config, false), "{error}");
        assert!(error.to_string().contains(named), "{error}");
        assert!(!format!("{error:?}").contains("bw_good"));
    }
    assert!(!format!("{:?}", valid().build().unwrap()).contains("bw_good"));
}

#[test]
fn use_outside_tokio_is_an_error_and_checks_can_be_spawned_inside() {
    use futures::executor::block_on;
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let fakes = runtime.block_on(Fakes::start(1));
    assert_eq!(builder(&fakes).build().unwrap_err().kind(), ErrorKind::Config);

    let authorizer = runtime.block_on(async { builder(&fakes).build().unwrap() });
    assert_eq!(block_on(check(&authorizer)).unwrap_err().kind(), ErrorKind::Config);
    let batch = block_on(authorizer.check_batch(&[], Consistency::Local));
    assert_eq!(batch.unwrap_err().kind(), ErrorKind::Config);

    let task = runtime.spawn(async move {
        let batch = authorizer.check_batch(&[], Consistency::Local).await;
        (check(&authorizer).await, batch)
    });
    let (decision, _) = runtime.block_on(task).unwrap();
    assert!(decision.unwrap().is_permitted());
}
