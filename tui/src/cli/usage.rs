//! Reports when grants were last used, as every node counts it: all grants of an org, those of one object, or those that
//! weren't used for a while. A grant that no node has seen in use may still be needed. So every answer says which nodes
//! answered, since when each has counted, and which didn't answer.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{UsageReply, UsageRequest, UsageRow, UsageWindow};
use serde_json::{Value, json};

use super::args::Usage;
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use crate::api::Api;
use crate::time::moment;

/// Milliseconds of a day.
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The answers of all pages together.
#[derive(Default)]
struct Found {
    rows: Vec<UsageRow>,
    windows: BTreeMap<u64, UsageWindow>,
    silent: BTreeSet<u64>,
    since: Tick,
    revision: Revision,
    more: bool,
}

impl Found {
    /// Adds a page. A node that didn't answer for one page counts as silent for the whole report.
    fn take(&mut self, reply: UsageReply) {
        self.rows.extend(reply.rows);
        self.windows.extend(reply.windows.into_iter().map(|window| (window.node, window)));
        self.silent.extend(reply.silent);
        self.since = self.since.max(reply.since);
        self.revision = reply.revision;
        self.more = reply.next.is_some();
    }
}

/// Reports when grants were last used.
pub(crate) async fn usage<A: Api>(
    context: &Context<'_, A>,
    args: &Usage,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut request = UsageRequest {
        org: Some(context.org().await?),
        of: args.of.clone(),
        unused_days: args.unused,
        ..UsageRequest::default()
    };
    let mut found = Found::default();
    loop {
        request.max = args.limit.map_or(0, |limit| limit.saturating_sub(found.rows.len()));
        if args.limit.is_some() && request.max == 0 {
            break;
        }
        let reply = context.api.usage(request.clone()).await?;
        request.cursor.clone_from(&reply.next);
        found.take(reply);
        if request.cursor.is_none() {
            break;
        }
    }
    if let Some(limit) = args.limit.filter(|limit| found.rows.len() > *limit) {
        found.rows.truncate(limit);
        found.more = true;
    }
    if out.json {
        return as_json(&found, out);
    }
    let now = if args.unused.is_some() { context.now().await? } else { found.since };
    as_text(&found, args, now, out)
}

fn as_json(found: &Found, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let rows: Vec<Value> = found.rows.iter().map(row_json).collect();
    let windows: Vec<Value> = found
        .windows
        .values()
        .map(|window| {
            let UsageWindow { node, since, missed, pending } = window;
            json!({"node": node, "since": since.0, "since_time": moment(*since), "missed": missed, "pending": pending})
        })
        .collect();
    out.value(&json!({
        "rows": rows, "windows": windows, "silent": found.silent, "since": found.since.0, "since_time": moment(found.since),
        "revision": found.revision, "more": found.more,
    }))?;
    Ok(Exit::Done)
}

fn row_json(row: &UsageRow) -> Value {
    let time = |at: Option<Tick>| at.map(moment);
    json!({
        "kind": row.kind, "grant": row.grant, "first": row.first.map(|at| at.0), "last": row.last.map(|at| at.0),
        "first_time": time(row.first), "last_time": time(row.last), "is_new": row.is_new,
    })
}

fn as_text(found: &Found, args: &Usage, now: Tick, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if found.rows.is_empty() {
        out.note("none")?;
    } else {
        let never = |row: &UsageRow| if row.is_new { "never (new)" } else { "never" };
        let last = |row: &UsageRow| row.last.map_or_else(|| never(row).to_owned(), moment);
        let rows: Vec<Vec<String>> = found
            .rows
            .iter()
            .map(|row| vec![last(row), row.kind.clone(), row.grant.clone()])
            .collect();
        out.table(&["last", "kind", "grant"], &rows)?;
    }
    if found.more {
        out.note("there are more: raise --limit, or leave it out")?;
    }
    let nodes = |ids: &mut dyn Iterator<Item = u64>| {
        ids.map(|id| id.to_string()).collect::<Vec<_>>().join(", ")
    };
    out.note(&format!(
        "counted since {}, by nodes {}",
        moment(found.since),
        nodes(&mut found.windows.keys().copied())
    ))?;
    if !found.silent.is_empty() {
        out.note(&format!(
            "no answer from nodes {}: what was used there is missing",
            nodes(&mut found.silent.iter().copied())
        ))?;
    }
    for window in found.windows.values().filter(|window| window.missed > 0) {
        let UsageWindow { node, since, missed, .. } = window;
        out.note(&format!(
            "node {node} had no room for {} since {}: it may know of less than was used",
            counted(*missed, "use"),
            moment(*since)
        ))?;
    }
    for window in found.windows.values().filter(|window| window.pending > 0) {
        out.note(&format!(
            "node {} has yet to look at {}: ask again",
            window.node,
            counted(window.pending, "use")
        ))?;
    }
    if let Some(days) = args.unused.filter(|days| is_short(found.since, *days, now)) {
        out.note(&format!(
            "that is less than the {} asked for: what is used seldom may seem unused",
            counted(u64::from(days), "day")
        ))?;
    }
    Ok(Exit::Done)
}

/// Whether counting began later than `days` days ago.
fn is_short(since: Tick, days: u32, now: Tick) -> bool {
    since.0.saturating_add(DAY_MS * u64::from(days)) > now.0
}
