//! Simulated followers. Each has its own connection and downloads every update, but neither verifies
//! nor installs it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::{Lease, Poll};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::net::QuietTcp;
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::strict;
use bailiwick_tests::harness::Cluster;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(90);

/// The followers stop when this is dropped.
pub struct Fleet {
    downloads: Vec<watch::Receiver<Download>>,
    _tasks: JoinSet<()>,
}

/// The last change of a follower's copy.
struct Download {
    revision: Revision,
    at: Instant,
}

impl Fleet {
    /// Returns once every follower has a copy.
    pub async fn start(cluster: &Cluster, keys: &[Token]) -> Self {
        let mut tasks = JoinSet::new();
        let mut downloads = Vec::new();
        for key in keys {
            let addresses = cluster.nodes().iter().map(|node| node.web_addr.clone()).collect();
            let upstream = Upstream::new(Arc::new(QuietTcp), addresses, cluster.ca(), key.clone());

            let (sender, receiver) =
                watch::channel(Download { revision: Revision(0), at: Instant::now() });
            tasks.spawn(follow(upstream.expect("a CA"), sender));
            downloads.push(receiver);
        }

        let fleet = Self { downloads, _tasks: tasks };
        fleet.arrival(Revision(1), keys.len()).await;
        fleet
    }

    /// Waits until a change has reached the first `shops` followers. Returns when the last got it.
    pub async fn arrival(&self, revision: Revision, shops: usize) -> Instant {
        let mut latest = None;
        for mut follower in self.downloads.iter().take(shops).cloned() {
            let reached = follower.wait_for(|it| it.revision >= revision);
            let download = timeout(ARRIVAL_TIMEOUT, reached).await.expect("the change arrives");
            latest = latest.max(Some(download.expect("the follower runs").at));
        }
        latest.expect("at least one follower")
    }
}

async fn follow(mut upstream: Upstream, downloads: watch::Sender<Download>) {
    let version = Some(VersionRange::SUPPORTED.max);
    let mut poll = Poll { waits: true, age_ms: Some(0), version, ..Poll::default() };
    loop {
        let Some(update) = upstream.poll(&poll).await.ok() else {
            upstream.fail_over();
            tokio::time::sleep(Duration::from_secs(1)).await;
            continue;
        };

        let lease: Lease = strict::from_slice("lease", &update.lease.message).expect("a lease");
        if lease.terms != poll.terms {
            downloads
                .send_replace(Download { revision: lease.position.revision, at: Instant::now() });
        }
        poll.position = lease.position;
        poll.terms = lease.terms;
    }
}
