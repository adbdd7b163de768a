//! Finds the cells that would change what a directory owns. Planning refuses such a change too, but
//! it stops at the first, and knows no lines.

use bailiwick_policy::directory::Link;
use bailiwick_policy::object::Profile;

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
    let more = user.more();
    let mut email = more.email.clone();
    row.row.email.clone().apply(&mut email);
    let parts = |it: &Profile| {
        [&it.title, &it.first, &it.middle, &it.last, &it.mobile].map(|part| part.clone())
    };
    let (before, after) = (parts(&more.profile), parts(&row.profile(more.profile.clone())));
    let changed_parts = before.iter().zip(&after).map(|(before, after)| before != after);
    let changes = [
        ("email", email != more.email),
        ("name", row.row.name.as_ref().is_some_and(|name| *name != user.name)),
    ];
    let changes = changes.into_iter().chain(PROFILE_COLUMNS.into_iter().zip(changed_parts));
    for (column, _) in changes.filter(|(_, is_changed)| *is_changed) {
        let message = format!(
            "directory `{directory}` manages this field of `user:{id}`, and has another value: \
             change it there, remove the row, or add {}",
            findings.ignore(column)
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
