//! Removes an erased user from what this node keeps outside the state.

use tokio::sync::broadcast::error::RecvError;
use tracing::warn;

use super::Inner;

/// Follows the erasures that this node applies. Never returns.
pub(super) async fn run(service: &Inner) {
    let mut erasures = service.views.subscribe_erasures();
    loop {
        match erasures.recv().await {
            Ok(redactor) => {
                let is_theirs = |text: &str| redactor.is_mentioned_in(text);
                service.pdp.deny_feed().forget(redactor.org().as_str(), is_theirs);
                service.directory_activity.forget_skipped(redactor.org());
                service.usage.prune().await;
            }
            Err(RecvError::Lagged(erasures)) => {
                warn!(erasures, "erased users stay in the deny feed until this node restarts");
            }
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
}
