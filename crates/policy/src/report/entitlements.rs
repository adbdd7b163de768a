//! What users and applications may do, as facts that can be compared: between two states for a
//! preview, between two subjects for a diff.
//!
//! A decision follows from these facts and the called endpoint, so if no fact differs, no decision
//! does. Conversely, each fact shows in some decision. So facts that can't show are left out: a
//! place within another one, an own scope if a scope for all instances is held as well, and a
//! privilege that permits nothing. One fact is about administration instead of decisions: where an
//! admin manages standard users.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::decide::evaluate::people::{CUSTOMER_PII, CUSTOMER_PROFILE, Principal};
use crate::decide::evaluate::{MatchedEndpoint, endpoints, own_group};
use crate::decide::request::{Obligations, Subject};
use crate::model::access::Level;
use crate::model::bundles::{grants_of_set, rights_of, set_grants};
use crate::model::ids::*;
use crate::model::object::{Audience, Endpoint, Group, User, UserType};
use crate::model::permission::{ADMINISTRATION, Action, Permission};
use crate::model::place::Place;
use crate::model::platform::ScopeLevel;
use crate::model::reach::{Reach, intersection};
use crate::model::scopes::{self, Tier};
use crate::model::state::{OrgState, State};
use crate::report::cancel;

/// Something that may be done.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// Everything, as an owner.
    Everything,
    /// Using a scope. With the entity that it gives access to, if any, and its level, if it has
    /// one.
    Scope(ScopeId, Option<EntityId>, Option<ScopeLevel>),
    /// A permission of the back office.
    Permission(Permission),
    /// Opening a node of the navigation tree: a domain or a custom entity (AC-14).
    Node(Arc<str>),
    /// Calls of an endpoint.
    Endpoint(EndpointId),
    /// Creating and removing standard users, and changing their assignments, as an admin (UM-3).
    StandardUsers,
}

/// [`What`] is released, so an action of a table or a rule is reported as a node with this prefix.
/// No node's ID has a space.
const ACTION: &str = "action ";

impl What {
    /// Returns whether this is an action of an action table or a rule.
    pub(crate) fn is_action(&self) -> bool {
        matches!(self, Self::Node(name) if name.starts_with(ACTION))
    }

    /// Returns whether one includes the other. A scope with an entity includes the same scope
    /// without it.
    fn includes(&self, other: &Self) -> bool {
        self == other
            || matches!((self, other), (Self::Scope(one, ..), Self::Scope(same, None, _)) if one == same)
    }
}

/// Something that a subject may do, and where.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Entitlement {
    pub what: What,
    /// The place. Everything below it is included.
    pub place: Place,
    /// Obligations of a permit. `places` means that reading is also permitted if the request names
    /// no place, but only for this place (AC-22).
    pub obligations: Obligations,
    /// Whether the decision also depends on the instance: on its owner (AC-18) or its type (APP-4).
    pub by_instance: bool,
    /// Whether it is permitted to everybody, even at closed places.
    #[serde(default)]
    pub open: bool,
}

impl fmt::Display for Entitlement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.what {
            What::Everything => f.write_str("everything, as owner"),
            What::Scope(scope, ..) => write!(f, "scope {scope}"),
            What::Permission(permission) => write!(f, "permission {permission}"),
            What::Node(action) if self.what.is_action() => f.write_str(action),
            What::Node(node) => write!(f, "node {node}"),
            What::Endpoint(endpoint) => write!(f, "{endpoint}"),
            What::StandardUsers => f.write_str("admin rights over standard users"),
        }?;
        if self.place != Place::Org {
            write!(f, " at {}", self.place)?;
        }
        let words = [
            (Obligations::OWN_ONLY, "own records only"),
            (Obligations::MASK, "masked"),
            (Obligations::OMIT_PCI, "without card data"),
            (Obligations::EMPTY, "empty"),
        ];
        words
            .iter()
            .filter(|(flag, _)| self.obligations.contains(*flag))
            .try_for_each(|(_, word)| write!(f, ", {word}"))?;
        if self.open { f.write_str(", public") } else { Ok(()) }
    }
}

/// Returns everything that a user or an application may do. Empty if every check of the subject is
/// denied.
pub fn entitlements(state: &State, org: &OrgState, subject: Subject<'_>) -> BTreeSet<Entitlement> {
    cancel::checkpoint();
    let Some(held) = Held::by_subject(state, org, subject) else { return BTreeSet::new() };
    if held.is_owner {
        return BTreeSet::from([Entitlement::everything()]);
    }
    let mut all = held.facts();
    all.extend(
        endpoints(&state.platform, org).flat_map(|called| held.endpoint(called.id(), &called)),
    );
    all
}

impl Entitlement {
    /// Returns the entitlement of an owner.
    pub fn everything() -> Self {
        Self::new(What::Everything, Place::Org, Obligations::empty())
    }

    /// The entitlement to an action, for display. The text names it and its conditions.
    pub(super) fn action(text: &str, is_own: bool, place: Place) -> Self {
        let own = if is_own { Obligations::OWN_ONLY } else { Obligations::empty() };
        Self::new(What::Node(format!("{ACTION}{text}").into()), place, own)
    }

    fn new(what: What, place: Place, obligations: Obligations) -> Self {
        Self { what, place, obligations, by_instance: false, open: false }
    }

    /// Returns whether this one permits everything that another one does, under conditions that are
    /// no stricter.
    pub fn covers(&self, org: &OrgState, other: &Self) -> bool {
        self.what.includes(&other.what)
            && (self.open || !other.open)
            && (!self.by_instance || other.by_instance)
            && covers(org, (&self.place, self.obligations), (&other.place, other.obligations))
    }
}

/// Whether a group grants a call of an endpoint with a resource (AG-1 to AG-6).
pub fn group_grants(group: &Group, (endpoint, resource): (&Endpoint, &ResourceId)) -> bool {
    group.levels(resource, endpoint.class).intersects(endpoint.needed())
        && group.admits(resource, endpoint.class, &endpoint.id)
}

/// A place where something is held, and the obligations of a permit there.
pub(super) type Extent = (Place, Obligations);

/// What a user or an application holds at the state's time. Used to find out what that permits.
pub struct Held<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// Whether the subject is an owner, who holds everything.
    pub is_owner: bool,
    is_application: bool,
    extents: BTreeMap<What, Vec<Extent>>,
    privileges: BTreeSet<&'a PrivilegeId>,
    /// The places where the privileges hold.
    own_places: Vec<Place>,
    group: Option<&'a Arc<Group>>,
}

impl<'a> Held<'a> {
    /// Returns what a subject holds; `None` if every check of it is denied.
    pub fn by_subject(state: &'a State, org: &'a OrgState, subject: Subject<'_>) -> Option<Self> {
        let is_let_in = |holder: &Principal<'_>| {
            org.org.active && holder.check_active(state, org.tokens_name_applications()).is_ok()
        };
        let holder = Principal::find(org, subject).ok().filter(is_let_in)?;
        let (is_owner, is_application) = (false, false);
        let mut held = Self {
            state,
            org,
            is_owner,
            is_application,
            extents: BTreeMap::new(),
            privileges: BTreeSet::new(),
            own_places: vec![Place::Org],
            group: None,
        };
        match holder {
            Principal::Place => return None,
            Principal::User(user) if user.user_type == UserType::Owner => held.add_everything(),
            Principal::User(user) => held.add_user(user),
            Principal::Application(application) => {
                held.is_application = true;
                scopes::of_application(state, org, application)
                    .iter()
                    .for_each(|way| held.add_scope(&way.scope, &[Place::Org]));
                held.privileges =
                    rights_of(state, org, &application.roles).map(|(_, right)| right).collect();
                held.group = own_group(org, application);
            }
        }
        held.lift_own_scopes();
        Some(held)
    }

    fn add(&mut self, what: What, places: &[Place], obligations: Obligations) {
        self.extents
            .entry(what)
            .or_default()
            .extend(places.iter().map(|place| (place.clone(), obligations)));
    }

    fn add_everything(&mut self) {
        let (platform, org, everywhere) = (&self.state.platform, self.org, [Place::Org]);
        self.is_owner = true;
        let generated = org.entities.keys().flat_map(|entity| {
            ScopeLevel::ALL.into_iter().filter_map(|level| scopes::generated(entity, level))
        });
        for scope in platform
            .scopes
            .iter()
            .map(|scope| scope.id.clone())
            .chain(org.scopes.keys().cloned())
            .chain(generated)
        {
            self.add_scope(&scope, &everywhere);
        }
        for (module, action) in org
            .modules(platform)
            .iter()
            .flat_map(|module| Action::ALL.map(|action| (module.id.clone(), action)))
        {
            self.add(
                What::Permission(Permission { module, action }),
                &everywhere,
                Obligations::empty(),
            );
        }
        let nodes = platform
            .domains
            .iter()
            .map(|domain| domain.id.as_str())
            .chain(org.entities.keys().map(EntityId::as_str));
        nodes.for_each(|node| self.add(What::Node(node.into()), &everywhere, Obligations::empty()));
        self.extents
            .values_mut()
            .flatten()
            .for_each(|(_, obligations)| *obligations = Obligations::empty());
    }

    fn add_user(&mut self, user: &'a User) {
        let (state, org) = (self.state, self.org);
        let mut entities_at = BTreeSet::new();
        for way in scopes::of_user(state, org, user) {
            let places = Reach::of_grant(&way.places).places(org);
            self.add_scope(&way.scope, &places);
            if way.control.is_some() && user.audience() == Audience::Employee {
                entities_at.extend(places);
            }
        }
        let entities_at: Vec<Place> = if entities_at.contains(&Place::Org) {
            vec![Place::Org]
        } else {
            entities_at.into_iter().collect()
        };
        org.entities.keys().for_each(|entity| {
            self.add(What::Node(entity.as_str().into()), &entities_at, Obligations::EMPTY)
        });
        for set in org.sets_in_force(user, state.clock) {
            let grant = set.grant;
            let places = set.reach(org, user).places(org);
            let listed = grants_of_set(state, org, &grant.set).iter();
            let each = listed.flat_map(|one| {
                one.actions.each().map(|action| Permission { module: one.module.clone(), action })
            });
            each.filter(|one| set_grants(state, org, grant, one))
                .for_each(|one| self.add(What::Permission(one), &places, Obligations::empty()));
        }
        self.privileges =
            rights_of(state, org, &user.more().roles).map(|(_, right)| right).collect();
        let own = Reach::of_user(user).places(org);
        if user.user_type == UserType::Admin {
            self.add(What::StandardUsers, &own, Obligations::empty());
        }
        self.own_places = own;
        self.mask_profiles();
    }

    /// A scope, and the node of its domain.
    fn add_scope(&mut self, scope: &ScopeId, places: &[Place]) {
        let Some(info) = scopes::find(&self.state.platform, self.org, scope) else { return };
        let own = if info.own { Obligations::OWN_ONLY } else { Obligations::empty() };
        // An entity of the org hides one of the platform with the same name.
        let is_hidden = |entity: &EntityId| {
            info.tier == Tier::Platform && self.org.entities.contains_key(entity)
        };
        let opened = info.entity.filter(|entity| !is_hidden(entity));
        self.add(What::Scope(scope.clone(), opened, info.level), places, own);
        let is_node = |domain: &str| {
            self.org.entities.contains_key(domain)
                || self.state.platform.domains.iter().any(|node| node.id.as_str() == domain)
        };
        if is_node(&info.domain) {
            self.add(What::Node(info.domain.into()), places, Obligations::empty());
        }
    }

    /// Adds masking to customers' profiles wherever personal data isn't visible (UM-21).
    fn mask_profiles(&mut self) {
        let permission = |module: &str, action| {
            module.parse().ok().map(|module| What::Permission(Permission { module, action }))
        };
        let unmasked = permission(CUSTOMER_PII, Action::View)
            .map(|seen| self.extents(&seen).to_vec())
            .unwrap_or_default();
        for profile in [Action::View, Action::Edit]
            .into_iter()
            .filter_map(|action| permission(CUSTOMER_PROFILE, action))
        {
            let Some(extents) = self.extents.get_mut(&profile) else { continue };
            let clear = within_both(self.org, extents, &unmasked);
            extents.iter_mut().for_each(|(_, obligations)| *obligations |= Obligations::MASK);
            extents.extend(clear);
        }
    }

    /// Where a scope for all instances is held, the own scope that it includes covers all instances
    /// too (AC-17).
    fn lift_own_scopes(&mut self) {
        let lifted = |what: &What| match what {
            What::Scope(scope, ..) => scopes::wider(&self.state.platform, self.org, scope)
                .iter()
                .flat_map(|wide| self.extents_of_scope(wide))
                .cloned()
                .collect(),
            _other => Vec::new(),
        };
        let all: Vec<Vec<Extent>> = self.extents.keys().map(lifted).collect();
        self.extents.values_mut().zip(all).for_each(|(extents, more)| extents.extend(more));
    }

    fn extents(&self, what: &What) -> &[Extent] {
        self.extents.get(what).map_or(&[], Vec::as_slice)
    }

    pub(super) fn extents_of_scope(&self, scope: &ScopeId) -> &[Extent] {
        let first = self.extents.range(What::Scope(scope.clone(), None, None)..).next();
        first
            .filter(|(what, _)| matches!(what, What::Scope(of, ..) if of == scope))
            .map_or(&[], |(_, extents)| extents)
    }

    /// Returns everything that is held, apart from endpoints.
    pub fn facts(&self) -> BTreeSet<Entitlement> {
        let of = |(what, extents): (&What, &Vec<Extent>)| {
            self.entitlements_for(
                what,
                extents.iter().map(|one| looking(one, is_look(what))).collect(),
            )
        };
        self.extents.iter().flat_map(of).collect()
    }

    /// Whether something can be done at a place: at a closed one, only administration can.
    fn is_open(&self, what: &What, place: &Place) -> bool {
        let is_gone = matches!(place, Place::Store(code) if !self.org.stores.contains_key(code));
        if administers(what) { !is_gone } else { self.org.is_place_open(place) }
    }

    /// Returns what is held at a place, including what is held at places that cover it.
    pub fn facts_at(&self, place: &Place) -> impl Iterator<Item = Entitlement> {
        self.extents.iter().filter(|(what, _)| self.is_open(what, place)).filter_map(
            move |(what, extents)| {
                let covering = extents.iter().filter(|(of, _)| of.covers(self.org, place));
                let obligations = covering.map(|(_, obligations)| *obligations).min()?;
                Some(Entitlement::new(what.clone(), place.clone(), obligations))
            },
        )
    }

    /// Whether a role permits an endpoint at some places only. `facts_at` omits such calls.
    pub(super) fn has_local_privilege(&self, called: &MatchedEndpoint<'_>) -> bool {
        !self.own_places.contains(&Place::Org) && self.has_privilege(called)
    }

    fn has_privilege(&self, called: &MatchedEndpoint<'_>) -> bool {
        let has = |right: &PrivilegeId| self.privileges.contains(right);
        called.endpoint_privilege().is_some_and(has) || called.privileges().iter().any(has)
    }

    /// Narrows the permitted calls of one endpoint to a place, with the fewest obligations.
    pub(super) fn call_at(&self, calls: &[Entitlement], place: &Place) -> Option<Entitlement> {
        let covering = calls.iter().filter(|call| {
            !call.open && call.place.covers(self.org, place) && self.is_open(&call.what, place)
        });
        let at_place = |call: &Entitlement| Entitlement {
            place: place.clone(),
            obligations: call.obligations - Obligations::PLACES,
            ..call.clone()
        };
        covering.map(at_place).min_by_key(|call| call.obligations)
    }

    /// Returns the permitted calls of an endpoint, reported under the given id.
    pub fn endpoint(&self, id: &EndpointId, called: &MatchedEndpoint<'_>) -> Vec<Entitlement> {
        let by_group = self.group.is_some_and(|group| {
            called.mapped(self.org).is_some_and(|endpoint| group_grants(group, endpoint))
        });
        let is_open = called.routes().is_some_and(|routes| routes.open);
        let always = || {
            let omits = self.is_application && called.leaves_out_card_data(&self.state.platform);
            if omits { Obligations::OMIT_PCI } else { Obligations::empty() }
        };
        let mut extents = Vec::new();
        if is_open {
            let all = Entitlement::new(What::Endpoint(id.clone()), Place::Org, always());
            return vec![Entitlement { open: true, ..all.clone() }, all];
        }
        if self.has_privilege(called) {
            extents.extend(
                self.own_places
                    .iter()
                    .map(|place| looking(&(place.clone(), Obligations::empty()), called.is_read())),
            );
        }
        if by_group || (self.is_owner && !called.is_unmapped(self.org)) {
            extents.push((Place::Org, Obligations::empty()));
        }
        if let (MatchedEndpoint::Own(endpoint), Some(routes)) = (called, called.routes()) {
            let looks = endpoint.level == Level::Read;
            // Whoever creates an instance owns it, so the obligation doesn't apply (AC-18). A scope
            // for reading creates none.
            let creates = &*endpoint.method == "POST" && !routes.instance && !looks;
            let searches = |scope| {
                scopes::find(&self.state.platform, self.org, scope)
                    .is_some_and(|info| info.level == Some(ScopeLevel::ReadOwn))
            };
            let each = routes.scopes.iter().map(|scope| {
                let dropped = if creates && !searches(scope) {
                    Obligations::OWN_ONLY
                } else {
                    Obligations::empty()
                };
                self.extents_of_scope(scope)
                    .iter()
                    .map(|(place, obligations)| (place.clone(), *obligations - dropped))
                    .collect::<Vec<_>>()
            });
            let by_scopes = if routes.all_scopes {
                each.reduce(|a, b| within_both(self.org, &a, &b)).unwrap_or_default()
            } else {
                each.flatten().collect()
            };
            extents.extend(
                by_scopes
                    .into_iter()
                    .map(|(place, obligations)| looking(&(place, obligations), looks)),
            );
            for permission in &routes.permissions {
                let held = self.extents(&What::Permission(permission.clone()));
                extents
                    .extend(held.iter().map(|one| looking(one, permission.action == Action::View)));
            }
        }
        if extents.is_empty() {
            return Vec::new();
        }
        let always = always();
        extents.iter_mut().for_each(|(_, obligations)| *obligations |= always);
        let by_type = self.is_application
            && matches!(called, MatchedEndpoint::Platform(endpoint) if endpoint.by_type);
        let instance = called.routes().is_some_and(|routes| routes.instance);
        let mut told = self.entitlements_for(&What::Endpoint(id.clone()), extents);
        told.iter_mut().for_each(|one| {
            one.by_instance = by_type || instance && one.obligations.contains(Obligations::OWN_ONLY)
        });
        told
    }

    /// Returns the places that matter. Leaves out places that another one covers with no more
    /// obligations, and closed places, except for administration.
    fn entitlements_for(&self, what: &What, mut extents: Vec<Extent>) -> Vec<Entitlement> {
        let looks = Obligations::PLACES;

        // Keep the best grant at each place. `places` is no obligation of a request that names one.
        extents.sort_by_key(|(place, obligations)| (place.clone(), *obligations - looks));
        extents.dedup_by(|next, kept| {
            let same = next.0 == kept.0;
            kept.1 |= if same { next.1 & looks } else { Obligations::empty() };
            same
        });

        let wide: Vec<Extent> = extents
            .iter()
            .filter(|(place, _)| !matches!(place, Place::Store(_)))
            .cloned()
            .collect();
        let covered = |(place, obligations): &Extent, (by, less): &Extent| {
            by != place && covers(self.org, (by, *less), (place, *obligations))
        };
        let counts = |(place, obligations): &Extent| {
            self.is_open(what, place) || (administers(what) && obligations.contains(looks))
        };
        extents.retain(|one| counts(one) && !wide.iter().any(|by| covered(one, by)));
        let told = |(place, obligations)| Entitlement::new(what.clone(), place, obligations);
        extents.into_iter().map(told).collect()
    }
}

fn administers(what: &What) -> bool {
    match what {
        What::Permission(permission) => permission.module.as_str().starts_with(ADMINISTRATION),
        What::StandardUsers => true,
        What::Everything | What::Scope(..) | What::Node(_) | What::Endpoint(_) => false,
    }
}

/// Returns whether what is held at one place also holds at another, with no more obligations.
fn covers(
    org: &OrgState,
    (by, less): (&Place, Obligations),
    (place, obligations): (&Place, Obligations),
) -> bool {
    let looks = Obligations::PLACES;
    less - looks <= obligations - looks
        && (*by == Place::Org || less.contains(looks) || !obligations.contains(looks))
        && by.covers(org, place)
}

/// Returns whether it only reads. Such a request without a place is permitted for the places where
/// it holds (AC-22).
fn is_look(what: &What) -> bool {
    match what {
        What::Scope(_, _, level) => matches!(level, Some(ScopeLevel::Read | ScopeLevel::ReadOwn)),
        What::Permission(permission) => permission.action == Action::View,
        What::Node(_) => true,
        What::Everything | What::Endpoint(_) | What::StandardUsers => false,
    }
}

fn looking((place, obligations): &Extent, looks: bool) -> Extent {
    let limited =
        if looks && *place != Place::Org { Obligations::PLACES } else { Obligations::empty() };
    (place.clone(), *obligations | limited)
}

/// Returns where both are held, with the obligations of both.
fn within_both(org: &OrgState, left: &[Extent], right: &[Extent]) -> Vec<Extent> {
    let pairs = left.iter().flat_map(|a| right.iter().map(move |b| (a, b)));
    let both = |((a, of_a), (b, of_b)): (&Extent, &Extent)| {
        intersection(org, std::slice::from_ref(a), std::slice::from_ref(b))
            .into_iter()
            .map(|place| (place, *of_a | *of_b))
            .collect::<Vec<_>>()
    };
    pairs.flat_map(both).collect()
}
