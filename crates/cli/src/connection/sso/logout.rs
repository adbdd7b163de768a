//! `logout`: deletes the tokens of a sign-in, and revokes them at the cluster and the provider.

use serde::Serialize;

use super::provider::Provider;
use super::session::Session;
use super::{cause, connect_anonymously};
use crate::connection::remote::call_error;
use crate::connection::settings::Settings;
use crate::exit::{CliError, Exit};
use crate::output::render::{Render, Text};

#[derive(Serialize)]
pub(crate) struct SignedOut {
    profile: String,
    /// Whether the profile was signed in.
    changed: bool,
    /// False if the cluster or the provider did not confirm a revocation.
    revoked: bool,
    warnings: Vec<String>,
}

pub(crate) async fn logout(settings: &Settings) -> Result<SignedOut, CliError> {
    let store = settings.sign_in.as_ref().ok_or_else(|| {
        CliError::Usage(
            "`logout` ends a sign-in from `login --sso`, but this profile or credential has none: \
             select the profile with --profile, or use `credential revoke`"
                .to_owned(),
        )
    })?;
    let _lock = store.lock().await?;
    let mut session = store.read()?;
    let (profile, changed) = (session.profile.clone(), session.active.is_some());
    let mut result = SignedOut { profile, changed, revoked: true, warnings: Vec::new() };
    let Some(active) = session.active.take() else { return Ok(result) };
    let cluster = connect_anonymously(&settings.client)?;
    // The tokens are deleted first, so that they are gone even if the rest fails or is interrupted.
    store.write_with_token(&session)?;
    match cluster.sign_out(active.token).await {
        Ok(reply) => result.warnings = reply.warnings,
        Err(error) => result.fail(format!(
            "cannot revoke the credential, which stays valid until it expires ({})",
            cause(&call_error(error).into())
        )),
    }
    if let Some(token) = &active.refresh_token
        && let Err(error) = revoke_at_provider(&session, token).await
    {
        result.fail(format!(
            "cannot revoke the refresh token ({}): end the session at the identity provider",
            cause(&error)
        ));
    }
    Ok(result)
}

async fn revoke_at_provider(session: &Session, refresh_token: &str) -> Result<(), CliError> {
    let provider = Provider::discover(&session.registration).await?;
    provider.revoke(refresh_token).await
}

impl SignedOut {
    fn fail(&mut self, warning: String) {
        self.revoked = false;
        self.warnings.push(warning);
    }
}

impl Render for SignedOut {
    fn render(&self, text: &mut Text) {
        let state = if self.changed { "signed out" } else { "already signed out" };
        text.line(format!("profile {} is {state}", self.profile));
        for warning in &self.warnings {
            text.note(format!("warning: {warning}"));
        }
    }

    fn exit(&self) -> Exit {
        if self.revoked { Exit::Done } else { Exit::Failed }
    }
}
