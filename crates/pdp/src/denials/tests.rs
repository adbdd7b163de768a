//! The inbox, the timelines, the limits and the stored form. The tests of the node's service cover
//! what depends on a policy.

use std::collections::BTreeMap;

use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::object::{Meta, Object, Org};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{DENIES_MAX, Denial, DenialKey, DenialsReply};
use bailiwick_rpc::codec::{decode, encode};
use serde_json::json;

use super::row::Row;
use super::table::{STRANGER_ROWS_MAX, SUBJECT_ROWS_MAX};
use super::*;

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// A midnight.
const START: u64 = 20_000 * DAY;
const TILL: &str = "till:s1/t1";

fn org(code: &str) -> OrgCode {
    code.parse().unwrap()
}

/// A state with nothing but the organisation `acme`.
fn view() -> PolicyView {
    let acme = Org {
        org: org("acme"),
        name: "Acme".parse().unwrap(),
        active: true,
        default_group: None,
        default_observe: false,
        default_trial: None,
        meta: Meta::default(),
    };
    let mut state = State::default();
    state.put(&Object::Org(acme.into()));
    PolicyView::new(state)
}

fn call<'a>(till: &'a str, path: &'a str) -> DeniedRequest<'a> {
    DeniedRequest {
        org: "acme",
        subject: Subject::Till(till),
        method: "GET",
        path,
        place: None,
        reason: "endpoint_unknown",
        observed: false,
    }
}

/// One denial, `after` milliseconds from [`START`], which is also its revision.
fn row(resource: &str, after: u64) -> Row {
    let key = DenialKey {
        method: "GET".to_owned(),
        resource: resource.to_owned(),
        reason: "needs_read".to_owned(),
        ..DenialKey::default()
    };
    let mut row = Row::new(key, None, false);
    row.count(Tick(START + after), 1, Revision(after));
    row.add_example("GET", resource, Revision(after));
    row
}

fn add(table: &mut Table, code: &str, subject: &str, row: Row) {
    table.org_mut(&org(code)).add(subject.into(), row);
}

fn denied_at(times: impl IntoIterator<Item = u64>) -> Table {
    let mut table = Table::new(Tick(START));
    times.into_iter().for_each(|after| add(&mut table, "acme", TILL, row("/x", after)));
    table
}

fn part(table: &Table, code: &str, period: Period) -> Part {
    let query = Query { org: Some(org(code)), period, ..Query::default() };
    table.select(&query, Tick(START), |_, _| true)
}

fn all(table: &Table, code: &str) -> DenialsReply {
    merge(&[part(table, code, Period::default())], 0)
}

/// The count of a period, and whether it is approximate.
fn count(table: &Table, since: u64, length: u64) -> (u64, bool) {
    let period = Period { since: Tick(START + since), until: Tick(START + since + length) };
    let reply = merge(&[part(table, "acme", period)], 0);
    (reply.groups.iter().map(|group| group.count).sum(), reply.is_approximate)
}

fn subjects_of(reply: &DenialsReply, resource: &str) -> u64 {
    reply.groups.iter().find(|group| group.key.resource == resource).map_or(0, |it| it.subjects)
}

#[test]
fn a_check_uses_another_shard_instead_of_waiting() {
    let denials = Denials::default();
    for unlocked in [1, 0] {
        let _locks = denials.inbox.lock_all_but(unlocked);
        denials.record(&view(), &call("s1/t1", "/x"));
    }

    let reply = all(&denials.collect(), "acme");
    assert_eq!((reply.groups[0].count, reply.dropped), (1, 1));
}

#[test]
fn concurrent_checks_and_collections_lose_no_count() {
    let denials = Denials::default();
    let view = view();
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| (0..2_000).for_each(|_| denials.record(&view, &call("s1/t1", "/x"))));
        }
        (0..200).for_each(|_| drop(denials.collect()));
    });

    let reply = all(&denials.collect(), "acme");
    assert_eq!((reply.groups[0].count, reply.dropped), (8_000, 0));
}

#[test]
fn unknown_subjects_share_a_group_and_a_limit() {
    let denials = Denials::default();
    let view = view();
    (0..20_000).for_each(|number| denials.record(&view, &call(&format!("s{number}/t1"), "/x")));

    let reply = all(&denials.collect(), "acme");
    let [group] = &reply.groups[..] else { panic!("{} groups", reply.groups.len()) };
    assert!(group.key.is_unknown() && group.subjects <= STRANGER_ROWS_MAX as u64);
    assert_eq!(group.count + reply.dropped, 20_000);
}

#[test]
fn examples_are_few_short_and_varied() {
    let denials = Denials::default();
    let view = view();
    denials.record(&view, &call("s1/t1", &format!("/{}", "ü".repeat(500))));
    (0..50).for_each(|number| denials.record(&view, &call("s1/t1", &format!("/cards/{number}"))));

    let row = all(&denials.collect(), "acme").rows.remove(0);
    let truncated = format!("GET /{}", "ü".repeat(127));
    assert_eq!((row.path.as_str(), row.count), ("/cards/49", 51));
    assert_eq!(row.other_requests, ["GET /cards/48", "GET /cards/47", &truncated]);
}

#[test]
fn a_minute_of_yesterday_is_told_from_the_next() {
    let two_pm = 14 * HOUR;
    let mut table = denied_at((0..720).map(|number| number * 2 * MINUTE + 5_000));
    table.apply_limits(Tick(START + 2 * DAY - 1));

    assert_eq!(count(&table, two_pm + 2 * MINUTE, MINUTE), (1, false));
    assert_eq!(count(&table, two_pm + 3 * MINUTE, MINUTE), (0, false));

    add(&mut table, "acme", TILL, row("/x", two_pm + 10 * MINUTE));
    assert_eq!(count(&table, two_pm + 2 * MINUTE, MINUTE), (1, true), "an hour has one count");
    assert_eq!(count(&table, two_pm, HOUR), (31, false));
}

#[test]
fn old_denials_are_kept_to_the_half_hour_and_then_expire() {
    let mut table = denied_at([HOUR + 2 * MINUTE, HOUR + 3 * MINUTE, 9 * HOUR, 5 * DAY]);
    table.apply_limits(Tick(START + 30 * DAY));
    assert_eq!(count(&table, 0, DAY), (3, false));
    assert_eq!(count(&table, HOUR + 20 * MINUTE, MINUTE), (1, true));
    assert_eq!(count(&table, HOUR + 30 * MINUTE, MINUTE), (0, false));

    table.apply_limits(Tick(START + 31 * DAY));
    let row = all(&table, "acme").rows.remove(0);
    assert_eq!((row.count, row.first), (1, Tick(START + 5 * DAY)));

    table.apply_limits(Tick(START + 36 * DAY));
    assert_eq!((table.bytes(), all(&table, "acme").dropped), (0, 0));
}

#[test]
fn a_past_period_has_the_revision_of_its_own_denials() {
    let table = denied_at([HOUR, 5 * HOUR]);
    let period = Period { until: Tick(START + 2 * HOUR), ..Period::default() };
    assert_eq!(merge(&[part(&table, "acme", period)], 0).rows[0].revision, Some(Revision(HOUR)));
}

#[test]
fn a_month_of_a_trial_at_5000_stores_fits() {
    let open_hours = (0..30 * 24).filter(|hour| hour % 24 < 14);
    let mut table = denied_at(open_hours.map(|hour| hour * HOUR));
    for customer in 0..10 {
        let mut row = row("/x", 29 * DAY);
        row.add_example("GET", &format!("/v2/customers/10000000{customer}/coupons"), Revision(1));
        add(&mut table, "acme", TILL, row);
    }
    table.apply_limits(Tick(START + 30 * DAY));

    let (stores, tills, omissions) = (5_000, 3, 3);
    assert!(table.bytes() * stores * tills * omissions < table.bytes_max, "{}", table.bytes());
}

#[test]
fn a_noisy_subject_evicts_only_its_own_rows() {
    let mut table = denied_at([0]);
    for number in 0..SUBJECT_ROWS_MAX as u64 + 10 {
        add(&mut table, "acme", "user:loud", row(&format!("/{number}"), number + 1));
    }

    let query = Query { org: Some(org("acme")), text: TILL.to_owned(), ..Query::default() };
    let reply = merge(&[table.select(&query, Tick(START), |_, _| true)], 0);
    assert_eq!((reply.rows.len(), reply.dropped), (1, 10));
}

#[test]
fn a_full_table_evicts_unknown_paths_and_then_the_largest_group_of_the_largest_org() {
    let mut table = Table::new(Tick(START));
    table.bytes_max = 1_000 * row("/flood", 0).bytes();
    let mut deny = |code: &str, resource: &str, tills: u64, after: u64| {
        for till in 0..tills {
            add(&mut table, code, &format!("till:s{till}/t1"), row(resource, after));
        }
    };
    deny("quiet", "/old", 300, 0);
    deny("acme", "/old", 100, 0);
    deny("acme", "/flood", 2_000, 1);
    deny("acme", DenialKey::UNKNOWN, 2_000, 2);
    table.apply_limits(Tick(START));

    assert!(table.bytes() <= table.bytes_max);
    let quiet = all(&table, "quiet");
    assert_eq!((subjects_of(&quiet, "/old"), quiet.dropped), (300, 0));

    let acme = all(&table, "acme");
    assert_eq!([subjects_of(&acme, "/old"), subjects_of(&acme, DenialKey::UNKNOWN)], [100, 0]);
    assert_eq!(subjects_of(&acme, "/flood") + acme.dropped, 4_000);
}

#[test]
fn nodes_add_up_their_counts_and_count_a_store_once() {
    let mut busy = Table::new(Tick(START + 1));
    for store in 1..=DENIES_MAX as u64 + 1 {
        add(&mut busy, "acme", &format!("till:s{store}/t1"), row("/x", store));
    }
    let mut other = denied_at([HOUR]);
    add(&mut other, "acme", "till:s1/t2", row("/x", 0));

    let parts = [&busy, &other].map(|table| part(table, "acme", Period::default()));
    let parts = parts.map(|part| decode::<Part>(&encode(&part).unwrap()).unwrap());
    let reply = merge(&parts, 5);

    let group = &reply.groups[0];
    assert_eq!((group.count, group.stores, group.subjects), (1_003, 1_001, 1_002));
    assert_eq!((reply.rows.len(), reply.rows_total, reply.since), (5, 1_002, Tick(START + 1)));
    assert_eq!((reply.rows[0].subject.as_str(), reply.rows[0].count), (TILL, 2));
    assert_eq!((most_denied(&parts)[0].subject.as_str(), most_denied(&parts)[0].count), (TILL, 2));
}

#[test]
fn a_merged_row_has_the_paths_of_all_nodes() {
    let parts = [("/x/1", 1), ("/x/2", 2)].map(|(path, after)| {
        let mut row = row("/x", after);
        row.add_example("GET", path, Revision(after));

        let mut table = Table::new(Tick(START));
        add(&mut table, "acme", TILL, row);
        part(&table, "acme", Period::default())
    });

    let row = merge(&parts, 0).rows.remove(0);
    assert_eq!((row.path.as_str(), row.first), ("/x/2", Tick(START + 1)));
    assert_eq!(row.other_requests, ["GET /x", "GET /x/1"]);
}

#[test]
fn hidden_rows_count_for_nothing() {
    let mut table = denied_at([HOUR]);
    add(&mut table, "acme", "till:s2/t1", row("/x", 0));
    add(&mut table, "acme", "till:s2/t1", row("/hidden", 0));

    let mut part = part(&table, "acme", Period::default());
    part.retain_visible(|subject, _| subject == TILL);
    assert_eq!(merge(&[part], 0), all(&denied_at([HOUR]), "acme"));
}

#[test]
fn an_upload_keeps_the_minutes() {
    let mut follower = denied_at([2 * MINUTE, 2 * MINUTE + 1, 5 * MINUTE, 3 * HOUR]);
    let mut node = Table::new(Tick(START));
    node.import(&view(), &org("acme"), (&follower.take_rows(1), 7), Tick(START + DAY));

    let found = [2, 3, 5, 180].map(|minute| count(&node, minute * MINUTE, MINUTE).0 > 0);
    assert_eq!(found, [true, false, true, true]);
    assert_eq!((count(&node, 0, DAY).0, all(&node, "acme").dropped), (4, 7));
    assert_eq!(follower.take_rows(1), []);
}

#[test]
fn a_node_of_the_previous_release_can_ask_and_be_asked() {
    let asked = json!({"org": "acme", "text": "x", "max": 0, "since": null, "seen_by": null});
    let query: Query = decode(&encode(&asked).unwrap()).unwrap();
    assert!(!query.wants_groups && query.period == Period::default());

    let flat = |path: &str| Denial {
        subject: TILL.to_owned(),
        method: "GET".to_owned(),
        path: path.to_owned(),
        reason: "endpoint_unknown".to_owned(),
        count: 50,
        first: Tick(START),
        last: Tick(START + 2 * HOUR),
        ..Denial::default()
    };
    let answer = json!({"rows": [flat("/x/1"), flat("/x/2")], "answered_by": [2], "dropped": 3});
    let grouped = |period: Period| {
        let part: Part = decode(&encode(&answer).unwrap()).unwrap();
        let query = Query { period, ..query.clone() };
        merge(&[part.with_groups(&view(), &query, Tick(START + DAY))], 0)
    };

    let whole = grouped(Period::default());
    assert_eq!((whole.groups[0].count, whole.dropped, whole.is_approximate), (100, 3, false));
    assert_eq!(whole.answered_by, [2]);
    let between = grouped(Period { since: Tick(START + HOUR), until: Tick(START + HOUR + MINUTE) });
    assert!(between.is_approximate && between.rows.len() == 1);
}

#[test]
fn saved_changes_restore_the_table() {
    let mut disk = BTreeMap::new();
    let mut save = |table: &mut Table| {
        let changes = table.take_changes(false);
        let written = changes.len();
        for (key, value) in changes {
            match value {
                Some(value) => disk.insert(key, value),
                None => disk.remove(&key),
            };
        }
        let restored = Table::from_records(&Vec::from_iter(disk.clone()), Tick(0)).unwrap();
        assert_eq!(all(&restored, "acme"), all(table, "acme"));
        written
    };

    let mut table = denied_at([0, HOUR]);
    add(&mut table, "acme", "user:ann", row("/y", 20 * DAY));
    table.org_mut(&org("acme")).count_dropped(Tick(START + 20 * DAY), 5);
    assert_eq!([save(&mut table), save(&mut table)], [4, 0]);

    table.apply_limits(Tick(START + 32 * DAY));
    save(&mut table);
    assert_eq!(all(&table, "acme").rows.len(), 1);
}

#[test]
fn the_stored_form_does_not_change() {
    let rows = json!([{
        "key": {
            "method": "GET",
            "resource": "/x",
            "reason": "needs_read",
            "access_group": null,
            "mode": "enforced",
        },
        "place": null,
        "is_stranger": false,
        "examples": [{"method": "GET", "path": "/x", "revision": MINUTE}],
        "timeline": {"days": [], "hours": [[START / HOUR, 1, 0b10, MINUTE]]},
        "has_gaps": false,
        "first": START + MINUTE,
        "last": START + MINUTE,
        "revision": MINUTE,
    }]);
    let own = json!({"dropped": {"days": [], "hours": []}, "erased_to": 0});
    let records = [("", json!(START)), ("acme\0", own), ("acme\0till:s1/t1", rows)];
    let records = records.map(|(key, value)| (Vec::from(key), encode(&value).unwrap().to_vec()));

    let table = Table::from_records(&records, Tick(0)).unwrap();
    assert_eq!(all(&table, "acme"), all(&denied_at([MINUTE]), "acme"));
    assert!(Table::from_records(&[(Vec::from("acme\0x"), vec![1])], Tick(0)).is_none());
}
