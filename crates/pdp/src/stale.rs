//! Answers from the last known policy, for a node that cannot confirm that its state is current.
//!
//! Replicated time stands still without a leader. A stale node therefore applies the time limits
//! that have come due to a private copy of its view, with the plan that a leader would use.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{RequestId, Tick};
use bailiwick_policy::plan::plan;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::freshness::millis_rounded_up;

/// Why a node that is not fresh does not answer from its last known policy either.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StaleRefusal {
    #[error("`serve_stale_ms` is not set")]
    Disabled,
    #[error("its state has diverged")]
    Diverged,
    #[error("it is not a member of the cluster")]
    NotMember,
    #[error("it has just started, and is still waiting for a leader or catching up")]
    Starting,
    #[error("the age of its state is unknown: see its log")]
    AgeUnknown,
    #[error("its state is older than `serve_stale_ms`")]
    TooOld,
    #[error("it cannot apply the time limits that are due")]
    TimeLimits,
}

/// The operator's choice to serve stale answers, and the view that serves them.
#[derive(Default)]
pub struct StaleAnswers {
    /// The greatest acceptable staleness in milliseconds, or 0 if stale answers are disabled.
    age_max_ms: AtomicU64,
    was_ever_enabled: AtomicBool,
    /// Is cancelled when stale answers are first enabled.
    pub enabled: CancellationToken,
    advanced: Mutex<Option<Advanced>>,
}

/// A view with time limits applied, and the replicated view that it was derived from.
struct Advanced {
    from: Arc<PolicyView>,
    view: Arc<PolicyView>,
}

impl StaleAnswers {
    pub fn set_age_max(&self, age_max: Option<Duration>) {
        if age_max.is_some() {
            self.was_ever_enabled.store(true, Ordering::SeqCst);
            self.enabled.cancel();
        }
        self.age_max_ms.store(age_max.map_or(0, millis_rounded_up), Ordering::SeqCst);
    }

    /// The greatest acceptable staleness, or `None` if stale answers are disabled.
    pub fn age_max(&self) -> Option<Duration> {
        Some(Duration::from_millis(self.age_max_ms.load(Ordering::SeqCst)))
            .filter(|age| !age.is_zero())
    }

    /// Whether an answer may be stale. It may have been decided before they were disabled again.
    pub fn was_ever_enabled(&self) -> bool {
        self.was_ever_enabled.load(Ordering::SeqCst)
    }

    /// Returns `latest` with every time limit up to `now` applied. The revision stays the same. If
    /// `now` moves backwards, what has expired stays expired.
    pub fn view_at(
        &self,
        latest: Arc<PolicyView>,
        now: Tick,
    ) -> Result<Arc<PolicyView>, StaleRefusal> {
        // Concurrent checks wait here, so that none of them uses a grant that has expired.
        let mut advanced = self.advanced.lock();
        let mut view = match advanced.take_if(|known| !Arc::ptr_eq(&known.from, &latest)) {
            Some(_outdated) => latest.clone(),
            None => advanced.as_ref().map_or(&latest, |known| &known.view).clone(),
        };
        // One tick removes a limited number of expired objects.
        while view.state.next_flip().is_some_and(|due| due <= now) {
            view = Arc::new(tick(&view, now).ok_or(StaleRefusal::TimeLimits)?);
            *advanced = Some(Advanced { from: latest.clone(), view: view.clone() });
        }
        Ok(view)
    }

    /// Frees the private view, which a fresh node does not need.
    pub fn release(&self) {
        self.advanced.lock().take();
    }
}

/// The view after a tick, or `None` if the tick changes nothing.
fn tick(view: &PolicyView, to: Tick) -> Option<PolicyView> {
    let envelope = Envelope {
        request_id: RequestId(0),
        actor: Actor::System,
        proposed_at: to,
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Command::Tick { to },
    };
    let planned = plan(&view.state, &envelope, to).ok()?;
    let mut state = planned.after?;
    state.revision = view.revision;
    let mut index = view.index.clone();
    index.apply(&state, &planned.changes);
    Some(PolicyView::with_index(index, state))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::ids::Revision;
    use bailiwick_policy::state::State;
    use bailiwick_rpc::api::At;
    use futures::future::BoxFuture;

    use super::*;
    use crate::StateSource;
    use crate::consistency::{ReadError, ReadView, Reader};
    use crate::freshness::Freshness;

    /// A restarted node that has not reached a leader.
    struct Restarted {
        age: Duration,
        is_diverged: bool,
        freshness: Freshness,
    }

    impl StateSource for Restarted {
        fn view(&self) -> Arc<PolicyView> {
            Arc::new(PolicyView::new(State::default()))
        }

        fn freshness(&self) -> &Freshness {
            &self.freshness
        }

        fn last_known_age(&self) -> Result<Duration, StaleRefusal> {
            Ok(self.age)
        }

        fn corruption(&self) -> Option<Arc<String>> {
            self.is_diverged.then(Arc::default)
        }

        fn now(&self) -> Tick {
            Tick(0)
        }

        fn read_barrier(&self) -> BoxFuture<'_, Option<ReadView>> {
            Box::pin(async move { None })
        }

        fn wait_for(&self, _: Revision) -> BoxFuture<'_, bool> {
            Box::pin(async move { true })
        }

        fn view_at(&self, _: Revision) -> BoxFuture<'_, Result<Arc<PolicyView>, ReadError>> {
            Box::pin(async move { Ok(self.view()) })
        }
    }

    /// A reader with a staleness bound of 5 s.
    fn reader(age_s: u64, age_max_s: Option<u64>, is_diverged: bool) -> Reader {
        let age = Duration::from_secs(age_s);
        let source = Restarted { age, is_diverged, freshness: Freshness::default() };
        let reader = Reader::new(Arc::new(source), Duration::from_secs(5));
        reader.set_stale_answers(age_max_s.map(Duration::from_secs));
        reader
    }

    #[test]
    fn a_stale_view_needs_the_setting_an_acceptable_age_and_a_correct_state() {
        let staleness = |reader: Reader| reader.read_stale().map(|read| read.staleness_ms());
        assert_eq!(staleness(reader(60, Some(60), false)), Ok(60_000));
        assert_eq!(staleness(reader(61, Some(60), false)), Err(StaleRefusal::TooOld));
        assert_eq!(staleness(reader(10, None, false)), Err(StaleRefusal::Disabled));
        assert_eq!(staleness(reader(10, Some(60), true)), Err(StaleRefusal::Diverged));
    }

    #[tokio::test]
    async fn an_unconfirmed_view_is_never_taken_for_fresh_however_young() {
        let reader = reader(1, Some(60), false);
        assert!(reader.is_stale(reader.read_stale().unwrap().staleness_ms()));
        assert!(reader.is_serving_stale() && reader.readiness().is_err());
        assert!(reader.read(&At::Local).await.is_err());
    }
}
