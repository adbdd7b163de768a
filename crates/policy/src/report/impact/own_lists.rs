//! Finds lists that a new grant narrows.
//!
//! A permit has the obligations of one grant, and `places` wins over `own_only`. So once a user may
//! list all instances at some places, a list without a place omits their own instances elsewhere.
//! No entitlement is lost: a request that names such a place is still permitted.

use std::collections::BTreeSet;

use crate::decide::request::Obligations;
use crate::model::state::OrgState;
use crate::report::entitlements::{Entitlement, What};

/// Returns the scopes and endpoints whose lists are narrowed, given a subject's entitlements before
/// and after a change.
pub(super) fn narrowed(org: &OrgState, [could, can]: &[BTreeSet<Entitlement>; 2]) -> Vec<String> {
    let added = can.difference(could).filter(|one| is_placed_list(one));
    let widened = BTreeSet::from_iter(added.map(|one| &one.what));
    let own_lists = could.iter().filter(|one| is_own_list(one) && widened.contains(&one.what));

    let is_narrowed = |own: &&Entitlement| {
        let before = || could.iter().filter(|other| other.what == own.what);
        let after = || can.iter().filter(|other| other.what == own.what);

        let was_narrowed = before().any(is_placed_list);
        let is_still_held = after().any(is_own_list);
        let is_included = after().any(|other| is_placed_list(other) && other.covers(org, own));
        !was_narrowed && is_still_held && !is_included
    };
    own_lists.filter(is_narrowed).filter_map(|own| name(&own.what)).collect()
}

fn name(list: &What) -> Option<String> {
    match list {
        What::Scope(scope, ..) => Some(format!("`{scope}`")),
        What::Endpoint(endpoint) => Some(format!("`{endpoint}`")),
        What::Everything | What::Permission(_) | What::Node(_) | What::StandardUsers => None,
    }
}

/// Whether it lists only the subject's own instances.
fn is_own_list(one: &Entitlement) -> bool {
    one.obligations.contains(Obligations::OWN_ONLY) && !one.by_instance
}

/// Whether it lists all instances, but only at its place.
fn is_placed_list(one: &Entitlement) -> bool {
    one.obligations.contains(Obligations::PLACES)
        && !one.obligations.contains(Obligations::OWN_ONLY)
}
