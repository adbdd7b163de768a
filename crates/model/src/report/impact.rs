//! The access that a change gives and takes.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{Class, Levels};
use crate::ids::{EndpointId, OrgCode, ResourceId, StoreCode};
use crate::report::entitlements::Entitlement;
use crate::report::wording::{among, counted, stores_and_tills};

pub mod usage;

/// Follows the name of an open group in an [`ImpactRow`]. Digests cover it, so it cannot change.
pub const OPEN_SUFFIX: &str = " (observing)";

/// The impact of a change on the access in one or more orgs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Impact {
    /// Classes of stores and tills whose access changes, the largest first.
    pub rows: Vec<ImpactRow>,
    /// Active stores that gain or lose anything.
    pub stores: u64,
    /// Live tills that gain or lose anything.
    pub tills: u64,
    /// (till or store, endpoint) pairs that would be permitted and aren't.
    pub gained: u64,
    /// Pairs that are permitted and wouldn't be.
    pub lost: u64,
    /// Users and applications whose access changes. Those with the same gains and losses are
    /// combined.
    #[serde(default)]
    pub people: Vec<PeopleRow>,
    /// Places that open or close for users and applications.
    #[serde(default)]
    pub places: Vec<PlacesRow>,
    /// Hash over what the examples leave out, so that two impacts with the same examples can be
    /// told apart. Zero if they leave out nothing. Stores that change only because of their class
    /// are counted, not hashed. Never sent.
    #[serde(skip)]
    pub omitted: [u8; 32],
}

/// Zones, concepts, stores and tills that open or close. Nobody can act at a place that is closed
/// or doesn't exist.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlacesRow {
    /// Whether the places open. Otherwise they close.
    pub opens: bool,
    /// Number of places.
    pub places: u64,
    /// Some of them, as `type:id`.
    pub examples: Vec<Arc<str>>,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
}

/// A class of stores and tills that gain and lose the same access.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ImpactRow {
    /// The name of the group in force now; `None` if there is none, so that everything is denied.
    pub from: Option<Arc<str>>,
    /// The name of the group in force after the change.
    pub to: Option<Arc<str>>,
    /// Active stores in the class.
    pub stores: u64,
    /// Live tills in the class.
    pub tills: u64,
    /// Some of the stores.
    pub examples: Vec<StoreCode>,
    /// Cells of the matrix that are gained: resource, class and levels. Empty if either group is
    /// open.
    pub cells_gained: Vec<(ResourceId, Class, Levels)>,
    /// Cells that are lost.
    pub cells_lost: Vec<(ResourceId, Class, Levels)>,
    /// Number of endpoints that each store or till of the class gains.
    pub endpoints_gained: u64,
    /// Number of endpoints that each loses.
    pub endpoints_lost: u64,
    /// Some of the endpoints gained.
    pub gained_examples: Vec<EndpointId>,
    /// Some of the endpoints lost.
    pub lost_examples: Vec<EndpointId>,
    /// Whether the access changes only when break-glass ends.
    #[serde(default)]
    pub later: bool,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
    /// The endpoints gained that no gained cell accounts for, as when a narrowed resource widens.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts_gained: Vec<ResourcePart>,
    /// The endpoints lost that no lost cell accounts for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts_lost: Vec<ResourcePart>,
}

/// Some endpoints of one resource and class.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ResourcePart {
    /// `None` for endpoints without a resource.
    pub resource: Option<(ResourceId, Class)>,
    /// Number of endpoints.
    pub endpoints: u64,
    /// Some of them.
    pub examples: Vec<EndpointId>,
}

impl ResourcePart {
    /// `Customer (Data)`.
    pub fn name(&self) -> String {
        match &self.resource {
            Some((resource, class)) => format!("{resource} ({class})"),
            None => "no resource".to_owned(),
        }
    }
}

impl fmt::Display for ResourcePart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = counted(self.endpoints, "endpoint");
        let examples = among(&self.examples, self.endpoints);
        match self.resource {
            Some(_) => write!(f, "{count} of {}: {examples}", self.name()),
            None => write!(f, "{count} without a resource: {examples}"),
        }
    }
}

/// The name of a row's group, as users read it.
fn group_label(name: Option<&str>) -> String {
    let name = name.unwrap_or("no group");
    name.strip_suffix(OPEN_SUFFIX).map_or_else(|| name.to_owned(), |name| format!("{name} (open)"))
}

impl ImpactRow {
    /// Describes the class and its change: `3 stores and 9 tills: POS → Kiosk: …`, or `1 till in
    /// Kiosk: …` if the group stays the same.
    pub fn heading(&self) -> String {
        let [from, to] = [&self.from, &self.to].map(|group| group_label(group.as_deref()));
        let groups = if from == to { format!(" in {to}") } else { format!(": {from} → {to}") };
        format!(
            "{}{}{}{groups}: {} gained, {} lost",
            org_prefix(self.org.as_ref()),
            if self.later { "later, " } else { "" },
            stores_and_tills(self.stores, self.tills),
            counted(self.endpoints_gained, "endpoint"),
            counted(self.endpoints_lost, "endpoint"),
        )
    }

    /// Whether the stores are open to every call after the change.
    pub fn is_open_after(&self) -> bool {
        self.to.as_ref().is_some_and(|name| name.ends_with(OPEN_SUFFIX))
    }

    /// The tills of the class with a verb, as in `1 till loses`. A store can send requests itself,
    /// so the stores are named if they have no tills.
    pub fn clause(&self, verb: &str) -> String {
        let (count, noun) =
            if self.tills > 0 { (self.tills, "till") } else { (self.stores, "store") };
        format!("{} {verb}{}", counted(count, noun), if count == 1 { "s" } else { "" })
    }
}

impl Impact {
    /// Whether nobody's access changes.
    pub fn is_none(&self) -> bool {
        self.rows.is_empty() && self.people.is_empty() && self.places.is_empty()
    }

    /// Whether anybody may do less than before, now or later.
    pub fn takes_access(&self) -> bool {
        self.lost > 0
            || self.people.iter().any(|row| row.lost > 0)
            || self.places.iter().any(|row| !row.opens)
    }

    /// The impact as a digest covers it. Releases must agree on digests, so this omits the parts of
    /// resources, which the preceding release lacks. The endpoints of those parts are covered.
    pub fn for_digest(&self) -> Self {
        let mut impact = self.clone();
        for row in &mut impact.rows {
            row.parts_gained.clear();
            row.parts_lost.clear();
        }
        impact
    }

    /// Describes the impact in sentences, such as "37 tills lose Write on Points (Data)".
    pub fn lines(&self) -> Vec<String> {
        if self.is_none() {
            return vec!["no change in access".to_owned()];
        }

        let mut lines = Vec::new();
        for row in &self.rows {
            lines.push(row.heading());
            for (verb, cells, parts) in [
                ("lose", &row.cells_lost, &row.parts_lost),
                ("gain", &row.cells_gained, &row.parts_gained),
            ] {
                let clause = row.clause(verb);
                for (resource, class, levels) in cells {
                    lines.push(format!("  {clause} {levels} on {resource} ({class})"));
                }
                lines.extend(parts.iter().map(|part| format!("  {clause} {part}")));
            }
        }

        lines.extend(self.people.iter().flat_map(PeopleRow::lines));

        for row in &self.places {
            let verb = if row.opens { "open" } else { "close" };
            let s = if row.places == 1 { "s" } else { "" };
            lines.push(format!(
                "{}{} {verb}{s} to users and applications",
                org_prefix(row.org.as_ref()),
                among(&row.examples, row.places)
            ));
        }
        lines
    }
}

/// Users or applications with the same gains and losses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeopleRow {
    /// Number of these users or applications.
    pub subjects: u64,
    /// Some of them, as `type:id`.
    pub examples: Vec<Arc<str>>,
    /// Number of entitlements that each gains.
    pub gained: u64,
    /// Number of entitlements that each loses.
    pub lost: u64,
    /// Some of the entitlements gained.
    pub gained_examples: Vec<Entitlement>,
    /// Some of the entitlements lost.
    pub lost_examples: Vec<Entitlement>,
    /// Whether the access changes only later, when a time limit begins or ends.
    #[serde(default)]
    pub later: bool,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
}

impl PeopleRow {
    /// Describes the changes in sentences.
    pub fn lines(&self) -> Vec<String> {
        let later = if self.later { "later, " } else { "" };
        let mut lines = vec![format!(
            "{}{later}{}: {} gained, {} lost",
            org_prefix(self.org.as_ref()),
            among(&self.examples, self.subjects),
            self.gained,
            self.lost
        )];

        for (word, all, count) in
            [("lose", &self.lost_examples, self.lost), ("gain", &self.gained_examples, self.gained)]
        {
            let s = if self.subjects == 1 { "s" } else { "" };
            lines.extend(all.iter().map(|entitlement| format!("  {word}{s} {entitlement}")));
            let rest = count.saturating_sub(all.len() as u64);
            if rest > 0 {
                lines.push(format!("  {word}{s} {rest} more"));
            }
        }
        lines
    }
}

/// `acme: ` before a line about one of several orgs.
pub(crate) fn org_prefix(org: Option<&OrgCode>) -> String {
    org.map(|org| format!("{org}: ")).unwrap_or_default()
}
