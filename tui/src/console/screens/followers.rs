//! Offline: the followers that decide for stores whose link is down, the unreachable ones first.

pub mod copy;

use bailiwick_admin::results::followers::FollowerRecord;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::fleet::{FollowerRow, FollowerStatus};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{FollowersReply, FollowersRequest};

use super::prelude::*;
use crate::cli::args::{FollowerFlags, FollowerVerb};
use crate::console::widgets::form::fields::all_stores;
use crate::parse::{parse_lifetime, parse_switch};

const ROWS: QueryKey = QueryKey::Data(View::Followers, 0);
/// The stores that the filter names. A follower has only the code of its place.
const NAMED_STORES: QueryKey = QueryKey::Data(View::Followers, u8::MAX);
/// Milliseconds between reads. The followers are polled, because a contact creates no revision.
const REFRESH_MS: u64 = 3_000;

const COLUMNS: &[Column] = &[
    text("place", 24, 44, 0),
    text("status", 9, 9, 0),
    text("last contact", 12, 12, 0),
    text("decides until", 21, 21, 1),
    text("follower", 16, 28, 2),
    text("note", 12, 120, 3),
];

const FOLLOWER_ID: FormField = FormField::parsed::<CredentialId>("Follower ID", fields::PERMANENT);
const ENFORCEMENT_POINT: FormField =
    FormField::text("Gateways", "The credential IDs that may call it, separated by commas.")
        .flag("--enforcement-point");
const OFFLINE_FOR: FormField =
    FormField::duration("Offline period", "How long it decides without contact, such as 72h.")
        .flag("--offline-for");
const ORG_WIDE_USERS: FormField = FormField::choice(
    "Head office",
    "Whether the copy has the owners and the organisation-wide users.",
    &[("off", "the follower denies them"), ("on", "they are included")],
)
.flag("--org-wide-users");
const EMAILS: FormField = FormField::choice(
    "Email addresses",
    "Needed if tokens or requests name users by them.",
    &[("off", "they are left out"), ("on", "they are included")],
)
.flag("--emails");

pub static SCREEN: Screen = Screen {
    title: "Offline",
    keys: &[
        Binding::new(
            "open",
            "enter",
            "Details",
            "Show all that the store has not received",
            |model, _| {
                *pane_mut(model) = 1;
            },
        )
        .when(can_open),
        Binding::create("new", "n", "Create", "Create a follower", |model, _| create(model)),
        Binding::change("edit", "e", "Edit", "Edit the follower", |model, _| edit(model))
            .when(has_current),
        Binding::change(
            "revoke",
            "d delete",
            "Revoke",
            "Revoke the follower permanently",
            |model, _| revoke(model),
        )
        .when(has_current),
    ],
    filter: Some("a store's name, a place's code, or text in the status, follower or note"),
    age_query: Some(ROWS),
    queries,
    respond,
    focus: |model| if is_open(model) { Focus::Text } else { Focus::Rows(rows(model).len()) },
    pane: |model| (pane_mut(model), 1),
    close: |model| std::mem::take(pane_mut(model)) > 0,
    prose,
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["follower", "list"])),
    ..BLANK
};

pub fn query(model: &Model) -> Option<Query> {
    let request = FollowersRequest::new(Some(model.org.clone()?), At::Local);
    Some(Query::read(ROWS, Read::Followers(request), Fresh::Every(REFRESH_MS)))
}

/// The line for Home, unless all followers are current.
pub fn alert(model: &Model) -> Option<String> {
    let unreachable = all(model).into_iter().filter(|row| !row.is_reachable());
    let (offline, unheard): (Vec<_>, Vec<_>) = unreachable.partition(|row| row.contact.is_some());

    match (offline.len() as u64, unheard.len() as u64) {
        (0, 0) => None,
        (0, unheard) => Some(format!("no contact with {} yet", counted(unheard, "follower"))),
        (offline, _) => Some(format!("changes do not reach {}", counted(offline, "offline store"))),
    }
}

pub fn all(model: &Model) -> Vec<&FollowerRow> {
    reply(model).map(|reply| reply.all().collect()).unwrap_or_default()
}

pub fn status_cell(model: &Model, row: &FollowerRow) -> Cell {
    let theme = &model.theme;
    match row.status {
        _ if row.is_revoked => Cell::new("✗ revoked", theme.bad),
        FollowerStatus::Current => Cell::new("✓ current", theme.good),
        FollowerStatus::Late => Cell::new("▲ late", theme.warn),
        _silent => Cell::new("✗ silent", theme.bad),
    }
}

pub fn last_contact(model: &Model, row: &FollowerRow) -> String {
    match &row.contact {
        Some(contact) => ago(model.wall_ms, contact.at.0),
        None if silent_nodes(model).is_empty() => "never".to_owned(),
        None => "unknown".to_owned(),
    }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = Vec::from_iter(query(model));
    queries.extend(selected(model).and_then(|row| copy::query(model, row)));

    let filter = model.filter_text(View::Followers);
    if !filter.is_empty() {
        queries.push(Query::rows(model, NAMED_STORES, all_stores(), filter));
    }
    Ok(queries)
}

/// Stores a reply. The cursor stays on its follower, wherever a new status moves the row.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let before = selected(model).map(|row| row.id.clone());
    keep_reply(model, key, read, result);

    let at = rows(model).iter().position(|row| Some(&row.id) == before.as_ref());
    if let Some(at) = at.filter(|_| model.view == View::Followers) {
        model.cursors.entry(View::Followers).or_default().at = at;
    }
}

fn reply(model: &Model) -> Option<&FollowersReply> {
    match model.requests.reply(ROWS)? {
        (_, Response::Followers(reply)) => Some(reply),
        _ => None,
    }
}

fn silent_nodes(model: &Model) -> &[u64] {
    reply(model).map(|reply| reply.silent.as_slice()).unwrap_or_default()
}

fn status_counts(model: &Model) -> String {
    let describe = |status: &FollowerStatus| {
        let count = all(model).iter().filter(|row| row.status == *status).count();
        (count > 0).then(|| format!("{count} {}", status.as_str()))
    };
    Vec::from_iter(FollowerStatus::ALL.iter().rev().filter_map(describe)).join(", ")
}

/// The followers that match the filter. Those that decide by an old copy come first, and the
/// current ones last.
fn rows(model: &Model) -> Vec<&FollowerRow> {
    let filter = search_form(model.filter_text(View::Followers));

    let mut rows = all(model);
    rows.retain(|row| matches_filter(row, &filter) || is_at_named_store(model, row));
    rows.sort_by_cached_key(|row| bailiwick_policy::name::sort_key(row.id.as_ref()));
    rows.sort_by_key(|row| (row.is_reachable(), row.decides_until.is_none()));
    rows
}

/// Whether the follower's ID, place, status and note contain every word of a filter.
fn matches_filter(row: &FollowerRow, filter: &str) -> bool {
    // The rows are filtered for every frame, so no text is built without a filter.
    if filter.is_empty() {
        return true;
    }

    let record = FollowerRecord::from(row);
    let text =
        format!("{} {} {} {}", record.id, record.settings.place, record.status, record.note());
    has_words(&text, filter)
}

fn is_at_named_store(model: &Model, row: &FollowerRow) -> bool {
    let Place::Store(code) = &row.settings.place else { return false };
    let Some((Read::List(query, _), Response::List(reply))) = model.requests.reply(NAMED_STORES)
    else {
        return false;
    };

    let mut stores = reply.window.items.iter().filter_map(super::stores::as_store);
    query.text == model.filter_text(View::Followers) && stores.any(|store| store.code == *code)
}

fn selected(model: &Model) -> Option<&FollowerRow> {
    rows(model).get(model.cursor(View::Followers).at).copied()
}

fn current(model: &Model) -> Option<FollowerRecord> {
    selected(model).map(FollowerRecord::from)
}

fn is_open(model: &Model) -> bool {
    pane(model) > 0 && selected(model).is_some()
}

fn can_open(model: &Model) -> Result<(), &'static str> {
    if is_open(model) { Err("the details are already open") } else { has_current(model) }
}

fn has_current(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no follower is selected")
}

fn parse_settings(
    [place, gateways, offline_for, org_wide_users, emails]: [FormEntry; 5],
) -> Result<FollowerFlags, String> {
    Ok(FollowerFlags {
        place: Some(place.parse_required(str::parse)?),
        enforcement_points: Some(gateways.list()),
        offline_for: offline_for.parse(parse_lifetime)?,
        org_wide_users: org_wide_users.parse(parse_switch)?,
        emails: emails.parse(parse_switch)?,
    })
}

fn create(model: &mut Model) {
    let lines = [
        (FOLLOWER_ID, ""),
        (fields::PLACE, ""),
        (ENFORCEMENT_POINT, ""),
        (OFFLINE_FOR, "72h"),
        (ORG_WIDE_USERS, ""),
        (EMAILS, ""),
    ];

    let build = |[id, rest @ ..]: [FormEntry; 6]| {
        let id = id.required()?;
        let mut settings = parse_settings(rest)?;
        settings.enforcement_points.take_if(|ids| ids.is_empty());
        Ok(Subcommand::Follower(FollowerVerb::Create {
            id,
            selector: None,
            settings,
            token_out: None,
        }))
    };

    let note = "The key is shown once: save it on the store's computer.";
    Form::command("New follower", note, &["follower", "create"], lines, build).open(model);
}

fn edit(model: &mut Model) {
    let Some(FollowerRecord { id, settings, .. }) = current(model) else { return };

    let switch = |is_on| if is_on { "on" } else { "off" };
    let lines = [
        (fields::PLACE, settings.place.as_str()),
        (ENFORCEMENT_POINT, &settings.enforcement_points.join(",")),
        (OFFLINE_FOR, &settings.offline_for()),
        (ORG_WIDE_USERS, switch(settings.org_wide_users)),
        (EMAILS, switch(settings.emails)),
    ];

    let ids = vec![id.clone()];
    let build = move |entries| {
        Ok(Subcommand::Follower(FollowerVerb::Edit {
            ids: ids.clone(),
            all: false,
            settings: parse_settings(entries)?,
        }))
    };

    let note = "The follower gets the change at its next contact.";
    Form::command(format!("Edit follower {id}"), note, &["follower", "edit", &id], lines, build)
        .open(model);
}

fn revoke(model: &mut Model) {
    let Some(FollowerRecord { id, .. }) = current(model) else { return };
    let subcommand = Subcommand::Follower(FollowerVerb::Revoke { id: id.clone() });
    let command = Invocation::shown_as(subcommand, &["follower", "revoke", &id]);
    command_line::ask(model, command, None, None);
}

/// The follower's place, in the form that [`names`] replaces.
fn place_of(row: &FollowerRow) -> String {
    match &row.settings.place {
        _ if row.is_hidden => "a store that you cannot see".to_owned(),
        Place::Org => "all stores".to_owned(),
        place => place.to_string(),
    }
}

fn prose(model: &Model) -> Vec<TextLine> {
    let visible =
        rows(model).into_iter().skip(model.cursor(View::Followers).top).take(model.list_rows());
    let mut lines: Vec<TextLine> = visible.map(|row| (place_of(row), model.theme.text)).collect();
    lines.extend(selected(model).into_iter().flat_map(|row| details(model, row)));
    lines
}

fn details(model: &Model, row: &FollowerRow) -> Vec<TextLine> {
    let theme = &model.theme;
    let record = FollowerRecord::from(row);
    let mut lines = copy::describe(model, row);

    let note = record.note();
    if !note.is_empty() {
        lines.push((format!("▲ {note}"), theme.warn));
    }
    for node in silent_nodes(model) {
        lines.push((
            format!("▲ Node {node} does not respond: its latest contacts may be missing."),
            theme.warn,
        ));
    }

    let period = record.settings.offline_for();
    lines.push((format!("Follower {} decides for {period} without contact.", row.id), theme.dim));
    lines
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, "Followers", "", true);
        let empty = ("No followers", "A follower keeps a store deciding while its link is down.");
        let is_filtered = !all(model).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, model.none(empty));
    }
    if is_open(model) {
        return draw_details(model, canvas, area);
    }

    // The list has a title, column headings and a blank line below.
    let height = (rows.len() + 3).min(usize::from(area.height) * 3 / 5) as u16;
    let [list, below] =
        Layout::vertical([Constraint::Length(height), Constraint::Min(0)]).areas(area);

    let table = Table { note: status_counts(model), ..Table::new("Followers", COLUMNS, true) };
    table.rows(canvas, list, &rows, Some(model.cursor(View::Followers)), |_, row| {
        table_row(model, row)
    });
    draw_details(model, canvas, below);
}

fn table_row(model: &Model, row: &FollowerRow) -> Row {
    let until = row.decides_until.filter(|_| !row.is_reachable());
    vec![
        names::in_text(model, &place_of(row)).into(),
        status_cell(model, row),
        last_contact(model, row).into(),
        until.map_or(Cell::new("·", model.theme.dim), |end| styled::date_and_time(end).into()),
        row.id.as_str().into(),
        names::in_text(model, &FollowerRecord::from(row).note()).into(),
    ]
    .into()
}

fn draw_details(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(row) = selected(model) else { return };
    let title = names::in_text(model, &place_of(row));
    let inner = styled::padded(canvas.titled(area, &title, "", is_open(model)), 2);

    let lines = folded(names::in_lines(model, details(model, row)), usize::from(inner.width));
    if is_open(model) {
        canvas.paged(inner, &lines, model.cursor(View::Followers).scroll);
    } else {
        canvas.lines(inner, &lines);
    }
}
