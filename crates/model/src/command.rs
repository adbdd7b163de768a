//! The commands in which every change travels and is stored. A new kind of change is a variant of
//! [`Mutation`](super::mutation::Mutation), which the codec wraps in one of these.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::access::{Class, Grant};
use crate::ids::*;
use crate::issuer::Issuer;
use crate::name::Name;
use crate::object::{ApplicationType, Audience, CredentialKind, Delta, Secret};
use crate::permission::{ModuleGrant, Permission};
use crate::place::Bounds;
use crate::platform::Platform;
pub use parts::*;

mod parts;

/// The author of the changes that [`Actor::System`] makes.
pub const CLUSTER_LABEL: &str = "the cluster";

/// Who sends a command. What the actor may do isn't stored here: `plan` reads it from the state
/// when the command is applied.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Actor {
    /// The cluster itself: its first entry.
    System,
    /// The holder of this credential.
    Credential(CredentialId),
}

/// A command with everything that planning reads besides the state. Time and ids are fields, so
/// that every replica plans the same changes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Envelope {
    /// Chosen by the client; a retry with the same id applies once.
    pub request_id: RequestId,
    /// Who asks.
    pub actor: Actor,
    /// The leader's clock when it proposed.
    pub proposed_at: Tick,
    /// The objects that the client had read, each with the revision that changed it last. Checked
    /// when the command is applied.
    #[serde(default)]
    pub reads: Vec<(ObjectId, Revision)>,
    /// Why the command is sent, in the actor's words.
    #[serde(default)]
    pub reason: Option<Arc<str>>,
    /// The import that this is a batch of.
    #[serde(default)]
    pub job: Option<RequestId>,
    /// The command itself.
    pub command: Command,
}

/// Hashes of a client's idempotency key, and of the request that it was sent with.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Idempotency {
    pub key: u128,
    pub request: u128,
}

impl Idempotency {
    /// `request` is whatever must be the same when the client repeats the key.
    pub fn new(key: &[u8], request: &[u8]) -> Self {
        let hash = |bytes: &[u8]| {
            Sha256::digest(bytes).iter().take(16).fold(0, |all, byte| all << 8 | u128::from(*byte))
        };
        Self { key: hash(key), request: hash(request) }
    }
}

/// A change as a client sends it. Changes without a variant here are encoded in an `Apply`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// The first entry of the log, by the cluster itself.
    InitCluster {
        /// The cluster's id.
        cluster: Arc<str>,
        /// SHA-256 of the first operator's certificate.
        operator: Secret,
    },
    /// A new org with its first owner (UM-6) and the built-in groups (AG-10).
    CreateOrg {
        org: OrgCode,
        name: Name,
        /// Its first owner.
        owner: UserId,
        /// The owner's name.
        owner_name: Name,
    },
    /// Renames an org.
    EditOrg {
        org: OrgCode,
        /// Its new name.
        name: Name,
    },
    /// Sets or clears what stores without an explicit group inherit (AG-19 to AG-22).
    SetDefault {
        org: OrgCode,
        /// The new default; `None` clears it.
        group: Option<GroupRef>,
        /// Puts the group on trial instead (AG-33).
        #[serde(default)]
        observe: bool,
    },
    /// Clears the active flag of an org, a store, a till or a user.
    Suspend { target: ObjectId },
    /// Sets the active flag again.
    Resume { target: ObjectId },
    /// Creates, edits or imports zones.
    PutZones {
        org: OrgCode,
        /// Whether the rows must be new, must exist, or may be either.
        mode: PutMode,
        rows: Vec<ZoneRow>,
    },
    /// Creates, edits or imports concepts.
    PutConcepts {
        org: OrgCode,
        /// Whether the rows must be new, must exist, or may be either.
        mode: PutMode,
        rows: Vec<ConceptRow>,
    },
    /// Creates, edits or imports stores.
    PutStores {
        org: OrgCode,
        /// Whether the rows must be new, must exist, or may be either.
        mode: PutMode,
        rows: Vec<StoreRow>,
    },
    /// Creates, edits or imports tills.
    PutTills {
        org: OrgCode,
        /// Whether the rows must be new, must exist, or may be either.
        mode: PutMode,
        rows: Vec<TillRow>,
    },
    CreateResource {
        org: OrgCode,
        /// Its name, which is its id.
        id: ResourceId,
        description: Arc<str>,
    },
    /// Creates, edits or imports endpoints.
    PutEndpoints {
        org: OrgCode,
        /// Whether the rows must be new, must exist, or may be either.
        mode: PutMode,
        rows: Vec<EndpointRow>,
    },
    /// Suspends or resumes several stores, as a batch.
    SetStoresActive {
        org: OrgCode,
        stores: Vec<StoreCode>,
        /// False suspends.
        active: bool,
    },
    /// Moves a till to another store (AG-25).
    MoveTill {
        org: OrgCode,
        /// The store that has the till now.
        store: StoreCode,
        till: TillCode,
        /// The store that gets the till.
        to: StoreCode,
    },
    /// Removes a zone, a concept, a store, a till, a resource or an endpoint that nothing else
    /// refers to.
    Remove {
        target: ObjectId,
        /// Removes a store together with its tills (AG-37).
        #[serde(default)]
        force: bool,
    },
    /// A new custom group (AG-9).
    CreateGroup {
        org: OrgCode,
        /// Its name; the id is made from it.
        name: Name,
        description: Arc<str>,
        /// Its cells.
        grants: Vec<Grant>,
    },
    /// Edits a custom group (AG-14).
    EditGroup {
        org: OrgCode,
        group: GroupRef,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// A new description.
        #[serde(default)]
        description: Option<Arc<str>>,
        /// Cells to set. A cell without levels is removed; a cell without a narrowing keeps the one
        /// it has.
        #[serde(default)]
        cells: Vec<Grant>,
        /// Cells whose narrowing is removed, so that they cover all endpoints again (AG-6).
        #[serde(default)]
        widen: Vec<(ResourceId, Class)>,
    },
    /// Deactivates a group, so that it can't be allocated any more (AG-27).
    DeactivateGroup { org: OrgCode, group: GroupRef },
    /// Reactivates a group, so that it can be allocated again (AG-29).
    ReactivateGroup { org: OrgCode, group: GroupRef },
    /// Allocates a group to stores, or makes them inherit again (AG-16, AG-17).
    Allocate {
        org: OrgCode,
        stores: Vec<StoreCode>,
        /// Always refused if not empty: a till can't have a group of its own (AG-24).
        #[serde(default)]
        tills: Vec<(StoreCode, TillCode)>,
        /// The group; `None` removes the allocation.
        group: Option<GroupRef>,
        /// Puts the group on trial instead (AG-33).
        #[serde(default)]
        observe: bool,
    },
    /// Allocations by rows, each with a group of its own (AG-40).
    PutAllocations { org: OrgCode, rows: Vec<AllocationRow> },
    /// A new credential. The client made the secret; only its hash is here.
    CreateCredential {
        id: CredentialId,
        label: Name,
        /// Who authenticates with it.
        kind: CredentialKind,
        /// How it is proved.
        secret: Secret,
    },
    /// Revokes a credential, for good.
    RevokeCredential { id: CredentialId },
    /// Undoes an entry of the audit log. The node that takes the command reads the entry and
    /// inverts its changes.
    Revert {
        /// Revision of the entry.
        of: Revision,
        /// The inverted changes of the entry, the last one first.
        changes: Vec<Delta>,
    },
    /// Applies a policy file: the differences between the file and the state (see `document`).
    Apply {
        org: OrgCode,
        /// The differences, ordered so that an object comes before those that refer to it.
        changes: Vec<Delta>,
    },
    /// Retires the id of a node that is being removed from the cluster, so that it is never used
    /// again.
    RetireNode {
        /// The id.
        node: u64,
    },
    /// Continues the cluster from a backup, or from a single surviving node. No client or node
    /// sends this command: it is written into the log of a stopped node.
    RestoreCluster {
        /// The cluster's new incarnation; at least the next one.
        incarnation: u64,
        /// Ids that no node may have any more.
        retired_nodes: Vec<u64>,
        /// SHA-256 of the certificate of an additional operator, who may be unknown to the restored
        /// state.
        operator: Option<Secret>,
    },
    /// Defines a scope of the org (AC-11).
    CreateScope {
        org: OrgCode,
        /// Its name, which is its id.
        id: ScopeId,
        description: Arc<str>,
        /// Whether the scope covers only instances that are its holder's own (AC-16).
        #[serde(default)]
        own: bool,
    },
    /// A custom entity with its four scopes (AC-13).
    CreateEntity { org: OrgCode, id: EntityId, name: Name },
    /// A new custom access control (AC-1).
    CreateControl {
        org: OrgCode,
        /// Its name; the id is made from it.
        name: Name,
        description: Arc<str>,
        /// Limits the control to groups of this audience (AC-5).
        #[serde(default)]
        audience: Option<Audience>,
        scopes: Vec<ScopeId>,
    },
    /// Edits a custom access control.
    EditControl {
        org: OrgCode,
        control: Reference,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// A new description.
        #[serde(default)]
        description: Option<Arc<str>>,
        /// Whether the scopes are set, added or removed.
        verb: Verb,
        #[serde(default)]
        scopes: Vec<ScopeId>,
        /// Refused if it differs from the control's audience, which never changes (AC-5).
        #[serde(default)]
        audience: Option<Audience>,
    },
    /// A new user group.
    CreateUserGroup {
        org: OrgCode,
        /// Its name; the id is made from it.
        name: Name,
        description: Arc<str>,
        #[serde(default)]
        audience: Audience,
    },
    EditUserGroup {
        org: OrgCode,
        group: Reference,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// A new description.
        #[serde(default)]
        description: Option<Arc<str>>,
    },
    /// Access controls of a user group (AC-2, AC-7).
    AssignControls {
        org: OrgCode,
        group: Reference,
        /// Whether the controls are set, added or removed.
        verb: Verb,
        controls: Vec<Assign>,
        /// Always refused if not empty: a user can't have a control directly (AC-2).
        #[serde(default)]
        users: Vec<UserId>,
    },
    /// Members of a user group (AC-21).
    AssignMembers {
        org: OrgCode,
        group: Reference,
        /// Whether the members are set, added or removed.
        verb: Verb,
        users: Vec<UserId>,
        /// The time for which added users are members.
        #[serde(default)]
        bounds: Bounds,
        /// Always refused if not empty: an application can't be a member (AC-6).
        #[serde(default)]
        applications: Vec<ApplicationId>,
    },
    /// Creates, edits or imports users (UM-18).
    PutUsers {
        org: OrgCode,
        /// What is expected to be there.
        mode: PutMode,
        rows: Vec<UserRow>,
    },
    /// A new custom permission set (UM-14).
    CreateSet {
        org: OrgCode,
        /// Its name; the id is made from it.
        name: Name,
        description: Arc<str>,
        grants: Vec<ModuleGrant>,
        /// A set to copy. Grants that the catalogue doesn't offer are left out, and listed in a
        /// warning.
        #[serde(default)]
        clone_of: Option<Reference>,
    },
    /// Edits a custom permission set.
    EditSet {
        org: OrgCode,
        set: Reference,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// A new description.
        #[serde(default)]
        description: Option<Arc<str>>,
        /// Sub-modules to set; one without actions is taken away.
        #[serde(default)]
        grants: Vec<ModuleGrant>,
    },
    /// Permission sets of a user, at places (UM-8, UM-9).
    AssignSets {
        org: OrgCode,
        user: UserId,
        /// Whether the permission sets are set, added or removed.
        verb: Verb,
        /// The permission sets. `Remove` without places removes a set from all places.
        sets: Vec<Assign>,
        /// Always refused if not empty: a user can't have a permission directly (UM-7).
        #[serde(default)]
        permissions: Vec<Permission>,
    },
    /// Internal roles of a user (APP-5).
    AssignUserRoles {
        org: OrgCode,
        user: UserId,
        /// Whether the roles are set, added or removed.
        verb: Verb,
        roles: Vec<Assign>,
    },
    /// A new custom role (APP-10).
    CreateRole {
        org: OrgCode,
        id: RoleId,
        name: Name,
        description: Arc<str>,
        rights: Vec<PrivilegeId>,
    },
    /// Edits a custom role.
    EditRole {
        org: OrgCode,
        role: Reference,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// A new description.
        #[serde(default)]
        description: Option<Arc<str>>,
        /// Whether the rights are set, added or removed.
        verb: Verb,
        #[serde(default)]
        rights: Vec<PrivilegeId>,
    },
    /// Always refused: endpoint privileges are predefined (APP-6).
    CreateEndpointPrivilege { org: OrgCode, id: PrivilegeId },
    /// Registers an application (APP-1, APP-12).
    RegisterApplication {
        org: OrgCode,
        /// Its internal id.
        id: ApplicationId,
        name: Name,
        /// Application or extension.
        kind: ApplicationType,
        /// Its roles. `None` gives it the default roles; an empty list gives it none (APP-16).
        #[serde(default)]
        roles: Option<Vec<Assign>>,
        /// Scopes of its credential (AC-6).
        #[serde(default)]
        scopes: Vec<ScopeId>,
        /// An access group of its own (AG-36).
        #[serde(default)]
        group: Option<GroupRef>,
        /// Where the application came from.
        #[serde(default)]
        source: Option<Arc<str>>,
        /// Whether the application belongs to a third party.
        #[serde(default)]
        external: bool,
        /// Its first key.
        #[serde(default)]
        key: Option<NewKey>,
    },
    /// Edits an application; its type never changes (APP-4).
    EditApplication {
        org: OrgCode,
        application: ApplicationId,
        /// A new name.
        #[serde(default)]
        name: Option<Name>,
        /// Its access group (AG-36).
        #[serde(default)]
        group: Field<GroupRef>,
        /// Its scopes, all of them.
        #[serde(default)]
        scopes: Option<Vec<ScopeId>>,
        /// Where the application came from.
        #[serde(default)]
        source: Field<Arc<str>>,
        /// Whether the application belongs to a third party.
        #[serde(default)]
        external: Option<bool>,
    },
    /// Roles of an application (APP-14 to APP-16).
    AssignRoles {
        org: OrgCode,
        application: ApplicationId,
        /// Whether the roles are set, added or removed.
        verb: Verb,
        roles: Vec<Assign>,
    },
    /// A new key for an application; the older ones are revoked, or end after an overlap (APP-19).
    RotateKey {
        org: OrgCode,
        application: ApplicationId,
        key: NewKey,
        /// Milliseconds for which the older keys stay valid; `None` revokes them at once.
        #[serde(default)]
        overlap_ms: Option<u64>,
    },
    /// Changes the settings of an org.
    EditSettings {
        org: OrgCode,
        /// Whom users can ask for access (UM-23).
        #[serde(default)]
        contact: Field<Arc<str>>,
        /// Applications registered without roles get none (APP-13).
        #[serde(default)]
        least_privilege_registration: Option<bool>,
        /// A change takes effect when a second person approves it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        approval_required: Option<bool>,
    },
    /// Allocates a group to stores for a limited time, with a reason. The previous allocation comes
    /// back by itself.
    BreakGlass {
        org: OrgCode,
        stores: Vec<StoreCode>,
        group: GroupRef,
        /// Milliseconds of replicated time, at most a week.
        lasts_ms: u64,
    },
    /// Creates a one-time code with which a user gets a credential (UM-23).
    Invite {
        org: OrgCode,
        user: UserId,
        /// The id of the invitation.
        id: CredentialId,
        /// The hash of the code.
        secret: Secret,
        /// Milliseconds of replicated time that it lasts.
        lasts_ms: u64,
    },
    /// Exchanges a one-time code for a credential of its user. The actor is the code's credential;
    /// it works once.
    RedeemInvitation {
        /// The credential's id.
        id: CredentialId,
        label: Name,
        /// How it is proved.
        secret: Secret,
    },
    /// Replaces the platform's catalogue (UM-10).
    SetPlatform {
        /// The new catalogue. Its version must be the present version plus one.
        platform: Box<Platform>,
    },
    /// Advances replicated time. The cluster sends it when the time limit of an object begins or
    /// ends.
    Tick {
        /// The new time.
        to: Tick,
    },
    /// Proposes a command for a second person to approve. The proposal's id is that of the request.
    Propose {
        org: OrgCode,
        /// The proposed command, which must be about this org.
        command: Box<Command>,
        /// Milliseconds of replicated time that it waits; none is a week.
        #[serde(default)]
        lasts_ms: Option<u64>,
    },
    /// Approves another person's proposal, and so executes its command.
    Approve { org: OrgCode, proposal: RequestId },
    /// Declines another person's proposal, with a reason.
    Decline { org: OrgCode, proposal: RequestId },
    /// Withdraws one's own proposal.
    Withdraw { org: OrgCode, proposal: RequestId },
    /// Adds an issuer whose tokens the org trusts, or replaces one.
    PutIssuer {
        org: OrgCode,
        /// The complete issuer. It replaces the issuer with the same id.
        issuer: Issuer,
    },
    /// Removes an issuer: its tokens are no longer trusted.
    RemoveIssuer { org: OrgCode, issuer: IssuerId },
}
