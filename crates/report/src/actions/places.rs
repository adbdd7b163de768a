//! The places at which limits are set, as far as a viewer sees them.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
pub use bailiwick_model::report::actions::LimitPlace;
use bailiwick_model::state::{OrgState, State};

pub(super) struct VisiblePlaces<'a> {
    pub state: &'a State,
    pub org: &'a OrgState,
    pub viewer: &'a Viewer,
}

impl VisiblePlaces<'_> {
    pub fn contains(&self, place: &Place) -> bool {
        *place == Place::Org || self.viewer.knows_place(self.state, &place.to_string())
    }

    /// Replaces each hidden place with the viewer's own part of it. Omitting the place would show
    /// an admin a limit that does not apply to their stores.
    pub fn parts_of(&self, places: &[Place]) -> Vec<Place> {
        let (mut visible, hidden): (Vec<Place>, Vec<Place>) =
            places.iter().cloned().partition(|place| self.contains(place));

        if let Some(rights) = self.viewer.admin_rights(self.state) {
            let own = Reach::of_user(rights.user).and(self.org, &Reach::At(hidden));
            visible.extend(own.places(self.org).into_iter().filter(|it| self.contains(it)));
        }
        visible
    }

    /// Returns `None` for the organisation itself.
    pub fn describe(&self, place: &Place) -> Option<LimitPlace> {
        let org = self.org;
        let (name, zone, concept) = match place {
            Place::Org => return None,
            Place::Zone(code) => (&org.zones.get(code)?.name, Some(code), None),
            Place::Concept(code) => (&org.concepts.get(code)?.name, None, Some(code)),
            Place::Store(code) => {
                let store = org.stores.get(code)?;
                (&store.name, store.zone.as_ref(), store.concept.as_ref())
            }
        };

        let zones = org.zones_above(zone).cloned().map(Place::Zone);
        let concepts = org.concepts_above(concept).cloned().map(Place::Concept);
        let within = zones.chain(concepts).filter(|it| it != place && self.contains(it));
        Some(LimitPlace::new(place.clone(), name.to_string(), within.collect()))
    }
}
