//! Reloads the certificates on SIGHUP and when their files change. Open connections are unaffected.
//! An invalid file is ignored, and is reported in the log and as an alarm, as is a certificate that
//! expires soon.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use bailiwick_pdp::task::ticker;
use bailiwick_rpc::renewal::{Expiry, NodeTls};
use futures::StreamExt;
use futures::stream::BoxStream;
use tracing::{error, info, warn};

use super::{Alarm, AlarmKind};

/// How often the files are read.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often the warning about an expiring certificate is logged.
const REMINDER_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Loads new certificates when the files change, and at once on `hangup`. Never returns.
pub async fn reload(tls: Arc<NodeTls>, mut hangup: BoxStream<'static, ()>) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut reminded: Option<Instant> = None;
    loop {
        let is_signalled = tokio::select! {
            _ = ticks.tick() => false,
            _ = hangup.next() => true,
        };

        if reload_once(&tls, is_signalled).await {
            reminded = None;
        }

        if reminded.is_none_or(|at| at.elapsed() >= REMINDER_INTERVAL) {
            for warning in expiry_warnings(&tls, SystemTime::now()) {
                warn!("{warning}");
                reminded = Some(Instant::now());
            }
        }
    }
}

/// Returns whether a new certificate was loaded. Unless an operator has sent the signal, an
/// unchanged certificate or a repeated error is not logged.
async fn reload_once(tls: &Arc<NodeTls>, is_signalled: bool) -> bool {
    let previous_error = tls.fault();
    let reading = tls.clone();
    match tokio::task::spawn_blocking(move || reading.renew()).await {
        Ok(Ok(true)) => {
            info!(until = tls.expiry().day(), "certificate reloaded");
            return true;
        }
        Ok(Ok(false)) if is_signalled => {
            info!(until = tls.expiry().day(), "certificate unchanged")
        }
        Ok(Ok(false)) => {}
        Ok(Err(_)) if !is_signalled && previous_error == tls.fault() => {}
        Ok(Err(reason)) => {
            error!(error = %reason, "cannot load the new certificate, keeping the old one")
        }
        Err(error) => error!(%error, "certificate reload task failed"),
    }
    false
}

/// The alarms for the node's certificate and its CA.
pub fn alarms(tls: &NodeTls) -> impl Iterator<Item = Alarm> {
    let fault = tls.fault().map(|reason| {
        format!("cannot load the new certificate, so the old one remains in use: {reason}")
    });
    let expiring = AlarmKind::CertificateExpiry.each(expiry_warnings(tls, SystemTime::now()));
    AlarmKind::CertificateReload.each(fault).chain(expiring)
}

/// A warning with a suggested fix for each certificate that expires soon.
fn expiry_warnings(tls: &NodeTls, now: SystemTime) -> impl Iterator<Item = String> {
    let soon = |expiry: Expiry| expiry.notice(now).filter(|_| expiry.is_late(now));
    let which = if tls.peers().is_shared() {
        "--shared".to_owned()
    } else {
        format!("--node {}", tls.peers().node())
    };

    let own = soon(tls.expiry()).map(|notice| {
        format!(
            "the certificate {notice}: renew it with `bailiwick-node certs --dir DIR --renew \
             {which}` and replace the file; the node reloads it without a restart"
        )
    });
    let authority = tls.authority_expiry().and_then(soon).map(|notice| {
        format!(
            "the CA certificate {notice}: renew it with `bailiwick-node certs --dir DIR \
             --renew-ca`, copy ca.pem to every node and client, and restart the gateways"
        )
    });
    own.into_iter().chain(authority)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_rpc::certs::{AUTHORITY_VALID_FOR, Authority};
    use bailiwick_rpc::tls::{KeyFiles, NodeFiles};

    #[test]
    fn a_ca_that_expires_before_the_node_certificate_raises_an_alarm() {
        const DAY: Duration = Duration::from_secs(24 * 3600);
        let directory = tempfile::tempdir().expect("a directory");
        let authority = Authority::create("shop").expect("a CA");
        let ca = authority.write(directory.path()).expect("written");
        let ca_expiry = SystemTime::now() + AUTHORITY_VALID_FOR;
        let issued = authority
            .issue_node_for(1, &["127.0.0.1"], (SystemTime::now() - DAY, ca_expiry + 690 * DAY))
            .expect("issued");
        let (certificate, key) = issued.write(directory.path(), "n1").expect("written");
        let tls = NodeTls::load(NodeFiles { ca, own: KeyFiles { certificate, key } }, "shop", 1)
            .expect("loaded");
        assert_eq!(expiry_warnings(&tls, ca_expiry - 40 * DAY).count(), 0);
        let warnings: Vec<String> = expiry_warnings(&tls, ca_expiry - 10 * DAY - DAY / 2).collect();
        assert!(
            matches!(&warnings[..], [one] if one.starts_with("the CA certificate")
                && one.contains("ca.pem` expires in 10 days")
                && one.contains("--renew-ca")),
            "{warnings:?}"
        );
    }
}
