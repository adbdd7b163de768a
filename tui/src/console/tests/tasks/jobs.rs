//! Imports that are typed as commands, and exports. An import starts with a dry run.

use std::collections::VecDeque;

use bailiwick_policy::command::Command;

use crate::console::effect::{Effect, Msg};
use crate::console::screen::View;
use crate::console::screens::answers;
use crate::console::stage::Risk;
use crate::console::tests::driver::{Driver, event_of};
use crate::console::tests::reports::apply;
use crate::console::tests::world::ORG;
use crate::console::widgets::dialog::Overlay;

/// Types an import, up to the key that has the file tried.
fn name_file(driver: &mut Driver, rows: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("stores.csv");
    std::fs::write(&file, rows).expect("written");
    driver.press(":jobs");
    assert_eq!(driver.model.view, View::Jobs);
    driver.press("! ctrl-u").type_text(&format!("import stores {}", file.display()));
    directory
}

fn try_file(driver: &mut Driver, rows: &str) -> tempfile::TempDir {
    let directory = name_file(driver, rows);
    driver.press("enter");
    directory
}

/// Has a file tried, and holds the answer back.
fn begin_trial(driver: &mut Driver, rows: &str) -> (tempfile::TempDir, VecDeque<Effect>) {
    let directory = name_file(driver, rows);
    driver.send(Msg::Input(event_of("enter")));
    let trial = driver.hold(answers::TRIAL);
    assert_eq!(trial.len(), 1);
    (directory, trial)
}

fn has_store(driver: &Driver, code: &str) -> bool {
    driver.world.org(ORG).stores.contains_key(code)
}

#[test]
fn an_import_starts_with_a_dry_run_and_applies_only_after_confirmation() {
    let mut driver = Driver::settled();
    let _file =
        try_file(&mut driver, "code,name,zone\npier-1,Pier One,north\npier-2,Pier Two,north\n");
    let screen = driver.screen();
    assert!(
        screen.contains("dry run: press enter to import") && !has_store(&driver, "pier-1"),
        "{screen}"
    );
    driver.press("enter n");
    assert!(!has_store(&driver, "pier-1"), "it was cancelled");
    driver.press("enter y");
    assert!(has_store(&driver, "pier-1") && has_store(&driver, "pier-2"), "{}", driver.screen());
    assert!(driver.screen().contains("the import finished"), "{}", driver.screen());
}

#[test]
fn a_typed_import_applies_to_its_org_once_confirmed_even_with_the_dry_run_flag() {
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("stores.csv");
    std::fs::write(&file, "code,name\npier-1,Pier One\n").expect("written");
    for (flag, org) in [("--org rival", "rival"), ("--dry-run", ORG)] {
        let mut driver = Driver::settled();
        let [name, owner_name] = ["Rival", "Mia"].map(|name| name.parse().expect("a name"));
        driver.world.given(Command::CreateOrg {
            org: "rival".parse().expect("a code"),
            name,
            owner: "mia".parse().expect("an id"),
            owner_name,
        });
        driver
            .press("!")
            .type_text(&format!("import stores {} {flag}", file.display()))
            .press("enter enter y");
        let holders = [ORG, "rival"]
            .into_iter()
            .filter(|org| driver.world.org(org).stores.contains_key("pier-1"));
        assert_eq!(holders.collect::<Vec<_>>(), [org], "{flag}: {}", driver.screen());
    }
}

#[test]
fn an_invalid_file_is_reported_by_line_and_not_imported() {
    let mut driver = Driver::settled();
    let _file = try_file(&mut driver, "code,name,zone\npier-1,Pier One,nowhere\n");
    let screen = driver.screen();
    assert!(screen.contains("line 2") || screen.contains(":2"), "{screen}");
    driver.press("enter");
    assert!(driver.model.overlay.is_none() && !has_store(&driver, "pier-1"), "{}", driver.screen());
}

#[test]
fn the_previous_file_cannot_be_imported_during_another_dry_run() {
    let mut driver = Driver::settled();
    let _one = try_file(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    let (_other, trial) = begin_trial(&mut driver, "code,name,zone\npier-2,Pier Two,north\n");
    assert!(
        driver.screen().contains("dry run in progress")
            && !driver.screen().contains("press enter to import"),
        "{}",
        driver.screen()
    );
    driver.press("enter");
    assert!(driver.model.overlay.is_none() && !has_store(&driver, "pier-1"), "{}", driver.screen());
    driver.waiting.extend(trial);
    driver.settle();
    driver.press("enter y");
    assert!(has_store(&driver, "pier-2") && !has_store(&driver, "pier-1"), "{}", driver.screen());
}

#[test]
fn a_long_dry_run_continues_in_the_background() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter");
    let (_file, trial) = begin_trial(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    driver.press("1 z");
    apply(&mut driver);
    driver.size(119, 30);
    driver.wait(1_500).press("esc 3 n");
    assert!(matches!(driver.model.overlay, Some(Overlay::Form(_))), "{}", driver.screen());
    assert!(
        driver.model.asked.contains_key(&answers::TRIAL),
        "neither the undo nor the size nor esc has ended it or begun it anew"
    );
    driver.waiting.extend(trial);
    driver.settle();
    assert!(
        driver.model.view == View::Users && driver.screen().contains("dry run finished: open Jobs"),
        "{}",
        driver.screen()
    );
    driver.press("esc :jobs");
    assert!(driver.screen().contains("press enter to import"), "{}", driver.screen());
}

#[test]
fn a_file_that_has_changed_since_its_dry_run_is_not_imported() {
    let mut driver = Driver::settled();
    let directory = try_file(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    std::fs::write(directory.path().join("stores.csv"), "code,name,zone\npier-9,Pier Nine,north\n")
        .expect("written");
    driver.press("enter y");
    assert!(!has_store(&driver, "pier-1") && !has_store(&driver, "pier-9"));
    assert!(driver.screen().contains("has changed since the dry run"), "{}", driver.screen());
}

#[test]
fn an_export_does_not_overwrite_an_existing_file() {
    let mut driver = Driver::settled();
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("stores.csv");
    std::fs::write(&file, "mine").expect("written");
    let path = file.to_str().expect("a path");
    driver.press(":jobs X enter").type_text(path).press("enter");
    assert!(
        matches!(driver.model.overlay, Some(Overlay::Form(_)))
            && driver.screen().contains("already"),
        "{}",
        driver.screen()
    );
    assert_eq!(std::fs::read_to_string(&file).expect("a file"), "mine");
    driver.type_text("-2").press("enter");
    assert!(directory.path().join("stores.csv-2").is_file(), "{}", driver.screen());
}

#[test]
fn an_import_that_removes_access_is_confirmed_as_a_loss() {
    let mut driver = Driver::settled();
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("one.csv");
    std::fs::write(&file, "store,access_group\neast-1,Pop-up\n").expect("written");
    driver
        .press("!")
        .type_text(&format!("import allocations {}", file.display()))
        .press("enter enter");
    let Some(Overlay::Confirm(confirm)) = &driver.model.overlay else {
        panic!("{}", driver.screen())
    };
    assert_eq!(confirm.risk, Risk::Loss, "{}", driver.screen());
}

#[test]
fn undo_after_an_import_does_not_revert_an_older_change() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter");
    let _file = try_file(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    driver.press("enter y z");
    assert!(
        has_store(&driver, "pier-1") && driver.model.stage.edits.is_empty(),
        "{}",
        driver.screen()
    );
    assert!(driver.screen().contains("press 7 for the audit log"), "{}", driver.screen());
}

#[test]
fn quitting_requires_confirmation_while_an_import_is_running() {
    let mut driver = Driver::settled();
    let _file = try_file(&mut driver, "code,name,zone\npier-1,Pier One,north\n");
    driver.press("enter");
    ["enter", "q"].iter().for_each(|key| driver.send(Msg::Input(event_of(key))));
    assert!(
        !driver.model.quit && driver.screen().contains("The running import will stop"),
        "{}",
        driver.screen()
    );
}
