//! Reads a file's dates and times that name no time zone in that of the stores where they apply.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::condition::is_time_zone;
use bailiwick_model::ids::Tick;
use bailiwick_model::moment::same_clock_time;
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::convert::Difference;
use super::parts::{AssignedPart, Document};
use super::times::FileTime;
use super::{BadDocument, bad};

/// The `from` and `until` of an entry.
pub(super) type Period<'a> = [&'a mut Option<FileTime>; 2];

/// A start or an end in a document.
struct Slot<'a> {
    path: String,
    places: Vec<Place>,
    time: &'a mut FileTime,
}

#[derive(Default)]
struct Slots<'a>(Vec<Slot<'a>>);

impl Document {
    /// Turns the local times into instants. `present` is the organisation's own document.
    pub(super) fn resolve_local_times(
        &mut self,
        org: &OrgState,
        mut present: Self,
    ) -> Result<(), BadDocument> {
        if self.slots(org).iter().all(|slot| !slot.time.is_local) {
            return Ok(());
        }
        let wanted = self.with_places(org)?;
        let stored: BTreeSet<(String, Tick)> =
            present.slots(org).into_iter().map(|slot| (slot.path, slot.time.at)).collect();

        let mut zones_at = BTreeMap::new();
        for Slot { path, places, time } in self.slots(org) {
            if !time.is_local {
                continue;
            }
            let zones = zones_at.entry(places).or_insert_with_key(|at| time_zones(&wanted, at));
            let at = match agreed_instant(time.at, zones) {
                Ok(at) => at,
                // The file repeats what is stored, which was read in UTC.
                Err(_) if stored.contains(&(path.clone(), time.at)) => time.at,
                Err(cause) => return Err(bad(path, cause)),
            };
            *time = at.into();
        }
        Ok(())
    }

    /// The organisation with the places that this document gives it.
    fn with_places(&self, org: &OrgState) -> Result<OrgState, BadDocument> {
        let code = &org.org.org;
        let mut state = State::default();
        state.orgs.insert(code.clone(), Arc::new(org.clone()));

        let mut difference = Difference::new(&state, code);
        self.put_places(org, &mut difference)?;
        Ok(difference.after.orgs.get(code).map_or(org, |after| &**after).clone())
    }

    fn slots(&mut self, org: &OrgState) -> Vec<Slot<'_>> {
        let mut slots = Slots::default();
        for (id, group) in &mut self.user_groups {
            for AssignedPart { id: control, at, from, until } in &mut group.controls {
                // Without `at`, a control keeps its places.
                let grants = org.user_groups.get(id).into_iter().flat_map(|it| it.controls.iter());
                let kept = grants.filter(|grant| grant.control.as_str() == &**control);
                let places = at.as_ref().or(kept.map(|grant| &grant.places).next());
                let path = || format!("user-groups.{id}.controls.{control}");
                slots.add(path, places.map(Vec::as_slice).unwrap_or_default(), [from, until]);
            }
            let path = || format!("user-groups.{id}.permission-sets");
            slots.add_assigned(path, &[], &mut group.permission_sets);
        }

        for (id, user) in &mut self.users {
            for (field, parts) in [
                ("groups", &mut user.groups),
                ("groups-at", &mut user.groups_at),
                ("permission-sets", &mut user.permission_sets),
                ("roles", &mut user.roles),
            ] {
                slots.add_assigned(|| format!("users.{id}.{field}"), &user.places, parts);
            }
        }
        for (id, application) in &mut self.applications {
            slots.add_assigned(|| format!("applications.{id}.roles"), &[], &mut application.roles);
        }

        for (id, rule) in &mut self.rules {
            if let Some((places, period)) = rule.as_mut().map(|rule| rule.places_and_period()) {
                slots.add(|| format!("rules.{id}"), places, period);
            }
        }
        for (id, places) in &mut self.limits {
            for (place, limits) in places {
                for period in limits.periods() {
                    slots.add(
                        || format!("limits.{id}.{place}"),
                        std::slice::from_ref(place),
                        period,
                    );
                }
            }
        }
        slots.0
    }
}

impl<'a> Slots<'a> {
    /// No places stand for the whole organisation.
    fn add(&mut self, path: impl Fn() -> String, places: &[Place], period: Period<'a>) {
        for (field, time) in ["from", "until"].into_iter().zip(period) {
            let Some(time) = time else { continue };
            let places = if places.is_empty() { vec![Place::Org] } else { places.to_vec() };
            self.0.push(Slot { path: format!("{}.{field}", path()), places, time });
        }
    }

    /// An assignment without places of its own applies at its holder's.
    fn add_assigned(
        &mut self,
        path: impl Fn() -> String,
        holder_places: &[Place],
        parts: &'a mut [AssignedPart],
    ) {
        for AssignedPart { id, at, from, until } in parts {
            let places = at.as_deref().filter(|at| !at.is_empty()).unwrap_or(holder_places);
            self.add(|| format!("{}.{id}", path()), places, [from, until]);
        }
    }
}

/// The valid time zones of the stores at some places. The zones are not validated yet and may form
/// a cycle, so each store is traced upwards.
fn time_zones<'a>(org: &'a OrgState, places: &[Place]) -> BTreeSet<&'a str> {
    let mut zones = BTreeSet::new();
    for place in places {
        if let Place::Store(code) = place {
            zones.extend(org.time_zone(code.as_str()));
            continue;
        }
        let stores = org.stores.keys().filter(|it| place.covers(org, &Place::Store((*it).clone())));
        zones.extend(stores.filter_map(|code| org.time_zone(code.as_str())));
    }
    zones.retain(|zone| is_time_zone(zone));
    zones
}

/// The instant that a local time is in all of the zones. Without a zone, it is in UTC.
fn agreed_instant(in_utc: Tick, zones: &BTreeSet<&str>) -> Result<Tick, String> {
    let instant_in = |zone: &str| same_clock_time(in_utc, zone).unwrap_or(in_utc);
    let Some(first) = zones.first() else { return Ok(in_utc) };

    match zones.iter().find(|zone| instant_in(zone) != instant_in(first)) {
        None => Ok(instant_in(first)),
        Some(other) => Err(format!(
            "the stores concerned are in different time zones, such as {first} and {other}: add a \
             time zone, as in `2031-05-01 Europe/London` or `2031-05-01 UTC`"
        )),
    }
}
