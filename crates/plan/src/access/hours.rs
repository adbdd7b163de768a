//! Sets and removes opening hours, and checks that they are valid (AC-28).

mod effects;

use bailiwick_model::condition::Date;
use bailiwick_model::hours::{Hours, HoursCommand, Opening};
use bailiwick_model::ids::{ObjectId, OrgCode, Tick};
use bailiwick_model::limits::{HOURS_DATES_MAX, HOURS_WINDOWS_MAX};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

pub(crate) use self::effects::warnings;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::org as org_of;
use crate::staff::users;

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    place: &Place,
    request: &HoursCommand,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    check_place(org, place)?;

    match request {
        HoursCommand::Set(opening) => {
            let meta = draft.new_meta();
            draft.put(
                Hours { org: code.clone(), place: place.clone(), opening: opening.clone(), meta }
                    .into(),
            );
        }
        HoursCommand::Remove { date } => {
            if !org.hours.contains_key(&(place.clone(), *date)) {
                return Err(unknown(org, place, *date));
            }
            draft.remove(&Hours::object_id(code, place, *date));
        }
    }
    Ok(())
}

/// The IDs of a place's own hours.
pub(crate) fn ids_at<'a>(org: &'a OrgState, place: &'a Place) -> impl Iterator<Item = ObjectId> {
    dates_at(org, place).map(move |date| Hours::object_id(&org.org.org, place, date))
}

/// Validates new or changed hours.
pub(crate) fn validate(org: Transition<'_>, hours: &Hours) -> Result<(), Rejection> {
    let Hours { place, opening, .. } = hours;
    check_place(org.new, place)?;

    let windows = match opening {
        Opening::Weekly(windows) => windows.len(),
        Opening::Dated { windows, .. } => windows.len(),
    };
    if windows > HOURS_WINDOWS_MAX {
        let message = format!(
            "the {} at {place} have {windows} windows, but the maximum is {HOURS_WINDOWS_MAX}: \
             combine some",
            entry_name(opening.date())
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let dates = dates_at(org.new, place).flatten().count();
    if dates > HOURS_DATES_MAX {
        let message = format!(
            "{place} would have hours for {dates} dates, but the maximum is {HOURS_DATES_MAX}: \
             remove those of past dates"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

fn check_place(org: &OrgState, place: &Place) -> Result<(), Rejection> {
    if let Place::Concept(_) = place {
        let message = format!(
            "{place} cannot have opening hours: set them on a store, a zone or the organisation"
        );
        return Err(Rejection::new(RejectionCode::HoursInvalid, message));
    }
    users::check_place_known(org, place)
}

/// The dates of a place's own entries, with `None` for the weekly one.
fn dates_at<'a>(org: &'a OrgState, place: &'a Place) -> impl Iterator<Item = Option<Date>> {
    let following = org.hours.range((place.clone(), None::<Date>)..);
    following.take_while(move |(_, hours)| hours.place == *place).map(|((_, date), _)| *date)
}

fn unknown(org: &OrgState, place: &Place, date: Option<Date>) -> Rejection {
    let remedy = match org.nearest_hours(place, date) {
        Some(inherited) => format!("change those of {}, or set its own", inherited.place),
        None => "check the place and the date".to_owned(),
    };
    let message = format!("{place} has no {} of its own: {remedy}", entry_name(date));
    Rejection::new(RejectionCode::HoursUnknown, message)
}

fn entry_name(date: Option<Date>) -> String {
    date.map_or_else(|| "weekly hours".to_owned(), |date| format!("hours for {date}"))
}

/// Whether a date has ended in every time zone, together with its overnight windows.
fn is_past(date: Date, now: Tick) -> bool {
    let earliest = Date::in_zone(now, "UTC").and_then(Date::previous).and_then(Date::previous);
    earliest.is_some_and(|earliest| date < earliest)
}
