//! Finds out whom the lost erasures erased. An erasure gives its user a pseudonym in the entries
//! so far, and retires a hash of their ID. The restored cluster has the ID again.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry::{Occupied, Vacant};

use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{AUDIT_PAGE_MAX, AuditQuery, FeedStart};

use super::files::{Change, Entry};
use crate::context::Context;
use crate::exit::CliError;
use crate::reports::audit::feed::Feed;

/// How the ID of a removed user's tombstone starts.
const REMOVED_USER: &str = "retired:user:";

/// A lost erasure.
pub(super) struct Erasure {
    /// The position of its entry.
    pub entry: usize,
    pub pseudonym: String,
    /// `None` if no known ID has the retired hash.
    pub user: Option<UserId>,
}

/// Lists the erasures, and replaces the pseudonyms in the entries with the users' IDs.
pub(super) async fn identify(
    context: &Context<'_>,
    entries: &mut [Entry],
) -> Result<Vec<Erasure>, CliError> {
    let mut users_by_org = BTreeMap::new();
    let mut erasures = Vec::new();
    for (position, entry) in entries.iter().enumerate() {
        let find = |prefix| entry.changes.iter().find_map(|it| it.id.strip_prefix(prefix));
        let (Some(org), Some(pseudonym), Some(hash)) =
            (&entry.org, find("retired:erasure:"), find("retired:erased-user:"))
        else {
            continue;
        };

        let users = match users_by_org.entry(org) {
            Occupied(known) => known.into_mut(),
            Vacant(slot) => slot.insert(users_by_hash(context, org, entries).await?),
        };
        let user = users.get(&format!("erased-user:{hash}")).cloned();
        erasures.push(Erasure { entry: position, pseudonym: pseudonym.to_owned(), user });
    }

    for erasure in &erasures {
        let Some([earlier @ .., own]) = entries.get_mut(..=erasure.entry) else { continue };
        let same_org = earlier.iter_mut().filter(|entry| entry.org == own.org);
        same_org.for_each(|entry| erasure.reveal(entry));
        erasure.reveal(own);
    }
    Ok(erasures)
}

/// The current, removed and lost users of an organisation. Empty if it is newer than the backup.
async fn users_by_hash(
    context: &Context<'_>,
    code: &OrgCode,
    lost: &[Entry],
) -> Result<BTreeMap<String, UserId>, CliError> {
    let orgs = context.list(None, List::Orgs, code.as_str(), None).await?.items;
    let Some(Item::Org { org, .. }) = orgs.iter().find(|item| item.key() == code.as_str()) else {
        return Ok(BTreeMap::new());
    };

    let mut users = removed_users(context, code).await?;
    for item in context.list(Some(code.clone()), List::Users, "", None).await?.items {
        if let Item::User { user } = item {
            users.push(user.id.clone());
        }
    }
    let changes = lost.iter().flat_map(|entry| &entry.changes);
    users.extend(changes.filter_map(|it| it.id.strip_prefix("user:")?.parse().ok()));

    Ok(users.into_iter().map(|id| (org.erased_id(&id).to_string(), id)).collect())
}

/// No list has the removed users, so they come from the audit log.
async fn removed_users(context: &Context<'_>, org: &OrgCode) -> Result<Vec<UserId>, CliError> {
    let text = REMOVED_USER.to_owned();
    let query = AuditQuery { org: Some(org.clone()), text, ..AuditQuery::default() };
    let mut feed = Feed::new(query, FeedStart::Oldest);

    let mut users = Vec::new();
    loop {
        let page = feed.next_page(context.api, AUDIT_PAGE_MAX, false).await?;
        let changes = page.lines.iter().flat_map(|line| &line.entry.changes);
        let ids = changes.filter_map(|change| Some(change.id()?.to_string()));
        users.extend(ids.filter_map(|id| id.strip_prefix(REMOVED_USER)?.parse().ok()));
        if !page.has_more {
            return Ok(users);
        }
    }
}

impl Erasure {
    fn reveal(&self, entry: &mut Entry) {
        // A credential has another ID in the redacted entries, so it cannot be followed. Removing
        // the user revokes it.
        entry.ignore_changes(|change| self.is_of_own_credential(change));

        let Some(user) = &self.user else { return };
        let pseudonym = format!("user:{}", self.pseudonym);
        for Change { id, target, .. } in &mut entry.changes {
            for id in target.iter_mut().chain([id]) {
                if let Some(prefix) = id.strip_suffix(&pseudonym) {
                    *id = format!("{prefix}user:{user}");
                }
            }
        }
    }

    fn is_of_own_credential(&self, change: &Change) -> bool {
        let Some(holder) = change.after.get("user") else { return false };
        let is_user = self.user.as_ref().is_some_and(|user| holder == user.as_str());
        change.id.starts_with("credential:") && (is_user || *holder == self.pseudonym)
    }
}
