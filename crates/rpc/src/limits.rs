//! The fixed limits of the wire protocol.
//!
//! Both ends of a connection rely on them, so they are constants. Limits that only one end enforces
//! are in `server::Limits`. The first paragraph of each comment is published in
//! `docs/reference/limits.md`, and the second gives the reason.

use std::time::Duration;

/// Maximum size of a request or a response. Clients fail a larger request with `bad_request`, and
/// do not send it. A node closes a connection that announces one.
///
/// Raft appends are split at 4 MiB and import batches at 1 MiB. Twice the larger size leaves space
/// for field names, and bounds the memory that one frame takes in the receiver. A node cannot
/// answer a larger frame, because the request ID is inside it.
// limits.md: protocol
pub const FRAME_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum size of a snapshot chunk sent between nodes.
///
/// Half a frame, like Raft appends.
// limits.md: omitted
pub const SNAPSHOT_CHUNK_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum size of the preface, the first message on a connection.
///
/// Its sender is not authenticated yet.
// limits.md: protocol
pub const PREFACE_BYTES_MAX: usize = 64 * 1024;

/// Maximum length of a Bailiwick token or key.
///
/// Generated tokens have 67 bytes. The rest allows for tokens from other generators.
// limits.md: protocol
pub const TOKEN_BYTES_MAX: usize = 512;

/// Maximum length of the name that a client reports. A longer name is truncated.
///
/// The name is written to logs.
// limits.md: protocol
pub const CLIENT_NAME_BYTES_MAX: usize = 100;

/// Maximum deadline of one request. A longer deadline is reduced to this value.
///
/// tarpc adds the deadline to the current time, and panics if that overflows.
// limits.md: protocol
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);

/// Maximum nesting depth of a message.
///
/// Decoding is recursive, and a thread's stack is finite.
// limits.md: protocol
pub const DEPTH_MAX: usize = 128;

/// Maximum number of unsent error responses to malformed requests on one connection.
// limits.md: omitted
pub const REFUSALS_PENDING_MAX: usize = 64;

/// Timeout for establishing a TCP connection.
// limits.md: protocol
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for the TLS handshake.
// limits.md: protocol
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Timeout for exchanging prefaces after the TLS handshake.
// limits.md: protocol
pub const PREFACE_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of sign-in connections to one node. A further connection closes the oldest.
///
/// Their clients are not authenticated, and must leave room for those who are.
// limits.md: protocol
pub const SIGN_IN_CONNECTIONS_MAX: usize = 256;

/// Maximum number of sign-in requests per second on one node.
///
/// Each can cost a signature verification and a read barrier.
// limits.md: protocol
pub const SIGN_IN_REQUESTS_MAX: usize = 200;

/// Maximum number of sign-in requests per second on one node from one IPv4 address or IPv6 /64.
///
/// An office may share one address.
// limits.md: protocol
pub const SIGN_IN_SOURCE_REQUESTS_MAX: usize = 20;
