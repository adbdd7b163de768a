//! Steps 7 and 8 for users and applications, on the numbers of the index. Gives the same results as
//! `evaluate::people`, which uses the state. Allocates nothing.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};

use bailiwick_model::permission::Action;
use bailiwick_model::request::{
    Ask, Context, Decision, EntityAction, Obligations, Reason, Subject,
};

use super::holdings::{Held, Holdings};
use super::matcher::Target;
use super::org::OrgRecord;
use super::place_id::{CoveringPlaces, Kind, PlaceId};
use super::principal::PrincipalRecord;
use super::routes::Route;
use super::symbols::{CONTROLLED, NOBODY, domain_key, scope_key};
use super::usage_bits::Use;
use crate::evaluate::nearness;

/// The combined result of the grants tried so far: the permits together, and the nearest deny.
#[derive(Clone, Copy, Debug, Default)]
struct Outcomes {
    permit: Option<(Reason, Obligations)>,
    deny: Option<Reason>,
    /// Whether any grant permits without the obligation `places`, even if another is preferred.
    permits_everywhere: bool,
}

impl Outcomes {
    fn denied(reason: Reason) -> Self {
        Self { deny: Some(reason), ..Self::default() }
    }

    /// Adds a permit. The first one gives the reason, and the fewest obligations apply.
    fn permit(&mut self, reason: Reason, obligations: Obligations) {
        self.permits_everywhere |= !obligations.contains(Obligations::PLACES);
        self.permit = match self.permit {
            None => Some((reason, obligations)),
            Some((first, before)) => Some((first, before.either(obligations))),
        };
    }

    /// Adds a deny. The one that came nearest to a permit is kept.
    fn deny(&mut self, reason: Reason) {
        if self.deny.is_none_or(|other| nearness(reason) > nearness(other)) {
            self.deny = Some(reason);
        }
    }

    fn merge(&mut self, other: Self) {
        self.permits_everywhere |= other.permits_everywhere;
        if let Some((reason, obligations)) = other.permit {
            self.permit(reason, obligations);
        }
        if let Some(reason) = other.deny {
            self.deny(reason);
        }
    }

    /// A permit wins over any deny, and gets the obligations `always`. `otherwise` is the reason if
    /// no grant was tried.
    fn decision(self, always: Obligations, otherwise: Reason) -> Decision {
        match self.permit {
            Some((reason, obligations)) => {
                Decision { reason, would_deny: None, obligations: obligations | always }
            }
            None => self.deny.unwrap_or(otherwise).into(),
        }
    }
}

/// The place that a request is about.
#[derive(Clone, Copy, Debug)]
pub(super) enum At {
    /// The request names no place.
    Unspecified,
    /// At a place, given with all places that cover it.
    Here(CoveringPlaces),
}

impl At {
    /// Whether a place covers the request. Only the whole org covers one without a place.
    #[inline(always)]
    fn lies_in(&self, place_id: PlaceId) -> bool {
        match self {
            Self::Unspecified => place_id == PlaceId::ORG,
            Self::Here(covering) => covering.has(place_id),
        }
    }

    /// Whether the reach of some holdings covers the request.
    #[inline(always)]
    fn is_within(&self, holdings: &Holdings) -> bool {
        holdings.everywhere || holdings.reach.iter().any(|place_id| self.lies_in(*place_id))
    }
}

/// Properties of the requested operation that matter for own scopes and for places.
#[derive(Clone, Copy, Debug)]
struct Operation {
    is_read: bool,
    is_create: bool,
    on_instance: bool,
}

/// Evaluates the grants of one user or application.
pub(super) struct Evaluator<'a> {
    pub(super) org: &'a OrgRecord,
    pub(super) person: &'a PrincipalRecord,
    pub(super) subject: Subject<'a>,
    /// Key of the requested permission, or `NOBODY` if the request is about something else.
    pub(super) permission: u32,
    pub(super) at: At,
    /// Whether the request is about administration, which goes on at closed places.
    pub(super) administers: bool,
    pub(super) context: Context<'a>,
    pub(super) uses: &'a Uses,
}

/// How an evaluation treats usage marks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Marking {
    Ignored,
    /// Reports whether any mark is missing.
    Read,
    /// Sets all marks. Only used once it is known that the request is permitted.
    Set,
}

/// Collects the usage marks of the grants that permit a request.
pub(super) struct Uses {
    marking: Marking,
    pub(super) found: Cell<Use>,
}

impl Uses {
    /// Starts with `Untracked`, for permits that are based on nothing with a mark.
    pub(super) fn new(marking: Marking) -> Self {
        Self { marking, found: Cell::new(Use::Untracked) }
    }

    fn found(&self, used: Use) {
        self.found.set(self.found.get().max(used));
    }

    /// Records that a holding permits. `at` has a bit for each of its places that counts.
    #[inline]
    fn held(&self, held: Held<'_>, at: u32) {
        match self.marking {
            Marking::Ignored => {}
            Marking::Read => self.found(held.was_used(at)),
            Marking::Set => held.mark(at),
        }
    }

    /// Records that something held everywhere permits.
    fn flag(&self, mark: &AtomicBool) {
        match self.marking {
            Marking::Ignored => {}
            Marking::Read => {
                self.found(if mark.load(Ordering::Relaxed) { Use::Seen } else { Use::New })
            }
            Marking::Set => mark.store(true, Ordering::Relaxed),
        }
    }
}

impl Evaluator<'_> {
    /// Decides for a user. `called` is the matched endpoint if the request is a call.
    pub(super) fn user(&self, ask: Ask<'_>, called: Option<(Target, &Route)>) -> Decision {
        if self.person.owner {
            self.uses.flag(self.person.itself());
            return self.owner(ask).into();
        }

        let mut outcomes = Outcomes::default();
        let otherwise = match (called, ask) {
            (Some((_, route)), _) => {
                self.scopes_of_call(route, &mut outcomes);
                for permission in &route.permissions {
                    outcomes.merge(self.permission(permission.key, permission.is_read));
                }
                self.privileges_of_user(route, &mut outcomes);
                Reason::PermissionMissing
            }
            (None, Ask::Module { action, .. }) => {
                outcomes.merge(self.permission(self.permission, action == Action::View));
                Reason::PermissionMissing
            }
            (None, Ask::Rule { rule }) => return self.rule(rule).into(),
            (None, Ask::Scope { .. } | Ask::Entity { .. } | Ask::Endpoint { .. }) => {
                self.scopes_of_ask(ask, &mut outcomes);
                Reason::ScopeMissing
            }
        };
        outcomes.decision(Obligations::empty(), otherwise)
    }

    /// Tries the privileges of an endpoint, of which one is enough. A role holds only within the
    /// user's own places (UM-2).
    #[inline]
    fn privileges_of_user(&self, route: &Route, outcomes: &mut Outcomes) {
        if route.endpoint_privilege.is_none() && route.privileges.is_empty() {
            return;
        }

        let wanted = || route.privileges.iter().copied().chain(route.endpoint_privilege);
        // Unlike `has_any`, this records no use.
        let is_held = |privilege| self.person.privilege(privilege).is_some();
        match self.own_places(route.is_read) {
            Ok(obligations) if self.has_any(wanted()) => {
                outcomes.permit(Reason::PermitPrivilege, obligations)
            }
            Err(reason) if wanted().any(is_held) => outcomes.deny(reason),
            Ok(_) | Err(_) => outcomes.deny(Reason::PrivilegeMissing),
        }
    }

    /// Returns whether any of several privileges is held, and records the use of those that are.
    fn has_any(&self, wanted: impl Iterator<Item = u32>) -> bool {
        let mut held = wanted.filter_map(|privilege| self.person.privilege(privilege));
        if self.uses.marking == Marking::Ignored {
            return held.next().is_some();
        }
        // All privileges that permit count as used, not only the first one.
        held.map(|mark| self.uses.flag(mark)).count() > 0
    }

    /// An owner holds everything that exists, but a rule only at its places and in its period.
    fn owner(&self, ask: Ask<'_>) -> Reason {
        let names = &self.org.names;
        let exists = match ask {
            Ask::Rule { rule } => return self.rule(rule),
            // Step 4 has checked that both exist.
            Ask::Endpoint { .. } | Ask::Module { .. } => true,
            Ask::Scope { scope } => names.asked_scope(scope).is_some(),
            Ask::Entity { entity, action } => names.entity(entity).is_some_and(|facts| {
                facts.custom || if action == EntityAction::View { facts.node } else { facts.scoped }
            }),
        };

        if exists { Reason::PermitOwner } else { Reason::ScopeMissing }
    }

    /// Tries a rule: it must apply at the place, and the user must be an owner or a member there.
    fn rule(&self, id: &str) -> Reason {
        let Some(rule) = self.org.people.rules.get(id) else { return Reason::ScopeMissing };
        let applies = || rule.places.iter().any(|place_id| self.at.lies_in(*place_id));
        if self.person.owner {
            return if applies() { Reason::PermitScope } else { Reason::OutOfScope };
        }

        let mut reason = Reason::ScopeMissing;
        for membership in self.person.held(rule.membership) {
            match self.reaches(membership, false) {
                Ok((_, at)) if applies() => {
                    self.uses.held(membership, at);
                    return Reason::PermitScope;
                }
                Ok(_) | Err(_) => reason = Reason::OutOfScope,
            }
        }
        reason
    }

    /// Decides for an application. `called` is the matched endpoint if the request is a call.
    pub(super) fn application(&self, ask: Ask<'_>, called: Option<(Target, &Route)>) -> Decision {
        let mut outcomes = Outcomes::default();

        // Apart from calls, an application can be permitted only by its scopes.
        let Some((target, route)) = called else {
            return match ask {
                Ask::Module { .. } => Reason::PermissionMissing.into(),
                Ask::Rule { .. } => Reason::ScopeMissing.into(),
                Ask::Scope { .. } | Ask::Entity { .. } | Ask::Endpoint { .. } => {
                    self.scopes_of_ask(ask, &mut outcomes);
                    outcomes.decision(Obligations::empty(), Reason::ScopeMissing)
                }
            };
        };

        self.privileges_of_application(route, &mut outcomes);
        self.scopes_of_call(route, &mut outcomes);
        match self.own_group(target) {
            Some(Reason::PermitGroup) => {
                self.uses.found(Use::Untracked);
                outcomes.permit(Reason::PermitGroup, Obligations::empty());
            }
            Some(deny) => outcomes.deny(deny),
            None => {}
        }
        outcomes.decision(route.always(), Reason::PermissionMissing)
    }

    /// Tries the endpoint's own privilege (APP-7), then its functional privileges (APP-8).
    #[inline]
    fn privileges_of_application(&self, route: &Route, outcomes: &mut Outcomes) {
        if let Some(privilege) = route.endpoint_privilege {
            if self.has_any(std::iter::once(privilege)) {
                outcomes.permit(Reason::PermitEndpointPrivilege, Obligations::empty());
            } else {
                outcomes.deny(Reason::PrivilegeMissing);
            }
        }

        if !route.privileges.is_empty() {
            if self.has_any(route.privileges.iter().copied()) {
                outcomes.permit(Reason::PermitPrivilege, Obligations::empty());
            } else {
                outcomes.deny(Reason::PrivilegeMissing);
            }
        }
    }

    /// Returns the decision of an application's own access group; `None` for an endpoint without a
    /// resource.
    fn own_group(&self, target: Target) -> Option<Reason> {
        let slot = self.person.group.checked_sub(1);
        let reason = || slot.map_or(Reason::NoAccessGroup, |it| self.org.group_reason(it, target));
        target.cell.is_some().then(reason)
    }

    /// Returns whether something that is held in the whole org permits at the requested place,
    /// within the user's own places.
    fn own_places(&self, is_read: bool) -> Result<Obligations, Reason> {
        let own = &self.person.own;
        if self.at.is_within(own) {
            Ok(Obligations::empty())
        } else if is_read
            && matches!(self.at, At::Unspecified)
            && self.meets_open(own, PlaceId::ORG)
        {
            Ok(Obligations::PLACES)
        } else {
            Err(self.out_of_reach(is_read, || self.meets(own, PlaceId::ORG)))
        }
    }

    /// Returns whether something that is held permits at the requested place. Gives the obligation
    /// `places` if it only holds at some places, and a bit for each of its places that counts.
    fn reaches(&self, held: Held<'_>, is_read: bool) -> Result<(Obligations, u32), Reason> {
        let within = held.within;
        let in_whole_org =
            || if within.everywhere { held.which(|place_id| place_id == PlaceId::ORG) } else { 0 };

        let (at, is_limited) = match &self.at {
            // The place must lie within both the subject's reach and the grant's places.
            At::Here(covering) if self.at.is_within(within) => {
                (held.which(|place_id| covering.has(place_id)), false)
            }
            At::Here(_) => (0, false),
            // Without a place, a read is permitted wherever the grant holds (AC-22).
            At::Unspecified if is_read => {
                (held.which(|place_id| self.meets_open(within, place_id)), in_whole_org() == 0)
            }
            // Anything else without a place needs the grant in the whole org.
            At::Unspecified => (in_whole_org(), false),
        };

        if at == 0 {
            let meets = || held.which(|place_id| self.meets(within, place_id)) != 0;
            return Err(self.out_of_reach(is_read, meets));
        }
        Ok((if is_limited { Obligations::PLACES } else { Obligations::empty() }, at))
    }

    /// Returns the reason for denying what isn't held at the requested place. `meets` tells whether
    /// it would be permitted without a place if no place were closed.
    fn out_of_reach(&self, is_read: bool, meets: impl FnOnce() -> bool) -> Reason {
        if is_read && matches!(self.at, At::Unspecified) && meets() {
            Reason::StoreInactive
        } else {
            Reason::OutOfScope
        }
    }

    /// Whether a place may have a store in common with the reach of some holdings.
    fn meets(&self, within: &Holdings, place_id: PlaceId) -> bool {
        within.reach.iter().any(|own| self.may_meet(place_id, *own))
    }

    /// Like `meets`, without closed places.
    fn meets_open(&self, within: &Holdings, place_id: PlaceId) -> bool {
        self.is_open(place_id)
            && within.reach.iter().any(|own| self.may_meet(place_id, *own) && self.is_open(*own))
    }

    /// Whether a place is open for this request.
    fn is_open(&self, place_id: PlaceId) -> bool {
        let org = self.org;
        self.administers
            || match place_id.kind() {
                Kind::Org | Kind::List(_) | Kind::Nowhere => true,
                Kind::Zone(zone) => org.zones.is_open(zone),
                Kind::Concept(concept) => org.concepts.is_open(concept),
                Kind::Store(store) => org.people.stores.is_open(store),
            }
    }

    /// Whether two places may have a store in common.
    fn may_meet(&self, left: PlaceId, right: PlaceId) -> bool {
        let OrgRecord { zones, concepts, .. } = self.org;
        let stores = &self.org.people.stores;

        match (left.kind(), right.kind()) {
            (Kind::Nowhere | Kind::List(_), _) | (_, Kind::Nowhere | Kind::List(_)) => false,
            (Kind::Org, _)
            | (_, Kind::Org)
            | (Kind::Zone(_), Kind::Concept(_))
            | (Kind::Concept(_), Kind::Zone(_)) => true,
            (Kind::Zone(a), Kind::Zone(b)) => {
                zones.chain(a).contains(&b) || zones.chain(b).contains(&a)
            }
            (Kind::Concept(a), Kind::Concept(b)) => {
                concepts.chain(a).contains(&b) || concepts.chain(b).contains(&a)
            }
            (Kind::Store(a), Kind::Store(b)) => a == b,
            (Kind::Store(store), Kind::Zone(zone)) | (Kind::Zone(zone), Kind::Store(store)) => {
                stores.site(store).zone.is_some_and(|inner| zones.chain(inner).contains(&zone))
            }
            (Kind::Store(store), Kind::Concept(concept))
            | (Kind::Concept(concept), Kind::Store(store)) => stores
                .site(store)
                .concept
                .is_some_and(|inner| concepts.chain(inner).contains(&concept)),
        }
    }

    /// Tries a permission at its places, and adds masking if needed (UM-8, UM-21).
    fn permission(&self, key: u32, is_read: bool) -> Outcomes {
        let mut outcomes = self.set(key, is_read);
        if let Some(unmasked) = self.org.names.unmasked_by(key)
            && let Some((_, obligations)) = &mut outcomes.permit
        {
            // The permission that unmasks matters only if it holds everywhere, so its use isn't
            // tracked.
            self.uses.found(Use::Untracked);
            let everywhere = self
                .set(unmasked, true)
                .permit
                .is_some_and(|(_, obligations)| !obligations.contains(Obligations::PLACES));
            *obligations |= if everywhere { Obligations::empty() } else { Obligations::MASK };
        }
        outcomes
    }

    /// Tries the permission sets that grant a permission.
    fn set(&self, key: u32, is_read: bool) -> Outcomes {
        let mut outcomes = Outcomes::denied(Reason::PermissionMissing);
        for held in self.person.held(key) {
            match self.reaches(held, is_read) {
                Ok((obligations, at)) => {
                    self.uses.held(held, at);
                    outcomes.permit(Reason::PermitSet, obligations);
                }
                Err(reason) => outcomes.deny(reason),
            }
        }
        outcomes
    }

    /// Returns what a scope for the subject's own instances permits: creating an instance, a list
    /// that is limited to its own, or an instance that it created or is assigned (AC-18).
    fn owns(&self, operation: Operation) -> Result<Obligations, Reason> {
        if operation.is_create {
            return Ok(Obligations::empty());
        }
        if !operation.on_instance {
            return Ok(Obligations::OWN_ONLY);
        }

        let is_subject = |named: &str| match self.subject {
            Subject::User(id) => named.strip_prefix("user:").unwrap_or(named) == id,
            Subject::Application(id) => named.strip_prefix("application:") == Some(id),
            Subject::Store(_) | Subject::Till(_) => false,
        };
        let named = [self.context.created_by, self.context.assigned_to];
        if named.into_iter().flatten().any(is_subject) {
            Ok(Obligations::empty())
        } else {
            Err(Reason::NotOwner)
        }
    }

    /// Tries one scope: it must be held, at the place, and for an own scope the instance must be
    /// the subject's.
    fn scope(&self, scope: u32, operation: Operation) -> Outcomes {
        let facts = self.org.names.scope(scope);
        let is_own = facts.is_some_and(|facts| facts.own);
        // A scope for reading creates nothing: a POST that it permits is a search.
        let is_create = operation.is_create && !facts.is_some_and(|facts| facts.is_read);
        let operation = Operation { is_create, ..operation };

        // Scopes for all instances come first, since they win over own scopes (AC-17).
        let wider = facts.map_or(&[][..], |facts| &facts.wider).iter().map(|wide| (*wide, false));
        let mut outcomes = Outcomes::denied(Reason::ScopeMissing);
        for (scope, is_own) in wider.chain(std::iter::once((scope, is_own))) {
            for held in self.person.held(scope_key(scope)) {
                match self.held_scope(held, is_own, operation) {
                    Ok((reason, obligations)) => outcomes.permit(reason, obligations),
                    Err(reason) => outcomes.deny(reason),
                }
            }
        }
        outcomes
    }

    /// Tries one holding of a scope, and records its use if it permits.
    #[inline]
    fn held_scope(
        &self,
        held: Held<'_>,
        is_own: bool,
        operation: Operation,
    ) -> Result<(Reason, Obligations), Reason> {
        let (of_place, at) = self.reaches(held, operation.is_read)?;
        let (reason, of_instance) = if is_own {
            (Reason::PermitOwn, self.owns(operation)?)
        } else {
            (Reason::PermitScope, Obligations::empty())
        };

        self.uses.held(held, at);
        Ok((reason, of_instance | of_place))
    }

    /// Tries scopes of which one is enough. A scope for all instances gives the reason before an
    /// own scope does (AC-17).
    fn any_scope(&self, wanted: &[u32], operation: Operation, outcomes: &mut Outcomes) {
        let mut any = Outcomes::default();
        for scope in wanted {
            let one = self.scope(*scope, operation);
            any.merge(one);
            if let (Some((first, _)), Some((reason, _))) = (&mut any.permit, one.permit) {
                *first = reason.min(*first);
            }
        }
        outcomes.merge(any);
    }

    /// Tries the scopes that an endpoint lists.
    fn scopes_of_call(&self, route: &Route, outcomes: &mut Outcomes) {
        let operation = Operation {
            is_read: route.is_read,
            is_create: route.is_create,
            on_instance: route.instance,
        };
        if route.all_scopes {
            self.every_scope(&route.scopes, operation, outcomes);
        } else {
            self.any_scope(&route.scopes, operation, outcomes);
        }
    }

    /// Tries scopes that are all needed. The result is that of the worst one, and a permit has the
    /// obligations of all of them.
    #[inline]
    fn every_scope(&self, wanted: &[u32], operation: Operation, outcomes: &mut Outcomes) {
        // The permit of a single scope may be useless, so its use isn't tracked.
        self.uses.found(Use::Untracked);

        let mut farthest_deny: Option<Reason> = None;
        let mut permit: Option<(Reason, Obligations)> = None;
        let mut all_permit_everywhere = true;
        for scope in wanted {
            let one = self.scope(*scope, operation);
            all_permit_everywhere &= one.permits_everywhere;
            if let Some((reason, obligations)) = one.permit {
                permit = Some(match permit {
                    None => (reason, obligations),
                    Some((worst, all)) => (worst.max(reason), all | obligations),
                });
            } else if let Some(deny) = one.deny
                && farthest_deny.is_none_or(|other| nearness(deny) < nearness(other))
            {
                farthest_deny = Some(deny);
            }
        }

        // For the subject's own instances, any grant of each scope is enough.
        if let Some((_, obligations)) = &mut permit
            && obligations.contains(Obligations::OWN_ONLY)
            && all_permit_everywhere
        {
            obligations.remove(Obligations::PLACES);
        }

        match (farthest_deny, permit) {
            (Some(deny), _) => outcomes.deny(deny),
            (None, Some((reason, obligations))) => outcomes.permit(reason, obligations),
            (None, None) => {}
        }
    }

    /// Tries the scopes for a request about a scope or an entity.
    fn scopes_of_ask(&self, ask: Ask<'_>, outcomes: &mut Outcomes) {
        let names = &self.org.names;
        let on_instance = self.context.instance;
        match ask {
            Ask::Scope { scope } => {
                let number = names.asked_scope(scope).unwrap_or(NOBODY);
                let is_read = names.scope(number).is_some_and(|facts| facts.is_read);
                let operation = Operation { is_read, is_create: false, on_instance };
                self.any_scope(&[number], operation, outcomes);
            }
            Ask::Entity { entity, action: EntityAction::View } => self.node(entity, outcomes),
            Ask::Entity { entity, action } => {
                let Some(facts) = names.entity(entity) else { return };
                let is_read = action == EntityAction::Read;
                let is_create = action == EntityAction::Create;
                let operation =
                    Operation { is_read, is_create, on_instance: on_instance && !is_create };

                let wanted = if is_read { &facts.read } else { &facts.manage };
                self.any_scope(wanted, operation, outcomes);
            }
            Ask::Endpoint { .. } | Ask::Module { .. } | Ask::Rule { .. } => {}
        }
    }

    /// Tries the scopes that open a node of the navigation tree (AC-14).
    fn node(&self, node: &str, outcomes: &mut Outcomes) {
        let Some(facts) = self.org.names.entity(node).filter(|facts| facts.node) else { return };
        let mut try_key = |key: u32, obligations: Obligations| {
            for held in self.person.held(key) {
                match self.reaches(held, true) {
                    Ok((limited, at)) => {
                        self.uses.held(held, at);
                        outcomes.permit(Reason::PermitScope, obligations | limited);
                    }
                    Err(reason) => outcomes.deny(reason),
                }
            }
        };

        if let Some(domain) = self.org.names.domain(node) {
            try_key(domain_key(domain), Obligations::empty());
        }

        // Any scope from a control opens the node of a custom entity, but empty. If the scope is of
        // the node's own domain, the node was opened above.
        if facts.custom && self.person.employee {
            try_key(CONTROLLED, Obligations::EMPTY);
        }
    }
}
