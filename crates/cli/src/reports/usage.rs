//! The `audit usage` command: when grants were last used. Each node counts by itself, and a grant
//! that no node has seen in use may still be needed, so the report names the nodes that answered
//! and the period that they cover.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::results::followers::not_current;
use bailiwick_admin::results::usage::{GrantUsage, NodeWindow, UsageReport};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{At, UsageRequest};
use bailiwick_rpc::call::FollowersRequest;

use crate::args::Usage;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::output::show::node_list;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Reads all pages of the report, or as many rows as `--limit` allows.
pub(crate) async fn usage(context: &Context<'_>, args: &Usage) -> Result<UsageReport, CliError> {
    let mut request = UsageRequest {
        org: Some(context.org().await?),
        of: match &args.of {
            Some(object) => Some(context.names().object(object).await?),
            None => None,
        },
        unused_days: args.unused,
        ..UsageRequest::default()
    };
    let (mut rows, mut windows, mut silent) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    let (mut since, mut revision) = (Tick(0), Revision(0));
    loop {
        request.max = args.limit.map_or(0, |limit| limit.saturating_sub(rows.len()));
        if args.limit.is_some() && request.max == 0 {
            break;
        }
        let reply = context.api.call(request.clone()).await?;
        rows.extend(reply.rows.into_iter().map(GrantUsage::from));
        windows.extend(reply.windows.into_iter().map(|window| (window.node, window)));
        // A node that misses one page counts as silent for the whole report.
        silent.extend(reply.silent);
        since = since.max(reply.since);
        revision = reply.revision;
        request.cursor = reply.next;
        if request.cursor.is_none() {
            break;
        }
    }
    let limit = args.limit.unwrap_or(usize::MAX);
    let more = request.cursor.is_some() || rows.len() > limit;
    rows.truncate(limit);
    let mut uncovered_days = None;
    if let Some(days) = args.unused
        && since.0.saturating_add(DAY_MS * u64::from(days)) > context.now().await?.0
    {
        uncovered_days = Some(days);
    }
    let followers = context.api.call(FollowersRequest::new(request.org, At::Local)).await?;
    let silent_followers = not_current(&followers);
    Ok(UsageReport {
        silent_followers,
        rows,
        windows: windows.into_values().map(NodeWindow::from).collect(),
        silent,
        since,
        since_time: since.into(),
        revision,
        more,
        uncovered_days,
    })
}

impl Render for UsageReport {
    fn render(&self, text: &mut Text) {
        if self.rows.is_empty() {
            text.note("no results");
        } else {
            text.table(&["last", "kind", "grant"], self.rows.iter().map(cells));
        }
        if self.more {
            text.note("more rows are available: raise or omit --limit");
        }
        let answered = node_list(&Vec::from_iter(self.windows.iter().map(|window| window.node)));
        text.note(format!("counted since {} on {answered}", self.since_time));
        if !self.silent.is_empty() {
            let silent = node_list(&Vec::from_iter(self.silent.iter().copied()));
            text.note(format!("no response from {silent}: usage recorded there is missing"));
        }
        if !self.silent_followers.is_empty() {
            text.note(format!(
                "the recent usage at these late or silent followers is missing: {}",
                self.silent_followers.join(", ")
            ));
        }
        for window in self.windows.iter().filter(|window| window.missed > 0) {
            text.note(format!(
                "node {} dropped {} since {} for lack of capacity: usage may be under-reported",
                window.node,
                counted(window.missed, "usage record"),
                window.since_time
            ));
        }
        for window in self.windows.iter().filter(|window| window.pending > 0) {
            let pending = counted(window.pending, "usage record");
            text.note(format!(
                "node {} has not yet processed {pending}: run the command again",
                window.node
            ));
        }
        if let Some(days) = self.uncovered_days {
            text.note(format!(
                "usage data covers less than the {} requested: rarely used grants may appear \
                 unused",
                counted(u64::from(days), "day")
            ));
        }
    }
}

fn cells(row: &GrantUsage) -> Vec<String> {
    let last = match row.last_time {
        Some(time) => time.to_string(),
        None if row.is_new => "never (new)".to_owned(),
        None => "never".to_owned(),
    };
    vec![last, row.kind.clone(), row.grant.clone()]
}
