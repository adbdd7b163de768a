//! Arguments for access queries: `check`, `explain`, `who-can`, `what-can` and `compare`.

use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueEnum};

/// The access to check: an API call, an action on a sub-module, a scope, or an action on an entity.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(group(ArgGroup::new("asked").required(true).args(["resource", "module", "scope", "entity", "table"])))]
pub struct Asked {
    /// HTTP method of the request, or an action as for --do
    #[arg(long, value_name = "NAME", requires = "resource")]
    pub action: Option<String>,
    /// Request path (/path or endpoint:/path), or module:…, scope:… or entity:… as an alternative
    /// to --module, --scope and --entity
    #[arg(long, value_name = "TYPE:ID", requires = "action")]
    pub resource: Option<String>,
    /// Back-office sub-module, as MODULE/SUB-MODULE
    #[arg(long, value_name = "MODULE", requires = "act")]
    pub module: Option<String>,
    /// Scope to check
    #[arg(long, value_name = "SCOPE")]
    pub scope: Option<String>,
    /// Entity to check, or a navigation node with `--do view`
    #[arg(long, value_name = "ENTITY", requires = "act")]
    pub entity: Option<String>,
    /// Type of resource whose rules and action table decide, as they do in AuthZEN, such as refund
    #[arg(long, value_name = "ENTITY", requires = "act")]
    pub table: Option<String>,
    /// Property that conditions read, such as resource.amount=80; text that looks like a number
    /// needs double quotes (repeatable)
    #[arg(long = "property", value_name = "NAME=VALUE", value_parser = parse_property)]
    pub properties: Vec<(String, String)>,
    /// Time at which opening hours and, except for `who-can`, the periods of rights are tested, such
    /// as 'sunday 09:30 local' [default: now; for `who-can`, any time]
    #[arg(long, value_name = "TIME")]
    pub time: Option<String>,
    /// Action: view, create, edit, delete or approve for a sub-module; view, read, create or manage
    /// for an entity; with --table, any action of its rules or rows
    #[arg(long = "do", value_name = "NAME", id = "act", conflicts_with_all = ["action", "scope"])]
    pub act: Option<String>,
    /// Place of the action: org, zone:CODE, concept:CODE, store:CODE or till:STORE/TILL
    #[arg(long, value_name = "PLACE")]
    pub place: Option<String>,
}

fn parse_property(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) =
        text.split_once('=').ok_or("expected NAME=VALUE, such as resource.amount=80")?;
    Ok((name.trim().to_owned(), value.trim().to_owned()))
}

/// Arguments of `check` and `explain`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Question {
    /// Subject to check: till:STORE/TILL, store:STORE, user:ID or application:ID
    #[arg(long, value_name = "TYPE:ID")]
    pub subject: String,
    /// The access to check.
    #[command(flatten)]
    pub asked: Asked,
    /// Check access to a single instance instead of a list
    #[arg(long)]
    pub instance: bool,
    /// Creator of the instance: a user ID or application:ID
    #[arg(long, value_name = "ID")]
    pub created_by: Option<String>,
    /// Assignee of the instance: a user ID or application:ID
    #[arg(long, value_name = "ID")]
    pub assigned_to: Option<String>,
    /// Evaluate as if this quoted command had been applied (repeatable; `explain` only)
    #[arg(long = "if", value_name = "COMMAND")]
    pub given: Vec<String>,
    /// Application type in the request body, for requests to an application registration endpoint
    #[arg(long, value_name = "TYPE")]
    pub body_type: Option<String>,
}

/// A kind of subject.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum SubjectOf {
    /// Users
    User,
    /// Applications
    Application,
    /// Stores
    Store,
    /// Tills
    Till,
}

impl SubjectOf {
    /// The prefix of a subject of this kind.
    pub fn word(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Application => "application",
            Self::Store => "store",
            Self::Till => "till",
        }
    }
}

/// Arguments of `who-can`. With a place, the search is limited to it and the places within it.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct WhoCan {
    /// The access to check.
    #[command(flatten)]
    pub asked: Asked,
    /// List only subjects of this kind
    #[arg(long, value_enum, value_name = "KIND")]
    pub kind: Option<SubjectOf>,
    /// List everyone who was permitted at any time in a period, with when and who granted it:
    /// FROM..TO with dates (both included), timestamps or durations before now, or a month
    #[arg(long, value_name = "FROM..TO")]
    pub during: Option<String>,
    /// Maximum number of subjects, or of rows with --during [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
    /// Print CSV, with one row for each subject, grant and place
    #[arg(long)]
    pub csv: bool,
    /// Write the CSV to this file (JSON with --json)
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

/// Arguments of `what-can`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct WhatCan {
    /// Subject: till:STORE/TILL, store:STORE, user:ID or application:ID [default: the caller]
    #[arg(long, value_name = "TYPE:ID")]
    pub subject: Option<String>,
    /// Evaluate access at this place: org, zone:CODE, concept:CODE, store:CODE or till:STORE/TILL
    #[arg(long, value_name = "PLACE")]
    pub place: Option<String>,
    /// List the visible navigation nodes, and whether each opens with content (full) or without
    /// (empty)
    #[arg(long)]
    pub navigation: bool,
    /// Maximum number of rows [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

/// Arguments of `compare`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Compare {
    /// First subject: till:STORE/TILL, store:STORE, user:ID or application:ID
    #[arg(value_name = "TYPE:ID")]
    pub first: String,
    /// Second subject, of any kind
    #[arg(value_name = "TYPE:ID")]
    pub second: String,
    /// Evaluate access at this place: org, zone:CODE, concept:CODE, store:CODE or till:STORE/TILL
    #[arg(long, value_name = "PLACE")]
    pub place: Option<String>,
}
