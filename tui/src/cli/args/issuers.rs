//! Arguments for issuers: identity providers whose tokens say who calls.

use std::time::Duration;

use bailiwick_policy::issuer::Algorithm;
use clap::{Args, Subcommand};

use crate::parse::parse_seconds;

/// Issuers of tokens.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum IssuerVerb {
    /// Believe the tokens (JWT) of one, or believe them on other terms: all of these replace what was said before
    #[command(after_help = "\
Examples:
  bailiwick --dev preview issuer set login --issuer https://login.example.com/ --audience api --keys https://login.example.com/jwks.json --user email
  bailiwick --dev issuer set tills --issuer https://pos.example.com --audience api --keys jwks.json --till store,till --algorithm ES256")]
    Set(Box<IssuerFlags>),
    /// List them
    #[command(after_help = "Example:\n  bailiwick --dev issuer list")]
    List,
    /// Believe the tokens of one no longer
    #[command(
        after_help = "Example:\n  bailiwick --dev issuer remove login --reason 'its key was stolen'"
    )]
    Remove {
        /// Its id.
        id: String,
    },
}

/// An issuer as the command line says it.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct IssuerFlags {
    /// Its id, unique in the organisation
    pub id: String,
    /// What its tokens have as `iss`, letter by letter
    #[arg(long, value_name = "TEXT")]
    pub issuer: String,
    /// What its tokens have as `aud` when they are meant for this API; several by commas, of which one is enough
    #[arg(long = "audience", value_name = "TEXT", value_delimiter = ',', required = true)]
    pub audiences: Vec<String>,
    /// Its public keys, a JSON Web Key Set: an https address, which nodes read again and again, or a file
    #[arg(long, value_name = "URL|FILE")]
    pub keys: String,
    /// How its tokens may be signed: RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, EdDSA; several by commas
    #[arg(long = "algorithm", value_name = "ALG", value_delimiter = ',', default_value = "RS256")]
    pub algorithms: Vec<Algorithm>,
    /// Whom its tokens name.
    #[command(flatten)]
    pub subject: SubjectClaims,
    /// By how much its clock may differ from the nodes': 0s to 5m
    #[arg(long, value_name = "D", value_parser = parse_seconds, default_value = "30s")]
    pub leeway: Duration,
}

/// Whom tokens name.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[group(required = true, multiple = false)]
pub struct SubjectClaims {
    /// Its tokens name users: the claim that holds their id or e-mail address
    #[arg(long = "user", value_name = "CLAIM")]
    pub user: Option<String>,
    /// Its tokens name tills: the claims that hold the store's code and the till's
    #[arg(long = "till", value_name = "STORE,TILL", value_parser = parse_till_claims)]
    pub till: Option<(String, String)>,
    /// Its tokens name applications: the claim that holds their id, often `azp` or `client_id`; people who sign in through one don't count as it
    #[arg(long = "application", value_name = "CLAIM")]
    pub application: Option<String>,
}

/// Parses the names of two claims, as in `store,till`.
pub fn parse_till_claims(text: &str) -> Result<(String, String), String> {
    let (store, till) = text.split_once(',').ok_or("two claims are needed, as in `store,till`")?;
    Ok((store.trim().to_owned(), till.trim().to_owned()))
}
