//! The requests and replies of the check service.

use bailiwick_model::ids::{Revision, lower_store_case};
use bailiwick_model::report::explain::Explanation;
use bailiwick_model::request::Context;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{At, CHECKS_MAX, PREVIEW_COMMANDS_MAX, bounded};

/// The value of [`CheckReply::decision`] for a permit.
const PERMIT: &str = "permit";

/// Asks whether a subject may perform an action on a resource.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckRequest {
    /// The organisation. Defaults to the caller's.
    #[serde(default)]
    pub org: Option<String>,
    /// `till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`.
    pub subject: String,
    /// The HTTP method for an endpoint, or the action on a module or an entity. A scope ignores it.
    pub action: String,
    /// `/path` or `endpoint:/path`, `module:MODULE/SUB-MODULE`, `scope:SCOPE`, `entity:ID`, or
    /// `action:ENTITY/ACTION?PROPERTY=VALUE&…` with percent-encoded parts and JSON values.
    pub resource: String,
    /// The consistency level.
    #[serde(default)]
    pub at: At,
    /// The place, the instance and other details of the request.
    #[serde(default, skip_serializing_if = "CheckContext::is_blank")]
    pub context: CheckContext,
    /// Encoded commands. The check is decided as if the caller had submitted them. Only `explain`
    /// accepts this field.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "bounded::<PREVIEW_COMMANDS_MAX, _, _>"
    )]
    pub given: Vec<ByteBuf>,
    /// Whether the check is a policy test, for which nodes record neither a use nor a denial.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_test: bool,
}

/// The optional details of a check.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckContext {
    /// The place of the action: `org`, `zone:CODE`, `concept:CODE`, `store:CODE` or
    /// `till:STORE/TILL`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// Whether the check is about one instance of a scope or an entity, rather than a list.
    pub instance: bool,
    /// The creator of the instance: a user's ID, or `application:ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub created_by: Option<String>,
    /// The assignee of the instance: a user's ID, or `application:ID`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assigned_to: Option<String>,
    /// The application type in the body of a call to an application registration endpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_type: Option<String>,
    /// Whether an identity provider's token identified the subject. Only a node sets this, and it
    /// is not part of the wire format.
    #[serde(skip)]
    pub by_token: bool,
}

impl CheckContext {
    /// Returns whether no field is set.
    pub fn is_blank(&self) -> bool {
        let Self { place, instance, created_by, assigned_to, body_type, by_token: _ } = self;
        !instance && [place, created_by, assigned_to, body_type].into_iter().all(Option::is_none)
    }

    /// Returns the context with its store's code in lower case, for a report about the place.
    pub fn normalized(&self) -> Self {
        Self { place: self.place.clone().map(lower_store_case), ..self.clone() }
    }

    /// Returns the context in the form that the evaluator takes.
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

/// The decision on a check.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckReply {
    /// `permit`, `deny` or `indeterminate`.
    pub decision: String,
    /// The numeric result: 0 for a permit, and otherwise 4000 or 4001.
    pub code: u16,
    /// The reason code. For an `action:` resource, see [`Self::reason_and_detail`].
    pub reason: String,
    /// The obligations that the enforcement point must apply to a permit.
    #[serde(default)]
    pub obligations: Vec<String>,
    /// The places at which the permit applies, if it has the obligation `places`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
    /// The revision at which the check was decided.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
    /// For a permit, why the group on trial or that of an open store would deny the request.
    #[serde(default)]
    pub would_deny: Option<String>,
}

impl CheckReply {
    /// Splits `reason` into its code and, for an action, any description of the failed condition
    /// or the missing place.
    pub fn reason_and_detail(&self) -> (&str, Option<&str>) {
        self.reason.split_once(": ").map_or((&self.reason, None), |(code, it)| (code, Some(it)))
    }

    /// Returns whether this is a permit without obligations. A caller that does not enforce
    /// obligations must refuse the action unless this is true.
    pub fn permits_fully(&self) -> bool {
        self.decision == PERMIT && self.obligations.is_empty()
    }
}

/// Several checks that are decided at one revision.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckManyRequest {
    /// The organisation. Defaults to the caller's.
    #[serde(default)]
    pub org: Option<String>,
    /// The subject, action and resource of each check, as in [`CheckRequest`].
    #[serde(deserialize_with = "bounded::<CHECKS_MAX, _, _>")]
    pub checks: Vec<(String, String, String)>,
    /// The consistency level.
    #[serde(default)]
    pub at: At,
    /// The context of each check, in the same order. Empty if no check has one.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "bounded::<CHECKS_MAX, _, _>"
    )]
    pub contexts: Vec<CheckContext>,
}

/// The decisions on a [`CheckManyRequest`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckManyReply {
    /// The decision and the reason of each check, in the order of the request.
    pub answers: Vec<(String, String)>,
    /// The revision at which all checks were decided.
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds.
    pub staleness_ms: u64,
    /// For each permit that is marked `would_deny`: its index, and the reason for which it would
    /// be denied.
    #[serde(default)]
    pub would_deny: Vec<(u64, String)>,
    /// For each permit with obligations: its index, and the obligations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub obligations: Vec<(u64, Vec<String>)>,
    /// For each permit with the obligation `places`: its index, and the places.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<(u64, Vec<String>)>,
}

impl CheckManyReply {
    /// Returns whether the check with this zero-based index exists, and is permitted without
    /// obligations. See [`CheckReply::permits_fully`].
    pub fn permits_fully(&self, place: usize) -> bool {
        let is_permit = self.answers.get(place).is_some_and(|(decision, _)| decision == PERMIT);
        is_permit && !self.obligations.iter().any(|(of, _)| *of == place as u64)
    }
}

/// A decision with its explanation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExplainReply {
    /// The decision.
    pub reply: CheckReply,
    /// The steps that led to the decision. `None` if it is indeterminate.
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
