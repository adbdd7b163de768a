//! The palette: every screen, everything that can be done from here, and groups, stores and users by name, best match first.

use std::collections::BTreeSet;

use bailiwick_policy::query::Item;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, width};
use super::dialog::{Overlay, boxed, field};
use crate::console::effect::Effects;
use crate::console::listing::Listing;
use crate::console::model::Model;
use crate::console::query::{Query, QueryKey};
use crate::console::screen::View;
use crate::console::screens::matrix;
use crate::console::screens::records::{name_of, show_filtered};
use crate::console::text_input::TextInput;

/// What the cluster searches: the query, the screen that lists the same, and the word for what is in it.
const SEARCHED: [(QueryKey, View, &str); 3] = [
    (QueryKey::Palette(0), View::Groups, "access group"),
    (QueryKey::Palette(1), View::Allocate, "store"),
    (QueryKey::Palette(2), View::Users, "user"),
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

    /// The place of the typed text in the label; none if the label doesn't contain it.
    fn place(&self, text: &str) -> Option<usize> {
        self.label.to_lowercase().find(&text.to_lowercase())
    }
}

/// The queries that search the cluster for the typed text.
pub fn queries(model: &Model, text: &str) -> Vec<Query> {
    let searched = SEARCHED.into_iter().filter(|_| !text.is_empty() && model.org.is_some());
    let listed =
        searched.filter_map(|(key, view, _)| Some((key, (view.screen().list)("").ok()?.0)));
    listed
        .map(|(key, list)| Query::rows(model, key, list, text).with(|list| list.limit = FOUND_MAX))
        .collect()
}

/// The screens and all that can be done from here: those whose labels contain the text, and looser matches.
fn actions(model: &Model, text: &str) -> (Vec<Entry>, Vec<Entry>) {
    let screens = View::ALL.iter().filter_map(|view| {
        Some(Entry::new(view.title(), view.digit()?.0, move |model, _| {
            (view.screen().open)(model, *view)
        }))
    });
    let mut names = BTreeSet::new();
    let rows =
        model.keymap.of_view(model.view).filter(|(_, row, _)| !row.moves && names.insert(row.name));
    let rows = rows.map(|(_, row, keys)| {
        let reason = row.availability(model).err();
        let note = reason.map_or_else(
            || keys.split_whitespace().next().unwrap_or_default().to_owned(),
            |reason| format!("({reason})"),
        );
        Entry {
            is_available: reason.is_none(),
            ..Entry::new(row.help, note, move |model, fx| row.perform(model, fx))
        }
    });
    let mut found: Vec<Entry> =
        screens.chain(rows).filter(|entry| is_found(text, &entry.label)).collect();
    found.sort_by_key(|entry| entry.place(text));
    found.into_iter().partition(|entry| entry.place(text).is_some())
}

fn entries(model: &Model, text: &str) -> Vec<Entry> {
    // An action named in so many words comes first; objects found by the cluster before loose matches.
    let (mut found, loose) = actions(model, text);
    for (key, view, kind) in SEARCHED.into_iter().filter(|_| !text.is_empty()) {
        found.extend(model.rows(key).iter().cloned().map(|item| match item {
            Item::Group { .. } => {
                Entry::new(name_of(&item), kind, move |model, _| matrix::open_item(model, &item))
            }
            _ => Entry::new(format!("{} {}", item.key(), name_of(&item)), kind, move |model, _| {
                show_filtered(model, view, &item.key())
            }),
        }));
        if model.lists.get(&key).is_some_and(|list| list.more_after) {
            let text = text.to_owned();
            found.push(Entry::new(
                format!("{}: show all matches", view.title()),
                "more",
                move |model, _| show_filtered(model, view, &text),
            ));
        }
    }
    found.extend(loose);
    found
}

/// Whether the entry under the cursor may still change, because the cluster is being searched.
pub fn is_expected(model: &Model, text: &str, cursor: usize) -> bool {
    let is_searching =
        SEARCHED.iter().filter_map(|(key, ..)| model.lists.get(key)).any(Listing::is_expected);
    !text.is_empty() && is_searching && cursor >= actions(model, text).0.len()
}

/// Whether a label contains the typed text, or words of the label that follow each other begin with parts of it: `ag` finds
/// Access groups, and `user` doesn't find Cl-us-t-er.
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
    let inner = boxed(canvas, area, (78, 20), "Command palette");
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
        if at == cursor {
            canvas.select(Rect { y, height: 1, ..inner }, true);
        }
    }
}
