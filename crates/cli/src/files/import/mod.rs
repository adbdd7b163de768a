//! The `import` subcommand (AG-40): reads the file, shows its errors or its impact, asks for
//! confirmation, and submits it as a job that can be resumed.

mod job;
pub mod matrix;
mod result;
mod resume;
mod send;
pub mod trial;

use std::fs;
use std::path::Path;

use bailiwick_admin::backend::Writer;
use bailiwick_admin::import::matrix_change::MatrixChoices;
use bailiwick_admin::import::openapi::DOCUMENT_BYTES_MAX;
use bailiwick_admin::import::{
    self, Batch, Deferral, ImportKind, Layout, Notes, OptionSyntax, ParsedFile, Previews,
};
use bailiwick_admin::policy_file;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::submit::{TOO_LARGE, can_be_previewed};
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;
use bailiwick_policy::risk::RiskLevel;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::WhoAmIRequest;
use serde_json::json;
use sha2::{Digest, Sha256};

pub(crate) use self::job::{Job, directory as jobs_directory};
pub(crate) use self::result::ImportResult;
use self::result::{EmptyFile, InvalidFile, LocatedError, Previewed, Validated};
use crate::args::{Import, MatrixImport, OpenApiFlags};
use crate::context::Context;
use crate::escape::{safe, safe_json};
use crate::exit::CliError;
use crate::input::{csv_error, file_error, is_stdin, read_at_most, read_table_file};
use crate::output::new_file::NewFile;
use crate::output::out::Out;
use crate::write::action::Imported;
use crate::write::{PreviewResult, Refusal, WriteOptions, confirm};

/// The findings of a dry run of an import, or of a change to the cluster's membership.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tried {
    /// The SHA-256 of the file, in hex.
    pub sha256: String,
    /// The digest of the preview; `None` if the file is too large to be previewed.
    pub digest: Option<String>,
    /// The risk of an import; `None` if it was not assessed.
    pub risk: Option<RiskLevel>,
    /// The text that must be typed to confirm the change: a node ID or a cluster version.
    pub typed: Option<String>,
}

/// Starts, previews or resumes an import. Writes notes on the file, the impact, the prompt and the
/// progress to `out`, and leaves it to the caller to render the result.
pub(crate) async fn import(
    context: &Context<'_>,
    what: Imported<'_>,
    dry_run: bool,
    out: &mut Out<'_>,
) -> Result<(ImportResult, Tried), CliError> {
    let (Imported::Rows(Import { resume, dry_run: has_flag, .. })
    | Imported::Matrix(MatrixImport { resume, dry_run: has_flag, .. })) = what;
    let dry_run = dry_run || *has_flag;
    let mut tried = Tried::default();

    let result = match (what, *resume) {
        (_, Some(_)) if dry_run => {
            return Err(usage(
                "--resume cannot be combined with a preview or dry run: preview the whole file \
                 instead",
            ));
        }
        (Imported::Rows(args), Some(id)) => resume::resume(context, args, id, out).await?,
        (Imported::Rows(args), None) => {
            let mut source = Source::open(context, args, dry_run)?;
            tried.sha256.clone_from(&source.sha256);
            start(context, args, &mut source, dry_run, out).await?
        }
        (Imported::Matrix(args), Some(id)) => {
            Box::pin(matrix::resume(context, args, id, out)).await?
        }
        (Imported::Matrix(args), None) => {
            let source = matrix::open(context, args, dry_run)?;
            tried.sha256.clone_from(&source.sha256);
            Box::pin(matrix::start(context, args, &source, dry_run, out)).await?
        }
    };

    if let ImportResult::Previewed(previewed) = &result {
        let reply = &previewed.preview.0;
        tried.risk = reply.risk.as_ref().map(|risk| risk.level);
        tried.digest = Some(reply.digest.clone());
    }
    Ok((result, tried))
}

/// The file of a new import.
struct Source<'a> {
    path: &'a Path,
    bytes: Vec<u8>,
    sha256: String,
    layout: Layout,
}

impl<'a> Source<'a> {
    /// Checks the flags and reads the file.
    fn open(context: &Context<'_>, args: &'a Import, dry_run: bool) -> Result<Self, CliError> {
        let path = check_start(context, args.file.as_deref(), args.errors.as_deref(), dry_run)?;

        let layout = layout_from_flags(context, args);
        check_format_flags(args, &layout)?;
        layout
            .check(args.kind.columns(), args.kind.name())
            .map_err(|error| csv_error(path, error))?;

        Self::new(path, read_source(args.kind, path)?, layout, args.sha256.as_deref())
    }

    /// Fails if the file's SHA-256 is not the expected one.
    fn new(
        path: &'a Path,
        bytes: Vec<u8>,
        layout: Layout,
        expected: Option<&str>,
    ) -> Result<Self, CliError> {
        let sha256 = digest(&bytes);
        if expected.is_some_and(|expected| expected != sha256) {
            return Err(file_error(
                path,
                "the file has changed since the dry run: repeat the dry run",
            ));
        }
        Ok(Self { path, bytes, sha256, layout })
    }
}

/// Checks the flags that every new import has, and returns its file.
fn check_start<'a>(
    context: &Context<'_>,
    file: Option<&'a Path>,
    errors: Option<&Path>,
    dry_run: bool,
) -> Result<&'a Path, CliError> {
    if context.common.request_id.is_some() {
        return Err(usage(
            "--request-id cannot be used with `import`: use --resume to continue an interrupted \
             import",
        ));
    }
    if !dry_run {
        context.writable()?;
    }

    let path = file.ok_or_else(|| usage("no file specified"))?;
    if errors.is_some_and(|errors| is_same_file(errors, path)) {
        return Err(usage(
            "--errors would overwrite the file being imported: specify a different file",
        ));
    }
    Ok(path)
}

/// A valid file, as the batches that import it.
struct Prepared {
    /// The word that follows `import`.
    kind: &'static str,
    /// The plural for the keys that the notes count.
    noun: &'static str,
    batches: Vec<Batch>,
    previews: Previews,
    notes: Notes,
    /// The options and answers, if the file is a matrix.
    matrix: Option<MatrixChoices>,
}

impl Prepared {
    fn of_rows(file: ParsedFile, batches: Vec<Batch>) -> Self {
        let previews = Previews::new(&file, &batches);
        let kind = file.kind;
        Self {
            kind: kind.name(),
            noun: kind.noun(),
            batches,
            previews,
            notes: file.notes,
            matrix: None,
        }
    }
}

fn layout_from_flags(context: &Context<'_>, args: &Import) -> Layout {
    Layout {
        openapi: (&args.openapi).into(),
        users: (&args.users).into(),
        daily_hours: args.daily_hours,
        time_zone_aliases: args.time_zone_alias.clone(),
        deferral: deferral(context),
        labels: (&args.labels).into(),
        places: args.places.into(),
        syntax: if args.corrections.is_some() { OptionSyntax::Form } else { OptionSyntax::Flags },
        ..Layout::from(&args.layout)
    }
}

/// Refuses the flags for OpenAPI documents on a table, and those for tables on a document.
fn check_format_flags(args: &Import, layout: &Layout) -> Result<(), CliError> {
    if args.kind != ImportKind::OpenApi {
        if args.openapi != OpenApiFlags::default() {
            return Err(usage(
                "--base-path, --read-prefix, --resource-prefix, --share-resources, \
                 --open-anonymous and --prune apply only to `import openapi`",
            ));
        }
        return Ok(());
    }

    if !layout.maps.is_empty() || layout.delimiter.is_some() {
        return Err(usage("--map and --delimiter do not apply to `import openapi`"));
    }
    if !layout.ignored.is_empty() || !layout.defaults.is_empty() {
        return Err(usage("--ignore and --default do not apply to `import openapi`"));
    }
    if layout.sheet.is_some() || layout.hidden_rows.is_some() {
        return Err(usage("--sheet and --hidden-rows do not apply to `import openapi`"));
    }
    Ok(())
}

fn usage(message: &str) -> CliError {
    CliError::Usage(message.to_owned())
}

fn deferral(context: &Context<'_>) -> Option<Deferral> {
    let proposal = context.proposing.map(|_| Deferral::Proposal);
    context.scheduling.map(|_| Deferral::Schedule).or(proposal)
}

/// Reads the file to import. Reading stops once it exceeds the size limit.
fn read_source(kind: ImportKind, path: &Path) -> Result<Vec<u8>, CliError> {
    if kind == ImportKind::OpenApi {
        read_at_most(path, DOCUMENT_BYTES_MAX + 1)
    } else {
        read_table_file(path)
    }
}

/// Validates, previews, confirms and submits a new import. No batch is sent and no job file is
/// written before the last step, so an import that is interrupted earlier is simply started again.
async fn start(
    context: &Context<'_>,
    args: &Import,
    source: &mut Source<'_>,
    dry_run: bool,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let org = context.org().await?;
    let read =
        import::read_and_validate(context, &org, args.kind, &source.bytes, &mut source.layout);
    let (file, validation) = read.await.map_err(|error| csv_error(source.path, error))?;

    if let Some(error) = &validation.incomplete {
        out.note(&format!("could not validate the remaining rows against the cluster: {error}"))?;
    }
    let errors = validation.errors;
    if let Some(path) = &args.errors {
        write_errors(&LocatedError::all(source.path, &errors), path, out.json)?;
    }
    if !errors.is_empty() {
        return Ok(ImportResult::Invalid(InvalidFile::new(source.path, errors, &file.notes)));
    }

    let batches = file.batches(&org).map_err(|error| csv_error(source.path, error))?;
    if batches.is_empty() && file.notes.rows == 0 && !dry_run {
        return Ok(ImportResult::Empty(EmptyFile::new(source.path)));
    }
    let prepared = Prepared::of_rows(file, batches);
    apply(context, source, prepared, args.expect.as_deref(), dry_run, out).await
}

/// Previews, confirms and submits a valid file. `expect` is the digest of an earlier dry run.
async fn apply(
    context: &Context<'_>,
    source: &Source<'_>,
    prepared: Prepared,
    expect: Option<&str>,
    dry_run: bool,
    out: &mut Out<'_>,
) -> Result<ImportResult, CliError> {
    let Prepared { noun, batches, previews, notes, .. } = &prepared;
    if !out.json {
        notes.lines(noun).iter().try_for_each(|line| out.note(line))?;
    }

    // Rows that are valid one by one may still break a rule together, such as AG-26.
    let commands: Vec<Command> = batches.iter().map(|batch| batch.command.clone()).collect();
    let sent = send::as_sent(context, &commands, previews)?;
    let preview = preview(context, &sent, notes).await?;
    if preview.is_none()
        && let Some(rejection) = previews.validate(context, &sent).await?
    {
        return Ok(ImportResult::Refused(Refusal(rejection)));
    }

    if dry_run {
        return Ok(dry_run_result(prepared, preview));
    }
    if let Some((_, body)) = preview.as_ref().and_then(|preview| preview.rejected.as_ref()) {
        return Ok(ImportResult::Refused(Refusal(body.clone())));
    }
    let options = WriteOptions {
        show_impact: true,
        expect,
        warnings: &notes.warnings,
        pruned: &policy_file::pruned(&commands, source.layout.openapi.prune),
        ..WriteOptions::default()
    };
    confirm_import(context, &commands, preview.as_ref(), options, out).await?;

    let job = new_job(context, source, &prepared).await?;
    let impact = preview.map(|preview| ImpactReport::from(&preview.impact));
    send::submit_remaining(context, job, prepared, impact, out).await
}

/// Fails if the preview is not the one that the dry run showed, or if the user declines.
async fn confirm_import(
    context: &Context<'_>,
    commands: &[Command],
    preview: Option<&PreviewReply>,
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    let digest = preview.map(|preview| preview.digest.as_str());
    if options.expect.is_some() && options.expect != digest {
        let message = "the change or its impact differs from the dry run: repeat the dry run";
        return Err(CliError::Local(message.to_owned()));
    }

    match preview {
        Some(preview) => confirm::review(context, commands, preview, options, out).await,
        None => confirm::without_preview(context, commands, options, out).await,
    }
}

/// Returns `None` if the import is too large for one preview.
async fn preview(
    context: &Context<'_>,
    sent: &[Command],
    notes: &Notes,
) -> Result<Option<PreviewReply>, CliError> {
    if !can_be_previewed(sent) {
        return Ok(None);
    }
    let mut reply = Writer::preview(context, sent, true).await?;
    reply.warnings.splice(..0, notes.warnings.iter().cloned());
    Ok(Some(reply))
}

fn dry_run_result(prepared: Prepared, preview: Option<PreviewReply>) -> ImportResult {
    let batches = prepared.batches.len();
    let notes = prepared.notes;
    match preview.map(PreviewResult) {
        Some(preview) => ImportResult::Previewed(Box::new(Previewed { preview, batches, notes })),
        None => {
            let message = format!(
                "no validation errors in {}, but {TOO_LARGE}",
                counted(notes.keys, prepared.noun.trim_end_matches('s'))
            );
            ImportResult::Validated(Box::new(Validated {
                message,
                batches,
                warnings: notes.warnings.clone(),
                notes,
            }))
        }
    }
}

async fn new_job(
    context: &Context<'_>,
    source: &Source<'_>,
    prepared: &Prepared,
) -> Result<Job, CliError> {
    let layout = &source.layout;
    let absolute = fs::canonicalize(source.path).ok().filter(|_| !is_stdin(source.path));

    Ok(Job {
        job: context.new_id().await?,
        cluster: Some(context.api.call(WhoAmIRequest::new()).await?.cluster),
        flags: context.common.flags(),
        proposing: context.proposing.is_some(),
        due: context.scheduling.map(|due| due.at),
        kind: prepared.kind.to_owned(),
        org: context.org().await?,
        file: absolute.unwrap_or_else(|| source.path.to_owned()),
        sha256: source.sha256.clone(),
        maps: layout.maps.iter().map(|map| format!("{}={}", map.ours, map.theirs)).collect(),
        ignored: layout.ignored.clone(),
        defaults: layout.defaults.iter().map(|it| format!("{}={}", it.column, it.value)).collect(),
        users: layout.users.clone(),
        daily_hours: layout.daily_hours,
        labels: layout.labels.clone(),
        places: layout.places,
        delimiter: layout.delimiter.map(char::from),
        encoding: layout.encoding.map(|encoding| encoding.name().to_owned()),
        sheet: layout.sheet.clone(),
        hidden_rows: layout.hidden_rows,
        time_zone_aliases: layout.time_zone_aliases.clone(),
        openapi: (prepared.kind == ImportKind::OpenApi.name()).then(|| layout.openapi.clone()),
        matrix: prepared.matrix.clone(),
        reason: context.common.reason.clone(),
        batches: prepared.batches.len(),
        applied: 0,
        replaced: 0,
        attempt: 0,
    })
}

/// Replaces the file of `--errors` with one line for each error.
fn write_errors(errors: &[LocatedError], path: &Path, json: bool) -> Result<(), CliError> {
    let mut file = NewFile::create(path)?;
    for error in errors {
        let line = if json { safe_json(&json!(error)) } else { safe(&error.to_string()) };
        file.write(format!("{line}\n").as_bytes())?;
    }
    file.finish()
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    matches!((fs::canonicalize(one), fs::canonicalize(other)), (Ok(one), Ok(other)) if one == other)
}

/// The SHA-256 of a file, in hex.
fn digest(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
