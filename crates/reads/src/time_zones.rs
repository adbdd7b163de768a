//! The time zones in which a client reads the dates of a change.
//!
//! Staff see no stores, and an admin may see only some of those at a place, so a client cannot
//! collect the zones from a list.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::condition::is_time_zone;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::{TimeZonesReply, TimeZonesRequest};

use crate::{Context, Read, Snapshot};

impl Read for TimeZonesRequest {
    fn size(&self) -> usize {
        size_of_val(self.places.as_slice()) + size_of_val(self.users.as_slice())
    }

    async fn serve(self, cx: Context) -> Result<TimeZonesReply, Error> {
        cx.evaluate(self.at.clone(), self, reply).await
    }
}

fn reply(snapshot: &Snapshot, request: TimeZonesRequest) -> Result<TimeZonesReply, Error> {
    let code = snapshot.caller.resolve_org(request.org.clone())?;
    let state = snapshot.whole_state();
    let org = state.orgs.get(&code).ok_or_else(|| Error::org_not_found(&code))?;

    if let Some(places) = known_places(state, org, &snapshot.viewer()?, request) {
        return Ok(TimeZonesReply { zones: zones_at(org, places), is_hidden: false });
    }

    // A time zone that all stores share reveals nothing about a hidden one.
    let zones = zones_at(org, BTreeSet::from([Place::Org]));
    let is_hidden = zones.len() > 1;
    Ok(TimeZonesReply { zones: if is_hidden { Vec::new() } else { zones }, is_hidden })
}

/// The places concerned, if the viewer acts at each of them or sees it.
fn known_places(
    state: &State,
    org: &OrgState,
    viewer: &Viewer,
    TimeZonesRequest { places, users, .. }: TimeZonesRequest,
) -> Option<BTreeSet<Place>> {
    let code = &org.org.org;
    let sees_all = viewer.sees_all(state, code.as_str());

    let mut places = BTreeSet::from_iter(places);
    if places.is_empty() {
        for id in users {
            let is_visible = viewer.user() == Some(&id)
                || visible(viewer, state, &ObjectId::User(code.clone(), id.clone()));
            match org.users.get(&id) {
                Some(user) if is_visible => places.extend(user.more().places.iter().cloned()),
                _ if sees_all => {}
                _ => return None,
            }
        }
    }
    if places.is_empty() {
        places.insert(Place::Org);
    }

    let rights = viewer.admin_rights(state);
    let knows = |place: &Place| {
        let acts_there = rights.as_ref().is_some_and(|rights| rights.reaches(place));
        let is_visible = *place != Place::Org && visible(viewer, state, &place.id(code));
        place.is_known(org) && (acts_there || is_visible)
    };
    (sees_all || places.iter().all(knows)).then_some(places)
}

fn zones_at(org: &OrgState, places: BTreeSet<Place>) -> Vec<String> {
    let mut zones = BTreeSet::new();
    for place in places {
        zones.extend(org.stores_in(&place).iter().filter_map(|it| org.time_zone(it.as_str())));
    }
    zones.into_iter().filter(|zone| is_time_zone(zone)).map(str::to_owned).collect()
}
