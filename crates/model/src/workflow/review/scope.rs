//! Finds the rights that an open review covers, and joins them with its stored decisions.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use itertools::Itertools;
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::{LastUse, Note, Review, ReviewedRight, ReviewedUser, RightKey, RightKind, Verdict};
use crate::access_rule::AccessRule;
use crate::bundles::{grants_of_set, rights_of_role};
use crate::condition::Test;
use crate::ids::{ScopeId, UserGroupId, UserId};
use crate::limits::{REVIEW_DETAILS_CHARS_MAX, REVIEW_PLACES_MAX};
use crate::memberships::PlacedMembership;
use crate::moment::moment;
use crate::name::Name;
use crate::object::{User, UserGroup, UserType};
use crate::place::{Bounds, Place};
use crate::scopes::{closure, of_control, wider};
use crate::state::{OrgState, State};
use crate::temporary_places::has_time_left;

/// An open review in one state.
pub struct ReviewScope<'a> {
    state: &'a State,
    org: &'a OrgState,
    review: &'a Review,
    /// The zones and concepts that have a store at the review's place.
    crossing: BTreeSet<Place>,
    /// Many users have the same right, so its content is computed once.
    contents: RefCell<BTreeMap<RightKey, Content>>,
}

/// Where and when a user has a right.
pub(crate) type Assignments = Vec<(Vec<Place>, Bounds)>;

/// What a right is, whoever has it.
#[derive(Clone)]
struct Content {
    name: Arc<str>,
    gives: Arc<str>,
    digest: String,
}

impl<'a> ReviewScope<'a> {
    pub fn new(state: &'a State, org: &'a OrgState, review: &'a Review) -> Self {
        let mut crossing = BTreeSet::new();
        if review.place != Place::Org {
            for store in org.stores_in(&review.place).iter().filter_map(|it| org.stores.get(it)) {
                crossing.extend(org.zones_above(store.zone.as_ref()).cloned().map(Place::Zone));
                let concepts = org.concepts_above(store.concept.as_ref());
                crossing.extend(concepts.cloned().map(Place::Concept));
            }
        }
        Self { state, org, review, crossing, contents: RefCell::default() }
    }

    /// Whether a place lies in the review's place, contains it, or shares a store with it.
    pub fn overlaps(&self, place: &Place) -> bool {
        let own = &self.review.place;
        own.covers(self.org, place) || self.crossing.contains(place) || place.covers(self.org, own)
    }

    /// The user's rights that the review covers, including those that start later.
    pub fn held(&self, user: &User) -> BTreeMap<RightKey, Assignments> {
        let (more, mut held) = (user.more(), BTreeMap::<RightKey, Assignments>::new());
        let mut add = |kind, id: Arc<str>, places: Vec<Place>, bounds: Bounds| {
            if bounds.not_after.is_none_or(|end| self.state.clock < end) {
                held.entry(RightKey { kind, id }).or_default().push((places, bounds));
            }
        };
        // A set outside the user's own places is covered too, since a move can activate it.
        for grant in &more.sets {
            let places: Vec<Place> =
                grant.places.iter().filter(|place| self.overlaps(place)).cloned().collect();
            if !places.is_empty() {
                add(RightKind::PermissionSet, grant.set.clone().into(), places, grant.bounds);
            }
        }
        if let Some(own) = self.own_places(user) {
            for member in &more.groups {
                add(RightKind::UserGroup, member.group.clone().into(), own.to_vec(), member.bounds);
            }
            for grant in &more.roles {
                add(RightKind::Role, grant.role.clone().into(), own.to_vec(), grant.bounds);
            }
            if user.user_type != UserType::Standard {
                let id = user.user_type.to_string().into();
                add(RightKind::UserType, id, own.to_vec(), Bounds::ALWAYS);
            }
        }
        for PlacedMembership { group, place, bounds } in self.placed(&user.id) {
            add(RightKind::UserGroup, group.clone().into(), vec![place.clone()], *bounds);
        }
        held
    }

    /// Whether a right is a membership that the review covers only through placed memberships.
    pub fn covers_only_placed(&self, user: &User, right: &RightKey) -> bool {
        let is_group = |group: &UserGroupId| group.as_str() == &*right.id;
        let covers_ordinary = self.own_places(user).is_some()
            && user.more().groups.iter().any(|membership| is_group(&membership.group));

        right.kind == RightKind::UserGroup
            && !covers_ordinary
            && self.placed(&user.id).iter().any(|membership| is_group(&membership.group))
    }

    /// The user's placed memberships that the review covers: they are reviewed at their place.
    fn placed(&self, user: &UserId) -> Vec<&'a PlacedMembership> {
        let all = self.org.attachments.placed_memberships(user).iter();
        let unexpired = all.filter(|it| has_time_left(it.bounds, self.state.clock));
        unexpired.filter(|membership| self.overlaps(&membership.place)).collect()
    }

    /// The user's own places, if the review covers any.
    fn own_places<'u>(&self, user: &'u User) -> Option<&'u [Place]> {
        let is_owner = user.user_type == UserType::Owner;
        let own = if is_owner { &[Place::Org][..] } else { &user.more().places };

        (self.review.place == Place::Org || own.iter().any(|it| self.overlaps(it))).then_some(own)
    }

    /// The users who may have items, sorted by ID and starting at `first`: the current ones, and
    /// removed ones with a record.
    pub fn users(&self, first: Option<&UserId>) -> impl Iterator<Item = &'a UserId> + use<'a> {
        let stored = self.org.records.reviewed_users(&self.review.id, first).map(|it| &it.user);
        let current = self.org.users.range((first.cloned().map_or(Unbounded, Included), Unbounded));
        current.map(|(id, _)| id).merge(stored).dedup()
    }

    pub fn stored(&self, user: &UserId) -> Option<&'a ReviewedUser> {
        self.org.records.reviewed_user(&self.review.id, user)
    }

    /// A user's items, sorted by key: the held rights, and the stored ones that have gone.
    pub fn items(&self, id: &UserId) -> Vec<ReviewedRight> {
        let stored = self.stored(id).map_or(&[][..], |record| &record.rights);
        let mut stored: BTreeMap<&RightKey, &ReviewedRight> =
            stored.iter().map(|right| (&right.key, right)).collect();
        let held = self.org.users.get(id).map(|user| self.held(user)).unwrap_or_default();
        let mut items = Vec::new();
        for (key, assignments) in held {
            let earlier = stored.remove(&key);
            items.push(joined(self.describe(id, key, &assignments), earlier));
        }
        for gone in stored.into_values() {
            let note = match &gone.decision {
                Some(decision) if decision.verdict == Verdict::Revoked => None,
                Some(decision) => Some(Note::Ended(decision.revision)),
                None => Some(Note::ENDED_UNDECIDED),
            };
            items.push(ReviewedRight { note, ..gone.clone() });
        }
        items.sort_by(|a, b| a.key.cmp(&b.key));
        items
    }

    fn describe(&self, user: &UserId, key: RightKey, assignments: &Assignments) -> ReviewedRight {
        let content = self.content(&key);
        let places: BTreeSet<&Place> = assignments.iter().flat_map(|(places, _)| places).collect();
        let ends: Option<Vec<_>> = assignments.iter().map(|(_, it)| it.not_after).collect();
        let starts_later = |bounds: &Bounds| !bounds.hold(self.state.clock);
        let mut details =
            Vec::from_iter(Some(content.gives.to_string()).filter(|it| !it.is_empty()));
        if assignments.len() > 1 || assignments.iter().any(|(_, bounds)| starts_later(bounds)) {
            details.extend(assignments.iter().map(|(places, bounds)| limited("", places, *bounds)));
        }

        // A placed membership differs from an ordinary one at the same place.
        let mut fingerprint = digest(&(&content.digest, assignments));
        let mut placed = self.placed(user);
        placed.retain(|it| key.kind == RightKind::UserGroup && it.group.as_str() == &*key.id);
        if !placed.is_empty() {
            fingerprint = digest(&(fingerprint, placed));
        }

        ReviewedRight {
            key,
            name: content.name,
            more_places: places.len().saturating_sub(REVIEW_PLACES_MAX) as u64,
            places: places.into_iter().take(REVIEW_PLACES_MAX).cloned().collect(),
            until: ends.and_then(|ends| ends.into_iter().max()),
            details: shortened(&details.join("; ")),
            fingerprint: fingerprint.into(),
            last_use: LastUse::Unknown,
            decision: None,
            note: None,
        }
    }

    fn content(&self, key: &RightKey) -> Content {
        let mut known = self.contents.borrow_mut();
        known.entry(key.clone()).or_insert_with(|| self.read_content(key)).clone()
    }

    fn read_content(&self, key: &RightKey) -> Content {
        let (state, org, id) = (self.state, self.org, &*key.id);
        let plain = |name: Arc<str>, digest: String| Content { name, gives: "".into(), digest };
        match key.kind {
            RightKind::PermissionSet => {
                let grants = id.parse().ok().map(|id| grants_of_set(state, org, &id));
                plain(self.set_name(id), digest(&grants))
            }
            RightKind::UserGroup => match org.user_groups.get(id) {
                Some(group) => self.group_content(group),
                None => plain(key.id.clone(), String::new()),
            },
            RightKind::Role => {
                let rights: Option<Vec<_>> =
                    id.parse().ok().map(|id| rights_of_role(state, org, &id).collect());
                plain(name_or(state.platform.role(id).map(|role| &role.name), id), digest(&rights))
            }
            RightKind::UserType => plain(key.id.clone(), String::new()),
        }
    }

    fn group_content(&self, group: &UserGroup) -> Content {
        let (state, org) = (self.state, self.org);
        let sets = org.attachments.group_sets(&group.id);
        let mut gives = Vec::new();
        for grant in sets {
            gives.push(limited(&self.set_name(grant.set.as_str()), &grant.places, grant.bounds));
        }
        for grant in group.controls.iter() {
            let id = grant.control.as_str();
            let custom = org.controls.get(id).map(|control| &control.name);
            let name = name_or(custom.or(state.platform.control(id).map(|it| &it.name)), id);
            gives.push(limited(&name, &grant.places, grant.bounds));
        }
        let permissions: Vec<_> =
            sets.iter().map(|it| grants_of_set(state, org, &it.set)).collect();
        let scopes: Vec<_> =
            group.controls.iter().map(|it| of_control(&state.platform, org, &it.control)).collect();
        let mut content = digest(&(sets, permissions, group.controls.as_slice(), &scopes));

        // Each of the following enters only if present, so that stored fingerprints stay valid.
        let limits = self.limits(scopes.iter().flatten().flat_map(|listed| listed.iter()));
        if !limits.is_empty() {
            content = digest(&(content, &limits));
            gives.extend(limits);
        }
        for rule in org.rules.of_group(&group.id) {
            content = digest(&(content, &rule.terms));
            if has_time_left(rule.terms.bounds, state.clock) {
                gives.push(describe_rule(org, rule));
            }
        }
        for target in org.attachments.may_assign(&group.id) {
            content = digest(&(content, target));
            let name = name_or(org.user_groups.get(target).map(|it| &it.name), target.as_str());
            gives.push(format!("the right to assign {name}"));
        }

        let gives = if gives.is_empty() { "nothing".to_owned() } else { gives.join("; ") };
        Content {
            name: group.name.as_str().into(),
            gives: shortened(&format!("gives {gives}")),
            digest: content,
        }
    }

    /// Describes the rows that some scopes give in the action tables that have conditions.
    fn limits<'s>(&self, listed: impl Iterator<Item = &'s ScopeId>) -> Vec<String> {
        let (platform, org) = (&self.state.platform, self.org);
        let held = closure(platform, org, listed);
        let is_held = |scope| {
            wider(platform, org, scope).iter().chain([scope]).any(|it| held.contains_key(it))
        };
        let mut all = Vec::new();
        for (entity, table) in org.tables().filter(|(_, table)| table.is_additive()) {
            for row in table.rows.iter().filter(|row| row.scopes.iter().any(is_held)) {
                // The text enters the digest, so it must be the stored one.
                let tests: Vec<String> = row.require.iter().map(Test::stored_text).collect();
                let joint = if row.require.is_empty() { "" } else { " if " };
                all.push(format!("{} {entity}{joint}{}", row.action, tests.join(" and ")));
            }
        }
        all
    }

    fn set_name(&self, id: &str) -> Arc<str> {
        let custom = self.org.sets.get(id).map(|set| &set.name);
        name_or(custom.or(self.state.platform.set(id).map(|set| &set.name)), id)
    }
}

/// Joins a held right with its stored item. A decision counts only for the right as it was then.
fn joined(held: ReviewedRight, stored: Option<&ReviewedRight>) -> ReviewedRight {
    let Some(stored) = stored else { return held };
    let is_same = stored.fingerprint == held.fingerprint;
    let Some(decision) = &stored.decision else {
        let last_use = if is_same { stored.last_use } else { LastUse::Unknown };
        let note = stored.note.filter(|note| *note != Note::ENDED_UNDECIDED);
        return ReviewedRight { last_use, note, ..held };
    };
    let note = match decision.verdict {
        Verdict::Confirmed if is_same => return ReviewedRight { note: None, ..stored.clone() },
        Verdict::Confirmed => Note::Changed(decision.revision),
        Verdict::Revoked => Note::Restored(decision.revision),
    };
    ReviewedRight { note: Some(note), ..held }
}

fn name_or(name: Option<&Name>, id: &str) -> Arc<str> {
    name.map_or(id, Name::as_str).into()
}

/// Describes an assignment, as in `Desk at zone:north until 2027-01-01T00:00:00Z`.
fn limited(name: &str, places: &[Place], bounds: Bounds) -> String {
    let mut words = vec![name.to_owned()];
    if !places.is_empty() {
        words
            .push(format!("at {}", Vec::from_iter(places.iter().map(Place::to_string)).join(", ")));
    }
    words.extend(bounds.not_before.map(|from| format!("from {}", moment(from))));
    words.extend(bounds.not_after.map(|until| format!("until {}", moment(until))));
    words.join(" ").trim_start().to_owned()
}

fn describe_rule(org: &OrgState, AccessRule { id, terms, .. }: &AccessRule) -> String {
    let mut words = vec![limited(&terms.allow.to_string(), &terms.at, terms.bounds)];
    if !terms.except.is_empty() {
        words.push(limited("except", &terms.except, Bounds::ALWAYS));
    }
    if !terms.tests.is_empty() {
        words.push(format!("if {}", terms.tests.iter().map(|it| it.stored_text()).join(" and ")));
    }

    format!("{} (rule {})", words.join(" "), org.written_id(id))
}

fn shortened(text: &str) -> Arc<str> {
    if text.chars().count() <= REVIEW_DETAILS_CHARS_MAX {
        return text.into();
    }
    text.chars().take(REVIEW_DETAILS_CHARS_MAX - 1).chain(['…']).collect::<String>().into()
}

/// A hash of a value's JSON form. Fingerprints are stored, so it must never change.
fn digest(value: &impl Serialize) -> String {
    let json = serde_json::to_vec(value).expect("all map keys are strings");
    let hash = Sha256::digest(json);
    let start = hash.iter().take(16).fold(0, |all, byte| all << 8 | u128::from(*byte));
    format!("{start:032x}")
}
