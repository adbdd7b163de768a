//! Policy files, imports and exports, with the logic of `bailiwick_admin`.
//!
//! A file is parsed and compared with one revision, as a query of its caller, on a blocking thread.
//! `batches` then submits the resulting commands.

mod batches;
mod matrix;
mod org_view;
mod policy_tests;

use bailiwick_admin::backend::CallError;
use bailiwick_admin::export::{ExportKind, ExportTable};
use bailiwick_admin::import::limits::Limits;
use bailiwick_admin::import::{self, ImportError, ImportKind, Layout, Notes, Previews};
use bailiwick_admin::policy_file::{self, ApplyOptions, Caller, PolicyFileError};
use bailiwick_admin::policy_tests::TestFileError;
use bailiwick_admin::submit;
use bailiwick_admin::suggest::{CallLog, LogFilter, LogReader};
use bailiwick_admin::yaml::{Budget, DEPTH_MAX};
use bailiwick_pdp::Error;
use bailiwick_policy::command::Command;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::list::{GroupFilter, Item};
use bailiwick_policy::selector::{Selector, SelectorError, select_stores};
use bailiwick_rpc::api::{At, RejectionBody};
use bailiwick_rpc::identity::CallerIdentity;
use bytes::Bytes;
use futures::executor::block_on;

pub use batches::Batches;
use org_view::OrgView;

use super::Service;
use super::access::{Access, Context};

/// Maximum size of a policy file, an import or a call log in a management API request.
// limits.md: requests
pub const UPLOAD_BYTES_MAX: usize = 15 * 1024 * 1024;
/// Maximum number of keys and values in a policy file in a management API request.
// limits.md: requests
pub const UPLOAD_VALUES_MAX: usize = 1_000_000;
/// Maximum number of lines in a CSV file, or of rows in a sheet, in a management API request.
///
/// A short line takes a hundred times its size.
// limits.md: requests
pub const UPLOAD_LINES_MAX: usize = 100_000;
/// Maximum size of a workbook in a management API request, after decompression.
// limits.md: requests
pub const UPLOAD_UNPACKED_BYTES_MAX: usize = 128 * 1024 * 1024;
/// The files that a node processes at once. Each takes many times its size in memory.
pub(super) const CONCURRENT_FILES: usize = 2;

const TABLE_LIMITS: Limits =
    Limits { rows: UPLOAD_LINES_MAX, unpacked_bytes: UPLOAD_UNPACKED_BYTES_MAX };

const YAML_BUDGET: Budget =
    Budget { bytes: UPLOAD_BYTES_MAX, depth: DEPTH_MAX, nodes: UPLOAD_VALUES_MAX };

/// Why a file was not processed.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error(transparent)]
    Service(#[from] Error),
    #[error(transparent)]
    Policy(#[from] PolicyFileError),
    #[error(transparent)]
    Tests(#[from] TestFileError),
    #[error(transparent)]
    Import(#[from] ImportError),
}

/// The format of a policy file.
#[derive(Clone, Copy, Debug)]
pub enum ExportFormat {
    Json,
    Yaml,
}

/// An exported file.
pub struct Exported {
    pub content: Vec<u8>,
    pub revision: Revision,
    /// Whether the caller sees only a part of the organisation, and the file is limited to that.
    pub is_partial: bool,
}

/// The commands that a file amounts to.
pub struct Planned {
    /// The batches, in order. Empty if there is nothing to do.
    pub commands: Vec<Command>,
    /// The revision that the file was compared with.
    pub revision: Revision,
    /// Whether all commands fit into one preview.
    pub can_be_previewed: bool,
    /// Observations about an imported file.
    pub notes: Option<Notes>,
    /// Warnings that the cluster cannot derive from the commands.
    pub warnings: Vec<String>,
    /// How the batches of an import depend on each other.
    pub previews: Previews,
    /// The objects that are removed only because the file omits them.
    pub pruned: Vec<String>,
    /// Whether a later batch of a policy file may reverse access that an earlier one changes.
    pub has_interim_access: bool,
}

impl Planned {
    /// Commands that were derived from the state at a revision.
    pub fn new(commands: Vec<Command>, revision: Revision) -> Self {
        let can_be_previewed = submit::can_be_previewed(&commands);
        Self {
            commands,
            revision,
            can_be_previewed,
            notes: None,
            warnings: Vec::new(),
            previews: Previews::default(),
            pruned: Vec::new(),
            has_interim_access: false,
        }
    }
}

impl Service {
    /// The organisation's policy as a file. Only those who read all of it may export it.
    pub async fn export_policy(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        at: At,
        format: ExportFormat,
        without_people: bool,
    ) -> Result<Exported, FileError> {
        let export = move |seen: &OrgView| {
            let caller = match &seen.viewer.principal {
                Principal::Operator => Caller::Operator,
                Principal::User { org, .. }
                    if seen.viewer.reads_all(&seen.view.state, org.as_str()) =>
                {
                    Caller::ReadsAll(org)
                }
                _other => Caller::Other,
            };
            let revision = seen.view.revision;
            let policy = policy_file::export(caller, &seen.view.state, &seen.org)?;
            let policy = if without_people { policy.without_people() } else { policy };
            let text = match format {
                ExportFormat::Json => format!("{:#}\n", policy.to_json()?),
                ExportFormat::Yaml => policy.to_yaml(revision)?,
            };
            Ok(Exported { content: text.into_bytes(), revision, is_partial: false })
        };
        self.with_org_view(caller, org, at, export).await
    }

    /// The rows of a list that the caller may see, in the format of their import: as CSV
    /// with `delimiter`, or as JSON without one.
    pub async fn export_rows(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        at: At,
        kind: ExportKind,
        selector: Option<Selector>,
        delimiter: Option<u8>,
    ) -> Result<Exported, FileError> {
        let export = move |seen: &OrgView| {
            let OrgView { view, viewer, org, .. } = seen;
            if let ExportKind::Stores(Some(GroupFilter::Effective(group))) = &kind
                && seen.item(&ObjectId::Group(org.clone(), group.clone())).is_none()
            {
                return Err(Error::NotFound(format!("access group `{group}` not found")).into());
            }
            let default_observes = matches!(
                seen.item(&ObjectId::Org(org.clone())),
                Some(Item::Org { org, .. }) if org.default_observe
            );
            let attachments =
                if kind.needs_attachments() { seen.visible_attachments() } else { Vec::new() };
            let items = seen.items(kind.list().selected_by(selector.as_ref()))?;
            let mut table = ExportTable::new(&kind, &items, &attachments, default_observes);
            if matches!(kind, ExportKind::Stores(_)) {
                table = table.with_hours(&items, &seen.visible_hours());
            }
            let content = match delimiter {
                None => serde_json::to_vec(&table).map_err(|error| error.to_string()),
                Some(delimiter) => table.to_csv_file(delimiter).map_err(|error| error.to_string()),
            };
            Ok(Exported {
                content: content.map_err(Error::Unavailable)?,
                revision: view.revision,
                is_partial: !viewer.reads_all(&view.state, org.as_str()),
            })
        };
        self.with_org_view(caller, org, at, export).await
    }

    /// The commands that make the organisation match a policy file.
    pub async fn plan_policy(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        at: At,
        file: Bytes,
        options: ApplyOptions,
    ) -> Result<Planned, FileError> {
        let plan = move |seen: &OrgView| {
            let file = policy_file::load(&file, YAML_BUDGET)?;
            let state = seen.visible_state();
            let (commands, warnings) =
                policy_file::plan_with_warnings(file, state, &seen.org, options)?;

            Ok(Planned {
                warnings: policy_file::ended_loans(&commands).into_iter().chain(warnings).collect(),
                pruned: policy_file::pruned(&commands, options.prune),
                has_interim_access: policy_file::has_interim_access(state, &commands),
                ..Planned::new(commands, seen.view.revision)
            })
        };
        self.with_org_view(caller, org, at, plan).await
    }

    /// The place in a policy file that a rejection of its changes is about, if it can be found.
    pub async fn locate_rejection(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        file: Bytes,
        code: String,
        message: String,
    ) -> Result<Option<String>, FileError> {
        let rejection = RejectionBody { code, message, ..Default::default() };
        let locate = move |_: &OrgView| Ok(policy_file::locate_rejection(&file, &rejection));
        self.with_org_view(caller, org, At::Local, locate).await
    }

    /// The commands that import a file. Fails with the errors of all rows if any is invalid.
    pub async fn plan_import(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        kind: ImportKind,
        file: Bytes,
        layout: Layout,
    ) -> Result<Planned, FileError> {
        let plan = move |seen: &OrgView| {
            if !matches!(kind, ImportKind::OpenApi) {
                check_lines(&file)?;
            }
            let mut layout = Layout { limits: TABLE_LIMITS, ..layout };
            // The view answers at once, so this future never waits.
            let read = import::read_and_validate(seen, &seen.org, kind, &file, &mut layout);
            let (file, validation) = block_on(read)?;
            if !validation.errors.is_empty() {
                return Err(ImportError::InvalidRows(validation.errors).into());
            }

            let batches = file.batches(&seen.org)?;
            let previews = Previews::new(&file, &batches);
            let warnings = file.notes.warnings.clone();
            let commands = Vec::from_iter(batches.into_iter().map(|batch| batch.command));
            Ok(Planned {
                warnings,
                previews,
                pruned: policy_file::pruned(&commands, layout.openapi.prune),
                notes: Some(file.notes),
                ..Planned::new(commands, seen.view.revision)
            })
        };
        self.with_org_view(caller, org, At::Linearizable, plan).await
    }

    /// One command for each batch of the stores that a selector matches. Fails if none matches.
    pub async fn plan_selection(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        selector: Selector,
        command: impl Fn(OrgCode, Vec<StoreCode>) -> Command + Send + 'static,
    ) -> Result<Planned, FileError> {
        let plan = move |seen: &OrgView| {
            let invalid = |error: SelectorError| Error::BadRequest(error.to_string());
            let stores = select_stores(&seen.view.state, &seen.viewer, &seen.org, &selector)
                .map_err(invalid)?;
            if stores.is_empty() {
                return Err(Error::NotFound(selector.matches_nothing().to_string()).into());
            }
            let batches = stores.chunks(ALLOCATE_STORES_MAX);
            let commands = batches.map(|part| command(seen.org.clone(), part.to_vec())).collect();
            Ok(Planned::new(commands, seen.view.revision))
        };

        // Like a list, a selection may be the first step of a revocation.
        let cx = self.admit(caller, Access::Browse, 0).await?;
        cx.urgent_query(|cx| run_on_org_view(cx, org, At::Linearizable, plan)).await?
    }

    /// The distinct calls of a log, from which an access group can be suggested.
    pub async fn read_call_log(
        &self,
        caller: &CallerIdentity,
        filter: LogFilter,
        file: Bytes,
        layout: Layout,
    ) -> Result<CallLog, FileError> {
        let org = filter.org.clone();
        let read = move |_: &OrgView| {
            check_lines(&file)?;

            let mut reader = LogReader::new(filter);
            reader.add(&file, &Layout { limits: TABLE_LIMITS, ..layout })?;
            Ok(reader.finish().map_err(Error::BadRequest)?)
        };
        self.with_org_view(caller, org, At::Linearizable, read).await
    }

    /// Runs `work` on a blocking thread. The API charges a file to its caller's memory quota.
    async fn with_org_view<T: Send + 'static>(
        &self,
        caller: &CallerIdentity,
        org: OrgCode,
        at: At,
        work: impl FnOnce(&OrgView) -> Result<T, FileError> + Send + 'static,
    ) -> Result<T, FileError> {
        let cx = self.admit(caller, Access::Browse, 0).await?;
        cx.query(|cx| run_on_org_view(cx, org, at, work)).await?
    }
}

async fn run_on_org_view<T: Send + 'static>(
    cx: Context,
    org: OrgCode,
    at: At,
    work: impl FnOnce(&OrgView) -> T + Send + 'static,
) -> Result<T, Error> {
    let (read, viewer) = cx.read_with_viewer(&at).await?;
    let org = cx.caller().resolve_org(Some(org))?;
    if !read.view.state.orgs.contains_key(&org) {
        return Err(Error::org_not_found(org));
    }
    let work = move || work(&OrgView::new(read.view, viewer, org));
    cx.service.pdp.admission().pool().run_limited(&cx.service.file_slots, work).await
}

/// Counts the lines of a CSV file before it is decoded, whichever way they end.
fn check_lines(file: &[u8]) -> Result<(), Error> {
    let count = |end: u8| file.iter().filter(|byte| **byte == end).count();
    if import::is_workbook(file) || count(b'\n').max(count(b'\r')) <= UPLOAD_LINES_MAX {
        return Ok(());
    }
    Err(Error::BadRequest(format!(
        "the file has more than {UPLOAD_LINES_MAX} lines: split it, or use the CLI"
    )))
}

fn to_call_error(error: Error) -> CallError {
    CallError::Api(error.into())
}
