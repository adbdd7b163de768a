//! AuthZEN searches, for the credentials that may run `who-can` and `what-can`, and for enforcement
//! points with the search right. Every enforcement point may ask for a list filter.

use bailiwick_pdp::Error;
use bailiwick_pdp::authzen::{SearchReply, SearchRequest};
use bailiwick_policy::credential::Principal;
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
        let access = Access::Search { lists_subjects: request.lists_subjects() };
        self.admit(caller, access, request.size()).await?.query(|cx| page(cx, request)).await
    }
}

async fn page(cx: Context, request: SearchRequest) -> Result<SearchReply, Error> {
    let org = request.org().or(cx.viewer().org()).cloned().ok_or_else(Error::org_required)?;
    cx.caller().ensure_own_org(Some(&org))?;
    let (read, viewer) = cx.read_with_viewer(&request.at()).await?;
    if !request.is_filter() {
        ensure_search_right(&cx)?;
    }
    let pdp = cx.service.pdp.clone();
    let now = pdp.reader().now();
    cx.run_blocking(move || request.run(&read, &viewer, &org, now, pdp.usage())).await
}

/// The right is looked up in the latest view, so that a page token does not outlast it. Call this
/// after the read, which can bring in a change of the right.
fn ensure_search_right(cx: &Context) -> Result<(), Error> {
    let credential = &cx.viewer().credential;
    let Principal::EnforcementPoint { org, .. } = &cx.viewer().principal else { return Ok(()) };
    if cx.latest().state.orgs.get(org).is_some_and(|org| org.attachments.may_search(credential)) {
        return Ok(());
    }
    Err(Error::Forbidden(format!(
        "this enforcement point may not search: ask an owner to run `bailiwick credential edit \
         {credential} --allow-search`"
    )))
}
