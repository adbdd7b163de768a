//! Zones and concepts are trees; a store lies in one of each, and all lie in the org. A user lies
//! in each open place of those that bound all that they hold, so that Cedar can tell whether any of
//! those lies in a place of a grant. Their `Bounds` lie in the closed ones too. As a place a store
//! is a `Site`, apart from the `Store` that calls: or else users bound to it would have its access
//! group.

use bailiwick_policy::document::AssignedPart;
use bailiwick_policy::place::Place;
use bailiwick_testkit::corpus::ORG;

use super::world::{Uid, World, list, uid};
use super::{Plant, Source};

/// That an instance is the principal's own, or a list, or yet to be made (AC-18).
pub(super) const MINE: &str = "(context.creates || !context.instance || (context has created_by && context.created_by == principal) || \
                               (context has assigned_to && context.assigned_to == principal))";

/// A place of an assignment.
pub(super) fn place(place: &Place) -> Uid {
    match place {
        Place::Org => uid("Org", ORG),
        Place::Zone(code) => uid("Zone", code),
        Place::Concept(code) => uid("Concept", code),
        Place::Store(code) => uid("Site", code),
    }
}

pub(super) fn translate(source: &Source<'_>, world: &mut World) {
    let org = || uid("Org", ORG);
    for (code, zone) in &source.document.zones {
        let above = zone.parent.as_ref().map_or_else(org, |parent| uid("Zone", parent));
        world.entity(uid("Zone", code)).has("known", true).within(above);
    }
    for (code, concept) in &source.document.concepts {
        let above = concept.parent.as_ref().map_or_else(org, |parent| uid("Concept", parent));
        world.entity(uid("Concept", code)).has("known", true).within(above);
    }
    for (code, store) in &source.document.stores {
        let entity = world.entity(uid("Site", code)).has("known", true).within(org());
        if let Some(zone) = &store.zone {
            entity.within(uid("Zone", zone));
        }
        if let Some(concept) = &store.concept {
            entity.within(uid("Concept", concept));
        }
    }
}

/// Gives an entity the places that limit its grants.
pub(super) fn confine(source: &Source<'_>, limit: &Uid, places: &[Place], world: &mut World) {
    let places: Vec<Uid> = places.iter().map(place).collect();
    let bounds = uid("Bounds", format!("{}/{}", limit.0, limit.1));
    for place in &places {
        world.entity(bounds.clone()).within(place.clone());
    }

    let has = |kind: &str| places.iter().any(|place| place.0 == kind);
    let entity = world.entity(limit.clone());
    entity.has("bounds", bounds.json());
    entity.has("places", places.iter().map(Uid::json).collect::<Vec<_>>());
    entity.has("in_zones", has("Zone")).has("in_concepts", has("Concept"));
    for place in places.into_iter().filter(|place| !is_closed(source, place)) {
        entity.within(place);
    }
}

/// Whether something may go on where no place is named (AC-22): looking may, at the places that it
/// is limited to then.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Looks {
    /// As the question is one that looks or not.
    AsAsked,
    /// It looks.
    Yes,
    /// It doesn't.
    No,
}

/// A condition: that a grant at places reaches where it is asked about, within the places of `limit`,
/// a [confined](confine) entity. No places are the whole org.
pub(super) fn within(source: &Source<'_>, limit: &str, places: &[Uid], looks: Looks) -> String {
    let org = uid("Org", ORG);
    let all = [org.clone()];
    let places = if places.is_empty() || source.planted(Plant::GrantPlacesIgnored) {
        &all[..]
    } else {
        places
    };
    let bound = if source.planted(Plant::UserPlacesIgnored) {
        "true".to_owned()
    } else {
        format!("context.place in {limit}.places")
    };
    let named = format!("context.place in {} && {bound}", list(places));
    let everywhere = if places.contains(&org) {
        format!("{limit}.places.contains({org})")
    } else {
        "false".to_owned()
    };
    // A zone and a concept may always have a store in common, now or later.
    let meets = places.iter().map(|place| {
        let crossing = match place.0 {
            "Zone" => format!(" || {limit}.in_concepts"),
            "Concept" => format!(" || {limit}.in_zones"),
            _other => String::new(),
        };
        // Only administration goes on at closed places.
        let administers = format!(
            "(context.administers && ({place} in {limit}.places || {limit}.bounds in {place}))"
        );
        if is_closed(source, place) {
            administers
        } else {
            format!("{place} in {limit}.places || {limit} in {place} || {administers}{crossing}")
        }
    });
    let meets = meets.collect::<Vec<_>>().join(" || ");
    let unsaid = match looks {
        Looks::AsAsked => format!("({everywhere} || (context.looks && ({meets})))"),
        Looks::Yes => format!("({everywhere} || {meets})"),
        Looks::No => everywhere,
    };
    format!("(if context has place then {named} else {unsaid})")
}

/// Whether a place is a suspended store. No scene has suspended zones or concepts.
pub(super) fn is_closed(source: &Source<'_>, place: &Uid) -> bool {
    place.0 == "Site"
        && source.document.stores.get(place.1.as_str()).is_some_and(|store| store.suspended)
}

/// A condition: that an assignment is in force.
pub(super) fn limits(source: &Source<'_>, part: &AssignedPart) -> String {
    let from = part.bounds().not_before.map(|from| format!("context.now >= {}", from.0));
    let until = part.bounds().not_after.map(|until| format!("context.now < {}", until.0));
    let all: Vec<String> =
        from.into_iter().chain(until).filter(|_| !source.planted(Plant::TimeIgnored)).collect();
    if all.is_empty() { "true".to_owned() } else { all.join(" && ") }
}
