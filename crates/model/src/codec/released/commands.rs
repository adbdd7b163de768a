//! The commands of cluster version 2, and the properties of any command.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::attachment::{AttachmentEdit, AttachmentKind};
use super::from_released;
use crate::codec::commands::{COMPOUND, EXTENDED, split_key, unwrap_leniently, wrap};
use crate::codec::credentials::unwrap_expiry;
use crate::codec::{self, reserved_org};
use crate::command::{Command, Idempotency, PutMode};
use crate::directory::Provision;
use crate::group_sets::AssignGroupSets;
use crate::ids::{OrgCode, Tick, UserId};
use crate::mutation::{Approval, Mutation, Operation, Urgency, basic};
use crate::review::ReviewCommand;
use crate::schedule::{NewSchedule, ScheduleCommand};
use crate::sign_in::SignInCommand;
use crate::temporary_places::Widening;

/// Several commands and attachment edits that take effect as one change, or not at all.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compound {
    pub org: OrgCode,
    /// Each command is authorized and planned on the result of the previous one.
    pub commands: Vec<Command>,
    /// These follow the commands.
    pub attachments: Vec<AttachmentEdit>,
}

/// A command about one organisation. A proposal stores the JSON form, so it must never change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Extended {
    /// A change by a directory.
    Provision(Provision),
    /// Suspends or resumes several users. Those who already have that status are left alone.
    SetUsersActive { users: Vec<UserId>, active: bool },
    /// A change of a sign-in, by a node.
    SignIn(SignInCommand),
    /// Erases a suspended or removed user.
    EraseUser { id: UserId },
    /// Changes the permission sets of a user group.
    AssignGroupSets(AssignGroupSets),
    /// Makes an assignment, and widens its users' own places while it lasts.
    Widen(Widening),
    /// Schedules, cancels or runs a change.
    Schedule(ScheduleCommand),
    /// Opens, closes or deletes an access review, or decides on rights in it.
    Review(ReviewCommand),
}

impl Compound {
    /// Encodes the change. A single command without edits is returned as it is.
    pub fn into_command(self) -> Command {
        let Self { org, commands, attachments } = self;
        codec::Compound { org, commands, attachments: from_released(&attachments) }.into_command()
    }

    /// The command of an import's batch, if the edits only add the labels of its stores.
    pub fn as_labelled_import(&self) -> Option<&Command> {
        let [command @ Command::PutStores { mode: PutMode::Import, .. }] = self.commands.as_slice()
        else {
            return None;
        };
        self.attachments.iter().all(|edit| edit.kind() == AttachmentKind::Labels).then_some(command)
    }

    /// The name in the audit log: that of the first command, or else of the first edit.
    pub fn name(&self) -> &'static str {
        self.clone().into_command().name()
    }
}

impl Extended {
    pub fn into_command(self, org: &OrgCode) -> Command {
        wrap(org, EXTENDED, &self)
    }

    /// See [`Command::name`].
    pub fn name(&self) -> &'static str {
        wrap(reserved_org(), EXTENDED, self).name()
    }

    /// See [`Command::is_urgent`].
    pub fn is_urgent(&self) -> bool {
        wrap(reserved_org(), EXTENDED, self).is_urgent()
    }

    /// Whether the command waits for approval where that is required.
    pub fn needs_approval(&self) -> bool {
        wrap(reserved_org(), EXTENDED, self).property(|it| it.approval == Approval::Required)
    }
}

impl ScheduleCommand {
    pub fn into_command(self, org: &OrgCode) -> Command {
        Extended::Schedule(self).into_command(org)
    }

    /// See [`Command::name`].
    pub fn name(&self) -> &'static str {
        Extended::Schedule(self.clone()).name()
    }
}

impl ReviewCommand {
    pub fn into_command(self, org: &OrgCode) -> Command {
        Extended::Review(self).into_command(org)
    }
}

impl Widening {
    pub fn into_command(self, org: &OrgCode) -> Command {
        Extended::Widen(self).into_command(org)
    }
}

impl Command {
    /// The command's name in the audit log and in metrics.
    pub fn name(&self) -> &'static str {
        self.property(|operation| operation.name)
    }

    /// The organisation that the command is about. Commands about the cluster, about operators'
    /// credentials, or with a credential's ID alone have none.
    pub fn org(&self) -> Option<&OrgCode> {
        basic::operation(self).org
    }

    /// Whether the command adds objects. A node whose disk is nearly full refuses these first.
    pub fn adds_objects(&self) -> bool {
        self.property(|operation| operation.urgency == Urgency::Growth)
    }

    /// Whether the command takes access away, or gives it in an emergency. A node whose disk is
    /// nearly full refuses these last.
    pub fn is_urgent(&self) -> bool {
        self.property(|operation| operation.urgency == Urgency::Urgent)
    }

    /// Reverses [`Compound::into_command`]. Returns `None` for any other command.
    pub fn as_compound(&self) -> Option<Compound> {
        unwrap_leniently(self, COMPOUND).filter(|it: &Compound| self.org() == Some(&it.org))
    }

    /// Reverses [`Extended::into_command`]. Returns `None` for any other command.
    pub fn as_extended(&self) -> Option<Extended> {
        unwrap_leniently(self, EXTENDED)
    }

    /// Reverses [`Self::with_idempotency`]. Returns `None` for any other command.
    pub fn split_idempotency(&self) -> Option<(Idempotency, Self)> {
        split_key(self)
    }

    /// The command without its idempotency key, if it has one.
    pub fn without_idempotency(&self) -> Cow<'_, Self> {
        codec::without_key(self)
    }

    /// Reverses [`Self::with_expiry`]. Returns `None` for any other command.
    pub fn split_expiry(&self) -> Option<(Self, Tick)> {
        unwrap_expiry(self)
    }

    /// The user whom this command erases.
    pub fn as_erasure(&self) -> Option<UserId> {
        match self.as_extended()? {
            Extended::EraseUser { id } => Some(id),
            _other => None,
        }
    }

    /// Reverses [`Widening::into_command`], and also returns the assignment on its own.
    pub fn as_widening(&self) -> Option<(Widening, Self)> {
        let Extended::Widen(widening) = self.as_extended()? else { return None };
        let assignment = widening.assignment(self.org()?);
        Some((widening, assignment))
    }

    /// Reverses [`ScheduleCommand::into_command`]. Returns `None` for any other command.
    pub fn as_schedule_command(&self) -> Option<ScheduleCommand> {
        match self.as_extended()? {
            Extended::Schedule(command) => Some(command),
            _other => None,
        }
    }

    /// The request, if this command schedules another. A nested schedule is invalid and yields
    /// `None`, which bounds the recursion of callers.
    pub fn as_new_schedule(&self) -> Option<NewSchedule> {
        match self.as_schedule_command()? {
            ScheduleCommand::Create(new) if new.command.as_schedule_command().is_none() => {
                Some(new)
            }
            _other => None,
        }
    }

    /// Reverses [`ReviewCommand::into_command`]. Returns `None` for any other command.
    pub fn as_review_command(&self) -> Option<ReviewCommand> {
        match self.as_extended()? {
            Extended::Review(command) => Some(command),
            _other => None,
        }
    }

    fn property<T>(&self, read: impl FnOnce(Operation<'_>) -> T) -> T {
        match self {
            Self::Apply { .. } => read(Mutation::from(self).operation()),
            plain => read(basic::operation(plain)),
        }
    }
}
