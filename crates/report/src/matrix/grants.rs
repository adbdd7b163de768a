//! The grants of one column, from which both its cells and their fingerprints are derived.

use std::borrow::Cow;
use std::hash::{BuildHasher, Hash};

use bailiwick_model::ids::Tick;
use bailiwick_model::limits::MATRIX_CELL_ITEMS_MAX;
use bailiwick_model::permission::Actions;
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::report::matrix::window::{
    Access, CellValue, Fraction, HeadingKind, InactiveReason, Source,
};

use super::context::{EVERYWHERE, MatrixContext};

/// What a column is granted in the rows that the caller asked for.
pub(super) struct Grants<'a, 'w> {
    /// For each row of the sheet: its index in the grid, or `None` if the row is not needed.
    wanted: &'w [Option<usize>],
    details: Vec<Detail<'a>>,
    /// Sorted by row and digest, once `finish` has been called.
    items: Vec<Item>,
}

/// Refers to a [`Detail`], which any number of a column's grants can share.
#[derive(Clone, Copy)]
pub(super) struct DetailId {
    index: usize,
    /// A hash of how the detail limits the access, or zero if it does not.
    digest: u64,
}

enum Detail<'a> {
    Origin(Origin<'a>),
    /// The grant is limited to some endpoints. The count is unknown if the catalogue is hidden.
    Narrowed(Option<Fraction>),
}

/// The borrowed form of a [`Source`].
#[derive(Clone)]
pub(super) struct Origin<'a> {
    pub kind: HeadingKind,
    pub id: Cow<'a, str>,
    pub name: Cow<'a, str>,
    /// Never empty.
    pub places: Cow<'a, [Place]>,
    pub bounds: Bounds,
    pub inactive: Option<InactiveReason>,
}

impl<'a> Origin<'a> {
    /// An origin that applies everywhere and always.
    pub fn new(
        kind: HeadingKind,
        id: impl Into<Cow<'a, str>>,
        name: impl Into<Cow<'a, str>>,
    ) -> Self {
        Self {
            kind,
            id: id.into(),
            name: name.into(),
            places: Cow::Borrowed(&EVERYWHERE),
            bounds: Bounds::ALWAYS,
            inactive: None,
        }
    }

    fn is_everywhere(&self) -> bool {
        *self.places == EVERYWHERE
    }
}

struct Item {
    /// The index of the row in the grid.
    row: usize,
    access: Access,
    detail: Option<DetailId>,
}

impl Item {
    fn digest(&self) -> u64 {
        self.detail.map_or(0, |detail| detail.digest)
    }
}

impl<'a, 'w> Grants<'a, 'w> {
    pub fn new(wanted: &'w [Option<usize>]) -> Self {
        Self { wanted, details: Vec::new(), items: Vec::new() }
    }

    /// Whether a row of the sheet is needed. Grants in other rows are discarded.
    pub fn wants(&self, row: usize) -> bool {
        matches!(self.wanted.get(row), Some(Some(_)))
    }

    /// Records a grant in a row of the sheet.
    pub fn add(&mut self, row: usize, access: Access, detail: Option<DetailId>) {
        if let Some(&Some(row)) = self.wanted.get(row) {
            self.items.push(Item { row, access, detail });
        }
    }

    /// Registers the origin of some grants.
    pub fn origin(&mut self, origin: Origin<'a>) -> DetailId {
        // A start in the past no longer limits anything.
        let start = origin.inactive.map(|reason| (reason, origin.bounds.not_before));
        let end = origin.bounds.not_after;
        let is_unlimited = origin.is_everywhere() && start.is_none() && end.is_none();
        let digest = if is_unlimited { 0 } else { hash((&origin.places, start, end)) };
        self.detail(Detail::Origin(origin), digest)
    }

    /// Registers that a grant is limited to some endpoints, which `identity` identifies.
    pub fn narrowed(&mut self, endpoints: Option<Fraction>, identity: impl Hash) -> DetailId {
        self.detail(Detail::Narrowed(endpoints), hash(identity))
    }

    fn detail(&mut self, detail: Detail<'a>, digest: u64) -> DetailId {
        self.details.push(detail);
        DetailId { index: self.details.len() - 1, digest }
    }

    /// Prepares the grants for reading. The methods below take and return rows of the grid.
    pub fn finish(&mut self) {
        self.items.sort_by_key(|item| (item.row, item.digest()));
    }

    /// The rows with a grant, in ascending order, and the fingerprint of each.
    pub fn fingerprints(&self) -> impl Iterator<Item = (usize, u64)> {
        let rows = self.items.chunk_by(|left, right| left.row == right.row);
        rows.filter_map(|items| Some((items.first()?.row, fingerprint(items))))
    }

    /// A value that is equal for cells with the same access, places, end dates and endpoints,
    /// whatever their sources are called.
    pub fn fingerprint(&self, row: usize) -> u64 {
        fingerprint(self.items_in(row))
    }

    pub fn access(&self, row: usize) -> Access {
        combine(self.items_in(row))
    }

    /// Builds a cell's value. Unless `complete` is set, long lists are truncated.
    pub fn value(&self, context: &MatrixContext<'_>, row: usize, complete: bool) -> CellValue {
        let items = self.items_in(row);
        let mut value = CellValue { access: combine(items), ..CellValue::default() };
        let mut origins = Vec::new();
        for item in items {
            match item.detail.and_then(|detail| self.details.get(detail.index)) {
                Some(Detail::Origin(origin)) => origins.push((origin, item.access)),
                Some(Detail::Narrowed(endpoints)) => {
                    value.endpoints = *endpoints;
                    value.limited = true;
                }
                None => {}
            }
        }
        origins.sort_by_key(|&(origin, _)| {
            (origin.inactive.is_some(), &origin.name, &origin.places, origin.bounds)
        });
        let in_force: Vec<(&Origin<'_>, Actions)> = origins
            .iter()
            .filter(|(origin, _)| origin.inactive.is_none())
            .map(|&(origin, access)| (origin, actions(access).unwrap_or(Actions::V)))
            .collect();
        value.limited |= is_limited_to_places(&in_force);
        value.until = first_expiry(context, &in_force);

        let listed = if complete { usize::MAX } else { MATRIX_CELL_ITEMS_MAX };
        value.more_sources = origins.len().saturating_sub(listed);
        for (origin, access) in origins.into_iter().take(listed) {
            let places = if origin.is_everywhere() { &[] } else { &*origin.places };
            value.sources.push(Source {
                kind: origin.kind,
                id: origin.id.to_string(),
                name: origin.name.to_string(),
                actions: actions(access),
                places: places.iter().take(listed).map(|place| context.name_place(place)).collect(),
                more_places: places.len().saturating_sub(listed),
                bounds: origin.bounds,
                inactive: origin.inactive,
            });
        }
        value
    }

    fn items_in(&self, row: usize) -> &[Item] {
        let start = self.items.partition_point(|item| item.row < row);
        let end = self.items.partition_point(|item| item.row <= row);
        self.items.get(start..end).unwrap_or_default()
    }
}

fn hash(value: impl Hash) -> u64 {
    foldhash::quality::FixedState::default().hash_one(value)
}

fn fingerprint(items: &[Item]) -> u64 {
    items
        .chunk_by(|left, right| left.digest() == right.digest())
        .map(|alike| hash((combine(alike), alike.first().map(Item::digest))))
        .fold(0, u64::wrapping_add)
}

/// The access that several grants in one cell add up to.
fn combine(items: &[Item]) -> Access {
    items.iter().fold(Access::None, |sum, item| match (sum, item.access) {
        (Access::Actions(left), Access::Actions(right)) => Access::Actions(left | right),
        (Access::None | Access::Inactive, access) | (_, access @ Access::Held) => access,
        (sum, _) => sum,
    })
}

fn actions(access: Access) -> Option<Actions> {
    if let Access::Actions(actions) = access { Some(actions) } else { None }
}

/// Whether some action is not granted in the whole organisation.
fn is_limited_to_places(in_force: &[(&Origin<'_>, Actions)]) -> bool {
    let everywhere: Actions = in_force
        .iter()
        .filter(|(origin, _)| origin.is_everywhere())
        .map(|(_, actions)| *actions)
        .collect();
    in_force.iter().any(|(_, actions)| !everywhere.contains(*actions))
}

/// The first time at which an action ends at a place, with no other origin to continue it.
fn first_expiry(context: &MatrixContext<'_>, in_force: &[(&Origin<'_>, Actions)]) -> Option<Tick> {
    let mut ends: Vec<Tick> =
        in_force.iter().filter_map(|(origin, _)| origin.bounds.not_after).collect();
    ends.sort_unstable();
    ends.dedup();
    ends.into_iter().find(|&end| {
        Actions::all().iter().any(|action| {
            let granting = || in_force.iter().filter(move |(_, actions)| actions.contains(action));
            let remaining = granting()
                .filter(|(origin, _)| origin.bounds.not_after.is_none_or(|other| other > end))
                .flat_map(|(origin, _)| origin.places.iter());
            let remaining = PlaceSet::new(context.full_org, remaining);
            granting()
                .filter(|(origin, _)| origin.bounds.not_after == Some(end))
                .any(|(origin, _)| origin.places.iter().any(|place| !remaining.covers(place)))
        })
    })
}
