//! Arguments for the platform's catalogue, for break-glass and for signing in.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use super::LayoutFlags;
use crate::parse::parse_lifetime;

/// The platform's catalogue.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum CatalogueVerb {
    /// Print it, as `apply` takes it
    #[command(after_help = "Example:\n  bailiwick --dev catalogue show > catalogue.json")]
    Show,
    /// Replace it whole, in every organisation at one revision; its version is raised by one
    #[command(
        after_help = "Examples:\n  bailiwick --dev preview catalogue apply catalogue.json\n  bailiwick --dev catalogue apply catalogue.json --reason 'new export endpoints'"
    )]
    Apply {
        /// A file of JSON, as `show` prints it.
        file: PathBuf,
    },
    /// Let nodes call a host for the keys of issuers of tokens, or no longer
    #[command(
        after_help = "Examples:\n  bailiwick --dev catalogue allow-host login.example.com\n  bailiwick --dev catalogue allow-host login.example.com --remove"
    )]
    AllowHost {
        /// Its name, with a port where it isn't 443.
        host: String,
        /// Nodes call it no longer
        #[arg(long)]
        remove: bool,
    },
    /// Put the standard permission sets of a CSV or TSV file into it: those of the same name are replaced, others stay
    #[command(after_help = "\
Columns (all are needed):  set module submodule actions
A row without actions is a heading. What the catalogue lacks is added to it, with nothing on offer to custom sets.

Examples:
  bailiwick --dev preview catalogue import-sets sets.tsv
  bailiwick --dev catalogue import-sets sets.tsv --reason 'as published'")]
    ImportSets {
        /// The file.
        file: PathBuf,
        /// How it is written.
        #[command(flatten)]
        layout: LayoutFlags,
    },
}

/// An allocation that goes back by itself.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct BreakGlass {
    /// The stores
    #[arg(value_name = "STORE", required = true)]
    pub stores: Vec<String>,
    /// The access group, by id or name
    #[arg(long, value_name = "GROUP")]
    pub group: String,
    /// For how long, at most a week in all: 30m, 2h, 1d
    #[arg(long = "for", value_name = "D", value_parser = parse_lifetime)]
    pub lasts: Duration,
}

/// Signing in with a one-time code.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Login {
    /// The code, as `user invite` printed it; `-` reads it from standard input
    pub code: String,
    /// The profile that the new credential is kept in [default: the one of --profile, or `default`]
    #[arg(long = "as", value_name = "PROFILE")]
    pub save_as: Option<String>,
    /// The credential's id, unique in the cluster [default: made up]
    #[arg(long, value_name = "ID")]
    pub id: Option<String>,
    /// What the credential is for [default: the name of its user]
    #[arg(long)]
    pub label: Option<String>,
}
