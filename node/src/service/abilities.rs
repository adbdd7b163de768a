//! What the caller may change and assign.

use bailiwick_pdp::Error;
use bailiwick_policy::report::abilities::abilities;
use bailiwick_rpc::api::{AbilitiesReply, AbilitiesRequest, At};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::{Access, Context};

impl Service {
    /// What the caller may change and assign.
    pub async fn abilities(
        &self,
        caller: &CallerIdentity,
        _request: AbilitiesRequest,
    ) -> Result<AbilitiesReply, Error> {
        self.admit(caller, Access::Browse, 0).await?.query(answer).await
    }
}

async fn answer(cx: Context) -> Result<AbilitiesReply, Error> {
    let (read, viewer) = cx.read_with_viewer(&At::Local).await?;
    cx.run_blocking(move || Ok(AbilitiesReply { abilities: abilities(&read.view.state, &viewer) }))
        .await
}
