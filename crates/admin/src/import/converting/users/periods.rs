//! Turns the start and end dates of a row into a period.

use std::collections::HashMap;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::place::{Bounds, Place};
use jiff::civil::Date;

use super::Findings;
use super::stores::Stores;
use crate::import::converting::rows::users::{JobRow, UserImport};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::{END_DATE, START_DATE};
use crate::import::recognising::dates::{DateOrder, DateParser};
use crate::import::recognising::syntax::OptionSyntax;
use crate::time::{StoreZones, TimeSpec, Zone, parse_ahead, parse_until};

/// HR systems write a day in this year, or `0000-00-00`, where there is no date.
const NO_DATE_YEAR: i16 = 9999;
/// Stands for all earlier days, which have no instant in some time zones.
const EARLIEST_DAY: Date = Date::constant(1970, 1, 2);

pub(super) struct Periods {
    parser: DateParser,
    zone: Zone,
    now: Tick,
    syntax: OptionSyntax,
    store_zones: HashMap<Vec<Place>, StoreZones>,
}

impl Periods {
    pub fn new(rows: &[UserImport], now: Tick, findings: &mut Findings<'_>) -> Self {
        let options = &findings.layout.users;
        let jobs = rows.iter().flat_map(|row| &row.jobs);
        let texts = jobs.flat_map(|job| [job.start.as_deref(), job.end.as_deref()]).flatten();
        let parser = DateParser::new(texts, options.date_order, findings.layout.syntax);
        if let Some(order) = parser.inferred {
            let first = if order == DateOrder::Dmy { "day" } else { "month" };
            findings.notes.assumed.push(format!("dates are read with the {first} first"));
        }

        let zone = options.time_zone.clone().unwrap_or(Zone::Local);
        Self { parser, zone, now, syntax: findings.layout.syntax, store_zones: HashMap::new() }
    }

    /// The period of a job at some places. It includes both days. A start that has passed is
    /// dropped, so that the users who already work join a group in one change.
    pub fn read(
        &mut self,
        job: &JobRow,
        places: &[Place],
        stores: &Stores,
    ) -> Result<Bounds, RowError> {
        let invalid = |column: &str, message: String| {
            RowError::new(job.line, column, RowErrorCode::InvalidValue, message)
        };
        let start = self.limit(job.start.as_deref(), false, parse_ahead, places, stores);
        let start = start.map_err(|message| invalid(START_DATE, message))?;

        // Spreadsheets append midnight to a date, but a shift that starts at a time ends at one.
        let is_shift = job.start.as_deref().is_some_and(|it| self.parser.parse(it).is_err());
        let end = self.limit(
            job.end.as_deref(),
            is_shift && start.is_some(),
            parse_until,
            places,
            stores,
        );
        let end = end.map_err(|message| invalid(END_DATE, message))?;

        if start.zip(end).is_some_and(|(start, end)| end <= start) {
            let [start, end] =
                [&job.start, &job.end].map(|text| abbreviate(text.as_deref().unwrap_or_default()));
            let message = format!("`{end}` is before the start date, {start}: correct one of them");
            return Err(invalid(END_DATE, message));
        }
        Ok(Bounds { not_before: start.filter(|start| *start > self.now), not_after: end })
    }

    /// Whether a date was meant to be local at a store that has no time zone.
    pub fn assumes_utc(&self) -> bool {
        self.store_zones.values().any(StoreZones::assumes_utc)
    }

    fn limit(
        &mut self,
        text: Option<&str>,
        is_literal: bool,
        parse: fn(&str) -> Result<TimeSpec, String>,
        places: &[Place],
        stores: &Stores,
    ) -> Result<Option<Tick>, String> {
        let Some(text) = text.filter(|text| !text.starts_with("0000-00-00")) else {
            return Ok(None);
        };
        let time = match self.parser.parse(text) {
            Ok(day) if day.year() == NO_DATE_YEAR => return Ok(None),
            Ok(_) if is_literal && starts_with_iso_date(text) => parse(text)?,
            Ok(day) => parse(&day.max(EARLIEST_DAY).to_string())?,
            // A time or a time zone may follow. A relative day would differ in each run.
            Err(_) if starts_with_iso_date(text) => parse(text)?,
            Err(message) => return Err(message),
        };

        let instant = match &self.zone {
            Zone::Named(zone) if !time.is_local() => time.resolve(self.now, zone),
            Zone::Named(_) | Zone::Local => {
                let zones = self.store_zones.entry(places.to_vec());
                let zones = zones.or_insert_with(|| stores.time_zones(places));
                let option = self.syntax.name("time-zone");
                let remedy = |cause| format!("{cause}; `{option}` sets one for the whole file");
                zones.instant(&time, self.now).map_err(remedy)
            }
        };
        instant.map(Some)
    }
}

fn starts_with_iso_date(text: &str) -> bool {
    text.get(.."2027-01-15".len()).is_some_and(|date| date.parse::<Date>().is_ok())
}
