//! Derives the commands that give the cells of one column their new values.

use bailiwick_model::command::{Assign, Command, Verb};
use bailiwick_model::ids::{PrivilegeId, ScopeId};
use bailiwick_model::matrix_cells::{CellEdit, Column, ColumnEdit, Creation, Row};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::permission::ModuleGrant;
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::creation;
use super::narrowing::edited_grants;

/// Returns no command if the column exists, and every cell has its value already.
pub(super) fn of_column(
    state: &State,
    org: &OrgState,
    ColumnEdit { column, cells }: &ColumnEdit,
    creation: Option<&Creation>,
) -> Result<Vec<Command>, Rejection> {
    if let Some(creation) = creation {
        return Ok(vec![creation::command(state, org, creation, cells)?]);
    }

    let holder = column.find(&state.platform, org);
    let differs = |cell: &&CellEdit| holder.is_none_or(|it| it.value(&cell.row) != cell.value);
    let changed = Vec::from_iter(cells.iter().filter(differs));
    if holder.is_some() && changed.is_empty() {
        return Ok(Vec::new());
    }

    let code = || org.org.org.clone();
    Ok(match column {
        Column::New(kind, name) => {
            let blank =
                Creation { kind: *kind, name: name.clone(), description: "".into(), like: None };
            vec![creation::command(state, org, &blank, cells)?]
        }
        Column::Group(id) => {
            let present = org.groups.get(id).map_or(&[][..], |group| &group.grants);
            let (cells, widen) = edited_grants(org, present, cells)?;
            vec![Command::EditGroup {
                org: code(),
                group: id.clone().into(),
                name: None,
                description: None,
                cells,
                widen,
            }]
        }
        Column::Set(id) => vec![Command::EditSet {
            org: code(),
            set: id.as_str().into(),
            name: None,
            description: None,
            grants: changed.into_iter().filter_map(module_grant).collect(),
        }],
        Column::Control(id) => by_verb(&changed, scope, |verb, scopes| Command::EditControl {
            org: code(),
            control: id.as_str().into(),
            name: None,
            description: None,
            verb,
            scopes,
            audience: None,
        }),
        Column::Role(id) => by_verb(&changed, privilege, |verb, rights| Command::EditRole {
            org: code(),
            role: id.as_str().into(),
            name: None,
            description: None,
            verb,
            rights,
        }),
        Column::User(id) => {
            let user = org.users.get(id);
            let places = user.map(|it| org.permanent_places(it)).unwrap_or_default();
            let assign = |cell: &CellEdit| assignment(cell, &places);
            by_verb(&changed, assign, |verb, sets| Command::AssignSets {
                org: code(),
                user: id.clone(),
                verb,
                sets,
                permissions: Vec::new(),
            })
        }
        Column::UserGroup(id) => {
            let assign = |cell: &CellEdit| assignment(cell, &[]);
            by_verb(&changed, assign, |verb, controls| Command::AssignControls {
                org: code(),
                group: id.as_str().into(),
                verb,
                controls,
                users: Vec::new(),
            })
        }
        Column::Application(id) => {
            let assign = |cell: &CellEdit| assignment(cell, &[]);
            by_verb(&changed, assign, |verb, roles| Command::AssignRoles {
                org: code(),
                application: id.clone(),
                verb,
                roles,
            })
        }
    })
}

/// One command that adds the granted rows, and one that removes the others. Adding comes first,
/// because an access control must never be empty.
fn by_verb<T>(
    cells: &[&CellEdit],
    item: impl Fn(&CellEdit) -> Option<T>,
    command: impl Fn(Verb, Vec<T>) -> Command,
) -> Vec<Command> {
    let mut commands = Vec::new();
    for (verb, is_granted) in [(Verb::Add, true), (Verb::Remove, false)] {
        let of_verb = cells.iter().copied().filter(|cell| cell.value.is_granted() == is_granted);
        let items = Vec::from_iter(of_verb.filter_map(&item));
        if !items.is_empty() {
            commands.push(command(verb, items));
        }
    }
    commands
}

pub(super) fn module_grant(cell: &CellEdit) -> Option<ModuleGrant> {
    let Row::Module(module) = &cell.row else { return None };
    Some(ModuleGrant { module: module.clone(), actions: cell.value.actions() })
}

pub(super) fn scope(cell: &CellEdit) -> Option<ScopeId> {
    if let Row::Scope(id) = &cell.row { Some(id.clone()) } else { None }
}

pub(super) fn privilege(cell: &CellEdit) -> Option<PrivilegeId> {
    if let Row::Privilege(id) = &cell.row { Some(id.clone()) } else { None }
}

/// A permission set without a place is added at the user's own places, and removed everywhere.
fn assignment(cell: &CellEdit, own_places: &[Place]) -> Option<Assign> {
    Some(match &cell.row {
        Row::Set(id, Some(place)) => Assign::new(id.clone()).at(vec![place.clone()]),
        Row::Set(id, None) if cell.value.is_granted() => {
            Assign::new(id.clone()).at(own_places.to_vec())
        }
        Row::Set(id, None) => Assign::new(id.clone()),
        Row::Control(id) => Assign::new(id.clone()),
        Row::Role(id) => Assign::new(id.clone()),
        _other => return None,
    })
}
