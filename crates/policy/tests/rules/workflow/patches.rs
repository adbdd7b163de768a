//! An approval applies only the difference that was proposed.

use bailiwick_fixtures::issuers::issuer;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, two_owners};
use bailiwick_fixtures::schedules::{HOUR, at, run};
use bailiwick_fixtures::trials::{end_trial, observe, observe_default};
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::{Class, Grant, Narrow};
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::command::*;
use bailiwick_policy::ids::*;
use bailiwick_policy::limits::PROPOSAL_PLACES_MAX;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::preview::{effective_command, preview};
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_policy::trial::TrialEnd;

const GET: &str = "GET /v2/customers";
const POST: &str = "POST /v2/customers";
const PROFILE: &str = "Member Care/Customer Profile";

fn world() -> World {
    let mut world = two_owners();
    world.ok(create_group("Kiosk", &[("Customer", "Read+Write")]));
    world
}

/// Runs `setup`, proposes a command, and runs `later`. Returns the proposal's ID too.
#[track_caller]
fn pending(setup: &[Command], proposed: Command, later: Command) -> (World, RequestId) {
    let mut world = world();
    for command in setup {
        world.ok(command.clone());
    }
    let proposal = world.proposed("acme-ann", proposed);
    assert!(world.ok(later).changed);
    (world, proposal)
}

/// Asserts that the approval, and its preview, have the effect of the command `expected`.
#[track_caller]
fn assert_merges(setup: &[Command], proposed: Command, later: Command, expected: Command) {
    let (mut world, proposal) = pending(setup, proposed, later);
    let mut direct = world.clone();
    direct.ok(expected);
    direct.ok_as(by("acme-ann"), bailiwick_fixtures::proposals::withdraw(proposal));
    let now = Tick(world.now + 1_000);
    let previewed = preview(&world.state, &by("acme-bob"), &[approve(proposal)], now, false);
    let executed = world.try_as(by("acme-bob"), approve(proposal));
    assert!(executed.row.is_some(), "{:?}", executed.outcome);
    assert!(previewed.changes.iter().eq(executed.changes.iter().filter(|it| !it.is_internal())));
    let (actual, expected) = (content(&world.state), content(&direct.state));
    assert_eq!(actual.len(), expected.len());
    actual.iter().zip(&expected).for_each(|(actual, expected)| assert_eq!(actual, expected));
}

/// Asserts that the approval leaves the policy as the later command left it.
#[track_caller]
fn assert_no_effect(setup: &[Command], proposed: Command, later: Command) {
    assert_merges(setup, proposed, later, default(Some("POS")));
}

#[track_caller]
fn assert_conflicts(setup: &[Command], proposed: Command, later: Command) {
    let (mut world, proposal) = pending(setup, proposed, later);
    let rejection = world.rejection_as(by("acme-bob"), approve(proposal));
    assert_eq!(
        (rejection.code.clone(), rejection.count),
        (RejectionCode::Conflict.into(), 1),
        "{rejection}"
    );
}

fn cell(levels: &str) -> Command {
    edit_group("Kiosk", &[("Customer", levels)])
}

fn only(levels: &str, endpoints: &[&str]) -> Command {
    narrowed("Kiosk", "Customer", levels, Narrow::Only(ids(endpoints)))
}

fn except(endpoints: &[&str]) -> Command {
    narrowed("Kiosk", "Customer", "Read+Write", Narrow::Except(ids(endpoints)))
}

fn ids<T: std::str::FromStr<Err: std::fmt::Debug>>(texts: &[&str]) -> Vec<T> {
    texts.iter().map(|text| id(text)).collect()
}

fn edit_user(row: UserRow) -> Command {
    put_users(PutMode::Edit, vec![row])
}

fn sam() -> UserRow {
    UserRow::new(id("sam"))
}

fn profile(last: &str, mobile: &str) -> Command {
    let profile =
        Profile { last: Some(last.into()), mobile: Some(mobile.into()), ..Profile::default() };
    edit_user(UserRow { profile: Some(profile), ..sam() })
}

#[test]
fn narrowing_a_cell_does_not_restore_a_revoked_level() {
    assert_merges(&[], only("Read+Write", &[GET]), cell("Read"), only("Read", &[GET]));
}

#[test]
fn narrowing_a_removed_cell_does_not_recreate_it() {
    assert_no_effect(&[], only("Read+Write", &[GET]), cell("None"));
}

#[test]
fn a_level_added_to_a_removed_cell_keeps_the_proposed_narrowing() {
    let setup = [only("Read", &[POST])];
    assert_merges(&setup, cell("Read+Write"), cell("None"), only("Write", &[POST]));
}

#[test]
fn narrowings_of_the_same_kind_are_merged_and_others_conflict() {
    let setup = [only("Read", &[GET, POST])];
    assert_merges(&setup, only("Read", &[GET]), only("Read", &[POST]), cell("None"));
    assert_merges(&[], except(&[GET]), except(&[POST]), except(&[GET, POST]));
    assert_conflicts(&[], only("Read+Write", &[GET, POST]), only("Read+Write", &[GET]));
}

#[test]
fn editing_a_phone_number_keeps_the_rest_of_the_profile() {
    let setup = [profile("Old", "1")];
    assert_merges(&setup, profile("Old", "2"), profile("New", "1"), profile("New", "2"));
}

#[test]
fn a_user_row_restores_neither_places_nor_the_type() {
    let row = |user_type, at: &[&str]| edit_user(typed(user_type, user_row("sam", at)));
    assert_merges(
        &[row(UserType::Admin, &["zone:North", "zone:South"])],
        row(UserType::Admin, &["zone:North", "zone:South", "concept:Outlet"]),
        row(UserType::Standard, &["zone:North"]),
        row(UserType::Standard, &["zone:North", "concept:Outlet"]),
    );
}

#[test]
fn the_actions_of_a_permission_set_are_merged() {
    let actions = |actions: &str| edit_set("Tellers", &[(PROFILE, actions)]);
    let setup = [create_set("Tellers", &[(PROFILE, "VE")])];
    assert_merges(&setup, actions("VCE"), actions("V"), actions("VC"));
}

#[test]
fn replaced_scope_lists_are_merged() {
    let control = |scopes: &[&str]| Command::EditControl {
        org: id("acme"),
        control: "orders".into(),
        name: None,
        description: None,
        verb: Verb::Set,
        scopes: ids(scopes),
        audience: None,
    };
    let application = |scopes: &[&str]| Command::EditApplication {
        org: id("acme"),
        application: id("erp"),
        name: None,
        group: Field::Keep,
        scopes: Some(ids(scopes)),
        source: Field::Keep,
        external: None,
    };
    let endpoint = |scopes: &[&str]| {
        let row = endpoint_row("GET", "/v2/webhooks", "");
        put_endpoints(PutMode::Edit, vec![EndpointRow { scopes: Field::To(ids(scopes)), ..row }])
    };
    let (kept, revoked, added) = ("acme.stock", "order.order_manage", "order.order_read");
    for set in [control, application, endpoint] {
        let proposed = set(&[kept, revoked, added]);
        assert_merges(&[set(&[kept, revoked])], proposed, set(&[kept]), set(&[kept, added]));
    }
}

#[test]
fn replaced_assignments_are_merged_by_place() {
    let care = |at: &[&str]| assign("sam", Verb::Set, &[("care", at)]);
    assert_merges(
        &[care(&["store:north-1", "store:north-2"])],
        care(&["store:north-1", "store:north-2", "store:south-1"]),
        care(&["store:north-1"]),
        care(&["store:north-1", "store:south-1"]),
    );
}

#[test]
fn narrowing_a_revoked_place_restores_no_part_of_it() {
    let care = |at: &[&str]| assign("sam", Verb::Set, &[("care", at)]);
    let revoke = assign("sam", Verb::Remove, &[("care", &[])]);
    assert_conflicts(&[care(&["zone:North"])], care(&["store:north-1"]), revoke);

    let at = |places: &[&str]| edit_user(user_row("sam", places));
    assert_conflicts(&[at(&["org"])], at(&["zone:North"]), at(&["store:south-1"]));
}

#[test]
fn a_merge_leaves_no_user_without_a_place() {
    let at = |places: &[&str]| edit_user(user_row("sam", places));
    let setup = [at(&["zone:North", "zone:South"])];
    assert_conflicts(&setup, at(&["zone:North"]), at(&["zone:South"]));
}

#[test]
fn the_size_of_a_patch_is_bounded() {
    let mut world = world();
    let codes: Vec<String> = (0..1_000).map(|n| format!("s{n}")).collect();
    world.ok(stores(&codes.iter().map(String::as_str).collect::<Vec<_>>()));
    let places: Vec<String> = codes.iter().map(|code| format!("store:{code}")).collect();
    let places: Vec<&str> = places.iter().map(String::as_str).collect();
    let users: Vec<String> = (0..=PROPOSAL_PLACES_MAX / 2_000).map(|n| format!("u{n}")).collect();
    let put = |mode, rows| Command::PutUsers { org: id("acme"), mode, rows };
    world.ok(put(PutMode::Create, users.iter().map(|user| user_row(user, &places)).collect()));
    let rename = |users: &[String]| {
        let row = |user: &String| UserRow { name: Some(id("Renamed")), ..UserRow::new(id(user)) };
        propose(put(PutMode::Edit, users.iter().map(row).collect()))
    };
    assert_eq!(world.rejection_as(by("acme-ann"), rename(&users)).code, RejectionCode::TooMany);
    assert!(world.ok_as(by("acme-ann"), rename(&users[1..])).changed);
}

#[test]
fn a_removed_member_is_not_restored() {
    let members = |users: &[&str], not_after: Option<Tick>| Command::AssignMembers {
        org: id("acme"),
        group: "pickers".into(),
        verb: Verb::Set,
        users: ids(users),
        bounds: Bounds { not_before: None, not_after },
        applications: Vec::new(),
    };
    let (setup, removal) = ([members(&["sam"], None)], members(&[], None));
    let proposed = members(&["sam", "sid"], None);
    assert_merges(&setup, proposed, removal.clone(), members(&["sid"], None));
    assert_conflicts(&setup, members(&["sam"], Some(Tick(START * 2))), removal);
}

#[test]
fn a_store_row_keeps_the_fields_that_it_only_repeats() {
    let store = |zone: &str, external: &[&str]| {
        let external_ids = Field::To(external.iter().map(|id| (*id).into()).collect());
        let row = StoreRow { zone: Field::To(id(zone)), external_ids, ..store_row("north-1") };
        put_stores(PutMode::Import, vec![row])
    };
    assert_merges(
        &[store("North", &["z", "y"])],
        store("North", &["z", "y", "x"]),
        store("South", &["z"]),
        store("South", &["z", "x"]),
    );
}

#[test]
fn a_trial_does_not_restore_a_replaced_group() {
    let trial = observe(&["north-1"], "Kiosk");
    assert_merges(&[], trial.clone(), allocate(&["north-1"], Some("Admin")), trial);
    assert_merges(&[], observe_default("Kiosk"), default(Some("Admin")), observe_default("Kiosk"));
}

#[test]
fn the_end_of_a_trial_leaves_a_later_trial_alone() {
    let setup = [observe(&["north-1"], "Kiosk")];
    let later = || observe(&["north-1"], "Instore");
    assert_no_effect(&setup, end_trial(TrialEnd::Enforce, "Kiosk", &[]), later());
    assert_no_effect(&setup, end_trial(TrialEnd::Drop, "Kiosk", &[]), later());

    let allocation = allocate(&["north-1"], Some("Kiosk"));
    assert_merges(&setup, allocation.clone(), later(), allocation);
}

#[test]
fn an_enforcement_omits_stores_that_have_joined_the_trial_since() {
    assert_merges(
        &[observe(&["north-1"], "Kiosk")],
        end_trial(TrialEnd::Enforce, "Kiosk", &[]),
        observe(&["north-2"], "Kiosk"),
        allocate(&["north-1"], Some("Kiosk")),
    );
}

#[test]
fn break_glass_ends_only_where_the_allocation_is_applied() {
    let mut world = world();
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    let proposal = world.proposed("acme-ann", allocate(&["north-1", "north-2"], Some("Kiosk")));
    let (stores, group) = (ids(&["north-1", "north-2"]), "Admin".into());
    let command = Command::BreakGlass { org: id("acme"), stores, group, lasts_ms: 3_600_000 };
    let mut emergency = envelope(request(world.now, 9_999), operator(), world.now, command);
    emergency.reason = Some("outage".into());
    assert!(world.execute(&emergency).row.is_some());
    world.ok_as(by("acme-bob"), approve(proposal));
    for (store, group, is_temporary) in [("north-1", "Admin", true), ("north-2", "Kiosk", false)] {
        assert_eq!(world.store(store).group.as_ref(), Some(&world.group(group).id));
        assert_eq!(world.acme_state().overrides.contains_key(store), is_temporary);
    }
}

#[test]
fn an_issuer_conflicts_only_with_changes_to_itself() {
    let put = |name: &str, leeway_s: u32| Command::PutIssuer {
        org: id("acme"),
        issuer: bailiwick_policy::issuer::Issuer { leeway_s, ..issuer(name) },
    };
    let removal = Command::RemoveIssuer { org: id("acme"), issuer: id("staff") };
    assert_merges(&[], put("staff", 10), put("partners", 10), put("staff", 10));
    assert_conflicts(&[put("staff", 10)], put("staff", 20), put("staff", 5));
    assert_conflicts(&[put("staff", 10)], put("staff", 20), removal);
}

#[test]
fn an_import_does_not_recreate_a_removed_endpoint() {
    let import = |class| endpoints(&[("GET", "/v2/webhooks", "Webhooks", class)]);
    let removal = remove(ObjectId::Endpoint(id("acme"), id("GET /v2/webhooks")));
    assert_conflicts(&[], import(Class::Config), removal);
}

#[test]
fn an_approval_warns_only_if_it_merges() {
    for (later, warnings) in [(cell("Read"), 1), (edit_group("Kiosk", &[("Points", "Read")]), 0)] {
        let (mut world, proposal) = pending(&[], only("Read+Write", &[GET]), later);
        assert_eq!(world.ok_as(by("acme-bob"), approve(proposal)).warnings.len(), warnings);
    }
}

#[test]
fn version_1_stores_and_replays_the_plain_command() {
    let mut world = world().at_version_1();
    let command = only("Read+Write", &[GET]);
    let proposal = world.proposed("acme-ann", command.clone());
    assert_eq!(*world.acme_state().proposals[&proposal].command, command);
    world.ok(cell("Read"));
    world.ok_as(by("acme-bob"), approve(proposal));
    let narrow = Some(Narrow::Only(ids(&[GET])));
    let replayed = Grant { narrow, ..grant("Customer", Class::Data, "Read+Write") };
    assert_eq!(*world.group("Kiosk").grants, [replayed]);
}

#[test]
fn a_version_1_proposal_conflicts_after_the_upgrade_if_its_object_has_changed() {
    let mut world = world().at_version_1();
    let stale = world.proposed("acme-ann", only("Read+Write", &[GET]));
    let unrelated = world.proposed("acme-ann", profile("New", "1"));
    let rename = world.proposed("acme-ann", rename_group("Kiosk", "Booth"));
    world.ok(cell("Read"));
    let mut world = world.raised();
    assert_eq!(world.rejection_as(by("acme-bob"), approve(stale)).code, RejectionCode::Conflict);
    world.ok_as(by("acme-bob"), approve(unrelated));
    world.ok_as(by("acme-bob"), approve(rename));
}

#[test]
fn readers_see_the_command_as_it_was_sent() {
    let mut world = world();
    let command = give("sid", "Care", "zone:South");
    let proposal = world.proposed("acme-ann", command.clone());
    let stored = world.acme_state().proposals[&proposal].clone();
    assert!(stored.patch().is_some());
    assert_eq!(*stored.shown().command, command);
    assert_eq!(*effective_command(&world.state, &approve(proposal)), command);
    let admin = world.viewer("acme-adm");
    assert!(visible(&admin, &world.state, &ObjectId::Proposal(id("acme"), proposal)));
}

#[test]
fn clients_cannot_send_a_patch() {
    let mut world = world();
    let proposal = world.proposed("acme-ann", cell("Read"));
    let patch = Command::clone(&world.acme_state().proposals[&proposal].command);
    let Command::Apply { changes, .. } = &patch else { unreachable!("not a patch: {patch:?}") };
    assert!(matches!(changes[0], Delta { after: Some(Object::Proposal(_)), .. }));
    assert_eq!(world.no(patch.clone()), RejectionCode::WrongKind);
    assert_eq!(world.no(propose(patch)), RejectionCode::WrongKind);
}

#[test]
fn an_approved_schedule_keeps_what_changed_before_its_approval() {
    let mut world = world();
    world.ok(profile("Old", "+4711111111"));
    let renaming = at(world.now + HOUR, profile("New", "+4711111111"));
    let proposal = world.proposed("acme-ann", renaming);
    world.ok(profile("Old", "+4722222222"));

    let approval = world.ok_as(by("acme-bob"), approve(proposal));
    assert!(run(&mut world, ScheduleId(approval.revision.0)).row.is_some());

    let profile = &world.state.orgs["acme"].users["sam"].more().profile;
    assert_eq!(profile.last.as_deref(), Some("New"));
    assert_eq!(profile.mobile.as_deref(), Some("+4722222222"));
}
