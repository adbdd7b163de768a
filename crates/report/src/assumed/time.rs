//! One subject's rights at another time than the cluster's.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::evaluate::codes;
use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::object::{AttachmentKind, Object, Store};
use bailiwick_model::place::Bounds;
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, State, bounds_of};
use bailiwick_model::temporary_places::attachment_id;

/// The state at `time`, if nobody changes the policy. It is right only for decisions about
/// `subject`, so that the cost does not grow with the organisation.
pub fn state_at(state: &State, org: &str, subject: Subject<'_>, time: Tick) -> State {
    let Some(org) = state.orgs.get(org) else { return state.clone() };

    let mut projected = state.projected(time, holder(org, subject));
    if let Some(store) = store_without_break_glass(org, subject, time) {
        projected.put(&Object::Store(Arc::new(store)));
    }
    projected
}

/// The times at which a period that applies to the subject begins or ends.
pub fn period_limits(state: &State, org: &str, subject: Subject<'_>) -> BTreeSet<Tick> {
    let Some(org) = state.orgs.get(org) else { return BTreeSet::new() };

    let objects = sources_of_rights(state, org, subject).into_iter();
    let periods = objects.filter_map(|id| state.get(&id)).flat_map(|object| bounds_of(&object));
    periods.flat_map(|period| [period.not_before, period.not_after]).flatten().collect()
}

/// The object that holds a subject's own periods.
fn holder(org: &OrgState, subject: Subject<'_>) -> Option<ObjectId> {
    let code = org.org.org.clone();
    Some(match subject {
        Subject::User(id) => ObjectId::User(code, id.parse().ok()?),
        Subject::Application(id) => ObjectId::Application(code, id.parse().ok()?),
        Subject::Store(_) | Subject::Till(_) => {
            ObjectId::Override(code, codes(subject)?.0.parse().ok()?)
        }
    })
}

/// The objects whose periods can affect a decision about the subject.
fn sources_of_rights(state: &State, org: &OrgState, subject: Subject<'_>) -> Vec<ObjectId> {
    let Some(holder) = holder(org, subject) else { return Vec::new() };
    let code = &org.org.org;

    let mut sources = Vec::new();
    match subject {
        Subject::User(id) => {
            let Some(user) = org.users.get(id) else { return sources };
            sources.push(attachment_id(code, &user.id));
            sources.push(AttachmentKind::PlacedMemberships.id(code, &holder));
            sources
                .extend(org.rules_of(user).map(|held| AccessRule::object_id(code, &held.rule.id)));
            for membership in org.memberships_of(user) {
                let group = ObjectId::UserGroup(code.clone(), membership.group.clone());
                sources.push(AttachmentKind::PermissionSets.id(code, &group));
                sources.push(group);
            }
        }
        Subject::Application(_) => {
            let keys = state.credentials_of(holder.clone());
            sources.extend(keys.map(|key| ObjectId::Credential(key.id.clone())));
        }
        Subject::Store(_) | Subject::Till(_) => {}
    }
    sources.push(holder);
    sources
}

/// The subject's store with its regular access group, if it has break-glass access now but not at
/// `time`.
fn store_without_break_glass(org: &OrgState, subject: Subject<'_>, time: Tick) -> Option<Store> {
    let store = org.stores.get(codes(subject)?.0)?;
    let running = org.overrides.get(&store.code)?;
    let period =
        Bounds { not_before: Some(running.meta.created_at), not_after: Some(running.until) };
    if period.hold(time) {
        return None;
    }

    let (group, observe) = org.group_after_break_glass(store);
    Some(Store { group, observe, ..Store::clone(store) })
}
