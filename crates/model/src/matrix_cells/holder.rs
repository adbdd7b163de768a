//! Reads the present values of a column's cells from the policy.

use super::{BundleKind, Column, Row, Value};
use crate::access::{Grant, Narrow};
use crate::ids::{PrivilegeId, ScopeId};
use crate::name::Name;
use crate::object::{Application, Group, GroupKind, SetGrant, User, UserGroup};
use crate::permission::{Actions, ModuleGrant};
use crate::platform::Platform;
use crate::scopes;
use crate::state::{CONTROL, GROUP, OrgState, ROLE, SET};

/// The object of a column, custom or built-in.
#[derive(Clone, Copy)]
pub struct Holder<'a> {
    pub id: &'a str,
    pub name: &'a Name,
    /// Whether the platform defines the object, so that its cells cannot be edited.
    pub built_in: bool,
    grants: Grants<'a>,
    platform: &'a Platform,
    org: &'a OrgState,
}

#[derive(Clone, Copy)]
enum Grants<'a> {
    Group(&'a Group),
    Set(&'a [ModuleGrant]),
    Control(&'a [ScopeId]),
    Role(&'a [PrivilegeId]),
    User(&'a User),
    UserGroup(&'a UserGroup),
    Application(&'a Application),
}

impl Column {
    /// Finds the column's object. For a new column, that is the organisation's own with its name.
    pub fn find<'a>(&self, platform: &'a Platform, org: &'a OrgState) -> Option<Holder<'a>> {
        let id = match self {
            Self::New(kind, name) => &**org.named(kind.namespace(), name.as_str())?,
            existing => existing.as_str(),
        };
        let custom = |id, name, grants| Holder { id, name, built_in: false, grants, platform, org };
        let built_in = |id, name, grants| Holder { built_in: true, ..custom(id, name, grants) };

        match self {
            Self::Group(_) | Self::New(BundleKind::Group, _) => {
                let group = org.groups.get(id)?;
                let holder = custom(group.id.as_str(), &group.name, Grants::Group(group));
                Some(Holder { built_in: group.kind == GroupKind::BuiltIn, ..holder })
            }
            Self::Set(_) | Self::New(BundleKind::Set, _) => match org.sets.get(id) {
                Some(it) => Some(custom(it.id.as_str(), &it.name, Grants::Set(&it.grants))),
                None => platform
                    .set(id)
                    .map(|it| built_in(it.id.as_str(), &it.name, Grants::Set(&it.grants))),
            },
            Self::Control(_) | Self::New(BundleKind::Control, _) => match org.controls.get(id) {
                Some(it) => Some(custom(it.id.as_str(), &it.name, Grants::Control(&it.scopes))),
                None => platform
                    .control(id)
                    .map(|it| built_in(it.id.as_str(), &it.name, Grants::Control(&it.scopes))),
            },
            Self::Role(_) | Self::New(BundleKind::Role, _) => match org.roles.get(id) {
                Some(it) => Some(custom(it.id.as_str(), &it.name, Grants::Role(&it.rights))),
                None => platform
                    .role(id)
                    .map(|it| built_in(it.id.as_str(), &it.name, Grants::Role(&it.rights))),
            },
            Self::User(_) => {
                org.users.get(id).map(|it| custom(it.id.as_str(), &it.name, Grants::User(it)))
            }
            Self::UserGroup(_) => {
                let group = org.user_groups.get(id)?;
                Some(custom(group.id.as_str(), &group.name, Grants::UserGroup(group)))
            }
            Self::Application(_) => {
                let it = org.applications.get(id)?;
                Some(custom(it.id.as_str(), &it.name, Grants::Application(it)))
            }
        }
    }
}

impl BundleKind {
    /// The kind under which the names of such objects are indexed, as in [`SET`].
    pub fn namespace(self) -> &'static str {
        match self {
            Self::Group => GROUP,
            Self::Set => SET,
            Self::Control => CONTROL,
            Self::Role => ROLE,
        }
    }
}

impl Holder<'_> {
    /// What the object itself grants in a row. An implied scope and an open endpoint do not count.
    /// Nothing is granted in a row that does not exist, or that belongs to another matrix.
    pub fn value(&self, row: &Row) -> Value {
        match (self.grants, row) {
            (Grants::Group(group), Row::Resource(id, class)) => group.levels(id, *class).into(),
            (Grants::Group(group), Row::AllEndpoints(id, class)) => {
                group.cell(id, *class).is_none_or(|grant| grant.narrow.is_none()).into()
            }
            (Grants::Group(group), Row::FutureEndpoints(id, class)) => {
                let is_open_ended = |grant: &Grant| !matches!(grant.narrow, Some(Narrow::Only(_)));
                (group.wildcard || group.cell(id, *class).is_some_and(is_open_ended)).into()
            }
            (Grants::Group(group), Row::Endpoint(id)) => {
                let Some(endpoint) = self.org.endpoints.get(id) else { return Value::NONE };
                let Some(resource) = &endpoint.resource else { return Value::NONE };
                let has_level =
                    group.levels(resource, endpoint.class).intersects(endpoint.needed());
                (has_level && group.admits(resource, endpoint.class, id)).into()
            }
            (Grants::Set(grants), Row::Module(id)) => {
                let found = grants.binary_search_by(|grant| grant.module.cmp(id));
                let grant = found.ok().and_then(|index| grants.get(index));
                grant.map_or(Value::NONE, |grant| self.effective_actions(grant).into())
            }
            (Grants::Control(held), Row::Scope(id)) => {
                held.binary_search(&scopes::canonical(self.org, id)).is_ok().into()
            }
            (Grants::Role(held), Row::Privilege(id)) => held.binary_search(id).is_ok().into(),
            (Grants::User(user), Row::Set(id, place)) => {
                let is_at_place =
                    |grant: &SetGrant| place.as_ref().is_none_or(|it| grant.places.contains(it));
                user.more().sets.iter().any(|grant| grant.set == *id && is_at_place(grant)).into()
            }
            (Grants::UserGroup(group), Row::Control(id)) => {
                group.controls.iter().any(|grant| grant.control == *id).into()
            }
            (Grants::Application(application), Row::Role(id)) => {
                application.roles.iter().any(|grant| grant.role == *id).into()
            }
            _another_matrix => Value::NONE,
        }
    }

    /// A custom set grants only what the catalogue offers.
    fn effective_actions(&self, grant: &ModuleGrant) -> Actions {
        if self.built_in {
            return grant.actions;
        }
        grant.actions & self.org.offered(self.platform, grant.module.as_str()).unwrap_or_default()
    }
}
