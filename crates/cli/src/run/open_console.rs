//! Opens the console, and opens it again with the new credential after a sign-in.

use std::io::{IsTerminal, stdin, stdout};
use std::time::{Duration, SystemTime};

use bailiwick_client::home::environment;
use bailiwick_client::{ClientConfig, Credential};
use bailiwick_rpc::token::Token;
use tokio::runtime::Builder;

use crate::api::Target;
use crate::args::{Common, Login, Sso};
use crate::connection::remote::Remote;
use crate::connection::settings;
use crate::exit::{CliError, Exit};
use crate::output::out::Out;
use crate::output::render::Render;
use crate::run::as_of;
use crate::run::start::{block_on, connect_and_refresh, redeem, reminder};

/// How often the console asks every node for its status.
const PROBE_EVERY: Duration = Duration::from_secs(1);

/// How the console opens.
pub struct Opening {
    pub target: Target,
    pub tour: bool,
    /// Whether there is no credential.
    pub needs_sign_in: bool,
    /// The sign-in that ended the previous console, and why it failed.
    pub failed_sign_in: Option<(SignIn, String)>,
}

/// What the user entered in the console's sign-in form.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignIn {
    /// The flags that select the cluster. The console may have switched since it opened.
    pub common: Common,
    pub code: Token,
    /// The profile that gets the new credential.
    pub profile: String,
}

pub(crate) fn run(
    console: &impl AsyncFn(Remote, Opening) -> Result<Option<SignIn>, CliError>,
    common: &Common,
    tour: bool,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    as_of::refuse(common)?;
    need_terminal()?;
    let (mut common, mut tour, mut failed) = (common.clone(), tour, None);
    while let Some(request) = open(console, &common, tour, failed.take(), out)? {
        tour = false;
        match sign_in(&request) {
            Ok(()) => {
                let profile = request.profile;
                out.note(&format!("signed in: next time, run `bailiwick --profile {profile}`"))?;
                common = request.common.for_profile(&profile);
            }
            Err(error) => {
                common = request.common.clone();
                failed = Some((request, error.to_string()));
            }
        }
    }
    Ok(Exit::Done)
}

/// Fails where there is no terminal to draw on.
fn need_terminal() -> Result<(), CliError> {
    let problem = if !stdout().is_terminal() || !stdin().is_terminal() {
        "the console requires a terminal: for scripts, use a subcommand"
    } else if environment("TERM").is_some_and(|name| name == "dumb") {
        "the console requires a terminal that can move its cursor, but TERM is `dumb`: set TERM \
         to your terminal's type, such as `xterm`, or use a subcommand"
    } else {
        return Ok(());
    };
    Err(CliError::Local(format!("{problem} (see `bailiwick --help`)")))
}

/// Runs one console. Returns the sign-in that ended it, if any.
fn open(
    console: &impl AsyncFn(Remote, Opening) -> Result<Option<SignIn>, CliError>,
    common: &Common,
    tour: bool,
    failed_sign_in: Option<(SignIn, String)>,
    out: &mut Out<'_>,
) -> Result<Option<SignIn>, CliError> {
    let settings = settings::resolve(common, &environment)?;
    let needs_sign_in =
        matches!(settings.client.credential, Credential::None) && settings.sign_in.is_none();
    let reminder = reminder(&settings.client.credential, SystemTime::now());
    let opening = Opening { target: settings.target(common), tour, needs_sign_in, failed_sign_in };
    let request = block_on(Builder::new_multi_thread(), async {
        let (remote, _refresher) = connect_and_refresh(settings, configure, out).await?;
        console(remote, opening).await
    })?;
    // Nobody would see what is printed before the console opens.
    reminder.iter().try_for_each(|told| out.note(told))?;
    Ok(request)
}

/// Adjusts the configuration of each connection that the console uses.
fn configure(client: &mut ClientConfig) {
    client.probe_every = (client.credential != Credential::None).then_some(PROBE_EVERY);
    client.write_timeout = write_timeout(client);
}

/// Every write of the console is a confirmation, which takes as long as its preview. The first
/// attempt gets half of this time, and must last until the reply: a conflict is not recorded.
fn write_timeout(client: &ClientConfig) -> Duration {
    client.read_timeout.saturating_mul(2)
}

fn sign_in(request: &SignIn) -> Result<(), CliError> {
    let common = &request.common;
    let settings = settings::resolve(common, &environment)?;
    let options = Sso::default();
    let args = Login { code: None, save_as: None, id: None, label: None, lasts: None, options };
    let result = redeem(common, settings, &args, request.code.clone(), request.profile.clone())?;
    if result.exit() == Exit::Done {
        return Ok(());
    }
    let lines = crate::output::out::to_lines(&result, false, 200)?;
    Err(CliError::Local(lines.into_iter().map(|line| line.text).collect::<Vec<_>>().join("; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_attempt_of_a_confirmation_gets_the_time_of_a_preview() {
        let mut client = ClientConfig::new(Vec::new(), "ca.pem".into(), Credential::None);
        assert_eq!(write_timeout(&client), client.write_timeout);

        client.read_timeout = Duration::from_secs(60);
        assert_eq!(write_timeout(&client) / 2, client.read_timeout);
    }
}
