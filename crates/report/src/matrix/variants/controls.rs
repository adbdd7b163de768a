//! Access controls × scopes, and user groups × access controls.

use std::borrow::Cow;

use bailiwick_model::ids::{ControlId, ScopeId};
use bailiwick_model::object::{Audience, ControlGrant, UserGroup};
use bailiwick_model::report::matrix::window::{Access, Editability, HeadingKind};
use bailiwick_model::scopes;

use super::{assignment_access, inactive_reason};
use crate::matrix::context::{MatrixContext, assigned_places, retain_places};
use crate::matrix::grants::{Grants, Origin};
use crate::matrix::sheet::{Cells, Entry, RowIndex, Rows, Sheet};

/// A custom or a predefined access control.
struct Control<'a> {
    id: &'a ControlId,
    entry: Entry<'a>,
    audience: Option<Audience>,
    scopes: &'a [ScopeId],
}

/// The organisation's controls, and the predefined ones that they do not replace.
fn all_controls<'a>(context: &MatrixContext<'a>) -> Vec<Control<'a>> {
    let org = context.org;
    let kind = HeadingKind::AccessControl;
    let custom = org.controls.values().map(|control| Control {
        id: &control.id,
        entry: Entry {
            description: &control.description,
            revision: Some(control.meta.revision),
            ..Entry::new(kind, control.id.as_str(), control.name.as_str())
        },
        audience: control.audience,
        scopes: &control.scopes,
    });

    let predefined = context.platform.controls.iter();
    let predefined = predefined.filter(|control| !org.controls.contains_key(&control.id));
    let predefined = predefined.map(|control| Control {
        id: &control.id,
        entry: Entry {
            description: &control.description,
            built_in: true,
            ..Entry::new(kind, control.id.as_str(), control.name.as_str())
        }
        .ranked(org.control_groups.contains_key(&control.id)),
        audience: control.audience,
        scopes: &control.scopes,
    });

    custom.chain(predefined).collect()
}

fn applies_in_place(context: &MatrixContext<'_>, grant: &ControlGrant) -> bool {
    context.overlaps_any(assigned_places(&grant.places))
}

pub(super) fn by_scope<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let platform = context.platform;
    let org = context.org;
    let controls = all_controls(context);
    let is_assigned_in_place = |control: &ControlId| {
        let groups = org.control_groups.get(control).into_iter().flatten();
        let groups = groups.filter_map(|id| org.user_groups.get(id));
        let mut grants = groups.flat_map(|group| group.controls.iter());
        grants.any(|grant| grant.control == *control && applies_in_place(context, grant))
    };
    let column = |control: &Control<'a>| Entry {
        elsewhere: context.place.is_some() && !is_assigned_in_place(control.id),
        ..control.entry.clone()
    };
    let columns = controls.iter().map(column).collect();

    let mut rows = Rows::default();
    let mut own_scopes = Vec::new();
    for id in scopes::all(platform, org) {
        let Some(info) = scopes::find(platform, org, &id) else { continue };
        let parent = rows.add(domain_entry(context, &info.domain));
        let description = match (platform.scope(id.as_str()), org.scopes.get(&id)) {
            (Some(scope), _) => &*scope.description,
            (None, Some(scope)) => &*scope.description,
            (None, None) => "",
        };
        let name = id.as_str().strip_prefix(&format!("{}.", info.domain)).unwrap_or(id.as_str());
        let row = rows.add(Entry {
            description,
            parent: Some(parent),
            ..Entry::new(HeadingKind::Scope, id.to_string(), name.to_owned())
        });
        if info.own {
            own_scopes.push((row, scopes::wider(platform, org, &id)));
        }
    }
    let named = controls.iter().flat_map(|control| control.scopes);
    rows.add_if_hidden(HeadingKind::Scope, named.map(ScopeId::as_str));
    let (rows, index) = rows.finish();
    Sheet::new(context, columns, rows, ScopeCells { context, controls, index, own_scopes })
}

fn domain_entry<'a>(context: &MatrixContext<'a>, domain: &str) -> Entry<'a> {
    let declared = context.platform.domains.iter().find(|one| one.id.as_str() == domain);
    let entity = || context.org.entities.get(domain).map(|entity| &entity.name);
    let name = declared.map(|domain| &domain.name).or_else(entity);
    let name = name.map_or(domain, |name| name.as_str());
    Entry::new(HeadingKind::Section, domain.to_owned(), name.to_owned())
}

struct ScopeCells<'a> {
    context: &'a MatrixContext<'a>,
    controls: Vec<Control<'a>>,
    index: RowIndex<'a>,
    /// The rows of scopes for one's own instances, and the scopes that replace each (AC-17).
    own_scopes: Vec<(usize, Vec<ScopeId>)>,
}

impl<'a> Cells<'a> for ScopeCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let Some(control) = self.controls.get(column) else { return };
        let platform = self.context.platform;
        let org = self.context.org;

        for scope in control.scopes {
            if let Some(&row) = self.index.get(scopes::canonical(org, scope).as_str()) {
                grants.add(row, Access::Held, None);
            }
        }

        let mut imply = |row: usize, by: &ScopeId| {
            let origin =
                grants.origin(Origin::new(HeadingKind::Scope, by.to_string(), by.to_string()));
            grants.add(row, Access::Implied, Some(origin));
        };
        let closure = scopes::closure(platform, org, control.scopes);
        let mut covered = Vec::new();
        for (scope, implied_by) in &closure {
            let Some(&row) = self.index.get(scope.as_str()) else { continue };
            covered.push(row);
            if let Some(by) = implied_by {
                imply(row, by);
            }
        }

        for (row, wider) in &self.own_scopes {
            if let Some(by) = wider.iter().find(|scope| closure.contains_key(*scope))
                && !covered.contains(row)
            {
                imply(*row, by);
            }
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Direct
    }
}

pub(super) fn user_groups_by_control<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let groups: Vec<&UserGroup> = context.org.user_groups.values().map(|group| &**group).collect();
    let column = |&group: &&'a UserGroup| Entry {
        description: &group.description,
        elsewhere: context.place.is_some()
            && !group.controls.iter().any(|grant| applies_in_place(context, grant)),
        revision: Some(group.meta.revision),
        ..Entry::new(HeadingKind::UserGroup, group.id.as_str(), group.name.as_str())
    };
    let columns = groups.iter().map(column).collect();
    let controls = all_controls(context);
    let mut rows: Rows<'a> = controls.iter().map(|control| control.entry.clone()).collect();
    let named = groups.iter().flat_map(|group| group.controls.iter());
    rows.add_if_hidden(HeadingKind::AccessControl, named.map(|grant| grant.control.as_str()));
    let (rows, index) = rows.finish();
    Sheet::new(context, columns, rows, ControlCells { context, groups, controls, index })
}

struct ControlCells<'a> {
    context: &'a MatrixContext<'a>,
    groups: Vec<&'a UserGroup>,
    /// The control of each row. Empty if the viewer sees no controls.
    controls: Vec<Control<'a>>,
    index: RowIndex<'a>,
}

impl<'a> Cells<'a> for ControlCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let context = self.context;
        let Some(&group) = self.groups.get(column) else { return };

        for grant in group.controls.iter() {
            let id = grant.control.as_str();
            let Some(&row) = self.index.get(id) else { continue };
            let places = Cow::Borrowed(assigned_places(&grant.places));
            let places = retain_places(places, |place| context.overlaps(place));
            if places.is_empty() {
                continue;
            }
            let name = self.controls.get(row).map_or(id.into(), |one| one.entry.name.clone());
            let inactive = inactive_reason(context, true, grant.bounds);
            let origin = grants.origin(Origin {
                places,
                bounds: grant.bounds,
                inactive,
                ..Origin::new(HeadingKind::AccessControl, id, name)
            });
            grants.add(row, assignment_access(inactive), Some(origin));
        }
    }

    fn editability(&self, column: usize, row: usize) -> Editability {
        let required = self.controls.get(row).and_then(|control| control.audience);
        let actual = self.groups.get(column).map(|group| group.audience);
        if required.is_none() || required == actual {
            Editability::Direct
        } else {
            Editability::NotOffered
        }
    }
}
