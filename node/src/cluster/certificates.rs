//! New certificates while a node runs: read on SIGHUP and when the files change. Connections that stand go on; a wrong
//! file changes nothing, and is told in the log and as an alarm, as is a certificate that ends soon.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use bailiwick_pdp::task::ticker;
use bailiwick_rpc::renewal::{Expiry, NodeTls};
use tokio::signal::unix::Signal;
use tracing::{error, info, warn};

/// How often the files are read.
const LOOK: Duration = Duration::from_secs(5);
/// How often the log says that a certificate ends soon.
const REMIND: Duration = Duration::from_secs(24 * 3600);

/// Loads new certificates when the files change, and at once on `hangup`. Never returns.
pub async fn reload(tls: Arc<NodeTls>, mut hangup: Signal) {
    let mut looks = ticker(LOOK);
    let mut reminded: Option<Instant> = None;
    loop {
        let asked = tokio::select! {

            _ = looks.tick() => false,
            _ = hangup.recv() => true,
        };
        let (known, reading) = (tls.fault(), tls.clone());
        match tokio::task::spawn_blocking(move || reading.renew()).await {
            Ok(Ok(true)) => {
                info!(until = tls.expiry().day(), "new connections use the new certificate");
                reminded = None;
            }
            Ok(Ok(false)) if asked => {
                info!(until = tls.expiry().day(), "the certificate has not changed")
            }
            Ok(Ok(false)) => {}
            Ok(Err(_)) if !asked && known == tls.fault() => {}
            Ok(Err(why)) => {
                error!(%why, "the new certificate can't be used: the old one stays in use")
            }
            Err(ended) => error!(%ended, "certificates could not be read"),
        }
        if reminded.is_none_or(|at| at.elapsed() >= REMIND) {
            for ending in endings(&tls, SystemTime::now()) {
                warn!("{ending}");
                reminded = Some(Instant::now());
            }
        }
    }
}

/// What an operator should know about the node's certificate and its authority.
pub fn alarms(tls: &NodeTls) -> impl Iterator<Item = String> {
    let fault = tls.fault().map(|why| {
        format!("the new certificate can't be used, and the old one stays in use: {why}")
    });
    fault.into_iter().chain(endings(tls, SystemTime::now()))
}

/// What ends soon, each with what to do.
fn endings(tls: &NodeTls, now: SystemTime) -> impl Iterator<Item = String> {
    let (node, soon) =
        (tls.peers().node(), |expiry: Expiry| expiry.notice(now).filter(|_| expiry.is_late(now)));
    let own = soon(tls.expiry()).map(|told| {
        format!("the certificate {told}: `bailiwick-node certs --dir DIR --renew --node {node}` makes another; put in its place, it is taken without a restart")
    });
    let authority = tls.authority_expiry().and_then(soon).map(|told| {
        format!("the authority {told}: `bailiwick-node certs --dir DIR --renew-authority` makes it last longer; copy ca.pem to every node and caller, and restart the gateways")
    });
    own.into_iter().chain(authority)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_rpc::certs::{AUTHORITY_VALID_FOR, Authority};
    use bailiwick_rpc::tls::{KeyFiles, NodeFiles};

    #[test]
    fn an_authority_that_ends_before_the_nodes_certificate_is_an_alarm() {
        const DAY: Duration = Duration::from_secs(24 * 3600);
        let folder = tempfile::tempdir().expect("a folder");
        let authority = Authority::create("shop").expect("an authority");
        let ca = authority.write(folder.path()).expect("written");
        let end = SystemTime::now() + AUTHORITY_VALID_FOR;
        let issued = authority
            .issue_node_for(1, &["127.0.0.1"], (SystemTime::now() - DAY, end + 690 * DAY))
            .expect("issued");
        let (certificate, key) = issued.write(folder.path(), "n1").expect("written");
        let tls = NodeTls::load(NodeFiles { ca, own: KeyFiles { certificate, key } }, "shop", 1)
            .expect("loaded");
        assert_eq!(endings(&tls, end - 40 * DAY).count(), 0);
        let told: Vec<String> = endings(&tls, end - 10 * DAY - DAY / 2).collect();
        assert!(
            matches!(&told[..], [one] if one.starts_with("the authority") && one.contains("ca.pem` ends in 10 days") && one.contains("--renew-authority")),
            "{told:?}"
        );
    }
}
