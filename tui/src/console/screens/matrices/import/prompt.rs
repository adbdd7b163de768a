//! What the import asks next, and the answers that it offers.

use bailiwick_admin::import::matrix::{Axis, Question};
use bailiwick_admin::import::matrix_change::{self, MatrixChoices, conflict_cause, is_missing};
use bailiwick_policy::report::matrix::{
    MatrixComparison, MatrixFile, NameAnswer, Reading, Resolution, UnknownName, UnknownReason,
};

use super::MatrixSource;
use crate::cli::import::matrix::Step;
use crate::console::screens::matrices::draft::Draft;
use crate::console::screens::prelude::*;
use crate::sentence::capitalised;

#[derive(Clone, Debug)]
pub struct Prompt {
    pub title: &'static str,
    pub text: String,
    pub choices: Vec<Choice>,
    /// The lines below the choices.
    pub details: Vec<String>,
}

type Choice = (String, Act);

/// What a choice does.
#[derive(Clone, Debug)]
pub enum Act {
    /// Compares the file again, with these answers.
    Answer(Box<MatrixChoices>),
    Type(Typed),
    Stage(Box<Draft>),
    StartJob,
}

/// An answer that the user types: the meaning of a mark, or what a name in the file stands for.
#[derive(Clone, Debug)]
pub enum Typed {
    Meaning(Question),
    Existing(String),
    New(String),
}

impl Prompt {
    /// Asks about the first open point, since its answer may settle the others.
    pub fn new(source: &MatrixSource, step: Step) -> Self {
        let given = &source.choices;
        let (comparison, files, notes) = match step {
            Step::Questions(questions) => return about_file(given, &questions),
            Step::Compared { comparison, files, notes } => (comparison, files, notes),
        };

        if !comparison.readings.is_empty() {
            about_reading(given, &comparison.readings)
        } else if let [first, others @ ..] = comparison.unknown.as_slice() {
            about_name(given, first, others)
        } else if !comparison.errors.is_empty() {
            let more = (comparison.more_errors > 0)
                .then(|| format!("and {} more", comparison.more_errors));
            Self::failure(comparison.errors.iter().cloned().chain(more).collect())
        } else {
            about_differences(source, &comparison, &files, notes)
        }
    }

    pub fn failure(details: Vec<String>) -> Self {
        let text =
            "Press e to change the file or how it is read, or R to read it again.".to_owned();
        Self { title: "The file cannot be imported", text, choices: Vec::new(), details }
    }
}

/// A choice that adds to the answers so far.
fn answer(label: String, given: &MatrixChoices, add: impl FnOnce(&mut MatrixChoices)) -> Choice {
    let mut choices = given.clone();
    add(&mut choices);
    (label, Act::Answer(Box::new(choices)))
}

fn about_file(given: &MatrixChoices, questions: &[Question]) -> Prompt {
    let [question, others @ ..] = questions else { return Prompt::failure(Vec::new()) };
    let offer = |text: &&str| {
        let mut choices = given.clone();
        choices.options.answer(question, text).ok()?;
        Some((capitalised(text), Act::Answer(Box::new(choices))))
    };

    let mut choices = Vec::from_iter(question.choices().iter().filter_map(offer));
    let mut text = capitalised(&question.to_string());
    if let Question::Mark { line, column, .. } = question {
        text += &format!(" The first is on line {line}, under `{column}`.");
        choices.push(("Another meaning…".to_owned(), Act::Type(Typed::Meaning(question.clone()))));
    }
    let details = others.iter().map(|other| format!("Then: {other}")).collect();
    Prompt { title: "What does the file mean?", text, choices, details }
}

fn about_reading(given: &MatrixChoices, readings: &[Reading]) -> Prompt {
    let offer = |reading: &Reading| {
        answer(capitalised(&reading.to_string()), given, |choices| {
            let axis =
                reading.transposed.map(|is_rows| if is_rows { Axis::Rows } else { Axis::Columns });
            choices.options.roles_in = axis.or(choices.options.roles_in);
            choices.answers.kind = Some(reading.kind);
        })
    };

    let text = "The names in the file do not say which matrix it is.".to_owned();
    let choices = readings.iter().map(offer).collect();
    Prompt { title: "Which matrix is this?", text, choices, details: Vec::new() }
}

/// Asks about one name, and offers the same answer for all that are like it.
fn about_name(given: &MatrixChoices, first: &UnknownName, others: &[UnknownName]) -> Prompt {
    let offer = |label: String, names: &[&UnknownName], meaning: NameAnswer| {
        let answers = names.iter().map(|unknown| (unknown.name.clone(), meaning.clone()));
        answer(label, given, |choices| choices.answers.names.extend(answers))
    };
    let typed = |label: &str, kind: fn(String) -> Typed| {
        (label.to_owned(), Act::Type(kind(first.name.clone())))
    };

    let suggestion =
        |name: &String| offer(format!("Use {name}"), &[first], NameAnswer::Use(name.clone()));
    let mut choices = Vec::from_iter(first.suggestions.iter().map(suggestion));
    if let Some(name) = &first.new_name {
        choices.push(offer(format!("Create {name}"), &[first], NameAnswer::Create));
    }
    if first.new_name.is_some() || matches!(first.reason, UnknownReason::BuiltIn(_)) {
        choices.push(typed("Create it under another name…", Typed::New));
    }
    choices.push(typed("Use another name…", Typed::Existing));
    choices.push(offer("Skip it".to_owned(), &[first], NameAnswer::Skip));

    let is_alike = |other: &&UnknownName| {
        is_missing(other)
            && other.kind == first.kind
            && other.new_name.is_some() == first.new_name.is_some()
    };
    let alike = Vec::from_iter([first].into_iter().chain(others.iter().filter(is_alike)));
    if is_missing(first) && alike.len() > 1 {
        let all = format!("all {} that were not found", counted(alike.len() as u64, first.noun()));
        if first.new_name.is_some() {
            choices.push(offer(format!("Create {all}"), &alike, NameAnswer::Create));
        }
        choices.push(offer(format!("Skip {all}"), &alike, NameAnswer::Skip));
    }

    let details = others.iter().map(|other| format!("Then: {other}")).collect();
    Prompt {
        title: "What does this name mean?",
        text: capitalised(&first.to_string()),
        choices,
        details,
    }
}

/// Offers to stage the differences, or to import them as a job if they exceed one change.
fn about_differences(
    source: &MatrixSource,
    comparison: &MatrixComparison,
    files: &[MatrixFile],
    notes: Vec<String>,
) -> Prompt {
    let draft = Draft::imported(comparison);
    let notes = matrix_change::notes(comparison, files, notes).assumed;
    let details = notes.iter().map(|note| capitalised(note)).collect();
    if draft.is_empty() {
        let text = "The file changes nothing.".to_owned();
        return Prompt { title: "No differences", text, choices: Vec::new(), details };
    }

    let conflicts = draft.conflict_count() + comparison.more_conflicts;
    let differences = draft.changes().count() + comparison.more_conflicts;
    let mut text = format!("The file changes {}.", counted(differences as u64, "cell"));
    if conflicts > 0 {
        let cause = conflict_cause(comparison.baseline);
        text += &format!(" It has {}: {cause}.", counted(conflicts as u64, "conflict"));
    }

    let batches =
        source.org.as_ref().map(|org| matrix_change::batches(&comparison.edits, files, org, None));
    let is_one_change = draft.fits_one_change()
        && comparison.more_conflicts == 0
        && matches!(batches, Some(Ok(batches)) if batches.len() <= 1);
    let resolve = |label: &str, resolution| {
        answer(label.to_owned(), &source.choices, |choices| {
            choices.answers.conflicts = Some(resolution)
        })
    };

    let choices = if is_one_change {
        vec![("Stage the differences".to_owned(), Act::Stage(Box::new(draft)))]
    } else if conflicts > 0 {
        vec![
            resolve("Keep the present values of all conflicts", Resolution::Keep),
            resolve("Overwrite them all with the file's", Resolution::Overwrite),
        ]
    } else {
        text += " That is too much for one change.";
        vec![("Import them as a job, in batches".to_owned(), Act::StartJob)]
    };
    Prompt { title: "Differences", text, choices, details }
}
