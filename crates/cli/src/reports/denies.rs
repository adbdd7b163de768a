//! The `audit denies` command: the requests that the nodes have denied, or that a trial or an open
//! store's group would deny.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_admin::results::denies::{DeniedCall, DeniedGroup, DeniesReport};
use bailiwick_policy::action_resource::{failed_rule, failed_test};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{
    ApiError, At, CheckContext, CheckRequest, DENIES_MAX, Denial, DenialKey, DenialsReply,
    DenialsRequest,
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
use crate::questions::check::{current_decision, history_lines};
use crate::reports::watch;
use crate::time::moment;

/// How often the nodes are asked again.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// How long following goes on without an answer, unless `--deadline` says otherwise.
const SILENCE_MAX: Duration = Duration::from_secs(60);

const GROUP_COLUMNS: [&str; 6] = ["request", "count", "stores", "reason", "access_group", "last"];
const ROW_COLUMNS: [&str; 8] =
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
    layout: Layout,
    /// What the report lacks.
    #[serde(skip)]
    missing: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Layout {
    Groups,
    Rows,
    Explanations,
}

/// Reads the denied calls.
pub(crate) async fn list(context: &Context<'_>, args: &Denies) -> Result<DeniesView, CliError> {
    let request = request(context, args, args.limit).await?;
    let reply = read(context, request).await?;

    let layout = match reply.is_grouped {
        _ if args.explain => Layout::Explanations,
        true if !args.rows => Layout::Groups,
        true | false => Layout::Rows,
    };
    let missing = missing(&reply);

    let mut report = DeniesReport::from(reply);
    if args.explain {
        for row in &mut report.rows {
            explain(context, row).await?;
        }
    }
    Ok(DeniesView { report, layout, missing })
}

/// Fails if the node has ignored a part of the request, as one of release 0.1.4 does.
async fn read(context: &Context<'_>, request: DenialsRequest) -> Result<DenialsReply, CallError> {
    let needs_groups = !request.filter.is_empty() || request.until.is_some();
    let reply = context.api.call(request).await?;

    if needs_groups && !reply.is_grouped {
        let message = "the node is too old for --where and --until: upgrade it, or use --text";
        return Err(CallError::Api(ApiError::new(ApiError::UNSUPPORTED, message)));
    }
    Ok(reply)
}

/// Says which test a recorded request has failed, if any. Deciding the request again cannot tell,
/// because its properties are not recorded.
pub(crate) fn describe_failed_test(path: &str) -> Option<String> {
    let test = failed_test(path)?;
    let rule = failed_rule(path).map(|id| format!(" of rule `{id}`")).unwrap_or_default();
    Some(format!("the request failed the test `{test}`{rule}; its values are not recorded"))
}

/// Adds to a row why it was denied at its revision, the remedy, and the current decision.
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
        let Some(then) = then else { return Ok((None, None, None)) };

        let remedy = then.remedies.into_iter().next().map(|remedy| remedy.text);
        let now = current_decision(context, request).await?;
        Ok::<_, CallError>((Some(then.sentence), remedy, now))
    };
    match answers.await {
        Ok(answers) => (row.sentence, row.remedy, row.now) = answers,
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
        let reply = read(context, request.clone()).await;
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

/// What tells a row from the others in one reply.
pub fn key(row: &Denial) -> Key {
    let Denial { subject, method, path, place, reason, observed, .. } = row.clone();
    (subject, method, path, place, reason, observed)
}

async fn request(
    context: &Context<'_>,
    args: &Denies,
    max: usize,
) -> Result<DenialsRequest, CliError> {
    let concerned = Concerned::default();
    Ok(DenialsRequest {
        org: context.org.clone(),
        text: args.text.clone(),
        filter: args.filter.clone().unwrap_or_default(),
        group: None,
        max,
        observed: if args.observed { Some(true) } else { args.denied.then_some(false) },
        since: context.instant("--since", args.since.as_ref(), &concerned).await?,
        until: context.instant("--until", args.until.as_ref(), &concerned).await?,
    })
}

impl Render for DeniesView {
    fn render(&self, text: &mut Text) {
        let report = &self.report;
        match self.layout {
            _ if report.rows.is_empty() => text.note("no denials"),
            Layout::Groups => text.table(&GROUP_COLUMNS, report.groups.iter().map(group_cells)),
            Layout::Rows => text.table(&ROW_COLUMNS, report.rows.iter().map(cells)),
            Layout::Explanations => text.lines(report.rows.iter().flat_map(explanation_lines)),
        }

        let (listed, total, noun) = match self.layout {
            Layout::Groups => (report.groups.len(), report.groups_total, "groups"),
            Layout::Rows | Layout::Explanations => (report.rows.len(), report.rows_total, "rows"),
        };
        if total > listed as u64 {
            text.note(format!("the latest {listed} of {total} {noun}: use --where or --limit"));
        }
        if self.layout == Layout::Groups && listed > 0 {
            text.note("--rows lists the tills and other subjects");
        }

        let (since, nodes) = (moment(report.since), node_list(&report.answered_by));
        text.note(format!("recorded since {since} on {nodes}"));
        if report.visible_only {
            text.note("the list has only the subjects that you are permitted to see");
        }
        for line in &self.missing {
            text.note(line);
        }
    }
}

fn group_cells(group: &DeniedGroup) -> Vec<String> {
    let latest = &group.latest;
    let request = if group.resource == DenialKey::UNKNOWN {
        format!("unknown, such as {} {} by {}", latest.method, latest.path, latest.subject)
    } else {
        format!("{} {}", group.method, group.resource)
    };
    let access_group = group.access_group_name.as_ref().or(group.access_group.as_ref());

    vec![
        request,
        group.count.to_string(),
        group.stores.to_string(),
        reason_cell(latest),
        access_group.cloned().unwrap_or_default(),
        moment(latest.last),
    ]
}

/// What the requests of a group were for.
pub fn describe_request(key: &DenialKey) -> String {
    if key.is_unknown() {
        return "unknown paths or subjects".to_owned();
    }
    format!("{} {}", key.method, key.resource)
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
    lines.extend(row.now.iter().flat_map(history_lines).map(|line| format!("  {line}")));

    let is_over = row.now.as_ref().is_some_and(|now| now.changed_at.is_some());
    lines.extend(row.remedy.iter().filter(|_| !is_over).map(|text| format!("  remedy: {text}")));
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

/// Describes what a reply lacks: the denials on nodes that did not answer, those not recorded, and
/// exact counts.
pub fn missing(reply: &DenialsReply) -> Vec<String> {
    let mut lines = Vec::new();
    if !reply.silent.is_empty() {
        lines.push(silence(&reply.silent));
    }
    if reply.dropped > 0 {
        lines.push(format!(
            "{} not listed because the denial table was full",
            counted(reply.dropped, "more denial")
        ));
    }
    if reply.is_approximate {
        lines.push("counts are estimates: nodes count by the hour, then by the day".to_owned());
    }
    if !reply.is_grouped && !reply.rows.is_empty() {
        lines.push("the node is too old to group denials or to apply a filter".to_owned());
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

fn reason_cell(row: &DeniedCall) -> String {
    if row.observed {
        format!("{} ({}: permitted)", row.reason, row.mode)
    } else {
        row.reason.clone()
    }
}

fn cells(row: &DeniedCall) -> Vec<String> {
    let others = if row.other_requests.is_empty() { "" } else { " and others" };
    vec![
        moment(row.last),
        row.count.to_string(),
        row.subject.clone(),
        row.method.clone(),
        path_and_place(row) + others,
        reason_cell(row),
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
