//! What the signed-in user may open and change, so that the console offers nothing else.
//! Until a node has answered, and with nodes that don't know the question, everything is offered.

use bailiwick_policy::authority::rights::AdminModule;
use bailiwick_policy::matrix_cells::BundleKind;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::abilities::{Abilities, Ability, Assignable};
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::AbilitiesRequest;

use super::effect::{Read, Response};
use super::model::Model;
use super::query::{Fresh, Query, QueryKey};
use super::screen::View;
use super::screens::grants;

/// What a user who administers nothing can open. Their own rights take the place of Home.
const STAFF_VIEWS: [View; 6] =
    [View::Rights, View::Denies, View::Explain, View::Proposals, View::Pending, View::Answers];

/// The actions that need no right: they lead to a request, or withdraw the user's own request.
const REQUEST_ACTIONS: [&str; 7] =
    ["request", "withdraw", "stage-fix", "commit", "commit-all", "reopen", "reason"];

/// The queries for the user's abilities. They are sent on every screen.
pub fn queries(model: &Model) -> Vec<Query> {
    match &model.who {
        // An operator may do everything.
        Some(who) if who.kind == "user" => {
            let read = Read::Abilities(AbilitiesRequest::default());
            vec![Query::read(QueryKey::Abilities, read, Fresh::OnChange)]
        }
        _ => Vec::new(),
    }
}

/// Whether a view has anything to show to the user.
pub fn may_open(model: &Model, view: View) -> bool {
    if is_staff(model) {
        return STAFF_VIEWS.contains(&view);
    }

    let may_view = |module| reported(model).is_none_or(|abilities| abilities.views(module));
    match view {
        View::Cluster => may_operate(model),
        View::Orgs | View::Lint | View::Directories => model.sees_all(),
        View::Jobs => !changes_nothing(model),
        View::Allocate | View::Tills | View::Hours | View::Followers | View::ZoneMatrix => {
            may_view(AdminModule::Stores)
        }
        View::Tree => may_view(AdminModule::Places) || may_view(AdminModule::Stores),
        View::Zones | View::Concepts => may_view(AdminModule::Places),
        View::UserGroups | View::Rules | View::LimitMatrix => may_view(AdminModule::UserGroups),
        View::Applications => may_view(AdminModule::Applications),
        View::Groups | View::GroupMatrix | View::Suggest => may_view(AdminModule::AccessGroups),
        View::Sets | View::SetMatrix | View::Exclusions => may_view(AdminModule::PermissionSets),
        View::Controls | View::ControlMatrix => may_view(AdminModule::AccessControls),
        View::Roles | View::RoleMatrix => may_view(AdminModule::Roles),
        View::Scopes | View::Entities => may_view(AdminModule::ScopesAndEntities),
        View::Resources => may_view(AdminModule::Catalogue),
        View::UserMatrix => may_view(AdminModule::Users),
        View::Audit => may_view(AdminModule::Audit),
        // Users always see themselves, their own credentials, and the work that awaits them.
        _ => true,
    }
}

/// Whether the user administers nothing, in their own organisation.
pub fn is_staff(model: &Model) -> bool {
    model.who.as_ref().is_some_and(|who| {
        who.kind == "user" && who.administers == Some(false) && who.org == model.org
    })
}

/// Whether the caller is a platform operator, or is not known yet.
pub fn may_operate(model: &Model) -> bool {
    model.who.as_ref().is_none_or(|who| who.kind == "operator")
}

/// Whether the user may perform an action of a view that changes something.
pub fn allows(model: &Model, view: View, action: &str) -> bool {
    if is_staff(model) || changes_nothing(model) {
        return REQUEST_ACTIONS.contains(&action);
    }

    // Outside their own organisation, staff cannot even make requests.
    if model.who.as_ref().and_then(|who| who.administers) == Some(false) {
        return false;
    }

    let has_no_assignable_role = assignable(model).is_some_and(|own| own.roles.is_empty());
    if view == View::Users && action == "give-role" && has_no_assignable_role {
        return false;
    }

    let required = required_abilities(model, view, action);
    required.is_empty() || required.iter().any(|ability| has(model, *ability))
}

/// Whether the user can make no change at all, such as a cashier or an auditor.
pub fn changes_nothing(model: &Model) -> bool {
    reported(model)
        .is_some_and(|abilities| Ability::ALL.iter().all(|ability| !abilities.has(*ability)))
}

pub fn has(model: &Model, ability: Ability) -> bool {
    reported(model).is_none_or(|abilities| abilities.has(ability))
}

/// Whether the user may assign a bundle, or assign something to a user. Delegation does not
/// restrict other records.
pub fn may_assign(model: &Model, item: &Item) -> bool {
    let Some(assignable) = assignable(model) else { return true };
    match item {
        Item::Set { set, .. } => assignable.sets.contains(set.id.as_str()),
        Item::Control { control, .. } => assignable.controls.contains(control.id.as_str()),
        Item::Role { role, .. } => assignable.roles.contains(role.id.as_str()),
        Item::UserGroup { group, .. } => assignable.user_groups.contains(group.id.as_str()),
        // Only owners manage admins and owners (UM-3).
        Item::User { user } => user.user_type == UserType::Standard,
        _ => true,
    }
}

/// Whether the user may assign only some bundles.
pub fn is_limited(model: &Model) -> bool {
    assignable(model).is_some()
}

/// The places at which the user may create other users.
pub fn own_places(model: &Model) -> &[Place] {
    assignable(model).map_or(&[Place::Org], |assignable| &assignable.places)
}

fn reported(model: &Model) -> Option<&Abilities> {
    match model.requests.reply(QueryKey::Abilities)? {
        (_, Response::Abilities(reply)) => Some(&reply.abilities),
        _ => None,
    }
}

pub fn assignable(model: &Model) -> Option<&Assignable> {
    reported(model)?.assignable.as_ref()
}

/// The abilities of which an action needs one. An action that needs none is always offered: what
/// an undo, an import or an approval needs depends on its content.
fn required_abilities(model: &Model, view: View, action: &str) -> &'static [Ability] {
    use Ability::*;

    // The first match wins: actions that are the same on every screen, then the rules of single
    // screens, then the defaults for creating, deleting and editing records.
    match (view, action) {
        (
            _,
            "undo" | "commit" | "commit-all" | "reopen" | "reason" | "schedule" | "cancel-schedule",
        ) => &[],
        (_, "request") => &[],
        (_, "new-org" | "new-operator") | (View::Cluster, _) => &[OperatePlatform],
        (_, "suspend-or-resume-org") | (View::Orgs, _) => &[EditOrg],
        (_, "set-default" | "clear-default") => &[EditAccessGroup],
        (_, "allocate" | "inherit" | "break-glass") => &[Allocate],
        // Holders can be anywhere, so only an owner may move them all.
        (_, "transfer") => &[EditOrg],
        (_, "move-stores" | "move-till") => &[EditStore],
        (View::Allocate, "observe") | (_, "enforce-trial" | "drop-trial") => &[Allocate],
        (View::Denies, "allow") => &[EditAccessGroup],
        (View::Suggest, _) => &[CreateAccessGroup],
        (View::Groups, "suspend-or-resume") => &[EditAccessGroup, EditStore],
        (View::Tree, "suspend-or-resume") => &[EditPlace, EditStore],
        (View::Reviews, "remove") | (View::Exclusions, _) => &[EditOrg],
        // An admin can request these.
        (View::LimitMatrix | View::Rules | View::Hours, _) => &[EditOrg, ManageUser],
        (View::Reviews | View::Review, _) => &[ManageUser],
        (View::Users, "new" | "new-like") => &[CreateUser],
        // An admin can request a corrected name.
        (View::Users, "edit") => &[EditUser, ManageUser],
        (View::Users, "join-group") | (View::UserGroups, "add-member") => &[AssignMembers],
        (View::Users | View::UserMatrix, _) => &[ManageUser],
        (View::UserGroups, "give-control" | "take-control") => &[AssignControls],
        (View::UserGroups, "give-set" | "take-set") => &[AssignGroupSets],
        (View::UserGroups, "remove") => &[DeleteUserGroup, AssignMembers],
        // Only owners have this ability, and only they manage directories and followers.
        (View::Credentials | View::Directories | View::Followers, _) => &[CreateCredential],
        (View::ControlMatrix, _) => &[EditControl, AssignControls],
        (View::RoleMatrix, _) => &[EditRole, EditApplication],
        (View::Explain, _) => &[],
        (View::Grants, _) => match grants::kind(model) {
            BundleKind::Group => &[EditAccessGroup, CreateAccessGroup],
            BundleKind::Set => &[EditSet],
            BundleKind::Control => &[EditControl, CreateControl],
            BundleKind::Role => &[EditRole, CreateRole],
        },
        _ => record_action_ability(view, action),
    }
}

/// The ability to create, delete or otherwise edit a record of a view; none if it has no records.
fn record_action_ability(view: View, action: &str) -> &'static [Ability] {
    let [create, edit, delete] = record_abilities(view) else { return &[] };
    let ability = match action {
        "new" | "new-like" => create,
        "remove" => delete,
        _ => edit,
    };
    std::slice::from_ref(ability)
}

/// The abilities to create, edit and delete the records of a view.
fn record_abilities(view: View) -> &'static [Ability] {
    use Ability::*;
    match view {
        View::Groups | View::GroupMatrix => {
            &[CreateAccessGroup, EditAccessGroup, DeleteAccessGroup]
        }
        View::Allocate | View::Tills => &[CreateStore, EditStore, DeleteStore],
        View::Tree | View::Zones | View::Concepts => &[CreatePlace, EditPlace, DeletePlace],
        View::Resources | View::Endpoints => &[CreateResource, EditResource, DeleteResource],
        View::Scopes | View::Entities => &[CreateScope, CreateScope, DeleteScope],
        View::UserGroups => &[CreateUserGroup, EditUserGroup, DeleteUserGroup],
        View::Applications => &[CreateApplication, EditApplication, DeleteApplication],
        View::Sets | View::SetMatrix => &[EditSet, EditSet, EditSet],
        View::Controls => &[CreateControl, EditControl, DeleteControl],
        View::Roles => &[CreateRole, EditRole, DeleteRole],
        _ => &[],
    }
}
