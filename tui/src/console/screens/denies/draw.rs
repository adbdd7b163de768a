//! Draws the denials: the table of groups or of one group's subjects, and the details below it.

use bailiwick_policy::action_resource::failed_test;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::{Denial, DenialGroup, DenialMode};
use ratatui::style::Style;

use super::{DENIALS, Listed, access_group, current, current_group, filter_error, listed, reply};
use crate::cli::denies::{describe_request, missing};
use crate::console::reasons;
use crate::console::screens::explain::describe_access;
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::{date_and_time, padded};

const GROUP_COLUMNS: &[Column] = &[
    text("request", 28, 64, 0),
    figure("calls", 5, 1),
    figure("stores", 6, 3),
    text("denied by", 18, 64, 0),
    figure("last", 6, 2),
];

const SUBJECT_COLUMNS: &[Column] = &[
    text("subject", 18, 30, 0),
    text("place", 20, 28, 3),
    text("last request", 28, 64, 0),
    figure("calls", 5, 1),
    figure("last", 6, 2),
];

const EMPTY: (&str, &str) =
    ("No denials", "Calls that are denied, or that a trial would deny, appear here.");

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let footer = folded(footer(model), usize::from(area.width.saturating_sub(4)));
    let height = u16::try_from(footer.len()).unwrap_or(u16::MAX).min(area.height / 3);
    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(height)]).areas(area);
    canvas.lines(padded(below, 2), &footer);

    let title = title(model);
    let table = |columns| Table { note: note(model), ..Table::new(&title, columns, true) };
    let cursor = Some(model.cursor(View::Denies));
    match listed(model) {
        Listed::Groups([]) | Listed::Subjects([]) => {
            let inner = canvas.titled(list, &title, &note(model), true);
            let is_filtered = !model.filter_text(View::Denies).is_empty();
            absent(canvas, inner, &load(model), is_filtered, EMPTY);
        }
        Listed::Groups(groups) => {
            table(GROUP_COLUMNS).rows(canvas, list, groups, cursor, |_, it| group_row(model, it));
        }
        Listed::Subjects(rows) => {
            table(SUBJECT_COLUMNS).rows(canvas, list, rows, cursor, |_, it| subject_row(model, it));
        }
    }
}

/// The subjects and places whose names are read.
pub(super) fn prose(model: &Model) -> Vec<TextLine> {
    match listed(model) {
        Listed::Groups(groups) => {
            names::of_rows(model, groups, model.cursor(View::Denies).top, |group| {
                group.latest.subject.clone()
            })
        }
        Listed::Subjects(rows) => {
            names::of_rows(model, rows, model.cursor(View::Denies).top, |row| {
                format!("{} {}", row.subject, place_of(row).unwrap_or_default())
            })
        }
    }
}

fn load(model: &Model) -> Load {
    match (filter_error(model), model.load(DENIALS)) {
        (Some(error), _) => Load::Refused(error.to_string()),
        // The last answer was about the list of groups.
        (None, Load::Ready) if reply(model).is_none() => Load::Loading,
        (None, load) => load,
    }
}

fn title(model: &Model) -> String {
    match &model.denials.open {
        Some(open) => request_of(&open.group),
        None if reply(model).is_some_and(|reply| reply.visible_only) => {
            "Denials in your scope".to_owned()
        }
        None => "Denials".to_owned(),
    }
}

/// How many rows are left out, and how far back the nodes' records go.
fn note(model: &Model) -> String {
    let mut parts = Vec::new();
    if let Some(reply) = reply(model) {
        let (shown, total) = match listed(model) {
            Listed::Groups(groups) => (groups.len() as u64, reply.groups_total),
            Listed::Subjects(rows) => (rows.len() as u64, reply.rows_total),
        };
        if (1..total).contains(&shown) {
            parts.push(format!("latest {} of {}", count(shown), count(total)));
        }
        if reply.since.0 > 0 {
            parts.push(format!("covers {}", span_of(model.wall_ms.saturating_sub(reply.since.0))));
        }
    }

    parts.push(if model.frozen { "frozen" } else { "live" }.to_owned());
    parts.join(", ")
}

fn group_row(model: &Model, group: &DenialGroup) -> Row {
    let stores = match group.stores {
        0 => Cell::new("·", model.theme.dim),
        stores => count(stores).into(),
    };

    vec![
        Cell::request(request_of(group)),
        count(group.count).into(),
        stores,
        cause_cell(model, group),
        age_cell(model, group.latest.last),
    ]
    .into()
}

fn request_of(DenialGroup { key, .. }: &DenialGroup) -> String {
    if key.is_unknown() {
        describe_request(key)
    } else {
        describe_access(&key.method, &key.resource)
    }
}

/// The access group that denies, or else the reason. A wide terminal has room for both.
fn cause_cell(model: &Model, group: &DenialGroup) -> Cell {
    let reason = describe_reason(&group.latest);
    let cause = match access_group(group) {
        Some((_, name)) if model.is_narrow() => name.to_string(),
        Some((_, name)) => format!("{name}: {reason}"),
        None => reason,
    };

    let (sign, style) = mode_sign(model, group.key.mode);
    Cell::new(format!("{sign} {cause}"), style)
}

fn mode_sign(model: &Model, mode: DenialMode) -> (&'static str, Style) {
    match mode {
        DenialMode::Enforced => ("✗", model.theme.bad),
        DenialMode::Trial => ("◑ trial", model.theme.accent),
        DenialMode::Open => ("▲ open", model.theme.warn),
    }
}

fn subject_row(model: &Model, row: &Denial) -> Row {
    let place = match place_of(row) {
        Some(place) => names::in_cell(model, &place).into(),
        None => Cell::new("·", model.theme.dim),
    };

    vec![
        names::in_text(model, &row.subject).into(),
        place,
        Cell::request(describe_access(&row.method, &row.path)),
        count(row.count).into(),
        age_cell(model, row.last),
    ]
    .into()
}

fn age_cell(model: &Model, then: Tick) -> Cell {
    Cell::new(span_of(model.wall_ms.saturating_sub(then.0)), model.theme.dim)
}

fn describe_reason(row: &Denial) -> String {
    match failed_test(&row.path) {
        Some(test) => format!("failed \"{}\"", Limit::of_conditions(test)),
        None => reasons::describe(&row.reason).unwrap_or(&row.reason).to_owned(),
    }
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
    let mut warnings = reply(model).map(missing).unwrap_or_default();
    if let Some(error) = model.requests.error(DENIALS).filter(|_| current(model).is_some()) {
        warnings.insert(0, format!("refresh failed: {error}"));
    }

    let mut lines: Vec<TextLine> =
        warnings.into_iter().map(|warning| (format!("▲ {warning}"), theme.warn)).collect();
    if let Some(row) = current(model) {
        lines.push((verdict(model, row), mode_sign(model, row.mode()).1));
        lines.extend(details(model, row).into_iter().map(|line| (line, theme.dim)));
    }
    lines
}

/// Says whether the calls were denied, by which access group, and why.
fn verdict(model: &Model, row: &Denial) -> String {
    let name = current_group(model).and_then(access_group).map(|(_, name)| name);
    let group = name.as_deref().unwrap_or("the group");
    let outcome = match row.mode() {
        DenialMode::Enforced if name.is_none() => "Denied".to_owned(),
        DenialMode::Enforced => format!("Denied by {group}"),
        DenialMode::Trial => format!("Permitted, but {group} would deny"),
        DenialMode::Open => format!("The store is open, but {group} would deny"),
    };
    format!("{outcome}: {}", describe_reason(row))
}

/// Who made the calls and when, and for a subject its other paths.
fn details(model: &Model, row: &Denial) -> Vec<String> {
    let last = date_and_time(row.last);
    if let Listed::Groups(_) = listed(model) {
        let subject = names::in_text(model, &row.subject);
        let others = match current_group(model).map_or(0, |group| group.subjects) {
            0 | 1 => String::new(),
            subjects => format!(" and {} more", count(subjects - 1)),
        };
        let code = if model.is_narrow() { String::new() } else { format!(" · {}", row.reason) };
        return vec![format!("{subject}{others} · last {last}{code}")];
    }

    let place = row.place.as_ref().map(|place| format!(" · at {}", names::in_cell(model, place)));
    let first = date_and_time(row.first);
    let mut lines = vec![format!("First {first} · last {last}{}", place.unwrap_or_default())];
    if !row.other_requests.is_empty() {
        lines.push(format!("Also {}", row.other_requests.join(", ")));
    }
    lines
}
