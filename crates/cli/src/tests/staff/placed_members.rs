//! `user-group members --place` and `user-group may-assign`.

use bailiwick_rpc::api::{At, PlacedMemberFilter};
use futures::executor::block_on;
use serde_json::json;

use crate::context::rows;
use crate::tests::access_rules::rules::{assert_fails, field, may_refund, shop, signed_in};
use crate::tests::in_acme::done;
use crate::tests::{Exit, assert_has};

const LOAN: &str = "user-group members add Cashiers kim --place store:east-1";

#[test]
fn a_loan_ends_without_affecting_the_home_store() {
    let fake = shop();
    assert!(!may_refund(&fake, "east-1", 20));
    assert_has(&done(&fake, &format!("{LOAN} --until 1h")).stderr, "access ends on ");
    assert!(may_refund(&fake, "east-1", 20));

    let removed = fake.copy();
    done(&removed, "user-group members remove Cashiers kim --place store:east-1");
    let expired = fake.later(3_600_000);
    expired.apply_time_limits();

    for fake in [removed, expired] {
        assert!(!may_refund(&fake, "east-1", 20));
        assert!(may_refund(&fake, "north-7", 20));
    }
}

#[test]
fn set_keeps_a_loan_and_remove_ends_it() {
    let fake = shop();
    done(&fake, LOAN);

    assert_has(&done(&fake, "user-group members set Cashiers").stderr, "warning: ");
    assert!(may_refund(&fake, "east-1", 20));

    done(&fake, "user-group members remove Cashiers kim");
    assert!(!may_refund(&fake, "east-1", 20));
}

#[test]
fn a_loan_is_shown_apart_from_ordinary_memberships() {
    let fake = shop();
    let until = "2099-01-01T00:00:00Z";
    done(
        &fake,
        &format!("user-group members add Cashiers max --place store:east-1 --until {until}"),
    );

    let user = done(&fake, "--json user show max").json();
    let loan = json!({"group": "cashiers", "place": "store:east-1", "until": until});
    assert_eq!(user["placed_memberships"], json!([loan]));
    assert_eq!(user["groups"], json!([{"group": "managers"}]));
    assert_eq!(user["places"], json!(["store:north-7"]));
    assert_eq!(user["rules"][0]["id"], "till-refund");

    let group = done(&fake, "--json user-group show Cashiers").json();
    let member = json!({"user": "max", "name": "max", "place": "store:east-1", "until": until});
    assert_eq!(group["placed_members"], json!([member]));
    assert_eq!(group["members"], json!([{"user": "kim", "name": "kim"}]));

    let entry = format!("audit show {}", fake.revision());
    for line in ["user show max", "user-group show Cashiers", &entry] {
        assert_has(&done(&fake, line).stdout, &format!(" at store:east-1 until {until}"));
    }
}

#[test]
fn an_admin_sees_the_loans_of_their_own_staff_only() {
    let fake = shop();
    done(&fake, LOAN);
    done(&fake, "user create eve --place store:east-1");
    done(&fake, "user-group members add Cashiers eve --place store:north-7");
    let admin = signed_in(fake, "max");

    let org = "acme".parse().unwrap();
    let users = |filter: PlacedMemberFilter| {
        let reply = block_on(rows::read_all(&admin, &org, filter, At::Local)).ok()?;
        Some(reply.rows.iter().map(|row| row.user.as_str()).collect::<Vec<_>>().join(","))
    };
    let all = PlacedMemberFilter::default;
    for (filter, expected) in [
        (all(), Some("kim")),
        (PlacedMemberFilter { group: "cashiers".parse().ok(), ..all() }, Some("kim")),
        (PlacedMemberFilter { place: "store:east-1".parse().ok(), ..all() }, Some("kim")),
        (PlacedMemberFilter { place: "store:north-7".parse().ok(), ..all() }, Some("")),
        (PlacedMemberFilter { user: "kim".parse().ok(), ..all() }, Some("kim")),
        (PlacedMemberFilter { user: "eve".parse().ok(), ..all() }, None),
    ] {
        assert_eq!(users(filter.clone()).as_deref(), expected, "{filter:?}");
    }
}

#[test]
fn arguments_that_contradict_a_place_are_refused() {
    let fake = shop();
    for (arguments, message) in [
        ("add Cashiers kim --widen-to store:east-1", "cannot be used with"),
        ("remove Cashiers kim --until 1d", "cannot be used with"),
        ("set Cashiers kim", "unexpected argument '--place'"),
        ("add Cashiers kim application:erp", "name only users"),
    ] {
        let line = format!("user-group members {arguments} --place store:east-1");
        assert_fails(&fake, &line, Exit::Usage, message);
    }
}

#[test]
fn may_assign_lets_a_manager_hire_a_cashier() {
    let fake = shop();
    done(&fake, "user create lee --place store:north-7");
    let hire = "user-group members add Cashiers lee";
    assert_fails(&signed_in(fake.copy(), "max"), hire, Exit::Failed, "delegation_exceeds_own");

    done(&fake, "user-group may-assign add Managers Cashiers");
    let admin = signed_in(fake, "max");
    assert_eq!(field(&admin, hire, "changed"), true);

    let list = "user-group may-assign list";
    let expected = json!([{"group": "managers", "may_assign": ["cashiers"]}]);
    assert_eq!(field(&admin, list, "user_groups"), expected);
    assert_eq!(field(&admin, &format!("{list} Cashiers"), "user_groups"), json!([]));
    assert_eq!(field(&signed_in(admin, "kim"), list, "user_groups"), json!([]));
}

#[test]
fn assignable_groups_are_added_removed_and_replaced() {
    let fake = shop();
    done(&fake, "user-group create Porters");
    for (arguments, expected) in [
        ("add Managers Cashiers Porters", json!(["cashiers", "porters"])),
        ("remove Managers Cashiers", json!(["porters"])),
        ("set Managers Cashiers", json!(["cashiers"])),
        ("set Managers", json!([])),
    ] {
        done(&fake, &format!("user-group may-assign {arguments}"));
        assert_eq!(field(&fake, "user-group show Managers", "may_assign"), expected, "{arguments}");
    }
    assert_fails(&fake, "user-group may-assign add Managers", Exit::Usage, "at least one");
}
