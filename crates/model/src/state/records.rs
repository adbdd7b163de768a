//! The records of an organisation, and the cluster's index of scheduled changes.

use std::sync::Arc;

use imbl::OrdMap;

use super::State;
use crate::ids::{OrgCode, ReviewId, Tick, UserId};
use crate::object::{Object, Record, RecordId, RecordValue};
use crate::review::{Review, ReviewedUser};
use crate::schedule::{Schedule, ScheduleId, ScheduleStatus};

/// No code sorts before this one, because codes start with a letter or a digit.
const FIRST_CODE: &str = "0";

/// The records of an organisation.
#[derive(Clone, Debug, Default)]
pub struct Records(OrdMap<RecordId, Arc<Record>>);

impl Records {
    pub fn get(&self, id: &RecordId) -> Option<&Arc<Record>> {
        self.0.get(id)
    }

    /// The records from an ID on, in the order of their IDs.
    pub fn iter_from(&self, first: RecordId) -> impl Iterator<Item = &Arc<Record>> {
        self.0.range(first..).map(|(_, record)| record)
    }

    pub fn schedule(&self, id: ScheduleId) -> Option<(&Record, &Schedule)> {
        let record = self.get(&RecordId::Schedule(id))?;
        Some((record, record.as_schedule()?))
    }

    /// All scheduled changes, in the order in which they were made.
    pub fn schedules(&self) -> impl Iterator<Item = (&Record, &Schedule)> {
        let records = self.iter_from(RecordId::Schedule(ScheduleId(0)));
        records.map_while(|record| Some((&**record, record.as_schedule()?)))
    }

    pub fn review(&self, id: &ReviewId) -> Option<(&Record, &Review)> {
        as_review(self.get(&RecordId::Review(id.clone()))?)
    }

    /// All access reviews, in the order of their IDs.
    pub fn reviews(&self) -> impl Iterator<Item = (&Record, &Review)> {
        let first = FIRST_CODE.parse().ok().map(RecordId::Review);
        first.into_iter().flat_map(|first| self.iter_from(first)).map_while(|it| as_review(it))
    }

    pub fn reviewed_user(&self, review: &ReviewId, user: &UserId) -> Option<&ReviewedUser> {
        as_reviewed_user(self.get(&RecordId::ReviewedUser(review.clone(), user.clone()))?)
    }

    /// The stored items of a review, sorted by user ID and starting at `first`.
    pub fn reviewed_users<'a>(
        &'a self,
        review: &ReviewId,
        first: Option<&UserId>,
    ) -> impl Iterator<Item = &'a ReviewedUser> + use<'a> {
        let review = review.clone();
        let first = first.cloned().or_else(|| FIRST_CODE.parse().ok());
        let first = first.map(|user| RecordId::ReviewedUser(review.clone(), user));
        let records = first.into_iter().flat_map(move |first| self.iter_from(first));
        records.map_while(|it| as_reviewed_user(it)).take_while(move |it| it.review == review)
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = Object> {
        self.0.values().cloned().map(Object::Record)
    }
}

impl State {
    /// The pending scheduled change that is due first.
    pub fn next_schedule(&self) -> Option<(&OrgCode, &Schedule)> {
        let (_, id, org) = self.pending_schedules.get_min()?;
        Some((org, self.orgs.get(org)?.records.schedule(*id)?.1))
    }

    pub(super) fn put_record(&mut self, record: Arc<Record>) {
        let id = record.value.id();
        self.remove_record(&record.org, &id);
        let Some(org) = self.orgs.get_mut(&record.org) else { return };

        Arc::make_mut(org).records.0.insert(id, record.clone());
        let Some(schedule) = record.as_schedule() else { return };
        match schedule.status {
            ScheduleStatus::Pending => _ = self.pending_schedules.insert(key(&record, schedule)),
            ScheduleStatus::Failed => _ = self.failed_schedules.insert(key(&record, schedule)),
            ScheduleStatus::Done | ScheduleStatus::Cancelled => {}
        }
    }

    pub(super) fn remove_record(&mut self, org: &OrgCode, id: &RecordId) {
        let Some(org) = self.orgs.get_mut(org) else { return };
        let Some(old) = Arc::make_mut(org).records.0.remove(id) else { return };
        if let Some(schedule) = old.as_schedule() {
            self.pending_schedules.remove(&key(&old, schedule));
            self.failed_schedules.remove(&key(&old, schedule));
        }
    }
}

fn as_review(record: &Record) -> Option<(&Record, &Review)> {
    let RecordValue::Review(review) = &record.value else { return None };
    Some((record, review))
}

fn as_reviewed_user(record: &Record) -> Option<&ReviewedUser> {
    let RecordValue::ReviewedUser(user) = &record.value else { return None };
    Some(user)
}

fn key(record: &Record, schedule: &Schedule) -> (Tick, ScheduleId, OrgCode) {
    (schedule.due, schedule.id, record.org.clone())
}
