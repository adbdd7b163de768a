//! The figures of a run.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The figures of a run without a violation.
#[derive(Clone, Default, Debug)]
pub struct Judged {
    /// Faults that took effect, one or two at a time.
    pub faults: usize,
    /// How often each kind of fault took effect, and how often other notable events happened.
    pub kinds: BTreeMap<&'static str, usize>,
    /// Acknowledged changes. All of them are on every node.
    pub changes: usize,
    /// Changes whose first answer was "unknown".
    pub unknown: usize,
    /// Answers to checks. Each is right for its revision, and none is staler than promised.
    pub checks: u64,
    /// The longest time from the end of the faults until changes were acknowledged again.
    pub slowest: Duration,
}

impl Judged {
    pub(super) fn count(&mut self, kind: &'static str, times: usize) {
        if times > 0 {
            *self.kinds.entry(kind).or_default() += times;
        }
    }
}

impl fmt::Display for Judged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { faults, kinds, changes, unknown, checks, slowest } = self;
        write!(
            f,
            "{faults} faults, {changes} changes ({unknown} unknown at first), {checks} checks; \
             writes resumed within {slowest:.1?}"
        )?;
        kinds.iter().try_for_each(|(kind, count)| write!(f, "\n{count:>8}  {kind}"))
    }
}
