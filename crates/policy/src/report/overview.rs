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

use serde::{Deserialize, Serialize};

pub use expiring::Expiry;
pub use notices::{Notice, NoticeKind, Recipient, notices};
pub use schedules::{ScheduleSummary, schedules};
pub use sentences::{ChangeSummary, summarize_change};

use crate::authority::visibility::{Sight, Viewer, visible};
use crate::model::ids::{GroupId, ObjectId, OrgCode, RequestId, StoreCode, Tick};
use crate::model::object::{Store, UserType};
use crate::model::place::Place;
use crate::model::reach::stores_in;
use crate::model::state::{OrgState, State};
use crate::report::reviews::{ReviewSummary, open_reviews};
use names::Names;

/// The number of items in each list. The totals count the rest.
pub const LISTED: usize = 20;
/// How far ahead expiries are reported, in days.
pub const EXPIRY_DAYS: u64 = 30;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The part of an organisation that a viewer sees.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Overview {
    pub stores: StoreCounts,
    pub users: UserCounts,
    /// `None` if the viewer may not see applications.
    pub applications: Option<ApplicationCounts>,
    /// The active access groups, those with the most stores first.
    pub groups: Listed<GroupShare>,
    /// Zones and concepts that are themselves suspended, each with its number of stores.
    pub suspended_places: Listed<(Place, u64)>,
    /// Break-glass allocations, the first to end first.
    pub break_glass: Listed<Expiry>,
    /// What ends within [`EXPIRY_DAYS`], the first to end first.
    pub expiring: Listed<Expiry>,
    /// The oldest first.
    pub proposals: Listed<PendingProposal>,
    /// The open access reviews.
    pub reviews: Listed<ReviewSummary>,
    /// Failed schedules, then pending ones by due time.
    pub schedules: Listed<ScheduleSummary>,
}

/// The first [`LISTED`] items of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed<T> {
    pub items: Vec<T>,
    /// The length of the whole list.
    pub total: u64,
}

/// Counts of stores and their tills.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StoreCounts {
    pub total: u64,
    /// Stores that are suspended, or lie in a suspended zone or concept.
    pub closed: u64,
    /// Stores that are themselves suspended.
    pub suspended: u64,
    /// Stores whose access group is observed and not enforced.
    pub observed: u64,
    pub tills: u64,
    /// Active tills of open stores.
    pub tills_in_service: u64,
}

/// Counts of users. The counts by type include suspended users.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UserCounts {
    pub owners: u64,
    pub admins: u64,
    pub standard: u64,
    pub suspended: u64,
}

/// Counts of applications.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ApplicationCounts {
    pub total: u64,
    pub suspended: u64,
    /// Active applications whose keys have all expired or been revoked.
    pub locked_out: u64,
}

/// An access group and the number of stores that have it, explicitly or by default.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GroupShare {
    pub id: GroupId,
    pub name: String,
    pub stores: u64,
    pub is_default: bool,
}

/// A change that awaits approval.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PendingProposal {
    pub id: RequestId,
    pub proposer: String,
    /// The proposed change, such as `allocate Kiosk to 3 stores`.
    pub change: String,
    pub reason: Option<String>,
    pub until: Tick,
}

/// Summarizes an org at the time `now`. Returns `None` if the viewer does not see the org.
pub fn overview(state: &State, viewer: &Viewer, code: &OrgCode, now: Tick) -> Option<Overview> {
    if !visible(viewer, state, &ObjectId::Org(code.clone())) {
        return None;
    }
    let sight = Sight::new(state, viewer);
    let names = Names::new(&sight, code)?;
    // `shown` lacks the hidden kinds of objects, but still has all stores and users.
    let (org, shown) = (state.orgs.get(code)?, names.org);
    let (stores, by_group) = count_stores(&sight, org);
    Some(Overview {
        stores,
        users: count_users(&sight, org),
        applications: count_applications(state, viewer, org),
        groups: group_shares(shown, &by_group),
        suspended_places: suspended_places(&sight, org, shown),
        break_glass: expiring::break_glass(&sight, &names),
        expiring: expiring::within_period(state, viewer, &names, now),
        proposals: proposals(&names),
        reviews: open_reviews(state, viewer, org).into(),
        schedules: schedules::open(state, viewer, &names),
    })
}

impl UserCounts {
    /// The number of users of all types.
    pub fn total(&self) -> u64 {
        self.owners + self.admins + self.standard
    }
}

impl<T> Default for Listed<T> {
    fn default() -> Self {
        Self { items: Vec::new(), total: 0 }
    }
}

impl<T> From<Vec<T>> for Listed<T> {
    fn from(mut items: Vec<T>) -> Self {
        let total = items.len() as u64;
        items.truncate(LISTED);
        Self { items, total }
    }
}

/// The number of stores by explicit access group. Stores that inherit the default are under `None`.
type StoresByGroup<'a> = BTreeMap<Option<&'a GroupId>, u64>;

fn count_stores<'a>(sight: &Sight<'_>, org: &'a OrgState) -> (StoreCounts, StoresByGroup<'a>) {
    let Some(sets) = sight.store_sets() else { return count_all_stores(org) };
    // A store can be in both a zone's and a concept's set.
    let codes: BTreeSet<&StoreCode> = sets.iter().flatten().collect();
    let seen = codes.into_iter().filter(|code| sight.sees_store(code));
    let (mut counts, mut by_group) = (StoreCounts::default(), StoresByGroup::new());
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
    let (mut counts, mut by_group) = (StoreCounts::default(), StoresByGroup::new());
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

fn count_users(sight: &Sight<'_>, org: &OrgState) -> UserCounts {
    let mut counts = UserCounts::default();
    for user in org.users.values().filter(|user| sight.sees_user(&user.id)) {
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

fn suspended_places(sight: &Sight<'_>, org: &OrgState, shown: &OrgState) -> Listed<(Place, u64)> {
    let zones = shown.zones.values().filter(|zone| zone.suspended);
    let concepts = shown.concepts.values().filter(|concept| concept.suspended);
    let places: Vec<Place> = zones
        .map(|zone| Place::Zone(zone.code.clone()))
        .chain(concepts.map(|concept| Place::Concept(concept.code.clone())))
        .collect();
    let Listed { items, total } = Listed::from(places);
    let with_stores = |place: Place| {
        let sets = stores_in(org, &place);
        (place, sets.iter().map(|stores| sight.stores(Some(stores))).sum())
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
