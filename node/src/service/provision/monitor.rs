//! The metrics and the alarms of provisioning.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use bailiwick_policy::ids::{ApplicationId, ObjectId, OrgCode, UserId};
use bailiwick_policy::state::State;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use tracing::warn;

/// How long the alarm outlasts a refusal. The directory may since have reactivated the user, which
/// it would not have to tell this node.
const ALARM_DURATION: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// How long the alarm for a refused change lasts. Providers repeat a failed request within a day.
const REFUSAL_ALARM_DURATION: Duration = Duration::from_secs(24 * 60 * 60);

/// How a SCIM request ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ScimOutcome {
    Success,
    Invalid,
    Unauthenticated,
    NotFound,
    Conflict,
    Throttled,
    Unavailable,
}

impl ScimOutcome {
    const ALL: [Self; 7] = [
        Self::Success,
        Self::Invalid,
        Self::Unauthenticated,
        Self::NotFound,
        Self::Conflict,
        Self::Throttled,
        Self::Unavailable,
    ];

    fn labels(self) -> [(&'static str, &'static str); 1] {
        let value = match self {
            Self::Success => "success",
            Self::Invalid => "invalid",
            Self::Unauthenticated => "unauthenticated",
            Self::NotFound => "not_found",
            Self::Conflict => "conflict",
            Self::Throttled => "throttled",
            Self::Unavailable => "unavailable",
        };
        [("outcome", value)]
    }
}

#[derive(Default)]
pub struct Monitor {
    requests: Family<[(&'static str, &'static str); 1], Counter>,
    /// The owners whom a directory could not deprovision, and when it last tried.
    last_owners: Mutex<HashMap<(OrgCode, UserId), Instant>>,
    /// When a change of any directory was last refused.
    last_refusal: Mutex<Option<Instant>>,
}

impl Monitor {
    pub fn register(&self, registry: &mut Registry) {
        for outcome in ScimOutcome::ALL {
            // Prometheus needs the series at zero to see the first increase.
            drop(self.requests.get_or_create(&outcome.labels()));
        }
        registry.register("scim_requests", "SCIM requests, by outcome", self.requests.clone());
    }

    /// The alarm for a leaver who still has access. It names nobody, because users of every
    /// organisation can read alarms.
    pub fn alarm(&self, state: &State) -> Option<String> {
        let mut owners = self.last_owners.lock();
        owners.retain(|(org, user), at| {
            at.elapsed() < ALARM_DURATION && is_active_and_linked(state, org, user)
        });
        (!owners.is_empty()).then(|| {
            "a directory could not deprovision the last owner of an organisation, who still has \
             access: see the node's log for the user, invite another owner, then suspend the user"
                .to_owned()
        })
    }

    /// The alarm for a change that was refused recently, wholly or in part.
    pub fn refusal_alarm(&self) -> Option<String> {
        self.last_refusal.lock().filter(|at| at.elapsed() < REFUSAL_ALARM_DURATION)?;
        let message = "a change from a directory was refused within the last day, so the policy \
                       differs from the directory: see `bailiwick directory show`";
        Some(message.to_owned())
    }

    pub(super) fn record_refusal(&self) {
        *self.last_refusal.lock() = Some(Instant::now());
    }

    pub(super) fn count(&self, outcome: ScimOutcome) {
        self.requests.get_or_create(&outcome.labels()).inc();
    }

    pub(super) fn record_last_owner(
        &self,
        org: &OrgCode,
        directory: &ApplicationId,
        user: &UserId,
    ) {
        let earlier = self.last_owners.lock().insert((org.clone(), user.clone()), Instant::now());
        if earlier.is_none() {
            warn!(%org, %directory, %user, "refused to deprovision the last owner");
        }
    }
}

fn is_active_and_linked(state: &State, code: &OrgCode, user: &UserId) -> bool {
    let target = ObjectId::User(code.clone(), user.clone());
    let link = state.orgs.get(code).and_then(|org| org.attachments.link(&target));
    link.is_some_and(|link| link.is_active())
}
