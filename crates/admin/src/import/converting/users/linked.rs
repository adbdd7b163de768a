//! Finds the cells that would change what a directory owns. Planning refuses such a change too, but
//! it stops at the first, and knows no lines.

use bailiwick_policy::directory::Link;
use bailiwick_policy::object::{Profile, User};

use super::{Existing, Findings};
use crate::import::converting::rows::users::{PROFILE_COLUMNS, UserImport};
use crate::import::recognising::columns::ACTIVE;

pub(super) const DIRECTORY_OWNED: &str = "directory_owned";

/// Reports each cell that differs from the directory's value.
pub(super) fn check(row: &UserImport, existing: &Existing, findings: &mut Findings<'_>) {
    let id = &row.row.id;
    let (Some(user), Some(Link { directory, deactivated, .. })) =
        (existing.users.get(id), existing.links.get(id))
    else {
        return;
    };

    for column in changed_columns(row, user) {
        let message = format!(
            "directory `{directory}` manages this field of `user:{id}`, and has another value: \
             change it there, remove the row, or add {}",
            findings.ignore_option(column)
        );
        findings.reject(row.line, column, DIRECTORY_OWNED, message);
    }

    if *deactivated && row.status_change.is_some_and(|change| change.active) {
        let message = format!(
            "`user:{id}` is deactivated in directory `{directory}`: activate them there, or remove \
             the row"
        );
        findings.reject(row.line, ACTIVE, DIRECTORY_OWNED, message);
    }
}

/// The columns of the address, the name and the profile in which a row would change a user.
fn changed_columns(row: &UserImport, user: &User) -> Vec<&'static str> {
    let mut columns = Vec::new();
    if row.changes_email(user) {
        columns.push("email");
    }
    if row.row.name.as_ref().is_some_and(|name| *name != user.name) {
        columns.push("name");
    }

    let before = &user.more().profile;
    let after = row.profile(before.clone());
    let pairs = profile_parts(before).into_iter().zip(profile_parts(&after));
    for (column, (old, new)) in PROFILE_COLUMNS.into_iter().zip(pairs) {
        if old != new {
            columns.push(column);
        }
    }
    columns
}

/// The values of [`PROFILE_COLUMNS`].
fn profile_parts(profile: &Profile) -> [Option<&str>; 5] {
    let Profile { title, first, middle, last, mobile } = profile;
    [title, first, middle, last, mobile].map(|part| part.as_deref())
}
