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
use crate::cli::args::{
    self, Compare, Destination, Export, Import, ImportVerb, Jobs, PolicyVerb, WhatCan,
};
use crate::cli::exit::Exit;
use crate::cli::import::Tried;
use crate::cli::invocation::Parsed;
use crate::console::effect::{Effect, Effects};
use crate::console::stage::Risk;
use crate::console::widgets::dialog::{Act, Confirm};

/// The query for what Answers shows.
pub const ANSWER: QueryKey = QueryKey::Data(View::Answers, 0);
const STARTED_IMPORTS: QueryKey = QueryKey::Data(View::Jobs, 0);
/// The query for the dry run of an import, or for an export.
pub const TRIAL: QueryKey = QueryKey::Data(View::Jobs, 1);
/// Milliseconds between reads of the imports that were started on this machine.
const STARTED_IMPORTS_EVERY_MS: u64 = 5_000;
/// The note of a form that takes subjects.
const SUBJECTS_NOTE: &str = "A subject is user:ID, application:ID, store:CODE or till:STORE/TILL.";
const DRY_RUN_IN_PROGRESS: &str = "dry run in progress";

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

/// A command line, and the output that it has produced so far.
#[derive(Clone, Debug, Default)]
pub struct Output {
    pub words: Vec<String>,
    /// `None` for a help text.
    command: Option<Invocation>,
    pub lines: Vec<(Tone, String)>,
    /// The result of the command's dry run, if the command can be confirmed.
    tried: Option<Tried>,
    pub is_running: bool,
}

impl From<Invocation> for Output {
    fn from(command: Invocation) -> Self {
        Self { words: command.words.clone(), command: Some(command), ..Self::default() }
    }
}

impl Output {
    /// Whether the command is an import, as opposed to a cluster operation.
    pub fn is_import(&self) -> bool {
        self.command.as_ref().is_some_and(Invocation::is_import)
    }

    /// Whether the command raises the cluster version.
    pub fn is_upgrade(&self) -> bool {
        let subcommand = self.command.as_ref().map(|command| &*command.subcommand);
        matches!(subcommand, Some(Subcommand::Cluster(args::ClusterVerb::Upgrade { .. })))
    }

    fn title(&self, view: View) -> String {
        match self.command.as_ref().map(|command| &*command.subcommand) {
            Some(Subcommand::Policy(PolicyVerb::Compare(Compare { first, second, .. }))) => {
                format!("{first} compared with {second}")
            }
            Some(Subcommand::WhatCan(WhatCan { who: Some(subject), .. })) => {
                format!("What {subject} can do")
            }
            _ if self.words.is_empty() => view.title().to_owned(),
            _ => quoted(&self.words),
        }
    }

    /// Draws the lines that match the filter, or a message and a hint if there is no output yet.
    fn draw(
        &self,
        model: &Model,
        canvas: &mut Canvas<'_>,
        area: Rect,
        note: &str,
        (empty_message, empty_hint): (&str, &str),
    ) {
        let theme = &model.theme;
        let inner = canvas.titled(area, &self.title(model.view), note, true);
        if self.lines.is_empty() {
            return canvas.centered(inner, empty_message, theme.dim, empty_hint);
        }

        let inner = padded(inner, 1);
        let filter = search_form(model.filter_text(model.view));
        let matching = self.lines.iter().filter(|(_, line)| has_words(line, &filter));

        let mut sheet = Sheet::new(inner.width);
        for (line_tone, line) in matching {
            let style = match line_tone {
                Tone::Plain => output_style(theme, line),
                _ => tone(theme, *line_tone).1,
            };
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
    age_query: Some(STARTED_IMPORTS),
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
    let empty = if model.answers.words.is_empty() {
        ("No results yet", "Press Q (what can), c (compare) or ! (run a command).")
    } else if model.asked.contains_key(&ANSWER) {
        ("Loading…", "")
    } else {
        ("No output", "Press R to retry.")
    };
    model.answers.draw(model, canvas, area, "", empty);
}

fn job_queries(model: &Model) -> Result<Vec<Query>, String> {
    let jobs = Read::Answer(request(
        model,
        Subcommand::Import(ImportVerb::Jobs(Jobs { this_cluster: true })),
    ));
    Ok(vec![Query::read(STARTED_IMPORTS, jobs, Fresh::Every(STARTED_IMPORTS_EVERY_MS))])
}

fn job_command_line(model: &Model) -> Option<Vec<String>> {
    let words = &model.jobs.words;
    let words =
        if words.is_empty() { vec!["import".to_owned(), "jobs".to_owned()] } else { words.clone() };
    Some([of_org(model.org.as_ref(), &[]), words].concat())
}

fn draw_jobs(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if model.no_org && model.jobs.words.is_empty() {
        return super::getting_started::draw(model, canvas, area);
    }

    let earlier = match model.requests.reply(STARTED_IMPORTS) {
        Some((_, Response::Answer(Answer::Lines(lines, _)))) => lines.as_slice(),
        _ => &[],
    };

    // The list of earlier imports takes only the rows that it needs.
    let height = u16::try_from(earlier.len() + 1).unwrap_or(u16::MAX).min(area.height / 3);
    let [current, list] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(height)]).areas(area);

    draw_current_job(model, canvas, current);
    draw_earlier_imports(model, canvas, list, earlier);
}

fn draw_current_job(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let note = match (model.jobs.is_running, &model.jobs.tried) {
        (true, _) => "running",
        (false, Some(_)) => "dry run: press enter to import",
        (false, None) => "",
    };
    let empty = if is_dry_run_in_progress(model) {
        (DRY_RUN_IN_PROGRESS, "")
    } else {
        (
            "Import stores, tills, users, endpoints and more from a CSV file",
            "Press i to validate a file and preview its changes.",
        )
    };

    model.jobs.draw(model, canvas, area, note, empty);
}

fn draw_earlier_imports(model: &Model, canvas: &mut Canvas<'_>, area: Rect, lines: &[String]) {
    let inner = canvas.titled(area, "Imports started on this machine", "", false);
    let lines: Vec<TextLine> =
        lines.iter().map(|line| (line.clone(), output_style(&model.theme, line))).collect();
    canvas.lines(padded(inner, 1), &lines);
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
    .when(has_dry_run),
    Binding::change("resume", "ctrl-r", "Resume", "Resume an interrupted import", |model, _| {
        open_resume_form(model)
    })
    .when(none_runs),
    Binding::new(
        "export",
        "X",
        "Export",
        "Export a list or the whole policy to a file",
        |model, _| open_export_form(model),
    ),
];

fn has_dry_run(model: &Model) -> Result<(), &'static str> {
    if model.jobs.tried.is_some() {
        Ok(())
    } else if is_dry_run_in_progress(model) {
        Err(DRY_RUN_IN_PROGRESS)
    } else {
        Err("press i to start a dry run first")
    }
}

fn open_resume_form(model: &mut Model) {
    let note = "Enter the type and ID of an import started on this machine.";
    let lines = [(fields::IMPORT_CONTENT, "stores"), (IMPORT_ID, "")];
    let build = |[kind, job]: [FormEntry; 2]| {
        let args = import_args(&kind)?;
        Ok(Subcommand::from(Import { resume: Some(job.parse_required(str::parse)?), ..args }))
    };
    Form::command("Resume an import", note, &["import"], lines, build).open(model);
}

fn import_args(kind: &FormEntry) -> Result<Import, String> {
    let kinds = ImportKind::ALL.map(|kind| (kind.name(), kind));
    kind.parse_required(one_of(kinds)).map(transfer::import_args)
}

fn confirm_import(model: &mut Model) {
    let Some(command) = model.jobs.command.clone() else { return };
    let Some(tried) = model.jobs.tried.clone() else { return };

    let text = vec![
        quoted(&command.words),
        "The import is applied in batches. Each batch is atomic.".to_owned(),
    ];
    let risk = Risk::in_org(model, tried.risk);
    Confirm::open(model, text, risk, Act::Run(command, tried));
}

fn open_export_form(model: &mut Model) {
    let note = "Type: org, stores, tills, zones, concepts, users or endpoints.";
    // The revision keeps the name apart from that of an import's file, which probably exists.
    let file = format!("stores-r{}.csv", model.revision);
    let lines =
        [(EXPORT_CONTENT, "stores"), (fields::NEW_FILE, &file), (fields::EXPORT_WITH_SETS, "")];

    Form::command("Export", note, &["export"], lines, export_command).open(model);
}

fn export_command([content, file, sets]: [FormEntry; 3]) -> Result<Subcommand, String> {
    let file = file.required()?;
    let with_sets = sets.parse(crate::parse::parse_switch)?.unwrap_or(false);
    if with_sets && content.text.as_deref() != Some("users") {
        return Err("only an export of users can include permission sets".to_owned());
    }

    let destination = || Destination { file: Some(PathBuf::from(&file)), delimiter: None };
    let exports = [
        ("org", Export::Org { file: destination().file, without_people: false, only: Vec::new() }),
        ("stores", Export::Stores { group: None, selector: None, to: destination() }),
        ("tills", Export::Tills { selector: None, to: destination() }),
        ("zones", Export::Zones { to: destination() }),
        ("concepts", Export::Concepts { to: destination() }),
        ("users", Export::Users { with_sets, to: destination() }),
        ("endpoints", Export::Endpoints { to: destination() }),
    ];
    content.parse_required(one_of(exports)).map(Subcommand::Export)
}

/// Fails while an import or a cluster operation is running.
pub fn none_runs(model: &Model) -> Result<(), &'static str> {
    if model.jobs.is_running {
        Err("an import or a cluster operation is in progress")
    } else {
        Ok(())
    }
}

/// Whether the dry run of the import that Jobs shows is still unanswered.
fn is_dry_run_in_progress(model: &Model) -> bool {
    model.asked.get(&TRIAL).is_some_and(|asked| asked.request.command.words == model.jobs.words)
}

/// Discards the previous dry run when another import is requested, because only the import on the
/// screen can be confirmed.
pub fn forget_tried(model: &mut Model, command: &Invocation) {
    if command.is_import() && !model.jobs.is_running {
        model.jobs = command.clone().into();
    }
}

/// Opens the view in which an answer has arrived. If the user is busy with something else by now,
/// shows `notice` instead, which says where the answer is.
fn open_or_notify(model: &mut Model, view: View, notice: &str, is_busy: bool) {
    if !is_busy {
        go(model, view);
    } else if model.view != view {
        model.notify(Tone::Good, notice);
    }
}

/// Shows the result of a dry run. A command that is confirmed by typing a text opens its dialog at
/// once, unless the user is busy.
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
            // Leadership can simply be moved back.
            let risk = if is_transfer(&command) { Risk::Plain } else { Risk::Typed(typed.clone()) };
            let text = std::iter::once(quoted(&command.words)).chain(lines).collect();
            Confirm::open(model, text, risk, Act::Run(command, tried));
        }
        None => {
            // A failed dry run cannot be confirmed.
            let is_success = exit == Exit::Done;
            let tried = is_success.then_some(tried);
            let tone = if is_success { Tone::Plain } else { Tone::Bad };

            let lines = lines.into_iter().map(|line| (tone, line)).collect();
            model.jobs = Output { tried, lines, ..command.into() };
            open_or_notify(
                model,
                View::Jobs,
                "dry run finished: open Jobs (`:jobs`) to review it",
                is_busy,
            );
        }
    }
}

fn is_transfer(command: &Invocation) -> bool {
    matches!(*command.subcommand, Subcommand::Cluster(args::ClusterVerb::Transfer { .. }))
}

/// Runs a confirmed command. An import is refused if its file or its impact has changed since the
/// dry run.
pub fn run(model: &mut Model, mut command: Invocation, tried: Tried, effects: &mut Effects) {
    model.jobs = Output { is_running: true, ..command.clone().into() };

    if let Subcommand::Import(ImportVerb::File(args)) = &mut *command.subcommand {
        if args.corrections.is_some() {
            super::import::on_started(model);
        }
        args.dry_run = false;
        args.sha256 = Some(tried.sha256);
        args.expect = tried.digest;
    } else if let Subcommand::Import(ImportVerb::Matrix(args)) = &mut *command.subcommand {
        args.dry_run = false;
        args.sha256 = Some(tried.sha256);
        args.expect = tried.digest;
    }
    effects.push(Effect::Run(request(model, command)));

    // An import is many changes, and `z` must not undo the one before it.
    if model.jobs.is_import() {
        model.last_commit = None;
    }
}

pub fn on_ended(model: &mut Model, result: Result<Exit, String>) {
    model.jobs.is_running = false;
    super::import::on_ended(model, &result);

    let (job, hint) = if model.jobs.is_import() {
        ("the import", "open Jobs (`:jobs`) for details")
    } else if model.jobs.is_upgrade() {
        super::cluster::refresh_versions(model);
        ("the upgrade", "open Cluster (8) to check the version")
    } else if model.jobs.command.as_ref().is_some_and(is_transfer) {
        ("the transfer of leadership", "open Cluster (8) to check the leader")
    } else {
        ("the membership change", "open Cluster (8) to check the members")
    };

    let (tone, text) = match result {
        Ok(Exit::Done) => {
            model.forms.remove(&Form::TRIED);
            (Tone::Good, format!("{job} finished"))
        }
        Ok(Exit::Unknown) => (Tone::Warn, format!("the outcome of {job} is unknown: {hint}")),
        Ok(_) => (Tone::Bad, format!("{job} stopped: {hint}")),
        Err(why) => {
            model.jobs.lines.push((Tone::Bad, why.clone()));
            (Tone::Bad, format!("{job} stopped: {why}"))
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
    open_or_notify(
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
        let args = WhatCan { who: Some(subject.clone()), ..WhatCan::default() };
        let words = ["what-can", &subject];
        return ask(model, Invocation::shown_as(Subcommand::WhatCan(args), &words));
    }

    let lines = [(fields::SUBJECT, ""), (fields::PLACE, "")];
    let build = |[subject, place]: [FormEntry; 2]| {
        let args = WhatCan { who: subject.text, place: place.text, ..WhatCan::default() };
        Ok(Subcommand::WhatCan(args))
    };
    Form::command("What can this subject do?", SUBJECTS_NOTE, &["what-can"], lines, build)
        .open(model);
}

pub fn compare(model: &mut Model) {
    let first = subject_here(model).unwrap_or_default();
    let lines = [(FIRST_SUBJECT, first.as_str()), (SECOND_SUBJECT, ""), (fields::PLACE, "")];
    let build = |[first, second, place]: [FormEntry; 3]| {
        let first = first.required()?;
        let second = second.required()?;
        Ok(Subcommand::Policy(PolicyVerb::Compare(Compare { first, second, place: place.text })))
    };
    Form::command("Compare two subjects", SUBJECTS_NOTE, &["policy", "compare"], lines, build)
        .open(model);
}

/// Opens the form for a typed command line. This is the only place where the console parses one.
pub fn any(model: &mut Model) {
    let note = "Enter a bailiwick command. Changes are staged for preview.";
    Form::new("Run a command", note, &[(COMMAND_LINE, "")], submit_command_line).open(model);
}

fn submit_command_line(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let words = command_line::parsed(form.text(0), &model.target.common.flags())?;

    match Invocation::parse(words.clone()).map_err(|error| error.to_string())? {
        Parsed::Command(command) => {
            command_line::ask(model, command, None, Some(Box::new(form.clone())))
        }
        Parsed::Help(lines) => match lines.as_slice() {
            // A single line is the output of `--version`.
            [version] => model.notify(Tone::Good, version),
            _ => show(model, Output { words, ..Output::default() }, (Tone::Plain, lines), false),
        },
    }
    Ok(())
}
