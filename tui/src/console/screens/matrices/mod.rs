//! The permission matrices: many bundles or subjects side by side on one grid.
//!
//! The five screens share all their code. Each has a [`Pane`] with its own filters and window, and
//! all stage their cells in one [`Draft`].

mod cells;
mod describe;
mod draft;
mod draw;
mod edit;
mod explain;
mod export;
mod grants;
mod keys;
mod options;
mod pane;
mod unused;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bailiwick_policy::report::matrix::MatrixKind;

use self::draft::Draft;
pub use self::draft::{awaited, draft_queries, restage};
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
    draft: Draft,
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

/// The numbers of a view's queries. Those of the draft follow them.
const WINDOW: u8 = 0;
const DETAILS: u8 = 1;
const USAGE: u8 = 2;
const GROUP_USAGE: u8 = 3;
const REVISION: u8 = 4;

const fn matrix(title: &'static str, view: View) -> Screen {
    Screen {
        title,
        keys: keys::KEYS,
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

/// The matrices of a view, each with its name on the variant switch.
fn variants(view: View) -> &'static [(&'static str, MatrixKind)] {
    use MatrixKind::*;
    match view {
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
        (_, Read::Get(id, _), result) => draft::on_object(model, id, result),
        (_, _, result) => keep_reply(model, key, read, result),
    }
}
