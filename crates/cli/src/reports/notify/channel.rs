//! Delivers a digest by email or to a webhook.

use std::time::Duration;

use bailiwick_policy::report::impact::counted;
use lettre::message::Mailbox;

use super::webhook::Webhook;
use super::{Digest, chat};
use crate::args::Notify;
use crate::exit::CliError;
use crate::output::mail::{Failure, Mail, Mailer, Undelivered, mailbox, parse_mailbox};

/// The default pause between emails. Microsoft 365 accepts 30 a minute from one mailbox.
const MAIL_PAUSE: Duration = Duration::from_secs(2);
/// How many notices one email lists. It counts the others.
const LISTED_MAX: usize = 200;

pub(super) enum Channel {
    Mail { mailer: Box<Mailer>, fallback: Option<Mailbox> },
    Webhook(Box<Webhook>),
}

impl Channel {
    pub fn new(args: &Notify) -> Result<Self, CliError> {
        let Some(url) = &args.webhook else {
            let fallback = args.fallback_to.as_deref().map(|it| parse_mailbox("--fallback-to", it));
            let mailer = Box::new(Mailer::new(&args.smtp)?);
            return Ok(Self::Mail { mailer, fallback: fallback.transpose()? });
        };
        Ok(Self::Webhook(Box::new(Webhook::new(url, args)?)))
    }

    pub fn is_chat(&self) -> bool {
        matches!(self, Self::Webhook(webhook) if webhook.is_chat())
    }

    pub fn default_pause(&self) -> Duration {
        match self {
            Self::Mail { .. } => MAIL_PAUSE,
            Self::Webhook(webhook) if webhook.is_chat() => chat::PAUSE,
            Self::Webhook(_) => Duration::ZERO,
        }
    }

    /// How many notices one message takes.
    pub fn notices_max(&self) -> usize {
        if self.is_chat() { chat::NOTICES_MAX } else { usize::MAX }
    }

    pub async fn send(&self, digest: &Digest) -> Result<(), Undelivered> {
        match self {
            Self::Mail { mailer, fallback } => {
                let to = match (&digest.recipient, fallback) {
                    (Some(person), _) => mailbox(&person.name, &person.email),
                    (None, Some(fallback)) => Ok(fallback.clone()),
                    (None, None) => Err(format!(
                        "nobody with an email address can be told this: {}; give the owners \
                         addresses, or pass --fallback-to",
                        subject(digest)
                    )),
                };
                let to = to.map_err(|message| Failure::Refused.because(message))?;
                mailer.send(compose(to, digest)).await
            }
            Self::Webhook(webhook) => webhook.post(digest).await,
        }
    }
}

fn subject(digest: &Digest) -> String {
    let org = digest.org_code();
    match digest.notices.as_slice() {
        [only] => format!("[{org}] {}", only.summary),
        all => format!("[{org}] {} need your attention", counted(all.len() as u64, "matter")),
    }
}

fn compose(to: Mailbox, digest: &Digest) -> Mail {
    let mut lines = Vec::new();
    for notice in digest.notices.iter().take(LISTED_MAX) {
        lines.push(notice.summary.clone());
        lines.extend(notice.details.iter().map(|detail| format!("  {detail}")));
        lines.push(String::new());
    }
    if let Some(more @ 1..) = digest.notices.len().checked_sub(LISTED_MAX) {
        lines.push(format!("{more} more are not listed. Open the console to see them."));
    }
    Mail { to, subject: subject(digest), lines, attachment: None }
}
