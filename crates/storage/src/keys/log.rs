//! Space `log`: the entries. The key is the index as a big-endian `u64`, and `codec::entry` defines
//! the value.

use crate::codec;
use crate::fault::Fault;
use crate::types::Entry;

pub(crate) fn key(index: u64) -> [u8; 8] {
    index.to_be_bytes()
}

pub(crate) fn value(entry: &Entry) -> Vec<u8> {
    codec::encode_entry(entry).into()
}

/// Verifies a row's checksum without decoding the entry, and returns its index.
pub(crate) fn verify(key: &[u8], value: &[u8]) -> Result<u64, Fault> {
    codec::verify_entry(value)?;
    let index = key.try_into().map_err(|_length| {
        Fault::corrupt("log entry", format_args!("invalid key length ({} bytes)", key.len()))
    })?;
    Ok(u64::from_be_bytes(index))
}

/// Decodes a row, and checks that the entry is stored under its own index.
pub(crate) fn decode(key: &[u8], value: &[u8]) -> Result<Entry, Fault> {
    let entry = codec::decode_entry(value)?;
    if key != self::key(entry.log_id.index) {
        return Err(Fault::corrupt(
            "log entry",
            format_args!("entry {} is stored under the wrong index", entry.log_id.index),
        ));
    }
    Ok(entry)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn rows_come_back_and_sort_by_index(a: u64, b: u64, payload: Vec<u8>) {
            let entry = sample::entry(1, 1, a, payload);
            prop_assert_eq!(decode(&key(a), &value(&entry)), Ok(entry.clone()));
            prop_assert_eq!(key(a).cmp(&key(b)), a.cmp(&b));
            prop_assert_eq!(decode(&key(b), &value(&entry)).is_ok(), a == b);
        }
    }
}
