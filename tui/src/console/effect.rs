//! The input and output of `update`. A `Msg` reports something that happened outside the model; an
//! `Effect` is something that the runtime must do.

use std::collections::BTreeSet;
use std::ops::Range;

use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::object::{Attachment, Object};
use bailiwick_policy::report::list::{Item, ListQuery};
use bailiwick_policy::report::overview::ChangeSummary;
use bailiwick_rpc::api::{
    AbilitiesReply, AbilitiesRequest, At, AttachmentsRequest, AuditEntry, AuditQuery, AuditReply,
    CheckRequest, ClusterStatus, DecisionHistoryReply, DecisionHistoryRequest, DenialsReply,
    DenialsRequest, DirectoriesReply, DirectoriesRequest, ExplainReply, GetReply, GroupUsage,
    GroupUsageRequest, HistoryReply, HoldersReply, HoldersRequest, HoursFilter, LintReply,
    ListReply, MatrixReply, MatrixRequest, OutcomeReply, OverviewReply, OverviewRequest,
    PlacedMemberFilter, PlacedMemberRow, PreviewReply, PreviewRequest, ReviewReply, ReviewRequest,
    ReviewsReply, ReviewsRequest, RevisionAtReply, RevisionAtRequest, RightsRequest, RowsReply,
    RowsRequest, RuleFilter, SchedulesReply, SchedulesRequest, SubmitRequest, TimeZonesReply,
    TimeZonesRequest, UsageReply, UsageRequest, UsageSuggestReply, UsageSuggestRequest,
    VersionReport, WatchReply, WatchRequest, WhoAmI, WhoCanReply, WhoCanRequest,
};
use bailiwick_rpc::call::{
    ActionMatrixReply, ActionMatrixRequest, ActionsReply, ActionsRequest, DeferredPreviewReply,
    DeferredPreviewRequest, FailedNode, FollowerReply, FollowerRequest, FollowersReply,
    FollowersRequest, OfflineAccessRequest, ScheduleObjectsReply, ScheduleObjectsRequest,
    SummariesRequest, TenuresReply, ZoneGroupsReply, ZoneGroupsRequest,
};
use bailiwick_rpc::token::Token;
use crossterm::event::Event;

use super::lookup::Lookup;
use super::query::Ticket;
use super::screens::matrices::import::MatrixSource;
use super::screens::rights::FullRights;
use crate::api::{CallError, Connection, Health, SavedProfile, SubmitOutcome};
use crate::cli::answer::{Answer, Invitation, Request};
use crate::cli::args::Common;
use crate::cli::exit::Exit;
use crate::cli::import::matrix::Step;
use crate::sentence::Names;

/// Effects in the order in which the runtime performs them.
pub type Effects = Vec<Effect>;

/// A read from the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Read {
    /// A list, a matrix, the lint or the overview without unused built-in objects.
    InUse(Box<Read>),
    WhoAmI,
    List(ListQuery, At),
    /// A whole list, page by page, up to this number of rows.
    ListAll(ListQuery, At, usize),
    Get(ObjectId, At),
    Names(BTreeSet<ObjectId>, At),
    Watch(WatchRequest),
    Status,
    Versions,
    LastBackup,
    FailedNodes,
    Preview(PreviewRequest),
    /// What a pending proposal or schedule will do.
    Forecast(DeferredPreviewRequest),
    /// What a schedule warned of when it ran.
    RunWarnings(ObjectId),
    /// The one object that a typed name means.
    Lookup(Lookup),
    Explain(CheckRequest),
    WhoCan(WhoCanRequest),
    Audit(AuditQuery),
    /// The audit log entries about an object and its relations.
    History(AuditQuery),
    /// The audit log entries that gave or took a right.
    RightHistory(String, AuditQuery),
    Summaries(SummariesRequest),
    /// An entry of the audit with all its changes.
    AuditEntry(Revision),

    Lint(Option<OrgCode>),
    Matrix(MatrixRequest),
    /// The differences between a matrix in a file on this machine and the policy.
    MatrixFile(Box<MatrixSource>),
    Holders(HoldersRequest),
    /// The tenures of a period, page by page, up to about this number.
    Tenures(HoldersRequest, Range<Tick>, usize),
    ZoneGroups(ZoneGroupsRequest),
    Followers(FollowersRequest),
    Follower(FollowerRequest),
    OfflineAccess(OfflineAccessRequest),
    ActionMatrix(ActionMatrixRequest),
    Actions(ActionsRequest),
    RevisionAt(RevisionAtRequest),
    DecisionHistory(DecisionHistoryRequest),
    Denials(DenialsRequest),
    Rights(RightsRequest),
    /// The use of grants, page by page until a screen has enough rows.
    Usage(UsageRequest),
    Suggest(UsageSuggestRequest),
    GroupUsage(GroupUsageRequest),
    /// All pages of attachments.
    Attachments(AttachmentsRequest),
    Rules(RowsRequest<RuleFilter>),
    Hours(RowsRequest<HoursFilter>),
    PlacedMembers(RowsRequest<PlacedMemberFilter>),
    Directories(DirectoriesRequest),
    Reviews(ReviewsRequest),
    /// The rights of a review, page by page, up to about this number.
    Review(ReviewRequest, usize),
    Schedules(SchedulesRequest),
    ScheduleObjects(ScheduleObjectsRequest),
    Abilities(AbilitiesRequest),
    TimeZones(TimeZonesRequest),
    Overview(OverviewRequest),
    /// The profiles in the user's configuration file.
    Profiles,
    /// A working connection to the cluster that these flags select.
    Connect(Box<Common>),
    /// The entries of a directory on this machine; the current one if the path is empty.
    Directory(String),
    /// The result of a subcommand, or the change that it asks for.
    Answer(Request),
}

/// The answer to a read, by its kind.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Response {
    WhoAmI(WhoAmI),
    List(ListReply),
    /// The rows, and whether there are more.
    ListAll(Vec<Item>, bool),
    Get(GetReply),
    Names(Names),
    Watch(WatchReply),
    Status(ClusterStatus),
    Versions(VersionReport),
    LastBackup(Option<Tick>),
    FailedNodes(Vec<FailedNode>),
    Rules(RowsReply<Object>),
    Hours(RowsReply<Object>),
    PlacedMembers(RowsReply<PlacedMemberRow>),
    /// A preview, and the request ID with which the previewed change can be submitted.
    Preview(RequestId, PreviewReply),
    Forecast(Box<DeferredPreviewReply>),
    RunWarnings(Vec<String>),
    /// An ID with its kind.
    Lookup(String),
    Explain(ExplainReply),
    WhoCan(WhoCanReply),
    Audit(AuditReply),
    History(Box<HistoryReply>),
    AuditEntry(Box<AuditEntry>),

    Lint(LintReply),
    Usage(UsageReply),
    Suggest(Box<UsageSuggestReply>),
    /// Why there is nothing to suggest.
    NoSuggestion(String),
    GroupUsage(GroupUsage),
    Matrix(Box<MatrixReply>),
    MatrixFile(Box<Step>),
    /// A page of holders, and the number of hidden users if it is the first page.
    Holders(Box<HoldersReply>, u64),
    Tenures(TenuresReply),
    Summaries(Vec<ChangeSummary>),
    ZoneGroups(ZoneGroupsReply),
    Followers(FollowersReply),
    Follower(Box<FollowerReply>),
    ActionMatrix(ActionMatrixReply),
    Actions(ActionsReply),
    RevisionAt(Box<RevisionAtReply>),
    DecisionHistory(Box<DecisionHistoryReply>),
    Denials(Box<DenialsReply>),
    Rights(Box<FullRights>),
    Attachments(Vec<Attachment>),
    Directories(DirectoriesReply),
    Reviews(ReviewsReply),
    Review(Box<ReviewReply>),
    Schedules(SchedulesReply),
    ScheduleObjects(ScheduleObjectsReply),
    Abilities(Box<AbilitiesReply>),
    TimeZones(TimeZonesReply),
    Overview(Box<OverviewReply>),
    Profiles(Vec<SavedProfile>),
    Connected(Box<Connection>),
    /// Sorted file names. The name of a directory ends with a slash.
    Directory(Vec<String>),
    Answer(Answer),
}

impl Response {
    /// The revision that was read, 0 if the answer has none, and how stale that could be, in
    /// milliseconds.
    pub fn state(&self) -> (Revision, u64) {
        match self {
            Self::List(reply) => (reply.revision, reply.staleness_ms),
            Self::Get(reply) => (reply.revision, reply.staleness_ms),
            Self::Matrix(reply) => (reply.revision, reply.staleness_ms),
            Self::Explain(reply) => (reply.reply.revision, reply.reply.staleness_ms),
            Self::Rights(reply) => (reply.rights.revision, reply.staleness_ms),
            Self::Schedules(reply) => (reply.revision, reply.staleness_ms),
            Self::Preview(_, reply) => (reply.revision, 0),
            Self::Forecast(reply) => (reply.preview.revision, 0),
            Self::Audit(reply) => (reply.revision, 0),
            Self::History(reply) => (reply.page.revision, 0),
            Self::Watch(reply) => {
                (reply.events.last().map(|event| event.revision).unwrap_or_default(), 0)
            }
            _ => (Revision(0), 0),
        }
    }
}

/// Something that the runtime must do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Send a read after a delay. It replaces the read that is in progress for the same query.
    Read {
        ticket: Ticket,
        read: Read,
        delay_ms: u64,
    },
    Cancel(Ticket),
    /// Send an edit exactly as it was previewed.
    Write(SubmitRequest),
    /// Ask for the outcome of a write, after a delay.
    AskOutcome {
        id: RequestId,
        delay_ms: u64,
    },
    /// Run a confirmed import or cluster operation. It reports its progress.
    Run(Request),
    /// Mail an invitation with its code.
    Mail(Box<Invitation>, Token),
    Copy(String),
    /// Write the screen to a file.
    Dump,
    Redraw,
    /// Capture the mouse, or leave it to the terminal.
    CaptureMouse(bool),
    /// Suspend the console until the shell resumes it with `fg`.
    Suspend,
}

/// Something that has happened.
#[derive(Clone, PartialEq, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "few messages are queued at a time, so boxing the replies would save little memory"
)]
pub enum Msg {
    /// The time: milliseconds of a monotonic clock, and milliseconds of the wall clock since 1970.
    Clock {
        mono_ms: u64,
        wall_ms: u64,
    },
    Input(Event),
    Reply {
        ticket: Ticket,
        result: Result<Response, CallError>,
    },
    Written {
        id: RequestId,
        written: SubmitOutcome,
    },
    /// The answer to `Effect::AskOutcome`, or why there is none.
    Outcome {
        id: RequestId,
        result: Result<OutcomeReply, CallError>,
    },
    Health(Health),
    /// The address to which `Effect::Mail` has sent the code, or why it failed.
    Mailed(Result<String, String>),
    /// A line of progress from `Effect::Run`.
    Progress(String),
    /// The import of `Effect::Run` has applied this many batches.
    Batches(usize),
    /// `Effect::Run` has ended; the error says why it failed.
    Ended(Result<Exit, String>),
}
