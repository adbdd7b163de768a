//! Keeps the copies up to date for the followers that poll this node.
//!
//! Each organisation has one task. After a change it selects the objects of the followers that the
//! change may concern, and packs those that differ.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::consistency::ReadView;
use bailiwick_pdp::freshness::Timestamp;
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::{CredentialId, OrgCode, Revision, Tick};
use bailiwick_policy::report::projection::{Changes, Part, Projector, Selection, TRIALS_VERSION};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::At;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use crate::lease::{Packed, Poll, Position, Terms};

/// The minimum pause between two passes, which limits how often a follower gets a new copy.
const PASS_INTERVAL: Duration = Duration::from_millis(100);
/// How often all objects are selected even without a change, since an issuer's keys are not in the
/// state.
const FULL_PASS_INTERVAL: Duration = Duration::from_secs(10);
/// How long a copy is kept after its follower's last poll.
const SUBSCRIPTION_TTL: Duration = Duration::from_secs(60);
/// Maximum number of an organisation's followers that one node serves.
///
/// This leaves a quarter of the organisation's connections to others.
// limits.md: requests
pub const NODE_FOLLOWERS_MAX: usize = 1_536;

#[derive(Default)]
pub struct Publisher {
    fleets: Mutex<BTreeMap<OrgCode, Fleet>>,
    /// The organisations that need a task.
    added: Mutex<Vec<OrgCode>>,
    has_added: Notify,
}

type Fleet = BTreeMap<CredentialId, Subscription>;
type Offers = watch::Sender<Option<Offer>>;

#[derive(Clone)]
struct Subscription {
    /// Notifies only if the content changes.
    offers: Offers,
    decodes_trials: bool,
    polled: Instant,
    /// Ends the waiting poll.
    superseded: CancellationToken,
}

/// A follower, and the form of copy that it needs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Recipient {
    id: CredentialId,
    decodes_trials: bool,
}

/// A follower's copy as of one revision.
#[derive(Clone)]
pub struct Offer {
    pub position: Position,
    pub clock: Tick,
    /// A time, and the staleness of the state at that time.
    pub read: (Timestamp, Duration),
    pub content: Content,
}

#[derive(Clone)]
pub enum Content {
    Copy { terms: Terms, parts: [Packed; 2] },
    Revoked,
    Failed(String),
}

/// What an organisation's task keeps between passes.
#[derive(Default)]
struct Cache {
    /// The state of the last pass, and the time of the last full one.
    selected: Option<(State, Instant)>,
    common: Option<CachedPart>,
    local: BTreeMap<CredentialId, CachedPart>,
    contents: BTreeMap<Recipient, Content>,
}

struct CachedPart {
    selection: Selection,
    with_trials: Result<Packed, String>,
    without_trials: Result<Packed, String>,
}

impl Publisher {
    /// Returns a follower's offers, and a token that its next poll cancels.
    pub fn subscribe(
        &self,
        org: &OrgCode,
        id: &CredentialId,
        poll: &Poll,
    ) -> Result<(watch::Receiver<Option<Offer>>, CancellationToken), Error> {
        let mut fleets = self.fleets.lock();
        let fleet = fleets.entry(org.clone()).or_insert_with(|| {
            self.added.lock().push(org.clone());
            self.has_added.notify_one();
            Fleet::new()
        });

        let previous = fleet.remove(id).inspect(|it| it.superseded.cancel());
        if fleet.len() >= NODE_FOLLOWERS_MAX {
            return Err(Error::Unavailable(format!(
                "this node already serves {NODE_FOLLOWERS_MAX} followers of the organisation: add \
                 another node to `upstream`"
            )));
        }

        // A follower that was upgraded or rolled back must not get an offer for its former release.
        let decodes_trials = poll.version >= Some(TRIALS_VERSION);
        let previous = previous.filter(|it| it.decodes_trials == decodes_trials);

        let offers = previous.map(|it| it.offers).unwrap_or_default();
        let superseded = CancellationToken::new();
        let result = (offers.subscribe(), superseded.clone());
        let polled = Instant::now();
        fleet.insert(id.clone(), Subscription { offers, decodes_trials, polled, superseded });
        Ok(result)
    }

    /// Runs the organisations' tasks. Never returns.
    pub async fn run(&self, pdp: &Pdp) {
        let mut tasks = FuturesUnordered::new();
        loop {
            tasks.extend(self.added.lock().drain(..).map(|org| self.serve(pdp, org)));
            tokio::select! {
                () = self.has_added.notified() => {}
                Some(()) = tasks.next() => {}
            }
        }
    }

    /// Serves an organisation until none of its followers polls this node.
    async fn serve(&self, pdp: &Pdp, org: OrgCode) {
        let mut cache = Cache::default();
        while let Some(subscribers) = self.subscribers(&org) {
            let started = Timestamp::now();
            let Ok(read) = run_pass(pdp, &org, &subscribers, &mut cache).await else {
                // This ends the polls, which then go to another node.
                self.fleets.lock().remove(&org);
                return;
            };

            let position = Position::of(&read.view.state);
            let clock = read.view.state.clock;
            for (id, subscription) in subscribers {
                let recipient = subscription.recipient(&id);
                let Some(content) = cache.contents.get(&recipient).cloned() else { continue };
                let offer = Offer { position, clock, read: (started, read.staleness), content };
                subscription.publish(offer);
            }

            tokio::time::sleep(PASS_INTERVAL.max(started.elapsed())).await;
        }
    }

    /// Drops the inactive subscriptions, and returns the rest. Removes a fleet that has none left.
    fn subscribers(&self, org: &OrgCode) -> Option<Fleet> {
        let mut fleets = self.fleets.lock();
        let fleet = fleets.get_mut(org)?;
        fleet.retain(|_, subscription| subscription.is_active());
        if fleet.is_empty() {
            fleets.remove(org);
            return None;
        }
        Some(fleet.clone())
    }
}

/// Brings the cache up to date with this node's state, on the background pool. Returns that state.
async fn run_pass(
    pdp: &Pdp,
    org: &OrgCode,
    subscribers: &Fleet,
    cache: &mut Cache,
) -> Result<ReadView, Error> {
    let read = pdp.reader().read(&At::Local).await?;
    let recipients = Vec::from_iter(subscribers.iter().map(|(id, it)| it.recipient(id)));

    let update = {
        let pdp = pdp.clone();
        let org = org.clone();
        let view = read.view.clone();
        let old = std::mem::take(cache);
        move || old.update(&pdp, &view.state, &org, recipients)
    };
    *cache = pdp.admission().pool().run_blocking(update).await?;
    Ok(read)
}

impl Subscription {
    fn recipient(&self, id: &CredentialId) -> Recipient {
        Recipient { id: id.clone(), decodes_trials: self.decodes_trials }
    }

    /// Replaces the offer. A waiting poll is woken only by the first offer, or by new terms.
    fn publish(&self, offer: Offer) {
        let terms = offer.content.terms();
        self.offers.send_if_modified(|current| {
            let old = current.replace(offer);
            old.is_none_or(|old| old.content.terms() != terms)
        });
    }

    fn is_active(&self) -> bool {
        let is_revoked =
            matches!(*self.offers.borrow(), Some(Offer { content: Content::Revoked, .. }));
        self.polled.elapsed() < SUBSCRIPTION_TTL && !is_revoked
    }
}

impl Content {
    fn new(
        parts: [Result<Packed, String>; 2],
        follower: &Follower,
        last_erasure: Revision,
    ) -> Self {
        let parts = match parts {
            [Ok(common), Ok(local)] => [common, local],
            [Err(error), _] | [_, Err(error)] => return Self::Failed(error),
        };

        let terms = Terms {
            parts: parts.each_ref().map(|part| part.hash),
            offline_seconds: follower.offline_seconds,
            last_erasure,
        };
        Self::Copy { terms, parts }
    }

    pub fn terms(&self) -> Option<Terms> {
        if let Self::Copy { terms, .. } = self { Some(*terms) } else { None }
    }
}

impl Cache {
    fn update(
        mut self,
        pdp: &Pdp,
        state: &State,
        org: &OrgCode,
        recipients: Vec<Recipient>,
    ) -> Self {
        let Some(org) = state.orgs.get(org) else { return Self::default() };

        // Between full passes, only what has changed since the last pass is selected again.
        let previous = self.selected.take().filter(|(_, at)| at.elapsed() < FULL_PASS_INTERVAL);
        let old = previous.as_ref().and_then(|(old, _)| Some((old, old.orgs.get(&org.org.org)?)));
        let has_same_followers = self.contents.keys().eq(&recipients);
        if has_same_followers && old.is_some_and(|old| is_unchanged(old, (state, org))) {
            return Self { selected: previous, ..self };
        }

        let projector = Projector::new(state, org);
        let common = projector.common(|issuer, url| pdp.fetched_keys(issuer, url, &state.platform));
        let common = CachedPart::new(common, self.common);

        let changes =
            old.map(|(state, org)| Changes::between(&Projector::new(state, org), &projector));
        let is_concerned = |id: &CredentialId, follower: &Follower| {
            old.is_none_or(|(_, org)| org.attachments.followers().get(id) != Some(follower))
                || changes.as_ref().is_none_or(|changes| changes.concern(follower))
        };

        let valid = BTreeMap::from_iter(state.followers(org));
        let last_erasure = org.last_erasure();
        let mut new = Self::default();
        for recipient in recipients {
            let id = recipient.id.clone();
            let Some(follower) = valid.get(&id) else {
                new.contents.insert(recipient, Content::Revoked);
                continue;
            };
            let local = match self.local.remove(&id) {
                Some(part) if !is_concerned(&id, follower) => part,
                stale => CachedPart::new(projector.local(follower), stale),
            };

            let parts = [&common, &local].map(|part| part.packed_for(&recipient));
            new.contents.insert(recipient, Content::new(parts, follower, last_erasure));
            new.local.insert(id, local);
        }

        let last_full_pass = previous.as_ref().map_or_else(Instant::now, |(_, at)| *at);
        Self { selected: Some((state.clone(), last_full_pass)), common: Some(common), ..new }
    }
}

/// Whether only other organisations have changed.
fn is_unchanged(
    (old, old_org): (&State, &Arc<OrgState>),
    (new, new_org): (&State, &Arc<OrgState>),
) -> bool {
    Arc::ptr_eq(old_org, new_org)
        && old.credentials.ptr_eq(&new.credentials)
        && Arc::ptr_eq(&old.platform, &new.platform)
}

impl CachedPart {
    fn new(selection: Selection, old: Option<Self>) -> Self {
        if let Some(old) = old.filter(|old| old.selection == selection) {
            return Self { selection, ..old };
        }

        let pack = |part: Part| Packed::new(&part).map_err(|error| error.to_string());
        let without_trials = pack(selection.redact());
        let with_trials = if selection.has_trials() {
            pack(selection.redact_with_trials())
        } else {
            without_trials.clone()
        };
        Self { selection, with_trials, without_trials }
    }

    fn packed_for(&self, recipient: &Recipient) -> Result<Packed, String> {
        if recipient.decodes_trials {
            self.with_trials.clone()
        } else {
            self.without_trials.clone()
        }
    }
}
