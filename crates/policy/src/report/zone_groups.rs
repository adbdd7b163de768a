//! Counts stores by zone and access group, which shows those that differ from their zone.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::authority::visibility::{Sight, Viewer, visible};
use crate::model::ids::{GroupId, ObjectId, OrgCode, ZoneCode};
use crate::model::state::State;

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

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct GroupColumn {
    /// `None` stands for the stores without a group.
    pub id: Option<GroupId>,
    pub name: String,
    pub stores: u64,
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
    /// Whether a group has stores in the zone, but fewer than another group.
    pub fn is_exception(&self, group: usize) -> bool {
        self.stores
            .get(group)
            .is_some_and(|count| *count > 0 && self.stores.iter().any(|other| other > count))
    }
}

pub fn zone_groups(state: &State, viewer: &Viewer, code: &OrgCode) -> ZoneGroups {
    let Some(org) = state.orgs.get(code) else { return ZoneGroups::default() };
    let sight = Sight::new(state, viewer);
    let mut direct: BTreeMap<_, u64> = BTreeMap::new();
    for store in org.stores.values().filter(|store| sight.sees_store(&store.code)) {
        let group = store.group.as_ref().or(org.org.default_group.as_ref());
        *direct.entry((store.zone.as_ref(), group)).or_default() += 1;
    }

    let mut totals: BTreeMap<Option<&GroupId>, u64> = BTreeMap::new();
    let mut by_path: BTreeMap<Vec<&ZoneCode>, BTreeMap<Option<&GroupId>, u64>> = BTreeMap::new();
    for ((zone, group), count) in direct {
        *totals.entry(group).or_default() += count;
        let is_visible = |zone: &&ZoneCode| {
            visible(viewer, state, &ObjectId::Zone(code.clone(), (*zone).clone()))
        };
        let mut path: Vec<&ZoneCode> = org.zones_above(zone).take_while(is_visible).collect();
        path.reverse();
        for length in path.len().min(1)..=path.len() {
            *by_path
                .entry(path.iter().take(length).copied().collect())
                .or_default()
                .entry(group)
                .or_default() += count;
        }
    }
    let mut totals = Vec::from_iter(totals);
    totals.sort_by_key(|(_, count)| std::cmp::Reverse(*count));

    let row = |(path, counts): (Vec<&ZoneCode>, BTreeMap<_, u64>)| ZoneRow {
        code: path.last().map(|zone| (*zone).clone()),
        name: path
            .last()
            .and_then(|zone| org.zones.get(*zone))
            .map_or("No zone", |zone| zone.name.as_str())
            .to_owned(),
        depth: path.len().saturating_sub(1),
        stores: totals
            .iter()
            .map(|(group, _)| counts.get(group).copied().unwrap_or_default())
            .collect(),
    };
    let column = |&(id, stores): &(Option<&GroupId>, u64)| GroupColumn {
        id: id.cloned(),
        // A store's row names its group to everyone who sees the store.
        name: id
            .and_then(|id| org.groups.get(id))
            .map_or("No group", |group| group.name.as_str())
            .to_owned(),
        stores,
    };
    ZoneGroups {
        zones: by_path.into_iter().map(row).collect(),
        groups: totals.iter().map(column).collect(),
    }
}
