//! Access reviews on the command line.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use serde_json::json;

use super::in_acme::{done, run};
use crate::exit::Exit;
use crate::testing::Fake;

/// The owner `eve` reviews `bob` and `cy`, who both have the set `Care`. Each page has two items.
fn reviewing() -> Fake {
    let fake = Fake::acme();
    fake.is_usage_complete.set(true);
    done(&fake, "permission-set create Care --grant 'Member Care/Customer Profile=VE'");
    done(&fake, "user create eve --type owner --place org");
    for user in ["bob", "cy"] {
        done(&fake, &format!("user create {user} --name ={user} --place org"));
        done(&fake, &format!("user sets add {user} Care --place org"));
    }
    fake.given(Command::CreateCredential {
        id: "eve-1".parse().unwrap(),
        label: "eve".parse().unwrap(),
        kind: CredentialKind::User { org: "acme".parse().unwrap(), user: "eve".parse().unwrap() },
        secret: Secret::TokenHash([9; 32]),
    });
    done(&fake, "review create q4 --place org --due 14d");
    fake.page.set(2);
    fake.acting_as("eve-1".parse().unwrap())
}

#[test]
fn a_review_is_decided_closed_and_exported() {
    let fake = reviewing();
    let preview = done(&fake, "--dry-run review revoke q4 bob/permission-set:Care");
    assert!(preview.stdout.contains("~ user:bob"), "{preview:?}");
    done(&fake, "review revoke q4 bob --comment '=left, in May'");
    assert!(fake.org("acme").users["bob"].more().sets.is_empty());
    let rest = done(&fake, "review confirm q4 --all");
    assert!(rest.stderr.contains("skipped 1 right of your own"), "{rest:?}");
    assert!(run(&fake, "review confirm q4 --all").stderr.contains("your own rights"));

    let closed = done(&fake, "review close q4");
    assert!(closed.stderr.contains("stays undecided, and in force: 1 of your own"), "{closed:?}");
    let listed = done(&fake, "--json review list").json();
    let (review, progress) = (&listed["reviews"][0], &listed["reviews"][0]["progress"]);
    assert_eq!(
        json!([review["closed_by"], progress["revoked"], progress["undecided"]]),
        json!(["user:eve", 1, 1])
    );
    let csv = done(&fake, "review export q4").stdout;
    let row = |user: &str| csv.lines().find(|row| row.contains(&format!(",org,{user},"))).unwrap();
    assert_eq!(Some(csv.lines().count() as u64 - 1), progress["rights"].as_u64());
    assert!(row("bob").contains(",'=bob,permission-set:care,Care,,org,,none since "), "{csv}");
    assert!(row("bob").contains(",revoked,user:eve,") && row("bob").contains("\"'=left, in May\""));
    assert!(row("cy").contains(",confirmed,user:eve,") && row("cy").ends_with(",true"), "{csv}");
    assert!(row("eve").contains(",undecided,,,,,,closed,"), "{csv}");

    done(&fake, "user sets remove cy Care");
    assert_eq!(done(&fake, "review export q4").stdout, csv);
    assert!(run(&fake, "review confirm q4 --all").stderr.contains("is closed"));
    done(&fake, "review delete q4");
    assert!(run(&fake, "review show q4").stderr.contains("review `q4` not found"));
}

#[test]
fn a_selection_that_matches_nothing_changes_nothing_and_says_why() {
    let fake = reviewing();
    let revision = fake.revision();
    for (selection, cause) in [
        ("", "no rights specified"),
        ("--text ' '", "no rights specified"),
        ("bob nobody", "`nobody` matches no right"),
        ("bob/role:media", "`bob/role:media` matches no right"),
        ("bob/set:care", "invalid right `set:care`"),
        ("--unused 90", "usage has been observed since"),
    ] {
        let seen = run(&fake, &format!("review revoke q4 {selection}"));
        assert!(seen.exit != Exit::Done && seen.stderr.contains(cause), "{selection}: {seen:?}");
    }
    assert_eq!(fake.revision(), revision);
}

#[test]
fn a_bulk_decision_keeps_earlier_decisions_and_rights_in_use() {
    let fake = reviewing();
    done(&fake, "user create dan --place org");
    done(&fake, "user sets add dan Care --place org");
    let at = fake.org("acme").users["dan"].meta.created_at;
    fake.used.set(vec![("permission set `care` of user `dan` at org".to_owned(), at)]);
    done(&fake, "review confirm q4 bob");
    done(&fake, "review revoke q4 --unused 0 --right permission-set:care");
    let sets = |user: &str| fake.org("acme").users[user].more().sets.len();
    assert_eq!([sets("bob"), sets("cy"), sets("dan")], [1, 0, 1]);
    done(&fake, "review revoke q4 bob/permission-set:care");
    assert_eq!(sets("bob"), 0);
}

#[test]
fn a_right_that_ends_undecided_stays_in_the_report() {
    let fake = reviewing();
    done(&fake, "user sets remove bob Care");
    done(&fake, "user remove cy --force");
    done(&fake, "review close q4");
    let csv = done(&fake, "review export q4").stdout;
    assert_eq!(csv.matches("ended without a decision").count(), 2, "{csv}");
}

#[test]
fn an_owner_without_places_can_be_revoked() {
    let fake = reviewing();
    let org = fake.org("acme");
    let owner = org.users.values().find(|user| user.more().places.is_empty()).unwrap();
    done(&fake, &format!("review revoke q4 {}", owner.id));
    assert_ne!(fake.org("acme").users[&owner.id].user_type, owner.user_type);
}
