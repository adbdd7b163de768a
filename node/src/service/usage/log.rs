//! This node's own marks: collects the recorded uses, and saves when each grant was last used.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bailiwick_pdp::task::ticker;
use bailiwick_pdp::usage::{MINUTE_MS, UsageRecorder};
use bailiwick_pdp::{Error, Pdp};
use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_policy::usage::{self, Used};
use bailiwick_reads::usage::MarksReply;
use bailiwick_rpc::api::UsageWindow;
use bailiwick_storage::{UsageRead, UsageStore, Views};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::counts::Counts;
use crate::lease::Marks;

/// How long one collection may hold the lock on the marks.
const COLLECT_TIME_MAX: Duration = Duration::from_millis(300);
/// How long a stopping node spends on the remaining uses.
const FLUSH_TIME_MAX: Duration = Duration::from_secs(5);
/// The number of uses between two readings of the clock.
const CLOCK_EVERY: usize = 64;

/// Asks a node for its marks of some grants.
#[derive(Clone, Serialize, Deserialize, Default)]
#[serde(default)]
pub struct MarksRequest {
    pub org: String,
    pub grants: Vec<String>,
}

/// The marks of this node.
pub struct UsageLog {
    node: u64,
    pdp: Pdp,
    views: Views,
    counts: Mutex<Counts>,
    /// The views' epoch at the last pruning.
    pruned_epoch: AtomicU64,
}

impl UsageLog {
    pub fn new(node: u64, pdp: Pdp, views: Views, (store, read): (UsageStore, UsageRead)) -> Self {
        let counts = Mutex::new(Counts::new(store, read));
        Self { node, pdp, views, counts, pruned_epoch: AtomicU64::new(0) }
    }

    /// Collects the recorded uses once a minute. Never returns.
    pub async fn run(self: &Arc<Self>) {
        let mut ticks = ticker(Duration::from_millis(MINUTE_MS));
        loop {
            ticks.tick().await;
            // Resetting first makes a grant in continuous use appear once in every minute.
            self.pdp.usage().reset_filter(&self.views.policy());
            while self.collect().await > 0 {}
            self.prune().await;
        }
    }

    /// Drops the marks of grants that no longer exist, if there are many marks or a user may have
    /// been erased. The user's ID is in the marks, and can be given to somebody else.
    pub async fn prune(self: &Arc<Self>) {
        if let Err(error) = self.with_counts(Self::prune_if_due).await {
            warn!(%error, "cannot prune the usage data of removed grants");
        }
    }

    /// Collects the remaining uses, for a limited time.
    pub async fn flush(self: &Arc<Self>) {
        let deadline = Instant::now() + FLUSH_TIME_MAX;
        while self.collect().await > 0 && Instant::now() < deadline {}
    }

    /// This node's marks, including its most recent uses. The caller has already been authorized.
    pub async fn local_marks(self: &Arc<Self>, request: MarksRequest) -> Result<MarksReply, Error> {
        let pending = self.collect().await as u64;
        self.with_counts(move |log, counts| {
            let tick = |minute: u32| Tick(u64::from(minute) * MINUTE_MS);
            let marks = request.grants.iter().zip(0u64..).filter_map(|(grant, index)| {
                let mark = counts.get(&request.org, grant)?;
                Some((index, tick(mark.first), tick(mark.last)))
            });
            let stored = counts.window();
            let missed = stored.missed.saturating_add(log.pdp.usage().dropped());
            let window = UsageWindow { node: log.node, since: stored.since, missed, pending };
            MarksReply { marks: marks.collect(), window }
        })
        .await
    }

    /// The last collected use of each of some grants.
    pub async fn last_uses(
        self: &Arc<Self>,
        org: OrgCode,
        grants: Vec<String>,
    ) -> Result<Vec<Option<Tick>>, Error> {
        self.with_counts(move |_, counts| {
            let marks = grants.iter().map(|grant| counts.get(org.as_str(), grant));
            marks.map(|mark| Some(Tick(u64::from(mark?.last) * MINUTE_MS))).collect()
        })
        .await
    }

    /// Adds a follower's marks.
    pub async fn import(self: &Arc<Self>, org: OrgCode, marks: Marks) -> Result<(), Error> {
        self.with_counts(move |log, counts| {
            let now = log.pdp.reader().now();
            for (grant, (first, last)) in marks {
                for time in [first, last] {
                    let minute = u32::try_from(time.min(now).0 / MINUTE_MS).unwrap_or(u32::MAX);
                    counts.mark(org.as_str(), &grant, minute);
                }
            }
            counts.write();
        })
        .await
    }

    /// Collects uses for a limited time, and returns how many are left.
    async fn collect(self: &Arc<Self>) -> usize {
        let collecting = self.with_counts(|log, counts| {
            // The current state may no longer permit the use, so it is only the fallback.
            let state_at =
                |revision| log.views.at(revision).unwrap_or_else(|| log.views.load()).state.clone();
            collect(log.pdp.usage(), counts, state_at, COLLECT_TIME_MAX)
        });
        collecting.await.unwrap_or(0)
    }

    fn prune_if_due(&self, counts: &mut Counts) {
        let epoch = self.views.epoch();
        let is_new_epoch = self.pruned_epoch.swap(epoch, Ordering::Relaxed) != epoch;
        if !is_new_epoch && !counts.prune_due() {
            return;
        }
        // The view is loaded under the lock, so no mark comes from a later state.
        let view = self.views.policy();
        counts.prune(|org| match view.state.orgs.get(org) {
            Some(org) => usage::listed(&view.state, org, None, None, usize::MAX)
                .grants
                .iter()
                .map(Used::key)
                .chain(follower_keys(org))
                .collect(),
            None => Vec::new(),
        });
        counts.write();
        if is_new_epoch {
            counts.compact();
        }
    }

    /// Locks the marks on the background pool, since others can hold the lock for a long time.
    async fn with_counts<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self, &mut Counts) -> T + Send + 'static,
    ) -> Result<T, Error> {
        let log = self.clone();
        self.pdp.admission().pool().run_blocking(move || work(&log, &mut log.counts.lock())).await
    }
}

/// The last contact of a revoked follower still says how long its copy can be in use.
fn follower_keys(org: &OrgState) -> impl Iterator<Item = String> {
    org.attachments.followers().keys().map(|id| Used::Credential(id.clone()).key())
}

/// Marks the grants behind the recorded uses, each as of the revision that permitted it. Returns
/// how many uses are left after `time_max`.
fn collect(
    recorder: &UsageRecorder,
    counts: &mut Counts,
    state_at: impl Fn(Revision) -> State,
    time_max: Duration,
) -> usize {
    let deadline = Instant::now() + time_max;
    let mut uses = recorder.take().into_iter();
    for (index, (minute, used)) in uses.by_ref().enumerate() {
        for grant in used.grants(&state_at(used.revision())) {
            counts.mark(used.org(), &grant.key(), minute);
        }
        if (index + 1).is_multiple_of(CLOCK_EVERY) && Instant::now() >= deadline {
            break;
        }
    }
    let left = recorder.requeue(uses);
    counts.count_missed(recorder.take_dropped());
    counts.write();
    left
}

#[cfg(test)]
mod tests {
    use bailiwick_pdp::usage::OwnedRequest;
    use bailiwick_pdp::usage::Use;
    use bailiwick_policy::authority::visibility::Viewer;
    use bailiwick_policy::decide::request::{Ask, Context, Request, Subject};
    use bailiwick_policy::object::{CredentialKind, Meta, Object, Org, Scope, User, UserType};

    use super::*;

    fn empty() -> (UsageRecorder, Counts) {
        let (store, read) = UsageStore::memory(Tick(MINUTE_MS));
        (UsageRecorder::default(), Counts::new(store, read))
    }

    #[test]
    fn a_use_counts_although_its_user_was_suspended_before_it_is_collected() {
        let state_at = |revision: Revision| {
            let mut state = State::default();
            let (org, name) = (|| "acme".parse().unwrap(), || "Ann".parse().unwrap());
            let acme = Org {
                org: org(),
                name: name(),
                active: true,
                default_group: None,
                meta: Meta::default(),
                default_observe: false,
                default_trial: None,
            };
            let (user_type, active) = (UserType::Owner, revision == Revision(1));
            let ann = User {
                org: org(),
                id: "ann".parse().unwrap(),
                name: name(),
                user_type,
                active,
                meta: Meta::default(),
                more: None,
            };
            let stock = Scope {
                org: org(),
                id: "acme.stock".parse().unwrap(),
                description: "".into(),
                own: false,
                meta: Meta::default(),
            };
            [Object::Org(acme.into()), Object::User(ann.into()), Object::Scope(stock.into())]
                .iter()
                .for_each(|object| state.put(object));
            state
        };
        let (ask, context) = (Ask::Scope { scope: "acme.stock" }, Context::default());
        let request = Request { org: "acme", subject: Subject::User("ann"), ask, context };
        let is_marked = [2, 1].map(|revision| {
            let (recorder, mut counts) = empty();
            recorder
                .record(Use::Request(Revision(revision), Box::new(OwnedRequest::new(&request))));
            collect(&recorder, &mut counts, state_at, COLLECT_TIME_MAX);
            counts.get("acme", &Used::User("ann".parse().unwrap()).key()).is_some()
        });
        assert_eq!(is_marked, [false, true]);
    }

    #[test]
    fn a_collection_that_runs_out_of_time_leaves_the_rest_for_the_next() {
        let (recorder, mut counts) = empty();
        let request = Request::call("acme", Subject::User("ann"), "GET", "/x");
        for _ in 0..3 * CLOCK_EVERY {
            recorder.record(Use::Request(Revision(1), Box::new(OwnedRequest::new(&request))));
        }
        let left =
            [(); 4].map(|()| collect(&recorder, &mut counts, |_| State::default(), Duration::ZERO));
        assert_eq!(left, [2 * CLOCK_EVERY, CLOCK_EVERY, 0, 0]);
        assert_eq!(counts.window().missed, 0);
    }

    #[test]
    fn a_credential_is_recorded_once_a_minute_unless_it_is_an_operators() {
        let (recorder, mut counts) = empty();
        let gateway =
            CredentialKind::EnforcementPoint { org: "acme".parse().unwrap(), place: None };
        for (id, kind) in
            [("pos", gateway.clone()), ("pos", gateway), ("op", CredentialKind::Operator)]
        {
            let viewer = Viewer {
                credential: id.parse().unwrap(),
                label: "".into(),
                principal: (&kind).into(),
            };
            recorder.record_credential(Revision(1), &viewer);
        }
        assert_eq!(recorder.requeue(recorder.take().into_iter()), 1);
        collect(&recorder, &mut counts, |_| State::default(), COLLECT_TIME_MAX);
        let is_marked =
            |id: &str| counts.get("acme", &Used::Credential(id.parse().unwrap()).key()).is_some();
        assert_eq!([is_marked("pos"), is_marked("op")], [true, false]);
    }
}
