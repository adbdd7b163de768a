//! Exclusions.

use bailiwick_admin::results::exclusions::ExclusionList;
use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::ids::{ExclusionId, ObjectId, OrgCode, RoleId, SetId, UserGroupId};
use bailiwick_policy::object::AttachmentEdit;
use bailiwick_rpc::api::AttachmentsRequest;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Json, Org, Path, Problem, Reply, Valid, Write, Written,
};

pub fn register(api: &mut Api) {
    let item = "/v1/orgs/{org}/exclusions/{id}";
    api.tag("Exclusions", "Permission sets, user groups and roles of which nobody may hold two.");
    api.get("/v1/orgs/{org}/exclusions", "listExclusions", "List exclusions", list);
    api.put(item, "setExclusion", "Create or replace an exclusion", set)
        .description("Those who already violate it keep their access. A warning names them.");
    api.delete(item, "deleteExclusion", "Delete an exclusion", delete);
}

#[derive(Deserialize, JsonSchema)]
struct ExclusionPath {
    /// The exclusion's ID.
    id: Valid<ExclusionId>,
}

/// At least two members, by ID.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct ExclusionBody {
    permission_sets: Vec<Valid<SetId>>,
    user_groups: Vec<Valid<UserGroupId>>,
    roles: Vec<Valid<RoleId>>,
    /// Allows two of the permission sets at places without a common store.
    overlapping_places_only: bool,
}

async fn list(
    call: Call,
    Org(org): Org,
    Consistency(at): Consistency,
) -> Result<Reply<ExclusionList>, Problem> {
    let targets = vec![ObjectId::Org(org.clone())];
    let request =
        AttachmentsRequest { org: Some(org), targets, at, ..AttachmentsRequest::default() };
    let reply = call.service().read(call.caller(), request).await?;
    let list = ExclusionList::new(&Vec::from_iter(reply.attachments()));
    Ok(Reply::new(&call, reply.revision, Some(reply.staleness_ms), list))
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(path): Path<ExclusionPath>,
    write: Write,
    Json(body): Json<ExclusionBody>,
) -> Result<Written<ChangeResult>, Problem> {
    let exclusion = Exclusion {
        permission_sets: body.permission_sets.into_iter().map(|id| id.0).collect(),
        user_groups: body.user_groups.into_iter().map(|id| id.0).collect(),
        roles: body.roles.into_iter().map(|id| id.0).collect(),
        overlapping_places_only: body.overlapping_places_only,
    };
    submit(write, org, path, Some(exclusion)).await
}

async fn delete(
    _: Call,
    Org(org): Org,
    Path(path): Path<ExclusionPath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    submit(write, org, path, None).await
}

async fn submit(
    write: Write,
    org: OrgCode,
    path: ExclusionPath,
    exclusion: Option<Exclusion>,
) -> Result<Written<ChangeResult>, Problem> {
    let edit =
        AttachmentEdit::Exclusion { target: ObjectId::Org(org.clone()), id: path.id.0, exclusion };
    Ok(write.submit(edit.into_command(org)).await?.result())
}
