//! Sets up the log on standard error, as text or as JSON.

mod filter;
mod json;
mod writer;

use std::io::Write;
use std::sync::OnceLock;

use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, fmt, registry};

pub use filter::Filter;
use writer::LogWriter;

const FILTER_VARIABLE: &str = "BAILIWICK_LOG";
const FORMAT_VARIABLE: &str = "BAILIWICK_LOG_FORMAT";

/// The options with which this process logs.
static ACTIVE: OnceLock<Options> = OnceLock::new();

#[derive(Clone, clap::Args)]
#[group(skip)]
pub struct Options {
    /// Log filter in `tracing` syntax, such as `debug`; logs are written to standard error
    /// [default: info]
    #[arg(long, global = true, env = FILTER_VARIABLE, value_name = "FILTER")]
    log: Option<String>,
    /// Log format; `json` writes one object per line
    #[arg(long, global = true, env = FORMAT_VARIABLE, value_name = "FORMAT", default_value = "text")]
    log_format: Format,
}

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    // An empty variable counts as unset.
    #[value(alias = "")]
    Text,
    Json,
}

/// The log of this process.
pub struct Log {
    format: Format,
    writer: LogWriter,
}

impl Log {
    /// Starts the thread that writes to standard error.
    pub fn open(options: &Options) -> Self {
        let notice = match options.log_format {
            Format::Text => writer::dropped_notice,
            Format::Json => json::dropped_notice,
        };
        Self { format: options.log_format, writer: LogWriter::start(std::io::stderr(), notice) }
    }

    /// Sends all events to this log. Fails if the filter is invalid.
    pub fn install(&self, options: &Options) -> Result<Filter, String> {
        let (filter_layer, filter) = Filter::new(options.log.clone());
        let writer = self.writer.clone();
        let lines = fmt::layer().with_writer(move || writer.clone()).with_ansi(false);
        let lines = match self.format {
            Format::Text => lines.boxed(),
            Format::Json => {
                json::log_panics(self.writer.clone());
                lines.event_format(json::JsonLines).boxed()
            }
        };
        registry().with(filter_layer).with(lines).init();
        filter.apply(None)?;
        ACTIVE.get_or_init(|| options.clone());
        Ok(filter)
    }

    /// Writes the error with which the process exits, whatever the filter. `eprintln` would block
    /// if nobody reads standard error.
    pub fn fatal(&mut self, error: &str) {
        let line = match self.format {
            Format::Text => format!("bailiwick-node: {error}\n"),
            Format::Json => json::fatal(error),
        };
        drop(self.writer.write_all(line.as_bytes()));
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        drop(self.writer.flush());
    }
}

/// The environment variables that make a child process log as this one does.
pub fn child_environment() -> impl Iterator<Item = (&'static str, &'static str)> {
    ACTIVE.get().into_iter().flat_map(|options| {
        let format = match options.log_format {
            Format::Text => "text",
            Format::Json => "json",
        };
        let filter = options.log.as_deref().map(|filter| (FILTER_VARIABLE, filter));
        filter.into_iter().chain([(FORMAT_VARIABLE, format)])
    })
}
