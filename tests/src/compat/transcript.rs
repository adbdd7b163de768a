//! The format of recordings: a line that starts with `$ ` is the input of a step, and the next line
//! is its result, as JSON. Comments start with `#`.
//!
//! If today's programs need another input than the release's, a line between the two that starts
//! with `< ` has the release's.

use std::fmt::Write;
use std::path::Path;

use serde_json::Value;

use super::{Programs, shape};

/// A sequence of steps.
#[derive(Clone, Debug)]
pub struct Transcript {
    /// The name of its file.
    pub name: String,
    pub steps: Vec<Step>,
}

/// An input with its result.
#[derive(Clone, Debug, Default)]
pub struct Step {
    /// The comments and blank lines before the input.
    pub comments: String,
    pub input: String,
    /// The input for the release's own program, if it differs.
    pub released_input: Option<String>,
    /// `null` until the step has been recorded.
    pub result: Value,
}

impl Step {
    /// Returns the input for the program that parses it: the CLI, or the node for an HTTP request.
    pub fn input_for(&self, programs: &Programs) -> &str {
        let is_command = self.input.starts_with("bailiwick ");
        let is_released =
            if is_command { programs.cli_is_released } else { programs.node_is_released };
        self.released_input.as_deref().filter(|_| is_released).unwrap_or(&self.input)
    }
}

impl Transcript {
    /// Reads a transcript.
    pub fn read(path: &Path) -> Self {
        let mut steps: Vec<Step> = Vec::new();
        let mut comments = String::new();
        for (number, line) in (1..).zip(super::read(path).lines()) {
            if let Some(input) = line.strip_prefix("$ ") {
                let comments = std::mem::take(&mut comments);
                steps.push(Step { comments, input: input.to_owned(), ..Step::default() });
            } else if let (Some(input), Some(step)) = (line.strip_prefix("< "), steps.last_mut()) {
                step.released_input = Some(input.to_owned());
            } else if line.is_empty() || line.starts_with('#') {
                writeln!(comments, "{line}").expect("a string");
            } else {
                let (Some(step), Ok(result)) = (steps.last_mut(), serde_json::from_str(line))
                else {
                    panic!("{}:{number}: expected `$ INPUT`, or its result", path.display());
                };
                step.result = result;
            }
        }
        assert!(!steps.is_empty(), "`{}` has no steps", path.display());
        let name = path.file_name().expect("a file name").to_string_lossy().into_owned();
        Self { name, steps }
    }

    /// Writes the transcript to its file in a directory.
    pub fn write(&self, directory: &Path) {
        let mut text = String::new();
        for Step { comments, input, released_input, result } in &self.steps {
            writeln!(text, "{comments}$ {input}").expect("a string");
            if let Some(input) = released_input {
                writeln!(text, "< {input}").expect("a string");
            }
            writeln!(text, "{result}").expect("a string");
        }
        std::fs::write(directory.join(&self.name), text).expect("the transcript is written");
    }

    /// Describes every recorded value that `observed` lacks or has changed.
    pub fn differences(&self, observed: &Self) -> Vec<String> {
        assert_eq!(self.steps.len(), observed.steps.len(), "steps of `{}`", self.name);
        let mut lines = Vec::new();
        for (recorded, observed) in self.steps.iter().zip(&observed.steps) {
            let step = format!("{}: {}", self.name, recorded.input);
            assert!(!recorded.result.is_null(), "{step}: no result is recorded");
            let differences = shape::differences(&recorded.result, &observed.result);
            lines.extend(differences.iter().map(|difference| format!("{step}: {difference}")));
        }
        lines
    }
}
