//! A power loss without root. `slow_sync` records how much of each file is synced, and the rest is
//! then dropped, torn, zeroed or reordered. RocksDB only appends, so that length is what is durable.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rand::{Rng, RngExt};

/// The unit that a disk writes atomically.
const SECTOR: usize = 512;

/// Damages the unsynced end of every file below a dead node's data directory. `record` is its file
/// of synced lengths. Returns the number of WALs that had such an end.
pub fn damage_unsynced(data: &Path, record: &Path, rng: &mut impl Rng) -> usize {
    let synced = read_lengths(record);
    let mut damaged = 0;
    let mut durable = String::new();

    for path in files(data) {
        let inode = fs::metadata(&path).expect("a file").ino();
        let mut bytes = fs::read(&path).expect("a readable file");

        // The sync mark is overwritten in place, and never synced.
        let length = synced.get(&inode).copied().filter(|_| !path.ends_with("SYNCED")).unwrap_or(0);
        if length < bytes.len() {
            tear(&mut bytes, length, rng);
            fs::write(&path, &bytes).expect("a writable file");
            damaged += usize::from(path.extension().is_some_and(|extension| extension == "log"));
        }
        writeln!(durable, "{inode} {}", bytes.len()).expect("a string");
    }

    fs::write(record, durable).expect("the record is written");
    damaged
}

/// Changes the bytes from `synced` on in one of the ways that file systems do.
fn tear(bytes: &mut Vec<u8>, synced: usize, rng: &mut impl Rng) {
    let point = rng.random_range(synced..=bytes.len());
    match rng.random_range(0..5) {
        0 => bytes.truncate(synced),
        1 => bytes.truncate(point),
        2 => bytes.iter_mut().skip(point).for_each(|byte| *byte = 0),
        // Sectors have reached the disk in any order. The others hold zeros, or old data.
        mode => {
            let (_, unsynced) = bytes.split_at_mut(synced);
            let (first, rest) =
                unsynced.split_at_mut((SECTOR - synced % SECTOR).min(unsynced.len()));
            for sector in std::iter::once(first).chain(rest.chunks_mut(SECTOR)) {
                match (rng.random(), mode) {
                    (true, _) => {}
                    (false, 3) => sector.fill(0),
                    (false, _) => rng.fill(sector),
                }
            }
        }
    }
}

/// The last synced length of each file, by inode.
fn read_lengths(record: &Path) -> BTreeMap<u64, usize> {
    let parse = |line: &str| {
        let (inode, length) = line.split_once(' ')?;
        Some((inode.parse().ok()?, length.parse().ok()?))
    };
    fs::read_to_string(record).expect("a record of syncs").lines().filter_map(parse).collect()
}

/// The regular files below a directory, in order.
pub fn files(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).expect("a directory") {
        let entry = entry.expect("an entry");
        let kind = entry.file_type().expect("a file type");
        if kind.is_dir() {
            found.extend(files(&entry.path()));
        } else if kind.is_file() {
            found.push(entry.path());
        }
    }

    found.sort();
    found
}
