//! Changes to objects, and their impact on access.

use std::sync::Arc;

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::ids::{EndpointId, OrgCode, ResourceId, StoreCode};
use bailiwick_policy::impact::{
    Evidence, Impact, ImpactRow, Loss, LossUsage, PeopleRow, PlacesRow, ResourcePart, Status,
};
use bailiwick_policy::model::local_limits::written_changes;
use bailiwick_policy::object::Delta;
use bailiwick_policy::risk::{Category, Hazard, HazardKind, Risk, RiskLevel};
use schemars::JsonSchema;
use serde::Serialize;

use super::object::{GrantRecord, ObjectRecord};
use super::schema;
use super::time::Timestamp;

/// One object before and after a change. `before` is `None` for a new object, `after` for a
/// removed one.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ChangeRecord {
    pub id: Option<String>,
    /// Only for a change to an external ID, a service account mark, an action table or a search
    /// right: the object that has it. `before` and `after` then have only that field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    pub before: Option<ObjectRecord>,
    pub after: Option<ObjectRecord>,
    #[serde(skip)]
    delta: Delta,
}

impl From<&Delta> for ChangeRecord {
    fn from(change: &Delta) -> Self {
        change.clone().into()
    }
}

impl From<Delta> for ChangeRecord {
    fn from(change: Delta) -> Self {
        Self {
            id: change.id().map(|id| id.to_string()),
            target: change.attachment_key().map(|(_, target)| target.to_string()),
            before: change.before.as_ref().map(Into::into),
            after: change.after.as_ref().map(Into::into),
            delta: change,
        }
    }
}

impl ChangeRecord {
    /// The first of `total` changes as people see them, without what is derived from local limits.
    /// Also returns the total without that.
    pub fn written(changes: impl IntoIterator<Item: Into<Self>>, total: u64) -> (Vec<Self>, u64) {
        let stored = Vec::from_iter(changes.into_iter().map(|change| change.into().delta));
        let written = written_changes(&stored);

        let total = total.saturating_sub((stored.len() - written.len()) as u64);
        (written.iter().cloned().map(Self::from).collect(), total)
    }
}

/// How risky the final effect of a change is.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RiskReport {
    /// `low`, `sensitive` if there is a hazard, `loss` if somebody loses access, or `severe` if many
    /// do or the change is irreversible.
    #[schemars(with = "String")]
    pub level: RiskLevel,
    /// Whether the access of several stores, subjects or places changes.
    pub wide: bool,
    pub hazards: Vec<HazardRecord>,
}

impl From<&Risk> for RiskReport {
    fn from(risk: &Risk) -> Self {
        let hazards = risk.hazards.iter().map(Into::into).collect();
        Self { level: risk.level, wide: risk.is_wide, hazards }
    }
}

/// A consequence of a change that matters however few objects it concerns.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct HazardRecord {
    /// `irreversible`, `administration`, `sign_in`, `identity` or `safeguard`.
    #[schemars(with = "String")]
    pub category: Category,
    /// Such as `owner` or `revocation`. Later versions may add kinds.
    #[schemars(with = "String")]
    pub kind: HazardKind,
    /// The number of objects that it concerns.
    pub count: u64,
    /// Up to 20 of those that the caller may see.
    pub examples: Vec<Arc<str>>,
    /// The hazard in words.
    pub message: String,
}

impl From<&Hazard> for HazardRecord {
    fn from(hazard: &Hazard) -> Self {
        Self {
            category: hazard.kind.category(),
            kind: hazard.kind,
            count: hazard.count,
            examples: hazard.examples.clone(),
            message: hazard.to_string(),
        }
    }
}

/// Whose access a change affects.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ImpactReport {
    pub stores: u64,
    pub tills: u64,
    pub gained: u64,
    pub lost: u64,
    pub rows: Vec<StoreImpact>,
    pub people: Vec<PeopleImpact>,
    #[schemars(with = "Vec<schema::PlaceImpact>")]
    pub places: Vec<PlacesRow>,
    /// A summary in sentences.
    pub lines: Vec<String>,
}

impl From<&Impact> for ImpactReport {
    fn from(impact: &Impact) -> Self {
        Self {
            stores: impact.stores,
            tills: impact.tills,
            gained: impact.gained,
            lost: impact.lost,
            rows: impact.rows.iter().map(Into::into).collect(),
            people: impact.people.iter().map(Into::into).collect(),
            places: impact.places.clone(),
            lines: impact.lines(),
        }
    }
}

/// Stores and tills whose access changes in the same way.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StoreImpact {
    pub from: Option<Arc<str>>,
    pub to: Option<Arc<str>>,
    pub stores: u64,
    pub tills: u64,
    #[schemars(with = "Vec<String>")]
    pub examples: Vec<StoreCode>,
    pub cells_gained: Vec<GrantRecord>,
    pub cells_lost: Vec<GrantRecord>,
    /// The endpoints gained beyond `cells_gained`, as in a narrowed resource.
    pub parts_gained: Vec<PartRecord>,
    /// The endpoints lost beyond `cells_lost`.
    pub parts_lost: Vec<PartRecord>,
    pub endpoints_gained: u64,
    pub endpoints_lost: u64,
    #[schemars(with = "Vec<String>")]
    pub gained_examples: Vec<EndpointId>,
    #[schemars(with = "Vec<String>")]
    pub lost_examples: Vec<EndpointId>,
    /// Whether the effect starts in the future.
    pub later: bool,
    #[schemars(with = "Option<String>")]
    pub org: Option<OrgCode>,
}

impl From<&ImpactRow> for StoreImpact {
    fn from(row: &ImpactRow) -> Self {
        let cell = |(resource, class, levels): &(ResourceId, Class, Levels)| {
            GrantRecord::from(&Grant::whole(resource.clone(), *class, *levels))
        };
        Self {
            from: row.from.clone(),
            to: row.to.clone(),
            stores: row.stores,
            tills: row.tills,
            examples: row.examples.clone(),
            cells_gained: row.cells_gained.iter().map(cell).collect(),
            cells_lost: row.cells_lost.iter().map(cell).collect(),
            parts_gained: row.parts_gained.iter().map(Into::into).collect(),
            parts_lost: row.parts_lost.iter().map(Into::into).collect(),
            endpoints_gained: row.endpoints_gained,
            endpoints_lost: row.endpoints_lost,
            gained_examples: row.gained_examples.clone(),
            lost_examples: row.lost_examples.clone(),
            later: row.later,
            org: row.org.clone(),
        }
    }
}

/// Some endpoints of one resource and class.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PartRecord {
    /// Null for endpoints without a resource.
    #[schemars(with = "Option<String>")]
    pub resource: Option<ResourceId>,
    #[schemars(with = "Option<String>")]
    pub class: Option<Class>,
    pub endpoints: u64,
    #[schemars(with = "Vec<String>")]
    pub examples: Vec<EndpointId>,
}

impl From<&ResourcePart> for PartRecord {
    fn from(part: &ResourcePart) -> Self {
        let (resource, class) = part.resource.clone().unzip();
        Self { resource, class, endpoints: part.endpoints, examples: part.examples.clone() }
    }
}

/// Whether the losses of a change are in use.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LossUsageReport {
    /// Those in use come first.
    pub losses: Vec<LossRecord>,
    /// What the records do not cover, in words.
    pub caveats: Vec<String>,
    /// A summary in sentences.
    pub lines: Vec<String>,
}

impl From<&LossUsage> for LossUsageReport {
    fn from(usage: &LossUsage) -> Self {
        Self {
            losses: usage.losses.iter().map(Into::into).collect(),
            caveats: usage.caveats.clone(),
            lines: usage.lines(usize::MAX).into_iter().map(|(line, _)| line).collect(),
        }
    }
}

/// Something that a change takes away, and what is recorded of its use.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct LossRecord {
    /// A resource and a level, a grant, or the rights of the subjects.
    pub what: String,
    /// `in_use`, `may_be_in_use` or `unused`.
    #[schemars(with = "String")]
    pub status: Status,
    /// The reason for the status, such as `other_template`. Later versions may add reasons.
    #[schemars(with = "String")]
    pub evidence: Evidence,
    /// The last recorded use, to the minute.
    pub last: Option<Timestamp>,
    /// The start of the period that was examined.
    pub since: Timestamp,
    /// The number of stores, users or applications that used it.
    pub subjects: u64,
    /// Up to 20 of them.
    pub examples: Vec<Arc<str>>,
    /// The number of endpoints. It is 0 for other rights.
    pub endpoints: u64,
    #[schemars(with = "Vec<String>")]
    pub endpoint_examples: Vec<EndpointId>,
}

impl From<&Loss> for LossRecord {
    fn from(loss: &Loss) -> Self {
        Self {
            what: loss.what.clone(),
            status: loss.evidence.status(),
            evidence: loss.evidence,
            last: loss.last.map(Into::into),
            since: loss.since.into(),
            subjects: loss.subjects,
            examples: loss.examples.clone(),
            endpoints: loss.endpoints,
            endpoint_examples: loss.endpoint_examples.clone(),
        }
    }
}

/// Users and applications whose rights change in the same way.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PeopleImpact {
    pub subjects: u64,
    pub examples: Vec<Arc<str>>,
    pub gained: u64,
    pub lost: u64,
    pub gained_examples: Vec<String>,
    pub lost_examples: Vec<String>,
    /// Whether the effect starts in the future.
    pub later: bool,
    #[schemars(with = "Option<String>")]
    pub org: Option<OrgCode>,
}

impl From<&PeopleRow> for PeopleImpact {
    fn from(row: &PeopleRow) -> Self {
        Self {
            subjects: row.subjects,
            examples: row.examples.clone(),
            gained: row.gained,
            lost: row.lost,
            gained_examples: row.gained_examples.iter().map(ToString::to_string).collect(),
            lost_examples: row.lost_examples.iter().map(ToString::to_string).collect(),
            later: row.later,
            org: row.org.clone(),
        }
    }
}
