//! The resources of this process: open files and memory.

use bailiwick_pdp::admission::CONNECTIONS_MAX;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::warn;

/// Open file limit that a node needs. A lower limit raises an alarm.
///
/// The connections of two listeners, plus unauthenticated connections, peers and storage files.
// limits.md: node
const OPEN_FILES_NEEDED: u64 = 2 * CONNECTIONS_MAX as u64 + 4_096;

/// Raises the limit on open files as far as the system allows. With the usual default of 1,024,
/// unauthenticated clients could keep the storage from opening its own files.
pub fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum.or(Some(OPEN_FILES_NEEDED)), ..limit };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        warn!(%error, "cannot raise the limit on open files");
    }
}

/// The alarm for a limit on open files that is too low.
pub(crate) fn open_file_alarm() -> Option<String> {
    let allowed = getrlimit(Resource::Nofile).current.filter(|limit| *limit < OPEN_FILES_NEEDED)?;
    Some(format!(
        "the limit on open files is {allowed}, but the node may need {OPEN_FILES_NEEDED}: raise \
         it (`LimitNOFILE=` in the service unit, or `ulimit -Hn`)"
    ))
}

/// The resident memory of this process, or 0 if the kernel does not report it.
pub(crate) fn resident_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let field = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = field.and_then(|field| field.split_whitespace().next()?.parse::<u64>().ok());
    kib.unwrap_or(0) * 1024
}
