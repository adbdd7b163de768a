//! Tells someone who has guessed wrongly which command they probably want.

use clap::Command;
use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::synonyms::readings;
use crate::escape::safe;

const SUGGESTIONS_MAX: usize = 3;

/// The commands that take something away. Only a word of this list leads to one of them.
const DESTRUCTIVE: [&str; 13] = [
    "remove",
    "erase",
    "revoke",
    "suspend",
    "clear",
    "cancel",
    "retire-keys",
    "rotate-key",
    "unlink",
    "replace",
    "undo",
    "decline",
    "withdraw",
];

/// Words that name no command, with those that say the same here.
const RELATED: [(&str, &str); 15] = [
    ("rename change modify set", "edit"),
    ("create", "set"),
    ("remove", "revoke cancel"),
    ("transfer reassign", "move"),
    ("assign grant lend join", "add allocate"),
    ("hire onboard", "create"),
    ("block lock freeze", "suspend"),
    ("search find", "list"),
    ("staff people employee person", "user"),
    ("shop branch", "store"),
    ("node health", "cluster status"),
    ("log history", "audit list"),
    ("can can-i auth why", "check explain"),
    ("rotate", "rotate-key"),
    ("key token", "credential application"),
];

/// Guesses whose words are valid, but that need another command.
const MISTAKEN: [(&str, &str); 4] = [
    ("store edit", "to set opening hours, run `bailiwick store hours set store:CODE --open …`"),
    ("undo", "`bailiwick audit list` shows the revision of each change"),
    ("user-group create", "to add a member, run `bailiwick user-group members add GROUP USER`"),
    (
        "user-group remove",
        "to remove a member, run `bailiwick user-group members remove GROUP USER`",
    ),
];

/// Improves the error of a command line. `path` is the part of it that names a command of
/// `program`, and `rest` has the following words.
pub(super) fn improve(
    error: clap::Error,
    program: &Command,
    path: &[String],
    rest: &[&str],
) -> clap::Error {
    let command = path.iter().try_fold(program, |command, name| command.find_subcommand(name));
    let Some(command) = command else { return error };

    match (error.kind(), rest.first()) {
        (ErrorKind::InvalidSubcommand, Some(word)) => {
            let typed = Vec::from_iter(path.iter().map(String::as_str).chain([*word]));
            let advice = advise(program, command, path, rest);
            let message = format!("unknown command `{}`: {advice}\n", safe(&typed.join(" ")));
            clap::Error::raw(ErrorKind::InvalidSubcommand, message)
        }
        (ErrorKind::ValueValidation, _) if is_about(&error, "<") => {
            with_tips(error, usage_tips(command, &path.join(" ")))
        }
        (ErrorKind::UnknownArgument | ErrorKind::MissingRequiredArgument, _) => {
            with_tips(error, usage_tips(command, &path.join(" ")))
        }
        (ErrorKind::ValueValidation, _) if is_about(&error, "--at ") => {
            with_tips(error, vec!["to name a place, use --place".into()])
        }
        _ => error,
    }
}

fn is_about(error: &clap::Error, flag: &str) -> bool {
    error.get(ContextKind::InvalidArg).is_some_and(|it| it.to_string().starts_with(flag))
}

fn advise(program: &Command, command: &Command, path: &[String], rest: &[&str]) -> String {
    let similar = similar_commands(program, path, rest);
    if !similar.is_empty() {
        let quoted = Vec::from_iter(similar.iter().map(|it| format!("`bailiwick {it}`")));
        return format!("did you mean {}?", quoted.join(" or "));
    }
    if path.is_empty() {
        return "run `bailiwick --help` to list the commands".to_owned();
    }
    format!(
        "expected {}",
        Vec::from_iter(command.get_subcommands().map(Command::get_name)).join(", ")
    )
}

/// The commands that have most of the typed words, including one of `rest`.
fn similar_commands(program: &Command, path: &[String], rest: &[&str]) -> Vec<String> {
    let typed = path.iter().map(String::as_str).chain(rest.iter().copied());
    let guesses = Vec::from_iter(typed.map(Guess::new));

    let mut scored = Vec::new();
    for candidate in all_paths(program) {
        let is_in = |guess: &Guess<'_>| candidate.iter().any(|name| guess.matches(name));
        let is_meant = |name: &&str| guesses.iter().any(|guess| guess.matches(name));
        let is_harmless = candidate.iter().filter(|name| DESTRUCTIVE.contains(name)).all(is_meant);

        let matched = guesses.iter().filter(|guess| is_in(guess)).count();
        let unmatched = candidate.iter().filter(|name| !is_meant(name)).count();
        if guesses.iter().skip(path.len()).any(is_in) && is_harmless && matched > path.len().min(1)
        {
            let lacks_first = !guesses.get(path.len()).is_some_and(is_in);
            scored.push(((lacks_first, usize::MAX - matched, unmatched), candidate.join(" ")));
        }
    }

    scored.sort();
    scored.into_iter().map(|(_, candidate)| candidate).take(SUGGESTIONS_MAX).collect()
}

/// A typed word, and the names that it may stand for.
struct Guess<'a> {
    word: &'a str,
    names: Vec<String>,
}

impl<'a> Guess<'a> {
    fn new(word: &'a str) -> Self {
        let mut names = readings(word);
        let is_typed = |it: &str| names.iter().any(|name| name == it);
        let related = RELATED.iter().filter(|(words, _)| words.split(' ').any(is_typed));
        let related = Vec::from_iter(related.flat_map(|(_, names)| names.split(' ')));

        names.extend(related.into_iter().map(str::to_owned));
        Self { word, names }
    }

    fn matches(&self, name: &str) -> bool {
        let is_named = |name: &str| self.names.iter().any(|it| it == name);
        if DESTRUCTIVE.contains(&name) {
            return is_named(name);
        }

        let typos_max = self.word.len() / 4;
        is_named(name)
            || name.split('-').any(is_named)
            || strsim::osa_distance(self.word, name) <= typos_max
    }
}

fn all_paths(command: &Command) -> Vec<Vec<&str>> {
    let mut paths = Vec::new();
    for child in command.get_subcommands() {
        let name = vec![child.get_name()];
        let below = all_paths(child).into_iter().map(|path| [name.clone(), path].concat());
        paths.extend(std::iter::once(name.clone()).chain(below));
    }
    paths
}

fn usage_tips(command: &Command, path: &str) -> Vec<StyledStr> {
    let mistaken = MISTAKEN.iter().filter(|(guess, _)| *guess == path);
    let mut tips = Vec::from_iter(mistaken.map(|(_, advice)| StyledStr::from(*advice)));

    let notes = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let examples = notes.lines().filter_map(|line| line.trim().strip_prefix("bailiwick "));
    for example in examples.take(SUGGESTIONS_MAX) {
        let example = example.trim_start_matches("--dev ");
        tips.push(format!("for example, `bailiwick {example}`").into());
    }
    tips
}

fn with_tips(mut error: clap::Error, tips: Vec<StyledStr>) -> clap::Error {
    let all = match error.get(ContextKind::Suggested) {
        Some(ContextValue::StyledStrs(own)) => [own.clone(), tips].concat(),
        _ => tips,
    };
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(all));
    error
}
