//! Parses rows of users (UM-18). `match_users` decides which user each row refers to.

use std::sync::Arc;

use bailiwick_policy::command::{Field, UserRow};
use bailiwick_policy::ids::UserId;
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::name::{Name, fold, shown};
use bailiwick_policy::object::{Designation, Profile, UserType};
use bailiwick_policy::place::Place;
use sha2::{Digest, Sha256};

use super::{Cells, Row, differing_columns, optional, required};
use crate::cell;
use crate::import::{Column, RowErrorCode};
use crate::parse::{parse_audience, parse_designation, parse_places};

/// The columns for the parts of a name and for the mobile number, in the order of `Profile`.
const PROFILE_COLUMNS: [&str; 5] = ["title", "firstName", "middleName", "lastName", "mobile"];

/// Separate the user groups of a user.
pub const GROUP_SEPARATORS: &[char] = &[';', '|'];

/// One row of a user import.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UserImport {
    pub row: UserRow,
    /// Whether the row has no ID, so that the user is matched by email address.
    pub by_email: bool,
    /// Optional if the row has an ID.
    pub email: Option<Arc<str>>,
    /// The cells of `PROFILE_COLUMNS`.
    pub parts: [Field<Arc<str>>; 5],
    /// The user groups to join.
    pub groups: Vec<Arc<str>>,
}

impl UserImport {
    /// Applies the cells that the file has to the current profile.
    pub fn profile(&self, mut current: Profile) -> Profile {
        let parts = [
            &mut current.title,
            &mut current.first,
            &mut current.middle,
            &mut current.last,
            &mut current.mobile,
        ];
        for (part, given) in parts.into_iter().zip(&self.parts) {
            given.clone().apply(part);
        }
        current
    }

    /// Joins the first, middle and last name of the updated profile, if the file has any of these
    /// columns. An existing user is renamed only if the profile has a first name.
    pub fn name_of_parts(&self, profile: &Profile, is_new: bool) -> Option<Name> {
        let is_given = self.parts.iter().skip(1).take(3).any(|part| *part != Field::Keep);
        let words: Vec<&str> = [&profile.first, &profile.middle, &profile.last]
            .into_iter()
            .flatten()
            .map(|text| &**text)
            .collect();
        (is_given && (is_new || profile.first.is_some()))
            .then(|| words.join(" ").parse().ok())
            .flatten()
    }
}

/// Derives an ID from an email address, replacing invalid characters with `-`.
pub fn id_from_email(email: &str) -> Option<UserId> {
    let code =
        |c: char| if c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-') { c } else { '-' };
    let mut id: String = fold(email).chars().map(code).collect();
    id = id.trim_start_matches(['-', '.', '_']).to_owned();
    if id.len() > CODE_CHARS_MAX {
        let end: String = Sha256::digest(fold(email).as_bytes())
            .iter()
            .take(4)
            .map(|byte| format!("{byte:02x}"))
            .collect();
        id.truncate(CODE_CHARS_MAX - end.len() - 1);
        id = format!("{id}-{end}");
    }
    id.parse().ok()
}

/// Like [`id_from_email`], with a numeric suffix.
pub fn numbered_id(email: &str, number: usize) -> Option<UserId> {
    let (id, end) = (id_from_email(email)?, format!("-{number}"));
    let id = id.as_str();
    format!("{}{end}", id.get(..CODE_CHARS_MAX - end.len()).unwrap_or(id)).parse().ok()
}

impl Row for UserImport {
    const COLUMNS: &'static [Column] = &[
        Column { alternative: Some("id"), ..required("email") },
        optional("id"),
        optional("name"),
        optional("userRole"),
        optional("groupName"),
        optional("title"),
        optional("firstName"),
        optional("middleName"),
        optional("lastName"),
        optional("mobile"),
        optional("accessibleEntities"),
        optional("userType"),
        optional("audience"),
    ];
    const KEY: &'static [&'static str] = &["email"];
    const KEY_COLUMN: &'static str = "email";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let email = cells.field::<EmailAddress>("email");
        let (id, name) = (cells.option::<UserId>("id"), cells.option::<Name>("name"));
        let designation: Option<Field<Designation>> =
            cells.parse_optional("userRole", parse_designation);
        let groups = cells.parse_optional("groupName", |text| {
            Ok::<_, String>(cell::split(text, GROUP_SEPARATORS))
        });
        let parts = PROFILE_COLUMNS.map(|column| cells.short_text(column));
        let places: Option<Field<Vec<Place>>> =
            cells.parse_optional("accessibleEntities", parse_places);
        let user_type = cells.option::<UserType>("userType");
        let audience = cells.parse_optional("audience", parse_audience);
        let (email, given) = (email?, id?);
        let address = email.value().map(|address| address.0.clone());
        let by_email = given.is_none();
        let Some(id) = given.or_else(|| id_from_email(address.as_deref()?)) else {
            let (code, message) = match &address {
                Some(address) => (
                    RowErrorCode::InvalidValue,
                    format!(
                        "cannot derive a user ID from `{}`: set one in an `id` column",
                        shown(address)
                    ),
                ),
                None => (
                    RowErrorCode::MissingValue,
                    "an email address or an `id` is required".to_owned(),
                ),
            };
            cells.report("email", code, message);
            return None;
        };
        let mut row = UserRow::new(id);
        row.email = match (email, &address) {
            (Field::Keep, _) => Field::Keep,
            (Field::Clear | Field::To(_), None) => Field::Clear,
            (Field::Clear | Field::To(_), Some(address)) => Field::To(address.clone()),
        };
        row.audience = audience?.value().copied();
        row.designation = designation?;
        row.user_type = user_type?;
        // An import only adds: a blank cell removes no place.
        row.places = match places? {
            Field::Clear | Field::Keep => Field::Keep,
            Field::To(places) => Field::To(places),
        };
        let [Some(title), Some(first), Some(middle), Some(last), Some(mobile)] = parts else {
            return None;
        };
        let groups =
            groups?.value().into_iter().flatten().map(|group| Arc::from(group.as_str())).collect();
        row.name = name?;
        Some(Self {
            row,
            by_email,
            email: address,
            parts: [title, first, middle, last, mobile],
            groups,
        })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let named = |column: &str| cells.text(column).filter(|text| !text.is_empty());
        // Email addresses are case-insensitive; IDs are not.
        named("email").map(fold).or_else(|| named("id").map(ToOwned::to_owned))
    }

    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        let part = |at: usize| self.parts.get(at) == other.parts.get(at);
        differing_columns([
            ("id", self.row.id == other.row.id),
            ("name", self.row.name == other.row.name),
            ("userRole", self.row.designation == other.row.designation),
            ("groupName", self.groups == other.groups),
            ("title", part(0)),
            ("firstName", part(1)),
            ("middleName", part(2)),
            ("lastName", part(3)),
            ("mobile", part(4)),
            ("accessibleEntities", self.row.places == other.row.places),
            ("userType", self.row.user_type == other.row.user_type),
            ("audience", self.row.audience == other.row.audience),
        ])
    }
}

/// An email address.
struct EmailAddress(Arc<str>);

impl std::str::FromStr for EmailAddress {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let is_complete = text
            .split_once('@')
            .is_some_and(|(local, domain)| !local.is_empty() && !domain.is_empty());
        if !is_complete || text.contains(char::is_whitespace) {
            return Err(format!("invalid email address `{}`: expected NAME@DOMAIN", shown(text)));
        }
        Ok(Self(text.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn um_18_an_id_is_derived_from_the_email_address() {
        let id = |email: &str| id_from_email(email).map(|id| id.to_string());
        assert_eq!(id("Bob.Hale@harbour.example"), Some("bob.hale-harbour.example".to_owned()));
        assert_eq!(id("_x+y@a.b"), Some("x-y-a.b".to_owned()));
        let long = format!("{}@harbour.example", "n".repeat(60));
        let made = id(&long).expect("an id");
        assert_eq!(
            (
                made.len(),
                made == id(&format!("{}@harbour.example", "n".repeat(61))).unwrap_or_default()
            ),
            (50, false)
        );
        assert_eq!(id("@"), None);
    }
}
