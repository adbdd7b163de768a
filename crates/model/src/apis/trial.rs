//! Trials of access groups (AG-33). The group in force keeps deciding, and a call that the trial
//! group would deny is marked.
//!
//! Where no group is in force, there is nothing to keep. Such a store becomes *open* instead: it
//! gets the group, which permits and marks what it would deny.

use serde::{Deserialize, Serialize};

use crate::command::{Command, GroupRef};
use crate::ids::{GroupId, OrgCode, StoreCode};
use crate::mutation::Mutation;
use crate::object::{Org, Store};
use crate::state::OrgState;

/// Enforces or drops the trial of a group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndTrial {
    pub group: GroupRef,
    pub end: TrialEnd,
    /// Those of the stores that do not have the group on trial stay as they are. `None` means all
    /// stores, and the default.
    pub stores: Option<Vec<StoreCode>>,
}

/// How a trial ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrialEnd {
    /// Allocates the group where it is on trial, and at the stores that are open with it.
    Enforce,
    /// Ends the trial without changing anybody's access, so open stores stay open.
    Drop,
}

impl EndTrial {
    pub fn into_command(self, org: &OrgCode) -> Command {
        Mutation::EndTrial { org: org.clone(), request: self }.into_command()
    }
}

impl OrgState {
    /// The group on trial at a store: its own, or else the default's if the store inherits.
    pub fn trial_of<'a>(&'a self, store: &'a Store) -> Option<&'a GroupId> {
        let inherited = self.org.default_trial.as_ref().filter(|_| store.group.is_none());
        store.trial.as_ref().or(inherited)
    }

    /// The group whose denials a store's permits report as `would_deny`: its trial, or else the
    /// group with which it is open.
    pub fn observed_group<'a>(&'a self, store: &'a Store) -> Option<&'a GroupId> {
        self.trial_of(store).or_else(|| self.open_group(store))
    }

    /// The group in force, if the store is open.
    pub fn open_group<'a>(&'a self, store: &'a Store) -> Option<&'a GroupId> {
        store.group.as_ref().or(self.org.default_group.as_ref()).filter(|_| self.observes(store))
    }

    /// The store after a request to observe a group there, which replaces its own trial. Observing
    /// the group that it already has changes nothing.
    pub fn store_observing(&self, store: &Store, group: &GroupId) -> Store {
        if store.group.is_none() && self.org.default_group.is_none() {
            return Store { observe: true, ..store.with_group(Some(group.clone())) };
        }

        let tried = self.store_with_trial(store, Some(group.clone()));
        if tried.trial.is_some() { tried } else { store.clone() }
    }

    /// The store with another trial of its own. The group that it already has is no trial.
    pub fn store_with_trial(&self, store: &Store, trial: Option<GroupId>) -> Store {
        let (own, _) = self.group_after_break_glass(store);
        let lasting = own.as_ref().or(self.org.default_group.as_ref());
        Store { trial: trial.filter(|trial| Some(trial) != lasting), ..store.clone() }
    }
}

impl Store {
    /// Whether another version of the store has the same allocation and the same trial.
    pub fn has_same_groups(&self, other: &Self) -> bool {
        (&self.group, self.observe, &self.trial) == (&other.group, other.observe, &other.trial)
    }

    /// The store with a group allocated and enforced. That ends a trial of this group only.
    pub fn with_group(&self, group: Option<GroupId>) -> Self {
        let trial = self.trial.clone().filter(|_| self.trial != group);
        Self { group, observe: false, trial, ..self.clone() }
    }
}

impl Org {
    /// The org with an enforced default. That ends a trial of this group, and clearing the default
    /// ends any.
    pub fn with_default(&self, group: Option<GroupId>) -> Self {
        let continues = group.is_some() && self.default_trial != group;
        let default_trial = self.default_trial.clone().filter(|_| continues);
        Self { default_group: group, default_observe: false, default_trial, ..self.clone() }
    }

    /// The org after a request to observe a group as its default. Observing the default itself ends
    /// the default's trial, and unlike [`EndTrial`] leaves the stores' own trials alone.
    pub fn observing(&self, group: &GroupId) -> Self {
        match &self.default_group {
            None => Self { default_observe: true, ..self.with_default(Some(group.clone())) },
            Some(default) if default == group => Self { default_trial: None, ..self.clone() },
            Some(_) => Self { default_trial: Some(group.clone()), ..self.clone() },
        }
    }
}
