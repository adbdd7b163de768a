//! The record of a run: faults, the nodes' logs and the clients' requests, in virtual time.

use std::fmt::Display;
use std::io::Write;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use tracing_subscriber::EnvFilter;

use crate::machine::Process;
use crate::scheduler::{self, now};

/// The log events that are traced, unless `RUST_LOG` selects others.
const LOG_FILTER: &str = "warn,bailiwick=info,openraft=error,tarpc=off";
/// How many of the last log lines a timeline shows.
const TIMELINE_LOG_LINES: usize = 40;

static LINES: Mutex<Vec<(Kind, String)>> = Mutex::new(Vec::new());
static IS_PRINTED: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Event,
    Log,
    Request,
}

/// Starts tracing the nodes' logs. With `is_printed`, every line is also printed at once.
pub fn start(is_printed: bool) {
    IS_PRINTED.store(is_printed, SeqCst);
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| LOG_FILTER.into());
    let format = tracing_subscriber::fmt().without_time().with_ansi(false).with_target(false);
    format.with_env_filter(filter).with_writer(|| NodeLog).init();
}

/// Records a fault, a repair or another step of the simulation.
pub fn event(text: impl Display) {
    record(Kind::Event, format_args!("== {text}"));
}

/// Records a client's request and its answer.
pub fn request(text: impl Display) {
    record(Kind::Request, text);
}

/// A hash of all lines, and of how the threads took turns.
pub fn hash() -> String {
    let mut digest = ring::digest::Context::new(&ring::digest::SHA256);
    LINES.lock().unwrap().iter().for_each(|(_, line)| digest.update(line.as_bytes()));
    digest.update(&scheduler::switches().to_le_bytes());
    digest.finish().as_ref()[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Prints all events, and the last lines of the nodes' logs.
pub fn print_timeline() {
    if IS_PRINTED.load(SeqCst) {
        return;
    }
    let lines = LINES.lock().unwrap();
    let mut logs_left = lines.iter().filter(|(kind, _)| *kind == Kind::Log).count();
    for (kind, line) in lines.iter() {
        logs_left -= usize::from(*kind == Kind::Log);
        if *kind == Kind::Event || (*kind == Kind::Log && logs_left < TIMELINE_LOG_LINES) {
            println!("{line}");
        }
    }
}

fn record(kind: Kind, text: impl Display) {
    let line = format!("{:10.6} {text}", now().as_secs_f64());
    if IS_PRINTED.load(SeqCst) {
        println!("{line}");
    }
    LINES.lock().unwrap().push((kind, line));
}

struct NodeLog;

impl Write for NodeLog {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        let (machine, text) = (Process::current().machine.index, String::from_utf8_lossy(line));
        record(Kind::Log, format_args!("machine {machine} {}", text.trim()));
        Ok(line.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
