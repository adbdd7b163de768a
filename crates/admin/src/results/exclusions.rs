//! Exclusions.

use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::ids::ExclusionId;
use bailiwick_policy::object::{Attachment, AttachmentValue};
use schemars::JsonSchema;
use serde::Serialize;

/// The exclusions of an organisation. Only its owners and admins see any.
#[derive(Serialize, JsonSchema)]
pub struct ExclusionList {
    pub exclusions: Vec<ExclusionRecord>,
}

/// Permission sets, user groups and roles of which nobody may hold two at a time.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[schemars(rename = "Exclusion")]
pub struct ExclusionRecord {
    pub id: String,
    pub permission_sets: Vec<String>,
    pub user_groups: Vec<String>,
    pub roles: Vec<String>,
    /// Whether two of the permission sets are allowed at places without a common store.
    pub overlapping_places_only: bool,
}

impl ExclusionList {
    /// Finds the exclusions among the attachments of an organisation.
    pub fn new(attachments: &[Attachment]) -> Self {
        let all = attachments.iter().filter_map(|attachment| match &attachment.value {
            AttachmentValue::Exclusions(all) => Some(all),
            _other => None,
        });
        Self { exclusions: all.flatten().map(Into::into).collect() }
    }
}

impl ExclusionRecord {
    /// The members as `KIND:ID`, and where they exclude each other.
    pub fn describe(&self) -> String {
        let kinds = [
            ("permission-set", &self.permission_sets),
            ("user-group", &self.user_groups),
            ("role", &self.roles),
        ];
        let members =
            kinds.iter().flat_map(|(kind, ids)| ids.iter().map(move |id| format!("{kind}:{id}")));
        let places = if self.overlapping_places_only { " (at overlapping places)" } else { "" };
        Vec::from_iter(members).join(", ") + places
    }
}

impl From<(&ExclusionId, &Exclusion)> for ExclusionRecord {
    fn from((id, exclusion): (&ExclusionId, &Exclusion)) -> Self {
        Self {
            id: id.to_string(),
            permission_sets: exclusion.permission_sets.iter().map(ToString::to_string).collect(),
            user_groups: exclusion.user_groups.iter().map(ToString::to_string).collect(),
            roles: exclusion.roles.iter().map(ToString::to_string).collect(),
            overlapping_places_only: exclusion.overlapping_places_only,
        }
    }
}
