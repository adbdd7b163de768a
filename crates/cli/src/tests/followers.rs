//! The `follower` commands.

use super::assert_has;
use super::in_acme::{done, run};
use crate::testing::Fake;

#[test]
fn an_edit_keeps_the_other_settings_and_announces_a_loss() {
    let fake = Fake::acme();
    done(&fake, "credential create enforcement-point portal");
    done(&fake, "follower create pc --place org --enforcement-point portal");
    done(&fake, "follower edit --all --offline-for 2d");
    let edited = done(&fake, "follower edit pc --enforcement-point ''");
    assert_has(&edited.stderr, "refuse an enforcement point");
    assert_has(&done(&fake, "follower list").stdout, "48h");
    assert_has(&run(&fake, "follower revoke portal").stderr, "does not exist");
}

#[test]
fn a_new_follower_without_an_enforcement_point_gets_a_warning() {
    let fake = Fake::acme();
    let alone = done(&fake, "follower create alone --place org");
    assert_has(&alone.stderr, "without an enforcement point");

    done(&fake, "credential create enforcement-point portal");
    let called = done(&fake, "follower create pc --place org --enforcement-point portal");
    assert!(!called.stderr.contains("warning"), "{}", called.stderr);
}

#[test]
fn a_key_that_may_be_in_use_is_retired_only_by_force() {
    let fake = Fake::acme();
    done(&fake, "follower create pc --place org");
    done(&fake, "follower rotate-key pc");
    assert_has(&done(&fake, "credential list").stdout, "follower key");

    assert_has(&run(&fake, "follower retire-keys --all").stderr, "keys of `pc` stay valid");
    assert_has(&done(&fake, "follower retire-keys pc --force").stderr, "gets no more changes");
    assert_has(&run(&fake, "follower retire-keys pc --force").stderr, "no old keys");
}

#[test]
fn the_list_of_credentials_tells_a_follower_from_a_gateway() {
    let fake = Fake::acme();
    done(&fake, "follower create shop-pc --place org");
    let table = done(&fake, "credential list").stdout;
    let row = table.lines().find(|line| line.starts_with("shop-pc")).expect("a row");
    assert!(!row.contains("enforcement-point"), "{table}");

    let listed = done(&fake, "credential list --json").json();
    let items = listed["items"].as_array().expect("items");
    let item = items.iter().find(|item| item["id"] == "shop-pc").expect("an item");
    assert_eq!(item["kind"], "enforcement-point");
    assert_eq!(item["follower"]["place"], "org");
}
