//! The grammar of dates and times in flags, forms and filters.
//!
//! A time is a duration, or a day with an optional clock time and time zone. The zone `local` is
//! that of the stores concerned, and is the default except in reports about the past. Clients
//! resolve times, and send only instants, except in the filter of denials.

mod days;
mod parts;
mod period;
mod spec;
#[cfg(test)]
mod tests;
mod zones;

use bailiwick_policy::ids::Tick;
pub use bailiwick_policy::moment::{describe_day, describe_end, length_ms, moment};
use jiff::Timestamp;

pub use self::days::{Direction, parse_calendar_day};
pub(crate) use self::parts::Parts;
pub use self::period::{is_local, parse_period, without_local};
pub(crate) use self::spec::no_stores;
pub use self::spec::{TimeSpec, parse_ahead, parse_past, parse_past_until, parse_until};
pub use self::zones::{LOCAL, StoreZones, Zone};

pub(crate) fn timestamp(at: Tick) -> Option<Timestamp> {
    Timestamp::from_millisecond(i64::try_from(at.0).ok()?).ok()
}

fn tick(time: Timestamp) -> Option<Tick> {
    time.as_millisecond().try_into().ok().map(Tick)
}
