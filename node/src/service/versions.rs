//! The names and builds of the members, and upgrades of the cluster version.

use bailiwick_pdp::Error;
use bailiwick_policy::name::check_text;
use bailiwick_rpc::api::{MemberDetails, MemberRef, UpgradeReply, UpgradeRequest, VersionReport};
use bailiwick_rpc::identity::CallerIdentity;

use super::access::{Access, Context};
use super::{Service, status};

impl Service {
    /// The build and the cluster version of every member.
    pub async fn version_report(&self, caller: &CallerIdentity) -> Result<VersionReport, Error> {
        self.admit(caller, Access::Status { hashes: false }, 0).await?.remote(report).await
    }

    /// Looks up a member by its name or ID, to prepare a membership change.
    pub async fn member(
        &self,
        caller: &CallerIdentity,
        member: MemberRef,
    ) -> Result<MemberDetails, Error> {
        let _cx = self.admit(caller, Access::Operator("change the cluster membership"), 0).await?;
        Ok(self.0.cluster.member(&member).await?)
    }

    /// Raises the cluster version. The upgrade continues if the caller disconnects.
    pub async fn upgrade(
        &self,
        caller: &CallerIdentity,
        request: UpgradeRequest,
    ) -> Result<UpgradeReply, Error> {
        let cx = self.admit(caller, Access::Operator("upgrade the cluster"), 0).await?;
        check_text(request.reason.as_deref().unwrap_or_default())
            .map_err(|error| Error::BadRequest(format!("invalid reason: {error}")))?;
        Ok(self.0.cluster.upgrade(&cx.viewer().credential, request).await?)
    }
}

async fn report(cx: Context) -> Result<VersionReport, Error> {
    let collect = cx.service.cluster.version_report();
    if status::is_operator(&cx) {
        return Ok(collect.await);
    }
    Ok(cx.service.version_cache.get_or(collect).await)
}
