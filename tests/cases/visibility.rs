//! A credential of one org can't see another org, and an enforcement point can't search.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{
    At, CheckContext, CheckRequest, PreviewRequest, WatchRequest, WhatCanRequest, WhoCanRequest,
    encode_command,
};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;
use futures::future::join_all;

use crate::support::settings;

fn credential(id: &str, kind: CredentialKind, token: &Token) -> Command {
    Command::CreateCredential {
        id: code(id),
        label: code(id),
        kind,
        secret: Secret::TokenHash(token.hash()),
    }
}

fn every_list() -> Vec<List> {
    vec![
        List::Orgs,
        List::Zones,
        List::Concepts,
        List::Stores { zone: None, concept: None, group: None, active: None, below: false },
        List::Tills { store: None },
        List::Resources,
        List::Endpoints { resource: None, class: None },
        List::Groups { active: None },
        List::Users,
        List::Credentials,
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn another_org_is_unknown() {
    let progress = Progress::begin();
    progress.phase("establish: two orgs, an owner of one, an enforcement point of the other");
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    let first = seed::retailer(operator, "acme", 3).await;
    seed::retailer(operator, "rival", 3).await;
    let (owner_token, point_token) = (Token::generate(), Token::generate());
    operator
        .change(&credential(
            "ada-1",
            CredentialKind::User { org: code("acme"), user: code("ada") },
            &owner_token,
        ))
        .await;
    let (_, revision) = operator
        .change(&credential(
            "gateway-1",
            CredentialKind::EnforcementPoint { org: code("rival"), place: None },
            &point_token,
        ))
        .await;
    cluster.reached(revision).await;

    for node in 1..=3 {
        let owner = cluster.caller(node, &Credential::Token(owner_token.clone()));
        let point = cluster.caller(node, &Credential::Token(point_token.clone()));
        progress.phase(&format!("node {node}: the owner of acme sees acme, and nothing of rival"));
        owner_sees_their_org_only(&owner, first).await;
        progress.phase(&format!("node {node}: the enforcement point of rival checks subjects of rival, and searches nothing"));
        point_only_checks(&point).await;
    }

    progress
        .phase("a credential that is revoked lets nobody in, from the next call on, on any node");
    let (receipt, _) = operator.change(&Command::RevokeCredential { id: code("gateway-1") }).await;
    for node in 1..=3 {
        cluster
            .node(node)
            .caller
            .check(check_of("acme", "store:s1", "GET", "/", At::AtLeast(receipt.clone())))
            .await
            .expect("an answer");
        let point = cluster.caller(node, &Credential::Token(point_token.clone()));
        let error = point
            .check(check_of("rival", "store:s1", "GET", "/", At::Local))
            .await
            .expect_err("a revoked token");
        progress.note(&format!("node {node}: {error}"));
    }
    let stranger = cluster.caller(1, &Credential::Token(Token::generate()));
    stranger.whoami().await.expect_err("a token of nobody");
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_in_flight_during_a_revocation_report_it() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, "acme", 1).await;
    for round in 0..20 {
        progress.phase(&format!("round {round}: connections are being opened, and a watch waits, while their credential is revoked"));
        let (id, token) = (format!("ada-{round}"), Token::generate());
        let (_, created) = operator
            .change(&credential(
                &id,
                CredentialKind::User { org: code("acme"), user: code("ada") },
                &token,
            ))
            .await;
        let connect = || cluster.caller(1, &Credential::Token(token.clone()));
        let watcher = connect();
        until("the node knows the credential", BOUND, async || {
            watcher.whoami().await.map_err(|why| why.to_string())
        })
        .await;
        let calling = (0..8).map(async |_| {
            until("a call is refused", BOUND, async || {
                connect().whoami().await.map_or_else(Ok, |who| Err(format!("{who:?}")))
            })
            .await
        });
        let (watched, refusals, _) = tokio::join!(
            watcher.watch(WatchRequest {
                from: Some(created),
                max: 10,
                wait_ms: 10_000,
                ..WatchRequest::default()
            }),
            join_all(calling),
            async { operator.change(&Command::RevokeCredential { id: code(&id) }).await },
        );
        for refusal in
            refusals.into_iter().chain([watched.expect_err("nothing from the revocation on")])
        {
            assert!(refusal.to_string().contains("it was revoked"), "{refusal}");
        }
    }
}

async fn owner_sees_their_org_only(owner: &Caller, acme_since: Revision) {
    owner_checks_only_their_org(owner).await;
    owner_reads_only_their_org(owner).await;
    owner_changes_only_their_org(owner).await;
    owner_watches_only_their_org(owner, acme_since).await;
    owner_sees_no_counters_of_the_nodes(owner).await;
}

async fn owner_checks_only_their_org(owner: &Caller) {
    let reason = async |org: &str| {
        owner
            .check(check_of(org, "till:s1/t1", "GET", "/v2/customers/42", At::Local))
            .await
            .expect("an answer")
            .reason
    };
    assert_eq!(reason("acme").await, "permit_default_group");
    // An org that exists and one that doesn't look the same.
    assert_eq!(reason("rival").await, "org_unknown");
    assert_eq!(reason("nobodys").await, "org_unknown");
    let explained = owner
        .explain(check_of("rival", "till:s1/t1", "GET", "/v2/customers/42", At::Local))
        .await
        .expect("an answer");
    assert_eq!(explained.explanation, None, "no chain of another org's facts");
}

async fn owner_reads_only_their_org(owner: &Caller) {
    let orgs = owner.rows("", List::Orgs, At::Local).await.expect("a list").window;
    let codes: Vec<String> = orgs.items.iter().map(Item::key).collect();
    assert_eq!(codes, ["acme"]);

    for list in
        every_list().into_iter().filter(|list| *list != List::Orgs && *list != List::Credentials)
    {
        let seen = owner.rows("rival", list.clone(), At::Local).await;
        let absent = owner.rows("nobodys", list.clone(), At::Local).await;
        match (seen, absent) {
            (Ok(seen), Ok(absent)) => {
                assert!(seen.window.items.is_empty(), "{list:?}: {seen:?}");
                assert_eq!(
                    seen.window, absent.window,
                    "an org of another looks as one that isn't there: {list:?}"
                );
            }
            (Err(seen), Err(absent)) => assert_eq!(seen.code(), absent.code(), "{list:?}"),
            differing => {
                panic!("an org of another looks as one that isn't there: {list:?}: {differing:?}")
            }
        }
    }

    for id in [
        seed::store_id("rival", "s1"),
        ObjectId::Org(code("rival")),
        ObjectId::Credential(code("gateway-1")),
    ] {
        assert_eq!(
            owner.get(id.clone(), At::Local).await.expect_err("not to be seen").code(),
            Some("not_found"),
            "{id}"
        );
    }

    let credentials =
        owner.rows("acme", List::Credentials, At::Local).await.expect("a list").window;
    let ids: Vec<String> = credentials.items.iter().map(Item::key).collect();
    assert_eq!(ids, ["ada-1"]);
}

async fn owner_changes_only_their_org(owner: &Caller) {
    for command in [
        seed::allocate("rival", &["s1"], Some("Admin")),
        seed::default("rival", None),
        Command::Suspend { target: ObjectId::Org(code("rival")) },
        Command::EditOrg { org: code("rival"), name: code("Mine") },
    ] {
        assert_eq!(owner.refused(&command).await.code, "org_unknown", "{}", command.name());
    }
    assert_eq!(owner.refused(&seed::org("third")).await.code, "forbidden");
}

async fn owner_watches_only_their_org(owner: &Caller, acme_since: Revision) {
    let watched = owner
        .watch(WatchRequest {
            from: Some(Revision(0)),
            max: 1_000,
            wait_ms: 0,
            ..WatchRequest::default()
        })
        .await
        .expect("a watch");
    assert!(!watched.events.is_empty(), "an owner sees the changes of their org");
    assert!(
        watched.events.iter().all(|event| event.org == Some(code("acme"))),
        "{:#?}",
        watched.events
    );
    assert!(watched.events.iter().any(|event| event.revision == acme_since));

    let others = owner
        .watch(WatchRequest { org: Some(code("rival")), wait_ms: 0, ..WatchRequest::default() })
        .await;
    assert_eq!(others.expect_err("an org that isn't there").code(), Some("not_found"));
}

/// The counters would reveal the other org's traffic, since this node has answered checks of both.
async fn owner_sees_no_counters_of_the_nodes(owner: &Caller) {
    let node = owner.status(false).await.expect("its status");
    let cluster = owner.cluster_status(false).await.expect("their status");
    assert!(
        cluster
            .nodes
            .iter()
            .chain([&node])
            .all(|node| node.decisions.is_empty() && node.writes == 0),
        "{cluster:#?}"
    );
}

async fn point_only_checks(point: &Caller) {
    let reason = async |org: Option<&str>| {
        let mut question = check_of("", "till:s1/t1", "GET", "/v2/customers/42", At::Local);
        question.org = org.map(str::to_owned);
        point.check(question).await.expect("an answer").reason
    };
    assert_eq!(reason(None).await, "permit_default_group", "its own org needs no naming");
    assert_eq!(reason(Some("rival")).await, "permit_default_group");
    assert_eq!(reason(Some("acme")).await, "org_unknown");
    for org in ["rival", "acme"] {
        for list in every_list() {
            match point.rows(org, list.clone(), At::Local).await {
                Ok(reply) => assert!(
                    reply.window.items.is_empty() && reply.window.total.unwrap_or(0) == 0,
                    "{list:?} of {org}: {reply:?}"
                ),
                Err(error) => assert!(
                    matches!(error.code(), Some("forbidden" | "not_found")),
                    "{list:?} of {org}: {error}"
                ),
            }
        }
    }
    for org in ["rival", "acme", "nobodys"] {
        let error =
            point.get(seed::store_id(org, "s1"), At::Local).await.expect_err("not to be seen");
        assert_eq!(error.code(), Some("forbidden"), "{org}: {error}");
    }
    assert_eq!(
        point.refused(&seed::allocate("rival", &["s1"], Some("Admin"))).await.code,
        "forbidden"
    );
    let error = point.status(false).await.expect_err("the cluster is none of its business");
    assert_eq!(error.code(), Some("forbidden"), "{error}");
    let watched = point
        .watch(WatchRequest {
            from: Some(Revision(0)),
            max: 1_000,
            wait_ms: 0,
            ..WatchRequest::default()
        })
        .await;
    assert!(
        watched.is_err() || watched.is_ok_and(|reply| reply.events.is_empty()),
        "it watches nothing"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_name_nothing_that_the_caller_may_not_see() {
    let progress = Progress::begin();
    progress.phase(
        "establish: mo edits stores everywhere and sees no users; carl holds something in one zone",
    );
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, "acme", 3).await;
    let cli = cluster.cli("acme");
    for line in [
        &["zone", "create", "here", "--name", "Here"][..],
        &["zone", "create", "there", "--name", "There"],
        &["store", "edit", "s1", "--zone", "here"],
        &["user", "create", "mo", "--name", "Mo", "--place", "org"],
        &["user", "create", "carl", "--name", "Carl", "--place", "org"],
        &["permission-set", "create", "Keepers", "--grant", "Administration/Stores=VE"],
        &["permission-set", "create", "Care", "--grant", "Member Care/Customer Profile=V"],
        &["user", "sets", "add", "mo", "Keepers", "--place", "org"],
        &["user", "sets", "add", "carl", "Care", "--place", "zone:here"],
    ] {
        cli.expect(0, line);
    }
    let (token, revision) = create_key(operator, "mo").await;
    cluster.reached(revision).await;
    let mo = cluster.caller(2, &Credential::Token(token));

    progress.phase("a preview counts carl, and doesn't name him");
    preview_hides_users(operator, &mo).await;

    progress.phase("a refusal names no store that its reader doesn't see");
    refusal_hides_stores(&cluster).await;

    progress.phase("an explanation offers only what its reader could do");
    explanation_hides_remedies(operator, &mo).await;

    progress
        .phase("an auditor of a zone sees what an entry changed there, and undoes no part of it");
    let ida = auditor_sees_part_of_an_entry(&cluster).await;

    progress
        .phase("a place that she may not see looks the same, whether open, suspended or absent");
    hidden_places_look_alike(&cluster, &ida).await;
}

/// Creates the credential `USER-1` for a user of acme.
async fn create_key(operator: &Caller, user: &str) -> (Token, Revision) {
    let token = Token::generate();
    let kind = CredentialKind::User { org: code("acme"), user: code(user) };
    let (_, revision) = operator.change(&credential(&format!("{user}-1"), kind, &token)).await;
    (token, revision)
}

async fn preview_hides_users(operator: &Caller, mo: &Caller) {
    let row = StoreRow { zone: Field::To(code("there")), ..StoreRow::new(code("s1")) };
    let command = encode_command(&Command::PutStores {
        org: code("acme"),
        mode: PutMode::Edit,
        rows: vec![row],
    })
    .expect("a command");
    let ask = async |who: &Caller| {
        who.preview(PreviewRequest {
            commands: vec![command.clone()],
            without_impact: false,
            at_least: None,
        })
        .await
        .expect("a preview")
    };

    let seen = ask(mo).await;
    let all = ask(operator).await;
    assert!(
        format!("{:?}", all.impact).contains("user:carl") && seen.rejected.is_none(),
        "{seen:?}"
    );
    assert!(
        !format!("{:?}", seen.impact).contains("carl") && seen.impact.takes_access(),
        "{:?}",
        seen.impact
    );
    assert_eq!(seen.digest, all.digest, "what is confirmed is the same");
}

async fn refusal_hides_stores(cluster: &Cluster) {
    let operator = &cluster.node(1).caller;
    let cli = cluster.cli("acme");
    for line in [
        &["access-group", "create", "Kiosk"][..],
        &["store", "allocate", "--group", "Kiosk", "--store", "s2"],
        &["user", "create", "gil", "--name", "Gil", "--place", "org"],
        &["permission-set", "create", "Groupers", "--grant", "Administration/Access groups=VE"],
        &["user", "sets", "add", "gil", "Groupers", "--place", "org"],
    ] {
        cli.expect(0, line);
    }
    let (token, revision) = create_key(operator, "gil").await;
    cluster.reached(revision).await;

    let deactivate = Command::DeactivateGroup { org: code("acme"), group: "Kiosk".into() };
    let refusal = cluster.caller(2, &Credential::Token(token)).refused(&deactivate).await;
    assert!(refusal.code == "group_allocated" && refusal.examples.is_empty(), "{refusal:?}");
    assert_eq!(operator.refused(&deactivate).await.examples, ["s2"]);
}

async fn explanation_hides_remedies(operator: &Caller, mo: &Caller) {
    let request =
        check_of("acme", "user:mo", "view", "module:Member Care/Customer Profile", At::Local);
    let remedies = async |who: &Caller| {
        who.explain(request.clone())
            .await
            .expect("an answer")
            .explanation
            .expect("the chain")
            .remedies
    };
    assert!(!remedies(operator).await.is_empty());
    assert!(remedies(mo).await.is_empty());

    let till = check_of("acme", "till:s2/t1", "GET", "/v2/customers/42", At::Linearizable);
    for (who, sees_access_groups) in [(operator, true), (mo, false)] {
        let reply = who.explain(till.clone()).await.expect("an answer");
        let remedies = reply.explanation.expect("the chain").remedies;
        assert_eq!(!remedies.is_empty(), sees_access_groups, "{remedies:?}");
    }
}

/// Returns a connection of Ida, who audits one zone.
async fn auditor_sees_part_of_an_entry(cluster: &Cluster) -> Caller {
    let operator = &cluster.node(1).caller;
    let cli = cluster.cli("acme");
    for line in [
        &["user", "create", "ida", "--name", "Ida", "--type", "admin", "--place", "zone:here"][..],
        &["permission-set", "create", "Auditors", "--grant", "Administration/Audit=V"],
        &["user", "sets", "add", "ida", "Auditors", "--place", "zone:here"],
    ] {
        cli.expect(0, line);
    }
    let (token, _) = create_key(operator, "ida").await;
    let (_, revision) =
        operator.change(&seed::allocate("acme", &["s1", "s3"], Some("Kiosk"))).await;
    cluster.reached(revision).await;

    let ida = cluster.caller(2, &Credential::Token(token));
    assert_eq!(ida.audit_entry(revision).await.expect("her part").changes_total, 1);
    assert_eq!(ida.inverse(revision).await.expect_err("a part").code(), Some("forbidden"));
    operator.inverse(revision).await.expect("all of it");
    ida
}

async fn hidden_places_look_alike(cluster: &Cluster, ida: &Caller) {
    let operator = &cluster.node(1).caller;
    let (_, revision) =
        operator.change(&Command::Suspend { target: seed::store_id("acme", "s2") }).await;
    cluster.reached(revision).await;

    for place in ["zone:there", "store:s2", "store:s99"] {
        let context = CheckContext { place: Some(place.to_owned()), ..CheckContext::default() };
        let action = "view".to_owned();
        let resource = "module:Member Care/Customer Profile".to_owned();
        let request = CheckRequest {
            context: context.clone(),
            ..check_of("acme", "user:ida", &action, &resource, At::Local)
        };
        let explained = ida.explain(request.clone()).await.expect("an answer");
        assert_eq!(
            (explained.reply.reason.as_str(), explained.explanation),
            ("out_of_scope", None),
            "{place}"
        );
        assert_eq!(ida.check(request).await.expect("an answer").reason, "out_of_scope", "{place}");

        let can = ida
            .what_can(WhatCanRequest { context: context.clone(), ..WhatCanRequest::default() })
            .await
            .expect("an answer")
            .can;
        assert_eq!(can.closed, Some(Reason::OutOfScope), "{place}");

        let who = ida
            .who_can(WhoCanRequest { action, resource, context, ..WhoCanRequest::default() })
            .await
            .expect("an answer");
        assert!(who.rows.is_empty() && who.totals.is_empty(), "{place}: {who:?}");
    }
}
