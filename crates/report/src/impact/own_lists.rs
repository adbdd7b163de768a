//! Finds lists from which a change removes some of a user's own instances.
//!
//! A permit has the obligations of one grant, and `places` wins over `own_only`. So once a user may
//! list all instances at some places, a list without a place omits their own instances elsewhere.
//! No entitlement is lost: a request that names such a place is still permitted.
//!
//! Entitlements don't show which grant wins, because it may hold at no place at all: a zone and a
//! concept may have no store in common. So the evaluator is asked.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_decide::evaluate::people::{Principal, outcomes_with};
use bailiwick_model::report::entitlements::{Entitlement, What};
use bailiwick_model::request::{Ask, Context, Obligations, Request, Subject};
use bailiwick_model::scopes::GrantedScope;

use super::Side;

/// The lists of one subject on one side of a change.
pub(super) struct Lists<'a> {
    side: Side<'a>,
    subject: Subject<'a>,
    /// Found on first use, because many subjects have no list of own instances.
    scopes: OnceCell<Vec<GrantedScope<'a>>>,
}

impl<'a> Lists<'a> {
    pub fn new(side: Side<'a>, subject: Subject<'a>) -> Self {
        Self { side, subject, scopes: OnceCell::new() }
    }

    /// Returns the obligations of a list without a place. A denied list has none.
    fn obligations(&self, ask: Ask<'_>, endpoint: Option<MatchedEndpoint<'_>>) -> Obligations {
        let Side { state, org, .. } = self.side;
        let Ok(principal) = Principal::find(org, self.subject) else { return Obligations::empty() };
        let scopes = self.scopes.get_or_init(|| principal.scopes(state, org, |_| true));

        let context = Context::default();
        let request = Request { org: org.org.org.as_str(), subject: self.subject, ask, context };
        let outcomes = outcomes_with(state, org, principal, scopes, &request, endpoint, None);
        outcomes.decision().obligations
    }
}

/// Returns the scopes or endpoints whose lists are narrowed. Each pair has the side before the
/// change first. The endpoints are `None` unless the entitlements are calls.
pub(super) fn narrowed(
    [before, after]: &[Lists<'_>; 2],
    [could, can]: &[BTreeSet<Entitlement>; 2],
    [old_endpoint, new_endpoint]: [Option<MatchedEndpoint<'_>>; 2],
) -> Vec<String> {
    let mut names = Vec::new();
    for own in could.iter().filter(|one| is_own_list(one)) {
        let Some((name, ask)) = question(&own.what) else { continue };
        let is_replaced = is_placed(after.obligations(ask, new_endpoint))
            && before.obligations(ask, old_endpoint).contains(Obligations::OWN_ONLY);
        if !is_replaced {
            continue;
        }

        // The impact counts a list that is no longer held, and a wider one loses nothing.
        let held = || can.iter().filter(|other| other.what == own.what);
        let is_still_held = held().any(is_own_list);
        let is_included =
            held().any(|it| is_placed(it.obligations) && it.covers(after.side.org, own));
        if is_still_held && !is_included {
            names.push(format!("`{name}`"));
        }
    }
    names
}

/// Returns the name of a list, and how to ask for it.
fn question(list: &What) -> Option<(&str, Ask<'_>)> {
    match list {
        What::Scope(scope, ..) => Some((scope.as_str(), Ask::Scope { scope: scope.as_str() })),
        What::Endpoint(endpoint) => {
            let (method, path) = endpoint.as_str().split_once(' ')?;
            Some((endpoint.as_str(), Ask::Endpoint { method, path }))
        }
        What::Everything | What::Permission(_) | What::Node(_) | What::StandardUsers => None,
    }
}

/// Whether it lists only the subject's own instances.
fn is_own_list(one: &Entitlement) -> bool {
    one.obligations.contains(Obligations::OWN_ONLY) && !one.by_instance
}

/// Whether a list with these obligations has all instances, but only at some places.
fn is_placed(obligations: Obligations) -> bool {
    obligations.contains(Obligations::PLACES) && !obligations.contains(Obligations::OWN_ONLY)
}
