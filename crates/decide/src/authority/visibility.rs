//! Decides what a viewer sees. Every query, count, completion and watch takes a `Viewer` and is
//! filtered by `visible`.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::codec::{IdKind, reserved_org};
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, RuleId, StoreCode, UserId};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{
    AttachmentKind, CredentialKind, Delta, Object, Platform, RecordId, RecordValue, Secret, Store,
    User, UserType,
};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
use bailiwick_model::reach::{Reach, stores_in};
use bailiwick_model::request::Subject;
use bailiwick_model::state::{OrgState, Rules, State};
use imbl::{OrdMap, OrdSet};

use crate::authority::authorize::{may_schedule, may_submit};
use crate::authority::former_staff::FormerStaff;
use crate::authority::place_view::PlaceView;
use crate::authority::reviews::{sees_items, sees_review};
use crate::authority::rights::AdminRights;
use crate::evaluate::people::named_place;

/// An authenticated credential on whose behalf something is read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Viewer {
    pub credential: CredentialId,
    pub label: Arc<str>,
    pub principal: Principal,
}

impl Viewer {
    /// Returns the viewer for a credential's secret. `None` if the credential is unknown, revoked
    /// or out of its time limits, or if its holder doesn't exist or is suspended.
    pub fn of_secret(state: &State, secret: &Secret) -> Option<Self> {
        Self::of_credential(state, &state.credential_with(secret)?.id)
    }

    /// Like `of_secret`, by the credential's id.
    pub fn of_credential(state: &State, id: &CredentialId) -> Option<Self> {
        let credential = state.credentials.get(id)?;
        let principal = state.principal(credential);

        let is_valid = !credential.revoked
            && credential.bounds.hold(state.clock)
            && is_active(state, &principal)
            && !state.has_lost_issuer(credential)
            && !(matches!(principal, Principal::Follower { .. })
                && state.is_retired_key(credential));
        is_valid.then(|| Self {
            credential: credential.id.clone(),
            label: credential.label.as_str().into(),
            principal,
        })
    }

    /// Returns the viewer for an actor; `None` for the cluster itself.
    pub fn of_actor(state: &State, actor: &Actor) -> Option<Self> {
        match actor {
            Actor::System => None,
            Actor::Credential(id) => Self::of_credential(state, id),
        }
    }

    /// The viewer's own organisation, and the default for its requests. Only operators have none.
    /// Platform roles have the reserved code, so they are subject to quotas and match no real one.
    pub fn org(&self) -> Option<&OrgCode> {
        match &self.principal {
            Principal::Platform(_) => Some(reserved_org()),
            other => other.org(),
        }
    }

    /// Returns whether the viewer may ask for decisions about a subject of an org, and for their
    /// explanations. An enforcement point may ask about the subjects at its place, an application
    /// about itself, and a user about themselves and the users they see (UM-2). If the request
    /// names a place, a user must know it too.
    pub fn may_check(
        &self,
        state: &State,
        org: &str,
        subject: Subject<'_>,
        place: Option<&str>,
    ) -> bool {
        if self.org().is_some_and(|own| own.as_str() != org) {
            return false;
        }

        match &self.principal {
            Principal::Operator => true,
            Principal::EnforcementPoint { .. } => {
                self.is_local_subject(state, subject)
                    && place.is_none_or(|place| self.is_local_place(state, place))
            }
            Principal::Application { application, .. }
            | Principal::Directory { id: application, .. } => {
                matches!(subject, Subject::Application(id) if id == application.as_str())
            }
            Principal::User { .. } => self.admin_rights(state).is_some_and(|rights| {
                rights.reads_all()
                    || (sees_subject(&rights, subject)
                        && place.is_none_or(|place| user_knows_place(&rights, place)))
            }),
            Principal::Follower { .. } | Principal::Invitation { .. } | Principal::Platform(_) => {
                false
            }
        }
    }

    /// Returns whether an answer may depend on whether a place exists and is open. For a user, it
    /// may if they act there or see it (UM-2).
    pub fn knows_place(&self, state: &State, place: &str) -> bool {
        self.is_local_place(state, place)
            && self.admin_rights(state).is_none_or(|rights| user_knows_place(&rights, place))
    }

    /// Returns the viewer with which to read an older state, because present rights also decide
    /// what a viewer may see of the past. A user who reads everything sees what the owners at
    /// that time saw. Other users get `None` unless they had the same rights then.
    pub fn at(&self, now: &State, then: &State) -> Option<Self> {
        let Principal::User { org, .. } = &self.principal else { return Some(self.clone()) };
        let rights = self.admin_rights(now)?;
        if !rights.reads_all() {
            let is_unchanged = self.admin_rights(then).is_some_and(|past| past.equals(&rights));
            return is_unchanged.then(|| self.clone());
        }

        let past_owner = then.orgs.get(org).and_then(|org| org.owners().find(|user| user.active));
        let principal = match past_owner {
            Some(owner) => Principal::User { org: org.clone(), user: owner.id.clone() },
            None => self.principal.clone(),
        };
        Some(Self { principal, ..self.clone() })
    }

    /// Returns the administrative rights of the credential's user; `None` if it has no user, or the
    /// user isn't active.
    pub fn admin_rights<'a>(&self, state: &'a State) -> Option<AdminRights<'a>> {
        match &self.principal {
            Principal::User { org, user } => {
                AdminRights::for_user(state, org.as_str(), user.as_str())
            }
            Principal::Operator
            | Principal::EnforcementPoint { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Follower { .. }
            | Principal::Platform(_)
            | Principal::Invitation { .. } => None,
        }
    }

    /// Whether there is anything that the viewer may change.
    pub fn administers(&self, state: &State) -> bool {
        matches!(self.principal, Principal::Operator)
            || self.admin_rights(state).is_some_and(|rights| rights.administers())
    }

    /// Returns whether the viewer reads everything in an org. Only such viewers get answers about
    /// the org as a whole: its lint, diff, export and feed of denied calls.
    pub fn reads_all(&self, state: &State, org: &str) -> bool {
        self.principal == Principal::Operator
            || (self.sees_org(org) && self.admin_rights(state).is_some_and(|it| it.reads_all()))
    }

    /// Returns whether the viewer is an operator, or an owner of the org. This authorizes changes,
    /// so reads use [`Self::reads_all`].
    pub fn sees_all(&self, state: &State, org: &str) -> bool {
        match &self.principal {
            Principal::Operator => true,
            Principal::User { org: own, .. } => {
                own.as_str() == org
                    && self.admin_rights(state).is_some_and(|rights| rights.is_owner())
            }
            Principal::EnforcementPoint { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Follower { .. }
            | Principal::Platform(_)
            | Principal::Invitation { .. } => false,
        }
    }

    /// Returns whether the viewer sees an org at all. To credentials of other orgs it is unknown,
    /// whatever its state. An enforcement point can list nothing.
    pub fn sees_org(&self, org: &str) -> bool {
        match &self.principal {
            Principal::Operator => true,
            Principal::User { org: own, .. } => own.as_str() == org,
            Principal::EnforcementPoint { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Follower { .. }
            | Principal::Platform(_)
            | Principal::Invitation { .. } => false,
        }
    }

    /// Whether the viewer sees the cluster: its nodes, its terms, its disks.
    pub fn sees_cluster(&self) -> bool {
        match &self.principal {
            Principal::Operator | Principal::User { .. } => true,
            Principal::EnforcementPoint { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Follower { .. }
            | Principal::Platform(_)
            | Principal::Invitation { .. } => false,
        }
    }

    /// The user behind the credential.
    pub fn user(&self) -> Option<&UserId> {
        match &self.principal {
            Principal::User { user, .. } => Some(user),
            Principal::Operator
            | Principal::EnforcementPoint { .. }
            | Principal::Application { .. }
            | Principal::Directory { .. }
            | Principal::Follower { .. }
            | Principal::Platform(_)
            | Principal::Invitation { .. } => None,
        }
    }
}

/// Returns whether a user sees the subject of a check. A till is visible with its store.
fn sees_subject(rights: &AdminRights<'_>, subject: Subject<'_>) -> bool {
    let org = || rights.org.org.org.clone();
    let sees_store = |code: &str| {
        code.parse().is_ok_and(|code: StoreCode| sees(rights, &ObjectId::Store(org(), code)))
    };

    match subject {
        Subject::User(id) => id.parse().is_ok_and(|id: UserId| sees_user(rights, &id)),
        Subject::Store(code) => sees_store(code),
        Subject::Till(id) => id.rsplit_once('/').is_some_and(|(code, _)| sees_store(code)),
        Subject::Application(id) => {
            id.parse().is_ok_and(|id| sees(rights, &ObjectId::Application(org(), id)))
        }
    }
}

/// Returns whether a user acts at a place or sees it. Whoever acts in the whole org may also learn
/// that a place doesn't exist.
fn user_knows_place(rights: &AdminRights<'_>, place: &str) -> bool {
    let is_known = |place: Place| {
        place == Place::Org
            || rights.reaches(&place)
            || sees(rights, &place.id(&rights.org.org.org))
    };
    rights.reaches(&Place::Org) || named_place(rights.org, place, true).is_ok_and(is_known)
}

/// Returns whether the holder of a credential exists and is not suspended.
fn is_active(state: &State, principal: &Principal) -> bool {
    match principal {
        Principal::Operator => true,
        Principal::EnforcementPoint { org, .. } | Principal::Follower { org } => {
            state.orgs.contains_key(org)
        }
        // Version 1 does not reserve the code, and an organisation's keys must not become roles.
        Principal::Platform(_) => !state.orgs.contains_key(reserved_org()),
        Principal::Application { org, application: id } | Principal::Directory { org, id } => {
            state.orgs.get(org).and_then(|o| o.applications.get(id)).is_some_and(|a| a.active)
        }
        Principal::User { org, user } | Principal::Invitation { org, user } => {
            state.orgs.get(org).and_then(|o| o.users.get(user)).is_some_and(|u| u.active)
        }
    }
}

/// Whether a viewer sees an object. Owners and auditors see all of their org. Other users see
/// themselves, and what their type and their permission sets allow (UM-2, UM-3).
pub fn visible(viewer: &Viewer, state: &State, id: &ObjectId) -> bool {
    match &viewer.principal {
        Principal::Operator => match id {
            ObjectId::Credential(id) => state.credentials.contains_key(id),
            _any => true,
        },
        Principal::User { .. } => {
            viewer.admin_rights(state).is_some_and(|rights| sees(&rights, id))
        }
        Principal::EnforcementPoint { .. }
        | Principal::Application { .. }
        | Principal::Directory { .. }
        | Principal::Follower { .. }
        | Principal::Platform(_)
        | Principal::Invitation { .. } => false,
    }
}

/// Returns whether a user sees an object. An object at a place needs View on its sub-module there;
/// a bundle, which has no place, needs View on its sub-module at any place. An admin sees the
/// places within their own, standard users whose places all lie there, and all bundles.
pub fn sees(rights: &AdminRights<'_>, id: &ObjectId) -> bool {
    let own_org = &rights.org.org.org;
    if id.org().is_some_and(|org| org != own_org) {
        return false;
    }

    if rights.reads_all() {
        return match id {
            // The ID of a credential does not name its org.
            ObjectId::Credential(id) => {
                credential_kind(rights, id).and_then(CredentialKind::org) == Some(own_org)
            }
            _of_the_org => true,
        };
    }

    match id {
        ObjectId::User(_, user) => sees_user(rights, user),
        ObjectId::Credential(id) => sees_credential(rights, id),
        ObjectId::Zone(_, code) => sees_at(rights, AdminModule::Places, &Place::Zone(code.clone())),
        ObjectId::Concept(_, code) => {
            sees_at(rights, AdminModule::Places, &Place::Concept(code.clone()))
        }
        ObjectId::Store(_, code) | ObjectId::Till(_, code, _) | ObjectId::Override(_, code) => {
            sees_at(rights, AdminModule::Stores, &Place::Store(code.clone()))
        }
        ObjectId::Resource(..) | ObjectId::Endpoint(..) => {
            rights.holds_anywhere(AdminModule::Catalogue, Action::View)
        }
        ObjectId::Group(..) => sees_bundles(rights, AdminModule::AccessGroups),
        ObjectId::Scope(..) | ObjectId::Entity(..) => {
            sees_bundles(rights, AdminModule::ScopesAndEntities)
        }
        ObjectId::Control(..) => sees_bundles(rights, AdminModule::AccessControls),
        ObjectId::UserGroup(..) => sees_bundles(rights, AdminModule::UserGroups),
        ObjectId::Set(..) => sees_bundles(rights, AdminModule::PermissionSets),
        ObjectId::Role(..) => sees_bundles(rights, AdminModule::Roles),
        ObjectId::Application(..) => {
            rights.holds(AdminModule::Applications, Action::View, &Place::Org)
        }
        ObjectId::Org(_) => rights.administers(),
        ObjectId::Cluster | ObjectId::Platform | ObjectId::Clock | ObjectId::Settings(_) => {
            rights.is_admin()
        }
        ObjectId::Proposal(..) => takes_part(rights, id),
        ObjectId::Retired(..) => sees_encoded_id(rights, id),
    }
}

fn sees_at(rights: &AdminRights<'_>, sub_module: AdminModule, place: &Place) -> bool {
    rights.holds(sub_module, Action::View, place) || (rights.is_admin() && rights.reaches(place))
}

/// For a user other than an owner, a credential is visible with the user or application that holds
/// it.
fn sees_credential(rights: &AdminRights<'_>, id: &CredentialId) -> bool {
    let own_org = &rights.org.org.org;
    match credential_kind(rights, id) {
        Some(CredentialKind::User { org, user } | CredentialKind::Invitation { org, user }) => {
            org == own_org && sees_user(rights, user)
        }
        Some(CredentialKind::Application { org, .. }) => {
            org == own_org && rights.holds(AdminModule::Applications, Action::View, &Place::Org)
        }
        Some(CredentialKind::Operator | CredentialKind::EnforcementPoint { .. }) | None => false,
    }
}

fn credential_kind<'a>(rights: &AdminRights<'a>, id: &CredentialId) -> Option<&'a CredentialKind> {
    rights.state.credentials.get(id).map(|credential| &credential.kind)
}

/// Decides for the kinds of objects whose IDs are encoded as [`ObjectId::Retired`].
fn sees_encoded_id(rights: &AdminRights<'_>, id: &ObjectId) -> bool {
    match id.classify() {
        IdKind::Record(record) => sees_record(rights, &record),
        IdKind::Attachment(AttachmentKind::Exclusions, _) => rights.is_admin(),
        IdKind::Attachment(AttachmentKind::Modules, _) => {
            rights.is_admin() || rights.holds_anywhere(AdminModule::PermissionSets, Action::View)
        }
        // It names the limits of every place. A list of rules has those that the user sees.
        IdKind::Attachment(AttachmentKind::Limits, _) => false,
        IdKind::Attachment(_, target) => sees(rights, &target),
        IdKind::Rule(id) => sees_rule(rights, &id),
        IdKind::Hours(place, _) => sees_hours(rights, &place),
        IdKind::Tombstone(_) | IdKind::Erasure(_) | IdKind::AuditRetention | IdKind::Object => {
            false
        }
    }
}

/// A rule is visible with its user group, unless it applies only at other people's places.
fn sees_rule(rights: &AdminRights<'_>, id: &RuleId) -> bool {
    let applies_at_own_places = |rule: &AccessRule| {
        let shared = rule.terms.reach().and(rights.org, &Reach::of_user(rights.user));
        !shared.places(rights.org).is_empty()
    };
    let rule = rights.org.rules.get(id.as_str());

    sees_bundles(rights, AdminModule::UserGroups)
        && (rights.reaches(&Place::Org) || rule.is_some_and(|it| applies_at_own_places(it)))
}

/// Hours are visible with their place, and to those who see a store that inherits them.
fn sees_hours(rights: &AdminRights<'_>, place: &Place) -> bool {
    let inherits_them = |own: &Place| {
        place.covers(rights.org, own)
            && (rights.is_admin() || rights.holds(AdminModule::Stores, Action::View, own))
    };
    sees(rights, &place.id(&rights.org.org.org))
        || rights.user.more().places.iter().any(inherits_them)
}

fn sees_record(rights: &AdminRights<'_>, id: &RecordId) -> bool {
    match id {
        RecordId::Review(id) => sees_review(rights, id),
        RecordId::ReviewedUser(id, user) => sees_review(rights, id) && sees_items(rights, user),
        RecordId::Schedule(_) => takes_part(rights, &id.object_id(&rights.org.org.org)),
    }
}

/// Whether a user is the author of a proposal or a schedule, or could make its change. Others may
/// not know the objects that it is about, unless they read everything, and never act on it.
pub fn takes_part(rights: &AdminRights<'_>, id: &ObjectId) -> bool {
    let is_author = |user: &Option<UserId>| user.as_ref() == Some(&rights.user.id);
    let sees_places = |command: &Command| {
        PlaceView::for_user(rights).is_none_or(|places| !places.hides_command(command))
    };

    match (id, id.classify()) {
        _ if rights.is_owner() => true,
        (ObjectId::Proposal(_, id), _) => rights.org.proposals.get(id).is_some_and(|proposal| {
            is_author(&proposal.user)
                || (may_submit(rights, &Mutation::from(&**proposal))
                    && sees_places(proposal.requested()))
        }),
        (_, IdKind::Record(RecordId::Schedule(id))) => {
            rights.org.records.schedule(id).is_some_and(|(_, schedule)| {
                is_author(&schedule.user)
                    || (may_schedule(rights, &Mutation::from(&*schedule.command))
                        && sees_places(&schedule.command))
            })
        }
        _other => false,
    }
}

/// Users see themselves, those whom they manage, and those at all of whose places they hold View on
/// *Users*.
fn sees_user(rights: &AdminRights<'_>, id: &UserId) -> bool {
    let Some(user) = rights.org.users.get(id) else { return false };
    user.id == rights.user.id
        || rights.manages(user)
        || views_at_all_places(rights, AdminModule::Users, user)
}

/// Whether the viewer holds View on a sub-module at all of a user's places. Without any, an owner
/// counts as at `org`, and anyone else is hidden.
fn views_at_all_places(rights: &AdminRights<'_>, sub_module: AdminModule, user: &User) -> bool {
    let places = match user.more().places.as_slice() {
        [] if user.user_type == UserType::Owner => &[Place::Org],
        places => places,
    };
    !places.is_empty() && places.iter().all(|place| rights.holds(sub_module, Action::View, place))
}

/// Returns a copy of the state that has only what a viewer sees, with counts to match. `None` if
/// the viewer sees everything. The copy takes time for each object, so it is meant for checking
/// whole files, not for pages of a list.
pub fn reduced(state: &State, viewer: &Viewer) -> Option<State> {
    let visibility = Visibility::new(state, viewer);
    let Cow::Owned(shown) = &visibility.state else { return None };

    let mut seen = State {
        revision: state.revision,
        tick: state.tick,
        cluster_version: state.cluster_version,
        cluster: state.cluster.clone(),
        clock: state.clock,
        ..State::default()
    };
    let Some(rights) = &visibility.rights else { return Some(seen) };
    seen.platform = shown.platform.clone();

    let is_visible = |object: &Object| match object {
        Object::Org(_) => true,
        Object::Store(store) => visibility.sees_store(&store.code),
        Object::Till(till) => visibility.sees_store(&till.store),
        Object::Platform(_) | Object::Cluster(_) | Object::Clock(_) => false,
        other => sees(rights, &other.id()),
    };
    shown.objects().filter(is_visible).for_each(|object| seen.put(&object));

    // An admin's import skips removed users too. Creating such a user would reveal as much.
    if rights.is_admin()
        && let Some(org) = seen.orgs.get_mut(&rights.org.org.org)
    {
        Arc::make_mut(org).former_identifiers = rights.org.former_identifiers.clone();
    }
    Some(seen)
}

/// The part of a state that a viewer sees, for lists. Kinds of objects that the viewer sees either
/// completely or not at all are shared or left out as a whole. Stores and users are filtered row by
/// row. So the cost of a page depends only on what it shows.
pub struct Visibility<'a> {
    /// The state without the objects that are left out as a whole.
    pub state: Cow<'a, State>,
    /// The rights of the viewer; `None` if the viewer sees everything or nothing.
    rights: Option<AdminRights<'a>>,
    /// A store and its tills are visible if both reaches cover the store.
    stores: [Reach; 2],
}

impl<'a> Visibility<'a> {
    /// Prepares what a viewer sees. A viewer who is not a user is not filtered here, so the caller
    /// must have checked that it may read the org.
    pub fn new(state: &'a State, viewer: &Viewer) -> Self {
        match viewer.admin_rights(state) {
            Some(rights) if !rights.reads_all() => Self::filtered(rights),
            // A user who is suspended or removed sees nothing.
            None if viewer.user().is_some() => Self::unfiltered(Cow::Owned(State::default())),
            Some(_) | None => Self::unfiltered(Cow::Borrowed(state)),
        }
    }

    fn unfiltered(state: Cow<'a, State>) -> Self {
        Self { state, rights: None, stores: [Reach::Everywhere, Reach::Everywhere] }
    }

    fn filtered(rights: AdminRights<'a>) -> Self {
        let own = Reach::of_user(rights.user);
        let mut views = rights.views(AdminModule::Stores);
        // View at all own places is no further limit. With one limit, stores are faster to count.
        if let Reach::At(places) = &own
            && places.iter().all(|place| views.covers(rights.org, place))
        {
            views = Reach::Everywhere;
        }

        let state = Cow::Owned(without_hidden_kinds(&rights));
        Self { state, rights: Some(rights), stores: [own, views] }
    }

    /// Returns whether the viewer sees everything.
    pub fn sees_all(&self) -> bool {
        matches!(self.state, Cow::Borrowed(_))
    }

    /// The places that messages may name. `None` if none is hidden.
    pub fn places(&self) -> Option<PlaceView> {
        self.rights.as_ref().and_then(PlaceView::for_user)
    }

    /// Returns the place that closes a store. If that is hidden, the store counts as closed by
    /// itself: the reason stays hidden, and nobody takes the store for open.
    pub fn closed_by(&self, org: &OrgState, store: &Store) -> Option<Place> {
        let place = self.rights.as_ref().map_or(org, |rights| rights.org).closed_by(store)?;
        Some(if place.is_known(org) { place } else { Place::Store(store.code.clone()) })
    }

    /// Like `closed_by`, for any place.
    pub fn place_closed_by(&self, org: &OrgState, place: Place) -> Option<Place> {
        let closed =
            self.rights.as_ref().map_or(org, |rights| rights.org).place_closed_by(&place)?;
        Some(if closed.is_known(org) { closed } else { place })
    }

    pub fn sees_user(&self, id: &UserId) -> bool {
        self.rights.as_ref().is_none_or(|rights| sees_user(rights, id))
    }

    /// Returns how many users of a set the viewer sees.
    pub fn users(&self, users: Option<&OrdSet<UserId>>) -> u64 {
        let all = users.into_iter().flatten();
        if self.rights.is_none() {
            users.map_or(0, OrdSet::len) as u64
        } else {
            all.filter(|id| self.sees_user(id)).count() as u64
        }
    }

    /// Returns whether the viewer sees a store and its tills. Uses the org's complete zones, since
    /// a viewer may see a store but not its zone.
    pub fn sees_store(&self, code: &StoreCode) -> bool {
        let covers = |org: &OrgState| {
            self.stores.iter().all(|reach| reach.covers(org, &Place::Store(code.clone())))
        };
        self.rights.as_ref().is_none_or(|rights| covers(rights.org))
    }

    /// Returns how many stores of a set the viewer sees.
    pub fn stores(&self, stores: Option<&OrdSet<StoreCode>>) -> u64 {
        let Some(stores) = stores else { return 0 };
        if self.store_limits().next().is_none() {
            stores.len() as u64
        } else {
            stores.iter().filter(|code| self.sees_store(code)).count() as u64
        }
    }

    fn store_limits(&self) -> impl Iterator<Item = &Vec<Place>> {
        self.stores
            .iter()
            .filter_map(|reach| if let Reach::At(places) = reach { Some(places) } else { None })
    }

    /// Returns sets that contain all visible stores, and maybe others; `None` if all stores are
    /// visible.
    pub fn store_sets(&self) -> Option<Vec<OrdSet<StoreCode>>> {
        let (rights, places) = self.rights.as_ref().zip(self.store_limits().next())?;
        Some(places.iter().flat_map(|place| stores_in(rights.org, place)).collect())
    }

    /// Returns the number of visible stores, if it is known without counting them one by one. It
    /// isn't if there are both zones and concepts, since these may have stores in common.
    pub fn store_total(&self) -> Option<u64> {
        let places = || self.store_limits().flatten();
        let has_zones = places().any(|place| matches!(place, Place::Zone(_)));
        let has_concepts = places().any(|place| matches!(place, Place::Concept(_)));
        if self.store_limits().count() != 1 || (has_zones && has_concepts) {
            return None;
        }

        Some(self.store_sets()?.iter().map(|set| set.len() as u64).sum())
    }
}

/// Returns the state for a user who doesn't see everything. Stores, their hours and users aren't
/// filtered yet.
fn without_hidden_kinds(rights: &AdminRights<'_>) -> State {
    let mut org = rights.org.clone();
    clear_if_hidden(rights, &mut org.resources, ObjectId::Resource);
    clear_if_hidden(rights, &mut org.endpoints, ObjectId::Endpoint);
    clear_if_hidden(rights, &mut org.groups, ObjectId::Group);
    clear_if_hidden(rights, &mut org.scopes, ObjectId::Scope);
    clear_if_hidden(rights, &mut org.entities, ObjectId::Entity);
    clear_if_hidden(rights, &mut org.controls, ObjectId::Control);
    clear_if_hidden(rights, &mut org.user_groups, ObjectId::UserGroup);
    clear_if_hidden(rights, &mut org.sets, ObjectId::Set);
    clear_if_hidden(rights, &mut org.roles, ObjectId::Role);
    clear_if_hidden(rights, &mut org.applications, ObjectId::Application);

    // Rules and reverse indexes would reveal the hidden objects that they refer to.
    if org.user_groups.is_empty() {
        org.control_groups = OrdMap::new();
        org.rules = Rules::default();
    }
    if org.applications.is_empty() {
        org.role_applications = OrdMap::new();
    }

    // There are few of these objects, so each is checked by itself.
    org.zones = only_visible(rights, org.zones, ObjectId::Zone);
    org.concepts = only_visible(rights, org.concepts, ObjectId::Concept);
    org.proposals = only_visible(rights, org.proposals, ObjectId::Proposal);

    State {
        platform: Arc::new(visible_platform(rights)),
        orgs: OrdMap::unit(rights.org.org.org.clone(), Arc::new(org)),
        ..rights.state.clone()
    }
}

/// Removes all objects of a kind that a user sees either completely or not at all. The first object
/// stands for all of them.
fn clear_if_hidden<K: Ord + Clone, V: Clone>(
    rights: &AdminRights<'_>,
    all: &mut OrdMap<K, V>,
    id: impl Fn(OrgCode, K) -> ObjectId,
) {
    let code = &rights.org.org.org;
    if all.keys().next().is_some_and(|first| !sees(rights, &id(code.clone(), first.clone()))) {
        *all = OrdMap::new();
    }
}

fn only_visible<K: Ord + Clone, V: Clone>(
    rights: &AdminRights<'_>,
    all: OrdMap<K, V>,
    id: impl Fn(OrgCode, K) -> ObjectId,
) -> OrdMap<K, V> {
    let code = &rights.org.org.org;
    all.into_iter().filter(|(key, _)| sees(rights, &id(code.clone(), key.clone()))).collect()
}

/// Returns whether a user sees the bundles of one kind, both the org's and the catalogue's.
pub fn sees_bundles(rights: &AdminRights<'_>, kind: AdminModule) -> bool {
    rights.is_admin() || rights.holds_anywhere(kind, Action::View)
}

/// Returns the platform's catalogue with only the kinds of bundles that the user sees.
fn visible_platform(rights: &AdminRights<'_>) -> Platform {
    let all = &*rights.state.platform;
    let mut seen = Platform { version: all.version, meta: all.meta.clone(), ..Platform::default() };

    if sees_bundles(rights, AdminModule::PermissionSets) {
        seen.modules.clone_from(&all.modules);
        seen.sets.clone_from(&all.sets);
    }
    if sees_bundles(rights, AdminModule::ScopesAndEntities) {
        seen.scopes.clone_from(&all.scopes);
        seen.domains.clone_from(&all.domains);
    }
    if sees_bundles(rights, AdminModule::AccessControls) {
        seen.controls.clone_from(&all.controls);
        seen.default_scopes.clone_from(&all.default_scopes);
    }
    if sees_bundles(rights, AdminModule::Roles) {
        seen.privileges.clone_from(&all.privileges);
        seen.roles.clone_from(&all.roles);
    }
    seen
}

/// Returns what a viewer sees of an entry of the audit log; `None` if that is nothing. Owners and
/// auditors see all entries of their org, including those by platform operators. Users with Audit
/// View at a place see the changes of objects there, and nothing that reveals the entry's other
/// changes. Other users see none.
pub fn visible_part(viewer: &Viewer, state: &State, mut row: AuditRow) -> Option<AuditRow> {
    let org = match &viewer.principal {
        Principal::Operator => return Some(row),
        Principal::User { org, .. } => org,
        Principal::EnforcementPoint { .. }
        | Principal::Application { .. }
        | Principal::Directory { .. }
        | Principal::Follower { .. }
        | Principal::Platform(_)
        | Principal::Invitation { .. } => return None,
    };

    row.changes = row.changes.into_iter().filter_map(without_issuer_hosts).collect();
    if !belongs_to_org(&row, org) {
        return None;
    }

    let rights = viewer.admin_rights(state)?;
    if rights.reads_all() { Some(row) } else { audited_part(&rights, row) }
}

/// Whether an entry is in an org's audit log. The platform's catalogue affects every org, so an
/// entry without an org is included if it changes nothing but the catalogue and this org.
fn belongs_to_org(row: &AuditRow, org: &OrgCode) -> bool {
    match &row.org {
        Some(own) => own == org,
        None => {
            !row.changes.is_empty()
                && row.changes.iter().all(|change| {
                    change.org() == Some(org) || change.id() == Some(ObjectId::Platform)
                })
        }
    }
}

/// Reduces an entry to the changes that a user other than an owner may audit.
fn audited_part(rights: &AdminRights<'_>, row: AuditRow) -> Option<AuditRow> {
    // The state no longer says where a removed store was, so its tills and labels are visible
    // whenever the change of the store is.
    let mut stores = BTreeSet::new();
    for change in &row.changes {
        if let Some(ObjectId::Store(_, code)) = change.id()
            && may_audit(rights, change)
        {
            stores.insert(code);
        }
    }

    let former_staff = FormerStaff::new(rights, &row);
    let (seen, hidden): (Vec<Delta>, Vec<Delta>) = row.changes.into_iter().partition(|change| {
        store_of(change).is_some_and(|store| stores.contains(&store))
            || (may_audit(rights, change) && !former_staff.hides(change))
    });

    // The reason may name a hidden change.
    let reason = row.reason.filter(|_| hidden.iter().all(Delta::is_side_effect));
    (!seen.is_empty()).then_some(AuditRow { reason, changes: seen, ..row })
}

/// Returns the store that a changed object is, or belongs to.
fn store_of(change: &Delta) -> Option<StoreCode> {
    match change.id()?.subject() {
        ObjectId::Store(_, store) | ObjectId::Till(_, store, _) | ObjectId::Override(_, store) => {
            Some(store)
        }
        _other => None,
    }
}

/// Returns a change as users see it. The hosts of identity providers in the platform's catalogue
/// are left out, since they reveal which issuers other orgs trust. `None` if nothing else changed.
pub fn without_issuer_hosts(mut change: Delta) -> Option<Delta> {
    for side in [&mut change.before, &mut change.after] {
        if let Some(Object::Platform(platform)) = side {
            Arc::make_mut(platform).issuer_hosts.clear();
        }
    }

    let has_other_changes = match (&change.before, &change.after) {
        // Every change raises the version and updates the metadata, so those don't count.
        (Some(Object::Platform(old)), Some(Object::Platform(new))) => {
            Platform { version: new.version, meta: new.meta.clone(), ..(**old).clone() } != **new
        }
        _other => true,
    };
    has_other_changes.then_some(change)
}

/// Returns whether the user holds Audit View where the object lies, both before and after the
/// change. An object that was moved would otherwise reveal something about its other place.
fn may_audit(rights: &AdminRights<'_>, change: &Delta) -> bool {
    let holds = |place: &Place| rights.holds(AdminModule::Audit, Action::View, place);

    // An attachment is where its store or user is now. Other targets belong to the organisation.
    if let Some((_, ObjectId::Store(_, store))) = change.attachment_key() {
        return holds(&Place::Org) || holds(&Place::Store(store));
    }
    if let Some((_, ObjectId::User(_, user))) = change.attachment_key() {
        return may_audit_user(rights, &user);
    }

    match change.object().and_then(Object::record).map(|record| &record.value) {
        Some(RecordValue::Review(review)) => holds(&review.place),
        Some(RecordValue::ReviewedUser(reviewed)) => may_audit_user(rights, &reviewed.user),
        _other => change.before.iter().chain(&change.after).all(|it| may_audit_object(rights, it)),
    }
}

/// Whether the viewer holds Audit View wherever a user is now. A user who is removed, or has no
/// places, belongs to the organisation.
fn may_audit_user(rights: &AdminRights<'_>, id: &UserId) -> bool {
    match rights.org.users.get(id).filter(|user| !user.more().places.is_empty()) {
        Some(user) => views_at_all_places(rights, AdminModule::Audit, user),
        None => rights.holds(AdminModule::Audit, Action::View, &Place::Org),
    }
}

/// Whether the viewer holds Audit View where one version of an object lies. The parents that this
/// version names count too, since the object may have been moved or removed since.
fn may_audit_object(rights: &AdminRights<'_>, object: &Object) -> bool {
    let holds = |place: &Place| rights.holds(AdminModule::Audit, Action::View, place);

    match object {
        Object::Zone(zone) => {
            holds(&Place::Zone(zone.code.clone()))
                || zone.parent.clone().is_some_and(|parent| holds(&Place::Zone(parent)))
        }
        Object::Concept(concept) => {
            holds(&Place::Concept(concept.code.clone()))
                || concept.parent.clone().is_some_and(|parent| holds(&Place::Concept(parent)))
        }
        Object::Store(store) => {
            store.zone.clone().is_some_and(|zone| holds(&Place::Zone(zone)))
                || store.concept.clone().is_some_and(|concept| holds(&Place::Concept(concept)))
                || holds(&Place::Org)
                || holds(&Place::Store(store.code.clone()))
        }
        Object::Till(till) => holds(&Place::Store(till.store.clone())),
        Object::Override(break_glass) => holds(&Place::Store(break_glass.store.clone())),
        Object::Hours(hours) => holds(&hours.place),
        Object::User(user) => views_at_all_places(rights, AdminModule::Audit, user),
        Object::Org(_)
        | Object::Resource(_)
        | Object::Endpoint(_)
        | Object::Group(_)
        | Object::Credential(_)
        | Object::Tombstone(_)
        | Object::Attachment(_)
        | Object::Record(_)
        | Object::Erasure(_)
        | Object::AuditRetention(_)
        | Object::Scope(_)
        | Object::Entity(_)
        | Object::Control(_)
        | Object::UserGroup(_)
        | Object::Set(_)
        | Object::Role(_)
        | Object::Application(_)
        | Object::Rule(_)
        | Object::Proposal(_)
        | Object::Settings(_) => holds(&Place::Org),
        Object::Cluster(_) | Object::Platform(_) | Object::Clock(_) => false,
    }
}
