//! The cluster's health in a few words, for the header of every screen and for Home.

use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::ClusterStatus;

use super::model::{Model, Tone};
use super::query::QueryKey;
use super::screens::cluster::is_outdated;
use super::screens::home::is_operator;
use crate::cli::cluster::health::{alarms, lost_quorum, spare_voters};

/// What someone who does not run the cluster is told of a lost quorum.
const OUTAGE: &str = "outage: checks and changes fail";

/// The worst consequence, or that all is well. `None` if that is unknown, or if all is well and the
/// user does not run the cluster.
pub fn summary(model: &Model) -> Option<(Tone, String)> {
    // Without a quorum, a node tells its status only to operators.
    if let Some(error) = model.requests.error(QueryKey::Status) {
        let is_stale = error.to_string().contains("state_unavailable");
        return is_stale.then(|| (Tone::Bad, OUTAGE.to_owned()));
    }

    let status = model.cluster.status.as_ref()?;
    if may_be_operator(model) {
        Some(for_operator(status)).filter(|(tone, _)| *tone != Tone::Good || !is_outdated(model))
    } else if lost_quorum(status).is_some() {
        Some((Tone::Bad, OUTAGE.to_owned()))
    } else {
        // Alarms are left out: most are about credentials, quotas or other organisations.
        let has_unreachable = status.nodes.iter().any(|node| node.error.is_some());
        has_unreachable.then(|| (Tone::Warn, "a server is down; service continues".to_owned()))
    }
}

/// Without a quorum, no node tells a caller who they are, and only an operator gets a status.
pub fn may_be_operator(model: &Model) -> bool {
    model.who.is_none() || is_operator(model).is_ok()
}

/// Whether checks or changes fail.
pub fn is_outage(model: &Model) -> bool {
    summary(model).is_some_and(|(tone, _)| tone == Tone::Bad)
}

fn for_operator(status: &ClusterStatus) -> (Tone, String) {
    if let Some(consequence) = lost_quorum(status) {
        return (Tone::Bad, consequence.to_owned());
    }

    let running = status.nodes.iter().filter(|it| it.error.is_none() && it.state != "shutdown");
    if running.clone().all(|node| node.state != "leader") {
        return (Tone::Bad, "no leader: changes fail".to_owned());
    }

    let up = running.count();
    let nodes = format!("{up}/{} nodes", status.nodes.len());
    match alarms(status).len() {
        _ if up < status.nodes.len() && spare_voters(status) == Some(0) => {
            (Tone::Warn, format!("{nodes}: one more stops checks"))
        }
        0 if up < status.nodes.len() => (Tone::Warn, nodes),
        0 => (Tone::Good, nodes),
        count => (Tone::Warn, format!("{nodes}, {}", counted(count as u64, "alarm"))),
    }
}
