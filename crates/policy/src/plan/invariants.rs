//! The rules that every org must obey, whatever changed it: a command, an undo, a policy file, an
//! import or an approved proposal. Commands create objects; `check` then examines the objects after
//! the plan.
//!
//! Existing data may stay even if it couldn't be created any more: a name that the present rules
//! refuse, a scope that the catalogue has dropped, a place that was removed. So each validation
//! compares an object with its earlier version.

use std::collections::BTreeSet;

use super::{
    administrative_groups, applications, attachments, catalogue, controls, directories, exclusions,
    followers, group_sets, groups, hours, issuers, modules, names, placed_memberships, proposals,
    removals, roles, routes, rows, rules, scopes, sets, user_groups, users,
};
use crate::limits::PLACES_REWRITTEN_MAX;
use crate::model::ids::*;
use crate::model::name::check_text;
use crate::model::not_found;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::Place;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Grants, Stored};
use crate::model::version::ClusterVersion;

/// An org before and after a plan.
#[derive(Clone, Copy)]
pub(super) struct Transition<'a> {
    /// The state that the plan leaves.
    pub(super) after: &'a State,
    /// The org before.
    pub(super) old: &'a OrgState,
    /// The org after.
    pub(super) new: &'a OrgState,
}

/// Counts the places and user groups that both sides of some changes refer to. These make up most
/// of the size of a large change.
pub(super) fn places_rewritten(changes: &[Delta]) -> usize {
    let objects = changes.iter().flat_map(|change| change.before.iter().chain(&change.after));
    let named = |object: &Stored| match object {
        Stored::User(user) => user.more().places_named() + user.more().groups.len(),
        Stored::UserGroup(group) => group.places_named(),
        Stored::Attachment(attachment) => attachment.grants().places_named(),
        Stored::Rule(rule) => rule.terms.at.len() + rule.terms.except.len(),
        _names_none => 0,
    };
    objects.map(named).sum()
}

/// Rejects a plan if the state after it would break a rule.
pub(super) fn check(before: &State, after: &State, changes: &[Delta]) -> Result<(), Rejection> {
    // The platform's catalogue renews the built-in groups of every org, and was checked as a whole.
    if changes.iter().any(|change| matches!(change.after, Some(Stored::Platform(_)))) {
        return Ok(());
    }
    let places = places_rewritten(changes);
    if places > PLACES_REWRITTEN_MAX {
        let message = format!(
            "the affected users and user groups refer to {places} places and user groups in \
             total, but the maximum is {PLACES_REWRITTEN_MAX}: change fewer at once"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    let orgs: BTreeSet<&OrgCode> = changes.iter().filter_map(Delta::org).collect();
    for org in orgs {
        // A new org is created by one command, which makes it valid.
        let (Some(old), Some(new)) = (before.orgs.get(org), after.orgs.get(org)) else { continue };
        Transition { after, old, new }.check(changes)?;
    }
    names::check(after, changes)
}

/// Returns the object for which [`check`] has rejected a plan, if the rejection is about one.
pub(super) fn rejected_object(
    before: &State,
    after: &State,
    changes: &[Delta],
    rejection: &Rejection,
) -> Option<ObjectId> {
    let transition = Transition::of_changes(before, after, changes)?;
    let cause = changes.iter().find(|it| transition.check_alone(it).as_ref() == Err(rejection))?;
    cause.id().map(ObjectId::subject)
}

/// Whether a change calls for the search for an active owner, which reads every user.
fn may_lose_owner(state: &State, change: &Delta) -> bool {
    if state.cluster_version < ClusterVersion::V2 {
        return matches!(change.id(), Some(ObjectId::User(..)));
    }
    matches!(&change.before, Some(Stored::User(user)) if user.user_type == UserType::Owner)
}

/// Whether a change can add to the scopes and rules that the members of user groups hold in total.
fn may_add_to_members(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Stored::User(old)), Some(Stored::User(new))) => {
            let had = &old.more().groups;
            let mut groups = new.more().groups.iter();
            groups.any(|new| had.binary_search_by(|had| had.group.cmp(&new.group)).is_err())
        }
        (None, Some(Stored::User(user))) => !user.more().groups.is_empty(),
        (Some(Stored::Control(old)), Some(Stored::Control(new))) => old.scopes != new.scopes,
        (Some(Stored::UserGroup(old)), Some(Stored::UserGroup(new))) => {
            old.controls != new.controls
        }
        (None, Some(Stored::UserGroup(group))) => !group.controls.is_empty(),
        (_, Some(Stored::Rule(_))) => true,
        (_, Some(other)) => matches!(other.attached_grants(), Grants::PlacedMemberships(..)),
        (_, None) => false,
    }
}

impl<'a> Transition<'a> {
    /// The first organisation that some changes concern, unless they create it.
    pub(super) fn of_changes(
        before: &'a State,
        after: &'a State,
        changes: &[Delta],
    ) -> Option<Self> {
        let org = changes.iter().find_map(Delta::org)?;
        Some(Self { after, old: before.orgs.get(org)?, new: after.orgs.get(org)? })
    }

    fn check(self, changes: &[Delta]) -> Result<(), Rejection> {
        let retires = |change: &Delta| {
            matches!(
                (&change.before, &change.after),
                (_, Some(Stored::Tombstone(_))) | (Some(Stored::Tombstone(_)), None)
            )
        };
        // An id is retired when its object is removed, and restored together with it.
        let retiring = if changes.iter().any(retires) { changes } else { &[] };
        let ids = |is_one: fn(&Delta) -> bool| -> BTreeSet<String> {
            retiring
                .iter()
                .filter(|change| is_one(change))
                .filter_map(Delta::id)
                .map(|id| id.to_string())
                .collect()
        };
        let (gone, come) =
            (ids(|change| change.after.is_none()), ids(|change| change.before.is_none()));
        let erases = retiring.iter().any(Delta::marks_erasure);
        let mut trees = false;
        let mut owners = false;
        for change in changes {
            match (&change.before, &change.after) {
                // Only their own mutations make these: undos and policy files refuse them.
                _ if change.marks_erasure() || change.changes_record() => {}
                (_, Some(Stored::Attachment(attachment))) => {
                    attachments::validate(self, attachment)?
                }
                // An erasure retires a hash of the ID.
                (None, Some(Stored::Tombstone(_))) if erases => {}
                (_, Some(Stored::Tombstone(retired))) if !gone.contains(&*retired.what) => {
                    return Err(Rejection::new(
                        RejectionCode::NotUndoable,
                        format!(
                            "ID `{}` can be retired only when its object is removed",
                            retired.what
                        ),
                    ));
                }
                (Some(Stored::Tombstone(retired)), None) if !come.contains(&*retired.what) => {
                    let message = format!(
                        "ID `{}` is permanently retired: its object cannot be restored",
                        retired.what
                    );
                    return Err(Rejection::new(RejectionCode::IdRetired, message));
                }
                (before, Some(object)) => {
                    self.written(before.as_ref(), object)?;
                    trees |= matches!(object, Stored::Zone(_) | Stored::Concept(_));
                    owners |= may_lose_owner(self.after, change);
                }
                (Some(object), None) => {
                    owners |= may_lose_owner(self.after, change);
                    self.absence(object)?;
                }
                (None, None) => {}
            }
        }
        if trees {
            rows::validate_trees(self.new)?;
        }
        if changes.iter().any(may_add_to_members) {
            user_groups::check_member_count(self)?;
            rules::check_member_count(self)?;
        }
        group_sets::check(self, changes)?;
        administrative_groups::check(self, changes)?;
        placed_memberships::check(self, changes)?;
        rules::check(self, changes)?;
        scopes::validate_use(self, changes)?;
        exclusions::validate(self, changes)?;
        modules::validate(self)?;
        let gone = changes
            .iter()
            .filter(|change| change.after.is_none())
            .filter_map(|change| change.before.as_ref());
        let (mut places, mut left) = (BTreeSet::new(), BTreeSet::new());
        for object in gone {
            match object {
                Stored::Zone(zone) => _ = places.insert(Place::Zone(zone.code.clone())),
                Stored::Concept(concept) => _ = places.insert(Place::Concept(concept.code.clone())),
                Stored::Store(store) => _ = places.insert(Place::Store(store.code.clone())),
                Stored::User(user) => _ = left.insert(&user.id),
                _ => {}
            }
        }
        removals::unnamed(self.new, &places)?;
        directories::check(self, changes, &places)?;
        followers::check(self, changes, &places)?;
        users::shut_out(self.after, &self.new.org.org, &left)?;
        groups::is_allocatable(self.new, self.new.org.default_group.as_ref())?;
        if owners { users::has_owner(self.new) } else { Ok(()) }
    }

    /// Applies the rules that concern the object of one change.
    fn check_alone(self, change: &Delta) -> Result<(), Rejection> {
        match (&change.before, &change.after) {
            (_, Some(Stored::Attachment(attachment))) => attachments::validate(self, attachment),
            (_, Some(Stored::Org(org))) => {
                groups::is_allocatable(self.new, org.default_group.as_ref())
            }
            (before, Some(object)) => {
                self.written(before.as_ref(), object)?;
                rules::check_types(self.new, std::slice::from_ref(change))?;
                names::check(self.after, std::slice::from_ref(change))
            }
            (Some(object), None) => self.absence(object),
            (None, None) => Ok(()),
        }
    }

    /// Checks an object that is created or changed.
    fn written(self, before: Option<&Stored>, object: &Stored) -> Result<(), Rejection> {
        if before.is_none() {
            removals::not_retired(self.new, &object.id())?;
            names::check_new(self.old, &self.after.platform, object)?;
        }
        self.object(object)?;
        attachments::check_identifiers(self.new, object)
    }

    fn object(self, object: &Stored) -> Result<(), Rejection> {
        let text = |what: &str, text: &str| {
            check_text(text).map_err(|why| {
                Rejection::new(RejectionCode::TextInvalid, format!("invalid {what}: {why}"))
            })
        };
        match object {
            Stored::Store(store) => {
                if let Some(zone) =
                    store.zone.as_ref().filter(|zone| !self.new.zones.contains_key(*zone))
                {
                    return Err(not_found::place(&Place::Zone(zone.clone())));
                }
                if let Some(concept) = store
                    .concept
                    .as_ref()
                    .filter(|concept| !self.new.concepts.contains_key(*concept))
                {
                    return Err(not_found::place(&Place::Concept(concept.clone())));
                }
                groups::is_allocatable(self.new, store.group.as_ref())?;
                rows::validate_details(store)
            }
            Stored::Till(till) if !self.new.stores.contains_key(&till.store) => {
                Err(not_found::store(&till.store))
            }
            Stored::Group(group) => {
                text("description", &group.description).and_then(|()| groups::validate(self, group))
            }
            Stored::Resource(resource) => text("description", &resource.description),
            Stored::Endpoint(endpoint) => {
                if let Some(resource) = endpoint
                    .resource
                    .as_ref()
                    .filter(|resource| !self.new.resources.contains_key(*resource))
                {
                    return Err(catalogue::resource_unknown(std::iter::once(resource)));
                }
                routes::validate(self, endpoint)
            }
            Stored::Scope(scope) => {
                text("description", &scope.description).and_then(|()| scopes::validate(self, scope))
            }
            Stored::Entity(entity) => scopes::validate_entity(self, entity),
            Stored::Control(control) => text("description", &control.description)
                .and_then(|()| controls::validate(self, control)),
            Stored::UserGroup(group) => text("description", &group.description)
                .and_then(|()| user_groups::validate(self, group)),
            Stored::User(user) => users::validate(self, user),
            Stored::Rule(rule) => rules::validate(self, rule),
            Stored::Hours(entry) => hours::validate(self, entry),
            Stored::Set(set) => {
                text("description", &set.description).and_then(|()| sets::validate(self, set))
            }
            Stored::Role(role) => {
                text("description", &role.description).and_then(|()| roles::validate(self, role))
            }
            Stored::Application(application) => {
                text("source", application.source.as_deref().unwrap_or_default())
                    .and_then(|()| applications::validate(self, application))
            }
            Stored::Settings(settings) => {
                text("contact", settings.contact.as_deref().unwrap_or_default())?;
                issuers::validate(self, settings)?;
                if settings.approval_required && !self.old.approval_required() {
                    proposals::check_two_approvers(self.after, self.new)
                } else {
                    Ok(())
                }
            }
            Stored::Org(_)
            | Stored::Zone(_)
            | Stored::Concept(_)
            | Stored::Till(_)
            | Stored::Tombstone(_)
            | Stored::Attachment(_)
            | Stored::Record(_)
            | Stored::Erasure(_)
            | Stored::AuditRetention(_)
            | Stored::Cluster(_)
            | Stored::Override(_)
            | Stored::Platform(_)
            | Stored::Clock(_)
            | Stored::Proposal(_)
            | Stored::Credential(_) => Ok(()),
        }
    }

    /// Checks that nothing refers to a removed object.
    fn absence(self, object: &Stored) -> Result<(), Rejection> {
        let new = self.new;
        match object {
            Stored::Zone(o) => removals::zone_unused(new, &o.code),
            Stored::Concept(o) => removals::concept_unused(new, &o.code),
            Stored::Store(o) => removals::store_unused(new, &o.code),
            Stored::Resource(o) => removals::resource_unused(new, &o.id),
            Stored::Group(o) => groups::removable(new, o),
            Stored::Set(o) => sets::unassigned(new, o),
            Stored::Control(o) => controls::unassigned(new, &o.id),
            Stored::UserGroup(o) => user_groups::unused(new, &o.id),
            Stored::Role(o) => roles::unassigned(new, &o.id),
            Stored::Application(o) => applications::unkeyed(self.after, new, &o.id),
            Stored::Tombstone(_) | Stored::Attachment(_) | Stored::Record(_) | Stored::Erasure(_) | Stored::Till(_)
            | Stored::AuditRetention(_)
            | Stored::Endpoint(_)
            | Stored::Rule(_)
            | Stored::Hours(_)
            // All at once.
            | Stored::User(_)
            | Stored::Scope(_)
            | Stored::Entity(_)
            | Stored::Org(_)
            | Stored::Cluster(_)
            | Stored::Override(_)
            | Stored::Settings(_)
            | Stored::Platform(_)
            | Stored::Clock(_)
            | Stored::Proposal(_)
            | Stored::Credential(_) => Ok(()),
        }
    }
}
