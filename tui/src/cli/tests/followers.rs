//! The `follower` commands.

use bailiwick_policy::version::ClusterVersion;

use super::assert_has;
use super::in_acme::{done, run};
use crate::testing::Fake;

#[test]
fn an_edit_keeps_the_other_settings_and_announces_a_loss() {
    let fake = Fake::acme_at(ClusterVersion::V3);
    done(&fake, "credential create enforcement-point portal");
    done(&fake, "follower create pc --place org --enforcement-point portal");
    done(&fake, "follower edit --all --offline-for 2d");
    let edited = done(&fake, "follower edit pc --enforcement-point ''");
    assert_has(&edited.stderr, "refuse an enforcement point");
    assert_has(&done(&fake, "follower list").stdout, "48h");
    assert_has(&run(&fake, "follower revoke portal").stderr, "does not exist");
}

#[test]
fn a_follower_needs_cluster_version_3() {
    let refused = run(&Fake::acme_at(ClusterVersion::V2), "follower create pc --place org");
    assert_has(&refused.stderr, "a follower requires cluster version 3");
}
