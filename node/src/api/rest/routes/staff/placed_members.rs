//! Memberships at places. They stay out of the list of members, because a client that sends that
//! list back would turn them into ordinary memberships.

use bailiwick_admin::results::memberships::{PlacedMemberRecord, PlacedMembershipRecord};
use bailiwick_policy::ids::{OrgCode, UserGroupId, UserId};
use bailiwick_policy::limits::{MEMBERS_MAX, PLACED_MEMBERSHIPS_MAX};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue};
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::PlacedMemberFilter;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::bounds;
use super::members::{change_many, group_entry};
use super::user_groups::{UserGroupPath, UserGroups};
use super::users::Users;
use crate::api::rest::routes::fields::sorted;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Json, Kind, Org, Page, Paging, Path, Problem, Query,
    Reading, Reply, Tagged, Target, Time, Valid, Write, Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    let path = |action: &str| format!("{}/{action}placed-members", UserGroups::ITEM);
    api.get(&path(""), "listUserGroupPlacedMembers", "List the members at places", list);
    api.post(&path("add-"), "addUserGroupPlacedMembers", "Add members at places", add)
        .description("A membership that a user already has there is never shortened.");
    api.post(&path("remove-"), "removeUserGroupPlacedMembers", "Remove members at places", remove);

    let path = format!("{}/placed-memberships", Users::ITEM);
    api.get(&path, "getUserPlacedMemberships", "Get a user's memberships at places", of_user);
}

/// Whether a user has a membership of the group at any place.
pub fn is_placed_member(user: &Entry, group: &UserGroupId) -> bool {
    memberships(user).iter().any(|membership| membership.group == group.as_str())
}

#[derive(Deserialize, JsonSchema)]
struct PlacedMemberQuery {
    /// Keeps the memberships at exactly this place.
    place: Option<Valid<Place>>,
}

/// All memberships that a user has at places.
#[derive(Serialize, JsonSchema)]
struct PlacedMembershipList {
    items: Vec<PlacedMembershipRecord>,
}

/// Users who become members at some places, regardless of their own places.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PlacedMemberAddition {
    #[schemars(length(min = 1, max = MEMBERS_MAX))]
    users: Vec<Valid<UserId>>,
    #[schemars(length(min = 1, max = PLACED_MEMBERSHIPS_MAX))]
    places: Vec<Valid<Place>>,
    from: Option<Time>,
    until: Option<Time>,
}

/// Users whose memberships at exactly these places end.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PlacedMemberRemoval {
    #[schemars(length(min = 1, max = MEMBERS_MAX))]
    users: Vec<Valid<UserId>>,
    #[schemars(length(min = 1, max = PLACED_MEMBERSHIPS_MAX))]
    places: Vec<Valid<Place>>,
}

fn memberships(user: &Entry) -> Vec<PlacedMembershipRecord> {
    match user.attachment(AttachmentKind::PlacedMemberships) {
        Some(AttachmentValue::PlacedMemberships(all)) => all.iter().map(Into::into).collect(),
        _none => Vec::new(),
    }
}

async fn list(
    call: Call,
    Org(org): Org,
    Path(UserGroupPath { id: Valid(group) }): Path<UserGroupPath>,
    Query(query): Query<PlacedMemberQuery>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<PlacedMemberRecord>>, Problem> {
    group_entry(&call.snapshot(at.clone()).await?, &org, &group)?;

    let place = query.place.map(|place| place.0);
    let filter = PlacedMemberFilter { user: None, group: Some(group), place };
    let reply = call.service().read(call.caller(), paging.request(&call, filter, at)).await?;
    Ok(Paging::reply(&call, reply, |row| Some(row.into())))
}

async fn of_user(
    _: Call,
    user: Target<Users>,
    reading: Reading,
) -> Result<Tagged<PlacedMembershipList>, Problem> {
    reading.object(&user.id, |entry| Some(PlacedMembershipList { items: memberships(entry) })).await
}

async fn add(
    _: Call,
    Org(org): Org,
    Path(path): Path<UserGroupPath>,
    write: Write,
    Json(body): Json<PlacedMemberAddition>,
) -> Result<Written<ChangeResult>, Problem> {
    let change = Placement::Add(bounds(body.from, body.until));
    submit(&write, &org, &path.id.0, sorted(&body.users), sorted(&body.places), change).await
}

async fn remove(
    _: Call,
    Org(org): Org,
    Path(path): Path<UserGroupPath>,
    write: Write,
    Json(body): Json<PlacedMemberRemoval>,
) -> Result<Written<ChangeResult>, Problem> {
    let change = Placement::Remove;
    submit(&write, &org, &path.id.0, sorted(&body.users), sorted(&body.places), change).await
}

async fn submit(
    write: &Write,
    org: &OrgCode,
    group: &UserGroupId,
    users: Vec<UserId>,
    places: Vec<Place>,
    change: Placement,
) -> Result<Written<ChangeResult>, Problem> {
    let request = PlaceMembers { group: group.as_str().into(), users, places, change };
    let command = Mutation::PlaceMembers { org: org.clone(), request }.into_command();
    change_many(write, org, group, command).await
}
