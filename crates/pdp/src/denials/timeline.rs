//! When denials occurred: to the minute for two days, and then to the half hour. Counts are kept
//! for each hour, and then for each day.

use std::time::Duration;

use bailiwick_policy::ids::{Revision, Tick};
use serde::{Deserialize, Serialize};

use crate::usage::MINUTE_MS;

/// How long a node keeps denials.
// limits.md: node
pub const RETENTION: Duration = Duration::from_secs(30 * 86_400);
/// How long a node keeps the minute of each denial. Older ones are kept to the half hour.
///
/// This covers all of yesterday in any time zone.
// limits.md: node
const MINUTES_RETENTION: Duration = Duration::from_secs(49 * 3_600);

const HOUR: Scale = Scale { slot_ms: MINUTE_MS, slots: 60 };
const DAY: Scale = Scale { slot_ms: 30 * MINUTE_MS, slots: 48 };

/// A period of time, which includes `since` but not `until`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Period {
    pub since: Tick,
    pub until: Tick,
}

impl Default for Period {
    fn default() -> Self {
        Self { since: Tick(0), until: Tick(u64::MAX) }
    }
}

/// The denials of a period.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Portion {
    pub count: u64,
    pub first: Tick,
    pub last: Tick,
    /// The last revision in the hour or the day of `last`.
    pub revision: Revision,
    pub is_approximate: bool,
}

/// Each list is in the order of time.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Timeline {
    days: Vec<Bucket>,
    hours: Vec<Bucket>,
}

/// How a bucket is divided.
#[derive(Clone, Copy)]
struct Scale {
    slot_ms: u64,
    slots: u64,
}

/// The denials of an hour or a day.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "StoredBucket", into = "StoredBucket")]
struct Bucket {
    /// Hours or days since 1970.
    number: u32,
    count: u32,
    /// A bit for each slot that has a denial.
    slots: u64,
    revision: Revision,
}

/// A bucket without the names of its fields, which would take most of the space.
type StoredBucket = (u32, u32, u64, Revision);

impl Timeline {
    pub fn add(&mut self, at: Tick, count: u64, revision: Revision) {
        if count > 0 {
            insert(&mut self.hours, HOUR.bucket(at, count, revision));
        }
    }

    pub fn merge(&mut self, other: &Self) {
        other.days.iter().for_each(|bucket| insert(&mut self.days, *bucket));
        other.hours.iter().for_each(|bucket| insert(&mut self.hours, *bucket));
    }

    /// Adds old hours to their days, and removes old days. Returns whether anything has changed.
    pub fn age(&mut self, now: Tick) -> bool {
        let old_hours = HOUR.ended_by(&self.hours, before(now, MINUTES_RETENTION));
        for hour in self.hours.drain(..old_hours) {
            for (at, count) in HOUR.spread(hour) {
                insert(&mut self.days, DAY.bucket(at, count, hour.revision));
            }
        }

        let old_days = DAY.ended_by(&self.days, before(now, RETENTION));
        self.days.drain(..old_days);

        self.hours.shrink_to_fit();
        self.days.shrink_to_fit();
        old_hours + old_days > 0
    }

    /// The denials of a period, if there are any. Their times are the starts of slots.
    pub fn within(&self, period: Period) -> Option<Portion> {
        let portions = self.buckets().filter_map(|(scale, bucket)| scale.portion(bucket, period));
        portions.reduce(|earlier, later| Portion {
            count: earlier.count + later.count,
            first: earlier.first.min(later.first),
            last: earlier.last.max(later.last),
            revision: earlier.revision.max(later.revision),
            is_approximate: earlier.is_approximate || later.is_approximate,
        })
    }

    /// The start of each slot that has denials, with its share of the count and with the revision.
    pub fn slots(&self) -> impl Iterator<Item = (Tick, u64, Revision)> {
        self.buckets().flat_map(|(scale, bucket)| {
            scale.spread(bucket).map(move |(at, count)| (at, count, bucket.revision))
        })
    }

    pub fn bytes(&self) -> usize {
        (self.days.capacity() + self.hours.capacity()) * size_of::<Bucket>()
    }

    fn buckets(&self) -> impl Iterator<Item = (Scale, Bucket)> {
        let days = self.days.iter().map(|bucket| (DAY, *bucket));
        days.chain(self.hours.iter().map(|bucket| (HOUR, *bucket)))
    }
}

/// The time that lies a duration before `now`.
pub(super) fn before(now: Tick, duration: Duration) -> Tick {
    Tick(now.0.saturating_sub(duration.as_secs() * 1_000))
}

/// The number of the hour of a time.
pub(super) fn hour_of(time: Tick) -> u64 {
    time.0 / HOUR.bucket_ms()
}

fn insert(buckets: &mut Vec<Bucket>, new: Bucket) {
    let position = buckets.partition_point(|bucket| bucket.number < new.number);
    match buckets.get_mut(position).filter(|bucket| bucket.number == new.number) {
        Some(bucket) => {
            bucket.count = bucket.count.saturating_add(new.count);
            bucket.slots |= new.slots;
            bucket.revision = bucket.revision.max(new.revision);
        }
        None => {
            buckets.reserve_exact(1);
            buckets.insert(position, new);
        }
    }
}

impl Scale {
    fn bucket_ms(self) -> u64 {
        self.slot_ms * self.slots
    }

    fn bucket(self, at: Tick, count: u64, revision: Revision) -> Bucket {
        Bucket {
            number: u32::try_from(at.0 / self.bucket_ms()).unwrap_or(u32::MAX),
            count: u32::try_from(count).unwrap_or(u32::MAX),
            slots: 1 << (at.0 / self.slot_ms % self.slots),
            revision,
        }
    }

    fn slot_start(self, bucket: Bucket, slot: u64) -> Tick {
        Tick(u64::from(bucket.number) * self.bucket_ms() + slot * self.slot_ms)
    }

    /// The number of buckets that are over at a time.
    fn ended_by(self, buckets: &[Bucket], time: Tick) -> usize {
        buckets.partition_point(|bucket| self.slot_start(*bucket, self.slots) <= time)
    }

    /// Divides a bucket's count evenly among the slots that have denials.
    fn spread(self, bucket: Bucket) -> impl Iterator<Item = (Tick, u64)> {
        let count = u64::from(bucket.count);
        let used = u64::from(bucket.slots.count_ones());

        let slots = (0..self.slots).filter(move |slot| bucket.slots & (1 << slot) != 0);
        slots.zip(0..).map(move |(slot, index): (u64, u64)| {
            (self.slot_start(bucket, slot), count / used + u64::from(index < count % used))
        })
    }

    fn portion(self, bucket: Bucket, Period { since, until }: Period) -> Option<Portion> {
        let start = self.slot_start(bucket, 0).0;
        let from = (since.0.saturating_sub(start) / self.slot_ms).min(self.slots);
        let to = until.0.saturating_sub(start).div_ceil(self.slot_ms).min(self.slots);
        let selected = bucket.slots & ((1 << to) - 1) & !((1 << from) - 1);

        let last = self.slot_start(bucket, selected.checked_ilog2()?.into());
        let first = self.slot_start(bucket, selected.trailing_zeros().into());

        // Every slot that is in use has a denial, so only a count beyond those is uncertain.
        let used = bucket.slots.count_ones();
        let divides_count = selected != bucket.slots && bucket.count > used;
        let divides_slot = first < since || last.0 + self.slot_ms > until.0;

        Some(Portion {
            count: u64::from(bucket.count) * u64::from(selected.count_ones()) / u64::from(used),
            first,
            last,
            revision: bucket.revision,
            is_approximate: divides_count || divides_slot,
        })
    }
}

impl From<StoredBucket> for Bucket {
    fn from((number, count, slots, revision): StoredBucket) -> Self {
        Self { number, count, slots, revision }
    }
}

impl From<Bucket> for StoredBucket {
    fn from(Bucket { number, count, slots, revision }: Bucket) -> Self {
        (number, count, slots, revision)
    }
}
