//! Pulse: what needs a retailer's attention now. It shows what is closed, what expires, what waits for approval, who is
//! denied and what has changed, with the state of the cluster in one line.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::query::ListQuery;
use bailiwick_rpc::api::{ApiError, At, DeniesRequest, Event, WatchReply, WatchRequest};

use super::allocate::stage_opposite;
use super::getting_started::next_steps;
use super::prelude::*;
use super::{answers, audit};
use crate::cli::args::{Lint, OrgVerb};
use crate::cli::cluster::{faults, quorum};
use crate::console::reasons;

/// Milliseconds between queries that read all stores or ask all nodes.
const EVERY_MS: u64 = 10_000;
/// Milliseconds between lints, which go through the whole organisation.
const LINT_MS: u64 = 60_000;
/// Maximum number of rows from each list.
const ROWS_MAX: usize = 50;
/// Maximum number of recent changes.
pub const CHANGES_MAX: usize = 100;

/// A row that needs attention, and what Enter opens there: a screen with this filter, or the answer to this question.
type Entry = (Tone, String, Option<(View, String)>);

// The questions about the org. Before these come the lists of suspended zones and concepts.
const CLOSED: u8 = 2;
const OVERRIDES: u8 = 3;
const PROPOSALS: u8 = 4;
const DENIES: u8 = 5;
const LINT: u8 = 6;
/// What the screen says to somebody who isn't told of the org's denies and lint, as its owners are.
const PARTLY: &str = "in your scope";

pub static SCREEN: Screen = Screen {
    title: "Pulse",
    parent: |_| None,
    keys: KEYS,
    age_query: Some(QueryKey::Status),
    queries: |model| {
        let Some(org) = model.org_record.as_ref().map(|org| org.org.clone()) else {
            return Ok(Vec::new());
        };
        let org = || Some(org.clone());
        let list = |list, limit| {
            Read::List(
                ListQuery {
                    org: org(),
                    list,
                    text: String::new(),
                    anchor: Default::default(),
                    limit,
                },
                At::Local,
            )
        };
        let suspended = |list| List::Only { list: Box::new(list), active: Some(false), kind: None };
        let closed = List::Stores {
            zone: None,
            concept: None,
            group: None,
            active: Some(false),
            below: false,
        };
        let reads = [
            // Those that are suspended by themselves may stand behind many that a place above closes.
            (list(suspended(List::Zones), PAGE_ROWS_MAX), Fresh::Every(EVERY_MS)),
            (list(suspended(List::Concepts), PAGE_ROWS_MAX), Fresh::Every(EVERY_MS)),
            (list(closed, PAGE_ROWS_MAX), Fresh::Every(EVERY_MS)),
            (list(List::Overrides, ROWS_MAX), Fresh::Every(EVERY_MS)),
            (list(List::Proposals, ROWS_MAX), Fresh::Every(EVERY_MS)),
            (
                Read::Denies(DeniesRequest {
                    org: org(),
                    text: String::new(),
                    max: 500,
                    observed: Some(false),
                }),
                Fresh::Every(EVERY_MS),
            ),
            (Read::Lint(org()), Fresh::Every(LINT_MS)),
        ];
        Ok(reads
            .into_iter()
            .zip(0..)
            .map(|((read, fresh), at)| Query::read(QueryKey::Data(View::Pulse, at), read, fresh))
            .collect())
    },
    focus: |model| Focus::Rows(entries(model).len()),
    copied: |model| changes(model).first().map(|change| change.revision.to_string()),
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["watch"])),
    ..BLANK
};

/// The answer to a question about the org.
fn answer(model: &Model, at: u8) -> Option<&Response> {
    model.requests.reply(QueryKey::Data(View::Pulse, at)).map(|(_, answer)| answer)
}

/// The latest changes that were watched, the newest first.
pub fn changes(model: &Model) -> &[Event] {
    if let Some((_, Response::Watch(reply))) = model.requests.reply(QueryKey::Watch) {
        &reply.events
    } else {
        &[]
    }
}

/// Keeps the latest changes, and the revision from which to go on watching.
pub fn on_watch(model: &mut Model, read: &Read, mut reply: WatchReply) {
    reply.events.reverse();
    match (read, model.requests.replies.remove(&QueryKey::Watch)) {
        // This answer only says how far the cluster is. Go on a little before that.
        (Read::Watch(WatchRequest { from: None, .. }), _) => {
            reply.next = Revision(reply.next.0.saturating_sub(CHANGES_MAX as u64))
        }
        // Where changes are missing, or a backup was restored, those before don't belong to the new ones.
        (_, Some((_, Response::Watch(before)))) if reply.compacted.is_none() => {
            reply.events.extend(before.events)
        }
        _ => {}
    }
    reply.events.truncate(CHANGES_MAX);
    model.requests.replies.insert(QueryKey::Watch, (read.clone(), Response::Watch(reply)));
}

const KEYS: &[Binding] = &[
    Binding::new("open", "enter", "Open", "Open the details of the selected item", |model, _| {
        match leads(model) {
            Some((View::Answers, _)) => {
                let lint = Subcommand::Lint(Lint { all: false, what: None });
                answers::ask(model, Invocation::shown_as(lint, &["lint"]))
            }
            Some((view, filter)) => show_filtered(model, view, &filter),
            None => {}
        }
    })
    .when(|model| leads(model).map(|_| ()).ok_or("no details")),
    NEW_ORG,
    Binding::change(
        "suspend-or-resume-org",
        "A",
        "",
        "Suspend the organisation (deny all requests) or resume it",
        |model, _| {
            if let Some(org) = model.org_record.clone() {
                stage_opposite(model, ObjectId::Org(org.org.clone()), org.active);
            }
        },
    )
    .when(|model| {
        model.org_record.as_ref().map(|_| ()).ok_or("the organisation has not loaded yet")
    }),
];

pub const NEW_ORG: Binding = Binding::create(
    "new-org",
    "n",
    "",
    "Create an organisation and its first owner",
    |model, _| new_org(model),
)
.when(is_operator);

fn new_org(model: &mut Model) {
    let note = "The organisation starts with the built-in access groups. Its owner has full \
        access.";
    let code = model.org.as_ref().map(ToString::to_string).unwrap_or_default();
    let lines = [("code", &*code), ("--name", ""), ("--owner", "owner"), ("--owner-name", "")];
    let build = |[code, name, owner, owner_name]: [FormEntry; 4]| {
        Ok(Subcommand::Org(OrgVerb::Create {
            code: code.required()?,
            name: name.required()?,
            owner: owner.required()?,
            owner_name: owner_name.text,
        }))
    };
    Form::command("New organisation", note, &["org", "create"], lines, build).open(model);
}

/// Whether the caller is an operator of the platform.
pub fn is_operator(model: &Model) -> Result<(), &'static str> {
    match &model.who {
        Some(who) if who.kind == "operator" => Ok(()),
        Some(_) => Err("requires a platform operator"),
        None => Err("your identity has not loaded yet"),
    }
}

/// Where the row under the cursor leads.
fn leads(model: &Model) -> Option<(View, String)> {
    entries(model).into_iter().nth(model.cursor(View::Pulse).at)?.2
}

/// The rows that need attention, the worst first.
fn entries(model: &Model) -> Vec<Entry> {
    let requests = &model.requests;
    let silent = match (
        requests.error(QueryKey::WhoAmI).filter(|_| model.who.is_none()),
        requests.error(QueryKey::Status),
    ) {
        (Some(error), _) => Some(format!("cannot reach the cluster: {error}")),
        (None, error) => error.map(|error| format!("cannot read the cluster status: {error}")),
    };
    let mut found: Vec<Entry> = silent.into_iter().map(|text| (Tone::Bad, text, None)).collect();
    let faults = model.cluster.status.iter().flat_map(faults);
    found.extend(
        faults.map(|(is_bad, fault)| (if is_bad { Tone::Bad } else { Tone::Warn }, fault, None)),
    );
    found.extend(
        requests
            .error(QueryKey::Watch)
            .map(|error| (Tone::Warn, format!("live updates are unavailable: {error}"), None)),
    );
    if let Some(org) = &model.org_record {
        let lacks_default = org.default_group.is_none() && model.org_counts.0 > 0;
        found.extend((!org.active).then(|| {
            (Tone::Bad, "the organisation is suspended: all requests are denied".to_owned(), None)
        }));
        found.extend(lacks_default.then(|| {
            (Tone::Warn, "no default group: stores without a group have no access".to_owned(), None)
        }));
    }
    let list = |at: u8| match answer(model, at) {
        Some(Response::List(reply)) => {
            (reply.window.items.as_slice(), if reply.window.more_after { " or more" } else { "" })
        }
        _ => (&[][..], ""),
    };
    for place in (0..CLOSED).flat_map(|at| list(at).0) {
        let (noun, below) = match place {
            Item::Zone { zone, below, .. } if zone.suspended => ("zone", *below),
            Item::Concept { concept, below, .. } if concept.suspended => ("concept", *below),
            // The one above that closes it is there too.
            _ => continue,
        };
        let text =
            format!("{noun} {} is suspended: {} closed", place.key(), counted(below, "store"));
        found.push((Tone::Warn, text, Some((View::Allocate, format!("{noun}:{}", place.key())))));
    }
    let (closed, more) = list(CLOSED);
    let alone = closed
        .iter()
        .filter(|store| matches!(store, Item::Store { store, .. } if !store.active))
        .count();
    if alone > 0 {
        let text = format!("{}{more} suspended individually", counted(alone as u64, "store"));
        found.push((Tone::Warn, text, Some((View::Allocate, "status:suspended".to_owned()))));
    }
    for item in list(OVERRIDES).0 {
        let Item::Override { over } = item else { continue };
        let left = span_of(over.until.0.saturating_sub(model.wall_ms));
        let text = format!("break-glass: {} has {} for another {left}", over.store, over.group);
        found.push((Tone::Warn, text, Some((View::Stores, over.store.to_string()))));
    }
    let (proposals, more) = list(PROPOSALS);
    if !proposals.is_empty() {
        let text = format!("{}{more} awaiting approval", counted(proposals.len() as u64, "change"));
        found.push((Tone::Warn, text, Some((View::Proposals, String::new()))));
    }
    found.extend(next_steps(model).into_iter().map(|step| (Tone::Plain, step, None)));
    if let Some(Response::Denies(reply)) = answer(model, DENIES) {
        let mut denied: BTreeMap<(&str, &str), u64> = BTreeMap::new();
        for row in reply.rows.iter().filter(|row| !row.observed) {
            // Calls of a till are counted for its store.
            let place =
                row.subject.trim_start_matches("till:").split('/').next().unwrap_or_default();
            *denied.entry((place, &row.reason)).or_default() += row.count;
        }
        let mut denied: Vec<_> = denied.into_iter().collect();
        denied.sort_by_key(|(_, times)| Reverse(*times));
        for ((place, reason), times) in denied.into_iter().take(8) {
            found.push((
                Tone::Plain,
                format!(
                    "{place}: {} denied: {}",
                    counted(times, "request"),
                    reasons::with_code(reason)
                ),
                Some((View::Denies, place.to_owned())),
            ));
        }
    }
    if let Some(Response::Lint(reply)) = answer(model, LINT)
        && !reply.counts.is_empty()
    {
        found.push((
            Tone::Plain,
            format!("lint: {}", counted(reply.counts.values().sum(), "finding")),
            Some((View::Answers, String::new())),
        ));
    }
    found.sort_by_key(|(tone, ..)| Reverse(*tone));
    found
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let [band, rest] = Layout::vertical([Constraint::Length(1), Constraint::Min(0)]).areas(area);
    let (line, style) = cluster_line(model);
    canvas.text((band.x + 1, band.y), band.width.saturating_sub(1), &line, style);
    let entries = entries(model);
    let wanted = u16::try_from(entries.len()).unwrap_or(u16::MAX).saturating_add(2).max(3);
    let rows =
        Layout::vertical([Constraint::Length(wanted.min(rest.height * 2 / 3)), Constraint::Min(0)]);
    let [above, below] =
        if model.is_narrow() { rows } else { Layout::horizontal([Constraint::Fill(1); 2]) }
            .areas(rest);
    let below = if model.is_narrow() { below } else { canvas.left_border(below) };
    let theme = &model.theme;
    let keys = || (0..=LINT).map(|at| QueryKey::Data(View::Pulse, at));
    let errors: Vec<&CallError> = keys().filter_map(|key| model.requests.error(key)).collect();
    let missing = if errors.iter().any(|error| error.code() != ApiError::FORBIDDEN) {
        "some queries failed"
    } else if keys().any(|key| model.load(key) == Load::Loading) {
        "loading"
    } else if !errors.is_empty() {
        PARTLY
    } else {
        ""
    };
    if entries.is_empty() {
        let inner = canvas.titled(above, "Needs attention", "", true);
        let (text, style) = match missing {
            "" | PARTLY => (format!("✓ No issues {missing}"), theme.good),
            _ => (missing.to_owned(), theme.warn),
        };
        canvas.text((inner.x + 3, inner.y), inner.width.saturating_sub(3), &text, style);
    } else {
        const COLUMNS: &[Column] = &[text("", 1, 1, 0), text("", 20, 200, 0)];
        let note = if missing.is_empty() {
            entries.len().to_string()
        } else {
            format!("{}, {missing}", entries.len())
        };
        let table = Table { note, ..Table::new("Needs attention", COLUMNS, true) };
        table.rows(
            canvas,
            above,
            &entries,
            Some(model.cursor(View::Pulse)),
            |_, (how, text, _)| {
                let (glyph, style) = tone(theme, *how);
                vec![Cell::new(glyph, style), Cell::new(text.as_str(), style)].into()
            },
        );
    }
    draw_changes(model, canvas, below);
}

/// The state of the cluster in one line.
fn cluster_line(model: &Model) -> TextLine {
    let theme = &model.theme;
    let status = match (model.requests.error(QueryKey::Status), &model.cluster.status) {
        (Some(error), _) => return (format!("✗ {error}"), theme.bad),
        (None, None) => {
            return ("◌ Connecting… You can keep working.".to_owned(), theme.dim);
        }
        (None, Some(status)) => status,
    };
    let well = status.nodes.iter().filter(|node| node.error.is_none()).count();
    let (is_lost, quorum) = quorum(status);
    let (glyph, style) = tone(
        theme,
        if is_lost {
            Tone::Bad
        } else if well == status.nodes.len() {
            Tone::Good
        } else {
            Tone::Warn
        },
    );
    let mut parts =
        vec![format!("{glyph} {well} of {} reachable", counted(status.nodes.len() as u64, "node"))];
    parts.extend(Some(quorum).filter(|quorum| !quorum.is_empty()));
    if let Some((checks, denies)) = model.cluster.samples.front() {
        let write_p99_us = status.nodes.iter().map(|node| node.write_p99_us).max().unwrap_or(0);
        parts.extend([
            format!("{} checks/s", count(*checks)),
            format!("{} denied/s", count(*denies)),
            format!("write p99 {}", micros(write_p99_us)),
        ]);
    }
    (parts.join(" · "), style)
}

fn draw_changes(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    const COLUMNS: &[Column] = &[
        figure("", 7, 0),
        text("", 9, 9, 3),
        text("", 14, 20, 0),
        text("", 10, 16, 1),
        text("", 10, 60, 2),
    ];
    let note = match (model.frozen, model.requests.error(QueryKey::Watch)) {
        (true, _) => "frozen",
        (false, Some(_)) => "disconnected",
        (false, None) => "live",
    };
    let table = Table { note: note.to_owned(), ..Table::new("Recent changes", COLUMNS, false) };
    if changes(model).is_empty() {
        let inner = canvas.titled(area, table.title, &table.note, false);
        // The watch began with the latest changes of the cluster, and these may all be of other orgs.
        let is_watched = model.requests.reply(QueryKey::Watch).is_some();
        let (text, hint) = model.none(if is_watched {
            ("No recent changes", "Press 9 for the audit log.")
        } else {
            ("No changes received yet", "")
        });
        return canvas.centered(inner, text, model.theme.dim, hint);
    }
    table.rows(canvas, area, changes(model), None, |_, change| audit::row(model, change, None));
}
