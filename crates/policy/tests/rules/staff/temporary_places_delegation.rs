//! Temporary places are no way around the delegation rules (UM-32).

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::temporary_places::{HOUR, enrol, hours, promote};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command, PutMode, Verb};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, Delta};
use bailiwick_policy::outcome::Code;
use bailiwick_policy::outcome::RejectionCode::*;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::state::State;
use bailiwick_policy::temporary_places::{attachment_id, settled};
use bailiwick_testkit::random::SeededRng;

use crate::administrators::is_delegated;
use crate::histories;
use crate::histories::{PLACES, SETS, USERS, draw_command, fault, pick};
use crate::staff::temporary_places::advance;

const NORTH_2: &str = "store:north-2";

/// Adds `kit`, who acts at north-1. The admin `nor` acts in the North, and holds `Care` there.
fn world() -> World {
    let mut world = two_owners();
    world.ok(put_users(PutMode::Create, vec![user_row("kit", &["store:north-1"])]));
    world
}

#[track_caller]
fn refused(world: &mut World, user: &str, command: Command) -> Code {
    world.rejection_as(by(&format!("acme-{user}")), command).code
}

#[test]
fn um_32_an_admin_widens_only_their_own_users_within_their_own_places() {
    let mut world = world();
    let care = |user, place| promote(user, "Care", &[place], hours(0, 2));
    assert_eq!(refused(&mut world, "nor", care("kit", "org")), DelegationExceedsOwn);
    assert_eq!(refused(&mut world, "nor", care("kit", "store:south-1")), StoreUnknown);
    assert_eq!(refused(&mut world, "nor", care("sid", NORTH_2)), UserUnknown);
    assert_eq!(refused(&mut world, "sam", care("kit", NORTH_2)), Forbidden);
    assert_eq!(refused(&mut world, "adm", care("kit", NORTH_2)), DelegationExceedsOwn);
    let membership = enrol(&["kit"], &["org"], hours(0, 2));
    assert_eq!(refused(&mut world, "nor", membership), DelegationExceedsOwn);

    let before = content(&world.state);
    let row = world.try_as(by("acme-nor"), care("kit", NORTH_2)).row.unwrap();
    let mut removed = world.clone();
    removed.ok_as(by("acme-nor"), assign("kit", Verb::Remove, &[("Care", &[])]));
    world.ok_as(by("acme-nor"), undo(&row));
    for world in [world, removed] {
        assert_eq!(content(&world.state), before);
    }
}

#[test]
fn um_32_an_admin_activates_only_assignments_that_they_hold() {
    for bounds in [hours(0, 2), hours(1, 2)] {
        let mut world = world();
        world.ok(give("kit", "Desk", "zone:North"));
        let promotion = |bounds| promote("kit", "Care", &[NORTH_2], bounds);
        assert_eq!(refused(&mut world, "nor", promotion(bounds)), DelegationExceedsOwn);
        // What an owner has activated for a period cannot be extended either.
        world.ok(promotion(bounds));
        assert_eq!(refused(&mut world, "nor", promotion(hours(0, 3))), DelegationExceedsOwn);
        // Holding the set for the period of the place is enough.
        world.ok(promote("nor", "Desk", &["zone:North"], hours(0, 3)));
        world.ok_as(by("acme-nor"), promotion(hours(0, 3)));
    }
}

#[test]
fn um_32_an_admin_gives_nothing_that_outlasts_their_own_temporary_place() {
    let mut world = world();
    world.ok(give("nor", "Care", "org"));
    world.ok(promote("nor", "Desk", &["zone:South"], hours(0, 2)));
    let care = |bounds| promote("sid", "Care", &["zone:South"], bounds);
    for bounds in [Bounds::ALWAYS, hours(0, 3)] {
        assert_eq!(refused(&mut world, "nor", care(bounds)), DelegationExceedsOwn);
    }
    world.ok_as(by("acme-nor"), care(hours(0, 2)));
}

#[test]
fn um_32_only_an_owner_makes_a_temporary_place_permanent() {
    let mut world = world();
    world.ok(promote("kit", "Care", &[NORTH_2], hours(0, 2)));
    let before = world.state.get(&attachment_id(&id("acme"), &id("kit")));
    let forged = Command::Revert { of: Revision(1), changes: vec![Delta { before, after: None }] };
    let kind = AttachmentKind::TemporaryPlaces;
    let clear = compound(Vec::new(), vec![AttachmentEdit::Clear { target: user_id("kit"), kind }]);
    for command in [forged, clear] {
        assert_eq!(refused(&mut world, "nor", command), OwnerOnly);
    }
    advance(&mut world, 2);
    assert_eq!(world.acme_state().users["kit"].more().places, places(&["store:north-1"]));
}

/// Every user has exactly the temporary places that are in force, and each has its assignment.
fn assert_settled(state: &State) {
    let org = &state.orgs["acme"];
    for user in org.users.values() {
        let temporary = org.temporary_places(&user.id);
        assert_eq!(settled(user, temporary, state.clock), ((**user).clone(), temporary.to_vec()));
        assert!(temporary.iter().all(|it| it.place.is_known(org)));
    }
}

#[test]
fn um_32_no_history_with_temporary_places_gives_more_than_its_actor_may() {
    let (mut widened, mut judged) = (0, 0);
    for seed in 1..=2 {
        let (mut rng, mut world) = (SeededRng::new(seed), histories::acme());
        world.ok(give("adm", "Care", "org"));
        let mut rows = Vec::new();
        for step in 0..200 {
            let hour = (world.now - START) / HOUR;
            if rng.one_in(20) {
                world.now += HOUR;
                world.ok_as(Actor::System, Command::Tick { to: Tick(world.now) });
            }
            let period = hours([0, hour + 2][rng.below(2)], hour + 3 + rng.below(2) as u64);
            let (user, place) = (pick(&mut rng, &USERS), pick(&mut rng, &PLACES));
            let (actor, command) = match rng.below(6) {
                0 => ("ann", promote(user, pick(&mut rng, &SETS), &[place], period)),
                1 => ("adm", promote(user, "care", &[place], period)),
                2 => (pick(&mut rng, &USERS[..3]), enrol(&[user], &[place], period)),
                _ => (pick(&mut rng, &USERS), draw_command(&mut rng, &world, &rows, step)),
            };
            let before = world.state.clone();
            let executed = world.try_as(by(&format!("acme-{actor}")), command);
            assert_settled(&world.state);
            let Some(row) = executed.row else { continue };
            if is_delegated(&before, actor) {
                judged += 1;
                widened += usize::from(row.changes.iter().any(|it| it.attachment_key().is_some()));
                let fault = fault(&before, &world.state, actor, &row.changes);
                assert_eq!(fault, None, "seed {seed}, step {step}");
            }
            rows.push(row);
        }
    }
    assert!(widened >= 3, "{widened} of {judged} changes concerned temporary places");
}

#[test]
fn um_32_an_admin_cannot_cancel_a_later_assignment_elsewhere() {
    let mut world = world();
    let row = world.ok_row(promote("kit", "Care", &["store:south-1"], hours(1, 2)));
    assert_eq!(refused(&mut world, "nor", undo(&row)), OwnerOnly);
    world.try_as(by("acme-nor"), assign("kit", Verb::Remove, &[("Care", &[])]));
    assert_eq!(world.acme_state().temporary_places(&id("kit")).len(), 1);
    world.ok_as(by("acme-adm"), assign("kit", Verb::Remove, &[("Care", &[])]));
}
