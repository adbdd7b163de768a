//! The histories of objects, as an operator and as the admin of one zone read them.

use bailiwick_policy::command::{Assign, Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::group_sets::AssignGroupSets;
use bailiwick_policy::ids::{ObjectId, Revision, Tick};
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Audience;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_rpc::api::{AuditFeedRequest, AuditQuery, HistoryReply, decode_command};
use bailiwick_rpc::call::{AuditEntryRequest, HistoryRequest, InverseRequest};
use bailiwick_rpc::identity::CallerIdentity;

use crate::service::history_tests::{allocate, give_care, id, two_zones};
use crate::service::testing::Fixture;

fn query(object: &str) -> AuditQuery {
    let object = bailiwick_admin::parse::parse_object(object, Some(&id("acme"))).ok();
    AuditQuery { org: Some(id("acme")), object, oldest_first: true, ..AuditQuery::default() }
}

/// Reads one entry per page, so that every test also covers the cursor.
async fn pages(fixture: &Fixture, caller: &CallerIdentity, object: &str) -> Vec<HistoryReply> {
    let (mut pages, mut cursor) = (Vec::new(), None);
    loop {
        let query = AuditQuery { cursor, max: 1, ..query(object) };
        let reply = fixture.service.read(caller, HistoryRequest::new(query)).await.unwrap();
        cursor = reply.page.next;
        pages.push(reply);
        if cursor.is_none() {
            return pages;
        }
    }
}

async fn texts_for(fixture: &Fixture, caller: &CallerIdentity, object: &str) -> Vec<String> {
    let pages = pages(fixture, caller, object).await;
    pages.into_iter().flat_map(|page| page.events).map(|event| event.text).collect()
}

async fn texts(fixture: &Fixture, object: &str) -> Vec<String> {
    texts_for(fixture, &fixture.operator, object).await
}

async fn create_group(fixture: &Fixture) -> Revision {
    let (org, name, audience) = (id("acme"), id("Leads"), Audience::Employee);
    fixture.commit(Command::CreateUserGroup { org, name, description: "".into(), audience }).await
}

fn members(verb: Verb, users: &[&str], not_after: Option<Tick>) -> Command {
    Command::AssignMembers {
        org: id("acme"),
        group: "Leads".into(),
        verb,
        users: users.iter().map(|user| id(user)).collect(),
        bounds: Bounds { not_before: None, not_after },
        applications: Vec::new(),
    }
}

fn group_sets(verb: Verb) -> Command {
    let sets = vec![Assign::new("Care").at(vec![Place::Org])];
    Mutation::AssignGroupSets {
        org: id("acme"),
        request: AssignGroupSets { group: "Leads".into(), verb, sets },
    }
    .into_command()
}

/// The time at which the entry after the next few is made.
async fn soon(fixture: &Fixture, revision: Revision) -> Tick {
    Tick(
        fixture
            .service
            .read(&fixture.operator, AuditEntryRequest::new(revision))
            .await
            .unwrap()
            .at
            .0
            + 3,
    )
}

#[tokio::test]
async fn a_group_lists_who_joined_and_left_by_command_undo_and_removal() {
    let (fixture, _) = two_zones().await;
    let created = create_group(&fixture).await;
    let joined = fixture.commit(members(Verb::Add, &["kit", "sid"], None)).await;
    let left = fixture.commit(members(Verb::Remove, &["kit"], None)).await;
    let undo = fixture.service.read(&fixture.operator, InverseRequest::new(left)).await.unwrap();
    fixture.commit(decode_command(&undo).unwrap()).await;
    fixture.commit(give_care("kit", "n1", None)).await;
    let target = ObjectId::User(id("acme"), id("sid"));
    fixture.commit(Command::Remove { target, force: true }).await;

    let expected = [
        "kit (user:kit) joined",
        "sid (user:sid) joined",
        "kit (user:kit) left",
        "kit (user:kit) joined",
        "sid (user:sid) was removed, and left",
    ];
    assert_eq!(texts(&fixture, "user-group:leads").await, expected);

    let (service, operator) = (&fixture.service, &fixture.operator);
    let all = service.read(operator, HistoryRequest::new(query("user-group:leads"))).await.unwrap();
    let lines: Vec<_> =
        all.lines().map(|(entry, event)| (entry.revision, event.is_some())).collect();
    assert_eq!(lines[..3], [(created, false), (joined, true), (joined, true)]);
    let request = AuditFeedRequest { query: query("user-group:leads"), ..Default::default() };
    assert_eq!(service.audit_feed(operator, request).await.unwrap().events, all.events);
    let own = service.read(operator, query("user-group:leads")).await.unwrap();
    assert_eq!(own.entries.len(), 1, "`audit` lists only the group's own changes");
}

#[tokio::test]
async fn a_set_lists_members_only_while_their_group_has_it() {
    let (fixture, _) = two_zones().await;
    create_group(&fixture).await;
    for command in [
        members(Verb::Add, &["sid"], None),
        group_sets(Verb::Add),
        members(Verb::Add, &["kit"], None),
        members(Verb::Remove, &["sid"], None),
        group_sets(Verb::Remove),
        members(Verb::Remove, &["kit"], None),
        give_care("kit", "n1", None),
    ] {
        fixture.commit(command).await;
    }
    let expected = [
        "Leads (user-group:leads) got the set at org",
        "kit (user:kit) got the set through user-group:leads",
        "sid (user:sid) lost the set through user-group:leads",
        "Leads (user-group:leads) lost the set at org",
        "kit (user:kit) got the set at store:n1",
    ];
    assert_eq!(texts(&fixture, "permission-set:care").await, expected);
}

#[tokio::test]
async fn an_expiry_is_listed_for_those_who_see_the_user() {
    let (fixture, admin) = two_zones().await;
    let end = soon(&fixture, create_group(&fixture).await).await;
    fixture.commit(members(Verb::Add, &["kit", "sid"], Some(end))).await;
    fixture.commit(allocate(&["n1"], Some("Admin"))).await;
    fixture.commit(allocate(&["n1"], None)).await;
    let expired = fixture.tick(end).await;

    let at = moment(end);
    let joined = |user: &str| format!("{user} (user:{user}) joined until {at}");
    let left = |user: &str| format!("{user} (user:{user}) left: expired at {at}");
    let all = [joined("kit"), joined("sid"), left("kit"), left("sid")];
    assert_eq!(texts(&fixture, "user-group:leads").await, all);
    assert_eq!(texts_for(&fixture, &admin, "user-group:leads").await, [joined("kit"), left("kit")]);
    let pages = pages(&fixture, &admin, "user-group:leads").await;
    assert_eq!(pages.iter().flat_map(|it| &it.events).next_back().unwrap().revision, expired);

    fixture.commit(members(Verb::Remove, &["kit"], None)).await;
    let last = texts(&fixture, "user-group:leads").await.pop();
    assert_eq!(last, Some(format!("kit (user:kit) left (already expired at {at})")));
}

#[tokio::test]
async fn a_zone_admin_learns_nothing_about_other_users() {
    let (fixture, admin) = two_zones().await;
    create_group(&fixture).await;
    let both = fixture.commit(members(Verb::Add, &["kit", "sid"], None)).await;
    fixture.commit(members(Verb::Remove, &["sid"], None)).await;
    fixture.commit(give_care("sid", "s1", None)).await;

    for (object, expected) in
        [("user-group:leads", vec![(both, 1)]), ("permission-set:care", vec![])]
    {
        let pages = pages(&fixture, &admin, object).await;
        let entries = pages.iter().flat_map(|it| &it.page.entries);
        let entries: Vec<_> = entries.map(|it| (it.revision, it.changes_total)).collect();
        assert_eq!(entries, expected);
        assert!(!format!("{pages:?}").contains("\"sid\""), "{pages:?}");
    }
    assert_eq!(texts_for(&fixture, &admin, "user-group:leads").await, ["kit (user:kit) joined"]);
    assert_eq!(texts_for(&fixture, &admin, "zone:south").await, [""; 0]);
}

#[tokio::test]
async fn a_large_entry_lists_all_the_rows_that_concern_the_object() {
    let (fixture, _) = two_zones().await;
    let row = |n: usize| StoreRow {
        name: Some(id("Store")),
        zone: Field::To(id(if n % 4 == 3 { "south" } else { "north" })),
        ..StoreRow::new(id(&format!("x{n}")))
    };
    let (org, mode, rows) = (id("acme"), PutMode::Import, (0..2_000).map(row).collect());
    fixture.commit(Command::PutStores { org, mode, rows }).await;
    let newest = AuditQuery { oldest_first: false, max: 1, ..query("zone:south") };
    let reply = fixture.service.read(&fixture.operator, HistoryRequest::new(newest)).await.unwrap();
    assert_eq!((reply.events.len(), reply.page.entries[0].changes_total), (500, 2_000));
    let listed = reply.page.entries[0].changes.iter().map(|it| it.id().unwrap().to_string());
    assert!(listed.eq(reply.events.iter().take(3).map(|event| event.subject.clone())));
}

#[tokio::test]
async fn unrelated_entries_are_not_read() {
    let (fixture, _) = two_zones().await;
    create_group(&fixture).await;
    fixture.commit(members(Verb::Add, &["kit"], None)).await;
    // More than one request scans.
    for n in 0..70 {
        let rows = vec![UserRow { name: Some(id(&format!("Kit {n}"))), ..UserRow::new(id("kit")) }];
        fixture.commit(Command::PutUsers { org: id("acme"), mode: PutMode::Edit, rows }).await;
    }
    let newest = AuditQuery { oldest_first: false, ..query("user-group:leads") };
    let reply = fixture.service.read(&fixture.operator, HistoryRequest::new(newest)).await.unwrap();
    assert_eq!((reply.page.entries.len(), reply.page.next), (2, None));
}
