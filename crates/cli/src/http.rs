//! The HTTPS client for identity providers and webhooks. It honours the proxy variables, and follows
//! no redirects, so that a token goes only to the URL that it is meant for.

use std::error::Error;
use std::fmt;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::tls::read_certificates;
use futures::future::BoxFuture;
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::{ClientBuilder, RequestBuilder, Url, redirect};
use rustls::{ClientConfig, RootCertStore};

/// The time limit for one request.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The size limit for a response. Real ones have a few kilobytes.
const RESPONSE_BYTES_LIMIT: usize = 1024 * 1024;

pub(crate) struct Http(reqwest::Client);

/// A request failed before the provider's response was read.
#[derive(Debug)]
pub(crate) struct HttpError(String);

impl fmt::Display for HttpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for HttpError {}

impl HttpError {
    fn from_cause(error: impl Error) -> Self {
        Self(with_causes(&error))
    }
}

impl Http {
    /// Creates a client that trusts the CAs in `ca_file`, or else the system's.
    pub fn new(ca_file: Option<&Path>) -> Result<Self, HttpError> {
        Self::builder(ca_file)?.https_only(true).build().map(Self).map_err(HttpError::from_cause)
    }

    /// Creates a client for a server on this machine, which needs neither TLS nor a proxy.
    pub fn loopback(ca_file: Option<&Path>) -> Result<Self, HttpError> {
        Self::builder(ca_file)?.no_proxy().build().map(Self).map_err(HttpError::from_cause)
    }

    /// Starts a POST request.
    pub fn post(&self, url: Url) -> RequestBuilder {
        self.0.post(url)
    }

    fn builder(ca_file: Option<&Path>) -> Result<ClientBuilder, HttpError> {
        let mut roots = RootCertStore::empty();
        if let Some(file) = ca_file {
            for certificate in read_certificates(file).map_err(HttpError::from_cause)? {
                roots.add(certificate).map_err(HttpError::from_cause)?;
            }
        } else {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        #[expect(deprecated, reason = "only because ring has no post-quantum key exchange")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(HttpError::from_cause)?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .redirect(redirect::Policy::none())
            .timeout(TIMEOUT)
            .user_agent("bailiwick"))
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let request = reqwest::Request::try_from(request).map_err(HttpError::from_cause)?;
        let mut response = self.0.execute(request).await.map_err(HttpError::from_cause)?;
        let mut whole = HttpResponse::new(Vec::new());
        *whole.status_mut() = response.status();
        *whole.headers_mut() = response.headers().clone();
        while let Some(chunk) = response.chunk().await.map_err(HttpError::from_cause)? {
            whole.body_mut().extend_from_slice(&chunk);
            if whole.body().len() > RESPONSE_BYTES_LIMIT {
                let message = format!("the response is larger than {RESPONSE_BYTES_LIMIT} bytes");
                return Err(HttpError(message));
            }
        }
        Ok(whole)
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = HttpError;
    type Future = BoxFuture<'c, Result<HttpResponse, HttpError>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request))
    }
}

/// Formats an error with its sources, because the outermost one says only that something failed.
pub(crate) fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

/// Whether a URL names this machine, so that nothing sent to it crosses a network.
pub(crate) fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
