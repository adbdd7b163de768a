//! The properties of the variants of `Command`. Their names, organisations, approval and nesting
//! are rules of cluster version 1, and must not change.

use super::Edit::{Additive, Exact, Replacing};
use super::Urgency::{Growth, Ordinary, Urgent};
use super::{Approval, Edit, EntryKind, Nesting, Operation, Sender, Urgency};
use crate::command::{Command, PutMode, Verb};
use crate::ids::{ObjectId, OrgCode};

pub(crate) fn operation(command: &Command) -> Operation<'_> {
    match command {
        Command::InitCluster { .. } => direct("cluster init", None, Ordinary).by(Sender::Cluster),
        Command::RestoreCluster { .. } => {
            direct("cluster restore", None, Ordinary).by(Sender::Cluster)
        }
        Command::Tick { .. } => direct("tick", None, Ordinary).by(Sender::Cluster),
        Command::RetireNode { .. } => direct("cluster remove", None, Urgent),
        Command::SetPlatform { .. } => direct(EntryKind::CatalogueApply.name(), None, Growth),
        // The organisation has nobody yet who could approve it.
        Command::CreateOrg { org, .. } => direct("org create", org, Growth),
        Command::EditOrg { org, .. } => change("org edit", org, Ordinary, Exact),
        Command::EditSettings { org, .. } => change("org settings", org, Ordinary, Additive),
        Command::PutIssuer { org, .. } => change("issuer set", org, Growth, Replacing),
        Command::RemoveIssuer { org, .. } => emergency("issuer remove", org),

        Command::Suspend { target } => set_active(target.org(), false),
        Command::Resume { target } => set_active(target.org(), true),
        Command::Remove { target, .. } => change(removal(target), target.org(), Urgent, Exact),
        Command::Apply { org, .. } => apply(org),
        Command::Revert { changes, .. } => revert(changes.iter().find_map(|change| change.org())),
        Command::Propose { org, .. } => propose(org),
        // The size of the proposed command was checked when it was proposed.
        Command::Approve { org, .. } => direct(EntryKind::Approve.name(), org, Ordinary),
        Command::Decline { org, .. } => direct(EntryKind::Decline.name(), org, Ordinary),
        Command::Withdraw { org, .. } => direct(EntryKind::Withdraw.name(), org, Ordinary),

        Command::PutZones { org, mode, .. } => {
            put(["zone create", "zone edit", "import zones"], org, *mode)
        }
        Command::PutConcepts { org, mode, .. } => {
            put(["concept create", "concept edit", "import concepts"], org, *mode)
        }
        Command::PutStores { org, mode, .. } => {
            put(["store create", "store edit", "import stores"], org, *mode)
        }
        Command::PutTills { org, mode, .. } => {
            put(["till create", "till edit", "import tills"], org, *mode)
        }
        Command::PutEndpoints { org, mode, .. } => {
            put(["endpoint create", "endpoint edit", "import endpoints"], org, *mode)
        }
        Command::PutUsers { org, mode, .. } => {
            put(["user create", "user edit", "import users"], org, *mode)
        }
        Command::SetStoresActive { org, active: false, .. } => emergency("suspend stores", org),
        Command::SetStoresActive { org, .. } => change("resume stores", org, Ordinary, Additive),
        Command::MoveTill { org, .. } => change("till move", org, Ordinary, Exact),

        Command::CreateResource { org, .. } => change("resource create", org, Growth, Exact),
        Command::CreateGroup { org, .. } => change("access-group create", org, Growth, Exact),
        Command::EditGroup { org, cells, widen, .. } => {
            let edit = replacing_if(!cells.is_empty() || !widen.is_empty());
            change("access-group edit", org, Ordinary, edit)
        }
        Command::DeactivateGroup { org, .. } => {
            change("access-group deactivate", org, Urgent, Exact)
        }
        Command::ReactivateGroup { org, .. } => {
            change("access-group reactivate", org, Ordinary, Exact)
        }
        Command::SetDefault { org, .. } => change("default", org, Ordinary, Replacing),
        Command::Allocate { org, .. } => change("allocate", org, Ordinary, Replacing),
        Command::PutAllocations { org, .. } => {
            change("import allocations", org, Ordinary, Replacing)
        }
        // It needs a reason, is prominent in the audit log, and ends by itself.
        Command::BreakGlass { org, .. } => emergency("break-glass", org),

        Command::CreateScope { org, .. } => change("scope create", org, Growth, Exact),
        Command::CreateEntity { org, .. } => change("entity create", org, Growth, Exact),
        Command::CreateControl { org, .. } => change("access-control create", org, Growth, Exact),
        Command::EditControl { org, verb, .. } => {
            change("access-control edit", org, Ordinary, *verb)
        }
        Command::CreateUserGroup { org, .. } => change("user-group create", org, Growth, Exact),
        Command::EditUserGroup { org, .. } => change("user-group edit", org, Ordinary, Additive),
        Command::AssignControls { org, verb, .. } => {
            change("user-group controls", org, of_assignment(*verb, Ordinary), *verb)
        }
        Command::AssignMembers { org, verb, .. } => {
            change("user-group members", org, of_assignment(*verb, Ordinary), *verb)
        }
        Command::CreateSet { org, .. } => change("permission-set create", org, Growth, Exact),
        Command::EditSet { org, grants, .. } => {
            change("permission-set edit", org, Ordinary, replacing_if(!grants.is_empty()))
        }
        Command::AssignSets { org, verb, .. } => {
            change("user sets", org, of_assignment(*verb, Ordinary), *verb)
        }
        Command::AssignUserRoles { org, verb, .. } => {
            change("user roles", org, of_assignment(*verb, Ordinary), *verb)
        }

        Command::CreateRole { org, .. } => change("role create", org, Growth, Exact),
        Command::EditRole { org, verb, .. } => change("role edit", org, Ordinary, *verb),
        Command::CreateEndpointPrivilege { org, .. } => {
            change("endpoint-privilege create", org, Ordinary, Exact)
        }
        Command::RegisterApplication { org, .. } => {
            change("application register", org, Growth, Exact)
        }
        Command::EditApplication { org, scopes, group, .. } => {
            let edit = replacing_if(scopes.is_some() || !group.is_keep());
            change("application edit", org, Ordinary, edit)
        }
        Command::AssignRoles { org, verb, .. } => {
            change("application roles", org, of_assignment(*verb, Ordinary), *verb)
        }
        Command::RotateKey { org, .. } => change("application rotate-key", org, Growth, Exact),

        Command::CreateCredential { kind, .. } => {
            change("credential create", kind.org(), Growth, Exact)
        }
        Command::RevokeCredential { .. } => direct("credential revoke", None, Urgent),
        Command::Invite { org, .. } => change("user invite", org, Growth, Exact),
        // The invitation was approved, if that was required.
        Command::RedeemInvitation { .. } => {
            direct(EntryKind::Login.name(), None, Ordinary).by(Sender::Invitee)
        }
    }
}

pub(super) fn apply(org: &OrgCode) -> Operation<'_> {
    change("apply", org, Growth, Exact)
}

/// An undo needs its own entry, because the audit log would not record what it undid.
pub(super) fn revert(org: Option<&OrgCode>) -> Operation<'_> {
    Operation { nesting: Nesting::Proposal, ..change("undo", org, Ordinary, Exact) }
}

pub(super) fn propose(org: &OrgCode) -> Operation<'_> {
    direct(EntryKind::Propose.name(), org, Growth)
}

/// Blocking access is urgent, but restoring it is not.
pub(super) fn set_active(org: Option<&OrgCode>, active: bool) -> Operation<'_> {
    if active { change("resume", org, Ordinary, Exact) } else { emergency("suspend", org) }
}

/// An ordinary change of an organisation's policy.
fn change<'a>(
    name: &'static str,
    org: impl Into<Option<&'a OrgCode>>,
    urgency: Urgency,
    edit: impl Into<Edit>,
) -> Operation<'a> {
    Operation {
        name,
        org: org.into(),
        sender: Sender::Administrator,
        urgency,
        approval: Approval::Required,
        nesting: Nesting::Compound,
        edit: edit.into(),
    }
}

/// A change that cannot wait for an approval, although it can be proposed.
fn emergency<'a>(name: &'static str, org: impl Into<Option<&'a OrgCode>>) -> Operation<'a> {
    Operation { approval: Approval::Exempt, ..change(name, org, Urgent, Exact) }
}

/// A command that is always submitted on its own.
fn direct<'a>(
    name: &'static str,
    org: impl Into<Option<&'a OrgCode>>,
    urgency: Urgency,
) -> Operation<'a> {
    let (approval, nesting) = (Approval::Exempt, Nesting::Nothing);
    Operation { approval, nesting, ..change(name, org, urgency, Exact) }
}

fn put<'a>(names: [&'static str; 3], org: &'a OrgCode, mode: PutMode) -> Operation<'a> {
    let [create, edit, import] = names;
    match mode {
        PutMode::Create => change(create, org, Growth, Exact),
        PutMode::Edit => change(edit, org, Ordinary, Replacing),
        PutMode::Import => change(import, org, Growth, Replacing),
    }
}

/// Removing an assignment is a revocation.
pub(super) fn of_assignment(verb: Verb, otherwise: Urgency) -> Urgency {
    if verb == Verb::Remove { Urgent } else { otherwise }
}

fn replacing_if(replaces: bool) -> Edit {
    if replaces { Replacing } else { Additive }
}

fn removal(target: &ObjectId) -> &'static str {
    match target {
        ObjectId::Zone(..) => "zone remove",
        ObjectId::Concept(..) => "concept remove",
        ObjectId::Store(..) => "store remove",
        ObjectId::Till(..) => "till remove",
        ObjectId::Resource(..) => "resource remove",
        ObjectId::Endpoint(..) => "endpoint remove",
        ObjectId::Scope(..) => "scope remove",
        ObjectId::Entity(..) => "entity remove",
        ObjectId::Control(..) => "access-control remove",
        ObjectId::UserGroup(..) => "user-group remove",
        ObjectId::Set(..) => "permission-set remove",
        ObjectId::Role(..) => "role remove",
        ObjectId::Application(..) => "application remove",
        ObjectId::User(..) => "user remove",
        _other => "remove",
    }
}

impl Operation<'_> {
    fn by(self, sender: Sender) -> Self {
        Self { sender, ..self }
    }
}
