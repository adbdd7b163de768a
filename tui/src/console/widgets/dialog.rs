//! Overlays: the dialogs that lie on top of a view and take its keys. This module routes keys,
//! queries and drawing to the open one, and has the parts that all of them are drawn with.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::{Margin, Position, Rect};
use ratatui::style::Style;
use ratatui::widgets::{Block, BorderType, Clear, Widget};
use unicode_width::UnicodeWidthChar;

use super::canvas::{Canvas, width};
pub use super::confirm::{Act, Confirm, Risk, ask_to_quit, asks_to_quit};
pub use super::form::Form;
pub use super::picker::{PICKER_ROWS, Picker};
use super::{confirm, form, help, palette, picker, secret};
use crate::console::effect::Effects;
use crate::console::model::Model;
use crate::console::mouse::Target;
use crate::console::query::Query;
use crate::console::text_input::TextInput;

/// A dialog on top of the view, which takes the keys.
#[derive(Clone, Debug)]
pub enum Overlay {
    Help {
        scroll: usize,
    },
    Palette(palette::Palette),
    Picker(Picker),
    Form(Box<Form>),
    Confirm(Box<Confirm>),
    /// The first of the secrets, and whether the operator was warned that it is forgotten when the
    /// dialog closes.
    Secret {
        warned: bool,
    },
}

pub fn queries(model: &Model) -> Vec<Query> {
    match &model.overlay {
        Some(Overlay::Picker(picker)) => picker.queries(model),
        Some(Overlay::Form(form)) => form::queries(model, form),
        Some(Overlay::Palette(open)) => palette::queries(model, open),
        _ => Vec::new(),
    }
}

/// Handles a key for the overlay. The overlay is taken out of the model meanwhile, and put back
/// unless it closes.
pub fn on_key(model: &mut Model, key: &KeyEvent, effects: &mut Effects) {
    let Some(overlay) = model.overlay.take() else { return };

    // Esc closes every overlay, but a secret asks twice and a form saves its input.
    let still_open = match overlay {
        Overlay::Secret { warned } => secret::on_key(model, warned, key, effects),
        Overlay::Form(form) if key.code == KeyCode::Esc => {
            form.keep(model);
            None
        }
        _ if key.code == KeyCode::Esc => None,
        Overlay::Help { scroll } => help::on_key(model, scroll, key, effects),
        Overlay::Palette(open) => palette::on_key(model, open, key, effects),
        Overlay::Picker(picker) => picker::on_key(model, picker, key),
        Overlay::Form(form) => form::on_key(model, form, key, effects),
        Overlay::Confirm(confirm) => confirm::on_key(model, confirm, key, effects),
    };

    // The key may have opened another overlay.
    if still_open.is_some() {
        model.overlay = still_open;
    }
}

/// Inserts a pasted text into the line that has the focus. A name that confirms a change must be
/// typed and can't be pasted. Returns false if the line has no room for it.
pub fn on_paste(model: &mut Model, pasted: &str) -> bool {
    match &mut model.overlay {
        Some(Overlay::Palette(open)) => {
            open.cursor = 0;
            open.input.insert(pasted)
        }
        Some(Overlay::Picker(picker)) => picker.input.insert(pasted),
        Some(Overlay::Form(form)) => form.paste(pasted),
        _ => true,
    }
}

/// Keys of an overlay, for the key bar.
pub fn hints(model: &Model, overlay: &Overlay) -> Vec<(&'static str, &'static str)> {
    match overlay {
        Overlay::Help { .. } => help::hints(model),
        Overlay::Palette(_) => vec![("enter", "Open"), ("up/down", "Move"), ("esc", "Close")],
        Overlay::Picker(picker) if picker.has_several_lists() => {
            vec![("enter", "Select"), ("tab", "Next list"), ("esc", "Close")]
        }
        Overlay::Picker(_) => vec![("enter", "Select"), ("up/down", "Move"), ("esc", "Close")],
        Overlay::Form(form) => form::hints(model, form),
        Overlay::Confirm(confirm) => confirm.hints(),
        Overlay::Secret { .. } => vec![("y", "Copy"), ("esc", "Close (press twice)")],
    }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    match &model.overlay {
        None => {}
        Some(Overlay::Help { scroll }) => help::draw(model, canvas, *scroll),
        Some(Overlay::Palette(open)) => palette::draw(model, canvas, area, open),
        Some(Overlay::Picker(picker)) => picker::draw(model, canvas, area, picker),
        Some(Overlay::Form(form)) => form::draw(model, canvas, area, form),
        Some(Overlay::Confirm(confirm)) => confirm::draw(canvas, area, confirm),
        Some(Overlay::Secret { warned }) => secret::draw(model, canvas, area, *warned),
    }
}

/// Draws a row of buttons. A click on one presses its key.
pub(super) fn buttons(
    canvas: &mut Canvas<'_>,
    area: Rect,
    row: &[(String, KeyCode)],
    focus: Option<usize>,
) {
    let mut x = area.x;
    for (at, (label, key)) in row.iter().enumerate() {
        let (text, style) = if focus == Some(at) {
            (format!("[ {label} ]"), canvas.theme.cursor)
        } else {
            (format!("  {label}  "), canvas.theme.key)
        };

        let place = Rect { x, width: width(&text), ..area }.intersection(area);
        canvas.text((x, area.y), place.width, &text, style);
        canvas.target(place, Target::Key(*key));
        x += width(&text) + 2;
    }
}

/// Draws a box in the middle of an area. Returns the area inside it.
pub fn boxed(canvas: &mut Canvas<'_>, area: Rect, size: (u16, u16), title: &str) -> Rect {
    let box_width = size.0.min(area.width);
    let box_height = size.1.min(area.height);
    let outer = Rect {
        x: area.x + (area.width - box_width) / 2,
        y: area.y + (area.height - box_height) / 2,
        width: box_width,
        height: box_height,
    };

    Clear.render(outer, canvas.buffer);
    Block::bordered()
        .border_type(BorderType::Rounded)
        .border_style(canvas.theme.frame_on)
        .render(outer, canvas.buffer);
    canvas.text(
        (outer.x + 2, outer.y),
        box_width.saturating_sub(4),
        &format!(" {title} "),
        canvas.theme.accent,
    );

    outer.inner(Margin::new(2, 1))
}

/// Draws a line of input with its label. The terminal's cursor is in the line if it has the focus.
pub fn field(
    canvas: &mut Canvas<'_>,
    area: Rect,
    label: &str,
    input: &TextInput,
    is_focused: bool,
) {
    let theme = canvas.theme;
    let label_width = width(label) + 1;
    canvas.text(
        (area.x, area.y),
        label_width,
        label,
        if is_focused { theme.accent } else { theme.dim },
    );

    let style = if is_focused && input.selected { theme.cursor } else { theme.text };
    let room = Rect {
        x: area.x + label_width,
        width: area.width.saturating_sub(label_width),
        height: area.height.min(1),
        ..area
    };
    typed(canvas, room, input, style, is_focused);
}

/// Draws the text of an input line as far as there is room, with the terminal's cursor.
pub fn typed(
    canvas: &mut Canvas<'_>,
    area: Rect,
    input: &TextInput,
    style: Style,
    is_focused: bool,
) {
    let scroll = input.input.visual_scroll(usize::from(area.width.saturating_sub(1)));
    // A wide character takes two columns.
    let mut skipped_width = 0;
    let is_hidden = |character: &char| {
        skipped_width += UnicodeWidthChar::width(*character).unwrap_or(0);
        skipped_width <= scroll
    };
    let shown: String = input.value().chars().skip_while(is_hidden).collect();
    canvas.text((area.x, area.y), area.width, &shown, style);

    if is_focused && area.height > 0 {
        let at = u16::try_from(input.input.visual_cursor().saturating_sub(scroll)).unwrap_or(0);
        canvas.cursor =
            Some(Position::new((area.x + at).min(area.right().saturating_sub(1)), area.y));
    }
}
