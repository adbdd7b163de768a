//! What a subcommand asks for. Building an [`Action`] does no work, so the caller can decide to run
//! it, preview it, stage it in the console, or refuse it.

use std::path::Path;

use bailiwick_policy::command::Command;
use bailiwick_policy::document::{Selected, SelectedKind};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_rpc::api::{FeedStart, MemberChange};
use futures::future::LocalBoxFuture;

use crate::args::{
    Apply, Approve, AuditFilter, BackupArgs, CopyArgs, Denies, Enrol, Export, Import, MatrixImport,
    Notify, Replace, Sure, Watch,
};
use crate::exit::CliError;
use crate::output::render::Report;
use crate::write::secret::NewSecret;

/// A call of a handler that has not started yet.
pub(crate) type Task<'a, T> = LocalBoxFuture<'a, Result<T, CliError>>;

/// The kinds of subcommand, by how they are run.
pub(crate) enum Action<'a> {
    /// Reads something and returns a result.
    Query(Task<'a, Box<dyn Report>>),
    /// Changes the policy.
    Change(Change<'a>),
    /// Imports a file in batches.
    Import(Imported<'a>),
    /// Changes the cluster's membership.
    Membership(Task<'a, MemberChange>, Sure),
    /// Replaces a member that has lost its data.
    Replace(&'a Replace),
    /// Raises the cluster version.
    Upgrade(Sure),
    /// Writes a file, or its content to standard output.
    Download(Download<'a>),
    /// Prints results as they arrive, until interrupted.
    Follow(Follow<'a>),
    /// Signs in or out. This needs its own connection, so only `start` can run it.
    Login,
}

/// What a file to import holds.
#[derive(Clone, Copy)]
pub(crate) enum Imported<'a> {
    Rows(&'a Import),
    Matrix(&'a MatrixImport),
}

/// A change of the policy. All kinds can be previewed; they differ in how they are submitted.
pub(crate) enum Change<'a> {
    Commands(Task<'a, Plan>),
    /// A command that registers a new secret, which must be handed over afterwards.
    Secret(Task<'a, (Command, NewSecret)>),
    /// Commands that register the keys in shops' directories, which must be written first.
    Enrol(&'a Enrol),
    Apply(&'a Apply),
    Approve(&'a Approve),
    /// Reads an object here, and then runs as `Apply` in another organisation or cluster.
    Copy(Selected, &'a CopyArgs),
}

/// The commands of a change.
#[derive(Default)]
pub(crate) struct Plan {
    pub commands: Vec<Command>,
    /// Warnings that the cluster cannot derive from the commands.
    pub warnings: Vec<String>,
    /// The objects from which the commands copy values, with their revisions.
    pub reads: Vec<(ObjectId, Revision)>,
    /// What to do once the change has taken effect.
    pub next_step: Option<String>,
}

/// Something that is written to a file.
pub(crate) enum Download<'a> {
    Export(Export),
    Audit { file: &'a Path, filter: &'a AuditFilter, text: &'a str },
    Backup(&'a BackupArgs),
    Report(&'a Path),
}

/// An unbounded stream of results.
pub(crate) enum Follow<'a> {
    Changes(&'a Watch),
    Denies(&'a Denies),
    Notices(&'a Notify),
    Audit(Stream<'a>),
}

/// The arguments of `audit list` with `--follow` or `--from`.
pub(crate) struct Stream<'a> {
    pub filter: &'a AuditFilter,
    pub from: Option<&'a FeedStart>,
    pub limit: Option<usize>,
    /// Whether to wait for new entries after the newest one.
    pub follow: bool,
}

impl<'a> Action<'a> {
    /// A query with the handler's result.
    pub fn query<R: Report + 'static>(
        handler: impl Future<Output = Result<R, CliError>> + 'a,
    ) -> Self {
        Self::Query(Box::pin(async { Ok(Box::new(handler.await?) as Box<dyn Report>) }))
    }

    /// A change that consists of one command.
    pub fn command(handler: impl Future<Output = Result<Command, CliError>> + 'a) -> Self {
        Self::commands(async { Ok(vec![handler.await?]) })
    }

    /// A change that consists of several commands.
    pub fn commands(handler: impl Future<Output = Result<Vec<Command>, CliError>> + 'a) -> Self {
        Self::plan(async { Ok(handler.await?.into()) })
    }

    /// A change that may come with warnings.
    pub fn plan(handler: impl Future<Output = Result<Plan, CliError>> + 'a) -> Self {
        Self::Change(Change::Commands(Box::pin(handler)))
    }

    /// The copy of an object of this kind.
    pub fn copy(kind: SelectedKind, args: &'a CopyArgs) -> Self {
        Self::Change(Change::Copy(kind.named(&args.name), args))
    }

    /// A change that registers a new secret.
    pub fn secret(
        handler: impl Future<Output = Result<(Command, NewSecret), CliError>> + 'a,
    ) -> Self {
        Self::Change(Change::Secret(Box::pin(handler)))
    }
}

impl Download<'_> {
    pub fn is_csv(&self) -> bool {
        matches!(self, Self::Export(export) if !matches!(export, Export::Org { .. }))
    }
}

impl From<Vec<Command>> for Plan {
    fn from(commands: Vec<Command>) -> Self {
        Self { commands, ..Self::default() }
    }
}
