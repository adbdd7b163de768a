//! The revision that was current at a time.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{RevisionAtReply, RevisionAtRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// The revision that was current at a time.
    pub async fn revision_at(
        &self,
        caller: &CallerIdentity,
        _request: RevisionAtRequest,
    ) -> Result<RevisionAtReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(RevisionAtReply::default())
    }
}
