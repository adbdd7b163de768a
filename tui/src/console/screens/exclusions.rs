//! Exclusions: permission sets, user groups and roles of which nobody may hold two.

use bailiwick_admin::results::exclusions::{ExclusionList, ExclusionRecord};

use super::prelude::*;
use crate::cli::args::ExclusionVerb;
use crate::cli::args::PolicyVerb;
use crate::cli::attachments;
use crate::console::{command_line, names};
use crate::parse::parse_switch;

const ROWS: QueryKey = QueryKey::Data(View::Exclusions, 0);

const MEMBERS: &str = "Separate them with commas. An exclusion needs two members in all.";
const PERMISSION_SET: FormField =
    FormField::record("Permission sets", MEMBERS, || List::Sets).list().flag("--permission-set");
const USER_GROUP: FormField =
    FormField::record("User groups", MEMBERS, || List::UserGroups).list().flag("--user-group");
const ROLE: FormField = FormField::record("Roles", MEMBERS, || List::Roles).list().flag("--role");
const OVERLAPPING_PLACES_ONLY: FormField = FormField::choice(
    "Only at one place",
    "Optional: whether two of the sets are allowed at different stores.",
    &[("off", "nobody may hold two anywhere"), ("on", "allowed without a common store")],
)
.extra()
.flag("--overlapping-places-only");

pub static SCREEN: Screen = Screen {
    title: "Exclusions",
    keys: &[
        Binding::new(
            "open",
            "enter",
            "Violations",
            "List who violates the exclusion",
            |model, _| show_violations(model),
        )
        .when(has_current),
        Binding::create("new", "n", "Create", "Create an exclusion", |model, _| {
            open_form(model, None)
        }),
        Binding::change("edit", "e", "Edit", "Edit the exclusion", |model, _| {
            open_form(model, current(model))
        })
        .when(has_current),
        Binding::change("remove", "d delete", "Delete", "Delete the exclusion", |model, _| {
            remove(model)
        })
        .when(has_current),
    ],
    filter: Some("any text in a row"),
    age_query: Some(ROWS),
    queries,
    prose: |model| {
        all_exclusions(model).iter().map(|row| (row.describe(), model.theme.text)).collect()
    },
    focus: |model| Focus::Rows(rows(model).len()),
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["policy", "exclusion", "list"])),
    ..BLANK
};

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Some(org) = &model.org else { return Ok(Vec::new()) };
    let request = attachments::request(org, ObjectId::Org(org.clone()), model.at());
    Ok(vec![Query::read(ROWS, Read::Attachments(request), Fresh::OnChange)])
}

fn all_exclusions(model: &Model) -> Vec<ExclusionRecord> {
    let Some((_, Response::Attachments(attachments))) = model.requests.reply(ROWS) else {
        return Vec::new();
    };
    ExclusionList::new(attachments).exclusions
}

fn rows(model: &Model) -> Vec<ExclusionRecord> {
    let filter = search_form(model.filter_text(View::Exclusions));
    let mut rows = all_exclusions(model);
    rows.retain(|row| matches_filter(model, row, &filter));
    rows
}

/// Whether the row, as displayed, contains every word of a filter.
fn matches_filter(model: &Model, row: &ExclusionRecord, filter: &str) -> bool {
    has_words(&format!("{} {}", row.id, names::in_text(model, &row.describe())), filter)
}

fn current(model: &Model) -> Option<ExclusionRecord> {
    rows(model).into_iter().nth(model.cursor(View::Exclusions).at)
}

fn has_current(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no exclusion is selected")
}

fn show_violations(model: &mut Model) {
    if let Some(ExclusionRecord { id, .. }) = current(model) {
        show_filtered(model, View::Lint, &format!("exclusion `{id}`"));
    }
}

fn open_form(model: &mut Model, edited: Option<ExclusionRecord>) {
    let title = if edited.is_some() { "Edit exclusion" } else { "New exclusion" };

    let old = edited.unwrap_or_default();
    let [sets, groups, roles] =
        [&old.permission_sets, &old.user_groups, &old.roles].map(|ids| ids.join(","));
    let lines = [
        (fields::ID, old.id.as_str()),
        (PERMISSION_SET, &sets),
        (USER_GROUP, &groups),
        (ROLE, &roles),
        (OVERLAPPING_PLACES_ONLY, if old.overlapping_places_only { "on" } else { "" }),
    ];
    let note =
        "Nobody can be given two of these. Those who have two keep them, and Lint lists them.";

    let build = |[id, sets, groups, roles, overlapping_only]: [FormEntry; 5]| {
        Ok(Subcommand::Policy(PolicyVerb::Exclusion(ExclusionVerb::Set {
            id: id.required()?,
            sets: sets.list(),
            groups: groups.list(),
            roles: roles.list(),
            overlapping_places_only: overlapping_only.parse(parse_switch)?.unwrap_or(false),
        })))
    };
    Form::command(title, note, &["policy", "exclusion", "set"], lines, build).open(model);
}

fn remove(model: &mut Model) {
    let Some(ExclusionRecord { id, .. }) = current(model) else { return };
    let subcommand =
        Subcommand::Policy(PolicyVerb::Exclusion(ExclusionVerb::Remove { id: id.clone() }));
    let command = Invocation::shown_as(subcommand, &["policy", "exclusion", "remove", &id]);
    command_line::ask(model, command, None, None);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    const COLUMNS: &[Column] = &[text("id", 12, 32, 0), text("at most one of", 30, 160, 0)];

    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, SCREEN.title, "", true);
        let empty =
            ("No exclusions", "An exclusion keeps one person from holding conflicting rights.");
        let is_filtered = !all_exclusions(model).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, model.none(empty));
    }

    let cursor = Some(model.cursor(View::Exclusions));
    Table::new(SCREEN.title, COLUMNS, true).rows(canvas, area, &rows, cursor, |_, row| {
        vec![row.id.as_str().into(), names::in_text(model, &row.describe()).into()].into()
    });
}
