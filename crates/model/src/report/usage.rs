//! A grant whose use is recorded.

use std::fmt;

use crate::access::{Class, Level};
use crate::ids::{
    ApplicationId, ControlId, CredentialId, EndpointId, GroupId, ObjectId, OrgCode, PrivilegeId,
    ResourceId, RoleId, ScopeId, SetId, StoreCode, Tick, UserGroupId, UserId,
};
use crate::permission::Permission;
use crate::place::Place;
use crate::state::State;

/// A grant that can be used, and taken away, by itself.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Used {
    /// An access group that was allocated to a store.
    Allocation(GroupId, StoreCode),
    /// The org's default group.
    Default(GroupId),
    /// A level of a cell of an access group.
    Cell(GroupId, ResourceId, Class, Level),
    /// Everything that a group without cells grants, because it grants everything.
    Wildcard(GroupId),
    /// An endpoint that is open to everybody.
    Open(EndpointId),
    /// A user's ownership of the org.
    Owner(UserId),
    /// A user's memberships of a user group, ordinary and placed ones together.
    Membership(UserId, UserGroupId),
    /// An access control of a user group.
    Control(UserGroupId, ControlId),
    /// A scope in an access control, by its canonical name.
    Scope(ControlId, ScopeId),
    /// A permission set of a user, at one of its places.
    Set(UserId, SetId, Place),
    Permission(SetId, Permission),
    UserRole(UserId, RoleId),
    Right(RoleId, PrivilegeId),
    ApplicationRole(ApplicationId, RoleId),
    /// A scope of an application's credential, by its canonical name.
    ApplicationScope(ApplicationId, ScopeId),
    /// The access group of an application.
    ApplicationGroup(ApplicationId, GroupId),
    /// The user, used whenever anything that the user holds is.
    User(UserId),
    /// The application, used whenever anything that it holds is.
    Application(ApplicationId),
    /// A credential, used when somebody authenticates with it.
    Credential(CredentialId),
    /// A permission set of a user group, at one of its places.
    GroupSet(UserGroupId, SetId, Place),
}

/// The number of kinds of grants.
pub const KINDS: u8 = 20;

impl Used {
    /// Returns the number of the grant's kind. It is written to disk, so it never changes and is
    /// never used for another kind.
    fn ordinal(&self) -> u8 {
        match self {
            Self::Allocation(..) => 1,
            Self::Default(_) => 2,
            Self::Cell(..) => 3,
            Self::Wildcard(_) => 4,
            Self::Open(_) => 5,
            Self::Owner(_) => 6,
            Self::Membership(..) => 7,
            Self::Control(..) => 8,
            Self::Scope(..) => 9,
            Self::Set(..) => 10,
            Self::Permission(..) => 11,
            Self::UserRole(..) => 12,
            Self::Right(..) => 13,
            Self::ApplicationRole(..) => 14,
            Self::ApplicationScope(..) => 15,
            Self::ApplicationGroup(..) => 16,
            Self::User(_) => 17,
            Self::Application(_) => 18,
            Self::Credential(_) => 19,
            Self::GroupSet(..) => 20,
        }
    }

    /// Returns the name of the grant's kind.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Allocation(..) => "allocation",
            Self::Default(_) => "default-group",
            Self::Cell(..) => "cell",
            Self::Wildcard(_) => "wildcard",
            Self::Open(_) => "open-endpoint",
            Self::Owner(_) => "owner",
            Self::Membership(..) => "membership",
            Self::Control(..) => "group-control",
            Self::Scope(..) => "control-scope",
            Self::Set(..) => "user-set",
            Self::Permission(..) => "set-permission",
            Self::UserRole(..) => "user-role",
            Self::Right(..) => "role-right",
            Self::ApplicationRole(..) => "application-role",
            Self::ApplicationScope(..) => "application-scope",
            Self::ApplicationGroup(..) => "application-group",
            Self::User(_) => "user",
            Self::Application(_) => "application",
            Self::Credential(_) => "credential",
            Self::GroupSet(..) => "group-set",
        }
    }

    /// Returns the grant's key, which is used on disk and between nodes: the number of its kind and
    /// its parts, with a tab before each part. No part can contain a tab. Keys sort by kind, then
    /// by their parts.
    pub fn key(&self) -> String {
        let mut key = format!("{:02}", self.ordinal());
        for part in self.parts() {
            key.push('\t');
            key.push_str(&part);
        }
        key
    }

    fn parts(&self) -> Vec<String> {
        match self {
            Self::Allocation(group, store) => vec![group.to_string(), store.to_string()],
            Self::Default(group) | Self::Wildcard(group) => vec![group.to_string()],
            Self::Cell(group, resource, class, level) => {
                vec![group.to_string(), resource.to_string(), class.to_string(), level.to_string()]
            }
            Self::Open(endpoint) => vec![endpoint.to_string()],
            Self::Owner(user) | Self::User(user) => vec![user.to_string()],
            Self::Membership(user, group) => vec![user.to_string(), group.to_string()],
            Self::Control(group, control) => vec![group.to_string(), control.to_string()],
            Self::Scope(control, scope) => vec![control.to_string(), scope.to_string()],
            Self::Set(user, set, place) => {
                vec![user.to_string(), set.to_string(), place.to_string()]
            }
            Self::Permission(set, permission) => vec![set.to_string(), permission.to_string()],
            Self::UserRole(user, role) => vec![user.to_string(), role.to_string()],
            Self::Right(role, right) => vec![role.to_string(), right.to_string()],
            Self::ApplicationRole(application, role) => {
                vec![application.to_string(), role.to_string()]
            }
            Self::ApplicationScope(application, scope) => {
                vec![application.to_string(), scope.to_string()]
            }
            Self::ApplicationGroup(application, group) => {
                vec![application.to_string(), group.to_string()]
            }
            Self::Application(application) => vec![application.to_string()],
            Self::Credential(credential) => vec![credential.to_string()],
            Self::GroupSet(group, set, place) => {
                vec![group.to_string(), set.to_string(), place.to_string()]
            }
        }
    }

    /// Returns when the object that has the grant was created; `None` if it is of the platform's
    /// catalogue. The object may have been given the grant later.
    pub fn created_at(&self, state: &State, org: &OrgCode) -> Option<Tick> {
        let org = org.clone();
        let holder = match self.clone() {
            Self::Allocation(_, store) => ObjectId::Store(org, store),
            Self::Default(group) | Self::Wildcard(group) | Self::Cell(group, ..) => {
                ObjectId::Group(org, group)
            }
            Self::Open(endpoint) => ObjectId::Endpoint(org, endpoint),
            Self::Owner(user)
            | Self::User(user)
            | Self::Membership(user, _)
            | Self::Set(user, ..)
            | Self::UserRole(user, _) => ObjectId::User(org, user),
            Self::Control(group, _) | Self::GroupSet(group, ..) => ObjectId::UserGroup(org, group),
            Self::Scope(control, _) => ObjectId::Control(org, control),
            Self::Permission(set, _) => ObjectId::Set(org, set),
            Self::Right(role, _) => ObjectId::Role(org, role),
            Self::Application(application)
            | Self::ApplicationRole(application, _)
            | Self::ApplicationScope(application, _)
            | Self::ApplicationGroup(application, _) => ObjectId::Application(org, application),
            Self::Credential(credential) => ObjectId::Credential(credential),
        };
        state.get(&holder).map(|holder| holder.meta().created_at)
    }

    /// Returns whether the grant involves an object, given as `kind:id`.
    pub fn touches(&self, object: &str) -> bool {
        let is = |kind: &str, id: &str| {
            object.strip_prefix(kind).and_then(|rest| rest.strip_prefix(':')) == Some(id)
        };
        match self {
            Self::Allocation(group, store) => {
                is("access-group", group.as_str()) || is("store", store.as_str())
            }
            Self::Default(group) | Self::Wildcard(group) => is("access-group", group.as_str()),
            Self::Cell(group, resource, ..) => {
                is("access-group", group.as_str()) || is("resource", resource.as_str())
            }
            Self::Open(endpoint) => is("endpoint", endpoint.as_str()),
            Self::Owner(user) | Self::User(user) => is("user", user.as_str()),
            Self::Membership(user, group) => {
                is("user", user.as_str()) || is("user-group", group.as_str())
            }
            Self::Control(group, control) => {
                is("user-group", group.as_str()) || is("access-control", control.as_str())
            }
            Self::Scope(control, scope) => {
                is("access-control", control.as_str()) || is("scope", scope.as_str())
            }
            Self::Set(user, set, place) => {
                is("user", user.as_str())
                    || is("permission-set", set.as_str())
                    || object == place.to_string()
            }
            Self::Permission(set, permission) => {
                is("permission-set", set.as_str()) || is("module", permission.module.as_str())
            }
            Self::UserRole(user, role) => is("user", user.as_str()) || is("role", role.as_str()),
            Self::Right(role, right) => {
                is("role", role.as_str()) || is("privilege", right.as_str())
            }
            Self::ApplicationRole(application, role) => {
                is("application", application.as_str()) || is("role", role.as_str())
            }
            Self::ApplicationScope(application, scope) => {
                is("application", application.as_str()) || is("scope", scope.as_str())
            }
            Self::ApplicationGroup(application, group) => {
                is("application", application.as_str()) || is("access-group", group.as_str())
            }
            Self::Application(application) => is("application", application.as_str()),
            Self::Credential(credential) => is("credential", credential.as_str()),
            Self::GroupSet(group, set, place) => {
                is("user-group", group.as_str())
                    || is("permission-set", set.as_str())
                    || object == place.to_string()
            }
        }
    }
}

impl fmt::Display for Used {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Allocation(group, store) => write!(f, "group `{group}` of store `{store}`"),
            Self::Default(group) => write!(f, "group `{group}` as the default"),
            Self::Cell(group, resource, class, level) => {
                write!(f, "{level} on {resource} ({class}) in group `{group}`")
            }
            Self::Wildcard(group) => write!(f, "everything in group `{group}`"),
            Self::Open(endpoint) => write!(f, "public endpoint `{endpoint}`"),
            Self::Owner(user) => write!(f, "user `{user}` as owner"),
            Self::Membership(user, group) => write!(f, "user `{user}` in user group `{group}`"),
            Self::Control(group, control) => {
                write!(f, "access control `{control}` of user group `{group}`")
            }
            Self::Scope(control, scope) => {
                write!(f, "scope `{scope}` in access control `{control}`")
            }
            Self::Set(user, set, place) => {
                write!(f, "permission set `{set}` of user `{user}` at {place}")
            }
            Self::Permission(set, permission) => {
                write!(f, "`{permission}` in permission set `{set}`")
            }
            Self::UserRole(user, role) => write!(f, "role `{role}` of user `{user}`"),
            Self::Right(role, right) => write!(f, "privilege `{right}` in role `{role}`"),
            Self::ApplicationRole(application, role) => {
                write!(f, "role `{role}` of application `{application}`")
            }
            Self::ApplicationScope(application, scope) => {
                write!(f, "scope `{scope}` of application `{application}`")
            }
            Self::ApplicationGroup(application, group) => {
                write!(f, "group `{group}` of application `{application}`")
            }
            Self::User(user) => write!(f, "user `{user}`"),
            Self::Application(application) => write!(f, "application `{application}`"),
            Self::Credential(credential) => write!(f, "credential `{credential}`"),
            Self::GroupSet(group, set, place) => {
                write!(f, "permission set `{set}` of user group `{group}` at {place}")
            }
        }
    }
}
