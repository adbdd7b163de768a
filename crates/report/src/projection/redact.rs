//! Removes from a follower's objects what no decision reads, and every mention of another place.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::directory::Link;
use bailiwick_model::name::Name;
use bailiwick_model::object::{
    AttachmentKind, AttachmentValue, CredentialKind, Meta, Object, Profile, SetGrant, StoreDetails,
};
use bailiwick_model::place::Place;

use super::{COPY_VERSION, Part, Selection};

impl Selection {
    /// The part that every follower can decode. It has all that decides access.
    pub fn redact(&self) -> Part {
        let mut part = self.redact_with_trials();
        for object in &mut part.objects {
            match object {
                Object::Org(it) => Arc::make_mut(it).default_trial = None,
                Object::Store(it) => Arc::make_mut(it).trial = None,
                _other => {}
            }
        }

        debug_assert_eq!(part.objects.iter().find(|it| it.min_version() > COPY_VERSION), None);
        part
    }

    /// Whether [`Self::redact_with_trials`] gives another part than [`Self::redact`].
    pub fn has_trials(&self) -> bool {
        self.0.objects.iter().any(|object| match object {
            Object::Org(it) => it.default_trial.is_some(),
            Object::Store(it) => it.trial.is_some(),
            _other => false,
        })
    }

    /// The part for followers that support [`super::TRIALS_VERSION`].
    pub fn redact_with_trials(&self) -> Part {
        let Part { objects, extent } = &self.0;
        let places = objects.iter().filter_map(|object| match object {
            Object::Zone(it) => Some(Place::Zone(it.code.clone())),
            Object::Concept(it) => Some(Place::Concept(it.code.clone())),
            Object::Store(it) => Some(Place::Store(it.code.clone())),
            _other => None,
        });
        let redactor = Redactor {
            places: places.chain([Place::Org]).collect(),
            has_emails: extent.as_ref().is_some_and(|it| it.has_emails),
            unnamed: "unnamed".parse().expect("this is a valid name"),
        };
        let objects = Vec::from_iter(objects.iter().cloned().filter_map(|it| redactor.object(it)));
        Part { objects, extent: extent.clone() }
    }
}

/// Whether an attachment accompanies its object to a follower.
pub(super) fn is_sent(object: &Object) -> bool {
    let Some(attachment) = object.attachment() else { return false };
    match attachment.value.kind() {
        AttachmentKind::ExternalId
        | AttachmentKind::ActionTable
        | AttachmentKind::Link
        | AttachmentKind::IssuerOptions
        | AttachmentKind::PermissionSets
        | AttachmentKind::TemporaryPlaces
        | AttachmentKind::PlacedMemberships
        | AttachmentKind::Modules => true,
        AttachmentKind::ServiceAccount
        | AttachmentKind::SearchRight
        | AttachmentKind::Directory
        | AttachmentKind::SignIn
        | AttachmentKind::Labels
        | AttachmentKind::Author
        | AttachmentKind::Intent
        | AttachmentKind::ProviderSessions
        | AttachmentKind::Exclusions
        | AttachmentKind::MayAssign
        | AttachmentKind::Limits
        | AttachmentKind::Follower
        | AttachmentKind::FollowerKey => false,
    }
}

struct Redactor {
    places: BTreeSet<Place>,
    has_emails: bool,
    unnamed: Name,
}

impl Redactor {
    fn object(&self, mut object: Object) -> Option<Object> {
        /// Clears an object's name and the given fields.
        macro_rules! blank {
            ($object:ident $(, $field:ident)*) => {{
                let object = Arc::make_mut($object);
                object.name = self.unnamed.clone();
                $(object.$field = Default::default();)*
            }};
        }
        *object.meta_mut() = Meta::default();
        match &mut object {
            Object::Cluster(it) => Arc::make_mut(it).retired_nodes.clear(),
            Object::Platform(it) => Arc::make_mut(it).issuer_hosts.clear(),
            Object::Settings(it) => Arc::make_mut(it).contact = None,
            Object::Org(it) => blank!(it),
            Object::Zone(it) => blank!(it),
            Object::Concept(it) => blank!(it),
            Object::Entity(it) => blank!(it),
            Object::Group(it) => blank!(it, description),
            Object::Control(it) => blank!(it, description),
            Object::Set(it) => blank!(it, description),
            Object::Role(it) => blank!(it, description),
            Object::Application(it) => blank!(it, source),
            Object::Resource(it) => Arc::make_mut(it).description = Arc::default(),
            Object::Scope(it) => Arc::make_mut(it).description = Arc::default(),
            Object::Endpoint(it) => Arc::make_mut(it).name = None,
            Object::Till(it) => Arc::make_mut(it).name = None,
            Object::Credential(it) => {
                let credential = Arc::make_mut(it);
                // This also keeps a credential that is bound to a certificate name from matching.
                credential.label = self.unnamed.clone();
                // A copy has only the keys whose place covers all of it.
                if let CredentialKind::EnforcementPoint { place, .. } = &mut credential.kind {
                    *place = None;
                }
            }
            Object::Override(_) | Object::Hours(_) => {}
            Object::Rule(it) => {
                let terms = &mut Arc::make_mut(it).terms;
                if !self.narrow(&mut terms.at) {
                    return None;
                }
                // An exception elsewhere still denies a request that names no store.
                if !self.narrow(&mut terms.except) {
                    terms.except.push(self.unknown_store()?);
                }
            }
            Object::Store(it) => {
                blank!(it);
                let time_zone = it.details.as_ref().and_then(|it| it.time_zone.clone());
                Arc::make_mut(it).details =
                    Some(Arc::new(StoreDetails { time_zone, ..StoreDetails::default() }));
            }
            Object::User(it) => {
                blank!(it);
                let mut more = it.more().clone();
                (more.designation, more.profile) = (None, Profile::default());
                more.sync = Default::default();
                more.email = more.email.filter(|_| self.has_emails);
                more.places.retain(|place| self.places.contains(place));
                self.sets(&mut more.sets);
                *it = Arc::new(it.with_more(more));
            }
            Object::UserGroup(it) => {
                blank!(it, description);
                for grant in Arc::make_mut(&mut Arc::make_mut(it).controls) {
                    // A control that holds only elsewhere still brings the default scopes (AC-4).
                    if !self.narrow(&mut grant.places) {
                        grant.places.push(self.unknown_store()?);
                    }
                }
            }
            Object::Attachment(it) => {
                if !self.attachment(&mut Arc::make_mut(it).value) {
                    return None;
                }
            }
            // The lease carries the clock, which other organisations advance too.
            Object::Clock(_)
            | Object::Proposal(_)
            | Object::Tombstone(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_) => return None,
        }
        Some(object)
    }

    /// Returns whether anything remains.
    fn attachment(&self, value: &mut AttachmentValue) -> bool {
        match value {
            AttachmentValue::Link(link) => {
                *link = Link {
                    external_id: link.external_id.take(),
                    ..Link::new(link.directory.clone())
                };
                link.external_id.is_some()
            }
            AttachmentValue::PermissionSets(sets) => {
                self.sets(sets);
                !sets.is_empty()
            }
            AttachmentValue::TemporaryPlaces(all) => {
                all.retain(|it| self.places.contains(&it.place));
                !all.is_empty()
            }
            AttachmentValue::PlacedMemberships(all) => {
                all.retain(|it| self.places.contains(&it.place));
                !all.is_empty()
            }
            _unchanged => true,
        }
    }

    fn sets(&self, sets: &mut Vec<SetGrant>) {
        sets.retain_mut(|grant| self.narrow(&mut grant.places));
    }

    /// Narrows the places of a grant, where none means everywhere. Returns whether it still holds.
    fn narrow(&self, places: &mut Vec<Place>) -> bool {
        let is_everywhere = places.is_empty();
        places.retain(|place| self.places.contains(place));
        is_everywhere || !places.is_empty()
    }

    fn unknown_store(&self) -> Option<Place> {
        let codes = (0u64..).filter_map(|number| format!("elsewhere{number}").parse().ok());
        codes.map(Place::Store).find(|place| !self.places.contains(place))
    }
}
