//! Imports of ordinary staff lists: stores by code or name, and memberships with dates (UM-18).

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;
use serde_json::{Value, json};

use super::import_options::{import, imported, refused};
use crate::api::SubmitOutcome;
use crate::testing::Fake;
use crate::tests::access_rules::rules::{field, shop, signed_in};
use crate::tests::in_acme::done;

const DAY_MS: u64 = 86_400_000;

/// A list with Bo's row, from the store onwards. The tests run on 14 November 2023.
fn list(cells: &str) -> String {
    format!("Name,Email,Store,Group,Start date,End date\nBo Lund,bo@acme.example,{cells}\n")
}

fn bo(fake: &Fake, name: &str) -> Value {
    field(fake, "user show bo-acme.example", name)
}

/// Each of a user's groups at each of its places, ordinary memberships first.
pub(crate) fn jobs(fake: &Fake, id: &str) -> String {
    let org = fake.org("acme");
    let user = &org.users[id];

    let mut jobs = Vec::new();
    for membership in org.memberships_of(user) {
        let places = membership.place.map_or(&user.more().places[..], std::slice::from_ref);
        jobs.extend(places.iter().map(|place| format!("{}@{}", membership.group, place.code())));
    }
    jobs.join(" ")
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
fn um_18_dates_extend_a_membership_and_never_shorten_it() {
    let fake = shop();
    let ids = ["bo-acme.example"];
    assert_eq!(import_notes(&fake, "north-7,,,2023-11-20"), json!({"dates_unused": ids}));
    assert_eq!(import_notes(&fake, "east-1,Cashiers,,2023-01-15"), json!({"period_over": ids}));
    assert_eq!([bo(&fake, "places"), bo(&fake, "groups")], [json!(["store:north-7"]), json!([])]);

    import_notes(&fake, "north-7,Cashiers,2019-05-01,2023-11-20");
    assert_eq!(import_notes(&fake, "north-7,Cashiers,,2024-01-15"), json!({}));
    let notes = import_notes(&fake, "north-7,Cashiers,,2023-12-24");
    assert_eq!(notes, json!({"period_kept": ids, "other_jobs_kept": ids}));
    assert_eq!(bo(&fake, "groups")[0]["until"], "2024-01-16T00:00:00Z");

    let fake = fake.later(90 * DAY_MS);
    import_notes(&fake, "north-7,Cashiers,,2024-06-30");
    assert_eq!(bo(&fake, "groups")[0]["until"], "2024-07-01T00:00:00Z");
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

        let arguments = format!("users {flags} --map groupName=Group");
        refused(&fake, &arguments, &text, &["add `--map 'endDate=End date'` to read it"]);
        imported(&fake, &format!("{arguments} --ignore 'End date'"), &text);
        assert_eq!(bo(&fake, "groups"), json!([{"group": "cashiers"}]));
    }
}

#[test]
fn um_18_a_list_of_existing_users_takes_effect_or_says_why_not() {
    let fake = shop();
    done(&fake, "user create bo-acme.example --email bo@acme.example --place store:east-1");
    done(&fake, "user-group members add Managers bo-acme.example");

    let other = list("Head office,Finance,May,");
    let parts = ["store `Head office` not found", "add `--ignore accessibleEntities`"];
    refused(&fake, "users", &other, &parts);
    imported(&fake, "users --ignore accessibleEntities", &other);
    assert_eq!(bo(&fake, "name"), "Bo Lund");

    let warning = imported(&fake, "users", &list("north-7,Cashiers,,")).stderr;
    assert!(warning.contains("bo-acme.example; to end those, add `--sync`"), "{warning}");
    assert_eq!(jobs(&fake, "bo-acme.example"), "managers@east-1 cashiers@north-7");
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

/// A list of people who each have another end date, and so need a part of a batch each.
fn seasonal(people: u64) -> String {
    let row = |n| {
        let end = moment(Tick(1_710_000_000_000 + n * DAY_MS));
        format!("t{n},Temp {n},north-7,Cashiers,{}\n", &end[..10])
    };
    format!("id,Name,Store,Group,End date\n{}", (0..people).map(row).collect::<String>())
}

#[test]
fn um_18_a_resumed_staff_list_skips_nobody() {
    let fake = shop();
    let lost = Some(SubmitOutcome::Unknown("gone".to_owned()));
    fake.writes.borrow_mut().extend([None, lost]);
    let cut = import(&fake, "users", &seasonal(30));
    assert_eq!(fake.org("acme").group_users["cashiers"].len(), 1 + 13, "{}", cut.stderr);

    done(&fake, &format!("import users --resume {}", super::imports::job(&cut.stderr)));
    assert_eq!(fake.org("acme").group_users["cashiers"].len(), 1 + 30);
}

#[test]
fn um_18_a_list_with_more_batches_than_a_preview_is_validated_whole() {
    let fake = shop();
    done(&fake, "policy exclusion set tills --user-group Cashiers --user-group Managers");
    let conflict = "zed,Zed,north-7,Cashiers,2099-01-01\nzed,Zed,north-7,Managers,\n";
    refused(&fake, "users", &(seasonal(13 * 65) + conflict), &["exclusion"]);
}

#[test]
fn um_18_an_admin_hires_from_a_list_that_has_present_staff() {
    let fake = shop();
    done(&fake, "user-group may-assign add Managers Cashiers");
    let fake = signed_in(fake, "max");

    let text = "id,Name,Store,Group\nkim,kim,north-7,Cashiers\nlou,Lou,north-7,Cashiers\n";
    imported(&fake, "users", text);
    assert_eq!(jobs(&fake, "lou"), "cashiers@north-7");
    assert_eq!(imported(&fake, "users --json", text).field("changed"), "false");
    refused(&fake, "users --sync", text, &["only an owner can sync"]);
}

#[test]
fn um_18_own_headers_add_places_and_warn_if_groups_spread() {
    let fake = shop();
    let warning = imported(&fake, "users", "id,accessibleEntities\nkim,store:east-1\n").stderr;
    assert!(warning.contains("no row names together with it: kim"), "{warning}");
    assert_eq!(jobs(&fake, "kim"), "cashiers@east-1 cashiers@north-7");
}

#[test]
fn um_18_rows_that_would_spread_a_group_are_refused() {
    let fake = shop();
    let text = "id,accessibleEntities,groupName\nkim,north-7,Cashiers\nkim,east-1,Managers\n";
    let map = "--map accessibleEntities=accessibleEntities";
    refused(&fake, "users", text, &["`cashiers` at store:east-1", map]);
    refused(&fake, "users", "id,Store,Group\nkim,north-8,\n", &["give each row a group"]);

    imported(&fake, &format!("users {map}"), text);
    imported(&fake, "users", "id,Store,Group,End date\nkim,north-8,,2024-01-15\n");
    assert_eq!(jobs(&fake, "kim"), "cashiers@north-7 managers@east-1");
}

#[test]
fn um_18_a_column_of_leavers_is_read_or_refused() {
    let base = shop();
    let text =
        |header, value| format!("id,Name,Store,Group,{header}\nbo,Bo,north-7,Cashiers,{value}\n");
    for (flags, header, value, said, has_job) in [
        ("--map active=Terminated", "Terminated", "Yes", "means suspended", false),
        ("--map active=Terminated", "Terminated", "No", "means suspended", true),
        ("--map active=Payroll", "Payroll", "Yes", "`Payroll` means active", true),
        ("", "active", "Terminated", "created as suspended", false),
        ("", "Termination Date", "2023-01-31", "the end date has passed", false),
        ("", "Status", "Terminated", "created as suspended", false),
        ("--ignore Status", "Status", "Part-time", "ignored column", true),
    ] {
        let fake = base.copy();
        let seen = imported(&fake, &format!("users {flags}"), &text(header, value));
        assert!(seen.stderr.contains(said), "{}", seen.stderr);
        assert_eq!(!jobs(&fake, "bo").is_empty(), has_job, "{header} {value}");
    }

    for (header, value, remedy) in [
        ("Contract End", "2023-01-31", "`--map 'endDate=Contract End'`"),
        ("Suspended", "Yes", "`--map active=Suspended`"),
        ("Status,Terminated", "Active,Yes", "`--map active=Terminated`"),
        ("Status", "Part-time", "`--ignore Status`"),
    ] {
        refused(&base, "users", &text(header, value), &[remedy]);
    }
    refused(&base, "users", "id,Left\nkim,Yes\n", &["`--map active=Left`"]);
}

#[test]
fn um_26_a_second_job_in_an_administrative_group_is_a_row_error() {
    let fake = shop();
    done(&fake, "permission-set create Desk --grant Administration/Stores=V");
    done(&fake, "user-group sets add Managers Desk --place org");
    let text = "id,Name,Store,Group\nbo,Bo,north-7,Cashiers\nbo,Bo,east-1,Managers\n";
    refused(&fake, "users", text, &[":3: groupName: ", "grants Administration permissions"]);
}

#[test]
fn um_18_a_misspelt_store_does_not_move_groups_to_the_users_own() {
    let text = "id,Store,groupName\nkim,east-1,Managers\nmax,esat-1,Cashiers\n";
    refused(&shop(), "users", text, &[":3: accessibleEntities: store `esat-1` not found"]);
}

#[test]
fn um_18_a_shift_that_ends_at_midnight_does_not_include_the_next_day() {
    let fake = shop();
    imported(&fake, "users", &list("north-7,Cashiers,2031-03-01 18:00,2031-03-02 00:00"));
    assert_eq!(bo(&fake, "groups")[0]["until"], "2031-03-02T00:00:00Z");
}
