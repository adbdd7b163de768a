//! What-can lists exactly what checks permit.

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::evaluate::people::{Principal, named_place};
use bailiwick_policy::decide::request::{
    Ask, Context, EntityAction, Obligations, Request, Subject, Verdict,
};
use bailiwick_policy::ids::{EndpointId, ModuleId};
use bailiwick_policy::index::Index;
use bailiwick_policy::path::example;
use bailiwick_policy::permission::{ADMINISTRATION, Action};
use bailiwick_policy::place::{Place, cover};
use bailiwick_policy::report::what_can::what_can;
use bailiwick_policy::state::{OrgState, State};
use proptest::prelude::*;
use proptest::sample::select;

/// The method and path of a call to an endpoint. A wildcard gets as many segments as it takes to
/// avoid more specific endpoints; `None` if they take every call.
pub fn call_to<'a>(state: &State, org: &OrgState, id: &'a EndpointId) -> Option<(&'a str, String)> {
    let (method, template) = id.as_str().split_once(' ').unwrap();
    let reaches = |path: &String| {
        let found = evaluate::MatchedEndpoint::find(&state.platform, org, method, path);
        !template.contains("{+}") || found.is_ok_and(|found| found.id() == id)
    };
    let path =
        |more| example(&template.replace("{+}", &format!("{{}}{}", "/{}".repeat(more))), "fresh");
    Some((method, (0..10).map(path).find(reaches)?))
}

/// Ids of the endpoints for which a call is permitted. The path of the call matches no other
/// endpoint.
fn endpoints(state: &State, of: &str, subject: Subject<'_>, context: Context<'_>) -> Vec<String> {
    let org = state.orgs.get(of).unwrap();
    let own =
        org.endpoints.values().filter(|endpoint| endpoint.matchable).map(|endpoint| &endpoint.id);
    let beneath = state
        .platform
        .endpoints
        .iter()
        .map(|endpoint| &endpoint.id)
        .filter(|id| !org.endpoints.contains_key(*id));
    let mut open: Vec<String> = own
        .chain(beneath)
        .filter(|id| {
            let Some((method, path)) = call_to(state, org, id) else { return false };
            let request =
                Request { org: of, subject, ask: Ask::Endpoint { method, path: &path }, context };
            evaluate::decide(state, &request).verdict() == Verdict::Permit
        })
        .map(ToString::to_string)
        .collect();
    open.sort();
    open
}

proptest! {
    #[test]
    fn what_can_is_what_asking_about_everything_says(state in state(), of in select(&ORGS[..]), subject in select([people(), subjects()].concat()), inquiry in inquiry()) {
        let index = Index::build(&state);
        let org = &state.orgs[of];
        let subject = Subject::parse(&subject).unwrap();
        let context = inquiry.request().context;
        let can = what_can(&state, &index, of, subject, context);
        let known = Principal::find(org, subject).and_then(|principal| principal.check_active(&state, context.by_token));
        let place = context.place.map(|text| named_place(org, text, true)).transpose();
        prop_assert_eq!(can.closed.is_some(), !org.org.active || known.is_err() || place.is_err());
        if can.closed.is_some() {
            return Ok(());
        }
        // Some calls are permitted if they are about something of the subject's own, or about an
        // extension.
        let ids: Vec<String> = can.endpoints.iter().map(|endpoint| endpoint.endpoint.to_string()).collect();
        let me = subject.to_string();
        let best = Context { created_by: Some(&me), body_type: Some("extension"), ..context };
        prop_assert_eq!(ids, endpoints(&state, of, subject, best));
        for one in can.endpoints.iter().filter(|one| !one.extensions_only && !one.decision.obligations.contains(Obligations::OWN_ONLY)) {
            prop_assert!(endpoints(&state, of, subject, context).contains(&one.endpoint.to_string()));
        }

        // Permissions, at every place. At closed ones, only administration goes on.
        let places = org.zones.keys().cloned().map(Place::Zone).chain(org.concepts.keys().cloned().map(Place::Concept));
        let places = places.chain(org.stores.keys().cloned().map(Place::Store)).chain([Place::Org]);
        let can_anywhere = what_can(&state, &index, of, subject, Context::default());
        let administers = |module: &ModuleId| module.as_str().starts_with(ADMINISTRATION);
        for place in places {
            for module in state.platform.modules.iter().map(|module| &module.id).filter(|module| org.is_place_open(&place) || administers(module)) {
                for action in Action::ALL {
                    let at = place.to_string();
                    let ask = Ask::Module { module: module.as_str(), action };
                    let request = Request { org: of, subject, ask, context: Context { place: Some(&at), ..Context::default() } };
                    let permitted = evaluate::decide(&state, &request).verdict() == Verdict::Permit;
                    let listed = can_anywhere.permissions.iter().any(|can| can.module == *module && can.actions.has(action) && cover(&can.places, org, &place));
                    prop_assert_eq!(listed, permitted, "{} {:?} at {}", module, action, place);
                }
            }
        }

        let rights = can_anywhere.permissions.iter().filter(|can| !administers(&can.module)).flat_map(|can| &can.places);
        let closed = rights.chain(can_anywhere.scopes.iter().flat_map(|held| held.places.iter())).find(|place| !org.is_place_open(place));
        prop_assert_eq!(closed, None);

        // Nodes, full or empty.
        for node in ["gift", "order", "stock", "sales", "stores", "nowhere"] {
            let request = Request { org: of, subject, ask: Ask::Entity { entity: node, action: EntityAction::View }, context };
            let decision = evaluate::decide(&state, &request);
            let listed = can.nodes.iter().find(|can| *can.node == *node);
            prop_assert_eq!(listed.is_some(), decision.verdict() == Verdict::Permit, "{}", node);
            if let Some(listed) = listed {
                prop_assert_eq!(listed.full, !decision.obligations.contains(Obligations::EMPTY));
                prop_assert_eq!(listed.limited, decision.obligations.contains(Obligations::PLACES));
            }
        }
    }
}
