//! The rows, columns and grants of each kind of matrix.

mod controls;
mod groups;
mod roles;
mod sets;
mod users;

use bailiwick_model::access::Class;
use bailiwick_model::place::Bounds;
use bailiwick_model::report::matrix::query::MatrixKind;
use bailiwick_model::report::matrix::window::{Access, InactiveReason};

use super::scene::Scene;
use super::sheet::Sheet;

/// Builds the sheet of a matrix, which is empty without a scene.
pub(super) fn sheet<'a>(scene: Option<&'a Scene<'a>>, kind: MatrixKind) -> Sheet<'a> {
    let Some(scene) = scene else { return Sheet::default() };
    match kind {
        MatrixKind::GroupsData => groups::by_resource(scene, Class::Data),
        MatrixKind::GroupsConfig => groups::by_resource(scene, Class::Config),
        MatrixKind::SetsModules => sets::by_module(scene),
        MatrixKind::UsersSets => users::by_set(scene),
        MatrixKind::UsersModules => users::by_module(scene),
        MatrixKind::ControlsScopes => controls::by_scope(scene),
        MatrixKind::UserGroupsControls => controls::user_groups_by_control(scene),
        MatrixKind::RolesPrivileges => roles::by_privilege(scene),
        MatrixKind::RolesEndpoints => roles::by_endpoint(scene),
        MatrixKind::ApplicationsRoles => roles::applications_by_role(scene),
    }
}

/// Why an assignment with these time limits has no effect now, if it has none.
fn inactive_reason(
    scene: &Scene<'_>,
    is_holder_active: bool,
    bounds: Bounds,
) -> Option<InactiveReason> {
    let clock = scene.full_state.clock;
    if bounds.not_after.is_some_and(|end| end <= clock) {
        Some(InactiveReason::Expired)
    } else if !bounds.hold(clock) {
        Some(InactiveReason::Scheduled)
    } else if !is_holder_active || !scene.org.org.active {
        Some(InactiveReason::Suspended)
    } else {
        None
    }
}

fn assignment_access(inactive: Option<InactiveReason>) -> Access {
    if inactive.is_some() { Access::Inactive } else { Access::Held }
}
