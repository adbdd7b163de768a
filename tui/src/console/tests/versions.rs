//! The cluster version on the cluster screen and on Home.

use bailiwick_rpc::api::ClusterVersion;

use super::home::{assert_shows, console};
use super::world::retailer;

#[test]
fn the_cluster_screen_follows_a_rolling_upgrade() {
    for size in [(80, 24), (160, 45)] {
        let world = retailer();
        world.set_version(ClusterVersion::V5);
        let mut driver = console(world, size);
        assert_shows(driver.press("8"), &["cluster version 5", "✓ follower"]);

        driver.world.other_builds.set(vec![3]);
        assert_shows(driver.seconds(6), &["mixed builds", "versions 1 to 5: node 3"]);
        assert_shows(driver.press("V"), &["install the new build on every node first"]);

        driver.world.other_builds.set(Vec::new());
        assert_shows(driver.seconds(6), &["upgrade due", "5e1f07c3", "versions 1 to 6"]);
        assert_shows(driver.press("V"), &["cluster version: 5 → 6", "cluster backup"]);
        assert_eq!(driver.world.version(), ClusterVersion::V5);

        assert_shows(driver.type_text("6").press("enter"), &["the upgrade finished"]);
        assert_shows(driver.seconds(1), &["cluster version 6"]);
        assert_shows(driver.press("V"), &["at the newest version"]);
        assert!(!driver.screen().contains("upgrade due"), "{}", driver.screen());
    }
}

#[test]
fn home_says_what_awaits_the_upgrade() {
    let awaited = "only after `cluster upgrade`";
    for (version, is_shown) in [(ClusterVersion::V5, true), (ClusterVersion::V6, false)] {
        let world = retailer();
        world.set_version(version);

        let screen = console(world, (160, 45)).screen();
        assert_eq!(screen.contains(awaited), is_shown, "{screen}");
    }
}
