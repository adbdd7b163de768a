//! The members of user groups. A membership is stored on the user, so it has the user's ETag, and
//! the list of members has none.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, UserGroupId, UserId};
use bailiwick_policy::limits::{MEMBERS_MAX, PAGE_ROWS_MAX};
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_policy::temporary_places::Widening;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::{Assignments, bounds, has_ended};
use super::placed_members::is_placed_member;
use super::user_assignments::WidenTo;
use super::user_groups::{GroupControls, UserGroupPath, UserGroups};
use crate::api::rest::kind::Search;
use crate::api::rest::representation::Replacement;
use crate::api::rest::routes::fields::{sorted, unexpected};
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Deleted, Edits, Json, Kind, Org, Page, Paging, Path,
    Problem, Query, Reading, Reply, Shown, Tagged, Time, Update, Valid, Write, Written,
};
use crate::service::{Entry, Snapshot};

const MEMBERS: &str = "/v1/orgs/{org}/user-groups/{id}/members";
const MEMBER: &str = "/v1/orgs/{org}/user-groups/{id}/members/{user}";

pub fn register(api: &mut Api) {
    api.get(MEMBERS, "listUserGroupMembers", "List the members of a user group", list);
    api.put(MEMBERS, "setUserGroupMembers", "Replace the members of a user group", set_all)
        .description("Members whom the caller cannot see remain, and so do those who are members only at places.");
    api.get(MEMBER, "getUserGroupMember", "Get a membership", get);
    api.put(MEMBER, "setUserGroupMember", "Add a member, or change the time limits", set);
    api.delete(MEMBER, "removeUserGroupMember", "Remove a member", remove)
        .description("The user's memberships of the group at places end too.");
    let path = |action: &str| format!("{}/{action}-members", UserGroups::ITEM);
    api.post(&path("add"), "addUserGroupMembers", "Add several members", add_many);
    api.post(&path("remove"), "removeUserGroupMembers", "Remove several members", remove_many);
}

#[derive(Deserialize, JsonSchema)]
struct MemberPath {
    /// The user group's ID.
    id: Valid<UserGroupId>,
    /// The user's ID.
    user: Valid<UserId>,
}

/// A member of a user group.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserGroupMember {
    user: Valid<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Time>,
}

/// All members of a user group.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UserGroupMemberList {
    items: Vec<UserGroupMember>,
    /// Must be null. A list that fits on one page can therefore be sent back as it is.
    next_cursor: Option<String>,
}

/// Users who become members, for the same period.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct MemberAddition {
    #[schemars(length(min = 1, max = MEMBERS_MAX))]
    users: Vec<Valid<UserId>>,
    from: Option<Time>,
    until: Option<Time>,
}

/// Users who stop being members.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct MemberRemoval {
    #[schemars(length(min = 1, max = MEMBERS_MAX))]
    users: Vec<Valid<UserId>>,
}

pub fn members_command(
    org: &OrgCode,
    group: &UserGroupId,
    verb: Verb,
    users: Vec<UserId>,
    bounds: Bounds,
) -> Command {
    let org = org.clone();
    let group = group.as_str().into();
    Command::AssignMembers { org, group, verb, users, bounds, applications: Vec::new() }
}

fn addition(
    org: &OrgCode,
    group: &UserGroupId,
    users: Vec<UserId>,
    bounds: Bounds,
    widen_to: &WidenTo,
) -> Command {
    match widen_to.places() {
        Some(places) => Widening::Members { group: group.as_str().into(), users, bounds, places }
            .into_command(org),
        None => members_command(org, group, Verb::Add, users, bounds),
    }
}

fn member_of(group: &UserGroupId, entry: &Entry) -> Option<UserGroupMember> {
    let Item::User { user } = &entry.item else { return None };
    let bounds = user.more().groups.iter().find(|membership| membership.group == *group)?.bounds;
    let from = bounds.not_before.map(Time);
    let until = bounds.not_after.map(Time);
    Some(UserGroupMember { user: Valid(user.id.clone()), from, until })
}

pub fn group_entry(
    snapshot: &Snapshot,
    org: &OrgCode,
    group: &UserGroupId,
) -> Result<Entry, Problem> {
    let id = ObjectId::UserGroup(org.clone(), group.clone());
    snapshot.entry(&id).ok_or_else(|| Problem::not_found(id))
}

fn not_a_member(path: &MemberPath) -> Problem {
    Problem::not_found(format!("user-group:{}/members/{}", path.id.0, path.user.0))
}

async fn list(
    call: Call,
    Org(org): Org,
    Path(UserGroupPath { id: Valid(group) }): Path<UserGroupPath>,
    Query(Search { search }): Query<Search>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<UserGroupMember>>, Problem> {
    let snapshot = call.snapshot(at).await?;
    group_entry(&snapshot, &org, &group)?;
    let members = List::Members { group: group.clone() };
    paging.list(&call, &snapshot, members, search, |entry| member_of(&group, entry)).await
}

async fn get(
    _: Call,
    Org(org): Org,
    Path(path): Path<MemberPath>,
    reading: Reading,
) -> Result<Tagged<UserGroupMember>, Problem> {
    let snapshot = reading.snapshot().await?;
    let user = ObjectId::User(org, path.user.0.clone());
    let member = snapshot.entry(&user).and_then(|entry| member_of(&path.id.0, &entry));
    reading.tagged(&snapshot, &user, member.ok_or_else(|| not_a_member(&path))?)
}

async fn set(
    _: Call,
    Org(org): Org,
    Path(path): Path<MemberPath>,
    Query(widen_to): Query<WidenTo>,
    update: Update,
    body: Replacement<UserGroupMember, UserGroupMember>,
) -> Result<Written<UserGroupMember>, Problem> {
    let group = &path.id.0;
    let body = body.into_inner();
    let user = ObjectId::User(org.clone(), path.user.0.clone());
    let derive = async {
        let snapshot = update.snapshot().await?;
        group_entry(snapshot, &org, group)?;
        let entry = snapshot.entry(&user).ok_or_else(|| Problem::not_found(&user))?;
        update.check(&user, member_of(group, &entry).is_some()).await?;
        let period = bounds(body.from, body.until);
        Ok(addition(&org, group, vec![body.user.0], period, &widen_to))
    };
    let submitted = update.submit_with(derive).await?;
    Ok(submitted.written(|applied| Shown::object(applied, &user, |it| member_of(group, it))))
}

async fn remove(
    _: Call,
    Org(org): Org,
    Path(path): Path<MemberPath>,
    update: Update,
) -> Result<Deleted, Problem> {
    let group = &path.id.0;
    let user = path.user.0.clone();
    let derive = async {
        let entry = update.current(&ObjectId::User(org.clone(), user.clone())).await?;
        if member_of(group, &entry).is_none() && !is_placed_member(&entry, group) {
            return Err(not_a_member(&path));
        }
        Ok(members_command(&org, group, Verb::Remove, vec![user], Bounds::ALWAYS))
    };
    Ok(update.submit_with(derive).await?.deleted())
}

async fn add_many(
    _: Call,
    Org(org): Org,
    Path(path): Path<UserGroupPath>,
    Query(widen_to): Query<WidenTo>,
    write: Write,
    Json(body): Json<MemberAddition>,
) -> Result<Written<ChangeResult>, Problem> {
    let users = sorted(&body.users);
    let period = bounds(body.from, body.until);
    let command = addition(&org, &path.id.0, users, period, &widen_to);
    change_many(&write, &org, &path.id.0, command).await
}

async fn remove_many(
    _: Call,
    Org(org): Org,
    Path(path): Path<UserGroupPath>,
    write: Write,
    Json(body): Json<MemberRemoval>,
) -> Result<Written<ChangeResult>, Problem> {
    let group = &path.id.0;
    let users = sorted(&body.users);
    let command = members_command(&org, group, Verb::Remove, users, Bounds::ALWAYS);
    change_many(&write, &org, group, command).await
}

pub async fn change_many(
    write: &Write,
    org: &OrgCode,
    group: &UserGroupId,
    command: Command,
) -> Result<Written<ChangeResult>, Problem> {
    let derive = async {
        group_entry(write.snapshot().await?, org, group)?;
        Ok(command)
    };
    Ok(write.submit_with(derive).await?.result())
}

/// Sends only the difference, because a command counts every user that it names against its limit,
/// and needs the right to manage each.
async fn set_all(
    _: Call,
    Org(org): Org,
    Path(UserGroupPath { id: Valid(group) }): Path<UserGroupPath>,
    write: Write,
    Json(body): Json<UserGroupMemberList>,
) -> Result<Written<ChangeResult>, Problem> {
    let wanted = wanted_members(body)?;
    let mut warnings = Vec::new();

    let derive = async {
        let snapshot = write.snapshot().await?;
        let entry = group_entry(snapshot, &org, &group)?;
        let current = current_members(snapshot, &org, &group).await?;

        let command = |verb, users, period| members_command(&org, &group, verb, users, period);
        let mut edits = Edits::new(org.clone(), snapshot);

        // Remove the members whom the body omits.
        let removed: Vec<UserId> =
            current.keys().filter(|user| !wanted.contains_key(*user)).cloned().collect();
        if !removed.is_empty() {
            edits.push(command(Verb::Remove, removed, Bounds::ALWAYS));
        }

        for (period, users) in added_by_period(&current, &wanted) {
            edits.push(command(Verb::Add, users, period));
        }

        let placed = snapshot.placed_members(&org, &group);
        if placed.iter().any(|user| !wanted.contains_key(user) && !current.contains_key(user)) {
            warnings.push(format!(
                "user group `{group}` also has placed members, who remain: see its `placed-members`"
            ));
        }

        let unchanged = match current.iter().find(|it| !has_ended(*it.1, snapshot.now())) {
            Some((user, period)) => command(Verb::Add, vec![user.clone()], *period),
            None => GroupControls::blank_edit(&entry).ok_or_else(|| unexpected(&entry))?,
        };
        edits.push_if_unchanged(unchanged);
        Ok(edits.into_command())
    };

    let submitted = write.submit_with(derive).await?;
    Ok(submitted.with_warnings(warnings).result())
}

/// Groups the users whose membership is new or has another period by that period.
fn added_by_period(
    current: &BTreeMap<UserId, Bounds>,
    wanted: &BTreeMap<UserId, Bounds>,
) -> BTreeMap<Bounds, Vec<UserId>> {
    let mut added = BTreeMap::<Bounds, Vec<UserId>>::new();
    for (user, period) in wanted {
        if current.get(user) != Some(period) {
            added.entry(*period).or_default().push(user.clone());
        }
    }
    added
}

fn wanted_members(body: UserGroupMemberList) -> Result<BTreeMap<UserId, Bounds>, Problem> {
    if body.next_cursor.is_some() {
        let cause = "must be null: `items` is only one page, so the other members would be removed";
        return Err(Problem::invalid("next_cursor", cause));
    }
    let mut members = BTreeMap::new();
    for (index, member) in body.items.into_iter().enumerate() {
        let period = bounds(member.from, member.until);
        if members.insert(member.user.0, period).is_some_and(|earlier| earlier != period) {
            let cause = "repeats a user with other time limits: remove one entry";
            return Err(Problem::invalid(&format!("items[{index}]"), cause));
        }
    }
    Ok(members)
}

async fn current_members(
    snapshot: &Snapshot,
    org: &OrgCode,
    group: &UserGroupId,
) -> Result<BTreeMap<UserId, Bounds>, Problem> {
    let mut members = BTreeMap::new();
    let mut anchor = Anchor::Start;
    loop {
        let org = Some(org.clone());
        let list = List::Members { group: group.clone() };
        let query = ListQuery { org, list, text: String::new(), anchor, limit: PAGE_ROWS_MAX };
        let (entries, has_more) = snapshot.list(query).await?;
        for member in entries.iter().filter_map(|entry| member_of(group, entry)) {
            members.insert(member.user.0, bounds(member.from, member.until));
        }
        match entries.last().filter(|_| has_more) {
            Some(last) => anchor = Anchor::After(last.item.key()),
            None => return Ok(members),
        }
    }
}
