//! Holds the uses that passed the duplicate filter until they are collected. The queue is bounded
//! in entries and in bytes, and each org has a quota of entries, so that an org with many tills
//! cannot crowd out the others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_policy::decide::request::{Ask, Context, EntityAction, Request, Subject};
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision};
use bailiwick_policy::permission::Action;
use bailiwick_policy::state::State;
use bailiwick_policy::usage::{self, Used};

/// Maximum number of grant uses that await counting on a node. `audit usage` reports dropped uses
/// as `missed`.
///
/// This many distinct permits are more than a node processes in a minute.
// limits.md: node
pub const QUEUE_MAX: usize = 131_072;
/// Maximum number of grant uses per organisation that await counting.
// limits.md: node
pub const ORG_MAX: usize = QUEUE_MAX / 2;
/// Maximum size of the grant uses that await counting.
///
/// Callers choose the paths and places in them.
// limits.md: node
pub const BYTES_MAX: usize = 32 * 1024 * 1024;

/// A use of something at a given revision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Use {
    /// A use of the grants that permit this request.
    Request(Revision, Box<OwnedRequest>),
    /// A credential that authenticated a caller.
    Credential(Revision, OrgCode, CredentialId),
}

/// A request that owns its strings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnedRequest {
    org: Box<str>,
    subject: Box<str>,
    ask: OwnedAsk,
    instance: bool,
    by_token: bool,
    /// The place, the creator, the assignee and the body type.
    context: [Option<Box<str>>; 4],
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum OwnedAsk {
    Endpoint { method: Box<str>, path: Box<str> },
    Module { module: Box<str>, action: Action },
    Rule { rule: Box<str> },
    Scope { scope: Box<str> },
    Entity { entity: Box<str>, action: EntityAction },
}

impl OwnedRequest {
    /// Copies a borrowed request.
    pub fn new(request: &Request<'_>) -> Self {
        let Context { place, instance, created_by, assigned_to, body_type, by_token } =
            request.context;
        Self {
            org: request.org.into(),
            subject: request.subject.to_string().into(),
            ask: match request.ask {
                Ask::Endpoint { method, path } => {
                    OwnedAsk::Endpoint { method: method.into(), path: path.into() }
                }
                Ask::Module { module, action } => {
                    OwnedAsk::Module { module: module.into(), action }
                }
                Ask::Rule { rule } => OwnedAsk::Rule { rule: rule.into() },
                Ask::Scope { scope } => OwnedAsk::Scope { scope: scope.into() },
                Ask::Entity { entity, action } => {
                    OwnedAsk::Entity { entity: entity.into(), action }
                }
            },
            instance,
            by_token,
            context: [place, created_by, assigned_to, body_type].map(|text| text.map(Into::into)),
        }
    }

    /// Borrows the request. Returns `None` if its subject cannot be parsed, which never happens for
    /// a permitted request.
    pub fn request(&self) -> Option<Request<'_>> {
        let [place, created_by, assigned_to, body_type] = &self.context;
        Some(Request {
            org: &self.org,
            subject: Subject::parse(&self.subject).ok()?,
            ask: match &self.ask {
                OwnedAsk::Endpoint { method, path } => Ask::Endpoint { method, path },
                OwnedAsk::Module { module, action } => Ask::Module { module, action: *action },
                OwnedAsk::Rule { rule } => Ask::Rule { rule },
                OwnedAsk::Scope { scope } => Ask::Scope { scope },
                OwnedAsk::Entity { entity, action } => Ask::Entity { entity, action: *action },
            },
            context: Context {
                place: place.as_deref(),
                instance: self.instance,
                created_by: created_by.as_deref(),
                assigned_to: assigned_to.as_deref(),
                body_type: body_type.as_deref(),
                by_token: self.by_token,
            },
        })
    }

    fn bytes(&self) -> usize {
        let ask = match &self.ask {
            OwnedAsk::Endpoint { method, path } => method.len() + path.len(),
            OwnedAsk::Module { module: text, .. }
            | OwnedAsk::Rule { rule: text }
            | OwnedAsk::Scope { scope: text }
            | OwnedAsk::Entity { entity: text, .. } => text.len(),
        };
        self.org.len()
            + self.subject.len()
            + ask
            + self.context.iter().flatten().map(|text| text.len()).sum::<usize>()
    }
}

impl Use {
    pub fn revision(&self) -> Revision {
        match self {
            Self::Request(revision, _) | Self::Credential(revision, ..) => *revision,
        }
    }

    /// The grants on which the use rests in a state.
    pub fn grants(&self, state: &State) -> BTreeSet<Used> {
        match self {
            Self::Request(_, owned) => {
                owned.request().map(|it| usage::used_by(state, &it)).unwrap_or_default()
            }
            Self::Credential(_, _, id) => usage::of_credential(state, id),
        }
    }

    pub fn org(&self) -> &str {
        match self {
            Self::Request(_, owned) => &owned.org,
            Self::Credential(_, org, _) => org.as_str(),
        }
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Request(_, owned) => owned.bytes(),
            // Both strings are shared with the state.
            Self::Credential(..) => 0,
        }
    }
}

/// A bounded queue of uses, each with the minute in which it occurred.
#[derive(Default)]
pub struct Queue {
    entries: Vec<(u32, Use)>,
    bytes: usize,
    org_entries: BTreeMap<Arc<str>, usize>,
}

impl Queue {
    /// Adds a use that occurred in `minute`. Returns `false` if a limit has been reached.
    pub fn add(&mut self, minute: u32, used: Use) -> bool {
        let bytes = self.bytes.saturating_add(used.bytes());
        let org_entries = self.org_entries.get(used.org()).copied().unwrap_or(0);
        if self.entries.len() >= QUEUE_MAX || org_entries >= ORG_MAX || bytes > BYTES_MAX {
            return false;
        }
        self.bytes = bytes;
        match self.org_entries.get_mut(used.org()) {
            Some(count) => *count += 1,
            None => drop(self.org_entries.insert(used.org().into(), 1)),
        }
        self.entries.push((minute, used));
        true
    }

    /// Removes and returns all entries.
    pub fn take(&mut self) -> Vec<(u32, Use)> {
        self.bytes = 0;
        self.org_entries.clear();
        std::mem::take(&mut self.entries)
    }

    /// The number of entries.
    #[cfg(test)]
    pub fn len(&self) -> usize {
        self.entries.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn used(org: &str, path: &str) -> Use {
        Use::Request(
            Revision(1),
            Box::new(OwnedRequest::new(&Request::call(org, Subject::Till("s/t"), "GET", path))),
        )
    }

    #[test]
    fn a_request_round_trips() {
        let context = Context {
            place: Some("zone:North"),
            instance: true,
            created_by: Some("bob"),
            assigned_to: None,
            body_type: Some("extension"),
            by_token: true,
        };
        for ask in [
            Ask::Endpoint { method: "GET", path: "/v2/x?y" },
            Ask::Module { module: "Loyalty+/Basic", action: Action::View },
            Ask::Rule { rule: "till-refund" },
            Ask::Scope { scope: "order.order_read" },
            Ask::Entity { entity: "ticket", action: EntityAction::Manage },
        ] {
            for subject in [
                Subject::Store("s"),
                Subject::Till("s/t"),
                Subject::User("bob"),
                Subject::Application("erp"),
            ] {
                let request = Request { org: "acme", subject, ask, context };
                assert_eq!(OwnedRequest::new(&request).request(), Some(request));
            }
        }
    }

    #[test]
    fn the_queue_is_bounded_and_each_org_has_a_quota() {
        let mut queue = Queue::default();
        let accepted =
            (0..QUEUE_MAX).filter(|n| queue.add(7, used("loud", &format!("/{n}")))).count();
        assert_eq!(accepted, ORG_MAX);
        assert!(queue.add(7, used("quiet", "/x")), "another org is within its quota");
        let rest = (0..QUEUE_MAX).filter(|n| queue.add(7, used("third", &format!("/{n}")))).count();
        assert_eq!(rest, QUEUE_MAX - ORG_MAX - 1);
        assert!(!queue.add(7, used("quiet", "/y")), "full");
        assert_eq!(queue.take().len(), QUEUE_MAX);
        assert!(
            queue.len() == 0 && queue.add(8, used("loud", "/x")),
            "taking the entries resets the quotas"
        );
    }

    #[test]
    fn long_paths_reach_the_byte_limit_first() {
        let mut queue = Queue::default();
        let long = format!("/{}", "x".repeat(64 * 1024));
        let accepted = (0..10_000).filter(|_| queue.add(7, used("acme", &long))).count();
        assert_eq!(accepted, BYTES_MAX / (long.len() + "acmetill:s/tGET".len()));
        queue.take();
        assert!(queue.add(7, used("acme", &long)));
    }
}
