//! Lists everyone who could do something at any time in a period.
//!
//! The search starts from the state at the end of the period, and undoes audit log entries, newest
//! first. After each, it checks only the subjects that the entry can affect. It continues past the
//! start of the period, to find the entries that granted what was held then.

use std::collections::BTreeMap;

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use bailiwick_decide::selection::Asked;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::report::holders::Holder;
pub use bailiwick_model::report::holders::{Cause, Tenure};
use bailiwick_model::request::Ask;
use bailiwick_model::state::State;

use super::affected::{Affected, SubjectKey, is_relevant};
use super::requested::{RequestedAccess, TargetSearch};
use crate::cancel;
use crate::history::advances_clock;
use crate::who_can::{PageOf, SubjectKind};

/// A search for one page of subjects, for a viewer who sees the whole organisation.
pub struct PeriodSearch<'a> {
    state: State,
    /// Valid only for the request, because it skips irrelevant changes.
    index: Index,
    request: &'a RequestedAccess<'a>,
    kind: Option<SubjectKind>,
    /// The page has the subjects between these two, both excluded.
    after: Option<SubjectKey>,
    before: Option<SubjectKey>,
    rows_max: usize,
    /// Those without `granted` hold in `state`.
    tenures: BTreeMap<SubjectKey, Vec<Tenure>>,
    rows: usize,
    unexplained: usize,
    work: usize,
}

impl<'a> PeriodSearch<'a> {
    /// Starts at the end of the period. Fails if the cursor is invalid, or if the place or the
    /// sub-module does not exist then.
    pub fn new(
        end: &PolicyView,
        request: &'a RequestedAccess<'a>,
        page: &PageOf,
    ) -> Result<Self, String> {
        let after = request.validate(end, page)?;
        if request.time().is_some() {
            return Err("a period cannot be combined with a time".to_owned());
        }
        let mut search = Self {
            state: end.state.clone(),
            index: end.index.clone(),
            request,
            kind: page.kind,
            after,
            before: None,
            rows_max: page.rows,
            tenures: BTreeMap::new(),
            rows: 0,
            unexplained: 0,
            work: 0,
        };
        search.check(&Affected::everyone(), None, true);
        Ok(search)
    }

    /// Undoes the newest entry that is left. `is_in_period` says whether the state before it
    /// belongs to the period.
    pub fn undo(&mut self, row: &AuditRow, is_in_period: bool) {
        cancel::checkpoint();
        let is_own =
            |change: &&Delta| change.org().is_none_or(|org| org.as_str() == self.request.org);
        let mut changes: Vec<Delta> =
            row.changes.iter().rev().filter(is_own).map(Delta::inverse).collect();
        let newer = self.state.clone();
        changes.iter().for_each(|change| self.state.apply(change));
        self.work += 1 + changes.len();
        changes.retain(|change| is_relevant(change, self.request, self.kind));
        self.index.apply(&self.state, &changes);

        let user = row.actor_label.strip_prefix("user:");
        let user = user.and_then(|id| newer.orgs.get(self.request.org)?.users.get(id));
        let cause = Cause::new(
            row.revision,
            row.at,
            row.actor_label.to_string(),
            user.map_or(&*row.actor_label, |user| user.name.as_str()).to_owned(),
            advances_clock(row).is_some(),
        );
        let affected =
            Affected::from_changes(&changes, [&newer, &self.state], self.request, self.kind);
        self.check(&affected, Some(&cause), is_in_period);
    }

    /// Whether the start of every tenure has been found.
    pub fn is_explained(&self) -> bool {
        self.unexplained == 0
    }

    /// The number of changes undone and of subjects checked so far.
    pub fn work(&self) -> usize {
        self.work
    }

    /// The tenures by subject, oldest first, and the value of `after` for the next page.
    pub fn finish(self) -> (Vec<Tenure>, Option<String>) {
        let last = self.tenures.last_key_value().filter(|_| self.before.is_some());
        let next = last.map(|((kind, id), _)| format!("{}:{id}", kind.prefix()));
        let sorted = |mut all: Vec<Tenure>| {
            all.sort_by_key(|it| (it.granted.as_ref().map(|it| it.revision), it.place.id.clone()));
            all
        };
        (self.tenures.into_values().flat_map(sorted).collect(), next)
    }

    /// Compares what subjects hold now with what they held before `cause` was undone.
    fn check(&mut self, affected: &Affected, cause: Option<&Cause>, is_in_period: bool) {
        let has_stores = matches!(self.request.asked, Asked::Plain(Ask::Endpoint { .. }))
            && self.kind.is_none_or(|kind| kind >= SubjectKind::Store);
        let org =
            self.state.orgs.get(self.request.org).filter(|_| is_in_period || !affected.is_everyone);
        let mut subjects = org
            .map(|org| affected.subjects(&self.state, org, self.request, has_stores))
            .unwrap_or_default();
        if affected.is_everyone {
            subjects.extend(self.tenures.keys().cloned());
        }

        subjects.retain(|key| {
            let is_open = || {
                self.tenures.get(key).is_some_and(|all| all.iter().any(|it| it.granted.is_none()))
            };
            self.is_on_page(key) && (is_in_period || is_open())
        });
        subjects.sort_unstable();
        subjects.dedup();

        self.work += subjects.len();
        if subjects.is_empty() {
            return;
        }

        let state = self.state.clone();
        let index = self.index.clone();
        let target = self.request.target(&state);
        let search = TargetSearch::new(&state, &index, None, self.request.org, &target);
        for key in subjects {
            cancel::checkpoint();
            if self.is_on_page(&key) {
                let held = search.describe(key.0, &key.1).map(tenures_of);
                self.record(key, held.unwrap_or_default(), cause, is_in_period);
            }
        }
    }

    fn record(
        &mut self,
        key: SubjectKey,
        mut held: Vec<Tenure>,
        cause: Option<&Cause>,
        is_in_period: bool,
    ) {
        let known = self.tenures.get_mut(&key).into_iter().flatten();
        for tenure in known.filter(|it| it.granted.is_none()) {
            if let Some(at) = held.iter().position(|it| it.is_same_grant(tenure)) {
                held.swap_remove(at);
            } else {
                tenure.granted = cause.cloned();
                self.unexplained -= 1;
            }
        }

        if held.is_empty() || !is_in_period {
            return;
        }

        self.rows += held.len();
        self.unexplained += held.len();
        let ended = held.into_iter().map(|mut tenure| {
            tenure.ended = cause.cloned();
            tenure
        });
        self.tenures.entry(key).or_default().extend(ended);

        // Keep the page within its size, by leaving its last subjects to the next one.
        while self.rows > self.rows_max
            && self.tenures.len() > 1
            && let Some((last, dropped)) = self.tenures.pop_last()
        {
            self.rows -= dropped.len();
            self.unexplained -= dropped.iter().filter(|it| it.granted.is_none()).count();
            self.before = Some(last);
        }
    }

    fn is_on_page(&self, key: &SubjectKey) -> bool {
        self.kind.is_none_or(|kind| kind == key.0)
            && self.after.as_ref().is_none_or(|after| key > after)
            && self.before.as_ref().is_none_or(|before| key < before)
    }
}

/// One tenure for each grant and place.
fn tenures_of(holder: Holder) -> Vec<Tenure> {
    let mut all: Vec<Tenure> = Vec::new();
    for grant in holder.grants {
        for place in grant.places {
            let mut tenure = Tenure::default();
            tenure.subject = holder.subject.clone();
            tenure.name = holder.name.clone();
            tenure.place = place;
            tenure.through = grant.through.clone();
            tenure.obligations = grant.obligations.clone();
            tenure.is_observed = holder.would_deny.is_some();
            if !all.iter().any(|known| known.is_same_grant(&tenure)) {
                all.push(tenure);
            }
        }
    }
    all
}
