//! Applies a selection at its destination, which keeps every dependency that it already has.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::mem::take;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_model::access::{Class, Grant, Level, Levels, Narrow};
use bailiwick_model::access_rule::RuleTerms;
use bailiwick_model::ids::{EndpointId, ObjectId, ResourceId};
use bailiwick_model::name::Name;
use bailiwick_model::object::{Delta, Endpoint, Group, Object};
use bailiwick_model::report::wording::{among, counted};
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State, USER_GROUP, shown_name};
use bailiwick_plan::{endpoint_id, find_bundle};

use super::{Granted, Selected, SelectedKind, SelectionError, granted, matchable, permits};
use crate::document::convert::{endpoint, endpoint_key, group, group_part, order_narrowings};
use crate::document::parts::Document;

/// A selected object at the destination.
struct CopiedObject {
    /// The object by the ID that it has there.
    id: Selected,
    /// The object by its name, for messages.
    title: String,
    /// What the original grants.
    original: Granted,
}

impl Document {
    /// Returns the changes that copy a selection to an organisation, and warnings for their preview.
    /// Without `force`, fails unless each copy grants what its original does.
    pub fn copy_to(
        mut self,
        state: &State,
        org: &OrgState,
        force: bool,
    ) -> Result<(Vec<Delta>, Vec<String>), SelectionError> {
        self.check_sections()?;
        self.list_endpoints_of_groups(org)?;
        let copies = self.take_over_ids(state, org)?;
        self.fit_rules(state, org)?;
        self.omit_existing_dependencies(state, org);
        let mut warnings = self.fit_groups(state, org, &copies)?;

        let changes = self.changes(state, org, false)?;
        let (after, org_after) = applied(state, org, &changes);
        for copy in &copies {
            let Some(object) = copy.id.kind.find(&org_after, &copy.id.name) else { continue };
            match difference(copy, &granted(&after, &org_after, &object)) {
                Some(difference) if !force => return Err(SelectionError::Differs(difference)),
                difference => warnings.extend(difference),
            }
        }

        let replaced = copies.iter().filter_map(|copy| replacement(org, copy, &changes));
        let warnings = replaced.chain(warnings).chain(shared_endpoints(org, &changes)).collect();
        Ok((changes, warnings))
    }

    fn check_sections(&self) -> Result<(), SelectionError> {
        let sections = [
            ("org", self.org.is_some()),
            ("zones", !self.zones.is_empty()),
            ("concepts", !self.concepts.is_empty()),
            ("stores", !self.stores.is_empty()),
            ("hours", !self.hours.is_empty()),
            ("exclusions", !self.exclusions.is_empty()),
            ("users", !self.users.is_empty()),
            ("applications", !self.applications.is_empty()),
        ];

        match sections.into_iter().find(|(_, is_given)| *is_given) {
            Some((name, _)) => Err(SelectionError::Invalid(format!(
                "a file with `selection` cannot have `{name}`: apply that as a file of its own"
            ))),
            None => Ok(()),
        }
    }

    /// Records what each access group permits, as the endpoints were mapped at the source.
    fn list_endpoints_of_groups(&mut self, org: &OrgState) -> Result<(), SelectionError> {
        let code = &org.org.org;
        let endpoints =
            self.endpoints.iter().map(|(key, it)| endpoint(org, key, it, &BTreeMap::new()));
        let endpoints: Vec<Endpoint> = endpoints.collect::<Result<_, _>>()?;

        for (id, part) in &self.access_groups {
            let mut group = group(code, id, part)?;
            order_narrowings(&mut group);

            let permitted = endpoints.iter().filter(|it| it.matchable && permits(&group, it));
            let key = SelectedKind::AccessGroup.named(id).to_string();
            self.selection.insert(key.into(), permitted.map(|it| it.id.as_str().into()).collect());
        }
        Ok(())
    }

    /// Gives each selected object the ID of the one that it replaces, if there is one.
    fn take_over_ids(
        &mut self,
        state: &State,
        org: &OrgState,
    ) -> Result<Vec<CopiedObject>, SelectionError> {
        let mut ids = Ids { state, org, selection: take(&mut self.selection), copies: Vec::new() };
        ids.assign(SelectedKind::AccessGroup, &mut self.access_groups, |it| &it.name)?;
        ids.assign(SelectedKind::PermissionSet, &mut self.permission_sets, |it| &it.name)?;
        ids.assign(SelectedKind::AccessControl, &mut self.access_controls, |it| &it.name)?;
        ids.assign(SelectedKind::Role, &mut self.roles, |it| &it.name)?;

        for id in self.rules.keys() {
            let rule = SelectedKind::Rule.named(id);
            ids.record(&rule, rule.clone(), rule.describe());
        }
        Ok(ids.copies)
    }

    /// Makes the rules name the destination's user groups, and only places that it has. A copy that
    /// loses a place then differs from its original.
    fn fit_rules(&mut self, state: &State, org: &OrgState) -> Result<(), SelectionError> {
        let mut group_ids = BTreeMap::new();
        for (source, part) in take(&mut self.user_groups) {
            let id =
                counterpart(state, org, USER_GROUP, &source, &part.name).unwrap_or_else(|| {
                    let id = unused_id(state, org, USER_GROUP, &source);
                    self.user_groups.insert(id.clone(), part);
                    id
                });
            group_ids.insert(source, id);
        }

        for (id, part) in &mut self.rules {
            let Some(mut terms) = part.take().map(RuleTerms::from) else { continue };

            if let Some(group) = group_ids.get(&terms.group) {
                terms.group = group.clone();
            }

            if !terms.at.is_empty() && !terms.at.iter().any(|place| place.is_known(org)) {
                return Err(SelectionError::Invalid(format!(
                    "rule `{id}` applies only at {}, which organisation `{}` lacks: create the \
                     places there first",
                    listed(&terms.at),
                    org.org.org
                )));
            }
            terms.at.retain(|place| place.is_known(org));
            terms.except.retain(|place| place.is_known(org));
            *part = Some(terms.into());

            // The limits of a replaced rule go with it.
            let limits = self.limits.entry(id.clone()).or_default();
            limits.retain(|place, _| place.is_known(org));
            for place in org.local_limits(id).into_iter().flat_map(|present| present.places()) {
                limits.entry(place.clone()).or_default();
            }
        }
        Ok(())
    }

    fn omit_existing_dependencies(&mut self, state: &State, org: &OrgState) {
        let platform = &*state.platform;
        let keys = BTreeSet::from_iter(org.endpoints.values().map(|it| endpoint_key(it)));
        let has_endpoint = |key: &Arc<str>| {
            let (method, path) = key.split_once(' ').unwrap_or_default();
            let id = endpoint_id(method, path);
            keys.contains(key) || id.is_ok_and(|(id, _)| org.endpoints.contains_key(&id))
        };

        self.endpoints.retain(|key, _| !has_endpoint(key));
        self.resources.retain(|id, _| !org.resources.contains_key(id));
        self.scopes.retain(|id, _| scopes::find(platform, org, id).is_none());
        self.entities.retain(|id, _| !org.entities.contains_key(id));
        self.action_tables.retain(|id, _| org.attachments.action_table(&org.org.org, id).is_none());
        self.modules.retain(|id, _| org.offered(platform, id.as_str()).is_none());
    }

    /// Changes the cells that would permit other endpoints than those of the original. Returns a
    /// warning for each group that has such cells.
    fn fit_groups(
        &mut self,
        state: &State,
        org: &OrgState,
        copies: &[CopiedObject],
    ) -> Result<Vec<String>, SelectionError> {
        let (_, org_after) = applied(state, org, &self.changes(state, org, false)?);

        let mut warnings = Vec::new();
        for copy in copies.iter().filter(|copy| copy.id.kind == SelectedKind::AccessGroup) {
            let Some(group) = org_after.groups.get(copy.id.name.as_str()) else { continue };
            let (grants, changed) = fitted_cells(group, &org_after, &copy.original);
            let active = org.groups.get(&group.id).is_none_or(|replaced| replaced.active);
            let fitted = Group { grants: Arc::new(grants), active, ..Group::clone(group) };
            self.access_groups.insert(group.id.clone(), group_part(&fitted));

            if !changed.is_empty() {
                warnings.push(format!(
                    "the destination has other endpoints in these cells, so {} is narrowed to those \
                     that the original grants: {}",
                    copy.title,
                    listed(&changed)
                ));
            }
        }
        Ok(warnings)
    }
}

/// Decides which IDs the selected objects have at the destination.
struct Ids<'a> {
    state: &'a State,
    org: &'a OrgState,
    selection: BTreeMap<Arc<str>, Granted>,
    copies: Vec<CopiedObject>,
}

impl Ids<'_> {
    fn assign<K: Ord + Clone + Display + FromStr, P>(
        &mut self,
        kind: SelectedKind,
        section: &mut BTreeMap<K, P>,
        name_of: fn(&P) -> &Name,
    ) -> Result<(), SelectionError> {
        let Self { state, org, .. } = *self;

        for (source, part) in take(section) {
            let title = kind.named(name_of(&part)).describe();
            let existing = counterpart(state, org, kind.as_str(), &source, name_of(&part));
            let is_built_in = |id: &K| kind.find(org, &id.to_string()).is_none();
            if existing.as_ref().is_some_and(is_built_in) {
                return Err(SelectionError::Invalid(format!(
                    "{title} has the name or the ID of a built-in one in organisation `{}`: copy \
                     a clone of it with another name",
                    org.org.org
                )));
            }

            let id = existing.unwrap_or_else(|| unused_id(state, org, kind.as_str(), &source));
            if section.insert(id.clone(), part).is_some() {
                return Err(SelectionError::Invalid(format!(
                    "{title} and another selected object would both replace `{id}`: rename one"
                )));
            }
            self.record(&kind.named(source), kind.named(id), title);
        }
        Ok(())
    }

    fn record(&mut self, source: &Selected, id: Selected, title: String) {
        let original = self.selection.remove(source.to_string().as_str()).unwrap_or_default();
        self.copies.push(CopiedObject { id, title, original });
    }
}

/// The ID of the destination's object that has this name, or else this ID.
fn counterpart<K: Display + FromStr>(
    state: &State,
    org: &OrgState,
    kind: &'static str,
    id: &K,
    name: &Name,
) -> Option<K> {
    let id = id.to_string();
    let by_id = || find_bundle(state, org, kind, &id).filter(|found| *found == id);
    find_bundle(state, org, kind, name.as_str()).or_else(by_id)?.parse().ok()
}

/// The ID of a new object. It gets a number if the destination has removed an object with this ID.
fn unused_id<K: Clone + Display + FromStr>(
    state: &State,
    org: &OrgState,
    kind: &'static str,
    id: &K,
) -> K {
    let is_retired = |id: &K| org.retired.contains_key(format!("{kind}:{id}").as_str());
    if !is_retired(id) {
        return id.clone();
    }

    let is_free =
        |id: &K| !is_retired(id) && find_bundle(state, org, kind, &id.to_string()).is_none();
    let mut numbered = (2_u32..).map_while(|number| format!("{id}-{number}").parse::<K>().ok());
    numbered.find(is_free).unwrap_or_else(|| id.clone())
}

/// The state and the organisation after some changes, with the rules as they are written.
fn applied(state: &State, org: &OrgState, changes: &[Delta]) -> (State, OrgState) {
    let mut after = state.as_written(&org.org.org).into_owned();
    changes.iter().for_each(|change| after.apply(change));

    let org = after.orgs.get(&org.org.org).map_or(org, |org| &**org).clone();
    (after, org)
}

/// The cells with which a group permits exactly the wanted endpoints that have a resource, and the
/// names of the cells that had to change.
fn fitted_cells(group: &Group, org: &OrgState, wanted: &Granted) -> (Vec<Grant>, Vec<String>) {
    let mut by_cell: BTreeMap<(&ResourceId, Class), Vec<&Endpoint>> = BTreeMap::new();
    for endpoint in matchable(org) {
        if let Some(resource) = &endpoint.resource {
            by_cell.entry((resource, endpoint.class)).or_default().push(endpoint);
        }
    }

    let mut cells: BTreeMap<_, _> =
        group.grants.iter().map(|cell| ((&cell.resource, cell.class), cell.clone())).collect();
    let mut changed = Vec::new();
    for ((resource, class), endpoints) in by_cell {
        let (needed, others): (Vec<&Endpoint>, Vec<&Endpoint>) =
            endpoints.into_iter().partition(|it| wanted.contains(it.id.as_str()));
        let is_complete = needed.iter().all(|it| permits(group, it));
        let mut excess = ids(others.into_iter().filter(|it| permits(group, it)));
        if is_complete && excess.is_empty() {
            continue;
        }

        changed.push(format!("{resource} ({class})"));
        let (levels, narrow) = match cells.remove(&(resource, class)) {
            Some(cell) if is_complete && !matches!(cell.narrow, Some(Narrow::Only(_))) => {
                excess.extend(cell.narrow.iter().flat_map(Narrow::endpoints).cloned());
                (cell.levels, Narrow::Except(excess))
            }
            _ if needed.is_empty() => continue,
            _ => (needed.iter().map(|it| level_of(it)).collect(), Narrow::Only(ids(needed))),
        };
        let cell = Grant { resource: resource.clone(), class, levels, narrow: Some(narrow) };
        cells.insert((resource, class), cell);
    }
    (cells.into_values().collect(), changed)
}

fn ids<'a>(endpoints: impl IntoIterator<Item = &'a Endpoint>) -> Vec<EndpointId> {
    endpoints.into_iter().map(|endpoint| endpoint.id.clone()).collect()
}

fn level_of(endpoint: &Endpoint) -> Levels {
    match endpoint.level {
        Level::Read => Levels::R,
        Level::Write => Levels::W,
    }
}

/// Describes how the grants of a copy differ from those of its original, if they do.
fn difference(copy: &CopiedObject, granted: &Granted) -> Option<String> {
    let sides = [("copy", granted, &copy.original), ("original", &copy.original, granted)];

    let mut parts = Vec::new();
    for (side, own, other) in sides {
        let lines = Vec::from_iter(own.difference(other).map(|line| format!("`{line}`")));
        parts
            .extend((!lines.is_empty()).then(|| format!("only the {side} has {}", listed(&lines))));
    }

    let cause = "differs from the original, because the destination has other definitions";
    (!parts.is_empty()).then(|| format!("the copy of {} {cause}: {}", copy.title, parts.join("; ")))
}

fn replacement(org: &OrgState, copy: &CopiedObject, changes: &[Delta]) -> Option<String> {
    let replaced = copy.id.kind.find(org, &copy.id.name)?;
    let id = replaced.id().subject();
    changes.iter().filter_map(Delta::id).map(ObjectId::subject).find(|changed| *changed == id)?;

    let name = shown_name(&replaced).map_or(copy.id.name.as_str(), Name::as_str);
    let replaced = copy.id.kind.named(name).describe();
    Some(format!("the copy replaces {replaced} at the destination"))
}

/// Warns of new endpoints that fall into the cells of other access groups. A preview counts only
/// the groups that are in use, and the planner warns only of new resources.
fn shared_endpoints(org: &OrgState, changes: &[Delta]) -> Option<String> {
    let has_resource =
        |endpoint: &Endpoint| endpoint.resource.iter().any(|id| org.resources.contains_key(id));

    let mut endpoints = Vec::new();
    let mut groups = Vec::from_iter(org.groups.values().filter(|group| !group.wildcard));
    for change in changes {
        match &change.after {
            Some(Object::Endpoint(endpoint)) if has_resource(endpoint) => endpoints.push(endpoint),
            Some(Object::Group(replaced)) => groups.retain(|group| group.id != replaced.id),
            _other => {}
        }
    }

    endpoints.retain(|endpoint| groups.iter().any(|group| permits(group, endpoint)));
    groups.retain(|group| endpoints.iter().any(|endpoint| permits(group, endpoint)));

    let names = Vec::from_iter(groups.iter().map(|group| &group.name));
    let added = counted(endpoints.len() as u64, "endpoint");
    (!names.is_empty()).then(|| {
        format!("the copy adds {added} that other access groups grant: {}", listed(&names))
    })
}

fn listed(items: &[impl Display]) -> String {
    among(items, items.len() as u64)
}
