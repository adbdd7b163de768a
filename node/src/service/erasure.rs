//! Removes an erased user from what this node keeps outside the state. `denials` follows the
//! erasures itself.

use tokio::sync::broadcast::error::RecvError;
use tracing::warn;

use super::Inner;

/// Follows the erasures that this node applies. Never returns.
pub(super) async fn run(service: &Inner) {
    let mut erasures = service.views.subscribe_erasures();
    loop {
        match erasures.recv().await {
            Ok(redactor) => {
                service.directory_activity.forget_skipped(redactor.org());
                service.usage.prune().await;
            }
            Err(RecvError::Lagged(erasures)) => {
                warn!(erasures, "erased users may stay in directory activity until a restart");
            }
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
}
