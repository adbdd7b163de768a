//! What a node can do, whichever door asks: choose the view an answer may come from, decide, change, browse.
//! Doors parse and call; the rules are in `policy`.

pub mod admission;
pub mod advice;
pub mod audit;
pub mod backup;
pub mod browse;
pub mod check;
pub mod decisions;
pub mod denies;
pub mod disk_space;
pub mod freshness;
pub mod gateway;
pub mod history;
pub mod members;
pub mod past_views;
pub mod status;
pub mod throttle;
pub mod usage;
pub mod who_can;
pub mod write;

use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_policy::decision::Reason;
use bailiwick_policy::ids::{CredentialId, Revision};
use bailiwick_policy::object::{Credential, CredentialKind, Secret};
use bailiwick_policy::state::State;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{ApiError, At, ClusterStatus, Receipt};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_storage::{AuditReader, Storage, View, Views};
use tokio::sync::Semaphore;

use crate::config::Config;
use crate::metrics::Metrics;
use crate::raft::Consensus;
use crate::raft::time::MajorityClock;
use crate::raft::watchdog::DiskWatch;
use crate::serve::ServeError;
use admission::{Admission, PatientThreads};
use backup::Backups;
use decisions::Decisions;
use denies::Feed;
use disk_space::FullDisks;
use freshness::{Fresh, Moment};
use gateway::keys::IssuerKeys;
use past_views::Older;
use usage::Usage;

/// How long a question waits for a revision, a read index or a fresh round before it says that it can't tell, unless
/// its caller's deadline says how long it may.
const CHECK_WAIT: Duration = Duration::from_secs(2);
/// How long a check waits for a revision at most, however long its caller would.
const REVISION_WAIT_MAX: Duration = Duration::from_secs(30);
/// What is left of a caller's deadline for the answer to travel.
const ANSWER_MARGIN: Duration = Duration::from_millis(100);

/// How often it is looked whether the credential of a connection still lets in. Each call asks by itself.
pub const CREDENTIAL_LOOK: Duration = Duration::from_secs(10);

/// How many may read entries of the audit at the same time; the others wait.
const AUDIT_READERS: usize = 4;

/// A node's abilities. Cloned freely: it is a handle.
#[derive(Clone)]
pub struct App(Arc<Inner>);

/// What all clones of the handle share.
pub struct Inner {
    /// The configuration it was started with.
    pub config: Config,
    /// The views that storage publishes.
    pub views: Views,
    /// Raft, and the way to its other members.
    pub consensus: Consensus,
    /// How stale the view can be.
    pub fresh: Arc<Fresh>,
    /// What a majority's clocks say.
    pub clock: MajorityClock,
    /// What each org may have under way here.
    pub admission: Admission,
    /// Whether the log's disk hangs or is slow.
    pub disk: DiskWatch,
    /// Held by whoever reads many entries of the audit: each may be megabytes.
    pub audit_readers: Arc<Semaphore>,
    /// Counters for its metrics.
    pub metrics: Metrics,
    /// The handle on the data folder.
    pub storage: Storage,
    /// Which other voters have no room for growth.
    pub full_disks: FullDisks,
    /// The audit.
    pub audit: AuditReader,
    /// Older states, rebuilt from the audit.
    pub older: Older,
    /// What it has refused lately.
    pub denies: Feed,
    /// When grants were last used, as it saw it.
    pub usage: Usage,
    /// When it started.
    pub started: Instant,
    /// Held while this node, as the leader, changes the members: one change at a time.
    pub changing: tokio::sync::Mutex<()>,
    /// What another node said when it refused to take this one for a member.
    pub outside: arc_swap::ArcSwapOption<String>,
    /// Why this node answers nothing, if its history is not that of a majority.
    pub differs: arc_swap::ArcSwapOption<String>,
    /// Whose history differs from this node's, where too few nodes answer to tell which is wrong.
    pub disagrees: arc_swap::ArcSwapOption<String>,
    /// The status of the cluster as orgs were last told it, and when it was made.
    pub recent_status: arc_swap::ArcSwapOption<(Instant, ClusterStatus)>,
    /// Backups that are being read from it.
    pub backups: Backups,
    /// Public keys of identity providers.
    pub issuer_keys: IssuerKeys,
    /// The log of decisions.
    pub decisions: Decisions,
}

impl std::ops::Deref for App {
    type Target = Inner;
    fn deref(&self) -> &Inner {
        &self.0
    }
}

/// A view, and how stale it can be.
pub struct Chosen {
    /// The view: one revision.
    pub view: Arc<View>,
    /// Everything acknowledged longer ago than this is in it.
    pub staleness: Duration,
}

/// Why no view can be chosen.
#[derive(Debug)]
pub enum NoView {
    /// The node can't tell: a check is answered `indeterminate`.
    Indeterminate(Reason),
    /// The question makes no sense.
    Bad(ApiError),
}

impl NoView {
    /// The same as an error, for doors that don't answer with decisions.
    pub fn into_api(self) -> ApiError {
        match self {
            Self::Bad(error) => error,
            Self::Indeterminate(Reason::Behind) => ApiError::new(
                ApiError::BEHIND,
                "this node has not reached the revision asked for: try again, or another node",
            ),
            Self::Indeterminate(Reason::Compacted) => ApiError::new(
                ApiError::COMPACTED,
                "that revision is no longer held: ask for a later one",
            ),
            Self::Indeterminate(reason) => ApiError::new(
                ApiError::UNAVAILABLE,
                format!("{reason}: this node's state is too stale, or no leader can be asked"),
            ),
        }
    }
}

impl App {
    /// Makes a node's app of its parts.
    ///
    /// # Errors
    /// Says which file of the configuration can't be used.
    pub fn new(
        config: Config,
        views: Views,
        consensus: Consensus,
        storage: Storage,
        audit: AuditReader,
        usage: Usage,
        threads: PatientThreads,
    ) -> Result<Self, ServeError> {
        let differs =
            arc_swap::ArcSwapOption::from(consensus.peers.folders().wrong().map(Arc::new));
        let issuer_keys = IssuerKeys::new(config.issuer_ca.as_deref(), &config.data)?;
        let decisions = Decisions::start(config.decision_log.as_ref())
            .map_err(|why| format!("`decision_log`: {why}"))?;
        let fresh = Arc::new(Fresh::default());
        Ok(Self(Arc::new(Inner {
            admission: Admission::new(config.shares.clone(), threads, fresh.clone()),
            disk: DiskWatch::default(),
            config,
            views,
            consensus,
            storage,
            audit,
            full_disks: FullDisks::default(),
            older: Older::default(),
            denies: Feed::default(),
            usage,
            fresh,
            clock: MajorityClock::default(),
            audit_readers: Arc::new(Semaphore::new(AUDIT_READERS)),
            metrics: Metrics::default(),
            started: Instant::now(),
            changing: tokio::sync::Mutex::default(),
            outside: arc_swap::ArcSwapOption::empty(),
            differs,
            disagrees: arc_swap::ArcSwapOption::empty(),
            recent_status: arc_swap::ArcSwapOption::empty(),
            backups: Backups::default(),
            issuer_keys,
            decisions,
        })))
    }

    /// Whether checks are answered within the staleness bound, or why not.
    pub fn readiness(&self) -> Result<(), String> {
        if let Some(why) = self.differs.load().as_deref() {
            return Err(why.clone());
        }
        let bound = Duration::from_millis(self.config.staleness_bound_ms);
        match self.fresh.staleness() {
            Some(staleness) if staleness <= bound => Ok(()),
            Some(staleness) => Err(format!(
                "the state is {} ms old, and {} ms are allowed",
                staleness.as_millis(),
                bound.as_millis()
            )),
            None => Err("no leader has been heard yet".to_owned()),
        }
    }

    /// Whom a caller's proof lets in, as long as this node would know of a credential that was revoked.
    pub async fn fresh_viewer(&self, caller: &CallerIdentity) -> Result<Viewer, ApiError> {
        let viewer = self.viewer(caller)?;
        self.within(Duration::from_millis(self.config.staleness_bound_ms), CHECK_WAIT)
            .await
            .map_err(NoView::into_api)?;
        Ok(viewer)
    }

    /// Whom a caller's proof lets in, as of the present view: revoking takes effect with the next call.
    pub fn viewer(&self, caller: &CallerIdentity) -> Result<Viewer, ApiError> {
        let view = self.views.load();
        let token = caller.token_hash.map(Secret::TokenHash);
        let certificate = caller.certificate_fingerprint.map(Secret::CertificateFingerprint);
        let proved = || token.iter().chain(&certificate);
        let found = proved().find_map(|secret| Viewer::of_secret(&view.state, secret));
        found.inspect(|viewer| self.usage.note_credential(view.revision, viewer)).ok_or_else(|| {
            let bound = Duration::from_millis(self.config.staleness_bound_ms);
            if view.state.cluster.is_some() && self.fresh.staleness().is_some_and(|s| s <= bound) {
                let why = proved().find_map(|secret| why_not(&view.state, secret));
                let why = why.unwrap_or_else(|| if token.is_none() {
                    "nobody's credential has this certificate: have it registered by `credential create … --with-certificate FILE`".to_owned()
                } else {
                    "this certificate or token is not that of a credential in force: it was revoked, used up or has ended, or is of another cluster; ask for a new code (`user invite`) and `login` with it. A code that somebody else has used lets them in: then have your credentials revoked first".to_owned()
                });
                ApiError::new(ApiError::FORBIDDEN, why)
            } else {
                // A node that lags may not know yet what was acknowledged elsewhere.
                ApiError::new(ApiError::UNAVAILABLE, "this node's state is too stale to know the credential: try another node")
            }
        })
    }

    /// Whether a credential lets anybody in, as of the present view.
    pub fn lets_in(&self, credential: &CredentialId) -> bool {
        Viewer::of_credential(&self.views.load().state, credential).is_some()
    }

    /// The view that an answer may come from.
    pub async fn choose(&self, at: &At) -> Result<Chosen, NoView> {
        self.choose_within(at, CHECK_WAIT).await
    }

    /// The same for a caller with a deadline: until then it may wait for a revision.
    pub async fn choose_by(&self, at: &At, deadline: Instant) -> Result<Chosen, NoView> {
        self.choose_within(at, time_left(deadline).min(REVISION_WAIT_MAX)).await
    }

    async fn choose_within(&self, at: &At, wait: Duration) -> Result<Chosen, NoView> {
        if self.differs.load().is_some() {
            return Err(NoView::Indeterminate(Reason::StateUnavailable));
        }
        let bound = Duration::from_millis(self.config.staleness_bound_ms);
        match at {
            At::Local => self.within(bound, wait).await,
            At::MaxStaleness(ms) => {
                let asked = Duration::from_millis(*ms).min(bound);
                match self.present(asked) {
                    Some(chosen) => Ok(chosen),
                    None => self.anew(wait).await,
                }
            }
            At::AtLeast(receipt) => {
                let revision = self.revision_of(receipt)?;
                self.reach(revision, wait).await?;
                self.within(bound, wait).await
            }
            At::Linearizable => {
                match tokio::time::timeout(wait.min(CHECK_WAIT), self.refresh()).await {
                    Ok(Ok(chosen)) => Ok(chosen),
                    Ok(Err(())) | Err(_) => Err(NoView::Indeterminate(Reason::Unavailable)),
                }
            }
            At::AtExactly(revision) => {
                if *revision > self.views.load().revision {
                    self.reach(*revision, wait).await?;
                }
                // An old revision never changes; but a node that is cut off may not know that the caller's credential was revoked since.
                let staleness = self.within(bound, wait).await?.staleness;
                Ok(Chosen { view: self.view_of(*revision).await?, staleness })
            }
        }
    }

    /// The viewer by whom a view is judged that was asked for.
    pub fn viewer_at<'v>(
        &self,
        viewer: &'v Viewer,
        at: &At,
        view: &View,
    ) -> Result<Cow<'v, Viewer>, ApiError> {
        if !matches!(at, At::AtExactly(_)) {
            return Ok(Cow::Borrowed(viewer));
        }
        let told = || {
            format!(
                "your rights have changed since revision {}: ask about the present, or have an owner ask",
                view.revision
            )
        };
        viewer
            .at(&self.views.load().state, &view.state)
            .map(Cow::Owned)
            .ok_or_else(|| ApiError::new(ApiError::FORBIDDEN, told()))
    }

    /// The present view, if it is not staler than this. The staleness is read before the view is loaded, so that
    /// the view is at least as fresh as is said.
    fn present(&self, bound: Duration) -> Option<Chosen> {
        let staleness = self
            .fresh
            .staleness()
            .filter(|staleness| *staleness <= bound && self.differs.load().is_none())?;
        Some(Chosen { view: self.views.load(), staleness })
    }

    /// The same; but where only a jump of the wall clock speaks against it, this node asks the leader at once.
    async fn within(&self, bound: Duration, wait: Duration) -> Result<Chosen, NoView> {
        match self.present(bound) {
            Some(chosen) => Ok(chosen),
            None if self.fresh.is_in_doubt(bound) => self.anew(wait).await,
            None => Err(NoView::Indeterminate(Reason::StateUnavailable)),
        }
    }

    /// The view after a round of our own: everything acknowledged before now is then in it.
    async fn anew(&self, wait: Duration) -> Result<Chosen, NoView> {
        match tokio::time::timeout(wait.min(CHECK_WAIT), self.refresh()).await {
            Ok(Ok(chosen)) => Ok(chosen),
            Ok(Err(())) | Err(_) => Err(NoView::Indeterminate(Reason::StateUnavailable)),
        }
    }

    /// One freshness round: asks for a read index, waits until it is applied.
    pub async fn refresh(&self) -> Result<Chosen, ()> {
        let moment = Moment::now();
        let asked = self.consensus.read_index().await;
        self.heard_of_us(&asked);
        let index = asked.map_err(|_| ())?;
        let round_trip = moment.elapsed();
        let mut progress = self.views.subscribe();
        progress
            .wait_for(|(applied, _)| applied.is_some_and(|a| a >= index))
            .await
            .map_err(|_| ())?;
        self.fresh.note(moment, round_trip);
        Ok(Chosen { view: self.views.load(), staleness: moment.elapsed_max() })
    }

    /// Waits until the view has a revision.
    async fn reach(&self, revision: Revision, wait: Duration) -> Result<(), NoView> {
        let mut progress = self.views.subscribe();
        let reached = progress.wait_for(|(_, at)| *at >= revision);
        match tokio::time::timeout(wait, reached).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(NoView::Indeterminate(Reason::Behind)),
        }
    }

    /// The revision a receipt stands for, if it is one of this cluster in this incarnation.
    fn revision_of(&self, receipt: &Receipt) -> Result<Revision, NoView> {
        let bad = |why: &str| {
            NoView::Bad(ApiError::new(ApiError::BAD_REQUEST, format!("receipt `{receipt}`: {why}")))
        };
        let (cluster, incarnation, revision) = receipt
            .parts()
            .ok_or_else(|| bad("it is CLUSTER.INCARNATION.REVISION, as a write returned it"))?;
        let view = self.views.load();
        match &view.state.cluster {
            Some(own) if *own.id != *cluster => Err(bad("it is of another cluster")),
            Some(own) if own.incarnation != incarnation => {
                Err(bad("it is from before a backup was restored"))
            }
            Some(_) => Ok(revision),
            None => Err(NoView::Indeterminate(Reason::StateUnavailable)),
        }
    }

    /// The receipt of a revision.
    pub fn receipt(&self, revision: Revision) -> Receipt {
        let view = self.views.load();
        let incarnation = view.state.cluster.as_ref().map_or(0, |c| c.incarnation);
        Receipt::new(&self.config.cluster, incarnation, revision)
    }
}

/// How long a caller with this deadline can be kept waiting and still gets the answer in time.
fn time_left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now()).saturating_sub(ANSWER_MARGIN)
}

/// Why a credential that was proved doesn't let in; none if none was proved. A revoked one is no credential any more.
fn why_not(state: &State, secret: &Secret) -> Option<String> {
    let credential = state.credential_with(secret).filter(|credential| !credential.revoked)?;
    let Credential { id, bounds, .. } = &**credential;
    if bounds.not_after.is_some_and(|until| until <= state.clock) {
        return Some(format!("credential `{id}` has expired: have another made"));
    }
    if !bounds.hold(state.clock) {
        return Some(format!("credential `{id}` is not in force yet"));
    }
    Some(match &credential.kind {
        CredentialKind::Application { application, .. } => {
            format!("credential `{id}`: application `{application}` is suspended, or gone")
        }
        CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
            format!("credential `{id}`: user `{user}` is suspended, or gone")
        }
        CredentialKind::Operator | CredentialKind::EnforcementPoint { .. } => {
            format!("credential `{id}`: its org is gone")
        }
    })
}

/// What an invitation is told that asks for anything else.
pub fn only_redeemed() -> ApiError {
    ApiError::new(
        ApiError::FORBIDDEN,
        "an invitation is turned into a credential of its user, and does nothing else",
    )
}

/// Milliseconds of a duration, rounded up: a staleness is never understated.
pub fn millis_up(d: Duration) -> u64 {
    u64::try_from(d.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX)
}
