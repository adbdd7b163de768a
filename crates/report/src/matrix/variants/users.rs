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
use crate::matrix::grants::{Grants, Origin};
use crate::matrix::scene::{Scene, assigned_places, retain_places, user_places};
use crate::matrix::sheet::{Cells, Entry, Map, Rows, Sheet};

/// The selected users, and their columns. Rows must not depend on which users are selected.
fn user_columns<'a>(scene: &Scene<'a>) -> (Vec<&'a User>, Vec<Entry<'a>>) {
    let column = |user: &'a User| Entry {
        description: user.more().email.as_deref().unwrap_or_default(),
        elsewhere: scene.place.is_some() && !acts_in_place(scene, user),
        rank: u8::from(
            user.more().sets.is_empty() && scene.full_org.memberships_of(user).next().is_none(),
        ),
        inactive: !user.active,
        user_type: Some(user.user_type),
        revision: Some(user.meta.revision),
        ..Entry::new(HeadingKind::User, user.id.as_str(), user.name.as_str())
    };
    scene.selected_users().into_iter().map(|user| (user, column(user))).unzip()
}

fn acts_in_place(scene: &Scene<'_>, user: &User) -> bool {
    let placed = scene.full_org.attachments.placed_memberships(&user.id).iter();
    let mut in_force = placed.filter(|membership| membership.bounds.hold(scene.full_state.clock));

    scene.overlaps_any(user_places(user))
        || in_force.any(|membership| scene.overlaps(&membership.place))
}

pub(super) fn by_set<'a>(scene: &'a Scene<'a>) -> Sheet<'a> {
    let (users, columns) = user_columns(scene);
    let mut rows: Rows<'a> =
        super::sets::ranked_sets(scene).into_iter().map(|set| set.entry).collect();
    let assigned = scene.visible_users().flat_map(|user| scene.full_org.sets_of(user));
    rows.add_if_hidden(HeadingKind::PermissionSet, assigned.map(|held| held.grant.set.as_str()));
    let (rows, _) = rows.finish();
    let sets = rows.iter().enumerate().map(|(row, set)| (set.id.clone(), (row, set.name.clone())));
    let cells = AssignmentCells { scene, users, sets: sets.collect() };
    Sheet::new(scene, columns, rows, cells)
}

struct AssignmentCells<'a> {
    scene: &'a Scene<'a>,
    users: Vec<&'a User>,
    /// The row and the name of each set, by ID.
    sets: Map<Cow<'a, str>, (usize, Cow<'a, str>)>,
}

impl<'a> AssignmentCells<'a> {
    /// Adds the sets that are in force through user groups. They are implied, because they are not
    /// stored in the user and cannot be removed there.
    fn collect_inherited(&self, user: &'a User, grants: &mut Grants<'a, '_>) {
        let scene = self.scene;
        for held in scene.full_org.sets_in_force(user, scene.full_state.clock) {
            let Some(group) = held.group else { continue };
            let Some(&(row, _)) = self.sets.get(held.grant.set.as_str()) else { continue };
            if !grants.wants(row) {
                continue;
            }
            let places = scene.effective_places(held, user);
            let places = retain_places(places, |place| scene.overlaps(place));
            if !places.is_empty() {
                let origin = grants.origin(Origin {
                    places,
                    bounds: held.bounds,
                    ..Origin::new(HeadingKind::UserGroup, group.as_str(), group_name(scene, group))
                });
                grants.add(row, Access::Implied, Some(origin));
            }
        }
    }
}

/// The name of a user group, or its ID if the viewer does not see it.
fn group_name<'a>(scene: &Scene<'a>, id: &'a UserGroupId) -> &'a str {
    scene.org.user_groups.get(id).map_or(id.as_str(), |group| group.name.as_str())
}

impl<'a> Cells<'a> for AssignmentCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let (scene, Some(&user)) = (self.scene, self.users.get(column)) else { return };
        for grant in &user.more().sets {
            let Some((row, name)) = self.sets.get(grant.set.as_str()) else { continue };
            if !grants.wants(*row) {
                continue;
            }
            let assigned = assigned_places(&grant.places);
            let effective = scene.effective_places(EffectiveSet::direct(grant), user);
            let outside = unreached_places(scene, assigned, &effective);
            let parts = [
                (effective, inactive_reason(scene, user.active, grant.bounds)),
                (Cow::Owned(outside), Some(InactiveReason::OutsideUserPlaces)),
            ];
            for (places, inactive) in parts {
                let places = retain_places(places, |place| scene.overlaps(place));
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
        if user.active && scene.org.org.active {
            self.collect_inherited(user, grants);
        }
    }

    fn editability(&self, _column: usize, _row: usize) -> Editability {
        Editability::Direct
    }
}

/// The assigned places that contain none of the places where the assignment has an effect.
fn unreached_places(scene: &Scene<'_>, assigned: &[Place], effective: &[Place]) -> Vec<Place> {
    if assigned == effective {
        return Vec::new();
    }
    let reached = PlaceSet::new(scene.full_org, effective);
    let is_reached = |place: &Place| match place {
        Place::Store(_) => reached.covers(place),
        Place::Org | Place::Zone(_) | Place::Concept(_) => {
            reached.covers(place) || effective.iter().any(|one| place.covers(scene.full_org, one))
        }
    };
    assigned.iter().filter(|place| !is_reached(place)).cloned().collect()
}

pub(super) fn by_module<'a>(scene: &'a Scene<'a>) -> Sheet<'a> {
    let (users, columns) = user_columns(scene);
    let (state, org) = (scene.full_state, scene.full_org);
    // A viewer who sees no permission sets still learns their own rights, as from a check.
    let sees_sets = !scene.platform.modules.is_empty();
    let granted = if sees_sets { BTreeSet::new() } else { granted_modules(scene) };
    let modules = scene.modules.iter().filter(|module| sees_sets || granted.contains(&module.id));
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
    Sheet::new(scene, columns, tree.rows, RightCells { scene, users, sets, owner })
}

/// The modules that the visible users' permission sets grant now.
fn granted_modules<'a>(scene: &Scene<'a>) -> BTreeSet<&'a ModuleId> {
    let (state, org) = (scene.full_state, scene.full_org);
    let in_force = scene.visible_users().flat_map(|user| org.sets_in_force(user, state.clock));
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
    scene: &'a Scene<'a>,
    users: Vec<&'a User>,
    sets: Map<&'a str, SetRights<'a>>,
    owner: SetRights<'a>,
}

impl<'a> RightCells<'a> {
    fn add(&self, rights: &SetRights<'a>, origin: Origin<'a>, grants: &mut Grants<'a, '_>) {
        let (scene, org) = (self.scene, self.scene.full_org);
        let is_open = |place: &Place| {
            org.is_place_open(place) && scene.place.is_none_or(|limit| org.is_place_open(limit))
        };
        for (rows, needs_open_place) in [(&rights.administrative, false), (&rights.others, true)] {
            if !rows.iter().any(|(row, _)| grants.wants(*row)) {
                continue;
            }
            let places = retain_places(origin.places.clone(), |place| {
                scene.overlaps(place) && (!needs_open_place || is_open(place))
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
        let (scene, Some(&user)) = (self.scene, self.users.get(column)) else { return };
        if !user.active || !scene.org.org.active {
            return;
        }
        if user.user_type == UserType::Owner {
            let origin = Origin::new(HeadingKind::User, user.id.as_str(), self.owner.name.clone());
            self.add(&self.owner, origin, grants);
            return;
        }
        for held in scene.full_org.sets_in_force(user, scene.full_state.clock) {
            let grant = held.grant;
            if let Some(rights) = self.sets.get(grant.set.as_str()) {
                let name = match held.group {
                    Some(group) => format!("{} › {}", group_name(scene, group), rights.name).into(),
                    None => rights.name.clone(),
                };
                let origin = Origin {
                    places: scene.effective_places(held, user),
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
