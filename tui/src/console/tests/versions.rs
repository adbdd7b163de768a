//! The cluster version on the cluster screen.

use bailiwick_rpc::api::ClusterVersion;

use super::home::{assert_shows, console};
use super::world::retailer;

#[test]
fn the_cluster_screen_follows_a_rolling_upgrade() {
    for size in [(80, 24), (160, 45)] {
        let world = retailer();
        world.set_version(ClusterVersion::V4);
        let mut driver = console(world, size);
        assert_shows(driver.press("8"), &["cluster version 4", "✓ follower"]);

        driver.world.other_builds.set(vec![3]);
        assert_shows(driver.seconds(6), &["mixed builds", "versions 1 to 4: node 3"]);
        assert_shows(driver.press("V"), &["install the new build on every node first"]);

        driver.world.other_builds.set(Vec::new());
        assert_shows(driver.seconds(6), &["upgrade due", "5e1f07c3", "versions 1 to 5"]);
        assert_shows(driver.press("V"), &["cluster version: 4 → 5", "cluster backup"]);
        assert_eq!(driver.world.version(), ClusterVersion::V4);

        assert_shows(driver.type_text("5").press("enter"), &["the upgrade finished"]);
        assert_shows(driver.seconds(1), &["cluster version 5"]);
        assert_shows(driver.press("V"), &["at the newest version"]);
        assert!(!driver.screen().contains("upgrade due"), "{}", driver.screen());
    }
}
