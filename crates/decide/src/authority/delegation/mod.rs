//! The delegation rule (UM-4): a user other than an owner can grant only access that they hold.
//!
//! The rule is checked on the objects that a plan changes, so it covers commands, undos, policy
//! files and proposals alike. For every *recipient* (a user, user group or application) that the
//! plan affects, each right that the recipient has **after** the plan must be covered, at the same
//! places and for the same period, by what either the *giver* or the recipient held **before** it.
//! Anything else is *excess*, and any excess rejects the plan. Bundles (permission sets, access
//! controls, roles) count with their contents after the plan, so filling a bundle and assigning it
//! in one plan gets the same answer as two separate plans.
//!
//! Some access is not held by users in the form in which it is granted:
//!
//! | To | The giver needs |
//! |---|---|
//! | change the access group or the trial of a store | *Access groups* Edit at that store |
//! | change the default group, an application's group or a group's cells | the same, org-wide |
//! | open an endpoint through an access group | the same, org-wide |
//! | open an endpoint to users | access to the same calls before the plan |
//! | assign a role with application privileges | those privileges, which only owners have |
//! | issue a credential, or set an external ID | all access of its subject |
//!
//! The default scopes that come with a user's first access control (AC-4) are not checked: the
//! platform grants them, not the giver.
//!
//! This file routes each changed object to its check. `holder` expands assignments into rights,
//! `coverage` compares the rights of two holders, and `users` and `endpoints` have the rules that
//! are specific to those objects. `may_assign` exempts some memberships.

mod coverage;
mod endpoints;
mod giver;
mod holder;
mod may_assign;
mod users;

use std::cell::OnceCell;
use std::collections::BTreeSet;

use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::ids::{ApplicationId, GroupId, ObjectId, UserGroupId, UserId};
use bailiwick_model::object::{
    Application, Attachment, Credential, CredentialKind, Delta, Grants, Group, Object, Org, Store,
    User, UserGroup,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::scopes::tighter;
use bailiwick_model::state::{OrgState, State};

pub use self::endpoints::Fallbacks;
pub use self::giver::Giver;
use self::holder::{Holder, Right};
use self::may_assign::Exemption;
use crate::authority::rights::AdminRights;

/// Rejects a plan that grants access which `giver` does not hold. `giver` belongs to the state
/// before the plan, and `after` is the state after it.
pub(crate) fn check(
    giver: &AdminRights<'_>,
    after: &State,
    changes: &[Delta],
) -> Result<(), Rejection> {
    let Some(org) = after.orgs.get(&giver.org.org.org) else { return Ok(()) };
    let excess = Delegation::new(giver, after, org, changes).plan_excess(changes);
    if excess.is_empty() {
        return Ok(());
    }
    let message = "this change grants access that you do not hold yourself at these places or for \
                   this period: ask someone who does";
    Err(Rejection::new(RejectionCode::DelegationExceedsOwn, message).with_examples(excess))
}

/// Describes the access of `user` that `giver` could not grant now. Used by the lint. Placed
/// memberships are left out, because they have their own author.
pub fn exceeds_now(giver: &AdminRights<'_>, user: &User) -> Vec<String> {
    let delegation = Delegation::new(giver, giver.state, giver.org, &[]);
    delegation.with_may_assign(user, |exemption| delegation.ordinary_excess(None, user, exemption))
}

/// An organisation at one revision, with the state that contains it.
#[derive(Clone, Copy)]
struct Snapshot<'a> {
    state: &'a State,
    org: &'a OrgState,
}

/// The check of one plan. Each `*_excess` method returns descriptions of the excess that it finds,
/// which become the examples of the rejection.
struct Delegation<'a> {
    giver: &'a AdminRights<'a>,
    before: Snapshot<'a>,
    after: Snapshot<'a>,
    /// The objects that the plan changes. Every other bundle grants the same as before.
    changed: BTreeSet<ObjectId>,
    /// The giver's rights before the plan. Most plans never need them.
    giver_rights: OnceCell<Vec<Holder<'a>>>,
    /// The giver's own places before the plan.
    giver_places: OnceCell<PlaceSet<'a>>,
}

/// The recipients whose rights a plan may change, directly or through a bundle. Each is checked
/// once, however many changes affect it.
#[derive(Default)]
struct Recipients<'a> {
    users: BTreeSet<&'a UserId>,
    groups: BTreeSet<&'a UserGroupId>,
    applications: BTreeSet<&'a ApplicationId>,
}

impl<'a> Delegation<'a> {
    fn new(
        giver: &'a AdminRights<'a>,
        state: &'a State,
        org: &'a OrgState,
        changes: &[Delta],
    ) -> Self {
        Self {
            giver,
            before: Snapshot { state: giver.state, org: giver.org },
            after: Snapshot { state, org },
            changed: changes.iter().filter_map(Delta::id).collect(),
            giver_rights: OnceCell::new(),
            giver_places: OnceCell::new(),
        }
    }

    fn plan_excess(&self, changes: &[Delta]) -> BTreeSet<String> {
        let mut recipients = Recipients::default();
        let mut excess = BTreeSet::new();
        for change in changes {
            // A new name or description grants nothing, however many hold the object.
            if change.is_relabelling() && !self.after.state.replays_version_1() {
                continue;
            }
            self.route_change(change, &mut recipients, &mut excess);
        }

        excess.extend(self.endpoints_excess(changes));
        excess.extend(self.recipients_excess(recipients));
        excess
    }

    /// Notes the recipients that a change affects. An object without recipients is checked at once.
    fn route_change<'c>(
        &'c self,
        change: &'c Delta,
        recipients: &mut Recipients<'c>,
        excess: &mut BTreeSet<String>,
    ) {
        // `endpoints_excess` checks the removal of an endpoint. The other removals that can grant
        // access are reserved for owners: those of action tables, hours and excepted places.
        let Some(object) = &change.after else { return };

        let org = self.after.org;
        match object {
            Object::User(user) => {
                recipients.users.insert(&user.id);
            }
            Object::UserGroup(group) => {
                recipients.groups.insert(&group.id);
            }
            Object::Application(application) => {
                recipients.applications.insert(&application.id);
            }
            Object::Set(set) => {
                recipients.users.extend(org.set_users.get(&set.id).into_iter().flatten());
                recipients.groups.extend(org.attachments.groups_with_set(set.id.as_str()));
            }
            Object::Attachment(attachment) => {
                self.route_attachment(change, attachment, recipients, excess);
            }
            Object::Role(role) => {
                recipients.users.extend(org.role_users.get(&role.id).into_iter().flatten());
                let applications = org.role_applications.get(&role.id);
                recipients.applications.extend(applications.into_iter().flatten());
            }
            Object::Control(control) => {
                let groups = org.control_groups.get(&control.id);
                recipients.groups.extend(groups.into_iter().flatten());
            }
            Object::Credential(credential) => {
                excess.extend(self.credential_excess(change.before.as_ref(), credential));
            }
            Object::Store(store) => excess.extend(self.store_excess(store)),
            Object::Org(settings) => excess.extend(self.default_group_excess(settings)),
            Object::Group(group) => excess.extend(self.cells_excess(group)),
            // Endpoints take calls from each other, so `endpoints_excess` checks them together.
            Object::Endpoint(_) => {}
            // A proposal is checked with its author's rights when it is approved.
            Object::Proposal(_) => {}
            // A user other than an owner can only take a removed place out of a rule.
            Object::Rule(_) | Object::Hours(_) => {}
            // These grant nothing by themselves.
            Object::Tombstone(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Scope(_)
            | Object::Entity(_)
            | Object::Override(_)
            | Object::Settings(_)
            | Object::Cluster(_)
            | Object::Platform(_)
            | Object::Clock(_) => {}
        }
    }

    fn route_attachment<'c>(
        &'c self,
        change: &Delta,
        attachment: &Attachment,
        recipients: &mut Recipients<'c>,
        excess: &mut BTreeSet<String>,
    ) {
        let org = self.after.org;
        match attachment.grants() {
            Grants::GroupSets(group, _) => {
                recipients.groups.extend(org.user_groups.get(group).map(|it| &it.id));
            }
            Grants::TemporaryPlaces(user, _) | Grants::PlacedMemberships(user, _) => {
                recipients.users.extend(org.users.get(user).map(|it| &it.id));
            }
            Grants::Identity(_) => {
                // Suspending a linked user rewrites the link, but not its ID.
                if !change.changed_grants().is_empty() {
                    excess.extend(self.subject_excess(&attachment.target));
                }
            }
            // Only owners change these.
            Grants::Actions(_) | Grants::Modules(_) | Grants::Tokens(_) => {}
            Grants::Nothing => {}
        }
    }

    fn recipients_excess(&self, recipients: Recipients<'_>) -> Vec<String> {
        let before = self.before.org;
        let after = self.after.org;
        let mut excess = Vec::new();

        for user in recipients.users.into_iter().filter_map(|id| after.users.get(id)) {
            let old = before.users.get(&user.id).map(AsRef::as_ref);
            excess.extend(self.with_may_assign(user, |it| self.user_excess(old, user, it)));
        }

        for group in recipients.groups.into_iter().filter_map(|id| after.user_groups.get(id)) {
            let old = before.user_groups.get(&group.id).map(AsRef::as_ref);
            excess.extend(self.user_group_excess(old, group));
        }

        for id in recipients.applications {
            let Some(application) = after.applications.get(id) else { continue };
            // A suspended application has no access, so resuming it grants everything again.
            let old = before.applications.get(id).filter(|old| old.active || !application.active);
            excess.extend(self.application_excess(old.map(AsRef::as_ref), application));
        }
        excess
    }

    fn user_group_excess(&self, old: Option<&UserGroup>, group: &UserGroup) -> Vec<String> {
        self.rights_excess(&Holder::from_user_group(self.after, group), || {
            Vec::from_iter(old.map(|old| Holder::from_user_group(self.before, old)))
        })
    }

    fn application_excess(&self, old: Option<&Application>, new: &Application) -> Vec<String> {
        let mut excess = self.rights_excess(&Holder::from_application(self.after, new), || {
            Vec::from_iter(old.map(|old| Holder::from_application(self.before, old)))
        });

        if let Some(group) = &new.group
            && old.and_then(|old| old.group.as_ref()) != Some(group)
        {
            excess.extend(self.access_group_excess(Some(group), &Place::Org));
        }
        excess
    }

    /// Whoever issues a credential can use it, so a credential that is new, restored or extended
    /// grants all access of its subject.
    fn credential_excess(&self, old: Option<&Object>, credential: &Credential) -> Vec<String> {
        if credential.revoked {
            return Vec::new();
        }
        if let Some(Object::Credential(old)) = old
            && !old.revoked
            && tighter(old.bounds, credential.bounds) == credential.bounds
        {
            return Vec::new();
        }

        match &credential.kind {
            CredentialKind::Application { .. }
            | CredentialKind::User { .. }
            | CredentialKind::Invitation { .. } => self.subject_excess(&credential.kind.holder()),
            CredentialKind::Operator | CredentialKind::EnforcementPoint { .. } => {
                vec![credential.id.to_string()]
            }
        }
    }

    /// What the giver would gain by authenticating as a user or an application.
    fn subject_excess(&self, subject: &ObjectId) -> Vec<String> {
        match self.after.state.get(subject) {
            Some(Object::Application(application)) => self.application_excess(None, &application),
            Some(Object::User(user)) if user.id != self.giver.user.id => {
                self.user_excess(None, &user, Exemption::None)
            }
            _other => Vec::new(),
        }
    }

    /// Checks a change of a store's access group. A new store may inherit the default group.
    fn store_excess(&self, store: &Store) -> Option<String> {
        let is_unchanged = match self.before.org.stores.get(&store.code) {
            Some(old) => old.has_same_groups(store),
            None => store.group.is_none() && store.trial.is_none(),
        };
        if is_unchanged {
            return None;
        }
        self.access_group_excess(store.group.as_ref(), &Place::Store(store.code.clone()))
    }

    fn default_group_excess(&self, new: &Org) -> Option<String> {
        let old = &self.before.org.org;
        if (&old.default_group, old.default_observe, &old.default_trial)
            == (&new.default_group, new.default_observe, &new.default_trial)
        {
            return None;
        }
        self.access_group_excess(new.default_group.as_ref(), &Place::Org)
    }

    /// Checks a change of an access group's cells. A new group grants nothing until it is assigned.
    fn cells_excess(&self, group: &Group) -> Option<String> {
        let old = self.before.org.groups.get(&group.id)?;
        if old.grants == group.grants {
            return None;
        }
        self.access_group_excess(Some(&group.id), &Place::Org)
    }

    fn access_group_excess(&self, group: Option<&GroupId>, place: &Place) -> Option<String> {
        if self.giver_edits_access_groups(place) {
            return None;
        }
        let name = group.map_or("none", GroupId::as_str);
        Some(format!("access-group:{name} at {place}"))
    }

    /// Describes the rights of `recipient` that neither the giver nor the recipient held before.
    /// `previous` builds the recipient's earlier rights, and is called only if they matter.
    fn rights_excess<'h>(
        &self,
        recipient: &Holder<'_>,
        previous: impl FnOnce() -> Vec<Holder<'h>>,
    ) -> Vec<String> {
        coverage::find_excess(self.giver_rights(), recipient, previous, self.after.state.clock)
    }

    fn giver_rights(&self) -> &[Holder<'a>] {
        self.giver_rights.get_or_init(|| Holder::all_of_user(self.before, self.giver.user))
    }

    fn unrestricted_giver_rights(&self) -> BTreeSet<&Right> {
        let holders = self.giver_rights().iter();
        holders.flat_map(|holder| holder.unrestricted_rights(self.after.state.clock)).collect()
    }

    fn giver_edits_access_groups(&self, place: &Place) -> bool {
        self.giver.holds(AdminModule::AccessGroups, Action::Edit, place)
    }

    /// Answers like [`AdminRights::reaches`], without scanning the giver's places on each call.
    fn giver_reaches(&self, place: &Place) -> bool {
        if self.giver.is_owner() {
            return true;
        }
        let places = &self.giver.user.more().places;
        self.giver_places.get_or_init(|| PlaceSet::new(self.before.org, places)).covers(place)
    }
}
