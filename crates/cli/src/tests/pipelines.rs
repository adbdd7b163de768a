//! Policy files in pipelines: `policy lint policy`, `policy diff --file` and `policy test --if`.

use super::{Exit, shelled as bailiwick};
use crate::testing::Fake;

const TESTS: &str = "tests:\n  - {subject: till:north-7/t1, action: POST, resource: /v2/customers, \
                     expect: permit}\n";
const SUSPEND: &str = "stores:\n  north-7: {suspended: true}\n";

fn write(fake: &Fake, name: &str, content: impl AsRef<[u8]>) -> String {
    let path = fake.jobs.path().join(name);
    std::fs::write(&path, content).expect("written");
    path.display().to_string()
}

/// Encodes text as redirection in Windows PowerShell does.
fn redirected(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn tests_run_against_a_change_that_is_not_made() {
    let fake = Fake::acme();
    let (first, second) =
        (write(&fake, "a.yaml", TESTS), write(&fake, "b.yaml", redirected(TESTS)));
    let (change, before) = (write(&fake, "change.yaml", redirected(SUSPEND)), fake.revision());
    assert_eq!(
        bailiwick(&fake, &format!("--org acme policy test {first} {second}")).exit,
        Exit::Done
    );
    for command in [format!("policy apply {change}"), "store suspend north-7".to_owned()] {
        let seen =
            bailiwick(&fake, &format!("--org acme policy test {first} {second} --if '{command}'"));
        assert_eq!(seen.exit, Exit::Failed, "{}", seen.stderr);
        assert!(seen.stdout.contains(&format!("broken by the change [{second}:2]")), "{seen:?}");
        assert!(seen.stdout.ends_with("2 tests: 0 passed, 2 failed, 2 broken by the change\n"));
    }
    assert_eq!(fake.revision(), before);
}

#[test]
fn a_run_fails_if_one_of_its_files_has_no_tests() {
    let fake = Fake::acme();
    let good = write(&fake, "good.yaml", TESTS);
    for (file, cause) in [
        (write(&fake, "empty.yaml", ""), "no content"),
        (write(&fake, "loop.yaml", "tests:\n"), "add at least one test"),
        (write(&fake, "assume.yaml", format!("{TESTS}assume: {{}}\n")), "pass --if"),
        ("'no-such-directory/*.yaml'".to_owned(), "the pattern matches no file"),
    ] {
        let seen = bailiwick(&fake, &format!("--org acme policy test {good} {file}"));
        assert!(seen.exit == Exit::Failed && seen.stderr.contains(cause), "{seen:?}");
    }
}

#[test]
fn differences_have_their_own_exit_code_only_on_request() {
    let fake = Fake::acme();
    let (file, before) = (write(&fake, "policy.yaml", SUSPEND), fake.revision());
    let diff = |arguments: &str| bailiwick(&fake, &format!("--org acme policy diff {arguments}"));
    assert_eq!(diff(&format!("--file {file}")).exit, Exit::Done);
    let drift = diff(&format!("--file {file} --exit-code --json"));
    assert_eq!((drift.exit, drift.field("changes_total")), (Exit::Differs, "1".to_owned()));
    assert_eq!(diff(&format!("{before} --exit-code")).exit, Exit::Done);

    assert_eq!(bailiwick(&fake, &format!("--org acme policy apply {file}")).exit, Exit::Done);
    assert_eq!(diff(&format!("--file {file} --exit-code")).exit, Exit::Done);
    assert_eq!(diff(&format!("{before} --exit-code")).exit, Exit::Differs);
    assert_eq!(diff(&before.to_string()).exit, Exit::Done);
    let empty = write(&fake, "empty.yaml", "{}");
    assert_eq!(diff(&format!("--file {empty} --exit-code")).exit, Exit::Failed);
}

#[test]
fn a_rejection_names_the_line_of_the_file() {
    let fake = Fake::acme();
    let file = write(&fake, "policy.yaml", "stores:\n  north-7:\n    zone: nowhere\n");
    for verb in ["policy apply", "--dry-run policy apply"] {
        let seen = bailiwick(&fake, &format!("--org acme {verb} {file}"));
        let place = "policy.yaml: line 3 (`stores.north-7.zone`): zone `nowhere` not found";
        assert!(seen.exit == Exit::Failed && seen.stderr.contains(place), "{seen:?}");
    }
}

#[test]
fn another_organisations_export_needs_a_flag() {
    let fake = Fake::acme();
    let text =
        bailiwick(&fake, "--org acme export org").stdout.replace("org acme at", "org beta at");
    let file = write(&fake, "beta.yaml", text);
    let seen = bailiwick(&fake, &format!("--org acme policy apply {file}"));
    assert_eq!(seen.exit, Exit::Failed);
    for part in ["`beta`", "`acme`", "--from-other-org"] {
        assert!(seen.stderr.contains(part), "{seen:?}");
    }
    let copy = bailiwick(&fake, &format!("--org acme policy apply {file} --from-other-org"));
    assert_eq!(copy.exit, Exit::Done, "{copy:?}");
}

#[test]
fn every_kind_of_document_is_read_as_utf_16_and_refused_if_it_is_something_else() {
    let fake = Fake::acme();
    let catalogue = bailiwick(&fake, "cluster catalogue show").stdout;
    let openapi =
        "---\n# Source: a.yaml\n---\nopenapi: 3.1.0\npaths:\n  /a:\n    get: {tags: [A]}\n---\n";
    let huge = write(&fake, "huge.yaml", "");
    let sparse = std::fs::File::options().write(true).open(&huge).expect("opened");
    sparse.set_len(3 << 30).expect("extended");
    for (command, text) in [
        ("policy lint policy", SUSPEND),
        ("--org acme --dry-run policy apply", SUSPEND),
        ("--org acme policy test", TESTS),
        ("--dry-run cluster catalogue apply", catalogue.as_str()),
        ("--org acme import openapi --dry-run", openapi),
    ] {
        let run = |content: Vec<u8>| {
            bailiwick(&fake, &format!("{command} {}", write(&fake, "input", content)))
        };
        let seen = run(redirected(text));
        assert_eq!(seen.exit, Exit::Done, "{command}: {seen:?}");
        for (content, cause) in [
            ("<html><body>Sign in</body></html>".to_owned(), "HTML page"),
            ("{\"message\": \"Token expired\"}".to_owned(), "Token expired"),
            (format!("<<<<<<< HEAD\n{text}"), "merge conflict marker"),
            (format!("{{{{ if .Values.on }}}}\n{text}"), "unrendered placeholder"),
        ] {
            let seen = run(content.into_bytes());
            let is_named = seen.stderr.contains(cause) || seen.stdout.contains(cause);
            assert!(seen.exit == Exit::Failed && is_named, "{command}: {seen:?}");
        }
        let seen = bailiwick(&fake, &format!("{command} {huge}"));
        let is_named = seen.stderr.contains(" MiB") || seen.stdout.contains(" MiB");
        assert!(seen.exit == Exit::Failed && is_named, "{command}: {seen:?}");
    }
}
