//! Policy as a file, and files of tests.

use std::collections::BTreeSet;
use std::io::Write;
use std::os::fd::AsRawFd;

use bailiwick_policy::document::{Document, Suspension};
use bailiwick_policy::ids::CredentialId;
use bailiwick_policy::object::{Credential, CredentialKind, Object};

use super::{Exit, ReadLine, Seen, shelled as bailiwick};
use crate::api::CallError;
use crate::testing::Fake;

fn path(fake: &Fake, name: &str) -> String {
    fake.jobs.path().join(name).display().to_string()
}

fn document(fake: &Fake) -> Document {
    Document::from_org(fake.state.borrow().orgs.get("acme").expect("acme"))
}

fn furnished() -> Fake {
    let fake = Fake::acme();
    for line in [
        "--org acme user-group create Desk",
        "--org acme access-control create Orders --scope order.order_manage",
        "--org acme user-group controls add Desk Orders",
        "--org acme user create ann --email ann@acme.example --place zone:east --name Ann",
        "--org acme user-group members add Desk ann",
    ] {
        let seen = bailiwick(&fake, line);
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
    fake
}

#[test]
fn what_is_exported_says_what_is_there_and_changes_nothing_when_applied() {
    let fake = furnished();
    let file = path(&fake, "acme.yaml");
    assert_eq!(bailiwick(&fake, &format!("--org acme export org {file}")).exit, Exit::Done);
    let text = std::fs::read_to_string(&file).expect("written");
    assert!(text.starts_with("# Policy of org acme at revision "), "{text}");
    // What a scope includes stands beside it, as a comment.
    assert!(
        text.contains(
            "scopes: # implied: order.order_manageOwn, order.order_read, order.order_readOwn"
        ),
        "{text}"
    );
    let again = bailiwick(&fake, &format!("--org acme policy apply {file} --prune"));
    assert_eq!(again.exit, Exit::Done, "{}", again.stderr);
    assert!(again.stdout.contains("nothing to change"), "{}", again.stdout);
    assert_eq!(
        bailiwick(&fake, &format!("--org acme --dry-run policy apply {file} --prune")).exit,
        Exit::Done
    );
    let seen = bailiwick(&fake, &format!("--org acme export org {file} --json"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let json: serde_json::Value =
        serde_json::from_str(&std::fs::read_to_string(&file).expect("written")).expect("JSON");
    assert_eq!(
        json.get("entities"),
        serde_json::to_value(document(&fake)).expect("JSON").get("entities")
    );
}

#[test]
fn a_file_is_previewed_and_applied_and_what_it_lacks_stays_unless_pruned() {
    let fake = furnished();
    let file = path(&fake, "acme.yaml");
    bailiwick(&fake, &format!("--org acme export org {file}"));
    let before = document(&fake);
    let text =
        std::fs::read_to_string(&file).expect("written").replace("name: Ann", "name: Ann Lee");
    std::fs::write(&file, text).expect("written");
    let seen = bailiwick(&fake, &format!("--org acme --dry-run policy apply {file}"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert!(seen.stdout.contains("1 change"), "{}", seen.stdout);
    assert_eq!(document(&fake), before, "a preview changes nothing");
    assert_eq!(bailiwick(&fake, &format!("--org acme policy apply {file}")).exit, Exit::Done);
    let name = |fake: &Fake| document(fake).users.get("ann").map(|user| user.name.to_string());
    assert_eq!(name(&fake).as_deref(), Some("Ann Lee"));

    // A file of one thing.
    std::fs::write(&file, "entities:\n  gift: Gift\n").expect("written");
    assert_eq!(bailiwick(&fake, &format!("--org acme policy apply {file}")).exit, Exit::Done);
    assert!(document(&fake).entities.contains_key("gift") && name(&fake).is_some());
}

/// Whatever lines it has left, it is valid YAML.
#[test]
fn an_export_that_was_cut_off_takes_nothing_away() {
    let fake = furnished();
    let file = path(&fake, "acme.yaml");
    bailiwick(&fake, &format!("--org acme export org {file}"));
    let (before, whole) = (document(&fake), std::fs::read_to_string(&file).expect("written"));
    let lines: Vec<&str> = whole.lines().collect();
    for left in 1..lines.len() {
        std::fs::write(&file, lines[..left].join("\n")).expect("written");
        for prune in ["", " --prune"] {
            let seen = bailiwick(&fake, &format!("--org acme policy apply {file}{prune}"));
            assert!(
                seen.exit == Exit::Failed && seen.stderr.contains("the exported file is truncated"),
                "{left} lines{prune}: {}",
                seen.stderr
            );
        }
    }
    assert_eq!(document(&fake), before);
    // What people add may stand behind the end. No application was there, so the export has one
    // line for them.
    let others: String = lines
        .iter()
        .filter(|line| !line.starts_with("applications"))
        .map(|line| format!("{line}\n"))
        .collect();
    std::fs::write(&file, others + "applications:\n  desk: {name: Desk, type: application}\n")
        .expect("written");
    let seen = bailiwick(&fake, &format!("--org acme policy apply {file} --prune"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    assert!(document(&fake).applications.keys().map(|id| id.as_str()).eq(["desk"]));
}

#[test]
fn a_truncated_export_is_refused_whatever_precedes_its_header() {
    let fake = furnished();
    let file = path(&fake, "acme.yaml");
    bailiwick(&fake, &format!("--org acme export org {file}"));
    let (before, whole) = (document(&fake), std::fs::read_to_string(&file).expect("written"));
    let truncated = &whole[..whole.find("\nusers:").expect("a users section")];
    let prefixes = [
        "\u{feff}",
        "# Reviewed\n",
        "---\n",
        "--- ",
        "\n\n",
        "  ",
        "\u{feff}---\r\n# Reviewed\r\n",
        "# End of the policy\n",
    ];
    for prefix in prefixes {
        std::fs::write(&file, format!("{prefix}{truncated}\nusers: {{}}\n")).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme policy apply {file} --prune"));
        assert!(
            seen.exit == Exit::Failed && seen.stderr.contains("# End of the policy"),
            "{prefix:?}: {}",
            seen.stderr
        );

        std::fs::write(&file, format!("{prefix}{whole}")).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme policy apply {file} --prune"));
        assert_eq!(seen.exit, Exit::Done, "{prefix:?}: {}", seen.stderr);
    }
    assert_eq!(document(&fake), before);
}

#[test]
fn what_is_too_large_for_a_preview_removes_nothing() {
    let fake = furnished();
    let (file, before) = (path(&fake, "large.yaml"), document(&fake));
    let text: String =
        (0..2_000).map(|n| format!("  r{n}: {}\n", "\u{1f3ea}".repeat(900))).collect();
    std::fs::write(&file, format!("resources:\n{text}")).expect("written");
    for verb in ["policy apply", "--dry-run policy apply"] {
        let seen = bailiwick(&fake, &format!("--org acme {verb} {file} --prune"));
        assert!(
            seen.exit == Exit::Failed && seen.stderr.contains("--prune: the change is too large"),
            "{}",
            seen.stderr
        );
    }
    assert_eq!(document(&fake), before);
}

/// The changes of this file need two commands.
#[test]
fn a_name_passes_to_another_object_in_one_command_with_the_removal() {
    let fake = furnished();
    assert_eq!(
        bailiwick(&fake, "--org acme access-group create Kiosk --grant Customer=R").exit,
        Exit::Done
    );
    let tills: String = (0..1_100).map(|n| format!("      k{n}:\n")).collect();
    let stores = "  north-7: {tills: {}}\n  north-8: {}\n  east-1: {tills: {t1: {}}}\n  south-1:\n    name: Southwold\n    tills:\n";
    let file = path(&fake, "renamed.yaml");
    std::fs::write(
        &file,
        format!("access-groups:\n  lobby: {{name: Kiosk}}\nstores:\n{stores}{tills}"),
    )
    .expect("written");
    let sent = fake.ids().len();
    let seen = bailiwick(&fake, &format!("--org acme policy apply {file} --prune --yes"));
    assert_eq!((seen.exit, fake.ids().len() - sent), (Exit::Done, 2), "{}", seen.stderr);
    assert!(document(&fake).access_groups.keys().map(|id| id.as_str()).eq(["lobby"]));
    // A till that has moved may come back.
    let state = fake.state.borrow();
    let org = state.orgs.get("acme").expect("acme");
    assert!(org.retired.is_empty() && org.tills.len() == 1_101, "{:?}", org.retired);
}

#[test]
fn a_policy_is_applied_from_a_pipe() {
    let fake = furnished();
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    writer.write_all(b"entities:\n  gift: Gift\n").expect("written");
    drop(writer);
    // The name that a shell gives to the output of a command in `<(…)`.
    let seen = bailiwick(&fake, &format!("--org acme policy apply /dev/fd/{}", reader.as_raw_fd()));
    assert!(
        seen.exit == Exit::Done && document(&fake).entities.contains_key("gift"),
        "{}{}",
        seen.stdout,
        seen.stderr
    );
}

#[test]
fn a_file_that_changes_nothing_is_answered_with_the_fields_of_one_that_does() {
    let fake = furnished();
    let file = path(&fake, "part.yaml");
    std::fs::write(&file, "entities:\n  gift: Gift\n").expect("written");
    let fields = |seen: &Seen| {
        seen.json().as_object().expect("an object").keys().cloned().collect::<BTreeSet<String>>()
    };
    let preview = || bailiwick(&fake, &format!("--org acme --dry-run policy apply {file} --json"));
    let apply = || bailiwick(&fake, &format!("--org acme policy apply {file} --json"));
    let (previewed, applied) = (preview(), apply());
    let (previewed_again, applied_again) = (preview(), apply());
    let revision = fake.revision().to_string();
    assert_eq!(fields(&previewed_again), fields(&previewed));
    assert_eq!(
        (previewed_again.field("outcome"), previewed_again.field("changes_total")),
        ("preview".to_owned(), "0".to_owned())
    );
    assert_eq!(fields(&applied_again), fields(&applied));
    assert_eq!(
        (applied_again.field("changed"), applied_again.field("receipt")),
        ("false".to_owned(), "null".to_owned())
    );
    assert_eq!(
        (previewed_again.field("revision"), applied_again.field("revision")),
        (revision.clone(), revision)
    );
}

#[test]
fn a_retry_is_answered_with_the_fields_of_the_first_try() {
    let fake = furnished();
    let file = path(&fake, "part.yaml");
    std::fs::write(&file, "entities:\n  gift: Gift\n").expect("written");
    let fields = || {
        let seen = bailiwick(
            &fake,
            &format!(
                "--org acme policy apply {file} --json --request-id 01HF7YAT00ABCDEFGHJKMNPQRS"
            ),
        );
        seen.json().as_object().expect("an object").keys().cloned().collect::<BTreeSet<String>>()
    };
    assert_eq!(fields(), fields());
}

#[test]
fn a_file_is_applied_only_with_the_changes_and_the_impact_that_were_reviewed() {
    let fake = furnished();
    let file = path(&fake, "part.yaml");
    let write = |text: &str| std::fs::write(&file, text).expect("written");
    write("stores:\n  north-7: {suspended: true}\n");
    let digest = bailiwick(&fake, &format!("--org acme --dry-run policy apply {file} --json"))
        .field("digest");
    let (before, sent) = (document(&fake), fake.ids().len());
    // A new name changes nobody's access.
    for more in ["  north-8: {suspended: true}", "  north-8: {name: Elsewhere}"] {
        write(&format!("stores:\n  north-7: {{suspended: true}}\n{more}\n"));
        let other =
            bailiwick(&fake, &format!("--org acme policy apply {file} --expect {digest} --json"));
        assert_eq!(
            (other.exit, other.field("code")),
            (Exit::Failed, "conflict".to_owned()),
            "{more}: {}",
            other.stderr
        );
        assert_eq!((document(&fake), fake.ids().len()), (before.clone(), sent), "nothing is sent");
    }
    write("stores:\n  north-7: {suspended: true}\n");
    let same = bailiwick(&fake, &format!("--org acme policy apply {file} --expect {digest}"));
    assert_eq!(same.exit, Exit::Done, "{}", same.stderr);
    assert_eq!(
        fake.arrived.borrow().last().and_then(|request| request.expect.clone()),
        Some(digest),
        "the cluster holds it to that too"
    );
}

#[test]
fn a_dash_is_standard_output() {
    let fake = furnished();
    for (dash, none) in [
        ("export org -", "export org"),
        ("export stores -", "export stores"),
        ("access-group stores POS --out -", "access-group stores POS"),
    ] {
        let [dash, none] = [dash, none].map(|line| bailiwick(&fake, &format!("--org acme {line}")));
        assert!(dash.exit == Exit::Done && !dash.stdout.is_empty(), "{}", dash.stderr);
        assert_eq!(dash.stdout, none.stdout);
    }
}

#[test]
fn a_fault_of_a_file_is_told_with_its_place_and_nothing_is_applied() {
    let fake = furnished();
    let before = document(&fake);
    let file = path(&fake, "acme.yaml");
    for (text, told) in [
        ("zonez:\n  a: {name: A}\n", "zonez"),
        ("stores:\n  North 1: {name: N}\n", "invalid store code"),
        ("stores:\n  N1: {name: N}\n  n1: {name: M}\n", "`n1` on line 3 are one store"),
        ("endpoints:\n  PSOT /a: {}\n", "unknown HTTP method `PSOT`"),
        (
            "endpoints:\n  GET: {}\n",
            "endpoints.GET: expected a method, a space and a path template",
        ),
        (
            "access-groups:\n  K:\n    name: K\n    grants: {Customer: {data: All of it}}\n",
            "access-groups.K.grants.Customer.data",
        ),
    ] {
        std::fs::write(&file, text).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme policy apply {file}"));
        assert_eq!(seen.exit, Exit::Failed, "{text}");
        assert!(seen.stderr.contains(told) && seen.stderr.contains("acme.yaml"), "{}", seen.stderr);
    }
    assert_eq!(document(&fake), before);
}

#[test]
fn a_file_of_tests_passes_or_names_what_failed() {
    let fake = furnished();
    let file = path(&fake, "access.yaml");
    let cases = "\
tests:\n\
  - {subject: user:ann, scope: order.order_read, place: zone:east, expect: permit, reason: permit_scope}\n\
  - {name: elsewhere, subject: user:ann, scope: order.order_read, place: org, expect: permit}\n\
  - {subject: user:nobody, module: Campaign/Workflow, do: view, expect: deny, reason: subject_unknown}\n";
    std::fs::write(&file, cases).expect("written");
    let seen = bailiwick(&fake, &format!("--org acme policy test {file}"));
    assert_eq!(seen.exit, Exit::Failed);
    assert_eq!(
        seen.stdout,
        "FAILED test 2 (elsewhere): expected permit, got deny (out_of_scope) [FILE:3]\n3 tests: 2 passed, \
         1 failed\n".replace("FILE", &file)
    );
    std::fs::write(&file, cases.replace("place: org, expect: permit", "place: org, expect: deny"))
        .expect("written");
    assert_eq!(bailiwick(&fake, &format!("--org acme policy test {file}")).exit, Exit::Done);
    std::fs::write(&file, "tests: []\n").expect("written");
    assert!(
        bailiwick(&fake, &format!("--org acme policy test {file}"))
            .stderr
            .contains("add at least one test")
    );
}

#[test]
fn a_test_that_asks_nothing_fails_and_those_after_it_are_asked() {
    let fake = furnished();
    let file = path(&fake, "access.yaml");
    let cases = "\
tests:\n\
  - {subject: user:ann, module: Campaign/Workflow, do: viewx, expect: deny}\n\
  - {subject: anne, scope: order.order_read, expect: permit}\n\
  - {subject: user:ann, scope: order.order_read, place: org, expect: permit}\n\
  - {subject: user:ann, scope: order.order_read, place: zone:east, expect: permit}\n";
    std::fs::write(&file, cases).expect("written");
    let seen = bailiwick(&fake, &format!("--org acme policy test {file}"));
    assert_eq!(seen.exit, Exit::Failed, "{}", seen.stderr);
    let told = [
        "FAILED test 1 (user:ann): invalid action `viewx`",
        "FAILED test 2 (anne): `anne` not found",
        "FAILED test 3 (user:ann): expected permit",
        "4 tests: 1 passed, 3 failed",
    ];
    assert!(
        seen.stdout.lines().count() == told.len()
            && seen.stdout.lines().zip(told).all(|(line, told)| line.starts_with(told)),
        "{}",
        seen.stdout
    );
}

#[test]
fn tests_that_the_cluster_cannot_answer_have_not_failed() {
    let fake = furnished();
    let file = path(&fake, "access.yaml");
    std::fs::write(&file, "tests:\n  - {subject: user:ann, scope: order.order_read, place: zone:east, expect: permit}\n").expect("written");
    fake.faults.borrow_mut().push_back(CallError::NoNode("no node answered in time".to_owned()));
    let seen = bailiwick(&fake, &format!("--org acme policy test {file}"));
    assert_eq!(seen.exit, Exit::Indeterminate, "{}{}", seen.stdout, seen.stderr);
    assert_eq!(bailiwick(&fake, &format!("--org acme policy test {file}")).exit, Exit::Done);
}

/// A name that is mistyped, or that was removed, is denied whatever the policy says.
#[test]
fn a_test_about_what_is_not_there_fails_unless_it_gives_that_as_the_reason() {
    let fake = furnished();
    let file = path(&fake, "access.yaml");
    for (case, what, reason) in [
        ("subject: user:anne, module: Campaign/Workflow, do: view", "user:anne", "subject_unknown"),
        (
            "subject: till:north-7/t9, action: POST, resource: /v2/customers",
            "till:north-7/t9",
            "till_unknown",
        ),
        (
            "subject: store:north-9, action: POST, resource: /v2/customers",
            "store:north-9",
            "store_unknown",
        ),
        (
            "subject: till:north-7/t1, action: POST, resource: /v2/costumers",
            "POST /v2/costumers",
            "endpoint_unknown",
        ),
    ] {
        std::fs::write(&file, format!("tests:\n  - {{{case}, expect: deny}}\n")).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme policy test {file}"));
        assert!(
            seen.exit == Exit::Failed && seen.stdout.contains(&format!("`{what}` not found: ")),
            "{}{}",
            seen.stdout,
            seen.stderr
        );
        std::fs::write(&file, format!("tests:\n  - {{{case}, expect: deny, reason: {reason}}}\n"))
            .expect("written");
        assert_eq!(
            bailiwick(&fake, &format!("--org acme policy test {file}")).exit,
            Exit::Done,
            "{case}"
        );
    }
}

/// Their denial has the same reason as that of a scope that somebody lacks.
#[test]
fn a_test_about_a_scope_an_entity_or_an_org_that_is_not_there_fails() {
    let fake = furnished();
    let file = path(&fake, "access.yaml");
    let test = |org: &str, case: &str| {
        std::fs::write(&file, format!("tests:\n  - {{subject: user:ann, {case}, expect: deny}}\n"))
            .expect("written");
        bailiwick(&fake, &format!("--org {org} policy test {file}"))
    };
    for there in ["scope: price.price_manage", "entity: price, do: manage"] {
        assert_eq!(test("acme", there).exit, Exit::Done, "{there}");
    }
    for (org, case, what) in [
        ("acme", "scope: price.prize_manage", "scope:price.prize_manage"),
        ("acme", "entity: prize, do: manage", "entity:prize"),
        ("typo", "scope: price.price_manage", "org:typo"),
    ] {
        let seen = test(org, case);
        assert!(
            seen.exit == Exit::Failed && seen.stdout.contains(&format!("`{what}` not found: ")),
            "{}{}",
            seen.stdout,
            seen.stderr
        );
    }
}

#[test]
fn what_is_wrong_with_a_file_is_told_on_one_line_for_whoever_writes_it() {
    let fake = furnished();
    let file = path(&fake, "part.yaml");
    for (verb, text, line, told) in [
        ("policy apply", "zones:\n  a: {name: A}\n  a: {name: B}\n", 3, "duplicate key `a`"),
        ("policy apply", "zones: 5\n", 1, "expected a mapping"),
        (
            "policy apply",
            "stores:\n  north-7:\n    details: {currancy: GBP}\n",
            3,
            "unknown field `currancy`: expected one of external_ids, latitude_e7",
        ),
        (
            "policy apply",
            "access-groups:\n  kiosk:\n    grants: {Customer: {data: {levels: Read, onyl: []}}}\n",
            3,
            "a cell must be `Read`",
        ),
        (
            "policy apply",
            "org:\n  issuers:\n    - id: login\n      colour: red\n",
            4,
            "unknown field `org.issuers.0.colour`",
        ),
        ("policy test", "tests: 5\n", 1, "expected a list"),
    ] {
        std::fs::write(&file, text).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme {verb} {file}"));
        let place = format!("part.yaml: line {line}, column ");
        assert!(
            seen.exit == Exit::Failed && seen.stderr.contains(&place) && seen.stderr.contains(told),
            "{}",
            seen.stderr
        );
        assert!(
            seen.stderr.lines().count() == 1 && !seen.stderr.contains("u{a}"),
            "{}",
            seen.stderr
        );
    }
}

#[test]
fn a_file_of_many_long_texts_is_applied_in_parts_that_the_log_can_hold() {
    let fake = furnished();
    let text: String = (0..900).map(|n| format!("  r{n}: {}\n", "\u{1f3ea}".repeat(900))).collect();
    apply(&fake, &format!("resources:\n{text}"));
    let sizes: Vec<usize> = fake
        .arrived
        .borrow()
        .iter()
        .map(|request| request.command.len())
        .filter(|size| *size > 100_000)
        .collect();
    assert!(
        sizes.len() > 2
            && sizes.iter().all(|size| *size <= bailiwick_admin::submit::BATCH_BYTES_MAX),
        "{sizes:?}"
    );
    assert!(document(&fake).resources.contains_key("r899"));
}

/// Writes a file and applies it. Applying it a second time must change nothing.
fn apply(fake: &Fake, text: &str) -> Seen {
    let file = path(fake, "part.yaml");
    std::fs::write(&file, text).expect("written");
    let seen = bailiwick(fake, &format!("--org acme policy apply {file}"));
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let again = bailiwick(fake, &format!("--org acme policy apply {file}"));
    assert!(again.stdout.contains("nothing to change"), "{}{}", again.stdout, again.stderr);
    seen
}

#[test]
fn a_loss_that_the_impact_omits_is_shown_with_it() {
    let fake = furnished();
    let add = |path| format!("endpoints:\n  GET {path}: {{scopes: [order.order_read]}}\n");
    let seen = apply(&fake, &add("/x/{id}"));
    assert!(!seen.stderr.contains("not counted"), "{}", seen.stderr);

    let seen = apply(&fake, &add("/x/export"));
    let warning = "warning: not counted in the impact: calls such as `GET /x/EXPORT`";
    assert_eq!(seen.stderr.matches(warning).count(), 1, "{}", seen.stderr);
}

const MASKED_PROFILES: &str = "
zones: {upper: {name: Upper}}
entities: {gift: Gift, card: Card}
endpoints:
  GET /profiles:
    scopes: [SCOPE]
    permissions: ['Member Care/Customer Profile:view', 'Member Care/Customer Profile:edit']
access-controls: {gifts: {name: Gifts, scopes: [gift.gift_read]}}
permission-sets: {desk: {name: Desk, grants: {Member Care/Customer Profile: VE}}}
user-groups: {clerks: {name: Clerks, controls: [{id: gifts}]}}
users:
  tess:
    name: Tess
    type: standard
    places: ['zone:upper']
    groups: [{id: clerks}]
    permission-sets: [{id: desk, at: ['zone:upper']}]
";

#[test]
fn a_scope_that_unmasks_a_call_at_a_place_is_a_gain() {
    let fake = Fake::acme();
    apply(&fake, &MASKED_PROFILES.replace("SCOPE", "card.card_read"));

    let seen = apply(&fake, &MASKED_PROFILES.replace("SCOPE", "gift.gift_read"));
    assert!(seen.stderr.contains("gains GET /profiles at zone:upper\n"), "{}", seen.stderr);
}

const OWN_LISTS: &str = "
zones: {upper: {name: Upper}, lower: {name: Lower}}
concepts: {kiosks: {name: Kiosks}}
entities: {gift: Gift, card: Card}
endpoints:
  GET /both: {scopes: [gift.gift_readOwn, card.card_readOwn], all-scopes: true}
  GET /cards: {scopes: [card.card_readOwn]}
access-controls:
  own: {name: Own, scopes: [gift.gift_readOwn, card.card_readOwn]}
  gifts: {name: Gifts, scopes: [gift.gift_read]}
  cards: {name: Cards, scopes: [card.card_read]}
users: {tess: {name: Tess, type: standard, places: [org], groups: [{id: clerks}]}}
user-groups: {clerks: {name: Clerks, controls: [CONTROLS]}}
";

#[test]
fn a_grant_that_narrows_a_list_of_own_records_comes_with_a_warning() {
    let upper_cards = "{id: cards, at: ['zone:upper']}";
    for (held, added, is_narrowed) in [
        ("{id: own}", upper_cards, true),
        ("{id: own, at: ['zone:lower']}", upper_cards, true),
        ("{id: own}, {id: gifts, at: ['zone:lower']}", upper_cards, true),
        ("{id: own, at: ['zone:upper']}", upper_cards, false),
        ("{id: gifts}", upper_cards, false),
        ("{id: own}", "{id: cards}", false),
    ] {
        let fake = Fake::acme();
        apply(&fake, &OWN_LISTS.replace("CONTROLS", held));

        let seen = apply(&fake, &OWN_LISTS.replace("CONTROLS", &format!("{held}, {added}")));
        let warning = seen.stderr.lines().find(|line| line.contains("not counted in the impact"));
        let names_lists = warning.map(|line| line.contains("`GET /cards`, `card.card_readOwn`"));
        assert_eq!(names_lists, is_narrowed.then_some(true), "{held}, {added}: {}", seen.stderr);
    }
}

#[test]
fn an_endpoint_whose_new_scopes_share_no_place_comes_with_a_warning() {
    let controls = "{id: own}, {id: gifts, at: ['zone:lower']}, {id: cards, at: ['zone:upper']}";
    let after = OWN_LISTS
        .replace("CONTROLS", controls)
        .replace("card: Card", "card: Card, memo: Memo")
        .replace("Own, scopes: [", "Own, scopes: [memo.memo_readOwn, ");
    let before = after.replace("[gift.gift_readOwn, card.card_readOwn]", "[memo.memo_readOwn]");
    let fake = Fake::acme();
    apply(&fake, &before);

    let seen = apply(&fake, &after);
    assert!(seen.stderr.contains("for some users, `GET /both` will list"), "{}", seen.stderr);
}

#[test]
fn reopening_the_place_of_a_grant_that_narrows_a_list_comes_with_a_warning() {
    let file = OWN_LISTS.replace("CONTROLS", "{id: own}, {id: cards, at: ['zone:upper']}");
    let fake = Fake::acme();
    apply(&fake, &file);

    for suspended in [true, false] {
        let seen = apply(&fake, &file.replace("Upper", &format!("Upper, suspended: {suspended}")));
        let warns = seen.stderr.contains("`GET /cards`, `card.card_readOwn` will");
        assert_eq!(warns, !suspended, "{}", seen.stderr);
    }
}

#[test]
fn the_first_closed_store_of_a_zone_comes_with_a_warning() {
    let file = OWN_LISTS.replace("CONTROLS", "{id: cards, at: ['zone:upper']}");
    let fake = Fake::acme();
    apply(&fake, &file);

    for (store, is_first) in [("first", true), ("second", false)] {
        let stores =
            format!("stores: {{{store}: {{name: {store}, zone: upper, suspended: true}}}}");
        let seen = apply(&fake, &format!("{file}\n{stores}"));
        let warns = seen.stderr.contains("limited to `zone:upper` will cover only the open stores");
        assert_eq!(warns, is_first, "{}", seen.stderr);
    }
}

#[test]
fn a_grant_that_shares_no_store_with_its_user_comes_with_a_warning() {
    let file = OWN_LISTS.replace("places: [org]", "places: ['zone:upper']");
    let fake = Fake::acme();
    apply(&fake, &file.replace("CONTROLS", "{id: own}"));

    let controls = "{id: own}, {id: cards, at: ['concept:kiosks']}";
    let seen = apply(&fake, &file.replace("CONTROLS", controls));
    assert!(seen.stderr.contains("`GET /cards`, `card.card_readOwn` will"), "{}", seen.stderr);
}

#[test]
fn case_keycloak_25225_an_org_with_a_name_and_no_more_is_renamed_and_nothing_else() {
    let fake = furnished();
    bailiwick(&fake, "--org acme org settings --contact desk@acme.example");
    let mut before = document(&fake);
    let seen = apply(&fake, "org:\n  name: Harbour and Field\n");
    assert!(seen.stderr.contains("no change in access"), "{}", seen.stderr);
    before.org.as_mut().expect("the org").name = "Harbour and Field".parse().ok();
    assert_eq!(document(&fake), before);
}

#[test]
fn case_keycloak_config_cli_1542_a_corrected_name_leaves_a_suspended_user_suspended_with_groups_and_sets()
 {
    let fake = furnished();
    bailiwick(&fake, "--org acme user suspend ann");
    let mut before = document(&fake);
    apply(
        &fake,
        "users:\n  ann:\n    name: Ann Hale-Winter\n    type: standard\n    email: ann@acme.example\n    places:\n      - zone:east\n",
    );
    let ann = before.users.get_mut("ann").expect("ann");
    assert!(ann.suspended == Suspension::Indefinite && !ann.groups.is_empty());
    ann.name = "Ann Hale-Winter".parse().expect("a name");
    assert_eq!(document(&fake), before);
}

#[test]
fn case_shopifex_45_the_other_spelling_of_a_scope_is_taken_as_commands_take_it() {
    let fake = furnished();
    bailiwick(&fake, "--org acme access-control entity create warranty --name Warranty");
    let scopes = "      - warranty.warranty_read_own\n      - warranty.warranty_manage_own\n";
    apply(
        &fake,
        &format!(
            "access-controls:\n  own-warranties:\n    name: Own warranties\n    scopes:\n{scopes}"
        ),
    );
    let held =
        document(&fake).access_controls.get("own-warranties").expect("the control").scopes.clone();
    assert_eq!(
        held.iter().map(|scope| scope.as_str()).collect::<Vec<_>>(),
        ["warranty.warranty_manageOwn", "warranty.warranty_readOwn"]
    );
}

#[test]
fn what_people_write_into_a_file_is_taken_or_refused_at_its_line() {
    let fake = furnished();
    // Words that YAML could take for something else, and keys with nothing behind them.
    apply(
        &fake,
        "stores:\n  1158:\n    name: 0123\n    tills:\n      9:\n      t1:\n  no-1: {name: No, zone: north}\nusers:\n",
    );
    let stores = document(&fake).stores;
    assert_eq!(
        (stores["1158"].name.as_str(), stores["no-1"].name.as_str(), stores["1158"].tills.len()),
        ("0123", "No", 2)
    );
    let before = document(&fake);
    for (text, told) in [
        ("stores:\n  north-7:\n    name:\n", "line 3"),
        (
            "stores:\n  north-9: {zone: north}\n",
            "stores.north-9: `name` is required to create this object",
        ),
        ("stores:\n  north-7: {name: A}\n  north-7: {name: B}\n", "north-7"),
    ] {
        let file = path(&fake, "part.yaml");
        std::fs::write(&file, text).expect("written");
        let seen = bailiwick(&fake, &format!("--org acme policy apply {file}"));
        assert!(seen.exit == Exit::Failed && seen.stderr.contains(told), "{text}{}", seen.stderr);
    }
    assert_eq!(document(&fake), before);
}

#[test]
fn applying_tells_whose_access_changes_as_its_preview_does_and_asks_for_a_large_loss() {
    let file = "stores:\n  north-7: {suspended: true}\n  north-8: {suspended: true}\n";
    let run = |line: &str, typed: Option<ReadLine>| {
        let fake = furnished();
        let path = path(&fake, "part.yaml");
        std::fs::write(&path, file).expect("written");
        let preview = bailiwick(&fake, &format!("--org acme --dry-run policy apply {path}"));
        let seen = super::words_of(
            &fake,
            super::help::shell(&format!("bailiwick --org acme policy apply {path}{line}")),
            typed,
        );
        let suspended = document(&fake).stores.values().filter(|store| store.suspended).count();
        (preview.stdout, seen, suspended)
    };
    // A script isn't asked.
    let (preview, seen, suspended) = run("", None);
    let impact = preview
        .split("impact:")
        .nth(1)
        .and_then(|rest| rest.split("nothing was changed").next())
        .expect("an impact");
    assert!(
        impact.contains("2 stores and 1 till: POS → no group") && seen.stderr.contains(impact),
        "{preview}\n{}",
        seen.stderr
    );
    assert_eq!((seen.exit, suspended), (Exit::Done, 2));
    let (_, json, _) = run(" --json", None);
    assert_eq!(json.json().pointer("/impact/stores"), Some(&2.into()), "{}", json.stdout);
    // On a terminal the user is asked, unless `--yes` was given.
    let (_, seen, suspended) = run("", Some(|| Ok("\n".to_owned())));
    assert!(
        seen.stderr.contains("Type `yes`") && seen.stderr.contains("cancelled"),
        "{}",
        seen.stderr
    );
    assert_eq!((seen.exit, suspended), (Exit::Failed, 0));
    assert_eq!(run("", Some(|| Ok("yes\n".to_owned()))).2, 2);
    assert_eq!(run(" --yes", Some(|| unreachable!("nobody is asked"))).2, 2);
}

#[test]
fn what_reaches_many_is_asked_for_on_a_terminal_whatever_the_command() {
    let no: ReadLine = || Ok("no\n".to_owned());
    let refused = |line: &str| {
        let fake = furnished();
        let before = fake.state.borrow().revision;
        let seen = super::words_of(
            &fake,
            super::help::shell(&format!("bailiwick --org acme {line}")),
            Some(no),
        );
        let refused = seen.stderr.contains("cancelled");
        assert!(
            !refused || (seen.exit == Exit::Failed && fake.state.borrow().revision == before),
            "{line}: {}",
            seen.stderr
        );
        assert!(refused || seen.exit == Exit::Done, "{line}: {}", seen.stderr);
        refused
    };
    for many in ["zone suspend north", "access-group default clear", "org suspend acme"] {
        assert!(refused(many), "{many}");
    }
    for few in [
        "store suspend north-7",
        "user suspend ann",
        "store allocate --group Admin --zone north",
        "zone resume north",
    ] {
        assert!(!refused(few), "{few}");
    }
}

#[test]
fn an_org_is_exported_by_whoever_sees_all_of_it() {
    let fake = furnished();
    for line in [
        "--org acme user create max --name Max --type admin --place org",
        "--org acme user invite max",
        "--org acme user invite ada",
    ] {
        assert_eq!(bailiwick(&fake, line).exit, Exit::Done, "{line}");
    }
    let credential = |user: &str| {
        let of = |kind: &CredentialKind| matches!(kind, CredentialKind::Invitation { user: of, .. } if of.as_str() == user);
        let state = fake.state.borrow();
        state
            .credentials
            .values()
            .find(|credential| of(&credential.kind))
            .expect("an invitation")
            .id
            .clone()
    };
    let (max, ada) = (credential("max"), credential("ada"));
    let by = |id: &CredentialId, user: &str| {
        let kind = CredentialKind::User {
            org: "acme".parse().expect("a code"),
            user: user.parse().expect("an id"),
        };
        let made = (**fake.state.borrow().credentials.get(id).expect("it")).clone();
        fake.state.borrow_mut().put(&Object::Credential(Credential { kind, ..made }.into()));
        fake.copy().acting_as(id.clone())
    };
    let part = path(&fake, "part.yaml");
    let seen = bailiwick(&by(&max, "max"), &format!("--org acme export org {part}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains("owners")
            && !std::path::Path::new(&part).exists(),
        "{}",
        seen.stderr
    );
    assert_eq!(
        bailiwick(&by(&ada, "ada"), &format!("--org acme export org {part}")).exit,
        Exit::Done
    );
}

#[test]
fn an_export_honours_or_refuses_the_extension_of_its_file() {
    let fake = Fake::acme();
    let directory = tempfile::tempdir().expect("a directory");
    let export = |command: &str, name: &str| {
        let path = directory.path().join(name);
        let seen = super::in_acme::run(&fake, &format!("{command} {}", path.display()));
        (seen, std::fs::read_to_string(&path).ok())
    };

    for (command, name, start) in [
        ("export stores", "stores.csv", "code,"),
        ("export stores", "stores.JSON", "["),
        ("export stores", "stores.txt", "code,"),
        ("export stores --json", "json.csv", "code,"),
        ("export stores", "stores.tsv", "code\t"),
        ("export org", "org.json", "{"),
        ("audit export", "audit.csv", "revision,"),
        ("audit export", "audit.jsonl", "{"),
        ("policy matrix access-groups --out", "matrix.json", "{"),
        ("who-can GET /v2/customers --out", "holders.json", "{"),
    ] {
        let (seen, content) = export(command, name);
        let content = content.unwrap_or_else(|| panic!("{name}: {}", seen.stderr));
        assert!(content.trim_start_matches('\u{feff}').starts_with(start), "{name}: {content}");

        let file = directory.path().join(name).metadata().expect("a file");
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&file) & 0o077, 0, "{name}");
    }

    for (command, name) in [
        ("export stores", "stores.xlsx"),
        ("export stores", "stores.csv.gz"),
        ("export org", "org.csv"),
        ("audit export", "audit.pdf"),
        ("audit export", "audit.json"),
        ("policy matrix actions --out", "limits.xlsx"),
    ] {
        let (seen, content) = export(command, name);
        assert_eq!((seen.exit, content), (Exit::Usage, None), "{name}");
        assert!(seen.stderr.contains("use a name that ends in"), "{}", seen.stderr);
    }
}
