//! Converts the fields `group`, `observe` and `trial` of a store or of the default to commands.

use bailiwick_policy::command::{AllocationRow, Command, Field, GroupRef};
use bailiwick_policy::ids::{GroupId, OrgCode, StoreCode};
use bailiwick_policy::object::{Org, Store};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::types::replacing;
use crate::api::rest::{Patch, Problem, Valid};

/// An access group, and the one on trial beside it.
#[derive(Default, Serialize, JsonSchema)]
pub struct Allocation {
    /// The access group's ID, or null for none.
    group: Option<Valid<GroupId>>,
    /// Whether the stores are open: calls that `group` would deny are permitted and marked.
    observe: bool,
    /// The ID of the access group on trial, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    trial: Option<Valid<GroupId>>,
}

/// An access group to allocate or to try.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("required" = ["group"]))]
pub struct AllocationBody {
    /// The access group's ID, or null for none.
    #[serde(deserialize_with = "Option::deserialize")]
    group: Option<Valid<GroupId>>,
    /// Puts `group` on trial instead of allocating it. Stores without any group become open.
    #[serde(default)]
    observe: bool,
    /// The ID of an access group to put on trial, or null for none. If omitted, this is unchanged.
    #[serde(default)]
    trial: Patch<Valid<GroupId>>,
}

/// What a request changes.
pub struct Reallocation {
    group: Option<GroupRef>,
    /// Whether `group` is only to be observed, or `None` if the allocation stays as it is.
    observe: Option<bool>,
    trial: Field<GroupRef>,
}

impl From<&Store> for Allocation {
    fn from(store: &Store) -> Self {
        Self {
            group: store.group.clone().map(Valid),
            observe: store.observe,
            trial: store.trial.clone().map(Valid),
        }
    }
}

impl From<&Org> for Allocation {
    fn from(org: &Org) -> Self {
        Self {
            group: org.default_group.clone().map(Valid),
            observe: org.default_observe,
            trial: org.default_trial.clone().map(Valid),
        }
    }
}

impl Allocation {
    /// The difference to the fields of a whole store or organisation, which may be omitted.
    pub fn changed_to(
        self,
        group: Patch<Valid<GroupId>>,
        observe: Option<bool>,
        trial: Patch<Valid<GroupId>>,
    ) -> Reallocation {
        let group = group.or(self.group.clone());
        let observe = group.is_some() && observe.unwrap_or(self.observe);
        let trial = trial.or(self.trial.clone());
        Reallocation {
            observe: (group != self.group || observe != self.observe).then_some(observe),
            group: group.map(reference),
            trial: if trial == self.trial { Field::Keep } else { replacing(trial.map(reference)) },
        }
    }
}

impl From<AllocationBody> for Reallocation {
    fn from(AllocationBody { group, observe, trial }: AllocationBody) -> Self {
        let trial = match trial.0 {
            Field::Keep => Field::Keep,
            Field::Clear => Field::Clear,
            Field::To(id) => Field::To(reference(id)),
        };
        Self { group: group.map(reference), observe: Some(observe), trial }
    }
}

impl Reallocation {
    pub fn names_trial(&self) -> bool {
        !self.trial.is_keep()
    }

    /// Does not allocate the group in force again, which would make break-glass access permanent.
    pub fn keeping(mut self, current: Allocation) -> Self {
        if !current.observe && self.group == current.group.map(reference) {
            self.observe = self.observe.filter(|observe| *observe);
        }
        self
    }

    pub fn of_store(self, org: &OrgCode, store: &StoreCode) -> Result<Vec<Command>, Problem> {
        self.check("trial")?;
        let Self { group, observe, trial } = self;

        let mut commands = Vec::from_iter(observe.map(|observe| Command::Allocate {
            org: org.clone(),
            stores: vec![store.clone()],
            tills: Vec::new(),
            group: group.clone(),
            observe,
        }));
        if !trial.is_keep() {
            let rows = vec![AllocationRow { store: store.clone(), group, trial }];
            commands.push(Command::PutAllocations { org: org.clone(), rows });
        }
        Ok(commands)
    }

    /// `trial_field` is the name that the request has for the trial.
    pub fn of_default(self, org: &OrgCode, trial_field: &str) -> Result<Vec<Command>, Problem> {
        self.check(trial_field)?;
        let Self { group, observe, trial } = self;

        let observed = match trial {
            Field::Keep => None,
            // Observing the default itself ends the trial.
            Field::Clear => group.clone(),
            Field::To(trial) if group.is_some() => Some(trial),
            Field::To(_) => {
                let cause = "a trial needs a group that keeps deciding: set a default group too";
                return Err(Problem::invalid(trial_field, cause));
            }
        };

        let command = |group, observe| Command::SetDefault { org: org.clone(), group, observe };
        let allocation = observe.map(|observe| command(group, observe));
        let trial = observed.map(|group| command(Some(group), true));
        Ok(allocation.into_iter().chain(trial).collect())
    }

    fn check(&self, trial_field: &str) -> Result<(), Problem> {
        if self.observe == Some(true) && !self.trial.is_keep() {
            let cause = "observing the group sets the trial too: send only one of the two";
            return Err(Problem::invalid(trial_field, cause));
        }
        Ok(())
    }
}

fn reference(Valid(id): Valid<GroupId>) -> GroupRef {
    id.into()
}
