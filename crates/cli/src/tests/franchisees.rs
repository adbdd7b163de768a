//! An admin sees what belongs to their own places, and nothing of a rival's (UM-3).

use bailiwick_policy::version::ClusterVersion;

use super::in_acme::{done, run};
use super::rules::signed_in;
use crate::exit::Exit;
use crate::testing::Fake;

/// The franchisees `ash` and `birch` are concepts, each with a store and an admin of its name.
fn chain() -> Fake {
    let fake = Fake::acme_at(ClusterVersion::V4);
    done(&fake, "user-group create Cashiers");
    for name in ["ash", "birch"] {
        for line in [
            format!("concept create {name} --name {name}"),
            format!("store create {name}-1 --name {name} --concept {name}"),
            format!("user create {name} --type admin --place concept:{name}"),
            format!("credential create user {name}-key --user {name}"),
        ] {
            done(&fake, &line);
        }
    }
    fake
}

#[test]
fn um_3_a_rule_for_other_places_is_hidden_by_every_route() {
    let fake = chain();
    done(&fake, "store edit ash-1 --zone north");
    for (id, place, later) in [
        ("general", "org", ""),
        ("northern", "zone:north", ""),
        ("own", "store:ash-1", ""),
        ("rival-all", "concept:birch", ""),
        ("rival-later", "store:birch-1", "--from 30d"),
        ("rival-zone", "zone:east", ""),
    ] {
        let terms = format!("--group Cashiers --allow discount/apply --place {place} {later}");
        done(&fake, &format!("rule create {id} {terms}"));
    }

    let ash = signed_in(fake, "ash");
    for read in ["rule list", "policy matrix actions", "user-group show Cashiers"] {
        let seen = done(&ash, &format!("{read} --json")).stdout;
        let shows = |id: &str| seen.contains(&format!("\"{id}"));
        assert!(["general", "northern", "own"].into_iter().all(shows), "{read}: {seen}");
        assert!(!shows("rival"), "{read}: {seen}");
    }
    assert_eq!(run(&ash, "rule show rival-all").exit, Exit::Failed);
}
