//! The OpenID Connect flows: browser, device code, refresh and revocation.

use std::fmt::Display;
use std::time::Duration;

use bailiwick_rpc::api::IdToken;
use openidconnect::core::{
    CoreAuthDisplay, CoreAuthPrompt, CoreAuthenticationFlow, CoreClaimName, CoreClaimType,
    CoreClient, CoreClientAuthMethod, CoreDeviceAuthorizationResponse, CoreGrantType,
    CoreJsonWebKey, CoreJweContentEncryptionAlgorithm, CoreJweKeyManagementAlgorithm,
    CoreResponseMode, CoreResponseType, CoreRevocableToken, CoreSubjectIdentifierType,
    CoreTokenResponse,
};
use openidconnect::{
    AdditionalProviderMetadata, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken,
    DeviceAuthorizationUrl, DeviceCodeErrorResponseType, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, ErrorResponse, ErrorResponseType, IssuerUrl, Nonce, OAuth2TokenResponse,
    PkceCodeChallenge, ProviderMetadata, RedirectUrl, RefreshToken, RequestTokenError,
    RevocationUrl, Scope, StandardErrorResponse, TokenResponse,
};
use serde::{Deserialize, Serialize};

use super::Failure;
use super::browser::{Callback, Redirect};
use super::session::Registration;
use crate::args::OfflineAccess;
use crate::exit::CliError;
use crate::http::{Http, HttpError, with_causes};

const OPENID: &str = "openid";
const OFFLINE: &str = "offline_access";
const INVALID_SCOPE: &str = "invalid_scope";
/// Google answers `offline_access` with an error page instead of a redirect, so a retry is
/// impossible. It issues a refresh token without that scope.
const GOOGLE: &str = "https://accounts.google.com";

/// The endpoints that OAuth extensions add to the discovery document.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Extensions {
    device_authorization_endpoint: Option<DeviceAuthorizationUrl>,
    revocation_endpoint: Option<RevocationUrl>,
}

impl AdditionalProviderMetadata for Extensions {}

type Metadata = ProviderMetadata<
    Extensions,
    CoreAuthDisplay,
    CoreClientAuthMethod,
    CoreClaimName,
    CoreClaimType,
    CoreGrantType,
    CoreJweContentEncryptionAlgorithm,
    CoreJweKeyManagementAlgorithm,
    CoreJsonWebKey,
    CoreResponseMode,
    CoreResponseType,
    CoreSubjectIdentifierType,
>;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// An identity provider whose endpoints have been discovered.
pub(super) struct Provider {
    http: Http,
    client: Client,
    extensions: Extensions,
    /// The scopes besides `openid`, which the library adds.
    scopes: Vec<Scope>,
    /// Whether the discovery document lists scopes, but not `offline_access`. A provider may
    /// support scopes that it does not list.
    is_offline_unlisted: bool,
    asks_for_consent: bool,
}

/// Why a sign-in at the provider failed.
pub(super) enum SignInError {
    /// The provider rejected a scope, so a request with fewer may succeed.
    InvalidScope(CliError),
    Other(CliError),
}

impl SignInError {
    /// Classifies the provider's error response. Amazon Cognito has the code `invalid_request` for
    /// an invalid scope, and puts the standard code in the description.
    fn new(code: &str, description: Option<&str>, error: CliError) -> Self {
        if code == INVALID_SCOPE || description == Some(INVALID_SCOPE) {
            Self::InvalidScope(error)
        } else {
            Self::Other(error)
        }
    }
}

impl From<CliError> for SignInError {
    fn from(error: CliError) -> Self {
        Self::Other(error)
    }
}

/// What a provider has issued.
pub(super) struct Tokens {
    id_token: Option<IdToken>,
    pub refresh_token: Option<String>,
    /// The granted scopes, if the provider has listed them.
    scopes: Option<Vec<String>>,
}

impl Tokens {
    pub fn id_token(&self) -> Result<IdToken, CliError> {
        self.id_token.clone().ok_or_else(|| {
            failed("the identity provider issued no ID token: allow the client the scope `openid`")
        })
    }

    /// The ID token of a refresh, which OpenID Connect allows a provider to leave out.
    pub fn refreshed_id_token(&self) -> Result<IdToken, CliError> {
        self.id_token.clone().ok_or_else(|| {
            failed("the identity provider accepted the refresh token, but issued no new ID token")
        })
    }
}

impl From<CoreTokenResponse> for Tokens {
    fn from(response: CoreTokenResponse) -> Self {
        Self {
            id_token: response.id_token().map(|token| IdToken(token.to_string())),
            refresh_token: response.refresh_token().map(|token| token.secret().clone()),
            scopes: response.scopes().map(|all| all.iter().map(|it| it.to_string()).collect()),
        }
    }
}

impl Provider {
    pub async fn discover(registration: &Registration) -> Result<Self, CliError> {
        let Registration { issuer, issuer_ca, client_secret, offline_access } = registration;
        let http = Http::new(issuer_ca.as_deref())
            .map_err(|error| CliError::Local(format!("--issuer-ca: {error}")))?;
        let unusable = |cause: String| {
            failed(format!(
                "cannot read the configuration of the identity provider {}: {cause}; check the \
                 network and HTTPS_PROXY, and for a private CA, sign in with --issuer-ca FILE",
                issuer.issuer
            ))
        };
        let url =
            IssuerUrl::new(issuer.issuer.clone()).map_err(|error| unusable(error.to_string()))?;
        let metadata = Metadata::discover_async(url, &http)
            .await
            .map_err(|error| unusable(with_causes(&error)))?;
        let extensions = metadata.additional_metadata().clone();
        let listed = metadata.scopes_supported();
        let is_offline_unlisted = listed.is_some_and(|all| !all.iter().any(is_offline));
        let methods = metadata.token_endpoint_auth_methods_supported();
        let in_body =
            methods.is_some_and(|all| all.contains(&CoreClientAuthMethod::ClientSecretPost));
        let (id, secret) = (issuer.client_id.clone(), client_secret.clone().map(ClientSecret::new));
        let client = CoreClient::from_provider_metadata(metadata, ClientId::new(id), secret)
            .set_auth_type(if in_body { AuthType::RequestBody } else { AuthType::BasicAuth });
        Ok(Self {
            http,
            client,
            extensions,
            scopes: requested_scopes(registration),
            is_offline_unlisted,
            asks_for_consent: *offline_access == Some(OfflineAccess::Consent),
        })
    }

    pub fn requests_offline_access(&self) -> bool {
        self.scopes.iter().any(is_offline)
    }

    /// Whether the sign-in requests `offline_access` although the provider does not list it.
    pub fn may_reject_offline_access(&self) -> bool {
        self.is_offline_unlisted && self.requests_offline_access()
    }

    /// Whether the provider may ignore `offline_access` in the browser flow, for lack of
    /// `prompt=consent` (OpenID Connect Core, section 11).
    pub fn may_need_consent(&self) -> bool {
        self.requests_offline_access() && !self.asks_for_consent
    }

    pub fn omit_offline_access(&mut self) {
        self.scopes.retain(|scope| !is_offline(scope));
    }

    /// The scopes that a sign-in was granted, for its refreshes. A provider need not list them if
    /// they are the requested ones.
    pub fn granted_scopes(&self, tokens: &Tokens) -> Vec<String> {
        // A provider that has ignored an unknown scope in the sign-in may reject it in a refresh.
        let is_known = |scope: &&Scope| !(self.is_offline_unlisted && is_offline(scope));
        let requested = || self.scopes.iter().filter(is_known).map(|it| it.to_string()).collect();
        let mut scopes: Vec<String> = tokens.scopes.clone().unwrap_or_else(requested);
        scopes.retain(|scope| scope != OPENID);
        scopes.insert(0, OPENID.to_owned());
        scopes
    }

    pub fn offers_device_code(&self) -> bool {
        self.extensions.device_authorization_endpoint.is_some()
    }

    /// Runs the authorization code flow with PKCE. `visit` must lead the user to the URL. With
    /// `is_forced`, the provider authenticates the user even if they have a session.
    pub async fn sign_in_by_browser(
        &self,
        redirect: Redirect,
        is_forced: bool,
        visit: impl FnOnce(&str) -> Result<(), CliError>,
    ) -> Result<Tokens, SignInError> {
        let redirect_url = RedirectUrl::new(redirect.url()).map_err(failed)?;
        let client = self.client.clone().set_redirect_uri(redirect_url);
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let mut request = client
            .authorize_url(flow, CsrfToken::new_random, Nonce::new_random)
            .add_scopes(self.scopes.clone())
            .set_pkce_challenge(challenge);
        if is_forced {
            request = request.add_prompt(CoreAuthPrompt::Login).set_max_age(Duration::ZERO);
        }
        if self.asks_for_consent {
            request = request.add_prompt(CoreAuthPrompt::Consent);
        }
        let (url, state, nonce) = request.url();
        // The program that opens URLs would also run the handler of any other scheme.
        if url.scheme() != "https" {
            return Err(
                failed("the identity provider's authorization endpoint must use HTTPS").into()
            );
        }
        visit(url.as_str())?;
        let code = match redirect.receive(state.secret()).await? {
            Callback::Code(code) => AuthorizationCode::new(code),
            Callback::Error { code, description } if code == "access_denied" => {
                return Err(denied(description.as_deref()).into());
            }
            Callback::Error { code, description } => {
                let description = description.as_deref();
                let detail = description.map(|text| format!(": {text}")).unwrap_or_default();
                let error = refused("the sign-in", format!("{code}{detail}"));
                return Err(SignInError::new(&code, description, error));
            }
        };
        let request = client.exchange_code(code).map_err(failed)?.set_pkce_verifier(verifier);
        let response = request
            .request_async(&self.http)
            .await
            .map_err(|error| sign_in_failed("the sign-in", error))?;
        // Only the client knows the nonce. The node verifies everything else again.
        if let Some(token) = response.id_token() {
            let verifier = client.id_token_verifier().set_other_audience_verifier_fn(|_| true);
            token
                .claims(&verifier, &nonce)
                .map_err(|error| failed(format!("invalid ID token: {}", with_causes(&error))))?;
        }
        Ok(response.into())
    }

    /// Runs the device authorization flow. `show` receives the URL and the code for the user.
    pub async fn sign_in_by_device_code(
        &self,
        show: impl FnOnce(&str, &str) -> Result<(), CliError>,
    ) -> Result<Tokens, SignInError> {
        let endpoint = self.extensions.device_authorization_endpoint.clone().ok_or_else(|| {
            failed("the identity provider does not offer device codes: sign in with --browser")
        })?;
        let client = self.client.clone().set_device_authorization_url(endpoint);
        // Keycloak requires PKCE in this flow too, and other providers ignore it.
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let device: CoreDeviceAuthorizationResponse = client
            .exchange_device_code()
            .add_extra_param("code_challenge", challenge.as_str())
            .add_extra_param("code_challenge_method", challenge.method().as_str())
            .add_scopes(self.scopes.clone())
            .request_async(&self.http)
            .await
            .map_err(|error| sign_in_failed("the request for a device code", error))?;
        show(device.verification_uri().as_str(), device.user_code().secret())?;
        let request = client.exchange_device_access_token(&device).map_err(failed)?;
        let request = request.add_extra_param("code_verifier", verifier.secret());
        let response = request.request_async(&self.http, tokio::time::sleep, None).await;
        response.map(Tokens::from).map_err(|error| match &error {
            RequestTokenError::ServerResponse(response) => match response.error() {
                DeviceCodeErrorResponseType::AccessDenied => {
                    denied(response.error_description().map(String::as_str)).into()
                }
                DeviceCodeErrorResponseType::ExpiredToken => timed_out().into(),
                _other => sign_in_failed("the sign-in", error),
            },
            _other => sign_in_failed("the sign-in", error),
        })
    }

    /// Exchanges a refresh token. The provider may replace it, and then rejects the old one. Some
    /// providers issue an ID token only if the request names the scopes again.
    pub async fn refresh(
        &self,
        refresh_token: &str,
        scopes: &[String],
    ) -> Result<Tokens, CliError> {
        let token = RefreshToken::new(refresh_token.to_owned());
        let request = self.client.exchange_refresh_token(&token).map_err(failed)?;
        let request = request.add_scopes(scopes.iter().cloned().map(Scope::new));
        let response = request.request_async(&self.http).await;
        response.map(Tokens::from).map_err(|error| request_failed("the refresh token", error))
    }

    /// Revokes a refresh token, if the provider offers that.
    pub async fn revoke(&self, refresh_token: &str) -> Result<(), CliError> {
        let Some(endpoint) = self.extensions.revocation_endpoint.clone() else { return Ok(()) };
        let client = self.client.clone().set_revocation_url(endpoint);
        let token = CoreRevocableToken::RefreshToken(RefreshToken::new(refresh_token.to_owned()));
        let request = client.revoke_token(token).map_err(failed)?;
        let response = request.request_async(&self.http).await;
        response.map_err(|error| request_failed("the revocation", error))
    }
}

/// The scopes that a sign-in requests besides `openid`.
fn requested_scopes(registration: &Registration) -> Vec<Scope> {
    let issuer = &registration.issuer;
    let omits_offline =
        registration.offline_access == Some(OfflineAccess::Omit) || issuer.issuer == GOOGLE;
    let is_requested = |scope: &&String| *scope != OPENID && !(omits_offline && *scope == OFFLINE);
    issuer.scopes.iter().filter(is_requested).cloned().map(Scope::new).collect()
}

fn is_offline(scope: &Scope) -> bool {
    scope.as_str() == OFFLINE
}

pub(super) fn timed_out() -> CliError {
    failed("the sign-in was not completed in time: run the command again")
}

fn denied(description: Option<&str>) -> CliError {
    let detail = description.map(|text| format!(" ({text})")).unwrap_or_default();
    failed(format!(
        "the sign-in was denied at the identity provider{detail}: sign in again and accept the \
         request, or ask the provider's administrator for access to the application"
    ))
}

fn sign_in_failed<T: ErrorResponseType + AsRef<str> + Display + 'static>(
    what: &str,
    error: RequestTokenError<HttpError, StandardErrorResponse<T>>,
) -> SignInError {
    match error {
        RequestTokenError::ServerResponse(response) => SignInError::new(
            response.error().as_ref(),
            response.error_description().map(String::as_str),
            refused(what, response.to_string()),
        ),
        other => request_failed(what, other).into(),
    }
}

fn request_failed<T: ErrorResponse + 'static>(
    what: &str,
    error: RequestTokenError<HttpError, T>,
) -> CliError {
    match error {
        RequestTokenError::ServerResponse(response) => refused(what, response.to_string()),
        RequestTokenError::Request(error) => {
            failed(format!("cannot reach the identity provider: {error}"))
        }
        other => {
            failed(format!("invalid response from the identity provider: {}", with_causes(&other)))
        }
    }
}

fn refused(what: &str, cause: String) -> CliError {
    let needs_secret = cause.contains("invalid_client") || cause.contains("client_secret");
    let remedy = if needs_secret {
        ": if the client has a secret, sign in with --client-secret-file"
    } else {
        ""
    };
    failed(format!("the identity provider rejected {what} ({cause}){remedy}"))
}

fn failed(message: impl ToString) -> CliError {
    Failure::Provider.error(message.to_string())
}

#[cfg(test)]
mod tests {
    use bailiwick_rpc::api::SignInIssuer;

    use super::*;

    #[test]
    fn offline_access_is_requested_except_from_google_or_if_omitted() {
        let request = |url: &str, offline_access| {
            let scopes = ["email", OFFLINE, OPENID].map(str::to_owned).into();
            let issuer = SignInIssuer { issuer: url.to_owned(), scopes, ..Default::default() };
            let registration = Registration { issuer, offline_access, ..Default::default() };
            requested_scopes(&registration).iter().map(|it| it.to_string()).collect::<Vec<_>>()
        };
        assert_eq!(request("https://sso.example", None), ["email", OFFLINE]);
        assert_eq!(request("https://sso.example", Some(OfflineAccess::Omit)), ["email"]);
        assert_eq!(request("https://accounts.google.com", None), ["email"]);
    }

    #[test]
    fn an_invalid_scope_is_recognised_in_the_code_or_the_description() {
        let is_invalid_scope = |code, description| {
            let error = SignInError::new(code, description, timed_out());
            matches!(error, SignInError::InvalidScope(_))
        };
        assert!(is_invalid_scope("invalid_scope", None));
        assert!(is_invalid_scope("invalid_request", Some("invalid_scope")));
        assert!(!is_invalid_scope("invalid_request", Some("PKCE is required")));
    }
}
