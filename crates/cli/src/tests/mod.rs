//! The command line as a script sees it: arguments go in; exit code, standard output and standard
//! error come out. The cluster is in memory, and follows the real rules.

mod files;
mod holders;
mod matrix;

mod access_rules;
mod attachments;
mod backups;
mod batches;
mod built_ins;
mod calls;
mod changes;
mod codes;
mod copies;
mod deferred;
mod delivery;
mod directories;
mod endpoint_guards;
mod followers;
mod grammar;
mod help;
mod histories;
mod importing;
mod in_acme;
mod issuers;
mod labels;
mod layers;
mod local_times;
mod loss_usage;
mod members;
mod names;
mod pipelines;
mod policy_tests;
mod proposing;
mod questions;
mod reports;
mod request_ids;
mod requests;
mod reviews;
mod schedules;
mod staff;
mod strict_input;
mod suggest;
mod terminal;
mod trials;
mod undone;
mod usage;
mod versions;
mod words;

use bailiwick_policy::ids::Revision;
use serde_json::Value;

use crate::args::{Cli, Verb};
use crate::context::{Context, ReadLine};
use crate::exit::Exit;
use crate::output::out::Out;
use crate::run::{self, start};
use crate::testing::{Fake, NOW};

/// What a script sees.
#[derive(Debug)]
struct Seen {
    exit: Exit,
    stdout: String,
    stderr: String,
}

impl Seen {
    /// The one line of JSON.
    #[track_caller]
    fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).expect("one line of JSON")
    }

    /// A field of it, as text.
    #[track_caller]
    fn field(&self, name: &str) -> String {
        match self.json().get(name) {
            Some(Value::String(text)) => text.clone(),
            Some(other) => other.to_string(),
            None => "absent".to_owned(),
        }
    }
}

impl Fake {
    /// An empty cluster with its first operator. Its third node doesn't answer, and its audit has
    /// short pages, so that readers must ask for the next one.
    pub fn empty() -> Self {
        let fake = Self::at(NOW);
        fake.dead.set(vec![3]);
        fake.page.set(5);
        fake
    }

    /// Org `acme` with zones, a concept, three stores, a till and one endpoint; POS is its default.
    pub fn acme() -> Self {
        let fake = Self::empty();
        for line in [
            "org create acme --name Acme --owner ada",
            "--org acme zone create north --name North",
            "--org acme zone create east --name East",
            "--org acme concept create quayside --name Quayside",
            "--org acme access-group default set POS",
            "--org acme endpoint resource create Customer",
            "--org acme endpoint create POST /v2/customers --resource Customer",
            "--org acme endpoint create DELETE /v2/customers/{id} --resource Customer",
            "--org acme store create north-7 --name Hexham --zone north",
            "--org acme store create north-8 --name Alnwick --zone north",
            "--org acme store create east-1 --name Cromer --zone east",
            "--org acme till create north-7/t1",
        ] {
            let seen = bailiwick(&fake, line);
            assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
        }
        fake.arrived.borrow_mut().clear();
        fake
    }
}

/// Writes a file in the test's directory and returns its path.
fn file(fake: &Fake, name: &str, text: &str) -> String {
    let path = fake.jobs.path().join(name);
    std::fs::write(&path, text).expect("written");
    path.display().to_string()
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no `{part}` in:\n{text}");
}

/// Runs a command line against a cluster. Words are separated by blanks; `_` within one stands for
/// a blank.
fn bailiwick(fake: &Fake, line: &str) -> Seen {
    words_of(fake, words(line), None)
}

/// Like [`bailiwick`], for a command that must succeed.
#[track_caller]
fn done(fake: &Fake, line: &str) -> Seen {
    let seen = bailiwick(fake, line);
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen
}

/// Like [`bailiwick`], with arguments split as by a shell.
fn shelled(fake: &Fake, line: &str) -> Seen {
    words_of(fake, help::shell(&format!("bailiwick {line}")), None)
}

/// Like [`bailiwick`], on a terminal where the user types a line when asked.
fn bailiwick_typing(fake: &Fake, line: &str, typed: ReadLine) -> Seen {
    words_of(fake, words(line), Some(typed))
}

fn words(line: &str) -> Vec<String> {
    let words = line.split_whitespace().map(|word| word.replace('_', " "));
    std::iter::once("bailiwick".to_owned()).chain(words).collect()
}

/// The clock is paused, so that waiting takes no time.
fn words_of(fake: &Fake, words: Vec<String>, terminal: Option<ReadLine>) -> Seen {
    let cli = match Cli::from_words(&words[1..]) {
        Ok(cli) => cli,
        Err(error) => {
            let exit = if error.exit_code() == 2 { Exit::Usage } else { Exit::Done };
            return Seen { exit, stdout: String::new(), stderr: error.to_string() };
        }
    };
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let mut out = Out {
        stdout: &mut stdout,
        stderr: &mut stderr,
        json: cli.common.json,
        csv: cli.common.csv,
        bars: terminal.is_some(),
        columns: None,
        again: String::new(),
        verdict: Exit::Done,
        on_batch: None,
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .start_paused(true)
        .build()
        .expect("a runtime");
    let org = cli.common.org.as_deref().map(|org| org.parse().expect("a code"));
    let context = Context {
        api: fake,
        common: &cli.common,
        org,
        read_only: cli.common.read_only,
        terminal,
        proposing: None,
        scheduling: None,
    };
    let first = Revision(fake.revision().0 + 1);
    let ended = runtime.block_on(async {
        let exit = match &cli.verb {
            Some(Verb::Subcommand(subcommand)) => {
                run::in_mode(&context, &cli.mode, subcommand, &mut out).await
            }
            Some(Verb::Profile(_) | Verb::Setup(_) | Verb::Tour) | None => Ok(Exit::Done),
        }?;

        let Some(limit) = cli.common.wait_for_followers else { return Ok(exit) };
        crate::write::delivery::wait(&context, Some([first, fake.revision()]), limit, &mut out)
            .await
    });
    let exit = ended.unwrap_or_else(|trouble| start::report_error(&trouble, &mut out));
    Seen {
        exit,
        stdout: String::from_utf8(stdout).expect("UTF-8"),
        stderr: String::from_utf8(stderr).expect("UTF-8"),
    }
}
