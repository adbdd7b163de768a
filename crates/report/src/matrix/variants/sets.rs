//! Permission sets × modules, and the module tree that the users' matrix shares.

use std::collections::BTreeSet;

use bailiwick_model::ids::SetId;
use bailiwick_model::permission::{Actions, ModuleGrant};
use bailiwick_model::platform::{Module, Platform};
use bailiwick_model::report::matrix::window::{Access, Editability, HeadingKind};
use bailiwick_model::state::OrgState;

use crate::matrix::grants::Grants;
use crate::matrix::scene::Scene;
use crate::matrix::sheet::{Cells, Entry, Map, Rows, Sheet};

/// A custom or a standard permission set.
pub(super) struct Set<'a> {
    pub id: &'a SetId,
    pub entry: Entry<'a>,
    pub grants: &'a [ModuleGrant],
}

/// The organisation's sets, and the standard ones that they do not replace.
pub(super) fn all_sets<'a>(platform: &'a Platform, org: &'a OrgState) -> Vec<Set<'a>> {
    let custom = org.sets.values().map(|set| Set {
        id: &set.id,
        entry: Entry {
            description: &set.description,
            revision: Some(set.meta.revision),
            ..Entry::new(HeadingKind::PermissionSet, set.id.as_str(), set.name.as_str())
        },
        grants: &set.grants,
    });
    let standard = platform.sets.iter().filter(|set| !org.sets.contains_key(&set.id));
    let standard = standard.map(|set| Set {
        id: &set.id,
        entry: Entry {
            description: &set.description,
            built_in: true,
            ..Entry::new(HeadingKind::PermissionSet, set.id.as_str(), set.name.as_str())
        },
        grants: &set.grants,
    });
    custom.chain(standard).collect()
}

/// Like [`all_sets`], ranked by whether the viewer sees a holder.
pub(super) fn ranked_sets<'a>(scene: &Scene<'a>) -> Vec<Set<'a>> {
    let ranked = |set: Set<'a>| {
        let is_assigned = scene.sees_any(scene.org.set_users.get(set.id));
        Set { entry: set.entry.ranked(is_assigned), ..set }
    };
    all_sets(scene.platform, scene.org).into_iter().map(ranked).collect()
}

/// Sub-modules under their modules.
pub(super) struct ModuleTree<'a> {
    pub rows: Vec<Entry<'a>>,
    modules: Map<&'a str, (usize, &'a Module)>,
}

impl<'a> ModuleTree<'a> {
    pub fn new(all: impl Iterator<Item = &'a Module>) -> Self {
        let (mut rows, mut modules) = (Rows::default(), Map::default());
        for module in all {
            let id = module.id.as_str();
            let (section, name) = id.split_once('/').unwrap_or((id, id));
            let parent = rows.add(Entry::new(HeadingKind::Section, section, section));
            let row = rows.add(Entry {
                parent: Some(parent),
                // The module's own permissions come before those of its sub-modules.
                rank: u8::from(id != section),
                offered: Some(module.offered),
                ..Entry::new(HeadingKind::Module, id, name)
            });
            modules.insert(id, (row, module));
        }
        Self { rows: rows.finish().0, modules }
    }

    /// The rows in which a set grants something. A custom set grants only what is offered.
    pub fn granted_by(&self, set: &Set<'_>) -> Vec<(usize, &'a Module, Actions)> {
        let granted = |grant: &ModuleGrant| {
            let &(row, module) = self.modules.get(grant.module.as_str())?;
            let possible = if set.entry.built_in { Actions::all() } else { module.offered };
            let actions = grant.actions & possible;
            (!actions.is_empty()).then_some((row, module, actions))
        };
        set.grants.iter().filter_map(granted).collect()
    }
}

pub(super) fn by_module<'a>(scene: &'a Scene<'a>) -> Sheet<'a> {
    let sets = ranked_sets(scene);
    let assigned = scene.place.is_some().then(|| assigned_in_place(scene));
    let column = |set: &Set<'a>| Entry {
        elsewhere: assigned.as_ref().is_some_and(|assigned| !assigned.contains(set.id)),
        ..set.entry.clone()
    };
    let columns = sets.iter().map(column).collect();
    let tree = ModuleTree::new(scene.modules.iter().filter(|_| !scene.platform.modules.is_empty()));
    Sheet::new(scene, columns, tree.rows.clone(), SetCells { sets, tree })
}

/// The sets that visible users have within the scene's place.
fn assigned_in_place<'a>(scene: &Scene<'a>) -> BTreeSet<&'a SetId> {
    let mut assigned = BTreeSet::new();
    for user in scene.selected_users() {
        for held in scene.full_org.sets_of(user) {
            if scene.overlaps_any(&scene.effective_places(held, user)) {
                assigned.insert(&held.grant.set);
            }
        }
    }
    assigned
}

struct SetCells<'a> {
    sets: Vec<Set<'a>>,
    tree: ModuleTree<'a>,
}

impl<'a> Cells<'a> for SetCells<'a> {
    fn collect(&self, column: usize, grants: &mut Grants<'a, '_>) {
        let Some(set) = self.sets.get(column) else { return };
        for (row, _, actions) in self.tree.granted_by(set) {
            grants.add(row, Access::Actions(actions), None);
        }
    }

    fn editability(&self, _column: usize, row: usize) -> Editability {
        match self.tree.rows.get(row).and_then(|row| row.offered) {
            Some(offered) if !offered.is_empty() => Editability::Direct,
            Some(_) | None => Editability::NotOffered,
        }
    }
}
