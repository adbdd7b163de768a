//! Builds the index of a whole state.

use std::sync::Arc;

use bailiwick_model::object::Org;
use bailiwick_model::state::{OrgState, State};

use super::bucket::Record;
use super::org::OrgRecord;
use super::orgs::Orgs;
use super::stores::Builder;
use super::symbols::SymbolTable;
use super::{Index, key};

impl Index {
    /// The index of a state.
    pub fn build(state: &State) -> Self {
        // The seed only has to be unknown to those who choose codes. The same state may always have
        // the same seed.
        let seed = state.history.first_chunk().map_or(0, |eight| u64::from_le_bytes(*eight));
        let mut subjects = Builder::new(seed);
        let mut orgs = Vec::new();
        let mut next_org = 0;
        let names = Arc::new(SymbolTable::new(&state.platform, None, &SymbolTable::default()));

        for (code, org) in &state.orgs {
            let mut record = OrgRecord::empty(names.clone(), seed);
            // Entries of stores are created afterwards, and use the numbers that are given here.
            let _named = record.refresh_all(state, org, &names);
            put_org(&mut record, &org.org);
            add_places(&mut subjects, next_org, &mut record, org);
            orgs.push((code.clone(), next_org, Arc::new(record)));
            next_org += 1;
        }

        let orgs = Orgs::new(orgs.into_iter());
        Self {
            orgs,
            subjects: subjects.finish(),
            next_org,
            names,
            clock: state.clock,
            seed,
            written: 0,
        }
    }
}

/// Reads an org's own record.
pub fn put_org(record: &mut OrgRecord, org: &Org) {
    record.active = org.active;
    record.default =
        org.default_group.as_ref().map_or(0, |group| record.slot(group).saturating_add(1));
    record.default_observes = org.default_observe;
    record.default_trial = org.default_trial.as_ref().map(|group| record.slot(group));
    if org.default_observe {
        record.note_observing();
    }
}

/// Adds the stores of an org with their tills, and tills whose store has no record.
fn add_places(subjects: &mut Builder, number: u32, record: &mut OrgRecord, org: &OrgState) {
    let mut stores = org.stores.values().peekable();
    let mut tills = org.tills.values().peekable();

    // Both are sorted by the store's code, so they can be merged.
    loop {
        let next_store = stores.peek().map(|store| &store.code);
        let next_till = tills.peek().map(|till| &till.store);
        let code = match (next_store, next_till) {
            (Some(store), Some(till)) => store.min(till).clone(),
            (Some(code), None) | (None, Some(code)) => code.clone(),
            (None, None) => return,
        };

        let store = stores.next_if(|store| store.code == code);
        if store.is_some_and(|store| store.observe) {
            record.note_observing();
        }
        let store_record = store.map(|store| {
            let open = org.is_open(store);
            let group = store.group.as_ref().map(|group| record.slot(group));
            let trial = store.trial.as_ref().map(|group| record.slot(group));
            let site = record.put_site(store, open);
            Record { open, group, observes: store.observe, trial, site }
        });

        let tills_of_store = std::iter::from_fn(|| tills.next_if(|till| till.store == code));
        subjects.add(
            key(number, &code),
            store_record,
            tills_of_store.map(|till| (&till.code, till.active)),
        );
    }
}
