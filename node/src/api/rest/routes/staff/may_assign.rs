//! The user groups that the admins in a group may assign.

use bailiwick_policy::command::Verb;
use bailiwick_policy::ids::{ObjectId, UserGroupId};
use bailiwick_policy::model::memberships::EditMayAssign;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::user_groups::{UserGroupPath, UserGroups};
use crate::api::rest::{
    Api, Call, Json, Kind, Org, Path, Problem, Reading, Shown, Tagged, Target, Update, Valid,
    Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    let path = format!("{}/may-assign", UserGroups::ITEM);
    api.get(&path, "getAssignableGroups", "Get the groups that a group's admins may assign", get);
    api.put(&path, "setAssignableGroups", "Set the groups that a group's admins may assign", set);
}

/// The user groups that the admins in a group may assign to the users whom they manage.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AssignableGroupList {
    items: Vec<Valid<UserGroupId>>,
}

impl From<&Entry> for AssignableGroupList {
    fn from(group: &Entry) -> Self {
        let items = match group.attachment(AttachmentKind::MayAssign) {
            Some(AttachmentValue::MayAssign(targets)) => targets.iter().map(Valid::from).collect(),
            _none => Vec::new(),
        };
        Self { items }
    }
}

async fn get(
    _: Call,
    group: Target<UserGroups>,
    reading: Reading,
) -> Result<Tagged<AssignableGroupList>, Problem> {
    reading.object(&group.id, |entry| Some(entry.into())).await
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(UserGroupPath { id: Valid(group) }): Path<UserGroupPath>,
    update: Update,
    Json(body): Json<AssignableGroupList>,
) -> Result<Written<AssignableGroupList>, Problem> {
    let targets = body.items.iter().map(|target| target.0.as_str().into()).collect();
    let request = EditMayAssign { group: group.as_str().into(), verb: Verb::Set, targets };
    let id = ObjectId::UserGroup(org.clone(), group);

    let submitted = update.act(&id, Mutation::MayAssign { org, request }.into_command()).await?;
    Ok(submitted.written(|applied| Shown::object(applied, &id, |entry| Some(entry.into()))))
}
