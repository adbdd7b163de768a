//! Measures the CPU time and the memory of a node's process.

use std::io;
use std::time::{Duration, Instant};

/// The period over which a node's load is sampled. An idle node repeats its work within it.
const WINDOW: Duration = Duration::from_millis(100);
/// The share of a core below which a node counts as idle.
const IDLE_LOAD_MAX: f64 = 0.1;
/// The number of windows whose median is the idle load.
const BASELINE_WINDOWS: usize = 5;
/// How long a node may go on working after it has answered.
const IDLE_WITHIN: Duration = Duration::from_secs(120);

/// What an operation has cost.
pub struct Cost {
    /// The node's CPU time, less what it would have used while idle.
    pub cpu_ms: f64,
    /// The time until the caller had the answer.
    pub elapsed: Duration,
}

/// A measurement in progress.
pub struct Meter {
    pid: u32,
    idle_load: f64,
    started: Instant,
    cpu_at_start: Duration,
}

impl Meter {
    /// Waits until the node has finished earlier work, and starts to measure.
    pub async fn start(pid: u32) -> Result<Self, String> {
        let idle_load = wait_until_idle(pid, BASELINE_WINDOWS).await?;
        Ok(Self { pid, idle_load, started: Instant::now(), cpu_at_start: cpu_time(pid)? })
    }

    /// Waits until the node is idle again, so that the cost includes work after the answer, such as
    /// writing the state to disk.
    pub async fn stop(self) -> Result<Cost, String> {
        let elapsed = self.started.elapsed();
        wait_until_idle(self.pid, 1).await?;

        let used = cpu_time(self.pid)? - self.cpu_at_start;
        let idle = self.started.elapsed().mul_f64(self.idle_load);
        Ok(Cost { cpu_ms: used.saturating_sub(idle).as_secs_f64() * 1e3, elapsed })
    }
}

pub fn resident_mib(pid: u32) -> Result<f64, String> {
    status_mib(pid, "VmRSS:")
}

pub fn peak_resident_mib(pid: u32) -> Result<f64, String> {
    status_mib(pid, "VmHWM:")
}

fn status_mib(pid: u32, label: &str) -> Result<f64, String> {
    let path = format!("/proc/{pid}/status");
    let status = std::fs::read_to_string(&path).map_err(|error| format!("{path}: {error}"))?;
    let value = status.split_whitespace().skip_while(|word| *word != label).nth(1);
    let kib = value.and_then(|value| value.parse::<f64>().ok());
    kib.map(|kib| kib / 1024.0).ok_or_else(|| format!("{path} lacks `{label}`: the node has ended"))
}

/// Waits for consecutive idle windows, and returns their median load as a share of a core.
async fn wait_until_idle(pid: u32, windows: usize) -> Result<f64, String> {
    let deadline = Instant::now() + IDLE_WITHIN;
    let mut loads = Vec::new();
    while loads.len() < windows {
        let load = sample_load(pid).await?;
        if load < IDLE_LOAD_MAX {
            loads.push(load);
        } else if Instant::now() < deadline {
            loads.clear();
        } else {
            return Err(format!("the node is still busy after {IDLE_WITHIN:?}"));
        }
    }

    loads.sort_by(f64::total_cmp);
    Ok(loads[windows / 2])
}

async fn sample_load(pid: u32) -> Result<f64, String> {
    let started = Instant::now();
    let before = cpu_time(pid)?;
    tokio::time::sleep(WINDOW).await;
    Ok((cpu_time(pid)? - before).div_duration_f64(started.elapsed()))
}

/// Reads a process's CPU clock. It counts nanoseconds, whereas `/proc/PID/stat` counts ticks of
/// 10 ms, and it includes the threads that have ended.
#[expect(unsafe_code, reason = "the standard library has no CPU clocks")]
fn cpu_time(pid: u32) -> Result<Duration, String> {
    let mut clock: libc::clockid_t = 0;
    // SAFETY: the call only writes to `clock`.
    let code = unsafe { libc::clock_getcpuclockid(pid.cast_signed(), &raw mut clock) };
    if code != 0 {
        return Err(format!("the node has no CPU clock: {}", io::Error::from_raw_os_error(code)));
    }

    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call only writes to `time`.
    if unsafe { libc::clock_gettime(clock, &raw mut time) } != 0 {
        return Err(format!("cannot read the node's CPU clock: {}", io::Error::last_os_error()));
    }
    Ok(Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
}
