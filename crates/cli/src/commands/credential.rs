//! The `credential` commands: credentials of operators, users, enforcement points and platform
//! roles.

use std::path::Path;
use std::time::Duration;

use bailiwick_policy::command::Command;
use bailiwick_policy::credential::{CertificateName, PlatformRole};
use bailiwick_policy::ids::{CredentialId, ObjectId, Tick};
use bailiwick_policy::object::{AttachmentValue, CredentialKind, Secret};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{ApiError, ClusterVersion};
use bailiwick_rpc::call::VersionsRequest;
use bailiwick_rpc::client_certificate::CertificateFacts;
use bailiwick_rpc::identity::fingerprint;
use bailiwick_rpc::tls::caller_certificate;
use bailiwick_rpc::token::Token;

use crate::args::{CredentialOf, CredentialVerb, NewCredential};
use crate::context::attachments::{self, Edits};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;
use crate::write::secret::{self, NewSecret, Purpose};

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a CredentialVerb) -> Action<'a> {
    match verb {
        CredentialVerb::Create(holder) => match flags(holder) {
            NewCredential { with_certificate: Some(file), .. } => {
                Action::command(create_with_certificate(context, holder, file))
            }
            NewCredential { with_name: Some(name), .. } => {
                Action::command(create_with_name(context, holder, name))
            }
            _ => Action::secret(create_with_token(context, holder)),
        },
        CredentialVerb::Edit { id, allow_search } => {
            Action::command(edit(context, id, *allow_search))
        }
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

/// The time at which a credential with this lifetime expires, by the cluster's clock.
pub(crate) async fn expiry_after(context: &Context<'_>, lasts: Duration) -> Result<Tick, CliError> {
    let now = context.new_id().await?.made_at();
    Ok(Tick(now.0.saturating_add(u64::try_from(lasts.as_millis()).unwrap_or(u64::MAX))))
}

fn flags(holder: &CredentialOf) -> &NewCredential {
    match holder {
        CredentialOf::Operator(new)
        | CredentialOf::EnforcementPoint { new, .. }
        | CredentialOf::Backup(new)
        | CredentialOf::Audit(new)
        | CredentialOf::Metrics(new)
        | CredentialOf::Owner { new, .. } => new,
    }
}

async fn create_with_token(
    context: &Context<'_>,
    holder: &CredentialOf,
) -> Result<(Command, NewSecret), CliError> {
    let (flags, token) = (flags(holder), Token::generate());
    let command = create(context, holder, secret::hash(&token), None).await?;
    let purpose = Purpose::Credential { id: flags.id.clone() };
    Ok((command, NewSecret { token, purpose, file: flags.token_out.clone() }))
}

/// Registers a certificate that the cluster would accept. Any other is refused, because an owner
/// who cannot sign in would still count as an approver.
async fn create_with_certificate(
    context: &Context<'_>,
    holder: &CredentialOf,
    file: &Path,
) -> Result<Command, CliError> {
    let certificate = caller_certificate(file, &context.api.ca())
        .map_err(|error| CliError::Local(error.to_string()))?;
    let expiry = CertificateFacts::parse(&certificate)
        .map(|facts| Tick(facts.not_after.saturating_mul(1_000)));
    create(context, holder, Secret::CertificateFingerprint(fingerprint(&certificate)), expiry).await
}

/// A leader of release 9dcfe096 at cluster version 1 would store the name, but accept no
/// certificate with it, and report success to a caller who may not bind names.
async fn create_with_name(
    context: &Context<'_>,
    holder: &CredentialOf,
    name: &CertificateName,
) -> Result<Command, CliError> {
    if cluster_version(context).await? == Some(ClusterVersion::V1) {
        let message = "--with-name does not work at cluster version 1: run `bailiwick cluster \
                       upgrade`, or finish upgrading the nodes";
        return Err(CliError::Local(message.to_owned()));
    }

    create(context, holder, name.secret(), None).await
}

/// The cluster version, if the caller may read it.
pub(super) async fn cluster_version(
    context: &Context<'_>,
) -> Result<Option<ClusterVersion>, CliError> {
    match context.api.call(VersionsRequest::new()).await {
        Ok(report) => Ok(report.cluster_version()),
        // The change itself will be rejected, with the usual exit code.
        Err(error) if error.code() == ApiError::FORBIDDEN => Ok(None),
        Err(error) => Err(error.into()),
    }
}

async fn create(
    context: &Context<'_>,
    holder: &CredentialOf,
    secret: Secret,
    certificate_expiry: Option<Tick>,
) -> Result<Command, CliError> {
    let kind = match holder {
        CredentialOf::Operator(_) => CredentialKind::Operator,
        CredentialOf::Owner { user, .. } => CredentialKind::User {
            org: context.org().await?,
            user: context.names().user(user).await?,
        },
        CredentialOf::EnforcementPoint { place, .. } => {
            // A leader of the preceding release could not decode the command.
            if place.is_some()
                && let Some(version) = cluster_version(context).await?
                && let Err(rejection) = version.require(ClusterVersion::V6)
            {
                return Err(CliError::Local(rejection.message.to_string()));
            }

            let place = context.names().optional_place(place.as_ref()).await?;
            CredentialKind::EnforcementPoint { org: context.org().await?, place }
        }
        CredentialOf::Backup(_) => PlatformRole::Backup.kind(),
        CredentialOf::Audit(_) => PlatformRole::Audit.kind(),
        CredentialOf::Metrics(_) => PlatformRole::Metrics.kind(),
    };
    let NewCredential { id, label, with_name, lasts, .. } = flags(holder);
    let (credential_id, org): (CredentialId, _) =
        (build::value("credential", id)?, kind.org().cloned());
    let command = Command::CreateCredential {
        id: credential_id.clone(),
        label: match with_name {
            Some(name) => name.label().clone(),
            None => build::value("--label", label.as_deref().unwrap_or(id))?,
        },
        kind,
        secret,
    };
    let mut expiries = Vec::from_iter(certificate_expiry);
    if let Some(lasts) = lasts {
        expiries.push(expiry_after(context, *lasts).await?);
    }
    let command = match expiries.into_iter().min() {
        Some(until) => command.with_expiry(until),
        None => command,
    };
    let (CredentialOf::EnforcementPoint { allow_search: Some(true), .. }, Some(org)) =
        (holder, org)
    else {
        return Ok(command);
    };
    let edits = Edits::of_new(ObjectId::Credential(credential_id));
    Ok(edits.set(AttachmentValue::SearchRight).after(org, Some(command)))
}

async fn edit(context: &Context<'_>, id: &str, allow_search: bool) -> Result<Command, CliError> {
    let target = ObjectId::Credential(build::value("credential", id)?);
    let (item, _) = context.get_at(target.clone(), context.at_for_change()).await?;
    let Some((org, _)) = attachments::target_of(&item) else {
        return Err(CliError::Local(format!(
            "credential `{id}` does not belong to an enforcement point, so --allow-search does \
             not apply to it"
        )));
    };
    context.expect_org(&format!("credential `{id}`"), Some(&org))?;
    let edits = Edits::of_existing(target).switch(Some(allow_search), AttachmentValue::SearchRight);
    Ok(edits.after(org, None))
}

/// Fails if the credential belongs to another organisation than the selected one.
async fn revoke(context: &Context<'_>, id: &str) -> Result<Command, CliError> {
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
