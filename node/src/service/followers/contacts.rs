//! The last contact with each follower. Every node also keeps the contacts of the other nodes, so
//! that they survive the loss of one.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::{CredentialId, OrgCode, Tick};
use bailiwick_policy::limits::FOLLOWER_OFFLINE_MS_MAX;
use bailiwick_policy::report::fleet::{Contact, Contacts, Processes};
use bailiwick_policy::state::OrgState;
use bailiwick_policy::usage::Used;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::warn;

use super::publisher::Offer;
use crate::lease::{Marks, Terms};
use crate::service::Inner;
use crate::service::peer_requests::ask_members;

/// The topic of the request between nodes, which names one organisation or none for all.
pub(in crate::service) const TOPIC: &str = "follower-contacts";
const PEER_WAIT: Duration = Duration::from_secs(1);
const EXCHANGE_INTERVAL: Duration = Duration::from_secs(5);

/// The last contact of each follower that this node knows of.
#[derive(Default)]
pub(super) struct ContactLog(Mutex<BTreeMap<CredentialId, Entry>>);

struct Entry {
    contact: Contact,
    /// The terms that the follower holds and the offers for it, until this node sends other terms.
    unanswered: Option<(Terms, Offers)>,
}

type Offers = watch::Receiver<Option<Offer>>;

impl Entry {
    /// Advances the contact's revision: a copy is current for every later revision with the same
    /// terms.
    fn advance(&mut self) {
        if let Some((terms, offers)) = &self.unanswered
            && let Some(offer) = &*offers.borrow()
            && offer.content.terms() == Some(*terms)
        {
            self.contact.revision = self.contact.revision.max(Some(offer.position.revision));
        }
    }
}

impl ContactLog {
    /// Records a poll of this node.
    pub fn record(&self, id: CredentialId, mut contact: Contact) {
        contact.processes = Processes::of_poll(contact.machine.process, contact.at);

        let mut entries = self.0.lock();
        if let Some(known) = entries.get(&id) {
            contact.processes.merge(&known.contact.processes);
        }
        entries.insert(id, Entry { contact, unanswered: None });
    }

    /// Starts or stops comparing the terms that a follower holds with the offers for it.
    pub fn set_unanswered(&self, id: &CredentialId, poll: Option<(Terms, Offers)>) {
        if let Some(entry) = self.0.lock().get_mut(id) {
            entry.unanswered = poll;
        }
    }

    pub fn get(&self, id: &CredentialId) -> Option<Contact> {
        let mut entries = self.0.lock();
        let entry = entries.get_mut(id)?;
        entry.advance();
        Some(entry.contact.clone())
    }

    /// The contacts that are not current. Every change looks at these, which are usually few.
    pub fn overdue(&self, now: Tick) -> Contacts {
        let entries = self.0.lock();
        let is_overdue = |contact: &Contact| {
            contact.clone_seen_at(FOLLOWER_OFFLINE_MS_MAX, now).is_some()
                || (!contact.is_wiped && !contact.is_current(now))
        };
        let overdue = entries.iter().filter(|(_, entry)| is_overdue(&entry.contact));
        overdue.map(|(id, entry)| (id.clone(), entry.contact.clone())).collect()
    }

    /// Merges a contact from another node or from the disk, unless the known one is as recent.
    fn merge(&self, id: CredentialId, mut contact: Contact) {
        let mut entries = self.0.lock();
        if let Some(known) = entries.get_mut(&id) {
            contact.processes.merge(&known.contact.processes);
            known.contact.processes = contact.processes.clone();
        }

        match entries.get_mut(&id) {
            Some(known) if known.contact >= contact => {}
            Some(known) if known.contact.at == contact.at => known.contact = contact,
            Some(_) | None => _ = entries.insert(id, Entry { contact, unanswered: None }),
        }
    }
}

/// Exchanges and saves the contacts. Never returns.
pub(super) async fn run(service: &Inner) {
    let mut ticks = ticker(EXCHANGE_INTERVAL);
    loop {
        ticks.tick().await;

        let view = service.views.policy();
        let mut orgs = Vec::from_iter(view.state.orgs.values());
        orgs.retain(|org| !org.attachments.followers().is_empty());
        if orgs.is_empty() {
            continue;
        }

        fetch_from_peers(service).await;
        for org in orgs {
            synchronise_with_disk(service, org).await;
        }
    }
}

/// The last contacts with any node, and the nodes that did not reply.
pub(in crate::service) async fn contacts(
    service: &Inner,
    org: Option<&OrgCode>,
) -> (Contacts, Vec<u64>) {
    let silent = service.followers.silent_nodes.get_or(fetch_from_peers(service)).await;
    (known_contacts(service, org), silent)
}

/// The contacts that this node knows of. Those of the other nodes can be a few seconds old.
pub(in crate::service) fn known_contacts(service: &Inner, org: Option<&OrgCode>) -> Contacts {
    let view = service.views.policy();
    let orgs = view.state.orgs.iter().filter(|(code, _)| org.is_none_or(|org| org == *code));
    let ids = orgs.flat_map(|(_, org)| org.attachments.followers().keys());
    ids.filter_map(|id| Some((id.clone(), service.followers.contacts.get(id)?))).collect()
}

/// Merges the contacts of the other nodes, and returns the nodes that did not reply.
async fn fetch_from_peers(service: &Inner) -> Vec<u64> {
    // This fails only for a request that cannot be encoded.
    let (replies, silent) = ask_members::<Contacts>(service, TOPIC, &None::<OrgCode>, PEER_WAIT)
        .await
        .unwrap_or_default();

    for (id, contact) in replies.into_iter().flatten() {
        service.followers.contacts.merge(id, contact);
    }
    silent
}

/// Saves the time of each contact as a use of the follower's key, and infers from those uses the
/// contacts that a restart of all nodes has lost.
async fn synchronise_with_disk(service: &Inner, org: &OrgState) {
    let code = &org.org.org;
    let ids = Vec::from_iter(org.attachments.followers().keys());
    let key = |id: &CredentialId| Used::Credential(id.clone()).key();
    let keys = ids.iter().copied().map(key).collect();
    let last_uses = service.usage.last_uses(code.clone(), keys).await.unwrap_or_default();

    let mut marks = Marks::new();
    for (id, last_use) in ids.into_iter().zip(last_uses) {
        if let Some(contact) = service.followers.contacts.get(id) {
            marks.insert(key(id), (contact.at, contact.at));
        } else if let Some(at) = last_use {
            let mut contact = Contact::default();
            contact.at = at;
            contact.confirmed_at = Some(at);
            service.followers.contacts.merge(id.clone(), contact);
        }
    }

    if let Err(error) = service.usage.import(code.clone(), marks).await {
        warn!(%error, "cannot save the times of the followers' last contacts");
    }
}
