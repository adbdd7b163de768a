//! Imports. The whole file is read and checked before the first row is sent. Then batches are sent, each applied whole or not
//! at all. An import that was interrupted can be resumed (AG-40).

mod allocations;
pub mod batch;
pub mod degrees;
mod faults;
mod job;
mod known_users;
mod notes;
pub mod parse;
mod progress;
mod rows;
mod send;
pub mod standard_sets;
mod table;
mod text;

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_admin::submit::{TOO_LARGE, can_be_previewed};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::REQUEST_KEPT_MS;
use clap::ValueEnum;
use serde_json::json;
use sha2::{Digest, Sha256};

pub use self::job::{Job, folder as jobs_folder};
use self::parse::{Parsed, parse};
pub use self::rows::{EXTERNAL_IDS, PERMISSIONS, users::GROUPS};
pub use self::table::Column;
use self::table::{Fault, Record, Table};
use super::args::{Import, ImportKind, Layout};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::{confirm, write};
use crate::api::Api;
use crate::parse::{parse_encoding, parse_map};
use crate::show;

/// What the trial of an import, or of a change of the cluster's members, has shown.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tried {
    /// The SHA-256 of the file, in hex.
    pub sha256: String,
    /// The digest of its preview; none if the file is too large to be previewed.
    pub digest: Option<String>,
    /// Whether somebody may lose access by it.
    pub takes_access: bool,
    /// The text that must be typed to confirm it: the id of a node.
    pub typed: Option<String>,
}

/// A file and how it is read.
struct Source {
    kind: ImportKind,
    path: PathBuf,
    bytes: Vec<u8>,
    layout: Layout,
}

/// Imports a file, shows what an import would do, or resumes one.
pub(crate) async fn import<A: Api>(
    context: &Context<'_, A>,
    args: &Import,
    dry_run: bool,
    out: &mut Out<'_>,
) -> Result<(Exit, Tried), CliError> {
    let mut tried = Tried { takes_access: true, ..Tried::default() };
    let exit = import_or_try(context, args, dry_run, &mut tried, out).await?;
    Ok((exit, tried))
}

async fn import_or_try<A: Api>(
    context: &Context<'_, A>,
    args: &Import,
    dry_run: bool,
    tried: &mut Tried,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let dry_run = dry_run || args.dry_run;
    match args.resume {
        Some(_) if dry_run => return Err(CliError::Usage(
            "--resume: what is left of an import can't be previewed: import the file anew for that"
                .to_owned(),
        )),
        Some(id) => return resume(context, args, id, out).await,
        None if context.common.request_id.is_some() => {
            return Err(CliError::Usage(
                "--request-id: an import has ids of its own, and goes on by --resume".to_owned(),
            ));
        }
        None => {}
    }
    if !dry_run {
        context.writable()?;
    }
    let path =
        args.file.as_deref().ok_or_else(|| CliError::Usage("no file is named".to_owned()))?;
    maps_fit(parse::columns(args.kind), &word(args.kind), &args.layout)?;
    let source = Source {
        kind: args.kind,
        path: path.to_owned(),
        bytes: bytes(path)?,
        layout: args.layout.clone(),
    };
    if args.errors.as_ref().is_some_and(|errors| are_same(errors, path)) {
        return Err(CliError::Usage(
            "--errors: this is the list itself, and would be overwritten: name another file"
                .to_owned(),
        ));
    }
    tried.sha256 = digest(&source.bytes);
    if args.sha256.as_ref().is_some_and(|sha256| *sha256 != tried.sha256) {
        return Err(CliError::Local(format!(
            "{}: the file has changed since it was tried: try it again",
            path.display()
        )));
    }
    let org = context.org().await?;
    let mut parsed = parse(source.kind, &source.bytes, &source.layout);
    batch::parents_first(&mut parsed.rows, &mut parsed.lines);
    // An earlier import may not have reached every node yet.
    let newest = context.newest().await;
    known_users::resolve(context, &org, &mut parsed, newest).await?;
    let faults = faults::all(context, &org, &mut parsed, source.kind, newest, out).await?;
    if let Some(errors) = &args.errors {
        faults::write(&faults, &source.path, errors, out.json)?;
    }
    if !faults.is_empty() {
        let exit = faults::report(&faults, &source.path, out)?;
        // What a column is called is the cause of many a missing value.
        if let Some(unread) = parsed.notes.unread_columns().filter(|_| !out.json) {
            out.note(&format!(
                "{unread}; `--map OURS=THEIRS` reads one, as `import --help` names ours"
            ))?;
        }
        return Ok(exit);
    }
    let batches = batch::batches(&parsed.rows, &org).map_err(CliError::Local)?;
    if batches.is_empty() && !dry_run {
        return nothing(&source, out);
    }
    let what = &word(source.kind);
    if !out.json {
        for line in parsed.notes.lines(what) {
            out.note(&line)?;
        }
    }
    let commands: Vec<Command> = batches.iter().map(|batch| batch.command.clone()).collect();
    if dry_run {
        return preview(context, &commands, &parsed, what, newest, tried, out).await;
    }
    // Each row is right by itself, but all together may still break a rule, such as AG-26.
    let preview = whole(context, &commands, newest).await?;
    match &preview {
        Some(preview) => {
            match &preview.rejected {
                Some((_, body)) => return write::Refusal(body.clone()).print(out),
                None if args.expect.as_ref().is_some_and(|digest| *digest != preview.digest) => {
                    return Err(CliError::Local("the change or its impact is no longer what the trial has shown: try it again".to_owned()));
                }
                None => confirm::review(context, &commands, preview, true, out).await?,
            }
        }
        None => {
            out.note(TOO_LARGE)?;
            confirm::ask(context, &commands, "whoever loses access by it isn't known", out).await?;
        }
    }
    let job = Job {
        job: context.new_id().await?,
        cluster: Some(context.api.whoami().await?.cluster),
        flags: context.common.flags(),
        proposing: context.proposing.is_some(),
        kind: word(source.kind),
        org,
        file: fs::canonicalize(&source.path).unwrap_or_else(|_| source.path.clone()),
        sha256: tried.sha256.clone(),
        maps: source.layout.maps.iter().map(|m| format!("{}={}", m.ours, m.theirs)).collect(),
        delimiter: source.layout.delimiter.map(char::from),
        encoding: source.layout.encoding.map(|encoding| encoding.name().to_owned()),
        reason: context.common.reason.clone(),
        batches: batches.len(),
        applied: 0,
        attempt: 0,
    };
    let impact = preview.map(|preview| show::impact(&preview.impact));
    send::all(context, job, &batches, &parsed, impact, out).await
}

/// Resumes an import that was interrupted, with the same file, the same batches and the same ids.
async fn resume<A: Api>(
    context: &Context<'_, A>,
    args: &Import,
    id: RequestId,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    context.writable()?;
    let job = Job::load(&send::jobs(context)?, id)?;
    if job.kind != word(args.kind) {
        return Err(CliError::Usage(format!(
            "job {id} imports {}, not {}",
            job.kind,
            word(args.kind)
        )));
    }
    let who = context.api.whoami().await?;
    if let Some(cluster) = job.cluster.as_ref().filter(|cluster| **cluster != who.cluster) {
        return Err(CliError::Usage(format!(
            "job {id} was begun on another cluster, `{cluster}`: choose that one by `--profile` or `--nodes`"
        )));
    }
    if job.proposing != context.proposing.is_some() {
        return Err(CliError::Usage(format!(
            "job {id} was begun otherwise: `{}` goes on with it",
            job.resume()
        )));
    }
    if who.now.is_some_and(|now| now.0.saturating_sub(id.made_at().0) >= REQUEST_KEPT_MS) {
        return Err(CliError::Local(format!(
            "job {id} began more than a day ago, too long to go on: import the file anew; rows that are equal change nothing"
        )));
    }
    let path = args.file.as_deref().unwrap_or(&job.file);
    let bytes = bytes(path)?;
    if digest(&bytes) != job.sha256 {
        return Err(CliError::Local(format!(
            "{}: the file has changed since job {id} began: import it anew; rows that are equal change nothing",
            path.display()
        )));
    }
    let layout = Layout {
        maps: job
            .maps
            .iter()
            .map(|text| parse_map(text))
            .collect::<Result<_, _>>()
            .map_err(|error| CliError::Local(error.to_string()))?,
        delimiter: job.delimiter.and_then(|delimiter| u8::try_from(delimiter).ok()),
        encoding: job
            .encoding
            .as_deref()
            .map(parse_encoding)
            .transpose()
            .map_err(|error| CliError::Local(error.to_string()))?,
    };
    let mut parsed = parse(args.kind, &bytes, &layout);
    batch::parents_first(&mut parsed.rows, &mut parsed.lines);
    known_users::resolve(context, &job.org, &mut parsed, context.newest().await).await?;
    let batches = batch::batches(&parsed.rows, &job.org).map_err(CliError::Local)?;
    if batches.len() != job.batches || !parsed.faults.is_empty() {
        let why = "the file comes to other batches now: some have joined their groups already, or this program is another version";
        return Err(CliError::Local(format!(
            "job {id}: {why}; import the file anew, since rows that are equal change nothing"
        )));
    }
    send::all(context, job, &batches, &parsed, None, out).await
}

/// Previews the whole file, if it fits into one request.
async fn whole<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    newest: Revision,
) -> Result<Option<bailiwick_rpc::api::PreviewReply>, CliError> {
    if !can_be_previewed(commands) {
        return Ok(None);
    }
    write::ask_preview(context, commands, false, newest).await.map(Some)
}

async fn preview<A: Api>(
    context: &Context<'_, A>,
    commands: &[Command],
    parsed: &Parsed,
    what: &str,
    newest: Revision,
    tried: &mut Tried,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let whole = whole(context, commands, newest).await?;
    // Unknown for a file that is too large to be previewed.
    tried.takes_access = whole.as_ref().is_none_or(|reply| reply.impact.takes_access());
    tried.digest = whole.as_ref().map(|reply| reply.digest.clone());
    match whole {
        Some(reply) => write::report_preview(
            &reply,
            out,
            json!({"batches": commands.len(), "notes": parsed.notes.json()}),
        ),
        None => {
            let text = format!("no faults in {} {what}; {}", parsed.notes.keys, TOO_LARGE);
            if out.json {
                out.value(&json!({"outcome": "preview", "message": text, "batches": commands.len(), "notes": parsed.notes.json()}))?;
            } else {
                out.line(&text)?;
                out.line("nothing has been changed")?;
            }
            Ok(Exit::Done)
        }
    }
}

fn nothing(source: &Source, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if out.json {
        out.value(&json!({"outcome": "committed", "changed": false, "batches": 0, "applied": 0}))?;
    } else {
        out.line(&format!("{}: no rows, nothing to do", source.path.display()))?;
    }
    Ok(Exit::Done)
}

fn are_same(one: &Path, other: &Path) -> bool {
    matches!((fs::canonicalize(one), fs::canonicalize(other)), (Ok(one), Ok(other)) if one == other)
}

fn bytes(path: &Path) -> Result<Vec<u8>, CliError> {
    fs::read(path).map_err(|error| CliError::Local(format!("{}: {error}", path.display())))
}

/// The SHA-256 of a file, in hex.
pub(super) fn digest(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Reads a file as a table with the columns of a kind, for uses other than an import. A header or a cell that can't be read
/// is an error.
pub fn table(kind: ImportKind, path: &Path, layout: &Layout) -> Result<Table, CliError> {
    table_of(path, parse::columns(kind), &word(kind), layout)
}

/// Like `table`, with other columns. `what` is the word for such files in messages.
pub fn table_of(
    path: &Path,
    columns: &'static [Column],
    what: &str,
    layout: &Layout,
) -> Result<Table, CliError> {
    maps_fit(columns, what, layout)?;
    let told = |faults: &[Fault]| {
        let told: Vec<String> =
            faults.iter().map(|fault| format!("{}:{fault}", path.display())).collect();
        CliError::Local(told.join("; "))
    };
    let table = table::read(&bytes(path)?, columns, layout).map_err(|faults| told(&faults))?;
    let fault = |record: &Record, (place, why): &(usize, String)| {
        Fault::new(record.line, table.word(*place), why.as_str())
    };
    let faults: Vec<Fault> = table
        .records
        .iter()
        .flat_map(|record| record.spoilt.iter().map(|cell| fault(record, cell)))
        .collect();
    if faults.is_empty() { Ok(table) } else { Err(told(&faults)) }
}

/// Checks that `--map` names known columns, each once.
fn maps_fit(columns: &[Column], what: &str, layout: &Layout) -> Result<(), CliError> {
    for (at, map) in layout.maps.iter().enumerate() {
        if !columns.iter().any(|column| column.name.eq_ignore_ascii_case(&map.ours)) {
            let known: Vec<&str> = columns.iter().map(|column| column.name).collect();
            return Err(CliError::Usage(format!(
                "--map {}={}: {what} have {}",
                map.ours,
                map.theirs,
                known.join(", ")
            )));
        }
        if layout.maps.iter().take(at).any(|other| other.ours == map.ours) {
            return Err(CliError::Usage(format!("--map {}=…: given twice", map.ours)));
        }
    }
    Ok(())
}

/// The name of a kind on the command line, and in messages.
fn word(kind: ImportKind) -> String {
    kind.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}

fn rows_of(parsed: &Parsed) -> String {
    counted(parsed.notes.rows, "row")
}
