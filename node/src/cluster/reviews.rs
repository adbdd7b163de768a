//! On the leader, records in batches the rights of a review with too many users for one change.

use std::collections::BTreeSet;
use std::time::Duration;

use bailiwick_pdp::task::ticker;
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{OrgCode, ReviewId, Tick};
use bailiwick_policy::limits::REVIEW_USERS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::review::ReviewStatus;
use bailiwick_policy::state::State;
use tracing::warn;

use super::Cluster;
use super::propose::Proposed;

/// How often the leader looks for new reviews.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a batch waits for its quorum.
const BATCH_WAIT: Duration = Duration::from_secs(5);
/// How long to wait after a batch has been refused.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// A review, with the time at which it was opened, because its ID can be used again.
type OpenReview = (OrgCode, ReviewId, Tick);

/// Records each large review once it opens. A new leader checks every open review once, which
/// completes any recording that a crash interrupted. Never returns.
pub async fn run(cluster: &Cluster) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut recorded = BTreeSet::new();
    loop {
        ticks.tick().await;
        if !cluster.consensus.is_leader() {
            continue;
        }
        let open = large_open_reviews(&cluster.views.load().state);

        recorded.retain(|review| open.contains(review));
        for review in open {
            if !recorded.contains(&review) && record(cluster, &review).await.is_some() {
                recorded.insert(review);
            }
        }
    }
}

fn large_open_reviews(state: &State) -> BTreeSet<OpenReview> {
    let large = state.orgs.values().filter(|org| org.users.len() > REVIEW_USERS_MAX);
    let reviews = large.flat_map(|org| org.records.reviews());
    let open = reviews.filter(|(_, review)| review.status == ReviewStatus::Open);
    open.map(|(record, review)| (record.org.clone(), review.id.clone(), record.meta.created_at))
        .collect()
}

/// Proposes batches until none is left. Returns `None` if it must be tried again.
async fn record(cluster: &Cluster, (org, id, _): &OpenReview) -> Option<()> {
    let command = Mutation::RecordReview { org: org.clone(), id: id.clone() }.into_command();
    loop {
        let now = cluster.clock.timestamp().await?;
        let proposing = cluster.consensus.propose_internal(
            command.clone(),
            Actor::System,
            None,
            now,
            BATCH_WAIT,
        );
        let error = match proposing.await {
            Proposed::Applied { outcome: Outcome::Committed { changed: true, .. }, .. } => continue,
            Proposed::Applied { outcome: Outcome::Committed { .. }, .. } => return Some(()),
            Proposed::Applied { outcome: Outcome::Rejected(rejection), .. } => {
                rejection.message.to_string()
            }
            Proposed::Failed(error) => error.to_string(),
            Proposed::NotLeader | Proposed::PreviewOutdated | Proposed::Unknown(_) => return None,
        };

        warn!(%org, %id, error, "cannot record the rights in a review");
        tokio::time::sleep(RETRY_DELAY).await;
        return None;
    }
}
