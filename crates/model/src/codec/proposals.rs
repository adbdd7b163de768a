//! A proposal's patch. The stored command is an
//! `Apply` that lists the plain proposal and then the patch. No client can propose that, because
//! planning rejects an `Apply` that contains a proposal.

use std::sync::Arc;

use super::commands::unwrap_compound;
use super::credentials::unwrap_expiry;
use crate::command::Command;
use crate::object::{Delta, Object, Proposal};

impl Proposal {
    /// Returns the proposal for clients: without its patch, and with the hashes of secrets blanked.
    pub fn shown(&self) -> Self {
        let mut shown = Self { command: self.requested().clone(), ..self.clone() };
        blank(Arc::make_mut(&mut shown.command));
        shown
    }

    /// The command as the proposer sent it.
    pub fn requested(&self) -> &Arc<Command> {
        self.unwrapped().map_or(&self.command, |(plain, _)| &plain.command)
    }

    pub(crate) fn has_patch(&self) -> bool {
        self.unwrapped().is_some()
    }

    /// The changes that the command would have made when it was proposed, if they are stored.
    pub fn patch(&self) -> Option<Vec<Delta>> {
        self.unwrapped().map(|(_, patch)| patch.to_vec())
    }

    /// Stores a patch with the command.
    pub fn with_patch(self, mut changes: Vec<Delta>) -> Self {
        let plain = Object::Proposal(Arc::new(self.clone()));
        changes.insert(0, Delta { before: None, after: Some(plain) });
        Self { command: Arc::new(Command::Apply { org: self.org.clone(), changes }), ..self }
    }

    fn unwrapped(&self) -> Option<(&Self, &[Delta])> {
        let Command::Apply { changes, .. } = &*self.command else { return None };
        match changes.split_first()? {
            (Delta { after: Some(Object::Proposal(plain)), .. }, patch) => Some((plain, patch)),
            _ => None,
        }
    }
}

/// Blanks the hash of a command's secret. Policy files and undo entries never contain credentials,
/// so they need no blanking.
fn blank(command: &mut Command) {
    if let Some((mut plain, until)) = unwrap_expiry(command) {
        blank(&mut plain);
        *command = plain.with_expiry(until);
        return;
    }
    if let Some(mut compound) = unwrap_compound(command) {
        // Planning has refused nested compound changes, so this recursion is bounded.
        compound.commands.iter_mut().for_each(blank);
        *command = compound.into_command();
        return;
    }
    let secret = match command {
        Command::CreateCredential { secret, .. }
        | Command::Invite { secret, .. }
        | Command::RedeemInvitation { secret, .. } => secret,
        Command::RotateKey { key, .. } | Command::RegisterApplication { key: Some(key), .. } => {
            &mut key.secret
        }
        Command::InitCluster { operator, .. }
        | Command::RestoreCluster { operator: Some(operator), .. } => operator,
        _without => return,
    };
    *secret = secret.blanked();
}
