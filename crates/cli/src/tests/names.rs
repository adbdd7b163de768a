//! Every argument that takes a person or a place takes every spelling of it.

use std::any::TypeId;

use super::access_rules::rules::signed_in;
use super::in_acme::{done, run};
use super::{assert_has, file};
use crate::args::PlaceName;
use crate::exit::Exit;
use crate::testing::Fake;

/// What each placeholder can be replaced with. The first spelling is the released one.
const SPELLINGS: [(&str, &[&str]); 7] = [
    ("{user}", &["kit", "user:kit", "E1042", "user:E1042", "KIT@acme.example", "'Kit Arden'"]),
    ("{leaver}", &["lou", "'auth0|64f1'", "lou@acme.example", "'lou bell'"]),
    (
        "{subject}",
        &["user:kit", "kit", "E1042", "user:E1042", "user:kit@acme.example", "'Kit Arden'"],
    ),
    ("{term}", &["kit", "E1042", "kit@acme.example"]),
    ("{store}", &["store:north-7", "north-7", "Store:north-7"]),
    ("{other}", &["store:north-8", "north-8"]),
    ("{zone}", &["zone:east", "east"]),
];

/// The commands that only read.
const READS: &[&str] = &[
    "check {subject} refund/issue amount=5 --place {store}",
    "check {subject} refund/issue resource.amount=5 --place {store}",
    "explain {subject} refund/issue amount=5 place={store}",
    "what-can {subject} --place {store}",
    "what-can {subject}",
    "check kit refund/peek --place {store} --created-by {user}",
    "who-can refund/issue --place {store}",
    "who-can refund/issue --place {store}",
    "policy compare {subject} ada --place {store}",
    "policy matrix access-groups --place {zone} --rows Customer",
    "policy matrix permission-sets --place {store} --granted-only",
    "policy matrix users --place {store} --columns {term} --granted-only",
    "policy matrix access-controls --place {store} --granted-only",
    "policy matrix roles --place {store} --granted-only",
    "user show {user}",
    "user scopes {user}",
    "user list {term}",
    "user list --where {term}",
    "user list --place {store}",
    "user list --place {zone}",
    "rule list --user {user} --place {store}",
    "store show {store}",
    "store list --zone {zone}",
    "store hours list {store}",
    "zone show {zone}",
    "till list --store {store}",
    "review show q1 {user}",
    "audit list --by {user}",
    "audit list --object {subject}",
    "audit list --object {store}",
    "audit usage --of {subject}",
];

/// The commands that make a change, and are previewed.
const CHANGES: &[&str] = &[
    "user create zoe --like {user} --place {store}",
    "user edit {user} --mobile 1 --place {store},{zone}",
    "user move {user} --from-place {store} --to {other}",
    "user suspend {user}",
    "user resume {leaver}",
    "user remove {user} --force",
    "user erase {leaver}",
    "user invite {user}",
    "user sets add {user} Care --place {other} --widen-places",
    "user sets set {user} Care --place {store} --until 2090-01-01",
    "user sets remove {user} Care --place {store}",
    "user roles add {user} 'CS Agent' --widen-to {other}",
    "user roles set {user} 'CS Agent'",
    "user roles remove {user} 'CS Agent'",
    "user-group members add Leads {user} --place {other}",
    "user-group members add Leads {user} --widen-to {other}",
    "user-group members set Leads {user}",
    "user-group members remove Cashiers {user} --place {other}",
    "user-group transfer Cashiers Leads --user {user}",
    "user-group sets add Leads Care --place {store}",
    "user-group sets set Leads Care --place {store}",
    "user-group sets remove Leads Care --place {store}",
    "user-group controls add Leads Orders --place {store}",
    "user-group controls set Leads Orders --place {store}",
    "permission-set transfer Care Desk --user {user}",
    "credential create user key-2 --user {user}",
    "directory create entra --place {zone}",
    "directory edit okta --place {zone}",
    "directory link okta --user {user}",
    "directory unlink okta --user {leaver}",
    "review create q2 --place {store}",
    "review confirm q1 {user}",
    "review revoke q1 {user}",
    "rule create void --group Leads --allow sale/void --place {zone} --except-place {store}",
    "rule create void --group Leads --allow sale/void --place {zone} --except-place {store}",
    "rule edit refund --place {zone} --except-place {store}",
    "rule limit refund --place {store} --up-to 20",
    "store hours set {zone} --open 'Mon 08:00-12:00'",
    "store hours remove {store}",
    "store move {store} --to {zone}",
    "store edit {store} --zone {zone}",
    "store suspend {store}",
    "store remove {other} --force",
    "store allocate {store} --group Admin",
    "store allocate --zone {zone} --group Admin",
    "access-group break-glass {store} --group Admin --for 1h --reason test",
    "zone create coast --name Coast --parent {zone}",
    "zone suspend {zone}",
    "till move north-7/t1 --to {other}",
    "credential create enforcement-point gate-8 --place {other}",
    "follower create shop-8 --place {other}",
    "follower edit shop-7 --place {other}",
    "follower enrol shop --place {other} --out shops --upstream https://node.example --host shop.example",
];

/// This accepts a place only to explain that an access control cannot be removed in part.
const ALWAYS_REJECTED: &str = "user-group controls remove Leads Orders --place {store}";

fn shop() -> Fake {
    let fake = Fake::acme();
    file(&fake, "ca.pem", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    for line in [
        "user-group create Cashiers",
        "user-group create Leads",
        "permission-set create Care --grant 'Member Care/Customer Profile=V'",
        "permission-set create Desk --grant 'Member Care/Customer PII=V'",
        "access-control create Orders --scope order.order_read",
        "rule create refund --group Cashiers --allow refund/issue --if 'resource.amount in 0..50'",
        "rule create peek --group Cashiers --allow refund/peek --if 'creator = subject'",
        "store hours set store:north-7 --open 'Mon 08:00-12:00'",
        "user create kit --name 'Kit Arden' --email kit@acme.example --external-id E1042 \
         --place store:north-7 --group Cashiers --set Care",
        "user-group members add Cashiers kit --place store:north-8",
        "credential create user kit-key --user kit",
        "user create lou --name 'Lou Bell' --email lou@acme.example --external-id auth0|64f1 \
         --place zone:east",
        "user suspend lou",
        "directory create okta --place org",
        "directory link okta --user lou",
        "review create q1 --place org",
        "follower create shop-7 --place store:north-7",
    ] {
        done(&fake, line);
    }
    fake
}

/// Replaces each placeholder with its `nth` spelling, or with its last.
fn spelt(template: &str, nth: usize) -> String {
    SPELLINGS.iter().fold(template.to_owned(), |line, (placeholder, all)| {
        line.replace(placeholder, all[nth.min(all.len() - 1)])
    })
}

/// The output of a command that must succeed, without the IDs that are made from new secrets.
fn output(fake: &Fake, line: &str) -> String {
    let text = done(fake, line).stdout;
    let words = text.split_inclusive(|c: char| !c.is_ascii_alphanumeric());
    words
        .filter(|word| {
            word.len() < 6 || !word[..word.len() - 1].bytes().all(|it| it.is_ascii_hexdigit())
        })
        .collect()
}

#[test]
fn every_spelling_has_the_same_result_in_every_argument() {
    let fake = shop();
    let previews = CHANGES.iter().map(|change| format!("{change} --dry-run"));
    let spellings = SPELLINGS.iter().map(|(_, all)| all.len()).max().unwrap();

    for template in READS.iter().map(ToString::to_string).chain(previews) {
        let expected = output(&fake, &spelt(&template, 0));
        for line in (1..spellings).map(|nth| spelt(&template, nth)) {
            assert_eq!(output(&fake, &line), expected, "{line}");
        }
    }
}

#[test]
fn the_commands_above_include_every_argument_that_takes_a_place() {
    fn check(command: &clap::Command, path: &str) {
        let places = command
            .get_arguments()
            .filter(|it| it.get_value_parser().type_id() == TypeId::of::<PlaceName>());
        for flag in
            places.map(|it| it.get_long().map(|long| format!("--{long} {{")).unwrap_or_default())
        {
            let mut all = READS.iter().chain(CHANGES).chain([&ALWAYS_REJECTED]);
            assert!(all.any(|line| line.starts_with(path) && line.contains(&flag)), "{path}{flag}");
        }

        for inner in command.get_subcommands() {
            check(inner, &format!("{path}{} ", inner.get_name()));
        }
    }
    check(&crate::presented(), "");
}

#[test]
fn a_policy_test_takes_every_spelling_and_refuses_an_ambiguous_one() {
    let fake = shop();
    let test = |line: &str| {
        let text = format!(
            "tests: [{{ {line}, action: refund/issue, properties: {{ resource.amount: 5 }}, \
             expect: permit }}]"
        );
        run(&fake, &format!("policy test {}", file(&fake, "tests.yaml", &text)))
    };
    for nth in 0..6 {
        let seen = test(&spelt("subject: {subject}, place: {store}", nth));
        assert_eq!(seen.exit, Exit::Done, "{seen:?}");
    }

    done(&fake, "zone create north-7 --name Seven");
    assert_has(&test("subject: kit, place: north-7").stdout, "`north-7` is ambiguous");
}

#[test]
fn an_ambiguous_name_is_never_guessed() {
    let fake = shop();
    done(&fake, "user create kit2 --name 'Kit Arden' --place store:north-8");
    done(&fake, "concept create east --name East");

    for (line, meanings) in [
        ("user suspend 'Kit Arden'", "`user:kit` or `user:kit2`"),
        ("audit list --by 'Kit Arden'", "`user:kit` or `user:kit2`"),
        ("user create zoe --place east", "`zone:east` or `concept:east`"),
        ("store move north-7 --to east", "`zone:east` or `concept:east`"),
    ] {
        let seen = run(&fake, line);
        assert_eq!(seen.exit, Exit::Usage, "{line}");
        assert_has(&seen.stderr, meanings);
    }
}

#[test]
fn what_can_be_an_id_never_means_a_namesake() {
    let fake = shop();
    done(&fake, "user create s.birch --name Sam --place store:north-7");
    assert_eq!(run(&fake, "user show sam").exit, Exit::Failed);

    done(&fake, "user create gil --place store:north-7");
    done(&fake, "user create g.moor --name Gil --place store:north-7");
    done(&fake, "user remove gil");
    assert_eq!(run(&fake, "what-can gil").exit, Exit::Usage);
    assert_has(&done(&fake, "user erase gil --dry-run").stdout, "erasure");
}

#[test]
fn a_hidden_person_or_place_has_no_name() {
    let fake = shop();
    done(&fake, "user create eve --type admin --place zone:east");
    done(&fake, "credential create user eve-key --user eve");
    let eve = signed_in(fake, "eve");

    for (hidden, missing) in [("kit@acme.example", "kat@acme.example"), ("E1042", "E1043")] {
        let [hidden, missing] = [hidden, missing]
            .map(|name| run(&eve, &format!("user show {name}")).stderr.replace(name, "NAME"));
        assert_eq!(hidden, missing);
    }
    assert_has(&run(&eve, "user create zoe --place north-7").stderr, "`north-7` that you can see");
}
