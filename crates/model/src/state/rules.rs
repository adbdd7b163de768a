//! The rules of an organisation, with their lookups.

use std::sync::Arc;

use imbl::OrdMap;

use crate::access_rule::{AccessRule, RuleAction};
use crate::ids::{RuleId, UserGroupId};
use crate::place::Place;

type ById = OrdMap<RuleId, Arc<AccessRule>>;

/// The rules of an organisation, including those that have expired or start later. Every lookup
/// yields them in the order of their IDs.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    by_id: ById,
    /// Derived.
    by_group: OrdMap<UserGroupId, ById>,
    /// Derived: by type of resource, and then by action.
    by_action: OrdMap<Arc<str>, OrdMap<Arc<str>, ActionRules>>,
}

/// The rules of one action.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct ActionRules {
    by_id: ById,
    /// A rule for the whole organisation is listed at `org`.
    by_place: OrdMap<Place, ById>,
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
        self.action(entity, action).into_iter().flat_map(ActionRules::iter)
    }

    /// `None` if the action has no rule.
    #[doc(hidden)]
    pub fn action(&self, entity: &str, action: &str) -> Option<&ActionRules> {
        self.by_action.get(entity)?.get(action)
    }

    /// The old and the new versions of the rules that differ from those of `older`.
    #[doc(hidden)]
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
        for rules in [&mut self.by_id, &mut of_action.by_id, of_group] {
            rules.insert(rule.id.clone(), rule.clone());
        }

        for place in places_of(rule) {
            let at_place = of_action.by_place.entry(place.clone()).or_default();
            at_place.insert(rule.id.clone(), rule.clone());
        }
    }

    pub(super) fn remove(&mut self, id: &RuleId) {
        let Some(old) = self.by_id.remove(id) else { return };
        unlist(&mut self.by_group, &old.terms.group, id);

        let RuleAction { entity, action } = &old.terms.allow;
        let Some(actions) = self.by_action.get_mut(entity) else { return };
        let Some(of_action) = actions.get_mut(action) else { return };
        of_action.by_id.remove(id);
        places_of(&old).iter().for_each(|place| unlist(&mut of_action.by_place, place, id));

        if of_action.by_id.is_empty() {
            actions.remove(action);
        }
        if actions.is_empty() {
            self.by_action.remove(entity);
        }
    }
}

impl ActionRules {
    pub fn iter(&self) -> impl Iterator<Item = &Arc<AccessRule>> {
        self.by_id.values()
    }

    /// The rules that name one of these places, in the order of their IDs.
    pub fn at(&self, places: &[Place]) -> Vec<&AccessRule> {
        let lists = places.iter().filter_map(|place| self.by_place.get(place));
        let mut rules = Vec::from_iter(lists.flat_map(ById::values).map(|rule| &**rule));

        rules.sort_unstable_by_key(|&rule| &rule.id);
        rules.dedup_by_key(|&mut rule| &rule.id);
        rules
    }
}

fn places_of(rule: &AccessRule) -> &[Place] {
    if rule.terms.at.is_empty() { &[Place::Org] } else { &rule.terms.at }
}

fn unlist<K: Ord + Clone>(lists: &mut OrdMap<K, ById>, key: &K, id: &RuleId) {
    let Some(rules) = lists.get_mut(key) else { return };
    rules.remove(id);
    if rules.is_empty() {
        lists.remove(key);
    }
}
