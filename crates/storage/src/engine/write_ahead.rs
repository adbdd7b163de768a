//! RocksDB's write-ahead logs, read as far as it takes to tell damage from a write that a loss of
//! power has torn.
//!
//! They consist of blocks, and these of records: the checksum (4 bytes), the length (2) and the
//! kind (1) of what follows. A batch that doesn't fit into its block is continued in the next.
//! Source: RocksDB's `db/log_format.h`.

use std::io;
use std::path::{Path, PathBuf};

/// Bytes of a block.
const BLOCK: usize = 32 * 1024;
/// Bytes of a record before what is in it.
const HEADER: usize = 7;
/// Kinds of records that begin a batch.
const BEGINS: [u8; 2] = [1, 2];
/// Bytes that reach a disk all or not at all.
const SECTOR: usize = 512;

/// The length of the record at a place, with its header; none if there is no whole one.
fn record(log: &[u8], at: usize) -> Option<usize> {
    let &[c0, c1, c2, c3, l0, l1, kind] = log.get(at..)?.first_chunk()?;
    let length = HEADER + usize::from(u16::from_le_bytes([l0, l1]));
    // RocksDB masks checksums, since they may be of data with checksums.
    let sum = crc32c::crc32c(log.get(at + HEADER - 1..at + length)?)
        .rotate_right(15)
        .wrapping_add(0xa282_ead8);
    (kind != 0 && at % BLOCK + length <= BLOCK && sum == u32::from_le_bytes([c0, c1, c2, c3]))
        .then_some(length)
}

/// Where the whole records end, from the first on.
fn whole(log: &[u8]) -> usize {
    let mut at = 0;
    loop {
        let left = BLOCK - at % BLOCK;
        // No header fits there.
        if left < HEADER && at < log.len() {
            at += left;
        } else if let Some(length) = record(log, at) {
            at += length;
        } else {
            return at.min(log.len());
        }
    }
}

/// Whether a log ends with a torn batch: some of its sectors never reached the disk and read as
/// zeros, and no other batch follows.
fn is_torn(log: &[u8]) -> bool {
    let end = whole(log);
    let is_blank = |from: usize, to: usize| {
        to >= from + HEADER
            && log.get(from..to).is_some_and(|bytes| bytes.iter().all(|byte| *byte == 0))
    };
    let first = end.next_multiple_of(SECTOR);
    let is_missing = is_blank(end, first)
        || (first..log.len()).step_by(SECTOR).any(|at| is_blank(at, at + SECTOR));
    let begins = |at: usize| {
        log.get(at + HEADER - 1).is_some_and(|kind| BEGINS.contains(kind))
            && record(log, at).is_some()
    };
    is_missing && !(end + 1..log.len()).any(begins)
}

/// Whether nothing is wrong with the write-ahead logs in a directory, but for the last batch, which is
/// torn. No write that waits for the disk was confirmed then.
pub(super) fn is_only_torn(directory: &Path) -> io::Result<bool> {
    let mut logs: Vec<PathBuf> =
        std::fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    // Their names are numbers of the same length; RocksDB's own log is `LOG`.
    logs.retain(|path| path.extension().is_some_and(|end| end == "log"));
    logs.sort();
    let Some(last) = logs.pop() else { return Ok(false) };
    for earlier in logs {
        let log = std::fs::read(earlier)?;
        if whole(&log) < log.len() {
            return Ok(false);
        }
    }
    Ok(is_torn(&std::fs::read(last)?))
}
