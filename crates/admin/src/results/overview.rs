//! An organisation's key figures.

use bailiwick_policy::report::overview::{ChangeSummary, Expiry, GroupShare};
use bailiwick_rpc::api::{DeniedSubject, OverviewReply, Traffic};
use schemars::JsonSchema;
use serde::Serialize;

use super::reviews::ReviewRecord;
use super::schedules::ScheduleRecord;
use super::time::Timestamp;

/// The key figures of the part of an organisation that the caller sees. Each list has at most 20
/// items.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OverviewReport {
    pub revision: u64,
    pub stores: StoreFigures,
    pub users: UserFigures,
    /// `null` if the caller may not see applications.
    pub applications: Option<ApplicationFigures>,
    /// The active access groups, those with the most stores first.
    pub access_groups: Vec<AccessGroupShare>,
    pub access_groups_total: u64,
    /// The access groups on trial, each with the stores that try it.
    pub trials: Vec<AccessGroupShare>,
    pub trials_total: u64,
    /// The zones and concepts that are themselves suspended.
    pub suspended_places: Vec<SuspendedPlace>,
    pub suspended_places_total: u64,
    pub break_glass: Vec<UpcomingExpiry>,
    pub break_glass_total: u64,
    /// What expires within 30 days, the earliest first.
    pub expiring: Vec<UpcomingExpiry>,
    pub expiring_total: u64,
    /// The number of changes that await approval.
    pub proposals_total: u64,
    /// Failed schedules, then pending ones by due time.
    pub schedules: Vec<ScheduleRecord>,
    pub schedules_total: u64,
    /// The open access reviews.
    pub reviews: Vec<ReviewRecord>,
    pub reviews_total: u64,
    /// The latest changes, the newest first.
    pub changes: Vec<RecentChange>,
    pub most_denied: Vec<FrequentDenial>,
    /// The nodes that did not report their denials.
    pub silent: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct StoreFigures {
    pub total: u64,
    /// Stores that are suspended, or lie in a suspended zone or concept.
    pub closed: u64,
    pub suspended: u64,
    /// Stores that are open, because their access group is not enforced. Trials do not count.
    pub observed: u64,
    pub tills: u64,
    /// Active tills of open stores.
    pub tills_in_service: u64,
}

/// The counts by type include suspended users.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UserFigures {
    pub owners: u64,
    pub admins: u64,
    pub standard: u64,
    pub suspended: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ApplicationFigures {
    pub total: u64,
    pub suspended: u64,
    /// Active applications whose keys have all expired or been revoked.
    pub locked_out: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AccessGroupShare {
    pub id: String,
    pub name: String,
    /// The stores that have the group, explicitly or by default.
    pub stores: u64,
    pub default: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SuspendedPlace {
    pub place: String,
    pub stores: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UpcomingExpiry {
    /// The user, user group, application or store, as `KIND:ID`.
    pub holder: String,
    pub holder_name: String,
    /// What expires, in words.
    pub what: String,
    pub until: Timestamp,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RecentChange {
    pub revision: u64,
    pub time: Timestamp,
    pub actor: String,
    /// What the actor did, in words.
    pub action: String,
    pub reason: Option<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct FrequentDenial {
    pub subject: String,
    pub reason: String,
    pub count: u64,
}

/// The numbers of checks in consecutive intervals that end about now, the oldest first.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TrafficReport {
    /// The length of each interval, in seconds.
    pub interval_s: u64,
    pub checks: Vec<u64>,
    pub denied: Vec<u64>,
    /// The nodes that did not answer. Their checks are missing.
    pub silent: Vec<u64>,
}

impl From<OverviewReply> for OverviewReport {
    fn from(reply: OverviewReply) -> Self {
        let summary = reply.summary.unwrap_or_default();
        let (stores, users) = (summary.stores, summary.users);
        let places = summary.suspended_places.items.into_iter();
        let places =
            places.map(|(place, stores)| SuspendedPlace { place: place.to_string(), stores });
        Self {
            revision: reply.revision.0,
            stores: StoreFigures {
                total: stores.total,
                closed: stores.closed,
                suspended: stores.suspended,
                observed: stores.observed,
                tills: stores.tills,
                tills_in_service: stores.tills_in_service,
            },
            users: UserFigures {
                owners: users.owners,
                admins: users.admins,
                standard: users.standard,
                suspended: users.suspended,
            },
            applications: summary.applications.map(|counts| ApplicationFigures {
                total: counts.total,
                suspended: counts.suspended,
                locked_out: counts.locked_out,
            }),
            access_groups: summary.groups.items.into_iter().map(Into::into).collect(),
            access_groups_total: summary.groups.total,
            trials: summary.trials.items.into_iter().map(Into::into).collect(),
            trials_total: summary.trials.total,
            suspended_places: places.collect(),
            suspended_places_total: summary.suspended_places.total,
            break_glass: summary.break_glass.items.into_iter().map(Into::into).collect(),
            break_glass_total: summary.break_glass.total,
            expiring: summary.expiring.items.into_iter().map(Into::into).collect(),
            expiring_total: summary.expiring.total,
            proposals_total: summary.proposals.total,
            schedules: summary.schedules.items.into_iter().map(Into::into).collect(),
            schedules_total: summary.schedules.total,
            reviews: summary.reviews.items.into_iter().map(Into::into).collect(),
            reviews_total: summary.reviews.total,
            changes: reply.changes.into_iter().map(Into::into).collect(),
            most_denied: reply.most_denied.into_iter().map(Into::into).collect(),
            silent: reply.silent,
        }
    }
}

impl From<OverviewReply> for TrafficReport {
    fn from(reply: OverviewReply) -> Self {
        let Traffic { interval_s, checks, denied } = reply.traffic.unwrap_or_default();
        Self { interval_s, checks, denied, silent: reply.silent }
    }
}

impl From<GroupShare> for AccessGroupShare {
    fn from(GroupShare { id, name, stores, is_default }: GroupShare) -> Self {
        Self { id: id.to_string(), name, stores, default: is_default }
    }
}

impl From<Expiry> for UpcomingExpiry {
    fn from(Expiry { holder, holder_name, what, until }: Expiry) -> Self {
        Self { holder: holder.to_string(), holder_name, what, until: until.into() }
    }
}

impl From<ChangeSummary> for RecentChange {
    fn from(ChangeSummary { revision, at, actor, action, reason, .. }: ChangeSummary) -> Self {
        Self { revision: revision.0, time: at.into(), actor, action, reason }
    }
}

impl From<DeniedSubject> for FrequentDenial {
    fn from(DeniedSubject { subject, reason, count }: DeniedSubject) -> Self {
        Self { subject, reason, count }
    }
}
