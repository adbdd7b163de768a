//! Organisations: a list of them, the settings of each, and the issuers whose tokens it accepts.

use super::answers::none_runs;
use super::prelude::*;
use super::pulse::NEW_ORG;

pub static SCREEN: Screen = Screen {
    title: "Organisations",
    needs_org: false,
    noun: "org",
    keys: &[
        OPEN,
        Binding::new(
            "work-here",
            "w",
            "work here",
            "have all screens show this organisation",
            |model, _| {
                if let Some(Item::Org { org, .. }) = model.item() {
                    let org = org.org.clone();
                    model.enter(org);
                }
            },
        )
        .when(can_enter),
        NEW_ORG,
        Binding::change_record("edit", "e", "rename", "give it another name", EDIT.run),
        Binding::change_record(
            "settings",
            "s",
            "settings",
            "whom to turn to, whether changes want a second person, what a new application may",
            |model, _| {
                let fields =
                    [("--contact", ""), ("--approval", ""), ("--least-privilege-registration", "")];
                fill(
                    model,
                    "Settings",
                    "empty stays as it is; approval: required or off; the last: on or off",
                    &["org", "settings", "--org", IT],
                    &fields,
                );
            },
        ),
        Binding::change_record(
            "believe",
            "i",
            "issuer",
            "believe the tokens of an identity provider, or on other terms",
            |model, _| {
                let fields = [
                    ("id", ""),
                    ("--issuer", ""),
                    ("--audience", ""),
                    ("--keys", ""),
                    ("--user", ""),
                    ("--till", ""),
                    ("--application", ""),
                ];
                let note = "keys: an address or a file; then the claim that names a user, a till or an application";
                fill(model, "Issuer of tokens", note, &["issuer", "set", "--org", IT], &fields);
            },
        ),
        Binding::change_record(
            "disbelieve",
            "I",
            "",
            "believe the tokens of an issuer no longer",
            |model, _| {
                fill(
                    model,
                    "Believe an issuer no longer",
                    "its id: tab leads to the list",
                    &["issuer", "remove", "--org", IT],
                    &[("id", "")],
                );
            },
        ),
        SUSPEND,
    ],
    edit: ("its code stays", &[("--name", "name")]),
    list: |text| only(List::Orgs, text),
    empty: ("no organisation to be seen", "6 6 tells what you hold, and whom to ask for more"),
    fields: &[
        own(text("code", 10, 24, 0), |model, item| {
            let is_here = model.org.as_ref().is_some_and(|org| *org.as_str() == item.key());
            Cell::from(if is_here { format!("{} (here)", item.key()) } else { item.key() })
        }),
        field("name", 14, 36, 1),
        named("inherited", "default_group", 9, 20, 3),
        own(figure("stores", 8, 2), |_, item| Cell::from(value(item, "stores"))),
        own(figure("tills", 8, 4), |_, item| Cell::from(value(item, "tills"))),
        own(text("status", 9, 9, 2), status),
    ],
    tabs: &[
        ABOUT,
        Tab::Asked("Settings", |model, item| {
            printed(model, &["org", "settings", "--org", &item.key()])
        }),
        Tab::Asked("Issuers", |model, item| {
            printed(model, &["issuer", "list", "--org", &item.key()])
        }),
        HISTORY,
    ],
    ..RECORDS
};

fn can_enter(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    if model
        .item()
        .is_some_and(|item| model.org.as_ref().is_some_and(|org| *org.as_str() == item.key()))
    {
        return Err("this is the one that is shown");
    }
    if !model.stage.edits.is_empty() {
        return Err("changes are staged: apply them or take them back first");
    }
    none_runs(model)
}
