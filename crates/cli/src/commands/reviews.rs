//! The `review` commands: access reviews.

mod render;

use std::path::PathBuf;

use bailiwick_admin::results::reviews::{ReviewList, ReviewReport};
use bailiwick_admin::reviews::{self, Batched};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ReviewId;
use bailiwick_policy::report::reviews::{ItemFilter, Target};
use bailiwick_policy::review::{ReviewCommand, Verdict};
use bailiwick_rpc::api::{At, ReviewReply, ReviewRequest, ReviewsRequest};
use serde::Serialize;

use crate::api::CallError;
use crate::args::{Breakdown, DecideRights, Destination, ReviewVerb, RightsFlags, ShowReview};
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::escape::safe_json;
use crate::exit::CliError;
use crate::input::build;
use crate::output::file_format::{self, DELIMITED};
use crate::output::new_file::{self, NewFile};
use crate::output::show;
use crate::write::action::{Action, Plan};

/// The result of `review show`.
#[derive(Serialize)]
struct ReviewView {
    #[serde(flatten)]
    report: ReviewReport,
    #[serde(skip)]
    by: Option<Breakdown>,
}

/// The result of `review export`.
#[derive(Serialize)]
#[serde(untagged)]
enum ReviewExport {
    Printed {
        #[serde(skip)]
        csv: String,
        #[serde(flatten)]
        report: ReviewReport,
    },
    Saved {
        file: PathBuf,
        rights: usize,
        #[serde(skip)]
        report: ReviewReport,
    },
}

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a ReviewVerb) -> Action<'a> {
    match verb {
        ReviewVerb::Create { id, place, name, due } => Action::command(async move {
            let place = context.names().place(place).await?;
            let concerned = Concerned::at(std::slice::from_ref(&place));
            // The due date changes nobody's access, so stores in several time zones may share it.
            let due = due.as_ref().map(|due| due.or_in_utc());
            let due = context.instant("--due", due.as_ref(), &concerned).await?;
            let id = id.clone();
            let name = name.clone();
            Ok(ReviewCommand::Create { id, name, place, due }.into_command(&context.org().await?))
        }),
        ReviewVerb::List => Action::query(list(context)),
        ReviewVerb::Show(args) => Action::query(show_review(context, args)),
        ReviewVerb::Confirm(args) => Action::plan(decide(context, args, Verdict::Confirmed)),
        ReviewVerb::Revoke(args) => Action::plan(decide(context, args, Verdict::Revoked)),
        ReviewVerb::Close { id } => Action::commands(close(context, id)),
        ReviewVerb::Export { id, to } => Action::query(export(context, id, to)),
        ReviewVerb::Remove { id } => Action::commands(delete(context, id)),
    }
}

async fn list(context: &Context<'_>) -> Result<ReviewList, CliError> {
    let request = ReviewsRequest { org: Some(context.org().await?), at: context.at() };
    Ok(context.api.call(request).await?.into())
}

async fn show_review(context: &Context<'_>, args: &ShowReview) -> Result<ReviewView, CliError> {
    let filter = ItemFilter { status: args.decision, ..item_filter(context, &args.rights).await? };
    let limit = if args.by.is_some() { 0 } else { args.limit.unwrap_or(usize::MAX) };
    let mut report =
        ReviewReport::from(read(context, &args.id, filter, limit, context.at()).await?);
    report.more |= report.rights.len() > limit;
    report.rights.truncate(limit);
    Ok(ReviewView { report, by: args.by })
}

async fn item_filter(context: &Context<'_>, flags: &RightsFlags) -> Result<ItemFilter, CliError> {
    let parts = flags.targets.iter().map(|text| match text.split_once('/') {
        Some((user, right)) => (user, Some(right)),
        None => (text.as_str(), None),
    });
    let (users, rights): (Vec<&str>, Vec<Option<&str>>) = parts.unzip();

    let mut targets = Vec::new();
    for (user, right) in context.names().users(users).await?.into_iter().zip(rights) {
        targets.push(Target { user, right: build::optional("RIGHT", right)? });
    }

    Ok(ItemFilter {
        targets,
        right: flags.right.clone(),
        status: None,
        text: flags.text.as_deref().unwrap_or_default().trim().to_owned(),
        unused_days: flags.unused,
    })
}

async fn decide(
    context: &Context<'_>,
    args: &DecideRights,
    verdict: Verdict,
) -> Result<Plan, CliError> {
    let id = &args.id;
    let filter = item_filter(context, &args.rights).await?;
    if filter == ItemFilter::default() && !args.all {
        return Err(CliError::Usage(
            "no rights specified: name users, or pass --right, --text, --unused or --all"
                .to_owned(),
        ));
    }
    let selected = read(context, id, filter.clone(), usize::MAX, context.at_for_change()).await?;
    let (org, comment) = (context.org().await?, args.comment.as_deref());
    let Batched { commands, warnings } =
        reviews::decide(&org, id, verdict, &filter, &selected, comment)
            .map_err(|error| CallError::new(error.rejection_code(), error.to_string()))?;
    if commands.is_empty() {
        let mut parts = vec![format!("no undecided rights in review `{id}` match")];
        if filter.unused_days.is_some() {
            parts.extend(render::usage_note(&selected.into()));
        }
        return Err(CliError::Local(parts.join("; ")));
    }
    Ok(Plan { warnings, ..Plan::from(commands) })
}

async fn close(context: &Context<'_>, id: &ReviewId) -> Result<Vec<Command>, CliError> {
    let at = context.at_for_change();
    let all = read(context, id, ItemFilter::default(), usize::MAX, at).await?;
    Ok(reviews::close(&context.org().await?, id, &all.page.items))
}

async fn delete(context: &Context<'_>, id: &ReviewId) -> Result<Vec<Command>, CliError> {
    let first = read(context, id, ItemFilter::default(), 0, context.at_for_change()).await?;
    Ok(reviews::delete(&context.org().await?, id, &first))
}

async fn export(
    context: &Context<'_>,
    id: &ReviewId,
    to: &Destination,
) -> Result<ReviewExport, CliError> {
    // A report that is exported right after the closing must include it.
    let at = context.at_for_change();
    let report =
        ReviewReport::from(read(context, id, ItemFilter::default(), usize::MAX, at).await?);
    let csv = report.to_csv(file_format::delimiter(to.file.as_deref(), to.delimiter));
    let csv = csv.map_err(|error| CliError::Local(error.to_string()))?;
    let Some(path) = new_file::named(to.file.as_deref()) else {
        return Ok(ReviewExport::Printed {
            csv: String::from_utf8_lossy(&csv).into_owned(),
            report,
        });
    };
    let is_json = file_format::is_json(Some(path), context.common.json, DELIMITED)?;
    let mut file = NewFile::create(path)?;
    if is_json {
        file.write((safe_json(&show::fields(&report)) + "\n").as_bytes())?;
    } else {
        if !csv.is_ascii() {
            // Without a byte order mark, some spreadsheets assume a legacy encoding.
            file.write("\u{feff}".as_bytes())?;
        }
        file.write(&csv)?;
    }
    file.finish()?;
    Ok(ReviewExport::Saved { file: path.to_owned(), rights: report.rights.len(), report })
}

async fn read(
    context: &Context<'_>,
    id: &ReviewId,
    filter: ItemFilter,
    limit: usize,
    at: At,
) -> Result<ReviewReply, CliError> {
    let first = ReviewRequest::new(Some(context.org().await?), id.clone(), at);
    let request = ReviewRequest { filter, ..first };
    Ok(reviews::read(|request| context.api.call(request), request, limit).await?)
}
