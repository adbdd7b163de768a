//! The entry point of the binary: parses the arguments, reads the settings, starts a runtime, and
//! runs the console or one subcommand.

use std::ffi::OsString;
use std::io::{IsTerminal, Write};
use std::process::ExitCode;
use std::time::{Duration, SystemTime};

use bailiwick_admin::results::error::Failure;
use bailiwick_client::home::{Lookup, environment};
use bailiwick_client::profile::Profiles;
use bailiwick_client::{Client, ClientConfig, Credential};
use bailiwick_help::{completion, man};
use bailiwick_rpc::renewal::Expiry;
use bailiwick_rpc::token::Token;
use clap::error::ErrorKind;
use tokio::runtime::{Builder, Runtime};

use crate::args::{
    Cli, ClusterVerb, Common, Lint, Login, PolicyVerb, ProfileVerb, SetupVerb, Subcommand, Verb,
};
use crate::connection::login::{self, LoginResult, Place};
use crate::connection::profiles;
use crate::connection::remote::{Opened, Remote, call_error};
use crate::connection::settings::{self, Settings};
use crate::connection::sso::{self, Refresher};
use crate::context::{Context, ReadLine};
use crate::escape::safe;
use crate::exit::{CliError, Exit};
use crate::files::lint;
use crate::grammar::help;
use crate::output::out::Out;
use crate::output::show;
use crate::run::open_console::{self, Opening, SignIn};
use crate::run::{self, offline};
use crate::write::delivery;

/// How long what was broken off may tidy up.
const TIDYING_MAX: Duration = Duration::from_millis(300);

/// The width that is assumed for a terminal that doesn't report one.
const COLUMNS: usize = 80;

/// Parses the arguments, runs the command, and reports errors. Without a subcommand, calls
/// `console`, which runs until the user quits or submits a sign-in.
pub fn main(
    console: impl AsyncFn(Remote, Opening) -> Result<Option<SignIn>, CliError>,
) -> ExitCode {
    completion::serve_request(help::presented);
    // Arguments that can't be parsed end the program here, with code 2; `--help` and `--version`
    // with 0.
    let cli =
        Cli::from_args(&Vec::from_iter(std::env::args_os())).unwrap_or_else(|error| refuse(&error));
    let (mut stdout, mut stderr) = (std::io::stdout().lock(), std::io::stderr());
    let bars = stderr.is_terminal();
    let columns = stdout.is_terminal().then(|| width(crossterm::terminal::size()));
    let mut out = Out {
        stdout: &mut stdout,
        stderr: &mut stderr,
        json: cli.common.json && !streams_backup(&cli),
        csv: cli.common.csv,
        bars,
        columns,
        again: cli.common.target_flags(),
        verdict: Exit::Done,
        on_batch: None,
    };
    let ended = match &cli.verb {
        _ if let Some(file) = &cli.common.policy => {
            block_on(Builder::new_current_thread(), offline::run(&cli, file, &mut out))
        }
        None | Some(Verb::Tour) => {
            let tour = matches!(cli.verb, Some(Verb::Tour));
            open_console::run(&console, &cli.common, tour, &mut out)
        }
        Some(Verb::Profile(ProfileVerb::List)) => {
            profiles::list(&environment).and_then(|list| out.report(&list))
        }
        Some(Verb::Setup(SetupVerb::Completions { shell })) => {
            completion::script(*shell, "bailiwick")
                .map_err(CliError::from)
                .and_then(|script| out.raw(&script))
                .map(|()| Exit::Done)
        }
        Some(Verb::Setup(SetupVerb::Man { dir })) => man::write_pages(help::presented(), dir)
            .map(|()| Exit::Done)
            .map_err(|error| CliError::Local(error.to_string())),
        Some(Verb::Subcommand(subcommand)) if !cli.mode.is_direct(subcommand) => {
            one(&cli, subcommand, &mut out)
        }
        // Looks through a file: no cluster is needed.
        Some(Verb::Subcommand(Subcommand::Policy(PolicyVerb::Lint(Lint {
            what: Some(verb),
            all,
            ..
        })))) => lint::file(verb, *all).and_then(|report| out.report(&report)),
        Some(Verb::Subcommand(Subcommand::Login(args))) => match &args.code {
            Some(code) => login_of(&cli, args, code, &mut out),
            None => block_on(Builder::new_current_thread(), async {
                let result = sso::login(&cli.common, args, &environment, &mut out).await?;
                out.report(&result)
            }),
        },
        Some(Verb::Subcommand(Subcommand::Logout)) => {
            block_on(Builder::new_current_thread(), async {
                out.report(&sso::logout(&cli.common, &environment).await?)
            })
        }
        Some(Verb::Subcommand(subcommand)) => one(&cli, subcommand, &mut out),
    };
    let exit = ended.unwrap_or_else(|trouble| report_error(&trouble, &mut out));
    match out.flush() {
        Ok(()) => exit.into(),
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => exit.into(),
        Err(_) => Exit::Failed.into(),
    }
}

/// Whether standard output carries a backup, so that no error may be printed there as JSON.
fn streams_backup(cli: &Cli) -> bool {
    matches!(
        &cli.verb,
        Some(Verb::Subcommand(Subcommand::Cluster(ClusterVerb::Backup(args)))) if args.is_stdout()
    )
}

/// The width of a terminal that reports this size. Some report 0.
pub(crate) fn width(size: std::io::Result<(u16, u16)>) -> usize {
    match size {
        Ok((columns @ 1.., _)) => columns.into(),
        Ok(_) | Err(_) => environment("COLUMNS")
            .and_then(|text| text.parse().ok())
            .filter(|columns| *columns > 0)
            .unwrap_or(COLUMNS),
    }
}

/// Reports a usage error and ends the program. clap's message repeats the arguments. If these
/// contain characters that a terminal would act on, the message is printed without them and without
/// colours.
fn refuse(error: &clap::Error) -> ! {
    if let Some(trouble) = wrong_for_json(error, std::env::args_os()) {
        let (mut stdout, mut stderr) = (std::io::stdout(), std::io::stderr());
        let mut out = Out {
            stdout: &mut stdout,
            stderr: &mut stderr,
            json: true,
            csv: false,
            bars: false,
            columns: None,
            again: String::new(),
            verdict: Exit::Usage,
            on_batch: None,
        };
        report_error(&trouble, &mut out);
        std::process::exit(error.exit_code());
    }
    let harmless = |word: OsString| word.to_str().is_some_and(|word| safe(word) == word);
    if std::env::args_os().all(harmless) {
        error.exit();
    }
    for line in error.to_string().lines() {
        let _ = writeln!(std::io::stderr(), "{}", safe(line));
    }
    std::process::exit(error.exit_code())
}

/// The usage error of a command line that asks for JSON; none if it doesn't, or if it asks for
/// help.
pub(crate) fn wrong_for_json(
    error: &clap::Error,
    words: impl IntoIterator<Item = OsString>,
) -> Option<CliError> {
    let json = words.into_iter().take_while(|word| word != "--").any(|word| word == "--json");
    if !json || !error.use_stderr() {
        return None;
    }
    Some(match error.kind() {
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => CliError::Usage(
            "incomplete command: add `--help` to list its subcommands and arguments".to_owned(),
        ),
        _ => error.into(),
    })
}

/// Prints an error, unless nobody reads the output any more, and returns the exit code.
pub(crate) fn report_error(error: &CliError, out: &mut Out<'_>) -> Exit {
    // If the error cannot be printed, the exit code still reports it.
    let _printed = match error {
        CliError::ReaderGone => return out.verdict,
        _ if out.json => {
            let failure = Failure { code: error.code().to_owned(), message: error.to_string() };
            out.value(&show::fields(&failure))
        }
        CliError::Call(cause) if cause.is_temporary() => out.note(&format!(
            "bailiwick: {error}; run `bailiwick cluster status` to check the nodes"
        )),
        _ => out.note(&format!("bailiwick: {error}")),
    };
    error.exit()
}

fn one(cli: &Cli, subcommand: &Subcommand, out: &mut Out<'_>) -> Result<Exit, CliError> {
    if cli.common.wait_for_followers.is_some() && !cli.mode.is_direct(subcommand) {
        return Err(CliError::Usage(
            "--wait-for-followers needs a change that applies at once: omit it, or pass it to \
             `proposal approve`"
                .to_owned(),
        ));
    }

    let settings = settings::resolve(&cli.common, &environment)?.signed_in()?;
    if let Some(reminder) = reminder(&settings.client.credential, SystemTime::now()) {
        out.note(&reminder)?;
    }
    block_on(Builder::new_current_thread(), async {
        let (org, read_only) = (settings.org.clone(), settings.read_only);
        let (mut remote, _refresher) = connect_and_refresh(settings, |_| {}, out).await?;
        if reads_own_writes(&cli.common, subcommand) && remote.read_own_writes().await.is_err() {
            out.note(
                "warning: no node has confirmed that it has your last change, so the result may \
                 not include it",
            )?;
        }
        let context = Context {
            api: &remote,
            common: &cli.common,
            org,
            read_only,
            terminal: terminal(),
            proposing: None,
            scheduling: None,
        };

        let exit = run::in_mode(&context, &cli.mode, subcommand, out).await?;

        match cli.common.wait_for_followers {
            Some(limit) if exit == Exit::Done => {
                delivery::wait(&context, remote.changes(), limit, out).await
            }
            Some(_) | None => Ok(exit),
        }
    })
}

/// Whether a command waits for the user's last change. The commands that diagnose and repair a
/// cluster must not wait for it.
fn reads_own_writes(common: &Common, subcommand: &Subcommand) -> bool {
    let is_about_nodes = matches!(subcommand, Subcommand::Cluster(verb) if !matches!(verb, ClusterVerb::Catalogue(_)));
    common.at.is_none() && !is_about_nodes
}

/// A warning if the caller's certificate expires soon, with what to do. Errors in the file are
/// reported when the certificate is used.
pub(crate) fn reminder(credential: &Credential, now: SystemTime) -> Option<String> {
    let Credential::Certificate(files) = credential else { return None };
    let expiry = Expiry::of_file(&files.certificate).ok()?;
    let told = expiry.notice(now)?;
    let register = "`bailiwick credential create operator ID --with-certificate FILE`";
    Some(if expiry.is_over(now) {
        format!(
            "your certificate {told}: ask another platform operator to register a new one with \
             {register}"
        )
    } else {
        format!(
            "your certificate {told}: before it expires, create a new one with `bailiwick-node \
             certs --dir DIR --operator NAME` and register it with {register}"
        )
    })
}

/// Signs in with a code. Flags, profile and `dev.json` only say where the cluster is; the code says
/// who calls.
fn login_of(cli: &Cli, args: &Login, code: &str, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let mut common = cli.common.clone();
    let profile = login::profile(args, &common);
    common.profile = common.profile.filter(|_| common.nodes.is_empty());
    let settings = match settings::resolve(&common, &environment) {
        Err(CliError::NoCluster(_)) => {
            return Err(CliError::Usage(
                "no cluster specified: run `bailiwick --nodes HOST:PORT --ca ca.pem login CODE`; \
                 ask the person who invited you for the address and the CA certificate"
                    .to_owned(),
            ));
        }
        settings => settings?,
    };
    let code =
        if code == "-" { std::io::read_to_string(std::io::stdin())? } else { code.to_owned() };
    let code = Token::parse(code.trim())
        .map_err(|error| CliError::Usage(format!("invalid invitation code: {error}")))?;
    out.report(&redeem(&common, settings, args, code, profile)?)
}

/// Exchanges an invitation code for a credential on the cluster of `settings`, and saves a profile.
pub(crate) fn redeem(
    common: &Common,
    mut settings: Settings,
    args: &Login,
    code: Token,
    profile: String,
) -> Result<LoginResult, CliError> {
    settings.client.credential = Credential::Token(code);
    let config =
        Profiles::path(&environment).map_err(|error| CliError::Local(error.to_string()))?;
    let place = Place {
        config,
        profile,
        nodes: settings.client.nodes.clone(),
        ca: settings.client.ca.clone(),
        org: None,
    };
    block_on(Builder::new_current_thread(), async {
        let (org, read_only) = (settings.org.clone(), settings.read_only);
        let remote = Remote::new(Client::connect(settings.client).map_err(call_error)?);
        let context = Context {
            api: &remote,
            common,
            org,
            read_only,
            terminal: None,
            proposing: None,
            scheduling: None,
        };
        login::login(&context, args, &place).await
    })
}

/// Whether this is a job of continuous integration. It may have a terminal, but nobody there who
/// answers.
pub(crate) fn is_ci_job(lookup: Lookup<'_>) -> bool {
    lookup("CI").is_some_and(|ci| !matches!(ci.to_ascii_lowercase().as_str(), "" | "0" | "false"))
}

/// A function that reads an answer from the terminal; none if nobody is there who could answer.
fn terminal() -> Option<ReadLine> {
    let is_there = !is_ci_job(&environment) && std::io::stdin().is_terminal();
    is_there.then(|| reader(std::io::stderr().is_terminal()))
}

/// The function that reads an answer to a question on standard error. If that isn't a terminal,
/// nobody sees the question: then it fails, and demands `--yes`.
pub(crate) fn reader(is_seen: bool) -> ReadLine {
    if !is_seen {
        return || {
            Err(CliError::Usage(
                "cannot prompt for confirmation, because standard error is redirected: pass \
                 --yes, or remove the redirection"
                    .to_owned(),
            ))
        };
    }
    || {
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        Ok(line)
    }
}

/// Connects, and keeps a sign-in from `login --sso` valid for as long as the refresher lives.
pub(crate) async fn connect_and_refresh(
    settings: Settings,
    configure: fn(&mut ClientConfig),
    out: &mut Out<'_>,
) -> Result<(Remote, Option<Refresher>), CliError> {
    let Opened { remote, refresher, warning } = Remote::open(settings, configure).await?;
    warning.iter().try_for_each(|warning| out.note(warning))?;
    Ok((remote, refresher))
}

/// Runs the work of a command on a runtime of its own.
pub(crate) fn block_on<T>(
    builder: Builder,
    work: impl Future<Output = Result<T, CliError>>,
) -> Result<T, CliError> {
    let runtime = runtime(builder)?;
    let done = runtime.block_on(work);
    // What was broken off tidies up. A name that is being looked up would keep it for as long as
    // the system's resolver likes.
    runtime.shutdown_timeout(TIDYING_MAX);
    done
}

fn runtime(mut builder: Builder) -> Result<Runtime, CliError> {
    // The futures of commands are deep, above all in a debug build. As much as a main thread has;
    // it is only reserved.
    builder
        .thread_stack_size(8 << 20)
        .enable_all()
        .build()
        .map_err(|error| CliError::Local(format!("cannot start the async runtime: {error}")))
}
