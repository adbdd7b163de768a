//! The rules of an organisation, with their lookups.

use std::sync::Arc;

use imbl::OrdMap;

use crate::access_rule::{AccessRule, RuleAction};
use crate::ids::{RuleId, UserGroupId};

pub type RulesById = OrdMap<RuleId, Arc<AccessRule>>;

/// The rules of an organisation, including those that have expired or start later. Every lookup
/// yields them in the order of their IDs.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    by_id: RulesById,
    /// Derived.
    by_group: OrdMap<UserGroupId, RulesById>,
    /// Derived: by type of resource, and then by action.
    by_action: OrdMap<Arc<str>, OrdMap<Arc<str>, RulesById>>,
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
        self.by_group.get(group).into_iter().flat_map(RulesById::values)
    }

    pub fn of_action(
        &self,
        entity: &str,
        action: &str,
    ) -> impl Iterator<Item = &Arc<AccessRule>> + use<'_> {
        self.action(entity, action).into_iter().flat_map(RulesById::values)
    }

    /// `None` if the action has no rule.
    pub fn action(&self, entity: &str, action: &str) -> Option<&RulesById> {
        self.by_action.get(entity)?.get(action)
    }

    /// The old and the new versions of the rules that differ from those of `older`.
    pub fn differing<'a>(&'a self, older: &'a Self) -> impl Iterator<Item = &'a Arc<AccessRule>> {
        super::differing(&older.by_id, &self.by_id)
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

fn unlist<K: Ord + Clone>(lists: &mut OrdMap<K, RulesById>, key: &K, id: &RuleId) {
    let Some(rules) = lists.get_mut(key) else { return };
    rules.remove(id);
    if rules.is_empty() {
        lists.remove(key);
    }
}
