//! The state: one immutable, cheaply cloned value. A snapshot is a clone; a preview is a clone with
//! changes.
//!
//! Invariants. `put` and `remove` are the only functions that change objects, and keep these:
//! - Everything in an org besides its objects (names, members, counts) is derived from the objects
//!   alone.
//! - Applying a change twice, or applying changes again in their order after a crash, gives the
//!   same state.
//! - Nothing here can fail. Whatever could be wrong was rejected by `plan`.

use std::sync::Arc;

use imbl::ordmap::DiffItem;
use imbl::{OrdMap, OrdSet};

use crate::audit_retention::AuditRetention;
use crate::codec::IdKind;
use crate::condition::Date;
use crate::directory::Directory;
use crate::effects::EntryId;
use crate::follower::Extent;
use crate::former_user::IdentifierHash;
use crate::hours::Hours;
use crate::ids::*;
use crate::issuer::{Issuer, IssuerOptions, SignIn, TokenSubject};
use crate::object::*;
use crate::outcome::Recorded;
use crate::place::Place;
use crate::schedule::ScheduleId;
use crate::version::ClusterVersion;
pub use attachments::external_id_of;
pub use attachments::{Attachments, Linked};
pub use authors::Person;
pub use names::*;
pub use put::bounds_of;
pub use records::Records;

mod attachments;
mod authors;
mod credentials;
mod future_grants;
mod memberships;
mod names;
mod places;
mod put;
mod records;
mod requests;
mod rules;

pub use rules::{Rules, RulesById};

/// The whole policy at one revision, and the data that replication needs.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// The number of changes so far.
    pub revision: Revision,
    /// Replicated time.
    pub tick: Tick,
    /// Limits what may be stored.
    pub cluster_version: ClusterVersion,
    /// The last log entry whose effects were applied. `None` at cluster version 1.
    pub last_entry: Option<EntryId>,
    /// The cluster's record; none before its first entry.
    pub cluster: Option<Arc<Cluster>>,
    /// Orgs. A node of the map is copied with each change, so it only refers to them.
    pub orgs: OrdMap<OrgCode, Arc<OrgState>>,
    /// Credentials, revoked ones too.
    pub credentials: OrdMap<CredentialId, Arc<Credential>>,
    /// Derived: credentials by secret, those that aren't revoked first. Read by
    /// [`State::credential_with`].
    pub by_secret: OrdSet<(Secret, bool, Arc<str>)>,
    /// Derived: credentials by holder. Read by [`State::credentials_of`].
    pub by_holder: OrdSet<(ObjectId, Arc<str>)>,
    /// Outcomes of requests, by id. Written by [`State::remember`] and [`State::forget`] only.
    pub requests: OrdMap<RequestId, Arc<Recorded>>,
    /// Derived: ids of these requests, by the actor's org. Requests of the platform are under
    /// `None`.
    pub org_requests: OrdMap<Option<OrgCode>, OrdSet<RequestId>>,
    /// Derived: IDs of these requests, by the actor's user.
    pub user_requests: OrdMap<ObjectId, OrdSet<RequestId>>,
    /// Derived: IDs of these requests, by credential and hashed idempotency key.
    pub keyed_requests: OrdMap<(CredentialId, u128), RequestId>,
    /// All outcomes up to this id are forgotten. A request with such an id is refused as expired.
    pub requests_floor: RequestId,
    /// Head of the chain over the history of changes.
    pub history: [u8; 32],
    /// Number of rows in that chain.
    pub audit_rows: u64,
    /// Read by [`State::retention`].
    pub audit_retention: Option<Arc<AuditRetention>>,
    /// The platform's catalogue.
    pub platform: Arc<Platform>,
    /// The time up to which time limits have taken effect. It only moves when a replicated tick
    /// makes a time limit begin or end, so that this happens at the same revision on every replica.
    pub clock: Tick,
    /// The record of `clock`; `None` until the first time limit took effect.
    pub clock_record: Option<Arc<Clock>>,
    /// Derived: the moments at which an object's time limits begin or end.
    pub moments: OrdSet<(Tick, ObjectId)>,
    /// Derived: the pending schedules of all organisations, by due time.
    pub pending_schedules: OrdSet<(Tick, ScheduleId, OrgCode)>,
    /// Derived: the failed schedules of all organisations, by due time.
    pub failed_schedules: OrdSet<(Tick, ScheduleId, OrgCode)>,
}

/// Counts of the stores and tills in one class: the stores with the same explicit group, or those
/// that inherit the default.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Members {
    /// Stores, active or not.
    pub stores: u64,
    /// Open stores: the store and all places above it are active.
    pub stores_active: u64,
    /// Tills, active or not.
    pub tills: u64,
    /// Active tills of open stores. Only these can get a permit.
    pub tills_live: u64,
}

impl Members {
    fn add(&mut self, other: Self) {
        self.stores += other.stores;
        self.stores_active += other.stores_active;
        self.tills += other.tills;
        self.tills_live += other.tills_live;
    }

    /// Subtracts counts.
    pub fn take(&mut self, other: Self) {
        self.stores = self.stores.saturating_sub(other.stores);
        self.stores_active = self.stores_active.saturating_sub(other.stores_active);
        self.tills = self.tills.saturating_sub(other.tills);
        self.tills_live = self.tills_live.saturating_sub(other.tills_live);
    }
}

/// One org's part of the state.
#[derive(Clone, Debug)]
pub struct OrgState {
    /// Its own record.
    pub org: Arc<Org>,
    /// Zones.
    pub zones: OrdMap<ZoneCode, Arc<Zone>>,
    /// Concepts.
    pub concepts: OrdMap<ConceptCode, Arc<Concept>>,
    /// Stores.
    pub stores: OrdMap<StoreCode, Arc<Store>>,
    /// Tills, by store and code.
    pub tills: OrdMap<(StoreCode, TillCode), Arc<Till>>,
    /// Resources.
    pub resources: OrdMap<ResourceId, Arc<Resource>>,
    /// Endpoints.
    pub endpoints: OrdMap<EndpointId, Arc<Endpoint>>,
    /// Access groups.
    pub groups: OrdMap<GroupId, Arc<Group>>,
    /// Users.
    pub users: OrdMap<UserId, Arc<User>>,
    /// Ids that are never given again, as `kind:id`.
    pub retired: OrdMap<Arc<str>, Arc<Tombstone>>,
    /// The markers of erasures, by pseudonym.
    pub erasures: OrdMap<UserId, Arc<ErasureMarker>>,
    /// Scopes that the org defined.
    pub scopes: OrdMap<ScopeId, Arc<Scope>>,
    /// Custom entities.
    pub entities: OrdMap<EntityId, Arc<Entity>>,
    /// Custom access controls.
    pub controls: OrdMap<ControlId, Arc<Control>>,
    /// User groups.
    pub user_groups: OrdMap<UserGroupId, Arc<UserGroup>>,
    /// Custom permission sets.
    pub sets: OrdMap<SetId, Arc<PermissionSet>>,
    /// Custom roles.
    pub roles: OrdMap<RoleId, Arc<Role>>,
    /// Applications.
    pub applications: OrdMap<ApplicationId, Arc<Application>>,
    /// Break-glass allocations, by store.
    pub overrides: OrdMap<StoreCode, Arc<Override>>,
    /// Settings; `None` while all have their defaults.
    pub settings: Option<Arc<Settings>>,
    /// Changes that wait for a second person, the oldest first.
    pub proposals: OrdMap<RequestId, Arc<Proposal>>,
    pub rules: Rules,
    /// Opening hours by place and date. Weekly hours have no date.
    pub hours: OrdMap<(Place, Option<Date>), Arc<Hours>>,
    /// Additional data about the other objects.
    pub attachments: Attachments,
    /// Workflow data, such as scheduled changes.
    pub records: Records,
    /// Set only in a follower's copy.
    pub extent: Option<Arc<Extent>>,
    /// Derived: names of bundles and e-mail addresses of users, by their lookup keys.
    pub names: OrdSet<NameEntry>,
    /// Derived: the keys in `retired` of the users who had an identifier, and are not readmitted.
    pub former_identifiers: OrdMap<IdentifierHash, OrdSet<Arc<str>>>,
    /// Derived: members by user group.
    pub group_users: OrdMap<UserGroupId, OrdSet<UserId>>,
    /// Derived: user groups by control.
    pub control_groups: OrdMap<ControlId, OrdSet<UserGroupId>>,
    /// Derived: users by permission set.
    pub set_users: OrdMap<SetId, OrdSet<UserId>>,
    /// Derived: users by internal role.
    pub role_users: OrdMap<RoleId, OrdSet<UserId>>,
    /// Derived: users by own place, with owners under the org. Read by [`OrgState::users_at`].
    place_users: OrdMap<Place, OrdSet<UserId>>,
    /// Derived: applications by role.
    pub role_applications: OrdMap<RoleId, OrdSet<ApplicationId>>,
    /// Derived: applications by access group.
    pub group_applications: OrdMap<GroupId, OrdSet<ApplicationId>>,
    /// Derived: stores by explicit group.
    pub allocated: OrdMap<GroupId, OrdSet<StoreCode>>,
    /// Derived: stores by their own trial.
    pub on_trial: OrdMap<GroupId, OrdSet<StoreCode>>,
    /// Derived: stores by zone.
    pub zone_stores: OrdMap<ZoneCode, OrdSet<StoreCode>>,
    /// Derived: stores by concept.
    pub concept_stores: OrdMap<ConceptCode, OrdSet<StoreCode>>,
    /// Derived: the number of suspended zones and concepts.
    pub suspended_places: usize,
    /// Derived: endpoints by resource.
    pub resource_endpoints: OrdMap<ResourceId, OrdSet<EndpointId>>,
    /// Derived: counts of stores and tills by explicit group. Those that inherit are under `None`.
    pub members: OrdMap<ClassKey, Members>,
}

/// Identifies a class of stores: their explicit group, and whether it only observes. `None` stands
/// for stores that inherit the default.
pub type ClassKey = Option<(GroupId, bool)>;

/// How a store gets its group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Via {
    /// Allocated to the store.
    Explicit,
    /// Inherited from the org's default.
    Default,
}

impl OrgState {
    /// Creates an org without any objects.
    pub fn new(org: Arc<Org>) -> Self {
        Self {
            org,
            zones: OrdMap::new(),
            concepts: OrdMap::new(),
            stores: OrdMap::new(),
            tills: OrdMap::new(),
            resources: OrdMap::new(),
            endpoints: OrdMap::new(),
            groups: OrdMap::new(),
            users: OrdMap::new(),
            retired: OrdMap::new(),
            erasures: OrdMap::new(),
            scopes: OrdMap::new(),
            entities: OrdMap::new(),
            controls: OrdMap::new(),
            user_groups: OrdMap::new(),
            sets: OrdMap::new(),
            roles: OrdMap::new(),
            applications: OrdMap::new(),
            overrides: OrdMap::new(),
            settings: None,
            proposals: OrdMap::new(),
            rules: Rules::default(),
            hours: OrdMap::new(),
            attachments: Attachments::default(),
            records: Records::default(),
            extent: None,
            names: OrdSet::new(),
            former_identifiers: OrdMap::new(),
            group_users: OrdMap::new(),
            control_groups: OrdMap::new(),
            set_users: OrdMap::new(),
            role_users: OrdMap::new(),
            place_users: OrdMap::new(),
            role_applications: OrdMap::new(),
            group_applications: OrdMap::new(),
            allocated: OrdMap::new(),
            on_trial: OrdMap::new(),
            zone_stores: OrdMap::new(),
            concept_stores: OrdMap::new(),
            suspended_places: 0,
            resource_endpoints: OrdMap::new(),
            members: OrdMap::new(),
        }
    }

    /// Returns every object of the org. An object comes after those that it refers to, so that they
    /// can be loaded in this order.
    pub fn objects(&self) -> impl Iterator<Item = Object> + '_ {
        std::iter::once(Object::Org(self.org.clone()))
            .chain(self.zones.values().cloned().map(Object::Zone))
            .chain(self.concepts.values().cloned().map(Object::Concept))
            .chain(self.resources.values().cloned().map(Object::Resource))
            .chain(self.endpoints.values().cloned().map(Object::Endpoint))
            .chain(self.groups.values().cloned().map(Object::Group))
            .chain(self.users.values().cloned().map(Object::User))
            .chain(self.retired.values().cloned().map(Object::Tombstone))
            .chain(self.erasures.values().cloned().map(Object::Erasure))
            .chain(self.settings.clone().map(Object::Settings))
            .chain(self.scopes.values().cloned().map(Object::Scope))
            .chain(self.entities.values().cloned().map(Object::Entity))
            .chain(self.controls.values().cloned().map(Object::Control))
            .chain(self.user_groups.values().cloned().map(Object::UserGroup))
            .chain(self.sets.values().cloned().map(Object::Set))
            .chain(self.roles.values().cloned().map(Object::Role))
            .chain(self.applications.values().cloned().map(Object::Application))
            .chain(self.overrides.values().cloned().map(Object::Override))
            .chain(self.proposals.values().cloned().map(Object::Proposal))
            .chain(self.stores.values().cloned().map(Object::Store))
            .chain(self.tills.values().cloned().map(Object::Till))
            .chain(self.rules.iter().cloned().map(Object::Rule))
            .chain(self.hours.values().cloned().map(Object::Hours))
            .chain(self.attachments.objects())
            .chain(self.records.objects())
    }

    /// Returns the group in force for a store, and how the store gets it (AG-16, AG-19).
    pub fn effective_group(&self, store: &Store) -> Option<(&Arc<Group>, Via)> {
        let (id, via) = match (&store.group, &self.org.default_group) {
            (Some(explicit), _) => (explicit, Via::Explicit),
            (None, Some(default)) => (default, Via::Default),
            (None, None) => return None,
        };
        self.groups.get(id).map(|group| (group, via))
    }

    /// Returns the group that the store has apart from a running break-glass allocation, and
    /// whether it only observes. This is what the store gets back when break-glass ends. If that
    /// group has been deactivated since, the store inherits the default, rather than keep the group
    /// of the emergency.
    pub fn group_after_break_glass(&self, store: &Store) -> (Option<GroupId>, bool) {
        let running = self
            .overrides
            .get(&store.code)
            .filter(|running| store.group.as_ref() == Some(&running.group));
        let active = |id: &GroupId| self.groups.get(id).is_some_and(|group| group.active);
        match running.map(|running| &running.before) {
            None => (store.group.clone(), store.observe),
            Some(Some((group, observe))) if active(group) => (Some(group.clone()), *observe),
            Some(_) => (None, false),
        }
    }

    /// Returns each store with a running break-glass allocation, and the group that it gets back,
    /// or inherits again, when that ends.
    pub fn groups_awaited(&self) -> impl Iterator<Item = (&GroupId, &StoreCode)> {
        let default = self.org.default_group.as_ref();
        self.overrides.values().filter_map(move |running| {
            let group = running.before.as_ref().map_or(default, |(before, _)| Some(before))?;
            Some((group, &running.store))
        })
    }

    /// Whether a change takes effect only when a second person approves it.
    pub fn approval_required(&self) -> bool {
        self.settings.as_ref().is_some_and(|settings| settings.approval_required)
    }

    /// Returns the issuers whose tokens the org trusts, sorted by id.
    pub fn issuers(&self) -> &[Issuer] {
        self.settings.as_ref().map_or(&[], |settings| &settings.issuers)
    }

    /// The organisation's directories, ordered by ID.
    pub fn directories(&self) -> impl Iterator<Item = (&Arc<Application>, &Directory)> {
        self.applications.values().filter_map(|application| {
            Some((application, self.attachments.directory(&application.org, &application.id)?))
        })
    }

    /// Returns the issuer with an id.
    pub fn issuer(&self, id: &IssuerId) -> Option<&Issuer> {
        self.issuers().iter().find(|issuer| issuer.id == *id)
    }

    /// The options of an issuer.
    pub fn issuer_options(&self, id: &IssuerId) -> &IssuerOptions {
        let all = self.attachments.issuer_options(&self.org.org);
        all.and_then(|all| all.get(id)).unwrap_or(IssuerOptions::NONE)
    }

    /// The issuers through which users can sign in, with their clients, ordered by ID.
    pub fn sign_in_issuers(&self) -> impl Iterator<Item = (&Issuer, &SignIn)> {
        let issuers = self.issuers().iter();
        issuers
            .filter_map(|issuer| Some((issuer, self.issuer_options(&issuer.id).sign_in.as_ref()?)))
    }

    /// Returns whether tokens of an identity provider can name applications. Reports then count an
    /// application as let in even if no key of it is in force.
    pub fn tokens_name_applications(&self) -> bool {
        self.issuers().iter().any(|issuer| matches!(issuer.subject, TokenSubject::Application(_)))
    }

    /// Returns whether the store is open to every call: those that the group in force would deny
    /// are permitted and marked (AG-33). A trial does not make it so.
    pub fn observes(&self, store: &Store) -> bool {
        if store.group.is_some() { store.observe } else { self.org.default_observe }
    }

    /// The tills of a store, in order of their codes.
    pub fn tills_of<'a>(
        &'a self,
        store: &StoreCode,
    ) -> impl Iterator<Item = &'a Arc<Till>> + use<'a> {
        let store = store.clone();
        // No till code sorts before "0": codes start with a letter or a digit.
        let from = "0".parse::<TillCode>().ok().map(|first| (store.clone(), first));
        from.into_iter()
            .flat_map(move |from| self.tills.range(from..))
            .take_while(move |((of, _), _)| *of == store)
            .map(|(_, till)| till)
    }

    /// Returns an access group by id, or by name if no group has that id (AG-9).
    pub fn group(&self, reference: &str) -> Option<&Arc<Group>> {
        self.groups.get(reference).or_else(|| self.groups.get(&**self.named(GROUP, reference)?))
    }

    /// Stores that have a group explicitly.
    pub fn stores_explicit(&self, group: &GroupId) -> u64 {
        self.allocated.get(group).map_or(0, |stores| stores.len() as u64)
    }

    /// Returns the number of stores that inherit the group. Zero unless it is the org's default.
    pub fn stores_inherited(&self, group: &GroupId) -> u64 {
        if self.org.default_group.as_ref() == Some(group) {
            self.members.get(&None).map_or(0, |m| m.stores)
        } else {
            0
        }
    }
}

impl State {
    /// Whether a command on this state is replayed from a log of cluster version 1, which holds
    /// commands without their results. Planning must then produce the objects and rejection codes
    /// of [`RULES`](crate::version::RULES), or a node could lose an acknowledged change. Every
    /// later rule therefore tests this. Messages and warnings may change.
    pub fn replays_version_1(&self) -> bool {
        self.cluster_version == ClusterVersion::V1
    }

    /// Whether an organisation's stores need a default access group (AG-26). They do not while it
    /// has no access groups of its own, allocates none, and has no endpoint that one could grant.
    pub fn expects_default_group(&self, org: &OrgState) -> bool {
        self.replays_version_1()
            || !org.resource_endpoints.is_empty()
            || !org.allocated.is_empty()
            || org.groups.values().any(|group| group.kind == GroupKind::Custom)
    }

    /// The object with this id.
    pub fn get(&self, id: &ObjectId) -> Option<Object> {
        let org = || id.org().and_then(|org| self.orgs.get(org));
        match id {
            ObjectId::Cluster => self.cluster.clone().map(Object::Cluster),
            ObjectId::Org(_) => org().map(|o| Object::Org(o.org.clone())),
            ObjectId::Zone(_, code) => org()?.zones.get(code).cloned().map(Object::Zone),
            ObjectId::Concept(_, code) => org()?.concepts.get(code).cloned().map(Object::Concept),
            ObjectId::Store(_, code) => org()?.stores.get(code).cloned().map(Object::Store),
            ObjectId::Till(_, store, code) => {
                org()?.tills.get(&(store.clone(), code.clone())).cloned().map(Object::Till)
            }
            ObjectId::Resource(_, id) => org()?.resources.get(id).cloned().map(Object::Resource),
            ObjectId::Endpoint(_, id) => org()?.endpoints.get(id).cloned().map(Object::Endpoint),
            ObjectId::Group(_, id) => org()?.groups.get(id).cloned().map(Object::Group),
            ObjectId::User(_, id) => org()?.users.get(id).cloned().map(Object::User),
            ObjectId::Credential(id) => self.credentials.get(id).cloned().map(Object::Credential),
            ObjectId::Retired(..) => match id.classify() {
                IdKind::Tombstone(what) => {
                    org()?.retired.get(&what).cloned().map(Object::Tombstone)
                }
                IdKind::Attachment(kind, target) => org()?.attachments.object(&target, kind),
                IdKind::Record(id) => org()?.records.get(&id).cloned().map(Object::Record),
                IdKind::Erasure(id) => org()?.erasures.get(&id).cloned().map(Object::Erasure),
                IdKind::AuditRetention => self.audit_retention.clone().map(Object::AuditRetention),
                IdKind::Rule(id) => org()?.rules.get(id.as_str()).cloned().map(Object::Rule),
                IdKind::Hours(place, date) => {
                    org()?.hours.get(&(place, date)).cloned().map(Object::Hours)
                }
                IdKind::Object => None,
            },
            ObjectId::Scope(_, id) => org()?.scopes.get(id).cloned().map(Object::Scope),
            ObjectId::Entity(_, id) => org()?.entities.get(id).cloned().map(Object::Entity),
            ObjectId::Control(_, id) => org()?.controls.get(id).cloned().map(Object::Control),
            ObjectId::UserGroup(_, id) => {
                org()?.user_groups.get(id).cloned().map(Object::UserGroup)
            }
            ObjectId::Set(_, id) => org()?.sets.get(id).cloned().map(Object::Set),
            ObjectId::Role(_, id) => org()?.roles.get(id).cloned().map(Object::Role),
            ObjectId::Application(_, id) => {
                org()?.applications.get(id).cloned().map(Object::Application)
            }
            ObjectId::Override(_, store) => {
                org()?.overrides.get(store).cloned().map(Object::Override)
            }
            ObjectId::Settings(_) => org()?.settings.clone().map(Object::Settings),
            // The initial catalogue with version 0 isn't stored as an object.
            ObjectId::Platform => {
                (self.platform.version > 0).then(|| Object::Platform(self.platform.clone()))
            }
            ObjectId::Clock => self.clock_record.clone().map(Object::Clock),
            ObjectId::Proposal(_, id) => org()?.proposals.get(id).cloned().map(Object::Proposal),
        }
    }

    /// Returns every object, in an order in which they can be loaded: an org before its objects, a
    /// store before its tills.
    pub fn objects(&self) -> impl Iterator<Item = Object> + '_ {
        let cluster = self.cluster.clone().map(Object::Cluster).into_iter();
        let cluster =
            cluster.chain(self.get(&ObjectId::Platform)).chain(self.get(&ObjectId::Clock));
        let cluster = cluster.chain(self.audit_retention.clone().map(Object::AuditRetention));
        let orgs = self.orgs.values().flat_map(|org| org.objects());
        let credentials = self.credentials.values().cloned().map(Object::Credential);
        cluster.chain(orgs).chain(credentials)
    }

    /// Returns the objects whose time limits begin or end between the present clock and a later
    /// moment.
    pub fn flipping(&self, to: Tick) -> impl Iterator<Item = &ObjectId> {
        let after = (Tick(self.clock.0.saturating_add(1)), ObjectId::Cluster);
        self.moments.range(after..).take_while(move |(moment, _)| *moment <= to).map(|(_, id)| id)
    }

    /// Returns the next moment at which a time limit begins or ends.
    pub fn next_flip(&self) -> Option<Tick> {
        self.flips_after(self.clock).next().map(|(moment, _)| *moment)
    }
}

/// The old and the new values in which two maps differ. The parts that they share cost nothing.
pub fn differing<'a, K: Ord, V: PartialEq>(
    old: &'a OrdMap<K, V>,
    new: &'a OrdMap<K, V>,
) -> impl Iterator<Item = &'a V> {
    let versions = |item| match item {
        DiffItem::Add(_, value) | DiffItem::Remove(_, value) => [Some(value), None],
        DiffItem::Update { old: (_, old), new: (_, new) } => [Some(old), Some(new)],
    };
    old.diff(new).flat_map(versions).flatten()
}
