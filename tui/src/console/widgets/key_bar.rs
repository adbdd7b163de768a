//! The key bar: the actions that are available now. Those of the screen are on the left, and the
//! most important global ones on the right.

use ratatui::layout::Rect;
use ratatui::text::Span;

use super::canvas::{Canvas, width};
use super::dialog::hints;
use crate::console::keys::Binding;
use crate::console::model::Model;
use crate::console::mouse::Target;
use crate::console::screens::records::keys_of;

/// The actions on the right, which are shown however many the screen has.
const PINNED: [&str; 5] = ["pending", "filter", "palette", "help", "quit"];

/// The columns between two hints.
const GAP: u16 = 2;

struct Hint<'a> {
    key: &'a str,
    label: &'a str,
    action: Option<&'static Binding>,
}

impl Hint<'_> {
    fn width(&self) -> u16 {
        width(self.key) + 1 + width(self.label) + GAP
    }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let plain = |(key, label)| Hint { key, label, action: None };
    let (own, pinned) = match &model.overlay {
        Some(overlay) => (hints(model, overlay).into_iter().map(plain).collect(), Vec::new()),
        None if model.is_filtering => {
            let keys = [("enter", "Apply"), ("esc", "Clear"), ("up/down", "Move")];
            (keys.into_iter().map(plain).collect(), Vec::new())
        }
        None => available_hints(model, area.width),
    };

    let pinned_width = pinned.iter().map(Hint::width).sum::<u16>().min(area.width);
    let own_width = area.width.saturating_sub(pinned_width + 1);
    draw_hints(canvas, Rect { x: area.x + 1, width: own_width, ..area }, &own);
    draw_hints(
        canvas,
        Rect { x: area.right() - pinned_width + 1, width: pinned_width, ..area },
        &pinned,
    );
}

/// The screen's available actions, and the pinned ones.
fn available_hints(model: &Model, columns: u16) -> (Vec<Hint<'_>>, Vec<Hint<'_>>) {
    let mut own = Vec::new();
    let mut pinned = Vec::new();
    for (_, binding, keys) in model.keymap.pressed_in(model.view) {
        let Some(key) = keys.split_whitespace().next() else { continue };
        if !is_shown(model, binding) {
            continue;
        }

        let hint = Hint { key, label: binding.label, action: Some(binding) };
        match PINNED.iter().position(|name| *name == binding.name) {
            Some(rank) => pinned.push((rank, hint)),
            None => own.push(hint),
        }
    }

    pinned.sort_by_key(|(rank, _)| *rank);
    let mut pinned: Vec<Hint<'_>> = pinned.into_iter().map(|(_, hint)| hint).collect();

    // On a narrow terminal, the screen's own actions take precedence over the palette.
    let needed = own.iter().chain(&pinned).map(Hint::width).fold(1, u16::saturating_add);
    if model.is_narrow() && needed > columns {
        pinned.retain(|hint| hint.action.is_none_or(|action| action.name != "palette"));
    }
    (own, pinned)
}

/// Whether an action has a label, is available, and would have a visible effect.
fn is_shown(model: &Model, binding: &Binding) -> bool {
    let has_effect = match binding.name {
        "pending" => !model.stage.edits.is_empty(),
        _ => !acts_on_hidden_screen(model, binding),
    };
    has_effect && !binding.label.is_empty() && binding.availability(model).is_ok()
}

/// Whether an action belongs to a screen that isn't drawn, because no organisation is visible.
fn acts_on_hidden_screen(model: &Model, binding: &Binding) -> bool {
    let screen = model.view.screen();
    if !model.no_org || !screen.needs_org || binding.name == "new-org" {
        return false;
    }
    binding.name == "filter" || keys_of(screen).any(|own| own.name == binding.name)
}

/// Draws the hints that fit.
fn draw_hints(canvas: &mut Canvas<'_>, area: Rect, hints: &[Hint<'_>]) {
    let theme = canvas.theme;
    let mut x = area.x;
    for hint in hints {
        if x + hint.width() > area.right() {
            continue;
        }

        let place = Rect { x, width: hint.width() - GAP, ..area };
        let label = Span::styled(format!(" {}", hint.label), theme.text);
        canvas.spans(place, vec![Span::styled(hint.key, theme.key), label]);
        if let Some(action) = hint.action {
            canvas.target(place, Target::Action(action));
        }
        x += hint.width();
    }
}
