//! An admin sees what belongs to their own places, and nothing of a rival's (UM-3).

use proptest::prelude::*;
use proptest::sample::subsequence;
use serde_json::Value;

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::access_rules::rules::{field, signed_in};
use crate::tests::in_acme::{done, run};

/// The franchisees `ash` and `birch` are concepts, each with a store and an admin of its name.
fn chain() -> Fake {
    let fake = Fake::acme();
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

/// Cashiers may refund. `cal` is one at `ash-1`, `bea` at `birch-1`, and `gil` at `sold-1`.
fn staffed_chain() -> Fake {
    let fake = chain();
    for line in [
        "rule create refund --group Cashiers --allow refund/issue --if 'resource.amount in 0..50'",
        "user-group create Leads",
        "rule create void --group Leads --allow sale/void",
        "user create cal --place store:ash-1 --group Cashiers",
        "user create bea --place store:birch-1 --group Cashiers",
        "store create sold-1 --name Sold --concept birch",
        "user create gil --place store:sold-1 --group Cashiers",
    ] {
        done(&fake, line);
    }
    fake
}

#[test]
fn who_can_counts_the_hidden_users_at_ones_own_places() {
    let fake = staffed_chain();
    let hidden = |fake: &Fake, flags: &str| {
        let ash = signed_in(fake.copy(), "ash");
        field(&ash, &format!("who-can refund/issue {flags}"), "hidden_users").as_u64().unwrap()
    };
    let before = hidden(&fake, "");

    done(&fake, "user create boss --type admin --place store:ash-1 --group Cashiers");
    done(&fake, "user-group members add Cashiers bea --place store:ash-1");
    done(&fake, "user create rival --type admin --place store:birch-1 --group Cashiers");
    assert_eq!(hidden(&fake, ""), before + 2);
    assert_eq!(hidden(&fake, "--place store:ash-1"), before + 2);

    let seen = done(&signed_in(fake, "ash"), "who-can refund/issue");
    assert!(seen.stdout.contains("more users whom you may not see"), "{seen:?}");
    assert!(!seen.stdout.contains("boss") && !seen.stdout.contains("bea"), "{seen:?}");
}

/// Changes of what only `birch` and the owners see. Those that lack an earlier one are refused.
const HIDDEN_CHANGES: &[&str] = &[
    "user create rival-1 --place store:birch-1 --group Cashiers",
    "user create rival-2 --type admin --place store:birch-1 --group Cashiers",
    "user edit bea --name Rival --email rival@birch.example",
    "user suspend bea",
    "user remove rival-1 --reason rivalry",
    "store create rival-3 --name Rival --concept birch",
    "store edit birch-1 --name Rival",
    "store suspend birch-1",
    "till create birch-1/rival",
    "store hours set store:birch-1 --open 'Sun 10:00-16:00'",
    "rule limit refund --place store:birch-1 --up-to 900",
    "rule create rival --group Cashiers --allow sale/void --place concept:birch",
    "user-group members add Cashiers birch --place store:birch-1 --until 7d",
    "user suspend birch --when 3d",
    "user invite bea",
    "rule limit refund --place concept:birch --up-to 20",
    "rule create rival-refund --group Cashiers --allow refund/issue --place store:birch-1",
    "rule edit void --except-place store:birch-1",
    "user suspend gil --reason rivalry",
    "user edit gil --external-id rival",
];

/// What follows the hidden changes: `ash` lends a cashier to `birch`, and buys a store whose only
/// cashier is suspended.
const SHARED_CHANGES: &[&str] = &[
    "user-group members add Cashiers cal --place store:birch-1 --until 7d",
    "user suspend gil",
    "user edit gil --external-id ''",
    "store move sold-1 --to concept:ash",
];

const READS: &[&str] = &[
    "whoami",
    "user list",
    "user list rival",
    "user show bea",
    "user show rival-1",
    "user-group list",
    "user-group show Cashiers",
    "store list",
    "store show birch-1",
    "store hours list",
    "concept list",
    "rule list",
    "rule show rival",
    "credential list",
    "schedule list",
    "proposal list",
    "audit list --limit 100",
    "policy matrix actions",
    "policy matrix users",
    "who-can refund/issue",
    "who-can sale/void",
    "who-can refund/issue --place store:birch-1",
    "what-can cal",
    "explain cal refund/issue amount=80",
    "explain cal refund/issue amount=5 --place org",
    "user show cal",
    "rule show refund",
    "rule list --user cal",
    "policy compare cal ash",
    "user suspend cal --dry-run",
    "audit list --object user:gil",
    "check user:rival-1 refund/issue amount=5",
];

fn remove_revisions(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            let is_volatile = |name: &str| ["receipt", "request_id"].contains(&name);
            fields.retain(|name, _| !name.ends_with("revision") && !is_volatile(name));
            fields.values_mut().for_each(remove_revisions);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_revisions),
        _scalar => {}
    }
}

fn read_as_ash(fake: &Fake, read: &str) -> (Exit, Value) {
    let seen = run(&signed_in(fake.copy(), "ash"), &format!("{read} --json"));
    assert_ne!(seen.exit, Exit::Usage, "{read}: {seen:?}");

    let mut json = serde_json::from_str(&seen.stdout).unwrap_or(Value::String(seen.stderr));
    remove_revisions(&mut json);
    (seen.exit, json)
}

#[test]
fn hidden_changes_leave_every_read_unchanged() {
    let start = staffed_chain();
    let share = |fake: &Fake| SHARED_CHANGES.iter().for_each(|change| _ = done(fake, change));
    let before = start.copy();
    share(&before);
    let seen_before = Vec::from_iter(READS.iter().map(|read| read_as_ash(&before, read)));

    proptest!(|(changes in subsequence(HIDDEN_CHANGES, 4..=HIDDEN_CHANGES.len()))| {
        let after = start.copy();
        for change in changes {
            prop_assert_ne!(run(&after, change).exit, Exit::Usage, "{}", change);
        }
        prop_assert!(after.revision() > start.revision());
        share(&after);

        for (read, expected) in READS.iter().zip(&seen_before) {
            prop_assert_eq!(expected, &read_as_ash(&after, read), "{}", read);
        }
    });
}

#[test]
fn a_new_admin_does_not_read_about_staff_who_were_removed_earlier() {
    let fake = chain();
    done(&fake, "user create gil --place store:ash-1");
    done(&fake, "user remove gil --reason theft");

    let fake = fake.later(60_000);
    done(&fake, "user create buyer --type admin --place store:ash-1");
    done(&fake, "credential create user buyer-key --user buyer");

    for (admin, reads) in [("ash", true), ("buyer", false)] {
        let log = done(&signed_in(fake.copy(), admin), "audit list --limit 100").stdout;
        assert_eq!(log.contains("theft"), reads, "{admin}: {log}");
    }
}

/// The reason itself is the decision's, which depends on all rules.
#[test]
fn an_explanation_names_no_rule_of_a_rival() {
    let fake = staffed_chain();
    done(&fake, "rule create rival --group Cashiers --allow sale/void --place concept:birch");
    let explain = |fake: &Fake| run(fake, "explain cal sale/void --json").stdout;
    assert!(explain(&fake).contains("rule:rival"));

    let seen = explain(&signed_in(fake, "ash"));
    assert!(
        seen.contains("rule:void") && !seen.contains("rival") && !seen.contains("birch"),
        "{seen}"
    );
}

#[test]
fn a_loan_shows_its_holder_the_hosts_rules_and_tells_their_admin_that_some_are_omitted() {
    let fake = staffed_chain();
    done(&fake, "rule limit refund --place birch-1 --up-to 777");
    done(&fake, "user-group members add Cashiers cal --place birch-1");
    done(&fake, "credential create user cal-key --user cal");
    assert!(done(&signed_in(fake.copy(), "cal"), "what-can").stdout.contains("777"));

    let ash = signed_in(fake, "ash");
    assert!(!done(&ash, "what-can cal").stdout.contains("birch-1"));
    let preview = done(&ash, "user suspend cal --dry-run");
    assert!(preview.stderr.contains("work at places that you cannot see"), "{preview:?}");
}

#[test]
fn a_sale_warns_of_the_staff_whom_it_hides_from_both_owners() {
    let fake = staffed_chain();
    done(&fake, "user create pat --place birch-1,sold-1");
    done(&fake, "user create roving --place ash-1,sold-1");

    let warnings = done(&fake, "store move sold-1 --to concept:ash").stderr;
    assert!(
        warnings.contains("neither side's admins can see or suspend them: `user:pat`;"),
        "{warnings}"
    );

    done(&fake, "user edit pat --place birch-1");
    assert!(done(&signed_in(fake, "birch"), "user list").stdout.contains("pat"));
}

#[test]
fn a_movers_new_admin_does_not_see_their_earlier_loans() {
    let fake = staffed_chain();
    done(&fake, "user-group members add Leads bea --place sold-1 --until 3d --reason shortfall");
    done(&fake, "user-group members remove Leads bea --place sold-1");
    done(&fake, "user move bea --to ash-1");

    let (_, history) = read_as_ash(&fake, "audit list --object user:bea");
    assert!(!history.to_string().contains("sold-1"), "{history}");
    assert!(read_as_ash(&fake, "user show bea").0 == Exit::Done);
}

#[test]
fn a_denial_without_an_amount_names_the_limit_at_the_persons_store() {
    let fake = staffed_chain();
    done(&fake, "rule limit refund --place birch-1 --up-to 333");
    assert!(run(&fake, "check bea refund/issue").stdout.contains("up to 333"));
}
