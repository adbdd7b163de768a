//! People see one rule with its local limits.

use serde_json::json;

use super::chain::{acting, chain, day, limit, printed};
use crate::testing::Fake;
use crate::tests::access_rules::rules::field;
use crate::tests::assert_has;
use crate::tests::in_acme::{done, run};

fn with_limits() -> Fake {
    let fake = chain();
    limit(&fake, "zone:north", "--up-to 80");
    limit(&fake, "store:rye", "--up-to 7");
    limit(&fake, "store:york", &format!("--up-to 20 --until {}", day(3)));
    fake
}

#[test]
fn no_report_names_a_derived_rule() {
    let fake = with_limits();
    let limited = fake.revision();
    done(&fake, "rule edit till --add-if 'context.mfa = true'");
    let amended = fake.revision();
    limit(&fake, "store:web", "--up-to 5 --when 1d");

    for line in [
        "rule list",
        "rule list --json",
        "rule show till",
        "rule show till-york",
        "user show kim",
        "user-group show Cashiers",
        "policy matrix actions",
        "policy matrix actions --json",
        "policy lint",
        "what-can kim",
        "who-can refund/issue --place york",
        "check kim refund/issue amount=70 context.mfa=true --place hawes",
        "explain kim refund/issue amount=70 context.mfa=true --place hawes",
        "explain kim refund/issue amount=70 --place york",
        "explain max refund/issue amount=70 context.mfa=true --place hawes",
        "rule edit till --up-to 90 --dry-run",
        "rule remove till --dry-run",
        "store remove rye --dry-run",
        "audit list",
        "audit list --object user-group:cashiers",
        &format!("audit show {limited}"),
        &format!("audit show {amended}"),
        &format!("schedule show {}", fake.revision()),
        "schedule list --json",
        "export org",
    ] {
        let seen = run(&fake, line);
        assert!(!seen.stdout.is_empty(), "{line}: {seen:?}");
        assert!(!printed(&seen).contains("till-"), "{line}: {}", printed(&seen));
    }
}

#[test]
fn a_rule_is_listed_and_audited_with_its_limits() {
    let fake = with_limits();
    let until = day(3);

    assert_eq!(field(&fake, "rule show till", "except_places"), json!([]));
    assert_eq!(
        field(&fake, "rule show till", "limits")[2],
        json!({"place": "store:york", "up_to": "20", "until": until})
    );
    assert_has(
        &done(&fake, "rule show till").stdout,
        &format!("store:york up to 20 until {until}"),
    );
    assert_has(&done(&fake, "rule list").stdout, "up to 80");

    let entry = done(&fake, &format!("audit show {}", fake.revision())).stdout;
    assert_has(&entry, &format!("~ rule:till\n    + up to 20 at store:york until {until}"));
    assert!(!entry.contains("more") && !entry.contains("except"), "{entry}");

    let history = done(&fake, "audit list --object rule:till").stdout;
    assert_eq!(history.matches("rule limit").count(), 3, "{history}");
}

#[test]
fn a_denial_says_whose_limit_applied_and_until_when() {
    let fake = with_limits();
    let denial =
        |place: &str| run(&fake, &format!("check kim refund/issue amount=99 {place}")).stdout;

    let temporary =
        format!("rule till requires amount in 0..20 at store:york until {}, but", day(3));
    assert_has(&denial("--place york"), &temporary);
    assert_has(&denial("--place hawes"), "rule till requires amount in 0..80 at zone:north, but");
    assert_has(&denial("--place web"), "rule till requires amount in 0..50, but");
    assert_has(&denial("--place org"), "requires a store, because some have lower limits");
}

#[test]
fn an_admin_sees_only_the_limits_that_reach_their_places() {
    let max = acting(with_limits(), "max");

    assert_eq!(
        field(&max, "rule show till", "limits"),
        json!([{"place": "zone:north", "up_to": "80"}])
    );
    for line in ["rule list", "policy matrix actions", "rule show till-rye"] {
        let text = printed(&run(&max, line)).replace("rule:till-rye", "");
        assert!(!text.contains("rye") && !text.contains("york"), "{line}: {text}");
    }
}

#[test]
fn a_refused_undo_names_only_the_rule() {
    let fake = with_limits();
    let limited = fake.revision();
    done(&fake, "rule edit till --add-if 'context.mfa = true'");

    let refusal = printed(&run(&fake, &format!("undo {limited}")));
    assert!(refusal.contains("rule:till") && !refusal.contains("till-"), "{refusal}");
}

#[test]
fn an_admin_does_not_see_a_zones_limit_that_their_own_overrides() {
    let fake = with_limits();
    limit(&fake, "store:hawes", "--up-to 30");

    let matrix = done(&acting(fake, "max"), "policy matrix actions").stdout;
    assert!(matrix.contains("up to 30") && !matrix.contains("up to 80"), "{matrix}");
}
