//! The mouse: a click selects, opens or switches, and the wheel scrolls.
//!
//! Widgets mark their clickable areas with [`Canvas::target`] while they draw. A click draws the
//! screen again into a scratch buffer to find its target, so the model stores no layout.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::effect::{Effect, Effects};
use super::keys::Binding;
use super::model::{Model, Tone};
use super::navigation::step;
use super::screen::{View, open_tab};
use super::screens::draw_all;
use super::widgets::canvas::Canvas;
use super::widgets::{dialog, form};

/// The rows that one notch of the wheel scrolls.
const WHEEL_ROWS: isize = 3;

/// What a click on an area does.
#[derive(Clone, Copy, Debug)]
pub enum Target {
    /// Shows a view of a section.
    View(View),
    /// Gives the focus to a pane or tab of the current view.
    Pane(u8),
    /// Moves the focus to the pane on the left or on the right, which has the clicked row.
    Sideways {
        right: bool,
    },
    /// Moves the cursor by this many rows and columns. A click on the cursor opens the selection.
    Cursor {
        rows: isize,
        columns: isize,
    },
    /// Moves the cursor by this many rows, and opens the selection.
    Open {
        rows: isize,
    },
    Action(&'static Binding),
    /// Presses a key in a dialog.
    Key(KeyCode),
    /// Gives the focus to a field of a form.
    Field(usize),
    /// Accepts a suggestion of a form.
    Suggestion(usize),
}

pub fn on_mouse(model: &mut Model, event: &MouseEvent, effects: &mut Effects) {
    // Keys that wait for a list are meant for the row that is selected now.
    if !model.typeahead.is_empty() {
        return;
    }

    match event.kind {
        MouseEventKind::Down(MouseButton::Left) => {
            model.confirming = None;
            click(model, Position::new(event.column, event.row), effects);
        }
        MouseEventKind::ScrollUp => move_rows(model, -WHEEL_ROWS, effects),
        MouseEventKind::ScrollDown => move_rows(model, WHEEL_ROWS, effects),
        MouseEventKind::ScrollLeft if model.overlay.is_none() => move_columns(model, -1),
        MouseEventKind::ScrollRight if model.overlay.is_none() => move_columns(model, 1),
        _ => {}
    }
}

/// Leaves the mouse to the terminal so that text can be selected, or captures it again.
pub fn toggle_mouse(model: &mut Model, effects: &mut Effects) {
    model.mouse_released = !model.mouse_released;
    effects.push(Effect::CaptureMouse(!model.mouse_released));

    let state = if model.mouse_released { "off: the terminal selects text" } else { "on" };
    model.notify(Tone::Plain, format!("mouse {state}"));
}

fn click(model: &mut Model, position: Position, effects: &mut Effects) {
    let Some(target) = target_at(model, position) else { return };
    model.is_filtering = false;

    match target {
        Target::View(view) => open_tab(model, view),
        Target::Pane(to) => {
            let (pane, last) = (model.view.screen().pane)(model);
            *pane = to.min(last);
        }
        Target::Sideways { right } => {
            (model.view.screen().sideways)(model, right);
            // The pane has the focus now, so the same position yields the clicked row.
            if let Some(Target::Cursor { rows, .. }) = target_at(model, position) {
                move_rows(model, rows, effects);
            }
        }
        Target::Cursor { rows: 0, columns: 0 } => open_selection(model, effects),
        Target::Cursor { rows, columns } => {
            move_rows(model, rows, effects);
            move_columns(model, columns);
        }
        Target::Open { rows } => {
            step(model, rows);
            open_selection(model, effects);
        }
        Target::Action(binding) => binding.perform(model, effects),
        Target::Field(index) => form::focus_field(model, index),
        Target::Suggestion(index) => form::accept_suggestion(model, index),
        Target::Key(key) => dialog::on_key(model, &KeyEvent::from(key), effects),
    }
}

/// The topmost target at a position.
fn target_at(model: &Model, position: Position) -> Option<Target> {
    let mut buffer = Buffer::empty(Rect::new(0, 0, model.size.0, model.size.1));
    let mut canvas = Canvas::new(&mut buffer, &model.theme);
    draw_all(model, &mut canvas);

    canvas.targets.iter().rev().find(|(area, _)| area.contains(position)).map(|(_, target)| *target)
}

fn open_selection(model: &mut Model, effects: &mut Effects) {
    if model.overlay.is_some() {
        return dialog::on_key(model, &KeyEvent::from(KeyCode::Enter), effects);
    }

    let open = model.keymap.of_view(model.view).find(|(_, binding, _)| binding.name == "open");
    if let Some((_, binding, _)) = open {
        binding.perform(model, effects);
    }
}

fn move_rows(model: &mut Model, rows: isize, effects: &mut Effects) {
    let key = KeyEvent::from(if rows < 0 { KeyCode::Up } else { KeyCode::Down });
    for _ in 0..rows.unsigned_abs() {
        if model.overlay.is_some() {
            dialog::on_key(model, &key, effects);
        } else {
            step(model, rows.signum());
        }
    }
}

fn move_columns(model: &mut Model, columns: isize) {
    for _ in 0..columns.unsigned_abs() {
        (model.view.screen().sideways)(model, columns > 0);
    }
}
