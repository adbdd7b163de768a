//! Checks a release's follower and CLI against a cluster with objects that the release lacks.

use bailiwick_node::lease::{POLL_PATH, Packed, Poll, Update};
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_storage::codec::strict;
use serde_json::json;

use super::sandbox::Node;
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, data, follower, read};

const UPGRADE: &[&str] = &[
    "cluster upgrade --yes",
    "hours set org --open 'Mon-Sun 00:00-24:00'",
    "hours set store:north-7 --date 2090-12-25 --closed",
    "user-group create Relief",
    "user-group create Leads",
    "user-group may-assign add Leads Relief",
    "user-group members add Relief lou --place zone:north --until 7d",
    "rule set count --group Relief --allow drawer/count --if 'store is open' \
     --except-place store:north-8",
    "check --subject user:lou --table drawer --do count --place store:north-7",
];

/// Asserts that a copy has only what its poll can decode, also after an upgrade or a rollback of
/// the follower, and that the node reports what it omits.
pub async fn check_polls(release: &Release, programs: &Programs) {
    let (cluster, _node) = start_upgraded(release, programs).await;

    for version in [None, Some(VersionRange::SUPPORTED.max), None] {
        let needed = version_of_copy(&cluster, &Poll { version, ..Poll::default() }).await;
        // Local limits reach a follower as rules, so no copy needs version 5.
        assert_eq!(needed, if version.is_some() { ClusterVersion::V4 } else { ClusterVersion::V3 });

        let is_outdated = version.is_none();
        let alarms = cluster.client().node_status(0, false).await.expect("a status").alarms;
        assert_eq!(alarms.concat().contains("a follower is too old"), is_outdated, "{alarms:?}");
        run(&cluster, &format!("follower list until:/followers/0/outdated={is_outdated}")).await;
    }
}

/// Asserts that the release's follower denies what only a rule grants, and receives a revocation.
pub async fn check_follower(release: &Release, old: &Programs, new: &Programs) {
    let (cluster, _node) = start_upgraded(release, new).await;
    let shop = follower::create_shop(&cluster, old).await;
    let _follower = follower::start(&shop, &cluster.addresses[0].web).await;
    wait_for_decision(&shop, ("payback", "issue"), true).await;
    wait_for_decision(&shop, ("drawer", "count"), false).await;

    run(&cluster, "suspend user lou").await;
    wait_for_decision(&shop, ("payback", "issue"), false).await;
}

/// Asserts that the release's CLI omits the newer objects from an export, and that applying the
/// export changes nothing.
pub async fn check_export(release: &Release, old: &Programs, new: &Programs) {
    let (mut cluster, _node) = start_upgraded(release, new).await;
    let before = export(&cluster, "before.yaml").await;
    assert!(before.contains("drawer/count"), "{before}");

    cluster.programs = old.clone();
    let exported = export(&cluster, "old.yaml").await;
    assert!(!exported.contains("drawer/count"), "{exported}");
    run(&cluster, "apply old.yaml --prune --yes").await;

    cluster.programs = new.clone();
    assert_eq!(export(&cluster, "after.yaml").await, before);
}

async fn start_upgraded(release: &Release, programs: &Programs) -> (Sandbox, Node) {
    let cluster = Sandbox::new(release, programs, 1).await;
    let node = data::start_from(&cluster, data::STOPPED).await;
    for command in UPGRADE {
        run(&cluster, command).await;
    }
    (cluster, node)
}

async fn run(cluster: &Sandbox, command: &str) {
    let result = Shell::new(cluster, Detail::Values).run(&format!("bailiwick {command}")).await;
    assert_eq!(result["exit"], 0, "{command}: {result}");
}

/// Exports the organisation to a file, and returns that without its comments.
async fn export(cluster: &Sandbox, file: &str) -> String {
    Shell::new(cluster, Detail::Shape).run(&format!("no-json bailiwick export org {file}")).await;

    let text = read(&cluster.path(file));
    text.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect()
}

/// The cluster version that a follower must support to decode the copy that a poll gets.
async fn version_of_copy(cluster: &Sandbox, poll: &Poll) -> ClusterVersion {
    let reply = follower::post(cluster, POLL_PATH, strict::to_named(poll).into()).await;
    let update: Update = rmp_serde::from_slice(&reply).expect("an update");

    let parts = update.parts.into_iter().map(|part| Packed::from(part).unpack().expect("a part"));
    let features = parts.flat_map(|part| part.objects).filter_map(|object| object.feature());
    features.map(|feature| feature.version).max().unwrap_or_default()
}

async fn wait_for_decision(shop: &Sandbox, (kind, action): (&str, &str), decision: bool) {
    let properties = json!({"place": "store:north-7", "amount": 20});
    let request = json!({
        "subject": {"type": "user", "id": "lou"},
        "action": {"name": action},
        "resource": {"type": kind, "id": "1", "properties": properties},
    });
    let step = format!(
        "POST plain:/access/v1/evaluation as=gateway 'json={request}' until:/decision={decision}"
    );
    Shell::new(shop, Detail::Values).run(&step).await;
}
