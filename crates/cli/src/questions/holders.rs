//! The `who-can` command: everyone who may do something anywhere within a place. All pages are read
//! at one revision.

use std::path::{Path, PathBuf};

use bailiwick_admin::export::CsvError;
use bailiwick_admin::results::holders::{GrantRow, PermittedSubject, WhoCanReport};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{CheckContext, HoldersReply, HoldersRequest};
use bailiwick_rpc::call::HiddenHoldersRequest;
use serde::Serialize;

use crate::api::{Api, CallError};
use crate::args::WhoCan;
use crate::context::Context;
use crate::escape::safe_json;
use crate::exit::CliError;
use crate::output::file_format::{self, CSV};
use crate::output::new_file::{self, NewFile};
use crate::output::render::{Block, Render, Text};
use crate::output::show;
use crate::questions::check::action_and_resource;

const COLUMNS: [&str; 6] = ["subject", "name", "place", "through", "until", "obligations"];

/// The result of `who-can`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum WhoCanView {
    Table(WhoCanReport),
    Csv {
        #[serde(skip)]
        csv: String,
        #[serde(flatten)]
        report: WhoCanReport,
    },
    Saved {
        file: PathBuf,
        subjects: usize,
        #[serde(skip)]
        report: WhoCanReport,
    },
}

/// Finds the subjects that may do something.
pub(crate) async fn who_can(context: &Context<'_>, args: &WhoCan) -> Result<WhoCanView, CliError> {
    let json = context.common.json;
    let saves_json = file_format::is_json(args.out.as_deref(), json, CSV)?;
    let report = read(context, args).await?;
    if let Some(file) = new_file::named(args.out.as_deref()) {
        save(file, saves_json.then_some(&report), report.to_csv())?;
        let subjects = report.rows.len();
        return Ok(WhoCanView::Saved { file: file.to_owned(), subjects, report });
    }
    if args.csv || args.out.is_some() {
        return Ok(WhoCanView::Csv { csv: csv_text(report.to_csv())?, report });
    }
    Ok(WhoCanView::Table(report))
}

/// The request for the first page.
pub(crate) async fn request(
    context: &Context<'_>,
    args: &WhoCan,
) -> Result<HoldersRequest, CliError> {
    let access = super::words::access(context, &args.asked).await?;
    let (action, resource) = action_and_resource(context, &access).await?;
    Ok(HoldersRequest {
        org: Some(context.org().await?),
        action,
        resource,
        context: CheckContext { place: access.place, ..CheckContext::default() },
        kind: args.kind.map(|kind| kind.word().to_owned()),
        at: context.at(),
        ..HoldersRequest::default()
    })
}

async fn read(context: &Context<'_>, args: &WhoCan) -> Result<WhoCanReport, CliError> {
    let request = request(context, args).await?;
    let limit = args.limit.unwrap_or(usize::MAX);
    let mut found = read_pages(context.api, request.clone(), limit).await?;
    let more = found.next.is_some() || found.rows.len() > limit;
    found.rows.truncate(limit);
    let hidden = count_hidden(context.api, request, &found).await?;

    let mut report = WhoCanReport::from(found);
    hidden.into_iter().for_each(|users| report.set_hidden_users(users));
    Ok(WhoCanReport {
        more,
        complete: !more && report.caveats.is_empty(),
        as_of: context.common.pinned_time().map(Into::into),
        ..report
    })
}

/// Reads the first page, and further ones until there are `limit` subjects.
async fn read_pages(
    api: &dyn Api,
    request: HoldersRequest,
    limit: usize,
) -> Result<HoldersReply, CallError> {
    let mut found = api.call(HoldersRequest { max: limit.max(1), ..request.clone() }).await?;
    while found.next.is_some() && found.rows.len() < limit {
        let (cursor, max) = (found.next.clone(), limit - found.rows.len());
        let reply = api.call(HoldersRequest { cursor, max, ..request.clone() }).await?;
        found.rows.extend(reply.rows);
        found.next = reply.next;
    }
    Ok(found)
}

pub(crate) fn csv_text(csv: Result<Vec<u8>, CsvError>) -> Result<String, CliError> {
    let csv = csv.map_err(|error| CliError::Local(error.to_string()))?;
    Ok(String::from_utf8_lossy(&csv).into_owned())
}

/// Writes a report as JSON if that is given, and otherwise as CSV.
pub(crate) fn save(
    path: &Path,
    json: Option<&impl Serialize>,
    csv: Result<Vec<u8>, CsvError>,
) -> Result<(), CliError> {
    let content = match json {
        Some(report) => safe_json(&show::fields(report)) + "\n",
        None => csv_text(csv)?,
    };
    let mut file = NewFile::create(path)?;
    if json.is_none() && !content.is_ascii() {
        // Without a byte order mark, some spreadsheets assume a legacy encoding.
        file.write("\u{feff}".as_bytes())?;
    }
    file.write(content.as_bytes())?;
    file.finish()
}

impl Render for WhoCanView {
    fn render(&self, text: &mut Text) {
        match self {
            Self::Table(report) => {
                render_table(report, text);
                // These are part of the result, so that a redirected list still has them.
                text.lines(report.caveats.iter().map(|caveat| format!("incomplete: {caveat}")));
                if let Some(note) = limit_note(report) {
                    text.note(note);
                }
            }
            Self::Csv { csv, report } => {
                text.blocks.push(Block::Raw(csv.clone()));
                for note in report.caveats.iter().cloned().chain(limit_note(report)) {
                    text.note(note);
                }
            }
            Self::Saved { file, subjects, report } => {
                let wrote = format!(
                    "wrote {} at revision {} to {}",
                    counted(*subjects as u64, "subject"),
                    report.revision,
                    file.display()
                );
                let notes = report.caveats.iter().cloned().chain(limit_note(report));
                text.note(std::iter::once(wrote).chain(notes).collect::<Vec<_>>().join("; "));
            }
        }
    }
}

/// Adds the table, without the columns that are empty in every row.
fn render_table(report: &WhoCanReport, text: &mut Text) {
    if report.rows.is_empty() {
        if !report.more {
            text.note("no subjects are permitted");
        }
        return;
    }
    let mut rows: Vec<[String; 6]> =
        report.rows.iter().flat_map(PermittedSubject::grant_rows).map(cells).collect();
    // The kinds of subject keep their order.
    let kind = |[subject, ..]: &[String; 6]| subject.split(':').next().map(str::to_owned);
    for of_kind in rows.chunk_by_mut(|one, other| kind(one) == kind(other)) {
        of_kind.sort_by_cached_key(|[subject, ..]| bailiwick_policy::name::sort_key(subject));
    }

    let is_used =
        |at: usize| rows.iter().any(|row| row.get(at).is_some_and(|cell| !cell.is_empty()));
    let used: Vec<usize> = (0..COLUMNS.len()).filter(|at| is_used(*at)).collect();
    let header: Vec<&str> = used.iter().filter_map(|at| COLUMNS.get(*at).copied()).collect();
    let select = |row: &[String; 6]| used.iter().filter_map(|at| row.get(*at).cloned()).collect();
    text.table(&header, rows.iter().map(select));
}

fn cells(row: GrantRow<'_>) -> [String; 6] {
    let places: Vec<&str> = row.places.iter().map(|place| place.id.as_str()).collect();
    [
        row.subject.subject.clone(),
        row.subject.name.clone(),
        places.join(", "),
        row.through.clone(),
        row.until.map(|until| until.to_string()).unwrap_or_default(),
        row.obligations.join(", "),
    ]
}

/// The number of users that a first page omits. `None` if it omits none, or no node can tell.
pub async fn count_hidden(
    api: &dyn Api,
    request: HoldersRequest,
    found: &HoldersReply,
) -> Result<Option<u64>, CallError> {
    if !found.visible_only || request.cursor.is_some() {
        return Ok(None);
    }

    api.call(HiddenHoldersRequest::new(request)).await.map(Some)
}

fn limit_note(report: &WhoCanReport) -> Option<String> {
    if !report.more {
        return None;
    }
    let shown = match report.totals.values().sum::<u64>() {
        0 => "more rows are available".to_owned(),
        total => format!("showing {} of {total}", report.rows.len()),
    };
    Some(format!("{shown}: raise or omit --limit"))
}
