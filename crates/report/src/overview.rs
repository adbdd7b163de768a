//! An organisation at a glance: key figures, what expires soon, and what awaits approval. Every
//! count and list covers only what the viewer sees.

mod directories;
mod expiring;
mod names;
mod notices;
mod reviews;
mod schedules;
mod sentences;
mod suspensions;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_model::ids::{GroupId, ObjectId, OrgCode, StoreCode, Tick};
use bailiwick_model::object::{Store, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::reach::stores_in;
pub use bailiwick_model::report::notices::{Notice, NoticeKind, Recipient};
pub use bailiwick_model::report::overview::{
    ApplicationCounts, ChangeSummary, Expiry, GroupShare, LISTED, Listed, Overview,
    PendingProposal, ScheduleSummary, StoreCounts, UserCounts,
};
use bailiwick_model::state::{OrgState, State};

use crate::reviews::open_reviews;
use crate::trials;
use names::Names;
pub use notices::notices;
pub use schedules::schedules;
pub use sentences::summarize_change;

/// How far ahead expiries are reported, in days.
pub const EXPIRY_DAYS: u64 = 30;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Summarizes an org at the time `now`. Returns `None` if the viewer does not see the org.
pub fn overview(state: &State, viewer: &Viewer, code: &OrgCode, now: Tick) -> Option<Overview> {
    if !visible(viewer, state, &ObjectId::Org(code.clone())) {
        return None;
    }

    let visibility = Visibility::new(state, viewer);
    let names = Names::new(&visibility, code)?;
    // `shown` lacks the hidden kinds of objects, but still has all stores and users.
    let org = state.orgs.get(code)?;
    let shown = names.org;
    let (stores, by_group) = count_stores(&visibility, org);

    Some(Overview {
        stores,
        users: count_users(&visibility, org),
        applications: count_applications(state, viewer, org),
        groups: group_shares(shown, &by_group),
        trials: trial_shares(&visibility, org, shown),
        suspended_places: suspended_places(&visibility, org, shown),
        break_glass: expiring::break_glass(&visibility, &names),
        expiring: expiring::within_period(state, viewer, &names, now),
        proposals: proposals(&names),
        reviews: open_reviews(state, viewer, org).into(),
        schedules: schedules::open(state, viewer, &names),
        cluster_version: Some(state.cluster_version),
    })
}

/// The number of stores by explicit access group. Stores that inherit the default are under `None`.
type StoresByGroup<'a> = BTreeMap<Option<&'a GroupId>, u64>;

fn count_stores<'a>(
    visibility: &Visibility<'_>,
    org: &'a OrgState,
) -> (StoreCounts, StoresByGroup<'a>) {
    let Some(sets) = visibility.store_sets() else { return count_all_stores(org) };
    // A store can be in both a zone's and a concept's set.
    let codes: BTreeSet<&StoreCode> = sets.iter().flatten().collect();
    let seen = codes.into_iter().filter(|code| visibility.sees_store(code));
    let mut counts = StoreCounts::default();
    let mut by_group = StoresByGroup::new();
    for store in seen.filter_map(|code| org.stores.get(code)) {
        add_store(&mut counts, org, store);
        *by_group.entry(store.group.as_ref()).or_default() += 1;
    }
    (counts, by_group)
}

fn add_store(counts: &mut StoreCounts, org: &OrgState, store: &Store) {
    let is_open = org.is_open(store);
    counts.total += 1;
    counts.closed += u64::from(!is_open);
    counts.suspended += u64::from(!store.active);
    counts.observed += u64::from(org.observes(store));
    for till in org.tills_of(&store.code) {
        counts.tills += 1;
        counts.tills_in_service += u64::from(is_open && till.active);
    }
}

/// Uses the org's running totals, so that the cost does not grow with the number of stores.
fn count_all_stores(org: &OrgState) -> (StoreCounts, StoresByGroup<'_>) {
    let mut counts = StoreCounts::default();
    let mut by_group = StoresByGroup::new();
    for (class, members) in &org.members {
        counts.total += members.stores;
        counts.closed += members.stores.saturating_sub(members.stores_active);
        counts.tills += members.tills;
        counts.tills_in_service += members.tills_live;
        if class.as_ref().map_or(org.org.default_observe, |(_, observes)| *observes) {
            counts.observed += members.stores;
        }
        *by_group.entry(class.as_ref().map(|(group, _)| group)).or_default() += members.stores;
    }
    counts.suspended = if org.suspended_places == 0 {
        counts.closed
    } else {
        org.stores.values().filter(|store| !store.active).count() as u64
    };
    (counts, by_group)
}

fn count_users(visibility: &Visibility<'_>, org: &OrgState) -> UserCounts {
    let mut counts = UserCounts::default();
    for user in org.users.values().filter(|user| visibility.sees_user(&user.id)) {
        match user.user_type {
            UserType::Owner => counts.owners += 1,
            UserType::Admin => counts.admins += 1,
            UserType::Standard => counts.standard += 1,
        }
        counts.suspended += u64::from(!user.active);
    }
    counts
}

fn count_applications(state: &State, viewer: &Viewer, org: &OrgState) -> Option<ApplicationCounts> {
    // A viewer sees all applications or none, so any ID tells, even if the org has no application.
    let any = ObjectId::Application(org.org.org.clone(), "any".parse().ok()?);
    if !visible(viewer, state, &any) {
        return None;
    }
    let mut counts = ApplicationCounts::default();
    for application in org.applications.values() {
        counts.total += 1;
        counts.suspended += u64::from(!application.active);
        counts.locked_out += u64::from(application.active && state.is_locked_out(application));
    }
    Some(counts)
}

fn group_shares(shown: &OrgState, by_group: &StoresByGroup<'_>) -> Listed<GroupShare> {
    let stores_of = |group: Option<&GroupId>| by_group.get(&group).copied().unwrap_or(0);
    let mut shares = Vec::new();
    for group in shown.groups.values().filter(|group| group.active) {
        let is_default = shown.org.default_group.as_ref() == Some(&group.id);
        let inherited = if is_default { stores_of(None) } else { 0 };
        shares.push(GroupShare {
            id: group.id.clone(),
            name: group.name.to_string(),
            stores: stores_of(Some(&group.id)) + inherited,
            is_default,
        });
    }
    shares.sort_by_key(|share| Reverse(share.stores));
    shares.into()
}

fn trial_shares(
    visibility: &Visibility<'_>,
    org: &OrgState,
    shown: &OrgState,
) -> Listed<GroupShare> {
    let mut shares = Vec::new();
    for group in shown.groups.values() {
        let trial = trials::of_group(visibility, org, &group.id);
        if trial.stores > 0 || trial.default {
            shares.push(GroupShare {
                id: group.id.clone(),
                name: group.name.to_string(),
                stores: trial.stores,
                is_default: trial.default,
            });
        }
    }
    shares.sort_by_key(|share| Reverse(share.stores));
    shares.into()
}

fn suspended_places(
    visibility: &Visibility<'_>,
    org: &OrgState,
    shown: &OrgState,
) -> Listed<(Place, u64)> {
    let zones = shown.zones.values().filter(|zone| zone.suspended);
    let concepts = shown.concepts.values().filter(|concept| concept.suspended);
    let places: Vec<Place> = zones
        .map(|zone| Place::Zone(zone.code.clone()))
        .chain(concepts.map(|concept| Place::Concept(concept.code.clone())))
        .collect();
    let Listed { items, total } = Listed::from(places);
    let with_stores = |place: Place| {
        let sets = stores_in(org, &place);
        (place, sets.iter().map(|stores| visibility.stores(Some(stores))).sum())
    };
    Listed { items: items.into_iter().map(with_stores).collect(), total }
}

fn proposals(names: &Names<'_>) -> Listed<PendingProposal> {
    let mut items = Vec::new();
    for proposal in names.org.proposals.values().take(LISTED) {
        let proposer = match &proposal.user {
            Some(user) => names.user(user),
            None => proposal.meta.created_by.to_string(),
        };
        items.push(PendingProposal {
            id: proposal.id,
            proposer,
            change: names.describe(proposal.requested()),
            reason: proposal.reason.as_deref().map(str::to_owned),
            until: proposal.until,
        });
    }
    Listed { items, total: names.org.proposals.len() as u64 }
}
