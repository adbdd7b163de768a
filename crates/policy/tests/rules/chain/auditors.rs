//! An auditor reads everything and changes nothing (UM-3).

use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{assign, create_set, edit_set, give, typed};
use bailiwick_fixtures::proposals::{approve, decline, propose, withdraw};
use bailiwick_fixtures::schedules::{self, HOUR};
use bailiwick_fixtures::sequences;
use bailiwick_policy::authority::rights::AdminModule;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::decide::request::Verdict;
use bailiwick_policy::object::{CredentialKind, Delta, Object, UserType};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::permission::Action;
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use itertools::iproduct;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::sequences::{WORLD, command};
use super::*;

fn reading() -> Command {
    create_set("Reading", &AdminModule::ALL.map(|it| (it.module(), "V")))
}

/// Creates a standard user, whose credential is `acme-ID`.
pub(super) fn add_user(world: &mut World, user: &str, place: &str) {
    let kind = CredentialKind::User { org: id("acme"), user: id(user) };

    world.ok(put_users(PutMode::Create, vec![user_row(user, &[place])]));
    world.ok(credential(&format!("acme-{user}"), kind, 90));
}

fn with_auditor(place: &str) -> World {
    let mut world = WORLD.clone();
    add_user(&mut world, "aud", place);
    world.ok(reading());
    world.ok_as(by("acme-ann"), give("aud", "Reading", place));
    world
}

fn reads_all(world: &World) -> bool {
    world.viewer("acme-aud").reads_all(&world.state, "acme")
}

#[test]
fn a_state_below_version_4_has_no_auditors() {
    let mut world = with_auditor("org");

    for version in 1..=5 {
        world.state.cluster_version = ClusterVersion(version);
        assert_eq!(reads_all(&world), version >= 4, "version {version}");
    }
}

#[test]
fn um_3_an_auditor_needs_view_on_every_sub_module_everywhere() {
    let world = with_auditor("org");
    assert!(reads_all(&world));
    assert!(!reads_all(&with_auditor("zone:north")));

    for sub_module in AdminModule::ALL {
        let mut world = world.clone();
        world.ok(edit_set("Reading", &[(sub_module.module(), "-")]));
        assert!(!reads_all(&world), "{sub_module:?}");
    }
}

#[test]
fn um_3_a_standard_user_holds_only_view_on_people_and_only_directly() {
    let mut world = with_auditor("org");

    let widened = edit_set("Reading", &[("Administration/Users", "VD")]);
    assert_eq!(world.no(widened), RejectionCode::PermissionUnavailable);

    let through_group = group_sets("cashiers", Verb::Add, vec![at("reading", &["org"])]);
    assert_eq!(world.no(through_group), RejectionCode::PermissionUnavailable);
}

#[test]
fn um_3_only_an_owner_appoints_an_auditor_or_extends_their_places() {
    let mut world = with_auditor("store:york");
    world.ok(give("nor", "Reading", "zone:north"));
    world.ok(assign("aud", Verb::Set, &[("Reading", &["zone:north"])]));

    let extension = bailiwick_fixtures::reassignment::relocate("aud", "store:york", "store:deal");
    for change in [give("kim", "Reading", "store:york"), extension] {
        assert_eq!(world.rejection_code("acme-nor", change.clone()), RejectionCode::OwnerOnly);
        world.clone().ok_as(by("acme-ann"), change);
    }

    world.ok_as(by("acme-nor"), assign("aud", Verb::Remove, &[("Reading", &[])]));
}

fn any_command() -> impl Strategy<Value = Command> {
    prop_oneof![2 => command(), 1 => sequences::command()]
}

/// Lets an owner make, propose or schedule each command. Returns the commands that act on the
/// results: undos, decisions and cancellations.
fn follow_ups(world: &mut World, commands: Vec<Command>) -> Vec<Command> {
    let mut found = Vec::new();
    for (number, command) in commands.into_iter().enumerate() {
        let (command, is_scheduled) = match number % 3 {
            0 => (schedules::at(world.now + HOUR, command), true),
            1 => (propose(command), false),
            _ => (command, false),
        };

        let Some(row) = world.try_as(by("acme-ann"), command).row else { continue };
        found.push(undo(&row));
        found.extend(is_scheduled.then(|| schedules::cancel(ScheduleId(row.revision.0))));
    }

    let proposals = world.acme_state().proposals.keys();
    found.extend(proposals.flat_map(|it| [approve(*it), decline(*it), withdraw(*it)]));
    found
}

/// Commands that would make an auditor, which version 1 rejects.
fn auditing() -> impl Strategy<Value = Command> {
    let reserved = select(&["Administration/Users", "Administration/Audit"][..]);
    let user = || select(&["kim", "max", "ray"][..]);
    let user_type = select(&[UserType::Standard, UserType::Admin][..]);

    prop_oneof![
        (user(), select(&["Reading", "Desk"][..])).prop_map(|(user, set)| give(user, set, "org")),
        reserved.prop_map(|module| edit_set("Desk", &[(module, "V")])),
        (user(), user_type).prop_map(|(user, user_type)| {
            put_users(PutMode::Edit, vec![typed(user_type, user_row(user, &["org"]))])
        }),
    ]
}

/// The platform adds View on all of Administration to a standard set that `ray` holds.
fn add_dormant_grants(world: &mut World) {
    world.ok(give("ray", "Membercare Explore", "org"));

    let mut platform = (*world.state.platform).clone();
    let set = platform.sets.iter_mut().find(|it| it.id.as_str() == "membercare-explore");
    set.expect("a standard set").grants = world.acme_state().sets["reading"].grants.to_vec();
    world.state.put(&Object::Platform(platform.into()));
}

/// Every administrative right of the users who can sign in.
fn rights(world: &World) -> Vec<String> {
    let at = places(&["org", "zone:north", "store:york"]);
    let mut held = Vec::new();

    for user in ["max", "nor", "ray"] {
        let viewer = world.viewer(&format!("acme-{user}"));
        let Some(rights) = viewer.admin_rights(&world.state) else { continue };

        for (sub_module, action, place) in iproduct!(AdminModule::ALL, Action::ALL, &at) {
            if rights.holds(sub_module, action, place) {
                held.push(format!("{user} {sub_module:?} {action} {place}"));
            }
        }
    }
    held
}

fn decisions(world: &World) -> Vec<Verdict> {
    let permissions = AdminModule::ALL.map(|it| format!("{}:view", it.module()));
    let cases = iproduct!(["kim", "max", "ray"], &permissions, ["org", "store:york"]);

    let decide = |(user, permission, place): (_, &String, _)| {
        bailiwick_fixtures::people::may(world, user, permission, place).verdict()
    };
    cases.map(decide).collect()
}

fn seen_by(world: &World, credential: &str, state: &State) -> Vec<ObjectId> {
    let viewer = world.viewer(credential);
    let ids = content(state).into_iter().map(|object| object.id());

    ids.filter(|id| visible(&viewer, state, id)).collect()
}

proptest! {
    #[test]
    fn view_permissions_authorize_no_change(
        earlier in vec(any_command(), 0..12),
        attempts in vec(any_command(), 8),
    ) {
        let mut world = with_auditor("org");
        let follow_ups = follow_ups(&mut world, earlier);
        let state = &world.state;
        prop_assert_eq!(seen_by(&world, "acme-aud", state), seen_by(&world, "acme-ann", state));

        let scheduled = attempts.iter().map(|it| schedules::at(world.now + HOUR, it.clone()));
        for attempt in scheduled.chain(attempts.iter().cloned()).chain(follow_ups) {
            let executed = world.clone().try_with_reason("acme-aud", attempt.clone());
            let changes: Vec<Delta> = executed.changes;
            prop_assert!(changes.is_empty(), "{attempt:?} changed {changes:?}");
        }
    }

    #[test]
    fn the_raise_from_version_1_changes_no_decision_and_no_right(
        earlier in vec(prop_oneof![auditing(), sequences::command()], 0..12),
    ) {
        let mut old = chain().at_version_1();
        old.ok(reading());
        old.ok(create_set("Desk", bailiwick_fixtures::people::DESK));
        add_user(&mut old, "ray", "org");
        add_dormant_grants(&mut old);
        for command in earlier {
            old.try_as(by("acme-ann"), command);
        }

        let new = old.clone().raised();
        prop_assert_eq!(rights(&old), rights(&new));
        prop_assert_eq!(decisions(&old), decisions(&new));
    }
}
