//! The number of stores in each zone and access group.

use serde::{Deserialize, Serialize};

use crate::ids::{GroupId, ZoneCode};

/// The stores that a viewer sees, by zone and by the access group in force.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ZoneGroups {
    /// The groups that have stores, the largest first.
    pub groups: Vec<GroupColumn>,
    /// The zones that have stores, each before the zones in it.
    pub zones: Vec<ZoneRow>,
}

impl ZoneGroups {
    pub fn new(groups: Vec<GroupColumn>, zones: Vec<ZoneRow>) -> Self {
        Self { groups, zones }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct GroupColumn {
    /// `None` stands for the stores without a group.
    pub id: Option<GroupId>,
    pub name: String,
    pub stores: u64,
}

impl GroupColumn {
    pub fn new(id: Option<GroupId>, name: String, stores: u64) -> Self {
        Self { id, name, stores }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ZoneRow {
    /// `None` stands for the stores outside the zones that the viewer sees.
    pub code: Option<ZoneCode>,
    pub name: String,
    /// The number of listed zones above it.
    pub depth: usize,
    /// The stores of each group, including those in the zones below.
    pub stores: Vec<u64>,
}

impl ZoneRow {
    pub fn new(code: Option<ZoneCode>, name: String, depth: usize, stores: Vec<u64>) -> Self {
        Self { code, name, depth, stores }
    }

    /// Whether a group has stores in the zone, but fewer than another group.
    pub fn is_exception(&self, group: usize) -> bool {
        self.stores
            .get(group)
            .is_some_and(|count| *count > 0 && self.stores.iter().any(|other| other > count))
    }
}
