//! Translates between the spellings of a command.
//!
//! `args` defines each command once, under the path that it was released with. The help shows it
//! under its current path, and a command line may also use synonyms and plurals.

use std::ffi::OsString;

use clap::{Args, Command};

use crate::args::{Common, Mode};

/// The commands that have moved: the current path, and the defined one.
pub(crate) const MOVED: [(&str, &str); 44] = [
    ("org suspend", "suspend org"),
    ("org resume", "resume org"),
    ("org issuer", "issuer"),
    ("org module", "module"),
    ("zone suspend", "suspend zone"),
    ("zone resume", "resume zone"),
    ("concept suspend", "suspend concept"),
    ("concept resume", "resume concept"),
    ("store suspend", "suspend store"),
    ("store resume", "resume store"),
    ("store allocate", "allocate"),
    ("store hours", "hours"),
    ("till suspend", "suspend till"),
    ("till resume", "resume till"),
    ("user suspend", "suspend user"),
    ("user resume", "resume user"),
    ("application create", "application register"),
    ("application suspend", "suspend application"),
    ("application resume", "resume application"),
    ("access-group suspend", "access-group deactivate"),
    ("access-group resume", "access-group reactivate"),
    ("access-group default", "default"),
    ("access-group break-glass", "break-glass"),
    ("access-group suggest", "suggest access-group"),
    ("access-control scope", "scope"),
    ("access-control entity", "entity"),
    ("endpoint resource", "resource"),
    ("role endpoint-privilege", "endpoint-privilege"),
    ("policy apply", "apply"),
    ("policy diff", "diff"),
    ("policy test", "test"),
    ("policy lint", "lint"),
    ("policy matrix", "matrix"),
    ("policy compare", "compare"),
    ("policy exclusion", "exclusion"),
    ("import jobs", "jobs"),
    ("review remove", "review delete"),
    ("audit denies", "denies"),
    ("audit usage", "usage"),
    ("audit watch", "watch"),
    ("audit notify", "notify"),
    ("cluster catalogue", "catalogue"),
    ("setup completions", "completions"),
    ("setup man", "man"),
];

/// A word stands for whichever one of its row names a command.
const SYNONYMS: [&[&str]; 12] = [
    &["list", "ls"],
    &["show", "view", "get", "describe"],
    &["create", "add", "new", "register"],
    &["edit", "update"],
    &["remove", "delete", "rm"],
    &["suspend", "disable", "deactivate"],
    &["resume", "enable", "reactivate"],
    &["enrol", "enroll"],
    &["org", "organisation", "organization"],
    &["application", "app"],
    &["proposal", "approval"],
    &["catalogue", "catalog"],
];

/// The commands that can precede another one.
const PREFIXES: [&str; 3] = ["preview", "propose", "schedule"];
/// The flags of those commands that take a value.
const PREFIX_FLAGS: [&str; 2] = ["for", "time-zone"];

/// A command line, and where it names its command.
pub(super) struct Line<'a> {
    args: &'a [OsString],
    /// The positions of the words in `path`. Flags may lie between them.
    positions: Vec<usize>,
    /// The words that name the command, without synonyms.
    pub path: Vec<String>,
    /// The words that follow, up to the first flag of the command.
    pub rest: Vec<&'a str>,
    /// Whether one of [`PREFIXES`] precedes the command.
    pub has_prefix: bool,
}

impl<'a> Line<'a> {
    /// Reads the arguments of a program, including its name.
    pub fn read(program: &Command, args: &'a [OsString]) -> Self {
        let mut words = leading_words(args);
        let has_prefix = match words.as_slice() {
            [(_, first), (_, second), ..] if PREFIXES.contains(first) => {
                recognise(program, &[], second).is_some()
            }
            _ => false,
        };
        if has_prefix {
            words.remove(0);
        }

        let mut path = Vec::new();
        for (_, word) in &words {
            let Some(name) = recognise(program, &path, word) else { break };
            path.push(name);
        }

        let positions = words.iter().take(path.len()).map(|(position, _)| *position).collect();
        let rest = words.iter().skip(path.len()).map(|(_, word)| *word).collect();
        Self { args, positions, path, rest, has_prefix }
    }

    /// The arguments as `args` defines them.
    pub fn as_defined(&self) -> Vec<OsString> {
        self.with_path(&defined_path(&self.path))
    }

    /// The arguments as the help shows them.
    pub fn as_current(&self) -> Vec<OsString> {
        self.with_path(&current_path(&self.path))
    }

    fn with_path(&self, path: &[String]) -> Vec<OsString> {
        // A common flag is valid at any level, so the new path can be in one piece.
        let mut args = Vec::new();
        for (position, arg) in self.args.iter().enumerate() {
            if self.positions.first() == Some(&position) {
                args.extend(path.iter().map(OsString::from));
            } else if !self.positions.contains(&position) {
                args.push(arg.clone());
            }
        }
        args
    }
}

pub(super) fn current_path(path: &[String]) -> Vec<String> {
    translate(path, MOVED.into_iter().map(|(current, defined)| (defined, current)))
}

/// The words that a typed one may stand for, beginning with itself.
pub(super) fn readings(word: &str) -> Vec<String> {
    let singular = match word.strip_suffix("ies") {
        Some(stem) => format!("{stem}y"),
        None => word.strip_suffix('s').unwrap_or(word).to_owned(),
    };
    let synonyms =
        SYNONYMS.into_iter().filter(|row| row.contains(&word) || row.contains(&&*singular));
    let synonyms = synonyms.flatten().map(|it| (*it).to_owned());

    let mut all = vec![word.to_owned()];
    all.extend(synonyms);
    all.extend([singular, format!("{word}s")]);
    all
}

pub(super) fn find(
    program: &Command,
    path: impl IntoIterator<Item: AsRef<str>>,
) -> Option<&Command> {
    path.into_iter().try_fold(program, |command, name| command.find_subcommand(name.as_ref()))
}

fn defined_path(path: &[String]) -> Vec<String> {
    translate(path, MOVED.into_iter())
}

fn translate<'a>(path: &[String], pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<String> {
    for (from, to) in pairs {
        let from = Vec::from_iter(from.split(' ').map(str::to_owned));
        if let Some(rest) = path.strip_prefix(from.as_slice()) {
            return to.split(' ').map(str::to_owned).chain(rest.iter().cloned()).collect();
        }
    }
    path.to_vec()
}

/// The name of the command below `parent` that a word stands for.
fn recognise(program: &Command, parent: &[String], word: &str) -> Option<String> {
    readings(word).into_iter().find(|name| {
        let path = [parent, std::slice::from_ref(name)].concat();
        let is_new_noun = parent.is_empty()
            && MOVED.iter().any(|(current, _)| current.split(' ').next() == Some(name));

        // clap adds `help` to each command that it has parsed.
        is_new_noun || name != "help" && find(program, defined_path(&path)).is_some()
    })
}

/// The words that are neither common flags nor their values, up to the first other flag.
fn leading_words(args: &[OsString]) -> Vec<(usize, &str)> {
    let common = Mode::augment_args(Common::augment_args(Command::new("")));
    let takes_value =
        |name: &str| match common.get_arguments().find(|it| it.get_long() == Some(name)) {
            Some(flag) => Some(flag.get_action().takes_values()),
            None => PREFIX_FLAGS.contains(&name).then_some(true),
        };

    let mut words = Vec::new();
    let mut remaining = args.iter().enumerate().skip(1);
    while let Some((position, arg)) = remaining.next() {
        let text = arg.to_string_lossy();
        let Some(flag) = text.strip_prefix("--") else {
            match arg.to_str().filter(|word| !word.starts_with('-')) {
                Some(word) => words.push((position, word)),
                None => break,
            }
            continue;
        };

        match takes_value(flag.split('=').next().unwrap_or_default()) {
            Some(true) if !flag.contains('=') => _ = remaining.next(),
            Some(_) => {}
            None => break,
        }
    }
    words
}
