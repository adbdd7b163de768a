//! The snapshot file format: `magic[8] [format u8] [version u16]`, followed by blocks of
//! `[kind u8][length u32][crc32c u32][payload]`.
//!
//! ```text
//! head        watermark, content hash, numbers of records        ┐
//! objects*    records in key order, 1 MiB a block                │ under the digest
//! requests*   records in key order                               ┘
//! digest      SHA-256 over every byte before this block
//! audit head  first revision kept, head of the chain before it   ┐ outside the digest,
//! audit*      rows in order                                      ┘ verified by the chain
//! end         number of audit rows; then the file ends
//! ```
//!
//! A record is `[length u16][key][length u32][value]`, with the key and value encoded as in `keys`.
//! A record that does not fit into its block continues in the next one of the same kind. Version 1
//! never split records, and is read by the same rules.

use std::io::{BufReader, Read, Write};
use std::sync::Arc;

use bailiwick_model::ids::Revision;
use bailiwick_model::state::State;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};

use crate::chain::{ChainVerdict, Verifier};
use crate::codec::strict;
use crate::content::content_hash;
use crate::engine::Space;
use crate::fault::{Fault, FaultKind};
use crate::keys;
use crate::keys::watermark::{self, Watermark};
use crate::state::load::with_mark;
use crate::state::stored;

const MAGIC: &[u8; 8] = b"BAILSNAP";
const FORMAT: u8 = 1;
const VERSION: u16 = 2;

/// The size of a full block.
const BLOCK_BYTES: usize = 1 << 20;
/// The largest block that is accepted. Blocks of version 1 held whole records, so they can exceed
/// `BLOCK_BYTES`.
const BLOCK_BYTES_MAX: u32 = 64 << 20;

const HEAD: u8 = 1;
const OBJECTS: u8 = 2;
const REQUESTS: u8 = 3;
const DIGEST: u8 = 4;
const AUDIT_HEAD: u8 = 5;
const AUDIT: u8 = 6;
const END: u8 = 7;

#[derive(Serialize, Deserialize)]
struct HeadRecord {
    watermark: ByteBuf,
    content: ByteBuf,
    objects: u64,
    requests: u64,
}

#[derive(Serialize, Deserialize)]
struct AuditHeadRecord {
    floor: Revision,
    head: ByteBuf,
}

#[derive(Serialize, Deserialize)]
struct EndRecord {
    audit_rows: u64,
}

/// The watermark and digest of a verified file.
pub(crate) struct Summary {
    pub(crate) mark: Watermark,
    pub(crate) digest: [u8; 32],
}

/// The contents of a verified file.
pub(crate) struct Contents {
    pub(crate) state: State,
    pub(crate) summary: Summary,
    pub(crate) audit: ChainVerdict,
}

/// Receives the key and value of each audit row, as stored.
pub(crate) type OnRow<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Result<(), Fault>;

/// Writes a file, block by block.
pub(crate) struct Writer<W: Write> {
    out: W,
    place: String,
    hash: Sha256,
    kind: u8,
    block: Vec<u8>,
}

impl<W: Write> Writer<W> {
    /// Starts a file with a state that was just loaded from verified rows, and its digest. Returns
    /// the writer and that digest.
    pub(crate) fn write_state(
        place: &str,
        out: W,
        state: &State,
        mark: &Watermark,
    ) -> Result<(Self, [u8; 32]), Fault> {
        Self::write_rows(place, out, state, mark, |on_row| {
            for object in state.objects() {
                let key = keys::object::key(&object.id());
                on_row(Space::Objects, &key, &keys::object::value(&object))?;
            }
            for (id, recorded) in &state.requests {
                on_row(Space::Requests, &keys::request::key(*id), &keys::request::value(recorded))?;
            }
            Ok(())
        })
    }

    /// Like [`Self::write_state`], but `scan` supplies the state's objects and then its outcomes.
    pub(crate) fn write_rows(
        place: &str,
        out: W,
        state: &State,
        mark: &Watermark,
        scan: impl FnOnce(stored::OnRow<'_>) -> Result<(), Fault>,
    ) -> Result<(Self, [u8; 32]), Fault> {
        let mut writer = Self {
            out,
            place: place.to_owned(),
            hash: Sha256::new(),
            kind: HEAD,
            block: Vec::with_capacity(BLOCK_BYTES),
        };

        // The head takes long to compute, and the database cannot be written until its scan has
        // begun. The head therefore waits for the first row.
        scan(&mut |space, key, value| {
            writer.write_head_once(state, mark)?;
            writer.write_record(
                if space == Space::Objects { OBJECTS } else { REQUESTS },
                key,
                value,
            )
        })?;
        writer.write_head_once(state, mark)?;
        writer.end_block()?;

        let digest: [u8; 32] = writer.hash.clone().finalize().into();
        writer.write_block(DIGEST, &digest)?;
        Ok((writer, digest))
    }

    fn write_head_once(&mut self, state: &State, mark: &Watermark) -> Result<(), Fault> {
        if self.kind != HEAD {
            return Ok(());
        }
        let [v0, v1] = VERSION.to_be_bytes();
        self.write_raw(&[MAGIC.as_slice(), &[FORMAT, v0, v1]].concat())?;

        let head = HeadRecord {
            watermark: watermark::value(mark).into(),
            content: content_hash(state).to_vec().into(),
            objects: state.objects().count() as u64,
            requests: state.requests.len() as u64,
        };
        self.write_block(HEAD, &strict::to_named(&head))
    }

    /// Begins the audit rows, given their first revision and the chain's head before it.
    pub(crate) fn begin_audit(&mut self, floor: Revision, head: [u8; 32]) -> Result<(), Fault> {
        self.write_block(
            AUDIT_HEAD,
            &strict::to_named(&AuditHeadRecord { floor, head: head.to_vec().into() }),
        )
    }

    /// Adds an audit row in its stored encoding.
    pub(crate) fn write_row(&mut self, revision: Revision, value: &[u8]) -> Result<(), Fault> {
        self.write_record(AUDIT, &keys::audit::key(revision), value)
    }

    /// Writes the last block, and flushes the output without syncing it.
    pub(crate) fn finish(mut self, audit_rows: u64) -> Result<W, Fault> {
        self.end_block()?;
        self.write_block(END, &strict::to_named(&EndRecord { audit_rows }))?;
        self.out.flush().map_err(|e| Fault::io(&self.place, &e))?;
        Ok(self.out)
    }

    fn write_record(&mut self, kind: u8, key: &[u8], value: &[u8]) -> Result<(), Fault> {
        if self.kind != kind {
            self.end_block()?;
            self.kind = kind;
        }

        let lengths = u16::try_from(key.len()).ok().zip(u32::try_from(value.len()).ok());
        let Some((key_len, value_len)) = lengths else {
            return Err(Fault::new(
                FaultKind::Misuse,
                &self.place,
                "a record is too large for a snapshot",
            ));
        };

        for part in [key_len.to_be_bytes().as_slice(), key, &value_len.to_be_bytes(), value] {
            self.append(part)?;
        }
        Ok(())
    }

    /// Appends bytes to the current block, and writes each block that they fill.
    fn append(&mut self, mut bytes: &[u8]) -> Result<(), Fault> {
        while let Some((fits, rest)) =
            bytes.split_at_checked(BLOCK_BYTES.saturating_sub(self.block.len()))
        {
            self.block.extend_from_slice(fits);
            self.end_block()?;
            bytes = rest;
        }
        self.block.extend_from_slice(bytes);
        Ok(())
    }

    fn end_block(&mut self) -> Result<(), Fault> {
        if self.block.is_empty() {
            return Ok(());
        }
        let payload = std::mem::take(&mut self.block);
        self.write_block(self.kind, &payload)?;
        self.block = payload;
        self.block.clear();
        Ok(())
    }

    fn write_block(&mut self, kind: u8, payload: &[u8]) -> Result<(), Fault> {
        let length = u32::try_from(payload.len()).unwrap_or(u32::MAX);
        let mut head = vec![kind];
        head.extend_from_slice(&length.to_be_bytes());
        head.extend_from_slice(&checksum(kind, length, payload).to_be_bytes());
        self.write_raw(&head)?;
        self.write_raw(payload)
    }

    fn write_raw(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.hash.update(bytes);
        self.out.write_all(bytes).map_err(|e| Fault::io(&self.place, &e))
    }
}

fn checksum(kind: u8, length: u32, payload: &[u8]) -> u32 {
    let [l0, l1, l2, l3] = length.to_be_bytes();
    crc32c::crc32c_append(crc32c::crc32c(&[kind, l0, l1, l2, l3]), payload)
}

/// Verifies the blocks, the digest and the hash chain, without building the state.
pub(crate) fn verify(place: &str, source: impl Read) -> Result<Summary, Fault> {
    scan(place, source, &mut |_, _, _| Ok(())).map(|(summary, ..)| summary)
}

/// Whether a file contradicts a history that has the hash `head` at `revision`. One whose audit log
/// begins later does not.
pub(crate) fn contradicts(
    place: &str,
    source: impl Read,
    (revision, head): (Revision, [u8; 32]),
) -> Result<bool, Fault> {
    let mut differs = false;
    let (summary, ..) = scan(place, source, &mut |kind, key, value| {
        if kind == AUDIT && key == keys::audit::key(revision) {
            differs = keys::audit::head(value)? != head;
        }
        Ok(())
    })?;
    Ok(differs || summary.mark.revision < revision)
}

/// Verifies the blocks and the digest, but not the hash chain, which takes by far the longest. The
/// summary lacks the audit floor.
pub(crate) fn verify_blocks(place: &str, source: impl Read) -> Result<Summary, Fault> {
    let mut blocks = Blocks::open(place, source)?;
    let (summary, _) = scan_state(&mut blocks, &mut |_, _, _| Ok(()))?;

    while blocks.next()?.kind != END {}
    blocks.expect_eof()?;
    Ok(summary)
}

/// Reads the state, and verifies everything: blocks, digest, records, hash chain, record counts and
/// content hash.
pub(crate) fn read(place: &str, source: impl Read, on_row: OnRow<'_>) -> Result<Contents, Fault> {
    let mut state = State::default();
    let mut objects = 0u64;
    let mut requests = 0u64;
    let (summary, head, audit) = scan(place, source, &mut |kind, key, value| {
        match kind {
            OBJECTS => {
                state.put(&keys::object::decode(key, value)?);
                objects += 1;
            }
            REQUESTS => {
                let (id, recorded) = keys::request::decode(key, value)?;
                state.remember(id, Arc::new(recorded));
                requests += 1;
            }
            _row => on_row(key, value)?,
        }
        Ok(())
    })?;

    if objects != head.objects || requests != head.requests {
        let cause = format!(
            "record count mismatch (found {objects} objects and {requests} requests, expected {} \
             and {})",
            head.objects, head.requests
        );
        return Err(Fault::corrupt(place, cause));
    }

    let state = with_mark(state, &summary.mark);
    if content_hash(&state).as_slice() != head.content.as_slice() {
        return Err(Fault::corrupt(place, "content hash mismatch"));
    }
    Ok(Contents { state, summary, audit })
}

/// Receives the block kind, key and value of each record.
type OnRecord<'a> = &'a mut dyn FnMut(u8, &[u8], &[u8]) -> Result<(), Fault>;

/// Reads a whole file, and verifies its digest and its audit chain. Each record reaches `on_record`
/// before that verification is complete.
fn scan(
    place: &str,
    source: impl Read,
    on_record: OnRecord<'_>,
) -> Result<(Summary, HeadRecord, ChainVerdict), Fault> {
    let mut blocks = Blocks::open(place, source)?;
    let (mut summary, head) = scan_state(&mut blocks, on_record)?;

    let (floor, floor_head) = read_audit_head(&mut blocks)?;
    summary.mark.audit_floor = (floor, floor_head);

    // The chain must end in the head that the watermark records, which the digest covers.
    let mut verifier = Verifier::new(floor, floor_head);
    scan_audit(&mut blocks, &mut verifier, on_record)?;
    let audit = verifier
        .finish(&summary.mark.history)
        .map_err(|fault| Fault::corrupt(place, fault.cause))?;

    blocks.expect_eof()?;
    Ok((summary, head, audit))
}

/// Reads the blocks from the header up to the digest, and verifies the digest.
fn scan_state(
    blocks: &mut Blocks<'_, impl Read>,
    on_record: OnRecord<'_>,
) -> Result<(Summary, HeadRecord), Fault> {
    let place = blocks.place;
    let Block { kind, payload, .. } = blocks.next()?;
    if kind != HEAD {
        return Err(Fault::corrupt(place, "the snapshot header is missing"));
    }
    let head: HeadRecord = strict::from_slice(place, &payload)?;
    let mark = watermark::decode(&head.watermark)?;

    let mut last_kind = HEAD;
    let mut records = Records { place, kind: HEAD, bytes: Vec::new() };
    let digest = loop {
        let Block { kind, payload, digest_before } = blocks.next()?;
        match kind {
            OBJECTS | REQUESTS if kind >= last_kind => records.feed(kind, &payload, on_record)?,
            DIGEST if payload.as_slice() == digest_before.as_slice() => break digest_before,
            DIGEST => return Err(Fault::corrupt(place, "digest mismatch")),
            _other => return Err(Fault::corrupt(place, "a block is out of order")),
        }
        last_kind = kind;
    };

    records.ensure_complete()?;
    Ok((Summary { mark, digest }, head))
}

/// Reads the first revision of the audit rows, and the chain's head before it.
fn read_audit_head(blocks: &mut Blocks<'_, impl Read>) -> Result<(Revision, [u8; 32]), Fault> {
    let place = blocks.place;
    let Block { kind, payload, .. } = blocks.next()?;
    if kind != AUDIT_HEAD {
        return Err(Fault::corrupt(place, "the audit log header is missing"));
    }

    let record: AuditHeadRecord = strict::from_slice(place, &payload)?;
    let Ok(head) = <[u8; 32]>::try_from(record.head.as_slice()) else {
        return Err(Fault::corrupt(place, "the initial hash of the audit log is truncated"));
    };
    Ok((record.floor, head))
}

/// Reads the audit rows and the end block, and verifies each link of the chain.
fn scan_audit(
    blocks: &mut Blocks<'_, impl Read>,
    verifier: &mut Verifier,
    on_record: OnRecord<'_>,
) -> Result<(), Fault> {
    let place = blocks.place;
    let mut records = Records { place, kind: AUDIT_HEAD, bytes: Vec::new() };
    let mut rows = 0u64;
    let end = loop {
        let Block { kind, payload, .. } = blocks.next()?;
        match kind {
            AUDIT => records.feed(kind, &payload, &mut |kind, key, value| {
                verifier.link(key, value)?;
                rows += 1;
                on_record(kind, key, value)
            })?,
            END => break strict::from_slice::<EndRecord>(place, &payload)?,
            _other => return Err(Fault::corrupt(place, "a block is out of order")),
        }
    };

    if end.audit_rows != rows {
        return Err(Fault::corrupt(place, "audit log entries are missing"));
    }
    records.ensure_complete()
}

/// A block whose checksum is verified.
struct Block {
    kind: u8,
    payload: Vec<u8>,
    /// For the digest block, the computed digest of all bytes before it. Otherwise zeros.
    digest_before: [u8; 32],
}

/// Reads a file block by block.
struct Blocks<'a, R: Read> {
    place: &'a str,
    source: BufReader<R>,
    /// The running hash, until the digest block is reached.
    hash: Option<Sha256>,
}

impl<'a, R: Read> Blocks<'a, R> {
    /// Reads and checks the magic number and the version.
    fn open(place: &'a str, source: R) -> Result<Self, Fault> {
        let mut blocks = Self {
            place,
            source: BufReader::with_capacity(BLOCK_BYTES, source),
            hash: Some(Sha256::new()),
        };
        let preamble: [u8; 11] = blocks.read_array()?;
        blocks.update_hash(&preamble);

        let Some((magic, [format, v0, v1])) = preamble.split_first_chunk::<8>() else {
            return Err(Fault::corrupt(place, "the file is truncated"));
        };
        if magic != MAGIC {
            return Err(Fault::corrupt(place, "not a snapshot file"));
        }

        let version = u16::from_be_bytes([*v0, *v1]);
        if *format != FORMAT || !(1..=VERSION).contains(&version) {
            let cause = format!(
                "unsupported format {format}, version {version} (supported: format {FORMAT}, up \
                 to version {VERSION})"
            );
            return Err(Fault::new(FaultKind::Newer, place, cause));
        }
        Ok(blocks)
    }

    fn next(&mut self) -> Result<Block, Fault> {
        let head: [u8; 9] = self.read_array()?;
        let [kind, l0, l1, l2, l3, c0, c1, c2, c3] = head;
        let length = u32::from_be_bytes([l0, l1, l2, l3]);
        let payload = self.read_payload(length)?;

        if checksum(kind, length, &payload) != u32::from_be_bytes([c0, c1, c2, c3]) {
            return Err(Fault::corrupt(self.place, "block checksum mismatch"));
        }

        let digest_before: [u8; 32] =
            self.hash.take_if(|_| kind == DIGEST).map_or([0; 32], |hash| hash.finalize().into());
        self.update_hash(&head);
        self.update_hash(&payload);
        Ok(Block { kind, payload, digest_before })
    }

    /// Reads a payload. Its length is not verified yet, so no memory is allocated in advance.
    fn read_payload(&mut self, length: u32) -> Result<Vec<u8>, Fault> {
        if length > BLOCK_BYTES_MAX {
            return Err(Fault::corrupt(
                self.place,
                format_args!("block too large ({length} bytes)"),
            ));
        }

        let mut payload = Vec::new();
        let source = &mut self.source;
        source
            .take(u64::from(length))
            .read_to_end(&mut payload)
            .map_err(|e| Fault::io(self.place, &e))?;
        if payload.len() != length as usize {
            return Err(Fault::corrupt(
                self.place,
                "the file is truncated in the middle of a block",
            ));
        }
        Ok(payload)
    }

    fn update_hash(&mut self, bytes: &[u8]) {
        if let Some(hash) = &mut self.hash {
            hash.update(bytes);
        }
    }

    fn expect_eof(&mut self) -> Result<(), Fault> {
        let mut more = [0u8; 1];
        match self.source.read(&mut more) {
            Ok(0) => Ok(()),
            Ok(_) => {
                Err(Fault::corrupt(self.place, "unexpected data after the end of the snapshot"))
            }
            Err(e) => Err(Fault::io(self.place, &e)),
        }
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        let mut bytes = [0; N];
        self.source.read_exact(&mut bytes).map_err(|e| match e.kind() {
            std::io::ErrorKind::UnexpectedEof => {
                Fault::corrupt(self.place, "the file is truncated")
            }
            _other => Fault::io(self.place, &e),
        })?;
        Ok(bytes)
    }
}

/// Reassembles the records that span consecutive blocks of one kind.
struct Records<'a> {
    place: &'a str,
    kind: u8,
    /// The start of a record that continues in the next block.
    bytes: Vec<u8>,
}

impl Records<'_> {
    /// Adds a block's payload, and passes each complete record to `on_record`.
    fn feed(&mut self, kind: u8, payload: &[u8], on_record: OnRecord<'_>) -> Result<(), Fault> {
        if kind != self.kind {
            self.ensure_complete()?;
            self.kind = kind;
        }

        self.bytes.extend_from_slice(payload);
        let mut rest = self.bytes.as_slice();
        while let Some((key, value, after)) = split_record(rest) {
            on_record(kind, key, value).map_err(|fault| Fault {
                place: format!("{} {}", self.place, fault.place),
                ..fault
            })?;
            rest = after;
        }

        let consumed = self.bytes.len() - rest.len();
        self.bytes.drain(..consumed);
        Ok(())
    }

    /// Checks that the last block of this kind did not end inside a record.
    fn ensure_complete(&self) -> Result<(), Fault> {
        if self.bytes.is_empty() {
            Ok(())
        } else {
            Err(Fault::corrupt(self.place, "a record is truncated"))
        }
    }
}

/// Splits off the first record, if it is complete. Returns its key, its value and the rest.
fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<2>()?;
    let (key, rest) = rest.split_at_checked(usize::from(u16::from_be_bytes(*length)))?;
    let (length, rest) = rest.split_first_chunk::<4>()?;
    let (value, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    Some((key, value, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use bailiwick_model::outcome::AuditRow;
    use proptest::prelude::*;

    fn written() -> (Vec<u8>, State) {
        let mut state = State::default();
        for object in sample::objects() {
            state.put(&object);
        }
        for (n, recorded) in sample::recorded(2).into_iter().enumerate() {
            state
                .requests
                .insert(bailiwick_model::ids::RequestId(n as u128 + 1), Arc::new(recorded));
        }
        let rows: Vec<_> = (1..=3)
            .map(|n| {
                let chained = keys::audit::chain(&state.history, sample::audit_row(n));
                state.history = chained.head;
                state.audit_rows += 1;
                state.revision = Revision(n);
                chained
            })
            .collect();
        let membership = sample::stored_membership(2);
        let mark =
            crate::state::persist::watermark_of(&state, Some(sample::log_id(3, 1, 9)), &membership);
        let (mut writer, _) = Writer::write_state("here", Vec::new(), &state, &mark).unwrap();
        writer.begin_audit(Revision(0), [0; 32]).unwrap();
        for row in &rows {
            writer.write_row(row.row.revision, &row.value).unwrap();
        }
        (writer.finish(3).unwrap(), state)
    }

    #[test]
    fn what_was_written_is_read_and_nothing_else_is() {
        let (bytes, state) = written();
        let mut rows = 0;
        let contents = read("here", bytes.as_slice(), &mut |_, _| {
            rows += 1;
            Ok(())
        })
        .unwrap();
        assert_eq!(rows, 3);
        assert!(contents.state.objects().eq(state.objects()));
        assert_eq!(contents.state.requests, state.requests);
        assert_eq!(contents.state.history, state.history);
        assert_eq!(contents.summary.mark.applied, Some(sample::log_id(3, 1, 9)));
        assert_eq!(written().0, bytes, "two of one state are equal, byte by byte");
    }

    #[test]
    fn every_flipped_byte_and_every_cut_is_refused() {
        let (bytes, _) = written();
        for at in 0..bytes.len() {
            let mut rotten = bytes.clone();
            rotten[at] ^= 0x10;
            assert!(read("here", rotten.as_slice(), &mut |_, _| Ok(())).is_err(), "byte {at}");
            assert!(verify("here", rotten.as_slice()).is_err(), "byte {at}");
            assert!(verify("here", &bytes[..at]).is_err(), "cut at {at}");
        }
        assert!(verify("here", [bytes.as_slice(), b"x"].concat().as_slice()).is_err());
    }

    /// Removing a permission set from all of its holders is one row, with each holder before and
    /// after.
    #[test]
    fn a_row_of_any_size_is_written_and_read() {
        let mut state = State::default();
        let reason = "x".repeat(40 << 20);
        let large = keys::audit::chain(
            &[0; 32],
            AuditRow { reason: Some(reason.as_str().into()), ..sample::audit_row(1) },
        );
        let last = keys::audit::chain(&large.head, sample::audit_row(2));
        (state.history, state.audit_rows, state.revision) = (last.head, 2, Revision(2));
        let mark = crate::state::persist::watermark_of(&state, None, &sample::stored_membership(2));
        let (mut writer, _) = Writer::write_state("here", Vec::new(), &state, &mark).unwrap();
        writer.begin_audit(Revision(0), [0; 32]).unwrap();
        for row in [&large, &last] {
            writer.write_row(row.row.revision, &row.value).unwrap();
        }
        let bytes = writer.finish(2).unwrap();
        let mut rows = Vec::new();
        read("here", bytes.as_slice(), &mut |_, value| {
            rows.push(value.to_vec());
            Ok(())
        })
        .unwrap();
        assert!(rows == [large.value, last.value]);
        assert!(verify("here", &bytes[..bytes.len() / 2]).is_err());
    }

    proptest! {
        #[test]
        fn anything_at_all_is_answered_without_a_panic(bytes: Vec<u8>) {
            let with_opening = [MAGIC.as_slice(), &[FORMAT, 0, 2], &bytes].concat();
            prop_assert!(verify("here", with_opening.as_slice()).is_err());
        }
    }
}
