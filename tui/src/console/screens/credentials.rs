//! Credentials: who can sign in, and as what.

use bailiwick_policy::object::{Credential, CredentialKind};

use super::prelude::*;
use super::pulse::is_operator;
use crate::cli::args::{CredentialOf, CredentialVerb, NewCredential};

pub static SCREEN: Screen = Screen {
    title: "Credentials",
    needs_org: false,
    noun: "credential",
    keys: &[
        Binding::create(
            "new-credential",
            "n",
            "new",
            "let in a gateway, or any program that asks for decisions: its token is shown once",
            |model, _| new_enforcement_point(model),
        ),
        Binding::create(
            "new-login",
            "u",
            "for a user",
            "let a user in by a token of its own; 4 and i invites one instead",
            |model, _| new_user_credential(model),
        ),
        Binding::create(
            "new-operator",
            "O",
            "operator",
            "let in a platform operator: everything, in every org",
            |model, _| new_operator(model),
        )
        .when(is_operator),
        Binding::new(
            "revoke",
            "d delete",
            "revoke",
            "revoke the credential, for good",
            |model, _| revoke(model),
        )
        // One's own needs no right to change anything.
        .when(|model| match record(model).and_then(of) {
            _ if model.read_only => Err("read-only"),
            Some(credential) if credential.revoked => Err("it is revoked already"),
            Some(_) => Ok(()),
            None => Err("no credential here"),
        }),
    ],
    list: |text| only(List::Credentials, text),
    empty: ("no credential to be seen", "n creates one"),
    fields: &[
        own(text("id", 14, 26, 0), |model, item| {
            let id = item.key();
            let you = model.who.as_ref().is_some_and(|who| who.credential == id);
            Cell::from(if you { format!("{id} (you)") } else { id })
        }),
        own(text("kind", 17, 17, 1), |_, item| {
            of(item).map(|credential| kind_words(&credential.kind).0.into()).unwrap_or_default()
        }),
        own(text("lets in", 14, 34, 2), |model, item| {
            Cell::new(
                of(item).map(|credential| kind_words(&credential.kind).1).unwrap_or_default(),
                model.theme.dim,
            )
        }),
        own(text("status", 9, 9, 0), |model, item| {
            let theme = &model.theme;
            match (of(item).is_some_and(|credential| credential.revoked), is_staged(model, item)) {
                (true, _) => Cell::new("revoked", theme.disabled),
                (false, true) => Cell::new("→ revoke", theme.changed),
                (false, false)
                    if of(item)
                        .and_then(|credential| credential.bounds.not_after)
                        .is_some_and(|end| end.0 <= model.wall_ms) =>
                {
                    Cell::new("ended", theme.disabled)
                }
                (false, false) => Cell::new("in force", theme.good),
            }
        }),
        field("until", 10, 20, 4),
        field("label", 12, 40, 3),
    ],
    tabs: &[ABOUT, HISTORY],
    ..RECORDS
};

fn of(item: &Item) -> Option<&Arc<Credential>> {
    if let Item::Credential { credential } = item { Some(credential) } else { None }
}

/// What a credential is for, in words: its kind, and who signs in with it.
fn kind_words(kind: &CredentialKind) -> (&'static str, String) {
    match kind {
        CredentialKind::Operator => ("operator", "everything, in every org".to_owned()),
        CredentialKind::User { org, user } => ("user", format!("{user} of {org}")),
        CredentialKind::EnforcementPoint { org } => ("enforcement point", org.to_string()),
        CredentialKind::Application { org, application } => {
            ("application", format!("{application} of {org}"))
        }
        CredentialKind::Invitation { org, user } => {
            ("invitation", format!("{user} of {org}, once"))
        }
    }
}

fn new_enforcement_point(model: &mut Model) {
    let note = "a gateway, or another program that asks for decisions";
    let words = ["credential", "create", "enforcement-point"];
    let build = |[id, label]: [FormEntry; 2]| {
        Ok(create_command(CredentialOf::EnforcementPoint(new_credential(id, label)?)))
    };
    Form::command("New enforcement point", note, &words, [("id", ""), ("--label", "")], build)
        .open(model);
}

fn new_user_credential(model: &mut Model) {
    let note = "the user's id; i in Users makes a code to sign in with instead";
    let words = ["credential", "create", "user"];
    let lines = [("id", ""), ("--user", ""), ("--label", "")];
    let build = |[id, user, label]: [FormEntry; 3]| {
        let new = new_credential(id, label)?;
        Ok(create_command(CredentialOf::Owner { new, user: user.required()? }))
    };
    Form::command("New credential of a user", note, &words, lines, build).open(model);
}

fn new_operator(model: &mut Model) {
    let note = "it may do everything, in every org";
    let words = ["credential", "create", "operator"];
    let build = |[id, label]: [FormEntry; 2]| {
        Ok(create_command(CredentialOf::Operator(new_credential(id, label)?)))
    };
    Form::command("New platform operator", note, &words, [("id", ""), ("--label", "")], build)
        .open(model);
}

fn new_credential(id: FormEntry, label: FormEntry) -> Result<NewCredential, String> {
    Ok(NewCredential {
        id: id.required()?,
        label: label.text,
        token_out: None,
        with_certificate: None,
    })
}

fn create_command(holder: CredentialOf) -> Subcommand {
    Subcommand::Credential(CredentialVerb::Create(holder))
}

fn revoke(model: &mut Model) {
    ask(model, &["credential", "revoke", IT], |id| {
        Subcommand::Credential(CredentialVerb::Revoke { id })
    });
}
