//! Denials from real checks: their groups, the filter, visibility and erasure.

use std::time::{Duration, Instant};

use bailiwick_pdp::denials::{Query, merge};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::command::{Command, EndpointRow, Field, PutMode};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_rpc::api::*;
use bailiwick_rpc::identity::CallerIdentity;

use super::answer;
use crate::cluster::wire;
use crate::service::history_tests::{allocate, id, two_zones};
use crate::service::testing::Fixture;

/// [`two_zones`], with two endpoints that only the group `Admin` grants.
async fn shop() -> (Fixture, CallerIdentity) {
    let (fixture, admin) = two_zones().await;
    let endpoint = |template| EndpointRow {
        resource: Field::To(id("Coupons")),
        ..EndpointRow::new("GET", template)
    };
    let rows = vec![endpoint("/members/{id}/coupons"), endpoint("/members/{id}/cards")];
    fixture.commit(Command::PutEndpoints { org: id("acme"), mode: PutMode::Import, rows }).await;
    (fixture, admin)
}

async fn check(fixture: &Fixture, subject: &str, resource: &str) {
    let request = CheckRequest {
        org: Some("acme".to_owned()),
        subject: subject.to_owned(),
        action: "GET".to_owned(),
        resource: resource.to_owned(),
        ..CheckRequest::default()
    };
    let deadline = Instant::now() + Duration::from_secs(30);
    fixture.service.check(&fixture.operator, request, deadline).await.unwrap();
}

fn filtered(filter: &str) -> DenialsRequest {
    DenialsRequest { org: Some(id("acme")), filter: filter.to_owned(), ..DenialsRequest::default() }
}

async fn read(fixture: &Fixture, filter: &str) -> DenialsReply {
    fixture.service.read(&fixture.operator, filtered(filter)).await.unwrap()
}

/// Each group's resource, count and number of stores.
fn groups(reply: &DenialsReply) -> Vec<(&str, u64, u64)> {
    let all = reply.groups.iter().map(|it| (it.key.resource.as_str(), it.count, it.stores));
    let mut all = Vec::from_iter(all);
    all.sort_unstable();
    all
}

/// Puts `POS` on trial at `n1`, while `Admin` decides.
async fn try_pos(fixture: &Fixture) -> Revision {
    fixture.commit(allocate(&["n1"], Some("Admin"))).await;
    let trial = Command::Allocate {
        org: id("acme"),
        stores: vec![id("n1")],
        tills: Vec::new(),
        group: Some("POS".into()),
        observe: true,
    };
    fixture.commit(trial).await
}

async fn erase_kit(fixture: &Fixture) {
    let user = ObjectId::User(id("acme"), id("kit"));
    fixture.commit(Command::Suspend { target: user }).await;
    fixture.commit(Mutation::EraseUser { org: id("acme"), id: id("kit") }.into_command()).await;
}

#[tokio::test]
async fn a_flood_of_paths_makes_few_groups_and_displaces_nothing() {
    let (fixture, _) = shop().await;
    check(&fixture, "store:s1", "/members/7/cards").await;
    for number in 0..18_000 {
        let store = if number % 100 == 0 { "store:s1" } else { "store:n1" };
        check(&fixture, store, &format!("/members/{number}/coupons")).await;
    }
    for number in 0..1_000 {
        check(&fixture, "store:n1", &format!("/unknown/{number}")).await;
        check(&fixture, "user:kit", &format!("scope:made.up_{number}")).await;
    }

    let reply = read(&fixture, "").await;
    let coupons = ("/members/{id}/coupons", 18_000, 2);
    let cards = ("/members/{id}/cards", 1, 1);
    assert_eq!(groups(&reply), [("*", 1_000, 0), ("*", 1_000, 1), cards, coupons]);
    assert_eq!((reply.rows.len(), reply.dropped), (5, 0));

    let group = reply.groups.iter().find(|group| group.count == 18_000).unwrap();
    assert_eq!(group.access_group_name.as_deref(), Some("POS"));
    let request = DenialsRequest { group: Some(group.key.clone()), ..filtered("") };
    let opened = fixture.service.read(&fixture.operator, request).await.unwrap().rows;
    let rows = opened.iter().map(|row| (&*row.subject, &*row.path, row.count));
    let expected = [
        ("store:n1", "/members/17999/coupons", 17_820),
        ("store:s1", "/members/17900/coupons", 180),
    ];
    assert_eq!(Vec::from_iter(rows), expected);
}

#[tokio::test]
async fn the_filter_takes_stores_groups_reasons_times_and_text() {
    let (fixture, _) = shop().await;
    try_pos(&fixture).await;
    check(&fixture, "store:n1", "/members/1/cards").await;
    check(&fixture, "store:s1", "/members/2/cards").await;
    check(&fixture, "user:kit", "/nowhere").await;

    let last = read(&fixture, "user:kit").await.rows[0].last;
    let minute = format!("user:kit at:\"{}\"", moment(last));
    for (filter, expected) in [
        ("store:n1", "store:n1"),
        ("zone:south", "store:s1"),
        ("place:NORTH", "store:n1"),
        ("place:zone:south", "store:s1"),
        ("!zone:south", "store:n1 user:kit"),
        ("zone:north store:s1", ""),
        ("group:POS", "store:n1 store:s1"),
        ("trial:pos", "store:n1"),
        ("trial:*", "store:n1"),
        ("status:den", "store:s1 user:kit"),
        ("reason:unknown", "user:kit"),
        ("user:ki", ""),
        ("/members/2", "store:s1"),
        ("endpoint:\"GET /members/{id}/cards\" !n1", "store:s1"),
        ("since:1h zone:north", "store:n1"),
        ("until:1h", ""),
        ("at:\"2026-01-01 14:02 local\"", ""),
        (&minute, "user:kit"),
    ] {
        let rows = read(&fixture, filter).await.rows;
        let mut subjects = Vec::from_iter(rows.into_iter().map(|row| row.subject));
        subjects.sort();
        assert_eq!(subjects.join(" "), expected, "{filter}");
    }

    for (filter, message) in [
        ("colour:red", "unknown key `colour`"),
        ("colour:red", "since, until"),
        ("zone:west", "zone `west` not found"),
        ("place:Dublin", "place `Dublin` not found"),
        ("group:Lean", "access group `Lean` not found"),
        ("reason:boredom", "unknown reason"),
        ("status:odd", "invalid status"),
        ("at:yesterday 14:02", "double quotes"),
        ("since:soon", "invalid time"),
        ("since:1h until:2h", "the period is empty"),
        ("!at:yesterday", "cannot be negated"),
    ] {
        let error = fixture.service.read(&fixture.operator, filtered(filter)).await.unwrap_err();
        assert!(error.to_string().contains(message), "{filter}: {error}");
    }
}

#[tokio::test]
async fn an_admin_counts_and_names_only_their_own_stores() {
    let (fixture, admin) = shop().await;
    for store in ["store:n1", "store:s1", "store:s1"] {
        check(&fixture, store, "/members/1/cards").await;
    }

    let reply = fixture.service.read(&admin, filtered("group:POS")).await.unwrap();
    assert_eq!((groups(&reply), reply.rows_total), (vec![("/members/{id}/cards", 1, 1)], 1));

    let error = fixture.service.read(&admin, filtered("place:south")).await.unwrap_err();
    assert!(error.to_string().contains("not found"), "{error}");
    assert_eq!(fixture.service.read(&admin, filtered("store:s1")).await.unwrap().groups, []);
}

#[tokio::test]
async fn a_trial_and_its_enforcement_are_separate_groups_with_separate_causes() {
    let (fixture, _) = shop().await;
    let tried = try_pos(&fixture).await;
    check(&fixture, "store:n1", "/members/1/cards").await;
    let enforced = fixture.commit(allocate(&["n1", "s1"], Some("POS"))).await;
    check(&fixture, "store:n1", "/members/1/cards").await;
    let ended = fixture.commit(allocate(&["n1", "s1"], Some("Admin"))).await;

    for (status, cause) in [("status:trial", tried), ("status:denied", enforced)] {
        let row = read(&fixture, status).await.rows.remove(0);
        let request = DecisionHistoryRequest {
            org: Some(id("acme")),
            subject: row.subject,
            action: row.method,
            resource: row.path,
            since: row.revision.unwrap(),
            ..DecisionHistoryRequest::default()
        };
        let history = fixture.service.read(&fixture.operator, request).await.unwrap();

        let origin = history.origin.unwrap();
        assert_eq!((origin.changed_at, history.changed_at), (Some(cause), Some(ended)));
        let action = origin.change.unwrap().action;
        assert!(action.contains("POS") && !action.contains("s1"), "{action}");
    }
}

#[tokio::test]
async fn an_erased_user_leaves_the_rows_and_the_paths() {
    for has_redactor in [true, false] {
        let (fixture, _) = shop().await;
        check(&fixture, "user:kit", "/orders").await;
        check(&fixture, "user:sid", "/orders").await;
        check(&fixture, "store:n1", "/members/7/cards").await;
        check(&fixture, "store:n1", "/members/kit/cards").await;
        assert_eq!(read(&fixture, "kit").await.rows.len(), 2);

        erase_kit(&fixture).await;
        if !has_redactor {
            assert_eq!(fixture.service.0.denials.take_redactors().len(), 1);
        }
        check(&fixture, "user:kit", "/orders").await;

        let reply = read(&fixture, "").await;
        assert!(!format!("{reply:?}").contains("kit"), "{reply:?}");
        assert_eq!(reply.rows.len(), 3, "{reply:?}");

        let store = read(&fixture, "store:n1").await.rows.remove(0);
        let path = if has_redactor { "/members/7/cards" } else { "/members/{id}/cards" };
        assert_eq!((store.path.as_str(), store.count), (path, 2));
    }
}

#[tokio::test]
async fn a_followers_rows_join_the_groups() {
    let (fixture, _) = shop().await;
    check(&fixture, "store:n1", "/members/1/cards").await;

    // Release 0.1.4 sends no access group.
    let now = wall_clock();
    let flat = |reason: &str| Denial {
        subject: "store:s1".to_owned(),
        method: "GET".to_owned(),
        path: "/members/2/cards".to_owned(),
        reason: reason.to_owned(),
        count: 4,
        first: now,
        last: now,
        ..Denial::default()
    };
    let rows = vec![flat("resource_none"), flat("made_up")];
    fixture.service.0.denials.import(id("acme"), rows, 2).await.unwrap();

    let reply = read(&fixture, "").await;
    assert_eq!((groups(&reply), reply.dropped), (vec![("/members/{id}/cards", 5, 2)], 2));
}

#[tokio::test]
async fn a_node_of_the_previous_release_gets_flat_rows() {
    let (fixture, _) = shop().await;
    check(&fixture, "store:n1", "/members/1/cards").await;
    let service = &fixture.service.0;

    let old = answer(service, &wire::encode(&filtered("")).unwrap()).await.unwrap();
    let old: DenialsReply = wire::decode(&old).unwrap();

    let query = Query { org: Some(id("acme")), wants_groups: true, ..Query::default() };
    let new = answer(service, &wire::encode(&query).unwrap()).await.unwrap();
    let new = merge(&[wire::decode(&new).unwrap()], 0);
    assert_eq!((old.rows.len(), &old.rows, &old.answered_by), (1, &new.rows, &vec![1]));
}
