//! Users by file (UM-18, UM-19), and signing in (UM-23).

use std::os::unix::fs::PermissionsExt;

use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::token::Token;
use clap::Parser;

use crate::args::{Cli, Subcommand, Verb};
use crate::connection::login::{Place, login};
use crate::context::Context;
use crate::output::out::Out;
use crate::testing::Fake;
use crate::tests::{Exit, shelled as bailiwick};

fn file(fake: &Fake, text: &str) -> String {
    let path = fake.jobs.path().join("users.csv");
    std::fs::write(&path, text).expect("written");
    path.display().to_string()
}

const HEADER: &str = "email,userRole,groupName,title,firstName,middleName,lastName,mobile,accessibleEntities,userType\n";

#[test]
fn um_18_every_fault_of_a_file_of_users_by_line_and_column() {
    let fake = Fake::acme();
    let rows = "\
no-address,,,,,,,,zone:north,standard\n\
a@acme.example,Lead,,,Ann,,Lee,,zone:north,standard\n\
b@acme.example,,Nobodies,,Ben,,Low,,zone:north,\n\
c@acme.example,,,,Cy,,Mo,,zone:nowhere,standard\n\
d@acme.example,,,,Di,,No,,till:a/b,king\n\
A@ACME.example,,,,Other,,Name,,zone:north,standard\n";
    let path = file(&fake, &format!("{HEADER}{rows}"));
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    let told: Vec<String> = seen
        .stderr
        .lines()
        .map(|line| line.trim_start_matches(&path).trim_start_matches(':').to_owned())
        .collect();
    let expected = [
        "7 validation errors: nothing was applied",
        "2: email: invalid email address `no-address`: expected NAME@DOMAIN",
        "3: userRole: invalid designation `Lead`: expected NAME:LEVEL, where LEVEL is org, zone, \
         concept or store",
        "4: groupName: user group `Nobodies` not found: create it with `bailiwick user-group \
         create`",
        "5: accessibleEntities: zone `nowhere` not found",
        "6: accessibleEntities: invalid place `till:a/b`: expected `org`, `zone:CODE`, \
         `concept:CODE` or `store:CODE`",
        "6: userType: invalid user type `king`: expected standard, admin or owner",
        "7: email: duplicate `a@acme.example`: line 3 has a different userRole, firstName, \
         lastName",
    ];
    assert_eq!(told, expected);
    assert_eq!(
        (seen.exit, fake.state.borrow().orgs.values().next().map(|org| org.users.len())),
        (Exit::Failed, Some(1))
    );
    // A column by another name: whatever lacks its value is a fault, and the column is named beside
    // it.
    let path = file(&fake, "email,places\nbob@acme.example,org\n");
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    assert!(
        seen.exit == Exit::Failed
            && seen
                .stderr
                .starts_with("ignored column: places; use `--map COLUMN=HEADER` to import one"),
        "{}",
        seen.stderr
    );
    assert_eq!(
        bailiwick(
            &fake,
            &format!("--org acme import users {path} --map accessibleEntities=places")
        )
        .exit,
        Exit::Done
    );
}

#[test]
fn um_18_who_was_readmitted_comes_back_by_import_under_an_id_of_their_own() {
    let fake = Fake::acme();
    let path = file(&fake, "email,firstName,accessibleEntities\nbob@acme.example,Bob,org\n");
    for id in ["bob-acme.example", "bob-acme.example-2", "bob-acme.example-3"] {
        let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
        assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
        assert_eq!(
            bailiwick(&fake, &format!("--org acme import users {path} --json")).field("changed"),
            "false"
        );
        assert_eq!(
            bailiwick(&fake, &format!("--org acme user remove {id}")).exit,
            Exit::Done,
            "{id}"
        );
        assert_eq!(bailiwick(&fake, "--org acme user readmit bob@acme.example").exit, Exit::Done);
    }
    // An id with the next number that belongs to another person isn't used either.
    assert_eq!(
        bailiwick(&fake, "--org acme user create bob-acme.example-4 --name Rob --place org").exit,
        Exit::Done
    );
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains(
                "the ID `bob-acme.example-4` derived from `bob@acme.example` is already used by \
                 `Rob`"
            ),
        "{}",
        seen.stderr
    );
    // An id that the file gives isn't replaced by another one.
    let path = file(
        &fake,
        "email,id,firstName,accessibleEntities\nbob@acme.example,bob-acme.example,Bob,org\n",
    );
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains("choose another; leave `id` empty to generate a new ID"),
        "{}",
        seen.stderr
    );
}

#[test]
fn um_18_a_user_without_an_address_needs_an_id() {
    let fake = Fake::acme();
    let path = file(&fake, "email,id,name,accessibleEntities\n,kim,Kim,org\n,,Lee,org\n");
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    assert!(
        seen.stderr.contains("3: email: an email address or an `id` is required")
            && seen.stderr.contains("1 validation error"),
        "{}",
        seen.stderr
    );
    let path = file(&fake, "id,name,accessibleEntities\nkim,Kim,org\n");
    assert_eq!(bailiwick(&fake, &format!("--org acme import users {path}")).exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "--org acme user show kim --json").field("name"), "Kim");
}

#[test]
fn um_18_importing_adds_and_um_19_what_is_exported_can_be_imported() {
    let fake = Fake::acme();
    assert_eq!(bailiwick(&fake, "--org acme user-group create Desk").exit, Exit::Done);
    assert_eq!(
        bailiwick(
            &fake,
            "--org acme user create ann --email Ann@acme.example --place zone:east --name Ann"
        )
        .exit,
        Exit::Done
    );
    let rows = "\
ann@acme.example,,desk,Dr,Ann,,Lee,0191,zone:north,\n\
bob@acme.example,Shift lead:STORE,Desk,,Bob,J,Hale,,store:north-7;store:north-8,standard\n";
    let path = file(&fake, &format!("{HEADER}{rows}"));
    let seen = bailiwick(&fake, &format!("--org acme import users {path}"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let ann = bailiwick(&fake, "--org acme user show ann --json");
    assert_eq!(
        (ann.field("places"), ann.field("title"), ann.field("name")),
        (r#"["zone:east","zone:north"]"#.to_owned(), "Dr".to_owned(), "Ann Lee".to_owned())
    );
    let bob = bailiwick(&fake, "--org acme user show bob-acme.example --json");
    assert_eq!(
        (bob.field("designation"), bob.field("name")),
        ("Shift lead:store".to_owned(), "Bob J Hale".to_owned())
    );
    let desk = bailiwick(&fake, "--org acme user-group show Desk --json");
    assert_eq!(desk.field("members_total"), "2");

    let exported = bailiwick(&fake, "--org acme export users");
    assert!(exported.stdout.contains("bob@acme.example,bob-acme.example,Bob J Hale,Shift lead:store,desk,,Bob,J,Hale,,store:north-7;store:north-8,standard,employee,true"), "{}", exported.stdout);
    let path = file(&fake, &exported.stdout);
    let again = bailiwick(&fake, &format!("--org acme import users {path} --json"));
    assert_eq!(
        (again.exit, again.field("changed")),
        (Exit::Done, "false".to_owned()),
        "{}{}",
        again.stdout,
        again.stderr
    );
}

#[test]
fn um_23_a_code_invites_once_and_becomes_a_credential_kept_in_a_profile() {
    let fake = Fake::acme();
    assert_eq!(bailiwick(&fake, "--org acme user create bob --place zone:north").exit, Exit::Done);
    let invited = bailiwick(&fake, "--org acme user invite bob --lasts 3d");
    let code =
        invited.stdout.lines().find(|line| line.starts_with("bw_")).expect("a code").to_owned();
    assert!(invited.stderr.contains("cannot be shown again"), "{}", invited.stderr);
    let hash = Secret::TokenHash(Token::parse(&code).expect("a token").hash());
    let invitation =
        fake.state.borrow().credential_with(&hash).cloned().expect("an invitation").id.clone();
    let listed = bailiwick(&fake, "--org acme credential list --json");
    assert!(
        listed.stdout.contains(r#""kind":"invitation""#) && !listed.stdout.contains(&code),
        "{}",
        listed.stdout
    );

    let fake = fake.acting_as(invitation);
    let directory = tempfile::tempdir().expect("a folder");
    let place = Place {
        config: directory.path().join("bailiwick/config.toml"),
        profile: "bob".to_owned(),
        nodes: vec!["n1:7410".to_owned()],
        ca: directory.path().join("ca.pem"),
        org: None,
    };
    let sign_in = || {
        let cli =
            Cli::try_parse_from(["bailiwick", "login", &code, "--as", "bob"]).expect("right words");
        let Some(Verb::Subcommand(Subcommand::Login(args))) = &cli.verb else {
            return (None, String::new());
        };
        let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
        let mut out = Out {
            stdout: &mut stdout,
            stderr: &mut stderr,
            json: true,
            csv: false,
            bars: false,
            columns: None,
            again: String::new(),
            verdict: Exit::Done,
            on_batch: None,
        };
        let context = Context {
            api: &fake,
            common: &cli.common,
            org: None,
            read_only: false,
            terminal: None,
            proposing: None,
            scheduling: None,
        };
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let ended =
            runtime.block_on(login(&context, args, &place)).and_then(|done| out.report(&done));
        (ended.ok(), String::from_utf8(stdout).expect("UTF-8"))
    };
    let (exit, said) = sign_in();
    assert_eq!(exit, Some(Exit::Done), "{said}");
    let token_file = directory.path().join("bailiwick/bob.token");
    let token = std::fs::read_to_string(&token_file).expect("a token");
    assert!(!said.contains(token.trim()) && !said.contains(&code), "{said}");
    for path in [&token_file, &place.config] {
        assert_eq!(
            std::fs::metadata(path).expect("there").permissions().mode() & 0o777,
            0o600,
            "{}",
            path.display()
        );
    }
    assert!(
        std::fs::read_to_string(&place.config).expect("there").contains("org = \"acme\""),
        "the user's own org"
    );
    let hash = Secret::TokenHash(Token::parse(&token).expect("a token").hash());
    let state = fake.state.borrow().clone();
    let credential = state.credential_with(&hash).cloned().expect("a credential");
    assert!(
        matches!(&credential.kind, CredentialKind::User { user, .. } if user.as_str() == "bob")
    );

    // The profile is there, so it isn't made again; and the code is spent.
    assert_eq!(sign_in().0, None);
    std::fs::remove_file(&place.config).expect("removed");
    std::fs::remove_file(&token_file).expect("removed");
    let (exit, said) = sign_in();
    assert!(exit.is_none() && !token_file.exists(), "{said}");
}

#[test]
fn a_search_matches_the_names_of_a_users_store_and_groups() {
    let fake = crate::tests::words::shop();

    for (search, is_found) in [("hexham", true), ("'cashiers arden'", true), ("supervisors", false)]
    {
        let list =
            crate::tests::in_acme::done(&fake, &format!("user list --where {search}")).stdout;
        assert_eq!(list.contains("Kit Arden"), is_found, "{search}: {list}");
    }
}
