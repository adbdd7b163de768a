//! Builds the commands that create directories, and that link users and user groups to them.

mod file;

use std::sync::Arc;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, NewKey};
use bailiwick_policy::directory::{Directory, Link};
use bailiwick_policy::ids::{ApplicationId, ExternalId, ObjectId, OrgCode};
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{ApplicationType, AttachmentEdit, AttachmentKind, AttachmentValue};
use bailiwick_policy::place::Place;

pub use self::file::{LINK_COLUMNS, LinkFile, read_links};

/// The most links in one batch. With long names and IDs, twice as many would not fit a log entry.
const BATCH_LINKS: usize = 1_000;

/// A user or a user group to link, with the attributes by which its directory knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewLink {
    pub target: ObjectId,
    /// For a user, the default is the email address.
    pub user_name: Option<Arc<str>>,
    pub external_id: Option<ExternalId>,
}

impl From<ObjectId> for NewLink {
    fn from(target: ObjectId) -> Self {
        Self { target, user_name: None, external_id: None }
    }
}

/// Identifies a directory, which need not exist yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DirectoryRef {
    pub org: OrgCode,
    pub id: ApplicationId,
}

impl DirectoryRef {
    /// The ID of the application that represents the directory.
    pub fn object_id(&self) -> ObjectId {
        ObjectId::Application(self.org.clone(), self.id.clone())
    }

    /// Creates the directory with its first key.
    pub fn create(&self, name: Name, places: Vec<Place>, key: NewKey) -> Command {
        self.compound(vec![self.register(name, Some(key))], vec![self.set_places(places)])
    }

    /// Registers the directory's application. The same change must set its places.
    pub fn register(&self, name: Name, key: Option<NewKey>) -> Command {
        Command::RegisterApplication {
            org: self.org.clone(),
            id: self.id.clone(),
            name,
            kind: ApplicationType::Application,
            roles: Some(Vec::new()),
            scopes: Vec::new(),
            group: None,
            source: None,
            external: false,
            key,
        }
    }

    /// Changes what is given. Without a name and places, the command changes nothing.
    pub fn edit(&self, name: Option<Name>, places: Option<Vec<Place>>) -> Command {
        let rename = (name.is_some() || places.is_none()).then(|| Command::EditApplication {
            org: self.org.clone(),
            application: self.id.clone(),
            name,
            group: Field::Keep,
            scopes: None,
            source: Field::Keep,
            external: None,
        });
        let places = places.map(|places| self.set_places(places));
        self.compound(Vec::from_iter(rename), Vec::from_iter(places))
    }

    /// Links objects in one atomic change.
    pub fn link(&self, links: &[NewLink]) -> Command {
        let edit = |new: &NewLink| {
            let NewLink { target, user_name, external_id } = new.clone();
            let link = Link { user_name, external_id, ..Link::new(self.id.clone()) };
            AttachmentEdit::Set { target, value: AttachmentValue::Link(link) }
        };
        self.compound(Vec::new(), links.iter().map(edit).collect())
    }

    /// Unlinks objects in one atomic change. The command does not name the directory, so the caller
    /// must verify that none of them is linked to another one.
    pub fn unlink(&self, targets: &[ObjectId]) -> Command {
        let edit = |target: &ObjectId| AttachmentEdit::Clear {
            target: target.clone(),
            kind: AttachmentKind::Link,
        };
        self.compound(Vec::new(), targets.iter().map(edit).collect())
    }

    /// Like [`Self::link`], for any number of objects.
    pub fn link_in_batches(&self, links: &[NewLink]) -> Vec<Command> {
        links.chunks(BATCH_LINKS).map(|batch| self.link(batch)).collect()
    }

    /// Like [`Self::unlink`], for any number of objects.
    pub fn unlink_in_batches(&self, targets: &[ObjectId]) -> Vec<Command> {
        targets.chunks(BATCH_LINKS).map(|batch| self.unlink(batch)).collect()
    }

    /// Unlinks objects and removes the directory. It is suspended first, because it would otherwise
    /// create the unlinked users again.
    pub fn remove(&self, linked: &[ObjectId]) -> Vec<Command> {
        let suspend = (!linked.is_empty()).then(|| Command::Suspend { target: self.object_id() });
        let remove = Command::Remove { target: self.object_id(), force: false };
        suspend.into_iter().chain(self.unlink_in_batches(linked)).chain([remove]).collect()
    }

    fn set_places(&self, places: Vec<Place>) -> AttachmentEdit {
        let value = AttachmentValue::Directory(Directory { places });
        AttachmentEdit::Set { target: self.object_id(), value }
    }

    fn compound(&self, commands: Vec<Command>, attachments: Vec<AttachmentEdit>) -> Command {
        Compound { org: self.org.clone(), commands, attachments }.into_command()
    }
}
