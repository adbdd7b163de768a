//! Space `usage`: the first and last use of each grant. The key is the organisation's code, a zero
//! byte and the grant's name. The value is two big-endian `u32`s, in minutes since 1970.
//!
//! The key `[0]` holds the observation window as two `u64`s: its start in milliseconds since 1970,
//! and the number of dropped uses.
//!
//! The keys `[0, section, ..]` hold the rows of a [`Section`], whose owner defines the rest of the
//! key and the value within its frame.

use bailiwick_model::ids::Tick;

use crate::codec::frame;
use crate::fault::Fault;
use crate::usage::{Section, UsageMark, UsageWindow};

const VERSION: u16 = 1;
const PLACE: &str = "usage";

/// The key of the window. It sorts first, because no organisation's code begins with a zero byte.
pub(crate) const WINDOW: &[u8] = &[0];
/// The lower bound of the grants' keys.
pub(crate) const FIRST: &[u8] = &[1];

pub(crate) fn key(org: &str, grant: &str) -> Vec<u8> {
    [org.as_bytes(), &[0], grant.as_bytes()].concat()
}

pub(crate) fn value(mark: UsageMark) -> Vec<u8> {
    frame::wrap(VERSION, &[mark.first.to_be_bytes(), mark.last.to_be_bytes()].concat())
}

/// Decodes a row into its organisation, grant and mark.
pub(crate) fn decode(key: &[u8], value: &[u8]) -> Result<(String, String, UsageMark), Fault> {
    let text = std::str::from_utf8(key)
        .map_err(|why| Fault::corrupt(PLACE, format_args!("invalid key: {why}")))?;
    let (org, grant) = text.split_once('\0').ok_or_else(|| {
        Fault::corrupt(PLACE, "invalid key: no separator between the organisation and the grant")
    })?;

    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    let [a, b, c, d, e, f, g, h] = payload else { return Err(invalid_length(payload, 8)) };
    let mark = UsageMark {
        first: u32::from_be_bytes([*a, *b, *c, *d]),
        last: u32::from_be_bytes([*e, *f, *g, *h]),
    };

    if mark.first > mark.last {
        return Err(Fault::corrupt(
            PLACE,
            format_args!(
                "a grant's first use ({}) is later than its last use ({})",
                mark.first, mark.last
            ),
        ));
    }
    Ok((org.to_owned(), grant.to_owned(), mark))
}

/// Encodes the window.
pub(crate) fn window(window: UsageWindow) -> Vec<u8> {
    frame::wrap(VERSION, &[window.since.0.to_be_bytes(), window.missed.to_be_bytes()].concat())
}

pub(crate) fn decode_window(value: &[u8]) -> Result<UsageWindow, Fault> {
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    let halves = payload
        .split_first_chunk::<8>()
        .and_then(|(since, rest)| Some((since, <[u8; 8]>::try_from(rest).ok()?)));
    let (since, missed) = halves.ok_or_else(|| invalid_length(payload, 16))?;
    Ok(UsageWindow { since: Tick(u64::from_be_bytes(*since)), missed: u64::from_be_bytes(missed) })
}

/// The first key of a section, which starts all of its keys, and the first key after it.
pub(crate) fn section_range(section: Section) -> ([u8; 2], [u8; 2]) {
    let tag = match section {
        Section::Calls => 1,
        Section::Denials => 2,
    };
    ([0, tag], [0, tag + 1])
}

pub(crate) fn section_key(section: Section, key: &[u8]) -> Vec<u8> {
    [&section_range(section).0, key].concat()
}

pub(crate) fn section_value(value: &[u8]) -> Vec<u8> {
    frame::wrap(VERSION, value)
}

/// Decodes a row of a section into its owner's key and value.
pub(crate) fn decode_section(key: &[u8], value: &[u8]) -> Result<(Vec<u8>, Vec<u8>), Fault> {
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    Ok((key.get(2..).unwrap_or_default().to_vec(), payload.to_vec()))
}

fn invalid_length(payload: &[u8], expected: usize) -> Fault {
    Fault::corrupt(
        PLACE,
        format_args!("invalid length (found {} bytes, expected {expected})", payload.len()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn marks_come_back(org in "[a-z0-9][a-z0-9._-]{0,10}", grant in "[0-9]{2}(\t[^\u{0}\t]{1,10}){1,4}", first: u32, lasting: u16) {
            let mark = UsageMark { first, last: first.saturating_add(lasting.into()) };
            prop_assert_eq!(decode(&key(&org, &grant), &value(mark)), Ok((org.clone(), grant.clone(), mark)));
            prop_assert!(key(&org, &grant).as_slice() >= FIRST);
        }

        #[test]
        fn the_window_comes_back(since: u64, missed: u64) {
            let stored = UsageWindow { since: Tick(since), missed };
            prop_assert_eq!(decode_window(&window(stored)), Ok(stored));
        }
    }

    #[test]
    fn nonsense_is_damage() {
        let mark = UsageMark { first: 5, last: 9 };
        assert!(decode(b"acme", &value(mark)).is_err(), "no zero");
        assert!(
            decode(&key("acme", "07\tbob"), &value(UsageMark { first: 9, last: 5 })).is_err(),
            "last before first"
        );
        assert!(
            decode(&key("acme", "07\tbob"), &window(UsageWindow::default())).is_err(),
            "another length"
        );
        assert!(decode_window(&value(mark)).is_err());
    }
}
