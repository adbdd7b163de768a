//! What gateways put into headers, as they write it.

use axum::http::HeaderMap;
use bailiwick_rpc::identity::fingerprint;
use percent_encoding::percent_decode_str;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::gateway::Refusal;

/// The gateway's own key, where it has no certificate.
pub const KEY: &str = "x-bailiwick-key";
/// Whom the gateway takes the caller for.
pub const SUBJECT: &str = "x-bailiwick-subject";
/// The certificate that the caller has shown to the gateway.
pub const CERTIFICATE: &str = "x-bailiwick-certificate";
/// The reason code of the answer.
pub const REASON: &str = "x-bailiwick-reason";
/// The revision at which the call was checked.
pub const REVISION: &str = "x-bailiwick-revision";
/// What the API must enforce in addition to the permit.
pub const OBLIGATIONS: &str = "x-bailiwick-obligations";
/// The places to which the permit is limited.
pub const PLACES: &str = "x-bailiwick-places";
/// Why the call would be denied if its access group were not in observe mode.
pub const WOULD_DENY: &str = "x-bailiwick-would-deny";

/// A header that stands once at most: of two, gateway and upstream could each believe another. A blank one is none.
pub fn single<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, Refusal> {
    let mut all = headers.get_all(name).iter();
    match (all.next(), all.next()) {
        (None, _) => Ok(None),
        (Some(value), None) => {
            let text = value.to_str().map_err(|_| {
                Refusal::malformed(format!(
                    "header `{name}` has characters that aren't visible ASCII"
                ))
            })?;
            Ok(Some(text).filter(|text| !text.is_empty()))
        }
        (Some(_), Some(_)) => Err(Refusal::malformed(format!("header `{name}` stands twice"))),
    }
}

/// The gateway's own key. A blank one is refused: it is what a gateway sends whose settings have lost its key, and without a key
/// callers would ask about themselves, also those of other orgs.
pub fn gateway_key(headers: &HeaderMap) -> Result<Option<&str>, Refusal> {
    match single(headers, KEY)? {
        None if headers.contains_key(KEY) => {
            Err(Refusal::gateway("the gateway's key is blank: look at its settings"))
        }
        key => Ok(key),
    }
}

/// SHA-256 of a certificate, which is given as such in hex, or whole: PEM with percent signs, as nginx and Envoy write it.
pub fn parse_certificate(text: &str) -> Result<[u8; 32], Refusal> {
    let wrong = || {
        Refusal::malformed(
            "the caller's certificate is neither PEM, percent-encoded, nor its SHA-256 in hex",
        )
    };
    if text.len() == 64 {
        let mut fingerprint = [0; 32];
        return hex::decode_to_slice(text, &mut fingerprint)
            .map(|()| fingerprint)
            .map_err(|_| wrong());
    }
    let pem: Vec<u8> = percent_decode_str(text).collect();
    CertificateDer::from_pem_slice(&pem).map(|der| fingerprint(&der)).map_err(|_| wrong())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_that_stands_twice_is_refused() {
        let mut headers = HeaderMap::new();
        assert_eq!(single(&headers, SUBJECT).ok(), Some(None));
        headers.append(SUBJECT, "user:ann".parse().expect("a value"));
        assert_eq!(single(&headers, SUBJECT).ok(), Some(Some("user:ann")));
        headers.append(SUBJECT, "user:bob".parse().expect("a value"));
        assert!(single(&headers, SUBJECT).is_err());
    }

    #[test]
    fn certificates_are_read_as_gateways_write_them() {
        let authority = bailiwick_rpc::certs::Authority::create("tests").expect("an authority");
        let folder = tempfile::tempdir().expect("a folder");
        let (file, _) = authority
            .issue_operator("ann")
            .and_then(|issued| issued.write(folder.path(), "ann"))
            .expect("a certificate");
        let pem = std::fs::read_to_string(&file).expect("there");
        let der = bailiwick_rpc::tls::read_certificates(&file).expect("a certificate").remove(0);
        let escaped =
            pem.replace('+', "%2B").replace('\n', "%0A").replace(' ', "%20").replace('=', "%3D");
        assert_eq!(parse_certificate(&escaped).ok(), Some(fingerprint(&der)));
        let hex: String = fingerprint(&der).iter().map(|byte| format!("{byte:02X}")).collect();
        assert_eq!(parse_certificate(&hex).ok(), Some(fingerprint(&der)));
        for wrong in ["", "x", &"z".repeat(64), "%2", "-----BEGIN CERTIFICATE-----"] {
            assert!(parse_certificate(wrong).is_err(), "{wrong}");
        }
    }
}
