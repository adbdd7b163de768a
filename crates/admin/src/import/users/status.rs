//! Reads whether a user is active, and turns that into suspensions.
//!
//! A file lifts a suspension only on request. It may be older than the suspension, or come from a
//! system that knows nothing of it.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::abbreviate;

use super::{Existing, Findings};
use crate::import::layout::OptionSyntax;
use crate::import::notes::UserNote;
use crate::import::providers::is_named;
use crate::import::rows::users::{ACTIVE, UserImport};
use crate::import::spelling::{closest, letters};

/// Spreadsheets translate `TRUE` and `FALSE` when they save a file.
const TRUE: &[&str] = &["true", "yes", "y", "on", "1", "wahr", "vrai", "verdadero"];
const FALSE: &[&str] = &["false", "no", "n", "off", "0", "falsch", "faux", "falso"];
/// Includes Okta's statuses of people who only have to set a password.
const ACTIVE_WORDS: &[&str] = &[
    "active",
    "enabled",
    "provisioned",
    "pending user action",
    "recovery",
    "password reset",
    "password expired",
    "locked out",
];
const SUSPENDED_WORDS: &[&str] =
    &["suspended", "inactive", "disabled", "deactivated", "deprovisioned", "archived"];
/// Parts of a header under which `true` means suspended.
const NEGATIONS: [&str; 6] = ["suspend", "disabled", "block", "inactive", "deactivat", "archived"];

/// What a file says about a user.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    Active,
    Suspended,
    /// The account is not activated yet. A new user is suspended, and an existing one is unchanged.
    Staged,
}

/// A suspension or a resumption.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StatusChange {
    pub active: bool,
    /// Whether it is part of its row's batch. Cluster version 1 needs a command for each user.
    pub is_in_batch: bool,
}

/// Whether `true` means suspended under this header. In Entra ID's template, the property
/// `accountEnabled` is labelled "Block sign in", in the administrator's language.
pub fn is_negated(header: &str) -> bool {
    is_named(header, "[accountEnabled]")
        || NEGATIONS.iter().any(|word| letters(header).contains(word))
}

/// Parses a cell. `header` is absent for a default value.
pub fn parse(text: &str, header: Option<&str>, syntax: OptionSyntax) -> Result<Status, String> {
    let word = letters(text);
    let is_one_of = |words: &[&str]| words.iter().any(|known| letters(known) == word);
    let is_true = is_one_of(TRUE);
    if header.is_some_and(|it| is_named(it, "[accountEnabled]")) && is_one_of(&["true", "false"]) {
        return Err(format!(
            "ambiguous status `{}`: write `Yes` to block the user's sign-in, or `No`",
            abbreviate(text)
        ));
    }
    // Without punctuation, `-1` and `0.1` would look like one of the digits.
    if (is_true || is_one_of(FALSE)) && text.chars().all(char::is_alphanumeric) {
        let is_active = is_true != header.is_some_and(is_negated);
        Ok(if is_active { Status::Active } else { Status::Suspended })
    } else if is_one_of(ACTIVE_WORDS) {
        Ok(Status::Active)
    } else if is_one_of(SUSPENDED_WORDS) {
        Ok(Status::Suspended)
    } else if word == "staged" {
        Ok(Status::Staged)
    } else {
        let known = ["true", "false"].iter().chain(ACTIVE_WORDS).chain(SUSPENDED_WORDS);
        let remedy = match closest(text, known.copied()) {
            Some(word) => format!("did you mean `{word}`?"),
            None if header.is_none() => "use one of these".to_owned(),
            None => format!("to skip the column, add {}", syntax.option("ignore", ACTIVE)),
        };
        Err(format!(
            "invalid status `{}`: expected `true`, `false`, `active` or `suspended`; {remedy}",
            abbreviate(text)
        ))
    }
}

/// Decides whether a row changes its user's status.
pub(super) fn compare(row: &mut UserImport, existing: &Existing, findings: &mut Findings<'_>) {
    let is_active = existing.users.get(&row.row.id).map(|user| user.active);
    // Without a local suspension, the directory could reactivate the user.
    let is_only_deactivated = existing.links.get(&row.row.id).is_some_and(|link| !link.suspended);
    let (note, active) = match (row.status, is_active) {
        (Some(Status::Suspended), Some(false)) if is_only_deactivated => {
            (UserNote::Suspended, false)
        }
        (Some(Status::Suspended), Some(true)) => (UserNote::Suspended, false),
        (Some(Status::Suspended | Status::Staged), None) => (UserNote::CreatedSuspended, false),
        (Some(Status::Active), Some(false)) if findings.layout.users.reactivate => {
            (UserNote::Reactivated, true)
        }
        (Some(Status::Active), Some(false)) => return findings.note(UserNote::LeftSuspended, row),
        _unchanged => return,
    };
    findings.note(note, row);
    row.status_change = Some(StatusChange { active, is_in_batch: true });
}

/// Adapts a row to cluster version 1, which cannot create and suspend a user in one change.
pub(super) fn fall_back(row: &mut UserImport, existing: &Existing, findings: &mut Findings<'_>) {
    let Some(change) = &mut row.status_change else { return };
    change.is_in_batch = false;
    if !existing.users.contains_key(&row.row.id) {
        let message = format!(
            "creating `user:{}` as suspended requires cluster version 2: upgrade every node and \
             raise the cluster version, or remove the row",
            row.row.id
        );
        findings.reject(row.line, ACTIVE, "version_required", message);
    }
}

/// The part of a batch that gives users this status, if any get it.
pub(super) fn bulk(rows: &[UserImport], org: &OrgCode, active: bool) -> Option<Command> {
    let users: Vec<UserId> =
        with_change(rows, StatusChange { active, is_in_batch: true }).collect();
    (!users.is_empty())
        .then(|| Mutation::SetUsersActive { org: org.clone(), users, active }.into_command())
}

/// The commands that give users this status one by one, at cluster version 1.
pub fn separate_commands(rows: &[UserImport], org: &OrgCode, active: bool) -> Vec<Command> {
    let command = |user| {
        let target = ObjectId::User(org.clone(), user);
        if active { Command::Resume { target } } else { Command::Suspend { target } }
    };
    with_change(rows, StatusChange { active, is_in_batch: false }).map(command).collect()
}

fn with_change(rows: &[UserImport], change: StatusChange) -> impl Iterator<Item = UserId> {
    rows.iter().filter(move |row| row.status_change == Some(change)).map(|row| row.row.id.clone())
}
