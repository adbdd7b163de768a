//! The index that checks use: a compact copy of the data that decisions need. It is built when a
//! node starts, and advanced by the same changes as the state.
//!
//! A check touches few cache lines: the org's record, a row of pointers, the bucket with the store,
//! its group and its tills, a few steps of the matcher, and one word of the group. It allocates
//! nothing, and writes only usage marks (`usage_bits`) and records of calls (`calls`). Numbers and
//! hash seeds of the index never affect an answer: `evaluate` gives the same one.
//!
//! `build` creates the index, `advance` applies changes, `check_till` is the hot path, and
//! `check_person` and `evaluator` answer all other requests. `check_action` finds the rules of an
//! action, and the facts that they test.

use std::sync::Arc;

use bailiwick_model::access::Levels;
use bailiwick_model::ids::{EndpointId, StoreCode, Tick};

pub use crate::{decide, decide_batch};
pub use advance::gate;
use bucket::Key;
pub use calls::{ACTIVE_CALLERS_MAX, RecentCalls};
pub(crate) use check_action::ActionCheck;
pub(crate) use check_till::Trace;
use matcher::Match;
use org::OrgRecord;
use orgs::Orgs;
pub use people::Touched;
use stores::StoreTable;
use symbols::SymbolTable;
pub(crate) use usage_bits::Use;

mod advance;
mod ancestors;
mod bucket;
mod build;
mod calls;
mod check_action;
mod check_person;
mod check_till;
mod evaluator;
mod holdings;
mod locales;
pub mod matcher;
mod org;
mod orgs;
mod people;
mod persistent_vec;
mod place_id;
mod prefetch;
mod principal;
mod routes;
mod rules;
mod stores;
mod symbols;
mod usage_bits;

/// The part of a state that decisions read. Cheap to clone; a clone doesn't change when the
/// original is advanced.
#[derive(Clone, Debug)]
pub struct Index {
    orgs: Orgs,
    /// The stores and tills of all orgs.
    subjects: StoreTable,
    /// The number that the next new org gets.
    next_org: u32,
    /// The symbols of the platform's catalogue. Orgs without scopes or entities of their own share
    /// this table.
    names: Arc<SymbolTable>,
    /// The time for which the index has the assignments in force.
    clock: Tick,
    /// The seed of the hash tables. Those who choose codes and ids can't know it.
    seed: u64,
    /// The number of changes, and of what they made the orgs' records write.
    written: u64,
}

impl Index {
    /// Returns the number of stores.
    pub fn stores(&self) -> usize {
        self.subjects.len()
    }

    /// Returns a number that grows with every record that is written to the state or to the index.
    /// The difference between two clones of one index tells how much of the older one the newer one
    /// doesn't share.
    pub fn written(&self) -> u64 {
        self.written + self.subjects.written
    }

    /// Returns the bytes that stores and tills take, without the allocator's overhead and without
    /// the tables of stores with very many tills.
    pub fn subject_bytes(&self) -> usize {
        self.subjects.bytes()
    }

    /// Returns the endpoint that a call matches; `None` if its path is unknown or malformed.
    pub fn endpoint_of(&self, org: &str, method: &str, path: &str) -> Option<&EndpointId> {
        let org = &self.orgs.get(org)?.record;
        let Match::Endpoint(target) = org.matcher.find(method, path) else { return None };
        org.endpoints.ids.get(target.endpoint as usize)
    }

    /// Returns the endpoints of an org, for benchmarks.
    pub fn endpoints_of(&self, org: &str) -> Option<Endpoints<'_>> {
        self.orgs.get(org).map(|org| Endpoints(&org.record))
    }
}

/// The endpoints of an org.
#[derive(Clone, Copy, Debug)]
pub struct Endpoints<'a>(&'a OrgRecord);

impl Endpoints<'_> {
    /// Returns the number of the cell that applies to a call, and the levels that permit it. `None`
    /// if no endpoint with a resource matches. The numbers have no meaning outside this index.
    #[inline]
    pub fn find(&self, method: &str, path: &str) -> Option<(u32, Levels)> {
        match self.0.matcher.find(method, path) {
            Match::Endpoint(target) => Some((target.cell?.get(), target.needed)),
            Match::Malformed | Match::Unknown => None,
        }
    }
}

fn key(org: u32, store: &StoreCode) -> Key<'_> {
    Key { org, store: store.as_str().as_bytes() }
}

/// Splits `STORE/TILL` at the last slash.
#[inline(always)]
fn split_till(id: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut store = id;
    while let Some((last, rest)) = store.split_last() {
        if *last == b'/' {
            return Some((rest, id.get(store.len()..)?));
        }
        store = rest;
    }
    None
}
