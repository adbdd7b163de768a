//! Redacts the commands that proposals and schedules store. Every node must produce the same bytes,
//! so this edits the encoding, and rewrites only the wrappers in which something changes.

use std::sync::Arc;

use super::commands::{Compound, EXTENDED, Wrapped, unwrap_compound, unwrap_leniently, wrap};
use crate::command::{Command, Field, UserRow};
use crate::erasure::{Redactor, erased_name};
use crate::matrix_cells::Column;
use crate::memberships::PlaceMembers;
use crate::object::AttachmentEdit;
use crate::reassignment::Reassignment;
use crate::review::ReviewCommand;
use crate::schedule::ScheduleCommand;
use crate::temporary_places::Widening;

impl Redactor {
    /// Redacts a command about the user's organisation.
    pub(crate) fn command(&self, command: &mut Command) {
        if let Some(mut compound) = unwrap_compound(command) {
            let original = compound.clone();
            self.compound(&mut compound);
            if compound != original {
                *command = compound.into_command();
            }
            return;
        }
        if let Some(mut extended) = unwrap_leniently::<Wrapped>(command, EXTENDED) {
            let original = extended.clone();
            match &mut extended {
                Wrapped::EraseUser { id } => self.user_id(id),
                Wrapped::ReadmitUser { identifier } => self.text(identifier),
                Wrapped::Widen(Widening::Sets { user, .. } | Widening::Roles { user, .. }) => {
                    self.user_id(user)
                }
                Wrapped::SetUsersActive { users, .. }
                | Wrapped::PlaceMembers(PlaceMembers { users, .. })
                | Wrapped::Widen(Widening::Members { users, .. })
                | Wrapped::Reassign(
                    Reassignment::Move { users, .. } | Reassignment::Transfer { users, .. },
                ) => users.iter_mut().for_each(|user| self.user_id(user)),
                Wrapped::Reassign(Reassignment::Copy { row, like }) => {
                    self.user_row(row);
                    self.user_id(like);
                }
                Wrapped::EditCells(request) => {
                    for edit in &mut request.columns {
                        if let Column::User(user) = &mut edit.column {
                            self.user_id(user);
                        }
                    }
                    for creation in &mut request.creations {
                        self.description(&mut creation.description);
                    }
                }
                Wrapped::Schedule(ScheduleCommand::Create(new)) => self.command(&mut new.command),
                Wrapped::Schedule(_) => {}
                Wrapped::Review(command) => self.review_command(command),
                // These name no user, or cannot be proposed.
                Wrapped::AssignGroupSets(_)
                | Wrapped::Rule { .. }
                | Wrapped::Hours { .. }
                | Wrapped::MayAssign(_)
                | Wrapped::EndTrial(_)
                | Wrapped::Provision(_)
                | Wrapped::RecordReview { .. }
                | Wrapped::SetAuditRetention { .. }
                | Wrapped::PruneAudit { .. }
                | Wrapped::SignIn(_)
                | Wrapped::SignInWithSession { .. } => {}
            }
            if extended != original {
                *command = wrap(self.org(), EXTENDED, &extended);
            }
            return;
        }
        match command {
            Command::Suspend { target }
            | Command::Resume { target }
            | Command::Remove { target, .. } => self.id(target),
            Command::Apply { changes, .. } | Command::Revert { changes, .. } => {
                self.changes(changes);
            }
            Command::PutUsers { rows, .. } => rows.iter_mut().for_each(|row| self.user_row(row)),
            Command::AssignMembers { users, .. } | Command::AssignControls { users, .. } => {
                users.iter_mut().for_each(|user| self.user_id(user));
            }
            Command::AssignSets { user, .. } | Command::AssignUserRoles { user, .. } => {
                self.user_id(user);
            }
            Command::Invite { org, user, id, .. } if self.is_user(org, user) => {
                self.user_id(user);
                self.own_credential_id(id);
            }
            Command::CreateCredential { id, label, kind, secret }
                if self.is_user_id(&kind.holder()) =>
            {
                self.credential(id, label, kind, secret);
            }
            Command::CreateResource { description: text, .. }
            | Command::CreateGroup { description: text, .. }
            | Command::CreateScope { description: text, .. }
            | Command::CreateControl { description: text, .. }
            | Command::CreateUserGroup { description: text, .. }
            | Command::CreateSet { description: text, .. }
            | Command::CreateRole { description: text, .. }
            | Command::EditGroup { description: Some(text), .. }
            | Command::EditControl { description: Some(text), .. }
            | Command::EditUserGroup { description: Some(text), .. }
            | Command::EditSet { description: Some(text), .. }
            | Command::EditRole { description: Some(text), .. }
            | Command::RegisterApplication { source: Some(text), .. }
            | Command::EditApplication { source: Field::To(text), .. }
            | Command::EditSettings { contact: Field::To(text), .. } => self.description(text),
            _names_no_user => {}
        }
    }

    fn review_command(&self, command: &mut ReviewCommand) {
        match command {
            ReviewCommand::Decide { rights, comment, .. } => {
                rights.iter_mut().for_each(|right| self.user_id(&mut right.user));
                comment.iter_mut().for_each(|comment| self.text(comment));
            }
            ReviewCommand::Close { undecided, .. } => {
                undecided.iter_mut().for_each(|right| self.user_id(&mut right.user));
            }
            ReviewCommand::Create { name: Some(name), .. } => {
                let mut text: Arc<str> = name.as_str().into();
                self.description(&mut text);
                *name = text.parse().unwrap_or_else(|_| erased_name());
            }
            ReviewCommand::Create { name: None, .. } | ReviewCommand::Delete { .. } => {}
        }
    }

    fn compound(&self, compound: &mut Compound) {
        // Planning has refused nested compound changes, so this recursion is bounded.
        compound.commands.iter_mut().for_each(|command| self.command(command));
        for edit in &mut compound.attachments {
            if let AttachmentEdit::Labels { edits, .. } = edit {
                edits.values_mut().flatten().for_each(|value| self.store_label(value));
            }
            if let AttachmentEdit::Set { target, value } = edit {
                self.attachment(target, value);
            }
            if let AttachmentEdit::Set { target, .. } | AttachmentEdit::Clear { target, .. } = edit
            {
                self.id(target);
            }
        }
    }

    fn user_row(&self, row: &mut UserRow) {
        if self.is_user(self.org(), &row.id) {
            self.user_id(&mut row.id);
            row.name = row.name.as_ref().map(|_| erased_name());
            (row.email, row.profile) = (Field::Keep, None);
        }
    }
}
