//! The encoding of messages between nodes: MessagePack with named fields. Unknown fields are
//! ignored, so a newer node may add some. Raft's messages are defined in `raft_wire`.

use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};
use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A message between nodes cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
#[error("malformed peer message: {0}")]
pub struct WireError(String);

impl WireError {
    pub(super) fn new(cause: impl ToString) -> Self {
        Self(cause.to_string())
    }
}

impl From<WireError> for PeerFault {
    fn from(error: WireError) -> Self {
        Self::new(PeerFaultCode::MALFORMED, error.to_string())
    }
}

/// Encodes a message.
pub fn encode<T: Serialize>(message: &T) -> Result<Bytes, WireError> {
    rmp_serde::to_vec_named(message).map(Bytes::from).map_err(WireError::new)
}

/// Decodes the output of [`encode`].
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    rmp_serde::from_slice(bytes).map_err(WireError::new)
}
