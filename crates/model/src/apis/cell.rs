//! The cell of an access group's matrix that decides a call.

use crate::access::Levels;
use crate::ids::ResourceId;
use crate::object::{Endpoint, Group};

/// A group's cell, as far as it matters for one endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cell {
    /// The levels that the cell grants.
    pub held: Levels,
    /// The levels that permit the call. One is enough.
    pub needed: Levels,
    /// Whether the cell covers the endpoint. False if it is narrowed to others (AG-6).
    pub admitted: bool,
}

impl Cell {
    /// Returns the cell of a group that applies to an endpoint.
    pub fn for_endpoint(group: &Group, (endpoint, resource): (&Endpoint, &ResourceId)) -> Self {
        Self {
            held: group.levels(resource, endpoint.class),
            needed: endpoint.needed(),
            admitted: group.admits(resource, endpoint.class, &endpoint.id),
        }
    }
}
