//! Arguments for the platform's catalogue, for break-glass and for signing in.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::selector::Selector;
use clap::{Args, Subcommand, ValueEnum};
use serde::{Deserialize, Serialize};

use super::LayoutFlags;
use crate::parse::parse_lifetime;

/// Subcommands of `cluster catalogue`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum CatalogueVerb {
    /// Print the catalogue in the format that `cluster catalogue apply` accepts
    #[command(after_help = "Example:\n  bailiwick --dev cluster catalogue show > catalogue.json")]
    Show,
    /// Replace the catalogue for all organisations at one revision, and increment its version
    #[command(
        after_help = "Examples:\n  bailiwick --dev cluster catalogue apply catalogue.json --dry-run\n  bailiwick --dev cluster catalogue apply catalogue.json --reason 'new export endpoints'"
    )]
    Apply {
        /// JSON file in the format of `cluster catalogue show`, or `-` for standard input
        file: PathBuf,
    },
    /// Allow the nodes to fetch token issuers' keys (JWKS) from a host
    #[command(
        after_help = "Examples:\n  bailiwick --dev cluster catalogue allow-host login.example.com\n  bailiwick --dev cluster catalogue allow-host login.example.com --remove"
    )]
    AllowHost {
        /// Host name, with a port unless it is 443
        host: String,
        /// Remove the host from the allowlist
        #[arg(long)]
        remove: bool,
    },
    /// Import standard permission sets from a CSV or TSV file, replacing sets with the same name
    /// and keeping the others
    #[command(after_help = "\
Columns (all required):  set module submodule actions
A row without actions is treated as a heading. Unknown modules and sub-modules are added to the \
catalogue, with no actions available to custom permission sets.

Examples:
  bailiwick --dev cluster catalogue import-sets sets.tsv --dry-run
  bailiwick --dev cluster catalogue import-sets sets.tsv --reason 'as published'")]
    ImportSets {
        /// CSV or TSV file
        file: PathBuf,
        /// The format of the file.
        #[command(flatten)]
        layout: LayoutFlags,
    },
}

/// Arguments of `access-group break-glass`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct BreakGlass {
    /// Store codes
    #[arg(value_name = "STORE", required_unless_present = "selector")]
    pub stores: Vec<String>,
    /// Select the stores that match a selector; `store list --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR", conflicts_with = "stores")]
    pub selector: Option<Selector>,
    /// Access group ID or name
    #[arg(long, value_name = "GROUP")]
    pub group: String,
    /// Time until the previous allocation is restored, such as 30m, 2h or 1d; at most 7d in total
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_lifetime)]
    pub lasts: Duration,
}

/// Arguments of `login`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Login {
    /// Invitation code from `user invite`, or `-` to read it from standard input
    #[arg(required_unless_present = "single-sign-on")]
    pub code: Option<String>,
    /// Profile to save the new credential in [default: the value of --profile, or `default`]
    #[arg(long = "as", value_name = "PROFILE")]
    pub save_as: Option<String>,
    /// Credential ID, unique in the cluster [default: generated]
    #[arg(long, value_name = "ID")]
    pub id: Option<String>,
    /// Label that describes the credential's purpose [default: the user's name]
    #[arg(long)]
    pub label: Option<String>,
    /// Time until the credential expires, such as 8h or 90d [default: no expiry]
    #[arg(long = "ttl", alias = "lasts", value_name = "DURATION", value_parser = parse_lifetime)]
    pub lasts: Option<Duration>,
    #[command(flatten)]
    pub options: Sso,
}

/// Arguments of `login --sso`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[group(id = "single-sign-on", requires = "sso", conflicts_with_all = ["code", "id", "label", "lasts"])]
pub struct Sso {
    /// Sign in through the organisation's identity provider, instead of with an invitation code
    #[arg(long)]
    pub sso: bool,
    /// Issuer to sign in through, if the organisation has several
    #[arg(long, value_name = "ID")]
    pub issuer: Option<String>,
    /// Sign in by entering a code on any device [default: if no browser can be opened]
    #[arg(long, conflicts_with_all = ["browser", "redirect_port"])]
    pub device_code: bool,
    /// Sign in with a browser on this machine, even if none can be opened automatically
    #[arg(long)]
    pub browser: bool,
    /// Port on 127.0.0.1 that the browser is redirected to [default: 7419, or any free port]
    #[arg(long, value_name = "PORT")]
    pub redirect_port: Option<u16>,
    /// CA certificates of the identity provider (PEM) [default: the system's]
    #[arg(long, value_name = "FILE")]
    pub issuer_ca: Option<PathBuf>,
    /// File with the secret of the sign-in client, if the identity provider requires one; the
    /// profile remembers the secret
    #[arg(long, value_name = "FILE")]
    pub client_secret_file: Option<PathBuf>,
    /// How to ask for a refresh token; the profile remembers the choice [default: request]
    #[arg(long, value_name = "MODE")]
    pub offline_access: Option<OfflineAccess>,
    /// Time to wait for the sign-in at the identity provider [default: 5m]
    #[arg(long, value_name = "DURATION", value_parser = parse_lifetime)]
    pub timeout: Option<Duration>,
}

/// The value of `--offline-access`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OfflineAccess {
    /// Request the scope `offline_access`, if it is one of the issuer's sign-in scopes
    Request,
    /// Also send `prompt=consent` from the browser, which some providers require for that scope
    Consent,
    /// Do not request the scope
    Omit,
}
