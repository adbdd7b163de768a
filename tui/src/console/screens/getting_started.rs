//! What the console shows if the user sees no organisation.

use super::home::NEW_ORG;
use super::prelude::*;

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    // Only a platform operator can create an org.
    let (title, text) = match model.who.as_ref().filter(|who| who.kind != "operator") {
        Some(who) => (
            "No access",
            match (&who.org, &model.org) {
                (Some(own), Some(org)) if own != org => format!(
                    "You belong to organisation `{own}`, not `{org}`.\n\nRestart the console with \
                     --org {own}."
                ),
                _ if who.kind != "user" => {
                    format!(
                        "{} is not a user credential and cannot view anything here.\n\nSign in \
                         with `bailiwick login` and an invitation code.",
                        who.label
                    )
                }
                _ => format!(
                    "{} cannot view the organisation now.\n\nPress Q to see your rights and whom \
                     to contact.",
                    who.label
                ),
            },
        ),
        None => {
            let none = "This cluster has no organisation, so every check is denied.".to_owned();
            let why = model.org.as_ref().map_or(none, |org| {
                format!("Organisation `{org}` does not exist or is not visible to you.")
            });
            let key = model.keymap.key(Some(View::Home), "new-org");
            let but = NEW_ORG
                .availability(model)
                .err()
                .map(|why| format!(" ({why})"))
                .unwrap_or_default();
            (
                "No organisation",
                format!(
                    "{why}\n\n  1 {key}   Create an organisation and its first \
                     owner{but}\n\nHome then leads through its stores, its people and a first rule."
                ),
            )
        }
    };
    let inner = canvas.titled(area, title, "", true);
    let lines: Vec<TextLine> =
        text.lines().map(|line| (line.to_owned(), model.theme.text)).collect();
    canvas.lines(Rect { x: inner.x + 2, width: inner.width.saturating_sub(2), ..inner }, &lines);
}
