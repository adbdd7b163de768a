//! The result of a check, and its decoding. A response that is not fully understood never permits.

use std::time::Duration;

use bailiwick_rpc::api::{CheckManyReply, CheckReply};

use super::{Error, ErrorKind, Place};

/// The reason of a decision whose verdict, obligations or places this version does not know.
const UNSUPPORTED_RESPONSE: &str = "unsupported_response";

/// The result of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use = "the request may have been denied: call `is_permitted` or `verdict`"]
pub struct Decision {
    verdict: Verdict,
    reason: String,
    detail: Option<String>,
    would_deny: Option<String>,
    revision: u64,
    staleness: Duration,
    is_stale: bool,
}

/// Whether the action may proceed. Refuse it in the wildcard arm of a `match`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[must_use]
pub enum Verdict {
    /// The policy permits the action, without obligations.
    Permit,
    /// The policy permits the action only if the caller enforces every one of these obligations.
    /// The list is never empty.
    Conditional(Vec<Obligation>),
    /// The policy does not permit the action. An HTTP API responds with 403.
    Deny,
    /// No node could decide, or this version of the library does not understand the decision.
    /// Refuse the action. An HTTP API responds with 503.
    Indeterminate,
}

/// A condition of a permit. Refuse the action in the wildcard arm of a `match`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Obligation {
    /// Return only instances that the subject created or is assigned to.
    OwnOnly,
    /// Return only data from these places. If the list is empty, return nothing.
    Places(Vec<Place>),
    /// Mask sensitive data.
    Mask,
    /// Omit payment card data.
    OmitPci,
    /// Show the menu item without its content.
    Empty,
}

impl Decision {
    /// Returns whether the action is permitted without obligations. To accept a permit with
    /// obligations, match on [`verdict`](Self::verdict()).
    #[must_use]
    pub fn is_permitted(&self) -> bool {
        self.verdict == Verdict::Permit
    }

    /// Returns the verdict, with the obligations of a conditional permit.
    pub fn verdict(&self) -> &Verdict {
        &self.verdict
    }

    /// Returns the stable reason code, such as `needs_write`. A newer node can return new codes.
    ///
    /// The code is `unsupported_response` if the node's decision has a verdict, an obligation or a
    /// kind of place that this version of the library does not know.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// With the reason `condition_failed`, returns a sentence that names the test that failed.
    pub fn detail(&self) -> Option<&str> {
        self.detail.as_deref()
    }

    /// For a permit, returns the reason code with which the access group on trial would deny the
    /// action, or the group of a store that is open.
    pub fn would_deny(&self) -> Option<&str> {
        self.would_deny.as_deref()
    }

    /// Returns the revision of the policy that the node used.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns an upper bound for how far the node's policy was behind the cluster's.
    pub fn staleness(&self) -> Duration {
        self.staleness
    }

    /// Returns whether the node decided from its last known policy, beyond its staleness bound.
    /// Such a decision can miss a revocation. Only nodes with `serve_stale_ms` set return one.
    pub fn is_stale(&self) -> bool {
        self.is_stale
    }

    pub(super) fn decode(reply: CheckReply, exceeds_bound: bool) -> Self {
        let (reason, detail) = reply.reason_and_detail();
        let (reason, detail) = (reason.to_owned(), detail.map(str::to_owned));
        let (verdict, reason, would_deny) = match decode_verdict(&reply) {
            Some(verdict) => (verdict, reason, reply.would_deny),
            None => (Verdict::Indeterminate, UNSUPPORTED_RESPONSE.to_owned(), None),
        };
        Self {
            is_stale: exceeds_bound && verdict != Verdict::Indeterminate,
            verdict,
            reason,
            detail,
            would_deny,
            revision: reply.revision.0,
            staleness: Duration::from_millis(reply.staleness_ms),
        }
    }

    /// Decodes the reply to a batch of `count` checks.
    pub(super) fn decode_batch(
        batch: CheckManyReply,
        count: usize,
        exceeds_bound: bool,
    ) -> Result<Vec<Self>, Error> {
        let CheckManyReply { answers, revision, staleness_ms, would_deny, obligations, places } =
            batch;
        if answers.len() != count {
            let message = format!("invalid response: {} results for {count} checks", answers.len());
            return Err(Error::new(ErrorKind::Protocol, message));
        }
        let common = CheckReply { revision, staleness_ms, ..CheckReply::default() };
        let mut replies: Vec<_> = answers
            .into_iter()
            .map(|(decision, reason)| CheckReply { decision, reason, ..common.clone() })
            .collect();
        for (index, names) in obligations {
            reply_at(&mut replies, index)?.obligations.extend(names);
        }
        for (index, listed) in places {
            reply_at(&mut replies, index)?.places.extend(listed);
        }
        for (index, reason) in would_deny {
            reply_at(&mut replies, index)?.would_deny = Some(reason);
        }
        Ok(replies.into_iter().map(|reply| Self::decode(reply, exceeds_bound)).collect())
    }
}

fn reply_at(replies: &mut [CheckReply], index: u64) -> Result<&mut CheckReply, Error> {
    usize::try_from(index).ok().and_then(|index| replies.get_mut(index)).ok_or_else(|| {
        Error::new(ErrorKind::Protocol, format!("invalid response: the batch has no check {index}"))
    })
}

/// Returns `None` if any part of the verdict is unknown.
fn decode_verdict(reply: &CheckReply) -> Option<Verdict> {
    match reply.decision.as_str() {
        "permit" if reply.obligations.is_empty() => Some(Verdict::Permit),
        "permit" => {
            let decode = |name: &String| decode_obligation(name, &reply.places);
            reply.obligations.iter().map(decode).collect::<Option<_>>().map(Verdict::Conditional)
        }
        "deny" => Some(Verdict::Deny),
        "indeterminate" => Some(Verdict::Indeterminate),
        _ => None,
    }
}

fn decode_obligation(name: &str, places: &[String]) -> Option<Obligation> {
    match name {
        "own_only" => Some(Obligation::OwnOnly),
        "places" => {
            let places = places.iter().map(|place| Place::decode(place));
            places.collect::<Option<_>>().map(Obligation::Places)
        }
        "mask" => Some(Obligation::Mask),
        "omit_pci" => Some(Obligation::OmitPci),
        "empty" => Some(Obligation::Empty),
        _ => None,
    }
}
