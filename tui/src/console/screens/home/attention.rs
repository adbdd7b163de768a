//! The pane of Home that lists what is wrong, the worst first.

use std::cmp::Reverse;

use bailiwick_admin::schedule::describe_distance;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::{Overview, ScheduleSummary};
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_rpc::api::{ApiError, AuditQuery};

use super::pane::{Line, Link, Pane};
use super::{CLUSTER_HISTORY, LINT, LINT_EVERY_MS, SUMMARY, is_operator, summary};
use crate::api::CallError;
use crate::cli::cluster::health::{Fault, faults};
use crate::cli::versions::describe_awaited;
use crate::console::health;
use crate::console::screens::followers;
use crate::console::screens::prelude::*;

/// How many schedules are listed. The rest are counted.
const SCHEDULES_LISTED: usize = 3;

/// How long operators are reminded of a restore, in milliseconds.
const RESTORE_SHOWN_MS: u64 = 24 * 60 * 60 * 1_000;
/// How many of the cluster's latest changes are searched for a restore.
const CLUSTER_CHANGES: usize = 20;

/// A line of the pane.
struct Issue {
    severity: Tone,
    text: String,
    link: Option<Link>,
}

impl Issue {
    fn new(severity: Tone, text: impl Into<String>) -> Self {
        Self { severity, text: text.into(), link: None }
    }

    fn with_link(self, link: impl Into<Link>) -> Self {
        Self { link: Some(link.into()), ..self }
    }

    /// A warning that leads to a screen with a filter.
    fn warning(text: String, view: View, filter: &str) -> Self {
        Self::new(Tone::Warn, text).with_link(Link::Screen(view, filter.to_owned()))
    }
}

/// The reason why the list of issues may be incomplete.
#[derive(Clone, Copy)]
enum Caveat {
    QueriesFailed,
    Loading,
    /// The user sees only part of the organisation.
    LimitedScope,
}

impl Caveat {
    fn text(self) -> &'static str {
        match self {
            Self::QueriesFailed => "some queries failed",
            Self::Loading => "loading",
            Self::LimitedScope => "in your scope",
        }
    }
}

pub fn pane(model: &Model) -> Pane {
    let issues = collect_issues(model);
    let caveat = caveat(model);
    let mut pane = Pane { title: "Needs attention", ..Pane::default() };
    if issues.is_empty() {
        pane.lines.push(no_issues_line(model, caveat));
        return pane;
    }

    pane.note = match caveat {
        None => issues.len().to_string(),
        Some(caveat) => format!("{}, {}", issues.len(), caveat.text()),
    };
    for Issue { severity, text, link } in issues {
        let (sign, style) = tone(&model.theme, severity);
        pane.lines.push(Line { link, ..Line::plain(format!("{sign} {text}"), style) });
    }
    pane
}

/// All issues, the most severe first.
fn collect_issues(model: &Model) -> Vec<Issue> {
    let mut issues = cluster_issues(model);
    // In an outage, the errors of queries only repeat it.
    if !health::is_outage(model) {
        issues.extend(connection_issues(model));
    }
    issues.extend(restore_issue(model));
    issues.extend(org_issues(model));
    issues.extend(followers::alert(model).map(|text| Issue::warning(text, View::Followers, "")));

    if let Some(overview) = summary(model).and_then(|reply| reply.summary.as_ref()) {
        issues.extend(suspension_issues(overview));
        issues.extend(break_glass_issues(model, overview));
        issues.extend(review_issues(model, overview));
        issues.extend(open_stores_issue(overview));
        issues.extend(trial_issues(overview));
        issues.extend(locked_out_issue(overview));
        issues.extend(upgrade_issues(model, overview));
        issues.extend(schedule_issues(model, overview));
    }
    issues.extend(lint_issue(model));

    issues.sort_by_key(|issue| Reverse(issue.severity));
    issues
}

/// The line of an empty pane. It reports "No issues" only if all queries were answered.
fn no_issues_line(model: &Model, caveat: Option<Caveat>) -> Line {
    let theme = &model.theme;
    let text = caveat.map_or("", Caveat::text);
    match caveat {
        None | Some(Caveat::LimitedScope) => Line::plain(format!("✓ No issues {text}"), theme.good),
        Some(Caveat::QueriesFailed | Caveat::Loading) => Line::plain(text, theme.dim),
    }
}

/// Returns `None` if the list of issues is complete.
fn caveat(model: &Model) -> Option<Caveat> {
    let errors = || [SUMMARY, LINT].into_iter().filter_map(|key| model.requests.error(key));
    let is_loading = |key| model.load(key) == Load::Loading;

    if errors().any(|error| error.code() != ApiError::FORBIDDEN) {
        Some(Caveat::QueriesFailed)
    } else if is_loading(SUMMARY) || (model.sees_all() && is_loading(LINT)) {
        Some(Caveat::Loading)
    } else if !model.sees_all() || errors().next().is_some() {
        Some(Caveat::LimitedScope)
    } else {
        None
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
    let first_failure = failures.into_iter().find_map(|(key, severity, problem)| {
        let error = model.requests.error(key)?;
        Some(Issue::new(severity, format!("{problem}: {error}")))
    });
    let mut issues = Vec::from_iter(first_failure);

    let has_no_node = matches!(model.requests.error(QueryKey::Status), Some(CallError::NoNode(_)));
    if has_no_node && health::may_be_operator(model) {
        let advice = "if all nodes lost their data, restore a backup before you start them";
        issues.push(Issue::new(Tone::Warn, advice));
    }
    issues
}

/// Whether the cluster has a serious fault that the user is shown.
pub fn has_alarm(model: &Model) -> bool {
    cluster_issues(model).iter().any(|issue| issue.severity == Tone::Bad)
}

/// Operators see each fault. Other users see only what it means for them.
fn cluster_issues(model: &Model) -> Vec<Issue> {
    let status = model.cluster.status.as_ref().filter(|_| health::may_be_operator(model));
    let Some(status) = status else {
        let problem = health::summary(model).filter(|(tone, _)| *tone != Tone::Good);
        let advise = |(tone, text)| Issue::new(tone, format!("{text}: tell a platform operator"));
        return Vec::from_iter(problem.map(advise));
    };

    let issue = |Fault { is_serious, text }| {
        let severity = if is_serious { Tone::Bad } else { Tone::Warn };
        Issue::new(severity, text).with_link(View::Cluster)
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
    is_recent.then(|| Issue::new(Tone::Warn, text))
}

fn org_issues(model: &Model) -> Vec<Issue> {
    let mut issues = Vec::new();
    let Some(org) = &model.org_record else { return issues };

    if !org.active {
        let text = "the organisation is suspended: all requests are denied";
        issues.push(Issue::new(Tone::Bad, text));
    }
    if org.default_group.is_none() && model.org_counts.0 > 0 {
        let text = "no default group: stores without a group have no access";
        issues.push(Issue::new(Tone::Warn, text).with_link(View::Groups));
    }
    issues
}

fn suspension_issues(overview: &Overview) -> Vec<Issue> {
    let places = &overview.suspended_places;
    let mut issues = Vec::new();
    for (place, stores) in &places.items {
        let stores = counted(*stores, "store");
        let text = format!("{} {} is suspended: {stores} closed", place.level(), place.code());
        issues.push(Issue::warning(text, View::Allocate, &place.to_string()));
    }
    if places.total > places.items.len() as u64 {
        let text = format!("{} zones and concepts are suspended in all", count(places.total));
        issues.push(Issue::warning(text, View::Allocate, "status:suspended"));
    }

    if overview.stores.suspended > 0 {
        let text =
            format!("{} suspended individually", counted(overview.stores.suspended, "store"));
        issues.push(Issue::warning(text, View::Allocate, "status:suspended"));
    }
    issues
}

fn break_glass_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let break_glass = &overview.break_glass;
    let mut issues = Vec::new();
    for access in &break_glass.items {
        let ObjectId::Store(_, store) = &access.holder else { continue };
        let remaining = span_of(access.until.0.saturating_sub(model.wall_ms));
        let text = format!("break-glass: {store} has {} for another {remaining}", access.what);
        issues.push(Issue::warning(text, View::Allocate, store.as_str()));
    }

    if break_glass.total > break_glass.items.len() as u64 {
        let text = format!("{} stores have break-glass access in all", count(break_glass.total));
        issues.push(Issue::warning(text, View::Allocate, ""));
    }
    issues
}

fn review_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let mut issues = Vec::new();
    for summary in &overview.reviews.items {
        let undecided = summary.progress.undecided;
        // An admin who has finished has nothing to attend to.
        if undecided == 0 && !model.sees_all() {
            continue;
        }

        let review = &summary.review;
        let is_overdue = review.due.is_some_and(|due| due.0 <= model.wall_ms);
        let status = if is_overdue { "overdue" } else { "open" };
        let text =
            format!("review {} is {status}: {} undecided", review.id, counted(undecided, "right"));
        issues.push(Issue::warning(text, View::Reviews, review.id.as_str()));
    }
    issues
}

fn open_stores_issue(overview: &Overview) -> Option<Issue> {
    if overview.stores.observed == 0 {
        return None;
    }

    let stores = counted(overview.stores.observed, "store");
    let text = format!("{stores} open to every call: the access group is not enforced");
    Some(Issue::warning(text, View::Allocate, "trial:open"))
}

fn trial_issues(overview: &Overview) -> Vec<Issue> {
    let trials = &overview.trials;
    let issue = |text, filter| {
        Issue::new(Tone::Plain, text).with_link(Link::Screen(View::Allocate, filter))
    };

    let mut issues = Vec::new();
    for trial in &trials.items {
        let role = if trial.is_default { " as the default" } else { "" };
        let stores = counted(trial.stores, "store");
        let text = format!("{} is on trial{role} at {stores}", trial.name);
        issues.push(issue(text, format!("trial:{}", trial.id)));
    }

    if trials.total > trials.items.len() as u64 {
        let text = format!("{} groups are on trial in all", count(trials.total));
        issues.push(issue(text, "trial:*".to_owned()));
    }
    issues
}

fn locked_out_issue(overview: &Overview) -> Option<Issue> {
    let counts = overview.applications.filter(|counts| counts.locked_out > 0)?;
    let text = format!("{} without a valid key", counted(counts.locked_out, "application"));
    Some(Issue::warning(text, View::Applications, ""))
}

/// What awaits `cluster upgrade`. It concerns those who sync staff and enrol stores, and not the
/// admins of some places.
fn upgrade_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let Some(version) = overview.cluster_version.filter(|_| model.sees_all()) else {
        return Vec::new();
    };

    let issue = |feature| Issue::new(Tone::Warn, describe_awaited(feature));
    version.awaited_features().map(issue).collect()
}

fn schedule_issues(model: &Model, overview: &Overview) -> Vec<Issue> {
    let mut issues = Vec::new();
    for schedule in overview.schedules.items.iter().take(SCHEDULES_LISTED) {
        let ScheduleSummary { id, change, .. } = schedule;
        let issue = if schedule.status == ScheduleStatus::Failed {
            Issue::new(Tone::Bad, format!("schedule {id} failed: {change}"))
        } else {
            let when = describe_distance(schedule.due, Tick(model.wall_ms));
            Issue::new(Tone::Plain, format!("due {when}: {change}"))
        };
        issues.push(issue.with_link(Link::Screen(View::Schedules, id.to_string())));
    }

    let unlisted = overview.schedules.total.saturating_sub(issues.len() as u64);
    if unlisted > 0 {
        let text = counted(unlisted, "more schedule");
        issues.push(Issue::new(Tone::Plain, text).with_link(View::Schedules));
    }
    issues
}

fn lint_issue(model: &Model) -> Option<Issue> {
    let (_, Response::Lint(lint)) = model.requests.reply(LINT)? else { return None };
    if lint.counts.is_empty() {
        return None;
    }

    let findings = counted(lint.counts.values().sum(), "possible mistake");
    let text = format!("lint found {findings} in the policy");
    Some(Issue::new(Tone::Plain, text).with_link(Link::Lint))
}
