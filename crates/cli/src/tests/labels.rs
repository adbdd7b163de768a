//! Labels and selectors on the command line.

use serde_json::json;

use super::in_acme::{done, run};
use super::{assert_has, file};
use crate::exit::Exit;
use crate::testing::Fake;

#[test]
fn labels_are_set_shown_and_removed() {
    let fake = Fake::acme();
    done(&fake, "store create bos --name Boston --label zip=02134 --label 'owner=Ace, Inc.'");
    let preview = done(&fake, "--dry-run store edit bos --label zip=02135").stdout;
    assert_has(&preview, "label.zip: 02134 → 02135");
    done(&fake, "store edit bos --label owner= --label state=MA");
    let labels = json!({"state": "MA", "zip": "02134"});
    assert_eq!(done(&fake, "--json store show bos").json()["labels"], labels);
    assert_has(&done(&fake, "store list --where state:ma").stdout, "state=MA, zip=02134");
    assert_has(&run(&fake, "store edit bos --label a=1 --label a=2").stderr, "given twice");
    assert_has(&done(&fake, "store list state:MA").stderr, "pass it to --where");
}

#[test]
fn a_policy_file_keeps_values_that_look_like_numbers() {
    let fake = Fake::acme();
    let text = "stores:\n  north-7:\n    labels: {zip: 02134, area: 1.50, open: no}\n";
    done(&fake, &format!("policy apply {} --yes", file(&fake, "part.yaml", text)));
    let labels = json!({"area": "1.50", "open": "no", "zip": "02134"});
    assert_eq!(done(&fake, "--json store show north-7").json()["labels"], labels);
    let export = file(&fake, "all.yaml", &done(&fake, "export org").stdout);
    done(&fake, "store edit north-7 --label zip=1 --label extra=1");
    done(&fake, &format!("policy apply {export} --yes"));
    assert_eq!(done(&fake, "--json store show north-7").json()["labels"], labels);
}

#[test]
fn a_change_with_a_mistaken_or_empty_selection_sends_nothing() {
    let fake = Fake::acme();
    done(&fake, "store edit north-7 --label owner=ace");
    let before = fake.revision();
    for command in [
        "store allocate --group Admin east-1",
        "store suspend",
        "store resume",
        "access-group break-glass --group Admin --for 1h --reason test",
    ] {
        for (selector, error) in
            [("!ownr:ace", "did you mean `owner`?"), ("owner:b", "no store matches")]
        {
            let seen = run(&fake, &format!("{command} --where '{selector}' --yes"));
            assert_has(&seen.stderr, error);
            assert_ne!(seen.exit, Exit::Done);
        }
    }
    assert_eq!(fake.revision(), before);
}

#[test]
fn a_large_selection_is_changed_in_batches() {
    let fake = Fake::acme();
    let rows: String = (0..2_002).map(|n| format!("s{n},S,{n:05}\n")).collect();
    let stores = file(&fake, "stores.csv", &format!("code,name,ZIP\n{rows}"));
    done(&fake, &format!("import stores {stores} --label ZIP --yes"));
    let before = fake.revision().0;
    done(&fake, "store suspend --where zip:00001.. --yes");
    let suspended = fake.org("acme").stores.values().filter(|store| !store.active).count();
    assert_eq!((suspended, fake.revision().0 - before), (2_001, 2));
}

#[test]
fn a_dry_run_shows_the_impact_before_the_changes() {
    let fake = Fake::acme();
    let stores = file(&fake, "stores.csv", "code,name,State\naus,Austin,TX\n");
    let text = done(&fake, &format!("import stores {stores} --all-labels --dry-run")).stdout;
    let positions = ["impact:", "changes:", "+ store:aus"].map(|part| text.find(part).expect(part));
    assert!(positions.is_sorted(), "{text}");
    let seen = run(&fake, &format!("import zones {stores} --all-labels"));
    assert_has(&seen.stderr, "--all-labels applies only to stores");
}

#[test]
fn jobs_can_be_limited_to_the_cluster() {
    let fake = Fake::acme();
    let stores = file(&fake, "stores.csv", "code,name\naus,Austin\n");
    let id = done(&fake, &format!("--json import stores {stores} --yes")).field("job");
    let count = |line: &str| done(&fake, line).json()["jobs"].as_array().unwrap().len();
    assert_eq!(count("--json import jobs --this-cluster"), 1);
    let path = fake.jobs.path().join(format!("{id}.json"));
    let mut job: serde_json::Value =
        serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    job["cluster"] = "other".into();
    std::fs::write(&path, job.to_string()).unwrap();
    assert_eq!((count("--json import jobs --this-cluster"), count("--json import jobs")), (0, 1));
}
