//! The `audit denies` command: the requests that the nodes have denied recently, or would have
//! denied without observe mode.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_admin::results::denies::{DeniedCall, DeniesReport};
use bailiwick_policy::action_resource::{failed_rule, failed_test};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{
    At, CheckContext, CheckRequest, DENIES_MAX, Denial, DenialsReply, DenialsRequest,
};
use bailiwick_rpc::call::ExplainRequest;
use serde::Serialize;
use tokio::time::sleep;

use crate::api::CallError;
use crate::args::Denies;
use crate::context::Context;
use crate::context::instants::Concerned;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::show::node_list;
use crate::questions::check::{current_decision, current_line};
use crate::reports::watch;
use crate::time::moment;

/// How often the nodes are asked again.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

const COLUMNS: [&str; 8] =
    ["last", "count", "subject", "method", "path", "reason", "revision", "first"];

type Key = (String, String, String, Option<String>, String, bool);

/// The rows that each node has returned. A row can only come again from a node that had a part in
/// the last answer with that row.
#[derive(Default)]
struct Printed(BTreeMap<u64, NodeRows>);

/// The rows that one node has returned.
#[derive(Default)]
struct NodeRows {
    /// The rows of the last answer that the node had a part in, with the time when each call was
    /// last denied.
    rows: Arc<BTreeMap<Key, Tick>>,
    /// The oldest time in a full answer. Older rows were printed before, or there was no room for
    /// them.
    full_from: Tick,
}

impl Printed {
    /// Whether a row of an answer was printed before, and hasn't grown since.
    fn has(&self, row: &Denial, answered_by: &[u64]) -> bool {
        let key = key(row);
        let is_older =
            |node: &u64| self.0.get(node).is_some_and(|known| row.last <= known.full_from);
        self.0.values().any(|known| known.rows.get(&key).is_some_and(|last| *last >= row.last))
            || answered_by.iter().all(is_older)
    }

    /// Remembers an answer.
    fn add(&mut self, reply: &DenialsReply) {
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

/// The result of `audit denies`.
#[derive(Serialize)]
pub(crate) struct DeniesView {
    #[serde(flatten)]
    report: DeniesReport,
    #[serde(skip)]
    is_explained: bool,
}

/// Reads the recently denied calls.
pub(crate) async fn list(context: &Context<'_>, args: &Denies) -> Result<DeniesView, CliError> {
    let request = request(context, args, args.limit).await?;
    let mut report = DeniesReport::from(context.api.call(request).await?);
    if args.explain {
        for row in &mut report.rows {
            explain(context, row).await?;
        }
    }
    Ok(DeniesView { report, is_explained: args.explain })
}

/// Says which test a recorded request has failed, if any. Deciding the request again cannot tell,
/// because its properties are not recorded.
pub(crate) fn describe_failed_test(path: &str) -> Option<String> {
    let test = failed_test(path)?;
    let rule = failed_rule(path).map(|id| format!(" of rule `{id}`")).unwrap_or_default();
    Some(format!("the request failed the test `{test}`{rule}; its values are not recorded"))
}

/// Adds to a row why it was denied at its revision, and the current decision.
async fn explain(context: &Context<'_>, row: &mut DeniedCall) -> Result<(), CliError> {
    if let Some(sentence) = describe_failed_test(&row.path) {
        row.sentence = Some(sentence);
        return Ok(());
    }

    let Some(revision) = row.revision else { return Ok(()) };
    let request = CheckRequest {
        org: context.org.as_ref().map(ToString::to_string),
        subject: row.subject.clone(),
        action: row.method.clone(),
        resource: row.path.clone(),
        context: CheckContext { place: row.place.clone(), ..CheckContext::default() },
        at: At::AtExactly(revision),
        ..CheckRequest::default()
    };
    let answers = async {
        let then = context.api.call(ExplainRequest::new(request.clone())).await?;
        // The recorded request lacks some details, such as an instance's owner, that may matter.
        let reason = then.reply.would_deny.as_deref().unwrap_or(then.reply.reason_and_detail().0);
        let then = then.explanation.filter(|_| reason == row.reason);
        let Some(then) = then else { return Ok((None, None)) };
        Ok::<_, CallError>((Some(then.sentence), current_decision(context, request).await?))
    };
    match answers.await {
        Ok(answers) => (row.sentence, row.now) = answers,
        Err(error) if error.is_temporary() => return Err(error.into()),
        // One row that cannot be explained must not hide the others.
        Err(error) => row.sentence = Some(format!("of {} (cannot explain: {error})", row.reason)),
    }
    Ok(())
}

/// Prints the recently denied calls, and then new ones as they occur.
pub(crate) async fn follow(
    context: &Context<'_>,
    args: &Denies,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut patience = watch::Patience::new(context.common.deadline.unwrap_or(SILENCE_MAX));
    let (mut printed, mut silent, mut is_first) = (Printed::default(), Vec::<u64>::new(), true);
    let request = request(context, args, DENIES_MAX).await?;
    loop {
        let reply = context.api.call(request.clone()).await;
        if let Some(reply) = patience.hear(reply).await? {
            if silent != reply.silent {
                out.note(&silence(&reply.silent))?;
                silent.clone_from(&reply.silent);
            }
            // Print the oldest first.
            for (at, row) in reply.rows.iter().enumerate().rev() {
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
pub fn key(row: &Denial) -> Key {
    let Denial { subject, method, path, place, reason, observed, .. } = row.clone();
    (subject, method, path, place, reason, observed)
}

async fn request(
    context: &Context<'_>,
    args: &Denies,
    max: usize,
) -> Result<DenialsRequest, CliError> {
    let observed = if args.observed { Some(true) } else { args.denied.then_some(false) };
    let since = context.instant("--since", args.since.as_ref(), &Concerned::default()).await?;
    Ok(DenialsRequest { org: context.org.clone(), text: args.text.clone(), max, observed, since })
}

impl Render for DeniesView {
    fn render(&self, text: &mut Text) {
        let report = &self.report;
        if report.rows.is_empty() {
            text.note("no denials");
        } else if self.is_explained {
            text.lines(report.rows.iter().flat_map(explanation_lines));
        } else {
            text.table(&COLUMNS, report.rows.iter().map(cells));
        }
        let (since, nodes) = (moment(report.since), node_list(&report.answered_by));
        text.note(format!("recorded since {since} on {nodes}"));
        if report.visible_only {
            text.note("the list has only the subjects that you are permitted to see");
        }
        for line in missing(&report.silent, report.dropped) {
            text.note(line);
        }
    }
}

fn explanation_lines(row: &DeniedCall) -> Vec<String> {
    let (request, times) = (path_and_place(row), counted(row.count, "time"));
    let last = moment(row.last);
    let mut lines =
        vec![format!("{} {} {request} ({times}, last at {last})", row.subject, row.method)];
    let at =
        row.revision.map_or("an unknown revision".to_owned(), |revision| format!("r{revision}"));
    lines.push(match &row.sentence {
        Some(sentence) if row.observed => format!("  at {at}: {sentence}"),
        Some(sentence) => format!("  denied at {at} because {sentence}"),
        None => format!("  denied at {at}: {}", row.reason),
    });
    lines.extend(row.now.iter().map(|now| format!("  {}", current_line(now))));
    lines
}

fn path_and_place(row: &DeniedCall) -> String {
    match &row.place {
        Some(place) => format!("{} at {place}", row.path),
        None => row.path.clone(),
    }
}

impl Render for DeniedCall {
    fn render(&self, text: &mut Text) {
        text.line(cells(self).join("  ").trim_end());
    }
}

/// Describes what a report lacks: denials on nodes that didn't answer, and those not recorded.
pub fn missing(silent: &[u64], dropped: u64) -> Vec<String> {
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
    format!(
        "no response from {}: rows and counts lack the denials recorded there",
        node_list(silent)
    )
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
        path_and_place(row),
        reason,
        row.revision.map(|revision| revision.to_string()).unwrap_or_default(),
        moment(row.first),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_test_names_its_rule() {
        let sentence =
            describe_failed_test("action:refund/issue#rule till: store is open").unwrap();
        assert!(sentence.contains("the test `store is open` of rule `till`;"), "{sentence}");
    }

    #[test]
    fn only_rows_that_can_come_again_are_remembered() {
        let row = |at: u64| Denial { path: format!("/{at}"), last: Tick(at), ..Denial::default() };
        let reply = |at: u64, answered_by: &[u64]| DenialsReply {
            rows: vec![row(at)],
            answered_by: answered_by.to_vec(),
            ..DenialsReply::default()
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
