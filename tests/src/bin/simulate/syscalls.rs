//! Replaces the functions of the C library through which threads, time and randomness reach the
//! node's code. The linker prefers these definitions to the library's. On a thread outside the
//! simulation, each of them calls the original.
//!
//! # Safety
//! Every function has the signature and the contract of the C function with its name.

#![expect(unsafe_code, reason = "only C functions can replace those of the C library")]

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::{c_char, c_int, c_long, c_uint, c_void};
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use libc::{clockid_t, pthread_attr_t, pthread_t, timespec};

use crate::machine::{DISK_BYTES, Process};
use crate::scheduler::{self, Thread, current, now};

/// The C library's function with this name and type.
macro_rules! original {
    ($name:literal, $type:ty) => {{
        static ORIGINAL: LazyLock<$type> = LazyLock::new(|| {
            // SAFETY: the C library has this function, and the caller states its type.
            unsafe {
                std::mem::transmute::<*mut c_void, $type>(libc::dlsym(
                    libc::RTLD_NEXT,
                    $name.as_ptr(),
                ))
            }
        });
        *ORIGINAL
    }};
}

type StartRoutine = extern "C" fn(*mut c_void) -> *mut c_void;

/// The simulated threads that have been created and have not ended.
static UNFINISHED: Mutex<BTreeSet<pthread_t>> = Mutex::new(BTreeSet::new());

thread_local! {
    /// The process of the next thread that this one creates, if that is not its own.
    static NEW_PROCESS: Cell<Option<&'static Process>> = const { Cell::new(None) };
    /// The first thread-local value of a thread is dropped last.
    static EXIT: ExitGuard = const { ExitGuard };
}

/// Starts the first thread of a process.
pub fn spawn(process: &'static Process, main: impl FnOnce() + Send + 'static) {
    NEW_PROCESS.set(Some(process));
    let builder = std::thread::Builder::new().stack_size(8 << 20);
    builder.spawn(main).expect("a new thread");
}

/// Waits until a thread's gate is opened, and closes it again.
pub fn pass_gate(gate: &AtomicU32) {
    while gate.swap(0, SeqCst) == 0 {
        gate_futex(gate, libc::FUTEX_WAIT, 0);
    }
}

/// Lets the thread behind a gate run.
pub fn open_gate(gate: &AtomicU32) {
    gate.store(1, SeqCst);
    gate_futex(gate, libc::FUTEX_WAKE, 1);
}

/// Keeps all threads on one CPU, where a switch between them is several times faster.
pub fn pin_to_cpu(index: usize) {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
    let allowed = sched_getaffinity(None).expect("the allowed CPUs");
    let cpus: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu)).collect();
    let mut chosen = CpuSet::new();
    chosen.set(cpus[index % cpus.len()]);
    sched_setaffinity(None, &chosen).expect("an allowed CPU");
}

/// Ends the whole simulation. Destructors would wait for threads that never run again.
pub fn exit(code: c_int) -> ! {
    // SAFETY: this function has no preconditions.
    unsafe { libc::_exit(code) }
}

fn gate_futex(gate: &AtomicU32, operation: c_int, value: c_long) {
    let operation = c_long::from(operation | libc::FUTEX_PRIVATE_FLAG);
    // SAFETY: the gate outlives the call.
    unsafe {
        original_syscall(libc::SYS_futex, [gate.as_ptr() as c_long, operation, value, 0, 0, 0])
    };
}

unsafe fn original_syscall(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    let original = original!(c"syscall", unsafe extern "C" fn(c_long, ...) -> c_long);
    unsafe { original(number, a, b, c, d, e, f) }
}

fn fail(errno: c_int) -> c_int {
    // SAFETY: every thread has an `errno`.
    unsafe { *libc::__errno_location() = errno };
    -1
}

fn duration_of(time: &timespec) -> Duration {
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// The locks of `std` and `parking_lot` use `futex`, and `ring` uses `getrandom`, through this.
/// Linux passes variadic integers like fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    unsafe {
        match (current(), number) {
            (Some(thread), libc::SYS_futex) => {
                let timeout = d as *const timespec;
                futex(thread, a as *mut u32, b as c_int, c as u32, timeout).into()
            }
            // Only mimalloc passes flags. It gets the kernel's numbers, because the moment at which
            // it asks depends on addresses, and would shift the thread's sequence.
            (Some(_), libc::SYS_getrandom) if c as c_uint == 0 => {
                getrandom(a as *mut u8, b as usize, 0) as c_long
            }
            _ => original_syscall(number, [a, b, c, d, e, f]),
        }
    }
}

unsafe fn futex(
    thread: &Thread,
    word: *mut u32,
    operation: c_int,
    value: u32,
    timeout: *const timespec,
) -> c_int {
    let since = match operation & !libc::FUTEX_PRIVATE_FLAG {
        libc::FUTEX_WAKE => return thread.wake(word as usize, value as usize) as c_int,
        libc::FUTEX_WAIT => now(),
        // This timeout is a time of the monotonic clock.
        libc::FUTEX_WAIT_BITSET => Duration::ZERO,
        other => panic!("the futex operation {other} is not simulated"),
    };
    if unsafe { *word } != value {
        return fail(libc::EAGAIN);
    }
    let deadline = unsafe { timeout.as_ref() }.map(|timeout| since + duration_of(timeout));
    if thread.block(Some(word as usize), deadline) { 0 } else { fail(libc::ETIMEDOUT) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_create(
    handle: *mut pthread_t,
    attributes: *const pthread_attr_t,
    routine: StartRoutine,
    argument: *mut c_void,
) -> c_int {
    struct Start(&'static Thread, StartRoutine, *mut c_void);

    extern "C" fn start(start: *mut c_void) -> *mut c_void {
        // SAFETY: the creating thread has given up this box.
        let Start(thread, routine, argument) = *unsafe { Box::from_raw(start.cast()) };
        thread.enter();
        EXIT.with(|_| ());
        routine(argument)
    }

    let original = original!(
        c"pthread_create",
        unsafe extern "C" fn(
            *mut pthread_t,
            *const pthread_attr_t,
            StartRoutine,
            *mut c_void,
        ) -> c_int
    );
    let Some(parent) = current() else {
        return unsafe { original(handle, attributes, routine, argument) };
    };
    let thread = scheduler::add_thread(NEW_PROCESS.take().unwrap_or(parent.process));
    let boxed = Box::into_raw(Box::new(Start(thread, routine, argument)));
    let error = unsafe { original(handle, attributes, start, boxed.cast()) };
    assert_eq!(error, 0, "cannot create a thread");
    UNFINISHED.lock().unwrap().insert(unsafe { *handle });
    0
}

struct ExitGuard;

impl Drop for ExitGuard {
    fn drop(&mut self) {
        // SAFETY: this function has no preconditions.
        let handle = unsafe { libc::pthread_self() };
        UNFINISHED.lock().unwrap().remove(&handle);
        current().expect("a simulated thread").exit(handle as usize);
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn pthread_join(handle: pthread_t, result: *mut *mut c_void) -> c_int {
    if let Some(thread) = current().filter(|_| UNFINISHED.lock().unwrap().contains(&handle)) {
        thread.block(Some(handle as usize), None);
    }
    let original =
        original!(c"pthread_join", unsafe extern "C" fn(pthread_t, *mut *mut c_void) -> c_int);
    unsafe { original(handle, result) }
}

/// Locks spin a few times before they block, which cannot help while only one thread runs.
#[unsafe(no_mangle)]
extern "C" fn sched_yield() -> c_int {
    current().map_or_else(|| original!(c"sched_yield", extern "C" fn() -> c_int)(), |_| 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    let Some(thread) = current() else {
        let arguments = [clock.into(), time as c_long, 0, 0, 0, 0];
        return unsafe { original_syscall(libc::SYS_clock_gettime, arguments) } as c_int;
    };
    thread.yield_if_spinning();

    let read = match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => thread.process.machine.wall_clock(),
        _ => now(),
    };
    unsafe {
        *time = timespec { tv_sec: read.as_secs() as i64, tv_nsec: read.subsec_nanos().into() }
    };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(
    clock: clockid_t,
    flags: c_int,
    time: *const timespec,
    left: *mut timespec,
) -> c_int {
    let Some(thread) = current() else {
        let original = original!(
            c"clock_nanosleep",
            unsafe extern "C" fn(clockid_t, c_int, *const timespec, *mut timespec) -> c_int
        );
        return unsafe { original(clock, flags, time, left) };
    };
    let since = if flags == libc::TIMER_ABSTIME { Duration::ZERO } else { now() };
    thread.block(None, Some(since + duration_of(unsafe { &*time })));
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int {
    match unsafe { clock_nanosleep(libc::CLOCK_MONOTONIC, 0, time, left) } {
        0 => 0,
        errno => fail(errno),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: c_uint) -> isize {
    let Some(thread) = current() else {
        let arguments = [buffer as c_long, length as c_long, flags.into(), 0, 0, 0];
        return unsafe { original_syscall(libc::SYS_getrandom, arguments) } as isize;
    };
    if length > 0 {
        thread.fill_random(unsafe { std::slice::from_raw_parts_mut(buffer, length) });
    }
    length as isize
}

/// Takes as long as the machine's disk does. The real files are temporary, and are never synced.
#[unsafe(no_mangle)]
extern "C" fn fsync(file: c_int) -> c_int {
    match current() {
        Some(thread) => thread.process.sync().map_or_else(|_| fail(libc::ENOSPC), |()| 0),
        None => original!(c"fsync", extern "C" fn(c_int) -> c_int)(file),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn statvfs(path: *const c_char, status: *mut libc::statvfs) -> c_int {
    let Some(thread) = current() else {
        let original =
            original!(c"statvfs", unsafe extern "C" fn(*const c_char, *mut libc::statvfs) -> c_int);
        return unsafe { original(path, status) };
    };
    let free = thread.process.machine.faults().free_bytes.unwrap_or(DISK_BYTES);
    unsafe {
        *status = std::mem::zeroed();
        ((*status).f_frsize, (*status).f_blocks, (*status).f_bavail) = (1, DISK_BYTES, free);
    }
    0
}

/// Ends only the calling node, as its watchdog intends.
#[unsafe(no_mangle)]
extern "C" fn abort() -> ! {
    if let Some(thread) = current().filter(|thread| thread.process.is_node()) {
        thread.process.exited(Err("aborted".to_owned()));
        thread.block(None, None);
    }
    original!(c"abort", extern "C" fn() -> !)()
}
