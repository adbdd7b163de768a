//! Temporary places: own places that a user has only for the duration of an assignment (UM-29).
//!
//! Decisions read `UserMore::places`, which has no time limits. A temporary place is therefore
//! stored there while it is in force, and an attachment of the user records its period. A place
//! that the attachment lists is never permanent. [`settled`] keeps the two consistent.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::command::{Assign, Command, Reference, Verb};
use crate::ids::{ObjectId, OrgCode, RoleId, SetId, Tick, UserGroupId, UserId};
use crate::object::{
    Attachment, AttachmentKind, AttachmentValue, Delta, Grants, Meta, Object, User, UserMore,
};
use crate::place::{Bounds, Place};
use crate::scopes::tighter;
use crate::state::{OrgState, State};

/// The warning that a permission set lies outside its user's own places, which a [`Widening`] would
/// remedy. Warnings have no codes on the wire, so clients of every release recognise this one by
/// its two fixed parts, which must never change.
pub struct OutsideOwnPlaces<'a> {
    pub user: &'a UserId,
    pub places: String,
    /// Whether the user has the places for a part of the assignment's period.
    pub is_partial: bool,
}

impl OutsideOwnPlaces<'_> {
    const SUBJECT: &'static str = "the assignment gives";
    const ENDING: &'static str = "outside their own places";
}

impl fmt::Display for OutsideOwnPlaces<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { user, places, is_partial } = self;
        let (when, then) =
            if *is_partial { ("for part of its period, ", "then ") } else { ("", "") };
        write!(
            f,
            "{when}{} `user:{user}` no access at {places}, which is {then}{}",
            Self::SUBJECT,
            Self::ENDING
        )
    }
}

/// Whether a warning says that a permission set lies outside its user's own places.
pub fn suggests_widening(warning: &str) -> bool {
    warning.contains(OutsideOwnPlaces::SUBJECT) && warning.ends_with(OutsideOwnPlaces::ENDING)
}

/// A place that one assignment adds to a user's own places. The JSON form is stored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct TemporaryPlace {
    pub place: Place,
    pub source: PlaceSource,
    /// The period, which lies within that of the assignment.
    pub bounds: Bounds,
}

/// The assignment that a temporary place belongs to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlaceSource {
    /// The user's own assignment of a permission set at that place.
    Set(SetId),
    /// The membership of a user group.
    UserGroup(UserGroupId),
    Role(RoleId),
}

/// An assignment that also adds places to its users' own, for as long as it lasts. A proposal
/// stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Widening {
    /// Assigns permission sets, and adds their places.
    Sets {
        user: UserId,
        sets: Vec<Assign>,
    },
    Roles {
        user: UserId,
        roles: Vec<Assign>,
        places: Vec<Place>,
    },
    Members {
        group: Reference,
        users: Vec<UserId>,
        bounds: Bounds,
        places: Vec<Place>,
    },
}

impl Widening {
    /// The command that makes the same assignment, but adds no places.
    pub fn assignment(&self, org: &OrgCode) -> Command {
        let (org, verb) = (org.clone(), Verb::Add);
        match self.clone() {
            Self::Sets { user, sets } => {
                Command::AssignSets { org, user, verb, sets, permissions: Vec::new() }
            }
            Self::Roles { user, roles, .. } => Command::AssignUserRoles { org, user, verb, roles },
            Self::Members { group, users, bounds, .. } => {
                Command::AssignMembers { org, group, verb, users, bounds, applications: Vec::new() }
            }
        }
    }

    /// The places to add, sorted.
    pub fn places(&self) -> Vec<Place> {
        let all: BTreeSet<&Place> = match self {
            Self::Sets { sets, .. } => sets.iter().flat_map(|set| &set.places).collect(),
            Self::Roles { places, .. } | Self::Members { places, .. } => places.iter().collect(),
        };
        all.into_iter().cloned().collect()
    }

    pub fn users(&self) -> &[UserId] {
        match self {
            Self::Sets { user, .. } | Self::Roles { user, .. } => std::slice::from_ref(user),
            Self::Members { users, .. } => users,
        }
    }

    /// See [`Command::name`].
    pub fn name(&self) -> &'static str {
        match self {
            Self::Sets { .. } => "user sets",
            Self::Roles { .. } => "user roles",
            Self::Members { .. } => "user-group members",
        }
    }
}

impl PlaceSource {
    /// The periods for which a user has this assignment at a place.
    pub fn periods(&self, user: &UserMore, place: &Place) -> Vec<Bounds> {
        match self {
            Self::Set(set) => {
                let grants = user.sets.iter().filter(|grant| grant.set == *set);
                let there = grants.filter(|grant| grant.places.binary_search(place).is_ok());
                there.map(|grant| grant.bounds).collect()
            }
            Self::UserGroup(group) => {
                user.groups.iter().filter(|it| it.group == *group).map(|it| it.bounds).collect()
            }
            Self::Role(role) => {
                user.roles.iter().filter(|it| it.role == *role).map(|it| it.bounds).collect()
            }
        }
    }
}

impl fmt::Display for PlaceSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set(id) => write!(f, "permission-set:{id}"),
            Self::UserGroup(id) => write!(f, "user-group:{id}"),
            Self::Role(id) => write!(f, "role:{id}"),
        }
    }
}

impl OrgState {
    /// A user's temporary places, sorted, including those that start later.
    pub fn temporary_places(&self, user: &UserId) -> &[TemporaryPlace] {
        let target = ObjectId::User(self.org.org.clone(), user.clone());
        match self.attachments.get(&target, AttachmentKind::TemporaryPlaces) {
            Some(Attachment { value: AttachmentValue::TemporaryPlaces(all), .. }) => all,
            _none => &[],
        }
    }

    /// A user's own places without the temporary ones.
    pub fn permanent_places(&self, user: &User) -> Vec<Place> {
        permanent(&user.more().places, self.temporary_places(&user.id))
    }
}

/// Removes the temporary places from a user's own places.
pub fn permanent(places: &[Place], temporary: &[TemporaryPlace]) -> Vec<Place> {
    let temporary: BTreeSet<&Place> = temporary.iter().map(|it| &it.place).collect();
    places.iter().filter(|place| !temporary.contains(place)).cloned().collect()
}

/// Returns a user and their temporary places as they must be at `clock`. Each temporary place is
/// limited to the period of its assignment, and is dropped if nothing of that remains. The user
/// has the permanent places, and the temporary ones that are in force.
pub fn settled(
    user: &User,
    temporary: &[TemporaryPlace],
    clock: Tick,
) -> (User, Vec<TemporaryPlace>) {
    let mut more = user.more().clone();
    let mut remaining = BTreeSet::<TemporaryPlace>::new();
    for entry in temporary {
        let periods = entry.source.periods(&more, &entry.place).into_iter();
        let mut periods: Vec<Bounds> = periods.map(|it| tighter(it, entry.bounds)).collect();
        if periods.contains(&entry.bounds) {
            periods = vec![entry.bounds];
        }
        periods.retain(|period| has_time_left(*period, clock));
        remaining
            .extend(periods.into_iter().map(|bounds| TemporaryPlace { bounds, ..entry.clone() }));
    }
    let in_force = remaining.iter().filter(|it| it.bounds.hold(clock)).map(|it| it.place.clone());
    let places: BTreeSet<Place> =
        permanent(&more.places, temporary).into_iter().chain(in_force).collect();
    more.places = places.into_iter().collect();
    (user.with_more(more), remaining.into_iter().collect())
}

impl State {
    /// The state at a later time, if nothing changes until then. Only the users among `subjects`
    /// have the temporary places of that time.
    pub fn projected(&self, clock: Tick, subjects: impl IntoIterator<Item = ObjectId>) -> Self {
        let mut later = Self { clock, ..self.clone() };
        for subject in subjects {
            let ObjectId::User(code, id) = subject else { continue };
            let Some(org) = self.orgs.get(&code) else { continue };
            let had = org.temporary_places(&id);
            let Some(user) = org.users.get(&id).filter(|_| !had.is_empty()) else { continue };
            let (user, temporary) = settled(user, had, clock);
            let (before, after) = (
                self.get(&attachment_id(&code, &id)),
                to_stored(&user, temporary, Meta::default()),
            );
            later.apply(&Delta { before, after });
            later.put(&Object::User(user.into()));
        }
        later
    }
}

/// Whether a period includes `clock` or a later moment.
pub fn has_time_left(period: Bounds, clock: Tick) -> bool {
    period.hold(period.not_before.map_or(clock, |start| start.max(clock)))
}

/// Whether `outer` includes all of `period` from `clock` on.
pub fn lasts_for(outer: Bounds, period: Bounds, clock: Tick) -> bool {
    let rest = tighter(period, Bounds { not_before: Some(clock), not_after: None });
    tighter(outer, rest) == rest
}

/// The ID under which a user's temporary places are stored.
pub fn attachment_id(org: &OrgCode, user: &UserId) -> ObjectId {
    AttachmentKind::TemporaryPlaces.id(org, &ObjectId::User(org.clone(), user.clone()))
}

/// The object that stores a user's temporary places; `None` if there are none.
pub fn to_stored(user: &User, temporary: Vec<TemporaryPlace>, meta: Meta) -> Option<Object> {
    if temporary.is_empty() {
        return None;
    }
    let target = ObjectId::User(user.org.clone(), user.id.clone());
    let value = AttachmentValue::TemporaryPlaces(temporary);
    Some(Attachment { org: user.org.clone(), target, value, meta }.into())
}

/// The user whose temporary places a stored object holds, if it is such an attachment.
pub fn user_of(object: &Object) -> Option<UserId> {
    let Grants::TemporaryPlaces(user, _) = object.attached_grants() else { return None };
    Some(user.clone())
}

/// The temporary places in a stored object. Empty unless it is a user's attachment of them.
pub fn stored_places(object: Option<&Object>) -> &[TemporaryPlace] {
    match object.map(Object::attached_grants) {
        Some(Grants::TemporaryPlaces(_, all)) => all,
        _other => &[],
    }
}

/// A version of a user without the temporary places that the same version of their attachment has.
pub fn without_temporary(user: &User, attachment: Option<&Object>) -> User {
    let places = permanent(&user.more().places, stored_places(attachment));
    user.with_more(UserMore { places, ..user.more().clone() })
}
