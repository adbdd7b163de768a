//! The rights of one subject, with where, through what and until when.

use bailiwick_pdp::Error;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::lower_store_case;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::rights::rights;
use bailiwick_rpc::api::{RightsReply, RightsRequest};

use crate::{Context, Read, Snapshot};

impl Read for RightsRequest {
    async fn serve(self, cx: Context) -> Result<RightsReply, Error> {
        cx.evaluate(self.at.clone(), self, reply).await
    }
}

/// A subject that the caller may not see, now or at the requested revision, is reported as not
/// found (UM-2).
fn reply(snapshot: &Snapshot, request: RightsRequest) -> Result<RightsReply, Error> {
    let view = snapshot.access();
    let viewer = snapshot.viewer()?;
    let caller = &snapshot.caller;

    let org = caller.resolve_org(request.org)?;
    let subject = lower_store_case(request.subject.clone());
    let subject = Subject::parse(&subject).map_err(Error::BadRequest)?;
    let is_visible_now = caller.viewer.may_check(&caller.latest.state, org.as_str(), subject, None);
    match rights(&view.state, &view.index, &viewer, org.as_str(), subject) {
        Some(rights) if is_visible_now => {
            Ok(RightsReply { rights, staleness_ms: snapshot.staleness_ms() })
        }
        _ => Err(Error::NotFound(format!("`{}` not found", abbreviate(&request.subject)))),
    }
}
