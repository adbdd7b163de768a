//! Finds out whether the losses of a change are in use.
//!
//! [`Losses`] says which records are needed, and assesses them once the nodes have answered. The
//! endpoints of stores and applications are judged by their recorded calls (`endpoints`), and all
//! other rights by the usage marks of grants (`rights`). A viewer learns only of what they see.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, sees};
use bailiwick_model::ids::{ObjectId, OrgCode, Tick};
use bailiwick_model::object::Delta;
use bailiwick_model::report::calls::{CallsQuery, Coverage, EndpointCalls};
use bailiwick_model::report::entitlements::What;
use bailiwick_model::report::impact::usage::LossUsage;
use bailiwick_model::report::usage::Used;
use bailiwick_model::state::State;

use self::endpoints::LostCalls;
use self::rights::LostRights;
use super::for_each_org;

mod endpoints;
mod rights;

pub(super) use endpoints::Fates;

/// Maximum number of organisations in which one preview looks up the usage of its losses.
// limits.md: requests
const USAGE_ORGS_MAX: usize = 8;
/// Maximum number of losses whose usage a preview lists for one organisation.
// limits.md: requests
const LOSSES_LISTED: usize = 1_000;

/// A user or an application that loses something.
#[derive(Clone, Debug)]
pub struct Loser {
    pub id: ObjectId,
    pub lost: Arc<BTreeSet<What>>,
}

/// The two states that an impact has compared, and who loses anything.
#[derive(Clone, Debug)]
pub struct Compared {
    before: State,
    after: State,
    losers: Vec<Loser>,
}

/// The last use of each of [`Losses::grants`].
pub type Marks = Vec<Option<Tick>>;

/// What a change takes away in one org.
pub struct Losses {
    pub org: OrgCode,
    /// Whether the change is about several orgs, so that each line must name its own.
    names_org: bool,
    calls: LostCalls,
    rights: LostRights,
    /// Whether losses in later orgs are not looked up.
    omits_orgs: bool,
}

/// Tells which objects of an org a viewer sees.
type Visibility<'a> = dyn Fn(&ObjectId) -> bool + 'a;

impl Compared {
    pub(crate) fn new(before: &State, after: &State, losers: Vec<Loser>) -> Self {
        Self { before: before.clone(), after: after.clone(), losers }
    }

    /// The losses in each org, for a viewer with the rights that they have in `present`.
    pub(crate) fn losses(
        &self,
        changes: &[Delta],
        viewer: &Viewer,
        present: &State,
    ) -> Vec<Losses> {
        let rights = viewer.admin_rights(present);

        let mut all: Vec<Losses> = Vec::new();
        for_each_org(&self.before, &self.after, changes, |before, after, changes| {
            if all.len() > USAGE_ORGS_MAX {
                return;
            }

            let org = &before.org.org.org;
            let reads_all = viewer.reads_all(present, org.as_str());
            let is_visible =
                |id: &ObjectId| reads_all || rights.as_ref().is_some_and(|it| sees(it, id));
            let losers = Vec::from_iter(self.losers.iter().filter(|it| it.id.org() == Some(org)));

            let calls = LostCalls::new(before, after, changes, &losers, &is_visible);
            let rights = LostRights::new(before, after, changes, &losers, &is_visible, reads_all);
            if !calls.is_empty() || !rights.is_empty() {
                let names_org = before.code.is_some();
                all.push(Losses { org: org.clone(), names_org, calls, rights, omits_orgs: false });
            }
        });

        let omits_orgs = all.len() > USAGE_ORGS_MAX;
        all.truncate(USAGE_ORGS_MAX);
        if let Some(last) = all.last_mut() {
            last.omits_orgs = omits_orgs;
        }
        all
    }
}

impl Losses {
    /// The recorded calls that are needed.
    pub fn queries(&self) -> Vec<CallsQuery> {
        self.calls.queries()
    }

    /// The grants whose marks are needed.
    pub fn grants(&self) -> Vec<Used> {
        self.rights.grants()
    }

    /// Adds these losses to `usage`, given the results of [`Self::queries`] and the marks of
    /// [`Self::grants`], each with its coverage.
    pub fn assess(
        &self,
        (calls, of_calls): (Vec<Vec<EndpointCalls>>, Coverage),
        (marks, of_marks): (Marks, Coverage),
        usage: &mut LossUsage,
    ) {
        let mut own = LossUsage { now: usage.now, ..LossUsage::default() };
        self.calls.assess(&calls, of_calls, &mut own);
        self.rights.assess(&marks, of_marks, &mut own);

        sort(&mut own);
        if own.losses.len() > LOSSES_LISTED {
            own.losses.truncate(LOSSES_LISTED);
            own.caveats.push(format!("only the first {LOSSES_LISTED} losses are listed"));
        }

        if self.names_org {
            let texts = own.losses.iter_mut().map(|loss| &mut loss.what).chain(&mut own.caveats);
            texts.for_each(|text| *text = format!("{}: {text}", self.org));
        }
        if self.omits_orgs {
            own.caveats.push(format!("only {USAGE_ORGS_MAX} organisations were looked up"));
        }

        usage.losses.extend(own.losses);
        usage.caveats.extend(own.caveats);
        sort(usage);
    }
}

fn sort(usage: &mut LossUsage) {
    usage.losses.sort_by_key(|it| (it.evidence, Reverse((it.subjects, it.last, it.endpoints))));
}
