//! The part of a user or an application that decisions read: everything that they hold now, by
//! number, with the places where they hold it.
//!
//! A key stands for something that can be held: a scope, a permission, a domain or a membership. A
//! scope is also held if another held scope includes it. The assignment that grants a key doesn't
//! matter here, only its places and the reach that limits them. Assignments that aren't in force
//! are left out; the records are created again when time limits begin or end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::ids::{SetId, UserGroupId};
use bailiwick_model::object::{
    Application, ApplicationType, Audience, RoleGrant, User, UserGroup, UserType,
};
use bailiwick_model::place::Place;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

use super::holdings::{Held, Holdings, HoldingsBuilder};
use super::people::Interner;
use super::symbols::{CONTROLLED, SymbolTable, domain_key, scope_key};
use crate::names::aliases;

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
    /// Slot of an application's access group plus one; 0 is none.
    pub group: u32,
    /// What it holds within its own places.
    pub own: Holdings,
    /// What it holds through placed memberships, by place.
    placed: Box<[Holdings]>,
    /// A user's email address and external IDs.
    pub aliases: Box<[Arc<str>]>,
    /// Privileges, sorted.
    privileges: Box<[Right]>,
    /// Whether the owner, or anything that the user or application holds, was used lately.
    used: AtomicBool,
}

impl PrincipalRecord {
    /// How many keys there is room for.
    pub fn capacity(&self) -> usize {
        self.holdings().map(Holdings::capacity).sum()
    }

    /// Returns where a key is held, once for each reach that has it.
    #[inline(always)]
    pub fn held(&self, key: u32) -> impl Iterator<Item = Held<'_>> {
        self.holdings().filter_map(move |holdings| holdings.held(key))
    }

    #[inline(always)]
    fn holdings(&self) -> impl Iterator<Item = &Holdings> {
        std::iter::once(&self.own).chain(&self.placed)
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
            self.holdings().for_each(Holdings::forget_use);
            self.privileges.iter().for_each(|right| right.used.store(false, Ordering::Relaxed));
        }
    }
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
        let held = all.entry(&grant.places).or_default();
        let added = keys(&names.closure(scopes), names);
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

/// The record of a user.
pub fn of_user<'a>(
    state: &State,
    org: &'a OrgState,
    user: &'a User,
    names: &SymbolTable,
    interner: &mut Interner<'_>,
    groups: &mut GroupKeys<'a>,
) -> PrincipalRecord {
    let more = user.more();
    let person = PrincipalRecord {
        active: user.active,
        owner: user.user_type == UserType::Owner,
        employee: user.audience() == Audience::Employee,
        aliases: aliases(org, user).collect(),
        privileges: privileges(state, org, &more.roles, names),
        ..PrincipalRecord::default()
    };
    if person.owner || !person.active {
        return person;
    }

    let mut by_place: BTreeMap<Option<&Place>, Vec<&UserGroupId>> = BTreeMap::new();
    for membership in org.memberships_of(user).filter(|it| it.bounds.hold(state.clock)) {
        by_place.entry(membership.place).or_default().push(membership.group);
    }

    let mut grants = UserGrants { state, org, user, names, groups };
    let own = grants.holdings(None, &by_place.remove(&None).unwrap_or_default(), interner);
    let placed = by_place.iter().map(|(place, joined)| grants.holdings(*place, joined, interner));
    PrincipalRecord { own, placed: placed.collect(), ..person }
}

/// Converts the grants of one user to keys.
struct UserGrants<'a, 'r> {
    state: &'r State,
    org: &'a OrgState,
    user: &'a User,
    names: &'r SymbolTable,
    groups: &'r mut GroupKeys<'a>,
}

impl UserGrants<'_, '_> {
    /// What the user holds as a member of the `joined` groups at a place, or otherwise within their
    /// own places.
    fn holdings(
        &mut self,
        member_at: Option<&Place>,
        joined: &[&UserGroupId],
        interner: &mut Interner<'_>,
    ) -> Holdings {
        let Self { state, org, user, names, .. } = *self;
        let mut builder = HoldingsBuilder::new(interner);
        joined.iter().for_each(|group| builder.join(group));

        let mut any_control = false;
        for group in joined.iter().filter_map(|id| org.user_groups.get(*id)) {
            let granted = self
                .groups
                .entry(&group.id)
                .or_insert_with(|| keys_of_group(state, org, group, names));
            any_control |= !granted.is_empty();
            granted.iter().for_each(|(places, keys)| builder.hold(keys.iter().copied(), places));
        }
        if any_control {
            builder.hold(keys(names.defaults_of(user.audience()), names), &[]);
        }

        let direct = user.more().sets.iter().filter(|_| member_at.is_none());
        let inherited = joined.iter().flat_map(|group| org.attachments.group_sets(group));
        for grant in direct.chain(inherited).filter(|grant| grant.bounds.hold(state.clock)) {
            builder.hold(self.keys_of_set(&grant.set), &grant.places);
        }

        builder.finish(member_at.map_or(user.more().places.as_slice(), std::slice::from_ref))
    }

    /// The permissions of a set. An org's own set grants only what the catalogue still offers.
    fn keys_of_set(&self, set: &SetId) -> impl Iterator<Item = u32> {
        let names = self.names;
        let is_custom = self.org.sets.contains_key(set);
        let grants = grants_of_set(self.state, self.org, set).iter();

        grants.filter(move |it| names.has_module(it.module.as_str())).flat_map(move |granted| {
            let module = granted.module.as_str();
            let offered = if is_custom { names.offered(module) } else { granted.actions };
            (granted.actions & offered).each().map(move |action| names.permission(module, action))
        })
    }
}

/// Creates the record of an application. `group` is the slot of its access group plus one.
pub fn of_application(
    state: &State,
    org: &OrgState,
    application: &Application,
    names: &SymbolTable,
    interner: &mut Interner<'_>,
    group: u32,
) -> PrincipalRecord {
    let mut builder = HoldingsBuilder::new(interner);
    builder.hold(keys(&names.closure(application.scopes.iter()), names), &[]);

    PrincipalRecord {
        active: application.active,
        key_expired: state.is_locked_out(application),
        extension: application.kind == ApplicationType::Extension,
        group,
        own: builder.finish(&[Place::Org]),
        privileges: privileges(state, org, &application.roles, names),
        ..PrincipalRecord::default()
    }
}

fn privileges(
    state: &State,
    org: &OrgState,
    roles: &[RoleGrant],
    names: &SymbolTable,
) -> Box<[Right]> {
    let all: BTreeSet<u32> = bailiwick_model::bundles::rights_of(state, org, roles)
        .filter_map(|(_, right)| names.privilege(right))
        .collect();
    all.into_iter().map(|number| Right { number, used: AtomicBool::new(false) }).collect()
}
