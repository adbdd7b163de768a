//! Projects an organisation onto a follower's place.
//!
//! At the same revision and time, a copy never permits what the cluster denies, and agrees with it
//! for the included subjects at its place.
//!
//! A [`Selection`] only shares objects with the state, so it is cheap to make and to compare. `redact`
//! then removes what a shop does not need.

mod ambiguous;
mod changes;
mod redact;

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::follower::{Extent, Follower};
use bailiwick_model::hours::Hours;
use bailiwick_model::ids::{ObjectId, Revision, Tick, UserGroupId};
use bailiwick_model::issuer::{Issuer, KeySource, PublicKey};
use bailiwick_model::object::{Object, Secret, User};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::version::{ClusterVersion, VersionRange};
use serde::{Deserialize, Serialize};

pub use self::changes::Changes;

/// The newest cluster version whose data a copy has. `redact` removes what later versions add, so
/// followers of the preceding release keep working after `cluster upgrade`.
pub const COPY_VERSION: ClusterVersion = ClusterVersion::V5;

/// The version from which a follower also gets trials, which change no verdict.
pub const TRIALS_VERSION: ClusterVersion = ClusterVersion::V6;

/// Selects the objects for the followers of one organisation.
pub struct Projector<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// The ambiguous names of applications, which every copy includes.
    ambiguous: Vec<&'a str>,
    certificates: Arc<BTreeSet<Secret>>,
}

/// The objects of a part as they are stored. Equal selections give equal parts.
#[derive(PartialEq, Eq)]
pub struct Selection(Part);

/// One of the two parts of a copy: what all followers of an organisation share, or one's own.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Part {
    pub objects: Vec<Object>,
    /// `None` in the common part.
    extent: Option<Extent>,
}

impl<'a> Projector<'a> {
    /// Reads no user: each selection looks up those that it includes.
    pub fn new(state: &'a State, org: &'a OrgState) -> Self {
        let applications = org.applications.values();
        let ambiguous = applications.flat_map(|it| ambiguous::of_application(org, it)).collect();

        let first = (Secret::CertificateFingerprint([0; 32]), false, Arc::default());
        let certificates = (state.by_secret.range(first..))
            .filter_map(|(_, _, id)| state.credentials.get(&**id))
            .filter(|it| {
                !it.revoked
                    && it.kind.org() == Some(&org.org.org)
                    && state.principal(it).subject().is_some()
            })
            .map(|it| it.secret.clone());
        Self { state, org, ambiguous, certificates: Arc::new(certificates.collect()) }
    }

    /// The catalogue, the bundles and the applications. A follower never contacts an issuer, so
    /// `fetched` supplies the keys at a URL.
    pub fn common(&self, fetched: impl Fn(&Issuer, &str) -> Vec<PublicKey>) -> Selection {
        let Self { state, org, .. } = self;
        let mut all = Vec::from_iter(
            [ObjectId::Cluster, ObjectId::Platform].iter().filter_map(|id| state.get(id)),
        );
        self.push(&mut all, Object::Org(org.org.clone()));

        if let Some(mut settings) = org.settings.clone() {
            for issuer in &mut Arc::make_mut(&mut settings).issuers {
                if let KeySource::Url(url) = &issuer.keys {
                    issuer.keys = KeySource::Fixed(fetched(issuer, url));
                }
            }
            self.push(&mut all, Object::Settings(settings));
        }

        all.extend(org.resources.values().cloned().map(Object::Resource));
        all.extend(org.endpoints.values().cloned().map(Object::Endpoint));
        all.extend(org.groups.values().cloned().map(Object::Group));
        all.extend(org.scopes.values().cloned().map(Object::Scope));
        org.entities.values().for_each(|it| self.push(&mut all, Object::Entity(it.clone())));
        all.extend(org.controls.values().cloned().map(Object::Control));
        all.extend(org.sets.values().cloned().map(Object::Set));
        all.extend(org.roles.values().cloned().map(Object::Role));

        for it in org.applications.values() {
            if org.attachments.directory(&it.org, &it.id).is_none() {
                self.push(&mut all, Object::Application(it.clone()));
                // Revoked keys too, because an application without any key is not locked out.
                all.extend(state.keys_of(it).cloned().map(Object::Credential));
            }
        }
        Selection(Part { objects: all, extent: None })
    }

    /// A follower's places, hours, rules, people and enforcement points.
    pub fn local(&self, follower: &Follower) -> Selection {
        let Self { state, org, .. } = self;
        let places = self.places(follower);
        let users = org.users_with_places(&places);

        let mut all = Vec::new();
        for place in &places {
            match place {
                Place::Org => {}
                Place::Zone(code) => all.extend(org.zones.get(code).cloned().map(Object::Zone)),
                Place::Concept(code) => {
                    all.extend(org.concepts.get(code).cloned().map(Object::Concept))
                }
                Place::Store(code) => {
                    all.extend(org.stores.get(code).cloned().map(Object::Store));
                    all.extend(org.overrides.get(code).cloned().map(Object::Override));
                    all.extend(org.tills_of(code).cloned().map(Object::Till));
                }
            }
        }

        let covered = BTreeSet::from_iter(places.into_iter().chain([Place::Org]));
        let hours = covered.iter().flat_map(|place| self.hours_of(place));
        all.extend(hours.cloned().map(Object::Hours));

        // Owners hold the rules of groups without local members too.
        let rules = Vec::from_iter(org.rules.iter().filter(|rule| applies_within(rule, &covered)));
        let mut groups = self.groups_of(&users, &covered);
        groups.extend(rules.iter().map(|rule| &rule.terms.group));
        for group in groups.into_iter().filter_map(|id| org.user_groups.get(id)) {
            self.push(&mut all, Object::UserGroup(group.clone()));
        }
        all.extend(rules.into_iter().cloned().map(Object::Rule));

        for &user in &users {
            self.push(&mut all, Object::User(user.clone()));
        }
        let points = follower.enforcement_points.iter().filter_map(|id| state.credentials.get(id));
        // A store can have left the zone of a key since the follower accepted it.
        let points = points.filter(|point| state.may_call_follower(org, point, &follower.place));
        all.extend(points.cloned().map(Object::Credential));

        let of_users = users.iter().flat_map(|&user| ambiguous::of_user(org, user));
        let ambiguous = self.ambiguous.iter().copied().chain(of_users);
        let extent = Extent {
            place: follower.place.clone(),
            has_emails: follower.emails,
            certificates: self.certificates.clone(),
            ambiguous_names: ambiguous.map(Arc::<str>::from).collect(),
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

    /// A place's own hours, weekly and dated.
    fn hours_of(&self, place: &Place) -> impl Iterator<Item = &'a Arc<Hours>> {
        let from = self.org.hours.range((place.clone(), None)..).map(|(_, hours)| hours);
        from.take_while(move |hours| hours.place == *place)
    }

    /// The groups of some users, except for those that they have only at other places.
    fn groups_of(
        &self,
        users: &[&'a Arc<User>],
        places: &BTreeSet<Place>,
    ) -> BTreeSet<&'a UserGroupId> {
        let memberships = users.iter().flat_map(|&user| self.org.memberships_of(user));
        let local = memberships.filter(|it| it.place.is_none_or(|place| places.contains(place)));
        local.map(|membership| membership.group).collect()
    }

    /// Adds an object with its attachments.
    fn push(&self, all: &mut Vec<Object>, object: Object) {
        let attached = self.org.attachments.objects_of(object.id());
        all.push(object);
        all.extend(attached.filter(redact::is_sent));
    }
}

/// Builds a follower's state from the common part and its own. `clock` is [`State::clock`].
pub fn assemble([common, local]: [&Part; 2], revision: Revision, clock: Tick) -> State {
    let cluster_version = VersionRange::SUPPORTED.max;
    let mut state = State { revision, clock, tick: clock, cluster_version, ..State::default() };
    common.objects.iter().chain(&local.objects).for_each(|object| state.put(object));
    if let Some(org) =
        common.objects.iter().find_map(Object::org).and_then(|it| state.orgs.get_mut(it))
    {
        Arc::make_mut(org).extent = local.extent.clone().map(Arc::new);
    }
    state
}

fn applies_within(rule: &AccessRule, places: &BTreeSet<Place>) -> bool {
    rule.terms.at.is_empty() || rule.terms.at.iter().any(|place| places.contains(place))
}
