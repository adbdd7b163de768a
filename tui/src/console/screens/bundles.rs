//! Permission sets, access controls and roles: bundles of rights, each kind with its list and its
//! sheet.

use std::collections::BTreeMap;

use bailiwick_policy::command::Reference;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{Control, Meta, Object, PermissionSet, Role};
use bailiwick_policy::permission::{Action, Actions, ModuleGrant};
use bailiwick_policy::platform::PrivilegeKind;

use super::grants::{EDIT, NEW, NEW_LIKE, OPEN, Sheet, TICKS, staged_id};
use super::matrices;
use super::prelude::*;
use crate::cli::args::{RoleVerb, SetVerb, Transfer, UserGroupVerb};
use crate::console::built_ins;
use crate::console::filter::parse_users;
use crate::console::stage::Cells;
use crate::parse::id_text;

const BUNDLES: Screen = Screen {
    keys: &[OPEN, NEW, NEW_LIKE, matrices::OPEN, EDIT, REMOVE, built_ins::TOGGLE],
    ..RECORDS
};

/// A screen of bundles that users can hold.
const HELD_BUNDLES: Screen = Screen {
    keys: &[OPEN, NEW, NEW_LIKE, TRANSFER, matrices::OPEN, EDIT, REMOVE, built_ins::TOGGLE],
    tabs: &[ABOUT, HOLDERS, GRANTS, HISTORY],
    // The keys act on the bundle, also while one of its holders is selected.
    item: record,
    ..RECORDS
};

const HOLDERS: Tab = Tab::Rows {
    name: "Holders",
    list: |chosen| {
        let bundle = chosen.first()?;
        let key = if matches!(bundle, Item::Set { .. }) { "set" } else { "role" };
        parse_users(&format!("{key}:{}", bundle.key())).ok().map(|(list, _)| list)
    },
    fields: &[
        field("name", 14, 26, 0),
        field("id", 10, 24, 2),
        field("type", 8, 8, 3),
        own(text("places", 12, 60, 1), user_places),
    ],
    empty: ("No user has it", "Assign it in Users."),
};

/// Gives the holders of the selected set, user group or role another one.
pub const TRANSFER: Binding = Binding::change_record(
    "transfer",
    "m",
    "Move holders",
    "Move all holders to another one, in one change",
    |model, _| Picker::open_for_row(model, "Move the holders to", model.view, transfer),
);

fn transfer(model: &mut Model, destination: &Item) {
    let view = model.view;
    let to = destination.key();

    ask(model, &[view.screen().noun, "transfer", IT, &to], |from| {
        let args = Transfer { from, to: to.clone(), users: Vec::new() };
        match view {
            View::Sets => Subcommand::PermissionSet(SetVerb::Transfer(args)),
            View::Roles => Subcommand::Role(RoleVerb::Transfer(args)),
            _ => Subcommand::UserGroup(UserGroupVerb::Transfer(args)),
        }
    });
}

/// What users may do to the sub-modules of the back office.
pub static SETS: Screen = Screen {
    title: "Permission sets",
    noun: "permission-set",
    list: |text| only(List::Sets, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 8, 8, 2), kind_cell),
        field("users", 5, 8, 1),
        field("description", 12, 60, 3),
    ],
    ..HELD_BUNDLES
};

/// Sets of scopes, which user groups have.
pub static CONTROLS: Screen = Screen {
    title: "Access controls",
    noun: "access-control",
    list: |text| only(List::Controls, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 10, 10, 2), kind_cell),
        field("groups", 6, 8, 1),
        field("scopes", 12, 60, 3),
    ],
    ..BUNDLES
};

/// Privileges, for applications; the internal ones for users too.
pub static ROLES: Screen = Screen {
    title: "Roles",
    noun: "role",
    list: |text| only(List::Roles, text),
    fields: &[
        field("name", 16, 36, 0),
        own(text("kind", 10, 10, 2), kind_cell),
        field("applications", 12, 12, 1),
        field("users", 5, 8, 3),
        field("description", 12, 60, 4),
    ],
    ..HELD_BUNDLES
};

/// Whether a bundle belongs to the platform, and so can't be changed.
pub fn is_predefined(item: &Item) -> bool {
    matches!(
        item,
        Item::Set { standard: true, .. }
            | Item::Control { predefined: true, .. }
            | Item::Role { predefined: true, .. }
    )
}

fn kind_cell(model: &Model, item: &Item) -> Cell {
    let platform = if matches!(item, Item::Set { .. }) { "standard" } else { "predefined" };
    Cell::new(if is_predefined(item) { platform } else { "custom" }, model.theme.dim)
}

/// A tick for each action on a sub-module.
pub static SET_SHEET: Sheet = Sheet {
    view: View::Sets,
    blank: blank_set,
    rows: List::Modules,
    row: "Modules",
    columns: &["View", "Create", "Edit", "Delete", "Approve"],
    values: TICKS,
    value: |item, module, column| u8::from(has_action(item, module, column)),
    offered: offers_action,
    group: module_group,
    command: set_command,
};

fn blank_set(org: OrgCode, name: Name) -> Option<Object> {
    let set = PermissionSet {
        org,
        id: staged_id(&name)?,
        name,
        description: "".into(),
        grants: Arc::default(),
        meta: Meta::default(),
    };
    Some(Object::Set(Arc::new(set)))
}

fn action_of(column: u8) -> Actions {
    Action::ALL.get(usize::from(column)).map_or(Actions::empty(), |action| (*action).into())
}

fn has_action(item: &Item, module: &str, column: u8) -> bool {
    let Item::Set { set, .. } = item else { return false };
    let grant = set.grants.iter().find(|grant| grant.module.as_str() == module);
    grant.is_some_and(|grant| grant.actions.contains(action_of(column)))
}

fn offers_action(row: &Item, column: u8) -> bool {
    matches!(row, Item::Module { module } if module.offered.contains(action_of(column)))
}

fn module_group(row: &Item) -> Option<(&str, &str)> {
    let Item::Module { module } = row else { return None };
    Some(styled::split_module(module.id.as_str()))
}

/// Builds the command that creates or edits the sheet's permission set.
fn set_command(
    cells: &Cells,
    org: OrgCode,
    name: Option<Name>,
    description: Option<Arc<str>>,
) -> Option<Command> {
    let Item::Set { set, .. } = &cells.bundle.item else { return None };
    let grants = grants_to_send(set, cells);

    Some(if cells.bundle.is_new {
        Command::CreateSet {
            org,
            name: name?,
            description: description.unwrap_or_default(),
            grants,
            clone_of: None,
        }
    } else {
        Command::EditSet { org, set: Reference::from(set.id.as_str()), name, description, grants }
    })
}

/// Applies the edited cells to a set's grants. Returns all the grants of a new set, and only those
/// on the edited sub-modules of an existing one.
fn grants_to_send(set: &PermissionSet, cells: &Cells) -> Vec<ModuleGrant> {
    // A grant replaces all actions of its sub-module, so it must repeat the unedited ones.
    let mut actions_by_module: BTreeMap<&str, Actions> =
        set.grants.iter().map(|grant| (grant.module.as_str(), grant.actions)).collect();
    for ((module, column), cell) in &cells.cells {
        actions_by_module.entry(module).or_default().set(action_of(*column), cell.to > 0);
    }

    if cells.bundle.is_new {
        actions_by_module.retain(|_, actions| !actions.is_empty());
    } else {
        actions_by_module
            .retain(|module, _| cells.cells.keys().any(|(edited, _)| edited == module));
    }

    actions_by_module
        .into_iter()
        .filter_map(|(module, actions)| Some(ModuleGrant { module: module.parse().ok()?, actions }))
        .collect()
}

/// A tick for each scope, with its domain.
pub static CONTROL_SHEET: Sheet = Sheet {
    view: View::Controls,
    blank: blank_control,
    rows: List::Scopes,
    row: "Scopes",
    columns: &["Granted"],
    values: TICKS,
    value: |item, scope, _| u8::from(has_scope(item, scope)),
    offered: |_, _| true,
    group: scope_group,
    command: control_command,
};

fn blank_control(org: OrgCode, name: Name) -> Option<Object> {
    let control = Control {
        org,
        id: staged_id(&name)?,
        name,
        description: "".into(),
        audience: None,
        scopes: Arc::default(),
        meta: Meta::default(),
    };
    Some(Object::Control(Arc::new(control)))
}

fn has_scope(item: &Item, scope: &str) -> bool {
    let Item::Control { control, .. } = item else { return false };
    control.scopes.iter().any(|granted| granted.as_str() == scope)
}

fn scope_group(row: &Item) -> Option<(&str, &str)> {
    let Item::Scope { scope, domain, .. } = row else { return None };
    let rest = scope.as_str().strip_prefix(&**domain).and_then(|rest| rest.strip_prefix('.'));
    Some((domain, rest.unwrap_or(scope.as_str())))
}

/// Builds the command that creates or edits the sheet's access control.
fn control_command(
    cells: &Cells,
    org: OrgCode,
    name: Option<Name>,
    description: Option<Arc<str>>,
) -> Option<Command> {
    let Item::Control { control, .. } = &cells.bundle.item else { return None };
    let (verb, scopes) = cells.ticks(&control.scopes);

    Some(if cells.bundle.is_new {
        Command::CreateControl {
            org,
            name: name?,
            description: description.unwrap_or_default(),
            audience: control.audience,
            scopes,
        }
    } else {
        Command::EditControl {
            org,
            control: Reference::from(control.id.as_str()),
            name,
            description,
            verb,
            scopes,
            audience: None,
        }
    })
}

/// A tick for each privilege, with the endpoint that it opens.
pub static ROLE_SHEET: Sheet = Sheet {
    view: View::Roles,
    blank: blank_role,
    rows: List::Privileges,
    row: "Privileges",
    columns: &["Granted"],
    values: TICKS,
    value: |item, privilege, _| u8::from(has_privilege(item, privilege)),
    offered: |_, _| true,
    group: privilege_group,
    command: role_command,
};

fn blank_role(org: OrgCode, name: Name) -> Option<Object> {
    let role = Role {
        org,
        id: staged_id(&name)?,
        name,
        description: "".into(),
        rights: Arc::default(),
        meta: Meta::default(),
    };
    Some(Object::Role(Arc::new(role)))
}

fn has_privilege(item: &Item, privilege: &str) -> bool {
    let Item::Role { role, .. } = item else { return false };
    role.rights.iter().any(|granted| granted.as_str() == privilege)
}

fn privilege_group(row: &Item) -> Option<(&str, &str)> {
    let Item::Privilege { privilege } = row else { return None };
    let group = match privilege.kind {
        PrivilegeKind::Application => "Application privileges",
        PrivilegeKind::Endpoint => "Endpoint privileges",
        PrivilegeKind::Internal => "User privileges",
    };
    Some((group, privilege.id.as_str()))
}

/// Builds the command that creates or edits the sheet's role.
fn role_command(
    cells: &Cells,
    org: OrgCode,
    name: Option<Name>,
    description: Option<Arc<str>>,
) -> Option<Command> {
    let Item::Role { role, .. } = &cells.bundle.item else { return None };
    let (verb, rights) = cells.ticks(&role.rights);

    Some(if cells.bundle.is_new {
        let name = name?;
        Command::CreateRole {
            org,
            id: id_text(&name).parse().ok()?,
            name,
            description: description.unwrap_or_default(),
            rights,
        }
    } else {
        Command::EditRole {
            org,
            role: Reference::from(role.id.as_str()),
            name,
            description,
            verb,
            rights,
        }
    })
}
