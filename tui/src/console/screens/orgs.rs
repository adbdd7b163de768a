//! Organisations: a list of them, the settings of each, and the issuers whose tokens it accepts.

use std::time::Duration;

use bailiwick_policy::issuer::{Algorithm, EmailVerification};

use super::home::NEW_ORG;
use super::prelude::*;
use crate::cli::args::{
    IssuerFlags, IssuerVerb, OrgVerb, SubjectClaims, parse_approval, parse_till_claims,
};
use crate::console::switch::{self, Destination};
use crate::parse::parse_switch;

/// The default of `org issuer set --leeway`.
const LEEWAY: Duration = Duration::from_secs(30);

const CONTACT: FormField =
    FormField::text("Contact", "Whom users can ask for access. Empty keeps it.").flag("--contact");
const APPROVAL: FormField = FormField::choice(
    "Approval",
    "Empty keeps the setting.",
    &[("required", "a second person approves each change"), ("off", "")],
)
.flag("--approval");
const LEAST_PRIVILEGE_REGISTRATION: FormField = FormField::choice(
    "Least privilege",
    "For applications that are registered without roles. Empty keeps the setting.",
    &[("on", "they get no role"), ("off", "they get the default role")],
)
.flag("--least-privilege-registration");
const ISSUER_ID: FormField =
    FormField::text("Issuer ID", "A short identifier, as on the Issuers tab.");
const ISSUER: FormField =
    FormField::text("Issuer URL", "The `iss` value of its tokens.").flag("--issuer");
const ISSUER_AUDIENCE: FormField =
    FormField::text("Audiences", "The accepted `aud` values, with commas.").flag("--audience");
const KEY_SET: FormField = FormField::new(
    "Key set",
    "The URL or file of its keys (JWKS). Empty uses discovery.",
    Kind::File { must_exist: false },
)
.flag("--keys");
const ISSUER_USER: FormField =
    FormField::text("User claim", "The claim that has a user's ID, such as sub.").flag("--user");
const ISSUER_TILL: FormField =
    FormField::text("Till claims", "The claims that have a store and a till.").flag("--till");
const ISSUER_APPLICATION: FormField =
    FormField::text("Application claim", "The claim that has its ID.").flag("--application");
const AUDIENCE_CLAIM: FormField =
    FormField::text("Audience claim", "Optional: a claim to use instead of aud.")
        .extra()
        .flag("--audience-claim");
const EMAIL_VERIFICATION: FormField = FormField::parsed::<EmailVerification>(
    "Email verification",
    "Optional: required, or vouched if it verifies every address.",
)
.extra()
.flag("--email-verification");
const SIGN_IN_CLIENT: FormField =
    FormField::text("Sign-in client", "Optional: the client ID for login --sso.")
        .extra()
        .flag("--sign-in-client");
const SIGN_IN_SCOPE: FormField =
    FormField::text("Sign-in scopes", "Optional: scopes to request, with commas.")
        .extra()
        .flag("--sign-in-scope");

pub static SCREEN: Screen = Screen {
    title: "Organisations",
    needs_org: false,
    noun: "org",
    keys: &[
        OPEN,
        Binding::new(
            "work-here",
            "J",
            "Switch",
            "Switch the console to this organisation",
            |model, _| enter(model),
        )
        .when(can_enter),
        NEW_ORG,
        Binding::change_record("edit", "e", "Rename", "Rename the organisation", EDIT.run),
        Binding::change_record(
            "settings",
            ",",
            "Settings",
            "Edit the contact, approval and registration settings",
            |model, _| edit_settings(model),
        ),
        Binding::change_record(
            "trust-issuer",
            "a",
            "Trust issuer",
            "Trust a token issuer, or update a trusted issuer",
            |model, _| set_issuer(model),
        ),
        Binding::change_record(
            "remove-issuer",
            "t",
            "",
            "Remove a trusted token issuer",
            |model, _| remove_issuer(model),
        ),
        SUSPEND,
    ],
    edit: rename,
    list: |text| only(List::Orgs, text),
    empty: (
        "No organisations are visible to you",
        "Press ! and run `whoami` to see your permissions and whom to contact.",
    ),
    fields: &[
        own(text("code", 10, 24, 0), code_cell),
        field("name", 14, 36, 1),
        named("default", "default_group", 9, 20, 3),
        own(figure("stores", 8, 2), |_, item| Cell::from(value(item, "stores"))),
        own(figure("tills", 8, 4), |_, item| Cell::from(value(item, "tills"))),
        own(text("status", 9, 9, 2), status),
    ],
    tabs: &[
        ABOUT,
        Tab::Asked("Settings", read_settings),
        Tab::Asked("Issuers", read_issuers),
        HISTORY,
    ],
    ..RECORDS
};

fn is_current_org(model: &Model, item: &Item) -> bool {
    model.org.as_ref().is_some_and(|org| *org.as_str() == item.key())
}

fn code_cell(model: &Model, item: &Item) -> Cell {
    let code = item.key();
    Cell::from(if is_current_org(model, item) { format!("{code} (here)") } else { code })
}

fn read_settings(model: &Model, item: &Item) -> Option<Read> {
    // Without flags, `org settings` only prints the settings.
    let verb =
        OrgVerb::Settings { contact: None, least_privilege_registration: None, approval: None };
    tab_request(model, Invocation::in_org(item.key(), Subcommand::Org(verb)))
}

fn read_issuers(model: &Model, item: &Item) -> Option<Read> {
    tab_request(
        model,
        Invocation::in_org(item.key(), Subcommand::Org(OrgVerb::Issuer(IssuerVerb::List))),
    )
}

fn can_enter(model: &Model) -> Result<(), &'static str> {
    has_record(model)?;
    if model.item().is_some_and(|item| is_current_org(model, item)) {
        return Err("this is already the current organisation");
    }
    switch::can_leave(model)
}

/// Switches the console to the selected organisation.
fn enter(model: &mut Model) {
    if let Some(Item::Org { org, .. }) = model.item() {
        let destination = Destination::Org(org.org.clone());
        switch::to(model, destination, None);
    }
}

fn rename(model: &mut Model) {
    edit(
        model,
        "The code does not change.",
        &["org", "edit", IT],
        [(fields::NAME, "name")],
        |code, [name]| Ok(Subcommand::Org(OrgVerb::Edit { code, name: name.required()? })),
    );
}

fn edit_settings(model: &mut Model) {
    let note = "Empty fields keep their value.";
    let words = ["org", "settings", "--org", IT];
    let lines = [(CONTACT, ""), (APPROVAL, ""), (LEAST_PRIVILEGE_REGISTRATION, "")];

    fill(model, "Settings", note, &words, lines, |org, [contact, approval, least_privilege]| {
        let verb = OrgVerb::Settings {
            contact: contact.text,
            approval: approval.parse(parse_approval)?,
            least_privilege_registration: least_privilege.parse(parse_switch)?,
        };
        Ok(Invocation::in_org(org, Subcommand::Org(verb)))
    });
}

fn set_issuer(model: &mut Model) {
    let note = "Fill in one of the three claims: the one that identifies the subject.";
    let lines = [
        ISSUER_ID,
        ISSUER,
        ISSUER_AUDIENCE,
        KEY_SET,
        ISSUER_USER,
        ISSUER_TILL,
        ISSUER_APPLICATION,
        AUDIENCE_CLAIM,
        EMAIL_VERIFICATION,
        SIGN_IN_CLIENT,
        SIGN_IN_SCOPE,
    ]
    .map(|field| (field, ""));
    let words = ["org", "issuer", "set", "--org", IT];

    fill(model, "Trust an issuer", note, &words, lines, |org, entries| {
        let flags = parse_issuer(entries)?;
        validate_issuer(&flags)?;
        Ok(Invocation::in_org(
            org,
            Subcommand::Org(OrgVerb::Issuer(IssuerVerb::Set(Box::new(flags)))),
        ))
    });
}

/// Parses the entries of the form that `set_issuer` opens.
fn parse_issuer(entries: [FormEntry; 11]) -> Result<IssuerFlags, String> {
    let [
        id,
        issuer,
        audience,
        keys,
        user,
        till,
        application,
        audience_claim,
        verification,
        client,
        scopes,
    ] = entries;

    Ok(IssuerFlags {
        id: id.required()?,
        issuer: issuer.required()?,
        audiences: audience.list(),
        keys: keys.text,
        algorithms: vec![Algorithm::RS256],
        subject: SubjectClaims {
            user: user.text,
            till: till.parse(parse_till_claims)?,
            application: application.text,
        },
        leeway: LEEWAY,
        audience_claim: audience_claim.text,
        email_verification: verification.parse(str::parse::<EmailVerification>)?,
        sign_in_client: client.text,
        sign_in_scopes: scopes.list(),
    })
}

/// Checks the rules that involve several fields.
fn validate_issuer(flags: &IssuerFlags) -> Result<(), String> {
    if flags.audiences.is_empty() && flags.sign_in_client.is_none() {
        return Err("fill in the audiences, or a sign-in client".to_owned());
    }
    if flags.sign_in_client.is_none() && !flags.sign_in_scopes.is_empty() {
        return Err("sign-in scopes need a sign-in client".to_owned());
    }

    let is_for_users = flags.email_verification.is_some() || flags.sign_in_client.is_some();
    if is_for_users && flags.subject.user.is_none() {
        return Err("email verification and sign-in need a user claim".to_owned());
    }

    let SubjectClaims { user, till, application } = &flags.subject;
    let claims = [user.is_some(), till.is_some(), application.is_some()];
    if claims.into_iter().filter(|is_set| *is_set).count() != 1 {
        return Err("fill in exactly one of the three claims".to_owned());
    }
    Ok(())
}

fn remove_issuer(model: &mut Model) {
    let title = "Remove an issuer";
    let note = "Its tokens are no longer accepted.";
    fill(
        model,
        title,
        note,
        &["org", "issuer", "remove", "--org", IT],
        [(ISSUER_ID, "")],
        |org, [id]| {
            Ok(Invocation::in_org(
                org,
                Subcommand::Org(OrgVerb::Issuer(IssuerVerb::Remove { id: id.required()? })),
            ))
        },
    );
}
