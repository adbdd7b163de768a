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
pub mod schedule;
pub mod summary;
pub mod together;

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::sync::OnceLock;

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, StoreCode, ZoneCode};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::object::Object;
use bailiwick_rpc::api::{PreviewReply, RejectionBody};
use serde_bytes::ByteBuf;

pub use super::widgets::dialog::Risk;
pub use crate::cli::answer::Secret;
pub use baseline::Baseline;
pub use draft::{GroupLabel, Staged};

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
    /// The encoded command that will be sent.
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
        /// The edit's preview on top of the others' changes, or its error; `None` until it arrives.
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
        /// How often the outcome has been polled.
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

    /// Whether the edit has been sent and its outcome isn't known.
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
    /// The first change that has not reached a store, until the operator looks at the offline stores.
    undelivered: Option<Revision>,
    last_id: u64,
    /// The revisions that this console has made. They are never reported as conflicts.
    own: BTreeSet<Revision>,
    /// A sorted index of the stores that the commands name, each with the position of its edit and
    /// its position in the command. Each visible row of a list looks up its store here. Every
    /// change of the edits clears the index, and the next lookup rebuilds it.
    store_index: OnceLock<Vec<(StoreCode, usize, usize)>>,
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
        self.store_index = OnceLock::new();
    }

    pub fn under_way(&self) -> usize {
        self.edits.iter().filter(|staged| staged.phase.is_under_way()).count()
    }

    fn push(&mut self, staged: Staged) -> StagedId {
        self.stopped = None;
        self.last_id += 1;
        let id = StagedId(self.last_id);
        self.edits.push(Staged { id, ..staged });
        self.latest = Some(id);
        self.store_index = OnceLock::new();
        id
    }

    /// Stages a command. It replaces a staged command of the same kind about the same object.
    pub fn put(&mut self, new: Staged) -> Result<StagedId, &'static str> {
        if let Some(same) = self.edits.iter().find(|staged| staged.command == new.command) {
            self.latest = Some(same.id);
            return Ok(same.id);
        }

        if self.edits.iter().any(|staged| replaces(&new, staged) && staged.phase.is_under_way()) {
            return Err(UNDER_WAY);
        }

        self.edits.retain(|staged| !replaces(&new, staged));
        Ok(self.push(new))
    }

    /// Stages a command, or removes it if it is staged already. Returns whether it is staged now.
    pub fn toggle(&mut self, new: Staged) -> Result<bool, &'static str> {
        let same = self
            .edits
            .iter()
            .find(|staged| !staged.phase.is_under_way() && staged.command == new.command);

        if let Some(id) = same.map(|staged| staged.id) {
            self.remove(id);
            Ok(false)
        } else {
            self.put(new)?;
            Ok(true)
        }
    }

    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.edits.iter().map(|staged| &staged.command)
    }

    /// The edits that name a store, each with the store's position in its command.
    fn edits_naming(&self, store: &StoreCode) -> impl Iterator<Item = (&Staged, usize)> {
        let index = self.store_index.get_or_init(|| self.build_store_index());
        let first = index.partition_point(|(code, ..)| code < store);

        let found = index.iter().skip(first).take_while(move |(code, ..)| code == store);
        found.filter_map(move |(_, edit, position)| Some((self.edits.get(*edit)?, *position)))
    }

    fn build_store_index(&self) -> Vec<(StoreCode, usize, usize)> {
        let mut index = Vec::new();
        for (edit, staged) in self.edits.iter().enumerate() {
            for (position, code) in staged.stores().enumerate() {
                index.push((code.clone(), edit, position));
            }
        }
        index.sort();
        index
    }

    /// Records an object in the baselines of the edits that are about it.
    fn record(&mut self, object: &Object) {
        let id = object.id();
        let naming: Vec<StagedId> = match object {
            Object::Store(store) => {
                self.edits_naming(&store.code).map(|(staged, _)| staged.id).collect()
            }
            _ => Vec::new(),
        };

        for staged in &mut self.edits {
            if staged.target.as_ref() == Some(&id) || naming.contains(&staged.id) {
                staged.baseline.record(object.clone());
            }
        }
    }

    /// Whether anything is staged that is about an object.
    pub fn touches(&self, id: &ObjectId) -> bool {
        let is_named =
            matches!(id, ObjectId::Store(_, store) if self.edits_naming(store).next().is_some());
        // A command from a command line has no target.
        is_named
            || self.edits.iter().any(|staged| staged.target.as_ref() == Some(id))
            || self.active(id).is_some()
    }

    /// The zone that a store is to be moved to. The inner none means that it will be in no zone.
    pub fn zone(&self, store: &StoreCode) -> Option<Option<&ZoneCode>> {
        let rows = self.edits_naming(store).filter_map(|(staged, at)| {
            if let Command::PutStores { rows, .. } = &staged.command { rows.get(at) } else { None }
        });
        rows.filter(|row| !row.zone.is_keep()).last().map(|row| row.zone.value())
    }

    /// Whether an object will be active after the staged edits: true if it is to be resumed, false
    /// if it is to be suspended, none if neither.
    pub fn active(&self, id: &ObjectId) -> Option<bool> {
        if let Some(active) = self.commands().find_map(|command| activation(command, id)) {
            return Some(active);
        }

        // A store can also be one of many in a command.
        let ObjectId::Store(_, store) = id else { return None };
        self.edits_naming(store).find_map(|(staged, _)| match &staged.command {
            Command::SetStoresActive { active, .. } => Some(*active),
            _ => None,
        })
    }

    /// Puts a change in the place of an earlier one, whose reason and timing it keeps. Without an
    /// earlier one, it is added.
    pub fn replace(&mut self, earlier: Option<StagedId>, new: Staged) -> StagedId {
        let Some(staged) = earlier.and_then(|id| self.get_mut(id)) else { return self.push(new) };
        let id = staged.id;

        // An identical change is left alone, so that it keeps its preview.
        if staged.command != new.command || staged.title != new.title {
            let reason = staged.reason.take();
            *staged =
                Staged { id, propose: staged.propose, timing: staged.timing.take(), reason, ..new };
            self.latest = Some(id);
        }
        id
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
        let stores: BTreeSet<StoreCode> = stores.into_iter().collect();
        if self
            .edits
            .iter()
            .any(|staged| staged.phase.is_under_way() && allocates_any(staged, &stores))
        {
            return Err(UNDER_WAY);
        }

        let group_ref = group.map(|(id, _)| GroupRef::from(id.clone()));
        let remaining = self.merge_allocation(&stores, group_ref.as_ref(), observe);

        let title = allocation_title(group, observe);
        for batch in remaining.chunks(ALLOCATE_STORES_MAX) {
            let command = Command::Allocate {
                org: org.clone(),
                stores: batch.to_vec(),
                tills: Vec::new(),
                group: group_ref.clone(),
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

    /// Removes stores from the staged allocations, and adds them to those of the same group and
    /// mode, so that ten marks make one change. Returns the stores for which these have no room.
    fn merge_allocation(
        &mut self,
        new_stores: &BTreeSet<StoreCode>,
        new_group: Option<&GroupRef>,
        new_observe: bool,
    ) -> Vec<StoreCode> {
        let mut remaining = new_stores.iter().cloned().peekable();
        for staged in &mut self.edits {
            // A command line stays as it was entered.
            if staged.words.is_some() || staged.phase.is_under_way() {
                continue;
            }
            let Command::Allocate { stores, group, observe, .. } = &mut staged.command else {
                continue;
            };

            let before = stores.clone();
            stores.retain(|store| !new_stores.contains(store));

            // A remedy takes no other stores: its title names its store and has no `{}`.
            let can_merge = staged.title.contains("{}")
                && group.as_ref() == new_group
                && *observe == new_observe;
            if can_merge && remaining.peek().is_some() {
                self.latest = Some(staged.id);
                let room = ALLOCATE_STORES_MAX.saturating_sub(stores.len());
                stores.extend(remaining.by_ref().take(room));
            }

            if *stores != before {
                staged.phase = Phase::Staged;
            }
        }
        remaining.collect()
    }

    /// The group that is staged for a store, by id and name, and whether it only observes. The
    /// inner none makes the store inherit.
    pub fn allocation(&self, store: &StoreCode) -> Option<(Option<(&str, &str)>, bool)> {
        let allocations =
            self.edits_naming(store).filter_map(|(staged, _)| match &staged.command {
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
        self.store_index = OnceLock::new();
    }
}

/// Whether a new edit replaces a staged one, because it is the same kind of command about the same
/// object. Command lines are exempt: two assignments to a user are two changes.
fn replaces(new: &Staged, old: &Staged) -> bool {
    let is_replaceable = |staged: &Staged| staged.target.is_some() && staged.words.is_none();
    is_replaceable(new)
        && is_replaceable(old)
        && old.target == new.target
        && discriminant(&old.command) == discriminant(&new.command)
}

/// True if a command resumes exactly this object, false if it suspends it, and otherwise `None`.
fn activation(command: &Command, id: &ObjectId) -> Option<bool> {
    let is_this_group = |named: &GroupRef| match id {
        ObjectId::Group(_, group) => *named.0 == *group.as_str(),
        _ => false,
    };

    match command {
        Command::Suspend { target } if target == id => Some(false),
        Command::Resume { target } if target == id => Some(true),
        Command::DeactivateGroup { group, .. } if is_this_group(group) => Some(false),
        Command::ReactivateGroup { group, .. } if is_this_group(group) => Some(true),
        _ => None,
    }
}

fn allocates_any(staged: &Staged, stores: &BTreeSet<StoreCode>) -> bool {
    matches!(staged.command, Command::Allocate { .. })
        && staged.stores().any(|store| stores.contains(store))
}

/// The title of an allocation, in which `{}` stands for the number of stores.
fn allocation_title(group: Option<&GroupLabel>, observe: bool) -> String {
    match group {
        Some((_, name)) if observe => format!("try {name} at {{}}"),
        Some((_, name)) => format!("allocate {name} to {{}}"),
        None => "clear the group of {}: inherit the default".to_owned(),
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
