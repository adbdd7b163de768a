//! The prefaces that nodes of different builds exchange. The files named after a release were
//! recorded from its binary. Golden files are added, never edited: `GOLDEN_ADD=1` writes new ones.

use std::path::PathBuf;

use bailiwick_model::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::codec::{decode, encode};
use bailiwick_rpc::compatibility::PeerVersions;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::{Accepted, ClientHello, ServerHello};

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/{name}.bin"))
}

fn read(name: &str) -> Vec<u8> {
    std::fs::read(path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

fn golden(name: &str, written: &[u8]) -> Vec<u8> {
    if !path(name).exists() && std::env::var_os("GOLDEN_ADD").is_some() {
        std::fs::write(path(name), written).unwrap();
    }
    let golden = read(name);
    assert_eq!(golden, written, "{name}");
    golden
}

fn read_accepted(name: &str) -> Accepted {
    match decode(&read(&format!("peer-accepted-{name}"))).unwrap() {
        ServerHello::Accepted(accepted) => accepted,
        ServerHello::Refused(refusal) => panic!("{refusal}"),
    }
}

#[test]
fn the_prefaces_of_older_nodes_are_refused_with_the_upgrade_step() {
    let own = PeerVersions::of_state(Some(ClusterVersion::V1));
    for name in ["4a0de200", "empty", "v1", "v2"] {
        let hello: ClientHello = decode(&read(&format!("peer-hello-{name}"))).unwrap();
        assert_eq!(hello.agree(), Ok(1));

        let accepted = read_accepted(name);
        for theirs in [hello.versions, accepted.versions] {
            let refusal = own.check((2, 1), theirs).unwrap_err();
            assert!(refusal.message.contains("9dcfe096"), "{name}: {refusal}");
        }
    }
}

#[test]
fn prefaces_keep_their_encoding() {
    let supports = VersionRange { min: ClusterVersion::V1, max: ClusterVersion::V2 };
    for (name, current) in [("empty", None), ("v1", Some(ClusterVersion::V1))] {
        let versions = PeerVersions { supports, current };
        let hello = ClientHello::new(PEER_SERVICE, "bailiwick-node 0.1.0").with_versions(versions);
        let bytes = golden(&format!("peer-hello-{name}"), &encode(&hello).unwrap());
        assert_eq!(decode::<ClientHello>(&bytes).unwrap(), hello);

        let accepted = Accepted { versions: Some(versions), ..read_accepted("4a0de200") };
        let reply = ServerHello::Accepted(accepted);
        let bytes = golden(&format!("peer-accepted-{name}"), &encode(&reply).unwrap());
        assert_eq!(decode::<ServerHello>(&bytes).unwrap(), reply);
    }
}
