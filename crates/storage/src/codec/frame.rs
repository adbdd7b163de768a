//! The frame around values on disk: `[format u8][version u16][crc32c u32][payload]`, big-endian.
//! The checksum covers the format, the version and the payload.

use crate::fault::{Fault, FaultKind};

/// The version of the frame's own layout.
pub(crate) const FORMAT: u8 = 1;
/// The size of the header.
pub(crate) const HEAD_BYTES: usize = 7;

/// Puts a payload into a frame.
pub fn wrap(version: u16, payload: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(HEAD_BYTES + payload.len());
    out.push(FORMAT);
    out.extend_from_slice(&version.to_be_bytes());
    out.extend_from_slice(&checksum(FORMAT, version, payload).to_be_bytes());
    out.extend_from_slice(payload);
    out
}

/// Verifies a frame whose version is at most `newest`, and returns its version and payload. `place`
/// names the file or key space in a fault.
pub fn unwrap<'a>(place: &str, newest: u16, bytes: &'a [u8]) -> Result<(u16, &'a [u8]), Fault> {
    let Some((&[format, v0, v1, c0, c1, c2, c3], payload)) =
        bytes.split_first_chunk::<HEAD_BYTES>()
    else {
        return Err(Fault::corrupt(place, format_args!("truncated frame ({} bytes)", bytes.len())));
    };
    let version = u16::from_be_bytes([v0, v1]);

    // The checksum comes first, so that corruption is not mistaken for a newer version.
    let stored = u32::from_be_bytes([c0, c1, c2, c3]);
    let computed = checksum(format, version, payload);
    if stored != computed {
        return Err(Fault::corrupt(
            place,
            format_args!("checksum mismatch (computed {computed:08x}, stored {stored:08x})"),
        ));
    }

    if format != FORMAT {
        return Err(Fault::new(
            FaultKind::Newer,
            place,
            format_args!("unsupported format {format} (supported: {FORMAT})"),
        ));
    }
    if version == 0 || version > newest {
        return Err(Fault::new(
            FaultKind::Newer,
            place,
            format_args!("unsupported version {version} (supported: 1 to {newest})"),
        ));
    }
    Ok((version, payload))
}

fn checksum(format: u8, version: u16, payload: &[u8]) -> u32 {
    let [v0, v1] = version.to_be_bytes();
    crc32c::crc32c_append(crc32c::crc32c(&[format, v0, v1]), payload)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_frame_gives_back_its_payload(version in 1u16..5, payload: Vec<u8>) {
            let framed = wrap(version, &payload);
            prop_assert_eq!(unwrap("here", 5, &framed), Ok((version, payload.as_slice())));
        }

        #[test]
        fn no_flipped_bit_passes(payload: Vec<u8>, at: prop::sample::Index, bit in 0u8..8) {
            let mut framed = wrap(1, &payload);
            let at = at.index(framed.len());
            framed[at] ^= 1 << bit;
            prop_assert!(unwrap("here", 1, &framed).is_err());
        }

        #[test]
        fn anything_at_all_is_answered_without_a_panic(bytes: Vec<u8>) {
            let _ = unwrap("here", 1, &bytes);
        }
    }

    #[test]
    fn a_newer_version_is_told_from_damage() {
        let fault = unwrap("here", 1, &wrap(2, b"x")).unwrap_err();
        assert_eq!(fault.kind, FaultKind::Newer);
        assert!(fault.to_string().contains("here: unsupported version 2"), "{fault}");
    }
}
