//! The changes that the engine can plan. `operation` gives the properties of each, and `codec`
//! converts them from and to the commands that clients send.

pub(super) mod basic;
mod entry_kind;
mod force;
mod operation;
mod urgency;

use std::borrow::Cow;
use std::sync::Arc;

use crate::access_rule::RuleCommand;
use crate::audit_retention::Floor;
use crate::command::{Actor, Command, Envelope};
use crate::directory::Provision;
use crate::group_sets::AssignGroupSets;
use crate::hours::HoursCommand;
use crate::ids::{ObjectId, OrgCode, RequestId, ReviewId, Revision, RuleId, Tick, UserId};
use crate::matrix_cells::EditCells;
use crate::memberships::{EditMayAssign, PlaceMembers};
use crate::object::{AttachmentEdit, Delta, Proposal};
use crate::place::Place;
use crate::provider_session::ProviderSession;
use crate::reassignment::Reassignment;
use crate::review::ReviewCommand;
use crate::schedule::{Failure, ScheduleId};
use crate::sign_in::SignInCommand;
use crate::state::State;
use crate::temporary_places::Widening;
use crate::trial::EndTrial;
use crate::version::ClusterVersion;
pub use entry_kind::EntryKind;
pub use operation::{Approval, Edit, Nesting, Operation, Sender, Urgency};

/// A requested change. Rules match every variant by name, so that a new one does not compile until
/// each rule has classified it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mutation {
    /// A command other than `Apply`, `Revert` and `Propose`. Planning rejects those here.
    Basic(Command),
    /// Applies the differences between a policy file and the state.
    Apply { org: OrgCode, changes: Vec<Delta> },
    /// Undoes an entry of the audit log, given its inverted changes.
    Revert { of: Revision, changes: Vec<Delta> },
    /// Asks a second person for approval. The proposal lasts for a week by default.
    Propose { org: OrgCode, proposed: Deferred, lasts_ms: Option<u64> },
    /// Makes several changes atomically. Each part is authorized and planned on the result of the
    /// previous one, and the edits follow the parts.
    Compound { org: OrgCode, parts: Vec<Mutation>, edits: Vec<AttachmentEdit> },
    /// A `CreateCredential` or a `RedeemInvitation` whose credential expires.
    Expiring { command: Command, until: Tick },
    /// A change by a directory.
    Provision { org: OrgCode, request: Provision },
    /// Suspends or resumes several users. With `missing`, the only reason for the suspension is
    /// that a sync's file does not list them, so a later sync may resume them.
    SetUsersActive { org: OrgCode, users: Vec<UserId>, active: bool, missing: bool },
    /// Starts, refreshes or ends a sign-in.
    SignIn { org: OrgCode, request: SignInCommand, session: ProviderSession },
    /// Erases a suspended or removed user.
    EraseUser { org: OrgCode, id: UserId },
    /// Frees the identifiers of the removed user who had this one, apart from their ID.
    ReadmitUser { org: OrgCode, identifier: Arc<str> },
    /// Changes the permission sets of a user group.
    AssignGroupSets { org: OrgCode, request: AssignGroupSets },
    /// Makes an assignment, and widens its users' own places while it lasts.
    Widen { org: OrgCode, request: Widening },
    /// Moves users, copies a user, or transfers the holders of a bundle.
    Reassign { org: OrgCode, request: Reassignment },
    /// Sets, edits or removes a rule.
    Rule { org: OrgCode, id: RuleId, request: RuleCommand },
    /// Sets or removes opening hours.
    Hours { org: OrgCode, place: Place, request: HoursCommand },
    /// Adds or ends memberships at places.
    PlaceMembers { org: OrgCode, request: PlaceMembers },
    /// Changes which user groups the admins in a group may assign.
    MayAssign { org: OrgCode, request: EditMayAssign },
    /// Enforces or drops the trial of an access group.
    EndTrial { org: OrgCode, request: EndTrial },
    /// Edits cells of the matrices of direct grants, and creates columns and scopes.
    EditCells { org: OrgCode, request: EditCells },
    /// Schedules a change. The time zone is only displayed.
    Schedule { org: OrgCode, scheduled: Deferred, due: Tick, time_zone: Option<Arc<str>> },
    /// Cancels a pending schedule, or dismisses a failed one.
    CancelSchedule { org: OrgCode, id: ScheduleId },
    /// Runs a due schedule.
    RunSchedule { org: OrgCode, id: ScheduleId },
    /// Records that the run of a schedule was rejected.
    FailSchedule { org: OrgCode, id: ScheduleId, failure: Failure },
    /// Opens, closes or deletes an access review, or decides on rights in it.
    Review { org: OrgCode, request: ReviewCommand },
    /// Records the rights of further users in an open review.
    RecordReview { org: OrgCode, id: ReviewId },
    /// Sets how long audit log entries are kept. `None` keeps them forever.
    SetAuditRetention { days: Option<u32> },
    /// Deletes the audit log entries below a floor. `newest` is the time of the last of them.
    PruneAudit { floor: Floor, newest: Tick },
}

/// A change that takes effect later: after an approval, or at a scheduled time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deferred {
    /// The command as it was sent, which is the form that is stored.
    pub sent: Arc<Command>,
    pub mutation: Box<Mutation>,
}

/// A mutation with the fields of its [`Envelope`] that planning reads.
#[derive(Clone, Copy, Debug)]
pub struct Submission<'a> {
    pub request_id: RequestId,
    pub actor: &'a Actor,
    pub reads: &'a [(ObjectId, Revision)],
    pub reason: Option<&'a Arc<str>>,
    pub mutation: &'a Mutation,
}

impl<'a> Submission<'a> {
    /// `mutation` is the envelope's command, decoded.
    pub fn new(envelope: &'a Envelope, mutation: &'a Mutation) -> Self {
        let Envelope { request_id, actor, reads, reason, .. } = envelope;
        Self { request_id: *request_id, actor, reads, reason: reason.as_ref(), mutation }
    }

    /// The submission of a mutation within this one. The reads are checked only for the outer one.
    pub fn nested(self, mutation: &'a Mutation) -> Self {
        Self { reads: &[], mutation, ..self }
    }
}

impl Mutation {
    /// The plain command, if the mutation is one, with or without an expiry.
    pub fn command(&self) -> Option<&Command> {
        match self {
            Self::Basic(command) | Self::Expiring { command, .. } => Some(command),
            _other => None,
        }
    }

    /// The cluster version from which a proposal or a schedule can store the mutation, because
    /// every node can decode it. The objects that it writes may need a later one.
    pub fn min_stored_version(&self) -> ClusterVersion {
        match self {
            Self::EditCells { .. } => ClusterVersion::V6,
            Self::Compound { parts, .. } => {
                parts.iter().map(Self::min_stored_version).max().unwrap_or_default()
            }
            Self::Schedule { scheduled, .. } => scheduled.mutation.min_stored_version(),
            _other => ClusterVersion::V1,
        }
    }

    /// The proposed mutation if this is a proposal, or else the mutation itself.
    pub fn without_proposal(&self) -> &Self {
        if let Self::Propose { proposed, .. } = self { &proposed.mutation } else { self }
    }
}

impl Command {
    /// The command's name in the audit log and in metrics.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Apply { .. } => Mutation::from(self).operation().name,
            plain => basic::operation(plain).name,
        }
    }

    /// The organisation that the command is about. Commands about the cluster, about operators'
    /// credentials, or with a credential's ID alone have none.
    pub fn org(&self) -> Option<&OrgCode> {
        basic::operation(self).org
    }
}

impl From<&Proposal> for Mutation {
    /// The proposed mutation.
    fn from(proposal: &Proposal) -> Self {
        Self::from(&**proposal.requested())
    }
}

impl State {
    /// Like [`Mutation::without_proposal`], and also looks up the proposal that an approval names.
    pub fn effective_mutation<'a>(&self, mutation: &'a Mutation) -> Cow<'a, Mutation> {
        if let Mutation::Basic(Command::Approve { org, proposal }) = mutation
            && let Some(proposal) = self.orgs.get(org).and_then(|org| org.proposals.get(proposal))
        {
            return Cow::Owned(Mutation::from(&**proposal));
        }
        Cow::Borrowed(mutation.without_proposal())
    }
}
