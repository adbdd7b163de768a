//! The email that invites a user.

use std::time::Duration;

use bailiwick_policy::ids::{ObjectId, Tick, UserId};
use bailiwick_policy::moment::moment;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::tls::read_certificates;
use bailiwick_rpc::token::Token;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lettre::message::header::ContentType;
use lettre::message::{Attachment, Mailbox};

use crate::api::Api;
use crate::args::Smtp;
use crate::context::Context;
use crate::exit::CliError;
use crate::input::build::ms;
use crate::output::mail::{Mail, Mailer, mailbox};

/// The length of a line in a PEM file (RFC 7468).
const PEM_LINE_BYTES: usize = 48;

/// A message that lacks only the code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Invitation {
    smtp: Smtp,
    to: Mailbox,
    subject: String,
    lines: Vec<String>,
    ca_pem: String,
}

impl Invitation {
    /// Checks the settings and the address, so that a mistake in them revokes no earlier
    /// invitation.
    pub(crate) async fn prepare(
        context: &Context<'_>,
        smtp: &Smtp,
        id: UserId,
        lifetime: Duration,
    ) -> Result<Self, CliError> {
        Mailer::new(smtp)?;
        let org = context.org().await?;
        let found =
            context.get_at(ObjectId::User(org.clone(), id.clone()), context.at_for_change());
        let Item::User { user } = found.await?.0 else {
            return Err(CliError::Local(format!("`{id}` is not a user")));
        };
        let email = user.more().email.as_deref().ok_or_else(|| {
            CliError::Local(format!(
                "user `{id}` has no email address: set one with `user edit {id} --email ADDRESS`"
            ))
        })?;
        let until = moment(Tick(context.now().await?.0.saturating_add(ms(lifetime))));
        let nodes = context.api.nodes().join(",");
        let login =
            shell_words::join(["bailiwick", "--nodes", &nodes, "--ca", "ca.pem", "login", "-"]);
        let mut lines = vec![
            format!("Hello {},", user.name),
            String::new(),
            format!("You are invited to sign in to Bailiwick as user {id} of organisation {org}."),
            "Save the attached ca.pem, run this command, and enter the code below:".to_owned(),
            String::new(),
            format!("    {login}"),
            String::new(),
            format!("The code works once, until {until}. Do not pass it on."),
        ];
        if context.proposing.is_some() {
            lines.push(
                "It works only after a second administrator has approved the invitation."
                    .to_owned(),
            );
        }
        Ok(Self {
            smtp: smtp.clone(),
            to: mailbox(user.name.as_str(), email).map_err(CliError::Local)?,
            subject: format!("Your invitation to Bailiwick ({org})"),
            lines,
            ca_pem: ca_pem(context.api)?,
        })
    }

    pub fn address(&self) -> String {
        self.to.email.to_string()
    }

    /// Returns the address to which the code went, or the error's message.
    pub async fn send(self, code: &Token) -> Result<String, String> {
        let address = self.address();
        let Self { smtp, to, subject, mut lines, ca_pem } = self;
        lines.extend([String::new(), format!("    {}", code.reveal())]);
        let ca = Attachment::new("ca.pem".to_owned()).body(ca_pem, ContentType::TEXT_PLAIN);

        let mailer = Mailer::new(&smtp).map_err(|error| error.to_string())?;
        let mail = Mail { to, subject, lines, attachment: Some(ca) };
        mailer.send(mail).await.map_err(|error| error.message)?;
        Ok(address)
    }
}

/// Encodes only the certificates, because the same file may hold a private key.
fn ca_pem(api: &dyn Api) -> Result<String, CliError> {
    let certificates =
        read_certificates(&api.ca()).map_err(|error| CliError::Local(error.to_string()))?;
    let encode = |der: &[u8]| {
        let lines: String =
            der.chunks(PEM_LINE_BYTES).map(|it| STANDARD.encode(it) + "\n").collect();
        format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n")
    };
    Ok(certificates.iter().map(|der| encode(der)).collect())
}
