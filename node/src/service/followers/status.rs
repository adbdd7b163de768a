//! Collects from all nodes what they last heard from followers.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::fleet::{self, Contact, Contacts, FollowerStatus};
use bailiwick_policy::usage::Used;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::service::Inner;
use crate::service::peer_requests::ask_members;

/// The topic of the request between nodes, which names one organisation or none for all.
pub(in crate::service) const TOPIC: &str = "follower-contacts";
const PEER_WAIT: Duration = Duration::from_secs(1);

/// The last contacts, and the nodes that did not reply.
pub(in crate::service) async fn contacts(
    service: &Inner,
    org: Option<&OrgCode>,
) -> Result<(Contacts, Vec<u64>), Error> {
    let (replies, silent) = ask_members::<Contacts>(service, TOPIC, &org, PEER_WAIT).await?;
    let mut all = local_contacts(service, org).await;
    for (id, contact) in replies.into_iter().flatten() {
        if all.get(&id) < Some(&contact) {
            all.insert(id, contact);
        }
    }
    Ok((all, silent))
}

/// This node's contacts. One from before its restart is known from the last use of the key.
pub(in crate::service) async fn local_contacts(service: &Inner, org: Option<&OrgCode>) -> Contacts {
    let (view, mut all) = (service.views.policy(), Contacts::new());
    for (code, stored) in
        view.state.orgs.iter().filter(|(code, _)| org.is_none_or(|org| org == *code))
    {
        let mut unseen = Vec::new();
        for (id, _) in view.state.followers(stored) {
            match service.followers.contacts.lock().get(id) {
                Some(contact) => _ = all.insert(id.clone(), contact.clone()),
                None => unseen.push(id.clone()),
            }
        }
        if unseen.is_empty() {
            continue;
        }
        let keys = unseen.iter().map(|id| Used::Credential(id.clone()).key()).collect();
        let last_uses = service.usage.last_uses(code.clone(), keys).await.unwrap_or_default();
        all.extend(unseen.into_iter().zip(last_uses).filter_map(|(id, at)| {
            let mut contact = Contact::default();
            (contact.at, contact.confirmed_at) = (at?, at);
            Some((id, contact))
        }));
    }

    for id in service.followers.publisher.outdated() {
        all.entry(id).and_modify(|contact| contact.is_outdated = true);
    }
    all
}

/// Counts the followers of the whole cluster by status.
pub(in crate::service) async fn register_metrics(registry: &mut Registry, service: &Inner) {
    let count = async {
        let (state, now) = (&service.views.policy().state, service.pdp.reader().now());
        if state.orgs.values().all(|org| state.followers(org).next().is_none()) {
            return Vec::new();
        }
        let (contacts, _silent) = contacts(service, None).await.unwrap_or_default();
        let rows = state.orgs.values().flat_map(|org| fleet::rows(state, org, &contacts, now));
        rows.map(|row| row.status).collect()
    };
    let (all, gauges) =
        (service.followers.statuses.get_or(count).await, Family::<_, Gauge>::default());
    for status in FollowerStatus::ALL {
        let count = all.iter().filter(|it| *it == status).count();
        gauges.get_or_create(&[("status", status.as_str())]).set(count as i64);
    }
    registry.register("followers", "Followers of the whole cluster, by status", gauges);
}
