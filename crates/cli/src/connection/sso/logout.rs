//! `logout`: deletes the tokens of a sign-in, and revokes them at the cluster and the provider.
//! A profile from an invitation is removed, once the cluster no longer accepts its token.

use bailiwick_client::home::Lookup;
use bailiwick_client::profile::Profiles;
use bailiwick_client::{Client, Credential};
use serde::Serialize;

use super::provider::Provider;
use super::session::Session;
use super::{cause, connect_anonymously};
use crate::args::Common;
use crate::connection::login;
use crate::connection::remote::call_error;
use crate::connection::settings::{self, DEFAULT_PROFILE};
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

pub(crate) async fn logout(common: &Common, lookup: Lookup<'_>) -> Result<SignedOut, CliError> {
    let settings = &settings::resolve(common, lookup)?;
    let Some(store) = &settings.sign_in else { return remove_profile(common, lookup).await };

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

/// The token cannot be recovered, so one that still works is kept.
async fn remove_profile(common: &Common, lookup: Lookup<'_>) -> Result<SignedOut, CliError> {
    let refusal = |cause: &str| {
        CliError::Usage(format!(
            "`logout` ends a sign-in from `login --sso`, or removes a profile from `login` whose \
             credential has ended, but {cause}"
        ))
    };
    let not_saved = || {
        refusal("this is neither: select the profile with --profile, or use `credential revoke`")
    };
    let local = |error: &dyn std::fmt::Display| CliError::Local(error.to_string());

    // Only the profile's own token is tried, whatever the flags and the environment say.
    let profile = common.profile.clone().unwrap_or_else(|| DEFAULT_PROFILE.to_owned());
    let config = Profiles::path(lookup).map_err(|error| local(&error))?;
    let saved = Profiles::read(&config, lookup).and_then(|all| all.client_config(&profile));
    let saved =
        saved.ok().filter(|it| !common.dev && matches!(it.credential, Credential::Token(_)));

    let client = Client::connect(saved.ok_or_else(not_saved)?).map_err(|error| local(&error))?;
    match client.whoami().await {
        Ok(who) => {
            let id = who.credential;
            return Err(refusal(&format!(
                "`{id}` is still valid: have it revoked with `credential revoke {id}`"
            )));
        }
        // Other refusals, such as a failed TLS handshake, say nothing about the token.
        Err(error) if error.to_string().contains("is not a valid credential") => {}
        Err(error) => return Err(call_error(error).into()),
    }

    if !login::remove(&config, &profile)? {
        return Err(not_saved());
    }
    Ok(SignedOut { profile, changed: true, revoked: true, warnings: Vec::new() })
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
