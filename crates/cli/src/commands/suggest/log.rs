//! Suggests an access group from logs. They are read here; the cluster, which knows the catalogue,
//! derives the group.

use bailiwick_admin::results::suggest::{DecisionLogSummary, SUGGESTED_NAME, SuggestedGroup};
use bailiwick_admin::suggest::{CallLog, LogFilter, LogReader};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{SUGGEST_CALLS_MAX, SuggestReply, SuggestRequest};
use serde::Serialize;

use super::{Derived, Steps, since};
use crate::args::Suggest;
use crate::context::Context;
use crate::exit::CliError;
use crate::input::{csv_error, read_table_file};
use crate::output::render::{Render, Text};
use crate::output::show;

#[derive(Serialize)]
pub(super) struct View {
    #[serde(flatten)]
    group: SuggestedGroup,
    #[serde(flatten)]
    steps: Steps,
}

pub(super) async fn show(context: &Context<'_>, args: &Suggest) -> Result<View, CliError> {
    let (reply, log) = ask_cluster(context, args).await?;

    let name = args.name.as_deref().unwrap_or(SUGGESTED_NAME);
    let steps = Steps::new(context, args, name, &reply.grants);
    Ok(View { group: SuggestedGroup::new(reply, log), steps })
}

/// Derives the group to create. Fails unless all calls were analysed.
pub(super) async fn derive(context: &Context<'_>, args: &Suggest) -> Result<Derived, CliError> {
    let (reply, CallLog { unasked, decisions, .. }) = ask_cluster(context, args).await?;
    if unasked > 0 {
        return Err(CliError::Local(format!(
            "too many distinct calls ({unasked} over the limit of {SUGGEST_CALLS_MAX}): replace \
             the IDs in the paths with placeholders, or use part of the log"
        )));
    }

    let mut warnings = Vec::from_iter(decisions.iter().flat_map(DecisionLogSummary::warnings));
    if reply.left_total > 0 {
        let left = counted(reply.left_total, "distinct call");
        warnings.push(format!(
            "no access group can permit {left} in the log: omit --create for details"
        ));
    }

    let source = match args.log.as_slice() {
        [log] => log.file_name().unwrap_or(log.as_os_str()).display().to_string(),
        logs => counted(logs.len() as u64, "log"),
    };
    Ok(Derived { grants: reply.grants, description: format!("derived from {source}"), warnings })
}

async fn ask_cluster(
    context: &Context<'_>,
    args: &Suggest,
) -> Result<(SuggestReply, CallLog), CliError> {
    let org = context.org().await?;
    let mut reader = LogReader::new(LogFilter {
        org: org.clone(),
        since: since(context, args).await?,
        includes_denied: args.include_denied,
    });
    for path in &args.log {
        let bytes = read_table_file(path)?;
        reader.add(&bytes, &(&args.layout).into()).map_err(|error| csv_error(path, error))?;
    }
    let mut log = reader.finish().map_err(CliError::Local)?;

    let calls = std::mem::take(&mut log.calls);
    let request = SuggestRequest { org: Some(org), calls, narrow: args.narrow };
    Ok((context.api.call(request).await?, log))
}

impl Render for View {
    fn render(&self, text: &mut Text) {
        let SuggestedGroup {
            grants, covered, left, left_total, different_calls, not_asked, ..
        } = &self.group;
        if !grants.is_empty() {
            text.line("cells:");
            text.lines(
                grants.iter().map(|grant| format!("  {}", show::word(&show::fields(grant)))),
            );
        } else if *covered > 0 {
            text.line(
                "no grants are needed: every call that can be permitted is to an open endpoint",
            );
        } else {
            text.line("no grant would permit any of these calls");
        }
        let all = counted(*different_calls as u64, "distinct call");
        text.line(format!(
            "{all} in the log; the suggested access group permits {}",
            counted(*covered, "call")
        ));
        if *not_asked > 0 {
            text.note(format!(
                "only the {SUGGEST_CALLS_MAX} most frequent distinct calls were analysed; \
                 {not_asked} skipped"
            ));
        }
        if *left_total > 0 {
            text.line("");
            text.line(format!(
                "no access group can permit {}:",
                counted(*left_total, "distinct call")
            ));
            let columns = ["method", "path", "reason", "count"];
            text.table(
                &columns,
                left.iter().map(|call| show::cells(&show::fields(call), &columns)),
            );
            let more = left_total.saturating_sub(left.len() as u64);
            if more > 0 {
                text.line(format!("and {more} more"));
            }
        }
        if !grants.is_empty() {
            self.steps.render(text);
        }
    }

    fn remarks(&self) -> Vec<String> {
        self.group.warnings.clone()
    }
}
