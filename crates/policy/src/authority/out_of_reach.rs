//! Finds access controls without effect, because their places lie outside those where their user
//! may act (UM-2).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::authority::visibility::{Viewer, visible};
use crate::limits::EXAMPLES_MAX;
use crate::model::command::Actor;
use crate::model::ids::{ControlId, ObjectId};
use crate::model::object::{ControlGrant, User};
use crate::model::place::Place;
use crate::model::reach::Reach;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Stored};

/// Maximum number of users and user groups that are looked at. The warnings of a larger change are
/// examples anyway.
const CHANGES_MAX: usize = 100;
/// Maximum number of places that a warning names.
const PLACES_NAMED: usize = 3;

/// Returns warnings about controls without effect that the changes assign. If there are many, only
/// the first ones. They name no user whom the actor doesn't see.
pub(crate) fn warnings(state: &State, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let is_seen = |user: &&&User| {
        let id = ObjectId::User(user.org.clone(), user.id.clone());
        Viewer::of_actor(state, actor).is_none_or(|viewer| visible(&viewer, state, &id))
    };
    let mut all = Vec::new();
    let assigns =
        |change: &&Delta| matches!(change.after, Some(Stored::User(_) | Stored::UserGroup(_)));
    let looked_at = changes.iter().filter(assigns).take(CHANGES_MAX);
    for (org, change) in
        looked_at.filter_map(|change| Some((state.orgs.get(change.org()?)?, change)))
    {
        let (given, users) = controls(org, change.after.as_ref());
        let (before, _) = controls(org, change.before.as_ref());
        for (control, places) in given.difference(&before) {
            let is_vain =
                |user: &&&User| !Reach::of_grant(places).may_meet(org, &Reach::of_user(user));
            let text = |user: &&User| {
                let all = Reach::of_grant(places).places(org);
                let named: Vec<String> =
                    all.iter().take(PLACES_NAMED).map(ToString::to_string).collect();
                let more = if all.len() > named.len() { " and more" } else { "" };
                let at = named.join(", ") + more;
                format!(
                    "access control `{control}` at {at} has no effect for `user:{}`, because \
                     that is outside their own places",
                    user.id
                )
                .into()
            };
            all.extend(
                users
                    .iter()
                    .filter(is_vain)
                    .filter(is_seen)
                    .take(EXAMPLES_MAX - all.len())
                    .map(text),
            );
            if all.len() >= EXAMPLES_MAX {
                return all;
            }
        }
    }
    all
}

/// Returns the controls of a user or a user group with their places, and the users who have them.
fn controls<'a>(
    org: &'a OrgState,
    object: Option<&'a Stored>,
) -> (BTreeSet<(&'a ControlId, &'a [Place])>, Vec<&'a User>) {
    let control = |grant: &'a ControlGrant| (&grant.control, &*grant.places);
    match object {
        Some(Stored::User(user)) => {
            let groups = user
                .more()
                .groups
                .iter()
                .filter_map(|membership| org.user_groups.get(&membership.group));
            (groups.flat_map(|group| group.controls.iter().map(control)).collect(), vec![user])
        }
        Some(Stored::UserGroup(group)) => {
            let members = org
                .group_users
                .get(&group.id)
                .into_iter()
                .flatten()
                .filter_map(|id| org.users.get(id));
            (
                group.controls.iter().map(control).collect(),
                members.take(EXAMPLES_MAX).map(|user| &**user).collect(),
            )
        }
        _holds_nothing => (BTreeSet::new(), Vec::new()),
    }
}
