//! `--ignore` and `--default`, for every kind of CSV file.

use crate::testing::Fake;
use crate::tests::{Exit, Seen, shelled};

/// Imports a text. `arguments` are the kind and the flags.
pub(crate) fn import(fake: &Fake, arguments: &str, text: &str) -> Seen {
    let path = fake.jobs.path().join("rows.csv");
    std::fs::write(&path, text).expect("written");
    shelled(fake, &format!("--org acme import {arguments} {}", path.display()))
}

#[track_caller]
pub(crate) fn imported(fake: &Fake, arguments: &str, text: &str) -> Seen {
    let seen = import(fake, arguments, text);
    assert_eq!(seen.exit, Exit::Done, "{}{}", seen.stdout, seen.stderr);
    seen
}

/// Asserts that an import fails, and that its errors have each of these texts.
#[track_caller]
pub(crate) fn refused(fake: &Fake, arguments: &str, text: &str, parts: &[&str]) -> String {
    let before = fake.revision();
    let seen = import(fake, arguments, text);
    assert!(seen.exit != Exit::Done && fake.revision() == before, "{}", seen.stderr);
    for part in parts {
        assert!(seen.stderr.contains(part), "no `{part}` in:\n{}", seen.stderr);
    }
    seen.stderr
}

/// Some fields of an object, such as `user show ann`.
pub(crate) fn fields(fake: &Fake, show: &str, names: &[&str]) -> String {
    let seen = shelled(fake, &format!("--org acme --json {show}"));
    names.iter().map(|name| seen.field(name)).collect::<Vec<_>>().join(" ")
}

#[test]
fn ag_40_a_default_fills_blank_cells_and_missing_columns() {
    let fake = Fake::acme();
    let text = "code,name,zone,concept\na,A,,Outlet\nb,B,east,Outlet\n";
    let flags = "stores --default zone=north --default currency=GBP --ignore Concept";
    let seen = imported(&fake, flags, text);
    assert!(seen.stderr.contains("1 × zone is the default, `north`"), "{}", seen.stderr);
    let store =
        |code| fields(&fake, &format!("store show {code}"), &["zone", "currency", "concept"]);
    assert_eq!([store("a"), store("b")], ["north GBP null", "east GBP null"]);
}

#[test]
fn ag_40_a_default_stands_in_for_a_required_column_of_every_kind() {
    let fake = Fake::acme();
    for (arguments, text) in [
        ("tills --default store=north-8", "code,note\nt5,x\n"),
        ("zones --default name=Zone", "code,note\nwest,x\n"),
        ("concepts --default name=Concept", "code,note\noutlet,x\n"),
        ("endpoints --default method=GET", "path,note\n/v2/orders,x\n"),
        ("allocations --default access_group=Admin", "store,note\neast-1,x\n"),
    ] {
        let seen = imported(&fake, &format!("{arguments} --ignore note --json"), text);
        assert_eq!(seen.field("changed"), "true", "{arguments}");
        assert_eq!(seen.json()["notes"]["defaults"][0]["rows"], 1);
    }
}

#[test]
fn ag_40_a_misspelt_option_or_header_gets_a_remedy() {
    let fake = Fake::acme();
    let text = "Report\ncode,name,currency\na,A,\nb,B,\n";
    let parts = [":2: header: `--ignore curency` names no column", "did you mean `currency`?"];
    refused(&fake, "stores --ignore curency", text, &parts);
    refused(&fake, "stores --default zome=x", text, &["--default zome=x", "did you mean `zone`?"]);
    refused(&fake, "stores --map name=nme", text, &[":2: name: column `nme` not found"]);
    refused(&fake, "stores --ignore name", text, &["a required column cannot be ignored"]);
    refused(&fake, "stores --default zone=a --default Zone=b", text, &["more than one default"]);
    refused(&fake, "stores --reactivate", text, &["--reactivate applies only to users"]);
    refused(&fake, "openapi --ignore x", "{}", &["do not apply to `import openapi`"]);
    let parts = [":3: zone: ", "comes from `--default zone=nowhere`", "1 validation error"];
    refused(&fake, "stores --default zone=nowhere", text, &parts);

    let seen = imported(&fake, "stores", "code,name,curency\na,A,GBP\n");
    let hint = "line 1: to read `curency` as currency, add `--map currency=curency`";
    assert!(seen.stderr.contains(hint), "{}", seen.stderr);
}

#[test]
fn rows_with_values_only_in_unread_columns_are_skipped() {
    let fake = Fake::acme();
    let seen = imported(&fake, "zones", "code,name,total\nwest,West,4\n,,0\n,,0\n");
    assert!(seen.stderr.contains("skipped 2 rows"), "{}", seen.stderr);
}

#[test]
fn an_unknown_header_below_a_title_is_offered_for_mapping() {
    let text = "Sites by region\nRun on 2026-03-01\n\nSite Ref,Site Title,Opened\nW1,Wells,2019\n";
    refused(&Fake::acme(), "stores", text, &["Site Ref", "Site Title", "--map"]);
}
