//! Places as single numbers, so that a comparison tells whether one covers another. A number can
//! also stand for a list of places.

use bailiwick_model::limits::TREE_LEVELS_MAX;

use super::ancestors::Ancestors;

/// Bits for the number of a zone, a concept, a store or a list. The bits above say which of these
/// it is.
const KIND: u32 = 29;
const NUMBER: u32 = (1 << KIND) - 1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PlaceId(u32);

/// A `PlaceId` taken apart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Org,
    Zone(u32),
    Concept(u32),
    /// A store that an assignment, a rule or hours name.
    Store(u32),
    List(usize),
    /// No place.
    Nowhere,
}

impl PlaceId {
    pub const ORG: Self = Self(0);
    /// An id that covers nothing, for numbers that are too large.
    const NOWHERE: Self = Self(5 << KIND);

    pub fn zone(number: u32) -> Self {
        Self(1 << KIND | number)
    }

    pub fn concept(number: u32) -> Self {
        Self(2 << KIND | number)
    }

    /// A store that an assignment, a rule or hours name.
    pub fn store(number: u32) -> Self {
        Self(3 << KIND | number)
    }

    /// Returns the id of the list that begins at an index.
    pub fn list(start: usize) -> Self {
        u32::try_from(start)
            .ok()
            .filter(|start| *start <= NUMBER)
            .map_or(Self::NOWHERE, |start| Self(4 << KIND | start))
    }

    /// Returns the kind of the place, with its number.
    #[inline(always)]
    pub fn kind(self) -> Kind {
        let Self(bits) = self;
        let number = bits & NUMBER;
        match bits >> KIND {
            0 => Kind::Org,
            1 => Kind::Zone(number),
            2 => Kind::Concept(number),
            3 => Kind::Store(number),
            4 => Kind::List(number as usize),
            _other => Kind::Nowhere,
        }
    }

    /// Returns the first item of a list, which holds the list's length.
    pub fn length(length: usize) -> Self {
        Self(u32::try_from(length).unwrap_or(0))
    }

    /// Returns the places that the id stands for: itself, or those of its list.
    #[inline(always)]
    pub fn places<'a>(&'a self, lists: &'a [Self]) -> &'a [Self] {
        let Kind::List(start) = self.kind() else { return std::slice::from_ref(self) };
        let list = lists.get(start..).and_then(<[Self]>::split_first);
        list.and_then(|(Self(length), rest)| rest.get(..*length as usize)).unwrap_or_default()
    }
}

/// All places that cover a place, the place itself included.
#[derive(Clone, Copy, Debug)]
pub struct CoveringPlaces([PlaceId; 2 + 2 * (TREE_LEVELS_MAX + 1)]);

impl CoveringPlaces {
    /// The org, these zones and concepts, and a store if it has a number.
    #[inline]
    pub fn new(zones: &Ancestors, concepts: &Ancestors, store: Option<u32>) -> Self {
        let mut all = [PlaceId::ORG; 2 + 2 * (TREE_LEVELS_MAX + 1)];
        // Unused slots of a chain have all bits set, which gives an id that nothing is held at.
        let place_ids = zones
            .iter()
            .map(|zone| PlaceId::zone(*zone))
            .chain(concepts.iter().map(|concept| PlaceId::concept(*concept)));
        all.iter_mut()
            .zip(place_ids.chain(store.map(PlaceId::store)))
            .for_each(|(to, place_id)| *to = place_id);
        Self(all)
    }

    /// Each of the places once.
    pub fn iter(&self) -> impl Iterator<Item = PlaceId> {
        let below_org = self.0.iter().copied().filter(|place| {
            matches!(place.kind(), Kind::Zone(_) | Kind::Concept(_) | Kind::Store(_))
        });
        below_org.chain([PlaceId::ORG])
    }

    /// Returns whether a place is among them.
    #[inline(always)]
    pub fn has(&self, place_id: PlaceId) -> bool {
        // Compares with all of them, without branches.
        self.0.iter().fold(false, |any, one| any | (*one == place_id))
    }
}
