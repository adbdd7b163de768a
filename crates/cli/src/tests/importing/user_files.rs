//! User imports: providers' files, statuses, external IDs and several groups (UM-18).

use bailiwick_policy::codec::Compound;
use bailiwick_policy::directory::Link;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};
use serde_json::json;

use super::import_options::{fields, import, imported, refused};
use crate::testing::Fake;
use crate::tests::{Exit, shelled};

const NORTH: &str = "users --default place=zone:north";

/// An organisation with `ann`, who works in the east.
fn acme() -> Fake {
    let fake = Fake::acme();
    run(&fake, "user create ann --name Ann --email ann@acme.example --place zone:east");
    fake
}

#[track_caller]
fn run(fake: &Fake, line: &str) -> String {
    let seen = shelled(fake, &format!("--org acme {line}"));
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen.stdout
}

fn user(fake: &Fake, id: &str, names: &[&str]) -> String {
    fields(fake, &format!("user show {id}"), names)
}

fn groups(fake: &Fake, id: &str) -> Vec<String> {
    let org = fake.org("acme");

    let mut names: Vec<String> = org.users[id]
        .more()
        .groups
        .iter()
        .map(|it| org.user_groups[&it.group].name.to_string())
        .collect();
    names.sort();
    names
}

#[test]
fn um_18_each_providers_file_needs_only_a_place() {
    let files = [
        (
            "entra",
            "userPrincipalName,displayName,mail,objectId,userType,accountEnabled,mobile\n\
          bo@acme.example,Bo Lund,,1f,Member,False,555\n",
        ),
        (
            "entra",
            "version:v1.0\nName [displayName] Required;User name [userPrincipalName] Required;\
          Initial password [passwordProfile] Required;Block sign in (Yes/No) [accountEnabled] \
          Required;Mobile phone [mobile]\nExample: Al;al@x.example;pw;No;\n\
          Bo Lund;bo@acme.example;s3cret;Yes;555\n",
        ),
        (
            "google",
            "First Name [Required],Last Name [Required],Email Address [Required],Password \
          [Required],Status [READ ONLY],Mobile Phone\nBo,Lund,bo@acme.example,s3cret,Archived,555\n",
        ),
        (
            "okta",
            "User Id,Status,Username,First name,Last name,Primary email,Title,User type,Mobile \
          phone\n00u1,DEPROVISIONED,blund,Bo,Lund,bo@acme.example,Cashier,owner,555\n",
        ),
        (
            "okta",
            "id,status,profile.login,profile.displayName,profile.mobilePhone\n\
          00u1,STAGED,bo@acme.example,Bo Lund,555\n",
        ),
    ];
    let base = acme();
    for (provider, text) in files {
        let fake = base.copy();
        let seen = imported(&fake, &format!("{NORTH} --json"), text);
        let notes = &seen.json()["notes"];
        assert_eq!((&notes["provider"], &notes["rows"]), (&json!(provider), &json!(1)), "{text}");
        assert_eq!(notes["users"], json!({ "created_suspended": ["bo-acme.example"] }));
        let names = ["name", "type", "title", "mobile", "active", "places"];
        let expected = r#"Bo Lund standard null 555 false ["zone:north"]"#;
        assert_eq!(user(&fake, "bo-acme.example", &names), expected, "{text}");
        assert!(!seen.stdout.contains("s3cret"));
        assert_eq!(imported(&fake, &format!("{NORTH} --json"), text).field("changed"), "false");
    }
}

#[test]
fn um_18_oktas_title_and_type_are_not_ours() {
    let fake = acme();
    let text = "login,firstName,lastName,honorificPrefix,email,title,userType\n\
                bo@acme.example,Bo,Lund,Dr,bo@acme.example,Cashier,admin\n";
    let seen = imported(&fake, NORTH, text);
    for part in
        ["read as a file from Okta", "title from `honorificPrefix`", "`userType` is not read"]
    {
        assert!(seen.stderr.contains(part), "{}", seen.stderr);
    }
    assert_eq!(user(&fake, "bo-acme.example", &["title", "type"]), "Dr standard");
    imported(&fake, "users --provider none", text);
    assert_eq!(user(&fake, "bo-acme.example", &["title", "type"]), "Cashier admin");
}

#[test]
fn um_18_a_file_of_ours_with_extra_columns_is_not_a_providers() {
    let fake = acme();
    let text = "email,id,firstName,lastName,userType,accessibleEntities,login,userPrincipalName,mail\n\
                bo@acme.example,bo,Bo,Lund,admin,org,x,x,x\n";
    assert_eq!(imported(&fake, "users --json", text).json()["notes"]["provider"], json!(null));
    assert_eq!(user(&fake, "bo", &["type"]), "admin");
    let deletions = "version:v1.0\nUser name [userPrincipalName] Required\ncy@acme.example\n";
    refused(&fake, NORTH, deletions, &["required column not found"]);
}

#[test]
fn um_18_a_known_user_keeps_their_id_type_and_places() {
    let fake = acme();
    run(&fake, "user edit ann --type admin");
    let header = "userPrincipalName,displayName,mail,id,employeeId\n";
    for (flags, row) in [
        ("", "a1@acme.example,Ann,ann@acme.example,1f,7"),
        ("", "ann@acme.example,Ann,ann.other@acme.example,1f,7"),
        ("--map id=employeeId", "a1@acme.example,Ann,ann@acme.example,1f,7"),
        ("--default userType=standard", "ann@acme.example,Ann,,1f,7"),
    ] {
        let seen = imported(&fake, &format!("{NORTH} --json {flags}"), &format!("{header}{row}\n"));
        assert_eq!(seen.field("changed"), "false", "{flags} {row}");
        assert_eq!(seen.json()["notes"]["defaults"][0]["rows"], 0);
    }
}

#[test]
fn um_18_a_line_break_in_a_first_name_does_not_lose_the_name() {
    let fake = acme();
    imported(&fake, NORTH, "email,firstName,lastName\nbo@acme.example,\"Bo\nErik\",Lund\n");
    assert_eq!(user(&fake, "bo-acme.example", &["name"]), "Bo Erik Lund");
}

#[test]
fn um_18_any_column_can_be_the_id() {
    let fake = acme();
    imported(&fake, &format!("{NORTH} --map id=Number"), "Number,name\n0073,Bo\n");
    assert_eq!(user(&fake, "0073", &["name"]), "Bo");
    let text = "upn,email\nc.y@corp.example,cy@acme.example\n";
    imported(&fake, &format!("{NORTH} --map id=upn"), text);
    assert_eq!(user(&fake, "c.y-corp.example", &["email"]), "cy@acme.example");
}

#[test]
fn um_18_passwords_are_never_read_or_quoted() {
    let fake = acme();
    let header = "Name [displayName],User [userPrincipalName],Password [passwordProfile],Block \
                  [accountEnabled],Mobile [mobile]\n";
    let shifted = format!("{header}Lund, Bo,bo@acme.example,s3cret,,\n");
    let short = format!("{header}bo@acme.example,s3cret,No,\n");
    for (flags, text, part) in [
        ("", shifted.as_str(), ":2: row: the row has 6 columns"),
        ("", short.as_str(), ":2: row: the row has 4 columns"),
        ("", "Bo,bo@acme.example,s3cret,Active\n", "seems to have no header"),
        ("--map name=password", "email,password\nb@acme.example,s3cret\n", "never imported"),
    ] {
        let errors = refused(&fake, &format!("{NORTH} {flags}"), text, &[part]);
        assert!(!errors.contains("s3cret"), "{errors}");
    }
}

#[test]
fn um_18_a_leaver_is_suspended_and_comes_back_only_on_request() {
    for fake in [acme(), acme()] {
        let status = |text: &str| format!("email,active\nann@acme.example,{text}\n");
        let preview = imported(&fake, "users --dry-run", &status("No"));
        assert!(preview.stderr.contains("1 × suspended: ann"), "{}", preview.stderr);
        for (flags, text) in [("", "staged"), ("", ""), ("--ignore active", "no")] {
            imported(&fake, &format!("users {flags}"), &status(text));
            assert_eq!(user(&fake, "ann", &["active"]), "true");
        }
        imported(&fake, "users", &status("FALSE"));
        let seen = imported(&fake, "users --json", &status("true"));
        assert_eq!(seen.json()["notes"]["users"], json!({ "left_suspended": ["ann"] }));
        assert_eq!(user(&fake, "ann", &["active"]), "false");
        imported(&fake, "users --reactivate", &status("true"));
        assert_eq!(user(&fake, "ann", &["active"]), "true");

        let parts = [":2: active: invalid status `Suspnded`", "did you mean `suspended`?"];
        refused(&fake, "users", &status("Suspnded"), &parts);
        imported(&fake, "users --map active=Disabled", "email,Disabled\nann@acme.example,true\n");
        assert_eq!(user(&fake, "ann", &["active"]), "false");
    }
}

#[test]
fn um_18_a_new_suspended_user_is_created_and_suspended_in_one_revision() {
    let text = "email,active\nbo@acme.example,false\ncy@acme.example,true\n";
    let fake = acme();
    let before = fake.revision().0;
    imported(&fake, NORTH, text);
    assert_eq!(fake.revision().0, before + 1);
    assert_eq!(user(&fake, "bo-acme.example", &["active"]), "false");
}

#[test]
fn um_19_external_ids_and_statuses_survive_an_export() {
    let fake = acme();
    let flags = format!("{NORTH} --map externalId=id");
    let text =
        "email,id,active\nann@acme.example,104857600000000000000,no\nbo@acme.example,=b,no\n";
    imported(&fake, &flags, &text.replace("1048", "'1048"));
    let export = run(&fake, "export users");
    assert_eq!(imported(&fake, "users --json", &export).field("changed"), "false");
    let other = acme();
    imported(&other, "users", &export);
    assert_eq!(run(&other, "export users"), export);
    assert_eq!(user(&other, "ann", &["external_id", "active"]), "104857600000000000000 false");

    imported(&fake, &flags, "email,id\nbo.lund@acme.example,=b\n");
    assert_eq!(user(&fake, "bo-acme.example", &["email"]), "bo.lund@acme.example");
    let taken = "email,id\nann@acme.example,=b\nc@acme.example,x\nd@acme.example,x\n";
    let parts =
        [":2: externalId: `=b` already identifies `user:bo-", ":4: externalId: `x` already"];
    refused(&fake, &flags, taken, &parts);
    imported(&fake, "users", "email,externalId\nann@acme.example,\n");
    assert_eq!(user(&fake, "ann", &["external_id"]), "null");
}

#[test]
fn um_19_an_export_with_permission_sets_is_imported_without_changing_them() {
    let fake = acme();
    for line in [
        "user-group create Leads",
        "user-group members add Leads ann --until 2099-01-01T00:00:00Z",
        "user-group sets add Leads 'MemberCare Explore' --place org",
        "user sets add ann 'MemberCare Create' --place zone:east --until 2098-01-01T00:00:00Z",
    ] {
        run(&fake, line);
    }
    let export = run(&fake, "export users --with-sets");
    let cells = ",membercare-create at zone:east until 2098-01-01T00:00:00Z,membercare-explore at \
                 org until 2099-01-01T00:00:00Z through user-group:leads\n";
    assert!(export.contains(cells), "{export}");
    assert!(!run(&fake, "export users").contains("membercare"));

    let again = imported(&fake, "users --json", &export.replace("membercare-create", "other"));
    assert_eq!(again.field("changed"), "false");
    assert!(again.stdout.contains("neither assigns nor removes"), "{}", again.stdout);
    assert_eq!(run(&fake, "export users --with-sets"), export);
}

#[test]
fn um_18_several_groups_in_rows_or_in_a_cell() {
    let base = acme();
    for name in ["Desk", "Night", "Sales, North", "R;D"] {
        run(&base, &format!("user-group create '{name}'"));
    }
    for (cells, expected) in [
        (vec!["Desk", "night", "Desk"], vec!["Desk", "Night"]),
        (vec!["\"Desk, Night\""], vec!["Desk", "Night"]),
        (vec!["\"Desk\nNight\n\""], vec!["Desk", "Night"]),
        (vec!["\"Sales, North\""], vec!["Sales, North"]),
        (vec!["\"Desk, Sales, North,R;D\""], vec!["Desk", "R;D", "Sales, North"]),
        (vec!["\"\"\"R;D\"\", Night\""], vec!["Night", "R;D"]),
    ] {
        let fake = base.copy();
        let rows: String = cells.iter().map(|cell| format!("ann@acme.example,{cell}\n")).collect();
        imported(&fake, "users", &format!("email,groupName\n{rows}"));
        assert_eq!(groups(&fake, "ann"), expected, "{cells:?}");
    }
    let text = "email,groupName\nann@acme.example,Desk\nann@acme.example,\"Desk, Nihgt\"\n";
    refused(&base, "users", text, &[":3: groupName: user group `Nihgt` not found: write `Night`"]);
    run(&base, "user-group create Sales");
    run(&base, "user-group create North");
    let text = "email,groupName\nann@acme.example,\"Desk, Sales, North\"\n";
    refused(&base, "users", text, &["`Desk;Sales;North` or `Desk;Sales, North`"]);
}

#[test]
fn um_18_repeated_rows_add_places_but_must_agree_on_the_person() {
    let fake = acme();
    let text = "email,accessibleEntities\nbo@acme.example,\nbo@acme.example,store:east-1\n\
                bo@acme.example,store:north-7\nbo@acme.example,\n";
    imported(&fake, "users --default place=org", text);
    assert_eq!(user(&fake, "bo-acme.example", &["places"]), r#"["store:east-1","store:north-7"]"#);
    let text = "email,active\nann@acme.example,yes\nann@acme.example,no\n";
    imported(&fake, "users", text);
    assert_eq!(user(&fake, "ann", &["active"]), "true");
    let text = "email,name\nann@acme.example,Ann\nann@acme.example,Anna\n";
    refused(&fake, "users", text, &["line 2 has a different name"]);
}

#[test]
fn um_18_what_a_directory_owns_is_reported_with_its_line() {
    let fake = acme();
    let key = fake.jobs.path().join("key");
    run(&fake, &format!("directory create hr --place org --token-out {}", key.display()));
    run(&fake, "user-group create Desk");
    let org = || "acme".parse().unwrap();
    let link = |target| {
        let value = AttachmentValue::Link(Link::new("hr".parse().unwrap()));
        AttachmentEdit::Set { target, value }
    };
    let attachments = vec![
        link(ObjectId::User(org(), "ann".parse().unwrap())),
        link(ObjectId::UserGroup(org(), "desk".parse().unwrap())),
    ];
    fake.given(Compound { org: org(), commands: Vec::new(), attachments }.into_command());

    let text = "email,name,mobile,groupName,active\n\nann@acme.example,Anna,555,Desk,no\n";
    let parts = [":3: name: directory `hr`", ":3: mobile: directory", ":3: groupName: directory"];
    refused(&fake, "users", &text.replace(",no", ",yes"), &parts);
    imported(&fake, "users --ignore name --ignore mobile --ignore groupName", text);
    assert_eq!(user(&fake, "ann", &["name", "active"]), "Ann false");
    assert_eq!(
        import(&fake, "users --json", &run(&fake, "export users")).field("changed"),
        "false"
    );
}
