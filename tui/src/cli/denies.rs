//! Prints denied calls: what the nodes have refused lately, or would have refused if the group didn't only observe.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_admin::results::denies::{DeniedCall, DeniesReport};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{DENIES_MAX, DeniesReply, DeniesRequest, DenyRow};
use tokio::time::sleep;

use super::args::Denies;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::render::{Render, Text};
use super::watch;
use crate::api::Api;
use crate::show::node_list;
use crate::time::moment;

/// How often the nodes are asked again.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

const COLUMNS: [&str; 7] = ["last", "count", "subject", "method", "path", "reason", "first"];

type Key = (String, String, String, String, bool);

/// The rows that each node has returned. A row can only come again from a node that had a part in the last answer with that row.
#[derive(Default)]
struct Printed(BTreeMap<u64, NodeRows>);

/// The rows that one node has returned.
#[derive(Default)]
struct NodeRows {
    /// The rows of the last answer that the node had a part in, with the time when each call was last denied.
    rows: Arc<BTreeMap<Key, Tick>>,
    /// The oldest time in a full answer. Older rows were printed before, or there was no room for them.
    full_from: Tick,
}

impl Printed {
    /// Whether a row of an answer was printed before, and hasn't grown since.
    fn has(&self, row: &DenyRow, answered_by: &[u64]) -> bool {
        let key = key(row);
        let is_older =
            |node: &u64| self.0.get(node).is_some_and(|known| row.last <= known.full_from);
        self.0.values().any(|known| known.rows.get(&key).is_some_and(|last| *last >= row.last))
            || answered_by.iter().all(is_older)
    }

    /// Remembers an answer.
    fn add(&mut self, reply: &DeniesReply) {
        let rows: Arc<BTreeMap<Key, Tick>> =
            Arc::new(reply.rows.iter().map(|row| (key(row), row.last)).collect());
        let full_from =
            reply.rows.get(DENIES_MAX - 1).map(|oldest| oldest.last).unwrap_or_default();
        for node in &reply.answered_by {
            let known = self.0.entry(*node).or_default();
            *known = NodeRows { rows: rows.clone(), full_from: known.full_from.max(full_from) };
        }
    }
}

/// Reads the recently denied calls.
pub(crate) async fn list<A: Api>(
    context: &Context<'_, A>,
    args: &Denies,
) -> Result<DeniesReport, CliError> {
    let mut reply = context.api.denies(request(context, args, args.limit)).await?;
    reply.rows.retain(|row| is_selected(args, row));
    Ok(reply.into())
}

/// Prints the recently denied calls, and then new ones as they occur.
pub(crate) async fn follow<A: Api>(
    context: &Context<'_, A>,
    args: &Denies,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut patience = watch::Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    let (mut printed, mut silent, mut is_first) = (Printed::default(), Vec::<u64>::new(), true);
    loop {
        let reply = context.api.denies(request(context, args, DENIES_MAX)).await;
        if let Some(reply) = patience.hear(reply).await? {
            if silent != reply.silent {
                out.note(&silence(&reply.silent))?;
                silent.clone_from(&reply.silent);
            }
            // Print the oldest first.
            let rows: Vec<&DenyRow> =
                reply.rows.iter().filter(|row| is_selected(args, row)).collect();
            for (at, row) in rows.into_iter().enumerate().rev() {
                let is_new =
                    if is_first { at < args.limit } else { !printed.has(row, &reply.answered_by) };
                if is_new {
                    out.report(&DeniedCall::from(row.clone()))?;
                }
            }
            printed.add(&reply);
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

fn request<A>(context: &Context<'_, A>, args: &Denies, max: usize) -> DeniesRequest {
    let observed = if args.observed { Some(true) } else { args.denied.then_some(false) };
    DeniesRequest { org: context.org.clone(), text: args.text.clone(), max, observed }
}

/// Applies `--denied` and `--observed`, which older nodes ignore.
fn is_selected(args: &Denies, row: &DenyRow) -> bool {
    if row.observed { !args.denied } else { !args.observed }
}

impl Render for DeniesReport {
    fn render(&self, text: &mut Text) {
        if self.rows.is_empty() {
            text.note("no denials");
        } else {
            text.table(&COLUMNS, self.rows.iter().map(cells));
        }
        text.note(format!(
            "recorded since {} on {}",
            moment(self.since),
            node_list(&self.answered_by)
        ));
        for line in missing(&self.silent, self.dropped) {
            text.note(line);
        }
    }
}

impl Render for DeniedCall {
    fn render(&self, text: &mut Text) {
        text.line(cells(self).join("  ").trim_end());
    }
}

/// Describes what a report lacks: denials on nodes that didn't answer, and those not recorded.
pub(crate) fn missing(silent: &[u64], dropped: u64) -> Vec<String> {
    let mut lines = Vec::new();
    if !silent.is_empty() {
        lines.push(silence(silent));
    }
    if dropped > 0 {
        lines.push(format!(
            "{} not listed because the denial table was full",
            counted(dropped, "more denial")
        ));
    }
    lines
}

fn silence(silent: &[u64]) -> String {
    if silent.is_empty() {
        return "all nodes are responding again".to_owned();
    }
    format!("no response from {}: denials recorded there are missing", node_list(silent))
}

fn cells(row: &DeniedCall) -> Vec<String> {
    let reason = if row.observed {
        format!("{} (permitted in observe mode)", row.reason)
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
        let mut printed = Printed::default();
        printed.add(&reply(1, &[1, 2]));
        (2..100).for_each(|at| printed.add(&reply(at, &[1])));
        assert_eq!(
            printed.0.values().map(|known| known.rows.len()).sum::<usize>(),
            2,
            "node 2 may still have the first"
        );
        let new: Vec<u64> =
            [1, 99, 100].into_iter().filter(|at| !printed.has(&row(*at), &[1, 2])).collect();
        assert_eq!(new, [100]);
    }
}
