//! The parts of commands: references, fields of an edit, and rows of an import.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{Class, Level};
use crate::ids::*;
use crate::name::Name;
use crate::object::{Audience, Designation, Profile, Secret, User, UserMore, UserType};
use crate::permission::Permission;
use crate::place::{Bounds, Place};

/// Refers to an access group by id, or by name if no group has that id.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct GroupRef(pub Arc<str>);

impl fmt::Display for GroupRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl From<&str> for GroupRef {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl From<GroupId> for GroupRef {
    fn from(id: GroupId) -> Self {
        Self(id.into())
    }
}

/// What a row does to a field of an object.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Field<T> {
    /// Leaves it as it is, or blank in a new object.
    #[default]
    Keep,
    /// Makes the field blank.
    Clear,
    /// Sets it.
    To(T),
}

impl<T> Field<T> {
    /// Applies itself to an optional field.
    pub fn apply(self, to: &mut Option<T>) {
        match self {
            Self::Keep => {}
            Self::Clear => *to = None,
            Self::To(value) => *to = Some(value),
        }
    }

    /// Whether it leaves the field alone.
    pub fn is_keep(&self) -> bool {
        matches!(self, Self::Keep)
    }

    /// The value it sets.
    pub fn value(&self) -> Option<&T> {
        match self {
            Self::Keep | Self::Clear => None,
            Self::To(value) => Some(value),
        }
    }
}

/// Whether the objects that rows describe must be new, must exist, or may be either.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PutMode {
    /// Every row is new: an existing key is refused.
    Create,
    /// Every row exists: an unknown key is refused.
    Edit,
    /// A row creates an object, or updates the one with its key. Equal rows change nothing, and
    /// nothing is removed (AG-40).
    Import,
}

/// A row that creates or edits a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ZoneRow {
    /// Its key.
    pub code: ZoneCode,
    /// Needed for a new one.
    #[serde(default)]
    pub name: Option<Name>,
    /// The zone above.
    #[serde(default)]
    pub parent: Field<ZoneCode>,
}

/// A row that creates or edits a concept.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ConceptRow {
    /// Its key.
    pub code: ConceptCode,
    /// Needed for a new one.
    #[serde(default)]
    pub name: Option<Name>,
    /// The concept above.
    #[serde(default)]
    pub parent: Field<ConceptCode>,
}

/// A row that creates or edits a store.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoreRow {
    /// Its key.
    pub code: StoreCode,
    /// Needed for a new one.
    #[serde(default)]
    pub name: Option<Name>,
    #[serde(default)]
    pub zone: Field<ZoneCode>,
    #[serde(default)]
    pub concept: Field<ConceptCode>,
    /// Ids in other systems.
    #[serde(default)]
    pub external_ids: Field<Vec<Arc<str>>>,
    /// Degrees × 10⁷.
    #[serde(default)]
    pub latitude_e7: Field<i32>,
    /// Degrees × 10⁷.
    #[serde(default)]
    pub longitude_e7: Field<i32>,
    /// IANA name.
    #[serde(default)]
    pub time_zone: Field<Arc<str>>,
    /// BCP 47 tag.
    #[serde(default)]
    pub language: Field<Arc<str>>,
    /// ISO 4217 code.
    #[serde(default)]
    pub currency: Field<Arc<str>>,
}

impl StoreRow {
    /// A row with this key that leaves everything as it is.
    pub fn new(code: StoreCode) -> Self {
        Self {
            code,
            name: None,
            zone: Field::Keep,
            concept: Field::Keep,
            external_ids: Field::Keep,
            latitude_e7: Field::Keep,
            longitude_e7: Field::Keep,
            time_zone: Field::Keep,
            language: Field::Keep,
            currency: Field::Keep,
        }
    }
}

/// A row that creates or edits a till.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TillRow {
    pub store: StoreCode,
    /// Its key in the store.
    pub code: TillCode,
    #[serde(default)]
    pub name: Field<Name>,
}

/// A row that allocates a group to a store (AG-40).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AllocationRow {
    pub store: StoreCode,
    /// The group; `None` makes the store inherit the default.
    #[serde(default)]
    pub group: Option<GroupRef>,
    /// The store's own trial (AG-33). A stored command can have it from cluster version 6.
    #[serde(default, skip_serializing_if = "Field::is_keep")]
    pub trial: Field<GroupRef>,
}

/// A row that creates or edits an endpoint.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EndpointRow {
    /// The method, in any case; planning converts it to upper case. A new endpoint's unusual method
    /// must be [declared](crate::method).
    pub method: Arc<str>,
    /// The path template as given; planning normalises it.
    pub path: Arc<str>,
    /// The resource it belongs to. An import creates an unknown resource; creating or editing an
    /// endpoint refuses it.
    #[serde(default)]
    pub resource: Field<ResourceId>,
    /// Data unless given.
    #[serde(default)]
    pub class: Option<Class>,
    /// By method unless given.
    #[serde(default)]
    pub level: Option<Level>,
    #[serde(default)]
    pub name: Field<Name>,
    /// Scopes that permit a call. Any of them is enough, unless `all_scopes` is set. An import
    /// creates unknown scopes; creating or editing an endpoint refuses them.
    #[serde(default)]
    pub scopes: Field<Vec<ScopeId>>,
    /// All of the scopes are needed.
    #[serde(default)]
    pub all_scopes: Option<bool>,
    /// Permissions that open it, by any of them.
    #[serde(default)]
    pub permissions: Field<Vec<Permission>>,
    /// Whether everybody may call the endpoint.
    #[serde(default)]
    pub open: Option<bool>,
    /// Whether the endpoint is about a single instance. Derived from the template unless given.
    #[serde(default)]
    pub instance: Option<bool>,
}

impl EndpointRow {
    /// A row with this key that leaves everything as it is.
    pub fn new(method: impl Into<Arc<str>>, path: impl Into<Arc<str>>) -> Self {
        Self {
            method: method.into(),
            path: path.into(),
            resource: Field::Keep,
            class: None,
            level: None,
            name: Field::Keep,
            scopes: Field::Keep,
            all_scopes: None,
            permissions: Field::Keep,
            open: None,
            instance: None,
        }
    }
}

/// A row that creates or edits a user (UM-18).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UserRow {
    /// Its key. A client makes it from the e-mail address if none is given for a new user.
    pub id: UserId,
    /// Needed for a new one.
    #[serde(default)]
    pub name: Option<Name>,
    /// Standard unless given.
    #[serde(default)]
    pub user_type: Option<UserType>,
    /// Employee unless given; never changes.
    #[serde(default)]
    pub audience: Option<Audience>,
    /// Its address.
    #[serde(default)]
    pub email: Field<Arc<str>>,
    /// Places where the user may act. An import adds to them; creating or editing a user replaces
    /// them (UM-18).
    #[serde(default)]
    pub places: Field<Vec<Place>>,
    /// Its designation (UM-17).
    #[serde(default)]
    pub designation: Field<Designation>,
    /// The parts of the user's name, and the telephone number.
    #[serde(default)]
    pub profile: Option<Profile>,
}

impl UserRow {
    /// Returns the type and the details that the user has after this row. An import adds places,
    /// other modes replace them (UM-18). An owner or a customer without places gets the whole org.
    pub fn applied_to(&self, present: Option<&User>, mode: PutMode) -> (UserType, UserMore) {
        let user_type =
            self.user_type.or(present.map(|user| user.user_type)).unwrap_or(UserType::Standard);
        let mut more = present.map(|user| user.more().clone()).unwrap_or_default();
        more.audience = self.audience.unwrap_or(more.audience);
        self.email.clone().apply(&mut more.email);
        self.designation.clone().apply(&mut more.designation);
        match (&self.places, mode) {
            (Field::Keep, _) => {}
            (Field::Clear, _) => more.places.clear(),
            (Field::To(places), PutMode::Import) => more.places.extend(places.iter().cloned()),
            (Field::To(places), PutMode::Create | PutMode::Edit) => more.places.clone_from(places),
        }
        more.places.sort();
        more.places.dedup();
        let everywhere = user_type == UserType::Owner || more.audience == Audience::Customer;
        if more.places.is_empty() && everywhere && (present.is_none() || !self.places.is_keep()) {
            more.places = vec![Place::Org];
        }
        if let Some(profile) = &self.profile {
            more.profile = profile.clone();
        }
        (user_type, more)
    }

    /// A row with this key that leaves everything as it is.
    pub fn new(id: UserId) -> Self {
        Self {
            id,
            name: None,
            user_type: None,
            audience: None,
            email: Field::Keep,
            places: Field::Keep,
            designation: Field::Keep,
            profile: None,
        }
    }
}

/// How an assignment changes the list that is there (APP-16).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verb {
    /// Replaces all.
    Set,
    /// Adds; one that is there already is replaced.
    Add,
    /// Takes away.
    Remove,
}

impl fmt::Display for Verb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Set => "set",
            Self::Add => "add",
            Self::Remove => "remove",
        })
    }
}

/// Refers to a bundle by id, or by name if none has that id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Reference(pub Arc<str>);

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl From<&str> for Reference {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

/// A bundle to assign, with places and time limits if its kind allows them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Assign {
    /// The bundle: an access control, a permission set, a role or a user group.
    pub bundle: Reference,
    /// Where it holds. An access control without places holds in the whole org. A permission set
    /// needs a place (UM-9). Roles and groups have none.
    #[serde(default)]
    pub places: Vec<Place>,
    #[serde(default)]
    pub bounds: Bounds,
}

impl Assign {
    /// Everywhere and always.
    pub fn new(bundle: impl Into<Arc<str>>) -> Self {
        Self { bundle: Reference(bundle.into()), places: Vec::new(), bounds: Bounds::ALWAYS }
    }

    /// Limits the assignment to places.
    pub fn at(mut self, places: Vec<Place>) -> Self {
        self.places = places;
        self
    }
}

/// A key of an application: the client made the secret; only its hash is here.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NewKey {
    pub id: CredentialId,
    /// How it is proved.
    pub secret: Secret,
    /// Milliseconds of replicated time that it lasts, a day to a year; none for ever (APP-19).
    #[serde(default)]
    pub lasts_ms: Option<u64>,
}
