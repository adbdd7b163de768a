//! The rows in which a call table is stored. Keys and values are MessagePack by position, and
//! `tests/golden/calls-v1.txt` has an example of each.
//!
//! | Key | Value |
//! |---|---|
//! | `Window` | [`Window`] |
//! | `Org` | The endpoints by number, and the time of the last dropped call |
//! | `Caller` | Its creation time, and two big-endian `u32`s for each cell: endpoint and minute |
//! | `Follower` | [`FollowerWindow`](crate::calls::FollowerWindow) |

use std::collections::BTreeSet;

use bailiwick_pdp::usage::MINUTE_MS;
use bailiwick_policy::ids::{CredentialId, OrgCode, Tick};
use bailiwick_policy::report::calls::Caller;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{CallTable, Cell, OrgCalls, Row};

/// Stored calls cannot be decoded.
pub type DamagedCalls = rmp_serde::decode::Error;

/// A key, and its value unless the row is deleted.
type Change = (Vec<u8>, Option<Vec<u8>>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) enum Key {
    Window,
    Org(OrgCode),
    Caller(OrgCode, Caller),
    Follower(OrgCode, CredentialId),
}

/// How complete a node's records are.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Window {
    /// When recording began.
    pub since: Tick,
    /// When the node last started after a crash.
    pub interrupted_at: Option<Tick>,
    /// When the node stopped with everything saved. `None` while it runs, and so after a crash.
    pub stopped_at: Option<Tick>,
}

/// The rows that differ from the stored ones.
#[derive(Clone, Debug, Default)]
pub(super) struct Unsaved {
    /// The rows that the next save must write, because others depend on them.
    pub urgent: BTreeSet<Key>,
    /// The rest of the present pass over the changed rows.
    pub pass: BTreeSet<Key>,
    /// The rows for the next pass. Taking turns keeps busy callers from starving the others.
    pub changed: BTreeSet<Key>,
}

impl CallTable {
    /// Restores a table from its rows when the node starts at `now`.
    ///
    /// The usage of grants is in the same database, which was last reset at `usage_since`. If its
    /// `last_use` is after the table was closed, a release that records no calls has run since.
    pub fn load(
        rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
        usage_since: Tick,
        last_use: Tick,
        now: Tick,
    ) -> Result<Self, DamagedCalls> {
        let mut table = Self::new(now);
        let mut stored = None;
        for (key, value) in rows {
            match rmp_serde::from_slice(&key)? {
                Key::Window => stored = Some(rmp_serde::from_slice::<Window>(&value)?),
                Key::Org(org) => table.orgs.entry(org).or_default().load_endpoints(&value)?,
                Key::Caller(org, caller) => {
                    table.orgs.entry(org).or_default().rows.insert(caller, Row::decode(&value)?);
                }
                Key::Follower(org, id) => {
                    let window = rmp_serde::from_slice(&value)?;
                    table.orgs.entry(org).or_default().followers.insert(id, window);
                }
            }
        }
        table.measure();

        match stored {
            Some(Window { stopped_at: Some(at), .. }) if last_use.0 > at.0 + MINUTE_MS => {}
            Some(Window { since, interrupted_at, stopped_at }) => {
                table.window.since = since.max(usage_since);
                table.window.interrupted_at = stopped_at.map_or(Some(now), |_| interrupted_at);
            }
            None => {}
        }
        Ok(table)
    }

    /// Notes that the node is stopping. The next changes include everything that is unsaved.
    pub fn close(&mut self, now: Tick) {
        self.window.stopped_at = Some(now);

        let Unsaved { urgent, pass, changed } = &mut self.unsaved;
        urgent.insert(Key::Window);
        urgent.append(pass);
        urgent.append(changed);
    }

    /// Makes the next changes include every row, for a database that may have lost some.
    pub fn mark_all_unsaved(&mut self) {
        self.unsaved = Unsaved::default();
        self.unsaved.urgent.insert(Key::Window);
        self.unsaved.urgent.extend(self.orgs.iter().flat_map(|(org, calls)| calls.keys(org)));
    }

    /// Takes the rows that must be written atomically next. Those that exceed `bytes_max` wait for
    /// a later call, unless they are urgent.
    pub fn take_changes(&mut self, bytes_max: usize) -> Vec<Change> {
        let urgent = std::mem::take(&mut self.unsaved.urgent);
        let mut changes = Vec::from_iter(urgent.iter().map(|key| self.encode(key)));

        let mut bytes = 0;
        while bytes < bytes_max
            && let Some(key) = self.unsaved.pop()
        {
            let (key, value) = self.encode(&key);
            bytes += key.len() + value.as_ref().map_or(0, Vec::len);
            changes.push((key, value));
        }
        changes
    }

    fn encode(&self, key: &Key) -> Change {
        let value = match key {
            Key::Window => Some(to_bytes(&self.window)),
            Key::Org(org) => self.orgs.get(org).map(|it| to_bytes(&(&it.endpoints, it.dropped_at))),
            Key::Caller(org, caller) => {
                self.orgs.get(org).and_then(|it| it.rows.get(caller)).map(Row::encode)
            }
            Key::Follower(org, id) => {
                self.orgs.get(org).and_then(|it| it.followers.get(id)).map(to_bytes)
            }
        };
        (to_bytes(key), value)
    }
}

impl Unsaved {
    /// The next row of the present pass, or the first of a new one.
    fn pop(&mut self) -> Option<Key> {
        if self.pass.is_empty() {
            std::mem::swap(&mut self.pass, &mut self.changed);
        }

        let key = self.pass.pop_first()?;
        self.changed.remove(&key);
        Some(key)
    }
}

impl OrgCalls {
    /// The keys of all of an organisation's rows.
    pub(super) fn keys(&self, org: &OrgCode) -> impl Iterator<Item = Key> {
        let callers = self.rows.keys().map(|caller| Key::Caller(org.clone(), caller.clone()));
        let followers = self.followers.keys().map(|id| Key::Follower(org.clone(), id.clone()));
        callers.chain(followers).chain([Key::Org(org.clone())])
    }

    fn load_endpoints(&mut self, value: &[u8]) -> Result<(), DamagedCalls> {
        (self.endpoints, self.dropped_at) = rmp_serde::from_slice(value)?;

        let numbered = self.endpoints.iter().zip(0..);
        self.numbers = numbered.filter_map(|(id, number)| Some((id.clone()?, number))).collect();
        Ok(())
    }
}

impl Row {
    fn encode(&self) -> Vec<u8> {
        let pack = |cell: &Cell| (u64::from(cell.endpoint) << 32) | u64::from(cell.minute);
        let cells = Vec::from_iter(self.cells.iter().flat_map(|cell| pack(cell).to_be_bytes()));
        to_bytes(&(self.created_at, ByteBuf::from(cells)))
    }

    fn decode(value: &[u8]) -> Result<Self, DamagedCalls> {
        let (created_at, bytes): (Tick, ByteBuf) = rmp_serde::from_slice(value)?;
        let (cells, []) = bytes.as_chunks::<8>() else {
            return Err(DamagedCalls::Syntax("a cell is incomplete".to_owned()));
        };

        let unpack = |packed: u64| Cell { endpoint: (packed >> 32) as u32, minute: packed as u32 };
        let cells = cells.iter().map(|cell| unpack(u64::from_be_bytes(*cell))).collect();
        Ok(Self { created_at, cells })
    }
}

/// Encoding fails only for sequences of unknown length, which these types lack.
fn to_bytes(value: &impl Serialize) -> Vec<u8> {
    rmp_serde::to_vec(value).unwrap_or_default()
}
