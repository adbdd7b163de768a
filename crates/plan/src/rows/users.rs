//! Rows of users: every fault of every row (UM-6, UM-17, UM-18, UM-24).

use std::collections::BTreeMap;

use bailiwick_model::command::{PutMode, UserRow};
use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::name::{abbreviate, fold, is_bidirectional_control};
use bailiwick_model::object::{Audience, Profile, User, UserType};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::state::{EMAIL, OrgState, State};

use super::{Faults, RowFault, RowKind, short_text};
use crate::names;
use crate::staff::users;

/// Maximum length of an email address.
///
/// Required by RFC 5321.
// limits.md: requests
const EMAIL_CHARS_MAX: usize = 254;

pub(super) fn faults(
    state: &State,
    org: &OrgState,
    mode: PutMode,
    rows: &[UserRow],
) -> Vec<RowFault> {
    let kind = RowKind {
        noun: "user",
        column: "id",
        exists: RejectionCode::UserExists,
        unknown: RejectionCode::UserUnknown,
    };

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    let addresses = addresses(org, rows);
    for (index, row) in rows.iter().enumerate() {
        let present = org.users.get(&row.id);
        let exists = present.is_some();
        if !faults.check_key((index, row, row.id.clone()), &mut seen, exists, mode, &kind) {
            continue;
        }

        let id = ObjectId::User(org.org.org.clone(), row.id.clone());
        faults.check_not_retired(index, "id", org, exists, &id);
        let what = format!("user `{}`", row.id);
        faults.check_name(index, &what, row.name.as_ref(), present.map(|user| &user.name));
        check_address(org, rows, &addresses, (index, row), &mut faults);

        if let Some(profile) = &row.profile
            && let Err(why) = validate_profile(profile)
        {
            faults.add(index, "profile", RejectionCode::TextInvalid, why);
        }
        if let Some(designation) = row.designation.value()
            && let Err(why) = short_text(&designation.name)
        {
            faults.add(index, "designation", RejectionCode::TextInvalid, why);
        }
        for place in row.places.value().into_iter().flatten() {
            if let Err(rejection) = users::check_place_known(org, place) {
                faults.add(index, "places", rejection.code, rejection.message.to_string());
            }
        }

        check_user(state, org, present.map(|user| &**user), (index, row, mode), &mut faults);
    }
    faults.0
}

/// Checks the user as a whole, as it would be after the row.
fn check_user(
    state: &State,
    org: &OrgState,
    present: Option<&User>,
    (index, row, mode): (usize, &UserRow, PutMode),
    faults: &mut Faults,
) {
    if let (Some(user), Some(audience)) = (present, row.audience)
        && user.audience() != audience
    {
        let cause = format!(
            "`user:{}` has the {} audience, which cannot be changed: create a new user",
            row.id,
            user.audience()
        );
        faults.add(index, "audience", RejectionCode::AudienceImmutable, cause);
        return;
    }

    let (user_type, more) = row.applied_to(present, mode);
    if more.audience == Audience::Customer && user_type != UserType::Standard {
        let cause = format!(
            "`user:{}` is a customer and cannot have the type {user_type}: only employees can be \
             admins or owners",
            row.id
        );
        faults.add(index, "user_type", RejectionCode::AudienceMismatch, cause);
    }
    if more.places.is_empty() && user_type != UserType::Owner {
        let cause = format!(
            "`user:{}` has the type {user_type} and requires a place: `org`, a zone, a concept \
             or a store",
            row.id
        );
        faults.add(index, "places", RejectionCode::PlaceRequired, cause);
    }

    let assigned = more.sets.iter().flat_map(|grant| &grant.places);
    if let Err(rejection) =
        users::validate_place_levels(more.designation.as_ref(), &row.id, assigned)
    {
        faults.add(index, "designation", rejection.code, rejection.message.to_string());
    }
    for grant in &more.sets {
        if let Err(rejection) =
            crate::staff::sets::check_may_hold(state, org, user_type, &grant.set)
        {
            let cause = format!("{}: remove the assignment first", rejection.message);
            faults.add(index, "user_type", rejection.code, cause);
        }
    }
}

/// Returns the users that would have each e-mail address after the rows.
fn addresses(org: &OrgState, rows: &[UserRow]) -> BTreeMap<String, Vec<UserId>> {
    let mut all: BTreeMap<String, Vec<UserId>> = BTreeMap::new();
    for row in rows {
        let mut email = org.users.get(&row.id).and_then(|user| user.more().email.clone());
        row.email.clone().apply(&mut email);
        if let Some(email) = email {
            let holders = all.entry(fold(&email)).or_default();
            if !holders.contains(&row.id) {
                holders.push(row.id.clone());
            }
        }
    }
    all
}

/// Checks that a row's email address is valid, and that no other user would have it too.
fn check_address(
    org: &OrgState,
    rows: &[UserRow],
    all: &BTreeMap<String, Vec<UserId>>,
    (index, row): (usize, &UserRow),
    faults: &mut Faults,
) {
    let Some(email) = row.email.value() else { return };
    if let Err(why) = validate_email(email) {
        faults.add(index, "email", RejectionCode::EmailInvalid, why);
        return;
    }

    // Addresses that were shared before they had to be unique may stay.
    if org.users.get(&row.id).is_some_and(|user| user.more().email.as_ref() == Some(email)) {
        return;
    }

    // The user who has the address now may get another one in the same import.
    let in_rows = |id: &str| rows.iter().any(|row| row.id.as_str() == id);
    let other_row = all.get(&fold(email)).and_then(|ids| ids.iter().find(|id| **id != row.id));
    let other_user = org
        .confusable(EMAIL, email)
        .into_iter()
        .map(|id| &**id)
        .find(|id| *id != row.id.as_str() && !in_rows(id));

    if let Some(other) = other_row.map(UserId::as_str).or(other_user) {
        let rejection = names::taken(EMAIL, other, "name", email);
        faults.add(index, "email", rejection.code, rejection.message.to_string());
    }
}

/// Checks that an e-mail address has text before and after a single `@`, and no blanks. Whether
/// mail arrives there isn't checked.
fn validate_email(email: &str) -> Result<(), String> {
    let invalid = |why: &str| Err(format!("invalid email address `{}`: {why}", abbreviate(email)));
    if email.chars().count() > EMAIL_CHARS_MAX {
        return invalid("must be at most 254 characters long");
    }

    let (local, domain) = email.split_once('@').unwrap_or_default();
    if local.is_empty() || domain.is_empty() || domain.contains('@') {
        return invalid("expected NAME@DOMAIN");
    }

    if email.chars().any(|c| c.is_whitespace() || c.is_control() || is_bidirectional_control(c)) {
        return invalid("must not contain whitespace or control characters");
    }
    Ok(())
}

fn validate_profile(profile: &Profile) -> Result<(), String> {
    [&profile.title, &profile.first, &profile.middle, &profile.last, &profile.mobile]
        .into_iter()
        .flatten()
        .try_for_each(|text| short_text(text))
}

/// Checks the texts of a user.
pub(crate) fn validate_texts(user: &User) -> Result<(), (RejectionCode, String)> {
    let more = user.more();
    if let Some(email) = &more.email {
        validate_email(email).map_err(|why| (RejectionCode::EmailInvalid, why))?;
    }
    if let Some(designation) = &more.designation {
        short_text(&designation.name).map_err(|why| (RejectionCode::TextInvalid, why))?;
    }
    validate_profile(&more.profile).map_err(|why| (RejectionCode::TextInvalid, why))
}
