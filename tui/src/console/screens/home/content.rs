//! Turns the overview into the panes of Home.

use bailiwick_policy::report::overview::{ChangeSummary, EXPIRY_DAYS, Overview};
use bailiwick_rpc::api::{Event, OverviewReply};

use super::pane::{Line, Link, Pane};
use super::{changes, is_operator, summary};
use crate::cli::cluster::health::{faults, has_quorum};
use crate::console::reasons;
use crate::console::screens::prelude::*;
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

impl Tile {
    pub fn boxed(self) -> Pane {
        let value =
            Line { text: vec![self.value], link: Some(self.view.into()), ..Line::default() };
        let lines = vec![value, Line::plain(self.detail.0, self.detail.1)];
        Pane { title: self.title, note: String::new(), lines }
    }

    pub fn inline(self) -> Pane {
        let line = Line { text: vec![self.short], link: Some(self.view.into()), ..Line::default() };
        Pane { lines: vec![line], ..Pane::default() }
    }
}

pub fn tiles(model: &Model, overview: Option<&Overview>) -> Vec<Tile> {
    let theme = &model.theme;
    // `except` is how many are not in the normal state, and the words for both states.
    let tile = |title, noun: &str, view, total: u64, (except, abnormal, normal)| Tile {
        title,
        value: (count(total), theme.title),
        short: (
            format!("{} {noun}{}", count(total), if total == 1 { "" } else { "s" }),
            theme.title,
        ),
        detail: match (total, except) {
            (0, _) => ("none yet".to_owned(), theme.dim),
            (_, 0) => (format!("all {normal}"), theme.dim),
            _ => (format!("{} {abnormal}", count(except)), theme.warn),
        },
        view,
    };
    let mut tiles = Vec::new();
    if let Some(Overview { stores, users, applications, .. }) = overview {
        let idle = stores.tills.saturating_sub(stores.tills_in_service);
        tiles.extend([
            tile(
                "Stores",
                "store",
                View::Allocate,
                stores.total,
                (stores.closed, "closed", "open"),
            ),
            tile(
                "Tills",
                "till",
                View::Tills,
                stores.tills,
                (idle, "out of service", "in service"),
            ),
            tile(
                "Users",
                "user",
                View::Users,
                users.total(),
                (users.suspended, "suspended", "active"),
            ),
        ]);
        if let Some(counts) = applications {
            let states = (counts.suspended, "suspended", "active");
            tiles.push(tile(
                "Applications",
                "application",
                View::Applications,
                counts.total,
                states,
            ));
        }
    }
    tiles.extend(cluster_tile(model));
    tiles
}

fn cluster_tile(model: &Model) -> Option<Tile> {
    is_operator(model).ok()?;
    let (theme, status) = (&model.theme, model.cluster.status.as_ref()?);
    let is_lost = !has_quorum(status);
    let answering = status.nodes.iter().filter(|node| node.error.is_none());
    let up = answering.clone().filter(|node| node.state != "shutdown").count();
    let nodes = format!("{up} of {}", counted(status.nodes.len() as u64, "node"));
    let (severity, text) = if model.requests.error(QueryKey::Status).is_some() {
        (Tone::Bad, "no status".to_owned())
    } else if is_lost {
        (Tone::Bad, nodes)
    } else if up < status.nodes.len() || !faults(status).is_empty() {
        (Tone::Warn, nodes)
    } else {
        (Tone::Good, nodes)
    };
    let leader = answering.filter(|node| node.state == "leader").max_by_key(|node| node.term);
    let detail = match leader {
        _ if model.requests.error(QueryKey::Status).is_some() => "retrying".to_owned(),
        _ if is_lost => "no quorum".to_owned(),
        Some(leader) => format!("node {} leads", leader.id),
        None => "no leader".to_owned(),
    };
    let (sign, style) = tone(theme, severity);
    let value = (format!("{sign} {text}"), style);
    let detail = (detail, theme.dim);
    Some(Tile { title: "Cluster", short: value.clone(), value, detail, view: View::Cluster })
}

/// A pane that says `empty` if it has no lines.
fn list(model: &Model, title: &'static str, note: String, lines: Vec<Line>, empty: &str) -> Pane {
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
    Line {
        label: (label, if value == 0 { theme.dim } else { theme.text }),
        bar: Some((value, theme.accent)),
        figure: (count(value), if value == 0 { theme.dim } else { theme.text }),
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
    list(model, "Stores per access group", note, lines, empty)
}

pub fn users(model: &Model, overview: &Overview) -> Pane {
    let users = overview.users;
    let types = [
        ("Standard", "standard", users.standard),
        ("Admins", "admin", users.admins),
        ("Owners", "owner", users.owners),
    ];
    // A type that the caller cannot see must not read as a type that nobody has.
    let seen = types.into_iter().filter(|(.., users)| *users > 0 || model.sees_all());
    let lines = seen.map(|(label, kind, users)| {
        bar_line(model, label.to_owned(), users, Link::Screen(View::Users, format!("kind:{kind}")))
    });
    list(model, "Users by type", String::new(), lines.collect(), "No users")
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
    list(model, "Most denied", note.to_owned(), lines, "No recent denials")
}

pub fn expiring(model: &Model, overview: &Overview) -> Pane {
    let theme = &model.theme;
    let mut lines = Vec::new();
    for expiry in &overview.expiring.items {
        let link = match &expiry.holder {
            ObjectId::User(_, id) => Link::Screen(View::Users, id.to_string()),
            ObjectId::UserGroup(_, id) => Link::Screen(View::UserGroups, id.to_string()),
            ObjectId::Application(_, id) => Link::Screen(View::Applications, id.to_string()),
            _ => View::Credentials.into(),
        };
        let left_ms = expiry.until.0.saturating_sub(model.wall_ms);
        let figure = if left_ms <= URGENT_MS {
            (format!("▲ in {}", time_left(left_ms)), theme.warn)
        } else {
            (format!("in {}", time_left(left_ms)), theme.dim)
        };
        lines.push(Line {
            label: (expiry.holder_name.clone(), theme.title),
            figure,
            link: Some(link),
            ..Line::plain(&expiry.what, theme.text)
        });
    }
    let note = format!("{} within {EXPIRY_DAYS} days", count(overview.expiring.total));
    let empty = format!("Nothing expires within {EXPIRY_DAYS} days");
    list(model, "Expires soon", note, lines, &empty)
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
    list(model, "Awaiting approval", note, lines, "Nothing awaits approval")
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
    Pane { note: note.to_owned(), ..list(model, "Recent changes", String::new(), lines, empty) }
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
