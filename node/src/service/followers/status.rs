//! The status of the fleet, as monitoring sees it.

use bailiwick_policy::report::fleet::{self, FollowerStatus};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::contacts::known_contacts;
use crate::service::Inner;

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
