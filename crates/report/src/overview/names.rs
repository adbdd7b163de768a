//! Display names of objects. An object that the viewer does not see is called by its ID.

use bailiwick_decide::authority::rights::AdminRights;
use bailiwick_decide::authority::visibility::{Visibility, sees};
use bailiwick_model::command::Command;
use bailiwick_model::ids::*;
use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::name::Name;
use bailiwick_model::place::Place;
use bailiwick_model::schedule::{Failure, Schedule};
use bailiwick_model::state::{OrgState, shown_name};

use crate::sentence::{self, Vocabulary};

pub(super) struct Names<'a> {
    visibility: &'a Visibility<'a>,
    /// The org without the kinds of objects that are hidden from the viewer.
    pub org: &'a OrgState,
    /// A user who knows fewer places than the viewer.
    reader: Option<AdminRights<'a>>,
}

fn name_or(name: Option<&Name>, id: &str) -> String {
    name.map_or(id, Name::as_str).to_owned()
}

impl<'a> Names<'a> {
    pub fn new(visibility: &'a Visibility<'a>, org: &OrgCode) -> Option<Self> {
        Some(Self { visibility, org: visibility.state.orgs.get(org)?, reader: None })
    }

    /// The same names, but [`Self::at`] names only the places that a user acts at or sees. Unlike a
    /// `Visibility`, this is cheap enough to make for every user.
    pub fn for_reader(&self, reader: Option<AdminRights<'a>>) -> Self {
        Self { visibility: self.visibility, org: self.org, reader }
    }

    /// Describes a command as an instruction, such as `allocate Kiosk to 3 stores`.
    pub fn describe(&self, command: &Command) -> String {
        sentence::describe(command, self)
    }

    /// Why a schedule failed, without the places that the viewer does not see.
    pub fn failure(&self, schedule: &Schedule) -> Option<Failure> {
        let mut failure = schedule.failure.clone()?;
        if let Some(places) = self.visibility.places() {
            failure.message = places.with_command(&schedule.command).redact(&failure.message);
        }
        Some(failure)
    }

    pub fn user(&self, id: &UserId) -> String {
        let user = self.org.users.get(id).filter(|_| self.visibility.sees_user(id));
        name_or(user.map(|user| &user.name), id.as_str())
    }

    pub fn store(&self, code: &StoreCode) -> String {
        let store = self.org.stores.get(code).filter(|_| self.visibility.sees_store(code));
        name_or(store.map(|store| &store.name), code.as_str())
    }

    pub fn application(&self, id: &ApplicationId) -> String {
        name_or(self.org.applications.get(id).map(|application| &application.name), id.as_str())
    }

    /// `directory Okta`.
    pub fn directory(&self, id: &ApplicationId) -> String {
        format!("directory {}", self.application(id))
    }

    pub fn is_directory(&self, id: &ApplicationId) -> bool {
        self.org.applications.contains_key(id)
            && self.org.attachments.directory(&self.org.org.org, id).is_some()
    }

    /// The target of an attachment.
    pub fn target(&self, target: &ObjectId) -> String {
        match target {
            ObjectId::User(_, id) => self.user(id),
            ObjectId::Application(_, id) if self.is_directory(id) => self.directory(id),
            ObjectId::Application(_, id) => format!("application {}", self.application(id)),
            ObjectId::Entity(_, id) => {
                let name = self.org.entities.get(id).map(|entity| &entity.name);
                format!("entity type {}", name_or(name, id.as_str()))
            }
            ObjectId::UserGroup(_, id) => format!("user group {}", self.user_group(id.as_str())),
            ObjectId::Credential(id) => format!("credential {id}"),
            other => other.to_string(),
        }
    }

    pub fn access_group(&self, id: &str) -> String {
        name_or(self.org.groups.get(id).map(|group| &group.name), id)
    }

    pub fn user_group(&self, id: &str) -> String {
        name_or(self.org.user_groups.get(id).map(|group| &group.name), id)
    }

    pub fn set(&self, id: &str) -> String {
        let custom = self.org.sets.get(id).map(|set| &set.name);
        name_or(custom.or(self.visibility.state.platform.set(id).map(|set| &set.name)), id)
    }

    pub fn control(&self, id: &str) -> String {
        let custom = self.org.controls.get(id).map(|control| &control.name);
        name_or(
            custom.or(self.visibility.state.platform.control(id).map(|control| &control.name)),
            id,
        )
    }

    pub fn role(&self, id: &str) -> String {
        let custom = self.org.roles.get(id).map(|role| &role.name);
        name_or(custom.or(self.visibility.state.platform.role(id).map(|role| &role.name)), id)
    }

    /// A permission set or access control with its places: `Shop floor at Leeds Briggate`.
    pub fn at(&self, bundle: String, places: &[Place]) -> String {
        match places {
            [] | [Place::Org] => bundle,
            [place] if self.is_hidden_from_reader(place) => format!("{bundle} at {place}"),
            [Place::Store(code)] => format!("{bundle} at {}", self.store(code)),
            [Place::Zone(code)] => {
                let name = self.org.zones.get(code).map(|zone| &zone.name);
                format!("{bundle} in {}", name_or(name, code.as_str()))
            }
            [Place::Concept(code)] => {
                let name = self.org.concepts.get(code).map(|concept| &concept.name);
                format!("{bundle} at {} stores", name_or(name, code.as_str()))
            }
            _ => format!("{bundle} at {} places", places.len()),
        }
    }

    /// `membership of Cashiers at Leeds Briggate`.
    pub fn placed_membership(&self, membership: &PlacedMembership) -> String {
        let group = self.user_group(membership.group.as_str());
        self.at(format!("membership of {group}"), std::slice::from_ref(&membership.place))
    }

    fn is_hidden_from_reader(&self, place: &Place) -> bool {
        let id = place.id(&self.org.org.org);
        self.reader.is_some_and(|reader| !reader.reaches(place) && !sees(&reader, &id))
    }
}

impl Vocabulary for Names<'_> {
    fn name(&self, id: &ObjectId) -> Option<String> {
        Some(match id {
            ObjectId::User(_, id) => self.user(id),
            ObjectId::Store(_, code) => self.store(code),
            ObjectId::Set(_, id) => self.set(id.as_str()),
            ObjectId::Control(_, id) => self.control(id.as_str()),
            ObjectId::Role(_, id) => self.role(id.as_str()),
            ObjectId::Org(_)
            | ObjectId::Zone(..)
            | ObjectId::Concept(..)
            | ObjectId::Group(..)
            | ObjectId::Entity(..)
            | ObjectId::UserGroup(..)
            | ObjectId::Application(..) => shown_name(&self.visibility.state.get(id)?)?.to_string(),
            _other => return None,
        })
    }

    fn now(&self) -> Tick {
        self.visibility.state.tick
    }

    fn is_directory(&self, id: &ObjectId) -> bool {
        matches!(id, ObjectId::Application(_, id) if self.is_directory(id))
    }
}
