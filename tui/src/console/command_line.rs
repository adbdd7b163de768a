//! Runs subcommands from the console: stages their changes and shows their results. Also builds the
//! command lines that are equivalent to a screen, and splits those that are typed after `!`.

use bailiwick_policy::ids::{
    ConceptCode, ObjectId, OrgCode, ResourceId, StoreCode, Tick, ZoneCode,
};
use bailiwick_policy::report::list::{GroupFilter, List};
use crossterm::event::KeyCode;

use super::built_ins;
use super::effect::{Read, Response};
use super::model::{Model, Tone};
use super::query::{Fresh, Query, QueryKey, cancelled};
use super::screens::answers;
use super::screens::records;
use super::stage::schedule::Timing;
use super::stage::{Baseline, Phase, Staged, StagedId, pipeline};
use super::widgets::dialog::Form;
use crate::api::CallError;
use crate::cli::answer::{Answer, Change, Request};
use crate::cli::args::{AuditVerb, ClusterVerb, Subcommand};
use crate::cli::exit::Exit;
use crate::cli::invocation::{Invocation, Parsed};
use crate::cli::periods::has_times;
pub(crate) use crate::cli::quoted;
use crate::console::screens::rules::staging::is_intent;
use crate::sentence;
use crate::show::object_of;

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
    /// The last key before. One that was pressed since may have been meant for something else than
    /// a question that opens.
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
    let key = match *command.subcommand {
        Subcommand::Import(_)
        | Subcommand::Export(_)
        | Subcommand::Cluster(ClusterVerb::Backup(_))
        | Subcommand::Audit(AuditVerb::Export { .. } | AuditVerb::Verify) => answers::TRIAL,
        _ => QueryKey::Words,
    };
    if model.asked.contains_key(&key) {
        let text = "the previous command is still running: wait for it to finish";
        return match form {
            Some(form) => Form { error: Some(text.to_owned()), ..*form }.reopen(model),
            None => model.notify(Tone::Warn, text),
        };
    }
    answers::forget_tried(model, &command);
    ask_as(model, key, command, about, form);
}

/// Like [`ask`], for the command line that a form has built.
pub fn ask_in_words(model: &mut Model, words: Vec<String>, form: &Form) -> Result<(), String> {
    if let Parsed::Command(command) = Invocation::parse(words).map_err(|it| it.to_string())? {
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
    // A credential that is listed may be another organisation's.
    let org = about.as_ref().map_or_else(|| model.org.clone(), |id| id.org().cloned());
    let request = Request { org, ..request(model, command) };
    let last_key = model.last_key;
    model.asked.insert(key, Asked { request, title: None, about, form, retimes: None, last_key });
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
    let columns = usize::from(model.size.0.saturating_sub(2));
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
            None => stage(model, asked, change),
        },
        Ok(Response::Answer(Answer::Tried(lines, exit, tried))) => {
            // It may have faults, or fail.
            if let Some(mut form) = asked.form {
                form.corrects = Some(Form::TRIED);
                form.keep(model);
            }
            answers::on_tried(model, asked.request.command, (lines, exit), tried, is_busy);
        }
        Ok(Response::Answer(Answer::Lines(lines, exit))) => {
            let tone = if exit == Exit::Done { Tone::Good } else { Tone::Bad };
            let is_saved = matches!(&*asked.request.command.subcommand, Subcommand::WhoCan(args) if args.out.is_some());
            match lines.as_slice() {
                [.., line] if is_saved => model.notify(tone, line.as_str()),
                [line] if key != answers::ANSWER => model.notify(tone, line.as_str()),
                [] => model.notify(tone, "done"),
                _ => answers::show(
                    model,
                    asked.request.command.into(),
                    (Tone::Plain, lines),
                    is_busy,
                ),
            }
        }
        Ok(_) => {}
        Err(error) if key == answers::ANSWER => answers::show(
            model,
            asked.request.command.into(),
            (Tone::Bad, vec![error.to_string()]),
            is_busy,
        ),
        Err(error) if error == cancelled() => {
            model.notify(Tone::Plain, "cancelled: nothing was staged");
            if let Some(form) = asked.form.filter(|_| model.overlay.is_none()) {
                form.reopen(model);
            }
        }
        Err(error) => match asked.form {
            Some(form) if !is_busy => {
                Form { error: Some(error.to_string()), ..*form }.reopen(model)
            }
            form => {
                if let Some(form) = form {
                    form.keep(model);
                }
                let refused = if error.is_temporary() { "" } else { " rejected" };
                model.notify(
                    Tone::Bad,
                    format!(
                        "{}{refused}: {error}",
                        asked.title.unwrap_or_else(|| quoted(&asked.request.command.words))
                    ),
                );
            }
        },
    }
}

fn stage(model: &mut Model, Asked { request, title, about, mut form, .. }: Asked, change: Change) {
    let Change { commands, names, warnings, reason, mut secret } = change;
    let corrects = form.as_ref().and_then(|form| form.corrects);
    let corrected = corrects.and_then(|id| model.stage.get_mut(id)).cloned();
    if commands.is_empty() {
        model.notify(Tone::Plain, "nothing to change");
    } else if let Some(form) = &form {
        pipeline::remove_corrected(model, form);
    }

    let now = Tick(model.wall_ms);
    // The operator saw the record as it was when the form was opened.
    let mut baseline = Baseline::default();
    let overwrites = !commands.iter().all(|command| is_intent(&command.into()));
    for form in form.iter().filter(|_| overwrites) {
        let about = form.about.clone().and_then(object_of);
        about.into_iter().chain(form.seen.clone()).for_each(|object| baseline.record(object));
    }
    let ready = commands.into_iter().enumerate().map(|(position, command)| {
        let title = title.clone().unwrap_or_else(|| sentence::describe(&command, &names, now));
        Staged {
            target: about.clone(),
            words: Some(request.command.words.clone()),
            source: has_times(&command).then(|| (request.command.clone(), position)),
            baseline: baseline.clone(),
            ..Staged::new(title, command)
        }
    });
    for id in pipeline::stage(model, ready) {
        if let Some(staged) = model.stage.get_mut(id) {
            staged.reason.clone_from(&reason);
            staged.secret = secret.take();
            if let Some(corrected) = &corrected {
                staged.reason = staged.reason.take().or(corrected.reason.clone());
                staged.propose = corrected.propose;
            }
        }
        model.forms.extend(form.take().map(|form| (id, form)));
        if !warnings.is_empty() {
            model.notify(Tone::Warn, warnings.join("; "));
        }
    }
}

fn restage(model: &mut Model, id: StagedId, timing: Option<Timing>, change: &Change) {
    let now = Tick(model.wall_ms);
    let Some(staged) = model.stage.get_mut(id).filter(|it| !it.phase.is_under_way()) else {
        return;
    };
    let Some(command) = staged.source.as_ref().and_then(|(_, at)| change.commands.get(*at)) else {
        return;
    };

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
    let flag = |name: &str, value: Option<&str>| value.map(|value| format!("--{name}={value}"));
    let status = |active: &Option<bool>, off: &str| {
        active.map(|active| if active { "--active".to_owned() } else { off.to_owned() })
    };
    let (noun, flags) = match list {
        List::Stores { zone, concept, group, active, .. } => {
            let (group, how) = match group {
                Some(GroupFilter::Explicit(group)) => {
                    (Some(group.as_str()), Some("--explicit".to_owned()))
                }
                Some(GroupFilter::Effective(group)) => (Some(group.as_str()), None),
                Some(GroupFilter::Inheriting) => (None, Some("--inheriting".to_owned())),
                None => (None, None),
            };
            let (zone, concept) =
                (zone.as_ref().map(ZoneCode::as_str), concept.as_ref().map(ConceptCode::as_str));
            (
                "store",
                vec![
                    flag("zone", zone),
                    flag("concept", concept),
                    flag("group", group),
                    how,
                    status(active, "--suspended"),
                ],
            )
        }
        List::Tills { store } => {
            ("till", vec![flag("store", store.as_ref().map(StoreCode::as_str))])
        }
        List::Endpoints { resource, .. } => {
            ("endpoint", vec![flag("resource", resource.as_ref().map(ResourceId::as_str))])
        }
        List::Groups { active } => ("access-group", vec![status(active, "--inactive")]),
        List::Only { list, active, kind: None } if matches!(**list, List::Groups { .. }) => {
            ("access-group", vec![status(active, "--inactive")])
        }
        List::Only { .. } | List::Members { .. } => return None,
        _ => (noun, Vec::new()),
    };
    let mut words = match list {
        // Those of operators belong to no org.
        List::Credentials => ["credential", "list"].map(str::to_owned).to_vec(),
        _ => of_org(model.org.as_ref(), &[noun, "list"]),
    };
    words.extend(flags.into_iter().flatten());
    words.extend(built_ins::flag(model).filter(|_| records::pane(model) == 0));
    // A text that starts with a dash isn't a flag.
    words.extend(text.starts_with('-').then(|| "--".to_owned()));
    words.extend((!text.is_empty()).then(|| text.to_owned()));
    Some(words)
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
