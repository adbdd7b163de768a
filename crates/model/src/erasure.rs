//! Erasure: replaces a user with a pseudonym, in the state and in the audit log.
//!
//! The log entry must not hold the user's data, so it cannot carry the changes of objects. It
//! carries an [`Erasure`] instead, and every node derives the same [`Redactor`] from its state. The
//! result of redacting can therefore change only with the cluster version.

mod redactor;
mod terms;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::CLUSTER_LABEL;
use crate::ids::{ObjectId, OrgCode, RequestId, Revision, UserId};
use crate::mutation::Mutation;
use crate::name::Name;
use crate::object::{CredentialKind, Delta, ErasureMarker, Meta, Object, Org};
use crate::outcome::Recorded;
use crate::state::{OrgState, State};
pub use redactor::Redactor;
pub(super) use redactor::erased_name;

/// An erasure as the Raft log carries it. It locates the user without naming them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Erasure {
    pub org: OrgCode,
    pub pseudonym: UserId,
    /// The revision that last changed the user, or removed them.
    pub revision: Revision,
    /// The user's position among those of that revision.
    pub position: usize,
    /// The redacted form of the objects that mention values which only the audit log still has,
    /// such as a removed user's name. Nodes retain different entries, so the leader supplies these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rewritten: Vec<Object>,
}

/// What an erasure rewrote in the state.
#[derive(Clone, Debug)]
pub struct Erased {
    pub redactor: Redactor,
    /// The rewritten objects. These changes are in no audit entry.
    pub changes: Vec<Delta>,
    /// The rewritten outcomes.
    pub requests: Vec<(RequestId, Arc<Recorded>)>,
}

impl Erasure {
    /// Returns `None` unless the user exists or was removed.
    pub fn new(org: &OrgState, user: &UserId, pseudonym: UserId) -> Option<Self> {
        let (_, revision) = known_users(org).find(|(id, _)| *id == user.as_str())?;
        let mut of_revision = known_users(org).filter(|(_, at)| *at == revision);
        let position = of_revision.position(|(id, _)| id == user.as_str())?;
        Some(Self {
            org: org.org.org.clone(),
            pseudonym,
            revision,
            position,
            rewritten: Vec::new(),
        })
    }

    /// Extends the erasure to the values that `informed` has learned from the audit log. `state` is
    /// the one on which the erasure was planned.
    pub fn include_earlier_values(&mut self, state: &State, informed: &Redactor) {
        let Some(org) = state.orgs.get(&self.org) else { return };
        let Some(user) = self.user(org) else { return };
        let plain = Redactor::new(state, &self.org, &user, self.pseudonym.clone());
        let Some(full) = plain.with_terms_of(informed) else { return };
        self.rewritten = full.blanked_beyond(&plain, org).collect();
    }

    pub fn marker(&self, meta: Meta) -> Object {
        let (org, pseudonym) = (self.org.clone(), self.pseudonym.clone());
        Object::Erasure(Arc::new(ErasureMarker { org, pseudonym, meta }))
    }

    fn user(&self, org: &OrgState) -> Option<UserId> {
        let mut of_revision = known_users(org).filter(|(_, at)| *at == self.revision);
        of_revision.nth(self.position)?.0.parse().ok()
    }
}

/// The current and the removed users, each with the revision of their last change.
fn known_users(org: &OrgState) -> impl Iterator<Item = (&str, Revision)> {
    let current = org.users.values().map(|user| (user.id.as_str(), user.meta.revision));
    let removed = org
        .retired
        .values()
        .filter_map(|retired| Some((retired.what.strip_prefix("user:")?, retired.meta.revision)));
    current.chain(removed)
}

impl OrgState {
    /// Whether an ID belonged to an object that was removed, or to a user who was erased.
    pub fn is_retired(&self, id: &ObjectId) -> bool {
        if let ObjectId::User(_, user) = id {
            return self.user_tombstone(user.as_str()).is_some();
        }
        !self.retired.is_empty() && self.retired.contains_key(id.to_string().as_str())
    }
}

impl Org {
    /// The text under which an erased user's ID stays retired. It is a salted hash, because the ID
    /// may name the user. It is stored, so it must never change.
    pub fn erased_id(&self, user: &UserId) -> Arc<str> {
        format!("erased-user:{}", self.salted_hash(user.as_str())).into()
    }
}

impl State {
    /// The names on a user's invitations that another author has as a label too.
    pub(crate) fn shared_labels(&self, org: &OrgCode, user: &UserId) -> BTreeSet<Name> {
        let holder = ObjectId::User(org.clone(), user.clone());
        let is_shared = |label: &Name| {
            let mut same = self.credentials.values().filter(|other| other.label == *label);
            label.as_str() == CLUSTER_LABEL
                || same.any(|it| {
                    it.kind.holder() != holder && it.kind.org().is_none_or(|of| of == org)
                })
        };
        let invitations = self.credentials_of(holder.clone());
        let invitations =
            invitations.filter(|it| matches!(it.kind, CredentialKind::Invitation { .. }));
        let labels: BTreeSet<Name> = invitations.map(|it| it.label.clone()).collect();
        labels.into_iter().filter(is_shared).collect()
    }

    /// The user whose erasure a mutation makes, proposes or approves.
    pub fn erasure_target(&self, mutation: &Mutation) -> Option<(OrgCode, UserId)> {
        match &*self.effective_mutation(mutation) {
            Mutation::EraseUser { org, id } => Some((org.clone(), id.clone())),
            _other => None,
        }
    }

    /// Redacts every object and outcome of the user's organisation. Returns `None` and changes
    /// nothing if the user is not found.
    pub fn erase(&mut self, erasure: &Erasure) -> Option<Erased> {
        let org = self.orgs.get(&erasure.org)?;
        let redactor =
            Redactor::new(self, &erasure.org, &erasure.user(org)?, erasure.pseudonym.clone());
        let credentials = self.credentials.values().cloned().map(Object::Credential);
        let (mut changes, mut removals) = (Vec::new(), Vec::new());
        let mut supplied: BTreeMap<_, _> =
            erasure.rewritten.iter().map(|object| (object.id(), object.clone())).collect();
        for old in org.objects().chain(credentials) {
            let mut new = old.clone();
            redactor.object(&mut new);
            // A supplied object has its redacted ID, which differs if it names the user.
            let new = supplied.remove(&new.id()).unwrap_or(new);
            if new == old {
                continue;
            }
            if new.id() == old.id() {
                changes.push(Delta { before: Some(old), after: Some(new) });
            } else {
                changes.push(Delta { before: None, after: Some(new) });
                removals.push(Delta { before: Some(old), after: None });
            }
        }
        changes.iter().for_each(|change| self.apply(change));
        // An outcome is filed by its credential, so both of the credential's IDs must exist here.
        let requests = self.redact_requests(&redactor);
        removals.iter().for_each(|change| self.apply(change));
        changes.extend(removals);
        Some(Erased { redactor, changes, requests })
    }

    /// Redacts the outcomes of the organisation's and the operators' requests, and returns those
    /// that changed.
    pub fn redact_requests(&mut self, redactor: &Redactor) -> Vec<(RequestId, Arc<Recorded>)> {
        let owners = [None, Some(redactor.org().clone())];
        let ids = owners.iter().filter_map(|owner| self.org_requests.get(owner)).flatten();
        let redacted: Vec<(RequestId, Arc<Recorded>)> = ids
            .filter_map(|id| Some((*id, Arc::new(redactor.recorded(self.requests.get(id)?)?))))
            .collect();
        for (id, recorded) in &redacted {
            self.forget(*id);
            self.remember(*id, recorded.clone());
        }
        redacted
    }
}
