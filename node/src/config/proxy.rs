//! The URL of a follower's proxy.

use axum::http::{HeaderValue, Uri};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::percent_decode_str;
use serde::Deserialize;

#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Proxy {
    /// `HOST:PORT`.
    pub address: String,
    pub authorization: Option<HeaderValue>,
}

impl TryFrom<String> for Proxy {
    type Error = &'static str;

    /// The error does not quote the URL, which may hold a password.
    fn try_from(url: String) -> Result<Self, Self::Error> {
        parse(&url)
            .ok_or("expected http://[USER:PASSWORD@]HOST:PORT, with the password percent-encoded")
    }
}

fn parse(url: &str) -> Option<Proxy> {
    let uri: Uri = url.trim().parse().ok()?;
    if uri.scheme_str()? != "http" || uri.path_and_query()? != "/" {
        return None;
    }
    let host = uri.host().filter(|host| !host.is_empty())?;

    let authorization = match uri.authority()?.as_str().rsplit_once('@') {
        Some((credentials, _)) => Some(basic_authorization(credentials)?),
        None => None,
    };
    Some(Proxy { address: format!("{host}:{}", uri.port_u16()?), authorization })
}

fn basic_authorization(credentials: &str) -> Option<HeaderValue> {
    let decoded: Vec<u8> = percent_decode_str(credentials).collect();
    let mut value =
        HeaderValue::try_from(format!("Basic {}", BASE64_STANDARD.encode(decoded))).ok()?;
    value.set_sensitive(true);
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_is_an_http_url_with_a_port() {
        assert_eq!(parse("http://[::1]:3128/").unwrap().address, "[::1]:3128");
        for url in ["", "a:3128", "http://a", "http://:1", "https://a:1", "http://a:1/proxy.pac"] {
            assert!(parse(url).is_none(), "{url}");
        }
    }
}
