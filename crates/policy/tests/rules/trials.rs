//! Trials of access groups change nobody's access, and nothing opens a store that has a group in
//! force (AG-33).

use std::collections::BTreeMap;

use bailiwick_fixtures::app::break_glass;
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::proposals::{approve, propose, two_owners};
use bailiwick_fixtures::schedules::{self, HOUR};
use bailiwick_fixtures::sequences::{self, play, steps};
use bailiwick_fixtures::trials::{end_trial, observe, observe_default};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, AllocationRow, Command, Field, GroupRef};
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Context, Reason, Request, Subject, Verdict};
use bailiwick_policy::explain::{Miss, explain};
use bailiwick_policy::ids::{GroupId, ObjectId, Tick};
use bailiwick_policy::index::{Index, decide};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Delta, Object, Proposal, Store};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::path::example;
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::list::{GroupTrial, Item, item};
use bailiwick_policy::report::overview::{overview, summarize_change};
use bailiwick_policy::report::what_can::what_can;
use bailiwick_policy::selector::select_stores;
use bailiwick_policy::state::State;
use bailiwick_policy::trial::TrialEnd::{Drop, Enforce};
use bailiwick_policy::version::ClusterVersion;
use proptest::prelude::*;

/// POS permits this call, and Lean does not.
const POINTS: &str = "POST /v2/points";
/// Neither permits this one.
const WEBHOOKS: &str = "GET /v2/webhooks";

/// Acme, whose default is POS, with the group `Lean`. Sam administers the stores in the North.
fn world() -> World {
    let mut world = two_owners();
    world.ok(create_group("Lean", &[("Customer", "R")]));
    world
}

/// The verdict on a store's call, and whether it is marked. The index must agree.
#[track_caller]
fn call(world: &World, store: &str, call: &str) -> (Verdict, bool) {
    let (method, path) = call.split_once(' ').expect("a method and a path");
    let request = Request::call("acme", Subject::Store(store), method, path);
    let decision = evaluate::decide(&world.state, &request);
    assert_eq!(decide(&Index::build(&world.state), &request), decision);
    (decision.verdict(), decision.would_deny.is_some())
}

/// A store's own group and its own trial.
fn groups<'a>(world: &'a World, store: &str) -> (Option<&'a str>, Option<&'a str>) {
    let store = world.store(store);
    (store.group.as_ref().map(GroupId::as_str), store.trial.as_ref().map(GroupId::as_str))
}

#[track_caller]
fn assert_warns(world: &mut World, command: Command, text: &str) {
    let warnings = world.ok(command).warnings;
    assert!(warnings.iter().any(|warning| warning.contains(text)), "{warnings:?}");
}

fn selected(world: &World, viewer: &str, selector: &str) -> Vec<String> {
    let stores = select_stores(&world.state, &world.viewer(viewer), &id("acme"), &id(selector));
    stores.expect("a valid selector").iter().map(ToString::to_string).collect()
}

fn row(store: &str, trial: Field<GroupRef>) -> Command {
    let rows = vec![AllocationRow { store: id(store), group: None, trial }];
    Command::PutAllocations { org: id("acme"), rows }
}

/// The change that observing a group made before there were trials.
fn opening(world: &World, store: &str, group: &str) -> Delta {
    let before = world.store(store).clone();
    let after = Store { group: Some(id(group)), observe: true, ..Store::clone(&before) };
    Delta { before: Some(Object::Store(before)), after: Some(Object::Store(after.into())) }
}

#[test]
fn ag_33_a_trial_marks_calls_and_the_group_in_force_decides() {
    let mut world = world();
    world.ok(observe(&["north-1"], "Lean"));
    world.ok(observe(&["north-2"], "Admin"));

    assert_eq!(call(&world, "north-1", POINTS), (Verdict::Permit, true));
    assert_eq!(call(&world, "north-1", "GET /v2/customers"), (Verdict::Permit, false));
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Deny, false));
    assert_eq!(call(&world, "north-2", WEBHOOKS), (Verdict::Deny, false));
    assert_eq!(call(&world, "south-1", POINTS), (Verdict::Permit, false));
    assert!(!world.ok(observe(&["north-1"], "Lean")).changed);
}

#[test]
fn ag_33_the_preview_of_a_trial_has_no_impact_and_no_warning() {
    let world = world();
    let commands = [observe(&["north-1", "north-2"], "Lean"), observe_default("Admin")];
    let previewed = preview(&world.state, &operator(), &commands, Tick(world.now), true);

    assert_eq!(previewed.changes.len(), 3);
    assert!(previewed.impact.is_none(), "{:?}", previewed.impact);
    assert!(previewed.warnings.is_empty(), "{:?}", previewed.warnings);
}

#[test]
fn ag_33_the_trial_of_the_default_applies_to_the_stores_that_inherit() {
    let mut world = world();
    world.ok(allocate(&["north-1"], Some("POS")));
    world.ok(observe(&["north-2"], "Admin"));
    world.ok(observe_default("Lean"));

    assert_eq!(call(&world, "north-1", POINTS), (Verdict::Permit, false));
    assert_eq!(call(&world, "north-2", POINTS), (Verdict::Permit, false), "its own trial wins");
    assert_eq!(call(&world, "south-1", POINTS), (Verdict::Permit, true));
    assert_eq!(call(&world, "south-1", WEBHOOKS), (Verdict::Deny, false));
    assert_warns(&mut world, end_trial(Drop, "Lean", &["south-1"]), "stays on trial");

    world.ok(default(Some("Instore")));
    assert_eq!(world.acme_state().org.default_trial, Some(id("lean")));
    world.ok(default(None));
    assert_eq!(world.acme_state().org.default_trial, None);
}

#[test]
fn ag_33_only_allocating_the_group_on_trial_ends_its_trial() {
    let mut world = world();
    world.ok(observe(&["north-1"], "Lean"));

    world.ok(allocate(&["north-1"], Some("Instore")));
    assert_eq!(groups(&world, "north-1"), (Some("Instore"), Some("lean")));
    world.ok(allocate(&["north-1"], Some("Lean")));
    assert_eq!(groups(&world, "north-1"), (Some("lean"), None));

    world.ok(observe(&["north-1"], "POS"));
    assert_warns(&mut world, observe(&["north-1"], "Lean"), "get no trial");
    assert_eq!(groups(&world, "north-1"), (Some("lean"), Some("POS")));

    world.ok(observe_default("Lean"));
    assert_warns(&mut world, observe_default("POS"), "gets no trial");
    assert_eq!(world.acme_state().org.default_trial, None);
    assert_eq!(call(&world, "north-1", POINTS), (Verdict::Deny, false));
}

#[test]
fn ag_33_a_trial_is_enforced_only_where_it_runs_and_that_can_be_undone() {
    let mut world = world();
    world.ok(observe(&["north-1", "south-1"], "Lean"));

    let enforcement = end_trial(Enforce, "Lean", &["north-1", "north-2"]);
    assert_warns(&mut world.clone(), enforcement.clone(), "they stay as they are: `north-2`");

    let entry = world.ok_row(enforcement);
    assert_eq!(groups(&world, "north-1"), (Some("lean"), None));
    assert_eq!(groups(&world, "north-2"), (None, None));
    assert_eq!(groups(&world, "south-1"), (None, Some("lean")));

    world.ok(undo(&entry));
    assert_eq!(call(&world, "north-1", POINTS), (Verdict::Permit, true));
}

#[test]
fn ag_33_a_trial_ends_everywhere_with_that_of_the_default() {
    for (end, verdict) in [(Enforce, Verdict::Deny), (Drop, Verdict::Permit)] {
        let mut world = world();
        world.ok(allocate(&["north-1", "north-2"], Some("POS")));
        world.ok(observe(&["north-1"], "Lean"));
        world.ok(observe_default("Lean"));

        world.ok(end_trial(end, "Lean", &[]));
        assert_eq!(call(&world, "north-1", POINTS), (verdict, false));
        assert_eq!(call(&world, "south-1", POINTS), (verdict, false));
        assert_eq!(call(&world, "north-2", POINTS), (Verdict::Permit, false));
        assert_warns(&mut world, end_trial(end, "Lean", &[]), "is not on trial");
    }
}

#[test]
fn ag_33_only_a_store_without_any_group_is_opened() {
    let mut world = world();
    world.ok(default(None));
    world.ok(allocate(&["north-2"], Some("POS")));

    assert_warns(&mut world, observe(&["north-1", "north-2"], "Lean"), "will be open");
    assert_eq!(selected(&world, "acme-ann", "trial:open"), ["north-1"]);
    assert_eq!(selected(&world, "acme-ann", "trial:Lean"), ["north-2"]);
    assert!(!world.ok(observe(&["north-1"], "Lean")).changed);

    // Neither a default nor the end of a trial may change its access unasked.
    world.ok(default(Some("POS")));
    assert_warns(&mut world, end_trial(Drop, "Lean", &[]), "stay open");
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Permit, true));

    let entry = world.ok_row(end_trial(Enforce, "Lean", &[]));
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Deny, false));
    world.ok(undo(&entry));
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Permit, true));
}

#[test]
fn ag_33_a_trial_leaves_an_open_store_open() {
    let mut world = world();
    world.ok(allocate(&["north-1"], Some("Lean")));
    world.leave_open(&store_id("north-1"));

    world.ok(observe(&["north-1"], "POS"));
    assert_eq!(call(&world, "north-1", POINTS), (Verdict::Permit, false));
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Permit, true));

    world.ok(end_trial(Enforce, "POS", &[]));
    assert_eq!(call(&world, "north-1", WEBHOOKS), (Verdict::Deny, false));
}

#[test]
fn ag_33_nothing_opens_a_store_that_has_a_group_in_force() {
    let mut world = world();
    world.ok(allocate(&["north-1"], Some("POS")));

    let file = Command::Apply { org: id("acme"), changes: vec![opening(&world, "north-1", "POS")] };
    let of_store = vec![default(None), observe(&["north-2"], "Lean"), default(Some("POS"))];
    let of_default = vec![default(None), observe_default("Lean")];
    for command in [file, compound(of_store, Vec::new()), compound(of_default, Vec::new())] {
        assert_eq!(world.no(command), RejectionCode::WrongKind);
    }

    world.leave_open(&acme());
    let rejection = world.rejection(allocate(&["north-1"], None));
    assert!(rejection.message.contains("the default group is open"), "{rejection}");
}

#[test]
fn ag_33_a_trial_and_break_glass_leave_each_other_alone() {
    let mut world = world();
    world.try_with_reason("acme-ann", break_glass(&["north-1"], "Admin", HOUR));
    world.ok(observe(&["north-1"], "Lean"));
    assert_eq!(groups(&world, "north-1"), (Some("Admin"), Some("lean")));

    world.now += HOUR;
    world.ok_as(Actor::System, Command::Tick { to: Tick(world.now) });
    assert_eq!(groups(&world, "north-1"), (None, Some("lean")));
}

#[test]
fn ag_33_a_row_starts_keeps_or_drops_a_trial() {
    let mut world = world();
    world.ok(row("north-1", Field::To("Lean".into())));
    assert!(!world.ok(row("north-1", Field::Keep)).changed);
    assert_eq!(groups(&world, "north-1"), (None, Some("lean")));

    assert_eq!(world.no(row("north-1", Field::To("Nope".into()))), RejectionCode::GroupUnknown);
    world.ok(row("north-1", Field::Clear));
    assert_eq!(groups(&world, "north-1"), (None, None));
}

#[test]
fn ag_33_a_trial_and_its_enforcement_can_be_scheduled() {
    let mut world = world();
    let start = schedules::schedule(&mut world, "acme-ann", observe(&["north-1"], "Lean"));
    let end = schedules::schedule(&mut world, "acme-ann", end_trial(Enforce, "Lean", &[]));

    schedules::run(&mut world, start);
    assert_eq!(groups(&world, "north-1"), (None, Some("lean")));
    schedules::run(&mut world, end);
    assert_eq!(groups(&world, "north-1"), (Some("lean"), None));
}

#[test]
fn ag_33_a_proposal_of_an_older_release_starts_a_trial() {
    let mut world = world();
    let proposal = world.proposed("acme-ann", observe(&["north-1"], "Lean"));
    let stored = &world.acme_state().proposals[&proposal];
    let plain = Proposal { command: stored.requested().clone(), ..Proposal::clone(stored) };
    let older = plain.with_patch(vec![opening(&world, "north-1", "lean")]);
    world.state.put(&Object::Proposal(older.into()));
    world.ok(allocate(&["north-1"], Some("Instore")));

    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(groups(&world, "north-1"), (Some("Instore"), Some("lean")));
    assert!(!world.store("north-1").observe);
}

#[test]
fn ag_33_an_admin_tries_and_enforces_only_at_their_stores() {
    let mut world = world();
    let sam = || by("acme-sam");
    let foreign = world.ok_row(observe(&["south-1"], "Lean"));

    let own = world.try_as(sam(), observe(&["north-1"], "Lean")).row.expect("it is accepted");
    world.ok_as(sam(), undo(&own));
    world.ok_as(sam(), observe(&["north-1"], "Lean"));
    world.ok_as(sam(), end_trial(Enforce, "Lean", &["north-1"]));

    for command in [
        observe(&["south-1"], "Admin"),
        observe_default("Lean"),
        end_trial(Drop, "Lean", &["south-1"]),
        end_trial(Enforce, "Lean", &[]),
        undo(&foreign),
    ] {
        world.rejection_as(sam(), command);
    }
    assert_eq!(groups(&world, "south-1"), (None, Some("lean")));
}

#[test]
fn ag_27_a_group_on_trial_can_be_renamed_but_not_deactivated() {
    for trial in [observe(&["north-1"], "Lean"), observe_default("Lean")] {
        let mut world = world();
        world.ok(trial.clone());
        world.ok(rename_group("Lean", "Slim"));
        assert_eq!(world.no(deactivate("Slim")), RejectionCode::GroupAllocated);

        world.ok(end_trial(Drop, "Slim", &[]));
        world.ok(rename_group("Slim", "Lean"));
        world.ok(deactivate("Lean"));
        assert_eq!(world.no(trial), RejectionCode::GroupInactive);
    }
}

#[test]
fn ag_33_a_trial_needs_cluster_version_6() {
    let mut world = world();
    world.state.cluster_version = ClusterVersion::V5;

    for command in [
        observe(&["north-1"], "Lean"),
        observe_default("Lean"),
        propose(observe(&["north-1"], "Lean")),
        propose(end_trial(Drop, "Lean", &[])),
        propose(row("north-1", Field::Clear)),
    ] {
        assert_eq!(world.no(command), RejectionCode::VersionRequired);
    }
}

#[test]
fn ag_33_version_1_replays_observing_as_opening() {
    let mut world = world().at_version_1();
    world.ok(observe(&["north-1"], "Lean"));
    world.ok(observe_default("Lean"));

    assert_eq!(groups(&world, "north-1"), (Some("lean"), None));
    assert!(world.store("north-1").observe && world.acme_state().org.default_observe);
}

#[test]
fn ag_33_an_explanation_names_the_trial_and_access_reports_ignore_it() {
    let mut world = world();
    world.ok(observe(&["north-1"], "Lean"));
    let store = Subject::Store("north-1");

    let explanation = explain(&world.state, &Request::call("acme", store, "POST", "/v2/points"));
    assert_eq!(explanation.would_deny, Some(Reason::ResourceNone));
    assert!(explanation.sentence.starts_with("permitted, but the trial would deny"));
    assert!(explanation.sentence.contains("group `Lean`"), "{}", explanation.sentence);
    assert!(matches!(explanation.miss, Some(Miss::Cell { group, .. }) if group.as_str() == "lean"));

    let index = Index::build(&world.state);
    let can = |store| what_can(&world.state, &index, "acme", store, Context::default());
    assert_eq!(can(store), can(Subject::Store("north-2")));
}

#[test]
fn ag_33_a_viewer_counts_and_selects_only_the_trials_of_their_stores() {
    let mut world = world();
    world.ok(observe(&["north-2"], "Instore"));
    world.ok(observe_default("Lean"));

    for (credential, stores) in [("acme-ann", 2), ("acme-sam", 1)] {
        let viewer = world.viewer(credential);
        let lean = item(&world.state, &viewer, &ObjectId::Group(id("acme"), id("lean")));
        let expected = GroupTrial { stores, open: 0, default: true };
        assert!(matches!(lean, Some(Item::Group { trial, .. }) if trial == expected), "{lean:?}");

        let home = overview(&world.state, &viewer, &id("acme"), Tick(world.now)).expect("visible");
        assert_eq!((home.trials.total, home.stores.observed), (2, 0));
    }
    assert_eq!(selected(&world, "acme-sam", "trial:*"), ["north-1", "north-2"]);
    assert_eq!(selected(&world, "acme-ann", "!trial:lean"), ["north-2"]);
}

#[test]
fn ag_33_the_audit_log_words_a_trial() {
    let mut world = world();
    for (command, expected) in [
        (observe(&["north-1", "north-2"], "Lean"), "put Lean on trial at 2 stores"),
        (end_trial(Drop, "Lean", &[]), "dropped the trial of Lean at 2 stores"),
        (observe_default("Lean"), "put Lean on trial as the default of"),
    ] {
        let entry = world.ok_row(command);
        let summary = summarize_change(&world.state, &world.viewer("acme-ann"), &id("acme"), entry);
        let action = summary.expect("visible").action;
        assert!(action.starts_with(expected), "{action}");
    }
}

/// Whether a command asks only to start or to drop a trial.
fn only_observes(command: &Command) -> bool {
    match Mutation::from(command) {
        Mutation::Basic(
            Command::Allocate { group, observe, .. } | Command::SetDefault { group, observe, .. },
        ) => observe && group.is_some(),
        Mutation::EndTrial { request, .. } => request.end == Drop,
        _other => false,
    }
}

/// The reason for each store's call of each endpoint.
fn reasons(state: &State) -> BTreeMap<String, Reason> {
    let mut all = BTreeMap::new();
    for (code, org) in &state.orgs {
        for store in org.stores.keys() {
            for endpoint in org.endpoints.keys() {
                let (method, template) = endpoint.as_str().split_once(' ').expect("two parts");
                let path = example(template, "7");
                let request =
                    Request::call(code.as_str(), Subject::Store(store.as_str()), method, &path);
                let reason = evaluate::decide(state, &request).reason;
                all.insert(format!("{code} {store} {endpoint}"), reason);
            }
        }
    }
    all
}

proptest! {
    #[test]
    fn ag_33_starting_or_dropping_a_trial_changes_no_decision(steps in steps(40)) {
        let mut world = sequences::world();
        for step in &steps {
            let before = world.state.clone();
            play(&mut world, step);
            if !only_observes(&step.command) {
                continue;
            }

            let after = reasons(&world.state);
            for (call, reason) in reasons(&before) {
                let is_unchanged = after.get(&call) == Some(&reason);
                prop_assert!(is_unchanged || reason == Reason::NoAccessGroup, "{}: {:?}", call, step);
            }
        }
    }
}
