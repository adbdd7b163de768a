//! Derives the calls of an endpoint that a subject may make.

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::access::Level;
use bailiwick_model::ids::{EndpointId, PrivilegeId, ScopeId};
use bailiwick_model::object::{Endpoint, Routes};
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::report::entitlements::{Entitlement, What, at_named_place};
use bailiwick_model::request::Obligations;
use bailiwick_model::scopes;

use super::Held;
use crate::entitlements::extent::{Extent, with_list_limit, within_both};
use crate::entitlements::group_grants;

impl Held<'_> {
    /// Returns the permitted calls of an endpoint, reported under the given ID.
    pub fn endpoint(&self, id: &EndpointId, called: &MatchedEndpoint<'_>) -> Vec<Entitlement> {
        let what = What::Endpoint(id.clone());

        // A public endpoint counts as an ordinary grant too, so that the impact reports no loss
        // when an endpoint becomes public.
        if called.routes().is_some_and(|routes| routes.open) {
            let granted = Entitlement::new(what, Place::Org, self.card_data_obligation(called));
            return vec![Entitlement { open: true, ..granted.clone() }, granted];
        }

        let mut extents = self.extents_of_endpoint(called);
        if extents.is_empty() {
            return Vec::new();
        }

        let card_data = self.card_data_obligation(called);
        for (_, obligations) in &mut extents {
            *obligations |= card_data;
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
            for extent in self.extents_of_required_scopes(endpoint, routes) {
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
    fn extents_of_required_scopes(&self, endpoint: &Endpoint, routes: &Routes) -> Vec<Extent> {
        let creates_instance =
            &*endpoint.method == "POST" && !routes.instance && endpoint.level != Level::Read;
        let per_scope =
            routes.scopes.iter().map(|scope| self.calls_permitted_by(scope, creates_instance));

        if routes.all_scopes {
            per_scope.reduce(|all, next| within_both(self.org, &all, &next)).unwrap_or_default()
        } else {
            per_scope.flatten().collect()
        }
    }

    /// Returns where one scope permits a call, with the obligations of that call.
    fn calls_permitted_by(&self, scope: &ScopeId, creates_instance: bool) -> Vec<Extent> {
        let mut extents = self.extents_of_scope(scope).to_vec();

        // Whoever creates an instance owns it, so `own_only` doesn't apply (AC-18). With a
        // `readOwn` scope the POST is a search, which keeps the obligation.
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

    /// Whether a role permits an endpoint at some places only. `facts_at` omits such calls.
    pub(crate) fn has_local_privilege(&self, called: &MatchedEndpoint<'_>) -> bool {
        !self.own_places.contains(&Place::Org) && self.has_privilege(called)
    }

    fn has_privilege(&self, called: &MatchedEndpoint<'_>) -> bool {
        let has = |right: &PrivilegeId| self.privileges.contains(right);
        called.endpoint_privilege().is_some_and(has) || called.privileges().iter().any(has)
    }

    /// Narrows the permitted calls of one endpoint to a place, with the fewest obligations.
    pub(crate) fn call_at(&self, calls: &[Entitlement], place: &Place) -> Option<Entitlement> {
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
}
