//! Commands and their output. Results shows what a query prints. Jobs shows the commands that start
//! with a dry run and continue once they are confirmed: imports, membership changes and upgrades.

pub(super) mod sheet;

use std::path::PathBuf;

use bailiwick_admin::import::ImportKind;

use self::sheet::{Sheet, output_style};
use super::explain::question_here;
use super::prelude::*;
use super::records::styled::padded;
use super::records::transfer;
use crate::cli::args::{self, Compare, Destination, Export, Import, WhatCan};
use crate::cli::exit::Exit;
use crate::cli::import::Tried;
use crate::cli::invocation::Parsed;
use crate::console::effect::{Effect, Effects};
use crate::console::stage::Risk;
use crate::console::widgets::dialog::{Act, Confirm};

/// The query for what Answers shows.
pub const ANSWER: QueryKey = QueryKey::Data(View::Answers, 0);
const BEGUN: QueryKey = QueryKey::Data(View::Jobs, 0);
/// The query that tries an import, or exports.
pub const TRIAL: QueryKey = QueryKey::Data(View::Jobs, 1);
/// The note of a form that takes subjects.
const SUBJECTS: &str = "A subject is user:ID, application:ID, store:CODE or till:STORE/TILL.";
const TRYING: &str = "dry run in progress";

const IMPORT_ID: FormField =
    FormField::text("Import ID", "The ID that `bailiwick import jobs` lists.").flag("--resume");
const EXPORTS: fields::Choices = &[
    ("stores", ""),
    ("tills", ""),
    ("zones", ""),
    ("concepts", ""),
    ("users", ""),
    ("endpoints", ""),
    ("org", "the whole policy, as YAML"),
];

const EXPORT_CONTENT: FormField = FormField::choice("Content", "What to export.", EXPORTS);
const FIRST_SUBJECT: FormField =
    FormField::new("First subject", fields::SUBJECT_HINT, Kind::Subject);
const SECOND_SUBJECT: FormField =
    FormField::new("Second subject", fields::SUBJECT_HINT, Kind::Subject);
const COMMAND_LINE: FormField =
    FormField::text("bailiwick", "For example: user list. --help lists the commands.");

/// A command line, and its output as far as it has come.
#[derive(Clone, Debug, Default)]
pub struct Output {
    pub words: Vec<String>,
    /// `None` for a help text.
    command: Option<Invocation>,
    pub lines: Vec<(Tone, String)>,
    /// What a trial of it has shown, if it can go on.
    tried: Option<Tried>,
    pub is_running: bool,
}

impl From<Invocation> for Output {
    fn from(command: Invocation) -> Self {
        Self { words: command.words.clone(), command: Some(command), ..Self::default() }
    }
}

impl Output {
    /// Whether it is an import, and no change of members.
    pub fn is_import(&self) -> bool {
        self.command.as_ref().is_some_and(Invocation::is_import)
    }

    /// Whether it raises the cluster version.
    pub fn is_upgrade(&self) -> bool {
        let subcommand = self.command.as_ref().map(|command| &*command.subcommand);
        matches!(subcommand, Some(Subcommand::Cluster(args::ClusterVerb::Upgrade { .. })))
    }

    /// Draws the lines that the filter lets through. `empty` is the message if there are none yet,
    /// and a hint.
    fn draw(
        &self,
        model: &Model,
        canvas: &mut Canvas<'_>,
        area: Rect,
        note: &str,
        empty: (&str, &str),
    ) {
        let title = match self.command.as_ref().map(|command| &*command.subcommand) {
            Some(Subcommand::Compare(it)) => format!("{} compared with {}", it.first, it.second),
            Some(Subcommand::WhatCan(
                WhatCan { who: Some(subject), .. } | WhatCan { subject: Some(subject), .. },
            )) => {
                format!("What {subject} can do")
            }
            _ if self.words.is_empty() => model.view.title().to_owned(),
            _ => quoted(&self.words),
        };
        let inner = canvas.titled(area, &title, note, true);
        if self.lines.is_empty() {
            return canvas.centered(inner, empty.0, model.theme.dim, empty.1);
        }
        let (theme, inner) = (&model.theme, padded(inner, 1));
        let text = model.filter_text(model.view).to_lowercase();
        let mut sheet = Sheet::new(inner.width);
        for (how, line) in self.lines.iter().filter(|(_, line)| line.to_lowercase().contains(&text))
        {
            let style =
                if *how == Tone::Plain { output_style(theme, line) } else { tone(theme, *how).1 };
            sheet.line(line, style);
        }
        sheet.draw(canvas, inner, model.cursor(model.view).scroll);
    }
}

pub static ANSWERS: Screen = Screen {
    title: "Results",
    needs_org: false,
    keys: &[Binding::new("again", "R", "Rerun", "Run the command again", rerun).when(has_command)],
    filter: Some("any text in a line"),
    draw: draw_results,
    command_line: |model| {
        Some([of_org(model.org.as_ref(), &[]), model.answers.words.clone()].concat())
    },
    ..BLANK
};

pub static JOBS: Screen = Screen {
    title: "Jobs",
    // Membership changes are shown here too.
    needs_org: false,
    keys: KEYS,
    age_query: Some(BEGUN),
    queries: job_queries,
    draw: draw_jobs,
    command_line: job_command_line,
    ..BLANK
};

fn has_command(model: &Model) -> Result<(), &'static str> {
    model.answers.command.as_ref().map(|_| ()).ok_or("no command has been run")
}

fn rerun(model: &mut Model, _: &mut Effects) {
    if let Some(command) = model.answers.command.clone() {
        ask(model, command);
    }
}

fn draw_results(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let empty = match (model.answers.words.is_empty(), model.asked.contains_key(&ANSWER)) {
        (true, _) => ("No results yet", "Press Q (what can), c (compare) or ! (run a command)."),
        (false, true) => ("Loading…", ""),
        (false, false) => ("No output", "Press R to retry."),
    };
    model.answers.draw(model, canvas, area, "", empty);
}

fn job_queries(model: &Model) -> Result<Vec<Query>, String> {
    let jobs = Read::Answer(request(model, Subcommand::Jobs { this_cluster: true }));
    Ok(vec![Query::read(BEGUN, jobs, Fresh::Every(5_000))])
}

fn job_command_line(model: &Model) -> Option<Vec<String>> {
    let words = &model.jobs.words;
    let words = if words.is_empty() { vec!["jobs".to_owned()] } else { words.clone() };
    Some([of_org(model.org.as_ref(), &[]), words].concat())
}

fn draw_jobs(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if model.no_org && model.jobs.words.is_empty() {
        return super::getting_started::draw(model, canvas, area);
    }
    let earlier = match model.requests.reply(BEGUN) {
        Some((_, Response::Answer(Answer::Lines(lines, _)))) => lines.as_slice(),
        _ => &[],
    };
    // The list of earlier imports takes only the rows that it needs.
    let height = u16::try_from(earlier.len() + 1).unwrap_or(u16::MAX).min(area.height / 3);
    let [current, list] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(height)]).areas(area);
    let note = match (model.jobs.is_running, &model.jobs.tried) {
        (true, _) => "running",
        (false, Some(_)) => "dry run: press enter to import",
        (false, None) => "",
    };
    let empty = if is_trying(model) {
        (TRYING, "")
    } else {
        (
            "Import stores, tills, users, endpoints and more from a CSV file",
            "Press i to validate a file and preview its changes.",
        )
    };
    model.jobs.draw(model, canvas, current, note, empty);
    let list = canvas.titled(list, "Imports started on this machine", "", false);
    let styled = |line: &String| (line.clone(), output_style(&model.theme, line));
    canvas.lines(padded(list, 1), &earlier.iter().map(styled).collect::<Vec<_>>());
}

const KEYS: &[Binding] = &[
    Binding::new(
        "import",
        "i",
        "Import",
        "Import a CSV file or a workbook, step by step",
        |model, _| super::import::open_form(model, None),
    )
    .when(none_runs),
    Binding::change(
        "commit",
        "enter",
        "Apply",
        "Apply the previewed import in batches",
        |model, _| confirm_import(model),
    )
    .when(|model| {
        model.jobs.tried.as_ref().map(|_| ()).ok_or(if is_trying(model) {
            TRYING
        } else {
            "press i to start a dry run first"
        })
    }),
    Binding::change("resume", "ctrl-r", "Resume", "Resume an interrupted import", |model, _| {
        resume_form(model)
    })
    .when(none_runs),
    Binding::new(
        "export",
        "X",
        "Export",
        "Export a list or the whole policy to a file",
        |model, _| export_form(model),
    ),
];

fn resume_form(model: &mut Model) {
    let note = "Enter the type and ID of an import started on this machine.";
    let lines = [(fields::IMPORT_CONTENT, "stores"), (IMPORT_ID, "")];
    let build = |[kind, job]: [FormEntry; 2]| {
        let args = import_args(&kind)?;
        Ok(Subcommand::Import(Import { resume: Some(job.parse_required(str::parse)?), ..args }))
    };
    Form::command("Resume an import", note, &["import"], lines, build).open(model);
}

fn import_args(kind: &FormEntry) -> Result<Import, String> {
    let kinds = ImportKind::ALL.map(|kind| (kind.name(), kind));
    kind.parse_required(one_of(kinds)).map(transfer::import_args)
}

fn confirm_import(model: &mut Model) {
    let Some((command, tried)) = model.jobs.command.clone().zip(model.jobs.tried.clone()) else {
        return;
    };
    let text = vec![
        quoted(&command.words),
        "The import is applied in batches. Each batch is atomic.".to_owned(),
    ];
    let risk = if tried.takes_access { Risk::Loss } else { Risk::Plain };
    Confirm::open(model, text, risk, Act::Run(command, tried));
}

fn export_form(model: &mut Model) {
    let note = "Type: org, stores, tills, zones, concepts, users or endpoints.";
    // The revision keeps the name apart from that of an import's file, which probably exists.
    let file = format!("stores-r{}.csv", model.revision);
    let build = |[what, file, sets]: [FormEntry; 3]| {
        let file = file.required()?;
        let with_sets = sets.parse(crate::parse::parse_switch)?.unwrap_or(false);
        if with_sets && what.text.as_deref() != Some("users") {
            return Err("only an export of users can include permission sets".to_owned());
        }
        let to = || Destination { file: Some(PathBuf::from(&file)), delimiter: None };
        let exports = [
            ("org", Export::Org { file: to().file, without_people: false }),
            ("stores", Export::Stores { group: None, selector: None, to: to() }),
            ("tills", Export::Tills { selector: None, to: to() }),
            ("zones", Export::Zones { to: to() }),
            ("concepts", Export::Concepts { to: to() }),
            ("users", Export::Users { with_sets, to: to() }),
            ("endpoints", Export::Endpoints { to: to() }),
        ];
        what.parse_required(one_of(exports)).map(Subcommand::Export)
    };
    Form::command(
        "Export",
        note,
        &["export"],
        [(EXPORT_CONTENT, "stores"), (fields::NEW_FILE, &file), (fields::EXPORT_WITH_SETS, "")],
        build,
    )
    .open(model);
}

pub fn none_runs(model: &Model) -> Result<(), &'static str> {
    if model.jobs.is_running {
        Err("an import or a cluster operation is in progress")
    } else {
        Ok(())
    }
}

/// Whether the import that Jobs shows is being tried.
fn is_trying(model: &Model) -> bool {
    model.asked.get(&TRIAL).is_some_and(|asked| asked.request.command.words == model.jobs.words)
}

/// Forgets the import that was tried before if this is another one: only what the screen shows can
/// be confirmed.
pub fn forget_tried(model: &mut Model, command: &Invocation) {
    if command.is_import() && !model.jobs.is_running {
        model.jobs = command.clone().into();
    }
}

/// Goes to a screen where an answer has come. If the operator does something else by now, it only
/// says where the answer is.
fn lead(model: &mut Model, view: View, told: &str, is_busy: bool) {
    if !is_busy {
        go(model, view);
    } else if model.view != view {
        model.notify(Tone::Good, told);
    }
}

/// Shows what a command line would do. One that a typed text confirms is asked about at once,
/// unless the operator is busy.
pub fn on_tried(
    model: &mut Model,
    command: Invocation,
    (lines, exit): (Vec<String>, Exit),
    tried: Tried,
    is_busy: bool,
) {
    if let Err(why) = none_runs(model) {
        return model.notify(Tone::Warn, why);
    }
    match &tried.typed {
        Some(_) if is_busy => model
            .notify(Tone::Warn, "the preview arrived while you were typing: run the command again"),
        Some(typed) => {
            let risk = Risk::Typed(typed.clone());
            let text = std::iter::once(quoted(&command.words)).chain(lines).collect();
            Confirm::open(model, text, risk, Act::Run(command, tried));
        }
        None => {
            let (tone, tried) =
                if exit == Exit::Done { (Tone::Plain, Some(tried)) } else { (Tone::Bad, None) };
            let lines = lines.into_iter().map(|line| (tone, line)).collect();
            model.jobs = Output { tried, lines, ..command.into() };
            lead(model, View::Jobs, "dry run finished: open Jobs (`:jobs`) to review it", is_busy);
        }
    }
}

/// Runs a confirmed command. An import is refused if its file or its impact has changed since the
/// dry run.
pub fn run(model: &mut Model, mut command: Invocation, tried: Tried, fx: &mut Effects) {
    model.jobs = Output { is_running: true, ..command.clone().into() };
    if let Subcommand::Import(args) = &mut *command.subcommand {
        if args.corrections.is_some() {
            super::import::on_started(model);
        }
        (args.dry_run, args.sha256, args.expect) = (false, Some(tried.sha256), tried.digest);
    }
    fx.push(Effect::Run(request(model, command)));
    // An import is many changes, and `z` must not undo the one before it.
    if model.jobs.is_import() {
        model.last_commit = None;
    }
}

pub fn on_ended(model: &mut Model, result: Result<Exit, String>) {
    model.jobs.is_running = false;
    super::import::on_ended(model, &result);
    let (what, look) = if model.jobs.is_import() {
        ("the import", "open Jobs (`:jobs`) for details")
    } else if model.jobs.is_upgrade() {
        super::cluster::refresh_versions(model);
        ("the upgrade", "open Cluster (8) to check the version")
    } else {
        ("the membership change", "open Cluster (8) to check the members")
    };
    let (tone, text) = match result {
        Ok(Exit::Done) => {
            model.forms.remove(&Form::TRIED);
            (Tone::Good, format!("{what} finished"))
        }
        Ok(Exit::Unknown) => (Tone::Warn, format!("the outcome of {what} is unknown: {look}")),
        Ok(_) => (Tone::Bad, format!("{what} stopped: {look}")),
        Err(why) => {
            model.jobs.lines.push((Tone::Bad, why.clone()));
            (Tone::Bad, format!("{what} stopped: {why}"))
        }
    };
    model.notify(tone, text);
}

/// Runs a subcommand and shows its result.
pub fn ask(model: &mut Model, command: Invocation) {
    show(model, command.clone().into(), (Tone::Plain, Vec::new()), false);
    command_line::ask_as(model, ANSWER, command, None, None);
}

/// Stores the lines of an output, and shows them unless the user has moved on to something else.
pub fn show(model: &mut Model, output: Output, (tone, lines): (Tone, Vec<String>), is_busy: bool) {
    model.cursors.remove(&View::Answers);
    model.answers =
        Output { lines: lines.into_iter().map(|line| (tone, line)).collect(), ..output };
    lead(
        model,
        View::Answers,
        "the command finished: open Results (`:results`) to see its output",
        is_busy,
    );
}

/// The subject under the cursor, or the one that the screen's question is about.
fn subject_here(model: &Model) -> Option<String> {
    model.item().and_then(subject).or_else(|| question_here(model).map(|question| question.subject))
}

/// Asks what the subject under the cursor can do. Without one, opens a form that asks.
pub fn what_can(model: &mut Model) {
    if let Some(subject) = subject_here(model) {
        let args = WhatCan { subject: Some(subject.clone()), ..WhatCan::default() };
        let words = ["what-can", "--subject", &subject];
        return ask(model, Invocation::shown_as(Subcommand::WhatCan(args), &words));
    }
    let lines = [(fields::SUBJECT, ""), (fields::PLACE, "")];
    let build = |[subject, place]: [FormEntry; 2]| {
        let args = WhatCan { subject: subject.text, place: place.text, ..WhatCan::default() };
        Ok(Subcommand::WhatCan(args))
    };
    Form::command("What can this subject do?", SUBJECTS, &["what-can"], lines, build).open(model);
}

pub fn compare(model: &mut Model) {
    let first = subject_here(model).unwrap_or_default();
    let lines = [(FIRST_SUBJECT, first.as_str()), (SECOND_SUBJECT, ""), (fields::PLACE, "")];
    let build = |[first, second, place]: [FormEntry; 3]| {
        let (first, second) = (first.required()?, second.required()?);
        Ok(Subcommand::Compare(Compare { first, second, place: place.text }))
    };
    Form::command("Compare two subjects", SUBJECTS, &["compare"], lines, build).open(model);
}

/// Opens the form for a typed command line. This is the only place where the console parses one.
pub fn any(model: &mut Model) {
    let note = "Enter a bailiwick command. Changes are staged for preview.";
    Form::new("Run a command", note, &[(COMMAND_LINE, "")], submit_command_line).open(model);
}

fn submit_command_line(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let words = command_line::parsed(form.text(0), &model.flags)?;
    match Invocation::parse(words.clone()).map_err(|error| error.to_string())? {
        Parsed::Command(command) => {
            command_line::ask(model, command, None, Some(Box::new(form.clone())))
        }
        Parsed::Help(lines) => match lines.as_slice() {
            [version] => model.notify(Tone::Good, version),
            _ => show(model, Output { words, ..Output::default() }, (Tone::Plain, lines), false),
        },
    }
    Ok(())
}
