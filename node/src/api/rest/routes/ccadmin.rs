//! Three calls of Oracle Commerce's Admin API, for scripts that were written against it. They act
//! on the caller's own organisation.

use std::sync::Arc;

use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::{ApplicationId, ObjectId, OrgCode, PrivilegeId, RoleId};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::Meta;
use bailiwick_policy::platform::PrivilegeKind;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::call::WhoAmIRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::{immutable, unexpected};
use super::generated_ids::or_generated;
use super::identity::applications::{
    ApplicationPath, ApplicationType, Applications, new_key, rename,
};
use super::identity::credentials::created_with_secret;
use super::staff::roles::Roles;
use crate::api::rest::{
    Api, Call, Description, Edits, Json, Path, Problem, Shown, Time, Update, Valid, Write, Written,
};
use crate::service::{Entry, Snapshot};

const ROLES: &str = "/ccadmin/v1/adminRoles";
const APPLICATIONS: &str = "/ccadmin/v1/applicationIds";

pub fn register(api: &mut Api) {
    api.tag("Oracle Commerce", "Three calls of Oracle Commerce, for the caller's organisation.");
    api.post(ROLES, "createAdminRole", "Create a role", create_role);
    api.post(APPLICATIONS, "createApplicationID", "Register an application", create_application);
    let path = format!("{APPLICATIONS}/{{id}}");
    let summary = "Replace an application's roles";
    api.put(&path, "updateApplicationID", summary, update_application);
}

/// A role to create.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct OracleRoleCreate {
    /// The role's ID. The default is a random UUID.
    repository_id: Option<Valid<RoleId>>,
    name: Valid<Name>,
    description: Option<Description>,
    #[serde(default)]
    access_rights: Vec<OraclePrivilegeReference>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct OraclePrivilegeReference {
    repository_id: Valid<PrivilegeId>,
}

/// An application to register.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OracleApplicationCreate {
    name: Valid<Name>,
    #[serde(rename = "type")]
    kind: ApplicationType,
    /// The IDs of its roles. If omitted, the application gets the default role.
    roles: Option<Vec<Valid<RoleId>>>,
}

/// A change of an application. An omitted field is unchanged.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OracleApplicationUpdate {
    name: Option<Valid<Name>>,
    /// It never changes.
    #[serde(rename = "type")]
    kind: Option<ApplicationType>,
    /// The IDs of the roles that replace all current ones.
    roles: Option<Vec<Valid<RoleId>>>,
}

/// A custom role.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OracleRole {
    id: String,
    repository_id: String,
    name: String,
    description: Option<Arc<str>>,
    /// Always `Custom`.
    category: &'static str,
    access_rights: Vec<OracleAccessRight>,
    /// Always empty.
    security_criteria: Vec<String>,
    /// Always null.
    security_criteria_last_modified: Option<Time>,
    links: Vec<OracleLink>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OracleAccessRight {
    id: String,
    repository_id: String,
    name: String,
    display_name: String,
    description: Arc<str>,
    /// `endpoint` or `privilege`.
    #[serde(rename = "type")]
    kind: &'static str,
}

/// A registered application.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OracleApplication {
    id: String,
    repository_id: String,
    name: String,
    #[serde(rename = "type")]
    kind: ApplicationType,
    roles: Vec<OracleRoleReference>,
    /// The application's key. Only the first response to its registration has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
    source: Option<Arc<str>>,
    external: bool,
    /// Always false.
    in_use: bool,
    creation_time: Time,
    created_by: OracleUser,
    /// Always null.
    created_by_id: Option<String>,
    links: Vec<OracleLink>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OracleRoleReference {
    repository_id: String,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OracleUser {
    id: String,
    repository_id: String,
    first_name: Option<Arc<str>>,
    last_name: Option<Arc<str>>,
}

#[derive(Serialize, JsonSchema)]
struct OracleLink {
    rel: &'static str,
    /// The path of the request.
    href: String,
}

fn links(call: &Call) -> Vec<OracleLink> {
    vec![OracleLink { rel: "self", href: call.head().uri.path().to_owned() }]
}

fn role_of(call: &Call, snapshot: &Snapshot, entry: &Entry) -> Option<OracleRole> {
    let Item::Role { role, .. } = &entry.item else { return None };
    Some(OracleRole {
        id: role.id.to_string(),
        repository_id: role.id.to_string(),
        name: role.name.to_string(),
        description: Some(role.description.clone()).filter(|text| !text.is_empty()),
        category: "Custom",
        access_rights: role.rights.iter().filter_map(|id| right(snapshot, &role.org, id)).collect(),
        security_criteria: Vec::new(),
        security_criteria_last_modified: None,
        links: links(call),
    })
}

fn right(snapshot: &Snapshot, org: &OrgCode, id: &PrivilegeId) -> Option<OracleAccessRight> {
    let privilege = snapshot.privilege(id)?;
    // The name of a privilege is that of the predefined role with its ID (APP-20).
    let role = snapshot.entry(&ObjectId::Role(org.clone(), id.as_str().parse().ok()?));
    let name = match role.map(|entry| entry.item) {
        Some(Item::Role { role, predefined: true, .. }) => role.name.to_string(),
        _unnamed => id.to_string(),
    };
    Some(OracleAccessRight {
        id: id.to_string(),
        repository_id: id.to_string(),
        display_name: name.clone(),
        name,
        description: privilege.description.clone(),
        kind: if privilege.kind == PrivilegeKind::Endpoint { "endpoint" } else { "privilege" },
    })
}

fn application_of(call: &Call, snapshot: &Snapshot, entry: &Entry) -> Option<OracleApplication> {
    let Item::Application { application, .. } = &entry.item else { return None };
    let roles = application.roles.iter().map(|it| &it.role).chain(application.inert_roles.iter());
    Some(OracleApplication {
        id: application.id.to_string(),
        repository_id: application.id.to_string(),
        name: application.name.to_string(),
        kind: application.kind.into(),
        roles: roles.map(|id| OracleRoleReference { repository_id: id.to_string() }).collect(),
        token: None,
        source: application.source.clone(),
        external: application.external,
        in_use: false,
        creation_time: Time(application.meta.created_at),
        created_by: creator(snapshot, &application.org, &application.meta),
        created_by_id: None,
        links: links(call),
    })
}

fn creator(snapshot: &Snapshot, org: &OrgCode, meta: &Meta) -> OracleUser {
    let user = meta.created_by.strip_prefix("user:");
    let entry = user.and_then(|id| snapshot.entry(&ObjectId::User(org.clone(), id.parse().ok()?)));
    let profile = match entry.map(|entry| entry.item) {
        Some(Item::User { user }) => user.more().profile.clone(),
        _unknown => Default::default(),
    };
    let id = user.unwrap_or(&meta.created_by).to_owned();
    OracleUser { repository_id: id.clone(), id, first_name: profile.first, last_name: profile.last }
}

async fn own_org(call: &Call) -> Result<OrgCode, Problem> {
    call.service().read(call.caller(), WhoAmIRequest::new()).await?.org.ok_or_else(|| {
        let detail = "this route acts on the caller's organisation, and the credential has none: \
                      send a user's key, or use the routes below /v1/orgs";
        bailiwick_pdp::Error::Forbidden(detail.to_owned()).into()
    })
}

fn assignments(roles: Vec<Valid<RoleId>>) -> Vec<Assign> {
    roles.into_iter().map(|role| Assign::new(role.0)).collect()
}

async fn create_role(
    call: Call,
    write: Write,
    Json(body): Json<OracleRoleCreate>,
) -> Result<Written<OracleRole>, Problem> {
    let command = Command::CreateRole {
        org: own_org(&call).await?,
        id: or_generated(&write, body.repository_id)?,
        name: body.name.0,
        description: body.description.unwrap_or_default().0,
        rights: body.access_rights.into_iter().map(|right| right.repository_id.0).collect(),
    };
    Ok(write.submit(command).await?.written(|applied| {
        Shown::created::<Roles>(applied, |entry| role_of(&call, &applied.snapshot, entry))
    }))
}

async fn create_application(
    call: Call,
    write: Write,
    Json(body): Json<OracleApplicationCreate>,
) -> Result<Written<OracleApplication>, Problem> {
    let command = Command::RegisterApplication {
        org: own_org(&call).await?,
        key: Some(new_key(&write, None, None)?),
        id: or_generated::<ApplicationId>(&write, None)?,
        name: body.name.0,
        kind: body.kind.into(),
        roles: body.roles.map(assignments),
        scopes: Vec::new(),
        group: None,
        source: Some("custom".into()),
        external: false,
    };
    let submitted = write.submit(command).await?;
    let token = submitted.secret();
    Ok(submitted.written(|applied| {
        created_with_secret::<Applications, _>(applied, |entry| {
            Some(OracleApplication { token, ..application_of(&call, &applied.snapshot, entry)? })
        })
    }))
}

async fn update_application(
    call: Call,
    Path(path): Path<ApplicationPath>,
    update: Update,
    Json(body): Json<OracleApplicationUpdate>,
) -> Result<Written<OracleApplication>, Problem> {
    let org = own_org(&call).await?;
    let id = ObjectId::Application(org.clone(), path.id.0);
    let derive = async {
        let entry = update.current(&id).await?;
        let Item::Application { application: old, .. } = &entry.item else {
            return Err(unexpected(&entry));
        };
        immutable("type", body.kind.is_some_and(|kind| kind != old.kind.into()))?;
        let mut edits = Edits::new(org.clone(), update.snapshot().await?);
        if let Some(roles) = body.roles.map(assignments) {
            let org = org.clone();
            let application = old.id.clone();
            edits.push(Command::AssignRoles { org, application, verb: Verb::Set, roles });
        }
        let name = body.name.map(|name| name.0).filter(|name| *name != old.name);
        edits.push_if(name.is_some(), rename(old, name));
        Ok(edits.into_command())
    };
    Ok(update.submit_with(derive).await?.written(|applied| {
        Shown::object(applied, &id, |entry| application_of(&call, &applied.snapshot, entry))
    }))
}
