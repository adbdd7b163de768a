//! Changes that derive users' assignments from existing ones: moves, copies and transfers.

use std::sync::Arc;

use bailiwick_policy::command::{Field, UserRow};
use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::name::Name;
use bailiwick_policy::place::Place;
use bailiwick_policy::reassignment::{Reassignment, Transferable};
use schemars::JsonSchema;
use serde::Deserialize;

use super::users::UserType;
use crate::api::rest::routes::fields::sorted;
use crate::api::rest::types::{ShortText, replacing};
use crate::api::rest::{Api, Call, ChangeResult, Json, Org, Problem, Valid, Write, Written};

pub fn register(api: &mut Api) {
    let path = |action: &str| format!("/v1/orgs/{{org}}/bulk/{action}");
    let summary = "Move users to another place, with the permission sets that they have there";
    api.post(&path("move-users"), "moveUsers", summary, move_users);
    api.post(
        &path("copy-user"),
        "copyUser",
        "Create a user with the assignments of another",
        copy_user,
    );
    let summary = "Give the holders of a permission set, user group or role another one instead";
    api.post(&path("transfer-holders"), "transferHolders", summary, transfer);
}

/// Users who move.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserMove {
    #[schemars(length(min = 1))]
    users: Vec<Valid<UserId>>,
    from_place: Valid<Place>,
    to_place: Valid<Place>,
}

/// A new user who gets the permission sets, user groups and roles of another.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserCopy {
    /// The user to copy.
    like: Valid<UserId>,
    id: Valid<UserId>,
    name: Valid<Name>,
    email: Option<Arc<str>>,
    /// The type is never copied. The default is `standard`.
    #[serde(rename = "type")]
    user_type: Option<UserType>,
    /// The default is the permanent places of the copied user.
    places: Option<Vec<Valid<Place>>>,
}

/// The bundle that its holders lose, and the one that they get at the same places and for the same
/// periods.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HolderTransfer {
    kind: TransferKind,
    /// An ID or a name.
    from: ShortText,
    /// An ID or a name.
    to: ShortText,
    /// Transfers only these users. If omitted, every holder is transferred.
    #[schemars(length(min = 1))]
    users: Option<Vec<Valid<UserId>>>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum TransferKind {
    PermissionSet,
    UserGroup,
    Role,
}

async fn move_users(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<UserMove>,
) -> Result<Written<ChangeResult>, Problem> {
    let request = Reassignment::Move {
        users: sorted(&body.users),
        from: body.from_place.0,
        to: body.to_place.0,
    };
    submit(write, org, request).await
}

async fn copy_user(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<UserCopy>,
) -> Result<Written<ChangeResult>, Problem> {
    let row = UserRow {
        name: Some(body.name.0),
        email: replacing(body.email),
        user_type: body.user_type.map(Into::into),
        places: body.places.map_or(Field::Keep, |places| Field::To(sorted(&places))),
        ..UserRow::new(body.id.0)
    };
    submit(write, org, Reassignment::Copy { row: Box::new(row), like: body.like.0 }).await
}

async fn transfer(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(body): Json<HolderTransfer>,
) -> Result<Written<ChangeResult>, Problem> {
    if body.users.as_ref().is_some_and(Vec::is_empty) {
        return Err(Problem::invalid("users", "is empty: omit it to transfer every holder"));
    }
    let kind = match body.kind {
        TransferKind::PermissionSet => Transferable::PermissionSet,
        TransferKind::UserGroup => Transferable::UserGroup,
        TransferKind::Role => Transferable::Role,
    };
    let from = body.from.0.as_ref().into();
    let to = body.to.0.as_ref().into();
    submit(
        write,
        org,
        Reassignment::Transfer { kind, from, to, users: sorted(&body.users.unwrap_or_default()) },
    )
    .await
}

async fn submit(
    write: Write,
    org: OrgCode,
    request: Reassignment,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(request.into_command(org)).await?.result())
}
