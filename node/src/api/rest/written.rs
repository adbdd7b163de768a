//! The responses to a change. Each status has its own schema, except that a dry run shares 200
//! with the result, and a schedule shares 202 with a proposal. Clients tell them apart by the fields
//! `dry_run` and `schedule`.

use std::marker::PhantomData;

use axum::http::header::{ETAG, LOCATION};
use axum::http::{HeaderName, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_admin::results::change::{ChangeRecord, ImpactReport, LossUsageReport, RiskReport};
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::Object;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::token::Token;
use schemars::JsonSchema;
use serde::Serialize;

use super::kind::location;
use super::output::{etag, set_header, stamp};
use super::table::Output;
use super::{Call, Describe, Kind};
use crate::service::{Applied, Entry};

/// The most bytes of warnings in a header. Proxies limit all headers together to 4 KiB.
const WARNINGS_BYTES: usize = 2_000;
const HEADERS: [&str; 5] = [
    "X-Bailiwick-Revision",
    "X-Bailiwick-Receipt",
    "X-Bailiwick-Request-Id",
    "X-Bailiwick-Warnings",
    "Idempotent-Replayed",
];

/// What a change would do. Nothing has changed.
#[derive(Serialize, JsonSchema)]
pub struct Preview {
    /// Always true. No other response has this field.
    dry_run: bool,
    /// The revision on which the change was planned.
    revision: u64,
    /// The first 200 changed objects.
    changes: Vec<ChangeRecord>,
    changes_total: u64,
    impact: ImpactReport,
    risk: Option<RiskReport>,
    /// Whether the losses are in use. Null if nobody loses access.
    usage: Option<LossUsageReport>,
    /// Send this as `expect` to apply exactly this change with exactly this impact.
    digest: String,
    warnings: Vec<String>,
}

/// A change that waits for a second person's approval.
#[derive(Serialize, JsonSchema)]
struct Proposed {
    /// The proposal's ID.
    proposal: String,
    /// The proposal's path.
    url: String,
    /// The key that the change creates, if any. It works once the change is approved, and is never
    /// shown again.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
    warnings: Vec<String>,
}

/// A change that runs at a later time.
#[derive(Serialize, JsonSchema)]
struct Scheduled {
    /// The schedule's ID.
    schedule: u64,
    /// The schedule's path.
    url: String,
    /// When the change runs. It is absent from the replay of an idempotent request.
    #[serde(skip_serializing_if = "Option::is_none")]
    due: Option<Timestamp>,
    warnings: Vec<String>,
}

/// A committed change.
#[derive(Serialize, JsonSchema)]
pub struct ChangeResult {
    /// The revision from which the change is in force.
    pub revision: u64,
    /// That revision, for the consistency level `at_least`.
    pub receipt: String,
    /// False if everything already was as requested.
    pub changed: bool,
    pub warnings: Vec<String>,
}

impl From<&Applied> for ChangeResult {
    fn from(applied: &Applied) -> Self {
        Self {
            revision: applied.revision.0,
            receipt: applied.receipt.0.clone(),
            changed: applied.changed,
            warnings: applied.warnings.clone(),
        }
    }
}

/// How far a change got.
pub enum Stage {
    Previewed(Box<PreviewReply>),
    /// The change that stored the proposal, and the proposal's path.
    Proposed(Box<Applied>, String),
    /// The change that stored the schedule, the schedule's path, and its due time.
    Scheduled(Box<Applied>, String, Option<Timestamp>),
    Applied(Box<Applied>),
}

/// What the response to an applied change shows.
pub struct Shown<T> {
    /// `None` if the caller may not see the object. The status is then 204.
    pub body: Option<T>,
    /// The object whose ETag the response has.
    pub tagged: Option<ObjectId>,
    pub location: Option<String>,
}

impl<T> Shown<T> {
    /// A body that is not an object.
    pub fn body(body: T) -> Self {
        Self { body: Some(body), tagged: None, location: None }
    }

    /// An object, or a part of it, as the change left it.
    pub fn object(
        applied: &Applied,
        id: &ObjectId,
        view: impl FnOnce(&Entry) -> Option<T>,
    ) -> Self {
        let body = applied.snapshot.entry(id).as_ref().and_then(view);
        Self { body, tagged: Some(id.clone()), location: None }
    }

    /// Like [`Self::object`], for a rule or opening hours.
    pub fn stored(applied: &Applied, id: &ObjectId, view: fn(Object) -> Option<T>) -> Self {
        let body = applied.snapshot.stored(id).and_then(view);
        Self { body, tagged: Some(id.clone()), location: None }
    }

    /// The object of kind `K` that the change created, with its location.
    pub fn created<K: Kind>(applied: &Applied, view: impl FnOnce(&Entry) -> Option<T>) -> Self {
        match applied.created.iter().find(|id| K::key(id).is_some()) {
            Some(id) => {
                Self { location: location::<K>(applied, id), ..Self::object(applied, id, view) }
            }
            None => Self { body: None, tagged: None, location: None },
        }
    }
}

/// A change that was not rejected. Its methods make the response.
pub struct Submitted {
    call: Call,
    stage: Stage,
    token: Option<Token>,
}

impl Submitted {
    pub fn new(call: &Call, stage: Stage, token: Option<Token>) -> Self {
        Self { call: call.clone(), stage, token }
    }

    /// Adds warnings that the cluster cannot derive from the command.
    pub fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        match &mut self.stage {
            Stage::Previewed(preview) => preview.warnings.extend(warnings),
            Stage::Proposed(applied, _)
            | Stage::Scheduled(applied, ..)
            | Stage::Applied(applied) => {
                applied.warnings.extend(warnings);
            }
        }
        self
    }

    /// The key from [`super::Write::new_secret`], if this very request has stored it.
    pub fn secret(&self) -> Option<String> {
        self.token.as_ref().map(|token| token.reveal().to_owned())
    }

    /// 200 with an object of kind `K`.
    pub fn object<K: Kind>(self, id: &ObjectId) -> Written<K::View> {
        self.written(|applied| Shown::object(applied, id, K::view))
    }

    /// 200 with the revision, for a change of several objects or of none in particular.
    pub fn result(self) -> Written<ChangeResult> {
        self.written(|applied| Shown::body(applied.into()))
    }

    /// 200 with any body.
    pub fn written<T: Serialize>(self, show: impl FnOnce(&Applied) -> Shown<T>) -> Written<T> {
        Written(self.respond(StatusCode::OK, show), PhantomData)
    }

    /// 201 with the new object of kind `K`.
    pub fn created<K: Kind>(self) -> Created<K::View> {
        self.created_with(|applied| Shown::created::<K>(applied, K::view))
    }

    /// 201 with any body.
    pub fn created_with<T: Serialize>(self, show: impl FnOnce(&Applied) -> Shown<T>) -> Created<T> {
        Created(self.respond(StatusCode::CREATED, show), PhantomData)
    }

    /// 204.
    pub fn deleted(self) -> Deleted {
        let nothing = Shown::<()> { body: None, tagged: None, location: None };
        Deleted(self.respond(StatusCode::NO_CONTENT, |_| nothing))
    }

    fn respond<T: Serialize>(
        self,
        status: StatusCode,
        show: impl FnOnce(&Applied) -> Shown<T>,
    ) -> Response {
        let secret = self.secret();
        match self.stage {
            Stage::Previewed(preview) => preview_response(&self.call, *preview),
            Stage::Proposed(applied, url) => proposal_response(&self.call, &applied, url, secret),
            Stage::Scheduled(applied, url, due) => {
                schedule_response(&self.call, &applied, url, due)
            }
            Stage::Applied(applied) => {
                let Shown { body, tagged, location } = show(&applied);
                let body = body.map(|body| (status, axum::Json(body)).into_response());
                applied_response(&self.call, &applied, Shown { body, tagged, location })
            }
        }
    }
}

fn preview_response(call: &Call, reply: PreviewReply) -> Response {
    let revision = reply.revision;
    let preview = Preview {
        dry_run: true,
        revision: revision.0,
        changes: reply.changes.iter().map(Into::into).collect(),
        changes_total: reply.changes_total,
        impact: (&reply.impact).into(),
        risk: reply.risk.as_ref().map(Into::into),
        usage: reply.usage.as_deref().map(Into::into),
        digest: reply.digest,
        warnings: reply.warnings,
    };
    let mut response = axum::Json(preview).into_response();
    stamp(&mut response, call, revision, None);
    response
}

fn proposal_response(
    call: &Call,
    applied: &Applied,
    url: String,
    secret: Option<String>,
) -> Response {
    let proposal = applied.request_id.to_string();
    let warnings = applied.warnings.clone();
    let body = axum::Json(Proposed { proposal, url: url.clone(), secret, warnings });
    let body = Some((StatusCode::ACCEPTED, body).into_response());
    applied_response(call, applied, Shown { body, tagged: None, location: Some(url) })
}

fn schedule_response(
    call: &Call,
    applied: &Applied,
    url: String,
    due: Option<Timestamp>,
) -> Response {
    let schedule = applied.revision.0;
    let warnings = applied.warnings.clone();
    let body = axum::Json(Scheduled { schedule, url: url.clone(), due, warnings });
    let body = Some((StatusCode::ACCEPTED, body).into_response());
    applied_response(call, applied, Shown { body, tagged: None, location: Some(url) })
}

fn applied_response(call: &Call, applied: &Applied, shown: Shown<Response>) -> Response {
    let tagged = shown.tagged.filter(|_| shown.body.is_some());
    let mut response = shown.body.unwrap_or_else(|| StatusCode::NO_CONTENT.into_response());
    stamp(&mut response, call, applied.revision, None);
    let name = HeaderName::from_static;
    let headers = [
        (ETAG, tagged.map(|id| etag(&applied.snapshot, &id))),
        (LOCATION, shown.location),
        (name("x-bailiwick-request-id"), Some(applied.request_id.to_string())),
        (name("x-bailiwick-warnings"), warnings_header(&applied.warnings)),
        (name("idempotent-replayed"), applied.is_replay.then(|| "true".to_owned())),
    ];
    for (name, value) in headers {
        if let Some(value) = value {
            set_header(&mut response, name, &value);
        }
    }
    response
}

/// A JSON array in ASCII, with as many warnings as fit.
fn warnings_header(warnings: &[String]) -> Option<String> {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ b' '..=b'~') if !matches!(byte, b'"' | b'\\') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    let mut items = Vec::new();
    let mut bytes = 0;
    for (index, warning) in warnings.iter().enumerate() {
        let item: String = warning.encode_utf16().map(escape).collect();
        bytes += item.len() + 3;
        if bytes > WARNINGS_BYTES {
            let rest = warnings.len() - index;
            items.push(format!("\"{rest} more: query the outcome of the request\""));
            break;
        }
        items.push(format!("\"{item}\""));
    }
    (!items.is_empty()).then(|| format!("[{}]", items.join(",")))
}

/// The response to a change that returns a `T` with 200.
pub struct Written<T>(Response, PhantomData<fn() -> T>);

/// The response to a change that creates a `T`.
pub struct Created<T>(Response, PhantomData<fn() -> T>);

/// The response to a change that returns nothing.
pub struct Deleted(Response);

impl<T> Created<T> {
    /// For an operation that either creates or replaces. It must document its 201 itself.
    pub fn or_written(self) -> Written<T> {
        Written(self.0, PhantomData)
    }
}

const HIDDEN: &str = "The change was applied, but the caller may not see its result.";

fn describe_stages(operation: &mut Describe<'_>, no_content: &str) {
    // `Preview` comes first, because generated clients take the first alternative that fits.
    operation.returns::<Preview>(StatusCode::OK, "With `dry_run=true`, the preview.", &[]);
    operation.returns::<Proposed>(StatusCode::ACCEPTED, "The change was proposed.", &HEADERS);
    operation.returns::<Scheduled>(StatusCode::ACCEPTED, "Or it was scheduled.", &[]);
    operation.response(StatusCode::ACCEPTED, "", &["Location"]);
    operation.response(StatusCode::NO_CONTENT, no_content, &HEADERS);
}

impl<T: JsonSchema + 'static> Output for Written<T> {
    fn describe(operation: &mut Describe<'_>) {
        describe_stages(operation, HIDDEN);
        operation.returns::<T>(StatusCode::OK, "Otherwise the result of the change.", &HEADERS);
        operation.response(StatusCode::OK, "", &["ETag"]);
    }

    fn respond(self) -> Response {
        self.0
    }
}

impl<T: JsonSchema + 'static> Output for Created<T> {
    fn describe(operation: &mut Describe<'_>) {
        describe_stages(operation, HIDDEN);
        describe_created::<T>(operation);
    }

    fn respond(self) -> Response {
        self.0
    }
}

/// Declares the 201 response.
pub fn describe_created<T: JsonSchema>(operation: &mut Describe<'_>) {
    operation.returns::<T>(StatusCode::CREATED, "The new object.", &HEADERS);
    operation.response(StatusCode::CREATED, "", &["ETag", "Location"]);
}

impl Output for Deleted {
    fn describe(operation: &mut Describe<'_>) {
        describe_stages(operation, "The change was applied.");
    }

    fn respond(self) -> Response {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_escaped_in_their_header() {
        let warnings = ["a \"b\"\r\nSet-Cookie: \\ é 😀".to_owned(), "x".repeat(WARNINGS_BYTES)];
        let header = warnings_header(&warnings).unwrap();
        assert!(header.bytes().all(|byte| (b' '..=b'~').contains(&byte)), "{header}");
        let parsed: Vec<String> = serde_json::from_str(&header).unwrap();
        assert_eq!(parsed, [warnings[0].as_str(), "1 more: query the outcome of the request"]);
        assert_eq!(warnings_header(&[]), None);
    }
}
