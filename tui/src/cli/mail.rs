//! Sends plain-text email through the operator's SMTP server.

use std::path::Path;
use std::time::Duration;

use bailiwick_rpc::tls::read_certificates;
use lettre::message::header::{HeaderName, HeaderValue};
use lettre::message::{Mailbox, MultiPart, SinglePart};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters};
use lettre::transport::smtp::{SUBMISSION_PORT, SUBMISSIONS_PORT};
use lettre::{AsyncSmtpTransport, AsyncTransport, Message, Tokio1Executor};
use reqwest::Url;
use ulid::Ulid;

use super::args::Smtp;
use super::exit::CliError;
use super::http::is_loopback;

/// The time limit for sending one message.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The length of a subject, in characters.
const SUBJECT_CHARS_MAX: usize = 150;

pub(crate) struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Mailbox,
    server: String,
}

/// A message. Users' text may appear in the subject and in any line, and cannot start a new line.
pub(super) struct Mail {
    pub to: Mailbox,
    pub subject: String,
    pub lines: Vec<String>,
    pub attachment: Option<SinglePart>,
}

/// Why a message was not delivered.
pub(super) enum Undelivered {
    /// The receiver refused this message, and may accept others.
    Refused(String),
    Unreachable(String),
}

impl Mailer {
    pub(super) fn new(args: &Smtp) -> Result<Self, CliError> {
        let missing = |flag: &str, variable: &str| {
            CliError::Usage(format!("sending email requires {flag}, or the variable {variable}"))
        };
        let url = args.smtp.as_deref().ok_or_else(|| missing("--smtp", "BAILIWICK_SMTP_URL"))?;
        let from = args.mail_from.as_deref();
        let from = from.ok_or_else(|| missing("--mail-from", "BAILIWICK_MAIL_FROM"))?;
        let url = parse_url(url)?;
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let parameters = tls_parameters(host, args.smtp_ca.as_deref())?;
        let (tls, port) = match url.scheme() {
            "smtps" => (Tls::Wrapper(parameters), SUBMISSIONS_PORT),
            _ if is_loopback(&url) && args.smtp_ca.is_none() => (Tls::None, SUBMISSION_PORT),
            _ => (Tls::Required(parameters), SUBMISSION_PORT),
        };
        let port = url.port().unwrap_or(port);
        let mut builder =
            AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(host).port(port).tls(tls);
        match (&args.smtp_user, &args.smtp_password_file) {
            (Some(user), Some(file)) => {
                builder = builder.credentials(Credentials::new(user.clone(), read_secret(file)?));
            }
            (None, None) => {}
            _ => {
                let message = "--smtp-user and --smtp-password-file must be given together";
                return Err(CliError::Usage(message.to_owned()));
            }
        }
        let from = parse_mailbox("--mail-from", from)?;
        Ok(Self { transport: builder.build(), from, server: format!("{host}:{port}") })
    }

    pub(super) async fn send(&self, mail: Mail) -> Result<(), Undelivered> {
        let (server, address) = (&self.server, mail.to.email.clone());
        let message = compose(&self.from, mail)
            .map_err(|error| Undelivered::Refused(format!("cannot write to {address}: {error}")))?;
        match tokio::time::timeout(TIMEOUT, self.transport.send(message)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) if error.status().is_some() || error.is_client() => {
                Err(Undelivered::Refused(format!(
                    "mail server {server} refused the message to {address}: {error}"
                )))
            }
            Ok(Err(error)) => {
                Err(Undelivered::Unreachable(format!("mail server {server}: {error}")))
            }
            Err(_) => {
                Err(Undelivered::Unreachable(format!("mail server {server} does not respond")))
            }
        }
    }
}

impl Undelivered {
    pub fn message(&self) -> &str {
        let (Self::Refused(message) | Self::Unreachable(message)) = self;
        message
    }
}

/// The mailbox of a user.
pub(super) fn mailbox(name: &str, email: &str) -> Result<Mailbox, String> {
    let address =
        email.parse().map_err(|error| format!("cannot send email to `{email}`: {error}"))?;
    Ok(Mailbox::new(Some(one_line(name)), address))
}

pub(super) fn parse_mailbox(flag: &str, text: &str) -> Result<Mailbox, CliError> {
    text.parse().map_err(|_| {
        CliError::Usage(format!(
            "invalid {flag} {text:?}: expected an address, such as `Access <access@example.com>`"
        ))
    })
}

/// Reads a password or a token from the first line of a file.
pub(super) fn read_secret(file: &Path) -> Result<String, CliError> {
    let failed = |why: String| CliError::Local(format!("{}: {why}", file.display()));
    let text = bailiwick_text::read(file).map_err(|error| failed(error.to_string()))?;
    let line = text.lines().next().filter(|line| !line.is_empty());
    line.map(str::to_owned).ok_or_else(|| failed("the first line is empty".to_owned()))
}

/// The URL is not repeated in the error, because it may contain a password.
fn parse_url(text: &str) -> Result<Url, CliError> {
    let invalid = |advice: &str| CliError::Usage(format!("invalid --smtp: {advice}"));
    let url = Url::parse(text).ok().filter(|url| {
        matches!(url.scheme(), "smtp" | "smtps")
            && url.host_str().is_some()
            && matches!((url.path(), url.query()), ("" | "/", None))
    });
    let url = url.ok_or_else(|| invalid("expected smtp://HOST[:PORT] or smtps://HOST[:PORT]"))?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err(invalid("give the account with --smtp-user and --smtp-password-file"));
    }
    Ok(url)
}

fn tls_parameters(host: &str, ca: Option<&Path>) -> Result<TlsParameters, CliError> {
    let failed = |error: &dyn std::error::Error| CliError::Local(format!("--smtp-ca: {error}"));
    let mut builder = TlsParameters::builder(host.to_owned());
    if let Some(file) = ca {
        builder = builder.certificate_store(CertificateStore::None);
        for der in read_certificates(file).map_err(|error| failed(&error))? {
            let certificate =
                Certificate::from_der(der.to_vec()).map_err(|error| failed(&error))?;
            builder = builder.add_root_certificate(certificate);
        }
    }
    builder.build().map_err(|error| failed(&error))
}

fn compose(from: &Mailbox, mail: Mail) -> Result<Message, lettre::error::Error> {
    // Stops automatic replies, such as out-of-office messages (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let builder = Message::builder()
        .from(from.clone())
        .to(mail.to)
        .subject(one_line(&mail.subject).chars().take(SUBJECT_CHARS_MAX).collect::<String>())
        .message_id(Some(format!("<{}@{}>", Ulid::new(), from.email.domain())))
        .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()));
    let body: String = mail.lines.iter().map(|line| one_line(line) + "\n").collect();
    match mail.attachment {
        Some(file) => builder
            .multipart(MultiPart::mixed().singlepart(SinglePart::plain(body)).singlepart(file)),
        None => builder.singlepart(SinglePart::plain(body)),
    }
}

/// Replaces line breaks and other control characters, and breaks up `=?`, which a mail reader would
/// decode as the start of an encoded word.
fn one_line(text: &str) -> String {
    let is_control = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
    text.replace(is_control, " ").replace("=?", "= ?")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_breaks_in_names_and_reasons_add_no_headers_or_lines() {
        let text = "Eve\r\nBcc: x@example.com\u{2028}=?utf-8?q?=0A?=";
        let mail = Mail {
            to: mailbox(text, "eve@example.com").unwrap(),
            subject: text.to_owned(),
            lines: vec![text.to_owned()],
            attachment: None,
        };
        let message = compose(&"a@example.com".parse().unwrap(), mail).unwrap();
        assert_eq!(message.envelope().to(), ["eve@example.com".parse().unwrap()]);
        let raw = String::from_utf8(message.formatted()).unwrap();
        assert!(!raw.contains("\nBcc") && !raw.contains("=?utf-8?q"), "{raw}");
        assert!(mailbox("Eve", "eve@example.com>\r\nRCPT TO:<x@example.com").is_err());
    }

    #[test]
    fn a_wrong_server_url_is_refused_without_repeating_it() {
        for url in
            ["mail:25", "http://mail", "smtp://", "smtp://mail?tls=no", "smtp://u:hunter2@mail"]
        {
            let Err(CliError::Usage(message)) = parse_url(url) else { panic!("{url}") };
            assert!(!message.contains("hunter2"));
        }
        assert!(parse_url("smtps://[::1]:2465").is_ok());
    }
}
