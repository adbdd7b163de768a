//! Lists of stores and endpoints as other systems and people write them.

use super::import_options::{fields, imported, refused};
use crate::testing::Fake;
use crate::tests::{Exit, Seen, assert_has, file, shelled};

fn run(fake: &Fake, line: &str) -> Seen {
    shelled(fake, &format!("--org acme {line}"))
}

#[track_caller]
fn done(fake: &Fake, line: &str) -> String {
    let seen = run(fake, line);
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen.stdout
}

#[test]
fn ag_38_a_code_with_capitals_is_the_same_store_by_every_route() {
    let fake = Fake::acme();
    imported(&fake, "stores", "code,name\nYRK01,York\nyrk01,York\n");
    imported(&fake, "tills", "store,code\nYrk01,T1\n");
    let policy = file(&fake, "policy.yaml", "stores:\n  YRK01: {name: York Minster}\n");
    done(&fake, &format!("policy apply {policy}"));

    assert_eq!(fields(&fake, "store show YRK01", &["code", "name"]), "yrk01 York Minster");
    assert_has(&done(&fake, "store list --where store:YRK01"), "yrk01");
    let answer = |till: &str| run(&fake, &format!("check till:{till} GET /v2/customers")).stdout;
    assert_eq!(answer("YRK01/T1"), answer("yrk01/T1"));

    let text = "code,name,label.size\nYRK01,York,big\nyrk01,York,small\n";
    refused(&fake, "stores", text, &["line 2 has different labels"]);
}

#[test]
fn ag_38_a_condition_cannot_exclude_a_store_in_capitals() {
    let fake = Fake::acme();
    let policy = "user-groups:\n  staff: {name: Staff}\nrules:\n  gift:\n    group: staff\n    \
                  allow: gift/give\n    if: ['resource.place != \"store:YRK01\"']\n";
    let policy = file(&fake, "policy.yaml", policy);

    assert_has(&run(&fake, &format!("policy apply {policy}")).stderr, "write `store:yrk01`");
}

#[test]
fn ag_40_a_zone_is_found_by_its_code_or_else_by_its_only_name() {
    let fake = Fake::acme();
    let zones = "code,name,parent\nhl,Highlands and Islands,\nsk,Isle of Skye,highlands and islands\n\
                 c1,Centre,\nc2,Centre,\nisle-of-man,Mann,\n";
    imported(&fake, "zones", zones);
    imported(&fake, "stores", "code,name,zone\na,A,Isle of Skye\n");

    assert_eq!(fields(&fake, "store show a", &["zone"]), "sk");
    assert_eq!(fields(&fake, "zone show sk", &["parent"]), "hl");
    for (zone, error) in [
        ("Centre", "several zones are named `Centre`"),
        ("Isle of Sky", "did you mean `Isle of Skye`?"),
        ("Isle of Man", "zone `Isle of Man` not found; to create it, add `--create-zones`"),
    ] {
        refused(&fake, "stores", &format!("code,name,zone\nb,B,{zone}\n"), &[error]);
    }
}

#[test]
fn ag_40_missing_codes_and_places_are_made_on_request_and_only_once() {
    let fake = Fake::acme();
    let text = "name,zone,concept\nŁódź Widzew,Central Poland,Kiosk\nKutno,central poland,\n";
    refused(&fake, "stores", text, &["add `--code-from-name`"]);

    let flags = "stores --code-from-name --create-zones --create-concepts";
    assert_has(&imported(&fake, flags, text).stderr, "creates 1 zone: central-poland");
    let revision = fake.revision();
    imported(&fake, flags, text);

    assert_eq!(fake.revision(), revision);
    let store = fields(&fake, "store show lodz-widzew", &["zone", "concept"]);
    assert_eq!(store, "central-poland kiosk");
    assert_eq!(fields(&fake, "zone show central-poland", &["name"]), "Central Poland");
}

#[test]
fn ag_40_namesakes_in_different_zones_get_different_codes() {
    let fake = Fake::acme();
    let text = "name,zone\nPerth,Scotland\nPerth,Western Australia\nOban,Scotland\n";
    imported(&fake, "stores --code-from-name --create-zones", text);

    for code in ["perth-scotland", "perth-western-australia", "oban"] {
        done(&fake, &format!("store show {code}"));
    }
}

#[test]
fn ag_40_what_is_made_up_neither_replaces_nor_duplicates_a_place() {
    let fake = Fake::acme();
    imported(&fake, "zones", "code,name\nfar-west,Land's End\n007,Bond\n");
    imported(&fake, "stores", "code,name,zone\nbath,Bath Spa,\nhope,Hope,007\n");

    for (row, error) in [
        ("Bath,", "gives the code `bath`, which `Bath Spa` has"),
        ("Bath Spa,", "`bath` already has the name `Bath Spa`"),
        ("Hope,far-west", "gives the code of store `hope` in zone `007`"),
        ("Ely,Far West", "would get the code `far-west`, which `Land's End` has"),
        ("Ely,7", "new zone `7` resembles the existing `007`"),
        ("St Ives,\nSt. Ives,", "duplicate `st-ives`"),
    ] {
        let flags = "stores --code-from-name --create-zones";
        refused(&fake, flags, &format!("name,zone\n{row}\n"), &[error]);
    }
}

#[test]
fn ag_40_what_a_tool_has_altered_changes_no_store() {
    let fake = Fake::acme();
    imported(&fake, "stores", "code,name\n730,Toruń\n");

    for (row, error) in [
        ("730.0,Toruń", "resembles the existing `730`: data tools add `.0`"),
        ("730,Toru?", "save the original as CSV UTF-8"),
        ("731,???", "save the original as CSV UTF-8"),
        ("731,Gda?sk", "save the original as CSV UTF-8"),
    ] {
        refused(&fake, "stores", &format!("code,name\n{row}\n"), &[error]);
    }
    imported(&fake, "stores", "code,name\n731,Why Not?\n");
}

#[test]
fn ag_4_a_row_has_any_number_of_methods_but_no_undeclared_one() {
    let fake = Fake::acme();
    refused(&fake, "endpoints", "path,methods\n/pots,GET/PSOT\n", &["`custom:PSOT`"]);
    assert_has(&run(&fake, "endpoint create PSOT /pots").stderr, "unknown HTTP method");

    let seen = imported(&fake, "endpoints", "path,methods\n/pots,\"get, PUT | custom:BREW\"\n");
    assert_has(&seen.stderr, "1 row: 3 endpoints");
    assert_eq!(fields(&fake, "endpoint show BREW /pots", &["method"]), "BREW");

    // A stored method needs no declaration, and an export has one for other organisations.
    let revision = fake.revision();
    imported(&fake, "endpoints", "path,method\n/pots,BREW\n");
    let policy = file(&fake, "policy.yaml", "endpoints:\n  BREW /pots: {}\n");
    done(&fake, &format!("policy apply {policy}"));
    assert_eq!(fake.revision(), revision);
    assert_has(&done(&fake, "export endpoints"), "custom:BREW,/pots");
    assert_has(&done(&fake, "export org"), "custom:BREW /pots");
}

#[test]
fn tables_respect_numbers_and_searches_ignore_accents_but_json_keeps_its_order() {
    let fake = Fake::acme();
    imported(&fake, "stores", "code,name\nshop-10,Łódź Fabryczna\nshop-2,Łódź Kaliska\n");
    let has_2_before_10 = |flags: &str| {
        let text = done(&fake, &format!("{flags} store list lodz"));
        text.find("shop-2").unwrap() < text.find("shop-10").unwrap()
    };

    assert!(has_2_before_10(""));
    assert!(!has_2_before_10("--json"));
}

#[test]
fn a_providers_id_is_pointed_to_its_flag() {
    let seen = run(&Fake::acme(), "user create 'okta|12' --name Kit");
    assert_has(&seen.stderr, "--external-id");
}
