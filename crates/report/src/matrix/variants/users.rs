//! Users × permission sets, and users × the modules that those sets grant.

use std::borrow::Cow;
use std::collections::BTreeSet;

use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::{ModuleId, UserGroupId};
use bailiwick_model::object::{User, UserType};
use bailiwick_model::permission::{ADMINISTRATION, Actions};
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::report::matrix::window::{Access, Editability, HeadingKind, InactiveReason};

use super::sets::{ModuleTree, all_sets};
use super::{assignment_access, inactive_reason};
use crate::matrix::context::{MatrixContext, assigned_places, retain_places, user_places};
use crate::matrix::grants::{Grants, Origin};
use crate::matrix::sheet::{Cells, Entry, Map, Rows, Sheet};

/// The selected users, and their columns. Rows must not depend on which users are selected.
fn user_columns<'a>(context: &MatrixContext<'a>) -> (Vec<&'a User>, Vec<Entry<'a>>) {
    let column = |user: &'a User| Entry {
        description: user.more().email.as_deref().unwrap_or_default(),
        elsewhere: context.place.is_some() && !acts_in_place(context, user),
        rank: u8::from(
            user.more().sets.is_empty() && context.full_org.memberships_of(user).next().is_none(),
        ),
        inactive: !user.active,
        user_type: Some(user.user_type),
        revision: Some(user.meta.revision),
        ..Entry::new(HeadingKind::User, user.id.as_str(), user.name.as_str())
    };
    context.selected_users().into_iter().map(|user| (user, column(user))).unzip()
}

fn acts_in_place(context: &MatrixContext<'_>, user: &User) -> bool {
    let placed = context.full_org.attachments.placed_memberships(&user.id).iter();
    let mut in_force = placed.filter(|membership| membership.bounds.hold(context.full_state.clock));

    context.overlaps_any(user_places(user))
        || in_force.any(|membership| context.overlaps(&membership.place))
}

pub(super) fn by_set<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let (users, columns) = user_columns(context);
    let mut rows: Rows<'a> =
        super::sets::ranked_sets(context).into_iter().map(|set| set.entry).collect();
    let assigned = context.visible_users().flat_map(|user| context.full_org.sets_of(user));
    rows.add_if_hidden(HeadingKind::PermissionSet, assigned.map(|held| held.grant.set.as_str()));
    let (rows, _) = rows.finish();
    let sets = rows.iter().enumerate().map(|(row, set)| (set.id.clone(), (row, set.name.clone())));
    let cells = AssignmentCells { context, users, sets: sets.collect() };
    Sheet::new(context, columns, rows, cells)
}

struct AssignmentCells<'a> {
    context: &'a MatrixContext<'a>,
    users: Vec<&'a User>,
    /// The row and the name of each set, by ID.
    sets: Map<Cow<'a, str>, (usize, Cow<'a, str>)>,
}

impl<'a> AssignmentCells<'a> {
    /// Adds the sets that are in force through user groups. They are implied, because they are not
    /// stored in the user and cannot be removed there.
    fn collect_inherited(&self, user: &'a User, grants: &mut Grants<'a, '_>) {
        let context = self.context;
        for held in context.full_org.sets_in_force(user, context.full_state.clock) {
            let Some(group) = held.group else { continue };
            let Some(&(row, _)) = self.sets.get(held.grant.set.as_str()) else { continue };
            if !grants.wants(row) {
                continue;
            }
            let places = context.effective_places(held, user);
            let places = retain_places(places, |place| context.overlaps(place));
            if !places.is_empty() {
                let origin = grants.origin(Origin {
                    places,
                    bounds: held.bounds,
                    ..Origin::new(
                        HeadingKind::UserGroup,
                        group.as_str(),
                        group_name(context, group),
                    )
                });
                grants.add(row, Access::Implied, Some(origin));
            }
        }
    }
}

/// The name of a user group, or its ID if the viewer does not see it.
fn group_name<'a>(context: &MatrixContext<'a>, id: &'a UserGroupId) -> &'a str {
    context.org.user_groups.get(id).map_or(id.as_str(), |group| group.name.as_str())
}

impl<'a> Cells<'a> for AssignmentCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let context = self.context;
        let Some(&user) = self.users.get(column) else { return };

        for grant in &user.more().sets {
            let Some((row, name)) = self.sets.get(grant.set.as_str()) else { continue };
            if !grants.wants(*row) {
                continue;
            }
            let assigned = assigned_places(&grant.places);
            let effective = context.effective_places(EffectiveSet::direct(grant), user);
            let outside = unreached_places(context, assigned, &effective);
            let parts = [
                (effective, inactive_reason(context, user.active, grant.bounds)),
                (Cow::Owned(outside), Some(InactiveReason::OutsideUserPlaces)),
            ];
            for (places, inactive) in parts {
                let places = retain_places(places, |place| context.overlaps(place));
                if !places.is_empty() {
                    let origin = grants.origin(Origin {
                        places,
                        bounds: grant.bounds,
                        inactive,
                        ..Origin::new(HeadingKind::PermissionSet, grant.set.as_str(), name.clone())
                    });
                    grants.add(*row, assignment_access(inactive), Some(origin));
                }
            }
        }
        if user.active && context.org.org.active {
            self.collect_inherited(user, grants);
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Direct
    }
}

/// The assigned places that contain none of the places where the assignment has an effect.
fn unreached_places(
    context: &MatrixContext<'_>,
    assigned: &[Place],
    effective: &[Place],
) -> Vec<Place> {
    if assigned == effective {
        return Vec::new();
    }
    let reached = PlaceSet::new(context.full_org, effective);
    let is_reached = |place: &Place| match place {
        Place::Store(_) => reached.covers(place),
        Place::Org | Place::Zone(_) | Place::Concept(_) => {
            reached.covers(place) || effective.iter().any(|one| place.covers(context.full_org, one))
        }
    };
    assigned.iter().filter(|place| !is_reached(place)).cloned().collect()
}

pub(super) fn by_module<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let (users, columns) = user_columns(context);
    let state = context.full_state;
    let org = context.full_org;
    // A viewer who sees no permission sets still learns their own rights, as from a check.
    let sees_sets = !context.platform.modules.is_empty();
    let granted = if sees_sets { BTreeSet::new() } else { granted_modules(context) };
    let modules = context.modules.iter().filter(|module| sees_sets || granted.contains(&module.id));
    let mut tree = ModuleTree::new(modules);

    let mut sets = Map::default();
    for set in all_sets(&state.platform, org) {
        let id = set.id.as_str();
        let name = if sees_sets { set.entry.name.clone() } else { Cow::Borrowed(id) };
        let mut rights = SetRights { name, administrative: Vec::new(), others: Vec::new() };
        for (row, module, actions) in tree.granted_by(&set) {
            if module.id.as_str().starts_with(ADMINISTRATION) {
                rights.administrative.push((row, actions));
            } else {
                rights.others.push((row, actions));
            }
        }
        sets.insert(id, rights);
    }
    let mut owner =
        SetRights { name: "owner".into(), administrative: Vec::new(), others: Vec::new() };
    for (row, entry) in tree.rows.iter_mut().enumerate() {
        // What custom sets may grant does not limit a user's rights.
        entry.offered = None;
        if entry.id.starts_with(ADMINISTRATION) {
            owner.administrative.push((row, Actions::all()));
        } else if entry.kind == HeadingKind::Module {
            owner.others.push((row, Actions::all()));
        }
    }
    Sheet::new(context, columns, tree.rows, RightCells { context, users, sets, owner })
}

/// The modules that the visible users' permission sets grant now.
fn granted_modules<'a>(context: &MatrixContext<'a>) -> BTreeSet<&'a ModuleId> {
    let state = context.full_state;
    let org = context.full_org;
    let in_force = context.visible_users().flat_map(|user| org.sets_in_force(user, state.clock));
    let grants = in_force.flat_map(|held| grants_of_set(state, org, &held.grant.set));
    grants.map(|grant| &grant.module).collect()
}

/// The rows and actions that a permission set grants, or that owners have.
struct SetRights<'a> {
    name: Cow<'a, str>,
    /// Rights to administer, which also apply at suspended places.
    administrative: Vec<(usize, Actions)>,
    others: Vec<(usize, Actions)>,
}

struct RightCells<'a> {
    context: &'a MatrixContext<'a>,
    users: Vec<&'a User>,
    sets: Map<&'a str, SetRights<'a>>,
    owner: SetRights<'a>,
}

impl<'a> RightCells<'a> {
    fn add(&self, rights: &SetRights<'a>, origin: Origin<'a>, grants: &mut Grants<'a, '_>) {
        let context = self.context;
        let org = self.context.full_org;
        let is_open = |place: &Place| {
            org.is_place_open(place) && context.place.is_none_or(|limit| org.is_place_open(limit))
        };
        for (rows, needs_open_place) in [(&rights.administrative, false), (&rights.others, true)] {
            if !rows.iter().any(|(row, _)| grants.wants(*row)) {
                continue;
            }
            let places = retain_places(origin.places.clone(), |place| {
                context.overlaps(place) && (!needs_open_place || is_open(place))
            });
            if !places.is_empty() {
                let origin = grants.origin(Origin { places, ..origin.clone() });
                for &(row, actions) in rows {
                    grants.add(row, Access::Actions(actions), Some(origin));
                }
            }
        }
    }
}

impl<'a> Cells<'a> for RightCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let context = self.context;
        let Some(&user) = self.users.get(column) else { return };

        if !user.active || !context.org.org.active {
            return;
        }
        if user.user_type == UserType::Owner {
            let origin = Origin::new(HeadingKind::User, user.id.as_str(), self.owner.name.clone());
            self.add(&self.owner, origin, grants);
            return;
        }
        for held in context.full_org.sets_in_force(user, context.full_state.clock) {
            let grant = held.grant;
            if let Some(rights) = self.sets.get(grant.set.as_str()) {
                let name = match held.group {
                    Some(group) => {
                        format!("{} › {}", group_name(context, group), rights.name).into()
                    }
                    None => rights.name.clone(),
                };
                let origin = Origin {
                    places: context.effective_places(held, user),
                    bounds: held.bounds,
                    ..Origin::new(HeadingKind::PermissionSet, grant.set.as_str(), name)
                };
                self.add(rights, origin, grants);
            }
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Derived
    }
}
