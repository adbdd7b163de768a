//! Forward-auth: a gateway sends an HTTP request for each call, and acts on the response status.
//!
//! Gateways describe the call in different headers, so each convention has its own route. If one
//! route read them all, a caller could set the headers that its gateway does not overwrite, and be
//! checked for another path than it calls. For the same reason, headers that only a gateway may
//! set are read only if the route's path names them. The query string selects nothing, because
//! Caddy copies the caller's query there.
//!
//! A gateway declares the obligations that its API enforces before the route's name, as in
//! `/authorize/obligations=places/request`, because the caller's path can follow that name.
//!
//! Handlers read the raw URI. A decoded path would differ from the one that the API receives.

use std::time::{Duration, Instant};

use axum::Router;
use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use axum::routing::any;
use bailiwick_policy::decide::request::Obligations;
use serde_json::json;

use super::{Connection, headers};
use crate::gateway::{Answer, Call, Outcome, Refusal, has_key};
use crate::metrics::Protocol;
use crate::{Pdp, obligations};

/// The timeout in the gateway configurations of `contrib/`.
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(1);

/// Where a route finds the method and path of the call.
#[derive(Clone, Copy)]
enum Convention {
    /// In these two headers.
    Headers { method: &'static str, uri: &'static str },
    /// In the request line, after the route's prefix.
    RequestLine { is_self_check: bool },
}

const ROOT: &str = "/authorize";
/// What precedes the list of the obligations that the API enforces.
const DECLARATION: &str = "/obligations=";
/// The route of the gateways that cannot strip a header by its value.
const FORWARDED: &str = "/forwarded";

const ROUTES: [(&str, Convention); 4] = [
    ("/original", Convention::Headers { method: "x-original-method", uri: "x-original-uri" }),
    (FORWARDED, Convention::Headers { method: "x-forwarded-method", uri: "x-forwarded-uri" }),
    ("/request", Convention::RequestLine { is_self_check: false }),
    ("/self", Convention::RequestLine { is_self_check: true }),
];

pub(super) fn routes() -> Router<Pdp> {
    let mut router = Router::new();
    for (name, convention) in ROUTES {
        let handler = any(
            move |State(pdp): State<Pdp>,
                  Extension(connection): Extension<Connection>,
                  request: Request| {
                authorize(pdp, connection, request, name, convention)
            },
        );
        for prefix in [format!("{ROOT}{name}"), format!("{ROOT}{DECLARATION}{{list}}{name}")] {
            if let Convention::Headers { .. } = convention {
                router = router.route(&prefix, handler.clone());
            }
            router = router
                .route(&format!("{prefix}/"), handler.clone())
                .route(&format!("{prefix}/{{*rest}}"), handler.clone());
        }
    }
    router
}

/// The headers that report an answer to the API or to the caller.
pub(super) fn answer_headers(answer: &Answer) -> Vec<(&'static str, String)> {
    let reply = &answer.reply;
    let list = |items: &[String]| (!items.is_empty()).then(|| items.join(","));
    let candidates = [
        (headers::REASON, Some(answer.reason.clone())),
        (headers::REVISION, (!reply.decision.is_empty()).then(|| reply.revision.to_string())),
        (headers::SUBJECT, answer.subject.clone()),
        (headers::OBLIGATIONS, list(&reply.obligations)),
        (headers::PLACES, list(&reply.places)),
        (headers::WOULD_DENY, reply.would_deny.clone()),
        (headers::STALE, answer.stale_ms.map(|ms| ms.to_string())),
        (headers::STALENESS, answer.age_ms.map(|ms| ms.to_string())),
        ("retry-after", answer.retry_after_s.map(|seconds| seconds.to_string())),
        (
            "www-authenticate",
            (answer.outcome == Outcome::Unauthenticated).then(|| "Bearer".to_owned()),
        ),
    ];
    candidates.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

/// The JSON body of any answer but a permit.
pub(super) fn error_body(answer: &Answer) -> String {
    let (code, reason) = (answer.outcome.code(), &answer.reason);
    if answer.message.is_empty() {
        json!({"code": code, "reason": reason}).to_string()
    } else {
        json!({"code": code, "reason": reason, "message": answer.message}).to_string()
    }
}

async fn authorize(
    pdp: Pdp,
    connection: Connection,
    request: Request,
    name: &str,
    convention: Convention,
) -> Response {
    let (request, _body) = request.into_parts();
    let result = match parse_call(&connection, &request, name, convention) {
        Ok(call) => {
            pdp.authorize_call(&call, &connection.slot, Instant::now() + GATEWAY_TIMEOUT).await
        }
        Err(refusal) => Err(refusal),
    };
    let answer = result.unwrap_or_else(|refusal| connection.refuse(&request.headers, refusal));
    pdp.metrics().count_gateway_response(Protocol::Http, answer.outcome.status());

    let mut response = to_response(&answer);
    if name == FORWARDED
        && answer.outcome == Outcome::Permit
        && let Some(sent) = request.headers.get(AUTHORIZATION)
    {
        response.headers_mut().insert(AUTHORIZATION, authorization_for_api(sent));
    }
    response
}

/// The value with which a gateway replaces the caller's `Authorization` header.
fn authorization_for_api(sent: &HeaderValue) -> HeaderValue {
    let mut value =
        if has_key(sent.to_str().ok()) { HeaderValue::from_static("") } else { sent.clone() };
    value.set_sensitive(true);
    value
}

fn parse_call<'a>(
    connection: &Connection,
    request: &'a axum::http::request::Parts,
    name: &str,
    convention: Convention,
) -> Result<Call<'a>, Refusal> {
    let fields = &request.headers;
    let target = request.uri.path_and_query().map_or("", |target| target.as_str());
    let (enforced, suffix) = split_route(target, name)?;

    let (method, path, trust, is_self_check) = match convention {
        Convention::Headers { method, uri } => {
            let trust = Trust::parse(suffix.split('?').next().unwrap_or_default())?;
            let method = headers::single(fields, method)?.ok_or_else(|| missing(method))?;
            let uri = headers::single_uri(fields, uri)?.ok_or_else(|| missing(uri))?;
            (method, uri, trust, false)
        }
        Convention::RequestLine { is_self_check } => {
            (request.method.as_str(), suffix, Trust::default(), is_self_check)
        }
    };
    let if_trusted =
        |is_trusted: bool, name| if is_trusted { headers::single(fields, name) } else { Ok(None) };
    Ok(Call {
        gateway: connection.identity(fields, headers::gateway_key(fields)?)?,
        is_self_check,
        certificate: if_trusted(trust.certificate, headers::CERTIFICATE)?
            .map(headers::parse_certificate)
            .transpose()?,
        authorization: headers::single(fields, AUTHORIZATION.as_str())?,
        subject: if_trusted(trust.subject, headers::SUBJECT)?,
        enforced,
        method,
        path,
    })
}

/// Returns the obligations that are declared before a route's name, and what follows the name.
fn split_route<'a>(target: &'a str, name: &str) -> Result<(Obligations, &'a str), Refusal> {
    let route = target.strip_prefix(ROOT).unwrap_or_default();
    let Some(declared) = route.strip_prefix(DECLARATION) else {
        return Ok((Obligations::empty(), route.strip_prefix(name).unwrap_or_default()));
    };

    let (list, suffix) = declared.split_once(name).unwrap_or_default();
    Ok((obligations::parse(list).map_err(Refusal::malformed)?, suffix))
}

fn missing(name: &str) -> Refusal {
    Refusal::malformed(format!("header `{name}` is missing: the gateway must set it"))
}

/// The headers that the gateway always overwrites, so that callers cannot forge them.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
struct Trust {
    subject: bool,
    certificate: bool,
}

impl Trust {
    /// Parses what follows a route's prefix: nothing, or `/trust=` and comma-separated names.
    fn parse(suffix: &str) -> Result<Self, Refusal> {
        let mut trust = Self::default();
        if suffix.is_empty() {
            return Ok(trust);
        }
        let names = suffix.strip_prefix("/trust=").ok_or_else(|| {
            Refusal::malformed(format!(
                "unexpected `{suffix}`: only `/trust=` may follow this route"
            ))
        })?;
        for name in names.split(',') {
            match name {
                "subject" => trust.subject = true,
                "certificate" => trust.certificate = true,
                other => {
                    return Err(Refusal::malformed(format!(
                        "invalid `trust={other}`: expected `subject`, `certificate`, or both \
                         separated by a comma"
                    )));
                }
            }
        }
        Ok(trust)
    }
}

fn to_response(answer: &Answer) -> Response {
    let is_permit = answer.outcome == Outcome::Permit;
    let mut response =
        Response::new(if is_permit { Body::empty() } else { error_body(answer).into() });
    *response.status_mut() =
        StatusCode::from_u16(answer.outcome.status()).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
    let fields = response.headers_mut();
    fields.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    for (name, value) in answer_headers(answer) {
        // A token can name any subject. One that is not a valid header value is omitted.
        if let Ok(value) = HeaderValue::try_from(value) {
            fields.insert(HeaderName::from_static(name), value);
        }
    }
    if is_permit {
        // If a header is absent, some gateways forward the caller's own copy (APISIX #13183).
        for name in [headers::SUBJECT, headers::OBLIGATIONS, headers::PLACES, headers::STALE] {
            fields.entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(""));
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_headers_named_in_the_path_are_trusted() {
        let trust = |subject, certificate| Some(Trust { subject, certificate });
        assert_eq!(Trust::parse("").ok(), trust(false, false));
        assert_eq!(Trust::parse("/trust=subject").ok(), trust(true, false));
        assert_eq!(Trust::parse("/trust=certificate,subject").ok(), trust(true, true));
        for invalid in ["/trust=all", "/trust", "/trust=", "/subject", "/", "/trust=subject/"] {
            assert!(Trust::parse(invalid).is_err(), "{invalid}");
        }
    }
}
