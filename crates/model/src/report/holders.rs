//! The holders of a right, now or during a period.

use serde::{Deserialize, Serialize};

use crate::ids::{Revision, Tick};

/// A subject that may do something.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Holder {
    /// `type:id`.
    pub subject: String,
    /// The subject's name. For a till without a name, the name of its store.
    pub name: String,
    /// The reason code of the permit.
    pub reason: String,
    /// Includes `places` if the subject is permitted in only a part of the requested place.
    pub obligations: Vec<String>,
    /// With the obligation `places`: the largest places at which the subject is permitted.
    pub places: Vec<String>,
    /// The reason for a denial if the store were not open.
    pub would_deny: Option<String>,
    /// The grants that permit the request. Each of them is sufficient at its places.
    pub grants: Vec<HeldGrant>,
}

/// One way in which a subject is permitted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HeldGrant {
    /// The largest places within the requested one at which the grant permits the request.
    pub places: Vec<NamedPlace>,
    /// What grants the access, such as an access control and the user group that has it.
    pub through: Vec<Source>,
    /// When the grant expires.
    pub until: Option<Tick>,
    pub obligations: Vec<String>,
}

/// A place with its name.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NamedPlace {
    /// `org`, `zone:CODE`, `concept:CODE` or `store:CODE`.
    pub id: String,
    /// The code, if the viewer cannot see the place.
    pub name: String,
}

/// Something that grants access.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Source {
    /// `permission-set`, `access-control`, `rule`, `user-group`, `role`, `scope`, `access-group`,
    /// `default-group`, `break-glass`, `owner` or `open-endpoint`.
    pub kind: String,
    /// Empty for `owner` and `open-endpoint`.
    pub id: String,
    /// The ID, if the viewer cannot see the object.
    pub name: String,
}

/// An uninterrupted time in which one grant permitted a subject at one place.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Tenure {
    /// `type:id`.
    pub subject: String,
    pub name: String,
    pub place: NamedPlace,
    pub through: Vec<Source>,
    pub obligations: Vec<String>,
    /// Whether the request was permitted only because the store was open.
    pub is_observed: bool,
    /// The entry with which it started. `None` if that lies before the searched history.
    pub granted: Option<Cause>,
    /// The entry with which it ended. `None` if it lasted to the end of the period.
    pub ended: Option<Cause>,
}

/// The audit log entry that started or ended a tenure.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Cause {
    pub revision: Revision,
    pub at: Tick,
    /// The actor's label, such as `user:ada`.
    pub by: String,
    /// The actor's name, or else the label.
    pub by_name: String,
    /// Whether the cluster applied a time limit.
    pub is_time_limit: bool,
}

impl Cause {
    pub fn new(
        revision: Revision,
        at: Tick,
        by: String,
        by_name: String,
        is_time_limit: bool,
    ) -> Self {
        Self { revision, at, by, by_name, is_time_limit }
    }
}

impl Tenure {
    /// Compares IDs, because a new name does not interrupt a tenure.
    pub fn is_same_grant(&self, other: &Self) -> bool {
        let [own, others] =
            [self, other].map(|it| it.through.iter().map(|source| (&source.kind, &source.id)));
        (&self.place.id, &self.obligations, self.is_observed)
            == (&other.place.id, &other.obligations, other.is_observed)
            && own.eq(others)
    }
}
