//! Imports of ordinary staff lists: stores by code or name, and memberships with dates (UM-18).

use serde_json::{Value, json};

use super::import_options::{import, imported, refused};
use super::in_acme::done;
use super::rules::{field, shop};
use crate::api::SubmitOutcome;
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

/// A list with Bo's row, from the store onwards. The tests run on 14 November 2023.
fn list(cells: &str) -> String {
    format!("Name,Email,Store,Group,Start date,End date\nBo Lund,bo@acme.example,{cells}\n")
}

fn bo(fake: &Fake, name: &str) -> Value {
    field(fake, "user show bo-acme.example", name)
}

fn import_notes(fake: &Fake, cells: &str) -> Value {
    imported(fake, "users --json --staff-list", &list(cells)).json()["notes"]["users"].take()
}

#[test]
fn um_18_a_staff_list_needs_no_options() {
    let base = shop();
    for text in [
        list("north-7,Cashiers,2023-12-01,2024-01-15"),
        list("HEXHAM,cashiers,01.12.2023,15.01.2024").replace(',', ";"),
        list("store:north-7,Cashiers,12/1/2023,1/15/2024").replace(',', "\t"),
        list("Hexham,Cashiers,1-Dec-23,15-Jan-24"),
    ] {
        let fake = base.copy();
        imported(&fake, "users", &text);

        assert_eq!(bo(&fake, "places"), json!(["store:north-7"]), "{text}");
        let membership = &bo(&fake, "groups")[0];
        assert_eq!(membership["from"], "2023-12-01T00:00:00Z", "{text}");
        assert_eq!(membership["until"], "2024-01-16T00:00:00Z", "{text}");
        for again in ["users --json", "users --json --staff-list"] {
            assert_eq!(imported(&fake, again, &text).field("changed"), "false");
        }
    }
}

#[test]
fn um_18_an_unclear_store_or_date_is_one_error_that_names_its_cause() {
    let fake = shop();
    done(&fake, "store create east-2 --name Cromer");

    for (cells, error) in [
        ("Hexam,Cashiers,,", "store `Hexam` not found: did you mean `Hexham`?"),
        ("Cromer,Cashiers,,", "`store:east-1` or `store:east-2`"),
        ("ORG,Cashiers,,", "store `ORG` not found"),
        ("north-7,Cashiers,,01/02/2024", "1 February or 2 January; add `--date-order dmy`"),
        ("north-7,Cashiers,2024-02-01,2024-01-15", "is before the start date"),
    ] {
        refused(&fake, "users", &list(cells), &[":2: ", error, "1 validation error"]);
    }

    imported(&fake, "users --date-order dmy", &list("north-7,Cashiers,,01/02/2024"));
    assert_eq!(bo(&fake, "groups")[0]["until"], "2024-02-02T00:00:00Z");
}

#[test]
fn um_18_dates_limit_only_new_and_expired_memberships() {
    let fake = shop();
    let ids = ["bo-acme.example"];
    assert_eq!(import_notes(&fake, "north-7,,,2023-11-20"), json!({"dates_unused": ids}));
    assert_eq!(import_notes(&fake, "north-7,Cashiers,,2023-01-15"), json!({"period_over": ids}));
    assert_eq!(bo(&fake, "groups"), json!([]));

    import_notes(&fake, "north-7,Cashiers,2019-05-01,2023-11-20");
    assert_eq!(import_notes(&fake, "north-7,Cashiers,,2024-01-15"), json!({"period_kept": ids}));
    let first_season = json!([{"group": "cashiers", "until": "2023-11-21T00:00:00Z"}]);
    assert_eq!(bo(&fake, "groups"), first_season);

    let fake = fake.later(30 * DAY_MS);
    import_notes(&fake, "north-7,Cashiers,,2024-01-15");
    assert_eq!(bo(&fake, "groups")[0]["until"], "2024-01-16T00:00:00Z");
}

#[test]
fn um_18_named_stores_replace_the_default_place() {
    let fake = shop();
    let text = "Email,Store\nbo@acme.example,\nbo@acme.example,\"Hexham, east-1\"\n";
    imported(&fake, "users --default place=org --map accessibleEntities=Store", text);
    assert_eq!(bo(&fake, "places"), json!(["store:east-1", "store:north-7"]));
}

#[test]
fn um_18_an_import_with_other_places_ignores_the_columns_of_a_staff_list() {
    let base = shop();
    for (flags, header) in [
        ("", "accessibleEntities"),
        ("--default place=zone:east", "Area"),
        ("--map accessibleEntities=Area", "Area"),
    ] {
        let fake = base.copy();
        let text = format!(
            "email,{header},Store,Group,End date\nbo@acme.example,zone:east,Hexham,Cashiers,soon\n"
        );
        imported(&fake, &format!("users {flags}"), &text);
        assert_eq!([bo(&fake, "places"), bo(&fake, "groups")], [json!(["zone:east"]), json!([])]);

        let seen = imported(&fake, &format!("users {flags} --map groupName=Group"), &text);
        assert!(seen.stderr.contains("to read `End date` as endDate"), "{}", seen.stderr);
        assert_eq!(bo(&fake, "groups"), json!([{"group": "cashiers"}]));
    }
}

#[test]
fn um_18_a_list_of_existing_users_gives_no_access_without_the_flag() {
    let fake = shop();
    done(&fake, "user create bo-acme.example --email bo@acme.example --place store:east-1");
    let access = || [bo(&fake, "places"), bo(&fake, "groups")];

    // Released versions accepted both, because they ignored these columns.
    for cells in ["north-7,Cashiers,,2024-01-15", "Head office,Finance,May,"] {
        let warning = imported(&fake, "users", &list(cells)).stderr;
        assert!(warning.contains("`Store`, `Group`, `Start date`, `End date`: to"), "{warning}");
        assert!(warning.contains("add `--staff-list`"), "{warning}");
        assert_eq!(bo(&fake, "name"), "Bo Lund");
        assert_eq!(access(), [json!(["store:east-1"]), json!([])]);
    }

    imported(&fake, "users --staff-list", &list("north-7,Cashiers,,2024-01-15"));
    let membership = json!([{"group": "cashiers", "until": "2024-01-16T00:00:00Z"}]);
    assert_eq!(access(), [json!(["store:east-1", "store:north-7"]), membership]);
}

#[test]
fn um_18_other_released_imports_keep_their_meaning() {
    let base = shop();
    for (flags, store, places) in [
        ("--default userType=owner", "north-7", json!(["org"])),
        ("--map accessibleEntities=Store", "ORG", json!(["org"])),
    ] {
        let fake = base.copy();
        imported(&fake, &format!("users {flags}"), &list(&format!("{store},Cashiers,,")));
        assert_eq!([bo(&fake, "places"), bo(&fake, "groups")], [places, json!([])], "{flags}");
    }
}

#[test]
fn um_18_a_staff_list_is_resumed_as_one_although_its_users_exist() {
    let fake = shop();
    let lost = Some(SubmitOutcome::Unknown("gone".to_owned()));
    fake.writes.borrow_mut().extend([None, lost]);
    let cut = import(&fake, "users", &list("north-7,Cashiers,,"));
    assert_eq!(bo(&fake, "groups"), json!([]), "{}", cut.stderr);

    done(&fake, &format!("import users --resume {}", super::imports::job(&cut.stderr)));
    assert_eq!(bo(&fake, "groups"), json!([{"group": "cashiers"}]));
}
