//! The overview of an organisation: counts, and what needs attention.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{CredentialId, GroupId, ObjectId, RequestId, Revision, Tick, UserId};
use crate::object::Meta;
use crate::place::Place;
use crate::report::reviews::ReviewSummary;
use crate::schedule::{Failure, ScheduleId, ScheduleStatus};
use crate::version::ClusterVersion;

/// The number of items in each list. The totals count the rest.
pub const LISTED: usize = 20;

/// The part of an organisation that a viewer sees.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Overview {
    pub stores: StoreCounts,
    pub users: UserCounts,
    /// `None` if the viewer may not see applications.
    pub applications: Option<ApplicationCounts>,
    /// The active access groups, those with the most stores first.
    pub groups: Listed<GroupShare>,
    /// The access groups on trial, each with the number of stores that try it. `is_default` marks
    /// the default's trial.
    pub trials: Listed<GroupShare>,
    /// Zones and concepts that are themselves suspended, each with its number of stores.
    pub suspended_places: Listed<(Place, u64)>,
    /// Break-glass allocations, the first to end first.
    pub break_glass: Listed<Expiry>,
    /// What ends within `EXPIRY_DAYS`, the first to end first.
    pub expiring: Listed<Expiry>,
    /// The oldest first.
    pub proposals: Listed<PendingProposal>,
    /// The open access reviews.
    pub reviews: Listed<ReviewSummary>,
    /// Failed schedules, then pending ones by due time.
    pub schedules: Listed<ScheduleSummary>,
    /// The cluster version. A node of 0.1.4 omits it.
    pub cluster_version: Option<ClusterVersion>,
}

/// The first [`LISTED`] items of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed<T> {
    pub items: Vec<T>,
    /// The length of the whole list.
    pub total: u64,
}

/// Counts of stores and their tills.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StoreCounts {
    pub total: u64,
    /// Stores that are suspended, or lie in a suspended zone or concept.
    pub closed: u64,
    /// Stores that are themselves suspended.
    pub suspended: u64,
    /// Stores that are open, because their access group is not enforced. Trials do not count.
    pub observed: u64,
    pub tills: u64,
    /// Active tills of open stores.
    pub tills_in_service: u64,
}

/// Counts of users. The counts by type include suspended users.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UserCounts {
    pub owners: u64,
    pub admins: u64,
    pub standard: u64,
    pub suspended: u64,
}

/// Counts of applications.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ApplicationCounts {
    pub total: u64,
    pub suspended: u64,
    /// Active applications whose keys have all expired or been revoked.
    pub locked_out: u64,
}

/// An access group and the number of stores that have it, explicitly or by default.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GroupShare {
    pub id: GroupId,
    pub name: String,
    pub stores: u64,
    pub is_default: bool,
}

/// A change that awaits approval.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PendingProposal {
    pub id: RequestId,
    pub proposer: String,
    /// The proposed change, such as `allocate Kiosk to 3 stores`.
    pub change: String,
    pub reason: Option<String>,
    pub until: Tick,
}

impl UserCounts {
    /// The number of users of all types.
    pub fn total(&self) -> u64 {
        self.owners + self.admins + self.standard
    }
}

impl<T> Default for Listed<T> {
    fn default() -> Self {
        Self { items: Vec::new(), total: 0 }
    }
}

impl<T> From<Vec<T>> for Listed<T> {
    fn from(mut items: Vec<T>) -> Self {
        let total = items.len() as u64;
        items.truncate(LISTED);
        Self { items, total }
    }
}

/// Something that ends by itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Expiry {
    /// The user, user group, application or store that holds it.
    pub holder: ObjectId,
    pub holder_name: String,
    /// What ends, such as `Shop floor at Leeds Briggate`.
    pub what: String,
    pub until: Tick,
}

/// A scheduled change without its command, which may be large.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ScheduleSummary {
    pub id: ScheduleId,
    pub due: Tick,
    pub time_zone: Option<Arc<str>>,
    pub status: ScheduleStatus,
    /// The name of the command.
    pub command: String,
    /// The change in words, such as `suspend 12 stores`.
    pub change: String,
    /// The author's name.
    pub author: String,
    pub user: Option<UserId>,
    pub credential: CredentialId,
    pub reason: Option<Arc<str>>,
    pub approved: bool,
    pub failure: Option<Failure>,
    /// Its last update is the change of the status.
    pub meta: Meta,
}

/// An audit log entry as a sentence: the actor, followed by what they did.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangeSummary {
    pub revision: Revision,
    pub at: Tick,
    pub actor: String,
    /// What the actor did, such as `allocated Kiosk to 3 stores`.
    pub action: String,
    pub reason: Option<String>,
    /// The first object that the sentence is about.
    pub object: Option<ObjectId>,
}
