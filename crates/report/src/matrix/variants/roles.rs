//! Roles × privileges, roles × endpoints, and applications × roles.

use bailiwick_decide::evaluate::{MatchedEndpoint, endpoints};
use bailiwick_model::ids::{PrivilegeId, RoleId};
use bailiwick_model::object::Application;
use bailiwick_model::place::Bounds;
use bailiwick_model::platform::PrivilegeKind;
use bailiwick_model::report::matrix::window::{Access, Editability, HeadingKind, InactiveReason};

use super::{assignment_access, inactive_reason};
use crate::matrix::context::{MatrixContext, user_places};
use crate::matrix::grants::{Grants, Origin};
use crate::matrix::sheet::{Cells, Entry, Map, RowIndex, Rows, Sheet};

/// A custom or a predefined role.
struct Role<'a> {
    id: &'a RoleId,
    entry: Entry<'a>,
    /// Whether the role is for users rather than applications (APP-5).
    internal: bool,
    rights: &'a [PrivilegeId],
}

/// The organisation's roles, and the predefined ones that they do not replace.
fn all_roles<'a>(context: &MatrixContext<'a>) -> Vec<Role<'a>> {
    let org = context.org;
    let custom = org.roles.values().map(|role| Role {
        id: &role.id,
        entry: Entry {
            description: &role.description,
            revision: Some(role.meta.revision),
            ..Entry::new(HeadingKind::Role, role.id.as_str(), role.name.as_str())
        },
        internal: false,
        rights: &role.rights,
    });

    let predefined = context.platform.roles.iter().filter(|role| !org.roles.contains_key(&role.id));
    let predefined = predefined.map(|role| Role {
        id: &role.id,
        entry: Entry {
            description: &role.description,
            built_in: true,
            ..Entry::new(HeadingKind::Role, role.id.as_str(), role.name.as_str())
        }
        .ranked(
            org.role_applications.contains_key(&role.id)
                || context.sees_any(org.role_users.get(&role.id)),
        ),
        internal: role.internal,
        rights: &role.rights,
    });

    custom.chain(predefined).collect()
}

fn role_columns<'a>(context: &MatrixContext<'a>, roles: &[Role<'a>]) -> Vec<Entry<'a>> {
    let org = context.org;
    // Applications act at every place.
    let is_held_in_place = |role: &RoleId| {
        let users = org.role_users.get(role).into_iter().flatten();
        let mut users = users.filter_map(|id| org.users.get(id));
        org.role_applications.contains_key(role)
            || users.any(|one| {
                context.overlaps_any(user_places(one)) && context.visibility.sees_user(&one.id)
            })
    };
    let column = |role: &Role<'a>| Entry {
        elsewhere: context.place.is_some() && !is_held_in_place(role.id),
        ..role.entry.clone()
    };
    roles.iter().map(column).collect()
}

pub(super) fn by_privilege<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let roles = all_roles(context);

    let mut rows = Rows::default();
    let mut internal_rows = Vec::new();
    for privilege in &context.platform.privileges {
        let (section, name) = match privilege.kind {
            PrivilegeKind::Application => ("application", "Application privileges"),
            PrivilegeKind::Endpoint => ("endpoint", "Endpoint privileges"),
            PrivilegeKind::Internal => ("internal", "Internal privileges"),
        };
        let parent = rows.add(Entry::new(HeadingKind::Section, section, name));
        let row = rows.add(Entry {
            description: &privilege.description,
            parent: Some(parent),
            ..Entry::new(HeadingKind::Privilege, privilege.id.as_str(), privilege.id.as_str())
        });
        if privilege.kind == PrivilegeKind::Internal {
            internal_rows.push(row);
        }
    }

    let (rows, index) = rows.finish();
    let columns = role_columns(context, &roles);
    Sheet::new(context, columns, rows, PrivilegeCells { roles, index, internal_rows })
}

struct PrivilegeCells<'a> {
    roles: Vec<Role<'a>>,
    index: RowIndex<'a>,
    /// The rows of privileges that custom roles cannot hold.
    internal_rows: Vec<usize>,
}

impl<'a> Cells<'a> for PrivilegeCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        for right in self.roles.get(column).into_iter().flat_map(|role| role.rights) {
            if let Some(&row) = self.index.get(right.as_str()) {
                grants.add(row, Access::Held, None);
            }
        }
    }

    fn editability(&self, _column: usize, row: usize) -> Editability {
        if self.internal_rows.contains(&row) {
            Editability::NotOffered
        } else {
            Editability::Direct
        }
    }
}

pub(super) fn by_endpoint<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let roles = all_roles(context);
    let platform =
        if context.sees_platform { &*context.full_state.platform } else { context.platform };

    let mut rows_by_privilege: Map<&str, Vec<usize>> =
        platform.privileges.iter().map(|privilege| (privilege.id.as_str(), Vec::new())).collect();

    let mut rows = Vec::new();
    for matched in endpoints(platform, context.org) {
        let MatchedEndpoint::Platform(endpoint) = matched else { continue };
        for privilege in endpoint.endpoint_privilege.iter().chain(&endpoint.privileges) {
            if let Some(permitted) = rows_by_privilege.get_mut(privilege.as_str()) {
                permitted.push(rows.len());
            }
        }
        let name = format!("{} {}", matched.method(), endpoint.template);
        rows.push(Entry {
            description: if endpoint.by_type {
                "Applications may call it only for extensions"
            } else {
                ""
            },
            sort_text: Some(&endpoint.template),
            ..Entry::new(HeadingKind::Endpoint, endpoint.id.as_str(), name)
        });
    }

    let columns = role_columns(context, &roles);
    Sheet::new(context, columns, rows, EndpointCells { roles, rows_by_privilege })
}

struct EndpointCells<'a> {
    roles: Vec<Role<'a>>,
    rows_by_privilege: Map<&'a str, Vec<usize>>,
}

impl<'a> Cells<'a> for EndpointCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        for right in self.roles.get(column).into_iter().flat_map(|role| role.rights) {
            let id = right.as_str();
            let Some(rows) = self.rows_by_privilege.get(id) else { continue };
            let origin = grants.origin(Origin::new(HeadingKind::Privilege, id, id));
            for &row in rows {
                grants.add(row, Access::Held, Some(origin));
            }
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Derived
    }
}

pub(super) fn applications_by_role<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let applications: Vec<&Application> =
        context.org.applications.values().map(|application| &**application).collect();
    let column = |&application: &&'a Application| Entry {
        inactive: !application.active,
        revision: Some(application.meta.revision),
        ..Entry::new(HeadingKind::Application, application.id.as_str(), application.name.as_str())
    };
    let columns = applications.iter().map(column).collect();
    let roles = all_roles(context);
    let mut rows: Rows<'a> = roles.iter().map(|role| role.entry.clone()).collect();
    let named = applications.iter().flat_map(|application| application.roles.iter());
    rows.add_if_hidden(HeadingKind::Role, named.map(|grant| grant.role.as_str()));
    let (rows, index) = rows.finish();
    Sheet::new(context, columns, rows, RoleCells { context, applications, roles, index })
}

struct RoleCells<'a> {
    context: &'a MatrixContext<'a>,
    applications: Vec<&'a Application>,
    /// The role of each row. Empty if the viewer sees no roles.
    roles: Vec<Role<'a>>,
    index: RowIndex<'a>,
}

impl<'a> Cells<'a> for RoleCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let Some(&application) = self.applications.get(column) else { return };
        let assigned = application.roles.iter().map(|grant| {
            (
                &grant.role,
                grant.bounds,
                inactive_reason(self.context, application.active, grant.bounds),
            )
        });
        let inert = application.inert_roles.iter();
        let inert = inert.map(|role| (role, Bounds::ALWAYS, Some(InactiveReason::Inert)));

        for (role, bounds, inactive) in assigned.chain(inert) {
            let id = role.as_str();
            let Some(&row) = self.index.get(id) else { continue };
            let name = self.roles.get(row).map_or(id.into(), |role| role.entry.name.clone());
            let origin = grants.origin(Origin {
                bounds,
                inactive,
                ..Origin::new(HeadingKind::Role, id, name)
            });
            grants.add(row, assignment_access(inactive), Some(origin));
        }
    }

    fn editability(&self, _column: usize, row: usize) -> Editability {
        if self.roles.get(row).is_some_and(|role| role.internal) {
            Editability::NotOffered
        } else {
            Editability::Direct
        }
    }
}
