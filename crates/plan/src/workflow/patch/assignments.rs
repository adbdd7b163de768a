//! Checks the assignments that a deferred change leaves.
//!
//! Neither source of a run is safe by itself. The reviewed difference ignores a time limit that was
//! set since, and a command that is planned again copies rights that nobody has reviewed. An
//! assignment is therefore added or extended only if both agree on it. After a move or a transfer,
//! it also remains only if both agree on it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use bailiwick_model::group_sets::stored_sets;
use bailiwick_model::ids::{ControlId, ObjectId, RoleId, SetId, Tick, UserGroupId};
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Object, RoleGrant, SetGrant};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::{has_time_left, lasts_for, permanent, stored_places};

use super::Patch;
use super::memberships::periods_by_key;

/// The changes of one deferred command, from each source.
pub(super) struct Run<'a> {
    /// The state that the run changes.
    pub(super) state: &'a State,
    /// Periods are compared from this moment on.
    pub(super) now: Tick,
    /// The differences that were stored when the command was submitted.
    pub(super) reviewed: &'a [Patch<'a>],
    /// What the command would change if it were submitted now.
    pub(super) replanned: Patch<'a>,
    /// What the run changes.
    pub(super) merged: Patch<'a>,
}

/// The assignments that the merged changes keep, although the command would take them away now.
#[derive(Default)]
pub(super) struct Leftovers {
    pub(super) names: BTreeSet<String>,
    /// The objects that have them, without them.
    pub(super) without: BTreeMap<ObjectId, Option<Object>>,
}

impl Run<'_> {
    /// The users, user groups and applications whose assignments would change in an unintended way.
    pub(super) fn conflicting_holders(&self) -> BTreeSet<ObjectId> {
        let mut holders: BTreeSet<ObjectId> =
            self.merged.keys().cloned().map(ObjectId::subject).collect();
        holders.retain(|holder| self.is_in_conflict(holder));
        holders
    }

    pub(super) fn leftovers(&self) -> Leftovers {
        let holders = BTreeSet::from_iter(self.replanned.keys().cloned().map(ObjectId::subject));

        let mut leftovers = Leftovers::default();
        for holder in holders {
            let ended = self.leftovers_of(&holder);
            if ended.is_empty() {
                continue;
            }
            leftovers.names.extend(ended.iter().map(|it| format!("{it} of {holder}")));

            let attachments = attachment_id(&holder).into_iter().chain(placed_id(&holder));
            for id in attachments.chain([holder]) {
                if let Some(object) = self.object_after(&self.merged, &id) {
                    leftovers.without.insert(id, without(object, &ended));
                }
            }
        }
        leftovers
    }

    /// Own places are left out. The reviewed difference removes the permanent one, and temporary
    /// ones end with their assignments.
    fn leftovers_of(&self, holder: &ObjectId) -> Vec<Assignment> {
        let Some(org) = holder.org().and_then(|code| self.state.orgs.get(code)) else {
            return Vec::new();
        };

        let replanned = self.assignments_after(&self.replanned, holder);
        let in_replanned = Coverage::new(org, &replanned, self.now);

        let mut left = self.assignments_after(&self.merged, holder);
        left.retain(|it| {
            it.bundle != Bundle::OwnPlace
                && has_time_left(it.period, self.now)
                && !in_replanned.covers(it)
        });
        left
    }

    fn is_in_conflict(&self, holder: &ObjectId) -> bool {
        let Some(org) = holder.org().and_then(|code| self.state.orgs.get(code)) else {
            return false;
        };

        let current = self.assignments_after(&Patch::new(), holder);
        let merged = self.assignments_after(&self.merged, holder);
        if current == merged {
            return false;
        }
        let replanned = self.assignments_after(&self.replanned, holder);
        let reviewed = self.reviewed_assignments(holder);

        let [in_current, in_merged, in_replanned, in_reviewed] =
            [&current, &merged, &replanned, &reviewed].map(|all| Coverage::new(org, all, self.now));

        let adds_unintended = in_current
            .uncovered(&merged)
            .any(|added| !in_reviewed.covers(added) || !in_replanned.covers(added));
        if adds_unintended {
            return true;
        }

        // A merge can also drop a later temporary place, which the command itself would keep.
        in_merged.uncovered(&current).any(|removed| in_replanned.covers(removed))
    }

    fn assignments_after(&self, changes: &Patch<'_>, holder: &ObjectId) -> Vec<Assignment> {
        let attachment = attachment_id(holder).and_then(|id| self.object_after(changes, &id));
        let mut all = assignments(self.object_after(changes, holder).as_ref(), attachment.as_ref());

        let placed = placed_id(holder).and_then(|id| self.object_after(changes, &id));
        add_placed(&mut all, placed.as_ref());
        all
    }

    fn reviewed_assignments(&self, holder: &ObjectId) -> Vec<Assignment> {
        let attachment_id = attachment_id(holder);
        let mut all = Vec::new();
        for patch in self.reviewed {
            // The current attachment is no substitute: a reviewed place may be temporary there.
            let attachment = attachment_id.as_ref().and_then(|id| patch.get(id));
            if attachment.is_some() || patch.contains_key(holder) {
                let attachment = attachment.and_then(|change| change.after.as_ref());
                all.extend(assignments(self.object_after(patch, holder).as_ref(), attachment));
            }

            let placed = placed_id(holder).and_then(|id| patch.get(&id));
            add_placed(&mut all, placed.and_then(|change| change.after.as_ref()));
        }
        all
    }

    fn object_after(&self, changes: &Patch<'_>, id: &ObjectId) -> Option<Object> {
        changes.get(id).map_or_else(|| self.state.get(id), |change| change.after.clone())
    }
}

/// What is assigned to a holder.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Bundle {
    /// The right to act at a place, without which no other assignment applies there (UM-2).
    OwnPlace,
    Set(SetId),
    UserGroup(UserGroupId),
    /// A placed membership. An ordinary one does not include it, because it needs an own place.
    PlacedGroup(UserGroupId),
    Role(RoleId),
    Control(ControlId),
}

/// One bundle at one place. A bundle without places is at the organisation.
#[derive(PartialEq, Eq)]
struct Assignment {
    bundle: Bundle,
    place: Place,
    period: Bounds,
}

impl fmt::Display for Assignment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.bundle {
            Bundle::OwnPlace => f.write_str("own place"),
            Bundle::Set(id) => write!(f, "permission-set:{id}"),
            Bundle::UserGroup(id) | Bundle::PlacedGroup(id) => write!(f, "user-group:{id}"),
            Bundle::Role(id) => write!(f, "role:{id}"),
            Bundle::Control(id) => write!(f, "access-control:{id}"),
        }?;
        if self.place == Place::Org { Ok(()) } else { write!(f, " at {}", self.place) }
    }
}

/// Assignments, indexed for testing whether they include another one.
struct Coverage<'a> {
    now: Tick,
    by_bundle: BTreeMap<&'a Bundle, Vec<(Bounds, PlaceSet<'a>)>>,
}

impl<'a> Coverage<'a> {
    fn new(org: &'a OrgState, assignments: &'a [Assignment], now: Tick) -> Self {
        let mut grouped: BTreeMap<(&Bundle, Bounds), Vec<&Place>> = BTreeMap::new();
        for Assignment { bundle, place, period } in assignments {
            grouped.entry((bundle, *period)).or_default().push(place);
        }

        let mut by_bundle: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for ((bundle, period), places) in grouped {
            by_bundle.entry(bundle).or_default().push((period, PlaceSet::new(org, places)));
        }
        Self { now, by_bundle }
    }

    fn covers(&self, assignment: &Assignment) -> bool {
        let mut held = self.by_bundle.get(&assignment.bundle).into_iter().flatten();
        held.any(|(period, places)| {
            lasts_for(*period, assignment.period, self.now) && places.covers(&assignment.place)
        })
    }

    /// The unexpired assignments among `others` that these do not include.
    fn uncovered<'o>(&self, others: &'o [Assignment]) -> impl Iterator<Item = &'o Assignment> {
        others.iter().filter(|other| has_time_left(other.period, self.now) && !self.covers(other))
    }
}

/// The ID of the attachment that stores a part of a holder's assignments.
fn attachment_id(holder: &ObjectId) -> Option<ObjectId> {
    match holder {
        ObjectId::User(org, _) => Some(AttachmentKind::TemporaryPlaces.id(org, holder)),
        ObjectId::UserGroup(org, _) => Some(AttachmentKind::PermissionSets.id(org, holder)),
        _other => None,
    }
}

/// The ID of the attachment that stores a user's placed memberships.
fn placed_id(holder: &ObjectId) -> Option<ObjectId> {
    let ObjectId::User(org, _) = holder else { return None };
    Some(AttachmentKind::PlacedMemberships.id(org, holder))
}

/// The assignments of one version of a holder and of its attachment.
fn assignments(holder: Option<&Object>, attachment: Option<&Object>) -> Vec<Assignment> {
    let mut all = Vec::new();
    match holder {
        Some(Object::User(user)) => {
            let more = user.more();
            let temporary = stored_places(attachment);
            for place in permanent(&more.places, temporary) {
                add(&mut all, &Bundle::OwnPlace, &[place], Bounds::ALWAYS);
            }
            for entry in temporary {
                add(&mut all, &Bundle::OwnPlace, std::slice::from_ref(&entry.place), entry.bounds);
            }
            for membership in &more.groups {
                add(&mut all, &Bundle::UserGroup(membership.group.clone()), &[], membership.bounds);
            }
            add_sets(&mut all, &more.sets);
            add_roles(&mut all, &more.roles);
        }
        Some(Object::UserGroup(group)) => {
            for grant in group.controls.iter() {
                add(&mut all, &Bundle::Control(grant.control.clone()), &grant.places, grant.bounds);
            }
            add_sets(&mut all, stored_sets(attachment));
        }
        Some(Object::Application(application)) => add_roles(&mut all, &application.roles),
        _other => {}
    }
    all
}

/// A holder or its attachment without some assignments. `None` if an attachment has no others.
/// Access controls stay, because no move or transfer concerns them.
fn without(mut object: Object, ended: &[Assignment]) -> Option<Object> {
    let stays = |bundle: Bundle, place: &Place, period: Bounds| {
        !ended.contains(&Assignment { bundle, place: place.clone(), period })
    };
    let role_stays = |it: &RoleGrant| stays(Bundle::Role(it.role.clone()), &Place::Org, it.bounds);
    let reduce_sets = |sets: &mut Vec<SetGrant>| {
        for SetGrant { set, places, bounds } in sets.iter_mut() {
            places.retain(|place| stays(Bundle::Set(set.clone()), place, *bounds));
        }
        sets.retain(|grant| !grant.places.is_empty());
        sets.sort();
    };

    let mut is_empty = false;
    match &mut object {
        Object::User(user) => {
            let mut more = user.more().clone();
            reduce_sets(&mut more.sets);
            more.roles.retain(role_stays);
            more.groups
                .retain(|it| stays(Bundle::UserGroup(it.group.clone()), &Place::Org, it.bounds));
            *user = Arc::new(user.with_more(more));
        }
        Object::Application(application) => {
            Arc::make_mut(&mut Arc::make_mut(application).roles).retain(role_stays);
        }
        Object::Attachment(attachment) => match &mut Arc::make_mut(attachment).value {
            AttachmentValue::PermissionSets(sets) => {
                reduce_sets(sets);
                is_empty = sets.is_empty();
            }
            AttachmentValue::PlacedMemberships(all) => {
                all.retain(|it| stays(Bundle::PlacedGroup(it.group.clone()), &it.place, it.bounds));
                is_empty = all.is_empty();
            }
            _other => {}
        },
        _other => {}
    }
    (!is_empty).then_some(object)
}

fn add_placed(all: &mut Vec<Assignment>, attachment: Option<&Object>) {
    for ((group, place), periods) in periods_by_key(attachment) {
        for period in periods {
            add(all, &Bundle::PlacedGroup(group.clone()), std::slice::from_ref(place), period);
        }
    }
}

fn add_sets(all: &mut Vec<Assignment>, sets: &[SetGrant]) {
    for grant in sets {
        add(all, &Bundle::Set(grant.set.clone()), &grant.places, grant.bounds);
    }
}

fn add_roles(all: &mut Vec<Assignment>, roles: &[RoleGrant]) {
    for grant in roles {
        add(all, &Bundle::Role(grant.role.clone()), &[], grant.bounds);
    }
}

fn add(all: &mut Vec<Assignment>, bundle: &Bundle, places: &[Place], period: Bounds) {
    let everywhere = places.is_empty().then_some(Place::Org);
    for place in places.iter().cloned().chain(everywhere) {
        all.push(Assignment { bundle: bundle.clone(), place, period });
    }
}
