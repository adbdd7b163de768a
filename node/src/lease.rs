//! What followers and nodes send each other, as MessagePack over HTTPS.
//!
//! A follower polls for a *lease*: a node's signed statement of which parts make up its copy now.
//! Requests are decoded leniently. Leases and parts are decoded strictly, because a field that a
//! follower ignored could be a restriction.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, Read};
use std::time::Duration;

use bailiwick_policy::ids::{EndpointId, Revision, Tick};
use bailiwick_policy::object::Object;
use bailiwick_policy::report::calls::Caller;
use bailiwick_policy::report::fleet::Machine;
use bailiwick_policy::report::projection::{COPY_VERSION, Part};
use bailiwick_policy::state::State;
use bailiwick_policy::usage;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::Denial;
use bailiwick_rpc::signed::Signed;
use bailiwick_storage::codec::strict;
use bytes::Bytes;
use flate2::Compression;
use flate2::bufread::{DeflateDecoder, DeflateEncoder};
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_bytes::ByteArray;
use sha2::{Digest, Sha256};

pub const POLL_PATH: &str = "/follow/v1/poll";
pub const REPORT_PATH: &str = "/follow/v1/report";
/// Changes whenever an older follower would decide wrongly from a copy that it can decode.
pub const FORMAT: u32 = 1;
/// How long a node holds a poll while nothing changes. Many proxies give up after 30 seconds.
pub const POLL_WAIT: Duration = Duration::from_secs(25);
/// Maximum size of each of the two parts of a follower's copy, before compression.
// limits.md: requests
pub const COPY_PART_BYTES_MAX: usize = 16 * 1_024 * 1_024;
/// Maximum size of one upload of a follower's usage and denials.
// limits.md: requests
pub const REPORT_BYTES_MAX: usize = 1_024 * 1_024;
/// Maximum number of denials in one upload from a follower. The rest follow in the next ones.
///
/// A follower sends no more marks either, since no poll is open meanwhile.
// limits.md: requests
pub const REPORT_ROWS_MAX: usize = 256;

/// A SHA-256 hash.
pub type Hash = ByteArray<32>;

/// A follower's request for a lease.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Poll {
    /// A random number that the lease must repeat.
    pub nonce: u64,
    /// Whether to wait until the terms differ.
    pub waits: bool,
    /// The position and the terms of the follower's lease.
    pub position: Position,
    pub terms: Option<Terms>,
    /// The hash of that lease's certificates. A node omits its own if they are the same.
    pub chain: Option<Hash>,
    /// The age of its copy, if it knows that.
    pub age_ms: Option<u64>,
    /// Why it could not use or save the last copy.
    pub problem: Option<String>,
    /// With a problem, the lease that it saved last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_saved: Option<(Position, Terms)>,
    /// The newest cluster version whose objects it can decode.
    pub version: Option<ClusterVersion>,
    pub machine: Machine,
    /// Whether it has just deleted a copy because it is revoked.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_deleted_copy: bool,
}

/// The response to a [`Poll`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Update {
    /// A signed [`Lease`].
    pub lease: Signed,
    /// The parts that the follower lacks.
    pub parts: Vec<Bytes>,
}

/// A node's statement of a follower's current copy, in answer to one poll.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lease {
    pub format: u32,
    pub cluster: String,
    /// The hash of the follower's key.
    pub key: Hash,
    pub nonce: u64,
    pub position: Position,
    /// The cluster's time at the signing.
    pub time: Tick,
    /// The time up to which time limits have been applied to the parts.
    pub clock: Tick,
    /// The age of the copy at the signing.
    pub staleness_ms: u64,
    /// How long the node held the poll.
    pub held_ms: u64,
    /// `None` if the follower is revoked.
    pub terms: Option<Terms>,
}

/// A point in a cluster's history. A restore raises the incarnation, and can lower the revision.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Position {
    pub incarnation: u64,
    pub revision: Revision,
}

/// The contents of a lease whose change ends a waiting poll.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Terms {
    /// The hashes of the part that an organisation's followers share, and of the follower's own.
    pub parts: [Hash; 2],
    pub offline_seconds: u64,
    pub last_erasure: Revision,
}

/// The first and the last use of grants, by their keys.
pub type Marks = BTreeMap<String, (Tick, Tick)>;

/// What has happened at a follower since its last report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    pub marks: Marks,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calls: Option<CallReport>,
    #[serde(deserialize_with = "bounded")]
    pub denials: Vec<Denial>,
    /// The number of denials that the follower had no room for.
    pub dropped_denials: u64,
    /// The last erasure that the follower has applied.
    pub last_erasure: Revision,
}

/// The last permitted call of each endpoint by each caller.
pub type Calls = BTreeMap<EndpointId, BTreeMap<Caller, Tick>>;

/// Some of the calls that a follower has not reported yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CallReport {
    pub calls: Calls,
    /// When the follower began its present records, by the cluster's time.
    pub started_at: Tick,
    /// Whether it has lost calls since its last report.
    pub has_lost_calls: bool,
    /// Whether it has no further calls to report.
    pub is_complete: bool,
}

/// A part of a copy as it is sent and stored.
#[derive(Clone, Debug)]
pub struct Packed {
    pub hash: Hash,
    pub bytes: Bytes,
}

impl Poll {
    /// Whether the follower is too old to decode every object that a copy can have. It refuses such
    /// a copy, and misses all later changes.
    pub fn is_outdated(&self) -> bool {
        // The poll that confirms a deletion states nothing else.
        !self.has_deleted_copy && self.version < Some(COPY_VERSION)
    }

    /// The lease on the follower's disk, if it is known. Only that one outlasts a restart.
    pub fn saved(&self) -> Option<(Position, Terms)> {
        match self.problem {
            Some(_) => self.last_saved,
            None => Some((self.position, self.terms?)),
        }
    }
}

impl Position {
    pub fn of(state: &State) -> Self {
        let incarnation = state.cluster.as_ref().map_or(0, |it| it.incarnation);
        Self { incarnation, revision: state.revision }
    }
}

impl Packed {
    pub fn new(part: &Part) -> io::Result<Self> {
        let plain = strict::to_positional(part);
        check_size(&plain)?;

        let mut bytes = Vec::new();
        DeflateEncoder::new(&plain[..], Compression::default()).read_to_end(&mut bytes)?;
        Ok(Bytes::from(bytes).into())
    }

    pub fn unpack(&self) -> io::Result<Part> {
        let mut plain = Vec::new();
        DeflateDecoder::new(&self.bytes[..])
            .take(COPY_PART_BYTES_MAX as u64 + 1)
            .read_to_end(&mut plain)?;
        check_size(&plain)?;

        let part: Part = strict::from_slice("part", &plain)
            .map_err(|it| io::Error::other(it.cause.to_string()))?;
        if part.objects.iter().any(Object::is_undecodable) {
            return Err(io::Error::other("it has an unknown kind of object"));
        }
        Ok(part)
    }
}

impl From<Bytes> for Packed {
    fn from(bytes: Bytes) -> Self {
        Self { hash: Hash::new(Sha256::digest(&bytes).into()), bytes }
    }
}

/// Drops the marks of grants that a copy does not have.
pub fn retain_known(marks: &mut Marks, copy: &State) {
    if !marks.is_empty() {
        let grants = copy
            .orgs
            .values()
            .flat_map(|org| usage::listed(copy, org, None, None, usize::MAX).grants);
        let known = BTreeSet::from_iter(grants.map(|grant| grant.key()));
        marks.retain(|key, _| known.contains(key));
    }
}

fn check_size(plain: &[u8]) -> io::Result<()> {
    if plain.len() <= COPY_PART_BYTES_MAX {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "a part of the copy exceeds {} MiB: give the follower a smaller place, or fewer users",
        COPY_PART_BYTES_MAX >> 20
    )))
}

/// Limits the rows while decoding, since one byte can encode an empty denial.
fn bounded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Denial>, D::Error> {
    struct Rows;

    impl<'de> Visitor<'de> for Rows {
        type Value = Vec<Denial>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "at most {REPORT_ROWS_MAX} denials")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, rows: A) -> Result<Self::Value, A::Error> {
            match rows.size_hint().unwrap_or(usize::MAX) {
                ..=REPORT_ROWS_MAX => Vec::deserialize(de::value::SeqAccessDeserializer::new(rows)),
                length => Err(de::Error::invalid_length(length, &self)),
            }
        }
    }
    deserializer.deserialize_seq(Rows)
}
