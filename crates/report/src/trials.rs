//! Counts the stores at which access groups are observed (AG-33), as far as a viewer sees them.

use std::collections::BTreeSet;

use bailiwick_decide::authority::visibility::Visibility;
use bailiwick_model::ids::{GroupId, StoreCode};
use bailiwick_model::object::Store;
use bailiwick_model::report::list::GroupTrial;
use bailiwick_model::state::OrgState;

/// Where a group is on trial, and where it leaves stores open.
pub(crate) fn of_group(visibility: &Visibility<'_>, org: &OrgState, group: &GroupId) -> GroupTrial {
    let default = org.org.default_trial.as_ref() == Some(group);
    let mut stores = visibility.stores(org.on_trial.get(group));
    if default {
        let with_own = org.on_trial.values().flatten();
        let with_own = count(visibility, org, with_own, |store| store.group.is_none());
        stores += inheriting(visibility, org).saturating_sub(with_own);
    }

    let mut open = 0;
    if org.members.contains_key(&Some((group.clone(), true))) {
        let allocated = org.allocated.get(group).into_iter().flatten();
        open += count(visibility, org, allocated, |store| store.observe);
    }
    if org.org.default_observe && org.org.default_group.as_ref() == Some(group) {
        open += inheriting(visibility, org);
    }
    GroupTrial { stores, open, default }
}

/// The number of visible stores that inherit the default.
pub(crate) fn inheriting(visibility: &Visibility<'_>, org: &OrgState) -> u64 {
    let Some(sets) = visibility.store_sets() else {
        return org.members.get(&None).map_or(0, |members| members.stores);
    };

    // A store can be in both a zone's and a concept's set.
    let codes: BTreeSet<&StoreCode> = sets.iter().flatten().collect();
    count(visibility, org, codes.into_iter(), |store| store.group.is_none())
}

fn count<'a>(
    visibility: &Visibility<'_>,
    org: &OrgState,
    codes: impl Iterator<Item = &'a StoreCode>,
    counts: impl Fn(&Store) -> bool,
) -> u64 {
    let seen = codes.filter(|code| visibility.sees_store(code));
    seen.filter_map(|code| org.stores.get(code)).filter(|store| counts(store)).count() as u64
}
