//! The resources of this process: open files and memory.

use bailiwick_rpc::open_files::{self, OPEN_FILES_NEEDED};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::warn;

/// Raises the limit on open files as far as the system allows, and fits the listeners to it.
pub fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum.or(Some(OPEN_FILES_NEEDED as u64)), ..limit };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        warn!(%error, "cannot raise the limit on open files");
    }

    open_files::set_limit(open_file_limit());
}

/// The alarm for a limit on open files that is too low.
pub(crate) fn open_file_alarm() -> Option<String> {
    let allowed = Some(open_file_limit()).filter(|limit| *limit < OPEN_FILES_NEEDED)?;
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

fn open_file_limit() -> usize {
    let limit = getrlimit(Resource::Nofile).current;
    limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX)
}
