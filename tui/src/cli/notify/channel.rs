//! Delivers a digest by email or to a webhook.

use bailiwick_policy::report::impact::counted;
use lettre::message::Mailbox;
use reqwest::Url;
use reqwest::header::CONTENT_TYPE;

use super::Digest;
use crate::cli::args::Notify;
use crate::cli::exit::CliError;
use crate::cli::http::{Http, is_loopback, with_causes};
use crate::cli::mail::{Mail, Mailer, Undelivered, mailbox, parse_mailbox, read_secret};

/// How many notices one email lists. It counts the others.
const LISTED_MAX: usize = 200;

pub(super) enum Channel {
    Mail { mailer: Box<Mailer>, fallback: Option<Mailbox> },
    Webhook { http: Http, url: Url, token: Option<String> },
}

impl Channel {
    pub fn new(args: &Notify) -> Result<Self, CliError> {
        let Some(url) = &args.webhook else {
            let fallback = args.fallback_to.as_deref().map(|it| parse_mailbox("--fallback-to", it));
            let mailer = Box::new(Mailer::new(&args.smtp)?);
            return Ok(Self::Mail { mailer, fallback: fallback.transpose()? });
        };
        // The URL of a webhook is often its only secret, so no message repeats it.
        let is_safe =
            |url: &Url| url.scheme() == "https" || (url.scheme() == "http" && is_loopback(url));
        let url = Url::parse(url).ok().filter(is_safe).ok_or_else(|| {
            let message = "invalid --webhook: expected an https:// URL, or http:// on this machine";
            CliError::Usage(message.to_owned())
        })?;
        let ca = args.webhook_ca.as_deref();
        let http = if is_loopback(&url) { Http::loopback(ca) } else { Http::new(ca) };
        let http = http.map_err(|error| CliError::Local(format!("--webhook-ca: {error}")))?;
        let token = args.webhook_token_file.as_deref().map(read_secret).transpose()?;
        Ok(Self::Webhook { http, url, token })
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
                mailer.send(compose(to.map_err(Undelivered::Refused)?, digest)).await
            }
            Self::Webhook { http, url, token } => post(http, url, token.as_deref(), digest).await,
        }
    }
}

fn subject(digest: &Digest) -> String {
    let org = digest.org.as_ref().map_or("platform", |org| org.as_str());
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

async fn post(
    http: &Http,
    url: &Url,
    token: Option<&str>,
    digest: &Digest,
) -> Result<(), Undelivered> {
    let body =
        serde_json::to_vec(digest).map_err(|error| Undelivered::Refused(error.to_string()))?;
    let mut request = http.post(url.clone()).header(CONTENT_TYPE, "application/json").body(body);
    if let Some(token) = token {
        request = request.bearer_auth(token);
    }
    let response = request.send().await.map_err(|error| {
        Undelivered::Unreachable(format!("webhook: {}", with_causes(&error.without_url())))
    })?;
    let message = format!("the webhook answered {}", response.status());
    match response.status().as_u16() {
        200..300 => Ok(()),
        429 | 500.. => Err(Undelivered::Unreachable(message)),
        _ => Err(Undelivered::Refused(message)),
    }
}
