//! What the console shows if there is no org, or an org without stores: the first steps.

use super::prelude::*;
use super::pulse::NEW_ORG;

const FIRST_STEPS: &str = "
or on the command line
  bailiwick org create acme --name 'Acme' --owner ines --owner-name 'Ines Marlow'
  bailiwick --org acme default set POS
  bailiwick --org acme import zones zones.csv
  bailiwick --org acme import stores stores.csv
  bailiwick --org acme import tills tills.csv
  bailiwick --org acme import endpoints endpoints.csv

then
  4     users, applications, credentials: an enforcement point's asks for checks
  2 3 g groups, who has them, what they grant";

/// Draws the first steps if there is no org.
pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    // Only a platform operator can create an org.
    let (title, text) = match model.who.as_ref().filter(|who| who.kind != "operator") {
        Some(who) => (
            "Nothing to see",
            match (&who.org, &model.org) {
                (Some(own), Some(org)) if own != org => format!(
                    "`{org}` isn't your organisation: yours is `{own}`.\n\nstart again with --org {own}"
                ),
                _ if who.kind != "user" => {
                    format!(
                        "{} is no person's credential: it may see nothing here.\n\n`bailiwick login` makes one for you, by the code of an invitation",
                        who.label
                    )
                }
                _ => format!(
                    "{} may see nothing here.\n\n6 6   what you hold, and whom to ask for more",
                    who.label
                ),
            },
        ),
        None => {
            let none = "This cluster holds no org: every check is denied.".to_owned();
            let why = model
                .org
                .as_ref()
                .map_or(none, |org| format!("There is no org `{org}`, or it isn't yours to see."));
            let key = model.keymap.key(Some(View::Pulse), "new-org");
            let but = NEW_ORG
                .availability(model)
                .err()
                .map(|why| format!(" ({why})"))
                .unwrap_or_default();
            (
                "No org",
                format!(
                    "{why}\n\nfirst, here\n  1 {key}   create an org, with its first owner{but}\n{FIRST_STEPS}"
                ),
            )
        }
    };
    let inner = canvas.titled(area, title, "", true);
    let lines: Vec<TextLine> =
        text.lines().map(|line| (line.to_owned(), model.theme.text)).collect();
    canvas.lines(Rect { x: inner.x + 2, width: inner.width.saturating_sub(2), ..inner }, &lines);
}

/// The next steps for an org without stores. Empty once it has some, and for those who may not see all of them.
pub fn next_steps(model: &Model) -> Vec<String> {
    if model.org_record.is_none() || model.org_counts.0 > 0 || !model.sees_all() {
        return Vec::new();
    }
    // Several stores are imported only into an org with a default group (AG-26).
    let first = || {
        format!(
            "first what stores inherit: 2, then {} on a group",
            model.keymap.key(Some(View::Groups), "set-default")
        )
    };
    let imports = [
        ("zones, if any", "zones"),
        ("no stores yet", "stores"),
        ("their tills", "tills"),
        ("what they call", "endpoints"),
    ];
    let imports = imports.map(|(why, what)| format!("{why}: `bailiwick import {what} FILE`"));
    model.default_group().is_none().then(first).into_iter().chain(imports).collect()
}
