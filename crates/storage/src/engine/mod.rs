//! An ordered key-value store with key spaces, atomic batches and range scans. The rest of the
//! crate runs unchanged on RocksDB and on the in-memory engine, where tests inject disk faults.

mod memory;
#[cfg(feature = "rocksdb")]
pub(crate) mod rocks;

pub use memory::{MemoryEngine, SyncHook};
#[cfg(feature = "rocksdb")]
pub use rocks::RocksEngine;

use crate::fault::Fault;

/// The databases of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Database {
    /// The Raft log and the vote. Writes are synced before they are acknowledged.
    Raft,
    /// The applied state. It is written asynchronously, and is durable after `flush`.
    State,
    /// Node-local grant usage, which is recreated if it is lost.
    Usage,
}

impl Database {
    /// The database's key spaces.
    pub fn spaces(self) -> &'static [Space] {
        match self {
            Self::Raft => &[Space::Log, Space::Marks],
            Self::State => &[
                Space::Objects,
                Space::Audit,
                Space::AuditIndex,
                Space::Requests,
                Space::Watermark,
            ],
            Self::Usage => &[Space::Usage],
        }
    }
}

/// A key space, which is a column family in RocksDB.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Space {
    /// Entries by index.
    Log,
    /// The vote, the rules version, and the committed and purged markers.
    Marks,
    /// Objects by kind, organisation and code.
    Objects,
    /// Audit rows by revision.
    Audit,
    /// Revisions by organisation, actor and object.
    AuditIndex,
    /// Outcomes by request ID.
    Requests,
    /// The watermark, the content hash and the unfinished erasures.
    Watermark,
    /// Times of use by organisation and grant.
    Usage,
}

impl Space {
    /// The name on disk, which must never change.
    pub fn name(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Marks => "marks",
            Self::Objects => "objects",
            Self::Audit => "audit",
            Self::AuditIndex => "audit-index",
            Self::Requests => "requests",
            Self::Watermark => "watermark",
            Self::Usage => "usage",
        }
    }
}

/// One operation of a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Op {
    /// Inserts or overwrites a value.
    Put(Space, Vec<u8>, Vec<u8>),
    /// Deletes a key, if it exists.
    Delete(Space, Vec<u8>),
    /// Deletes the keys from the first, inclusive, to the second, exclusive.
    DeleteRange(Space, Vec<u8>, Vec<u8>),
}

impl Op {
    /// The key space that the operation changes.
    pub fn space(&self) -> Space {
        match self {
            Self::Put(space, ..) | Self::Delete(space, _) | Self::DeleteRange(space, ..) => *space,
        }
    }
}

/// Operations that are applied atomically and in order.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batch {
    /// The operations.
    pub ops: Vec<Op>,
}

impl Batch {
    /// Adds a put.
    pub fn put(&mut self, space: Space, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) {
        self.ops.push(Op::Put(space, key.into(), value.into()));
    }

    /// Adds a deletion.
    pub fn delete(&mut self, space: Space, key: impl Into<Vec<u8>>) {
        self.ops.push(Op::Delete(space, key.into()));
    }

    /// Adds the deletion of a range.
    pub fn delete_range(&mut self, space: Space, from: impl Into<Vec<u8>>, to: impl Into<Vec<u8>>) {
        self.ops.push(Op::DeleteRange(space, from.into(), to.into()));
    }

    /// Whether the batch has no operations.
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }
}

/// The direction of a scan.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// Smallest key first.
    Ascending,
    /// Largest key first.
    Descending,
}

/// Whether a scan continues after a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Visit {
    /// Continue with the next row.
    On,
    /// End the scan.
    Stop,
}

/// Receives the rows of a scan: key, then value.
pub type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Result<Visit, Fault>;

/// What verifying a database found when it was opened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Condition {
    /// The database matches its checksum, and has every batch that is known to have been synced.
    Intact,
    /// The database matches its checksum, but has lost its last synced batches.
    Truncated(Fault),
    /// A release that keeps no checksum wrote last. The next batch certifies the rows as they are.
    Unverified,
}

/// An ordered key-value store.
///
/// - A batch is atomic, even across a crash.
/// - Once a batch with `sync` is written, it and all earlier ones survive a power loss. A batch
///   without `sync` may be lost, but only together with all later ones.
/// - A scan reads a consistent snapshot, taken when it begins.
/// - An error from `write` or `flush` is fatal, and must not be retried.
pub trait Engine: Send + Sync + 'static {
    /// The database's location, for error messages.
    fn place(&self) -> String;
    /// What verifying the database found when it was opened.
    fn condition(&self) -> Condition {
        Condition::Intact
    }
    /// Reads a value.
    fn get(&self, space: Space, key: &[u8]) -> Result<Option<Vec<u8>>, Fault>;
    /// Visits the rows in `from..to`.
    fn scan(
        &self,
        space: Space,
        from: &[u8],
        to: &[u8],
        order: Order,
        visit: Visitor<'_>,
    ) -> Result<(), Fault>;
    /// Writes a batch, and with `sync` waits until it is durable.
    fn write(&self, batch: Batch, sync: bool) -> Result<(), Fault>;
    /// Makes all earlier batches durable.
    fn flush(&self) -> Result<(), Fault>;
    /// Drops deleted and overwritten values from its files. Returns `false` if that was skipped for
    /// a key space that is too large.
    fn compact(&self, _database: Database) -> Result<bool, Fault> {
        Ok(true)
    }
    /// The approximate size of a key space on disk, in bytes.
    fn size(&self, _space: Space) -> Result<u64, Fault> {
        Ok(0)
    }
    /// Frees the space of the deleted keys below `end`. Blocks until that is done.
    fn reclaim(&self, _space: Space, _end: &[u8]) -> Result<(), Fault> {
        Ok(())
    }
    /// Marks the database as replaced. Its files are deleted when its last reader has finished.
    fn retire(&self) {}
}
