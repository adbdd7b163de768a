//! The rules that every org must obey, whatever changed it: a command, an undo, a policy file, an
//! import or an approved proposal. Commands create objects; `check` then examines the objects after
//! the plan.
//!
//! Existing data may stay even if it couldn't be created any more: a name that the present rules
//! refuse, a scope that the catalogue has dropped, a place that was removed. So each validation
//! compares an object with its earlier version.

use std::collections::BTreeSet;

use bailiwick_model::ids::*;
use bailiwick_model::limits::PLACES_REWRITTEN_MAX;
use bailiwick_model::name::check_text;
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::access::{catalogue, controls, groups, hours, routes, rules, scopes};
use super::identity::{applications, directories, followers, issuers};
use super::staff::{
    administrative_groups, exclusions, former_users, group_sets, modules, placed_memberships,
    roles, sets, user_groups, users,
};
use super::workflow::proposals;
use super::{attachments, names, removals, rows};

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
    let count_references = |object: &Object| match object {
        Object::User(user) => user.more().places_named() + user.more().groups.len(),
        Object::UserGroup(group) => group.places_named(),
        Object::Attachment(attachment) => attachment.grants().places_named(),
        Object::Rule(rule) => rule.terms.at.len() + rule.terms.except.len(),
        _names_none => 0,
    };
    objects.map(count_references).sum()
}

/// Rejects a plan if the state after it would break a rule.
pub(super) fn check(before: &State, after: &State, changes: &[Delta]) -> Result<(), Rejection> {
    // The platform's catalogue renews the built-in groups of every org, and was checked as a whole.
    if changes.iter().any(|change| matches!(change.after, Some(Object::Platform(_)))) {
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

/// Whether a change could leave no active owner. The search for one reads every user, so it is
/// skipped otherwise.
fn may_lose_owner(state: &State, change: &Delta) -> bool {
    if state.replays_version_1() {
        return matches!(change.id(), Some(ObjectId::User(..)));
    }
    matches!(&change.before, Some(Object::User(user)) if user.user_type == UserType::Owner)
}

/// Whether a change can add to the scopes and rules that the members of user groups hold in total.
fn may_add_to_members(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => {
            let had = &old.more().groups;
            let is_new = |group| had.binary_search_by(|had| had.group.cmp(group)).is_err();
            new.more().groups.iter().map(|membership| &membership.group).any(is_new)
        }
        (None, Some(Object::User(user))) => !user.more().groups.is_empty(),
        (Some(Object::Control(old)), Some(Object::Control(new))) => old.scopes != new.scopes,
        (Some(Object::UserGroup(old)), Some(Object::UserGroup(new))) => {
            old.controls != new.controls
        }
        (None, Some(Object::UserGroup(group))) => !group.controls.is_empty(),
        (_, Some(Object::Rule(_))) => true,
        (_, Some(other)) => matches!(other.attached_grants(), Grants::PlacedMemberships(..)),
        (_, None) => false,
    }
}

/// The places that some changes remove.
fn removed_places(changes: &[Delta]) -> BTreeSet<Place> {
    let places = removed_objects(changes).filter_map(|object| match object {
        Object::Zone(zone) => Some(Place::Zone(zone.code.clone())),
        Object::Concept(concept) => Some(Place::Concept(concept.code.clone())),
        Object::Store(store) => Some(Place::Store(store.code.clone())),
        _other => None,
    });
    places.collect()
}

/// The users that some changes remove.
fn removed_users(changes: &[Delta]) -> BTreeSet<&UserId> {
    let users = removed_objects(changes).filter_map(|object| match object {
        Object::User(user) => Some(&user.id),
        _other => None,
    });
    users.collect()
}

fn removed_objects(changes: &[Delta]) -> impl Iterator<Item = &Object> {
    let removals = changes.iter().filter(|change| change.after.is_none());
    removals.filter_map(|change| change.before.as_ref())
}

fn writes_zone_or_concept(change: &Delta) -> bool {
    matches!(change.after, Some(Object::Zone(_) | Object::Concept(_)))
}

fn check_text_field(field: &str, text: &str) -> Result<(), Rejection> {
    check_text(text).map_err(|why| {
        Rejection::new(RejectionCode::TextInvalid, format!("invalid {field}: {why}"))
    })
}

/// What a plan's tombstones are compared with. An ID is retired only when its object is removed,
/// and restored only together with that object.
#[derive(Default)]
struct TombstoneContext {
    removed_ids: BTreeSet<String>,
    created_ids: BTreeSet<String>,
    erases_user: bool,
}

impl TombstoneContext {
    /// Stays empty for a plan without tombstones, which does not need it.
    fn new(changes: &[Delta]) -> Self {
        let is_tombstone = |change: &Delta| {
            matches!(
                (&change.before, &change.after),
                (_, Some(Object::Tombstone(_))) | (Some(Object::Tombstone(_)), None)
            )
        };
        if !changes.iter().any(is_tombstone) {
            return Self::default();
        }

        let ids_where = |is_wanted: fn(&Delta) -> bool| -> BTreeSet<String> {
            let wanted = changes.iter().filter(|change| is_wanted(change));
            wanted.filter_map(Delta::id).map(|id| id.to_string()).collect()
        };
        Self {
            removed_ids: ids_where(|change| change.after.is_none()),
            created_ids: ids_where(|change| change.before.is_none()),
            erases_user: changes.iter().any(Delta::marks_erasure),
        }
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

    /// Applies every rule. Their order decides which rejection the actor gets.
    fn check(self, changes: &[Delta]) -> Result<(), Rejection> {
        let tombstones = TombstoneContext::new(changes);
        for change in changes {
            self.check_change(change, &tombstones)?;
        }

        self.check_across_objects(changes)?;

        // Nothing may refer to a removed place or user.
        let places = removed_places(changes);
        removals::check_places_unused(self.new, &places)?;
        directories::check(self, changes, &places)?;
        followers::check(self, changes, &places)?;
        users::check_no_credentials(self.after, &self.new.org.org, &removed_users(changes))?;

        // The organisation must keep a usable default group, if it has one, and an active owner.
        self.check_default(&self.new.org)?;
        if changes.iter().any(|change| may_lose_owner(self.after, change)) {
            users::check_has_owner(self.new)?;
        }
        Ok(())
    }

    fn check_change(self, change: &Delta, tombstones: &TombstoneContext) -> Result<(), Rejection> {
        let TombstoneContext { removed_ids, created_ids, erases_user } = tombstones;
        match (&change.before, &change.after) {
            // Only their own mutations make these: undos and policy files refuse them.
            _ if change.marks_erasure() || change.changes_record() => Ok(()),
            (_, Some(Object::Attachment(attachment))) => attachments::validate(self, attachment),
            // Only a readmission makes this: undos refuse it.
            (Some(Object::Tombstone(_)), Some(Object::Tombstone(new)))
                if new.former_user.is_some() =>
            {
                Ok(())
            }
            // An erasure retires a hash of the ID.
            (None, Some(Object::Tombstone(_))) if *erases_user => Ok(()),
            (_, Some(Object::Tombstone(retired))) if !removed_ids.contains(&*retired.what) => {
                let message =
                    format!("ID `{}` can be retired only when its object is removed", retired.what);
                Err(Rejection::new(RejectionCode::NotUndoable, message))
            }
            (Some(Object::Tombstone(retired)), None) if !created_ids.contains(&*retired.what) => {
                let message = format!(
                    "ID `{}` is permanently retired: its object cannot be restored",
                    retired.what
                );
                Err(Rejection::new(RejectionCode::IdRetired, message))
            }
            (before, Some(object)) => self.check_written(before.as_ref(), object),
            (Some(object), None) => self.check_removed(object),
            (None, None) => Ok(()),
        }
    }

    /// Applies the rules and limits that concern several objects together.
    fn check_across_objects(self, changes: &[Delta]) -> Result<(), Rejection> {
        if changes.iter().any(writes_zone_or_concept) {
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
        modules::validate(self)
    }

    /// Applies the rules that concern the object of one change, to find which one a rejection is
    /// about.
    fn check_alone(self, change: &Delta) -> Result<(), Rejection> {
        match (&change.before, &change.after) {
            (_, Some(Object::Attachment(attachment))) => attachments::validate(self, attachment),
            (_, Some(Object::Org(org))) => self.check_default(org),
            (before, Some(object)) => {
                self.check_written(before.as_ref(), object)?;
                rules::check_types(self.new, std::slice::from_ref(change))?;
                names::check(self.after, std::slice::from_ref(change))
            }
            (Some(object), None) => self.check_removed(object),
            (None, None) => Ok(()),
        }
    }

    /// Checks an object that is created or changed.
    fn check_written(self, before: Option<&Object>, object: &Object) -> Result<(), Rejection> {
        if before.is_none() {
            removals::check_not_retired(self.new, &object.id())?;
            names::check_new(self.old, &self.after.platform, object)?;
        }
        self.check_content(object)?;
        if let Object::User(user) = object {
            former_users::check_identifiers(self, &user.id, &user.identifiers())?;
        }
        attachments::check_identifiers(self.new, object)
    }

    fn check_content(self, object: &Object) -> Result<(), Rejection> {
        match object {
            Object::Store(store) => self.check_store(store),
            Object::Till(till) if !self.new.stores.contains_key(&till.store) => {
                Err(not_found::store(&till.store))
            }
            Object::Group(group) => {
                check_text_field("description", &group.description)?;
                groups::validate(self, group)
            }
            Object::Resource(resource) => check_text_field("description", &resource.description),
            Object::Endpoint(endpoint) => self.check_endpoint(endpoint),
            Object::Scope(scope) => {
                check_text_field("description", &scope.description)?;
                scopes::validate(self, scope)
            }
            Object::Entity(entity) => scopes::validate_entity(self, entity),
            Object::Control(control) => {
                check_text_field("description", &control.description)?;
                controls::validate(self, control)
            }
            Object::UserGroup(group) => {
                check_text_field("description", &group.description)?;
                user_groups::validate(self, group)
            }
            Object::User(user) => users::validate(self, user),
            Object::Rule(rule) => rules::validate(self, rule),
            Object::Hours(entry) => hours::validate(self, entry),
            Object::Set(set) => {
                check_text_field("description", &set.description)?;
                sets::validate(self, set)
            }
            Object::Role(role) => {
                check_text_field("description", &role.description)?;
                roles::validate(self, role)
            }
            Object::Application(application) => {
                check_text_field("source", application.source.as_deref().unwrap_or_default())?;
                applications::validate(self, application)
            }
            Object::Settings(settings) => self.check_settings(settings),
            Object::Org(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Till(_)
            | Object::Tombstone(_)
            | Object::Attachment(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Cluster(_)
            | Object::Override(_)
            | Object::Platform(_)
            | Object::Clock(_)
            | Object::Proposal(_)
            | Object::Credential(_) => Ok(()),
        }
    }

    fn check_default(self, org: &Org) -> Result<(), Rejection> {
        groups::check_allocatable(self.new, org.default_group.as_ref())?;
        groups::check_allocatable(self.new, org.default_trial.as_ref())
    }

    fn check_store(self, store: &Store) -> Result<(), Rejection> {
        if let Some(zone) = &store.zone
            && !self.new.zones.contains_key(zone)
        {
            return Err(not_found::place(&Place::Zone(zone.clone())));
        }
        if let Some(concept) = &store.concept
            && !self.new.concepts.contains_key(concept)
        {
            return Err(not_found::place(&Place::Concept(concept.clone())));
        }

        groups::check_allocatable(self.new, store.group.as_ref())?;
        groups::check_allocatable(self.new, store.trial.as_ref())?;
        rows::validate_details(store)
    }

    fn check_endpoint(self, endpoint: &Endpoint) -> Result<(), Rejection> {
        if let Some(resource) = &endpoint.resource
            && !self.new.resources.contains_key(resource)
        {
            return Err(catalogue::resource_unknown(std::iter::once(resource)));
        }
        routes::validate(self, endpoint)
    }

    fn check_settings(self, settings: &Settings) -> Result<(), Rejection> {
        check_text_field("contact", settings.contact.as_deref().unwrap_or_default())?;
        issuers::validate(self, settings)?;

        if settings.approval_required && !self.old.approval_required() {
            proposals::check_two_approvers(self.after, self.new)?;
        }
        Ok(())
    }

    /// Checks that nothing refers to a removed object.
    fn check_removed(self, object: &Object) -> Result<(), Rejection> {
        let new = self.new;
        match object {
            Object::Zone(o) => removals::check_zone_unused(new, &o.code),
            Object::Concept(o) => removals::check_concept_unused(new, &o.code),
            Object::Store(o) => removals::check_store_unused(new, &o.code),
            Object::Resource(o) => removals::check_resource_unused(new, &o.id),
            Object::Group(o) => groups::check_removable(new, o),
            Object::Set(o) => sets::check_unassigned(new, o),
            Object::Control(o) => controls::check_unassigned(new, &o.id),
            Object::UserGroup(o) => user_groups::check_unused(new, &o.id),
            Object::Role(o) => roles::check_unassigned(new, &o.id),
            Object::Application(o) => applications::check_no_keys(self.after, new, &o.id),
            // `check` looks for the references to these once, for the whole plan.
            Object::User(_) | Object::Scope(_) | Object::Entity(_) => Ok(()),
            Object::Tombstone(_)
            | Object::Attachment(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::Till(_)
            | Object::AuditRetention(_)
            | Object::Endpoint(_)
            | Object::Rule(_)
            | Object::Hours(_)
            | Object::Org(_)
            | Object::Cluster(_)
            | Object::Override(_)
            | Object::Settings(_)
            | Object::Platform(_)
            | Object::Clock(_)
            | Object::Proposal(_)
            | Object::Credential(_) => Ok(()),
        }
    }
}
