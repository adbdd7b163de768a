//! A follower's connection to the cluster. After a failure it moves on to the next address.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::TEXT_CHARS_MAX;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::tls::{caller_client_config, server_name_of};
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::strict;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use rand::seq::SliceRandom;
use rustls::CertificateError::NotValidYetContext;
use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;
use serde::Serialize;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_util::task::AbortOnDropHandle;

use crate::error::BoxError;
use crate::lease::{COPY_PART_BYTES_MAX, POLL_PATH, POLL_WAIT, Poll, REPORT_PATH, Report, Update};

/// How long connecting may take, and how much longer than the poll's wait a response may take.
const TIMEOUT: Duration = Duration::from_secs(10);
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(300);

pub struct Upstream {
    net: Arc<dyn Net>,
    /// The first one is in use.
    addresses: VecDeque<String>,
    ca: PathBuf,
    token: Token,
    connection: Option<Connection>,
    /// A time that is known to have passed. If the clock is behind it, certificates are verified as
    /// of this time.
    pub not_before: Tick,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    _task: AbortOnDropHandle<hyper::Result<()>>,
}

/// A node has received the request, and another node would refuse it too.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Rejected(String);

impl Upstream {
    pub fn new(
        net: Arc<dyn Net>,
        mut addresses: Vec<String>,
        ca: PathBuf,
        token: Token,
    ) -> Result<Self, BoxError> {
        caller_client_config(&ca, None)?;
        addresses.shuffle(&mut rand::rng());
        Ok(Self {
            net,
            addresses: addresses.into(),
            ca,
            token,
            connection: None,
            not_before: Tick(0),
        })
    }

    pub async fn poll(&mut self, poll: &Poll) -> Result<Update, BoxError> {
        let body = self.post(POLL_PATH, poll).await?;
        Ok(rmp_serde::from_slice(&body)
            .map_err(|error| format!("the response is damaged: {error}"))?)
    }

    pub async fn report(&mut self, report: &Report) -> Result<(), BoxError> {
        self.post(REPORT_PATH, report).await.map(drop)
    }

    pub fn address(&self) -> &str {
        self.addresses.front().map_or("", String::as_str)
    }

    pub fn fail_over(&mut self) {
        self.connection = None;
        self.addresses.rotate_left(1);
    }

    async fn post(&mut self, path: &str, body: &impl Serialize) -> Result<Bytes, BoxError> {
        let request = Request::post(path)
            .header(HOST, host_header(self.address()))
            .header(USER_AGENT, "bailiwick")
            .header(AUTHORIZATION, format!("Bearer {}", self.token.reveal()))
            .header(CONTENT_TYPE, "application/msgpack")
            .body(Full::from(strict::to_named(body)))?;

        // The connection is put back only after a complete response, so an error or a
        // cancellation closes it.
        let mut connection = match self.connection.take().filter(|it| !it.sender.is_closed()) {
            Some(open) => open,
            None => {
                timeout(TIMEOUT, self.connect()).await.map_err(|_| "the connection timed out")??
            }
        };

        let exchange = async {
            connection.sender.ready().await?;
            connection.sender.send_request(request).await
        };
        let (head, body) = timeout(POLL_WAIT + TIMEOUT, exchange)
            .await
            .map_err(|_| "the request timed out")??
            .into_parts();

        let download = Limited::new(body, 2 * COPY_PART_BYTES_MAX).collect();
        let body = timeout(DOWNLOAD_TIMEOUT, download)
            .await
            .map_err(|_| "the download timed out")??
            .to_bytes();
        self.connection = Some(connection);

        check_status(head.status, body)
    }

    /// If a certificate starts after this machine's time, the clock is taken to be behind, and the
    /// chain is verified as of that start. The start is not kept, because anyone could claim it.
    async fn connect(&self) -> Result<Connection, BoxError> {
        let mut result = self.connect_at(wall_clock().max(self.not_before)).await;

        // The server's certificate and an intermediate one may each start later.
        for _ in 0..2 {
            let Some(start) = result.as_ref().err().and_then(future_start) else { break };
            result = self.connect_at(start).await;
        }
        result
    }

    /// Reads the CAs each time, so that they can be replaced while the follower runs.
    async fn connect_at(&self, time: Tick) -> Result<Connection, BoxError> {
        let stream = self.net.connect(self.address()).await?;
        let mut config = Arc::unwrap_or_clone(caller_client_config(&self.ca, None)?);
        config.time_provider = Arc::new(FixedTime(time));

        let tls = TlsConnector::from(Arc::new(config));
        let stream = tls.connect(server_name_of(self.address())?, stream).await?;
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        Ok(Connection { sender, _task: AbortOnDropHandle::new(tokio::spawn(connection)) })
    }
}

/// Returns the body of a successful response, or else the error that it describes.
fn check_status(status: StatusCode, body: Bytes) -> Result<Bytes, BoxError> {
    match status {
        StatusCode::OK => Ok(body),
        StatusCode::BAD_REQUEST => Err(Rejected(printable(&body)).into()),
        StatusCode::UNAUTHORIZED => {
            let message = "the upstream does not know this key: check `token_file`, and that the \
                upstream belongs to this follower's cluster";
            Err(message.into())
        }
        status => Err(format!("{status}: {}", printable(&body)).into()),
    }
}

/// Makes the body of an error safe to log.
fn printable(body: &[u8]) -> String {
    String::from_utf8_lossy(body).chars().filter(|c| !c.is_control()).take(TEXT_CHARS_MAX).collect()
}

/// Omits the default port, because load balancers route by the header's exact text.
fn host_header(address: &str) -> &str {
    address.strip_suffix(":443").unwrap_or(address)
}

/// The start of the certificate that a handshake has refused as not valid yet.
fn future_start(error: &BoxError) -> Option<Tick> {
    let cause = error.downcast_ref::<std::io::Error>()?.get_ref()?;
    match cause.downcast_ref::<rustls::Error>()? {
        rustls::Error::InvalidCertificate(NotValidYetContext { not_before, .. }) => {
            Some(Tick(not_before.as_secs().saturating_mul(1_000)))
        }
        _other => None,
    }
}

#[derive(Debug)]
struct FixedTime(Tick);

impl TimeProvider for FixedTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(self.0.0)))
    }
}

#[cfg(test)]
mod tests {
    use super::host_header;

    #[test]
    fn the_host_header_omits_only_the_default_port() {
        assert_eq!(host_header("office.example:443"), "office.example");
        assert_eq!(host_header("[::1]:443"), "[::1]");
        assert_eq!(host_header("office.example:8443"), "office.example:8443");
    }
}
