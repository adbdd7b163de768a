//! Converts a document to the objects that it describes, in an order in which they can be loaded.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::ids::GroupId;
use bailiwick_model::object::*;
use bailiwick_model::state::OrgState;

use super::convert::*;
use super::parts::{Document, UserPart};
use super::{BadDocument, issuers, temporary_places};

impl Document {
    /// Adds all objects. An object comes before those that refer to it.
    pub(super) fn put(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        self.put_modules(org, to)?;
        self.put_zones_and_concepts(to)?;
        self.put_catalogue(org, to)?;
        self.put_bundles(to)?;
        self.put_org(org, to)?;
        self.put_stores(org, to)?;
        self.put_tills(to)?;

        // User groups may refer to stores, so they come after them.
        self.put_user_groups(org, to)?;

        // A new rule must not apply under the old hours.
        self.put_hours(org, to)?;
        self.put_rules(org, to)?;

        self.put_users(org, to)?;
        self.put_applications(to)?;
        self.put_attachments(to)?;
        self.put_exclusions(org, to)
    }

    /// Adds the zones, concepts and stores alone.
    pub(super) fn put_places(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        self.put_zones_and_concepts(to)?;
        self.put_stores(org, to)
    }

    fn put_zones_and_concepts(&self, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (code, part) in parents_first(&self.zones, |zone| zone.parent.as_ref()) {
            let zone = Zone {
                org: to.code.clone(),
                code: code.clone(),
                name: part.name.clone(),
                parent: part.parent.clone(),
                suspended: part.suspended,
                meta: Meta::default(),
            };
            to.put(Object::Zone, zone)?;
        }

        for (code, part) in parents_first(&self.concepts, |concept| concept.parent.as_ref()) {
            let concept = Concept {
                org: to.code.clone(),
                code: code.clone(),
                name: part.name.clone(),
                parent: part.parent.clone(),
                suspended: part.suspended,
                meta: Meta::default(),
            };
            to.put(Object::Concept, concept)?;
        }
        Ok(())
    }

    /// Adds the resources, scopes, entities and endpoints.
    fn put_catalogue(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (id, description) in &self.resources {
            let resource = Resource {
                org: to.code.clone(),
                id: id.clone(),
                description: description.clone(),
                meta: Meta::default(),
            };
            to.put(Object::Resource, resource)?;
        }

        for (id, part) in &self.scopes {
            let scope = Scope {
                org: to.code.clone(),
                id: id.clone(),
                description: part.description.clone(),
                own: part.own,
                meta: Meta::default(),
            };
            to.put(Object::Scope, scope)?;
        }

        for (id, name) in &self.entities {
            let entity = Entity {
                org: to.code.clone(),
                id: id.clone(),
                name: name.clone(),
                meta: Meta::default(),
            };
            to.put(Object::Entity, entity)?;
        }

        let existing = org.endpoints.values().filter(|_| !self.endpoints.is_empty());
        let existing: BTreeMap<_, &Endpoint> =
            existing.map(|it| ((&*it.method, &*it.template), &**it)).collect();
        for (key, part) in &self.endpoints {
            let endpoint = endpoint(org, key, part, &existing)?;
            to.put(Object::Endpoint, endpoint)?;
        }
        Ok(())
    }

    /// Adds the access groups, access controls, permission sets and roles.
    fn put_bundles(&self, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (id, part) in &self.access_groups {
            let group = group(&to.code, id, part)?;
            to.put(Object::Group, group)?;
        }

        for (id, part) in &self.access_controls {
            let control = Control {
                org: to.code.clone(),
                id: id.clone(),
                name: part.name.clone(),
                description: part.description.clone(),
                audience: part.audience,
                scopes: Arc::new(part.scopes.clone()),
                meta: Meta::default(),
            };
            to.put(Object::Control, control)?;
        }

        for (id, part) in &self.permission_sets {
            let set = PermissionSet {
                org: to.code.clone(),
                id: id.clone(),
                name: part.name.clone(),
                description: part.description.clone(),
                grants: set_grants(part),
                meta: Meta::default(),
            };
            to.put(Object::Set, set)?;
        }

        for (id, part) in &self.roles {
            let role = Role {
                org: to.code.clone(),
                id: id.clone(),
                name: part.name.clone(),
                description: part.description.clone(),
                rights: Arc::new(part.rights.clone()),
                meta: Meta::default(),
            };
            to.put(Object::Role, role)?;
        }
        Ok(())
    }

    /// Adds the org itself, its settings and the options of its issuers.
    fn put_org(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        let Some(part) = &self.org else { return Ok(()) };

        let default_group = to.group(&part.default_group);
        let wanted = [&default_group, &to.group(&part.default_trial)];
        let default_trial = trial(wanted, Some([&org.org.default_group, &org.org.default_trial]));
        let record = Org {
            org: to.code.clone(),
            name: part.name.clone().unwrap_or_else(|| org.org.name.clone()),
            active: !part.suspended,
            default_observe: part.default_observe && default_group.is_some(),
            default_group,
            default_trial,
            meta: Meta::default(),
        };
        to.put(Object::Org, record)?;

        let settings = Settings {
            org: to.code.clone(),
            contact: part.contact.clone(),
            least_privilege_registration: part.least_privilege_registration,
            approval_required: part.approval_required,
            issuers: part.issuers.clone(),
            meta: Meta::default(),
        };
        to.put(Object::Settings, settings)?;

        issuers::put_options(org, part, to)
    }

    fn put_stores(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (code, part) in &self.stores {
            let group = to.group(&part.group);
            let present = org.stores.get(code).map(|store| [&store.group, &store.trial]);
            let trial = trial([&group, &to.group(&part.trial)], present);
            let details = store_details(org, code, part);
            let store = Store {
                org: to.code.clone(),
                code: code.clone(),
                name: part.name.clone(),
                zone: part.zone.clone(),
                concept: part.concept.clone(),
                active: !part.suspended,
                observe: part.observe && group.is_some(),
                group,
                trial,
                details: details.map(Arc::new),
                meta: Meta::default(),
            };

            let (store, end_of_break_glass) = under_break_glass(org, store);
            to.put(Object::Store, store)?;
            to.changes.extend(end_of_break_glass);
        }
        Ok(())
    }

    fn put_tills(&self, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (store, store_part) in &self.stores {
            for (code, part) in &store_part.tills {
                let till = Till {
                    org: to.code.clone(),
                    store: store.clone(),
                    code: code.clone(),
                    name: part.name.clone(),
                    active: !part.suspended,
                    meta: Meta::default(),
                };
                to.put(Object::Till, till)?;
            }
        }
        Ok(())
    }

    fn put_user_groups(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (id, part) in &self.user_groups {
            let existing = org.user_groups.get(id).map(|group| &**group);
            let group = UserGroup {
                org: to.code.clone(),
                id: id.clone(),
                name: part.name.clone(),
                description: part.description.clone(),
                audience: part.audience,
                controls: Arc::new(controls(id, part, existing)?),
                meta: Meta::default(),
            };
            to.put(Object::UserGroup, group)?;
        }
        Ok(())
    }

    /// Owners come first, so that the org has a new owner before it loses the old one.
    fn put_users(&self, org: &OrgState, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        let (owners, others): (Vec<_>, Vec<_>) =
            self.users.iter().partition(|(_, part)| is_active_owner(part));
        for (id, part) in owners.into_iter().chain(others) {
            let user = user(org, id, part)?;
            temporary_places::put_user(org, user, to)?;
        }
        Ok(())
    }

    fn put_applications(&self, to: &mut Difference<'_>) -> Result<(), BadDocument> {
        for (id, part) in &self.applications {
            let path = format!("applications.{id}.roles");
            let roles = placeless(&part.roles, path, |role, assigned| RoleGrant {
                role,
                bounds: assigned.bounds(),
            })?;

            let application = Application {
                org: to.code.clone(),
                id: id.clone(),
                name: part.name.clone(),
                kind: part.kind,
                active: !part.suspended,
                roles: Arc::new(roles),
                inert_roles: Arc::new(part.inert_roles.clone()),
                scopes: Arc::new(part.scopes.clone()),
                group: to.group(&part.access_group),
                source: part.source.clone(),
                external: part.external,
                meta: Meta::default(),
            };
            to.put(Object::Application, application)?;
        }
        Ok(())
    }
}

/// An allocated group, and the one on trial.
type Groups<'a> = [&'a Option<GroupId>; 2];

/// The trial to store. As with a command, allocating a group ends its trial (AG-33).
fn trial(wanted: Groups<'_>, present: Option<Groups<'_>>) -> Option<GroupId> {
    let [group, trial] = wanted;
    trial.clone().filter(|_| trial != group || present == Some(wanted))
}

fn is_active_owner(part: &UserPart) -> bool {
    part.user_type == UserType::Owner && part.suspended.is_none()
}

/// Returns codes with their parts, parents first. Codes in a cycle come last; planning refuses
/// them.
fn parents_first<C: Ord, P>(
    parts: &BTreeMap<C, P>,
    parent: impl Fn(&P) -> Option<&C>,
) -> Vec<(&C, &P)> {
    let depth = |code: &C| {
        std::iter::successors(parts.get(code), |part| parts.get(parent(part)?))
            .take(parts.len() + 1)
            .count()
    };
    let mut all: Vec<(&C, &P)> = parts.iter().collect();
    all.sort_by_cached_key(|(code, _)| depth(code));
    all
}
