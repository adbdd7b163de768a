//! Runs the scripts of `tests/keys/`: what an operator does, key by key, in a real terminal on a real cluster.
//!
//! Each script has its own demo organisation. `KEYS=default` runs only the script of that name. The steps are:
//! - `key KEYS` presses keys, separated by spaces. `repeat N KEYS` presses them N times. `type TEXT` types the rest of the line.
//! - `expect TEXT` waits until a line of the screen has the text, and `expect-not TEXT` until none has. Runs of spaces count as
//!   one.
//! - `answer SUBJECT[@PLACE] METHOD PATH REASON` asks every node. So a script shows whether what the screen says is in force.
//! - `type-file NAME` types the path of a file in a temporary directory. `expect-file NAME TEXT`
//!   checks that the file contains the text.
//! - `picture NAME` marks a screen for the docs: `scripts/pictures` writes it to `docs/pictures/NAME.svg`.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

use bailiwick_node::cli::dev::calls::Calls;
use bailiwick_node::cli::dev::demo;
use bailiwick_rpc::api::At;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use tokio::runtime::Handle;

use crate::support::settings;

/// Columns and rows of the terminal.
const SIZE: (u16, u16) = (120, 40);

/// A line of a script that does something.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    Press(String, usize),
    Type(String),
    TypeFile(String),
    ExpectFile { name: String, text: String },
    Expect(String),
    ExpectNot(String),
    Picture(String),
    Answer { subject: String, method: String, path: String, reason: String },
}

/// Parses a line. Returns `None` if it is blank or a comment.
fn step(line: &str) -> Result<Option<Step>, String> {
    let line = line.trim();
    if line.is_empty() || line.starts_with('#') {
        return Ok(None);
    }
    let (word, rest) = line.split_once(' ').ok_or_else(|| format!("`{line}` has no argument"))?;
    let rest = rest.trim();
    Ok(Some(match word {
        "key" => Step::Press(rest.to_owned(), 1),
        "repeat" => {
            let (times, keys) = rest.split_once(' ').ok_or("write `repeat 10 space`")?;
            Step::Press(
                keys.to_owned(),
                times.parse().map_err(|_| format!("`{times}` is not a number"))?,
            )
        }
        "type" => Step::Type(rest.to_owned()),
        "type-file" => Step::TypeFile(rest.to_owned()),
        "expect-file" => {
            let (name, text) = rest.split_once(' ').ok_or("write `expect-file NAME TEXT`")?;
            Step::ExpectFile { name: name.to_owned(), text: text.to_owned() }
        }
        "expect" => Step::Expect(rest.to_owned()),
        "expect-not" => Step::ExpectNot(rest.to_owned()),
        "picture" => Step::Picture(rest.to_owned()),
        "answer" => {
            // The resource may contain spaces, as in `module:Member Care/Goodwill`.
            let parts = rest
                .split_once(' ')
                .and_then(|(subject, rest)| Some((subject, rest.split_once(' ')?)));
            let Some((subject, (method, rest))) = parts else {
                return Err("write `answer SUBJECT METHOD PATH REASON`".to_owned());
            };
            let (path, reason) =
                rest.rsplit_once(' ').ok_or("write `answer SUBJECT METHOD PATH REASON`")?;
            let [subject, method, path, reason] =
                [subject, method, path.trim(), reason].map(str::to_owned);
            Step::Answer { subject, method, path, reason }
        }
        other => return Err(format!("unknown step `{other}`")),
    }))
}

/// Parses a script. Returns its steps, each with its line and line number.
fn steps(text: &str) -> Result<Vec<(usize, &str, Step)>, String> {
    let lines = (1..).zip(text.lines());
    lines
        .filter_map(|(at, line)| {
            step(line)
                .map(|step| step.map(|step| (at, line, step)))
                .map_err(|why| format!("line {at}: {why}"))
                .transpose()
        })
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_script_is_done_by_keys_alone() {
    let only = std::env::var("KEYS").ok();
    let settings_shown = only.as_ref().map(|name| format!("KEYS={name}")).unwrap_or_default();
    let story = Story::begin_with("keys::every_script_is_done_by_keys_alone", settings_shown);
    let mut scripts: Vec<PathBuf> = std::fs::read_dir(tidy::root().join("tests/keys"))
        .expect("the folder of scripts")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| {
            only.as_ref().is_none_or(|name| path.file_stem().is_some_and(|stem| *stem == **name))
        })
        .collect();
    scripts.sort();
    assert!(!scripts.is_empty() && (only.is_some() || scripts.len() >= 6), "scripts: {scripts:?}");
    let cluster = Cluster::start(settings()).await;
    let calls = Calls::new(&cluster.ca(), cluster.operator(), cluster.addresses()).expect("TLS");
    let mut failed = Vec::new();
    for script in &scripts {
        let name = script.file_stem().and_then(|name| name.to_str()).expect("a name of ASCII");
        story.phase(name);
        let org = format!("keys-{}", name.replace('_', "-"));
        demo::load(&calls, &code(&org)).await.unwrap_or_else(|why| panic!("the demo: {why}"));
        cluster.equal().await;
        // A script is synchronous: its calls block this thread, and other threads of the runtime carry them. A script
        // that fails has printed why, and the remaining ones are still run.
        let run = || tokio::task::block_in_place(|| run(&cluster, &org, script));
        if catch_unwind(AssertUnwindSafe(run)).is_err() {
            failed.push(name);
        }
    }
    assert!(failed.is_empty(), "these scripts failed: {failed:?}");
    println!("keys: {} scripts", scripts.len());
}

fn run(cluster: &Cluster, org: &str, script: &Path) {
    let text = std::fs::read_to_string(script).expect("a script that can be read");
    let steps = steps(&text).unwrap_or_else(|why| panic!("`{}`: {why}", script.display()));
    assert!(
        steps.iter().any(|(.., step)| matches!(step, Step::Answer { .. })),
        "`{}` asks nothing",
        script.display()
    );
    let pressed = |step: &Step| match step {
        Step::Press(keys, times) => keys.split_whitespace().count() * times,
        _ => 0,
    };
    let typed = |step: &Step| if let Step::Type(text) = step { text.chars().count() } else { 0 };
    let keys: usize = steps.iter().map(|(.., step)| pressed(step)).sum();
    let letters: usize = steps.iter().map(|(.., step)| typed(step)).sum();
    println!(
        "{}: {keys} keys, and {letters} letters of names and texts",
        script.file_stem().unwrap_or_default().display()
    );
    let console = cluster.cli(org).console(SIZE);
    console.expect("Harbour & Field");
    let files = tempfile::tempdir().expect("a temporary directory");
    for (at, line, step) in steps {
        let done =
            catch_unwind(AssertUnwindSafe(|| perform(cluster, org, &console, files.path(), &step)));
        if let Err(panic) = done {
            eprintln!("{}:{at}: {line}", script.display());
            resume_unwind(panic);
        }
    }
}

fn perform(cluster: &Cluster, org: &str, console: &Terminal, files: &Path, step: &Step) {
    match step {
        Step::Press(keys, times) => (0..*times).for_each(|_| console.press(keys)),
        Step::Type(text) => console.type_text(text),
        Step::TypeFile(name) => console.type_text(&files.join(name).display().to_string()),
        Step::ExpectFile { name, text } => {
            let content = std::fs::read_to_string(files.join(name)).expect("the saved file");
            assert!(content.contains(text), "`{text}` not found in `{name}`:\n{content}");
        }
        Step::Expect(text) => console.expect(text),
        Step::ExpectNot(text) => console.expect_gone(text),
        Step::Picture(name) => {
            let file = tidy::root().join("docs/pictures").join(name).with_extension("svg");
            if std::env::var_os("UPDATE_DOCS").is_some() {
                std::fs::write(&file, console.picture()).expect("the picture is written");
            }
            assert!(
                file.is_file(),
                "`{}` not found: run `scripts/pictures` to create it",
                file.display()
            );
        }
        Step::Answer { subject, method, path, reason } => {
            for node in cluster.nodes() {
                let (subject, place) =
                    subject.split_once('@').map_or((&**subject, None), |(subject, place)| {
                        (subject, Some(place.to_owned()))
                    });
                let mut check = check_of(org, subject, method, path, At::Linearizable);
                check.context.place = place;
                let asked = node.caller.check(check);
                let reply = Handle::current()
                    .block_on(asked)
                    .unwrap_or_else(|why| panic!("node {}: {why}", node.id));
                assert_eq!(reply.reason, *reason, "on node {}", node.id);
            }
        }
    }
}

#[test]
fn a_line_that_means_nothing_is_named() {
    assert_eq!(step("# a comment").and_then(|_| step("")), Ok(None));
    assert_eq!(step("key 2 enter"), Ok(Some(Step::Press("2 enter".to_owned(), 1))));
    assert_eq!(step("repeat 10 space"), Ok(Some(Step::Press("space".to_owned(), 10))));
    assert_eq!(steps("key 2\npress 3\n"), Err("line 2: unknown step `press`".to_owned()));
    assert!(
        step("answer till:a/b GET").is_err()
            && step("repeat many space").is_err()
            && step("key").is_err()
    );
}
