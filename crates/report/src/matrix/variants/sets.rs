//! Permission sets × modules, and the module tree that the users' matrix shares.

use std::collections::BTreeSet;

use bailiwick_model::ids::SetId;
use bailiwick_model::permission::{Actions, ModuleGrant};
use bailiwick_model::platform::{Module, Platform};
use bailiwick_model::report::matrix::window::{Access, Editability, HeadingKind};
use bailiwick_model::state::OrgState;

use crate::matrix::context::MatrixContext;
use crate::matrix::grants::Grants;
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
pub(super) fn ranked_sets<'a>(context: &MatrixContext<'a>) -> Vec<Set<'a>> {
    let ranked = |set: Set<'a>| {
        let is_assigned = context.sees_any(context.org.set_users.get(set.id));
        Set { entry: set.entry.ranked(is_assigned), ..set }
    };
    all_sets(context.platform, context.org).into_iter().map(ranked).collect()
}

/// Sub-modules under their modules.
pub(super) struct ModuleTree<'a> {
    pub rows: Vec<Entry<'a>>,
    modules: Map<&'a str, (usize, &'a Module)>,
}

impl<'a> ModuleTree<'a> {
    pub fn new(all: impl Iterator<Item = &'a Module>) -> Self {
        let mut rows = Rows::default();
        let mut modules = Map::default();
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

pub(super) fn by_module<'a>(context: &'a MatrixContext<'a>) -> Sheet<'a> {
    let sets = ranked_sets(context);
    let assigned = context.place.is_some().then(|| assigned_in_place(context));
    let column = |set: &Set<'a>| Entry {
        elsewhere: assigned.as_ref().is_some_and(|assigned| !assigned.contains(set.id)),
        ..set.entry.clone()
    };
    let columns = sets.iter().map(column).collect();
    let tree =
        ModuleTree::new(context.modules.iter().filter(|_| !context.platform.modules.is_empty()));
    Sheet::new(context, columns, tree.rows.clone(), SetCells { sets, tree })
}

/// The sets that visible users have within the context's place.
fn assigned_in_place<'a>(context: &MatrixContext<'a>) -> BTreeSet<&'a SetId> {
    let mut assigned = BTreeSet::new();
    for user in context.selected_users() {
        for held in context.full_org.sets_of(user) {
            if context.overlaps_any(&context.effective_places(held, user)) {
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
