//! The stored outcomes of requests, and the limit that each org has for them.
//!
//! An org at its limit keeps the outcomes with the latest ids, but for those of a time that was
//! wrong. Outcomes below its lowest kept id may have been forgotten, so that id is the org's floor.
//! The floor needn't be stored: the org falls below its limit only when outcomes expire by age, and
//! then the floor of the whole table has risen past them.

use std::sync::Arc;

use super::State;
use crate::limits::{REQUEST_AHEAD_MS, REQUESTS_OF_ORG_MAX, REQUESTS_OF_PLATFORM_MAX};
use crate::model::command::{Actor, Idempotency};
use crate::model::ids::{CredentialId, OrgCode, RequestId};
use crate::model::outcome::{NewerCode, Outcome, Recorded, Rejection};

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
        Some(Outcome::Rejected(Rejection::new(NewerCode::IdempotencyKeyReused, message)))
    }

    /// The org that an actor belongs to; none for the platform. It never changes: credentials are
    /// revoked, not removed.
    fn org_of(&self, actor: &Actor) -> Option<OrgCode> {
        match actor {
            Actor::System => None,
            Actor::Credential(id) => self.credentials.get(id)?.kind.org().cloned(),
        }
    }

    /// Stores the outcome of a request. The actor's credential must be in the state.
    pub fn remember(&mut self, id: RequestId, recorded: Arc<Recorded>) {
        let org = self.org_of(&recorded.actor);
        self.org_requests.entry(org).or_default().insert(id);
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
        if let Some(own) = self.org_requests.get_mut(&org) {
            own.remove(&id);
            if own.is_empty() {
                self.org_requests.remove(&org);
            }
        }
    }

    /// Returns the lowest request id that the actor's org keeps, if the org has at least its limit
    /// plus `more_than` outcomes.
    fn least_of_full(&self, actor: &Actor, more_than: usize) -> Option<RequestId> {
        let org = self.org_of(actor);
        let own = self.org_requests.get(&org)?;
        (own.len() >= share(org.as_ref()) + more_than).then(|| own.get_min().copied()).flatten()
    }

    /// The request of an actor's org whose outcome goes first, if the org has more than its share:
    /// the oldest, unless some are of a time that was wrong.
    pub fn excess_request(&self, actor: &Actor) -> Option<RequestId> {
        let least = self.least_of_full(actor, 1)?;
        let latest = self.org_requests.get(&self.org_of(actor))?.get_max().copied();
        latest.filter(|latest| self.is_of_the_future(*latest)).or(Some(least))
    }

    /// Whether a request was made in a time that was wrong, and is ahead of the present one.
    pub(crate) fn is_of_the_future(&self, id: RequestId) -> bool {
        id.made_at().0 > self.tick.0.saturating_add(REQUEST_AHEAD_MS)
    }

    /// Whether the outcome of an actor's request could have been forgotten.
    pub fn is_forgotten(&self, actor: &Actor, id: RequestId) -> bool {
        id <= self.requests_floor
            || self
                .least_of_full(actor, 0)
                .is_some_and(|least| id < least && !self.is_of_the_future(least))
    }
}
