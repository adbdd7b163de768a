//! Parses rows of users (UM-18). `converting::users` finds which user each row refers to.

use std::sync::Arc;

use bailiwick_policy::command::{Field, UserRow};
use bailiwick_policy::ids::{ExternalId, UserGroupId, UserId};
use bailiwick_policy::limits::CODE_CHARS_MAX;
use bailiwick_policy::name::{Name, abbreviate, fold};
use bailiwick_policy::object::{Delta, Designation, Profile, User, UserType};
use bailiwick_policy::place::{Bounds, Place};
use sha2::{Digest, Sha256};

use super::status::{self, Status, StatusChange};
use super::{Cells, Row, differing_columns};
use crate::cell;
use crate::import::error::RowErrorCode;
use crate::import::recognising::columns::{
    ACTIVE, Column, END_DATE, EXTERNAL_ID, GROUPS, PLACES, SIGN_IN_NAME, START_DATE, USER_COLUMNS,
};
use crate::parse::{ParseError, parse_audience, parse_designation, parse_places};

/// The columns for the parts of a name and for the mobile number, in the order of `Profile`.
pub const PROFILE_COLUMNS: [&str; 5] = ["title", "firstName", "middleName", "lastName", "mobile"];

/// The columns whose defaults apply only to new users, so that nobody's reach or type changes just
/// because a new user needs a value.
const DEFAULTS_OF_NEW_USERS: [&str; 4] = [PLACES, "userType", "userRole", "audience"];

/// Separate the user groups of a user.
pub const GROUP_SEPARATORS: &[char] = &[';', '|'];

/// One user of an import.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UserImport {
    pub row: UserRow,
    /// The line of the user's first row.
    pub line: u64,
    /// Whether the ID is derived, so that the user is matched by email address.
    pub by_email: bool,
    /// Optional if the row has an ID.
    pub email: Option<Arc<str>>,
    pub sign_in_name: Option<Arc<str>>,
    /// The cells of `PROFILE_COLUMNS`.
    pub parts: [Field<Arc<str>>; 5],
    /// What each of the user's rows says about their work.
    pub jobs: Vec<JobRow>,
    pub status: Option<Status>,
    pub status_change: Option<StatusChange>,
    pub external_id: Field<ExternalId>,
    /// What the import does, which comparison with the state decides, like `status_change`.
    pub effect: Effect,
    /// Those of `DEFAULTS_OF_NEW_USERS` that have their default.
    defaulted: Vec<&'static str>,
}

/// The cells of one row that describe a job, as they are written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JobRow {
    pub line: u64,
    pub places: Vec<Place>,
    /// Bare codes and names, which only the organisation's stores can resolve.
    pub stores: Vec<Arc<str>>,
    pub groups: Option<Arc<str>>,
    /// The meaning of a date can depend on the other rows.
    pub start: Option<Arc<str>>,
    pub end: Option<Arc<str>>,
    pub is_inactive: bool,
}

/// What an import does about one user, apart from their status and external ID.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Effect {
    /// Whether a plain import creates the user, or changes their details or places.
    pub puts_user: bool,
    /// The memberships that a plain import adds.
    pub memberships: Vec<Addition>,
    /// The objects that a sync replaces.
    pub changes: Vec<Delta>,
}

/// A membership to add.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Addition {
    pub group: UserGroupId,
    /// `None` for an ordinary membership.
    pub place: Option<Place>,
    pub period: Bounds,
}

impl JobRow {
    pub fn has_dates(&self) -> bool {
        self.start.is_some() || self.end.is_some()
    }

    pub fn names_places(&self) -> bool {
        !self.places.is_empty() || !self.stores.is_empty()
    }
}

impl UserImport {
    /// Removes the defaults that do not apply to an existing user, and returns their columns.
    pub fn drop_defaults_of_new_users(&mut self) -> Vec<&'static str> {
        let columns = std::mem::take(&mut self.defaulted);
        let [places, user_type, role, audience] =
            DEFAULTS_OF_NEW_USERS.map(|column| columns.contains(&column));

        if places {
            self.row.places = Field::Keep;
        }
        if role {
            self.row.designation = Field::Keep;
        }
        self.row.user_type = self.row.user_type.filter(|_| !user_type);
        self.row.audience = self.row.audience.filter(|_| !audience);
        columns
    }

    pub(crate) fn changes_email(&self, user: &User) -> bool {
        let mut email = user.more().email.clone();
        self.row.email.clone().apply(&mut email);
        email != user.more().email
    }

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
            // A part may have a line break, but a name may not.
            .flat_map(|text| text.lines())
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

    // A hash keeps long addresses distinct although they are truncated.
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
    let id = id_from_email(email)?;
    let id = id.as_str();
    let end = format!("-{number}");
    format!("{}{end}", id.get(..CODE_CHARS_MAX - end.len()).unwrap_or(id)).parse().ok()
}

impl Row for UserImport {
    const COLUMNS: &'static [Column] = USER_COLUMNS;
    const KEY: &'static [&'static str] = &["email"];
    const KEY_COLUMN: &'static str = "email";

    fn read(cells: &mut Cells<'_>) -> Option<Self> {
        let email = cells.field::<EmailAddress>(address_column(cells));
        let derived_id = id_from_sign_in_name(cells);
        let id = if derived_id.is_some() { Some(None) } else { cells.option::<UserId>("id") };
        let name = cells.name();
        let designation: Option<Field<Designation>> =
            cells.parse_optional("userRole", parse_designation);
        let groups = cells.text(GROUPS).filter(|text| !text.is_empty());
        let parts = PROFILE_COLUMNS.map(|column| cells.name_part(column));
        let places = read_places(cells);
        let user_type = cells.option::<UserType>("userType");
        let audience = cells.parse_optional("audience", parse_audience);
        let status = read_status(cells);
        let external_id = cells.field::<ExternalId>(EXTERNAL_ID);

        let email = email?;
        let given = id?;
        let address = email.value().map(|address| address.0.clone());
        let by_email = given.is_none() && address.is_some();
        let Some(id) = given.or(derived_id).or_else(|| id_from_email(address.as_deref()?)) else {
            report_missing_id(cells, address.as_deref());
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

        // A default place belongs to the user, and any other to the row's job.
        let PlacesCell { mut places, stores } = places?;
        if cells.is_default(PLACES) && !places.is_empty() {
            row.places = Field::To(std::mem::take(&mut places));
        }
        let [Some(title), Some(first), Some(middle), Some(last), Some(mobile)] = parts else {
            return None;
        };
        row.name = name?.value().cloned();

        let status = status?.value().copied();
        let job = JobRow {
            line: cells.record.line,
            places,
            stores,
            groups: groups.map(Arc::from),
            start: date_text(cells, START_DATE),
            end: date_text(cells, END_DATE),
            is_inactive: status == Some(Status::Suspended),
        };
        Some(Self {
            row,
            line: cells.record.line,
            by_email,
            email: address,
            sign_in_name: cells.text(SIGN_IN_NAME).map(Arc::from),
            parts: [title, first, middle, last, mobile],
            jobs: vec![job],
            effect: Effect::default(),
            status,
            status_change: None,
            external_id: external_id?,
            defaulted: DEFAULTS_OF_NEW_USERS
                .into_iter()
                .filter(|it| cells.is_default(it))
                .collect(),
        })
    }

    fn key(cells: &Cells<'_>) -> Option<String> {
        let named = |column: &str| cells.text(column).filter(|text| !text.is_empty());
        // Email addresses are case-insensitive; IDs are not.
        named(address_column(cells)).map(fold).or_else(|| named("id").map(ToOwned::to_owned))
    }

    fn conflicts_with(&self, other: &Self) -> Vec<&'static str> {
        let part = |at: usize| self.parts.get(at) == other.parts.get(at);
        differing_columns([
            ("id", self.row.id == other.row.id),
            ("name", self.row.name == other.row.name),
            ("userRole", self.row.designation == other.row.designation),
            ("title", part(0)),
            ("firstName", part(1)),
            ("middleName", part(2)),
            ("lastName", part(3)),
            ("mobile", part(4)),
            ("userType", self.row.user_type == other.row.user_type),
            ("audience", self.row.audience == other.row.audience),
            (EXTERNAL_ID, self.external_id == other.external_id),
        ])
    }

    /// A user gets the jobs of all their rows, and is inactive only if all of them are. A default
    /// place counts only if none of them has a place.
    fn merge(&mut self, later: Self) -> bool {
        if !later.defaulted.contains(&PLACES) {
            self.row.places = Field::Keep;
        }
        self.defaulted.retain(|column| later.defaulted.contains(column));
        if self.status == Some(Status::Suspended) || later.status == Some(Status::Active) {
            self.status = later.status;
        }

        let is_repeat = |job: &JobRow| {
            self.jobs.iter().any(|known| *known == JobRow { line: known.line, ..job.clone() })
        };
        let added: Vec<JobRow> = later.jobs.into_iter().filter(|job| !is_repeat(job)).collect();
        let has_added = !added.is_empty();
        self.jobs.extend(added);
        has_added
    }
}

/// A column that is mapped to `id` may hold sign-in names. Such a name is not a valid ID, but one
/// can be derived from it as from an address.
fn id_from_sign_in_name(cells: &Cells<'_>) -> Option<UserId> {
    let is_id_mapped = cells.layout.mapping("id").is_some();
    cells.text("id").filter(|id| is_id_mapped && id.contains('@')).and_then(id_from_email)
}

fn report_missing_id(cells: &mut Cells<'_>, address: Option<&str>) {
    let Some(address) = address else {
        let message = "an email address or an `id` is required";
        return cells.report("email", RowErrorCode::MissingValue, message);
    };

    let message = format!(
        "cannot derive a user ID from `{}`: set one in an `id` column",
        abbreviate(address)
    );
    cells.report("email", RowErrorCode::InvalidValue, message);
}

fn read_status(cells: &mut Cells<'_>) -> Option<Field<Status>> {
    let table = cells.table;
    let syntax = cells.layout.syntax;
    // A header such as `Suspended` inverts its cells, but not a default.
    let header = table.header.name_of(ACTIVE).filter(|_| !cells.is_default(ACTIVE));
    cells.parse_optional(ACTIVE, |text| status::parse(text, header, syntax))
}

/// The content of a cell of [`PLACES`].
#[derive(Clone, Default)]
struct PlacesCell {
    places: Vec<Place>,
    stores: Vec<Arc<str>>,
}

fn read_places(cells: &mut Cells<'_>) -> Option<PlacesCell> {
    let is_default = cells.is_default(PLACES);
    // Under `Store`, a branch with the code ORG must not become the whole organisation.
    let may_be_org =
        !(cells.layout.users.is_staff_list() && cells.table.header.is_from_staff_list(PLACES));

    let parsed = cells.parse_optional(PLACES, |text| {
        let mut content = PlacesCell::default();
        for part in cell::split(text, &[';', '|', '\n']) {
            match parse_places(&part) {
                Ok(places) if may_be_org || is_default || !places.contains(&Place::Org) => {
                    content.places.extend(places);
                }
                Err(error) if is_default || starts_with_kind(&part) => return Err(error),
                Ok(_) | Err(_) => content.stores.push(part.into()),
            }
        }
        Ok::<_, ParseError>(content)
    })?;
    Some(parsed.value().cloned().unwrap_or_default())
}

/// Whether a text starts like `zone:north`, and unlike the name `York: Station`.
fn starts_with_kind(text: &str) -> bool {
    text.split_once(':').is_some_and(|(kind, code)| !kind.contains(' ') && !code.starts_with(' '))
}

/// The text of a date, unless it is blank. Decoding takes a date for a damaged code, so its error
/// does not apply.
fn date_text(cells: &Cells<'_>, column: &str) -> Option<Arc<str>> {
    let text = cells.text(column).filter(|text| !text.is_empty())?;
    cell::decode(text).unwrap_or(Some(text.into())).map(Arc::from)
}

/// The column with a row's address. A provider leaves it blank for a user without a mailbox.
fn address_column(cells: &Cells<'_>) -> &'static str {
    let has_name = cells.text(SIGN_IN_NAME).is_some_and(|name| name.contains('@'));
    if has_name && cells.text("email") == Some("") { SIGN_IN_NAME } else { "email" }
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
            return Err(format!(
                "invalid email address `{}`: expected NAME@DOMAIN",
                abbreviate(text)
            ));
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
