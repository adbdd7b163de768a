//! Questions and answers of the check service.

use bailiwick_model::ids::Revision;
use bailiwick_model::report::explain::Explanation;
use bailiwick_model::request::Context;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{At, CHECKS_MAX, PREVIEW_COMMANDS_MAX, bounded};

/// The decision of a permit.
const PERMIT: &str = "permit";

/// A question.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckRequest {
    /// The org; none is the caller's own.
    #[serde(default)]
    pub org: Option<String>,
    /// `till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`.
    pub subject: String,
    /// The HTTP method; of a module or an entity what is done to it; of a scope anything.
    pub action: String,
    /// `/path` or `endpoint:/path`, `module:MODULE/SUB-MODULE`, `scope:SCOPE`, `entity:ID`, or
    /// `action:ENTITY/ACTION?PROPERTY=VALUE&…` with percent-encoded parts and JSON values.
    pub resource: String,
    /// Which state.
    #[serde(default)]
    pub at: At,
    /// What the caller knows beside.
    #[serde(default, skip_serializing_if = "CheckContext::is_blank")]
    pub context: CheckContext,
    /// Commands, encoded, that are taken as done by the caller: the answer is the one that there
    /// would be then. Only an explanation takes them.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "bounded::<PREVIEW_COMMANDS_MAX, _, _>"
    )]
    pub given: Vec<ByteBuf>,
    /// Whether it is a test of the policy. Nobody makes the call, so nodes record neither a use nor
    /// a denial.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_test: bool,
}

/// What the caller of a check knows beside.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckContext {
    /// Where it is done: `org`, `zone:CODE`, `concept:CODE`, `store:CODE` or `till:STORE/TILL`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// It is about one instance of a scope's or an entity's, rather than a list.
    pub instance: bool,
    /// Who created the instance: a user's id, or `application:ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// Whom it is assigned to, likewise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<String>,
    /// The type in the body of a call about an application's registration (APP-4).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_type: Option<String>,
    /// A token of an identity provider names the subject. A node finds that out by itself: nobody
    /// can send it.
    #[serde(skip)]
    pub by_token: bool,
}

impl CheckContext {
    /// Whether it says nothing.
    pub fn is_blank(&self) -> bool {
        let Self { place, instance, created_by, assigned_to, body_type, by_token: _ } = self;
        !instance && [place, created_by, assigned_to, body_type].into_iter().all(Option::is_none)
    }

    /// As decisions read it.
    pub fn read(&self) -> Context<'_> {
        Context {
            place: self.place.as_deref(),
            // Only an instance has a creator, or somebody whom it is assigned to.
            instance: self.instance || self.created_by.is_some() || self.assigned_to.is_some(),
            created_by: self.created_by.as_deref(),
            assigned_to: self.assigned_to.as_deref(),
            body_type: self.body_type.as_deref(),
            by_token: self.by_token,
        }
    }
}

/// An answer.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckReply {
    /// `permit`, `deny` or `indeterminate`.
    pub decision: String,
    /// 0, 4000 or 4001.
    pub code: u16,
    /// Why. For an `action:` resource, see [`Self::reason_and_detail`].
    pub reason: String,
    /// What the enforcement point must do besides.
    #[serde(default)]
    pub obligations: Vec<String>,
    /// With the obligation `places`: where the permit holds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
    /// The revision it was decided at.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
    /// Set on a permit that only an observing group gives: why it would have been denied (AG-33).
    #[serde(default)]
    pub would_deny: Option<String>,
}

impl CheckReply {
    /// The code of the reason, and the text that follows `condition_failed: ` and names the test.
    pub fn reason_and_detail(&self) -> (&str, Option<&str>) {
        self.reason.split_once(": ").map_or((&self.reason, None), |(code, it)| (code, Some(it)))
    }

    /// Whether it is a permit without obligations. A permit with obligations holds only for who
    /// meets them, so callers that don't look at them must deny whenever this is false.
    pub fn permits_fully(&self) -> bool {
        self.decision == PERMIT && self.obligations.is_empty()
    }
}

/// Several questions at one revision.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckManyRequest {
    /// The org; none is the caller's own.
    #[serde(default)]
    pub org: Option<String>,
    /// Subject, action and resource of each.
    #[serde(deserialize_with = "bounded::<CHECKS_MAX, _, _>")]
    pub checks: Vec<(String, String, String)>,
    /// Which state.
    #[serde(default)]
    pub at: At,
    /// What the caller knows beside: nothing at all, or of each check in their order.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "bounded::<CHECKS_MAX, _, _>"
    )]
    pub contexts: Vec<CheckContext>,
}

/// Their answers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckManyReply {
    /// Decision and reason of each, in order.
    pub answers: Vec<(String, String)>,
    /// The one revision they were decided at.
    pub revision: Revision,
    /// How stale that can be, in milliseconds.
    pub staleness_ms: u64,
    /// Of permits that only an observing group gives: the place among the answers, and why it would
    /// have been denied.
    #[serde(default)]
    pub would_deny: Vec<(u64, String)>,
    /// Of permits that have any: the place among the answers, and their obligations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub obligations: Vec<(u64, Vec<String>)>,
    /// Of those with the obligation `places`: the place among the answers, and where the permit
    /// holds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<(u64, Vec<String>)>,
}

impl CheckManyReply {
    /// Whether the answer at this place, counted from 0, is a permit without obligations; see
    /// [`CheckReply::permits_fully`]. False if there is no such answer.
    pub fn permits_fully(&self, place: usize) -> bool {
        let is_permit = self.answers.get(place).is_some_and(|(decision, _)| decision == PERMIT);
        is_permit && !self.obligations.iter().any(|(of, _)| *of == place as u64)
    }
}

/// An answer with its proof.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExplainReply {
    /// The answer.
    pub reply: CheckReply,
    /// The chain that led to it; none when indeterminate.
    #[serde(default)]
    pub explanation: Option<Explanation>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};

    #[test]
    fn only_a_permit_without_obligations_permits_fully() {
        let reply = |decision: &str, obligations: &[&str]| CheckReply {
            decision: decision.into(),
            obligations: obligations.iter().map(|duty| (*duty).to_owned()).collect(),
            ..CheckReply::default()
        };
        assert!(reply("permit", &[]).permits_fully());
        for other in [
            reply("permit", &["mask"]),
            reply("deny", &[]),
            reply("indeterminate", &[]),
            CheckReply::default(),
        ] {
            assert!(!other.permits_fully(), "{other:?}");
        }
        let answers = ["permit", "permit", "deny", "indeterminate"]
            .map(|decision| (decision.to_owned(), String::new()))
            .to_vec();
        let many = CheckManyReply {
            answers,
            obligations: vec![(1, vec!["mask".to_owned()])],
            ..CheckManyReply::default()
        };
        assert_eq!(
            [0, 1, 2, 3, 4].map(|place| many.permits_fully(place)),
            [true, false, false, false, false]
        );
    }

    #[test]
    fn of_a_list_that_is_too_long_one_element_too_many_is_kept() {
        #[derive(Serialize)]
        struct Sent {
            checks: Vec<(String, String, String)>,
            contexts: Vec<[(); 0]>,
            at: At,
        }
        let sent = |contexts| Sent {
            checks: Vec::new(),
            contexts: vec![[]; contexts],
            at: At::Linearizable,
        };
        for (given, kept) in [
            (CHECKS_MAX, CHECKS_MAX),
            (CHECKS_MAX + 1, CHECKS_MAX + 1),
            (8_000_000, CHECKS_MAX + 1),
        ] {
            let read: CheckManyRequest = decode(&encode(&sent(given)).unwrap()).unwrap();
            assert_eq!((read.contexts.len(), read.at), (kept, At::Linearizable), "{given}");
        }
    }

    #[test]
    fn a_check_of_an_older_caller_is_read_and_one_without_context_is_as_long_as_before() {
        #[derive(Serialize, Deserialize, PartialEq, Debug)]
        struct Older {
            org: Option<String>,
            subject: String,
            action: String,
            resource: String,
            at: At,
        }
        let older = Older {
            org: None,
            subject: "till:s/t".into(),
            action: "GET".into(),
            resource: "/v2/x".into(),
            at: At::Local,
        };
        let read: CheckRequest = decode(&encode(&older).unwrap()).unwrap();
        assert!(read.context.is_blank());
        assert_eq!(encode(&read).unwrap(), encode(&older).unwrap());
        let context = CheckContext {
            place: Some("zone:North".into()),
            instance: true,
            ..CheckContext::default()
        };
        let newer = CheckRequest { context, ..read };
        assert_eq!(decode::<CheckRequest>(&encode(&newer).unwrap()).unwrap(), newer);
        assert_eq!(decode::<Older>(&encode(&newer).unwrap()).unwrap(), older);
    }
}
