//! The scheduled changes that the caller may see.

use bailiwick_pdp::Error;
use bailiwick_rpc::api::{SchedulesReply, SchedulesRequest};

use crate::{Context, Read, Snapshot};

impl Read for SchedulesRequest {
    async fn serve(self, cx: Context) -> Result<SchedulesReply, Error> {
        cx.evaluate(self.at.clone(), self, reply).await
    }
}

fn reply(snapshot: &Snapshot, request: SchedulesRequest) -> Result<SchedulesReply, Error> {
    let viewer = snapshot.viewer()?;
    let org = request.org.or_else(|| viewer.org().cloned()).ok_or_else(Error::org_required)?;
    let reply = SchedulesReply::read(snapshot.state(), &viewer, &org, request.id)
        .ok_or_else(|| Error::org_not_found(org))?;
    Ok(SchedulesReply { staleness_ms: snapshot.staleness_ms(), ..reply })
}
