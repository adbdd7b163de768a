//! Free disk space, and the thresholds at which a node raises an alarm or refuses writes.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;

/// The percentage of free space below which an alarm is raised. On a small device, changes that add
/// data are also refused below it.
const NEAR_FULL_PERCENT: u64 = 5;
/// Free disk space below which the cluster refuses changes that add data. On a disk of up to 1 GiB,
/// the threshold is 5%.
///
/// A flush and a compaction need space.
// limits.md: node
const NEAR_FULL_BYTES: u64 = 256 << 20;
/// The number of free inodes below which the cluster refuses changes that add data.
const NEAR_FULL_FILES: u64 = 256;
/// With this many bytes free, logs may grow although the alarm is raised.
const SPARE_BYTES: u64 = 1 << 30;

/// The free and total space of a device.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskSpace {
    /// Bytes that an unprivileged process may still write.
    pub free_bytes: u64,
    /// The size of the device.
    pub total_bytes: u64,
    /// Files that an unprivileged process may still create.
    pub free_files: u64,
    /// Files that the device can hold (inodes); 0 if it sets no limit.
    pub total_files: u64,
}

/// The changes for which a disk has room. Each level also allows those of the previous levels.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Room {
    /// No changes, because the entries already in the log may need the remaining space.
    Nothing,
    /// Changes that revoke access, or that an emergency needs.
    Urgent,
    /// Changes of negligible size.
    Small,
    /// Any change, but an alarm is due.
    Growth,
    /// Any change.
    Plenty,
}

impl DiskSpace {
    /// The lower of the levels that the free bytes and the free inodes allow.
    pub fn room(&self) -> Room {
        self.room_by_bytes().min(self.room_by_files())
    }

    fn room_by_bytes(&self) -> Room {
        room(self.free_bytes, self.total_bytes, NEAR_FULL_BYTES)
    }

    fn room_by_files(&self) -> Room {
        room(self.free_files, self.total_files, NEAR_FULL_FILES)
    }

    /// Describes what is left of the scarcer resource, as `200 MiB` or `12 files (inodes)`.
    pub fn free(&self) -> String {
        if self.room_by_files() < self.room_by_bytes() {
            format!("{} files (inodes)", self.free_files)
        } else {
            format!("{} MiB", self.free_bytes >> 20)
        }
    }

    /// Whether changes that add data are refused.
    pub fn refuses_growth(&self) -> bool {
        self.room() < Room::Growth
    }

    /// Whether temporary data, such as a snapshot, fits and leaves half of the reserve for the log
    /// and the state.
    pub fn spares(&self, bytes: u64) -> bool {
        self.free_bytes >= bytes.saturating_add(reserve(self.total_bytes, NEAR_FULL_BYTES) / 2)
    }

    /// Whether data that matters less than the policy, such as a log, may grow. It stops before
    /// changes are refused, but not merely because a large device has raised its alarm.
    pub fn has_spare_room(&self) -> bool {
        !self.near_full() || (self.free_bytes >= SPARE_BYTES && !self.refuses_growth())
    }

    /// Whether an alarm is due. It always is when changes are refused.
    pub fn near_full(&self) -> bool {
        self.room() < Room::Plenty
    }
}

/// The amount that must stay free. A large device reserves a fixed margin, because 5% of it may
/// exceed the whole policy. A small one reserves 5%, because the margin would take most of it.
fn reserve(total: u64, margin: u64) -> u64 {
    if total > margin * 4 { margin } else { total / 100 * NEAR_FULL_PERCENT }
}

fn room(free: u64, total: u64, margin: u64) -> Room {
    let reserve = reserve(total, margin);
    match free {
        free if free < reserve / 8 => Room::Nothing,
        free if free < reserve / 4 => Room::Urgent,
        free if free < reserve => Room::Small,
        free if free < total / 100 * NEAR_FULL_PERCENT => Room::Growth,
        _enough => Room::Plenty,
    }
}

/// Measures the free space of the device that holds `path`.
pub fn disk_free(path: &Path) -> Result<DiskSpace, Fault> {
    let device = nix::sys::statvfs::statvfs(path)
        .map_err(|error| Fault::io(path.display().to_string(), &error.into()))?;
    Ok(DiskSpace {
        free_bytes: device.fragment_size().saturating_mul(device.blocks_available()),
        total_bytes: device.fragment_size().saturating_mul(device.blocks()),
        free_files: device.files_available(),
        total_files: device.files(),
    })
}

/// Fails if writing `bytes` would use the space that is reserved for the log and the state.
pub(crate) fn ensure_space(directory: &Path, bytes: u64) -> io::Result<()> {
    match disk_free(directory) {
        Ok(space) if !space.spares(bytes) => {
            let message = format!(
                "not enough disk space to write {} MiB and keep the reserve for the Raft log and \
                 the state: {} MiB free",
                bytes.div_ceil(1 << 20),
                space.free_bytes >> 20
            );
            Err(io::Error::new(io::ErrorKind::StorageFull, message))
        }
        // A failure to measure the free space does not prevent the write.
        Ok(_) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_full_is_a_share_and_a_margin() {
        let space = |free_bytes, total_bytes| DiskSpace {
            free_bytes,
            total_bytes,
            free_files: 0,
            total_files: 0,
        };
        assert!(!space(50 << 30, 100 << 30).near_full());
        assert!(space(4 << 30, 100 << 30).near_full(), "below five percent");
        assert!(space(200 << 20, 2 << 30).near_full(), "below the margin");
        assert!(
            !space(40 << 20, 100 << 20).near_full(),
            "a small device has no margin, only a share"
        );
        assert!(
            !space(4 << 30, 100 << 30).refuses_growth()
                && space(200 << 20, 100 << 30).refuses_growth()
        );
        assert!(
            space(4 << 20, 100 << 20).refuses_growth()
                && !space(6 << 20, 100 << 20).refuses_growth()
        );
        let disks = [(12 << 30, 250 << 30), (900 << 20, 250 << 30), (40 << 20, 100 << 20)];
        let has_spare = disks.map(|(free, total)| space(free, total).has_spare_room());
        assert_eq!(has_spare, [true, false, true]);
        let rooms = [250u64, 60, 30].map(|free| space(free << 20, 100 << 30).room());
        assert_eq!(rooms, [Room::Small, Room::Urgent, Room::Nothing]);
        for (free, total) in
            [(200u64 << 20, 100u64 << 30), (4 << 20, 100 << 20), (200 << 20, 2 << 30)]
        {
            let space = space(free, total);
            assert!(!space.refuses_growth() || space.near_full(), "no refusal without an alarm");
            assert!(
                space.spares(0) && !space.spares(free),
                "half of the margin is left to the log"
            );
        }
        assert!(disk_free(Path::new("/")).unwrap().total_bytes > 0);
        assert_eq!(
            ensure_space(Path::new("/"), u64::MAX).unwrap_err().kind(),
            io::ErrorKind::StorageFull
        );
    }

    #[test]
    fn a_device_that_can_hold_no_more_files_is_full() {
        let space = |free_files| DiskSpace {
            free_bytes: 50 << 30,
            total_bytes: 100 << 30,
            free_files,
            total_files: 1_000_000,
        };
        let rooms = [50_000, 49_999, 255, 63, 31].map(|free| space(free).room());
        assert_eq!(rooms, [Room::Plenty, Room::Growth, Room::Small, Room::Urgent, Room::Nothing]);
        assert_eq!(
            [space(50_000).free(), space(49_999).free()],
            ["51200 MiB", "49999 files (inodes)"]
        );
    }
}
