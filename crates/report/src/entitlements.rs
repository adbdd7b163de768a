//! What users and applications may do, as facts that can be compared: between two states for a
//! preview, between two subjects for a diff.
//!
//! A decision follows from these facts and the called endpoint, so if no fact differs, no decision
//! does. Conversely, each fact shows in some decision. So facts that can't show are left out: a
//! place within another one, an own scope if a scope for all instances is held as well, and a
//! privilege that permits nothing. Two facts are about administration instead of decisions: where an
//! admin manages standard users, and which user groups they may assign.

use std::collections::BTreeSet;

use bailiwick_decide::evaluate::endpoints;
use bailiwick_model::ids::ResourceId;
use bailiwick_model::object::{Endpoint, Group};
pub use bailiwick_model::report::entitlements::{Entitlement, What};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, State};

use crate::cancel;
pub use held::Held;
pub(crate) use held::administers;

mod extent;
mod held;

/// Returns everything that a user or an application may do. Empty if every check of the subject is
/// denied.
pub fn entitlements(state: &State, org: &OrgState, subject: Subject<'_>) -> BTreeSet<Entitlement> {
    cancel::checkpoint();
    let Some(held) = Held::by_subject(state, org, subject) else { return BTreeSet::new() };
    if held.is_owner {
        return BTreeSet::from([Entitlement::everything()]);
    }

    let mut all = held.facts();
    all.extend(
        endpoints(&state.platform, org).flat_map(|called| held.endpoint(called.id(), &called)),
    );
    all
}

/// Whether a group grants a call of an endpoint with a resource (AG-1 to AG-6).
pub fn group_grants(group: &Group, (endpoint, resource): (&Endpoint, &ResourceId)) -> bool {
    group.levels(resource, endpoint.class).intersects(endpoint.needed())
        && group.admits(resource, endpoint.class, &endpoint.id)
}
