//! The scheduled changes that the caller may see.

use bailiwick_pdp::Error;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::plan::{pending_resumptions, targets};
use bailiwick_policy::report::overview;
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{SchedulesReply, SchedulesRequest};
use bailiwick_rpc::call::{ScheduleObjects, ScheduleObjectsReply, ScheduleObjectsRequest};

use crate::{Context, Read, Snapshot};

/// The most objects that a list names for each schedule, so that it fits into one reply.
const OBJECTS_LISTED: usize = 200;

impl Read for SchedulesRequest {
    async fn serve(self, cx: Context) -> Result<SchedulesReply, Error> {
        cx.evaluate(self.at.clone(), self, reply).await
    }
}

impl Read for ScheduleObjectsRequest {
    async fn serve(self, cx: Context) -> Result<ScheduleObjectsReply, Error> {
        cx.evaluate(self.schedules.at.clone(), self, reply_with_objects).await
    }
}

fn reply(snapshot: &Snapshot, request: SchedulesRequest) -> Result<SchedulesReply, Error> {
    let viewer = snapshot.viewer()?;
    let org = org_of(snapshot, &request)?;
    let state = snapshot.state();
    let schedules = overview::schedules(state, &viewer, &org, request.id)
        .ok_or_else(|| Error::org_not_found(org.clone()))?;

    let visible_id = request.id.filter(|_| !schedules.is_empty());
    let selected = visible_id.and_then(|id| state.orgs.get(&org)?.records.schedule(id));
    let command = selected.map(|(_, schedule)| Box::new(Command::clone(&schedule.command)));

    let whole = state.orgs.get(&org).filter(|_| viewer.reads_all(state, org.as_str()));
    let resumptions = whole.map(|org| pending_resumptions(org)).unwrap_or_default();

    let staleness_ms = snapshot.staleness_ms();
    Ok(SchedulesReply { schedules, command, resumptions, revision: state.revision, staleness_ms })
}

fn reply_with_objects(
    snapshot: &Snapshot,
    request: ScheduleObjectsRequest,
) -> Result<ScheduleObjectsReply, Error> {
    let request = request.schedules;
    let org = org_of(snapshot, &request)?;
    let limit = if request.id.is_some() { usize::MAX } else { OBJECTS_LISTED };

    let reply = reply(snapshot, request)?;
    let ids = reply.schedules.iter().map(|schedule| schedule.id);
    let objects = ids.map(|id| objects_of(snapshot.state(), &org, id, limit)).collect();
    Ok(ScheduleObjectsReply::new(reply, objects))
}

fn org_of(snapshot: &Snapshot, request: &SchedulesRequest) -> Result<OrgCode, Error> {
    let viewer = snapshot.viewer()?;
    request.org.as_ref().or(viewer.org()).cloned().ok_or_else(Error::org_required)
}

fn objects_of(state: &State, org: &OrgCode, id: ScheduleId, limit: usize) -> ScheduleObjects {
    let all = state.orgs.get(org).and_then(|org| {
        let (_, schedule) = org.records.schedule(id)?;
        Some(targets(state, org, &Mutation::from(&*schedule.command)))
    });
    let all = all.unwrap_or_default();
    let ids = all.iter().take(limit).map(ToString::to_string).collect();
    ScheduleObjects::new(ids, all.len() as u64)
}
