//! The messages that list rules, opening hours, placed memberships and assignable groups.

use bailiwick_model::ids::{OrgCode, Revision, RuleId, UserGroupId, UserId};
use bailiwick_model::name::Name;
use bailiwick_model::object::Object;
use bailiwick_model::place::{Bounds, Place};
use serde::{Deserialize, Serialize};

use super::At;

/// A request for a page of the rows that match a filter, and that the caller may see.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RowsRequest<Filter> {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    pub filter: Filter,
    /// The `next` of the previous page. It names a revision, which overrides `at`.
    pub cursor: Option<String>,
    /// The most rows in the reply; 0 means a full page.
    pub max: usize,
    pub at: At,
}

/// A page of rows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RowsReply<Row> {
    pub rows: Vec<Row>,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// The revision of all pages.
    pub revision: Revision,
}

/// Rules or hours in their stored form, so that a client can skip those that it cannot decode.
pub type ObjectRowsReply = RowsReply<Object>;

/// Selects rules, in the order of their IDs. Every given field must match.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RuleFilter {
    pub id: Option<RuleId>,
    pub group: Option<UserGroupId>,
    /// A type of resource, such as `refund`, or one of its actions, such as `refund/issue`.
    pub allow: Option<String>,
    /// The rules that this user holds somewhere, now or later.
    pub user: Option<UserId>,
    /// The rules that apply somewhere within this place.
    pub place: Option<Place>,
    /// Requests the rules as they were written, each followed by the attachment with the local
    /// limits that the caller may see. Otherwise the rules are those that decide.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub as_written: bool,
}

/// Selects opening hours. The weekly hours of a place precede its dates.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HoursFilter {
    #[default]
    All,
    /// The hours that are set on a place itself.
    Own(Place),
    /// The hours in effect at a place. Those that it inherits from a place that is hidden from the
    /// caller are reported as its own.
    Effective(Place),
}

/// Selects placed memberships, by user, group, place and period. Every given field must match.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PlacedMemberFilter {
    pub user: Option<UserId>,
    pub group: Option<UserGroupId>,
    /// The memberships at exactly this place.
    pub place: Option<Place>,
}

/// One period of a user's membership at a place.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlacedMemberRow {
    pub user: UserId,
    pub name: Name,
    pub group: UserGroupId,
    pub place: Place,
    pub bounds: Bounds,
}

/// Selects the user groups whose admins may assign other groups, in the order of their IDs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MayAssignFilter {
    pub group: Option<UserGroupId>,
}

/// A user group, and the groups that its admins may assign.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MayAssignRow {
    pub group: UserGroupId,
    pub targets: Vec<UserGroupId>,
}

impl RuleFilter {
    /// Selects all rules as they were written.
    pub fn written() -> Self {
        Self { as_written: true, ..Self::default() }
    }
}

impl<Filter> RowsRequest<Filter> {
    /// Creates the request for the first page.
    pub fn new(org: Option<OrgCode>, filter: Filter, at: At) -> Self {
        Self { org, filter, cursor: None, max: 0, at }
    }
}

impl<Row> RowsReply<Row> {
    /// Creates the reply.
    pub fn new(rows: Vec<Row>, next: Option<String>, revision: Revision) -> Self {
        Self { rows, next, revision }
    }
}
