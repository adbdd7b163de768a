//! Adds and ends placed memberships, and keeps them consistent with other changes (UM-42 to UM-45).

mod ending;
mod validation;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::{ObjectId, OrgCode, Tick, UserGroupId, UserId};
use bailiwick_model::limits::PLACED_MEMBERSHIPS_MAX;
use bailiwick_model::memberships::{PlaceMembers, PlacedMembership, PlacedMemberships, Placement};
use bailiwick_model::object::{Attachment, AttachmentKind, AttachmentValue, Delta, Object, User};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::reach::Reach;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{has_time_left, lasts_for};

pub(crate) use self::ending::{follow, repeat_removals, warnings};
pub(crate) use self::validation::{check, validate};
use super::temporary_places::warn;
use super::{periods, user_groups, users};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::org as org_of;

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    request: &PlaceMembers,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let group = &user_groups::find(org, &request.group)?.id;

    if request.users.is_empty() {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no users specified"));
    }
    let members = user_groups::known_users(org, &request.users)?;
    user_groups::check_batch_size(members.len())?;

    let places = BTreeSet::from_iter(&request.places);
    check_place_count(places.len())?;

    let batch = Batch { org, group, members, places };
    match request.change {
        Placement::Add(bounds) => batch.add(draft, bounds),
        Placement::Remove => {
            batch.remove(draft);
            Ok(())
        }
    }
}

/// Replaces a user's placed memberships.
pub(crate) fn put(draft: &mut Draft<'_>, org: &OrgCode, user: &UserId, all: PlacedMemberships) {
    match entry(draft, org, user, all) {
        (_, Some(object)) => draft.put(object),
        (id, None) => draft.remove(&id),
    }
}

/// The ID under which a user's placed memberships are stored, and the object unless there are none.
pub(crate) fn entry(
    draft: &Draft<'_>,
    org: &OrgCode,
    user: &UserId,
    all: PlacedMemberships,
) -> (ObjectId, Option<Object>) {
    let target = ObjectId::User(org.clone(), user.clone());
    let id = AttachmentKind::PlacedMemberships.id(org, &target);
    if all.is_empty() {
        return (id, None);
    }

    let value = AttachmentValue::PlacedMemberships(all);
    (id, Some(Attachment { org: org.clone(), target, value, meta: draft.new_meta() }.into()))
}

/// Removes some of a user's placed memberships.
pub(crate) fn end(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &UserId,
    is_ended: impl Fn(&PlacedMembership) -> bool,
) {
    let held = org.attachments.placed_memberships(user);
    if held.iter().any(&is_ended) {
        let kept = held.iter().filter(|it| !is_ended(it)).cloned().collect();
        put(draft, &org.org.org, user, kept);
    }
}

/// Exchanges each unexpired membership of a user for its replacement, if it has one. Returns
/// whether any had.
pub(crate) fn replace(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &UserId,
    replacement: impl Fn(&PlacedMembership) -> Option<PlacedMembership>,
) -> bool {
    let now = draft.later(0);
    let mut all = org.attachments.placed_memberships(user).clone();
    let mut added = Vec::new();
    for old in unexpired(org, user, now) {
        if let Some(new) = replacement(old) {
            all.remove(old);
            added.push(new);
        }
    }
    if added.is_empty() {
        return false;
    }

    added.into_iter().for_each(|new| unite(&mut all, new, now));
    put(draft, &org.org.org, user, all);
    true
}

/// A user's placed memberships that hold now or later.
pub(crate) fn unexpired<'a>(
    org: &'a OrgState,
    user: &UserId,
    now: Tick,
) -> impl Iterator<Item = &'a PlacedMembership> + use<'a> {
    org.attachments.placed_memberships(user).iter().filter(move |it| has_time_left(it.bounds, now))
}

/// The users with a placed membership of a group that holds now or later.
pub(crate) fn unexpired_members<'a>(
    org: &'a OrgState,
    group: &'a UserGroupId,
    now: Tick,
) -> impl Iterator<Item = &'a UserId> {
    let members = org.attachments.placed_members(group);
    members.filter(move |user| unexpired(org, user, now).any(|it| it.group == *group))
}

pub(crate) fn describe(user: &UserId, group: &UserGroupId, place: &Place) -> String {
    format!("user:{user} in {group} at {place}")
}

/// The memberships that one command names: those of each user at each place.
struct Batch<'a> {
    org: &'a OrgState,
    group: &'a UserGroupId,
    members: BTreeSet<&'a UserId>,
    places: BTreeSet<&'a Place>,
}

impl Batch<'_> {
    fn add(&self, draft: &mut Draft<'_>, bounds: Bounds) -> Result<(), Rejection> {
        let Self { org, group, .. } = *self;
        users::check_places_known(org, self.places.iter().copied())?;
        user_groups::check_future_bounds(draft, bounds)?;
        draft.read(ObjectId::UserGroup(org.org.org.clone(), group.clone()));

        let now = draft.later(0);
        let mut longer = BTreeSet::new();
        for &user in &self.members {
            let mut all = org.attachments.placed_memberships(user).clone();
            for &place in &self.places {
                let added = PlacedMembership { group: group.clone(), place: place.clone(), bounds };
                if periods_like(&all, &added).any(|held| ends_later(held, bounds)) {
                    longer.insert(describe(user, group, place));
                }
                unite(&mut all, added, now);
            }

            if all.len() > PLACED_MEMBERSHIPS_MAX {
                all.retain(|it| has_time_left(it.bounds, now));
            }
            put(draft, &org.org.org, user, all);
        }

        warn(
            draft,
            "these memberships already end later; to shorten one, remove it first",
            &longer,
        );
        Ok(())
    }

    /// An unknown place is no error, because the actor may not be allowed to see the host.
    fn remove(&self, draft: &mut Draft<'_>) {
        let Self { org, group, .. } = *self;
        let now = draft.later(0);

        let mut missing = BTreeSet::new();
        let mut remaining = BTreeSet::new();
        for user in self.members.iter().filter_map(|id| org.users.get(*id)) {
            let held = org.attachments.placed_memberships(&user.id);
            let kept = self.remaining_reach(user, now);
            for &place in &self.places {
                if !held.iter().any(|it| it.group == *group && it.place == *place) {
                    missing.insert(describe(&user.id, group, place));
                } else if kept.covers(org, place) {
                    remaining.insert(describe(&user.id, group, place));
                }
            }
            end(draft, org, &user.id, |it| it.group == *group && self.places.contains(&it.place));
        }

        warn(draft, "these placed memberships do not exist, so they are not removed", &missing);
        warn(draft, "another membership of the same group still covers these", &remaining);
    }

    /// Where a user is a member of the group apart from this batch.
    fn remaining_reach(&self, user: &User, now: Tick) -> Reach {
        self.org
            .memberships_of(user)
            .filter(|it| it.group == self.group && has_time_left(it.bounds, now))
            .filter(|it| it.place.is_none_or(|place| !self.places.contains(place)))
            .fold(Reach::At(Vec::new()), |reach, it| reach.or(it.reach(user)))
    }
}

/// Warns of new placed memberships whose group's assignments and rules all apply elsewhere.
pub(crate) fn warn_of_idle_places(org: Transition<'_>, changes: &[Delta]) -> Vec<Arc<str>> {
    let mut added: BTreeMap<UserGroupId, BTreeSet<Place>> = BTreeMap::new();
    for (user, held) in ending::planned_memberships(changes) {
        for membership in held.difference(org.old.attachments.placed_memberships(&user)) {
            added.entry(membership.group.clone()).or_default().insert(membership.place.clone());
        }
    }

    let mut warnings = Vec::new();
    for (group, mut places) in added {
        let reaches = org.new.places_granted_by(&group).map(|(places, _)| Reach::of_grant(places));
        let Some(granted) = reaches.reduce(Reach::or) else { continue };

        places.retain(|it| !granted.may_meet(org.new, &Reach::of_places(std::slice::from_ref(it))));
        if !places.is_empty() {
            let places = list_items(places);
            warnings.push(
                format!("user group `{group}` grants nothing at these places: {places}").into(),
            );
        }
    }
    warnings
}

fn check_place_count(count: usize) -> Result<(), Rejection> {
    if count == 0 {
        let message = "no places specified: name the places of the membership";
        return Err(Rejection::new(RejectionCode::PlaceRequired, message));
    }
    if count > PLACED_MEMBERSHIPS_MAX {
        let message = format!(
            "too many places ({count}): a user can have at most {PLACED_MEMBERSHIPS_MAX} placed \
             memberships; use zones or concepts instead of stores"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

/// Adds a membership without shortening another. Periods of the same group and place merge unless a
/// gap separates them, and expired ones are dropped.
fn unite(all: &mut PlacedMemberships, mut added: PlacedMembership, now: Tick) {
    let held: Vec<Bounds> = periods_like(all, &added).collect();
    if held.iter().any(|period| lasts_for(*period, added.bounds, now)) {
        return;
    }

    for bounds in held {
        if has_time_left(bounds, now) {
            let Some(united) = periods::union(bounds, added.bounds) else { continue };
            added.bounds = united;
        }
        all.remove(&PlacedMembership { bounds, ..added.clone() });
    }
    all.insert(added);
}

/// The periods of the memberships with the same group and place as another.
fn periods_like(all: &PlacedMemberships, other: &PlacedMembership) -> impl Iterator<Item = Bounds> {
    let first = PlacedMembership { bounds: Bounds::ALWAYS, ..other.clone() };
    let same =
        all.range(first..).take_while(|it| it.group == other.group && it.place == other.place);
    same.map(|it| it.bounds)
}

/// Whether a period is still running when another ends.
fn ends_later(period: Bounds, other: Bounds) -> bool {
    other.not_after.is_some_and(|end| period.hold(end))
}

fn ordinary_period(user: &User, group: &UserGroupId) -> Option<Bounds> {
    user.more().groups.iter().find(|it| it.group == *group).map(|it| it.bounds)
}

fn is_linked(org: &OrgState, group: &UserGroupId) -> bool {
    org.attachments.link(&ObjectId::UserGroup(org.org.org.clone(), group.clone())).is_some()
}
