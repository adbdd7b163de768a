//! Rows of lists: an object, with further data about it.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::authority::visibility::Sight;
use crate::model::access::Class;
use crate::model::codec::platform_role;
use crate::model::ids::*;
use crate::model::object::*;
use crate::model::place::Place;
use crate::model::platform::{Module, Platform, Privilege};
use crate::model::scopes::Tier;
use crate::model::state::{OrgState, Via};

/// A row of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    Org {
        org: Arc<Org>,
        stores: u64,
        tills: u64,
    },
    Zone {
        zone: Arc<Zone>,
        stores: u64,
        /// Stores in it and in all below it.
        #[serde(default)]
        below: u64,
        /// The zone that closes it: the zone itself, or one above it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Concept {
        concept: Arc<Concept>,
        stores: u64,
        /// Stores in it and in all below it.
        #[serde(default)]
        below: u64,
        /// The concept that closes it: the concept itself, or one above it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Store {
        store: Arc<Store>,
        /// The group in force and its name.
        group: Option<(GroupId, Arc<str>)>,
        /// How the store gets that group.
        via: Option<Via>,
        tills: u64,
        /// The break-glass allocation that runs there, if any. The group is then only temporary.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        over: Option<Arc<Override>>,
        /// The place that closes the store: the store itself, or a zone or a concept above it
        /// (AG-37). `None` if the store is open.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Till {
        till: Arc<Till>,
        /// The place that closes its store, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Resource {
        resource: Arc<Resource>,
        /// Endpoints of the Data API.
        data: u64,
        /// Endpoints of the Config API.
        config: u64,
    },
    Endpoint {
        endpoint: Arc<Endpoint>,
    },
    /// An access group.
    Group {
        group: Arc<Group>,
        /// Stores that have it explicitly (AG-30).
        explicit: u64,
        /// Stores that inherit it.
        inherited: u64,
        /// Whether it is the org's default.
        default: bool,
    },
    User {
        user: Arc<User>,
    },
    Scope {
        scope: ScopeId,
        /// Where it comes from.
        tier: Tier,
        /// The domain it belongs to.
        domain: Arc<str>,
        /// Whether it covers only its holder's own instances.
        own: bool,
        description: Arc<str>,
        /// What it includes (AC-12).
        implies: Vec<ScopeId>,
    },
    /// A custom entity.
    Entity {
        entity: Arc<Entity>,
        /// The scopes that it brings (AC-13).
        scopes: Vec<ScopeId>,
    },
    /// An access control.
    Control {
        control: Arc<Control>,
        /// Whether it belongs to the platform, and so can't be changed.
        predefined: bool,
        /// User groups that have it.
        groups: u64,
    },
    UserGroup {
        group: Arc<UserGroup>,
        members: u64,
    },
    /// A permission set.
    Set {
        set: Arc<PermissionSet>,
        /// Whether it belongs to the platform, and so can't be changed.
        standard: bool,
        /// Users who have it.
        users: u64,
    },
    Role {
        role: Arc<Role>,
        /// Whether it belongs to the platform, and so can't be changed.
        predefined: bool,
        /// Users may hold it (APP-5).
        internal: bool,
        /// Users who have it.
        users: u64,
        /// Applications that have it.
        applications: u64,
    },
    Application {
        application: Arc<Application>,
        /// Number of its valid keys.
        keys: u64,
    },
    /// A sub-module.
    Module {
        /// The sub-module, with the actions that custom sets may grant.
        module: Module,
    },
    Privilege {
        privilege: Privilege,
    },
    /// The settings of an org.
    Settings {
        settings: Arc<Settings>,
    },
    /// A break-glass allocation.
    Override {
        over: Arc<Override>,
    },
    /// A change that waits for a second person, the hashes of secrets in it blanked.
    Proposal {
        proposal: Arc<Proposal>,
    },
    /// The platform's catalogue.
    Platform {
        platform: Arc<Platform>,
    },
    /// A credential, its secret's hash blanked.
    Credential {
        credential: Arc<Credential>,
    },
}

impl Item {
    /// Returns the key by which the row is sorted, and which an `Anchor` can contain.
    pub fn key(&self) -> String {
        match self {
            Self::Org { org, .. } => org.org.to_string(),
            Self::Zone { zone, .. } => zone.code.to_string(),
            Self::Concept { concept, .. } => concept.code.to_string(),
            Self::Store { store, .. } => store.code.to_string(),
            Self::Till { till, .. } => format!("{}/{}", till.store, till.code),
            Self::Resource { resource, .. } => resource.id.to_string(),
            Self::Endpoint { endpoint } => endpoint.id.to_string(),
            Self::Group { group, .. } => group.id.to_string(),
            Self::User { user } => user.id.to_string(),
            Self::Scope { scope, .. } => scope.to_string(),
            Self::Entity { entity, .. } => entity.id.to_string(),
            Self::Control { control, .. } => control.id.to_string(),
            Self::UserGroup { group, .. } => group.id.to_string(),
            Self::Set { set, .. } => set.id.to_string(),
            Self::Role { role, .. } => role.id.to_string(),
            Self::Application { application, .. } => application.id.to_string(),
            Self::Module { module } => module.id.to_string(),
            Self::Privilege { privilege } => privilege.id.to_string(),
            Self::Settings { settings } => settings.org.to_string(),
            Self::Override { over } => over.store.to_string(),
            Self::Proposal { proposal } => proposal.id.to_string(),
            Self::Platform { platform } => platform.version.to_string(),
            Self::Credential { credential } => credential.id.to_string(),
        }
    }

    /// Returns whether the object and all places above it are active; `None` if objects of its kind
    /// can't be suspended.
    pub fn is_active(&self) -> Option<bool> {
        Some(match self {
            Self::Org { org, .. } => org.active,
            Self::Zone { closed_by, .. }
            | Self::Concept { closed_by, .. }
            | Self::Store { closed_by, .. } => closed_by.is_none(),
            Self::Till { till, closed_by } => till.active && closed_by.is_none(),
            Self::Group { group, .. } => group.active,
            Self::User { user } => user.active,
            Self::Application { application, .. } => application.active,
            Self::Credential { credential } => !credential.revoked,
            _always => return None,
        })
    }

    /// Returns whether a case-folded word is the beginning of one of the row's kinds.
    pub(super) fn is_of_kind(&self, word: &str) -> bool {
        let made = |by_platform: bool| {
            if by_platform { "predefined standard" } else { "custom" }.to_owned()
        };
        let kinds = match self {
            Self::Group { group, .. } => group.kind.to_string(),
            Self::User { user } => format!("{} {}", user.user_type, user.audience()),
            Self::Control { predefined, .. } => made(*predefined),
            Self::Set { standard, .. } => made(*standard),
            Self::Role { predefined, internal, .. } => {
                format!("{}{}", made(*predefined), if *internal { " internal" } else { "" })
            }
            Self::Application { application, .. } => format!(
                "{}{}",
                application.kind,
                if application.external { " external" } else { "" }
            ),
            Self::Endpoint { endpoint } => {
                format!("{} {}", endpoint.class, endpoint.level).to_lowercase()
            }
            Self::Scope { tier, own, .. } => {
                let tier = match tier {
                    Tier::Platform => "platform",
                    Tier::Tenant => "tenant",
                    Tier::Generated => "generated",
                };
                format!("{tier}{}", if *own { " own" } else { "" })
            }
            Self::Credential { credential } => match &credential.kind {
                CredentialKind::Operator => "operator",
                CredentialKind::User { .. } => "user",
                CredentialKind::EnforcementPoint { .. } => "enforcement-point",
                CredentialKind::Application { .. } => {
                    platform_role(&credential.kind).map_or("application", |role| role.name())
                }
                CredentialKind::Invitation { .. } => "invitation",
            }
            .to_owned(),
            _of_one_kind => return false,
        };
        kinds.split(' ').any(|kind| kind.starts_with(word))
    }
}

pub(super) fn org_item(sight: &Sight<'_>, o: &OrgState) -> Item {
    let (stores, tills) = match sight.store_sets() {
        None => (o.stores.len(), o.tills.len()),
        Some(sets) => {
            let seen: BTreeSet<&StoreCode> =
                sets.iter().flatten().filter(|code| sight.sees_store(code)).collect();
            (seen.len(), seen.iter().map(|code| o.tills_of(code).count()).sum())
        }
    };
    Item::Org { org: o.org.clone(), stores: stores as u64, tills: tills as u64 }
}

pub(super) fn zone_item(sight: &Sight<'_>, org: &OrgState, zone: &Arc<Zone>) -> Item {
    let below = OrgState::stores_of(&org.zones_below(&zone.code), &org.zone_stores);
    let below = below.into_iter().map(|stores| sight.stores(Some(stores))).sum();
    let closed_by = sight.place_closed_by(org, Place::Zone(zone.code.clone()));
    Item::Zone {
        zone: zone.clone(),
        stores: sight.stores(org.zone_stores.get(&zone.code)),
        below,
        closed_by,
    }
}

pub(super) fn concept_item(sight: &Sight<'_>, org: &OrgState, concept: &Arc<Concept>) -> Item {
    let below = OrgState::stores_of(&org.concepts_below(&concept.code), &org.concept_stores);
    let below = below.into_iter().map(|stores| sight.stores(Some(stores))).sum();
    let closed_by = sight.place_closed_by(org, Place::Concept(concept.code.clone()));
    Item::Concept {
        concept: concept.clone(),
        stores: sight.stores(org.concept_stores.get(&concept.code)),
        below,
        closed_by,
    }
}

pub(super) fn store_item(sight: &Sight<'_>, org: &OrgState, store: &Arc<Store>) -> Item {
    let effective = org.effective_group(store);
    Item::Store {
        store: store.clone(),
        group: effective.map(|(g, _)| (g.id.clone(), g.name.as_str().into())),
        via: effective.map(|(_, via)| via),
        tills: org.tills_of(&store.code).count() as u64,
        over: org.overrides.get(&store.code).cloned(),
        closed_by: sight.closed_by(org, store),
    }
}

pub(super) fn till_item(sight: &Sight<'_>, org: &OrgState, till: &Arc<Till>) -> Item {
    Item::Till {
        till: till.clone(),
        closed_by: sight.place_closed_by(org, Place::Store(till.store.clone())),
    }
}

pub(super) fn resource_item(org: &OrgState, resource: &Arc<Resource>) -> Item {
    let count = |class: Class| {
        org.resource_endpoints.get(&resource.id).map_or(0, |ids| {
            ids.iter().filter(|id| org.endpoints.get(*id).is_some_and(|e| e.class == class)).count()
                as u64
        })
    };
    Item::Resource {
        resource: resource.clone(),
        data: count(Class::Data),
        config: count(Class::Config),
    }
}

pub(super) fn group_item(sight: &Sight<'_>, org: &OrgState, group: &Arc<Group>) -> Item {
    let default = org.org.default_group.as_ref() == Some(&group.id);
    let inherits = |code: &StoreCode| {
        sight.sees_store(code) && org.stores.get(code).is_some_and(|store| store.group.is_none())
    };
    let inherited = match sight.store_sets().filter(|_| default) {
        Some(sets) => sets
            .iter()
            .flatten()
            .collect::<BTreeSet<_>>()
            .into_iter()
            .filter(|code| inherits(code))
            .count() as u64,
        None => org.stores_inherited(&group.id),
    };
    Item::Group {
        group: group.clone(),
        explicit: sight.stores(org.allocated.get(&group.id)),
        inherited,
        default,
    }
}

/// Returns the row of a credential, without its secret's hash.
pub(super) fn credential_item(credential: &Arc<Credential>) -> Item {
    let mut shown = (**credential).clone();
    shown.secret = match shown.secret {
        Secret::TokenHash(_) => Secret::TokenHash([0; 32]),
        Secret::CertificateFingerprint(_) => Secret::CertificateFingerprint([0; 32]),
    };
    Item::Credential { credential: Arc::new(shown) }
}
