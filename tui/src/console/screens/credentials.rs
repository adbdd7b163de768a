//! Credentials: who can sign in, and as what.

use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::{AttachmentKind, Credential, CredentialKind};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::abilities::Ability;
use bailiwick_rpc::api::AttachmentsRequest;

use super::home::is_operator;
use super::prelude::*;
use crate::cli::args::{CredentialOf, CredentialVerb, NewCredential};
use crate::console::abilities;
use crate::parse::{parse_lifetime, parse_switch};

/// The attachments of the listed enforcement points, which tell followers from gateways.
const FOLLOWERS: QueryKey = QueryKey::Data(View::Credentials, u8::MAX);

const CREDENTIAL_ID: FormField =
    FormField::parsed::<CredentialId>("Credential ID", fields::PERMANENT);
const LABEL: FormField =
    FormField::text("Label", "Optional: where the credential is used.").flag("--label");
const LIFETIME: FormField =
    FormField::duration("Lifetime", "Such as 8h or 90d. Empty means no expiry.").flag("--ttl");
const GATEWAY_PLACE: FormField =
    FormField::new("Place", "Optional: limits it to a store, zone or concept.", Kind::Place)
        .extra()
        .flag("--place");
const ALLOW_SEARCH: FormField = FormField::choice(
    "Allow search",
    "Whether the gateway may use the AuthZEN searches.",
    &[("off", "it can only check requests"), ("on", "it can also list who has access")],
)
.extra()
.flag("--allow-search");

pub static SCREEN: Screen = Screen {
    title: "Credentials",
    needs_org: false,
    noun: "credential",
    keys: &[
        OPEN,
        Binding::create(
            "new-credential",
            "n",
            "New gateway",
            "Create a gateway credential (the token is shown once)",
            |model, _| new_enforcement_point(model),
        ),
        Binding::create(
            "new-login",
            "K",
            "User credential",
            "Create a user credential (or invite the user from Users)",
            |model, _| new_user_credential(model),
        ),
        Binding::change("edit", "e", "Edit", "Allow or forbid a gateway's searches", |model, _| {
            edit_enforcement_point(model)
        })
        .when(can_edit),
        Binding::new(
            "revoke",
            "d delete",
            "Revoke",
            "Revoke the credential permanently",
            |model, _| revoke(model),
        )
        .when(can_revoke),
        Binding::create(
            "new-operator",
            "N",
            "New operator",
            "Create a platform operator credential (full access)",
            |model, _| new_operator(model),
        )
        .when(is_operator),
    ],
    queries,
    list: |text| only(List::Credentials, text),
    empty: ("No credentials", "Press n to create one."),
    fields: &[
        own(text("id", 14, 26, 0), id_cell),
        own(text("kind", 17, 17, 1), kind_cell),
        own(text("principal", 14, 34, 2), principal_cell),
        own(text("status", 9, 9, 0), status_cell),
        own(text("expires", 11, 11, 4), expiry_cell),
        field("label", 12, 40, 3),
    ],
    tabs: &[ABOUT, HISTORY],
    ..RECORDS
};

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;

    let rows = model.rows(QueryKey::Rows(model.view, 0)).iter().take(PAGE_ROWS_MAX);
    let targets: Vec<ObjectId> = rows
        .filter_map(as_credential)
        .filter(|credential| matches!(credential.kind, CredentialKind::EnforcementPoint { .. }))
        .map(|credential| ObjectId::Credential(credential.id.clone()))
        .collect();

    if model.org.is_some() && !targets.is_empty() {
        let request = AttachmentsRequest {
            org: model.org.clone(),
            targets,
            at: model.at(),
            ..AttachmentsRequest::default()
        };
        queries.push(Query::read(FOLLOWERS, Read::Attachments(request), Fresh::OnChange));
    }
    Ok(queries)
}

/// Who holds a credential. Only the followers of the current organisation are recognised.
pub(super) fn principal(model: &Model, credential: &Credential) -> Principal {
    let target = ObjectId::Credential(credential.id.clone());
    let kinds = [AttachmentKind::Follower, AttachmentKind::FollowerKey];

    if let Some((_, Response::Attachments(attachments))) = model.requests.reply(FOLLOWERS)
        && let Some(follower) = attachments.iter().find(|attachment| {
            attachment.target == target && kinds.contains(&attachment.value.kind())
        })
    {
        return Principal::Follower { org: follower.org.clone() };
    }
    Principal::from(&credential.kind)
}

fn id_cell(model: &Model, item: &Item) -> Cell {
    let id = item.key();
    let is_own = model.who.as_ref().is_some_and(|who| who.credential == id);
    Cell::from(if is_own { format!("{id} (you)") } else { id })
}

fn kind_cell(model: &Model, item: &Item) -> Cell {
    let Some(credential) = as_credential(item) else { return Cell::default() };
    let (kind, _) = describe_principal(model, credential);
    kind.into()
}

fn principal_cell(model: &Model, item: &Item) -> Cell {
    let holder = as_credential(item).map(|credential| describe_principal(model, credential).1);
    Cell::new(holder.unwrap_or_default(), model.theme.dim)
}

fn status_cell(model: &Model, item: &Item) -> Cell {
    let theme = &model.theme;
    let credential = as_credential(item);
    let expiry = credential.and_then(|credential| credential.bounds.not_after);

    if credential.is_some_and(|credential| credential.revoked) {
        Cell::new("revoked", theme.disabled)
    } else if is_staged(model, item) {
        Cell::new("→ revoke", theme.changed)
    } else if expiry.is_some_and(|end| end.0 <= model.wall_ms) {
        Cell::new("expired", theme.disabled)
    } else {
        Cell::new("active", theme.good)
    }
}

fn expiry_cell(model: &Model, item: &Item) -> Cell {
    match as_credential(item).and_then(|credential| credential.bounds.not_after) {
        Some(end) => Cell::sorted_by(styled::end_date(model.wall_ms, end), end.0),
        None => Cell::new("·", model.theme.dim),
    }
}

/// Users may revoke their own credentials without the right to change anything else. The key is
/// therefore not a `Binding::change`, and checks for read-only mode here.
fn can_revoke(model: &Model) -> Result<(), &'static str> {
    if model.read_only {
        return Err("read-only");
    }

    let credential = record(model).and_then(as_credential).ok_or("no credential selected")?;
    if credential.revoked {
        Err("the credential is already revoked")
    } else if !may_revoke(model, &credential.kind) {
        Err("only an owner may revoke this credential")
    } else {
        Ok(())
    }
}

fn may_revoke(model: &Model, kind: &CredentialKind) -> bool {
    let own_user = model.who.as_ref().and_then(|who| who.user.as_deref());
    match kind {
        CredentialKind::User { user, .. } if own_user == Some(user.as_str()) => true,
        CredentialKind::Application { .. } => abilities::has(model, Ability::EditApplication),
        _ => abilities::has(model, Ability::CreateCredential),
    }
}

fn as_credential(item: &Item) -> Option<&Arc<Credential>> {
    if let Item::Credential { credential } = item { Some(credential) } else { None }
}

/// What a credential is for, in words: its kind, and who signs in with it.
fn describe_principal(model: &Model, credential: &Credential) -> (&'static str, String) {
    match principal(model, credential) {
        Principal::Operator => ("operator", "all organisations".to_owned()),
        Principal::User { org, user } => ("user", format!("{user} of {org}")),
        Principal::EnforcementPoint { org, place: Place::Org } => ("gateway", org.to_string()),
        Principal::EnforcementPoint { org, place } => ("gateway", format!("{place} of {org}")),
        Principal::Follower { org } => ("follower", org.to_string()),
        Principal::Application { org, application: id } | Principal::Directory { org, id } => {
            ("application", format!("{id} of {org}"))
        }
        Principal::Platform(role) => (role.name(), "all organisations".to_owned()),
        Principal::Invitation { org, user } => {
            ("invitation", format!("{user} of {org}, single use"))
        }
    }
}

fn new_enforcement_point(model: &mut Model) {
    let note = "A gateway (enforcement point) uses this credential to check requests.";
    let words = ["credential", "create", "enforcement-point"];
    let lines =
        [(CREDENTIAL_ID, ""), (LABEL, ""), (LIFETIME, ""), (ALLOW_SEARCH, ""), (GATEWAY_PLACE, "")];

    let build = |[id, label, lifetime, search, place]: [FormEntry; 5]| {
        let new = new_credential(id, label, lifetime)?;
        let allow_search = search.parse(parse_switch)?;
        let place = place.parse(str::parse)?;
        Ok(create_command(CredentialOf::EnforcementPoint { new, place, allow_search }))
    };
    Form::command("New gateway credential", note, &words, lines, build).open(model);
}

fn edit_enforcement_point(model: &mut Model) {
    let lines = [(ALLOW_SEARCH, "allow_search")];
    edit(model, "", &["credential", "edit", IT], lines, |id, [search]| {
        let allow_search =
            search.parse(parse_switch)?.ok_or("nothing to change: choose on or off")?;
        Ok(Subcommand::Credential(CredentialVerb::Edit { id, allow_search }))
    });
}

fn can_edit(model: &Model) -> Result<(), &'static str> {
    match record(model).and_then(as_credential) {
        None => Err("no credential selected"),
        Some(credential) if credential.revoked => Err("the credential is revoked"),
        Some(credential)
            if !matches!(principal(model, credential), Principal::EnforcementPoint { .. }) =>
        {
            Err("only a gateway's credential can be edited")
        }
        Some(_) => Ok(()),
    }
}

fn new_user_credential(model: &mut Model) {
    let note = "To issue a one-time sign-in code instead, press K in Users.";
    let words = ["credential", "create", "user"];
    let lines = [(CREDENTIAL_ID, ""), (fields::USER, ""), (LABEL, ""), (LIFETIME, "")];

    let build = |[id, user, label, lifetime]: [FormEntry; 4]| {
        let new = new_credential(id, label, lifetime)?;
        Ok(create_command(CredentialOf::Owner { new, user: user.required()? }))
    };
    Form::command("New user credential", note, &words, lines, build).open(model);
}

fn new_operator(model: &mut Model) {
    let note = "A platform operator has full access to every organisation.";
    let words = ["credential", "create", "operator"];
    let lines = [(CREDENTIAL_ID, ""), (LABEL, ""), (LIFETIME, "")];

    let build = |[id, label, lifetime]: [FormEntry; 3]| {
        Ok(create_command(CredentialOf::Operator(new_credential(id, label, lifetime)?)))
    };
    Form::command("New platform operator", note, &words, lines, build).open(model);
}

fn new_credential(
    id: FormEntry,
    label: FormEntry,
    lifetime: FormEntry,
) -> Result<NewCredential, String> {
    Ok(NewCredential {
        lasts: lifetime.parse(parse_lifetime)?,
        id: id.required()?,
        label: label.text,
        token_out: None,
        with_certificate: None,
        with_name: None,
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
