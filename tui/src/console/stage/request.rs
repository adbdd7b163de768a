//! Turns a change that the user may not make into a request.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::plan::can_be_requested;
use bailiwick_rpc::api::RejectionBody;

use super::pipeline::{current, current_mut};
use super::{Phase, Staged};
use crate::cli::AccessRequest;
use crate::console::model::Model;
use crate::sentence::{self, Names};

/// Whether a refused change becomes a proposal without asking: if the organisation requires
/// approval, or if its author can only ever make requests.
pub(super) fn is_implied(refusal: &RejectionBody, staged: &Staged, changes_nothing: bool) -> bool {
    refusal.code == RejectionCode::ApprovalRequired.as_str()
        || (changes_nothing && can_be_requested(&staged.command, &refusal.code))
}

/// The request that a refused change can become.
pub fn find(staged: &Staged) -> Option<AccessRequest> {
    let Phase::Refused(refusal) = &staged.phase else { return None };

    AccessRequest::for_refused(&staged.command, refusal).filter(|_| staged.timing.is_none())
}

/// Says how a refused change can still be made, if its author only lacks rights.
pub fn advice(staged: &Staged, refusal: &RejectionBody) -> Option<&'static str> {
    match find(staged) {
        Some(AccessRequest { creation: None, .. }) if staged.propose => None,
        Some(AccessRequest { creation: None, .. }) => {
            Some("Press enter to request it: someone who may make the change then decides.")
        }
        Some(_) => Some("Press enter to create the user now, and to request the rest."),
        None if refusal.code == RejectionCode::DelegationExceedsOwn.as_str() => {
            Some("This change cannot be requested: ask an owner to make it.")
        }
        None => None,
    }
}

/// Replaces the change under the cursor with its request, which is then previewed.
pub fn make(model: &mut Model) {
    let Some(AccessRequest { creation, requested }) = current(model).and_then(find) else { return };
    let now = Tick(model.wall_ms);
    let describe = |command: &Command| sentence::describe(command, &Names::new(), now);

    let Some(staged) = current_mut(model) else { return };
    let Some(creation) = creation else {
        staged.propose = true;
        staged.phase = Phase::Staged;
        return;
    };

    // The user is created now, and only the rest of the change is requested.
    let id = staged.id;
    let reason = staged.reason.clone();
    *staged = Staged { id, reason: reason.clone(), ..Staged::new(describe(&creation), creation) };
    model.forms.remove(&id);

    model.stage.push(Staged {
        propose: true,
        reason,
        ..Staged::new(describe(&requested), requested)
    });
}
