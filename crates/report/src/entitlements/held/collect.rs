//! Collects what a subject holds from its assignments.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::evaluate::own_group;
use bailiwick_decide::evaluate::people::{CUSTOMER_PII, CUSTOMER_PROFILE, Principal};
use bailiwick_model::bundles::{grants_of_set, rights_of, set_grants};
use bailiwick_model::ids::{EntityId, ScopeId};
use bailiwick_model::object::{Application, Audience, User, UserType};
use bailiwick_model::permission::{Action, Permission};
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::reach::Reach;
use bailiwick_model::report::entitlements::What;
use bailiwick_model::request::{Obligations, Subject};
use bailiwick_model::scopes::{self, Tier};
use bailiwick_model::state::{OrgState, State};

use super::Held;
use crate::entitlements::extent::{Extent, within_both};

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

        // The org's owner has no obligations, not even the `own_only` that `add_scope` sets.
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
        for held in self.org.assignable_by(user, self.state.clock) {
            self.add(What::assign(held.target), &held.places, Obligations::empty());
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

    /// Adds masking to customers' profiles wherever personal data isn't visible (UM-21). All
    /// permissions must have been added before.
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
}
