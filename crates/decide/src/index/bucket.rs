//! A leaf: the packed bytes of one bucket, with about sixteen stores and their tills. It is one
//! allocation, so that a check touches few cache lines.
//!
//! ```text
//! leaf    count:u16  tag:u8 × count  bound:u16 × (count + 1)  entry × count
//! entry   flags:u8  org:varint  code length:u8  code  slot of the group plus one, 0 inherits:varint  tills
//! tills   (length and active bit:u8  code) × n; or the number of their table:u32
//! site    length:u8  0xff  zone, concept, name and locale, each plus one:varint  slot of the trial, if any:varint
//!         (at the entry's end; absent where all are none)
//! ```
//!
//! A site is encoded like a till whose code isn't text, so that the search for a till needn't treat
//! it specially.
//!
//! Bounds are counted from the first entry. A leaf with more than 64 KiB of entries, which only a
//! flood of hash collisions can cause, is wide: the top bit of its count is set, and its bounds are
//! `u32`. Tags only speed up the search: the full key is always compared.

use std::sync::Arc;

/// The bytes of a leaf.
pub type PackedBucket = Arc<[u8]>;

const WIDE: u16 = 1 << 15;
const HEAD: usize = 2;

const KNOWN: u8 = 1;
const OPEN: u8 = 2;
const HAS_TILL_TABLE: u8 = 4;
const OBSERVES: u8 = 8;
const HAS_TRIAL: u8 = 16;
const TILL_ACTIVE: u8 = 1 << 7;

/// Marks a site. No text contains this byte, so it can't begin a till's code.
const NO_TEXT: u8 = 0xff;

/// Bytes before the numbers of a site: its length, and `NO_TEXT`.
const HEAD_OF_SITE: usize = 2;

/// A till's code has at most 50 characters, so its length fits beside the active bit.
const TILL_LEN: u8 = TILL_ACTIVE - 1;

/// The entry of a store in a leaf.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    flags: u8,
    group: u32,
    tills: &'a [u8],
    /// Index of the entry in its leaf, if it was found by its key.
    at: usize,
}

impl<'a> Entry<'a> {
    /// The store's own record; none if only tills of it are known.
    pub fn record(self) -> Option<Record> {
        let site = self.site();
        self.is_known().then(|| Record {
            open: self.is_open(),
            group: self.group.checked_sub(1),
            observes: self.observes(),
            trial: self.trial(),
            site,
        })
    }

    /// Where the store lies.
    pub fn site(self) -> Site {
        self.read_site().map(|(site, _)| site).unwrap_or_default()
    }

    /// The slot of the store's own trial.
    pub fn trial(self) -> Option<u32> {
        if !self.has_trial() {
            return None;
        }
        let (_, rest) = self.read_site()?;
        Some(read_number(rest)?.0)
    }

    /// Returns the site, and the bytes behind its numbers.
    #[inline]
    fn read_site(self) -> Option<(Site, &'a [u8])> {
        let (_, site) = self.split_site();
        let (zone, rest) = read_number(site.get(HEAD_OF_SITE..)?)?;
        let (concept, rest) = read_number(rest)?;
        let (name, rest) = read_number(rest)?;
        let (locale, rest) = read_number(rest)?;

        let site = Site {
            zone: zone.checked_sub(1),
            concept: concept.checked_sub(1),
            name: name.checked_sub(1),
            locale: locale.checked_sub(1),
        };
        Some((site, rest))
    }

    /// Returns the tills without the site behind them.
    pub fn own_tills(self) -> Tills<'a> {
        match self.tills() {
            Tills::Here(_) => Tills::Here(self.split_site().0),
            table @ Tills::Table(_) => table,
        }
    }

    /// Splits the bytes before the site from those of the site.
    fn split_site(self) -> (&'a [u8], &'a [u8]) {
        let first = if self.flags & HAS_TILL_TABLE != 0 { size_of::<u32>() } else { 0 };
        let tills = tills(self.tills.get(first..).unwrap_or_default())
            .take_while(|(code, _)| code.first() != Some(&NO_TEXT));
        let before = first + tills.map(|(code, _)| code.len() + 1).sum::<usize>();
        self.tills.split_at_checked(before).unwrap_or_default()
    }

    /// Whether the store has a record of its own.
    #[inline(always)]
    pub fn is_known(self) -> bool {
        self.flags & KNOWN != 0
    }

    /// Whether the store and all places above it are active.
    #[inline(always)]
    pub fn is_open(self) -> bool {
        self.flags & OPEN != 0
    }

    /// Whether the explicit group only observes.
    #[inline(always)]
    pub fn observes(self) -> bool {
        self.flags & OBSERVES != 0
    }

    /// Whether the store has a trial of its own.
    #[inline(always)]
    pub fn has_trial(self) -> bool {
        self.flags & HAS_TRIAL != 0
    }

    /// The slot of the explicit group plus one; 0 inherits.
    #[inline(always)]
    pub fn group_plus_one(self) -> u32 {
        self.group
    }

    /// Returns the index of the entry in its leaf.
    #[inline(always)]
    pub fn at(self) -> usize {
        self.at
    }

    /// Returns the tills. The site may follow them; no search for a till's code finds it.
    #[inline(always)]
    pub fn tills(self) -> Tills<'a> {
        match self.tills.first_chunk() {
            Some(number) if self.flags & HAS_TILL_TABLE != 0 => {
                Tills::Table(u32::from_le_bytes(*number))
            }
            Some(_) | None => Tills::Here(self.tills),
        }
    }
}

/// The part of a store's record that decisions read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Record {
    /// Whether the store and all places above it are active. Computed when any of them changes, so
    /// that a check reads a single bit.
    pub open: bool,
    /// The slot of its explicit group.
    pub group: Option<u32>,
    /// Whether the explicit group only observes.
    pub observes: bool,
    /// The slot of its own trial.
    pub trial: Option<u32>,
    /// Where it lies.
    pub site: Site,
}

/// Where a store lies, by the numbers that its org gives zones and concepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Site {
    pub zone: Option<u32>,
    pub concept: Option<u32>,
    /// Its own number, if assignments, rules or hours name it.
    pub name: Option<u32>,
    /// The number of its time zone and currency. Only the store's own entry has it.
    pub locale: Option<u32>,
}

/// Tills of a store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tills<'a> {
    /// In the entry itself.
    Here(&'a [u8]),
    /// Too many tills for an entry. The number identifies their table.
    Table(u32),
}

/// The key of an entry: its org's number and the store's code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Key<'a> {
    pub org: u32,
    pub store: &'a [u8],
}

#[inline(always)]
pub fn find<'a>(leaf: &'a [u8], tag: u8, key: Key<'_>) -> Option<Entry<'a>> {
    let shape = Shape::read(leaf)?;
    let Some(mut hits) = shape.hits(tag) else { return find_in_any(leaf, tag, key) };
    while hits != 0 {
        let at = hits.trailing_zeros() as usize;
        let (found, rest) = split_key(shape.entry(at)?)?;
        if found.org == key.org && same(found.store, key.store) {
            return parse(rest, at);
        }
        hits &= hits - 1;
    }
    None
}

/// Finds a store in a leaf that is very small or very large.
#[inline(never)]
fn find_in_any<'a>(leaf: &'a [u8], tag: u8, key: Key<'_>) -> Option<Entry<'a>> {
    let (at, entry) = position(leaf, tag, key)?;
    parse(split_key(entry)?.1, at)
}

/// Returns the bytes of the first entry with this tag, which is most likely the entry that is
/// searched for.
#[inline(always)]
pub fn likely(leaf: &[u8], tag: u8) -> Option<&[u8]> {
    let shape = Shape::read(leaf)?;
    let hits = shape.hits(tag)?;
    if hits == 0 { None } else { shape.entry(hits.trailing_zeros() as usize) }
}

/// Returns the index of an entry, and its bytes.
pub fn position<'a>(leaf: &'a [u8], tag: u8, key: Key<'_>) -> Option<(usize, &'a [u8])> {
    let shape = Shape::read(leaf)?;
    let mut from = 0;
    while let Some(at) = shape.next_tag(from, tag) {
        let entry = shape.entry(at)?;
        if split_key(entry)?.0 == key {
            return Some((at, entry));
        }
        from = at + 1;
    }
    None
}

/// Reads an entry from its bytes.
pub fn read(entry: &[u8]) -> Option<Entry<'_>> {
    parse(split_key(entry)?.1, 0)
}

/// The entries with their tags, in order.
pub fn entries(leaf: &[u8]) -> impl Iterator<Item = (u8, &[u8])> + Clone {
    let shape = Shape::read(leaf);
    let count = shape.map_or(0, |shape| shape.count);
    (0..count).filter_map(move |at| {
        shape.and_then(|shape| Some((*shape.leaf.get(HEAD + at)?, shape.entry(at)?)))
    })
}

/// The key of these bytes of an entry.
pub fn key(entry: &[u8]) -> Option<Key<'_>> {
    Some(split_key(entry)?.0)
}

/// Packs entries into a leaf; `None` if there are no entries.
pub fn pack<'a>(entries: impl Iterator<Item = (u8, &'a [u8])> + Clone) -> Option<PackedBucket> {
    let count = entries.clone().count();
    let bytes: usize = entries.clone().map(|(_, entry)| entry.len()).sum();
    let wide = bytes > usize::from(u16::MAX);
    let bound = if wide { 4 } else { 2 };
    let mut leaf = Vec::with_capacity(HEAD + count + bound * (count + 1) + bytes);

    // A leaf never gets 32,768 entries: a bucket is split for every sixteen stores.
    let head = u16::try_from(count).ok().filter(|count| *count > 0 && *count < WIDE)?;
    leaf.extend((head | if wide { WIDE } else { 0 }).to_le_bytes());
    leaf.extend(entries.clone().map(|(tag, _)| tag));

    let mut end = 0u32;
    leaf.extend(end.to_le_bytes().get(..bound)?);
    for (_, entry) in entries.clone() {
        end += u32::try_from(entry.len()).ok()?;
        leaf.extend(end.to_le_bytes().get(..bound)?);
    }

    for (_, entry) in entries {
        leaf.extend(entry);
    }
    Some(leaf.into())
}

/// Appends the bytes of an entry.
pub fn write(out: &mut Vec<u8>, key: Key<'_>, record: Option<Record>, tills: Tills<'_>) {
    let mut flags = 0;
    if let Some(record) = record {
        flags |= KNOWN;
        flags |= if record.open { OPEN } else { 0 };
        flags |= if record.observes { OBSERVES } else { 0 };
        flags |= if record.trial.is_some() { HAS_TRIAL } else { 0 };
    }
    flags |= if matches!(tills, Tills::Table(_)) { HAS_TILL_TABLE } else { 0 };

    out.push(flags);
    write_number(out, key.org);
    out.push(u8::try_from(key.store.len()).unwrap_or(u8::MAX));
    out.extend(key.store);
    let group = record.and_then(|record| record.group);
    write_number(out, group.map_or(0, |slot| slot.saturating_add(1)));
    match tills {
        Tills::Here(bytes) => out.extend(bytes),
        Tills::Table(number) => out.extend(number.to_le_bytes()),
    }

    let site = record.map(|record| record.site).unwrap_or_default();
    let trial = record.and_then(|record| record.trial);
    if site != Site::default() || trial.is_some() {
        let mut code = vec![NO_TEXT];
        for number in [site.zone, site.concept, site.name, site.locale] {
            write_number(&mut code, number.map_or(0, |number| number.saturating_add(1)));
        }
        if let Some(slot) = trial {
            write_number(&mut code, slot);
        }
        write_till(out, &code, false);
    }
}

/// Appends a till to the tills of an entry.
pub fn write_till(out: &mut Vec<u8>, code: &[u8], active: bool) {
    let len = u8::try_from(code.len()).unwrap_or(TILL_LEN) & TILL_LEN;
    out.push(len | if active { TILL_ACTIVE } else { 0 });
    out.extend(code);
}

/// Whether a till in the bytes of an entry is active; none if it isn't there.
#[inline(always)]
pub fn till(bytes: &[u8], code: &[u8]) -> Option<bool> {
    let mut rest = bytes;
    loop {
        let (head, tail) = rest.split_first()?;
        let (till, tail) = tail.split_at_checked(usize::from(head & TILL_LEN))?;
        if same(till, code) {
            return Some(head & TILL_ACTIVE != 0);
        }
        rest = tail;
    }
}

/// The tills in the bytes of an entry: code and whether active.
pub fn tills(bytes: &[u8]) -> impl Iterator<Item = (&[u8], bool)> {
    let mut rest = bytes;
    std::iter::from_fn(move || {
        let (head, tail) = rest.split_first()?;
        let (code, tail) = tail.split_at_checked(usize::from(head & TILL_LEN))?;
        rest = tail;
        Some((code, head & TILL_ACTIVE != 0))
    })
}

/// A leaf whose count has been read.
#[derive(Clone, Copy)]
struct Shape<'a> {
    leaf: &'a [u8],
    count: usize,
    wide: bool,
}

impl<'a> Shape<'a> {
    #[inline(always)]
    fn read(leaf: &'a [u8]) -> Option<Self> {
        let head = u16::from_le_bytes(*leaf.first_chunk()?);
        Some(Self { leaf, count: usize::from(head & !WIDE), wide: head & WIDE != 0 })
    }

    /// Returns a bit for each entry with this tag, and rarely for one without it. `None` if the
    /// leaf has more than 32 entries, or is too short. All tags are compared at once, without
    /// branches to mispredict.
    #[inline(always)]
    fn hits(self, tag: u8) -> Option<u32> {
        const ONES: u64 = u64::MAX / 255;
        const GATHER: u64 = 0x0102_0408_1020_4080;
        let tags: &[u8; 32] = self.leaf.get(HEAD..)?.first_chunk()?;
        if self.count > 32 {
            return None;
        }
        let mut hits = 0;
        for (eight, shift) in tags.as_chunks::<8>().0.iter().zip([0, 8, 16, 24]) {
            let differing = u64::from_le_bytes(*eight) ^ (u64::from(tag) * ONES);
            // Sets the top bit of each byte that equals the tag, and rarely of a byte above such a
            // byte.
            let equal = differing.wrapping_sub(ONES) & !differing & (ONES << 7);
            hits |= ((equal >> 7).wrapping_mul(GATHER) >> 56) << shift;
        }
        // The bytes behind the tags are bounds, so their hits are masked out.
        Some((hits & ((1 << self.count) - 1)) as u32)
    }

    /// Returns the index of the first entry with this tag, starting at `from`.
    fn next_tag(self, from: usize, tag: u8) -> Option<usize> {
        (from..self.count).find(|at| self.leaf.get(HEAD + at) == Some(&tag))
    }

    #[inline(always)]
    fn entry(self, at: usize) -> Option<&'a [u8]> {
        if self.wide {
            return self.wide_entry(at);
        }
        // Reads both bounds of the entry at once.
        let bounds =
            u32::from_le_bytes(*self.leaf.get(HEAD + self.count + 2 * at..)?.first_chunk()?);
        let base = HEAD + 3 * self.count + 2;
        self.leaf.get(base + (bounds & 0xffff) as usize..base + (bounds >> 16) as usize)
    }

    #[cold]
    fn wide_entry(self, at: usize) -> Option<&'a [u8]> {
        let bounds =
            u64::from_le_bytes(*self.leaf.get(HEAD + self.count + 4 * at..)?.first_chunk()?);
        let base = HEAD + 5 * self.count + 4;
        self.leaf.get(base + (bounds as u32) as usize..base + (bounds >> 32) as usize)
    }
}

/// Whether two texts are equal, without a call for short ones.
#[inline(always)]
fn same(left: &[u8], right: &[u8]) -> bool {
    #[inline(always)]
    fn ends<const N: usize>(left: &[u8], right: &[u8]) -> bool {
        left.first_chunk::<N>() == right.first_chunk::<N>()
            && left.last_chunk::<N>() == right.last_chunk::<N>()
    }
    // The first and the last bytes may overlap; together they are all.
    left.len() == right.len()
        && match left.len() {
            8..=16 => ends::<8>(left, right),
            4..=7 => ends::<4>(left, right),
            2..=3 => ends::<2>(left, right),
            _other => left == right,
        }
}

/// An entry's key, and the rest of it with its flags.
#[inline(always)]
fn split_key(entry: &[u8]) -> Option<(Key<'_>, (u8, &[u8]))> {
    let (flags, rest) = entry.split_first()?;
    let (org, rest) = read_number(rest)?;
    let (len, rest) = rest.split_first()?;
    let (store, rest) = rest.split_at_checked(usize::from(*len))?;
    Some((Key { org, store }, (*flags, rest)))
}

#[inline(always)]
fn parse((flags, rest): (u8, &[u8]), at: usize) -> Option<Entry<'_>> {
    let (group, tills) = read_number(rest)?;
    Some(Entry { flags, group, tills, at })
}

/// Writes a number with seven bits in each byte, the lowest first. The top bit of a byte says that
/// another one follows.
fn write_number(out: &mut Vec<u8>, mut number: u32) {
    while let [low, ..] = number.to_le_bytes()
        && number > 0x7f
    {
        out.push(low | 0x80);
        number >>= 7;
    }
    let [low, ..] = number.to_le_bytes();
    out.push(low);
}

#[inline(always)]
fn read_number(bytes: &[u8]) -> Option<(u32, &[u8])> {
    let (first, rest) = bytes.split_first()?;
    if *first < 0x80 { Some((u32::from(*first), rest)) } else { read_long_number(*first, rest) }
}

#[inline(never)]
fn read_long_number(first: u8, mut rest: &[u8]) -> Option<(u32, &[u8])> {
    let mut number = u32::from(first & 0x7f);
    let mut last = first;
    let mut shift = 7;
    while last & 0x80 != 0 {
        let (next, tail) = rest.split_first()?;
        number |= u32::from(next & 0x7f).checked_shl(shift)?;
        (last, rest, shift) = (*next, tail, shift + 7);
    }
    Some((number, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_round_trip_through_a_leaf() {
        let mut tills_bytes = Vec::new();
        write_till(&mut tills_bytes, b"t1", true);
        write_till(&mut tills_bytes, "T".repeat(50).as_bytes(), false);
        let numbers = [0u32, 1, 127, 128, 16_383, 16_384, u32::MAX];
        let mut packed = Vec::new();
        for (i, org) in numbers.iter().enumerate() {
            let store = "s".repeat(i + 1);
            let site = Site {
                zone: (i > 2).then_some(*org / 3),
                concept: (i % 2 == 1).then_some(7),
                name: (i % 4 == 2).then_some(*org / 3),
                locale: (i % 3 == 1).then_some(200),
            };
            let record = Some(Record {
                open: i % 2 == 0,
                group: (i % 3 != 0).then_some(*org / 2),
                observes: i % 4 == 1,
                trial: (i % 3 == 0).then_some(*org),
                site,
            });
            let tills = if i == 3 { Tills::Table(7) } else { Tills::Here(&tills_bytes) };
            let mut bytes = Vec::new();
            write(
                &mut bytes,
                Key { org: *org, store: store.as_bytes() },
                record.filter(|_| i != 5),
                tills,
            );
            packed.push((store, *org, record.filter(|_| i != 5), tills, bytes));
        }
        // All entries have the same tag, so only the full key tells them apart.
        let leaf = pack(packed.iter().map(|(.., bytes)| (9, &**bytes))).expect("not empty");
        for (store, org, record, tills, bytes) in &packed {
            let key = Key { org: *org, store: store.as_bytes() };
            let found = find(&leaf, 9, key).expect("packed");
            assert_eq!((found.record(), found.own_tills()), (*record, *tills));
            assert_eq!(position(&leaf, 9, key).map(|(_, found)| found), Some(&**bytes));
            assert!(find(&leaf, 8, key).is_none());
            assert!(find(&leaf, 9, Key { org: *org, store: b"other" }).is_none());
        }
        let read: Vec<_> = tills(&tills_bytes).map(|(code, active)| (code.len(), active)).collect();
        assert_eq!(read, [(2, true), (50, false)]);
        assert!(pack(std::iter::empty()).is_none());
    }

    #[test]
    fn a_leaf_of_more_than_64_kib_is_wide() {
        let entries: Vec<(u8, Vec<u8>)> = (0..2_000u32)
            .map(|i| {
                let mut bytes = Vec::new();
                let store = format!("{i:0>50}");
                write(&mut bytes, Key { org: 1, store: store.as_bytes() }, None, Tills::Here(&[]));
                (0, bytes)
            })
            .collect();
        let leaf = pack(entries.iter().map(|(tag, bytes)| (*tag, &**bytes))).expect("not empty");
        for i in 0..2_000u32 {
            assert!(
                find(&leaf, 0, Key { org: 1, store: format!("{i:0>50}").as_bytes() }).is_some()
            );
        }
        assert_eq!(super::entries(&leaf).count(), 2_000);
    }
}
