//! Imports of stores with labels, against an in-memory backend.

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::limits::{IMPORT_ROWS_MAX, SCHEDULE_BYTES_MAX};
use futures::executor::block_on;

use crate::backend::Reader;
use crate::export::{ExportKind, ExportTable};
use crate::import::{self, ImportKind, LabelOptions, Layout};
use crate::testing::{TestBackend, acme};

const FILE: &str = "code,name,Postal Code,Franchisee,Password\n\
                    a,A,02134,\"Acme, Inc.\",x\nb,B,75001-1234,,y\n";

fn backend() -> TestBackend {
    let backend = TestBackend::new();
    let group = Some(GroupRef::from("POS"));
    backend.given(Command::SetDefault { org: acme(), group, observe: false });
    backend
}

fn named(options: &[&str]) -> LabelOptions {
    LabelOptions { named: options.iter().map(ToString::to_string).collect(), all: false }
}

fn all() -> LabelOptions {
    LabelOptions { named: Vec::new(), all: true }
}

/// Returns the notes, or the errors.
fn run(backend: &TestBackend, text: &str, labels: LabelOptions) -> Result<String, String> {
    let (org, layout) = (acme(), Layout { labels, ..Layout::default() });
    let file = block_on(import::read(backend, &org, ImportKind::Stores, text.as_bytes(), &layout))
        .map_err(|error| error.to_string())?;
    if let Some(error) = block_on(import::validate(backend, &org, &file)).unwrap().errors.first() {
        return Err(error.to_string());
    }
    file.batches(&org).unwrap().into_iter().for_each(|batch| backend.given(batch.command));
    Ok(file.notes.lines("stores").join("\n"))
}

fn stored(backend: &TestBackend) -> Vec<String> {
    let state = backend.cluster().state.clone();
    let all = state.orgs["acme"].attachments.all_labels();
    all.flat_map(|(store, labels)| labels.iter().map(move |(k, v)| format!("{store} {k}={v}")))
        .collect()
}

#[test]
fn extra_columns_become_labels_only_on_request() {
    let backend = backend();
    let notes = run(&backend, FILE, LabelOptions::default()).unwrap();
    assert!(notes.contains("add `--all-labels` or `--label 'Postal Code'`"), "{notes}");
    assert!(stored(&backend).is_empty());

    run(&backend, FILE, named(&["zip=postal code"])).unwrap();
    assert_eq!(stored(&backend), ["a zip=02134", "b zip=75001-1234"]);

    let notes = run(&backend, FILE, all()).unwrap();
    assert!(notes.contains("ignored column: Password"), "{notes}");
    assert!(notes.contains("labels: postal_code from `Postal Code`"), "{notes}");
    assert_eq!(
        stored(&backend)[..3],
        ["a franchisee=Acme, Inc.", "a postal_code=02134", "a zip=02134"]
    );
}

#[test]
fn a_blank_cell_removes_only_its_own_label() {
    let backend = backend();
    run(&backend, "code,name,state,opened\na,A,TX,12/10/2026\n", all()).unwrap();
    run(&backend, "code,name,label.state\na,A,\n", LabelOptions::default()).unwrap();
    assert_eq!(stored(&backend), ["a opened=12/10/2026"]);
}

#[test]
fn an_export_restores_the_labels_elsewhere() {
    let (source, copy) = (backend(), backend());
    let text = "code,name,zip,note,Status\na,A,02134,'=1+1,open\nb,B,,'NULL,\nc,C,,\"x\ny\",\n";
    run(&source, text, all()).unwrap();
    assert_eq!(
        stored(&source),
        ["a note==1+1", "a status=open", "a zip=02134", "b note=NULL", "c note=x y"]
    );
    let kind = ExportKind::Stores(None);
    let items = block_on(source.list(&acme(), kind.list())).unwrap();
    let attachments = block_on(source.attachments(&acme())).unwrap();
    let csv = ExportTable::new(&kind, &items, &attachments, false).to_csv(b',').unwrap();
    for options in [LabelOptions::default(), all()] {
        run(&copy, std::str::from_utf8(&csv).unwrap(), options).unwrap();
        assert_eq!(stored(&copy), stored(&source));
    }
}

#[test]
fn errors_name_the_line_and_the_remedy() {
    let long = format!("code,name,note\na,A,{}\n", "x".repeat(256));
    let wide = (0..51).map(|n| format!(",c{n}")).collect::<String>();
    for (text, options, expected) in [
        (FILE, named(&["Franchise"]), "did you mean `Franchisee`?"),
        (FILE, named(&["Password"]), "passwords are never imported"),
        (FILE, named(&["Zip Code=Postal Code"]), "as in `zip_code`"),
        ("code,name,Zip Code,zip_code\na,A,1,2\n", all(), "both become the label `zip_code`"),
        ("code,name,#\na,A,1\n", all(), "add `--label 'KEY=#'`"),
        (
            "code,name,x\na,A,1\na,A,2\n",
            all(),
            "3: code: duplicate `a`: line 2 has different labels",
        ),
        ("code,name,x\na,A,#REF!\n", all(), "2: x: `#REF!` looks like"),
        (long.as_str(), all(), "shorten it to 255 characters"),
        (format!("code,name{wide}\n").as_str(), all(), "at most 50 labels"),
    ] {
        let error = run(&backend(), text, options).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn lost_leading_zeros_are_noted() {
    let text = "code,name,ZIP\na,A,75001\nb,B,2134\n";
    let notes = run(&backend(), text, all()).unwrap();
    assert!(notes.contains("such as `2134` on line 3"), "{notes}");
}

#[test]
fn every_batch_with_labels_is_small_enough_to_schedule() {
    let rows: Vec<String> = (0..IMPORT_ROWS_MAX).map(|n| format!("s{n},Store,75001")).collect();
    let text = format!("code,name,label.zip\n{}", rows.join("\n"));
    let (backend, org, layout) = (backend(), acme(), Layout::default());
    let file = block_on(import::read(&backend, &org, ImportKind::Stores, text.as_bytes(), &layout));
    let batches = file.unwrap().batches(&org).unwrap();
    let largest = batches.iter().map(|it| serde_json::to_vec(&it.command).unwrap().len()).max();
    assert!(largest.is_some_and(|bytes| bytes <= SCHEDULE_BYTES_MAX), "{largest:?}");
}
