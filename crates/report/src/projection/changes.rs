//! Finds the followers whose own part may differ between two states, without selecting it.
//!
//! This must know every object that [`Projector::local`] reads. Where in doubt, a change concerns
//! the whole organisation.

use std::collections::BTreeSet;

use bailiwick_model::follower::Follower;
use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::object::{AttachmentKind, CredentialKind, Object, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, differing, external_id_of};

use super::{Projector, redact};

/// The places at which two states of an organisation differ.
pub struct Changes<'a> {
    orgs: [&'a OrgState; 2],
    places: BTreeSet<Place>,
}

impl<'a> Changes<'a> {
    pub fn between(old: &Projector<'a>, new: &Projector<'a>) -> Self {
        let mut changes = Self { orgs: [old.org, new.org], places: BTreeSet::new() };

        if concerns_everyone(old, new) {
            changes.places.insert(Place::Org);
        } else {
            changes.add_stores();
            changes.add_rules_and_hours();
            changes.add_users();
            changes.add_attachments();
        }
        changes
    }

    /// Whether the part of a follower whose own settings are unchanged may differ.
    pub fn concern(&self, follower: &Follower) -> bool {
        let meets =
            |place: &Place| self.orgs.iter().any(|org| place.may_meet(org, &follower.place));

        self.places.iter().any(meets)
    }

    fn add_stores(&mut self) {
        let [old, new] = self.orgs;
        let stores = differing(&old.stores, &new.stores).map(|store| &store.code);
        let tills = differing(&old.tills, &new.tills).map(|till| &till.store);
        let overrides = differing(&old.overrides, &new.overrides).map(|it| &it.store);

        self.places.extend(stores.chain(tills).chain(overrides).cloned().map(Place::Store));
    }

    fn add_rules_and_hours(&mut self) {
        let [old, new] = self.orgs;
        for rule in new.rules.differing(&old.rules) {
            self.places.extend(rule.terms.at.iter().cloned());
            self.places.extend(rule.terms.at.is_empty().then_some(Place::Org));
        }

        self.places.extend(differing(&old.hours, &new.hours).map(|hours| hours.place.clone()));
    }

    fn add_users(&mut self) {
        let [old, new] = self.orgs;
        for user in differing(&old.users, &new.users) {
            self.add_user(&user.id);

            // A new ID or address can make a name ambiguous in any copy.
            let [before, after] =
                self.orgs.map(|org| org.users.get(&user.id).map(|it| &it.more().email));
            if before != after && new.attachments.has_qualified_ids() {
                self.places.insert(Place::Org);
            }
        }
    }

    fn add_attachments(&mut self) {
        let [old, new] = self.orgs;
        for attachment in new.attachments.differing(&old.attachments) {
            match (&attachment.target, attachment.value.kind()) {
                (
                    ObjectId::User(_, user),
                    AttachmentKind::PlacedMemberships | AttachmentKind::TemporaryPlaces,
                ) => self.add_user(user),
                // A suspension is also recorded in the user's link to a directory.
                (ObjectId::User(_, user), AttachmentKind::Link)
                    if self.keeps_linked_id(&attachment.target) =>
                {
                    self.add_user(user)
                }
                _ if redact::is_sent(&Object::Attachment(attachment.clone())) => {
                    self.places.insert(Place::Org);
                }
                _not_sent => {}
            }
        }
    }

    /// Whether a link's external ID is unchanged. A new one can make a name ambiguous in any copy.
    fn keeps_linked_id(&self, target: &ObjectId) -> bool {
        let [before, after] = self
            .orgs
            .map(|org| org.attachments.get(target, AttachmentKind::Link).and_then(external_id_of));
        before == after
    }

    /// Adds every place whose copy has the user, before or after.
    fn add_user(&mut self, id: &UserId) {
        for org in self.orgs {
            let Some(user) = org.users.get(id) else { continue };

            self.places.extend(user.more().places.iter().cloned());
            self.places.extend(org.temporary_places(id).iter().map(|it| it.place.clone()));
            self.places.extend(org.memberships_of(user).filter_map(|it| it.place.cloned()));
            self.places.extend((user.user_type == UserType::Owner).then_some(Place::Org));
        }
    }
}

fn concerns_everyone(old: &Projector<'_>, new: &Projector<'_>) -> bool {
    let mut credentials = differing(&old.state.credentials, &new.state.credentials);
    let changes_point = credentials.any(|it| {
        matches!(&it.kind, CredentialKind::EnforcementPoint { org, .. } if *org == new.org.org.org)
    });

    changes_point
        || old.ambiguous != new.ambiguous
        || old.certificates != new.certificates
        || differing(&old.org.zones, &new.org.zones).next().is_some()
        || differing(&old.org.concepts, &new.org.concepts).next().is_some()
        || differing(&old.org.user_groups, &new.org.user_groups).next().is_some()
        || differing(&old.org.applications, &new.org.applications).next().is_some()
}
