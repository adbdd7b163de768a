//! The headers that are exchanged with gateways and applications, and their parsers.

use std::sync::Arc;

use axum::http::{HeaderMap, HeaderValue};
use axum::response::Response;
use bailiwick_rpc::identity::{Source, fingerprint};
use percent_encoding::percent_decode_str;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::gateway::Refusal;

/// The gateway's own key, if it has no certificate.
pub const KEY: &str = "x-bailiwick-key";
/// The subject that the gateway asserts for the caller.
pub const SUBJECT: &str = "x-bailiwick-subject";
/// The certificate that the caller presented to the gateway.
pub const CERTIFICATE: &str = "x-bailiwick-certificate";
/// The reason code of the decision.
pub const REASON: &str = "x-bailiwick-reason";
/// The revision at which the call was checked.
pub const REVISION: &str = "x-bailiwick-revision";
/// What the API must enforce in addition to the permit.
pub const OBLIGATIONS: &str = "x-bailiwick-obligations";
/// The places to which the permit is limited.
pub const PLACES: &str = "x-bailiwick-places";
/// Why the group on trial, or that of an open store, would deny the call.
pub const WOULD_DENY: &str = "x-bailiwick-would-deny";
/// The age of the policy in milliseconds, if the node could not confirm that it is current.
pub const STALE: &str = "x-bailiwick-stale";
/// An upper bound for the age of the policy in milliseconds, stale or not.
pub const STALENESS: &str = "x-bailiwick-staleness-ms";
/// The consistency level that an application requests.
pub const CONSISTENCY: &str = "x-bailiwick-consistency";
/// The organisation that a platform operator asks about.
pub const ORG: &str = "x-bailiwick-org";
/// The caller's identifier of a request.
const REQUEST_ID: &str = "x-request-id";
/// The length at which a header that is only logged is truncated.
const LOGGED_BYTES_MAX: usize = 256;

/// The source of a request from `address`. A long header keeps its end, because proxies append to
/// what the caller has sent.
pub fn source<'a>(
    address: Option<Arc<str>>,
    header: impl Fn(&'static str) -> Option<&'a str>,
) -> Source {
    let [forwarded_for, request_id, traceparent] = ["x-forwarded-for", REQUEST_ID, "traceparent"]
        .map(|name| {
            let value = header(name)?;
            let start = value.ceil_char_boundary(value.len().saturating_sub(LOGGED_BYTES_MAX));
            value.get(start..).map(Arc::from)
        });
    Source { address, forwarded_for, request_id, traceparent }
}

/// Copies the request's identifier, if it has one, to the response.
pub fn echo_request_id(request: &HeaderMap, mut response: Response) -> Response {
    if let Some(id) = request.get(REQUEST_ID) {
        response.headers_mut().insert(REQUEST_ID, id.clone());
    }
    response
}

/// Reads a header that may occur at most once: given two, the gateway and the upstream could each
/// trust a different one. An empty header counts as absent.
pub fn single<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, Refusal> {
    single_value(headers, name)?.map(HeaderValue::to_str).transpose().map_err(|_| {
        Refusal::malformed(format!("header `{name}` must contain only visible ASCII characters"))
    })
}

/// Like [`single`], for a URI. Gateways pass on characters that the caller did not percent-encode.
pub fn single_uri<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, Refusal> {
    let text = single_value(headers, name)?.map(|value| std::str::from_utf8(value.as_bytes()));
    text.transpose().map_err(|_| {
        Refusal::malformed(format!(
            "header `{name}` is not valid UTF-8: the caller must percent-encode the URI"
        ))
    })
}

fn single_value<'a>(
    headers: &'a HeaderMap,
    name: &str,
) -> Result<Option<&'a HeaderValue>, Refusal> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (value, None) => Ok(value.filter(|value| !value.is_empty())),
        (_, Some(_)) => Err(Refusal::malformed(format!("duplicate header `{name}`"))),
    }
}

/// Reads the gateway's own key. An empty key is rejected, because a gateway sends one when the key
/// is missing from its configuration. Treating it as absent would turn calls into self-checks, even
/// for callers from other orgs.
pub fn gateway_key(headers: &HeaderMap) -> Result<Option<&str>, Refusal> {
    match single(headers, KEY)? {
        None if headers.contains_key(KEY) => {
            Err(Refusal::gateway("the gateway's key is empty: check the gateway's configuration"))
        }
        key => Ok(key),
    }
}

/// Returns a certificate's SHA-256 fingerprint. `text` is either the fingerprint in hex, or the
/// whole certificate as percent-encoded PEM, as nginx and Envoy send it.
pub fn parse_certificate(text: &str) -> Result<[u8; 32], Refusal> {
    let invalid = || {
        Refusal::malformed(
            "invalid caller certificate: expected percent-encoded PEM or a SHA-256 fingerprint in \
             hex",
        )
    };
    if text.len() == 64 {
        let mut fingerprint = [0; 32];
        return hex::decode_to_slice(text, &mut fingerprint)
            .map(|()| fingerprint)
            .map_err(|_| invalid());
    }
    let pem: Vec<u8> = percent_decode_str(text).collect();
    CertificateDer::from_pem_slice(&pem).map(|der| fingerprint(&der)).map_err(|_| invalid())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_header_is_rejected() {
        let mut headers = HeaderMap::new();
        assert_eq!(single(&headers, SUBJECT).ok(), Some(None));
        headers.append(SUBJECT, "user:ann".parse().expect("a value"));
        assert_eq!(single(&headers, SUBJECT).ok(), Some(Some("user:ann")));
        headers.append(SUBJECT, "user:bob".parse().expect("a value"));
        assert!(single(&headers, SUBJECT).is_err());
    }

    #[test]
    fn only_a_uri_may_contain_utf_8() {
        let with = |bytes: &[u8]| {
            let mut headers = HeaderMap::new();
            headers.append("uri", HeaderValue::from_bytes(bytes).expect("a value"));
            headers
        };
        let utf_8 = with("/a?q=Müller".as_bytes());
        assert_eq!(single_uri(&utf_8, "uri").ok(), Some(Some("/a?q=Müller")));
        assert!(single(&utf_8, "uri").is_err());
        assert!(single_uri(&with(b"/a?q=M\xfcller"), "uri").is_err());
    }

    #[test]
    fn certificates_are_parsed_from_pem_or_hex() {
        let ca = bailiwick_rpc::certs::Authority::create("tests").expect("a CA");
        let dir = tempfile::tempdir().expect("a directory");
        let (file, _) = ca
            .issue_operator("ann")
            .and_then(|issued| issued.write(dir.path(), "ann"))
            .expect("a certificate");
        let pem = std::fs::read_to_string(&file).expect("exists");
        let der = bailiwick_rpc::tls::read_certificates(&file).expect("a certificate").remove(0);
        let escaped =
            pem.replace('+', "%2B").replace('\n', "%0A").replace(' ', "%20").replace('=', "%3D");
        assert_eq!(parse_certificate(&escaped).ok(), Some(fingerprint(&der)));
        let hex: String = fingerprint(&der).iter().map(|byte| format!("{byte:02X}")).collect();
        assert_eq!(parse_certificate(&hex).ok(), Some(fingerprint(&der)));
        for invalid in ["", "x", &"z".repeat(64), "%2", "-----BEGIN CERTIFICATE-----"] {
            assert!(parse_certificate(invalid).is_err(), "{invalid}");
        }
    }
}
