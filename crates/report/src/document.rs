//! An org's policy as a document that people can read, keep under version control and apply again.
//! It has the same objects as the state in a readable form, without times and authors, and without
//! credentials, directories and links.
//!
//! A document describes each object completely. A file may leave fields out ([`PolicyFile`]); these
//! stay as they are.
//!
//! A document doesn't contain the built-in groups and the rest of the platform's catalogue, since
//! every org has them anyway. It doesn't contain break-glass either: a store is described with the
//! group that it gets back afterwards. Applying such a description doesn't end break-glass.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bailiwick_model::ids::ObjectId;
use bailiwick_model::name::fold;
use bailiwick_model::object::*;
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State, unique_name};

use crate::cancel;
pub use attachments::*;
use convert::*;
pub use hours::HoursPart;
pub use limits::LimitsPart;
pub use parts::*;
pub use rules::{RuleInFile, RulePart};
pub use selection::{Granted, Selected, SelectedKind, SelectionError};
pub use suspension::Suspension;
pub use times::FileTime;

mod attachments;
mod convert;
mod hours;
mod issuers;
mod limits;
mod local_times;
mod memberships;
mod objects;
mod parts;
mod rules;
mod selection;
mod suspension;
mod temporary_places;
mod times;

/// An error in a document: where it is, and what is wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BadDocument {
    /// The path of keys: `access-groups.Kiosk.grants.Customer`.
    pub place: String,
    /// What is wrong, and how to mend it.
    pub cause: String,
}

impl BadDocument {
    /// Returns the error with one more key at the start of its path.
    fn within(mut self, key: impl fmt::Display) -> Self {
        let key = key.to_string().replace('_', "-");
        self.place = if self.place.is_empty() { key } else { format!("{key}.{}", self.place) };
        self
    }
}

impl fmt::Display for BadDocument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.cause)
    }
}

impl std::error::Error for BadDocument {}

fn bad(place: impl Into<String>, cause: impl ToString) -> BadDocument {
    BadDocument { place: place.into(), cause: cause.to_string() }
}

impl Document {
    /// The document of an org.
    pub fn from_org(org: &OrgState) -> Self {
        let is_ordinary =
            |it: &&Arc<Application>| org.attachments.directory(&it.org, &it.id).is_none();
        Self {
            org: Some(org_part(org)),
            zones: parts(org.zones.values(), |one| (one.code.clone(), zone_part(one))),
            concepts: parts(org.concepts.values(), |one| (one.code.clone(), concept_part(one))),
            resources: parts(org.resources.values(), |one| {
                (one.id.clone(), one.description.clone())
            }),
            endpoints: parts(org.endpoints.values(), |one| (endpoint_key(one), endpoint_part(one))),
            access_groups: parts(
                org.groups.values().filter(|one| one.kind == GroupKind::Custom),
                |one| (one.id.clone(), group_part(one)),
            ),
            scopes: parts(org.scopes.values(), |one| {
                (one.id.clone(), ScopePart { description: one.description.clone(), own: one.own })
            }),
            entities: parts(org.entities.values(), |one| (one.id.clone(), one.name.clone())),
            action_tables: action_tables(org),
            modules: org.custom_modules().clone(),
            exclusions: org.exclusions().clone(),
            access_controls: parts(org.controls.values(), |one| {
                (one.id.clone(), control_part(one))
            }),
            user_groups: parts(org.user_groups.values(), |one| {
                (one.id.clone(), user_group_part(org, one))
            }),
            rules: rules::rule_parts(org),
            limits: limits::limits_parts(org),
            hours: hours::hours_parts(org),
            permission_sets: parts(org.sets.values(), |one| (one.id.clone(), set_part(one))),
            roles: parts(org.roles.values(), |one| (one.id.clone(), role_part(one))),
            stores: parts(org.stores.values(), |one| (one.code.clone(), store_part(org, one))),
            users: parts(org.users.values(), |one| (one.id.clone(), user_part(org, one))),
            applications: parts(org.applications.values().filter(is_ordinary), |one| {
                (one.id.clone(), application_part(org, one))
            }),
            selection: BTreeMap::new(),
        }
    }

    /// Completes the objects in a file. Fields that the file leaves out are taken from the org.
    /// With `prune`, so are whole sections: then [`changes`](Self::changes) only removes what a
    /// section of the file lacks.
    pub fn from_file(
        mut file: PolicyFile,
        org: &OrgState,
        prune: bool,
    ) -> Result<Self, BadDocument> {
        // New owners and customers may act in the whole org, unless the file names places.
        for (id, user) in file.users.iter_mut().flatten().flatten() {
            if let Some(user) = user.as_mut().filter(|_| !org.users.contains_key(id))
                && (user.user_type == Some(UserType::Owner)
                    || user.audience == Some(Audience::Customer))
            {
                user.places.get_or_insert_with(|| vec![Place::Org]);
            }
        }

        let mut applications = file.applications.iter().flatten().flat_map(BTreeMap::keys);
        if let Some(id) =
            applications.find(|id| org.attachments.directory(&org.org.org, id).is_some())
        {
            let cause = "this is a directory, which a policy file cannot change: delete the entry";
            return Err(bad(format!("applications.{id}"), cause));
        }

        let mut present = Self::from_org(org);
        // `get /v2/orders/{x}` is the endpoint that is shown as `GET /v2/orders/{id}`.
        for key in file.endpoints.iter().flatten().flat_map(BTreeMap::keys) {
            if let Some(endpoint) =
                key.parse().ok().and_then(|key| org.endpoints.get(&unnamed(&key)))
            {
                present.endpoints.entry(key.clone()).or_insert_with(|| endpoint_part(endpoint));
            }
        }

        if file.org.iter().flatten().any(|org| org.name == Some(None)) {
            return Err(bad("org.name", "the organisation's name cannot be empty"));
        }

        issuers::forget_unlisted_options(&file, &mut present);
        // A table that the file doesn't mention is removed with its entity.
        if prune && let Some(Some(entities)) = &file.entities {
            present.action_tables.retain(|entity, _| entities.contains_key(entity));
        }
        if prune {
            hours::forget_pruned_places(&file, &mut present);
        }

        let mut document = Self::complete(Some(file), Some(&present), prune)?;
        document.resolve_local_times(org, present)?;
        Ok(document)
    }

    /// Returns the changes that give an org the policy of this document. Their order allows cutting
    /// them into several entries. With `prune`, objects that the document doesn't have are removed,
    /// after all other changes, or just before the one that takes their name. That one fails if so
    /// many objects still refer to the removed one that their changes come in later entries. Rules
    /// are compared as they were written.
    pub fn changes(
        &self,
        state: &State,
        org: &OrgState,
        prune: bool,
    ) -> Result<Vec<Delta>, BadDocument> {
        let state = &*state.as_written(&org.org.org);
        let mut difference = Difference::new(state, &org.org.org);
        difference.prunes = prune;
        self.put(org, &mut difference)?;

        // A group can be deactivated only once nothing has it.
        let (ended, mut changes): (Vec<_>, Vec<_>) =
            difference.changes.into_iter().partition(deactivates);
        changes.extend(ended);
        difference.changes = changes;

        if prune { with_removals(state, org, difference) } else { Ok(difference.changes) }
    }
}

/// Adds the removal of every object that the document lacks. A removal comes last, or just before
/// the change that takes the object's name.
fn with_removals(
    state: &State,
    org: &OrgState,
    wanted: Difference<'_>,
) -> Result<Vec<Delta>, BadDocument> {
    // The organisation's own document lists each object after those that it refers to.
    let mut existing = Difference::new(state, &org.org.org);
    Document { org: None, ..Document::from_org(org) }.put(org, &mut existing)?;
    let omitted = existing.named.into_iter().filter(|(id, _)| !wanted.named.contains_key(id));
    let mut omitted: Vec<(usize, ObjectId)> = omitted.map(|(id, order)| (order, id)).collect();
    omitted.sort();

    let taken_names: BTreeMap<_, usize> = wanted
        .changes
        .iter()
        .enumerate()
        .filter_map(|(position, change)| Some((taken_name(change)?, position)))
        .collect();

    let mut changes: Vec<(usize, Delta)> = Vec::new();
    for (_, id) in omitted.iter().rev() {
        let before = state.get(id);
        let name = before.as_ref().and_then(unique);
        let position = name.and_then(|name| taken_names.get(&name).copied());
        changes.push((position.unwrap_or(usize::MAX), Delta { before, after: None }));
    }

    // The sort is stable, so a removal stays before the change with the same position.
    changes.extend(wanted.changes.into_iter().enumerate());
    changes.sort_by_key(|(position, _)| *position);
    Ok(changes.into_iter().map(|(_, change)| change).collect())
}

/// Returns what only one object of its kind can have, in a form for comparison: a name, a user's
/// address or an external ID. Tills that move to another store keep their code.
fn unique(object: &Object) -> Option<(&'static str, String)> {
    if let Some(Attachment { target, value: AttachmentValue::ExternalId(id), .. }) =
        object.attachment()
    {
        return Some(("external-id", format!("{}:{id}", target.kind())));
    }
    match object {
        Object::Till(till) => Some(("till", till.code.to_string())),
        named => unique_name(named).map(|(kind, _, name)| (kind, fold(&name))),
    }
}

/// Returns the name that an object gets by a change.
fn taken_name(change: &Delta) -> Option<(&'static str, String)> {
    let name = change.after.as_ref().and_then(unique)?;
    (change.before.as_ref().and_then(unique).as_ref() != Some(&name)).then_some(name)
}

/// Whether a change deactivates an access group.
fn deactivates(change: &Delta) -> bool {
    matches!((&change.before, &change.after), (Some(Object::Group(before)), Some(Object::Group(after))) if before.active && !after.active)
}

/// Converts objects to parts of a document, by their keys.
fn parts<'a, O: 'a, K: Ord, P>(
    objects: impl Iterator<Item = &'a Arc<O>>,
    part: impl Fn(&O) -> (K, P),
) -> BTreeMap<K, P> {
    objects.inspect(|_| cancel::checkpoint()).map(|object| part(object)).collect()
}
