//! The opening hours in a document.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bailiwick_model::condition::Date;
use bailiwick_model::hours::{Hours, Opening, WrittenOpening};
use bailiwick_model::object::Meta;
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;
use serde::{Deserialize, Serialize};

use super::convert::Difference;
use super::parts::{Document, Part, PolicyFile};
use super::{BadDocument, bad};

/// The key of the weekly hours. Every other key is a date.
const WEEKLY: &str = "weekly";

/// The windows of one place, by day. `None` removes an entry, whereas an empty list means closed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HoursPart(BTreeMap<String, Option<Vec<String>>>);

/// `null` removes all hours of the place.
impl Part for HoursPart {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        let present_days = present.into_iter().flat_map(|part| part.0.keys());
        Ok(in_file.unwrap_or_else(|| Self(present_days.map(|day| (day.clone(), None)).collect())))
    }
}

/// The hours of one place and day, or their removal.
struct Entry<'a> {
    place: &'a Place,
    date: Option<Date>,
    opening: Option<Opening>,
}

impl Document {
    /// Sets hours in their order of precedence, and removes them in the reverse order. Between two
    /// batches, each day of a store then has either its old or its new hours.
    pub(super) fn put_hours(
        &self,
        org: &OrgState,
        to: &mut Difference<'_>,
    ) -> Result<(), BadDocument> {
        let mut entries = self.hours_entries(org)?;
        entries.sort_by_cached_key(|entry| (entry.date.is_none(), Reverse(to.depth(entry.place))));

        let mut removals = Vec::new();
        for Entry { place, date, opening } in entries {
            let org = to.code.clone();
            let Some(opening) = opening else {
                removals.push(Hours::object_id(&org, place, date));
                continue;
            };
            let hours = Hours { org, place: place.clone(), opening, meta: Meta::default() };
            to.put_object(hours.into())?;
        }

        // Pruning removes these in order with those that the file omits.
        if !to.prunes {
            removals.into_iter().rev().for_each(|id| to.remove(id));
        }
        Ok(())
    }

    fn hours_entries(&self, org: &OrgState) -> Result<Vec<Entry<'_>>, BadDocument> {
        let mut entries = Vec::new();
        for (place, part) in &self.hours {
            for (day, windows) in &part.0 {
                let entry = parse_entry(org, place, day, windows.as_deref());
                entries.push(entry.map_err(|error| error.within(format!("hours.{place}.{day}")))?);
            }
        }
        Ok(entries)
    }
}

pub(super) fn hours_parts(org: &OrgState) -> BTreeMap<Place, HoursPart> {
    let mut parts: BTreeMap<Place, HoursPart> = BTreeMap::new();
    for hours in org.hours.values() {
        let day = hours.opening.date().map_or_else(|| WEEKLY.to_owned(), |date| date.to_string());
        let windows = hours.opening.written();
        parts.entry(hours.place.clone()).or_default().0.insert(day, Some(windows));
    }
    parts
}

/// Lets pruning remove hours together with their place, even if the file has no section `hours`.
pub(super) fn forget_pruned_places(file: &PolicyFile, present: &mut Document) {
    present.hours.retain(|place, _| match place {
        Place::Store(code) => file.stores.iter().flatten().all(|kept| kept.contains_key(code)),
        Place::Zone(code) => file.zones.iter().flatten().all(|kept| kept.contains_key(code)),
        Place::Org | Place::Concept(_) => true,
    });
}

fn parse_entry<'a>(
    org: &OrgState,
    place: &'a Place,
    day: &str,
    windows: Option<&[String]>,
) -> Result<Entry<'a>, BadDocument> {
    let date = (day != WEEKLY).then(|| day.parse::<Date>()).transpose();
    let date = date.map_err(|cause| bad("", format!("{cause}, or `{WEEKLY}`")))?;

    let stored = org.hours.get(&(place.clone(), date)).map(|hours| &hours.opening);
    let opening = windows.map(|texts| WrittenOpening::parse(date, texts)?.accept(stored));
    let opening = opening.transpose().map_err(|it| bad(it.index.to_string(), it.cause))?;
    Ok(Entry { place, date, opening })
}
