//! Removes from replies what a caller must not see: hashes of secrets, and the names of hidden
//! objects. Counts stay as they are.

use std::sync::Arc;

use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::impact::Impact;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::place::Place;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::SubmitReply;

/// Blanks the hashes of secrets in a change.
pub(super) fn secrets(mut change: Delta) -> Delta {
    for side in [&mut change.before, &mut change.after] {
        match side {
            Some(Object::Credential(credential)) => {
                let credential = Arc::make_mut(credential);
                credential.secret = credential.secret.blanked();
            }
            Some(Object::Proposal(proposal)) => *proposal = Arc::new(proposal.shown()),
            Some(_) | None => {}
        }
    }
    change
}

/// Removes hidden objects from the examples of a rejected change.
pub fn reply(viewer: &Viewer, state: &State, mut reply: SubmitReply) -> SubmitReply {
    if let SubmitReply::Rejected(body) = &mut reply {
        examples(viewer, state, &mut body.examples);
    }
    reply
}

/// Removes hidden subjects and places from the examples of an impact.
pub(super) fn impact(viewer: &Viewer, state: &State, impact: &mut Impact) {
    let Some(org) = viewer.org().filter(|org| !viewer.reads_all(state, org.as_str())) else {
        return;
    };
    let sees = |name: &str| {
        Subject::parse(name)
            .is_ok_and(|subject| viewer.may_check(state, org.as_str(), subject, None))
    };
    let sees_place = |name: &str| match name.parse::<Place>() {
        Ok(Place::Zone(code)) => visible(viewer, state, &ObjectId::Zone(org.clone(), code)),
        Ok(Place::Concept(code)) => visible(viewer, state, &ObjectId::Concept(org.clone(), code)),
        Ok(Place::Org) => true,
        Ok(Place::Store(_)) | Err(_) => sees(name),
    };
    // A new user comes from the caller's own command.
    let is_new_user = |name: &str| {
        let id = name.strip_prefix("user:").and_then(|id| id.parse().ok());
        id.is_some_and(|id| state.get(&ObjectId::User(org.clone(), id)).is_none())
    };

    for row in &mut impact.people {
        row.examples.retain(|name| sees(name) || is_new_user(name));
    }
    for row in &mut impact.rows {
        row.examples.retain(|store| sees(&format!("store:{store}")));
    }
    for row in &mut impact.places {
        row.examples.retain(|name| sees_place(name));
    }
}

/// Removes hidden users, stores and applications from examples of the form `KIND:ID` or `ID`.
pub(super) fn examples(viewer: &Viewer, state: &State, examples: &mut Vec<String>) {
    let Some(org) = viewer.org().filter(|org| !viewer.reads_all(state, org.as_str())) else {
        return;
    };
    let is_hidden = |id: ObjectId| state.get(&id).is_some() && !visible(viewer, state, &id);
    let is_hidden_user =
        |id: &str| id.parse().is_ok_and(|id| is_hidden(ObjectId::User(org.clone(), id)));
    let is_hidden_store =
        |id: &str| id.parse().is_ok_and(|id| is_hidden(ObjectId::Store(org.clone(), id)));
    examples.retain(|example| match example.split_once(':') {
        None => !is_hidden_user(example) && !is_hidden_store(example),
        Some(("user", id)) => !is_hidden_user(id),
        Some(("store", id)) => !is_hidden_store(id),
        Some(("application", id)) => {
            !id.parse().is_ok_and(|id| is_hidden(ObjectId::Application(org.clone(), id)))
        }
        Some(_) => true,
    });
}
