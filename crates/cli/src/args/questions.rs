//! Arguments for access queries: `check`, `explain`, `who-can`, `what-can` and `policy compare`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// How a subject is named, for the help.
macro_rules! subject_forms {
    () => {
        "WHO is a user's ID or email address, an application, a store, or a till as STORE/TILL. If that is
ambiguous, add its kind, as in user:kit. The default is you. A user who has one store is checked
there, unless you pass --place.

"
    };
}
pub(super) use subject_forms;

/// How an access is spelt, for the help.
macro_rules! access_forms {
    () => {
        "WHAT is spelt as in its grant:
  refund/issue amount=80           An action of a rule or table, with what its tests read
  POST /v2/customers               A call of an endpoint
  'Member Care/Customer PII=view'  A permission on a sub-module
  order.order_read                 A scope
  view entity:ID                   A navigation node
"
    };
}
pub(super) use access_forms;

/// The access to check.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Asked {
    /// The question, as described below
    #[arg(value_name = "QUESTION", required = true)]
    pub words: Vec<String>,
    /// Time at which opening hours and, except for `who-can`, the periods of rights are tested,
    /// such as 'sunday 09:30' at the store [default: now; for `who-can`, any time]
    #[arg(long, value_name = "TIME")]
    pub time: Option<String>,
    /// Place of the action: a code, org, zone:CODE, concept:CODE, store:CODE or till:STORE/TILL
    #[arg(long, value_name = "PLACE")]
    pub place: Option<String>,
}

/// Arguments of `check` and `explain`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Question {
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
    /// Write to this .csv or .json file
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
}

/// Arguments of `what-can`.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct WhatCan {
    /// A user's ID or email address, an application, a store, or a till as STORE/TILL [default:
    /// you]
    #[arg(value_name = "WHO")]
    pub who: Option<String>,
    /// Evaluate access at this place: a code, org, zone:CODE, concept:CODE, store:CODE or
    /// till:STORE/TILL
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

/// Arguments of `policy compare`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Compare {
    /// A user's ID or email address, an application, a store, or a till as STORE/TILL
    #[arg(value_name = "WHO")]
    pub first: String,
    /// Second subject, of any kind
    #[arg(value_name = "OTHER")]
    pub second: String,
    /// Evaluate access at this place: a code, org, zone:CODE, concept:CODE, store:CODE or
    /// till:STORE/TILL
    #[arg(long, value_name = "PLACE")]
    pub place: Option<String>,
}
