//! Imports a matrix. After a form has named the file, the screen asks what the file leaves open, one
//! question at a time, and then stages the differences. Each answer repeats the comparison.

mod prompt;

use std::path::PathBuf;

use bailiwick_admin::import::HiddenRows;
use bailiwick_admin::import::matrix::MatrixOptions;
use bailiwick_admin::import::matrix_change::{MatrixChoices, NameOptions};
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::report::matrix::{MatrixAnswers, NameAnswer};

use self::prompt::{Act, Prompt, Typed};
use super::staged;
use crate::cli::args::{ImportVerb, LayoutFlags, MatrixImport};
use crate::console::effect::Effects;
use crate::console::screens::import::{ENCODING, FILE, HIDDEN_ROWS, SHEET};
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::parse::{parse_encoding, parse_map};
use crate::time::parse_past;

const COMPARISON: QueryKey = QueryKey::Data(View::MatrixImport, 0);

const COLUMNS: FormField =
    FormField::text("Columns", "Headers to ignore, and what others hold, as in Notes,role=Job.")
        .extra();
const ROLES_IN: FormField = FormField::choice(
    "Roles in",
    "Where a grid has its roles or groups. Empty detects it.",
    &[("columns", ""), ("rows", "")],
)
.extra();
const NAMES: FormField =
    FormField::text("Names", "Names to skip, and what others mean, as in Intern,export=view.")
        .extra();
const EXPORTED_AT: FormField = FormField::text(
    "Exported at",
    "For an export that lacks its revision: when it was made, such as 2026-05-01 or 7d.",
)
.extra();

/// A file, and what the user has said about it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MatrixSource {
    pub org: Option<OrgCode>,
    pub file: PathBuf,
    pub layout: LayoutFlags,
    pub choices: MatrixChoices,
}

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Import {
    source: Option<MatrixSource>,
    form: Option<Box<Form>>,
    /// The screen that the import was started from.
    origin: View,
    /// `None` while the file is being compared.
    prompt: Option<Prompt>,
}

pub static SCREEN: Screen = Screen {
    title: "Import matrix",
    parent: |model| Some(model.matrices.import.origin),
    keys: &[
        Binding::new("open", "enter", "Select", "Give the selected answer", select)
            .when(|model| selected(model).map(drop).ok_or("there is nothing to choose")),
        Binding::new(
            "edit",
            "e",
            "File",
            "Choose another file, or change how it is read",
            open_form,
        )
        .rowless(),
    ],
    // A key that is typed ahead must not answer a question that the user has not seen.
    awaits: |_| None,
    queries: |model| {
        let read =
            model.matrices.import.source.clone().map(|source| Read::MatrixFile(Box::new(source)));
        Ok(Vec::from_iter(read.map(|read| Query::read(COMPARISON, read, Fresh::Once))))
    },
    respond,
    focus: |model| {
        Focus::RowsOverText(model.matrices.import.prompt.as_ref().map_or(0, |it| it.choices.len()))
    },
    trail: |model| {
        let file = model.matrices.import.source.as_ref().and_then(|source| source.file.file_name());
        let file = file.map(|name| name.to_string_lossy().into_owned());
        [model.view.title().to_owned()].into_iter().chain(file).collect()
    },
    draw,
    ..BLANK
};

pub const OPEN: Binding = Binding::create(
    "import",
    "i",
    "Import",
    "Import a matrix from a CSV file or a workbook",
    open_form,
)
.when(has_no_draft);

fn has_no_draft(model: &Model) -> Result<(), &'static str> {
    if model.matrices.draft.is_empty() {
        Ok(())
    } else {
        Err("cells are staged: press p to apply or discard them first")
    }
}

fn open_form(model: &mut Model, _: &mut Effects) {
    if let Some(form) =
        model.matrices.import.form.clone().filter(|_| model.view == View::MatrixImport)
    {
        return Form { focus: 0, ..*form }.reopen(model);
    }

    let lines = [FILE, COLUMNS, ROLES_IN, NAMES, EXPORTED_AT, SHEET, HIDDEN_ROWS, ENCODING];
    let note = "Only what differs is staged. What the file does not mention stays.";
    Form::new("Import a matrix", note, &lines.map(|field| (field, "")), start).open(model);
}

fn start(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let source = MatrixSource {
        org: model.org.clone(),
        file: form.entry_for(FILE).required()?.into(),
        layout: parse_layout(form)?,
        choices: parse_choices(form, Tick(model.wall_ms))?,
    };

    if model.view != View::MatrixImport {
        model.matrices.import.origin = model.view;
    }
    model.matrices.import.source = Some(source);
    model.matrices.import.form = Some(Box::new(form.clone()));
    compare_again(model);
    go(model, View::MatrixImport);
    Ok(())
}

fn parse_layout(form: &Form) -> Result<LayoutFlags, String> {
    let [maps, ignored] = split_pairs(form, COLUMNS);
    let maps: Result<_, _> = maps.iter().map(|text| parse_map(text)).collect();
    let hidden_rows = one_of(HiddenRows::ALL.map(|choice| (choice.name(), choice)));

    Ok(LayoutFlags {
        maps: maps.map_err(|error| format!("{}: {error}", COLUMNS.label))?,
        ignored,
        sheet: form.entry_for(SHEET).text,
        hidden_rows: form.entry_for(HIDDEN_ROWS).parse(hidden_rows)?,
        encoding: form.entry_for(ENCODING).parse(parse_encoding)?,
        ..LayoutFlags::default()
    })
}

fn parse_choices(form: &Form, now: Tick) -> Result<MatrixChoices, String> {
    let [matches, skip] = split_pairs(form, NAMES);
    let names = NameOptions { matches: &matches, skip: &skip, create: &[], create_as: &[] }.parse();
    let names = names.map_err(|error| format!("{}: {error}", NAMES.label))?;
    let parse_time = |text: &str| parse_past(text)?.in_utc(now);

    let roles_in = form.entry_for(ROLES_IN).parse(str::parse)?;
    let exported_at = form.entry_for(EXPORTED_AT).parse(parse_time)?;
    Ok(MatrixChoices {
        options: MatrixOptions { roles_in, ..MatrixOptions::default() },
        answers: MatrixAnswers { names, exported_at, ..MatrixAnswers::default() },
    })
}

/// The parts of a list that have a `=`, and the others.
fn split_pairs(form: &Form, field: FormField) -> [Vec<String>; 2] {
    let parts = form.entry_for(field).list().into_iter().map(|part| part.trim().to_owned());
    parts.partition::<Vec<_>, _>(|part| part.contains('=')).into()
}

fn compare_again(model: &mut Model) {
    model.matrices.import.prompt = None;
    model.requests.forget(COMPARISON);
    model.cursors.remove(&View::MatrixImport);
}

fn respond(model: &mut Model, _: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let Read::MatrixFile(source) = read else { return };
    model.matrices.import.prompt = match result {
        Ok(Response::MatrixFile(step)) => Some(Prompt::new(source, *step)),
        Ok(_) => None,
        Err(error) => Some(Prompt::failure(vec![error.to_string()])),
    };
}

fn selected(model: &Model) -> Option<&Act> {
    let choices = &model.matrices.import.prompt.as_ref()?.choices;
    choices.get(model.cursor(View::MatrixImport).at).map(|(_, act)| act)
}

fn select(model: &mut Model, _: &mut Effects) {
    match selected(model).cloned() {
        Some(Act::Answer(choices)) => answer(model, *choices),
        Some(Act::Type(typed)) => ask_for_text(model, typed),
        Some(Act::Stage(draft)) => match has_no_draft(model) {
            Ok(()) => {
                let origin = std::mem::take(&mut model.matrices.import).origin;
                model.matrices.draft = *draft;
                staged::open(model, origin);
                super::replace_in_history(model, View::MatrixImport, origin);
                model.notify(Tone::Plain, "staged: press p to preview");
            }
            Err(why) => model.notify(Tone::Warn, why),
        },
        Some(Act::StartJob) => start_job(model),
        None => {}
    }
}

fn answer(model: &mut Model, choices: MatrixChoices) {
    if let Some(source) = &mut model.matrices.import.source {
        source.choices = choices;
    }
    compare_again(model);
}

fn ask_for_text(model: &mut Model, typed: Typed) {
    let (title, field) = match &typed {
        Typed::Meaning(_) => {
            ("Another meaning", FormField::text("Meaning", "Such as RW, or view,edit."))
        }
        Typed::Existing(_) => ("Use another name", FormField::text("Name", "A name or an ID.")),
        Typed::New(_) => ("Create it under another name", FormField::text("Name", "The new name.")),
    };

    let submit = move |model: &mut Model, form: &Form, _: &mut Effects| {
        let text = form.entry_for(field).required()?;
        let Some(source) = &model.matrices.import.source else { return Ok(()) };
        let mut choices = source.choices.clone();
        let names = &mut choices.answers.names;

        match &typed {
            Typed::Meaning(question) => choices.options.answer(question, &text)?,
            Typed::Existing(name) => _ = names.insert(name.clone(), NameAnswer::Use(text)),
            Typed::New(name) => _ = names.insert(name.clone(), NameAnswer::CreateAs(text)),
        }
        answer(model, choices);
        Ok(())
    };
    Form::new(title, "", &[(field, "")], submit).reopen(model);
}

/// Starts the dry run of an import job, which Jobs then shows.
fn start_job(model: &mut Model) {
    let Some(MatrixSource { file, layout, choices, .. }) = model.matrices.import.source.clone()
    else {
        return;
    };
    let args = MatrixImport {
        file: Some(file),
        layout,
        answered: Some(choices),
        ..MatrixImport::default()
    };
    command_line::ask(
        model,
        Subcommand::Import(ImportVerb::Matrix(Box::new(args))).into(),
        None,
        None,
    );
    go(model, View::Jobs);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let Import { source, prompt, .. } = &model.matrices.import;
    let Some(prompt) = prompt else {
        let (text, hint) = match source {
            Some(_) => ("Comparing the file with the policy…", ""),
            None => ("No file has been chosen", "Press e to choose one."),
        };
        return canvas.centered(area, text, theme.dim, hint);
    };

    let inner = padded(canvas.titled(area, prompt.title, "", true), 1);
    let text = folded([(prompt.text.clone(), theme.text)], usize::from(inner.width));
    let text_height = u16::try_from(text.len() + 1).unwrap_or(u16::MAX);
    let choices_height = u16::try_from(prompt.choices.len()).unwrap_or(u16::MAX);
    let heights =
        [Constraint::Max(text_height), Constraint::Length(choices_height), Constraint::Fill(1)];
    let [text_area, choices_area, details_area] = Layout::vertical(heights).areas(inner);
    canvas.lines(text_area, &text);

    let cursor = model.cursor(View::MatrixImport);
    let choices = prompt.choices.iter().enumerate().map(|(index, (label, _))| {
        if index == cursor.at {
            (format!("▸ {label}"), theme.accent)
        } else {
            (format!("  {label}"), theme.text)
        }
    });
    canvas.lines(choices_area, &Vec::from_iter(choices));

    let gap = (choices_height > 0).then(String::new);
    let details = gap.iter().chain(&prompt.details).map(|line| (line.clone(), theme.dim));
    canvas.paged(details_area, &folded(details, usize::from(inner.width)), cursor.scroll);
}
