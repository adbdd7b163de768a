//! What can be staged: a command with its description.

use std::sync::Arc;

use bailiwick_admin::results::object::ObjectRecord;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{GroupId, ObjectId, StoreCode};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{PreviewReply, encode_command};
use serde_bytes::ByteBuf;

use super::schedule::Timing;
use super::{Baseline, Phase, Secret, StagedId};
use crate::cli::invocation::Invocation;
use crate::cli::to_words;
use crate::sentence;
use crate::show::fields;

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
    /// Warnings for the preview that the cluster cannot derive from the command.
    pub warnings: Vec<String>,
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
            phase: Phase::Staged,
            propose: false,
            timing: None,
            reason: None,
            secret: None,
            baseline: Baseline::default(),
            warnings: Vec::new(),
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

    /// Whether the edit no longer changes anything. A command line stays as it was entered.
    pub fn is_empty(&self) -> bool {
        let takes_many = matches!(
            self.command,
            Command::Allocate { .. } | Command::SetStoresActive { .. } | Command::PutStores { .. }
        );

        takes_many && self.words.is_none() && self.stores().next().is_none()
    }
}
