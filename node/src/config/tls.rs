//! Which TLS files a node uses for its clients and for its peers.

use bailiwick_rpc::tls::{KeyFiles, NodeFiles, NodeSettings};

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

    pub(super) fn check(&self) -> Result<(), String> {
        if self.peer_certificate.is_some() != self.peer_key.is_some() {
            return Err("set both `tls.peer_certificate` and `tls.peer_key`, or neither".to_owned());
        }
        Ok(())
    }
}
