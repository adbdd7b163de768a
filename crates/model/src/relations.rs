//! Relations between objects, such as a user's membership of a group. Only the holder stores a
//! relation, so the history of its target has to be derived from the changes to its holders.

use std::collections::BTreeSet;

use crate::ids::{ObjectId, OrgCode, Revision};
use crate::object::{AttachmentKind, AttachmentValue, Delta, Object, RoleGrant, SetGrant};
use crate::place::{Bounds, Place};

/// The objects whose relations a change adds, removes or alters.
///
/// Nodes index the audit log by the result. If it changes for an existing kind of change, raise the
/// version of that index.
pub fn related_objects(change: &Delta) -> BTreeSet<ObjectId> {
    let [before, after] = sides(change);
    before.symmetric_difference(&after).map(|relation| relation.target.clone()).collect()
}

/// Whether a change is to the permission sets that a user group gives to its members.
pub fn changes_group_sets(change: &Delta) -> bool {
    matches!(change.attachment_key(), Some((AttachmentKind::PermissionSets, _)))
}

/// A reference from its holder to another object, at one place.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Relation {
    pub target: ObjectId,
    pub place: Option<Place>,
    pub terms: Terms,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Terms {
    pub bounds: Bounds,
    /// Whether an access group leaves its stores open, or a till is suspended.
    pub is_inactive: bool,
    /// Whether an access group is only on trial.
    pub is_trial: bool,
    /// The version of a rule or of opening hours, every edit of which concerns its target.
    pub version: Option<Revision>,
}

impl Relation {
    fn to(target: ObjectId) -> Self {
        Self { target, place: None, terms: Terms::default() }
    }

    fn within(mut self, bounds: Bounds) -> Self {
        self.terms.bounds = bounds;
        self
    }

    fn inactive_if(mut self, is_inactive: bool) -> Self {
        self.terms.is_inactive = is_inactive;
        self
    }

    fn on_trial(mut self) -> Self {
        self.terms.is_trial = true;
        self
    }

    fn with_version(mut self, version: Revision) -> Self {
        self.terms.version = Some(version);
        self
    }

    /// One relation for each place, or this one if there are none.
    fn at(self, places: &[Place]) -> Vec<Self> {
        if places.is_empty() {
            return vec![self];
        }
        places.iter().map(|place| Self { place: Some(place.clone()), ..self.clone() }).collect()
    }
}

/// The holder's relations before and after a change.
pub fn sides(change: &Delta) -> [BTreeSet<Relation>; 2] {
    [&change.before, &change.after].map(|side| side.iter().flat_map(relations_of).collect())
}

pub fn relations_of(object: &Object) -> Vec<Relation> {
    let Some(org) = object.org() else { return Vec::new() };
    let access_group = |id| Relation::to(ObjectId::Group(org.clone(), id));
    let zone = |code| Relation::to(ObjectId::Zone(org.clone(), code));
    let concept = |code| Relation::to(ObjectId::Concept(org.clone(), code));
    let mut all = Vec::new();
    match object {
        Object::User(user) => {
            let more = user.more();
            all.extend(more.groups.iter().map(|of| {
                Relation::to(ObjectId::UserGroup(org.clone(), of.group.clone())).within(of.bounds)
            }));
            all.extend(sets(org, &more.sets));
            all.extend(roles(org, &more.roles));
        }
        Object::UserGroup(group) => {
            for grant in group.controls.iter() {
                let control = ObjectId::Control(org.clone(), grant.control.clone());
                all.extend(Relation::to(control).within(grant.bounds).at(&grant.places));
            }
        }
        Object::Application(application) => {
            all.extend(roles(org, &application.roles));
            all.extend(application.group.clone().map(access_group));
        }
        Object::Org(record) => {
            let default = record.default_group.clone().map(access_group);
            all.extend(default.map(|it| it.inactive_if(record.default_observe)));
            all.extend(record.default_trial.clone().map(access_group).map(Relation::on_trial));
        }
        Object::Store(store) => {
            let allocated = store.group.clone().map(access_group);
            all.extend(allocated.map(|it| it.inactive_if(store.observe)));
            all.extend(store.trial.clone().map(access_group).map(Relation::on_trial));
            all.extend(store.zone.clone().map(zone));
            all.extend(store.concept.clone().map(concept));
        }
        Object::Zone(record) => all.extend(record.parent.clone().map(zone)),
        Object::Concept(record) => all.extend(record.parent.clone().map(concept)),
        Object::Till(till) => {
            let store = ObjectId::Store(org.clone(), till.store.clone());
            all.push(Relation::to(store).inactive_if(!till.active));
        }
        Object::Rule(rule) => {
            let group = Relation::to(ObjectId::UserGroup(org.clone(), rule.terms.group.clone()));
            all.push(group.within(rule.terms.bounds).with_version(rule.meta.revision));
        }
        Object::Hours(hours) => {
            all.push(Relation::to(hours.place.id(org)).with_version(hours.meta.revision));
        }
        Object::Attachment(attachment) => all.extend(attached(org, &attachment.value)),
        _other => {}
    }
    all
}

fn attached(org: &OrgCode, value: &AttachmentValue) -> Vec<Relation> {
    let user_group = |id| Relation::to(ObjectId::UserGroup(org.clone(), id));
    match value {
        AttachmentValue::PermissionSets(grants) => sets(org, grants),
        AttachmentValue::MayAssign(groups) => groups.iter().cloned().map(user_group).collect(),
        AttachmentValue::PlacedMemberships(memberships) => memberships
            .iter()
            .map(|membership| Relation {
                place: Some(membership.place.clone()),
                ..user_group(membership.group.clone()).within(membership.bounds)
            })
            .collect(),
        _other => Vec::new(),
    }
}

fn sets(org: &OrgCode, grants: &[SetGrant]) -> Vec<Relation> {
    let of_grant = |grant: &SetGrant| {
        let set = ObjectId::Set(org.clone(), grant.set.clone());
        Relation::to(set).within(grant.bounds).at(&grant.places)
    };
    grants.iter().flat_map(of_grant).collect()
}

fn roles(org: &OrgCode, grants: &[RoleGrant]) -> Vec<Relation> {
    let of_grant = |grant: &RoleGrant| {
        Relation::to(ObjectId::Role(org.clone(), grant.role.clone())).within(grant.bounds)
    };
    grants.iter().map(of_grant).collect()
}
