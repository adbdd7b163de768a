//! Objects as parts of a document, and back.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::access::{Class, Grant, Level, Levels, Narrow};
use bailiwick_model::action_table::Table;
use bailiwick_model::condition::Test;
use bailiwick_model::condition::explicit_time_zone;
use bailiwick_model::ids::*;
use bailiwick_model::issuer::Issuer;
use bailiwick_model::method;
use bailiwick_model::object::*;
use bailiwick_model::permission::{ModuleGrant, Permission};
use bailiwick_model::place::Place;
use bailiwick_model::scopes::canonical;
use bailiwick_model::state::{OrgState, State};
use bailiwick_plan::{endpoint_id, is_instance};

use super::memberships::placed_parts;
use super::parts::*;
use super::{ActionTablePart, BadDocument, Suspension, bad};

pub(super) const AT_IS_EMPTY: &str =
    "`at` is empty: list places, or use `org` for the whole organisation";

/// Collects the differences between an org and a document, object by object.
pub(super) struct Difference<'a> {
    pub(super) before: &'a State,
    /// The state with all objects added so far. References and other spellings in the document are
    /// resolved with it.
    pub(super) after: State,
    pub(super) code: OrgCode,
    /// The ids of the document's objects, numbered in their order.
    pub(super) named: BTreeMap<ObjectId, usize>,
    pub(super) changes: Vec<Delta>,
    /// Whether what the document lacks is removed.
    pub(super) prunes: bool,
}

impl<'a> Difference<'a> {
    pub(super) fn new(before: &'a State, code: &OrgCode) -> Self {
        Self {
            before,
            after: before.clone(),
            code: code.clone(),
            named: BTreeMap::new(),
            changes: Vec::new(),
            prunes: false,
        }
    }

    /// Adds an object. Creates a change only if the object differs from the present one.
    pub(super) fn put<T>(
        &mut self,
        kind: fn(Arc<T>) -> Object,
        object: T,
    ) -> Result<(), BadDocument> {
        self.put_object(kind(Arc::new(object)))
    }

    pub(super) fn put_object(&mut self, mut object: Object) -> Result<(), BadDocument> {
        let id = object.id();
        if self.named.insert(id.clone(), self.named.len()).is_some() {
            return Err(bad(id.to_string(), "defined twice in the file"));
        }

        let before = self.before.get(&id);
        if let Some(before) = &before {
            object.meta_mut().clone_from(before.meta());
        }
        if before.as_ref() == Some(&object) {
            return Ok(());
        }

        if let Some(org) = self.after.orgs.get(&self.code) {
            in_order(org, &mut object);
        }

        // Settings that all have their defaults aren't stored.
        let after = Some(object)
            .filter(|object| !matches!(object, Object::Settings(settings) if settings.is_blank()));
        if before != after {
            let change = Delta { before, after };
            self.after.apply(&change);
            self.changes.push(change);
        }
        Ok(())
    }

    /// Removes an object, if it exists.
    pub(super) fn remove(&mut self, id: ObjectId) {
        let Some(before) = self.before.get(&id) else { return };
        self.named.insert(id, self.named.len());
        let change = Delta { before: Some(before), after: None };
        self.after.apply(&change);
        self.changes.push(change);
    }

    /// Returns an entity's table with its scopes in the order and spelling that a command would give
    /// them, and without the tests that only an export has added to its stored rows.
    pub(super) fn in_canonical_form(&self, entity: &EntityId, mut table: Table) -> Table {
        if let Some(org) = self.after.orgs.get(&self.code) {
            let stored = org.attachments.action_table(&self.code, entity);
            for row in &mut table.rows {
                let mut old_rows = stored.into_iter().flat_map(|table| &table.rows);
                if let Some(old) = old_rows.find(|old| {
                    old.action == row.action && Test::exported(&old.require) == row.require
                }) {
                    row.require.clone_from(&old.require);
                }
                row.scopes = sorted(row.scopes.iter().map(|id| canonical(org, id)).collect());
            }
        }
        table
    }

    /// Ranks a place in the tree of zones: the organisation is at 0, and stores are below all zones.
    pub(super) fn depth(&self, place: &Place) -> usize {
        match (place, self.after.orgs.get(&self.code)) {
            (Place::Store(_), _) => usize::MAX,
            (Place::Zone(code), Some(org)) => {
                let parent = |zone: &&Arc<Zone>| org.zones.get(zone.parent.as_ref()?);
                // The zones are not validated yet, and may form a cycle.
                std::iter::successors(org.zones.get(code), parent).take(org.zones.len()).count()
            }
            (Place::Org | Place::Zone(_) | Place::Concept(_), _) => 0,
        }
    }

    /// The id of the access group that a document means by an id or a name.
    pub(super) fn group(&self, reference: &Option<GroupId>) -> Option<GroupId> {
        let known = |reference: &GroupId| {
            self.after
                .orgs
                .get(&self.code)
                .and_then(|org| org.group(reference.as_str()))
                .map(|group| group.id.clone())
        };
        reference.as_ref().map(|reference| known(reference).unwrap_or_else(|| reference.clone()))
    }
}

/// Brings an object's lists into the order and spelling that commands would give them.
fn in_order(org: &OrgState, object: &mut Object) {
    let in_order =
        |scopes: &[ScopeId]| sorted(scopes.iter().map(|id| canonical(org, id)).collect());
    match object {
        Object::Control(control) => {
            let control = Arc::make_mut(control);
            control.scopes = Arc::new(in_order(&control.scopes));
        }
        Object::Application(application) => {
            let application = Arc::make_mut(application);
            application.scopes = Arc::new(in_order(&application.scopes));
            application.roles = Arc::new(sorted((*application.roles).clone()));
            application.inert_roles = Arc::new(sorted((*application.inert_roles).clone()));
        }
        Object::Endpoint(endpoint) => {
            let endpoint = Arc::make_mut(endpoint);
            if let Some(routes) = endpoint.routes.as_mut().map(Arc::make_mut) {
                routes.scopes = in_order(&routes.scopes);
                routes.permissions = sorted(std::mem::take(&mut routes.permissions));
            }
        }
        Object::UserGroup(group) => {
            let controls = Arc::make_mut(&mut Arc::make_mut(group).controls);
            for grant in controls.iter_mut() {
                grant.places = if grant.places.contains(&Place::Org) {
                    Vec::new()
                } else {
                    sorted(std::mem::take(&mut grant.places))
                };
            }
            *controls = sorted(std::mem::take(controls));
        }
        Object::Role(role) => {
            let role = Arc::make_mut(role);
            role.rights = Arc::new(sorted((*role.rights).clone()));
        }
        Object::Set(set) => {
            Arc::make_mut(&mut Arc::make_mut(set).grants).retain(|grant| !grant.actions.is_empty())
        }
        Object::Group(group) => order_narrowings(Arc::make_mut(group)),
        Object::User(user) => {
            let mut more = user.more().clone();
            more.places = sorted(more.places);
            more.sets
                .iter_mut()
                .for_each(|grant| grant.places = sorted(std::mem::take(&mut grant.places)));
            (more.groups, more.sets, more.roles) =
                (sorted(more.groups), sorted(more.sets), sorted(more.roles));
            *user = Arc::new(user.with_more(more));
        }
        Object::Settings(settings) => {
            let issuers = &mut Arc::make_mut(settings).issuers;
            *issuers = std::mem::take(issuers).into_iter().map(Issuer::in_order).collect();
            issuers.sort_by(|one, other| one.id.cmp(&other.id));
        }
        _as_it_is => {}
    }
}

/// Sorts the endpoints of narrowed cells, and writes them as IDs.
pub(super) fn order_narrowings(group: &mut Group) {
    for cell in Arc::make_mut(&mut group.grants) {
        cell.narrow = cell.narrow.take().map(|narrow| {
            match narrow {
                Narrow::Only(only) => Narrow::Only(only.iter().map(unnamed).collect()),
                Narrow::Except(except) => Narrow::Except(except.iter().map(unnamed).collect()),
            }
            .in_order()
        });
    }
}

pub(super) fn sorted<T: Ord>(mut all: Vec<T>) -> Vec<T> {
    all.sort();
    all.dedup();
    all
}

/// Returns an endpoint's id, in which parameters have no names.
pub(super) fn unnamed(id: &EndpointId) -> EndpointId {
    let found =
        id.as_str().split_once(' ').and_then(|(method, path)| endpoint_id(method, path).ok());
    found.map_or_else(|| id.clone(), |(id, _)| id)
}

pub(super) fn org_part(org: &OrgState) -> OrgPart {
    let settings = org.settings.as_deref();
    OrgPart {
        name: Some(org.org.name.clone()),
        suspended: !org.org.active,
        default_group: org.org.default_group.clone(),
        default_observe: org.org.default_observe,
        default_trial: org.org.default_trial.clone(),
        contact: settings.and_then(|settings| settings.contact.clone()),
        least_privilege_registration: settings
            .is_some_and(|settings| settings.least_privilege_registration),
        approval_required: org.approval_required(),
        issuers: org.issuers().to_vec(),
        issuer_options: super::issuers::options_parts(org),
    }
}

pub(super) fn zone_part(zone: &Zone) -> ZonePart {
    ZonePart { name: zone.name.clone(), parent: zone.parent.clone(), suspended: zone.suspended }
}

pub(super) fn concept_part(concept: &Concept) -> ConceptPart {
    ConceptPart {
        name: concept.name.clone(),
        parent: concept.parent.clone(),
        suspended: concept.suspended,
    }
}

/// How a document names an endpoint.
pub(super) fn endpoint_key(endpoint: &Endpoint) -> Arc<str> {
    format!("{} {}", method::declared(&endpoint.method), endpoint.template).into()
}

pub(super) fn endpoint_part(endpoint: &Endpoint) -> EndpointPart {
    let by_template = Routes { instance: is_instance(&endpoint.template), ..Routes::default() };
    let routes = endpoint.routes.as_deref().unwrap_or(&by_template).clone();
    EndpointPart {
        name: endpoint.name.clone(),
        resource: endpoint.resource.clone(),
        class: (endpoint.class != Class::Data).then_some(endpoint.class),
        level: (endpoint.level != Level::of_method(&endpoint.method)).then_some(endpoint.level),
        open: routes.open,
        scopes: routes.scopes,
        all_scopes: routes.all_scopes,
        permissions: routes.permissions.iter().map(Permission::to_string).collect(),
        instance: (routes.instance != by_template.instance).then_some(routes.instance),
    }
}

/// Creates an endpoint from a document. An existing endpoint keeps its id, even if its template
/// would now give another one.
pub(super) fn endpoint(
    org: &OrgState,
    key: &str,
    part: &EndpointPart,
    by_method_and_template: &BTreeMap<(&str, &str), &Endpoint>,
) -> Result<Endpoint, BadDocument> {
    let at = || format!("endpoints.{key}");
    let (written, path) = key.split_once(' ').ok_or_else(|| {
        bad(at(), "expected a method, a space and a path template, such as `GET /orders`")
    })?;

    let method: Arc<str> = method::normalize(written).into();
    let present = by_method_and_template.get(&(&*method, path)).copied();
    let (id, template, matchable) = match present {
        Some(present) => (present.id.clone(), present.template.clone(), present.matchable),
        None => endpoint_id(&method, path)
            .map(|(id, template)| (id, template.shown.into(), template.matchable))
            .map_err(|(_, why)| bad(at(), why))?,
    };
    if !org.endpoints.contains_key(&id) {
        method::check_new(written).map_err(|why| bad(at(), why))?;
    }

    let permissions = part.permissions.iter().map(|text| {
        text.parse::<Permission>().map_err(|why| bad(format!("{}.permissions", at()), why))
    });
    let by_template = Routes { instance: is_instance(&template), ..Routes::default() };
    let routes = Routes {
        open: part.open,
        scopes: part.scopes.clone(),
        all_scopes: part.all_scopes,
        permissions: permissions.collect::<Result<_, _>>()?,
        instance: part.instance.unwrap_or(by_template.instance),
    };

    Ok(Endpoint {
        org: org.org.org.clone(),
        id,
        level: part.level.unwrap_or(Level::of_method(&method)),
        method,
        template,
        matchable,
        name: part.name.clone(),
        resource: part.resource.clone(),
        class: part.class.unwrap_or_default(),
        meta: Meta::default(),
        routes: (routes != by_template).then(|| Arc::new(routes)),
    })
}

pub(super) fn group_part(group: &Group) -> GroupPart {
    let mut grants: BTreeMap<ResourceId, Cells> = BTreeMap::new();
    for grant in group.grants.iter() {
        let levels = grant.levels.to_string();
        let cell = match &grant.narrow {
            None => CellPart::Whole(levels),
            Some(Narrow::Only(only)) => CellPart::Narrowed(NarrowedCell {
                levels,
                only: only.clone(),
                except: Vec::new(),
                except_absent: Vec::new(),
            }),
            Some(Narrow::Except(except)) => CellPart::Narrowed(NarrowedCell {
                levels,
                only: Vec::new(),
                except: except.clone(),
                except_absent: Vec::new(),
            }),
        };
        let cells = grants.entry(grant.resource.clone()).or_default();
        match grant.class {
            Class::Data => cells.data = Some(cell),
            Class::Config => cells.config = Some(cell),
        }
    }
    GroupPart {
        name: group.name.clone(),
        description: group.description.clone(),
        inactive: !group.active,
        grants,
    }
}

pub(super) fn group(org: &OrgCode, id: &GroupId, part: &GroupPart) -> Result<Group, BadDocument> {
    let mut grants = Vec::new();
    for (resource, cells) in &part.grants {
        for (class, cell) in [(Class::Data, &cells.data), (Class::Config, &cells.config)] {
            let Some(cell) = cell else { continue };
            let at = || {
                format!(
                    "access-groups.{id}.grants.{resource}.{}",
                    class.to_string().to_ascii_lowercase()
                )
            };
            let (levels, narrow) = match cell {
                CellPart::Whole(levels) => (levels, None),
                CellPart::Narrowed(cell) => {
                    (&cell.levels, Some(narrowing(cell).map_err(|why| bad(at(), why))?))
                }
            };
            let levels: Levels = levels.parse().map_err(|why| bad(at(), why))?;
            if !levels.is_empty() {
                grants.push(Grant { resource: resource.clone(), class, levels, narrow });
            }
        }
    }
    Ok(Group {
        org: org.clone(),
        id: id.clone(),
        name: part.name.clone(),
        description: part.description.clone(),
        kind: GroupKind::Custom,
        active: !part.inactive,
        wildcard: false,
        grants: Arc::new(grants),
        meta: Meta::default(),
    })
}

fn narrowing(cell: &NarrowedCell) -> Result<Narrow, &'static str> {
    let except = [&cell.except[..], &cell.except_absent[..]].concat();
    match (cell.only.is_empty(), except.is_empty()) {
        (false, true) => Ok(Narrow::Only(cell.only.clone())),
        (true, false) => Ok(Narrow::Except(except)),
        (true, true) => {
            Err("`only` or `except` is empty: list endpoints, or give only the levels \
                             to grant the whole cell")
        }
        (false, false) => Err("a cell cannot have both `only` and `except`"),
    }
}

pub(super) fn control_part(control: &Control) -> ControlPart {
    let name = control.name.clone();
    let description = control.description.clone();
    ControlPart { name, description, audience: control.audience, scopes: (*control.scopes).clone() }
}

/// Converts a user group. A control that holds in the whole org says so: without places it would
/// keep those that it has.
pub(super) fn user_group_part(org: &OrgState, group: &UserGroup) -> UserGroupPart {
    let part = |grant: &ControlGrant| {
        let part = AssignedPart::new(grant.control.as_str(), &grant.places, grant.bounds);
        AssignedPart { at: part.at.or_else(|| Some(vec![Place::Org])), ..part }
    };
    let controls = group.controls.iter().map(part).collect();
    UserGroupPart {
        name: group.name.clone(),
        description: group.description.clone(),
        audience: group.audience,
        controls,
        permission_sets: set_parts(org.attachments.group_sets(&group.id)),
        may_assign: org.attachments.may_assign(&group.id).clone(),
    }
}

/// Converts the controls of a user group. `present` is the group as it is.
pub(super) fn controls(
    id: &UserGroupId,
    part: &UserGroupPart,
    present: Option<&UserGroup>,
) -> Result<Vec<ControlGrant>, BadDocument> {
    let at = format!("user-groups.{id}.controls");
    if let Some(nowhere) =
        part.controls.iter().find(|one| one.at.as_ref().is_some_and(Vec::is_empty))
    {
        return Err(bad(format!("{at}.{}", nowhere.id), AT_IS_EMPTY));
    }

    let is_whole = |places: &[Place]| places.is_empty() || places.contains(&Place::Org);
    let grant = |control: ControlId, one: &AssignedPart| {
        let had = present
            .and_then(|group| group.controls.iter().find(|had| had.control == control))
            .map(|had| &had.places);
        let places = match (&one.at, had) {
            (None, had) => had.cloned().unwrap_or_default(),
            (Some(at), Some(had)) if is_whole(at) && is_whole(had) => had.clone(),
            (Some(at), _) => at.clone(),
        };
        ControlGrant { control, places, bounds: one.bounds() }
    };
    assigned(&part.controls, at, grant)
}

pub(super) fn set_part(set: &PermissionSet) -> SetPart {
    let grants = set.grants.iter().map(|grant| (grant.module.clone(), grant.actions)).collect();
    SetPart { name: set.name.clone(), description: set.description.clone(), grants }
}

pub(super) fn set_grants(part: &SetPart) -> Arc<Vec<ModuleGrant>> {
    Arc::new(
        part.grants
            .iter()
            .map(|(module, actions)| ModuleGrant { module: module.clone(), actions: *actions })
            .collect(),
    )
}

/// Converts a store with its tills. During break-glass, the store has the group that it gets back
/// afterwards.
pub(super) fn store_part(org: &OrgState, store: &Store) -> StorePart {
    let (group, observe) = org.group_after_break_glass(store);
    let tills = org.tills_of(&store.code).map(|till| {
        (till.code.clone(), TillPart { name: till.name.clone(), suspended: !till.active })
    });
    StorePart {
        name: store.name.clone(),
        zone: store.zone.clone(),
        concept: store.concept.clone(),
        suspended: !store.active,
        group,
        observe,
        trial: store.trial.clone(),
        details: store.details.as_deref().map(|details| StoreDetails {
            time_zone: details.time_zone.as_deref().map(|zone| explicit_time_zone(zone).into()),
            ..details.clone()
        }),
        labels: org.attachments.labels(&store.code).clone(),
        tills: tills.collect(),
    }
}

/// Converts the details of a store. A time zone that only repeats the export stays as it is stored.
pub(super) fn store_details(
    org: &OrgState,
    code: &StoreCode,
    part: &StorePart,
) -> Option<StoreDetails> {
    let mut details = part.details.clone().filter(|details| *details != StoreDetails::default())?;
    if let Some(stored) = org.time_zone(code.as_str())
        && details.time_zone.as_deref() == Some(explicit_time_zone(stored))
    {
        details.time_zone = Some(stored.into());
    }
    Some(details)
}

/// Returns the store that a document describes, if break-glass runs there. If the document gives
/// the group that the store gets back afterwards, the store keeps the group from break-glass until
/// the end. If it gives another group, the store gets that one, and break-glass ends. If it gives
/// the very group from break-glass, the store doesn't change, so the end of break-glass is returned
/// as a change of its own.
pub(super) fn under_break_glass(org: &OrgState, wanted: Store) -> (Store, Option<Delta>) {
    let (Some(present), Some(running)) =
        (org.stores.get(&wanted.code), org.overrides.get(&wanted.code))
    else {
        return (wanted, None);
    };
    let as_is = (present.group.clone(), present.observe);
    let as_wanted = (wanted.group.clone(), wanted.observe);
    if as_wanted == org.group_after_break_glass(present) {
        return (Store { group: as_is.0, observe: as_is.1, ..wanted }, None);
    }
    let end = (as_wanted == as_is)
        .then(|| Delta { before: Some(Object::Override(running.clone())), after: None });
    (wanted, end)
}

pub(super) fn action_tables(org: &OrgState) -> BTreeMap<EntityId, ActionTablePart> {
    org.tables().map(|(id, table)| (id.clone(), table_part(table))).collect()
}

pub(super) fn table_part(table: &Table) -> ActionTablePart {
    let mut table = table.clone();
    table.rows.iter_mut().for_each(|row| row.require = Test::exported(&row.require));
    table.into()
}

fn external_id(org: &OrgState, target: &ObjectId) -> Option<Arc<str>> {
    org.attachments.external_id(target).map(|id| id.as_str().into())
}

pub(super) fn user_part(org: &OrgState, user: &User) -> UserPart {
    let more = user.more();
    UserPart {
        external_id: external_id(org, &ObjectId::User(user.org.clone(), user.id.clone())),
        service_account: org.attachments.is_service_account(&user.org, &user.id),
        name: user.name.clone(),
        user_type: user.user_type,
        audience: more.audience,
        email: more.email.clone(),
        suspended: Suspension::of(user),
        places: org.permanent_places(user),
        designation: more.designation.clone(),
        groups: more
            .groups
            .iter()
            .map(|one| AssignedPart::new(one.group.as_str(), &[], one.bounds))
            .collect(),
        groups_at: placed_parts(org.attachments.placed_memberships(&user.id)),
        permission_sets: set_parts(&more.sets),
        roles: more
            .roles
            .iter()
            .map(|one| AssignedPart::new(one.role.as_str(), &[], one.bounds))
            .collect(),
        profile: more.profile.clone(),
    }
}

pub(super) fn user(org: &OrgState, id: &UserId, part: &UserPart) -> Result<User, BadDocument> {
    // Only a sync sets its marks. A file can keep them, or overrule the suspension.
    let mut sync = org.users.get(id).map(|user| user.more().sync.clone()).unwrap_or_default();
    sync.missing &= part.suspended == Suspension::Missing;

    let at = |field: &str| format!("users.{id}.{field}");
    let more = UserMore {
        email: part.email.clone(),
        audience: part.audience,
        places: part.places.clone(),
        designation: part.designation.clone(),
        groups: placeless(&part.groups, at("groups"), |group, one| Membership {
            group,
            bounds: one.bounds(),
        })?,
        sets: assigned_sets(&part.permission_sets, at("permission-sets"))?,
        roles: placeless(&part.roles, at("roles"), |role, one| RoleGrant {
            role,
            bounds: one.bounds(),
        })?,
        profile: part.profile.clone(),
        sync,
    };

    let name = part.name.clone();
    let active = part.suspended.is_none();
    let blank = User {
        org: org.org.org.clone(),
        id: id.clone(),
        name,
        user_type: part.user_type,
        active,
        meta: Meta::default(),
        more: None,
    };
    Ok(blank.with_more(more))
}

fn set_parts(sets: &[SetGrant]) -> Vec<AssignedPart> {
    sets.iter().map(|one| AssignedPart::new(one.set.as_str(), &one.places, one.bounds)).collect()
}

/// Converts the permission sets of a user or a user group.
pub(super) fn assigned_sets(
    parts: &[AssignedPart],
    at: String,
) -> Result<Vec<SetGrant>, BadDocument> {
    assigned(parts, at, |set, one| SetGrant {
        set,
        places: one.at.clone().unwrap_or_default(),
        bounds: one.bounds(),
    })
}

/// Converts a list of assignments, and parses their ids.
pub(super) fn assigned<I, T>(
    parts: &[AssignedPart],
    at: String,
    one: impl Fn(I, &AssignedPart) -> T,
) -> Result<Vec<T>, BadDocument>
where
    I: std::str::FromStr<Err = BadId>,
{
    parts
        .iter()
        .map(|part| part.id.parse().map(|id| one(id, part)))
        .collect::<Result<_, _>>()
        .map_err(|why| bad(at, why))
}

/// Like [`assigned`], for what holds at no places of its own.
pub(super) fn placeless<I, T>(
    parts: &[AssignedPart],
    at: String,
    one: impl Fn(I, &AssignedPart) -> T,
) -> Result<Vec<T>, BadDocument>
where
    I: std::str::FromStr<Err = BadId>,
{
    match parts.iter().find(|part| part.at.as_ref().is_some_and(|at| !at.is_empty())) {
        Some(part) => Err(bad(
            format!("{at}.{}", part.id),
            "`at` is not supported here: remove it; an access control's places are set on its \
             user group, and a membership at a place belongs in `groups-at`",
        )),
        None => assigned(parts, at, one),
    }
}

pub(super) fn role_part(role: &Role) -> RolePart {
    RolePart {
        name: role.name.clone(),
        description: role.description.clone(),
        rights: (*role.rights).clone(),
    }
}

pub(super) fn application_part(org: &OrgState, application: &Application) -> ApplicationPart {
    let id = ObjectId::Application(application.org.clone(), application.id.clone());
    ApplicationPart {
        external_id: external_id(org, &id),
        name: application.name.clone(),
        kind: application.kind,
        suspended: !application.active,
        roles: application
            .roles
            .iter()
            .map(|one| AssignedPart::new(one.role.as_str(), &[], one.bounds))
            .collect(),
        inert_roles: (*application.inert_roles).clone(),
        scopes: (*application.scopes).clone(),
        access_group: application.group.clone(),
        source: application.source.clone(),
        external: application.external,
    }
}
