//! Imports and exports of stores with weekly hours, against an in-memory backend.

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::version::ClusterVersion;
use futures::executor::block_on;

use super::{BATCH_STORES, format_cell};
use crate::backend::Reader;
use crate::export::{ExportKind, ExportTable};
use crate::import::{self, Batch, ImportKind, Layout};
use crate::testing::{TestBackend, acme};

const HEADER: &str = "code,name,hours.weekly\n";
const ROWS: &str = "a,A,\"mon – fri  8:00 - 20:00\nSat 09:00-17:00;\"\nb,B,Closed\nc,C,\n";

fn backend() -> TestBackend {
    let backend = TestBackend::new();
    let group = Some(GroupRef::from("POS"));
    backend.given(Command::SetDefault { org: acme(), group, observe: false });
    backend.cluster().state.cluster_version = ClusterVersion::V4;
    backend
}

/// Returns the batches, or the first error.
fn read(backend: &TestBackend, text: &str) -> Result<Vec<Batch>, String> {
    let org = acme();
    let layout = Layout::default();
    let file = import::read(backend, &org, ImportKind::Stores, text.as_bytes(), &layout);
    let file = block_on(file).unwrap();
    match file.errors.first() {
        Some(error) => Err(error.to_string()),
        None => Ok(file.batches(&org).unwrap()),
    }
}

/// Imports a file, and returns the resulting hours.
fn run(backend: &TestBackend, text: &str) -> Vec<String> {
    for batch in read(backend, text).unwrap() {
        backend.given(batch.command);
    }
    let stored = block_on(backend.hours(&acme())).unwrap();
    stored.iter().map(|hours| format!("{} {}", hours.place, format_cell(Some(hours)))).collect()
}

fn export(backend: &TestBackend) -> String {
    let kind = ExportKind::Stores(None);
    let items = block_on(backend.list(&acme(), kind.list())).unwrap();
    let hours = block_on(backend.hours(&acme())).unwrap();
    let table = ExportTable::new(&kind, &items, &[], false).with_hours(&items, &hours);
    String::from_utf8(table.to_csv(b',').unwrap()).unwrap()
}

#[test]
fn a_blank_cell_keeps_hours_and_inherit_removes_them() {
    let backend = backend();
    assert_eq!(
        run(&backend, &format!("{HEADER}{ROWS}")),
        ["store:a Mon-Fri 08:00-20:00; Sat 09:00-17:00", "store:b closed"]
    );
    assert_eq!(run(&backend, &format!("{HEADER}a,A,inherit\nb,B,\n")), ["store:b closed"]);
    assert_eq!(
        run(&backend, &format!("{HEADER}b,B,Sun 10:00-16:00\n")),
        ["store:b Sun 10:00-16:00"]
    );
}

#[test]
fn an_export_restores_the_hours_elsewhere_and_sends_none_at_home() {
    let source = backend();
    let stored = run(&source, &format!("{HEADER}{ROWS}"));
    let exported = export(&source);

    assert_eq!(run(&backend(), &exported), stored);
    assert_eq!(read(&source, &exported).unwrap().len(), 1);
}

#[test]
fn other_columns_about_hours_are_ignored() {
    let backend = backend();
    let text = "code,name,Hours,Opening hours,Weekly hours\na,A,9 to 5,Mon 09:00-17:00,40\n";
    assert!(run(&backend, text).is_empty());
    assert!(!export(&backend).contains("hours"));
}

#[test]
fn errors_name_the_line_and_the_remedy() {
    for (rows, expected) in [
        ("a,A,9 to 5", "2: hours.weekly: invalid"),
        ("a,A,Mon-Sun 08:00-20:00; Sun closed", "list only the days on which the store opens"),
        ("a,A,;", "or write `closed` or `inherit`"),
        ("a,A,closed\na,A,inherit", "3: code: duplicate `a`: line 2 has other hours"),
    ] {
        let error = read(&backend(), &format!("{HEADER}{rows}\n")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn an_import_that_stopped_within_its_hours_has_fewer_batches() {
    let backend = backend();
    let rows: Vec<String> = (0..=BATCH_STORES).map(|n| format!("s{n},Store {n},closed")).collect();
    let text = format!("{HEADER}{}", rows.join("\n"));

    let batches = read(&backend, &text).unwrap();
    assert_eq!(batches.len(), 3);
    batches.into_iter().take(2).for_each(|batch| backend.given(batch.command));

    assert_eq!(read(&backend, &text).unwrap().len(), 2);
    assert_eq!(run(&backend, &text).len(), rows.len());
}
