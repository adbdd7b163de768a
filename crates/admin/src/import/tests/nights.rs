//! Thirty nights of random HR files, from CSV text to decisions.
//!
//! The oracle knows only the files, the changes that it made by hand, and the decisions of the night
//! before.

mod chain;
mod roster;
mod staff;

use std::collections::BTreeSet;
use std::ops::Range;

use bailiwick_policy::version::ClusterVersion;
use bailiwick_testkit::random::SeededRng;
use proptest::prelude::*;

use self::chain::{Access, Chain, Permit, STORES};
use self::roster::Roster;
use self::staff::{Columns, Job, PEOPLE, Staff};
use crate::import::{Layout, SyncOptions, UserNote, UserOptions};

const NIGHTS: usize = 30;

#[test]
fn um_18_a_plain_import_grants_exactly_its_rows() {
    check(0..4, plain_imports);
}

#[test]
fn um_18_after_a_sync_access_equals_the_rows() {
    check(0..4, |seed| syncs(seed, ClusterVersion::V6));
}

#[test]
fn um_18_a_sync_ends_the_access_of_leavers_at_version_5() {
    check(0..4, |seed| syncs(seed, ClusterVersion::V5));
}

mod slow {
    use super::ClusterVersion;

    #[test]
    fn um_18_holds_for_more_seeds() {
        super::check(4..64, super::plain_imports);
        super::check(4..64, |seed| super::syncs(seed, ClusterVersion::V6));
        super::check(4..64, |seed| super::syncs(seed, ClusterVersion::V5));
    }
}

fn check(seeds: Range<u64>, nights: fn(u64) -> Result<(), TestCaseError>) {
    for seed in seeds {
        nights(seed).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
    }
}

fn plain_imports(seed: u64) -> Result<(), TestCaseError> {
    let mut rng = SeededRng::new(seed);
    let chain = Chain::new(ClusterVersion::V6);
    let mut staff = Staff::default();
    let options = UserOptions { staff_list: true, ..UserOptions::default() };

    for _ in 0..NIGHTS {
        let today = chain.next_night();
        staff.change(today, &mut rng);
        // A plain import refuses to say that a job which somebody holds has ended.
        let mut rows = staff.rows();
        rows.retain(|job| {
            !job.is_active || job.end_hour(STORES[job.store].1) > Chain::hour_of_import(today)
        });
        let before = chain.access();

        let csv = Columns::ALL.csv(&rows);
        let night = chain.import(&csv, &Columns::ALL.layout(options.clone()));

        let mut expected = before.clone();
        expected.extend(chain.permits_of(&rows, |store| STORES[store].1));
        prop_assert_eq!(&chain.access(), &expected, "{}", csv);
        check_interruptions(&before, &night.after_each_batch)?;
        prop_assert!(chain.suspended().is_superset(&staff.inactive()));
        for person in chain.suspended().into_iter().filter(|_| rng.one_in(2)) {
            chain.resume(person);
        }
    }
    Ok(())
}

fn syncs(seed: u64, version: ClusterVersion) -> Result<(), TestCaseError> {
    let mut rng = SeededRng::new(seed);
    let chain = Chain::new(version);
    let has_marks = version >= ClusterVersion::V6;
    let mut staff = Staff::default();
    let mut roster = Roster::default();
    // Every loan that was made, and the parts of them that must remain.
    let mut lent: Vec<Job> = Vec::new();
    let mut loans: Vec<Job> = Vec::new();
    let mut last_rows = Vec::new();

    for _ in 0..NIGHTS {
        let today = chain.next_night();
        staff.change(today, &mut rng);
        // Version 5 knows a removed person only by their ID, so all its files must give the same.
        let has_ids = if has_marks { !rng.one_in(3) } else { seed.is_multiple_of(2) };
        let columns = Columns { has_ids, has_dates: !rng.one_in(3) };
        let tonight = Tonight::new(staff.exported_rows(&mut rng), columns, last_rows, today);
        let csv = columns.csv(&tonight.rows);
        let before = chain.access();
        let were_suspended = roster.suspended.clone();

        let night = chain.import(&csv, &tonight.layout());
        roster.sync(&tonight, has_marks);

        check_leavers(&chain, &tonight, &roster)?;
        prop_assert_eq!(&chain.suspended(), &roster.suspended, "{}", csv);

        let after = chain.access();
        let mut listed = chain.permits_of(&tonight.rows, |store| STORES[store].1);
        listed.retain(|permit| !roster.gone.contains(&permit.person));
        for permit in listed.difference(&after) {
            prop_assert!(
                tonight.keeps_period(permit, &before, &after, &loans),
                "{permit:?}\n{csv}"
            );
        }

        // Version 5 cannot tell a deleted row from a loan, so it may keep either, but must say so.
        let possible_loans =
            if has_marks { chain.permits_of(&lent, |_| 0) } else { before.clone() };
        for permit in after.difference(&listed) {
            let is_loan = || {
                let noted = night.notes.users.get(&UserNote::LoansKept);
                let id = chain.id(permit.person).unwrap().to_string();
                possible_loans.contains(permit)
                    && tonight.may_keep_loan(permit)
                    && noted.is_some_and(|ids| ids.contains(&id))
            };
            let is_allowed =
                before.contains(permit) && (!tonight.lists(permit.person) || is_loan());
            prop_assert!(is_allowed, "{permit:?}\n{csv}");
        }

        loans.retain(|loan| !roster.gone.contains(&loan.person));
        loans = loans.into_iter().filter_map(|loan| tonight.surviving_part(loan)).collect();
        prop_assert!(chain.permits_of(&loans, |_| 0).is_subset(&after), "{loans:?}\n{csv}");

        let stay_suspended = &were_suspended & &roster.suspended;
        check_rehires(&chain, &stay_suspended, &before, &listed, &night.notes.warnings)?;
        check_interruptions(&before, &night.after_each_batch)?;

        let again = chain.import(&csv, &tonight.layout());
        prop_assert!(again.after_each_batch.is_empty(), "{csv}");

        // A file without dates does not say which of its jobs are permanent.
        last_rows = if columns.has_dates { tonight.rows } else { Vec::new() };
        let loan = chain.lend_someone(today, &mut rng);
        lent.extend(loan);
        loans.extend(loan);
        roster.administer(&chain, &mut rng);
    }
    Ok(())
}

/// Nobody whom the file has dismissed or dropped holds any access, nobody uses a permission set at
/// a store that they have left, and nobody who was removed or erased is back.
fn check_leavers(chain: &Chain, file: &Tonight, roster: &Roster) -> Result<(), TestCaseError> {
    for person in chain.working() {
        prop_assert!(file.employs(person), "p{person} has left, but works\n{:?}", file.rows);
    }
    for person in 0..PEOPLE {
        let stores = BTreeSet::from_iter(file.jobs_of(person).map(|job| job.store));
        let desks = chain.desks_of(person);
        prop_assert!(desks.is_subset(&stores), "p{person} has {desks:?}\n{:?}", file.rows);
    }
    for person in &roster.gone {
        prop_assert!(chain.id(*person).is_none(), "p{person} is back");
    }
    Ok(())
}

/// A sync suggests resuming exactly the suspended people who had no access, and now have a job.
fn check_rehires(
    chain: &Chain,
    suspended: &BTreeSet<usize>,
    before: &Access,
    listed: &Access,
    warnings: &[String],
) -> Result<(), TestCaseError> {
    for person in chain.people() {
        let has_any = |access: &Access| access.iter().any(|permit| permit.person == person);
        let is_rehire = suspended.contains(&person) && !has_any(before) && has_any(listed);

        let command = format!("user resume {}`", chain.id(person).unwrap());
        let is_suggested = warnings.iter().any(|warning| warning.contains(&command));
        prop_assert_eq!(is_suggested, is_rehire, "rehire p{}", person);
    }
    Ok(())
}

/// An interrupted import grants nothing beyond the old and the final state.
fn check_interruptions(before: &Access, after_each_batch: &[Access]) -> Result<(), TestCaseError> {
    let Some(last) = after_each_batch.last() else { return Ok(()) };
    for access in after_each_batch {
        let extra: BTreeSet<_> =
            access.difference(before).filter(|it| !last.contains(it)).collect();
        prop_assert!(extra.is_empty(), "{extra:?}");
    }
    Ok(())
}

struct Tonight {
    rows: Vec<Job>,
    last_rows: Vec<Job>,
    today: i64,
    columns: Columns,
}

impl Tonight {
    fn new(mut rows: Vec<Job>, columns: Columns, last_rows: Vec<Job>, today: i64) -> Self {
        for job in rows.iter_mut().filter(|_| !columns.has_dates) {
            *job = Job { first_day: None, last_day: None, ..*job };
        }
        Self { rows, last_rows, today, columns }
    }

    fn layout(&self) -> Layout {
        let sync = SyncOptions {
            suspend_missing: Some("zone:all".to_owned()),
            max_leavers: Some(PEOPLE as u64),
            ..SyncOptions::default()
        };
        self.columns.layout(UserOptions { sync: Some(sync), ..UserOptions::default() })
    }

    /// Whether a job lacks an hour because the file has no dates, and the job continues an unexpired
    /// one in its group that was no loan.
    fn keeps_period(
        &self,
        missing: &Permit,
        before: &Access,
        after: &Access,
        loans: &[Job],
    ) -> bool {
        let Permit { person, group, store, .. } = *missing;
        let hours = |access: &Access, store: usize| -> BTreeSet<i64> {
            let alike = access
                .iter()
                .filter(|it| (it.person, it.group, it.store) == (person, group, store));
            alike.map(|it| it.hour).collect()
        };
        let was_lent = |store| {
            loans.iter().any(|it| (it.person, it.group, it.store) == (person, group, store))
        };

        let kept = hours(after, store);
        !self.columns.has_dates
            && !kept.is_empty()
            && (0..STORES.len()).any(|old| !was_lent(old) && kept.is_subset(&hours(before, old)))
    }

    /// Whether the file leaves room for an hour of a loan.
    fn may_keep_loan(&self, permit: &Permit) -> bool {
        let Permit { person, group, store, hour } = *permit;
        let outlasts_jobs =
            self.jobs_of(person).all(|job| job.end_hour(STORES[job.store].1) <= hour);
        let had_permanent_job = self.last_rows.iter().any(|job| {
            (job.person, job.group) == (person, group) && job.is_active && job.last_day.is_none()
        });
        let has_left_group =
            had_permanent_job && self.jobs_of(person).all(|job| job.group != group);

        !self.mentions(person, group, store) && !outlasts_jobs && !has_left_group
    }

    /// The part of a loan that must remain, because its holder keeps a job in its group.
    fn surviving_part(&self, loan: Job) -> Option<Job> {
        let Job { person, group, store, .. } = loan;
        let keeps_group = self.jobs_of(person).any(|job| job.group == group);
        if !self.columns.has_dates || self.mentions(person, group, store) || !keeps_group {
            return None;
        }

        // A loan's days are in UTC, and a job's may end earlier.
        let last_days =
            self.jobs_of(person).map(|job| job.last_day.map_or(i64::MAX, |day| day - 1));
        Some(Job { last_day: loan.last_day.min(last_days.max()), ..loan })
    }

    fn lists(&self, person: usize) -> bool {
        self.rows.iter().any(|job| job.person == person)
    }

    fn employs(&self, person: usize) -> bool {
        self.jobs_of(person).next().is_some()
    }

    fn jobs_of(&self, person: usize) -> impl Iterator<Item = &Job> {
        let is_live = |job: &&Job| {
            job.is_active && job.end_hour(STORES[job.store].1) > Chain::hour_of_import(self.today)
        };
        self.rows.iter().filter(move |job| job.person == person).filter(is_live)
    }

    fn mentions(&self, person: usize, group: usize, store: usize) -> bool {
        self.rows.iter().any(|job| (job.person, job.group, job.store) == (person, group, store))
    }
}
