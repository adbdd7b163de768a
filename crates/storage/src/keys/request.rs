//! Space `requests`: the outcome of each request. The key is its ID as a big-endian `u128`, which
//! sorts by creation time. The value is positional MessagePack.

use bailiwick_model::ids::RequestId;
use bailiwick_model::outcome::Recorded;

use crate::codec::{frame, strict};
use crate::fault::Fault;

const VERSION: u16 = 1;
const PLACE: &str = "requests";

pub(crate) fn key(id: RequestId) -> [u8; 16] {
    id.0.to_be_bytes()
}

pub(crate) fn value(recorded: &Recorded) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_positional(recorded))
}

pub(crate) fn decode(key: &[u8], value: &[u8]) -> Result<(RequestId, Recorded), Fault> {
    let id = key
        .try_into()
        .map_err(|_length| Fault::corrupt(PLACE, "invalid key: expected a request ID"))?;
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    Ok((RequestId(u128::from_be_bytes(id)), strict::from_slice(PLACE, payload)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn outcomes_come_back(id: u128, other: u128, revision: u64) {
            for recorded in sample::recorded(revision) {
                prop_assert_eq!(decode(&key(RequestId(id)), &value(&recorded)), Ok((RequestId(id), recorded)));
            }
            prop_assert_eq!(key(RequestId(id)).cmp(&key(RequestId(other))), id.cmp(&other));
        }
    }
}
