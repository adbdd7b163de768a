//! What a test is doing, phase by phase, and when it fails the command that runs it again.

use std::io::Write;
use std::time::Instant;

/// A test in named phases. Dropped while panicking, it prints how to reproduce the failure.
#[derive(Debug)]
pub struct Story {
    name: &'static str,
    /// The command that runs the test again.
    again: String,
    began: Instant,
}

impl Story {
    /// Begins the story of the test with this path, as the test runner shows it.
    pub fn begin(name: &'static str) -> Self {
        Self::begin_by(name, format!("scripts/test {name}"))
    }

    /// Like [`begin`](Self::begin), with the environment variables that the test was run with, such
    /// as `ROUNDS=50`.
    pub fn begin_with(name: &'static str, settings: impl Into<String>) -> Self {
        let settings: String = settings.into();
        Self::begin_by(name, format!("{settings} scripts/test {name}").trim_start().to_owned())
    }

    /// Like [`begin`](Self::begin), for what this command runs instead of `scripts/test`.
    pub fn begin_by(name: &'static str, again: String) -> Self {
        Self { name, again, began: Instant::now() }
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

impl Drop for Story {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("reproduce: {}", self.again);
        }
    }
}
