//! The rules that are in force, by ID.
//!
//! A user's record has a key for each membership, and a rule names the key of its group. A changed
//! rule therefore rewrites no user, and a record's size does not depend on the number of rules.

use std::sync::Arc;

use bailiwick_model::ids::{RuleId, Tick};
use bailiwick_model::state::OrgState;

use super::people::{Interner, Table, table};
use super::place_id::PlaceId;

/// The part of a rule that the index decides. Tests and exceptions are read from the state.
#[derive(Clone, Debug)]
pub struct RuleRecord {
    /// The key that the members of the rule's group hold.
    pub membership: u32,
    /// Where the rule applies. Never empty.
    pub places: Arc<[PlaceId]>,
}

#[derive(Clone, Debug)]
pub struct RuleRecords(Table<RuleId, RuleRecord>);

impl RuleRecords {
    pub fn new(seed: u64) -> Self {
        Self(table(seed))
    }

    pub fn get(&self, id: &str) -> Option<&RuleRecord> {
        self.0.get(id)
    }

    /// Reads a rule again, and drops it unless it is in force.
    pub fn refresh(
        &mut self,
        org: &OrgState,
        id: &RuleId,
        clock: Tick,
        interner: &mut Interner<'_>,
    ) {
        let terms = org.rules.get(id.as_str()).map(|rule| &rule.terms);
        let Some(terms) = terms.filter(|terms| terms.bounds.hold(clock)) else {
            self.0.remove(id);
            return;
        };

        let places =
            if terms.at.is_empty() { vec![PlaceId::ORG] } else { interner.place_ids(&terms.at) };
        let membership = interner.membership_key(&terms.group);
        self.0.insert(id.clone(), RuleRecord { membership, places: places.into() });
    }
}
