//! The users and user groups that are linked to a directory.

use std::sync::Arc;

use bailiwick_admin::directories::{DirectoryRef, NewLink};
use bailiwick_admin::results::directories::DirectoryLink;
use bailiwick_policy::ids::{ExternalId, ObjectId, UserGroupId, UserId};
use bailiwick_policy::limits::{ATTACHMENT_EDITS_MAX, USER_NAME_CHARS_MAX};
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use schemars::JsonSchema;
use serde::Deserialize;

use super::directories::{Directories, DirectoryPath, act, settings};
use crate::api::rest::routes::staff::user_groups::UserGroups;
use crate::api::rest::routes::staff::users::Users;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Json, Kind, Page, Paging, Path, Problem, Reply, Target,
    Update, Valid, Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    let path = |name: &str| format!("{}/{name}", Directories::ITEM);
    let summary = "List the users that are linked to a directory";
    api.get(&path("users"), "listDirectoryUsers", summary, list::<Users>);
    let summary = "List the user groups that are linked to a directory";
    api.get(&path("user-groups"), "listDirectoryUserGroups", summary, list::<UserGroups>);
    let atomic = format!("A request is atomic, and names at most {ATTACHMENT_EDITS_MAX} objects.");
    api.post(&path("link"), "linkToDirectory", "Link existing users and user groups", link)
        .description(&atomic);
    api.post(&path("unlink"), "unlinkFromDirectory", "Unlink users and user groups", unlink)
        .description(&atomic);
}

/// The users and user groups that a directory is to manage.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct LinkRequest {
    #[serde(default)]
    users: Vec<UserToLink>,
    #[serde(default)]
    user_groups: Vec<UserGroupToLink>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserToLink {
    id: Valid<UserId>,
    /// The user's `userName` in the directory. The default is the user's email address.
    #[schemars(length(min = 1, max = USER_NAME_CHARS_MAX))]
    user_name: Option<Arc<str>>,
    /// The user's `externalId` in the directory.
    external_id: Option<Valid<ExternalId>>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserGroupToLink {
    id: Valid<UserGroupId>,
    /// The group's `externalId` in the directory.
    external_id: Option<Valid<ExternalId>>,
}

/// The IDs of the users and user groups that a directory is no longer to manage.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UnlinkRequest {
    #[serde(default)]
    users: Vec<Valid<UserId>>,
    #[serde(default)]
    user_groups: Vec<Valid<UserGroupId>>,
}

/// The link of a user or a user group.
pub fn link_of(entry: &Entry) -> Option<DirectoryLink> {
    match entry.attachment(AttachmentKind::Link)? {
        AttachmentValue::Link(link) => Some(link.into()),
        _other => None,
    }
}

async fn list<K: Kind>(
    call: Call,
    target: Target<Directories>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<K::View>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    let directory = snapshot.entry(&target.id).filter(|entry| settings(entry).is_some());
    directory.ok_or_else(|| Problem::not_found(&target.id))?;
    let is_later = |id: &ObjectId| {
        K::key(id).is_some_and(|key| paging.after.as_ref().is_none_or(|after| key > *after))
    };
    let mut later =
        snapshot.linked_to(&target.id).filter(is_later).filter_map(|id| snapshot.entry(&id));
    let entries: Vec<Entry> = later.by_ref().take(paging.limit).collect();
    let next_cursor = later.next().and(entries.last()).map(|last| Paging::cursor(&last.item.key()));
    let items = entries.iter().filter_map(K::view).collect();
    Ok(Reply::from_snapshot(&call, &snapshot, Page { items, next_cursor }))
}

async fn link(
    _: Call,
    target: Target<Directories>,
    Path(path): Path<DirectoryPath>,
    update: Update,
    Json(body): Json<LinkRequest>,
) -> Result<Written<ChangeResult>, Problem> {
    let org = &target.org;
    let users = body.users.into_iter().map(|user| NewLink {
        target: ObjectId::User(org.clone(), user.id.0),
        user_name: user.user_name,
        external_id: user.external_id.map(|id| id.0),
    });
    let groups = body.user_groups.into_iter().map(|group| NewLink {
        target: ObjectId::UserGroup(org.clone(), group.id.0),
        user_name: None,
        external_id: group.external_id.map(|id| id.0),
    });
    let links: Vec<NewLink> = users.chain(groups).collect();

    let command = DirectoryRef { org: org.clone(), id: path.id.0 }.link(&links);
    Ok(act(&update, &target.id, command).await?.result())
}

async fn unlink(
    _: Call,
    target: Target<Directories>,
    Path(path): Path<DirectoryPath>,
    update: Update,
    Json(body): Json<UnlinkRequest>,
) -> Result<Written<ChangeResult>, Problem> {
    let directory = DirectoryRef { org: target.org.clone(), id: path.id.0 };
    let users = body.users.into_iter().map(|id| ObjectId::User(target.org.clone(), id.0));
    let groups =
        body.user_groups.into_iter().map(|id| ObjectId::UserGroup(target.org.clone(), id.0));
    let objects: Vec<ObjectId> = users.chain(groups).collect();

    let snapshot = update.snapshot().await?;
    for id in &objects {
        let link = snapshot.entry(id).as_ref().and_then(link_of);
        if let Some(link) = link.filter(|link| link.directory != directory.id.as_str()) {
            let field = if matches!(id, ObjectId::User(..)) { "users" } else { "user_groups" };
            let cause = format!("`{id}` is linked to another directory, `{}`", link.directory);
            return Err(Problem::invalid(field, cause));
        }
    }

    Ok(act(&update, &target.id, directory.unlink(&objects)).await?.result())
}
