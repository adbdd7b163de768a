//! Policy files of random orgs with every kind of object. Applying an org's own export changes
//! nothing, and a file of one field changes only that field.

#![expect(
    clippy::indexing_slicing,
    reason = "a test that reaches beyond its own fixtures is to fail there"
)]

use std::sync::Arc;

use bailiwick_fixtures::scenes::state;
use bailiwick_policy::object::{Delta, Group, GroupKind, Object};
use bailiwick_policy::state::State;
use bailiwick_testkit::policy_files::{OneField, changes, exported, settled};
use proptest::prelude::*;
use serde_json::Value;

fn applied(state: &State, file: &Value, prune: bool) -> State {
    let mut after = state.clone();
    changes(state, &state.orgs["acme"], file, prune)
        .unwrap()
        .iter()
        .for_each(|change| after.apply(change));
    after
}

/// Random orgs with two restrictions that real ones have: only built-in groups grant everything,
/// and every till has a store.
fn orgs() -> impl Strategy<Value = State> {
    state().prop_map(|mut state| {
        let groups: Vec<Arc<Group>> =
            state.orgs.values().flat_map(|org| org.groups.values()).cloned().collect();
        for group in
            groups.into_iter().filter(|group| group.wildcard && group.kind == GroupKind::Custom)
        {
            state.put(&Object::Group(Arc::new(Group { wildcard: false, ..(*group).clone() })));
        }
        let tills: Vec<Object> = state
            .orgs
            .values()
            .flat_map(|org| org.tills.values())
            .cloned()
            .map(Object::Till)
            .collect();
        for till in tills {
            if let Object::Till(of) = &till
                && !state.orgs[&of.org].stores.contains_key(&of.store)
            {
                state.apply(&Delta { before: Some(till), after: None });
            }
        }
        state
    })
}

proptest! {
    #[test]
    fn an_export_changes_nothing(state in orgs()) {
        for (org, other) in [("acme", "beta"), ("beta", "acme")] {
            let file = exported(&state.orgs[org]);
            prop_assert_eq!(changes(&state, &state.orgs[org], &file, true).unwrap(), Vec::new());
            // The export of the other org, applied twice, changes nothing the second time.
            let other = exported(&state.orgs[other]);
            let mut after = state.clone();
            changes(&state, &state.orgs[org], &other, false).unwrap().iter().for_each(|change| after.apply(change));
            prop_assert_eq!(changes(&after, &after.orgs[org], &other, false).unwrap(), Vec::new());
        }
    }

    #[test]
    fn a_file_of_one_field_changes_that_field_and_nothing_else(state in orgs(), other in orgs(), draw in any::<[usize; 3]>()) {
        let present = exported(&state.orgs["acme"]);
        let Some(one) = OneField::drawn(&present, &exported(&other.orgs["acme"]), draw) else { return Ok(()) };
        let after = applied(&state, &one.file(), false);
        prop_assert_eq!(settled(&exported(&after.orgs["acme"])), one.laid_over(&present), "{:?}", one);
        prop_assert_eq!(changes(&after, &after.orgs["acme"], &one.file(), false).unwrap(), Vec::new(), "{:?}", one);
    }
}
