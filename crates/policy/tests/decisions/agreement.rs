//! A check, its explanation, who-can, what-can, the scopes of a user, whoami and a comparison all
//! agree, without a place and at every place (AC-22, AC-23, UM-2).

use std::collections::BTreeSet;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::compare::{Kind, compare};
use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::evaluate::codes;
use bailiwick_policy::decide::evaluate::people::places;
use bailiwick_policy::decide::request::{
    Ask, Context, Decision, Obligations, Request, Subject, Verdict,
};
use bailiwick_policy::explain::explain;
use bailiwick_policy::index::Index;
use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_policy::reach::Reach;
use bailiwick_policy::report::what_can::what_can;
use bailiwick_policy::report::who_can::{PageOf, SubjectlessRequest, who_can};
use bailiwick_policy::scopes;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::whoami::whoami;
use proptest::prelude::*;
use proptest::sample::select;

/// The org, and its zones, concepts and stores that are open.
fn all_places(org: &OrgState) -> Vec<Place> {
    let trees = org
        .zones
        .keys()
        .cloned()
        .map(Place::Zone)
        .chain(org.concepts.keys().cloned().map(Place::Concept));
    let all = trees.chain(org.stores.keys().cloned().map(Place::Store)).chain([Place::Org]);
    all.filter(|place| org.is_place_open(place)).collect()
}

fn everybody(org: &OrgState) -> Vec<String> {
    let stores = org.stores.keys().map(|code| format!("store:{code}"));
    let tills = org.tills.keys().map(|(store, till)| format!("till:{store}/{till}"));
    let users = org.users.keys().map(|id| format!("user:{id}"));
    users
        .chain(org.applications.keys().map(|id| format!("application:{id}")))
        .chain(stores)
        .chain(tills)
        .collect()
}

/// For one question, who-can lists exactly the subjects whose check permits, and each explanation
/// agrees with its check.
fn who_and_why(
    state: &State,
    index: &Index,
    deed: &SubjectlessRequest<'_>,
    place: Option<&Place>,
) -> Result<(), TestCaseError> {
    let org = &state.orgs[deed.org];
    let listed = who_can(state, index, deed, &PageOf { rows: 1_000, ..PageOf::default() });
    let Ok(listed) = listed else { return Ok(()) };
    let listed: BTreeSet<&str> = listed.rows.iter().map(|able| &*able.subject).collect();
    for subject in &everybody(org) {
        let subject = Subject::parse(subject).unwrap();
        let request = deed.by(subject);
        let decision = decide(index, &request);
        let lies = |(store, _): (&str, _)| {
            place.is_none_or(|place| place.covers(org, &Place::Store(store.parse().unwrap())))
        };
        let there = codes(subject).is_none_or(lies);
        prop_assert_eq!(
            listed.contains(&*subject.to_string()),
            there && decision.verdict() == Verdict::Permit,
            "{:?}: {:?}",
            request,
            decision
        );
        let explanation = explain(state, &request);
        prop_assert_eq!(explanation.decision(), decision);
        let told = if decision.obligations.contains(Obligations::PLACES) {
            places(state, &request)
        } else {
            Vec::new()
        };
        prop_assert_eq!(&explanation.places, &told);
        holds_where_it_says(state, index, &request, decision, &told)?;
    }
    Ok(())
}

/// A permit that is limited to places holds there, and nowhere else on the same terms (AC-22).
fn holds_where_it_says(
    state: &State,
    index: &Index,
    request: &Request<'_>,
    decision: Decision,
    told: &[Place],
) -> Result<(), TestCaseError> {
    if !decision.obligations.contains(Obligations::PLACES) {
        return Ok(());
    }
    let org = &state.orgs[request.org];
    for store in org.stores.values().filter(|store| org.is_open(store)) {
        let at = format!("store:{}", store.code);
        let there = decide(
            index,
            &Request { context: Context { place: Some(&at), ..request.context }, ..*request },
        );
        let as_good = there.verdict() == Verdict::Permit
            && (decision.obligations - Obligations::PLACES).contains(there.obligations);
        let covered = Reach::of_places(told).covers(org, &Place::Store(store.code.clone()));
        prop_assert_eq!(covered, as_good, "{:?} at {}: {:?}, told {:?}", request, at, there, told);
    }
    Ok(())
}

/// Everything that is listed as held by a user is permitted by a check, at each place.
fn what_is_held(
    state: &State,
    index: &Index,
    code: &str,
    user: &User,
) -> Result<(), TestCaseError> {
    let org = &state.orgs[code];
    let subject = Subject::User(user.id.as_str());
    let permits = |ask, place: &str| {
        let context = Context { place: Some(place), ..Context::default() };
        decide(index, &Request { org: code, subject, ask, context }).verdict() == Verdict::Permit
    };
    let anywhere = what_can(state, index, code, subject, Context::default());
    let of_user = scopes::of_user(state, org, user);
    prop_assert_eq!(&anywhere.scopes, &of_user);
    let held = whoami(state, &org.org.org, subject).unwrap();
    for place in all_places(org) {
        let at = place.to_string();
        let there = what_can(
            state,
            index,
            code,
            subject,
            Context { place: Some(&at), ..Context::default() },
        );
        let covers = |places: &[Place]| Reach::of_grant(places).covers(org, &place);
        for scope in SCOPES {
            let canonical = scope.parse().map(|id| scopes::canonical(org, &id));
            let Ok(id) = canonical else { continue };
            let permitted = permits(Ask::Scope { scope }, &at);
            prop_assert_eq!(
                of_user.iter().any(|held| held.scope == id && covers(&held.places)),
                permitted,
                "{} at {}",
                scope,
                at
            );
            prop_assert_eq!(
                there.scopes.iter().any(|held| held.scope == id),
                permitted,
                "{} at {}",
                scope,
                at
            );
        }
        for module in &state.platform.modules {
            for action in Action::ALL {
                let permitted = permits(Ask::Module { module: module.id.as_str(), action }, &at);
                let told = there
                    .permissions
                    .iter()
                    .any(|row| row.module == module.id && row.actions.has(action));
                prop_assert_eq!(told, permitted, "{} {} at {}", action, module.id, at);
                let by_set = held.sets.iter().filter(|set| set.in_force && covers(&set.places));
                let by_set = by_set
                    .flat_map(|set| &set.grants)
                    .any(|grant| grant.module == module.id && grant.actions.has(action));
                prop_assert_eq!(
                    by_set || user.user_type == UserType::Owner,
                    permitted,
                    "{} {} at {}",
                    action,
                    module.id,
                    at
                );
            }
        }
    }
    Ok(())
}

proptest! {
    #[test]
    fn ac_22_the_ways_to_ask_agree_about_one_question(state in state(), inquiry in inquiry(), pick in any::<prop::sample::Index>()) {
        let index = Index::build(&state);
        let request = inquiry.request();
        let Some(org) = state.orgs.get(request.org) else { return Ok(()) };
        let place = pick.get(&all_places(org)).clone();
        let at = place.to_string();
        for place in [None, Some(&place)] {
            let context = Context { place: place.map(|_| at.as_str()), ..request.context };
            who_and_why(&state, &index, &SubjectlessRequest { org: request.org, ask: request.ask, context }, place)?;
        }
    }

    #[test]
    fn um_2_ac_23_what_is_listed_as_somebodys_is_what_they_may(state in state(), code in select(&ORGS[..])) {
        let (index, org) = (Index::build(&state), &state.orgs[code]);
        if !org.org.active {
            return Ok(());
        }
        for user in org.users.values().filter(|user| user.active) {
            what_is_held(&state, &index, code, user)?;
        }
        // Two users with different answers also differ in a comparison.
        for (first, second) in org.users.values().zip(org.users.values().skip(1)) {
            let [one, other] = [first, second].map(|user| what_can(&state, &index, code, Subject::User(user.id.as_str()), Context::default()));
            let found = compare(&one, &other);
            for scope in SCOPES {
                let may = [first, second].map(|user| {
                    let context = Context { place: Some("org"), ..Context::default() };
                    decide(&index, &Request { org: code, subject: Subject::User(user.id.as_str()), ask: Ask::Scope { scope }, context }).verdict()
                });
                let told = scope.parse().map(|id| scopes::canonical(org, &id).to_string());
                let differs = found.differences.iter().any(|one| one.kind == Kind::Scope && told.as_ref().is_ok_and(|told| *one.name == **told));
                prop_assert!(may[0] == may[1] || differs, "{} of {} and {}", scope, first.id, second.id);
            }
        }
    }
}
