//! When grants were last used, and endpoints last called. Each node turns what its checks noted
//! into its own records, once a minute and before it answers a request. A report merges the records
//! of all nodes.

mod calls;
mod counts;
mod log;

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::task::is_urgent;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::usage::Used;
use bailiwick_reads::calls::{NodeCalls, RecordsRequest};
use bailiwick_reads::usage::MarksReply;
use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(super) use calls::CallLog;
pub(super) use log::UsageLog;

use super::Inner;
use super::peer_requests::ask_each_member;
use crate::cluster::wire;
use log::MarksRequest;

/// The topic of the requests between nodes.
pub(super) const TOPIC: &str = "usage";

/// How long the other nodes have to collect their recent uses and reply.
const PEER_WAIT: Duration = Duration::from_secs(2);
/// The same for the preview of a revocation, and while a node is known to be silent.
const SHORT_PEER_WAIT: Duration = Duration::from_millis(500);
/// How long a node that did not reply is expected to stay silent.
const SILENCE_EXPECTED: Duration = Duration::from_secs(30);

/// When a request last waited in vain, unless all nodes have replied since.
#[derive(Default)]
pub(super) struct LastSilence(Mutex<Option<Instant>>);

/// A request for calls. It shares its topic with [`MarksRequest`], so that a node without records
/// of calls replies too, and is not taken for a silent one.
#[derive(Serialize, Deserialize)]
struct CallsQuestion {
    #[serde(default)]
    calls: Option<RecordsRequest>,
}

/// The marks of all nodes that respond in time, and the nodes that do not.
pub(super) async fn collect(
    service: &Inner,
    org: &OrgCode,
    grants: &[Used],
) -> Result<(Vec<MarksReply>, Vec<u64>), Error> {
    let request =
        MarksRequest { org: org.to_string(), grants: grants.iter().map(Used::key).collect() };
    let ((replies, silent), own) =
        tokio::try_join!(ask_peers(service, &request), service.usage.local_marks(request.clone()))?;

    Ok((replies.into_iter().map(|(_, reply)| reply).chain([own]).collect(), silent))
}

/// The calls of all nodes that respond in time, and the nodes that do not.
pub(super) async fn collect_calls(
    service: &Inner,
    request: RecordsRequest,
) -> Result<(Vec<NodeCalls>, Vec<u64>), Error> {
    let question = CallsQuestion { calls: Some(request.clone()) };
    let peers = ask_peers::<NodeCalls>(service, &question);
    let ((replies, silent), own) = tokio::try_join!(peers, service.calls.answer(request))?;

    let mut all = vec![own];
    for (node, mut reply) in replies {
        reply.node = node;
        all.push(reply);
    }
    Ok((all, silent))
}

/// Answers another node's request for marks or for calls.
pub(super) async fn answer(service: &Inner, request: &[u8]) -> Result<Bytes, PeerFault> {
    let stopped = |error: Error| PeerFault::new(PeerFaultCode::STOPPED, error.to_string());

    let reply = match wire::decode::<CallsQuestion>(request)?.calls {
        Some(calls) => wire::encode(&service.calls.answer(calls).await.map_err(stopped)?),
        None => {
            let marks = service.usage.local_marks(wire::decode(request)?).await;
            wire::encode(&marks.map_err(stopped)?)
        }
    };
    Ok(reply?)
}

/// Asks the other nodes. Every preview does this, so a node that hangs must not delay them all.
async fn ask_peers<R: DeserializeOwned>(
    service: &Inner,
    request: &impl Serialize,
) -> Result<(Vec<(u64, R)>, Vec<u64>), Error> {
    let last_silence = &service.last_usage_silence.0;
    let expects_silence = last_silence.lock().is_some_and(|at| at.elapsed() < SILENCE_EXPECTED);
    let is_short = expects_silence || is_urgent();
    let wait = if is_short { SHORT_PEER_WAIT } else { PEER_WAIT };

    let (replies, silent) = ask_each_member(service, TOPIC, request, wait).await?;

    // Only a full wait shows that a node is silent, rather than slow.
    if silent.is_empty() {
        *last_silence.lock() = None;
    } else if !is_short {
        *last_silence.lock() = Some(Instant::now());
    }
    Ok((replies, silent))
}
