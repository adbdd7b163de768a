//! The pane of Home that lists what is wrong, the worst first.

use std::cmp::Reverse;

use bailiwick_admin::schedule::describe_distance;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::Overview;
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_rpc::api::{ApiError, AuditQuery};

use super::pane::{Line, Link, Pane};
use super::{CLUSTER_HISTORY, LINT, LINT_EVERY_MS, SUMMARY, is_operator, summary};
use crate::api::CallError;
use crate::cli::cluster::health::{Fault, faults};
use crate::console::health;
use crate::console::screens::followers;
use crate::console::screens::prelude::*;

type Issue = (Tone, String, Option<Link>);

/// How many schedules are listed. The rest are counted.
const SCHEDULES_LISTED: usize = 3;

/// How long operators are reminded of a restore, in milliseconds.
const RESTORE_SHOWN_MS: u64 = 24 * 60 * 60 * 1_000;
/// How many of the cluster's latest changes are searched for a restore.
const CLUSTER_CHANGES: usize = 20;

/// Qualifies the list for a caller who sees only part of the org.
const PARTLY: &str = "in your scope";

pub fn pane(model: &Model) -> Pane {
    let mut issues = cluster_issues(model);
    // In an outage, the errors of queries only repeat it.
    if !health::is_outage(model) {
        issues.extend(connection_issues(model));
    }
    issues.extend(restore_issue(model));
    issues.extend(org_issues(model));
    issues.extend(
        followers::alert(model)
            .map(|text| (Tone::Warn, text, Some(Link::Screen(View::Followers, String::new())))),
    );
    if let Some(overview) = summary(model).and_then(|reply| reply.summary.as_ref()) {
        issues.extend(overview_issues(model, overview));
        issues.extend(schedule_issues(model, overview));
    }
    if let Some((_, Response::Lint(lint))) = model.requests.reply(LINT)
        && !lint.counts.is_empty()
    {
        let findings = counted(lint.counts.values().sum(), "possible mistake");
        issues.push((
            Tone::Plain,
            format!("lint found {findings} in the policy"),
            Some(Link::Lint),
        ));
    }
    issues.sort_by_key(|(tone, ..)| Reverse(*tone));

    let (theme, caveat) = (&model.theme, caveat(model));
    let mut pane = Pane { title: "Needs attention", ..Pane::default() };
    if issues.is_empty() {
        pane.lines.push(match caveat {
            "" | PARTLY => Line::plain(format!("✓ No issues {caveat}"), theme.good),
            _ => Line::plain(caveat, theme.dim),
        });
        return pane;
    }
    pane.note = match caveat {
        "" => issues.len().to_string(),
        _ => format!("{}, {caveat}", issues.len()),
    };
    for (severity, text, link) in issues {
        let (sign, style) = tone(theme, severity);
        pane.lines.push(Line { link, ..Line::plain(format!("{sign} {text}"), style) });
    }
    pane
}

/// Why the list may be incomplete, if it may be.
fn caveat(model: &Model) -> &'static str {
    let errors = || [SUMMARY, LINT].into_iter().filter_map(|key| model.requests.error(key));
    let awaits = |key| model.load(key) == Load::Loading;
    if errors().any(|error| error.code() != ApiError::FORBIDDEN) {
        "some queries failed"
    } else if awaits(SUMMARY) || (model.sees_all() && awaits(LINT)) {
        "loading"
    } else if !model.sees_all() || errors().next().is_some() {
        PARTLY
    } else {
        ""
    }
}

/// The most basic query that fails. The others would only repeat its error.
fn connection_issues(model: &Model) -> Vec<Issue> {
    let failures = [
        (QueryKey::WhoAmI, Tone::Bad, "cannot reach the cluster"),
        (QueryKey::Status, Tone::Bad, "cannot read the cluster status"),
        (SUMMARY, Tone::Warn, "cannot load the overview"),
        (QueryKey::Watch, Tone::Warn, "live updates are unavailable"),
    ];
    let mut failed = failures.into_iter().filter_map(|(key, tone, what)| {
        Some((tone, format!("{what}: {}", model.requests.error(key)?), None))
    });
    let mut issues = Vec::from_iter(failed.next());

    let has_no_node = matches!(model.requests.error(QueryKey::Status), Some(CallError::NoNode(_)));
    if has_no_node && health::may_be_operator(model) {
        let advice = "if all nodes lost their data, restore a backup before you start them";
        issues.push((Tone::Warn, advice.to_owned(), None));
    }
    issues
}

/// Whether the cluster has a serious fault that the user is shown.
pub fn has_alarm(model: &Model) -> bool {
    cluster_issues(model).iter().any(|(tone, ..)| *tone == Tone::Bad)
}

/// Operators see each fault. Other users see only what it means for them.
fn cluster_issues(model: &Model) -> Vec<Issue> {
    let status = model.cluster.status.as_ref().filter(|_| health::may_be_operator(model));
    let Some(status) = status else {
        let problem = health::summary(model).filter(|(tone, _)| *tone != Tone::Good);
        let advise = |(tone, text)| (tone, format!("{text}: tell a platform operator"), None);
        return Vec::from_iter(problem.map(advise));
    };

    let issue = |Fault { is_serious, text }| {
        (if is_serious { Tone::Bad } else { Tone::Warn }, text, Some(View::Cluster.into()))
    };
    faults(status).into_iter().map(issue).collect()
}

/// The query for the latest changes of the cluster itself, which only operators see.
pub fn restore_query(model: &Model) -> Option<Query> {
    is_operator(model).ok()?;
    let object = Some(ObjectId::Cluster);
    let read = Read::Audit(AuditQuery { object, max: CLUSTER_CHANGES, ..AuditQuery::default() });
    Some(Query::read(CLUSTER_HISTORY, read, Fresh::Every(LINT_EVERY_MS)))
}

/// A restored cluster looks healthy, although it may permit what had been revoked.
fn restore_issue(model: &Model) -> Option<Issue> {
    let (_, Response::Audit(reply)) = model.requests.reply(CLUSTER_HISTORY)? else { return None };
    let restore = reply.entries.iter().find(|entry| entry.command == "cluster restore")?;

    let text = "restored: revoked access can be back, so run `bailiwick audit undone`";
    let is_recent = model.wall_ms.saturating_sub(restore.at.0) < RESTORE_SHOWN_MS;
    is_recent.then(|| (Tone::Warn, text.to_owned(), None))
}

fn org_issues(model: &Model) -> Vec<Issue> {
    let mut issues = Vec::new();
    let Some(org) = &model.org_record else { return issues };
    if !org.active {
        let text = "the organisation is suspended: all requests are denied";
        issues.push((Tone::Bad, text.to_owned(), None));
    }
    if org.default_group.is_none() && model.org_counts.0 > 0 {
        let text = "no default group: stores without a group have no access";
        issues.push((Tone::Warn, text.to_owned(), Some(View::Groups.into())));
    }
    issues
}

fn overview_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let mut issues = Vec::new();
    let mut warn = |text: String, view: View, filter: &str| {
        issues.push((Tone::Warn, text, Some(Link::Screen(view, filter.to_owned()))));
    };
    let places = &overview.suspended_places;
    for (place, stores) in &places.items {
        let (level, code, stores) = (place.level(), place.code(), counted(*stores, "store"));
        let text = format!("{level} {code} is suspended: {stores} closed");
        warn(text, View::Allocate, &place.to_string());
    }
    if places.total > places.items.len() as u64 {
        let text = format!("{} zones and concepts are suspended in all", count(places.total));
        warn(text, View::Allocate, "status:suspended");
    }
    if overview.stores.suspended > 0 {
        let stores = counted(overview.stores.suspended, "store");
        warn(format!("{stores} suspended individually"), View::Allocate, "status:suspended");
    }
    let break_glass = &overview.break_glass;
    for running in &break_glass.items {
        let ObjectId::Store(_, store) = &running.holder else { continue };
        let left = span_of(running.until.0.saturating_sub(model.wall_ms));
        let text = format!("break-glass: {store} has {} for another {left}", running.what);
        warn(text, View::Allocate, store.as_str());
    }
    if break_glass.total > break_glass.items.len() as u64 {
        let text = format!("{} stores have break-glass access in all", count(break_glass.total));
        warn(text, View::Allocate, "");
    }
    for summary in &overview.reviews.items {
        let (review, left) = (&summary.review, summary.progress.undecided);
        let is_overdue = review.due.is_some_and(|due| due.0 <= model.wall_ms);
        let status = if is_overdue { "overdue" } else { "open" };
        // An admin who has finished has nothing to attend to.
        if left > 0 || model.sees_all() {
            let text =
                format!("review {} is {status}: {} undecided", review.id, counted(left, "right"));
            warn(text, View::Reviews, review.id.as_str());
        }
    }
    if overview.stores.observed > 0 {
        let stores = counted(overview.stores.observed, "store");
        warn(format!("access is observed but not enforced at {stores}"), View::Allocate, "");
    }
    if let Some(applications) = overview.applications.filter(|counts| counts.locked_out > 0) {
        let applications = counted(applications.locked_out, "application");
        warn(format!("{applications} without a valid key"), View::Applications, "");
    }
    issues
}

fn schedule_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let link = |filter: String| Some(Link::Screen(View::Schedules, filter));
    let mut issues = Vec::new();
    for schedule in overview.schedules.items.iter().take(SCHEDULES_LISTED) {
        let (id, change) = (schedule.id, &schedule.change);
        let when = describe_distance(schedule.due, Tick(model.wall_ms));
        let (tone, text) = if schedule.status == ScheduleStatus::Failed {
            (Tone::Bad, format!("schedule {id} failed: {change}"))
        } else {
            (Tone::Plain, format!("due {when}: {change}"))
        };
        issues.push((tone, text, link(id.to_string())));
    }
    let rest = overview.schedules.total.saturating_sub(issues.len() as u64);
    if rest > 0 {
        issues.push((Tone::Plain, counted(rest, "more schedule"), link(String::new())));
    }
    issues
}
