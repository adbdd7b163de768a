//! Single sign-on: `login --sso` and `logout`.
//!
//! `provider` obtains an ID token from the identity provider, and a node exchanges it for a
//! short-lived credential whose secret is generated here. `session` stores the result beside the
//! profile, and `refresh` extends the credential with further ID tokens.

mod browser;
mod login;
mod logout;
mod provider;
mod refresh;
mod session;

use bailiwick_client::{Client, ClientConfig, Credential};

pub(crate) use login::login;
pub(crate) use logout::logout;
pub(crate) use refresh::{Refresher, prepare};
pub(crate) use session::Store;

use crate::api::CallError;
use crate::connection::remote::call_error;
use crate::exit::CliError;

/// The failures of single sign-on that have an error code of their own.
#[derive(Clone, Copy)]
enum Failure {
    SignedOut,
    Provider,
}

impl Failure {
    fn code(self) -> &'static str {
        match self {
            Self::SignedOut => "signed_out",
            Self::Provider => "identity_provider",
        }
    }

    fn error(self, message: String) -> CliError {
        CallError::new(self.code(), message).into()
    }
}

/// Creates a client for the sign-in service, which takes no credential.
fn connect_anonymously(config: &ClientConfig) -> Result<Client, CliError> {
    let config = ClientConfig { credential: Credential::None, probe_every: None, ..config.clone() };
    Ok(Client::connect(config).map_err(call_error)?)
}

/// The text of an error without its code, for use inside another message.
fn cause(error: &CliError) -> String {
    match error {
        CliError::Call(CallError::Api(error)) => error.message.clone(),
        other => other.to_string(),
    }
}
