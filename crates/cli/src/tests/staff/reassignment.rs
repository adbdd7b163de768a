//! `user move`, `user create --like`, `transfer` and `user list --where`.

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::assert_has;
use crate::tests::in_acme::{done, run};

fn staffed() -> Fake {
    let fake = Fake::acme();
    for line in [
        "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
        "permission-set create Desk --grant 'Member Care/Customer Profile=V'",
        "user create kit --place store:north-7",
        "user create lee --place store:north-7",
        "user sets add kit,lee Care --place store:north-7",
    ] {
        done(&fake, line);
    }
    fake
}

fn may_edit(fake: &Fake, user: &str, store: &str) -> bool {
    let module = "'Member Care/Customer Profile=edit'";
    run(fake, &format!("check user:{user} {module} --place store:{store}")).exit == Exit::Done
}

fn listed(fake: &Fake, selector: &str) -> Vec<String> {
    let list = done(fake, &format!("user list --json --where '{selector}'")).stdout;
    ["kit", "lee"]
        .into_iter()
        .filter(|id| list.contains(&format!("\"{id}\"")))
        .map(str::to_owned)
        .collect()
}

#[test]
fn a_move_takes_the_rights_along_and_can_be_undone() {
    let fake = staffed();
    done(&fake, "user move kit --from-place store:north-7 --to-place store:east-1 --yes");
    assert!(may_edit(&fake, "kit", "east-1") && !may_edit(&fake, "kit", "north-7"));
    assert_eq!(listed(&fake, "zone:east"), ["kit"]);
    done(&fake, &format!("undo {} --yes", fake.revision()));
    assert!(may_edit(&fake, "kit", "north-7") && !may_edit(&fake, "kit", "east-1"));
}

#[test]
fn a_move_from_another_place_is_rejected() {
    let fake = staffed();
    let seen = run(&fake, "user move kit --from-place store:north-8 --to-place store:east-1 --yes");
    assert_eq!(seen.exit, Exit::Failed, "{seen:?}");
    assert_has(&(seen.stdout + &seen.stderr), "north-8");
}

#[test]
fn a_copy_gets_the_rights_at_its_own_place() {
    let fake = staffed();
    done(&fake, "user create cleo --like kit");
    done(&fake, "user create dev --like kit --place store:east-1");
    assert!(may_edit(&fake, "cleo", "north-7"));
    assert!(may_edit(&fake, "dev", "east-1") && !may_edit(&fake, "dev", "north-7"));
}

#[test]
fn some_or_all_holders_are_transferred() {
    let fake = staffed();
    done(&fake, "permission-set transfer Care Desk --user lee --yes");
    assert_eq!(listed(&fake, "set:Desk"), ["lee"]);
    done(&fake, "permission-set transfer Care Desk --yes");
    assert_eq!(listed(&fake, "set:Desk !set:Care"), ["kit", "lee"]);
}

#[test]
fn a_faulty_selector_names_the_valid_keys() {
    let seen = run(&staffed(), "user list --where sett:Care");
    assert_ne!(seen.exit, Exit::Done);
    assert_has(&seen.stderr, "unknown key `sett`");
    assert_has(&seen.stderr, "concept, set, group");
}
