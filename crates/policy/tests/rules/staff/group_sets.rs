//! Permission sets of user groups: what members inherit, and what makes the sets valid.

use bailiwick_fixtures::group_sets::{
    at, carry, enter, group_id, group_sets, leave, members, until,
};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::decide::request::{Reason, Subject};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::GROUP_SETS_MAX;
use bailiwick_policy::object::{Audience, Designation};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::PlaceLevel;
use bailiwick_policy::report::inherited::inherited_sets;
use bailiwick_policy::whoami::whoami;

pub const PROFILE: &str = "Member Care/Customer Profile:edit";

/// The group's sets, each as `SET PLACE…`.
fn stored(world: &World) -> Vec<String> {
    let sets = world.acme_state().attachments.group_sets(&id("nobody")).iter();
    sets.map(|grant| {
        grant.places.iter().fold(grant.set.to_string(), |text, place| format!("{text} {place}"))
    })
    .collect()
}

fn reason(world: &World, user: &str, place: &str) -> Reason {
    may(world, user, PROFILE, place).reason
}

#[test]
fn um_25_members_hold_the_sets_within_their_own_places_until_they_leave() {
    let mut world = two_owners();
    world.ok(carry("Care", "org"));
    assert_eq!(reason(&world, "sam", "store:north-1"), Reason::PermissionMissing);
    world.ok(enter("sam"));
    assert_eq!(reason(&world, "sam", "store:north-1"), Reason::PermitSet);
    assert_eq!(reason(&world, "sam", "store:south-1"), Reason::OutOfScope);

    let (state, org) = (&world.state, world.acme_state());
    let sam = &org.users["sam"];
    assert!(sam.more().sets.iter().all(|grant| grant.set.as_str() != "care"));
    let held = whoami(state, &id("acme"), Subject::User("sam")).unwrap();
    assert_eq!(Vec::from_iter(held.sets.iter().map(|set| set.set.as_str())), ["desk", "care"]);
    let inherited = inherited_sets(state, org, sam);
    assert_eq!(inherited.len(), 1);
    assert_eq!(inherited[0].group.as_str(), "nobody");
    assert_eq!(inherited[0].places, places(&["zone:North"]));

    let warnings = world.ok(assign("sam", Verb::Remove, &[("Care", &[])])).warnings;
    assert!(warnings[0].contains("through user group `nobody`"), "{warnings:?}");
    world.ok(leave("sam"));
    assert_eq!(reason(&world, "sam", "store:north-1"), Reason::PermissionMissing);
}

#[test]
fn um_25_access_ends_with_the_membership_or_the_assignment_whichever_is_first() {
    for assignment_ends_first in [true, false] {
        let mut world = two_owners();
        let (early, late) = (world.now + 60_000, world.now + 120_000);
        let (set, member) = if assignment_ends_first { (early, late) } else { (late, early) };
        let timed = Assign { bounds: until(set), ..at("Care", &["org"]) };
        world.ok(group_sets("nobody", Verb::Add, vec![timed]));
        world.ok(members(Verb::Add, "sam", until(member)));
        assert_eq!(world.state.next_flip(), Some(Tick(early)));
        assert_eq!(reason(&world, "sam", "store:north-1"), Reason::PermitSet);
        world.now = early;
        world.ok_as(bailiwick_policy::command::Actor::System, Command::Tick { to: Tick(early) });
        assert_eq!(reason(&world, "sam", "store:north-1"), Reason::PermissionMissing);
    }
}

#[test]
fn um_25_sets_are_added_removed_replaced_and_undone() {
    let mut world = two_owners();
    let before = content(&world.state);
    world.ok(carry("Care", "store:north-1"));
    world.ok(carry("Care", "zone:South"));
    assert!(!world.ok(carry("Care", "zone:South")).changed);
    let removal = group_sets("nobody", Verb::Remove, vec![at("Care", &["zone:North"])]);
    let removal = world.ok_row(removal);
    assert_eq!(&*removal.command, "user-group sets");
    assert_eq!(stored(&world), ["care zone:South"]);
    world.ok(undo(&removal));
    assert_eq!(stored(&world), ["care zone:South store:north-1"]);
    world.ok(group_sets("nobody", Verb::Set, vec![at("Desk", &["org"])]));
    assert_eq!(stored(&world), ["desk org"]);
    world.ok(group_sets("nobody", Verb::Set, Vec::new()));
    assert_eq!(content(&world.state), before);
}

#[test]
fn um_26_invalid_assignments_are_rejected() {
    let mut world = two_owners();
    world.ok(Command::CreateUserGroup {
        org: id("acme"),
        name: id("Buyers"),
        description: "".into(),
        audience: Audience::Customer,
    });
    let add = |group, assign| group_sets(group, Verb::Add, vec![assign]);
    let ended = Assign { bounds: until(START), ..at("Care", &["org"]) };
    for (command, code) in [
        (add("Buyers", at("Care", &["org"])), "audience_mismatch"),
        (add("Absent", at("Care", &["org"])), "user_group_unknown"),
        (add("nobody", at("Care", &[])), "place_required"),
        (add("nobody", ended), "bounds_invalid"),
        (carry("Absent", "org"), "set_unknown"),
        (carry("Care", "zone:Absent"), "zone_unknown"),
        (group_sets("nobody", Verb::Add, Vec::new()), "nothing_named"),
    ] {
        assert_eq!(world.rejection(command).code_name(), code);
    }

    let mut many = Vec::new();
    for number in 0..=GROUP_SETS_MAX {
        let name = format!("Set {number}");
        world.ok(create_set(&name, CARE));
        many.push(at(&name, &["org"]));
    }
    assert_eq!(world.no(group_sets("nobody", Verb::Set, many.clone())), RejectionCode::TooMany);
    world.ok(group_sets("nobody", Verb::Set, many[1..].to_vec()));
}

#[test]
fn um_26_a_group_never_has_a_set_that_is_reserved_for_admins() {
    let mut world = two_owners();
    let reserved = [("Administration/Users", "V")];
    world.ok(create_set("People", &reserved));
    assert_eq!(world.no(carry("People", "org")), RejectionCode::PermissionUnavailable);
    world.ok(carry("Care", "org"));
    assert_eq!(world.no(edit_set("Care", &reserved)), RejectionCode::PermissionUnavailable);
}

#[test]
fn um_26_a_designation_limits_inherited_sets_whichever_changes_last() {
    let designation = Designation { name: "Store manager".into(), level: PlaceLevel::Store };
    let row = UserRow { designation: Field::To(designation), ..UserRow::new(id("sid")) };
    let steps = [put_users(PutMode::Edit, vec![row]), enter("sid"), carry("Care", "zone:South")];
    for last in 0..steps.len() {
        let mut world = two_owners();
        for (_, step) in steps.iter().enumerate().filter(|(index, _)| *index != last) {
            world.ok(step.clone());
        }
        assert_eq!(world.no(steps[last].clone()), RejectionCode::LevelMismatch, "{last}");
    }
}

#[test]
fn um_26_what_a_group_uses_is_removed_only_by_force() {
    let mut world = two_owners();
    world.ok(create_set("Spare", CARE));
    world.ok(carry("Spare", "org"));
    world.ok(carry("Care", "zone:North-a"));
    world.ok(carry("Desk", "zone:North-a"));
    world.ok(carry("Desk", "zone:South"));
    for (target, code) in [
        (set_id("spare"), RejectionCode::SetAssigned),
        (zone_id("North-a"), RejectionCode::ZoneInUse),
    ] {
        let rejection = world.rejection(remove(target.clone()));
        assert_eq!((rejection.code, &*rejection.examples[0]), (code.into(), "user-group:nobody"));
        world.ok(forced(target));
    }
    assert_eq!(stored(&world), ["desk zone:South"]);

    let removal = world.ok_row(remove(group_id()));
    assert!(stored(&world).is_empty());
    world.ok(undo(&removal));
    assert_eq!(stored(&world), ["desk zone:South"]);
}

#[test]
fn um_25_an_approval_keeps_later_changes_of_the_sets() {
    let mut world = two_owners();
    world.ok(carry("Care", "zone:North"));
    let wanted = vec![at("Care", &["zone:North"]), at("Desk", &["zone:North"])];
    let proposal = world.proposed("acme-ann", group_sets("nobody", Verb::Set, wanted));
    world.ok(group_sets("nobody", Verb::Remove, vec![at("Care", &[])]));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(stored(&world), ["desk zone:North"]);
}
