//! Adds the last use of each right to a page of a review.

use std::collections::BTreeMap;

use crate::ids::{ObjectId, ReviewId, Tick};
use crate::object::{AttachmentKind, User};
use crate::reach::Reach;
use crate::report::reviews::{ItemFilter, ReviewItem, ReviewPage};
use crate::report::usage::Used;
use crate::review::{LastUse, ReviewStatus, RightKind};
use crate::state::OrgState;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// What the nodes have recorded about some grants.
#[derive(Clone, Debug, Default)]
pub struct ObservedUsage {
    /// The last use of each grant that was used.
    pub last: BTreeMap<Used, Tick>,
    /// The start of the observation. `None` if it has gaps, so that a missing use proves nothing.
    pub since: Option<Tick>,
}

impl ReviewPage {
    /// The grants whose use [`Self::add_usage`] needs.
    pub fn grants(&self, org: &OrgState, id: &ReviewId) -> Vec<Used> {
        let is_open = is_open(org, id);
        self.items.iter().filter(|item| is_open && item.right.is_held()).flat_map(grants).collect()
    }

    /// Sets the last use of the held rights of an open review, and applies the filter on usage. The
    /// page may become short or empty although another follows.
    pub fn add_usage(
        &mut self,
        org: &OrgState,
        id: &ReviewId,
        usage: &ObservedUsage,
        filter: &ItemFilter,
        now: Tick,
    ) {
        let is_open = is_open(org, id);
        for item in self.items.iter_mut().filter(|item| is_open && item.right.is_held()) {
            item.right.last_use = last_use(org, id, item, usage);
        }
        if let Some(days) = filter.unused_days {
            let cutoff = (days > 0).then(|| Tick(now.0.saturating_sub(u64::from(days) * DAY_MS)));
            self.items.retain(|item| item.right.last_use.is_unused(cutoff));
        }
    }
}

fn is_open(org: &OrgState, id: &ReviewId) -> bool {
    org.records.review(id).is_some_and(|(_, review)| review.status == ReviewStatus::Open)
}

fn last_use(
    org: &OrgState,
    review: &ReviewId,
    item: &ReviewItem,
    usage: &ObservedUsage,
) -> LastUse {
    let grants = grants(item);
    let is_partial = item.right.key.kind == RightKind::PermissionSet && item.right.more_places > 0;
    if grants.is_empty() || is_partial {
        return LastUse::Unknown;
    }
    let last = grants.iter().filter_map(|grant| usage.last.get(grant)).max();
    match (last, usage.since, org.users.get(&item.user)) {
        (Some(_), _, Some(user)) if is_also_held_elsewhere(org, review, user, item) => {
            LastUse::Unknown
        }
        (Some(last), _, _) => LastUse::At(*last),
        (None, Some(since), Some(user)) => LastUse::NoneSince(since.max(last_change(org, user))),
        (None, _, _) => LastUse::Unknown,
    }
}

/// An assignment does not record when it was made, so any right may be as new as the last change of
/// its user.
fn last_change(org: &OrgState, user: &User) -> Tick {
    let id = ObjectId::User(user.org.clone(), user.id.clone());
    let placed = org.attachments.get(&id, AttachmentKind::PlacedMemberships);
    placed.map_or(user.meta.updated_at, |it| it.meta.updated_at.max(user.meta.updated_at))
}

/// A user's memberships of a group are recorded together, so a use may be that of one which the
/// review does not cover.
fn is_also_held_elsewhere(org: &OrgState, id: &ReviewId, user: &User, item: &ReviewItem) -> bool {
    let Some((_, review)) = org.records.review(id) else { return false };
    let reviewed = Reach::of_places(std::slice::from_ref(&review.place));

    let key = &item.right.key;
    let mut memberships = org.memberships_of(user).filter(|it| it.group.as_str() == &*key.id);
    key.kind == RightKind::UserGroup
        && memberships.any(|it| !reviewed.may_meet(org, &it.reach(user)))
}

/// The grants that make up a right. Being an admin is not tracked, so it has none.
fn grants(item: &ReviewItem) -> Vec<Used> {
    let (user, id) = (item.user.clone(), &*item.right.key.id);
    match item.right.key.kind {
        RightKind::PermissionSet => {
            let at = |place| Some(Used::Set(user.clone(), id.parse().ok()?, place));
            item.right.places.iter().cloned().filter_map(at).collect()
        }
        RightKind::UserGroup => {
            Vec::from_iter(id.parse().ok().map(|it| Used::Membership(user, it)))
        }
        RightKind::Role => Vec::from_iter(id.parse().ok().map(|it| Used::UserRole(user, it))),
        RightKind::UserType => Vec::from_iter((id == "owner").then_some(Used::Owner(user))),
    }
}
