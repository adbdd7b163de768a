//! Trials of access groups by command, policy file and import (AG-33).

use bailiwick_policy::version::ClusterVersion;
use serde_json::{Value, json};

use super::{assert_has, bailiwick, done, file};
use crate::exit::Exit;
use crate::testing::Fake;

/// All stores inherit Tills, which lets them enrol customers but not delete them. Narrow permits
/// neither.
fn acme() -> Fake {
    let fake = Fake::acme();
    for line in [
        "endpoint resource create Erasure",
        "endpoint create DELETE /v2/erasures/{id} --resource Erasure",
        "access-group create Tills --grant Customer=RW",
        "access-group create Narrow --grant Customer=R",
        "access-group default set Tills",
    ] {
        done(&fake, line);
    }
    fake
}

/// north-7 is open with Narrow.
fn with_open_store() -> Fake {
    let fake = acme();
    done(&fake, "access-group default clear");
    done(&fake, "store allocate --group Narrow north-7 --observe");
    done(&fake, "access-group default set Tills");
    fake
}

/// What north-7's till gets for a call that only Tills permits, and for one that neither permits.
fn answers(fake: &Fake) -> [&'static str; 2] {
    ["POST /v2/customers", "DELETE /v2/erasures/7"].map(|call| {
        let seen = bailiwick(fake, &format!("check north-7/t1 {call} --json"));
        match (seen.exit, seen.json().get("would_deny")) {
            (Exit::Done, None) => "permit",
            (Exit::Done, Some(_)) => "marked",
            (Exit::Denied, _) => "deny",
            _ => panic!("{seen:?}"),
        }
    })
}

const UNCHANGED: [&str; 2] = ["permit", "deny"];
const ON_TRIAL: [&str; 2] = ["marked", "deny"];
const ENFORCED: [&str; 2] = ["deny", "deny"];
const OPEN: [&str; 2] = ["marked", "marked"];

fn trials(fake: &Fake) -> Value {
    done(fake, "access-group trial list --json").json()["rows"].clone()
}

fn apply(fake: &Fake, text: &str) -> String {
    format!("policy apply {}", file(fake, "policy.yaml", text))
}

fn import(fake: &Fake, text: &str) -> String {
    format!("import allocations {}", file(fake, "allocations.csv", text))
}

#[track_caller]
fn assert_refused(fake: &Fake, line: &str, remedy: &str) {
    let before = fake.revision();
    let seen = bailiwick(fake, line);
    assert_eq!((seen.exit, fake.revision()), (Exit::Failed, before), "{seen:?}");
    assert_has(&(seen.stdout + &seen.stderr), remedy);
}

#[track_caller]
fn assert_exports_change_nothing(fake: &Fake) {
    let before = fake.revision();
    done(fake, &apply(fake, &done(fake, "export org").stdout));
    done(fake, &import(fake, &done(fake, "export stores").stdout));
    assert_eq!(fake.revision(), before);
}

#[test]
fn ag_33_a_trial_is_listed_then_enforced_at_a_selection() {
    let fake = acme();
    assert_eq!(trials(&fake), json!([]));
    done(&fake, "store allocate --group Narrow north-7 east-1 --observe");
    assert_eq!(answers(&fake), ON_TRIAL);
    let row =
        json!({"group": "narrow", "name": "Narrow", "stores": 2, "default": false, "open": 0});
    assert_eq!(trials(&fake), json!([row]));

    let listed = done(&fake, "store list").stdout;
    assert!(listed.contains("TRIAL") && !listed.contains("OPEN"), "{listed}");
    assert_exports_change_nothing(&fake);

    done(&fake, "access-group trial enforce Narrow --zone north");
    assert_eq!(answers(&fake), ENFORCED);
    let state = |code: &str| {
        let store = done(&fake, &format!("store show {code} --json"));
        [store.field("effective_group"), store.field("trial")]
    };
    assert_eq!(state("north-7"), ["narrow", "null"]);
    assert_eq!(state("north-8"), ["tills", "null"]);
    assert_eq!(state("east-1"), ["tills", "narrow"]);
}

#[test]
fn ag_33_the_trial_of_the_default_is_dropped_or_enforced_everywhere() {
    let fake = acme();
    for (end, expected) in [("drop", UNCHANGED), ("enforce", ENFORCED)] {
        done(&fake, "access-group default set Narrow --observe");
        assert_eq!(answers(&fake), ON_TRIAL);
        assert_eq!(done(&fake, "access-group default show").stdout, "tills\non trial: narrow\n");
        assert_eq!(done(&fake, "store show north-7 --json").field("effective_trial"), "narrow");
        assert_exports_change_nothing(&fake);

        done(&fake, &format!("access-group trial {end} Narrow"));
        assert_eq!((answers(&fake), trials(&fake)), (expected, json!([])));
    }
}

#[test]
fn ag_33_a_selection_of_nothing_does_not_mean_everywhere() {
    let fake = acme();
    done(&fake, "store allocate --group Narrow north-7 --observe");

    assert_refused(&fake, "access-group trial enforce Narrow --concept quayside", "no stores");
    assert_eq!(bailiwick(&fake, "access-group trial enforce Narrow north-7/t1").exit, Exit::Usage);
    assert_eq!(answers(&fake), ON_TRIAL);
}

#[test]
fn ag_33_an_open_store_is_called_so_and_survives_its_exports() {
    let fake = with_open_store();
    assert_eq!(answers(&fake), OPEN);
    assert_eq!(trials(&fake)[0]["open"], 1);
    assert_eq!(done(&fake, "store show north-7 --json").field("observing"), "true");
    assert_has(&done(&fake, "store show north-7").stdout, "open_access");
    assert!(!done(&fake, "store show north-8").stdout.contains("open_"));
    assert_has(&done(&fake, "store list").stdout, "OPEN_ACCESS");
    assert_exports_change_nothing(&fake);

    let closing = import(&fake, "store,access_group,observing\nnorth-7,Narrow,false\n");
    assert_refused(&fake, &closing, "access-group trial enforce");
    done(&fake, "access-group trial enforce Narrow");
    assert_eq!(answers(&fake), ENFORCED);
}

#[test]
fn ag_33_a_policy_file_starts_drops_and_enforces_a_trial() {
    for [group, trial] in [
        ["stores: {north-7: {group: ", "stores: {north-7: {trial: "].map(|key| (key, "}}")),
        ["org: {default-group: ", "org: {default-trial: "].map(|key| (key, "}")),
    ] {
        let fake = acme();
        for ((start, end), value, expected) in [
            (trial, "Narrow", ON_TRIAL),
            (trial, "null", UNCHANGED),
            (trial, "narrow", ON_TRIAL),
            (group, "Narrow", ENFORCED),
        ] {
            done(&fake, &apply(&fake, &format!("{start}{value}{end}")));
            assert_eq!(answers(&fake), expected, "{start}{value}");
        }
        assert_eq!(trials(&fake), json!([]));
    }
}

#[test]
fn ag_33_an_import_starts_keeps_drops_and_enforces_a_trial() {
    let fake = acme();
    for (text, expected) in [
        ("store,access_group,trial\nnorth-7,,Narrow\n", ON_TRIAL),
        ("store,access_group\nnorth-7,Tills\n", ON_TRIAL),
        ("store,access_group,trial\nnorth-7,Tills,\n", UNCHANGED),
        ("store,access_group,trial\nnorth-7,Tills,narrow\n", ON_TRIAL),
        ("store,access_group,trial\nnorth-7,Narrow,narrow\n", ENFORCED),
    ] {
        done(&fake, &import(&fake, text));
        assert_eq!(answers(&fake), expected, "{text}");
    }
    assert_eq!(trials(&fake), json!([]));
}

#[test]
fn ag_33_no_file_opens_a_store() {
    let fake = acme();
    for (text, remedy) in [
        ("stores: {north-7: {group: narrow, observe: true}}", "`trial`"),
        ("org: {default-observe: true}", "`default-trial`"),
    ] {
        assert_refused(&fake, &apply(&fake, text), remedy);
    }
    for column in ["observing", "observe"] {
        let text = format!("store,access_group,{column}\nnorth-7,Narrow,true\n");
        assert_refused(&fake, &import(&fake, &text), "column `trial`");
    }
    assert_eq!(answers(&fake), UNCHANGED);
}

/// The leader may be of the preceding release, which would open the stores.
#[test]
fn ag_33_no_trial_is_sent_to_a_cluster_below_version_6() {
    let fake = acme();
    fake.set_version(ClusterVersion::V5);
    fake.arrived.borrow_mut().clear();

    for line in [
        "store allocate --group Narrow north-7 --observe",
        "store allocate --group Narrow north-7 --observe --propose",
        "access-group default set Narrow --observe",
    ] {
        assert_refused(&fake, line, "requires cluster version 6");
    }
    assert!(fake.arrived.borrow().is_empty());
}
