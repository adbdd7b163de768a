//! Simulated machines, with their clocks and disks, and the processes that run on them.
//!
//! The threads of a killed process stay blocked and keep referring to both, so neither is freed.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bailiwick_storage::engine::Database;
use bailiwick_storage::{Fault, FaultKind};

use crate::scheduler::{self, now};

/// The size of every disk.
pub const DISK_BYTES: u64 = 4 << 30;
/// The true time at the start of every simulation: 1 January 2030.
const START: Duration = Duration::from_secs(1_893_456_000);
/// How long a healthy disk takes for a sync.
const SYNC_TIME: std::ops::Range<Duration> = Duration::from_micros(200)..Duration::from_millis(8);

/// What a correct wall clock shows.
pub fn true_time() -> Duration {
    START + now()
}

/// A computer. Machine 0 runs the clients and the simulation itself.
#[derive(Debug, Default)]
pub struct Machine {
    pub index: usize,
    /// How far the wall clock is ahead. The allocator reads the clock, so this needs no lock.
    pub clock_error_ms: AtomicI64,
    faults: Mutex<MachineFaults>,
}

/// What is currently wrong with a machine.
#[derive(Debug, Default)]
pub struct MachineFaults {
    /// Added to every sync.
    pub sync_delay: Duration,
    pub is_disk_hung: bool,
    /// The database whose syncs hang, while those of other files do not.
    pub hung_database: Option<Database>,
    /// The free disk space, if it is low. At zero, every sync fails.
    pub free_bytes: Option<u64>,
    /// Added to everything that the machine sends or receives.
    pub network_delay: Duration,
    /// Whether other nodes fail to connect to this machine.
    pub is_name_stale: bool,
    /// Whether single threads sometimes get no CPU for a long time.
    pub is_overloaded: bool,
}

impl Machine {
    pub fn new(index: usize) -> &'static Self {
        Box::leak(Box::new(Self { index, ..Self::default() }))
    }

    pub fn faults(&self) -> MutexGuard<'_, MachineFaults> {
        self.faults.lock().unwrap()
    }

    /// The time since the Unix epoch, by this machine's clock.
    pub fn wall_clock(&self) -> Duration {
        let error = self.clock_error_ms.load(SeqCst);
        let by = Duration::from_millis(error.unsigned_abs());
        if error < 0 { true_time() - by } else { true_time() + by }
    }
}

/// One run of a program.
#[derive(Debug)]
pub struct Process {
    pub machine: &'static Machine,
    is_paused: AtomicBool,
    is_killed: AtomicBool,
    has_disk_failed: AtomicBool,
    has_wrong_memory: AtomicBool,
    exit: OnceLock<Result<(), String>>,
}

impl Process {
    pub fn new(machine: &'static Machine) -> &'static Self {
        Box::leak(Box::new(Self {
            machine,
            is_paused: AtomicBool::new(false),
            is_killed: AtomicBool::new(false),
            has_disk_failed: AtomicBool::new(false),
            has_wrong_memory: AtomicBool::new(false),
            exit: OnceLock::new(),
        }))
    }

    /// The process of the calling thread.
    pub fn current() -> &'static Self {
        scheduler::current().expect("a simulated thread").process
    }

    pub fn is_node(&self) -> bool {
        self.machine.index > 0
    }

    pub fn is_running(&self) -> bool {
        !self.is_paused.load(SeqCst) && !self.is_killed()
    }

    pub fn is_killed(&self) -> bool {
        self.is_killed.load(SeqCst)
    }

    /// Stops or continues all threads, like SIGSTOP and SIGCONT.
    pub fn set_paused(&self, is_paused: bool) {
        scheduler::settle();
        self.is_paused.store(is_paused, SeqCst);
    }

    /// Stops all threads for good. No destructor runs, so nothing is flushed.
    pub fn kill(&self) {
        // A paused thread may have been woken with a lock that it shares with another process.
        self.set_paused(false);
        scheduler::settle();
        self.is_killed.store(true, SeqCst);
    }

    /// Records that the program has ended by itself.
    pub fn exited(&self, result: Result<(), String>) {
        self.exit.get_or_init(|| result);
    }

    pub fn exit(&self) -> Option<&Result<(), String>> {
        self.exit.get()
    }

    /// Whether a sync has failed or hung, which entitles a node to exit.
    pub fn has_disk_failed(&self) -> bool {
        self.has_disk_failed.load(SeqCst)
    }

    pub fn mark_wrong_memory(&self) {
        self.has_wrong_memory.store(true, SeqCst);
    }

    /// Whether its memory was changed, which entitles it to wrong answers and to exit.
    pub fn has_wrong_memory(&self) -> bool {
        self.has_wrong_memory.load(SeqCst)
    }

    /// Waits for the disk to sync a database.
    pub fn sync_database(&self, database: Database) -> Result<(), Fault> {
        self.hang_while(|faults| faults.hung_database == Some(database));
        self.sync()
    }

    /// Waits for the disk to sync.
    pub fn sync(&self) -> Result<(), Fault> {
        if !self.is_node() {
            return Ok(());
        }
        let delay = self.machine.faults().sync_delay;
        std::thread::sleep(delay + rand::random_range(SYNC_TIME));
        self.hang_while(|faults| faults.is_disk_hung);
        if self.machine.faults().free_bytes == Some(0) {
            self.has_disk_failed.store(true, SeqCst);
            return Err(Fault::new(FaultKind::Full, "disk", "no space left on device"));
        }
        Ok(())
    }

    fn hang_while(&self, is_hung: impl Fn(&MachineFaults) -> bool) {
        while is_hung(&self.machine.faults()) {
            self.has_disk_failed.store(true, SeqCst);
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}
