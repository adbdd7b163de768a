//! Removes from replies what a caller must not see: hashes of secrets, and the names of hidden
//! objects. Counts stay as they are.

use std::sync::Arc;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::preview::shows_example;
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
        body.examples.retain(|example| shows_example(viewer, state, &body.code, example));
    }
    reply
}
