//! What can be staged: a command with its description, and for the edit of a bundle the cells that
//! the command is made of.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_admin::results::object::ObjectRecord;
use bailiwick_policy::access::Narrow;
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::ids::{GroupId, ObjectId, Revision, StoreCode, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{PreviewReply, encode_command};
use serde_bytes::ByteBuf;

use super::schedule::Timing;
use super::{Baseline, Phase, Secret, StagedId};
use crate::cli::invocation::Invocation;
use crate::cli::to_words;
use crate::console::screens::grants::{Sheet, bundle_of, item_of};
use crate::console::screens::{access_groups, bundles};
use crate::sentence::{self, Names};
use crate::show::{fields, object_of};

/// A group's ID and its display name.
pub type GroupLabel = (GroupId, Arc<str>);

/// A change that is staged: an allocation, an undo, a remedy, a new org, an edit of a bundle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Staged {
    /// 0 until the change is staged.
    pub id: StagedId,
    /// The object that the command is about, so that its row is marked.
    pub target: Option<ObjectId>,
    /// A description in one line. `{}` stands for the number of stores.
    pub title: String,
    pub command: Command,
    /// The display name of the allocated group. The command has only its ID.
    pub group: Option<Arc<str>>,
    /// The command line that the command comes from.
    pub words: Option<Vec<String>>,
    /// For a command with times, its subcommand and its position among that one's commands.
    pub source: Option<(Invocation, usize)>,
    /// The edits of a bundle that the command comes from.
    pub cells: Option<Cells>,
    pub phase: Phase,
    /// Whether the change is proposed instead of made, because the org wants a second person's
    /// approval.
    pub propose: bool,
    /// When the change runs, if it is scheduled.
    pub timing: Option<Timing>,
    pub reason: Option<String>,
    /// The secret that comes into force with the change.
    pub secret: Option<Secret>,
    pub baseline: Baseline,
}

impl Staged {
    pub fn new(title: impl Into<String>, command: Command) -> Self {
        Self {
            id: StagedId(0),
            target: None,
            title: title.into(),
            command,
            group: None,
            words: None,
            source: None,
            cells: None,
            phase: Phase::Staged,
            propose: false,
            timing: None,
            reason: None,
            secret: None,
            baseline: Baseline::default(),
        }
    }

    /// The encoded command that makes, schedules or proposes the change.
    pub fn encoded(&self) -> Option<ByteBuf> {
        let command = match (&self.timing, self.command.org()) {
            (Some(timing), Some(org)) => timing.due.schedule(org, self.command.clone()),
            _ => self.command.clone(),
        };

        let command = match command.org().cloned() {
            Some(org) if self.propose => {
                Command::Propose { org, command: Box::new(command), lasts_ms: None }
            }
            Some(_) | None => command,
        };
        encode_command(&command).ok()
    }

    /// Whether the change takes effect later, because it is proposed or scheduled.
    pub(super) fn is_deferred(&self) -> bool {
        self.propose || self.timing.is_some()
    }

    pub fn is_about(&self, id: &ObjectId) -> bool {
        self.target.as_ref() == Some(id)
            || self.stores().any(|store| matches!(id, ObjectId::Store(_, code) if code == store))
    }

    /// The stores that the command names, if it is one that takes many.
    pub fn stores(&self) -> impl Iterator<Item = &StoreCode> {
        let (stores, rows) = match &self.command {
            Command::Allocate { stores, .. } | Command::SetStoresActive { stores, .. } => {
                (stores.as_slice(), &[][..])
            }
            Command::PutStores { rows, .. } => (&[][..], rows.as_slice()),
            _ => (&[][..], &[][..]),
        };
        stores.iter().chain(rows.iter().map(|row| &row.code))
    }

    pub fn retain_stores(&mut self, mut should_keep: impl FnMut(&StoreCode) -> bool) {
        match &mut self.command {
            Command::Allocate { stores, .. } | Command::SetStoresActive { stores, .. } => {
                stores.retain(should_keep)
            }
            Command::PutStores { rows, .. } => rows.retain(|row| should_keep(&row.code)),
            _ => {}
        }
    }

    pub fn title(&self) -> String {
        self.title_for(self.stores().count() as u64)
    }

    /// The title with another number of stores, such as that of all batches.
    pub(super) fn title_for(&self, stores: u64) -> String {
        let title = if stores == 0 {
            self.title.clone()
        } else {
            self.title.replacen("{}", &counted(stores, "store"), 1)
        };

        let prefix = match (self.propose, self.timing.is_some()) {
            (true, true) => "Propose to schedule: ",
            (true, false) => "Propose: ",
            (false, true) => "Schedule: ",
            (false, false) => "",
        };
        format!("{prefix}{}", sentence::capitalised(&title))
    }

    /// The command line that makes the same change; none if there isn't one.
    pub fn words(&self) -> Option<Vec<String>> {
        self.words.clone().or_else(|| to_words(&self.command))
    }

    /// What the edit changes, as far as that is known without a preview.
    pub fn text(&self) -> String {
        let stores: Vec<&str> = self.stores().map(StoreCode::as_str).collect();
        if stores.is_empty() { self.title() } else { stores.join(", ") }
    }

    /// Replaces the target's ID in the title with its name, which a preview has read.
    pub fn name_target(&mut self, reply: &PreviewReply) {
        let Some(target) = &self.target else { return };
        let Some(verb) = self.title.strip_suffix(&format!(" {target}")) else { return };

        let read = reply.changes.iter().filter_map(|change| change.before.as_ref());
        let names = read.filter(|object| object.id() == *target).filter_map(|object| {
            let fields = fields(&ObjectRecord::from(object));
            Some((target.clone(), fields.get("name")?.as_str()?.to_owned()))
        });
        self.title = format!("{verb} {}", sentence::object(target, &names.collect()));
    }

    /// Copies what does not derive from the cells from the edit that this one replaces.
    pub(super) fn inheriting_from(self, earlier: &Self) -> Self {
        Self {
            id: earlier.id,
            propose: earlier.propose,
            timing: earlier.timing.clone(),
            reason: earlier.reason.clone(),
            baseline: earlier.baseline.clone(),
            ..self
        }
    }

    /// Rebases the edits of a bundle on the state that their preview has read. Returns whether
    /// others had changed the bundle by then.
    pub fn rebase(&mut self, reply: &PreviewReply) -> bool {
        let Some(rebased) = self.rebased(reply) else { return false };
        *self = rebased.inheriting_from(self);
        true
    }

    /// The same cell edits on the bundle that a preview has read, if that is a newer version.
    fn rebased(&self, reply: &PreviewReply) -> Option<Self> {
        let cells = self.cells.as_ref()?;
        let change = reply.changes.iter().find(|change| change.id() == self.target)?;
        let latest = change.before.clone()?;
        if Some(latest.meta().revision) <= cells.revision() {
            return None;
        }

        let bundle = bundle_of(&item_of(latest)?)?;
        Cells { bundle, ..cells.clone() }.ready()
    }

    /// Whether the edit no longer changes anything. A command line stays as it was entered.
    pub fn is_empty(&self) -> bool {
        let takes_many = matches!(
            self.command,
            Command::Allocate { .. } | Command::SetStoresActive { .. } | Command::PutStores { .. }
        );

        match &self.cells {
            Some(Cells { bundle, name, description, cells }) => {
                !bundle.is_new && name.is_none() && description.is_none() && cells.is_empty()
            }
            None => takes_many && self.words.is_none() && self.stores().next().is_none(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CellEdit {
    /// One of the sheet's values.
    pub to: u8,
    /// The endpoints that the cell is narrowed to (AG-6). `Some(None)` removes the narrowing, and
    /// `None` leaves it unchanged.
    pub narrow: Option<Option<Narrow>>,
}

/// A bundle that a sheet edits, as it was read last; or a new one, which has nothing yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bundle {
    pub id: ObjectId,
    pub name: Arc<str>,
    pub item: Item,
    pub is_new: bool,
}

impl Bundle {
    pub fn sheet(&self) -> &'static Sheet {
        match &self.item {
            Item::Set { .. } => &bundles::SET_SHEET,
            Item::Control { .. } => &bundles::CONTROL_SHEET,
            Item::Role { .. } => &bundles::ROLE_SHEET,
            _group => &access_groups::SHEET,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cells {
    pub bundle: Bundle,
    pub name: Option<Name>,
    pub description: Option<Arc<str>>,
    /// The cells that change, by the key of their row and their column.
    pub cells: BTreeMap<(String, u8), CellEdit>,
}

impl Cells {
    /// Makes the command. Cells that were set back to their old value are removed, unless their
    /// narrowing changes too. None if a new bundle's name gives no id.
    pub fn ready(mut self) -> Option<Staged> {
        let sheet = self.bundle.sheet();
        let Bundle { id, item, .. } = &self.bundle;
        self.cells.retain(|(row, column), cell| {
            let old_narrow = access_groups::narrowed(item, row, *column);
            cell.narrow = cell.narrow.take().filter(|narrow| *narrow != old_narrow);
            cell.narrow.is_some() || cell.to != (sheet.value)(item, row, *column)
        });

        let org = id.org()?.clone();
        let command = (sheet.command)(&self, org, self.name.clone(), self.description.clone())?;
        let names = Names::from([(id.clone(), self.bundle.name.to_string())]);
        // The edit of a bundle has no dates.
        let mut ready = Staged::new(sentence::describe(&command, &names, Tick(0)), command);

        if let Some(object) = object_of(item.clone()).filter(|_| !self.bundle.is_new) {
            ready.baseline.record(object);
        }
        Some(Staged { target: Some(id.clone()), cells: Some(self), ..ready })
    }

    /// The revision that changed the bundle last when it was read.
    fn revision(&self) -> Option<Revision> {
        object_of(self.bundle.item.clone()).map(|object| object.meta().revision)
    }

    /// Whether others have made the same change already, as its preview says. An older state says
    /// nothing about it.
    pub fn is_made(&self, reply: &PreviewReply) -> bool {
        let is_newer = !self.bundle.is_new && self.revision() <= Some(reply.revision);
        is_newer && reply.rejected.is_none() && reply.changes_total == 0
    }

    /// The verb and the rows of the command for this edit. `ticked` has the rows with a tick now.
    /// If ticks are only set or only cleared, the command names no other row, so that it preserves
    /// concurrent edits of those.
    pub fn ticks<T: FromStr + Clone + PartialEq>(&self, ticked: &[T]) -> (Verb, Vec<T>) {
        let added: Vec<T> = self.rows_set_to(1);
        let removed: Vec<T> = self.rows_set_to(0);

        if !self.bundle.is_new {
            if removed.is_empty() {
                return (Verb::Add, added);
            }
            if added.is_empty() {
                return (Verb::Remove, removed);
            }
        }

        let kept = ticked.iter().filter(|row| !removed.contains(row)).cloned();
        (Verb::Set, added.into_iter().chain(kept).collect())
    }

    fn rows_set_to<T: FromStr>(&self, value: u8) -> Vec<T> {
        let edits = self.cells.iter().filter(|(_, cell)| cell.to == value);
        edits.filter_map(|((row, _), _)| row.parse().ok()).collect()
    }
}
