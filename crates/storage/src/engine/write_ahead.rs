//! Parses RocksDB's write-ahead logs just enough to distinguish corruption from a write that a
//! power loss has torn.
//!
//! A log consists of blocks, and a block of records: `[checksum u32][length u16][kind u8][data]`. A
//! batch that does not fit into its block continues in the next. See RocksDB's `db/log_format.h`.

use std::io;
use std::path::{Path, PathBuf};

/// The size of a block.
const BLOCK: usize = 32 * 1024;
/// The size of a record's header.
const HEADER: usize = 7;
/// The kinds of record that begin a batch: `kFullType` and `kFirstType`.
const FIRST_KINDS: [u8; 2] = [1, 2];
/// The unit that a disk writes atomically.
const SECTOR: usize = 512;

/// The length of the record at an offset, including its header. `None` if it is not valid.
fn record_len(log: &[u8], at: usize) -> Option<usize> {
    let &[c0, c1, c2, c3, l0, l1, kind] = log.get(at..)?.first_chunk()?;
    let length = HEADER + usize::from(u16::from_le_bytes([l0, l1]));

    // The checksum covers the kind and the data. RocksDB masks it, as the data may hold checksums.
    let checksum = crc32c::crc32c(log.get(at + HEADER - 1..at + length)?)
        .rotate_right(15)
        .wrapping_add(0xa282_ead8);

    let fits_block = at % BLOCK + length <= BLOCK;
    let is_valid = kind != 0 && fits_block && checksum == u32::from_le_bytes([c0, c1, c2, c3]);
    is_valid.then_some(length)
}

/// The length of the log's prefix of valid records.
fn valid_len(log: &[u8]) -> usize {
    let mut at = 0;
    loop {
        let left = BLOCK - at % BLOCK;
        // The rest of the block is padding, because no header fits.
        if left < HEADER && at < log.len() {
            at += left;
        } else if let Some(length) = record_len(log, at) {
            at += length;
        } else {
            return at.min(log.len());
        }
    }
}

/// Whether a log ends with a torn batch: some of its sectors never reached the disk and read as
/// zeros, and no other batch follows.
fn is_torn(log: &[u8]) -> bool {
    let end = valid_len(log);
    let next_sector = end.next_multiple_of(SECTOR);
    let has_unwritten_sector = is_zeroed(log, end, next_sector)
        || (next_sector..log.len()).step_by(SECTOR).any(|at| is_zeroed(log, at, at + SECTOR));

    has_unwritten_sector && !(end + 1..log.len()).any(|at| begins_batch(log, at))
}

/// Whether a range is all zeros. One that is shorter than a header could be so by chance.
fn is_zeroed(log: &[u8], from: usize, to: usize) -> bool {
    to >= from + HEADER
        && log.get(from..to).is_some_and(|bytes| bytes.iter().all(|byte| *byte == 0))
}

fn begins_batch(log: &[u8], at: usize) -> bool {
    log.get(at + HEADER - 1).is_some_and(|kind| FIRST_KINDS.contains(kind))
        && record_len(log, at).is_some()
}

/// Whether the only damage to a directory's write-ahead logs is a torn last batch. The sync of that
/// batch never completed, so it was not acknowledged.
pub(super) fn is_only_torn(directory: &Path) -> io::Result<bool> {
    let mut logs: Vec<PathBuf> =
        std::fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    // The names are zero-padded numbers, so they sort by age.
    logs.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    logs.sort();

    let Some(last) = logs.pop() else { return Ok(false) };
    for earlier in logs {
        let log = std::fs::read(earlier)?;
        if valid_len(&log) < log.len() {
            return Ok(false);
        }
    }
    Ok(is_torn(&std::fs::read(last)?))
}
