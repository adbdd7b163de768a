//! Assignments that widen a user's own places while they last.

use bailiwick_fixtures::directories;
use bailiwick_fixtures::directories::{create_directory, link};
use bailiwick_fixtures::group_sets::{at, carry, group_id, leave, until};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::temporary_places::{HOUR, enrol, hours, promote};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::TICK_EXPIRIES_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::{AuditRow, RejectionCode};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::preview::preview;
use bailiwick_policy::report::overview::overview;
use bailiwick_policy::schedule::{NewSchedule, ScheduleCommand, ScheduleId};
use bailiwick_policy::temporary_places::{Widening, suggests_widening};

use crate::documents::document::difference;
use crate::staff::group_sets::PROFILE;

const NORTH_1: &str = "store:north-1";

/// Gives `sid`, whose own place is the zone South, `Care` at north-1.
fn promotion(bounds: Bounds) -> Command {
    promote("sid", "Care", &[NORTH_1], bounds)
}

pub fn advance(world: &mut World, hour: u64) -> Option<AuditRow> {
    world.now = START + hour * HOUR;
    world.try_as(Actor::System, Command::Tick { to: Tick(world.now) }).row
}

fn set_places(mode: PutMode, at: &[&str]) -> Command {
    put_users(mode, vec![UserRow { places: Field::To(places(at)), ..UserRow::new(id("sid")) }])
}

fn take(set: &str) -> Command {
    assign("sid", Verb::Remove, &[(set, &[])])
}

/// Checks the own places of `sid` other than the zone South, and how many temporary ones remain.
#[track_caller]
fn assert_also(world: &World, others: &[&str], temporary: usize) {
    let org = world.acme_state();
    let mut expected = places(&[others, &["zone:South"]].concat());
    expected.sort();
    assert_eq!(org.users["sid"].more().places, expected);
    assert_eq!(org.temporary_places(&id("sid")).len(), temporary);
}

fn reason(world: &World) -> Reason {
    may(world, "sid", PROFILE, NORTH_1).reason
}

#[track_caller]
fn assert_warns(done: Done, text: &str) {
    assert!(done.warnings.iter().any(|warning| warning.contains(text)), "{:?}", done.warnings);
}

#[test]
fn um_29_the_set_and_its_places_come_and_go_in_one_revision_each() {
    let mut world = two_owners();
    let mut plain = world.clone();
    assert!(suggests_widening(&plain.ok(give("sid", "Care", NORTH_1)).warnings[0]));
    assert_eq!(reason(&plain), Reason::OutOfScope);

    let before = content(&world.state);
    let both = ["store:south-1", NORTH_1];
    let row = world.ok_row(promote("sid", "Care", &both, hours(0, 2)));
    assert_eq!((&*row.command, reason(&world)), ("user sets", Reason::PermitSet));
    // The zone South covers south-1 already.
    assert_also(&world, &[NORTH_1], 1);
    let again = world.ok(promote("sid", "Care", &both, hours(0, 2)));
    assert_eq!((again.changed, again.warnings), (false, Vec::new()));
    let mut undone = world.clone();
    undone.ok(undo(&row));
    assert_eq!(content(&undone.state), before);

    let expiry = advance(&mut world, 2).unwrap();
    assert_eq!(expiry.revision.0, row.revision.0 + 1);
    assert_also(&world, &[], 0);
    assert_ne!(reason(&world), Reason::PermitSet);
}

#[test]
fn um_29_places_open_only_at_the_start_and_then_activate_other_assignments() {
    let mut world = two_owners();
    world.ok(give("sid", "Care", "org"));
    assert_warns(world.ok(promote("sid", "Desk", &[NORTH_1], hours(1, 2))), "permission-set:care");
    assert_also(&world, &[], 1);
    assert_eq!(reason(&world), Reason::OutOfScope);
    let mut skipped = world.clone();
    advance(&mut world, 1);
    assert_eq!(reason(&world), Reason::PermitSet);
    for world in [&mut world, &mut skipped] {
        advance(world, 2);
        assert_eq!(reason(world), Reason::OutOfScope);
        assert_also(world, &[], 0);
    }
}

#[test]
fn um_29_a_membership_or_a_role_widens_to_the_named_places() {
    let mut world = two_owners();
    world.ok(carry("Care", "org"));
    assert_eq!(world.no(enrol(&["sid"], &[], hours(0, 1))), RejectionCode::PlaceRequired);
    assert_eq!(world.no(enrol(&["sid"], &["store:x"], hours(0, 1))), RejectionCode::StoreUnknown);
    world.ok(enrol(&["sid", "sam", "ann"], &[NORTH_1], hours(0, 1)));
    assert_eq!(reason(&world), Reason::PermitSet);
    for covered in ["sam", "ann"] {
        assert_eq!(world.acme_state().temporary_places(&id(covered)), []);
    }
    let roles = vec![Assign { bounds: hours(0, 2), ..Assign::new("csAgent") }];
    let role = Widening::Roles { user: id("sid"), roles, places: places(&["store:north-2"]) };
    world.ok(role.into_command(&id("acme")));
    advance(&mut world, 1);
    assert_also(&world, &["store:north-2"], 1);
    advance(&mut world, 2);
    assert_also(&world, &[], 0);
}

#[test]
fn um_29_widening_needs_a_time_ahead_of_the_clock() {
    let mut world = two_owners();
    world.ok(promote("sam", "Care", &["store:south-1"], hours(0, 3)));
    advance(&mut world, 3);
    (world.now, world.state.tick) = (START + HOUR, Tick(START + HOUR));
    let plan = |bounds| {
        let request = envelope(request(world.now, 1), operator(), world.now, promotion(bounds));
        bailiwick_policy::plan::plan(&world.state, &request, Tick(world.now))
    };
    for bounds in [hours(0, 2), hours(2, 4)] {
        assert_eq!(plan(bounds).unwrap_err().code, RejectionCode::BoundsInvalid);
    }
    assert_eq!(plan(hours(0, 4)).unwrap().changes.len(), 2);
}

#[test]
fn um_30_a_place_stays_while_any_assignment_needs_it() {
    let mut world = two_owners();
    world.ok(promotion(hours(0, 3)));
    world.ok(promote("sid", "Desk", &[NORTH_1], hours(0, 1)));
    let mut early = world.clone();
    advance(&mut world, 1);
    assert_also(&world, &[NORTH_1], 1);
    advance(&mut world, 3);
    assert_also(&world, &[], 0);

    early.ok(take("Care"));
    assert_also(&early, &[NORTH_1], 1);
    let removal = early.ok_row(take("Desk"));
    assert_also(&early, &[], 0);
    let mut late = early.clone();
    early.ok(undo(&removal));
    assert_also(&early, &[NORTH_1], 1);
    // An undo does not bring back a place whose period has passed.
    late.ok(promote("sam", "Care", &["store:south-1"], hours(0, 2)));
    advance(&mut late, 2);
    late.ok(undo(&removal));
    assert_also(&late, &[], 0);
}

#[test]
fn um_30_reassigning_shortens_a_place_but_only_widening_extends_it() {
    let mut world = two_owners();
    let plain = |bounds| {
        let sets = vec![Assign { bounds, ..at("Care", &[NORTH_1]) }];
        Widening::Sets { user: id("sid"), sets }.assignment(&id("acme"))
    };
    let period = |world: &World| world.acme_state().temporary_places(&id("sid"))[0].bounds;
    let expiring = |world: &World| {
        let (viewer, now) = (world.viewer("acme-ann"), Tick(world.now));
        let all = overview(&world.state, &viewer, &id("acme"), now).unwrap().expiring.items;
        Vec::from_iter(all.into_iter().map(|it| it.what).filter(|what| what.contains("north-1")))
    };
    world.ok(promotion(hours(0, 3)));
    assert_warns(world.ok(plain(hours(0, 2))), "this replaces the period");
    assert_eq!(period(&world), hours(0, 2));
    assert_eq!(expiring(&world), ["Care at north-1"]);
    assert_warns(world.ok(plain(hours(0, 5))), "for part of its period");
    assert_eq!(period(&world), hours(0, 2));
    assert_eq!(expiring(&world), ["temporary access at north-1", "Care at north-1"]);
    world.ok(promotion(hours(0, 5)));
    assert_eq!(period(&world), hours(0, 5));
}

#[test]
fn um_30_removing_the_store_the_set_the_group_or_the_user_leaves_nothing() {
    for bounds in [hours(0, 2), hours(1, 2)] {
        for (assignment, target) in [
            (promotion(bounds), store_id("north-1")),
            (promotion(bounds), set_id("care")),
            (enrol(&["sid"], &[NORTH_1], bounds), store_id("north-1")),
            (enrol(&["sid"], &[NORTH_1], bounds), group_id()),
        ] {
            let mut world = two_owners();
            world.ok(assignment);
            let before = content(&world.state);
            let removal = world.ok_row(forced(target));
            assert_also(&world, &[], 0);
            world.ok(undo(&removal));
            assert_eq!(content(&world.state), before);
            world.ok(remove(user_id("sid")));
            assert!(!world.has_attachments());
        }
    }
    let mut world = two_owners();
    world.ok(enrol(&["sid"], &["zone:North-a"], hours(0, 1)));
    assert_eq!(world.no(remove(zone_id("North-a"))), RejectionCode::ZoneInUse);
}

#[test]
fn um_30_a_directory_ends_the_places_of_a_membership() {
    let mut world = two_owners();
    world.ok(enrol(&["sid"], &[NORTH_1], hours(0, 1)));
    let mut local = world.clone();
    local.ok(leave("sid"));
    assert_also(&local, &[], 0);

    world.ok_as(by("acme-ann"), create_directory("okta", "zone:North", 70));
    world.ok_as(by("acme-ann"), link("okta", user_id("sid")));
    world.ok_as(by("acme-ann"), link("okta", group_id()));
    world.ok_as(by("okta"), directories::members("nobody", &[], &["sid"]));
    assert_also(&world, &[], 0);
}

#[test]
fn um_30_a_tick_for_very_many_users_is_split() {
    let mut world = two_owners();
    let users: Vec<String> = (0..=TICK_EXPIRIES_MAX).map(|n| format!("u{n}")).collect();
    for chunk in users.chunks(1_000) {
        let rows = chunk.iter().map(|user| user_row(user, &["zone:South"])).collect();
        world.ok(put_users(PutMode::Create, rows));
        let chunk: Vec<&str> = chunk.iter().map(String::as_str).collect();
        world.ok(enrol(&chunk, &[NORTH_1], hours(1, 0)));
    }
    assert_eq!(advance(&mut world, 1).unwrap().changes.len(), TICK_EXPIRIES_MAX);
    assert_eq!(world.state.clock, Tick(0));
    assert_eq!(advance(&mut world, 1).unwrap().changes.len(), 2);
    assert_eq!(world.state.clock, Tick(START + HOUR));
}

#[test]
fn um_31_edits_and_imports_concern_permanent_places() {
    for bounds in [hours(0, 2), hours(1, 2)] {
        for mode in [PutMode::Edit, PutMode::Import] {
            let mut world = two_owners();
            world.ok(promotion(bounds));
            let kept = world.ok(set_places(mode, &["zone:South"]));
            assert!(!kept.changed);
            assert_eq!(kept.warnings.len(), usize::from(mode == PutMode::Edit));
            assert_warns(world.ok(set_places(mode, &["zone:South", NORTH_1])), "permanent");
            advance(&mut world, 2);
            assert_also(&world, &[NORTH_1], 0);
        }
    }
}

#[test]
fn um_31_a_user_keeps_a_permanent_place() {
    let mut world = two_owners();
    world.ok(promotion(hours(0, 2)));
    assert_eq!(world.no(set_places(PutMode::Edit, &[])), RejectionCode::PlaceRequired);
    let made_permanent = world.ok_row(set_places(PutMode::Import, &[NORTH_1]));
    world.ok(set_places(PutMode::Edit, &[NORTH_1]));
    assert_eq!(world.no(undo(&made_permanent)), RejectionCode::PlaceRequired);
}

#[test]
fn um_31_a_policy_file_neither_lists_nor_changes_temporary_places() {
    let mut world = two_owners();
    world.ok(promotion(hours(1, 2)));
    let exported = Document::from_org(world.acme_state());
    let mut listing = exported.clone();
    listing.users.get_mut("sid").unwrap().places.extend(places(&[NORTH_1]));
    for hour in 0..=2 {
        if hour > 0 {
            advance(&mut world, hour);
        }
        assert!(Document::from_org(world.acme_state()) == exported, "hour {hour}");
        assert_eq!(exported.changes(&world.state, world.acme_state(), true).unwrap(), []);

        let mut applied = world.clone();
        applied.ok(difference(&world.state, &listing, true));
        assert_also(&applied, &[NORTH_1], 0);
    }
}

#[test]
fn um_29_an_approval_never_makes_a_temporary_place_permanent() {
    let mut world = two_owners();
    world.ok_as(by("acme-ann"), require_approval(true));
    let refusal = world.rejection_as(by("acme-ann"), promotion(hours(0, 3)));
    assert_eq!(refusal.code, RejectionCode::ApprovalRequired);

    // What is proposed, what happens before the approval, and the places that remain in the end.
    let permanent = || set_places(PutMode::Import, &[NORTH_1]);
    for (proposed, meanwhile, remaining) in [
        (promotion(hours(0, 3)), give("sid", "Desk", "zone:South"), &[][..]),
        (promotion(hours(1, 3)), give("sid", "Desk", "zone:South"), &[]),
        (promotion(hours(0, 3)), promote("sid", "Desk", &[NORTH_1], hours(0, 2)), &[]),
        (promotion(hours(0, 3)), set_places(PutMode::Import, &["zone:North"]), &["zone:North"]),
        (promotion(hours(0, 3)), permanent(), &[NORTH_1]),
        (permanent(), promotion(hours(0, 3)), &[NORTH_1]),
    ] {
        let mut world = two_owners();
        let proposal = world.proposed("acme-ann", proposed);
        world.ok(meanwhile);
        advance(&mut world, 1);
        world.ok_as(by("acme-bob"), approve(proposal));
        advance(&mut world, 2);
        assert_eq!(reason(&world), Reason::PermitSet);
        advance(&mut world, 3);
        assert_also(&world, remaining, 0);
    }
}

#[test]
fn um_29_a_promotion_can_be_scheduled() {
    let mut world = two_owners();
    let command = Box::new(promotion(until(START + 2 * HOUR)));
    let new = NewSchedule { due: Tick(START + HOUR), time_zone: None, command };
    let step = |command: ScheduleCommand| command.into_command(&id("acme"));
    let created = world.ok_as(by("acme-ann"), step(ScheduleCommand::Create(new)));
    assert_also(&world, &[], 0);
    advance(&mut world, 1);
    world.ok_as(Actor::System, step(ScheduleCommand::Run { id: ScheduleId(created.revision.0) }));
    assert_eq!(reason(&world), Reason::PermitSet);
    advance(&mut world, 2);
    assert_also(&world, &[], 0);
}

#[test]
fn um_29_widening_an_admin_warns_that_they_administer_the_added_places() {
    let done = two_owners().ok(promote("nor", "Care", &["zone:South"], hours(0, 2)));
    assert_warns(done, "`user-type:admin`");
}

#[test]
fn a_preview_shows_what_is_lost_when_a_temporary_place_ends_earlier() {
    let mut world = two_owners();
    world.ok(give("sid", "Care", NORTH_1));
    world.ok(enrol(&["sid"], &[NORTH_1], Bounds::ALWAYS));
    let shorter = bailiwick_fixtures::group_sets::members(Verb::Add, "sid", hours(0, 2));
    let impact = preview(&world.state, &operator(), &[shorter], Tick(world.now), true).impact;
    assert!(impact.people.iter().any(|row| row.later && row.lost > 0), "{:?}", impact.lines());
}

fn lend_role(bounds: Bounds) -> Command {
    let roles = vec![Assign { bounds, ..Assign::new("csAgent") }];
    Widening::Roles { user: id("sid"), roles, places: places(&[NORTH_1]) }.into_command(&id("acme"))
}

/// The periods of all assignments of `sid`.
fn assigned_periods(world: &World) -> Vec<Bounds> {
    let more = world.acme_state().users["sid"].more();
    let sets = more.sets.iter().map(|it| it.bounds);
    let groups = more.groups.iter().map(|it| it.bounds);
    sets.chain(groups).chain(more.roles.iter().map(|it| it.bounds)).collect()
}

#[test]
fn um_29_widening_never_shortens_an_assignment() {
    let widenings: [fn(Bounds) -> Command; 3] =
        [promotion, lend_role, |bounds| enrol(&["sid"], &[NORTH_1], bounds)];
    for widen in widenings {
        let holding = |bounds| {
            let Mutation::Widen { org, request } = Mutation::from(&widen(bounds)) else {
                unreachable!("a widening")
            };
            let mut world = two_owners();
            world.ok(request.assignment(&org));
            world
        };
        for (held, requested, united) in [
            (Bounds::ALWAYS, hours(0, 2), Bounds::ALWAYS),
            (Bounds::ALWAYS, hours(1, 2), Bounds::ALWAYS),
            (hours(0, 5), hours(1, 2), hours(0, 5)),
            (hours(0, 2), hours(2, 4), hours(0, 4)),
            (hours(2, 0), hours(1, 3), hours(1, 0)),
        ] {
            let mut world = holding(held);
            assert_warns(world.ok(widen(requested)), "is not shortened");
            assert_eq!(assigned_periods(&world), [united]);
            assert_eq!(world.acme_state().temporary_places(&id("sid"))[0].bounds, requested);
        }
        for (held, requested) in [(hours(0, 1), hours(2, 3)), (hours(3, 0), hours(0, 2))] {
            let rejection = holding(held).rejection(widen(requested));
            assert_eq!(rejection.code, RejectionCode::BoundsInvalid);
            assert!(rejection.message.contains("separate period"), "{rejection}");
        }
        assert_eq!(holding(Bounds::ALWAYS).no(widen(hours(3, 2))), RejectionCode::BoundsInvalid);
    }
}

#[test]
fn um_29_a_member_who_is_lent_keeps_their_own_place_and_can_return_early() {
    let mut world = two_owners();
    world.ok(carry("Care", "org"));
    world.ok(bailiwick_fixtures::group_sets::members(Verb::Add, "sid", Bounds::ALWAYS));
    world.ok(enrol(&["sid", "sam"], &[NORTH_1], hours(0, 4)));
    assert_eq!(reason(&world), Reason::PermitSet);
    assert_eq!(world.acme_state().users["sam"].more().groups[0].bounds, hours(0, 4));

    assert_warns(world.ok(enrol(&["sid"], &[NORTH_1], hours(0, 2))), "period of temporary places");
    advance(&mut world, 2);
    assert_eq!(reason(&world), Reason::OutOfScope);
    advance(&mut world, 9);
    assert_eq!(may(&world, "sid", PROFILE, "store:south-1").reason, Reason::PermitSet);
}
