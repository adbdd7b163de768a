//! Projects an organisation onto a follower's place.
//!
//! At the same revision and time, a copy never permits what the cluster denies, and agrees with it
//! for the included subjects at its place.
//!
//! A [`Selection`] only shares objects with the state, so it is cheap to make and to compare. `redact`
//! then removes what a shop does not need.

mod redact;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::decide::names;
use crate::decide::request::Subject;
use crate::model::follower::{Extent, Follower};
use crate::model::ids::{ObjectId, Revision, Tick};
use crate::model::issuer::{Issuer, KeySource, PublicKey};
use crate::model::object::{Secret, User, UserType};
use crate::model::place::Place;
use crate::model::state::{OrgState, State, external_id_of};
use crate::model::stored::Stored;
use crate::model::version::VersionRange;

/// Selects the objects for the followers of one organisation.
pub struct Projector<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// The users by their own places, including future ones.
    staff: BTreeMap<&'a Place, Vec<&'a Arc<User>>>,
    /// The attachments that decisions read, by target.
    attached: BTreeMap<ObjectId, Vec<Stored>>,
    /// The names that mean several subjects.
    ambiguous: Vec<(&'a str, Vec<Subject<'a>>)>,
    certificates: Arc<BTreeSet<Secret>>,
}

/// The objects of a part as they are stored. Equal selections give equal parts.
#[derive(PartialEq, Eq)]
pub struct Selection(Part);

/// One of the two parts of a copy: what all followers of an organisation share, or one's own.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Part {
    pub objects: Vec<Stored>,
    /// `None` in the common part.
    extent: Option<Extent>,
}

impl<'a> Projector<'a> {
    /// Reads every user and attachment of the organisation.
    pub fn new(state: &'a State, org: &'a OrgState) -> Self {
        let mut staff: BTreeMap<&Place, Vec<_>> = BTreeMap::new();
        for user in org.users.values() {
            if user.user_type == UserType::Owner {
                staff.entry(&Place::Org).or_default().push(user);
                continue;
            }
            let temporary = org.temporary_places(&user.id).iter().map(|it| &it.place);
            for place in user.more().places.iter().chain(temporary) {
                staff.entry(place).or_default().push(user);
            }
        }
        let mut attached: BTreeMap<ObjectId, Vec<Stored>> = BTreeMap::new();
        for object in org.attachments.objects() {
            if let Some(it) = object.attachment().filter(|it| redact::is_sent(it.value.kind())) {
                attached.entry(it.target.clone()).or_default().push(object);
            }
        }
        // Planning keeps all other names apart.
        let external_ids = org.attachments.iter().filter_map(external_id_of).map(|it| it.as_str());
        let ambiguous = (external_ids.filter(|name| name.contains(['@', ':'])))
            .map(|name| (name, names::owners(org, name)))
            .filter(|(_, subjects)| names::unique(subjects.iter().copied()).is_none())
            .collect();
        let first = (Secret::CertificateFingerprint([0; 32]), false, Arc::default());
        let certificates = (state.by_secret.range(first..))
            .filter_map(|(_, _, id)| state.credentials.get(&**id))
            .filter(|it| {
                !it.revoked
                    && it.kind.org() == Some(&org.org.org)
                    && state.principal(it).subject().is_some()
            })
            .map(|it| it.secret.clone());
        Self {
            state,
            org,
            staff,
            attached,
            ambiguous,
            certificates: Arc::new(certificates.collect()),
        }
    }

    /// The catalogue, the bundles and the applications. A follower never contacts an issuer, so
    /// `fetched` supplies the keys at a URL.
    pub fn common(&self, fetched: impl Fn(&Issuer, &str) -> Vec<PublicKey>) -> Selection {
        let Self { state, org, .. } = self;
        let mut all = Vec::from_iter(
            [ObjectId::Cluster, ObjectId::Platform].iter().filter_map(|id| state.get(id)),
        );
        self.push(&mut all, Stored::Org(org.org.clone()));
        if let Some(mut settings) = org.settings.clone() {
            for issuer in &mut Arc::make_mut(&mut settings).issuers {
                if let KeySource::Url(url) = &issuer.keys {
                    issuer.keys = KeySource::Fixed(fetched(issuer, url));
                }
            }
            self.push(&mut all, Stored::Settings(settings));
        }
        all.extend(org.resources.values().cloned().map(Stored::Resource));
        all.extend(org.endpoints.values().cloned().map(Stored::Endpoint));
        all.extend(org.groups.values().cloned().map(Stored::Group));
        all.extend(org.scopes.values().cloned().map(Stored::Scope));
        org.entities.values().for_each(|it| self.push(&mut all, Stored::Entity(it.clone())));
        all.extend(org.controls.values().cloned().map(Stored::Control));
        all.extend(org.sets.values().cloned().map(Stored::Set));
        all.extend(org.roles.values().cloned().map(Stored::Role));
        for it in org.applications.values() {
            if org.attachments.directory(&it.org, &it.id).is_none() {
                self.push(&mut all, Stored::Application(it.clone()));
                // Revoked keys too, because an application without any key is not locked out.
                all.extend(state.keys_of(it).cloned().map(Stored::Credential));
            }
        }
        Selection(Part { objects: all, extent: None })
    }

    /// A follower's places, people and enforcement points.
    pub fn local(&self, follower: &Follower) -> Selection {
        let Self { state, org, .. } = self;
        let (mut all, mut users) = (Vec::new(), BTreeMap::new());
        for place in self.places(follower) {
            users.extend(
                self.staff.get(&place).into_iter().flatten().map(|it| (it.id.as_str(), *it)),
            );
            match &place {
                Place::Org => {}
                Place::Zone(code) => all.extend(org.zones.get(code).cloned().map(Stored::Zone)),
                Place::Concept(code) => {
                    all.extend(org.concepts.get(code).cloned().map(Stored::Concept))
                }
                Place::Store(code) => {
                    all.extend(org.stores.get(code).cloned().map(Stored::Store));
                    all.extend(org.overrides.get(code).cloned().map(Stored::Override));
                    all.extend(org.tills_of(code).cloned().map(Stored::Till));
                }
            }
        }
        let groups = BTreeSet::from_iter(
            users.values().flat_map(|it| &it.more().groups).map(|it| &it.group),
        );
        for group in groups.into_iter().filter_map(|id| org.user_groups.get(id)) {
            self.push(&mut all, Stored::UserGroup(group.clone()));
        }
        users.values().for_each(|user| self.push(&mut all, Stored::User(Arc::clone(user))));
        let points = follower.enforcement_points.iter().filter_map(|id| state.credentials.get(id));
        all.extend(points.cloned().map(Stored::Credential));

        let is_included = |subject: &Subject<'_>| !matches!(subject, Subject::User(id) if !users.contains_key(id));
        let ambiguous =
            self.ambiguous.iter().filter(|(_, subjects)| subjects.iter().any(is_included));
        let extent = Extent {
            place: follower.place.clone(),
            has_emails: follower.emails,
            certificates: self.certificates.clone(),
            ambiguous_names: ambiguous.map(|(name, _)| Arc::from(*name)).collect(),
        };
        Selection(Part { objects: all, extent: Some(extent) })
    }

    /// The places within a follower's, and those above them. Stores come last.
    fn places(&self, follower: &Follower) -> Vec<Place> {
        let org = self.org;
        let (mut zones, mut concepts) = match &follower.place {
            Place::Org => {
                (org.zones.keys().cloned().collect(), org.concepts.keys().cloned().collect())
            }
            Place::Zone(code) => (org.zones_below(code), BTreeSet::new()),
            Place::Concept(code) => (BTreeSet::new(), org.concepts_below(code)),
            Place::Store(_) => Default::default(),
        };
        let stores = org.stores_in(&follower.place);
        for store in stores.iter().filter_map(|code| org.stores.get(code)) {
            zones.extend(store.zone.clone());
            concepts.extend(store.concept.clone());
        }
        let zones = zones.iter().flat_map(|it| org.zones_above(Some(it))).cloned().map(Place::Zone);
        let concepts = concepts
            .iter()
            .flat_map(|it| org.concepts_above(Some(it)))
            .cloned()
            .map(Place::Concept);
        let above = BTreeSet::from_iter(
            zones.chain(concepts).chain(follower.org_wide_users.then_some(Place::Org)),
        );
        above.into_iter().chain(stores.into_iter().map(Place::Store)).collect()
    }

    /// Adds an object with its attachments.
    fn push(&self, all: &mut Vec<Stored>, object: Stored) {
        let attached = self.attached.get(&object.id());
        all.push(object);
        all.extend(attached.into_iter().flatten().cloned());
    }
}

/// Builds a follower's state from the common part and its own. `clock` is [`State::clock`].
pub fn assemble([common, local]: [&Part; 2], revision: Revision, clock: Tick) -> State {
    let cluster_version = VersionRange::SUPPORTED.max;
    let mut state = State { revision, clock, tick: clock, cluster_version, ..State::default() };
    common.objects.iter().chain(&local.objects).for_each(|object| state.put(object));
    if let Some(org) =
        common.objects.iter().find_map(Stored::org).and_then(|it| state.orgs.get_mut(it))
    {
        Arc::make_mut(org).extent = local.extent.clone().map(Arc::new);
    }
    state
}
