//! Stops a long report whose caller no longer waits for it.
//!
//! A cancelled report unwinds, as a query does in rust-analyzer. It has no result at all, so
//! nothing incomplete can be returned, cached or hashed, and no signature mentions cancellation.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

thread_local! {
    /// The cancellation of the work that this thread is running.
    static CURRENT: RefCell<Option<Cancellation>> = const { RefCell::new(None) };
}

/// Abandons the current report if it has been cancelled. Outside [`Cancellation::run`], this does
/// nothing.
///
/// Call it first in each iteration of a loop over users, stores or revisions. It costs a few
/// nanoseconds, and there is no result to handle:
///
/// ```text
/// for user in org.users.values() {
///     cancel::checkpoint();
///     rows.push(describe(user));
/// }
/// ```
///
/// The call may not return. So store a value in a shared cache only once it is complete, and do not
/// hold a `std::sync::Mutex` across the call, which would poison it.
pub fn checkpoint() {
    if CURRENT.with_borrow(|current| current.as_ref().is_some_and(Cancellation::is_cancelled)) {
        // Unlike a panic, this does not run the panic hook.
        resume_unwind(Box::new(Cancelled));
    }
}

/// A flag that cancels work from another thread. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Cancellation(Arc<AtomicBool>);

impl Cancellation {
    /// Makes the work stop at its next [`checkpoint`].
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Runs work on this thread. Returns its complete result, or `None` if it was cancelled.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> Option<T> {
        if self.is_cancelled() {
            return None;
        }

        let outer = CURRENT.replace(Some(self.clone()));
        let result = catch_unwind(AssertUnwindSafe(work));
        CURRENT.set(outer);

        match result {
            Ok(value) => Some(value),
            Err(payload) if payload.is::<Cancelled>() => None,
            Err(panic) => resume_unwind(panic),
        }
    }

    fn is_cancelled(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// The payload with which a cancelled report unwinds.
struct Cancelled;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cancelled_work_stops_at_its_next_checkpoint_without_a_result() {
        let cancellation = Cancellation::default();
        let mut finished = 0;
        let result = cancellation.run(|| {
            for step in 0..10 {
                checkpoint();
                if step == 2 {
                    cancellation.cancel();
                }
                finished += 1;
            }
        });
        assert_eq!((result, finished), (None, 3));

        // Later work on the same thread is not affected.
        checkpoint();
        assert_eq!(Cancellation::default().run(checkpoint), Some(()));
    }

    #[test]
    fn work_that_is_cancelled_beforehand_never_starts() {
        let cancellation = Cancellation::default();
        cancellation.cancel();
        assert_eq!(cancellation.run(|| 1), None);
    }

    #[test]
    fn a_panic_is_not_mistaken_for_a_cancellation() {
        let result =
            catch_unwind(|| Cancellation::default().run(|| "a bug".parse::<u8>().unwrap()));
        assert!(result.is_err());
    }
}
