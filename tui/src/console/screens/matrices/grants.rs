//! What the edit of a cell means for the column's object: the edited object, the commands that
//! make the same change, and a sentence that describes it.

use std::str::FromStr;

use bailiwick_policy::access::{Grant, Levels};
use bailiwick_policy::command::{Assign, Reference, Verb};
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::object::{ControlGrant, Object, RoleGrant, SetGrant, User};
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::matrix::{Heading, HeadingKind, MatrixKind, NamedPlace};

use super::describe;
use super::draft::CellId;
use crate::console::screens::prelude::*;

/// A staged cell. Its values are the bits of `Levels` or `Actions`, or 1 for a held row.
#[derive(Clone, Debug)]
pub struct CellEdit {
    /// The object that stores the cell.
    pub object: ObjectId,
    pub column_name: String,
    pub row_name: String,
    /// The revision of the object at which the cell had the value `from`.
    pub seen_at: Revision,
    pub from: u8,
    pub to: u8,
    /// Where a permission set is given. The default is all of the user's places.
    pub place: Option<NamedPlace>,
    /// Who changed the cell after the user had seen it, and in which revision.
    pub overwrites: Option<(Arc<str>, Revision)>,
}

/// A staged cell with its ID.
pub type Entry<'a> = (&'a CellId, &'a CellEdit);

/// The object that a column stands for.
pub fn column_object(org: &OrgCode, column: &Heading) -> Option<ObjectId> {
    let org = org.clone();
    let id = &column.id;
    Some(match column.kind {
        HeadingKind::AccessGroup => ObjectId::Group(org, id.parse().ok()?),
        HeadingKind::PermissionSet => ObjectId::Set(org, id.parse().ok()?),
        HeadingKind::User => ObjectId::User(org, id.parse().ok()?),
        HeadingKind::AccessControl => ObjectId::Control(org, id.parse().ok()?),
        HeadingKind::UserGroup => ObjectId::UserGroup(org, id.parse().ok()?),
        HeadingKind::Role => ObjectId::Role(org, id.parse().ok()?),
        HeadingKind::Application => ObjectId::Application(org, id.parse().ok()?),
        _ => return None,
    })
}

/// The value that an object stores for a cell.
pub fn stored_value(object: &Object, (id, edit): Entry<'_>) -> Option<u8> {
    let row = id.row.as_str();
    Some(match object {
        Object::Group(group) => group.levels(&row.parse().ok()?, id.kind.class()?).bits(),
        Object::Set(set) => {
            let grant = set.grants.iter().find(|grant| grant.module.as_str() == row);
            grant.map_or(0, |grant| grant.actions.bits())
        }
        Object::Control(control) => control.scopes.iter().any(|scope| scope.as_str() == row).into(),
        Object::Role(role) => role.rights.iter().any(|right| right.as_str() == row).into(),
        Object::User(user) => {
            let is_at_place = |grant: &SetGrant| {
                edit.place.as_ref().is_none_or(|named| grant.places.contains(&named.place))
            };
            user.more()
                .sets
                .iter()
                .any(|grant| grant.set.as_str() == row && is_at_place(grant))
                .into()
        }
        Object::UserGroup(group) => {
            group.controls.iter().any(|grant| grant.control.as_str() == row).into()
        }
        Object::Application(app) => app.roles.iter().any(|grant| grant.role.as_str() == row).into(),
        _ => return None,
    })
}

/// Returns an object with its staged cells changed, and everything else as it was.
pub fn edited(object: &Object, cells: &[Entry<'_>]) -> Option<Object> {
    let mut object = object.clone();
    for cell in cells {
        apply(&mut object, *cell)?;
    }
    Some(object)
}

/// Changes one cell of an object. Returns `None` if the row's ID is invalid, or if the object has
/// no cells.
fn apply(object: &mut Object, (id, edit): Entry<'_>) -> Option<()> {
    let row = id.row.as_str();
    let is_granted = edit.to != 0;
    match object {
        Object::Group(group) => {
            let mut grant = level_grant((id, edit))?;
            let present = group.cell(&grant.resource, grant.class);
            grant.narrow = present.and_then(|present| present.narrow.clone());
            let key = |grant: &Grant| (grant.resource.clone(), grant.class);
            replace(&mut Arc::make_mut(group).grants, grant, is_granted, key);
        }
        Object::Set(set) => {
            let key = |grant: &ModuleGrant| grant.module.clone();
            replace(&mut Arc::make_mut(set).grants, module_grant((id, edit))?, is_granted, key);
        }
        Object::Control(control) => {
            replace(&mut Arc::make_mut(control).scopes, row.parse().ok()?, is_granted, Clone::clone)
        }
        Object::Role(role) => {
            replace(&mut Arc::make_mut(role).rights, row.parse().ok()?, is_granted, Clone::clone)
        }
        Object::UserGroup(group) => {
            let control = row.parse().ok()?;
            let grant = ControlGrant { control, places: Vec::new(), bounds: Bounds::ALWAYS };
            let key = |grant: &ControlGrant| grant.control.clone();
            replace(&mut Arc::make_mut(group).controls, grant, is_granted, key);
        }
        Object::Application(application) => {
            let application = Arc::make_mut(application);
            let grant = RoleGrant { role: row.parse().ok()?, bounds: Bounds::ALWAYS };
            replace(&mut application.roles, grant, is_granted, |grant| grant.role.clone());
            // Any assignment removes the inert roles (APP-15).
            application.inert_roles = Arc::default();
        }
        Object::User(user) => *user = Arc::new(with_set(user, (id, edit))?),
        _ => return None,
    }
    Some(())
}

/// Replaces or removes the entry with the same key in a sorted list.
fn replace<T: Clone, K: Ord>(
    list: &mut Arc<Vec<T>>,
    entry: T,
    is_granted: bool,
    key: impl Fn(&T) -> K,
) {
    let list = Arc::make_mut(list);
    let wanted = key(&entry);

    list.retain(|other| key(other) != wanted);
    if is_granted {
        list.insert(list.partition_point(|other| key(other) < wanted), entry);
    }
}

/// Returns the user with a permission set assigned or removed. New places are added to a permanent
/// assignment of the set, if there is one.
fn with_set(user: &User, (id, edit): Entry<'_>) -> Option<User> {
    let set = id.row.parse().ok()?;
    let mut more = user.more().clone();
    if edit.to == 0 {
        more.sets.retain(|grant| grant.set != set);
        return Some(user.with_more(more));
    }

    let places = assigned_places(user, edit);
    match more.sets.iter_mut().find(|grant| grant.set == set && grant.bounds.is_always()) {
        Some(grant) => {
            grant.places.extend(places);
            grant.places.sort();
        }
        None => more.sets.push(SetGrant { set, places, bounds: Bounds::ALWAYS }),
    }
    more.sets.sort();
    Some(user.with_more(more))
}

fn assigned_places(user: &User, edit: &CellEdit) -> Vec<Place> {
    match &edit.place {
        Some(named) => vec![named.place.clone()],
        None => user.more().places.clone(),
    }
}

fn level_grant((id, edit): Entry<'_>) -> Option<Grant> {
    Some(Grant::whole(id.row.parse().ok()?, id.kind.class()?, Levels::from_bits_truncate(edit.to)))
}

fn module_grant((id, edit): Entry<'_>) -> Option<ModuleGrant> {
    Some(ModuleGrant {
        module: id.row.parse().ok()?,
        actions: Actions::from_bits_truncate(edit.to),
    })
}

/// Whether one command can change these cells of an object. Assignments are either added or
/// removed: replacing them all would also replace those that the user may not see.
pub fn fit_one_command(object: &Object, cells: &[Entry<'_>]) -> bool {
    let has_assignments =
        matches!(object, Object::User(_) | Object::UserGroup(_) | Object::Application(_));
    !has_assignments || verb(cells) != Verb::Set
}

fn verb(cells: &[Entry<'_>]) -> Verb {
    match cells.iter().filter(|(_, edit)| edit.to == 0).count() {
        0 => Verb::Add,
        removed if removed == cells.len() => Verb::Remove,
        _ => Verb::Set,
    }
}

/// The command that changes cells of one object. The cells must [`fit_one_command`].
pub fn command(object: &Object, cells: &[Entry<'_>]) -> Option<Command> {
    let org = object.org()?.clone();
    let verb = verb(cells);
    let name = None;
    let description = None;
    let rows = || cells.iter().map(|(id, _)| id.row.as_str());
    Some(match edited(object, cells)? {
        Object::Group(group) => {
            let cells = cells.iter().copied().map(level_grant).collect::<Option<_>>()?;
            let group = group.id.clone().into();
            Command::EditGroup { org, group, name, description, cells, widen: Vec::new() }
        }
        Object::Set(set) => {
            let grants = cells.iter().copied().map(module_grant).collect::<Option<_>>()?;
            Command::EditSet { org, set: set.id.as_str().into(), name, description, grants }
        }
        Object::Control(control) => {
            let scopes = operands(verb, &control.scopes, cells)?;
            let control = Reference::from(control.id.as_str());
            Command::EditControl { org, control, name, description, verb, scopes, audience: None }
        }
        Object::Role(role) => {
            let rights = operands(verb, &role.rights, cells)?;
            let role = role.id.as_str().into();
            Command::EditRole { org, role, name, description, verb, rights }
        }
        Object::User(user) => {
            let assign = |(id, edit): &Entry<'_>| {
                let places = if edit.to == 0 { Vec::new() } else { assigned_places(&user, edit) };
                Assign::new(id.row.as_str()).at(places)
            };
            let sets = cells.iter().map(assign).collect();
            Command::AssignSets { org, user: user.id.clone(), verb, sets, permissions: Vec::new() }
        }
        Object::UserGroup(group) => {
            let group = group.id.as_str().into();
            let controls = rows().map(Assign::new).collect();
            Command::AssignControls { org, group, verb, controls, users: Vec::new() }
        }
        Object::Application(application) => {
            let roles = rows().map(Assign::new).collect();
            Command::AssignRoles { org, application: application.id.clone(), verb, roles }
        }
        _ => return None,
    })
}

/// The values that a command lists: the whole edited list for `Set`, and otherwise the rows of the
/// added or removed cells.
fn operands<T: Clone + FromStr>(verb: Verb, edited: &[T], cells: &[Entry<'_>]) -> Option<Vec<T>> {
    match verb {
        Verb::Set => Some(edited.to_vec()),
        Verb::Add | Verb::Remove => cells.iter().map(|(id, _)| id.row.parse().ok()).collect(),
    }
}

/// Describes the edit of one cell.
pub fn sentence(object: &Object, (id, edit): Entry<'_>) -> String {
    use MatrixKind::*;
    let column = &edit.column_name;
    let row = describe::row_name(id.kind, &edit.row_name);
    match (id.kind, edit.to) {
        (UsersSets | UserGroupsControls | ApplicationsRoles, 0) => {
            format!("Take {row} away from {column}")
        }
        (_, 0) => format!("Remove {row} from {column}"),
        (GroupsData | GroupsConfig | SetsModules, to) => {
            let access = describe::access(describe::staged_access(id.kind, to));
            format!("Set {row} to {access} in {column}")
        }
        (UsersSets, _) => {
            let places = match (&edit.place, object) {
                (Some(named), _) => vec![named.name.clone()],
                (None, Object::User(user)) => {
                    user.more().places.iter().map(ToString::to_string).collect()
                }
                (None, _) => Vec::new(),
            };
            format!("Give {column} {row} at {}", describe::join_names(&places, 0))
        }
        (UserGroupsControls | ApplicationsRoles, _) => format!("Give {column} {row}"),
        (ControlsScopes | RolesPrivileges | RolesEndpoints | UsersModules, _) => {
            format!("Add {row} to {column}")
        }
    }
}
