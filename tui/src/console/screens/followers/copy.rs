//! What the copy of an offline shop lacks, and whom it therefore still permits.

use bailiwick_policy::object::User;
use bailiwick_policy::report::fleet::{CopyUser, FollowerRow, Standing};
use bailiwick_rpc::call::{FollowerCopy, FollowerReply, FollowerRequest};

use super::{all, place_of, silent_nodes};
use crate::console::screens::prelude::*;

/// The query for the copy of the selected follower. Those for a user's record follow it.
const SELECTED: u8 = 1;
/// The most copies that are searched for a user. A node rebuilds each one from the audit log.
const SEARCHED_MAX: usize = 4;

/// The queries that find the offline shops in which a suspended user is still active.
pub fn user_queries(model: &Model, user: &User) -> Vec<Query> {
    let searched = (SELECTED + 1..).zip(outdated_for(model, user)).take(SEARCHED_MAX);
    searched.map(|(slot, row)| copy_query(model, slot, row)).chain(super::query(model)).collect()
}

/// The warnings for the record of a suspended user.
pub fn user_warnings(model: &Model, user: &User) -> Vec<String> {
    let outdated = outdated_for(model, user);
    let mut unknown = outdated.len() as u64;
    let mut warnings = Vec::new();

    for (slot, row) in (SELECTED + 1..).zip(outdated).take(SEARCHED_MAX) {
        let Some(copy) = reply(model, slot, row).and_then(|it| it.copy.as_ref()) else { continue };
        unknown -= 1;

        if let Some(active) = copy.users.iter().find(|it| it.id == user.id && !it.is_blocked) {
            let until = styled::date_and_time(active.until);
            warnings.push(format!("▲ Can still act at {} until {until}", place_of(row)));
        }
    }

    if unknown > 0 {
        warnings.push(format!("▲ {} may still permit this user", counted(unknown, "offline shop")));
    }
    if model.requests.error(super::ROWS).is_some_and(CallError::is_temporary) {
        warnings.push("▲ The offline shops cannot be checked now".to_owned());
    }
    warnings
}

/// The query for the selected follower, unless it is current or has no copy.
pub(super) fn query(model: &Model, row: &FollowerRow) -> Option<Query> {
    (!row.is_reachable() && row.contact.is_some()).then(|| copy_query(model, SELECTED, row))
}

/// Describes the copy of the selected follower.
pub(super) fn describe(model: &Model, row: &FollowerRow) -> Vec<TextLine> {
    let theme = &model.theme;
    if row.is_reachable() {
        return vec![("✓ The shop receives changes at once.".to_owned(), theme.good)];
    }
    if row.contact.is_none() && silent_nodes(model).is_empty() {
        return vec![(
            "The follower has never connected, so it permits nothing.".to_owned(),
            theme.text,
        )];
    }
    if row.contact.is_none() {
        return vec![("▲ The shop may be deciding by an old copy.".to_owned(), theme.warn)];
    }

    let mut lines = Vec::new();
    if row.decides_until.is_none() && silent_nodes(model).is_empty() {
        lines.push((
            "✗ The offline period has ended, so nobody can act here.".to_owned(),
            theme.bad,
        ));
    }
    if let Some(error) = model.requests.error(key(SELECTED)) {
        lines.push((format!("▲ The shop's copy cannot be read: {error}"), theme.warn));
        return lines;
    }

    match reply(model, SELECTED, row).map(|it| &it.copy) {
        Some(Some(copy)) => {
            lines.extend(describe_leavers(model, copy));
            lines.extend(describe_missed(model, copy));
        }
        Some(None) => {
            lines.push(("▲ The shop's copy is older than the audit log.".to_owned(), theme.warn))
        }
        None => lines.push(("◌ Loading…".to_owned(), theme.dim)),
    }
    lines
}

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
            "Ask the store manager to run `bailiwick-node block` in the shop.".to_owned(),
            theme.text,
        ));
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
        return vec![("✓ The shop has every change that concerns it.".to_owned(), theme.good)];
    }

    let mut lines =
        vec![(format!("{} not received", counted(copy.missed_total, "change")), theme.accent)];
    for change in &copy.missed {
        let when = ago(model.wall_ms, change.at.0);
        lines.push((format!("  {when}: {} {}", change.actor, change.action), theme.text));
    }
    lines
}

/// The followers that decide without a user's last change, those of the user's own places first.
fn outdated_for<'a>(model: &'a Model, user: &User) -> Vec<&'a FollowerRow> {
    let mut rows = all(model);
    rows.retain(|row| {
        !row.is_reachable() && row.decides_until.is_some() && !row.has_received(user.meta.revision)
    });
    rows.sort_by_key(|row| !user.more().places.contains(&row.settings.place));
    rows
}

fn key(slot: u8) -> QueryKey {
    QueryKey::Data(View::Followers, slot)
}

fn read(model: &Model, row: &FollowerRow) -> Read {
    Read::Follower(FollowerRequest::new(model.org.clone(), row.id.clone(), model.at()))
}

fn copy_query(model: &Model, slot: u8, row: &FollowerRow) -> Query {
    Query::read(key(slot), read(model, row), Fresh::OnChange)
}

/// The reply in a slot; `None` while the last one is about another follower.
fn reply<'a>(model: &'a Model, slot: u8, row: &FollowerRow) -> Option<&'a FollowerReply> {
    match model.requests.reply(key(slot))? {
        (asked, Response::Follower(reply)) if *asked == read(model, row) => Some(&**reply),
        _ => None,
    }
}
