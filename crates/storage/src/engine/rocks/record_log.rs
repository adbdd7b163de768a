//! Parses the format of RocksDB's write-ahead logs (WALs) and manifests. RocksDB's own reader skips
//! some invalid records without an error and loops forever on others, so it must never see one.
//!
//! A file consists of blocks, and a block of fragments: `[checksum u32][length u16][kind u8][data]`.
//! A record that does not fit into its block continues in the next. See RocksDB's `db/log_format.h`.

/// The size of a block.
const BLOCK: usize = 32 * 1024;
/// The size of a fragment's header.
const HEADER: usize = 7;

// The kinds of fragment.
const FULL: u8 = 1;
const FIRST: u8 = 2;
const MIDDLE: u8 = 3;
const LAST: u8 = 4;

/// How much of a record's data is kept: a batch's header, and its first operation's.
const PREFIX_BYTES: usize = 22;
/// The start of the operation that holds eight bytes of log data: `kTypeLogData`, and the length.
const LOG_DATA: [u8; 2] = [3, 8];

/// A complete record with valid checksums.
pub(crate) struct Record {
    /// The offset after its last fragment.
    pub end: usize,
    prefix: Vec<u8>,
}

/// The header of a batch, which is what each record of a WAL holds.
pub(super) struct BatchHeader {
    /// The sequence number of its first operation.
    pub sequence: u64,
    /// The number of its operations.
    pub count: u32,
    /// The last sequence number that was synced when the batch was written. Releases up to
    /// 6c001bde do not record it.
    pub synced: Option<u64>,
}

impl Record {
    /// Reads the record as a batch. `None` if it has no operations.
    pub(super) fn batch(&self) -> Option<BatchHeader> {
        let (sequence, rest) = self.prefix.split_first_chunk()?;
        let (count, operations) = rest.split_first_chunk()?;
        let synced = operations.strip_prefix(&LOG_DATA).and_then(|data| data.try_into().ok());

        let header = BatchHeader {
            sequence: u64::from_le_bytes(*sequence),
            count: u32::from_le_bytes(*count),
            synced: synced.map(u64::from_be_bytes),
        };
        (header.count > 0).then_some(header)
    }
}

/// The records of a file, up to the first invalid one.
pub(crate) fn valid_prefix(file: &[u8]) -> Vec<Record> {
    std::iter::successors(read_record(file, 0), |record| read_record(file, record.end)).collect()
}

/// Every valid record from an offset on, whatever lies between them.
pub(super) fn search(file: &[u8], mut offset: usize) -> Vec<Record> {
    let mut records = Vec::new();
    while offset < file.len() {
        let record = read_record(file, offset);
        offset = record.as_ref().map_or(offset + 1, |record| record.end);
        records.extend(record);
    }
    records
}

/// Whether the header at an offset reads as zeros, as bytes that were never written do.
pub(super) fn is_unwritten(file: &[u8], offset: usize) -> bool {
    file.iter().skip(offset).take(HEADER).all(|byte| *byte == 0)
}

fn read_record(file: &[u8], mut offset: usize) -> Option<Record> {
    let mut prefix = Vec::new();
    let mut kinds = [FULL, FIRST];
    loop {
        // The rest of a block is padding if no header fits into it.
        let room = BLOCK - offset % BLOCK;
        if room < HEADER {
            offset += room;
        }

        let (kind, data) = read_fragment(file, offset, kinds)?;
        prefix.extend(data.iter().take(PREFIX_BYTES - prefix.len()));
        offset += HEADER + data.len();

        if kind == FULL || kind == LAST {
            return Some(Record { end: offset, prefix });
        }
        kinds = [MIDDLE, LAST];
    }
}

/// The kind and the data of the fragment at an offset, if it is valid and of an expected kind.
fn read_fragment(file: &[u8], offset: usize, kinds: [u8; 2]) -> Option<(u8, &[u8])> {
    let &[c0, c1, c2, c3, l0, l1, kind] = file.get(offset..)?.first_chunk()?;
    let length = HEADER + usize::from(u16::from_le_bytes([l0, l1]));
    if !kinds.contains(&kind) || offset % BLOCK + length > BLOCK {
        return None;
    }

    // RocksDB masks the checksum, because the data may itself hold checksums.
    let data = file.get(offset + HEADER..offset + length)?;
    let checksum = crc32c::crc32c_append(crc32c::crc32c(&[kind]), data);
    let masked = checksum.rotate_right(15).wrapping_add(0xa282_ead8);
    (masked == u32::from_le_bytes([c0, c1, c2, c3])).then_some((kind, data))
}
