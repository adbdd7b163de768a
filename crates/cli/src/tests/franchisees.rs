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

#[test]
fn a_buyer_reads_the_history_of_only_the_staff_who_remain() {
    let sales = ["store move ash-1 --to concept:birch", "concept edit ash --parent birch"];
    for (sale, audits) in sales.into_iter().flat_map(|sale| [(sale, false), (sale, true)]) {
        let fake = chain();
        if audits {
            done(&fake, "permission-set create Auditing --grant Administration/Audit=V");
            done(&fake, "user sets add birch Auditing --place concept:birch");
        }
        for name in ["gil", "mo", "stu"] {
            done(&fake, &format!("user create {name} --place store:ash-1"));
        }
        done(&fake, "user remove gil --reason theft");
        done(&fake, "user move mo --to store:east-1");
        done(&fake, sale);

        let log = done(&signed_in(fake, "birch"), "audit list --limit 100 --json").stdout;
        assert!(log.contains("user:stu"), "{log}");
        assert!(!["user:gil", "theft", "user:mo"].iter().any(|it| log.contains(it)), "{log}");
    }
}

#[test]
fn an_admin_keeps_their_own_entries_about_a_removed_user() {
    let ash = signed_in(chain(), "ash");
    done(&ash, "user create gil --place store:ash-1");
    done(&ash, "user remove gil --reason theft");

    let owner = ash.acting_as("operator-1".parse().unwrap());
    done(&owner, "store edit ash-1 --name Renamed");

    let log = done(&signed_in(owner, "ash"), "audit list --limit 100").stdout;
    assert!(log.contains("theft"), "{log}");
}

#[test]
fn view_on_all_users_includes_the_first_owner_who_has_no_places() {
    let fake = chain();
    done(&fake, "permission-set create Viewing --grant Administration/Users=V");
    done(&fake, "user edit ash --place org");
    done(&fake, "user sets add ash Viewing --place org");
    done(&fake, "user sets add birch Viewing --place concept:birch");

    for (admin, sees_owner) in [("ash", true), ("birch", false)] {
        let list = done(&signed_in(fake.copy(), admin), "user list --where type:owner").stdout;
        assert_eq!(list.contains("ada"), sees_owner, "{admin}: {list}");
    }
}
