//! An access group derived from recorded calls, and its description for all front ends.

use bailiwick_policy::ids::{GroupId, ResourceId, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_policy::suggest::{CellChange, EndpointUse, SuggestedCell};
use bailiwick_rpc::api::UsageSuggestReply;
use schemars::JsonSchema;
use serde::Serialize;

use crate::results::calls::{CoverageReport, describe_callers};
use crate::results::matrix::Value;
use crate::results::object::GrantRecord;
use crate::results::time::Timestamp;

/// The name of a suggested group that is not compared with another.
pub const SUGGESTED_NAME: &str = "Suggested";

/// The smallest access group that permits the recorded calls of some stores and applications.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupFromUsage {
    pub grants: Vec<GrantRecord>,
    /// The group that most of the callers have now.
    #[schemars(with = "Option<String>")]
    pub present_group: Option<GroupId>,
    /// The cells in which either group grants something.
    pub cells: Vec<ComparedCell>,
    /// The called endpoints that no group can permit.
    pub left: Vec<UncoveredEndpoint>,
    /// The number of selected stores.
    pub stores: u64,
    /// The number of selected applications.
    pub applications: u64,
    /// The number of these that have no recorded call.
    pub idle: u64,
    pub coverage: CoverageReport,
    /// Why the group may deny calls that are needed, or permit more than the present one.
    pub warnings: Vec<String>,
    #[schemars(with = "u64")]
    pub revision: Revision,
}

/// One cell in the present and in the suggested group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ComparedCell {
    #[schemars(with = "String")]
    pub resource: ResourceId,
    pub class: String,
    pub present: Value,
    pub suggested: Value,
    /// `widened`, `narrowed`, `kept` or `removed`.
    #[schemars(with = "String")]
    pub change: CellChange,
    /// The calls that need the cell, the most recent first.
    pub calls: Vec<EndpointCallers>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EndpointCallers {
    /// The method and the template.
    pub endpoint: String,
    /// The last call, to the minute.
    pub last: Timestamp,
    /// The number of stores and applications that called it.
    pub callers: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UncoveredEndpoint {
    #[serde(flatten)]
    pub calls: EndpointCallers,
    pub reason: String,
}

impl From<&UsageSuggestReply> for GroupFromUsage {
    fn from(reply: &UsageSuggestReply) -> Self {
        let suggestion = &reply.suggestion;
        let left = suggestion.left.iter().map(|(calls, reason)| UncoveredEndpoint {
            calls: calls.into(),
            reason: reason.clone(),
        });

        Self {
            grants: suggestion.grants.iter().map(Into::into).collect(),
            present_group: reply.present.as_ref().map(|group| group.id.clone()),
            cells: suggestion.cells.iter().map(Into::into).collect(),
            left: left.collect(),
            stores: reply.stores,
            applications: reply.applications,
            idle: reply.idle,
            coverage: CoverageReport::new(&reply.coverage, reply.now),
            warnings: caveats(reply),
            revision: reply.revision,
        }
    }
}

impl From<&SuggestedCell> for ComparedCell {
    fn from(cell: &SuggestedCell) -> Self {
        Self {
            resource: cell.resource.clone(),
            class: cell.class.to_string(),
            present: cell.present.clone().into(),
            suggested: cell.suggested.clone().into(),
            change: cell.change,
            calls: cell.calls.iter().map(Into::into).collect(),
        }
    }
}

impl From<&EndpointUse> for EndpointCallers {
    fn from(calls: &EndpointUse) -> Self {
        Self { endpoint: calls.endpoint.clone(), last: calls.last.into(), callers: calls.callers }
    }
}

/// A name for the group, such as `POS lean`.
pub fn suggested_name(reply: &UsageSuggestReply) -> String {
    let after_present = reply.present.as_ref().map(|group| format!("{} lean", group.name));
    after_present.unwrap_or_else(|| SUGGESTED_NAME.to_owned())
}

/// The description that the group is created with.
pub fn derived_description(reply: &UsageSuggestReply) -> String {
    let callers = describe_callers(reply.stores, reply.applications);
    format!("derived from the calls of {callers} since {}", Timestamp(reply.coverage.since))
}

/// What the suggestion is based on, as in `the calls of 5 stores in the last 30 days need 12
/// endpoints`.
pub fn describe_basis(reply: &UsageSuggestReply) -> String {
    let suggestion = &reply.suggestion;
    let granted: usize = suggestion.cells.iter().map(|cell| cell.calls.len()).sum();

    format!(
        "the calls of {} in {} need {}",
        describe_callers(reply.stores, reply.applications),
        reply.coverage.period(reply.now),
        counted((granted + suggestion.left.len()) as u64, "endpoint")
    )
}

/// Counts the cells by their change, as in `2 narrowed, 7 removed`.
pub fn describe_changes(reply: &UsageSuggestReply) -> String {
    let describe = |change: CellChange| match count_cells(reply, change) {
        0 => None,
        count => Some(format!("{count} {}", change.as_str())),
    };

    let counts = Vec::from_iter(CellChange::ALL.into_iter().filter_map(describe));
    if counts.is_empty() { "none".to_owned() } else { counts.join(", ") }
}

/// Why the group may deny calls that are needed, or permit more than the present one.
pub fn caveats(reply: &UsageSuggestReply) -> Vec<String> {
    let callers = reply.stores + reply.applications;
    let mut caveats = Vec::new();

    if !reply.coverage.is_complete() {
        caveats.push(format!("calls may be missing: {}", reply.coverage.describe(reply.now)));
    } else if reply.coverage.since > reply.since {
        let records = reply.coverage.describe(reply.now);
        caveats.push(format!("rare calls may be missing: {records}"));
    }
    if reply.idle > 0 {
        caveats.push(format!("no call is recorded for {} of the {callers} callers", reply.idle));
    }
    if !reply.suggestion.left.is_empty() {
        let left = counted(reply.suggestion.left.len() as u64, "called endpoint");
        caveats.push(format!("no access group can permit {left}"));
    }

    let Some(present) = &reply.present else { return caveats };
    if present.callers < callers {
        let name = &present.name;
        caveats.push(format!("only {} of the {callers} callers have {name} now", present.callers));
    }
    let widened = count_cells(reply, CellChange::Widened);
    if widened > 0 {
        let cells = counted(widened, "cell");
        caveats.push(format!("the group permits more than {} in {cells}", present.name));
    }
    caveats
}

fn count_cells(reply: &UsageSuggestReply, change: CellChange) -> u64 {
    reply.suggestion.cells.iter().filter(|cell| cell.change == change).count() as u64
}
