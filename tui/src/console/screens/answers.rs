//! Command lines and their output. Answers has what questions print: who can do something, what a subject can do, how two subjects
//! differ. Jobs has command lines that are tried first and run once they are confirmed: imports, which are sent batch by batch, and
//! changes of the cluster's members. Also exports.

use super::explain::question_here;
use super::prelude::*;
use crate::cli::exit::Exit;
use crate::cli::import::Tried;
use crate::console::effect::{Effect, Effects};
use crate::console::stage::Risk;
use crate::console::widgets::dialog::{Act, Confirm};

/// The query for what Answers shows.
pub const ANSWER: QueryKey = QueryKey::Data(View::Answers, 0);
const BEGUN: QueryKey = QueryKey::Data(View::Jobs, 0);
/// The query that tries an import, or exports.
pub const TRIAL: QueryKey = QueryKey::Data(View::Jobs, 1);
const TRYING: &str = "finding out what it would do";

/// A command line, and its output as far as it has come.
#[derive(Clone, Debug, Default)]
pub struct Output {
    pub words: Vec<String>,
    pub lines: Vec<(Tone, String)>,
    /// What a trial of it has shown, if it can go on.
    tried: Option<Tried>,
    pub is_running: bool,
}

impl Output {
    /// Whether it is an import, and no change of members.
    pub fn is_import(&self) -> bool {
        self.words.iter().any(|word| word == "import")
    }

    /// Draws the lines that the filter lets through. `empty` is the message if there are none yet, and a hint.
    fn draw(
        &self,
        model: &Model,
        canvas: &mut Canvas<'_>,
        area: Rect,
        note: &str,
        empty: (&str, &str),
    ) {
        let title =
            if self.words.is_empty() { model.view.title().to_owned() } else { quoted(&self.words) };
        let inner = canvas.titled(area, &title, note, true);
        if self.lines.is_empty() {
            return canvas.centered(inner, empty.0, model.theme.dim, empty.1);
        }
        let text = model.filter_text(model.view).to_lowercase();
        let shown = self
            .lines
            .iter()
            .filter(|(_, line)| line.to_lowercase().contains(&text))
            .map(|(how, line)| (line.clone(), tone(&model.theme, *how).1));
        let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
        canvas.scrolled(
            inner,
            &folded(shown, usize::from(inner.width)),
            model.cursor(model.view).scroll,
        );
    }
}

pub static ANSWERS: Screen = Screen {
    title: "Answers",
    needs_org: false,
    keys: &[Binding::new("again", "R", "again", "ask the same again", |model, _| {
        ask(model, model.answers.words.clone())
    })],
    filter: Some("part of a line"),
    draw: |model, canvas, area| {
        let empty = match (model.answers.words.is_empty(), model.asked.contains_key(&ANSWER)) {
            (true, _) => (
                "ask who can do something, what somebody can, or anything that the command line answers",
                "w, W, c or !",
            ),
            (false, true) => ("asking", ""),
            (false, false) => ("no answer", "R asks again"),
        };
        model.answers.draw(model, canvas, area, "", empty);
    },
    command_line: |model| {
        Some(of_org(
            model.org.as_ref(),
            &model.answers.words.iter().map(String::as_str).collect::<Vec<_>>(),
        ))
    },
    ..BLANK
};

pub static JOBS: Screen = Screen {
    title: "Jobs",
    // Changes of members are told here too.
    needs_org: false,
    keys: KEYS,
    age_query: Some(BEGUN),
    queries: |model| {
        Ok(vec![Query::read(
            BEGUN,
            Read::Answer(asking(model, vec!["jobs".to_owned()])),
            Fresh::Every(5_000),
        )])
    },
    draw: |model, canvas, area| {
        if model.no_org && model.jobs.words.is_empty() {
            return super::getting_started::draw(model, canvas, area);
        }
        let [now, begun] = Layout::vertical([Constraint::Fill(2), Constraint::Fill(1)]).areas(area);
        let note = if model.jobs.tried.is_some() {
            "nothing has changed yet: enter imports it"
        } else {
            ""
        };
        let note = if model.jobs.is_running { "on its way" } else { note };
        let empty = (
            "a file of stores, tills, users, endpoints … as a spreadsheet saves it",
            "i tries one, and says what it would do",
        );
        model.jobs.draw(
            model,
            canvas,
            now,
            note,
            if is_trying(model) { (TRYING, "") } else { empty },
        );
        let below = canvas.titled(begun, "Begun on this machine", "", false);
        if let Some((_, Response::Answer(Answer::Lines(lines, _)))) = model.requests.reply(BEGUN) {
            canvas.lines(
                below,
                &lines.iter().map(|line| (line.clone(), model.theme.dim)).collect::<Vec<_>>(),
            );
        }
    },
    command_line: |model| {
        Some(
            [
                of_org(model.org.as_ref(), &[]),
                if model.jobs.words.is_empty() {
                    vec!["jobs".to_owned()]
                } else {
                    model.jobs.words.clone()
                },
            ]
            .concat(),
        )
    },
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("import", "i", "import", "try a file: its faults, and what it would change; nothing is sent yet", |model, _| {
        let note = "stores, tills, zones, concepts, users, endpoints, allocations; map: columns headed otherwise, as in code=Store No";
        Form::words("Import a file", note, &["import"], &[("what", "stores"), ("file", ""), ("--map", ""), ("--reason", "")]).open(model);
    })
    .when(none_runs),
    Binding::change("commit", "enter", "import it", "send the rows that were tried, batch by batch", |model, _| {
        let Some(tried) = model.jobs.tried.clone() else { return };
        let words = model.jobs.words.clone();
        let text = vec![quoted(&words), "batch by batch, each whole or not at all".to_owned()];
        Confirm::open(model, text, if tried.takes_access { Risk::Loss } else { Risk::Plain }, Act::Run(words, tried));
    })
    .when(|model| model.jobs.tried.as_ref().map(|_| ()).ok_or(if is_trying(model) { TRYING } else { "i tries a file first" })),
    Binding::change("resume", "r", "resume", "go on with an import that was cut short", |model, _| {
        Form::words("Go on with an import", "what it imports and its id, as they stand below", &["import"], &[("what", "stores"), ("--resume", "")]).open(model);
    })
    .when(none_runs),
    Binding::new("export", "X", "export", "write a list, or the whole policy, to a file that import or apply takes back", |model, _| {
        // Not the name that imports use, which is likely taken.
        let file = format!("stores-r{}.csv", model.revision);
        Form::words("Export", "org, stores, tills, zones, concepts, users, endpoints", &["export"], &[("what", "stores"), ("file", &file)]).open(model);
    }),
];

pub fn none_runs(model: &Model) -> Result<(), &'static str> {
    if model.jobs.is_running {
        Err("an import or a change of members is on its way")
    } else {
        Ok(())
    }
}

/// Whether the import that Jobs shows is being tried.
fn is_trying(model: &Model) -> bool {
    model.asked.get(&TRIAL).is_some_and(|asked| asked.line.words == model.jobs.words)
}

/// Forgets the import that was tried before if this is another one: only what the screen shows can be confirmed.
pub fn forget_tried(model: &mut Model, words: &[String]) {
    let next = Output { words: words.to_vec(), ..Output::default() };
    if next.is_import() && !model.jobs.is_running {
        model.jobs = next;
    }
}

/// Goes to a screen where an answer has come. If the operator does something else by now, it only says where the answer is.
fn lead(model: &mut Model, view: View, told: &str, is_busy: bool) {
    if !is_busy {
        go(model, view);
    } else if model.view != view {
        model.notify(Tone::Good, told);
    }
}

/// Shows what a command line would do. One that a typed text confirms is asked about at once, unless the operator is busy.
pub fn on_tried(
    model: &mut Model,
    words: Vec<String>,
    (lines, exit): (Vec<String>, Exit),
    tried: Tried,
    is_busy: bool,
) {
    if let Err(why) = none_runs(model) {
        return model.notify(Tone::Warn, why);
    }
    match &tried.typed {
        Some(_) if is_busy => {
            model.notify(Tone::Warn, "what it would do came while you were busy: ask again")
        }
        Some(typed) => {
            let risk = Risk::Typed(typed.clone());
            let text = std::iter::once(quoted(&words)).chain(lines).collect();
            Confirm::open(model, text, risk, Act::Run(words, tried));
        }
        None => {
            let (tone, tried) =
                if exit == Exit::Done { (Tone::Plain, Some(tried)) } else { (Tone::Bad, None) };
            model.jobs = Output {
                words,
                tried,
                is_running: false,
                lines: lines.into_iter().map(|line| (tone, line)).collect(),
            };
            lead(model, View::Jobs, "tried: 0 0 says what it would do", is_busy);
        }
    }
}

pub fn run(model: &mut Model, words: Vec<String>, tried: Tried, fx: &mut Effects) {
    let line = asking(model, words.clone());
    fx.push(Effect::Run(CommandLine { sha256: Some(tried.sha256), expect: tried.digest, ..line }));
    model.jobs = Output { words, is_running: true, ..Output::default() };
    // An import is many changes, and `z` must not undo the one before it.
    if model.jobs.is_import() {
        model.last_commit = None;
    }
}

pub fn on_ended(model: &mut Model, result: Result<Exit, String>) {
    model.jobs.is_running = false;
    let (what, look) = if model.jobs.is_import() {
        ("the import", "0 0 shows what it says")
    } else {
        ("the change of members", "8 shows the members")
    };
    let (tone, text) = match result {
        Ok(Exit::Done) => {
            model.forms.remove(&Form::TRIED);
            (Tone::Good, format!("{what} is done"))
        }
        Ok(Exit::Unknown) => (Tone::Warn, format!("the outcome of {what} isn't known: {look}")),
        Ok(_) => (Tone::Bad, format!("{what} has stopped: {look}")),
        Err(why) => {
            model.jobs.lines.push((Tone::Bad, why.clone()));
            (Tone::Bad, format!("{what} has stopped: {why}"))
        }
    };
    model.notify(tone, text);
}

/// Runs a command line and shows its output.
pub fn ask(model: &mut Model, words: Vec<String>) {
    show(model, words.clone(), (Tone::Plain, Vec::new()), false);
    command_line::ask_as(model, ANSWER, words, None, None);
}

/// Keeps the output of a command line, and shows it unless the operator does something else by now.
pub fn show(
    model: &mut Model,
    words: Vec<String>,
    (tone, lines): (Tone, Vec<String>),
    is_busy: bool,
) {
    model.cursors.remove(&View::Answers);
    model.answers = Output {
        words,
        lines: lines.into_iter().map(|line| (tone, line)).collect(),
        ..Output::default()
    };
    lead(model, View::Answers, "answered: `:answers` shows it", is_busy);
}

/// Asks who can do the thing under the cursor. Without one, opens a form that asks.
pub fn who_can(model: &mut Model) {
    let question = question_here(model);
    let known: &[&str] = match (model.item(), &question) {
        (Some(Item::Endpoint { endpoint }), _) => {
            &["who-can", "--action", &endpoint.method, "--resource", &endpoint.template]
        }
        (Some(Item::Scope { scope, .. }), _) => &["who-can", "--scope", scope.as_str()],
        (Some(Item::Module { module }), _) => {
            &["who-can", "--module", module.id.as_str(), "--do", "view"]
        }
        (None, Some(question)) => {
            &["who-can", "--action", &question.action, "--resource", &question.resource]
        }
        _ => &[],
    };
    let words: Vec<String> = known.iter().map(|word| (*word).to_owned()).collect();
    if !words.is_empty() {
        return ask(model, words);
    }
    let place = match model.item() {
        Some(
            item @ (Item::Store { .. }
            | Item::Zone { .. }
            | Item::Concept { .. }
            | Item::Till { .. }),
        ) => id(item).map(|id| id.to_string()),
        _ => None,
    };
    let fields = [
        ("--action", ""),
        ("--resource", ""),
        ("--place", place.as_deref().unwrap_or_default()),
        ("--kind", ""),
        ("--at", ""),
    ];
    let note = "GET and /v2/customers/42; only there; only of this kind: user, application, store, till; as it was then: at_exactly=REVISION";
    Form::words("Who can do this?", note, &["who-can"], &fields).open(model);
}

/// The subject under the cursor, or the one that the screen's question is about.
fn subject_here(model: &Model) -> Option<String> {
    model.item().and_then(subject).or_else(|| question_here(model).map(|question| question.subject))
}

/// Asks what the subject under the cursor can do. Without one, opens a form that asks.
pub fn what_can(model: &mut Model) {
    match subject_here(model) {
        Some(subject) => ask(model, vec!["what-can".to_owned(), "--subject".to_owned(), subject]),
        None => Form::words(
            "What can this subject do?",
            "user:ID, application:ID, store:CODE or till:STORE/TILL",
            &["what-can"],
            &[("--subject", ""), ("--place", "")],
        )
        .open(model),
    }
}

pub fn compare(model: &mut Model) {
    let first = subject_here(model).unwrap_or_default();
    Form::words(
        "Compare two subjects",
        "user:ID, application:ID, store:CODE or till:STORE/TILL",
        &["compare"],
        &[("the one", &first), ("the other", ""), ("--place", "")],
    )
    .open(model);
}

pub fn any(model: &mut Model) {
    Form::new(
        "bailiwick …",
        "any question or change of the command line: changes are staged and previewed here",
        &[("words", "")],
        |model, form, _| {
            let words = command_line::parsed(form.text(0), &model.flags)?;
            command_line::ask(model, words, None, Some(Box::new(form.clone())));
            Ok(())
        },
    )
    .open(model);
}
