//! Roles: named sets of privileges.

use std::sync::Arc;

use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::{ObjectId, OrgCode, PrivilegeId, RoleId};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::RoleGrant;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::assignments::{Assignment, bounds};
use crate::api::rest::routes::fields::{OriginFilter, changed, sorted, unexpected, valid_list};
use crate::api::rest::routes::generated_ids::{self, OptionalId, required};
use crate::api::rest::{Api, Description, Editable, Edits, Kind, Metadata, Problem, Time, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Roles", "Named sets of privileges, which are assigned to applications and users.");
    api.readable::<Roles>();
    api.post(Roles::COLLECTION, "createRole", "Create a role", generated_ids::create::<Roles>);
    api.replaceable::<Roles>(true);
    api.deletable_with_force::<Roles>().description(
        "`force` also removes the role from its holders. The ID of a deleted role cannot be used \
         again.",
    );
}

pub struct Roles;

#[derive(Deserialize, JsonSchema)]
pub struct RolePath {
    /// The role's ID.
    id: Valid<RoleId>,
}

#[derive(Deserialize, JsonSchema)]
pub struct AssignedRolePath {
    /// The role's ID.
    pub role: Valid<RoleId>,
}

/// A role.
#[derive(Serialize, JsonSchema)]
pub struct Role {
    id: Valid<RoleId>,
    name: Valid<Name>,
    description: Arc<str>,
    rights: Vec<Valid<PrivilegeId>>,
    /// Whether it belongs to the platform, and cannot be changed.
    predefined: bool,
    /// Whether it is for users. All other roles are for applications.
    internal: bool,
    #[serde(flatten)]
    metadata: Metadata,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleBody {
    /// The role's ID, which never changes. The default is a random UUID.
    id: Option<Valid<RoleId>>,
    name: Valid<Name>,
    #[serde(default)]
    description: Description,
    /// The IDs of its privileges.
    #[serde(default)]
    rights: Vec<Valid<PrivilegeId>>,
}

/// A role of a user or an application.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleAssignment {
    role: Valid<RoleId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Time>,
}

impl Kind for Roles {
    const NAME: &'static str = "role";
    const PLURAL: &'static str = "roles";
    const COLLECTION: &'static str = "/v1/orgs/{org}/roles";
    const ITEM: &'static str = "/v1/orgs/{org}/roles/{id}";

    type Path = RolePath;
    type Filter = OriginFilter;
    type View = Role;

    fn object_id(org: OrgCode, path: RolePath) -> ObjectId {
        ObjectId::Role(org, path.id.0)
    }

    fn key(id: &ObjectId) -> Option<String> {
        let ObjectId::Role(_, id) = id else { return None };
        Some(id.to_string())
    }

    fn list(filter: OriginFilter) -> List {
        filter.apply(List::Roles)
    }

    fn view(entry: &Entry) -> Option<Role> {
        let Item::Role { role, predefined, internal, .. } = &entry.item else { return None };
        Some(Role {
            id: Valid(role.id.clone()),
            name: Valid(role.name.clone()),
            description: role.description.clone(),
            rights: valid_list(&role.rights),
            predefined: *predefined,
            internal: *internal,
            metadata: (&role.meta).into(),
        })
    }
}

impl OptionalId for Roles {
    type Id = RoleId;

    fn id(body: &mut RoleBody) -> &mut Option<Valid<RoleId>> {
        &mut body.id
    }
}

impl Editable for Roles {
    type Body = RoleBody;

    fn create(edits: &mut Edits<'_>, body: RoleBody) -> Result<(), Problem> {
        edits.push(Command::CreateRole {
            org: edits.org.clone(),
            id: required(&body.id)?,
            name: body.name.0,
            description: body.description.0,
            rights: sorted(&body.rights),
        });
        Ok(())
    }

    fn replace(edits: &mut Edits<'_>, current: &Entry, body: RoleBody) -> Result<(), Problem> {
        let Item::Role { role, .. } = &current.item else { return Err(unexpected(current)) };
        let rights = changed(&*role.rights, sorted(&body.rights));
        edits.push(Command::EditRole {
            org: edits.org.clone(),
            role: role.id.as_str().into(),
            name: changed(&role.name, body.name.0),
            description: changed(&role.description, body.description.0),
            verb: if rights.is_some() { Verb::Set } else { Verb::Add },
            rights: rights.unwrap_or_default(),
        });
        Ok(())
    }
}

impl From<&RoleGrant> for RoleAssignment {
    fn from(grant: &RoleGrant) -> Self {
        Self {
            role: Valid(grant.role.clone()),
            from: grant.bounds.not_before.map(Time),
            until: grant.bounds.not_after.map(Time),
        }
    }
}

impl Assignment for RoleAssignment {
    const HAS_PLACES: bool = false;

    fn to_assign(&self) -> Assign {
        Assign { bounds: bounds(self.from, self.until), ..Assign::new(self.role.0.clone()) }
    }
}
