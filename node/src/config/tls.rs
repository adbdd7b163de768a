//! Which TLS files a node uses for its clients and for its peers.

use bailiwick_rpc::tls::{KeyFiles, NodeFiles, NodeSettings, read_certificates};

use super::Tls;

impl Tls {
    /// The settings from which the node loads its certificates.
    pub fn settings(&self) -> NodeSettings {
        let own = KeyFiles { certificate: self.certificate.clone(), key: self.key.clone() };
        let for_peers = self.peer_certificate.clone().zip(self.peer_key.clone());
        let peers = NodeFiles {
            ca: self.peer_ca.as_ref().unwrap_or(&self.ca).clone(),
            own: for_peers.map_or(own.clone(), |(certificate, key)| KeyFiles { certificate, key }),
        };
        let callers = NodeFiles { ca: self.ca.clone(), own };
        NodeSettings { callers, peers, peer_name: self.peer_name.clone() }
    }

    /// If an intermediate CA has issued the node's certificate, the root in `ca` may have others,
    /// whose users could pose as nodes. Unreadable files are reported when they are loaded.
    pub(super) fn check_peer_ca(&self) -> Result<(), String> {
        let peers = self.settings().peers;
        let chain = read_certificates(&peers.own.certificate).unwrap_or_default();
        let trusted = read_certificates(&peers.ca).unwrap_or_default();

        let has_intermediate = chain.iter().skip(1).any(|issuer| !trusted.contains(issuer));
        if self.peer_ca.is_some() || !has_intermediate {
            return Ok(());
        }
        Err("`tls.peer_ca` is required, because every intermediate CA of `tls.ca` could issue a \
             node's certificate: set it to the cluster's own intermediate, or to the root if that \
             serves only this cluster"
            .to_owned())
    }

    pub(super) fn check(&self) -> Result<(), String> {
        if self.peer_certificate.is_some() != self.peer_key.is_some() {
            return Err("set both `tls.peer_certificate` and `tls.peer_key`, or neither".to_owned());
        }
        Ok(())
    }
}
