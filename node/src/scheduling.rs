//! Tells Linux which threads answer checks, and which do work that can wait.

use std::io;
use std::time::Duration;

use rustix::process::{getpid, getpriority_process, setpriority_process};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use tracing::{debug, warn};

/// Time slices, on either side of the system's own of one to three milliseconds. A thread that wakes up may take the processor from one
/// with a longer slice. Neither gets more of the processor for that.
const PROMPT_SLICE: Duration = Duration::from_micros(200);
const PATIENT_SLICE: Duration = Duration::from_millis(4);

/// Marks this thread as one that answers checks.
pub fn be_prompt() {
    set_slice(PROMPT_SLICE)
        .unwrap_or_else(|error| debug!(%error, "checks keep the system's time slice"));
}

/// Marks this thread as one whose work can wait.
pub fn be_patient() {
    for error in [give_way(), leave_a_processor()].into_iter().filter_map(Result::err) {
        warn!(%error, "long questions hold up checks more than they need to");
    }
    set_slice(PATIENT_SLICE)
        .unwrap_or_else(|error| debug!(%error, "long questions keep the system's time slice"));
}

/// Leaves the first processor of this process to other threads, if it has several. A thread of low priority runs for a few
/// milliseconds once it has its turn, and checks that wait for its processor wait that long.
fn leave_a_processor() -> io::Result<()> {
    // Those of the main thread: whoever started this one may have left the first already.
    let mut processors = sched_getaffinity(Some(getpid()))?;
    if let Some(first) = (0..CpuSet::MAX_CPU).find(|at| processors.is_set(*at))
        && processors.count() > 1
    {
        processors.unset(first);
        sched_setaffinity(None, &processors)?;
    }
    Ok(())
}

/// Lets the system prefer other threads to this one.
fn give_way() -> io::Result<()> {
    const NICENESS: i32 = 10;
    // On Linux, that of this thread alone. It begins with that of whoever started it.
    if getpriority_process(None)? < NICENESS {
        setpriority_process(None, NICENESS)?;
    }
    Ok(())
}

/// Sets the time slice of this thread, and keeps its policy and niceness. Linux before 6.12 ignores it; see `sched_setattr(2)`.
fn set_slice(slice: Duration) -> io::Result<()> {
    let attributes = libc::sched_attr {
        size: size_of::<libc::sched_attr>() as u32,
        sched_policy: 0,
        sched_flags: libc::SCHED_FLAG_KEEP_POLICY as u64,
        sched_nice: getpriority_process(None)?,
        sched_priority: 0,
        sched_runtime: slice.as_nanos() as u64,
        sched_deadline: 0,
        sched_period: 0,
    };
    // SAFETY: the call only reads `attributes`, which outlives it and states its own size.
    #[expect(unsafe_code, reason = "neither std nor rustix has this call")]
    let failed =
        unsafe { libc::syscall(libc::SYS_sched_setattr, 0, &raw const attributes, 0) } != 0;
    if failed { Err(io::Error::last_os_error()) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_slice_leaves_a_thread_as_nice_as_it_was() {
        let niceness = std::thread::spawn(|| {
            setpriority_process(None, 19)?;
            set_slice(PROMPT_SLICE)?;
            io::Result::Ok(getpriority_process(None)?)
        });
        assert_eq!(niceness.join().unwrap().unwrap(), 19);
    }
}
