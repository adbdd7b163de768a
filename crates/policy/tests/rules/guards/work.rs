//! Finds pending proposals and schedules, and lets them take effect in a copy of the world.

use bailiwick_fixtures::proposals::approve;
use bailiwick_fixtures::schedules::run;
use bailiwick_fixtures::world::*;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::object::{AttachmentKind, Delta, RecordId};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::schedule::{ScheduleId, ScheduleStatus};
use bailiwick_policy::state::State;

pub fn schedule_id(schedule: ScheduleId) -> ObjectId {
    RecordId::Schedule(schedule).object_id(&id("acme"))
}

/// The pending schedules with their due times, in the order in which they run.
pub fn schedules(state: &State) -> Vec<(Tick, ScheduleId)> {
    let all = state.orgs["acme"].records.schedules().map(|(_, schedule)| schedule);
    let pending = all.filter(|it| it.status == ScheduleStatus::Pending);
    let mut pending = Vec::from_iter(pending.map(|it| (it.due, it.id)));
    pending.sort();
    pending
}

/// All pending schedules and proposals.
pub fn pending(state: &State) -> Vec<ObjectId> {
    let proposals = state.orgs["acme"].proposals.keys();
    let proposals = proposals.map(|proposal| ObjectId::Proposal(id("acme"), *proposal));
    schedules(state).into_iter().map(|(_, id)| schedule_id(id)).chain(proposals).collect()
}

/// The pending work that some changes have created. `after` is the state after them.
pub fn created(after: &State, changes: &[Delta]) -> Option<ObjectId> {
    let pending = pending(after);
    let mut new = changes.iter().filter(|it| it.before.is_none()).filter_map(Delta::id);
    new.find(|id| pending.contains(id))
}

pub fn is_request(state: &State, work: &ObjectId) -> bool {
    state.orgs["acme"].attachments.intent(work).is_some_and(|intent| intent.is_request)
}

/// Forgets who created each credential, so that an operator does not count as its holder.
pub fn forget_issuers(world: &mut World) {
    for credential in world.state.credentials.clone().keys() {
        let credential = ObjectId::Credential(credential.clone());
        world.state.remove(&AttachmentKind::Author.id(&id("acme"), &credential));
    }
}

/// The world after the leading schedules that `is_earlier` selects.
pub fn after_schedules(world: &World, is_earlier: impl Fn(Tick, ScheduleId) -> bool) -> World {
    let mut later = world.clone();
    for (_, id) in schedules(&world.state).into_iter().filter(|(due, id)| is_earlier(*due, *id)) {
        run(&mut later, id);
    }
    later
}

/// Runs a schedule, or approves a proposal, as if nothing else happened first. `approvers` are
/// tried in turn.
pub fn settle(
    world: &World,
    work: &ObjectId,
    approvers: &[&str],
) -> Result<(World, AuditRow), String> {
    let schedule = schedules(&world.state).into_iter().find(|(_, id)| schedule_id(*id) == *work);
    let mut rejections = Vec::new();
    for approver in approvers {
        let mut settled = world.clone();
        let executed = match (work, schedule) {
            (ObjectId::Proposal(_, proposal), _) => {
                settled.try_as(by(approver), approve(*proposal))
            }
            (_, Some((_, id))) => run(&mut settled, id),
            (_, None) => return Err("it is no longer pending".to_owned()),
        };
        match executed.row {
            Some(row) => return Ok((settled, row)),
            None => rejections.push(executed.outcome),
        }
    }
    Err(format!("{:?}", rejections.first()))
}
