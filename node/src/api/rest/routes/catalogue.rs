//! The parts of the platform's catalogue that are not listed with an organisation's own objects.

use std::sync::Arc;

use bailiwick_policy::ids::{ModuleId, ObjectId, PrivilegeId};
use bailiwick_policy::object::AttachmentEdit;
use bailiwick_policy::permission::{Action, Actions};
use bailiwick_policy::platform;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::fields::enumeration;
use super::staff::permission_sets::ModuleAction;
use crate::api::rest::kind::Search;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Json, Org, Page, Paging, Problem, Query, Reading, Reply,
    Tagged, Valid, Write, Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Catalogue", "What the platform offers to permission sets and roles.");
    api.get("/v1/orgs/{org}/modules", "listModules", "List modules", modules);
    let summary = "Create, replace or delete one of the organisation's own modules";
    api.post("/v1/orgs/{org}/modules", "setCustomModule", summary, set_module);
    api.get("/v1/orgs/{org}/privileges", "listPrivileges", "List privileges", privileges);
    api.get("/v1/catalogue", "getCatalogue", "Get the platform's whole catalogue", catalogue)
        .description(
            "The document that `bailiwick cluster catalogue show` prints, for admins and owners.",
        );
}

/// A module of the back office.
#[derive(Serialize, JsonSchema)]
struct Module {
    /// `MODULE/SUB-MODULE`.
    id: Valid<ModuleId>,
    /// The actions that custom permission sets can grant on it.
    offered: Vec<ModuleAction>,
}

/// A privilege. Custom roles can have those of the kinds `application` and `endpoint`.
#[derive(Serialize, JsonSchema)]
struct Privilege {
    id: Valid<PrivilegeId>,
    kind: PrivilegeKind,
    description: Arc<str>,
}

enumeration!(PrivilegeKind = platform::PrivilegeKind {
    Application = "application",
    Endpoint = "endpoint",
    Internal = "internal",
});

fn module_of(entry: &Entry) -> Option<Module> {
    let Item::Module { module } = &entry.item else { return None };
    let offered = module.offered.each().map(Into::into).collect();
    Some(Module { id: Valid(module.id.clone()), offered })
}

fn privilege_of(entry: &Entry) -> Option<Privilege> {
    let Item::Privilege { privilege } = &entry.item else { return None };
    let platform::Privilege { id, description, kind } = privilege.clone();
    Some(Privilege { id: Valid(id), kind: kind.into(), description })
}

async fn modules(
    call: Call,
    Query(Search { search }): Query<Search>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<Module>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    paging.list(&call, &snapshot, List::Modules, search, module_of).await
}

/// A module of the organisation's own back office.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CustomModule {
    /// `MODULE/SUB-MODULE`.
    id: Valid<ModuleId>,
    /// The actions that permission sets can grant on it. An empty list deletes it.
    offered: Vec<ModuleAction>,
}

async fn set_module(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<CustomModule>,
) -> Result<Written<ChangeResult>, Problem> {
    let offered = body.offered.into_iter().map(|it| Actions::from(Action::from(it))).collect();
    let edit =
        AttachmentEdit::Module { target: ObjectId::Org(org.clone()), id: body.id.0, offered };
    Ok(write.submit(edit.into_command(org)).await?.result())
}

async fn privileges(
    call: Call,
    Query(Search { search }): Query<Search>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<Privilege>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    paging.list(&call, &snapshot, List::Privileges, search, privilege_of).await
}

async fn catalogue(_: Call, reading: Reading) -> Result<Tagged<Map<String, Value>>, Problem> {
    reading.object(&ObjectId::Platform, document_of).await
}

fn document_of(entry: &Entry) -> Option<Map<String, Value>> {
    let Item::Platform { platform } = &entry.item else { return None };
    serde_json::to_value(platform).and_then(serde_json::from_value).ok()
}
