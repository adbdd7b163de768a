//! The commands that write one line for each audit log entry: `audit export`, and `audit list` with
//! `--follow` or `--from`.

use std::path::Path;
use std::time::Duration;

use bailiwick_admin::export::rows_to_csv;
use bailiwick_admin::results::audit::{AuditLine, AuditRecord};
use bailiwick_rpc::api::{AuditEntry, AuditQuery, FeedStart};
use bailiwick_rpc::call::WhoAmIRequest;

use super::feed::{Feed, Line};
use super::{query, sentences, table_rows};
use crate::args::AuditFilter;
use crate::context::Context;
use crate::escape::safe_json;
use crate::exit::{CliError, Exit};
use crate::output::file_format;
use crate::output::new_file::{self, NewFile};
use crate::output::out::Out;
use crate::output::show;
use crate::reports::watch::{Patience, while_read};
use crate::write::action::Stream;

/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Prints entries, oldest first.
pub(crate) async fn stream(
    context: &Context<'_>,
    args: Stream<'_>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let query = query(context, args.filter, true).await?;
    if let Some(org) = &query.org {
        out.note(&format!(
            "warning: --org {org} omits the cluster's own entries, such as platform credentials, \
             membership changes and restores: remove it to get the complete audit log"
        ))?;
    }
    if let Ok(caller) = context.api.call(WhoAmIRequest::new()).await
        && let Some(org) = caller.org
    {
        out.note(&format!(
            "warning: this credential sees only entries of organisation `{org}`: use an audit \
             credential to get the complete audit log"
        ))?;
    }
    let default = if query.since.is_some() { FeedStart::Oldest } else { FeedStart::Now };
    let object = query.object.clone();
    let mut feed = Feed::new(query, args.from.cloned().unwrap_or(default));
    let mut patience = Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    let (mut left, mut is_caught_up) = (args.limit.unwrap_or(usize::MAX), false);
    while left > 0 && (args.follow || !is_caught_up) {
        let result = while_read(feed.next_page(context.api, left, is_caught_up)).await?;
        let page = if args.follow { patience.hear(result).await? } else { Some(result?) };
        let Some(page) = page else { continue };
        page.notes.iter().try_for_each(|note| out.note(note))?;
        left = left.saturating_sub(page.lines.len());
        is_caught_up = !page.has_more;
        for line in page.lines {
            if out.json {
                note_missing(&line.entry, out)?;
                out.value(&to_json(line))?;
            } else {
                let record = AuditRecord::with_events(&line.entry, &line.events);
                for cells in table_rows(&record, object.as_ref()) {
                    out.line(cells.join("  ").trim_end())?;
                }
            }
        }
        out.flush()?;
    }
    Ok(Exit::Done)
}

/// Writes all entries with all their changes. An existing file is never replaced, because a new
/// node may have fewer entries than an earlier export.
pub(crate) async fn export(
    context: &Context<'_>,
    filter: &AuditFilter,
    text: &str,
    file: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let is_csv = file_format::extension(file, &["jsonl", "csv"])? == Some("csv");
    let query = AuditQuery { text: text.to_owned(), ..query(context, filter, true).await? };
    let object = query.object.clone();
    let mut feed = Feed::new(query, FeedStart::Oldest);

    let mut to = match new_file::named(Some(file)) {
        Some(file) if file.is_file() => {
            return Err(CliError::Local(format!(
                "file {} already exists: choose another name",
                file.display()
            )));
        }
        file => file.map(NewFile::create).transpose()?,
    };
    if is_csv && let Some(to) = &mut to {
        // Without a byte order mark, some spreadsheets assume a legacy encoding.
        to.write("\u{feff}".as_bytes())?;
        to.write(&to_csv(&[sentences::csv_columns().into_iter().map(str::to_owned).collect()])?)?;
    }

    let mut count = 0u64;
    let mut exit = Exit::Done;
    let mut has_more = true;
    while has_more {
        let page = feed.next_page(context.api, usize::MAX, false).await?;
        page.notes.iter().try_for_each(|note| out.note(note))?;
        has_more = page.has_more;
        count += page.lines.len() as u64;
        for line in &page.lines {
            if note_missing(&line.entry, out)? {
                exit = Exit::Failed;
            }
        }

        let bytes = if is_csv {
            let record = |line: &Line| AuditRecord::with_events(&line.entry, &line.events);
            let records = Vec::from_iter(page.lines.iter().map(record));
            to_csv(&sentences::csv_rows(context.api, &records, object.as_ref()).await?)?
        } else {
            let lines = page.lines.into_iter().map(|line| safe_json(&to_json(line)) + "\n");
            lines.collect::<String>().into_bytes()
        };
        match &mut to {
            Some(to) => to.write(&bytes)?,
            None => out.raw(&bytes)?,
        }
    }
    if let Some(to) = to {
        to.finish()?;
        out.note(&format!(
            "wrote {count} {} to {}",
            if count == 1 { "entry" } else { "entries" },
            file.display()
        ))?;
    }
    if context.sees_a_part().await {
        out.note(
            "the export contains only what you are permitted to see: ask an owner for a complete \
             export",
        )?;
    }
    Ok(exit)
}

fn to_csv(rows: &[Vec<String>]) -> Result<Vec<u8>, CliError> {
    rows_to_csv(rows).map_err(|error| CliError::Local(error.to_string()))
}

fn to_json(Line { entry, receipt, hash, events }: Line) -> serde_json::Value {
    show::fields(&AuditLine {
        record: AuditRecord::with_events(&entry, &events),
        receipt: Some(receipt),
        hash,
    })
}

/// Prints a note if an entry is incomplete, and returns whether it is.
fn note_missing(entry: &AuditEntry, out: &mut Out<'_>) -> Result<bool, CliError> {
    let (revision, total) = (entry.revision, entry.changes_total);
    let missing = total.saturating_sub(entry.changes.len() as u64);
    if missing > 0 {
        out.note(&format!(
            "entry {revision} exceeds the response size limit: {missing} of its {total} changes \
             are omitted"
        ))?;
    }
    Ok(missing > 0)
}
