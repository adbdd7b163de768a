//! `import` reads what `export` writes, and nothing changes (AG-40). Tested with texts that
//! programs are known to spoil, and with files that a spreadsheet has opened and saved again.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bailiwick_policy::command::{
    AllocationRow, Command, EndpointRow, Field, PutMode, Reference, StoreRow, TillRow, UserRow,
    Verb, ZoneRow,
};
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::name::{Name, is_visible};
use bailiwick_policy::object::{Audience, Designation, Profile, UserType};
use bailiwick_policy::place::{Bounds, Place, PlaceLevel};
use proptest::prelude::*;

use crate::testing::Fake;
use crate::tests::{Exit, shelled as bailiwick};

/// Texts that spreadsheets run, shorten, or take for numbers and dates; and what goes wrong with
/// separators and scripts.
const TEXTS: &[&str] = &[
    "=1+1",
    "+44 191 555 0100",
    "-north",
    "@home",
    "'s-Hertogenbosch",
    "'",
    "＝1+1",
    "0012",
    "007",
    "4.2E+11",
    "1e5",
    "1.10",
    "10-12",
    "10-Dec",
    "1 Sept",
    "12/10/2026",
    "10:30",
    "50%",
    "4006381333931",
    "TRUE",
    "false",
    "NULL",
    "\\N",
    "#REF!",
    "#N/A",
    "MÃ¼ller",
    "Müller & Söhne",
    "5\" pipe",
    "\"quoted\"",
    "a;b",
    "a,b",
    "a|b",
    "a\tb",
    "sep=;",
    "🏪 👩\u{200d}🚀 Kiosk",
    "متجر",
    "חנות 7",
    "商店",
    "ﬁnance",
    "O'Neil",
    "\\",
    "-",
    "_",
];
/// Codes that are numbers or dates to a spreadsheet.
const CODES: &[&str] = &[
    "0012",
    "12",
    "1e5",
    "1.10",
    "10-12",
    "may-1",
    "1-may",
    "4006381333931",
    "2026-12-10",
    "1158",
    "null",
    "true",
    "north-7x",
];

/// An org with each text where it fits, and codes for as many stores.
fn furnished(texts: &[String], codes: &[String]) -> Fake {
    let fake = Fake::acme();
    add_places(&fake, texts, codes);
    add_endpoints(&fake, texts);
    add_users(&fake, texts, codes);
    add_fragile_details(&fake, codes);
    fake
}

fn acme() -> OrgCode {
    "acme".parse().expect("a code")
}

fn named(text: &str) -> Name {
    text.replace(['\t', '\n'], " ").parse().expect("a name")
}

fn multiline(text: &str) -> Arc<str> {
    text.replace('\t', "\n").into()
}

fn nth_code(codes: &[String], n: usize) -> String {
    codes.get(n).cloned().unwrap_or_else(|| format!("s{n}"))
}

fn add_places(fake: &Fake, texts: &[String], codes: &[String]) {
    let code = |n| nth_code(codes, n);

    let zones = texts.iter().enumerate().map(|(n, text)| ZoneRow {
        code: format!("z{}", code(n)).parse().expect("a code"),
        name: Some(named(text)),
        parent: Field::Keep,
    });
    fake.given(Command::PutZones { org: acme(), mode: PutMode::Import, rows: zones.collect() });

    let stores = texts.iter().enumerate().map(|(n, text)| StoreRow {
        name: Some(named(text)),
        zone: Field::To(format!("z{}", code(n)).parse().expect("a code")),
        external_ids: Field::To(vec![
            multiline(text),
            "erp:1".into(),
            multiline(&texts[(n + 1) % texts.len()]),
        ]),
        latitude_e7: Field::To(1_230_000 * (n as i32 % 7 - 3)),
        longitude_e7: if n % 3 == 0 { Field::Keep } else { Field::To(-123 - n as i32) },
        language: Field::To(multiline(text)),
        ..StoreRow::new(code(n).parse().expect("a code"))
    });
    fake.given(Command::PutStores { org: acme(), mode: PutMode::Import, rows: stores.collect() });

    let tills = texts.iter().enumerate().map(|(n, text)| TillRow {
        store: code(n).parse().expect("a code"),
        code: code(n).parse().expect("a code"),
        name: Field::To(named(text)),
    });
    fake.given(Command::PutTills { org: acme(), mode: PutMode::Import, rows: tills.collect() });
}

fn add_endpoints(fake: &Fake, texts: &[String]) {
    let endpoints = texts.iter().enumerate().map(|(n, text)| EndpointRow {
        resource: if n % 4 == 0 {
            Field::Keep
        } else {
            Field::To("Customer".parse().expect("a resource"))
        },
        name: Field::To(named(text)),
        scopes: if n % 3 == 0 {
            Field::To(vec![
                "order.order_read".parse().expect("a scope"),
                "a.b".parse().expect("a scope"),
            ])
        } else {
            Field::Keep
        },
        open: (n % 5 == 0).then_some(true),
        instance: (n % 7 == 0).then_some(true),
        ..EndpointRow::new("POST", format!("/v9/e{n}/{{id}}"))
    });
    fake.given(Command::PutEndpoints {
        org: acme(),
        mode: PutMode::Import,
        rows: endpoints.collect(),
    });
}

fn add_users(fake: &Fake, texts: &[String], codes: &[String]) {
    let users = texts.iter().enumerate().map(|(n, text)| UserRow {
        name: Some(named(text)),
        user_type: Some(if n % 5 == 1 { UserType::Admin } else { UserType::Standard }),
        audience: Some(if n % 5 == 2 { Audience::Customer } else { Audience::Employee }),
        email: if n % 4 == 0 {
            Field::Keep
        } else {
            Field::To(format!("+j.müller{n}@acme.example").into())
        },
        places: Field::To(vec![Place::Org]),
        designation: if n % 2 == 0 {
            Field::Keep
        } else {
            Field::To(Designation { name: multiline(text), level: PlaceLevel::Org })
        },
        profile: Some(Profile {
            mobile: Some(multiline(text)),
            title: Some(multiline(text)),
            ..Profile::default()
        }),
        ..UserRow::new(nth_code(codes, n).parse().expect("an id"))
    });
    fake.given(Command::PutUsers { org: acme(), mode: PutMode::Import, rows: users.collect() });
}

/// Adds details that an export could lose: a membership with an end, an open store, one under
/// break-glass, and a suspended one.
fn add_fragile_details(fake: &Fake, codes: &[String]) {
    let code = |n| nth_code(codes, n);
    let user = |n: usize| code(n).parse().expect("an id");
    assert_eq!(bailiwick(fake, "--org acme user-group create '=Desk'").exit, Exit::Done);
    let until = Bounds { not_before: None, not_after: Some(Tick(1_800_000_000_000)) };
    for (users, bounds) in [(vec![user(0)], until), (vec![user(1)], Bounds::ALWAYS)] {
        let (group, verb, applications) = (Reference("=Desk".into()), Verb::Add, Vec::new());
        fake.given(Command::AssignMembers {
            org: acme(),
            group,
            verb,
            users,
            bounds,
            applications,
        });
    }

    let group = |name: &str| Some(bailiwick_policy::command::GroupRef(name.into()));
    fake.given(Command::PutAllocations {
        org: acme(),
        rows: vec![AllocationRow {
            store: code(0).parse().expect("a code"),
            group: group("Instore"),
            trial: Field::Keep,
        }],
    });
    for line in [
        "access-group default clear".to_owned(),
        format!("store allocate --group Admin --store {} --observe", code(1)),
        "access-group default set POS".to_owned(),
        format!("access-group break-glass {} --group Admin --for 2h --reason fire", code(2)),
        format!("store suspend {}", code(2)),
    ] {
        let seen = bailiwick(fake, &format!("--org acme {line}"));
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
}

/// What is exported, and what it is imported as.
const KINDS: [(&str, &str); 7] = [
    ("zones", "zones"),
    ("concepts", "concepts"),
    ("stores", "stores"),
    ("stores", "allocations"),
    ("tills", "tills"),
    ("endpoints", "endpoints"),
    ("users", "users"),
];

#[track_caller]
fn changes_nothing(fake: &Fake, kind: &str, file: &Path) {
    let before = fake.state.borrow().revision;
    let seen = bailiwick(fake, &format!("--org acme import {kind} '{}' --json", file.display()));
    assert_eq!(seen.exit, Exit::Done, "{kind}: {}{}", seen.stdout, seen.stderr);
    assert_eq!(
        (seen.field("changed").as_str(), fake.state.borrow().revision),
        ("false", before),
        "{kind} of {}: {}",
        file.display(),
        seen.stdout
    );
}

fn exported(fake: &Fake, kind: &str) -> PathBuf {
    let extension = if kind == "org" { "yaml" } else { "csv" };
    let file = fake.jobs.path().join(format!("{kind}.{extension}"));
    let seen = bailiwick(fake, &format!("--org acme export {kind} '{}'", file.display()));
    assert_eq!(seen.exit, Exit::Done, "{kind}: {}", seen.stderr);
    file
}

fn owned(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

/// Somebody without an address, a number with a `+` and a store called so once kept a list from
/// being imported.
#[test]
fn case_odoo_99995_what_is_exported_is_imported_without_a_change() {
    let fake = Fake::acme();
    for line in [
        "user create kim --name Kim --place org --mobile '+44 191 555 0100'",
        "store create plus --name '+Plus'",
    ] {
        let seen = bailiwick(&fake, &format!("--org acme {line}"));
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
    for (kind, import) in KINDS {
        let file = exported(&fake, kind);
        changes_nothing(&fake, import, &file);
        let other = bailiwick(
            &fake,
            &format!("--org acme export {kind} '{}' --delimiter ';'", file.display()),
        );
        assert_eq!(other.exit, Exit::Done, "{}", other.stderr);
        assert!(std::fs::read_to_string(&file).is_ok_and(|text| {
            text.lines().next().is_some_and(|header| header.contains(';') && !header.contains(','))
        }));
        changes_nothing(&fake, import, &file);
    }
    assert_eq!(
        bailiwick(&fake, "--org acme user show kim --json").field("mobile"),
        "+44 191 555 0100"
    );
}

#[test]
fn ag_40_what_is_exported_is_on_file_and_what_a_spreadsheet_makes_of_it_changes_nothing() {
    let fake = furnished(&owned(TEXTS), &owned(CODES));
    for (kind, import) in KINDS {
        let file = exported(&fake, kind);
        changes_nothing(&fake, import, &file);
        insta::assert_binary_snapshot!(
            &format!("exported_{kind}.csv"),
            std::fs::read(&file).expect("written")
        );
    }
    // As `scripts/spreadsheet` had them opened and saved.
    let resaved = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/resaved");
    let ways: Vec<PathBuf> = std::fs::read_dir(resaved)
        .expect("the folder")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    assert!(ways.len() >= 3, "{ways:?}");
    for way in ways {
        for (kind, import) in KINDS {
            changes_nothing(&fake, import, &way.join(format!("{kind}.csv")));
        }
    }
}

/// A terminal gets these characters as escapes, and a file as they are.
#[test]
fn ag_40_separators_of_lines_and_paragraphs_stay_in_a_text() {
    let fake = furnished(&owned(&["one\u{2028}line", "two\u{2029}lines", "three", "four"]), &[]);
    for (kind, import) in KINDS {
        changes_nothing(&fake, import, &exported(&fake, kind));
    }
}

proptest! {
    #[test]
    fn ag_40_every_list_is_imported_as_it_was_exported(
        texts in proptest::collection::vec(prop_oneof![proptest::sample::select(TEXTS).prop_map(str::to_owned), "[!-~à-ſ]([ -~à-ſ\\t]{0,12}[!-~à-ſ])?"], 4..9),
        codes in proptest::collection::btree_set(prop_oneof![proptest::sample::select(CODES).prop_map(str::to_owned), "[0-9]{1,14}", "[0-9a-f][0-9e.-]{0,6}"], 4..9),
    ) {
        prop_assume!(texts.iter().all(|text| is_visible(text)));
        let codes: BTreeSet<String> = codes;
        let fake = furnished(&texts, &codes.into_iter().collect::<Vec<_>>());
        for (kind, import) in KINDS {
            changes_nothing(&fake, import, &exported(&fake, kind));
        }
        let policy = exported(&fake, "org");
        let again = bailiwick(&fake, &format!("--org acme policy apply '{}' --prune --json", policy.display()));
        prop_assert_eq!((again.exit, again.field("changed")), (Exit::Done, "false".to_owned()), "{}", again.stderr);
    }
}
