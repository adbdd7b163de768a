//! Finds or removes faults in the memory from which checks are answered.

use std::sync::{Arc, Weak};

use bailiwick_decide::index::Index;
use tokio::sync::oneshot;

use super::Shared;
use super::apply::Request;
use crate::fault::{Fault, FaultKind};

/// Compares the whole state with its database, and then builds the index again.
pub(crate) async fn run(shared: &Shared) -> Result<(), Fault> {
    let stored = shared.stored.clone();
    let compare = move || stored.pin().scan(&mut |_, _, _| Ok(()));
    shared.driver.run("state verifier", compare).await?;

    // An index has no rows, and two indexes of one state number their records differently. It
    // cannot be compared with anything, so it is replaced.
    let state = call(shared, Request::BeginIndex).await?;
    let index = shared.driver.run("index builder", move || Ok(Index::build(&state))).await?;
    let view = call(shared, |answer| Request::FinishIndex(Box::new(index), answer)).await?;

    if let Some(view) = view {
        shared.views.publish_index(view);
    }
    Ok(())
}

/// Sends a request to the applier, and waits for its result.
async fn call<T>(
    shared: &Shared,
    request: impl FnOnce(oneshot::Sender<T>) -> Request,
) -> Result<T, Fault> {
    let stopped = || Fault::new(FaultKind::Stopped, "storage", "the state machine has stopped");
    let applier: Arc<_> = shared.applier.get().and_then(Weak::upgrade).ok_or_else(stopped)?;

    let (answer, result) = oneshot::channel();
    applier.send(request(answer)).await?;
    result.await.map_err(|_gone| stopped())
}
