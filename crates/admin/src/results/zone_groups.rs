//! Stores counted by zone and access group.

use bailiwick_rpc::call::ZoneGroupsReply;
use schemars::JsonSchema;
use serde::Serialize;

/// The stores that the caller sees, by zone and by the access group in force.
#[derive(Serialize, JsonSchema)]
pub struct ZoneGroupReport {
    /// Each zone comes before the zones in it, and counts their stores too.
    pub rows: Vec<ZoneGroupCount>,
    pub revision: u64,
}

/// The stores in a zone that have one access group.
#[derive(Serialize, JsonSchema)]
pub struct ZoneGroupCount {
    /// Null for the stores without a zone.
    pub zone: Option<String>,
    pub zone_name: String,
    /// Null for the stores without an access group.
    pub group: Option<String>,
    pub group_name: String,
    pub stores: u64,
    /// Whether another access group has more stores in the zone.
    pub exception: bool,
}

impl From<ZoneGroupsReply> for ZoneGroupReport {
    fn from(reply: ZoneGroupsReply) -> Self {
        let mut rows = Vec::new();
        for zone in &reply.counts.zones {
            let groups = reply.counts.groups.iter().zip(&zone.stores).enumerate();
            rows.extend(groups.filter(|(_, (_, stores))| **stores > 0).map(
                |(at, (group, stores))| ZoneGroupCount {
                    zone: zone.code.as_ref().map(ToString::to_string),
                    zone_name: zone.name.clone(),
                    group: group.id.as_ref().map(ToString::to_string),
                    group_name: group.name.clone(),
                    stores: *stores,
                    exception: zone.is_exception(at),
                },
            ));
        }
        Self { rows, revision: reply.revision.0 }
    }
}
