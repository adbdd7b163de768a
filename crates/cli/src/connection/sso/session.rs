//! The local state of a sign-in. It is stored in `PROFILE.sso.json`, beside the profile's token
//! file, so that the profile itself stays readable by every release.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::{SignInIssuer, SignInReply};
use bailiwick_rpc::token::Token;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::Failure;
use crate::args::OfflineAccess;
use crate::connection::login::replace;
use crate::exit::CliError;

/// How long to wait for another process to finish its refresh.
const LOCK_WAIT: Duration = Duration::from_secs(60);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How a profile signs in. This part outlasts `logout`.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Session {
    pub profile: String,
    pub org: OrgCode,
    #[serde(flatten)]
    pub registration: Registration,
    /// `None` after `logout`.
    pub active: Option<Active>,
}

/// How the CLI reaches the provider, and identifies itself there.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Registration {
    pub issuer: SignInIssuer,
    pub issuer_ca: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret: Option<String>,
    /// `None` until the user has passed `--offline-access`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offline_access: Option<OfflineAccess>,
}

/// The secrets of a sign-in, and its lifetime.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Active {
    pub token: Token,
    pub refresh_token: Option<String>,
    /// The scopes to request in a refresh.
    #[serde(default)]
    pub scopes: Vec<String>,
    pub lifetime: Lifetime,
}

/// Times by the local clock, in milliseconds since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Lifetime {
    from_ms: u64,
    until_ms: u64,
}

impl Lifetime {
    /// The lifetime that a node granted to a request that was sent at `sent_ms`.
    pub fn new(reply: &SignInReply, sent_ms: u64) -> Self {
        let left_ms = reply.until.0.saturating_sub(reply.now.0);
        Self { from_ms: sent_ms, until_ms: sent_ms.saturating_add(left_ms) }
    }

    /// Whether three quarters have passed. If the clock was set back, nobody knows how much has.
    pub fn is_due(self, now_ms: u64) -> bool {
        let length_ms = self.until_ms.saturating_sub(self.from_ms);
        now_ms.checked_sub(self.from_ms).is_none_or(|passed_ms| passed_ms >= length_ms / 4 * 3)
    }

    pub fn is_over(self, now_ms: u64) -> bool {
        now_ms >= self.until_ms
    }
}

/// The wall clock, which unlike the monotonic clock advances while the machine sleeps.
pub(super) fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

impl Session {
    pub fn remedy(&self) -> String {
        format!("run `bailiwick --profile {} login --sso`", self.profile)
    }

    /// The error for a command that cannot run until the user signs in again.
    pub fn signed_out(&self, cause: &str) -> CliError {
        Failure::SignedOut.error(format!("{cause}: {}", self.remedy()))
    }

    pub fn logged_out(&self) -> CliError {
        self.signed_out("you have logged out")
    }
}

/// The files of one sign-in.
#[derive(Clone)]
pub(crate) struct Store {
    token_file: PathBuf,
    session_file: PathBuf,
}

impl Store {
    pub(super) fn new(token_file: &Path) -> Self {
        let session_file = token_file.with_extension("sso.json");
        Self { token_file: token_file.to_owned(), session_file }
    }

    /// The sign-in that a token file belongs to, if `login --sso` wrote it.
    pub fn find(token_file: &Path) -> Option<Self> {
        Some(Self::new(token_file)).filter(|store| store.session_file.exists())
    }

    pub(super) fn read(&self) -> Result<Session, CliError> {
        let text = fs::read(&self.session_file).map_err(|error| self.failed(&error))?;
        // The parser's message could quote a token.
        serde_json::from_slice(&text).map_err(|error| {
            self.failed(&format!(
                "invalid content at line {}: sign in again with `bailiwick login --sso`",
                error.line()
            ))
        })
    }

    /// Replaces the session atomically. The caller must hold the lock.
    pub(super) fn write(&self, session: &Session) -> Result<(), CliError> {
        let text = serde_json::to_string_pretty(session).map_err(|error| self.failed(&error))?;
        replace(&self.session_file, &format!("{text}\n"))
    }

    /// Like [`Self::write`], and also writes or deletes the token file.
    pub(super) fn write_with_token(&self, session: &Session) -> Result<(), CliError> {
        self.write(session)?;
        let Some(active) = &session.active else {
            return match fs::remove_file(&self.token_file) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    Err(CliError::Local(format!("{}: {error}", self.token_file.display())))
                }
                Ok(()) | Err(_) => Ok(()),
            };
        };
        replace(&self.token_file, &format!("{}\n", active.token.reveal()))
    }

    /// Excludes other processes until the file is closed. A provider that rotates refresh tokens
    /// ends the session if one is used twice.
    pub(super) async fn lock(&self) -> Result<File, CliError> {
        let path = self.session_file.with_extension("lock");
        let opened =
            OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(&path);
        let file =
            opened.map_err(|error| CliError::Local(format!("{}: {error}", path.display())))?;
        let deadline = Instant::now() + LOCK_WAIT;
        // Any other error means that the file system has no locks.
        while matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
            if Instant::now() >= deadline {
                return Err(CliError::Local(format!(
                    "{} is locked by another `bailiwick` process: resume or end that process",
                    path.display()
                )));
            }
            sleep(LOCK_POLL_INTERVAL).await;
        }
        Ok(file)
    }

    fn failed(&self, cause: &dyn std::fmt::Display) -> CliError {
        CliError::Local(format!("{}: {cause}", self.session_file.display()))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use bailiwick_policy::ids::Tick;

    use super::*;

    fn lifetime() -> Lifetime {
        let (credential, user) = ("c".parse().unwrap(), "ann".parse().unwrap());
        Lifetime::new(&SignInReply { credential, user, now: Tick(9_000), until: Tick(9_400) }, 100)
    }

    #[test]
    fn a_refresh_is_due_by_the_local_clock_after_three_quarters() {
        let at = |now_ms| (lifetime().is_due(now_ms), lifetime().is_over(now_ms));
        assert_eq!(
            [at(99), at(399), at(400), at(500)],
            [(true, false), (false, false), (true, false), (true, true)]
        );
    }

    #[test]
    fn secrets_are_private_and_do_not_outlast_a_logout() {
        let dir = tempfile::tempdir().unwrap();
        let token_file = dir.path().join("work.token");
        assert!(Store::find(&token_file).is_none());
        let refresh_token = Some("refresh-secret".to_owned());
        let mut session = Session {
            profile: "work".to_owned(),
            org: "acme".parse().unwrap(),
            registration: Registration::default(),
            active: Some(Active {
                token: Token::generate(),
                refresh_token,
                scopes: Vec::new(),
                lifetime: lifetime(),
            }),
        };
        Store::new(&token_file).write_with_token(&session).unwrap();
        let store = Store::find(&token_file).unwrap();
        for file in [&store.token_file, &store.session_file] {
            assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
        }

        session.active = None;
        store.write_with_token(&session).unwrap();
        let left = fs::read_to_string(&store.session_file).unwrap();
        assert!(!token_file.exists() && !left.contains("secret") && !left.contains("bw_"));

        fs::write(&store.session_file, r#"{"active": "bw_secret"}"#).unwrap();
        let message = store.read().err().unwrap().to_string();
        assert!(message.contains("work.sso.json") && !message.contains("bw_secret"), "{message}");
    }
}
