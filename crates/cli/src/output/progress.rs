//! The progress of a change in batches: a bar on a terminal, otherwise a line for each batch.

use indicatif::{ProgressBar, ProgressStyle};

use crate::exit::CliError;
use crate::output::out::Out;

/// A progress bar, or lines.
pub struct Progress {
    bar: Option<ProgressBar>,
}

impl Progress {
    /// Starts with `done` of `total` units, such as rows.
    pub fn new(done: u64, total: u64, units: &str, out: &Out<'_>) -> Self {
        let style = ProgressStyle::with_template(&format!(
            "{{bar:30}} {{human_pos}}/{{human_len}} {units} · {{per_sec}} · {{eta}} left"
        ));
        let bar = out.bars.then(|| {
            let bar = ProgressBar::new(total)
                .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
            bar.set_position(done);
            bar
        });
        Self { bar }
    }

    /// Reports that one more batch is applied.
    pub fn batch(&self, line: &str, units: u64, out: &mut Out<'_>) -> Result<(), CliError> {
        match &self.bar {
            Some(bar) => {
                bar.inc(units);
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
