//! `audit undone`: the files that it accepts, and the commands and losses that it lists.

mod histories;

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{RequestId, Tick};
use serde_json::{Value, json};

use super::{Seen, assert_has, bailiwick, done, file};
use crate::exit::Exit;
use crate::testing::{Fake, NOW};

/// A cluster that was restored from a backup of this one.
fn restored(backup: &Fake, incarnation: u64) -> Fake {
    let fake = backup.copy();
    let envelope = Envelope {
        request_id: RequestId(incarnation.into()).remade_at(Tick(NOW)),
        actor: Actor::System,
        proposed_at: Tick(NOW),
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Command::RestoreCluster { incarnation, retired_nodes: Vec::new(), operator: None },
    };
    let row = execute(&mut fake.state.borrow_mut(), &envelope).row;
    fake.rows.borrow_mut().push(row.expect("the restore is accepted"));
    fake
}

/// Makes a change in `acme`. After an erasure, redacts the earlier entries as a node's storage does.
fn change(fake: &Fake, line: &str) -> Seen {
    let before = fake.state.borrow().clone();
    let seen = bailiwick(fake, &format!("--org acme --yes {line}"));

    if let Some(user) = line.strip_prefix("user erase ").filter(|_| seen.exit == Exit::Done) {
        let pseudonym = format!("erased-{}", fake.revision());
        let [user, pseudonym] = [user.trim(), &pseudonym].map(|id| id.parse().expect("an ID"));
        let redactor = Redactor::new(&before, &"acme".parse().expect("a code"), &user, pseudonym);
        for row in fake.rows.borrow_mut().iter_mut().filter(|it| it.revision <= before.revision) {
            *row = redactor.row(row).unwrap_or_else(|| row.clone());
        }
    }
    seen
}

/// A copy of a cluster, after some changes in `acme`. `undo` undoes the change before it.
fn changed(start: &Fake, lines: &[&str]) -> Fake {
    let fake = start.copy();
    for line in lines {
        let revision = if *line == "undo" { fake.revision().to_string() } else { String::new() };
        let seen = change(&fake, &format!("{line} {revision}"));
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
    fake
}

fn export(fake: &Fake) -> Vec<String> {
    done(fake, "audit export -").stdout.lines().map(str::to_owned).collect()
}

/// Runs `audit undone` on files with these lines.
fn undone(fake: &Fake, files: &[&[String]], flags: &str) -> Seen {
    let write = |(number, lines): (usize, &&[String])| {
        file(fake, &format!("audit.{number}"), &lines.join("\n"))
    };
    let paths = Vec::from_iter(files.iter().enumerate().map(write));
    bailiwick(fake, &format!("audit undone {} {flags}", paths.join(" ")))
}

/// Runs the listed commands, and asserts what they are. Returns the notes.
#[track_caller]
fn assert_repeats(fake: &Fake, files: &[&[String]], expected: &[&str]) -> String {
    let seen = undone(fake, files, "");
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);

    let commands = seen.stdout.lines().map(|it| it.trim_start_matches("bailiwick --org acme "));
    assert_eq!(Vec::from_iter(commands), expected, "{}", seen.stderr);
    for command in expected {
        let repeated = change(fake, command);
        assert_eq!(repeated.exit, Exit::Done, "{command}: {}", repeated.stderr);
    }
    seen.stderr
}

#[track_caller]
fn assert_refused(fake: &Fake, files: &[&[String]], cause: &str) {
    let seen = undone(fake, files, "");
    assert!(seen.exit != Exit::Done && seen.stdout.is_empty(), "{seen:?}");
    assert_has(&seen.stderr, cause);
}

/// Replaces a field of the last entry.
fn with_field(lines: &[String], name: &str, value: Value) -> Vec<String> {
    let (last, earlier) = lines.split_last().expect("an entry");
    let mut last: Value = serde_json::from_str(last).expect("JSON");
    last[name] = value;
    [earlier, &[last.to_string()]].concat()
}

#[test]
fn files_that_do_not_continue_the_backup_are_refused() {
    let backup = Fake::acme();
    let lines = export(&changed(&backup, &["store suspend east-1", "zone suspend north"]));
    let end = export(&backup).len();
    let fake = restored(&backup, 50);

    let gap = format!("gap between `test.1.{end}` and `test.1.{}`", end + 2);
    assert_refused(&fake, &[&lines[end + 1..]], &gap);
    assert_refused(&fake, &[&lines[..end], &lines[end + 1..]], &gap);
    assert_refused(&fake, &[&lines[..end - 1]], "no entry of the lost cluster");
    assert_refused(&fake, &[&export(&fake)[end..]], "no entry of the lost cluster");
    assert_refused(&fake, &[&[]], "no entry of the lost cluster");

    assert_has(&assert_repeats(&fake, &[&lines[..end]], &[]), "check that they are current");
    let both = ["store suspend east-1", "zone suspend north"];
    assert_repeats(&fake, &[&lines[end + 1..], &lines[end..=end]], &both);
}

#[test]
fn entries_of_other_clusters_and_of_limited_readers_are_refused() {
    let backup = Fake::acme();
    let lines = export(&changed(&backup, &["store suspend east-1"]));
    let fake = restored(&backup, 50);

    let foreign = with_field(&lines, "receipt", json!("other.1.14"));
    assert_refused(&fake, &[&foreign], "not an entry of cluster `test`");
    assert_refused(&fake, &[&lines, &with_field(&lines, "hash", json!("00"))], "another hash");
    assert_refused(&fake, &[&with_field(&lines, "hash", Value::Null)], "only a part of it");
    assert_refused(&fake, &[&[lines[0][..40].to_owned()]], "audit.0: line 1: not an audit log");
}

#[test]
fn a_till_is_moved_before_its_store_is_removed_and_an_undone_removal_is_not_repeated() {
    let backup = Fake::acme();
    let changes = [
        "till move north-7/t1 --to north-8",
        "till suspend north-8/t1",
        "store remove north-7",
        "store remove east-1",
        "undo",
    ];
    let lines = export(&changed(&backup, &changes));

    let expected =
        ["till suspend north-7/t1", "till move north-7/t1 --to north-8", "store remove north-7"];
    let notes = assert_repeats(&restored(&backup, 50), &[&lines], &expected);
    assert!(!notes.contains("lost too"), "{notes}");
}

#[test]
fn a_store_whose_till_cannot_leave_is_only_suspended() {
    let backup = Fake::acme();
    let changes =
        ["store create new --name New", "till move north-7/t1 --to new", "store remove north-7"];
    let lines = export(&changed(&backup, &changes));
    let fake = restored(&backup, 50);

    let report = undone(&fake, &[&lines], "--json").json();
    assert_eq!(report["others"], json!({"store create": 1, "store remove": 1, "till move": 1}));
    let notes = assert_repeats(&fake, &[&lines], &["store suspend north-7"]);
    assert_has(&notes, "acme: `store:new` created (revision 14)");
    assert_has(&notes, "acme: `till:north-7/t1` moved to `till:new/t1` (revision 15)");
    assert_has(&notes, "acme: `store:north-7` removed (revision 16)");
}

#[test]
fn a_new_till_with_the_old_id_of_a_moved_one_is_a_loss() {
    let backup = Fake::acme();
    let changes = ["till move north-7/t1 --to north-8", "till create north-7/t1"];
    let lines = export(&changed(&backup, &changes));

    let notes = assert_repeats(&restored(&backup, 50), &[&lines], &changes[..1]);
    assert_has(&notes, "`till:north-7/t1` created");
}

#[test]
fn no_store_is_removed_if_a_part_of_an_entry_is_missing() {
    let backup = Fake::acme();
    let lost = changed(&backup, &["store remove east-1", "undo"]);
    let lines = with_field(&export(&lost), "changes", json!([]));

    let notes = assert_repeats(&restored(&backup, 50), &[&lines], &["store suspend east-1"]);
    assert_has(&notes, "`entry:15` incomplete");
}

#[test]
fn an_erasure_is_repeated_for_a_user_whom_the_backup_has_as_removed() {
    let backup =
        changed(&Fake::acme(), &["user create kit --name Kit --place org", "user remove kit"]);
    let lines = export(&changed(&backup, &["user erase kit"]));
    let fake = restored(&backup, 50);

    assert_repeats(&fake, &[&lines], &["user erase kit"]);
    assert_has(&assert_repeats(&fake, &[&lines], &[]), "`user:erased-16` erased");
}

#[test]
fn a_key_that_only_the_unredacted_file_names_is_not_revoked() {
    let backup = changed(&Fake::acme(), &["user create kit --name Kit --place org"]);
    let lost = changed(&backup, &["credential create user laptop --user kit", "user remove kit"]);
    let feed = export(&lost);
    let redacted = export(&changed(&lost, &["user erase kit"]));

    let files = [&redacted[..], &feed[feed.len() - 1..]];
    assert_repeats(&restored(&backup, 50), &files, &["user remove kit", "user erase kit"]);
}

#[test]
fn applications_directories_and_organisations_lose_their_access_again() {
    let start = [
        "application create erp --no-roles",
        "directory create okta --name Okta --place zone:north",
        "directory create entra --name Entra --place zone:east",
    ];
    let backup = changed(&Fake::acme(), &start);
    let changes = [
        "org suspend acme",
        "application remove erp",
        "directory suspend okta",
        "directory remove entra",
    ];
    let lost = changed(&backup, &changes);
    let fake = restored(&backup, 50);

    for line in undone(&fake, &[&export(&lost)], "").stdout.lines() {
        done(&fake, &line.replace("bailiwick ", "--yes "));
    }
    let acme = fake.org("acme");
    let applications = acme.applications.values().map(|it| (it.id.as_str(), it.active));
    assert_eq!(Vec::from_iter(applications), [("okta", false)]);
    assert!(!acme.org.active);
}

#[test]
fn changes_before_a_discarded_restore_count_and_those_before_a_kept_one_do_not() {
    let backup = Fake::acme();
    let first = changed(&backup, &["store suspend east-1", "store suspend north-7"]);
    let second = changed(&restored(&backup, 50), &["store suspend north-8"]);
    let feed = [export(&first), export(&second)].concat();

    let all = ["store suspend east-1", "store suspend north-7", "store suspend north-8"];
    assert_repeats(&restored(&backup, 70), &[&feed], &all);
    assert_repeats(&restored(&restored(&backup, 50), 70), &[&feed], &["store suspend north-8"]);
}
