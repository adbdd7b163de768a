//! The process of one node, which a test starts, pauses and kills.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{File, OpenOptions};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bailiwick_storage::Planted;

use super::clock::Clock;
use super::ended::ended;
use super::slow_sync::SlowSync;
use super::wait::{BOUND, until};

/// The number of log lines that are printed when a test fails.
const TAIL_LINES: usize = 40;
/// The usual limit of open files.
const OPEN_FILES: u64 = 1_024;

/// A node's program with its configuration; running, paused or down.
#[derive(Debug)]
pub struct NodeProcess {
    program: Mutex<PathBuf>,
    env: Mutex<BTreeMap<String, String>>,
    config: PathBuf,
    log: PathBuf,
    namespace: Option<String>,
    clock: Option<Clock>,
    slow_sync: Option<SlowSync>,
    bug: Option<Planted>,
    child: Mutex<Option<Child>>,
}

impl NodeProcess {
    /// Describes a process without starting it. Its standard error is appended to `log` at every
    /// start.
    pub fn new(program: &Path, config: PathBuf, log: PathBuf) -> Self {
        Self {
            program: Mutex::new(program.to_owned()),
            env: Mutex::default(),
            config,
            log,
            namespace: None,
            clock: None,
            slow_sync: None,
            bug: None,
            child: Mutex::new(None),
        }
    }

    /// Runs the process in this network namespace.
    pub fn within(mut self, namespace: String) -> Self {
        self.namespace = Some(namespace);
        self
    }

    /// Gives the process its own clock.
    pub fn by_clock(mut self, clock: Clock) -> Self {
        self.clock = Some(clock);
        self
    }

    /// Gives the node a deliberate bug.
    pub fn with_bug(mut self, bug: Planted) -> Self {
        self.bug = Some(bug);
        self
    }

    /// Lets the test delay the syncs of the process.
    pub fn with_slow_sync(mut self, slow_sync: SlowSync) -> Self {
        self.slow_sync = Some(slow_sync);
        self
    }

    /// Returns the control of the process's sync delay.
    ///
    /// # Panics
    /// If the process has none.
    pub fn slow_sync(&self) -> &SlowSync {
        self.slow_sync.as_ref().expect("`Settings::slow_syncs` is set")
    }

    /// Returns the node's binary.
    pub fn program(&self) -> PathBuf {
        self.program.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the node's binary from the next start on.
    pub fn set_program(&self, program: &Path) {
        *self.program.lock().unwrap_or_else(PoisonError::into_inner) = program.to_owned();
    }

    /// Sets or unsets an environment variable from the next start on.
    pub fn set_env(&self, name: &str, value: Option<&str>) {
        let mut env = self.env.lock().unwrap_or_else(PoisonError::into_inner);
        match value {
            Some(value) => env.insert(name.to_owned(), value.to_owned()),
            None => env.remove(name),
        };
    }

    /// The clock of the process.
    ///
    /// # Panics
    /// If it has none of its own.
    pub fn clock(&self) -> &Clock {
        self.clock.as_ref().expect("a clock of its own")
    }

    /// Starts the process with as few open files as shells and services allow by default. The
    /// kernel kills it when the thread that started it ends, so that it doesn't outlive a killed
    /// test.
    pub fn start(&self) {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        assert!(child.is_none(), "`{}` runs already", self.config.display());
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&self.log)
            .expect("a log that can be written");
        let program = self.program();
        // `nsenter` becomes the node, so its process id is the node's. `ip netns exec` would give
        // the node its own mounts, which keep the other nodes' disks busy.
        let mut command = match &self.namespace {
            Some(namespace) => {
                let mut command = Command::new("nsenter");
                command.arg(format!("--net=/run/netns/{namespace}")).arg(&program);
                command
            }
            None => Command::new(&program),
        };
        command
            .args(["serve", "--config"])
            .arg(&self.config)
            .env("RUST_BACKTRACE", "1")
            .stdin(Stdio::null())
            .stdout(Stdio::from(log.try_clone().expect("a second handle of the log")))
            .stderr(Stdio::from(log));
        for (key, _) in
            std::env::vars_os().filter(|(key, _)| key.to_string_lossy().starts_with("BAILIWICK_"))
        {
            command.env_remove(key);
        }
        command.env("BAILIWICK_SHUTDOWN_DELAY_MS", "0");
        let mut preload = OsString::new();
        let clock = self.clock.iter().flat_map(Clock::environment);
        for (name, value) in clock.chain(self.slow_sync.iter().flat_map(SlowSync::environment)) {
            if name == "LD_PRELOAD" {
                preload.push(value);
                preload.push(" ");
                command.env(name, &preload);
            } else {
                command.env(name, value);
            }
        }
        command.envs(self.bug.map(|bug| ("BAILIWICK_PLANT", bug.name())));
        command.envs(self.env.lock().unwrap_or_else(PoisonError::into_inner).iter());
        prepare(&mut command);
        let started = command
            .spawn()
            .unwrap_or_else(|why| panic!("`{}` can't be started: {why}", program.display()));
        *child = Some(started);
    }

    /// The process id, or `None` if the process isn't running.
    pub fn pid(&self) -> Option<u32> {
        self.child.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(Child::id)
    }

    /// Sends SIGKILL, and returns once the process is gone.
    pub fn kill(&self) {
        if let Some(mut child) = self.child.lock().unwrap_or_else(PoisonError::into_inner).take() {
            child.kill().expect("a process of ours can be killed");
            child.wait().expect("a killed process ends");
        }
    }

    /// Sends SIGTERM and waits for the end of the process.
    ///
    /// # Panics
    /// If the process still runs after `within`; it is killed then.
    pub fn stop(&self, within: Duration) -> ExitStatus {
        let mut child =
            self.child.lock().unwrap_or_else(PoisonError::into_inner).take().expect("it runs");
        signal(child.id(), libc::SIGTERM);
        let in_time = ended(child.id(), within);
        if !in_time {
            child.kill().expect("a process of ours can be killed");
        }
        let status = child.wait().expect("a process that has ended can be waited for");
        assert!(in_time, "`{}` did not stop within {within:?} of SIGTERM", self.config.display());
        status
    }

    /// Sends SIGSTOP: the process exists, but does nothing until [`resume`](Self::resume).
    pub fn pause(&self) {
        signal(self.pid().expect("it runs"), libc::SIGSTOP);
    }

    /// Sends SIGCONT.
    pub fn resume(&self) {
        signal(self.pid().expect("it runs"), libc::SIGCONT);
    }

    /// The exit status of a process that ended by itself.
    pub fn ended(&self) -> Option<ExitStatus> {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        child.as_mut().and_then(|child| child.try_wait().ok().flatten())
    }

    /// Processor time it has used since it started, user and system.
    pub fn processor_time(&self) -> Duration {
        self.pid().map_or(Duration::ZERO, processor_time)
    }

    /// The last lines of the log.
    pub fn tail(&self) -> String {
        let text = std::fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
    }

    /// The path of the log.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// The whole log.
    pub fn log_text(&self) -> String {
        let mut text = String::new();
        if let Ok(mut file) = File::open(&self.log) {
            std::io::Read::read_to_string(&mut file, &mut text).expect("a log that can be read");
        }
        text
    }

    /// Waits until the log contains a text.
    pub async fn wait_for_log(&self, text: &str) {
        let is_logged = async || self.log_text().contains(text).then_some(()).ok_or(self.tail());
        until(text, BOUND, is_logged).await;
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Processor time that a process has used since it started, user and system.
pub fn processor_time(pid: u32) -> Duration {
    let text = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The command's name may contain spaces. The text after its closing parenthesis starts with the
    // third field.
    let fields: Vec<&str> =
        text.rsplit_once(')').map_or("", |(_, rest)| rest).split_whitespace().collect();
    let ticks: u64 =
        fields.iter().skip(11).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * 1_000 / ticks_per_second())
}

/// Sends a signal to a process that a test has started.
#[expect(unsafe_code, reason = "the standard library sends no signal but SIGKILL")]
pub fn signal(pid: u32, signal: i32) {
    let pid = i32::try_from(pid).expect("a process id");
    // SAFETY: plain system call on numbers; the process is one of ours that has not been waited
    // for.
    let sent = unsafe { libc::kill(pid, signal) };
    assert_eq!(sent, 0, "signal {signal} to process {pid}: {}", std::io::Error::last_os_error());
}

/// Gives a process the usual limit of open files, and has it killed when the thread that starts it
/// ends.
#[expect(unsafe_code, reason = "only the child itself can ask for this, between fork and exec")]
pub fn prepare(command: &mut Command) {
    // SAFETY: all three calls are async-signal-safe, and the closure touches only its own limit.
    unsafe {
        command.pre_exec(|| {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
            let mut files = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
            libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut files);
            files.rlim_cur = files.rlim_max.min(OPEN_FILES);
            libc::setrlimit(libc::RLIMIT_NOFILE, &raw const files);
            Ok(())
        });
    }
}

#[expect(unsafe_code, reason = "the standard library doesn't tell the length of a tick")]
fn ticks_per_second() -> u64 {
    // SAFETY: plain system call on a constant.
    u64::try_from(unsafe { libc::sysconf(libc::_SC_CLK_TCK) }).unwrap_or(100).max(1)
}
