//! Runs subcommands from the console: stages their changes and shows their results. Also builds the
//! command lines that are equivalent to a screen, and splits those that are typed after `!`.

use bailiwick_policy::ids::{ObjectId, OrgCode, Tick};
use bailiwick_policy::report::list::{GroupFilter, List};
use crossterm::event::KeyCode;

use super::built_ins;
use super::effect::{Read, Response};
use super::model::{Model, Tone};
use super::query::{Fresh, Query, QueryKey, cancelled};
use super::screen::{View, go};
use super::screens::{answers, copy, records};
use super::stage::schedule::Timing;
use super::stage::{Baseline, Phase, Staged, StagedId, pipeline};
use super::widgets::dialog::Form;
use crate::api::CallError;
use crate::cli::answer::{Answer, Change, Request};
use crate::cli::args::{AuditVerb, ClusterVerb, ImportVerb, Subcommand};
use crate::cli::exit::Exit;
use crate::cli::invocation::{Invocation, Parsed};
use crate::cli::periods::has_times;
pub(crate) use crate::cli::quoted;
use crate::console::screens::rules::staging::is_intent;
use crate::sentence;
use crate::show::object_of;

/// Columns that the frame around the output of a command takes.
const FRAME_COLUMNS: u16 = 2;

/// A subcommand whose answer is awaited.
#[derive(Clone, Debug)]
pub struct Asked {
    /// What was asked. It stays the same when the terminal's width or the newest revision changes.
    pub request: Request,
    /// The description of what it changes; by default, a sentence made from the command.
    pub title: Option<String>,
    /// The object that the command is about, so that its row is marked.
    about: Option<ObjectId>,
    /// The form that the command comes from. It opens again if the command has an error.
    form: Option<Box<Form>>,
    /// The staged change whose times are resolved again, and the timing that it then gets.
    retimes: Option<(StagedId, Option<Timing>)>,
    /// The last key before the command was sent. If another key follows, the user is doing
    /// something else, and the answer must not open a dialog.
    last_key: Option<(u64, KeyCode)>,
}

/// Requests the result of a subcommand, or its change. Imports, exports and backups take long, so
/// they use a separate query that doesn't block other requests.
pub fn ask(
    model: &mut Model,
    command: Invocation,
    about: Option<ObjectId>,
    form: Option<Box<Form>>,
) {
    let key = if is_long_running(&command.subcommand) { answers::TRIAL } else { QueryKey::Words };
    if model.asked.contains_key(&key) {
        let text = "the previous command is still running: wait for it to finish";
        match form {
            Some(form) => Form { error: Some(text.to_owned()), ..*form }.reopen(model),
            None => model.notify(Tone::Warn, text),
        }
        return;
    }

    answers::forget_tried(model, &command);
    ask_as(model, key, command, about, form);
}

fn is_long_running(subcommand: &Subcommand) -> bool {
    matches!(
        subcommand,
        Subcommand::Import(ImportVerb::File(_) | ImportVerb::Matrix(_))
            | Subcommand::Export(_)
            | Subcommand::Cluster(ClusterVerb::Backup(_))
            | Subcommand::Audit(AuditVerb::Export { .. } | AuditVerb::Verify)
    )
}

/// Like [`ask`], for the command line that a form has built.
pub fn ask_in_words(model: &mut Model, words: Vec<String>, form: &Form) -> Result<(), String> {
    let parsed = Invocation::parse(words).map_err(|error| error.to_string())?;
    if let Parsed::Command(command) = parsed {
        ask(model, command, None, Some(Box::new(form.clone())));
    }
    Ok(())
}

/// Sends a request under the given query key, replacing any earlier one.
pub fn ask_as(
    model: &mut Model,
    key: QueryKey,
    command: Invocation,
    about: Option<ObjectId>,
    form: Option<Box<Form>>,
) {
    model.requests.forget(key);

    // A listed credential may belong to another organisation than the selected one.
    let org = about.as_ref().map_or_else(|| model.org.clone(), |id| id.org().cloned());
    let request = Request { org, ..request(model, command) };
    let last_key = model.last_key;
    let title = copy::title(&request.command);
    model.asked.insert(key, Asked { request, title, about, form, retimes: None, last_key });
}

/// Builds the command of a staged change again, so that its durations count from the new due time.
/// The change keeps its present timing until the answer arrives.
pub fn retime(model: &mut Model, id: StagedId, source: Invocation, timing: Option<Timing>) {
    let due = timing.as_ref().map(|timing| timing.due.clone());
    ask_as(model, QueryKey::Words, Invocation { due, ..source }, None, None);
    if let Some(asked) = model.asked.get_mut(&QueryKey::Words) {
        asked.retimes = Some((id, timing));
    }
}

/// A request on the state that the console shows, with output as wide as the screen.
pub fn request(model: &Model, command: impl Into<Invocation>) -> Request {
    let columns = usize::from(model.size.0.saturating_sub(FRAME_COLUMNS));
    Request { command: command.into(), org: model.org.clone(), at: model.at(), columns }
}

/// The queries for the command lines whose answers are awaited.
pub fn queries(model: &Model) -> impl Iterator<Item = Query> {
    model
        .asked
        .iter()
        .map(|(key, asked)| Query::read(*key, Read::Answer(asked.request.clone()), Fresh::Once))
}

/// Handles the answer to a command line.
pub fn on_answer(model: &mut Model, key: QueryKey, result: Result<Response, CallError>) {
    let Some(asked) = model.asked.remove(&key) else { return };
    let is_busy = model.overlay.is_some() || model.last_key != asked.last_key;

    match result {
        Ok(Response::Answer(Answer::Change(change))) => match asked.retimes {
            Some((id, timing)) => restage(model, id, timing, &change),
            None if copy::title(&asked.request.command).is_some() => {
                stage_copy(model, asked, change, is_busy);
            }
            None => stage(model, asked, change),
        },
        Ok(Response::Answer(Answer::Tried(lines, exit, tried))) => {
            // The dry run may have found errors, and the real run may fail, so the form is kept.
            if let Some(mut form) = asked.form {
                form.corrects = Some(Form::TRIED);
                form.keep(model);
            }
            answers::on_tried(model, asked.request.command, (lines, exit), tried, is_busy);
        }
        Ok(Response::Answer(Answer::Lines(lines, exit))) => {
            show_output(model, key, asked.request.command, lines, exit, is_busy)
        }
        Ok(Response::Answer(Answer::Copy(prepared))) => {
            copy::on_prepared(model, *prepared, is_busy);
        }
        Ok(_) => {}
        Err(error) => {
            // An earlier change may depend on the one that could not be undone.
            model.undo_queue.clear();
            show_error(model, key, asked, &error, is_busy);
        }
    }
}

/// Shows the output of a command: as a message if one line says it all, or else on its own screen.
fn show_output(
    model: &mut Model,
    key: QueryKey,
    command: Invocation,
    lines: Vec<String>,
    exit: Exit,
    is_busy: bool,
) {
    let tone = if exit == Exit::Done { Tone::Good } else { Tone::Bad };
    let is_saved_to_file =
        matches!(&*command.subcommand, Subcommand::WhoCan(args) if args.out.is_some());

    match lines.as_slice() {
        [.., last_line] if is_saved_to_file => model.notify(tone, last_line.as_str()),
        [line] if key != answers::ANSWER => model.notify(tone, line.as_str()),
        [] => model.notify(tone, "done"),
        _ => answers::show(model, command.into(), (Tone::Plain, lines), is_busy),
    }
}

/// Shows the error of a command: in place of its output, in its form, or as a message.
fn show_error(model: &mut Model, key: QueryKey, asked: Asked, error: &CallError, is_busy: bool) {
    // A line has no room for the reasons why a copy would differ.
    if key == answers::ANSWER || copy::title(&asked.request.command).is_some() {
        let lines = vec![error.to_string()];
        answers::show(model, asked.request.command.into(), (Tone::Bad, lines), is_busy);
        return;
    }

    if *error == cancelled() {
        model.notify(Tone::Plain, "cancelled: nothing was staged");
        if let Some(form) = asked.form.filter(|_| model.overlay.is_none()) {
            form.reopen(model);
        }
        return;
    }

    if let Some(form) = asked.form {
        if !is_busy {
            Form { error: Some(error.to_string()), ..*form }.reopen(model);
            return;
        }
        // The form must not interrupt the user, so it is only saved.
        form.keep(model);
    }

    let title = asked.title.unwrap_or_else(|| quoted(&asked.request.command.words));
    let verdict = if error.is_temporary() { "" } else { " rejected" };
    model.notify(Tone::Bad, format!("{title}{verdict}: {error}"));
}

/// Stages the commands of a change. They replace the staged edit that their form corrects, if any.
fn stage(model: &mut Model, asked: Asked, change: Change) {
    let Asked { request, title, about, mut form, .. } = asked;
    let Change { commands, names, warnings, reason, mut secret } = change;

    let corrected_id = form.as_ref().and_then(|form| form.corrects);
    let corrected = corrected_id.and_then(|id| model.stage.get_mut(id)).cloned();
    if commands.is_empty() {
        model.notify(Tone::Plain, "nothing to change");
    } else if let Some(form) = &form {
        pipeline::remove_corrected(model, form);
    }

    let overwrites = !commands.iter().all(|command| is_intent(&command.into()));
    let baseline = match &form {
        Some(form) if overwrites => baseline_of(form),
        _ => Baseline::default(),
    };

    let now = Tick(model.wall_ms);
    let edits = commands.into_iter().enumerate().map(|(position, command)| {
        let title = title.clone().unwrap_or_else(|| sentence::describe(&command, &names, now));
        Staged {
            target: about.clone(),
            words: Some(request.command.words.clone()),
            source: has_times(&command).then(|| (request.command.clone(), position)),
            baseline: baseline.clone(),
            ..Staged::new(title, command)
        }
    });

    // Only the first edit gets the secret and the form.
    for id in pipeline::stage(model, edits) {
        if let Some(staged) = model.stage.get_mut(id) {
            staged.reason.clone_from(&reason);
            staged.secret = secret.take();
            if let Some(corrected) = &corrected {
                staged.reason = staged.reason.take().or(corrected.reason.clone());
                staged.propose = corrected.propose;
            }
        }
        if let Some(form) = form.take() {
            model.forms.insert(id, form);
        }
        if !warnings.is_empty() {
            model.notify(Tone::Warn, warnings.join("; "));
        }
    }
}

/// Stages a copy with its warnings, and opens its preview.
fn stage_copy(model: &mut Model, asked: Asked, mut change: Change, is_busy: bool) {
    let warnings = std::mem::take(&mut change.warnings);
    let commands = change.commands.clone();
    if !commands.is_empty() && !is_busy {
        go(model, View::Pending);
    }
    stage(model, asked, change);

    for staged in model.stage.edits.iter_mut().filter(|it| commands.contains(&it.command)) {
        staged.warnings.clone_from(&warnings);
        // The command line of a copy belongs to its source.
        staged.words = None;
    }
}

/// The records as the user saw them when the form was opened.
fn baseline_of(form: &Form) -> Baseline {
    let edited = form.about.clone().and_then(object_of);
    let mut baseline = Baseline::default();
    for object in edited.into_iter().chain(form.seen.clone()) {
        baseline.record(object);
    }
    baseline
}

/// Replaces the command of a staged edit with the one that [`retime`] has requested.
fn restage(model: &mut Model, id: StagedId, timing: Option<Timing>, change: &Change) {
    let now = Tick(model.wall_ms);
    let Some(staged) = model.stage.get_mut(id).filter(|staged| !staged.phase.is_under_way()) else {
        return;
    };
    let Some((_, position)) = &staged.source else { return };
    let Some(command) = change.commands.get(*position) else { return };

    staged.title = sentence::describe(command, &change.names, now);
    staged.command = command.clone();
    staged.timing = timing;
    staged.phase = Phase::Staged;
}

/// Arguments for a subcommand on an org.
pub fn of_org(org: Option<&OrgCode>, words: &[&str]) -> Vec<String> {
    let org = org.map(|org| ["--org".to_owned(), org.to_string()]);
    org.into_iter().flatten().chain(words.iter().map(|word| (*word).to_owned())).collect()
}

/// The arguments that print a list, filtered by a text; none if no subcommand does. `noun` names
/// the rows.
pub fn list_words(model: &Model, noun: &str, list: &List, text: &str) -> Option<Vec<String>> {
    if let Some((inner, selector)) = list.as_selection() {
        let mut words = list_words(model, noun, inner, "")?;
        words.push(format!("--where={selector}"));
        return Some(words);
    }

    let (noun, flags) = noun_and_flags(noun, list)?;
    let mut words = match list {
        // The credentials of operators belong to no org.
        List::Credentials => ["credential", "list"].map(str::to_owned).to_vec(),
        _ => of_org(model.org.as_ref(), &command_path(noun, "list")),
    };
    words.extend(flags);
    if records::pane(model) == 0 {
        words.extend(built_ins::flag(model));
    }

    // A text that starts with a dash must not be parsed as a flag.
    if text.starts_with('-') {
        words.push("--".to_owned());
    }
    if !text.is_empty() {
        words.push(text.to_owned());
    }
    Some(words)
}

/// The words that name a verb of a kind of record on the command line.
pub fn command_path<'a>(noun: &'a str, verb: &'a str) -> Vec<&'a str> {
    match noun {
        "resource" => vec!["endpoint", noun, verb],
        "scope" | "entity" => vec!["access-control", noun, verb],
        _ => vec![noun, verb],
    }
}

/// The subcommand that prints a list, and the flags for its filters; none if no subcommand does.
fn noun_and_flags<'a>(default_noun: &'a str, list: &List) -> Option<(&'a str, Vec<String>)> {
    let mut flags = Vec::new();
    let noun = match list {
        List::Stores { zone, concept, group, active, .. } => {
            flags.extend(zone.as_ref().map(|zone| format!("--zone={}", zone.as_str())));
            flags.extend(concept.as_ref().map(|concept| format!("--concept={}", concept.as_str())));
            flags.extend(group.iter().flat_map(group_flags));
            flags.extend(status_flag(*active, "--suspended"));
            "store"
        }
        List::Tills { store } => {
            flags.extend(store.as_ref().map(|store| format!("--store={}", store.as_str())));
            "till"
        }
        List::Endpoints { resource, .. } => {
            flags.extend(resource.as_ref().map(|id| format!("--resource={}", id.as_str())));
            "endpoint"
        }
        List::Groups { active } => {
            flags.extend(status_flag(*active, "--inactive"));
            "access-group"
        }
        List::Only { list, active, kind: None } if matches!(**list, List::Groups { .. }) => {
            flags.extend(status_flag(*active, "--inactive"));
            "access-group"
        }
        List::Only { .. } | List::Members { .. } => return None,
        _ => default_noun,
    };
    Some((noun, flags))
}

fn group_flags(filter: &GroupFilter) -> Vec<String> {
    match filter {
        GroupFilter::Explicit(id) => {
            vec![format!("--group={}", id.as_str()), "--explicit".to_owned()]
        }
        GroupFilter::Effective(id) => vec![format!("--group={}", id.as_str())],
        GroupFilter::Inheriting => vec!["--inheriting".to_owned()],
    }
}

fn status_flag(active: Option<bool>, inactive_flag: &str) -> Option<String> {
    let flag = if active? { "--active" } else { inactive_flag };
    Some(flag.to_owned())
}

/// Splits a line into arguments as a shell does, without a leading `bailiwick`, and without the
/// flags that lead to the cluster that the console is connected to.
pub fn parsed(line: &str, flags: &[String]) -> Result<Vec<String>, String> {
    let words =
        shell_words::split(line).map_err(|_| "the command has an unclosed quote".to_owned())?;
    let words = words.strip_prefix(&["bailiwick".to_owned()]).unwrap_or(&words);
    let words = words.strip_prefix(flags).unwrap_or(words);

    if words.is_empty() {
        Err("enter a command, such as `user list`".to_owned())
    } else {
        Ok(words.to_vec())
    }
}
