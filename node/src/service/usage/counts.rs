//! This node's usage marks: the first and last use of each grant. They are held in memory, and
//! changed marks are written behind to the node's own database.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_storage::{Fault, UsageMark, UsageRead, UsageStore, UsageWindow};
use tracing::{info, warn};

/// The most marks. Each takes about 100 bytes.
const MARKS_MAX: usize = if cfg!(test) { 1 << 14 } else { 1 << 20 };
/// The number of marks at which pruning starts, and how often it runs. Pruning scans all grants.
const PRUNE_THRESHOLD: usize = MARKS_MAX / 8;
const PRUNE_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// The marks of all orgs, and the store that persists them.
pub struct Counts {
    store: UsageStore,
    window: UsageWindow,
    /// Keyed by org, then by grant.
    marks: BTreeMap<Arc<str>, BTreeMap<Arc<str>, UsageMark>>,
    count: usize,
    /// When the marks of removed grants were last pruned.
    pruned: Option<Instant>,
    /// The marks that have not been written yet.
    changed: BTreeSet<(Arc<str>, Arc<str>)>,
    window_changed: bool,
    /// Whether the last write failed, so that a failure is logged once rather than every minute.
    failing: bool,
}

impl Counts {
    /// Starts from the marks that were read from `store`.
    pub fn new(store: UsageStore, read: UsageRead) -> Self {
        let count = read.rows.len();
        let mut marks: BTreeMap<Arc<str>, BTreeMap<Arc<str>, UsageMark>> = BTreeMap::new();
        for row in read.rows {
            marks.entry(row.org.into()).or_default().insert(row.grant.into(), row.mark);
        }
        Self {
            store,
            window: read.window,
            marks,
            count,
            pruned: None,
            changed: BTreeSet::new(),
            window_changed: false,
            failing: false,
        }
    }

    /// When counting started, and how many uses have been dropped since.
    pub fn window(&self) -> UsageWindow {
        self.window
    }

    /// Counts uses that were dropped for lack of capacity.
    pub fn count_missed(&mut self, uses: u64) {
        if uses > 0 {
            self.window.missed = self.window.missed.saturating_add(uses);
            self.window_changed = true;
        }
    }

    /// Records that a grant was used in `minute`.
    pub fn mark(&mut self, org: &str, grant: &str, minute: u32) {
        let full = self.count >= MARKS_MAX;
        let code =
            self.marks.get_key_value(org).map_or_else(|| Arc::from(org), |(code, _)| code.clone());
        let org_marks = self.marks.entry(code.clone()).or_default();
        let Some((key, mark)) =
            org_marks.get_key_value(grant).map(|(key, mark)| (key.clone(), *mark))
        else {
            if full {
                self.count_missed(1);
                return;
            }
            let key: Arc<str> = grant.into();
            org_marks.insert(key.clone(), UsageMark { first: minute, last: minute });
            self.count += 1;
            self.changed.insert((code, key));
            return;
        };
        let wider = UsageMark { first: mark.first.min(minute), last: mark.last.max(minute) };
        if wider != mark {
            org_marks.insert(key.clone(), wider);
            self.changed.insert((code, key));
        }
    }

    /// Whether it is time to prune the marks of removed grants.
    pub fn prune_due(&self) -> bool {
        self.count >= PRUNE_THRESHOLD && self.pruned.is_none_or(|at| at.elapsed() >= PRUNE_INTERVAL)
    }

    /// Drops the marks of removed grants. `existing` returns the sorted keys of an org's grants,
    /// from a state that must be at least as recent as any state used for marking.
    pub fn prune(&mut self, mut existing: impl FnMut(&str) -> Vec<String>) {
        self.pruned = Some(Instant::now());
        for (org, marks) in &mut self.marks {
            let mut existing = existing(org).into_iter().peekable();
            marks.retain(|grant, _| {
                while existing.next_if(|key| key.as_str() < &**grant).is_some() {}
                let kept = existing.peek().is_some_and(|key| key.as_str() == &**grant);
                if !kept {
                    self.changed.insert((org.clone(), grant.clone()));
                }
                kept
            });
        }
        self.marks.retain(|_, marks| !marks.is_empty());
        self.count = self.marks.values().map(BTreeMap::len).sum();
    }

    /// Drops the pruned marks from the database's files.
    pub fn compact(&self) {
        if let Err(fault) = self.store.compact() {
            warn!(error = %fault, "cannot compact the grant usage data");
        }
    }

    /// The mark of a grant, if it has been used.
    pub fn get(&self, org: &str, grant: &str) -> Option<UsageMark> {
        self.marks.get(org)?.get(grant).copied()
    }

    /// Writes the changed marks. After a failure, the next call retries them.
    pub fn write(&mut self) {
        if self.changed.is_empty() && !self.window_changed {
            return;
        }

        let written = match self.write_changed() {
            Err(damage) if damage.kind.is_damage() => self.rebuild(&damage),
            written => written,
        };
        match written {
            Ok(()) => {
                self.changed.clear();
                self.window_changed = false;
                if std::mem::take(&mut self.failing) {
                    info!("writing grant usage data resumed");
                }
            }
            Err(fault) => {
                if !std::mem::replace(&mut self.failing, true) {
                    warn!(
                        error = %fault,
                        "cannot write grant usage data: keeping it in memory and retrying every \
                         minute"
                    );
                }
            }
        }
    }

    fn write_changed(&mut self) -> Result<(), Fault> {
        let marks = &self.marks;
        let changed = self.changed.iter().map(|(org, grant)| {
            (&**org, &**grant, marks.get(org).and_then(|marks| marks.get(grant)).copied())
        });
        self.store.write(self.window, changed)
    }

    /// Writes every mark to a new database.
    fn rebuild(&mut self, damage: &Fault) -> Result<(), Fault> {
        for (org, marks) in &self.marks {
            self.changed.extend(marks.keys().map(|grant| (org.clone(), grant.clone())));
        }

        self.store.recreate(damage)?;
        self.write_changed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_policy::ids::Tick;

    #[test]
    fn a_mark_grows_at_both_ends_and_each_org_has_its_own() {
        let (store, read) = UsageStore::memory(Tick(5));
        let mut counts = Counts::new(store, read);
        for minute in [7, 9, 6, 8] {
            counts.mark("acme", "02\tPOS", minute);
        }
        counts.mark("beta", "02\tPOS", 3);
        assert_eq!(counts.get("acme", "02\tPOS"), Some(UsageMark { first: 6, last: 9 }));
        assert_eq!(counts.get("beta", "02\tPOS"), Some(UsageMark { first: 3, last: 3 }));
        assert_eq!(counts.get("acme", "02\tAdmin"), None);
        assert_eq!(counts.changed.len(), 2, "only what changed is written");
        counts.write();
        assert!(counts.changed.is_empty());
        counts.mark("acme", "02\tPOS", 8);
        assert!(counts.changed.is_empty(), "the mark already covers this minute");
        counts.count_missed(3);
        assert_eq!(counts.window(), UsageWindow { since: Tick(5), missed: 3 });
    }

    #[test]
    fn pruning_the_marks_of_removed_grants_frees_capacity() {
        let (store, read) = UsageStore::memory(Tick(5));
        let mut counts = Counts::new(store, read);
        let grant_key = |n: usize| format!("01\tPOS\t{n:07}");
        (0..MARKS_MAX - 1).for_each(|n| counts.mark("acme", &grant_key(n), 7));
        counts.mark("gone", &grant_key(0), 7);
        counts.mark("acme", &grant_key(MARKS_MAX), 7);
        assert_eq!(
            (counts.window().missed, counts.get("acme", &grant_key(MARKS_MAX))),
            (1, None),
            "full"
        );
        counts.write();
        assert!(counts.prune_due());
        // Some existing grants were never used. They sort before, between and after the used ones.
        let existing = |org: &str| {
            if org == "acme" {
                [
                    "01\tAdmin\t1".to_owned(),
                    grant_key(3),
                    grant_key(4),
                    format!("{}x", grant_key(4)),
                    grant_key(900),
                    grant_key(MARKS_MAX),
                ]
                .into()
            } else {
                Vec::new()
            }
        };
        counts.prune(existing);
        let left: Vec<usize> =
            (0..1_000).filter(|n| counts.get("acme", &grant_key(*n)).is_some()).collect();
        assert_eq!((left, counts.count), (vec![3, 4, 900], 3));
        assert_eq!(
            (counts.get("gone", &grant_key(0)), counts.changed.len()),
            (None, MARKS_MAX - 3)
        );
        assert!(!counts.prune_due(), "pruning waits for the interval");
        counts.mark("acme", &grant_key(MARKS_MAX), 8);
        counts.write();
        assert_eq!(
            counts.get("acme", &grant_key(MARKS_MAX)),
            Some(UsageMark { first: 8, last: 8 })
        );
    }
}
