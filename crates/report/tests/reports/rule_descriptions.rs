//! Rules, opening hours, placed memberships and `may-assign` in sentences, histories, notices,
//! lists and the lint.

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::{CARE, create_set, forced, places, set_id};
use bailiwick_fixtures::proposals::propose;
use bailiwick_fixtures::world::*;
use bailiwick_model::access_rule::{AccessRule, RuleEdit, RuleTerms, TimeLimit};
use bailiwick_model::command::{Actor, Assign, Command, PutMode, Verb};
use bailiwick_model::group_sets::AssignGroupSets;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::request::Subject;
use bailiwick_report::inherited::inherited_sets;
use bailiwick_report::lint;
use bailiwick_report::list::{Anchor, Item, List, ListQuery, list};
use bailiwick_report::overview::{notices, overview, summarize_change};
use bailiwick_report::relations::{ObjectHistory, related_objects};
use bailiwick_report::selector::UserSelector;
use bailiwick_report::whoami::whoami;

fn refund(name: &str, test: &str) -> Command {
    rule(name, "cashiers", "refund/issue", &[test])
}

fn refund_for_a_week() -> Command {
    set_rule("till", RuleTerms { bounds: days(0, 7), ..terms("cashiers", "refund/issue", &[]) })
}

/// A chain whose cashiers have the permission set `care`.
fn caring() -> World {
    let mut world = chain();
    world.ok(create_set("Care", CARE));

    let sets = vec![Assign::new("care").at(places(&["org"]))];
    let request = AssignGroupSets { group: "cashiers".into(), verb: Verb::Add, sets };
    world.ok(Mutation::AssignGroupSets { org: id("acme"), request }.into_command());
    world
}

fn summary(world: &mut World, command: Command) -> String {
    let executed = world.try_as(by("acme-ann"), command);
    let row = executed.row.unwrap_or_else(|| unreachable!("{:?}", executed.outcome));
    summarize_change(&world.state, &world.viewer("acme-ann"), &id("acme"), row)
        .expect("a summary")
        .action
}

fn events(world: &World, object: ObjectId, row: &AuditRow) -> Vec<String> {
    let viewer = world.viewer("acme-ann");
    let history = ObjectHistory::new::<()>(&world.state, &viewer, object, []).expect("a history");
    let changes = row.changes.iter().flat_map(|change| history.events(row, change));
    changes.chain(history.expiries(row)).map(|event| event.text).collect()
}

/// The objects that have a finding.
fn flagged(world: &World, code: &str) -> String {
    let findings = lint::all(&world.state, world.acme_state()).into_iter();
    Vec::from_iter(findings.filter(|it| &*it.code == code).map(|it| it.place)).join(" ")
}

#[test]
fn changes_are_described_as_proposals_and_as_audit_entries() {
    let lifted = RuleEdit {
        tests: Some(Vec::new()),
        except: Some(Vec::new()),
        until: Some(TimeLimit::Unlimited),
        ..RuleEdit::default()
    };
    let mut world = chain();
    for (command, instruction, entry) in [
        (
            refund("till", "resource.amount in 0..50"),
            "set rule till: allow refund/issue for Cashiers if resource.amount in 0..50",
            "created rule till",
        ),
        (
            rule_except("till", &["store:deal"]),
            "make rule till apply except at deal",
            "edited rule till",
        ),
        (
            edit_rule("till", lifted),
            "make rule till apply without exceptions without an end without conditions",
            "edited rule till",
        ),
        (
            weekly_hours("store:deal", &["Mon-Sat 08:00-20:00"]),
            "set the weekly hours of deal to Mon-Sat 08:00-20:00",
            "set the weekly hours of deal",
        ),
        (
            dated_hours("org", "2025-12-25", &[]),
            "set the hours of the organisation on 2025-12-25 to closed",
            "set the hours of the organisation on 2025-12-25",
        ),
        (
            loan("joe", "cashiers", "store:deal", days(0, 7)),
            "add joe to Cashiers at deal until ",
            "gave membership of Cashiers at deal to joe for 7 days",
        ),
        (
            end_loan("joe", "cashiers", "store:deal"),
            "remove joe from Cashiers at deal",
            "took membership of Cashiers at deal from joe",
        ),
        (
            may_assign("managers", Verb::Add, &["cashiers"]),
            "let the admins in Managers assign Cashiers",
            "changed what user group Managers may assign",
        ),
        (remove_rule("till"), "delete rule till", "removed rule till"),
        (forced(store_id("deal")), "delete store deal", "removed deal"),
    ] {
        let proposed = summary(&mut world.clone(), propose(command.clone()));
        assert!(proposed.starts_with(&format!("proposed to {instruction}")), "{proposed}");
        assert_eq!(summary(&mut world, command), entry);
    }
}

#[test]
fn the_histories_of_groups_and_places_have_their_rules_hours_and_placed_members() {
    let cashiers = staff_group_id("cashiers");
    let mut world = caring();
    for (command, object, event) in [
        (refund_for_a_week(), &cashiers, "rule:till was created here"),
        (rule_at("till", &["zone:north"]), &cashiers, "rule:till was changed"),
        (
            may_assign("managers", Verb::Add, &["cashiers"]),
            &cashiers,
            "Managers (user-group:managers) may now assign the group",
        ),
        (
            weekly_hours("store:deal", &[]),
            &store_id("deal"),
            "hours:store:deal:weekly was created here",
        ),
    ] {
        let row = world.ok_row(command);
        assert!(row.changes.iter().any(|change| related_objects(change).contains(object)));
        assert_eq!(events(&world, object.clone(), &row), [event]);
        assert!(events(&world, set_id("care"), &row).is_empty(), "{event}");
    }

    let row = world.ok_row(loan("joe", "cashiers", "store:deal", days(0, 7)));
    assert!(events(&world, cashiers.clone(), &row)[0].contains("joined at store:deal until"));
    assert!(events(&world, set_id("care"), &row)[0].contains("user-group:cashiers at store:deal"));

    world.now = day(8).0;
    let row = world.try_as(Actor::System, Command::Tick { to: day(8) }).row.unwrap();
    let expired = events(&world, cashiers, &row);
    assert!(expired[0].starts_with("joe (user:joe) left at store:deal: expired"), "{expired:?}");
    assert_eq!(expired[1..], ["rule:till expired"]);
}

#[test]
fn the_ends_of_rules_and_loans_are_announced() {
    let mut world = chain();
    world.ok(refund_for_a_week());
    world.ok(loan("lee", "cashiers", "store:york", days(0, 3)));
    let expiring = |credential| {
        let summary = overview(&world.state, &world.viewer(credential), &id("acme"), day(0));
        let items = summary.unwrap().expiring.items.into_iter();
        Vec::from_iter(items.map(|it| format!("{}: {}", it.holder, it.what)))
    };

    let rule = "user-group:cashiers: rule till for refund/issue";
    assert_eq!(expiring("acme-ann"), ["user:lee: membership of Cashiers at york", rule]);
    assert_eq!(expiring("acme-max"), [rule]);

    let notices = notices(&world.state, &world.viewer("acme-ann"), None, day(0), day(7));
    let details = Vec::from_iter(notices.into_iter().flat_map(|it| it.details)).join("\n");
    assert!(details.contains("Expires: rule till") && details.contains("Expires: membership of"));
}

#[test]
fn released_lists_omit_placed_members_and_report_their_sets_at_the_host() {
    let mut world = caring();
    world.ok(loan("joe", "cashiers", "store:nice", days(0, 7)));
    let rows = |of: List| {
        let query =
            ListQuery { org: None, list: of, text: String::new(), anchor: Anchor::Start, limit: 9 };
        list(&world.state, &world.viewer("acme-ann"), &query).items
    };

    let selected = id::<UserSelector>("group:cashiers").list();
    for members in [List::Members { group: id("cashiers") }, selected] {
        assert_eq!(Vec::from_iter(rows(members).iter().map(Item::key)), ["kim", "lee"]);
    }
    assert!(matches!(rows(List::UserGroups)[0], Item::UserGroup { members: 2, .. }));

    let org = world.acme_state();
    let held = whoami(&world.state, &id("acme"), Subject::User("joe")).unwrap();
    assert!(held.groups.is_empty());
    assert_eq!(held.sets[0].places, places(&["store:nice"]));
    assert_eq!(inherited_sets(&world.state, org, &org.users["joe"])[0].places, held.sets[0].places);
}

#[test]
fn a_group_with_only_rules_or_only_placed_members_is_not_empty() {
    let mut world = caring();
    world.ok(staff_group("Auditors"));
    world.ok(rule("audit", "auditors", "refund/audit", &[]));
    world.ok(staff("cashiers", Verb::Set, &[]));
    assert_eq!(flagged(&world, "user_group_empty"), "user-group:cashiers");

    world.ok(loan("joe", "cashiers", "store:nice", days(0, 7)));
    assert_eq!(flagged(&world, "user_group_empty"), "");
}

#[test]
fn lint_finds_ineffective_limits_and_missing_lower_bounds() {
    let mut world = chain();
    world.ok(refund("till", "resource.amount in 0..50"));
    let mut stored = AccessRule::clone(world.acme_state().rules.get("till").unwrap());
    stored.terms.tests = parsed(&["resource.amount <= 50"]);
    world.state.put(&stored.into());

    world.ok(refund("north", "resource.amount in 0..30"));
    world.ok(rule_at("north", &["zone:north"]));
    assert_eq!(flagged(&world, "lower_limit_missing"), "rule:till");
    assert_eq!(flagged(&world, "limit_ineffective"), "rule:north");

    world.ok(rule_except("till", &["zone:north"]));
    assert_eq!(flagged(&world, "limit_ineffective"), "");
}

#[test]
fn lint_finds_missing_hours_and_time_zones_where_a_rule_needs_them() {
    let mut world = chain();
    world.ok(put_stores(PutMode::Create, vec![store_row("hull")]));
    assert_eq!(flagged(&world, "hours_missing") + &flagged(&world, "time_zone_missing"), "");

    world.ok(refund("till", "store is open"));
    world.ok(weekly_hours("zone:north", &["Mon-Sat 08:00-20:00"]));
    world.ok(dated_hours("org", "2025-12-25", &[]));
    assert_eq!(flagged(&world, "hours_missing"), "store:hull store:nice");
    assert_eq!(flagged(&world, "time_zone_missing"), "store:hull");

    world.ok(rule_except("till", &["store:hull"]));
    assert_eq!(flagged(&world, "hours_missing"), "store:nice");
    assert_eq!(flagged(&world, "time_zone_missing"), "");
}
