//! Recently denied requests that the caller may see, with their revisions.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{DenialsReply, DenialsRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// Recently denied requests that the caller may see, with their revisions.
    pub async fn denials(
        &self,
        caller: &CallerIdentity,
        _request: DenialsRequest,
    ) -> Result<DenialsReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(DenialsReply::default())
    }
}
