//! A proposal or a schedule is previewed as it will run, and keeps its warnings after that.

use serde_json::Value;

use super::access_rules::rules::signed_in;
use super::assert_has;
use super::in_acme::{done, run};
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;
const ENDS: &str = "without a replacement: `user-group:supervisors at store:north-7 of user:kit`";

/// `ada` and `bob` are owners, `avery` is an auditor, and `nora` is the northern admin.
fn shop() -> Fake {
    let fake = Fake::acme();
    for line in [
        "user-group create Cashiers",
        "user-group create Supervisors",
        "rule create refund --group Supervisors --allow refund/issue",
        "permission-set create Reading --grant 'Administration/*=view'",
        "user create kit --place north-7 --group Cashiers",
        "user create bob --type owner",
        "user create avery --place org --set Reading",
        "user create nora --type admin --place north",
    ] {
        done(&fake, line);
    }
    for user in ["ada", "bob", "avery", "nora"] {
        done(&fake, &format!("credential create user {user}-key --user {user}"));
    }
    signed_in(fake, "ada")
}

fn read_as(fake: &Fake, user: &str, line: &str) -> Value {
    done(&signed_in(fake.copy(), user), &format!("{line} --json")).json()
}

fn newest_proposal(fake: &Fake) -> String {
    fake.org("acme").proposals.keys().next_back().unwrap().to_string()
}

#[test]
fn a_scheduled_move_warns_of_what_it_ends_before_and_after_its_run() {
    let fake = shop();
    let id = done(&fake, "user move kit --to north-8 --when 1d --json").field("revision");

    let promotion = done(&fake, "user-group members add Supervisors kit --place north-7").stderr;
    assert_has(&promotion, &format!("the pending `schedule:{id}` warns"));
    assert_has(&promotion, ENDS);
    assert_has(&done(&fake, &format!("schedule show {id}")).stderr, ENDS);

    let fake = fake.later(2 * DAY_MS);
    assert!(fake.run_due_schedule().unwrap().1.is_none());
    let run = fake.revision();
    done(&fake, "user-group members add Supervisors kit --place north-8");

    for read in [format!("schedule show {id}"), format!("audit show {run}")] {
        assert_has(&done(&fake, &read).stderr, ENDS);
        assert_has(&read_as(&fake, "avery", &read)["warnings"].to_string(), ENDS);
    }
}

#[test]
fn a_proposed_move_warns_of_what_it_ends_before_and_after_its_approval() {
    let fake = shop();
    done(&fake, "user move kit --to north-8 --propose");
    done(&fake, "user-group members add Supervisors kit --place north-7");
    let show = format!("proposal show {}", newest_proposal(&fake));
    assert_has(&done(&fake, &show).stderr, ENDS);

    let approver = signed_in(fake, "bob");
    done(&approver, &format!("proposal approve {}", newest_proposal(&approver)));
    let fake = signed_in(approver, "ada");

    let gone = run(&fake, &show).stderr;
    assert_has(&gone, &format!("it was approved at revision {}", fake.revision()));
    assert_has(&gone, ENDS);
    assert_has(&done(&fake, &format!("audit show {}", fake.revision())).stderr, ENDS);
}

#[test]
fn every_reader_sees_the_same_effect_and_whose_rights_it_has() {
    let fake = shop();
    let change = "user-group members add Supervisors kit";
    let schedule = done(&fake, &format!("{change} --when 7d --json")).field("revision");
    let mut reads = vec![format!("schedule show {schedule}")];
    for flags in ["--propose", "--propose --when 3d"] {
        let before = fake.org("acme").proposals.clone();
        done(&fake, &format!("{change} {flags}"));
        let after = fake.org("acme").proposals.clone();
        reads.extend(
            after.relative_complement(before).keys().map(|id| format!("proposal show {id}")),
        );
    }

    for read in &reads {
        let [author, approver, auditor] =
            ["ada", "bob", "avery"].map(|user| read_as(&fake, user, read));
        assert_eq!(author["preview"]["rejected"], Value::Null, "{read}");
        assert_has(&author["preview"]["impact"].to_string(), "refund/issue");

        for other in [approver, auditor] {
            assert_eq!(other["preview"]["impact"], author["preview"]["impact"], "{read}");
            assert_eq!(other["digest"], author["digest"], "{read}");
            assert_eq!(other["planned"]["rights_of"], "user:ada", "{read}");
        }
    }
}

#[test]
fn a_schedule_is_previewed_after_the_earlier_ones() {
    let fake = shop();
    done(&fake, "store suspend north-7 --when 1d");
    let id = done(&fake, "store resume north-7 --when 2d --json").field("revision");

    let shown = read_as(&fake, "ada", &format!("schedule show {id}"));
    assert_eq!(shown["preview"]["changes"][0]["id"], "store:north-7");
    assert_eq!(shown["planned"]["time"], shown["due"]);
}

#[test]
fn the_effect_of_a_request_is_shown_to_an_auditor_but_not_to_its_author() {
    let nora = signed_in(shop(), "nora");
    done(&nora, "user-group members add Supervisors kit --propose");
    let show = format!("proposal show {}", newest_proposal(&nora));

    let own = done(&nora, &show).stdout;
    assert!(own.contains("shown to those who can approve") && !own.contains("refund"), "{own}");
    assert_has(&read_as(&nora, "avery", &show)["preview"]["impact"].to_string(), "refund/issue");
    assert_eq!(read_as(&nora, "bob", &show)["planned"]["rights_of"], "user:bob");
}
