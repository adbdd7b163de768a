//! The rules of an organisation, with their lookups.

use std::sync::Arc;

use imbl::OrdMap;

use crate::access_rule::{AccessRule, RuleAction};
use crate::ids::{RuleId, UserGroupId};

type ById = OrdMap<RuleId, Arc<AccessRule>>;

/// The rules of an organisation, including those that have expired or start later. Every lookup
/// yields them in the order of their IDs.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    by_id: ById,
    /// Derived.
    by_group: OrdMap<UserGroupId, ById>,
    /// Derived: by type of resource, and then by action.
    by_action: OrdMap<Arc<str>, OrdMap<Arc<str>, ById>>,
}

impl Rules {
    pub fn get(&self, id: &str) -> Option<&Arc<AccessRule>> {
        self.by_id.get(id)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<AccessRule>> {
        self.by_id.values()
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub fn of_group(
        &self,
        group: &UserGroupId,
    ) -> impl Iterator<Item = &Arc<AccessRule>> + use<'_> {
        self.by_group.get(group).into_iter().flat_map(ById::values)
    }

    pub fn of_action(
        &self,
        entity: &str,
        action: &str,
    ) -> impl Iterator<Item = &Arc<AccessRule>> + use<'_> {
        let rules = self.by_action.get(entity).and_then(|actions| actions.get(action));
        rules.into_iter().flat_map(ById::values)
    }

    /// The types of resource that rules name, sorted.
    pub fn entities(&self) -> impl Iterator<Item = &Arc<str>> {
        self.by_action.keys()
    }

    /// The actions that rules name for a type of resource, sorted.
    pub fn actions_of(&self, entity: &str) -> impl Iterator<Item = &Arc<str>> + use<'_> {
        self.by_action.get(entity).into_iter().flat_map(OrdMap::keys)
    }

    pub(super) fn put(&mut self, rule: &Arc<AccessRule>) {
        self.remove(&rule.id);

        let RuleAction { entity, action } = rule.terms.allow.clone();
        let of_action = self.by_action.entry(entity).or_default().entry(action).or_default();
        let of_group = self.by_group.entry(rule.terms.group.clone()).or_default();
        for rules in [&mut self.by_id, of_action, of_group] {
            rules.insert(rule.id.clone(), rule.clone());
        }
    }

    pub(super) fn remove(&mut self, id: &RuleId) {
        let Some(old) = self.by_id.remove(id) else { return };
        unlist(&mut self.by_group, &old.terms.group, id);

        let RuleAction { entity, action } = &old.terms.allow;
        let Some(actions) = self.by_action.get_mut(entity) else { return };
        unlist(actions, action, id);
        if actions.is_empty() {
            self.by_action.remove(entity);
        }
    }
}

fn unlist<K: Ord + Clone>(lists: &mut OrdMap<K, ById>, key: &K, id: &RuleId) {
    let Some(rules) = lists.get_mut(key) else { return };
    rules.remove(id);
    if rules.is_empty() {
        lists.remove(key);
    }
}
