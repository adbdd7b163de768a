//! The rights report lists exactly what checks permit.

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::access::Class;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::decide::evaluate::{self, MatchedEndpoint};
use bailiwick_policy::decide::request::{Ask, Context, Reason, Request, Subject, Verdict};
use bailiwick_policy::index::Index;
use bailiwick_policy::permission::{ADMINISTRATION, Action};
use bailiwick_policy::place::{Place, cover};
use bailiwick_policy::report::rights::{Rights, rights};
use bailiwick_policy::state::{OrgState, State};
use proptest::prelude::*;

use crate::whatcan::call_to;

/// The report of each subject that exists in an organisation, as a platform operator sees it.
fn reports(state: &State, org: &str) -> Vec<Rights> {
    let viewer = Viewer {
        credential: "operator".parse().unwrap(),
        label: "operator".into(),
        principal: Principal::Operator,
    };
    let index = Index::build(state);
    let report =
        |subject: &String| rights(state, &index, &viewer, org, Subject::parse(subject).ok()?);
    [people(), subjects()].concat().iter().filter_map(report).collect()
}

fn places(org: &OrgState) -> Vec<Place> {
    let zones = org.zones.keys().cloned().map(Place::Zone);
    let concepts = org.concepts.keys().cloned().map(Place::Concept);
    let stores = org.stores.keys().cloned().map(Place::Store);
    zones.chain(concepts).chain(stores).chain([Place::Org]).collect()
}

fn holds_at(rights: &Rights, source: usize, org: &OrgState, place: &Place) -> bool {
    let places = &rights.sources[source].places;
    places.is_empty() || cover(places, org, place)
}

fn permits(state: &State, org: &str, rights: &Rights, ask: Ask<'_>, place: Option<&str>) -> bool {
    let subject = Subject::parse(&rights.subject).unwrap();
    let context = Context { place, body_type: Some("extension"), ..Context::default() };
    evaluate::decide(state, &Request { org, subject, ask, context }).verdict() == Verdict::Permit
}

proptest! {
    #[test]
    fn every_tick_of_a_user_agrees_with_check(state in state()) {
        let org = &state.orgs[ORGS[0]];
        for rights in reports(&state, ORGS[0]).iter().filter(|rights| rights.user_type.is_some()) {
            prop_assert_eq!(rights.modules.len(), state.platform.modules.len());
            for place in places(org) {
                let at = place.to_string();
                for row in &rights.modules {
                    // Only administration continues at a closed place.
                    if !org.is_place_open(&place) && !row.module.as_str().starts_with(ADMINISTRATION) {
                        continue;
                    }
                    for action in Action::ALL {
                        let ask = Ask::Module { module: row.module.as_str(), action };
                        let listed = row.grants.iter().any(|(actions, source)| {
                            actions.has(action) && holds_at(rights, *source, org, &place)
                        });
                        let permitted = permits(&state, ORGS[0], rights, ask, Some(&at));
                        prop_assert_eq!(listed, permitted, "{} {:?} at {}", rights.subject, ask, at);
                    }
                }
            }
        }
    }

    #[test]
    fn every_scope_of_a_user_agrees_with_check(state in state()) {
        let org = &state.orgs[ORGS[0]];
        for rights in reports(&state, ORGS[0]).iter().filter(|rights| rights.user_type.is_some()) {
            for place in places(org).iter().filter(|place| org.is_place_open(place)) {
                for scope in bailiwick_policy::scopes::all(&state.platform, org) {
                    let held = rights.scopes.iter().filter(|held| held.name == scope.as_str());
                    let mut sources = held.flat_map(|held| &held.sources);
                    let listed = sources.any(|source| holds_at(rights, *source, org, place));
                    let (ask, at) = (Ask::Scope { scope: scope.as_str() }, place.to_string());
                    let permitted = permits(&state, ORGS[0], rights, ask, Some(&at));
                    prop_assert_eq!(listed, permitted, "{} {} at {}", rights.subject, scope, at);
                }
            }
        }
    }

    #[test]
    fn every_cell_and_endpoint_of_a_store_or_till_agrees_with_check(state in state()) {
        let org = &state.orgs[ORGS[0]];
        for rights in reports(&state, ORGS[0]) {
            let subject = Subject::parse(&rights.subject).unwrap();
            if !matches!(subject, Subject::Store(_) | Subject::Till(_)) {
                continue;
            }
            for endpoint in org.endpoints.values().filter(|endpoint| endpoint.matchable) {
                let Some((method, path)) = call_to(&state, org, &endpoint.id) else { continue };
                let request = Request::call(ORGS[0], subject, method, &path);
                let decision = evaluate::without_trial(&state, &request, evaluate::decide(&state, &request));
                let name = format!("{method} {}", endpoint.template);
                let listed = rights.endpoints.iter().any(|right| right.name == name);
                prop_assert_eq!(listed, decision.verdict() == Verdict::Permit, "{} {}", subject, name);

                // A more specific endpoint can take the example's call.
                let Ok(MatchedEndpoint::Own(endpoint)) = MatchedEndpoint::find(&state.platform, org, method, &path) else {
                    continue;
                };
                let row = rights.resources.iter().find(|row| Some(&row.resource) == endpoint.resource.as_ref());
                let cell = row.map(|row| row.cells[usize::from(endpoint.class == Class::Config)]);
                let cell = cell.unwrap_or_default();
                let has_level = cell.levels.intersects(endpoint.needed());
                match decision.would_deny.unwrap_or(decision.reason) {
                    Reason::PermitGroup | Reason::PermitDefaultGroup => prop_assert!(has_level),
                    Reason::EndpointExcluded => prop_assert!(has_level && cell.is_limited),
                    Reason::PermitOpen => {}
                    reason => prop_assert!(!has_level, "{} {}: {:?}", subject, name, reason),
                }
            }
        }
    }

    #[test]
    fn every_endpoint_of_an_application_has_a_source_and_is_permitted(state in state()) {
        let org = &state.orgs[ORGS[0]];
        let applications = reports(&state, ORGS[0]).into_iter();
        for rights in applications.filter(|rights| rights.subject.starts_with("application:")) {
            prop_assert!(rights.endpoints.iter().all(|right| !right.sources.is_empty()));
            // A locked-out application can only call public endpoints, as anybody can.
            if rights.closed.is_some() {
                prop_assert!(rights.endpoints.is_empty() && rights.privileges.is_empty());
                continue;
            }
            let platform = state.platform.endpoints.iter();
            for endpoint in platform.filter(|endpoint| !org.endpoints.contains_key(&endpoint.id)) {
                let Some((method, path)) = call_to(&state, org, &endpoint.id) else { continue };
                let name = format!("{method} {}", endpoint.template);
                let listed = rights.endpoints.iter().any(|right| right.name == name);
                let permitted = permits(&state, ORGS[0], &rights, Ask::Endpoint { method, path: &path }, None);
                prop_assert_eq!(listed, permitted, "{} {}", rights.subject, name);
            }
        }
    }
}
