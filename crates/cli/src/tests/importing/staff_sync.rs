//! `import users --sync`: its report, its exceptions and its limit on leavers (UM-18).

use bailiwick_policy::version::ClusterVersion;
use serde_json::json;

use super::import_options::{imported, refused};
use super::imports::job;
use super::staff_lists::jobs;
use crate::api::SubmitOutcome;
use crate::testing::Fake;
use crate::tests::access_rules::rules::{field, shop, signed_in};
use crate::tests::bailiwick;
use crate::tests::in_acme::done;

const HEADER: &str = "id,Name,Store,Group,Status\n";
const MISSING: &str = "users --sync --missing suspend --where zone:north";

fn list(rows: &[&str]) -> String {
    format!("{HEADER}{}\n", rows.join("\n"))
}

fn cashiers(count: usize) -> String {
    let rows: String =
        (0..count).map(|n| format!("c{n},C {n},north-7,Cashiers,Active\n")).collect();
    list(&["kim,Kim,north-7,Cashiers,Active", "max,Max,north-7,Managers,Active"]) + &rows
}

fn is_active(fake: &Fake, id: &str) -> bool {
    fake.org("acme").users[id].active
}

#[test]
fn um_18_a_sync_reports_joiners_movers_leavers_and_rehires() {
    let fake = shop();
    let first = ["lea,Lea,north-7,Cashiers,Active", "rey,Rey,north-7,Managers,Active"];
    imported(&fake, "users --sync", &list(&first));
    done(&fake, "user suspend rey");
    done(&fake, "user-group members remove Managers rey");

    let text = list(&[
        "jo,Jo,north-7,Cashiers,Active",
        "kim,Kim,east-1,Managers,Active",
        "lea,Lea,north-7,Cashiers,Terminated",
        "rey,Rey,east-1,Cashiers,Active",
        "ada,Ada,east-1,Cashiers,Active",
    ]);
    let dry_run = imported(&fake, "users --sync --dry-run", &text).stderr;
    assert!(dry_run.contains("1 joiner, 1 mover, 1 leaver, 1 rehire"), "{dry_run}");
    assert!(
        dry_run.contains("`bailiwick user resume rey`") && is_active(&fake, "lea"),
        "{dry_run}"
    );

    let users = imported(&fake, "users --sync --json", &text).json()["notes"]["users"].take();
    let expected = json!({
        "joiners": ["jo"], "movers": ["kim"], "leavers": ["lea"], "rehires": ["rey"],
        "suspended": ["lea"], "skipped": ["ada"],
    });
    assert_eq!(users, expected);
    let all = ["jo", "kim", "lea", "rey"].map(|id| (jobs(&fake, id), is_active(&fake, id)));
    let expected = [
        ("cashiers@north-7", true),
        ("managers@east-1", true),
        ("", false),
        ("cashiers@east-1", false),
    ];
    assert_eq!(all, expected.map(|(jobs, is_active)| (jobs.to_owned(), is_active)));

    let again = imported(&fake, "users --sync", &text).stdout;
    assert!(again.starts_with("nothing to change · 5 rows"), "{again}");
}

#[test]
fn um_18_a_truncated_file_dismisses_nobody() {
    let fake = shop();
    imported(&fake, MISSING, &cashiers(79));

    refused(
        &fake,
        &format!("{MISSING} --yes"),
        &cashiers(70),
        &["9 of 81 people", "`--max-leavers 9`"],
    );
    refused(&fake, MISSING, HEADER, &["lists nobody"]);
    refused(&fake, "users --sync", &cashiers(79).replace("Cashiers", ""), &["too many leavers"]);

    imported(&fake, MISSING, &cashiers(71));
    imported(&fake, &format!("{MISSING} --max-leavers 71"), &cashiers(0));
    assert_eq!(["c0", "kim", "max"].map(|id| is_active(&fake, id)), [false, true, true]);
}

#[test]
fn um_18_a_sync_resumes_only_whom_it_suspended_as_missing() {
    let fake = shop();
    imported(&fake, MISSING, &cashiers(5));
    done(&fake, "user suspend c0");
    imported(&fake, MISSING, &cashiers(0));

    done(&fake, "user suspend c1");
    imported(&fake, "users", "id,Status\nc2,Terminated\n");
    imported(&fake, "users --sync", &list(&["c3,C 3,north-7,Cashiers,Terminated"]));
    imported(&fake, "users", &cashiers(5));
    done(&fake, "user edit c4 --name Renamed");
    assert!(!is_active(&fake, "c4"));

    let users =
        imported(&fake, "users --sync --json", &cashiers(5)).json()["notes"]["users"].take();
    assert_eq!(users["reactivated"], json!(["c4"]));
    let active = ["c0", "c1", "c2", "c3", "c4"].map(|id| is_active(&fake, id));
    assert_eq!(active, [false, false, false, false, true]);
}

#[test]
fn um_18_a_sync_suspends_whoever_has_left_whatever_their_type() {
    let fake = shop();
    done(&fake, "user create eve --type owner");
    done(&fake, "user create head --type admin --place org");
    done(&fake, "user create area --type admin --place zone:north");

    let text = "id,Name,Store,Group,Termination date\nkim,Kim,north-7,Cashiers,2023-10-01\n\
                eve,Eve,Head office,,2023-10-01\nold,Old,north-7,Cashiers,2020-01-01\n";
    imported(&fake, MISSING, text);
    let active = ["kim", "eve", "old", "max", "area", "head", "ada"].map(|id| is_active(&fake, id));
    assert_eq!(active, [false, false, false, false, false, true, true]);
}

#[test]
fn um_18_a_leaver_who_is_on_leave_does_not_return_by_schedule() {
    let max = "max,Max,north-7,Managers,Active";
    let dismissal = list(&[max, "kim,Kim,north-7,Cashiers,Terminated"]);
    for (arguments, text) in
        [("users", &dismissal), ("users --sync", &dismissal), (MISSING, &list(&[max]))]
    {
        let fake = shop();
        done(&fake, "user suspend kim");
        done(&fake, "user resume kim --when 7d");

        imported(&fake, arguments, text);
        assert_eq!(field(&fake, "schedule list --status pending", "schedules"), json!([]));
        assert_eq!(imported(&fake, &format!("{arguments} --json"), text).field("changed"), "false");
    }
}

#[test]
fn um_18_a_person_who_may_have_left_is_refused() {
    let fake = shop();
    let ended = "id,Store,Group,Termination date\nkim,north-7,Cashiers,2023-10-01\n";
    refused(&fake, "users", ended, &["the user still has it", "`--sync`"]);

    let mixed = list(&["kim,Kim,north-7,Cashiers,Terminated", "kim,Kim,north-7,Managers,"]);
    refused(&fake, "users --sync", &mixed, &["`--default active=true`"]);
    imported(&fake, "users --sync --default active=true", &mixed);
    assert_eq!(jobs(&fake, "kim"), "managers@north-7");
}

#[test]
fn um_18_an_owner_who_cannot_be_suspended_keeps_no_other_leaver_active() {
    let rows = ["ada,Ada,,,Terminated", "eve,Eve,,,Terminated", "kim,Kim,north-7,Cashiers,Left"];
    for (caller, spared) in [(None, "ada"), (Some("eve"), "eve")] {
        let mut fake = shop();
        done(&fake, "user create eve --type owner");
        done(&fake, "credential create user eve-key --user eve");
        if let Some(caller) = caller {
            fake = signed_in(fake, caller);
        }

        let seen = imported(&fake, "users --sync", &list(&rows)).stderr;
        assert!(seen.contains(&format!("`bailiwick user suspend {spared}`")), "{seen}");
        for id in ["ada", "eve", "kim"] {
            assert_eq!(is_active(&fake, id), id == spared, "{id}");
        }
    }
}

#[test]
fn um_18_an_admin_moves_between_stores_but_keeps_a_zone() {
    let fake = shop();
    done(&fake, "user create area --type admin --place zone:north");

    imported(&fake, "users --sync", &list(&["max,Max,east-1,Managers,", "area,Area,east-1,,"]));
    assert_eq!(field(&fake, "user show max", "places"), json!(["store:east-1"]));
    assert_eq!(field(&fake, "user show area", "places"), json!(["zone:north"]));
}

const ONE_JOB: &str = "id,Store,Group,End date\nkim,north-7,Cashiers,\n";

#[test]
fn um_18_a_job_ends_with_its_row_and_a_loan_does_not() {
    let two_jobs = format!("{ONE_JOB}kim,east-1,Managers,2089-01-01\n");
    for by_hand in [
        "user edit kim --name Renamed",
        "user-group members add Managers kim --place east-1 --until 2090-01-01",
        "user move kim --from-place store:east-1 --to zone:east",
    ] {
        let fake = shop();
        done(&fake, "user-group members add Cashiers kim --place north-8 --until 7d");
        imported(&fake, "users --staff-list", &two_jobs);
        imported(&fake, "users --sync", &two_jobs);
        done(&fake, by_hand);

        imported(&fake, "users --sync", ONE_JOB);
        assert_eq!(jobs(&fake, "kim"), "cashiers@north-7 cashiers@north-8", "{by_hand}");
    }
}

#[test]
fn um_18_version_5_keeps_what_it_cannot_attribute_and_says_so() {
    let fake = shop();
    fake.set_version(ClusterVersion::V5);
    imported(&fake, MISSING, &format!("{ONE_JOB}kim,east-1,Managers,2089-01-01\n"));

    let seen = imported(&fake, MISSING, &format!("{ONE_JOB}max,north-7,Managers,\n")).stderr;
    assert!(seen.contains("lists: kim; until `cluster upgrade`"), "{seen}");
    assert_eq!(jobs(&fake, "kim"), "cashiers@north-7 managers@east-1");
    assert!(!is_active(&fake, "max"));
}

#[test]
fn um_18_a_sync_keeps_what_the_file_cannot_say() {
    let fake = shop();
    for line in [
        "user-group create Wardens",
        "user-group members add Wardens kim",
        "user-group members add Cashiers kim --until 2024-06-30",
        "user-group members add Managers kim --place store:north-8 --until 7d",
        "user create zed --place store:north-7",
        "user remove zed",
    ] {
        done(&fake, line);
    }

    let text = list(&["kim,Kim,east-1,Cashiers,", "zed,Zed,east-1,Cashiers,"]);
    let warnings = imported(&fake, "users --sync --keep-group wardens", &text).stderr;
    assert!(warnings.contains("keep a loan that no row lists: kim"), "{warnings}");
    assert!(!fake.org("acme").users.contains_key("zed"));
    assert_eq!(jobs(&fake, "kim"), "cashiers@east-1 wardens@east-1 managers@north-8");
    assert_eq!(field(&fake, "user show kim", "groups")[0]["until"], "2024-07-01T00:00:00Z");

    imported(&fake, "users --sync", &text);
    assert_eq!(jobs(&fake, "kim"), "cashiers@east-1 managers@north-8");
}

#[test]
fn um_18_a_proposed_sync_suspends_at_once_and_hires_on_approval() {
    let fake = shop();
    for line in [
        "user create eve --type owner",
        "credential create user eve-key --user eve",
        "credential create user ada-key --user ada",
        "org settings --approval required",
    ] {
        done(&fake, line);
    }
    let fake = signed_in(fake, "ada");
    let path = fake.jobs.path().join("staff.csv");

    for (flag, hire, status) in [("", "jo", "Active"), ("--sync", "lou", "Terminated")] {
        let hired = format!("{hire},New,east-1,Cashiers,Active");
        std::fs::write(&path, list(&[&hired, &format!("kim,kim,north-7,Cashiers,{status}")]))
            .unwrap();
        done(&fake, &format!("--propose import users {} {flag}", path.display()));
        assert!(!fake.org("acme").users.contains_key(hire));
    }
    assert!(!is_active(&fake, "kim"));

    let fake = signed_in(fake, "eve");
    for id in fake.org("acme").proposals.keys() {
        done(&fake, &format!("proposal approve {id}"));
    }
    assert_eq!(
        ["jo", "lou", "kim"].map(|id| jobs(&fake, id)),
        ["cashiers@east-1", "cashiers@east-1", ""]
    );
}

#[test]
fn um_18_a_resumed_proposal_of_a_sync_keeps_the_limit_on_leavers() {
    let fake = shop();
    imported(&fake, MISSING, &cashiers(1));
    done(&fake, "credential create user ada-key --user ada");
    let fake = signed_in(fake, "ada");
    let path = fake.jobs.path().join("short.csv");
    std::fs::write(&path, cashiers(0)).unwrap();

    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let cut =
        bailiwick(&fake, &format!("--org acme --propose import {MISSING} {}", path.display()));
    imported(&fake, "users --sync", &cashiers(30));

    let line = format!("--org acme --propose import users --resume {}", job(&cut.stderr));
    let resumed = bailiwick(&fake, &line);
    assert!(resumed.stderr.contains("too many leavers"), "{}", resumed.stderr);
    assert!(is_active(&fake, "c29"));
}

#[test]
fn um_18_a_sync_refuses_what_it_cannot_do() {
    let fake = shop();
    for (flags, text, error) in [
        ("--reactivate", cashiers(1), "resumes only whom it suspended"),
        ("--missing suspend", cashiers(1), "--where"),
        ("--keep-group Cashier", cashiers(1), "user group `Cashier` not found"),
        ("", "id,Store\nkim,east-1\n".to_owned(), "a sync requires a column `Group`"),
        ("", list(&["kim,Kim,east-1,Cashiers,", "kim,Kim,,Managers,"]), ":3: accessibleEntities"),
    ] {
        refused(&fake, &format!("users --sync {flags}"), &text, &[error]);
    }
}

#[test]
fn um_18_a_new_job_does_not_apply_at_a_temporary_place() {
    let fake = shop();
    done(&fake, "user-group members add Cashiers kim --widen-to store:east-1");

    let text = list(&["kim,Kim,north-7,Cashiers,", "kim,Kim,north-7,Managers,"]);
    imported(&fake, "users --sync", &text);
    assert_eq!(jobs(&fake, "kim"), "cashiers@east-1 cashiers@north-7 managers@north-7");
    assert_eq!(imported(&fake, "users --sync --json", &text).field("changed"), "false");
}

#[test]
fn um_18_a_sync_says_what_it_may_have_misread() {
    let fake = shop();
    done(&fake, "user-group members add Cashiers kim --place store:east-1 --until 7d");

    let text = "id,Store,Group,End date,Employment status\n\
                kim,north-7,Cashiers,,Terminated\nkim,east-1,Cashiers,2019-06-30,\n";
    refused(&fake, "users --sync", text, &["`Employment status` seems to say who works"]);

    let seen = imported(&fake, "users --sync --ignore 'Employment status'", text).stderr;
    assert!(seen.contains("a loan ends, or ends earlier: kim"), "{seen}");
}

#[test]
fn um_18_staff_elsewhere_do_not_raise_the_limit_on_leavers() {
    let fake = shop();
    let east: String = (0..70).map(|n| format!("e{n},E {n},east-1,Cashiers,Active\n")).collect();
    imported(&fake, MISSING, &(cashiers(6) + &east));
    refused(&fake, MISSING, &(cashiers(0) + &east), &["6 of 8 people"]);
}

#[test]
fn um_18_a_joiner_without_a_name_is_reported() {
    let rows = list(&["kim,Kim,north-7,Cashiers,Active", "jo,,north-7,Cashiers,Active"]);
    refused(&shop(), "users --sync", &rows, &[":3: ", "`jo` is new and requires a name"]);
}

#[test]
fn um_18_a_sync_announces_that_a_row_outlasts_a_loan() {
    let fake = shop();
    done(&fake, "user-group members add Managers kim --place east-1 --until 7d");

    let seen = imported(&fake, "users --sync", &list(&["kim,Kim,east-1,Managers,Active"]));
    assert!(seen.stderr.contains("in place of a membership that had one: kim"), "{seen:?}");
}

#[test]
fn um_18_a_sync_announces_that_a_job_starts_early() {
    let fake = shop();
    done(&fake, "user edit kim --place north-7,east-1");
    done(&fake, "user-group members add Managers kim --from 10d");

    let rows = ["kim,Kim,north-7,Cashiers,Active", "kim,Kim,east-1,Managers,Active"];
    let seen = imported(&fake, "users --sync", &list(&rows));
    assert!(seen.stderr.contains("in place of a membership that had one: kim"), "{seen:?}");
}
