//! Typed authorization checks for applications.
//!
//! Build one [`Authorizer`], send it a [`Request`], and act on the [`Decision`]. The
//! [crate documentation](crate) has an example. Nothing in this module exposes a type of another
//! Bailiwick crate, and every type can be extended without breaking its users.

#![deny(missing_docs, clippy::exhaustive_enums, clippy::exhaustive_structs)]

mod builder;
mod decision;
mod error;
mod property;
mod request;

use bailiwick_rpc::api::{CHECKS_MAX, CheckManyRequest, CheckRequest};
use tokio::runtime::Handle;

pub use builder::AuthorizerBuilder;
pub use decision::{Decision, Obligation, Verdict};
pub use error::{Error, ErrorKind};
pub use property::PropertyValue;
pub use request::{Consistency, EntityAction, ModuleAction, Place, Request, Subject};

use crate::Client;

/// Sends checks to a cluster, and fails over between its nodes.
///
/// Create one for the whole process. Clones are cheap and share their connections.
#[derive(Clone, Debug)]
pub struct Authorizer {
    client: Client,
    org: Option<String>,
}

impl Authorizer {
    /// Returns a builder, which needs the nodes, the CA, and a token or a certificate.
    pub fn builder() -> AuthorizerBuilder {
        AuthorizerBuilder::new()
    }

    /// Decides one request.
    ///
    /// `Ok` does not mean that the request is permitted: see [`Decision::is_permitted`].
    ///
    /// # Errors
    ///
    /// Fails if the request is invalid, the credential is refused, or no node responds in time.
    /// Refuse the action on any error.
    pub async fn check(
        &self,
        request: &Request,
        consistency: Consistency,
    ) -> Result<Decision, Error> {
        require_runtime()?;
        let ((subject, action, resource), context) = request.encode()?;
        let request = CheckRequest {
            org: self.org.clone(),
            subject,
            action,
            resource,
            context,
            at: consistency.encode(),
            ..CheckRequest::default()
        };
        let reply = self.client.check(request).await.map_err(Error::from_client)?;
        let is_stale = self.client.is_stale(reply.staleness_ms);
        Ok(Decision::decode(reply, is_stale))
    }

    /// Decides up to 10,000 requests at one revision. Returns one decision for each request, in the
    /// same order.
    ///
    /// # Errors
    ///
    /// Fails as [`check`](Self::check) does. One invalid request fails the whole batch, and the
    /// message gives its index.
    pub async fn check_batch(
        &self,
        requests: &[Request],
        consistency: Consistency,
    ) -> Result<Vec<Decision>, Error> {
        require_runtime()?;
        let count = requests.len();
        if count > CHECKS_MAX {
            let message = format!(
                "too many checks in one batch ({count}, the limit is {CHECKS_MAX}): split the batch"
            );
            return Err(Error::new(ErrorKind::InvalidRequest, message));
        }
        let mut batch = CheckManyRequest {
            org: self.org.clone(),
            at: consistency.encode(),
            ..CheckManyRequest::default()
        };
        for (index, request) in requests.iter().enumerate() {
            let (check, context) = request
                .encode()
                .map_err(|error| Error::new(error.kind(), format!("check {index}: {error}")))?;
            batch.checks.push(check);
            batch.contexts.push(context);
        }
        let reply = self.client.check_many(batch).await.map_err(Error::from_client)?;
        let is_stale = self.client.is_stale(reply.staleness_ms);
        Decision::decode_batch(reply, count, is_stale)
    }
}

/// Tokio's timers panic if another executor polls them.
fn require_runtime() -> Result<(), Error> {
    let message = "no Tokio runtime is running: await the check inside one";
    Handle::try_current().map(drop).map_err(|_| Error::new(ErrorKind::Config, message))
}
