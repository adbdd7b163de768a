//! AuthZEN searches, for the credentials that may run `who-can` and `what-can`.

use bailiwick_pdp::Error;
use bailiwick_pdp::authzen::{SearchReply, SearchRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::{Access, Context};

impl Service {
    /// A page of the subjects, resources or actions whose evaluation is a permit.
    pub async fn search(
        &self,
        caller: &CallerIdentity,
        request: SearchRequest,
    ) -> Result<SearchReply, Error> {
        let access = if request.lists_subjects() { Access::Browse } else { Access::Subject };
        self.admit(caller, access, request.size()).await?.query(|cx| page(cx, request)).await
    }
}

async fn page(cx: Context, request: SearchRequest) -> Result<SearchReply, Error> {
    let org = request.org().or(cx.viewer().org()).cloned().ok_or_else(Error::org_required)?;
    cx.ensure_own_org(Some(&org))?;
    let (read, viewer) = cx.read_with_viewer(&request.at()).await?;
    cx.run_blocking(move || request.run(&read, &viewer, &org)).await
}
