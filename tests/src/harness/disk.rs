//! Disks for single nodes: each is a file system in a file, and can be full, hang, or lose power.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The ioctl that closes a file system without writing what it still holds in memory
/// (`FS_IOC_SHUTDOWN`, linux/fs.h).
const SHUTDOWN: libc::c_ulong = 0x8004_587d;
/// The flag of [`SHUTDOWN`] that doesn't write the journal either.
const WITHOUT_JOURNAL: u32 = 2;
/// The name of the file that fills the disk.
const FILLER: &str = "filler";
/// The start of the names of all directories where disks are mounted. The process id of the test
/// and the node's id follow.
const PREFIX: &str = "bwt-disk-";

/// A mounted ext4 file system, which is unmounted on drop. What a killed test has left mounted is
/// unmounted by the next one.
#[derive(Debug)]
pub struct Disk {
    image: PathBuf,
    mount: PathBuf,
}

impl Disk {
    /// Returns why this machine can't make such disks, or `None` if it can.
    pub fn unsupported() -> Option<String> {
        let is_root = std::fs::metadata("/proc/self")
            .is_ok_and(|own| std::os::unix::fs::MetadataExt::uid(&own) == 0);
        if !is_root {
            return Some("disks of their own need root".to_owned());
        }
        ["mkfs.ext4", "mount", "umount", "fsfreeze"].iter().find_map(|program| {
            run(program, &["-V"]).err().filter(|why| why.contains("can't be run"))
        })
    }

    /// Creates a disk of this size for a node, and mounts it in a new directory below `under`. Its
    /// file is sparse: it takes no more room than is used.
    pub fn create(under: &Path, node: u64, mebibytes: u64) -> Self {
        sweep();
        let mount = under.join(format!("{PREFIX}{}-{node}", std::process::id()));
        let disk = Self { image: mount.with_extension("img"), mount };
        std::fs::create_dir(&disk.mount).expect("a directory to mount on");
        File::create_new(&disk.image)
            .and_then(|image| image.set_len(mebibytes << 20))
            .expect("room for a disk");
        done(run("mkfs.ext4", &["-q", "-F", "-m", "0", text(&disk.image)]));
        disk.attach();
        disk
    }

    /// The directory where the disk is mounted.
    pub fn path(&self) -> &Path {
        &self.mount
    }

    /// Makes every read and write wait until [`thaw`](Self::thaw).
    pub fn freeze(&self) {
        done(run("fsfreeze", &["--freeze", text(&self.mount)]));
    }

    /// Lets reads and writes go on after [`freeze`](Self::freeze).
    pub fn thaw(&self) {
        done(run("fsfreeze", &["--unfreeze", text(&self.mount)]));
    }

    /// Like [`thaw`](Self::thaw), for a disk that may not be frozen.
    pub fn let_go(&self) {
        drop(run("fsfreeze", &["--unfreeze", text(&self.mount)]));
    }

    /// Fills the disk, and leaves `but` MiB free.
    pub fn fill(&self, but: u64) {
        let filler = self.mount.join(FILLER);
        // Nodes write meanwhile, and the file system needs some room for its own metadata. Then
        // there is less room than was measured.
        let fill = |less: u64| {
            let free = run("df", &["--output=avail", "-B1M", text(&self.mount)])?;
            let free: u64 = free
                .lines()
                .last()
                .and_then(|line| line.trim().parse().ok())
                .ok_or("`df` gave no number of MiB")?;
            run(
                "fallocate",
                &["-l", &format!("{}M", free.saturating_sub(but + less).max(1)), text(&filler)],
            )
            .inspect_err(|_| drop(std::fs::remove_file(&filler)))
        };
        done((0..9).map(fill).find(Result::is_ok).unwrap_or_else(|| fill(9)));
    }

    /// Deletes what [`fill`](Self::fill) wrote.
    pub fn empty(&self) {
        std::fs::remove_file(self.mount.join(FILLER)).expect("it was filled");
    }

    /// Loses what was written and not synced. Processes that write to the disk must have been
    /// killed before.
    #[expect(unsafe_code, reason = "the standard library has no ioctl")]
    pub fn lose_power(&self) {
        let directory = File::open(&self.mount).expect("the disk");
        // SAFETY: the call reads one number of 32 bits, which outlives it.
        let shut = unsafe { libc::ioctl(directory.as_raw_fd(), SHUTDOWN, &WITHOUT_JOURNAL) };
        assert_eq!(shut, 0, "the disk can't lose power: {}", std::io::Error::last_os_error());
        drop(directory);
        done(run("umount", &[text(&self.mount)]));
        self.attach();
    }

    fn attach(&self) {
        done(run("mount", &["-o", "loop", text(&self.image), text(&self.mount)]));
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // It may hang: then it couldn't be unmounted.
        self.let_go();
        if let Err(why) = run("umount", &[text(&self.mount)]) {
            eprintln!("left behind: {why}");
        }
    }
}

/// Unmounts the disks that ended test processes have left behind.
fn sweep() {
    for line in std::fs::read_to_string("/proc/self/mounts").unwrap_or_default().lines() {
        let mount = line.split(' ').nth(1).unwrap_or_default();
        let name = mount.rsplit('/').next().unwrap_or_default();
        let pid = name
            .strip_prefix(PREFIX)
            .and_then(|ids| ids.split_once('-'))
            .and_then(|(pid, _)| pid.parse::<u32>().ok());
        if pid.is_some_and(|pid| !Path::new(&format!("/proc/{pid}")).exists()) {
            // It may hang, and its node may still be ending.
            drop(run("fsfreeze", &["--unfreeze", mount]));
            if let Err(why) = run("umount", &["--lazy", mount]) {
                eprintln!("left behind: {why}");
            }
        }
    }
}

fn text(path: &Path) -> &str {
    path.to_str().expect("a path of the harness's own")
}

fn done(ran: Result<String, String>) {
    ran.unwrap_or_else(|why| panic!("{why}"));
}

fn run(program: &str, args: &[&str]) -> Result<String, String> {
    let ran = Command::new(program)
        .args(args)
        .output()
        .map_err(|why| format!("`{program}` can't be run: {why}"))?;
    if ran.status.success() {
        return Ok(String::from_utf8_lossy(&ran.stdout).into_owned());
    }
    Err(format!("`{program} {}`: {}", args.join(" "), String::from_utf8_lossy(&ran.stderr).trim()))
}
