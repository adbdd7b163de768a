//! Makes a selection: finds the objects, and adds what they depend on.

use std::collections::BTreeSet;

use bailiwick_model::ids::{EntityId, ModuleId, ResourceId, ScopeId};
use bailiwick_model::object::{Endpoint, Object};
use bailiwick_model::path::{method_and_parts, takes_calls};
use bailiwick_model::scopes::{self, Tier};
use bailiwick_model::state::{OrgState, State};
use bailiwick_plan::find_bundle;

use super::{Granted, Selected, SelectionError, creator_table, endpoints, granted};
use super::{held_scopes, matchable, permissions};
use crate::cancel;
use crate::document::convert::*;
use crate::document::limits::limits_parts;
use crate::document::parts::*;

impl Document {
    /// The document that copies some objects of an organisation.
    pub fn from_selection(
        state: &State,
        org: &OrgState,
        selected: &[Selected],
    ) -> Result<Self, SelectionError> {
        let mut collector = Collector { state, org, document: Self::default() };
        let mut permitted = BTreeSet::new();
        for selected in selected {
            let (id, object) = resolve(state, org, selected)?;
            collector.add_selected(&object);
            permitted.extend(endpoints(&state.platform, org, &object).map(|it| it.id.clone()));

            // The endpoints in the document say what an access group grants.
            let is_group = matches!(object, Object::Group(_));
            let lines = if is_group { Granted::new() } else { granted(state, org, &object) };
            collector.document.selection.insert(selected.kind.named(id).to_string().into(), lines);
        }

        // Without `/orders/export`, its calls would fall to a permitted `/orders/{id}`.
        let templates = Vec::from_iter(permitted.iter().map(|id| method_and_parts(id.as_str())));
        for endpoint in matchable(org) {
            cancel::checkpoint();
            let own = method_and_parts(endpoint.id.as_str());
            if permitted.contains(&endpoint.id) || templates.iter().any(|it| takes_calls(&own, it))
            {
                collector.add_endpoint(endpoint);
            }
        }
        Ok(collector.document)
    }
}

fn resolve(
    state: &State,
    org: &OrgState,
    selected: &Selected,
) -> Result<(String, Object), SelectionError> {
    let Selected { kind, name } = selected;
    let bundle = find_bundle(state, org, kind.as_str(), name);
    let id = bundle.as_ref().unwrap_or(name);

    match kind.find(org, id) {
        Some(object) => Ok((id.clone(), object)),
        None if bundle.is_some() => Err(SelectionError::Invalid(format!(
            "{} is built in, and the destination has its own: select a custom one",
            selected.describe()
        ))),
        None => Err(SelectionError::NotFound(format!(
            "{} not found in organisation `{}`",
            selected.describe(),
            org.org.org
        ))),
    }
}

/// Adds objects to a document. It omits references to what no longer exists: they grant nothing
/// here, but could at the destination.
struct Collector<'a> {
    state: &'a State,
    org: &'a OrgState,
    document: Document,
}

impl Collector<'_> {
    fn add_selected(&mut self, object: &Object) {
        let Self { state, org, .. } = *self;
        let platform = &*state.platform;

        match object {
            Object::Group(group) => {
                group.grants.iter().for_each(|grant| self.add_resource(&grant.resource));
                let part = GroupPart { inactive: false, ..group_part(group) };
                self.document.access_groups.insert(group.id.clone(), part);
            }
            Object::Set(set) => {
                permissions(platform, org, set).iter().for_each(|it| self.add_module(&it.module));
                let mut part = set_part(set);
                part.grants.retain(|module, actions| {
                    let offered = org.offered(platform, module.as_str());
                    offered.inspect(|offered| *actions &= *offered).is_some()
                });
                self.document.permission_sets.insert(set.id.clone(), part);
            }
            Object::Control(control) => {
                let held = held_scopes(platform, org, control);
                for (entity, table) in org.tables() {
                    if table.scopes().any(|scope| held.contains(scope)) {
                        self.add_entity(entity);
                    }
                }
                let mut part = control_part(control);
                part.scopes.retain(|scope| self.add_scope(scope));
                self.document.access_controls.insert(control.id.clone(), part);
            }
            Object::Role(role) => {
                let mut part = role_part(role);
                part.rights.retain(|right| platform.privilege(right.as_str()).is_some());
                self.document.roles.insert(role.id.clone(), part);
            }
            Object::Rule(rule) => {
                if let Some((entity, _)) = creator_table(org, rule) {
                    self.add_entity(entity);
                }
                if let Some(group) = org.user_groups.get(&rule.terms.group) {
                    // The rule needs the group, but none of the group's other grants.
                    let part = UserGroupPart {
                        controls: Vec::new(),
                        permission_sets: Vec::new(),
                        may_assign: BTreeSet::new(),
                        ..user_group_part(org, group)
                    };
                    self.document.user_groups.insert(group.id.clone(), part);
                }
                self.document.limits.extend(limits_parts(org).remove_entry(&rule.id));
                self.document.rules.insert(rule.id.clone(), Some(rule.terms.clone().into()));
            }
            _cannot_be_selected => {}
        }
    }

    /// Adds an endpoint. It is never open to everyone, which no selected object has asked for.
    fn add_endpoint(&mut self, endpoint: &Endpoint) {
        let mut part = EndpointPart { open: false, ..endpoint_part(endpoint) };
        endpoint.resource.iter().for_each(|resource| self.add_resource(resource));

        let listed = part.scopes.len();
        part.scopes.retain(|scope| self.add_scope(scope));
        if part.all_scopes && part.scopes.len() < listed {
            part.scopes.clear();
        }

        part.permissions.clear();
        for permission in endpoint.routes.iter().flat_map(|routes| &routes.permissions) {
            if self.org.offered(&self.state.platform, permission.module.as_str()).is_some() {
                self.add_module(&permission.module);
                part.permissions.push(permission.to_string());
            }
        }
        self.document.endpoints.insert(endpoint_key(endpoint), part);
    }

    fn add_resource(&mut self, id: &ResourceId) {
        if let Some(resource) = self.org.resources.get(id) {
            self.document.resources.insert(id.clone(), resource.description.clone());
        }
    }

    fn add_module(&mut self, id: &ModuleId) {
        if let Some(actions) = self.org.custom_modules().get(id) {
            self.document.modules.insert(id.clone(), *actions);
        }
    }

    /// Adds what defines a scope. Returns whether the scope exists.
    fn add_scope(&mut self, id: &ScopeId) -> bool {
        let Some(found) = scopes::find(&self.state.platform, self.org, id) else { return false };

        match (found.tier, self.org.scopes.get(id), &found.entity) {
            (Tier::Tenant, Some(scope), _) => {
                let part = ScopePart { description: scope.description.clone(), own: scope.own };
                self.document.scopes.insert(id.clone(), part);
            }
            (Tier::Generated, _, Some(entity)) => self.add_entity(entity),
            _of_the_platform => {}
        }
        true
    }

    /// Adds an entity with its action table, and the scopes that the table names.
    fn add_entity(&mut self, id: &EntityId) {
        let org = self.org;
        let Some(entity) = org.entities.get(id) else { return };
        if self.document.entities.insert(id.clone(), entity.name.clone()).is_some() {
            return;
        }

        let Some(table) = org.attachments.action_table(&org.org.org, id) else { return };
        self.document.action_tables.insert(id.clone(), table_part(table));
        for scope in table.scopes() {
            self.add_scope(scope);
        }
    }
}
