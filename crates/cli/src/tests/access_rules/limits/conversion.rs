//! How the unlinked copies that cluster version 4 stored become limits.

use super::chain::{assert_amounts, chain, copy, day, except, limit, printed, wait};
use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::access_rules::rules::assert_fails;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

const COPY: &str = "york-cashiers-refund";

/// York has a limit of 20.
fn with_lower_copy() -> Fake {
    let fake = chain();
    copy(&fake, "store:york", 20, "");
    except(&fake, "till", "store:york");
    fake
}

#[test]
fn lint_prints_the_command_that_converts_a_copy() {
    let fake = with_lower_copy();
    copy(&fake, "zone:south", 80, &format!("--from {} --until {}", day(1), day(2)));

    let findings = run(&fake, "policy lint").stdout;
    let (_, command) = findings.split_once("convert it with `bailiwick ").expect(&findings);
    let seen = done(&fake, command.split_once('`').unwrap().0);
    assert_has(&printed(&seen), COPY);

    assert!(!run(&fake, "policy lint").stdout.contains("unlinked"));
    done(&fake, "rule edit till --add-if 'context.mfa = true'");
    assert_eq!(fake.org("acme").rules.get(COPY).unwrap().terms.tests.len(), 2);
}

#[test]
fn an_edit_that_would_miss_a_copy_is_refused_until_it_is_converted() {
    let fake = with_lower_copy();
    let edit = "rule edit till --add-if 'context.mfa = true'";
    assert_fails(&fake, edit, Exit::Failed, "`bailiwick policy lint`");

    limit(&fake, "store:york", "--up-to 20");
    done(&fake, edit);
    assert_eq!(run(&fake, "check kim refund/issue amount=1 --place york").exit, Exit::Denied);
}

#[test]
fn lint_finds_a_copy_that_has_other_conditions() {
    let fake = with_lower_copy();

    done(&fake, &format!("rule edit {COPY} --add-if 'context.mfa = true'"));
    assert_has(&run(&fake, "policy lint").stdout, &format!("rule `{COPY}` has other conditions"));

    done(&fake, "rule edit till --add-if 'context.mfa = true'");
    limit(&fake, "store:york", "--up-to 20");
    assert_eq!(fake.org("acme").written_rules().count(), 1);
}

#[test]
fn a_conversion_that_would_change_an_amount_is_refused() {
    let fake = chain();
    copy(&fake, "store:york", 60, "");
    copy(&fake, "zone:north", 80, "");

    let line = "rule limit till --place store:reeth --up-to 20";
    assert_fails(&fake, line, Exit::Failed, "at store:york from 80 to 60");
    done(&fake, &format!("rule edit {COPY} --up-to 80"));
    done(&fake, line);
    assert_amounts(&fake, &[("york", 80), ("hawes", 80), ("reeth", 20)]);
}

#[test]
fn the_scheduled_end_of_an_old_limit_runs_after_the_upgrade() {
    let fake = with_lower_copy();
    done(&fake, &format!("rule edit till --no-except-place --when {}", day(2)));
    done(&fake, &format!("rule remove {COPY} --when {}", day(2)));

    let line = "rule limit till --place store:rye --up-to 30";
    assert_fails(&fake, line, Exit::Failed, "is pending, and changes rule");
    assert_amounts(&fake, &[("york", 20)]);

    let fake = wait(fake, 2);
    done(&fake, line);
    assert_amounts(&fake, &[("york", 50), ("rye", 30)]);
}

#[test]
fn undoing_a_conversion_keeps_the_copy_and_its_exception() {
    let fake = with_lower_copy();
    let first = fake.revision();
    done(&fake, &format!("rule limit {COPY} --place store:rye --up-to 30"));
    assert_eq!(run(&fake, &format!("undo {first}")).exit, Exit::Failed);

    done(&fake, &format!("undo {}", fake.revision()));
    assert_amounts(&fake, &[("york", 20), ("rye", 50)]);
    assert_eq!(fake.org("acme").written_rules().count(), 2);
}

#[test]
fn a_file_that_still_lists_a_converted_copy_is_refused() {
    let fake = with_lower_copy();
    let export = file(&fake, "old.yaml", &done(&fake, "export org").stdout);
    limit(&fake, "store:york", "--up-to 10");

    assert_fails(&fake, &format!("policy apply {export}"), Exit::Failed, "list it under `limits`");
    assert_amounts(&fake, &[("york", 10)]);
}

#[test]
fn a_copy_that_cannot_be_converted_blocks_only_its_own_place() {
    let fake = chain();
    let terms = "--group Cashiers --allow refund/issue --if 'resource.amount in 0..20'";
    done(&fake, "rule edit till --except-place store:rye");
    done(&fake, &format!("rule create rye {terms} --place store:rye --until {}", day(2)));

    let elsewhere = done(&fake, "rule limit till --place store:york --up-to 10");
    assert_has(&printed(&elsewhere), "stay unlinked");
    assert_has(
        &run(&fake, "rule limit till --place zone:south --up-to 10").stderr,
        "limit_unlinked",
    );
    assert_amounts(&fake, &[("york", 10), ("rye", 20), ("web", 50)]);
}

#[test]
fn a_conversion_may_change_the_amount_that_the_command_asks_for() {
    let fake = chain();
    copy(&fake, "zone:north", 10, "");

    limit(&fake, "zone:north", "--up-to 10");
    assert_amounts(&fake, &[("york", 10), ("web", 50)]);
}
