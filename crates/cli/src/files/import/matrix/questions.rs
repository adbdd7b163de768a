//! Asks a terminal's user what the marks and names of a matrix mean, and how to resolve conflicts.

use bailiwick_admin::import::matrix::{Axis, MatrixOptions, Question};
use bailiwick_admin::import::matrix_change::{MatrixChoices, conflict_cause, is_missing};
use bailiwick_policy::report::matrix::{
    MatrixAnswers, MatrixComparison, NameAnswer, Reading, Resolution, UnknownName, UnknownReason,
};

use crate::context::{Context, ReadLine};
use crate::exit::CliError;
use crate::output::out::Out;

/// How many names or conflicts are listed before a question about all of them.
const LISTED_MAX: usize = 15;

/// Whether a comparison's first open point is a question, rather than an error in the file.
pub(super) fn can_be_answered(comparison: &MatrixComparison) -> bool {
    !comparison.readings.is_empty()
        || !comparison.unknown.is_empty()
        || comparison.errors.is_empty()
}

#[derive(Clone, Copy)]
pub(super) struct Terminal(ReadLine);

impl Terminal {
    /// Nobody is asked with `--yes`, which answers no question, or if the prompt would not be seen.
    pub fn of(context: &Context<'_>, out: &Out<'_>) -> Option<Self> {
        context.terminal.filter(|_| !context.common.yes && out.bars).map(Self)
    }

    pub fn ask_about_file(
        self,
        questions: &[Question],
        options: &mut MatrixOptions,
        out: &mut Out<'_>,
    ) -> Result<(), CliError> {
        for question in questions {
            out.note(&question.to_string())?;
            let choices = format!("`{}`", question.choices().join("`, `"));
            self.ask(&choices, out, |typed| options.answer(question, typed))?;
        }
        Ok(())
    }

    /// Asks about the first kind of open point, since its answer may settle the others.
    pub fn ask_about_comparison(
        self,
        comparison: &MatrixComparison,
        choices: &mut MatrixChoices,
        out: &mut Out<'_>,
    ) -> Result<(), CliError> {
        if !comparison.readings.is_empty() {
            let reading = self.ask_for_reading(&comparison.readings, out)?;
            choices.answers.kind = Some(reading.kind);
            if let Some(is_transposed) = reading.transposed {
                let axis = if is_transposed { Axis::Rows } else { Axis::Columns };
                choices.options.roles_in = Some(axis);
            }
        } else if !comparison.unknown.is_empty() {
            self.ask_about_names(&comparison.unknown, &mut choices.answers, out)?;
        } else {
            choices.answers.conflicts = Some(self.ask_about_conflicts(comparison, out)?);
        }
        Ok(())
    }

    fn ask_for_reading(self, readings: &[Reading], out: &mut Out<'_>) -> Result<Reading, CliError> {
        out.note("Which matrix is this?")?;
        for (number, reading) in (1..).zip(readings) {
            out.note(&format!("  {number}. {reading}"))?;
        }
        self.ask("a number", out, |typed| {
            let index = typed.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            index.and_then(|index| readings.get(index)).copied().ok_or_else(|| not_a_choice(typed))
        })
    }

    /// Offers one answer for several names of the same kind, and otherwise asks about the first.
    fn ask_about_names(
        self,
        unknown: &[UnknownName],
        answers: &mut MatrixAnswers,
        out: &mut Out<'_>,
    ) -> Result<(), CliError> {
        let Some(first) = unknown.first() else { return Ok(()) };
        let can_be_created = first.new_name.is_some();
        let is_alike = |other: &&UnknownName| {
            other.kind == first.kind
                && other.reason == first.reason
                && other.new_name.is_some() == can_be_created
        };
        let alike = Vec::from_iter(unknown.iter().filter(is_alike));

        let mut common = None;
        if alike.len() > 1 && is_missing(first) {
            note_some(&alike, 0, out)?;
            let create = if can_be_created { "`create` to create them all, " } else { "" };
            let choices = format!("{create}`skip` to skip them all, `each` to decide one by one");
            common = self.ask(&choices, out, |typed| match typed {
                "create" if can_be_created => Ok(Some(NameAnswer::Create)),
                "skip" => Ok(Some(NameAnswer::Skip)),
                "each" => Ok(None),
                _ => Err(not_a_choice(typed)),
            })?;
        }

        for name in alike {
            let answer = common.clone().map_or_else(|| self.ask_about_name(name, out), Ok)?;
            answers.names.insert(name.name.clone(), answer);
        }
        Ok(())
    }

    fn ask_about_name(self, name: &UnknownName, out: &mut Out<'_>) -> Result<NameAnswer, CliError> {
        let is_built_in = matches!(name.reason, UnknownReason::BuiltIn(_));
        let create = match &name.new_name {
            _ if is_built_in => "`create NAME` to create it under another name, ".to_owned(),
            Some(new) => format!("`create` to create `{new}`, `create NAME`, "),
            None => String::new(),
        };

        out.note(&name.to_string())?;
        let choices = format!("the name of an existing {}, {create}`skip`", name.noun());
        self.ask(&choices, out, |typed| {
            Ok(match (typed, typed.strip_prefix("create ")) {
                ("skip", _) => NameAnswer::Skip,
                ("create", _) if name.new_name.is_some() && !is_built_in => NameAnswer::Create,
                ("create", _) => return Err(not_a_choice(typed)),
                (_, Some(new)) => NameAnswer::CreateAs(new.trim().to_owned()),
                (existing, None) => NameAnswer::Use(existing.to_owned()),
            })
        })
    }

    fn ask_about_conflicts(
        self,
        comparison: &MatrixComparison,
        out: &mut Out<'_>,
    ) -> Result<Resolution, CliError> {
        out.note(&format!("{}:", conflict_cause(comparison.baseline)))?;
        let changes = Vec::from_iter(comparison.conflicts.iter().filter(|it| it.is_change()));
        note_some(&changes, comparison.more_conflicts, out)?;

        let choices = "`keep` to keep the present values, `overwrite` to apply the file's";
        self.ask(choices, out, |typed| match typed {
            "keep" => Ok(Resolution::Keep),
            "overwrite" => Ok(Resolution::Overwrite),
            _ => Err(not_a_choice(typed)),
        })
    }

    /// Prompts until `parse` accepts a line. An empty line, like the end of the input, cancels.
    fn ask<T>(
        self,
        choices: &str,
        out: &mut Out<'_>,
        mut parse: impl FnMut(&str) -> Result<T, String>,
    ) -> Result<T, CliError> {
        loop {
            out.note(&format!("Type {choices}, or nothing to cancel:"))?;
            let typed = (self.0)()?;
            if typed.trim().is_empty() {
                return Err(CliError::Local("cancelled: nothing was changed".to_owned()));
            }

            match parse(typed.trim()) {
                Ok(answer) => return Ok(answer),
                Err(cause) => out.note(&cause)?,
            }
        }
    }
}

fn note_some(
    items: &[impl std::fmt::Display],
    unlisted: usize,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    items.iter().take(LISTED_MAX).try_for_each(|item| out.note(&format!("  {item}")))?;
    match items.len().saturating_sub(LISTED_MAX) + unlisted {
        0 => Ok(()),
        more => out.note(&format!("  and {more} more")),
    }
}

fn not_a_choice(typed: &str) -> String {
    format!("`{typed}` is not one of the choices")
}
