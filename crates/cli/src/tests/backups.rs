//! Backups: the file appears only when it is complete.

use bailiwick_rpc::api::ApiError;

use super::{Exit, shelled};
use crate::api::CallError;
use crate::testing::{BACKUP, Fake};

fn names(directory: &std::path::Path) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn all_pieces_are_in_the_file_and_its_hash_is_told() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("prod.backup");
    let line = format!("cluster backup '{}'", file.display());
    let seen = shelled(&fake, &format!("{line} --json"));
    assert_eq!(seen.exit, Exit::Done, "{seen:?}");
    assert_eq!((seen.field("revision").as_str(), seen.field("sha256").len()), ("7", 64));
    assert_eq!(std::fs::read(&file).unwrap(), BACKUP);
    assert_eq!(names(directory.path()), ["prod.backup"]);

    let again = shelled(&fake, &line);
    assert!(again.exit == Exit::Failed && again.stderr.contains("never overwritten"), "{again:?}");
}

#[test]
fn standard_output_carries_only_the_backup_and_is_never_restarted() {
    let fake = Fake::empty();
    for line in ["cluster backup -", "cluster backup - --json"] {
        let seen = shelled(&fake, line);
        assert_eq!((seen.exit, seen.stdout.as_bytes()), (Exit::Done, BACKUP));
        assert!(seen.stderr.contains("sha256"), "{seen:?}");
    }
    fake.breaks.set(1);
    let broken = shelled(&fake, "cluster backup -");
    assert_eq!((broken.exit, broken.stdout.as_bytes()), (Exit::Failed, &BACKUP[..10]));
}

#[test]
fn retention_deletes_only_older_backups_of_the_cluster_and_only_after_a_success() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let deleted = [
        "test-20200101T000000.000Z.backup",
        "test-20200102T000000.000Z.backup.age",
        "test-20200104T000000.000Z.backup.part",
    ];
    let mut kept = vec![
        "test-20200103T000000.000Z.backup.age",
        "test-20200105T000000.000Z.backup.part",
        "test-20990101T000000.000Z.backup",
        "test-eu-20200101T000000.000Z.backup",
        "test-20200101T000000.000Z.backup.keep",
        "test-2020-01-01.backup",
        "other-20200101T000000.000Z.backup",
    ];
    for name in deleted.iter().chain(&kept) {
        std::fs::write(directory.path().join(name), "old").unwrap();
    }
    let running = std::fs::File::open(directory.path().join(kept[1])).unwrap();
    running.lock().unwrap();
    kept.push("test-20190101T000000.000Z.backup");
    std::fs::create_dir(directory.path().join(kept[7])).unwrap();
    let line = format!("cluster backup '{}' --keep 2", directory.path().display());

    let before = names(directory.path());
    fake.breaks.set(usize::MAX);
    assert_eq!(shelled(&fake, &line).exit, Exit::Failed);
    assert_eq!(names(directory.path()), before);

    fake.breaks.set(0);
    let seen = shelled(&fake, &format!("{line} --json"));
    assert_eq!(seen.json()["deleted"].as_array().map(Vec::len), Some(deleted.len()), "{seen:?}");
    kept.push("test-20231114T221320.000Z.backup");
    kept.sort_unstable();
    assert_eq!(names(directory.path()), kept);
}

#[test]
fn unusable_options_are_rejected_before_anything_is_written() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().display();
    for arguments in [
        format!("'{path}' --keep 0"),
        format!("'{path}/file' --keep 2"),
        format!("'{path}/missing/'"),
        format!("'{path}' --encrypt-to ''"),
        format!("'{path}' --recipients-file /dev/null"),
        "- --keep 2".to_owned(),
    ] {
        let seen = shelled(&fake, &format!("cluster backup {arguments}"));
        assert_eq!((seen.exit, seen.stdout.as_str()), (Exit::Usage, ""), "{arguments}");
    }
    assert!(names(directory.path()).is_empty());
}

#[test]
fn two_at_once_never_write_one_file() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let other = std::fs::File::create(directory.path().join("prod.backup.part")).unwrap();
    other.lock().unwrap();
    let seen = shelled(
        &fake,
        &format!("cluster backup '{}'", directory.path().join("prod.backup").display()),
    );
    assert!(
        seen.exit == Exit::Failed && seen.stderr.contains("another command is writing this file"),
        "{seen:?}"
    );
    assert_eq!(names(directory.path()), ["prod.backup.part"]);
}

#[test]
fn one_that_breaks_off_is_taken_anew_and_one_that_never_comes_leaves_nothing() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let line = |name: &str| format!("cluster backup '{}'", directory.path().join(name).display());
    // The second piece fails once.
    fake.breaks.set(1);
    let seen = shelled(&fake, &line("a"));
    assert!(seen.exit == Exit::Done && seen.stderr.contains("restarting the backup"), "{seen:?}");
    assert_eq!(std::fs::read(directory.path().join("a")).unwrap(), BACKUP);

    fake.breaks.set(usize::MAX);
    assert_eq!(shelled(&fake, &line("b")).exit, Exit::Failed);
    fake.faults.borrow_mut().push_back(CallError::Api(ApiError::new(ApiError::FORBIDDEN, "no")));
    assert_eq!(shelled(&fake, &line("c")).exit, Exit::Failed);
    assert_eq!(names(directory.path()), ["a"]);
}

#[test]
fn an_inaccessible_directory_is_not_taken_for_a_missing_one() {
    let fake = Fake::empty();
    let directory = tempfile::tempdir().unwrap();
    let target = directory.path().join("backups");
    std::os::unix::fs::symlink("backups", &target).expect("a link to itself");

    let seen = shelled(&fake, &format!("cluster backup '{}' --keep 3", target.display()));
    assert!(seen.exit == Exit::Failed && seen.stderr.contains("os error"), "{seen:?}");
}
