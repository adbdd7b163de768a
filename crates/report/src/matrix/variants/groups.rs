//! Access groups × resources and their endpoints.

use std::collections::BTreeSet;

use bailiwick_model::access::{Class, Levels, Narrow};
use bailiwick_model::ids::GroupId;
use bailiwick_model::object::{Endpoint, Group, GroupKind};
use bailiwick_model::reach::stores_in;
use bailiwick_model::report::matrix::window::{Access, Editability, Fraction, HeadingKind};

use crate::matrix::context::MatrixContext;
use crate::matrix::grants::{DetailId, Grants, Origin};
use crate::matrix::sheet::{Cells, Entry, Map, RowIndex, Rows, Sheet};

pub(super) fn by_resource<'a>(context: &'a MatrixContext<'a>, class: Class) -> Sheet<'a> {
    let org = context.org;
    let groups: Vec<&Group> = org.groups.values().map(|group| &**group).collect();
    let counts = count_stores(context);
    let column = |&group: &&'a Group| {
        let (stores, tills) = counts.get(&group.id).copied().unwrap_or_default();
        let built_in = group.kind == GroupKind::BuiltIn;
        Entry {
            description: &group.description,
            rank: u8::from(!built_in),
            elsewhere: (context.place.is_some() || context.stores.is_some()) && stores == 0,
            built_in,
            default: org.org.default_group.as_ref() == Some(&group.id),
            inactive: !group.active,
            stores: Some(stores),
            tills: Some(tills),
            revision: Some(group.meta.revision),
            ..Entry::new(HeadingKind::AccessGroup, group.id.as_str(), group.name.as_str())
        }
    };
    let columns = groups.iter().map(column).collect();

    let mut endpoints_by_resource: Map<&str, Vec<&Endpoint>> = Map::default();
    for endpoint in org.endpoints.values() {
        if let Some(resource) = &endpoint.resource
            && endpoint.class == class
            && endpoint.matchable
        {
            endpoints_by_resource.entry(resource.as_str()).or_default().push(endpoint);
        }
    }
    // A resource is listed where it has endpoints or grants. One that is still empty is under Data.
    let mut rows = Rows::default();
    let mut endpoints = Vec::new();
    for id in org.resources.keys() {
        let of_class = endpoints_by_resource.remove(id.as_str());
        if of_class.is_some() || (class == Class::Data && !org.resource_endpoints.contains_key(id))
        {
            rows.add(resource_entry(context, id.as_str()));
            endpoints.push(of_class.unwrap_or_default());
        }
    }
    for grant in groups.iter().flat_map(|group| group.grants.iter()) {
        if grant.class == class && rows.find(grant.resource.as_str()).is_none() {
            rows.add(resource_entry(context, grant.resource.as_str()));
            endpoints.push(Vec::new());
        }
    }

    let mut resources = Vec::new();
    for (parent, endpoints) in endpoints.into_iter().enumerate() {
        let mut children = Vec::new();
        for endpoint in endpoints {
            children.push((rows.push(endpoint_entry(endpoint, parent)), endpoint));
        }
        resources.push(children);
    }
    let (rows, index) = rows.finish();
    let open_rows = (0..).zip(&rows).filter(|(_, row)| row.open).map(|(row, _)| row).collect();
    Sheet::new(context, columns, rows, GroupCells { class, groups, index, resources, open_rows })
}

fn resource_entry<'a>(context: &MatrixContext<'a>, id: &'a str) -> Entry<'a> {
    let entry = Entry::new(HeadingKind::Resource, id, id);
    match context.org.resources.get(id) {
        Some(resource) => Entry { description: &resource.description, ..entry },
        // The viewer may not see the catalogue.
        None if context.org.resources.is_empty() => entry,
        None => Entry {
            description: "Not in the catalogue, so grants on it have no effect",
            inactive: true,
            ..entry
        },
    }
}

fn endpoint_entry(endpoint: &Endpoint, parent: usize) -> Entry<'_> {
    let name = [&*endpoint.method, &*endpoint.template].join(" ");
    Entry {
        description: endpoint.name.as_ref().map_or("", |name| name.as_str()),
        parent: Some(parent),
        sort_text: Some(&endpoint.template),
        needs: Some(endpoint.needed()),
        open: endpoint.routes.as_ref().is_some_and(|routes| routes.open),
        ..Entry::new(HeadingKind::Endpoint, endpoint.id.as_str(), name)
    }
}

/// Counts the visible stores within the context's place, and their tills, by the group in force.
fn count_stores<'a>(context: &MatrixContext<'a>) -> Map<&'a GroupId, (u64, u64)> {
    let org = context.full_org;
    let mut counts: Map<&GroupId, (u64, u64)> = Map::default();
    let mut add = |explicit: Option<&'a GroupId>, stores: u64, tills: u64| {
        if let Some(group) = explicit.or(org.org.default_group.as_ref()) {
            let count = counts.entry(group).or_default();
            *count = (count.0 + stores, count.1 + tills);
        }
    };

    let candidates = match (context.place, context.stores) {
        (Some(place), _) => Some(stores_in(org, place)),
        (None, Some(selected)) => Some(vec![selected.iter().cloned().collect()]),
        (None, None) => context.visibility.store_sets(),
    };
    let is_selected = |code: &_| context.stores.is_none_or(|all| all.binary_search(code).is_ok());

    match candidates {
        None => {
            for (class, members) in &org.members {
                add(class.as_ref().map(|(group, _)| group), members.stores, members.tills);
            }
        }
        Some(sets) => {
            // The sets overlap if the viewer has both zones and concepts.
            let codes: BTreeSet<_> = sets.iter().flatten().collect();
            for code in codes.into_iter().filter(|code| context.visibility.sees_store(code)) {
                if let Some(store) = org.stores.get(code).filter(|_| is_selected(code)) {
                    add(store.group.as_ref(), 1, org.tills_of(code).count() as u64);
                }
            }
        }
    }
    counts
}

struct GroupCells<'a> {
    class: Class,
    groups: Vec<&'a Group>,
    index: RowIndex<'a>,
    /// The endpoints of each resource, with their rows. Resources are the first rows of the sheet.
    resources: Vec<Vec<(usize, &'a Endpoint)>>,
    /// The rows of endpoints that everybody may call.
    open_rows: Vec<usize>,
}

impl<'a> Cells<'a> for GroupCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let Some(group) = self.groups.get(column) else { return };
        if group.wildcard {
            for (row, endpoints) in self.resources.iter().enumerate() {
                grants.add(row, Access::Levels(Levels::all()), None);
                for (row, _) in endpoints {
                    grants.add(*row, Access::Held, None);
                }
            }
            return;
        }
        for grant in group.grants.iter().filter(|grant| grant.class == self.class) {
            let Some(&row) = self.index.get(grant.resource.as_str()) else { continue };
            let Some(endpoints) = self.resources.get(row) else { continue };
            if grants.wants(row) {
                let detail = grant.narrow.as_ref().map(|narrow| {
                    let admitted = endpoints.iter().filter(|(_, one)| grant.admits(&one.id));
                    let covered = Fraction { count: admitted.count(), of: endpoints.len() };
                    narrowed(grants, narrow, covered)
                });
                grants.add(row, Access::Levels(grant.levels), detail);
            }
            for &(row, endpoint) in endpoints {
                if grants.wants(row)
                    && grant.levels.intersects(endpoint.needed())
                    && grant.admits(&endpoint.id)
                {
                    grants.add(row, Access::Held, None);
                }
            }
        }
        if !self.open_rows.is_empty() {
            let open = grants.origin(Origin::new(HeadingKind::Endpoint, "open", "open access"));
            for &row in &self.open_rows {
                grants.add(row, Access::Implied, Some(open));
            }
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Direct
    }
}

fn narrowed(grants: &mut Grants<'_, '_>, narrow: &Narrow, covered: Fraction) -> DetailId {
    let identity = (matches!(narrow, Narrow::Only(_)), narrow.endpoints());
    grants.narrowed((covered.of > 0).then_some(covered), identity)
}
