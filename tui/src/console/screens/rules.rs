//! Rules: every rule that the user sees, including those that have expired or start later.

pub mod forms;
pub mod staging;

use bailiwick_admin::results::rules::WrittenRule;
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::{AccessRule, RuleAction};
use bailiwick_policy::model::local_limits::LocalLimit;
use bailiwick_policy::name::{has_words, search_form, sort_key};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::limit::Limit;
use bailiwick_rpc::api::{RowsRequest, RuleFilter};

use super::prelude::*;
use super::records::styled::padded;
use crate::console::effect::Effects;

pub const RULES: QueryKey = QueryKey::Data(View::Rules, 0);

/// The lines below the table, which describe the selected rule in full.
const DETAIL_LINES: u16 = 3;

const COLUMNS: &[Column] = &[
    text("id", 15, 32, 0),
    text("group", 12, 24, 1),
    text("action", 12, 24, 0),
    text("limit", 14, 60, 0),
    text("where", 12, 40, 2),
    text("when", 18, 40, 3),
];

pub static SCREEN: Screen = Screen {
    title: "Rules",
    keys: &[
        Binding::new("open", "enter", "Who can", "List who may do the rule's action", list_holders)
            .when(has_current),
        Binding::create("new", "n", "Create", "Create a rule", |model, _| forms::create(model)),
        Binding::change("edit", "e", "Edit", "Edit the rule's conditions, places and dates", edit)
            .when(has_current),
        Binding::change("remove", "d delete", "Delete", "Delete the rule", remove)
            .when(has_current),
        super::copy::COPY_TO,
    ],
    filter: Some("any text in a row"),
    age_query: Some(RULES),
    queries: |model| Ok(vec![query(model)]),
    focus: |model| Focus::Rows(rows(model).len()),
    copied: |model| current(model).map(|rule| rule.id.to_string()),
    prose: |model| {
        written(model).iter().map(|rule| (describe(model, rule), model.theme.text)).collect()
    },
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["rule", "list"])),
    ..BLANK
};

pub fn query(model: &Model) -> Query {
    let request = RowsRequest::new(model.org.clone(), RuleFilter::written(), model.at());

    Query::read(RULES, Read::Rules(request), Fresh::OnChange)
}

/// The rules that have been read, with their local limits.
pub fn written(model: &Model) -> Vec<WrittenRule> {
    let Some((_, Response::Rules(reply))) = model.requests.reply(RULES) else { return Vec::new() };
    WrittenRule::all(reply.rows.iter().cloned())
}

/// The rules that have been read, without their local limits.
pub fn all(model: &Model) -> Vec<Arc<AccessRule>> {
    written(model).into_iter().map(|written| written.rule).collect()
}

pub fn limit_of(tests: &[RuleTest]) -> Limit {
    Limit::of_tests(tests.iter().flat_map(RuleTest::lowered))
}

fn rows(model: &Model) -> Vec<WrittenRule> {
    let filter = search_form(model.filter_text(View::Rules));
    let mut rules = written(model);
    rules.retain(|rule| filter.is_empty() || matches_filter(model, rule, &filter));

    // The palette opens this screen with an ID as the filter. Other IDs may contain that one, so
    // the exact match comes first.
    rules.sort_by_cached_key(|written| {
        let id = written.rule.id.as_str();
        (id != filter, sort_key(id))
    });
    rules
}

fn matches_filter(model: &Model, rule: &WrittenRule, filter: &str) -> bool {
    let text = [cell_texts(model, rule).join(" "), describe(model, rule)].join(" ");
    has_words(&text, filter)
}

pub(super) fn current(model: &Model) -> Option<Arc<AccessRule>> {
    rows(model).into_iter().nth(model.cursor(View::Rules).at).map(|written| written.rule)
}

fn has_current(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no rule selected")
}

fn list_holders(model: &mut Model, _: &mut Effects) {
    let Some(rule) = current(model) else { return };
    let RuleAction { entity, action } = &rule.terms.allow;

    let resource = ActionResource::new(entity, action).to_string();
    super::who_can::open_for(model, action.to_string(), resource, None);
}

fn edit(model: &mut Model, _: &mut Effects) {
    if let Some(rule) = current(model) {
        forms::edit(model, &rule);
    }
}

fn remove(model: &mut Model, _: &mut Effects) {
    if let Some(rule) = current(model) {
        forms::remove(model, &rule);
    }
}

fn cell_texts(model: &Model, WrittenRule { rule, limits }: &WrittenRule) -> [String; 6] {
    let terms = &rule.terms;
    let local_limits = match limits.limits.len() {
        0 => String::new(),
        count => format!(", {count} local"),
    };

    [
        rule.id.to_string(),
        names::in_cell(model, &format!("user-group:{}", terms.group)),
        terms.allow.to_string(),
        limit_of(&terms.tests).to_string(),
        names::in_cell(model, &describe_places(rule)) + &local_limits,
        styled::period(model.wall_ms, terms.bounds),
    ]
}

fn describe_places(rule: &AccessRule) -> String {
    let list = |places: &[Place]| Vec::from_iter(places.iter().map(Place::to_string)).join(", ");
    let terms = &rule.terms;
    let at = if terms.at.is_empty() { "everywhere".to_owned() } else { list(&terms.at) };

    if terms.except.is_empty() { at } else { format!("{at} except {}", list(&terms.except)) }
}

fn describe(model: &Model, WrittenRule { rule, limits }: &WrittenRule) -> String {
    let terms = &rule.terms;
    let RuleAction { entity, action } = &terms.allow;

    let mut parts = vec![
        format!("user-group:{} may {action} {entity}", terms.group),
        limit_of(&terms.tests).to_string(),
        describe_places(rule),
        styled::period(model.wall_ms, terms.bounds),
    ];
    for LocalLimit { place, bounds, amount } in &limits.limits {
        let period = styled::period(model.wall_ms, *bounds);
        parts.push(format!("up to {amount} at {place} {period}").trim_end().to_owned());
    }

    parts.retain(|part| !part.is_empty());
    parts.join(" · ")
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = rows(model);
    let cursor = model.cursor(View::Rules);
    let Some(selected) = rows.get(cursor.at) else {
        let inner = canvas.titled(area, SCREEN.title, "", true);
        let empty = ("No rules", "A rule lets a user group do something, within limits.");
        let is_filtered = !all(model).is_empty();
        return absent(canvas, inner, &model.load(RULES), is_filtered, empty);
    };

    let heights = [Constraint::Min(1), Constraint::Length(DETAIL_LINES.min(area.height / 4))];
    let [list, below] = Layout::vertical(heights).areas(area);
    let note = format!("{} of {}", cursor.at + 1, rows.len());
    let table = Table { note, ..Table::new(SCREEN.title, COLUMNS, true) };
    table.rows(canvas, list, &rows, Some(cursor), |_, written| cells(model, written));

    let below = padded(below, 2);
    let details = [(names::in_text(model, &describe(model, selected)), model.theme.text)];
    canvas.lines(below, &folded(details, below.width.into()));
}

fn cells(model: &Model, written: &WrittenRule) -> Row {
    let is_in_effect = written.rule.terms.bounds.hold(Tick(model.wall_ms));
    let style = if is_in_effect { model.theme.text } else { model.theme.dim };

    Vec::from(cell_texts(model, written).map(|text| Cell::new(text, style))).into()
}
