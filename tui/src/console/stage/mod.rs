//! Staged edits: changes that the operator has made in the console and not yet sent to the cluster,
//! and the state of each on its way there.
//!
//! Invariants: an edit that has been sent can't be touched until its outcome is known; the command
//! that is sent is the one that was previewed last; a write whose outcome is unknown is never
//! forgotten and never taken for cancelled.

mod baseline;
pub mod draft;
pub mod pipeline;
pub mod request;
mod risk;
pub mod schedule;
pub mod summary;
pub mod together;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::sync::OnceLock;

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, StoreCode, ZoneCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::stored::Stored;
use bailiwick_rpc::api::{PreviewReply, RejectionBody};
use serde_bytes::ByteBuf;

pub use crate::cli::answer::Secret;
pub use baseline::Baseline;
pub use draft::{Bundle, CellEdit, Cells, GroupLabel, Staged};
pub use risk::Risk;

/// Identifies a staged edit for as long as the console runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct StagedId(pub u64);

/// What the operator has asked to confirm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Confirming {
    One(StagedId),
    All,
}

/// A preview, and the command that it was made of.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Previewed {
    /// The request id under which the command will be sent. It applies only once, however often it
    /// is sent.
    pub id: RequestId,
    /// The command, encoded: what will be sent.
    pub command: ByteBuf,
    pub reply: PreviewReply,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The edit is known to this console only.
    Staged,
    Previewed(Box<Previewed>),
    /// Others have changed the objects that the edit is based on. It stays staged, to be previewed
    /// again.
    Conflict {
        message: String,
        sent: Box<Previewed>,
        /// A preview of the same on top of the others' changes, or why there is none; none until it
        /// has come.
        theirs: Option<Result<Box<PreviewReply>, String>>,
    },
    /// The cluster has rejected the edit, at its preview or when it was sent.
    Refused(RejectionBody),
    /// The edit was not sent, or no node could preview it. It can be tried again.
    Failed(String),
    /// The edit was sent, and its outcome isn't known yet.
    Sent {
        sent: Box<Previewed>,
        since_ms: u64,
        /// Why its outcome is unknown; none while the first answer may still come.
        unknown: Option<String>,
        asked: u32,
        /// Whether a node has said that the write wasn't applied by then, so that it makes sense to
        /// send it again.
        not_applied: bool,
    },
}

impl Phase {
    /// The request id, if the edit has been sent and its outcome isn't known.
    pub fn request(&self) -> Option<RequestId> {
        if let Self::Sent { sent, .. } = self { Some(sent.id) } else { None }
    }

    /// Whether it has been sent and its outcome isn't known.
    pub fn is_under_way(&self) -> bool {
        self.request().is_some()
    }
}

/// Why an edit can't be staged now.
pub const UNDER_WAY: &str = "another change to this item is in flight: wait for its outcome";

/// All staged edits, in the order they were made.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Stage {
    pub edits: Vec<Staged>,
    /// The edit that was staged or extended last, until Pending has moved its cursor there.
    pub latest: Option<StagedId>,
    pub run: Option<together::Run>,
    /// How far the last run got and why it stopped, until an edit is added or removed.
    pub stopped: Option<String>,
    /// The first change that has not reached a shop, until the operator looks at the offline shops.
    undelivered: Option<Revision>,
    next: u64,
    /// The revisions that this console has made. They are never reported as conflicts.
    own: BTreeSet<Revision>,
    /// The stores that the commands name, sorted, each with the place of its edit and its own place
    /// in the command. Each visible row of a list looks for its store here. Every change of the
    /// edits empties it, and the next look fills it again.
    stores: OnceLock<Vec<(StoreCode, usize, usize)>>,
}

impl Stage {
    pub fn get_mut(&mut self, id: StagedId) -> Option<&mut Staged> {
        self.edits.iter_mut().find(|staged| staged.id == id)
    }

    pub fn sent_mut(&mut self, request: RequestId) -> Option<&mut Staged> {
        self.edits.iter_mut().find(|staged| staged.phase.request() == Some(request))
    }

    /// Removes an edit that is done, or that is discarded before it was sent.
    pub fn remove(&mut self, id: StagedId) {
        self.edits.retain(|staged| staged.id != id);
        self.stopped = None;
        self.stores = OnceLock::new();
    }

    pub fn under_way(&self) -> usize {
        self.edits.iter().filter(|staged| staged.phase.is_under_way()).count()
    }

    fn push(&mut self, staged: Staged) -> StagedId {
        self.stopped = None;
        self.next += 1;
        let id = StagedId(self.next);
        self.edits.push(Staged { id, ..staged });
        self.latest = Some(id);
        self.stores = OnceLock::new();
        id
    }

    /// Stages a command. It replaces a staged command of the same kind about the same object.
    pub fn put(&mut self, new: Staged) -> Result<StagedId, &'static str> {
        if let Some(same) = self.edits.iter().find(|staged| staged.command == new.command) {
            self.latest = Some(same.id);
            return Ok(same.id);
        }
        // Commands from command lines don't replace each other: two assignments to a user are two
        // changes.
        let is_replaceable = |staged: &Staged| staged.target.is_some() && staged.words.is_none();
        let is_alike = |staged: &Staged| {
            staged.target == new.target
                && discriminant(&staged.command) == discriminant(&new.command)
        };
        let gives_way =
            |staged: &Staged| is_replaceable(&new) && is_replaceable(staged) && is_alike(staged);
        if self.edits.iter().any(|staged| gives_way(staged) && staged.phase.is_under_way()) {
            return Err(UNDER_WAY);
        }
        self.edits.retain(|staged| !gives_way(staged));
        Ok(self.push(new))
    }

    /// Stages a command, or removes it if it is staged already. Returns whether it is staged now.
    pub fn toggle(&mut self, new: Staged) -> Result<bool, &'static str> {
        let same = self
            .edits
            .iter()
            .find(|staged| !staged.phase.is_under_way() && staged.command == new.command);
        let Some(id) = same.map(|staged| staged.id) else { return self.put(new).map(|_| true) };
        self.remove(id);
        Ok(false)
    }

    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.edits.iter().map(|staged| &staged.command)
    }

    /// The edits that name a store, each with the store's place in its command.
    fn naming(&self, store: &StoreCode) -> impl Iterator<Item = (&Staged, usize)> {
        let all = self.stores.get_or_init(|| {
            let edits = self.edits.iter().enumerate();
            let mut all: Vec<_> = edits
                .flat_map(|(at, staged)| {
                    staged.stores().enumerate().map(move |(place, code)| (code.clone(), at, place))
                })
                .collect();
            all.sort();
            all
        });
        let found = all
            .iter()
            .skip(all.partition_point(|(code, ..)| code < store))
            .take_while(move |(code, ..)| code == store);
        found.filter_map(move |(_, at, place)| Some((self.edits.get(*at)?, *place)))
    }

    /// Records an object in the baselines of the edits that are about it.
    fn record(&mut self, object: &Stored) {
        let id = object.id();
        let naming: Vec<StagedId> = match object {
            Stored::Store(store) => self.naming(&store.code).map(|(staged, _)| staged.id).collect(),
            _ => Vec::new(),
        };
        for staged in &mut self.edits {
            let is_new = staged.cells.as_ref().is_some_and(|cells| cells.bundle.is_new);
            if !is_new && (staged.target.as_ref() == Some(&id) || naming.contains(&staged.id)) {
                staged.baseline.record(object.clone());
            }
        }
    }

    /// Whether anything is staged that is about an object.
    pub fn touches(&self, id: &ObjectId) -> bool {
        let is_named =
            matches!(id, ObjectId::Store(_, store) if self.naming(store).next().is_some());
        // A command from a command line has no target.
        is_named
            || self.edits.iter().any(|staged| staged.target.as_ref() == Some(id))
            || self.active(id).is_some()
    }

    /// The zone that a store is to be moved to. The inner none means that it will be in no zone.
    pub fn zone(&self, store: &StoreCode) -> Option<Option<&ZoneCode>> {
        let rows = self.naming(store).filter_map(|(staged, at)| {
            if let Command::PutStores { rows, .. } = &staged.command { rows.get(at) } else { None }
        });
        rows.filter(|row| !row.zone.is_keep()).last().map(|row| row.zone.value())
    }

    /// Whether an object will be active after the staged edits: true if it is to be resumed, false
    /// if it is to be suspended, none if neither.
    pub fn active(&self, id: &ObjectId) -> Option<bool> {
        let is_group = |named: &GroupRef| matches!(id, ObjectId::Group(_, group) if *named.0 == *group.as_str());
        let alone = self.commands().find_map(|command| match command {
            Command::Suspend { target } if target == id => Some(false),
            Command::Resume { target } if target == id => Some(true),
            Command::DeactivateGroup { group, .. } if is_group(group) => Some(false),
            Command::ReactivateGroup { group, .. } if is_group(group) => Some(true),
            _ => None,
        });
        let ObjectId::Store(_, store) = id else { return alone };
        alone.or_else(|| {
            self.naming(store).find_map(|(staged, _)| {
                if let Command::SetStoresActive { active, .. } = &staged.command {
                    Some(*active)
                } else {
                    None
                }
            })
        })
    }

    pub fn cells(&self, id: &ObjectId) -> Option<&Cells> {
        self.edits
            .iter()
            .filter_map(|staged| staged.cells.as_ref())
            .find(|cells| cells.bundle.id == *id)
    }

    /// Changes the staged edit of a bundle, as it was read last. An edit that no longer changes
    /// anything is removed.
    pub fn edit(
        &mut self,
        bundle: &Bundle,
        change: impl FnOnce(&mut Cells),
    ) -> Result<(), &'static str> {
        let fresh =
            Cells { bundle: bundle.clone(), name: None, description: None, cells: BTreeMap::new() };
        let mut cells = self
            .cells(&bundle.id)
            .cloned()
            .map_or(fresh, |staged| Cells { bundle: bundle.clone(), ..staged });
        change(&mut cells);
        let ready = cells.ready().ok_or(
            "the name must contain a letter from a to z, because the ID is derived from it",
        )?;
        match self
            .edits
            .iter_mut()
            .find(|staged| staged.cells.is_some() && staged.target == ready.target)
        {
            Some(staged) if staged.phase.is_under_way() => return Err(UNDER_WAY),
            Some(staged) => {
                self.latest = Some(staged.id);
                *staged = ready.succeeding(staged);
            }
            None => _ = self.push(ready),
        }
        self.drop_empty();
        Ok(())
    }

    /// Allocates a group to stores; none makes them inherit. The stores are removed from other
    /// staged allocations.
    pub fn allocate(
        &mut self,
        org: &OrgCode,
        group: Option<&GroupLabel>,
        observe: bool,
        stores: Vec<StoreCode>,
    ) -> Result<(), &'static str> {
        let wanted: BTreeSet<StoreCode> = stores.into_iter().collect();
        let takes_some = |staged: &Staged| {
            matches!(staged.command, Command::Allocate { .. })
                && staged.stores().any(|store| wanted.contains(store))
        };
        if self.edits.iter().any(|staged| staged.phase.is_under_way() && takes_some(staged)) {
            return Err(UNDER_WAY);
        }
        let to = group.map(|(id, _)| GroupRef::from(id.clone()));
        let mut left = wanted.iter().cloned().peekable();
        // A command line stays as it was entered.
        for staged in self
            .edits
            .iter_mut()
            .filter(|staged| staged.words.is_none() && !staged.phase.is_under_way())
        {
            let Staged {
                id,
                title,
                command: Command::Allocate { stores, group, observe: observes, .. },
                phase,
                ..
            } = staged
            else {
                continue;
            };
            let before = stores.clone();
            stores.retain(|store| !wanted.contains(store));
            // An edit of the same group is filled first, so that ten marks make one change. The
            // title of a remedy names its store.
            if title.contains("{}") && (&*group, *observes) == (&to, observe) {
                self.latest = left.peek().map(|_| *id).or(self.latest);
                stores.extend(left.by_ref().take(ALLOCATE_STORES_MAX.saturating_sub(stores.len())));
            }
            if *stores != before {
                *phase = Phase::Staged;
            }
        }
        let title = match group {
            Some((_, name)) => {
                format!("allocate {name} to {{}}{}", if observe { " in observe mode" } else { "" })
            }
            None => "clear the group of {}: inherit the default".to_owned(),
        };
        while left.peek().is_some() {
            let stores = left.by_ref().take(ALLOCATE_STORES_MAX).collect();
            let command = Command::Allocate {
                org: org.clone(),
                stores,
                tills: Vec::new(),
                group: to.clone(),
                observe,
            };
            self.push(Staged {
                group: group.map(|(_, name)| name.clone()),
                ..Staged::new(title.clone(), command)
            });
        }
        self.drop_empty();
        Ok(())
    }

    /// The group that is staged for a store, by id and name, and whether it only observes. The
    /// inner none makes the store inherit.
    pub fn allocation(&self, store: &StoreCode) -> Option<(Option<(&str, &str)>, bool)> {
        let allocations = self.naming(store).filter_map(|(staged, _)| match &staged.command {
            Command::Allocate { group, observe, .. } => Some((
                group.as_ref().map(|id| (&*id.0, staged.group.as_deref().unwrap_or(&id.0))),
                *observe,
            )),
            _ => None,
        });
        allocations.last()
    }

    fn drop_empty(&mut self) {
        self.edits.retain(|staged| staged.phase.is_under_way() || !staged.is_empty());
        self.stores = OnceLock::new();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_staged_for_a_store_follows_each_change() {
        let org: OrgCode = "acme".parse().expect("a code");
        let [one, other] =
            ["north-2", "north-1"].map(|code| code.parse::<StoreCode>().expect("a code"));
        let ids = [&one, &other].map(|store| ObjectId::Store(org.clone(), store.clone()));
        let active = |stage: &Stage| ids.each_ref().map(|id| stage.active(id));
        let suspend = |stores: &[&StoreCode]| {
            let stores = stores.iter().map(|store| (*store).clone()).collect();
            Staged::new(
                "suspend {}",
                Command::SetStoresActive { org: org.clone(), stores, active: false },
            )
        };
        let mut stage = Stage::default();
        let both = stage.put(suspend(&[&one, &other])).expect("staged");
        assert_eq!(active(&stage), [Some(false); 2]);
        stage.put(suspend(&[&other])).expect("staged");
        stage.remove(both);
        assert_eq!((active(&stage), stage.touches(&ids[0])), ([None, Some(false)], false));
        stage.allocate(&org, None, true, vec![one.clone()]).expect("staged");
        assert_eq!((stage.allocation(&one), stage.allocation(&other)), (Some((None, true)), None));
        stage.allocate(&org, None, false, vec![one.clone()]).expect("staged");
        assert_eq!(stage.allocation(&one), Some((None, false)));
    }

    #[test]
    fn a_remedy_keeps_to_the_store_that_its_title_names() {
        let org: OrgCode = "acme".parse().expect("a code");
        let [one, other] =
            ["north-1", "north-2"].map(|code| code.parse::<StoreCode>().expect("a code"));
        let pos: GroupLabel = ("POS".parse().expect("an id"), "POS".into());
        let command = Command::Allocate {
            org: org.clone(),
            stores: vec![one],
            tills: Vec::new(),
            group: Some(pos.0.clone().into()),
            observe: false,
        };
        let mut stage = Stage::default();
        stage.put(Staged::new("allocate group `POS` to store `north-1`", command)).expect("staged");
        stage.allocate(&org, Some(&pos), false, vec![other]).expect("staged");
        let titles: Vec<String> = stage.edits.iter().map(Staged::title).collect();
        assert_eq!(titles, ["Allocate group `POS` to store `north-1`", "Allocate POS to 1 store"]);
    }
}
