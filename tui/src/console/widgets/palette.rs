//! The palette: finds every screen, every action of any screen, objects by name or ID, and the
//! organisations and profiles to switch to.

mod destinations;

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
use crate::console::screens::{endpoints, grants, rules};
use crate::console::switch::Destination;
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

#[derive(Clone, Debug)]
pub struct Palette {
    purpose: Purpose,
    pub input: TextInput,
    pub cursor: usize,
}

/// What the palette lists.
#[derive(Clone, Copy, Debug)]
pub enum Purpose {
    /// Everything.
    Search,
    /// The organisations and profiles, and the action that signs in.
    Switch,
    /// The organisations and profiles, under a title. The function gets the selected one.
    Pick(&'static str, fn(&mut Model, Destination)),
}

impl Palette {
    fn text(&self) -> &str {
        self.input.value().trim()
    }
}

pub fn open(model: &mut Model, purpose: Purpose) {
    let palette = Palette { purpose, input: TextInput::default(), cursor: 0 };
    model.overlay = Some(Overlay::Palette(palette));
}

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

    /// Shows the reason why the entry is unavailable, if it is, in place of its note.
    fn available_if(self, availability: Result<(), &str>) -> Self {
        match availability {
            Ok(()) => self,
            Err(reason) => Self { note: format!("({reason})"), is_available: false, ..self },
        }
    }

    /// Where a word of the label starts with the typed text; `None` if none does.
    fn match_position(&self, text: &str) -> Option<usize> {
        let label = search_form(&self.label);
        let text = search_form(text);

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
pub fn queries(model: &Model, palette: &Palette) -> Vec<Query> {
    let text = palette.text();
    let destinations = destinations::queries(model, palette);
    if text.is_empty() || model.org.is_none() || !matches!(palette.purpose, Purpose::Search) {
        return destinations;
    }

    searched()
        .filter(|(_, view, _)| may_open(model, *view))
        .filter_map(|(key, view, _)| Some((key, (view.screen().list)("").ok()?.0)))
        .map(|(key, list)| Query::rows(model, key, list, text).with(|list| list.limit = FOUND_MAX))
        .chain(may_open(model, View::Rules).then(|| rules::query(model)))
        .chain(destinations)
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

    let labelled = views(model).map(|view| (label_of(view), view)).chain(synonyms);
    let in_sections = labelled.map(|(label, view)| {
        let open = move |model: &mut Model, _: &mut Effects| (view.screen().open)(model, view);
        Entry::new(label, "screen", open)
    });

    let all_endpoints = Entry::new("Endpoints", "screen", |model, _| endpoints::find(model, ""));
    in_sections.chain(may_open(model, View::Resources).then_some(all_endpoints))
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

        entries.push(action_entry(model, action, keys));
    }
    entries
}

fn action_entry(model: &Model, action: &'static Binding, keys: &str) -> Entry {
    let perform = move |model: &mut Model, effects: &mut Effects| action.perform(model, effects);
    Entry::new(describe(action), first_key(keys), perform).available_if(action.availability(model))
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
    let is_exact = id.eq_ignore_ascii_case(text) || search_form(&name) == search_form(text);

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
fn entries(model: &Model, palette: &Palette) -> Vec<Entry> {
    let profiles = destinations::profiles(model, palette);
    let orgs = destinations::orgs(model, palette);
    let (actions, objects) = match palette.purpose {
        Purpose::Search => {
            (find_actions(model, palette.text()), find_objects(model, palette.text()))
        }
        Purpose::Switch => (destinations::sign_in(model, palette), Matches::default()),
        Purpose::Pick(..) => Default::default(),
    };

    // What is known without asking the cluster comes first, so that it stays under the cursor.
    let exact = [profiles.exact, actions.exact, orgs.exact, objects.exact];
    let loose = [profiles.loose, orgs.loose, objects.loose, actions.loose];
    exact.into_iter().chain(loose).flatten().collect()
}

/// Whether the entry under the cursor may still change, because the cluster is being searched.
pub fn is_expected(model: &Model, palette: &Palette) -> bool {
    let is_loading = |key| model.lists.get(&key).is_some_and(Listing::is_expected);
    let profiles = destinations::profiles(model, palette);

    if !matches!(palette.purpose, Purpose::Search) {
        // A cluster that is down must not keep the user from leaving it.
        let known = profiles.exact.len() + profiles.loose.len();
        return is_loading(destinations::ORGS) && palette.cursor >= known;
    }

    let text = palette.text();
    let is_searching = searched().map(|(key, ..)| key).chain([destinations::ORGS]).any(is_loading)
        || model.requests.since(rules::RULES).is_some();
    !text.is_empty()
        && is_searching
        && palette.cursor >= profiles.exact.len() + find_actions(model, text).exact.len()
}

/// Whether each typed word is part of the label, or the initials of consecutive words of it: `ag`
/// finds Access groups.
fn label_matches(typed: &str, label: &str) -> bool {
    let typed = search_form(typed);
    let label = search_form(label);
    let words = label.split(|c: char| !c.is_alphanumeric());
    let initials = String::from_iter(words.filter_map(|word| word.chars().next()));

    typed.split_whitespace().all(|typed| label.contains(typed) || initials.contains(typed))
}

pub fn on_key(
    model: &mut Model,
    mut palette: Palette,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    match key.code {
        KeyCode::Up => palette.cursor = palette.cursor.saturating_sub(1),
        KeyCode::Down | KeyCode::Tab => {
            let last = entries(model, &palette).len().saturating_sub(1);
            palette.cursor = (palette.cursor + 1).min(last);
        }
        KeyCode::Enter => {
            if let Some(entry) = entries(model, &palette).into_iter().nth(palette.cursor) {
                (entry.run)(model, effects);
            }
            return None;
        }
        _ => {
            if palette.input.edit(key) {
                palette.cursor = 0;
            }
        }
    }
    Some(Overlay::Palette(palette))
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, palette: &Palette) {
    let title = match palette.purpose {
        Purpose::Search => "Command palette",
        Purpose::Switch => "Switch",
        Purpose::Pick(title, _) => title,
    };
    let inner = boxed(canvas, area, SIZE, title);
    field(canvas, inner, ":", &palette.input, true);

    let cursor = palette.cursor;
    let found = entries(model, palette);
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
