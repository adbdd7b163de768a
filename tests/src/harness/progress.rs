//! Prints what a test is doing, phase by phase.

use std::io::Write;
use std::time::Instant;

/// Prints the phases of a test. On a panic, it also prints how to reproduce the failure.
#[derive(Debug)]
pub struct Progress {
    name: String,
    /// The command that runs the test again.
    again: String,
    began: Instant,
}

impl Progress {
    /// Begins to report on the running test. The test runner names the thread after the test.
    pub fn begin() -> Self {
        let thread = std::thread::current();
        let name = thread.name().unwrap_or_default();
        let rounds = std::env::var("ROUNDS").map(|rounds| format!("ROUNDS={rounds} "));
        Self::begin_by(name, format!("{}scripts/test {name}", rounds.unwrap_or_default()))
    }

    /// Like [`begin`](Self::begin), for what this command runs instead of `scripts/test`.
    pub fn begin_by(name: &str, again: String) -> Self {
        Self { name: name.to_owned(), again, began: Instant::now() }
    }

    /// Reports that this machine lacks something that the test needs. The reason is appended to the
    /// file named by `SKIPPED`, which `scripts/test` prints at the end.
    ///
    /// # Panics
    /// If `CI` is set: continuous integration must run every test.
    pub fn skipped(&self, why: &str) {
        let ci = std::env::var("CI").unwrap_or_default();
        assert!(matches!(ci.as_str(), "" | "0" | "false"), "CI must not skip this test: {why}");
        self.note(&format!("skipped: {why}"));
        if let Some(path) = std::env::var_os("SKIPPED") {
            let mut file = std::fs::OpenOptions::new()
                .append(true)
                .create(true)
                .open(path)
                .expect("a file for what was skipped");
            writeln!(file, "skipped {}: {why}", self.name).expect("written");
        }
    }

    /// Prints the phase that begins.
    pub fn phase(&self, what: &str) {
        self.note(&format!("— {what}"));
    }

    /// Prints something that the test has seen.
    pub fn note(&self, what: &str) {
        eprintln!("{} {:>7.3} s {what}", self.name, self.began.elapsed().as_secs_f64());
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("reproduce: {}", self.again);
        }
    }
}
