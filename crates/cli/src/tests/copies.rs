//! `copy` and `export org --only`.

use std::sync::Arc;

use bailiwick_rpc::api::ApiError;

use super::in_acme::{done, run};
use super::{assert_has, bailiwick_typing, file, shelled};
use crate::api::CallError;
use crate::exit::Exit;
use crate::testing::Fake;

/// Acme with the access group Desk, which a store has, and the empty organisation `outlet`.
fn brands() -> Fake {
    let fake = Fake::acme();
    done(&fake, "access-group create Desk --grant Customer=W");
    done(&fake, "store allocate --group Desk north-7");
    super::done(&fake, "org create outlet --name Outlet --owner oz");
    fake
}

fn has_desk(fake: &Fake) -> bool {
    fake.org("outlet").group("Desk").is_some()
}

#[test]
fn a_copy_is_previewed_applied_and_then_no_change() {
    let fake = brands();
    let copy = "access-group copy Desk --to-org outlet";
    assert_has(&done(&fake, &format!("{copy} --dry-run")).stdout, "+ access-group:desk");
    assert!(!has_desk(&fake));

    done(&fake, copy);
    let outlet = fake.org("outlet");
    assert_eq!((outlet.endpoints.len(), outlet.stores.len(), outlet.users.len()), (2, 0, 1));
    assert_has(&done(&fake, copy).stdout, "nothing to change");

    done(&fake, "access-group edit Desk --grant Customer=RW");
    let preview = done(&fake, &format!("{copy} --dry-run --json")).json();
    assert_has(&preview["warnings"].to_string(), "replaces access group `Desk`");
}

#[test]
fn every_kind_is_copied() {
    let fake = brands();
    for line in [
        "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
        "access-control scope create orders.approve",
        "access-control create Approver --scope orders.approve",
        "role create sites --right endpoint.ccadmin.getSites",
        "user-group create Cashiers",
        "rule create refund --group Cashiers --allow refund/issue --if 'resource.amount in 0..50'",
    ] {
        done(&fake, line);
    }

    for (noun, name) in [
        ("permission-set", "Care"),
        ("access-control", "Approver"),
        ("role", "sites"),
        ("rule", "refund"),
    ] {
        done(&fake, &format!("{noun} copy {name} --to-org outlet"));
        super::done(&fake, &format!("--org outlet {noun} remove {name}"));
    }

    // The IDs of the removed copies are never used again.
    super::done(&fake, "--org outlet user-group remove Cashiers");
    for line in ["permission-set copy Care --to-org outlet", "rule copy refund --to-org outlet"] {
        done(&fake, line);
        assert_has(&done(&fake, line).stdout, "nothing to change");
    }
    let outlet = fake.org("outlet");
    assert!(outlet.sets.contains_key("care-2") && outlet.user_groups.contains_key("cashiers-2"));
}

#[test]
fn a_terminal_is_asked_before_any_copy() {
    let fake = brands();
    let line = "--org acme access-group copy Desk --to-org outlet";
    let declined = bailiwick_typing(&fake, line, || Ok("no".to_owned()));

    assert_has(&declined.stderr, "apply the change to organisation `outlet`");
    assert!(declined.exit == Exit::Failed && !has_desk(&fake));
}

#[test]
fn a_copy_is_scheduled_or_proposed_at_the_destination() {
    let fake = brands();
    done(&fake, "access-group copy Desk --to-org outlet --when 2h");
    assert!(!has_desk(&fake));
    let fake = fake.later(3 * 3_600_000);
    assert!(matches!(fake.run_due_schedule(), Some((_, None))) && has_desk(&fake));

    let source = brands();
    let other = brands();
    super::done(&other, "--org outlet credential create owner oz-key --user oz");
    let other = Arc::new(other.acting_as("oz-key".parse().unwrap()));
    source.save_profile("live", "outlet", other.clone());

    done(&source, "access-group copy Desk --to-profile live --propose");
    assert!(other.org("outlet").proposals.len() == 1 && !has_desk(&other));
    done(&source, "access-group copy Desk --to-profile live");
    assert!(has_desk(&other) && !has_desk(&source));
}

#[test]
fn an_exported_selection_applies_as_it_is_and_prunes_nothing() {
    for (name, flag) in [("desk.yaml", ""), ("desk.json", "--json")] {
        let fake = brands();
        let text = done(&fake, &format!("export org --only access-group:Desk {flag}")).stdout;
        assert!(!text.contains("stores") && !text.contains("users"), "{text}");

        let apply = format!("--org outlet policy apply {}", file(&fake, name, &text));
        assert_has(&shelled(&fake, &format!("{apply} --prune --yes")).stderr, "removes nothing");
        assert_eq!(shelled(&fake, &apply).exit, Exit::Done);
        assert!(has_desk(&fake));
    }
}

#[test]
fn what_cannot_be_copied_is_refused() {
    let fake = brands();
    for (line, message) in [
        ("access-group copy POS --to-org outlet", "is built in"),
        ("access-group copy Dsek --to-org outlet", "not found"),
        ("access-group copy Desk --to-org outlet --read-only", "read-only"),
        ("access-group copy Desk", "--to-org"),
        ("export org --only store:north-7", "KIND is one of"),
    ] {
        assert_has(&run(&fake, line).stderr, message);
    }

    // An older node does not know the read.
    let unsupported = CallError::Api(ApiError::new(ApiError::UNSUPPORTED, "unknown read"));
    fake.faults.borrow_mut().push_back(unsupported);
    assert_eq!(run(&fake, "access-group copy Desk --to-org outlet").exit, Exit::Failed);
    assert!(!has_desk(&fake));

    done(&fake, "user create max --type admin --place store:north-7");
    done(&fake, "credential create user max-key --user max");
    let admin = fake.acting_as("max-key".parse().unwrap());
    assert_has(&run(&admin, "export org --only access-group:Desk").stderr, "only its owners");
}
