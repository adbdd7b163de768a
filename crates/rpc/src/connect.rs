//! Opens a connection to one service: TCP, TLS, then the preface. Each step has a timeout, and each
//! kind of failure has its own variant, because clients handle them differently.

use std::sync::Arc;
use std::{fmt, io};

use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tarpc::{ClientMessage, Response};
use tokio::time::timeout;
use tokio_rustls::{TlsConnector, TlsStream};
use tokio_util::codec::Framed;

use crate::codec::{ClientCodec, frames};
use crate::limits::{CONNECT_TIMEOUT, HANDSHAKE_TIMEOUT, PREFACE_TIMEOUT};
use crate::net::Net;
use crate::peer_names::Certified;
use crate::preface::{
    self, Accepted, ClientHello, MAGIC, NodeClaim, PROTOCOLS, Refusal, RefusalCode, ServerHello,
};
use crate::tls::PeerTls;
use crate::transport::SecureIo;

/// The client side of a connection as a tarpc transport.
pub type ClientTransport<Req, Resp> =
    tarpc::serde_transport::Transport<SecureIo, Response<Resp>, ClientMessage<Req>, ClientCodec>;

/// Why a connection failed. Each message starts with the address, so that clients can group them.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The connection failed or timed out. Another node may be reachable.
    #[error("`{addr}` unreachable: {source}")]
    Unreachable { addr: String, source: io::Error },
    /// One side does not trust the other's certificate. A retry will not help.
    #[error("`{addr}` failed the TLS handshake: {cause}")]
    Tls { addr: String, cause: String },
    /// The node refused the preface.
    #[error("`{addr}` refused: {refusal}")]
    Refused { addr: String, refusal: Refusal },
    /// The server does not speak this protocol.
    #[error("`{addr}` did not respond as a Bailiwick node: {cause}")]
    Protocol { addr: String, cause: String },
}

impl ConnectError {
    /// The node's refusal, if it has sent one.
    pub fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Refused { refusal, .. } => Some(refusal),
            Self::Unreachable { .. } | Self::Tls { .. } | Self::Protocol { .. } => None,
        }
    }

    /// Whether the failure is transient, so that a retry on the same node may succeed.
    pub fn is_passing(&self) -> bool {
        match self {
            Self::Unreachable { .. } | Self::Protocol { .. } => true,
            Self::Tls { .. } => false,
            Self::Refused { refusal, .. } => refusal.code.is_passing(),
        }
    }
}

/// A connection that the server has accepted.
pub struct Connected {
    /// The server's identity, and the negotiated protocol.
    pub hello: Accepted,
    io: SecureIo,
}

impl fmt::Debug for Connected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connected").field("hello", &self.hello).finish_non_exhaustive()
    }
}

impl Connected {
    /// The transport for the generated client of the requested service.
    pub fn transport<Req: Serialize, Resp: DeserializeOwned>(self) -> ClientTransport<Req, Resp> {
        tarpc::serde_transport::new(Framed::new(self.io, frames()), ClientCodec)
    }

    /// The settings for the generated client, which keep it within the node's limit on requests in
    /// flight.
    pub fn client_config(&self) -> tarpc::client::Config {
        let mut config = tarpc::client::Config::default();
        let server_limit = usize::try_from(self.hello.in_flight_max).unwrap_or(usize::MAX);
        if server_limit > 0 {
            config.max_in_flight_requests = server_limit.min(config.max_in_flight_requests);
        }
        config
    }
}

/// Opens a connection to the service in `hello` at `addr`, whose certificate must have `name`.
pub async fn connect(
    net: &dyn Net,
    addr: &str,
    tls: Arc<ClientConfig>,
    name: ServerName<'static>,
    hello: &ClientHello,
) -> Result<Connected, ConnectError> {
    let unreachable = |source| ConnectError::Unreachable { addr: addr.to_owned(), source };
    let timed_out = |what: &str| {
        unreachable(io::Error::new(io::ErrorKind::TimedOut, format!("{what} timed out")))
    };

    let io = timeout(CONNECT_TIMEOUT, net.connect(addr))
        .await
        .map_err(|_| timed_out("connection"))?
        .map_err(unreachable)?;

    let handshake = TlsConnector::from(tls).connect(name, io);
    let io = timeout(HANDSHAKE_TIMEOUT, handshake).await.map_err(|_| timed_out("TLS handshake"))?;
    let mut io = TlsStream::from(io.map_err(|source| classify_error(addr, source))?);

    let exchange = async {
        preface::send(&mut io, hello).await?;
        preface::receive::<ServerHello>(&mut io).await
    };
    let answer =
        timeout(PREFACE_TIMEOUT, exchange).await.map_err(|_| timed_out("protocol handshake"))?;
    let answer = answer.map_err(|source| classify_error(addr, source))?;

    Ok(Connected { hello: check_accepted(addr, answer)?, io })
}

/// Fails unless the server has accepted the connection, with a protocol that this build supports.
fn check_accepted(addr: &str, answer: ServerHello) -> Result<Accepted, ConnectError> {
    match answer {
        ServerHello::Accepted(hello)
            if hello.magic == MAGIC && PROTOCOLS.contains(&hello.protocol) =>
        {
            Ok(hello)
        }
        ServerHello::Accepted(hello) => Err(ConnectError::Protocol {
            addr: addr.to_owned(),
            cause: format!("the server selected unsupported protocol version {}", hello.protocol),
        }),
        ServerHello::Refused(refusal) => {
            Err(ConnectError::Refused { addr: addr.to_owned(), refusal })
        }
    }
}

/// Opens a connection from one node to another. If `node` is given, fails unless that node
/// responds; otherwise any node of the cluster may.
pub async fn connect_to_peer(
    net: &dyn Net,
    addr: &str,
    tls: &PeerTls,
    node: Option<u64>,
    hello: &ClientHello,
) -> Result<Connected, ConnectError> {
    let names = tls.names();
    let name = names
        .server_name(node.map_or(Certified::AnyNode, Certified::Node))
        .map_err(|error| ConnectError::Tls { addr: addr.to_owned(), cause: error.to_string() })?;
    let claim = Some(NodeClaim { cluster: names.cluster.clone(), node: tls.node() });
    let hello = ClientHello { claim, ..hello.clone() };
    let connected = connect(net, addr, tls.client_config(), name, &hello).await?;

    // A shared certificate proves neither the cluster nor the node ID.
    let refused = |refusal| ConnectError::Refused { addr: addr.to_owned(), refusal };
    let Accepted { node: found, cluster, .. } = &connected.hello;
    names.ensure_same_cluster("the responding node belongs to", cluster).map_err(refused)?;
    if let Some(expected) = node.filter(|expected| expected != found) {
        let message = format!("node {found} is running at this address, not node {expected}");
        return Err(refused(Refusal::new(RefusalCode::CLUSTER, message)));
    }
    Ok(connected)
}

/// Distinguishes a TLS failure from a lost connection. In TLS 1.3 a server rejects a client's
/// certificate after the client's handshake has finished, so errors of the preface need this too.
fn classify_error(addr: &str, source: io::Error) -> ConnectError {
    let addr = addr.to_owned();
    match source.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
        Some(
            error @ (rustls::Error::InvalidMessage(_) | rustls::Error::InappropriateMessage { .. }),
        ) => ConnectError::Protocol { addr, cause: error.to_string() },
        Some(error) => ConnectError::Tls { addr, cause: explain(error) },
        None if source.kind() == io::ErrorKind::InvalidData => {
            ConnectError::Protocol { addr, cause: source.to_string() }
        }
        None => ConnectError::Unreachable { addr, source },
    }
}

/// Adds the probable cause and the remedy to a TLS error.
fn explain(error: &rustls::Error) -> String {
    use rustls::{AlertDescription as Alert, CertificateError as Fault, Error};

    let advice = match error {
        // Two CAs of one cluster have the same name, so only the signature tells them apart.
        Error::AlertReceived(Alert::UnknownCA | Alert::DecryptError | Alert::BadCertificate) => {
            "the node does not trust your certificate, probably because another CA signed it: use \
             one from the cluster's current CA"
        }
        Error::AlertReceived(Alert::CertificateExpired) => {
            "the node finds your certificate expired or not yet valid: renew it, or correct the \
             node's clock"
        }
        Error::AlertReceived(Alert::CertificateRequired) => {
            "the address needs a node's certificate, so it is probably the peer listener: use the \
             address of `client_listen`"
        }
        Error::AlertReceived(Alert::UnsupportedCertificate) => {
            "your certificate is not for clients: use one with the extended key usage `clientAuth`"
        }
        Error::InvalidCertificate(Fault::UnknownIssuer | Fault::BadSignature) => {
            "your CA file lacks the CA of the node's certificate: get the cluster's current \
             `ca.pem`, and check the address"
        }
        Error::InvalidCertificate(
            Fault::NotValidForName | Fault::NotValidForNameContext { .. },
        ) => {
            "the node's certificate lacks this host: connect to a host that it lists, or renew it \
             with this one"
        }
        Error::InvalidCertificate(
            Fault::Expired
            | Fault::ExpiredContext { .. }
            | Fault::NotValidYet
            | Fault::NotValidYetContext { .. },
        ) => {
            "the node's certificate is expired or not yet valid: renew it, or correct this \
             machine's clock"
        }
        _other => return error.to_string(),
    };
    format!("{advice} ({error})")
}
