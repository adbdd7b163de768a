//! When grants were last used: pages, filters, and the notes on which nodes have counted.

use bailiwick_policy::ids::Tick;

use super::{Exit, bailiwick, done};
use crate::testing::Fake;

/// When the fake says that something was used, a day before its present.
const YESTERDAY: u64 = 1_700_000_000_000 - 86_400_000;

fn used() -> Fake {
    let fake = Fake::acme();
    for line in [
        "--org acme user-group create Service_desk",
        "--org acme user create bob --name Bob --email bob@acme.example --place org",
        "--org acme user-group members add service-desk bob",
    ] {
        done(&fake, line);
    }
    fake.used.borrow_mut().push(("group `POS` as the default".to_owned(), Tick(YESTERDAY)));
    fake
}

#[test]
fn every_page_is_read_and_what_was_never_used_says_so() {
    let fake = used();
    let seen = done(&fake, "--org acme audit usage");
    let has = |line: &str| {
        seen.stdout.lines().any(|row| row.split_whitespace().collect::<Vec<_>>().join(" ") == line)
    };
    assert!(
        has("2023-11-13T22:13:20Z default-group group `POS` as the default"),
        "{}",
        seen.stdout
    );
    assert!(has("never user user `bob`"), "{}", seen.stdout);
    assert!(has("never owner user `ada` as owner"), "{}", seen.stdout);
    assert!(
        seen.stderr.contains("counted since 2023-11-14T22:13:19Z on nodes 1, 2"),
        "{}",
        seen.stderr
    );
    assert!(
        seen.stderr.contains("no response from node 3: usage recorded there is missing"),
        "{}",
        seen.stderr
    );
    assert!(seen.stderr.contains("node 1 dropped 3 usage records"), "{}", seen.stderr);
}

#[test]
fn grants_of_one_object_and_those_that_nobody_used() {
    let fake = used();
    let kinds = |line: &str| {
        let json = done(&fake, line).json();
        let rows = json["rows"].as_array().expect("rows").clone();
        rows.iter().map(|row| row["kind"].as_str().expect("a kind").to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(kinds("--org acme audit usage --of user:bob --json"), ["membership", "user"]);
    assert!(kinds("--org acme audit usage --json").contains(&"default-group".to_owned()));
    assert!(
        !kinds("--org acme audit usage --unused --json").contains(&"default-group".to_owned()),
        "used yesterday"
    );
    assert!(
        kinds("--org acme audit usage --unused 0 --json").contains(&"default-group".to_owned()),
        "not used today"
    );
    let unused = done(&fake, "--org acme audit usage --unused --of user:bob").stdout;
    assert!(unused.contains("never (new)"), "he joined today: {unused}");
    let json = done(&fake, "--org acme audit usage --limit 3 --json").json();
    assert_eq!(
        (json["rows"].as_array().map(Vec::len), json["more"].as_bool()),
        (Some(3), Some(true))
    );
    assert_eq!(json["windows"][0]["missed"], 3);
    assert_eq!(json["silent"][0], 3);
}

#[test]
fn what_is_no_object_is_refused_by_name() {
    let fake = used();
    let seen = bailiwick(&fake, "--org acme audit usage --of planet:mars");
    assert_eq!(seen.exit, Exit::Failed);
    assert!(
        seen.stderr
            .contains("invalid object `planet:mars`: expected KIND:ID, where KIND is one of"),
        "{}",
        seen.stderr
    );
    assert_eq!(bailiwick(&fake, "--org acme audit usage --unused soon").exit, Exit::Usage);
}

#[test]
fn an_object_of_any_kind_is_found_by_name_and_an_unknown_one_is_an_error() {
    let fake = used();
    done(&fake, "access-group create Till_lean --grant Customer=R");
    done(&fake, "store allocate north-7 --group till-lean");
    let rows = |object: &str| done(&fake, &format!("--org acme audit usage --of {object}")).stdout;

    for (name, id) in [
        ("access-group:Till_lean", "access-group:till-lean"),
        ("user-group:Service_desk", "user-group:service-desk"),
        ("user:bob@acme.example", "user:bob"),
        ("resource:customer", "resource:Customer"),
    ] {
        assert!(rows(id).contains("never"), "{id}");
        assert_eq!(rows(name), rows(id), "{name}");
    }

    let kinds = "access-group store resource endpoint user user-group access-control scope \
                 permission-set module role privilege application credential zone concept";
    for kind in kinds.split(' ') {
        let seen = bailiwick(&fake, &format!("audit usage --of {kind}:nonsense"));
        assert_eq!(seen.exit, Exit::Failed, "{kind}");
        assert!(seen.stderr.contains("`nonsense` not found"), "{}", seen.stderr);
    }
}
