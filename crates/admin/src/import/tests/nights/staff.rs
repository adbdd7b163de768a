//! An HR system with random joiners, movers, leavers and rehires. Days count from 1970.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use bailiwick_testkit::random::SeededRng;

use super::chain::{GROUPS, STORES};
use crate::import::{Layout, UserOptions};
use crate::parse::ColumnMapping;

pub const PEOPLE: usize = 7;

#[derive(Clone, Copy, Debug)]
pub struct Job {
    pub person: usize,
    pub group: usize,
    pub store: usize,
    pub first_day: Option<i64>,
    pub last_day: Option<i64>,
    pub is_active: bool,
}

impl Job {
    pub fn random(person: usize, today: i64, rng: &mut SeededRng) -> Self {
        let start = today - 2 + rng.below(5) as i64;
        Self {
            person,
            group: rng.below(GROUPS),
            store: rng.below(STORES.len()),
            first_day: rng.one_in(2).then_some(start),
            last_day: rng.one_in(2).then_some(start + rng.below(4) as i64),
            is_active: true,
        }
    }

    /// The hour in UTC at which the job starts, if its days are in a zone with this offset.
    pub fn start_hour(&self, offset: i64) -> i64 {
        self.first_day.map_or(0, |day| day * 24 - offset)
    }

    pub fn end_hour(&self, offset: i64) -> i64 {
        self.last_day.map_or(i64::MAX, |day| (day + 1) * 24 - offset)
    }
}

/// The rows of each person. One who is never absent keeps the file from being empty.
#[derive(Default)]
pub struct Staff(BTreeMap<usize, Vec<Job>>);

impl Staff {
    pub fn change(&mut self, today: i64, rng: &mut SeededRng) {
        for person in 0..PEOPLE {
            let new = Job::random(person, today, rng);
            let jobs = self.0.entry(person).or_default();
            let chosen = rng.below(jobs.len());

            match (rng.below(12), jobs.get_mut(chosen)) {
                (_, None) | (0 | 1, _) => jobs.push(new),
                (2, Some(job)) => job.store = new.store,
                (3, Some(job)) => job.group = new.group,
                (4, Some(job)) => *job = Job { group: job.group, store: job.store, ..new },
                (5, Some(job)) => job.is_active = !job.is_active,
                (6, Some(&mut job)) => jobs.push(Job { store: new.store, ..job }),
                (7, _) => jobs.iter_mut().for_each(|job| job.is_active = false),
                (8, _) => *jobs = vec![new],
                (9, _) if person > 0 => _ = jobs.remove(chosen),
                _unchanged => {}
            }
        }
    }

    pub fn rows(&self) -> Vec<Job> {
        self.0.values().flatten().copied().collect()
    }

    /// The people who have rows, and no active one.
    pub fn inactive(&self) -> BTreeSet<usize> {
        let listed = self.0.iter().filter(|(_, jobs)| !jobs.is_empty());
        listed.filter(|(_, jobs)| jobs.iter().all(|it| !it.is_active)).map(|(id, _)| *id).collect()
    }

    /// The rows of an export, which is sometimes cut short.
    pub fn exported_rows(&self, rng: &mut SeededRng) -> Vec<Job> {
        let mut rows = self.rows();
        if rng.one_in(5) {
            rows.truncate(1 + rng.below(rows.len()));
        }
        rows
    }
}

/// The optional columns of a file.
#[derive(Clone, Copy)]
pub struct Columns {
    pub has_ids: bool,
    pub has_dates: bool,
}

impl Columns {
    pub const ALL: Self = Self { has_ids: true, has_dates: true };

    pub fn csv(self, rows: &[Job]) -> String {
        let date = |day: i64| moment(Tick(day as u64 * 86_400_000))[..10].to_owned();
        let line = |id: &str, always: &str, dates: &str| {
            let id = self.has_ids.then_some(id);
            let dates = self.has_dates.then_some(dates);
            Vec::from_iter([id, Some(always), dates].into_iter().flatten()).join(",") + "\n"
        };

        let mut text = line("Staff no", "Email,Name,Store,Group,Status", "Start date,End date");
        for &Job { person, group, store, first_day, last_day, is_active } in rows {
            let no_end = ["", "9999-12-31", "0000-00-00"][person % 3];
            let start = first_day.map(date).unwrap_or_default();
            let end = last_day.map_or(no_end.to_owned(), date);
            let status = if is_active { "Active" } else { "Terminated" };

            let always = format!("{},P {person},s{store},g{group},{status}", email(person));
            text += &line(&format!("p{person}"), &always, &format!("{start},{end}"));
        }
        text
    }

    pub fn layout(self, users: UserOptions) -> Layout {
        let id = ColumnMapping { ours: "id".to_owned(), theirs: "Staff no".to_owned() };
        Layout { maps: Vec::from_iter(self.has_ids.then_some(id)), users, ..Layout::default() }
    }
}

pub fn email(person: usize) -> String {
    format!("p{person}@shop.example")
}
