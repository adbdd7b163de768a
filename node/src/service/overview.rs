//! An organisation's key figures.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{OverviewReply, OverviewRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// An organisation's key figures.
    pub async fn overview(
        &self,
        caller: &CallerIdentity,
        _request: OverviewRequest,
    ) -> Result<OverviewReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(OverviewReply::default())
    }
}
