//! Policy tests that could pass by accident.

use super::in_acme::{done, run};
use super::{assert_has, file};
use crate::exit::Exit;
use crate::testing::Fake;

const POLICY: &str = "
stores:
  rye: {name: Rye, details: {time_zone: Europe/London}}
  deal: {name: Deal}
entities: {voucher: Vouchers}
action-tables:
  voucher:
    creator-property: issuer
    properties: {resource.value: number, resource.card.tier: text, context.ip: address}
    rows:
      - action: redeem
        require: [resource.value > 0, resource.value <= 30, creator != subject]
        scopes: [voucher.voucher_read]
      - {action: double, require: [resource.card.tier = gold], scopes: [voucher.voucher_read]}
      - {action: print, require: [context.ip in 10.0.0.0/8], scopes: [voucher.voucher_read]}
      - {action: count, require: [time in Mon-Sun 06:00-22:00], scopes: [voucher.voucher_read]}
access-controls: {vouchers: {name: Vouchers, scopes: [voucher.voucher_read]}}
user-groups: {staff: {name: Staff, controls: [{id: vouchers}]}}
users:
  pat: {name: Pat, type: standard, external-id: '0042', places: ['store:rye'], groups: [{id: staff}]}
  tom:
    name: Tom
    type: standard
    places: ['store:rye']
    groups: [{id: staff, from: 2080-06-01, until: 2080-08-31}]
";
const PAT: &str = "subject: user:pat, table: voucher, place: store:rye";

fn shop() -> Fake {
    let fake = Fake::acme();
    done(&fake, &format!("policy apply {} --yes", file(&fake, "policy.yaml", POLICY)));
    fake
}

/// The command line that runs one test.
fn test_of(fake: &Fake, fields: &str) -> String {
    format!("policy test {}", file(fake, "tests.yaml", &format!("tests: [{{{fields}}}]")))
}

#[test]
fn a_denial_with_a_faulty_property_fails_unless_that_is_deliberate() {
    let fake = shop();
    for (action, property, value, fault) in [
        ("redeem", "resource.vaule", "40", "no decision reads `resource.vaule`"),
        ("redeem", "context.value", "40", "the action table reads context.ip, resource.card.tier"),
        ("redeem", "resource.created_by", "pat", "no decision reads"),
        ("redeem", "resource.value", "'40'", "expected number, but \"40\" has the type text"),
        ("redeem", "resource.value", "040", "wrong type"),
        ("redeem", "resource.value", "null", "has no value"),
        ("redeem", "resource.value", "[40]", "is a list"),
        ("redeem", "resource.issuer", "true", "wrong type"),
        ("redeem", "resource.place", "'store:deal'", "`place` takes precedence"),
        ("print", "context.ip", "10.0.0.256", "expected address"),
    ] {
        let test =
            format!("{PAT}, do: {action}, properties: {{{property}: {value}}}, expect: deny");
        let seen = run(&fake, &test_of(&fake, &test));
        assert_eq!(seen.exit, Exit::Failed, "{test}");
        assert_has(&seen.stdout, fault);
        done(&fake, &test_of(&fake, &format!("{test}, deliberate: [{property}]")));
    }

    let stale = format!("{PAT}, do: redeem, expect: deny, deliberate: [resource.value]");
    assert_has(&run(&fake, &test_of(&fake, &stale)).stdout, "`properties` does not have it");
    let permit = "do: double, properties: {resource: {card: {tier: gold, no: 7}}}, expect: permit";
    let seen = done(&fake, &test_of(&fake, &format!("{PAT}, {permit}")));
    assert_has(&seen.stderr, "no decision reads `resource.card.no`");
}

#[test]
fn values_are_decided_as_they_are_written() {
    let fake = shop();
    for (value, issuer, decision) in [
        ("30.00", "tom", "permit"),
        ("3e1", "tom", "permit"),
        ("30.000000000000000001", "tom", "deny"),
        ("30.00000000000000000000001", "tom", "deny"),
        ("1e999", "tom", "deny"),
        ("30", "0042", "deny"),
    ] {
        let properties = format!("{{resource.value: {value}, resource.issuer: {issuer}}}");
        let test = format!("{PAT}, do: redeem, properties: {properties}, expect: {decision}");
        assert_eq!(done(&fake, &test_of(&fake, &test)).stderr, "", "{test}");
    }
}

#[test]
fn properties_are_judged_by_the_table_that_a_change_would_leave() {
    let fake = shop();
    let renamed = file(&fake, "renamed.yaml", &POLICY.replace("resource.value", "resource.total"));
    let test = format!("{PAT}, do: redeem, properties: {{resource.value: 40}}, expect: deny");
    let seen = run(&fake, &format!("{} --if 'policy apply {renamed}'", test_of(&fake, &test)));
    assert_has(&seen.stdout, "no decision reads `resource.value`");
    assert_has(&seen.stdout, "1 broken by the change");
}

#[test]
fn a_fixed_time_applies_to_every_period() {
    let fake = shop();
    done(&fake, "user-group create Cover");
    done(&fake, "user-group members add Cover pat --until 2080-08-31 --widen-to store:deal --yes");
    let scope = "scope: voucher.voucher_read";
    for (check, time, decision) in [
        (format!("subject: user:tom, {scope}"), "2080-05-31T22:59:59Z", "deny"),
        (format!("subject: user:tom, {scope}"), "2080-06-01T00:00:00Z", "permit"),
        (PAT.replace("pat", "tom") + ", do: count", "2080-08-31T12:00:00Z", "permit"),
        (PAT.replace("pat", "tom") + ", do: count", "2080-09-01T12:00:00Z", "deny"),
        (
            format!("subject: user:pat, {scope}, place: store:deal"),
            "2080-08-31T12:00:00Z",
            "permit",
        ),
        (format!("subject: user:pat, {scope}, place: store:deal"), "2080-09-01T12:00:00Z", "deny"),
    ] {
        let test = format!("{check}, time: {time}, expect: {decision}");
        assert_eq!(done(&fake, &test_of(&fake, &test)).stderr, "", "{test}");
    }

    let question = "user:tom voucher/count --place store:rye --time";
    for verb in ["check", "explain"] {
        done(&fake, &format!("{verb} {question} 2080-08-31T12:00:00Z"));
        let later = run(&fake, &format!("{verb} {question} 2080-09-01T12:00:00Z"));
        assert_eq!(later.exit, Exit::Denied);
    }
}

#[test]
fn break_glass_access_has_ended_at_a_later_time() {
    let fake = Fake::acme();
    let call = "subject: till:north-7/t1, action: POST, resource: /v2/customers";
    let closed = file(&fake, "closed.yaml", "access-groups: {closed: {name: Closed}}");
    done(&fake, &format!("policy apply {closed} --yes"));
    done(&fake, "access-group break-glass north-7 --group Closed --for 1h --reason drill --yes");
    let now = done(&fake, &test_of(&fake, &format!("{call}, expect: deny")));
    assert_has(&now.stderr, "reads the real clock");
    done(&fake, &test_of(&fake, &format!("{call}, time: 2080-01-01T00:00:00Z, expect: permit")));
}

#[test]
fn a_test_that_reads_the_real_clock_gets_a_note() {
    let fake = shop();
    let period = "subject: user:tom, scope: voucher.voucher_read, expect: deny";
    let seen = done(&fake, &test_of(&fake, period));
    assert_has(&seen.stderr, "a period changes its decision at 2080-05-31T23:00");

    let hours = format!("{PAT}, do: count, expect: deny");
    let report = run(&fake, &format!("{} --json", test_of(&fake, &hours))).json();
    assert_has(&report["notes"][0]["message"].to_string(), "opening hours");
}
