//! Arguments for token issuers: the identity providers that an organisation trusts.

use std::time::Duration;

use bailiwick_policy::issuer::Algorithm;
use clap::{Args, Subcommand};

use crate::parse::parse_seconds;

/// Subcommands of `issuer`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum IssuerVerb {
    /// Trust an issuer's tokens (JWTs), or replace all settings of an existing issuer
    #[command(after_help = "\
Examples:
  bailiwick --dev preview issuer set login --issuer https://login.example.com/ --audience api --keys https://login.example.com/jwks.json --user email
  bailiwick --dev issuer set tills --issuer https://pos.example.com --audience api --keys jwks.json --till store,till --algorithm ES256")]
    Set(Box<IssuerFlags>),
    /// List the trusted issuers
    #[command(after_help = "Example:\n  bailiwick --dev issuer list")]
    List,
    /// Stop trusting an issuer's tokens
    #[command(
        after_help = "Example:\n  bailiwick --dev issuer remove login --reason 'its key was stolen'"
    )]
    Remove {
        /// Issuer ID
        id: String,
    },
}

/// Arguments of `issuer set`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct IssuerFlags {
    /// Issuer ID, unique in the organisation
    pub id: String,
    /// Exact value of the `iss` claim
    #[arg(long, value_name = "TEXT")]
    pub issuer: String,
    /// Accepted values of the `aud` claim, comma-separated; a token must match at least one
    #[arg(long = "audience", value_name = "TEXT", value_delimiter = ',', required = true)]
    pub audiences: Vec<String>,
    /// Public keys as a JSON Web Key Set (JWKS): an HTTPS URL that the nodes refresh periodically,
    /// or a file
    #[arg(long, value_name = "URL|FILE")]
    pub keys: String,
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
}

/// The claims that identify a token's subject.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[group(required = true, multiple = false)]
pub struct SubjectClaims {
    /// Tokens identify users; this claim holds the user's ID or email
    #[arg(long = "user", value_name = "CLAIM")]
    pub user: Option<String>,
    /// Tokens identify tills; these two claims hold the store code and the till code
    #[arg(long = "till", value_name = "STORE,TILL", value_parser = parse_till_claims)]
    pub till: Option<(String, String)>,
    /// Tokens identify applications; this claim (often `azp` or `client_id`) holds the application
    /// ID. Users who sign in through an application do not act as that application
    #[arg(long = "application", value_name = "CLAIM")]
    pub application: Option<String>,
}

/// Parses the names of two claims, as in `store,till`.
pub fn parse_till_claims(text: &str) -> Result<(String, String), String> {
    let (store, till) =
        text.split_once(',').ok_or("expected two claim names, such as `store,till`")?;
    Ok((store.trim().to_owned(), till.trim().to_owned()))
}
