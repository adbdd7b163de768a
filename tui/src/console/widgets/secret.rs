//! The dialog that shows a new token, key or code once.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded};
use super::dialog::{Overlay, boxed, buttons};
use crate::console::effect::{Effect, Effects};
use crate::console::keys::name_of;
use crate::console::model::{Model, Tone};
use crate::console::mouse::toggle_mouse;
use crate::console::stage::Secret;

const WIDTH: u16 = 76;
const NO_MAIL: &str =
    "Emailing it needs the user's address, BAILIWICK_SMTP_URL and BAILIWICK_MAIL_FROM.";

/// Only a second Esc in a row closes the dialog: the first may be meant for the screen below, and
/// no terminal reports whether it has copied a text.
pub(super) fn on_key(
    model: &mut Model,
    is_warned: bool,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    if key.code == KeyCode::Esc && is_warned {
        let description = model.secrets.pop_front()?.description;
        model.notify(Tone::Plain, format!("the {description} cannot be shown again"));
        return None;
    }

    if key.code == KeyCode::Char('y') {
        if let Some(secret) = model.secrets.front() {
            effects.push(Effect::Copy(secret.token.reveal().to_owned()));
        }
        model.notify(Tone::Plain, "copied to the clipboard: save it before you close this dialog");
    } else if key.code == KeyCode::Char('m')
        && let Some(Secret { token, mail: Some(mail), .. }) = model.secrets.front()
    {
        effects.push(Effect::Mail(mail.clone(), token.clone()));
        model.notify(Tone::Plain, "mailing the code: keep this dialog open until it is sent");
    } else if name_of(key) == mouse_key(model) {
        toggle_mouse(model, effects);
    }
    Some(Overlay::Secret { warned: key.code == KeyCode::Esc })
}

fn mouse_key(model: &Model) -> String {
    model.keymap.key(None, "toggle-mouse")
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, is_warned: bool) {
    let Some(secret) = model.secrets.front() else { return };

    let columns = usize::from(WIDTH.min(area.width)).saturating_sub(4);
    let text = folded(dialog_lines(model, secret, is_warned), columns);
    let height = u16::try_from(text.len() + 4).unwrap_or(u16::MAX);
    let inner = boxed(canvas, area, (WIDTH, height), &format!("New {}", secret.description));
    canvas.lines(Rect { height: inner.height.saturating_sub(1), ..inner }, &text);

    let mut labels = vec![("Copy (y)".to_owned(), KeyCode::Char('y'))];
    if secret.mail.is_some() {
        labels.push(("Email (m)".to_owned(), KeyCode::Char('m')));
    }
    let close = if is_warned { "Close (esc)" } else { "Close (esc esc)" };
    labels.push((close.to_owned(), KeyCode::Esc));

    let last_row = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..inner };
    buttons(canvas, last_row, &labels, None);
}

/// The secret, and how to copy it, to email it and to close the dialog.
fn dialog_lines(model: &Model, secret: &Secret, is_warned: bool) -> Vec<TextLine> {
    let theme = &model.theme;

    // A screen dump must not keep a secret that is to be shown only once.
    let token = if model.masked { "(redacted)" } else { secret.token.reveal() };
    let copy_hint = match mouse_key(model) {
        key if key.is_empty() || model.mouse_released => "Press y to copy it.".to_owned(),
        key => format!("Press y to copy it, or {key} to select it with the mouse."),
    };
    let mut lines = vec![
        ("Save this secret now. It cannot be shown again.".to_owned(), theme.text),
        (String::new(), theme.text),
        (token.to_owned(), theme.accent),
        (String::new(), theme.text),
        (copy_hint, theme.text),
    ];

    if let Some(mail) = &secret.mail {
        lines.push((format!("Press m to email it to {}.", mail.address()), theme.text));
    } else if secret.is_invitation {
        lines.push((NO_MAIL.to_owned(), theme.dim));
    }

    let (close_hint, style) = if is_warned {
        ("Have you saved it? Press esc again to close this dialog.", theme.warn)
    } else {
        ("Press esc twice to close this dialog.", theme.dim)
    };
    lines.push((close_hint.to_owned(), style));
    lines
}
