//! What a viewer may see or change anywhere in their organisation, so that a user interface can
//! omit the rest. The answer is advisory: every command is still authorized when it is applied.

use bailiwick_decide::authority::authorize::may_somewhere;
use bailiwick_decide::authority::delegation::Giver;
use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::command::{Command, PutMode, StoreRow, UserRow, Verb, ZoneRow};
use bailiwick_model::credential::Principal;
use bailiwick_model::group_sets::AssignGroupSets;
use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::Name;
use bailiwick_model::object::{ApplicationType, CredentialKind, Secret};
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
pub use bailiwick_model::report::abilities::{Abilities, Ability, Assignable};
use bailiwick_model::state::{OrgState, State};

/// Returns the abilities of a viewer.
pub fn abilities(state: &State, viewer: &Viewer) -> Abilities {
    if viewer.principal == Principal::Operator {
        return Abilities::default();
    }
    let rights = viewer.admin_rights(state);
    let is_allowed = |ability: Ability| {
        rights.is_some_and(|rights| {
            sample_command(&rights, ability)
                .is_some_and(|command| may_somewhere(&rights, &Mutation::from(&command)))
        })
    };
    let refused = Ability::ALL.iter().filter(|ability| !is_allowed(**ability));
    let hidden = AdminModule::ALL
        .into_iter()
        .filter(|module| !rights.is_some_and(|rights| views_somewhere(&rights, *module)));
    let names = refused.map(|ability| ability.as_str()).chain(hidden.map(AdminModule::module));

    Abilities {
        refused: names.map(str::to_owned).collect(),
        assignable: match rights {
            Some(rights) if rights.is_owner() => None,
            Some(rights) => Some(assignable(viewer, &rights)),
            None => Some(Assignable::default()),
        },
    }
}

fn views_somewhere(rights: &AdminRights<'_>, module: AdminModule) -> bool {
    match module {
        _ if rights.is_owner() => true,
        AdminModule::Applications => rights.holds(module, Action::View, &Place::Org),
        AdminModule::Catalogue => rights.holds_anywhere(module, Action::View),
        _ => rights.is_admin() || rights.holds_anywhere(module, Action::View),
    }
}

fn assignable(viewer: &Viewer, rights: &AdminRights<'_>) -> Assignable {
    let AdminRights { state, org, user } = *rights;
    let giver = Giver::new(rights);
    let code = &org.org.org;
    let platform = &state.platform;
    let sees = |id: ObjectId| visible(viewer, state, &id);

    let sets = org.sets.keys().chain(platform.sets.iter().map(|set| &set.id));
    let controls = org.controls.keys().chain(platform.controls.iter().map(|control| &control.id));
    let roles = org.roles.keys().chain(platform.roles.iter().map(|role| &role.id));

    Assignable {
        places: user.more().places.clone(),
        sets: sets
            .filter(|id| sees(ObjectId::Set(code.clone(), (*id).clone())) && giver.holds_set(id))
            .map(ToString::to_string)
            .collect(),
        controls: controls
            .filter(|id| sees(ObjectId::Control(code.clone(), (*id).clone())))
            .filter(|id| giver.holds_control(id))
            .map(ToString::to_string)
            .collect(),
        roles: roles
            .filter(|id| sees(ObjectId::Role(code.clone(), (*id).clone())) && giver.holds_role(id))
            .map(ToString::to_string)
            .collect(),
        user_groups: org
            .user_groups
            .values()
            .filter(|group| sees(ObjectId::UserGroup(code.clone(), group.id.clone())))
            .filter(|group| rights.is_admin() || org.attachments.group_sets(&group.id).is_empty())
            .filter(|group| giver.holds_user_group(group))
            .map(|group| group.id.to_string())
            .collect(),
    }
}

/// A command that needs an ability. It is only authorized, never planned, so the objects that it
/// names need not exist.
fn sample_command(rights: &AdminRights<'_>, ability: Ability) -> Option<Command> {
    let org = rights.org.org.org.clone();
    let caller = rights.user.id.clone();
    let unused = unused_id(rights.org)?;
    let id = unused.as_str();
    let name: Name = id.parse().ok()?;
    let description = "".into();

    let remove = |target| Command::Remove { target, force: false };
    let put_user = |org, id: UserId| Command::PutUsers {
        org,
        mode: PutMode::Import,
        rows: vec![UserRow::new(id)],
    };

    Some(match ability {
        Ability::OperatePlatform => Command::RetireNode { node: 0 },
        Ability::EditOrg => Command::EditOrg { org, name },
        Ability::CreateCredential => Command::CreateCredential {
            id: id.parse().ok()?,
            label: name,
            kind: CredentialKind::EnforcementPoint { org, place: None },
            secret: Secret::TokenHash([0; 32]),
        },
        Ability::CreatePlace => {
            let row = ZoneRow { code: id.parse().ok()?, name: None, parent: Default::default() };
            Command::PutZones { org, mode: PutMode::Create, rows: vec![row] }
        }
        Ability::EditPlace => Command::Suspend { target: ObjectId::Zone(org, id.parse().ok()?) },
        Ability::DeletePlace => remove(ObjectId::Zone(org, id.parse().ok()?)),
        Ability::CreateStore => {
            let row = StoreRow::new(id.parse().ok()?);
            Command::PutStores { org, mode: PutMode::Create, rows: vec![row] }
        }
        Ability::EditStore => Command::Suspend { target: ObjectId::Store(org, id.parse().ok()?) },
        Ability::DeleteStore => remove(ObjectId::Store(org, id.parse().ok()?)),
        Ability::Allocate => Command::Allocate {
            org,
            stores: vec![id.parse().ok()?],
            tills: Vec::new(),
            group: None,
            observe: false,
        },
        Ability::CreateAccessGroup => {
            Command::CreateGroup { org, name, description, grants: Vec::new() }
        }
        Ability::EditAccessGroup => Command::DeactivateGroup { org, group: id.into() },
        Ability::DeleteAccessGroup => remove(ObjectId::Group(org, id.parse().ok()?)),
        Ability::CreateResource => {
            Command::CreateResource { org, id: id.parse().ok()?, description }
        }
        Ability::EditResource => {
            Command::PutEndpoints { org, mode: PutMode::Edit, rows: Vec::new() }
        }
        Ability::DeleteResource => remove(ObjectId::Resource(org, id.parse().ok()?)),
        Ability::CreateScope => Command::CreateEntity { org, id: id.parse().ok()?, name },
        Ability::DeleteScope => remove(ObjectId::Entity(org, id.parse().ok()?)),
        Ability::CreateControl => {
            Command::CreateControl { org, name, description, audience: None, scopes: Vec::new() }
        }
        Ability::EditControl => Command::EditControl {
            org,
            control: id.into(),
            name: None,
            description: None,
            verb: Verb::Add,
            scopes: Vec::new(),
            audience: None,
        },
        Ability::DeleteControl => remove(ObjectId::Control(org, id.parse().ok()?)),
        Ability::CreateUserGroup => {
            Command::CreateUserGroup { org, name, description, audience: Default::default() }
        }
        Ability::EditUserGroup => {
            Command::EditUserGroup { org, group: id.into(), name: None, description: None }
        }
        Ability::DeleteUserGroup => remove(ObjectId::UserGroup(org, id.parse().ok()?)),
        Ability::AssignControls => Command::AssignControls {
            org,
            group: id.into(),
            verb: Verb::Add,
            controls: Vec::new(),
            users: Vec::new(),
        },
        Ability::AssignMembers => Command::AssignMembers {
            org,
            group: id.into(),
            verb: Verb::Add,
            users: vec![caller],
            bounds: Default::default(),
            applications: Vec::new(),
        },
        Ability::AssignGroupSets => {
            let request = AssignGroupSets { group: id.into(), verb: Verb::Add, sets: Vec::new() };
            Mutation::AssignGroupSets { org, request }.into_command()
        }
        Ability::CreateUser => put_user(org, id.parse().ok()?),
        Ability::EditUser => put_user(org, caller),
        Ability::ManageUser => remove(ObjectId::User(org, caller)),
        Ability::EditSet => {
            Command::CreateSet { org, name, description, grants: Vec::new(), clone_of: None }
        }
        Ability::CreateRole => {
            Command::CreateRole { org, id: id.parse().ok()?, name, description, rights: Vec::new() }
        }
        Ability::EditRole => Command::EditRole {
            org,
            role: id.into(),
            name: None,
            description: None,
            verb: Verb::Add,
            rights: Vec::new(),
        },
        Ability::DeleteRole => remove(ObjectId::Role(org, id.parse().ok()?)),
        Ability::CreateApplication => Command::RegisterApplication {
            org,
            id: id.parse().ok()?,
            name,
            kind: ApplicationType::Application,
            roles: None,
            scopes: Vec::new(),
            group: None,
            source: None,
            external: false,
            key: None,
        },
        Ability::EditApplication => {
            Command::Suspend { target: ObjectId::Application(org, id.parse().ok()?) }
        }
        Ability::DeleteApplication => remove(ObjectId::Application(org, id.parse().ok()?)),
        _other => return None,
    })
}

/// An ID that no user, store or zone of the org has.
fn unused_id(org: &OrgState) -> Option<String> {
    (0..).map(|n: u64| format!("sample{n}")).find(|id| {
        let id = id.as_str();
        !(org.users.contains_key(id) || org.stores.contains_key(id) || org.zones.contains_key(id))
    })
}
