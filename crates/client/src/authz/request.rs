//! The parts of a check, and their encoding on the wire.

use std::fmt;
use std::time::Duration;

use bailiwick_model::action_resource::ActionResource;
use bailiwick_model::ids::Revision;
use bailiwick_model::name::abbreviate;
use bailiwick_rpc::api::{At, CheckContext, Receipt};

use super::{Error, ErrorKind, PropertyValue};

/// A subject, an action on a resource, and optional context.
///
/// Each kind of resource has its own constructor, which accepts only the actions of that kind. An
/// ID is never parsed, so a `:` in it cannot select another kind of subject or resource. An ID that
/// does not exist leads to a denial, not to an error.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[must_use]
pub struct Request {
    subject: Subject,
    action: String,
    resource: String,
    place: Option<Place>,
    instance: bool,
    created_by: Option<Subject>,
    assigned_to: Option<Subject>,
    body_type: Option<String>,
    properties: Vec<(String, PropertyValue)>,
}

impl Request {
    /// Asks whether the subject may call an API endpoint. Pass the path as it was received: still
    /// percent-encoded, and with its query.
    pub fn endpoint(subject: Subject, method: impl AsRef<str>, path: impl AsRef<str>) -> Self {
        Self::new(subject, method.as_ref(), "endpoint", path.as_ref())
    }

    /// Asks whether the subject may act on a back-office module, such as
    /// `Member Care/Customer PII`.
    pub fn module(subject: Subject, action: ModuleAction, module: impl AsRef<str>) -> Self {
        let action = match action {
            ModuleAction::View => "view",
            ModuleAction::Create => "create",
            ModuleAction::Edit => "edit",
            ModuleAction::Delete => "delete",
            ModuleAction::Approve => "approval",
        };
        Self::new(subject, action, "module", module.as_ref())
    }

    /// Asks whether the subject holds a scope, such as `order.order_read`.
    pub fn scope(subject: Subject, scope: impl AsRef<str>) -> Self {
        Self::new(subject, "use", "scope", scope.as_ref())
    }

    /// Asks whether the subject may act on an entity (a type of business object), such as `order`.
    pub fn entity(subject: Subject, action: EntityAction, entity: impl AsRef<str>) -> Self {
        let action = match action {
            EntityAction::Navigate => "view",
            EntityAction::Read => "read",
            EntityAction::Create => "create",
            EntityAction::Manage => "manage",
        };
        Self::new(subject, action, "entity", entity.as_ref())
    }

    /// Asks whether the subject may do an action of a rule or an action table, such as `issue` on
    /// `payback`. The answer is that of AuthZEN.
    pub fn table_action(
        subject: Subject,
        action: impl AsRef<str>,
        entity: impl AsRef<str>,
    ) -> Self {
        let resource = ActionResource::new(entity.as_ref(), action.as_ref()).to_string();
        Self { resource, ..Self::new(subject, action.as_ref(), "", "") }
    }

    /// Adds a property that the tests of rules and tables read, such as `resource.amount`. A
    /// check fails unless the request is a [`table_action`](Self::table_action()).
    pub fn property(mut self, name: impl Into<String>, value: impl Into<PropertyValue>) -> Self {
        self.properties.push((name.into(), value.into()));
        self
    }

    /// Sets where the action takes place.
    pub fn at(self, place: Place) -> Self {
        Self { place: Some(place), ..self }
    }

    /// Asks about one instance of a scope or an entity, instead of a list.
    pub fn instance(self) -> Self {
        Self { instance: true, ..self }
    }

    /// Sets the user or application that created the instance. Implies
    /// [`instance`](Self::instance()).
    pub fn created_by(self, creator: Subject) -> Self {
        Self { created_by: Some(creator), ..self.instance() }
    }

    /// Sets the user or application that the instance is assigned to. Implies
    /// [`instance`](Self::instance()).
    pub fn assigned_to(self, assignee: Subject) -> Self {
        Self { assigned_to: Some(assignee), ..self.instance() }
    }

    /// Sets the application type in the body of a call to an application registration endpoint,
    /// such as `extension`.
    pub fn body_type(self, application_type: impl Into<String>) -> Self {
        Self { body_type: Some(application_type.into()), ..self }
    }

    fn new(subject: Subject, action: &str, kind: &str, id: &str) -> Self {
        Self {
            subject,
            action: action.to_owned(),
            resource: format!("{kind}:{id}"),
            place: None,
            instance: false,
            created_by: None,
            assigned_to: None,
            body_type: None,
            properties: Vec::new(),
        }
    }

    /// Returns the subject, the action and the resource, and the context.
    pub(super) fn encode(&self) -> Result<((String, String, String), CheckContext), Error> {
        let context = CheckContext {
            place: self.place.as_ref().map(Place::encode).transpose()?,
            instance: self.instance,
            created_by: self.created_by.as_ref().map(Subject::encode).transpose()?,
            assigned_to: self.assigned_to.as_ref().map(Subject::encode).transpose()?,
            body_type: self.body_type.clone(),
            ..CheckContext::default()
        };
        let resource =
            self.encode_resource().map_err(|it| Error::new(ErrorKind::InvalidRequest, it))?;
        Ok(((self.subject.encode()?, self.action.clone(), resource), context))
    }

    fn encode_resource(&self) -> Result<String, String> {
        if self.properties.is_empty() {
            return Ok(self.resource.clone());
        }
        let mut resource = ActionResource::parse(&self.resource)?
            .ok_or("only a `table_action` request has properties")?;
        for (name, value) in &self.properties {
            resource.insert(name, value.encode()?)?;
        }
        Ok(resource.to_string())
    }
}

/// The party whose access is checked.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Subject(SubjectKind);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum SubjectKind {
    User(String),
    Application(String),
    /// A store or a till, which is written like the place.
    Place(Place),
}

impl Subject {
    /// Returns the user with this ID.
    pub fn user(id: impl Into<String>) -> Self {
        Self(SubjectKind::User(id.into()))
    }

    /// Returns the application with this ID.
    pub fn application(id: impl Into<String>) -> Self {
        Self(SubjectKind::Application(id.into()))
    }

    /// Returns the store with this code. A check fails if the code contains `/` or whitespace.
    pub fn store(code: impl Into<String>) -> Self {
        Self(SubjectKind::Place(Place::Store(code.into())))
    }

    /// Returns a till of a store. A check fails if either code contains `/` or whitespace.
    pub fn till(store: impl Into<String>, till: impl Into<String>) -> Self {
        Self(SubjectKind::Place(Place::Till { store: store.into(), till: till.into() }))
    }

    fn encode(&self) -> Result<String, Error> {
        match &self.0 {
            SubjectKind::User(id) => Ok(format!("user:{id}")),
            SubjectKind::Application(id) => Ok(format!("application:{id}")),
            SubjectKind::Place(place) => place.encode(),
        }
    }
}

/// Where an action takes place, or where a permit applies.
///
/// A check fails if a code contains `/` or whitespace. A place is displayed as on the command line,
/// for example `zone:north`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Place {
    /// The whole organisation.
    Org,
    /// The zone with this code, including its child zones and their stores.
    Zone(String),
    /// The concept with this code, including its child concepts and their stores.
    Concept(String),
    /// The store with this code.
    Store(String),
    /// A till. Grants apply to it as they do to its store.
    Till {
        /// The code of the store.
        store: String,
        /// The code of the till.
        till: String,
    },
}

impl Place {
    /// Parses a place that a permit lists. Returns `None` for an unknown kind of place.
    pub(super) fn decode(text: &str) -> Option<Self> {
        match text.split_once(':') {
            None if text == "org" => Some(Self::Org),
            Some(("zone", code)) => Some(Self::Zone(code.to_owned())),
            Some(("concept", code)) => Some(Self::Concept(code.to_owned())),
            Some(("store", code)) => Some(Self::Store(code.to_owned())),
            _ => None,
        }
    }

    fn encode(&self) -> Result<String, Error> {
        match self {
            Self::Org => {}
            Self::Zone(code) => validate_code("zone", code)?,
            Self::Concept(code) => validate_code("concept", code)?,
            Self::Store(code) => validate_code("store", code)?,
            Self::Till { store, till } => {
                validate_code("store", store)?;
                validate_code("till", till)?;
            }
        }
        Ok(self.to_string())
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Org => f.write_str("org"),
            Self::Zone(code) => write!(f, "zone:{code}"),
            Self::Concept(code) => write!(f, "concept:{code}"),
            Self::Store(code) => write!(f, "store:{code}"),
            Self::Till { store, till } => write!(f, "till:{store}/{till}"),
        }
    }
}

/// An action on a back-office module. No action includes another.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ModuleAction {
    /// View the module.
    View,
    /// Create something in the module.
    Create,
    /// Change something in the module.
    Edit,
    /// Delete something from the module.
    Delete,
    /// Approve something in the module.
    Approve,
}

/// An action on an entity.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum EntityAction {
    /// Read or list instances.
    Read,
    /// Create an instance.
    Create,
    /// Change or delete instances.
    Manage,
    /// See the entity's menu item in the back office, which the command line calls `view`. This
    /// gives no access to instances.
    Navigate,
}

/// How current the policy that decides a check must be.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[non_exhaustive]
pub enum Consistency {
    /// The node's own copy, which is within the staleness bound unless the decision is
    /// [marked as stale](super::Decision::is_stale()). Use this for ordinary checks.
    #[default]
    Local,
    /// Includes every change that was acknowledged more than this long ago.
    MaxStaleness(Duration),
    /// Includes the change that returned this receipt. A receipt from another cluster, or from
    /// before a restore, fails with [`ErrorKind::InvalidRequest`].
    AtLeast(String),
    /// Includes every change that was acknowledged before the check. Each check needs a round trip
    /// to a quorum.
    Linearizable,
    /// The policy as it was at this revision. Use this to investigate, not to enforce.
    AtExactly(u64),
}

impl Consistency {
    pub(super) fn encode(self) -> At {
        match self {
            Self::Local => At::Local,
            Self::MaxStaleness(age) => {
                At::MaxStaleness(u64::try_from(age.as_millis()).unwrap_or(u64::MAX))
            }
            Self::AtLeast(receipt) => At::AtLeast(Receipt(receipt)),
            Self::Linearizable => At::Linearizable,
            Self::AtExactly(revision) => At::AtExactly(Revision(revision)),
        }
    }
}

/// Nodes split a till's ID at `/` and trim a place, so such a code could name something else.
fn validate_code(kind: &str, code: &str) -> Result<(), Error> {
    if code.contains(|c: char| c == '/' || c.is_whitespace()) {
        let message = format!(
            "invalid {kind} code `{}`: must not contain `/` or whitespace",
            abbreviate(code)
        );
        return Err(Error::new(ErrorKind::InvalidRequest, message));
    }
    Ok(())
}
