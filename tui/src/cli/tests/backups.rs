//! Backups: the file appears only when it is complete.

use bailiwick_rpc::api::ApiError;

use super::{Exit, shelled};
use crate::api::CallError;
use crate::testing::{BACKUP, Fake};

fn names(folder: &std::path::Path) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn all_pieces_are_in_the_file_and_its_hash_is_told() {
    let (fake, folder) = (Fake::empty(), tempfile::tempdir().unwrap());
    let file = folder.path().join("prod.backup");
    let line = format!("cluster backup '{}'", file.display());
    let seen = shelled(&fake, &format!("{line} --json"));
    assert_eq!(seen.exit, Exit::Done, "{seen:?}");
    assert_eq!((seen.field("revision").as_str(), seen.field("sha256").len()), ("7", 64));
    assert_eq!(std::fs::read(&file).unwrap(), BACKUP);
    assert_eq!(names(folder.path()), ["prod.backup"]);

    let again = shelled(&fake, &line);
    assert!(again.exit == Exit::Failed && again.stderr.contains("never overwritten"), "{again:?}");
}

#[test]
fn standard_output_is_refused() {
    assert_eq!(shelled(&Fake::empty(), "cluster backup -").exit, Exit::Usage);
}

#[test]
fn two_at_once_never_write_one_file() {
    let (fake, folder) = (Fake::empty(), tempfile::tempdir().unwrap());
    let other = std::fs::File::create(folder.path().join("prod.backup.part")).unwrap();
    other.lock().unwrap();
    let seen = shelled(
        &fake,
        &format!("cluster backup '{}'", folder.path().join("prod.backup").display()),
    );
    assert!(
        seen.exit == Exit::Failed && seen.stderr.contains("another command is writing this file"),
        "{seen:?}"
    );
    assert_eq!(names(folder.path()), ["prod.backup.part"]);
}

#[test]
fn one_that_breaks_off_is_taken_anew_and_one_that_never_comes_leaves_nothing() {
    let (fake, folder) = (Fake::empty(), tempfile::tempdir().unwrap());
    let line = |name: &str| format!("cluster backup '{}'", folder.path().join(name).display());
    // The second piece fails once.
    fake.breaks.set(1);
    let seen = shelled(&fake, &line("a"));
    assert!(seen.exit == Exit::Done && seen.stderr.contains("restarting the backup"), "{seen:?}");
    assert_eq!(std::fs::read(folder.path().join("a")).unwrap(), BACKUP);

    fake.breaks.set(usize::MAX);
    assert_eq!(shelled(&fake, &line("b")).exit, Exit::Failed);
    fake.faults.borrow_mut().push_back(CallError::Api(ApiError::new(ApiError::FORBIDDEN, "no")));
    assert_eq!(shelled(&fake, &line("c")).exit, Exit::Failed);
    assert_eq!(names(folder.path()), ["a"]);
}
