//! What an import says about misleading time zones, repeated errors and options without effect.

use super::import_options::imported;
use crate::tests::access_rules::rules::shop;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

#[test]
fn a_fixed_offset_is_pointed_out_by_every_route_and_by_the_lint() {
    let advice = "`EST` has no daylight saving time";
    let fake = shop();
    let policy = "stores: { albany-3: { name: Three, details: { time_zone: EST } } }";

    for seen in [
        imported(&fake, "stores", "code,name,time_zone\nalbany-1,One,est\n"),
        done(&fake, "store create albany-2 --name Two --time-zone EST"),
        done(&fake, &format!("policy apply {} --yes", file(&fake, "policy.yaml", policy))),
    ] {
        assert_has(&seen.stderr, advice);
        assert_has(&seen.stderr, "probably `America/New_York`");
    }
    assert_has(&run(&fake, "policy lint").stdout, advice);

    for (zone, expected) in
        [("Etc/GMT+5", "it is UTC-5"), ("PST", "did you mean `America/Los_Angeles`?")]
    {
        assert_has(
            &done(&fake, &format!("store edit albany-1 --time-zone {zone}")).stderr,
            expected,
        );
    }
    for zone in ["UTC", "HST", "America/Phoenix"] {
        assert_eq!(done(&fake, &format!("store edit albany-1 --time-zone {zone}")).stderr, "");
    }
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
