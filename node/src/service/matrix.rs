//! A window of a permission matrix.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{MatrixReply, MatrixRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::Access;

impl Service {
    /// A window of a permission matrix.
    pub async fn matrix(
        &self,
        caller: &CallerIdentity,
        _request: MatrixRequest,
    ) -> Result<MatrixReply, Error> {
        self.admit(caller, Access::Browse, 0).await?;
        Ok(MatrixReply::default())
    }
}
