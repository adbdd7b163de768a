//! What the console shows if the user sees no organisation.

use bailiwick_rpc::api::WhoAmI;

use super::home::NEW_ORG;
use super::prelude::*;
use crate::console::switch;

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    // Only a platform operator can create an org.
    let (title, text) = match model.who.as_ref().filter(|who| who.kind != "operator") {
        Some(who) => ("No access", no_access_text(model, who)),
        None => ("No organisation", no_org_text(model)),
    };

    let inner = canvas.titled(area, title, "", true);
    let lines: Vec<TextLine> =
        text.lines().map(|line| (line.to_owned(), model.theme.text)).collect();
    canvas.lines(Rect { x: inner.x + 2, width: inner.width.saturating_sub(2), ..inner }, &lines);
}

/// Tells a caller who is not an operator why nothing is visible, and what to do about it.
fn no_access_text(model: &Model, who: &WhoAmI) -> String {
    if let Some(own) = &who.org
        && let Some(org) = &model.org
        && own != org
    {
        return format!(
            "You belong to organisation `{own}`, not `{org}`.\n\nRestart the console with \
             --org {own}."
        );
    }

    let label = &who.label;
    if who.kind == "user" {
        format!(
            "{label} cannot view the organisation now.\n\nPress Q to see your rights and whom to \
             contact."
        )
    } else {
        format!(
            "{label} is not a user credential and cannot view anything here.\n\nSign in with \
             `bailiwick login` and an invitation code."
        )
    }
}

/// Tells an operator that the organisation is missing, and how to create one.
fn no_org_text(model: &Model) -> String {
    let problem = match &model.org {
        Some(org) => format!("Organisation `{org}` does not exist or is not visible to you."),
        None => "This cluster has no organisation, so every check is denied.".to_owned(),
    };

    let key = model.keymap.key(Some(View::Home), "new-org");
    let obstacle = match NEW_ORG.availability(model) {
        Ok(()) => String::new(),
        Err(reason) => format!(" ({reason})"),
    };

    let switch_key = model.keymap.key(None, switch::BINDING.name);
    format!(
        "{problem}\n\n  {:8} Create an organisation and its first owner{obstacle}\n  \
         {switch_key:8} Switch to another organisation or profile",
        format!("1 {key}")
    )
}
