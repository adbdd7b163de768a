//! The screen for any kind of record: a filtered list, and beside it tabs about the record under the cursor. `RECORDS` has the
//! defaults, and each screen names what differs.

use std::cell::LazyCell;

use bailiwick_policy::scopes::Tier;
use bailiwick_rpc::api::{AuditEntry, AuditQuery};
use ratatui::text::Span;

use super::access_groups::default_word;
use super::prelude::*;
use super::{Draw, panes};
use crate::cli::args::{Usage, WhatCan};
use crate::console::filter::{split, status};
use crate::show;

/// A column and its content: the field of this name as the command line shows it, unless a function makes the cells.
pub struct Field {
    pub column: Column,
    name: &'static str,
    cell: Option<fn(&Model, &Item) -> Cell>,
}

/// A column whose title is the name of its field.
pub const fn field(name: &'static str, min: u16, max: u16, priority: u8) -> Field {
    named(name, name, min, max, priority)
}

/// A column whose title differs from the name of its field.
pub const fn named(
    title: &'static str,
    name: &'static str,
    min: u16,
    max: u16,
    priority: u8,
) -> Field {
    Field { column: text(title, min, max, priority), name, cell: None }
}

/// A column whose cells are made by a function.
pub const fn own(column: Column, cell: fn(&Model, &Item) -> Cell) -> Field {
    Field { column, name: "", cell: Some(cell) }
}

/// A tab beside the list.
pub enum Tab {
    Text(&'static str, fn(&Model, &Item) -> Vec<TextLine>),
    /// A list of objects that belong to the record: its name, the list for the rows chosen so far (the record, then the one of
    /// each list tab before), its columns, and the message for an empty list.
    Rows {
        name: &'static str,
        list: fn(&[&Item]) -> Option<List>,
        fields: &'static [Field],
        empty: (&'static str, &'static str),
    },
    /// An answer of the cluster about the record.
    Asked(&'static str, fn(&Model, &Item) -> Option<Read>),
}

impl Tab {
    fn name(&self) -> &'static str {
        match self {
            Self::Text(name, _) | Self::Rows { name, .. } | Self::Asked(name, _) => name,
        }
    }
}

/// What is staged for a record, and all its fields as the command line shows them, except those in `but`.
pub fn card(model: &Model, item: &Item, but: &[&str]) -> Vec<TextLine> {
    let (theme, object, record) = (&model.theme, id(item), show::item(item));
    let staged = model
        .stage
        .edits
        .iter()
        .filter(|staged| object.as_ref().is_some_and(|object| staged.is_about(object)));
    let staged = staged.map(|staged| (format!("± staged: {}", staged.title()), theme.changed));
    let fields =
        record.as_object().into_iter().flatten().filter(|(name, _)| !but.contains(&name.as_str()));
    let text = |name: &str, value: &serde_json::Value| match value.as_u64() {
        Some(moment) if name.ends_with("_at") => ago(model.wall_ms, moment),
        _ => show::word(value),
    };
    let texts = fields
        .map(|(name, value)| (name.replace('_', " "), text(name, value)))
        .filter(|(_, text)| !text.is_empty());
    staged.chain(texts.map(|(name, text)| (format!("{name:<15} {text}"), theme.text))).collect()
}

/// The tab for records that need no special one.
pub const ABOUT: Tab = Tab::Text("Details", |model, item| card(model, item, &[]));

/// The changes of a record, the newest first.
pub const HISTORY: Tab = Tab::Asked("History", |model, item| {
    let object = id(item)?;
    Some(Read::Audit(AuditQuery {
        org: object.org().cloned(),
        object: Some(object),
        max: 50,
        at: model.at(),
        ..AuditQuery::default()
    }))
});

/// What a user, an application, a till or a store may do.
pub const MAY_DO: Tab = Tab::Asked("Access", |model, item| {
    let args = WhatCan { subject: Some(subject(item)?), ..WhatCan::default() };
    tab_request(model, Subcommand::WhatCan(args))
});

/// Who has a bundle, or what a subject has, and when each grant was last used.
pub const GRANTS: Tab = Tab::Asked("Last used", |model, item| {
    let args = Usage { of: Some(id(item)?.to_string()), unused: None, limit: None };
    tab_request(model, Subcommand::Usage(args))
});

/// The tabs of a user or an application.
pub const SUBJECT_TABS: &[Tab] = &[ABOUT, MAY_DO, GRANTS, HISTORY];

/// The columns of the user list.
pub const USER_FIELDS: &[Field] = &[
    field("id", 10, 24, 0),
    field("name", 14, 30, 1),
    field("type", 8, 8, 2),
    own(text("status", 9, 9, 3), super::allocate::status),
    field("places", 10, 40, 4),
    field("email", 12, 40, 5),
];

/// Requests the result of a subcommand, as wide as a tab.
pub fn tab_request(model: &Model, command: impl Into<Invocation>) -> Option<Read> {
    let columns = if model.is_narrow() { model.size.0 } else { model.size.0 * 2 / 5 - 2 };
    Some(Read::Answer(Request { columns: usize::from(columns), ..request(model, command) }))
}

/// The defaults for a screen of records. `noun`, `list` and `fields` must be set.
pub const RECORDS: Screen = Screen {
    filter: Some(COLUMNS),
    tabs: &[ABOUT, GRANTS, HISTORY],
    queries,
    focus: |model| match (pane(model), shown_tab(model)) {
        (pane @ 1.., Some((_, Tab::Rows { .. }))) => Focus::List(QueryKey::Rows(model.view, pane)),
        (1.., _) => Focus::ListOverText(QueryKey::Rows(model.view, 0)),
        (0, _) => Focus::List(QueryKey::Rows(model.view, 0)),
    },
    close: |model| {
        let pane = pane_mut(model);
        // From a list that depends on another, go back to that one.
        let before = std::mem::replace(pane, if *pane > 2 { *pane - 1 } else { 0 });
        before != *pane
    },
    trail: |model| {
        let name = record(model).filter(|_| pane(model) > 0).map(name_of);
        std::iter::once(model.view.title().to_owned()).chain(name).collect()
    },
    command_line: |model| {
        let noun = model.view.screen().noun;
        let list = model.lists.get(&QueryKey::Rows(model.view, pane(model)));
        let shown = || {
            Some(of_org(
                model.org.as_ref(),
                &[noun, "show", &record(model).filter(|_| pane(model) > 0)?.key()],
            ))
        };
        list.and_then(|list| list_words(model, noun, &list.query.list, &list.query.text))
            .or_else(shown)
    },
    draw: |model, canvas, area| {
        let list: Draw =
            |model, canvas, area| draw_rows(model, canvas, area, 0, model.view.title());
        panes(model, canvas, area, [3, 2], [list, draw_tab]);
    },
    ..BLANK
};

/// The columns of a filter for records.
const COLUMNS: &str = "status:active|inactive kind:WORD";

/// Splits a filter into a list, which the cluster filters by `status:` and `kind:`, and the text to search for.
pub fn only(list: List, text: &str) -> Result<(List, String), String> {
    let (columns, text) = split(text, COLUMNS)?;
    let active = columns.get("status").map(|word| status(word, "inactive")).transpose()?;
    let kind = columns.get("kind").map(|word| (*word).into());
    let list = if active.is_none() && kind.is_none() {
        list
    } else {
        List::Only { list: Box::new(list), active, kind }
    };
    Ok((list, text))
}

/// The id of a record; none if only the platform's catalogue has the record.
pub fn id(item: &Item) -> Option<ObjectId> {
    show::object_of(item.clone()).map(|object| object.id())
}

/// A record as the subject of a question; none if it isn't a subject.
pub fn subject(item: &Item) -> Option<String> {
    matches!(
        item,
        Item::User { .. } | Item::Application { .. } | Item::Store { .. } | Item::Till { .. }
    )
    .then(|| id(item))
    .flatten()
    .map(|id| id.to_string())
}

/// Whether a staged edit is about a record.
pub fn is_staged(model: &Model, item: &Item) -> bool {
    // Another default is about two groups, though its edit is one of the org.
    id(item).is_some_and(|id| model.stage.touches(&id))
        || default_word(model, item).text.starts_with('±')
}

/// Whether the cursor is on something.
pub fn has_item(model: &Model) -> Result<(), &'static str> {
    model.item().map(|_| ()).ok_or("no row selected")
}

/// Whether the list has a record under its cursor, also while a tab has the focus.
pub fn has_record(model: &Model) -> Result<(), &'static str> {
    record(model).map(|_| ()).ok_or("no row selected")
}

pub const OPEN: Binding = Binding::new(
    "open",
    "enter",
    "Details",
    "Show details (tab switches to access, usage and history)",
    |model, _| {
        *pane_mut(model) = 1;
    },
)
.when(has_item);

pub const NEW: Binding = Binding::create("new", "n", "Create", "Create an item", |model, _| {
    (model.view.screen().new)(model)
});

pub const EDIT: Binding =
    Binding::change_record("edit", "e", "Edit", "Edit the selected item", |model, _| {
        (model.view.screen().edit)(model)
    });

pub const REMOVE: Binding = Binding::change(
    "remove",
    "d delete",
    "Delete",
    "Delete the item and its dependants, with a preview",
    |model, _| {
        let target = match model.item() {
            Some(Item::Scope { scope, tier: Tier::Tenant, .. }) => {
                model.org.clone().map(|org| ObjectId::Scope(org, scope.clone()))
            }
            other => other.and_then(id),
        };
        let Some(target) = target else {
            return model.notify(
                Tone::Warn,
                "this item belongs to the catalogue or an entity and cannot be deleted",
            );
        };
        let command = Command::Remove { target: target.clone(), force: true };
        pipeline::stage(
            model,
            [Staged {
                target: Some(target.clone()),
                ..Staged::new(format!("delete {target}"), command)
            }],
        );
    },
)
.when(has_item);

/// Stands for the record's key in the command line that [`ask`], [`fill`] and [`edit`] show.
pub const IT: &str = "{}";

fn with_key<'a>(words: &[&'a str], key: &'a str) -> Vec<&'a str> {
    words.iter().map(|word| if *word == IT { key } else { *word }).collect()
}

/// Runs the subcommand that `build` returns for the key of the record under the cursor.
pub fn ask(model: &mut Model, words: &[&str], build: impl FnOnce(String) -> Subcommand) {
    let Some(item) = record(model) else { return };
    let (key, about) = (item.key(), id(item));
    let command = Invocation::shown_as(build(key.clone()), &with_key(words, &key));
    command_line::ask(model, command, about, None);
}

/// Opens the form that creates a record of the current screen. See [`Form::command`].
pub fn create<const N: usize>(
    model: &mut Model,
    note: &'static str,
    lines: [(&'static str, &str); N],
    build: impl Fn([FormEntry; N]) -> Result<Subcommand, String> + Send + Sync + 'static,
) {
    let noun = model.view.screen().noun;
    let title = format!("New {}", noun.replace('-', " "));
    Form::command(title, note, &[noun, "create"], lines, build).open(model);
}

/// Opens a form about the record under the cursor. `build` also receives the record's key.
pub fn fill<const N: usize, I: Into<Invocation>>(
    model: &mut Model,
    title: &str,
    note: &'static str,
    words: &[&str],
    lines: [(&'static str, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<I, String> + Send + Sync + 'static,
) {
    let Some(item) = record(model) else { return };
    form_about(item, title, note, words, lines, build).open(model);
}

/// Opens a form that edits the record under the cursor. Each line has a label and the name of the
/// field that it starts with. `build` receives only the lines that were changed.
pub fn edit<const N: usize>(
    model: &mut Model,
    note: &'static str,
    words: &[&str],
    lines: [(&'static str, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<Subcommand, String> + Send + Sync + 'static,
) {
    let Some(item) = record(model) else { return };
    let texts = lines.map(|(label, field)| (label, typed(item, field)));
    let lines = texts.each_ref().map(|(label, text)| (*label, text.as_str()));
    Form { only_changed: true, ..form_about(item, "Edit", note, words, lines, build) }.open(model);
}

fn form_about<const N: usize, I: Into<Invocation>>(
    item: &Item,
    title: &str,
    note: &'static str,
    words: &[&str],
    lines: [(&'static str, &str); N],
    build: impl Fn(String, [FormEntry; N]) -> Result<I, String> + Send + Sync + 'static,
) -> Form {
    let (title, key) = (format!("{title}: {}", name_of(item)), item.key());
    let words = with_key(words, &key);
    let build = {
        let key = key.clone();
        move |entries| build(key.clone(), entries)
    };
    Form { about: Some(item.clone()), ..Form::command(title, note, &words, lines, build) }
}

/// A field of a record, as the command line shows it.
pub fn value(item: &Item, name: &str) -> String {
    show::item(item).get(name).map(show::word).unwrap_or_default()
}

/// A field of a record as a flag takes it: several values are separated by a sign alone, without blanks.
pub fn typed(item: &Item, name: &str) -> String {
    match show::item(item).get(name) {
        Some(serde_json::Value::Array(values)) => values
            .iter()
            .map(show::word)
            .collect::<Vec<_>>()
            .join(if name == "external_ids" { ";" } else { "," }),
        one => one.map(show::word).unwrap_or_default(),
    }
}

/// What the record has first in a field that lists its grants; none if it has none.
pub fn first_held(model: &Model, name: &str) -> Option<String> {
    let held = value(record(model)?, name);
    held.split([' ', ',']).next().filter(|first| !first.is_empty()).map(str::to_owned)
}

/// Shows the records of a view that a filter lets through.
pub fn show_filtered(model: &mut Model, view: View, filter: &str) {
    go(model, view);
    *pane_mut(model) = 0;
    model.set_filter(view, filter);
}

/// The pane that has the focus.
pub fn pane(model: &Model) -> u8 {
    model.panes.get(&model.view).copied().unwrap_or(0)
}

pub fn pane_mut(model: &mut Model) -> &mut u8 {
    model.panes.entry(model.view).or_default()
}

/// The record under the cursor of the list.
pub fn record(model: &Model) -> Option<&Item> {
    model.row(QueryKey::Rows(model.view, 0))
}

/// The tab that is shown: the first one while the list has the focus.
fn shown_tab(model: &Model) -> Option<(u8, &'static Tab)> {
    let pane = pane(model).max(1);
    model.view.screen().tabs.get(usize::from(pane) - 1).map(|tab| (pane, tab))
}

/// The name of a record, else its key.
pub fn name_of(item: &Item) -> String {
    Some(value(item, "name")).filter(|name| !name.is_empty()).unwrap_or_else(|| item.key())
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Screen { list, tabs, needs_org, .. } = model.view.screen();
    let key = |pane| QueryKey::Rows(model.view, pane);
    let (list, text) = list(model.filter_text(model.view))?;
    let main = Query::rows(model, key(0), list, text);
    // Orgs belong to no org, and so do credentials of operators.
    let mut queries = vec![if *needs_org { main } else { main.with(|query| query.org = None) }];
    // Each list depends on those before it, up to the one that is shown.
    let mut chosen = Vec::from_iter(record(model));
    for (pane, tab) in (1..=pane(model).max(1)).zip(*tabs) {
        if let Tab::Rows { list, .. } = tab {
            let Some(list) = list(&chosen) else { break };
            queries.push(Query::rows(model, key(pane), list, ""));
            chosen.extend(model.row(key(pane)));
        }
    }
    if let (Some(record), Some((pane, Tab::Asked(name, read)))) = (record(model), shown_tab(model))
        && let Some(read) = read(model, record)
    {
        // The last use of grants is asked from all nodes, so ask only once.
        let fresh = if *name == "Last used" { Fresh::Once } else { Fresh::OnChange };
        queries.push(Query::read(QueryKey::Data(model.view, pane), read, fresh));
    }
    Ok(queries)
}

/// The answer to a question about what the cursor is on, or why there is none. Below an old one stands why there is no newer one.
pub fn answered(model: &Model, key: QueryKey, read: &Read) -> Vec<TextLine> {
    let theme = &model.theme;
    let change = |entry: &AuditEntry| {
        let undone = entry.undone_by.map(|by| format!(", undone in r{by}")).unwrap_or_default();
        (
            format!(
                "r{}  {:<12} {} by {}{undone}",
                entry.revision,
                ago(model.wall_ms, entry.at.0),
                entry.command,
                entry.actor_label
            ),
            theme.text,
        )
    };
    let error = model.requests.error(key);
    let mut lines: Vec<TextLine> =
        match model.requests.reply(key).filter(|(asked, _)| asked == read) {
            Some((_, Response::Audit(reply))) => reply.entries.iter().map(change).collect(),
            Some((_, Response::Answer(Answer::Lines(lines, _)))) => {
                lines.iter().map(|line| (line.clone(), theme.text)).collect()
            }
            Some(_) => Vec::new(),
            None => {
                return vec![error.map_or(("Loading…".to_owned(), theme.dim), |error| {
                    (format!("✗ {error}"), theme.bad)
                })];
            }
        };
    lines.extend(error.map(|error| (format!("▲ refresh failed: {error}"), theme.warn)));
    lines
}

/// The columns of a pane's list, and the message for an empty one.
pub fn listed_in(view: View, pane: u8) -> (&'static [Field], (&'static str, &'static str)) {
    let screen = view.screen();
    match usize::from(pane).checked_sub(1).and_then(|at| screen.tabs.get(at)) {
        Some(Tab::Rows { fields, empty, .. }) => (*fields, *empty),
        _ => (screen.fields, screen.empty),
    }
}

pub fn draw_rows(model: &Model, canvas: &mut Canvas<'_>, area: Rect, at: u8, title: &str) {
    let (fields, empty) = listed_in(model.view, at);
    let columns: Vec<Column> = fields.iter().map(|field| field.column).collect();
    Table::new(title, &columns, at == pane(model)).list(
        canvas,
        area,
        model,
        QueryKey::Rows(model.view, at),
        model.none(empty),
        |_, item| Row {
            cells: cells(model, fields, item),
            marked: at == 0 && model.marks(model.view).contains_key(&item.key()),
            changed: is_staged(model, item),
        },
    );
}

pub fn cells(model: &Model, fields: &[Field], item: &Item) -> Vec<Cell> {
    let record = LazyCell::new(|| show::item(item));
    let cell = |field: &Field| match field.cell {
        Some(cell) => cell(model, item),
        None => record.get(field.name).map(show::word).unwrap_or_default().into(),
    };
    fields.iter().map(cell).collect()
}

fn draw_tab(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let (Some(record), Some((pane, tab))) = (record(model), shown_tab(model)) else {
        canvas.titled(area, "Details", "", false);
        return;
    };
    let inner = canvas.titled(area, &name_of(record), "", self::pane(model) > 0);
    let [tabs, below] = Layout::vertical([Constraint::Length(1), Constraint::Min(0)]).areas(inner);
    let names = model.view.screen().tabs.iter().zip(1..).map(|(tab, at)| {
        // The brackets mark the tab on terminals without styles.
        let (text, style) = if at == pane {
            (format!("[{}]", tab.name()), theme.accent)
        } else {
            (format!(" {} ", tab.name()), theme.dim)
        };
        Span::styled(text, style)
    });
    canvas.spans(tabs, names.collect());
    let lines = match tab {
        Tab::Text(_, text) => {
            folded(text(model, record), usize::from(below.width.saturating_sub(1)))
        }
        Tab::Asked(_, read) => read(model, record)
            .map(|read| answered(model, QueryKey::Data(model.view, pane), &read))
            .unwrap_or_default(),
        Tab::Rows { name, .. } => {
            // A list may depend on the row chosen in the tab before.
            let chosen = model.row(QueryKey::Rows(model.view, pane - 1)).filter(|_| pane > 1);
            let title =
                chosen.map_or_else(|| (*name).to_owned(), |row| format!("{name} of {}", row.key()));
            return draw_rows(model, canvas, below, pane, &title);
        }
    };
    canvas.scrolled(below, &lines, model.cursor(model.view).scroll);
}
