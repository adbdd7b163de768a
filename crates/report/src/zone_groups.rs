//! Counts stores by zone and access group, which shows those that differ from their zone.

use std::collections::BTreeMap;

use bailiwick_decide::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_model::ids::{GroupId, ObjectId, OrgCode, ZoneCode};
pub use bailiwick_model::report::zone_groups::{GroupColumn, ZoneGroups, ZoneRow};
use bailiwick_model::state::State;

pub fn zone_groups(state: &State, viewer: &Viewer, code: &OrgCode) -> ZoneGroups {
    let Some(org) = state.orgs.get(code) else { return ZoneGroups::default() };
    let visibility = Visibility::new(state, viewer);
    let mut direct: BTreeMap<_, u64> = BTreeMap::new();
    for store in org.stores.values().filter(|store| visibility.sees_store(&store.code)) {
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

    let row = |(path, counts): (Vec<&ZoneCode>, BTreeMap<_, u64>)| {
        let code = path.last().copied();
        let name =
            code.and_then(|code| org.zones.get(code)).map_or("No zone", |zone| zone.name.as_str());
        let stores = totals.iter().map(|(group, _)| counts.get(group).copied().unwrap_or_default());
        ZoneRow::new(code.cloned(), name.to_owned(), path.len().saturating_sub(1), stores.collect())
    };
    let column = |&(id, stores): &(Option<&GroupId>, u64)| {
        // A store's row names its group to everyone who sees the store.
        let name =
            id.and_then(|id| org.groups.get(id)).map_or("No group", |group| group.name.as_str());
        GroupColumn::new(id.cloned(), name.to_owned(), stores)
    };
    ZoneGroups::new(totals.iter().map(column).collect(), by_path.into_iter().map(row).collect())
}
