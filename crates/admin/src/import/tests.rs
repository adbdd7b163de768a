//! Whole imports against an in-memory backend.

mod nights;
mod values;
mod variants;

use bailiwick_policy::command::{Command, GroupRef};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Mutation;
use futures::executor::block_on;

use super::*;
use crate::testing::{TestBackend, acme, create_store};

/// Imports a file if it is valid. Returns the line and code of each error.
fn import(backend: &TestBackend, kind: ImportKind, text: &str) -> Vec<String> {
    // A server runs imports on a multi-threaded runtime.
    fn sendable<F: Send>(future: F) -> F {
        future
    }
    let (org, layout) = (acme(), Layout::default());
    let file = block_on(sendable(read(backend, &org, kind, text.as_bytes(), &layout))).unwrap();
    let errors = block_on(sendable(validate(backend, &org, &file))).unwrap().errors;
    if errors.is_empty() {
        for batch in batches(&file.rows, &org).unwrap() {
            backend.given(batch.command);
        }
    }
    errors.iter().map(|error| format!("{} {}", error.line, error.code.as_str())).collect()
}

#[test]
fn ag_40_errors_of_the_file_and_of_the_state_are_reported_together_with_codes() {
    let text = "code,name,zone\na,A,nowhere\nb b,B,\nc,,\nd,D\ne,10-Dec,\nf,F,\nf,G,\n";
    assert_eq!(
        import(&TestBackend::new(), ImportKind::Stores, text),
        [
            "2 zone_unknown",
            "3 invalid_value",
            "4 missing_value",
            "5 wrong_cell_count",
            "6 damaged_cell",
            "8 conflicting_rows"
        ]
    );
}

#[test]
fn an_invalid_parent_row_is_reported_once() {
    for kind in [ImportKind::Zones, ImportKind::Concepts] {
        let text = "code,name,parent\nchild,Child,top\ntop,,\n";
        assert_eq!(import(&TestBackend::new(), kind, text), ["3 missing_value"]);
    }
}

#[test]
fn um_18_users_are_matched_by_email_and_a_retired_id_gets_a_number() {
    let backend = TestBackend::new();
    let ids = || -> Vec<String> {
        backend.cluster().state.orgs["acme"].users.keys().map(ToString::to_string).collect()
    };
    let import_user = |email: &str| {
        import(&backend, ImportKind::Users, &format!("email,accessibleEntities\n{email},org\n"))
    };
    for email in ["bob@x.example", "BOB@x.example"] {
        assert_eq!(import_user(email), [""; 0]);
        assert_eq!(ids(), ["ada", "bob-x.example"]);
    }
    assert_eq!(import_user("bob-x@example"), [""; 0]);
    assert_eq!(import_user("bob@x-example"), ["2 id_conflict"]);

    let target = ObjectId::User(acme(), "bob-x.example".parse().unwrap());
    backend.given(Command::Remove { target, force: true });
    backend.given(
        Mutation::ReadmitUser { org: acme(), identifier: "bob@x.example".into() }.into_command(),
    );
    assert_eq!(import_user("bob@x.example"), [""; 0]);
    assert_eq!(ids(), ["ada", "bob-x-example", "bob-x.example-2"]);
}

#[test]
fn an_inheriting_store_may_name_only_the_default_group() {
    let backend = TestBackend::new();
    let group = Some(GroupRef::from("POS"));
    backend.given(Command::SetDefault { org: acme(), group, observe: false });
    backend.given(create_store("a"));
    let errors = |group: &str| {
        let text = format!("store,access_group,via\na,{group},default\n");
        import(&backend, ImportKind::Allocations, &text)
    };
    assert_eq!([errors("POS"), errors("pos")].concat(), [""; 0]);
    assert_eq!([errors("Admin"), errors("Unknown")].concat(), ["2 not_default_group"; 2]);
}
