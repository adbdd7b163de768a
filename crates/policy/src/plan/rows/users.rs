//! Rows of users: every fault of every row (UM-6, UM-17, UM-18, UM-24).

use std::collections::BTreeMap;

use super::{Faults, RowFault, Words, short_text};
use crate::model::command::{PutMode, UserRow};
use crate::model::ids::{ObjectId, UserId};
use crate::model::name::{abbreviate, fold};
use crate::model::object::{Audience, Profile, User, UserType};
use crate::model::outcome::RejectionCode;
use crate::model::state::{EMAIL, OrgState, State};
use crate::plan::{names, users};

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
    let words = Words {
        noun: "user",
        column: "id",
        exists: RejectionCode::UserExists,
        unknown: RejectionCode::UserUnknown,
    };
    let (mut faults, mut seen) = (Faults(Vec::new()), BTreeMap::new());
    let addresses = addresses(org, rows);
    for (at, row) in rows.iter().enumerate() {
        let present = org.users.get(&row.id);
        if !faults.key((at, row, row.id.clone()), &mut seen, present.is_some(), mode, &words) {
            continue;
        }
        faults.retired(
            at,
            "id",
            org,
            present.is_some(),
            &ObjectId::User(org.org.org.clone(), row.id.clone()),
        );
        faults.name(
            at,
            &format!("user `{}`", row.id),
            row.name.as_ref(),
            present.map(|user| &user.name),
        );
        address(org, rows, &addresses, (at, row), &mut faults);
        if let Some(profile) = &row.profile
            && let Err(why) = validate_profile(profile)
        {
            faults.add(at, "profile", RejectionCode::TextInvalid, why);
        }
        if let Some(designation) = row.designation.value()
            && let Err(why) = short_text(&designation.name)
        {
            faults.add(at, "designation", RejectionCode::TextInvalid, why);
        }
        for place in row.places.value().into_iter().flatten() {
            if let Err(no) = users::place_known(org, place) {
                faults.add(at, "places", no.code, no.message.to_string());
            }
        }
        check_user(state, org, present.map(|user| &**user), (at, row, mode), &mut faults);
    }
    faults.0
}

/// Checks the user as a whole, as it would be after the row.
fn check_user(
    state: &State,
    org: &OrgState,
    present: Option<&User>,
    (at, row, mode): (usize, &UserRow, PutMode),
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
        faults.add(at, "audience", RejectionCode::AudienceImmutable, cause);
        return;
    }
    let (user_type, more) = row.applied_to(present, mode);
    if more.audience == Audience::Customer && user_type != UserType::Standard {
        let cause = format!(
            "`user:{}` is a customer and cannot have the type {user_type}: only employees can be \
             admins or owners",
            row.id
        );
        faults.add(at, "user_type", RejectionCode::AudienceMismatch, cause);
    }
    if more.places.is_empty() && user_type != UserType::Owner {
        let cause = format!(
            "`user:{}` has the type {user_type} and requires a place: `org`, a zone, a concept \
             or a store",
            row.id
        );
        faults.add(at, "places", RejectionCode::PlaceRequired, cause);
    }
    let assigned = more.sets.iter().flat_map(|grant| &grant.places);
    if let Err(no) = users::validate_place_levels(more.designation.as_ref(), &row.id, assigned) {
        faults.add(at, "designation", no.code, no.message.to_string());
    }
    for grant in &more.sets {
        if let Err(no) = crate::plan::sets::may_hold(state, org, user_type, &grant.set) {
            faults.add(
                at,
                "user_type",
                no.code,
                format!("{}: remove the assignment first", no.message),
            );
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
            let of = all.entry(fold(&email)).or_default();
            if !of.contains(&row.id) {
                of.push(row.id.clone());
            }
        }
    }
    all
}

fn address(
    org: &OrgState,
    rows: &[UserRow],
    all: &BTreeMap<String, Vec<UserId>>,
    (at, row): (usize, &UserRow),
    faults: &mut Faults,
) {
    let Some(email) = row.email.value() else { return };
    if let Err(why) = validate_email(email) {
        faults.add(at, "email", RejectionCode::EmailInvalid, why);
        return;
    }
    // A user who keeps an address may share it with another, if that was so before these rules.
    let is_kept =
        org.users.get(&row.id).is_some_and(|user| user.more().email.as_ref() == Some(email));
    // The user who has the address now may get another one in the same import.
    let in_rows = |id: &str| rows.iter().any(|row| row.id.as_str() == id);
    let other_row = all.get(&fold(email)).and_then(|ids| ids.iter().find(|id| **id != row.id));
    let other = org
        .confusable(EMAIL, email)
        .into_iter()
        .map(|id| &**id)
        .find(|id| *id != row.id.as_str() && !in_rows(id));
    if let Some(other) = other_row.map(UserId::as_str).or(other).filter(|_| !is_kept) {
        let no = names::taken(EMAIL, other, "name", email);
        faults.add(at, "email", no.code, no.message.to_string());
    }
}

/// Checks that an e-mail address has text before and after a single `@`, and no blanks. Whether
/// mail arrives there isn't checked.
fn validate_email(email: &str) -> Result<(), String> {
    let no = |why: &str| Err(format!("invalid email address `{}`: {why}", abbreviate(email)));
    match email.split_once('@') {
        _long if email.chars().count() > EMAIL_CHARS_MAX => {
            no("must be at most 254 characters long")
        }
        Some((local, domain))
            if !local.is_empty() && !domain.is_empty() && !domain.contains('@') =>
        {
            let odd = |c: char| {
                c.is_whitespace()
                    || c.is_control()
                    || crate::model::name::is_bidirectional_control(c)
            };
            if email.chars().any(odd) {
                no("must not contain whitespace or control characters")
            } else {
                Ok(())
            }
        }
        Some(_) | None => no("expected NAME@DOMAIN"),
    }
}

fn validate_profile(profile: &Profile) -> Result<(), String> {
    [&profile.title, &profile.first, &profile.middle, &profile.last, &profile.mobile]
        .into_iter()
        .flatten()
        .try_for_each(|text| short_text(text))
}

/// Checks the texts of a user.
pub(in crate::plan) fn validate_texts(user: &User) -> Result<(), (RejectionCode, String)> {
    let more = user.more();
    if let Some(email) = &more.email {
        validate_email(email).map_err(|why| (RejectionCode::EmailInvalid, why))?;
    }
    if let Some(designation) = &more.designation {
        short_text(&designation.name).map_err(|why| (RejectionCode::TextInvalid, why))?;
    }
    validate_profile(&more.profile).map_err(|why| (RejectionCode::TextInvalid, why))
}
