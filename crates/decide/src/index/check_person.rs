//! Checks of users and applications, and all requests other than endpoint calls: steps 2 to 6 of
//! the rules, on the numbers of the index. Allocates only to decode the ID of a registration.

use std::borrow::Cow;
use std::sync::atomic::Ordering;

use bailiwick_model::ids::EndpointId;
use bailiwick_model::path::{Part, RequestPath, canonical_segments, is_plain, query_once};
use bailiwick_model::people::ApplicationType;
use bailiwick_model::permission::ADMINISTRATION;
use bailiwick_model::request::{Ask, Decision, Obligations, Reason, Request, Subject};

use super::ancestors::{Ancestors, NO_ANCESTORS};
use super::bucket::{Entry, Key, Site};
use super::check_till::{Trace, matched_target};
use super::evaluator::{At, Evaluator, Marking, Uses};
use super::matcher::{Match, Target};
use super::org::OrgRecord;
use super::orgs::Slot;
use super::place_id::CoveringPlaces;
use super::principal::PrincipalRecord;
use super::routes::Route;
use super::stores::{Probe, TillState};
use super::symbols::{NOBODY, scope_key};
use super::usage_bits::Use;
use super::{Index, prefetch, split_till};

/// The key of a store or a till, with the bucket that would hold it.
#[derive(Clone, Copy)]
struct StoreLookup<'a> {
    key: Key<'a>,
    till: Option<&'a [u8]>,
    probe: Probe<'a>,
}

/// The place that a request names.
#[derive(Clone, Copy)]
enum RequestedPlace<'a> {
    Nothing,
    Org,
    Zone(&'a str),
    Concept(&'a str),
    Store(StoreLookup<'a>),
    /// A till's id without a store.
    MalformedTill,
    /// A text that names no place.
    Invalid,
}

/// A request whose subject, place and endpoint have been looked up, before any rule is applied.
#[derive(Clone, Copy)]
pub(crate) struct PendingCheck<'a> {
    pub(super) org: Option<&'a Slot>,
    pub(super) person: Option<&'a PrincipalRecord>,
    place: RequestedPlace<'a>,
    pub(crate) endpoint: Match,
}

impl PendingCheck<'_> {
    /// Returns the key under which a request is recorded, if it is an application's call.
    #[inline]
    pub(crate) fn caller_key(&self, request: &Request<'_>) -> Option<u64> {
        let (Subject::Application(id), Ask::Endpoint { .. }) = (request.subject, request.ask)
        else {
            return None;
        };
        Some(self.org?.record.endpoints.application_key(id))
    }

    /// Returns what the call was matched to.
    #[inline(always)]
    pub(crate) fn trace(&self) -> Trace {
        self.org.map_or_else(Trace::default, |org| {
            Trace::from_match(&org.record.matcher, self.endpoint)
        })
    }

    /// Where the request's store lies, if it names one that exists.
    pub(super) fn site(&self) -> Option<Site> {
        let RequestedPlace::Store(lookup) = self.place else { return None };
        lookup.find().map(Entry::site)
    }
}

impl Index {
    /// Looks up the subject, the place and the endpoint of a request that isn't an endpoint call by
    /// a store or a till. Prefetches the memory that the decision will need, and matches the
    /// endpoint meanwhile.
    #[inline(always)]
    pub(crate) fn start_person_check<'a>(&'a self, request: &Request<'a>) -> PendingCheck<'a> {
        let Some(org) = self.orgs.get(request.org) else {
            return PendingCheck {
                org: None,
                person: None,
                place: RequestedPlace::Nothing,
                endpoint: Match::Unknown,
            };
        };

        let place = self.requested_place(org.number, request.context.place);
        let person = match request.subject {
            Subject::User(id) => org.record.people.user(id),
            Subject::Application(id) => org.record.people.application(id),
            Subject::Store(_) | Subject::Till(_) => None,
        };

        if let Some(person) = person {
            prefetch::value(person);
        }
        if let RequestedPlace::Store(lookup) = place {
            lookup.probe.prefetch();
        }

        let endpoint = match request.ask {
            Ask::Endpoint { method, path } => org.record.matcher.find(method, path),
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => {
                Match::Unknown
            }
        };
        PendingCheck { org: Some(org), person, place, endpoint }
    }

    #[inline(never)]
    pub(crate) fn decide(&self, request: &Request<'_>, pending: &PendingCheck<'_>) -> Decision {
        self.evaluate(request, pending, &Uses::new(Marking::Ignored)).unwrap_or_else(Decision::from)
    }

    /// Like `decide`, but also marks the grants that a permit is based on as used.
    #[inline(never)]
    pub(crate) fn decide_noting(
        &self,
        request: &Request<'_>,
        pending: &PendingCheck<'_>,
    ) -> (Decision, Use) {
        // The marks of an application's grants also stand for its key, which a call by an identity
        // provider's token doesn't use.
        if request.context.by_token && matches!(request.subject, Subject::Application(_)) {
            let decision = self.decide(request, pending);
            return (decision, Use::Untracked.if_permitted(decision));
        }

        let uses = Uses::new(Marking::Read);
        let decision = self.evaluate(request, pending, &uses).unwrap_or_else(Decision::from);

        // Marks are set in a second evaluation, because the first may still end in a deny.
        let usage = uses.found.get().if_permitted(decision);
        if usage == Use::New {
            self.mark(request, pending);
        }
        (decision, usage)
    }

    /// Evaluates a permitted request again, and marks every grant that permits it as used.
    #[cold]
    fn mark(&self, request: &Request<'_>, pending: &PendingCheck<'_>) {
        let _same = self.evaluate(request, pending, &Uses::new(Marking::Set));
        // This mark is set last: `forget_use` reads it first, and skips a record without it.
        if let Some(person) = pending.person {
            person.itself().store(true, Ordering::Release);
        }
    }

    /// Takes the steps that [`crate`] lists. `Err` ends the decision early.
    fn evaluate(
        &self,
        request: &Request<'_>,
        pending: &PendingCheck<'_>,
        uses: &Uses,
    ) -> Result<Decision, Reason> {
        // Step 2: the org.
        let slot = pending.org.ok_or(Reason::OrgUnknown)?;
        let org = &*slot.record;
        if !org.active {
            return Err(Reason::OrgSuspended);
        }

        // Step 3: the user or the application.
        let person = self.active_person(slot, request, pending)?;
        let is_application = matches!(request.subject, Subject::Application(_));

        // Steps 4 and 5: the endpoint or the sub-module.
        let called = match request.ask {
            Ask::Endpoint { path, .. } => {
                let (target, route) = endpoint_and_route(org, pending.endpoint)?;
                if route.open {
                    let obligations =
                        if is_application { route.always() } else { Obligations::empty() };
                    return Ok(Decision { obligations, ..Reason::PermitOpen.into() });
                }
                if is_application
                    && route.by_type.is_some()
                    && is_forbidden(org, route, path, request.context.body_type)
                {
                    return Err(Reason::ForbiddenToApplications);
                }
                Some((target, route))
            }
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => None,
        };
        let permission = requested_permission(org, request.ask)?;

        // Step 6: the place. It waits for the store's memory, so the grants are fetched meanwhile.
        prefetch_grants(person, permission, called);
        let administers = administers(request.ask);
        let at = self.check_place(org, pending.place, administers)?;

        // Steps 7 and 8: the grants. Each one that permits reports whether its use is new.
        uses.found.set(Use::Seen);
        let Request { subject, ask, context, .. } = *request;
        let evaluator =
            Evaluator { org, person, subject, permission, at, administers, context, uses };
        Ok(if is_application {
            evaluator.application(ask, called)
        } else {
            evaluator.user(ask, called)
        })
    }

    /// Step 3: the user or the application must exist and be active.
    ///
    /// A store or a till is always denied: its endpoint calls never get here, and no grant permits
    /// it anything else. Steps 4 and 6 only select the reason.
    #[inline]
    fn active_person<'a>(
        &self,
        org: &Slot,
        request: &Request<'_>,
        pending: &PendingCheck<'a>,
    ) -> Result<&'a PrincipalRecord, Reason> {
        let person = match request.subject {
            Subject::User(_) | Subject::Application(_) => {
                pending.person.ok_or(Reason::SubjectUnknown)?
            }
            Subject::Store(_) | Subject::Till(_) if !knows_module(&org.record, request.ask) => {
                return Err(Reason::ModuleUnknown);
            }
            Subject::Store(id) => {
                self.open_store(self.store_lookup(org.number, id.as_bytes(), None))?;
                return Err(nothing_held(request.ask));
            }
            Subject::Till(id) => {
                let (store, till) = split_till(id.as_bytes()).ok_or(Reason::TillUnknown)?;
                self.open_store(self.store_lookup(org.number, store, Some(till)))?;
                return Err(nothing_held(request.ask));
            }
        };

        if !person.active {
            return Err(Reason::SubjectInactive);
        }
        if person.key_expired && !request.context.by_token {
            return Err(Reason::KeyExpired);
        }
        Ok(person)
    }

    /// Reads the place that a request names. Prefetches a store's memory, but doesn't wait for it.
    fn requested_place<'a>(&'a self, org: u32, place: Option<&'a str>) -> RequestedPlace<'a> {
        let Some(place) = place.map(str::trim) else { return RequestedPlace::Nothing };
        let Some((level, code)) = place.split_once(':') else {
            let is_org = place.eq_ignore_ascii_case("org");
            return if is_org { RequestedPlace::Org } else { RequestedPlace::Invalid };
        };

        let is_level = |name: &str| level.trim().eq_ignore_ascii_case(name);
        if is_level("store") {
            RequestedPlace::Store(self.store_lookup(org, code.as_bytes(), None))
        } else if is_level("till") {
            let Some((store, till)) = code.rsplit_once('/') else {
                return RequestedPlace::MalformedTill;
            };
            RequestedPlace::Store(self.store_lookup(org, store.as_bytes(), Some(till.as_bytes())))
        } else if is_level("zone") {
            RequestedPlace::Zone(code)
        } else if is_level("concept") {
            RequestedPlace::Concept(code)
        } else {
            RequestedPlace::Invalid
        }
    }

    fn store_lookup<'a>(
        &'a self,
        org: u32,
        store: &'a [u8],
        till: Option<&'a [u8]>,
    ) -> StoreLookup<'a> {
        let key = Key { org, store };
        StoreLookup { key, till, probe: self.subjects.probe(key) }
    }

    /// Step 6 for a store or a till: it must exist and be active.
    fn open_store<'a>(&self, lookup: StoreLookup<'a>) -> Result<Entry<'a>, Reason> {
        let entry = lookup.find().ok_or(Reason::StoreUnknown)?;
        if !entry.is_open() {
            return Err(Reason::StoreInactive);
        }
        match lookup.till.map(|till| self.subjects.till(entry.tills(), till)) {
            None | Some(TillState::Active) => Ok(entry),
            Some(TillState::Unknown) => Err(Reason::TillUnknown),
            Some(TillState::Suspended) => Err(Reason::TillSuspended),
        }
    }

    /// The places that cover the request's place, open or not. Only the org covers an unknown one.
    pub(super) fn covering_places(
        &self,
        org: &OrgRecord,
        pending: &PendingCheck<'_>,
    ) -> CoveringPlaces {
        let accepts_closed = true;
        match self.check_place(org, pending.place, accepts_closed) {
            Ok(At::Here(covering)) => covering,
            Ok(At::Unspecified) | Err(_) => CoveringPlaces::new(&NO_ANCESTORS, &NO_ANCESTORS, None),
        }
    }

    /// Step 6 for users and applications: a named place must exist. It must also be open, except
    /// for administration.
    fn check_place(
        &self,
        org: &OrgRecord,
        place: RequestedPlace<'_>,
        administers: bool,
    ) -> Result<At, Reason> {
        let here = |zones, concepts, store| At::Here(CoveringPlaces::new(zones, concepts, store));
        let entry = match place {
            RequestedPlace::Nothing => return Ok(At::Unspecified),
            RequestedPlace::Org => return Ok(here(&NO_ANCESTORS, &NO_ANCESTORS, None)),
            RequestedPlace::Zone(code) => {
                let zones = check_zone_or_concept(org.zones.known(code), administers)?;
                return Ok(here(zones, &NO_ANCESTORS, None));
            }
            RequestedPlace::Concept(code) => {
                let concepts = check_zone_or_concept(org.concepts.known(code), administers)?;
                return Ok(here(&NO_ANCESTORS, concepts, None));
            }
            RequestedPlace::Store(lookup) if administers => {
                lookup.find().ok_or(Reason::StoreUnknown)?
            }
            RequestedPlace::Store(lookup) => self.open_store(lookup)?,
            RequestedPlace::MalformedTill if administers => return Err(Reason::StoreUnknown),
            RequestedPlace::MalformedTill => return Err(Reason::TillUnknown),
            RequestedPlace::Invalid => return Err(Reason::PlaceUnknown),
        };

        // A store is covered by its zone, its concept and all places above these.
        let site = entry.site();
        let zones = site.zone.map_or(&NO_ANCESTORS, |zone| org.zones.chain(zone));
        let concepts = site.concept.map_or(&NO_ANCESTORS, |concept| org.concepts.chain(concept));
        Ok(here(zones, concepts, site.name))
    }
}

impl<'a> StoreLookup<'a> {
    /// Returns the store's entry, if the store exists.
    fn find(self) -> Option<Entry<'a>> {
        self.probe.find(self.key).filter(|entry| entry.is_known())
    }
}

/// Step 6 for a zone or a concept. Returns its ancestors.
fn check_zone_or_concept(
    found: Option<(&Ancestors, bool)>,
    administers: bool,
) -> Result<&Ancestors, Reason> {
    let (ancestors, is_open) = found.ok_or(Reason::PlaceUnknown)?;
    if is_open || administers { Ok(ancestors) } else { Err(Reason::StoreInactive) }
}

/// Returns false only for a request about a sub-module that isn't in the catalogue.
fn knows_module(org: &OrgRecord, ask: Ask<'_>) -> bool {
    if let Ask::Module { module, .. } = ask { org.names.has_module(module) } else { true }
}

/// Returns whether a request is about administration, which goes on at closed places.
fn administers(ask: Ask<'_>) -> bool {
    matches!(ask, Ask::Module { module, .. } if module.starts_with(ADMINISTRATION))
}

/// Returns the reason for denying a store or a till anything but an endpoint call.
fn nothing_held(ask: Ask<'_>) -> Reason {
    match ask {
        Ask::Module { .. } => Reason::PermissionMissing,
        Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } | Ask::Endpoint { .. } => {
            Reason::ScopeMissing
        }
    }
}

/// Step 4: returns the matched endpoint and its routes.
fn endpoint_and_route(org: &OrgRecord, found: Match) -> Result<(Target, &Route), Reason> {
    let target = matched_target(found)?;
    let route = org.route(target.route).ok_or(Reason::EndpointUnmapped)?;
    if !route.open && target.cell.is_none() && route.closed {
        return Err(Reason::EndpointUnmapped);
    }
    Ok((target, route))
}

/// Step 4: a sub-module must be in the catalogue. Returns the key of the requested permission, or
/// `NOBODY` if the request is about something else.
#[inline]
fn requested_permission(org: &OrgRecord, ask: Ask<'_>) -> Result<u32, Reason> {
    match ask {
        Ask::Module { module, action } => match org.names.permission(module, action) {
            NOBODY => Err(Reason::ModuleUnknown),
            key => Ok(key),
        },
        Ask::Endpoint { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => {
            Ok(NOBODY)
        }
    }
}

/// Prefetches the keys that step 7 usually looks up.
#[inline]
fn prefetch_grants(person: &PrincipalRecord, permission: u32, called: Option<(Target, &Route)>) {
    person.own.prefetch(permission);
    if let Some((_, route)) = called {
        route.scopes.iter().for_each(|scope| person.own.prefetch(scope_key(*scope)));
    }
}

/// Step 5: applications may use an endpoint about registrations only for extensions (APP-3, APP-4).
/// The type is taken from the stored application, else from the body, else from the query.
#[inline(never)]
fn is_forbidden(org: &OrgRecord, route: &Route, path: &str, body_type: Option<&str>) -> bool {
    let Some(endpoint) = &route.by_type else { return false };
    let named = last_parameter(endpoint, path);
    let stored = named.as_ref().and_then(|id| org.people.application(id));

    let is_extension = match (stored, body_type) {
        (Some(application), _) => application.extension,
        // A server might read such an id as that of a stored application of another type.
        (None, _) if named.is_some_and(|id| !is_plain(&id)) => false,
        (None, Some(given)) => given.parse() == Ok(ApplicationType::Extension),
        (None, None) => query_once(path, "type")
            .is_some_and(|given| given.parse() == Ok(ApplicationType::Extension)),
    };
    !is_extension
}

/// Returns the decoded segment of a path that matches the last parameter of the endpoint.
fn last_parameter<'a>(endpoint: &EndpointId, path: &'a str) -> Option<Cow<'a, str>> {
    let (_method, template) = endpoint.as_str().split_once(' ')?;
    let path = RequestPath::parse(path)?;
    let (_, segment) = canonical_segments(template)
        .zip(path.segments())
        .filter(|(part, _)| *part == Part::Parameter)
        .last()?;
    Some(segment.decoded())
}
