//! When each directory last sent this node an authenticated request, and what the node skipped in
//! its requests. Neither leaves a trace in the replicated state, so both are kept in memory, and a
//! restart loses them.

use std::collections::{HashMap, VecDeque};

use bailiwick_policy::ids::{ApplicationId, OrgCode, Tick};
use bailiwick_rpc::call::Skipped;
use parking_lot::Mutex;

/// The skipped parts that are kept for each directory.
const SKIPPED_KEPT: usize = 10;

#[derive(Default)]
pub(super) struct DirectoryActivity(Mutex<HashMap<(OrgCode, ApplicationId), Activity>>);

#[derive(Default)]
struct Activity {
    last_request: Tick,
    /// Newest first.
    skipped: VecDeque<Skipped>,
}

impl DirectoryActivity {
    pub fn record(&self, org: &OrgCode, directory: &ApplicationId, at: Tick) {
        let mut all = self.0.lock();
        let activity = all.entry((org.clone(), directory.clone())).or_default();
        activity.last_request = at.max(activity.last_request);
    }

    pub fn last(&self, org: &OrgCode, directory: &ApplicationId) -> Option<Tick> {
        self.0.lock().get(&(org.clone(), directory.clone())).map(|it| it.last_request)
    }

    pub fn record_skipped(&self, org: &OrgCode, skipped: Skipped) {
        let mut all = self.0.lock();
        let kept = &mut all.entry((org.clone(), skipped.directory.clone())).or_default().skipped;
        kept.retain(|earlier| earlier.message != skipped.message);
        kept.push_front(skipped);
        kept.truncate(SKIPPED_KEPT);
    }

    pub fn skipped(&self, org: &OrgCode) -> Vec<Skipped> {
        let all = self.0.lock();
        all.iter().filter(|(key, _)| key.0 == *org).flat_map(|(_, it)| it.skipped.clone()).collect()
    }

    /// Drops an organisation's messages, which can name an erased user.
    pub fn forget_skipped(&self, org: &OrgCode) {
        let mut all = self.0.lock();
        all.iter_mut().filter(|(key, _)| key.0 == *org).for_each(|(_, it)| it.skipped.clear());
    }
}
