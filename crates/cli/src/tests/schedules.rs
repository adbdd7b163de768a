//! Scheduled changes on the command line.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use serde_json::{Value, json};

use super::in_acme::{done, run};
use crate::exit::Exit;
use crate::testing::{Fake, NOW};

const DAY_MS: u64 = 86_400_000;

fn acme() -> Fake {
    Fake::acme()
}

fn listed(fake: &Fake) -> Vec<Value> {
    done(fake, "--json schedule list").json()["schedules"].as_array().unwrap().clone()
}

#[test]
fn a_change_is_scheduled_shown_audited_and_cancelled() {
    let fake = acme();
    let line = "--when '31 December 24:00 America/Chicago'";
    let preview = done(&fake, &format!("{line} --dry-run store suspend north-7"));
    assert!(preview.stdout.contains("~ store:north-7"), "{preview:?}");
    assert!(preview.stderr.contains("-01-01 00:00 America/Chicago ("), "{preview:?}");
    assert!(preview.stderr.contains("-01-01T06:00:00Z, in "), "{preview:?}");
    assert!(listed(&fake).is_empty());

    let made = done(&fake, &format!("--json {line} store suspend north-7 --reason ended")).json();
    let id = &made["revision"];
    assert_eq!(made["schedules"], json!([id]));
    assert!(fake.org("acme").stores["north-7"].active);
    let shown = done(&fake, &format!("--json schedule show {id}")).json();
    assert_eq!(
        json!([shown["status"], shown["due"], shown["reason"], shown["change"]]),
        json!(["pending", made["due"], "ended", "suspend store Hexham"])
    );
    assert_eq!(shown["preview"]["changes"][0]["id"], "store:north-7");

    done(&fake, &format!("schedule cancel {id}"));
    assert_eq!(listed(&fake)[0]["status"], "cancelled");
    assert_eq!(done(&fake, "schedule list --status pending").stdout, "");
    let audit = done(&fake, &format!("--json audit list --object schedule:{id}")).json();
    let change = &audit["entries"][0]["changes"][0];
    assert_eq!(
        json!([change["id"], change["before"]["status"], change["after"]["status"]]),
        json!([format!("schedule:{id}"), "pending", "cancelled"])
    );
}

#[test]
fn a_schedule_lists_the_ids_of_its_objects_in_every_status() {
    let fake = acme();
    let made = done(&fake, "--json --when 2h store suspend north-7").json();
    assert_eq!(listed(&fake)[0]["objects"], json!(["store:north-7"]));

    let id = &made["revision"];
    done(&fake, &format!("schedule cancel {id}"));
    let shown = done(&fake, &format!("--json schedule show {id}")).json();
    assert_eq!(json!([shown["objects"], shown["objects_total"]]), json!([["store:north-7"], 1]));
}

#[test]
fn a_duration_in_the_command_counts_from_the_due_time() {
    let fake = acme();
    done(&fake, "permission-set create Care --grant 'Member Care/Customer Profile=VE'");
    done(&fake, "user create bob --place org");
    let due = NOW / 1_000 * 1_000 + 10 * DAY_MS;
    let assign = "user sets add bob Care --place org --until 5d";
    let line = format!("--json --when {} --dry-run {assign}", moment(Tick(due)));
    let preview = done(&fake, &line).json();
    assert_eq!(preview["changes"][0]["after"]["sets"][0]["until"], moment(Tick(due + 5 * DAY_MS)));
}

#[test]
fn a_retry_with_a_duration_schedules_once() {
    let fake = acme();
    let line = "--json --when 2h store suspend north-7";
    let first = done(&fake, line);
    let fake = fake.later(5_000);
    let retry = done(&fake, &format!("--request-id {} {line}", first.field("request_id")));
    assert_eq!(retry.json(), first.json());
    assert_eq!(listed(&fake).len(), 1);
}

#[test]
fn a_proposal_wraps_the_schedule() {
    let fake = acme();
    let made = done(&fake, "--json --when 2d --propose store suspend north-7").json();
    assert_eq!(made["schedules"], json!([]));
    let id = made["proposals"][0].as_str().unwrap();
    let shown = done(&fake, &format!("--json proposal show {id}")).json();
    assert_eq!(json!([shown["command"], shown["due"]]), json!(["schedule", made["due"]]));
    assert!(listed(&fake).is_empty());
}

#[test]
fn a_cancellation_can_be_proposed() {
    let fake = acme();
    let id = done(&fake, "--json --when 2d store suspend north-7").field("revision");
    done(&fake, &format!("schedule cancel {id} --propose"));
    assert_eq!(listed(&fake)[0]["status"], "pending");
    assert!(done(&fake, "proposal list").stdout.contains("schedule cancel"));
}

#[test]
fn an_import_is_validated_and_scheduled() {
    let fake = acme();
    let file = fake.jobs.path().join("stores.csv");
    let line = format!("--when 2d import stores {}", file.display());
    std::fs::write(&file, "code,name,zone\nwest-1,Bude,west\n").unwrap();
    let invalid = run(&fake, &line);
    assert!(invalid.stderr.contains("stores.csv:2: zone"), "{invalid:?}");
    std::fs::write(&file, "code,name,zone\nwest-1,Bude,north\n").unwrap();
    done(&fake, &line);
    assert_eq!(listed(&fake).len(), 1);
    assert!(!fake.org("acme").stores.contains_key("west-1"));
}

#[test]
fn what_cannot_be_scheduled_is_refused_before_anything_is_sent() {
    let fake = acme();
    for (arguments, cause) in [
        ("--when 2h store list", "requires a command that changes"),
        ("--when 2h cluster upgrade", "requires a command that changes"),
        ("--when 2h user invite ada", "creates a secret"),
        ("--when 2h org create new --name New --owner ann", "within an organisation"),
        ("--when 2h schedule list", "--when cannot be used"),
        ("--when soon store suspend north-7", "--when: invalid time `soon`"),
        ("--when '2099-01-01 08:00 CST' store suspend north-7", "--when: the abbreviation"),
    ] {
        let seen = run(&fake, arguments);
        assert!(seen.exit == Exit::Usage && seen.stderr.contains(cause), "{arguments}: {seen:?}");
    }
    assert!(fake.arrived.borrow().is_empty());
}
