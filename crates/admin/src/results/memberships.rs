//! Placed memberships, and the user groups that the admins in a group may assign.

use bailiwick_policy::ids::Revision;
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_rpc::api::{MayAssignRow, PlacedMemberRow, RowsReply};
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Validity;

/// A user's membership of a group at one place, which holds regardless of the user's own places.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "PlacedMembership")]
pub struct PlacedMembershipRecord {
    pub group: String,
    pub place: String,
    #[serde(flatten)]
    pub validity: Validity,
}

/// A member of a user group at one place.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "PlacedMember")]
pub struct PlacedMemberRecord {
    pub user: String,
    pub name: String,
    pub place: String,
    #[serde(flatten)]
    pub validity: Validity,
}

/// The user groups whose admins may assign other groups, read at one revision.
#[derive(Clone, Debug, Serialize)]
pub struct MayAssignList {
    pub user_groups: Vec<MayAssignRecord>,
    pub revision: Revision,
}

/// A user group, and the groups that its admins may assign to the users whom they manage.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct MayAssignRecord {
    pub group: String,
    pub may_assign: Vec<String>,
}

impl From<&PlacedMembership> for PlacedMembershipRecord {
    fn from(membership: &PlacedMembership) -> Self {
        Self {
            group: membership.group.to_string(),
            place: membership.place.to_string(),
            validity: membership.bounds.into(),
        }
    }
}

impl From<PlacedMemberRow> for PlacedMembershipRecord {
    fn from(PlacedMemberRow { group, place, bounds, .. }: PlacedMemberRow) -> Self {
        Self::from(&PlacedMembership { group, place, bounds })
    }
}

impl From<PlacedMemberRow> for PlacedMemberRecord {
    fn from(row: PlacedMemberRow) -> Self {
        Self {
            user: row.user.to_string(),
            name: row.name.to_string(),
            place: row.place.to_string(),
            validity: row.bounds.into(),
        }
    }
}

impl From<RowsReply<MayAssignRow>> for MayAssignList {
    fn from(reply: RowsReply<MayAssignRow>) -> Self {
        let user_groups = reply.rows.into_iter().map(Into::into).collect();
        Self { user_groups, revision: reply.revision }
    }
}

impl From<MayAssignRow> for MayAssignRecord {
    fn from(row: MayAssignRow) -> Self {
        let may_assign = row.targets.iter().map(ToString::to_string).collect();
        Self { group: row.group.to_string(), may_assign }
    }
}
