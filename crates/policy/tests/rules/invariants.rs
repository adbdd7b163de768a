//! Invariants that hold for every sequence of commands.

use bailiwick_fixtures::sequences::{play, steps, world};
use bailiwick_fixtures::world::*;
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::plan::plan;
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::{GROUP, State};
use proptest::prelude::*;

/// Compares everything that decisions and lists read, including derived data, times and authors.
fn same_policy(left: &State, right: &State) -> Result<(), TestCaseError> {
    prop_assert!(left.objects().eq(right.objects()), "objects differ");
    same_derived(left, right)
}

fn same_derived(left: &State, right: &State) -> Result<(), TestCaseError> {
    prop_assert_eq!(&left.by_secret, &right.by_secret);
    prop_assert_eq!(&left.by_holder, &right.by_holder);
    prop_assert!(left.orgs.keys().eq(right.orgs.keys()));
    for (left, right) in left.orgs.values().zip(right.orgs.values()) {
        prop_assert_eq!(&left.names, &right.names);
        prop_assert_eq!(&left.allocated, &right.allocated);
        prop_assert_eq!(&left.on_trial, &right.on_trial);
        prop_assert_eq!(&left.zone_stores, &right.zone_stores);
        prop_assert_eq!(&left.concept_stores, &right.concept_stores);
        prop_assert_eq!(&left.resource_endpoints, &right.resource_endpoints);
        prop_assert_eq!(&left.members, &right.members);
        prop_assert_eq!(left.suspended_places, right.suspended_places);
    }
    Ok(())
}

fn rebuilt(state: &State) -> State {
    let mut rebuilt = empty_state();
    for object in state.objects() {
        rebuilt.put(&object);
    }
    rebuilt
}

fn apply_all(state: &mut State, changes: &[Delta]) {
    for change in changes {
        state.apply(change);
    }
}

/// What `plan` promises of every state it leads to.
fn check_invariants(state: &State) -> Result<(), TestCaseError> {
    for org in state.orgs.values() {
        prop_assert!(
            org.users.values().any(|user| user.active),
            "an org keeps an active owner (UM-6)"
        );
        for built_in in ["POS", "Instore", "Admin"] {
            prop_assert!(
                org.groups.get(built_in).is_some_and(|group| group.active),
                "built-ins stay (AG-10 to AG-12)"
            );
        }
        for group in org.groups.values() {
            prop_assert_eq!(
                org.confusable(GROUP, group.name.as_str()).len(),
                1,
                "names are unique (AG-9)"
            );
        }
        prop_assert!(org.org.default_group.as_ref().is_none_or(|id| org.groups.contains_key(id)));
        for trial in org.on_trial.keys().chain(&org.org.default_trial) {
            prop_assert!(org.groups.get(trial).is_some_and(|group| group.active));
        }
        for store in org.stores.values() {
            prop_assert!(store.group.as_ref().is_none_or(|id| org.groups.contains_key(id)));
            prop_assert!(store.zone.as_ref().is_none_or(|code| org.zones.contains_key(code)));
            prop_assert!(store.concept.as_ref().is_none_or(|code| org.concepts.contains_key(code)));
        }
        prop_assert!(org.tills.keys().all(|(store, _)| org.stores.contains_key(store)));
        prop_assert!(
            org.endpoints
                .values()
                .all(|e| e.resource.as_ref().is_none_or(|r| org.resources.contains_key(r)))
        );
        for group in org.groups.values() {
            prop_assert!(group.grants.is_sorted_by_key(|cell| (cell.resource.clone(), cell.class)));
            prop_assert!(group.grants.iter().all(|cell| !cell.levels.is_empty()));
        }
        for zone in org.zones.values() {
            let above = std::iter::successors(Some(zone), |z| {
                z.parent.as_ref().and_then(|parent| org.zones.get(parent))
            });
            prop_assert!(above.take(6).count() <= 5, "no cycle, at most five levels (AG-37)");
            prop_assert!(zone.parent.as_ref().is_none_or(|parent| org.zones.contains_key(parent)));
        }
    }
    Ok(())
}

proptest! {
    #[test]
    fn every_step_keeps_the_laws(steps in steps(24)) {
        let mut world = world();
        for (number, step) in (0u64..).zip(&steps) {
            let before = world.clone();
            let mut twin = world.clone();
            let executed = play(&mut world, step);

            // Planning is deterministic: another replica does the same.
            let elsewhere = play(&mut twin, step);
            prop_assert_eq!(&executed.outcome, &elsewhere.outcome);
            prop_assert_eq!(&executed.changes, &elsewhere.changes);
            prop_assert_eq!(&executed.row, &elsewhere.row);
            let asked = envelope(request(world.now, number), step.actor.clone(), world.now, step.command.clone());
            let planned = plan(&before.state, &asked, Tick(world.now));
            prop_assert_eq!(planned.as_ref().map_or_else(|_| Vec::new(), |plan| plan.changes.clone()), executed.changes.clone());

            // Preview tells what executing does.
            let previewed = preview(&before.state, &step.actor, std::slice::from_ref(&step.command), Tick(world.now), false);
            prop_assert_eq!(&previewed.changes, &without_internal(&executed.changes));
            let rejected = match &executed.outcome {
                Outcome::Rejected(rejection) => Some((0, rejection.clone())),
                Outcome::Committed { .. } => None,
            };
            prop_assert_eq!(previewed.rejected, rejected);

            // A rejection, and a command that changes nothing, leave a record of the request and
            // the time behind.
            let changed = !executed.changes.is_empty();
            prop_assert_eq!(executed.row.is_some(), changed);
            prop_assert_eq!(world.state.revision.0, before.state.revision.0 + u64::from(changed));
            prop_assert_eq!(world.state.tick, Tick(world.now));
            prop_assert!(world.state.requests.contains_key(&executed.recorded.expect("recorded")));
            if let Outcome::Committed { revision, changed: said, .. } = &executed.outcome {
                prop_assert_eq!((*revision, *said), (world.state.revision, changed));
            }
            if !changed {
                same_policy(&before.state, &world.state)?;
            }

            // Each change contains the previous object, no object is changed twice, and each change
            // makes a difference.
            let mut ids = Vec::new();
            for change in &executed.changes {
                let id = change.id().expect("a change has a side");
                prop_assert_eq!(&before.state.get(&id), &change.before);
                prop_assert_eq!(&world.state.get(&id), &change.after);
                prop_assert!(change.before != change.after);
                if let Some(after) = &change.after {
                    prop_assert_eq!(after.meta().revision, world.state.revision);
                }
                ids.push(id);
            }
            let named = ids.len();
            ids.sort();
            ids.dedup();
            prop_assert_eq!(ids.len(), named);

            // Applying the changes has the same effect as planning them, also if some were already
            // applied before a crash.
            for done in 0..=executed.changes.len() {
                let mut replayed = before.state.clone();
                apply_all(&mut replayed, executed.changes.get(..done).unwrap_or_default());
                apply_all(&mut replayed, &executed.changes);
                same_policy(&replayed, &world.state)?;
            }

            // Undo: the sides of each change are swapped, and the last change comes first.
            let mut undone = world.state.clone();
            for Delta { before, after } in executed.changes.iter().rev() {
                undone.apply(&Delta { before: after.clone(), after: before.clone() });
            }
            same_policy(&undone, &before.state)?;

            check_invariants(&world.state)?;
        }
        // Derived data can be rebuilt from the objects alone.
        same_policy(&rebuilt(&world.state), &world.state)?;
    }

    #[test]
    fn a_history_replayed_from_any_point_ends_the_same(steps in steps(30), from in 0usize..30, crash in 0usize..30) {
        let mut world = world();
        let (mut states, mut history) = (vec![world.state.clone()], Vec::new());
        for step in &steps {
            let changes = play(&mut world, step).changes;
            history.extend(changes.into_iter().map(|change| (world.state.revision, change)));
            states.push(world.state.clone());
        }
        // After a crash, the log is replayed from an early revision, on rows that may already be
        // those of a later one.
        let (from, crash) = (from % states.len(), crash % states.len());
        let early = states.get(from.min(crash)).expect("a state").revision;
        let mut resumed = rebuilt(states.get(from.max(crash)).expect("a state"));
        for (_, change) in history.iter().filter(|(revision, _)| *revision > early) {
            resumed.apply(change);
        }
        same_policy(&resumed, &world.state)?;
    }

    #[test]
    fn every_request_repeated_applies_once(steps in steps(16)) {
        let mut world = world();
        let mut number = 5_000u64;
        for step in &steps {
            // No days pass here, since an outcome is only kept for so long, and a request can't be
            // repeated without it.
            world.now += step.after_ms % 5_000;
            number += 1;
            let first = envelope(request(world.now, number), step.actor.clone(), world.now, step.command.clone());
            let executed = world.execute(&first);
            let after = world.state.clone();
            let again = world.execute(&first);
            prop_assert!(again.repeated && again.changes.is_empty() && again.row.is_none());
            prop_assert_eq!(again.outcome, executed.outcome);
            same_policy(&after, &world.state)?;
            prop_assert_eq!(after.revision, world.state.revision);
            prop_assert_eq!(after.requests.len(), world.state.requests.len());
        }
    }

    #[test]
    fn a_previewed_change_can_be_made_from_what_it_read(steps in steps(16), last in bailiwick_fixtures::sequences::step()) {
        let mut world = world();
        for step in &steps {
            play(&mut world, step);
        }
        let previewed = preview(&world.state, &last.actor, std::slice::from_ref(&last.command), Tick(world.now), true);
        let mut asked = envelope(request(world.now, 9_999), last.actor, world.now, last.command);
        asked.reads = previewed.reads.clone();
        let mut state = world.state.clone();
        let executed = execute(&mut state, &asked);
        prop_assert_eq!(&without_internal(&executed.changes), &previewed.changes);
        if !executed.changes.is_empty() {
            // A second change that was made from the same reading comes too late.
            let mut again = asked.clone();
            again.request_id = request(world.now, 10_000);
            let refused = execute(&mut state, &again).outcome;
            prop_assert!(matches!(refused, Outcome::Rejected(_)), "{:?}", refused);
        }
    }

    #[test]
    fn a_batch_is_previewed_as_it_is_executed(steps in steps(12), batch in steps(6)) {
        let mut world = world();
        for step in &steps {
            play(&mut world, step);
        }
        let now = Tick(world.now);
        let commands: Vec<_> = batch.iter().map(|step| step.command.clone()).collect();
        let previewed = preview(&world.state, &operator(), &commands, now, true);
        let (mut state, mut changes, mut rejected) = (world.state.clone(), Vec::new(), None);
        for (place, command) in commands.iter().enumerate() {
            let executed = execute(&mut state, &envelope(request(world.now, 20_000 + place as u64), operator(), world.now, command.clone()));
            if let Outcome::Rejected(rejection) = executed.outcome {
                rejected = Some((place, rejection));
                break;
            }
            changes.extend(without_internal(&executed.changes));
        }
        prop_assert_eq!(previewed.rejected, rejected);
        prop_assert_eq!(previewed.changes, changes);
    }
}
