//! `who-can --during`: everyone who could do something at any time in a period.

use std::ops::Range;
use std::path::PathBuf;

use bailiwick_admin::results::tenures::{TenureChange, TenureReport, TenureRow};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::HoldersRequest;
use bailiwick_rpc::call::{TenuresReply, TenuresRequest};
use serde::Serialize;

use crate::api::{Api, CallError};
use crate::args::WhoCan;
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::CliError;
use crate::output::file_format::{self, CSV};
use crate::output::new_file;
use crate::output::render::{Block, Render, Text};
use crate::questions::holders;
use crate::time::{is_local, parse_period};

const COLUMNS: [&str; 8] =
    ["subject", "name", "place", "through", "from", "granted_by", "until", "ended_by"];

/// The result of `who-can --during`.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum TenuresView {
    Listed {
        #[serde(skip)]
        csv: Option<String>,
        #[serde(flatten)]
        report: TenureReport,
    },
    Saved {
        file: PathBuf,
        rows: usize,
        more: bool,
    },
}

pub(crate) async fn who_could(
    context: &Context<'_>,
    args: &WhoCan,
) -> Result<TenuresView, CliError> {
    let request = holders::request(context, args).await?;
    let during = args.during.as_deref().unwrap_or_default();
    let now = context.now().await?;
    let period = if is_local(during) {
        let zones = Concerned::at_flag(request.context.place.as_deref()).zones(context).await?;
        zones.resolve(during, |zone| parse_period(during, now, Some(zone)))
    } else {
        parse_period(during, now, None)
    };
    let period = period.map_err(|error| CliError::Usage(format!("--during: {error}")))?;

    let limit = args.limit.unwrap_or(usize::MAX);
    let mut report =
        TenureReport::new(period.clone(), read(context.api, request, period, limit).await?);
    report.more |= report.rows.len() > limit;
    report.rows.truncate(limit);
    if let Some(file) = new_file::named(args.out.as_deref()) {
        let is_json = file_format::is_json(Some(file), context.common.json, CSV)?;
        holders::save(file, is_json.then_some(&report), report.to_csv())?;
        return Ok(TenuresView::Saved {
            file: file.to_owned(),
            rows: report.rows.len(),
            more: report.more,
        });
    }
    let csv = (args.csv || args.out.is_some()).then(|| holders::csv_text(report.to_csv()));
    Ok(TenuresView::Listed { csv: csv.transpose()?, report })
}

/// Reads pages until there are at least `limit` rows.
pub async fn read(
    api: &dyn Api,
    holders: HoldersRequest,
    period: Range<Tick>,
    limit: usize,
) -> Result<TenuresReply, CallError> {
    let page = |cursor, max| {
        api.call(TenuresRequest::new(
            HoldersRequest { cursor, max, ..holders.clone() },
            period.start,
            period.end,
        ))
    };
    let mut all = page(None, limit.max(1)).await?;
    while all.next.is_some() && all.rows.len() < limit {
        let reply = page(all.next.take(), limit - all.rows.len()).await?;
        all.rows.extend(reply.rows);
        all.next = reply.next;
    }
    Ok(all)
}

impl Render for TenuresView {
    fn render(&self, text: &mut Text) {
        let more = match self {
            Self::Listed { csv: Some(csv), report } => {
                text.blocks.push(Block::Raw(csv.clone()));
                report.more
            }
            Self::Listed { csv: None, report } => {
                if !report.rows.is_empty() {
                    text.table(&COLUMNS, report.rows.iter().map(cells));
                } else if !report.more {
                    text.note("no subjects were permitted");
                }
                text.note(format!("period: {} to {}", report.from, report.until));
                report.more
            }
            Self::Saved { file, rows, more } => {
                text.note(format!("wrote {} to {}", counted(*rows as u64, "row"), file.display()));
                *more
            }
        };
        if more {
            text.note("more rows are available: raise or omit --limit");
        }
    }
}

fn cells(row: &TenureRow) -> Vec<String> {
    let change =
        |it: &TenureChange| [it.time.to_string(), format!("{} (r{})", it.author(), it.revision)];
    let granted = row.granted.as_ref().map_or(["earlier".to_owned(), String::new()], change);
    let ended = row.ended.as_ref().map(change).unwrap_or_default();
    let grant = [row.subject.clone(), row.name.clone(), row.place.clone(), row.source()];
    grant.into_iter().chain(granted).chain(ended).collect()
}
