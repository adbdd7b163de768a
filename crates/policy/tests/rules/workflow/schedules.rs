//! Scheduled changes.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, require_approval, two_owners};
use bailiwick_fixtures::reassignment::copy;
use bailiwick_fixtures::schedules::{
    HOUR, at, cancel, close, rejection_of_run, run, schedule, step, stored,
};
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::command::*;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::limits::{
    SCHEDULE_AHEAD_MS_MAX, SCHEDULES_FINISHED_MAX, SCHEDULES_OF_ONE_MAX,
};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{CredentialKind, Delta, RecordId};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::preview::preview;
use bailiwick_policy::schedule::{Failure, ScheduleCommand, ScheduleId, ScheduleStatus};

#[test]
fn a_change_runs_once_at_its_time_in_its_authors_name_and_can_be_undone() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-sam", close("north-1"));
    let early = world.rejection_as(Actor::System, step(ScheduleCommand::Run { id }));
    assert_eq!((early.code_name(), world.store("north-1").active), ("schedule_not_due", true));

    let row = run(&mut world, id).row.expect("an audit entry");
    assert!(!world.store("north-1").active && world.state.next_schedule().is_none());
    let attribution = (&row.actor, &*row.actor_label, &*row.command);
    assert_eq!(attribution, (&by("acme-sam"), "user:sam", "schedule run"));

    world.ok(undo(&row));
    assert_eq!(rejection_of_run(&mut world, id), "schedule_finished");
    assert_eq!(world.rejection(cancel(id)).code_name(), "schedule_finished");
    assert!(world.store("north-1").active);
}

#[test]
fn the_earliest_change_is_next_also_after_a_restart() {
    let mut world = two_owners();
    world.ok(at(world.now + 2 * HOUR, resume(store_id("north-1"))));
    let first = schedule(&mut world, "acme-sam", close("north-1"));
    let mut loaded = empty_state();
    world.state.objects().for_each(|object| loaded.put(&object));
    assert_eq!(loaded.next_schedule().map(|(_, next)| next), Some(stored(&world, first)));
    assert_eq!(loaded.pending_schedules.len(), 2);
}

#[test]
fn a_change_does_not_run_if_its_author_has_lost_the_right() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-sam", allocate(&["north-1"], Some("Admin")));
    world.ok(assign("sam", Verb::Set, &[]));
    assert_eq!(rejection_of_run(&mut world, id), "forbidden");
    assert_eq!(world.store("north-1").group, None);
}

#[test]
fn a_right_that_expires_before_the_due_time_does_not_count() {
    let mut world = two_owners();
    let bounds = Bounds { not_before: None, not_after: Some(Tick(world.now + HOUR / 2)) };
    let sets = vec![Assign { bounds, ..Assign::new("Desk").at(places(&["zone:North"])) }];
    let (org, user, permissions) = (id("acme"), id("sam"), Vec::new());
    world.ok(Command::AssignSets { org, user, verb: Verb::Set, sets, permissions });
    let id = schedule(&mut world, "acme-sam", resume(store_id("north-1")));
    world.now += HOUR;
    let before_tick = world.rejection_as(Actor::System, step(ScheduleCommand::Run { id }));
    assert_eq!(before_tick.code, RejectionCode::ScheduleNotDue);
    assert_eq!(rejection_of_run(&mut world, id), "forbidden");
}

#[test]
fn a_failure_is_open_until_it_is_cancelled() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-sam", close("north-1"));
    let failure = Failure { code: "forbidden".into(), message: "no".into() };
    world.ok_as(Actor::System, step(ScheduleCommand::Fail { id, failure: failure.clone() }));
    assert_eq!((world.state.failed_schedules.len(), world.state.pending_schedules.len()), (1, 0));
    assert_eq!(rejection_of_run(&mut world, id), "schedule_finished");
    world.ok_as(by("acme-sam"), cancel(id));
    assert!(world.state.failed_schedules.is_empty());
    assert_eq!(stored(&world, id).failure, Some(failure));
}

#[test]
fn a_failed_removal_of_a_user_suspends_them_and_stays_open() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-nor", remove(user_id("sam")));
    world.ok(require_approval(true));
    assert_eq!(rejection_of_run(&mut world, id), "approval_required");

    let failure = Failure { code: "approval_required".into(), message: "no".into() };
    world.ok_as(Actor::System, step(ScheduleCommand::Fail { id, failure }));
    assert!(!world.acme_state().users["sam"].active);
    assert_eq!(stored(&world, id).status, ScheduleStatus::Failed);
}

#[test]
fn a_revocation_runs_although_approval_became_required() {
    let mut world = two_owners();
    let id = schedule(&mut world, "acme-ann", assign("sam", Verb::Remove, &[("Desk", &[])]));
    world.ok(require_approval(true));

    run(&mut world, id);
    assert!(world.acme_state().users["sam"].more().sets.is_empty());
}

#[test]
fn a_revocation_skips_what_was_removed_while_it_waited() {
    use bailiwick_fixtures::chain::staff;
    let leave = staff("nobody", Verb::Remove, &["sam", "sid"]);
    let at_store = assign("sam", Verb::Remove, &[("Desk", &["store:south-1"])]);
    let several = compound(vec![suspend(user_id("sid")), at_store, leave.clone()], Vec::new());

    for revocation in [leave, several] {
        let mut world = two_owners();
        world.ok(staff("nobody", Verb::Add, &["sam", "sid"]));
        let id = schedule(&mut world, "acme-ann", revocation);
        world.ok(remove(user_id("sid")));
        world.ok(forced(store_id("south-1")));

        assert!(run(&mut world, id).row.is_some());
        let sam = world.acme_state().users["sam"].more();
        assert_eq!((sam.groups.len(), sam.sets.len()), (0, 1));
    }
}

#[test]
fn scheduling_is_refused_like_the_change_itself() {
    let mut world = two_owners();
    for (actor, command) in [
        ("acme-sam", close("south-1")),
        ("acme-sid", close("south-1")),
        ("acme-ann", close("absent")),
        ("acme-nor", give("sam", "Desk", "zone:South")),
        ("erp-key", close("north-1")),
    ] {
        let direct = world.rejection_as(by(actor), command.clone()).code;
        assert_eq!(world.rejection_as(by(actor), at(world.now + HOUR, command)).code, direct);
    }
    for due in [world.now, world.now + SCHEDULE_AHEAD_MS_MAX + HOUR] {
        assert_eq!(world.no(at(due, close("north-1"))), RejectionCode::LifetimeInvalid);
    }
}

#[test]
fn secrets_undo_and_workflow_commands_cannot_be_scheduled() {
    let mut world = two_owners();
    let (due, row) = (world.now + HOUR, world.ok_row(close("north-1")));
    let later = at(due, close("north-2"));
    for command in [
        invite("sam", "code", 92, HOUR),
        compound(vec![close("north-2"), invite("sam", "code", 92, HOUR)], Vec::new()),
        undo(&row),
        propose(close("north-2")),
        later.clone(),
        cancel(ScheduleId(1)),
    ] {
        assert_eq!(world.no(at(due, command)), RejectionCode::WrongKind);
    }
    let combined = compound(vec![close("north-2"), later], Vec::new());
    assert_eq!(world.no(combined), RejectionCode::WrongKind);
}

#[test]
fn nobody_can_forge_or_force_a_schedule() {
    let mut world = two_owners();
    let row = world.ok_row(at(world.now + HOUR, close("north-1")));
    let (id, changes) = (ScheduleId(row.revision.0), row.changes.clone());
    assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable);
    world.now += HOUR;
    let failure = Failure { code: "forbidden".into(), message: "no".into() };
    for forced in [ScheduleCommand::Run { id }, ScheduleCommand::Fail { id, failure }] {
        assert_eq!(world.no(step(forced)), RejectionCode::Forbidden);
    }
    let mut other = two_owners();
    let revert = Command::Revert { of: Revision(1), changes: changes.clone() };
    assert_eq!(other.no(revert), RejectionCode::NotUndoable);
    let apply = Command::Apply { org: row.org.expect("an organisation"), changes };
    assert_eq!(other.no(apply), RejectionCode::WrongKind);
}

#[test]
fn only_those_who_could_make_a_change_see_and_cancel_it() {
    let mut world = two_owners();
    let [north, south] =
        ["north-1", "south-1"].map(|it| schedule(&mut world, "acme-ann", close(it)));
    let sees = |world: &World, viewer: &str, schedule| {
        let object = RecordId::Schedule(schedule).object_id(&id("acme"));
        visible(&world.viewer(viewer), &world.state, &object)
    };
    assert!(sees(&world, "acme-sam", north));
    assert!(!sees(&world, "acme-sam", south) && !sees(&world, "acme-sid", north));
    assert_eq!(world.rejection_as(by("acme-sam"), cancel(south)).code_name(), "schedule_unknown");
    world.ok_as(by("acme-sam"), cancel(north));
    assert_eq!(stored(&world, north).status, ScheduleStatus::Cancelled);
    assert_eq!(rejection_of_run(&mut world, north), "schedule_finished");
}

#[test]
fn seeing_a_schedule_needs_the_rights_for_any_outcome() {
    use bailiwick_fixtures::group_sets::{self, group_sets};
    let mut world = two_owners();
    world.ok(create_set("Groups", &[("Administration/User groups", "VE")]));
    world.ok(give("nor", "Groups", "zone:North"));
    world.ok(group_sets::carry("Care", "zone:North"));
    let stock = vec![group_sets::at("stock", &["zone:North"])];
    world.ok(bailiwick_fixtures::ac::controls("nobody", Verb::Add, stock));
    let remove = |at: &[&str]| group_sets("nobody", Verb::Remove, vec![group_sets::at("Care", at)]);
    let is_cancelled = |world: &mut World, command: Command| {
        let schedule = schedule(world, "acme-ann", command);
        let object = RecordId::Schedule(schedule).object_id(&id("acme"));
        let is_seen = visible(&world.viewer("acme-nor"), &world.state, &object);
        let is_cancelled = world.try_as(by("acme-nor"), cancel(schedule)).row.is_some();
        assert_eq!(is_seen, is_cancelled);
        is_cancelled
    };
    for command in [
        remove(&[]),
        group_sets("nobody", Verb::Set, Vec::new()),
        bailiwick_fixtures::ac::controls("nobody", Verb::Set, Vec::new()),
        compound(vec![remove(&["zone:North"]), remove(&[])], Vec::new()),
    ] {
        assert!(!is_cancelled(&mut world, command.clone()), "{command:?}");
    }
    assert!(is_cancelled(&mut world, remove(&["zone:North"])));
    world.ok(group_sets::enter("sid"));
    assert!(!is_cancelled(&mut world, remove(&["zone:North"])));
}

#[test]
fn scheduling_does_not_bypass_approval() {
    let mut world = two_owners();
    world.ok(close("north-1"));
    let open = || resume(store_id("north-1"));
    let unapproved = schedule(&mut world, "acme-ann", open());
    world.ok(require_approval(true));
    let later = at(world.now + 2 * HOUR, open());
    assert_eq!(world.no(later.clone()), RejectionCode::ApprovalRequired);
    let urgent = schedule(&mut world, "acme-ann", close("north-2"));
    let proposal = world.proposed("acme-ann", later);
    assert_eq!(
        world.rejection_as(by("acme-ann"), approve(proposal)).code,
        RejectionCode::SelfApproval
    );
    let approved = ScheduleId(world.ok_as(by("acme-bob"), approve(proposal)).revision.0);

    assert_eq!(rejection_of_run(&mut world, unapproved), "approval_required");
    assert!(run(&mut world, urgent).row.is_some() && !world.store("north-1").active);
    assert_eq!(run(&mut world, approved).row.map(|row| row.actor), Some(by("acme-ann")));
    assert!(world.store("north-1").active);
}

#[test]
fn cancelling_an_approved_schedule_needs_approval() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    let [pending, failed] = [(); 2].map(|()| {
        let proposal = world.proposed("acme-ann", at(world.now + HOUR, close("north-1")));
        ScheduleId(world.ok_as(by("acme-bob"), approve(proposal)).revision.0)
    });
    for actor in [by("acme-ann"), by("acme-bob"), by("acme-sam"), operator()] {
        let rejection = world.rejection_as(actor, cancel(pending));
        assert_eq!(rejection.code, RejectionCode::ApprovalRequired);
    }
    let proposal = world.proposed("acme-bob", cancel(pending));
    assert_eq!(stored(&world, pending).status, ScheduleStatus::Pending);
    world.ok_as(by("acme-ann"), approve(proposal));
    assert_eq!(stored(&world, pending).status, ScheduleStatus::Cancelled);

    let failure = Failure { code: "forbidden".into(), message: "no".into() };
    world.ok_as(Actor::System, step(ScheduleCommand::Fail { id: failed, failure }));
    assert!(world.ok_as(by("acme-bob"), cancel(failed)).changed);
}

#[test]
fn a_preview_shows_the_scheduled_change() {
    let mut world = two_owners();
    let later = at(world.now + HOUR, close("north-1"));
    let proposal = world.proposed("acme-ann", later.clone());
    let shown = |command| {
        let preview = preview(&world.state, &by("acme-bob"), &[command], Tick(world.now), true);
        (preview.changes.iter().filter_map(Delta::id).collect::<Vec<_>>(), preview.impact)
    };
    let direct = shown(close("north-1"));
    assert_eq!(direct.0, [store_id("north-1")]);
    for command in [later.clone(), propose(later), approve(proposal)] {
        assert_eq!(shown(command), direct);
    }
}

#[test]
fn the_number_of_schedules_is_bounded() {
    let mut world = two_owners();
    let all: Vec<ScheduleId> = (0..SCHEDULES_OF_ONE_MAX)
        .map(|_| schedule(&mut world, "acme-sam", close("north-1")))
        .collect();
    let one_more = at(world.now + HOUR, close("north-1"));
    assert_eq!(world.rejection_as(by("acme-sam"), one_more).code, RejectionCode::TooMany);
    let last = schedule(&mut world, "acme-ann", close("north-1"));
    for id in all.iter().chain([&last]) {
        world.ok(cancel(*id));
    }
    schedule(&mut world, "acme-sam", close("north-1"));
    let records = &world.acme_state().records;
    assert_eq!(records.schedules().count(), SCHEDULES_FINISHED_MAX + 1);
    assert!(records.schedule(all[0]).is_none());
}

#[test]
fn an_erasure_reaches_schedules() {
    let mut world = two_owners();
    world.ok(put_users(PutMode::Create, vec![user_row("jzeb", &["zone:North"])]));
    world.ok(give("jzeb", "Desk", "zone:North"));
    world.ok(credential("jzeb-1", CredentialKind::User { org: id("acme"), user: id("jzeb") }, 93));
    schedule(&mut world, "jzeb-1", close("north-1"));
    schedule(&mut world, "acme-ann", give("jzeb", "Care", "zone:North"));
    world.ok(suspend(user_id("jzeb")));
    world.ok(Mutation::EraseUser { org: id("acme"), id: id("jzeb") }.into_command());
    let records = format!("{:?}", world.acme_state().records.schedules().collect::<Vec<_>>());
    assert!(records.contains("erased-") && !records.contains("jzeb"), "{records}");
}

#[test]
fn the_stored_form_never_changes() {
    let mut world = two_owners();
    let command = at(1_760_000_000_000, close("north-1"));
    let request = concat!(
        r#"{"schedule":{"create":{"due":1760000000000,"time_zone":null,"#,
        r#""command":{"suspend":{"target":{"store":["acme","north-1"]}}}}}}"#
    );
    let sent = serde_json::to_value(&command).unwrap();
    let wrapper = &sent["apply"]["changes"][0]["after"]["retired"];
    assert_eq!(wrapper["what"], format!("command:extended\n{request}"));
    world.state.revision = Revision(99);
    let object = world.ok_row(command).changes.remove(0).after.expect("a record");
    let record = object.record().expect("a record");
    let value = concat!(
        r#"{"schedule":{"id":100,"due":1760000000000,"time_zone":null,"#,
        r#""command":{"suspend":{"target":{"store":["acme","north-1"]}}},"credential":"operator-1","#,
        r#""user":null,"reason":null,"approved":false,"status":"pending","failure":null}}"#
    );
    assert_eq!(serde_json::to_string(&record.value).unwrap(), value);
    assert_eq!(object.id().to_string(), "schedule:100");
}

#[test]
fn an_approved_schedule_gives_no_more_than_its_approver_was_shown() {
    let mut world = two_owners();
    let proposal = world.proposed("acme-ann", at(world.now + HOUR, copy("new", None, "sam")));
    world.ok(assign("sam", Verb::Remove, &[("Desk", &[])]));
    let copying = ScheduleId(world.ok_as(by("acme-bob"), approve(proposal)).revision.0);
    assert!(run(&mut world.clone(), copying).row.is_some());

    world.ok(give("sam", "Desk", "zone:North"));
    assert_eq!(rejection_of_run(&mut world, copying), "conflict");
}

#[test]
fn an_approved_schedule_can_reverse_an_earlier_one() {
    let mut world = two_owners();
    world.ok(allocate(&["north-1"], Some("POS")));
    let earlier = schedule(&mut world, "acme-ann", allocate(&["north-1"], Some("Admin")));
    let reversal = at(world.now + 2 * HOUR, allocate(&["north-1"], Some("POS")));
    let proposal = world.proposed("acme-ann", reversal);

    let approved = world.ok_as(by("acme-bob"), approve(proposal));
    assert!(approved.warnings.iter().any(|it| it.contains("reverse what earlier schedules do")));

    for id in [earlier, ScheduleId(approved.revision.0)] {
        assert!(run(&mut world, id).row.is_some());
    }
    assert_eq!(world.store("north-1").group.as_ref(), Some(&world.group("POS").id));
}
