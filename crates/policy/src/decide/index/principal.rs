//! The part of a user or an application that decisions read: everything that they hold now, by
//! number, with the places where they hold it.
//!
//! A key stands for something that can be held: a scope, a permission or a domain. A scope is also
//! held if another held scope includes it. The assignment that grants a key doesn't matter here,
//! only its places. Assignments that aren't in force are left out; the records are created again
//! when time limits begin or end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use super::people::PlaceInterner;
use super::place_id::{Kind, PlaceId};
use super::symbols::{CONTROLLED, NOBODY, SymbolTable, domain_key, scope_key};
use super::usage_bits::Use;
use crate::model::ids::UserGroupId;
use crate::model::object::{
    Application, ApplicationType, Audience, RoleGrant, User, UserGroup, UserType,
};
use crate::model::place::Place;
use crate::model::scopes;
use crate::model::state::{OrgState, State};

/// Places of a key that can have a usage mark.
const MARKS: usize = u32::BITS as usize;

/// Where a key is held: a place or a list of places, with a usage mark for each.
#[derive(Debug)]
struct Holding {
    at: PlaceId,
    used: AtomicU32,
}

impl Holding {
    fn new(at: PlaceId) -> Self {
        Self { at, used: AtomicU32::new(0) }
    }
}

/// A `Holding` with the storage of its lists.
#[derive(Clone, Copy, Debug)]
pub struct Held<'a> {
    holding: &'a Holding,
    lists: &'a [PlaceId],
}

impl<'a> Held<'a> {
    #[inline(always)]
    fn places(self) -> &'a [PlaceId] {
        self.holding.at.places(self.lists)
    }

    /// Returns a bit for each of its places that meets a condition. The last bit stands for all
    /// further places.
    #[inline(always)]
    pub fn which(self, such: impl Fn(PlaceId) -> bool) -> u32 {
        let is = |place: &PlaceId| place.places(self.lists).iter().any(|place| such(*place));
        self.places()
            .iter()
            .zip(0u32..)
            .fold(0, |bits, (place, at)| bits | u32::from(is(place)) << at.min(u32::BITS - 1))
    }

    /// Returns whether the holding was used lately at all of these places. `Untracked` if it has
    /// too many places for marks.
    #[inline]
    pub fn was_used(self, at: u32) -> Use {
        // Lists sort after places, so looking at the last item is enough.
        let places = self.places();
        if places.len() > MARKS
            || places.last().is_some_and(|last| matches!(last.kind(), Kind::List(_)))
        {
            return Use::Untracked;
        }
        if at & !self.holding.used.load(Ordering::Relaxed) == 0 { Use::Seen } else { Use::New }
    }

    /// Marks the holding as used at these places.
    pub fn mark(self, at: u32) {
        self.holding.used.fetch_or(at, Ordering::Relaxed);
    }
}

#[derive(Debug)]
struct Right {
    number: u32,
    /// Whether the privilege was used lately.
    used: AtomicBool,
}

/// A user or an application.
#[derive(Debug, Default)]
pub struct PrincipalRecord {
    pub active: bool,
    /// Whether it has keys, none of which is valid.
    pub key_expired: bool,
    /// Whether the user owns the org.
    pub owner: bool,
    /// Whether the user is an employee of the org.
    pub employee: bool,
    /// An application that is an extension.
    pub extension: bool,
    /// Whether it may act in the whole org.
    pub everywhere: bool,
    /// Slot of an application's access group plus one; 0 is none.
    pub group: u32,
    /// The places where it may act at all.
    pub reach: Box<[PlaceId]>,
    /// What is held, by key: a hash table with open addressing, at most two thirds full. So a
    /// lookup waits for memory once, and once more if there is a list.
    keys: Box<[(u32, Holding)]>,
    /// Lists of places, each after its length. Keys from the same assignment share a list. The
    /// lists of several assignments are merged into one, or into a list of lists if there are too
    /// many places.
    lists: Box<[PlaceId]>,
    /// Privileges, sorted.
    privileges: Box<[Right]>,
    /// Whether the owner, or anything that the user or application holds, was used lately.
    used: AtomicBool,
}

impl PrincipalRecord {
    /// How many keys there is room for.
    pub fn capacity(&self) -> usize {
        self.keys.len()
    }

    /// Returns where a key is held; `None` if it isn't.
    #[inline]
    pub fn held(&self, key: u32) -> Option<Held<'_>> {
        if key == NOBODY {
            return None;
        }
        let mut at = place(key, self.keys.len());
        loop {
            let (known, holding) = self.keys.get(at)?;
            if *known == key {
                return Some(Held { holding, lists: &self.lists });
            }
            if *known == NOBODY {
                return None;
            }
            at = if at + 1 == self.keys.len() { 0 } else { at + 1 };
        }
    }

    /// Prefetches the memory of a key.
    #[inline]
    pub fn prefetch(&self, key: u32) {
        if let Some(at) = self.keys.get(place(key, self.keys.len())) {
            super::prefetch::value(at);
        }
    }

    /// The mark of a privilege; none if it isn't held.
    pub fn privilege(&self, number: u32) -> Option<&AtomicBool> {
        let at = self.privileges.binary_search_by_key(&number, |right| right.number).ok()?;
        self.privileges.get(at).map(|right| &right.used)
    }

    /// Returns the mark that is set whenever anything of this record is used. An owner has no other
    /// marks.
    pub fn itself(&self) -> &AtomicBool {
        &self.used
    }

    /// Clears all usage marks.
    pub fn forget_use(&self) {
        // This mark is set after all others, so without it there is nothing to clear.
        if self.used.swap(false, Ordering::Acquire) {
            self.keys.iter().for_each(|(_, holding)| holding.used.store(0, Ordering::Relaxed));
            self.privileges.iter().for_each(|right| right.used.store(false, Ordering::Relaxed));
        }
    }
}

/// Returns the slot where the search for a key begins. Keys are consecutive numbers, so they are
/// scattered by a multiplication.
#[inline(always)]
fn place(key: u32, places: usize) -> usize {
    ((u64::from(key.wrapping_mul(0x9e37_79b1)) * places as u64) >> u32::BITS) as usize
}

/// What user groups grant: for each list of places, the keys that are held there. A cache for
/// creating several records.
pub type GroupKeys<'a> = BTreeMap<&'a UserGroupId, BTreeMap<&'a [Place], Vec<u32>>>;

/// What the access controls of a user group grant now. Their scopes overlap much, and each is
/// listed once.
fn keys_of_group<'a>(
    state: &State,
    org: &OrgState,
    group: &'a UserGroup,
    names: &SymbolTable,
) -> BTreeMap<&'a [Place], Vec<u32>> {
    let mut all: BTreeMap<&[Place], Vec<u32>> = BTreeMap::new();
    for grant in group.controls.iter().filter(|grant| grant.bounds.hold(state.clock)) {
        let Some(scopes) = scopes::of_control(&state.platform, org, &grant.control) else {
            continue;
        };
        let (held, added) =
            (all.entry(&grant.places).or_default(), keys(&names.closure(scopes), names));
        held.extend((!added.is_empty()).then_some(CONTROLLED));
        held.extend(added);
    }
    for held in all.values_mut() {
        held.sort_unstable();
        held.dedup();
    }
    all
}

/// The keys of some scopes, and of their domains.
pub fn keys(scopes: &[u32], names: &SymbolTable) -> Vec<u32> {
    let domains: BTreeSet<u32> =
        scopes.iter().filter_map(|scope| Some(names.scope(*scope)?.domain)).collect();
    scopes
        .iter()
        .map(|scope| scope_key(*scope))
        .chain(domains.into_iter().map(domain_key))
        .collect()
}

/// Collects what a user or an application holds.
struct Maker<'a, 'b> {
    atlas: &'a mut PlaceInterner<'b>,
    /// Lists of places that were stored already.
    known: BTreeMap<&'a [Place], PlaceId>,
    lists: Vec<PlaceId>,
    /// Keys with their places, unsorted and with duplicates.
    held: Vec<(u32, PlaceId)>,
}

impl<'a, 'b> Maker<'a, 'b> {
    fn new(atlas: &'a mut PlaceInterner<'b>) -> Self {
        Self { atlas, known: BTreeMap::new(), lists: Vec::new(), held: Vec::new() }
    }

    /// Adds keys that are held at places; none are the whole org.
    fn hold(&mut self, keys: impl IntoIterator<Item = u32>, places: &'a [Place]) {
        let at = match places {
            [] => PlaceId::ORG,
            [one] => self.atlas.place_id(one),
            several => *self.known.entry(several).or_insert_with(|| {
                let list = PlaceId::list(self.lists.len());
                self.lists.push(PlaceId::length(several.len()));
                self.lists.extend(several.iter().map(|place| self.atlas.place_id(place)));
                list
            }),
        };
        self.held.extend(keys.into_iter().map(|key| (key, at)));
    }

    fn finish(mut self, person: PrincipalRecord) -> PrincipalRecord {
        self.held.sort_unstable();
        self.held.dedup();
        let of_each_key = || self.held.chunk_by(|(left, _), (right, _)| left == right);
        let count = of_each_key().count();
        let mut keys: Vec<(u32, Holding)> =
            (0..count + count.div_ceil(2)).map(|_| (NOBODY, Holding::new(PlaceId::ORG))).collect();
        for held in of_each_key() {
            let [(key, at), more @ ..] = held else { continue };
            let mut at = *at;
            if !more.is_empty() {
                let all = united(held, &self.lists)
                    .unwrap_or_else(|| held.iter().map(|(_, at)| *at).collect());
                at = PlaceId::list(self.lists.len());
                self.lists.push(PlaceId::length(all.len()));
                self.lists.extend(all);
            }
            let first = place(*key, keys.len());
            let (before, after) = keys.split_at_mut(first);
            if let Some(free) = after.iter_mut().chain(before).find(|(key, _)| *key == NOBODY) {
                *free = (*key, Holding::new(at));
            }
        }
        PrincipalRecord { keys: keys.into(), lists: self.lists.into(), ..person }
    }
}

/// Merges the places of several assignments, without duplicates. `None` if they are too many for
/// usage marks.
fn united(held: &[(u32, PlaceId)], lists: &[PlaceId]) -> Option<Vec<PlaceId>> {
    let mut all = BTreeSet::new();
    for place in held.iter().flat_map(|(_, at)| at.places(lists)) {
        all.insert(*place);
        if all.len() > MARKS {
            return None;
        }
    }
    Some(all.into_iter().collect())
}

/// The record of a user.
pub fn of_user<'a>(
    state: &State,
    org: &'a OrgState,
    user: &'a User,
    names: &SymbolTable,
    atlas: &mut PlaceInterner<'_>,
    groups: &mut GroupKeys<'a>,
) -> PrincipalRecord {
    let more = user.more();
    let person = PrincipalRecord {
        active: user.active,
        owner: user.user_type == UserType::Owner,
        employee: user.audience() == Audience::Employee,
        everywhere: more.places.contains(&Place::Org),
        reach: atlas.place_ids(&more.places).into(),
        privileges: privileges(state, org, &more.roles, names),
        ..PrincipalRecord::default()
    };
    if person.owner || !person.active {
        return person;
    }
    let mut maker = Maker::new(atlas);
    let mut any_control = false;
    for membership in more.groups.iter().filter(|membership| membership.bounds.hold(state.clock)) {
        let Some(group) = org.user_groups.get(&membership.group) else { continue };
        let granted =
            groups.entry(&group.id).or_insert_with(|| keys_of_group(state, org, group, names));
        any_control |= !granted.is_empty();
        granted.iter().for_each(|(places, keys)| maker.hold(keys.iter().copied(), places));
    }
    if any_control {
        maker.hold(keys(names.defaults_of(user.audience()), names), &[]);
    }
    for grant in org.sets_in_force(user, state.clock).map(|set| set.grant) {
        let (grants, custom) = match org.sets.get(&grant.set) {
            Some(set) => (set.grants.as_slice(), true),
            None => {
                (state.platform.set(grant.set.as_str()).map_or(&[][..], |set| &set.grants), false)
            }
        };
        let permissions = grants
            .iter()
            .filter(|granted| names.has_module(granted.module.as_str()))
            .flat_map(|granted| {
                let offered =
                    if custom { names.offered(granted.module.as_str()) } else { granted.actions };
                (granted.actions & offered)
                    .each()
                    .map(|action| names.permission(granted.module.as_str(), action))
            });
        maker.hold(permissions, &grant.places);
    }
    maker.finish(person)
}

/// Creates the record of an application. `group` is the slot of its access group plus one.
pub fn of_application(
    state: &State,
    org: &OrgState,
    application: &Application,
    names: &SymbolTable,
    atlas: &mut PlaceInterner<'_>,
    group: u32,
) -> PrincipalRecord {
    let person = PrincipalRecord {
        active: application.active,
        key_expired: state.is_locked_out(application),
        extension: application.kind == ApplicationType::Extension,
        everywhere: true,
        group,
        reach: Box::new([PlaceId::ORG]),
        privileges: privileges(state, org, &application.roles, names),
        ..PrincipalRecord::default()
    };
    let mut maker = Maker::new(atlas);
    maker.hold(keys(&names.closure(application.scopes.iter()), names), &[]);
    maker.finish(person)
}

fn privileges(
    state: &State,
    org: &OrgState,
    roles: &[RoleGrant],
    names: &SymbolTable,
) -> Box<[Right]> {
    let all: BTreeSet<u32> = crate::model::bundles::rights_of(state, org, roles)
        .filter_map(|(_, right)| names.privilege(right))
        .collect();
    all.into_iter().map(|number| Right { number, used: AtomicBool::new(false) }).collect()
}
