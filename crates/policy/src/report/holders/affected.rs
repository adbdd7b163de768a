//! Finds the subjects whose answer to a request an audit log entry may have changed.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::relevance::Relevance;
use super::{Sought, candidate_users};
use crate::decide::evaluate::MatchedEndpoint;
use crate::decide::evaluate::people::{CUSTOMER_PII, named_place, store_or_till};
use crate::decide::index::{Touched, gate};
use crate::decide::request::{Ask, Subject};
use crate::decide::target::Asked;
use crate::model::ids::{ApplicationId, StoreCode, TillCode, UserId};
use crate::model::object::{Store, UserType};
use crate::model::place::{Bounds, Place};
use crate::model::place_set::PlaceSet;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Grants, Stored};
use crate::report::who_can::SubjectKind;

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

    /// The subjects that are affected by the changes that lead from one state to another.
    pub fn from_changes(
        changes: &[Delta],
        [old, new]: [&State; 2],
        request: &Sought<'_>,
        kind: Option<SubjectKind>,
    ) -> Self {
        let (Some(before), Some(org)) = (old.orgs.get(request.org), new.orgs.get(request.org))
        else {
            return Self::everyone();
        };
        let target = request.target(new);
        let place = target.context().place;

        // The old state has the same requests, unless everyone is affected anyway.
        let asks: Vec<Ask<'_>> = target.alternatives().into_iter().map(|(ask, _)| ask).collect();
        let old_relevance = Relevance::new(old, before, asks.clone());
        let relevance = Relevance::new(new, org, asks);

        let starts_or_ends = |period: Bounds| period.hold(old.clock) != period.hold(new.clock);
        if relevance.rules().any(|rule| starts_or_ends(rule.terms.bounds)) {
            return Self::everyone();
        }

        let mut affected = Self::default();
        let touched = changes
            .iter()
            .filter(|change| relevance.is_altered_by(change, &old_relevance))
            .flat_map(Touched::by)
            .chain(Touched::by_clock(new, old.clock, new.clock));
        for (_, touched) in touched.filter(|(of, _)| of.as_str() == request.org) {
            touched.users(org, &mut affected.users);
            touched.applications(org, &mut affected.applications);
        }

        let is_call = matches!(request.asked, Asked::Plain(Ask::Endpoint { .. }));
        let (mut moved, mut has_endpoints) = (Vec::new(), false);
        for change in changes {
            match change.object() {
                Some(Stored::Platform(_)) => return Self::everyone(),
                // Only calls depend on the default access group.
                Some(Stored::Org(_)) if is_call || before.org.active != org.org.active => {
                    return Self::everyone();
                }
                // The entities decide which action table applies.
                Some(Stored::Entity(_)) if matches!(request.asked, Asked::Action(_)) => {
                    return Self::everyone();
                }
                Some(Stored::Rule(_)) if alters_action(change, request) => return Self::everyone(),
                Some(Stored::Zone(zone)) if alters_tree(change) => {
                    moved.push(Place::Zone(zone.code.clone()));
                }
                Some(Stored::Concept(concept)) if alters_tree(change) => {
                    moved.push(Place::Concept(concept.code.clone()));
                }
                Some(Stored::Store(store)) => {
                    affected.stores.insert(store.code.clone());
                    if placement(before.stores.get(&store.code).map(|it| &**it))
                        != placement(org.stores.get(&store.code).map(|it| &**it))
                    {
                        moved.push(Place::Store(store.code.clone()));
                    }
                }
                Some(Stored::Override(it)) => _ = affected.stores.insert(it.store.clone()),
                Some(Stored::Till(till)) => {
                    let id = format!("{}/{}", till.store, till.code);
                    affected.is_everyone |=
                        place.and_then(store_or_till) == Some(Subject::Till(&id));
                    affected.tills.insert((till.store.clone(), till.code.clone()));
                }
                Some(Stored::Resource(_) | Stored::Endpoint(_)) => has_endpoints = true,
                Some(Stored::Group(group)) if is_call => {
                    let has_it = |store: &&Store| {
                        store.group.as_ref().or(org.org.default_group.as_ref()) == Some(&group.id)
                    };
                    let stores = org.stores.values().map(|store| &**store).filter(has_it);
                    affected.stores.extend(stores.map(|store| store.code.clone()));
                    affected.applications.extend(
                        org.group_applications.get(&group.id).into_iter().flatten().cloned(),
                    );
                }
                Some(Stored::Attachment(_)) => {
                    for grants in change.changed_grants() {
                        affected.add_attached(grants, org, request);
                    }
                }
                // Issuers decide whether an application needs a key.
                Some(Stored::Settings(_)) => {
                    affected.applications.extend(org.applications.keys().cloned())
                }
                // A search over a period has no time of day, so `store is open` stays a condition.
                Some(Stored::Hours(_)) => {}
                Some(
                    Stored::Org(_)
                    | Stored::Rule(_)
                    | Stored::Zone(_)
                    | Stored::Concept(_)
                    | Stored::User(_)
                    | Stored::Credential(_)
                    | Stored::Scope(_)
                    | Stored::Entity(_)
                    | Stored::Control(_)
                    | Stored::UserGroup(_)
                    | Stored::Set(_)
                    | Stored::Role(_)
                    | Stored::Application(_)
                    | Stored::Clock(_)
                    | Stored::Group(_)
                    | Stored::Cluster(_)
                    | Stored::Proposal(_)
                    | Stored::Tombstone(_)
                    | Stored::Record(_)
                    | Stored::Erasure(_)
                    | Stored::AuditRetention(_),
                )
                | None => {}
            }
        }
        if let Asked::Plain(Ask::Endpoint { method, path }) = request.asked
            && has_endpoints
        {
            affected.is_everyone |= MatchedEndpoint::find(&old.platform, before, method, path)
                != MatchedEndpoint::find(&new.platform, org, method, path);
        }

        if moved.is_empty() {
            return affected;
        }
        let within = match (requested_place(before, place), requested_place(org, place)) {
            (Some(_), Some(within)) => within,
            (Some(_), None) | (None, Some(_)) => return Self::everyone(),
            (None, None) => return affected,
        };
        let moves = Moves([PlaceSet::new(before, &moved), PlaceSet::new(org, &moved)]);
        if moves.cover(&within) {
            return Self::everyone();
        }
        if is_call {
            affected.stores.extend(moved.iter().flat_map(|place| org.stores_in(place)));
        }
        if kind.is_none_or(|kind| kind == SubjectKind::User) && moves.may_meet(&within) {
            affected.add_moved_users(&moves, org, &within, &relevance);
        }
        affected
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

    fn add_attached(&mut self, grants: Grants<'_>, org: &OrgState, request: &Sought<'_>) {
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

    /// The subjects. For everyone, those are the ones that the request may permit in the state.
    pub fn subjects(
        &self,
        state: &State,
        org: &OrgState,
        request: &Sought<'_>,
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
                all.extend(
                    org.stores
                        .keys()
                        .map(store)
                        .chain(org.tills.keys().map(|it| till(&it.0, &it.1))),
                );
            }
            return all;
        }
        all.extend(self.users.iter().map(user).chain(self.applications.iter().map(application)));
        if has_stores {
            all.extend(
                self.stores.iter().map(store).chain(self.tills.iter().map(|it| till(&it.0, &it.1))),
            );
            let tills = self.stores.iter().flat_map(|code| org.tills_of(code));
            all.extend(tills.map(|it| till(&it.store, &it.code)));
        }
        all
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
pub(super) fn is_relevant(change: &Delta, request: &Sought<'_>, kind: Option<SubjectKind>) -> bool {
    let Asked::Plain(ask) = request.asked else { return true };
    let has_people = kind.is_none_or(|kind| kind < SubjectKind::Store);
    let is_call = matches!(ask, Ask::Endpoint { .. });
    change.before.iter().chain(&change.after).any(|object| match (object, ask) {
        (Stored::Set(set), Ask::Module { module, .. }) => {
            set.grants.iter().any(|it| [module, CUSTOMER_PII].contains(&it.module.as_str()))
        }
        (Stored::Set(_) | Stored::Role(_), _) => has_people && is_call,
        (Stored::Scope(_) | Stored::Entity(_) | Stored::Control(_) | Stored::UserGroup(_), _) => {
            has_people && !matches!(ask, Ask::Module { .. })
        }
        (Stored::Resource(_) | Stored::Endpoint(_) | Stored::Group(_), _) => is_call,
        _ => true,
    })
}

/// Whether a change adds, edits or removes a rule for the requested action.
fn alters_action(change: &Delta, request: &Sought<'_>) -> bool {
    let Asked::Action(asked) = &request.asked else { return false };
    change.before.iter().chain(&change.after).any(|object| {
        let Stored::Rule(rule) = object else { return false };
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

/// The place within which holders are sought. `None` if it does not exist.
fn requested_place(org: &OrgState, text: Option<&str>) -> Option<Place> {
    text.map_or(Some(Place::Org), |text| named_place(org, text, true).ok())
}
