//! Recognises the synonyms and plurals of the words that name a command.

use std::ffi::OsString;

use clap::{Args, Command};

use crate::args::{Common, Mode};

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

/// A command line, and where it names its command.
pub(super) struct Line<'a> {
    args: &'a [OsString],
    /// The positions of the words in `path`. Flags may lie between them.
    positions: Vec<usize>,
    /// The words that name the command, without synonyms.
    pub path: Vec<String>,
    /// The words that follow, up to the first flag of the command.
    pub rest: Vec<&'a str>,
}

impl<'a> Line<'a> {
    /// Reads the arguments of a program, including its name.
    pub fn read(program: &Command, args: &'a [OsString]) -> Self {
        let words = leading_words(args);

        let mut command = program;
        let mut path = Vec::new();
        for (_, word) in &words {
            let Some(child) = recognise(command, word) else { break };
            path.push(child.get_name().to_owned());
            command = child;
        }

        let positions = words.iter().take(path.len()).map(|(position, _)| *position).collect();
        let rest = words.iter().skip(path.len()).map(|(_, word)| *word).collect();
        Self { args, positions, path, rest }
    }

    /// The arguments without synonyms.
    pub fn canonical(&self) -> Vec<OsString> {
        // A common flag is valid at any level, so the path can be in one piece.
        let mut args = Vec::new();
        for (position, arg) in self.args.iter().enumerate() {
            if self.positions.first() == Some(&position) {
                args.extend(self.path.iter().map(OsString::from));
            } else if !self.positions.contains(&position) {
                args.push(arg.clone());
            }
        }
        args
    }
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

/// The command below `parent` that a word stands for.
fn recognise<'a>(parent: &'a Command, word: &str) -> Option<&'a Command> {
    // clap adds `help` to each command that it has parsed.
    let mut names = readings(word).into_iter().filter(|name| name != "help");
    names.find_map(|name| parent.find_subcommand(name))
}

/// The words that are neither common flags nor their values, up to the first other flag.
fn leading_words(args: &[OsString]) -> Vec<(usize, &str)> {
    let common = Mode::augment_args(Common::augment_args(Command::new("")));
    let takes_value = |name: &str| {
        let flag = common.get_arguments().find(|it| it.get_long() == Some(name))?;
        Some(flag.get_action().takes_values())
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
