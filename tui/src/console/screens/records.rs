//! The screen for any kind of record: a filtered list, from which a record opens with its tabs.
//! `RECORDS` has the defaults, and each screen names what differs.

mod attached;
mod card;
mod directory;
mod forms;
pub mod group_sets;
mod overview;
pub mod report_tabs;
mod store;
pub mod styled;
pub(super) mod transfer;
mod user_group;
mod view;

use std::cell::LazyCell;

use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::scopes::Tier;

pub use self::attached::{is_linked, permanent_places};
pub use self::forms::*;
use self::report_tabs::ReportTab;
pub use self::view::{draw_list_above_summary, draw_rows};
use super::access_groups::default_group_marker;
use super::bundles::is_predefined;
use super::matrices::draft;
use super::prelude::*;
use super::rights;
use crate::console::command_line::command_path;
use crate::console::effect::Effects;
use crate::console::filter::{split, status};
use crate::console::links::Link;
use crate::console::listing::Listing;
use crate::show;

/// A column and its content. `cell` builds the cells if it is set. Otherwise, they show the
/// record's field `name` as the command line prints it.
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

/// A tab of an open record.
pub enum Tab {
    Overview,
    /// What a user, an application, a store or a till may do.
    Rights,
    /// A list of objects that belong to the record.
    Rows {
        name: &'static str,
        /// The list for the rows chosen so far: the record, then the row of each earlier list tab.
        list: fn(&[&Item]) -> Option<List>,
        fields: &'static [Field],
        /// The message for an empty list, and a hint.
        empty: (&'static str, &'static str),
    },
    Report(&'static ReportTab),
    /// The output of a command about the record.
    Asked(&'static str, fn(&Model, &Item) -> Option<Read>),
    /// Styled lines that are made from the response to a request about the record.
    Text {
        name: &'static str,
        read: fn(&Model, &Item) -> Option<Read>,
        lines: fn(&Model, &Item, &Response) -> Vec<TextLine>,
    },
}

impl Tab {
    fn name(&self) -> &'static str {
        match self {
            Self::Overview => "Overview",
            Self::Rights => "Rights",
            Self::Report(report) => report.name,
            Self::Rows { name, .. } | Self::Text { name, .. } | Self::Asked(name, _) => name,
        }
    }
}

pub const ABOUT: Tab = Tab::Overview;
pub const MAY_DO: Tab = Tab::Rights;
/// When each grant of the record was last used.
pub const GRANTS: Tab = Tab::Report(&report_tabs::USAGE);
/// The changes of the record, the newest first.
pub const HISTORY: Tab = Tab::Report(&report_tabs::HISTORY);

/// The tabs of a user, an application or a till.
pub const SUBJECT_TABS: &[Tab] = &[ABOUT, MAY_DO, GRANTS, HISTORY];

/// The columns of the user list.
pub const USER_FIELDS: &[Field] = &[
    field("name", 17, 26, 0),
    own(text("groups", 14, 30, 1), super::users::group_names),
    own(text("places", 10, 30, 2), user_places),
    own(text("permission sets", 16, 48, 4), permission_sets_cell),
    field("type", 8, 8, 5),
    own(text("status", 9, 9, 3), super::allocate::status),
    field("id", 16, 24, 5),
    // Wider than its text, so that it appears only if the places have room.
    field("email", 56, 56, 6),
];

/// The view, the pane and the record that the cursor and the scroll position belong to.
#[derive(Clone, Debug, Default)]
pub struct OpenTab(Option<(View, u8, String)>);

/// The defaults for a screen of records. `noun`, `list` and `fields` must be set.
pub const RECORDS: Screen = Screen {
    filter: Some(COLUMNS),
    tabs: &[ABOUT, GRANTS, HISTORY],
    queries,
    refresh_derived,
    focus,
    item: selected_item,
    close,
    trail,
    command_line: equivalent_command,
    prose: view::prose,
    draw: view::draw,
    ..BLANK
};

/// The columns of a filter for records.
const COLUMNS: &str = "status:active|inactive kind:WORD";

/// Splits a filter into a list, which the cluster filters by `status:` and `kind:`, and the text to
/// search for.
pub fn only(list: List, text: &str) -> Result<(List, String), String> {
    let (columns, text) = split(text, COLUMNS)?;
    let active = columns.get("status").map(|word| status(word, "inactive")).transpose()?;
    let kind = columns.get("kind").map(|word| (*word).into());

    if active.is_none() && kind.is_none() {
        return Ok((list, text));
    }
    Ok((List::Only { list: Box::new(list), active, kind }, text))
}

/// The id of a record; none if only the platform's catalogue has the record.
pub fn id(item: &Item) -> Option<ObjectId> {
    show::object_of(item.clone()).map(|object| object.id())
}

/// A record as the subject of an access check; `None` if it cannot be one.
pub fn subject(item: &Item) -> Option<String> {
    match item {
        Item::User { .. } | Item::Application { .. } | Item::Store { .. } | Item::Till { .. } => {
            id(item).map(|id| id.to_string())
        }
        _ => None,
    }
}

/// Whether a staged edit is about a record.
pub fn is_staged(model: &Model, item: &Item) -> bool {
    // A new default group edits the organisation, but marks both the old and the new group.
    id(item).is_some_and(|id| model.stage.touches(&id) || draft::touches(model, &id))
        || default_group_marker(model, item).text.starts_with('±')
}

/// Whether the cursor is on something.
pub fn has_item(model: &Model) -> Result<(), &'static str> {
    model.item().map(|_| ()).ok_or("no row selected")
}

/// Whether the list has a record under its cursor, also while a tab has the focus.
pub fn has_record(model: &Model) -> Result<(), &'static str> {
    record(model).map(|_| ()).ok_or("no row selected")
}

/// Whether an action on a single record is unambiguous. With marks, the cursor may be on a row
/// that the user does not mean.
pub fn has_one_record(model: &Model) -> Result<(), &'static str> {
    has_no_marks(model)?;
    has_record(model)
}

pub fn has_no_marks(model: &Model) -> Result<(), &'static str> {
    if super::marks::in_effect(model).is_empty() {
        Ok(())
    } else {
        Err("this applies to one row: press u to clear the marks")
    }
}

pub const OPEN: Binding =
    Binding::new("open", "enter", "Open", "Open the selected row, or fold a group of rights", open)
        .when(can_open);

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
    remove,
)
.when(|model| removable(model).map(drop));

/// The keys of a screen: those of its tabs, its own, and those that import and export its records.
pub fn keys_of(screen: &'static Screen) -> impl Iterator<Item = &'static Binding> {
    let has_rights = screen.tabs.iter().any(|tab| matches!(tab, Tab::Rights));
    let tab_keys = if has_rights { rights::TAB_KEYS } else { &[] };
    tab_keys.iter().chain(screen.keys).chain(transfer::keys(screen))
}

fn can_open(model: &Model) -> Result<(), &'static str> {
    match shown_tab(model) {
        None | Some(Tab::Rows { .. }) => has_item(model),
        Some(Tab::Rights) => rights::can_fold(model),
        Some(Tab::Report(_)) if focus(model) == Focus::Rows(0) => Err("no row selected"),
        Some(Tab::Report(_)) => Ok(()),
        Some(_) => Err("the record is already open"),
    }
}

fn open(model: &mut Model, effects: &mut Effects) {
    if follow_row(model) {
        return;
    }

    match shown_tab(model) {
        Some(Tab::Rights) => rights::fold(model, effects),
        // A row of Usage is a grant, and Rights shows what the grants permit.
        Some(Tab::Report(_)) => *pane_mut(model) = rights_pane(model).unwrap_or(1),
        _ => *pane_mut(model) = 1,
    }
}

/// The pane of the Rights tab, if the current screen has one.
fn rights_pane(model: &Model) -> Option<u8> {
    let mut tabs = model.view.screen().tabs.iter().zip(1..);
    tabs.find(|(tab, _)| matches!(tab, Tab::Rights)).map(|(_, pane)| pane)
}

/// Shows the object or the change that the selected row of the open tab refers to. Returns false
/// if there is none.
pub fn follow_row(model: &mut Model) -> bool {
    let Some(link) = row_link(model) else { return false };
    link.follow(model);
    true
}

fn row_link(model: &Model) -> Option<Link> {
    let object = selected_item(model).and_then(id)?.to_string();
    let at = model.cursor(model.view).at;
    if let Tab::Rows { .. } = shown_tab(model)? {
        return Some(Link::Object(object));
    }

    match tab_response(model)? {
        Response::History(reply) => {
            let (entry, _) = reply.lines().nth(at)?;
            Some(Link::Change(object, entry.at))
        }
        Response::WhoCan(reply) => Some(Link::Object(reply.rows.get(at)?.subject.clone())),
        _ => None,
    }
}

/// The object that Delete removes, or why the selected row cannot be deleted.
fn removable(model: &Model) -> Result<ObjectId, &'static str> {
    has_no_marks(model)?;
    let target = match model.item().ok_or("no row selected")? {
        Item::Scope { scope, tier: Tier::Tenant, .. } => {
            model.org.clone().map(|org| ObjectId::Scope(org, scope.clone()))
        }
        item if is_predefined(item) => None,
        item => id(item),
    };
    target.ok_or("this item belongs to the catalogue or an entity and cannot be deleted")
}

fn remove(model: &mut Model, _: &mut Effects) {
    let Ok(target) = removable(model) else { return };
    // Forcing the removal of an endpoint gives access, whereas for other objects it takes some away.
    let force = !matches!(target, ObjectId::Endpoint(..));
    let command = Command::Remove { target: target.clone(), force };
    let staged = Staged::new(format!("delete {target}"), command);
    pipeline::stage(model, [Staged { target: Some(target), ..staged }]);
}

/// Requests the output of a subcommand, as wide as a tab.
pub fn tab_request(model: &Model, command: impl Into<Invocation>) -> Option<Read> {
    let columns = usize::from(model.size.0.saturating_sub(4));
    Some(Read::Answer(Request { columns, ..request(model, command) }))
}

/// A field of a record, as the command line shows it.
pub fn value(item: &Item, name: &str) -> String {
    show::item(item).get(name).map(show::word).unwrap_or_default()
}

/// Shows the records of a view that match a filter.
pub fn show_filtered(model: &mut Model, view: View, filter: &str) {
    go(model, view);
    *pane_mut(model) = 0;
    model.set_filter(view, filter);
}

/// The pane that has the focus: 0 is the list, and the others are the tabs of the open record.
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

/// The tab that is shown; none while the list has the focus.
pub fn shown_tab(model: &Model) -> Option<&'static Tab> {
    model.view.screen().tabs.get(usize::from(pane(model)).checked_sub(1)?)
}

/// The name of a record, else its key.
pub fn name_of(item: &Item) -> String {
    let name = value(item, "name");
    if name.is_empty() { item.key() } else { name }
}

/// The columns of a pane's list, and the message for an empty one.
pub fn listed_in(view: View, pane: u8) -> (&'static [Field], (&'static str, &'static str)) {
    let screen = view.screen();
    match usize::from(pane).checked_sub(1).and_then(|at| screen.tabs.get(at)) {
        Some(Tab::Rows { fields, empty, .. }) => (*fields, *empty),
        _ => (screen.fields, screen.empty),
    }
}

pub fn cells(model: &Model, fields: &[Field], item: &Item) -> Vec<Cell> {
    let record = LazyCell::new(|| show::item(item));
    let cell = |field: &Field| match field.cell {
        Some(cell) => cell(model, item),
        None => record.get(field.name).map(show::word).unwrap_or_default().into(),
    };
    fields.iter().map(cell).collect()
}

pub fn user_places(model: &Model, item: &Item) -> Cell {
    let Item::User { user } = item else { return Cell::default() };
    match user.more().places.as_slice() {
        [] => Cell::new("·", model.theme.dim),
        places => names::in_cell(model, &styled::places(places)).into(),
    }
}

fn permission_sets_cell(model: &Model, item: &Item) -> Cell {
    let Item::User { user } = item else { return Cell::default() };
    let theme = &model.theme;
    if user.user_type == UserType::Owner {
        return Cell::new("all rights", theme.dim);
    }

    let names = permission_set_names(model, user);
    if super::users::has_inactive_set(model, user) {
        return Cell::new(format!("▲ {}", names.join(", ")), theme.warn);
    }
    match names.as_slice() {
        [] => Cell::new("·", theme.dim),
        [name] => (*name).into(),
        _ => format!("{}: {}", names.len(), names.join(", ")).into(),
    }
}

/// The names of a user's own and inherited permission sets, in the order of their IDs.
fn permission_set_names<'a>(model: &'a Model, user: &'a User) -> Vec<&'a str> {
    let inherited = group_sets::of_user(model, user).into_iter().map(|set| set.grant);
    let grants = user.more().sets.iter().chain(inherited);

    let mut ids: Vec<&str> = grants.map(|grant| grant.set.as_str()).collect();
    ids.sort_unstable();
    ids.dedup();
    ids.into_iter().map(|id| super::users::set_name(model, id)).collect()
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = vec![list_query(model)?];
    queries.extend(list_tab_queries(model));
    queries.extend(overview::queries(model));
    queries.extend(attached::query(model));
    queries.extend(group_sets::query(model));
    queries.extend(user_group::queries(model));
    queries.extend(tab_query(model));
    Ok(queries)
}

/// The query for the screen's records. Fails if the filter is invalid.
fn list_query(model: &Model) -> Result<Query, String> {
    let screen = model.view.screen();
    let (list, text) = (screen.list)(model.filter_text(model.view))?;
    let query = Query::rows(model, QueryKey::Rows(model.view, 0), list, text);

    // Organisations and the credentials of operators belong to no organisation.
    Ok(if screen.needs_org { query } else { query.with(|query| query.org = None) })
}

/// The queries for the list tabs up to the open one. Each list depends on the rows that are
/// selected in the lists before it.
fn list_tab_queries(model: &Model) -> Vec<Query> {
    let mut queries = Vec::new();
    let mut selected = Vec::from_iter(record(model));

    for (pane, tab) in (1..=pane(model).max(1)).zip(model.view.screen().tabs) {
        let Tab::Rows { list, .. } = tab else { continue };
        let Some(list) = list(&selected) else { break };
        let key = QueryKey::Rows(model.view, pane);
        queries.push(Query::rows(model, key, list, ""));
        selected.extend(model.row(key));
    }
    queries
}

fn tab_query(model: &Model) -> Option<Query> {
    let read = tab_read(model)?;
    // Usage is collected from all nodes, so it is read only once.
    let fresh = if matches!(read, Read::Usage(_)) { Fresh::Once } else { Fresh::OnChange };
    Some(Query::read(tab_key(model), read, fresh))
}

/// The query key of the open tab, unless that is a list.
fn tab_key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, pane(model))
}

fn tab_read(model: &Model) -> Option<Read> {
    let record = record(model)?;
    match shown_tab(model)? {
        Tab::Overview | Tab::Rows { .. } => None,
        Tab::Rights => Some(rights::read(model, subject(record)?)),
        Tab::Report(report) => (report.read)(model, record).ok(),
        Tab::Asked(_, read) | Tab::Text { read, .. } => read(model, record),
    }
}

/// The response for the open tab; none while the last one is about another record.
fn tab_response(model: &Model) -> Option<&Response> {
    let (read, response) = model.requests.reply(tab_key(model))?;
    let is_current = match (read, tab_read(model)?) {
        // A change from this console asks for a newer revision of the same history.
        (Read::History(old), Read::History(new)) => old.object == new.object,
        // Output is asked for again when the width of the terminal changes.
        (Read::Answer(old), Read::Answer(new)) => old.command == new.command,
        (old, new) => *old == new,
    };
    is_current.then_some(response)
}

fn is_list_loading(model: &Model) -> bool {
    model.lists.get(&QueryKey::Rows(model.view, 0)).is_none_or(Listing::is_expected)
}

fn refresh_derived(model: &mut Model) {
    let key = record(model).map(Item::key);
    // The filter belongs to the list, and an empty list has no record to show.
    if model.is_filtering || (key.is_none() && !is_list_loading(model)) {
        model.panes.remove(&model.view);
    }

    // Another tab or another record starts with its cursor at the top.
    let shown = key.map(|key| (model.view, pane(model), key));
    if model.open_tab.0 != shown {
        model.cursors.remove(&model.view);
        model.open_tab = OpenTab(shown);
    }

    if let Some(Tab::Rights) = shown_tab(model) {
        rights::refresh(model);
    }
}

fn focus(model: &Model) -> Focus {
    match shown_tab(model) {
        Some(Tab::Rows { .. }) => Focus::List(QueryKey::Rows(model.view, pane(model))),
        // Keys that are typed ahead wait for the record that they are meant for.
        Some(_) if is_list_loading(model) => Focus::List(QueryKey::Rows(model.view, 0)),
        Some(Tab::Overview | Tab::Asked(..) | Tab::Text { .. }) => Focus::Text,
        Some(Tab::Rights) => rights::focus(model),
        Some(Tab::Report(_)) => Focus::Rows(tab_response(model).map_or(0, report_tabs::row_count)),
        None => Focus::List(QueryKey::Rows(model.view, 0)),
    }
}

fn selected_item(model: &Model) -> Option<&Item> {
    match shown_tab(model) {
        Some(Tab::Rows { .. }) => model.row(QueryKey::Rows(model.view, pane(model))),
        _ => record(model),
    }
}

/// The list tab before the open one, if the open one is a list too and so depends on it.
fn parent_list(model: &Model) -> Option<u8> {
    let before = model.view.screen().tabs.get(usize::from(pane(model)).checked_sub(2)?)?;
    let are_lists = matches!((before, shown_tab(model)?), (Tab::Rows { .. }, Tab::Rows { .. }));
    are_lists.then(|| pane(model) - 1)
}

/// Goes back to the parent list, or else to the list of records. Returns false if already there.
fn close(model: &mut Model) -> bool {
    let target = parent_list(model).unwrap_or(0);
    let previous = std::mem::replace(pane_mut(model), target);
    previous != target
}

fn trail(model: &Model) -> Vec<String> {
    let mut trail = vec![model.view.title().to_owned()];
    if pane(model) > 0 {
        trail.extend(record(model).map(name_of));
        let parent = parent_list(model).and_then(|at| model.row(QueryKey::Rows(model.view, at)));
        trail.extend(parent.map(Item::key));
    }
    trail
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    if let Some(Tab::Rights) = shown_tab(model) {
        return rights::equivalent_command(model);
    }

    let noun = model.view.screen().noun;
    let list = model.lists.get(&QueryKey::Rows(model.view, pane(model)));
    let words = list.and_then(|list| list_words(model, noun, &list.query.list, &list.query.text));
    if words.is_some() || pane(model) == 0 {
        return words;
    }

    // A tab without a list command falls back to showing its record.
    let mut words = of_org(model.org.as_ref(), &command_path(noun, "show"));
    words.push(record(model)?.key());
    Some(words)
}
