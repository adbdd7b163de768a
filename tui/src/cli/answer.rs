//! Runs command lines for the console: changes are returned, to be staged there, and output is returned as lines.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{At, MemberChange, MemberChangeRequest};
use bailiwick_rpc::token::Token;
use clap::Parser;
use clap::error::ErrorKind;

use super::args::{Apply, AuditVerb, Cli, Common, Denies, GroupVerb, Import, Subcommand, Verb};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::import::{self, Tried};
use super::out::{Out, safe};
use super::{build, members, run, secret};
use crate::api::{Api, CallError};
use crate::show;

/// A command line, and the state and the width for its answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommandLine {
    /// The arguments after `bailiwick`.
    pub words: Vec<String>,
    /// The organisation, if the arguments name none.
    pub org: Option<OrgCode>,
    pub at: At,
    /// The width that the output may have.
    pub columns: usize,
    /// For an import: the SHA-256 of the file that was tried. Another file is refused.
    pub sha256: Option<String>,
    /// For an import: the digest of the impact that was shown. Another impact is refused.
    pub expect: Option<String>,
}

/// The answer to a command line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The change that it asks for, which isn't made yet.
    Change(Change),
    /// Its output, and its exit code.
    Lines(Vec<String>, Exit),
    /// The same of what was only tried: an import, or a change of the cluster's members.
    Tried(Vec<String>, Exit, Tried),
}

/// A change that a command line asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    pub commands: Vec<Command>,
    /// What the change leaves out.
    pub warnings: Vec<String>,
    /// The reason, for the audit.
    pub reason: Option<String>,
    /// The secret that comes into force with the change, and its description.
    pub secret: Option<(String, Token)>,
}

/// Flags that say which cluster is meant, and who calls.
const ELSEWHERE: [&str; 7] =
    ["--profile", "--dev", "--nodes", "--ca", "--certificate", "--key", "--token-file"];

/// Refuses a command line for another cluster: it would be run on the one that the console is connected to.
fn is_for_here(words: &[String]) -> Result<(), String> {
    let flags = words
        .iter()
        .take_while(|word| *word != "--")
        .map(|word| word.split('=').next().unwrap_or_default());
    match flags.into_iter().find(|flag| ELSEWHERE.contains(flag)) {
        Some(flag) => Err(format!(
            "leave out {flag}: this is run on the cluster that the console is connected to, as whoever is signed in"
        )),
        None => Ok(()),
    }
}

/// Runs a command line without changing anything.
pub(crate) async fn answer<A: Api>(api: &A, asking: &CommandLine) -> Result<Answer, CallError> {
    is_for_here(&asking.words).map_err(CallError::Refused)?;
    let cli = match Cli::try_parse_from(
        std::iter::once("bailiwick").chain(asking.words.iter().map(String::as_str)),
    ) {
        Ok(cli) => cli,
        Err(error)
            if !error.use_stderr()
                || error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand =>
        {
            return Ok(Answer::Lines(error.to_string().lines().map(safe).collect(), Exit::Done));
        }
        Err(error) => return Err(CallError::Refused(said(&error))),
    };
    let Some(Verb::Subcommand(subcommand)) = cli.verb else {
        return Err(CallError::Refused("a question or a change is needed, such as `user list`: the console previews each change by itself".to_owned()));
    };
    if cli.common.request_id.is_some() {
        return Err(CallError::Refused("leave out --request-id: the console gives each change an id of its own, and repeats it under that".to_owned()));
    }
    of_subcommand(api, asking, cli.common, &subcommand).await.map_err(|trouble| match trouble {
        CliError::Call(fault) => fault,
        CliError::Usage(_) | CliError::Local(_) | CliError::ReaderGone => {
            CallError::Refused(trouble.to_string())
        }
    })
}

/// The organisation that a command line is for.
fn org_of(asking: &CommandLine, common: &Common) -> Result<Option<OrgCode>, CliError> {
    Ok(common
        .org
        .as_deref()
        .map(|org| build::value("--org", org))
        .transpose()?
        .or_else(|| asking.org.clone()))
}

async fn of_subcommand<A: Api>(
    api: &A,
    asking: &CommandLine,
    common: Common,
    subcommand: &Subcommand,
) -> Result<Answer, CliError> {
    let org = org_of(asking, &common)?;
    if matches!(subcommand, Subcommand::Apply(Apply { file, .. }) if file.as_os_str() == "-") {
        return Err(CliError::Usage(
            "`-` would read the console's own keys: name a file".to_owned(),
        ));
    }
    // Nothing is sent from here: changes are returned as commands.
    let context = |common| Context {
        api,
        common,
        org: org.clone(),
        read_only: true,
        jobs: None,
        terminal: None,
        proposing: None,
    };
    let (token, mut warnings) = (Token::generate(), Vec::new());
    if let Some(commands) =
        run::commands(&context(&common), subcommand, &token, &mut warnings).await?
    {
        let secret = commands
            .iter()
            .find_map(|command| secret::named(command, &token))
            .map(|what| (what, token));
        return Ok(Answer::Change(Change {
            commands,
            warnings,
            reason: common.reason.clone(),
            secret,
        }));
    }
    if let Subcommand::Cluster(verb) = subcommand
        && let Some((change, sure)) = members::change_of(verb)
        && !sure.dry_run
    {
        if matches!(change, MemberChange::Transfer { to: None }) {
            return Err(CliError::Usage("--to: name the voter that is to lead".to_owned()));
        }
        let shown = api
            .change_members(MemberChangeRequest {
                change,
                dry_run: true,
                reason: common.reason.clone(),
            })
            .await?;
        let sets = [
            format!("now   {}", show::members(&shown.before)),
            format!("then  {}", show::members(&shown.after)),
        ];
        let tried = Tried { typed: Some(shown.node.to_string()), ..Tried::default() };
        return Ok(match shown.changed {
            true => Answer::Tried(shown.lines.into_iter().chain(sets).collect(), Exit::Done, tried),
            false => Answer::Lines(shown.lines, Exit::Done),
        });
    }
    // The name may be one that a form has proposed. So no file is replaced here, as it is on the command line.
    let file = match subcommand {
        Subcommand::Export(what) => what.file(),
        Subcommand::AccessGroup(GroupVerb::Stores { out, .. }) => out.as_deref(),
        Subcommand::Import(args) => args.errors.as_deref(),
        _ => None,
    };
    if let Some(file) = file.filter(|file| file.is_file()) {
        return Err(CliError::Local(format!(
            "there is already a file {}: choose another name",
            file.display()
        )));
    }
    if matches!(
        subcommand,
        Subcommand::Watch(_)
            | Subcommand::Denies(Denies { follow: true, .. })
            | Subcommand::Audit(AuditVerb::List { follow: true, .. })
    ) {
        return Err(CliError::Usage(
            "these words never end: screen 9 shows changes as they come, and 7 what is denied"
                .to_owned(),
        ));
    }
    let common = Common {
        at: Some(common.at.clone().unwrap_or_else(|| asking.at.clone())),
        ..common.clone()
    };
    let (mut told, mut noted) = (Vec::new(), Vec::new());
    let mut out = Out {
        stdout: &mut told,
        stderr: &mut noted,
        json: common.json,
        bars: false,
        columns: Some(asking.columns),
        again: String::new(),
        verdict: Exit::Done,
    };
    let (exit, tried) = match subcommand {
        Subcommand::Import(Import { resume: Some(_), .. }) => {
            out.line("what is applied already stays: the rest would be sent")?;
            (Exit::Done, Some(Tried { takes_access: true, ..Tried::default() }))
        }
        Subcommand::Import(args) => {
            let (result, tried) = import::import(&context(&common), args, true, &mut out).await?;
            (out.report(&result)?, Some(tried))
        }
        other => (run::subcommand(&context(&common), other, &mut out).await?, None),
    };
    told.extend(noted);
    let lines = String::from_utf8_lossy(&told).lines().map(str::to_owned).collect();
    Ok(match tried {
        Some(tried) => Answer::Tried(lines, exit, tried),
        None => Answer::Lines(lines, exit),
    })
}

/// The commands of a command line that another question assumes to be done.
pub(crate) async fn commands<A: Api>(
    context: &Context<'_, A>,
    words: &[String],
) -> Result<Vec<Command>, CliError> {
    let words = std::iter::once("bailiwick")
        .chain(words.iter().map(String::as_str))
        .filter(|word| !word.is_empty());
    let cli = Cli::try_parse_from(words).map_err(|error| CliError::Usage(said(&error)))?;
    let Some(Verb::Subcommand(subcommand)) = &cli.verb else {
        return Err(CliError::Usage("a command that changes something is needed".to_owned()));
    };
    // Boxed, since such a command may contain a question again.
    let commands =
        Box::pin(run::commands(context, subcommand, &Token::generate(), &mut Vec::new())).await?;
    commands.ok_or_else(|| CliError::Usage("a command that changes something is needed".to_owned()))
}

/// Runs a command line that was tried and confirmed. Calls `tell` with each line of its output.
pub(crate) async fn run_tried<A: Api>(
    api: &A,
    asking: &CommandLine,
    tell: impl Fn(String) + Clone,
) -> Result<Exit, CliError> {
    let words = std::iter::once("bailiwick").chain(asking.words.iter().map(String::as_str));
    let cli = Cli::try_parse_from(words).map_err(|error| CliError::Usage(said(&error)))?;
    let common = Common { yes: true, ..cli.common };
    let context = Context {
        api,
        common: &common,
        org: org_of(asking, &common)?,
        read_only: false,
        jobs: None,
        terminal: None,
        proposing: None,
    };
    let (mut told, mut noted) =
        (Lines { line: Vec::new(), tell: tell.clone() }, Lines { line: Vec::new(), tell });
    let mut out = Out {
        stdout: &mut told,
        stderr: &mut noted,
        json: false,
        bars: false,
        columns: Some(asking.columns),
        again: String::new(),
        verdict: Exit::Done,
    };
    match cli.verb {
        Some(Verb::Subcommand(Subcommand::Import(args))) => {
            let args = Import {
                dry_run: false,
                sha256: asking.sha256.clone(),
                expect: asking.expect.clone(),
                ..args
            };
            let (result, _) = import::import(&context, &args, false, &mut out).await?;
            out.report(&result)
        }
        Some(Verb::Subcommand(Subcommand::Cluster(verb))) => {
            members::run(&context, &verb, &mut out).await
        }
        _ => Err(CliError::Usage(
            "only an import or a change of members goes on by itself".to_owned(),
        )),
    }
}

/// A writer that calls `tell` with each line.
struct Lines<F> {
    line: Vec<u8>,
    tell: F,
}

impl<F: Fn(String)> std::io::Write for Lines<F> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        for byte in bytes {
            match byte {
                b'\n' => (self.tell)(
                    String::from_utf8_lossy(&std::mem::take(&mut self.line)).into_owned(),
                ),
                _ => self.line.push(*byte),
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// A usage error in one line.
pub(crate) fn said(error: &clap::Error) -> String {
    let text = error.to_string();
    let lines = text
        .lines()
        .take_while(|line| !line.starts_with("Usage:") && !line.starts_with("For more"));
    let text = lines.map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ");
    safe(text.trim_start_matches("error: "))
}
