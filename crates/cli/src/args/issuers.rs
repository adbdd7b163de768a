//! Arguments for token issuers: the identity providers that an organisation trusts.

use std::time::Duration;

use bailiwick_policy::issuer::{Algorithm, EmailVerification};
use clap::{Args, Subcommand};

use crate::parse::parse_seconds;

/// Subcommands of `org issuer`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum IssuerVerb {
    /// Trust an issuer's tokens (JWTs), or replace the settings of an existing issuer
    ///
    /// An existing issuer keeps its email verification, audience claim and sign-in client unless
    /// you specify them.
    #[command(after_help = "\
Examples:
  bailiwick --dev org issuer set login --issuer https://login.example.com/ --audience api --keys https://login.example.com/jwks.json --user email --dry-run
  bailiwick --dev org issuer set tills --issuer https://pos.example.com --audience api --keys jwks.json --till store,till --algorithm ES256
  bailiwick --dev org issuer set staff --issuer https://login.example.com/ --user sub --sign-in-client bailiwick-cli --dry-run")]
    Set(Box<IssuerFlags>),
    /// List the trusted issuers
    #[command(after_help = "Example:\n  bailiwick --dev org issuer list")]
    List,
    /// Show an issuer with all its options
    #[command(after_help = "Example:\n  bailiwick --dev org issuer show login")]
    Show {
        /// Issuer ID
        id: String,
    },
    /// Stop trusting an issuer's tokens
    #[command(
        after_help = "Example:\n  bailiwick --dev org issuer remove login --reason 'its key was stolen'"
    )]
    Remove {
        /// Issuer ID
        id: String,
    },
}

/// Arguments of `org issuer set`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct IssuerFlags {
    /// Issuer ID, unique in the organisation
    pub id: String,
    /// Exact value of the `iss` claim
    #[arg(long, value_name = "TEXT")]
    pub issuer: String,
    /// Audiences that gateways accept, comma-separated; a token must match at least one. Omit this
    /// for an issuer that serves only sign-in
    #[arg(
        long = "audience",
        value_name = "TEXT",
        value_delimiter = ',',
        required_unless_present = "sign_in_client"
    )]
    pub audiences: Vec<String>,
    /// Public keys: the HTTPS URL of a JSON Web Key Set (JWKS) or of an OpenID Connect discovery
    /// document, or a JWKS file. By default, nodes use the discovery document of --issuer
    #[arg(long, value_name = "URL|FILE")]
    pub keys: Option<String>,
    /// Accepted signature algorithms, comma-separated: RS256, RS384, RS512, PS256, PS384, PS512,
    /// ES256, ES384, EdDSA
    #[arg(long = "algorithm", value_name = "ALG", value_delimiter = ',', default_value = "RS256")]
    pub algorithms: Vec<Algorithm>,
    /// The claims that identify the subject.
    #[command(flatten)]
    pub subject: SubjectClaims,
    /// Allowed clock skew between the issuer and the nodes, from 0s to 5m
    #[arg(long, value_name = "DURATION", value_parser = parse_seconds, default_value = "30s")]
    pub leeway: Duration,
    /// Claim that holds the audience instead of `aud`, such as `client_id` in Cognito's access
    /// tokens
    #[arg(long, value_name = "CLAIM")]
    pub audience_claim: Option<String>,
    /// `required` (the default for a new issuer): a token must mark its email address as verified.
    /// `vouched`: the provider verifies every address, so no mark is needed
    #[arg(long, value_name = "MODE", conflicts_with_all = ["till", "application"])]
    pub email_verification: Option<EmailVerification>,
    /// Let users run `login --sso` with this public OpenID Connect client; '' turns sign-in off
    #[arg(long, value_name = "ID", conflicts_with_all = ["till", "application"])]
    pub sign_in_client: Option<String>,
    /// Scopes that a sign-in requests besides `openid`, comma-separated; by default email,
    /// offline_access and profile
    #[arg(
        long = "sign-in-scope",
        value_name = "SCOPE",
        value_delimiter = ',',
        requires = "sign_in_client"
    )]
    pub sign_in_scopes: Vec<String>,
}

/// The claims that identify a token's subject.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[group(required = true, multiple = false)]
pub struct SubjectClaims {
    /// Tokens identify users; this claim holds the user's ID, external ID or email. Write a nested
    /// claim as a path with dots
    #[arg(long = "user", value_name = "CLAIM")]
    pub user: Option<String>,
    /// Tokens identify tills; these two claims hold the store code and the till code
    #[arg(long = "till", value_name = "STORE,TILL", value_parser = parse_till_claims)]
    pub till: Option<(String, String)>,
    /// Tokens identify applications; this claim (often `azp` or `client_id`) holds the
    /// application's ID or external ID. Users who sign in through an application do not act as that
    /// application
    #[arg(long = "application", value_name = "CLAIM")]
    pub application: Option<String>,
}

/// Parses the names of two claims, as in `store,till`.
pub fn parse_till_claims(text: &str) -> Result<(String, String), String> {
    let (store, till) =
        text.split_once(',').ok_or("expected two claim names, such as `store,till`")?;
    Ok((store.trim().to_owned(), till.trim().to_owned()))
}
