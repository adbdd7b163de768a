//! What the caller may change and assign.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{AbilitiesReply, AbilitiesRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// What the caller may change and assign.
    pub async fn abilities(
        &self,
        caller: &CallerIdentity,
        _request: AbilitiesRequest,
    ) -> Result<AbilitiesReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(AbilitiesReply::default())
    }
}
