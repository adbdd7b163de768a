//! Keeps the calls of an endpoint from falling to a broader one that permits more, as those of
//! `/orders/export` would fall to `/orders/{id}` (AG-41).

use std::sync::Arc;

use bailiwick_decide::authority::delegation::Fallbacks;
use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::command::Command;
use bailiwick_model::ids::EndpointId;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{Delta, Endpoint, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::path::{self, TAIL};
use bailiwick_model::state::State;

/// Rejects a plan that removes such an endpoint without force, or creates one that matches nothing.
pub(crate) fn check(
    before: &State,
    after: &State,
    mutation: &Mutation,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // An approval has the changes of its proposal's own plan, which has passed this check.
    if before.replays_version_1() || matches!(mutation, Mutation::Basic(Command::Approve { .. })) {
        return Ok(());
    }

    let mut lost = Vec::from_iter(changes.iter().filter_map(lost_endpoint));
    lost.retain(|endpoint| !mutation.forces_removal_of(&endpoint.id));
    let is_undo = matches!(mutation, Mutation::Revert { .. });
    let broken = Vec::from_iter(changes.iter().filter_map(broken_endpoint).filter(|_| !is_undo));

    let org = lost.first().or(broken.first()).map(|endpoint| &endpoint.org);
    let Some(fallbacks) = org.and_then(|org| Fallbacks::new(before, after, org)) else {
        return Ok(());
    };

    let uncovered = lost.iter().filter_map(|&endpoint| {
        let wider = fallbacks.wider(MatchedEndpoint::Own(endpoint), &endpoint.id);
        Some(describe(endpoint, wider.first()?))
    });
    let message = "another endpoint would get the calls of each of these, and permit some that are \
                   denied now: keep them while the API serves them, or force the change";
    Rejection::new(RejectionCode::EndpointFallback, message).if_any(uncovered)?;

    let unprotected = broken
        .iter()
        .filter_map(|&endpoint| Some(describe(endpoint, wider_than_broken(&fallbacks, endpoint)?)));
    let message = "these path templates match nothing, so a broader endpoint would permit their \
                   calls: write `{name}` for one segment, or a final `{name+}` for several";
    Rejection::new(RejectionCode::EndpointInvalid, message).if_any(unprotected)
}

fn describe(endpoint: &Endpoint, fallback: &EndpointId) -> String {
    format!("{} {} would fall to {fallback}", endpoint.method, endpoint.template)
}

/// A broader endpoint that permits more than a broken one. What that one should match is a guess,
/// so the broader one must cover all of it.
fn wider_than_broken<'a>(
    fallbacks: &Fallbacks<'a>,
    broken: &Arc<Endpoint>,
) -> Option<&'a EndpointId> {
    // Lists of endpoints often have a broken row beside the correct one, which then gets the calls.
    let intended = intended_id(broken).filter(|id| fallbacks.get(id).is_none())?;
    let (_, parts) = path::method_and_parts(intended.as_str());

    let mut wider = fallbacks.wider(MatchedEndpoint::Own(broken), &intended).into_iter();
    wider.find(|id| path::covers(&path::method_and_parts(id.as_str()).1, &parts))
}

/// The endpoint that matched calls before a change, and matches none after it.
fn lost_endpoint(change: &Delta) -> Option<&Arc<Endpoint>> {
    let Some(Object::Endpoint(old)) = &change.before else { return None };
    let still_matches = matches!(&change.after, Some(Object::Endpoint(new)) if new.matchable);

    (old.matchable && !still_matches).then_some(old)
}

/// The endpoint that a change creates with a template that matches nothing.
fn broken_endpoint(change: &Delta) -> Option<&Arc<Endpoint>> {
    match (&change.before, &change.after) {
        (None, Some(Object::Endpoint(new))) if !new.matchable => Some(new),
        _other => None,
    }
}

/// The ID that a broken endpoint would have with a parameter for each segment that cannot be read.
fn intended_id(endpoint: &Endpoint) -> Option<EndpointId> {
    let read = |segment: &str| {
        let template = path::template(&format!("/{segment}")).ok();
        let is_single = |it: &path::Template| it.matchable && !it.canonical.ends_with(TAIL);
        template.filter(is_single).map_or_else(|| "/{}".to_owned(), |it| it.canonical)
    };

    let canonical = String::from_iter(endpoint.template.split('/').skip(1).map(read));
    format!("{} {canonical}", endpoint.method).parse().ok()
}
