//! Zones and concepts of the org. The tree shows them, and a filter by a place covers all places
//! below it (AG-37).

use std::iter::successors;

use bailiwick_policy::ids::{ConceptCode, ZoneCode};
use bailiwick_policy::limits::TREE_LEVELS_MAX;
use bailiwick_policy::report::list::{Item, List};

use super::effect::Response;
use super::model::Model;
use super::query::{Query, QueryKey};

/// Maximum number of zones, and of concepts, that are loaded.
const PLACES_MAX: usize = 100_000;

/// The queries that load the zones and concepts.
pub fn queries(model: &Model) -> [Query; 2] {
    [
        Query::all(model, QueryKey::Zones, List::Zones, PLACES_MAX),
        Query::all(model, QueryKey::Concepts, List::Concepts, PLACES_MAX),
    ]
}

/// The zones or concepts of the org, in the order of their codes; none until they are loaded.
pub fn loaded(model: &Model, key: QueryKey) -> Option<&[Item]> {
    if let (_, Response::ListAll(rows, _)) = model.requests.reply(key)? { Some(rows) } else { None }
}

/// A zone or a concept by its code. A user with few rights may see a place but not its parent.
pub fn place<'a>(model: &'a Model, key: QueryKey, code: &str) -> Option<&'a Item> {
    let rows = loaded(model, key)?;
    let index = rows.binary_search_by(|row| code_of(row).cmp(code)).ok()?;
    rows.get(index)
}

/// The zones or concepts directly below one, or directly under the org. A place whose parent is
/// hidden from the user counts as directly under the org.
pub fn children<'a>(
    model: &'a Model,
    key: QueryKey,
    parent: Option<&'a str>,
) -> impl Iterator<Item = &'a Item> {
    loaded(model, key).into_iter().flatten().filter(move |child| match (parent, parent_of(child)) {
        (None, Some(above)) => place(model, key, above).is_none(),
        (parent, above) => above == parent,
    })
}

/// Whether a zone or a concept is `ancestor` or lies below it.
pub fn is_within(model: &Model, key: QueryKey, code: &str, ancestor: &str) -> bool {
    successors(Some(code), |current| parent_of(place(model, key, current)?))
        .take(TREE_LEVELS_MAX + 1)
        .any(|current| current == ancestor)
}

fn code_of(place: &Item) -> &str {
    match place {
        Item::Zone { zone, .. } => zone.code.as_str(),
        Item::Concept { concept, .. } => concept.code.as_str(),
        _ => "",
    }
}

fn parent_of(place: &Item) -> Option<&str> {
    match place {
        Item::Zone { zone, .. } => zone.parent.as_ref().map(ZoneCode::as_str),
        Item::Concept { concept, .. } => concept.parent.as_ref().map(ConceptCode::as_str),
        _ => None,
    }
}
