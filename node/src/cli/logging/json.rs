//! Formats the log as one flat JSON object per line.
//!
//! The JSON formatter of `tracing-subscriber` repeats a key if an event has a field such as
//! `target`, which openraft uses, and it cannot format the lines that bypass the filter.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt;
use std::io::Write;

use serde_json::Value;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use super::writer::LogWriter;

/// The target of the lines that are not events.
const OWN_TARGET: &str = "bailiwick_node";

/// Formats each event as a line of JSON.
pub struct JsonLines;

impl<S, N> FormatEvent<S, N> for JsonLines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = Line::new(*event.metadata().level(), event.metadata().target(), "");
        event.record(&mut line);
        writer.write_str(&line.finish())
    }
}

/// The line for the error with which the process exits.
pub fn fatal(error: &str) -> String {
    let mut line = Line::new(Level::ERROR, OWN_TARGET, "exiting");
    line.add("error", error);
    line.finish()
}

/// The line that reports dropped lines.
pub fn dropped_notice(dropped: u64) -> String {
    let mut line = Line::new(Level::WARN, OWN_TARGET, "log output blocked");
    line.add("dropped", dropped);
    line.finish()
}

/// Replaces the panic hook, which prints several lines of text.
pub fn log_panics(writer: LogWriter) {
    std::panic::set_hook(Box::new(move |panic| {
        let mut line = Line::new(Level::ERROR, OWN_TARGET, "panic");
        line.add("error", panic.payload_as_str());
        line.add("location", panic.location().map(ToString::to_string));
        line.add("thread", std::thread::current().name());
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            line.add("backtrace", backtrace.to_string());
        }
        // The process may be about to abort, so the line is flushed at once.
        let mut writer = writer.clone();
        drop(writer.write_all(line.finish().as_bytes()).and_then(|()| writer.flush()));
    }));
}

/// One line of the log.
struct Line {
    level: Level,
    target: Value,
    message: Value,
    fields: Vec<(String, Value)>,
}

impl Line {
    fn new(level: Level, target: &str, message: &str) -> Self {
        Self { level, target: target.into(), message: message.into(), fields: Vec::new() }
    }

    fn add(&mut self, name: &str, value: impl Into<Value>) {
        match name {
            "message" => self.message = value.into(),
            // Libraries that use the `log` crate pass their metadata as fields.
            "log.target" => self.target = value.into(),
            "log.module_path" | "log.file" | "log.line" => {}
            "timestamp" | "level" | "target" => {
                self.fields.push((format!("{name}_"), value.into()))
            }
            _ => self.fields.push((name.to_owned(), value.into())),
        }
    }

    fn finish(self) -> String {
        let Self { level, target, message, fields } = self;
        let mut timestamp = String::new();
        // Writing to a string cannot fail.
        let _infallible = SystemTime.format_time(&mut Writer::new(&mut timestamp));
        let mut text = format!(
            r#"{{"timestamp":"{timestamp}","level":"{level}","target":{target},"message":{message}"#
        );
        for (name, value) in fields {
            text.push_str(&format!(",{}:{value}", Value::from(name)));
        }
        text + "}\n"
    }
}

impl Visit for Line {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.add(field.name(), value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add(field.name(), value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add(field.name(), value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add(field.name(), value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field.name(), value);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add(field.name(), format!("{value:?}"));
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use serde_json::json;

    use super::super::{Format, Log, Options};
    use super::*;

    /// Set for the process that the test starts, because a subscriber and a hook are global.
    const CHILD: &str = "LOG_AND_PANIC";

    #[test]
    fn events_errors_and_panics_are_flat_objects() {
        if std::env::var_os(CHILD).is_some() {
            let options = Options { log: Some("warn".to_owned()), log_format: Format::Json };
            let mut log = Log::open(&options);
            log.install(&options).unwrap();
            tracing::info!("filtered out");
            tracing::warn!(target: "raft", { target = 3, up = true, text = "a\n\"b\"" }, "event");
            log.fatal("line 1\nline 2");
            panic!("at\nlast");
        }
        let name = "cli::logging::json::tests::events_errors_and_panics_are_flat_objects";
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", name])
            .envs([(CHILD, "1"), ("RUST_BACKTRACE", "0")])
            .output()
            .unwrap();
        let log = String::from_utf8(output.stderr).unwrap();
        let mut lines: Vec<Value> =
            log.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
        for line in &mut lines {
            let timestamp = line.as_object_mut().unwrap().remove("timestamp").unwrap();
            assert!(timestamp.as_str().is_some_and(|at| at.ends_with('Z')), "{log}");
        }
        let [event, fatal, panic] = &lines[..] else { panic!("{log}") };
        let expected = json!({"level": "WARN", "target": "raft", "message": "event",
            "target_": 3, "up": true, "text": "a\n\"b\""});
        assert_eq!(*event, expected);
        assert_eq!([&fatal["message"], &fatal["error"]], ["exiting", "line 1\nline 2"]);
        assert_eq!([&panic["message"], &panic["error"]], ["panic", "at\nlast"]);
        assert!(panic["location"].as_str().unwrap().contains("json.rs:"), "{log}");
    }

    #[test]
    fn dropped_lines_are_reported_as_json() {
        assert_eq!(serde_json::from_str::<Value>(&dropped_notice(3)).unwrap()["dropped"], 3);
    }
}
