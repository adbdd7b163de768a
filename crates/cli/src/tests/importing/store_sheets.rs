//! Store files with an access group and tills, and `access-group zones`.

use serde_json::json;

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

const HEADER: &str = "code,name,zone,Group,Tills\n";
const MAPS: &str = "--map access_group=Group --map tills=Tills";

#[test]
fn one_file_opens_stores_and_one_of_them_differs_from_its_zone() {
    let fake = Fake::acme();
    let rows = "pier-1,Pier One,north,Admin,2\npier-2,Pier Two,north,,\"front, back\"\n";
    let path = file(&fake, "stores.csv", &format!("{HEADER}{rows}"));
    done(&fake, &format!("import stores {path} {MAPS} --yes"));
    let tills: Vec<String> =
        fake.org("acme").tills.keys().map(|(store, till)| format!("{store}/{till}")).collect();
    assert_eq!(tills, ["north-7/t1", "pier-1/t1", "pier-1/t2", "pier-2/back", "pier-2/front"]);

    let report = done(&fake, "access-group zones --json").json();
    let rows = report["rows"].as_array().expect("rows").iter();
    let exceptions = rows.filter(|row| row["exception"] == true);
    let exceptions: Vec<_> =
        exceptions.map(|row| json!([row["zone"], row["group_name"], row["stores"]])).collect();
    assert_eq!(exceptions, [json!(["north", "Admin", 1])]);
}

#[test]
fn an_unknown_group_is_reported_by_line_and_no_store_opens() {
    let fake = Fake::acme();
    let path = file(&fake, "stores.csv", &format!("{HEADER}pier-1,Pier One,north,Amdin,2\n"));
    let seen = run(&fake, &format!("import stores {path} {MAPS} --yes"));
    assert_ne!(seen.exit, Exit::Done);
    assert_has(&(seen.stdout + &seen.stderr), "did you mean `Admin`");
    assert!(!fake.org("acme").stores.contains_key("pier-1"));
}

#[test]
fn columns_that_are_not_mapped_allocate_nothing() {
    let fake = Fake::acme();
    let path = file(&fake, "stores.csv", "code,name,access_group,tills\npier-1,Pier One,Admin,2\n");
    done(&fake, &format!("import stores {path} --yes"));
    let org = fake.org("acme");
    assert!(org.stores["pier-1"].group.is_none() && org.tills.len() == 1);
}

#[test]
fn ag_26_a_chain_without_access_groups_needs_no_default() {
    let fake = Fake::acme();
    let run = |line: &str| crate::tests::shelled(&fake, &format!("--org bare {line}"));
    let import = |rows: &str| {
        let path = fake.jobs.path().join("stores.csv");
        std::fs::write(&path, format!("code,name\n{rows}")).unwrap();
        run(&format!("import stores {}", path.display()))
    };
    run("org create bare --name Bare --owner bea");

    let seen = import("a,A\nb,B\n");
    assert!(
        seen.exit == crate::tests::Exit::Done && !seen.stderr.contains("warning"),
        "{}",
        seen.stderr
    );

    run("store allocate --group POS a");
    assert!(import("c,C\nd,D\n").stderr.contains("default_group_required"));
}
