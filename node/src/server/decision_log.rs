//! Starts and ends the decision log of a node or a follower.

use std::path::Path;
use std::time::Duration;

use bailiwick_pdp::Pdp;
use bailiwick_pdp::decision_log::{DecisionLog, Settings, Target};
use bailiwick_storage::disk_free;

use crate::config;

pub fn start_decision_log(config: Option<config::DecisionLog>) -> Result<DecisionLog, String> {
    let Some(config) = config else { return Ok(DecisionLog::default()) };
    let config::DecisionLog { file, rotate_bytes, one_in, all_denials, identities, properties } =
        config;

    let target = if file == Path::new("-") {
        Target::Stdout
    } else {
        Target::File { path: file, rotate_bytes, has_space: has_free_space }
    };
    DecisionLog::start(target, Settings { one_in, all_denials, identities, properties })
        .map_err(|error| format!("`decision_log`: {error}"))
}

pub async fn flush_decision_log(pdp: &Pdp) {
    let log = pdp.decision_log().clone();
    let flush = tokio::task::spawn_blocking(move || log.flush());

    // The reader of the decision log may have stopped reading.
    drop(tokio::time::timeout(Duration::from_secs(1), flush).await);
}

/// Whether a log file may grow. It may share its disk with the data, and changes are rejected once
/// that is full. If the free space is unknown, the file may grow.
fn has_free_space(file: &Path) -> bool {
    disk_free(file).ok().is_none_or(|space| space.has_spare_room())
}
