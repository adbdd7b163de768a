//! The palette: finds every screen, every action of any screen, and objects by name or ID.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::report::list::Item;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, width};
use super::dialog::{Overlay, boxed, field};
use crate::console::abilities::may_open;
use crate::console::effect::Effects;
use crate::console::keys::Binding;
use crate::console::listing::Listing;
use crate::console::model::{Model, Tone};
use crate::console::mouse::Target;
use crate::console::query::{Query, QueryKey};
use crate::console::screen::{View, open_tab};
use crate::console::screens::records::{name_of, show_filtered};
use crate::console::screens::{grants, rules};
use crate::console::text_input::TextInput;

/// The lists that the cluster searches: the view that shows each, and the name of its objects.
const SEARCHED: [(View, &str); 15] = [
    (View::Groups, "access group"),
    (View::Allocate, "store"),
    (View::Users, "user"),
    (View::Sets, "permission set"),
    (View::Applications, "application"),
    (View::UserGroups, "user group"),
    (View::Zones, "zone"),
    (View::Concepts, "concept"),
    (View::Controls, "access control"),
    (View::Roles, "role"),
    (View::Resources, "resource"),
    (View::Tills, "till"),
    (View::Credentials, "credential"),
    (View::Entities, "entity"),
    (View::Scopes, "scope"),
];
/// Other names by which screens are found, such as their titles in earlier releases.
const SYNONYMS: [(&str, View); 4] = [
    ("Followers", View::Followers),
    ("Allocate", View::Allocate),
    ("Opening hours", View::Hours),
    ("May-assign", View::UserGroups),
];
/// Maximum number of rows that are found in each list.
const FOUND_MAX: usize = 8;

/// What an entry does.
type Run = Box<dyn FnOnce(&mut Model, &mut Effects)>;

struct Entry {
    label: String,
    /// Its key, what kind it is, or why it isn't available.
    note: String,
    is_available: bool,
    run: Run,
}

impl Entry {
    fn new(
        label: impl Into<String>,
        note: impl Into<String>,
        run: impl FnOnce(&mut Model, &mut Effects) + 'static,
    ) -> Self {
        Self { label: label.into(), note: note.into(), is_available: true, run: Box::new(run) }
    }

    /// Where a word of the label starts with the typed text; `None` if none does.
    fn place(&self, text: &str) -> Option<usize> {
        let (label, text) = (self.label.to_lowercase(), text.to_lowercase());
        let starts_a_word = |at: &usize| {
            let before = label.get(..*at).unwrap_or_default();
            !before.ends_with(char::is_alphanumeric) || !text.starts_with(char::is_alphanumeric)
        };
        label.match_indices(&text).map(|(at, _)| at).find(starts_a_word)
    }
}

/// The searched lists, each with the key of its query.
fn searched() -> impl Iterator<Item = (QueryKey, View, &'static str)> {
    (0..).zip(SEARCHED).map(|(at, (view, kind))| (QueryKey::Palette(at), view, kind))
}

/// The queries that search the cluster for the typed text.
pub fn queries(model: &Model, text: &str) -> Vec<Query> {
    if text.is_empty() || model.org.is_none() {
        return Vec::new();
    }
    searched()
        .filter(|(_, view, _)| may_open(model, *view))
        .filter_map(|(key, view, _)| Some((key, (view.screen().list)("").ok()?.0)))
        .map(|(key, list)| Query::rows(model, key, list, text).with(|list| list.limit = FOUND_MAX))
        .chain(may_open(model, View::Rules).then(|| rules::query(model)))
        .collect()
}

/// A view's name. The matrices are named after lists that have screens of their own.
fn label_of(view: View) -> String {
    match view.section() {
        Some(section) if section.views.contains(&View::GroupMatrix) => {
            format!("{} › {}", section.name, view.title())
        }
        _ => view.title().to_owned(),
    }
}

/// An action's description, with its label from the key bar if that has other words.
fn describe(action: &Binding) -> String {
    let help = action.help.to_lowercase();
    if action.label.to_lowercase().split_whitespace().all(|word| help.contains(word)) {
        action.help.to_owned()
    } else {
        format!("{}: {}", action.label, action.help)
    }
}

fn first_key(keys: &str) -> &str {
    keys.split_whitespace().next().unwrap_or_default()
}

/// The views that the palette opens.
fn views(model: &Model) -> impl Iterator<Item = View> {
    View::ALL.iter().copied().filter(move |view| view.section().is_some() && may_open(model, *view))
}

fn screens(model: &Model) -> impl Iterator<Item = Entry> {
    // On the screen itself, a synonym would only hide the action of the same name.
    let synonyms = SYNONYMS
        .into_iter()
        .filter(move |(_, view)| *view != model.view && may_open(model, *view))
        .map(|(name, view)| (format!("{name} ({})", view.title()), view));

    views(model).map(|view| (label_of(view), view)).chain(synonyms).map(|(label, view)| {
        let open = move |model: &mut Model, _: &mut Effects| (view.screen().open)(model, view);
        Entry::new(label, "screen", open)
    })
}

/// The actions of the current screen, and the global ones.
fn actions_here(model: &Model) -> Vec<Entry> {
    let mut names = BTreeSet::new();
    let rows = model.keymap.of_view(model.view).filter(|(_, row, _)| {
        !row.moves && row.is_offered(model, model.view) && names.insert(row.name)
    });
    let entry = |(_, row, keys): (bool, &'static Binding, &str)| {
        let reason = row.availability(model).err();
        let note = reason.map_or_else(|| first_key(keys).to_owned(), |why| format!("({why})"));
        Entry {
            is_available: reason.is_none(),
            ..Entry::new(describe(row), note, move |model, fx| row.perform(model, fx))
        }
    };
    rows.map(entry).collect()
}

/// The actions of the other screens.
fn actions_elsewhere(model: &Model) -> Vec<Entry> {
    let mut entries = Vec::new();
    for view in views(model).filter(|view| *view != model.view) {
        for (is_own, row, keys) in model.keymap.of_view(view) {
            let is_generic = row.moves || matches!(row.name, "open" | "filter");
            if is_own && !is_generic && row.is_offered(model, view) {
                let label = format!("{}: {}", label_of(view), describe(row));
                let run = move |model: &mut Model, fx: &mut Effects| run_in(model, view, row, fx);
                entries.push(Entry::new(label, first_key(keys), run));
            }
        }
    }
    entries
}

/// Performs an action of another screen. One that needs a row is not applied to whichever row
/// happens to be selected there: the user is told how to continue.
fn run_in(model: &mut Model, view: View, action: &'static Binding, fx: &mut Effects) {
    open_tab(model, view);
    if action.rowless {
        return action.perform(model, fx);
    }
    let how = match model.keymap.key(Some(view), action.name) {
        key if key.is_empty() => "choose the action in the palette again".to_owned(),
        key => format!("press {key}"),
    };
    model.notify(Tone::Plain, format!("select a row, then {how}: {}", action.help));
}

/// The screens and actions whose labels contain the text, and those that match it loosely.
fn actions(model: &Model, text: &str) -> (Vec<Entry>, Vec<Entry>) {
    let mut found: Vec<Entry> = screens(model).chain(actions_here(model)).collect();
    found.retain(|entry| is_found(text, &entry.label));
    found.sort_by_key(|entry| entry.place(text));
    let (mut exact, mut loose): (Vec<_>, Vec<_>) =
        found.into_iter().partition(|entry| entry.place(text).is_some());
    let mut elsewhere = actions_elsewhere(model);
    elsewhere.retain(|entry| is_found(text, &entry.label));
    // An action whose description starts with the text is meant more likely than an object.
    let verb = format!(": {text}");
    for entry in elsewhere {
        if entry.place(&verb).is_some() { exact.push(entry) } else { loose.push(entry) }
    }
    (exact, loose)
}

/// The objects that the cluster has found, those with exactly this name or ID first.
fn objects(model: &Model, text: &str) -> Vec<Entry> {
    let (mut exact, mut others) = (Vec::new(), Vec::new());
    for (key, view, kind) in searched().filter(|_| !text.is_empty()) {
        for item in model.rows(key) {
            let (id, name) = (item.key(), name_of(item));
            let is_exact = id.eq_ignore_ascii_case(text) || name.eq_ignore_ascii_case(text);
            let entry = if let Item::Group { .. } = item {
                let item = item.clone();
                Entry::new(name, kind, move |model, _| grants::open_item(model, &item))
            } else {
                let label = if name == id { name } else { format!("{id} {name}") };
                Entry::new(label, kind, move |model, _| show_filtered(model, view, &id))
            };
            if is_exact { exact.push(entry) } else { others.push(entry) }
        }
        if model.lists.get(&key).is_some_and(|list| list.more_after) {
            let text = text.to_owned();
            let label = format!("{}: show all matches", view.title());
            others
                .push(Entry::new(label, "more", move |model, _| show_filtered(model, view, &text)));
        }
    }
    let matches = |rule: &Arc<AccessRule>| {
        !text.is_empty()
            && has_words(&format!("{} {}", rule.id, rule.terms.allow), &search_form(text))
    };
    for rule in rules::all(model).into_iter().filter(matches).take(FOUND_MAX) {
        let is_exact = rule.id.as_str().eq_ignore_ascii_case(text);
        let entry =
            Entry::new(format!("{} {}", rule.id, rule.terms.allow), "rule", move |model, _| {
                show_filtered(model, View::Rules, rule.id.as_str());
                model.cursors.remove(&View::Rules);
            });
        if is_exact { exact.push(entry) } else { others.push(entry) }
    }

    exact.append(&mut others);
    exact
}

fn entries(model: &Model, text: &str) -> Vec<Entry> {
    let (mut found, loose) = actions(model, text);
    found.extend(objects(model, text));
    found.extend(loose);
    found
}

/// Whether the entry under the cursor may still change, because the cluster is being searched.
pub fn is_expected(model: &Model, text: &str, cursor: usize) -> bool {
    let is_searching =
        searched().filter_map(|(key, ..)| model.lists.get(&key)).any(Listing::is_expected)
            || model.requests.since(rules::RULES).is_some();
    !text.is_empty() && is_searching && cursor >= actions(model, text).0.len()
}

/// Whether a label contains the typed text, or words of the label that follow each other begin with
/// parts of it: `ag` finds Access groups, and `user` doesn't find Cl-us-t-er.
fn is_found(typed: &str, label: &str) -> bool {
    fn begin(typed: &str, words: &[&str]) -> bool {
        let Some((word, rest)) = words.split_first() else { return typed.is_empty() };
        let mut parts = typed
            .char_indices()
            .map(|(at, character)| typed.split_at(at + character.len_utf8()))
            .take_while(|(part, _)| word.starts_with(*part));
        typed.is_empty() || parts.any(|(_, left)| begin(left, rest))
    }
    let (typed, label) = (typed.to_lowercase(), label.to_lowercase());
    let words: Vec<&str> = label.split(|c: char| !c.is_alphanumeric()).collect();
    typed.split_whitespace().all(|typed| {
        label.contains(typed)
            || (0..words.len()).any(|at| begin(typed, words.get(at..).unwrap_or_default()))
    })
}

pub fn on_key(
    model: &mut Model,
    mut input: TextInput,
    mut cursor: usize,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    match key.code {
        KeyCode::Up => cursor = cursor.saturating_sub(1),
        KeyCode::Down | KeyCode::Tab => {
            cursor = (cursor + 1).min(entries(model, input.value().trim()).len().saturating_sub(1))
        }
        KeyCode::Enter => {
            if let Some(entry) = entries(model, input.value().trim()).into_iter().nth(cursor) {
                (entry.run)(model, fx);
            }
            return None;
        }
        _ => cursor = if input.edit(key) { 0 } else { cursor },
    }
    Some(Overlay::Palette { input, cursor })
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, input: &TextInput, cursor: usize) {
    let theme = &model.theme;
    let inner = boxed(canvas, area, (96, 22), "Command palette");
    field(canvas, inner, ":", input, true);
    let found = entries(model, input.value().trim());
    let rows = usize::from(inner.height.saturating_sub(1)).max(1);
    let top = (cursor + 1).saturating_sub(rows);
    if found.is_empty() {
        canvas.text((inner.x, inner.y + 1), inner.width, "No matches", theme.dim);
    }
    for (y, (at, entry)) in (inner.y + 1..inner.bottom()).zip(found.iter().enumerate().skip(top)) {
        let (style, noted) =
            (if entry.is_available { theme.text } else { theme.disabled }, width(&entry.note));
        canvas.text((inner.x + 2, y), inner.width.saturating_sub(noted + 4), &entry.label, style);
        canvas.text((inner.right().saturating_sub(noted), y), noted, &entry.note, theme.dim);
        let rows = at as isize - cursor as isize;
        canvas.target(Rect { y, height: 1, ..inner }, Target::Cursor { rows, columns: 0 });
        if at == cursor {
            canvas.select(Rect { y, height: 1, ..inner }, true);
        }
    }
}
