//! Admission: how much of a node one org may take, so that the others don't notice it.
//!
//! - Its requests under way hold at most so much memory; one more is refused. Answers of its that wait to be read do, too.
//! - So many of its long questions, of its questions to other nodes, and of its changes are worked on at once. The others
//!   wait for their turn, and are refused after a second, or in time for their caller's deadline if that is sooner.
//! - So many of its changes enter the log each second. Those above that wait as well, and are refused after a second.
//! - So many bytes of its large messages are read each second. The others wait, and their connections aren't read meanwhile.
//! - So many of its connections are served at the same moment. The others wait for microseconds: that is how a check
//!   comes to its turn beside an org that asks as fast as it can.
//!
//! A credential has half of what its org has. Operators of the platform are bound by none of this. Who is refused is told
//! `overloaded`: nothing was done, and trying again later is safe. A credential that goes on regardless is [throttled](super::throttle).
//! Refusals don't count for that if others of its org have caused them, or while the node hears no leader, nor do those of small checks.
//! Turns can also be late because of other orgs or a slow disk, so these refusals count only for users: no till depends on their checks.
//! A check of the present view takes no lock and counts nothing here.

use std::collections::HashMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, ready};
use std::time::{Duration, Instant};

use bailiwick_policy::ids::{CredentialId, OrgCode};
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{ApiError, At};
use bailiwick_rpc::transport::{LARGE_BYTES, MessageMemory, Pacer};
use futures::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinError;
use tokio::time::timeout_at;
use tokio_util::sync::PollSemaphore;
use tracing::warn;

use super::freshness::Fresh;
use super::throttle::{Throttle, Turn};
use super::{App, time_left};
use crate::config::Shares;

/// How long a call waits for its turn.
const TURN_WAIT: Duration = Duration::from_secs(1);
/// How long a large message waits at most, whatever came before it.
const MESSAGE_WAIT_MAX: Duration = Duration::from_secs(5);
/// From how many bytes on a message counts towards the rate of large ones. A thousand checks of up to 250 bytes each have fewer.
const PACED_BYTES: usize = 256 * 1024;
/// Memory that every call counts for, in KiB: what it holds beside its request.
const CALL_KIB: u32 = 16;
/// Questions of one org to other nodes at once. Raft's threads answer them.
const REMOTE_MAX: usize = 32;
/// Changes of one org that wait for their quorum at once, if they are small.
const CHANGES_MAX: usize = 16;
/// Bytes of a change for which it takes one more place among these, until it has all of its credential.
const CHANGE_PLACE_BYTES: usize = 1_024;
/// Bytes of a change that count as one more change.
const CHANGE_BYTES: usize = 64 * 1024;
/// Connections of one org that are served at the same moment: twice the threads that serve them, so that one org alone keeps
/// these busy.
const SERVED_MAX: usize = 2 * crate::serve::DOOR_THREADS;
/// Connections of one org that stand: half of what a node has.
const CONNECTIONS_MAX: usize = crate::serve::CONNECTIONS_MAX / 2;
/// Accounts that are kept without looking for some that nobody uses.
const ACCOUNTS_MAX: usize = 4_096;
/// How often it is logged that an org is refused, and for how long the node's status says that one was.
const TOLD_EVERY: Duration = Duration::from_secs(60);
/// Refused changes of one org that are logged in that time.
const REFUSALS_LOGGED_MAX: u32 = 60;

/// What a call has to have its turn for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Work {
    /// A question that takes long, on a thread of its own.
    Question,
    /// A question that other nodes are asked.
    Remote,
    /// A change of so many bytes.
    Change(usize),
}

impl Work {
    fn too_many(self) -> &'static str {
        match self {
            Self::Question => "too many long questions",
            Self::Remote => "too many questions to other nodes",
            Self::Change(_) => "too many changes",
        }
    }

    /// How many places it takes. A short list of large objects makes a large change, which all others wait for.
    fn places(self) -> u32 {
        match self {
            Self::Question | Self::Remote => 1,
            Self::Change(bytes) => u32::try_from(1 + bytes / CHANGE_PLACE_BYTES)
                .unwrap_or(u32::MAX)
                .min(CHANGES_MAX as u32 / 2),
        }
    }
}

/// What a call holds until it ends.
#[derive(Debug, Default)]
pub struct Place {
    permits: Vec<OwnedSemaphorePermit>,
    /// Its turn, if its credential is throttled.
    throttled: Option<Turn>,
}

impl Place {
    fn of(permits: Vec<OwnedSemaphorePermit>) -> Self {
        Self { permits, throttled: None }
    }

    /// Adds the memory that a request holds.
    fn with(mut self, memory: Self) -> Self {
        self.permits.extend(memory.permits);
        self
    }
}

/// What is left for one org, or for one credential.
#[derive(Debug)]
struct Account {
    memory_kib: Arc<Semaphore>,
    questions: Arc<Semaphore>,
    remote: Arc<Semaphore>,
    changes: Arc<Semaphore>,
    /// Connections that stand.
    connections: Arc<Semaphore>,
    /// Memory of messages on these, in KiB: of large ones that arrive, and of answers that wait to be sent.
    messages_kib: Arc<Semaphore>,
    /// Between changes at the full rate.
    change_every: Duration,
    /// When the changes of before have had their time.
    next_change: Mutex<Instant>,
    /// What a MiB of large messages counts for.
    mib_every: Duration,
    /// When the large messages of before have had their time.
    next_message: Mutex<tokio::time::Instant>,
    /// An org as a whole has none.
    throttle: Option<Arc<Throttle>>,
}

/// Whose an account is. Without a credential it is that of the org as a whole.
type Holder = (OrgCode, Option<CredentialId>);

/// What each org has under way on this node.
#[derive(Debug)]
pub struct Admission {
    shares: Shares,
    fresh: Arc<Fresh>,
    accounts: Mutex<HashMap<Holder, Arc<Account>>>,
    connections: Mutex<HashMap<Option<OrgCode>, Connections>>,
    /// Where what takes long is done.
    pub threads: PatientThreads,
    /// Each question that waits for a turn which all orgs share holds a clone.
    queued: Arc<()>,
    /// When it was logged that a credential is refused.
    refused: Mutex<HashMap<CredentialId, Instant>>,
    /// By org, since when its refused changes are counted, and how many they are.
    refusals: Mutex<HashMap<Option<OrgCode>, (Instant, u32)>>,
}

/// Threads that give way to checks and heartbeats.
#[derive(Clone, Debug)]
pub struct PatientThreads {
    /// They answer long questions.
    pub questions: Handle,
    /// They read large messages and large changes, and serve the connections that long answers go to. None of these waits for a question.
    pub messages: Handle,
}

/// The connections of one org, or of the platform.
#[derive(Clone, Debug)]
struct Connections {
    standing: Arc<Semaphore>,
    served: Arc<Semaphore>,
    /// Those that are served by patient threads. No check waits for them.
    served_patiently: Arc<Semaphore>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    // What is under these locks is right after every statement.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn kib(bytes: usize) -> u32 {
    CALL_KIB.saturating_add(u32::try_from(bytes / 1_024).unwrap_or(u32::MAX))
}

impl Account {
    /// The account of an org, with a whole share, or of a credential, with half of one.
    fn new(shares: &Shares, (org, credential): &Holder) -> Self {
        let part = if credential.is_some() { 2 } else { 1 };
        let part_of = |all: usize| Arc::new(Semaphore::new((all / part as usize).max(1)));
        Self {
            memory_kib: part_of(shares.memory_mib as usize * 1_024),
            questions: part_of(shares.questions as usize),
            remote: part_of(REMOTE_MAX),
            changes: part_of(CHANGES_MAX),
            connections: part_of(CONNECTIONS_MAX),
            messages_kib: part_of(shares.memory_mib as usize * 1_024),
            change_every: Duration::from_secs(1) * part / shares.changes_per_s.max(1),
            next_change: Mutex::new(Instant::now()),
            mib_every: Duration::from_secs(1) * part / shares.large_mib_per_s.max(1),
            next_message: Mutex::new(tokio::time::Instant::now()),
            throttle: credential.clone().map(|credential| {
                Arc::new(Throttle::new(org.clone(), credential, shares.throttled_percent))
            }),
        }
    }

    /// Whether it holds nothing and holds nobody back, so that it may be forgotten.
    fn is_idle(&self) -> bool {
        let held = [
            &self.memory_kib,
            &self.questions,
            &self.remote,
            &self.changes,
            &self.connections,
            &self.messages_kib,
        ];
        held.into_iter().all(|permits| Arc::strong_count(permits) == 1)
            && lock(&self.next_change).elapsed() > Duration::from_secs(1)
            && self.throttled_until().is_none()
    }

    fn throttled_until(&self) -> Option<tokio::time::Instant> {
        self.throttle.as_ref()?.ends()
    }

    fn turns(&self, work: Work) -> &Arc<Semaphore> {
        match work {
            Work::Question => &self.questions,
            Work::Remote => &self.remote,
            Work::Change(_) => &self.changes,
        }
    }

    /// When a change that counts for so many may enter the log; none if that is too far off. What wasn't used within the last
    /// second may be used at once.
    fn change_at(&self, now: Instant, count: u32) -> Option<Instant> {
        let mut next = lock(&self.next_change);
        let begins = (*next).max(now.checked_sub(Duration::from_secs(1)).unwrap_or(now));
        if begins > now + TURN_WAIT {
            return None;
        }
        *next = begins + self.change_every * count;
        Some(begins)
    }

    /// When a large message may be read. What wasn't used within the last second may be used at once.
    fn message_at(&self, bytes: usize) -> tokio::time::Instant {
        let (mut next, now) = (lock(&self.next_message), tokio::time::Instant::now());
        let begins = (*next)
            .clamp(now.checked_sub(Duration::from_secs(1)).unwrap_or(now), now + MESSAGE_WAIT_MAX);
        *next = begins + self.mib_every * kib(bytes) / 1_024;
        begins
    }
}

/// Paces the messages of a credential, by its own account and by that of its org.
struct Sender {
    accounts: [Arc<Account>; 2],
    throttle: Arc<Throttle>,
}

impl Pacer for Sender {
    fn pause(&self, bytes: usize) -> Option<BoxFuture<'static, ()>> {
        if bytes < PACED_BYTES && self.throttle.ends().is_none() {
            return None;
        }
        let (accounts, throttle) = (self.accounts.clone(), self.throttle.clone());
        Some(Box::pin(async move {
            for account in accounts.iter().filter(|_| bytes >= PACED_BYTES) {
                tokio::time::sleep_until(account.message_at(bytes)).await;
            }
            throttle.pause(bytes).await;
        }))
    }

    fn took(&self, time: Duration) {
        self.throttle.took(time);
    }

    fn refused(&self, bytes: usize) {
        self.throttle.refused(bytes);
    }
}

impl Admission {
    /// Admission with these shares.
    pub fn new(shares: Shares, threads: PatientThreads, fresh: Arc<Fresh>) -> Self {
        Self {
            shares,
            fresh,
            accounts: Mutex::default(),
            connections: Mutex::default(),
            threads,
            queued: Arc::default(),
            refused: Mutex::default(),
            refusals: Mutex::default(),
        }
    }

    /// The credential's account, then its org's: so one credential can't keep the others of its org waiting.
    fn accounts(&self, org: &OrgCode, credential: &CredentialId) -> [Arc<Account>; 2] {
        let mut accounts = lock(&self.accounts);
        if accounts.len() > ACCOUNTS_MAX {
            accounts.retain(|_, account| !account.is_idle());
        }
        [Some(credential.clone()), None].map(|whose| {
            accounts
                .entry((org.clone(), whose))
                .or_insert_with_key(|holder| Arc::new(Account::new(&self.shares, holder)))
                .clone()
        })
    }

    /// Refuses a credential something. `counted` has the bytes of the request, if the refusal counts towards its throttle.
    fn refuse(
        &self,
        org: &OrgCode,
        credential: &CredentialId,
        what: &str,
        counted: Option<usize>,
    ) -> ApiError {
        let [own, _org] = self.accounts(org, credential);
        if let (Some(bytes), Some(throttle)) = (counted, &own.throttle)
            && self.fresh.staleness().is_none_or(|by| by <= TURN_WAIT)
        {
            throttle.refused(bytes);
        }
        let mut refused = lock(&self.refused);
        if !refused.get(credential).is_some_and(is_recent) {
            warn!(%org, %credential, what, "an org asks for more than its share, and is refused");
            refused.retain(|_, logged| is_recent(logged));
            refused.insert(credential.clone(), Instant::now());
        }
        let message = match own.throttled_until() {
            Some(ends) => {
                let seconds = ends.duration_since(tokio::time::Instant::now()).as_secs() + 1;
                format!(
                    "this credential went on asking although it was refused, and is throttled on this node for {seconds} s more: nothing was done; ask for less at once"
                )
            }
            None => format!(
                "{what} of `{org}`, or of this credential, are under way on this node: nothing was done; try again later"
            ),
        };
        ApiError::new(ApiError::OVERLOADED, message)
    }

    /// The throttle of a credential; an operator has none.
    pub fn throttle(&self, viewer: &Viewer) -> Option<Arc<Throttle>> {
        let [own, _org] = self.accounts(viewer.org()?, &viewer.credential);
        own.throttle.clone()
    }

    /// What messages on the connections of a credential, and of its org, may take together.
    pub fn message_memory(&self, viewer: &Viewer) -> MessageMemory {
        let accounts = viewer.org().map(|org| self.accounts(org, &viewer.credential));
        let rooms = accounts.iter().flatten().map(|account| account.messages_kib.clone()).collect();
        let pacer = accounts
            .zip(self.throttle(viewer))
            .map(|(accounts, throttle)| Arc::new(Sender { accounts, throttle }) as Arc<dyn Pacer>);
        MessageMemory { rooms, reader: self.threads.messages.clone(), pacer }
    }

    /// Room for a request of so many bytes, now or not at all.
    pub fn hold(&self, viewer: &Viewer, bytes: usize) -> Result<Place, ApiError> {
        let (Some(org), credential) = (viewer.org(), &viewer.credential) else {
            return Ok(Place::default());
        };
        let room = |(account, is_own): (Arc<Account>, bool)| {
            let room = account.memory_kib.clone().try_acquire_many_owned(kib(bytes));
            // Small requests fill this memory only while they wait for other nodes, which isn't the credential's fault.
            room.map_err(|_full| {
                self.refuse(
                    org,
                    credential,
                    "too many requests, or too large ones,",
                    (is_own && bytes >= LARGE_BYTES).then_some(bytes),
                )
            })
        };
        self.accounts(org, credential)
            .into_iter()
            .zip([true, false])
            .map(room)
            .collect::<Result<_, _>>()
            .map(Place::of)
    }

    /// The same, and a turn for its work.
    pub async fn enter(
        &self,
        viewer: &Viewer,
        bytes: usize,
        work: Work,
    ) -> Result<Place, ApiError> {
        let (Some(org), credential) = (viewer.org(), &viewer.credential) else {
            return Ok(Place::default());
        };
        let memory = self.hold(viewer, bytes)?;
        let is_user = matches!(viewer.kind, CredentialKind::User { .. });
        let turn = self.turn(org, credential, work, TURN_WAIT).await;
        Ok(turn
            .map_err(|is_own| self.refuse_turn(org, credential, work, is_own && is_user))?
            .with(memory))
    }

    /// A turn for some work, if it comes within this time and within a second. Otherwise returns whether the credential itself has
    /// all of its turns.
    async fn turn(
        &self,
        org: &OrgCode,
        credential: &CredentialId,
        work: Work,
        wait: Duration,
    ) -> Result<Place, bool> {
        let (until, mut place) =
            (tokio::time::Instant::now() + wait.min(TURN_WAIT), Place::default());
        for (account, is_own) in self.accounts(org, credential).into_iter().zip([true, false]) {
            let turn = account.turns(work).clone().acquire_many_owned(work.places());
            // Never closed.
            place.permits.extend(timeout_at(until, turn).await.map_err(|_late| is_own)?);
            // While a call waits for its throttle, it holds no turn of its org. Questions to other nodes take little of this one's time.
            if let Some(throttle) = account.throttle.as_ref().filter(|_| work != Work::Remote) {
                place.throttled =
                    timeout_at(until, throttle.turn()).await.map_err(|_late| is_own)?;
            }
        }
        place.throttled.iter_mut().for_each(Turn::begin);
        Ok(place)
    }

    /// Refuses a turn. `is_own` says whether the credential has taken all of its own; otherwise others of its org have taken theirs.
    fn refuse_turn(
        &self,
        org: &OrgCode,
        credential: &CredentialId,
        work: Work,
        is_own: bool,
    ) -> ApiError {
        let may_count = match work {
            // Questions that wait for those of other orgs keep their turns meanwhile.
            Work::Question => Arc::strong_count(&self.queued) == 1,
            Work::Remote => false,
            Work::Change(_) => true,
        };
        self.refuse(org, credential, work.too_many(), (is_own && may_count).then_some(0))
    }

    /// Waits for one of some turns that all orgs share.
    async fn shared_turn(&self, turns: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
        let _queued = self.queued.clone();
        // Never closed.
        turns.clone().acquire_owned().await.ok()
    }

    /// Waits until a change of so many bytes may enter the log.
    pub async fn pace(
        &self,
        org: Option<&OrgCode>,
        credential: &CredentialId,
        bytes: usize,
    ) -> Result<(), ApiError> {
        let Some(org) = org else { return Ok(()) };
        let count = u32::try_from(1 + bytes / CHANGE_BYTES).unwrap_or(u32::MAX);
        for (account, is_own) in self.accounts(org, credential).into_iter().zip([true, false]) {
            let at = account.change_at(Instant::now(), count).ok_or_else(|| {
                self.refuse(org, credential, "too many changes", is_own.then_some(0))
            })?;
            tokio::time::sleep_until(at.into()).await;
        }
        Ok(())
    }

    /// Counts the bytes that a change takes in the log and in the audit beyond those of its request: as many as it has, so much has
    /// each node to do. The changes after it wait for them.
    pub fn charge(&self, org: Option<&OrgCode>, credential: &CredentialId, bytes: usize) {
        let time = |account: &Account| {
            account.change_every * u32::try_from(bytes / CHANGE_BYTES).unwrap_or(u32::MAX)
        };
        let accounts = org.into_iter().flat_map(|org| self.accounts(org, credential));
        accounts.for_each(|account| *lock(&account.next_change) += time(&account));
    }

    fn connections(&self, org: Option<&OrgCode>) -> Connections {
        let permits = |count| Arc::new(Semaphore::new(count));
        let new = || Connections {
            standing: permits(CONNECTIONS_MAX),
            served: permits(SERVED_MAX),
            served_patiently: permits(SERVED_MAX),
        };
        lock(&self.connections).entry(org.cloned()).or_insert_with(new).clone()
    }

    /// A place for one more connection; none if the credential or its org has its share.
    pub fn stand(&self, viewer: &Viewer) -> Option<Place> {
        let mut held = vec![self.connections(viewer.org()).standing.try_acquire_owned().ok()?];
        if let Some(org) = viewer.org() {
            let [own, _org] = self.accounts(org, &viewer.credential);
            held.push(own.connections.clone().try_acquire_owned().ok()?);
        }
        Some(Place::of(held))
    }

    /// Serves a connection of an org, or does other work for it, in turns: however many have something to do, a few at a time stand in
    /// the queue of those that are served, and other orgs' wait for these only. `patiently` says that patient threads do it.
    pub async fn in_turn<T>(
        &self,
        org: Option<&OrgCode>,
        patiently: bool,
        work: impl Future<Output = T>,
    ) -> T {
        let Connections { standing, served, served_patiently } = self.connections(org);
        let (mut turns, mut turn, mut work) = (
            PollSemaphore::new(if patiently { served_patiently } else { served }),
            None,
            pin!(work),
        );
        poll_fn(|cx| {
            if turn.is_none() {
                turn = ready!(turns.poll_acquire(cx));
                if CONNECTIONS_MAX - standing.available_permits() > SERVED_MAX {
                    // It keeps its turn while it stands at the end of that queue.
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
            }
            let polled = work.as_mut().poll(cx);
            turn = None;
            polled
        })
        .await
    }

    /// Counts a refused change of an org, and returns whether it is to be logged. Nobody fills the disk with what they may not do.
    pub fn logs_refusal(&self, org: Option<&OrgCode>) -> bool {
        let mut refusals = lock(&self.refusals);
        let (since, count) = refusals.entry(org.cloned()).or_insert_with(|| (Instant::now(), 0));
        if since.elapsed() > TOLD_EVERY {
            (*since, *count) = (Instant::now(), 0);
        }
        *count += 1;
        *count <= REFUSALS_LOGGED_MAX
    }

    /// What the node's status says while somebody is refused. It names nobody: whoever sees it may not know of all orgs.
    pub fn alarm(&self) -> Option<String> {
        let is_throttled =
            lock(&self.accounts).values().any(|account| account.throttled_until().is_some());
        let is_refused = lock(&self.refused).values().any(is_recent);
        let what = match (is_throttled, is_refused) {
            (true, _) => {
                "a credential goes on asking although it is refused, and is throttled: the log of this node names it; correct its program, or revoke it"
            }
            (false, true) => {
                "an org asks for more than its share and is refused: the log of this node names it, `[shares]` in its configuration sets the share"
            }
            (false, false) => return None,
        };
        Some(what.to_owned())
    }
}

fn is_recent(at: &Instant) -> bool {
    at.elapsed() < TOLD_EVERY
}

impl App {
    /// Answers a question that takes long: in its turn, and on threads that leave the processor to checks. It keeps its place
    /// until it has ended, whether its caller is there or not.
    pub async fn ask<T, F>(
        &self,
        viewer: Viewer,
        bytes: usize,
        question: impl FnOnce(Self, Viewer) -> F,
    ) -> Result<T, ApiError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, ApiError>> + Send + 'static,
    {
        let place = self.admission.enter(&viewer, bytes, Work::Question).await?;
        let answer = question(self.clone(), viewer);
        let asked = self.admission.threads.questions.spawn(async move {
            let answer = answer.await;
            drop(place);
            answer
        });
        asked.await.map_err(|ended| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the question ended early: {ended}"))
        })?
    }

    /// What a change of so many bytes holds until Raft is done with it. Its credential may have been let in by another node.
    pub async fn admit_change(
        &self,
        org: Option<&OrgCode>,
        credential: &CredentialId,
        bytes: usize,
    ) -> Result<Place, ApiError> {
        let Some(org) = org else { return Ok(Place::default()) };
        self.turn(org, credential, Work::Change(bytes), TURN_WAIT).await
    }

    /// A turn for work that needs other nodes.
    async fn turn(
        &self,
        org: &OrgCode,
        credential: &CredentialId,
        work: Work,
        wait: Duration,
    ) -> Result<Place, ApiError> {
        let turn = self.admission.turn(org, credential, work, wait).await;
        turn.map_err(|is_own| {
            // Without a majority none of it ends, and the org has not asked for too much.
            if self.fresh.staleness().is_none_or(|by| by > TURN_WAIT) {
                return ApiError::new(ApiError::UNAVAILABLE, "earlier calls wait for a majority of the nodes: try again, a change with the same id");
            }
            self.admission.refuse_turn(org, credential, work, is_own)
        })
    }

    /// Does work that others wait for, once it has one of some turns. The turn is the work's: a caller who goes away doesn't free it.
    pub(super) async fn in_its_turn<T: Send + 'static>(
        &self,
        turns: &Arc<Semaphore>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let turn = self.admission.shared_turn(turns).await;
        let working = self.admission.threads.questions.spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        working.await
    }

    /// What a check holds while it waits for the view that it is asked of; nothing if it needn't wait. Callers who get no turn are
    /// told before their deadline: otherwise they would take the node for one that has failed.
    pub async fn admit_check(
        &self,
        viewer: &Viewer,
        at: &At,
        bytes: usize,
        deadline: Instant,
    ) -> Result<Place, ApiError> {
        let work = match at {
            At::Local => return Ok(Place::default()),
            At::MaxStaleness(ms)
                if self.fresh.staleness().is_some_and(|s| s <= Duration::from_millis(*ms)) =>
            {
                return Ok(Place::default());
            }
            At::AtLeast(_) => return self.admission.hold(viewer, bytes),
            At::MaxStaleness(_) | At::Linearizable => Work::Remote,
            At::AtExactly(_) => Work::Question,
        };
        let Some(org) = viewer.org() else { return Ok(Place::default()) };
        let memory = self.admission.hold(viewer, bytes)?;
        Ok(self.turn(org, &viewer.credential, work, time_left(deadline)).await?.with(memory))
    }
}

#[cfg(test)]
mod tests;
