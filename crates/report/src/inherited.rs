//! The permission sets that a user inherits from user groups, with the group of each. The reports
//! `whoami` and `what_can` include these sets, but cannot name their source.

use bailiwick_model::object::User;
pub use bailiwick_model::report::list::InheritedSet;
use bailiwick_model::state::{OrgState, State};

/// Returns the inherited sets that are in force or start later.
pub fn inherited_sets(state: &State, org: &OrgState, user: &User) -> Vec<InheritedSet> {
    org.sets_of(user)
        .filter(|held| held.bounds.not_after.is_none_or(|end| state.clock < end))
        .filter_map(|held| {
            let set = held.grant.set.clone();
            let group = held.group?.clone();
            let places = held.reach(org, user).places(org);
            (!places.is_empty()).then_some(InheritedSet { set, group, places, bounds: held.bounds })
        })
        .collect()
}
