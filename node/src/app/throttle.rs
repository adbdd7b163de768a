//! Throttling: a credential that goes on asking although it is refused gets little of the node's time, for a minute or more.
//!
//! Limits on what is under way don't bound that time: the next call begins when one ends, and a refusal takes time too. Low priorities
//! don't hide it from checks either, since a thread that has the processor may keep it for milliseconds.
//!
//! A throttled credential has a percentage of one processor for serving its connections: while that is used up they aren't read, and
//! TCP holds the sender back. It has as much again for its long questions and its changes. So its checks go on slowly, however long
//! its other work takes.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bailiwick_policy::ids::{CredentialId, OrgCode};
use bailiwick_rpc::transport::LARGE_BYTES;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep_until};
use tracing::warn;

use super::admission::lock;

/// How long a credential is throttled. Refusals meanwhile don't prolong that: the throttle causes them, and would never end.
const LASTS: Duration = Duration::from_secs(60);
/// That time doubles, up to this, whenever a credential is throttled again within a minute after the end.
const LASTS_MAX: Duration = Duration::from_secs(8 * 60);
/// Refusals that a credential may have on its count. A refusal counts once more for each 64 KiB of a request that found no room.
const REFUSALS_MAX: u32 = 50;
/// A call that the credential may never make counts as so many refusals.
const FORBIDDEN_WEIGHT: u32 = 5;
/// The time after which one refusal is taken off the count.
const FORGOTTEN_AFTER: Duration = Duration::from_millis(100);
/// Refusals beyond the limit that are counted. They are forgotten a little later than a call that is sent again is refused again.
const EXCESS_MAX: u32 = 15;
/// How long the count may stay above the limit. A single burst throttles nobody: its sender hadn't been told yet.
const TOLERATED: Duration = Duration::from_secs(1);
/// The longest pause between small messages. A single connection waits for less than the time after which the client library takes a
/// node for failed; several wait one after the other.
const PAUSE_MAX: Duration = Duration::from_millis(250);
/// The time that a new connection counts for. Its handshake is over before its credential is known.
const HANDSHAKE: Duration = Duration::from_millis(1);

/// The throttle of one credential on this node.
#[derive(Debug)]
pub struct Throttle {
    org: OrgCode,
    credential: CredentialId,
    percent: u32,
    /// False if it is off. Then checks take no lock.
    may_be_on: AtomicBool,
    refusals: Mutex<Refusals>,
    connections: Budget,
    /// The same time, with pauses of their full length. Large messages wait for these: each takes more than a short pause makes up for.
    large_messages: Budget,
    work: Budget,
}

#[derive(Debug)]
struct Refusals {
    /// When all of them are forgotten.
    forgotten_at: Instant,
    /// The last refusal before which the count was within the limit.
    within_limit_at: Instant,
    throttled_until: Instant,
    /// How long the last throttle lasted; zero before the first.
    lasted: Duration,
}

/// Time that is given in turns, each followed by a pause in proportion to its length.
#[derive(Debug)]
struct Budget {
    turn: Arc<Semaphore>,
    paused_until: Mutex<Instant>,
    pause_max: Duration,
}

impl Budget {
    fn new(pause_max: Duration) -> Self {
        Self {
            turn: Arc::new(Semaphore::new(1)),
            paused_until: Mutex::new(Instant::now()),
            pause_max,
        }
    }

    /// Waits for the turns of those who came earlier, and for the pause after them.
    async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        // Never closed.
        let turn = self.turn.clone().acquire_owned().await.ok();
        // What is counted meanwhile is left to the next turn. Waking up counts too, and would put this one off for ever.
        let until = *lock(&self.paused_until);
        if until > Instant::now() {
            sleep_until(until).await;
        }
        turn
    }
}

/// The turn of one piece of work. The time from [`begin`](Self::begin) until it is dropped counts.
#[derive(Debug)]
pub struct Turn {
    throttle: Arc<Throttle>,
    began: Option<Instant>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl Turn {
    /// Notes that the work begins.
    pub fn begin(&mut self) {
        self.began = Some(Instant::now());
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.throttle.charge(
            &self.throttle.work,
            self.began.map_or(Duration::ZERO, |began| began.elapsed()),
        );
    }
}

impl Throttle {
    /// A throttle that is off. While it is on, each budget has `percent` of one processor, from 1 to 100.
    pub fn new(org: OrgCode, credential: CredentialId, percent: u32) -> Self {
        let now = Instant::now();
        let refusals = Mutex::new(Refusals {
            forgotten_at: now,
            within_limit_at: now,
            throttled_until: now,
            lasted: Duration::ZERO,
        });
        let [connections, large_messages, work] = [PAUSE_MAX, LASTS, LASTS].map(Budget::new);
        Self {
            org,
            credential,
            percent,
            may_be_on: AtomicBool::new(false),
            refusals,
            connections,
            large_messages,
            work,
        }
    }

    /// When it ends; none if it is off.
    pub fn ends(&self) -> Option<Instant> {
        if !self.may_be_on.load(Ordering::Relaxed) {
            return None;
        }
        let refusals = lock(&self.refusals);
        let is_on = refusals.throttled_until > Instant::now();
        self.may_be_on.store(is_on, Ordering::Relaxed);
        is_on.then_some(refusals.throttled_until)
    }

    /// Adds the pause that follows so much time. No pause outlasts the throttle.
    fn charge(&self, budget: &Budget, time: Duration) {
        let Some(ends) = self.ends() else { return };
        let (mut until, now) = (lock(&budget.paused_until), Instant::now());
        *until = ((*until).max(now) + time * (100 - self.percent) / self.percent)
            .min(now + budget.pause_max)
            .min(ends);
    }

    /// Waits until a piece of work may begin. Returns none at once if the throttle is off.
    pub async fn turn(self: &Arc<Self>) -> Option<Turn> {
        self.ends()?;
        let permit = self.work.turn().await;
        // Whoever has waited for the throttle's end holds up no others.
        self.ends()?;
        Some(Turn { throttle: self.clone(), began: None, _permit: permit })
    }

    /// Waits until a message of so many bytes may be read.
    pub async fn pause(&self, bytes: usize) {
        if self.ends().is_some() {
            let budget = if bytes < LARGE_BYTES { &self.connections } else { &self.large_messages };
            drop(budget.turn().await);
        }
    }

    /// Counts time that its connections have taken.
    pub fn took(&self, time: Duration) {
        self.charge(&self.connections, time);
        self.charge(&self.large_messages, time);
    }

    /// Counts a call that was refused as too much. `bytes` are those of a request that found no room, and 0 for anything else.
    pub fn refused(&self, bytes: usize) {
        self.count(u32::try_from(1 + bytes / LARGE_BYTES).unwrap_or(u32::MAX), TOLERATED);
    }

    /// Counts a call that the credential may never make. No working program sends a burst of these.
    pub fn forbidden(&self) {
        self.count(FORBIDDEN_WEIGHT, Duration::ZERO);
    }

    fn count(&self, count: u32, tolerated: Duration) {
        let (mut refusals, now) = (lock(&self.refusals), Instant::now());
        if refusals.throttled_until > now {
            return;
        }
        let (before, limit) =
            (refusals.forgotten_at.max(now), now + FORGOTTEN_AFTER * REFUSALS_MAX);
        refusals.forgotten_at =
            (before + FORGOTTEN_AFTER * count).min(limit + FORGOTTEN_AFTER * EXCESS_MAX);
        if before <= limit {
            refusals.within_limit_at = now;
        } else if now >= refusals.within_limit_at + tolerated {
            let is_again = now < refusals.throttled_until + LASTS;
            refusals.lasted =
                if is_again { (2 * refusals.lasted).clamp(LASTS, LASTS_MAX) } else { LASTS };
            refusals.throttled_until = now + refusals.lasted;
            self.may_be_on.store(true, Ordering::Relaxed);
            warn!(org = %self.org, credential = %self.credential, seconds = refusals.lasted.as_secs(), "a credential goes on asking although it is refused, and is throttled");
        }
    }
}

/// Serves a connection, and counts the time that this takes while its credential's throttle is on.
pub async fn metered(throttle: Option<Arc<Throttle>>, connection: impl Future<Output = ()>) {
    let mut connection = pin!(connection);
    throttle.iter().for_each(|throttle| throttle.took(HANDSHAKE));
    poll_fn(|cx| {
        let timed = throttle
            .as_ref()
            .filter(|throttle| throttle.ends().is_some())
            .map(|throttle| (throttle, Instant::now()));
        let polled = connection.as_mut().poll(cx);
        timed.inspect(|(throttle, began)| throttle.took(began.elapsed()));
        polled
    })
    .await;
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, sleep};

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn throttle() -> Arc<Throttle> {
        Arc::new(Throttle::new("acme".parse().expect("a code"), "a".parse().expect("an id"), 1))
    }

    fn throttled() -> Arc<Throttle> {
        let throttle = throttle();
        (0..2 * REFUSALS_MAX).for_each(|_| throttle.forbidden());
        throttle
    }

    /// How long the next message is held back.
    async fn pause(throttle: &Throttle) -> Duration {
        let began = Instant::now();
        throttle.pause(0).await;
        began.elapsed()
    }

    /// Whether a credential is throttled that is refused so many requests of so many bytes at once, again and again after a time.
    async fn is_throttled_by(at_once: u32, bytes: usize, every: Duration) -> bool {
        let throttle = throttle();
        for _ in 0..200 {
            (0..at_once).for_each(|_| throttle.refused(bytes));
            if throttle.ends().is_some() {
                return true;
            }
            advance(every).await;
        }
        false
    }

    #[tokio::test(start_paused = true)]
    async fn a_credential_is_throttled_only_for_refusals_that_go_on() {
        assert!(!is_throttled_by(1, 0, 100 * MS).await, "ten a second");
        assert!(is_throttled_by(2, 0, 100 * MS).await, "twenty a second");
        assert!(!is_throttled_by(10_000, 8 << 20, 2_000 * MS).await, "bursts, however large");
        assert!(
            is_throttled_by(100, 0, 1_010 * MS).await,
            "calls that are sent again at once, and wait for a second"
        );
        assert!(is_throttled_by(1, 1 << 20, 500 * MS).await, "few large ones");
    }

    #[tokio::test(start_paused = true)]
    async fn refusals_that_a_throttle_causes_do_not_prolong_it() {
        let (throttle, began) = (throttled(), Instant::now());
        while began.elapsed() < LASTS {
            assert!(throttle.ends().is_some());
            (0..100).for_each(|_| throttle.refused(0));
            advance(100 * MS).await;
        }
        throttle.refused(0);
        assert_eq!(throttle.ends(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_forbidden_call_each_second_is_borne_and_a_dozen_at_once_are_not() {
        let throttle = throttle();
        for _ in 0..100 {
            throttle.forbidden();
            advance(Duration::from_secs(1)).await;
        }
        assert_eq!(throttle.ends(), None);
        (0..12).for_each(|_| throttle.forbidden());
        assert!(throttle.ends().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_throttle_doubles_while_its_credential_begins_again_at_once() {
        let throttle = throttle();
        let minutes = async |after| {
            advance(after).await;
            (0..2 * REFUSALS_MAX).for_each(|_| throttle.forbidden());
            let lasts = throttle.ends().expect("it is on") - Instant::now();
            advance(lasts).await;
            lasts.as_secs() / 60
        };
        for expected in [1, 2, 4, 8, 8] {
            assert_eq!(minutes(MS).await, expected);
        }
        assert_eq!(minutes(LASTS).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn work_has_its_percentage_however_many_ask_at_once_and_each_gets_turns() {
        let (throttle, end) = (throttled(), Instant::now() + Duration::from_secs(20));
        let worker = async || {
            let mut turns = 0;
            while let Ok(Some(mut turn)) = tokio::time::timeout_at(end, throttle.turn()).await {
                turn.begin();
                sleep(2 * MS).await;
                turns += 1;
            }
            turns
        };
        let turns = futures::future::join_all((0..10).map(|_| worker())).await;
        assert!(
            turns.iter().all(|turns| (10..=11).contains(turns)),
            "a hundredth of 20 s is 100 turns of 2 ms: {turns:?}"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn long_work_holds_back_no_messages_and_nothing_beyond_the_end() {
        let (throttle, began) = (throttled(), Instant::now());
        let mut turn = throttle.turn().await.expect("it is on");
        turn.begin();
        sleep(Duration::from_secs(10)).await;
        drop(turn);
        assert_eq!(pause(&throttle).await, Duration::ZERO);
        assert!(throttle.turn().await.is_none());
        assert_eq!(began.elapsed(), LASTS);
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_time_saves_nothing_up_and_a_new_connection_counts() {
        let throttle = throttled();
        advance(Duration::from_secs(30)).await;
        throttle.took(2 * MS);
        assert_eq!(pause(&throttle).await, 198 * MS);
        metered(Some(throttle.clone()), async {}).await;
        assert_eq!(pause(&throttle).await, 99 * HANDSHAKE);
    }

    #[tokio::test(start_paused = true)]
    async fn time_that_is_counted_during_a_pause_does_not_prolong_it() {
        let throttle = throttled();
        throttle.took(2 * MS);
        let others = async {
            loop {
                sleep(10 * MS).await;
                throttle.took(MS);
            }
        };
        tokio::select! {
            paused = pause(&throttle) => assert_eq!(paused, 198 * MS),
            () = others => {}
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_large_messages_wait_for_the_whole_of_a_long_pause() {
        let throttle = throttled();
        let began = Instant::now();
        throttle.took(100 * MS);
        assert_eq!(pause(&throttle).await, PAUSE_MAX);
        throttle.pause(LARGE_BYTES).await;
        assert_eq!(began.elapsed(), 9_900 * MS);
    }
}
