//! Questions in words: `VERB [WHO] WHAT [NAME=VALUE…]`.

use super::in_acme::{done, run};
use super::{assert_has, file};
use crate::api::CallError;
use crate::args::{Subcommand, Verb};
use crate::context::Context;
use crate::exit::Exit;
use crate::questions::holders;
use crate::testing::Fake;
use crate::{access_words, quoted};

pub(super) fn shop() -> Fake {
    let fake = Fake::acme();
    for line in [
        "user create kit --name 'Kit Arden' --email kit@acme.example --place store:north-7",
        "user-group create Cashiers",
        "user-group create Supervisors",
        "user-group members add Cashiers kit",
        "rule create till-discount --group Cashiers --allow discount/apply \
         --if 'resource.percent in 0..10'",
        "rule create any-discount --group Supervisors --allow discount/apply",
        "permission-set create Care --grant 'Member Care/Customer Profile=V'",
        "user sets add kit Care --place store:north-7",
    ] {
        done(&fake, line);
    }
    fake
}

#[test]
fn a_check_names_the_person_their_store_and_the_rule() {
    let fake = shop();
    let denied = run(&fake, "check kit discount/apply percent=15");
    let expected = "deny: Kit Arden may not apply discount at north-7\n\
                    rule till-discount requires percent in 0..10, but percent is 15\n";
    assert_eq!((denied.exit, denied.stdout.as_str()), (Exit::Denied, expected));

    let permitted = done(&fake, "check kit discount/apply percent=5").stdout;
    assert!(permitted.starts_with("permit: Kit Arden may apply discount at north-7\n"));
    assert!(permitted.contains("till-discount") && !permitted.contains("permit_"), "{permitted}");
    assert_eq!(
        done(&fake, "check kit discount/apply percent=5 --json").field("place"),
        "store:north-7"
    );
}

#[test]
fn two_spellings_of_a_question_get_the_same_decision() {
    let fake = shop();
    let profile = "user:kit 'Member Care/Customer Profile=view' --place store:north-7";
    for (short, full) in [
        ("kit@ACME.example 'Member Care/Customer Profile=V'", profile),
        ("'Kit Arden' view 'Member Care/Customer Profile'", profile),
        ("kit order.order_read", "user:kit scope:order.order_read --place store:north-7"),
        (
            "kit discount/apply percent=5 place=north-8",
            "user:kit discount/apply resource.percent=5 --place store:north-8",
        ),
        ("north-7/t1 POST /v2/customers", "till:north-7/t1 POST /v2/customers"),
        ("north-8 delete /v2/customers/4", "store:north-8 DELETE /v2/customers/4"),
    ] {
        let [one, other] = [short, full].map(|it| run(&fake, &format!("check {it} --json")));
        assert_eq!((one.exit, one.field("reason")), (other.exit, other.field("reason")), "{short}");
        assert!([Exit::Done, Exit::Denied].contains(&one.exit), "{one:?}");
    }

    for (short, full) in [
        ("what-can kit --place north", "what-can user:kit --place zone:north"),
        ("policy compare kit ada", "policy compare user:kit user:ada"),
        (
            "who-can discount/apply percent=5 --place north-7",
            "who-can discount/apply resource.percent=5 --place store:north-7",
        ),
    ] {
        assert_eq!(done(&fake, short).stdout, done(&fake, full).stdout, "{short}");
    }
}

/// The console shows its requests as command lines, and exports `who-can` through one.
#[test]
fn the_words_of_a_request_ask_for_the_same_access() {
    let fake = shop();
    for (action, resource) in [
        ("POST", "endpoint:/v2/customers"),
        ("view", "module:Member Care/Customer Profile"),
        ("", "scope:order.order_read"),
        ("read", "entity:order"),
        ("apply", "action:discount/apply?resource.percent=5&time=2027-03-22T10:00:00Z"),
    ] {
        let words = quoted(access_words(action, resource));
        let cli = super::help::parse(&format!("who-can {words}")).expect(&words);
        let Some(Verb::Subcommand(Subcommand::WhoCan(args))) = &cli.verb else { panic!("{cli:?}") };
        let context = Context {
            api: &fake,
            common: &cli.common,
            org: "acme".parse().ok(),
            read_only: true,
            terminal: None,
            proposing: None,
            scheduling: None,
        };

        let request = futures::executor::block_on(holders::request(&context, args)).unwrap();
        assert_eq!((&*request.action, &*request.resource), (action, resource), "{words}");
    }
}

#[test]
fn an_explanation_starts_from_the_held_rules_and_has_no_permit_under_a_denial() {
    let fake = shop();
    for place in ["north-7", "east-1"] {
        let text =
            run(&fake, &format!("explain kit discount/apply percent=15 --place {place}")).stdout;
        let third = text.lines().nth(2).unwrap_or_default();

        assert_has(third, "holds     rule till-discount at store:north-7, if percent in 0..10");
        assert!(text.starts_with("deny: Kit Arden may not") && !text.contains("permit"), "{text}");
    }
}

#[test]
fn an_unclear_question_is_refused_with_a_remedy() {
    let fake = shop();
    done(&fake, "user create north-8 --place store:north-8");

    for (question, exit, remedy) in [
        ("north-8 discount/apply", Exit::Usage, "write `user:north-8` or `store:north-8`"),
        ("kti discount/apply", Exit::Usage, "no user, application or store `kti`"),
        ("kit /v2/customers", Exit::Usage, "`POST /v2/customers`"),
        ("discount/apply", Exit::Usage, "name someone"),
        ("kit discount/apply place=org --place north-7", Exit::Usage, "given twice"),
        ("kit discount/apply store=north-8", Exit::Usage, "write `--place north-8`"),
        ("view entity:orders", Exit::Usage, "name someone"),
        ("kit discount/apply --place nowhere", Exit::Failed, "place `nowhere` not found"),
    ] {
        let seen = run(&fake, &format!("check {question}"));
        assert!(seen.exit == exit && seen.stderr.contains(remedy), "{question}: {seen:?}");
    }

    let moved = run(&fake, "explain kit discount/apply --if 'user move kit --to store:east-1'");
    assert_has(&moved.stderr, "--if needs --place");

    fake.down.set(Some(CallError::new("unavailable", "no node answers")));
    assert_eq!(run(&fake, "check kit discount/apply").exit, Exit::Indeterminate);
}

#[test]
fn a_policy_test_takes_the_same_spelling() {
    let fake = shop();
    let tests = "tests:
  - {subject: 'user:kit', action: discount/apply, properties: {resource.percent: 15}, place: 'store:north-7', expect: deny}
  - {subject: 'user:kit', action: Member Care/Customer Profile=V, place: 'store:north-7', expect: permit}
  - {subject: 'till:north-7/t1', action: POST /v2/customers, expect: permit}
";
    let report = done(&fake, &format!("policy test {} --json", file(&fake, "t.yaml", tests)));
    assert_eq!(report.field("tests"), "3");
}

#[test]
fn a_change_says_what_it_did_after_the_receipt_that_scripts_read() {
    let fake = shop();
    let printed = done(&fake, "user-group members add Supervisors kit").stdout;
    let lines = Vec::from_iter(printed.lines());

    assert!(lines[0].starts_with(&format!("revision {} · receipt ", fake.revision())), "{printed}");
    assert_eq!(lines[1..], ["done: add kit to Supervisors"]);
    assert_eq!(done(&fake, "user-group members add Supervisors kit").stdout.lines().count(), 1);
    assert_has(&done(&fake, "user suspend kit --when 2h").stdout, "\nscheduled: suspend ");
}

#[test]
fn every_table_can_be_csv() {
    let fake = shop();
    done(&fake, "store edit east-1 --name '=1+1, Cromer'");
    let stores = done(&fake, "store list --csv").stdout;
    assert!(stores.starts_with("code,name,") && stores.lines().count() == 4, "{stores}");
    assert_has(&stores, "east-1,\"'=1+1, Cromer\",");

    // These have several tables, or lines around one.
    for command in
        ["what-can kit", "rule list", "audit list", "policy lint", "policy matrix actions"]
    {
        let csv = done(&fake, &format!("{command} --csv")).stdout;
        let commas =
            |line: &str| line.split('"').step_by(2).collect::<String>().matches(',').count();
        let widths = std::collections::BTreeSet::from_iter(csv.lines().map(commas));
        assert!(widths.len() == 1 && !widths.contains(&0), "{command}: {csv}");
    }
    assert_eq!(run(&fake, "store list --csv --json").exit, Exit::Usage);
    assert_eq!(run(&fake, "export org --csv").exit, Exit::Usage);
}

#[test]
fn people_are_listed_by_store_and_by_group() {
    let fake = shop();
    assert_has(&done(&fake, "user list --store north-7").stdout, "Kit Arden");
    assert!(!done(&fake, "user list --place zone:east").stdout.contains("Kit"));
    assert_has(&done(&fake, "user-group members list Cashiers").stdout, "kit");
}

#[test]
fn a_denial_without_a_currency_starts_from_the_limit_for_the_stores_own() {
    let fake = shop();
    done(&fake, "store edit north-7 --currency GBP --time-zone Europe/London");
    for (currency, limit) in [("EUR", 60), ("GBP", 50)] {
        let tests =
            format!("--if 'resource.currency = {currency}' --if 'resource.amount in 0..{limit}'");
        done(
            &fake,
            &format!("rule create refund-{limit} --group Cashiers --allow refund/issue {tests}"),
        );
    }
    done(
        &fake,
        "rule create refund-00 --group Cashiers --allow refund/issue --if 'resource.currency = USD' --if 'resource.amount in 0..70'",
    );

    for verb in ["check", "explain"] {
        let answer =
            run(&fake, &format!("{verb} kit refund/issue amount=55 --time 2090-07-01T12:00:00Z"))
                .stdout;
        let lines = Vec::from_iter(answer.lines());
        assert_eq!(
            lines[0],
            "deny: Kit Arden may not issue refund at north-7 on 2090-07-01T12:00:00Z"
        );
        assert_eq!(lines[1], "55 is outside: up to 50 GBP");
        assert_has(&answer, "55 is within: up to 60 EUR\nrule refund-50 requires currency = GBP");
    }
}
