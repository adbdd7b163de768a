//! Turns the overview into the panes of Home.

use bailiwick_policy::report::overview::{ChangeSummary, EXPIRY_DAYS, Overview};
use bailiwick_rpc::api::{Event, OverviewReply};

use super::pane::{Line, Link, Pane};
use super::{changes, is_operator, summary};
use crate::cli::cluster::health::{faults, has_quorum};
use crate::console::reasons;
use crate::console::screens::prelude::*;
use crate::console::theme::Theme;
use crate::console::widgets::figures::time_left;

/// An expiry is highlighted when it is this close, in milliseconds.
const URGENT_MS: u64 = 3 * 24 * 60 * 60 * 1_000;

/// A key figure.
pub struct Tile {
    title: &'static str,
    value: TextLine,
    /// The figure with its unit, for a row of tiles without titles.
    short: TextLine,
    detail: TextLine,
    view: View,
}

/// The number of objects of one kind, for a tile.
struct Tally {
    title: &'static str,
    noun: &'static str,
    view: View,
    total: u64,
    /// The number of objects that are not in the normal state.
    abnormal: u64,
    abnormal_state: &'static str,
    normal_state: &'static str,
}

impl Tally {
    fn into_tile(self, theme: &Theme) -> Tile {
        let Self { title, noun, view, total, abnormal, abnormal_state, normal_state } = self;
        let plural = if total == 1 { "" } else { "s" };
        let detail = match (total, abnormal) {
            (0, _) => ("none yet".to_owned(), theme.dim),
            (_, 0) => (format!("all {normal_state}"), theme.dim),
            _ => (format!("{} {abnormal_state}", count(abnormal)), theme.warn),
        };

        Tile {
            title,
            value: (count(total), theme.title),
            short: (format!("{} {noun}{plural}", count(total)), theme.title),
            detail,
            view,
        }
    }
}

impl Tile {
    pub fn into_boxed_pane(self) -> Pane {
        let value =
            Line { text: vec![self.value], link: Some(self.view.into()), ..Line::default() };
        let lines = vec![value, Line::plain(self.detail.0, self.detail.1)];
        Pane { title: self.title, note: String::new(), lines }
    }

    pub fn into_inline_pane(self) -> Pane {
        let line = Line { text: vec![self.short], link: Some(self.view.into()), ..Line::default() };
        Pane { lines: vec![line], ..Pane::default() }
    }
}

pub fn tiles(model: &Model, overview: Option<&Overview>) -> Vec<Tile> {
    let tallies = overview.into_iter().flat_map(tallies);
    tallies.map(|tally| tally.into_tile(&model.theme)).chain(cluster_tile(model)).collect()
}

fn tallies(overview: &Overview) -> impl Iterator<Item = Tally> {
    let stores = Tally {
        title: "Stores",
        noun: "store",
        view: View::Allocate,
        total: overview.stores.total,
        abnormal: overview.stores.closed,
        abnormal_state: "closed",
        normal_state: "active",
    };
    let tills = Tally {
        title: "Tills",
        noun: "till",
        view: View::Tills,
        total: overview.stores.tills,
        abnormal: overview.stores.tills.saturating_sub(overview.stores.tills_in_service),
        abnormal_state: "out of service",
        normal_state: "in service",
    };
    let users = Tally {
        title: "Users",
        noun: "user",
        view: View::Users,
        total: overview.users.total(),
        abnormal: overview.users.suspended,
        abnormal_state: "suspended",
        normal_state: "active",
    };
    let applications = overview.applications.map(|counts| Tally {
        title: "Applications",
        noun: "application",
        view: View::Applications,
        total: counts.total,
        abnormal: counts.suspended,
        abnormal_state: "suspended",
        normal_state: "active",
    });

    [stores, tills, users].into_iter().chain(applications)
}

/// The health of the cluster, which only platform operators see.
fn cluster_tile(model: &Model) -> Option<Tile> {
    is_operator(model).ok()?;
    let theme = &model.theme;
    let status = model.cluster.status.as_ref()?;
    let is_stale = model.requests.error(QueryKey::Status).is_some();
    let has_lost_quorum = !has_quorum(status);

    let reachable = status.nodes.iter().filter(|node| node.error.is_none());
    let running = reachable.clone().filter(|node| node.state != "shutdown").count();
    let nodes = format!("{running} of {}", counted(status.nodes.len() as u64, "node"));
    let (severity, text) = if is_stale {
        (Tone::Bad, "no status".to_owned())
    } else if has_lost_quorum {
        (Tone::Bad, nodes)
    } else if running < status.nodes.len() || !faults(status).is_empty() {
        (Tone::Warn, nodes)
    } else {
        (Tone::Good, nodes)
    };

    // A deposed leader may still report itself as the leader, so the highest term decides.
    let leader = reachable.filter(|node| node.state == "leader").max_by_key(|node| node.term);
    let detail = match leader {
        _ if is_stale => "retrying".to_owned(),
        _ if has_lost_quorum => "no quorum".to_owned(),
        Some(leader) => format!("node {} leads", leader.id),
        None => "no leader".to_owned(),
    };

    let (sign, style) = tone(theme, severity);
    let value = (format!("{sign} {text}"), style);
    let detail = (detail, theme.dim);
    Some(Tile { title: "Cluster", short: value.clone(), value, detail, view: View::Cluster })
}

/// A pane that says `empty` if it has no lines.
fn list_pane(
    model: &Model,
    title: &'static str,
    note: String,
    lines: Vec<Line>,
    empty: &str,
) -> Pane {
    if lines.is_empty() {
        return Pane {
            title,
            note: String::new(),
            lines: vec![Line::plain(empty, model.theme.dim)],
        };
    }
    Pane { title, note, lines }
}

fn bar_line(model: &Model, label: String, value: u64, link: Link) -> Line {
    let theme = &model.theme;
    let style = if value == 0 { theme.dim } else { theme.text };
    Line {
        label: (label, style),
        bar: Some((value, theme.accent)),
        figure: (count(value), style),
        link: Some(link),
        ..Line::default()
    }
}

pub fn groups(model: &Model, overview: &Overview) -> Pane {
    let mut lines = Vec::new();
    for group in &overview.groups.items {
        let label = format!("{}{}", group.name, if group.is_default { " ★" } else { "" });
        let link = Link::Screen(View::Allocate, format!("group:{}", group.id));
        lines.push(bar_line(model, label, group.stores, link));
    }

    let note = counted(overview.groups.total, "group");
    let empty = if model.sees_all() {
        "No access group is in use"
    } else {
        "No access groups are visible to you"
    };
    list_pane(model, "Stores per access group", note, lines, empty)
}

pub fn most_denied(model: &Model, reply: &OverviewReply) -> Pane {
    let theme = &model.theme;
    let mut lines = Vec::new();
    for denied in &reply.most_denied {
        let name = denied.subject.split_once(':').map_or(&*denied.subject, |(_, name)| name);
        let reason = reasons::describe(&denied.reason).unwrap_or(&denied.reason);
        lines.push(Line {
            label: (name.to_owned(), theme.text),
            figure: (count(denied.count), theme.text),
            link: Some(Link::Screen(View::Denies, name.to_owned())),
            ..Line::plain(reason, theme.dim)
        });
    }

    let note = if reply.silent.is_empty() { "" } else { "incomplete" };
    list_pane(model, "Most denied", note.to_owned(), lines, "No recent denials")
}

pub fn expiring(model: &Model, overview: &Overview) -> Pane {
    let theme = &model.theme;
    let mut lines = Vec::new();
    for expiry in &overview.expiring.items {
        let left_ms = expiry.until.0.saturating_sub(model.wall_ms);
        let figure = if left_ms <= URGENT_MS {
            (format!("▲ in {}", time_left(left_ms)), theme.warn)
        } else {
            (format!("in {}", time_left(left_ms)), theme.dim)
        };
        lines.push(Line {
            label: (expiry.holder_name.clone(), theme.title),
            figure,
            link: Some(holder_link(&expiry.holder)),
            ..Line::plain(&expiry.what, theme.text)
        });
    }

    let note = format!("{} within {EXPIRY_DAYS} days", count(overview.expiring.total));
    let empty = format!("Nothing expires within {EXPIRY_DAYS} days");
    list_pane(model, "Expires soon", note, lines, &empty)
}

fn holder_link(holder: &ObjectId) -> Link {
    match holder {
        ObjectId::User(_, id) => Link::Screen(View::Users, id.to_string()),
        ObjectId::UserGroup(_, id) => Link::Screen(View::UserGroups, id.to_string()),
        ObjectId::Application(_, id) => Link::Screen(View::Applications, id.to_string()),
        _ => View::Credentials.into(),
    }
}

/// The actor, what they did, and why.
fn sentence(model: &Model, actor: &str, action: &str, reason: Option<&str>) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut parts = vec![(actor.to_owned(), theme.title), (format!(" {action}"), theme.text)];
    if let Some(reason) = reason {
        parts.push((format!(" · {reason}"), theme.dim));
    }
    parts
}

pub fn proposals(model: &Model, overview: &Overview) -> Pane {
    let mut lines = Vec::new();
    for proposal in &overview.proposals.items {
        let action = format!("wants to {}", proposal.change);
        let left = time_left(proposal.until.0.saturating_sub(model.wall_ms));
        lines.push(Line {
            text: sentence(model, &proposal.proposer, &action, proposal.reason.as_deref()),
            figure: (format!("{left} left"), model.theme.dim),
            link: Some(Link::Screen(View::Proposals, proposal.id.to_string())),
            ..Line::default()
        });
    }

    let note = count(overview.proposals.total);
    list_pane(model, "Awaiting approval", note, lines, "Nothing awaits approval")
}

pub fn recent_changes(model: &Model) -> Pane {
    let lines = match summary(model) {
        Some(reply) => reply.changes.iter().map(|change| change_line(model, change)).collect(),
        // Nodes without the overview still report their changes.
        None if model.requests.error(super::SUMMARY).is_some() => {
            changes(model).iter().map(|event| event_line(model, event)).collect()
        }
        None => Vec::new(),
    };

    let note = match (model.frozen, model.requests.error(QueryKey::Watch)) {
        (true, _) => "frozen",
        (false, Some(_)) => "disconnected",
        (false, None) => "live",
    };
    let empty = match summary(model) {
        None => "No changes received yet",
        Some(_) if model.sees_all() => "No recent changes. Press 7 for the audit log.",
        Some(_) => "No recent changes are visible to you",
    };

    Pane {
        note: note.to_owned(),
        ..list_pane(model, "Recent changes", String::new(), lines, empty)
    }
}

fn change_line(model: &Model, change: &ChangeSummary) -> Line {
    let filter = match &change.object {
        Some(
            object @ (ObjectId::User(..)
            | ObjectId::Store(..)
            | ObjectId::Group(..)
            | ObjectId::Application(..)),
        ) => format!("object:{object}"),
        _ => String::new(),
    };
    Line {
        text: sentence(model, &change.actor, &change.action, change.reason.as_deref()),
        figure: (ago(model.wall_ms, change.at.0), model.theme.dim),
        link: Some(Link::Screen(View::Audit, filter)),
        ..Line::default()
    }
}

fn event_line(model: &Model, event: &Event) -> Line {
    let action = format!("ran `{}` on {}", event.command, event.objects.join(", "));
    Line {
        text: sentence(model, &event.actor, &action, event.reason.as_deref()),
        figure: (ago(model.wall_ms, event.at.0), model.theme.dim),
        link: Some(View::Audit.into()),
        ..Line::default()
    }
}
