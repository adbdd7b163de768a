//! Names of earlier releases. They stay so that programs written against those still compile.

use std::time::Duration;

use bailiwick_rpc::api::SubmitRequest;

use crate::{Client, ClientError, TimeLimits, WriteOutcome};

/// The former name of [`TimeLimits`].
#[deprecated(note = "renamed to `TimeLimits`")]
pub type Patience = TimeLimits;

impl Client {
    /// The former name of [`Client::limits`].
    #[deprecated(note = "renamed to `limits`")]
    pub fn patience(&self) -> TimeLimits {
        self.limits()
    }

    /// The former name of [`Client::submit_request`].
    #[deprecated(note = "renamed to `submit_request`")]
    pub async fn carry(
        &self,
        request: SubmitRequest,
        time: Duration,
    ) -> Result<WriteOutcome, ClientError> {
        self.submit_request(request, time).await
    }
}
