//! A preview's impact is exact: it says that nobody's access changes if and only if no answer
//! differs, now or later.

use std::collections::BTreeSet;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::decide::evaluate::{MatchedEndpoint, endpoints};
use bailiwick_policy::decide::request::Obligations;
use bailiwick_policy::entitlements::{Entitlement, What};
use bailiwick_policy::ids::{EndpointId, ObjectId, OrgCode, Tick};
use bailiwick_policy::impact::Impact;
use bailiwick_policy::object::{Clock, Entity, Meta, Object, User, UserType};
use bailiwick_policy::preview::Preview;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_testkit::answers::{check_impact, expanded_places, reached};
use proptest::collection::vec;
use proptest::prelude::*;

/// An owner, as every org has one (UM-6), and something that an owner may do.
fn owned(org: &str) -> [Object; 2] {
    let (org, id, name) =
        (org.parse::<OrgCode>().unwrap(), "zoe".parse().unwrap(), "Zoe".parse().unwrap());
    let owner = User {
        org: org.clone(),
        id,
        name,
        user_type: UserType::Owner,
        active: true,
        meta: Meta::default(),
        more: None,
    };
    let entity = Entity {
        org,
        id: "crate".parse().unwrap(),
        name: "Crate".parse().unwrap(),
        meta: Meta::default(),
    };
    [Object::User(owner.into()), Object::Entity(entity.into())]
}

/// Moves the clock of a state to a later moment. Unlike a tick, this doesn't revert break-glass.
fn at(state: &State, moment: Tick) -> State {
    let mut state = state.clone();
    state.put(&Object::Clock(Clock { tick: moment, meta: Meta::default() }.into()));
    state
}

/// Removes the tills of an org that have no store. The planner rejects a change that leaves one.
fn remove_tills_without_store(state: &mut State, org: &str) {
    let org = state.orgs[org].clone();
    for (store, till) in org.tills.keys().filter(|(store, _)| !org.stores.contains_key(store)) {
        state.remove(&ObjectId::Till(org.org.org.clone(), store.clone(), till.clone()));
    }
}

/// Applies steps to the org of the first of them. The other orgs are removed.
fn played(mut before: State, acts: Vec<Act>) -> (State, State, String, Preview) {
    let of = |act: &Act| match act {
        Act::Put(object) => object.org().cloned(),
        Act::Remove(id) => id.org().cloned().or_else(|| before.get(id)?.org().cloned()),
    };
    let org = acts.iter().find_map(of).map_or_else(|| ORGS[0].to_owned(), |org| org.to_string());
    // Zones and concepts are only removed when they are empty.
    let stays = |act: &Act| {
        matches!(act, Act::Remove(ObjectId::Org(_) | ObjectId::Zone(..) | ObjectId::Concept(..)))
    };
    let acts: Vec<Act> = acts
        .iter()
        .filter(|act| of(act).is_none_or(|of| of.as_str() == org) && !stays(act))
        .cloned()
        .collect();
    ORGS.iter()
        .filter(|other| **other != org)
        .for_each(|other| before.remove(&ObjectId::Org(other.parse().unwrap())));
    let missing =
        sites(&org).into_iter().filter(|site| before.get(&site.id()).is_none()).collect::<Vec<_>>();
    owned(&org).iter().chain(&missing).for_each(|object| before.put(object));
    remove_tills_without_store(&mut before, &org);

    let mut after = before.clone();
    let changes = play(&mut after, &acts);
    let mut preview = Preview { changes, ..Preview::default() };
    preview.add_impact(&before, &after);
    (before, after, org, preview)
}

/// The endpoints of both states that no call reaches, like `/{rest+}` beside `/{id}` and
/// `/{id}/{rest+}`.
fn shadowed_endpoints(before: &State, after: &State, org: &str) -> BTreeSet<EndpointId> {
    let [old, new] = [before, after].map(|state| {
        let all = endpoints(&state.platform, &state.orgs[org]);
        BTreeSet::from_iter(all.map(|endpoint| endpoint.id()))
    });
    let called = BTreeSet::from_iter(reached(before, after, org).into_keys().flatten().flatten());
    old.intersection(&new).copied().filter(|id| !called.contains(id.as_str())).cloned().collect()
}

/// The new or removed templates that overlap an endpoint about registrations only at an ID that is
/// forbidden to applications, like `/a.b/{id}` beside `/{registration}/b` (APP-4).
fn forbidden_overlaps(before: &State, after: &State, org: &str) -> BTreeSet<String> {
    let mut templates = BTreeSet::new();
    for ([old, new], (method, path)) in reached(before, after, org) {
        if old == new {
            continue;
        }

        for (state, other_template) in [(before, new), (after, old)] {
            let org = &state.orgs[org];
            let matched = MatchedEndpoint::find(&state.platform, org, &method, &path);
            if matched.is_ok_and(|it| it.is_forbidden(org, &path, Some("extension"))) {
                templates.extend(other_template);
            }
        }
    }
    templates
}

/// Removes what an impact counts although no answer can confirm it: the grant of a shadowed
/// endpoint, and one that depends on an instance which is forbidden.
fn without_unreachable(mut impact: Impact, before: &State, after: &State, org: &str) -> Impact {
    let shadowed = shadowed_endpoints(before, after, org);
    let forbidden = forbidden_overlaps(before, after, org);
    let is_unreachable = |one: &Entitlement| {
        let What::Endpoint(id) = &one.what else { return false };
        let depends_on_type = one.by_instance && !one.obligations.contains(Obligations::OWN_ONLY);
        shadowed.contains(id) || (depends_on_type && forbidden.contains(id.as_str()))
    };

    impact.people.retain_mut(|row| {
        if !row.gained_examples.iter().chain(&row.lost_examples).any(is_unreachable) {
            return true;
        }

        row.gained_examples.retain(|one| !is_unreachable(one));
        row.lost_examples.retain(|one| !is_unreachable(one));
        !row.gained_examples.is_empty() || !row.lost_examples.is_empty()
    });

    impact.rows.retain(|row| {
        let examples = Vec::from_iter(row.gained_examples.iter().chain(&row.lost_examples));
        examples.is_empty() || examples.iter().any(|id| !shadowed.contains(*id))
    });
    impact
}

/// Whether a zone or concept that stays open gets its first closed store. Owners are never limited
/// to places, so that matters only if there are other users.
fn expands_a_place(old: &OrgState, new: &OrgState) -> bool {
    let mut places = &expanded_places(new) - &expanded_places(old);
    places.retain(|place| {
        place.is_known(old) && old.is_place_open(place) && new.is_place_open(place)
    });

    !places.is_empty() && old.users.values().any(|user| user.user_type != UserType::Owner)
}

proptest! {
    /// AG-21, UM-10, AC-9, AC-10, APP-16: an impact leaves nothing out, and adds nothing.
    #[test]
    fn nobodys_access_changes_exactly_when_no_answer_differs(before in state(), acts in vec(act(), 1..4), first in 0usize..50) {
        let (before, after, org, preview) = played(before, acts);
        let found = without_unreachable(preview.impact, &before, &after, &org);
        check_impact((&before, &after), &org, &found, &at, (50, first))?;

        let warns = preview.warnings.iter().any(|warning| warning.contains("only the open stores"));
        let [old, new] = [&before, &after].map(|state| &state.orgs[org.as_str()]);
        prop_assert_eq!(warns, expands_a_place(old, new));
    }
}
