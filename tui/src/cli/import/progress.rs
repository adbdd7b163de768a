//! The progress of an import: a bar on a terminal, otherwise a line for each batch.

use indicatif::{ProgressBar, ProgressStyle};

use crate::cli::exit::CliError;
use crate::cli::out::Out;

/// A progress bar, or lines.
pub struct Progress {
    bar: Option<ProgressBar>,
}

impl Progress {
    /// Starts with `done` of `rows` rows.
    pub fn new(done: u64, rows: u64, out: &Out<'_>) -> Self {
        let style = ProgressStyle::with_template(
            "{bar:30} {human_pos}/{human_len} rows · {per_sec} · {eta} left",
        );
        let bar = out.bars.then(|| {
            let bar = ProgressBar::new(rows)
                .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
            bar.set_position(done);
            bar
        });
        Self { bar }
    }

    /// Reports that one more batch is applied.
    pub fn batch(&self, line: &str, rows: u64, out: &mut Out<'_>) -> Result<(), CliError> {
        match &self.bar {
            Some(bar) => {
                bar.inc(rows);
                Ok(())
            }
            None => out.note(line),
        }
    }

    /// Removes the bar.
    pub fn end(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
