//! Envoy's external authorization (`envoy.service.auth.v3.Authorization`) over gRPC, as used by
//! Envoy, Envoy Gateway, Istio and Contour.
//!
//! What Envoy itself has established is trusted: the certificate of the caller's connection, and
//! the context from a route's configuration. The caller controls the headers, so no header can name
//! a subject or declare obligations.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use axum::extract::{Extension, Request, State};
use axum::http::HeaderMap;
use axum::response::Response;
use bailiwick_rpc::identity::CallerIdentity;

use super::envoy::*;
use super::grpc::{self, Code};
use super::{Connection, forward_auth, headers};
use crate::gateway::{Answer, Call, Outcome, Refusal, bearer_token, has_key};
use crate::metrics::Protocol;
use crate::{Pdp, obligations};

/// The path of the gRPC method that Envoy calls.
pub const PATH: &str = "/envoy.service.auth.v3.Authorization/Check";

/// The timeout of a request without `grpc-timeout`, which is Envoy's default.
const ENVOY_TIMEOUT: Duration = Duration::from_millis(200);
/// The longest that a request waits for the leader or an issuer's keys, whatever its timeout.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// Maximum size of an Envoy `ext_authz` request.
///
/// The headers that Envoy accepts, plus a short body, which is ignored.
// limits.md: gateways
const REQUEST_BYTES_MAX: usize = 256 * 1_024;
/// The key in a route's `context_extensions` that names the subject for all its callers.
const SUBJECT: &str = "subject";
/// The key in a route's `context_extensions` that lists the obligations that its API enforces.
const OBLIGATIONS: &str = "obligations";

/// The header with the caller's token or key.
const AUTHORIZATION: &str = "authorization";
/// The header by which Envoy's own gRPC client marks its requests.
const FROM_ENVOY: &str = "x-envoy-internal";

/// Headers that are stripped from a permitted call. These are the caller's copies of Bailiwick's
/// headers, unless the response overwrites them, and the headers with which some frameworks
/// override the method or path that was checked.
const STRIPPED_HEADERS: [&str; 15] = [
    headers::REASON,
    headers::REVISION,
    headers::OBLIGATIONS,
    headers::PLACES,
    headers::WOULD_DENY,
    headers::STALE,
    headers::STALENESS,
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
        return super::not_found();
    }
    let (request, body) = request.into_parts();
    let deadline = match grpc::timeout(&request.headers) {
        Ok(timeout) => Instant::now() + timeout.unwrap_or(ENVOY_TIMEOUT).min(WAIT_MAX),
        Err(failure) => return grpc::respond(Err::<&CheckResponse, _>(failure)),
    };
    // The body is read only for an authenticated gateway, so that nobody else can fill memory.
    let gateway = match authenticate(&pdp, &connection, &request.headers) {
        Ok(gateway) => gateway,
        Err(refusal) => {
            let answer = connection.refuse(&request.headers, refusal);
            return respond(&pdp, &request.headers, &answer, Vec::new());
        }
    };
    let attributes = match grpc::read_message::<CheckRequest>(body, REQUEST_BYTES_MAX).await {
        Ok(message) => message.attributes.unwrap_or_default(),
        Err(failure) => return grpc::respond(Err::<&CheckResponse, _>(failure)),
    };
    let result = match parse_call(gateway, &attributes) {
        Ok(call) => pdp.authorize_call(&call, &connection.slot, deadline).await,
        Err(refusal) => Err(refusal),
    };
    let http = attributes.request.as_ref().and_then(|request| request.http.as_ref());
    let to_strip = http.map(extra_headers_to_strip).unwrap_or_default();
    let answer = result.unwrap_or_else(|refusal| connection.refuse(&request.headers, refusal));
    respond(&pdp, &request.headers, &answer, to_strip)
}

fn authenticate(
    pdp: &Pdp,
    connection: &Connection,
    metadata: &HeaderMap,
) -> Result<CallerIdentity, Refusal> {
    let identity = connection.identity(metadata, headers::gateway_key(metadata)?)?;
    pdp.authenticate_gateway(&identity)?;
    Ok(identity)
}

fn respond(pdp: &Pdp, metadata: &HeaderMap, answer: &Answer, aliases: Vec<String>) -> Response {
    pdp.metrics().count_gateway_response(Protocol::Grpc, answer.outcome.status());
    let mut reply = grpc::respond(Ok(&response(answer, aliases)));

    // Envoy retries by the status in a reply's headers, but takes the result from its trailers. So
    // it tries another node, and after the last attempt still has a denial with its reason. A
    // failed call would lose the reason, and be permitted under `failure_mode_allow`. Other gRPC
    // clients may take this header for the result, so they do not get it.
    if answer.outcome == Outcome::Indeterminate && metadata.contains_key(FROM_ENVOY) {
        reply.headers_mut().insert(grpc::STATUS, (Code::Unavailable as u16).into());
    }
    reply
}

/// Returns the headers that some servers treat as one of [`STRIPPED_HEADERS`]: to CGI, WSGI and
/// PHP, `X_Bailiwick.Subject` is the same as `X-Bailiwick-Subject`. Also returns `authorization` if
/// it holds a Bailiwick key.
fn extra_headers_to_strip(http: &HttpRequest) -> Vec<String> {
    let normalize = |name: &str| -> String {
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
                && STRIPPED_HEADERS.contains(&normalize(name).as_str())
        })
        .cloned();
    let key = authorization(http).is_ok_and(has_key).then(|| AUTHORIZATION.to_owned());
    aliases.chain(key).collect()
}

/// Extracts the call from Envoy's attributes.
fn parse_call(gateway: CallerIdentity, attributes: &AttributeContext) -> Result<Call<'_>, Refusal> {
    let http = attributes.request.as_ref().and_then(|request| request.http.as_ref());
    let http =
        http.ok_or_else(|| Refusal::malformed("the check request has no HTTP request attributes"))?;
    let certificate = attributes
        .source
        .as_ref()
        .map(|source| source.certificate.as_str())
        .filter(|pem| !pem.is_empty());
    let source = headers::source(gateway.source.address.clone(), |name| values(http, name).last());
    let declared = attributes.context_extensions.get(OBLIGATIONS);
    let enforced = declared.map(|list| obligations::parse(list)).transpose();
    Ok(Call {
        gateway: CallerIdentity { source, ..gateway },
        is_self_check: false,
        certificate: certificate.map(headers::parse_certificate).transpose()?,
        authorization: authorization(http)?,
        subject: attributes.context_extensions.get(SUBJECT).map(String::as_str),
        enforced: enforced.map_err(Refusal::malformed)?.unwrap_or_default(),
        method: &http.method,
        path: &http.path,
    })
}

/// The values of a header. Envoy either joins repeated headers with commas or lists them separately.
fn values<'a>(http: &'a HttpRequest, name: &'static str) -> impl Iterator<Item = &'a str> {
    let listed = http
        .header_map
        .iter()
        .flat_map(|map| &map.headers)
        .filter(|header| header.key.eq_ignore_ascii_case(name));
    let listed = listed.map(|header| {
        if header.value.is_empty() {
            std::str::from_utf8(&header.raw_value).unwrap_or_default()
        } else {
            &header.value
        }
    });
    http.headers.get(name).map(String::as_str).into_iter().chain(listed)
}

/// Reads the `authorization` header, which must not be repeated.
fn authorization(http: &HttpRequest) -> Result<Option<&str>, Refusal> {
    let mut all = values(http, AUTHORIZATION);
    match (all.next(), all.next()) {
        // Schemes other than Bearer can contain commas of their own.
        (Some(one), None)
            if !one.split(',').skip(1).any(|other| bearer_token(Some(other)).is_some()) =>
        {
            Ok(Some(one))
        }
        (None, _) => Ok(None),
        (Some(_), _) => Err(Refusal::malformed(format!("duplicate header `{AUTHORIZATION}`"))),
    }
}

fn response(answer: &Answer, aliases: Vec<String>) -> CheckResponse {
    let answer_headers = forward_auth::answer_headers(answer);
    let option = |(name, value): &(&'static str, String)| HeaderValueOption {
        header: Some(HeaderValue {
            key: (*name).to_owned(),
            value: value.clone(),
            raw_value: Vec::new(),
        }),
        append_action: OVERWRITE_IF_EXISTS_OR_ADD,
    };
    let mut headers: Vec<HeaderValueOption> = answer_headers.iter().map(option).collect();
    let (code, http) = if answer.outcome == Outcome::Permit {
        let is_set = |name: &&str| answer_headers.iter().any(|(ours, _)| ours == name);
        let headers_to_remove = STRIPPED_HEADERS
            .iter()
            .filter(|name| !is_set(name))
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

/// The decision as dynamic metadata, for later filters and access logs.
fn metadata(answer: &Answer) -> Struct {
    let text = |text: &str| Value { kind: Some(Kind::Text(text.to_owned())) };
    let list = |items: &[String]| Value {
        kind: Some(Kind::List(ListValue { values: items.iter().map(|item| text(item)).collect() })),
    };
    let mut fields = HashMap::from([
        ("reason".to_owned(), text(&answer.reason)),
        (OBLIGATIONS.to_owned(), list(&answer.reply.obligations)),
        ("places".to_owned(), list(&answer.reply.places)),
    ]);
    fields.extend(answer.subject.as_deref().map(|subject| (SUBJECT.to_owned(), text(subject))));
    fields.extend(answer.stale_ms.map(|ms| ("stale_ms".to_owned(), text(&ms.to_string()))));
    Struct { fields }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aliases_of_stripped_headers_are_stripped() {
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
    fn a_denial_has_a_content_type_and_a_challenge_if_unauthenticated() {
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
        let [json, challenge] =
            [("content-type", "application/json"), ("www-authenticate", "Bearer")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let (denied, unknown) = (headers(Outcome::Deny), headers(Outcome::Unauthenticated));
        assert!(denied.contains(&json) && !denied.contains(&challenge), "{denied:?}");
        assert!(unknown.contains(&json) && unknown.contains(&challenge), "{unknown:?}");
    }
}
