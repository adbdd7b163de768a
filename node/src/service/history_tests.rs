//! Reports about the past, as an owner and as the admin of one zone get them.

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_policy::command::{
    Assign, Command, EndpointRow, Field, PutMode, StoreRow, UserRow, Verb, ZoneRow,
};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::{CredentialKind, Delta, Secret, UserType};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::{AuditEntryRequest, InverseRequest};
use bailiwick_rpc::identity::CallerIdentity;

use crate::service::testing::{Fixture, Key, QUOTAS};

const MODULE: &str = "Member Care/Customer Profile";

pub fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

/// Zones `north` and `south` with a store and a standard user each, and the admin of `north`.
pub async fn two_zones() -> (Fixture, CallerIdentity) {
    let fixture = Fixture::new(QUOTAS).await;
    let (org, mode) = (|| id("acme"), PutMode::Create);
    let zone = |code| ZoneRow { code: id(code), name: Some(id(code)), parent: Field::Keep };
    let store = |code, zone| StoreRow {
        name: Some(id(code)),
        zone: Field::To(id(zone)),
        ..StoreRow::new(id(code))
    };
    let user = |name, user_type, place| UserRow {
        name: Some(id(name)),
        user_type: Some(user_type),
        places: Field::To(vec![id(place)]),
        ..UserRow::new(id(name))
    };
    let users = vec![
        user("nora", UserType::Admin, "zone:north"),
        user("kit", UserType::Standard, "zone:north"),
        user("sid", UserType::Standard, "zone:south"),
    ];
    let endpoint =
        EndpointRow { resource: Field::To(id("Orders")), ..EndpointRow::new("GET", "/orders") };
    let key = Key::generate("nora");
    for command in [
        Command::SetDefault { org: org(), group: Some("POS".into()), observe: false },
        Command::PutZones { org: org(), mode, rows: vec![zone("north"), zone("south")] },
        Command::PutStores {
            org: org(),
            mode,
            rows: vec![store("n1", "north"), store("s1", "south")],
        },
        Command::PutUsers { org: org(), mode, rows: users },
        Command::PutEndpoints { org: org(), mode: PutMode::Import, rows: vec![endpoint] },
        Command::CreateSet {
            org: org(),
            name: id("Care"),
            description: "".into(),
            grants: vec![ModuleGrant { module: id(MODULE), actions: id("V") }],
            clone_of: None,
        },
        Command::CreateCredential {
            id: key.id.clone(),
            label: id("nora"),
            kind: CredentialKind::User { org: org(), user: id("nora") },
            secret: Secret::TokenHash(key.token.hash()),
        },
    ] {
        fixture.commit(command).await;
    }
    (fixture, key.identity)
}

pub fn allocate(stores: &[&str], group: Option<&str>) -> Command {
    Command::Allocate {
        org: id("acme"),
        stores: stores.iter().map(|code| id(code)).collect(),
        tills: Vec::new(),
        group: group.map(Into::into),
        observe: false,
    }
}

pub fn give_care(user: &str, store: &str, until: Option<Tick>) -> Command {
    let bounds = Bounds { not_before: None, not_after: until };
    let set = Assign { bounds, ..Assign::new("Care").at(vec![Place::Store(id(store))]) };
    Command::AssignSets {
        org: id("acme"),
        user: id(user),
        verb: Verb::Add,
        sets: vec![set],
        permissions: Vec::new(),
    }
}

async fn time_of(fixture: &Fixture, revision: Revision) -> Tick {
    fixture.service.read(&fixture.operator, AuditEntryRequest::new(revision)).await.unwrap().at
}

async fn revision_at(fixture: &Fixture, time: Tick) -> Result<RevisionAtReply, Error> {
    let request = RevisionAtRequest { org: Some(id("acme")), time };
    fixture.service.read(&fixture.operator, request).await
}

fn history_of(subject: &str, since: Revision) -> DecisionHistoryRequest {
    DecisionHistoryRequest {
        org: Some(id("acme")),
        subject: subject.to_owned(),
        action: "GET".to_owned(),
        resource: "/orders".to_owned(),
        since,
        ..DecisionHistoryRequest::default()
    }
}

fn objects(changes: &[Delta]) -> Vec<String> {
    changes.iter().filter_map(Delta::id).map(|id| id.to_string()).collect()
}

#[tokio::test]
async fn a_time_resolves_to_the_last_revision_at_or_before_it() {
    let (fixture, _) = two_zones().await;
    let first = fixture.commit(allocate(&["n1"], Some("Admin"))).await;
    let second = fixture.commit(allocate(&["s1"], Some("Admin"))).await;
    let time = time_of(&fixture, second).await;
    assert_eq!(revision_at(&fixture, time).await.unwrap().revision, second);
    assert_eq!(revision_at(&fixture, Tick(time.0 - 1)).await.unwrap().revision, first);

    let future = revision_at(&fixture, Tick(u64::MAX)).await.unwrap_err();
    assert!(future.to_string().contains("is in the future"), "{future}");
    let early = revision_at(&fixture, Tick(1)).await.unwrap_err();
    assert!(early.to_string().contains("before the cluster was created"), "{early}");
    let no_org = revision_at(&fixture, time_of(&fixture, Revision(1)).await).await.unwrap_err();
    assert!(no_org.to_string().contains("`acme` did not exist"), "{no_org}");
}

#[tokio::test]
async fn a_grant_has_expired_at_its_end_although_the_entry_that_applies_it_follows_later() {
    let (fixture, _) = two_zones().await;
    let start = time_of(&fixture, fixture.commit(allocate(&["n1"], Some("Admin"))).await).await;
    // Each entry is one millisecond after the previous one, even if it changes nothing.
    let end = Tick(start.0 + 3);
    let given = fixture.commit(give_care("kit", "n1", Some(end))).await;
    for _ in 0..5 {
        fixture.tick(Tick(0)).await;
    }
    let overdue = revision_at(&fixture, end).await.unwrap();
    assert_eq!((overdue.revision, overdue.has_overdue_limits), (given, true));

    let expired = fixture.tick(end).await;
    assert!(time_of(&fixture, expired).await > end);
    let before = revision_at(&fixture, Tick(end.0 - 1)).await.unwrap();
    let after = revision_at(&fixture, end).await.unwrap();
    assert_eq!((before.revision, before.has_overdue_limits), (given, false));
    assert_eq!((after.revision, after.has_overdue_limits), (expired, false));
}

#[tokio::test]
async fn the_history_of_a_decision_names_the_last_change_that_led_to_it() {
    let (fixture, admin) = two_zones().await;
    let denied = fixture.commit(give_care("kit", "n1", None)).await;
    let service = &fixture.service;
    let unchanged = service.read(&admin, history_of("store:n1", denied)).await.unwrap();
    assert_eq!((unchanged.current.decision.as_str(), unchanged.changed_at), ("deny", None));

    fixture.commit(allocate(&["n1"], Some("Admin"))).await;
    fixture.commit(allocate(&["n1"], None)).await;
    let permitted = fixture.commit(allocate(&["n1", "s1"], Some("Admin"))).await;
    fixture.commit(give_care("sid", "s1", None)).await;
    let reply = service.read(&admin, history_of("store:n1", denied)).await.unwrap();
    assert_eq!((reply.current.decision.as_str(), reply.changed_at), ("permit", Some(permitted)));
    let entry = reply.entry.unwrap();
    assert_eq!((objects(&entry.changes), entry.changes_total), (vec!["store:n1".to_owned()], 1));

    for hidden in ["store:s1", "store:none", "user:sid"] {
        let error = service.read(&admin, history_of(hidden, denied)).await.unwrap_err();
        assert_eq!(error.to_string(), format!("`{hidden}` not found"));
    }
}

#[tokio::test]
async fn a_zone_admin_gets_the_denials_of_their_own_stores_and_users_with_revisions() {
    let (fixture, admin) = two_zones().await;
    let revision = fixture.commit(give_care("sid", "s1", None)).await;
    for (subject, place) in [
        ("store:n1", None),
        ("store:s1", None),
        ("store:none", None),
        ("user:kit", Some("store:n1")),
        ("user:kit", Some("store:s1")),
        ("user:sid", None),
    ] {
        let request = CheckRequest {
            org: Some("acme".to_owned()),
            subject: subject.to_owned(),
            action: "GET".to_owned(),
            resource: "/orders".to_owned(),
            context: CheckContext { place: place.map(str::to_owned), ..CheckContext::default() },
            ..CheckRequest::default()
        };
        let deadline = Instant::now() + Duration::from_secs(30);
        fixture.service.check(&fixture.operator, request, deadline).await.unwrap();
    }
    fixture.commit(allocate(&["n1"], Some("Admin"))).await;

    let request = DenialsRequest { org: Some(id("acme")), ..DenialsRequest::default() };
    let all = fixture.service.read(&fixture.operator, request.clone()).await.unwrap();
    assert_eq!((all.rows.len(), all.visible_only), (6, false));
    let own = fixture.service.read(&admin, request.clone()).await.unwrap();
    let mut rows: Vec<_> =
        own.rows.iter().map(|row| (&*row.subject, row.place.as_deref(), row.revision)).collect();
    rows.sort();
    let revision = Some(revision);
    assert_eq!(rows, [("store:n1", None, revision), ("user:kit", Some("store:n1"), revision)]);
    assert!(own.visible_only);

    let later = DenialsRequest { since: Some(Tick(u64::MAX)), ..request.clone() };
    assert_eq!(fixture.service.read(&admin, later).await.unwrap().rows, []);
}

#[tokio::test]
async fn a_zone_admin_reads_only_their_part_of_the_audit_log() {
    let (fixture, admin) = two_zones().await;
    let both = fixture.commit(allocate(&["n1", "s1"], Some("Admin"))).await;
    let own = fixture.commit(give_care("kit", "n1", None)).await;
    let other = fixture.commit(give_care("sid", "s1", None)).await;
    let service = &fixture.service;

    let page = service.read(&admin, AuditQuery::default()).await.unwrap();
    let newest: Vec<_> = page.entries.iter().take(2).map(|entry| entry.revision).collect();
    assert_eq!(newest, [own, both]);
    let text = format!("{page:?}");
    assert!(!["south", "\"s1\"", "sid"].iter().any(|hidden| text.contains(hidden)), "{text}");
    let search = AuditQuery { text: "store:s1".to_owned(), ..AuditQuery::default() };
    assert_eq!(service.read(&admin, search).await.unwrap().entries, []);

    assert_eq!(service.read(&admin, AuditEntryRequest::new(both)).await.unwrap().changes_total, 1);
    assert!(matches!(
        service.read(&admin, InverseRequest::new(both)).await,
        Err(Error::Forbidden(_))
    ));
    assert!(matches!(
        service.read(&admin, AuditEntryRequest::new(other)).await,
        Err(Error::NotFound(_))
    ));
    assert!(matches!(
        service.read(&admin, InverseRequest::new(other)).await,
        Err(Error::NotFound(_))
    ));
}

#[tokio::test]
async fn both_lists_of_who_can_include_a_user_who_is_permitted_at_one_store() {
    let (fixture, admin) = two_zones().await;
    fixture.commit(give_care("kit", "n1", None)).await;
    fixture.commit(give_care("sid", "s1", None)).await;
    let request = HoldersRequest {
        org: Some(id("acme")),
        action: "view".to_owned(),
        resource: format!("module:{MODULE}"),
        context: CheckContext { place: Some("org".to_owned()), ..CheckContext::default() },
        ..HoldersRequest::default()
    };
    let HoldersRequest { org, action, resource, context, kind, cursor, max, at } = request.clone();
    let who_can = WhoCanRequest { org, action, resource, context, kind, cursor, max, at };
    let all = fixture.service.read(&fixture.operator, who_can).await.unwrap();
    let rows: Vec<_> = all.rows.iter().map(|row| (&*row.subject, row.places.join(" "))).collect();
    let expected = [("user:ann", ""), ("user:kit", "store:n1"), ("user:sid", "store:s1")];
    assert_eq!(rows, expected.map(|(subject, places)| (subject, places.to_owned())));

    let own = fixture.service.read(&admin, HoldersRequest { max: 1, ..request }).await.unwrap();
    let subjects: Vec<_> = own.rows.iter().map(|row| &*row.subject).collect();
    assert_eq!((subjects, own.next, own.visible_only), (vec!["user:kit"], None, true));
    assert_eq!(own.totals, []);
}
