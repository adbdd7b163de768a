//! Runs the threads of all simulated processes one at a time, in virtual time.
//!
//! A thread runs until it blocks, sleeps, wakes another thread or spins. The seed chooses which one
//! runs next, and the clock jumps to the next timer when none can. Only the running thread ever
//! touches the scheduler, so its lock is never contended.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::machine::Process;
use crate::syscalls;

/// The virtual time that a switch between threads takes.
const SWITCH_TIME: Duration = Duration::from_micros(2);
/// One in how many wake-ups preempts the waking thread, and for how long at most.
const PREEMPTION: (u32, Duration) = (200, Duration::from_millis(1));
/// The same on an overloaded machine.
const OVERLOADED_PREEMPTION: (u32, Duration) = (100, Duration::from_millis(600));
/// After how many readings of the clock in one turn a thread is taken to spin.
const SPINNING_READINGS: u32 = 10_000;

/// The virtual time in nanoseconds. The allocator reads the clock, so this is outside the lock.
static NOW: AtomicU64 = AtomicU64::new(0);
static SCHEDULER: Mutex<Option<Scheduler>> = Mutex::new(None);

thread_local! {
    static CURRENT: Cell<Option<&'static Thread>> = const { Cell::new(None) };
    static RANDOM: RefCell<Option<SmallRng>> = const { RefCell::new(None) };
    static CLOCK_READINGS: Cell<u32> = const { Cell::new(0) };
}

/// A thread of a simulated process.
pub struct Thread {
    id: usize,
    pub process: &'static Process,
    seed: u64,
    /// The thread may run while this is 1.
    gate: AtomicU32,
    timed_out: AtomicBool,
}

/// What a blocked thread waits for.
#[derive(Clone, Copy, Default)]
struct Wait {
    address: Option<usize>,
    deadline: Option<Duration>,
    is_preempted: bool,
}

struct Scheduler {
    random: SmallRng,
    threads: Vec<(&'static Thread, Wait)>,
    ready: Vec<usize>,
    waiters: BTreeMap<usize, Vec<usize>>,
    timers: BTreeSet<(Duration, usize)>,
    /// The thread that waits in [`settle`].
    settling: Option<usize>,
    switches: u64,
}

/// Makes the calling thread the first thread of the simulation.
pub fn start(seed: u64, process: &'static Process) {
    *lock() = Some(Scheduler {
        random: SmallRng::seed_from_u64(seed),
        threads: Vec::new(),
        ready: Vec::new(),
        waiters: BTreeMap::new(),
        timers: BTreeSet::new(),
        settling: None,
        switches: 0,
    });
    with(|scheduler| scheduler.add(process)).adopt();
}

/// The virtual time since the start of the simulation.
pub fn now() -> Duration {
    Duration::from_nanos(NOW.load(SeqCst))
}

/// The calling thread, unless it is outside the simulation.
pub fn current() -> Option<&'static Thread> {
    CURRENT.get()
}

/// How many times another thread has run. Any difference between two runs soon shows here.
pub fn switches() -> u64 {
    with(|scheduler| scheduler.switches)
}

/// Whether the calling thread has used its sequence of random numbers.
pub fn has_drawn_random() -> bool {
    RANDOM.with_borrow(Option::is_some)
}

/// Registers a thread that is ready to run. The operating system's thread calls [`Thread::enter`].
pub fn add_thread(process: &'static Process) -> &'static Thread {
    with(|scheduler| {
        let thread = scheduler.add(process);
        scheduler.ready.push(thread.id);
        thread
    })
}

/// Lets the other threads run until all of them are blocked. None then holds a lock that it shares
/// with another process, so a process can be stopped safely.
pub fn settle() {
    let thread = current().expect("a simulated thread");
    thread.switch(with(|scheduler| {
        scheduler.settling = Some(thread.id);
        scheduler.resume_preempted();
        scheduler.next()
    }));
}

impl Thread {
    /// Makes the calling thread this one, and waits for its first turn.
    pub fn enter(&'static self) {
        syscalls::pass_gate(&self.gate);
        self.adopt();
    }

    /// Ends this thread, after waking those that wait on `address`.
    pub fn exit(&self, address: usize) {
        CURRENT.set(None);
        let next = with(|scheduler| {
            scheduler.wake(address, usize::MAX);
            scheduler.next()
        });
        syscalls::open_gate(&next.gate);
    }

    /// Blocks until `address` is woken or `deadline` has passed. Returns whether it was woken.
    pub fn block(&self, address: Option<usize>, deadline: Option<Duration>) -> bool {
        self.timed_out.store(false, SeqCst);
        self.switch(with(|scheduler| {
            scheduler.block(self.id, Wait { address, deadline, is_preempted: false });
            scheduler.next()
        }));
        !self.timed_out.load(SeqCst)
    }

    /// Wakes up to `count` threads that wait on `address`, and returns their number.
    ///
    /// The first of them runs at once, so that the caller cannot keep a lock from its waiters.
    pub fn wake(&self, address: usize, count: usize) -> usize {
        let (woken, next) = with(|scheduler| {
            let woken = scheduler.wake(address, count);
            let first = woken.first().filter(|id| scheduler.can_run(**id));
            (woken.len(), first.map(|id| scheduler.preempt(self, *id)))
        });
        if let Some(next) = next {
            self.switch(next);
        }
        woken
    }

    /// Counts a reading of the clock, and ends the turn of a thread that spins, as a time slice
    /// would. openraft's replication task spins while another thread closes its channels.
    pub fn yield_if_spinning(&self) {
        CLOCK_READINGS.set(CLOCK_READINGS.get() + 1);

        if CLOCK_READINGS.get() == SPINNING_READINGS {
            with(Scheduler::resume_preempted);
            self.block(None, Some(now() + PREEMPTION.1));
        }
    }

    /// Fills a buffer from this thread's own sequence of random numbers.
    pub fn fill_random(&self, buffer: &mut [u8]) {
        let mut random = RANDOM.take().unwrap_or_else(|| SmallRng::seed_from_u64(self.seed));
        random.fill(buffer);
        RANDOM.set(Some(random));
    }

    fn adopt(&'static self) {
        CURRENT.set(Some(self));
    }

    fn switch(&self, next: &Self) {
        CLOCK_READINGS.set(0);
        if next.id != self.id {
            syscalls::open_gate(&next.gate);
            syscalls::pass_gate(&self.gate);
        }
    }
}

impl Scheduler {
    fn add(&mut self, process: &'static Process) -> &'static Thread {
        let thread = Box::leak(Box::new(Thread {
            id: self.threads.len(),
            process,
            seed: self.random.random(),
            gate: AtomicU32::new(0),
            timed_out: AtomicBool::new(false),
        }));
        self.threads.push((thread, Wait::default()));
        thread
    }

    fn can_run(&self, id: usize) -> bool {
        self.threads[id].0.process.is_running()
    }

    fn block(&mut self, id: usize, wait: Wait) {
        self.threads[id].1 = wait;
        self.timers.extend(wait.deadline.map(|deadline| (deadline, id)));
        if let Some(address) = wait.address {
            self.waiters.entry(address).or_default().push(id);
        }
    }

    fn unblock(&mut self, id: usize) {
        let wait = std::mem::take(&mut self.threads[id].1);
        if let Some(deadline) = wait.deadline {
            self.timers.remove(&(deadline, id));
        }
        if let Some(waiters) = wait.address.and_then(|address| self.waiters.get_mut(&address)) {
            waiters.retain(|waiter| *waiter != id);
        }
        if !self.threads[id].0.process.is_killed() {
            self.ready.push(id);
        }
    }

    fn wake(&mut self, address: usize, count: usize) -> Vec<usize> {
        let waiters = self.waiters.get(&address).into_iter().flatten();
        let woken: Vec<usize> = waiters.take(count).copied().collect();
        woken.iter().for_each(|id| self.unblock(*id));
        woken
    }

    /// Runs `next` instead of `thread`, which occasionally has to wait a while for its next turn.
    fn preempt(&mut self, thread: &Thread, next: usize) -> &'static Thread {
        let machine = thread.process.machine;
        let (one_in, longest) =
            if machine.faults().is_overloaded { OVERLOADED_PREEMPTION } else { PREEMPTION };
        if self.settling.is_none() && self.random.random_ratio(1, one_in) {
            let deadline = Some(now() + self.random.random_range(Duration::ZERO..longest));
            self.block(thread.id, Wait { address: None, deadline, is_preempted: true });
        } else {
            self.ready.push(thread.id);
        }
        self.run(next)
    }

    fn resume_preempted(&mut self) {
        let preempted = self.timers.iter().filter(|(_, id)| self.threads[*id].1.is_preempted);
        for id in preempted.map(|(_, id)| *id).collect::<Vec<_>>() {
            self.unblock(id);
        }
    }

    /// Chooses the thread that runs next, and advances the clock until there is one.
    fn next(&mut self) -> &'static Thread {
        loop {
            while let Some(&(_, id)) = self.timers.first().filter(|(due, _)| *due <= now()) {
                self.threads[id].0.timed_out.store(true, SeqCst);
                self.unblock(id);
            }
            let runnable = || self.ready.iter().copied().filter(|id| self.can_run(*id));
            let count = runnable().count();
            if count > 0 {
                let chosen = self.random.random_range(0..count);
                let id = self.ready.iter().copied().filter(|id| self.can_run(*id)).nth(chosen);
                return self.run(id.expect("one of the runnable threads"));
            }
            if let Some(id) = self.settling.take() {
                return self.run(id);
            }
            let (due, _) = self.timers.first().expect("the simulation always has a timer");
            NOW.store(due.as_nanos() as u64, SeqCst);
        }
    }

    fn run(&mut self, id: usize) -> &'static Thread {
        self.ready.retain(|ready| *ready != id);
        self.switches += 1;
        NOW.fetch_add(SWITCH_TIME.as_nanos() as u64, SeqCst);
        self.threads[id].0
    }
}

fn lock() -> MutexGuard<'static, Option<Scheduler>> {
    SCHEDULER.try_lock().expect("only the running thread uses the scheduler")
}

fn with<T>(work: impl FnOnce(&mut Scheduler) -> T) -> T {
    work(lock().as_mut().expect("the simulation has started"))
}
