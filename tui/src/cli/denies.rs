//! Prints denied calls: what the nodes have refused lately, or would have refused if the group didn't only observe.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::ids::Tick;
use bailiwick_rpc::api::{DENIES_MAX, DeniesReply, DeniesRequest, DenyRow};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::args::Denies;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::watch;
use crate::api::Api;
use crate::time::moment;

/// How often the nodes are asked again.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

const COLUMNS: [&str; 7] = ["last", "count", "subject", "method", "path", "reason", "first"];

type Key = (String, String, String, String, bool);

/// What each node has told. A row can only come again from a node that had a part in the last answer with that row.
#[derive(Default)]
struct Told(BTreeMap<u64, Heard>);

/// What one node has told.
#[derive(Default)]
struct Heard {
    /// The rows of the last answer that the node had a part in, with the time when each call was last denied.
    rows: Arc<BTreeMap<Key, Tick>>,
    /// The oldest time in a full answer. Older rows were told before, or there was no room for them.
    full_from: Tick,
}

impl Told {
    /// Whether a row of an answer was told before, and hasn't grown since.
    fn has(&self, row: &DenyRow, answered_by: &[u64]) -> bool {
        let key = key(row);
        let is_older =
            |node: &u64| self.0.get(node).is_some_and(|heard| row.last <= heard.full_from);
        self.0.values().any(|heard| heard.rows.get(&key).is_some_and(|last| *last >= row.last))
            || answered_by.iter().all(is_older)
    }

    /// Remembers an answer.
    fn add(&mut self, reply: &DeniesReply) {
        let rows: Arc<BTreeMap<Key, Tick>> =
            Arc::new(reply.rows.iter().map(|row| (key(row), row.last)).collect());
        let full_from =
            reply.rows.get(DENIES_MAX - 1).map(|oldest| oldest.last).unwrap_or_default();
        for node in &reply.answered_by {
            let heard = self.0.entry(*node).or_default();
            *heard = Heard { rows: rows.clone(), full_from: heard.full_from.max(full_from) };
        }
    }
}

/// Prints the denied calls, and new ones as they come if asked to.
pub(crate) async fn denies<A: Api>(
    context: &Context<'_, A>,
    args: &Denies,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let observed = if args.observed { Some(true) } else { args.denied.then_some(false) };
    let request = |max: usize| DeniesRequest {
        org: context.org.clone(),
        text: args.text.clone(),
        max,
        observed,
    };
    let wanted = |row: &DenyRow| if row.observed { !args.denied } else { !args.observed };
    if !args.follow {
        let mut reply = context.api.denies(request(args.limit)).await?;
        // A node of an earlier version doesn't know this part of the question.
        reply.rows.retain(wanted);
        return report(&reply, out);
    }
    let mut patience = watch::Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    let (mut told, mut silent, mut is_first) = (Told::default(), Vec::<u64>::new(), true);
    loop {
        if let Some(reply) = patience.hear(context.api.denies(request(DENIES_MAX)).await).await? {
            if silent != reply.silent {
                out.note(&silence(&reply.silent))?;
                silent.clone_from(&reply.silent);
            }
            // Print the oldest first.
            let rows: Vec<&DenyRow> = reply.rows.iter().filter(|row| wanted(row)).collect();
            for (at, row) in rows.into_iter().enumerate().rev() {
                let is_new =
                    if is_first { at < args.limit } else { !told.has(row, &reply.answered_by) };
                if is_new {
                    if out.json {
                        out.value(&row_json(row))?
                    } else {
                        out.line(cells(row).join("  ").trim_end())?
                    }
                }
            }
            told.add(&reply);
            is_first = false;
            out.flush()?;
        }
        watch::while_read(sleep(ASK_AGAIN)).await?;
    }
}

/// The properties by which calls are counted together.
pub(crate) fn key(row: &DenyRow) -> Key {
    (row.subject.clone(), row.method.clone(), row.path.clone(), row.reason.clone(), row.observed)
}

fn report(reply: &DeniesReply, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if out.json {
        out.value(&json!({
            "rows": reply.rows.iter().map(row_json).collect::<Vec<_>>(), "answered_by": reply.answered_by,
            "silent": reply.silent, "since": reply.since.0, "dropped": reply.dropped,
        }))?;
        return Ok(Exit::Done);
    }
    if reply.rows.is_empty() {
        out.note("none")?;
    } else {
        let rows: Vec<Vec<String>> = reply.rows.iter().map(cells).collect();
        out.table(&COLUMNS, &rows)?;
    }
    out.note(&format!("since {}, by nodes {}", moment(reply.since), nodes(&reply.answered_by)))?;
    missing(reply).iter().try_for_each(|line| out.note(line))?;
    Ok(Exit::Done)
}

/// What is missing from an answer: calls on nodes that didn't answer, and rows beyond the limit.
pub(crate) fn missing(reply: &DeniesReply) -> Vec<String> {
    let silent = (!reply.silent.is_empty()).then(|| silence(&reply.silent));
    let dropped = (reply.dropped > 0)
        .then(|| format!("{} more are in no row, for want of room", reply.dropped));
    silent.into_iter().chain(dropped).collect()
}

fn nodes(ids: &[u64]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn silence(silent: &[u64]) -> String {
    if silent.is_empty() {
        return "all nodes answer again".to_owned();
    }
    format!("no answer from nodes {}: what they refused is missing", nodes(silent))
}

fn cells(row: &DenyRow) -> Vec<String> {
    let reason = if row.observed {
        format!("{} (observed: permitted)", row.reason)
    } else {
        row.reason.clone()
    };
    vec![
        moment(row.last),
        row.count.to_string(),
        row.subject.clone(),
        row.method.clone(),
        row.path.clone(),
        reason,
        moment(row.first),
    ]
}

fn row_json(row: &DenyRow) -> Value {
    json!({
        "subject": row.subject, "method": row.method, "path": row.path, "reason": row.reason, "observed": row.observed,
        "count": row.count, "first": row.first.0, "last": row.last.0, "first_time": moment(row.first), "last_time": moment(row.last),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rows_that_can_come_again_are_remembered() {
        let row =
            |at: u64| DenyRow { path: format!("/{at}"), last: Tick(at), ..DenyRow::default() };
        let reply = |at: u64, answered_by: &[u64]| DeniesReply {
            rows: vec![row(at)],
            answered_by: answered_by.to_vec(),
            ..DeniesReply::default()
        };
        let mut told = Told::default();
        told.add(&reply(1, &[1, 2]));
        (2..100).for_each(|at| told.add(&reply(at, &[1])));
        assert_eq!(
            told.0.values().map(|heard| heard.rows.len()).sum::<usize>(),
            2,
            "node 2 may still have the first"
        );
        let new: Vec<u64> =
            [1, 99, 100].into_iter().filter(|at| !told.has(&row(*at), &[1, 2])).collect();
        assert_eq!(new, [100]);
    }
}
