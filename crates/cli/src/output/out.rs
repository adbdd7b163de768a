//! Output: results go to standard output, everything else to standard error.
//! All text is escaped on the way.

use std::io::{self, Write};

use serde_json::Value;
use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

use crate::escape::{for_output, safe, safe_json};
use crate::exit::{CliError, Exit};
use crate::output::render::{Block, Report, Text};
use crate::output::{bands, table};

/// Where output goes.
pub struct Out<'a> {
    /// Results.
    pub stdout: &'a mut dyn Write,
    /// Everything else.
    pub stderr: &'a mut dyn Write,
    /// Whether results are printed as JSON.
    pub json: bool,
    /// Whether tables are printed as CSV.
    pub csv: bool,
    /// Whether standard error is a terminal, so that a progress bar can be drawn.
    pub bars: bool,
    /// The width of the terminal that results go to. None if they go to a file or another program,
    /// which gets them unchanged.
    pub columns: Option<usize>,
    /// The flags that lead to the same cluster and org again, each with a blank after it. Commands
    /// in remarks get them.
    pub again: String,
    /// What the exit code says if the reader of the results ends before all are printed.
    pub verdict: Exit,
    /// Receives the number of an import's applied batches.
    pub on_batch: Option<&'a dyn Fn(usize)>,
}

impl Out<'_> {
    /// Prints a result as text or as JSON, and returns its exit code.
    pub(crate) fn report(&mut self, result: &dyn Report) -> Result<Exit, CliError> {
        self.verdict = result.exit();
        if self.json {
            self.value(&result.to_json()?)?;
        } else {
            let is_for_terminal = self.columns.is_some() && !self.csv;
            let mut text = Text { is_for_terminal, ..Text::default() };
            result.render(&mut text);
            self.text(&if self.csv { text.into_csv()? } else { text })?;
        }
        for remark in result.remarks() {
            self.note(&remark)?;
        }
        Ok(self.verdict)
    }

    fn text(&mut self, text: &Text) -> Result<(), CliError> {
        for block in &text.blocks {
            match block {
                Block::Line(line) => self.line(line)?,
                Block::Table { header, rows } => {
                    let table = table::layout(header, rows, self.columns);
                    self.lines(table.lines)?;
                    let room = self.columns.unwrap_or(usize::MAX);
                    for line in table.note.iter().flat_map(|note| wrap(note, room)) {
                        self.note(&line)?;
                    }
                }
                Block::Grid(rows) => self.lines(bands::lines(rows, self.columns))?,
                Block::Raw(content) => self.raw(content.as_bytes())?,
                Block::Note(note) => self.note(note)?,
            }
        }
        Ok(())
    }

    /// A line of a result.
    pub fn line(&mut self, text: &str) -> Result<(), CliError> {
        Ok(writeln!(self.stdout, "{}", for_output(text, self.columns.is_some()))?)
    }

    /// Several lines of a result.
    pub fn lines(
        &mut self,
        lines: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<(), CliError> {
        lines.into_iter().try_for_each(|line| self.line(line.as_ref()))
    }

    /// A result as one line of JSON.
    pub fn value(&mut self, value: &Value) -> Result<(), CliError> {
        Ok(writeln!(self.stdout, "{}", safe_json(value))?)
    }

    /// A remark beside the result. That nobody reads remarks, or that their terminal is gone, is no
    /// reason to end in the middle of a change.
    pub fn note(&mut self, text: &str) -> Result<(), CliError> {
        let _unread = writeln!(self.stderr, "{}", for_output(&self.leading_here(text), self.bars));
        Ok(())
    }

    /// Adds the flags to commands of this program that have none yet.
    fn leading_here(&self, text: &str) -> String {
        let mut parts = text.split("`bailiwick ");
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |told, rest| {
            told + "`bailiwick " + if rest.starts_with('-') { "" } else { &self.again } + rest
        })
    }

    /// Prints the content of a file. A terminal gets it with escapes, so that nothing in it acts
    /// there.
    pub fn raw(&mut self, bytes: &[u8]) -> Result<(), CliError> {
        if self.columns.is_none() {
            return Ok(self.stdout.write_all(bytes)?);
        }
        let text = String::from_utf8_lossy(bytes);
        let shown: Vec<String> = text
            .split('\n')
            .map(|line| line.split('\t').map(safe).collect::<Vec<_>>().join("\t"))
            .collect();
        Ok(write!(self.stdout, "{}", shown.join("\n"))?)
    }

    /// Waits until everything is written.
    pub fn flush(&mut self) -> io::Result<()> {
        self.stdout.flush()?;
        self.stderr.flush()
    }
}

/// An escaped line of a rendered result.
pub(crate) struct RenderedLine {
    pub text: String,
    /// Whether the command line would print it to standard error.
    pub is_note: bool,
}

/// Renders a result for the console, with tables fitted to `columns`.
pub(crate) fn to_lines(
    result: &dyn Report,
    json: bool,
    columns: usize,
) -> Result<Vec<RenderedLine>, CliError> {
    let mut text = Text { is_for_terminal: true, ..Text::default() };
    if json {
        text.line(safe_json(&result.to_json()?));
    } else {
        result.render(&mut text);
    }
    text.blocks.extend(result.remarks().into_iter().map(Block::Note));
    let line = |text: &String| RenderedLine { text: for_output(text, true), is_note: false };
    let mut lines = Vec::new();
    for block in &text.blocks {
        match block {
            Block::Line(text) => lines.push(line(text)),
            Block::Table { header, rows } => {
                let table = table::layout(header, rows, Some(columns));
                lines.extend(table.lines.iter().map(line));
                lines.extend(table.note.map(|text| RenderedLine { text, is_note: true }));
            }
            Block::Grid(rows) => lines.extend(bands::lines(rows, Some(columns)).iter().map(line)),
            Block::Raw(content) => lines.extend(content.lines().map(|text| line(&text.to_owned()))),
            Block::Note(note) => lines.push(RenderedLine { text: safe(note), is_note: true }),
        }
    }
    Ok(lines)
}

/// The width of a text on a terminal. Characters that are drawn together are counted as the console
/// counts them.
pub(crate) fn width(text: &str) -> usize {
    text.graphemes(true).map(UnicodeWidthStr::width).sum()
}

/// Wraps a text to lines of this width. A word that is wider has a line of its own.
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    if width(text) <= columns {
        return vec![text.to_owned()];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.is_empty() => line.push_str(word),
            Some(line) if width(line) + 1 + width(word) <= columns => line.extend([" ", word]),
            Some(_) | None => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::escape::{is_unsafe, isolate_right_to_left};
    use serde_json::json;

    #[test]
    fn nothing_printed_acts_on_a_terminal() {
        assert_eq!(safe("a\u{1b}[2Jb\u{202e}c\u{9b}d"), "a\\u{1b}[2Jb\\u{202e}c\\u{9b}d");
        let value = json!({"name": "a\u{1b}b\u{202e}c\u{7f}"});
        let text = safe_json(&value);
        assert!(!text.contains(is_unsafe), "{text:?}");
        assert_eq!(serde_json::from_str::<Value>(&text).ok(), Some(value));
    }

    #[test]
    fn names_from_right_to_left_dont_reorder_what_stands_beside_them() {
        assert_eq!(
            isolate_right_to_left("קפה תל אביב 7  north  7"),
            "\u{2068}קפה תל אביב\u{2069} 7  north  7"
        );
        assert_eq!(
            isolate_right_to_left("שלום  עולם"),
            "\u{2068}שלום\u{2069}  \u{2068}עולם\u{2069}"
        );
        assert_eq!(isolate_right_to_left("plain"), "plain");
    }

    #[test]
    fn what_reaches_a_terminal_is_shown_and_what_reaches_a_file_is_kept() {
        let printed = |columns: Option<usize>| {
            let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
            let mut out = Out {
                stdout: &mut stdout,
                stderr: &mut stderr,
                json: false,
                csv: false,
                bars: false,
                columns,
                again: String::new(),
                verdict: Exit::Done,
                on_batch: None,
            };
            out.raw("a,b\n\u{1b}[2J,\u{202e}c\td\n".as_bytes()).expect("written");
            out.line("שלום").expect("written");
            String::from_utf8(stdout).expect("UTF-8")
        };
        assert_eq!(printed(None), "a,b\n\u{1b}[2J,\u{202e}c\td\nשלום\n");
        assert_eq!(printed(Some(80)), "a,b\n\\u{1b}[2J,\\u{202e}c\td\n\u{2068}שלום\u{2069}\n");
    }

    #[test]
    fn commands_in_remarks_lead_to_the_same_cluster() {
        let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
        let again = "--dev --org acme ".to_owned();
        let mut out = Out {
            stdout: &mut stdout,
            stderr: &mut stderr,
            json: false,
            csv: false,
            bars: false,
            columns: None,
            again,
            verdict: Exit::Done,
            on_batch: None,
        };
        out.note(
            "see `bailiwick org list`, `bailiwick --dev import jobs` or `bailiwick-node serve`",
        )
        .expect("written");
        let said = String::from_utf8(stderr).expect("UTF-8");
        assert_eq!(
            said,
            "see `bailiwick --dev --org acme org list`, `bailiwick --dev import jobs` or `bailiwick-node serve`\n"
        );
    }
}
