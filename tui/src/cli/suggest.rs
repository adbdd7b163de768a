//! Suggests an access group from a log of calls (AG-33). The log is read here; the cluster, which knows the catalogue,
//! derives the group.

use std::collections::BTreeMap;

use bailiwick_admin::import::Column;
use bailiwick_policy::access::Grant;
use bailiwick_policy::command::Command;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{SUGGEST_CALLS_MAX, SuggestReply, SuggestRequest};
use serde_json::{Value, json};

use super::args::SuggestVerb;
use super::build;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::input::read_table;
use super::out::Out;
use super::to_words::{cell_words, quoted};
use crate::api::Api;
use crate::show;

/// The columns of a log.
const COLUMNS: &[Column] =
    &[Column::required("method"), Column::required("path"), Column::numeric("count")];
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

/// Prints a group that permits every call of a log.
pub(crate) async fn access_group<A: Api>(
    context: &Context<'_, A>,
    verb: &SuggestVerb,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let SuggestVerb::AccessGroup { name, .. } = verb;
    let suggested = ask_cluster(context, verb).await?;
    report(&suggested, name.as_deref().unwrap_or(NAME), out)
}

/// The command that creates the group, if `--create` is given. Warns of calls that the group won't permit.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    verb: &SuggestVerb,
    warnings: &mut Vec<String>,
) -> Result<Option<Vec<Command>>, CliError> {
    let SuggestVerb::AccessGroup { log, name, create, .. } = verb;
    let (true, Some(name)) = (*create, name) else { return Ok(None) };
    let Suggested { reply, unasked, .. } = ask_cluster(context, verb).await?;
    if unasked > 0 {
        let message = format!(
            "{}: {unasked} of its different calls would be left out, since {SUGGEST_CALLS_MAX} is the most: give their paths without ids, or a part of the log",
            log.display()
        );
        return Err(CliError::Local(message));
    }
    if reply.grants.is_empty() {
        return Err(CliError::Local(format!(
            "{}: no call of it needs a grant that could be given: nothing to create",
            log.display()
        )));
    }
    if reply.left_total > 0 {
        let left = counted(reply.left_total, "different call");
        warnings.push(format!(
            "no group can permit {left} of the log: leave out --create to see which"
        ));
    }
    let description =
        format!("derived from {}", log.file_name().unwrap_or(log.as_os_str()).display());
    Ok(Some(vec![Command::CreateGroup {
        org: context.org().await?,
        name: build::value("--name", name)?,
        description: build::description(&description)?,
        grants: reply.grants,
    }]))
}

async fn ask_cluster<A: Api>(
    context: &Context<'_, A>,
    verb: &SuggestVerb,
) -> Result<Suggested, CliError> {
    let SuggestVerb::AccessGroup { log, layout, narrow, .. } = verb;
    let table = read_table(log, COLUMNS, "logs", layout)?;
    let mut counts: BTreeMap<(String, String), u64> = BTreeMap::new();
    for record in &table.records {
        let cell = |column: &str| table.cell(record, column);
        let count = match cell("count") {
            "" => 1,
            text => text.parse().map_err(|_| {
                CliError::Local(format!(
                    "{}:{}: count: `{text}` is no whole number",
                    log.display(),
                    record.line
                ))
            })?,
        };
        // The query string plays no part in a decision.
        let path = cell("path").split('?').next().unwrap_or_default().to_owned();
        let sum: &mut u64 = counts.entry((cell("method").to_ascii_uppercase(), path)).or_default();
        *sum = sum.saturating_add(count);
    }
    let mut calls: Vec<(String, String, u64)> =
        counts.into_iter().map(|((method, path), count)| (method, path, count)).collect();
    let different = calls.len();
    if different > SUGGEST_CALLS_MAX {
        calls.sort_by(|a, b| b.2.cmp(&a.2).then_with(|| a.cmp(b)));
        calls.truncate(SUGGEST_CALLS_MAX);
    }
    let unasked = different - calls.len();
    let reply = context
        .api
        .suggest(SuggestRequest { org: Some(context.org().await?), calls, narrow: *narrow })
        .await?;
    Ok(Suggested { reply, different, unasked })
}

fn report(suggested: &Suggested, name: &str, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let Suggested { reply, different, unasked } = suggested;
    let command = create_command(&out.again, name, &reply.grants);
    if out.json {
        let left: Vec<Value> =
            reply.left.iter().map(|(method, path, reason, count)| json!({"method": method, "path": path, "reason": reason, "count": count})).collect();
        out.value(&json!({
            "grants": reply.grants.iter().map(show::grant).collect::<Vec<_>>(), "covered": reply.covered, "left": left,
            "left_total": reply.left_total, "different_calls": different, "not_asked": unasked, "command": command,
            "revision": reply.revision,
        }))?;
        return Ok(Exit::Done);
    }
    if reply.grants.is_empty() {
        out.line(if reply.covered > 0 {
            "no cell is needed: the calls that can pass are open to all"
        } else {
            "no cell would let any of these calls pass"
        })?;
    } else {
        out.line("cells:")?;
        out.lines(
            reply.grants.iter().map(|grant| format!("  {}", show::word(&show::grant(grant)))),
        )?;
    }
    let all = counted(*different as u64, "different call");
    out.line(&format!("{all} in the log; the group permits {}", counted(reply.covered, "call")))?;
    if *unasked > 0 {
        out.note(&format!("of the different calls, the {unasked} least frequent were not looked at: at most {SUGGEST_CALLS_MAX} can be"))?;
    }
    if reply.left_total > 0 {
        out.line("")?;
        out.line(&format!("no group can permit {}:", counted(reply.left_total, "different call")))?;
        let cells: Vec<Vec<String>> = reply
            .left
            .iter()
            .map(|(method, path, reason, count)| {
                vec![method.clone(), path.clone(), reason.clone(), count.to_string()]
            })
            .collect();
        out.table(&["method", "path", "reason", "count"], &cells)?;
        let more = reply.left_total.saturating_sub(reply.left.len() as u64);
        if more > 0 {
            out.line(&format!("and {more} more"))?;
        }
    }
    if !reply.grants.is_empty() {
        out.line("")?;
        out.line("to create it:")?;
        out.line(&format!("  {command}"))?;
    }
    Ok(Exit::Done)
}

/// The command line that creates the group. `again` has the flags that lead to the same cluster and org.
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
