//! What an import says about misleading time zones, repeated errors and options without effect.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::version::ClusterVersion;

use super::import_options::{fields, imported, refused};
use crate::tests::access_rules::rules::shop;
use crate::tests::in_acme::{done, run};
use crate::tests::{Exit, assert_has, file};

#[test]
fn a_misleading_or_unknown_time_zone_is_refused_by_every_route() {
    let fake = shop();
    for (zone, meant) in [("EST", "America/New_York"), ("PST", "America/Los_Angeles")] {
        let policy = format!("stores: {{ a: {{ name: A, details: {{ time_zone: {zone} }} }} }}");
        for line in [
            format!("store create a --name A --time-zone {zone}"),
            format!("--when 2h store edit north-7 --time-zone {zone}"),
            format!("policy apply {} --yes", file(&fake, "policy.yaml", &policy)),
        ] {
            let seen = run(&fake, &line);
            assert_ne!(seen.exit, Exit::Done, "{line}");
            assert_has(&seen.stderr, &format!("probably `{meant}`"));
        }

        let rows = format!("code,name,time_zone\nnorth-8,Eight,{zone}\n");
        refused(&fake, "stores", &rows, &[meant, &format!("`--time-zone-alias {zone}=ZONE`")]);
        imported(&fake, &format!("stores --time-zone-alias {zone}={meant}"), &rows);
        assert_eq!(fields(&fake, "store show north-8", &["time_zone"]), meant);
    }

    for zone in ["UTC", "HST", "America/Phoenix", "Etc/GMT+5"] {
        assert_eq!(done(&fake, &format!("store edit north-7 --time-zone {zone}")).stderr, "");
    }
}

#[test]
fn a_stored_time_zone_stays_and_is_exported_explicitly() {
    let fake = shop();
    let version = fake.version();
    fake.set_version(ClusterVersion::V1);
    let row = StoreRow {
        time_zone: Field::To("EST".into()),
        ..StoreRow::new("north-7".parse().unwrap())
    };
    fake.given(Command::PutStores {
        org: "acme".parse().unwrap(),
        mode: PutMode::Edit,
        rows: vec![row],
    });
    fake.set_version(version);

    done(&fake, "store edit north-7 --name Albany");
    imported(&fake, "stores", "code,name,time_zone\nnorth-7,Albany,EST\n");
    for (export, apply) in [("org", "policy apply --yes"), ("stores", "import stores")] {
        let path = file(&fake, if export == "org" { "org.yaml" } else { "stores.csv" }, "");
        done(&fake, &format!("export {export} {path}"));
        assert_has(&std::fs::read_to_string(&path).unwrap(), "Etc/GMT+5");
        done(&fake, &format!("{apply} {path}"));
    }
    assert_eq!(fields(&fake, "store show north-7", &["time_zone"]), "EST");
    assert_has(&run(&fake, "policy lint").stdout, "`EST` has no daylight saving time");

    done(&fake, "store edit north-7 --time-zone America/New_York");
    done(&fake, &format!("undo {}", fake.revision().0));
    assert_eq!(fields(&fake, "store show north-7", &["time_zone"]), "EST");
}

#[test]
fn each_cause_is_printed_once_and_last() {
    let mut text = "id,Name,Store,Group,Shoe size\n".to_owned();
    for n in 0..1_200 {
        text += &format!("u{n},U {n},north-9,{},9\n", ["Baristas", "Bakers"][n % 2]);
    }
    text += "Not An ID,Rare,north-7,Cashiers,9\n";

    let fake = shop();
    let seen =
        run(&fake, &format!("import users {} --staff-list", file(&fake, "staff.csv", &text)));
    let causes = Vec::from_iter(
        seen.stderr.lines().skip_while(|it| !it.contains("validation errors")).skip(1),
    );

    assert_eq!(causes.len(), 4, "{}", seen.stderr);
    assert_has(causes[0], "(600 times: lines 2, 4, 6, 8, 10, …)");
    assert_has(causes[1], "(1200 times: lines 2, 3, 4, 5, 6, …)");
    assert_has(causes[3], "staff.csv:1202: id:");
}

#[test]
fn an_option_that_finds_nothing_to_read_says_so() {
    let stores = "code,name,Mo,Di,Mi\nulm-1,Ulm,08:00-20:00,08:00-20:00,08:00-20:00\n";
    let users = "id,name,accessibleEntities\nzoe,Zoe,north-7\n";

    for (arguments, text) in [
        ("stores --daily-hours", stores),
        ("users --reactivate", users),
        ("users --date-order dmy", users),
        ("users --time-zone local", users),
    ] {
        let option = arguments.split(' ').nth(1).unwrap();
        let warnings = imported(&shop(), arguments, text).stderr;
        assert_has(&warnings, &format!("{option} has no effect"));
        assert_has(&warnings, "--map ");
    }
}
