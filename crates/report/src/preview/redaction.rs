//! Reduces a preview to what its viewer may see. Counts stay as they are.

use bailiwick_decide::authority::place_view::PlaceView;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::ids::{ObjectId, OrgCode};
use bailiwick_model::mentions;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::place::Place;
use bailiwick_model::report::entitlements::Entitlement;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::request::Subject;
use bailiwick_model::state::State;

use super::Preview;

impl Preview {
    /// Removes what is hidden from the viewer, and keeps at most `changes_max` changes. Returns all
    /// planned changes. A digest covers the whole impact, so it must be computed first.
    pub fn redact(&mut self, viewer: &Viewer, state: &State, changes_max: usize) -> Vec<Delta> {
        std::mem::take(&mut self.examples).append_to(&mut self.impact.people);
        if let Some(org) = restricted_org(viewer, state) {
            remove_hidden_subjects(&mut self.impact, viewer, state, org);
        }

        if let Some((_, rejection)) = &mut self.rejected {
            let code = rejection.code_name().to_owned();
            rejection.examples.retain(|example| shows_example(viewer, state, &code, example));
        }

        // Planning treats hidden objects as absent, so listing them would reveal them.
        self.reads.retain(|(id, _)| state.get(id).is_none() || visible(viewer, state, id));

        let places = self.places.take();
        if let Some(places) = &places {
            self.remove_hidden_places(places);
        }

        let planned = std::mem::take(&mut self.changes);
        let shown = planned.iter().filter(|it| shows_change(viewer, state, places.as_ref(), it));
        self.changes = shown.take(changes_max).cloned().collect();
        planned
    }

    fn remove_hidden_places(&mut self, places: &PlaceView) {
        places.redact_all(&mut self.warnings);
        if let Some((_, rejection)) = &mut self.rejected {
            places.redact_rejection(rejection);
        }

        // The text of an action can name its exceptions.
        let is_shown = |right: &Entitlement| {
            let text = right.to_string();
            !mentions::in_text(&text).any(|(_, place)| places.hides(&place))
        };
        for row in &mut self.impact.people {
            row.lost_examples.retain(is_shown);
            row.gained_examples.retain(is_shown);
        }
    }
}

/// Whether a viewer may see an example of a rejection with some code. Users, stores and
/// applications appear as `KIND:ID` or `ID`.
pub fn shows_example(viewer: &Viewer, state: &State, code: &str, example: &str) -> bool {
    // These repeat the caller's command. Omitting the hidden ones would tell which of them exist.
    let not_found = [RejectionCode::StoreUnknown, RejectionCode::UserUnknown];
    if not_found.iter().any(|it| it.as_str() == code) {
        return true;
    }

    let Some(org) = restricted_org(viewer, state) else { return true };
    let user = |id: &str| Some(ObjectId::User(org.clone(), id.parse().ok()?));
    let store = |id: &str| Some(ObjectId::Store(org.clone(), id.parse().ok()?));
    let meanings = match example.split_once(':') {
        None => [user(example), store(example)],
        Some(("user", id)) => [user(id), None],
        Some(("store", id)) => [store(id), None],
        Some(("application", id)) => {
            [id.parse().ok().map(|id| ObjectId::Application(org.clone(), id)), None]
        }
        Some(_) => [None, None],
    };
    meanings.iter().flatten().all(|id| state.get(id).is_none() || visible(viewer, state, id))
}

/// The organisation of a viewer who does not read all of it.
fn restricted_org<'a>(viewer: &'a Viewer, state: &State) -> Option<&'a OrgCode> {
    viewer.org().filter(|org| !viewer.reads_all(state, org.as_str()))
}

/// A new object comes from a command that the viewer can read. An object is never shown in part,
/// because an assignment without its places would mean the whole organisation.
fn shows_change(
    viewer: &Viewer,
    state: &State,
    places: Option<&PlaceView>,
    change: &Delta,
) -> bool {
    let mut versions = change.before.iter().chain(&change.after);
    change.before.as_ref().is_none_or(|object| visible(viewer, state, &object.id()))
        && places.is_none_or(|places| !versions.any(|object| places.hides_any_in(object)))
}

fn remove_hidden_subjects(impact: &mut Impact, viewer: &Viewer, state: &State, org: &OrgCode) {
    let sees = |name: &str| {
        Subject::parse(name)
            .is_ok_and(|subject| viewer.may_check(state, org.as_str(), subject, None))
    };
    let sees_place = |name: &str| match name.parse::<Place>() {
        Ok(place @ (Place::Zone(_) | Place::Concept(_))) => visible(viewer, state, &place.id(org)),
        Ok(Place::Org) => true,
        Ok(Place::Store(_)) | Err(_) => sees(name),
    };
    // A new user comes from the caller's own command.
    let is_new_user = |name: &str| {
        let id = name.strip_prefix("user:").and_then(|id| id.parse().ok());
        id.is_some_and(|id| state.get(&ObjectId::User(org.clone(), id)).is_none())
    };

    for row in &mut impact.people {
        row.examples.retain(|name| sees(name) || is_new_user(name));
    }
    for row in &mut impact.rows {
        row.examples.retain(|store| sees(&format!("store:{store}")));
    }
    for row in &mut impact.places {
        row.examples.retain(|name| sees_place(name));
    }
}
