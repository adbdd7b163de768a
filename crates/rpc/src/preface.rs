//! The preface: the first frame in each direction, before tarpc. The client requests a service and
//! a protocol version, and the server accepts or refuses.
//!
//! The preface is read without buffering, so that no byte of the next frame is consumed. The
//! callers apply its timeout.

use std::ops::RangeInclusive;
use std::{fmt, io};

use bailiwick_model::name::abbreviate;
use bailiwick_model::version::RULES;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::cluster_id::ClusterId;
use crate::codec::{decode, encode};
use crate::compatibility::PeerVersions;
use crate::limits::{CLIENT_NAME_BYTES_MAX, PREFACE_BYTES_MAX};
use crate::peer::PEER_SERVICE;
use crate::token::Token;

/// The first field of every preface, which distinguishes this protocol from others.
pub const MAGIC: &str = "bailiwick";

/// The protocol versions that this build supports. A method may be called only if the negotiated
/// version has it.
pub const PROTOCOLS: RangeInclusive<u16> = 1..=1;

/// A client's preface.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ClientHello {
    /// [`MAGIC`].
    pub magic: String,
    /// The oldest protocol version that the client supports.
    pub protocol_min: u16,
    /// The newest protocol version that the client supports.
    pub protocol_max: u16,
    /// The service that the client requests for this connection.
    pub service: String,
    /// The client's access token, if any.
    pub token: Option<Token>,
    /// The client's name and version, for logs and the list of connections.
    pub client: String,
    /// Always [`RULES`]. The client listener refuses a client that states less, and release
    /// 9dcfe096 would convert its replies for one.
    pub rules: u32,
    /// The ID of its data directory, if it is a node. A node with a new directory has lost the
    /// entries that it acknowledged.
    pub folder: String,
    /// The cluster incarnation of its state, if it is a node. 0 if it has no state yet.
    pub incarnation: u64,
    /// Whether it accepts compressed responses.
    pub reads_compressed: bool,
    /// Its cluster versions, if it is a node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub versions: Option<PeerVersions>,
    /// Which node it is, if it is a node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claim: Option<NodeClaim>,
    /// The identity of its cluster, if it is a node with a state. Release 9dcfe096 states only
    /// `incarnation`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
}

/// What a connecting node states about itself. A shared certificate does not contain this.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeClaim {
    /// The name of its cluster.
    pub cluster: String,
    /// Its node ID, or [`NO_ID`](crate::discovery::NO_ID).
    pub node: u64,
}

impl ClientHello {
    /// Creates a preface for `service`, with all supported protocol versions.
    pub fn new(service: &str, client: &str) -> Self {
        Self {
            magic: MAGIC.to_owned(),
            protocol_min: *PROTOCOLS.start(),
            protocol_max: *PROTOCOLS.end(),
            service: service.to_owned(),
            token: None,
            client: client.to_owned(),
            rules: RULES,
            folder: String::new(),
            incarnation: 0,
            reads_compressed: false,
            versions: (service == PEER_SERVICE).then(|| PeerVersions::of_state(None)),
            claim: None,
            cluster_id: None,
        }
    }

    /// States a node's cluster versions.
    pub fn with_versions(self, versions: PeerVersions) -> Self {
        Self { versions: Some(versions), ..self }
    }

    /// Sets whether the client accepts compressed responses.
    pub fn compressed(self, reads_compressed: bool) -> Self {
        Self { reads_compressed, ..self }
    }

    /// Sets the ID of the node's data directory.
    pub fn on_folder(mut self, folder: &str) -> Self {
        folder.clone_into(&mut self.folder);
        self
    }

    /// Sets the cluster incarnation of the node's state.
    pub fn of_incarnation(self, incarnation: u64) -> Self {
        Self { incarnation, ..self }
    }

    /// States the identity of the node's cluster, including its incarnation.
    pub fn of_cluster(self, cluster_id: Option<ClusterId>) -> Self {
        Self { cluster_id, incarnation: cluster_id.map_or(0, |id| id.incarnation), ..self }
    }

    /// Sets the access token.
    pub fn with_token(mut self, token: Option<Token>) -> Self {
        self.token = token;
        self
    }

    /// The client's name for logs: truncated, and limited to printable ASCII.
    pub fn client_name(&self) -> String {
        self.client
            .chars()
            .filter(|c| c.is_ascii_graphic() || *c == ' ')
            .take(CLIENT_NAME_BYTES_MAX)
            .collect()
    }

    /// Fails if the client is a node of another cluster than `own`. The message names no node ID,
    /// because the same ID stands for different nodes in the two clusters.
    pub(crate) fn ensure_same_origin(&self, own: Option<ClusterId>) -> Result<(), Refusal> {
        let (Some(own), Some(theirs)) = (own, self.cluster_id) else { return Ok(()) };
        if own.has_origin_of(theirs) {
            return Ok(());
        }

        let message = format!(
            "the listening node belongs to another cluster ({own}) than the connecting one \
             ({theirs})"
        );
        Err(Refusal::new(RefusalCode::FOREIGN, message))
    }

    /// Returns the newest protocol version that both sides support.
    pub fn agree(&self) -> Result<u16, Refusal> {
        if self.magic != MAGIC {
            return Err(Refusal::new(
                RefusalCode::PREFACE,
                "invalid protocol handshake: this is the RPC port of a Bailiwick node",
            ));
        }

        let newest = self.protocol_max.min(*PROTOCOLS.end());
        if newest < self.protocol_min.max(*PROTOCOLS.start()) {
            let ours = PROTOCOLS;
            let theirs = self.protocol_min..=self.protocol_max;
            let older = if theirs.end() < ours.start() { "client" } else { "node" };
            return Err(Refusal::new(
                RefusalCode::PROTOCOL,
                format!(
                    "incompatible protocol versions (the node supports {} to {}, the client {} to \
                     {}): upgrade the {older}",
                    ours.start(),
                    ours.end(),
                    theirs.start(),
                    theirs.end(),
                ),
            ));
        }
        Ok(newest)
    }
}

/// A server's preface.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ServerHello {
    /// Accepted; tarpc follows.
    Accepted(Accepted),
    /// Refused; the connection ends here.
    Refused(Refusal),
}

/// The preface of a server that accepts a connection.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Accepted {
    /// [`MAGIC`].
    pub magic: String,
    /// The negotiated protocol version.
    pub protocol: u16,
    /// The ID of the responding node.
    pub node: u64,
    /// The name of the node's cluster.
    pub cluster: String,
    /// The node's version, for display.
    pub version: String,
    /// The limit on requests in flight on this connection, or 0 if unspecified. Further requests
    /// may be refused.
    pub in_flight_max: u32,
    /// As in [`ClientHello`].
    pub rules: u32,
    /// As in [`ClientHello`].
    pub folder: String,
    /// As in [`ClientHello`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub versions: Option<PeerVersions>,
    /// If the node serves stale answers: the staleness in milliseconds above which a decision is
    /// one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stale_after_ms: Option<u64>,
    /// As in [`ClientHello`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
}

/// Why a server refuses a connection.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Refusal {
    /// The stable code.
    pub code: RefusalCode,
    /// What is wrong, and how to correct it.
    pub message: String,
    /// The available services, if the requested one is unknown.
    pub services: Vec<String>,
    /// As in [`ClientHello`]. A client that its own cluster refuses needs this, so that it does not
    /// turn to another cluster that accepts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
}

impl Refusal {
    /// Creates a refusal.
    pub fn new(code: RefusalCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), services: Vec::new(), cluster_id: None }
    }

    /// Refuses an unknown service, and lists the known ones.
    pub fn unknown_service(asked: &str, known: &[&str]) -> Self {
        Self {
            code: RefusalCode::SERVICE,
            message: format!(
                "unknown service `{}`: this port serves {}",
                abbreviate(asked),
                known.join(", ")
            ),
            services: known.iter().map(|name| (*name).to_owned()).collect(),
            cluster_id: None,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// The reason for a refusal. The set is open, because a newer node may have more codes.
#[derive(Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RefusalCode(std::borrow::Cow<'static, str>);

impl RefusalCode {
    /// The first frame is not a valid preface.
    pub const PREFACE: Self = Self(std::borrow::Cow::Borrowed("preface"));
    /// The two sides have no protocol version in common.
    pub const PROTOCOL: Self = Self(std::borrow::Cow::Borrowed("protocol"));
    /// One of two nodes does not support the cluster version.
    pub const VERSION: Self = Self(std::borrow::Cow::Borrowed("version"));
    /// A node has a different data directory than before.
    pub const FORGOT: Self = Self(std::borrow::Cow::Borrowed("forgot"));
    /// No such service on this port.
    pub const SERVICE: Self = Self(std::borrow::Cow::Borrowed("service"));
    /// No credential, an unknown one, or one that was revoked.
    pub const CREDENTIAL: Self = Self(std::borrow::Cow::Borrowed("credential"));
    /// A node of a cluster with the same name and certificates, which was formed separately.
    pub const FOREIGN: Self = Self(std::borrow::Cow::Borrowed("foreign"));
    /// A node of a cluster with another name or of another incarnation of this one, or a
    /// certificate that names no node.
    pub const CLUSTER: Self = Self(std::borrow::Cow::Borrowed("cluster"));
    /// Too many connections: try another node.
    pub const BUSY: Self = Self(std::borrow::Cow::Borrowed("busy"));
    /// The node is starting or stopping, or its disk is damaged.
    pub const UNAVAILABLE: Self = Self(std::borrow::Cow::Borrowed("unavailable"));
    /// The node has an empty data directory, and is waiting for a node ID.
    pub const WAITING: Self = Self(std::borrow::Cow::Borrowed("waiting"));

    /// The code as it is sent.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether one of two nodes needs another build.
    pub fn is_incompatibility(&self) -> bool {
        *self == Self::VERSION
    }

    /// Whether the refusal is transient: another node, or a later attempt, may succeed.
    pub fn is_passing(&self) -> bool {
        *self == Self::BUSY || *self == Self::UNAVAILABLE || *self == Self::WAITING
    }
}

impl fmt::Display for RefusalCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for RefusalCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Sends one preface frame.
pub(crate) async fn send<T: Serialize>(
    io: &mut (impl AsyncWrite + Unpin),
    hello: &T,
) -> io::Result<()> {
    let body = encode(hello)?;
    let length = u32::try_from(body.len()).map_err(io::Error::other)?;

    let mut frame = Vec::with_capacity(body.len() + 4);
    frame.extend_from_slice(&length.to_be_bytes());
    frame.extend_from_slice(&body);
    io.write_all(&frame).await?;
    io.flush().await
}

/// Reads exactly one preface frame.
pub(crate) async fn receive<T: serde::de::DeserializeOwned>(
    io: &mut (impl AsyncRead + Unpin),
) -> io::Result<T> {
    let length = usize::try_from(io.read_u32().await?).map_err(io::Error::other)?;
    if length == u32::from_be_bytes(*b"HTTP") as usize {
        let message = "this is an HTTP listener: use the port of the node's `client_listen`";
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    if length > PREFACE_BYTES_MAX {
        let message = format!(
            "protocol handshake too large ({length} bytes, the limit is {PREFACE_BYTES_MAX})"
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }

    let mut body = vec![0; length];
    io.read_exact(&mut body).await?;
    Ok(decode(&body)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_common_protocol_is_agreed_on() {
        let hello = ClientHello::new("check", "test");
        assert_eq!(hello.agree(), Ok(1));
        assert_eq!(ClientHello { protocol_max: 9, ..hello.clone() }.agree(), Ok(1));
        let newer =
            ClientHello { protocol_min: 2, protocol_max: 3, ..hello.clone() }.agree().unwrap_err();
        assert_eq!(
            (newer.code, newer.message.ends_with("upgrade the node")),
            (RefusalCode::PROTOCOL, true)
        );
        let older =
            ClientHello { protocol_min: 0, protocol_max: 0, ..hello.clone() }.agree().unwrap_err();
        assert!(older.message.ends_with("upgrade the client"));
        assert_eq!(
            ClientHello { magic: "http".into(), ..hello }.agree().unwrap_err().code,
            RefusalCode::PREFACE
        );
    }

    #[test]
    fn a_hello_never_shows_its_token_or_moves_a_cursor() {
        let hello = ClientHello::new("check", "evil\u{1b}[2J\u{202e}name")
            .with_token(Some(Token::parse("secret").unwrap()));
        assert!(!format!("{hello:?}").contains("secret"));
        assert_eq!(hello.client_name(), "evil[2Jname");
    }

    #[test]
    fn fields_of_a_newer_hello_are_passed_over() {
        #[derive(Serialize)]
        struct Newer {
            magic: &'static str,
            protocol_min: u16,
            protocol_max: u16,
            service: &'static str,
            colour: &'static str,
        }
        let bytes = encode(&Newer {
            magic: MAGIC,
            protocol_min: 1,
            protocol_max: 2,
            service: "check",
            colour: "red",
        })
        .unwrap();
        assert_eq!(decode::<ClientHello>(&bytes).unwrap().agree(), Ok(1));
    }
}
