//! Arguments for sending email and notifications.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use crate::parse::{parse_duration, parse_lifetime};

/// The server that relays email.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Smtp {
    /// SMTP server: `smtps://HOST[:PORT]` for TLS, or `smtp://HOST[:PORT]` for STARTTLS, which is
    /// required unless the server is on this machine
    #[arg(long, value_name = "URL", env = "BAILIWICK_SMTP_URL", hide_env_values = true)]
    pub smtp: Option<String>,
    /// Sender of the messages, such as `Access <access@example.com>`
    #[arg(long, value_name = "ADDRESS", env = "BAILIWICK_MAIL_FROM", hide_env_values = true)]
    pub mail_from: Option<String>,
    /// User name for the SMTP server
    #[arg(long, value_name = "NAME", env = "BAILIWICK_SMTP_USER", hide_env_values = true)]
    pub smtp_user: Option<String>,
    /// File that contains the password of --smtp-user
    #[arg(long, value_name = "FILE", env = "BAILIWICK_SMTP_PASSWORD_FILE", hide_env_values = true)]
    pub smtp_password_file: Option<PathBuf>,
    /// CA certificate of the SMTP server (PEM) [default: the system's CAs]
    #[arg(long, value_name = "FILE", env = "BAILIWICK_SMTP_CA", hide_env_values = true)]
    pub smtp_ca: Option<PathBuf>,
    /// Host name or IP address in the EHLO greeting [default: this machine's fully qualified name,
    /// or else the sender's domain]
    #[arg(long, value_name = "HOST", env = "BAILIWICK_SMTP_HELO", hide_env_values = true)]
    pub smtp_helo: Option<String>,
}

/// Arguments of `audit notify`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Notify {
    /// File that records what has been sent, so that a restart repeats nothing
    #[arg(long, value_name = "FILE")]
    pub state: PathBuf,
    /// The mail server.
    #[command(flatten)]
    pub smtp: Smtp,
    /// Address for notices about platform credentials, and for those of which no recipient has an
    /// address
    #[arg(long, value_name = "ADDRESS", env = "BAILIWICK_FALLBACK_TO", hide_env_values = true)]
    pub fallback_to: Option<String>,
    /// Post the notices as JSON to this HTTPS URL instead of mailing them
    #[arg(long, value_name = "URL", env = "BAILIWICK_WEBHOOK_URL", hide_env_values = true)]
    pub webhook: Option<String>,
    /// Body of the webhook's requests
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t, requires = "webhook")]
    #[arg(env = "BAILIWICK_WEBHOOK_FORMAT", hide_env_values = true)]
    pub webhook_format: WebhookFormat,
    /// Post the notices of every organisation to one Slack or Teams channel, instead of those of
    /// --org
    #[arg(long, env = "BAILIWICK_NOTIFY_ALL_ORGS", hide_env_values = true)]
    pub all_orgs: bool,
    /// File that contains a secret (`whsec_BASE64`) with which to sign the webhook's requests
    #[arg(long, value_name = "FILE", requires = "webhook")]
    #[arg(env = "BAILIWICK_WEBHOOK_SECRET_FILE", hide_env_values = true)]
    pub webhook_secret_file: Option<PathBuf>,
    /// File that contains a bearer token for the webhook
    #[arg(long, value_name = "FILE", env = "BAILIWICK_WEBHOOK_TOKEN_FILE", hide_env_values = true)]
    pub webhook_token_file: Option<PathBuf>,
    /// CA certificate of the webhook (PEM) [default: the system's CAs]
    #[arg(long, value_name = "FILE", env = "BAILIWICK_WEBHOOK_CA", hide_env_values = true)]
    pub webhook_ca: Option<PathBuf>,
    /// How long before an expiry or a review's due time to warn
    #[arg(long, value_name = "DURATION", default_value = "7d", value_parser = parse_lifetime)]
    pub warn_before: Duration,
    /// Minimum time between two messages to one person
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = parse_duration)]
    pub interval: Duration,
    /// Pause between any two messages [default: 2s for email, 1s for Slack and Teams, or else 0s]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    #[arg(env = "BAILIWICK_NOTIFY_PAUSE", hide_env_values = true)]
    pub pause: Option<Duration>,
    /// Send what is pending, and exit
    #[arg(long)]
    pub once: bool,
}

/// The body of a webhook's requests.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum WebhookFormat {
    /// The recipient and the notices, for your own program
    #[default]
    Json,
    /// A message for a Slack incoming webhook
    Slack,
    /// An Adaptive Card for a Microsoft Teams workflow
    Teams,
}
