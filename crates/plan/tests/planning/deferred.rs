//! What proposals and schedules have in common: they keep their meaning, and depend on the
//! continued trust in their authors and approvers.

use bailiwick_fixtures::ac::rename_user_group;
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::chain::{end_loan, loan};
use bailiwick_fixtures::group_sets;
use bailiwick_fixtures::group_sets::group_sets;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, require_approval, two_owners};
use bailiwick_fixtures::schedules::{
    HOUR, at, cancel, close, rejection_of_run, run, schedule, stored,
};
use bailiwick_fixtures::sign_ins::{end, node};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::*;
use bailiwick_model::ids::{Revision, Tick};
use bailiwick_model::intent::Intent;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{
    AttachmentEdit, AttachmentKind, AttachmentValue, CredentialKind, Delta, RecordId, UserType,
};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::place::Bounds;
use bailiwick_model::schedule::{ScheduleId, ScheduleStatus};
use bailiwick_plan::targets;

use crate::sign_ins::{sign_in, with_issuer};

/// Schedules a command of `ann` with the approval of `bob`.
fn approved(world: &mut World, command: Command) -> ScheduleId {
    let proposal = world.proposed("acme-ann", at(world.now + HOUR, command));
    ScheduleId(world.ok_as(by("acme-bob"), approve(proposal)).revision.0)
}

/// A change that `sam` may make, and that gives access.
fn upgrade(store: &str) -> Command {
    allocate(&[store], Some("Admin"))
}

#[track_caller]
fn assert_names(done: &Done, work: &str) {
    let names_it = |warning: &str| warning.contains("voids") && warning.contains(work);
    assert!(done.warnings.iter().any(|it| names_it(it)), "{work} in {:?}", done.warnings);
}

#[test]
fn pending_work_does_not_follow_a_name_to_another_group() {
    let mut world = two_owners();
    world.ok(rename_user_group("pickers", "Leads"));
    let grant = |group| group_sets(group, Verb::Add, vec![group_sets::at("Care", &["zone:North"])]);
    let by_name = schedule(&mut world, "acme-ann", grant("Leads"));
    let by_id = schedule(&mut world, "acme-ann", grant("pickers"));
    let proposal = world.proposed("acme-ann", at(world.now + HOUR, grant("Leads")));

    assert_names(&world.ok(rename_user_group("pickers", "Former")), &format!("schedule:{by_name}"));
    world.ok(rename_user_group("nobody", "Leads"));
    assert_eq!(world.rejection_as(by("acme-bob"), approve(proposal)).code, RejectionCode::Conflict);
    assert_eq!(rejection_of_run(&mut world, by_name), "conflict");
    assert!(run(&mut world, by_id).row.is_some());
    let sets = AttachmentKind::PermissionSets.id(&id("acme"), &group_sets::group_id());
    assert_eq!(world.state.get(&sets), None);
}

#[test]
fn a_schedule_applies_only_its_difference() {
    let mut world = two_owners();
    world.ok(create_group("Kiosk", &[("Customer", "Read")]));
    let wanted = edit_group("Kiosk", &[("Customer", "Read"), ("Points", "Read")]);
    let id = schedule(&mut world, "acme-ann", wanted);
    world.ok(edit_group("Kiosk", &[("Customer", "None")]));
    run(&mut world, id);
    assert_eq!(*world.group("Kiosk").grants, data(&[("Points", "Read")]));
}

#[test]
fn a_schedule_can_reverse_an_earlier_one() {
    let mut world = two_owners();
    world.ok(allocate(&["north-2"], Some("Old")));
    let holiday = schedule(&mut world, "acme-ann", allocate(&["north-1"], Some("Admin")));
    let done = world.ok(at(world.now + 2 * HOUR, allocate(&["north-1", "north-2"], None)));
    assert!(done.warnings.iter().any(|it| it.contains("store:north-1")), "{:?}", done.warnings);
    run(&mut world, holiday);
    assert!(world.store("north-1").group.is_some());
    run(&mut world, ScheduleId(done.revision.0));
    assert!(["north-1", "north-2"].iter().all(|store| world.store(store).group.is_none()));
}

#[test]
fn a_reversal_covers_an_object_that_it_also_changes_today() {
    for is_cancelled in [false, true] {
        let mut world = two_owners();
        world.ok(create_group("Kiosk", &[("Customer", "Read")]));
        let holiday = schedule(&mut world, "acme-ann", edit_group("Kiosk", &[("Points", "Read")]));
        let back = edit_group("Kiosk", &[("Customer", "None"), ("Points", "None")]);
        let back = ScheduleId(world.ok(at(world.now + 2 * HOUR, back)).revision.0);
        world.ok(edit_group("Kiosk", &[("Store", "Read")]));
        if is_cancelled {
            world.ok(cancel(holiday));
        }
        assert_eq!(run(&mut world, holiday).row.is_none(), is_cancelled);
        run(&mut world, back);
        assert_eq!(*world.group("Kiosk").grants, data(&[("Store", "Read")]));
    }
}

#[test]
fn a_reversal_is_refused_until_there_is_something_to_reverse() {
    let mut world = two_owners();
    let back = at(world.now + 2 * HOUR, allocate(&["north-1"], None));
    for command in [back.clone(), propose(back.clone())] {
        assert_eq!(world.no(command), RejectionCode::NothingNamed);
    }

    schedule(&mut world, "acme-ann", upgrade("north-1"));
    assert!(world.ok(back).changed);
}

#[test]
fn an_import_without_effect_can_be_scheduled() {
    let mut world = two_owners();
    let done = world.ok(at(world.now + HOUR, zones(&[("South", "")])));
    assert!(done.warnings[0].contains("would change nothing"), "{:?}", done.warnings);
}

#[test]
fn a_revocation_without_effect_today_removes_what_is_granted_later() {
    let leave = || group_sets::leave("sam");
    for revocation in [leave(), compound(vec![leave()], Vec::new())] {
        let mut world = two_owners();
        let id = schedule(&mut world, "acme-ann", revocation);
        world.ok(group_sets::enter("sam"));

        run(&mut world, id);
        assert_eq!(world.acme_state().users["sam"].more().groups, []);
    }
}

#[test]
fn a_scheduled_revocation_runs_whatever_becomes_of_its_author_and_approver() {
    let losses = |user: &str| {
        let credential = format!("acme-{user}");
        let demotion = retyped(user, UserType::Standard);
        [revoke(&credential), suspend(user_id(user)), remove(user_id(user)), demotion]
    };
    let mut start = two_owners();
    start.ok(put_users(PutMode::Edit, vec![user_row("ann", &["store:south-1"])]));
    start.ok(put_users(PutMode::Edit, vec![user_row("bob", &["store:south-1"])]));
    start.ok(group_sets::enter("sam"));
    start.ok(loan("sam", "keepers", "store:south-1", Bounds::ALWAYS));

    for revocation in [
        suspend(user_id("sam")),
        close("north-1"),
        group_sets::leave("sam"),
        end_loan("sam", "keepers", "store:south-1"),
        assign("sam", Verb::Remove, &[("Desk", &[])]),
        compound(vec![group_sets::leave("sam"), suspend(user_id("sam"))], Vec::new()),
    ] {
        for loss in losses("ann").into_iter().chain(losses("bob")) {
            let mut world = start.clone();
            let id = approved(&mut world, revocation.clone());
            let warnings = world.ok(loss).warnings;
            assert!(warnings.iter().all(|it| !it.contains("voids")), "{warnings:?}");

            let mut direct = world.clone();
            let expected = direct.ok_row(revocation.clone()).changes;
            let row = run(&mut world, id).row.expect("an audit entry");
            for id in expected.iter().filter_map(Delta::id) {
                assert!(row.changes.iter().any(|it| it.id().as_ref() == Some(&id)), "{id}");
            }
            assert_eq!(&*row.actor_label, "user:ann");
        }
    }
}

#[test]
fn a_leavers_revocations_are_named_and_stay_theirs() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-nor", suspend(user_id("sam")));

    let warnings = world.ok(suspend(user_id("nor"))).warnings;
    let still_runs = format!("still run unless they are cancelled: `schedule:{id}`");
    assert!(warnings.iter().any(|it| it.ends_with(&still_runs)), "{warnings:?}");

    run(&mut world, id);
    let sam = &world.acme_state().users["sam"];
    assert_eq!((sam.active, &*sam.meta.updated_by), (false, "user:nor"));
}

#[test]
fn a_scheduled_removal_becomes_a_suspension_if_its_author_is_distrusted() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-nor", remove(user_id("sam")));
    world.ok(revoke("acme-nor"));
    assert!(world.acme_state().users["sam"].active);

    run(&mut world, id);
    assert!(!world.acme_state().users["sam"].active);
}

#[test]
fn a_dismissal_voids_a_planned_return_from_leave() {
    let sam = || user_id("sam");
    let mut planned = two_owners();
    let leave = schedule(&mut planned, "acme-ann", suspend(sam()));
    let end = ScheduleId(planned.ok(at(planned.now + 9 * HOUR, resume(sam()))).revision.0);
    let mut on_leave = planned.clone();
    run(&mut on_leave, leave);
    assert_eq!(stored(&on_leave, end).status, ScheduleStatus::Pending);

    for world in [&planned, &on_leave] {
        for dismissal in [suspend(sam()), compound(vec![suspend(sam())], Vec::new())] {
            let mut world = world.clone();
            assert_names(&world.ok(dismissal), &format!("schedule:{end}"));
            assert_eq!(stored(&world, end).status, ScheduleStatus::Failed);
        }
    }

    let dismissal = schedule(&mut on_leave, "acme-ann", suspend(sam()));
    run(&mut on_leave, dismissal);
    assert_eq!(stored(&on_leave, end).status, ScheduleStatus::Failed);
}

#[test]
fn a_deferred_change_names_the_later_work_that_it_would_void() {
    let mut world = two_owners();
    let work = schedule(&mut world, "acme-sam", upgrade("north-1"));
    let (name, removal) = (format!("schedule:{work}"), || suspend(user_id("sam")));
    assert_names(&world.ok(at(world.now + HOUR / 2, removal())), &name);
    assert_names(&world.ok(propose(removal())), &name);
    assert_eq!(
        world.ok(at(world.now + 2 * HOUR, removal())).warnings.iter().find(|it| it.contains(&name)),
        None
    );
}

#[test]
fn revocation_suspension_and_removal_fail_pending_work_and_name_it() {
    for loss in [revoke("acme-sam"), suspend(user_id("sam")), remove(user_id("sam"))] {
        let mut world = two_owners();
        let id = schedule(&mut world, "acme-sam", upgrade("north-1"));
        let proposal = world.proposed("acme-sam", close("north-2"));
        let other = schedule(&mut world, "acme-ann", upgrade("north-2"));
        let done = world.ok(loss);
        assert_names(&done, "raises the alarm `schedule_failed`");
        assert_names(&done, &format!("schedule:{id}"));
        assert_names(&done, &proposal.to_string());
        assert_eq!(stored(&world, id).status, ScheduleStatus::Failed);
        assert_eq!(stored(&world, other).status, ScheduleStatus::Pending);
        assert!(world.acme_state().proposals.is_empty());
    }
}

#[test]
fn a_schedule_depends_on_its_approver() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    let id = approved(&mut world, require_approval(false));
    let mut demoted = world.clone();
    assert_names(&world.ok(revoke("acme-bob")), &format!("schedule:{id}"));
    assert_eq!(stored(&world, id).status, ScheduleStatus::Failed);

    let proposal = demoted.proposed("operator-1", retyped("bob", UserType::Standard));
    assert_names(&demoted.ok_as(by("acme-ann"), approve(proposal)), &format!("schedule:{id}"));
    assert!(run(&mut demoted, id).row.is_none() && demoted.acme_state().approval_required());
}

#[test]
fn a_schedule_outlasts_logout_and_expiry_but_not_revocation() {
    let mut world = with_issuer();
    sign_in(&mut world, "sam", 90);
    let kind = CredentialKind::User { org: id("acme"), user: id("bob") };
    world.ok(credential("short", kind, 91).with_expiry(Tick(world.now + HOUR / 2)));
    let first = schedule(&mut world, "sso-90", upgrade("north-1"));
    let second = schedule(&mut world, "short", upgrade("north-2"));
    let later = world.ok_as(by("sso-90"), at(world.now + 2 * HOUR, resume(store_id("north-1"))));
    world.ok_as(node(), end(90));
    assert!(run(&mut world, first).row.is_some() && run(&mut world, second).row.is_some());
    world.ok(revoke("sso-90"));
    assert_eq!(stored(&world, ScheduleId(later.revision.0)).status, ScheduleStatus::Failed);
}

#[test]
fn a_change_names_the_work_that_it_voids_as_far_as_its_actor_sees_it() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-sam", upgrade("north-1"));
    assert_eq!(world.ok(close("north-2")).warnings, []);
    assert_names(&world.clone().ok(assign("sam", Verb::Set, &[])), &format!("schedule:{id}"));
    assert_names(&world.clone().ok(forced(store_id("north-1"))), &format!("schedule:{id}"));

    let mut world = two_owners();
    schedule(&mut world, "acme-ann", allocate(&["north-1", "south-1"], Some("Admin")));
    world.ok(give("nor", "Desk", "zone:North"));
    world.ok(edit_set("Desk", &[("Administration/Stores", "VCED")]));
    assert_names(&world.ok_as(by("acme-nor"), forced(store_id("north-1"))), "cannot see");
}

#[test]
fn work_without_an_intent_still_takes_effect() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-sam", close("north-1"));
    let proposal =
        world.proposed("acme-ann", group_sets::members(Verb::Add, "sid", Bounds::ALWAYS));
    world.discard_internal_attachments();
    assert!(world.ok_as(by("acme-bob"), approve(proposal)).changed);
    assert!(run(&mut world, id).row.is_some() && !world.store("north-1").active);
}

#[test]
fn the_targets_of_a_command_are_ids() {
    let world = two_owners();
    let both = compound(vec![close("north-1"), give("sid", "Care", "zone:South")], Vec::new());
    for (command, expected) in [
        (allocate(&["south-1", "north-2"], Some("Admin")), ["store:north-2", "store:south-1"]),
        (group_sets::enter("sam"), ["user-group:nobody", "user:sam"]),
        (both, ["store:north-1", "user:sid"]),
    ] {
        let found = targets(&world.state, world.acme_state(), &Mutation::from(&command));
        let mut found = Vec::from_iter(found.iter().map(ToString::to_string));
        found.sort();
        assert_eq!(found, expected);
    }
}

#[test]
fn nobody_can_edit_an_intent() {
    let mut world = two_owners();
    let row = world.ok_row(at(world.now + HOUR, close("north-1")));
    let target = RecordId::Schedule(ScheduleId(row.revision.0)).object_id(&id("acme"));
    let value = AttachmentValue::Intent(Intent::default());
    let stored = row.changes.iter().find(|change| change.is_internal()).expect("an intent");
    let removal = vec![Delta { before: stored.after.clone(), after: None }];
    for command in [
        compound(Vec::new(), vec![AttachmentEdit::Set { target: target.clone(), value }]),
        compound(Vec::new(), vec![AttachmentEdit::Clear { target, kind: AttachmentKind::Intent }]),
        Command::Revert { of: Revision(1), changes: removal.clone() },
        Command::Apply { org: id("acme"), changes: removal },
    ] {
        world.rejection(command);
    }
}
