//! Creates credentials of operators, users and enforcement points.

use std::path::Path;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::query::Item;
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::identity::fingerprint;
use bailiwick_rpc::tls::caller_certificate;
use bailiwick_rpc::token::Token;
use serde_json::json;

use super::args::{CredentialOf, NewCredential};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::secret::{self, Fresh};
use super::{build, write};
use crate::api::Api;

/// The flags that all new credentials have.
fn new_of(of: &CredentialOf) -> &NewCredential {
    match of {
        CredentialOf::Operator(new)
        | CredentialOf::EnforcementPoint(new)
        | CredentialOf::Owner { new, .. } => new,
    }
}

/// The command that creates the credential. The organisation is looked up only if the kind of credential has one.
pub(crate) async fn command<A: Api>(
    context: &Context<'_, A>,
    of: &CredentialOf,
    token: &Token,
) -> Result<Command, CliError> {
    let new = new_of(of);
    let org = || async { context.org().await };
    let kind = match of {
        CredentialOf::Operator(_) => CredentialKind::Operator,
        CredentialOf::Owner { user, .. } => {
            let org: OrgCode = org().await?;
            CredentialKind::User { org, user: build::value("--user", user)? }
        }
        CredentialOf::EnforcementPoint(_) => CredentialKind::EnforcementPoint { org: org().await? },
    };
    Ok(Command::CreateCredential {
        id: build::value("credential", &new.id)?,
        label: build::value("--label", new.label.as_deref().unwrap_or(&new.id))?,
        kind,
        secret: match &new.with_certificate {
            Some(file) => Secret::CertificateFingerprint(certificate(file, &context.api.ca())?),
            None => secret::hash(token),
        },
    })
}

/// The command that revokes a credential. Fails if the credential belongs to another organisation than the named one.
pub(crate) async fn revoke<A: Api>(
    context: &Context<'_, A>,
    id: &str,
) -> Result<Command, CliError> {
    let id: CredentialId = build::value("credential", id)?;
    match context.get_at(ObjectId::Credential(id.clone()), context.at_for_change()).await {
        Ok((Item::Credential { credential }, _)) => {
            context.expect_org(&format!("credential `{id}`"), credential.kind.org())?
        }
        // A user may revoke an application's key without seeing it. The cluster refuses those of other organisations.
        Err(error) if error.code() != ApiError::NOT_FOUND => return Err(error),
        _not_seen => {}
    }
    Ok(Command::RevokeCredential { id })
}

/// The fingerprint of the certificate in a file. Fails if it would let nobody in: an owner who can't sign in would still count as one who
/// can approve changes.
fn certificate(file: &Path, ca: &Path) -> Result<[u8; 32], CliError> {
    let certificate =
        caller_certificate(file, ca).map_err(|error| CliError::Local(error.to_string()))?;
    Ok(fingerprint(&certificate))
}

/// Creates a credential and shows its token, once.
pub(crate) async fn create<A: Api>(
    context: &Context<'_, A>,
    of: &CredentialOf,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    context.writable()?;
    let token = Token::generate();
    let command = command(context, of, &token).await?;
    let new = new_of(of);
    if new.with_certificate.is_some() {
        return write::send(context, &[command], None, false, None, out).await;
    }
    let what = secret::named(&command, &token).unwrap_or_default();
    let fresh = Fresh {
        token,
        what,
        field: "token",
        file: new.token_out.as_deref(),
        more: json!({"credential": new.id}),
    };
    secret::send(context, &command, fresh, out).await
}
