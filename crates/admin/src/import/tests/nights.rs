//! Thirty nights of random HR files, from CSV text to decisions.
//!
//! The oracle knows only the rows, the loans that it made, and the decisions of the night before.

mod chain;
mod staff;

use std::collections::BTreeSet;
use std::ops::Range;

use bailiwick_testkit::random::SeededRng;
use proptest::prelude::*;

use self::chain::{Access, Chain, Permit, STORES};
use self::staff::{Job, PEOPLE, Staff};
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

        let night =
            chain.import(&staff.csv(), &Layout { users: options.clone(), ..Layout::default() });

        let mut expected = before.clone();
        expected.extend(chain.permits_of(&rows, |_| 0));
        prop_assert_eq!(&chain.access(), &expected, "{}", staff.csv());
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

    for _ in 0..NIGHTS {
        let today = chain.next_night();
        let last_rows = staff.rows();
        staff.change(today, &mut rng);
        let tonight = Tonight { rows: staff.rows(), last_rows, today, ends_loans: rng.one_in(4) };
        let before = chain.access();
        let mut suspended = chain.suspended();
        suspended.extend(staff.inactive());
        suspended.extend(chain.people().into_iter().filter(|person| !staff.lists(*person)));

        let night = chain.import(&staff.csv(), &tonight.layout());

        let after = chain.access();
        let listed = chain.permits_of(&tonight.rows, |store| STORES[store].1);
        prop_assert!(listed.is_subset(&after), "{:?}\n{}", listed.difference(&after), staff.csv());
        for permit in after.difference(&listed) {
            let is_allowed = before.contains(permit)
                && (!staff.lists(permit.person) || tonight.may_be_loan(permit, &night.warnings));
            prop_assert!(is_allowed, "{permit:?}\n{}", staff.csv());
        }

        loans = loans.into_iter().filter_map(|loan| tonight.surviving_part(loan)).collect();
        prop_assert!(
            chain.permits_of(&loans, |_| 0).is_subset(&after),
            "{loans:?}\n{}",
            staff.csv()
        );
        prop_assert_eq!(chain.suspended(), suspended);
        check_interruptions(&before, &night.after_each_batch)?;

        let again = chain.import(&staff.csv(), &tonight.layout());
        prop_assert!(again.after_each_batch.is_empty(), "{}", staff.csv());

        loans.extend(chain.lend_someone(today, &mut rng));
        chain.resume_some(&mut rng);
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
}

impl Tonight {
    fn layout(&self) -> Layout {
        let sync = SyncOptions {
            suspend_missing: Some("zone:all".to_owned()),
            end_loans: self.ends_loans,
            max_leavers: Some(PEOPLE as u64),
            ..SyncOptions::default()
        };
        Layout {
            users: UserOptions { sync: Some(sync), ..UserOptions::default() },
            ..Layout::default()
        }
    }

    /// Whether the exception for loans allows access that no row gives.
    fn may_be_loan(&self, permit: &Permit, warnings: &[String]) -> bool {
        let Permit { person, group, store, hour } = *permit;
        let command = format!("members remove g{group} p{person} --place store:s{store}");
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
        if self.ends_loans || self.mentions(person, group, store) || !keeps_group {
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
