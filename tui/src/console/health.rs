//! The cluster's health in a few words, for the header of every screen and for Home.

use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::ClusterStatus;

use super::model::{Model, Tone};
use super::query::QueryKey;
use super::screens::cluster::is_outdated;
use super::screens::home::is_operator;
use crate::cli::cluster::health::{alarms, lost_quorum, spare_voters};

/// The summary of a lost quorum for users who are not operators.
const OUTAGE: &str = "outage: checks and changes fail";

/// The worst consequence, or that all is well. `None` if that is unknown, or if all is well and the
/// user does not run the cluster.
pub fn summary(model: &Model) -> Option<(Tone, String)> {
    // Without a quorum, a node reports its status only to operators.
    if let Some(error) = model.requests.error(QueryKey::Status) {
        let is_stale = error.to_string().contains("state_unavailable");
        return is_stale.then(|| (Tone::Bad, OUTAGE.to_owned()));
    }

    let status = model.cluster.status.as_ref()?;
    if may_be_operator(model) {
        // An outdated status is no evidence that all is well.
        let (tone, text) = operator_summary(status);
        if tone == Tone::Good && is_outdated(model) { None } else { Some((tone, text)) }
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

fn operator_summary(status: &ClusterStatus) -> (Tone, String) {
    if let Some(consequence) = lost_quorum(status) {
        return (Tone::Bad, consequence.to_owned());
    }

    let running =
        status.nodes.iter().filter(|node| node.error.is_none() && node.state != "shutdown");
    if running.clone().all(|node| node.state != "leader") {
        return (Tone::Bad, "no leader: changes fail".to_owned());
    }

    let running_count = running.count();
    let is_degraded = running_count < status.nodes.len();
    let nodes = format!("{running_count}/{} nodes", status.nodes.len());
    if is_degraded && spare_voters(status) == Some(0) {
        return (Tone::Warn, format!("{nodes}: one more stops checks"));
    }

    match alarms(status).len() {
        0 if is_degraded => (Tone::Warn, nodes),
        0 => (Tone::Good, nodes),
        count => (Tone::Warn, format!("{nodes}, {}", counted(count as u64, "alarm"))),
    }
}
