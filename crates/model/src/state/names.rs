//! Finds objects by name (AG-9). `plan` checks new names only. Older names may break the present
//! rules, so two objects can have the same name here; both are kept.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::OrgState;
use crate::name::{Name, confusable, fold, lookup_keys};
use crate::object::Object;

/// The kinds of names. A name is unique in an org among names of its kind. This is the kind of
/// access controls' names.
pub const CONTROL: &str = "access-control";
/// Kind of access groups' names.
pub const GROUP: &str = "access-group";
/// Kind of user groups' names.
pub const USER_GROUP: &str = "user-group";
/// Kind of permission sets' names.
pub const SET: &str = "permission-set";
/// Kind of roles' names.
pub const ROLE: &str = "role";
/// Kind of applications' names.
pub const APPLICATION: &str = "application";
/// Kind of users' e-mail addresses.
pub const EMAIL: &str = "email";

/// An index entry: a name under one of its lookup keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NameEntry {
    /// The kind of the name, like `GROUP`.
    pub kind: &'static str,
    /// One of the name's `lookup_keys`.
    pub key: Arc<str>,
    /// The name as typed.
    pub name: Arc<str>,
    /// The id of the object with this name.
    pub id: Arc<str>,
}

/// Returns the name that must be unique among objects of a kind, with the kind and the object's id.
/// For a user, it is the e-mail address.
pub fn unique_name(object: &Object) -> Option<(&'static str, Arc<str>, Arc<str>)> {
    match object {
        Object::Group(o) => Some((GROUP, o.id.clone().into(), o.name.clone().into())),
        Object::Control(o) => Some((CONTROL, o.id.clone().into(), o.name.clone().into())),
        Object::UserGroup(o) => Some((USER_GROUP, o.id.clone().into(), o.name.clone().into())),
        Object::Set(o) => Some((SET, o.id.clone().into(), o.name.clone().into())),
        Object::Role(o) => Some((ROLE, o.id.clone().into(), o.name.clone().into())),
        Object::Application(o) => Some((APPLICATION, o.id.clone().into(), o.name.clone().into())),
        Object::User(o) => o.more().email.clone().map(|email| (EMAIL, o.id.clone().into(), email)),
        _shares_its_name => None,
    }
}

/// The name that an object is shown by.
pub fn shown_name(object: &Object) -> Option<&Name> {
    match object {
        Object::Org(o) => Some(&o.name),
        Object::Zone(o) => Some(&o.name),
        Object::Concept(o) => Some(&o.name),
        Object::Store(o) => Some(&o.name),
        Object::Till(o) => o.name.as_ref(),
        Object::Endpoint(o) => o.name.as_ref(),
        Object::Group(o) => Some(&o.name),
        Object::User(o) => Some(&o.name),
        Object::Credential(o) => Some(&o.label),
        Object::Entity(o) => Some(&o.name),
        Object::Control(o) => Some(&o.name),
        Object::UserGroup(o) => Some(&o.name),
        Object::Set(o) => Some(&o.name),
        Object::Role(o) => Some(&o.name),
        Object::Application(o) => Some(&o.name),
        Object::Cluster(_)
        | Object::Resource(_)
        | Object::Tombstone(_)
        | Object::Attachment(_)
        | Object::Record(_)
        | Object::Erasure(_)
        | Object::AuditRetention(_)
        | Object::Rule(_)
        | Object::Hours(_)
        | Object::Scope(_)
        | Object::Override(_)
        | Object::Settings(_)
        | Object::Platform(_)
        | Object::Clock(_)
        | Object::Proposal(_) => None,
    }
}

impl OrgState {
    /// Adds the unique name of an object to the index, or removes it.
    pub(super) fn note_name(&mut self, object: &Object, there: bool) {
        let Some((kind, id, name)) = unique_name(object) else { return };
        for key in lookup_keys(&name) {
            let key = if key == *name { name.clone() } else { key.into() };
            let entry = NameEntry { kind, key, name: name.clone(), id: id.clone() };
            if there {
                self.names.insert(entry);
            } else {
                self.names.remove(&entry);
            }
        }
    }

    fn under(&self, kind: &'static str, key: &str) -> impl Iterator<Item = &NameEntry> {
        let first = NameEntry { kind, key: key.into(), name: "".into(), id: "".into() };
        let key = first.key.clone();
        self.names.range(first..).take_while(move |entry| entry.kind == kind && entry.key == key)
    }

    /// Returns the id of the object of a kind with this name. If several have it, the one that is
    /// spelled exactly so wins, then the first by name: the same one on every replica.
    pub fn named(&self, kind: &'static str, name: &str) -> Option<&Arc<str>> {
        let folded = fold(name);
        let same = || self.under(kind, &folded).filter(|entry| fold(&entry.name) == folded);
        same()
            .find(|entry| *entry.name == *name.trim())
            .or_else(|| same().next())
            .map(|entry| &entry.id)
    }

    /// Returns the id of the one user with this e-mail address. The case of the letters A to Z is
    /// ignored, and nothing else: another provider may have given an address that only looks the
    /// same to somebody else.
    pub fn user_with_email(&self, address: &str) -> Option<&Arc<str>> {
        let folded = fold(address);
        let mut same =
            self.under(EMAIL, &folded).filter(|entry| entry.name.eq_ignore_ascii_case(address));
        same.next().filter(|_| same.next().is_none()).map(|entry| &entry.id)
    }

    /// Returns the ids of the objects of a kind whose names can't be told apart from this one (see
    /// `name::confusable`).
    pub fn confusable(&self, kind: &'static str, name: &str) -> BTreeSet<&Arc<str>> {
        let keys = lookup_keys(name);
        let near = keys.iter().flat_map(|key| self.under(kind, key));
        near.filter(|entry| confusable(&entry.name, name)).map(|entry| &entry.id).collect()
    }
}
