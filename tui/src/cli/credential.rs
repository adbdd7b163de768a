//! The `credential` commands: credentials of operators, users and enforcement points.

use std::path::Path;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::query::{Item, List};
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::identity::fingerprint;
use bailiwick_rpc::tls::caller_certificate;
use bailiwick_rpc::token::Token;

use super::action::Action;
use super::args::{CredentialOf, CredentialVerb, NewCredential};
use super::context::Context;
use super::exit::CliError;
use super::secret::{self, NewSecret, Purpose};
use super::{build, read};
use crate::api::Api;

pub(crate) fn action<'a, A: Api>(
    context: &'a Context<'_, A>,
    verb: &'a CredentialVerb,
) -> Action<'a> {
    match verb {
        CredentialVerb::Create(holder) => match &flags(holder).with_certificate {
            Some(file) => Action::command(create(context, holder, || certificate(context, file))),
            None => Action::secret(create_with_token(context, holder)),
        },
        CredentialVerb::Revoke { id } => Action::command(revoke(context, id)),
        CredentialVerb::List(listing) => Action::query(read::list_in(
            context,
            context.explicit_org(),
            List::Credentials,
            listing,
        )),
        CredentialVerb::Show { id } => Action::query(async {
            read::show(context, ObjectId::Credential(build::value("credential", id)?)).await
        }),
    }
}

fn flags(holder: &CredentialOf) -> &NewCredential {
    match holder {
        CredentialOf::Operator(new)
        | CredentialOf::EnforcementPoint(new)
        | CredentialOf::Owner { new, .. } => new,
    }
}

async fn create_with_token<A: Api>(
    context: &Context<'_, A>,
    holder: &CredentialOf,
) -> Result<(Command, NewSecret), CliError> {
    let (flags, token) = (flags(holder), Token::generate());
    let command = create(context, holder, || Ok(secret::hash(&token))).await?;
    let purpose = Purpose::Credential { id: flags.id.clone() };
    Ok((command, NewSecret { token, purpose, file: flags.token_out.clone() }))
}

async fn create<A: Api>(
    context: &Context<'_, A>,
    holder: &CredentialOf,
    secret: impl FnOnce() -> Result<Secret, CliError>,
) -> Result<Command, CliError> {
    let kind = match holder {
        CredentialOf::Operator(_) => CredentialKind::Operator,
        CredentialOf::Owner { user, .. } => {
            CredentialKind::User { org: context.org().await?, user: build::value("--user", user)? }
        }
        CredentialOf::EnforcementPoint(_) => {
            CredentialKind::EnforcementPoint { org: context.org().await? }
        }
    };
    let NewCredential { id, label, .. } = flags(holder);
    Ok(Command::CreateCredential {
        id: build::value("credential", id)?,
        label: build::value("--label", label.as_deref().unwrap_or(id))?,
        kind,
        secret: secret()?,
    })
}

/// The fingerprint of a certificate that the cluster would accept. Any other is refused, because an
/// owner who cannot sign in would still count as an approver.
fn certificate<A: Api>(context: &Context<'_, A>, file: &Path) -> Result<Secret, CliError> {
    let certificate = caller_certificate(file, &context.api.ca())
        .map_err(|error| CliError::Local(error.to_string()))?;
    Ok(Secret::CertificateFingerprint(fingerprint(&certificate)))
}

/// Fails if the credential belongs to another organisation than the selected one.
async fn revoke<A: Api>(context: &Context<'_, A>, id: &str) -> Result<Command, CliError> {
    let id: CredentialId = build::value("credential", id)?;
    match context.get_at(ObjectId::Credential(id.clone()), context.at_for_change()).await {
        Ok((Item::Credential { credential }, _)) => {
            context.expect_org(&format!("credential `{id}`"), credential.kind.org())?
        }
        Err(error) if error.code() != ApiError::NOT_FOUND => return Err(error),
        // A user may revoke an application's key without being able to read it. The cluster rejects
        // keys of other organisations.
        _ => {}
    }
    Ok(Command::RevokeCredential { id })
}
