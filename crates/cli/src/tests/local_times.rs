//! Times in flags: the store's own day, and the warning about a day in UTC.

use super::access_rules::rules::{field, shop};
use super::in_acme::done;
use super::{Exit, shelled};
use crate::testing::Fake;

const LEND: &str = "user-group members add Managers kim --place store:east-1";

/// The tests run on Tuesday, 14 November 2023.
fn chain() -> Fake {
    let fake = shop();
    done(&fake, "store edit north-7 --time-zone Europe/London");
    done(&fake, "store edit east-1 --time-zone America/Los_Angeles");
    fake
}

#[test]
fn a_loan_ends_with_the_hosts_own_day() {
    let fake = chain();
    let seen = done(&fake, &format!("{LEND} --until 'friday local'"));
    let end = "access ends on Sat 2023-11-18 00:00 America/Los_Angeles (2023-11-18T08:00:00Z)";
    assert!(seen.stderr.contains(end) && !seen.stderr.contains("local`"), "{}", seen.stderr);

    let check = "--org acme check user:kim refund/issue --place store:east-1 \
                 resource.amount=5";
    done(&fake, "rule create any --group Managers --allow refund/issue");
    let at = |time: &str| shelled(&fake, &format!("{check} --time '{time}'")).exit;
    assert_eq!([at("friday 23:59 local"), at("saturday local")], [Exit::Done, Exit::Denied]);
}

#[test]
fn a_utc_date_in_a_stores_day_is_warned_of_with_its_local_spelling() {
    let fake = chain();
    let warnings =
        field(&fake, &format!("{LEND} --from 2024-06-01 --until 2024-06-30"), "warnings");
    for part in ["17:00 on 2024-05-31", "write `2024-06-01 local`", "write `2024-06-30 local`"] {
        assert!(warnings.to_string().contains(part), "{warnings}");
    }

    let at_home =
        field(&fake, "user-group members add Managers kim --until 2024-07-31", "warnings");
    assert!(!at_home.to_string().contains("local"), "{at_home}");
}

#[test]
fn local_is_refused_where_stores_differ_and_is_utc_without_a_time_zone() {
    let fake = chain();
    let both = format!("--org acme {LEND} --place store:north-7 --until '2024-06-30 local'");
    let seen = shelled(&fake, &both);
    assert_eq!(seen.exit, Exit::Usage);
    assert!(seen.stderr.contains("America/Los_Angeles and Europe/London"), "{}", seen.stderr);

    let seen = done(
        &fake,
        "user-group members add Managers kim --place store:north-8 --until '2024-06-30 local'",
    );
    assert!(seen.stderr.contains("(2024-07-01T00:00:00Z)"), "{}", seen.stderr);
    assert!(seen.stderr.contains("`local` means UTC there"), "{}", seen.stderr);
}

#[test]
fn a_schedule_can_be_due_at_the_stores_own_time() {
    let seen = done(&chain(), "--when '2023-12-01 22:00 local' store suspend east-1");
    assert!(seen.stderr.contains("(2023-12-02T06:00:00Z"), "{}", seen.stderr);
}

#[test]
fn a_retry_with_a_weekday_is_the_same_request() {
    let fake = chain();
    let line = format!(
        "{LEND} --until 'tomorrow local' --request-id {}",
        fake.ids()[0].remade_at(fake.state.borrow().tick)
    );
    let first = field(&fake, &line, "revision");
    assert_eq!(field(&fake.later(12 * 3_600_000), &line, "revision"), first);
}
