//! What the copy of an offline store lacks, and whom it therefore still permits.

use bailiwick_policy::object::User;
use bailiwick_policy::report::fleet::{CopyUser, FollowerRow, Standing};
use bailiwick_rpc::call::{FollowerCopy, FollowerReply, FollowerRequest, OfflineAccessRequest};

use super::{REFRESH_MS, all, place_of, silent_nodes};
use crate::console::screens::prelude::*;

const SELECTED: QueryKey = QueryKey::Data(View::Followers, 1);
const OF_USER: QueryKey = QueryKey::Data(View::Followers, 2);

/// The query that finds the offline stores in which a suspended user is still active.
pub fn user_query(model: &Model, user: &User) -> Query {
    Query::read(OF_USER, offline_access_read(model, user), Fresh::Every(REFRESH_MS))
}

/// The warnings for the record of a suspended user.
pub fn user_warnings(model: &Model, user: &User) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some((asked, Response::Followers(reply))) = model.requests.reply(OF_USER)
        && *asked == offline_access_read(model, user)
    {
        for row in reply.all() {
            let until = row.decides_until.map(styled::date_and_time).unwrap_or_default();
            warnings.push(format!("▲ May still act at {} until {until}", place_of(row)));
        }
    }

    // A refusal matters only if there are stores.
    let error = model.requests.error(OF_USER);
    if error.is_some_and(|error| error.is_temporary() || !all(model).is_empty()) {
        warnings.push("▲ The offline stores cannot be checked now".to_owned());
    }
    warnings
}

/// The query for the selected follower, if it has a copy. One that has just been cut off still
/// counts as reachable, so only its copy shows a missed change.
pub(super) fn query(model: &Model, row: &FollowerRow) -> Option<Query> {
    row.contact
        .is_some()
        .then(|| Query::read(SELECTED, follower_read(model, row), Fresh::Every(REFRESH_MS)))
}

/// Describes the copy of the selected follower.
pub(super) fn describe(model: &Model, row: &FollowerRow) -> Vec<TextLine> {
    let theme = &model.theme;
    let copy = reply(model, row).and_then(|reply| reply.copy.as_ref());
    if row.is_reachable() && copy.is_some_and(|copy| copy.missed_total == 0) {
        return vec![("✓ The store receives changes at once.".to_owned(), theme.good)];
    }

    if row.contact.is_none() && silent_nodes(model).is_empty() {
        return vec![(
            "The follower has never connected, so it permits nothing.".to_owned(),
            theme.text,
        )];
    }
    if row.contact.is_none() {
        return vec![("▲ The store may be deciding by an old copy.".to_owned(), theme.warn)];
    }

    let mut lines = Vec::new();
    if row.decides_until.is_none() && silent_nodes(model).is_empty() {
        lines.push((
            "✗ The offline period has ended, so nobody can act here.".to_owned(),
            theme.bad,
        ));
    }
    if let Some(error) = model.requests.error(SELECTED) {
        lines.push((format!("▲ The store's copy cannot be read: {error}"), theme.warn));
        return lines;
    }

    match reply(model, row).map(|reply| &reply.copy) {
        Some(Some(copy)) => {
            lines.extend(describe_leavers(model, copy));
            lines.extend(describe_missed(model, copy));
        }
        Some(None) => {
            lines.push(("▲ The store's copy is older than the audit log.".to_owned(), theme.warn))
        }
        None => lines.push(("◌ Loading…".to_owned(), theme.dim)),
    }
    lines
}

/// Warns about the users who have lost their access but are still permitted by the copy.
fn describe_leavers(model: &Model, copy: &FollowerCopy) -> Vec<TextLine> {
    let theme = &model.theme;

    let mut lines = Vec::new();
    for user in copy.users.iter().filter(|user| should_be_denied(user)) {
        let standing = user.standing.as_str();
        lines.push((
            format!("▲ {} ({}) was {standing}, but can still act here.", user.name, user.id),
            theme.warn,
        ));
    }

    if !lines.is_empty() {
        lines.push((
            "Ask the store manager to run `bailiwick-node block` in the store.".to_owned(),
            theme.text,
        ));
    }

    let unlisted = copy.users_total.saturating_sub(copy.users.len() as u64);
    if unlisted > 0 {
        let users = counted(unlisted, "more user");
        lines.push((format!("{users} can act here, whom this list does not show."), theme.text));
    }
    lines
}

fn should_be_denied(user: &CopyUser) -> bool {
    !user.is_blocked
        && matches!(user.standing, Standing::Removed | Standing::Suspended | Standing::Moved)
}

fn describe_missed(model: &Model, copy: &FollowerCopy) -> Vec<TextLine> {
    let theme = &model.theme;
    if copy.missed_total == 0 {
        return vec![("✓ The store has every change that concerns it.".to_owned(), theme.good)];
    }

    let mut lines =
        vec![(format!("{} not received", counted(copy.missed_total, "change")), theme.accent)];
    for change in &copy.missed {
        let when = ago(model.wall_ms, change.at.0);
        lines.push((format!("  {when}: {} {}", change.actor, change.action), theme.text));
    }
    lines
}

fn offline_access_read(model: &Model, user: &User) -> Read {
    Read::OfflineAccess(OfflineAccessRequest::new(model.org.clone(), user.id.clone()))
}

fn follower_read(model: &Model, row: &FollowerRow) -> Read {
    Read::Follower(FollowerRequest::new(model.org.clone(), row.id.clone(), model.at()))
}

/// The copy of a follower; `None` while the last reply is about another one.
fn reply<'a>(model: &'a Model, row: &FollowerRow) -> Option<&'a FollowerReply> {
    match model.requests.reply(SELECTED)? {
        (asked, Response::Follower(reply)) if *asked == follower_read(model, row) => Some(&**reply),
        _ => None,
    }
}
