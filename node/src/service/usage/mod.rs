//! When grants were last used. Each node turns the uses that its checks recorded into its own
//! marks, once a minute and before it answers a request. A report merges the marks of all nodes.

mod counts;
mod log;

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::usage::Used;
use bailiwick_reads::usage::MarksReply;

pub(super) use log::UsageLog;

use super::Inner;
use super::peer_requests::ask_members;
use log::MarksRequest;

/// The topic of the request between nodes.
pub(super) const TOPIC: &str = "usage";

/// How long the other nodes have to collect their recent uses and reply.
const PEER_WAIT: Duration = Duration::from_secs(2);

/// The marks of all nodes that respond in time, and the nodes that do not.
pub(super) async fn collect(
    service: &Inner,
    org: &OrgCode,
    grants: &[Used],
) -> Result<(Vec<MarksReply>, Vec<u64>), Error> {
    let request =
        MarksRequest { org: org.to_string(), grants: grants.iter().map(Used::key).collect() };
    let peers = ask_members(service, TOPIC, &request, PEER_WAIT);
    let ((mut replies, silent), own) =
        tokio::try_join!(peers, service.usage.local_marks(request.clone()))?;
    replies.push(own);
    Ok((replies, silent))
}
