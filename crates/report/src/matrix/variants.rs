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

use super::context::MatrixContext;
use super::sheet::Sheet;

/// Builds the sheet of a matrix, which is empty without a context.
pub(super) fn sheet<'a>(context: Option<&'a MatrixContext<'a>>, kind: MatrixKind) -> Sheet<'a> {
    let Some(context) = context else { return Sheet::default() };
    match kind {
        MatrixKind::GroupsData => groups::by_resource(context, Class::Data),
        MatrixKind::GroupsConfig => groups::by_resource(context, Class::Config),
        MatrixKind::SetsModules => sets::by_module(context),
        MatrixKind::UsersSets => users::by_set(context),
        MatrixKind::UsersModules => users::by_module(context),
        MatrixKind::ControlsScopes => controls::by_scope(context),
        MatrixKind::UserGroupsControls => controls::user_groups_by_control(context),
        MatrixKind::RolesPrivileges => roles::by_privilege(context),
        MatrixKind::RolesEndpoints => roles::by_endpoint(context),
        MatrixKind::ApplicationsRoles => roles::applications_by_role(context),
    }
}

/// Why an assignment with these time limits has no effect now, if it has none.
fn inactive_reason(
    context: &MatrixContext<'_>,
    is_holder_active: bool,
    bounds: Bounds,
) -> Option<InactiveReason> {
    let clock = context.full_state.clock;
    if bounds.not_after.is_some_and(|end| end <= clock) {
        Some(InactiveReason::Expired)
    } else if !bounds.hold(clock) {
        Some(InactiveReason::Scheduled)
    } else if !is_holder_active || !context.org.org.active {
        Some(InactiveReason::Suspended)
    } else {
        None
    }
}

fn assignment_access(inactive: Option<InactiveReason>) -> Access {
    if inactive.is_some() { Access::Inactive } else { Access::Held }
}
