//! Keeps a sign-in valid while a command or the console runs.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bailiwick_client::{Client, ClientConfig, Credential};
use bailiwick_rpc::api::SignInRequest;
use bailiwick_rpc::token::Token;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

use super::provider::Provider;
use super::session::{Lifetime, Session, Store, now_ms};
use super::{cause, connect_anonymously};
use crate::connection::remote::call_error;
use crate::exit::CliError;

/// How often the session file is read, which other processes may change.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failed refresh. It doubles with each further failure, up to the limit.
const RETRY_FIRST_MS: u64 = 2_000;
const RETRY_LIMIT_MS: u64 = 60_000;

/// Refreshes the sign-in if that is due, before a command starts. A failure is only a warning,
/// which is returned, as long as the credential is valid.
pub(crate) async fn prepare(
    store: &Store,
    config: &ClientConfig,
) -> Result<Option<String>, CliError> {
    let session = store.read()?;
    let Some(active) = &session.active else {
        // The token file may since have been replaced by other means.
        let has_token = config.credential != Credential::None;
        return if has_token { Ok(None) } else { Err(session.logged_out()) };
    };
    if config.credential != Credential::Token(active.token.clone()) {
        return Ok(None);
    }
    match refresh_if_due(store, config).await {
        Ok(()) => Ok(None),
        Err(error) if active.lifetime.is_over(now_ms()) => Err(expired(&session, error)),
        Err(error) => Ok(Some(format!(
            "warning: your sign-in expires soon, and {}: {}",
            refresh_failure(&error),
            session.remedy()
        ))),
    }
}

/// Refreshes a sign-in in the background until it is dropped. It has a thread of its own, because
/// commands block theirs while they wait for a confirmation.
pub(crate) struct Refresher {
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
    problem: watch::Receiver<Option<String>>,
}

impl Refresher {
    /// Returns `None` if the client does not use the sign-in's token.
    pub fn start(store: Store, client: Client) -> Result<Option<Self>, CliError> {
        let current = store.read()?.active.map(|active| (active.token, active.lifetime));
        let is_used = |(token, _): &(Token, Lifetime)| {
            client.config().credential == Credential::Token(token.clone())
        };
        let Some(current) = current.filter(is_used) else { return Ok(None) };
        let (stop, stopped) = mpsc::channel();
        let (report, problem) = watch::channel(None);
        let worker = Worker { store, client, report, current, retry: None };
        let thread = thread::Builder::new().name("sign-in".to_owned()).spawn(move || {
            match Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => worker.run(&runtime, &stopped),
                Err(error) => worker.report(Some(format!("cannot refresh the sign-in: {error}"))),
            }
        })?;
        Ok(Some(Self { stop, thread: Some(thread), problem }))
    }

    /// Why the sign-in cannot be refreshed, with the remedy.
    pub fn problem(&self) -> watch::Receiver<Option<String>> {
        self.problem.clone()
    }
}

impl Drop for Refresher {
    /// Waits for a refresh in progress, whose new refresh token would otherwise be lost.
    fn drop(&mut self) {
        let _has_ended = self.stop.send(());
        let _has_panicked = self.thread.take().map(JoinHandle::join);
    }
}

struct Worker {
    store: Store,
    client: Client,
    report: watch::Sender<Option<String>>,
    /// The sign-in as the client last saw it.
    current: (Token, Lifetime),
    retry: Option<Retry>,
}

struct Retry {
    at_ms: u64,
    pause_ms: u64,
    cause: String,
}

impl Worker {
    fn run(mut self, runtime: &Runtime, stopped: &Receiver<()>) {
        while stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let problem = runtime.block_on(self.step()).unwrap_or_else(|error| Some(cause(&error)));
            self.report(problem);
        }
    }

    fn report(&self, problem: Option<String>) {
        self.report.send_if_modified(|old| std::mem::replace(old, problem.clone()) != problem);
    }

    /// Refreshes the sign-in if that is due, and returns what the user must know.
    async fn step(&mut self) -> Result<Option<String>, CliError> {
        if self.retry.as_ref().is_none_or(|retry| now_ms() >= retry.at_ms) {
            let refreshed = refresh_if_due(&self.store, self.client.config()).await;
            let pause_ms = self.retry.as_ref().map_or(RETRY_FIRST_MS, |last| last.pause_ms * 2);
            let pause_ms = pause_ms.min(RETRY_LIMIT_MS);
            self.retry = refreshed.err().map(|error| Retry {
                at_ms: now_ms() + pause_ms,
                pause_ms,
                cause: format!("your sign-in {}", refresh_failure(&error)),
            });
        }
        let session = self.store.read()?;
        let active = session.active.as_ref().ok_or_else(|| session.logged_out())?;
        let latest = (active.token.clone(), active.lifetime);
        if latest != self.current {
            // This also makes the client retry the nodes that refused the expired credential.
            self.client.authenticate(Credential::Token(latest.0.clone())).map_err(call_error)?;
            (self.current, self.retry) = (latest, None);
        }
        Ok(self.retry.as_ref().map(|retry| format!("{}: {}", retry.cause, session.remedy())))
    }
}

async fn refresh_if_due(store: &Store, config: &ClientConfig) -> Result<(), CliError> {
    if store.read()?.active.is_none_or(|active| !active.lifetime.is_due(now_ms())) {
        return Ok(());
    }
    let _lock = store.lock().await?;
    // Another process may have refreshed the sign-in during the wait.
    let mut session = store.read()?;
    let Some(mut active) = session.active.take().filter(|it| it.lifetime.is_due(now_ms())) else {
        return Ok(());
    };
    let Some(refresh_token) = &active.refresh_token else {
        return Err(CliError::Local("the identity provider issued no refresh token".to_owned()));
    };
    let provider = Provider::discover(&session.registration).await?;
    let tokens = provider.refresh(refresh_token, &active.scopes).await?;
    if tokens.refresh_token.is_some() {
        // The old refresh token is spent, whether or not the cluster accepts the ID token.
        active.refresh_token.clone_from(&tokens.refresh_token);
        store.write(&Session { active: Some(active.clone()), ..session.clone() })?;
    }
    let request = SignInRequest {
        org: session.org.clone(),
        id_token: tokens.refreshed_id_token()?,
        token: active.token.clone(),
    };
    let sent_ms = now_ms();
    let reply = connect_anonymously(config)?.refresh_sign_in(request).await.map_err(call_error)?;
    if reply.until <= reply.now {
        return Err(CliError::Local("the identity provider issued no newer ID token".to_owned()));
    }
    active.lifetime = Lifetime::new(&reply, sent_ms);
    store.write(&Session { active: Some(active), ..session })
}

fn expired(session: &Session, error: CliError) -> CliError {
    match error {
        // Signing in again would not help while the cluster is unavailable.
        CliError::Call(call) if call.is_temporary() => CliError::Call(call),
        other => session
            .signed_out(&format!("your sign-in has expired, and {}", refresh_failure(&other))),
    }
}

fn refresh_failure(error: &CliError) -> String {
    format!("cannot be refreshed ({})", cause(error))
}
