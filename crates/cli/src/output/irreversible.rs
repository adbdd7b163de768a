//! Whether an undo can restore what a change takes away. The CLI and the console both say so before
//! they ask for confirmation.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{CredentialKind, Delta, Object};
use bailiwick_policy::plan::is_undoable;
use bailiwick_rpc::api::PreviewReply;

pub(crate) const IRREVERSIBLE: &str = "warning: an undo cannot restore all of this access";

/// Whether a change takes away access that an undo can't restore.
pub fn is_irreversible(command: &Command, reply: &PreviewReply) -> bool {
    match command {
        // The impact doesn't count credentials.
        Command::RevokeCredential { .. } => true,
        // This revokes only keys that have expired.
        Command::RotateKey { overlap_ms: Some(1..), .. } => false,
        _ => {
            reply.changes.iter().any(ends_sign_in)
                || (reply.impact.takes_access() && !is_undoable(command, &reply.changes))
        }
    }
}

/// Like [`is_irreversible`], for a result. A script's change has no preview, so the commands that
/// are always final are named here.
pub(crate) fn cannot_be_undone(command: &Command, preview: Option<&PreviewReply>) -> bool {
    let is_always_final = matches!(
        command,
        Command::RevokeCredential { .. }
            | Command::RotateKey { overlap_ms: None | Some(0), .. }
            | Command::Remove { target: ObjectId::User(..) | ObjectId::Application(..), .. }
    );
    is_always_final || preview.is_some_and(|reply| is_irreversible(command, reply))
}

/// Whether a change revokes a key or a token. An unused invitation can simply be issued again.
pub fn ends_sign_in(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::Credential(before)), Some(Object::Credential(after))) => {
            !before.revoked
                && after.revoked
                && !matches!(after.kind, CredentialKind::Invitation { .. })
        }
        _ => false,
    }
}
