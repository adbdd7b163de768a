//! The on-disk formats of a node: the Raft log, the state and the snapshots, stored in RocksDB or,
//! for tests, in memory.
//!
//! Start at `data_directory`, which has the layout, and `open`, which has the steps of crash
//! recovery. An entry then passes through `log`, which syncs it, `state`, which applies it, `views`,
//! which publishes the result, and `state::persist`, which writes that result. `snapshot` lets the
//! log be purged.
//!
//! `engine::rocks` detects damage, `state::rebuild` repairs it, and `salvage` reads a stopped
//! node's directory, damaged or not.
//!
//! `codec` and `keys` define the bytes, `engine` is the key-value store, and `worker` runs the
//! threads. `usage` is independent of the replicated state.

pub mod codec;
pub mod engine;
pub mod fault;
pub mod identity;
pub mod offline;
mod registry;
pub mod repair;
pub mod snapshot;
pub mod types;

mod audit;
mod chain;
mod confirmation;
mod content;
#[cfg(feature = "rocksdb")]
mod create;
#[cfg(feature = "rocksdb")]
mod data_directory;
mod disk;
mod disk_space;
mod failpoint;
mod handle;
mod health;
mod keys;
#[cfg(feature = "rocksdb")]
mod lock;
mod log;
mod memory_disk;
mod older_rows;
mod open;
mod planted_bugs;
mod progress;
mod redaction;
#[cfg(feature = "rocksdb")]
mod salvage;
mod state;
mod usage;
mod views;
mod worker;

#[cfg(test)]
mod sample;
#[cfg(test)]
mod tests;

pub use audit::{AuditPage, AuditReader};
pub use chain::ChainVerdict;
pub use codec::{decode_entry, decode_envelope, encode_entry, encode_envelope};
pub use confirmation::Confirmation;
pub use content::content_hash;
pub use disk::{create_directory, exists, read_if_exists, sync_directory, write_atomically};
pub use disk_space::{DiskSpace, Room, disk_free};
pub use engine::Order;
pub use fault::{Fault, FaultKind, REPLACE_OR_RECOVER};
pub use handle::Storage;
pub use health::Health;
pub use identity::{Identity, IdentityExpectation};
pub use keys::audit_index::AuditSubject;
pub use log::{LogReader, LogStore};
pub use memory_disk::MemoryDisk;
pub use open::Opened;
pub use planted_bugs::Planted;
pub use registry::DirectoryRegistry;
#[cfg(feature = "rocksdb")]
pub use salvage::{Replica, Salvage};
pub use snapshot::{Receiving, SnapshotFile};
pub use state::{SnapshotBuilder, StateMachine};
pub use types::*;
pub use usage::{
    Section, SectionChange, SectionRow, SectionWriter, UsageMark, UsageRead, UsageRow, UsageStore,
    UsageWindow,
};
pub use views::{Progress, VIEWS_KEPT_FOR, VIEWS_KEPT_MAX, View, Views};
pub use worker::Driver;
