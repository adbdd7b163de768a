//! Collects the activity of an organisation's directories from all nodes.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{ApplicationId, OrgCode, Tick};
use bailiwick_rpc::api::DirectoryRow;
use bailiwick_rpc::call::Skipped;

use super::Inner;
use super::peer_requests::ask_members;

/// The topic of the request between nodes. A node that does not know it counts as silent.
pub(super) const TOPIC: &str = "directory-activity";
/// The topic on which a node reports what it has skipped for an organisation.
pub(super) const SKIPPED_TOPIC: &str = "directory-skipped";

/// How long the other nodes have to reply.
const PEER_WAIT: Duration = Duration::from_secs(1);

/// The request between nodes: an organisation and some of its directories.
pub(super) type ActivityRequest = (OrgCode, Vec<ApplicationId>);

/// When this node last received a request from each directory. The caller has been authorized.
pub(super) fn local_activity(service: &Inner, (org, ids): &ActivityRequest) -> Vec<Option<Tick>> {
    ids.iter().map(|id| service.directory_activity.last(org, id)).collect()
}

/// Asks every node for the directories' last requests. Returns the nodes that did not reply.
pub(super) async fn add_last_requests(
    service: &Inner,
    org: OrgCode,
    rows: &mut [DirectoryRow],
) -> Result<Vec<u64>, Error> {
    let request: ActivityRequest = (org, rows.iter().map(|row| row.summary.id.clone()).collect());
    let (mut replies, silent) = ask_members(service, TOPIC, &request, PEER_WAIT).await?;
    replies.push(local_activity(service, &request));
    for reply in replies {
        for (row, last) in rows.iter_mut().zip(reply) {
            row.last_request = row.last_request.max(last);
        }
    }
    Ok(silent)
}

/// What the nodes that reply have skipped in the requests of an organisation's directories.
pub(super) async fn skipped(service: &Inner, org: OrgCode) -> Result<Vec<Skipped>, Error> {
    let (mut replies, _silent) = ask_members(service, SKIPPED_TOPIC, &org, PEER_WAIT).await?;
    replies.push(service.directory_activity.skipped(&org));
    Ok(replies.concat())
}
