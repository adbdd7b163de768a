//! A refused change leads to its request, or names someone who can make it.

use super::access_rules::rules::{assert_fails, field, may_refund, shop, signed_in};
use super::in_acme::{done, run};
use super::{assert_has, shelled};
use crate::exit::Exit;

const ADVICE: &str = "to request the change, run: bailiwick ";

#[test]
fn the_printed_command_requests_the_refused_change() {
    for change in [
        "store hours set store:north-7 --open 'Sun 10:00-16:00'",
        "rule limit till-refund --place store:north-7 --up-to 80",
        "user edit kim --name 'Kim Hale'",
    ] {
        let admin = signed_in(shop(), "max");
        let refused = run(&admin, change);
        assert_eq!(refused.exit, Exit::Failed, "{refused:?}");

        let (_, command) = refused.stderr.split_once(ADVICE).expect(&refused.stderr);
        let requested = shelled(&admin, command.trim());
        assert_eq!(requested.exit, Exit::Done, "{command}: {requested:?}");

        let owner = admin.acting_as("operator-1".parse().unwrap());
        done(&owner, "credential create user ada-key --user ada");
        let owner = signed_in(owner, "ada");
        let request = *owner.org("acme").proposals.keys().next().unwrap();
        let approved = field(&owner, &format!("proposal approve {request}"), "changed");
        assert_eq!(approved, true, "{change}");
        assert_eq!(may_refund(&owner, "north-7", 80), change.starts_with("rule"));
    }
}

#[test]
fn a_change_without_a_request_names_who_can_make_it() {
    let cashier = signed_in(shop(), "kim");

    for (change, who) in [
        ("user create zoe --place store:north-7", "ask an admin of the place"),
        ("user-group create Leads", "ask an owner"),
    ] {
        let refused = run(&cashier, change).stderr;
        assert_has(&refused, who);
        assert!(!refused.contains(ADVICE), "{refused}");
    }
}

#[test]
fn a_hire_is_one_change_whose_preview_names_the_new_user() {
    let fake = shop();
    done(&fake, "user-group may-assign add Managers Cashiers");
    let admin = signed_in(fake, "max");
    let hire = "user create zoe --place store:north-7 --group Cashiers --until 7d";

    let preview = done(&admin, &format!("{hire} --dry-run")).stdout;
    assert!(preview.contains("user:zoe: ") && !preview.contains("1 other"), "{preview}");

    let before = admin.revision();
    done(&admin, hire);
    assert_eq!(admin.revision().0, before.0 + 1);
    done(&admin, "check zoe refund/issue amount=5");

    let later = admin.later(8 * 86_400_000);
    later.apply_time_limits();
    assert_eq!(run(&later, "check zoe refund/issue amount=5").exit, Exit::Denied);
}

#[test]
fn a_refused_hire_creates_nobody_and_says_how_to_request_the_job() {
    let admin = signed_in(shop(), "max");

    let hire = "user create zoe --place store:north-7 --group Cashiers";
    assert_fails(&admin, hire, Exit::Failed, "create the user without them");
    assert!(!admin.org("acme").users.contains_key("zoe"));

    assert_fails(&admin, "user create zoe --group Cashiers", Exit::Usage, "add --place");
    assert_fails(&admin, "user create zoe --until 7d", Exit::Usage, "add --group");
}
