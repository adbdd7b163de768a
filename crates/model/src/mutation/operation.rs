//! The properties of each mutation. `report::sentence` words it, and `authority::requirements` has
//! the rights that it needs.

use super::{EntryKind, Mutation, basic};
use crate::access_rule::RuleCommand;
use crate::command::{Command, Verb};
use crate::hours::HoursCommand;
use crate::ids::{ObjectId, OrgCode};
use crate::object::{AttachmentEdit, AttachmentKind, Delta};
use crate::review::{ReviewCommand, Verdict};
use crate::trial::TrialEnd;

/// The properties of a mutation that do not depend on the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Operation<'a> {
    /// The name in the audit log, in metrics and in messages.
    pub name: &'static str,
    /// `None` for a change of the cluster or the platform, or one that names only a credential.
    pub org: Option<&'a OrgCode>,
    pub sender: Sender,
    /// The urgency on any state. `State::urgency` can find a higher one.
    pub urgency: Urgency,
    pub approval: Approval,
    pub nesting: Nesting,
    pub edit: Edit,
}

/// Who can submit a mutation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sender {
    /// Operators, and users who meet the requirements.
    Administrator,
    /// The cluster itself.
    Cluster,
    /// A node, on behalf of a user whose token it has verified.
    Node,
    /// A directory, which can submit nothing else.
    Directory,
    /// The holder of an invitation, who can submit nothing else.
    Invitee,
}

/// How long a mutation is accepted while a disk fills up, from the shortest to the longest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Urgency {
    /// It adds objects, so it is refused first.
    Growth,
    /// It changes or removes objects, which may free space.
    Ordinary,
    /// It takes access away, or gives it in an emergency, so it is refused last.
    Urgent,
}

/// Whether a mutation waits for a second person in an organisation that requires approval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Approval {
    Required,
    Exempt,
}

/// What a mutation can be a part of. Each variant includes the previous ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Nesting {
    Nothing,
    Proposal,
    Schedule,
    Compound,
}

/// How a mutation relates to the values that it finds. The approval of anything but an exact one
/// applies only the proposed difference.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Edit {
    /// It creates, removes or sets one thing, or carries its own precondition.
    Exact,
    /// It adds items or renames something, and may repeat what is already there.
    Additive,
    /// It replaces values, which the client may have copied from the policy.
    Replacing,
}

impl Mutation {
    /// Describes the mutation. Every arm states every property, so that none is left to a default.
    pub fn operation(&self) -> Operation<'_> {
        match self {
            Self::Basic(command) => basic::operation(command),
            Self::Apply { org, .. } => basic::apply(org),
            Self::Revert { changes, .. } => basic::revert(changes.iter().find_map(Delta::org)),
            Self::Propose { org, .. } => basic::propose(org),
            Self::Compound { org, parts, edits } => Operation {
                name: compound_name(parts, edits),
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Schedule,
                // A patch leaves out credentials, so it cannot apply a change of one.
                edit: if parts.iter().any(Self::may_change_credential) {
                    Edit::Exact
                } else {
                    Edit::Replacing
                },
            },
            Self::Expiring { command, .. } => basic::operation(command),
            Self::Provision { org, request } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Directory,
                urgency: if request.revokes() { Urgency::Urgent } else { Urgency::Growth },
                // SCIM has no pending state. The directory, the links and each group's access are
                // approved instead.
                approval: Approval::Exempt,
                nesting: Nesting::Nothing,
                edit: Edit::Exact,
            },
            Self::SetUsersActive { org, active, .. } => basic::set_active(Some(org), *active),
            Self::SignIn { org, request, .. } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Node,
                // Administrators must be able to sign in to free disk space.
                urgency: Urgency::Urgent,
                // Trusting the issuer was approved.
                approval: Approval::Exempt,
                nesting: Nesting::Nothing,
                edit: Edit::Exact,
            },
            Self::EraseUser { org, .. } => Operation {
                name: "user erase",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Proposal,
                edit: Edit::Exact,
            },
            Self::ReadmitUser { org, .. } => Operation {
                name: "user readmit",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Ordinary,
                approval: Approval::Required,
                nesting: Nesting::Proposal,
                edit: Edit::Exact,
            },
            Self::AssignGroupSets { org, request } => Operation {
                name: "user-group sets",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: basic::of_assignment(request.verb, Urgency::Growth),
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: request.verb.into(),
            },
            Self::Widen { org, request } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: Edit::Additive,
            },
            Self::Reassign { org, request } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Compound,
                // Rights that someone else assigns in the meantime must not be carried along.
                edit: Edit::Replacing,
            },
            Self::Rule { org, request, .. } => rule(org, request),
            Self::Hours { org, request, .. } => hours(org, request),
            Self::PlaceMembers { org, request } => Operation {
                name: "user-group members",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: basic::of_assignment(request.change.verb(), Urgency::Growth),
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: request.change.verb().into(),
            },
            Self::MayAssign { org, request } => Operation {
                name: "user-group may-assign",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: basic::of_assignment(request.verb, Urgency::Growth),
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: request.verb.into(),
            },
            Self::EndTrial { org, request } => Operation {
                name: match request.end {
                    TrialEnd::Enforce => "trial enforce",
                    TrialEnd::Drop => "trial drop",
                },
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Ordinary,
                approval: Approval::Required,
                nesting: Nesting::Compound,
                // Stores that join the trial in the meantime were not reviewed.
                edit: Edit::Replacing,
            },
            Self::EditCells { org, .. } => Operation {
                name: "matrix edit",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                // A deferred compound change applies a stored difference, but cells are planned
                // afresh, against the values that their author saw.
                nesting: Nesting::Schedule,
                edit: Edit::Exact,
            },
            Self::Schedule { org, scheduled, .. } => Operation {
                name: "schedule",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: scheduled.mutation.operation().approval,
                nesting: Nesting::Proposal,
                edit: Edit::Exact,
            },
            Self::CancelSchedule { org, .. } => Operation {
                sender: Sender::Administrator,
                nesting: Nesting::Proposal,
                ..schedule_step("schedule cancel", org)
            },
            Self::RunSchedule { org, .. } => schedule_step("schedule run", org),
            Self::FailSchedule { org, .. } => schedule_step(EntryKind::ScheduleFail.name(), org),
            Self::Review { org, request } => review(org, request),
            Self::RecordReview { org, .. } => Operation {
                urgency: Urgency::Growth,
                ..schedule_step(EntryKind::ReviewRecord.name(), org)
            },
            Self::SetAuditRetention { .. } => retention("audit retention", Sender::Administrator),
            Self::PruneAudit { .. } => retention("audit prune", Sender::Cluster),
        }
    }

    /// What the mutation asks to suspend, even if that is inactive already. The stores of a batch
    /// are left out, and nested mutations are planned on their own.
    pub fn suspended(&self) -> Vec<ObjectId> {
        match self {
            Self::Basic(Command::Suspend { target }) => vec![target.clone()],
            Self::SetUsersActive { org, users, active: false, .. } => {
                users.iter().map(|user| ObjectId::User(org.clone(), user.clone())).collect()
            }
            Self::Basic(_)
            | Self::Apply { .. }
            | Self::Revert { .. }
            | Self::Propose { .. }
            | Self::Compound { .. }
            | Self::Expiring { .. }
            | Self::Provision { .. }
            | Self::SetUsersActive { active: true, .. }
            | Self::SignIn { .. }
            | Self::EraseUser { .. }
            | Self::ReadmitUser { .. }
            | Self::AssignGroupSets { .. }
            | Self::Widen { .. }
            | Self::Reassign { .. }
            | Self::Rule { .. }
            | Self::Hours { .. }
            | Self::PlaceMembers { .. }
            | Self::MayAssign { .. }
            | Self::EndTrial { .. }
            | Self::EditCells { .. }
            | Self::Schedule { .. }
            | Self::CancelSchedule { .. }
            | Self::RunSchedule { .. }
            | Self::FailSchedule { .. }
            | Self::Review { .. }
            | Self::RecordReview { .. }
            | Self::SetAuditRetention { .. }
            | Self::PruneAudit { .. } => Vec::new(),
        }
    }

    fn may_change_credential(&self) -> bool {
        match self {
            Self::Basic(Command::RegisterApplication { key, .. }) => key.is_some(),
            Self::Basic(command) => matches!(
                command,
                Command::CreateCredential { .. }
                    | Command::RotateKey { .. }
                    | Command::Invite { .. }
                    | Command::Remove { .. }
            ),
            Self::SetUsersActive { .. }
            | Self::AssignGroupSets { .. }
            | Self::Widen { .. }
            | Self::Reassign { .. }
            | Self::Rule { .. }
            | Self::Hours { .. }
            | Self::PlaceMembers { .. }
            | Self::MayAssign { .. }
            | Self::EndTrial { .. }
            | Self::EditCells { .. } => false,
            Self::Apply { .. }
            | Self::Revert { .. }
            | Self::Propose { .. }
            | Self::Compound { .. }
            | Self::Expiring { .. }
            | Self::Provision { .. }
            | Self::SignIn { .. }
            | Self::EraseUser { .. }
            | Self::ReadmitUser { .. }
            | Self::Schedule { .. }
            | Self::CancelSchedule { .. }
            | Self::RunSchedule { .. }
            | Self::FailSchedule { .. }
            | Self::Review { .. }
            | Self::RecordReview { .. }
            | Self::SetAuditRetention { .. }
            | Self::PruneAudit { .. } => true,
        }
    }
}

impl From<Verb> for Edit {
    fn from(verb: Verb) -> Self {
        match verb {
            Verb::Set => Self::Replacing,
            Verb::Add => Self::Additive,
            Verb::Remove => Self::Exact,
        }
    }
}

fn rule<'a>(org: &'a OrgCode, request: &RuleCommand) -> Operation<'a> {
    let replacing = Operation {
        name: request.name(),
        org: Some(org),
        sender: Sender::Administrator,
        urgency: Urgency::Growth,
        approval: Approval::Required,
        nesting: Nesting::Compound,
        edit: Edit::Replacing,
    };

    match request {
        RuleCommand::Set(_) | RuleCommand::Create(_) | RuleCommand::Edit(_) => replacing,
        RuleCommand::Remove => {
            Operation { urgency: Urgency::Urgent, edit: Edit::Exact, ..replacing }
        }
        // A deferred compound change applies a stored difference, whereas these are planned afresh.
        RuleCommand::Limit(_) | RuleCommand::Amend(_) => {
            Operation { nesting: Nesting::Schedule, edit: Edit::Exact, ..replacing }
        }
    }
}

fn hours<'a>(org: &'a OrgCode, request: &HoursCommand) -> Operation<'a> {
    Operation {
        name: request.name(),
        org: Some(org),
        sender: Sender::Administrator,
        urgency: match request {
            HoursCommand::Set(opening) if opening.is_closed() => Urgency::Urgent,
            HoursCommand::Set(_) => Urgency::Growth,
            // The hours that the place then inherits may be longer.
            HoursCommand::Remove { .. } => Urgency::Ordinary,
        },
        approval: Approval::Required,
        nesting: Nesting::Compound,
        edit: match request {
            HoursCommand::Set(_) => Edit::Replacing,
            HoursCommand::Remove { .. } => Edit::Exact,
        },
    }
}

fn review<'a>(org: &'a OrgCode, request: &ReviewCommand) -> Operation<'a> {
    Operation {
        name: request.name(),
        org: Some(org),
        sender: Sender::Administrator,
        urgency: match request {
            ReviewCommand::Decide { verdict: Verdict::Revoked, .. } => Urgency::Urgent,
            _other => Urgency::Growth,
        },
        // Only a revocation changes the policy, and only a deletion destroys evidence.
        approval: match request {
            ReviewCommand::Decide { verdict: Verdict::Revoked, .. }
            | ReviewCommand::Delete { .. } => Approval::Required,
            ReviewCommand::Decide { verdict: Verdict::Confirmed, .. }
            | ReviewCommand::Create { .. }
            | ReviewCommand::Close { .. } => Approval::Exempt,
        },
        nesting: Nesting::Proposal,
        edit: Edit::Exact,
    }
}

fn retention(name: &'static str, sender: Sender) -> Operation<'static> {
    Operation {
        name,
        org: None,
        sender,
        // Pruning frees disk space.
        urgency: Urgency::Urgent,
        // Only organisations have approvals.
        approval: Approval::Exempt,
        nesting: Nesting::Nothing,
        edit: Edit::Exact,
    }
}

fn schedule_step<'a>(name: &'static str, org: &'a OrgCode) -> Operation<'a> {
    Operation {
        name,
        org: Some(org),
        sender: Sender::Cluster,
        // A due change may block access, and holds up later ones.
        urgency: Urgency::Urgent,
        approval: Approval::Exempt,
        nesting: Nesting::Nothing,
        edit: Edit::Exact,
    }
}

/// The name of the first part, or else of the first edit.
fn compound_name(parts: &[Mutation], edits: &[AttachmentEdit]) -> &'static str {
    match (parts.first(), edits.first()) {
        (Some(Mutation::Basic(Command::RegisterApplication { .. })), Some(edit))
            if edit.kind() == AttachmentKind::Directory =>
        {
            "directory create"
        }
        (Some(Mutation::Basic(Command::CreateCredential { .. })), Some(edit))
            if edit.kind() == AttachmentKind::Follower =>
        {
            EntryKind::FollowerCreate.name()
        }
        (Some(Mutation::Basic(Command::CreateCredential { .. })), Some(edit))
            if edit.kind() == AttachmentKind::FollowerKey =>
        {
            "follower rotate-key"
        }
        (Some(part), _) => part.operation().name,
        (None, Some(edit)) => match (edit.kind(), edit.target()) {
            (AttachmentKind::ExternalId, ObjectId::Application(..)) => "application edit",
            (AttachmentKind::ExternalId | AttachmentKind::ServiceAccount, _) => "user edit",
            (AttachmentKind::ActionTable, _) => "entity actions",
            (AttachmentKind::SearchRight | AttachmentKind::SignIn, _) => "credential edit",
            (AttachmentKind::Follower, _) => "follower edit",
            (AttachmentKind::FollowerKey, _) => "follower retire-keys",
            (AttachmentKind::Directory, _) => "directory edit",
            (AttachmentKind::Link, _) if matches!(edit, AttachmentEdit::Set { .. }) => {
                "directory link"
            }
            (AttachmentKind::Link, _) => "directory unlink",
            (AttachmentKind::IssuerOptions, _) => "issuer set",
            (AttachmentKind::PermissionSets, _) => "user-group sets",
            (AttachmentKind::Labels, _) => "store edit",
            (AttachmentKind::Exclusions, _) => "exclusion edit",
            (AttachmentKind::Modules, _) => "module edit",
            (AttachmentKind::TemporaryPlaces, _) => "user edit",
            (AttachmentKind::PlacedMemberships, _) => "user-group members",
            (AttachmentKind::MayAssign, _) => "user-group may-assign",
            (AttachmentKind::Limits, _) => "rule limit",
            (
                AttachmentKind::Author | AttachmentKind::Intent | AttachmentKind::ProviderSessions,
                _,
            ) => "apply",
        },
        (None, None) => "apply",
    }
}
