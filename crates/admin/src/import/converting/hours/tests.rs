//! Imports and exports of stores with weekly hours, against an in-memory backend.

use bailiwick_policy::command::{Command, GroupRef};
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
fn ambiguous_hours_that_are_stored_are_accepted_and_exported_explicitly() {
    let source = backend();
    let stored = run(&source, &format!("{HEADER}a,A,Mon-Sat 09:00-05:30 overnight\n"));

    for cell in ["Mon-Sat 09:00-05:30", "Mo-Sa 09:00-05:30"] {
        assert_eq!(run(&source, &format!("{HEADER}a,A,{cell}\n")), stored);
    }
    assert_eq!(run(&backend(), &export(&source)), stored);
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
        ("a,A,9 to 5", "2: hours.weekly: invalid hours `9 to 5`"),
        ("a,A,9am-5pm 9am-6pm", "do not pair up"),
        ("a,A,Mon-Sat 7-10", "ambiguous"),
        ("a,A,Mon-Sat 09:00-05:30", "write `09:00-17:30`, or `09:00-05:30 overnight`"),
        ("a,A,Mo-Sa 09:00-05:30; PH off", "2: hours.weekly: ambiguous hours `Mo-Sa 09:00-05:30`"),
        ("a,A,Saturday 9:00-1:00", "write `09:00-13:00`, or `09:00-01:00`"),
        ("a,A,Saturday 7:00-9:00", "write `07:00-21:00`, or `07:00-09:00`"),
        ("a,A,Sunday 11:00pm-6:00pm", "until the next afternoon"),
        ("a,A,Mon-Sat 08:00-20:00; Wed 08:00-12:00", "write `also Wed 08:00-12:00`"),
        ("a,A,Mon-Sat 7-9pm", "ambiguous"),
        ("a,A,Mo-Su 00:00-00:00", "ambiguous"),
        ("a,A,Mon-Fri 9am-5pm except in winter", "`except` is not understood"),
        ("a,A,Mo-Fr 08:00+", "`+` is not understood"),
        ("a,A,Mo-Fr 08:00-12:00; 14:00-18:00", "do not pair up"),
        ("a,A,Mo-Su 08:00-20:00; Mo 12:00-13:00 off", "do not pair up"),
        ("a,A,Apr-Oct Mo-Fr 08:00-18:00", "has no weekly hours"),
        ("a,A,Mon-Wed-Fri 9am-5pm", "a day has no hours"),
        ("a,A,\"Sunday:\nMonday: 9am-5pm\"", "a day has no hours"),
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

/// The stored form of one store's cells, and the import's warnings.
fn published(header: &str, cells: &str) -> (String, String) {
    let backend = backend();
    let text = format!("code,name,{header}\na,A,{cells}\n");
    let layout = Layout { daily_hours: header != "hours.weekly", ..Layout::default() };
    let file =
        block_on(import::read(&backend, &acme(), ImportKind::Stores, text.as_bytes(), &layout));
    let file = file.unwrap();
    assert_eq!(file.errors, [], "{cells}");

    file.batches(&acme()).unwrap().into_iter().for_each(|batch| backend.given(batch.command));
    let stored = block_on(backend.hours(&acme())).unwrap();
    (format_cell(stored.first()), file.notes.warnings.join("\n"))
}

fn weekly(cell: &str) -> (String, String) {
    published("hours.weekly", &format!("\"{}\"", cell.replace('"', "\"\"")))
}

#[test]
fn published_hours_are_stored_in_the_usual_form() {
    for (cell, stored) in [
        ("Mo-Fr 08:00-12:30,14:00-18:00; Su off", "Mon-Fri 08:00-12:30; Mon-Fri 14:00-18:00"),
        ("Mo-Sa 08:00-20:00; We 08:00-12:00", "Mon-Tue|Thu-Sat 08:00-20:00; Wed 08:00-12:00"),
        ("Mo,We 09:00-12:00, We 14:00-18:00", "Mon|Wed 09:00-12:00; Wed 14:00-18:00"),
        ("Fr-Sa 18:00-26:00", "Fri-Sat 18:00-02:00"),
        ("07:00-00:00; Su off", "Mon-Sat 07:00-24:00"),
        ("24/7", "Mon-Sun 00:00-24:00"),
        ("Open 24 hours", "Mon-Sun 00:00-24:00"),
        ("Monday - Saturday 9am - 8:30pm", "Mon-Sat 09:00-20:30"),
        ("Mon.–Thurs.: 10 a.m. to 6 p.m. Sun: Noon–5", "Mon-Thu 10:00-18:00; Sun 12:00-17:00"),
        ("Mon-Sun 08:00-20:00; Sun closed", "Mon-Sat 08:00-20:00"),
        ("8.30am-5pm weekdays, closed Sat & Sun", "Mon-Fri 08:30-17:00"),
        ("Daily 6:00 AM - 12:00 AM", "Mon-Sun 06:00-24:00"),
        ("Sat\n9-5pm\nSun\n1-5pm", "Sat 09:00-17:00; Sun 13:00-17:00"),
        ("Sun 01:00 - 05:00 PM", "Sun 13:00-17:00"),
        ("Store Hours: Sat 6am-10pmSun 7:30am 7pm", "Sat 06:00-22:00; Sun 07:30-19:00"),
        ("Fr 09:00-29:30", "Fri 09:00-05:30 overnight"),
        ("Friday 9am-5:30am", "Fri 09:00-05:30 overnight"),
        ("Friday 09:00 - 05:30 (overnight)", "Fri 09:00-05:30 overnight"),
        ("Mon 08:00-20:00; also Mon 19:00-22:00", "Mon 08:00-20:00; also Mon 19:00-22:00"),
        ("Sun-Tue 0900-1730", "Mon-Tue|Sun 09:00-17:30"),
    ] {
        assert_eq!(weekly(cell), (stored.to_owned(), String::new()), "{cell}");
    }
}

#[test]
fn what_is_not_kept_or_looks_mistaken_is_named_with_its_line() {
    for (cell, stored, warning) in [
        ("Mo 08:00-18:00; PH off", "Mon 08:00-18:00", "line 2: `PH off` is not imported"),
        ("Mo 08:00-18:00; SH Mo 10:00-14:00", "Mon 08:00-18:00", "`SH Mo 10:00-14:00` is not"),
        ("Mon 9am-6pm, Bank Holiday Monday closed", "Mon 09:00-18:00", "`PH` is not imported"),
        ("Mo,PH 08:00-18:00", "Mon 08:00-18:00", "`PH` is not imported"),
        ("Mo 08:00-18:00; Dec 24 08:00-12:00", "Mon 08:00-18:00", "`Dec 24 08:00-12:00` is not"),
        ("Mo 08:00-18:00; Su[1] 10:00-14:00", "Mon 08:00-18:00", "`Su[1] 10:00-14:00` is not"),
        ("Mo 08:00-18:00 \"ring; wait\"", "Mon 08:00-18:00", "the comment `ring; wait`"),
        ("Mo 08:00-12:00; Mo 14:00-18:00", "Mon 14:00-18:00", "separate them with a comma"),
        ("Sat 9:30-6, Sun 12-5", "Sat 09:30-18:00; Sun 12:00-17:00", "is read as 18:00"),
        ("Saturday 7:00-10:00", "Sat 07:00-10:00", "did you mean 22:00?"),
    ] {
        let (actual, warnings) = weekly(cell);
        assert_eq!(actual, stored, "{cell}");
        assert!(warnings.contains(warning), "{cell}: {warnings}");
    }
}

#[test]
fn each_day_can_have_a_column() {
    let header = "Monday,Tue,Wed hours,thursday_hours,Fri,Sat,Sun";
    let (stored, warnings) = published(header, "9am-5pm,9am-5pm,Closed,9am-5pm,9am-5pm,24 hours,");

    assert_eq!(stored, "Mon-Tue|Thu-Fri 09:00-17:00; Sat 00:00-24:00");
    assert!(warnings.contains("hours.sunday is blank"), "{warnings}");
}
