//! Recreates the open stores of a file in a new organisation, so that an export decides as its
//! cluster does. Applying a file cannot open a store (AG-33).

use std::collections::BTreeMap;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, StoreCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::document::PolicyFile;
use bailiwick_policy::state::OrgState;

/// Where a file has `observe`.
pub(super) struct OpenStores {
    is_default_open: bool,
    stores: Vec<StoreCode>,
}

impl OpenStores {
    /// Removes `observe` from a file.
    pub fn take(file: &mut PolicyFile) -> Self {
        let mut org = file.org.iter_mut().flatten();
        let is_default_open = org.any(|org| org.default_observe.take() == Some(true));

        let mut stores = Vec::new();
        for (code, store) in file.stores.iter_mut().flatten().flatten() {
            if store.as_mut().and_then(|store| store.observe.take()) == Some(true) {
                stores.push(code.clone());
            }
        }
        Self { is_default_open, stores }
    }

    /// The commands that open the stores once the file is applied. Only a store without any group
    /// can be opened, so they remove its group and the default first.
    pub fn commands(&self, org: &OrgState) -> Vec<Command> {
        if !self.is_default_open && self.stores.is_empty() {
            return Vec::new();
        }

        let mut by_group: BTreeMap<&GroupId, Vec<StoreCode>> = BTreeMap::new();
        for code in &self.stores {
            if let Some(group) = org.stores.get(code).and_then(|store| store.group.as_ref()) {
                by_group.entry(group).or_default().push(code.clone());
            }
        }

        let mut commands = vec![set_default(org, None, false)];
        for (group, stores) in by_group {
            for batch in stores.chunks(ALLOCATE_STORES_MAX) {
                commands.extend([observe(org, batch, None), observe(org, batch, Some(group))]);
            }
        }

        if let Some(default) = &org.org.default_group {
            commands.push(set_default(org, Some(default), self.is_default_open));
            commands
                .extend(org.org.default_trial.iter().map(|it| set_default(org, Some(it), true)));
        }
        commands
    }
}

fn set_default(org: &OrgState, group: Option<&GroupId>, observe: bool) -> Command {
    Command::SetDefault { org: org.org.org.clone(), group: group.cloned().map(Into::into), observe }
}

/// Observes a group at stores, or clears their allocation.
fn observe(org: &OrgState, stores: &[StoreCode], group: Option<&GroupId>) -> Command {
    Command::Allocate {
        org: org.org.org.clone(),
        stores: stores.to_vec(),
        tills: Vec::new(),
        group: group.cloned().map(Into::into),
        observe: group.is_some(),
    }
}
