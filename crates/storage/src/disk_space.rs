//! Free disk space, and the thresholds at which a node raises an alarm or refuses writes.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;

/// Below this share of the device free, in percent, an alarm is raised; on a small device growth is
/// refused.
const NEAR_FULL_PERCENT: u64 = 5;
/// Free disk space below which the cluster refuses changes that add data. On a disk of up to 1 GiB,
/// the threshold is 5%.
///
/// A flush and a compaction need space.
// limits.md: node
const NEAR_FULL_BYTES: u64 = 256 << 20;
/// The same for new files, which a flush and a compaction make.
const NEAR_FULL_FILES: u64 = 256;
/// With this many bytes free, logs may grow although the alarm is raised.
const SPARE_BYTES: u64 = 1 << 30;

/// How much room the device of a data directory has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskSpace {
    /// Bytes that an unprivileged process may still write.
    pub free_bytes: u64,
    /// Bytes of the device.
    pub total_bytes: u64,
    /// Files that an unprivileged process may still make.
    pub free_files: u64,
    /// Files that the device can hold (inodes); 0 if it sets no limit.
    pub total_files: u64,
}

/// What a disk has room for; each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Room {
    /// No change: what is in the log already may need the rest.
    Nothing,
    /// Changes that take access away, or that an emergency needs.
    Urgent,
    /// Changes that take no room to speak of.
    Small,
    /// Any change, but an alarm is due.
    Growth,
    /// Any change.
    Plenty,
}

impl DiskSpace {
    /// What there is room for: bytes and files have to be enough.
    pub fn room(&self) -> Room {
        self.room_by_bytes().min(self.room_by_files())
    }

    fn room_by_bytes(&self) -> Room {
        room(self.free_bytes, self.total_bytes, NEAR_FULL_BYTES)
    }

    fn room_by_files(&self) -> Room {
        room(self.free_files, self.total_files, NEAR_FULL_FILES)
    }

    /// How much is free of what lacks more, as `200 MiB` or `12 files (inodes)`.
    pub fn free(&self) -> String {
        if self.room_by_files() < self.room_by_bytes() {
            format!("{} files (inodes)", self.free_files)
        } else {
            format!("{} MiB", self.free_bytes >> 20)
        }
    }

    /// Whether growth is refused.
    pub fn refuses_growth(&self) -> bool {
        self.room() < Room::Growth
    }

    /// Whether so many bytes fit for a while, as those of a snapshot do, and leave the log and the
    /// state room to go on.
    pub fn spares(&self, bytes: u64) -> bool {
        self.free_bytes >= bytes.saturating_add(reserve(self.total_bytes, NEAR_FULL_BYTES) / 2)
    }

    /// Whether data that matters less than the policy, such as a log, may grow. It stops before
    /// changes are refused, but not merely because a large device has raised its alarm.
    pub fn has_spare_room(&self) -> bool {
        !self.near_full() || (self.free_bytes >= SPARE_BYTES && !self.refuses_growth())
    }

    /// Whether it is time to raise an alarm: at the latest before growth is refused.
    pub fn near_full(&self) -> bool {
        self.room() < Room::Plenty
    }
}

/// How much growth leaves free. On a large device the fixed margin alone counts: five percent of it
/// may be more than all policy. On a small one only the share counts, or it would be full from the
/// first day.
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

/// The room on the device that holds a path.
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

/// Refuses so many bytes more, if they would take the room without which the log and the state
/// can't go on.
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
        // Where the room can't be determined, nothing is refused.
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
