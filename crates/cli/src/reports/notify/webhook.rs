//! Posts a digest to a webhook. Its URL is often its only secret, so no message repeats it.

use std::num::IntErrorKind;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use reqwest::header::{CONTENT_TYPE, DATE, HeaderMap, RETRY_AFTER};
use reqwest::{RequestBuilder, Url};

use super::signature::Signer;
use super::{Digest, chat};
use crate::args::{Notify, WebhookFormat};
use crate::exit::CliError;
use crate::http::{Http, is_loopback, with_causes};
use crate::output::mail::{Failure, Undelivered, read_secret};

pub(super) struct Webhook {
    http: Http,
    url: Url,
    format: WebhookFormat,
    token: Option<String>,
    signer: Option<Signer>,
}

impl Webhook {
    pub fn new(url: &str, args: &Notify) -> Result<Self, CliError> {
        let url = Url::parse(url).ok().filter(is_confidential).ok_or_else(|| {
            let message = "invalid --webhook: expected an https:// URL, or http:// on this machine";
            CliError::Usage(message.to_owned())
        })?;

        let ca = args.webhook_ca.as_deref();
        let http = if is_loopback(&url) { Http::loopback(ca) } else { Http::new(ca) };
        Ok(Self {
            http: http.map_err(|error| CliError::Local(format!("--webhook-ca: {error}")))?,
            url,
            format: args.webhook_format,
            token: args.webhook_token_file.as_deref().map(read_secret).transpose()?,
            signer: args.webhook_secret_file.as_deref().map(Signer::read).transpose()?,
        })
    }

    pub fn is_chat(&self) -> bool {
        self.format != WebhookFormat::Json
    }

    pub async fn post(&self, digest: &Digest) -> Result<(), Undelivered> {
        let body = match self.format {
            WebhookFormat::Json => serde_json::to_string(digest),
            WebhookFormat::Slack => serde_json::to_string(&chat::slack(digest)),
            WebhookFormat::Teams => serde_json::to_string(&chat::teams(digest)),
        };
        let body = body.map_err(|error| Failure::Refused.because(error.to_string()))?;

        let response = self.request(body).send().await.map_err(|error| {
            // One message can cause a timeout or a crash, and must not hold up the others.
            let failure = if error.is_connect() { Failure::UNAVAILABLE } else { Failure::Deferred };
            failure.because(format!("webhook: {}", with_causes(&error.without_url())))
        })?;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }

        let retry_after = retry_after(response.headers(), SystemTime::now());
        Err(classify(status.as_u16(), retry_after, self.is_chat()).because(format!(
            "the webhook answered {status} to the message for {} in {}",
            digest.user_id(),
            digest.org_code()
        )))
    }

    fn request(&self, body: String) -> RequestBuilder {
        let mut request = self.http.post(self.url.clone()).header(CONTENT_TYPE, "application/json");
        if let Some(token) = &self.token {
            request = request.bearer_auth(token);
        }
        if let Some(signer) = &self.signer {
            let now = UNIX_EPOCH.elapsed().unwrap_or_default();
            for (name, value) in signer.headers(&body, now.as_secs()) {
                request = request.header(name, value);
            }
        }
        request.body(body)
    }
}

fn is_confidential(url: &Url) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && is_loopback(url))
}

fn classify(status: u16, retry_after: Option<Duration>, is_chat: bool) -> Failure {
    match status {
        401 => Failure::SenderRefused,
        // A chat service knows no recipients, so these mean that the URL or the channel is gone.
        403 | 404 | 410 if is_chat => Failure::SenderRefused,
        429 | 503 => Failure::Unavailable { retry_after },
        _ if retry_after.is_some() => Failure::Unavailable { retry_after },
        408 | 425 | 500.. => Failure::Deferred,
        _ => Failure::Refused,
    }
}

/// Reads `Retry-After`, which is a number of seconds or a date (RFC 9110, section 10.2.3).
fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    match headers.get(RETRY_AFTER)?.to_str().ok()?.parse::<u64>() {
        Ok(seconds) => return Some(Duration::from_secs(seconds)),
        Err(error) if *error.kind() == IntErrorKind::PosOverflow => return Some(Duration::MAX),
        Err(_) => {}
    }

    // The date is on the receiver's clock, which may differ from ours.
    let date = |name| httpdate::parse_http_date(headers.get(name)?.to_str().ok()?).ok();
    Some(date(RETRY_AFTER)?.duration_since(date(DATE).unwrap_or(now)).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_a_number_or_a_date() {
        let now = httpdate::parse_http_date("Fri, 01 Jan 2027 12:00:00 GMT").unwrap();
        for (value, date, seconds) in [
            ("120", None, Some(120)),
            ("99999999999999999999999", None, Some(u64::MAX)),
            ("Fri, 01 Jan 2027 12:01:30 GMT", None, Some(90)),
            ("Fri, 01 Jan 2027 11:00:00 GMT", None, Some(0)),
            ("Fri, 01 Jan 2027 11:00:00 GMT", Some("Fri, 01 Jan 2027 10:59:00 GMT"), Some(60)),
            ("-5", None, None),
            ("soon", None, None),
        ] {
            let mut headers = HeaderMap::from_iter([(RETRY_AFTER, value.parse().unwrap())]);
            headers.extend(date.map(|date: &str| (DATE, date.parse().unwrap())));
            assert_eq!(retry_after(&headers, now).map(|it| it.as_secs()), seconds, "{value}");
        }
    }

    #[test]
    fn a_status_concerns_one_message_or_all() {
        for (status, own_program, chat) in [
            (302, Failure::Refused, Failure::Refused),
            (400, Failure::Refused, Failure::Refused),
            (401, Failure::SenderRefused, Failure::SenderRefused),
            (404, Failure::Refused, Failure::SenderRefused),
            (408, Failure::Deferred, Failure::Deferred),
            (429, Failure::UNAVAILABLE, Failure::UNAVAILABLE),
            (500, Failure::Deferred, Failure::Deferred),
            (503, Failure::UNAVAILABLE, Failure::UNAVAILABLE),
            (504, Failure::Deferred, Failure::Deferred),
        ] {
            assert_eq!(classify(status, None, false), own_program, "{status}");
            assert_eq!(classify(status, None, true), chat, "{status}");
        }
        let retry_after = Some(Duration::from_secs(5));
        assert_eq!(classify(500, retry_after, false), Failure::Unavailable { retry_after });
    }
}
