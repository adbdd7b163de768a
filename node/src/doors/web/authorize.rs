//! Forward-auth: a gateway asks by HTTP before it lets a call through, and goes by the status of the answer.
//!
//! Which headers say what was called depends on the gateway, so each kind has an address of its own. Were all of them read
//! at one, callers could send those that their gateway doesn't overwrite, and be judged by another path than they call.
//! For the same reason headers that only a gateway may set are read only where the path names them. The query counts for nothing:
//! Caddy puts the caller's own there.

use std::time::{Duration, Instant};

use hyper::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue, WWW_AUTHENTICATE};
use hyper::http::request::Parts;
use hyper::{Response, StatusCode};
use serde_json::json;

use super::proofs::{self, one};
use super::{Body, Peer, text};
use crate::app::App;
use crate::app::gateway::{Answer, Call, Outcome, Refusal};

/// How long a gateway waits for an answer, as far as is known.
const WAIT: Duration = Duration::from_secs(1);

/// Where a gateway asks, and the headers by which it says what was called.
const BY_HEADERS: [(&str, [&str; 2]); 2] = [
    ("/authorize/original", ["x-original-method", "x-original-uri"]),
    ("/authorize/forwarded", ["x-forwarded-method", "x-forwarded-uri"]),
];

/// The paths before one that is asked about by itself, and whether callers ask there about themselves, instead of gateways. Were it
/// one address, a gateway that has lost its key would let in callers of other orgs, by the policy of these.
const ITSELF: [(&str, bool); 2] = [("/authorize/request", false), ("/authorize/self", true)];

/// Answers a gateway; none if the address isn't one where gateways ask.
pub async fn asked(app: &App, peer: &Peer, head: &Parts) -> Option<Response<Body>> {
    for (address, names) in BY_HEADERS {
        let rest = head.uri.path().strip_prefix(address);
        if let Some(rest) = rest.filter(|rest| rest.is_empty() || rest.starts_with('/')) {
            return Some(by_headers(app, peer, &head.headers, rest, names).await);
        }
    }
    let asked = head.uri.path_and_query()?.as_str();
    let behind = |(address, alone): (&str, bool)| {
        Some((asked.strip_prefix(address).filter(|path| path.starts_with('/'))?, alone))
    };
    let (path, alone) = ITSELF.into_iter().find_map(behind)?;
    Some(
        answered(
            app,
            peer,
            &head.headers,
            Trust { alone, ..Trust::default() },
            Ok((head.method.as_str(), path)),
        )
        .await,
    )
}

async fn by_headers(
    app: &App,
    peer: &Peer,
    headers: &HeaderMap,
    rest: &str,
    names: [&str; 2],
) -> Response<Body> {
    let said = |name: &str| {
        one(headers, name)?.ok_or_else(|| {
            Refusal::malformed(format!("header `{name}` is missing: the gateway has to set it"))
        })
    };
    let [method, path] = names.map(said);
    match Trust::read(rest) {
        Ok(trust) => {
            answered(app, peer, headers, trust, method.and_then(|method| Ok((method, path?)))).await
        }
        Err(refusal) => response(&refusal.into()),
    }
}

/// Which headers only the gateway sets: by its configuration, it overwrites what callers send.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
struct Trust {
    subject: bool,
    certificate: bool,
    /// Whether callers ask here about themselves, and no gateway does.
    alone: bool,
}

impl Trust {
    /// Reads what follows the address: nothing, or `/trust=` with names between commas.
    fn read(rest: &str) -> Result<Self, Refusal> {
        let mut trust = Self::default();
        if rest.is_empty() {
            return Ok(trust);
        }
        let named = rest.strip_prefix("/trust=").ok_or_else(|| {
            Refusal::malformed(format!(
                "`{rest}` isn't understood: only `/trust=` may follow the address"
            ))
        })?;
        for word in named.split(',') {
            match word {
                "subject" => trust.subject = true,
                "certificate" => trust.certificate = true,
                other => {
                    return Err(Refusal::malformed(format!(
                        "`trust={other}` isn't understood: it is `subject`, `certificate` or both by a comma"
                    )));
                }
            }
        }
        Ok(trust)
    }
}

async fn answered(
    app: &App,
    peer: &Peer,
    headers: &HeaderMap,
    trust: Trust,
    called: Result<(&str, &str), Refusal>,
) -> Response<Body> {
    let call = called.and_then(|(method, path)| {
        let trusted =
            |is_trusted: bool, name: &str| if is_trusted { one(headers, name) } else { Ok(None) };
        Ok(Call {
            gateway: peer.gateway(proofs::key(headers)?)?,
            alone: trust.alone,
            certificate: trusted(trust.certificate, proofs::CERTIFICATE)?
                .map(proofs::certificate)
                .transpose()?,
            authorization: one(headers, AUTHORIZATION.as_str())?,
            subject: trusted(trust.subject, proofs::SUBJECT)?,
            method,
            path,
        })
    });
    let answer = match call {
        Ok(call) => peer.counted(app.ask_for(&call, Instant::now() + WAIT).await),
        Err(refusal) => refusal.into(),
    };
    app.metrics.answered("http", answer.outcome);
    response(&answer)
}

/// What a permit tells the upstream, and a refusal the caller.
pub fn headers(answer: &Answer) -> Vec<(&'static str, String)> {
    let reply = &answer.reply;
    let mut all = vec![("x-bailiwick-reason", answer.reason.clone())];
    all.extend(
        (!reply.decision.is_empty()).then(|| ("x-bailiwick-revision", reply.revision.to_string())),
    );
    all.extend(answer.subject.clone().map(|subject| (proofs::SUBJECT, subject)));
    let mut list = |name: &'static str, words: &[String]| {
        all.extend((!words.is_empty()).then(|| (name, words.join(","))))
    };
    list("x-bailiwick-obligations", &reply.obligations);
    list("x-bailiwick-places", &reply.places);
    all.extend(reply.would_deny.clone().map(|reason| ("x-bailiwick-would-deny", reason)));
    all
}

/// What a refusal says in its body.
pub fn body(answer: &Answer) -> String {
    let mut said = json!({"code": answer.outcome.code(), "reason": answer.reason});
    if let (false, Some(fields)) = (answer.message.is_empty(), said.as_object_mut()) {
        fields.insert("message".to_owned(), answer.message.as_str().into());
    }
    said.to_string()
}

fn response(answer: &Answer) -> Response<Body> {
    let status =
        StatusCode::from_u16(answer.outcome.status()).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
    let mut response = text(
        status,
        "application/json",
        if answer.outcome == Outcome::Permit { String::new() } else { body(answer) },
    );
    let fields = response.headers_mut();
    for (name, value) in headers(answer) {
        // A subject may be whatever a token says: one that no header can hold isn't told.
        if let Ok(value) = HeaderValue::from_str(&value) {
            fields.insert(HeaderName::from_static(name), value);
        }
    }
    if answer.outcome == Outcome::Permit {
        // Where an answer lacks a header, some gateways give the API the caller's own copy (APISIX #13183).
        for name in [proofs::SUBJECT, "x-bailiwick-obligations", "x-bailiwick-places"] {
            fields.entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(""));
        }
    }
    if answer.outcome == Outcome::Unauthenticated {
        fields.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_trusted_by_name_only() {
        let trust = |subject, certificate| Some(Trust { subject, certificate, alone: false });
        assert_eq!(Trust::read("").ok(), trust(false, false));
        assert_eq!(Trust::read("/trust=subject").ok(), trust(true, false));
        assert_eq!(Trust::read("/trust=certificate,subject").ok(), trust(true, true));
        for wrong in ["/trust=all", "/trust", "/trust=", "/subject", "/", "/trust=subject/"] {
            assert!(Trust::read(wrong).is_err(), "{wrong}");
        }
    }
}
