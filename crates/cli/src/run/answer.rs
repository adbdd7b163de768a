//! Runs handlers for the console. A change is returned as commands for the console to stage, and a
//! result is rendered to lines.

use std::cell::RefCell;
use std::io::{self, Write};
use std::path::Path;

use bailiwick_admin::results::cluster::UpgradeOutcome;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{At, MemberChange, MemberChangeRequest};
use bailiwick_rpc::token::Token;

use crate::api::{Api, CallError};
use crate::args::{Common, Import, MatrixImport, Replace, ReviewVerb, Subcommand};
use crate::cluster::{members, replace, upgrade};
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::files::copy;
pub use crate::files::copy::Prepared as PreparedCopy;
use crate::files::import::trial::{self, Trial};
use crate::files::import::{self, Tried};
use crate::grammar::invocation::Invocation;
use crate::input::build;
use crate::input::document::reads_stdin;
use crate::output::out::{Out, to_lines};
use crate::output::render::Report;
use crate::output::sentence::{self, Names};
use crate::output::show;
use crate::run::{self, as_of, dispatch};
use crate::write::action::{self, Action, Download, Imported, Plan};
pub use crate::write::invitation::Invitation;
use crate::write::secret::{NewSecret, Purpose};

/// A subcommand, and the console's defaults for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Request {
    pub command: Invocation,
    /// The organisation, unless the command names one.
    pub org: Option<OrgCode>,
    /// The state to read, unless the command names one.
    pub at: At,
    /// The width available for the output.
    pub columns: usize,
}

/// The answer to a [`Request`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// A change that has not been made yet.
    Change(Change),
    /// A rendered result, and its exit code.
    Lines(Vec<String>, Exit),
    /// The dry run of an import or of a cluster operation, which [`run_confirmed`] can execute.
    Tried(Vec<String>, Exit, Tried),
    /// The dry run of the import wizard.
    Trial(Box<Trial>),
    /// A copy, which the console stages after it has switched to the destination.
    Copy(Box<PreparedCopy>),
}

/// A change for the console to stage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    pub commands: Vec<Command>,
    /// The names of the objects that the descriptions of the commands mention.
    pub names: Names,
    pub warnings: Vec<String>,
    /// The reason for the audit log.
    pub reason: Option<String>,
    /// The secret that the change registers.
    pub secret: Option<Secret>,
}

/// A token, key or code that the console shows once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Secret {
    pub description: String,
    pub token: Token,
    pub is_invitation: bool,
    /// The message that can deliver an invitation's code.
    pub mail: Option<Box<Invitation>>,
}

impl From<NewSecret> for Secret {
    fn from(secret: NewSecret) -> Self {
        let description = secret.description();
        let is_invitation = matches!(secret.purpose, Purpose::Invitation { .. });
        let mail = if let Purpose::Invitation { mail, .. } = secret.purpose { mail } else { None };
        Self { description, token: secret.token, is_invitation, mail }
    }
}

/// Answers a request without changing anything in the cluster.
pub async fn answer(api: &dyn Api, request: &Request) -> Result<Answer, CallError> {
    evaluate(api, request).await.map_err(|error| match error {
        CliError::Call(error) => error,
        other => CallError::Refused(other.to_string()),
    })
}

/// Executes an import or a cluster operation that the user has confirmed. Calls `emit` with each
/// line of its progress and of its result, and `on_batch` as `Out::on_batch`.
pub async fn run_confirmed(
    api: &dyn Api,
    request: &Request,
    emit: impl Fn(String),
    on_batch: &dyn Fn(usize),
) -> Result<Exit, CliError> {
    let common = Common { yes: true, ..(*request.command.common).clone() };
    let context = Context { read_only: false, ..context(api, request, &common)? };
    let (mut content, mut notes) = (LineWriter::new(&emit), LineWriter::new(&emit));
    let mut out =
        Out { on_batch: Some(on_batch), ..progress(&mut content, &mut notes, request, false) };
    let result: Box<dyn Report> = match dispatch::action(&context, &request.command.subcommand) {
        Action::Import(args) => Box::new(import::import(&context, args, false, &mut out).await?.0),
        Action::Membership(change, sure) => {
            Box::new(members::change(&context, change.await?, sure, &mut out).await?)
        }
        Action::Replace(args) => {
            Box::new(replace::replace(&context, args, args.sure.dry_run, &mut out).await?)
        }
        Action::Upgrade(sure) => Box::new(upgrade::upgrade(&context, sure, &mut out).await?),
        _ => {
            let message = "only imports and cluster operations can run in the background";
            return Err(CliError::Usage(message.to_owned()));
        }
    };
    for line in to_lines(result.as_ref(), false, request.columns)? {
        emit(line.text);
    }
    Ok(result.exit())
}

async fn evaluate(api: &dyn Api, request: &Request) -> Result<Answer, CliError> {
    let subcommand = &request.command.subcommand;
    if reads_stdin(subcommand) {
        let message = "the console cannot read from standard input (`-`): specify a file";
        return Err(CliError::Usage(message.to_owned()));
    }

    let (common, notes) = select_state(api, request).await?;
    refuse_overwrite(report_file(subcommand))?;
    let context = context(api, request, &common)?;

    let content = RefCell::new(Vec::new());
    let notes = RefCell::new(notes);
    let mut content_writer = LineWriter::new(|line| content.borrow_mut().push(line));
    let mut notes_writer = LineWriter::new(|line| notes.borrow_mut().push(line));
    let mut out = progress(&mut content_writer, &mut notes_writer, request, common.json);
    // Notes follow the result, whenever they were made.
    let render = |result: &dyn Report| {
        for line in to_lines(result, common.json, request.columns)? {
            let lines = if line.is_note { &notes } else { &content };
            lines.borrow_mut().push(line.text);
        }
        Ok::<Exit, CliError>(result.exit())
    };

    let (exit, tried) = match dispatch::action(&context, subcommand) {
        Action::Query(query) => (render(query.await?.as_ref())?, None),
        Action::Change(action::Change::Copy(original, args)) => {
            let latest = self::context(api, request, &request.command.common)?;
            return Ok(Answer::Copy(Box::new(copy::prepare(&latest, &original, args).await?)));
        }
        Action::Change(_) => return plan_change(api, request).await.map(Answer::Change),
        Action::Import(args) => {
            let (Imported::Rows(Import { file, errors, resume, .. })
            | Imported::Matrix(MatrixImport { file, errors, resume, .. })) = args;
            check_import_files(file.as_deref(), errors.as_deref())?;
            if let Imported::Rows(args @ Import { corrections: Some(_), .. }) = args {
                return Ok(Answer::Trial(Box::new(trial::run(&context, args, &mut out).await?)));
            }
            if resume.is_some() {
                out.line("resuming keeps the applied batches and sends the remaining ones")?;
                (Exit::Done, Some(Tried::default()))
            } else {
                let (result, tried) = import::import(&context, args, true, &mut out).await?;
                (render(&result)?, Some(tried))
            }
        }
        Action::Membership(change, sure) if sure.dry_run => {
            (render(&members::change(&context, change.await?, sure, &mut out).await?)?, None)
        }
        Action::Membership(change, _) => return try_membership(&context, change.await?).await,
        Action::Replace(args) if args.sure.dry_run => {
            (render(&replace::replace(&context, args, true, &mut out).await?)?, None)
        }
        Action::Replace(args) => return try_replacement(&context, args).await,
        Action::Upgrade(sure) => match upgrade::send(&context, upgrade::dry_run(&context)).await? {
            UpgradeOutcome::DryRun(preview) if !sure.dry_run => {
                let tried = Tried { typed: Some(preview.to.to_string()), ..Tried::default() };
                return Ok(Answer::Tried(upgrade::preview_lines(&preview), Exit::Done, tried));
            }
            outcome => (render(&outcome)?, None),
        },
        Action::Download(what) => {
            if let Download::Export(export) = &what {
                refuse_overwrite(export.file())?;
            }
            (run::download(&context, what, &mut out).await?, None)
        }
        Action::Follow(_) => {
            return Err(CliError::Usage(
                "streaming commands cannot run in the console: press 7 to follow changes, \
                 or 6 to follow denials"
                    .to_owned(),
            ));
        }
        Action::Login => return Err(run::nested_login()),
    };

    Ok(match tried {
        // The notes of a dry run are its summary, so they come first.
        Some(tried) => Answer::Tried([notes.take(), content.take()].concat(), exit, tried),
        None => Answer::Lines([content.take(), notes.take()].concat(), exit),
    })
}

/// Returns the flags with the state to read, and any notes about that state. The command's own
/// choice takes precedence over the console's.
async fn select_state(api: &dyn Api, request: &Request) -> Result<(Common, Vec<String>), CliError> {
    let Invocation { subcommand, common, .. } = &request.command;
    if let Some(pinned) = as_of::pin(&context(api, request, common)?, subcommand).await? {
        return Ok((pinned.common, pinned.notes));
    }
    let at = Some(common.at.clone().unwrap_or_else(|| request.at.clone()));
    Ok((Common { at, ..(**common).clone() }, Vec::new()))
}

/// The file to which a query writes its report, if any.
fn report_file(subcommand: &Subcommand) -> Option<&Path> {
    match subcommand {
        Subcommand::Review(ReviewVerb::Export { to, .. }) => to.file.as_deref(),
        Subcommand::WhoCan(args) => args.out.as_deref(),
        _ => None,
    }
}

fn check_import_files(file: Option<&Path>, errors: Option<&Path>) -> Result<(), CliError> {
    refuse_overwrite(errors)?;
    if file.is_some_and(crate::input::is_stdin) {
        let message = "the console cannot read standard input: specify a file";
        return Err(CliError::Usage(message.to_owned()));
    }
    Ok(())
}

/// Builds a change from the newest state, not from the one that the console shows.
async fn plan_change(api: &dyn Api, request: &Request) -> Result<Change, CliError> {
    let Invocation { subcommand, common, due, .. } = &request.command;
    let context = Context { scheduling: due.as_ref(), ..context(api, request, common)? };
    let (Plan { commands, warnings, .. }, secret) = dispatch::plan_of(&context, subcommand).await?;
    if let Some(NewSecret { purpose: Purpose::Followers { .. }, .. }) = secret {
        let message = "the console shows one key at a time: run this in a shell";
        return Err(CliError::Usage(message.to_owned()));
    }
    let secret = secret.map(Secret::from);
    let mentioned = commands.iter().flat_map(sentence::mentioned).collect();
    let names = sentence::look_up(api, mentioned, &request.at).await;
    Ok(Change { commands, names, warnings, reason: common.reason.clone(), secret })
}

/// Previews a membership change, which the user then confirms by typing the node's ID.
async fn try_membership(context: &Context<'_>, change: MemberChange) -> Result<Answer, CliError> {
    if matches!(change, MemberChange::Transfer { to: None }) {
        return Err(CliError::Usage(
            "--to is required: specify the voter that should become leader".to_owned(),
        ));
    }
    let reason = context.common.reason.clone();
    let request = MemberChangeRequest { change, dry_run: true, reason };
    let preview = context.api.change_members(request).await?;
    let mut lines = preview.lines;
    if !preview.changed {
        return Ok(Answer::Lines(lines, Exit::Done));
    }
    lines.push(format!("before  {}", show::members(&preview.before)));
    lines.push(format!("after   {}", show::members(&preview.after)));
    let tried = Tried { typed: Some(preview.node.to_string()), ..Tried::default() };
    Ok(Answer::Tried(lines, Exit::Done, tried))
}

/// Previews the replacement of a member, which the user then confirms by typing its name.
async fn try_replacement(context: &Context<'_>, args: &Replace) -> Result<Answer, CliError> {
    let lines = replace::plan(context, &args.member).await?.lines;
    let tried = Tried { typed: Some(args.member.to_string()), ..Tried::default() };
    Ok(Answer::Tried(lines, Exit::Done, tried))
}

/// Unlike the command line, the console never replaces a file, because a form may have suggested
/// its name.
fn refuse_overwrite(file: Option<&Path>) -> Result<(), CliError> {
    match file {
        Some(file) if file.is_file() => Err(CliError::Local(format!(
            "file {} already exists: choose another name",
            file.display()
        ))),
        _ => Ok(()),
    }
}

/// A read-only context for a request.
fn context<'a>(
    api: &'a dyn Api,
    request: &Request,
    common: &'a Common,
) -> Result<Context<'a>, CliError> {
    let org = build::optional("--org", common.org.as_deref())?.or_else(|| request.org.clone());
    Ok(Context {
        api,
        common,
        org,
        read_only: true,
        terminal: None,
        proposing: None,
        scheduling: None,
    })
}

/// The output for a handler's progress messages, and for the content of an export.
fn progress<'a>(
    content: &'a mut dyn Write,
    notes: &'a mut dyn Write,
    request: &Request,
    json: bool,
) -> Out<'a> {
    Out {
        stdout: content,
        stderr: notes,
        json,
        csv: false,
        bars: false,
        columns: Some(request.columns),
        again: String::new(),
        verdict: Exit::Done,
        on_batch: None,
    }
}

/// A writer that calls a function with each complete line.
struct LineWriter<F> {
    line: Vec<u8>,
    emit: F,
}

impl<F: Fn(String)> LineWriter<F> {
    fn new(emit: F) -> Self {
        Self { line: Vec::new(), emit }
    }
}

impl<F: Fn(String)> Write for LineWriter<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for byte in bytes {
            if *byte == b'\n' {
                (self.emit)(String::from_utf8_lossy(&self.line).into_owned());
                self.line.clear();
            } else {
                self.line.push(*byte);
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
