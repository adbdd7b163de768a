//! The alarms and metrics about followers.

use bailiwick_policy::moment::moment;
use bailiwick_policy::report::fleet::{
    self, CERTIFICATE_NOTICE_MS, CLOCK_NOTICE_MS, FollowerStatus,
};
use bailiwick_policy::state::{OrgState, State};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::contacts::known_contacts;
use crate::cluster::{Alarm, AlarmKind};
use crate::service::Inner;

/// How long a contact can raise an alarm, so that a shop that is switched off does not keep it
/// raised.
const ALARM_AGE_MS: u64 = 24 * 3_600_000;

/// Users of every organisation can read alarms, so these name no follower.
pub(in crate::service) fn alarms(service: &Inner) -> Vec<Alarm> {
    let state = &service.views.policy().state;
    let followers = state.orgs.values().flat_map(|org| state.followers(org));
    let contacts = followers.filter_map(|(id, _)| service.followers.contacts.get(id));
    let now = service.pdp.reader().now();
    let recent = contacts.filter(|contact| now.0.saturating_sub(contact.at.0) < ALARM_AGE_MS);
    let recent = Vec::from_iter(recent);
    let machines = Vec::from_iter(recent.iter().map(|contact| &contact.machine));

    let mut alarms = Vec::new();
    if recent.iter().any(|contact| contact.is_outdated) {
        alarms.push(AlarmKind::FollowerOutdated.alarm(
            "a follower is too old for this cluster, and may miss revocations: find it with \
             `bailiwick follower list`, and upgrade it",
        ));
    }

    if let Some(expiry) = machines.iter().filter_map(|it| it.certificate_expires).min()
        && expiry.0.saturating_sub(now.0) < CERTIFICATE_NOTICE_MS
    {
        alarms.push(AlarmKind::FollowerCertificate.alarm(format!(
            "a follower's certificate is valid only until {}: find it with `bailiwick follower \
             list`, and renew it",
            moment(expiry)
        )));
    }

    if state.orgs.values().any(|org| has_block_without_suspension(service, state, org)) {
        alarms.push(AlarmKind::FollowerBlock.alarm(
            "a shop has blocked a user whom nodes and other shops still permit: find the user with \
             `bailiwick follower list`, and suspend or unblock them",
        ));
    }

    let clock_errors = machines.iter().filter_map(|it| it.clock_error_ms).map(i64::unsigned_abs);
    if let Some(error_ms) = clock_errors.max().filter(|ms| *ms > CLOCK_NOTICE_MS) {
        alarms.push(AlarmKind::FollowerClock.alarm(format!(
            "a follower's clock is wrong by {} min: find it with `bailiwick follower list`, and \
             set its time",
            error_ms / 60_000
        )));
    }
    alarms
}

fn has_block_without_suspension(service: &Inner, state: &State, org: &OrgState) -> bool {
    let contacts = state.followers(org).filter_map(|(id, _)| service.followers.contacts.get(id));
    let mut blocked = contacts.flat_map(|contact| contact.machine.blocked);
    blocked.any(|id| org.users.get(&id).is_some_and(|user| user.active))
}

/// Counts the followers of the whole cluster by status.
pub(in crate::service) fn register_metrics(registry: &mut Registry, service: &Inner) {
    let state = &service.views.policy().state;
    let now = service.pdp.reader().now();
    let contacts = known_contacts(service, None);
    let rows = state.orgs.values().flat_map(|org| fleet::rows(state, org, &contacts, now));
    let statuses = Vec::from_iter(rows.map(|row| row.status));

    let gauges = Family::<_, Gauge>::default();
    for status in FollowerStatus::ALL {
        let count = statuses.iter().filter(|it| *it == status).count();
        gauges.get_or_create(&[("status", status.as_str())]).set(count as i64);
    }
    registry.register("followers", "Followers of the whole cluster, by status", gauges);
}
