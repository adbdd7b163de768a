//! The table of what each command needs of its actor. Operators and owners may run every command
//! that isn't reserved for somebody else.
//!
//! For objects with a location, the right is needed at their places: to allocate a group to a
//! store, an actor must hold *Access groups* Edit at that store. For objects without one, such as
//! access groups, controls and the catalogue, it is needed for the whole org.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::command::{Command, PutMode, UserRow, Verb};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::*;
use bailiwick_model::matrix_cells::{BundleKind, Column, ColumnEdit, EditCells};
use bailiwick_model::memberships::Placement;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{
    Attachment, AttachmentKind, ControlGrant, CredentialKind, Delta, Meta, Object, Store, User,
    UserGroup,
};
use bailiwick_model::permission::Action;
use bailiwick_model::place::{Place, cover};
use bailiwick_model::reassignment::{Reassignment, Transferable};
use bailiwick_model::scopes::{self, tighter};
use bailiwick_model::state::{OrgState, State, USER_GROUP};
use bailiwick_model::temporary_places::{self, Widening, without_temporary};

/// What a command needs of its actor.
pub(crate) enum Requirements<'a> {
    /// No user may run the command. `Operation::sender` says who may.
    NoUser,
    /// Only owners of the org and platform operators may run the command.
    Owner,
    /// The command contains or refers to other commands, which planning authorizes.
    WhenPlanned,
    /// The actor must hold all of these through permission sets. An empty list requires nothing.
    Holds(Vec<Requirement>),
    /// The actor must manage these users (UM-3). If a sub-module is given, Edit on it at all places
    /// of a standard user is enough too.
    Manages(Vec<&'a UserId>, Option<AdminModule>),
    /// The actor must manage these users, or at cluster version 1 be an owner (UM-3).
    Suspends(Vec<&'a UserId>),
    /// The actor must be an admin whose own places cover these.
    AdminAt(Vec<Place>),
    /// The rows may only create standard users, within the actor's own places (UM-3).
    CreatesUsers(&'a [UserRow]),
    /// The credential must be the actor's own, or the actor may revoke credentials of its kind.
    Revokes(&'a CredentialId),
    /// All of several requirements.
    All(Vec<Requirements<'a>>),
}

/// An action on a sub-module of *Administration*.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Requirement {
    pub(crate) sub_module: AdminModule,
    pub(crate) action: Action,
    /// The place where it must be held; `None` if any place will do.
    pub(crate) at: Option<Place>,
}

fn requirement(sub_module: AdminModule, action: Action, place: Place) -> Requirement {
    Requirement { sub_module, action, at: Some(place) }
}

fn anywhere(sub_module: AdminModule, action: Action) -> Requirement {
    Requirement { sub_module, action, at: None }
}

fn at_place<'a>(sub_module: AdminModule, action: Action, place: Place) -> Requirements<'a> {
    Requirements::Holds(vec![requirement(sub_module, action, place)])
}

fn org_wide<'a>(sub_module: AdminModule, action: Action) -> Requirements<'a> {
    at_place(sub_module, action, Place::Org)
}

fn at_stores<'a, 's>(
    sub_module: AdminModule,
    action: Action,
    stores: impl Iterator<Item = &'s StoreCode>,
) -> Requirements<'a> {
    let stores: BTreeSet<&StoreCode> = stores.collect();
    all_or_owner(
        stores
            .into_iter()
            .map(|store| requirement(sub_module, action, Place::Store(store.clone()))),
    )
}

/// Combines requirements. A command that names no objects is left to owners, so that others learn
/// nothing from it.
fn all_or_owner<'a>(all: impl Iterator<Item = Requirement>) -> Requirements<'a> {
    let all: Vec<Requirement> = all.collect();
    if all.is_empty() { Requirements::Owner } else { Requirements::Holds(all) }
}

/// Returns what a mutation needs of a user, before it is planned.
pub(crate) fn requirements<'a>(org: &'a OrgState, mutation: &'a Mutation) -> Requirements<'a> {
    match mutation {
        Mutation::Basic(command) | Mutation::Expiring { command, .. } => {
            command_requirements(org, command)
        }
        Mutation::SetUsersActive { users, active: false, .. } => {
            Requirements::Suspends(users.iter().collect())
        }
        Mutation::Apply { .. }
        | Mutation::SetUsersActive { active: true, .. }
        | Mutation::EraseUser { .. }
        | Mutation::ReadmitUser { .. }
        | Mutation::Rule { .. }
        | Mutation::Hours { .. }
        | Mutation::MayAssign { .. } => Requirements::Owner,
        Mutation::PlaceMembers { request, .. } => match request.change {
            Placement::Add(_) => Requirements::All(vec![
                Requirements::Manages(request.users.iter().collect(), None),
                Requirements::AdminAt(request.places.clone()),
            ]),
            Placement::Remove => {
                membership_requirements(org, &request.group.0, Verb::Remove, &request.users)
            }
        },
        Mutation::EndTrial { request, .. } => match &request.stores {
            Some(stores) => at_stores(AdminModule::AccessGroups, Action::Edit, stores.iter()),
            None => org_wide(AdminModule::AccessGroups, Action::Edit),
        },
        Mutation::EditCells { request, .. } => cell_requirements(request),
        Mutation::Revert { changes, .. } => undo_requirements(changes),
        Mutation::AssignGroupSets { request, .. } => {
            Requirements::AdminAt(request.sets.iter().flat_map(|set| set.places.clone()).collect())
        }
        Mutation::Widen { request, .. } => {
            let assignment = match request {
                Widening::Sets { user, .. } | Widening::Roles { user, .. } => {
                    Requirements::Manages(vec![user], None)
                }
                Widening::Members { group, users, .. } => {
                    membership_requirements(org, &group.0, Verb::Add, users)
                }
            };
            Requirements::All(vec![assignment, Requirements::AdminAt(request.places())])
        }
        Mutation::Reassign { request, .. } => reassignment_requirements(request),
        Mutation::Review { request, .. } => super::reviews::requirements(org, request),
        Mutation::Propose { .. }
        | Mutation::Compound { .. }
        | Mutation::Schedule { .. }
        | Mutation::CancelSchedule { .. } => Requirements::WhenPlanned,
        Mutation::Provision { .. }
        | Mutation::SignIn { .. }
        | Mutation::RunSchedule { .. }
        | Mutation::FailSchedule { .. }
        | Mutation::RecordReview { .. }
        | Mutation::SetAuditRetention { .. }
        | Mutation::PruneAudit { .. } => Requirements::NoUser,
    }
}

/// Returns what a scheduled mutation needs in addition to [`requirements`]. Planning checks these
/// mutations by their changes. The policy at the due time is unknown, so the author needs the
/// rights for the most that the mutation could change.
pub(crate) fn worst_case_requirements<'a>(
    org: &'a OrgState,
    mutation: &'a Mutation,
) -> Requirements<'a> {
    match mutation {
        Mutation::Compound { parts, .. } => {
            Requirements::All(parts.iter().map(|part| worst_case_requirements(org, part)).collect())
        }
        Mutation::AssignGroupSets { request, .. } => {
            let is_everywhere =
                request.verb == Verb::Set || request.sets.iter().any(|set| set.places.is_empty());
            Requirements::All(vec![
                Requirements::AdminAt(if is_everywhere { vec![Place::Org] } else { Vec::new() }),
                Requirements::Manages(all_members(org, &request.group.0), None),
            ])
        }
        Mutation::Basic(Command::AssignControls { verb, controls, .. }) => {
            if *verb != Verb::Add || controls.iter().any(|control| control.places.is_empty()) {
                return org_wide(AdminModule::UserGroups, Action::Edit);
            }
            let places = controls.iter().flat_map(|control| control.places.iter().cloned());
            all_or_owner(
                places.map(|place| requirement(AdminModule::UserGroups, Action::Edit, place)),
            )
        }
        Mutation::EditCells { request, .. }
            if request.columns.iter().any(|edit| matches!(edit.column, Column::UserGroup(_))) =>
        {
            org_wide(AdminModule::UserGroups, Action::Edit)
        }
        _other => Requirements::Holds(Vec::new()),
    }
}

/// Planning authorizes each command that it derives from the cells. This check comes first, so that
/// a conflict reveals no value to someone who may not edit the column.
fn cell_requirements(request: &EditCells) -> Requirements<'_> {
    let mut all = Vec::from_iter(request.columns.iter().map(column_requirements));
    if !request.scopes.is_empty() {
        all.push(org_wide(AdminModule::ScopesAndEntities, Action::Create));
    }
    if all.is_empty() { Requirements::Owner } else { Requirements::All(all) }
}

fn column_requirements(ColumnEdit { column, cells }: &ColumnEdit) -> Requirements<'_> {
    use Action::{Create, Edit};
    match column {
        Column::Group(_) => org_wide(AdminModule::AccessGroups, Edit),
        Column::New(BundleKind::Group, _) => org_wide(AdminModule::AccessGroups, Create),
        Column::Set(_) | Column::New(BundleKind::Set, _) => Requirements::Owner,
        Column::Control(_) => org_wide(AdminModule::AccessControls, Edit),
        Column::New(BundleKind::Control, _) => org_wide(AdminModule::AccessControls, Create),
        Column::Role(_) => org_wide(AdminModule::Roles, Edit),
        Column::New(BundleKind::Role, _) => org_wide(AdminModule::Roles, Create),
        Column::User(user) => Requirements::Manages(vec![user], None),
        // A cell assigns its control in the whole organisation.
        Column::UserGroup(_) if cells.iter().any(|cell| cell.value.is_granted()) => {
            org_wide(AdminModule::UserGroups, Edit)
        }
        Column::UserGroup(_) => Requirements::Holds(vec![anywhere(AdminModule::UserGroups, Edit)]),
        Column::Application(_) => org_wide(AdminModule::Applications, Edit),
    }
}

fn reassignment_requirements(request: &Reassignment) -> Requirements<'_> {
    match request {
        Reassignment::Move { users, from, to } => Requirements::All(vec![
            Requirements::AdminAt(vec![from.clone(), to.clone()]),
            Requirements::Manages(users.iter().collect(), None),
        ]),
        Reassignment::Copy { row, like } => Requirements::All(vec![
            Requirements::CreatesUsers(std::slice::from_ref(row)),
            Requirements::Manages(vec![like], None),
        ]),
        // Without a list of users, a transfer affects every holder, at any place.
        Reassignment::Transfer { users, .. } if users.is_empty() => Requirements::Owner,
        Reassignment::Transfer { kind, users, .. } => {
            let alternative = (*kind == Transferable::UserGroup).then_some(AdminModule::UserGroups);
            Requirements::Manages(users.iter().collect(), alternative)
        }
    }
}

fn command_requirements<'a>(org: &'a OrgState, command: &'a Command) -> Requirements<'a> {
    use Action::{Create, Delete, Edit};
    match command {
        Command::InitCluster { .. }
        | Command::RestoreCluster { .. }
        | Command::Tick { .. }
        | Command::CreateOrg { .. }
        | Command::RetireNode { .. }
        | Command::SetPlatform { .. }
        | Command::RedeemInvitation { .. } => Requirements::NoUser,
        // These are decoded into their own variants of `Mutation`, and authorized as those.
        Command::Apply { .. } | Command::Revert { .. } | Command::Propose { .. } => {
            Requirements::NoUser
        }
        Command::EditOrg { .. }
        | Command::EditSettings { .. }
        | Command::PutIssuer { .. }
        | Command::RemoveIssuer { .. } => Requirements::Owner,

        Command::PutZones { rows, .. } => {
            all_or_owner(rows.iter().map(|row| {
                put_requirement(org, AdminModule::Places, Place::Zone(row.code.clone()))
            }))
        }
        Command::PutConcepts { rows, .. } => all_or_owner(rows.iter().map(|row| {
            put_requirement(org, AdminModule::Places, Place::Concept(row.code.clone()))
        })),
        Command::PutStores { rows, .. } => {
            all_or_owner(rows.iter().map(|row| {
                put_requirement(org, AdminModule::Stores, Place::Store(row.code.clone()))
            }))
        }
        Command::PutTills { rows, .. } => {
            all_or_owner(rows.iter().map(|row| put_till_requirement(org, &row.store, &row.code)))
        }
        Command::SetStoresActive { stores, .. } => {
            at_stores(AdminModule::Stores, Edit, stores.iter())
        }
        Command::MoveTill { store, to, .. } => {
            at_stores(AdminModule::Stores, Edit, [store, to].into_iter())
        }

        Command::SetDefault { .. } => org_wide(AdminModule::AccessGroups, Edit),
        Command::CreateGroup { .. } => org_wide(AdminModule::AccessGroups, Create),
        Command::EditGroup { .. }
        | Command::DeactivateGroup { .. }
        | Command::ReactivateGroup { .. } => org_wide(AdminModule::AccessGroups, Edit),
        Command::Allocate { stores, tills, .. } => at_stores(
            AdminModule::AccessGroups,
            Edit,
            stores.iter().chain(tills.iter().map(|(store, _)| store)),
        ),
        Command::PutAllocations { rows, .. } => {
            at_stores(AdminModule::AccessGroups, Edit, rows.iter().map(|row| &row.store))
        }
        Command::BreakGlass { stores, .. } => {
            at_stores(AdminModule::AccessGroups, Edit, stores.iter())
        }

        Command::CreateResource { .. } => org_wide(AdminModule::Catalogue, Create),
        Command::PutEndpoints { mode: PutMode::Create, .. } => {
            org_wide(AdminModule::Catalogue, Create)
        }
        Command::PutEndpoints { mode: PutMode::Edit, .. } => org_wide(AdminModule::Catalogue, Edit),
        Command::PutEndpoints { mode: PutMode::Import, .. } => Requirements::Holds(vec![
            requirement(AdminModule::Catalogue, Create, Place::Org),
            requirement(AdminModule::Catalogue, Edit, Place::Org),
        ]),

        Command::CreateScope { .. } | Command::CreateEntity { .. } => {
            org_wide(AdminModule::ScopesAndEntities, Create)
        }
        Command::CreateControl { .. } => org_wide(AdminModule::AccessControls, Create),
        Command::EditControl { .. } => org_wide(AdminModule::AccessControls, Edit),
        Command::CreateUserGroup { .. } => org_wide(AdminModule::UserGroups, Create),
        Command::EditUserGroup { .. } => org_wide(AdminModule::UserGroups, Edit),
        // `change_requirements` adds the places at which the controls change.
        Command::AssignControls { .. } => {
            Requirements::Holds(vec![anywhere(AdminModule::UserGroups, Edit)])
        }
        Command::AssignMembers { group, verb, users, .. } => {
            membership_requirements(org, &group.0, *verb, users)
        }

        // An edit of a missing user would pass for a creation, and tell an admin who exists.
        Command::PutUsers { mode: PutMode::Edit, .. } => Requirements::Owner,
        Command::PutUsers { rows, .. } => Requirements::CreatesUsers(rows),
        Command::AssignSets { user, .. }
        | Command::AssignUserRoles { user, .. }
        | Command::Invite { user, .. } => Requirements::Manages(vec![user], None),
        Command::CreateSet { .. } | Command::EditSet { .. } => Requirements::Owner,

        Command::CreateRole { .. } => org_wide(AdminModule::Roles, Create),
        Command::EditRole { .. } => org_wide(AdminModule::Roles, Edit),
        Command::CreateEndpointPrivilege { .. } => org_wide(AdminModule::Roles, Create),
        Command::RegisterApplication { .. } => org_wide(AdminModule::Applications, Create),
        Command::EditApplication { .. }
        | Command::AssignRoles { .. }
        | Command::RotateKey { .. } => org_wide(AdminModule::Applications, Edit),

        Command::CreateCredential { kind, .. } => credential_requirements(kind),
        Command::RevokeCredential { id } => Requirements::Revokes(id),
        Command::Suspend { target: ObjectId::User(_, user) } => Requirements::Suspends(vec![user]),
        Command::Suspend { target } | Command::Resume { target } => suspension_requirements(target),
        Command::Remove { target, .. } => object_requirements(target, Delete),
        Command::Approve { .. } | Command::Decline { .. } | Command::Withdraw { .. } => {
            Requirements::WhenPlanned
        }
    }
}

/// Returns what a row about a place needs: Edit at an existing place, and Create anywhere for a new
/// one. `change_requirements` also checks the places that the object leaves or enters.
fn put_requirement(org: &OrgState, sub_module: AdminModule, place: Place) -> Requirement {
    if place.is_known(org) {
        requirement(sub_module, Action::Edit, place)
    } else {
        anywhere(sub_module, Action::Create)
    }
}

/// Editing or creating a till needs that right at its store.
fn put_till_requirement(org: &OrgState, store: &StoreCode, till: &TillCode) -> Requirement {
    let exists = org.tills.contains_key(&(store.clone(), till.clone()));
    let action = if exists { Action::Edit } else { Action::Create };
    requirement(AdminModule::Stores, action, Place::Store(store.clone()))
}

/// Returns what the changes of a plan need, whatever command made them. `after` and `org` are the
/// state and the organisation after the plan.
pub(crate) fn change_requirements(
    after: &State,
    org: &OrgState,
    changes: &[Delta],
) -> Vec<Requirement> {
    let mut all = BTreeSet::new();
    for change in changes {
        all.extend(placement_requirements(change));

        // A group's controls can be changed only where the actor may edit user groups (UM-4).
        if let (Some(Object::UserGroup(old)), Some(Object::UserGroup(new))) =
            (&change.before, &change.after)
        {
            let lost = places_granted_only_by(after, org, old, new);
            let gained = places_granted_only_by(after, org, new, old);
            for place in lost.into_iter().chain(gained) {
                all.insert(requirement(AdminModule::UserGroups, Action::Edit, place));
            }
        }
    }
    all.into_iter().collect()
}

/// Creating or moving a store, a zone or a concept needs that right at every parent that it leaves
/// or enters (UM-4).
fn placement_requirements(change: &Delta) -> Vec<Requirement> {
    let Some((sub_module, new_parents)) = change.after.as_ref().and_then(parent_places) else {
        return Vec::new();
    };
    let old_parents = match change.before.as_ref().and_then(parent_places) {
        Some((_, parents)) => parents,
        None => vec![None; new_parents.len()],
    };
    let is_created = change.before.is_none();

    let mut places = Vec::new();
    for (old, new) in old_parents.iter().zip(&new_parents).filter(|(old, new)| old != new) {
        places.extend(old.clone());
        // A place that leaves a tree lies directly in the org.
        places.push(new.clone().unwrap_or(Place::Org));
    }
    if is_created && new_parents.iter().all(Option::is_none) {
        places.push(Place::Org);
    }

    let action = if is_created { Action::Create } else { Action::Edit };
    places.into_iter().map(|place| requirement(sub_module, action, place)).collect()
}

/// Returns the sub-module that governs a store, a zone or a concept, and its parent in each tree. A
/// store has two: its zone and its concept.
pub(super) fn parent_places(object: &Object) -> Option<(AdminModule, Vec<Option<Place>>)> {
    match object {
        Object::Store(store) => Some((
            AdminModule::Stores,
            vec![store.zone.clone().map(Place::Zone), store.concept.clone().map(Place::Concept)],
        )),
        Object::Zone(zone) => {
            Some((AdminModule::Places, vec![zone.parent.clone().map(Place::Zone)]))
        }
        Object::Concept(concept) => {
            Some((AdminModule::Places, vec![concept.parent.clone().map(Place::Concept)]))
        }
        _elsewhere => None,
    }
}

/// Returns the places where one version of a user group has a control that the other lacks, or has
/// for less time. Controls and places that no longer exist are left out, because their removal has
/// its own requirements.
fn places_granted_only_by(
    state: &State,
    org: &OrgState,
    one: &UserGroup,
    other: &UserGroup,
) -> Vec<Place> {
    let mut places = Vec::new();
    for grant in one.controls.iter() {
        if scopes::of_control(&state.platform, org, &grant.control).is_none() {
            continue;
        }
        for place in control_places(grant) {
            if place.is_known(org) && !has_control_as_long(org, other, grant, place) {
                places.push(place.clone());
            }
        }
    }
    places
}

/// Whether a user group has the control of `grant` at a place, for the whole period of `grant`.
fn has_control_as_long(
    org: &OrgState,
    group: &UserGroup,
    grant: &ControlGrant,
    place: &Place,
) -> bool {
    group.controls.iter().any(|held| {
        held.control == grant.control
            && tighter(held.bounds, grant.bounds) == grant.bounds
            && cover(control_places(held), org, place)
    })
}

/// Returns where an access control applies. Without places, it applies in the whole org.
pub(super) fn control_places(grant: &ControlGrant) -> &[Place] {
    if grant.places.is_empty() { &[Place::Org] } else { &grant.places }
}

/// The actor must manage the named users and, if the list is replaced, the present members. A
/// command that affects nobody needs the right to edit user groups in the whole org.
fn membership_requirements<'a>(
    org: &'a OrgState,
    group: &str,
    verb: Verb,
    users: &'a [UserId],
) -> Requirements<'a> {
    let mut all: BTreeSet<&UserId> = users.iter().collect();
    if verb == Verb::Set {
        all.extend(members(org, group));
    }

    if all.is_empty() {
        return org_wide(AdminModule::UserGroups, Action::Edit);
    }
    Requirements::Manages(all.into_iter().collect(), Some(AdminModule::UserGroups))
}

/// The ordinary members of the user group with this ID or name.
fn members<'a>(org: &'a OrgState, group: &str) -> impl Iterator<Item = &'a UserId> + use<'a> {
    user_group(org, group).and_then(|id| org.group_users.get(id)).into_iter().flatten()
}

/// Like [`members`], with the placed ones.
fn all_members<'a>(org: &'a OrgState, group: &str) -> Vec<&'a UserId> {
    let placed = user_group(org, group).map(|id| org.attachments.placed_members(id));
    members(org, group).chain(placed.into_iter().flatten()).collect()
}

fn user_group<'a>(org: &'a OrgState, reference: &str) -> Option<&'a UserGroupId> {
    let by_name = || org.user_groups.get(&**org.named(USER_GROUP, reference)?);
    org.user_groups.get(reference).or_else(by_name).map(|group| &group.id)
}

fn credential_requirements<'a>(kind: &CredentialKind) -> Requirements<'a> {
    match Principal::from(kind) {
        Principal::Operator | Principal::Platform(_) => Requirements::NoUser,
        Principal::Application { .. } | Principal::Directory { .. } => {
            org_wide(AdminModule::Applications, Action::Edit)
        }
        Principal::User { .. }
        | Principal::EnforcementPoint { .. }
        | Principal::Follower { .. }
        | Principal::Invitation { .. } => Requirements::Owner,
    }
}

/// Returns what suspending or resuming an object needs. Suspending a user has its own rule.
fn suspension_requirements<'a>(target: &ObjectId) -> Requirements<'a> {
    match target {
        ObjectId::Store(_, store) | ObjectId::Till(_, store, _) => {
            at_stores(AdminModule::Stores, Action::Edit, std::iter::once(store))
        }
        ObjectId::Zone(_, code) => {
            at_place(AdminModule::Places, Action::Edit, Place::Zone(code.clone()))
        }
        ObjectId::Concept(_, code) => {
            at_place(AdminModule::Places, Action::Edit, Place::Concept(code.clone()))
        }
        ObjectId::Application(..) => org_wide(AdminModule::Applications, Action::Edit),
        ObjectId::Org(_)
        | ObjectId::User(..)
        | ObjectId::Cluster
        | ObjectId::Resource(..)
        | ObjectId::Endpoint(..)
        | ObjectId::Group(..)
        | ObjectId::Credential(_)
        | ObjectId::Retired(..)
        | ObjectId::Scope(..)
        | ObjectId::Entity(..)
        | ObjectId::Control(..)
        | ObjectId::UserGroup(..)
        | ObjectId::Set(..)
        | ObjectId::Role(..)
        | ObjectId::Override(..)
        | ObjectId::Settings(_)
        | ObjectId::Platform
        | ObjectId::Clock
        | ObjectId::Proposal(..) => Requirements::Owner,
    }
}

/// Returns what an action on an object needs: removing it, or changing it by an undo.
fn object_requirements(target: &ObjectId, action: Action) -> Requirements<'_> {
    match target {
        ObjectId::Zone(_, code) => at_place(AdminModule::Places, action, Place::Zone(code.clone())),
        ObjectId::Concept(_, code) => {
            at_place(AdminModule::Places, action, Place::Concept(code.clone()))
        }
        ObjectId::Store(_, store) | ObjectId::Till(_, store, _) => {
            at_stores(AdminModule::Stores, action, std::iter::once(store))
        }
        ObjectId::Override(_, store) => {
            at_stores(AdminModule::AccessGroups, action, std::iter::once(store))
        }
        ObjectId::Resource(..) | ObjectId::Endpoint(..) => org_wide(AdminModule::Catalogue, action),
        ObjectId::Scope(..) | ObjectId::Entity(..) => {
            org_wide(AdminModule::ScopesAndEntities, action)
        }
        ObjectId::Control(..) => org_wide(AdminModule::AccessControls, action),
        ObjectId::UserGroup(..) => org_wide(AdminModule::UserGroups, action),
        ObjectId::Role(..) => org_wide(AdminModule::Roles, action),
        ObjectId::Application(..) => org_wide(AdminModule::Applications, action),
        ObjectId::Group(..) => org_wide(AdminModule::AccessGroups, action),
        ObjectId::User(_, user) => Requirements::Manages(vec![user], None),
        ObjectId::Set(..)
        | ObjectId::Org(_)
        | ObjectId::Cluster
        | ObjectId::Credential(_)
        | ObjectId::Retired(..)
        | ObjectId::Settings(_)
        | ObjectId::Platform
        | ObjectId::Clock
        | ObjectId::Proposal(..) => Requirements::Owner,
    }
}

/// Returns what an undo needs. Temporary places count as a part of their user's assignments.
fn undo_requirements(changes: &[Delta]) -> Requirements<'_> {
    let mut temporary: BTreeMap<UserId, &Delta> = BTreeMap::new();
    for change in changes {
        if let Some(user) = change.object().and_then(temporary_places::user_of) {
            temporary.insert(user, change);
        }
    }

    let mut all = Vec::new();
    for change in changes {
        if let (Some(Object::User(old)), Some(Object::User(new))) = (&change.before, &change.after)
            && let Some(places) = temporary.get(&new.id)
            && differs_only_in_assignments(
                &without_temporary(old, places.before.as_ref()),
                &without_temporary(new, places.after.as_ref()),
            )
        {
            all.push(assignment_requirements(old, new));
        } else {
            all.push(undo_change_requirements(change));
        }
    }
    Requirements::All(all)
}

/// Returns what a change of only a user's assignments needs.
fn assignment_requirements<'a>(before: &User, after: &'a User) -> Requirements<'a> {
    let had = before.more();
    let has = after.more();
    let only_groups = (&had.sets, &had.roles) == (&has.sets, &has.roles);
    Requirements::Manages(vec![&after.id], only_groups.then_some(AdminModule::UserGroups))
}

/// Returns what one change of an undo needs: the same as the command that would make it.
fn undo_change_requirements(change: &Delta) -> Requirements<'_> {
    let Some(id) = change.id() else { return Requirements::Owner };
    let action = match (&change.before, &change.after) {
        (None, _) => Action::Create,
        (Some(_), Some(_)) => Action::Edit,
        (Some(_), None) => Action::Delete,
    };

    match (&change.before, &change.after) {
        (Some(Object::Store(before)), Some(Object::Store(after)))
            if !before.has_same_groups(after) =>
        {
            allocation_requirements(before, after)
        }
        // Apart from its name and its suspension, an org has only its default group and its trial.
        (Some(Object::Org(before)), Some(Object::Org(after)))
            if (&before.name, before.active) == (&after.name, after.active) =>
        {
            org_wide(AdminModule::AccessGroups, Action::Edit)
        }
        (Some(Object::User(before)), Some(Object::User(after)))
            if differs_only_in_assignments(before, after) =>
        {
            assignment_requirements(before, after)
        }
        (Some(Object::User(before)), Some(Object::User(after))) if is_move(before, after) => {
            move_requirements(before, after)
        }
        // `change_requirements` adds the places at which the controls change.
        (Some(Object::UserGroup(before)), Some(Object::UserGroup(after)))
            if (&before.name, &before.description) == (&after.name, &after.description) =>
        {
            Requirements::Holds(vec![anywhere(AdminModule::UserGroups, Action::Edit)])
        }
        (Some(Object::Override(break_glass)), None) => {
            at_stores(AdminModule::AccessGroups, Action::Edit, std::iter::once(&break_glass.store))
        }
        (Some(Object::User(user)), None) => Requirements::Manages(vec![&user.id], None),
        (_, Some(Object::User(_) | Object::Set(_)))
        | (Some(Object::User(_) | Object::Set(_)), _) => Requirements::Owner,
        // The record of a retired id is created and removed together with its object.
        (_, Some(Object::Tombstone(_))) | (Some(Object::Tombstone(_)), _) => {
            Requirements::Holds(Vec::new())
        }
        (_, Some(Object::Attachment(it))) | (Some(Object::Attachment(it)), None) => {
            undo_attachment_requirements(it)
        }
        // Planning refuses to undo these.
        _ if matches!(change.object(), Some(Object::Record(_) | Object::Erasure(_))) => {
            Requirements::Holds(Vec::new())
        }
        (_, Some(_)) | (Some(_), None) => undo_object_requirements(&id, action),
        (None, None) => Requirements::Owner,
    }
}

/// Changing a store's allocation needs the right to edit access groups there. The right to edit the
/// store is needed only if its other fields change too.
fn allocation_requirements<'a>(before: &Store, after: &Store) -> Requirements<'a> {
    let edit = |sub_module| at_stores(sub_module, Action::Edit, std::iter::once(&after.code));

    let mut all = vec![edit(AdminModule::AccessGroups)];
    if !differs_only_in_allocation(before, after) {
        all.push(edit(AdminModule::Stores));
    }
    Requirements::All(all)
}

/// Moving a user needs an admin who manages them, and whose own places cover both ends (UM-39).
fn move_requirements<'a>(before: &User, after: &'a User) -> Requirements<'a> {
    let [had, has] = [before, after].map(|user| BTreeSet::from_iter(&user.more().places));
    let ends = had.symmetric_difference(&has).map(|place| (*place).clone());

    let manages = Requirements::Manages(vec![&after.id], None);
    Requirements::All(vec![manages, Requirements::AdminAt(ends.collect())])
}

/// `attachments::check` also authorizes the change of any attachment, once it is planned.
fn undo_attachment_requirements(attachment: &Attachment) -> Requirements<'_> {
    match (attachment.value.kind(), &attachment.target) {
        // A conflict in the undo would confirm a guess about one exclusion or module.
        (_, ObjectId::Org(_)) => Requirements::Owner,
        (AttachmentKind::MayAssign | AttachmentKind::Limits, _) => Requirements::Owner,
        (AttachmentKind::PlacedMemberships, ObjectId::User(_, user)) => {
            Requirements::Manages(vec![user], Some(AdminModule::UserGroups))
        }
        _other => Requirements::Holds(Vec::new()),
    }
}

/// Undoing a change of any other object needs the permission for that kind of object. Objects that
/// no permission governs are reserved for owners.
fn undo_object_requirements<'a>(id: &ObjectId, action: Action) -> Requirements<'a> {
    match object_requirements(id, action) {
        Requirements::Holds(all) => Requirements::Holds(all),
        Requirements::NoUser
        | Requirements::Owner
        | Requirements::WhenPlanned
        | Requirements::Manages(..)
        | Requirements::Suspends(_)
        | Requirements::AdminAt(_)
        | Requirements::CreatesUsers(_)
        | Requirements::Revokes(_)
        | Requirements::All(_) => Requirements::Owner,
    }
}

fn differs_only_in_allocation(before: &Store, after: &Store) -> bool {
    let without_allocation = |store: &Store| Store {
        group: None,
        observe: false,
        trial: None,
        meta: Meta::default(),
        ..store.clone()
    };
    without_allocation(before) == without_allocation(after)
}

/// Returns whether two versions of a user differ only by assignments. An admin may change nothing
/// else (UM-3).
fn differs_only_in_assignments(before: &User, after: &User) -> bool {
    let without_assignments = |user: &User| {
        let mut more = user.more().clone();
        more.groups.clear();
        more.sets.clear();
        more.roles.clear();
        (user.name.clone(), user.user_type, user.active, more)
    };
    without_assignments(before) == without_assignments(after)
}

/// Returns whether two versions of a user differ as by a move or its undo: in their assignments,
/// and in at most one place on each side (UM-39).
fn is_move(before: &User, after: &User) -> bool {
    let [had, has] = [before, after].map(|user| BTreeSet::from_iter(&user.more().places));
    let mut unmoved = after.more().clone();
    unmoved.places.clone_from(&before.more().places);

    !has.is_empty()
        && had.difference(&has).count() <= 1
        && has.difference(&had).count() <= 1
        && differs_only_in_assignments(before, &after.with_more(unmoved))
}
