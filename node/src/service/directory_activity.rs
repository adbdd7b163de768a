//! When each directory last sent this node an authenticated request. A request that changes nothing
//! leaves no trace in the replicated state, so the times are kept in memory, and a restart loses
//! them.

use std::collections::HashMap;

use bailiwick_policy::ids::{ApplicationId, OrgCode, Tick};
use parking_lot::Mutex;

#[derive(Default)]
pub(super) struct DirectoryActivity(Mutex<HashMap<(OrgCode, ApplicationId), Tick>>);

impl DirectoryActivity {
    pub fn record(&self, org: &OrgCode, directory: &ApplicationId, at: Tick) {
        let mut times = self.0.lock();
        let last = times.entry((org.clone(), directory.clone())).or_insert(at);
        *last = at.max(*last);
    }

    pub fn last(&self, org: &OrgCode, directory: &ApplicationId) -> Option<Tick> {
        self.0.lock().get(&(org.clone(), directory.clone())).copied()
    }
}
