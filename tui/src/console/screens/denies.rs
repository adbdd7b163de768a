//! Denials: the requests that were denied, or would have been, as the nodes count them. Equal
//! requests share a row.

use bailiwick_policy::action_resource::failed_test;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::{Denial, DenialsReply, DenialsRequest};

use super::explain;
use super::prelude::*;
use super::records::styled::padded;
use crate::cli::denies::{key, missing};
use crate::console::effect::Effects;
use crate::console::reasons;
use crate::time::{moment, parse_past};

const ROWS: QueryKey = QueryKey::Data(View::Denies, 0);
/// Milliseconds between reads.
const EVERY_MS: u64 = 2_000;
const ROWS_MAX: usize = 500;
const MINUTE_MS: u64 = 60_000;

pub static SCREEN: Screen = Screen {
    title: "Denials",
    keys: KEYS,
    filter: Some("status:denied|observed since:2h, or text in the subject, path or reason code"),
    age_query: Some(ROWS),
    awaits,
    queries,
    respond,
    focus: |model| Focus::Rows(rows(model).len()),
    copied,
    prose,
    draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[Binding::new(
    "open",
    "enter x",
    "Explain",
    "Explain the selected denial at its revision, and what has changed since",
    explain_selected,
)
.when(has_selection)];

const COLUMNS: &[Column] = &[
    figure("age", 6, 0),
    figure("rev", 5, 3),
    text("subject", 20, 30, 0),
    text("request", 20, 64, 0),
    text("reason", 24, 40, 1),
    figure("count", 5, 2),
    text("place", 12, 24, 3),
    // Wider than its text, so that it appears only if the request and the place have room.
    figure("first seen", 20, 4),
];

/// The parts of the filter. Words with an unknown prefix are search text, because subjects contain
/// colons too.
#[derive(Default)]
struct Filter<'a> {
    words: Vec<&'a str>,
    observed: Option<bool>,
    since: Option<&'a str>,
}

/// The rows that the cluster has found; none while the filter is invalid.
pub fn rows(model: &Model) -> &[Denial] {
    match last_reply(model) {
        Some((_, reply)) if request(model).is_ok() => &reply.rows,
        _ => &[],
    }
}

pub fn current(model: &Model) -> Option<&Denial> {
    rows(model).get(model.cursor(View::Denies).at)
}

fn has_selection(model: &Model) -> Result<(), &'static str> {
    current(model).map(|_| ()).ok_or("no denial selected")
}

fn explain_selected(model: &mut Model, _: &mut Effects) {
    explain::open(model, View::Explain);
}

fn awaits(model: &Model) -> Option<QueryKey> {
    let answered = last_reply(model).map(|(request, _)| request);
    (request(model).ok().as_ref() != answered).then_some(ROWS)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    Ok(vec![Query::read(ROWS, Read::Denials(request(model)?), Fresh::Every(EVERY_MS))])
}

/// Stores a reply. The cursor stays on its denial, wherever the row has moved, unless the cursor is
/// on the first row.
fn respond(model: &mut Model, query: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let selected = current(model).map(key).filter(|_| model.cursor(View::Denies).at > 0);
    keep_reply(model, query, read, result);

    if let Some(selected) = selected
        && let Some(at) = rows(model).iter().position(|row| key(row) == selected)
    {
        model.cursors.entry(View::Denies).or_default().at = at;
    }
}

fn copied(model: &Model) -> Option<String> {
    current(model).map(|row| format!("{} {} {}", row.subject, row.method, row.path))
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let filter = parse_filter(model).ok()?;

    let mut words = of_org(model.org.as_ref(), &["audit", "denies"]);
    if let Some(observed) = filter.observed {
        words.push(if observed { "--observed" } else { "--denied" }.to_owned());
    }
    words.extend(filter.since.map(|since| format!("--since={since}")));
    if !filter.words.is_empty() {
        words.push(format!("--text={}", filter.words.join(" ")));
    }
    Some(words)
}

fn request(model: &Model) -> Result<DenialsRequest, String> {
    let Filter { words, observed, since } = parse_filter(model)?;

    // A duration counts from a whole minute, so that the request does not change more often.
    let now = Tick(model.wall_ms / MINUTE_MS * MINUTE_MS);
    let since = since.map(|text| parse_past(text)?.in_utc(now)).transpose()?;

    Ok(DenialsRequest {
        org: model.org.clone(),
        text: words.join(" "),
        max: ROWS_MAX,
        observed,
        since,
    })
}

fn parse_filter(model: &Model) -> Result<Filter<'_>, String> {
    let mut filter = Filter::default();
    for word in model.filter_text(View::Denies).split_whitespace() {
        match word.split_once(':') {
            Some(("status", status)) => filter.observed = Some(parse_is_observed(status)?),
            Some(("since", since)) => filter.since = Some(since),
            _ => filter.words.push(word),
        }
    }
    Ok(filter)
}

/// Parses the value of `status:`, which may be abbreviated.
fn parse_is_observed(status: &str) -> Result<bool, String> {
    match status {
        "" => Err("missing value after `status:`: expected `denied` or `observed`".to_owned()),
        _ if "observed".starts_with(status) => Ok(true),
        _ if "denied".starts_with(status) => Ok(false),
        _ => Err(format!("invalid status `{status}`: expected `denied` or `observed`")),
    }
}

/// The last reply, with its request.
fn last_reply(model: &Model) -> Option<(&DenialsRequest, &DenialsReply)> {
    match model.requests.reply(ROWS)? {
        (Read::Denials(request), Response::Denials(reply)) => Some((request, reply)),
        _ => None,
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let footer = folded(footer(model), usize::from(area.width.saturating_sub(4)));
    let height = u16::try_from(footer.len()).unwrap_or(u16::MAX).min(area.height / 3);
    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(height)]).areas(area);
    canvas.lines(padded(below, 2), &footer);

    let (title, note) = title_and_note(model);
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(list, title, &note, true);
        let empty = ("No recent denials", "A node resets its denial counts when it restarts.");
        let is_filtered = !model.filter_text(View::Denies).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, empty);
    }

    let table = Table { note, ..Table::new(title, COLUMNS, true) };
    table.rows(canvas, list, rows, Some(model.cursor(View::Denies)), |_, row| cells(model, row));
}

fn title_and_note(model: &Model) -> (&'static str, String) {
    let reply = last_reply(model).map(|(_, reply)| reply);
    let title = match reply {
        Some(reply) if reply.visible_only => "Denials in your scope",
        _ => "Denials",
    };

    let state = if model.frozen { "frozen" } else { "live" };
    let note = match reply.map(|reply| reply.since.0) {
        Some(since @ 1..) => format!("since {}, {state}", ago(model.wall_ms, since)),
        _ => state.to_owned(),
    };
    (title, note)
}

fn cells(model: &Model, row: &Denial) -> Row {
    let mut age = Cell::age(model, row.last.0);
    age.text = span_of(model.wall_ms.saturating_sub(row.last.0));

    let or_dot = |text: Option<String>| text.map_or(Cell::new("·", model.theme.dim), Cell::from);

    vec![
        age,
        or_dot(row.revision.map(|revision| format!("r{revision}"))),
        names::in_text(model, &row.subject).into(),
        explain::describe_access(&row.method, &row.path).into(),
        reason_cell(model, row),
        count(row.count).into(),
        or_dot(place_of(row).map(|place| names::in_cell(model, &place))),
        Cell::age(model, row.first.0),
    ]
    .into()
}

fn reason_cell(model: &Model, row: &Denial) -> Cell {
    let reason = match failed_test(&row.path) {
        Some(test) => format!("failed \"{}\"", Limit::of_conditions(test)),
        None => reasons::describe(&row.reason).unwrap_or(&row.reason).to_owned(),
    };

    if row.observed {
        Cell::new(format!("◑ observed: {reason}"), model.theme.warn)
    } else {
        Cell::new(format!("✗ {reason}"), model.theme.bad)
    }
}

/// The subjects and places whose names are read.
fn prose(model: &Model) -> Vec<TextLine> {
    names::of_rows(model, rows(model), model.cursor(View::Denies).top, |row| {
        format!("{} {}", row.subject, place_of(row).unwrap_or_default())
    })
}

/// The place of a request. A till or a store that names no place acts at its own store.
fn place_of(row: &Denial) -> Option<String> {
    if row.place.is_some() {
        return row.place.clone();
    }
    let site = row.subject.strip_prefix("till:").or(row.subject.strip_prefix("store:"))?;
    site.split('/').next().map(|code| format!("store:{code}"))
}

/// The lines below the table: what the counts lack, and the details of the selected row.
fn footer(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut warnings = last_reply(model)
        .map(|(_, reply)| missing(&reply.silent, reply.dropped))
        .unwrap_or_default();
    if let Some(error) = model.requests.error(ROWS).filter(|_| !rows(model).is_empty()) {
        warnings.insert(0, format!("refresh failed: {error}"));
    }

    let mut lines: Vec<TextLine> =
        warnings.into_iter().map(|warning| (format!("▲ {warning}"), theme.warn)).collect();
    lines.extend(current(model).map(|row| (details(model, row), theme.dim)));
    lines
}

fn details(model: &Model, row: &Denial) -> String {
    let reason = reasons::with_code(&row.reason);
    let place = row.place.as_ref().map(|place| format!(" at {place}")).unwrap_or_default();
    let place = names::in_text(model, &place);
    format!("{reason}{place} · {}× · {}", count(row.count), moment(row.last))
}
