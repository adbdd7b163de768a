//! Answers the polls of followers with signed leases, and imports their reports.

mod contacts;
mod delivery;
mod publisher;
mod status;

use std::collections::BTreeSet;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::ConnectionSlot;
use bailiwick_pdp::freshness::{Timestamp, millis_rounded_up};
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision, Tick};
use bailiwick_policy::limits::TEXT_CHARS_MAX;
use bailiwick_policy::object::Secret;
use bailiwick_policy::report::fleet::Contact;
use bailiwick_policy::report::projection::{Projector, assemble};
use bailiwick_policy::state::State;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::signed::Signed;
use bailiwick_rpc::tls::TlsError;
use bailiwick_storage::codec::strict;
use parking_lot::Mutex;
use tokio::time::timeout;

use self::contacts::ContactLog;
pub(super) use self::contacts::{TOPIC, contacts, known_contacts};
pub(super) use self::delivery::{Delivery, any_exist};
use self::publisher::{Content, Offer, Publisher};
pub(super) use self::status::{alarms, register_metrics};
use super::Service;
use super::access::{Access, Context};
use super::status::Cache;
use crate::lease::{FORMAT, Hash, Lease, POLL_WAIT, Poll, Position, Report, Update, retain_known};

/// Signs a message with the node's current key.
pub type Signer = Box<dyn Fn(Vec<u8>) -> Result<Signed, TlsError> + Send + Sync>;

/// How long a node may take to catch up with a follower that has come from another one.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1);

pub(super) struct Followers {
    sign: Signer,
    publisher: Publisher,
    contacts: ContactLog,
    /// The nodes that did not send their contacts when they were last asked.
    silent_nodes: Cache<Vec<u64>>,
    /// The credentials with a change that is waiting for confirmations.
    waiting: Mutex<BTreeSet<CredentialId>>,
}

impl Followers {
    pub fn new(sign: Signer) -> Self {
        Self {
            sign,
            publisher: Publisher::default(),
            contacts: ContactLog::default(),
            silent_nodes: Cache::default(),
            waiting: Mutex::default(),
        }
    }
}

impl Service {
    /// Keeps the followers' copies and contacts up to date. Never returns.
    pub async fn publish_copies(&self) {
        tokio::join!(self.0.followers.publisher.run(&self.0.pdp), contacts::run(&self.0));
    }

    /// Returns a lease, at once or when the follower's terms change.
    pub async fn poll(
        &self,
        caller: &CallerIdentity,
        connection: &ConnectionSlot,
        poll: Poll,
    ) -> Result<Update, Error> {
        let received = Timestamp::now();
        let offer = match self.admit(caller, Access::Follow, 0).await {
            Ok(cx) => {
                let waiting = self.wait_for_offer(cx, connection, &poll);
                self.0.pdp.reader().until_shutdown(waiting).await??
            }
            Err(error @ Error::Unauthenticated(_)) => {
                self.revocation(caller, &poll).ok_or(error)?
            }
            Err(error) => return Err(error),
        };

        self.sign_offer(offer, caller, &poll, received)
    }

    /// Adds a follower's uses and denials to this node's own. `body` is an encoded [`Report`].
    pub async fn report(&self, caller: &CallerIdentity, body: Vec<u8>) -> Result<(), Error> {
        self.admit(caller, Access::Follow, body.len()).await?.query(|cx| import(cx, body)).await
    }

    async fn wait_for_offer(
        &self,
        cx: Context,
        connection: &ConnectionSlot,
        poll: &Poll,
    ) -> Result<Offer, Error> {
        let (org, id) = follower_of(&cx)?;
        let (mut offers, superseded) = self.0.followers.publisher.subscribe(&org, &id, poll)?;
        self.0.pdp.admission().admit_connection(cx.tenant(), connection)?;
        let key = cx.viewer().credential.clone();
        // A follower has only one waiting poll, which therefore needs no memory quota.
        drop(cx);

        let contacts = &self.0.followers.contacts;
        self.record_contact(id.clone(), key, poll);
        let saved = poll.saved().filter(|(position, _)| *position == poll.position);
        contacts.set_unanswered(&id, saved.map(|(_, terms)| (terms, offers.clone())));

        if offers.borrow().as_ref().is_some_and(|it| it.position < poll.position) {
            tokio::time::sleep(CATCH_UP_WAIT).await;
        }

        let due = offers.wait_for(|offer| offer.as_ref().is_some_and(|offer| is_due(offer, poll)));
        let unavailable = |message: &str| Error::Unavailable(message.to_owned());
        match timeout(POLL_WAIT, superseded.run_until_cancelled(due)).await {
            Ok(None) => {
                return Err(Error::BadRequest(
                    "another server uses this key: create a follower for each".to_owned(),
                ));
            }
            Ok(Some(Err(_ended))) => return Err(unavailable("this node's state is stale")),
            Ok(Some(Ok(_))) | Err(_) => {}
        }

        let offer =
            offers.borrow().clone().ok_or_else(|| unavailable("the copy is not ready yet"))?;
        if offer.content.terms() != poll.terms {
            contacts.set_unanswered(&id, None);
        }
        Ok(offer)
    }

    /// Turns an offer into a signed lease. Omits the parts and certificates that the follower has.
    fn sign_offer(
        &self,
        offer: Offer,
        caller: &CallerIdentity,
        poll: &Poll,
        received: Timestamp,
    ) -> Result<Update, Error> {
        let Offer { position, clock, read: (read_at, staleness), content } = offer;
        let lease = Lease {
            format: FORMAT,
            cluster: self.0.cluster_name.clone(),
            key: Hash::new(caller.token_hash.unwrap_or_default()),
            nonce: poll.nonce,
            position,
            time: self.0.pdp.reader().now().max(clock),
            clock,
            held_ms: received.elapsed().as_millis() as u64,
            staleness_ms: millis_rounded_up(staleness + read_at.elapsed_max()),
            terms: content.terms(),
        };

        let mut parts = match content {
            Content::Copy { parts, .. } => Vec::from(parts),
            Content::Revoked => Vec::new(),
            Content::Failed(message) => return Err(Error::BadRequest(message)),
        };
        parts.retain(|part| poll.terms.is_none_or(|held| !held.parts.contains(&part.hash)));

        let mut lease = (self.0.followers.sign)(strict::to_named(&lease))
            .map_err(|error| Error::Unavailable(format!("cannot sign the lease: {error}")))?;
        if poll.chain == Some(Hash::new(lease.chain_hash())) {
            lease.omit_chain();
        }
        Ok(Update { lease, parts: parts.into_iter().map(|part| part.bytes).collect() })
    }

    fn record_contact(&self, id: CredentialId, key: CredentialId, poll: &Poll) {
        let now = self.0.pdp.reader().now();
        let held_period = poll.terms.map(|terms| terms.offline_seconds);
        let saved_period = poll.saved().map(|(_, terms)| terms.offline_seconds);

        let mut contact = Contact::default();
        contact.at = now;
        contact.key = Some(key);
        contact.confirmed_at = poll.age_ms.map(|age| Tick(now.0.saturating_sub(age)));
        contact.revision = self.confirmed_revision(&id, poll);
        contact.offline_seconds = held_period.max(saved_period);
        contact.problem = poll.problem.as_deref().map(printable);
        contact.is_outdated = poll.is_outdated();
        contact.machine = poll.machine.clone();
        contact.machine.build = poll.machine.build.as_deref().map(printable);

        self.0.followers.contacts.record(id, contact);
    }

    /// The revision that a follower would still have after a restart.
    fn confirmed_revision(&self, id: &CredentialId, poll: &Poll) -> Option<Revision> {
        let own = Position::of(&self.0.views.policy().state);

        match (poll.terms, poll.saved()) {
            (None, _) => None,
            (Some(_), Some((saved, _))) => {
                (saved.incarnation == own.incarnation).then_some(saved.revision)
            }
            // The follower's problem may be its disk, so this poll confirms nothing new.
            (Some(_), None) => self.0.followers.contacts.get(id)?.revision,
        }
    }

    /// The notice for a caller that has failed to authenticate, if it was a follower. A follower
    /// deletes its copy only on a signed notice, because any proxy can answer 401.
    fn revocation(&self, caller: &CallerIdentity, poll: &Poll) -> Option<Offer> {
        let state = &self.0.views.policy().state;
        let credential = state.credential_with(&Secret::TokenHash(caller.token_hash?))?;
        let follower = state.follower_of(credential)?;
        if !follower.revoked && follower.bounds.hold(state.clock) {
            return None;
        }

        // A retired key may have leaked, so it cannot confirm the deletion.
        let attachments = &state.orgs.get(follower.kind.org()?)?.attachments;
        let is_retired = attachments.follower_key(&credential.id).is_some_and(|it| it.retired);

        // The notice can be lost on its way, so only a later poll shows that the copy is gone.
        if poll.has_deleted_copy && !is_retired {
            let mut contact = Contact::default();
            contact.at = self.0.pdp.reader().now();
            contact.is_wiped = true;
            self.0.followers.contacts.record(follower.id.clone(), contact);
        }

        let read = (Timestamp::now(), Duration::ZERO);
        Some(Offer {
            position: Position::of(state),
            clock: state.clock,
            read,
            content: Content::Revoked,
        })
    }
}

/// Whether to answer a poll now, instead of waiting for a change.
fn is_due(offer: &Offer, poll: &Poll) -> bool {
    !poll.waits || offer.content.terms() != poll.terms || offer.position < poll.position
}

/// Makes a follower's text safe to display.
fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(TEXT_CHARS_MAX).collect()
}

/// Imports a report. This needs no subscription, because a load balancer can send a report to a
/// node that the follower has never polled.
async fn import(cx: Context, body: Vec<u8>) -> Result<(), Error> {
    let (org, id) = follower_of(&cx)?;
    let view = cx.latest();
    let code = org.clone();
    let follower = id.clone();
    let report = cx.run_blocking(move || decode_report(&body, &view.state, &code, &id)).await?;

    if cx.latest().state.orgs.get(&org).is_none_or(|it| it.last_erasure() != report.last_erasure) {
        return Err(Error::Unavailable(
            "the report may name a user who has been erased".to_owned(),
        ));
    }
    cx.service.denials.import(org.clone(), report.denials, report.dropped_denials).await?;
    if let Some(calls) = report.calls {
        cx.service.calls.import(org.clone(), follower, calls).await?;
    }
    cx.service.usage.import(org, report.marks).await
}

/// Decodes a report, and drops the uses of grants that the follower's copy does not have.
fn decode_report(
    body: &[u8],
    state: &State,
    org: &OrgCode,
    id: &CredentialId,
) -> Result<Report, Error> {
    let mut report: Report = rmp_serde::from_slice(body)
        .map_err(|error| Error::BadRequest(format!("invalid report: {error}")))?;
    if report.marks.is_empty() {
        return Ok(report);
    }

    let org = state.orgs.get(org).ok_or_else(|| Error::org_not_found(org))?;
    let Some(follower) = org.attachments.followers().get(id) else {
        return Err(Error::Forbidden("only a follower can send a report".to_owned()));
    };
    let projector = Projector::new(state, org);
    let common = projector.common(|_, _| Vec::new()).redact();
    let local = projector.local(follower).redact();

    retain_known(&mut report.marks, &assemble([&common, &local], state.revision, state.clock));
    Ok(report)
}

fn follower_of(cx: &Context) -> Result<(OrgCode, CredentialId), Error> {
    let org = cx.viewer().org().cloned().ok_or_else(Error::org_required)?;

    let view = cx.latest();
    let key = view.state.credentials.get(&cx.viewer().credential);
    match key.and_then(|key| view.state.follower_of(key)) {
        Some(follower) => Ok((org, follower.id.clone())),
        None => Err(Error::Forbidden("this is not a follower's key".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bailiwick_policy::command::{Command, PutMode, StoreRow};
    use bailiwick_policy::follower::{self, Follower};
    use bailiwick_policy::version::ClusterVersion;
    use tokio::sync::Semaphore;

    use super::*;
    use crate::lease::Terms;
    use crate::service::testing::{Fixture, Key, QUOTAS};

    async fn create_follower(fixture: &Fixture) -> Key {
        let key = Key::generate("shop");
        let settings = Follower::new("org".parse().unwrap());
        let new = (key.id.clone(), Secret::TokenHash(key.token.hash()), settings);
        fixture.commit(follower::create(&"acme".parse().unwrap(), [new]).into_command()).await;
        key
    }

    /// Returns the offer that answers a poll, and the contact that the node then has.
    async fn send(service: &Service, key: &Key, poll: &Poll) -> (Offer, Contact) {
        let connection = ConnectionSlot::new(Arc::new(Semaphore::new(1)), None);
        let cx = service.admit(&key.identity, Access::Follow, 0).await.unwrap();
        let offer = service.wait_for_offer(cx, &connection, poll).await.unwrap();
        (offer, service.0.followers.contacts.get(&key.id).unwrap())
    }

    fn publish(service: &Service) -> tokio::task::JoinHandle<()> {
        let service = service.clone();
        tokio::spawn(async move { service.publish_copies().await })
    }

    #[tokio::test]
    async fn a_follower_below_version_5_raises_an_alarm_until_it_is_upgraded() {
        let fixture = Fixture::new(QUOTAS).await;
        let key = create_follower(&fixture).await;
        let _publisher = publish(&fixture.service);
        assert!(fixture.service.0.views.policy().state.cluster_version >= ClusterVersion::V6);

        for (version, is_outdated) in [(None, true), (Some(4), true), (Some(5), false)] {
            let poll = Poll { version: version.map(ClusterVersion), ..Poll::default() };
            let (_, contact) = send(&fixture.service, &key, &poll).await;

            let alarms = alarms(&fixture.service.0);
            let has_alarm = alarms.iter().any(|it| it.message.contains("a follower is too old"));
            assert_eq!((has_alarm, contact.is_outdated), (is_outdated, is_outdated), "{version:?}");
        }
    }

    #[tokio::test]
    async fn only_a_follower_that_can_decode_trials_gets_them() {
        let fixture = Fixture::new(QUOTAS).await;
        let key = create_follower(&fixture).await;
        let org: OrgCode = "acme".parse().unwrap();
        let store = StoreRow { name: "Shop".parse().ok(), ..StoreRow::new("s0".parse().unwrap()) };
        for command in [
            Command::PutStores { org: org.clone(), mode: PutMode::Create, rows: vec![store] },
            Command::SetDefault { org: org.clone(), group: Some("POS".into()), observe: true },
            Command::Allocate {
                org,
                stores: vec!["s0".parse().unwrap()],
                tills: Vec::new(),
                group: Some("Instore".into()),
                observe: true,
            },
        ] {
            fixture.commit(command).await;
        }
        let _publisher = publish(&fixture.service);

        // The follower is upgraded, and then rolled back.
        for (version, trials) in [(5, 0), (6, 2), (5, 0)] {
            let poll = Poll { version: Some(ClusterVersion(version)), ..Poll::default() };
            let (offer, _) = send(&fixture.service, &key, &poll).await;

            let Content::Copy { parts, .. } = offer.content else { panic!("no copy") };
            let objects = parts.iter().flat_map(|part| part.unpack().unwrap().objects);
            let newer = objects.filter(|object| object.min_version() > ClusterVersion::V5);
            assert_eq!(newer.count(), trials, "version {version}");
        }
    }

    #[tokio::test]
    async fn a_follower_does_not_confirm_a_copy_that_it_cannot_decode() {
        let fixture = Fixture::new(QUOTAS).await;
        let key = create_follower(&fixture).await;
        let _publisher = publish(&fixture.service);
        let (current, _) = send(&fixture.service, &key, &Poll::default()).await;

        // The follower holds an earlier copy, and reports its problem from the second poll on.
        let position = Position { revision: Revision(2), ..current.position };
        let terms = Terms { parts: [Hash::new([0; 32]); 2], ..current.content.terms().unwrap() };
        for problem in [None, Some("the copy has a newer format".to_owned())] {
            let poll = Poll { position, terms: Some(terms), problem, ..Poll::default() };
            let (offer, contact) = send(&fixture.service, &key, &poll).await;

            assert!(offer.position > position);
            assert_eq!(contact.revision, Some(position.revision));
        }
    }
}
