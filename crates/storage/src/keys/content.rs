//! Space `watermark`, key `content`: the content hash that releases up to 6c001bde write at a clean
//! shutdown. It verifies a state that has no checksum yet.

use serde::{Deserialize, Serialize};

use crate::codec::record::LogIdRecord;
use crate::codec::{frame, strict};
use crate::fault::Fault;
use crate::types::LogId;

pub(crate) const KEY: &[u8] = b"content";

const VERSION: u16 = 1;
const PLACE: &str = "content hash";

#[derive(Serialize, Deserialize)]
struct Record {
    applied: LogIdRecord,
    #[serde(with = "serde_bytes")]
    content: [u8; 32],
}

/// Encodes the last applied entry, and the content hash after it.
#[cfg(test)]
pub(crate) fn value(applied: LogId, content: [u8; 32]) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_named(&Record { applied: applied.into(), content }))
}

pub(crate) fn decode(value: &[u8]) -> Result<(LogId, [u8; 32]), Fault> {
    let (_version, payload) = frame::unwrap(PLACE, VERSION, value)?;
    let record: Record = strict::from_slice(PLACE, payload)?;
    Ok((record.applied.into(), record.content))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_content_hash_comes_back(index: u64, content: [u8; 32]) {
            let id = sample::log_id(2, 3, index);
            prop_assert_eq!(decode(&value(id, content)), Ok((id, content)));
        }
    }
}
