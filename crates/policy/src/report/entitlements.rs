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
use std::slice;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::decide::evaluate::people::{CUSTOMER_PII, CUSTOMER_PROFILE, Principal};
use crate::decide::evaluate::{MatchedEndpoint, endpoints, own_group};
use crate::decide::request::{Obligations, Subject};
use crate::model::access::Level;
use crate::model::bundles::{grants_of_set, rights_of, set_grants};
use crate::model::ids::*;
use crate::model::object::{Application, Audience, Endpoint, Group, Routes, User, UserType};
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
        for (obligation, word) in words {
            if self.obligations.contains(obligation) {
                write!(f, ", {word}")?;
            }
        }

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
        if !org.org.active {
            return None;
        }
        let principal = Principal::find(org, subject).ok()?;
        principal.check_active(state, org.tokens_name_applications()).ok()?;

        let mut held = Self::empty(state, org);
        match principal {
            Principal::Place => return None,
            Principal::User(user) if user.user_type == UserType::Owner => held.add_everything(),
            Principal::User(user) => held.add_user(user),
            Principal::Application(application) => held.add_application(application),
        }

        held.widen_own_scopes();
        Some(held)
    }

    fn empty(state: &'a State, org: &'a OrgState) -> Self {
        Self {
            state,
            org,
            is_owner: false,
            is_application: false,
            extents: BTreeMap::new(),
            privileges: BTreeSet::new(),
            own_places: vec![Place::Org],
            group: None,
        }
    }

    fn add(&mut self, what: What, places: &[Place], obligations: Obligations) {
        self.extents
            .entry(what)
            .or_default()
            .extend(places.iter().map(|place| (place.clone(), obligations)));
    }

    /// Adds every scope, permission and navigation node, in the whole org.
    fn add_everything(&mut self) {
        let platform = &self.state.platform;
        let org = self.org;
        self.is_owner = true;

        let of_platform = platform.scopes.iter().map(|scope| scope.id.clone());
        let of_entities = org.entities.keys().flat_map(|entity| {
            ScopeLevel::ALL.into_iter().filter_map(|level| scopes::generated(entity, level))
        });
        for scope in of_platform.chain(org.scopes.keys().cloned()).chain(of_entities) {
            self.add_scope(&scope, &[Place::Org]);
        }

        for module in org.modules(platform).iter() {
            for action in Action::ALL {
                let permission = Permission { module: module.id.clone(), action };
                self.add(What::Permission(permission), &[Place::Org], Obligations::empty());
            }
        }

        let domains = platform.domains.iter().map(|domain| domain.id.as_str());
        for node in domains.chain(org.entities.keys().map(EntityId::as_str)) {
            self.add(What::Node(node.into()), &[Place::Org], Obligations::empty());
        }

        // Not even an own scope limits an owner to their own instances.
        for (_, obligations) in self.extents.values_mut().flatten() {
            *obligations = Obligations::empty();
        }
    }

    fn add_application(&mut self, application: &'a Application) {
        self.is_application = true;
        self.group = own_group(self.org, application);

        for granted in scopes::of_application(self.state, self.org, application) {
            self.add_scope(&granted.scope, &[Place::Org]);
        }

        let rights = rights_of(self.state, self.org, &application.roles);
        self.privileges = rights.map(|(_, privilege)| privilege).collect();
    }

    fn add_user(&mut self, user: &'a User) {
        self.add_scopes_and_nodes(user);
        self.add_permissions(user);
        self.mask_profiles();

        let rights = rights_of(self.state, self.org, &user.more().roles);
        self.privileges = rights.map(|(_, privilege)| privilege).collect();

        let own_places = Reach::of_user(user).places(self.org);
        if user.user_type == UserType::Admin {
            self.add(What::StandardUsers, &own_places, Obligations::empty());
        }
        self.own_places = own_places;
    }

    fn add_scopes_and_nodes(&mut self, user: &'a User) {
        let mut control_places = BTreeSet::new();
        for granted in scopes::of_user(self.state, self.org, user) {
            let places = Reach::of_grant(&granted.places).places(self.org);
            self.add_scope(&granted.scope, &places);
            if granted.control.is_some() && user.audience() == Audience::Employee {
                control_places.extend(places);
            }
        }

        // Any access control lets an employee open the nodes of all custom entities, but without
        // their content (AC-14).
        let places = if control_places.contains(&Place::Org) {
            vec![Place::Org]
        } else {
            Vec::from_iter(control_places)
        };
        for entity in self.org.entities.keys() {
            self.add(What::Node(entity.as_str().into()), &places, Obligations::EMPTY);
        }
    }

    fn add_permissions(&mut self, user: &'a User) {
        let Self { state, org, .. } = *self;
        for set in org.sets_in_force(user, state.clock) {
            let places = set.reach(org, user).places(org);
            let listed = grants_of_set(state, org, &set.grant.set).iter().flat_map(|row| {
                row.actions.each().map(|action| Permission { module: row.module.clone(), action })
            });

            for permission in listed {
                if set_grants(state, org, set.grant, &permission) {
                    self.add(What::Permission(permission), &places, Obligations::empty());
                }
            }
        }
    }

    /// Adds a scope, and the navigation node of its domain.
    fn add_scope(&mut self, scope: &ScopeId, places: &[Place]) {
        let Some(info) = scopes::find(&self.state.platform, self.org, scope) else { return };

        // An entity of the org hides one of the platform with the same name.
        let is_hidden = |entity: &EntityId| {
            info.tier == Tier::Platform && self.org.entities.contains_key(entity)
        };
        let entity = info.entity.filter(|entity| !is_hidden(entity));
        let obligations = if info.own { Obligations::OWN_ONLY } else { Obligations::empty() };
        self.add(What::Scope(scope.clone(), entity, info.level), places, obligations);

        if self.is_navigation_node(&info.domain) {
            self.add(What::Node(info.domain.into()), places, Obligations::empty());
        }
    }

    fn is_navigation_node(&self, domain: &str) -> bool {
        self.org.entities.contains_key(domain)
            || self.state.platform.domains.iter().any(|node| node.id.as_str() == domain)
    }

    /// Adds masking to customers' profiles wherever personal data isn't visible (UM-21).
    fn mask_profiles(&mut self) {
        let permission = |module: &str, action| {
            module.parse().ok().map(|module| What::Permission(Permission { module, action }))
        };
        let personal_data = permission(CUSTOMER_PII, Action::View)
            .map(|what| self.extents(&what).to_vec())
            .unwrap_or_default();

        for action in [Action::View, Action::Edit] {
            let Some(profile) = permission(CUSTOMER_PROFILE, action) else { continue };
            let Some(extents) = self.extents.get_mut(&profile) else { continue };

            let unmasked = within_both(self.org, extents, &personal_data);
            for (_, obligations) in extents.iter_mut() {
                *obligations |= Obligations::MASK;
            }
            extents.extend(unmasked);
        }
    }

    /// Where a scope for all instances is held, the own scope that it includes covers all instances
    /// too (AC-17).
    fn widen_own_scopes(&mut self) {
        let additions = Vec::from_iter(self.extents.keys().map(|what| self.wider_extents(what)));
        for (extents, added) in self.extents.values_mut().zip(additions) {
            extents.extend(added);
        }
    }

    /// Returns the extents of the scopes that include an own scope.
    fn wider_extents(&self, what: &What) -> Vec<Extent> {
        let What::Scope(scope, ..) = what else { return Vec::new() };

        let wider = scopes::wider(&self.state.platform, self.org, scope);
        wider.iter().flat_map(|scope| self.extents_of_scope(scope)).cloned().collect()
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
        let mut facts = Vec::new();
        for (what, extents) in &self.extents {
            let extents = extents.iter().map(|extent| with_list_limit(extent, is_read(what)));
            facts.extend(self.entitlements_for(what, extents.collect()));
        }
        BTreeSet::from_iter(facts)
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
            obligations: at_named_place(call.obligations),
            ..call.clone()
        };
        covering.map(at_place).min_by_key(|call| call.obligations)
    }

    /// Returns the permitted calls of an endpoint, reported under the given ID.
    pub fn endpoint(&self, id: &EndpointId, called: &MatchedEndpoint<'_>) -> Vec<Entitlement> {
        let what = What::Endpoint(id.clone());

        // A public endpoint counts as an ordinary grant too, so making it public loses nothing.
        if called.routes().is_some_and(|routes| routes.open) {
            let granted = Entitlement::new(what, Place::Org, self.card_data_obligation(called));
            return vec![Entitlement { open: true, ..granted.clone() }, granted];
        }

        let mut extents = self.extents_of_endpoint(called);
        if extents.is_empty() {
            return Vec::new();
        }
        for (_, obligations) in &mut extents {
            *obligations |= self.card_data_obligation(called);
        }

        let mut calls = self.entitlements_for(&what, extents);
        for call in &mut calls {
            call.by_instance = self.depends_on_instance(called, call.obligations);
        }
        calls
    }

    /// Returns where any kind of grant permits an endpoint.
    fn extents_of_endpoint(&self, called: &MatchedEndpoint<'_>) -> Vec<Extent> {
        let mut extents = Vec::new();
        if self.has_privilege(called) {
            for place in &self.own_places {
                extents.push(with_list_limit(
                    &(place.clone(), Obligations::empty()),
                    called.is_read(),
                ));
            }
        }

        if self.has_group_grant(called) || (self.is_owner && !called.is_unmapped(self.org)) {
            extents.push((Place::Org, Obligations::empty()));
        }

        if let (MatchedEndpoint::Own(endpoint), Some(routes)) = (called, called.routes()) {
            for extent in self.extents_by_scopes(endpoint, routes) {
                extents.push(with_list_limit(&extent, endpoint.level == Level::Read));
            }
            for permission in &routes.permissions {
                for extent in self.extents(&What::Permission(permission.clone())) {
                    extents.push(with_list_limit(extent, permission.action == Action::View));
                }
            }
        }
        extents
    }

    fn has_group_grant(&self, called: &MatchedEndpoint<'_>) -> bool {
        let Some(group) = self.group else { return false };
        called.mapped(self.org).is_some_and(|endpoint| group_grants(group, endpoint))
    }

    /// Returns where any of an endpoint's scopes is held, or all of them if it requires that.
    fn extents_by_scopes(&self, endpoint: &Endpoint, routes: &Routes) -> Vec<Extent> {
        let creates_instance =
            &*endpoint.method == "POST" && !routes.instance && endpoint.level != Level::Read;
        let per_scope =
            routes.scopes.iter().map(|scope| self.extents_by_scope(scope, creates_instance));

        if routes.all_scopes {
            per_scope.reduce(|all, next| within_both(self.org, &all, &next)).unwrap_or_default()
        } else {
            per_scope.flatten().collect()
        }
    }

    fn extents_by_scope(&self, scope: &ScopeId, creates_instance: bool) -> Vec<Extent> {
        let mut extents = self.extents_of_scope(scope).to_vec();

        // Whoever creates an instance owns it, so the obligation doesn't apply (AC-18). A scope
        // for reading creates none.
        if creates_instance && !self.is_read_own_scope(scope) {
            for (_, obligations) in &mut extents {
                obligations.remove(Obligations::OWN_ONLY);
            }
        }
        extents
    }

    fn is_read_own_scope(&self, scope: &ScopeId) -> bool {
        scopes::find(&self.state.platform, self.org, scope)
            .is_some_and(|info| info.level == Some(ScopeLevel::ReadOwn))
    }

    /// Some endpoints omit card data for applications, whichever grant permits the call.
    fn card_data_obligation(&self, called: &MatchedEndpoint<'_>) -> Obligations {
        if self.is_application && called.leaves_out_card_data(&self.state.platform) {
            Obligations::OMIT_PCI
        } else {
            Obligations::empty()
        }
    }

    /// Whether the decision depends on the instance's type (APP-4) or its owner (AC-18).
    fn depends_on_instance(&self, called: &MatchedEndpoint<'_>, obligations: Obligations) -> bool {
        let depends_on_type = self.is_application
            && matches!(called, MatchedEndpoint::Platform(endpoint) if endpoint.by_type);
        let depends_on_owner = obligations.contains(Obligations::OWN_ONLY)
            && called.routes().is_some_and(|routes| routes.instance);
        depends_on_type || depends_on_owner
    }

    /// Returns an entitlement for each extent that can decide a request. An extent can't if another
    /// one covers it with no more obligations.
    fn entitlements_for(&self, what: &What, extents: Vec<Extent>) -> Vec<Entitlement> {
        let extents = best_per_place(extents);

        // A store covers no other place.
        let wide =
            Vec::from_iter(extents.iter().filter(|(place, _)| !matches!(place, Place::Store(_))));

        let mut entitlements = Vec::new();
        for (place, obligations) in &extents {
            let is_covered = wide.iter().any(|(outer, of_outer)| {
                outer != place && covers(self.org, (outer, *of_outer), (place, *obligations))
            });
            // An administrative list is permitted even if its place no longer exists.
            let is_usable = self.is_open(what, place)
                || (administers(what) && obligations.contains(Obligations::PLACES));

            if is_usable && !is_covered {
                entitlements.push(Entitlement::new(what.clone(), place.clone(), *obligations));
            }
        }
        entitlements
    }
}

fn administers(what: &What) -> bool {
    match what {
        What::Permission(permission) => permission.module.as_str().starts_with(ADMINISTRATION),
        What::StandardUsers => true,
        What::Everything | What::Scope(..) | What::Node(_) | What::Endpoint(_) => false,
    }
}

fn is_read(what: &What) -> bool {
    match what {
        What::Scope(_, _, level) => matches!(level, Some(ScopeLevel::Read | ScopeLevel::ReadOwn)),
        What::Permission(permission) => permission.action == Action::View,
        What::Node(_) => true,
        What::Everything | What::Endpoint(_) | What::StandardUsers => false,
    }
}

/// Returns whether what is held at one place also holds at another, with no stricter obligations.
fn covers(
    org: &OrgState,
    (outer, of_outer): (&Place, Obligations),
    (inner, of_inner): (&Place, Obligations),
) -> bool {
    let is_no_stricter = at_named_place(of_outer) <= at_named_place(of_inner);

    // A list is a request without a place.
    let inner_permits_lists = of_inner.contains(Obligations::PLACES);
    let outer_permits_lists = *outer == Place::Org || of_outer.contains(Obligations::PLACES);

    is_no_stricter && (outer_permits_lists || !inner_permits_lists) && outer.covers(org, inner)
}

/// Keeps the least strict extent at each place. It permits lists if any extent there did.
fn best_per_place(mut extents: Vec<Extent>) -> Vec<Extent> {
    extents.sort_by_key(|(place, obligations)| (place.clone(), at_named_place(*obligations)));
    extents.dedup_by(|(place, obligations), (kept_place, kept)| {
        let is_same_place = place == kept_place;
        if is_same_place {
            *kept |= *obligations & Obligations::PLACES;
        }
        is_same_place
    });
    extents
}

/// Returns the obligations that remain for a request that names its place.
fn at_named_place(obligations: Obligations) -> Obligations {
    obligations - Obligations::PLACES
}

/// Adds the `places` obligation to a read below the org: a request without a place is permitted,
/// but limited to where the read is held (AC-22).
fn with_list_limit((place, obligations): &Extent, is_read: bool) -> Extent {
    let limit =
        if is_read && *place != Place::Org { Obligations::PLACES } else { Obligations::empty() };
    (place.clone(), *obligations | limit)
}

/// Returns where both are held, with the obligations of both.
fn within_both(org: &OrgState, left: &[Extent], right: &[Extent]) -> Vec<Extent> {
    let mut extents = Vec::new();
    for (left_place, of_left) in left {
        for (right_place, of_right) in right {
            let common =
                intersection(org, slice::from_ref(left_place), slice::from_ref(right_place));
            extents.extend(common.into_iter().map(|place| (place, *of_left | *of_right)));
        }
    }
    extents
}
