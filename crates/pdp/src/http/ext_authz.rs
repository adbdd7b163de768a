//! Envoy's external authorization (`envoy.service.auth.v3.Authorization`) by gRPC: Envoy, Envoy Gateway, Istio, Contour.
//!
//! What Envoy itself has found out is believed: the certificate of the caller's connection, and the context that a route's
//! configuration gives. Headers are the caller's, so none of them names a subject.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use axum::extract::{Extension, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::token;

use super::envoy::*;
use super::grpc::{self, Code};
use super::{Connection, forward_auth, headers};
use crate::Pdp;
use crate::gateway::{Answer, Call, Outcome, Refusal, bearer_token};
use crate::metrics::Protocol;

/// Where Envoy asks.
pub const PATH: &str = "/envoy.service.auth.v3.Authorization/Check";

/// How long Envoy waits, unless it is told otherwise.
const ENVOY_TIMEOUT: Duration = Duration::from_millis(200);
/// Bytes of a question: the heads that Envoy lets through, and a little of a body that isn't looked at.
const REQUEST_BYTES_MAX: usize = 256 * 1_024;
/// The word under which a route's configuration (`context_extensions`) may name whoever calls it.
const SUBJECT: &str = "subject";

/// The header with the caller's token or key.
const AUTHORIZATION: &str = "authorization";

/// Headers that a permit takes off the call: the caller's own copies of those that it can set, unless it sets them, and those
/// that some frameworks take for the method or the path, which would then be others than were judged.
const STRIPPED_HEADERS: [&str; 13] = [
    headers::REASON,
    headers::REVISION,
    headers::OBLIGATIONS,
    headers::PLACES,
    headers::WOULD_DENY,
    headers::SUBJECT,
    headers::CERTIFICATE,
    headers::KEY,
    "x-http-method-override",
    "x-http-method",
    "x-method-override",
    "x-original-url",
    "x-rewrite-url",
];

/// Handles `Authorization/Check`.
pub async fn check(
    State(pdp): State<Pdp>,
    Extension(connection): Extension<Connection>,
    request: Request,
) -> Response {
    if !grpc::is_grpc(&request) {
        return StatusCode::NOT_FOUND.into_response();
    }
    let (request, body) = request.into_parts();
    // The body is read only for an authenticated gateway, so that nobody else can fill memory.
    let gateway = match authenticate(&pdp, &connection, &request.headers) {
        Ok(gateway) => gateway,
        Err(refusal) => return respond(&pdp, &refusal.into(), Vec::new()),
    };
    let attributes = match grpc::read_message::<CheckRequest>(body, REQUEST_BYTES_MAX).await {
        Ok(message) => message.attributes.unwrap_or_default(),
        Err(failure) => return grpc::respond(Err::<&CheckResponse, _>(failure)),
    };
    let result = match parse_call(gateway, &attributes) {
        Ok(call) => {
            pdp.authorize_call(&call, &connection.slot, Instant::now() + ENVOY_TIMEOUT).await
        }
        Err(refusal) => Err(refusal),
    };
    let http = attributes.request.as_ref().and_then(|request| request.http.as_ref());
    let to_strip = http.map(extra_headers_to_strip).unwrap_or_default();
    respond(&pdp, &result.unwrap_or_else(Answer::from), to_strip)
}

fn authenticate(
    pdp: &Pdp,
    connection: &Connection,
    metadata: &axum::http::HeaderMap,
) -> Result<CallerIdentity, Refusal> {
    let identity = connection.identity(headers::gateway_key(metadata)?)?;
    pdp.authenticate_gateway(&identity)?;
    Ok(identity)
}

fn respond(pdp: &Pdp, answer: &Answer, aliases: Vec<String>) -> Response {
    pdp.metrics().count_gateway_response(Protocol::Grpc, answer.outcome.status());
    grpc::respond(Ok(&response(answer, aliases)))
}

/// Headers of a call that some servers take for one of [`STRIPPED_HEADERS`]: to CGI, WSGI and PHP, `X_Bailiwick.Subject` is the same
/// as `X-Bailiwick-Subject`. Also a key of ours: with it, whoever reads the API's log could act as the caller.
fn extra_headers_to_strip(http: &HttpRequest) -> Vec<String> {
    let plain = |name: &str| -> String {
        name.chars()
            .map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' })
            .collect()
    };
    let names = http
        .headers
        .keys()
        .chain(http.header_map.iter().flat_map(|map| &map.headers).map(|header| &header.key));
    let aliases = names
        .filter(|name| {
            !STRIPPED_HEADERS.contains(&name.as_str())
                && STRIPPED_HEADERS.contains(&plain(name).as_str())
        })
        .cloned();
    let has_key = authorization(http)
        .is_ok_and(|value| bearer_token(value).is_some_and(|key| key.starts_with(token::PREFIX)));
    aliases.chain(has_key.then(|| AUTHORIZATION.to_owned())).collect()
}

/// The call that Envoy describes.
fn parse_call(gateway: CallerIdentity, asked: &AttributeContext) -> Result<Call<'_>, Refusal> {
    let http = asked.request.as_ref().and_then(|request| request.http.as_ref());
    let http = http.ok_or_else(|| Refusal::malformed("the question is about no HTTP request"))?;
    let shown = asked
        .source
        .as_ref()
        .map(|source| source.certificate.as_str())
        .filter(|pem| !pem.is_empty());
    Ok(Call {
        gateway,
        is_self_check: false,
        certificate: shown.map(headers::parse_certificate).transpose()?,
        authorization: authorization(http)?,
        subject: asked.context_extensions.get(SUBJECT).map(String::as_str),
        method: &http.method,
        path: &http.path,
    })
}

/// Envoy joins headers of one name by commas, or lists them one by one.
fn authorization(http: &HttpRequest) -> Result<Option<&str>, Refusal> {
    let listed = http
        .header_map
        .iter()
        .flat_map(|map| &map.headers)
        .filter(|header| header.key.eq_ignore_ascii_case(AUTHORIZATION));
    let listed = listed.map(|header| {
        if header.value.is_empty() {
            std::str::from_utf8(&header.raw_value).unwrap_or_default()
        } else {
            &header.value
        }
    });
    let mut all = http.headers.get(AUTHORIZATION).map(String::as_str).into_iter().chain(listed);
    match (all.next(), all.next()) {
        // Other schemes than ours have commas of their own.
        (Some(one), None)
            if !one.split(',').skip(1).any(|other| bearer_token(Some(other)).is_some()) =>
        {
            Ok(Some(one))
        }
        (None, _) => Ok(None),
        (Some(_), _) => Err(Refusal::malformed(format!("header `{AUTHORIZATION}` stands twice"))),
    }
}

fn response(answer: &Answer, aliases: Vec<String>) -> CheckResponse {
    let said = forward_auth::answer_headers(answer);
    let option = |(name, value): &(&'static str, String)| HeaderValueOption {
        header: Some(HeaderValue {
            key: (*name).to_owned(),
            value: value.clone(),
            raw_value: Vec::new(),
        }),
        append_action: OVERWRITE_IF_EXISTS_OR_ADD,
    };
    let mut headers: Vec<HeaderValueOption> = said.iter().map(option).collect();
    let (code, http) = if answer.outcome == Outcome::Permit {
        let is_said = |name: &&str| said.iter().any(|(ours, _)| ours == name);
        let headers_to_remove = STRIPPED_HEADERS
            .iter()
            .filter(|name| !is_said(name))
            .map(|name| (*name).to_owned())
            .chain(aliases)
            .collect();
        (Code::Ok, HttpResponse::Ok(OkHttpResponse { headers, headers_to_remove }))
    } else {
        let code = match answer.outcome {
            Outcome::Unauthenticated => Code::Unauthenticated,
            Outcome::Indeterminate => Code::Unavailable,
            Outcome::RateLimited => Code::ResourceExhausted,
            Outcome::Permit | Outcome::Deny => Code::PermissionDenied,
        };
        let status = Some(HttpStatus { code: i32::from(answer.outcome.status()) });
        headers.push(option(&("content-type", "application/json".to_owned())));
        (
            code,
            HttpResponse::Denied(DeniedHttpResponse {
                status,
                headers,
                body: forward_auth::error_body(answer),
            }),
        )
    };
    let status = Status { code: code as i32, message: answer.reason.clone() };
    CheckResponse {
        status: Some(status),
        dynamic_metadata: Some(metadata(answer)),
        http_response: Some(http),
    }
}

/// The same as metadata, for filters and access logs behind this one.
fn metadata(answer: &Answer) -> Struct {
    let text = |text: &str| Value { kind: Some(Kind::Text(text.to_owned())) };
    let list = |words: &[String]| Value {
        kind: Some(Kind::List(ListValue { values: words.iter().map(|word| text(word)).collect() })),
    };
    let mut fields = HashMap::from([
        ("reason".to_owned(), text(&answer.reason)),
        ("obligations".to_owned(), list(&answer.reply.obligations)),
        ("places".to_owned(), list(&answer.reply.places)),
    ]);
    fields.extend(answer.subject.as_deref().map(|subject| (SUBJECT.to_owned(), text(subject))));
    Struct { fields }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_that_some_servers_take_for_ours_are_taken_off() {
        let names = [
            "x_bailiwick.subject",
            "x-http_method-override",
            "x-bailiwick-subject",
            "x-request-id",
            "x_other",
        ];
        let http = HttpRequest {
            headers: names.map(|name| (name.to_owned(), String::new())).into(),
            ..HttpRequest::default()
        };
        let mut found = extra_headers_to_strip(&http);
        found.sort();
        assert_eq!(found, ["x-http_method-override", "x_bailiwick.subject"]);
    }

    #[test]
    fn a_refusal_says_what_its_body_is_and_asks_for_a_proof_where_one_is_missing() {
        let headers = |outcome| {
            let answer = Answer { outcome, ..Answer::from(Refusal::malformed("")) };
            let Some(HttpResponse::Denied(denied)) = response(&answer, Vec::new()).http_response
            else {
                unreachable!("a refusal")
            };
            denied
                .headers
                .into_iter()
                .filter_map(|option| option.header)
                .map(|header| (header.key, header.value))
                .collect::<Vec<_>>()
        };
        let [json, proof] = [("content-type", "application/json"), ("www-authenticate", "Bearer")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let (denied, unknown) = (headers(Outcome::Deny), headers(Outcome::Unauthenticated));
        assert!(denied.contains(&json) && !denied.contains(&proof), "{denied:?}");
        assert!(unknown.contains(&json) && unknown.contains(&proof), "{unknown:?}");
    }
}
