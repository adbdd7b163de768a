//! The dialog that shows a new token, key or code once.

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, folded};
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
    warned: bool,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    if key.code == KeyCode::Esc && warned {
        let what = model.secrets.pop_front()?.description;
        model.notify(Tone::Plain, format!("the {what} cannot be shown again"));
        return None;
    }
    if key.code == KeyCode::Char('y') {
        fx.extend(
            model.secrets.front().map(|secret| Effect::Copy(secret.token.reveal().to_owned())),
        );
        model.notify(Tone::Plain, "copied to the clipboard: save it before you close this dialog");
    } else if key.code == KeyCode::Char('m')
        && let Some(Secret { token, mail: Some(mail), .. }) = model.secrets.front()
    {
        fx.push(Effect::Mail(mail.clone(), token.clone()));
        model.notify(Tone::Plain, "mailing the code: keep this dialog open until it is sent");
    } else if name_of(key) == mouse_key(model) {
        toggle_mouse(model, fx);
    }
    Some(Overlay::Secret { warned: key.code == KeyCode::Esc })
}

fn mouse_key(model: &Model) -> String {
    model.keymap.key(None, "toggle-mouse")
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, warned: bool) {
    let theme = &model.theme;
    let Some(Secret { description, token, is_invitation, mail }) = model.secrets.front() else {
        return;
    };
    // A screen dump must not keep a secret that is to be shown only once.
    let secret = if model.masked { "(redacted)" } else { token.reveal() };
    let copying = match mouse_key(model) {
        key if key.is_empty() || model.mouse_released => "Press y to copy it.".to_owned(),
        key => format!("Press y to copy it, or {key} to select it with the mouse."),
    };
    let (closing, style, close) = if warned {
        ("Have you saved it? Press esc again to close this dialog.", theme.warn, "Close (esc)")
    } else {
        ("Press esc twice to close this dialog.", theme.dim, "Close (esc esc)")
    };
    let lines = [
        ("Save this secret now. It cannot be shown again.", theme.text),
        ("", theme.text),
        (secret, theme.accent),
        ("", theme.text),
        (&copying, theme.text),
    ];
    let mailing = match mail {
        Some(mail) => Some((format!("Press m to email it to {}.", mail.address()), theme.text)),
        None => is_invitation.then(|| (NO_MAIL.to_owned(), theme.dim)),
    };
    let mut lines = Vec::from(lines.map(|(line, style)| (line.to_owned(), style)));
    lines.extend(mailing);
    lines.push((closing.to_owned(), style));

    let text = folded(lines, usize::from(WIDTH.min(area.width)).saturating_sub(4));
    let height = u16::try_from(text.len() + 4).unwrap_or(u16::MAX);
    let inner = boxed(canvas, area, (WIDTH, height), &format!("New {description}"));
    canvas.lines(Rect { height: inner.height.saturating_sub(1), ..inner }, &text);
    let last = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..inner };
    let mut row = vec![("Copy (y)".to_owned(), KeyCode::Char('y'))];
    row.extend(mail.as_ref().map(|_| ("Email (m)".to_owned(), KeyCode::Char('m'))));
    row.push((close.to_owned(), KeyCode::Esc));
    buttons(canvas, last, &row, None);
}
