//! Imports and syncs skip the rows of removed users, until those are readmitted (UM-28).

use bailiwick_policy::version::ClusterVersion;
use serde_json::json;

use super::import_options::{imported, refused};
use crate::testing::Fake;
use crate::tests::access_rules::rules::{shop, signed_in};
use crate::tests::in_acme::done;

const STAFF: &str = "Name,Email,externalId,Store,Group\n\
                     Kit,kit@acme.example,,north-7,Cashiers\n\
                     Sam,sam.new@acme.example,E7,north-7,Cashiers\n\
                     Bo,bo@acme.example,,north-7,Cashiers\n";

fn without_kit_and_sam() -> Fake {
    let fake = shop();
    for line in [
        "user create kit --place north-7 --email Kit@acme.example",
        "user create sam --place north-7 --email sam@acme.example --external-id E7",
        "user remove kit --yes",
        "user suspend sam",
        "user erase sam --yes",
    ] {
        done(&fake, line);
    }
    fake
}

fn imported_ids(fake: &Fake) -> Vec<String> {
    let org = fake.org("acme");
    org.users.keys().map(ToString::to_string).filter(|id| id.contains("acme")).collect()
}

#[test]
fn um_28_the_rows_of_removed_users_are_skipped_until_they_are_readmitted() {
    for command in ["users", "users --sync"] {
        let fake = without_kit_and_sam();
        let notes = imported(&fake, &format!("{command} --json"), STAFF).json()["notes"].take();
        assert_eq!(notes["users"]["removed"], json!(["kit@acme.example", "E7"]));
        assert_eq!(imported_ids(&fake), ["bo-acme.example"]);
        let again = imported(&fake, command, STAFF).stderr;
        assert!(again.contains("bailiwick user readmit"), "{again}");

        done(&fake, "user remove bo@acme.example --yes");
        done(&fake, "user readmit bo@acme.example");
        done(&fake, "user readmit E7");
        for _ in 0..2 {
            imported(&fake, command, STAFF);
            assert_eq!(imported_ids(&fake), ["bo-acme.example-2", "sam.new-acme.example"]);
        }
    }
}

#[test]
fn um_28_an_admins_import_skips_removed_users_too() {
    let fake = signed_in(without_kit_and_sam(), "max");
    let text = "email,accessibleEntities\nkit@acme.example,north-7\nbo@acme.example,north-7\n";
    imported(&fake, "users", text);
    assert_eq!(imported_ids(&fake), ["bo-acme.example"]);
}

#[test]
fn um_28_a_row_cannot_give_a_removed_users_address_to_another() {
    let text = "id,email\nkim,kit@acme.example\n";
    refused(&without_kit_and_sam(), "users", text, &["pass `kit@acme.example` to", "user readmit"]);
}

#[test]
fn um_28_a_user_who_was_removed_at_version_5_is_known_by_their_id() {
    let fake = shop();
    fake.set_version(ClusterVersion::V5);
    imported(&fake, "users --sync", STAFF);
    done(&fake, "user remove kit@acme.example --yes");
    let staying = ["bo-acme.example", "sam.new-acme.example"];

    let skipped = imported(&fake, "users --sync", STAFF).stderr;
    assert!(skipped.contains("bailiwick user create"), "{skipped}");
    assert_eq!(imported_ids(&fake), staying);

    fake.set_version(ClusterVersion::V6);
    let skipped = imported(&fake, "users", STAFF).stderr;
    assert!(skipped.contains("skipped: kit-acme.example;"), "{skipped}");
    assert_eq!(imported_ids(&fake), staying);

    done(&fake, "user readmit kit-acme.example");
    imported(&fake, "users --sync", STAFF);
    assert!(fake.org("acme").users.contains_key("kit-acme.example-2"));
}
