//! The help: one page with the keys that work on this screen as they are mapped now, the command line
//! that prints the same, and the columns of the filter. The palette describes every action in full.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded};
use super::dialog::{Overlay, boxed};
use crate::console::command_line::quoted;
use crate::console::effect::{Effect, Effects};
use crate::console::keys::Binding;
use crate::console::model::{Model, Tone};
use crate::sentence::capitalised;

/// The maximum width of the dialog.
const COLUMNS_MAX: u16 = 120;
/// The columns that the frame and its padding take.
const FRAME_COLUMNS: u16 = 4;
const FRAME_LINES: u16 = 2;
/// The space between two columns of keys.
const GAP: usize = 2;
/// The lines that Page Up and Page Down scroll in a very small terminal.
const PAGE_LINES: usize = 10;

/// The actions that share one line, because their keys explain themselves.
const MOVES: [&str; 8] = ["up", "down", "left", "right", "page-up", "page-down", "first", "last"];

/// The global actions that only the palette or the manual lists, because they are rarely needed or
/// only reverse another.
const UNLISTED: [&str; 9] = [
    "dump",
    "freeze",
    "history-back",
    "history-forward",
    "previous-pane",
    "redraw",
    "sort-backwards",
    "suspend-console",
    "toggle-mouse",
];

/// Short descriptions of the actions that have no label, and whose names say too little.
const SHORT_NAMES: [(&str, &str); 4] = [
    ("command", "Run a command"),
    ("last-view", "Last screen"),
    ("matrix", "Grants"),
    ("next-pane", "Next tab"),
];

/// An action that can be performed now, and its first key.
struct Key<'a> {
    name: &'a str,
    action: &'static Binding,
    is_global: bool,
}

/// The page covers everything but the header and the key bar.
fn area(model: &Model) -> Rect {
    Rect::new(0, 1, model.size.0, model.size.1.saturating_sub(2))
}

fn visible_lines(model: &Model) -> usize {
    usize::from(area(model).height.saturating_sub(FRAME_LINES))
}

/// The page with a sentence for each of the screen's own keys or, if that is too long, a label.
fn help_lines(model: &Model) -> Vec<TextLine> {
    let detailed = page(model, |action| action.help.to_owned());
    if detailed.len() <= visible_lines(model) { detailed } else { page(model, short_name) }
}

fn page(model: &Model, describe: fn(&Binding) -> String) -> Vec<TextLine> {
    let theme = &model.theme;
    let width = usize::from(model.size.0.min(COLUMNS_MAX).saturating_sub(FRAME_COLUMNS));
    let mut lines = Vec::new();
    let mut add = |title: String, body: Vec<String>| {
        if !body.is_empty() {
            lines.push((title, theme.title));
            lines.extend(folded(body.into_iter().map(|line| (line, theme.text)), width));
        }
    };

    let (moves, actions): (Vec<_>, Vec<_>) =
        usable_keys(model).partition(|key| MOVES.contains(&key.action.name));
    let (global, own): (Vec<_>, Vec<_>) = actions.into_iter().partition(|key| key.is_global);
    let key_of = |name: &&str| Some(moves.iter().find(|key| key.action.name == *name)?.name);
    let move_keys = Vec::from_iter(MOVES.iter().filter_map(key_of)).join(" ");

    add(format!("{} keys", model.view.title()), in_columns(&own, describe, width));
    let moving = format!("Global keys (to move: {move_keys})");
    let title = if moving.len() <= width { moving } else { "Global keys".to_owned() };
    add(title, in_columns(&global, short_name, width));
    add("Equivalent command".to_owned(), Vec::from_iter(command_line(model)));
    let filter = model.view.screen().filter.map(str::to_owned);
    add("Filter: part of a name, or".to_owned(), Vec::from_iter(filter));
    lines
}

/// The keys that work now. Those of the sections are left out, because every screen shows them.
fn usable_keys(model: &Model) -> impl Iterator<Item = Key<'_>> {
    model.keymap.pressed_in(model.view).filter_map(|(is_own, action, keys)| {
        let name = keys.split_whitespace().next()?;
        let is_omitted =
            !is_own && (action.name.starts_with("go-") || UNLISTED.contains(&action.name));
        (!is_omitted && action.availability(model).is_ok()).then_some(Key {
            name,
            action,
            is_global: !is_own,
        })
    })
}

fn short_name(action: &Binding) -> String {
    if !action.label.is_empty() {
        return action.label.to_owned();
    }

    match SHORT_NAMES.iter().find(|(name, _)| *name == action.name) {
        Some((_, text)) => (*text).to_owned(),
        None => capitalised(&action.name.replace('-', " ")),
    }
}

/// Lists keys from top to bottom, in as many columns as fit in `width`.
fn in_columns(keys: &[Key<'_>], describe: fn(&Binding) -> String, width: usize) -> Vec<String> {
    let fits = |lines: &Vec<String>| lines.iter().all(|line| line.chars().count() <= width);

    (1..keys.len())
        .map(|rows| in_rows(keys, describe, rows))
        .find(fits)
        .unwrap_or_else(|| in_rows(keys, describe, keys.len().max(1)))
}

fn in_rows(keys: &[Key<'_>], describe: fn(&Binding) -> String, rows: usize) -> Vec<String> {
    let mut lines = vec![String::new(); rows.min(keys.len())];

    for column in keys.chunks(rows) {
        let key_width = column.iter().map(|key| key.name.len()).max().unwrap_or(0);
        let entry = |key: &Key<'_>| format!("{:>key_width$} {}", key.name, describe(key.action));
        let entries = Vec::from_iter(column.iter().map(entry));
        let width = entries.iter().map(|entry| entry.chars().count()).max().unwrap_or(0) + GAP;

        for (line, entry) in lines.iter_mut().zip(entries) {
            line.push_str(&format!("{entry:<width$}"));
        }
    }
    lines.iter().map(|line| line.trim_end().to_owned()).collect()
}

pub fn hints(model: &Model) -> Vec<(&'static str, &'static str)> {
    let mut hints = vec![("esc", "Close")];
    if help_lines(model).len() > visible_lines(model) {
        hints.push(("up/down", "Scroll"));
    }
    if command_line(model).is_some() {
        hints.push(("y", "Copy command"));
    }
    hints
}

/// The command line that prints what the view shows, on the same cluster, quoted for a shell; none
/// if there isn't one.
fn command_line(model: &Model) -> Option<String> {
    let words = (model.view.screen().command_line)(model)?;
    let flags = model.target.common.flags();
    let arguments = flags.iter().chain(&words).map(String::as_str);
    Some(quoted(std::iter::once("bailiwick").chain(arguments)))
}

pub fn on_key(
    model: &mut Model,
    scroll: usize,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    let scroll = match key.code {
        KeyCode::Up | KeyCode::Char('k') => scroll.saturating_sub(1),
        KeyCode::Down | KeyCode::Char('j') => scroll + 1,
        KeyCode::PageUp => scroll.saturating_sub(PAGE_LINES),
        KeyCode::PageDown | KeyCode::Char(' ') => scroll + PAGE_LINES,
        KeyCode::Char('?' | 'q') | KeyCode::Enter => return None,
        KeyCode::Char('y') => {
            if let Some(line) = command_line(model) {
                model.notify(Tone::Plain, format!("copied to the clipboard: {line}"));
                effects.push(Effect::Copy(line));
            }
            scroll
        }
        _ => scroll,
    };

    let end = help_lines(model).len().saturating_sub(visible_lines(model));
    Some(Overlay::Help { scroll: scroll.min(end) })
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, scroll: usize) {
    let lines = help_lines(model);
    let height = u16::try_from(lines.len()).unwrap_or_default() + FRAME_LINES;
    let title = format!(
        "Help (the palette, `{}`, describes every action)",
        model.keymap.key(None, "palette")
    );

    let area = area(model).intersection(canvas.buffer.area);
    let inner = boxed(canvas, area, (COLUMNS_MAX, height), &title);
    canvas.scrolled(inner, &lines, scroll);
}
