//! Lists and single objects, with the counts and derived values that the cluster adds to them.

use std::sync::Arc;

use bailiwick_policy::ids::{
    CredentialId, GroupId, ModuleId, PrivilegeId, Revision, ScopeId, UserGroupId, UserId,
};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::Object;
use bailiwick_policy::place::Place;
use bailiwick_policy::platform::PrivilegeKind;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::scopes::Tier;
use bailiwick_policy::state::Via;
use serde::Serialize;

use super::attachments::AttachedFields;
use super::memberships::PlacedMemberRecord;
use super::object::{BreakGlassRecord, ObjectFields, ObjectRecord};
use super::people::GroupSet;
use super::rules::{HoursRecord, RuleRecord};
use super::time::Validity;

/// A list, read at one revision.
#[derive(Clone, Debug, Serialize)]
pub struct ItemList {
    pub items: Vec<ItemRecord>,
    pub revision: Revision,
    pub staleness_ms: u64,
}

/// One object, read at `at_revision`.
#[derive(Clone, Debug, Serialize)]
pub struct ItemView {
    #[serde(flatten)]
    pub item: ItemRecord,
    #[serde(flatten)]
    pub related: Option<Related>,
    pub at_revision: Revision,
}

/// Objects that are shown with another one but are not part of its record.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum Related {
    /// The endpoints of a resource (AG-8).
    Endpoints { endpoints: Vec<ItemRecord> },
    /// The members and the rules of a user group.
    Members {
        members: Vec<Member>,
        placed_members: Vec<PlacedMemberRecord>,
        rules: Vec<RuleRecord>,
    },
    /// The keys of an application.
    Keys { lets_in: Vec<ApplicationKey> },
    /// The permission sets and the rules that a user has through user groups.
    Inherited { inherited_sets: Vec<GroupSet>, rules: Vec<RuleRecord> },
    /// The opening hours in effect at a store or a zone.
    Hours { hours: Vec<HoursRecord> },
    /// The user groups that have a permission set.
    UserGroups { user_groups: Vec<HoldingGroup> },
}

/// A user group with the places and the period for which it has a permission set.
#[derive(Clone, Debug, Serialize)]
pub struct HoldingGroup {
    pub group: UserGroupId,
    pub places: Vec<Place>,
    #[serde(flatten)]
    pub validity: Validity,
}

#[derive(Clone, Debug, Serialize)]
pub struct Member {
    pub user: UserId,
    pub name: Name,
    #[serde(flatten)]
    pub validity: Validity,
}

#[derive(Clone, Debug, Serialize)]
pub struct ApplicationKey {
    pub key: CredentialId,
    #[serde(flatten)]
    pub validity: Validity,
}

/// The access group that stores inherit (AG-19).
#[derive(Clone, Debug, Serialize)]
pub struct DefaultGroup {
    pub default_group: Option<GroupId>,
    /// Whether the stores that inherit are open.
    pub default_observe: bool,
    pub default_trial: Option<GroupId>,
    pub revision: Revision,
}

/// A row of a list.
#[derive(Clone, Debug, Serialize)]
pub struct ItemRecord {
    /// `None` for entries of the platform's catalogue, which are not objects.
    #[serde(flatten)]
    pub object: Option<ObjectRecord>,
    #[serde(flatten)]
    pub details: Option<ItemDetails>,
    /// Empty until the caller has read the object's attachments.
    #[serde(flatten)]
    pub attached: AttachedFields,
}

/// What a list adds to an object. `closed_by` names the suspended place above it, if any.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum ItemDetails {
    Org {
        stores: u64,
        tills: u64,
    },
    /// A zone or a concept.
    TreeNode {
        stores: u64,
        below: u64,
        closed_by: Option<Place>,
    },
    Store {
        closed_by: Option<Place>,
        effective_group: Option<GroupId>,
        /// The name of the effective group.
        access_group: Option<Arc<str>>,
        via: Option<Via>,
        /// The group on trial: the store's own, or the default's.
        effective_trial: Option<GroupId>,
        tills: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        break_glass: Option<BreakGlassRecord>,
        /// Whether the store is open. See [`ItemRecord::with_observing`].
        #[serde(skip_serializing_if = "Option::is_none")]
        observing: Option<bool>,
    },
    Till {
        closed_by: Option<Place>,
    },
    Resource {
        data_endpoints: u64,
        config_endpoints: u64,
    },
    AccessGroup {
        stores_explicit: u64,
        stores_inherited: u64,
        default: bool,
    },
    Scope {
        id: ScopeId,
        tier: Tier,
        domain: Arc<str>,
        own: bool,
        description: Arc<str>,
        includes: Vec<ScopeId>,
    },
    Entity {
        scopes: Vec<ScopeId>,
    },
    AccessControl {
        predefined: bool,
        groups: u64,
    },
    UserGroup {
        members_total: u64,
    },
    PermissionSet {
        standard: bool,
        users: u64,
    },
    Role {
        predefined: bool,
        internal: bool,
        users: u64,
        applications: u64,
    },
    Application {
        keys: u64,
    },
    Module {
        id: ModuleId,
        offered: String,
    },
    Privilege {
        id: PrivilegeId,
        kind: PrivilegeKind,
        description: Arc<str>,
    },
}

impl ItemRecord {
    /// Like `from`, but also sets `observing` for a store. A store that inherits the default group
    /// is open if the default is, which only the organisation's record says.
    pub fn with_observing(item: &Item, default_observes: bool) -> Self {
        let mut record = Self::from(item);
        if let (Item::Store { store, via, .. }, Some(ItemDetails::Store { observing, .. })) =
            (item, &mut record.details)
        {
            *observing = Some(match via {
                Some(Via::Explicit) => store.observe,
                Some(Via::Default) => default_observes,
                None => false,
            });
        }
        record
    }
}

impl From<&Item> for ItemRecord {
    fn from(item: &Item) -> Self {
        let mut object = object_of(item.clone()).as_ref().map(ObjectRecord::from);
        // In a list, a place or a till is active only if every place above it is.
        let active = match object.as_mut().map(|object| &mut object.fields) {
            Some(ObjectFields::Zone(node) | ObjectFields::Concept(node)) => Some(&mut node.active),
            Some(ObjectFields::Store(store)) => Some(&mut store.active),
            Some(ObjectFields::Till(till)) => Some(&mut till.active),
            _ => None,
        };
        if let Some((active, effective)) = active.zip(item.is_active()) {
            *active = effective;
        }
        Self { object, details: details(item.clone()), attached: AttachedFields::default() }
    }
}

/// The object in a row of a list; `None` for an entry of the platform's catalogue.
pub fn object_of(item: Item) -> Option<Object> {
    Some(match item {
        Item::Org { org, .. } => Object::Org(org),
        Item::Zone { zone, .. } => Object::Zone(zone),
        Item::Concept { concept, .. } => Object::Concept(concept),
        Item::Store { store, .. } => Object::Store(store),
        Item::Till { till, .. } => Object::Till(till),
        Item::Resource { resource, .. } => Object::Resource(resource),
        Item::Endpoint { endpoint } => Object::Endpoint(endpoint),
        Item::Group { group, .. } => Object::Group(group),
        Item::User { user } => Object::User(user),
        Item::Entity { entity, .. } => Object::Entity(entity),
        Item::Control { control, .. } => Object::Control(control),
        Item::UserGroup { group, .. } => Object::UserGroup(group),
        Item::Set { set, .. } => Object::Set(set),
        Item::Role { role, .. } => Object::Role(role),
        Item::Application { application, .. } => Object::Application(application),
        Item::Settings { settings } => Object::Settings(settings),
        Item::Override { over } => Object::Override(over),
        Item::Proposal { proposal } => Object::Proposal(proposal),
        Item::Platform { platform } => Object::Platform(platform),
        Item::Credential { credential } => Object::Credential(credential),
        Item::Scope { .. } | Item::Module { .. } | Item::Privilege { .. } => return None,
    })
}

fn details(item: Item) -> Option<ItemDetails> {
    Some(match item {
        Item::Org { stores, tills, .. } => ItemDetails::Org { stores, tills },
        Item::Zone { stores, below, closed_by, .. }
        | Item::Concept { stores, below, closed_by, .. } => {
            ItemDetails::TreeNode { stores, below, closed_by }
        }
        Item::Store { group, via, trial, tills, over, closed_by, .. } => {
            let (effective_group, access_group) = group.unzip();
            ItemDetails::Store {
                closed_by,
                effective_group,
                access_group,
                via,
                effective_trial: trial.map(|(id, _)| id),
                tills,
                break_glass: over.as_deref().map(Into::into),
                observing: None,
            }
        }
        Item::Till { closed_by, .. } => ItemDetails::Till { closed_by },
        Item::Resource { data, config, .. } => {
            ItemDetails::Resource { data_endpoints: data, config_endpoints: config }
        }
        Item::Group { explicit, inherited, default, .. } => ItemDetails::AccessGroup {
            stores_explicit: explicit,
            stores_inherited: inherited,
            default,
        },
        Item::Scope { scope, tier, domain, own, description, implies } => {
            ItemDetails::Scope { id: scope, tier, domain, own, description, includes: implies }
        }
        Item::Entity { scopes, .. } => ItemDetails::Entity { scopes },
        Item::Control { predefined, groups, .. } => {
            ItemDetails::AccessControl { predefined, groups }
        }
        Item::UserGroup { members, .. } => ItemDetails::UserGroup { members_total: members },
        Item::Set { standard, users, .. } => ItemDetails::PermissionSet { standard, users },
        Item::Role { predefined, internal, users, applications, .. } => {
            ItemDetails::Role { predefined, internal, users, applications }
        }
        Item::Application { keys, .. } => ItemDetails::Application { keys },
        Item::Module { module } => {
            ItemDetails::Module { id: module.id, offered: module.offered.to_string() }
        }
        Item::Privilege { privilege } => ItemDetails::Privilege {
            id: privilege.id,
            kind: privilege.kind,
            description: privilege.description,
        },
        Item::Endpoint { .. }
        | Item::User { .. }
        | Item::Settings { .. }
        | Item::Override { .. }
        | Item::Proposal { .. }
        | Item::Platform { .. }
        | Item::Credential { .. } => return None,
    })
}
