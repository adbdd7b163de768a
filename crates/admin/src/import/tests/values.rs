//! Values that an import cleans up, and the errors that name the others.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use futures::executor::block_on;

use super::import;
use crate::import::{ImportKind, Layout, ParsedFile, Rows, read, validate};
use crate::testing::{TestBackend, acme, create_store};

fn parsed(backend: &TestBackend, kind: ImportKind, text: &str) -> ParsedFile {
    block_on(read(backend, &acme(), kind, text.as_bytes(), &Layout::default())).unwrap()
}

fn stores(file: &ParsedFile) -> &[StoreRow] {
    let Rows::Stores(rows) = &file.rows else { panic!("not stores") };
    rows
}

#[test]
fn regional_settings_are_normalised_or_named_and_stored_ones_are_kept() {
    let backend = TestBackend::new();
    backend.given(create_store("old"));
    let row =
        StoreRow { currency: Field::To("nok".into()), ..StoreRow::new("old".parse().unwrap()) };
    backend.given(Command::PutStores { org: acme(), mode: PutMode::Edit, rows: vec![row] });
    let text = "code,name,time_zone,currency\nold,Old,,nok\na,A,GMT+01:00 Europe/Oslo,nok\n\
                b,B,Moon/Tycho,NOK\nc,C,Moon/Tycho,\n";
    let file = parsed(&backend, ImportKind::Stores, text);
    let text_of =
        |field: &Field<std::sync::Arc<str>>| field.value().map_or("", |it| &**it).to_owned();
    let settings: Vec<String> = stores(&file)
        .iter()
        .map(|row| format!("{}|{}", text_of(&row.time_zone), text_of(&row.currency)))
        .collect();
    assert_eq!(settings, ["|nok", "Europe/Oslo|NOK", "Moon/Tycho|NOK", "Moon/Tycho|"]);
    assert_eq!(
        file.notes.lines("stores")[1..],
        [
            "  1 × time_zone normalised, such as `GMT+01:00 Europe/Oslo` to `Europe/Oslo` on line 3",
            "  1 × currency normalised, such as `nok` to `NOK` on line 3",
        ]
    );
}

#[test]
fn breaks_in_a_name_are_collapsed_and_other_control_characters_are_named() {
    let backend = TestBackend::new();
    let text = "code,name\na,\"Mill \r\n Lane\"\nb,Quay\tSide\nc,Two  Spaces\nd,Be\u{7}ll\n";
    let file = parsed(&backend, ImportKind::Stores, text);
    let names: Vec<&str> =
        stores(&file).iter().flat_map(|it| &it.name).map(|it| it.as_str()).collect();
    assert_eq!((names, file.notes.collapsed), (vec!["Mill Lane", "Quay Side", "Two  Spaces"], 2));
    assert_eq!(
        file.errors.iter().map(ToString::to_string).collect::<Vec<_>>(),
        ["6: name: `Be\\u{7}ll`: a name must not contain control characters: remove U+0007 at \
          character 3"]
    );
    for (kind, text) in [
        (ImportKind::Zones, "code,name\na,A\tB\n"),
        (ImportKind::Tills, "store,code,name\na,t,A\tB\n"),
        (ImportKind::Endpoints, "method,path,name\nGET,/a,A\tB\n"),
        (ImportKind::Users, "email,name,firstName\nb@x.example,A\tB,C\tD\n"),
    ] {
        assert_eq!(parsed(&backend, kind, text).errors, [], "{text}");
    }
}

#[test]
fn an_error_in_any_column_names_the_value_and_its_line() {
    let backend = TestBackend::new();
    for kind in ImportKind::ALL.into_iter().filter(|kind| *kind != ImportKind::OpenApi) {
        let read = kind.columns().iter().filter(|column| !column.needs_mapping);
        let header: Vec<&str> = read.map(|column| column.name).collect();
        let text =
            format!("{}\n{}\n", header.join(","), vec!["wr\u{1}ong"; header.len()].join(","));
        let errors = parsed(&backend, kind, &text).errors;
        assert!(errors.len() >= 3, "{errors:?}");
        for error in errors {
            assert!(error.line == 2 && error.message.contains("`wr"), "{error}");
        }
    }
}

#[test]
fn a_place_that_is_nested_too_deep_is_reported_on_its_own_line() {
    for kind in [ImportKind::Zones, ImportKind::Concepts] {
        let text = "code,name,parent\na,A,\nb,B,a\nc,C,b\nd,D,c\nf,F,e\ne,E,d\n";
        assert_eq!(import(&TestBackend::new(), kind, text), ["6 tree_too_deep"]);
    }
}

#[test]
fn a_code_that_differs_in_case_or_leading_zeros_is_suggested() {
    let backend = TestBackend::new();
    backend.given(create_store("0012"));
    assert_eq!(import(&backend, ImportKind::Zones, "code,name\nbay,The Bay\n"), [""; 0]);
    for (kind, text, expected) in [
        (ImportKind::Stores, "code,name,zone\n0012,A,BAY\n", "; did you mean `bay`?"),
        (ImportKind::Concepts, "code,name,parent\nbar,Wine bar,\npub,Pub,Bar\n", "mean `bar`?"),
        (ImportKind::Tills, "store,code\n12,t1\n", "; did you mean `0012`?"),
        (ImportKind::Allocations, "store,access_group\n12,POS\n", "; did you mean `0012`?"),
        (ImportKind::Zones, "code,name\ncape,Cape\nend-of-report\n", "remove `end-of-report`"),
    ] {
        let file = parsed(&backend, kind, text);
        let errors = block_on(validate(&backend, &acme(), &file)).unwrap().errors;
        assert!(errors.iter().any(|error| error.message.ends_with(expected)), "{errors:?}");
    }
}
