//! The value of `--as-of`.

use bailiwick_policy::ids::Tick;

use crate::time::{StoreZones, TimeSpec, moment, parse_past, parse_past_until};

/// A past time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AsOf {
    /// As it was typed. Its meaning may depend on the cluster's time.
    Text(String),
    Resolved(Tick),
}

impl AsOf {
    /// Validates a date, a day such as `last monday`, a timestamp or a duration before now.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse_past(text)?;
        Ok(Self::Text(text.to_owned()))
    }

    /// The time to report on. A day means its last millisecond, or `now` if it is not over.
    /// `stores` are those that `local` refers to.
    pub fn time(&self, now: Tick, stores: Option<&StoreZones>) -> Result<Tick, String> {
        let text = match self {
            Self::Text(text) => text,
            Self::Resolved(time) => return Ok(*time),
        };

        let resolve = |time: TimeSpec| match stores {
            Some(zones) if time.is_local() => zones.instant(&time, now),
            _ => time.in_utc(now),
        };
        let start = resolve(parse_past(text)?)?;
        let end = resolve(parse_past_until(text)?)?;

        if start > now {
            return Err(format!(
                "{} is in the future: the cluster's time is {}",
                moment(start),
                moment(now)
            ));
        }
        Ok(if end > start { Tick(end.0 - 1).min(now) } else { start })
    }
}
