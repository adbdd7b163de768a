//! The rights of one subject, arranged for reading: what it may do, where, until when and through
//! which assignment.
//!
//! The rights are those of [`what_can`], which any viewer who may check the subject can request.
//! Everything added to them, such as names and rights that are not held, is limited to what the
//! viewer sees.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::{Viewer, Visibility};
use bailiwick_decide::index::Index;
use bailiwick_model::access::Class;
use bailiwick_model::ids::{ControlId, ModuleId, ResourceId, UserGroupId};
use bailiwick_model::name::Name;
use bailiwick_model::object::{Group, Store, User};
use bailiwick_model::permission::Actions;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::platform::Platform;
use bailiwick_model::reach::Reach;
pub use bailiwick_model::report::rights::{
    AppliedGroup, Basis, ModuleRights, ResourceCell, ResourceRights, Right, Rights, Source,
};
use bailiwick_model::report::what_can::{EndpointCan, WhatCan};
use bailiwick_model::report::whoami::{Who, WhoAmI};
use bailiwick_model::request::{Context, Obligations, Reason, Subject};
use bailiwick_model::state::{OrgState, State, Via};
use bailiwick_model::temporary_places::has_time_left;

use super::actions::written_tests;
use super::inherited::inherited_sets;
use super::split::places_of_rule;
use super::what_can::{permissions, what_can};
use super::whoami::whoami;

/// The most entries in one section of the report. It keeps a reply within one message.
const SECTION_ENTRIES: usize = 10_000;
/// The most places that a source lists by name.
const LISTED_PLACES: usize = 20;

/// Returns the rights of a subject. `None` if it does not exist or the viewer may not check it.
pub fn rights(
    state: &State,
    index: &Index,
    viewer: &Viewer,
    org: &str,
    subject: Subject<'_>,
) -> Option<Rights> {
    if !viewer.sees_org(org) || !viewer.may_check(state, org, subject, None) {
        return None;
    }

    let whole = state.orgs.get(org)?;
    let visibility = Visibility::new(state, viewer);
    let mut builder = Builder {
        state,
        org: whole,
        seen_org: visibility.state.orgs.get(org)?,
        seen_platform: &visibility.state.platform,
        positions: BTreeMap::new(),
        rights: Rights {
            subject: subject.to_string(),
            revision: state.revision,
            ..Rights::default()
        },
    };

    let mut can = what_can(state, index, org, subject, Context::default());
    builder.rights.closed = can.closed;
    builder.rights.omitted = truncate(&mut can.scopes) + truncate(&mut can.endpoints);

    match subject {
        Subject::User(id) => {
            let user = whole.users.get(id)?;
            builder.rights.user_type = Some(user.user_type);
            builder.rights.places.clone_from(&user.more().places);
            builder.rights.temporary_places = whole.temporary_places(&user.id).to_vec();
            let held = whoami(state, &whole.org.org, subject)?;
            builder.add_modules(user, &held);
            builder.rights.inherited_sets = inherited_sets(state, whole, user);
            builder.rights.omitted += truncate(&mut builder.rights.inherited_sets);
            builder.add_holdings(&can, &held);
            builder.add_rules(user);
            builder.add_assignable(user);
            builder.add_scheduled_placements(user);
        }
        Subject::Application(id) => {
            let group = whole.applications.get(id)?.group.as_ref();
            if let Some(group) = group.and_then(|id| whole.groups.get(id)) {
                builder.add_group(group, Basis::Allocated, false, &[]);
            }
            builder.add_holdings(&can, &whoami(state, &whole.org.org, subject)?);
            builder.add_endpoints(&can);
        }
        Subject::Store(code) => {
            let store = whole.stores.get(code)?;
            builder.rights.name = store.name.to_string();
            builder.add_store(store);
            builder.add_endpoints(&can);
        }
        Subject::Till(id) => {
            let (store, code) = id.split_once('/')?;
            let till = whole.tills.get(&(store.parse().ok()?, code.parse().ok()?))?;
            builder.rights.name = name_or(till.name.as_ref(), id);
            if !till.active {
                builder.rights.closed.get_or_insert(Reason::TillSuspended);
            }
            builder.add_store(whole.stores.get(store)?);
            builder.add_endpoints(&can);
        }
    }
    Some(builder.rights)
}

struct Builder<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// The organisation and the catalogue without what is hidden from the viewer.
    seen_org: &'a OrgState,
    seen_platform: &'a Platform,
    positions: BTreeMap<Source, usize>,
    rights: Rights,
}

impl Builder<'_> {
    /// Returns the position of a source, and adds the source if it is new.
    fn source(&mut self, through: String, places: &[Place], bounds: Bounds) -> usize {
        let places = if places.contains(&Place::Org) { &[] } else { places };
        let source = Source {
            through,
            places: places.iter().take(LISTED_PLACES).cloned().collect(),
            more_places: places.len().saturating_sub(LISTED_PLACES) as u64,
            bounds,
        };
        *self.positions.entry(source).or_insert_with_key(|source| {
            self.rights.sources.push(source.clone());
            self.rights.sources.len() - 1
        })
    }

    fn add_modules(&mut self, user: &User, held: &WhoAmI) {
        let names: BTreeMap<_, _> = held.sets.iter().map(|set| (&set.set, &set.name)).collect();
        let seen = Some(self.seen_platform).filter(|platform| !platform.modules.is_empty());
        let mut modules: BTreeMap<ModuleId, Vec<(Actions, usize)>> = seen
            .into_iter()
            .flat_map(|platform| self.org.modules(platform))
            .map(|module| (module.id.clone(), Vec::new()))
            .collect();

        let mut granted = permissions(self.state, self.org, user);
        granted.retain(|_| self.rights.closed.is_none());
        for (permission, group) in granted {
            let mut through = match &permission.set {
                Some(set) => name_or(names.get(set).and_then(|name| name.as_ref()), set.as_str()),
                None => "owner".to_owned(),
            };
            if let Some(group) = group {
                through = format!("{} › {through}", self.user_group_name(group));
            }
            let source = self.source(through, &permission.places, permission.bounds);
            modules
                .entry(permission.module.clone())
                .or_default()
                .push((permission.actions, source));
        }

        self.rights.modules =
            modules.into_iter().map(|(module, grants)| ModuleRights { module, grants }).collect();
    }

    /// Adds what users and applications have in common.
    fn add_holdings(&mut self, can: &WhatCan, held: &WhoAmI) {
        self.rights.name = held.name.to_string();
        self.rights.contact = held.contact.as_deref().map(str::to_owned);
        self.add_roles(can, held);
        self.add_scopes(can);
        self.add_scheduled(held);
    }

    /// Adds the roles that are in force and grant something, and their privileges.
    fn add_roles(&mut self, can: &WhatCan, held: &WhoAmI) {
        let is_denied_everything = can.closed.is_some();
        if is_denied_everything {
            return;
        }

        // A role's own source is its assignment, and the role is the source of its privileges.
        let mut sources = BTreeMap::new();
        for role in held.roles.iter().filter(|role| role.in_force && !role.inert) {
            let name = name_or(role.name.as_ref(), role.role.as_str());
            sources.insert(&role.role, self.source(name.clone(), &[], role.bounds));
            let direct = self.source("direct assignment".to_owned(), &[], role.bounds);
            self.rights.roles.push(Right { name, note: String::new(), sources: vec![direct] });
        }

        for privilege in &can.privileges {
            let Some(source) = sources.get(&privilege.role) else { continue };
            let id = privilege.privilege.as_str();
            let note = self.seen_platform.privilege(id).map_or("", |seen| &seen.description);
            add_right(&mut self.rights.privileges, id, note, *source);
        }
    }

    fn add_scopes(&mut self, can: &WhatCan) {
        let mut scopes: Vec<_> = can.scopes.iter().collect();
        scopes.sort_by_key(|held| &held.scope);
        for held in scopes {
            let through = match (&held.group, &held.control) {
                (Some(group), Some(control)) => {
                    format!("{} › {}", self.user_group_name(group), self.control_name(control))
                }
                (Some(group), None) => format!("{} › default scopes", self.user_group_name(group)),
                (None, _) if self.rights.user_type.is_some() => "owner".to_owned(),
                (None, _) => "direct assignment".to_owned(),
            };
            let source = self.source(through, &held.places, held.bounds);
            let note = held.implied_by.as_ref().map(|scope| format!("included in {scope}"));
            add_right(
                &mut self.rights.scopes,
                held.scope.as_str(),
                &note.unwrap_or_default(),
                source,
            );
        }
    }

    fn add_scheduled(&mut self, held: &WhoAmI) {
        let sets = held.sets.iter().map(|set| {
            let name = name_or(set.name.as_ref(), set.set.as_str());
            (name, "permission set", set.places.as_slice(), set.bounds)
        });
        let roles = held.roles.iter().map(|role| {
            (name_or(role.name.as_ref(), role.role.as_str()), "role", &[][..], role.bounds)
        });
        let groups = held.groups.iter().map(|membership| {
            let name = self.user_group_name(&membership.group);
            (name, "user group", held_places(held), membership.bounds)
        });

        let scheduled: Vec<_> = sets
            .chain(roles)
            .chain(groups)
            .filter(|(.., bounds)| bounds.not_before.is_some_and(|from| from > self.state.clock))
            .collect();

        for (name, kind, places, bounds) in scheduled {
            let sources = vec![self.source(kind.to_owned(), places, bounds)];
            self.rights.scheduled.push(Right { name, note: String::new(), sources });
        }
    }

    /// Adds the rules that hold now, and those that start later.
    fn add_rules(&mut self, user: &User) {
        let org = self.org;
        let clock = self.state.clock;
        if self.rights.closed.is_some() {
            return;
        }

        for held in org.rules_of(user).filter(|held| has_time_left(held.bounds, clock)) {
            let terms = &held.rule.terms;
            let places = places_of_rule(org, terms, &Reach::of_member(user, held.member_at()));
            if places.is_empty() {
                continue;
            }

            let holder = match held.membership {
                Some(membership) => self.user_group_name(membership.group),
                None => "owner".to_owned(),
            };
            let through = format!("{holder} › rule {}", org.written_id(&held.rule.id));
            let sources = vec![self.source(through, &places, held.bounds)];
            let right =
                Right { name: terms.allow.to_string(), note: written_tests(terms), sources };
            if held.bounds.hold(clock) {
                self.rights.scopes.push(right);
            } else {
                self.rights.scheduled.push(right);
            }
        }
        self.rights.omitted += truncate(&mut self.rights.scopes);
        self.rights.omitted += truncate(&mut self.rights.scheduled);
    }

    fn add_assignable(&mut self, user: &User) {
        if self.rights.closed.is_some() {
            return;
        }

        for held in self.org.assignable_by(user, self.state.clock) {
            let source = self.source(self.user_group_name(held.through), &held.places, held.bounds);
            let name = format!("may assign {}", self.user_group_name(held.target));
            add_right(&mut self.rights.privileges, &name, "to the users whom they manage", source);
        }
    }

    fn add_scheduled_placements(&mut self, user: &User) {
        for membership in self.org.attachments.placed_memberships(&user.id) {
            if membership.bounds.not_before.is_some_and(|from| from > self.state.clock) {
                let name = self.user_group_name(&membership.group);
                let places = std::slice::from_ref(&membership.place);
                let sources = vec![self.source("user group".to_owned(), places, membership.bounds)];
                self.rights.scheduled.push(Right { name, note: String::new(), sources });
            }
        }
    }

    fn add_store(&mut self, store: &Store) {
        let org = self.org;
        if org.closed_by(store).is_some() {
            self.rights.closed.get_or_insert(Reason::StoreInactive);
        }
        let Some((group, via)) = org.effective_group(store) else {
            self.rights.closed.get_or_insert(Reason::NoAccessGroup);
            return;
        };
        let break_glass = org.overrides.get(&store.code).filter(|over| over.group == group.id);
        let (basis, observes) = match (via, break_glass) {
            (Via::Explicit, Some(over)) => (Basis::BreakGlass(over.until), store.observe),
            (Via::Explicit, None) => (Basis::Allocated, store.observe),
            (Via::Default, _) => (Basis::Inherited, org.org.default_observe),
        };
        self.add_group(group, basis, observes, &[Place::Store(store.code.clone())]);

        if let Some(applied) = &mut self.rights.group {
            let trial = org.trial_of(store).and_then(|id| org.groups.get(id));
            applied.trial = trial.map(|group| group.name.to_string());
        }
    }

    fn add_group(&mut self, group: &Group, basis: Basis, observes: bool, places: &[Place]) {
        let not_after = if let Basis::BreakGlass(until) = basis { Some(until) } else { None };
        let name = group.name.to_string();
        let source = self.source(name.clone(), places, Bounds { not_before: None, not_after });
        self.rights.group = Some(AppliedGroup { name, basis, observes, trial: None, source });

        if self.rights.closed.is_some() || !self.seen_org.groups.contains_key(&group.id) {
            return;
        }

        // Without the catalogue, a viewer still knows the resources that the group names.
        let mut resources: BTreeSet<&ResourceId> = self.seen_org.resources.keys().collect();
        if resources.is_empty() && !self.org.resources.is_empty() {
            resources.extend(group.grants.iter().map(|grant| &grant.resource));
        }

        let row = |resource: &ResourceId| ResourceRights {
            resource: resource.clone(),
            cells: Class::ALL.map(|class| ResourceCell {
                levels: group.levels(resource, class),
                is_limited: group.cell(resource, class).is_some_and(|cell| cell.narrow.is_some()),
            }),
        };
        self.rights.resources = resources.into_iter().map(row).collect();
        self.rights.omitted += truncate(&mut self.rights.resources);
    }

    fn add_endpoints(&mut self, can: &WhatCan) {
        for endpoint in &can.endpoints {
            let method = endpoint.endpoint.as_str().split(' ').next().unwrap_or_default();
            let right = Right {
                name: format!("{method} {}", endpoint.template),
                note: conditions(endpoint),
                sources: self.endpoint_sources(endpoint),
            };
            self.rights.endpoints.push(right);
        }
    }

    fn endpoint_sources(&mut self, endpoint: &EndpointCan) -> Vec<usize> {
        let through = match (endpoint.decision.reason, &self.rights.group) {
            (Reason::PermitOpen, _) => "public endpoint",
            (Reason::PermitScope | Reason::PermitOwn, _) => "scope",
            (Reason::PermitPrivilege | Reason::PermitEndpointPrivilege, _) => {
                return self.roles_that_permit(endpoint);
            }
            (_, Some(group)) => return vec![group.source],
            (reason, None) => reason.as_str(),
        };
        vec![self.source(through.to_owned(), &[], Bounds::ALWAYS)]
    }

    fn roles_that_permit(&self, endpoint: &EndpointCan) -> Vec<usize> {
        let Some(endpoint) = self.state.platform.endpoint(&endpoint.endpoint) else {
            return Vec::new();
        };
        let permits = |held: &&Right| {
            let mut privileges = endpoint.privileges.iter().chain(&endpoint.endpoint_privilege);
            privileges.any(|privilege| privilege.as_str() == held.name)
        };
        let held = self.rights.privileges.iter().filter(permits);
        let sources: BTreeSet<usize> = held.flat_map(|held| held.sources.iter().copied()).collect();
        sources.into_iter().collect()
    }

    fn user_group_name(&self, id: &UserGroupId) -> String {
        name_or(self.seen_org.user_groups.get(id).map(|group| &group.name), id.as_str())
    }

    fn control_name(&self, id: &ControlId) -> String {
        let custom = self.seen_org.controls.get(id).map(|control| &control.name);
        let predefined = || self.seen_platform.control(id.as_str()).map(|control| &control.name);
        name_or(custom.or_else(predefined), id.as_str())
    }
}

/// The places where a user may act; none for an application.
fn held_places(held: &WhoAmI) -> &[Place] {
    match &held.who {
        Who::User { places, .. } => places,
        Who::Application { .. } => &[],
    }
}

/// Adds a source to the last right if that has the same name, and otherwise adds a right.
fn add_right(rights: &mut Vec<Right>, name: &str, note: &str, source: usize) {
    match rights.last_mut() {
        Some(last) if last.name == name => last.sources.push(source),
        _ => rights.push(Right { name: name.into(), note: note.into(), sources: vec![source] }),
    }
}

/// Describes what limits a permitted call.
fn conditions(endpoint: &EndpointCan) -> String {
    let obliges = |obligation| endpoint.decision.obligations.contains(obligation);
    let conditions = [
        (endpoint.decision.would_deny.is_some(), "only because the store is open"),
        (endpoint.extensions_only, "extensions only"),
        (obliges(Obligations::OWN_ONLY), "own records only"),
        (obliges(Obligations::MASK), "masked"),
        (obliges(Obligations::OMIT_PCI), "without card data"),
    ];
    let applying = conditions.into_iter().filter(|(applies, _)| *applies);
    applying.map(|(_, text)| text).collect::<Vec<_>>().join(", ")
}

fn name_or(name: Option<&Name>, id: &str) -> String {
    name.map_or(id, Name::as_str).to_owned()
}

/// Limits a section's length, and returns the number of entries removed.
fn truncate<T>(entries: &mut Vec<T>) -> u64 {
    let removed = entries.len().saturating_sub(SECTION_ENTRIES);
    entries.truncate(SECTION_ENTRIES);
    removed as u64
}
