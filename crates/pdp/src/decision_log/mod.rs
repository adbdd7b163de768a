//! The decision log: writes decisions as lines of JSON, for export to other systems.
//!
//! By default, users are masked and a path is logged only as the template that it matched. With
//! identities, a line also says who asked, and failed authentication and changes are logged too.

mod output;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::condition::{Properties, Property, Value};
use bailiwick_policy::decide::request::{Obligations, Reason, Subject, Verdict};
use bailiwick_policy::ids::{CredentialId, RequestId, Revision};
use bailiwick_rpc::api::SubmitReply;
use bailiwick_rpc::auth_log;
use bailiwick_rpc::identity::Source;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

use crate::authn::Authenticated;
use crate::freshness::wall_clock;
pub use output::Target;
use output::{Output, Priority};

/// The length at which text that a caller chooses is truncated.
const TEXT_BYTES_MAX: usize = 1_024;

/// What the log contains.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// One in this many decisions is logged. 0 counts as 1.
    pub one_in: u64,
    /// Whether denials and failed authentication are exempt from sampling.
    pub all_denials: bool,
    /// Whether lines identify users, paths and callers.
    pub identities: bool,
    /// The properties whose values are logged.
    pub properties: Vec<Property>,
}

/// Samples decisions and formats their lines. Clones share their state. The default value logs
/// nothing.
#[derive(Clone, Debug, Default)]
pub struct DecisionLog {
    output: Option<Arc<Output>>,
    settings: Settings,
    seen: Arc<AtomicU64>,
}

/// A request as its caller wrote it.
pub(crate) struct Asked<'a> {
    pub org: &'a str,
    pub subject: &'a str,
    pub action: &'a str,
    /// The resource. A path must not have its query, which may hold secrets.
    pub resource: &'a str,
    /// For an API call, the template that it matched, or `*`.
    pub endpoint: Option<&'a str>,
    pub place: Option<&'a str>,
    /// The ID of the instance, which only AuthZEN requests have.
    pub resource_id: Option<&'a str>,
    pub properties: Option<&'a Properties>,
}

/// The answer to a request.
#[derive(Serialize)]
pub(crate) struct Answered {
    #[serde(serialize_with = "verdict_name")]
    pub decision: Verdict,
    pub reason: &'static str,
    pub obligations: Obligations,
    #[serde(serialize_with = "reason_name")]
    pub would_deny: Option<Reason>,
    pub revision: Revision,
    /// The age of the policy in milliseconds, if this is a stale answer.
    pub stale_ms: Option<u64>,
}

impl Answered {
    /// Whether the request was denied, or was marked `would_deny`.
    pub fn is_denial(&self) -> bool {
        self.decision != Verdict::Permit || self.would_deny.is_some()
    }
}

#[derive(Serialize)]
struct Line<'a, T> {
    at_ms: u64,
    #[serde(flatten)]
    body: T,
    #[serde(flatten)]
    caller: Option<Caller<'a>>,
}

/// The fields that every line has if identities are logged.
#[derive(Serialize)]
struct Caller<'a> {
    event: &'static str,
    credential: Option<&'a CredentialId>,
    source: Option<&'a str>,
    forwarded_for: Option<&'a str>,
    request_id: Option<&'a str>,
    traceparent: Option<&'a str>,
}

#[derive(Serialize)]
struct DecisionBody<'a> {
    org: &'a str,
    subject: &'a str,
    action: &'a str,
    resource: &'a str,
    #[serde(flatten)]
    answer: &'a Answered,
    #[serde(flatten)]
    details: Option<Details<'a>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    properties: BTreeMap<String, Box<RawValue>>,
}

#[derive(Serialize)]
struct Details<'a> {
    endpoint: Option<&'a str>,
    place: Option<&'a str>,
    resource_id: Option<&'a str>,
}

#[derive(Default, Serialize)]
struct FailureBody<'a> {
    listener: &'a str,
    reason: &'a str,
    org: Option<&'a str>,
    action: Option<&'a str>,
    resource: Option<&'a str>,
}

#[derive(Serialize)]
struct ChangeBody<'a> {
    change_id: String,
    outcome: &'static str,
    reason: Option<&'a str>,
    revision: Option<Revision>,
}

impl DecisionLog {
    /// Starts the thread that writes to `target`. Fails if a file cannot be written.
    pub fn start(target: Target, settings: Settings) -> std::io::Result<Self> {
        Ok(Self { output: Some(Output::start(target)?), settings, seen: Arc::default() })
    }

    /// Whether the next decision is to be logged.
    pub(crate) fn should_log(&self, is_denial: bool) -> bool {
        let Settings { one_in, all_denials, .. } = self.settings;
        self.output.is_some()
            && (one_in <= 1
                || (is_denial && all_denials)
                || self.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(one_in))
    }

    /// Logs a decision that [`Self::should_log`] has selected.
    pub(crate) fn decision(&self, caller: &Authenticated, asked: &Asked<'_>, answer: &Answered) {
        let Asked { org, subject, action, resource, endpoint, place, resource_id, properties } =
            *asked;
        let (subject, resource, details) = if self.settings.identities {
            let place = place.map(truncate);
            let resource_id = resource_id.map(truncate);
            (subject, resource, Some(Details { endpoint, place, resource_id }))
        } else {
            (mask(subject), endpoint.unwrap_or(resource), None)
        };
        let [org, subject, action, resource] = [org, subject, action, resource].map(truncate);
        let properties = properties.map(|all| self.chosen(all)).unwrap_or_default();

        let body = DecisionBody { org, subject, action, resource, answer, details, properties };
        self.write("decision", Some(&caller.credential), caller.source(), body, Priority::Normal);
    }

    /// Logs that a gateway's caller failed to authenticate.
    pub(crate) fn caller_refused(
        &self,
        gateway: &Authenticated,
        method: &str,
        path: &str,
        reason: &str,
    ) {
        let body = FailureBody {
            listener: "http",
            reason,
            org: gateway.org().map(|org| org.as_str()),
            action: Some(truncate(method)),
            resource: Some(truncate(path)),
        };
        self.failure(Some(&gateway.credential), gateway.source(), body);
    }

    /// Logs the outcome of a change that this node has received, or that it could not be submitted.
    pub fn change(
        &self,
        credential: &CredentialId,
        source: &Source,
        id: RequestId,
        reply: Option<&SubmitReply>,
    ) {
        if !self.settings.identities {
            return;
        }
        let (outcome, reason, revision) = match reply {
            Some(SubmitReply::Committed { changed: true, revision, .. }) => {
                ("committed", None, Some(*revision))
            }
            Some(SubmitReply::Committed { changed: false, .. }) => ("unchanged", None, None),
            Some(SubmitReply::Rejected(it)) => ("rejected", Some(it.code.as_str()), None),
            Some(SubmitReply::Unknown { .. }) => ("unknown", None, None),
            None => ("failed", None, None),
        };
        let body = ChangeBody { change_id: id.to_string(), outcome, reason, revision };
        self.write("change", Some(credential), source, body, Priority::High);
    }

    /// Writes the lines that are waiting. Blocks for as long as the output does.
    pub fn flush(&self) {
        if let Some(output) = &self.output {
            output.flush();
        }
    }

    /// The number of lines that were not written because the buffer was full, the disk was nearly
    /// full, or the write failed.
    pub fn dropped(&self) -> u64 {
        self.output.as_ref().map_or(0, |output| output.dropped())
    }

    fn chosen(&self, properties: &Properties) -> BTreeMap<String, Box<RawValue>> {
        let entry =
            |name: &Property| Some((name.to_string(), to_json(properties.get(name)?).ok()?));
        self.settings.properties.iter().filter_map(entry).collect()
    }

    fn failure(&self, credential: Option<&CredentialId>, source: &Source, body: FailureBody<'_>) {
        if self.settings.identities && self.should_log(true) {
            self.write("authentication_failure", credential, source, body, Priority::Low);
        }
    }

    fn write(
        &self,
        event: &'static str,
        credential: Option<&CredentialId>,
        source: &Source,
        body: impl Serialize,
        priority: Priority,
    ) {
        let Some(output) = &self.output else { return };
        let caller = self.settings.identities.then_some(Caller {
            event,
            credential,
            source: source.address.as_deref(),
            forwarded_for: source.forwarded_for.as_deref(),
            request_id: source.request_id.as_deref(),
            traceparent: source.traceparent.as_deref(),
        });
        output.push(&Line { at_ms: wall_clock().0, body, caller }, priority);
    }
}

impl auth_log::Observer for DecisionLog {
    fn failed(&self, listener: &str, reason: auth_log::Reason, source: &Source) {
        let body = FailureBody { listener, reason: reason.as_str(), ..FailureBody::default() };
        self.failure(None, source, body);
    }
}

/// Hides a subject that may be a person.
fn mask(subject: &str) -> &str {
    match Subject::parse(subject) {
        Ok(Subject::Till(_) | Subject::Store(_) | Subject::Application(_)) => subject,
        Ok(Subject::User(_)) => "user:*",
        Err(_) => "*",
    }
}

/// A number keeps its digits, which a float would round.
fn to_json(value: &Value) -> serde_json::Result<Box<RawValue>> {
    let text = value.to_plain();
    let as_text = || to_raw_value(truncate(&text));

    if matches!(value, Value::Text(_)) || text.len() > TEXT_BYTES_MAX {
        return as_text();
    }
    RawValue::from_string(text.clone()).or_else(|_| as_text())
}

fn truncate(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_BYTES_MAX)).unwrap_or(text)
}

fn verdict_name<S: serde::Serializer>(verdict: &Verdict, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(verdict.as_str())
}

fn reason_name<S: serde::Serializer>(reason: &Option<Reason>, to: S) -> Result<S::Ok, S::Error> {
    reason.map(Reason::as_str).serialize(to)
}
