//! Users, including service accounts.

use std::sync::Arc;

use bailiwick_admin::results::directories::DirectoryLink;
use bailiwick_admin::results::people::TemporaryPlaceRecord;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::ids::{ExternalId, ObjectId, OrgCode, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{self, AttachmentKind, AttachmentValue, Profile, UserMore};
use bailiwick_policy::place::{self, Place};
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::selector::UserSelector;
use bailiwick_policy::temporary_places::{TemporaryPlace, permanent};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::{self, assign, given};
use super::roles::RoleAssignment;
use super::user_assignments::{
    GroupMembership, SetAssignment, UserRoles, UserSets, assign_groups, roles_command, sets_command,
};
use crate::api::rest::routes::differences;
use crate::api::rest::routes::fields::{
    Audience, enumeration, external_id, filtered, immutable, sorted, unexpected, valid_list,
};
use crate::api::rest::routes::generated_ids::{self, OptionalId, required};
use crate::api::rest::routes::identity::directory_links::link_of;
use crate::api::rest::types::{ShortText, Where, replacing};
use crate::api::rest::{
    Api, Call, ChangeResult, Editable, Edits, Json, Kind, Metadata, Org, Patch, Path, Problem,
    Valid, Write, Written,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Users", "Users and service accounts, with their permission sets and roles.");
    api.readable::<Users>();
    api.post(Users::COLLECTION, "createUser", "Create a user", generated_ids::create::<Users>);
    api.replaceable::<Users>(true);
    api.deletable::<Users>().description(
        "This also revokes the user's credentials. The ID of a deleted user cannot be used again.",
    );
    api.suspendable::<Users>();
    api.post("/v1/orgs/{org}/users/{id}/erase", "eraseUser", "Erase a user's personal data", erase)
.description(
"Replaces a suspended or deleted user with a pseudonym, in the state and in the audit log. \
             This cannot be undone: preview it with `dry_run=true`.",
);
    let summary = "Let a removed or erased person become a user again, under a new ID";
    api.post("/v1/orgs/{org}/readmissions", "readmitUser", summary, readmit);
    assignments::register::<UserSets>(api);
    assignments::register::<UserRoles>(api);
    super::reassignments::register(api);
}

async fn erase(
    _: Call,
    Org(org): Org,
    Path(path): Path<UserPath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write
        .submit(Mutation::EraseUser { org: org.clone(), id: path.id.0 }.into_command())
        .await?
        .result())
}

/// A removed or erased user, whose identifiers no user can get until they are readmitted.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Readmission {
    /// The ID, email address or external ID that the user had.
    identifier: Arc<str>,
}

async fn readmit(
    _: Call,
    Org(org): Org,
    write: Write,
    Json(Readmission { identifier }): Json<Readmission>,
) -> Result<Written<ChangeResult>, Problem> {
    Ok(write.submit(Mutation::ReadmitUser { org, identifier }.into_command()).await?.result())
}

pub struct Users;

enumeration!(UserType = object::UserType { Owner = "owner", Admin = "admin", Standard = "standard" });
enumeration!(PlaceLevel = place::PlaceLevel {
    Org = "org",
    Zone = "zone",
    Concept = "concept",
    Store = "store",
});

#[derive(Deserialize, JsonSchema)]
pub struct UserPath {
    /// The user's ID.
    pub id: Valid<UserId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct UserFilter {
    /// Keeps the users of this type.
    #[serde(rename = "type")]
    user_type: Option<UserType>,
    /// Keeps the active users, or the suspended ones.
    active: Option<bool>,
    /// Keeps the users that match a selector.
    r#where: Option<Where<UserSelector>>,
}

/// A user.
#[derive(Serialize, JsonSchema)]
pub struct User {
    id: Valid<UserId>,
    name: Valid<Name>,
    #[serde(rename = "type")]
    user_type: UserType,
    audience: Audience,
    /// False if the user is suspended.
    active: bool,
    service_account: bool,
    external_id: Option<Valid<ExternalId>>,
    email: Option<Arc<str>>,
    /// Where the user may act permanently.
    places: Vec<Valid<Place>>,
    /// Where the user may also act for as long as an assignment lasts.
    temporary_places: Vec<TemporaryPlaceRecord>,
    designation: Option<Designation>,
    title: Option<Arc<str>>,
    first: Option<Arc<str>>,
    middle: Option<Arc<str>>,
    last: Option<Arc<str>>,
    mobile: Option<Arc<str>>,
    groups: Vec<GroupMembership>,
    sets: Vec<SetAssignment>,
    roles: Vec<RoleAssignment>,
    /// Set if a directory manages the user.
    link: Option<DirectoryLink>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UserBody {
    /// The user's ID, which never changes. The default is a random UUID.
    id: Option<Valid<UserId>>,
    name: Valid<Name>,
    /// If omitted, this is unchanged, and `standard` for a new user.
    #[serde(rename = "type")]
    user_type: Option<UserType>,
    /// It never changes, and the default is `employee`.
    audience: Option<Audience>,
    /// False suspends the user. If omitted, this is unchanged, and true for a new user.
    active: Option<bool>,
    /// A service account can propose changes, but cannot approve or decline them. If omitted, this
    /// is unchanged, and false for a new user.
    service_account: Option<bool>,
    /// The user's ID in another system, by which AuthZEN requests can name the user.
    external_id: Option<Valid<ExternalId>>,
    email: Option<Arc<str>>,
    /// Where the user may act: `org`, `zone:CODE`, `concept:CODE` or `store:CODE`. Employees other
    /// than owners need at least one place. Listing a temporary place makes it permanent.
    #[serde(default)]
    places: Vec<Valid<Place>>,
    designation: Option<Designation>,
    /// An honorific, such as `Dr`.
    title: Option<ShortText>,
    /// The first name.
    first: Option<ShortText>,
    /// The middle name.
    middle: Option<ShortText>,
    /// The last name.
    last: Option<ShortText>,
    /// A telephone number.
    mobile: Option<ShortText>,
    /// The user groups. If omitted, they are unchanged.
    #[serde(default)]
    groups: Patch<Vec<GroupMembership>>,
    /// The permission sets. If omitted, they are unchanged.
    #[serde(default)]
    sets: Patch<Vec<SetAssignment>>,
    /// The internal roles. If omitted, they are unchanged.
    #[serde(default)]
    roles: Patch<Vec<RoleAssignment>>,
}

/// A job title, and the kind of place at which its holder can have permission sets.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Designation {
    name: ShortText,
    level: PlaceLevel,
}

impl Kind for Users {
    const NAME: &'static str = "user";
    const PLURAL: &'static str = "users";
    const COLLECTION: &'static str = "/v1/orgs/{org}/users";
    const ITEM: &'static str = "/v1/orgs/{org}/users/{id}";

    type Path = UserPath;
    type Filter = UserFilter;
    type View = User;

    fn object_id(org: OrgCode, path: UserPath) -> ObjectId {
        ObjectId::User(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::User(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: UserFilter) -> List {
        let user_type = filter.user_type.map(|it| object::UserType::from(it).to_string());
        match filter.r#where {
            Some(Where(selector)) => selector.with_only(filter.active, user_type.as_deref()).list(),
            None => filtered(List::Users, filter.active, user_type.as_deref()),
        }
    }

    fn view(entry: &Entry) -> Option<User> {
        let Item::User { user } = &entry.item else { return None };
        let more = user.more();
        let Profile { title, first, middle, last, mobile } = more.profile.clone();
        let designation = more.designation.clone();

        Some(User {
            id: Valid(user.id.clone()),
            name: Valid(user.name.clone()),
            user_type: user.user_type.into(),
            audience: more.audience.into(),
            active: user.active,
            service_account: entry.attachment(AttachmentKind::ServiceAccount).is_some(),
            external_id: external_id(entry),
            email: more.email.clone(),
            places: valid_list(&permanent(&more.places, temporary_places(entry))),
            temporary_places: temporary_places(entry).iter().map(Into::into).collect(),
            designation: designation
                .map(|it| Designation { name: ShortText(it.name), level: it.level.into() }),
            title,
            first,
            middle,
            last,
            mobile,
            groups: more.groups.iter().map(Into::into).collect(),
            sets: more.sets.iter().map(Into::into).collect(),
            roles: more.roles.iter().map(Into::into).collect(),
            link: link_of(entry),
            metadata: (&user.meta).into(),
        })
    }
}

fn temporary_places(entry: &Entry) -> &[TemporaryPlace] {
    match entry.attachment(AttachmentKind::TemporaryPlaces) {
        Some(AttachmentValue::TemporaryPlaces(all)) => all,
        _none => &[],
    }
}

impl OptionalId for Users {
    type Id = UserId;

    fn id(body: &mut UserBody) -> &mut Option<Valid<UserId>> {
        &mut body.id
    }
}

impl Editable for Users {
    type Body = UserBody;

    fn create(edits: &mut Edits<'_>, body: UserBody) -> Result<(), Problem> {
        let id = required(&body.id)?;
        let blank = UserMore::default();
        let org = edits.org.clone();
        let rows = vec![body.row(id.clone(), &blank)];
        edits.push(Command::PutUsers { org, mode: PutMode::Create, rows });
        body.assign(edits, &id, &blank)?;
        body.set_flags(edits, id, None);
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: UserBody) -> Result<(), Problem> {
        let Item::User { user } = &current.item else { return Err(unexpected(current)) };
        immutable("audience", body.audience.is_some_and(|it| it != user.audience().into()))?;
        if let Some(command) = assignments::unchanged::<UserRoles>(current, edits.snapshot.now()) {
            edits.push_if_unchanged(command);
        }

        // The body lists only permanent places.
        let places = permanent(&user.more().places, temporary_places(current));
        let user = &user.with_more(UserMore { places, ..user.more().clone() });

        let mut row = body.row(user.id.clone(), user.more());
        differences::of_user(&mut row, user);
        let (user_type, more) = row.applied_to(Some(user), PutMode::Edit);
        let differs =
            body.name.0 != user.name || user_type != user.user_type || more != *user.more();
        let edit =
            Command::PutUsers { org: edits.org.clone(), mode: PutMode::Edit, rows: vec![row] };

        // Some permission sets need a rank, so they go before a demotion and come after a promotion.
        if user_type > user.user_type {
            body.assign(edits, &user.id, user.more())?;
            edits.push(edit);
        } else {
            edits.push_if(differs, edit);
            body.assign(edits, &user.id, user.more())?;
        }

        body.set_flags(edits, user.id.clone(), Some(current));
        Ok(())
    }
}

impl UserBody {
    fn row(&self, id: UserId, current: &UserMore) -> UserRow {
        let places = sorted(&self.places);
        let designation = self.designation.clone();
        UserRow {
            id,
            name: Some(self.name.0.clone()),
            user_type: self.user_type.map(Into::into),
            audience: self.audience.map(Into::into),
            email: replacing(self.email.clone()),
            // An organisation's first owner has no places, and a row with none would give `org`.
            places: if places == current.places { Field::Keep } else { Field::To(places) },
            designation: replacing(
                designation
                    .map(|it| object::Designation { name: it.name.0, level: it.level.into() }),
            ),
            profile: Some(Profile {
                title: self.title.clone().map(|it| it.0),
                first: self.first.clone().map(|it| it.0),
                middle: self.middle.clone().map(|it| it.0),
                last: self.last.clone().map(|it| it.0),
                mobile: self.mobile.clone().map(|it| it.0),
            }),
        }
    }

    fn assign(&self, edits: &mut Edits<'_>, id: &UserId, has: &UserMore) -> Result<(), Problem> {
        let org = edits.org.clone();
        if let Some(wanted) = given(&self.sets) {
            let current: Vec<SetAssignment> = has.sets.iter().map(Into::into).collect();
            let command = |verb, list| Some(sets_command(&org, id, verb, list));
            assign(edits, "sets", (current.as_slice(), wanted), command)?;
        }
        if let Some(wanted) = given(&self.roles) {
            let current: Vec<RoleAssignment> = has.roles.iter().map(Into::into).collect();
            let command = |verb, list| Some(roles_command(&org, id, verb, list));
            assign(edits, "roles", (current.as_slice(), wanted), command)?;
        }
        given(&self.groups).map_or(Ok(()), |wanted| assign_groups(edits, id, &has.groups, wanted))
    }

    fn set_flags(self, edits: &mut Edits<'_>, id: UserId, current: Option<&Entry>) {
        let target = ObjectId::User(edits.org.clone(), id);
        let is_active = current.and_then(|entry| entry.item.is_active()).unwrap_or(true);
        // Suspending a user again keeps the sync that suspended them from resuming them.
        let overrules_sync = self.active == Some(false)
            && matches!(current, Some(Entry { item: Item::User { user }, .. }) if user.more().sync.missing);
        edits.set_active(&target, is_active || overrules_sync, self.active);
        let external_id = self.external_id.map(|id| AttachmentValue::ExternalId(id.0));
        edits.attach(&target, current, AttachmentKind::ExternalId, external_id);
        if let Some(is_marked) = self.service_account {
            let mark = is_marked.then_some(AttachmentValue::ServiceAccount);
            edits.attach(&target, current, AttachmentKind::ServiceAccount, mark);
        }
    }
}
