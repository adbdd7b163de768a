//! The `matrix` command.

use bailiwick_admin::results::matrix::MatrixReader;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_policy::object::{Object, SetGrant, UserMore};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::matrix::{MatrixKind, MatrixQuery, Viewpoint, matrix};
use serde_json::json;

use super::{Seen, bailiwick, done};
use crate::args::{MatrixFlags, MatrixVerb};
use crate::exit::Exit;
use crate::testing::Fake;

/// Org `acme` with a limited access group, and a user with a temporary permission set.
fn acme() -> Fake {
    let fake = Fake::acme();
    for line in [
        "access-group create Kiosk --grant Customer=Write --only Customer=POST_/v2/customers",
        "store allocate --group Kiosk east-1 --yes",
        "permission-set create Desk --grant Member_Care/Customer_PII=VC",
        "user create kit --name Kit_Arden --place zone:north",
        "user sets add kit Desk --place store:north-7 --place store:north-8 --until 2030-03-26",
    ] {
        in_acme(&fake, line);
    }
    fake
}

#[track_caller]
fn in_acme(fake: &Fake, line: &str) -> Seen {
    done(fake, &format!("--org acme {line}"))
}

#[test]
fn every_kind_has_a_subcommand() {
    for kind in MatrixKind::ALL {
        assert_eq!(MatrixVerb::new(kind, MatrixFlags::default()).kind(), kind);
    }
}

#[test]
fn access_groups_show_stores_levels_and_limits() {
    let seen = in_acme(
        &acme(),
        "policy matrix access-groups --rows =Customer --columns POS,Kiosk --unfold",
    );
    assert_eq!(
        seen.stdout.lines().collect::<Vec<_>>(),
        [
            "Resources (Data)             POS (default)  Kiosk",
            "(stores)                     2              1",
            "(tills)                      1              0",
            "Customer                     RW             W 1/2",
            "  POST /v2/customers         yes            yes",
            "  DELETE /v2/customers/{id}  yes            ·",
        ]
    );
    assert!(seen.stderr.contains("3 rows and 2 columns at revision"), "{}", seen.stderr);
}

#[test]
fn every_format_keeps_places_and_end_dates() {
    let fake = acme();
    let command = "policy matrix users --modules --columns kit --granted-only";
    let conditions = "at store:north-7, store:north-8 until 2030-03-27T00:00:00Z through Desk";
    assert_eq!(
        in_acme(&fake, command).stdout.lines().collect::<Vec<_>>(),
        [
            "Modules         Kit Arden",
            "Member Care     1 of 19",
            "  Customer PII  VC [1]",
            "",
            &format!("[1] {conditions}"),
        ]
    );
    assert_eq!(
        in_acme(&fake, &format!("{command} --delimiter tab")).stdout,
        format!(
            "parent\tid\tname\tKit Arden\n\
             Member Care\tMember Care/Customer PII\tCustomer PII\tview, create {conditions}\n"
        )
    );
    let json = in_acme(&fake, &format!("{command} --json")).json();
    assert_eq!(json["matrix"], "users_modules");
    assert_eq!(
        json["rows"][1]["cells"]["kit"],
        json!({
            "access": ["view", "create"],
            "limited": true,
            "until": "2030-03-27T00:00:00Z",
            "sources": [{
                "kind": "permission_set",
                "id": "desk",
                "name": "Desk",
                "actions": ["view", "create"],
                "places": ["store:north-7", "store:north-8"],
                "until": "2030-03-27T00:00:00Z",
            }],
        })
    );
}

#[test]
fn a_comparison_shows_earlier_values_and_removed_objects() {
    let fake = acme();
    in_acme(&fake, "permission-set create Seasonal --grant Member_Care/Customer=V");
    let before = fake.revision();
    in_acme(&fake, "permission-set edit Desk --grant Member_Care/Customer_PII=V --yes");
    in_acme(&fake, "permission-set remove Seasonal --yes");
    let command =
        format!("policy matrix permission-sets --compare-with {before} --differences-only");
    assert_eq!(
        in_acme(&fake, &format!("{command} --csv")).stdout.lines().collect::<Vec<_>>(),
        [
            "parent,id,name,Desk,Seasonal (removed)",
            "Member Care,Member Care/Customer,Customer,,none (was: view)",
            "Member Care,Member Care/Customer PII,Customer PII,\"view (was: view, create)\",",
        ]
    );
    assert!(in_acme(&fake, &command).stdout.contains("VC → V"));
}

#[test]
fn a_file_is_text_to_a_spreadsheet_and_is_never_overwritten() {
    let fake = acme();
    in_acme(&fake, "user create zoe --name =Zoë --place zone:north");
    let file = fake.jobs.path().join("users.csv");
    let command =
        format!("bailiwick --org acme policy matrix users --columns zoe --out {}", file.display());
    let save = || super::words_of(&fake, super::help::shell(&command), None);
    let seen = save();
    assert_eq!((seen.exit, seen.stdout.as_str()), (Exit::Done, ""), "{}", seen.stderr);
    let saved = std::fs::read_to_string(&file).expect("the file");
    assert!(saved.starts_with("\u{feff}parent,id,name,'=Zoë\n"), "{saved}");

    std::fs::write(&file, "edited").expect("written");
    let seen = save();
    assert_eq!(seen.exit, Exit::Failed);
    assert!(seen.stderr.contains("already exists: choose another name"), "{}", seen.stderr);
    assert_eq!(std::fs::read_to_string(&file).expect("the file"), "edited");
}

#[test]
fn invalid_arguments_name_the_problem() {
    let fake = acme();
    let terms = vec!["a"; 51].join(",");
    for (flags, exit, message) in [
        ("--csv --json", Exit::Usage, "choose one format"),
        ("--place zone:west", Exit::Failed, "place `zone:west` not found"),
        ("--compare-with 9999", Exit::Failed, "cannot compare with revision 9999"),
        (&format!("--rows {terms}"), Exit::Failed, "the row filter is too long"),
        ("--out /nowhere/users.csv", Exit::Failed, "cannot write /nowhere/users.csv"),
    ] {
        let seen = bailiwick(&fake, &format!("--org acme policy matrix users {flags}"));
        let output = format!("{}{}", seen.stdout, seen.stderr);
        assert_eq!(seen.exit, exit, "{flags}: {output}");
        assert!(output.contains(message), "{flags}: {output}");
    }
    let seen = in_acme(&fake, "policy matrix users --columns nobody");
    assert!(seen.stdout.is_empty() && seen.stderr.contains("no results"), "{seen:?}");
}

/// Adds copies of user `kit` who have the set `desk` at the given places.
fn add_users(fake: &Fake, count: usize, places: &[Place]) {
    let kit = fake.org("acme").users["kit"].clone();
    let set = "desk".parse().expect("an ID");
    let sets = vec![SetGrant { set, places: places.to_vec(), bounds: Bounds::ALWAYS }];
    let mut user =
        kit.with_more(UserMore { places: vec![Place::Org], sets, ..UserMore::default() });
    for number in 0..count {
        user.id = format!("copy-{number}").parse().expect("an ID");
        fake.state.borrow_mut().put(&Object::User(user.clone().into()));
    }
}

#[test]
fn a_matrix_larger_than_a_window_is_read_completely() {
    let fake = acme();
    add_users(&fake, 1_100, &[Place::Org]);
    let json = in_acme(&fake, "policy matrix users --modules --columns copy --json").json();
    assert_eq!(json["columns"].as_array().map(Vec::len), Some(1_100));
    let rows = json["rows"].as_array().expect("rows");
    let modules = rows.iter().filter(|row| row["kind"] == "module");
    assert_eq!(modules.count(), fake.state.borrow().platform.modules.len());
    let granted = rows.iter().find(|row| row["name"] == "Customer PII").expect("the row");
    assert_eq!(granted["cells"].as_object().map(|cells| cells.len()), Some(1_100));
}

#[test]
fn long_place_lists_survive_small_windows_and_spreadsheet_cells() {
    let fake = acme();
    let store = |number| format!("store:a-store-with-a-long-code-{number:04}").parse();
    let places: Vec<Place> = (0..4_000).map(store).collect::<Result<_, _>>().expect("places");
    add_users(&fake, 12, &places);

    let state = fake.state.borrow();
    let operator = state
        .credentials
        .keys()
        .find_map(|id| Viewer::of_credential(&state, id).filter(|viewer| viewer.org().is_none()));
    let viewpoint = Viewpoint { state: &state, viewer: &operator.expect("the operator") };
    let org: OrgCode = "acme".parse().expect("a code");
    let mut reader = MatrixReader::new(MatrixQuery {
        kind: MatrixKind::UsersSets,
        row_filter: "=desk".to_owned(),
        column_filter: "copy".to_owned(),
        ..MatrixQuery::default()
    });
    let mut windows = 0;
    while let Some(query) = reader.next_query() {
        reader.add(matrix(&org, &query, viewpoint, None).expect("a window"));
        windows += 1;
    }
    assert!(windows > 1, "the places exceed the size of one window");

    let csv = reader.finish(Revision(1), None).to_csv(b'|').expect("CSV");
    let csv = String::from_utf8(csv).expect("UTF-8");
    assert_eq!(csv.matches("store:a-store").count(), 12 * 4_000);
    assert!(csv.split(['|', '\n']).all(|cell| cell.len() <= 32_767));
}
