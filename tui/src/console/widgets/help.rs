//! The help: the keys of the view as they are mapped now, the command line that prints the same,
//! and the columns of the filter.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded, wrap};
use super::dialog::{Overlay, boxed};
use crate::console::command_line::quoted;
use crate::console::effect::{Effect, Effects};
use crate::console::keys::Binding;
use crate::console::model::{Model, Tone};

/// The maximum width of the dialog.
const COLUMNS_MAX: u16 = 110;
/// The width of the column of keys.
const KEY_COLUMNS: usize = 13;
/// The columns that the frame, its padding and a margin take.
const FRAME_COLUMNS: u16 = 6;
/// The lines that Page Up and Page Down scroll.
const PAGE_LINES: usize = 10;

fn help_lines(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    let columns = usize::from(model.size.0.min(COLUMNS_MAX).saturating_sub(FRAME_COLUMNS));

    let mut lines = Vec::new();
    let sections =
        [(true, format!("{} keys", model.view.title())), (false, "Global keys".to_owned())];
    for (is_view_section, heading) in sections {
        lines.push((heading, theme.title));
        for (is_view_key, binding, keys) in model.keymap.pressed_in(model.view) {
            if is_view_key == is_view_section && binding.is_offered(model, model.view) {
                push_binding(&mut lines, model, binding, keys, columns);
            }
        }
        lines.push((String::new(), theme.text));
    }

    if let Some(line) = command_line(model) {
        lines.push(("Equivalent command".to_owned(), theme.title));
        lines.extend(folded([(format!("  {line}"), theme.text)], columns));
    }

    if let Some(filter) = model.view.screen().filter {
        lines.push(("Filter: part of a name, or".to_owned(), theme.title));
        lines.extend(folded([(format!("  {filter}"), theme.text)], columns));
    }
    lines
}

/// Appends an action's keys and its wrapped description, with the reason if it is unavailable.
fn push_binding(
    lines: &mut Vec<TextLine>,
    model: &Model,
    binding: &Binding,
    keys: &str,
    columns: usize,
) {
    let (help, style) = match binding.availability(model) {
        Ok(()) => (binding.help.to_owned(), model.theme.text),
        Err(reason) => (format!("{} ({reason})", binding.help), model.theme.dim),
    };

    let mut keys = if keys.is_empty() { "(palette)" } else { keys };
    for line in wrap(&help, columns.saturating_sub(KEY_COLUMNS).max(1)) {
        lines.push((format!("{keys:<KEY_COLUMNS$}{line}"), style));
        // Only the first line shows the keys.
        keys = "";
    }
}

/// The command line that prints what the view shows, on the same cluster, quoted for a shell; none
/// if there isn't one.
fn command_line(model: &Model) -> Option<String> {
    let words = crate::cli::respelled(&(model.view.screen().command_line)(model)?);
    let arguments = model.flags.iter().chain(&words).map(String::as_str);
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

    let visible_lines = usize::from(model.body().height.saturating_sub(2));
    let end = help_lines(model).len().saturating_sub(visible_lines);
    Some(Overlay::Help { scroll: scroll.min(end) })
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, scroll: usize) {
    let inner = boxed(canvas, area, (COLUMNS_MAX, area.height), "Help");
    canvas.scrolled(inner, &help_lines(model), scroll);
}
