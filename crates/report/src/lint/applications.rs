//! The lint of roles and applications: unused roles, grants without effect, roles that narrow
//! nothing, and applications without valid keys.

use bailiwick_model::ids::RoleId;
use bailiwick_model::object::Application;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::state::{OrgState, State};

use super::{LintCode, finding, listed};
use crate::cancel;

/// Everything odd about the roles and applications of an org.
pub fn applications(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    found.extend(overridden_endpoints(state, org));
    found.extend(custom_roles(state, org));

    org.applications
        .values()
        .filter(|it| org.attachments.directory(&it.org, &it.id).is_none())
        .for_each(|application| of_application(state, org, application, &mut found));

    found.extend(removed_user_roles(state, org));
    found
}

/// Reports users' roles that the catalogue no longer has.
fn removed_user_roles(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for user in org.users.values() {
        cancel::checkpoint();
        let gone = user
            .more()
            .roles
            .iter()
            .map(|grant| &grant.role)
            .filter(|role| state.platform.role(role.as_str()).is_none());
        if let Some(named) = listed(gone.map(RoleId::as_str)) {
            let text = format!(
                "these assigned roles were removed from the catalogue and have no effect: {named}"
            );
            found.push(finding(LintCode::RoleTombstone, format!("user:{}", user.id), text));
        }
    }
    found
}

/// Reports the organisation's roles that are unused, or refer to removed privileges.
fn custom_roles(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for role in org.roles.values() {
        let place = format!("role:{}", role.id);
        if !org.role_applications.contains_key(&role.id) {
            found.push(finding(
                LintCode::RoleUnused,
                place.clone(),
                "the role is not assigned to any application: assign or remove it",
            ));
        }
        let gone =
            role.rights.iter().filter(|right| state.platform.privilege(right.as_str()).is_none());
        if let Some(named) = listed(gone.map(|right| right.as_str())) {
            found.push(finding(
                LintCode::RoleTombstone,
                place,
                format!(
                    "the role refers to privileges that were removed from the catalogue and \
                     have no effect: {named}"
                ),
            ));
        }
    }
    found
}

/// Reports endpoints that replace the platform's, and so escape its privileges.
fn overridden_endpoints(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for endpoint in
        state.platform.endpoints.iter().filter(|endpoint| org.endpoints.contains_key(&endpoint.id))
    {
        if let Some(named) = listed(
            endpoint
                .endpoint_privilege
                .iter()
                .chain(&endpoint.privileges)
                .map(|right| right.as_str()),
        ) {
            let text = format!(
                "the endpoint overrides a platform endpoint, so these privileges do not apply \
                 to it: {named}"
            );
            found.push(finding(
                LintCode::EndpointReplaces,
                format!("endpoint:{}", endpoint.id),
                text,
            ));
        }
    }
    found
}

fn of_application(
    state: &State,
    org: &OrgState,
    application: &Application,
    found: &mut Vec<Finding>,
) {
    let place = format!("application:{}", application.id);
    let mut note = |code: LintCode, text: String| found.push(finding(code, place.clone(), text));

    let known = |role: &RoleId| {
        org.roles.contains_key(role) || state.platform.role(role.as_str()).is_some()
    };
    let roles = || application.roles.iter().map(|grant| &grant.role);
    if let Some(named) = listed(roles().filter(|role| !known(role)).map(RoleId::as_str)) {
        note(
            LintCode::RoleTombstone,
            format!("these assigned roles no longer exist and have no effect: {named}"),
        );
    }

    if let Some(default) =
        state.platform.default_role.as_ref().filter(|default| roles().any(|role| role == *default))
        && let Some(named) =
            listed(roles().filter(|role| org.roles.contains_key(*role)).map(RoleId::as_str))
    {
        note(
            LintCode::RoleNarrowsNothing,
            format!(
                "{named} is assigned together with `{default}`, which covers most of the API: \
                 remove `{default}` to restrict the application"
            ),
        );
    }

    if let Some(named) = listed(application.inert_roles.iter().map(RoleId::as_str)) {
        note(
            LintCode::RoleInert,
            format!(
                "these roles were given at registration and grant nothing to applications: \
                 {named}"
            ),
        );
    }

    if application.roles.is_empty() && application.scopes.is_empty() && application.group.is_none()
    {
        note(
            LintCode::ApplicationPowerless,
            "the application has no role, scope or access group, so all of its requests are \
             denied"
                .to_owned(),
        );
    }

    // One that never had a key is known by an identity provider or a gateway.
    if state.is_locked_out(application) && !org.tokens_name_applications() {
        note(
            LintCode::ApplicationKeyless,
            "the application has no valid key: issue a key or suspend the application".to_owned(),
        );
    }
}
