//! Finds all faults of a file before anything is sent: those that the file itself shows, and those that only the cluster can
//! find, such as a zone that doesn't exist.

use std::path::Path;

use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::encode_command;
use serde_json::{Value, json};

use super::batch;
use super::known_users;
use super::parse::{Parsed, Rows, sort};
use super::table::Fault;
use crate::api::Api;
use crate::cli::args::ImportKind;
use crate::cli::context::{Context, no_older};
use crate::cli::exit::{CliError, Exit};
use crate::cli::new_file::NewFile;
use crate::cli::out::{Out, safe, safe_json};

/// Maximum size of the rows in one request, in bytes: a frame has 8 MiB.
const QUESTION_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of faults that are printed; `--errors FILE` and `--json` have all.
const SHOWN_MAX: usize = 1_000;

/// Returns all faults in the order of the file. If the file has faults and the cluster can't be asked, returns only those of
/// the file.
pub(super) async fn all<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    parsed: &mut Parsed,
    kind: ImportKind,
    newest: Revision,
    out: &mut Out<'_>,
) -> Result<Vec<Fault>, CliError> {
    let mut faults = std::mem::take(&mut parsed.faults);
    match of_cluster(context, org, parsed, newest).await {
        Ok(more) => faults.extend(more),
        Err(trouble) if faults.is_empty() => return Err(trouble),
        Err(trouble) => {
            out.note(&format!("the cluster could not be asked about the other rows: {trouble}"))?
        }
    }
    sort(&mut faults, kind);
    Ok(faults)
}

async fn of_cluster<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    parsed: &Parsed,
    newest: Revision,
) -> Result<Vec<Fault>, CliError> {
    let rows = parsed.rows.len();
    if rows == 0 {
        return Ok(Vec::new());
    }
    let whole = parsed.rows.command(org, 0..rows);
    let fits = encode_command(&whole).is_ok_and(|bytes| bytes.len() <= QUESTION_BYTES_MAX);
    let questions = if fits {
        vec![batch::Batch { command: whole, rows: 0..rows }]
    } else {
        batch::batches(&parsed.rows, org).map_err(CliError::Local)?
    };
    let mut faults = Vec::new();
    for question in &questions {
        let ask = async || Ok(context.api.faults(&question.command).await?);
        let (_, found) = no_older(newest, ask, |(revision, _)| *revision).await?;
        for fault in found {
            let row = usize::try_from(fault.row)
                .unwrap_or(usize::MAX)
                .saturating_add(question.rows.start);
            // The parent may be another row of this file, which is faulty itself or was sent in another request.
            let in_file =
                parsed.rows.parent(row).is_some_and(|parent| parsed.keys.contains(parent));
            if !(fault.column == "parent" && in_file && fault.cause.contains("there is no")) {
                let line = parsed.lines.get(row).copied().unwrap_or(0);
                let column = match parsed.rows {
                    Rows::Users(_) => known_users::column(&fault.column).to_owned(),
                    Rows::Endpoints(_)
                    | Rows::Zones(_)
                    | Rows::Concepts(_)
                    | Rows::Stores(_)
                    | Rows::Tills(_)
                    | Rows::Allocations(_) => fault.column,
                };
                let was_removed =
                    column == "email" && fault.code == RejectionCode::IdRetired.as_str();
                let again = if was_removed { ": with a blank `id`, a new one is made" } else { "" };
                faults.push(Fault::new(line, column, fault.cause + again));
            }
        }
    }
    Ok(faults)
}

/// Writes the faults to the file of `--errors`, in place of those of an earlier import. Without faults, the file is empty.
pub(super) fn write(
    faults: &[Fault],
    file: &Path,
    errors: &Path,
    json: bool,
) -> Result<(), CliError> {
    let name = file.display().to_string();
    let mut to = NewFile::create(errors)?;
    for fault in faults {
        let line = if json {
            safe_json(&fault_json(&name, fault))
        } else {
            safe(&format!("{name}:{fault}"))
        };
        to.write(format!("{line}\n").as_bytes())?;
    }
    to.finish()
}

/// Prints the faults as `file:line: column: cause`, and says that nothing was applied.
pub(super) fn report(faults: &[Fault], file: &Path, out: &mut Out<'_>) -> Result<Exit, CliError> {
    out.verdict = Exit::Failed;
    let name = file.display().to_string();
    if out.json {
        let all: Vec<Value> = faults.iter().map(|fault| fault_json(&name, fault)).collect();
        out.value(&json!({
            "outcome": "faulty", "code": "import_faulty", "message": "nothing has been applied",
            "count": all.len(), "faults": all,
        }))?;
        return Ok(Exit::Failed);
    }
    for fault in faults.iter().take(SHOWN_MAX) {
        out.note(&format!("{name}:{fault}"))?;
    }
    if faults.len() > SHOWN_MAX {
        out.note(&format!("and {} more: --errors FILE takes all", faults.len() - SHOWN_MAX))?;
    }
    out.note(&format!("{}: nothing has been applied", counted(faults.len() as u64, "fault")))?;
    Ok(Exit::Failed)
}

fn fault_json(file: &str, fault: &Fault) -> Value {
    json!({"file": file, "line": fault.line, "column": fault.column, "cause": fault.cause})
}
