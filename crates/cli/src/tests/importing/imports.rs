//! Imports from file to state (AG-40): each batch is applied whole or not at all, and an
//! interrupted import can be resumed.

use std::path::{Path, PathBuf};

use crate::api::SubmitOutcome;
use crate::args::Subcommand;
use crate::grammar::invocation::{Invocation, Parsed};
use crate::run::answer::{Answer, Request, answer, run_confirmed};
use crate::testing::Fake;
use crate::tests::{Exit, bailiwick, file};
use bailiwick_rpc::api::{At, RejectionBody};

fn repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

fn stores(n: usize) -> String {
    (0..n).fold("code,name,zone\n".to_owned(), |text, i| text + &format!("s{i},Store {i},north\n"))
}

fn count(fake: &Fake) -> usize {
    fake.state.borrow().orgs.values().map(|org| org.stores.len()).sum()
}

/// The job that a run printed.
pub(crate) fn job(stderr: &str) -> String {
    let line = stderr.lines().find(|line| line.starts_with("job ")).expect("a job");
    line.chars().skip(4).take(26).collect()
}

#[test]
fn ag_40_five_faults_each_by_line_column_and_cause_and_nothing_is_applied() {
    let fake = Fake::acme();
    for zone in ["scotland", "west", "ireland"] {
        bailiwick(&fake, &format!("zone create {zone} --name {zone}"));
    }
    let (before, name) = (
        fake.state.borrow().revision,
        repository("examples/stores-faulty.csv").display().to_string(),
    );
    fake.arrived.borrow_mut().clear();
    let errors = fake.jobs.path().join("errors.txt");
    let seen = bailiwick(&fake, &format!("import stores {name} --errors {}", errors.display()));
    assert_eq!(seen.exit, Exit::Failed);
    let expected = [
        "4: code: invalid store code `Pop 3`: must contain only letters, digits, `.`, `_` and `-`",
        "6: zone: zone `nrth` not found; to create it, add `--create-zones`",
        "8: code: duplicate `pop-2`: line 3 has a different name, external_ids, latitude, \
         longitude",
        "9: concept: the row has only 4 of 10 columns",
        "11: latitude: invalid latitude `505.925`: expected decimal degrees between -90 and 90",
    ]
    .map(|fault| format!("{name}:{fault}\n"))
    .concat();
    assert_eq!(seen.stderr, format!("5 validation errors: nothing was applied\n{expected}"));
    assert_eq!(std::fs::read_to_string(errors).ok(), Some(expected));
    assert_eq!((fake.state.borrow().revision, fake.ids().len()), (before, 0));

    let list = fake.jobs.path().join("list.csv");
    std::fs::copy(&name, &list).expect("copied");
    let same = bailiwick(&fake, &format!("import stores {0} --errors {0}", list.display()));
    assert!(same.exit == Exit::Usage && same.stderr.contains("--errors"), "{}", same.stderr);
    assert_eq!(std::fs::read(&list).ok(), std::fs::read(&name).ok());

    let json = bailiwick(&fake, &format!("import stores {name} --json"));
    assert_eq!(
        (json.exit, json.field("outcome"), json.field("count")),
        (Exit::Failed, "faulty".to_owned(), "5".to_owned())
    );
    let fault = json.json().pointer("/faults/1").cloned().expect("a fault");
    assert_eq!((fault.get("line"), fault.get("column")), (Some(&6.into()), Some(&"zone".into())));
}

#[test]
fn ag_40_the_file_of_faults_is_empty_once_the_list_has_none() {
    let fake = Fake::acme();
    let errors = fake.jobs.path().join("errors.txt");
    let import = |list: &str, flag: &str| {
        let path = file(&fake, "s.csv", list);
        let seen =
            bailiwick(&fake, &format!("import stores {path} --errors {}{flag}", errors.display()));
        (seen.exit, std::fs::read_to_string(&errors).expect("written"))
    };
    for flag in [" --dry-run", ""] {
        let (exit, faults) = import("code,name\ns 1,Store\n", flag);
        assert!(exit == Exit::Failed && faults.contains(":2: code: "), "{faults}");
        assert_eq!(import(&stores(1), flag), (Exit::Done, String::new()));
    }
}

#[test]
fn ag_40_a_list_as_found_in_the_wild_is_imported_and_its_oddities_are_told() {
    let fake = Fake::acme();
    let line = format!(
        "import endpoints {} --map resource=access_group_resource --map name=title",
        repository("examples/endpoints.tsv").display().to_string().replace('_', "\u{0}")
    );
    let words = line.split_whitespace().map(|word| word.replace('\u{0}', "_"));
    let seen = crate::tests::words_of(
        &fake,
        std::iter::once("bailiwick".to_owned()).chain(words).collect(),
        None,
    );
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert!(
        seen.stderr.contains("61 rows: 52 endpoints, 9 duplicates (3 exact)"),
        "{}",
        seen.stderr
    );
    assert!(
        seen.stderr.contains("15 × no resource")
            && seen.stderr.contains("Account · Accounts · account"),
        "{}",
        seen.stderr
    );
    let endpoints: usize = fake.state.borrow().orgs.values().map(|org| org.endpoints.len()).sum();
    assert_eq!(endpoints, 54);
}

#[test]
fn ag_40_batches_of_one_job_and_an_equal_file_changes_nothing() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(4_640));
    let seen = bailiwick(&fake, &format!("import stores {path} --json"));
    assert_eq!(
        (seen.exit, seen.field("batches"), seen.field("applied"), seen.field("changed")),
        (Exit::Done, "3".to_owned(), "3".to_owned(), "true".to_owned())
    );
    let ids: Vec<u128> = fake.ids().iter().map(|id| id.0).collect();
    let of_job =
        seen.field("job").parse::<bailiwick_policy::ids::RequestId>().expect("a ULID").0 >> 32;
    assert_eq!(ids, [1, 2, 3].map(|batch| of_job << 32 | batch));
    assert_eq!(count(&fake), 4_643);
    let again = bailiwick(&fake, &format!("import stores {path} --json"));
    assert_eq!(
        (again.field("changed"), again.field("job") == seen.field("job")),
        ("false".to_owned(), false)
    );
}

#[test]
fn a_dry_run_and_a_preview_show_the_impact_and_change_nothing() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(3));
    for line in
        [format!("import stores {path} --dry-run"), format!("--dry-run import stores {path}")]
    {
        let seen = bailiwick(&fake, &line);
        assert!(
            seen.exit == Exit::Done && seen.stdout.contains(": 3 changes\nimpact:\n"),
            "{}{}",
            seen.stdout,
            seen.stderr
        );
        assert!(seen.stdout.ends_with("nothing was changed\n"));
    }
    assert_eq!((count(&fake), fake.ids().len()), (3, 0));
}

#[test]
fn a_dry_run_of_a_file_without_rows_is_a_preview_too() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(0));
    let seen = bailiwick(&fake, &format!("import stores {path} --dry-run --json"));
    assert_eq!(
        (seen.exit, seen.field("outcome"), seen.field("changes_total")),
        (Exit::Done, "preview".to_owned(), "0".to_owned()),
        "{}",
        seen.stderr
    );
    assert_eq!(seen.field("revision"), fake.revision().to_string());
}

#[test]
fn an_import_that_cannot_be_resumed_is_made_and_says_so() {
    let (fake, directory) = (Fake::acme(), tempfile::tempdir().expect("a folder"));
    let path = directory.path().join("s.csv");
    std::fs::write(&path, stores(3)).expect("written");
    let line = format!("import stores {}", path.display());
    // A file takes the place of the directory, so that no job can be saved.
    std::fs::remove_dir_all(fake.jobs.path()).expect("removed");
    std::fs::write(fake.jobs.path(), "").expect("written");
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let cut = bailiwick(&fake, &line);
    assert!(
        cut.exit == Exit::Unknown
            && cut.stderr.contains("import the file again")
            && !cut.stderr.contains("--resume"),
        "{}",
        cut.stderr
    );
    let seen = bailiwick(&fake, &line);
    assert_eq!(
        (seen.exit, count(&fake), seen.stderr.matches("cannot be resumed").count()),
        (Exit::Done, 6, 1),
        "{}",
        seen.stderr
    );
    std::fs::remove_file(fake.jobs.path()).expect("removed");
}

#[test]
fn ag_26_several_stores_need_a_default_first() {
    let fake = Fake::acme();
    bailiwick(&fake, "access-group default clear");
    fake.arrived.borrow_mut().clear();
    let path = file(&fake, "s.csv", &stores(2));
    let seen = bailiwick(&fake, &format!("import stores {path}"));
    assert_eq!(seen.exit, Exit::Failed);
    assert!(
        seen.stderr.contains("default_group_required")
            && seen.stderr.contains("bailiwick access-group default set POS"),
        "{}",
        seen.stderr
    );
    assert_eq!((count(&fake), fake.ids().len()), (3, 0));
    bailiwick(&fake, "access-group default set POS");
    assert_eq!(bailiwick(&fake, &format!("import stores {path}")).exit, Exit::Done);
}

#[test]
fn an_import_cut_short_goes_on_where_it_stopped() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(4_500));
    let conflict = RejectionBody {
        code: "zone_unknown".to_owned(),
        message: "zone `north` not found".to_owned(),
        ..RejectionBody::default()
    };
    fake.writes.borrow_mut().extend([None, Some(SubmitOutcome::Rejected(conflict))]);
    let cut = bailiwick(&fake, &format!("import stores {path}"));
    assert_eq!((cut.exit, count(&fake)), (Exit::Failed, 2_003));
    let id = job(&cut.stderr);
    assert!(
        cut.stderr.contains("batch 1 of 3 was applied")
            && cut.stderr.contains(&format!("--resume {id}")),
        "{}",
        cut.stderr
    );

    for other in ["--dry-run import stores", "import stores --dry-run", "--propose import stores"] {
        let seen = bailiwick(&fake, &format!("{other} --resume {id}"));
        assert_eq!((seen.exit, count(&fake)), (Exit::Usage, 2_003), "{other}: {}", seen.stderr);
    }
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let unknown = bailiwick(&fake, &format!("import stores --resume {id}"));
    assert_eq!((unknown.exit, count(&fake)), (Exit::Unknown, 2_003));

    let on = bailiwick(&fake, &format!("import stores --resume {id}"));
    assert_eq!((on.exit, count(&fake)), (Exit::Done, 4_503), "{}", on.stderr);
    let low: Vec<u128> = fake.ids().iter().map(|id| id.0 & 0xffff_ffff).collect();
    // A refused batch is tried again under an id of its own; one whose outcome isn't known, under
    // the same.
    assert_eq!(low, [1, 2, 0x100_0002, 0x100_0002, 3]);
    let done = bailiwick(&fake, &format!("import stores --resume {id}"));
    assert!(
        done.exit == Exit::Done && done.stdout.contains("is already complete"),
        "{}",
        done.stdout
    );
    // A long path hides nothing that stands before it.
    let jobs = bailiwick(&fake, "import jobs").stdout;
    assert!(
        jobs.lines()
            .next()
            .is_some_and(|head| head.contains("PROGRESS") && head.ends_with("  FILE")),
        "{jobs}"
    );
}

#[test]
fn a_job_goes_on_only_with_the_file_it_began_with() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(3));
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let cut = bailiwick(&fake, &format!("import stores {path}"));
    let id = job(&cut.stderr);
    file(&fake, "s.csv", &stores(4));
    let seen = bailiwick(&fake, &format!("import stores --resume {id}"));
    assert!(
        seen.exit == Exit::Failed && seen.stderr.contains("the file has changed"),
        "{}",
        seen.stderr
    );
    assert_eq!(bailiwick(&fake, &format!("import tills --resume {id}")).exit, Exit::Usage);
}

#[test]
fn ag_37_a_place_may_stand_after_those_below_it_and_a_faulty_one_is_told_once() {
    let fake = Fake::acme();
    let path =
        file(&fake, "z.csv", "code,name,parent\nisles,Islands,scotland\nscotland,Scotland,\n");
    assert_eq!(bailiwick(&fake, &format!("import zones {path}")).exit, Exit::Done);
    let path = file(&fake, "f.csv", "code,name,parent\na1,A1,a\na,,\nb,B,nowhere\n");
    let seen = bailiwick(&fake, &format!("import zones {path}"));
    assert_eq!(
        seen.stderr,
        format!(
            "2 validation errors: nothing was applied\n{path}:3: name: a value is required\n\
             {path}:4: parent: there is no zone `nowhere`\n"
        )
    );
}

/// A quote that is never closed once made two stores the text of a third.
#[test]
fn case_rust_csv_252_a_quote_that_is_never_closed_is_a_fault_at_its_line() {
    let fake = Fake::acme();
    let path = file(
        &fake,
        "q.csv",
        "code,name,external_ids\nnorth-40,Alnwick,\"erp:40140\nnorth-41,Berwick,erp:40141\nnorth-42,Morpeth,erp:40142\n",
    );
    let seen = bailiwick(&fake, &format!("import stores {path}"));
    let told = "2: quote: unterminated quote: add the closing quote, or the rest of the file is \
                read as one cell";
    assert_eq!(
        (seen.exit, seen.stderr, count(&fake)),
        (Exit::Failed, format!("1 validation error: nothing was applied\n{path}:{told}\n"), 3)
    );
}

#[test]
fn ag_40_another_encoding_is_named_and_then_taken_also_when_an_import_goes_on() {
    let fake = Fake::acme();
    let path = fake.jobs.path().join("s.csv").display().to_string();
    std::fs::write(&path, b"code;name\r\nm1;M\xfcnchen\r\n").expect("written");
    let seen = bailiwick(&fake, &format!("import stores {path}"));
    assert!(
        seen.stderr.contains(":2: encoding: ")
            && seen.stderr.contains("`München`")
            && seen.stderr.contains("--encoding windows-1252"),
        "{}",
        seen.stderr
    );
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let cut = bailiwick(&fake, &format!("import stores {path} --encoding windows-1252"));
    assert_eq!(
        bailiwick(&fake, &format!("import stores --resume {}", job(&cut.stderr))).exit,
        Exit::Done
    );
    assert_eq!(bailiwick(&fake, "store show m1 --json").field("name"), "München");
    assert_eq!(
        bailiwick(&fake, &format!("import stores {path} --encoding klingon")).exit,
        Exit::Usage
    );
}

/// A change of the group in an exported list is a fault if the row still says that the group is
/// inherited. It isn't silently ignored.
#[test]
fn ag_40_a_group_that_is_said_to_be_inherited_is_the_default() {
    let fake = Fake::acme();
    let path = file(
        &fake,
        "a.csv",
        "code,access_group,via\nnorth-7,Admin,default\nnorth-8,POS,default\neast-1,Admin,explicit\n",
    );
    let seen = bailiwick(&fake, &format!("import allocations {path}"));
    assert!(
        seen.stderr.contains(
            ":2: access_group: the store inherits the default access group, which is `POS`: set \
             `via` to `explicit`"
        ) && seen.stderr.contains("1 validation error"),
        "{}",
        seen.stderr
    );
    let path = file(
        &fake,
        "a.csv",
        "code,access_group,via\nnorth-7,Admin,explicit\nnorth-8,POS,default\n",
    );
    assert_eq!(bailiwick(&fake, &format!("import allocations {path}")).exit, Exit::Done);
    let group = |store: &str| bailiwick(&fake, &format!("store show {store} --json")).field("via");
    assert_eq!((group("north-7"), group("north-8")), ("explicit".to_owned(), "default".to_owned()));
}

#[test]
fn words_that_do_not_fit_the_file_are_usage() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(1));
    assert_eq!(bailiwick(&fake, &format!("import stores {path} --map colour=x")).exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, &format!("import stores {path} --delimiter ab")).exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "import stores").exit, Exit::Usage);
    assert_eq!(
        bailiwick(&fake, "import stores --resume 01JD3ZK5V8ABCDEFGHJKMNPQRS --errors errors.txt")
            .exit,
        Exit::Usage
    );
    assert_eq!(bailiwick(&fake, "import stores nowhere.csv").exit, Exit::Failed);
}

#[test]
fn what_a_file_shows_by_itself_is_told_even_without_a_cluster() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", "code,name\n-a,a\nb,B\n");
    let gone = || crate::api::CallError::NoNode("no node answered in time".to_owned());
    fake.faults.borrow_mut().extend([gone(), gone()]);
    let seen = bailiwick(&fake, &format!("--org acme import stores {path}"));
    assert_eq!(
        (seen.exit, seen.stderr),
        (
            Exit::Failed,
            format!(
                "could not validate the remaining rows against the cluster: no node answered in \
                 time\n1 validation error: nothing was applied\n{path}:2: code: invalid store code \
                 `-a`: must start with a letter or a digit\n"
            )
        )
    );
}

#[test]
fn case_keycloak_15024_um_18_a_made_id_never_falls_to_another_person() {
    let fake = Fake::acme();
    let first = file(
        &fake,
        "first.csv",
        "email,firstName,lastName,accessibleEntities\nj.müller@acme.example,Jana,Müller,zone:north\nanna+desk@acme.example,Anna,Desk,zone:north\n",
    );
    let seen = bailiwick(&fake, &format!("import users {first}"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let before = fake.state.borrow().revision;
    let second = file(
        &fake,
        "second.csv",
        "email,firstName,lastName,accessibleEntities\nj.möller@acme.example,Jonas,Möller,zone:north\nanna-desk@acme.example,Annabel,Desmond,zone:north\n",
    );
    let seen = bailiwick(&fake, &format!("import users {second}"));
    assert!(
        seen.exit == Exit::Failed && seen.stderr.contains("2 validation errors"),
        "{}",
        seen.stderr
    );
    for pair in [
        ["2: email", "j.möller@acme.example", "j.müller@acme.example"],
        ["3: email", "anna-desk@acme.example", "anna+desk@acme.example"],
    ] {
        assert!(
            seen.stderr.lines().any(|line| pair.iter().all(|part| line.contains(part))),
            "{}",
            seen.stderr
        );
    }
    assert_eq!(fake.state.borrow().revision, before);
    // Nor within one file; with an id each they are four people, and a second import changes
    // nothing.
    let both = file(
        &fake,
        "both.csv",
        "email,accessibleEntities\nk.müller@acme.example,org\nk.möller@acme.example,org\n",
    );
    let seen = bailiwick(&fake, &format!("import users {both}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains(
                "3: email: the ID `k.m-ller-acme.example` derived from `k.möller@acme.example` \
                 is already used"
            ),
        "{}",
        seen.stderr
    );
    let named = file(
        &fake,
        "named.csv",
        "email,id,firstName,lastName,accessibleEntities\nj.möller@acme.example,jonas,Jonas,Möller,zone:north\nanna-desk@acme.example,annabel,Annabel,Desmond,zone:north\n",
    );
    let seen = bailiwick(&fake, &format!("import users {named}"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert_eq!(fake.state.borrow().orgs.values().map(|org| org.users.len()).sum::<usize>(), 5);
    let again = bailiwick(&fake, &format!("import users {first} --json"));
    assert_eq!(again.field("changed"), "false");
}

#[test]
fn ag_40_a_job_goes_on_where_it_began_and_within_a_day() {
    let fake = Fake::acme();
    let path = file(&fake, "s.csv", &stores(3));
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let id = job(&bailiwick(&fake, &format!("import stores {path}")).stderr);
    let saved = fake.jobs.path().join(format!("{id}.json"));
    let text = std::fs::read_to_string(&saved).expect("the job");
    std::fs::write(&saved, text.replace("\"cluster\": \"", "\"cluster\": \"another-"))
        .expect("written");
    let seen = bailiwick(&fake, &format!("import stores --resume {id}"));
    assert!(
        seen.exit == Exit::Usage && seen.stderr.contains("was started on cluster"),
        "{}",
        seen.stderr
    );
    // The time is the first part of an id.
    let old = bailiwick_policy::ids::RequestId(
        id.parse::<bailiwick_policy::ids::RequestId>().expect("an id").0 - ((25 * 3_600_000) << 80),
    )
    .to_string();
    std::fs::write(fake.jobs.path().join(format!("{old}.json")), text.replace(&id, &old))
        .expect("written");
    let seen = bailiwick(&fake, &format!("import stores --resume {old}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains("start a new import")
            && !seen.stderr.contains("--resume"),
        "{}",
        seen.stderr
    );
}

#[test]
fn a_blank_switch_of_an_endpoint_is_off() {
    let fake = Fake::acme();
    let open = |open: &str| {
        file(&fake, "e.csv", &format!("method,path,resource,open\nGET,/v2/health,,{open}\n"))
    };
    let is_open = || bailiwick(&fake, "endpoint list --json").stdout.contains("\"open\":true");
    assert_eq!(bailiwick(&fake, &format!("import endpoints {}", open("true"))).exit, Exit::Done);
    assert!(is_open());
    assert_eq!(bailiwick(&fake, &format!("import endpoints {}", open(""))).exit, Exit::Done);
    assert!(!is_open());
}

#[test]
fn a_name_follows_its_parts() {
    let fake = Fake::acme();
    let name = || bailiwick(&fake, "user list tess --json").stdout;
    let import = |text: &str| {
        let seen = bailiwick(&fake, &format!("import users {}", file(&fake, "u.csv", text)));
        assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    };
    import(
        "id,email,firstName,lastName,accessibleEntities\ntess,tess@acme.example,Tess,Harrow,org\n",
    );
    import("email,lastName\ntess@acme.example,Harrow-Lind\n");
    assert!(name().contains("Tess Harrow-Lind"), "{}", name());
}

#[test]
fn the_console_refuses_an_import_that_has_outgrown_the_preview_of_its_dry_run() {
    let fake = Fake::acme();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let words = ["import", "stores", &file(&fake, "stores.csv", &stores(1))].map(str::to_owned);
    let Ok(Parsed::Command(command)) = Invocation::parse(words.into()) else { panic!("invalid") };
    let mut request = Request { command, org: "acme".parse().ok(), at: At::Local, columns: 80 };

    let dry_run = runtime.block_on(answer(&fake, &request));
    let Ok(Answer::Tried(_, _, tried)) = dry_run else { panic!("{dry_run:?}") };
    let Subcommand::Import(crate::args::ImportVerb::File(import)) =
        &mut *request.command.subcommand
    else {
        panic!("no import")
    };
    import.expect = Some(tried.digest.expect("a preview"));

    // With these names, the commands exceed the 6 MiB of a preview.
    file(&fake, "stores.csv", &stores(18_000).replace("Store", &"\u{1f3ea}".repeat(90)));
    let dry_run = runtime.block_on(answer(&fake, &request));
    assert!(matches!(dry_run, Ok(Answer::Tried(_, Exit::Done, tried)) if tried.digest.is_none()));

    let before = fake.revision();
    let error = runtime.block_on(run_confirmed(&fake, &request, drop, &drop)).unwrap_err();

    assert!(error.to_string().contains("differs from the dry run"), "{error}");
    assert_eq!(fake.revision(), before);
}
