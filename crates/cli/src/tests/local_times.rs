//! Times in flags and files, which are those of the stores concerned.

use super::access_rules::rules::{field, shop, signed_in};
use super::importing::import_options::{imported, refused};
use super::in_acme::{done, run};
use super::{Exit, assert_has, file, shelled};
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
    let seen = done(&fake, &format!("{LEND} --until friday"));
    let end = "access ends on Sat 2023-11-18 00:00 America/Los_Angeles (2023-11-18T08:00:00Z)";
    assert!(seen.stderr.contains(end) && !seen.stderr.contains("local`"), "{}", seen.stderr);

    let check = "--org acme check user:kim refund/issue --place store:east-1 \
                 resource.amount=5";
    done(&fake, "rule create any --group Managers --allow refund/issue");
    let at = |time: &str| shelled(&fake, &format!("{check} --time '{time}'")).exit;
    assert_eq!([at("friday 23:59"), at("saturday local")], [Exit::Done, Exit::Denied]);
}

#[test]
fn a_day_is_refused_where_stores_differ_and_is_in_utc_where_none_has_a_time_zone() {
    let fake = chain();
    let both = format!("{LEND} --place store:north-7");
    let seen = run(&fake, &format!("{both} --until 2024-06-30"));
    assert_eq!(seen.exit, Exit::Usage);
    assert_has(&seen.stderr, "America/Los_Angeles and Europe/London");
    assert_has(&seen.stderr, "`2024-06-30 UTC`");

    let without_zone = "user-group members add Managers kim --place store:north-8";
    for line in
        [format!("{both} --until '2024-06-30 UTC'"), format!("{without_zone} --until 2024-06-30")]
    {
        assert_has(&done(&fake, &line).stderr, "(2024-07-01T00:00:00Z)");
    }
}

#[test]
fn a_caller_who_sees_few_stores_gets_their_own_day_and_no_other_time_zone() {
    for caller in ["max", "kim"] {
        let fake = signed_in(chain(), caller);
        let add = "user-group members add Managers kim --until 2024-06-30 --propose";
        assert_has(&done(&fake, add).stderr, "(2024-06-30T23:00:00Z)");

        for place in ["org", "store:east-1", "store:nowhere"] {
            let seen = run(&fake, &format!("{add} --place {place}"));
            assert!(seen.exit != Exit::Done && !seen.stderr.contains("Angeles"), "{}", seen.stderr);
        }
        let everywhere = run(&fake, &format!("{add} --place org"));
        assert_has(&everywhere.stderr, "stores that you cannot see");
    }
}

#[test]
fn a_schedule_is_due_at_the_stores_own_time() {
    let fake = chain();
    let seen = done(&fake, "--when '2023-12-01 22:00' store suspend east-1");
    assert_has(&seen.stderr, "(2023-12-02T06:00:00Z");

    let seen = run(&fake, "--when '2023-12-01 22:00' user-group create Relief");
    assert_has(&seen.stderr, "`2023-12-01 22:00 America/Los_Angeles`");
}

#[test]
fn a_plain_import_reads_each_date_at_its_store() {
    let fake = chain();
    let row = |store| format!("id,Name,Store,Group,End date\nbo,Bo,{store},Cashiers,2024-06-30\n");

    refused(&fake, "users", &row("north-7;east-1"), &["different time zones", "`--time-zone`"]);
    imported(&fake, "users", &row("east-1"));
    let check = "check user:bo refund/issue --place store:east-1 resource.amount=5 --time";
    let at = |time: &str| run(&fake, &format!("{check} {time}")).exit;
    assert_eq!(
        [at("2024-07-01T06:59:00Z"), at("2024-07-01T07:00:00Z")],
        [Exit::Done, Exit::Denied]
    );
}

#[test]
fn a_policy_file_reads_each_date_at_the_stores_that_it_leaves() {
    let fake = chain();
    let apply = |stores: &str, at: &str, until: &str| {
        let rule = format!("{{group: managers, allow: sale/void, at: [{at}], until: {until}}}");
        let text = format!("{stores}rules: {{void: {rule}}}");
        run(&fake, &format!("policy apply {} --yes", file(&fake, "policy.yaml", &text)))
    };
    let end = || field(&fake, "rule show void", "until");

    let opened = "stores: {kiwi: {name: Kiwi, details: {time_zone: Pacific/Auckland}}}\n";
    assert_eq!(apply(opened, "'store:kiwi'", "2024-06-30").exit, Exit::Done);
    assert_eq!(end(), "2024-06-30T12:00:00Z");
    assert_has(&apply("", "org", "2024-06-30").stderr, "different time zones");

    // The second file repeats what the first has stored.
    for until in ["2024-06-30 UTC", "2024-06-30"] {
        assert_eq!(apply("", "org", until).exit, Exit::Done, "{until}");
        assert_eq!(end(), "2024-07-01T00:00:00Z");
    }
}

#[test]
fn an_add_makes_a_temporary_assignment_permanent_only_when_told() {
    for add in [
        LEND,
        "user-group members add Managers kim",
        "user sets add kim 'Membercare Explore' --place store:north-7",
        "user roles add kim 'CS Agent'",
        "user-group sets add Managers 'Membercare Explore' --place org",
    ] {
        let fake = chain();
        done(&fake, &format!("{add} --until 30d"));

        let before = fake.revision();
        assert_has(&run(&fake, add).stderr, "`never` to make that permanent");
        assert_eq!(fake.revision(), before, "{add}");

        assert_has(&done(&fake, &format!("{add} --until never")).stderr, "unlimited instead of");
        done(&fake, add);
    }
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
