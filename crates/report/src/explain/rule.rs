//! Says why a subject does not hold a rule, and which membership would grant it.

use bailiwick_decide::evaluate::people::named_place;
use bailiwick_model::ids::{RuleId, UserGroupId};
use bailiwick_model::memberships::{PlaceMembers, Placement};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{User, UserGroup};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::reach::Reach;
use bailiwick_model::request::{Ask, Reason, Request, Subject};
use bailiwick_model::state::{OrgState, State};
use itertools::Itertools;

use super::assign::{OFFERED_MAX, membership};
use super::remedy::Fix;

/// The sentence for a denied rule, where the grants that were tried do not show the cause. It does
/// not name the rule's user group, which the reader may not see.
pub fn denial(state: &State, request: &Request<'_>, reason: Reason) -> Option<String> {
    let Ask::Rule { rule } = request.ask else { return None };
    let org = state.orgs.get(request.org)?;
    let rule = org.derived_from(rule).map_or(rule, RuleId::as_str);
    let bounds = org.rules.get(rule)?.terms.bounds;
    let subject = request.subject;

    if reason != Reason::ScopeMissing {
        return None;
    }

    Some(if !matches!(subject, Subject::User(_)) {
        format!("rule `{rule}` applies only to users")
    } else if bounds.hold(state.clock) {
        format!("`{subject}` is not a current member of the user group of rule `{rule}`")
    } else if bounds.not_before.is_some_and(|start| start > state.clock) {
        format!("rule `{rule}` has not started yet")
    } else {
        format!("rule `{rule}` has expired")
    })
}

/// Whether the subject has the requested rule, but not in the present period.
pub fn is_held_at_another_time(state: &State, request: &Request<'_>) -> bool {
    let (Ask::Rule { rule }, Subject::User(user)) = (request.ask, request.subject) else {
        return false;
    };
    let Some(org) = state.orgs.get(request.org) else { return false };

    let mut held = org.users.get(user).into_iter().flat_map(|user| org.rules_of(user));
    held.any(|it| it.rule.id.as_str() == rule && !it.bounds.hold(state.clock))
}

/// Selects a few requests for rules that are in force at the requested place, one for each user
/// group.
pub fn applicable<'a>(state: &State, requests: &[Request<'a>]) -> Vec<Request<'a>> {
    let with_groups = requests.iter().filter_map(|it| Some((*it, permitted_group(state, it)?)));
    let distinct = with_groups.unique_by(|(_, group)| *group);
    distinct.map(|(request, _)| request).take(OFFERED_MAX).collect()
}

/// The user group of the requested rule, if the rule is in force at the requested place.
fn permitted_group<'a>(state: &'a State, request: &Request<'_>) -> Option<&'a UserGroupId> {
    let Ask::Rule { rule } = request.ask else { return None };
    let org = state.orgs.get(request.org)?;
    let terms = &org.rules.get(rule)?.terms;

    // A suspended place counts too, because a remedy can resume it.
    let at = named_place(org, request.context.place.unwrap_or("org"), true).ok()?;
    (terms.bounds.hold(state.clock) && terms.reach().covers(org, &at)).then_some(&terms.group)
}

/// The membership that would grant a rule at a place: an ordinary one within the user's own places,
/// and a placed one elsewhere. A fix never lifts the time limits of an existing membership.
pub fn fix(org: &OrgState, user: &User, rule: &str, at: &Place) -> Option<Fix> {
    let group = org.user_groups.get(&org.rules.get(rule)?.terms.group)?;
    let place = (!Reach::of_user(user).covers(org, at)).then_some(at);
    if org.memberships_of(user).any(|it| *it.group == group.id && it.place == place) {
        return None;
    }

    match place {
        None => Some(membership(user, group)),
        // The request has probably omitted its place by mistake.
        Some(Place::Org) => None,
        Some(place) => Some(placed_membership(user, group, place)),
    }
}

fn placed_membership(user: &User, group: &UserGroup, place: &Place) -> Fix {
    let request = PlaceMembers {
        group: group.id.as_str().into(),
        users: vec![user.id.clone()],
        places: vec![place.clone()],
        change: Placement::Add(Bounds::ALWAYS),
    };

    Fix {
        text: format!("add `user:{}` to user group `{}` at {place}", user.id, group.name),
        command: Mutation::PlaceMembers { org: user.org.clone(), request }.into_command(),
    }
}
