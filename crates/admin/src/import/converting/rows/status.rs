//! Parses the cell that says whether a user is active.

use bailiwick_policy::name::abbreviate;

use crate::import::recognising::providers::is_named;
use crate::import::recognising::syntax::OptionSyntax;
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
const SUSPENDED_WORDS: &[&str] = &[
    "suspended",
    "inactive",
    "disabled",
    "deactivated",
    "deprovisioned",
    "archived",
    "terminated",
    "terminated for cause",
    "voluntarily terminated",
    "termd",
    "left",
    "leaver",
    "deleted",
    "resigned",
    "retired",
    "dismissed",
];
/// Parts of a header under which `true` means suspended.
const NEGATIONS: &[&str] = &[
    "suspend",
    "disabled",
    "block",
    "inactive",
    "deactivat",
    "archived",
    "terminat",
    "termd",
    "left",
    "leaver",
    "delete",
    "resign",
    "retired",
    "dismiss",
];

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
        Err(invalid_status(text, header, syntax))
    }
}

fn invalid_status(text: &str, header: Option<&str>, syntax: OptionSyntax) -> String {
    let known = ["true", "false"].iter().chain(ACTIVE_WORDS).chain(SUSPENDED_WORDS);
    let remedy = match (closest(text, known.copied()), header) {
        (Some(word), _) => format!("did you mean `{word}`?"),
        (None, None) => "use one of these".to_owned(),
        (None, Some(header)) => format!(
            "if the column does not say who has left, add {}",
            syntax.option("ignore", header)
        ),
    };
    format!(
        "invalid status `{}`: expected `true`, `false`, `active` or `suspended`; {remedy}",
        abbreviate(text)
    )
}
