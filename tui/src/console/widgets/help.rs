//! The help: the keys of the view as they are mapped now, the command line that prints the same,
//! and the columns of the filter.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded, wrap};
use super::dialog::{Overlay, boxed};
use crate::console::command_line::quoted;
use crate::console::effect::{Effect, Effects};
use crate::console::model::{Model, Tone};

/// The width of the dialog at most.
const COLUMNS_MAX: u16 = 110;
/// The width of the column of keys.
const KEY_COLUMNS: usize = 13;

fn text(model: &Model) -> Vec<TextLine> {
    let theme = &model.theme;
    // The frame, its padding and a margin take six columns.
    let columns = usize::from(model.size.0.min(COLUMNS_MAX).saturating_sub(6));
    let mut out = Vec::new();
    for (of_view, heading) in
        [(true, format!("{} keys", model.view.title())), (false, "Global keys".to_owned())]
    {
        out.push((heading, theme.title));
        let rows = model.keymap.pressed_in(model.view);
        for (_, row, keys) in
            rows.filter(|(own, row, _)| *own == of_view && row.is_offered(model, model.view))
        {
            let (help, style) = match row.availability(model) {
                Ok(()) => (row.help.to_owned(), theme.text),
                Err(reason) => (format!("{} ({reason})", row.help), theme.dim),
            };
            let mut keys = if keys.is_empty() { "(palette)" } else { keys };
            for line in wrap(&help, columns.saturating_sub(KEY_COLUMNS).max(1)) {
                out.push((format!("{:<KEY_COLUMNS$}{line}", std::mem::take(&mut keys)), style));
            }
        }
        out.push((String::new(), theme.text));
    }
    if let Some(line) = command_line(model) {
        out.push(("Equivalent command".to_owned(), theme.title));
        out.extend(folded([(format!("  {line}"), theme.text)], columns));
    }
    if let Some(filter) = model.view.screen().filter {
        out.push(("Filter: part of a name, or".to_owned(), theme.title));
        out.extend(folded([(format!("  {filter}"), theme.text)], columns));
    }
    out
}

/// The command line that prints what the view shows, on the same cluster, quoted for a shell; none
/// if there isn't one.
fn command_line(model: &Model) -> Option<String> {
    let words = crate::cli::respelled(&(model.view.screen().command_line)(model)?);
    Some(quoted(
        std::iter::once("bailiwick").chain(model.flags.iter().chain(&words).map(String::as_str)),
    ))
}

pub fn on_key(
    model: &mut Model,
    scroll: usize,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    let scroll = match key.code {
        KeyCode::Up | KeyCode::Char('k') => scroll.saturating_sub(1),
        KeyCode::Down | KeyCode::Char('j') => scroll + 1,
        KeyCode::PageUp => scroll.saturating_sub(10),
        KeyCode::PageDown | KeyCode::Char(' ') => scroll + 10,
        KeyCode::Char('?' | 'q') | KeyCode::Enter => return None,
        KeyCode::Char('y') => {
            if let Some(line) = command_line(model) {
                model.notify(Tone::Plain, format!("copied to the clipboard: {line}"));
                fx.push(Effect::Copy(line));
            }
            scroll
        }
        _ => scroll,
    };
    let end = text(model).len().saturating_sub(usize::from(model.body().height.saturating_sub(2)));
    Some(Overlay::Help { scroll: scroll.min(end) })
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, scroll: usize) {
    let inner = boxed(canvas, area, (COLUMNS_MAX, area.height), "Help");
    canvas.scrolled(inner, &text(model), scroll);
}
