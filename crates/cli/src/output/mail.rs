//! Sends plain-text email through the operator's SMTP server.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use bailiwick_rpc::tls::read_certificates;
use lettre::message::header::{HeaderName, HeaderValue};
use lettre::message::{Mailbox, MultiPart, SinglePart};
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{
    AsyncSmtpConnection, Certificate, CertificateStore, Tls, TlsParameters,
};
use lettre::transport::smtp::extension::ClientId;
use lettre::transport::smtp::{Error as SmtpError, SUBMISSION_PORT, SUBMISSIONS_PORT};
use lettre::{Address, Message};
use openidconnect::url::{Host, Url};
use tokio::time::timeout;
use ulid::Ulid;

use crate::args::Smtp;
use crate::exit::CliError;
use crate::http::is_loopback;

/// The time limit for sending one message.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit for the reply to `QUIT`, which does not affect the delivery.
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);
/// The length of a subject, in characters.
const SUBJECT_CHARS_MAX: usize = 150;

pub(crate) struct Mailer {
    host: String,
    port: u16,
    tls: Tls,
    helo: ClientId,
    credentials: Option<Credentials>,
    from: Mailbox,
}

/// A message. Users' text may appear in the subject and in any line, and cannot start a new line.
pub(crate) struct Mail {
    pub to: Mailbox,
    pub subject: String,
    pub lines: Vec<String>,
    pub attachment: Option<SinglePart>,
}

/// A message was not delivered.
pub(crate) struct Undelivered {
    pub failure: Failure,
    pub message: String,
}

/// Whether a failure concerns one message or all, and whether it is temporary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    /// The receiver cannot take this message now, and may accept others.
    Deferred,
    /// The receiver refused this message, and may accept others.
    Refused,
    /// The receiver takes no messages now.
    Unavailable { retry_after: Option<Duration> },
    /// The receiver refused the sender, for example because of a wrong password.
    SenderRefused,
}

impl Mailer {
    pub(crate) fn new(args: &Smtp) -> Result<Self, CliError> {
        let missing = |flag: &str, variable: &str| {
            CliError::Usage(format!("sending email requires {flag}, or the variable {variable}"))
        };
        let url = args.smtp.as_deref().ok_or_else(|| missing("--smtp", "BAILIWICK_SMTP_URL"))?;
        let from = args.mail_from.as_deref();
        let from = from.ok_or_else(|| missing("--mail-from", "BAILIWICK_MAIL_FROM"))?;
        let url = parse_url(url)?;
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let host = ascii_domain(host).unwrap_or_else(|| host.to_owned());
        let parameters = tls_parameters(&host, args.smtp_ca.as_deref())?;
        let (tls, port) = match url.scheme() {
            "smtps" => (Tls::Wrapper(parameters), SUBMISSIONS_PORT),
            _ if is_loopback(&url) && args.smtp_ca.is_none() => (Tls::None, SUBMISSION_PORT),
            _ => (Tls::Required(parameters), SUBMISSION_PORT),
        };
        let port = url.port().unwrap_or(port);

        let credentials = match (&args.smtp_user, &args.smtp_password_file) {
            (Some(user), Some(file)) => Some(Credentials::new(user.clone(), read_secret(file)?)),
            (None, None) => None,
            _ => {
                let message = "--smtp-user and --smtp-password-file must be given together";
                return Err(CliError::Usage(message.to_owned()));
            }
        };

        let from = parse_mailbox("--mail-from", from)?;
        let helo = match &args.smtp_helo {
            Some(name) => parse_helo(name)?,
            None => default_helo(&ClientId::default().to_string(), &from.email),
        };
        Ok(Self { host, port, tls, helo, credentials, from })
    }

    pub(crate) async fn send(&self, mail: Mail) -> Result<(), Undelivered> {
        let address = mail.to.email.clone();
        let message = compose(&self.from, mail).map_err(|error| {
            Failure::Refused.because(format!("cannot write to {address}: {error}"))
        })?;

        let mut connection = timeout(TIMEOUT, self.deliver(&message, &address))
            .await
            .map_err(|_| self.failed(Failure::UNAVAILABLE, " does not respond"))??;

        let _delivered_anyway = timeout(QUIT_TIMEOUT, connection.abort()).await;
        Ok(())
    }

    /// Returns the connection as soon as the server has accepted the message.
    async fn deliver(
        &self,
        message: &Message,
        to: &Address,
    ) -> Result<AsyncSmtpConnection, Undelivered> {
        let mut connection = self.connect().await.map_err(|error| self.session_failed(&error))?;
        let sent = connection.send(message.envelope(), &message.formatted()).await;
        sent.map_err(|error| self.message_failed(&error, to))?;
        Ok(connection)
    }

    /// Connects, greets and authenticates. lettre's transport would not say whether a failure came
    /// from these steps or from the message.
    async fn connect(&self) -> Result<AsyncSmtpConnection, SmtpError> {
        let server = (self.host.as_str(), self.port);
        let implicit_tls = match &self.tls {
            Tls::Wrapper(parameters) => Some(parameters.clone()),
            _ => None,
        };
        let mut connection =
            AsyncSmtpConnection::connect_tokio1(server, None, &self.helo, implicit_tls, None)
                .await?;

        if let Tls::Required(parameters) = &self.tls {
            connection.starttls(parameters.clone(), &self.helo).await?;
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await?;
        }
        Ok(connection)
    }

    fn session_failed(&self, error: &SmtpError) -> Undelivered {
        if error.is_permanent() || error.is_client() {
            let advice = "check --smtp, --smtp-helo, --smtp-user and --smtp-password-file";
            let problem = format!(" refused the session: {error}; {advice}");
            return self.failed(Failure::SenderRefused, &problem);
        }
        self.failed(Failure::UNAVAILABLE, &format!(": {error}"))
    }

    fn message_failed(&self, error: &SmtpError, to: &Address) -> Undelivered {
        let failure = match error.status().map(u16::from) {
            // The server is closing the connection, which is also how it limits the rate.
            Some(421) => Failure::UNAVAILABLE,
            // The server requires authentication.
            Some(530) => return self.session_failed(error),
            Some(400..500) => Failure::Deferred,
            Some(_) => Failure::Refused,
            None if error.is_client() => Failure::Refused,
            None => Failure::UNAVAILABLE,
        };
        let verb = if failure == Failure::Refused { "refused" } else { "did not take" };
        self.failed(failure, &format!(" {verb} the message to {to}: {error}"))
    }

    fn failed(&self, failure: Failure, problem: &str) -> Undelivered {
        failure.because(format!("mail server {}:{}{problem}", self.host, self.port))
    }
}

impl Failure {
    pub const UNAVAILABLE: Self = Self::Unavailable { retry_after: None };

    pub fn because(self, message: String) -> Undelivered {
        Undelivered { failure: self, message }
    }
}

/// The mailbox of a user.
pub(crate) fn mailbox(name: &str, email: &str) -> Result<Mailbox, String> {
    let address =
        email.parse().map_err(|error| format!("cannot send email to `{email}`: {error}"))?;
    Ok(Mailbox::new(Some(one_line(name)), address))
}

pub(crate) fn parse_mailbox(flag: &str, text: &str) -> Result<Mailbox, CliError> {
    text.parse().map_err(|_| {
        CliError::Usage(format!(
            "invalid {flag} {text:?}: expected an address, such as `Access <access@example.com>`"
        ))
    })
}

/// Reads a password or a token from the first line of a file.
pub(crate) fn read_secret(file: &Path) -> Result<String, CliError> {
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

/// Parses a host name or an address literal (RFC 5321, section 4.1.3).
fn parse_helo(text: &str) -> Result<ClientId, CliError> {
    let literal = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    match literal.strip_prefix("IPv6:").unwrap_or(literal).parse() {
        Ok(IpAddr::V4(address)) => Ok(ClientId::Ipv4(address)),
        Ok(IpAddr::V6(address)) => Ok(ClientId::Ipv6(address)),
        Err(_) => host_name(text).map(ClientId::Domain).ok_or_else(|| {
            CliError::Usage(format!(
                "invalid --smtp-helo {text:?}: expected a host name, such as `notify.example.com`, \
                 or an IP address"
            ))
        }),
    }
}

/// The machine's name if it is fully qualified, as many servers require, or the sender's domain.
fn default_helo(machine: &str, sender: &Address) -> ClientId {
    let is_qualified = |name: &String| name.contains('.') && !name.starts_with("localhost.");
    let machine = host_name(machine).filter(is_qualified);
    machine.or_else(|| host_name(sender.domain())).map(ClientId::Domain).unwrap_or_default()
}

/// The ASCII form of a valid host name (RFC 1123, section 2.1).
fn host_name(text: &str) -> Option<String> {
    let name = ascii_domain(text)?;
    (name.len() <= 253 && name.split('.').all(is_label)).then_some(name)
}

fn is_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        && label.trim_matches('-') == label
}

fn ascii_domain(text: &str) -> Option<String> {
    match Host::parse(text) {
        Ok(Host::Domain(domain)) => Some(domain),
        Ok(Host::Ipv4(_) | Host::Ipv6(_)) | Err(_) => None,
    }
}

/// Converts an international domain, so that the server need not support SMTPUTF8.
fn with_ascii_domain(Mailbox { name, email }: Mailbox) -> Mailbox {
    if email.domain().is_ascii() {
        return Mailbox::new(name, email);
    }
    let converted = ascii_domain(email.domain()).and_then(|it| Address::new(email.user(), it).ok());
    Mailbox::new(name, converted.unwrap_or(email))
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
    let from = with_ascii_domain(from.clone());
    // Stops automatic replies, such as out-of-office messages (RFC 3834).
    let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
    let builder = Message::builder()
        .from(from.clone())
        .to(with_ascii_domain(mail.to))
        .subject(one_line(&mail.subject).chars().take(SUBJECT_CHARS_MAX).collect::<String>())
        .message_id(Some(format!("<{}@{}>", Ulid::generate(), from.email.domain())))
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
pub(crate) fn one_line(text: &str) -> String {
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
    fn international_domains_are_sent_in_ascii() {
        let to = mailbox("Zoë", "Zoe@Bücher.example").unwrap();
        let mail = Mail { to, subject: String::new(), lines: Vec::new(), attachment: None };
        let from = parse_mailbox("--mail-from", "Access <a@bücher.example>").unwrap();

        let message = compose(&from, mail).unwrap();

        assert_eq!(message.envelope().to(), ["Zoe@xn--bcher-kva.example".parse().unwrap()]);
        let raw = String::from_utf8(message.formatted()).unwrap();
        assert!(raw.is_ascii() && raw.matches("@xn--bcher-kva.example>").count() == 3, "{raw}");
    }

    #[test]
    fn the_greeting_is_a_host_name_or_an_address_literal() {
        for (text, greeting) in [
            ("notify.example.com", "notify.example.com"),
            ("bücher.example", "xn--bcher-kva.example"),
            ("192.0.2.1", "[192.0.2.1]"),
            ("[192.0.2.1]", "[192.0.2.1]"),
            ("[IPv6:2001:db8::1]", "[IPv6:2001:db8::1]"),
        ] {
            assert_eq!(parse_helo(text).unwrap().to_string(), greeting);
        }
        for text in ["", "a b", "a\r\nRSET", "a..b", "-a", "a_b", "[a]", "a:25", &"a".repeat(64)] {
            assert!(matches!(parse_helo(text), Err(CliError::Usage(_))), "{text:?}");
        }
    }

    #[test]
    fn the_senders_domain_replaces_an_unusable_machine_name() {
        let sender = "access@example.com".parse().unwrap();
        assert_eq!(default_helo("till-7.example", &sender).to_string(), "till-7.example");
        for machine in ["till-7", "localhost", "localhost.localdomain", "(none)", "[127.0.0.1]"] {
            assert_eq!(default_helo(machine, &sender).to_string(), "example.com");
        }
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
