//! The exemption from the delegation rule that `may-assign` gives (UM-46). An admin assigns a user
//! group without holding its rights: to users whom they manage, within the places and the period of
//! their own membership.
//!
//! The admin must not obtain those rights by signing in as the user. A credential or an external ID
//! that comes after the membership is checked without the exemption, and one that came before it
//! disables the exemption.

use bailiwick_model::ids::{ObjectId, UserGroupId};
use bailiwick_model::object::{AttachmentKind, Credential, CredentialKind, Meta, User};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::temporary_places::has_time_left;

use super::Delegation;
use super::holder::{Holder, Right};

/// Which memberships of a user are left out of the check.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Exemption {
    None,
    MayAssign,
}

impl Delegation<'_> {
    /// Runs a check of a user's assignments, with the exemption if it applies to that user.
    pub(super) fn with_may_assign(
        &self,
        user: &User,
        check: impl Fn(Exemption) -> Vec<String>,
    ) -> Vec<String> {
        if !self.giver_has_may_assign() || !self.giver.manages(user) {
            return check(Exemption::None);
        }

        // A plan that passes only because of the exemption fails if the giver can sign in as the
        // user.
        let mut excess = check(Exemption::MayAssign);
        if let Some(means) = self.means_to_sign_in_as(user)
            && excess.is_empty()
            && !check(Exemption::None).is_empty()
        {
            excess.push(format!(
                "may-assign does not cover user:{}, as whom you could sign in with {means}",
                user.id
            ));
        }
        excess
    }

    /// Whether a membership at some places needs no rights of its group.
    pub(super) fn is_exempt(
        &self,
        exemption: Exemption,
        group: &UserGroupId,
        places: &[Place],
        period: Bounds,
    ) -> bool {
        if exemption == Exemption::None || places.is_empty() {
            return false;
        }
        let needed = Holder::from_right(self.after, Right::Assign(group.clone()), places, period);
        self.rights_excess(&needed, Vec::new).is_empty()
    }

    fn giver_has_may_assign(&self) -> bool {
        let org = self.before.org;
        let mut memberships = org.memberships_of(self.giver.user);
        memberships.any(|it| !org.attachments.may_assign(it.group).is_empty())
    }

    /// Describes a secret or an identifier of a user that the giver has chosen.
    fn means_to_sign_in_as(&self, user: &User) -> Option<String> {
        let state = self.after.state;
        let org = self.after.org;
        let id = ObjectId::User(user.org.clone(), user.id.clone());

        let credentials = state.credentials_of(id.clone());
        let mut valid =
            credentials.filter(|it| !it.revoked && has_time_left(it.bounds, state.clock));
        if let Some(credential) = valid.find(|it| self.giver_may_know(it)) {
            return Some(format!("credential:{}", credential.id));
        }

        let external_id = org.attachments.get(&id, AttachmentKind::ExternalId);
        if external_id.is_some_and(|it| self.giver_created(&it.id(), &it.meta)) {
            return Some("the external ID that you chose".to_owned());
        }

        // Only owners edit a user, so an admin chooses these only by creating one.
        if !self.giver_created(&id, &user.meta) {
            return None;
        }
        if user.more().email.is_some() {
            return Some("the email address that you chose".to_owned());
        }
        let issuer = org.issuers().iter().find(|issuer| issuer.names_users_by_id())?;
        Some(format!("a token of issuer {} for the ID that you chose", issuer.id))
    }

    /// Whether the giver issued a credential, or the invitation that was exchanged for it.
    fn giver_may_know(&self, credential: &Credential) -> bool {
        let state = self.after.state;
        let holder = credential.kind.holder();
        let is_by_giver =
            |it: &Credential| state.issuing_user(it) == Some(self.giver.user.id.as_str());

        match state.issuer_of(credential) {
            Some(issuer) if issuer.kind.holder() != holder => is_by_giver(credential),
            Some(code @ Credential { kind: CredentialKind::Invitation { .. }, .. }) => {
                is_by_giver(code)
            }
            None if state.sign_in_of(credential).is_some() => false,
            // Its origin is unknown, so it may derive from any other credential of the user.
            Some(_) | None => state.credentials_of(holder).any(|it| is_by_giver(it)),
        }
    }

    fn giver_created(&self, id: &ObjectId, meta: &Meta) -> bool {
        self.after.state.creating_user(self.after.org, id, meta)
            == Some(self.giver.user.id.as_str())
    }
}
