//! The results of handlers that read.

use std::borrow::Cow;
use std::marker::PhantomData;

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, ETAG};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_pdp::http::{REVISION, STALENESS};
use bailiwick_policy::codec::IdKind;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::AttachmentKind;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;

use super::table::Output;
use super::{Call, Describe, Json};
use crate::service::Snapshot;

pub const RECEIPT: &str = "x-bailiwick-receipt";
const READ_HEADERS: [&str; 3] =
    ["X-Bailiwick-Revision", "X-Bailiwick-Receipt", "X-Bailiwick-Staleness-Ms"];

/// A handler that returns this must document its responses itself.
impl Output for Response {
    fn describe(_: &mut Describe<'_>) {}

    fn respond(self) -> Response {
        self
    }
}

impl<T: Serialize + JsonSchema + 'static> Output for Json<T> {
    fn describe(operation: &mut Describe<'_>) {
        operation.returns::<T>(StatusCode::OK, "The result.", &[]);
    }

    fn respond(self) -> Response {
        axum::Json(self.0).into_response()
    }
}

/// A JSON body that was read at a revision.
pub struct Reply<T>(Response, PhantomData<fn() -> T>);

impl<T: Serialize> Reply<T> {
    pub fn new(call: &Call, revision: Revision, staleness_ms: Option<u64>, body: T) -> Self {
        let mut response = axum::Json(body).into_response();
        stamp(&mut response, call, revision, staleness_ms);
        Self(response, PhantomData)
    }

    pub fn from_snapshot(call: &Call, snapshot: &Snapshot, body: T) -> Self {
        Self::new(call, snapshot.revision(), Some(snapshot.staleness_ms()), body)
    }
}

impl<T: JsonSchema + 'static> Output for Reply<T> {
    fn describe(operation: &mut Describe<'_>) {
        operation.returns::<T>(StatusCode::OK, "The result.", &READ_HEADERS);
    }

    fn respond(self) -> Response {
        self.0
    }
}

/// An object with its ETag, or a 304. [`super::Reading`] makes it.
pub struct Tagged<T>(Reply<T>);

impl<T> Tagged<T> {
    pub fn new(mut reply: Reply<T>, status: StatusCode, etag: &str) -> Self {
        set_header(&mut reply.0, ETAG, etag);
        if status == StatusCode::NOT_MODIFIED {
            *reply.0.status_mut() = status;
            *reply.0.body_mut() = Body::empty();
            reply.0.headers_mut().remove(CONTENT_TYPE);
        }
        Self(reply)
    }
}

impl<T: JsonSchema + 'static> Output for Tagged<T> {
    fn describe(operation: &mut Describe<'_>) {
        operation.returns::<T>(StatusCode::OK, "The object.", &READ_HEADERS);
        operation.response(StatusCode::OK, "", &["ETag"]);
        operation.response(StatusCode::NOT_MODIFIED, "The object is unchanged.", &["ETag"]);
    }

    fn respond(self) -> Response {
        self.0.0
    }
}

/// A page of a list.
#[derive(Serialize)]
pub struct Page<T> {
    pub items: Vec<T>,
    pub next_cursor: Option<String>,
}

impl<T: JsonSchema> JsonSchema for Page<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("{}Page", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "A page of a list.",
            "properties": {
                "items": { "type": "array", "items": generator.subschema_for::<T>() },
                "next_cursor": {
                    "type": ["string", "null"],
                    "description": "The `cursor` of the next page, or null on the last page.",
                },
            },
            "required": ["items", "next_cursor"],
        })
    }
}

/// Adds the headers that name the revision of a response.
pub fn stamp(response: &mut Response, call: &Call, revision: Revision, staleness_ms: Option<u64>) {
    response.headers_mut().insert(REVISION, revision.0.into());
    set_header(response, HeaderName::from_static(RECEIPT), &call.service().receipt(revision).0);
    if let Some(staleness_ms) = staleness_ms {
        response.headers_mut().insert(STALENESS, staleness_ms.into());
    }
}

/// Sets a header, unless its value contains a control character.
pub fn set_header(response: &mut Response, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
}

/// The ETag of an object: the incarnation, and the revisions of the object and its attachments. A
/// predefined object has no revision, and changes with the platform's catalogue.
pub fn etag(snapshot: &Snapshot, id: &ObjectId) -> String {
    let mut versions = snapshot.versions(id);
    versions.retain(|(id, revision)| *revision != Revision(0) || !is_newer_attachment(id));

    let mut parts = vec![snapshot.incarnation()];
    parts.extend(versions.iter().map(|(_, revision)| revision.0));
    if versions.first().is_some_and(|(_, revision)| *revision == Revision(0)) {
        parts.push(snapshot.catalogue_version().into());
    }
    format!("\"{}\"", parts.iter().map(u64::to_string).collect::<Vec<_>>().join("."))
}

/// These count only where they exist, so that nodes of different releases agree on an ETag.
fn is_newer_attachment(id: &ObjectId) -> bool {
    matches!(
        id.classify(),
        IdKind::Attachment(
            AttachmentKind::PlacedMemberships
                | AttachmentKind::MayAssign
                | AttachmentKind::FollowerKey,
            _
        )
    )
}

/// Whether the value of `If-Match` or `If-None-Match` covers an ETag.
pub fn matches_etag(tags: &str, etag: &str) -> bool {
    tags.split(',').map(str::trim).any(|tag| tag == "*" || tag == etag)
}
