//! `audit list --object`: the relations in the history of an object.

use serde_json::json;

use super::importing::import_options::imported;
use super::in_acme::done;
use crate::testing::Fake;

fn after(lines: &[&str]) -> Fake {
    let fake = Fake::acme();
    for line in lines {
        done(&fake, line);
    }
    fake
}

/// The sentences of a history, oldest first. The table must have each of them too.
#[track_caller]
fn history(fake: &Fake, object: &str) -> Vec<String> {
    let line = format!("audit list --oldest-first --object {object}");
    let page = done(fake, &format!("{line} --json")).json();
    let entries = page["entries"].as_array().unwrap().iter();
    let events = entries.filter_map(|entry| entry["events"].as_array()).flatten();
    let texts: Vec<String> = events.map(|it| it["text"].as_str().unwrap().to_owned()).collect();
    let table = done(fake, &line).stdout;
    assert!(texts.iter().all(|text| table.contains(text)), "{table}");
    texts
}

#[test]
fn imports_and_policy_files_show_who_joined_a_group() {
    let fake = after(&["user-group create Leads", "user-group create Pickers"]);
    let rows = "id,name,groupName\nbo,Bo,Pickers\ncy,Cy,Leads\n";
    imported(&fake, "users --default place=zone:north", rows);
    let file = fake.jobs.path().join("acme.yaml").display().to_string();
    done(&fake, &format!("export org {file}"));
    done(&fake, "user-group members remove Leads cy");
    done(&fake, &format!("policy apply {file}"));
    let expected = ["Cy (user:cy) joined", "Cy (user:cy) left", "Cy (user:cy) joined"];
    assert_eq!(history(&fake, "user-group:leads"), expected);
    assert_eq!(history(&fake, "user-group:Leads"), expected, "by name");

    let newest = done(&fake, "audit list --object user-group:leads --limit 1 --json").json();
    let event = json!({
        "subject": "user:cy", "action": "added", "through": null, "text": "Cy (user:cy) joined",
    });
    assert_eq!(newest["entries"][0]["events"], json!([event]));
}

#[test]
fn a_set_shows_places_and_time_limits() {
    let fake = after(&[
        "permission-set create Care --grant 'Member Care/Customer Profile=V'",
        "user create bo --name Bo --place zone:north",
        "user sets add bo Care --place store:north-7,store:north-8",
        "user sets remove bo Care --place store:north-8",
        "user sets set bo Care --place store:north-7 --until 2099-01-01T00:00:00Z",
    ]);
    let expected = [
        "Bo (user:bo) got the set at store:north-7, store:north-8",
        "Bo (user:bo) lost the set at store:north-8",
        "Bo (user:bo) now has the set at store:north-7 until 2099-01-01T00:00:00Z (before: \
         without a time limit)",
    ];
    assert_eq!(history(&fake, "permission-set:care"), expected);
}

#[test]
fn roles_and_access_controls_show_their_holders() {
    let fake = after(&[
        "role create exporter --name Exporter --right endpoint.ccadmin.executeExport",
        "application register erp --name ERP --role exporter",
        "application roles remove erp exporter",
        "access-control create Desk --scope returns.return_manage",
        "user-group create Leads",
        "user-group controls add Leads Desk --place zone:north",
    ]);
    let expected = ["ERP (application:erp) got the role", "ERP (application:erp) lost the role"];
    assert_eq!(history(&fake, "role:exporter"), expected);
    let expected = ["Leads (user-group:leads) got the access control at zone:north"];
    assert_eq!(history(&fake, "access-control:desk"), expected);
}

#[test]
fn an_access_group_shows_its_stores_and_when_it_was_the_default() {
    let fake = after(&[
        "store allocate --group POS north-7 north-8",
        "store allocate --group Admin north-7",
        "store allocate --clear north-8",
        "access-group default set Admin --yes",
    ]);
    let expected = [
        "Acme (org:acme) made it the default",
        "Hexham (store:north-7) was allocated the group",
        "Alnwick (store:north-8) was allocated the group",
        "Hexham (store:north-7) moved away to access-group:Admin",
        "Alnwick (store:north-8) moved away to the default group",
        "Acme (org:acme) changed the default to access-group:Admin",
    ];
    assert_eq!(history(&fake, "access-group:pos"), expected);
}

#[test]
fn places_show_what_moved_in_and_out() {
    let fake = after(&[
        "store edit north-8 --zone east --concept quayside",
        "till create north-7/t2",
        "till suspend north-7/t2",
        "till remove north-7/t2",
    ]);
    let expected = [
        "Cromer (store:east-1) was created here",
        "Alnwick (store:north-8) moved in from zone:north",
    ];
    assert_eq!(history(&fake, "zone:east"), expected);
    let last = history(&fake, "zone:north").pop().unwrap();
    assert_eq!(last, "Alnwick (store:north-8) moved out to zone:east");
    assert_eq!(history(&fake, "concept:quayside"), ["Alnwick (store:north-8) moved in"]);
    let expected = [
        "till:north-7/t1 was added",
        "till:north-7/t2 was added",
        "till:north-7/t2 was suspended",
        "till:north-7/t2 was removed",
    ];
    assert_eq!(history(&fake, "store:north-7"), expected);
}
