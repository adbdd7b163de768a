//! `login --sso`: signs in at the identity provider, and saves the credential in a profile.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bailiwick_client::home::Lookup;
use bailiwick_client::profile::{Profile, Profiles};
use bailiwick_client::{Client, ClientConfig, ClientError};
use bailiwick_policy::ids::{CredentialId, OrgCode, UserId};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::{SignInIssuer, SignInReply, SignInRequest};
use bailiwick_rpc::token::Token;
use serde::Serialize;
use tokio::time::{sleep, timeout};

use super::browser::{self, Redirect};
use super::connect_anonymously;
use super::provider::{Provider, SignInError, Tokens, timed_out};
use super::session::{Active, Lifetime, Registration, Session, Store, now_ms};
use crate::args::{Common, Login, Sso};
use crate::connection::login::{self, Place};
use crate::connection::remote::call_error;
use crate::connection::settings::{self, DEFAULT_PROFILE};
use crate::exit::CliError;
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::time::moment;

/// How long the user has to sign in, unless `--timeout` is given.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Serialize)]
pub(crate) struct SignedIn {
    credential: CredentialId,
    org: OrgCode,
    user: UserId,
    issuer: String,
    expires: String,
    /// Whether the provider issued a refresh token.
    refreshes: bool,
    /// Whether `--offline-access consent` might obtain a missing refresh token.
    #[serde(skip)]
    may_need_consent: bool,
    profile: String,
    config: PathBuf,
    token_file: PathBuf,
}

/// The profile to sign in to.
struct Target {
    place: Place,
    org: OrgCode,
    client: ClientConfig,
    token_file: PathBuf,
    is_new: bool,
    previous: Option<Session>,
}

pub(crate) async fn login(
    common: &Common,
    args: &Login,
    lookup: Lookup<'_>,
    out: &mut Out<'_>,
) -> Result<SignedIn, CliError> {
    let Target { place, org, client, token_file, is_new, previous } = target(common, args, lookup)?;
    let cluster = connect_anonymously(&client)?;
    let offered = cluster.sign_in_issuers(org.clone()).await.map_err(call_error)?;
    let previous = previous.map(|session| session.registration);
    let last_used = previous.as_ref().map(|last| last.issuer.id.as_str());
    let issuer = choose_issuer(offered, args.options.issuer.as_deref(), last_used)?;
    let registration = register(issuer, &args.options, previous)?;
    let mut provider = Provider::discover(&registration).await?;
    let uses_browser = !uses_device_code(&provider, &args.options, lookup);
    // Such an error page never returns to this program, so only the user can react to it.
    if uses_browser && provider.may_reject_offline_access() && registration.offline_access.is_none()
    {
        out.note("if the provider shows an error about a scope, use --offline-access omit")?;
    }

    let limit = args.options.timeout.unwrap_or(DEFAULT_TIMEOUT);
    let mut is_forced = false;
    let (reply, active) = loop {
        let tokens = timeout(limit, authenticate(&provider, &args.options, is_forced, lookup, out));
        let tokens = match tokens.await.map_err(|_| timed_out())? {
            Ok(tokens) => tokens,
            Err(SignInError::InvalidScope(_)) if provider.requests_offline_access() => {
                out.note("the provider rejected a scope: trying again without `offline_access`")?;
                provider.omit_offline_access();
                continue;
            }
            Err(SignInError::InvalidScope(error) | SignInError::Other(error)) => return Err(error),
        };
        match exchange(&cluster, &provider, &org, tokens).await {
            // The device flow has no standard way to force an authentication.
            Err(CliError::Call(error))
                if error.code() == RejectionCode::SessionRevoked.as_str()
                    && !is_forced
                    && uses_browser =>
            {
                out.note("one of your sign-ins was revoked, so you must authenticate again")?;
                is_forced = true;
            }
            result => break result?,
        }
    };

    let result = SignedIn {
        credential: reply.credential,
        org: org.clone(),
        user: reply.user,
        issuer: registration.issuer.id.clone(),
        expires: moment(reply.until),
        refreshes: active.refresh_token.is_some(),
        may_need_consent: uses_browser && provider.may_need_consent(),
        profile: place.profile.clone(),
        config: place.config.clone(),
        token_file: token_file.clone(),
    };
    login::directory(&place.config)?;
    let store = Store::new(&token_file);
    let _lock = store.lock().await?;
    if is_new {
        login::add(&place)?;
    }
    // The replaced credential is left to expire: revoking it would void its pending work.
    let profile = place.profile;
    store.write_with_token(&Session { profile, org, registration, active: Some(active) })?;
    Ok(result)
}

/// Finds the cluster and the profile. An existing profile is reused only if it signs in to the same
/// cluster and organisation by single sign-on.
fn target(common: &Common, args: &Login, lookup: Lookup<'_>) -> Result<Target, CliError> {
    let local = |error: &dyn std::fmt::Display| CliError::Local(error.to_string());
    let config = Profiles::path(lookup).map_err(|error| local(&error))?;
    let profiles = Profiles::read(&config, lookup).map_err(|error| local(&error))?;
    let name = args.save_as.as_ref().or(common.profile.as_ref());
    let name = name.map_or(DEFAULT_PROFILE, String::as_str).to_owned();
    let existing = profiles.profile.get(&name);
    let mut common = common.clone();
    match existing {
        Some(_) if args.save_as.is_some() => common.profile = Some(name.clone()),
        None if common.profile.as_ref() == Some(&name) => common.profile = None,
        Some(_) | None => {}
    }
    let settings = match settings::resolve(&common, lookup) {
        Err(CliError::NoCluster(_)) => Err(CliError::Usage(
            "no cluster specified: run `bailiwick --nodes HOST:PORT --ca ca.pem --org ORG login \
             --sso`; ask an owner of your organisation for these values"
                .to_owned(),
        )),
        settings => settings,
    }?;
    let new_file = config.with_file_name(format!("{name}.token"));
    let token_file = existing.and_then(|profile| profile.token_file.clone()).unwrap_or(new_file);
    let store = Store::find(&token_file);
    let previous = store.as_ref().filter(|_| existing.is_some()).and_then(|it| it.read().ok());
    let org = settings.org.or_else(|| previous.as_ref().map(|session| session.org.clone()));
    let org =
        org.ok_or_else(|| CliError::Usage("no organisation specified: pass --org ORG".to_owned()))?;
    let client = settings.client;
    let (nodes, ca) = (client.nodes.clone(), client.ca.clone());
    let place = Place { config, profile: name, nodes, ca, org: Some(org.clone()) };
    let is_reused = store.is_some() && existing.is_some_and(|profile| is_at(profile, &place));
    if !is_reused {
        login::free(&place)?;
        if store.is_none() {
            login::check_no_token(&token_file)?;
        }
    }
    Ok(Target { place, org, client, token_file, is_new: !is_reused, previous })
}

fn is_at(profile: &Profile, place: &Place) -> bool {
    let org = place.org.as_ref().map(OrgCode::as_str);
    BTreeSet::from_iter(&place.nodes).is_subset(&BTreeSet::from_iter(&profile.nodes))
        && profile.org.as_deref().is_none_or(|own| Some(own) == org)
}

/// Combines the flags with what the profile remembers. A secret goes only to the client that it was
/// given for.
fn register(
    issuer: SignInIssuer,
    options: &Sso,
    previous: Option<Registration>,
) -> Result<Registration, CliError> {
    let last = previous.filter(|last| last.issuer.id == issuer.id).unwrap_or_default();
    let is_same_client =
        (&last.issuer.issuer, &last.issuer.client_id) == (&issuer.issuer, &issuer.client_id);
    let secret = options.client_secret_file.as_deref().map(read_secret).transpose()?;
    Ok(Registration {
        issuer,
        issuer_ca: options.issuer_ca.as_deref().map(absolute).transpose()?.or(last.issuer_ca),
        client_secret: secret.or(last.client_secret.filter(|_| is_same_client)),
        offline_access: options.offline_access.or(last.offline_access),
    })
}

fn read_secret(file: &Path) -> Result<String, CliError> {
    let invalid = |cause: String| {
        CliError::Local(format!("--client-secret-file: {}: {cause}", file.display()))
    };
    let text = bailiwick_text::read(file).map_err(|error| invalid(error.to_string()))?;
    match bailiwick_text::trim(&text) {
        secret if secret.is_empty() || secret.starts_with('{') || secret.contains('\n') => {
            Err(invalid("expected one line with nothing but the secret".to_owned()))
        }
        secret => Ok(secret.to_owned()),
    }
}

fn absolute(file: &Path) -> Result<PathBuf, CliError> {
    std::path::absolute(file)
        .map_err(|error| CliError::Local(format!("--issuer-ca: {}: {error}", file.display())))
}

fn choose_issuer(
    offered: Vec<SignInIssuer>,
    wanted: Option<&str>,
    last_used: Option<&str>,
) -> Result<SignInIssuer, CliError> {
    let find = |id: &str| offered.iter().find(|issuer| issuer.id == id);
    let chosen = match (wanted, offered.as_slice()) {
        (Some(id), _) => find(id),
        (None, [only]) => Some(only),
        (None, _) => last_used.and_then(find),
    };
    chosen.cloned().ok_or_else(|| {
        let problem = match wanted {
            Some(id) => format!("issuer `{id}` does not offer single sign-on"),
            None => "the organisation has several issuers for single sign-on".to_owned(),
        };
        let choices: Vec<String> =
            offered.iter().map(|one| format!("--issuer {} ({})", one.id, one.issuer)).collect();
        CliError::Usage(format!("{problem}: pass {}", choices.join(" or ")))
    })
}

fn uses_device_code(provider: &Provider, options: &Sso, lookup: Lookup<'_>) -> bool {
    let wants_browser =
        options.browser || options.redirect_port.is_some() || browser::command(lookup).is_some();
    options.device_code || (!wants_browser && provider.offers_device_code())
}

/// Has the user sign in at the provider.
async fn authenticate(
    provider: &Provider,
    options: &Sso,
    is_forced: bool,
    lookup: Lookup<'_>,
    out: &mut Out<'_>,
) -> Result<Tokens, SignInError> {
    if uses_device_code(provider, options, lookup) {
        let show = |url: &str, code: &str| {
            out.note(&format!("to sign in, open {url} on any device and enter the code {code}"))
        };
        return provider.sign_in_by_device_code(show).await;
    }
    let redirect = Redirect::listen(options.redirect_port).await?;
    let visit = |url: &str| {
        let is_opened =
            browser::command(lookup).is_some_and(|command| browser::open(&command, url).is_ok());
        out.note(if is_opened {
            "continue in your browser; if it does not open, use --device-code or visit this URL:"
        } else {
            "to sign in, open this URL in a browser on this machine:"
        })?;
        out.note(url)
    };
    provider.sign_in_by_browser(redirect, is_forced, visit).await
}

/// Exchanges the ID token for a credential with a new secret.
async fn exchange(
    cluster: &Client,
    provider: &Provider,
    org: &OrgCode,
    tokens: Tokens,
) -> Result<(SignInReply, Active), CliError> {
    let token = Token::generate();
    let request = |id_token| SignInRequest { org: org.clone(), id_token, token: token.clone() };
    let (mut sent_ms, mut refresh_token) = (now_ms(), tokens.refresh_token.clone());
    let scopes = provider.granted_scopes(&tokens);
    let mut reply = cluster.sign_in(request(tokens.id_token()?)).await;
    // Issue times have a resolution of one second, so a new token counts as used if the same user
    // signed in or refreshed elsewhere in that second.
    if let (Err(ClientError::Api(error)), Some(current)) = (&reply, &refresh_token)
        && error.code == RejectionCode::IdTokenUsed.as_str()
    {
        sleep(Duration::from_secs(1)).await;
        let later = provider.refresh(current, &scopes).await?;
        sent_ms = now_ms();
        reply = cluster.sign_in(request(later.refreshed_id_token()?)).await;
        refresh_token = later.refresh_token.or(refresh_token);
    }
    let reply = reply.map_err(call_error)?;
    let lifetime = Lifetime::new(&reply, sent_ms);
    Ok((reply, Active { token, refresh_token, scopes, lifetime }))
}

impl Render for SignedIn {
    fn render(&self, text: &mut Text) {
        let Self { user, org, profile, expires, .. } = self;
        text.line(format!("signed in as user {user} of organisation {org}"));
        text.note(format!(
            "saved credential {} as profile `{profile}` in {}",
            self.credential,
            self.config.display()
        ));
        if !self.refreshes {
            let own_remedy = if self.may_need_consent {
                "sign in with --offline-access consent, or "
            } else {
                ""
            };
            text.note(format!(
                "warning: the identity provider issued no refresh token, so you must sign in \
                 again at {expires}: {own_remedy}ask its administrator to allow refresh tokens and \
                 the scope `offline_access`"
            ));
        }
        text.note(format!("run `bailiwick --profile {profile} whoami` to check your identity"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_of_several_issuers_must_be_named_once() {
        let choose = |offered: &[&str], wanted, last_used| {
            let issuer = |id: &&str| SignInIssuer { id: (*id).to_owned(), ..Default::default() };
            choose_issuer(offered.iter().map(issuer).collect(), wanted, last_used)
                .map(|issuer| issuer.id)
                .map_err(|error| error.to_string())
        };
        assert_eq!(choose(&["a"], None, Some("gone")).unwrap(), "a");
        assert_eq!(choose(&["a", "b"], None, Some("b")).unwrap(), "b");
        assert_eq!(choose(&["a", "b"], Some("a"), Some("b")).unwrap(), "a");
        let several = choose(&["a", "b"], None, None).unwrap_err();
        assert!(several.contains("several") && several.contains("--issuer b"), "{several}");
        assert!(choose(&["a"], Some("c"), None).unwrap_err().contains("`c` does not offer"));
    }
}
