//! Reads a path eight bytes at a time. Finds the characters that only the general rules can handle,
//! and splits the path into segments with their hashes.

/// Characters of a path that may change how servers read it.
#[derive(Clone, Copy, Debug)]
pub struct Signs {
    /// Not zero if there is a character that the general rules must handle.
    pub special: u64,
    /// Not zero if there is a dot or a colon.
    pub punctuation: u64,
}

/// A segment of a path.
#[derive(Clone, Copy, Debug, Default)]
pub struct Segment {
    /// Where it ends in the path.
    pub end: usize,
    /// Its first eight bytes, filled with zeros.
    pub first: u64,
    /// Its ninth to sixteenth byte, filled with zeros.
    pub second: u64,
    /// A hash of its text. Texts that differ only by case have the same hash.
    pub hash: u64,
}

const ONES: u64 = u64::MAX / 255;
const HIGHS: u64 = ONES << 7;
const SLASHES: u64 = ONES * b'/' as u64;
/// The bit by which letters of ASCII differ in case.
pub const CASE: u64 = ONES * 0x20;

/// Looks for special characters in the whole path.
#[inline(always)]
pub fn signs(path: &[u8]) -> Signs {
    let (eights, _rest) = path.as_chunks();
    let end = path.last_chunk().map_or_else(|| load(path, 0), |last| u64::from_le_bytes(*last));
    let (special, punctuation) = eights.iter().map(|eight| u64::from_le_bytes(*eight)).fold(
        (special_bytes(end), punctuation_bytes(end)),
        |(special, punctuation), word| {
            (special | special_bytes(word), punctuation | punctuation_bytes(word))
        },
    );
    Signs { special: special & HIGHS, punctuation: punctuation & HIGHS }
}

/// Reads the segment that starts at a place.
#[inline(always)]
pub fn next_segment(path: &[u8], start: usize) -> Segment {
    let (first, len) = until_slash(load(path, start));
    if len < 8 {
        return Segment { end: start + len, first, second: 0, hash: mix(len as u64, first | CASE) };
    }
    let (second, len) = until_slash(load(path, start + 8));
    let hash = mix(mix(8, first | CASE), second | CASE);
    let mut segment = Segment { end: start + 8 + len, first, second, hash };
    if len == 8 {
        finish_long(path, &mut segment);
    }
    segment
}

/// Reads the rest of a segment with sixteen bytes or more.
#[inline(never)]
fn finish_long(path: &[u8], segment: &mut Segment) {
    loop {
        let (text, len) = until_slash(load(path, segment.end));
        segment.hash = mix(segment.hash ^ len as u64, text | CASE);
        segment.end += len;
        if len < 8 {
            return;
        }
    }
}

/// Sets the highest bit of each byte that needs the general rules: `%`, `?`, `#`, `;`, a backslash,
/// a blank, a control character, or a byte beyond ASCII. Some other rare characters are included,
/// since one comparison finds several: `{`, and all from `!` to `'`.
#[inline(always)]
fn special_bytes(word: u64) -> u64 {
    // Adding one sets the highest bit of no ASCII byte but 0x7f.
    let parameters = (word | (ONES * 0x44)).wrapping_add(ONES);
    let backslashes = (word ^ (ONES * 0x23)).wrapping_add(ONES);
    // A byte that borrows from the next one is itself special, so the result is right in any case.
    let low = word.wrapping_sub(ONES * b'(' as u64);
    parameters | backslashes | low | word
}

/// Sets the highest bit of a byte that is a dot or a colon. `*` and `>` come along.
#[inline(always)]
fn punctuation_bytes(word: u64) -> u64 {
    ((word | (ONES * 0x14)) ^ (ONES * 0x41)).wrapping_add(ONES)
}

/// The bytes of a word before its first slash, and how many they are.
#[inline(always)]
fn until_slash(word: u64) -> (u64, usize) {
    let differing = word ^ SLASHES;
    // The lowest hit is exact. Higher ones may be false, because borrows carry over.
    let hits = differing.wrapping_sub(ONES) & !differing & HIGHS;
    if hits == 0 {
        return (word, 8);
    }
    // The mask reaches up to the top bit of the slash's byte. The shift removes that byte.
    let below = hits ^ hits.wrapping_sub(1);
    (word & (below >> 8), (hits.trailing_zeros() / 8) as usize)
}

/// Whether a segment of a path ends in a dot.
#[inline(never)]
pub fn has_dot_at_end(path: &[u8]) -> bool {
    path.ends_with(b".") || path.windows(2).any(|pair| pair == b"./")
}

/// Returns the segment for a literal.
pub fn of_literal(literal: &[u8]) -> Segment {
    next_segment(literal, 0)
}

/// Returns eight bytes from an index on. Bytes beyond the path's end are slashes.
#[inline(always)]
fn load(path: &[u8], at: usize) -> u64 {
    if let Some(eight) = path.get(at..).and_then(|rest| rest.first_chunk()) {
        return u64::from_le_bytes(*eight);
    }
    let have = path.len().saturating_sub(at);
    if have == 0 {
        return SLASHES;
    }
    let fill = SLASHES << (8 * have);
    match path.last_chunk() {
        // Takes the last eight bytes of the path, and shifts out those before the index.
        Some(eight) => (u64::from_le_bytes(*eight) >> (8 * (8 - have))) | fill,
        None => {
            let bytes = path.get(at..).unwrap_or_default();
            bytes.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)) | fill
        }
    }
}

/// Folds a word into a hash. Literals come from the org's own catalogue, so no seed is needed.
#[inline(always)]
fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word ^ 0x9e37_79b9_7f4a_7c15) * 0xd6e8_feb8_6659_fd93;
    (product as u64) ^ ((product >> 64) as u64)
}
