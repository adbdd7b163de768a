//! The rights of one subject, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{RightsReply, RightsRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// The rights of one subject, with where, through what and until when.
    pub async fn rights(
        &self,
        caller: &CallerIdentity,
        _request: RightsRequest,
    ) -> Result<RightsReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(RightsReply::default())
    }
}
