//! What commands for limits warn of and refuse, and who may make or request them.

use bailiwick_policy::limits::ACTION_RULES_MAX;

use super::chain::{acting, assert_amounts, chain, day, limit, printed, run_as, wait};
use crate::exit::Exit;
use crate::tests::access_rules::rules::assert_fails;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

#[test]
fn a_temporary_limit_needs_no_schedule_and_leaves_nothing_behind() {
    let fake = chain();
    let seen =
        limit(&fake, "store:york", &format!("--up-to 20 --from {} --until {}", day(1), day(3)));
    assert!(!printed(&seen).contains("warning"), "{seen:?}");
    assert_eq!(fake.org("acme").records.schedules().count(), 0);

    assert_amounts(&fake, &[("york", 50)]);
    let fake = wait(fake, 1);
    assert_amounts(&fake, &[("york", 20), ("rye", 50)]);
    let fake = wait(fake, 2);
    assert_amounts(&fake, &[("york", 50)]);

    let org = fake.org("acme");
    assert_eq!((org.rules.len(), org.all_local_limits().count()), (1, 0));
    assert_eq!(org.rules.get("till").unwrap().terms.except, []);
}

#[test]
fn a_limit_warns_of_those_that_override_it() {
    let fake = chain();
    limit(&fake, "store:york", "--up-to 20");
    limit(&fake, "concept:outlet", "--up-to 30");
    limit(&fake, "store:rye", "--up-to 10");
    limit(&fake, "store:reeth", &format!("--up-to 5 --when {}", day(2)));

    let warnings = printed(&limit(&fake, "zone:north", "--up-to 80"));
    for part in ["20 at store:york", "30 at concept:outlet", "at store:reeth on"] {
        assert_has(&warnings, part);
    }
    assert!(!warnings.contains("rye"), "{warnings}");
}

#[test]
fn a_lasting_limit_ends_a_higher_temporary_one_and_says_so() {
    let fake = chain();
    limit(&fake, "store:york", &format!("--up-to 80 --until {}", day(5)));

    let seen = limit(&fake, "store:york", "--up-to 20");
    assert_has(&printed(&seen), "which lowers the amount there to 20");
    assert_amounts(&fake, &[("york", 20)]);
}

#[test]
fn a_lower_general_amount_names_the_limits_that_stay_higher() {
    let fake = chain();
    limit(&fake, "store:york", "--up-to 40");

    let seen = done(&fake, "rule edit till --up-to 30");
    assert_has(&printed(&seen), "its higher limits stay: `40 at store:york`");
    assert_amounts(&fake, &[("york", 40), ("rye", 30)]);
}

#[test]
fn a_limit_warns_of_another_rule_that_permits_more() {
    let fake = chain();
    done(&fake, "rule create any --group Cashiers --allow refund/issue --until 3d");

    assert_has(&printed(&limit(&fake, "store:york", "--up-to 20")), "rule `any` permits more");
    assert_has(&run(&fake, "policy lint").stdout, "has a limit of 20 at store:york");
}

#[test]
fn a_change_that_would_break_a_limit_is_refused_with_its_remedy() {
    let fake = chain();
    limit(&fake, "store:york", "--up-to 20");
    limit(&fake, "zone:south", "--up-to 80");

    for (line, message) in [
        ("rule edit till-york --up-to 90", "derived from the local limit of rule `till`"),
        ("rule remove till-york", "change or remove that limit"),
        ("rule edit till --except-place store:york", "remove the limit first"),
        ("rule edit till --except-place zone:north", "does not apply in all of store:york"),
        ("rule edit till --place zone:north", "does not apply in all of zone:south"),
        ("rule edit till --no-if", "single highest amount"),
        ("rule edit till --if 'resource.amount in 30..50'", "must be at least 30"),
        ("rule limit till --place store:york --up-to 20", "the limit is already 20"),
        ("rule limit till --place store:rye --remove", "has no limit at store:rye"),
        ("rule limit till --place store:york --remove --until 3d", "with that period"),
        ("rule limit till --place store:leeds --up-to 20", "not found"),
        ("rule limit till --place org --up-to 20 --until 3d", "own amount instead"),
    ] {
        assert_fails(&fake, line, Exit::Failed, message);
    }
    assert_amounts(&fake, &[("york", 20), ("rye", 80), ("web", 50)]);
}

#[test]
fn a_derived_rule_keeps_the_written_exceptions_and_ends_with_its_rule() {
    let fake = chain();
    limit(&fake, "zone:north", "--up-to 80");
    done(&fake, &format!("rule edit till --except-place store:rye --until {}", day(2)));
    done(&fake, "store edit rye --zone north");

    let may_refund = |fake: &_, store| {
        run(fake, &format!("check kim refund/issue amount=1 --place {store}")).exit
    };
    assert_eq!([may_refund(&fake, "york"), may_refund(&fake, "rye")], [Exit::Done, Exit::Denied]);
    assert_eq!(may_refund(&wait(fake, 2), "york"), Exit::Denied);
}

#[test]
fn removing_a_place_or_a_group_removes_its_limits() {
    let fake = chain();
    limit(&fake, "store:york", "--up-to 20");
    limit(&fake, "store:web", "--up-to 30");

    assert_has(
        &printed(&done(&fake, "store remove web --yes")),
        "loses its limit of 30 at store:web",
    );
    assert_amounts(&fake, &[("york", 20), ("rye", 50)]);

    done(&fake, "user-group remove Cashiers --force --yes");
    let org = fake.org("acme");
    assert_eq!((org.rules.len(), org.all_local_limits().count()), (0, 0));
}

#[test]
fn a_deferred_edit_of_other_fields_survives_a_new_limit() {
    let fake = chain();
    done(&fake, &format!("rule edit till --if 'resource.amount in 0..60' --when {}", day(1)));

    assert!(!printed(&limit(&fake, "store:york", "--up-to 20")).contains("voids"));
    assert_amounts(&wait(fake, 1), &[("york", 20), ("rye", 60)]);
}

#[test]
fn a_deferred_limit_conflicts_once_its_rule_limits_something_else() {
    for edit in ["--allow refund/void", "--no-if --if 'resource.percent in 0..50'"] {
        let fake = chain();
        limit(&fake, "store:york", &format!("--up-to 80 --when {}", day(1)));
        assert_has(&printed(&done(&fake, &format!("rule edit till {edit}"))), "voids pending work");

        let fake = fake.later(super::chain::DAY_MS);
        let (_, rejection) = fake.run_due_schedule().unwrap();
        assert_eq!(rejection.unwrap().code_name(), "conflict");
    }
}

#[test]
fn an_admin_requests_a_limit_with_a_period_and_is_shown_the_change() {
    let fake = chain();
    limit(&fake, "zone:north", "--up-to 30");
    limit(&fake, "store:rye", "--up-to 7");

    let period = format!("--from {} --until {}", day(1), day(3));
    let request = format!("rule limit till --place store:hawes --up-to 10 {period} --propose");
    let (fake, preview) = run_as(fake, "max", &format!("{request} --dry-run"));
    let (fake, seen) = run_as(fake, "max", &request);
    for seen in [preview, seen] {
        let expected =
            format!("up to 10 instead of 30 at store:hawes from {} until {}", day(1), day(3));
        assert_has(&printed(&seen), &expected);
        assert!(!printed(&seen).contains("rye"), "{seen:?}");
    }

    let id = *fake.org("acme").proposals.keys().next().unwrap();
    done(&fake, &format!("proposal approve {id} --yes"));
    assert_amounts(&wait(fake, 1), &[("hawes", 10), ("reeth", 30), ("rye", 7)]);
}

#[test]
fn a_request_does_not_tell_a_hidden_place_from_a_missing_one() {
    let max = acting(chain(), "max");
    let answers = ["rye", "bay"].map(|store| {
        let seen =
            run(&max, &format!("rule limit till --place store:{store} --up-to 80 --propose"));
        assert_eq!(seen.exit, Exit::Failed);
        printed(&seen).replace(store, "STORE")
    });
    assert_eq!(answers[0], answers[1]);
}

#[test]
fn only_an_owner_changes_limits_by_a_move_or_an_undo() {
    let fake = chain();
    limit(&fake, "zone:dales", "--up-to 80");
    limit(&fake, "store:york", "--up-to 60");
    let undo = format!("undo {}", fake.revision());
    done(&fake, "permission-set create Stores --grant Administration/Stores=VE");
    done(&fake, "user sets add nora Stores --place zone:north");

    let nora = acting(fake, "nora");
    assert_fails(&nora, "store edit york --zone dales", Exit::Failed, "where local limits apply");
    assert_fails(&nora, "store edit hawes --zone north", Exit::Failed, "where local limits apply");
    assert_eq!(run(&nora, &undo).exit, Exit::Failed);
    assert_eq!(run(&nora, "rule limit till --place store:york --remove").exit, Exit::Failed);
    assert_amounts(&acting(nora, "ada"), &[("york", 60)]);
}

#[test]
fn the_maximum_is_reported_in_limits() {
    let fake = chain();
    let stores = 0..ACTION_RULES_MAX;
    let text: String = stores.clone().map(|n| format!("  s{n}: {{ name: S{n} }}\n")).collect();
    done(
        &fake,
        &format!("policy apply {}", file(&fake, "stores.yaml", &format!("stores:\n{text}"))),
    );

    let text: String =
        stores.skip(1).map(|n| format!("    'store:s{n}': [{{ up-to: 20 }}]\n")).collect();
    done(
        &fake,
        &format!(
            "policy apply {}",
            file(&fake, "limits.yaml", &format!("limits:\n  till:\n{text}"))
        ),
    );

    let line = "rule limit till --place store:s0 --up-to 20";
    assert_fails(&fake, line, Exit::Failed, "rule `till` cannot have 200 local limits");
}

#[test]
fn a_refused_move_names_no_limit_to_an_admin() {
    let fake = chain();
    done(&fake, "zone create moors --name Moors --parent north");
    limit(&fake, "zone:dales", "--up-to 100");
    limit(&fake, "zone:moors", "--up-to 20");
    limit(&fake, "concept:outlet", "--up-to 60");
    done(&fake, "permission-set create Places --grant Administration/Places=VE");
    done(&fake, "user sets add nora Places --place zone:north");

    let line = "zone edit dales --parent moors";
    assert_fails(&fake, line, Exit::Failed, "60 at concept:outlet cannot be combined");
    let refusal = run(&acting(fake, "nora"), line).stderr;
    assert!(
        refusal.contains("where local limits apply") && !refusal.contains("outlet"),
        "{refusal}"
    );
}

#[test]
fn a_limit_that_a_rule_with_more_conditions_exceeds_gets_a_warning() {
    let fake = chain();
    let terms = "--group Cashiers --allow refund/issue --if 'resource.amount in 0..60'";
    done(&fake, &format!("rule create verified {terms} --if 'context.mfa = true'"));
    done(&fake, "rule edit verified --up-to 40");

    let seen = done(&fake, "rule limit till --place store:york --up-to 10");
    assert_has(&printed(&seen), "rule `verified` permits more to the same group there");
    assert_has(&run(&fake, "policy lint").stdout, "limit_ineffective");
}
