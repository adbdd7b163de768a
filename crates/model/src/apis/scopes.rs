//! Scopes: which exist, which others they include, and which ones a user or an application holds
//! (the AC rules).

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::ids::*;
use crate::memberships::EffectiveMembership;
use crate::object::{Application, User, UserType};
use crate::place::{Bounds, Place};
use crate::platform::{Platform, PlatformScope, ScopeLevel};
use crate::reach::Reach;
use crate::state::{OrgState, State};

/// Where a scope comes from (AC-11).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Tier {
    /// The platform's catalogue.
    Platform,
    /// Defined by the org.
    Tenant,
    /// Brought by a custom entity.
    Generated,
}

/// The properties of a scope.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScopeInfo {
    /// Where it comes from.
    pub tier: Tier,
    /// The domain it belongs to: declared, the custom entity, or what its name has before the first
    /// dot.
    pub domain: String,
    /// The entity it is about; none for one that the org defined.
    pub entity: Option<EntityId>,
    /// What it permits; `None` for a scope that the org defined.
    pub level: Option<ScopeLevel>,
    /// Whether it covers only its holder's own instances (AC-16).
    pub own: bool,
}

/// Finds a scope by id, in all tiers.
pub fn find(platform: &Platform, org: &OrgState, id: &ScopeId) -> Option<ScopeInfo> {
    Some(match Definition::find(platform, org, id)? {
        Definition::Platform(scope) => ScopeInfo {
            tier: Tier::Platform,
            domain: scope.domain.as_str().to_owned(),
            entity: Some(scope.entity.clone()),
            level: Some(scope.level),
            own: scope.level.is_own(),
        },
        Definition::Tenant { own } => ScopeInfo {
            tier: Tier::Tenant,
            domain: id.as_str().split('.').next().unwrap_or_default().to_owned(),
            entity: None,
            level: None,
            own,
        },
        Definition::Generated(entity, level) => ScopeInfo {
            tier: Tier::Generated,
            domain: entity.as_str().to_owned(),
            entity: Some(entity.clone()),
            level: Some(level),
            own: level.is_own(),
        },
    })
}

/// What defines a scope. Finding it allocates nothing, because reports look up every scope of every
/// user.
#[derive(Clone, Copy)]
enum Definition<'a> {
    Platform(&'a PlatformScope),
    Tenant { own: bool },
    Generated(&'a EntityId, ScopeLevel),
}

impl<'a> Definition<'a> {
    fn find(platform: &'a Platform, org: &'a OrgState, id: &ScopeId) -> Option<Self> {
        if let Some(scope) = platform.scope(id.as_str()) {
            return Some(Self::Platform(scope));
        }
        if let Some(scope) = org.scopes.get(id) {
            return Some(Self::Tenant { own: scope.own });
        }
        let (entity, level) = of_entity(org, id)?;
        Some(Self::Generated(entity, level))
    }

    fn level(self) -> Option<ScopeLevel> {
        match self {
            Self::Platform(scope) => Some(scope.level),
            Self::Tenant { .. } => None,
            Self::Generated(_, level) => Some(level),
        }
    }

    /// Returns the scopes that this one includes directly (AC-12): by its level, and by declaration
    /// in the platform's catalogue.
    fn included(self, platform: &'a Platform) -> impl Iterator<Item = ScopeId> + 'a {
        let levels = self.level().map_or(&[][..], ScopeLevel::implies);
        let declared: &'a [ScopeId] = match self {
            Self::Platform(scope) => &scope.implies,
            Self::Tenant { .. } | Self::Generated(..) => &[],
        };
        let by_level = levels.iter().filter_map(move |level| self.at_level(platform, *level));
        by_level.chain(declared.iter().cloned())
    }

    /// Returns the scope of the same entity at another level.
    fn at_level(self, platform: &Platform, level: ScopeLevel) -> Option<ScopeId> {
        match self {
            Self::Platform(scope) => platform
                .scopes
                .iter()
                .filter(|other| other.level == level)
                .find(|other| other.entity == scope.entity && other.domain == scope.domain)
                .map(|other| other.id.clone()),
            Self::Tenant { .. } => None,
            Self::Generated(entity, _) => generated(entity, level),
        }
    }
}

/// Every scope that there is, of all tiers, in order.
pub fn all(platform: &Platform, org: &OrgState) -> BTreeSet<ScopeId> {
    let generated = org.entities.keys().flat_map(|entity| {
        ScopeLevel::ALL.into_iter().filter_map(move |level| generated(entity, level))
    });
    platform
        .scopes
        .iter()
        .map(|scope| scope.id.clone())
        .chain(org.scopes.keys().cloned())
        .chain(generated)
        .collect()
}

/// The scope that an entity generates at a level (AC-13).
pub fn generated(entity: &EntityId, level: ScopeLevel) -> Option<ScopeId> {
    [entity.as_str(), ".", entity.as_str(), level.suffix()].concat().parse().ok()
}

/// Returns the custom entity and the level of a generated scope. The id must be canonical.
fn of_entity<'a>(org: &'a OrgState, id: &ScopeId) -> Option<(&'a EntityId, ScopeLevel)> {
    // The name is the entity, a dot, the entity again, and a suffix. The entity may contain dots
    // itself.
    let (twice, level) = ScopeLevel::ALL
        .into_iter()
        .find_map(|level| Some((id.as_str().strip_suffix(level.suffix())?, level)))?;
    let (first, rest) = twice.split_at_checked(twice.len() / 2)?;
    if rest.strip_prefix('.') != Some(first) {
        return None;
    }

    let (entity, _) = org.entities.get_key_value(first)?;
    Some((entity, level))
}

/// Returns the canonical name of a scope. For scopes of a custom entity, `_read_own` and
/// `_manage_own` are accepted as other spellings (AC-13).
pub fn canonical(org: &OrgState, id: &ScopeId) -> ScopeId {
    let spelt = [("_read_own", "_readOwn"), ("_manage_own", "_manageOwn")];
    spelt
        .iter()
        .find_map(|(alias, proper)| {
            let named: ScopeId =
                format!("{}{proper}", id.as_str().strip_suffix(alias)?).parse().ok()?;
            of_entity(org, &named).map(|_| named)
        })
        .unwrap_or_else(|| id.clone())
}

/// For a scope that covers one's own instances, returns the scopes of the same entity that cover
/// all instances and include it. The holder of one of those isn't limited to their own instances
/// (AC-15, AC-17). Empty for any other scope.
pub fn wider(platform: &Platform, org: &OrgState, id: &ScopeId) -> Vec<ScopeId> {
    let Some(definition) = Definition::find(platform, org, id) else { return Vec::new() };
    let levels = definition.level().map_or(&[][..], ScopeLevel::wider);
    levels.iter().filter_map(|level| definition.at_level(platform, *level)).collect()
}

/// Returns the given scopes and all that they include, directly or not. Each is mapped to the scope
/// that includes it, or to `None` if it was given itself. Unknown scopes have no effect and are
/// left out.
pub fn closure<'a>(
    platform: &Platform,
    org: &OrgState,
    held: impl IntoIterator<Item = &'a ScopeId>,
) -> BTreeMap<ScopeId, Option<ScopeId>> {
    let mut all = BTreeMap::new();
    let mut pending = Vec::new();
    for id in held {
        let id = canonical(org, id);
        if let Some(definition) = Definition::find(platform, org, &id) {
            all.insert(id.clone(), None);
            pending.push((id, definition));
        }
    }
    // The scope that is named as including another must not depend on the order of `held`.
    pending.sort_unstable_by(|a, b| a.0.cmp(&b.0));

    while let Some((id, definition)) = pending.pop() {
        for lower in definition.included(platform) {
            if let Entry::Vacant(entry) = all.entry(lower)
                && let Some(definition) = Definition::find(platform, org, entry.key())
            {
                pending.push((entry.key().clone(), definition));
                entry.insert(Some(id.clone()));
            }
        }
    }
    all
}

/// A scope that a user or an application holds, with the assignment that grants it and the places
/// where it holds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize)]
pub struct HeldScope {
    pub scope: ScopeId,
    /// The scope that includes it, if it isn't held itself.
    #[serde(default)]
    pub implied_by: Option<ScopeId>,
    /// The user group that grants it; `None` for applications and owners.
    #[serde(default)]
    pub group: Option<UserGroupId>,
    /// The access control that grants it; `None` for applications and for the platform's default
    /// scopes (AC-4).
    #[serde(default)]
    pub control: Option<ControlId>,
    /// Where it holds; empty means the whole org (AC-22). All scopes of an assignment share the
    /// list, which can be long.
    #[serde(default)]
    pub places: Arc<[Place]>,
    /// The intersection of all time limits that apply.
    #[serde(default)]
    pub bounds: Bounds,
}

/// A scope at the places of its assignment, before the holder's reach limits them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct GrantedScope<'a> {
    pub held: HeldScope,
    /// The place of a placed membership, which limits the assignment instead of the user's own
    /// places (UM-2).
    pub member_at: Option<&'a Place>,
}

impl From<HeldScope> for GrantedScope<'_> {
    fn from(held: HeldScope) -> Self {
        Self { held, member_at: None }
    }
}

/// Returns the scopes of a control. The org's own control wins over a predefined one of the same
/// id.
pub fn of_control<'a>(
    platform: &'a Platform,
    org: &'a OrgState,
    id: &ControlId,
) -> Option<&'a [ScopeId]> {
    match org.controls.get(id) {
        Some(control) => Some(&control.scopes),
        None => platform.control(id.as_str()).map(|control| control.scopes.as_slice()),
    }
}

/// Returns the scopes that a user may use, once for each assignment that grants them, at the open
/// places that the membership reaches (AC-23). An owner may use every scope without an assignment
/// (UM-5).
pub fn of_user(state: &State, org: &OrgState, user: &User) -> Vec<HeldScope> {
    if user.user_type == UserType::Owner {
        return all(&state.platform, org).into_iter().map(|scope| unbound(scope, None)).collect();
    }

    let narrowed = |places: &[Place], membership: EffectiveMembership<'_>| {
        Reach::of_grant(places).and(org, &membership.reach(user)).open(org).into_grant()
    };
    ways(state, org, user, |_| true, narrowed).into_iter().map(|way| way.held).collect()
}

/// Like [`of_user`], but wherever the assignments hold, also at closed places and beyond the user's
/// own. A placed membership still limits its scopes to its place.
pub fn granted_to(state: &State, org: &OrgState, user: &User) -> Vec<HeldScope> {
    let narrowed = |places: &[Place], membership: EffectiveMembership<'_>| match membership.place {
        Some(_) => Reach::of_grant(places).and(org, &membership.reach(user)).into_grant(),
        None => Some(places.to_vec()),
    };
    ways(state, org, user, |_| true, narrowed).into_iter().map(|way| way.held).collect()
}

/// Returns the scopes that a decision evaluates, as if the user had only the selected access
/// controls.
pub fn granted_through<'a>(
    state: &State,
    org: &'a OrgState,
    user: &'a User,
    is_selected: impl Fn(&ControlId) -> bool,
) -> Vec<GrantedScope<'a>> {
    ways(state, org, user, is_selected, |places, _| Some(places.to_vec()))
}

/// Returns the scopes that a user's groups grant now, with the scopes that these include (AC-4,
/// AC-8). A membership of a group with a control also grants the platform's default scopes for the
/// user's audience. `narrowed` limits the places of a grant, and returns `None` if it holds nowhere.
fn ways<'a>(
    state: &State,
    org: &'a OrgState,
    user: &'a User,
    is_selected: impl Fn(&ControlId) -> bool,
    narrowed: impl Fn(&[Place], EffectiveMembership<'_>) -> Option<Vec<Place>>,
) -> Vec<GrantedScope<'a>> {
    let platform = &state.platform;
    let mut granted = Vec::new();
    let mut add = |scopes: &[ScopeId],
                   membership: EffectiveMembership<'a>,
                   control: Option<&ControlId>,
                   places: &[Place]| {
        let Some(places) = narrowed(places, membership).map(Arc::<[Place]>::from) else { return };
        for (scope, implied_by) in closure(platform, org, scopes) {
            let held = HeldScope {
                scope,
                implied_by,
                group: Some(membership.group.clone()),
                control: control.cloned(),
                places: places.clone(),
                bounds: membership.bounds,
            };
            granted.push(GrantedScope { held, member_at: membership.place });
        }
    };

    let mut controlled = BTreeSet::new();
    for membership in org.memberships_of(user).filter(|it| it.bounds.hold(state.clock)) {
        let Some(group) = org.user_groups.get(membership.group) else { continue };
        for grant in group.controls.iter().filter(|grant| grant.bounds.hold(state.clock)) {
            if !is_selected(&grant.control) {
                continue;
            }
            let Some(scopes) = of_control(platform, org, &grant.control) else { continue };
            let bounds = tighter(membership.bounds, grant.bounds);
            let membership = EffectiveMembership { bounds, ..membership };
            controlled.insert(membership);
            add(scopes, membership, Some(&grant.control), &grant.places);
        }
    }
    for membership in controlled {
        add(platform.defaults_of(user.audience()), membership, None, &[]);
    }

    granted.sort();
    granted
}

/// The scopes of an application's credential (AC-6).
pub fn of_application(state: &State, org: &OrgState, application: &Application) -> Vec<HeldScope> {
    closure(&state.platform, org, application.scopes.iter())
        .into_iter()
        .map(|(scope, implied_by)| unbound(scope, implied_by))
        .collect()
}

/// A scope that is held everywhere and always, through no group.
fn unbound(scope: ScopeId, implied_by: Option<ScopeId>) -> HeldScope {
    HeldScope {
        scope,
        implied_by,
        group: None,
        control: None,
        places: Arc::default(),
        bounds: Bounds::ALWAYS,
    }
}

/// Like [`tighter`], but `None` if the periods have no moment in common.
pub fn overlap(a: Bounds, b: Bounds) -> Option<Bounds> {
    let both = tighter(a, b);
    both.not_before.zip(both.not_after).is_none_or(|(from, end)| from < end).then_some(both)
}

/// Returns the intersection of two time limits.
pub fn tighter(a: Bounds, b: Bounds) -> Bounds {
    let until = match (a.not_after, b.not_after) {
        (Some(a), Some(b)) => Some(a.min(b)),
        (a, b) => a.or(b),
    };
    Bounds { not_before: a.not_before.max(b.not_before), not_after: until }
}
