//! The permission matrices: many bundles or subjects side by side on one grid.
//!
//! The screens share all their code. Each has a [`Pane`] with its own filters and window, and all
//! stage their cells in one [`Draft`].

mod cells;
mod describe;
pub mod draft;
mod draw;
mod edit;
mod explain;
mod export;
pub mod grants;
pub mod import;
mod keys;
mod naming;
mod options;
mod pane;
pub mod staged;
mod unused;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bailiwick_policy::matrix_cells::BundleKind;
use bailiwick_policy::report::matrix::{HeadingKind, MatrixKind};

use self::draft::Draft;
pub use self::draft::restage;
pub use self::import::OPEN as IMPORT;
pub use self::options::parse_earlier;
pub use self::pane::Earlier;
use self::pane::Pane;
use super::prelude::*;
use crate::console::effect::Effects;
use crate::console::filter::MATRIX_NAMES;

/// The state of the matrix screens.
#[derive(Clone, Debug, Default)]
pub struct Matrices {
    panes: BTreeMap<View, Pane>,
    pub draft: Draft,
    pub grants: grants::Grants,
    staged: staged::StagedCells,
    import: import::Import,
}

pub static GROUPS: Screen =
    Screen { keys: &keys::GROUP_KEYS, ..matrix("Access groups", View::GroupMatrix) };
pub static SETS: Screen = matrix("Permission sets", View::SetMatrix);
pub static USERS: Screen = matrix("Users", View::UserMatrix);
pub static CONTROLS: Screen = matrix("Access controls", View::ControlMatrix);
pub static ROLES: Screen = matrix("Roles", View::RoleMatrix);

/// Opens the matrix of the objects that a list shows.
pub const OPEN: Binding =
    Binding::new("open-matrix", "+", "Matrix", "Compare them all in a matrix", open_related)
        .rowless();

/// The numbers of a view's queries.
const WINDOW: u8 = 0;
const DETAILS: u8 = 1;
const USAGE: u8 = 2;
const GROUP_USAGE: u8 = 3;
const REVISION: u8 = 4;
const BUNDLE: u8 = 5;

const fn matrix(title: &'static str, view: View) -> Screen {
    Screen {
        title,
        keys: &keys::KEYS,
        filter: Some(MATRIX_NAMES),
        age_query: Some(QueryKey::Data(view, WINDOW)),
        awaits: pane::awaits,
        queries,
        respond,
        refresh_derived: pane::follow_cursor,
        focus: pane::focus,
        copied: pane::selected_ids,
        sideways: pane::move_sideways,
        close: options::close,
        draw: draw::draw,
        command_line: export::command_line,
        ..BLANK
    }
}

fn open_related(model: &mut Model, _: &mut Effects) {
    let matrix = match model.view {
        View::Groups => View::GroupMatrix,
        View::Sets => View::SetMatrix,
        View::Roles => View::RoleMatrix,
        View::Tree | View::Allocate => View::ZoneMatrix,
        _ => View::ControlMatrix,
    };
    go(model, matrix);
}

/// The matrices of the current view, each with its name on the variant switch.
fn variants(model: &Model) -> &'static [(&'static str, MatrixKind)] {
    use MatrixKind::*;
    match model.view {
        View::Grants => match grants::kind(model) {
            BundleKind::Group => &[("Data", GroupsData), ("Config", GroupsConfig)],
            BundleKind::Set => &[("Modules", SetsModules)],
            BundleKind::Control => &[("Scopes", ControlsScopes)],
            BundleKind::Role => &[("Privileges", RolesPrivileges)],
        },
        View::SetMatrix => &[("Modules", SetsModules)],
        View::UserMatrix => &[("Assigned sets", UsersSets), ("Effective rights", UsersModules)],
        View::ControlMatrix => &[("Scopes", ControlsScopes), ("User groups", UserGroupsControls)],
        View::RoleMatrix => &[
            ("Privileges", RolesPrivileges),
            ("Endpoints", RolesEndpoints),
            ("Applications", ApplicationsRoles),
        ],
        _ => &[("Data", GroupsData), ("Config", GroupsConfig)],
    }
}

/// Drops the current view's window, if it has one, so that key presses wait for the next window.
pub fn unload(model: &mut Model) {
    if let Some(pane) = model.matrices.panes.get_mut(&model.view) {
        pane.loaded = None;
    }
}

/// The action and the resource of a check for the selected row of a matrix.
pub fn selected_access(model: &Model) -> Option<(String, String)> {
    let row = pane::selected(model)?.row;
    match row.kind {
        HeadingKind::Endpoint => {
            row.name.split_once(' ').map(|(method, path)| (method.to_owned(), path.to_owned()))
        }
        HeadingKind::Scope => Some(("use".to_owned(), format!("scope:{}", row.id))),
        HeadingKind::Module => Some(("view".to_owned(), format!("module:{}", row.id))),
        _ => None,
    }
}

/// Leads everything that would return to a view, whose subject is gone, to another one.
fn replace_in_history(model: &mut Model, gone: View, other: View) {
    for view in model.history.iter_mut().chain([&mut model.view]).filter(|view| **view == gone) {
        *view = other;
    }
}

/// The state of the current view.
fn current(model: &Model) -> &Pane {
    static UNOPENED: LazyLock<Pane> = LazyLock::new(Pane::default);
    model.matrices.panes.get(&model.view).unwrap_or(&UNOPENED)
}

fn current_mut(model: &mut Model) -> &mut Pane {
    model.matrices.panes.entry(model.view).or_default()
}

/// The key of an action of the current view, for messages that mention it.
fn key_of(model: &Model, action: &str) -> String {
    model.keymap.key(Some(model.view), action)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let window = Read::Matrix(pane::window_request(model));
    let mut queries =
        vec![Query::read(QueryKey::Data(model.view, WINDOW), window, Fresh::OnChange)];
    queries.extend(explain::queries(model));
    queries.extend(options::revision_query(model));
    queries.extend(unused::query(model));
    Ok(queries)
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match (key, read, result) {
        (QueryKey::Data(view, WINDOW), Read::Matrix(request), Ok(Response::Matrix(reply))) => {
            pane::on_window(model, view, request, *reply)
        }
        (QueryKey::Data(view, REVISION), _, result) => options::on_revision(model, view, result),
        (QueryKey::Data(_, BUNDLE), _, Ok(Response::Get(reply))) => {
            grants::on_item(model, reply.item)
        }
        (_, _, result) => keep_reply(model, key, read, result),
    }
}
