//! The palette: finds every screen, every action of any screen, and objects by name or ID.

use std::collections::BTreeSet;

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
/// Other names by which screens are found.
const SYNONYMS: [(&str, View); 4] = [
    ("Followers", View::Followers),
    ("Allocate", View::Allocate),
    ("Opening hours", View::Hours),
    ("May-assign", View::UserGroups),
];
/// Maximum number of rows that are found in each list.
const FOUND_MAX: usize = 8;
/// The width and the height of the dialog.
const SIZE: (u16, u16) = (96, 22);

/// What an entry does.
type Run = Box<dyn FnOnce(&mut Model, &mut Effects)>;

struct Entry {
    label: String,
    /// The entry's key, its kind, or the reason why it is unavailable.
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
    fn match_position(&self, text: &str) -> Option<usize> {
        let label = self.label.to_lowercase();
        let text = text.to_lowercase();

        let starts_a_word = |at: &usize| {
            let before = label.get(..*at).unwrap_or_default();
            !before.ends_with(char::is_alphanumeric) || !text.starts_with(char::is_alphanumeric)
        };
        label.match_indices(&text).map(|(at, _)| at).find(starts_a_word)
    }
}

/// The entries that match the typed text, by the quality of the match.
#[derive(Default)]
struct Matches {
    exact: Vec<Entry>,
    loose: Vec<Entry>,
}

impl Matches {
    fn push(&mut self, entry: Entry, is_exact: bool) {
        if is_exact {
            self.exact.push(entry);
        } else {
            self.loose.push(entry);
        }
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
    let mut entries = Vec::new();
    for (_, action, keys) in model.keymap.of_view(model.view) {
        // The screen's actions come first, so they hide global ones of the same name.
        if action.moves || !action.is_offered(model, model.view) || !names.insert(action.name) {
            continue;
        }

        let availability = action.availability(model);
        let note = match availability {
            Ok(()) => first_key(keys).to_owned(),
            Err(reason) => format!("({reason})"),
        };
        let entry = Entry::new(describe(action), note, move |model, effects| {
            action.perform(model, effects)
        });
        entries.push(Entry { is_available: availability.is_ok(), ..entry });
    }
    entries
}

/// The actions of the other screens.
fn actions_elsewhere(model: &Model) -> Vec<Entry> {
    let mut entries = Vec::new();
    for view in views(model).filter(|view| *view != model.view) {
        for (is_own, action, keys) in model.keymap.of_view(view) {
            let is_generic = action.moves || matches!(action.name, "open" | "filter");
            if !is_own || is_generic || !action.is_offered(model, view) {
                continue;
            }

            let label = format!("{}: {}", label_of(view), describe(action));
            entries.push(Entry::new(label, first_key(keys), move |model, effects| {
                run_in(model, view, action, effects)
            }));
        }
    }
    entries
}

/// Performs an action of another screen. One that needs a row is not applied to whichever row
/// happens to be selected there: the user is told how to continue.
fn run_in(model: &mut Model, view: View, action: &'static Binding, effects: &mut Effects) {
    open_tab(model, view);
    if action.rowless {
        return action.perform(model, effects);
    }

    let how = match model.keymap.key(Some(view), action.name) {
        key if key.is_empty() => "choose the action in the palette again".to_owned(),
        key => format!("press {key}"),
    };
    model.notify(Tone::Plain, format!("select a row, then {how}: {}", action.help));
}

/// Finds the screens and actions whose labels match the text.
fn find_actions(model: &Model, text: &str) -> Matches {
    let mut here: Vec<Entry> = screens(model).chain(actions_here(model)).collect();
    here.retain(|entry| label_matches(text, &entry.label));
    here.sort_by_key(|entry| entry.match_position(text));
    let (exact, loose) = here.into_iter().partition(|entry| entry.match_position(text).is_some());
    let mut matches = Matches { exact, loose };

    // An action whose description starts with the text is more likely to be meant than an object.
    let description_start = format!(": {text}");
    for entry in actions_elsewhere(model) {
        if label_matches(text, &entry.label) {
            let is_exact = entry.match_position(&description_start).is_some();
            matches.push(entry, is_exact);
        }
    }
    matches
}

/// Lists the objects that the cluster has found. An exact match has the text as its name or ID.
fn find_objects(model: &Model, text: &str) -> Matches {
    let mut matches = Matches::default();
    if text.is_empty() {
        return matches;
    }

    for (key, view, kind) in searched() {
        for item in model.rows(key) {
            add_item(&mut matches, item, view, kind, text);
        }
        if model.lists.get(&key).is_some_and(|list| list.more_after) {
            matches.loose.push(show_all_entry(view, text.to_owned()));
        }
    }

    add_rules(&mut matches, model, text);
    matches
}

/// Adds an entry that opens an access group's grants, or any other object's row in `view`.
fn add_item(matches: &mut Matches, item: &Item, view: View, kind: &str, text: &str) {
    let id = item.key();
    let name = name_of(item);
    let is_exact = id.eq_ignore_ascii_case(text) || name.eq_ignore_ascii_case(text);

    let entry = if let Item::Group { .. } = item {
        let item = item.clone();
        Entry::new(name, kind, move |model, _| grants::open_item(model, &item))
    } else {
        let label = if name == id { name } else { format!("{id} {name}") };
        Entry::new(label, kind, move |model, _| show_filtered(model, view, &id))
    };
    matches.push(entry, is_exact);
}

fn show_all_entry(view: View, text: String) -> Entry {
    let label = format!("{}: show all matches", view.title());
    Entry::new(label, "more", move |model, _| show_filtered(model, view, &text))
}

/// Adds the access rules that match. They are loaded in full, so the console searches them itself.
fn add_rules(matches: &mut Matches, model: &Model, text: &str) {
    let label = |rule: &AccessRule| format!("{} {}", rule.id, rule.terms.allow);
    let words = search_form(text);
    let found = rules::all(model).into_iter().filter(|rule| has_words(&label(rule), &words));

    for rule in found.take(FOUND_MAX) {
        let is_exact = rule.id.as_str().eq_ignore_ascii_case(text);
        let entry = Entry::new(label(&rule), "rule", move |model, _| {
            show_filtered(model, View::Rules, rule.id.as_str());
            model.cursors.remove(&View::Rules);
        });
        matches.push(entry, is_exact);
    }
}

/// All entries that match the text, in the order in which they are shown.
fn entries(model: &Model, text: &str) -> Vec<Entry> {
    let actions = find_actions(model, text);
    let objects = find_objects(model, text);

    let mut entries = actions.exact;
    entries.extend(objects.exact);
    entries.extend(objects.loose);
    entries.extend(actions.loose);
    entries
}

/// Whether the entry under the cursor may still change, because the cluster is being searched.
pub fn is_expected(model: &Model, text: &str, cursor: usize) -> bool {
    let is_searching =
        searched().filter_map(|(key, ..)| model.lists.get(&key)).any(Listing::is_expected)
            || model.requests.since(rules::RULES).is_some();
    !text.is_empty() && is_searching && cursor >= find_actions(model, text).exact.len()
}

/// Whether each typed word is part of the label, or the initials of consecutive words of it: `ag`
/// finds Access groups.
fn label_matches(typed: &str, label: &str) -> bool {
    let typed = typed.to_lowercase();
    let label = label.to_lowercase();
    let words = label.split(|c: char| !c.is_alphanumeric());
    let initials = String::from_iter(words.filter_map(|word| word.chars().next()));

    typed.split_whitespace().all(|typed| label.contains(typed) || initials.contains(typed))
}

pub fn on_key(
    model: &mut Model,
    mut input: TextInput,
    mut cursor: usize,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    match key.code {
        KeyCode::Up => cursor = cursor.saturating_sub(1),
        KeyCode::Down | KeyCode::Tab => {
            let last = entries(model, input.value().trim()).len().saturating_sub(1);
            cursor = (cursor + 1).min(last);
        }
        KeyCode::Enter => {
            if let Some(entry) = entries(model, input.value().trim()).into_iter().nth(cursor) {
                (entry.run)(model, effects);
            }
            return None;
        }
        _ => {
            if input.edit(key) {
                cursor = 0;
            }
        }
    }
    Some(Overlay::Palette { input, cursor })
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, input: &TextInput, cursor: usize) {
    let inner = boxed(canvas, area, SIZE, "Command palette");
    field(canvas, inner, ":", input, true);

    let found = entries(model, input.value().trim());
    if found.is_empty() {
        canvas.text((inner.x, inner.y + 1), inner.width, "No matches", model.theme.dim);
    }

    let visible_rows = usize::from(inner.height.saturating_sub(1)).max(1);
    let top = (cursor + 1).saturating_sub(visible_rows);
    for (y, (at, entry)) in (inner.y + 1..inner.bottom()).zip(found.iter().enumerate().skip(top)) {
        let row = Rect { y, height: 1, ..inner };
        draw_entry(canvas, row, entry);
        canvas.target(row, Target::Cursor { rows: at as isize - cursor as isize, columns: 0 });
        if at == cursor {
            canvas.select(row, true);
        }
    }
}

/// Draws an entry's label on the left of a row, and its note on the right.
fn draw_entry(canvas: &mut Canvas<'_>, row: Rect, entry: &Entry) {
    let theme = canvas.theme;
    let style = if entry.is_available { theme.text } else { theme.disabled };
    let note_width = width(&entry.note);

    canvas.text((row.x + 2, row.y), row.width.saturating_sub(note_width + 4), &entry.label, style);
    canvas.text(
        (row.right().saturating_sub(note_width), row.y),
        note_width,
        &entry.note,
        theme.dim,
    );
}
