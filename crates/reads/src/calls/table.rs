//! One node's recorded calls: the last minute in which each caller called each endpoint.
//!
//! Each organisation numbers its endpoints, and each caller has a sorted vector of 8-byte cells.
//! `stored` turns the changes into rows for the node's database.

mod stored;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bailiwick_pdp::usage::MINUTE_MS;
use bailiwick_policy::ids::{CredentialId, EndpointId, OrgCode, Tick};
use bailiwick_policy::report::calls::{Caller, CallerSet, EndpointCalls};
use bailiwick_policy::state::{OrgState, State};

pub use self::stored::DamagedCalls;
use self::stored::{Key, Unsaved, Window};
use super::{FollowerWindow, FollowerWindows, NodeCalls, NodeQuery, RecordsRequest, default_since};

/// Maximum memory for a node's recorded calls. An organisation gets half of what the others leave.
/// 20,000 stores that each use 300 endpoints need 60 MiB, and less on disk.
// limits.md: node
pub const CALL_BYTES_MAX: usize = if cfg!(test) { 1 << 20 } else { 512 << 20 };
/// How long a node remembers the last call of an endpoint by a store or an application.
// limits.md: node
pub const CALL_RETENTION_MS: u64 = 400 * 24 * 60 * 60 * 1_000;

/// The memory for a cell, with its share of the vector's spare capacity.
const CELL_BYTES: usize = 10;
/// The memory for a caller without cells, and for an endpoint without its text.
const ENTRY_BYTES: usize = 160;

/// The calls of all organisations.
#[derive(Clone, Debug)]
pub struct CallTable {
    window: Window,
    orgs: BTreeMap<OrgCode, OrgCalls>,
    /// The sum of the organisations' `bytes`.
    bytes: usize,
    unsaved: Unsaved,
}

#[derive(Clone, Debug, Default)]
struct OrgCalls {
    /// The endpoints by number. A number is free once no cell has it.
    endpoints: Vec<Option<EndpointId>>,
    numbers: HashMap<EndpointId, u32>,
    rows: BTreeMap<Caller, Row>,
    followers: FollowerWindows,
    dropped_at: Option<Tick>,
    bytes: usize,
}

/// The calls of one caller.
#[derive(Clone, Debug)]
struct Row {
    /// When the caller was created. A successor with the same code does not inherit its calls.
    created_at: Tick,
    /// Sorted by endpoint.
    cells: Vec<Cell>,
}

#[derive(Clone, Copy, Debug)]
struct Cell {
    endpoint: u32,
    /// The last call, in minutes since 1970.
    minute: u32,
}

impl CallTable {
    /// Creates an empty table whose records begin at `since`.
    pub fn new(since: Tick) -> Self {
        let window = Window { since, interrupted_at: None, stopped_at: None };
        let mut unsaved = Unsaved::default();
        unsaved.urgent.insert(Key::Window);
        Self { window, orgs: BTreeMap::new(), bytes: 0, unsaved }
    }

    /// Records permitted calls of a caller that exists in `org`. Calls for which the organisation
    /// has no room are dropped.
    pub fn record<'a>(
        &mut self,
        org: &OrgState,
        caller: &Caller,
        endpoints: impl IntoIterator<Item = &'a EndpointId>,
        at: Tick,
    ) {
        let Some(created_at) = caller.created_at(org) else { return };
        let code = &org.org.org;
        let calls = self.orgs.entry(code.clone()).or_default();
        let others = self.bytes - calls.bytes;
        let quota = CALL_BYTES_MAX.saturating_sub(others) / 2;
        let known_endpoints = calls.numbers.len();

        let is_complete = calls.record(caller, created_at, endpoints, minute_of(at), quota);
        self.bytes = others + calls.bytes;

        if calls.rows.contains_key(caller) {
            self.unsaved.changed.insert(Key::Caller(code.clone(), caller.clone()));
        }
        if calls.numbers.len() != known_endpoints {
            self.unsaved.urgent.insert(Key::Org(code.clone()));
        }
        if !is_complete {
            self.record_drop(code, at);
        }
    }

    /// Records that some calls of an organisation were lost for lack of room.
    pub fn record_drop(&mut self, org: &OrgCode, at: Tick) {
        let calls = self.orgs.entry(org.clone()).or_default();
        calls.dropped_at = calls.dropped_at.max(Some(at));
        self.unsaved.urgent.insert(Key::Org(org.clone()));
    }

    /// Records what a follower's report says about its completeness.
    pub fn record_report(&mut self, org: &OrgCode, id: &CredentialId, window: FollowerWindow) {
        let calls = self.orgs.entry(org.clone()).or_default();
        calls.followers.entry(id.clone()).or_insert(window).merge(window);
        self.unsaved.changed.insert(Key::Follower(org.clone(), id.clone()));
    }

    /// Answers a request as node `node`, whose state is `state`.
    pub fn answer(&self, node: u64, state: &State, request: &RecordsRequest) -> NodeCalls {
        let Window { since, interrupted_at, .. } = self.window;
        let mut reply =
            NodeCalls { node, recorded_since: Some(since), interrupted_at, ..NodeCalls::default() };

        if let Some((calls, org)) = self.orgs.get(&request.org).zip(state.orgs.get(&request.org)) {
            let since = minute_of(request.since);
            reply.results = request.queries.iter().map(|it| calls.query(org, it, since)).collect();
            reply.followers = calls.followers.clone();
            reply.dropped_at = calls.dropped_at;
        }
        reply
    }

    /// Drops expired calls, and what belongs to removed organisations, callers and followers.
    pub fn prune(&mut self, state: &State, now: Tick) {
        let expired_before = Tick(now.0.saturating_sub(CALL_RETENTION_MS));
        // If the clock is far ahead, this limits what is claimed after its correction.
        self.window.since = self.window.since.max(expired_before);
        self.unsaved.urgent.insert(Key::Window);

        self.orgs.retain(|code, calls| {
            let Some(org) = state.orgs.get(code) else {
                self.unsaved.urgent.extend(calls.keys(code));
                return false;
            };

            // The rows are saved with the endpoints, so no stored cell has a number that is reused.
            self.unsaved.urgent.extend(calls.prune(org, expired_before, default_since(now)));
            true
        });
        self.measure();
    }

    /// The memory that counts against [`CALL_BYTES_MAX`].
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    fn measure(&mut self) {
        for calls in self.orgs.values_mut() {
            let endpoints = calls.numbers.keys().map(endpoint_bytes);
            let rows = calls.rows.values().map(|row| ENTRY_BYTES + row.cells.len() * CELL_BYTES);
            calls.bytes = endpoints.chain(rows).sum();
        }
        self.bytes = self.orgs.values().map(|calls| calls.bytes).sum();
    }
}

impl OrgCalls {
    /// Returns `false` if a call did not fit into the quota. Known pairs are updated regardless.
    fn record<'a>(
        &mut self,
        caller: &Caller,
        created_at: Tick,
        endpoints: impl IntoIterator<Item = &'a EndpointId>,
        minute: u32,
        quota: usize,
    ) -> bool {
        let numbers = Vec::from_iter(endpoints.into_iter().map(|id| self.number(id, quota)));
        if !self.rows.contains_key(caller) && !charge(&mut self.bytes, ENTRY_BYTES, quota) {
            return false;
        }

        let empty = || Row { created_at, cells: Vec::new() };
        let row = self.rows.entry(caller.clone()).or_insert_with(empty);
        if row.created_at != created_at {
            self.bytes -= row.cells.len() * CELL_BYTES;
            *row = empty();
        }

        let mut is_complete = !numbers.contains(&None);
        for endpoint in numbers.into_iter().flatten() {
            match row.cells.binary_search_by_key(&endpoint, |cell| cell.endpoint) {
                Ok(index) => row.advance(index, minute),
                Err(index) if charge(&mut self.bytes, CELL_BYTES, quota) => {
                    row.insert(index, Cell { endpoint, minute });
                }
                Err(_) => is_complete = false,
            }
        }
        is_complete
    }

    /// The number of an endpoint. A new endpoint gets one if the quota allows.
    fn number(&mut self, id: &EndpointId, quota: usize) -> Option<u32> {
        if let Some(number) = self.numbers.get(id) {
            return Some(*number);
        }
        if !charge(&mut self.bytes, endpoint_bytes(id), quota) {
            return None;
        }

        if self.numbers.len() == self.endpoints.len() {
            self.endpoints.push(None);
        }
        let (number, slot) = (0..).zip(&mut self.endpoints).find(|(_, slot)| slot.is_none())?;
        *slot = Some(id.clone());
        self.numbers.insert(id.clone(), number);
        Some(number)
    }

    fn query(&self, org: &OrgState, query: &NodeQuery, since: u32) -> Vec<EndpointCalls> {
        // The last minute and the callers so far, by number. `None` for endpoints that are not asked.
        let blank = || Some((0, CallerSet::default()));
        let initial = if query.endpoints.is_empty() { blank() } else { None };
        let mut found: Vec<Option<(u32, CallerSet)>> = vec![initial; self.endpoints.len()];
        for number in query.endpoints.iter().filter_map(|id| self.numbers.get(id)) {
            if let Some(slot) = found.get_mut(*number as usize) {
                *slot = blank();
            }
        }

        for (position, caller) in query.callers.iter().enumerate() {
            let Some(row) = caller.as_ref().and_then(|it| self.row(org, it)) else { continue };
            for cell in row.cells.iter().filter(|cell| cell.minute >= since) {
                if let Some(Some((last, callers))) = found.get_mut(cell.endpoint as usize) {
                    *last = cell.minute.max(*last);
                    callers.insert(position);
                }
            }
        }

        let called = self.endpoints.iter().zip(found).filter_map(|(endpoint, found)| {
            let (last, callers) = found.filter(|(_, callers)| !callers.is_empty())?;
            let last = Tick(u64::from(last) * MINUTE_MS);
            Some(EndpointCalls { endpoint: endpoint.clone()?, last, callers })
        });
        called.collect()
    }

    fn row(&self, org: &OrgState, caller: &Caller) -> Option<&Row> {
        self.rows.get(caller).filter(|row| caller.created_at(org) == Some(row.created_at))
    }

    /// Returns the keys of what has changed. A removed caller keeps the calls since `removed_before`,
    /// because an undo can bring it back.
    fn prune(&mut self, org: &OrgState, expired_before: Tick, removed_before: Tick) -> Vec<Key> {
        let code = &org.org.org;
        let mut changed = vec![Key::Org(code.clone())];

        self.rows.retain(|caller, row| {
            let exists = caller.created_at(org) == Some(row.created_at);
            let cutoff = minute_of(if exists { expired_before } else { removed_before });
            let before = row.cells.len();
            row.cells.retain(|cell| cell.minute >= cutoff);

            if row.cells.len() < before || row.cells.is_empty() {
                row.cells.shrink_to_fit();
                changed.push(Key::Caller(code.clone(), caller.clone()));
            }
            !row.cells.is_empty()
        });

        let existing = org.attachments.followers();
        let removed = self.followers.extract_if(.., |id, _| !existing.contains_key(id));
        changed.extend(removed.map(|(id, _)| Key::Follower(code.clone(), id)));

        self.free_unused_numbers();
        changed
    }

    fn free_unused_numbers(&mut self) {
        let mut unused = BTreeSet::from_iter(self.numbers.values().copied());
        for cell in self.rows.values().flat_map(|row| &row.cells) {
            unused.remove(&cell.endpoint);
        }

        for number in unused {
            if let Some(id) = self.endpoints.get_mut(number as usize).and_then(Option::take) {
                self.numbers.remove(&id);
            }
        }
    }
}

impl Row {
    fn advance(&mut self, index: usize, minute: u32) {
        if let Some(cell) = self.cells.get_mut(index) {
            cell.minute = cell.minute.max(minute);
        }
    }

    /// Grows by a quarter, since doubling could take 16 bytes for each cell.
    fn insert(&mut self, index: usize, cell: Cell) {
        if self.cells.len() == self.cells.capacity() {
            self.cells.reserve_exact(self.cells.len() / 4 + 1);
        }
        self.cells.insert(index, cell);
    }
}

/// Adds a cost to `bytes`, unless that would exceed the quota.
fn charge(bytes: &mut usize, cost: usize, quota: usize) -> bool {
    let fits = *bytes + cost <= quota;
    if fits {
        *bytes += cost;
    }
    fits
}

fn endpoint_bytes(id: &EndpointId) -> usize {
    ENTRY_BYTES + id.as_str().len()
}

fn minute_of(time: Tick) -> u32 {
    u32::try_from(time.0 / MINUTE_MS).unwrap_or(u32::MAX)
}
