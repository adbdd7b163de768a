//! `import matrix` and `export matrix`: questions, their remedies, conflicts and jobs.

use std::cell::RefCell;
use std::collections::VecDeque;

use crate::api::SubmitOutcome;
use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{Seen, assert_has, file, help, words_of};

/// Org `acme` with the access group Kiosk, which may read customers.
fn acme() -> Fake {
    let fake = Fake::acme();
    done(&fake, "endpoint resource create Points");
    done(&fake, "access-group create Kiosk --grant Customer=R");
    fake
}

/// The granted cells of a column, as lines of CSV.
fn column(fake: &Fake, matrix: &str, name: &str) -> Vec<String> {
    let seen = done(fake, &format!("export matrix {matrix} --columns '={name}' --granted-only"));
    seen.stdout.lines().skip(1).map(str::to_owned).collect()
}

fn kiosk(fake: &Fake) -> Vec<String> {
    column(fake, "access-groups", "Kiosk")
}

/// Runs a command on a terminal whose user types all of these lines.
fn answering(fake: &Fake, line: &str, answers: &[&'static str]) -> Seen {
    thread_local!(static TYPED: RefCell<VecDeque<&'static str>> = RefCell::default());
    TYPED.set(answers.iter().copied().collect());

    let words = help::shell(&format!("bailiwick --org acme {line}"));
    let next = || Ok(TYPED.with_borrow_mut(VecDeque::pop_front).unwrap_or("yes").to_owned());
    let seen = words_of(fake, words, Some(next));
    assert!(TYPED.with_borrow(VecDeque::is_empty), "a question was not asked: {}", seen.stderr);
    seen
}

/// The option in an error that starts with some text, such as `--match`.
#[track_caller]
fn remedy(seen: &Seen, start: &str) -> String {
    assert_eq!(seen.exit, Exit::Failed, "{}", seen.stderr);
    let found = seen.stderr.split('`').find(|part| part.starts_with(start));
    found.unwrap_or_else(|| panic!("no {start} in {}", seen.stderr)).to_owned()
}

/// Exports Kiosk, and edits the file to give it Read+Write on customers.
fn edited_export(fake: &Fake) -> String {
    let path = fake.jobs.path().join("exported.csv");
    done(fake, &format!("export matrix access-groups --columns Kiosk {}", path.display()));
    let text = std::fs::read_to_string(&path).unwrap();
    file(fake, "edited.csv", &text.replace("Customer,Read", "Customer,Read+Write"))
}

#[test]
fn only_a_saved_export_records_its_origin_and_it_replaces_no_file() {
    let fake = acme();
    let printed = done(&fake, "export matrix access-groups").stdout;
    assert_eq!(printed, done(&fake, "policy matrix access-groups --csv").stdout);

    let path = fake.jobs.path().join("groups.csv");
    let save = format!("export matrix access-groups {}", path.display());
    done(&fake, &save);
    let saved = std::fs::read_to_string(&path).unwrap();
    let origin = saved.strip_prefix(&printed).expect("the same records");
    assert!(origin.starts_with(",,Bailiwick matrix=groups_data cluster="), "{origin}");
    assert_has(origin, &format!(" org=acme revision={},", fake.revision()));

    assert_has(&run(&fake, &save).stderr, "already exists");
}

#[test]
fn derived_and_partial_reports_are_refused() {
    let fake = acme();
    for (name, matrix, cause) in [
        ("rights", "users --modules", "Users × Modules is derived"),
        ("north", "users --place zone:north", "export matrix"),
        ("changes", "access-groups --compare-with 5", "export matrix"),
    ] {
        let path = fake.jobs.path().join(format!("{name}.xlsx")).display().to_string();
        done(&fake, &format!("policy matrix {matrix} --out {path}"));
        let seen = run(&fake, &format!("import matrix {path}"));
        assert_eq!(seen.exit, Exit::Failed, "{name}: {}", seen.stderr);
        assert_has(&seen.stderr, cause);
    }
}

#[test]
fn the_options_in_the_errors_answer_the_questions() {
    let fake = acme();
    let rows = "Resource,Kiosc,Night shift\nCustomer,RW,R\nPoints,X,W\nParking,R,R\n";
    let import = format!("import matrix {} --kind access-groups", file(&fake, "m.csv", rows));
    let before = fake.revision();

    assert_has(&remedy(&run(&fake, &import), "--mark"), "X=");
    let seen = run(&fake, &format!("{import} --mark X=no"));
    let options =
        ["--match Kiosc", "--create 'Night", "--skip Parking"].map(|it| remedy(&seen, it));
    assert_eq!(fake.revision(), before);

    let answered = format!("{import} --mark X=no {}", options.join(" "));
    done(&fake, &format!("{answered} --dry-run"));
    assert_eq!(fake.revision(), before);

    assert_has(&done(&fake, &answered).stderr, "skipped Parking");
    assert_eq!(fake.revision().0, before.0 + 1);
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read+Write"]);
    let created = column(&fake, "access-groups", "Night shift");
    assert_eq!(created, [",Customer,Customer,Read", ",Points,Points,Write"]);
    assert_eq!(done(&fake, &format!("{answered} --json")).json()["changed"], false);
}

#[test]
fn a_terminal_is_asked_and_can_cancel() {
    let fake = acme();
    let rows = "Resource,Kiosc\nCustomer,RW\nPoints,X\n";
    let import = format!("import matrix {} --kind access-groups", file(&fake, "m.csv", rows));

    assert_has(&answering(&fake, &import, &["no", ""]).stderr, "cancelled: nothing was changed");
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read"]);

    let seen = answering(&fake, &import, &["perhaps", "no", "Kiosk"]);
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read+Write"]);
}

#[test]
fn a_cell_that_both_have_changed_is_a_conflict() {
    let fake = acme();
    let import = format!("import matrix {}", edited_export(&fake));
    done(&fake, "access-group edit Kiosk --grant Customer=W --grant Points=R");

    let seen = run(&fake, &import);
    assert_has(&seen.stderr, "Read+Write in the file, Write now, Read at the export");
    done(&fake, &format!("{import} {}", remedy(&seen, "--conflicts keep")));
    assert_eq!(kiosk(&fake), [",Customer,Customer,Write", ",Points,Points,Read"]);

    assert_eq!(answering(&fake, &import, &["overwrite"]).exit, Exit::Done);
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read+Write", ",Points,Points,Read"]);
}

#[test]
fn an_export_without_its_origin_reverts_no_later_change() {
    let fake = acme();
    let printed = done(&fake, "export matrix access-groups --columns Kiosk").stdout;
    let path = file(&fake, "m.csv", &printed.replace("Customer,Read", "Customer,Write"));
    let fake = fake.later(120_000);
    done(&fake, "access-group edit Kiosk --grant Points=R");

    let import = format!("import matrix {path}");
    let option = remedy(&run(&fake, &import), "--exported-at").replace("TIME", "1m");
    done(&fake, &format!("{import} {option}"));
    assert_eq!(kiosk(&fake), [",Customer,Customer,Write", ",Points,Points,Read"]);
}

#[test]
fn a_scheduled_import_keeps_a_change_that_is_made_before_it_runs() {
    let fake = acme();
    done(&fake, &format!("import matrix {} --when 1h", edited_export(&fake)));
    done(&fake, "access-group edit Kiosk --grant Points=R");
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read", ",Points,Points,Read"]);

    let fake = fake.later(2 * 3_600_000);
    assert!(matches!(fake.run_due_schedule(), Some((_, None))));
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read+Write", ",Points,Points,Read"]);
}

#[test]
fn an_interrupted_job_resumes_with_its_answers() {
    let fake = acme();
    let path = file(&fake, "m.csv", "Resource,Kiosc\nCustomer,RW\nPoints,X\n");
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("no quorum".to_owned())));

    let options = "--kind access-groups --mark X=R --match Kiosc=Kiosk --json";
    let stopped = run(&fake, &format!("import matrix {path} {options}"));
    assert_ne!(stopped.exit, Exit::Done);

    done(&fake, &format!("import matrix --resume {}", stopped.field("job")));
    assert_eq!(kiosk(&fake), [",Customer,Customer,Read+Write", ",Points,Points,Read"]);
}
