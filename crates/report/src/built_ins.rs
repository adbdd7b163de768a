//! Finds the built-in objects that an organisation does not use. Output for people leaves them out,
//! so that a new organisation looks empty.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::authority::visibility::Visibility;
use bailiwick_model::ids::{OrgCode, RoleId, ScopeId, SetId};
use bailiwick_model::object::GroupKind;
use bailiwick_model::platform::Platform;
use bailiwick_model::report::list::Item;
use bailiwick_model::report::matrix::window::HeadingKind as Kind;
use bailiwick_model::scopes;
use bailiwick_model::state::OrgState;

use super::matrix::Viewpoint;

/// The IDs of unused built-in objects, by kind. The default has none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct UnusedBuiltIns(BTreeMap<Kind, BTreeSet<String>>);

impl UnusedBuiltIns {
    /// Finds the objects that are unused now and, in a comparison, at the earlier revision. Only
    /// the uses that the viewer sees count.
    pub fn new(code: &OrgCode, current: Viewpoint<'_>, earlier: Option<Viewpoint<'_>>) -> Self {
        let Some(org) = current.state.orgs.get(code) else { return Self::default() };
        let mut unused = Self::all(&current.state.platform, org);

        for Viewpoint { state, viewer } in std::iter::once(current).chain(earlier) {
            let visibility = Visibility::new(state, viewer);
            let Some(org) = visibility.state.orgs.get(code) else { continue };

            unused.mark_access_groups(&visibility, org);
            unused.mark_sets(&visibility, &state.platform, org);
            unused.mark_controls(&state.platform, org);
            unused.mark_roles(&visibility, &state.platform, org);
        }
        unused
    }

    pub fn contains(&self, kind: Kind, id: &str) -> bool {
        self.0.get(&kind).is_some_and(|ids| ids.contains(id))
    }

    pub(super) fn contains_item(&self, item: &Item) -> bool {
        let kind = match item {
            Item::Group { .. } => Kind::AccessGroup,
            Item::Set { .. } => Kind::PermissionSet,
            Item::Module { .. } => Kind::Module,
            Item::Control { .. } => Kind::AccessControl,
            Item::Scope { .. } => Kind::Scope,
            Item::Role { .. } => Kind::Role,
            Item::Privilege { .. } => Kind::Privilege,
            _never_built_in => return false,
        };
        self.contains(kind, &item.key())
    }

    /// Every built-in object, and the resources that built-in access groups name.
    fn all(platform: &Platform, org: &OrgState) -> Self {
        let groups = || org.groups.values().filter(|group| group.kind == GroupKind::BuiltIn);
        let grants = groups().flat_map(|group| group.grants.iter());

        Self(BTreeMap::from([
            (Kind::AccessGroup, groups().map(|it| it.id.to_string()).collect()),
            (Kind::Resource, grants.map(|it| it.resource.to_string()).collect()),
            (Kind::PermissionSet, platform.sets.iter().map(|it| it.id.to_string()).collect()),
            (Kind::Module, platform.modules.iter().map(|it| it.id.to_string()).collect()),
            (Kind::AccessControl, platform.controls.iter().map(|it| it.id.to_string()).collect()),
            (Kind::Scope, platform.scopes.iter().map(|it| it.id.to_string()).collect()),
            (Kind::Role, platform.roles.iter().map(|it| it.id.to_string()).collect()),
            (Kind::Privilege, platform.privileges.iter().map(|it| it.id.to_string()).collect()),
        ]))
    }

    /// Marks objects as used.
    fn mark<'a>(&mut self, kind: Kind, used: impl IntoIterator<Item = &'a str>) {
        let unused = self.0.entry(kind).or_default();
        for id in used {
            unused.remove(id);
        }
    }

    fn mark_access_groups(&mut self, visibility: &Visibility<'_>, org: &OrgState) {
        let of_applications = org.applications.values().filter_map(|it| it.group.as_ref());
        let running = org.overrides.values().filter(|it| visibility.sees_store(&it.store));
        let restored_later = running.filter_map(|it| it.before.as_ref()).map(|(group, _)| group);
        let of_default = org.org.default_group.iter().chain(&org.org.default_trial);
        let named = of_applications.chain(restored_later).chain(of_default);
        self.mark(Kind::AccessGroup, named.map(|id| id.as_str()));

        for group in org.groups.values() {
            let sets = [org.allocated.get(&group.id), org.on_trial.get(&group.id)];
            let mut stores = sets.into_iter().flatten().flatten();
            if !self.contains(Kind::AccessGroup, group.id.as_str())
                || stores.any(|store| visibility.sees_store(store))
            {
                self.mark(Kind::AccessGroup, [group.id.as_str()]);
                self.mark(Kind::Resource, group.grants.iter().map(|it| it.resource.as_str()));
            }
        }
        self.mark(Kind::Resource, org.resources.keys().map(|id| id.as_str()));
    }

    fn mark_sets(&mut self, visibility: &Visibility<'_>, platform: &Platform, org: &OrgState) {
        let standard = platform.sets.iter().filter(|set| is_set_assigned(visibility, org, &set.id));
        let standard = standard.map(|set| (&set.id, set.grants.as_slice()));
        let custom = org.sets.values().map(|set| (&set.id, set.grants.as_slice()));
        for (id, grants) in standard.chain(custom) {
            self.mark(Kind::PermissionSet, [id.as_str()]);
            self.mark(Kind::Module, grants.iter().map(|grant| grant.module.as_str()));
        }

        for routes in org.endpoints.values().filter_map(|endpoint| endpoint.routes.as_ref()) {
            self.mark(Kind::Module, routes.permissions.iter().map(|it| it.module.as_str()));
        }
    }

    fn mark_controls(&mut self, platform: &Platform, org: &OrgState) {
        let mut named = BTreeSet::<&ScopeId>::new();
        for id in org.controls.keys().chain(org.control_groups.keys()) {
            self.mark(Kind::AccessControl, [id.as_str()]);
            named.extend(scopes::of_control(platform, org, id).unwrap_or_default());
        }

        let routes = org.endpoints.values().filter_map(|endpoint| endpoint.routes.as_ref());
        let tables = org.tables().filter(|(entity, _)| org.entities.contains_key(*entity));
        named.extend(routes.flat_map(|routes| &routes.scopes));
        named.extend(tables.flat_map(|(_, table)| table.scopes()));
        named.extend(org.applications.values().flat_map(|it| it.scopes.iter()));
        self.mark(Kind::Scope, scopes::closure(platform, org, named).keys().map(ScopeId::as_str));
    }

    fn mark_roles(&mut self, visibility: &Visibility<'_>, platform: &Platform, org: &OrgState) {
        let predefined =
            platform.roles.iter().filter(|it| is_role_assigned(visibility, org, &it.id));
        let predefined = predefined.map(|role| (&role.id, role.rights.as_slice()));
        let custom = org.roles.values().map(|role| (&role.id, role.rights.as_slice()));

        for (id, rights) in predefined.chain(custom) {
            self.mark(Kind::Role, [id.as_str()]);
            self.mark(Kind::Privilege, rights.iter().map(|right| right.as_str()));
        }
    }
}

fn is_set_assigned(visibility: &Visibility<'_>, org: &OrgState, set: &SetId) -> bool {
    let mut groups = org.attachments.groups_with_set(set.as_str());

    groups.any(|group| org.user_groups.contains_key(group))
        || org.set_holders(set).iter().any(|user| visibility.sees_user(user))
}

fn is_role_assigned(visibility: &Visibility<'_>, org: &OrgState, role: &RoleId) -> bool {
    org.role_applications.contains_key(role)
        || org.applications.values().any(|application| application.inert_roles.contains(role))
        || org.role_users.get(role).into_iter().flatten().any(|user| visibility.sees_user(user))
}
