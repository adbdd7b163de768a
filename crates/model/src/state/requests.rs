//! The stored outcomes of requests, and the limit that each org has for them.
//!
//! An org at its limit keeps the outcomes with the latest ids, but for those of a time that was
//! wrong. Outcomes below its lowest kept id may have been forgotten, so that id is the org's floor.
//! The floor needn't be stored: the org falls below its limit only when outcomes expire by age, and
//! then the floor of the whole table has risen past them.
//!
//! Each user has a limit and a floor of the same kind. A user falls below theirs only when the
//! org's floor, or the table's, has risen past them.

use std::sync::Arc;

use imbl::OrdSet;

use super::State;
use super::put::{join, leave};
use crate::command::{Actor, Idempotency};
use crate::ids::{CredentialId, ObjectId, OrgCode, RequestId};
use crate::limits::{
    REQUEST_AHEAD_MS, REQUESTS_OF_ORG_MAX, REQUESTS_OF_PLATFORM_MAX, REQUESTS_OF_USER_MAX,
};
use crate::object::CredentialKind;
use crate::outcome::{Outcome, Recorded, Rejection, RejectionCode};

/// Returns the number of outcomes that are kept for an org or for the platform.
fn share(org: Option<&OrgCode>) -> usize {
    if org.is_some() { REQUESTS_OF_ORG_MAX } else { REQUESTS_OF_PLATFORM_MAX }
}

/// The key of an outcome in [`State::keyed_requests`].
fn key_of(recorded: &Recorded) -> Option<(CredentialId, u128)> {
    match (&recorded.actor, &recorded.idempotency) {
        (Actor::Credential(id), Some(idempotency)) => Some((id.clone(), idempotency.key)),
        _without => None,
    }
}

impl State {
    /// The outcome of the earlier request that a credential sent with an idempotency key. It is a
    /// rejection if that request was a different one.
    pub fn outcome_for_key(
        &self,
        credential: &CredentialId,
        idempotency: &Idempotency,
    ) -> Option<Outcome> {
        let id = self.keyed_requests.get(&(credential.clone(), idempotency.key))?;
        let earlier = self.requests.get(id)?;
        if earlier.idempotency.as_deref() == Some(idempotency) {
            return Some(earlier.outcome.clone());
        }
        let message = "this idempotency key was used for a different request: choose a new key";
        Some(Outcome::Rejected(Rejection::new(RejectionCode::IdempotencyKeyReused, message)))
    }

    /// The org that an actor belongs to; none for the platform. It never changes: credentials are
    /// revoked, not removed.
    fn org_of(&self, actor: &Actor) -> Option<OrgCode> {
        match actor {
            Actor::System => None,
            Actor::Credential(id) => self.credentials.get(id)?.kind.org().cloned(),
        }
    }

    fn user_of(&self, actor: &Actor) -> Option<ObjectId> {
        let Actor::Credential(id) = actor else { return None };
        let kind = &self.credentials.get(id)?.kind;
        matches!(kind, CredentialKind::User { .. }).then(|| kind.holder())
    }

    /// Stores the outcome of a request. The actor's credential must be in the state.
    pub fn remember(&mut self, id: RequestId, recorded: Arc<Recorded>) {
        let org = self.org_of(&recorded.actor);
        join(&mut self.org_requests, &org, &id);
        if let Some(user) = self.user_of(&recorded.actor) {
            join(&mut self.user_requests, &user, &id);
        }
        if let Some(key) = key_of(&recorded) {
            self.keyed_requests.insert(key, id);
        }
        self.requests.insert(id, recorded);
    }

    /// Forgets the outcome of a request.
    pub fn forget(&mut self, id: RequestId) {
        let Some(recorded) = self.requests.remove(&id) else { return };
        if let Some(key) = key_of(&recorded) {
            self.keyed_requests.remove(&key);
        }
        let org = self.org_of(&recorded.actor);
        leave(&mut self.org_requests, &org, &id);
        if let Some(user) = self.user_of(&recorded.actor) {
            leave(&mut self.user_requests, &user, &id);
        }
    }

    /// The requests of the actor's user, and then those of the org, if they number at least their
    /// limit plus `more_than`.
    fn full_shares(
        &self,
        actor: &Actor,
        more_than: usize,
    ) -> impl Iterator<Item = &OrdSet<RequestId>> {
        let user = self.user_of(actor).filter(|_| !self.replays_version_1());
        let org = self.org_of(actor);
        let shares = [
            (user.and_then(|user| self.user_requests.get(&user)), REQUESTS_OF_USER_MAX),
            (self.org_requests.get(&org), share(org.as_ref())),
        ];
        shares
            .into_iter()
            .filter_map(move |(ids, max)| ids.filter(|it| it.len() >= max + more_than))
    }

    /// The request whose outcome goes first, if the actor's user or org has more than its share:
    /// the oldest, unless some are of a time that was wrong.
    pub fn excess_request(&self, actor: &Actor) -> Option<RequestId> {
        let ids = self.full_shares(actor, 1).next()?;
        ids.get_max().filter(|latest| self.is_of_the_future(**latest)).or(ids.get_min()).copied()
    }

    /// Whether a request was made in a time that was wrong, and is ahead of the present one.
    pub fn is_of_the_future(&self, id: RequestId) -> bool {
        id.made_at().0 > self.tick.0.saturating_add(REQUEST_AHEAD_MS)
    }

    /// Whether the outcome of an actor's request could have been forgotten.
    pub fn is_forgotten(&self, actor: &Actor, id: RequestId) -> bool {
        id <= self.requests_floor
            || (self.full_shares(actor, 0).filter_map(OrdSet::get_min))
                .any(|least| id < *least && !self.is_of_the_future(*least))
    }
}
