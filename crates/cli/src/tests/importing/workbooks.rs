//! Workbooks, file sizes and regional settings, as the command line shows them.

use std::fs::File;

use super::import_options::{fields, imported};
use crate::testing::Fake;
use crate::tests::{Exit, shelled};

const WORKBOOK: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/stores.xlsx");

#[test]
fn ag_40_a_sheet_of_a_workbook_is_imported_and_its_errors_name_the_cell() {
    let fake = Fake::acme();
    let import =
        |flags: &str| shelled(&fake, &format!("--org acme import stores {WORKBOOK} {flags}"));
    for (flags, expected) in [
        ("", "choose one of `Open`, `Planned` with `--sheet`"),
        ("--sheet Planned", "(sheet `Planned`, cell C2)"),
    ] {
        let seen = import(flags);
        assert!(seen.exit != Exit::Done && seen.stderr.contains(expected), "{}", seen.stderr);
    }
    let seen = import("--sheet Open");
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert_eq!(fields(&fake, "store show 0071", &["currency"]), "GBP");
    assert_eq!(fields(&fake, "store show 0072", &["name", "zone"]), "Mill Lane north");
}

#[test]
fn every_command_that_reads_a_table_refuses_a_huge_file() {
    let fake = Fake::acme();
    let path = fake.jobs.path().join("huge.csv");
    // The file is sparse, so it takes no space.
    File::create(&path).and_then(|file| file.set_len(3 << 30)).expect("created");
    for command in ["import stores", "import users", "policy lint endpoints"] {
        let seen = shelled(&fake, &format!("--org acme {command} {}", path.display()));
        assert!(seen.stderr.contains("larger than 256 MiB"), "{command}: {}", seen.stderr);
    }
}

#[test]
fn regional_settings_are_normalised_or_named_in_a_warning() {
    let fake = Fake::acme();
    let seen = imported(&fake, "stores", "code,name,currency,language\na,A,Krone,NB_no\n");
    assert!(seen.stderr.contains("warning: line 2: currency: `Krone`"), "{}", seen.stderr);
    let seen = shelled(&fake, "--org acme store edit a --time-zone europe/oslo --currency kr");
    assert!(seen.stderr.contains("warning: `kr` is not an ISO 4217"), "{}", seen.stderr);
    let stored = fields(&fake, "store show a", &["time_zone", "language", "currency"]);
    assert_eq!(stored, "Europe/Oslo nb-NO kr");
}
