//! Lint: what is valid in the policy, but probably a mistake.

use bailiwick_policy::lint::Finding;

use super::prelude::*;
use super::records::styled::padded;
use crate::console::links::Link;
use crate::console::{built_ins, names};
use crate::sentence::capitalised;

const FINDINGS: QueryKey = QueryKey::Data(View::Lint, 0);

const TITLE: &str = "Possible mistakes";
const COLUMNS: &[Column] =
    &[text("kind", 10, 16, 1), text("object", 16, 36, 0), text("finding", 30, 140, 0)];
/// The lines below the table, for the whole text of the selected finding.
const DETAIL_LINES: u16 = 4;

pub static SCREEN: Screen = Screen {
    title: "Lint",
    keys: &[OPEN_OBJECT, built_ins::TOGGLE],
    filter: Some("any text in a row"),
    age_query: Some(FINDINGS),
    queries: |model| {
        Ok(vec![Query::read(FINDINGS, Read::Lint(model.org.clone()), Fresh::OnChange)])
    },
    prose,
    focus: |model| Focus::Rows(findings(model).len()),
    draw,
    command_line: equivalent_command,
    ..BLANK
};

const OPEN_OBJECT: Binding =
    Binding::new("open", "enter", "Open", "Show the object of the finding", |model, _| {
        if let Some(object) = selected_object(model) {
            Link::Object(object).follow(model);
        }
    })
    .when(|model| selected_object(model).map(drop).ok_or("no finding selected"));

fn prose(model: &Model) -> Vec<TextLine> {
    let line =
        |finding: &Finding| (format!("{} {}", finding.place, finding.text), model.theme.text);
    findings(model).into_iter().map(line).collect()
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    let mut words = of_org(model.org.as_ref(), &["policy", "lint"]);
    words.extend(built_ins::flag(model));
    Some(words)
}

fn selected_object(model: &Model) -> Option<String> {
    findings(model).get(model.cursor(View::Lint).at).map(|finding| finding.place.clone())
}

/// The loaded findings that pass the filter.
fn findings(model: &Model) -> Vec<&Finding> {
    let Some((_, Response::Lint(reply))) = model.requests.reply(FINDINGS) else {
        return Vec::new();
    };

    let filter = search_form(model.filter_text(View::Lint));
    reply.findings.iter().filter(|finding| matches_filter(finding, &filter)).collect()
}

fn matches_filter(finding: &Finding, filter: &str) -> bool {
    has_words(&format!("{} {} {}", finding.place, finding.code, finding.text), filter)
}

/// The number of all findings, whether or not they are listed.
fn total_findings(model: &Model) -> u64 {
    match model.requests.reply(FINDINGS) {
        Some((_, Response::Lint(reply))) => reply.counts.values().sum(),
        _ => 0,
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let findings = findings(model);
    let total = total_findings(model);
    if findings.is_empty() {
        let inner = canvas.titled(area, TITLE, "", true);
        let empty = ("No likely mistakes were found", "");
        return absent(canvas, inner, &model.load(FINDINGS), total > 0, empty);
    }

    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(DETAIL_LINES)]).areas(area);
    let cursor = model.cursor(View::Lint);
    let note = format!("showing {} of {}", count(findings.len() as u64), count(total));
    let table = Table { note, ..Table::new(TITLE, COLUMNS, true) };
    table.rows(canvas, list, &findings, Some(cursor), |_, finding| finding_row(model, finding));

    draw_detail(model, canvas, padded(below, 1), findings.get(cursor.at).copied());
}

fn finding_row(model: &Model, finding: &Finding) -> Row {
    let (kind, id) = finding.place.split_once(':').unwrap_or(("", &finding.place));
    // `in_text` leaves an ID unchanged if the object's name is unknown.
    let name = names::in_text(model, &finding.place);
    let object = if name == finding.place { id } else { name.as_str() };

    let kind = Cell::new(kind.replace('-', " "), model.theme.dim);
    vec![kind, object.into(), describe(model, finding).into()].into()
}

/// Draws a blank line, and then the whole text of the selected finding.
fn draw_detail(model: &Model, canvas: &mut Canvas<'_>, area: Rect, finding: Option<&Finding>) {
    let theme = &model.theme;
    let detail = finding.map(|finding| (format!("▲ {}", describe(model, finding)), theme.warn));
    let lines = [(String::new(), theme.text)].into_iter().chain(detail);
    canvas.lines(area, &folded(lines, area.width.into()));
}

fn describe(model: &Model, finding: &Finding) -> String {
    capitalised(&names::in_text(model, &finding.text))
}
