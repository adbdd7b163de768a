//! Finds the subjects whose answer to a request an audit log entry may have changed.

use std::collections::BTreeSet;
use std::ops::Bound;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_decide::evaluate::people::{CUSTOMER_PII, named_place, store_or_till};
use bailiwick_decide::index::{Touched, gate};
use bailiwick_decide::selection::Asked;
use bailiwick_model::ids::{ApplicationId, GroupId, StoreCode, TillCode, UserId};
use bailiwick_model::object::{Delta, Grants, Object, Store, Till, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::request::{Ask, Subject};
use bailiwick_model::state::{OrgState, State};

use super::relevance::Relevance;
use super::{RequestedAccess, candidate_users};
use crate::who_can::SubjectKind;

/// A subject's kind and ID.
pub(super) type SubjectKey = (SubjectKind, String);

/// Subjects that need to be checked again. It may have more than that, but never fewer.
#[derive(Default)]
pub(super) struct Affected {
    pub is_everyone: bool,
    users: BTreeSet<UserId>,
    applications: BTreeSet<ApplicationId>,
    /// These stand for their tills too.
    stores: BTreeSet<StoreCode>,
    tills: BTreeSet<(StoreCode, TillCode)>,
}

impl Affected {
    pub fn everyone() -> Self {
        Self { is_everyone: true, ..Self::default() }
    }

    /// Finds the subjects that are affected by the changes that lead from one state to another.
    pub fn from_changes(
        changes: &[Delta],
        [old, new]: [&State; 2],
        request: &RequestedAccess<'_>,
        kind: Option<SubjectKind>,
    ) -> Self {
        let (Some(old_org), Some(new_org)) = (old.orgs.get(request.org), new.orgs.get(request.org))
        else {
            return Self::everyone();
        };

        // The old state has the same requests, unless everyone is affected anyway.
        let target = request.target(new);
        let asks: Vec<Ask<'_>> = target.alternatives().into_iter().map(|(ask, _)| ask).collect();
        let old_relevance = Relevance::new(old, old_org, asks.clone());
        let relevance = Relevance::new(new, new_org, asks);
        let entry =
            Entry { changes, old, new, old_org, new_org, request, place: target.context().place };

        let starts_or_ends = |period: Bounds| period.hold(old.clock) != period.hold(new.clock);
        if relevance.rules().any(|rule| starts_or_ends(rule.terms.bounds))
            || changes.iter().any(|change| entry.affects_everyone(change))
        {
            return Self::everyone();
        }

        let mut affected = Self::default();
        let relevant =
            changes.iter().filter(|change| relevance.is_altered_by(change, &old_relevance));
        affected.add_holders(&entry, relevant);
        for change in changes {
            affected.add_change(&entry, change);
        }
        affected.is_everyone |= entry.alters_matched_endpoint();
        affected.with_moves(&entry, kind, &relevance)
    }

    /// Adds the users and applications whose assignments are altered by the `relevant` changes, or
    /// by the passing of time.
    fn add_holders<'c>(&mut self, entry: &Entry<'_>, relevant: impl Iterator<Item = &'c Delta>) {
        let by_clock = Touched::by_clock(entry.new, entry.old.clock, entry.new.clock);
        for (org, touched) in relevant.flat_map(Touched::by).chain(by_clock) {
            if org.as_str() == entry.request.org {
                touched.users(entry.new_org, &mut self.users);
                touched.applications(entry.new_org, &mut self.applications);
            }
        }
    }

    /// Adds the subjects that a change affects other than through their assignments.
    fn add_change(&mut self, entry: &Entry<'_>, change: &Delta) {
        let org = entry.new_org;
        match change.object() {
            Some(Object::Store(store)) => _ = self.stores.insert(store.code.clone()),
            Some(Object::Override(it)) => _ = self.stores.insert(it.store.clone()),
            Some(Object::Till(till)) => {
                self.is_everyone |= entry.is_at_till(till);
                self.tills.insert((till.store.clone(), till.code.clone()));
            }
            Some(Object::Group(group)) if entry.is_call() => self.add_access_group(org, &group.id),
            Some(Object::Attachment(_)) => {
                for grants in change.changed_grants() {
                    self.add_attached(grants, org, entry.request);
                }
            }
            // Issuers decide whether an application needs a key.
            Some(Object::Settings(_)) => self.applications.extend(org.applications.keys().cloned()),
            // A search over a period has no time of day, so `store is open` stays a condition.
            Some(Object::Hours(_)) => {}
            // The other steps of `from_changes` cover these, or they alter no answer.
            Some(
                Object::Platform(_)
                | Object::Resource(_)
                | Object::Endpoint(_)
                | Object::Org(_)
                | Object::Rule(_)
                | Object::Zone(_)
                | Object::Concept(_)
                | Object::User(_)
                | Object::Credential(_)
                | Object::Scope(_)
                | Object::Entity(_)
                | Object::Control(_)
                | Object::UserGroup(_)
                | Object::Set(_)
                | Object::Role(_)
                | Object::Application(_)
                | Object::Clock(_)
                | Object::Group(_)
                | Object::Cluster(_)
                | Object::Proposal(_)
                | Object::Tombstone(_)
                | Object::Record(_)
                | Object::Erasure(_)
                | Object::AuditRetention(_),
            )
            | None => {}
        }
    }

    /// Adds the stores and applications that have an access group.
    fn add_access_group(&mut self, org: &OrgState, group: &GroupId) {
        for store in org.stores.values() {
            if store.group.as_ref().or(org.org.default_group.as_ref()) == Some(group) {
                self.stores.insert(store.code.clone());
            }
        }
        self.applications.extend(org.group_applications.get(group).into_iter().flatten().cloned());
    }

    /// Adds the subjects that are affected because places are created, removed, moved, suspended
    /// or resumed.
    fn with_moves(
        mut self,
        entry: &Entry<'_>,
        kind: Option<SubjectKind>,
        relevance: &Relevance<'_>,
    ) -> Self {
        let Entry { old_org, new_org, place, .. } = *entry;
        let moved = Vec::from_iter(entry.changes.iter().filter_map(|it| entry.moved_place(it)));
        if moved.is_empty() {
            return self;
        }

        // If the requested place itself appears, disappears or moves, any answer can change.
        let within = match (requested_place(old_org, place), requested_place(new_org, place)) {
            (Some(_), Some(within)) => within,
            (Some(_), None) | (None, Some(_)) => return Self::everyone(),
            (None, None) => return self,
        };
        let moves = Moves([PlaceSet::new(old_org, &moved), PlaceSet::new(new_org, &moved)]);
        if moves.cover(&within) {
            return Self::everyone();
        }

        if entry.is_call() {
            self.stores.extend(moved.iter().flat_map(|place| new_org.stores_in(place)));
        }
        if kind.is_none_or(|kind| kind == SubjectKind::User) && moves.may_meet(&within) {
            self.add_moved_users(&moves, new_org, &within, relevance);
        }
        self
    }

    /// Adds the users whose answer within a place depends on where the moved places lie.
    fn add_moved_users(
        &mut self,
        moves: &Moves<'_>,
        org: &OrgState,
        within: &Place,
        relevance: &Relevance<'_>,
    ) {
        // A place with an exception is listed by its parts, which any move within it can alter.
        let has_exceptions = relevance.rules().any(|rule| !rule.terms.except.is_empty());

        for user in org.users.values() {
            let placed = org.attachments.placed_memberships(&user.id).iter().map(|it| &it.place);
            let reached = user.more().places.iter().chain(placed.clone());
            let is_owner = user.user_type == UserType::Owner;
            if !is_owner && !reached.clone().any(|place| moves.may_meet(place)) {
                continue;
            }

            let limits = placed.map(Some).chain([None]);
            let assigned = limits.flat_map(|at| relevance.assigned_places(user, at)).flatten();
            if has_exceptions || moves.alter(reached.chain(assigned).chain([within])) {
                self.users.insert(user.id.clone());
            }
        }
    }

    fn add_attached(&mut self, grants: Grants<'_>, org: &OrgState, request: &RequestedAccess<'_>) {
        match grants {
            // An external ID can name the creator.
            Grants::Actions(_) | Grants::Identity(_) => {
                self.is_everyone |= matches!(request.asked, Asked::Action(_));
            }
            Grants::Tokens(_) => self.applications.extend(org.applications.keys().cloned()),
            // `Touched` has found the subjects of these.
            Grants::GroupSets(..)
            | Grants::TemporaryPlaces(..)
            | Grants::PlacedMemberships(..)
            | Grants::Modules(_) => {}
            Grants::Nothing => {}
        }
    }

    /// Lists the subjects. If everyone is affected, those are all that the request may permit in
    /// the state.
    pub fn subjects(
        &self,
        state: &State,
        org: &OrgState,
        request: &RequestedAccess<'_>,
        has_stores: bool,
    ) -> Vec<SubjectKey> {
        let user = |id: &UserId| (SubjectKind::User, id.to_string());
        let application = |id: &ApplicationId| (SubjectKind::Application, id.to_string());
        let store = |code: &StoreCode| (SubjectKind::Store, code.to_string());
        let till =
            |store: &StoreCode, code: &TillCode| (SubjectKind::Till, format!("{store}/{code}"));

        let mut all = Vec::new();
        if self.is_everyone {
            let users = candidate_users(state, org, &request.target(state), Bound::Unbounded);
            all.extend(users.map(|it| user(&it.id)));
            all.extend(org.applications.keys().map(application));
            if has_stores {
                all.extend(org.stores.keys().map(store));
                all.extend(org.tills.keys().map(|(store, code)| till(store, code)));
            }
            return all;
        }

        all.extend(self.users.iter().map(user));
        all.extend(self.applications.iter().map(application));
        if has_stores {
            all.extend(self.stores.iter().map(store));
            all.extend(self.tills.iter().map(|(store, code)| till(store, code)));
            let tills = self.stores.iter().flat_map(|code| org.tills_of(code));
            all.extend(tills.map(|it| till(&it.store, &it.code)));
        }
        all
    }
}

/// An audit log entry, with the request whose answers it may change.
struct Entry<'a> {
    changes: &'a [Delta],
    old: &'a State,
    new: &'a State,
    old_org: &'a OrgState,
    new_org: &'a OrgState,
    request: &'a RequestedAccess<'a>,
    /// The place that the request names.
    place: Option<&'a str>,
}

impl Entry<'_> {
    fn is_call(&self) -> bool {
        matches!(self.request.asked, Asked::Plain(Ask::Endpoint { .. }))
    }

    fn is_at_till(&self, till: &Till) -> bool {
        let id = format!("{}/{}", till.store, till.code);
        self.place.and_then(store_or_till) == Some(Subject::Till(&id))
    }

    fn affects_everyone(&self, change: &Delta) -> bool {
        match change.object() {
            Some(Object::Platform(_)) => true,
            // Only calls depend on the default access group.
            Some(Object::Org(_)) => {
                self.is_call() || self.old_org.org.active != self.new_org.org.active
            }
            // The entities decide which action table applies.
            Some(Object::Entity(_)) => matches!(self.request.asked, Asked::Action(_)),
            Some(Object::Rule(_)) => alters_action(change, self.request),
            _other => false,
        }
    }

    /// Whether the requested call matches another endpoint than before, or an edited one.
    fn alters_matched_endpoint(&self) -> bool {
        let Asked::Plain(Ask::Endpoint { method, path }) = self.request.asked else { return false };
        let mut objects = self.changes.iter().filter_map(Delta::object);

        objects.any(|object| matches!(object, Object::Resource(_) | Object::Endpoint(_)))
            && MatchedEndpoint::find(&self.old.platform, self.old_org, method, path)
                != MatchedEndpoint::find(&self.new.platform, self.new_org, method, path)
    }

    /// Returns the place that a change creates, removes, moves, suspends or resumes.
    fn moved_place(&self, change: &Delta) -> Option<Place> {
        match change.object()? {
            Object::Zone(zone) if alters_tree(change) => Some(Place::Zone(zone.code.clone())),
            Object::Concept(concept) if alters_tree(change) => {
                Some(Place::Concept(concept.code.clone()))
            }
            Object::Store(store) => {
                let old = self.old_org.stores.get(&store.code).map(|it| &**it);
                let new = self.new_org.stores.get(&store.code).map(|it| &**it);
                (placement(old) != placement(new)).then(|| Place::Store(store.code.clone()))
            }
            _other => None,
        }
    }
}

/// The places that were created, removed, moved, suspended or resumed, in the trees before and
/// after the change.
struct Moves<'a>([PlaceSet<'a>; 2]);

impl Moves<'_> {
    fn cover(&self, place: &Place) -> bool {
        self.0.iter().any(|moved| moved.covers(place))
    }

    fn may_meet(&self, place: &Place) -> bool {
        self.0.iter().any(|moved| moved.may_meet(place))
    }

    /// Whether the moves can alter an answer that depends on these places. A user is checked only
    /// at named places, and at the stores where a named zone crosses a named concept.
    fn alter<'p>(&self, named: impl Iterator<Item = &'p Place>) -> bool {
        let mut meets_zone = false;
        let mut meets_concept = false;
        for place in named {
            if self.cover(place) {
                return true;
            }
            match place {
                Place::Zone(_) => meets_zone |= self.may_meet(place),
                Place::Concept(_) => meets_concept |= self.may_meet(place),
                Place::Org | Place::Store(_) => {}
            }
        }
        meets_zone && meets_concept
    }
}

/// Whether a change can alter the answer for any subject of a kind.
pub(super) fn is_relevant(
    change: &Delta,
    request: &RequestedAccess<'_>,
    kind: Option<SubjectKind>,
) -> bool {
    let Asked::Plain(ask) = request.asked else { return true };
    let has_people = kind.is_none_or(|kind| kind < SubjectKind::Store);
    let is_call = matches!(ask, Ask::Endpoint { .. });

    change.before.iter().chain(&change.after).any(|object| match (object, ask) {
        (Object::Set(set), Ask::Module { module, .. }) => {
            set.grants.iter().any(|it| [module, CUSTOMER_PII].contains(&it.module.as_str()))
        }
        (Object::Set(_) | Object::Role(_), _) => has_people && is_call,
        (Object::Scope(_) | Object::Entity(_) | Object::Control(_) | Object::UserGroup(_), _) => {
            has_people && !matches!(ask, Ask::Module { .. })
        }
        (Object::Resource(_) | Object::Endpoint(_) | Object::Group(_), _) => is_call,
        _ => true,
    })
}

/// Whether a change adds, edits or removes a rule for the requested action.
fn alters_action(change: &Delta, request: &RequestedAccess<'_>) -> bool {
    let Asked::Action(asked) = &request.asked else { return false };
    change.before.iter().chain(&change.after).any(|object| {
        let Object::Rule(rule) = object else { return false };
        *rule.terms.allow.entity == *asked.entity && *rule.terms.allow.action == *asked.action
    })
}

/// What matters about a store to those who act there.
fn placement(store: Option<&Store>) -> Option<impl PartialEq> {
    store.map(|store| (&store.zone, &store.concept, store.active))
}

/// Whether a change creates, removes, moves, suspends or resumes a zone or a concept.
fn alters_tree(change: &Delta) -> bool {
    change.before.is_none() || change.after.is_none() || gate(&change.before) != gate(&change.after)
}

/// The place within which to search for holders. `None` if it does not exist.
fn requested_place(org: &OrgState, text: Option<&str>) -> Option<Place> {
    text.map_or(Some(Place::Org), |text| named_place(org, text, true).ok())
}
