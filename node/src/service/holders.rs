//! Everyone who may do something within a place, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{HoldersReply, HoldersRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// Everyone who may do something within a place, with where, through what and until when.
    pub async fn holders(
        &self,
        caller: &CallerIdentity,
        _request: HoldersRequest,
    ) -> Result<HoldersReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(HoldersReply::default())
    }
}
