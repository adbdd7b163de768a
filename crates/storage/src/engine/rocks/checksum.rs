//! The checksum of a whole database: the sum of a hash of each row. Every batch stores the new sum,
//! and every start computes it again, which reveals a lost batch that left each single row valid.
//!
//! The hashes are of the stored bytes, so they do not depend on how a build encodes a value. The
//! audit log is left out, because no start reads all of it. Its hash chain covers it instead.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use crate::codec::{frame, strict};
use crate::engine::{Batch, Database, Engine, Op, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys;

/// The key of the [`StoredChecksum`] in RocksDB's default column family, which no release reads.
pub(super) const KEY: &[u8] = b"checksum";

const VERSION: u16 = 1;

/// The checksum as a batch stores it. The default is that of a new database.
#[derive(Clone, Copy, Default)]
pub(super) struct StoredChecksum {
    /// RocksDB's sequence number after the batch. A release that keeps no checksum leaves it behind.
    pub sequence: u64,
    pub sum: u64,
}

impl StoredChecksum {
    pub(super) fn encode(self) -> Vec<u8> {
        frame::wrap(VERSION, &strict::to_positional(&(self.sequence, self.sum)))
    }

    pub(super) fn decode(place: &str, value: &[u8]) -> Result<Self, Fault> {
        let (_version, payload) = frame::unwrap(place, VERSION, value)?;
        let (sequence, sum) = strict::from_slice(place, payload)?;
        Ok(Self { sequence, sum })
    }
}

/// The running checksum of an open database.
pub(super) struct Checksum {
    pub sum: u64,
    /// The hashes of the rows that a batch may replace or delete.
    hashes: BTreeMap<(Space, Vec<u8>), u64>,
    /// Whether `hashes` has every row. The Raft log's does, because a purge would otherwise have to
    /// read thousands of entries while appends wait.
    has_all_hashes: bool,
}

impl Checksum {
    /// The checksum of an empty database.
    pub(super) fn new(database: Database) -> Self {
        Self { sum: 0, hashes: BTreeMap::new(), has_all_hashes: database == Database::Raft }
    }

    /// Computes the checksum from every row.
    pub(super) fn compute(engine: &dyn Engine, database: Database) -> Result<Self, Fault> {
        let mut checksum = Self::new(database);
        for &space in database.spaces().iter().filter(|space| is_covered(**space)) {
            engine.scan(space, &[], keys::END, Order::Ascending, &mut |key, value| {
                let hash = hash_row(space, key, value);
                checksum.sum = checksum.sum.wrapping_add(hash);
                if checksum.has_all_hashes {
                    checksum.hashes.insert((space, key.to_vec()), hash);
                }
                Ok(Visit::On)
            })?;
        }
        Ok(checksum)
    }

    /// Accounts for a batch that is about to be written.
    pub(super) fn update(&mut self, engine: &dyn Engine, batch: &Batch) -> Result<(), Fault> {
        let operations = || batch.ops.iter().filter(|op| is_covered(op.space()));

        if !self.has_all_hashes {
            self.hashes.clear();
            operations().try_for_each(|op| self.read_hashes(engine, op))?;
        }
        operations().for_each(|op| self.apply(op));
        Ok(())
    }

    /// Reads the hashes of the stored rows that an operation replaces or deletes.
    fn read_hashes(&mut self, engine: &dyn Engine, op: &Op) -> Result<(), Fault> {
        let space = op.space();
        let mut remember = |key: &[u8], value: &[u8]| {
            self.hashes.insert((space, key.to_vec()), hash_row(space, key, value));
            Ok(Visit::On)
        };

        match op {
            Op::Put(_, key, _) | Op::Delete(_, key) => match engine.get(space, key)? {
                Some(value) => remember(key, &value).map(drop),
                None => Ok(()),
            },
            Op::DeleteRange(_, from, to) => {
                engine.scan(space, from, to, Order::Ascending, &mut remember)
            }
        }
    }

    fn apply(&mut self, op: &Op) {
        let removed = match op {
            Op::Put(space, key, value) => {
                let hash = hash_row(*space, key, value);
                self.sum = self.sum.wrapping_add(hash);
                self.hashes.insert((*space, key.clone()), hash).unwrap_or(0)
            }
            Op::Delete(space, key) => self.hashes.remove(&(*space, key.clone())).unwrap_or(0),
            Op::DeleteRange(space, from, to) => {
                let range = (*space, from.clone())..(*space, to.clone());
                let rows = self.hashes.extract_if(range, |_, _| true);
                rows.fold(0, |sum, (_, hash)| hash.wrapping_add(sum))
            }
        };
        self.sum = self.sum.wrapping_sub(removed);
    }
}

fn is_covered(space: Space) -> bool {
    !matches!(space, Space::Audit | Space::AuditIndex)
}

fn hash_row(space: Space, key: &[u8], value: &[u8]) -> u64 {
    let mut hash = Sha256::new();
    hash.update(space.name());
    hash.update((key.len() as u64).to_be_bytes());
    hash.update(key);
    hash.update(value);
    hash.finalize().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}
