//! Recognises the user lists of identity providers by their headers, and says which header holds
//! which of Bailiwick's columns.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::columns::{ACTIVE, PLACES, SIGN_IN_NAME};
use crate::import::spelling::have_same_letters;

/// The system that wrote a list of users.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ImportProvider")]
pub enum Provider {
    Entra,
    Google,
    Okta,
    None,
}

/// A header that has all of `all`, one of `any` if that is not empty, and none of `none`.
struct Signature {
    provider: Provider,
    all: &'static [&'static str],
    any: &'static [&'static str],
    /// Keeps a file that was written for Bailiwick, and has some extra columns, from matching.
    none: &'static [&'static str],
}

impl Signature {
    fn matches(&self, header: &[String]) -> bool {
        let has = |wanted: &&str| header.iter().any(|name| is_named(name, wanted));
        self.all.iter().all(has)
            && (self.any.is_empty() || self.any.iter().any(has))
            && !self.none.iter().any(has)
    }
}

const SIGNATURES: &[Signature] = &[
    // The user download.
    Signature {
        provider: Provider::Entra,
        all: &["userPrincipalName"],
        any: &["displayName", "mail", "accountEnabled", "givenName", "objectId"],
        none: &["email", "name"],
    },
    // The templates to create and to invite users. The one to delete users must not match.
    Signature {
        provider: Provider::Entra,
        all: &["[userPrincipalName]", "[displayName]"],
        any: &[],
        none: &["email"],
    },
    Signature { provider: Provider::Entra, all: &["[inviteeEmail]"], any: &[], none: &["email"] },
    Signature {
        provider: Provider::Google,
        all: &["Email Address [Required]"],
        any: &[],
        none: &["email"],
    },
    // The import template, whole and shortened.
    Signature {
        provider: Provider::Okta,
        all: &["login", "email"],
        any: &["honorificPrefix", "secondEmail", "profileUrl"],
        none: &[],
    },
    Signature {
        provider: Provider::Okta,
        all: &["login", "firstName", "lastName"],
        any: &[],
        none: &["id", "name", "groupName", "userRole", PLACES],
    },
    // Exports of people, with labels or with the API's names.
    Signature {
        provider: Provider::Okta,
        all: &["Primary email"],
        any: &["User Id", "Username", "Okta username"],
        none: &["email"],
    },
    Signature { provider: Provider::Okta, all: &["profile.login"], any: &[], none: &["email"] },
    // The password health report.
    Signature {
        provider: Provider::Okta,
        all: &["Login", "Status", "Authentication Source"],
        any: &[],
        none: &["email"],
    },
];

/// For each of Bailiwick's columns, the provider's headers in order of preference.
type Headers = &'static [(&'static str, &'static [&'static str])];

const ENTRA: Headers = &[
    ("email", &["mail", "[mail]", "[inviteeEmail]", "userPrincipalName", "[userPrincipalName]"]),
    (SIGN_IN_NAME, &["userPrincipalName", "[userPrincipalName]"]),
    ("name", &["displayName", "[displayName]"]),
    ("firstName", &["givenName", "[givenName]"]),
    ("lastName", &["surname", "[surname]"]),
    ("mobile", &["mobilePhone", "[mobilePhone]", "[mobile]"]),
    (ACTIVE, &["accountEnabled", "[accountEnabled]"]),
];

const GOOGLE: Headers = &[
    ("email", &["Email Address [Required]"]),
    ("firstName", &["First Name [Required]"]),
    ("lastName", &["Last Name [Required]"]),
    ("mobile", &["Mobile Phone"]),
    (ACTIVE, &["Status [READ ONLY]"]),
];

const OKTA: Headers = &[
    ("email", &["email", "Primary email", "profile.email", "login", "profile.login"]),
    (SIGN_IN_NAME, &["login", "Username", "Okta username", "profile.login"]),
    ("name", &["displayName", "profile.displayName", "User fullname", "User"]),
    ("title", &["honorificPrefix", "profile.honorificPrefix"]),
    ("firstName", &["firstName", "profile.firstName"]),
    ("middleName", &["middleName", "profile.middleName"]),
    ("lastName", &["lastName", "profile.lastName"]),
    ("mobile", &["mobilePhone", "profile.mobilePhone"]),
    (ACTIVE, &["Status", "Okta user status"]),
];

/// The headers under which providers list their own ID of a user.
pub(crate) const OBJECT_ID: &[&str] = &["id", "objectId", "User Id"];

/// Columns whose names providers use for something else. Their `title` is a job title.
pub(crate) const FOREIGN: &[&str] = &["id", "userType", "title"];

impl Provider {
    pub const ALL: [Self; 4] = [Self::Entra, Self::Google, Self::Okta, Self::None];

    /// The provider's name in options and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Entra => "entra",
            Self::Google => "google",
            Self::Okta => "okta",
            Self::None => "none",
        }
    }

    pub(crate) fn product(self) -> &'static str {
        match self {
            Self::Entra => "Entra ID",
            Self::Google => "Google Workspace",
            Self::Okta => "Okta",
            Self::None => "Bailiwick",
        }
    }

    pub(crate) fn detect(header: &[String]) -> Option<Self> {
        let signature = SIGNATURES.iter().find(|signature| signature.matches(header))?;
        Some(signature.provider)
    }

    /// The provider's headers for one of Bailiwick's columns.
    pub(crate) fn headers(self, column: &str) -> &'static [&'static str] {
        let headers: Headers = match self {
            Self::Entra => ENTRA,
            Self::Google => GOOGLE,
            Self::Okta => OKTA,
            Self::None => &[],
        };
        headers.iter().find(|(ours, _)| *ours == column).map_or(&[], |(_, theirs)| *theirs)
    }
}

/// `[NAME]` matches the property in a header of Entra ID's templates, whose other words vary.
pub(crate) fn is_named(header: &str, wanted: &str) -> bool {
    let name = if wanted.starts_with('[') { property(header) } else { Some(header) };
    name.is_some_and(|name| have_same_letters(name, wanted))
}

/// The text in brackets. Several pairs mean that the row was split at the wrong delimiter.
fn property(header: &str) -> Option<&str> {
    let (property, rest) = header.split_once('[')?.1.split_once(']')?;
    (!rest.contains('[')).then_some(property)
}
