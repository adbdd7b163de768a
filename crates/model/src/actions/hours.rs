//! Opening hours of stores, zones and the organisation, which the test `store is open` reads.

mod written;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use self::written::{InvalidWindow, WrittenOpening};
use crate::condition::{Date, DayWindow, LocalTime, Window};
use crate::ids::{OrgCode, Tick};
use crate::object::Meta;
use crate::place::Place;
use crate::state::OrgState;

/// The weekly hours of a place, or its hours on one date.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hours {
    pub org: OrgCode,
    /// Never a concept, because the two trees would conflict.
    pub place: Place,
    pub opening: Opening,
    pub meta: Meta,
}

/// When a place is open. Without a window, it is closed. The JSON form is stored.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Opening {
    Weekly(Vec<Window>),
    Dated { date: Date, windows: Vec<DayWindow> },
}

/// A requested change of a place's hours. A proposal stores the JSON form.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum HoursCommand {
    Set(Opening),
    /// Removes the hours on a date, or without one the weekly hours.
    Remove {
        date: Option<Date>,
    },
}

impl Opening {
    pub fn is_closed(&self) -> bool {
        match self {
            Self::Weekly(windows) => windows.is_empty(),
            Self::Dated { windows, .. } => windows.is_empty(),
        }
    }

    pub fn date(&self) -> Option<Date> {
        match self {
            Self::Weekly(_) => None,
            Self::Dated { date, .. } => Some(*date),
        }
    }

    /// Describes what is unusual in these hours. They do not record whether it was meant.
    pub fn flaws(&self) -> Vec<String> {
        match self {
            Self::Weekly(windows) => {
                let closings = windows.iter().filter_map(|it| doubtful_closing(it, it.hours()));
                closings.chain(first_overlap(windows)).collect()
            }
            Self::Dated { windows, .. } => {
                windows.iter().filter_map(|it| doubtful_closing(it, *it)).collect()
            }
        }
    }

    /// The windows that start on a date to which this entry applies.
    pub fn windows_on(&self, date: Date) -> impl Iterator<Item = DayWindow> {
        let (weekly, dated): (&[Window], &[DayWindow]) = match self {
            Self::Weekly(windows) => (windows, &[]),
            Self::Dated { windows, .. } => (&[], windows),
        };
        weekly.iter().filter_map(move |window| window.on(date)).chain(dated.iter().copied())
    }
}

impl HoursCommand {
    /// The name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Set(_) => "hours set",
            Self::Remove { .. } => "hours remove",
        }
    }
}

impl OrgState {
    /// Whether a store is within its opening hours. `None`, which counts as closed, if it has no
    /// time zone or no hours for the day.
    pub fn is_store_open(&self, store: &str, now: Tick) -> Option<bool> {
        let time = Date::with_minute(now, self.time_zone(store)?)?;
        let place = Place::Store(self.stores.get(store)?.code.clone());

        is_open_at(time, |date| self.nearest_hours(&place, date))
    }

    /// The entry for a date, or without one the weekly entry, that is nearest to a place.
    pub fn nearest_hours(&self, place: &Place, date: Option<Date>) -> Option<&Arc<Hours>> {
        self.sources_of_hours(place).find_map(|source| self.hours.get(&(source, date)))
    }

    /// The entries that apply at a place: the weekly one, and then one for each date.
    pub fn effective_hours(&self, place: &Place) -> Vec<&Arc<Hours>> {
        let mut nearest = BTreeMap::new();
        for source in self.sources_of_hours(place) {
            let following = self.hours.range((source.clone(), None::<Date>)..);
            for ((_, date), hours) in following.take_while(|(_, hours)| hours.place == source) {
                nearest.entry(*date).or_insert(hours);
            }
        }
        nearest.into_values().collect()
    }

    /// The places from which a place inherits hours, nearest first.
    fn sources_of_hours<'a>(&'a self, place: &'a Place) -> impl Iterator<Item = Place> {
        let (store, zone) = match place {
            Place::Store(code) => {
                (Some(place.clone()), self.stores.get(code).and_then(|store| store.zone.as_ref()))
            }
            Place::Zone(code) => (None, Some(code)),
            Place::Org | Place::Concept(_) => (None, None),
        };
        let zones = self.zones_above(zone).cloned().map(Place::Zone);
        store.into_iter().chain(zones).chain([Place::Org])
    }
}

/// Whether a place is open, or `None` if it has no hours for the day. `nearest` finds the place's
/// entry for a date, or without one its weekly entry.
pub fn is_open_at<'a>(
    (today, minute): LocalTime,
    nearest: impl Fn(Option<Date>) -> Option<&'a Arc<Hours>>,
) -> Option<bool> {
    let weekly = nearest(None);
    let hours_on = |date| nearest(Some(date)).or(weekly);

    let is_open = open_minutes(today, hours_on).any(|open| open.contains(&minute));
    (is_open || hours_on(today).is_some()).then_some(is_open)
}

/// Compares two results of [`OrgState::effective_hours`]: whether `own` is open at a local time at
/// which `other` is closed. Dates that are past in every time zone at `from` are ignored.
pub fn opens_beyond(own: &[&Arc<Hours>], other: &[&Arc<Hours>], from: Tick) -> bool {
    let Some(first) = Date::in_zone(from, "UTC").and_then(Date::previous) else { return true };

    let mut week = std::iter::successors(Some(first), |date| date.following()).take(7);
    let differs_weekly = week.any(|date| {
        exceeds([own, other].map(|all| open_minutes(date, |_| entry(all, None)).collect()))
    });

    // An entry for a date also replaces the window that lasts into the following day.
    let dated = own.iter().chain(other).filter_map(|hours| hours.opening.date());
    let affected = dated.flat_map(|date| [Some(date), date.following()]).flatten();
    let differs_on = |date| {
        exceeds([own, other].map(|all| {
            open_minutes(date, |day| entry(all, Some(day)).or(entry(all, None))).collect()
        }))
    };
    differs_weekly || affected.filter(|date| *date >= first).any(differs_on)
}

fn doubtful_closing(window: &impl Display, hours: DayWindow) -> Option<String> {
    let intended = hours.intended_closing_time()?;
    Some(format!("`{window:#}` lasts until the next morning: did you mean {intended}?"))
}

fn first_overlap(windows: &[Window]) -> Option<String> {
    windows.iter().enumerate().find_map(|(index, later)| {
        let earlier = written::earlier_conflict(windows, index)?;
        Some(format!(
            "`{later}` overlaps `{earlier}`, and does not replace it: to give a day other hours, \
             omit that day from the first window"
        ))
    })
}

fn entry<'a>(effective: &[&'a Arc<Hours>], date: Option<Date>) -> Option<&'a Arc<Hours>> {
    let position = effective.binary_search_by_key(&date, |hours| hours.opening.date()).ok()?;
    effective.get(position).copied()
}

/// The minutes of a date at which a place is open. An overnight window belongs to its first day,
/// whatever the hours of the second are.
fn open_minutes<'a>(
    date: Date,
    hours_on: impl Fn(Date) -> Option<&'a Arc<Hours>> + Copy,
) -> impl Iterator<Item = Range<u16>> {
    let windows_on =
        move |day| hours_on(day).into_iter().flat_map(move |hours| hours.opening.windows_on(day));

    let overnight = date.previous().into_iter().flat_map(windows_on).map(DayWindow::after_midnight);
    windows_on(date).map(DayWindow::before_midnight).chain(overnight)
}

/// Whether the first ranges include a minute that the second do not.
fn exceeds([own, other]: [Vec<Range<u16>>; 2]) -> bool {
    let includes =
        |ranges: &[Range<u16>], minute: u16| ranges.iter().any(|it| it.contains(&minute));
    let mut boundaries = own.iter().map(|it| it.start).chain(other.iter().map(|it| it.end));
    boundaries.any(|minute| includes(&own, minute) && !includes(&other, minute))
}
