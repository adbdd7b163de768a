//! Suggests an access group from a log of calls (AG-33). The log is read here; the cluster, which
//! knows the catalogue, derives the group.

use bailiwick_admin::results::suggest::SuggestedGroup;
use bailiwick_admin::suggest::{CallLog, read_log};
use bailiwick_policy::access::Grant;
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{SUGGEST_CALLS_MAX, SuggestReply, SuggestRequest};
use serde::Serialize;

use crate::args::Suggest;
use crate::context::Context;
use crate::exit::CliError;
use crate::grammar::to_words::{cell_words, quoted};
use crate::input::{build, csv_error, read_table_file};
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::write::action::{Action, Plan};

/// The name of the group in the printed command, if none is given.
const NAME: &str = "Suggested";

/// The cluster's suggestion, and the numbers of calls it is based on.
struct Suggested {
    reply: SuggestReply,
    /// The number of different calls in the log.
    different: usize,
    /// The number of these calls that were left out because there were too many.
    unasked: usize,
}

/// A suggested group, and the command line that creates it.
#[derive(Serialize)]
struct SuggestionView {
    #[serde(flatten)]
    group: SuggestedGroup,
    command: String,
}

pub(crate) fn action<'a>(context: &'a Context<'_>, args: &'a Suggest) -> Action<'a> {
    match args {
        Suggest { create: true, name: Some(name), .. } => Action::plan(create(context, args, name)),
        Suggest { name, .. } => Action::query(async {
            let Suggested { reply, different, unasked } = ask_cluster(context, args).await?;
            let name = name.as_deref().unwrap_or(NAME);
            let command = create_command(&context.common.target_flags(), name, &reply.grants);
            Ok(SuggestionView { group: SuggestedGroup::new(reply, different, unasked), command })
        }),
    }
}

/// Builds the command that creates the group, and warns of calls that it won't permit.
async fn create(context: &Context<'_>, args: &Suggest, name: &str) -> Result<Plan, CliError> {
    let Suggest { log, .. } = args;
    let Suggested { reply, unasked, .. } = ask_cluster(context, args).await?;
    if unasked > 0 {
        let message = format!(
            "{}: too many distinct calls ({unasked} over the limit of {SUGGEST_CALLS_MAX}): \
             replace the IDs in the paths with placeholders, or use part of the log",
            log.display()
        );
        return Err(CliError::Local(message));
    }
    if reply.grants.is_empty() {
        return Err(CliError::Local(format!(
            "{}: nothing to create: no call in the log needs a grant that an access group can \
             provide",
            log.display()
        )));
    }
    let mut warnings = Vec::new();
    if reply.left_total > 0 {
        let left = counted(reply.left_total, "distinct call");
        warnings.push(format!(
            "no access group can permit {left} in the log: omit --create for details"
        ));
    }
    let description =
        format!("derived from {}", log.file_name().unwrap_or(log.as_os_str()).display());
    let command = Command::CreateGroup {
        org: context.org().await?,
        name: build::value("--name", name)?,
        description: build::description(&description)?,
        grants: reply.grants,
    };
    Ok(Plan { commands: vec![command], warnings, reads: Vec::new() })
}

async fn ask_cluster(context: &Context<'_>, args: &Suggest) -> Result<Suggested, CliError> {
    let Suggest { log, layout, narrow, .. } = args;
    let CallLog { calls, different, unasked } =
        read_log(&read_table_file(log)?, &layout.into()).map_err(|error| csv_error(log, error))?;
    let reply = context
        .api
        .call(SuggestRequest { org: Some(context.org().await?), calls, narrow: *narrow })
        .await?;
    Ok(Suggested { reply, different, unasked })
}

impl Render for SuggestionView {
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
            text.line("");
            text.line("to create the access group, run:");
            text.line(format!("  {}", self.command));
        }
    }
}

/// The command line that creates the group. `again` has the flags that lead to the same cluster and
/// org.
fn create_command(again: &str, name: &str, grants: &[Grant]) -> String {
    let words: Vec<String> =
        std::iter::once(name.to_owned()).chain(grants.iter().flat_map(cell_words)).collect();
    format!("bailiwick {again}access-group create {}", quoted(words.iter().map(String::as_str)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_leads_to_the_same_cluster() {
        assert_eq!(
            create_command("--dev --org acme ", "Kiosk", &[]),
            "bailiwick --dev --org acme access-group create Kiosk"
        );
    }
}
