//! The actions that a subject or a user group may take, with their limits.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access_rule::RuleAction;
use crate::action_table::STAND_IN_PREFIX;
use crate::ids::{EntityId, RuleId, UserGroupId};
use crate::place::{Bounds, Place};
use crate::report::limit::Limit;

/// A row of an action table, or a rule, that someone has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionRight {
    pub entity: EntityId,
    pub action: Arc<str>,
    /// The row's number in its table, from 1. It is 0 for a rule.
    pub row: usize,
    /// The tests, joined with `and`. Empty if there are none.
    pub conditions: String,
    /// The conditions in words, for released clients. Others use [`Self::words`].
    pub limit: String,
    /// Whether the table selects a row by `when`, and so cannot have other conditions.
    pub is_first_match: bool,
    pub own_only: bool,
    /// For a rule, the places are split at its exceptions.
    pub places: Vec<Place>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<RuleId>,
    /// The rule from whose local limits `rule` is derived. People know only this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_of: Option<RuleId>,
    /// The period in which a rule is held. The periods of a row are those of its scopes.
    #[serde(default, skip_serializing_if = "Bounds::is_always")]
    pub bounds: Bounds,
    /// In a matrix with rules: where the right is granted, before its exceptions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub at: Vec<Place>,
    /// In a matrix with rules: the exceptions of a rule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<Place>,
    /// If requested: the user group that an admin may assign. The right is then no row and no rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assigns: Option<UserGroupId>,
}

/// Actions × user groups.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ActionMatrix {
    /// Each action with its entity.
    pub actions: Vec<(EntityId, Arc<str>)>,
    /// The user groups that have any of them.
    pub groups: Vec<GroupActions>,
    /// The places that the rights name in `at` and `except`, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<LimitPlace>,
    /// The rules that have expired or start later.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dormant_rules: Vec<RuleId>,
}

impl ActionMatrix {
    pub fn new(
        actions: Vec<(EntityId, Arc<str>)>,
        groups: Vec<GroupActions>,
        places: Vec<LimitPlace>,
        dormant_rules: Vec<RuleId>,
    ) -> Self {
        Self { actions, groups, places, dormant_rules }
    }
}

/// A user group, and the rows and rules that it gives to its members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupActions {
    pub id: String,
    pub name: String,
    pub rights: Vec<ActionRight>,
}

impl GroupActions {
    pub fn new(id: String, name: String, rights: Vec<ActionRight>) -> Self {
        Self { id, name, rights }
    }

    /// The rows and rules of one action.
    pub fn rows(&self, (entity, action): &(EntityId, Arc<str>)) -> Vec<&ActionRight> {
        self.rights.iter().filter(|it| it.entity == *entity && it.action == *action).collect()
    }
}

impl ActionRight {
    /// Returns a permanent right that names neither a rule nor a row.
    pub fn new(
        entity: EntityId,
        action: Arc<str>,
        conditions: String,
        limit: String,
        places: Vec<Place>,
    ) -> Self {
        Self {
            entity,
            action,
            row: 0,
            conditions,
            limit,
            is_first_match: false,
            own_only: false,
            places,
            rule: None,
            limit_of: None,
            bounds: Bounds::ALWAYS,
            at: Vec::new(),
            except: Vec::new(),
            assigns: None,
        }
    }

    /// The action as requests and rules name it. A table can stand in for a built-in entity.
    pub fn rule_action(&self) -> RuleAction {
        let id = self.entity.as_str();
        let stood_in_for = id.strip_prefix(STAND_IN_PREFIX).filter(|_| self.rule.is_none());
        RuleAction { entity: stood_in_for.unwrap_or(id).into(), action: self.action.clone() }
    }

    /// The ID by which people know the rule.
    pub fn written_rule(&self) -> Option<&RuleId> {
        self.limit_of.as_ref().or(self.rule.as_ref())
    }

    /// The conditions as a person would say them.
    pub fn words(&self) -> Limit {
        let mut limit = Limit::of_conditions(&self.conditions);
        if self.own_only {
            limit.also.insert(0, "only their own".to_owned());
        }
        limit
    }
}

impl fmt::Display for ActionRight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(group) = &self.assigns {
            return write!(f, "may-assign user-group:{group}");
        }

        let own = if self.own_only { "own " } else { "" };
        write!(f, "{} {own}{}", self.action, self.entity)?;
        if self.conditions.is_empty() { Ok(()) } else { write!(f, " if {}", self.conditions) }
    }
}

/// A place with its name, and with the zones and concepts in which it lies.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LimitPlace {
    pub place: Place,
    pub name: String,
    pub within: Vec<Place>,
}

impl LimitPlace {
    pub fn new(place: Place, name: String, within: Vec<Place>) -> Self {
        Self { place, name, within }
    }

    /// Whether this is one of the places, or lies in one.
    pub fn is_in(&self, places: &[Place]) -> bool {
        places.iter().any(|it| *it == Place::Org || *it == self.place || self.within.contains(it))
    }
}
