//! Thirty nights of random HR files, from CSV text to decisions.
//!
//! The oracle knows only the rows, the loans and removals that it made, and the decisions of the night before.

mod chain;
mod staff;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bailiwick_testkit::random::SeededRng;
use proptest::prelude::*;

use self::chain::{Access, Chain, Permit, STORES};
use self::staff::{Columns, Job, PEOPLE, Staff};
use crate::import::{Layout, SyncOptions, UserOptions};

const NIGHTS: usize = 30;

#[test]
fn um_18_a_plain_import_grants_exactly_its_rows() {
    check(0..4, plain_imports);
}

#[test]
fn um_18_after_a_sync_access_equals_the_rows() {
    check(0..4, syncs);
}

mod slow {
    #[test]
    fn um_18_holds_for_more_seeds() {
        super::check(4..64, super::plain_imports);
        super::check(4..64, super::syncs);
    }
}

fn check(seeds: Range<u64>, nights: fn(u64) -> Result<(), TestCaseError>) {
    for seed in seeds {
        nights(seed).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
    }
}

fn plain_imports(seed: u64) -> Result<(), TestCaseError> {
    let mut rng = SeededRng::new(seed);
    let chain = Chain::new();
    let mut staff = Staff::default();
    let options = UserOptions { staff_list: true, ..UserOptions::default() };

    for _ in 0..NIGHTS {
        let today = chain.next_night();
        staff.change(today, &mut rng);
        let rows = staff.rows();
        let before = chain.access();

        let csv = staff.csv(Columns::ALL);
        let night = chain.import(&csv, &Columns::ALL.layout(options.clone()));

        let mut expected = before.clone();
        expected.extend(chain.permits_of(&rows, |_| 0));
        prop_assert_eq!(&chain.access(), &expected, "{}", csv);
        check_interruptions(&before, &night.after_each_batch)?;
        prop_assert!(chain.suspended().is_superset(&staff.inactive()));
        chain.resume_some(&mut rng);
    }
    Ok(())
}

fn syncs(seed: u64) -> Result<(), TestCaseError> {
    let mut rng = SeededRng::new(seed);
    let chain = Chain::new();
    let mut staff = Staff::default();
    let mut loans: Vec<Job> = Vec::new();
    let mut last_rows = Vec::new();
    // Who has been removed, and whether that warned of their return.
    let mut removed: BTreeMap<usize, bool> = BTreeMap::new();

    for _ in 0..NIGHTS {
        let today = chain.next_night();
        staff.change(today, &mut rng);
        let tonight = Tonight::new(&staff, last_rows, today, &mut rng);
        let csv = staff.csv(tonight.columns);
        let before = chain.access();
        let mut suspended = chain.suspended();
        let were_suspended = suspended.clone();
        suspended.extend(staff.inactive());
        suspended.extend(chain.people().into_iter().filter(|person| !staff.lists(*person)));

        let night = chain.import(&csv, &tonight.layout());

        let after = chain.access();
        let is_skipped =
            |person: usize| removed.contains_key(&person) && chain.id(person).is_none();
        let mut listed = chain.permits_of(&tonight.rows, |store| STORES[store].1);
        listed.retain(|permit| !is_skipped(permit.person));
        suspended.retain(|person| !is_skipped(*person));

        for permit in listed.difference(&after) {
            prop_assert!(
                tonight.keeps_period(permit, &before, &after, &loans),
                "{permit:?}\n{csv}"
            );
        }
        for permit in after.difference(&listed) {
            let is_loan = || tonight.may_be_loan(permit, &chain, &night.warnings);
            let is_allowed = before.contains(permit) && (!staff.lists(permit.person) || is_loan());
            prop_assert!(is_allowed, "{permit:?}\n{csv}");
        }

        loans = loans.into_iter().filter_map(|loan| tonight.surviving_part(loan)).collect();
        prop_assert!(chain.permits_of(&loans, |_| 0).is_subset(&after), "{loans:?}\n{csv}");
        prop_assert_eq!(chain.suspended(), suspended);
        check_rehires(&chain, &were_suspended, &before, &listed, &night.warnings)?;
        check_interruptions(&before, &night.after_each_batch)?;
        for (person, _) in removed.iter().filter(|(_, was_warned)| !**was_warned) {
            prop_assert!(chain.id(*person).is_none(), "p{person} is back without a warning");
        }

        let again = chain.import(&csv, &tonight.layout());
        prop_assert!(again.after_each_batch.is_empty(), "{csv}");

        // A file without dates does not say which of its jobs are permanent.
        last_rows = if tonight.columns.has_dates { tonight.rows } else { Vec::new() };
        loans.extend(chain.lend_someone(today, &mut rng));
        chain.resume_some(&mut rng);
        chain.suspend_someone(&mut rng);
        if let Some(&person) = rng.choose(&chain.people()).filter(|_| rng.one_in(10)) {
            removed.insert(person, chain.remove(person));
            loans.retain(|loan| loan.person != person);
        }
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
    ends_loans: bool,
    columns: Columns,
}

impl Tonight {
    fn new(staff: &Staff, last_rows: Vec<Job>, today: i64, rng: &mut SeededRng) -> Self {
        let columns = Columns { has_ids: !rng.one_in(3), has_dates: !rng.one_in(3) };
        let mut rows = staff.rows();
        for job in rows.iter_mut().filter(|_| !columns.has_dates) {
            *job = Job { first_day: None, last_day: None, ..*job };
        }
        Self { rows, last_rows, today, ends_loans: rng.one_in(4), columns }
    }

    fn layout(&self) -> Layout {
        let sync = SyncOptions {
            suspend_missing: Some("zone:all".to_owned()),
            end_loans: self.ends_loans,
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

    /// Whether the exception for loans allows access that no row gives.
    fn may_be_loan(&self, permit: &Permit, chain: &Chain, warnings: &[String]) -> bool {
        let Permit { person, group, store, hour } = *permit;
        let id = chain.id(person).unwrap();
        let command = format!("members remove g{group} {id} --place store:s{store}");
        let outlasts_jobs =
            self.jobs_of(person).all(|job| job.end_hour(STORES[job.store].1) <= hour);
        let had_permanent_job = self.last_rows.iter().any(|job| {
            (job.person, job.group) == (person, group) && job.is_active && job.last_day.is_none()
        });
        let has_left_group =
            had_permanent_job && self.jobs_of(person).all(|job| job.group != group);

        !self.ends_loans
            && !self.mentions(person, group, store)
            && !outlasts_jobs
            && !has_left_group
            && warnings.iter().any(|warning| warning.contains(&command))
    }

    /// The part of a loan that must remain, because its holder keeps a job in its group.
    fn surviving_part(&self, loan: Job) -> Option<Job> {
        let Job { person, group, store, .. } = loan;
        let keeps_group = self.jobs_of(person).any(|job| job.group == group);
        let may_end = self.ends_loans || !self.columns.has_dates;
        if may_end || self.mentions(person, group, store) || !keeps_group {
            return None;
        }

        // A loan's days are in UTC, and a job's may end earlier.
        let last_days =
            self.jobs_of(person).map(|job| job.last_day.map_or(i64::MAX, |day| day - 1));
        Some(Job { last_day: loan.last_day.min(last_days.max()), ..loan })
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
