//! What the console shows if there is no org, or an org without stores: the first steps.

use super::home::NEW_ORG;
use super::prelude::*;

const FIRST_STEPS: &str = "
Or on the command line:
  bailiwick org create acme --name 'Acme' --owner ines --owner-name 'Ines Marlow'
  bailiwick --org acme default set POS
  bailiwick --org acme import zones zones.csv
  bailiwick --org acme import stores stores.csv
  bailiwick --org acme import tills tills.csv
  bailiwick --org acme import endpoints endpoints.csv

Next steps:
  4     Create users, applications and a gateway credential
  2 3 g Review access groups, their stores and their grants";

/// Draws the first steps if there is no org.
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
                    "{} has no permission to view this screen.\n\nPress Q to see your \
                     rights and whom to contact.",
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
                    "{why}\n\nIn the console:\n  1 {key}   Create an organisation and its first \
                     owner{but}\n{FIRST_STEPS}"
                ),
            )
        }
    };
    let inner = canvas.titled(area, title, "", true);
    let lines: Vec<TextLine> =
        text.lines().map(|line| (line.to_owned(), model.theme.text)).collect();
    canvas.lines(Rect { x: inner.x + 2, width: inner.width.saturating_sub(2), ..inner }, &lines);
}

/// The next steps for an org without stores. Empty once it has some, and for those who may not see
/// all of them.
pub fn next_steps(model: &Model) -> Vec<String> {
    if model.org_record.is_none() || model.org_counts.0 > 0 || !model.sees_all() {
        return Vec::new();
    }
    // Several stores are imported only into an org with a default group (AG-26).
    let first = || {
        format!(
            "set a default group: press 4 and {}, then {} on a group",
            model.keymap.key(Some(View::Groups), "toggle-built-in"),
            model.keymap.key(Some(View::Groups), "set-default")
        )
    };
    let imports = [
        ("add zones (optional)", "zones"),
        ("add stores", "stores"),
        ("add tills", "tills"),
        ("add endpoints", "endpoints"),
    ];
    let imports = imports.map(|(why, what)| format!("{why}: `bailiwick import {what} FILE`"));
    model.default_group().is_none().then(first).into_iter().chain(imports).collect()
}
