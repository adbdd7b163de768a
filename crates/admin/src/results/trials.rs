//! The access groups that are on trial, or with which stores are open.

use bailiwick_policy::ids::{GroupId, Revision};
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::{GroupTrial, Item};
use serde::Serialize;

#[derive(Clone, Debug, Serialize)]
pub struct TrialList {
    pub rows: Vec<TrialRow>,
    pub revision: Revision,
}

/// The counts are of the stores that the caller sees.
#[derive(Clone, Debug, Serialize)]
pub struct TrialRow {
    pub group: GroupId,
    pub name: Name,
    /// Stores that have the group on trial, as their own trial or as the default's.
    pub stores: u64,
    /// Whether the group is on trial as the default.
    pub default: bool,
    /// Stores that are open with the group.
    pub open: u64,
}

impl TrialList {
    /// Selects from a list of access groups.
    pub fn new(groups: &[Item], revision: Revision) -> Self {
        Self { rows: groups.iter().filter_map(row).collect(), revision }
    }
}

fn row(item: &Item) -> Option<TrialRow> {
    let Item::Group { group, trial, .. } = item else { return None };
    let GroupTrial { stores, open, default } = *trial;
    (*trial != GroupTrial::default()).then(|| TrialRow {
        group: group.id.clone(),
        name: group.name.clone(),
        stores,
        default,
        open,
    })
}
