//! Scopes, users and applications: command lines change the state, and questions show the resulting
//! decisions.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::token::Token;
use serde_json::Value;

use crate::api::{CallError, SubmitOutcome};
use crate::testing::Fake;
use crate::tests::{Exit, shelled as bailiwick};

/// Runs command lines that must succeed.
#[track_caller]
fn all(fake: &Fake, lines: &[&str]) {
    for line in lines {
        let seen = bailiwick(fake, &format!("--org acme {line}"));
        assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    }
}

#[track_caller]
fn refused(fake: &Fake, line: &str, code: &str) {
    let seen = bailiwick(fake, &format!("--org acme {line} --json"));
    assert_eq!(
        (seen.exit, seen.field("code").as_str()),
        (Exit::Failed, code),
        "{line}: {}{}",
        seen.stdout,
        seen.stderr
    );
}

/// A list's rows by one field.
#[track_caller]
fn listed(fake: &Fake, line: &str, field: &str) -> Vec<String> {
    let seen = bailiwick(fake, &format!("--org acme {line} --json"));
    let rows = seen.json().get("items").and_then(Value::as_array).cloned().expect("rows");
    rows.iter()
        .map(|row| row.get(field).map(crate::output::show::word).unwrap_or_default())
        .collect()
}

#[test]
fn ac_13_an_entity_a_control_and_a_group_open_something_to_a_user() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "access-control entity create warranty --name Warranties",
            "access-control scope create orders.approve --description 'large orders'",
            "access-control create 'Warranty desk' --scope warranty.warranty_manage",
            "access-control edit 'Warranty desk' --add-scope orders.approve",
            "user-group create 'Service desk' --description returns",
            "user-group controls add 'Service desk' 'Warranty desk' --place zone:north",
            "user create bob --name 'Bob Hale' --email bob@acme.example --place org",
            "user-group members add 'Service desk' bob --until 7d",
            "access-control entity show warranty",
            "access-control scope show warranty.warranty_read",
            "access-control show warranty-desk",
            "user-group show 'Service desk'",
            "user show bob",
        ],
    );
    assert_eq!(listed(&fake, "access-control entity list", "id"), ["warranty"]);
    assert_eq!(listed(&fake, "access-control scope list warranty.", "id").len(), 4);
    assert_eq!(listed(&fake, "user-group list", "members_total"), ["1"]);
    let group = bailiwick(&fake, "--org acme user-group show 'Service desk'");
    assert!(
        group.stdout.contains(" at zone:north") && group.stdout.contains("bob · Bob Hale until "),
        "{}",
        group.stdout
    );

    // AC-22: a right that is restricted to places is reported with these places, and isn't held
    // elsewhere.
    let read = bailiwick(&fake, "--org acme check user:bob read entity:warranty --json");
    assert_eq!(
        (read.exit, read.field("obligations"), read.field("places")),
        (Exit::Done, r#"["places"]"#.to_owned(), r#"["zone:north"]"#.to_owned())
    );
    let text = bailiwick(&fake, "--org acme explain user:bob warranty.warranty_read");
    assert!(
        text.stdout.contains("obligations: places") && text.stdout.contains("only at: zone:north"),
        "{}",
        text.stdout
    );
    let there =
        bailiwick(&fake, "--org acme check user:bob manage entity:warranty --place store:north-7");
    let elsewhere = bailiwick(
        &fake,
        "--org acme check user:bob manage entity:warranty --place store:east-1 --json",
    );
    assert_eq!(
        (there.exit, elsewhere.exit, elsewhere.field("reason").as_str()),
        (Exit::Done, Exit::Denied, "out_of_scope")
    );

    // AC-23, page after page.
    let scopes = bailiwick(&fake, "--org acme user scopes bob --json");
    let held = scopes.json().get("scopes").and_then(Value::as_array).map(Vec::len);
    assert!(
        held.is_some_and(|held| held > 4)
            && scopes.stdout.contains(r#""included_by":"warranty.warranty_manage""#),
        "{}",
        scopes.stdout
    );

    refused(&fake, "access-control remove 'Warranty desk'", "control_assigned");
    let forced =
        bailiwick(&fake, "--org acme --dry-run access-control remove 'Warranty desk' --force");
    assert!(
        forced.exit == Exit::Done && forced.stdout.contains("- access-control:"),
        "{}{}",
        forced.stdout,
        forced.stderr
    );
    all(
        &fake,
        &[
            "access-control remove 'Warranty desk' --force",
            "user-group members set 'Service desk'",
            "user-group remove 'Service desk'",
        ],
    );
    assert_eq!(bailiwick(&fake, "--org acme access-control edit Nothing").exit, Exit::Usage);
    assert_eq!(
        bailiwick(&fake, "--org acme user-group members add 'Service desk'").exit,
        Exit::Usage
    );
}

#[test]
fn um_23_a_secret_that_is_not_in_force_leaves_no_file_and_none_is_sent_twice() {
    let fake = Fake::acme();
    all(&fake, &["user create bob --name Bob --place org"]);
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("code");
    let invite = format!("--org acme user invite bob --code-out {}", file.display());
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Failed(CallError::NoNode(
        "no node answered in time".to_owned(),
    ))));
    assert_eq!((bailiwick(&fake, &invite).exit, file.exists()), (Exit::Failed, false));
    let invited = bailiwick(&fake, &invite);
    assert_eq!((invited.exit, file.exists()), (Exit::Done, true));
    assert!(
        !invited.stderr.contains("`bailiwick "),
        "it would get the inviter's flags: {invited:?}"
    );
    // A second try would make another secret, and the cluster keep the first.
    let seen =
        bailiwick(&fake, "--org acme user invite bob --request-id 01HF7YAT00ABCDEFGHJKMNPQRS");
    assert!(
        seen.exit == Exit::Usage && seen.stderr.contains("generates a new secret"),
        "{}",
        seen.stderr
    );
}

#[test]
fn um_8_a_set_holds_where_it_is_assigned_and_um_22_goes_once_nobody_has_it() {
    let fake = Fake::acme();
    let module = "Member Care/Customer PII".to_owned();
    let written = format!("'{module}'");
    all(
        &fake,
        &[
            "user create bob --name Bob --place zone:north",
            &format!("permission-set create 'Our set' --grant '{module}=V'"),
            "permission-set create Another --clone-of 'Our set'",
            "permission-set edit Another --description cloned",
            "user sets add bob 'Our set' --place store:north-7 --until 2099-01-01",
            "permission-set show our-set",
        ],
    );
    let check = |place: &str| {
        bailiwick(&fake, &format!("--org acme check user:bob {written}=view --place {place}")).exit
    };
    let told = bailiwick(
        &fake,
        &format!("--org acme explain user:bob {written}=view --place store:north-7"),
    );
    assert_eq!(
        (check("store:north-7"), check("store:east-1")),
        (Exit::Done, Exit::Denied),
        "{}",
        told.stdout
    );
    refused(
        &fake,
        &format!("user sets add bob '{module}:view' --place org"),
        "direct_permission_forbidden",
    );
    refused(&fake, "user sets add bob 'Our set'", "place_required");
    refused(&fake, "permission-set remove 'Our set'", "set_assigned");
    assert!(listed(&fake, "permission-set list", "standard").contains(&"yes".to_owned()));
    assert!(listed(&fake, "permission-set modules", "id").contains(&module));
    let shown = bailiwick(&fake, "--org acme user show bob");
    assert!(
        shown.stdout.contains("our-set at store:north-7 until 2099-01-02T00:00:00Z"),
        "{}",
        shown.stdout
    );
    all(
        &fake,
        &[
            "user sets remove bob 'Our set'",
            "permission-set remove 'Our set'",
            "user edit bob --first Robert --last Hale",
            "user edit bob --last Dale",
        ],
    );
    let person = bailiwick(&fake, "--org acme user show bob --json");
    assert_eq!(
        (person.field("first"), person.field("last")),
        ("Robert".to_owned(), "Dale".to_owned())
    );
    assert_eq!(bailiwick(&fake, "--org acme user edit bob").exit, Exit::Usage);
    all(&fake, &["user suspend bob", "user resume bob", "user remove bob"]);
    assert_eq!(bailiwick(&fake, "--org acme user show bob").exit, Exit::Failed);
}

#[test]
fn app_12_an_application_has_a_key_that_is_shown_once() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "role create exporter --right endpoint.ccadmin.executeExport",
            "role edit exporter --add-right endpoint.ccadmin.getExportProcess --name Exporter",
        ],
    );
    let seen = bailiwick(
        &fake,
        "--org acme application register erp --name ERP --role exporter --key-lasts 90d --json",
    );
    let key = seen.field("key");
    assert!(seen.exit == Exit::Done && key.starts_with("bw_"), "{}{}", seen.stdout, seen.stderr);
    let call = |method: &str, path: &str| {
        bailiwick(&fake, &format!("--org acme check application:erp {method} {path} --json"))
    };
    let export = call("POST", "/ccadmin/v1/exportProcess");
    assert_eq!(
        (export.exit, export.field("reason").as_str()),
        (Exit::Done, "permit_endpoint_privilege")
    );
    assert_eq!(call("GET", "/ccadmin/v1/sites").exit, Exit::Denied);

    let rotated = bailiwick(&fake, "--org acme application rotate-key erp --overlap 2h");
    let fresh =
        rotated.stdout.lines().find(|line| line.starts_with("bw_")).expect("a key").to_owned();
    assert!(fresh != key && rotated.stderr.contains("it is not stored"), "{}", rotated.stderr);
    assert_keys_are_not_listed(&fake, [&key, &fresh]);

    all(
        &fake,
        &[
            "application roles set erp",
            "application roles add erp exporter --until 30d",
            "application edit erp --source catalogue --external",
            "application suspend erp",
        ],
    );
    assert_eq!(listed(&fake, "application list", "status"), ["inactive"]);
    refused(
        &fake,
        "role endpoint-privilege create endpoint.ccadmin.getSites",
        "endpoint_privilege_readonly",
    );
    assert!(listed(&fake, "role privileges endpoint.", "id").len() >= 8);
    all(&fake, &["application resume erp"]);

    // APP-17: with its key it sees what it holds, and by which role.
    let credential = Secret::TokenHash(Token::parse(&fresh).expect("a token").hash());
    let of_key =
        fake.state.borrow().credential_with(&credential).cloned().expect("a key").id.clone();
    let own = bailiwick(&fake.acting_as(of_key), "whoami");
    assert!(
        own.exit == Exit::Done
            && own.stdout.contains("exporter")
            && own.stdout.contains("endpoint.ccadmin.executeExport"),
        "{}{}",
        own.stdout,
        own.stderr
    );
}

fn assert_keys_are_not_listed(fake: &Fake, keys: [&str; 2]) {
    for line in [
        "application list",
        "application show erp",
        "credential list",
        "audit list",
        "application list --json",
        "application show erp --json",
        "credential list --json",
        "audit list --json",
    ] {
        let seen = bailiwick(fake, &format!("--org acme {line}"));
        assert!(
            seen.exit == Exit::Done && !keys.iter().any(|key| seen.stdout.contains(key)),
            "{line}: {}",
            seen.stdout
        );
        assert!(
            !seen.stdout.contains("secret") && !seen.stdout.contains("token_hash"),
            "{line}: {}",
            seen.stdout
        );
    }
}

#[test]
fn app_12_a_key_is_not_printed_in_a_preview_or_if_it_goes_to_a_file() {
    let fake = Fake::acme();
    let preview = bailiwick(&fake, "--org acme --dry-run application register crm");
    assert!(
        preview.exit == Exit::Done && !preview.stdout.contains("bw_"),
        "{}{}",
        preview.stdout,
        preview.stderr
    );

    let file = fake.jobs.path().join("key");
    let kept = bailiwick(
        &fake,
        &format!("--org acme application register crm --key-out {}", file.display()),
    );
    assert!(
        kept.exit == Exit::Done && !kept.stdout.contains("bw_"),
        "{}{}",
        kept.stdout,
        kept.stderr
    );
    assert!(std::fs::read_to_string(file).is_ok_and(|text| text.starts_with("bw_")));
}

#[test]
fn um_5_an_owner_reads_that_they_hold_everything() {
    let fake = Fake::acme();
    all(&fake, &["credential create owner ada-laptop --user ada"]);
    let owner = bailiwick(&fake.acting_as("ada-laptop".parse().expect("an id")), "whoami").stdout;
    assert!(owner.contains("type        owner") && owner.contains("permissions all"), "{owner}");
}

#[test]
fn whoami_names_every_credential_that_signs_in_as_the_caller() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "credential create owner ada-laptop --user ada",
            "credential create owner anothers --user ada",
        ],
    );
    let told = bailiwick(&fake.acting_as("ada-laptop".parse().expect("an id")), "whoami").stdout;
    assert!(told.contains("credentials ada-laptop, anothers: "), "{told}");
}

#[test]
fn who_can_and_what_can_are_complete_over_pages() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "till create north-8/t1",
            "till create east-1/t1",
            "access-control entity create warranty",
        ],
    );
    let who = bailiwick(&fake, "--org acme who-can post /v2/customers --json");
    let rows = who.json().get("rows").and_then(Value::as_array).cloned().expect("rows");
    let subjects: Vec<&str> = rows.iter().filter_map(|row| row.get("subject")?.as_str()).collect();
    // Stores get the same decision as their tills.
    assert_eq!(
        subjects,
        [
            "user:ada",
            "store:east-1",
            "store:north-7",
            "store:north-8",
            "till:east-1/t1",
            "till:north-7/t1",
            "till:north-8/t1"
        ]
    );
    assert_eq!(who.json().pointer("/totals/till"), Some(&3.into()));
    let first = bailiwick(&fake, "--org acme who-can post /v2/customers --limit 3");
    assert!(
        first.stdout.lines().count() == 4 && first.stderr.contains("3 of 7"),
        "{}{}",
        first.stdout,
        first.stderr
    );
    let tills = bailiwick(&fake, "--org acme who-can post /v2/customers --kind till");
    assert!(
        tills.stdout.lines().count() == 4 && !tills.stdout.contains("user:"),
        "{}",
        tills.stdout
    );
    let what = bailiwick(&fake, "--org acme what-can till:north-7/t1");
    assert!(
        what.stdout.contains("/v2/customers") && !what.stdout.contains("obligations"),
        "{}",
        what.stdout
    );
    let nodes = bailiwick(&fake, "--org acme what-can user:ada --navigation");
    assert!(nodes.stdout.contains("warranty") && nodes.stdout.contains("full"), "{}", nodes.stdout);
    assert_eq!(bailiwick(&fake, "--org acme who-can").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "--org acme who-can X=dance").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "--org acme what-can nobody:ada").exit, Exit::Usage);
}

/// Who may do something at one place, and which rights a user has there. An access control for
/// another place isn't listed, and the explanation says that the user's own places are the reason.
#[test]
fn ac_22_um_2_questions_about_one_place() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "till create north-8/t1",
            "till create east-1/t1",
            "access-control entity create warranty",
            "access-control create Desk --scope warranty.warranty_manage",
            "user-group create Desk",
            "user-group controls add Desk Desk --place store:east-1",
            "user create mia --name Mia --place zone:north",
            "user-group members add Desk mia",
            "user create lee --name Lee --place store:east-1",
            "user-group members add Desk lee",
        ],
    );
    let who =
        bailiwick(&fake, "--org acme who-can post /v2/customers --place store:north-8 --json")
            .json();
    let subjects: Vec<&str> = who
        .pointer("/rows")
        .and_then(Value::as_array)
        .expect("rows")
        .iter()
        .filter_map(|row| row.get("subject")?.as_str())
        .collect();
    assert_eq!(subjects, ["user:ada", "store:north-8", "till:north-8/t1"]);
    // Lee may do both at one store. Mia's own places exclude that store.
    for scope in ["warranty.warranty_manage", "warranty.warranty_read"] {
        let seen = bailiwick(&fake, &format!("--org acme who-can {scope}"));
        let lee = seen.stdout.lines().find(|line| line.starts_with("user:lee")).unwrap_or_default();
        assert!(
            lee.contains("store:east-1  Desk (access control) via Desk (user group)"),
            "{seen:?}"
        );
        assert!(!seen.stdout.contains("user:mia") && seen.stderr.is_empty(), "{seen:?}");
    }
    let scopes = bailiwick(&fake, "--org acme user scopes mia");
    assert!(!scopes.stdout.contains("warranty"), "{}", scopes.stdout);
    let why = bailiwick(
        &fake,
        "--org acme explain user:mia warranty.warranty_manage --place store:east-1",
    );
    assert!(
        why.exit == Exit::Denied && why.stdout.contains("user:mia may act only at zone:north"),
        "{}{}",
        why.stdout,
        why.stderr
    );
}

#[test]
fn two_subjects_are_compared_thing_by_thing() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "user create bob --name Bob --place org",
            "user create ann --name Ann --place org",
            "permission-set create Basics --grant Insights+/Reports=VC",
            "permission-set create Looking --grant Insights+/Reports=V",
            "user sets add bob Basics --place zone:north",
            "user sets add ann Looking --place zone:north --until 2030-01-01",
        ],
    );
    let seen = bailiwick(&fake, "--org acme policy compare user:bob user:ann");
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let line = |name: &str| {
        seen.stdout
            .lines()
            .find(|line| line.contains(name))
            .unwrap_or_else(|| panic!("{name}: {}", seen.stdout))
            .to_owned()
    };
    assert!(
        line("Insights+/Reports:create").ends_with('–')
            && line("Insights+/Reports:create").contains("zone:north"),
        "{}",
        seen.stdout
    );
    assert!(
        line("Insights+/Reports:view").ends_with("zone:north until 2030-01-02T00:00:00Z"),
        "{}",
        seen.stdout
    );
    assert!(seen.stderr.contains("2 differ"), "{}", seen.stderr);
    let json = bailiwick(&fake, "--org acme policy compare user:bob user:ann --json").json();
    assert_eq!(
        json.pointer("/differences/0/name").and_then(Value::as_str),
        Some("Insights+/Reports:create"),
        "{json}"
    );
    assert_eq!(json.pointer("/differences/0/second"), Some(&Value::Null));
    assert_eq!(
        json.pointer("/differences/0/first/0/places/0").and_then(Value::as_str),
        Some("zone:north"),
        "{json}"
    );

    let same = bailiwick(&fake, "--org acme policy compare user:bob user:bob");
    assert!(
        same.exit == Exit::Done && same.stdout.is_empty() && same.stderr.contains("no difference"),
        "{}{}",
        same.stdout,
        same.stderr
    );
    all(&fake, &["user suspend bob"]);
    let closed = bailiwick(&fake, "--org acme policy compare user:bob user:ada");
    assert!(
        closed.stdout.contains("user:bob has no access: subject_inactive"),
        "{}",
        closed.stdout
    );
    assert_eq!(bailiwick(&fake, "--org acme policy compare user:bob").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "--org acme policy compare user:bob nobody:ada").exit, Exit::Usage);
}

#[test]
fn settings_break_glass_and_the_catalogue() {
    let fake = Fake::acme();
    let none = bailiwick(&fake, "--org acme org settings");
    assert!(
        none.exit == Exit::Done && none.stdout.contains("not set"),
        "{}{}",
        none.stdout,
        none.stderr
    );
    all(&fake, &["org settings --contact Ada --least-privilege-registration on"]);
    assert!(bailiwick(&fake, "--org acme org settings").stdout.contains("Ada"));

    assert_eq!(
        bailiwick(&fake, "--org acme access-group break-glass north-7 --group Admin --for 2h").exit,
        Exit::Usage
    );
    let broken = bailiwick(
        &fake,
        "--org acme --dry-run access-group break-glass north-7 --group Admin --for 2h --reason fire",
    );
    assert!(
        broken.exit == Exit::Done && broken.stdout.contains("break-glass:north-7"),
        "{}{}",
        broken.stdout,
        broken.stderr
    );

    let shown = bailiwick(&fake, "cluster catalogue show");
    let file = fake.jobs.path().join("catalogue.json");
    std::fs::write(&file, &shown.stdout).expect("written");
    let version = fake.state.borrow().platform.version;
    let applied = bailiwick(&fake, &format!("cluster catalogue apply {}", file.display()));
    assert_eq!(
        (applied.exit, fake.state.borrow().platform.version),
        (Exit::Done, version + 1),
        "{}{}",
        applied.stdout,
        applied.stderr
    );
    std::fs::write(&file, "{}").expect("written");
    let wrong = bailiwick(&fake, &format!("cluster catalogue apply {}", file.display()));
    assert!(
        wrong.exit == Exit::Failed && wrong.stderr.contains("invalid catalogue"),
        "{}",
        wrong.stderr
    );
}

#[test]
fn issuers_are_set_listed_and_removed() {
    let fake = Fake::acme();
    let set = |more: &str| {
        format!("org issuer set login --issuer https://login.example.com/ --audience api {more}")
    };
    let none = bailiwick(&fake, "--org acme org issuer list");
    assert!(
        none.exit == Exit::Done && none.stderr.contains("no trusted issuers"),
        "{}{}",
        none.stdout,
        none.stderr
    );
    let refused = bailiwick(
        &fake,
        &format!("--org acme {}", set("--user email --keys https://login.example.com/jwks.json")),
    );
    assert!(
        refused.exit == Exit::Failed && refused.stderr.contains("cluster catalogue allow-host"),
        "{}",
        refused.stderr
    );
    all(
        &fake,
        &[
            "cluster catalogue allow-host login.example.com",
            &set("--user email --keys https://login.example.com/jwks.json"),
        ],
    );

    let file = fake.jobs.path().join("jwks.json");
    let keys = |key: &str| {
        std::fs::write(
            &file,
            format!(
                r#"{{"keys": [{{"kty": "EC", "crv": "P-256", "x": "{0}", "y": "{0}"{key}}}]}}"#,
                "x".repeat(43)
            ),
        )
        .expect("written")
    };
    let by_file = set(&format!("--till store,till --algorithm ES256 --keys {}", file.display()));
    keys(r#", "d": "secret""#);
    let private = bailiwick(&fake, &format!("--org acme {by_file}"));
    assert!(
        private.exit == Exit::Failed && private.stderr.contains("private key"),
        "{}",
        private.stderr
    );
    keys("");
    let previewed = bailiwick(&fake, &format!("--org acme --dry-run {by_file}"));
    assert!(
        previewed.stdout.contains("till:{store}/{till}")
            || previewed.stderr.contains("till:{store}/{till}"),
        "{}{}",
        previewed.stdout,
        previewed.stderr
    );
    all(&fake, &[&by_file]);
    let listed = bailiwick(&fake, "--org acme org issuer list --json").json();
    assert_eq!(
        listed.pointer("/items/0/names").and_then(Value::as_str),
        Some("till:{store}/{till}"),
        "{listed}"
    );
    all(&fake, &["org issuer remove login"]);
    assert_eq!(
        bailiwick(&fake, &format!("--org acme {}", set("--keys jwks.json"))).exit,
        Exit::Usage,
        "the issuer's tokens identify"
    );
}

#[test]
fn an_endpoint_has_other_ways_in_than_its_resource() {
    let fake = Fake::acme();
    all(
        &fake,
        &[
            "access-control entity create warranty",
            "endpoint create GET /warranty/claims --scopes warranty.warranty_read,warranty.warranty_manage --all-scopes",
            "endpoint create GET /v2/health --open",
        ],
    );
    let shown = bailiwick(&fake, "--org acme endpoint show GET /warranty/claims --json");
    assert_eq!(
        (shown.field("all_scopes"), shown.field("scopes")),
        ("true".to_owned(), r#"["warranty.warranty_manage","warranty.warranty_read"]"#.to_owned())
    );
    all(
        &fake,
        &["endpoint edit GET /warranty/claims --all-scopes=off --scopes warranty.warranty_read"],
    );
    assert_eq!(
        bailiwick(&fake, "--org acme endpoint show GET /warranty/claims --json")
            .field("all_scopes"),
        "false"
    );
    let open = bailiwick(&fake, "--org acme check till:north-7/t1 GET /v2/health --json");
    assert_eq!((open.exit, open.field("reason").as_str()), (Exit::Done, "permit_open"));
}

#[test]
fn who_sees_a_part_is_told_that_it_is_one() {
    let fake = Fake::acme();
    all(&fake, &["user create nell --type admin --place zone:north"]);
    let kind = CredentialKind::User {
        org: "acme".parse().expect("a code"),
        user: "nell".parse().expect("an id"),
    };
    let secret = Secret::TokenHash([3; 32]);
    fake.given(Command::CreateCredential {
        id: "nell-1".parse().expect("an id"),
        label: "nell".parse().expect("a label"),
        kind,
        secret,
    });
    let nell = fake.acting_as("nell-1".parse().expect("an id"));
    let admin = bailiwick(&nell, "whoami").stdout;
    assert!(
        admin.contains("type        admin")
            && admin.contains("manages     standard users at zone:north"),
        "{admin}"
    );
    let stores = bailiwick(&nell, "--org acme export stores");
    assert!(
        stores.stdout.contains("north-7") && !stores.stdout.contains("east-1"),
        "{}",
        stores.stdout
    );
    assert!(stores.stderr.contains("only what you are permitted to see"), "{}", stores.stderr);
    let endpoints = bailiwick(&nell, "--org acme export endpoints");
    assert!(
        endpoints.exit == Exit::Failed
            && endpoints.stderr.contains("no results that you are permitted to see"),
        "{endpoints:?}"
    );
    let audit = bailiwick(&nell, "--org acme audit list").stdout;
    assert!(audit.contains("store:north-7") && !audit.contains("east-1"), "{audit}");
    for list in ["endpoint list", "audit list --object store:east-1"] {
        let listed = bailiwick(&nell, &format!("--org acme {list}"));
        assert!(
            listed.exit == Exit::Done
                && listed.stderr.contains("no results that you are permitted to see"),
            "{listed:?}"
        );
    }
}
