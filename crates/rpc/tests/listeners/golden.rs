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

fn released_accepted() -> Accepted {
    match decode(&read("peer-accepted-4a0de200")).unwrap() {
        ServerHello::Accepted(accepted) => accepted,
        ServerHello::Refused(refusal) => panic!("{refusal}"),
    }
}

#[test]
fn the_prefaces_of_4a0de200_are_accepted_at_version_1_only() {
    let hello: ClientHello = decode(&read("peer-hello-4a0de200")).unwrap();
    assert_eq!(hello.agree(), Ok(1));
    assert_eq!(encode(&hello).unwrap(), read("peer-hello-4a0de200"));
    let accepted = released_accepted();
    for (rules, versions) in [(hello.rules, hello.versions), (accepted.rules, accepted.versions)] {
        let check = |version| PeerVersions::of_state(Some(version)).check((2, 1), rules, versions);
        assert_eq!(check(ClusterVersion::V1), Ok(VersionRange::UNVERSIONED));
        assert!(check(ClusterVersion::V2).is_err());
    }
}

#[test]
fn prefaces_with_cluster_versions_keep_their_encoding() {
    let supports = VersionRange { min: ClusterVersion::V1, max: ClusterVersion::V2 };
    for (name, current, rules) in [("empty", None, 15), ("v1", Some(1), 15), ("v2", Some(2), 0)] {
        let versions = PeerVersions { supports, current: current.map(ClusterVersion) };
        let hello = ClientHello::new(PEER_SERVICE, "bailiwick-node 0.1.0").with_versions(versions);
        assert_eq!(hello.rules, rules);
        let bytes = golden(&format!("peer-hello-{name}"), &encode(&hello).unwrap());
        assert_eq!(decode::<ClientHello>(&bytes).unwrap(), hello);

        let accepted = Accepted { rules, versions: Some(versions), ..released_accepted() };
        let reply = ServerHello::Accepted(accepted);
        let bytes = golden(&format!("peer-accepted-{name}"), &encode(&reply).unwrap());
        assert_eq!(decode::<ServerHello>(&bytes).unwrap(), reply);
    }
}
