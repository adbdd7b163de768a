//! The seed of hashes that identify what they hash, such as the tags of recorded calls.

use std::hash::BuildHasher;

use foldhash::SharedSeed;
use foldhash::quality::{FixedState, FoldHasher};

/// A seed that callers must not know.
#[derive(Clone, Debug)]
pub(crate) struct Seed {
    shared: SharedSeed,
    /// The hasher mixes in a text's length by rotating this. It must look random: with a small
    /// number, `s3` and `s33` would have the same hash.
    start: u64,
}

impl Seed {
    pub fn new(seed: u64) -> Self {
        Self { shared: SharedSeed::from_u64(seed), start: FixedState::default().hash_one(seed) }
    }

    /// Returns a hasher. Each `variant` gives other hashes.
    #[inline(always)]
    pub fn hasher(&self, variant: u32) -> FoldHasher<'_> {
        FoldHasher::with_seed(self.start ^ u64::from(variant), &self.shared)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::hash::Hasher;

    use super::*;

    #[test]
    fn codes_that_differ_only_in_length_have_different_hashes() {
        let numbered = (0..10_000).map(|number| format!("s{number}"));
        let codes = Vec::from_iter(numbered.chain((1..=50).map(|length| "a".repeat(length))));

        for (seed, variant) in [(0, 0), (7, 0), (7, 1), (7, 776)] {
            let seed = Seed::new(seed);
            let hashes = BTreeSet::from_iter(codes.iter().map(|code| {
                let mut hasher = seed.hasher(variant);
                hasher.write(code.as_bytes());
                hasher.finish()
            }));
            assert_eq!(hashes.len(), codes.len(), "{variant}");
        }
    }
}
