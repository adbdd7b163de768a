//! The rights of one subject, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_policy::decision::Subject;
use bailiwick_policy::name::shown;
use bailiwick_policy::report::rights::rights;
use bailiwick_rpc::api::{RightsReply, RightsRequest};
use bailiwick_rpc::identity::CallerIdentity;

use super::Service;
use super::access::{Access, Context};

impl Service {
    /// The rights of one subject, with where, through what and until when.
    pub async fn rights(
        &self,
        caller: &CallerIdentity,
        request: RightsRequest,
    ) -> Result<RightsReply, Error> {
        self.admit(caller, Access::Browse, 0).await?.query(|cx| answer(cx, request)).await
    }
}

/// A subject that the caller may not see, now or at the requested revision, is reported as not
/// found (UM-2).
async fn answer(cx: Context, request: RightsRequest) -> Result<RightsReply, Error> {
    let (read, viewer) = cx.read_with_viewer(&request.at).await?;
    let org = cx.resolve_org(request.org.clone())?;
    let subject = Subject::parse(&request.subject).map_err(Error::BadRequest)?;
    let is_visible_now = cx.viewer().may_check(&cx.latest().state, org.as_str(), subject, None);
    let staleness_ms = read.staleness_ms();
    let task = cx.run_blocking(move || {
        let subject = Subject::parse(&request.subject).map_err(Error::BadRequest)?;
        match rights(&read.view.state, &read.view.index, &viewer, org.as_str(), subject) {
            Some(rights) if is_visible_now => Ok(RightsReply { rights, staleness_ms }),
            _ => Err(Error::NotFound(format!("`{}` not found", shown(&request.subject)))),
        }
    });
    task.await
}
