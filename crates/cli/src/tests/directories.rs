//! Directories on the command line: their life, their links, policy files, lint and sentences.

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::directory::{DirectoryGroup, DirectoryUser, Provision};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::overview::summarize_change;
use serde_json::json;

use super::in_acme::{done, run};
use super::{assert_has, file};
use crate::exit::Exit;
use crate::testing::Fake;

/// An organisation with the directory `okta`, and the unlinked users `bob` and `cy`.
fn acme() -> Fake {
    let fake = Fake::acme();
    done(&fake, "directory create okta --name Okta --place zone:north --key-id okta-1");
    done(&fake, "user create bob --name Bob --email bob@acme.example --place org");
    done(&fake, "user create cy --name Cy --email cy@acme.example --place org");
    fake
}

#[track_caller]
fn assert_fails(fake: &Fake, line: &str, message: &str) {
    let seen = run(fake, line);
    assert_ne!(seen.exit, Exit::Done, "{line}");
    assert_has(&seen.stderr, message);
}

/// The numbers of linked users, deactivated users and linked groups.
fn counts(fake: &Fake) -> [String; 3] {
    let seen = done(fake, "--json directory show okta");
    ["linked_users", "deactivated_users", "linked_groups"].map(|name| seen.field(name))
}

fn deactivate(fake: &Fake, id: &str) {
    let org = fake.org("acme");
    let user = &org.users[id];
    let link = org.attachments.link(&ObjectId::User(user.org.clone(), user.id.clone()));
    let before = Box::new(DirectoryUser::from_linked(user, link.expect("a link")));
    let after = Box::new(DirectoryUser { active: false, ..(*before).clone() });
    let edit = Provision::EditUser { id: user.id.clone(), before, user: after };
    fake.provision("acme", "okta", edit);
}

/// The latest change, as the home screen says it.
fn sentence(fake: &Fake) -> String {
    let (state, rows) = (fake.state.borrow(), fake.rows.borrow());
    let operator = state.credentials.values().find(|it| it.kind.org().is_none()).expect("one");
    let viewer = Viewer::of_credential(&state, &operator.id).expect("a viewer");
    let (org, row) = ("acme".parse().expect("a code"), rows.last().expect("a row").clone());
    summarize_change(&state, &viewer, &org, row).expect("a sentence").action
}

#[test]
fn creating_a_directory_says_what_to_enter_and_needs_a_writable_file() {
    let fake = acme();
    let missing = fake.jobs.path().join("missing/entra.token");
    let create = "directory create entra --place org --token-out";
    assert_fails(&fake, &format!("{create} {}", missing.display()), "entra.token");
    assert_fails(&fake, "directory show entra", "directory `entra` not found");

    let path = fake.jobs.path().join("entra.token");
    let seen = done(&fake, &format!("{create} {}", path.display()));
    assert_has(&seen.stderr, "https://bailiwick.example/scim/v2");
    assert!(!seen.stderr.contains("warning"), "{}", seen.stderr);
    let token = std::fs::read_to_string(path).expect("the token");
    assert!(!format!("{seen:?}").contains(token.trim()));
    assert_eq!(sentence(&fake), "created directory entra");
    assert_has(&done(&fake, "application list").stdout, "directory");
}

#[test]
fn a_directory_is_edited_rotated_and_suspended_but_an_application_is_not() {
    let fake = acme();
    done(&fake, "directory edit okta --name Staff --place zone:east,store:north-7");
    done(&fake, "directory rotate-key okta --overlap 1h --key-id okta-2");
    done(&fake, "directory suspend okta");
    assert_eq!(sentence(&fake), "suspended directory Staff");
    let shown = done(&fake, "--json directory show okta").json();
    assert_eq!((&shown["name"], &shown["active"]), (&json!("Staff"), &json!(false)));
    assert_eq!(shown["places"], json!(["zone:east", "store:north-7"]));
    assert_eq!(shown["keys"][0], json!({"key": "okta-2", "until": null}));
    assert!(shown["keys"][1]["until"].is_string());

    done(&fake, "application register erp --without-key");
    for verb in ["suspend erp", "remove erp", "rotate-key erp", "edit erp --name X", "show erp"] {
        assert_fails(&fake, &format!("directory {verb}"), "directory `erp` not found");
    }
}

#[test]
fn a_linked_user_shows_who_manages_and_who_blocked_them() {
    let fake = acme();
    assert_fails(&fake, "directory link okta --user bob,cy --user-name b", "exactly one --user");
    done(&fake, "directory link okta --user bob --user-name b.smith --external-id 00u1");
    assert_eq!(sentence(&fake), "linked Bob to directory Okta");
    deactivate(&fake, "bob");
    assert_eq!(sentence(&fake), "deactivated Bob");
    done(&fake, "user suspend bob");
    assert_eq!(sentence(&fake), "suspended Bob");
    let link = json!({
        "directory": "okta", "user_name": "b.smith", "external_id": "00u1",
        "managed_fields": ["name", "email", "title", "first", "middle", "last", "mobile"],
        "deactivated": true, "suspended": true,
    });
    assert_eq!(done(&fake, "--json user show bob").json()["link"], link);
    assert_has(&done(&fake, "user show bob").stdout, "deactivated_in_directory  yes");
    assert_eq!(counts(&fake), ["1", "1", "0"]);

    done(&fake, "directory create entra --place org");
    assert_fails(&fake, "directory unlink entra --user bob", "is linked to directory `okta`");
}

#[test]
fn an_import_suspends_a_user_whom_the_directory_has_deactivated() {
    let fake = acme();
    done(&fake, "directory link okta --user bob");
    deactivate(&fake, "bob");
    let users = file(&fake, "users.csv", "id,email,active\nbob,bob@acme.example,false\n");
    done(&fake, &format!("import users {users}"));
    assert_eq!(done(&fake, "--json user show bob").json()["link"]["suspended"], true);
}

#[test]
fn thousands_of_users_are_linked_and_unlinked_in_batches() {
    let fake = acme();
    let rows = (0..1_100).map(|n| format!("u{n},u{n}@acme.example,User {n},zone:north\n"));
    let users = format!("id,email,name,accessibleEntities\n{}", rows.collect::<String>());
    done(&fake, &format!("import users {}", file(&fake, "users.csv", &users)));
    done(&fake, "user create ci --email ci@acme.example --place org --service-account");
    done(&fake, "user create kiosk --place org");
    let before = fake.revision().0;
    let seen = done(&fake, "directory link okta --all-users");
    assert_has(&seen.stderr, "admins and owners, whom --user can link: ada");
    assert_has(&seen.stderr, "--user-name: kiosk");
    assert_eq!(counts(&fake), ["1102", "0", "0"]);
    done(&fake, "directory link okta --all-users");
    assert_eq!(fake.revision().0, before + 2);

    assert_fails(&fake, "directory remove okta", "directory_in_use");
    done(&fake, "directory remove okta --unlink");
    assert_eq!(sentence(&fake), "removed directory Okta");
    assert!(fake.org("acme").users["u7"].active);
}

#[test]
fn a_file_links_users_by_id_or_address_and_locates_bad_rows() {
    let fake = acme();
    let link = |content: &str, flags: &str| {
        run(&fake, &format!("directory link okta --file {} {flags}", file(&fake, "l.csv", content)))
    };
    let twice = link("user,email\nbob,\n,BOB@acme.example\n", "");
    assert_has(&twice.stderr, "l.csv:3: user `bob` is also on line 2");
    let export = "mail,upn\nCY@acme.example,cy@corp\nnew@acme.example,new@corp\n";
    let maps = "--map email=mail --map user_name=upn";
    assert_has(&link(export, maps).stderr, "l.csv:3: no user has the address `new@acme.example`");
    assert_eq!(counts(&fake), ["0", "0", "0"]);
    assert_has(&link(export, &format!("{maps} --skip-unknown")).stderr, "skipped 1 row");
    assert_eq!(done(&fake, "--json user show cy").json()["link"]["user_name"], "cy@corp");
}

#[test]
fn policy_files_leave_directories_and_links_alone() {
    let fake = acme();
    done(&fake, "directory link okta --user bob");
    deactivate(&fake, "bob");
    let group = DirectoryGroup { name: "Staff".parse().expect("a name"), external_id: None };
    let members = vec!["bob".parse().expect("an ID")];
    fake.provision("acme", "okta", Provision::CreateGroup { group, members });
    assert_eq!(sentence(&fake), "created user group Staff");

    let path = fake.jobs.path().join("acme.yaml").display().to_string();
    done(&fake, &format!("export org {path}"));
    assert!(!std::fs::read_to_string(&path).expect("the export").contains("okta"));
    let (before, apply) =
        (fake.revision(), |text| format!("policy apply --prune {}", file(&fake, "p", text)));
    done(&fake, &format!("policy apply --prune {path}"));
    done(&fake, &apply("applications: {}\n"));
    assert_eq!(fake.revision(), before);
    assert_fails(&fake, &apply("applications: {okta: {name: X}}\n"), "this is a directory");
    assert_fails(&fake, &apply("users: {ada: {}, cy: {}}\n"), "managed by directory `okta`");
    let rename = apply("users: {ada: {}, cy: {}, bob: {name: Rob}}\n");
    assert_fails(&fake, &rename, "directory `okta` manages the name");
}

#[test]
fn lint_finds_linked_owners_unlinked_members_and_the_keys_of_leavers() {
    let fake = acme();
    let findings = |fake: &Fake| {
        let report = done(fake, "--json policy lint").json();
        let all = report["findings"].as_array().expect("findings").iter();
        let all = all.map(|it| format!("{} {}", it["code"], it["place"]).replace('"', ""));
        let words = ["application", "credential", "linked"];
        all.filter(|it| words.iter().any(|word| it.contains(word))).collect::<Vec<_>>()
    };
    assert_eq!(findings(&fake), [""; 0]);
    done(&fake, "user-group create Staff");
    done(&fake, "user-group members add staff bob");
    done(&fake, "user edit cy --type owner");
    done(&fake, "credential create user cy-1 --user cy");
    done(&fake, "directory link okta --user-group Staff --user cy");
    assert_eq!(findings(&fake), ["member_unlinked user-group:staff"]);

    done(&fake, "directory link okta --user bob");
    done(&fake, "directory link okta --user ada --user-name ada");
    let as_cy = fake.copy().acting_as("cy-1".parse().expect("an ID"));
    done(&as_cy, "credential create enforcement-point gate");
    done(&as_cy, "credential create user ada-1 --user ada");
    let as_ada = as_cy.copy().acting_as("ada-1".parse().expect("an ID"));
    assert_eq!(findings(&as_ada), ["owners_all_linked org:acme"]);
    deactivate(&as_ada, "cy");
    assert!(findings(&as_ada).contains(&"credential_creator_inactive credential:gate".to_owned()));
}
