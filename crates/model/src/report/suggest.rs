//! What recorded calls say about access groups: the smallest group that permits them, and the cells
//! that they do not use.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::access::{Class, Grant, Levels};
use crate::ids::{EndpointId, GroupId, ResourceId, Tick};
use crate::report::calls::Coverage;
use crate::report::matrix::window::{Access, CellValue, HeadingKind};

/// The smallest access group that permits some recorded calls, compared with the present group.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageSuggestion {
    /// The grants of the suggested group.
    pub grants: Vec<Grant>,
    /// The cells in which either group grants something. Those of the suggested group come first.
    pub cells: Vec<SuggestedCell>,
    /// The called endpoints that no group can permit, each with the reason code.
    pub left: Vec<(EndpointUse, String)>,
}

/// One cell in the present and in the suggested group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SuggestedCell {
    pub resource: ResourceId,
    pub class: Class,
    pub present: CellValue,
    pub suggested: CellValue,
    pub change: CellChange,
    /// The calls that need the cell, the most recent first.
    pub calls: Vec<EndpointUse>,
}

/// How the endpoints that a suggested cell permits differ from those of the present one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CellChange {
    /// It permits an endpoint that the present group does not, and may also permit fewer others.
    Widened,
    Narrowed,
    Kept,
    Removed,
}

/// The recorded calls of one endpoint.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct EndpointUse {
    /// The method and the template.
    pub endpoint: String,
    pub last: Tick,
    /// The number of stores and applications that called it.
    pub callers: u64,
}

/// What the stores and applications of each access group have used of it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupUsage {
    /// A group that nobody has is missing, because a lack of calls says nothing about it.
    pub groups: BTreeMap<GroupId, GroupRecords>,
}

/// What the records say about one access group.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupRecords {
    pub used: UsedPart,
    pub coverage: Coverage,
    /// The end of the covered period.
    pub now: Tick,
}

/// The part of an access group that recorded calls need.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsedPart {
    /// The fewest of the group's levels that permit `endpoints`.
    pub cells: Vec<Grant>,
    pub endpoints: BTreeSet<EndpointId>,
}

impl SuggestedCell {
    /// The resource, with the class unless that is Data.
    pub fn name(&self) -> String {
        match self.class {
            Class::Data => self.resource.to_string(),
            Class::Config => format!("{} ({})", self.resource, self.class),
        }
    }
}

impl CellChange {
    pub const ALL: [Self; 4] = [Self::Widened, Self::Narrowed, Self::Kept, Self::Removed];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Widened => "widened",
            Self::Narrowed => "narrowed",
            Self::Kept => "kept",
            Self::Removed => "removed",
        }
    }
}

impl GroupUsage {
    /// What to say of a group that [`Self::groups`] lacks.
    pub const UNMARKED: &str = "not marked: in force for no caller that you can see";
}

impl GroupRecords {
    /// The part of a matrix cell's access that no recorded call needs, if there is one. `row` is the
    /// kind and the ID of the cell's row.
    pub fn uncalled(
        &self,
        class: Class,
        (kind, row): (HeadingKind, &str),
        access: Access,
    ) -> Option<Access> {
        let used = &self.used;
        match (kind, access) {
            (HeadingKind::Resource, Access::Levels(granted)) => {
                let is_cell = |cell: &&Grant| cell.class == class && cell.resource.as_str() == row;
                let cell = used.cells.iter().find(is_cell);
                let rest = granted - cell.map_or(Levels::empty(), |cell| cell.levels);
                (!rest.is_empty()).then_some(Access::Levels(rest))
            }
            (HeadingKind::Endpoint, Access::Held) => {
                (!used.endpoints.contains(row)).then_some(access)
            }
            _not_granted => None,
        }
    }

    /// The word for access without a recorded call. Only complete records show that it is unused.
    pub fn verdict(&self) -> &'static str {
        if self.coverage.is_complete() { "unused" } else { "unrecorded" }
    }

    /// Explains [`Self::verdict`], with the coverage.
    pub fn describe(&self) -> String {
        if self.coverage.is_complete() {
            format!("`unused` means not called in {}", self.coverage.period(self.now))
        } else {
            format!("`unrecorded` may be in use: {}", self.coverage.describe(self.now))
        }
    }
}
