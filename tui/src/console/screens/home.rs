//! Home: the organisation at a glance. It shows key figures, traffic, what needs attention, what
//! awaits approval, what expires soon and what has changed. Each item leads to its screen.

mod attention;
mod content;
mod first_steps;
mod page;
mod pane;

use bailiwick_policy::ids::{OrgCode, Revision, UserId};
use bailiwick_rpc::api::{
    Event, OverviewPart, OverviewReply, OverviewRequest, WatchReply, WatchRequest,
};

use super::allocate::stage_opposite;
use super::cluster;
use super::prelude::*;
use crate::cli::args::OrgVerb;
use crate::console::mouse::Target;
use page::Page;
use pane::Link;

/// Milliseconds between lints, each of which scans the whole organisation.
const LINT_EVERY_MS: u64 = 60_000;
/// Maximum number of watched changes that are kept.
pub const CHANGES_MAX: usize = 100;

const SUMMARY: QueryKey = QueryKey::Data(View::Home, 0);
const TRAFFIC: QueryKey = QueryKey::Data(View::Home, 1);
const LINT: QueryKey = QueryKey::Data(View::Home, 2);
const CLUSTER_HISTORY: QueryKey = QueryKey::Data(View::Home, 20);

const ORG_CODE: FormField = FormField::parsed::<OrgCode>("Code", fields::PERMANENT);
const OWNER: FormField =
    FormField::parsed::<UserId>("Owner's ID", "The user ID of the first owner.").flag("--owner");
const OWNER_NAME: FormField =
    FormField::text("Owner's name", "Optional: the name of the first owner.").flag("--owner-name");

pub static SCREEN: Screen = Screen {
    title: "Home",
    parent: |_| None,
    keys: KEYS,
    age_query: Some(QueryKey::Status),
    queries,
    focus,
    sideways: move_sideways,
    copied: |model| changes(model).first().map(|change| change.revision.to_string()),
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["audit", "watch"])),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Open",
        "Open the screen behind the selected item",
        |model, _| open(model),
    )
    .when(|model| selected(model).map(|_| ()).ok_or("no item selected")),
    NEW_ORG,
    Binding::change(
        "suspend-or-resume-org",
        "A",
        "",
        "Suspend the organisation (deny all requests) or resume it",
        |model, _| suspend_or_resume(model),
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
    |model, _| open_new_org_form(model),
)
.when(is_operator);

fn open_new_org_form(model: &mut Model) {
    let note = "The organisation starts with the built-in access groups. Its owner has full \
        access.";
    let code = model.org.as_ref().map(ToString::to_string).unwrap_or_default();
    let lines = [(ORG_CODE, &*code), (fields::NAME, ""), (OWNER, "owner"), (OWNER_NAME, "")];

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

/// The latest changes that were watched, the newest first.
pub fn changes(model: &Model) -> &[Event] {
    if let Some((_, Response::Watch(reply))) = model.requests.reply(QueryKey::Watch) {
        &reply.events
    } else {
        &[]
    }
}

/// Stores the latest changes, and the revision from which the watch continues.
pub fn on_watch(model: &mut Model, read: &Read, mut reply: WatchReply) {
    reply.events.reverse();

    match (read, model.requests.replies.remove(&QueryKey::Watch)) {
        // The first reply only reports the cluster's revision. The watch continues from an earlier
        // one, so that it loads the recent changes.
        (Read::Watch(WatchRequest { from: None, .. }), _) => {
            reply.next = Revision(reply.next.0.saturating_sub(CHANGES_MAX as u64))
        }
        // Older changes are kept only if the new ones follow them directly, which is not the case
        // after a compaction or a restore.
        (_, Some((_, Response::Watch(previous)))) if reply.compacted.is_none() => {
            reply.events.extend(previous.events)
        }
        _ => {}
    }

    reply.events.truncate(CHANGES_MAX);
    model.requests.replies.insert(QueryKey::Watch, (read.clone(), Response::Watch(reply)));
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Some(record) = &model.org_record else { return Ok(Vec::new()) };
    let org = Some(record.org.clone());

    let mut queries = Vec::from_iter(summary_query(model));
    queries.extend(first_steps::queries(model));
    queries.extend(super::followers::query(model));
    queries.extend(attention::restore_query(model));
    if model.sees_all() {
        queries.push(cluster::traffic_query(TRAFFIC, org.clone()));
        queries.push(Query::read(LINT, Read::Lint(org), Fresh::Every(LINT_EVERY_MS)));
    }
    Ok(queries)
}

/// The query for the overview. Audit and Proposals take their sentences from it too.
pub(super) fn summary_query(model: &Model) -> Option<Query> {
    let org = Some(model.org_record.as_ref()?.org.clone());
    let request = OverviewRequest { org, part: OverviewPart::Summary, at: model.at() };
    Some(Query::read(SUMMARY, Read::Overview(request), Fresh::OnChange))
}

pub(super) fn summary(model: &Model) -> Option<&OverviewReply> {
    match model.requests.reply(SUMMARY) {
        Some((_, Response::Overview(reply))) => Some(reply),
        _ => None,
    }
}

fn focus(model: &Model) -> Focus {
    Focus::Rows(Page::new(model, model.body()).links().count())
}

/// Moves the cursor to the first item of the next or the previous pane.
fn move_sideways(model: &mut Model, is_right: bool) {
    let starts = pane_starts(model);
    let cursor = model.cursors.entry(View::Home).or_default();

    let current = starts.iter().rposition(|start| *start <= cursor.at).unwrap_or(0);
    let target = if is_right { current + 1 } else { current.saturating_sub(1) };
    if let Some(start) = starts.get(target) {
        cursor.at = *start;
    }
}

/// The cursor position of the first link of each pane that has links.
fn pane_starts(model: &Model) -> Vec<usize> {
    let mut starts = Vec::new();
    let mut next_start = 0;
    for (_, pane) in Page::new(model, model.body()).panes {
        let links = pane.links().count();
        if links > 0 {
            starts.push(next_start);
        }
        next_start += links;
    }
    starts
}

fn selected(model: &Model) -> Option<Link> {
    Page::new(model, model.body()).links().nth(model.cursor(View::Home).at).cloned()
}

fn open(model: &mut Model) {
    match selected(model) {
        Some(Link::Screen(view, filter)) => show_filtered(model, view, &filter),
        Some(Link::Step(step)) => step.start(model),
        Some(Link::Lint) => {
            go(model, View::Lint);
        }
        None => {}
    }
}

fn suspend_or_resume(model: &mut Model) {
    if let Some(org) = model.org_record.clone() {
        stage_opposite(model, ObjectId::Org(org.org.clone()), org.active);
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let page = Page::new(model, area);
    if let Some(charts) = page.charts {
        cluster::draw_traffic(model, canvas, (charts, page.frame), TRAFFIC);
        canvas.target(charts, Target::View(View::Denies));
    }

    // Each pane receives the cursor relative to its own first link.
    let mut cursor = model.cursor(View::Home).at as isize;
    for (area, pane) in &page.panes {
        pane.draw(canvas, *area, page.frame, cursor);
        cursor -= pane.links().count() as isize;
    }
}
