//! The delegation rule for endpoints.
//!
//! Changing an endpoint changes who may make its calls. In addition, a new endpoint takes calls
//! from less specific ones, and a removed endpoint leaves its calls to them. Every check here
//! therefore compares `old`, the endpoint that matched some calls before the plan (if any), with
//! `new`, the endpoint that matches them after it. [`Fallbacks`] makes the same comparison for every
//! actor, as if they could grant nothing.

use std::collections::BTreeSet;

use bailiwick_model::cell::Cell;
use bailiwick_model::ids::{EndpointId, GroupId, ObjectId, OrgCode, ScopeId};
use bailiwick_model::object::{Delta, Group, Routes};
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

use super::holder::Right;
use super::{Delegation, Snapshot};
use crate::evaluate::{MatchedEndpoint, OwnReach, Templates};

impl Delegation<'_> {
    /// Describes the changed endpoints that open calls which the giver may not open.
    pub(super) fn endpoints_excess(&self, changes: &[Delta]) -> Vec<String> {
        let mut ids = BTreeSet::new();
        for change in changes {
            if let Some(ObjectId::Endpoint(_, id)) = change.id() {
                ids.insert(id);
            }
        }
        if ids.is_empty() {
            return Vec::new();
        }

        // Assigning Admin already granted every future endpoint.
        let may_edit_groups = self.giver_edits_access_groups(&Place::Org);
        let in_use = groups_in_use(self.before.org).into_iter();
        let protected = in_use.filter(|group| !may_edit_groups && !group.wildcard);
        let check = EndpointCheck {
            before: self.before,
            after: self.after,
            giver_rights: self.unrestricted_giver_rights(),
            protected_groups: protected.map(|group| (Some(group), group)).collect(),
        };

        let templates =
            [self.before, self.after].map(|side| Templates::read(&side.state.platform, side.org));
        ids.iter().filter_map(|id| Some(check.find_opening(&templates, id)?.describe(id))).collect()
    }
}

/// Finds the endpoints that get the calls of one that matches nothing after a plan (AG-41).
pub struct Fallbacks<'a> {
    check: EndpointCheck<'a>,
    templates: Templates<'a>,
}

impl<'a> Fallbacks<'a> {
    /// Returns `None` unless both states have the organisation.
    pub fn new(before: &'a State, after: &'a State, org: &OrgCode) -> Option<Self> {
        let before = Snapshot { state: before, org: before.orgs.get(org)? };
        let after = Snapshot { state: after, org: after.orgs.get(org)? };

        let in_use = groups_in_use(after.org).into_iter();
        let protected_groups =
            in_use.map(|group| (before.org.groups.get(&group.id).map(|it| &**it), group)).collect();
        let check =
            EndpointCheck { before, after, giver_rights: BTreeSet::new(), protected_groups };
        Some(Self { check, templates: Templates::read(&after.state.platform, after.org) })
    }

    /// The endpoint with an ID after the plan. It can be the platform's.
    pub fn get(&self, id: &EndpointId) -> Option<MatchedEndpoint<'a>> {
        self.templates.get(id)
    }

    /// Returns the endpoints that get calls of the template `id`, and permit them to someone whom
    /// `lost` denies.
    pub fn wider(&self, lost: MatchedEndpoint<'_>, id: &EndpointId) -> Vec<&'a EndpointId> {
        let fallbacks = match self.get(id) {
            Some(replacement) => vec![Some(replacement)],
            None => self.templates.behind(id),
        };

        // An endpoint that nothing grants is denied even to owners.
        let is_closed = lost.is_unmapped(self.check.before.org)
            && lost.routes().is_none_or(|routes| !routes.open);
        let is_wider = |fallback: &MatchedEndpoint<'_>| {
            (is_closed && !fallback.is_unmapped(self.check.after.org))
                || self.check.compare(Some(lost), *fallback).is_some()
        };
        fallbacks.into_iter().flatten().filter(is_wider).map(|fallback| fallback.id()).collect()
    }
}

/// How a plan opens calls that the giver may not open.
#[derive(Clone, Copy)]
enum Opening {
    /// By `open`, a scope, a permission or a privilege.
    Direct,
    /// By a cell of an access group.
    ThroughAccessGroup,
}

impl Opening {
    fn describe(self, id: &EndpointId) -> String {
        match self {
            Self::Direct => format!("endpoint {id}"),
            Self::ThroughAccessGroup => {
                format!("endpoint {id} through access groups that you may not edit")
            }
        }
    }
}

struct EndpointCheck<'a> {
    before: Snapshot<'a>,
    after: Snapshot<'a>,
    /// An endpoint has no place or period, so only the giver's unrestricted rights count.
    giver_rights: BTreeSet<&'a Right>,
    /// The access groups that must not gain calls: as they count for `old`, and for `new`.
    protected_groups: Vec<(Option<&'a Group>, &'a Group)>,
}

impl EndpointCheck<'_> {
    /// Checks all calls that are affected when an endpoint is changed, created or removed.
    fn find_opening(
        &self,
        [old_templates, new_templates]: &[Templates<'_>; 2],
        id: &EndpointId,
    ) -> Option<Opening> {
        match (old_templates.get(id), new_templates.get(id)) {
            (Some(old), Some(new)) => self.compare(Some(old), new),
            (None, Some(new)) => {
                // A new endpoint that is open to nobody needs no further comparison.
                self.compare(None, new)?;
                let shadowed = old_templates.behind(id);
                shadowed.into_iter().find_map(|old| self.compare(old, new))
            }
            (Some(old), None) => {
                let exposed = new_templates.behind(id);
                exposed.into_iter().flatten().find_map(|new| self.compare(Some(old), new))
            }
            (None, None) => None,
        }
    }

    fn compare(
        &self,
        old: Option<MatchedEndpoint<'_>>,
        new: MatchedEndpoint<'_>,
    ) -> Option<Opening> {
        // Calls that were open to everybody cannot be opened any further.
        if old.and_then(|old| old.routes()).is_some_and(|routes| routes.open) {
            None
        } else if self.opens_directly(old, new) {
            Some(Opening::Direct)
        } else if self.opens_through_access_group(old, new) {
            Some(Opening::ThroughAccessGroup)
        } else {
            None
        }
    }

    /// Returns whether `new` admits more callers than `old`, although the giver could not make the
    /// calls before.
    fn opens_directly(&self, old: Option<MatchedEndpoint<'_>>, new: MatchedEndpoint<'_>) -> bool {
        // A platform endpoint admits the holders of its privileges, which only owners may grant.
        if matches!(new, MatchedEndpoint::Platform(_)) {
            return matches!(old, Some(MatchedEndpoint::Own(_)));
        }
        let Some(new_routes) = new.routes() else { return false };
        let closed = Routes::default();
        let old_routes = old.and_then(|old| old.routes()).unwrap_or(&closed);

        let widens = admits_more_callers(old_routes, new_routes)
            || new_routes.scopes.iter().any(|scope| self.widens_own_scope(old, new, scope));
        widens && !old.is_some_and(|old| self.giver_could_call(old))
    }

    /// Returns whether a scope that is limited to the caller's own instances reaches further at
    /// `new` than it did at `old`.
    fn widens_own_scope(
        &self,
        old: Option<MatchedEndpoint<'_>>,
        new: MatchedEndpoint<'_>,
        scope: &ScopeId,
    ) -> bool {
        let old_reach = old.map_or(OwnReach::Instance, |old| self.own_reach(old, scope));
        self.is_own_scope(scope) && self.own_reach(new, scope) > old_reach
    }

    /// Returns whether the giver could make every call of `old`.
    fn giver_could_call(&self, old: MatchedEndpoint<'_>) -> bool {
        let Some(routes) = old.routes() else { return false };
        let mut permissions = routes.permissions.iter().cloned().map(Right::Permission);
        scopes_admit(routes, |scope| self.giver_satisfies_scope(old, scope))
            || permissions.any(|permission| self.giver_rights.contains(&permission))
    }

    /// Returns whether the giver meets the requirement of `old` for `scope` in every call.
    fn giver_satisfies_scope(&self, old: MatchedEndpoint<'_>, scope: &ScopeId) -> bool {
        // An own scope gives no access to the instances of others (AC-16). That is no limit at an
        // endpoint that creates an instance.
        let is_limited = self.is_own_scope(scope) && self.own_reach(old, scope) != OwnReach::New;
        if !is_limited && self.giver_rights.contains(&Right::Scope(scope.clone())) {
            return true;
        }
        let wider = scopes::wider(&self.after.state.platform, self.after.org, scope);
        wider.into_iter().any(|wider| self.giver_rights.contains(&Right::Scope(wider)))
    }

    fn is_own_scope(&self, scope: &ScopeId) -> bool {
        scopes::find(&self.after.state.platform, self.after.org, scope).is_some_and(|info| info.own)
    }

    /// Returns how far an own scope reaches at an endpoint.
    fn own_reach(&self, endpoint: MatchedEndpoint<'_>, scope: &ScopeId) -> OwnReach {
        let is_read_only = scopes::find(&self.after.state.platform, self.after.org, scope)
            .is_some_and(|info| info.level == Some(ScopeLevel::ReadOwn));
        match endpoint.own_reach() {
            // A read scope creates nothing: a POST that it permits is a search.
            OwnReach::New if is_read_only => OwnReach::List,
            reach => reach,
        }
    }

    /// Returns whether a protected access group permits the calls now and did not before.
    fn opens_through_access_group(
        &self,
        old: Option<MatchedEndpoint<'_>>,
        new: MatchedEndpoint<'_>,
    ) -> bool {
        self.protected_groups.iter().any(|&(earlier, group)| {
            group_permits(self.after.org, group, new)
                && !earlier
                    .zip(old)
                    .is_some_and(|(it, old)| group_permits(self.before.org, it, old))
        })
    }
}

/// Returns whether `new` admits a caller whose scopes and permissions `old` refuses.
fn admits_more_callers(old: &Routes, new: &Routes) -> bool {
    if new.open || new.permissions.iter().any(|permission| !old.permissions.contains(permission)) {
        return true;
    }
    // It is enough to try the callers who have the fewest scopes that `new` admits.
    if new.all_scopes {
        !new.scopes.is_empty() && !scopes_admit(old, |scope| new.scopes.contains(scope))
    } else {
        new.scopes.iter().any(|only| !scopes_admit(old, |scope| scope == only))
    }
}

/// Returns whether the scopes of `routes` admit a caller who has those for which `holds` is true.
fn scopes_admit(routes: &Routes, holds: impl Fn(&ScopeId) -> bool) -> bool {
    if routes.all_scopes {
        !routes.scopes.is_empty() && routes.scopes.iter().all(holds)
    } else {
        routes.scopes.iter().any(holds)
    }
}

fn group_permits(org: &OrgState, group: &Group, endpoint: MatchedEndpoint<'_>) -> bool {
    let Some(mapped) = endpoint.mapped(org) else { return false };
    let cell = Cell::for_endpoint(group, mapped);
    cell.admitted && cell.held.intersects(cell.needed)
}

/// Returns the access groups that a store or an application has, or that a store gets back when
/// break-glass access ends.
fn groups_in_use(org: &OrgState) -> Vec<&Group> {
    let awaited: BTreeSet<&GroupId> = org.groups_awaited().map(|(group, _)| group).collect();
    let mut groups = Vec::new();
    for group in org.groups.values() {
        let id = &group.id;
        let store_count = org.stores_explicit(id) + org.stores_inherited(id);
        if store_count > 0 || awaited.contains(id) || org.group_applications.contains_key(id) {
            groups.push(&**group);
        }
    }
    groups
}
