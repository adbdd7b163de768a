//! The properties of each mutation. `report::sentence` words it, and `authority::requirements` has
//! the rights that it needs.

use super::{EntryKind, Mutation, basic};
use crate::access_rule::RuleCommand;
use crate::command::{Command, Verb};
use crate::hours::HoursCommand;
use crate::ids::{ObjectId, OrgCode};
use crate::provider_session::ProviderSession;
use crate::review::{ReviewCommand, Verdict};
use crate::stored::{AttachmentEdit, AttachmentKind, Delta, Stored};
use crate::version::Feature;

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
    /// What sets the minimum cluster version. `None` if every version can run the mutation.
    pub feature: Option<Feature>,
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
            Self::Apply { org, changes } => {
                Operation { feature: feature_of(changes), ..basic::apply(org) }
            }
            Self::Revert { changes, .. } => Operation {
                feature: feature_of(changes),
                ..basic::revert(changes.iter().find_map(Delta::org))
            },
            Self::Propose { org, proposed, .. } => {
                Operation { feature: proposed.mutation.operation().feature, ..basic::propose(org) }
            }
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
                feature: compound_feature(parts, edits),
            },
            Self::Expiring { command, .. } => Operation {
                feature: Some(Feature::v2("a credential with a lifetime", "omit it")),
                ..basic::operation(command)
            },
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
                feature: Some(AttachmentKind::Directory.feature()),
            },
            Self::SetUsersActive { org, active, .. } => Operation {
                feature: Some(Feature::v2("changing the status of several users", "name one")),
                ..basic::set_active(Some(org), *active)
            },
            Self::SignIn { org, request, session } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Node,
                // Administrators must be able to sign in to free disk space.
                urgency: Urgency::Urgent,
                // Trusting the issuer was approved.
                approval: Approval::Exempt,
                nesting: Nesting::Nothing,
                edit: Edit::Exact,
                feature: Some(if *session == ProviderSession::default() {
                    AttachmentKind::SignIn.feature()
                } else {
                    AttachmentKind::ProviderSessions.feature()
                }),
            },
            Self::EraseUser { org, .. } => Operation {
                name: "user erase",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Proposal,
                edit: Edit::Exact,
                feature: Some(Feature::ERASURE),
            },
            Self::AssignGroupSets { org, request } => Operation {
                name: "user-group sets",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: basic::of_assignment(request.verb, Urgency::Growth),
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: request.verb.into(),
                feature: Some(AttachmentKind::PermissionSets.feature()),
            },
            Self::Widen { org, request } => Operation {
                name: request.name(),
                org: Some(org),
                sender: Sender::Administrator,
                urgency: Urgency::Growth,
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: Edit::Additive,
                feature: Some(AttachmentKind::TemporaryPlaces.feature()),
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
                feature: Some(Feature::v3("moving or copying rights", "assign them one by one")),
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
                feature: Some(AttachmentKind::PlacedMemberships.feature()),
            },
            Self::MayAssign { org, request } => Operation {
                name: "user-group may-assign",
                org: Some(org),
                sender: Sender::Administrator,
                urgency: basic::of_assignment(request.verb, Urgency::Growth),
                approval: Approval::Required,
                nesting: Nesting::Compound,
                edit: request.verb.into(),
                feature: Some(AttachmentKind::MayAssign.feature()),
            },
            Self::Schedule { org, scheduled, .. } => {
                let Operation { approval, feature, .. } = scheduled.mutation.operation();
                Operation {
                    name: "schedule",
                    org: Some(org),
                    sender: Sender::Administrator,
                    urgency: Urgency::Growth,
                    approval,
                    nesting: Nesting::Proposal,
                    edit: Edit::Exact,
                    feature: Feature::newest([Feature::SCHEDULES].into_iter().chain(feature)),
                }
            }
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
                feature: Some(Feature::v3("recording a review's rights", "close the review")),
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
            Self::SetUsersActive { org, users, active: false } => {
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
            | Self::AssignGroupSets { .. }
            | Self::Widen { .. }
            | Self::Reassign { .. }
            | Self::Rule { .. }
            | Self::Hours { .. }
            | Self::PlaceMembers { .. }
            | Self::MayAssign { .. }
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
            | Self::MayAssign { .. } => false,
            Self::Apply { .. }
            | Self::Revert { .. }
            | Self::Propose { .. }
            | Self::Compound { .. }
            | Self::Expiring { .. }
            | Self::Provision { .. }
            | Self::SignIn { .. }
            | Self::EraseUser { .. }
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
        feature: Some(Feature::RULES),
    };
    // A deferred compound change applies a stored difference, whereas an intent is planned afresh.
    let intent = Operation { nesting: Nesting::Schedule, edit: Edit::Exact, ..replacing };

    match request {
        RuleCommand::Set(_) | RuleCommand::Create(_) | RuleCommand::Edit(_) => replacing,
        RuleCommand::Remove => {
            Operation { urgency: Urgency::Urgent, edit: Edit::Exact, ..replacing }
        }
        RuleCommand::Limit(_) => Operation { feature: Some(Feature::LOCAL_LIMITS), ..intent },
        RuleCommand::Amend(_) => Operation { feature: Some(Feature::AMENDMENTS), ..intent },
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
        feature: Some(Feature::HOURS),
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
        feature: Some(Feature::REVIEWS),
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
        feature: Some(Feature::AUDIT_RETENTION),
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
        feature: Some(Feature::SCHEDULES),
    }
}

fn feature_of(changes: &[Delta]) -> Option<Feature> {
    Feature::newest(changes.iter().filter_map(Delta::object).filter_map(Stored::feature))
}

fn compound_feature(parts: &[Mutation], edits: &[AttachmentEdit]) -> Option<Feature> {
    let of_parts = parts.iter().filter_map(|part| part.operation().feature);
    let of_edits = edits.iter().map(AttachmentEdit::feature);
    let own = Feature::v2("this combination of changes", "make them in separate requests");
    Feature::newest(of_parts.chain(of_edits).chain([own]))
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
