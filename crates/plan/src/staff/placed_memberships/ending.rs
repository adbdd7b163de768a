//! What becomes of placed memberships when an ordinary membership or a place ends, shortens or
//! moves: they end with it, or a warning says that they remain (UM-43 to UM-45).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::Actor;
use bailiwick_model::ids::{ObjectId, Tick, UserGroupId, UserId};
use bailiwick_model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_model::object::{Delta, Grants, Object, User};
use bailiwick_model::place::{Bounds, Place, cover};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::report::wording::counted;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::has_time_left;

use super::{describe, entry, is_linked, ordinary_period, unexpired};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::exclusions::moved_places;

/// Completes any plan: a user who leaves a linked group also leaves it at every place, because its
/// directory cannot see placed memberships.
pub(crate) fn follow(draft: &mut Draft<'_>) {
    end_with_memberships(draft, |org, _, membership| is_linked(org, &membership.group));
}

/// Makes a deferred removal also end the placed memberships that began while it waited.
/// `replanned` is what the removal would do if it were requested now.
pub(crate) fn repeat_removals(draft: &mut Draft<'_>, replanned: &[Delta]) {
    let replanned = planned_memberships(replanned);
    end_with_memberships(draft, |org, user, membership| {
        replanned.get(user).is_some_and(|kept| {
            !kept.contains(membership) && kept.is_subset(org.attachments.placed_memberships(user))
        })
    });
}

/// Ends the selected placed memberships of the groups that users leave.
fn end_with_memberships(
    draft: &mut Draft<'_>,
    is_selected: impl Fn(&OrgState, &UserId, &PlacedMembership) -> bool,
) {
    let planned = planned_memberships(draft.changes());

    let mut results = BTreeMap::new();
    for (old, new) in draft.changes().iter().filter_map(edited_user) {
        let Some(org) = draft.state.orgs.get(&new.org) else { continue };
        let held = planned.get(&new.id).unwrap_or(org.attachments.placed_memberships(&new.id));

        let mut kept = held.clone();
        kept.retain(|it| !(leaves(old, new, &it.group) && is_selected(org, &new.id, it)));
        if kept != *held {
            results.extend([entry(draft, &new.org, &new.id, kept)]);
        }
    }

    if !results.is_empty() {
        draft.rewrite(results);
    }
}

/// What a change means for one placed membership.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    EndsWithMembership,
    OutlastsMembership,
    OutlastsPlace,
    OutlastsMove,
}

impl Fate {
    fn message(self) -> &'static str {
        match self {
            Self::EndsWithMembership => "leaving a user group also ends these placed memberships",
            Self::OutlastsMembership => {
                "placed memberships do not end with the ordinary membership, so these remain"
            }
            Self::OutlastsPlace => {
                "placed memberships do not depend on a user's own places, so these remain"
            }
            Self::OutlastsMove => {
                "placed memberships between a moved place and other places remain"
            }
        }
    }
}

type Affected<'a> = BTreeSet<(&'a UserId, &'a PlacedMembership)>;

pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let mut by_fate: BTreeMap<Fate, Affected<'_>> = BTreeMap::new();
    for user in changed_users(org, changes) {
        for (fate, membership) in fates(org, user) {
            by_fate.entry(fate).or_default().insert((&user.id, membership));
        }
    }
    by_fate.insert(Fate::OutlastsMove, across_moves(org, changes));

    by_fate.retain(|_, affected| !affected.is_empty());
    let warnings = by_fate.into_iter().map(|(fate, affected)| {
        format!("{}: {}", fate.message(), list_visible(org, &affected, actor)).into()
    });
    warnings.collect()
}

/// The remaining users whose records or placed memberships change.
fn changed_users<'a>(org: Transition<'a>, changes: &[Delta]) -> Vec<&'a User> {
    let edited = changes.iter().filter_map(|change| match &change.after {
        Some(Object::User(user)) => Some(user.id.clone()),
        _other => None,
    });
    let ids = BTreeSet::from_iter(edited.chain(planned_memberships(changes).into_keys()));
    ids.iter().filter_map(|id| org.new.users.get(id).map(|user| &**user)).collect()
}

fn fates<'a>(org: Transition<'a>, new: &User) -> Vec<(Fate, &'a PlacedMembership)> {
    let now = org.after.clock;
    let old = org.old.users.get(&new.id).map_or(new, |user| &**user);
    let had = org.old.attachments.placed_memberships(&new.id);
    let has = org.new.attachments.placed_memberships(&new.id);

    let mut all = Vec::new();
    for ended in had.difference(has).filter(|it| has_time_left(it.bounds, now)) {
        let is_replaced = has.difference(had).any(|it| it.place == ended.place);
        if leaves(old, new, &ended.group)
            && !is_replaced
            && org.new.user_groups.contains_key(&ended.group)
        {
            all.push((Fate::EndsWithMembership, ended));
        }
    }

    for membership in unexpired(org.new, &new.id, now) {
        let is_new = !had.contains(membership);
        if newly_outlasts(old, new, membership, is_new, now) {
            all.push((Fate::OutlastsMembership, membership));
        }
        if !is_new
            && loses_a_place(org.new, old, new)
            && !cover(&new.more().places, org.new, &membership.place)
        {
            all.push((Fate::OutlastsPlace, membership));
        }
    }
    all
}

/// Whether a placed membership lasts longer than the ordinary one, and the change causes that.
fn newly_outlasts(
    old: &User,
    new: &User,
    placed: &PlacedMembership,
    is_new: bool,
    now: Tick,
) -> bool {
    let before = ordinary_period(old, &placed.group).filter(|it| has_time_left(*it, now));
    let Some(after) = ordinary_period(new, &placed.group) else { return before.is_some() };

    let is_shortened = before.is_some_and(|before| ends_earlier(after, before));
    ends_earlier(after, placed.bounds) && (is_shortened || (is_new && has_time_left(after, now)))
}

fn ends_earlier(period: Bounds, other: Bounds) -> bool {
    period.not_after.is_some_and(|end| other.not_after.is_none_or(|later| end < later))
}

fn loses_a_place(org: &OrgState, old: &User, new: &User) -> bool {
    let kept = &new.more().places;
    old.more().places != *kept && old.more().places.iter().any(|it| !cover(kept, org, it))
}

/// The placed memberships at moved places of users from elsewhere, and the reverse.
fn across_moves<'a>(org: Transition<'a>, changes: &[Delta]) -> Affected<'a> {
    let moved = moved_places(changes);
    if moved.is_empty() {
        return Affected::new();
    }

    let moved = PlaceSet::new(org.new, &moved);
    let mut affected = Affected::new();
    for (id, _) in org.new.attachments.all_placed_memberships() {
        let Some(user) = org.new.users.get(id) else { continue };
        let own = &user.more().places;
        let is_crossing =
            |host: &Place| own.iter().any(|it| moved.covers(it) != moved.covers(host));

        let memberships = unexpired(org.new, id, org.after.clock);
        affected.extend(memberships.filter(|it| is_crossing(&it.place)).map(|it| (id, it)));
    }
    affected
}

/// Names the memberships of the users whom the actor sees, and counts the others.
fn list_visible(org: Transition<'_>, affected: &Affected<'_>, actor: &Actor) -> String {
    let viewer = Viewer::of_actor(org.after, actor);
    let is_visible = |user: &UserId| {
        let id = ObjectId::User(org.new.org.org.clone(), user.clone());
        viewer.as_ref().is_some_and(|viewer| visible(viewer, org.after, &id))
    };

    let (seen, hidden): (Vec<_>, Vec<_>) = affected.iter().partition(|(user, _)| is_visible(user));
    let names = seen.into_iter().map(|(user, it)| describe(user, &it.group, &it.place));
    let names = list_items(BTreeSet::from_iter(names));
    let others =
        format!("{} of users whom you cannot see", counted(hidden.len() as u64, "membership"));

    match (names.is_empty(), hidden.is_empty()) {
        (_, true) => names,
        (true, false) => others,
        (false, false) => format!("{names}, and {others}"),
    }
}

/// The placed memberships that some changes leave, for each user whose ones they change.
pub(super) fn planned_memberships(changes: &[Delta]) -> BTreeMap<UserId, PlacedMemberships> {
    let mut planned = BTreeMap::new();
    for change in changes {
        if let Some(Grants::PlacedMemberships(user, all)) =
            change.object().map(Object::attached_grants)
        {
            let kept = if change.after.is_some() { all.clone() } else { PlacedMemberships::new() };
            planned.insert(user.clone(), kept);
        }
    }
    planned
}

fn edited_user(change: &Delta) -> Option<(&User, &User)> {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => Some((old, new)),
        _other => None,
    }
}

fn leaves(old: &User, new: &User, group: &UserGroupId) -> bool {
    ordinary_period(old, group).is_some() && ordinary_period(new, group).is_none()
}
