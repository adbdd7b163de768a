//! Draws an explanation: the decision, what has changed since, the suggested fixes and the facts.

use std::ops::Range;

use bailiwick_admin::results::denies::{CurrentDecision, PastDecision};
use bailiwick_policy::explain::Explanation;
use bailiwick_rpc::api::{CheckReply, CheckRequest, DecisionHistoryReply, ExplainReply};
use ratatui::style::Style;

use super::{
    ANSWER, HISTORY_SINCE, OTHERS, PAST, describe_access, history, limit, past_reply, remedies,
    reply,
};
use crate::cli::check::freshness;
use crate::console::reasons;
use crate::console::screens::answers::sheet::{Sheet, output_style};
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::{date_and_time, padded};
use crate::console::theme::Theme;
use crate::show::changes_lines;

/// The lines that are shown of the change that led to the current decision.
const CHANGE_LINES: usize = 2;

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let inner = canvas.titled(area, &title(model), "", true);

    match (model.requests.error(ANSWER), reply(model)) {
        (Some(error), _) => {
            canvas.centered(inner, &format!("✗ {error}"), theme.bad, "Press e to edit the request.")
        }
        (None, Some(current)) if super::awaits(model).is_none() => {
            draw_answer(model, canvas, padded(inner, 2), current)
        }
        _ if model.explain.is_complete() => canvas.centered(inner, "Loading…", theme.dim, ""),
        _ => canvas.centered(
            inner,
            "Find out why a request is permitted or denied",
            theme.dim,
            "Press e to enter a request, or select one in Denials.",
        ),
    }
}

fn title(model: &Model) -> String {
    if !model.explain.is_complete() || limit::failure(model).is_some() {
        return "Explain".to_owned();
    }

    let CheckRequest { subject, action, resource, context, .. } = &model.explain.question;
    let prefix = if model.explain.assumes_pending { "With pending changes: " } else { "" };
    let place = context.place.as_ref().map(|place| format!(" at {place}")).unwrap_or_default();
    format!("{prefix}Can {subject} {}{place}?", describe_access(action, resource))
}

fn draw_answer(model: &Model, canvas: &mut Canvas<'_>, area: Rect, current: &ExplainReply) {
    let mut sheet = Sheet::new(area.width);
    let selected_fix = add_answer(model, &mut sheet, current);
    sheet.draw(canvas, area, model.cursor(View::Explain).scroll);

    // The canvas records the range of scroll positions at which the selected fix is visible.
    if let Some(lines) = selected_fix {
        // The last row may say that more lines follow.
        let first = (lines.end + 1).saturating_sub(usize::from(area.height));
        canvas.scroll_chosen = (first.min(canvas.scroll_end), lines.start);
    }
}

/// Adds the whole explanation. Returns the lines of the selected fix, if fixes are shown.
fn add_answer(model: &Model, sheet: &mut Sheet, current: &ExplainReply) -> Option<Range<usize>> {
    if limit::failure(model).is_some() {
        limit::add_failure(model, sheet);
        limit::add_limits(model, sheet);
        return None;
    }

    let conditions = limit::open_conditions(model);
    if !conditions.is_empty() {
        limit::add_conditions(model, sheet, &conditions);
        limit::add_limits(model, sheet);
        return None;
    }

    let past = past_reply(model).filter(|past| past.reply.decision != "indeterminate");
    let shown = past.unwrap_or(current);
    add_decision(model, sheet, shown, past.is_some());
    add_current_decision(model, sheet, past, current);
    limit::add_limits(model, sheet);
    let selected_fix = add_fixes(model, sheet);
    add_facts(model, sheet, shown);
    selected_fix
}

/// Relates a request about the past to the current decision.
fn add_current_decision(
    model: &Model,
    sheet: &mut Sheet,
    past: Option<&ExplainReply>,
    current: &ExplainReply,
) {
    match (past, model.explain.past_revision()) {
        (Some(past), _) => {
            add_origin(model, sheet);
            add_history(model, sheet, past, current);
        }
        (None, Some(revision)) => {
            let error = model.requests.error(PAST).map(ToString::to_string);
            let why = error.unwrap_or_else(|| "it is no longer retained".to_owned());
            let text = format!("▲ This is the current decision. Cannot read r{revision}: {why}");
            sheet.line(text, model.theme.warn);
        }
        (None, None) => {}
    }
}

fn add_decision(model: &Model, sheet: &mut Sheet, shown: &ExplainReply, is_past: bool) {
    let theme = &model.theme;
    let reply = &shown.reply;

    let (sign, style) = verdict_style(theme, reply);
    let mut text = format!("{sign} {}", reply.decision.to_uppercase());
    if is_past {
        text += &format!(" at r{}", reply.revision);
    }
    if let Some(denial) = model.explain.denial.as_ref().filter(|_| is_past) {
        text += &format!(", {}", ago(model.wall_ms, denial.last.0));
    }
    if let Some(time) = model.explain.time.filter(|_| is_past) {
        text += &format!(", {}", date_and_time(time));
    }
    match &reply.would_deny {
        Some(reason) => text += &format!(" · would deny: {}", describe_reason(reason)),
        None => text += &format!(" · {}", describe_reason(reply.reason_and_detail().0)),
    }
    sheet.line(text, style);

    if let Some(explanation) = &shown.explanation {
        sheet.line(format!("  {}", without_codes(&explanation.sentence)), theme.text);
    }

    let reason = reply.would_deny.as_deref().unwrap_or(reply.reason_and_detail().0);
    if let Some(denial) = &model.explain.denial
        && is_past
        && denial.reason != *reason
    {
        let text = format!(
            "▲ The recorded reason differs: {}. It depends on details of the request that are \
             not recorded.",
            describe_reason(&denial.reason)
        );
        sheet.line(text, theme.warn);
    }
}

/// Adds the change that caused a past decision, once it is known.
fn add_origin(model: &Model, sheet: &mut Sheet) {
    let Some(origin) = history(model).and_then(|reply| reply.origin.as_ref()) else { return };

    let PastDecision { summary, cause, .. } = PastDecision::from(origin);
    sheet.line(format!("  {summary}: {cause}"), model.theme.text);
}

/// Adds the current decision on a past request, and the change that led to it.
fn add_history(model: &Model, sheet: &mut Sheet, past: &ExplainReply, current: &ExplainReply) {
    let theme = &model.theme;
    if current.reply.revision <= past.reply.revision {
        return;
    }

    sheet.heading(theme, "Since then");
    match history(model) {
        Some(history) => add_cause_of_change(model, sheet, history),
        None => add_verdict_without_cause(model, sheet, &current.reply),
    }
}

/// Adds only the current decision, while its history is loading or if that cannot be read.
fn add_verdict_without_cause(model: &Model, sheet: &mut Sheet, current: &CheckReply) {
    let theme = &model.theme;
    let (sign, style) = verdict_style(theme, current);
    let verdict = current.decision.to_uppercase();
    let reason = describe_reason(current.reason_and_detail().0);
    sheet.line(format!("{sign} {verdict} now · {reason}"), style);

    if let Some(error) = model.requests.error(HISTORY_SINCE) {
        sheet.line(format!("▲ Cannot find the change: {error}"), theme.warn);
    }
}

fn add_cause_of_change(model: &Model, sheet: &mut Sheet, reply: &DecisionHistoryReply) {
    let theme = &model.theme;
    let (sign, style) = verdict_style(theme, &reply.current);
    let now = CurrentDecision::from(reply);
    let reason = describe_reason(reply.current.reason_and_detail().0);
    sheet.line(format!("{sign} {} · {reason}", now.summary), style);

    if let Some(cause) = &now.cause {
        sheet.line(format!("  {cause}"), theme.text);
    }
    if let Some(entry) = reply.entry.as_ref().filter(|_| !reply.is_time_limit) {
        for line in changes_lines(&entry.changes, entry.changes_total, CHANGE_LINES) {
            sheet.line(format!("  {line}"), output_style(theme, &line));
        }
    }
}

/// Adds the fixes for the current decision. Returns the lines of the selected one.
fn add_fixes(model: &Model, sheet: &mut Sheet) -> Option<Range<usize>> {
    let theme = &model.theme;
    let fixes = remedies(model);
    if fixes.is_empty() {
        add_missing_fix_note(model, sheet);
        return None;
    }

    let heading =
        if fixes.len() == 1 { "Suggested fix" } else { "Suggested fixes, smallest first" };
    sheet.heading(theme, heading);

    let mut selected = None;
    for (at, fix) in fixes.iter().enumerate() {
        let start = sheet.height();
        if at == model.cursor(View::Explain).at {
            sheet.line(format!("▸ {}", fix.text), theme.accent);
            selected = Some(start..sheet.height());
        } else {
            sheet.line(format!("  {}", fix.text), theme.text);
        }
    }
    selected
}

/// Tells a user with limited rights whom to ask about a denial for which they are offered no fix.
fn add_missing_fix_note(model: &Model, sheet: &mut Sheet) {
    let is_denied = reply(model).is_some_and(|current| current.reply.decision == "deny");
    if is_denied && !model.sees_all() {
        let text = "  None that you may make or propose. If the access is needed, ask an owner.";
        sheet.heading(&model.theme, "Suggested fix");
        sheet.line(text, model.theme.text);
    }
}

fn add_facts(model: &Model, sheet: &mut Sheet, shown: &ExplainReply) {
    let theme = &model.theme;
    let reply = &shown.reply;

    sheet.heading(theme, "How it was decided");
    for (label, text) in shown.explanation.iter().flat_map(facts) {
        let is_condition = matches!(label.as_str(), "requires" | "places");
        sheet.field(&label, &text, if is_condition { theme.warn } else { theme.text });
    }

    if let Some(totals) = permitted_subjects(model) {
        let when = if model.explain.past_revision().is_some() { " at present" } else { "" };
        sheet.field("who can", &format!("{totals}{when}"), theme.text);
    }
    sheet.field("code", &format!("{} ({})", reply.reason_and_detail().0, reply.code), theme.dim);
    sheet.field("state", &freshness(&reply.into()), theme.dim);
}

/// The labelled facts of an explanation, which follow its decision and its sentence.
fn facts(explanation: &Explanation) -> Vec<(String, String)> {
    let lines = Explanation { remedies: Vec::new(), ..explanation.clone() }.lines();
    let split = |line: &String| {
        let (label, text) = line.trim_start().split_once(' ')?;
        Some((label.to_owned(), without_codes(text.trim_start())))
    };
    lines.iter().skip(2).filter_map(split).collect()
}

/// How many subjects have the access now. Only a caller who sees the whole organisation is told.
fn permitted_subjects(model: &Model) -> Option<String> {
    let (Read::WhoCan(asked), Response::WhoCan(reply)) = model.requests.reply(OTHERS)? else {
        return None;
    };

    let question = &model.explain.question;
    if (&asked.action, &asked.resource) != (&question.action, &question.resource)
        || reply.totals.is_empty()
    {
        return None;
    }

    let totals = reply.totals.iter().filter(|(_, total)| *total > 0);
    let totals: Vec<String> = totals.map(|(kind, total)| counted(*total, kind)).collect();
    Some(if totals.is_empty() { "nobody".to_owned() } else { totals.join(", ") })
}

fn verdict_style(theme: &Theme, reply: &CheckReply) -> (&'static str, Style) {
    match (reply.decision.as_str(), &reply.would_deny) {
        ("permit", None) => ("✓", theme.good),
        ("permit", Some(_)) => ("◑", theme.warn),
        ("deny", _) => ("✗", theme.bad),
        _ => ("◌", theme.warn),
    }
}

fn describe_reason(code: &str) -> &str {
    reasons::describe(code).unwrap_or(code)
}

/// Replaces the reason codes in a text with their descriptions, and spells out the kinds of grant.
fn without_codes(text: &str) -> String {
    text.split(' ').map(spell_out).collect::<Vec<_>>().join(" ")
}

/// Spells out a word that is a typed grant, such as `user-group:cashiers`, or a reason code.
fn spell_out(word: &str) -> String {
    const KINDS: [&str; 6] =
        ["permission", "permission-set", "access-control", "user-group", "privilege", "role"];
    if let Some((kind, id)) = word.split_once(':').filter(|(kind, _)| KINDS.contains(kind)) {
        return format!("{} {id}", kind.replace('-', " "));
    }

    let code = word.trim_matches(['(', ')', ',', ';']);
    match reasons::describe(code) {
        // Codes without an underscore are also ordinary words.
        Some(description) if code.contains('_') => word.replace(code, description),
        _ => word.to_owned(),
    }
}
