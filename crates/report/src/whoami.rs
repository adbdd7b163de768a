//! Lists what a user or an application holds, by which assignments, and until when (APP-17, AC-23).
//! What that permits is left to decisions.

use std::sync::Arc;

use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::*;
use bailiwick_model::object::{Application, RoleGrant, User, UserType};
use bailiwick_model::permission::{Actions, ModuleGrant};
use bailiwick_model::place::Bounds;
pub use bailiwick_model::report::whoami::{
    HeldGroup, HeldKey, HeldRight, HeldRole, HeldSet, Origin, Who, WhoAmI,
};
use bailiwick_model::request::Subject;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};

/// Returns what a user or an application of an org holds. `None` if it doesn't exist, and for
/// stores and tills, which hold nothing.
pub fn whoami(state: &State, org: &OrgCode, subject: Subject<'_>) -> Option<WhoAmI> {
    let org = state.orgs.get(org)?;
    match subject {
        Subject::User(id) => Some(of_user(state, org, org.users.get(id)?)),
        Subject::Application(id) => Some(of_application(state, org, org.applications.get(id)?)),
        Subject::Store(_) | Subject::Till(_) => None,
    }
}

fn of_user(state: &State, org: &OrgState, user: &User) -> WhoAmI {
    let more = user.more();
    let credentials = state
        .valid_credentials_of(ObjectId::User(user.org.clone(), user.id.clone()))
        .map(|one| one.id.clone())
        .collect();
    WhoAmI {
        org: org.org.org.clone(),
        who: Who::User {
            id: user.id.clone(),
            user_type: user.user_type,
            audience: more.audience,
            places: more.places.clone(),
            credentials,
        },
        name: user.name.clone(),
        active: user.active && org.org.active,
        revision: state.revision,
        groups: more.groups.clone(),
        // An owner may use every scope, so only those that a group grants are listed.
        scopes: if user.user_type == UserType::Owner {
            scopes::granted_to(state, org, user)
        } else {
            scopes::of_user(state, org, user)
        },
        sets: org.sets_of(user).filter_map(|held| set(state, org, held, user)).collect(),
        roles: more.roles.iter().map(|grant| role(state, org, grant, false)).collect(),
        access_group: None,
        contact: contact(org),
    }
}

fn of_application(state: &State, org: &OrgState, application: &Application) -> WhoAmI {
    let keys = state.keys_of(application).filter(|key| !key.revoked);
    let inert = application
        .inert_roles
        .iter()
        .map(|id| RoleGrant { role: id.clone(), bounds: Bounds::ALWAYS });
    let group = application.group.as_ref().map(|id| {
        let group = org.groups.get(id);
        HeldGroup {
            group: id.clone(),
            name: group.map(|group| group.name.clone()),
            wildcard: group.is_some_and(|group| group.wildcard),
            grants: group.map(|group| group.grants.to_vec()).unwrap_or_default(),
        }
    });
    WhoAmI {
        org: org.org.org.clone(),
        who: Who::Application {
            id: application.id.clone(),
            kind: application.kind,
            keys: keys
                .map(|key| HeldKey {
                    id: key.id.clone(),
                    bounds: key.bounds,
                    in_force: key.bounds.hold(state.clock),
                })
                .collect(),
        },
        name: application.name.clone(),
        active: application.active && org.org.active,
        revision: state.revision,
        groups: Vec::new(),
        scopes: scopes::of_application(state, org, application),
        sets: Vec::new(),
        roles: application
            .roles
            .iter()
            .map(|grant| role(state, org, grant, false))
            .chain(inert.map(|grant| role(state, org, &grant, true)))
            .collect(),
        access_group: group,
        contact: contact(org),
    }
}

fn contact(org: &OrgState) -> Option<Arc<str>> {
    org.settings.as_ref()?.contact.clone()
}

fn role(state: &State, org: &OrgState, grant: &RoleGrant, inert: bool) -> HeldRole {
    let in_force = grant.bounds.hold(state.clock);
    let (name, origin, rights) =
        match (org.roles.get(&grant.role), state.platform.role(grant.role.as_str())) {
            (Some(own), _) => (Some(own.name.clone()), Origin::Custom, own.rights.as_slice()),
            (None, Some(predefined)) => {
                (Some(predefined.name.clone()), Origin::Predefined, predefined.rights.as_slice())
            }
            (None, None) => (None, Origin::Gone, [].as_slice()),
        };
    let right = |right: &PrivilegeId| {
        let kind = state.platform.privilege(right.as_str()).map(|privilege| privilege.kind);
        HeldRight { right: right.clone(), kind, in_force: in_force && !inert && kind.is_some() }
    };
    HeldRole {
        role: grant.role.clone(),
        name,
        origin,
        bounds: grant.bounds,
        in_force,
        inert,
        rights: rights.iter().map(right).collect(),
    }
}

/// Returns a permission set with the places at which the user has it; `None` if there are none.
fn set(state: &State, org: &OrgState, held: EffectiveSet<'_>, user: &User) -> Option<HeldSet> {
    let EffectiveSet { grant, bounds, .. } = held;
    let places = held.reach(org, user).places(org);
    if places.is_empty() {
        return None;
    }

    let platform = &state.platform;
    let (name, origin, all) = match (org.sets.get(&grant.set), platform.set(grant.set.as_str())) {
        (Some(own), _) => (Some(own.name.clone()), Origin::Custom, own.grants.as_slice()),
        (None, Some(standard)) => {
            (Some(standard.name.clone()), Origin::Predefined, standard.grants.as_slice())
        }
        (None, None) => (None, Origin::Gone, [].as_slice()),
    };

    // A standard set may grant actions that custom sets may not. Neither can grant anything on a
    // sub-module that the catalogue no longer has.
    let counts =
        |granted: &ModuleGrant| match (org.offered(platform, granted.module.as_str()), origin) {
            (None, _) | (_, Origin::Gone) => Actions::empty(),
            (Some(offered), Origin::Custom) => granted.actions & offered,
            (Some(_), Origin::Predefined) => granted.actions,
        };
    let split = |of: &dyn Fn(&ModuleGrant) -> Actions| -> Vec<ModuleGrant> {
        let grants = all
            .iter()
            .map(|granted| ModuleGrant { module: granted.module.clone(), actions: of(granted) });
        grants.filter(|granted| !granted.actions.is_empty()).collect()
    };

    Some(HeldSet {
        set: grant.set.clone(),
        name,
        origin,
        places,
        bounds,
        in_force: bounds.hold(state.clock),
        grants: split(&counts),
        inert: split(&|granted| granted.actions - counts(granted)),
    })
}
