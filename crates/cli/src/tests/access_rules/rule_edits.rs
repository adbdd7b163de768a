//! Changes of one limit or one test of a rule.

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::assert_has;
use crate::tests::in_acme::{done, run};
use crate::tests::words::shop;

fn tests_of(fake: &Fake, rule: &str) -> Vec<String> {
    fake.org("acme").rules.get(rule).unwrap().terms.tests.iter().map(ToString::to_string).collect()
}

#[test]
fn create_never_replaces_a_rule() {
    let fake = shop();
    done(&fake, "rule create till-void --group Cashiers --allow sale/void");

    let seen = run(&fake, "rule create till-discount --group Cashiers --allow discount/apply");
    assert_eq!(seen.exit, Exit::Failed);
    assert_eq!(tests_of(&fake, "till-discount"), ["resource.percent in 0..10"]);
}

#[test]
fn one_test_changes_and_the_others_stay() {
    let fake = shop();
    done(&fake, "rule edit till-discount --add-if 'creator != subject' --add-if 'store is open'");
    done(&fake, "rule edit till-discount --up-to 20 --remove-if 'store is open'");
    assert_eq!(
        tests_of(&fake, "till-discount"),
        ["resource.percent in 0..20", "creator != subject"]
    );

    assert_has(
        &run(&fake, "rule edit till-discount --remove-if 'store is open'").stderr,
        "has no test",
    );
    assert_has(&run(&fake, "rule edit any-discount --up-to 5").stderr, "no single highest amount");
    assert_eq!(
        run(&fake, "rule edit till-discount --up-to 5 --place zone:north").exit,
        Exit::Usage
    );
}

#[test]
fn a_text_that_reads_like_the_subject_needs_quotes_to_be_added_but_not_to_be_removed() {
    let fake = shop();
    let bare = run(&fake, "rule edit till-discount --add-if 'resource.soldBy != principal'");
    assert_has(&bare.stderr, "would be compared as text");

    done(&fake, r#"rule edit till-discount --add-if 'resource.soldBy != "principal"'"#);
    done(&fake, "rule edit till-discount --remove-if 'resource.soldBy != principal'");
    assert_eq!(tests_of(&fake, "till-discount"), ["resource.percent in 0..10"]);
}

#[test]
fn an_edit_does_not_undo_one_that_it_has_not_seen() {
    for edit in
        ["edit till-discount --up-to 20", "limit till-discount --place zone:north --up-to 20"]
    {
        let fake = shop();
        let earlier = fake.state.borrow().clone();
        done(&fake, "rule edit till-discount --add-if 'creator != subject'");
        fake.behind.set(Some(earlier));

        done(&fake, &format!("rule {edit} --at local"));
        assert_eq!(tests_of(&fake, "till-discount").len(), 2);
    }
}

#[test]
fn a_place_gets_its_own_limit_in_one_change() {
    let fake = shop();
    done(&fake, "user edit kit --place org");
    let may = |store: &str, percent: u32| {
        let check = format!("check kit discount/apply percent={percent} --place {store}");
        run(&fake, &check).exit == Exit::Done
    };

    let before = fake.revision();
    done(&fake, "rule limit till-discount --place store:north-7 --up-to 5");
    assert_eq!(fake.revision().0, before.0 + 1);
    done(&fake, "rule limit till-discount --place zone:north --up-to 30");

    assert!(may("north-7", 5) && !may("north-7", 6));
    assert!(may("north-8", 30) && !may("north-8", 31));
    assert!(may("east-1", 10) && !may("east-1", 11));
}

#[test]
fn a_limit_grants_nothing_outside_its_rule_and_holds_at_a_nested_place() {
    let fake = shop();
    done(&fake, "rule edit till-discount --place store:north-7");
    let outside = run(&fake, "rule limit till-discount --place zone:north --up-to 5");
    assert_has(&outside.stderr, "does not apply in all of zone:north");

    done(&fake, "rule edit till-discount --place zone:north,store:north-7");
    done(&fake, "rule limit till-discount --place store:north-7 --up-to 5");
    assert_eq!(run(&fake, "check kit discount/apply percent=6").exit, Exit::Denied);
}

const DAY_MS: u64 = 86_400_000;

fn may_discount(fake: &Fake, percent: u32) -> bool {
    run(fake, &format!("check kit discount/apply percent={percent}")).exit == Exit::Done
}

#[test]
fn a_higher_limit_holds_only_during_its_period() {
    let fake = shop();
    done(&fake, "rule limit till-discount --place zone:north --up-to 30 --from 1d --until 3d");

    for (days, limit) in [(0, 10), (2, 30), (4, 10)] {
        let then = fake.copy().later(days * DAY_MS);
        then.apply_time_limits();
        assert!(may_discount(&then, limit) && !may_discount(&then, limit + 1), "day {days}");
    }
}

#[test]
fn a_lower_limit_previews_its_loss_and_ends_by_itself() {
    let fake = shop();
    let limit = "rule limit till-discount --place store:north-7 --up-to 5 --until 3d";
    assert_has(&done(&fake, &format!("{limit} --dry-run")).stdout, "user:kit");

    done(&fake, limit);
    assert!(may_discount(&fake, 5) && !may_discount(&fake, 6));

    let later = fake.later(4 * DAY_MS);
    later.apply_time_limits();
    assert!(may_discount(&later, 10) && !may_discount(&later, 11));
}

#[test]
fn a_lower_limit_holds_during_a_raise_that_starts_later() {
    let fake = shop();
    done(&fake, "rule limit till-discount --place zone:north --up-to 30 --from 1d --until 3d");
    done(&fake, "rule limit till-discount --place store:north-7 --up-to 5");

    let during = fake.later(2 * DAY_MS);
    during.apply_time_limits();
    assert!(may_discount(&during, 5) && !may_discount(&during, 6));
}
