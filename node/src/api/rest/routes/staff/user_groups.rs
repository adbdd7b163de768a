//! User groups, their access controls and their permission sets.

use std::sync::Arc;

use bailiwick_admin::results::directories::DirectoryLink;
use bailiwick_policy::command::{Assign, Command, Reference, Verb};
use bailiwick_policy::group_sets::AssignGroupSets;
use bailiwick_policy::ids::{ControlId, ObjectId, OrgCode, UserGroupId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, ControlGrant};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::{self, Assignment, Assignments, assign, bounds, given};
use super::user_assignments::{AssignedSetPath, SetAssignment, SetRemoval, UserSets};
use crate::api::rest::routes::fields::{
    Audience, changed, immutable, sorted, unexpected, valid_list,
};
use crate::api::rest::routes::identity::directory_links::link_of;
use crate::api::rest::{
    Api, Description, Editable, Edits, Kind, Metadata, NoFilter, Patch, Problem, Time, Valid,
};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("User groups", "User groups, their access controls, permission sets and members.");
    api.readable::<UserGroups>();
    api.creatable::<UserGroups>().description("The ID is derived from the name.");
    api.replaceable::<UserGroups>(false);
    api.deletable_with_force::<UserGroups>()
        .description("`force` also ends the memberships, and deletes the rules.");
    assignments::register::<GroupControls>(api);
    assignments::register::<GroupSets>(api);
    super::members::register(api);
    super::placed_members::register(api);
    super::may_assign::register(api);
}

pub struct UserGroups;

#[derive(Deserialize, JsonSchema)]
pub struct UserGroupPath {
    /// The user group's ID.
    pub id: Valid<UserGroupId>,
}

/// A user group, without its members.
#[derive(Serialize, JsonSchema)]
pub struct UserGroup {
    id: Valid<UserGroupId>,
    name: Valid<Name>,
    description: Arc<str>,
    audience: Audience,
    controls: Vec<ControlAssignment>,
    /// The permission sets that every member has, within the member's own places.
    sets: Vec<SetAssignment>,
    /// Set if a directory manages the group.
    link: Option<DirectoryLink>,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UserGroupBody {
    name: Valid<Name>,
    #[serde(default)]
    description: Description,
    /// It never changes, and the default is `employee`.
    audience: Option<Audience>,
    /// If omitted, the access controls are unchanged.
    #[serde(default)]
    controls: Patch<Vec<ControlAssignment>>,
    /// If omitted, the permission sets are unchanged.
    #[serde(default)]
    sets: Patch<Vec<SetAssignment>>,
}

/// An access control of a user group.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ControlAssignment {
    control: Valid<ControlId>,
    /// Where it applies: `org`, `zone:CODE`, `concept:CODE` or `store:CODE`.
    #[schemars(length(min = 1))]
    places: Vec<Valid<Place>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Time>,
}

impl Kind for UserGroups {
    const NAME: &'static str = "user group";
    const PLURAL: &'static str = "user groups";
    const COLLECTION: &'static str = "/v1/orgs/{org}/user-groups";
    const ITEM: &'static str = "/v1/orgs/{org}/user-groups/{id}";

    type Path = UserGroupPath;
    type Filter = NoFilter;
    type View = UserGroup;

    fn object_id(org: OrgCode, path: UserGroupPath) -> ObjectId {
        ObjectId::UserGroup(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::UserGroup(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(_: NoFilter) -> List {
        List::UserGroups
    }

    fn view(entry: &Entry) -> Option<UserGroup> {
        let Item::UserGroup { group, .. } = &entry.item else { return None };
        Some(UserGroup {
            id: Valid(group.id.clone()),
            name: Valid(group.name.clone()),
            description: group.description.clone(),
            audience: group.audience.into(),
            controls: GroupControls::current(entry)?,
            sets: GroupSets::current(entry)?,
            link: link_of(entry),
            metadata: (&group.meta).into(),
        })
    }
}

impl Editable for UserGroups {
    type Body = UserGroupBody;

    fn create(edits: &mut Edits<'_>, body: UserGroupBody) -> Result<(), Problem> {
        // The group has no ID yet, but its name identifies it too.
        let org = edits.org.clone();
        let by_name = Reference::from(body.name.0.as_str());
        edits.push(Command::CreateUserGroup {
            org: org.clone(),
            name: body.name.0,
            description: body.description.0,
            audience: body.audience.unwrap_or(Audience::Employee).into(),
        });
        let command = |verb, list| Some(assign_controls(org.clone(), by_name.clone(), verb, list));
        assign(edits, "controls", (&[], given(&body.controls).unwrap_or_default()), command)?;
        let command = |verb, list| Some(assign_sets(&org, by_name.clone(), verb, list));
        assign(edits, "sets", (&[], given(&body.sets).unwrap_or_default()), command)
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: UserGroupBody) -> Result<(), Problem> {
        let Item::UserGroup { group, .. } = &current.item else { return Err(unexpected(current)) };
        immutable("audience", body.audience.is_some_and(|it| it != group.audience.into()))?;
        let name = changed(&group.name, body.name.0);
        let description = changed(&group.description, body.description.0);
        if name.is_some() || description.is_some() {
            let org = edits.org.clone();
            let group = group.id.as_str().into();
            edits.push(Command::EditUserGroup { org, group, name, description });
        }
        if let Some(command) =
            assignments::unchanged::<GroupControls>(current, edits.snapshot.now())
        {
            edits.push_if_unchanged(command);
        }
        let controls = GroupControls::current(current).unwrap_or_default();
        let lists = (controls.as_slice(), given(&body.controls).unwrap_or(&controls));
        assign(edits, "controls", lists, |verb, list| GroupControls::command(current, verb, list))?;
        let sets = GroupSets::current(current).unwrap_or_default();
        let lists = (sets.as_slice(), given(&body.sets).unwrap_or(&sets));
        assign(edits, "sets", lists, |verb, list| GroupSets::command(current, verb, list))
    }
}

impl From<&ControlGrant> for ControlAssignment {
    fn from(grant: &ControlGrant) -> Self {
        let is_everywhere = grant.places.is_empty();
        Self {
            control: Valid(grant.control.clone()),
            places: if is_everywhere { vec![Valid(Place::Org)] } else { valid_list(&grant.places) },
            from: grant.bounds.not_before.map(Time),
            until: grant.bounds.not_after.map(Time),
        }
    }
}

impl Assignment for ControlAssignment {
    const HAS_PLACES: bool = true;

    fn to_assign(&self) -> Assign {
        let bundle = self.control.0.as_str().into();
        Assign { bundle, places: sorted(&self.places), bounds: bounds(self.from, self.until) }
    }
}

pub struct GroupControls;

#[derive(Deserialize, JsonSchema)]
pub struct ControlPath {
    /// The access control's ID.
    control: Valid<ControlId>,
}

impl Assignments for GroupControls {
    const LIST: &'static str = "access-controls";
    const PARAMETER: &'static str = "control";
    const OPERATION: &'static str = "UserGroupAccessControl";
    const WORDS: (&'static str, &'static str) = ("a user group", "access control");

    type Holder = UserGroups;
    type Item = ControlAssignment;
    type Path = ControlPath;
    type Addition = NoFilter;
    type Removal = NoFilter;

    fn current(holder: &Entry) -> Option<Vec<ControlAssignment>> {
        let Item::UserGroup { group, .. } = &holder.item else { return None };
        Some(group.controls.iter().map(Into::into).collect())
    }

    fn command(holder: &Entry, verb: Verb, list: Vec<Assign>) -> Option<Command> {
        let Item::UserGroup { group, .. } = &holder.item else { return None };
        Some(assign_controls(group.org.clone(), group.id.as_str().into(), verb, list))
    }

    fn blank_edit(holder: &Entry) -> Option<Command> {
        let Item::UserGroup { group, .. } = &holder.item else { return None };
        let org = group.org.clone();
        let group = group.id.as_str().into();
        Some(Command::EditUserGroup { org, group, name: None, description: None })
    }

    fn removal(path: ControlPath, _: NoFilter) -> Assign {
        Assign::new(path.control.0)
    }
}

fn assign_controls(org: OrgCode, group: Reference, verb: Verb, mut list: Vec<Assign>) -> Command {
    // An access control can only be removed from all of its places.
    if verb == Verb::Remove {
        list.iter_mut().for_each(|assign| assign.places.clear());
    }
    Command::AssignControls { org, group, verb, controls: list, users: Vec::new() }
}

pub struct GroupSets;

impl Assignments for GroupSets {
    const LIST: &'static str = "permission-sets";
    const PARAMETER: &'static str = "set";
    const OPERATION: &'static str = "UserGroupPermissionSet";
    const WORDS: (&'static str, &'static str) = ("a user group", "permission set");

    type Holder = UserGroups;
    type Item = SetAssignment;
    type Path = AssignedSetPath;
    type Addition = NoFilter;
    type Removal = SetRemoval;

    fn current(holder: &Entry) -> Option<Vec<SetAssignment>> {
        Some(match holder.attachment(AttachmentKind::PermissionSets) {
            Some(AttachmentValue::PermissionSets(sets)) => sets.iter().map(Into::into).collect(),
            _none => Vec::new(),
        })
    }

    fn command(holder: &Entry, verb: Verb, list: Vec<Assign>) -> Option<Command> {
        let Item::UserGroup { group, .. } = &holder.item else { return None };
        Some(assign_sets(&group.org, group.id.as_str().into(), verb, list))
    }

    fn blank_edit(holder: &Entry) -> Option<Command> {
        GroupControls::blank_edit(holder)
    }

    fn removal(path: AssignedSetPath, query: SetRemoval) -> Assign {
        UserSets::removal(path, query)
    }
}

fn assign_sets(org: &OrgCode, group: Reference, verb: Verb, sets: Vec<Assign>) -> Command {
    Mutation::AssignGroupSets { org: org.clone(), request: AssignGroupSets { group, verb, sets } }
        .into_command()
}
