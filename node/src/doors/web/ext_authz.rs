//! Envoy's external authorization (`envoy.service.auth.v3.Authorization`) by gRPC: Envoy, Envoy Gateway, Istio, Contour.
//!
//! What Envoy itself has found out is believed: the certificate of the caller's connection, and the context that a route's
//! configuration gives. Headers are the caller's, so none of them names a subject.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::token;
use hyper::body::Incoming;
use hyper::{Request, Response};

use super::envoy::*;
use super::grpc::{self, Code};
use super::{Body, Peer as Connection, authorize, proofs};
use crate::app::App;
use crate::app::gateway::{Answer, Call, Outcome, Refusal, bearer};

/// Where Envoy asks.
pub const PATH: &str = "/envoy.service.auth.v3.Authorization/Check";

/// How long Envoy waits, unless it is told otherwise.
const WAIT: Duration = Duration::from_millis(200);
/// Bytes of a question: the heads that Envoy lets through, and a little of a body that isn't looked at.
const QUESTION_BYTES_MAX: usize = 256 * 1_024;
/// The word under which a route's configuration (`context_extensions`) may name whoever calls it.
const SUBJECT: &str = "subject";

/// The header with the caller's token or key.
const AUTHORIZATION: &str = "authorization";

/// Headers that a permit takes off the call: the caller's own copies of those that it can set, unless it sets them, and those
/// that some frameworks take for the method or the path, which would then be others than were judged.
const TAKEN_OFF: [&str; 13] = [
    "x-bailiwick-reason",
    "x-bailiwick-revision",
    "x-bailiwick-obligations",
    "x-bailiwick-places",
    "x-bailiwick-would-deny",
    proofs::SUBJECT,
    proofs::CERTIFICATE,
    proofs::KEY,
    "x-http-method-override",
    "x-http-method",
    "x-method-override",
    "x-original-url",
    "x-rewrite-url",
];

/// Answers one question.
pub async fn check(app: &App, peer: &Connection, request: Request<Incoming>) -> Response<Body> {
    let (head, body) = request.into_parts();
    // First who asks: nobody else may fill memory with questions.
    let gateway = proofs::key(&head.headers)
        .and_then(|key| peer.gateway(key))
        .and_then(|gateway| app.gateway(&gateway).map(|_| gateway));
    let gateway = match gateway {
        Ok(gateway) => gateway,
        Err(refusal) => return answered(app, &refusal.into(), Vec::new()),
    };
    let asked = match grpc::question::<CheckRequest>(body, QUESTION_BYTES_MAX).await {
        Ok(asked) => asked.attributes.unwrap_or_default(),
        Err(failed) => return grpc::answer(Err::<&CheckResponse, _>(failed)),
    };
    let answer = match call(gateway, &asked) {
        Ok(call) => peer.counted(app.ask_for(&call, Instant::now() + WAIT).await),
        Err(refusal) => refusal.into(),
    };
    answered(
        app,
        &answer,
        asked
            .request
            .and_then(|request| request.http)
            .map(|http| also_taken_off(&http))
            .unwrap_or_default(),
    )
}

fn answered(app: &App, answer: &Answer, aliases: Vec<String>) -> Response<Body> {
    app.metrics.answered("grpc", answer.outcome);
    grpc::answer(Ok(&response(answer, aliases)))
}

/// Headers of a call that some servers take for one of [`TAKEN_OFF`]: to CGI, WSGI and PHP, `X_Bailiwick.Subject` is the same
/// as `X-Bailiwick-Subject`. Also a key of ours: with it, whoever reads the API's log could act as the caller.
fn also_taken_off(http: &HttpRequest) -> Vec<String> {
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
            !TAKEN_OFF.contains(&name.as_str()) && TAKEN_OFF.contains(&plain(name).as_str())
        })
        .cloned();
    let has_key = authorization(http)
        .is_ok_and(|value| bearer(value).is_some_and(|key| key.starts_with(token::PREFIX)));
    aliases.chain(has_key.then(|| AUTHORIZATION.to_owned())).collect()
}

/// The call that Envoy describes.
fn call(gateway: CallerIdentity, asked: &AttributeContext) -> Result<Call<'_>, Refusal> {
    let http = asked.request.as_ref().and_then(|request| request.http.as_ref());
    let http = http.ok_or_else(|| Refusal::malformed("the question is about no HTTP request"))?;
    let shown = asked
        .source
        .as_ref()
        .map(|source| source.certificate.as_str())
        .filter(|pem| !pem.is_empty());
    Ok(Call {
        gateway,
        alone: false,
        certificate: shown.map(proofs::certificate).transpose()?,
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
        (Some(one), None) if !one.split(',').skip(1).any(|other| bearer(Some(other)).is_some()) => {
            Ok(Some(one))
        }
        (None, _) => Ok(None),
        (Some(_), _) => Err(Refusal::malformed(format!("header `{AUTHORIZATION}` stands twice"))),
    }
}

fn response(answer: &Answer, aliases: Vec<String>) -> CheckResponse {
    let said = authorize::headers(answer);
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
        let headers_to_remove = TAKEN_OFF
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
            Outcome::Permit | Outcome::Deny => Code::PermissionDenied,
        };
        let status = Some(HttpStatus { code: i32::from(answer.outcome.status()) });
        headers.push(option(&("content-type", "application/json".to_owned())));
        headers.extend(
            (answer.outcome == Outcome::Unauthenticated)
                .then(|| option(&("www-authenticate", "Bearer".to_owned()))),
        );
        (
            code,
            HttpResponse::Denied(DeniedHttpResponse {
                status,
                headers,
                body: authorize::body(answer),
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
        let mut found = also_taken_off(&http);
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
