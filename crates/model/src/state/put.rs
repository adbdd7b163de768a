//! Changes to the state: adds and removes objects, and updates everything that is derived from
//! them.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::places::own_places;
use super::{ClassKey, Members, OrgState, State};
use crate::codec::IdKind;
use crate::ids::*;
use crate::object::*;
use crate::place::{Bounds, Place};

/// Returns whether objects of this kind are indexed by name, or can have time limits.
fn is_noted(object: &Object) -> bool {
    let named =
        matches!(object, Object::Group(_) | Object::Control(_) | Object::Set(_) | Object::Role(_));
    let both = matches!(object, Object::User(_) | Object::UserGroup(_) | Object::Application(_));
    named
        || both
        || !object.attached_grants().periods().is_empty()
        || object.local_limits().is_some()
        || matches!(
            object,
            Object::Override(_) | Object::Credential(_) | Object::Proposal(_) | Object::Rule(_)
        )
}

/// Returns the time limits in an object.
pub fn bounds_of(object: &Object) -> Vec<Bounds> {
    match object {
        Object::User(o) => {
            let more = o.more();
            let groups = more.groups.iter().map(|membership| membership.bounds);
            groups
                .chain(more.sets.iter().map(|grant| grant.bounds))
                .chain(more.roles.iter().map(|grant| grant.bounds))
                .collect()
        }
        Object::UserGroup(o) => o.controls.iter().map(|grant| grant.bounds).collect(),
        Object::Application(o) => o.roles.iter().map(|grant| grant.bounds).collect(),
        Object::Override(o) => vec![Bounds { not_before: None, not_after: Some(o.until) }],
        Object::Credential(o) => vec![o.bounds],
        Object::Proposal(o) => vec![Bounds { not_before: None, not_after: Some(o.until) }],
        Object::Attachment(o) => match o.local_limits() {
            Some((_, all)) => all.limits.iter().map(|limit| limit.bounds).collect(),
            None => o.grants().periods(),
        },
        Object::Rule(o) => vec![o.terms.bounds],
        Object::Cluster(_)
        | Object::Org(_)
        | Object::Zone(_)
        | Object::Concept(_)
        | Object::Store(_)
        | Object::Till(_)
        | Object::Resource(_)
        | Object::Endpoint(_)
        | Object::Group(_)
        | Object::Scope(_)
        | Object::Entity(_)
        | Object::Control(_)
        | Object::Set(_)
        | Object::Role(_)
        | Object::Settings(_)
        | Object::Platform(_)
        | Object::Clock(_)
        | Object::Tombstone(_)
        | Object::Record(_)
        | Object::Erasure(_)
        | Object::AuditRetention(_)
        | Object::Hours(_) => Vec::new(),
    }
}

pub(super) fn join<K: Ord + Clone, V: Ord + Clone>(
    sets: &mut OrdMap<K, OrdSet<V>>,
    key: &K,
    member: &V,
) {
    sets.entry(key.clone()).or_default().insert(member.clone());
}

pub(super) fn leave<K: Ord + Clone, V: Ord + Clone>(
    sets: &mut OrdMap<K, OrdSet<V>>,
    key: &K,
    member: &V,
) {
    if let Some(set) = sets.get_mut(key) {
        set.remove(member);
        if set.is_empty() {
            sets.remove(key);
        }
    }
}

impl OrgState {
    fn put_tombstone(&mut self, tombstone: &Arc<Tombstone>) {
        self.remove_tombstone(&tombstone.what);
        for hash in tombstone.former_user.iter().flat_map(|former| &former.identifiers) {
            join(&mut self.former_identifiers, hash, &tombstone.what);
        }
        self.retired.insert(tombstone.what.clone(), tombstone.clone());
    }

    fn remove_tombstone(&mut self, what: &str) {
        let Some(old) = self.retired.remove(what) else { return };
        for hash in old.former_user.iter().flat_map(|former| &former.identifiers) {
            leave(&mut self.former_identifiers, hash, &old.what);
        }
    }
}

impl State {
    /// Applies one change. All policy changes go through this function. It can't fail, and applying
    /// a change twice is the same as once.
    pub fn apply(&mut self, change: &Delta) {
        match (&change.after, &change.before) {
            (Some(object), _) => self.put(object),
            (None, Some(object)) => self.remove(&object.id()),
            (None, None) => {}
        }
    }

    /// Adds an object, or replaces the one with its id. A state is loaded by calling this for each
    /// of its objects.
    pub fn put(&mut self, object: &Object) {
        if let Some(old) = is_noted(object).then(|| self.get(&object.id())).flatten() {
            self.note(&old, false);
        }
        match object {
            Object::Cluster(o) => self.cluster = Some(o.clone()),
            Object::Org(o) => match self.orgs.get_mut(&o.org) {
                Some(org) => Arc::make_mut(org).org = o.clone(),
                None => {
                    self.orgs.insert(o.org.clone(), Arc::new(OrgState::new(o.clone())));
                }
            },
            Object::Zone(o) => self.in_org(&o.org, |org| org.put_zone(&o.code, Some(o))),
            Object::Concept(o) => self.in_org(&o.org, |org| org.put_concept(&o.code, Some(o))),
            Object::Store(o) => self.in_org(&o.org, |org| org.put_store(o)),
            Object::Till(o) => self.in_org(&o.org, |org| {
                org.recount([&o.store], |org| {
                    org.tills.insert((o.store.clone(), o.code.clone()), o.clone());
                });
            }),
            Object::Resource(o) => self.in_org(&o.org, |org| {
                org.resources.insert(o.id.clone(), o.clone());
            }),
            Object::Endpoint(o) => self.in_org(&o.org, |org| org.put_endpoint(o)),
            Object::Group(o) => self.in_org(&o.org, |org| {
                org.groups.insert(o.id.clone(), o.clone());
            }),
            Object::User(o) => self.in_org(&o.org, |org| org.put_user(o)),
            Object::Tombstone(o) => self.in_org(&o.org, |org| org.put_tombstone(o)),
            Object::Attachment(o) => self.in_org(&o.org, |org| org.attachments.put(o.clone())),
            Object::Rule(o) => self.in_org(&o.org, |org| org.rules.put(o)),
            Object::Hours(o) => self.in_org(&o.org, |org| {
                org.hours.insert((o.place.clone(), o.opening.date()), o.clone());
            }),
            Object::Record(o) => self.put_record(o.clone()),
            Object::Erasure(o) => self.in_org(&o.org, |org| {
                org.erasures.insert(o.pseudonym.clone(), o.clone());
            }),
            Object::Credential(o) => {
                self.credentials.insert(o.id.clone(), o.clone());
            }
            Object::Scope(o) => self.in_org(&o.org, |org| {
                org.scopes.insert(o.id.clone(), o.clone());
            }),
            Object::Entity(o) => self.in_org(&o.org, |org| {
                org.entities.insert(o.id.clone(), o.clone());
            }),
            Object::Control(o) => self.in_org(&o.org, |org| {
                org.controls.insert(o.id.clone(), o.clone());
            }),
            Object::UserGroup(o) => self.in_org(&o.org, |org| org.put_user_group(o)),
            Object::Set(o) => self.in_org(&o.org, |org| {
                org.sets.insert(o.id.clone(), o.clone());
            }),
            Object::Role(o) => self.in_org(&o.org, |org| {
                org.roles.insert(o.id.clone(), o.clone());
            }),
            Object::Application(o) => self.in_org(&o.org, |org| org.put_application(o)),
            Object::Override(o) => self.in_org(&o.org, |org| {
                org.overrides.insert(o.store.clone(), o.clone());
            }),
            Object::Settings(o) => self.in_org(&o.org, |org| org.settings = Some(o.clone())),
            Object::AuditRetention(o) => self.audit_retention = Some(o.clone()),
            Object::Platform(o) => self.platform = o.clone(),
            Object::Clock(o) => {
                self.clock = o.tick;
                self.clock_record = Some(o.clone());
            }
            Object::Proposal(o) => self.in_org(&o.org, |org| {
                org.proposals.insert(o.id, o.clone());
            }),
        }
        if is_noted(object) {
            self.note(object, true);
        }
    }

    /// Removes an object if it exists.
    pub fn remove(&mut self, id: &ObjectId) {
        if let Some(old) = self.get(id).filter(is_noted) {
            self.note(&old, false);
        }
        match id {
            ObjectId::Cluster => self.cluster = None,
            ObjectId::Org(org) => {
                self.orgs.remove(org);
            }
            ObjectId::Zone(org, code) => self.in_org(org, |org| org.put_zone(code, None)),
            ObjectId::Concept(org, code) => self.in_org(org, |org| org.put_concept(code, None)),
            ObjectId::Store(org, code) => self.in_org(org, |org| {
                org.recount([code], |org| {
                    org.unlink_store(code);
                    org.stores.remove(code);
                });
            }),
            ObjectId::Till(org, store, code) => self.in_org(org, |org| {
                org.recount([store], |org| {
                    org.tills.remove(&(store.clone(), code.clone()));
                });
            }),
            ObjectId::Resource(org, id) => self.in_org(org, |org| {
                org.resources.remove(id);
            }),
            ObjectId::Endpoint(org, id) => self.in_org(org, |org| {
                org.unlink_endpoint(id);
                org.endpoints.remove(id);
            }),
            ObjectId::Group(org, id) => self.in_org(org, |org| {
                org.groups.remove(id);
            }),
            ObjectId::User(org, id) => self.in_org(org, |org| {
                org.unlink_user(id);
                org.users.remove(id);
            }),
            ObjectId::Retired(org, _) => match id.classify() {
                IdKind::Tombstone(what) => self.in_org(org, |org| org.remove_tombstone(&what)),
                IdKind::Attachment(kind, target) => {
                    self.in_org(org, |org| org.attachments.remove(&target, kind))
                }
                IdKind::Record(id) => self.remove_record(org, &id),
                IdKind::Erasure(id) => self.in_org(org, |org| _ = org.erasures.remove(&id)),
                IdKind::AuditRetention => self.audit_retention = None,
                IdKind::Rule(id) => self.in_org(org, |org| org.rules.remove(&id)),
                IdKind::Hours(place, date) => {
                    self.in_org(org, |org| _ = org.hours.remove(&(place, date)))
                }
                IdKind::Object => {}
            },
            ObjectId::Credential(id) => {
                self.credentials.remove(id);
            }
            ObjectId::Scope(org, id) => self.in_org(org, |org| {
                org.scopes.remove(id);
            }),
            ObjectId::Entity(org, id) => self.in_org(org, |org| {
                org.entities.remove(id);
            }),
            ObjectId::Control(org, id) => self.in_org(org, |org| {
                org.controls.remove(id);
            }),
            ObjectId::UserGroup(org, id) => self.in_org(org, |org| {
                org.unlink_user_group(id);
                org.user_groups.remove(id);
            }),
            ObjectId::Set(org, id) => self.in_org(org, |org| {
                org.sets.remove(id);
            }),
            ObjectId::Role(org, id) => self.in_org(org, |org| {
                org.roles.remove(id);
            }),
            ObjectId::Application(org, id) => self.in_org(org, |org| {
                org.unlink_application(id);
                org.applications.remove(id);
            }),
            ObjectId::Override(org, store) => self.in_org(org, |org| {
                org.overrides.remove(store);
            }),
            ObjectId::Settings(org) => self.in_org(org, |org| org.settings = None),
            ObjectId::Platform => self.platform = Arc::default(),
            ObjectId::Clock => {
                self.clock = Tick(0);
                self.clock_record = None;
            }
            ObjectId::Proposal(org, id) => self.in_org(org, |org| {
                org.proposals.remove(id);
            }),
        }
    }

    fn in_org(&mut self, org: &OrgCode, change: impl FnOnce(&mut OrgState)) {
        if let Some(org) = self.orgs.get_mut(org) {
            change(Arc::make_mut(org));
        }
    }

    /// Adds an object's name and the moments of its time limits to the indexes, or removes them.
    fn note(&mut self, object: &Object, there: bool) {
        for moment in bounds_of(object).iter().flat_map(Bounds::moments) {
            let key = (moment, object.id());
            if there {
                self.moments.insert(key);
            } else {
                self.moments.remove(&key);
            }
        }
        if let Object::Credential(credential) = object {
            self.note_credential(credential, there);
        }
        if let Some(org) = object.org() {
            self.in_org(org, |org| org.note_name(object, there));
        }
    }
}

impl OrgState {
    /// Returns the class of a store, and what the store adds to the class's counts.
    pub fn contribution(&self, store: &StoreCode) -> Option<(ClassKey, Members)> {
        let record = self.stores.get(store)?;
        let open = self.is_open(record);
        let mut members =
            Members { stores: 1, stores_active: u64::from(open), ..Members::default() };
        for till in self.tills_of(store) {
            members.tills += 1;
            members.tills_live += u64::from(till.active && open);
        }
        Some((record.group.clone().map(|group| (group, record.observe)), members))
    }

    /// Runs a change that affects the counts of some stores, and updates the counts.
    fn recount<'a>(
        &mut self,
        stores: impl IntoIterator<Item = &'a StoreCode> + Clone,
        change: impl FnOnce(&mut Self),
    ) {
        for (class, members) in stores
            .clone()
            .into_iter()
            .filter_map(|store| self.contribution(store))
            .collect::<Vec<_>>()
        {
            let rest = self.members.entry(class.clone()).or_default();
            rest.take(members);
            if *rest == Members::default() {
                self.members.remove(&class);
            }
        }
        change(self);
        for (class, members) in
            stores.into_iter().filter_map(|store| self.contribution(store)).collect::<Vec<_>>()
        {
            self.members.entry(class).or_default().add(members);
        }
    }

    /// Adds, replaces or removes a zone.
    fn put_zone(&mut self, code: &ZoneCode, zone: Option<&Arc<Zone>>) {
        let gate = |zone: Option<&Arc<Zone>>| {
            zone.map_or((false, None), |zone| (zone.suspended, zone.parent.clone()))
        };
        let (was, is) = (gate(self.zones.get(code)), gate(zone));
        self.put_place(
            &Place::Zone(code.clone()),
            (was.0, is.0),
            was.1 != is.1,
            |org| match zone {
                Some(zone) => org.zones.insert(code.clone(), zone.clone()),
                None => org.zones.remove(code),
            },
        );
    }

    /// Adds, replaces or removes a concept.
    fn put_concept(&mut self, code: &ConceptCode, concept: Option<&Arc<Concept>>) {
        let gate = |concept: Option<&Arc<Concept>>| {
            concept.map_or((false, None), |concept| (concept.suspended, concept.parent.clone()))
        };
        let (was, is) = (gate(self.concepts.get(code)), gate(concept));
        self.put_place(&Place::Concept(code.clone()), (was.0, is.0), was.1 != is.1, |org| {
            match concept {
                Some(concept) => org.concepts.insert(code.clone(), concept.clone()),
                None => org.concepts.remove(code),
            }
        });
    }

    /// Changes a zone or a concept. Its stores are counted again only if the change may open or
    /// close them: the place was suspended or resumed, or moved while any place is suspended.
    fn put_place<T>(
        &mut self,
        place: &Place,
        (was, is): (bool, bool),
        moves: bool,
        change: impl FnOnce(&mut Self) -> T,
    ) {
        let gates = !self.stores.is_empty() && (was != is || (moves && self.suspended_places > 0));
        let stores = if gates { self.stores_in(place) } else { BTreeSet::new() };
        self.recount(&stores, |org| {
            change(org);
            org.suspended_places = org.suspended_places + usize::from(is) - usize::from(was);
        });
    }

    fn unlink_store(&mut self, code: &StoreCode) {
        let Some(old) = self.stores.get(code).cloned() else { return };
        if let Some(group) = &old.group {
            leave(&mut self.allocated, group, code);
        }
        if let Some(trial) = &old.trial {
            leave(&mut self.on_trial, trial, code);
        }
        if let Some(zone) = &old.zone {
            leave(&mut self.zone_stores, zone, code);
        }
        if let Some(concept) = &old.concept {
            leave(&mut self.concept_stores, concept, code);
        }
    }

    fn put_store(&mut self, store: &Arc<Store>) {
        let code = &store.code;
        self.recount([code], |org| {
            org.unlink_store(code);
            if let Some(group) = &store.group {
                org.allocated.entry(group.clone()).or_default().insert(code.clone());
            }
            if let Some(trial) = &store.trial {
                join(&mut org.on_trial, trial, code);
            }
            if let Some(zone) = &store.zone {
                org.zone_stores.entry(zone.clone()).or_default().insert(code.clone());
            }
            if let Some(concept) = &store.concept {
                org.concept_stores.entry(concept.clone()).or_default().insert(code.clone());
            }
            org.stores.insert(code.clone(), store.clone());
        });
    }

    fn unlink_endpoint(&mut self, id: &EndpointId) {
        if let Some(resource) = self.endpoints.get(id).and_then(|old| old.resource.clone()) {
            leave(&mut self.resource_endpoints, &resource, id);
        }
    }

    fn put_endpoint(&mut self, endpoint: &Arc<Endpoint>) {
        self.unlink_endpoint(&endpoint.id);
        if let Some(resource) = &endpoint.resource {
            self.resource_endpoints
                .entry(resource.clone())
                .or_default()
                .insert(endpoint.id.clone());
        }
        self.endpoints.insert(endpoint.id.clone(), endpoint.clone());
    }

    fn unlink_user(&mut self, id: &UserId) {
        let Some(old) = self.users.get(id).cloned() else { return };
        let more = old.more();
        more.groups
            .iter()
            .for_each(|membership| leave(&mut self.group_users, &membership.group, id));
        more.sets.iter().for_each(|grant| leave(&mut self.set_users, &grant.set, id));
        more.roles.iter().for_each(|grant| leave(&mut self.role_users, &grant.role, id));
        own_places(&old).iter().for_each(|place| leave(&mut self.place_users, place, id));
    }

    fn put_user(&mut self, user: &Arc<User>) {
        self.unlink_user(&user.id);
        let more = user.more();
        more.groups
            .iter()
            .for_each(|membership| join(&mut self.group_users, &membership.group, &user.id));
        more.sets.iter().for_each(|grant| join(&mut self.set_users, &grant.set, &user.id));
        more.roles.iter().for_each(|grant| join(&mut self.role_users, &grant.role, &user.id));
        own_places(user).iter().for_each(|place| join(&mut self.place_users, place, &user.id));
        self.users.insert(user.id.clone(), user.clone());
    }

    fn unlink_user_group(&mut self, id: &UserGroupId) {
        let Some(old) = self.user_groups.get(id).cloned() else { return };
        old.controls.iter().for_each(|grant| leave(&mut self.control_groups, &grant.control, id));
    }

    fn put_user_group(&mut self, group: &Arc<UserGroup>) {
        self.unlink_user_group(&group.id);
        group
            .controls
            .iter()
            .for_each(|grant| join(&mut self.control_groups, &grant.control, &group.id));
        self.user_groups.insert(group.id.clone(), group.clone());
    }

    fn unlink_application(&mut self, id: &ApplicationId) {
        let Some(old) = self.applications.get(id).cloned() else { return };
        old.roles.iter().for_each(|grant| leave(&mut self.role_applications, &grant.role, id));
        if let Some(group) = &old.group {
            leave(&mut self.group_applications, group, id);
        }
    }

    fn put_application(&mut self, application: &Arc<Application>) {
        let id = &application.id;
        self.unlink_application(id);
        application
            .roles
            .iter()
            .for_each(|grant| join(&mut self.role_applications, &grant.role, id));
        if let Some(group) = &application.group {
            join(&mut self.group_applications, group, id);
        }
        self.applications.insert(id.clone(), application.clone());
    }
}
